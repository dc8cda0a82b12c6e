// The drawings around a network picture: the timeline and its lanes, line charts and key tags.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertLegible, assertNear, assertRising, boxOf } from "./geometry.mjs";
import { all, attached, isolateTests, load, numbers, numbersIn, texts } from "./page.mjs";

isolateTests();

const { barsOf, detailLabel, layersOf, outagesOf, placeLabels, writesTimeline } = await load("timeline.js");
const { boxesOf, holdingLanes, notesOf } = await load("holdings.js");
const { chartCanvas, runChart } = await load("run-chart.js");
const { describeTag, tagElement, tagRows, tagWidth } = await load("key-tag.js");
const { timeSlider } = await load("time-axis.js");
const { redraw, setText, svg } = await load("dom.js");
const { textWidth } = await load("kit.js");

const textOf = (/** @type {any} */ parent, /** @type {string} */ words) => all(parent, "text").find(({ textContent }) => textContent === words);
const spanOf = (changes = {}) => ({ writer: "w", since: 12, until: 14, count: 3, outcome: "acknowledged", node: "m", detail: "", found: null, ...changes });
/** @type {(part: any, whole: any) => number[]} Where a box begins and ends, in percent of another's width. */
const shareOf = (part, whole) => [part.left, part.right].map((x) => Math.round((100 * (x - whole.left)) / whole.width) + 0);
/** @type {(...boxes: any[]) => void} */
const assertStacked = (...boxes) => boxes.slice(1).forEach((box, at) => assert.ok(box.top >= boxes[at].bottom, `box ${at + 1} begins too high`));
const identity = (/** @type {number} */ value) => value;

/** @type {(run: object, now?: number, counts?: object, holdings?: object, opening?: object) => any} The run lasts from 10 to 20 s. */
function timelineOf(run, now = 20, counts = {}, holdings = undefined, opening = undefined) {
  const stage = attached();
  const { track } = timeSlider(stage, { zero: 10, origin: 10, recording: { meta: { opening } } });
  const timeline = writesTimeline(stage);
  timeline.update({ start: 10, end: 20, marks: [], spans: [], ...run });
  const setOpening = (/** @type {string} */ state) => {
    stage.dataset.opening = state;
    timeline.resize(1008);
    timeline.show(now, { acknowledged: 0, refused: 0, lost: null, ...counts }, holdings);
  };
  setOpening("simple");
  const canvas = stage.firstChild;
  return { setOpening, canvas, track, footer: timeline.footer, bars: all(canvas, "rect[data-tone]"), tracks: all(canvas, ".rl-strip-track").map(boxOf), axisY: numbersIn(canvas.querySelector(".rl-axis"), "d")[1] };
}

test("a bar covers its writes until the next one is due, within the run and up to now", () => {
  const extent = (/** @type {any[]} */ [changes, now]) => {
    const { bars, tracks } = timelineOf({ spans: [spanOf(changes)] }, now);
    return boxOf(bars[0]).width ? shareOf(boxOf(bars[0]), tracks[0]) : null;
  };
  const cases = [[{}, 20], [{}, 13], [{}, 12], [{}, 11.9], [{ until: 12, count: 1 }, 20], [{ since: 8, until: 10 }, 20], [{ since: 19, until: 21 }, 30]];
  assert.deepEqual(cases.map(extent), [[20, 50], [20, 30], [20, 20], null, [20, 20], [0, 10], [90, 100]]);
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
  const [few, some, most] = [[1, 11], [1, 2], [11, 1]].map(([good, bad]) => layersOf(alternating(good, bad)).map((/** @type {any} */ { height }) => height));
  assertRising(2, few[0], some[0], most[0]);
  assertNear(some[1] / some[0], 2, 0.3);
  assert.equal(most[0], most[1]);
  const { bars, tracks: [track] } = timelineOf({ spans: alternating(1, 2) });
  const [good, bad] = bars.map(boxOf);
  assert.deepEqual([good.top, good.bottom, bad.bottom, bars.map((/** @type {any} */ bar) => bar.textContent)], [track.top, bad.top, track.bottom, ["2 acknowledged", "4 refused"]]);
  const sizes = (/** @type {number[]} */ [pitch, width, count, perSecond = 100]) =>
    barsOf([1, 2, 3, 4].map((at) => spanOf({ since: (at * pitch) / perSecond, until: (at * pitch + width) / perSecond, count })), (/** @type {number} */ time) => time * perSecond).length;
  assert.deepEqual([[10, 5, 99], [35, 30, 2], [35, 30, 99], [60, 5, 1], [35, 30, 2, 10]].map(sizes), [1, 1, 4, 4, 4]);
});

const HOLDINGS = { master: "m", lanes: { m: [[10, 12, 5, "held", 0]], "long-name": [[10, 12, 5, "held", 0]] } };
const FRAMES = [{ time: 10, state: { holdings: HOLDINGS, clients: { v: "left", w: "right" } } }];

test("lanes, strips, a chart and the axis stand below each other, right of their names", () => {
  const { canvas, tracks, bars, axisY, track } = timelineOf({ frames: FRAMES, spans: [spanOf({ writer: "v" }), spanOf()] }, 20, {}, HOLDINGS);
  assertLegible(canvas);
  assertStacked(...tracks, { top: axisY });
  ["long-name", "m", "left", "right"].forEach((name, row) => {
    assertRising(tracks[row].top, boxOf(textOf(canvas, name)).y, tracks[row].bottom);
    assertRising(textWidth(name), tracks[row].left);
  });
  assert.deepEqual([bars.map((/** @type {any} */ bar) => boxOf(bar).top), track.style.width, track.matches(".rl-has-rail")], [[tracks[2].top, tracks[3].top], `${tracks[0].width}px`, false]);
  assert.deepEqual([[], FRAMES].map((frames) => Boolean(textOf(timelineOf({ frames, spans: [spanOf()] }).canvas, "client"))), [false, true]);
  const chart = { height: 40, left: 50, draw: (/** @type {Function} */ xOf, /** @type {number} */ y) => [10, 20].map((time) => ({ time, element: svg("line", { x: xOf(time), y }) })) };
  const charted = timelineOf({ chart, labelLanes: 1 }, 10);
  assert.deepEqual(all(charted.canvas, "line").map((line) => [...numbers(line, "x", "y"), line.style.display]),
    [[chart.left, charted.axisY, ""], [chart.left + parseFloat(charted.track.style.width), charted.axisY, "none"]]);
  assert.ok(charted.axisY > chart.height && charted.track.matches(".rl-has-rail"));
});

test("a simple opening leaves out lanes, counts and flags, and their room, until it is explored", () => {
  const marks = ["kill m", "+odown", "+switch-master"].map((label, at) => ({ time: 11 + 3 * at, label, tone: "red", title: "" }));
  const { canvas, footer, setOpening } = timelineOf({ marks, frames: FRAMES, spans: [spanOf()] }, 20, {}, HOLDINGS, { omit: ["lanes", "counts"], flags: ["kill", "+switch"] });
  const shown = () => [all(canvas, ".rl-lane").length, footer.hidden, ["kill m", "declared down", "new master"].filter((words) => textOf(canvas, words))];
  const [height] = numbers(canvas, "height");
  assert.deepEqual(shown(), [0, true, ["kill m", "new master"]]);
  setOpening("explored");
  assert.deepEqual(shown(), [2, false, ["kill m", "declared down", "new master"]]);
  assertRising(height, numbers(canvas, "height")[0]);
});

test("a server's lane waits for its first write, in its place", () => {
  const [waiting, both] = [{ ...HOLDINGS.lanes, "long-name": [] }, HOLDINGS.lanes].map((lanes) => timelineOf({ frames: FRAMES }, 20, {}, { master: "m", lanes }));
  assert.deepEqual([waiting.tracks, waiting.axisY], [both.tracks.slice(1), both.axisY]);
});

test("a total appears once it has something to say, and a zero only after a fault", () => {
  const shown = (/** @type {object} */ run, /** @type {object} */ counts, now = 20) => texts(timelineOf(run, now, { acknowledged: 9, ...counts }).footer, "span").join(", ");
  const calm = "9 writes acknowledged";
  assert.deepEqual([shown({ spans: [spanOf()] }, { acknowledged: 0 }), shown({}, {}), shown({}, { lost: 0 })], ["", calm, calm]);
  const faults = [{ cuts: [["a", "b"]] }, { nodes: [{ state: "killed" }] }].map((state) => ({ frames: [{ time: 10, state: { cuts: [], nodes: [{ state: "running" }] } }, { time: 15, state }] }));
  for (const run of [{ marks: [{ time: 15, label: "kill" }] }, ...faults]) {
    assert.deepEqual([shown(run, {}, 14), shown(run, {}, 15), shown(run, { lost: 0 })], [calm, `${calm}, 0 refused, lost: not known yet`, `${calm}, 0 refused, 0 lost`]);
  }
  assert.deepEqual([{ refused: 1 }, { lost: 2 }, { lost: 0, isCheckedOnRequest: true }].map((counts) => shown({}, counts)),
    [`${calm}, 1 refused, lost: not known yet`, `${calm}, 2 lost`, `${calm}, 0 lost`]);
  assert.deepEqual([null, 0].map((lost) => timelineOf({}, 20, { lost }).footer.lastChild.dataset.outcome), ["unknown", "lost"]);
});

test("a label stands beside its stem, and a fault without one keeps a dot", () => {
  const marks = [[11, "red", "first"], [11.1, "red", "second"], [15, "red"], [16, "violet"], [20, "teal", "last"]].map(([time, tone, label]) => ({ time, tone, label, title: "" }));
  const { canvas, tracks: [track] } = timelineOf({ marks, spans: [spanOf()] });
  assertLegible(canvas);
  const labels = ["first", "second", "last"].map((words) => textOf(canvas, words));
  const stems = labels.map((label) => numbersIn(label.previousSibling, "d")[0]);
  labels.forEach((label, at) => assertNear(numbers(label, "x")[0] + (at === 2 ? textWidth("last") : 0), stems[at], 10));
  assert.deepEqual([...stems, ...all(canvas, "circle").map((dot) => boxOf(dot).x)].map((left) => shareOf({ left }, track)[0]), [10, 11, 100, 50]);
  assert.match(canvas.getAttribute("aria-label"), /^Timeline, first at 1\.0 s, second at 1\.1 s, last at 10\.0 s/);
});

test("labels keep a gap, turn left at the edge, and yield to more important ones", () => {
  const placed = (/** @type {any[][]} */ marks, width = 400, lanes = 1) => placeLabels(marks.map(([time, label = "12345", tone = "red"]) => ({ time, label, tone })), identity, width, lanes)
    .map((/** @type {any} */ { x, from, lane }) => `${x}${from > x ? ">" : "<"}${lane || ""}`).join(" ");
  const size = textWidth("12345");
  assert.deepEqual([placed([[100], [120 + size]]), placed([[100], [101 + size]]), placed([[380 - size]]), placed([[400 - size]]), placed([[size]], size + 10)].map((sides) => sides.replace(/[\d.]+/g, "")), ["> >", "< >", ">", "<", ""]);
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
  const boxesIn = (/** @type {any} */ row) => all(row, "rect").map(boxOf);
  assertStacked({ bottom: AREA.top }, ...rows.map((row) => boxesIn(row)[0]));
  assert.deepEqual(rows.map((row) => [row.dataset.name, row.firstChild.dataset.tone, boxesIn(row).map(({ left, right }) => [left, right])]), [
    ["r2", "blue", [[100, 700], [100, 300]]], ["r10", "muted", [[100, 700], [100, 300]]],
  ]);
  assert.deepEqual([rows[0].lastChild.textContent, /^The lanes show only one shard's writes\. r2 holds 5/.test(description), drawn(before).rows[0] === rows[0]], ["5 of this shard's writes", true, true]);
  const grown = drawn({ ...before, lanes: { r10: held, r2: [[0, 21, 6, "held", 0]] } }).rows[0];
  assert.deepEqual([grown === rows[0], boxesIn(grown)[1].width, grown.lastChild.textContent], [true, 210, "6 of this shard's writes"]);
  const silent = (/** @type {any[]} */ last) => drawn({ master: "m", lanes: { m: null } }, [{ time: 5, state: { holdings: { lanes: { m: last } } } }]).rows[0];
  const row = silent(held);
  assert.deepEqual([all(row, "[data-kind]").map(({ dataset }) => dataset.kind), row.firstChild.dataset.tone, row.lastChild.textContent], [["last seen", "unknown"], "muted", "no answer"]);
  assertRising(300, boxOf(row.lastChild).left, boxOf(silent([[0, 60, 5, "held", 0]]).lastChild).right, AREA.right);
  const [shared] = drawn({ master: "m", lanes: { m: [[0, 20, 5, "held", 0], [20.2, 30, 5, "held", 1]] } }).rows;
  const [track, upper, lower] = boxesIn(shared);
  assert.deepEqual([upper.top, upper.bottom, lower.top, lower.bottom, drawn(undefined)], [track.top, track.y, track.y, track.bottom, { description: "", rows: [] }]);
});

test("the words on writes at risk never run from one stretch into the next", () => {
  // Where the held writes end, where those at risk end, the words, and the room that they must stay in.
  for (const [held, end, words, from, to] of /** @type {any[][]} */ ([
    [200, 500, "7 that m lacks", 200, 500], [200, 220, "7 that m lacks", 220, 700], [650, 690, "7 that m lacks →", 100, 650],
  ])) {
    const stretches = [[0, (held - 100) / 10, 5, "held", 0], [(held - 100) / 10, (end - 100) / 10, 7, "at risk", 0]];
    const [note, ...others] = notesOf(boxesOf(stretches, 0, AREA, [0]), { master: "m" }, AREA);
    assert.deepEqual([note.words, others, note.x >= from, note.x + textWidth(words) < to], [words, [], true, true]);
  }
  const crowded = { ...AREA, right: 200 };
  assert.deepEqual(notesOf(boxesOf([[0, 5, 5, "held", 0], [5, 10, 7, "at risk", 0]], 0, crowded, [0]), { master: "m" }, crowded), [{ words: "7", kind: "at risk", x: 150 }]);
});

/** @type {(changes?: object) => any[]} */
const chartOf = (changes) => runChart({
  frames: [0, 4, 2, 8, 1].map((state, at) => ({ time: 10 + at, state })), index: 2, box: { x: 10, y: 20, width: 462, height: 144 }, title: "Title", formatValue: String,
  series: [{ name: "", tone: "blue", valueOf: identity }], ...changes,
});
const pictureOf = (changes = {}) => svg("svg", { viewBox: "0 0 480 170" }, chartOf(changes));
const gridOf = (/** @type {any} */ chart) => all(chart, ".rl-axis").map((line) => numbersIn(line, "d"));

test("a chart's dot marks the present value, on a scale that holds the whole run", () => {
  for (const [changes, share, value, tick] of /** @type {any[][]} */ ([[{}, 0.5, 2, 5], [{ top: 20 }, 0.5, 2, 10], [{ marks: [], index: 3 }, 0.75, 8, 5]])) {
    const chart = pictureOf(changes);
    const [[left, floor, right], [, tickY]] = gridOf(chart);
    const { x, y } = boxOf(chart.querySelector("circle"));
    assertLegible(chart);
    assertRising(tickY, floor);
    assertNear(x, left + share * (right - left));
    assertNear(floor - y, ((floor - tickY) * value) / tick);
    assertNear(boxOf(textOf(chart, String(tick))).y, tickY, 3);
    const [endX, endY] = numbersIn(all(chart, ".rl-chart-line").at(-1), "d").slice(-2);
    assertNear(Math.hypot(endX - x, endY - y), 0); // the line ends at the dot
  }
  assert.deepEqual([{ isDashed: true, valueOf: identity }, { valueOf: () => null }].map((series) => all(pictureOf({ series: [series] }), "circle")), [[], []]);
});

test("a chart's legend follows its title, and wraps", () => {
  const series = [["first", true], ["second", false], ["x".repeat(55), false]].map(([name, isDashed]) => ({ name, isDashed, valueOf: identity }));
  const chart = pictureOf({ series });
  const [title, first, second, third] = ["Title", ...series.map(({ name }) => String(name))].map((name) => boxOf(textOf(chart, name)));
  const lines = all(chart, ".rl-chart-line");
  assertLegible(chart);
  assertRising(title.right, numbersIn(lines[0], "d")[0], first.left, second.left);
  assertStacked(second, third);
  assert.deepEqual(lines.map((line) => line.hasAttribute("stroke-dasharray")), [true, false, false, true, false, false]);
});

test("a chart marks the events so far, and of labels that overlap keeps the newest", () => {
  const marks = [[10.5, "early"], [11.8, "covered"], [12, "newest"], [14, "last"]].map(([time, label]) => ({ time, label, tone: "red" }));
  const drawn = (/** @type {number} */ index) => pictureOf({ marks, index });
  const labels = (/** @type {number} */ index) => all(drawn(index), "text[data-tone=red]").map((label) => label.textContent);
  assert.deepEqual([labels(2), labels(4)[0], all(drawn(2), ".rl-chart-mark").map((mark) => mark.textContent)], [["newest", "early"], "last", ["newest", "covered", "early"]]);
  assertLegible(drawn(4));
  assertNear(boxOf(textOf(drawn(2), "newest")).x, boxOf(drawn(2).querySelector("circle")).x);
});

test("the widest chart of a canvas takes the slider, and only new inputs need a redraw", () => {
  const stage = attached();
  const { track } = timeSlider(stage, { zero: 10 });
  const canvas = chartCanvas(stage);
  assert.deepEqual([[1, 2], [1, 2], [1, 3]].map((inputs) => canvas.isOutdated(...inputs)), [true, false, true]);
  const [[left, , right]] = gridOf(pictureOf());
  canvas.draw(900, 200, "", [...chartOf(), null, ...chartOf({ box: { x: 500, y: 0, width: 200, height: 100 } })]);
  assert.deepEqual([canvas.empty.isConnected, track.style.left, track.style.width, stage.textContent.includes("null")], [false, `${left}px`, `${right - left}px`, false]);
});

test("a tag's texts follow each other, its flag covers its note, and its bar shows the time left", () => {
  const tag = { name: "key", state: "stale", value: "1", ttl: 5, fullTtl: 20 };
  const element = tagElement(tag, { x: 300, y: 10, anchor: "end" });
  const [box, flag, bar] = all(element, "rect").map(boxOf);
  const words = all(element, "text");
  assertRising(box.left, ...words.map(boxOf).flatMap(({ left, right }) => [left, right]), box.right);
  assert.deepEqual(words.map((text) => text.textContent), ["key", "1", "5.0 s", "stale"]);
  for (const { right } of [box, flag]) assertNear(right, 300);
  assertRising(boxOf(words[2]).right, flag.left, boxOf(words[3]).left);
  assertNear(bar.width / (flag.left - box.left), 5 / 20, 0.02);
  const rects = (/** @type {object} */ changes) => all(tagElement({ name: "key", state: "held", ...changes }, { x: 0, y: 0 }), "rect").map((rect) => boxOf(rect).width);
  assert.deepEqual([{}, { note: "n" }, { ttl: 5 }, { ttl: 5, fullTtl: 2 }, { ttl: 0 }].map(rects).map(([whole, ...bars]) => bars.map((width) => Math.round(width / whole))), [[], [], [1], [1], [0]]);
});

test("a tag says in words what it shows, and drops the seconds before the name", () => {
  const tags = [{ state: "unknown" }, { state: "held", value: "", ttl: 10 }, { state: "missing", ttl: 9.9 }];
  assert.deepEqual(tags.map((tag) => describeTag({ name: "k", ...tag })), ["k (not known)", "k =  (expires in 10 s)", "k (missing, expires in 9.9 s)"]);
  const shown = (/** @type {number} */ room, tag = /** @type {object} */ ({ value: "", ttl: 5 })) => all(tagElement({ name: "session", state: "held", ...tag }, { x: 0, y: 0, room }), "text").map((text) => text.textContent).join(" ");
  const stages = new Set(Array.from({ length: 170 }, (_, step) => shown(200 - step).replace(/\w+…/, "…")));
  assert.deepEqual([...stages], ['session "" 5.0 s', 'session ""', '… ""', '""']);
  assert.deepEqual([shown(20, {}), shown(70, { state: "missing" })], ["se…", "missing"]);
  const tag = { name: "k", state: "held" };
  assert.deepEqual(tagRows([tag, tag, tag], 2.9 * tagWidth(tag)).map((/** @type {any} */ row) => [row.tags.length, Math.floor(row.width / tagWidth(tag))]), [[2, 2], [1, 1]]);
});
