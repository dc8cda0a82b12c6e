// What the models of the cluster, Sentinel, proxy and replication views make of a frame, apart from their captions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, event, framesOf, linksOf, load, statuses } from "./stage.mjs";

const { clusterNetwork, keysAt } = await load("cluster-model.js");
const { sentinelNetwork, stateAt, totalOutage } = await load("sentinel-model.js");
const { masterOf, poolChange, proxyNetwork, sentinelOpinions } = await load("proxy-model.js");
const { outagesOf, replicationNetwork, replicationTraffic, withDamage } = await load("replication-model.js");
const { readerTraffic, withFollowedKey } = await load("replication-readers.js");
const { linkSet } = await load("network-links.js");

const NETWORK = { cuts: [], delays: [] };
const KILLED = { state: "killed" };
/** @type {(picture: any, name: string) => any} */
const nodeIn = ({ nodes }, name) => nodes.find((/** @type {any} */ node) => node.name === name);
/** @type {(picture: any, name: string) => string} */
function look(picture, name) {
  const { state, status, timer, tone = "muted", isLeader } = nodeIn(picture, name);
  return [state !== "running" && state, timer?.label ?? status, !timer && tone, isLeader && "crowned"].filter(Boolean).join(", ");
}
/** @type {(build: (changes: any) => any, cases: [any, string, string][]) => void} Each case has the changes, a node and its look. */
function assertLooks(build, cases) {
  for (const [changes, name, expected] of cases) assert.equal(look(build(changes), name), expected, JSON.stringify(changes));
}

test("a link is down with either end, except between two proxies, and only a few cuts get links of their own", () => {
  const nodes = [{ name: "p", role: "proxy", state: "down" }, { name: "q", role: "proxy" }, { name: "m", role: "master" }];
  const { connect, links } = linkSet(nodes, {});
  for (const [a, b] of ["pq", "pm", "qx"]) connect(a, b, "data", { tone: "blue" });
  assert.deepEqual(links.map((/** @type {any} */ { state, tone }) => `${state} ${tone}`), ["up blue", "down muted"]);
  assert.deepEqual([2, 1].map((most) => linkSet(nodes, { cuts: [["p", "q"], ["q", "m"]] }).withCuts(most).length), [2, 0]);
});

const member = { state: "running", ok: true, keys: 2, epoch: 1, suspected_by: [], failed_by: [], role: "master", master: "", slots: 5 };
const MEMBERS = [...["a", "b", "c"].map((name) => ({ ...member, name })), ...["a", "b", "c"].map((master) => ({ ...member, name: `${master}2`, role: "replica", master, slots: 0 }))];
const TABLE = ["a", "b", "c"].map((name, slot) => [slot, slot, name]);
const cluster = (/** @type {any} */ { nodes, members = MEMBERS, activity = {}, ...rest }) =>
  clusterNetwork({ ...NETWORK, nodes: changed(members, nodes), shares: TABLE, ...rest }, activity, { toneOf: (/** @type {string} */ name) => `tone of ${name}` });

test("a cluster's node shows its most urgent condition", () => assertLooks(cluster, [
  [{}, "a", "master · 5 slots, ink"], [{ nodes: { a: { state: "not followed" } } }, "a", "unknown, not followed, muted"],
  [{ nodes: { a: { state: "not reached", suspected_by: ["b"] } } }, "a", "unknown, PFAIL, red"], [{ nodes: { a: { state: "paused" } } }, "a", "paused, frozen, amber"],
  [{ nodes: { a: { state: "silent" } } }, "a", "down, no answer, red"], [{ nodes: { a2: { election: "election" } } }, "a2", "asks for votes, ink"],
  [{ nodes: { a2: { election: "elected" } } }, "a2", "elected, ink, crowned"], [{ nodes: { a: { failed_by: ["b"] } } }, "a", "master · FAIL, red"],
  [{ nodes: { a: { suspected_by: ["b", "c", "a2"] } } }, "a", "master · PFAIL, amber"], [{ nodes: { a2: { slots: 5, suspected_by: ["b"] } } }, "b", "master · 5 slots, ink"],
  [{ activity: { hasPrompt: true }, cross_slot: { node: "a", command: "MGET" } }, "client", "keys in different slots · MGET fails, red"],
  [{ redirect: { node: "a" } }, "a", "master · MOVED, amber"], [{ cross_slot: { node: "a" } }, "a", "master · CROSSSLOT, red"],
  [{ nodes: { a2: { keys: null } } }, "a2", "replica, muted"], [{ holdings: {} }, "a2", "replica, muted"],
  [{ nodes: { a: { slots: 0 } } }, "a", "no slots, muted"], [{ nodes: { a: { slots: 0 } }, peers: { a: [] } }, "a", "alone, muted"],
  [{ activity: { hasPrompt: true } }, "client", "redis-cli, muted"], [{ activity: { hasPrompt: true }, nodes: { a: { ...KILLED, slots: 0 } } }, "client", "redis-cli, muted"],
]));

test("a cluster's node has its details, its role and its shard's color", () => {
  const picture = cluster({ nodes: { a: { suspected_by: ["b", "c"], failed_by: ["b", "a2"] }, a2: { keys: null }, c: { slots: 0 } }, activity: { hasPrompt: true } });
  assert.deepEqual(["a", "a2", "c"].map((name) => nodeIn(picture, name)).map(({ role, bodyTone, detail }) => [role, bodyTone, detail]), [
    ["master", "tone of a", "5 slots, epoch 1. 2 keys. PFAIL at b, c. FAIL at b, a2"], ["replica", "tone of a", "Follows a"], ["master", "muted", "0 slots, epoch 1. 2 keys"],
  ]);
  assert.equal(nodeIn(picture, "client"), undefined); // the cluster is still forming
  assert.deepEqual(["1234567", "12345678"].map((value) => keysAt({ followed: { key: { a: { value } } } }, "a")[0].value), ["1234567", undefined]);
});

test("a cluster's links join masters that have met, and bend away from the labels", () => {
  const bends = (/** @type {any} */ changes) => Object.fromEntries(cluster(changes).links.map((/** @type {any} */ { a, b, bend, hidesPings }) => [`${a} ${b}`, `${bend ? Math.sign(bend) : "straight"}${hidesPings ? "" : " with pings"}`]));
  const drawn = bends({ client: { table: TABLE }, cuts: [["a2", "c2"], ["b2", "client"]] });
  assert.deepEqual(["a a2", "a b", "a c", "a2 c2", "client a", "b2 client"].map((name) => drawn[name]), ["straight", "straight", "1", "-1", "1 with pings", "-1 with pings"]);
  const masters = MEMBERS.slice(0, 3);
  assert.deepEqual(linksOf(cluster({ members: masters, peers: { a: ["b"] }, redirect: { node: "c" }, activity: { hasPrompt: true } })), ["a b up", "b c up", "client c up"]);
  assert.deepEqual([{}, KILLED].map((a) => cluster({ members: masters, voters: ["b", "c"], nodes: { a } }).links.length), [3, 1]);
  const countFor = (/** @type {number} */ length) => {
    const members = Array.from({ length }, (_, at) => ({ ...member, name: `m${at}` }));
    return cluster({ members, client: { table: members.map(({ name }) => [0, 0, name]) } }).links.length;
  };
  assert.deepEqual([8, 9].map(countFor), [28 + 8, 8]);
});

const server = { state: "running", role: "replica", follows: "m", link: "up", offset: 100, behind: 0 };
const SERVERS = [{ ...server, name: "m", role: "master", follows: "", link: "", behind: null }, { ...server, name: "r1" }, { ...server, name: "r2" }];
const SENTINELS = ["s1", "s2", "s3"].map((name) => ({ name, state: "running", master: "m", failover: "" }));
const sentinelState = (/** @type {any} */ { nodes, ...rest }) => ({ ...NETWORK, master: "m", nodes: changed(SERVERS, nodes), sentinels: changed(SENTINELS, nodes), ...rest });
const sentinel = (/** @type {any} */ { spans = [], home, ...changes }) => sentinelNetwork(sentinelState(changes), spans, 5, { timer: "timer", sdown: "SDOWN", odown: "ODOWN" }, home);
const TIMER = { s1: [0, 5] };

test("a Sentinel, its servers and their clients each show their own condition", () => assertLooks(sentinel, [
  [{}, "m", "master, blue"], [{ nodes: { r1: { role: "" } } }, "r1", "starting, muted"], [{ nodes: { m: { keys: 2 } }, holdings: {} }, "m", "master, blue"],
  [{ emptied: { m: ["empty", 0] } }, "m", "empty, red"], [{ emptied: { m: ["empty", 0] } }, "r1", "replica, muted"],
  [{ nodes: { s1: { tilt: true, s_down: true } } }, "s1", "TILT, amber"], [{ nodes: { s1: { failover: "select_slave" } } }, "s1", "leader, violet, crowned"],
  [{ nodes: { s1: { failover: "wait_start" } } }, "s1", "asks for votes, violet"], [{ nodes: { s1: { state: "unmonitored" } } }, "s1", "not monitoring, amber"],
  [{ timers: TIMER, cuts: [["s1", "s2"], ["s2", "m"]] }, "s1", "watching, muted"], [{ timers: TIMER, delays: [["s1", "m", 9]] }, "s1", "timer"], [{ timers: TIMER, nodes: { m: KILLED } }, "s1", "timer"],
  [{ clients: { v: "c", w: "c" } }, "c", "2 writers, muted"], [{ spans: [{ writer: "w", since: 5 }, { writer: "w", since: 6, outcome: "failed" }] }, "client", "writing, muted"],
  [{ clients: { v: "c", w: "c" }, spans: [{ writer: "v", since: 1, outcome: "failed" }, { writer: "w", since: 2 }] }, "c", "writes fail, amber"],
]));

test("a Sentinel lab's details say whom each node follows and has voted for", () => {
  const picture = sentinel({ nodes: { r1: { behind: 7 }, m: { offset: undefined }, s1: { quorum: 2, others: 2, config_epoch: 1, leader: "s2", leader_epoch: 3, failover: "wait_start" }, s2: { master: "" } } });
  assert.deepEqual(["m", "r1", "s1", "s2"].map((name) => nodeIn(picture, name).detail), [
    "", "Follows m, link up. Offset 100. 7 bytes behind", "Reports m as the master. Epoch 1, quorum 2 of 3. Voted for s2 in epoch 3. Failover state: wait_start", "",
  ]);
  assert.deepEqual(sentinel({ clients: { w: "c" } }).links.map((/** @type {any} */ { a, b, bend, hidesPings }) => `${a} ${b}${bend ? " bent" : ""}${hidesPings ? "" : " with pings"}`),
    ["s1 s2", "s1 s3 bent", "s1 m with pings", "s2 s3", "s2 m with pings", "s3 m with pings", "m r1", "m r2", "c m"]);
});

test("the first master keeps its place, which is otherwise the first server's", () => {
  const masters = (/** @type {any} */ changes) => sentinel(changes).nodes.filter((/** @type {any} */ { tier }) => tier === "master").map((/** @type {any} */ { name }) => name).join(" ");
  const promoted = { r1: { role: "master", follows: "" }, r2: { follows: "" } };
  assert.deepEqual(["m", "r2", ""].map((home) => masters({ master: "r1", nodes: promoted, home })), ["m", "r2", "m"]);
});

test("only the log since the frame changes a Sentinel, and an outage is total only if all are out", () => {
  const events = [event(1, "s1", "+sdown", "master x"), event(2, "s2", "+sdown", "master x"), event(2, "s3", "+odown", "master x")];
  assert.deepEqual(stateAt({ time: 1, state: sentinelState({}) }, events, 2).sentinels.map((/** @type {any} */ each) => [each.s_down, each.o_down]), [[undefined, undefined], [true, undefined], [undefined, true]]);
  const outage = (/** @type {string[]} */ names) => totalOutage(sentinelState({ nodes: Object.fromEntries(names.map((name) => [name, KILLED])) })).slice(0, 19);
  assert.deepEqual([["m", "s1"], ["s1", "s2", "s3"]].map(outage), ["", "No Sentinel answers"]);
});

const up = { state: "running", rate: 10 };
const COUNTS = { hits: 10, misses: 10, errors: 10, acknowledged: 10, refused: 10 };
const proxyOf = (/** @type {string} */ name, more = {}) => ({ ...up, name, clients: 2, ejections: 0, ...more });
const shardOf = (/** @type {string} */ name, more = {}) => ({ ...up, name, keys: 3, ejected: [], ...more });
function ring(/** @type {any} */ { nodes, counts, opinions = [], events = [], proxies = [proxyOf("p")], shards = [shardOf("a"), shardOf("b")], ...rest }) {
  const state = { ...NETWORK, proxies: changed(proxies, nodes), shards: changed(shards, nodes), ...rest };
  return proxyNetwork({ state, now: 0, events, frames: framesOf(state), opinions, counts: { ...COUNTS, ...counts }, before: COUNTS });
}
const stack = (/** @type {any} */ changes) => ring({
  proxies: [proxyOf("p", { router: "MASTER", holds: true }), proxyOf("q", { router: "BACKUP", holds: false })], sentinels: changed([{ ...up, name: "s" }], changes.nodes),
  shards: [shardOf("a", { master: "m", servers: changed([{ ...up, name: "m", role: "master" }, { ...up, name: "r", role: "replica" }], changes.nodes) })], ...changes,
});
const opinion = (/** @type {string} */ kind) => ({ opinions: [{ sentinel: "s", shard: "a", kind }] });

test("a ring's nodes show their load and their trouble", () => assertLooks(ring, [
  [{}, "client", "muted"], [{ counts: { acknowledged: 11 } }, "client", "writing, muted"], [{ counts: { hits: 11, acknowledged: 12, refused: 11 } }, "client", "25% errors, amber"],
  [{ hosts: ["x", "y"] }, "p", "2 clients, muted"], [{ proxies: [proxyOf("p"), proxyOf("q")] }, "p", "2 clients, muted"], [{ hosts: ["x"] }, "p", "one address, muted"],
  [{ rejected: ["p", "KEYS"] }, "p", "rejects KEYS, red"], [{ followed: {} }, "a", "muted"], [{ followed: {}, hosts: ["x"] }, "a", "10 requests/s, muted"],
  [{ events: [event(0, "p", "eject", "a for 5 s")] }, "a", "10 requests/s · 3 keys, muted"],
  [{ nodes: { a: { ejected: ["p"] } }, events: [event(0, "p", "eject", "b for 5 s"), event(0, "p", "return", "a")] }, "a", "10 requests/s · 3 keys, muted"],
]));

test("a stack's nodes show their roles, timers and opinions", () => assertLooks(stack, [
  [{}, "m", "master · a, blue"], [{}, "r", "replica, muted"], [{}, "p", "has the IP, amber"], [{ nodes: { q: { router: "FAULT" } } }, "q", "FAULT, muted"],
  [{ nodes: { m: { role: "" } } }, "m", "master · a, blue"], [{ nodes: { r: { role: "" } } }, "r", "replica, muted"], [{ nodes: { m: { role: "replica" } } }, "m", "replica, muted"],
  [{ timers: { q: [0, 1] } }, "q", "takes IP in"], [{ timers: { q: [0, 1] }, nodes: { q: KILLED } }, "q", "down, killed, red"],
  [{ nodes: { a: { ejected: ["p"] } }, events: [event(0, "p", "eject", "a for 5 s")] }, "m", "retry in"],
  [opinion("+sdown"), "s", "SDOWN, amber"], [opinion("+odown"), "s", "ODOWN, red"], [opinion("+try-failover"), "s", "asks for votes, violet"], [opinion("+elected-leader"), "s", "leader, violet, crowned"],
  [{ ...opinion("+sdown"), nodes: { s: KILLED } }, "s", "down, killed, red"], [{ timers: { s: [0, 1] } }, "s", "watching, muted"], [{ timers: { s: [0, 1] }, cuts: [["s", "m"]] }, "s", "SDOWN in"],
  [{ timers: { s: [0, 1] }, shards: [shardOf("a", KILLED), shardOf("b")] }, "s", "SDOWN in"], [{ ...opinion("+sdown"), timers: { s: [0, 1] }, nodes: { a: KILLED } }, "s", "SDOWN, amber"],
]));

test("proxies, shards and Sentinels have their details, and several clients share a node", () => {
  const details = (/** @type {any} */ picture, /** @type {string[]} */ ...names) => names.map((name) => nodeIn(picture, name).detail);
  assert.deepEqual(details(ring({ nodes: { a: { state: "paused", ejected: ["p", "q"], share: 0.25 }, b: KILLED } }), "a", "b", "p"), [
    "Its process is frozen. Ejected by p, q. 3 keys, 10 requests a second. Its share is 25%", "Its process is killed. 3 keys, 10 requests a second", "10 requests a second, 0 ejections",
  ]);
  const picture = stack(opinion("+sdown"));
  assert.deepEqual(details(picture, "m", "r", "q", "s"), ["The master of a. 3 keys, 10 requests a second", "Belongs to a", "10 requests a second, 0 ejections. keepalived: BACKUP", "About the master of a"]);
  assert.deepEqual(["m", "r"].map((name) => nodeIn(picture, name)).map(({ role, tier }) => `${role} ${tier}`), ["master master", "replica replica"]);
  assert.deepEqual([ring({ hosts: ["x"] }), ring({ hosts: ["x", "y"] }), ring({ nodes: { p: { clients: 1 } } }), picture].map(({ nodes }) => nodes[0].title), ["2 clients", undefined, undefined, undefined]);
});

test("a route is noted only for a single proxy, and a stack draws no link across a partition", () => {
  const notes = (/** @type {object} */ changes) => ring({ routes: { k: "a" }, ...changes }).links.map((/** @type {any} */ { note }) => note).join("");
  assert.deepEqual([{}, { proxies: [proxyOf("p"), proxyOf("q")] }, { delays: [["p", "a", 1]] }].map(notes), ["hash(k)", "", "+1 s"]);
  assert.ok(!linksOf(ring({ proxies: [proxyOf("p"), proxyOf("q")] })).includes("p q up"));
  const isolate = (/** @type {string} */ name) => ["client", "p", "q", "m", "s", "a"].map((other) => [name, other]);
  assert.deepEqual([linksOf(stack({ cuts: isolate("r") })), linksOf(ring({ cuts: isolate("b") })).includes("p b cut")], [["client p up", "p m up", "p q up"], true]);
  assert.equal(linksOf(stack({ nodes: { a: { follows: { r: "s" } } } })).at(-1), "s r up");
});

test("the journal tells what happened to a shard, and a Sentinel withdraws only its own opinion on it", () => {
  const changes = [["reload", "a was removed"], ["reload", "a is at r"], ["reload", "a has changed"], ["kill", "a was added"]].map(([kind, detail]) => poolChange({ kind, detail }));
  assert.deepEqual(changes, [{ action: "removed", shard: "a" }, { action: "repointed", shard: "a", master: "r" }, null, null]);
  const servers = [{ name: "x", role: "replica" }, { name: "y", role: "master" }];
  assert.deepEqual([{ master: "m", servers }, { servers }, { servers: servers.slice(0, 1) }, {}].map((shard) => masterOf({ name: "a", ...shard })), ["m", "y", "x", "a"]);
  const log = [["s1", "+sdown", "a"], ["s1", "+odown", "a"], ["s1", "+try-failover", "a"], ["s2", "+sdown", "a"], ["s1", "+sdown", "b"]].map(([node, kind, shard]) => event(0, node, kind, `master ${shard}`));
  const after = (/** @type {string[]} */ [kind, detail]) => sentinelOpinions([...log, event(1, "s1", kind, detail)], 1).map((/** @type {any} */ each) => `${each.sentinel}${each.shard}${each.kind[1]}`).join(" ");
  const everything = "s1at s1ao s1as s2as s1bs";
  const cases = [
    ["-sdown", "master a", "s2as s1bs"], ["-odown", "master a", "s1as s2as s1bs"], ["-failover-abort-x", "master a", "s1ao s1as s2as s1bs"], ["kill", "", "s2as"], ["start", "", "s2as"],
    ["-sdown", "slave a", everything], ["-odown", "slave a", everything], ["+sdown", "slave a", everything], ["pause", "", everything],
  ];
  assert.deepEqual(cases.map(after), cases.map((each) => each[2]));
});

const replicationState = (/** @type {any} */ { nodes, ...rest } = {}) => ({ ...NETWORK, master: "m", nodes: changed(SERVERS, nodes), ...rest });
const replication = (/** @type {any} */ changes) => replicationNetwork(replicationState(changes), replicationState());

test("a replica shows how it keeps up", () => assertLooks(replication, [
  [{}, "r1", "replica · in sync, muted"], [{ nodes: { r1: { behind: null } } }, "r1", "replica, muted"], [{ nodes: { r1: { syncing: true } } }, "r1", "full resync, blue"],
  [{ nodes: { r1: { link: "down" } } }, "r1", "disconnected, red"], [{ nodes: { r1: { link: "down" } }, link_down: { r1: 3 } }, "r1", "link down 3 s, red"],
  [{ nodes: { m: { keys: 2 } } }, "m", "master · 2 keys, blue"], [{}, "client", "amber"], [{ master: "" }, "client", "can't write, amber"], [{ cuts: [["client", "m"]] }, "client", "can't write, amber"],
]));

test("a server keeps its first column in a failover, and a replica with replicas gets its own", () => {
  const tiers = (/** @type {any} */ nodes) => replication({ nodes }).nodes.slice(1).map((/** @type {any} */ { tier }) => tier[0]).join("");
  assert.deepEqual([{}, { r2: { follows: "r1" } }, { m: { role: "replica", follows: "r1" }, r1: { role: "master", follows: "" }, r2: { follows: "r1" } }].map(tiers), ["mrr", "mmr", "mrr"]);
  assert.equal(linksOf(replication({ master: "", nodes: { m: KILLED } })).at(-1), "client m down");
});

test("a snapshot that answers PSYNC at once is drawn after it, and an ACK is no ping", () => {
  const row = (/** @type {number} */ time, /** @type {string} */ target, /** @type {string} */ label, text = "") => [time, target === "m" ? "r1" : "m", target, "ping", text, label, "", 0];
  const rows = [row(1, "m", "PSYNC"), row(1.01, "r1", "RDB"), row(1.01, "r2", "RDB"), row(1.1, "r1", "RDB"), row(1.01, "r1", ""), row(2, "m", "", "REPLCONF ACK 5")];
  assert.deepEqual(replicationTraffic({ traffic0: rows }).meta.traffic0.map((/** @type {any[]} */ each) => `${each[0]} ${each[3]} ${each[7]}`), ["1 ping 0", "1 ping 2", "1.01 ping 0", "1.1 ping 0", "1.01 ping 0", "2 ack 0"]);
});

test("an outage has an outcome only if the recording tells", () => {
  const outcome = (/** @type {any[]} */ [away, rows]) => outagesOf(framesOf(replicationState(), replicationState(away), replicationState()), { traffic0: rows })[0].outcome;
  const reply = (/** @type {number} */ time, text = "CONTINUE") => [time, "m", "r1", "", text];
  const [cut, killed] = [{ cuts: [["m", "r1"]] }, { nodes: { r1: KILLED } }];
  const cases = [[cut, []], [cut, [reply(3)]], [killed, [reply(0)]], [{ nodes: { r1: { link: "down" } } }, [reply(0)]], [killed, [reply(1), reply(1, "PING")]], [killed, [reply(2, "FULLRESYNC"), reply(2, "PING")]]];
  assert.deepEqual(cases.map(outcome), ["", "no resync", "", "", "partial resync", "full resync"]);
  const faults = ["One.", "Two.", "Three."].map((caption) => ({ caption }));
  assert.deepEqual([{}, { faults }, { faults, loss: { caption: "Lost." } }].map((state) => withDamage(state, { caption: "Fine.", verdict: "good" })), [
    { caption: "Fine.", verdict: "good" }, { caption: "Two. Three. Fine.", verdict: "" }, { caption: "Two. Three. Fine. Lost.", verdict: "bad" },
  ]);
});

const FOLLOWED = { followed: { k: { m: { value: "new" }, r1: { value: "old" }, r2: { value: "new" } } }, reads: { r1: { value: "old" }, r2: { value: "new" } } };
const withReaders = (/** @type {any} */ changes) => withFollowedKey(replication(changes), { time: 0, state: replicationState({ ...FOLLOWED, ...changes }) }, 0);

test("a replica that was read has a reader, which is red after a stale reply", () => {
  const picture = withReaders({ cuts: [["client", "r2"]] });
  assert.deepEqual(withReaders({}).nodes.slice(-2).map((/** @type {any} */ { name, status, bodyTone, keys }) => [name, status, bodyTone, keys[0].value]), [["client of r1", "GET k", "red", "old"], ["client of r2", "GET k", undefined, "new"]]);
  assert.deepEqual(picture.links.slice(-2).map((/** @type {any} */ { a, b, state, isFixed }) => [a, b, state, isFixed]), [["client of r1", "r1", "up", true], ["client of r2", "r2", "cut", true]]);
  const cases = [{ reads: { r1: null } }, { reads: {} }, { followed: undefined }, { nodes: { r2: { follows: "r1" } } }, { cuts: ["client", "m", "r1"].map((name) => [name, "r2"]) }];
  assert.deepEqual(cases.map((changes) => Object.keys(statuses(withReaders(changes))).length), [5, 4, 4, 4, 4]);
});

test("a reader whose replica is dead, frozen or out of reach shows no reply", () => {
  const cases = [{ nodes: { r1: KILLED } }, { nodes: { r1: { state: "paused" } } }, { cuts: [["client", "r1"]] }].map(withReaders);
  assert.deepEqual(cases.map(({ nodes, links }) => [nodes.at(-2).status, nodes.at(-2).keys, links.at(-2).state]), ["down", "up", "cut"].map((link) => ["no answer", [], link]));
});

test("a reader's name, which screen readers get with its link, is translated", (context) => {
  context.after(() => Object.assign(globalThis, { redislabMessages: undefined }));
  Object.assign(globalThis, { redislabMessages: { messages: { "client of {replica}": ["[{replica}]"] } } });
  assert.equal(withReaders({}).links.at(-1).a, "[r2]");
});

test("readers stand right of their replicas, and on a phone the client moves below the master", () => {
  for (const width of [900, 360]) {
    const { places, isExact } = withReaders({ reads: { r2: null } }).layout(width);
    const [client, master, first, second, reader] = ["client", "m", "r1", "r2", "client of r2"].map((name) => places.get(name));
    assert.deepEqual([places.size, isExact, first.label, second.label, reader.y, master.x < first.x && first.x < reader.x], [5, true, "above", "below", second.y, true]);
    assert.ok(second.room + reader.room <= 2 * (reader.x - second.x) && second.room >= reader.room);
    if (width === 900) assert.deepEqual([client.x < master.x, client.y, master.y, master.label, second.room], [true, master.y, (first.y + second.y) / 2, "below", reader.room]);
    else assert.deepEqual([client.x, client.y > second.y, master.y, master.label], [master.x, true, first.y, "above"]);
  }
});

test("a GET at a replica and its reply belong to the reader, and other requests to the client", () => {
  const rows = [[1, "client", "r1", "", "GET k"], [1, "r1", "client", "", "old"], [1, "m", "r1", "", "SET k"], [2, "client", "r1", "", "INFO"], [3, "client", "m", "", "GET k"], [4, "m", "r1", "", "GET k"], [4, "r1", "client", "", "x"]];
  const { meta } = readerTraffic({ meta: { traffic0: rows, flight_seconds: 1 } }, framesOf({ master: "m", reads: { m: null, r1: null } }));
  assert.deepEqual(meta.traffic0.map((/** @type {any[]} */ row) => `${row[1]}>${row[2]}`), ["client of r1>r1", "r1>client of r1", "m>r1", "client>r1", "client>m", "m>r1", "r1>client"]);
});
