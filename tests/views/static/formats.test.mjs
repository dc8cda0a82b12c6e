// Numbers, lists, axis ticks, completion and the growth of a live recording.

import assert from "node:assert/strict";
import { test } from "node:test";
import { event, framesOf, load } from "./stage.mjs";

const { grow } = await load("redislab-view.js");
const { format, path, ticks } = await load("format.js");
const { joinList, trn } = await load("translate.js");

test("a number changes its unit where it would round to the next one", () => {
  assert.deepEqual([0, 1.234, 99.94, 100.6, 9999, 10_000, 12_345, 1e6, 2_345_678].map(format.count), ["0", "1.23", "99.9", "101", "9,999", "10 k", "12.3 k", "1 M", "2.35 M"]);
  assert.deepEqual([0, 1023, 1023.5, 1536, 2 ** 20, 3 * 2 ** 30, 2 ** 50].map(format.bytes), ["0 B", "1,023 B", "1 KiB", "1.5 KiB", "1 MiB", "3 GiB", "1,024 TiB"]);
  assert.deepEqual([0, 0.000_25, 0.000_999_6, 0.25, 0.9996, 12.345_6, 100.6].map(format.seconds), ["0 s", "250 µs", "1 ms", "250 ms", "1 s", "12.35 s", "101 s"]);
  assert.deepEqual([0, -0.4, 59.6, 65, -125].map(format.clock), ["0:00", "0:00", "1:00", "1:05", "−2:05"]);
  assert.deepEqual([0.0031, 0.25, 1, 12.34].map(format.ratio), ["0.0031", "0.25", "1.0", "12.3"]);
});

test("ticks are round, and include the top", () => {
  assert.deepEqual([ticks(0), ticks(3), ticks(10), ticks(70, 4), ticks(4096, 2, 2)], [[0], [0, 1, 2, 3], [0, 5, 10], [0, 20, 40, 60], [0, 2048, 4096]]);
  assert.equal(path([[0, 1], [2.26, 3]]), "M0.0,1.0L2.3,3.0");
});

test("a time axis counts from its first frame, with the digits that tell its ticks apart, and no more", async () => {
  const { runChart } = await load("run-chart.js");
  const labels = (/** @type {number[]} */ ...times) => runChart({
    frames: times.map((time) => ({ time, state: {} })), index: 0, box: { x: 0, y: 0, width: 272, height: 100 }, title: "", series: [], formatValue: () => "",
  }).map((/** @type {any} */ part) => part.textContent).filter(Boolean);
  assert.deepEqual(labels(0.004_75, 0.005_3), ["0 s", "200 µs", "400 µs"]);
  assert.deepEqual(labels(0.05, 0.33), ["0 s", "100 ms", "200 ms"]);
});

test("plurals and lists are English", () => {
  assert.deepEqual([0, 1, 1200].map((count) => trn("{count} key", "{count} keys", count)), ["0 keys", "1 key", "1,200 keys"]);
  assert.deepEqual([["a"], ["a", "b"], ["a", "b", "c"]].map((items) => joinList(items)), ["a", "a and b", "a, b and c"]);
});

test("only a process that is known to be out is drawn as down", async () => {
  const { processOutage } = await load("node-labels.js");
  assert.deepEqual(["running", "paused", "killed", "silent", "not reached"].map(processOutage), [
    null,
    { state: "paused", status: "frozen", tone: "amber" },
    { state: "down", status: "killed", tone: "red" },
    { state: "down", status: "no answer", tone: "red" },
    { state: "unknown", status: "not reached" },
  ]);
});

test("an event's title uses the recording's texts", async () => {
  const { eventTitle } = await load("event-text.js");
  assert.equal(eventTitle(event(1.5, "a", "kill"), { event_texts: { kind: { kill: "ended" } } }), "a · ended");
});

test("Tab completes as far as the choices agree, in the case that was typed", async () => {
  const { completeLine } = await load("cli-completion.js");
  const cases = {
    "": "", dbs: "dbsize ", BG: "BG", zunio: "zunion", "CONFIG res": "CONFIG resetstat ", "redis-cli -p 1 -c DBS": "redis-cli -p 1 -c DBSIZE ",
    "help @so": "help @sorted-set ", "GET k": "GET k", "--cluster resh": "--cluster reshard ", "--cluster fix no": "--cluster fix node-1 ",
  };
  for (const [typed, line] of Object.entries(cases)) assert.equal(completeLine(typed, ["node-1"]).line, line);
  assert.deepEqual([completeLine("BG").choices, completeLine("dbs").choices], [["BGREWRITEAOF", "BGSAVE"], []]);
  assert.equal(completeLine("log w", [], ["log conf", "web redis"]).line, "log web ");
});

test("a typed prediction may have thousands separators or a decimal comma", async () => {
  const { parseNumber } = await load("kind-predict.js");
  assert.deepEqual(["1,234", "1,234.5", "0,125", "1,5", " １２。５ ", "-2e3", "", "5 s"].map(parseNumber), [1234, 1234.5, 0.125, 1.5, 12.5, -2000, NaN, NaN]);
});

test("a live recording takes changes on top of its last frame", () => {
  const recording = { frames: framesOf({ a: 1, b: 1 }), events: ["x", "y"], meta: { kept: 1, writes: [1, 2] } };
  const frames = [{ time: 1, state: { b: 2 } }, { time: 2, state: { c: 3 } }, { time: 3, state: { a: 4 }, whole: true }];
  grow(recording, { frames, events: { keep: 1, add: ["z"] }, meta: { added: 2 }, lists: { writes: { keep: 1, add: [3] } } });
  assert.deepEqual(recording, {
    frames: framesOf({ a: 1, b: 1 }, { a: 1, b: 2 }, { a: 1, b: 2, c: 3 }, { a: 4 }), events: ["x", "z"], meta: { kept: 1, added: 2, writes: [1, 3] },
  });
});

test("a live recording drops the frames that Python has dropped, and no others", () => {
  const recording = { frames: framesOf(...Array(2000).fill({})), meta: {} };
  grow(recording, { frames: [] });
  assert.equal(recording.frames.length, 2000);
  grow(recording, { frames: [{ time: 2000, state: {} }], kept: [0, 7, 2000] });
  assert.deepEqual(recording.frames.map(({ time }) => time), [0, 7, 2000]);
});
