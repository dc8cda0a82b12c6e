// The drawings around a network picture: the timeline and its lanes, line charts and key tags.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, attached, load, numbers, numbersIn, texts } from "./page.mjs";

const { barsOf, detailLabel, layersOf, outagesOf, placeLabels, writesTimeline } = await load("timeline.js");
const { holdingLanes, notesOf } = await load("holdings.js");
const { chartCanvas, runChart } = await load("run-chart.js");
const { describeTag, tagElement, tagRows, tagWidth } = await load("key-tag.js");
const { timeSlider } = await load("time-axis.js");
const { redraw, setText, svg } = await load("dom.js");

const boxOf = (/** @type {any} */ element) => numbers(element, "x", "y", "width", "height").map(Math.round);
const textOf = (/** @type {any} */ parent, /** @type {string} */ words) => all(parent, "text").find(({ textContent }) => textContent === words);
const spanOf = (changes = {}) => ({ writer: "w", since: 12, until: 14, count: 3, outcome: "acknowledged", node: "m", detail: "", found: null, ...changes });
const identity = (/** @type {number} */ value) => value;

/** @type {(run: object, now?: number, counts?: object, holdings?: object) => any} Without names, a second is 100 px from x = 4. */
function timelineOf(run, now = 20, counts = {}, holdings = undefined) {
  const stage = attached();
  const { track } = timeSlider(stage, { zero: 10, origin: 10, recording: { meta: {} } });
  const timeline = writesTimeline(stage);
  timeline.resize(1008);
  timeline.update({ start: 10, end: 20, marks: [], spans: [], ...run });
  timeline.show(now, { acknowledged: 0, refused: 0, lost: null, ...counts }, holdings);
  const canvas = stage.firstChild;
  return { canvas, track, footer: timeline.footer, bars: all(canvas, "rect[data-tone]"), tracks: all(canvas, ".rl-strip-track").map(boxOf), axisY: numbersIn(canvas.querySelector(".rl-axis"), "d")[1] };
}

test("a bar covers its writes until the next one is due, within the run and up to now", () => {
  const extent = (/** @type {any[]} */ [changes, now]) => numbers(timelineOf({ spans: [spanOf(changes)] }, now).bars[0], "x", "width").map(Math.round);
  const cases = [[{}, 20], [{}, 13], [{}, 12], [{}, 11.9], [{ until: 12, count: 1 }, 20], [{ since: 8, until: 10 }, 20], [{ since: 19, until: 21 }, 30]];
  assert.deepEqual(cases.map(extent), [[204, 300], [204, 100], [204, 2], [204, 0], [204, 2], [4, 100], [904, 100]]);
  const { bars } = timelineOf({ spans: [spanOf({ outcome: "failed", detail: "timeout" })] });
  assert.deepEqual([bars[0].textContent, bars[0].dataset.tone, ["split brain", "READONLY"].map(detailLabel)], ["3 refused · m · timeout", "amber", ["split brain", "READONLY"]]);
});

test("an outage lasts while nothing but failures follow each other, whatever their errors", () => {
  const outages = (/** @type {[number, number, string?][]} */ rows) => outagesOf(rows.map(([since, until, outcome = "failed"]) => spanOf({ since, until, outcome })))
    .map((/** @type {any} */ { since, until, count }) => [since, until, count]);
  assert.deepEqual(outages([[0, 1, "acknowledged"], [1.1, 2], [2.1, 4], [4.1, 5, "acknowledged"], [5.1, 6]]), [[1.1, 4, 6], [5.1, 6, 3]]);
  assert.deepEqual(outages([[0, 1], [1.1, 1.1, "lost"], [1.2, 2], [4, 5]]), [[4, 5, 3]]); // the first two are parts of one partial outage
  // Behind a proxy, other shards answer while one write is stuck.
  assert.deepEqual([outages([[0, 5], [1, 2, "acknowledged"]]), outages([[0, 5, "acknowledged"], [1, 2]])], [[], []]);
});

test("an outage says how long it has lasted, in as many words as fit, and a write fails only at its end", () => {
  const said = (/** @type {any[]} */ [changes, now]) => timelineOf({ spans: [spanOf({ outcome: "failed", ...changes })] }, now).canvas.querySelector(".rl-outage")?.textContent;
  const [series, single] = [{}, { count: 1, until: 18 }];
  assert.deepEqual([[series, 11], [series, 12.1], [series, 13], [series, 20], [single, 15], [single, 18], [{ until: 12.2 }, 20]].map(said),
    ["", "", "1.0 s", "writes fail for 2.0 s", "a write waits 3.0 s", "a write waits 6.0 s, then fails", undefined]);
  const spoken = (/** @type {number} */ now) => timelineOf({ spans: [spanOf({ outcome: "failed" })] }, now).canvas.getAttribute("aria-label");
  assert.deepEqual([11, 13].map(spoken), ["Timeline", "Timeline. writes fail for 1.0 s"]);
});

test("a screen reader gets every event, also those that a phone shortens or has no room for", () => {
  const marks = [{ label: "sentinel-3 notices", brief: "noticed" }, ...["first", "second", "third", "fourth"].map((label) => ({ label }))]
    .map((mark, at) => ({ ...mark, time: at ? 19.9 : 12, tone: "red", title: "" }));
  const stage = attached();
  const timeline = writesTimeline(stage);
  timeline.resize(320);
  timeline.update({ start: 10, end: 20, marks, spans: [] });
  timeline.show(20, { acknowledged: 0, refused: 0, lost: null });
  const canvas = stage.firstChild;
  assert.deepEqual(["noticed", "sentinel-3 notices", "first"].map((words) => Boolean(textOf(canvas, words))), [true, false, false]);
  assert.deepEqual(marks.filter(({ label }) => !canvas.getAttribute("aria-label").includes(label)), []);
});

test("a drawing whose shape stays the same keeps its elements and text nodes", () => {
  const parent = svg("g", {});
  const part = (/** @type {number} */ x, others = {}) => svg("g", {}, svg("rect", { x, ...others }), svg("text", {}, `at ${x}`));
  redraw(parent, [part(1)]);
  const [group, words] = [parent.firstChild, parent.querySelector("text").firstChild];
  redraw(parent, [part(2)]);
  assert.deepEqual([parent.firstChild === group, words.nodeValue, group.outerHTML], [true, "at 2", part(2).outerHTML]);
  for (const parts of [[part(3, { y: 1 })], [part(4)], [part(5), part(6)], []]) {
    const expected = parts.map(({ outerHTML }) => outerHTML).join("");
    redraw(parent, parts);
    assert.equal(parent.innerHTML, expected);
  }
  const mixed = svg("text", {}, "a", svg("tspan", {}, "b"));
  setText(mixed, "c");
  assert.equal(mixed.innerHTML, "c");
});

test("a mixed bar has the failures below the successes, and both stay visible", () => {
  const alternating = (/** @type {number} */ good, /** @type {number} */ bad) => [0, 1, 2, 3].map((at) => spanOf({ since: 12 + at / 10, until: 12.05 + at / 10, count: at % 2 ? bad : good, outcome: at % 2 ? "failed" : "acknowledged" }));
  assert.deepEqual([[1, 11], [1, 2], [11, 1]].map(([good, bad]) => layersOf(alternating(good, bad)).map((/** @type {any} */ { height }) => height)), [[3, 9], [4, 8], [6, 6]]);
  const { bars, tracks: [[, top]] } = timelineOf({ spans: alternating(1, 2) });
  assert.deepEqual([bars.map(boxOf), bars.map((/** @type {any} */ bar) => bar.textContent)], [[[204, top, 35, 4], [204, top + 4, 35, 8]], ["2 acknowledged", "4 refused"]]);
  const sizes = (/** @type {number[]} */ [pitch, width, count]) => barsOf([1, 2, 3, 4].map((at) => spanOf({ since: at * pitch, until: at * pitch + width, count })), identity).length;
  assert.deepEqual([[20, 11, 99], [20, 12, 11], [20, 12, 12], [28, 5, 1], [29, 5, 1]].map(sizes), [1, 1, 4, 1, 4]);
});

test("lanes, strips, a chart and the axis stand below each other, right of their names", () => {
  const holdings = { master: "m", lanes: { m: [], "long-name": [] } };
  const frames = [{ time: 10, state: { holdings, clients: { v: "left", w: "right" } } }];
  const spans = [spanOf({ writer: "v" }), spanOf()];
  const { canvas, tracks, bars, axisY, track } = timelineOf({ frames, spans }, 20, {}, holdings);
  assert.deepEqual(tracks, [[71, 36, 933, 14], [71, 52, 933, 14], [71, 70, 933, 12], [71, 85, 933, 12]]);
  assert.deepEqual([bars.map((/** @type {any} */ bar) => boxOf(bar)[1]), ["left", "right"].map((name) => numbers(textOf(canvas, name), "y")[0])], [[70, 85], [80, 95]]);
  assert.deepEqual([axisY, numbers(canvas, "height")[0] - axisY, track.style.width, track.style.top, track.matches(".rl-has-rail")], [97, 22, "933px", "-28px", false]);
  const alone = timelineOf({ spans: [spanOf()] });
  assert.deepEqual([alone.tracks[0][0], textOf(alone.canvas, "client"), timelineOf({ spans }).tracks[0][0], timelineOf({ frames, spans: [spanOf()] }).canvas.textContent.includes("client")], [4, undefined, 15, true]);
  const chart = { height: 40, left: 50, draw: (/** @type {Function} */ xOf, /** @type {number} */ y) => [10, 20].map((time) => ({ time, element: svg("line", { x: xOf(time), y }) })) };
  const charted = timelineOf({ chart, labelLanes: 1 }, 10);
  assert.deepEqual(all(charted.canvas, "line").map((line) => [...numbers(line, "x", "y"), line.style.display]), [[50, 62, ""], [1004, 62, "none"]]);
  assert.deepEqual([charted.track.style.top, charted.track.matches(".rl-has-rail")], ["-22px", true]);
});

test("the totals appear with the first write", () => {
  const shown = (/** @type {any[]} */ [run, counts]) => texts(timelineOf(run, 20, counts).footer, "span").length;
  assert.deepEqual([[{}, {}], [{}, { acknowledged: 1, refused: 1 }], [{ spans: [spanOf()] }, {}]].map(shown), [0, 3, 3]);
  assert.deepEqual([null, 0].map((lost) => timelineOf({}, 20, { lost }).footer.lastChild.dataset.outcome), ["unknown", "lost"]);
});

test("a label stands beside its stem, and a fault without one keeps a dot", () => {
  const marks = [[11, "red", "first"], [11.1, "red", "second"], [15, "red"], [16, "violet"], [20, "teal", "last"]].map(([time, tone, label]) => ({ time, tone, label, title: "" }));
  const { canvas } = timelineOf({ marks });
  const labels = ["first", "second", "last"].map((words) => textOf(canvas, words));
  assert.deepEqual(labels.map((label) => [...numbers(label, "x", "y").map(Math.round), label.getAttribute("text-anchor")]), [[108, 13, null], [118, 27, null], [1000, 27, "end"]]);
  assert.deepEqual([numbersIn(labels[0].previousSibling, "d"), all(canvas, "circle").map((dot) => numbers(dot, "cx", "cy"))], [[104, 4, 36], [[504, 32]]]);
  assert.match(canvas.getAttribute("aria-label"), /^Timeline, first at 1\.0 s, second at 1\.1 s, last at 10\.0 s/);
});

test("labels keep a gap, turn left at the edge, and yield to more important ones", () => {
  const placed = (/** @type {any[][]} */ marks, width = 400, lanes = 1) => placeLabels(marks.map(([time, label = "12345", tone = "red"]) => ({ time, label, tone })), identity, width, lanes)
    .map((/** @type {any} */ { x, from, lane }) => `${x}${from > x ? ">" : "<"}${lane || ""}`).join(" ");
  assert.deepEqual([placed([[100], [141]]), placed([[100], [140]]), placed([[361]]), placed([[362]]), placed([[39]], 50), placed([[38]], 50)], ["100> 141>", "100< 140>", "361>", "362<", "39<", ""]);
  assert.deepEqual([placed([[380], [390]], 400, 2), placed([[5], [5]], 400, 2), placed([[5], [6]])], ["380< 390<1", "5>1 5>", "6>"]);
  assert.deepEqual([placed([[5, "kill", "red"], [6, "heal", "teal"]]), placed([[5, "+sdown", "violet"], [6, "+minor", "violet"]])], ["5>", "5>"]);
});

const AREA = { left: 100, right: 700, top: 50, xOf: (/** @type {number} */ time) => 100 + 10 * time };

test("each server has a lane, in which clients share the height, and a silent one keeps what it last held", () => {
  const lanes = holdingLanes();
  lanes.place(AREA);
  const drawn = (/** @type {any} */ holdings, /** @type {any[]} */ frames = []) => {
    const description = lanes.show(holdings, frames, 5);
    return { description, rows: all(lanes.element, ".rl-lane") };
  };
  const held = [[0, 20, 5, "held", 0]];
  const before = { master: "r2", lanes: { r10: held, r2: held }, is_shard: true };
  const { rows, description } = drawn(before);
  assert.deepEqual(rows.map((row) => [row.dataset.name, all(row, ".rl-lane-master").length, boxOf(row.querySelector("rect[data-kind]")), numbers(row.lastChild, "x", "y"), numbers(row.children[1], "y")]), [
    ["r2", 1, [100, 50, 200, 14], [104, 61], [61]], ["r10", 0, [100, 66, 200, 14], [104, 77], [77]],
  ]);
  assert.deepEqual([rows[0].lastChild.textContent, /^The lanes show only one shard's writes\. r2 holds 5/.test(description), drawn(before).rows[0] === rows[0]], ["5 of this shard's writes", true, true]);
  const grown = drawn({ ...before, lanes: { r10: held, r2: [[0, 21, 6, "held", 0]] } }).rows[0];
  assert.deepEqual([grown === rows[0], boxOf(grown.querySelector("rect[data-kind]"))[2], grown.lastChild.textContent], [true, 210, "6 of this shard's writes"]);
  const silent = (/** @type {any[]} */ last) => drawn({ master: "m", lanes: { m: null } }, [{ time: 5, state: { holdings: { lanes: { m: last } } } }]).rows[0];
  const row = silent(held);
  assert.deepEqual([all(row, "[data-kind]").map(({ dataset }) => dataset.kind), all(row, ".rl-lane-master").length, row.lastChild.textContent], [["last seen", "unknown"], 0, "no answer"]);
  assert.deepEqual([[], held, [[0, 60, 5, "held", 0]]].map((last) => Math.round(numbers(silent(last).lastChild, "x")[0])), [104, 304, 635]);
  const [shared] = drawn({ master: "m", lanes: { m: [[0, 20, 5, "held", 0], [20.2, 30, 5, "held", 1]] } }).rows;
  assert.deepEqual([all(shared, "[data-kind]").map(boxOf), drawn(undefined)], [[[100, 50, 200, 7], [302, 57, 98, 7]], { description: "", rows: [] }]);
});

test("the words on writes at risk stand in their widest stretch, or after the lane's end, or before it", () => {
  const at = (/** @type {number[][]} */ ...boxes) => Math.round(notesOf(boxes.map(([x, width, height = 14]) => ({ kind: "at risk", held: 1, x, width, height })), { master: "m" }, AREA)[0].x);
  assert.deepEqual([at([150, 10], [200, 110]), at([200, 110, 7]), at([200, 50], [300, 10]), at([600, 50]), at([500, 190, 7]), at([120, 50], [690, 5])], [200, 310, 310, 497, 500, 100]);
});

/** @type {(changes?: object) => any[]} A second is 100 px from x = 66. */
const chartOf = (changes) => runChart({
  frames: [0, 4, 2, 8, 1].map((state, at) => ({ time: 10 + at, state })), index: 2, box: { x: 10, y: 20, width: 462, height: 144 }, title: "Title", formatValue: String,
  series: [{ name: "", tone: "blue", valueOf: identity }], ...changes,
});

test("a chart's dot marks the present value, on a scale that holds the whole run", () => {
  const dots = (/** @type {object} */ changes) => all(svg("g", {}, chartOf(changes)), "circle").map((dot) => numbers(dot, "cx", "cy"));
  assert.deepEqual([{}, { top: 20 }, { marks: [], index: 3 }].map(dots), [[[266, 119]], [[266, 134]], [[366, 54]]]);
  assert.deepEqual([{ isDashed: true, valueOf: identity }, { valueOf: () => null }].map((series) => dots({ series: [series] })), [[], []]);
  const chart = svg("g", {}, chartOf());
  assert.deepEqual([numbers(textOf(chart, "Title"), "x", "y"), numbers(textOf(chart, "0"), "x", "y")], [[10, 32], [56, 148]]);
});

test("a chart's legend follows its title, and wraps", () => {
  const series = [["first", true], ["second", false], ["x".repeat(40), false]].map(([name, isDashed]) => ({ name, isDashed, valueOf: identity }));
  const chart = svg("g", {}, chartOf({ series }));
  assert.deepEqual(series.map(({ name }) => numbers(textOf(chart, String(name)), "x", "y")), [[89, 32], [156, 32], [28, 48]]);
  const lines = all(chart, ".rl-chart-line");
  assert.deepEqual([lines.map((line) => line.hasAttribute("stroke-dasharray")), numbersIn(lines[0], "d")], [[true, false, false, true, false, false], [71, 28, 14]]);
});

test("a chart marks the events so far, and of labels that overlap keeps the newest", () => {
  const marks = [[10.5, "early"], [11.8, "covered"], [12, "newest"], [14, "last"]].map(([time, label]) => ({ time, label, tone: "red" }));
  const drawn = (/** @type {number} */ index) => svg("g", {}, chartOf({ marks, index }));
  const labels = (/** @type {number} */ index) => all(drawn(index), "text[data-tone=red]").map((label) => `${label.textContent} ${numbers(label, "x", "y")}`);
  assert.deepEqual([labels(2), labels(4)[0], all(drawn(2), ".rl-chart-mark").map((mark) => mark.textContent)], [["newest 266,48", "early 116,48"], "last 452,48", ["newest", "covered", "early"]]);
});

test("the widest chart of a canvas takes the slider, and only new inputs need a redraw", () => {
  const stage = attached();
  const { track } = timeSlider(stage, { zero: 10 });
  const canvas = chartCanvas(stage);
  assert.deepEqual([[1, 2], [1, 2], [1, 3]].map((inputs) => canvas.isOutdated(...inputs)), [true, false, true]);
  canvas.draw(900, 200, "", [...chartOf(), null, ...chartOf({ box: { x: 500, y: 0, width: 200, height: 100 } })]);
  assert.deepEqual([canvas.empty.isConnected, track.style.left, track.style.width, stage.textContent.includes("null")], [false, "66px", "400px", false]);
});

test("a tag's texts follow each other, its flag covers its note, and its bar shows the time left", () => {
  const tag = { name: "key", state: "stale", value: "1", ttl: 5, fullTtl: 20 };
  const element = tagElement(tag, { x: 300, y: 10, anchor: "end" });
  const [box, flag, bar] = all(element, "rect").map(boxOf);
  const lefts = all(element, "text").map((text) => Math.round(numbers(text, "x")[0]));
  assert.deepEqual([all(element, "text").map((text) => text.textContent), lefts, Math.round(numbersIn(element, "transform")[0] + tagWidth(tag))], [["key", "1", "5.0 s", "stale"], [5, 32, 44, 91], 300]);
  assert.deepEqual([flag[0], flag[0] + flag[2] - box[2] <= 1, bar[2], bar[1] + bar[3] <= box[3]], [86, true, 21, true]);
  const rects = (/** @type {object} */ changes) => all(tagElement({ name: "key", state: "held", ...changes }, { x: 0, y: 0 }), "rect").map((rect) => boxOf(rect)[2]);
  assert.deepEqual([{}, { note: "n" }, { ttl: 5 }, { ttl: 5, fullTtl: 2 }, { ttl: 0 }].map(rects), [[32], [49], [73, 71], [73, 71], [73, 0]]);
});

test("a tag says in words what it shows, and drops the seconds before the name", () => {
  const tags = [{ state: "unknown" }, { state: "held", value: "", ttl: 10 }, { state: "missing", ttl: 9.9 }];
  assert.deepEqual(tags.map((tag) => describeTag({ name: "k", ...tag })), ["k (not known)", "k =  (expires in 10 s)", "k (missing, expires in 9.9 s)"]);
  const shown = (/** @type {number} */ room, tag = /** @type {object} */ ({ value: "", ttl: 5 })) => all(tagElement({ name: "session", state: "held", ...tag }, { x: 0, y: 0, room }), "text").map((text) => text.textContent).join(" ");
  assert.deepEqual([shown(125), shown(120), shown(60), shown(55), shown(30, {}), shown(90, { state: "missing" })], ['session "" 5.0 s', 'session ""', 'ses… ""', '""', "se…", "missing"]);
  const tag = { name: "k", state: "held" };
  assert.deepEqual(tagRows([tag, tag, tag], 2 * tagWidth(tag) + 3.01).map((/** @type {any} */ row) => [row.tags.length, Math.round(row.width)]), [[2, 38], [1, 17]]);
});
