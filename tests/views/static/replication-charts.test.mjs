// The replication view's optional charts: who answers the requests, and which INFO fields raise an alert.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { assertLegible, assertNear, boxOf, each, mount, numbersIn, within } from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */

const REPLICA = { name: "r", state: "running", role: "replica", offset: 100, keys: 9, follows: "m", link: "up", behind: 0 };
const MASTER = { ...REPLICA, name: "m", role: "master", follows: "", link: "", behind: null };
const BASE = { master: "m", cuts: [], delays: [], nodes: [MASTER, REPLICA], histories: { m: ["A"], r: ["A"] } };
const WIDTHS = [[340], [900]];

const COUNTED = [
  { m: [5, 5], r: [0, 5] }, { m: [95, 15], r: [0, 15] }, { m: [95, 25], r: [90, 25] },
  { m: [125, 35] }, { m: [125, 45], r: [120, 45] }, { m: [125, 55], r: [10, 0] },
].map((counts, at) => ({ ...BASE, requests: { at, counts } }));

test("shares are of the latest period, without a replica's SETs, across a freeze and a restart", async () => {
  const view = await mount("replication", COUNTED);
  deepEqual(COUNTED.map((_, at) => view.seek(at).all(".rl-load .rl-lane-halo").map(({ textContent }) => textContent).join(", ")), [
    "", "100%: reads and writes, 0%", "10%: only writes, 90%: reads", "100%: reads and writes, 0%", "25%: only writes, 75%: reads", "50%: only writes, 50%: reads",
  ]);
  match(view.description, /^Share of requests .*m: 50%: only writes.*r: 50%: reads/);
});

test("a lane is filled as high as its share, beside what the master carried alone", () => each(WIDTHS, async (width) => {
  const view = await mount("replication", COUNTED.slice(0, 3), { width });
  const track = boxOf(view.one(".rl-load rect"));
  const [, floor, alone, change, shared, end] = numbersIn(view.one(".rl-load path"));
  for (const [actual, expected] of [[alone, track.top], [change, track.x], [floor - shared, track.height / 10], [end, track.right]]) assertNear(actual, expected);
  ok(boxOf(view.find(/^100%/)).right < change);
  assertLegible(view.one(".rl-chart"));
}));

const NIGHT = [[0], [4], [0], [3], [8], [13], [18, "err"], [23, "ok"]].map(([seconds, status = "ok"]) => ({
  ...BASE, link_down: { r: seconds }, info: { connected_clients: 2, instantaneous_ops_per_sec: 7, rdb_last_bgsave_status: status },
}));
/** @type {Helper} */
const mountNight = (states, options) => mount("replication", states, { meta: { link_alert_seconds: 10 }, times: states.map((/** @type {any} */ _, /** @type {number} */ at) => 5 * at), ...options });
/** @type {Helper} */
const rowsOf = (view) => view.all(".rl-field").map((/** @type {any} */ row) => within(row, "text").map(({ textContent }) => textContent).join(" | "));

test("each field says whether it calls you, and how soon", () => each(WIDTHS, async (width) => {
  const view = await mountNight(NIGHT, { width, index: 6 });
  deepEqual(rowsOf(view), [
    "connected_clients: 2 | no alert", "instantaneous_ops_per_sec: 7 | no alert",
    "master_link_down_since_seconds: 18 | can wait until morning | ticket after 10 s | too short: no alert",
    "rdb_last_bgsave_status: err | wakes you up | page at once",
  ]);
  match(view.caption, /^An alert pages you/);
  match(view.description, /rdb_last_bgsave_status: err.*wakes you up.*page at once/);
  assertLegible(view.one(".rl-chart"));
}));

test("an alert is pending until its limit, and is shaded for as long as it fires", async () => {
  const view = await mountNight(NIGHT, { index: 1 });
  deepEqual([rowsOf(view)[2], view.all(".rl-firing").length], ["master_link_down_since_seconds: 4 | alert pending", 0]);
  const track = boxOf(view.seek(7).one(".rl-chart-track"));
  const timeOf = (/** @type {number} */ x) => Math.round((35 * (x - track.left)) / track.width);
  deepEqual(view.all(".rl-firing").map((/** @type {any} */ box) => [timeOf(boxOf(box).left), timeOf(boxOf(box).right)]), [[22, 35], [30, 35]]);
  equal(rowsOf(view)[3], "rdb_last_bgsave_status: ok | no alert | page at once");
});

test("nothing is claimed about fields that no server reported, or that a recording lacks", async () => {
  equal(rowsOf(await mountNight([NIGHT[0], { ...BASE, info: {} }]))[3], "rdb_last_bgsave_status: ? | ");
  deepEqual(rowsOf(await mountNight([BASE])), ["master_link_down_since_seconds: 0 | no alert"]);
});
