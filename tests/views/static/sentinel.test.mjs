// What the Sentinel and partition views say about a failover.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, draw, event, framesOf, linksOf, load, statuses, textsIn, withClass } from "./stage.mjs";

const server = { state: "running", role: "replica", follows: "m", link: "up" };
const SERVERS = [{ ...server, name: "m", role: "master", follows: "", keys: 1 }, { ...server, name: "r1" }, { ...server, name: "r2" }];
const SENTINELS = ["s1", "s2", "s3"].map((name) => ({ name, state: "running", master: "m", quorum: 2, others: 2, failover: "" }));
const DEAD = { m: { state: "killed" } };

/** @type {(changes?: any) => any} */
const stateOf = ({ nodes, sentinels, ...rest } = {}) => ({
  master: "m", cuts: [], delays: [], clients: { w: "client" }, writes: { acknowledged: 0, failed: 0, lost: 0 },
  nodes: changed(SERVERS, nodes), sentinels: changed(SENTINELS, sentinels), ...rest,
});
const show = (/** @type {any} */ changes, recording = {}, moment = {}) => draw("sentinel", { frames: framesOf(stateOf(), stateOf(changes)), ...recording }, moment);

/** @type {[any, RegExp][]} */
const STAGES = [
  [{}, /^m is the master, with 2 replicas\. Each Sentinel/],
  [{ cuts: [["m", "r1"]], sentinels: { s3: { state: "killed" } } }, /with 1 replica\. Only 2 of the 3 Sentinels are watching m\./],
  [{ nodes: { r1: { link: "down" }, r2: { state: "paused" } }, sentinels: { s2: { config_epoch: 4 } } }, /new master \(epoch 4\), with 0 replicas/],
  [{ master: "" }, /^No Sentinel answers/],
  [{ nodes: DEAD }, /^m doesn't answer PING\. Each Sentinel waits/],
  [{ cuts: [["m", "s1"]] }, /^The network is cut between m/],
  [{ cuts: [["m", "s1"]], timers: { s1: [0, 5] } }, /some of the Sentinels\. They wait/],
  [{ sentinels: { s2: { s_down: true } } }, /^m looks down .* to at least 1 of 3 .* quorum is 2/],
  [{ sentinels: { s1: { s_down: true }, s3: { s_down: true, state: "paused" } } }, /least 1 of 3 Sentinels/],
  [{ sentinels: { s1: { s_down: true }, s2: { s_down: true }, s3: { s_down: true } } }, /least 2 of 3 Sentinels/],
  [{ sentinels: { s1: { o_down: true } } }, /no leader yet/],
  [{ sentinels: { s1: { failover: "wait_start" } } }, /^s1 has started a failover\.$/],
  [{ sentinels: { s1: { failover: "wait_start", o_down: true } } }, /^s1 has started a failover\.$/], // an older recording
  [{ nodes: { ...DEAD, r1: { state: "paused" }, r2: { state: "killed" } }, obstacle: "Stuck." }, /^No server answers/],
  [{ votes_needed: { s1: 3 }, sentinels: { s1: { failover: "wait_start", o_down: true, quorum: 1, others: 3 } } }, /s1 asks for votes, and needs 3 of 4/],
  [{ votes_needed: { s1: 3 }, sentinels: { s1: { failover: "wait_start", o_down: true, quorum: 3 } } }, /needs 3 of 3/],
  [{ nodes: DEAD, sentinels: { s1: { failover: "select_slave" } } }, /^s1 leads the failover/],
  [{ nodes: { r2: { role: "master" } }, sentinels: { s1: { failover: "wait_promotion" } } }, /^s1 leads the failover/],
  [{ master: "r1", nodes: { r1: { role: "master" } } }, /report r1, so only the writes that it has will survive\. Whatever m accepts/],
  [{ nodes: { m: { role: "replica" } } }, /doesn't act as one/],
];
for (const [changes, caption] of STAGES) test(`caption ${caption}`, async () => assert.match((await show(changes)).caption, caption));

const RESULT = { lost: 10, as_of: null, text: "10 were lost.", tone: "bad", is_open: false, is_automatic: true };

test("the acknowledged total includes the lost writes, and the caption ends with the verdict", async () => {
  const { totals, caption, verdict } = await show({ writes: { acknowledged: 90, failed: 7, lost: 10 }, result: RESULT });
  assert.deepEqual([totals, verdict], [["100 writes acknowledged", "7 refused", "10 lost"], "bad"]);
  assert.equal(caption, "10 were lost.");
});

test("a count that isn't current says so, also in a frame of an earlier release", async () => {
  const writes = { acknowledged: 90, failed: 0, lost: 10 };
  const unsettled = await show({ writes, result: { ...RESULT, lost: null, text: "", tone: "", is_open: true } }, { events: [event(0.5, "m", "kill")] });
  assert.deepEqual([unsettled.totals[2], unsettled.verdict], ["lost: not known yet", ""]);
  assert.match((await show({ writes, checked: 0.5 })).totals.join(), /,10 lost as of /);
});

test("nodes and links show each one's own condition", async () => {
  const changes = {
    nodes: { r1: { syncing: true, link: "down" }, r2: { state: "killed" } }, cuts: [["m", "s1"]], delays: [["m", "s2", 0.25]], timers: { s1: [0, 5], s3: [0, 5] },
    sentinels: { s2: { s_down: true, o_down: true } },
  };
  const { picture } = await show(changes, { meta: { writes: [{ writer: "w", since: 0, until: 1, outcome: "failed", node: "m" }] } });
  assert.deepEqual(statuses(picture), { client: "writes fail", m: "master · 1 key", r1: "full resync", r2: "killed", s1: "SDOWN in", s2: "ODOWN", s3: "watching" });
  assert.deepEqual(linksOf(picture), ["s1 s2 up", "s1 s3 up", "s1 m cut", "s2 s3 up", "s2 m down +250 ms", "s3 m up", "m r1 down", "m r2 down", "client m down"]);
  assert.match(picture.nodes.at(-1).detail, /quorum 2 of 3/);
});

test("a client stays linked to the server of its last lookup, and waits there before its write fails", async () => {
  const meta = { writes: [{ writer: "w", since: 0.2, until: 6, count: 1, outcome: "failed", node: "" }] };
  const client = async (/** @type {number | null} */ since, /** @type {number} */ now) => {
    const { picture } = await show({ master: "r1", connections: { w: ["s1", "m", since] } }, { meta }, { now });
    return [statuses(picture).client, linksOf(picture).at(-1)];
  };
  assert.deepEqual([await client(null, 1), await client(0.2, 4), await client(null, 6)], [["writing", "client m up"], ["waits 3.8 s", "client m up"], ["writes fail", "client m down"]]);
});

test("a client's new address is drawn for a moment as a Sentinel's answer, and stays on the timeline", async () => {
  const frames = framesOf(...["m", "m", "r1"].map((name) => stateOf({ connections: { w: ["s2", name, null] } })));
  const shown = async (/** @type {number} */ index, /** @type {number} */ now) => {
    const { picture } = await draw("sentinel", { frames }, { index, now });
    return [statuses(picture).client, statuses(picture).s2, linksOf(picture).filter((/** @type {string} */ link) => link.startsWith("client"))];
  };
  assert.deepEqual(await shown(1, 1.9), ["writing", "watching", ["client m up"]]);
  assert.deepEqual(await shown(2, 2), ["asked Sentinel", "master: r1", ["client r1 up", "client s2 up"]]);
  assert.deepEqual(await shown(2, 4), ["writing", "watching", ["client r1 up"]]);
  assert.deepEqual(textsIn((await draw("sentinel", { frames })).stage).filter((text) => /finds out|asks/.test(text)),
    ["client asks s2 for the master, and gets the address of r1", "client finds out"]);
});

test("a timer counts down between frames, and stops at zero", async () => {
  const textsAt = async (/** @type {number} */ now) => (await show({ nodes: DEAD, timers: { s1: [0.5, 2] } }, {}, { now })).texts.filter((text) => text.startsWith("SDOWN in"));
  assert.deepEqual([await textsAt(1.2), await textsAt(3)], [["SDOWN in 1.3 s"], ["SDOWN in 0.0 s"]]);
});

test("a message isn't drawn once its sender is down or its link is cut", async () => {
  const flying = async (/** @type {any} */ changes) => Boolean(withClass((await show(changes, { meta: { traffic0: [[0.8, "m", "r1", "replication", "SET", "", "", 0]] } })).stage, "rl-net-message"));
  assert.deepEqual([await flying({}), await flying({ nodes: DEAD }), await flying({ cuts: [["m", "r1"]] })], [true, false, false]);
});

test("log events between two frames take effect at their own time", async () => {
  const events = [event(0.5, "s1", "+odown", "master x"), event(1.2, "s2", "+sdown", "master x"), event(1.2, "s3", "+sdown", "slave y"), event(1.6, "s2", "+elected-leader", "master x")];
  const sentinelsAt = async (/** @type {number} */ now) => Object.values(statuses((await show({}, { events }, { now })).picture)).slice(-3);
  assert.deepEqual([await sentinelsAt(1.5), await sentinelsAt(1.6)], [["watching", "SDOWN", "watching"], ["watching", "leader", "watching"]]);
});

test("a milestone is labeled once and in plain words, however many Sentinels log it", async () => {
  const events = [event(0.1, "m", "pause"), event(0.2, "s1", "+sdown", "slave r1"), event(0.4, "s1", "+sdown", "master x"), event(0.9, "s2", "+sdown", "master x")];
  const { stage } = await show({}, { events });
  assert.equal(withClass(stage, "rl-strip").getAttribute("aria-label"), "Timeline, freeze m at 0.1 s, looks down at 0.4 s");
  assert.equal(textsIn(withClass(stage, "rl-strip"), "title").length, 2);
});

test("a switch that a Sentinel learns of later isn't labeled as another one", async () => {
  const events = [event(0.1, "s1", "+switch-master", "x a b"), event(29, "s2", "+switch-master", "x a b")];
  const { stage } = await draw("sentinel", { frames: [0, 30].map((time) => ({ time, state: stateOf() })), events });
  assert.equal(withClass(stage, "rl-strip").getAttribute("aria-label"), "Timeline, new master at 0.1 s");
});

test("a partition's caption tells a quorum from a majority", async () => {
  const { cutCaption, partitionVerdict } = await load("partition-model.js");
  const state = stateOf({ sentinels: { s1: { s_down: true } } });
  const nodes = [...SERVERS, ...SENTINELS.map((each) => ({ ...each, role: "sentinel" }))];
  const caption = (/** @type {string[]} */ away, /** @type {number} */ voters, /** @type {number} */ quorum, /** @type {string | null} */ lacks = "") =>
    cutCaption({ ...state, away: lacks === null ? undefined : { count: away.filter((name) => name[0] === "s").length, voters, quorum, lacks } }, nodes, { master: "m", sides: { m: "A", ...Object.fromEntries(away.map((name) => [name, "B"])) } });
  assert.match(caption(["r1"], 3, 2), /^No Sentinel is running on side B/);
  assert.match(caption(["s2"], 3, 2), /wait for down-after-milliseconds/);
  assert.match(caption(["s1", "r1"], 3, 2, null), /^The network is cut between sides A and B\.$/);
  assert.match(caption(["s1", "r1"], 3, 2, "quorum"), /1 of 3 Sentinels, short of the quorum of 2/);
  assert.match(caption(["s1", "s2", "r1"], 4, 2, "majority"), /a quorum, but not the majority/);
  assert.match(caption(["s1", "s2"], 3, 2, "replica"), /no replica to promote/);
  assert.match(caption(["s1", "s2", "r1"], 3, 2), /which promotes a replica/);
  assert.deepEqual(partitionVerdict({ total: 3, master: "m" }, "r1"), { caption: "The network is healed. r1 has replaced m, and 3 acknowledged writes were lost.", verdict: "bad" });
  assert.deepEqual(partitionVerdict({ total: 0, master: "m" }, "m"), { caption: "The network is healed. m is still the master, and no acknowledged write was lost.", verdict: "good" });
});

/** @type {(changes: any, runs?: any[]) => ReturnType<typeof draw>} */
const byHand = ({ nodes, ...rest }, runs = []) => draw("byhand", {
  meta: { runs },
  frames: framesOf({ nodes: changed(SERVERS, nodes), client: "m", began: 0, fault: 0, silent: null, downtime: 4, acknowledged: 20, failed: 6, lost: 0, ...rest }),
});

test("a failover by hand is won without losses, with one master, and faster than run 1", async () => {
  const runs = (/** @type {number} */ downtime) => [downtime, 4].map((each) => ({ at: 0, number: 1, heir: "r1", downtime: each, failed: 0, lost: 0 }));
  const verdicts = [];
  for (const changes of [{}, { lost: 1 }, { recovered: false }, { masters: { m: 1, r1: 2 } }]) verdicts.push((await byHand({ over: true, ...changes })).verdict);
  for (const downtime of [4.1, 4]) verdicts.push((await byHand({ over: true }, runs(downtime))).verdict);
  assert.deepEqual(verdicts, ["good", "bad", "bad", "bad", "good", ""]);
  const { totals, caption } = await byHand({ over: true, lost: 3 });
  assert.deepEqual(totals, ["23 writes acknowledged", "6 refused", "3 lost"]);
  assert.match(caption, /for 4\.0 s, and got 6 errors\. 3 acknowledged writes are missing from m/);
});

test("a failover by hand shows the writes that are missing now, during a run and after it", async () => {
  for (const over of [false, true]) {
    const { totals, caption, verdict } = await byHand({ over, missing: 3, causes: "Why." });
    assert.deepEqual([totals[2], verdict], ["3 lost", "bad"]);
    assert.match(caption, /3 acknowledged writes are missing from m\. Why\.$/);
    assert.doesNotMatch((await byHand({ over, missing: null })).totals[2], /\d/);
  }
});

test("a failover by hand names the step that is left", async () => {
  const promoted = { ...DEAD, r1: { role: "master" } };
  const seen = (/** @type {number} */ at) => ({ seen: { at, offset: 1, keys: 1 } });
  assert.match((await byHand({ fault: 1, nodes: { ...DEAD, r1: seen(2), r2: seen(0.5) } })).caption, /^m is down and every write fails/);
  assert.match((await byHand({ fault: 1, nodes: { ...DEAD, r1: seen(2), r2: seen(2) } })).caption, /Promote one/);
  assert.match((await byHand({ nodes: promoted })).caption, /^r1 is a master now, but writes fail until the client switches/);
  assert.match((await byHand({ nodes: promoted, client: "r2", silent: 0 })).caption, /^r1 is a master now/);
  assert.match((await byHand({ nodes: DEAD, client: "r2", silent: 0 })).caption, /READONLY/);
  assert.match((await byHand({ nodes: promoted, client: "r1" })).caption, /after 4\.0 s\. Replicas that follow r1: 0 of 1\.$/);
});

test("a failover by hand draws each link once", async () => {
  const { picture } = await byHand({ nodes: { r2: { state: "killed" } }, cuts: [["r1", "m"], ["m", "r1"]], delays: [["client", "m", 0.1]] });
  assert.deepEqual(linksOf(picture), ["client m up +100 ms", "m r1 cut", "m r2 down"]);
});

test("with two masters, the caption says when the network has healed", async () => {
  const nodes = { r1: { role: "master", follows: "" } };
  const heal = event(0.5, "", "heal");
  assert.match((await show({ nodes }, { events: [heal] })).caption, /^The network has healed, but there are two masters/);
  assert.match((await show({ nodes }, { events: [heal, event(0.6, "r1", "pause")] })).caption, /^There are two masters/);
  assert.match((await show({ nodes, cuts: [["m", "r1"]] }, { events: [heal] })).caption, /^There are two masters/);
});
