// What every network picture shares: sides, messages in flight and the timeline.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertNear, assertRising } from "./geometry.mjs";
import { elementsIn, framesOf, html, load, textsIn } from "./stage.mjs";

const { sidesOf, tiers, detourOf } = await load("network-layout.js");
const { clearBaseline, readTraffic } = await load("network-messages.js");
const { writesTimeline } = await load("timeline.js");
const nodes = [{ name: "c", role: "client" }, { name: "m", role: "master" }, { name: "r1", role: "replica" }, { name: "r2", role: "replica" }];

test("only a complete cut makes sides, and the client's side comes first", () => {
  const sides = (/** @type {string[]} */ ...cuts) => sidesOf(nodes, cuts.map((cut) => cut.split("-"))).map((/** @type {string[]} */ side) => side.toSorted().join(" "));
  assert.deepEqual(sides("m-r1"), ["c m r1 r2"]);
  assert.deepEqual(sides("m-r1", "m-r2"), ["c m r1 r2"]); // the client reaches all
  assert.deepEqual(sides("m-r1", "m-r2", "c-r1", "c-r2"), ["c m", "r1 r2"]);
  assert.deepEqual(sides("m-r1", "m-r2", "c-m"), ["c r1 r2", "m"]);
  assert.deepEqual(sides("c-m", "c-r1", "c-r2"), ["c", "m r1 r2"]);
});

test("a message's label moves to the nearer side of a node's label, within the picture", () => {
  const lines = [100, 115].map((y) => ({ x: 200, y, width: 50, height: 15 }));
  const baseline = (/** @type {number} */ x, /** @type {number} */ y, height = 300) => clearBaseline({ x, y, half: 60 }, lines, height);
  assert.deepEqual([80, 160].map((y) => baseline(180, y)), [80, 160]);
  assertRising(90, baseline(180, 110), 100, 130, baseline(180, 125), 150);
  assert.equal(baseline(140, 110), 110);
  assert.equal(baseline(180, 125, 135), baseline(180, 110));
});

test("sides stand next to each other, or above each other on a narrow screen", () => {
  const [wide, narrow] = [750, 400].map((width) => tiers(nodes, [["c", "m"], ["r1", "r2"]], width).panels);
  assert.deepEqual([wide[1].y, narrow[1].x], [wide[0].y, narrow[0].x]);
  assertRising(wide[0].x + wide[0].width, wide[1].x);
  assertRising(narrow[0].y + narrow[0].height, narrow[1].y);
});

test("a picture grows on a laptop, but not on a phone or if it is tall already", async () => {
  const { stretched } = await load("network-layout.js");
  const heights = [[200, 760], [200, 390], [360, 760], [500, 760]].map(([height, width]) => stretched({ places: new Map(), panels: [], height }, width).height);
  assert.deepEqual([heights[0] > 200, heights[1], heights[2] / 360 < heights[0] / 200, heights[3]], [true, 200, true, 500]);
});

test("a link bends only around a node that is in its way", () => {
  const bend = (/** @type {number} */ y) => detourOf("a", "b", new Map([["a", { x: 0, y: 100 }], ["b", { x: 200, y: 100 }], ["c", { x: 100, y, label: "below" }]]));
  assert.deepEqual([bend(100) < -21, bend(160)], [true, 0]);
});

test("a reply flies after its request, and a failed message stays longer", () => {
  const traffic = readTraffic({
    flight_seconds: 1,
    traffic0: [[1, "c", "m", "request", "SET", "", "", 0], [1, "m", "c", "ok", "OK", "", "", 1]],
    traffic1: [[5, "c", "m", "request", "GET", "", "lost", 0]],
  });
  const flying = (/** @type {number} */ time) => traffic.at(time).map((/** @type {any} */ { message, progress }) => `${message.text} ${progress}`).join();
  assert.deepEqual([0.5, 1.25, 2.5, 3.5, 6.5, 7].map(flying), ["", "SET 0.25", "OK 0.5", "", "GET 1.5", ""]);
});

test("votes slow the replay down, and it doesn't jump over them", () => {
  const traffic = readTraffic({ traffic0: [2, 2.05].map((time) => [time, "a", "b", "vote", "", "vote?", "", 0]) });
  assert.deepEqual([1.9, 2, 2.1, 2.12].map(traffic.rateAt), [1, 0.05, 0.05, 1]);
  assert.deepEqual([[0, 1], [1, 5], [2, 1], [3, 1]].map(([time, seconds]) => traffic.advance(time, seconds).toFixed(2)), ["1.00", "3.91", "2.05", "4.00"]);
});

test("the timeline reveals a loss only once it was found", () => {
  const stage = html("div");
  const timeline = writesTimeline(stage);
  const marks = [{ time: 5, label: "kill", title: "" }];
  timeline.resize(1008);
  timeline.update({ start: 0, end: 10, marks, spans: [{ writer: "w", since: 1, until: 3, count: 3, outcome: "lost", found: 8, node: "m", detail: "" }] });
  const shown = (/** @type {number} */ now) => {
    timeline.show(now, { acknowledged: 1200, refused: 2, lost: now < 8 ? null : 0 });
    const bar = elementsIn(stage, "rect")[1];
    return [Math.round((100 * bar.getAttribute("width")) / elementsIn(stage, "rect")[0].getAttribute("width")), bar.dataset.tone, bar.style.fill.includes("lost"), elementsIn(stage, "g")[0].style.display, textsIn(timeline.footer).join(", ")];
  };
  assert.deepEqual([0.5, 2, 8].map(shown), [
    [0, "teal", false, "none", "1,200 writes acknowledged, 2 refused, lost: not known yet"],
    [10, "teal", false, "none", "1,200 writes acknowledged, 2 refused, lost: not known yet"],
    [30, "red", true, "", "1,200 writes acknowledged, 2 refused, 0 lost"],
  ]);
});

test("the count of lost writes says how current it is, in the time of the axis", () => {
  const timeline = writesTimeline(html("div"));
  timeline.update({ start: 5, end: 10, marks: [{ time: 6, label: "kill" }], spans: [] });
  const shown = [{ lost: null, isCheckedOnRequest: true }, { lost: 3, lostAsOf: 7 }, { lost: 3, lostAsOf: null }].map((counts) => {
    timeline.show(10, { acknowledged: 9, refused: 0, ...counts });
    return textsIn(timeline.footer).at(-1);
  });
  assert.deepEqual(shown, ["lost: not checked", "3 lost as of 2.0 s", "3 lost"]);
});

test("log events get plain words or no label, unless the lesson is about the log", async () => {
  const { timeSlider } = await load("time-axis.js");
  const marks = ["+odown", "+try-failover", "-failover-abort-not-elected"].map((label, at) => ({ time: 3 * at, label, tone: "violet" }));
  const labels = [{}, { log_names: true }].map((meta) => {
    const stage = html("div");
    timeSlider(stage, { zero: 0, origin: 0, recording: { meta } });
    const timeline = writesTimeline(stage);
    timeline.update({ start: 0, end: 10, marks, spans: [] });
    timeline.show(10, { acknowledged: 0, refused: 0, lost: null });
    return elementsIn(stage, "g").flatMap((group) => textsIn(group, "text"));
  });
  assert.deepEqual(labels, [["declared down", "failover aborted"], marks.map(({ label }) => label)]);
});

test("a fault keeps its label where log events crowd it", async () => {
  const { placeLabels } = await load("timeline.js");
  const marks = ["violet", "red", "violet", "violet"].map((tone, at) => ({ time: 5 + at, tone, label: `${tone} ${at}` }));
  const placed = placeLabels(marks, (/** @type {number} */ time) => time, 400, 2);
  assert.deepEqual(placed.map((/** @type {any} */ { mark }) => mark.label), ["red 1", "violet 3"]);
});

test("labels of close events don't overlap, and stay in the picture", async () => {
  const { placeLabels } = await load("timeline.js");
  const placed = placeLabels([100, 110, 395].map((time) => ({ time, label: "label" })), (/** @type {number} */ time) => time, 400);
  assert.deepEqual(placed.map((/** @type {any} */ { from, to, x, lane }) => [from > x, to <= 400, lane]), [[true, true, 1], [true, true, 0], [false, true, 0]]);
});

test("a chart draws the past on the scale of the whole run, with gaps for unknown values", async () => {
  const { runChart } = await load("run-chart.js");
  const line = (/** @type {object} */ style) => runChart({
    frames: framesOf(0, 5, null, 2, 10), index: 3, box: { x: 0, y: 0, width: 462, height: 144 }, title: "", formatValue: String,
    series: [{ name: "", valueOf: (/** @type {number} */ value) => value }], ...style,
  }).find((/** @type {any} */ part) => part.getAttribute("class") === "rl-chart-line").getAttribute("d");
  assert.deepEqual([{}, { isStepped: true }, { isRate: true }].map((style) => line(style).replace(/[^A-Z]/g, "")), ["MLM", "MHVM", "MVHM"]);
  const [left, floor, x1, y1, x3, y3] = line({}).match(/[\d.]+/g).map(Number);
  assertRising(left, x1);
  assertRising(144 / 3, y1, floor); // the later 10 needs room above the 5
  assertNear(x3 - left, 3 * (x1 - left));
  assertNear((floor - y3) / 2, (floor - y1) / 5);
});

test("a route keeps its bend unless a label is in its way, and then stays inside the picture", async () => {
  const [{ clearBend, contains }, { routeBetween }] = [await load("network-routes.js"), await load("network-nodes.js")];
  const [from, to] = [{ x: 30, y: 30 }, { x: 330, y: 30 }];
  const label = { x: 150, y: 10, width: 60, height: 30 };
  const scene = { labels: [label], nodes: [from, to], width: 360, height: 200 };
  assert.deepEqual(clearBend(from, to, 60, scene), { x: 0, y: 60 });
  const route = routeBetween(from, to, clearBend(from, to, 0, scene));
  for (let share = 0; share <= 1; share += 0.01) assert.ok(!contains(label, route(share), 5) && route(share).y > 0, `at ${share}`);
});
