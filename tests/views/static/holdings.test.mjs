// The servers' lanes, and the bars of a client's strip.

import assert from "node:assert/strict";
import { test } from "node:test";

import { load } from "./page.mjs";

const { boxesOf, describeLane, laneNames, lastSeen, notesOf } = await load("holdings.js");
const { barsOf, layersOf, stripNames } = await load("timeline.js");

const AREA = { left: 0, right: 600, top: 0, xOf: (/** @type {number} */ time) => time * 60 };
const FULL = layersOf([{ outcome: "acknowledged", count: 1 }])[0].height;
const OLD_MASTER = [[0, 1.9, 20, "held", 0], [2, 7, 50, "at risk", 0]];
const frameOf = (/** @type {number} */ time, /** @type {object} */ lanes) => ({ time, state: { holdings: { master: "a", lanes } } });
const notes = (/** @type {unknown[]} */ stretches, isShard = false) => notesOf(boxesOf(stretches, 0, AREA, [0]), { master: "b", is_shard: isShard }, AREA).map((/** @type {any} */ { words, x }) => [words, x]);

test("a stretch reaches the next one, but not across an outage", () => {
  const widths = (/** @type {unknown[]} */ stretches) => boxesOf(stretches, 0, AREA, [0]).map((/** @type {any} */ { width }) => width);
  assert.deepEqual(widths(OLD_MASTER), [120, 300]);
  assert.deepEqual(widths([[0, 1, 10, "held", 0], [4, 5, 10, "held", 0]]), [60, 60]);
});

test("writes at risk are always named, and other stretches if they have the room", () => {
  assert.deepEqual(notes(OLD_MASTER), [["50 that b lacks", 120]]);
  assert.deepEqual(notes([[0, 2, 20, "held", 0], [2, 2.5, 5, "at risk", 0]]), [["5 that b lacks", 150]]);
  assert.deepEqual(notes([[0, 3, 30, "held", 0], [3, 3.2, 0, "missing", 0]]), [["holds 30 writes", 0]]);
  assert.deepEqual(notes([[0, 3, 30, "held", 0], [4, 8, 40, "held", 0], [8, 9, 2, "mixed", 0]]), [["holds 72 writes", 240]]);
  assert.deepEqual(notes([[0, 5, 30, "held", 0]], true), [["30 of this shard's writes", 0]]);
});

test("a screen reader gets each lane as a sentence", () => {
  assert.equal(describeLane("a", OLD_MASTER, "b"), "a holds 70 acknowledged writes. The master, b, lacks 50 of them");
  assert.match(describeLane("a", null, "b"), /not known/);
});

test("a silent server keeps what it held when it last answered, and never what it holds later", () => {
  const frames = [frameOf(0, { a: [[0, 1, 5, "held", 0], [1, 2, 0, "missing", 0]] }), frameOf(3, { a: null, b: [] }), frameOf(9, { a: OLD_MASTER })];
  assert.deepEqual(lastSeen(frames, 4, "a"), [[0, 1, 5, "held", 0]]);
  assert.deepEqual(laneNames(frames), { names: ["a", "b"], count: 2 });
  assert.equal(laneNames([{ time: 0, state: {} }]).count, 0);
});

test("alternating outcomes become one bar with a layer for each", () => {
  const span = (/** @type {number} */ since, /** @type {string} */ outcome, count = 1) => ({ since, until: since + 0.05 * count, outcome, count, node: "a" });
  const flapping = (/** @type {number} */ from, /** @type {string} */ other) => [0, 1, 2, 3, 4, 5].map((at) => span(from + at / 20, at % 2 ? "acknowledged" : other));
  const bars = barsOf([span(0, "acknowledged", 40), ...flapping(2, "lost"), ...flapping(2.3, "failed"), span(2.6, "failed", 40)], AREA.xOf);
  const layers = bars.map((/** @type {unknown[]} */ bar) => layersOf(bar).map((/** @type {any} */ { outcome, count, height }) => `${count} ${outcome} ${height / FULL}`));
  assert.deepEqual(layers, [["40 acknowledged 1"], ["3 acknowledged 0.5", "3 lost 0.5"], ["3 acknowledged 0.5", "3 failed 0.5"], ["40 failed 1"]]);
  // A total outage follows a partial one, and its errors alternate. The proxy view sorts its spans by outcome.
  const spans = [...flapping(0, "failed"), ...Array.from({ length: 60 }, (_, at) => span(0.3 + at / 20, "failed"))];
  for (const given of [spans, spans.toSorted((a, b) => a.outcome.localeCompare(b.outcome))]) {
    const drawn = barsOf(given, AREA.xOf).flatMap(layersOf).map((/** @type {any} */ { outcome, until, height }) => `${outcome} ${until.toFixed(1)} ${height / FULL}`);
    assert.deepEqual(drawn, ["acknowledged 0.3 0.5", "failed 0.3 0.5", "failed 3.3 1"]);
  }
});

test("strips have their clients' names if those differ", () => {
  assert.deepEqual(stripNames(["w1", "w2"], { w1: "client-1", w2: "client-2" }), ["client-1", "client-2"]);
  assert.deepEqual(stripNames(["w1", "w2"], { w1: "client", w2: "client" }), ["w1", "w2"]);
});
