// The replication view's optional charts: who answers the requests, and which INFO fields raise an alert.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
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
  deepEqual(COUNTED.map((_, at) => view.seek(at).all(".rl-share").map(({ textContent }) => textContent).join(", ")), [
    "", "100%: reads and writes, 0%", "10%: only writes, 90%: reads", "100%: reads and writes, 0%", "25%: only writes, 75%: reads", "50%: only writes, 50%: reads",
  ]);
  match(view.description, /^Share of requests .*m: 50%: only writes.*r: 50%: reads/);
});

test("a share's label has a plate of its own where it lies over the bar", () => each(WIDTHS, async (width) => {
  const view = await mount("replication", COUNTED, { width, index: 5 });
  const plates = view.all(".rl-share-plate").map(boxOf);
  deepEqual(view.all(".rl-share").map(boxOf).map(({ left, right }, at) => plates[at].left < left && right < plates[at].right), [true, true]);
}));

test("a lane is filled as high as its share, beside what the master carried alone", () => each(WIDTHS, async (width) => {
  const view = await mount("replication", COUNTED.slice(0, 3), { width });
  const track = boxOf(view.one(".rl-lane rect"));
  const [, floor, alone, change, shared, end] = numbersIn(view.one(".rl-lane path"));
  for (const [actual, expected] of [[alone, track.top], [change, track.x], [floor - shared, track.height / 10], [end, track.right]]) assertNear(actual, expected);
  ok(boxOf(view.find(/^100%/)).right < change);
  assertLegible(view.one(".rl-chart"));
}));

const NIGHT = [[0], [4], [0], [3], [8], [13], [18, "err"], [23, "ok"]].map(([seconds, status = "ok"]) => ({
  ...BASE, link_down: { r: seconds }, info: { rdb_last_bgsave_status: status },
}));
/** @type {Helper} */
const mountNight = (states, options) => mount("replication", states, { meta: { link_alert_seconds: 10 }, times: states.map((/** @type {any} */ _, /** @type {number} */ at) => 5 * at), ...options });
/** @type {Helper} */
const rowsOf = (view) => view.all(".rl-field").map((/** @type {any} */ row) => within(row, "text").slice(1).map(({ textContent }) => textContent).join(" | "));

test("each field says whether it calls you, and how soon", () => each(WIDTHS, async (width) => {
  const view = await mountNight(NIGHT, { width, index: 6 });
  deepEqual(rowsOf(view), [
    "master_link_down_since_seconds: 18 | can wait until morning | ticket after 10 s | too short: no alert",
    "rdb_last_bgsave_status: err | wakes you up | page at once",
  ]);
  deepEqual(view.all(".rl-field").map((/** @type {any} */ row) => within(row, "text")[0].textContent), ["The replica loses its link", "Redis can't save to disk"]);
  match(view.caption, /^An alert pages you/);
  match(view.description, /rdb_last_bgsave_status: err.*wakes you up.*page at once/);
  assertLegible(view.one(".rl-chart"));
}));

test("an alert is pending until its limit, and is shaded for as long as it fires", async () => {
  const view = await mountNight(NIGHT, { index: 1 });
  deepEqual([rowsOf(view)[0], view.all(".rl-firing").length], ["master_link_down_since_seconds: 4 | alert pending", 0]);
  const track = boxOf(view.seek(7).one(".rl-chart-track"));
  const timeOf = (/** @type {number} */ x) => Math.round((35 * (x - track.left)) / track.width);
  deepEqual(view.all(".rl-firing").map((/** @type {any} */ box) => [timeOf(boxOf(box).left), timeOf(boxOf(box).right)]), [[22, 35], [30, 35]]);
  equal(rowsOf(view)[1], "rdb_last_bgsave_status: ok | no alert | page at once");
  deepEqual(view.all(".rl-pending").map((/** @type {any} */ box) => [timeOf(boxOf(box).left), timeOf(boxOf(box).right)]), [[12, 22], [1, 10]]);
  deepEqual(numbersIn(view.one(".rl-chart-line")).filter((_, at) => at % 3 !== 1).map(timeOf), [0, 1, 10, 12]); // healthy only between them
});

test("a master whose disk is full says so", () => each([["faults.full_disk", "master · disk full"], ["faults.slow_disk", "master · 9 keys"]], async (name, status) => {
  const view = await mountNight([{ ...NIGHT[6], faults: [{ name, node: "m", caption: "Trouble." }] }]);
  equal(view.picture.nodes.find((/** @type {any} */ node) => node.name === "m").status, status);
}));

test("nothing is claimed about fields that no server reported, or that a recording lacks", async () => {
  equal(rowsOf(await mountNight([NIGHT[0], { ...BASE, info: {} }]))[1], "rdb_last_bgsave_status: ? | not known");
  deepEqual(rowsOf(await mountNight([BASE])), ["master_link_down_since_seconds: 0 | no alert"]);
});

/** @type {Helper} A frame in which one server doesn't answer, and the other reports healthy values. */
const without = (name, state = "killed") => ({ ...NIGHT[0], nodes: BASE.nodes.map((node) => (node.name === name ? { ...node, state } : node)) });

test("a server that stops answering doesn't look like a recovery", () => each([["killed", 340], ["paused", 900]], async (state, width) => {
  const master = await mountNight([NIGHT[6], { ...without("m", state), link_down: { r: 23 } }], { width, index: 1 });
  deepEqual(rowsOf(master), [
    "master_link_down_since_seconds: 23 | can wait until morning | ticket after 10 s",
    "rdb_last_bgsave_status: ? | not known | page at once", "redis_up: 0 | wakes you up in 78 s",
  ]);
  match(master.caption, /^An alert that pages you is pending/);
  const replica = await mountNight([NIGHT[1], without("r", state), { ...without("r", state), info: NIGHT[6].info }], { width, index: 2 });
  deepEqual(rowsOf(replica), [
    "master_link_down_since_seconds: ? | not known", "redis_up: 0 | alert pending", "rdb_last_bgsave_status: err | wakes you up | page at once",
  ]);
  assertLegible(replica.one(".rl-chart"));
}));

test("a server that is down alerts when and how the book's rules do, even if it's back by then", () => each([
  ["m", "RedisDown", "wakes you up"], ["r", "RedisReplicaDown", "can wait until morning"],
], async (name, alert, verdict) => {
  const rules = readFileSync(new URL("../../../notebooks/08-on-call/alerts/redis-alerts.yml", import.meta.url), "utf8");
  const [, minutes] = rules.match(/sum_over_time\(redis_up\[(\d+)m/) ?? [];
  const [, share, wait, severity] = rules.match(new RegExp(`alert: ${alert}\\s+expr: redis:answered < ([\\d.]+).*\\s+for: (\\d+)s\\s+labels: .severity: (\\w+)`)) ?? [];
  const missed = Math.round(60 * Number(minutes) * (1 - Number(share)));
  const fires = missed + Number(wait);
  const rowAt = async (/** @type {number} */ back, /** @type {number} */ index) => {
    const view = await mountNight([without(name), ...Array(4).fill(0).map(() => ({ ...NIGHT[0] }))], { times: [0, back, fires - 1, fires + 1, 200], index });
    return rowsOf(view).find((/** @type {string} */ row) => row.startsWith("redis_up")).split(" | ").slice(1).join(" | ");
  };
  match(await rowAt(missed + 1, 2), /^(wakes you up in 1 s|alert pending)$/);
  equal(await rowAt(missed + 1, 3), `${verdict} | ${severity} after ${fires} s`);
  equal(await rowAt(missed + 1, 4), `no alert | ${severity} after ${fires} s`);
  equal(await rowAt(missed - 1, 3), "no alert | too short: no alert");
}));

test("missed writes pile up on the time axis against the backlog's size, and the master's answer follows", () => each(WIDTHS, async (width) => {
  /** @type {Helper} */
  const backlog = (offset, connected) => ({
    ...BASE, active: true, size: 1000, length: 1000, first: 1501, offset: 2500, link_down: connected ? {} : { r: 120 },
    replicas: [{ name: "r", offset, room: offset - 1500, cut: false, connected }],
  });
  /** @type {Helper} */
  async function textsAt(index, offset, answer) {
    const traffic0 = [[21, "m", "r", "replication", `${answer} A`, answer, "", 1]];
    const states = [backlog(2500, true), backlog(2100, false), backlog(offset, false), backlog(2500, true), backlog(2500, true)];
    const view = await mount("backlog", states, { width, index, times: [0, 5, 20, 22, 40], meta: { opening: { ring: false }, traffic0 } });
    assertLegible(view.one(".rl-chart"));
    equal(/It (got|had)/.test(view.description), index === 3);
    const [whole, kept, missed] = ["teal", "amber", "red"].map((tone) => {
      const path = view.one(`.rl-chart path[data-tone=${tone}]`);
      const [left, floor, ...rest] = numbersIn(path);
      const ys = rest.filter((/** @type {number} */ _, /** @type {number} */ at) => at % 2);
      const top = Math.min(...ys);
      return { height: floor - top, peakAt: (40 * (rest[2 * ys.indexOf(top)] - left)) / (width - 2 * left) };
    });
    assertNear(missed.height, (whole.height * (2500 - offset)) / 1000, 0.2);
    assertNear(kept.height, Math.min(missed.height, whole.height), 0.2);
    assertNear(missed.peakAt, 20, 0.1);
    return view.texts(".rl-chart text:not(.rl-tick)").join(" | ");
  }
  match(await textsAt(3, 1600, "CONTINUE"), /^backlog: .* \| missed writes \| r \| It got only what it missed$/);
  match(await textsAt(3, 1100, "FULLRESYNC"), /missed writes \| overwritten \| r \| It had to copy all the data again$/);
  match(await textsAt(3, 1600, "FULLRESYNC"), /missed writes \| r \| It had to copy all the data again$/);
  match(await textsAt(2, 1600, "CONTINUE"), /r \| partial resync possible$/);
  match(await textsAt(4, 1600, "CONTINUE"), /r \| connected$/);
  const traffic0 = [[21, "m", "r", "replication", "FULLRESYNC A", "FULLRESYNC", "", 1]];
  const states = [true, false, true, false, true].map((isUp) => ({ ...backlog(2500, isUp), nodes: undefined }));
  const cutAgain = await mount("backlog", states, { width, index: 4, times: [0, 5, 22, 24, 26], meta: { opening: { ring: false }, traffic0 } });
  match(cutAgain.texts(".rl-chart text:not(.rl-tick)").join(" | "), /r \| connected$/);
}));
