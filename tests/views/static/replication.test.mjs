// What the replication and backlog views say about lag and outages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, draw, framesOf, linksOf, load, statuses, textsIn, withClass } from "./stage.mjs";

const { outagesOf } = await load("replication-model.js");
const replica = { state: "running", role: "replica", offset: 100, follows: "m", link: "up", behind: 0 };
const NODES = [{ ...replica, name: "m", role: "master", follows: "", link: "", behind: null }, { ...replica, name: "r1" }, { ...replica, name: "r2" }];
const CUT = [["m", "r1"]];

/** @type {(changes?: any) => any} */
const stateOf = ({ nodes, ...rest } = {}) => ({ master: "m", nodes: changed(NODES, nodes), cuts: [], delays: [], ...rest });
const show = (/** @type {any} */ changes) => draw("replication", { frames: framesOf(stateOf(), stateOf(changes)) });
const sent = (/** @type {number} */ time, /** @type {string} */ text, target = "r1") => [time, "m", target, "replication", text, "", "", 0];

/** @type {[any, RegExp][]} */
const STAGES = [
  [{}, /streams it to 2 replicas/],
  [{ master: "" }, /^No master answers/],
  [{ cuts: [["client", "m"]] }, /^The client is cut off from m/],
  [{ nodes: { r1: { role: "master", follows: "" } } }, /^m and r1 are independent masters/],
  [{ shortage: [1, 2] }, /min-replicas-to-write is 2, and it has 1 replica keeping up/],
  [{ nodes: { r1: { state: "paused", behind: 2048 } } }, /^r1 is frozen\. The master doesn't wait/],
  [{ nodes: { r1: { state: "killed" } } }, /^r1 doesn't answer/],
  [{ nodes: { r1: { link: "down", syncing: true } } }, /^r1 is getting a full resync/],
  [{ nodes: { r1: { link: "down" } } }, /^r1 is trying to reconnect/],
  [{ histories: { m: ["new"], r1: ["old"], r2: ["new"] } }, /^r1 is trying to reconnect to m/],
  [{ cuts: CUT }, /won't notice until repl-timeout/],
  [{ cuts: CUT, nodes: { r1: { link: "down" } } }, /can't reconnect while the link is cut/],
  [{ nodes: { r1: { link: "down" } }, refusals: { r1: "wrong password" } }, /m rejects its password/],
  [{ nodes: { r1: { link: "down", follows: "r1" } } }, /follows itself/],
  [{ nodes: { r1: { link: "down", follows: "r2" }, r2: { state: "killed" } } }, /its master, r2, doesn't answer/],
  [{ delays: [["r2", "m", 0.2]] }, /reaches r2 200 ms late/],
];
for (const [changes, caption] of STAGES) test(`caption ${caption}`, async () => assert.match((await show(changes)).caption, caption));

test("each replica shows its own lag, and the client whether it can write", async () => {
  const { picture } = await show({ cuts: CUT, shortage: [1, 2], timers: { r1: [0, 60], r2: [0, 60] }, nodes: { r2: { behind: 512 } } });
  assert.deepEqual(statuses(picture), { client: "can't write", m: "master", r1: "timeout in", r2: "512 B behind" });
  assert.deepEqual(linksOf(picture), ["m r1 cut", "m r2 up", "client m down"]);
});

const away = (/** @type {number} */ behind, link = "up") => stateOf({ cuts: CUT, nodes: { r1: { behind, link } } });
const back = (/** @type {number} */ offset, /** @type {number} */ behind) => stateOf({ nodes: { r1: { offset, behind } } });
const OUTAGES = framesOf(stateOf(), away(10), away(50, "down"), back(149, 20), back(150, 5), away(7), stateOf(), away(1));

test("an outage lasts until the replica has what it missed, and each has its own outcome", () => {
  const meta = { traffic0: [sent(0, "FULLRESYNC x"), sent(3, "CONTINUE"), sent(3, "FULLRESYNC x", "r2")] };
  assert.deepEqual(outagesOf(OUTAGES, meta), [
    { name: "r1", since: 1, until: 4, missed: 50, outcome: "partial resync" },
    { name: "r1", since: 5, until: 6, missed: 7, outcome: "no resync" },
    { name: "r1", since: 7, until: Infinity, missed: 1, outcome: "" },
  ]);
});

test("the verdict is on the latest outage that has ended", async () => {
  const at = (/** @type {number} */ index) => draw("replication", { frames: OUTAGES, meta: { traffic0: [sent(3, "FULLRESYNC x")] } }, { index });
  assert.match((await at(3)).caption, /retransmit the writes/);
  assert.match((await at(4)).caption, /^r1 has caught up after 3\.0 s\. It was up to 50 B behind.* full resync/);
  assert.deepEqual([(await at(4)).verdict, (await at(6)).verdict], ["bad", "good"]);
});

test("a partial resync is possible down to the last byte of room", async () => {
  const backlog = (/** @type {number} */ room) => ({
    master: "m", active: true, size: 1000, length: 1000, first: 1501, offset: 2500, replicas: [{ name: "r1", offset: 1500 + room, room, cut: true, connected: false }],
  });
  const [fits, late] = [await draw("backlog", { frames: framesOf(backlog(0)) }), await draw("backlog", { frames: framesOf(backlog(-1)) })];
  const factsOf = (/** @type {any} */ { stage }) => textsIn(withClass(stage, "rl-chart"));
  assert.match(fits.caption, /has missed 1,000 B\. That still fits/);
  assert.match(late.caption, /has missed 1,001 B\. .* overwritten/);
  assert.deepEqual(factsOf(fits).slice(2), ["wrapped 2 times", "Backlog of m", "1,000 B", "Oldest byte", "1,501", "Next byte to write", "2,501", "r1", "partial resync possible", "Needs byte 1,501", "0 B to spare", "missed, still in the backlog"]);
  assert.deepEqual(factsOf(late).slice(10, 13), ["needs a full resync", "Needs byte 1,500", "1 B too late"]);
  assert.deepEqual(factsOf(await draw("backlog", { frames: framesOf(backlog(-500)) })).slice(13), ["overwritten", "missed, still in the backlog"]);
  const { offset, length, first, replicas } = (await load("kind-backlog.js")).afterOutage(backlog(30), 40);
  assert.deepEqual([offset, length, first, replicas[0].room], [2540, 1000, 1541, -10]);
});

test("a link is down if its replica is dead or disconnected", async () => {
  assert.deepEqual(linksOf((await show({ nodes: { r1: { state: "killed" }, r2: { link: "down" } } })).picture), ["m r1 down", "m r2 down", "client m up"]);
});
