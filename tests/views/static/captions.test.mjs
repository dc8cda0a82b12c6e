// The captions' rarer cases, each beside the nearest case in which it must not appear, and the translator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, event, load } from "./stage.mjs";

const { narrateCluster } = await load("cluster-captions.js");
const { proxyCaption } = await load("proxy-captions.js");
const { narrate } = await load("replication-model.js");

const NETWORK = { cuts: [], delays: [] };
const KILLED = { state: "killed" };
const GOOD = { text: "None was lost.", tone: "good", lost: 0 };
const OPEN = { is_open: true };

/** @type {(name: string, narrator: (changes: any) => any, cases: [any, RegExp][]) => void} A verdict follows its caption in brackets. */
function testCaptions(name, narrator, cases) {
  test(name, () => {
    for (const [changes, expected] of cases) {
      const { caption, verdict } = narrator(changes);
      assert.match(verdict ? `${caption} [${verdict}]` : caption, expected, `${JSON.stringify(changes)} gives: ${caption} [${verdict}]`);
    }
  });
}

const member = { state: "running", ok: true, suspected_by: [], failed_by: [], role: "master", master: "", slots: 5 };
const SHARES = [[0, 99, "a"], [100, 199, "b"], [200, 16383, "c"]];
const MASTERS = ["a", "b", "c"].map((name) => ({ ...member, name }));
const replicaOf = (/** @type {string} */ master, name = `${master}2`) => ({ ...member, name, role: "replica", master, slots: 0 });
const MEMBERS = [...MASTERS, ...["a", "b", "c"].map((master) => replicaOf(master))];
const WITH_A3 = [...MEMBERS, replicaOf("a", "a3")];
const CLIENT = { table: SHARES, acknowledged: 5, failed: 0, moved: 0, asked: 0 };
const SPARE = { role: "master", master: "" };
const STOPPED = { state: "stopped", moved: 3, total: 10, node: "a", ended: 5 };
const ISOLATED = [["a", "b"], ["a", "c"]];
const CALM = /^A cluster of .* gossip\.$/;
const alone = (/** @type {any[]} */ members) => Object.fromEntries(members.map(({ name }) => [name, []]));
const cluster = (/** @type {any} */ { nodes, members = MEMBERS, past = [], isNew = false, isFailing = false, ...rest }) =>
  narrateCluster({ ...NETWORK, nodes: changed(members, nodes), shares: SHARES, voters: ["a", "b", "c"], ...rest }, { past, isNew, isFailing });

testCaptions("a cluster names what stands in the way of a failover", cluster, [
  [{ nodes: { a: KILLED, a2: KILLED }, peers: { a: ["a2"] } }, /b doesn't know a, so it doesn't step in/],
  [{ nodes: { a: KILLED, b: KILLED, c: KILLED, a2: KILLED } }, /^None of the 3 masters is running, .* majority is back\.$/],
  [{ nodes: { a: { ...KILLED, ok: false }, b: KILLED } }, /will be down until a majority is back\.$/],
  [{ nodes: { a: { ok: false } }, cuts: ISOLATED }, /^Not every node reports/],
  [{ nodes: { a: KILLED }, barred: { a2: "no failover" } }, /^a doesn't answer, and a2 won't run for election, because its cluster-replica-no-failover is set\. Its/],
  [{ members: WITH_A3, nodes: { a: KILLED }, barred: { a2: "too old", a3: "no failover" } }, /a2 won't run .* too old .*, and a3 won't run/],
  [{ members: WITH_A3, nodes: { a: KILLED }, barred: { a2: "too old" }, past: [event(1, "a", "kill"), event(2, "a2", "start")] }, /The others wait/],
  [{ nodes: { a: KILLED }, barred: { a2: "too old" }, past: [event(1, "a", "kill"), event(1, "a2", "start"), event(2, "b", "kill")] }, /restarted after it failed/],
  [{ nodes: { a: KILLED }, barred: { a2: "too old" }, past: [event(1, "a2", "start"), event(2, "a", "kill"), event(3, "b", "start")] }, /its data is too old/],
  [{ nodes: { a: { failed_by: ["b", "a2"] } }, cuts: [["a", "b"]], barred: { a2: "too old" } }, /marked a as FAIL, but a2 won't run/],
  [{ members: WITH_A3, nodes: { a: { failed_by: ["b"] } }, cuts: ISOLATED, barred: { a2: "too old" } }, /Its replica prepares/],
  [{ members: MASTERS, nodes: { a: { failed_by: ["b"] } }, cuts: ISOLATED }, /as FAIL\. It has no working replica/],
  [{ voters: undefined, shares: SHARES.slice(1), nodes: { a: KILLED, b2: KILLED } }, /^a doesn't answer\.$/],
  [{ voters: undefined, nodes: { a: KILLED } }, /The others wait/], [{ shares: SHARES.slice(1), nodes: { a: KILLED } }, /The others wait/],
]);

testCaptions("a cluster says that a cut matters only where it does", cluster, [
  [{ cuts: [["a", "b"]] }, CALM], [{ cuts: [["a", "b"]], voters: ["a", "b"] }, CALM], [{ cuts: ISOLATED, faults: [{ node: "a" }, { node: "b" }] }, CALM],
  [{ cuts: [["a", "a2"]], faults: [{ node: "a" }] }, CALM], [{ cuts: [["a", "a2"]], nodes: { a2: KILLED } }, CALM], [{ cuts: [["a", "a2"]], nodes: { a: { ok: false } } }, /^Not every node reports/],
  [{ timers: { a: [0, 1] } }, CALM], [{ timers: { a: [0, 1] }, cuts: [["a", "b"]] }, /^Some pings go unanswered/], [{ timers: { a: [0, 1] }, delays: [["a", "b", 9]] }, /^Some pings/],
  [{ cuts: [["client", "a"]] }, CALM], [{ cuts: [["client", "a"]], client: { ...CLIENT, hosts: ["other"] } }, /^The client hashes/],
]);

testCaptions("a new cluster says what it still lacks", cluster, [
  [{ peers: alone(MEMBERS) }, /^Each of the 6 servers knows only itself/], [{ members: MASTERS.slice(0, 1), voters: ["a"], peers: { a: [] } }, /^a still knows no other node/],
  [{ peers: alone(MASTERS) }, /^a, b and c still know/], [{ peers: alone(MEMBERS.slice(0, 4)) }, /^4 nodes still know/], [{ peers: { a2: [] }, isNew: true }, /^Not every node knows/],
  [{ peers: { a2: [] }, nodes: { b2: KILLED } }, CALM], [{ peers: { a2: [] }, nodes: { a2: SPARE, b2: KILLED } }, CALM], [{ peers: { a: ["b", "c", "a2", "b2", "c2"] } }, CALM],
  [{ isNew: true, nodes: { a2: SPARE } }, /leaves 1 node with nothing to do/], [{ isNew: true, members: MASTERS }, /^The cluster is up, but no master has a replica/],
  [{ isNew: true, members: [MASTERS[0], replicaOf("a")], voters: ["a"] }, /can't fail over.*three\.$/], [{ members: MASTERS }, /^A cluster of 3 masters serves/],
  [{ isNew: true, result: GOOD }, /^cluster_state:ok.* None was lost\. \[good\]$/], [{ isNew: true, members: MASTERS, result: GOOD }, /None was lost\.$/],
  [{ isNew: true, peers: { a2: [] }, moving: [[7, "a", "b"]] }, /^Not every node knows/], [{ peers: { a2: [] }, moving: [[7, "a", "b"]] }, /^Slot 7 is migrating/],
]);

testCaptions("an interrupted resharding is news until something else happens", cluster, [
  [{ resharding: STOPPED }, /^Resharding was stopped after 3 of 10 slots\. No slot is open now\.$/], [{ resharding: { ...STOPPED, state: "done" } }, CALM],
  [{ resharding: { ...STOPPED, state: "failed" } }, /couldn't reach a/], [{ resharding: STOPPED, past: [event(5, "x", "kill"), event(6, "x", "start")] }, /^Resharding was stopped/],
  [{ resharding: STOPPED, past: [event(6, "x", "kill")] }, CALM], [{ resharding: STOPPED, past: [event(6, "x", "elected")] }, CALM],
  [{ resharding: STOPPED, past: [event(6, "x", "kill")], moving: [[7, "a", "b"]], redirect: { code: "ASK" } }, /stopped .* Slot 7 is open between a and b/],
  [{ resharding: STOPPED, moving: [[7, "a", "b"]], closed_ends: [[7, "a"]] }, /stopped .* Slot 7 is open only on b.* finish with MIGRATE/],
  [{ resharding: { ...STOPPED, state: "running" } }, /open on both nodes/], [{ resharding: { ...STOPPED, state: "running" }, client: CLIENT }, /follows ASK/],
  [{ moving: [[7, "a", "b"]], redirect: { code: "MOVED" } }, /^Slot 7 is migrating/],
]);

testCaptions("a calm cluster reports its latest change and its writes", cluster, [
  [{ nodes: { a2: KILLED }, past: [event(1, "a2", "kill")] }, /^a2 doesn't answer, but it's only a replica\.$/], [{ nodes: { a2: { ...SPARE, ...KILLED } }, past: [event(1, "a2", "kill")] }, /^a2 doesn't answer\.$/],
  [{ past: [event(1, "a2", "pause"), event(2, "a2", "resume")] }, /^a2 is back as a replica\.$/], [{ past: [event(1, "a2", "start")] }, CALM], [{ past: [event(1, "a2", "cut")] }, CALM],
  [{ members: [...MASTERS, { ...member, ...KILLED, name: "d", slots: 0 }] }, CALM], [{ past: [event(1, "a", "elected")], client: { ...CLIENT, moved: 1, failed: 1 } }, /master\. The client hashes/],
  [{ nodes: { a2: { ok: false } } }, /CLUSTERDOWN/], [{ nodes: { a2: { ok: false } }, client: CLIENT }, /^The client hashes/], [{ nodes: { a2: { ok: false, state: "not followed" } } }, CALM],
  [{ nodes: { a2: { ...SPARE, state: "not followed" } } }, CALM], [{ client: { ...CLIENT, table: [[0, 199, "a"]], stopped: ["client"] } }, CALM],
  [{ result: GOOD }, /^None was lost\. \[good\]$/], [{ result: GOOD, isNew: true, past: [event(1, "a", "elected")] }, /^a has replaced its master\. None/], [{ result: GOOD, nodes: { a: KILLED } }, /wait .* None was lost\.$/],
  [{ result: OPEN, past: [event(1, "a", "elected")] }, /^a has replaced its master\.$/], [{ result: OPEN, past: [event(1, "a", "elected")], client: { ...CLIENT, failed: 1 } }, /master\. Once the lab has settled/],
  [{ result: GOOD, redirect: { key: "k", slot: 1, node: "a", owner: "b" } }, /address of b\.$/], [{ result: GOOD, cross_slot: { node: "a", command: "MGET" } }, /CROSSSLOT\.$/],
  [{ isFailing: true, client: CLIENT }, /Some of the latest writes failed\.$/], [{ isFailing: true, client: { ...CLIENT, acknowledged: 0 } }, /every write has been refused\.$/],
  [{ isFailing: true, result: GOOD }, /^None was lost/], [{ isFailing: true, result: OPEN }, /acknowledged write\.$/], [{ isFailing: true, result: OPEN, peers: { a2: [] } }, /refused\.$/],
]);

const named = (/** @type {string} */ names, more = {}) => names.split(" ").map((name) => ({ name, state: "running", ejected: [], clients: 1, ...more }));
const ring = (/** @type {any} */ { nodes, proxies = named("p"), shards = named("a b c"), events = [], opinions = [], isReading = false, ...rest }) =>
  proxyCaption({ state: { ...NETWORK, proxies: changed(proxies, nodes), shards: changed(shards, nodes), ...rest }, events, opinions, isReading });
const EJECTED = { ejected: ["p"] };

testCaptions("a ring names each kind of trouble", ring, [
  [{}, /^p hashes each key to pick one of 3 shards\.$/], [{ distribution: "random" }, /^p sends each request to a random/], [{ nodes: { p: { clients: 0 } } }, /Behind it, p hashes/],
  [{ proxies: named("p q"), nodes: { p: { clients: 0 } } }, /^Each proxy hashes/], [{ proxies: named("p q"), distribution: "random" }, /^Each proxy sends/],
  [{ nodes: { a: { ...KILLED, ...EJECTED }, b: { ...KILLED, ...EJECTED } } }, /^a and b are down\. They are ejected/], [{ nodes: { a: { ...KILLED, ...EJECTED }, b: KILLED } }, /each one that is still on the ring/],
  [{ shards: named("a b", EJECTED) }, /^Every shard is ejected/], [{ nodes: { a: EJECTED }, cuts: [["p", "a"]] }, /^p has ejected a/], [{ nodes: { a: { state: "paused" } } }, /^a is frozen but still/],
  [{ shards: named("a b c", EJECTED), nodes: { a: KILLED, b: KILLED } }, /^a and b are down\. Every shard is ejected/],
  [{ shards: named("a b", EJECTED), proxies: named("p q") }, /^p has ejected every shard, so its requests fail/],
  [{ nodes: { a: { ...KILLED, ...EJECTED }, b: { ...KILLED, ...EJECTED } }, cuts: [["p", "c"]] }, /^p can't reach c/],
  [{ nodes: { p: KILLED, a: KILLED } }, /^p and a are down\. The clients of a proxy/], [{ cuts: [["client", "p"]] }, /^The client is cut off from p/],
  [{ nodes: { a: KILLED }, result: GOOD }, /None was lost\.$/], [{ nodes: { a: KILLED }, result: { text: "Lost.", tone: "bad" } }, /Lost\. \[bad\]$/],
  [{ events: [event(0, "p", "reload", "d was removed"), event(1, "p", "return", "d")] }, /^d was removed, which remapped keys but moved no data\.$/],
  [{ events: [event(0, "p", "reload", "a was added"), event(1, "p", "eject", "a for 5 s")], result: { is_automatic: true } }, /^a was added/],
]);

function stack(/** @type {any} */ { nodes, ...rest }) {
  const shards = ["a", "b"].map((name) => {
    const servers = changed([...named(`${name}1`, { role: "master" }), ...named(`${name}2`, { role: "replica" })], nodes);
    return { name, master: `${name}1`, state: servers[0].state, ejected: [], servers };
  });
  return ring({ nodes, shards, proxies: [...named("p", { holds: true }), ...named("q", { holds: false })], sentinels: changed(named("s1 s2 s3"), nodes), quorum: 2, ...rest });
}
const ROUTING = /^The client knows only the virtual IP, which p holds\. The proxy hashes/;
const WAITING = /^a1 is down, so requests for a fail\. .*milliseconds\.$/;
const TWO_MASTERS = { a2: { role: "master" }, b2: { role: "master" } };
const conferring = (/** @type {string} */ shard) => ({ opinions: [{ sentinel: "s1", shard }] });

testCaptions("a stack names each kind of trouble", stack, [
  [{ nodes: { p: { holds: false } } }, /^No proxy has the virtual IP/], [{ timers: { q: [0, 1] } }, /^q hears no VRRP advertisements from p/], [{ cuts: [["q", "a1"]], result: OPEN }, ROUTING],
  [{ nodes: { s1: KILLED, s2: KILLED, s3: KILLED } }, /^No Sentinel answers/], [{ ...conferring("a"), nodes: { s1: KILLED } }, ROUTING],
  [{ timers: { s1: [0, 1] }, cuts: [["s1", "a1"]] }, /^The Sentinels that are cut off/], [{ timers: { s1: [0, 1] }, cuts: [["s2", "a1"]] }, ROUTING],
  [{ nodes: { a1: KILLED } }, WAITING], [{ nodes: { a1: KILLED, b1: KILLED } }, /Among the masters, b1 is down\.$/], [{ nodes: { a1: KILLED }, ...conferring("a") }, /proxies\.$/],
  [{ nodes: { a1: KILLED, a: { voters: 6 } } }, /votes of 4 of the 6/], [{ nodes: { a1: KILLED }, cuts: [["s1", "s2"], ["s1", "s3"], ["s2", "s3"]] }, /votes of 2 of the 3/],
  [{ nodes: { a1: KILLED }, cuts: [["s1", "a2"]] }, WAITING], [{ nodes: { a1: KILLED }, events: [event(0, "s1", "-failover-abort", "master b"), event(0, "s1", "-sdown", "master a")] }, WAITING],
  [{ nodes: { a: KILLED }, quorum: 4 }, WAITING], [{ nodes: TWO_MASTERS }, /^a2 still acts/], [{ nodes: TWO_MASTERS, focus: "b" }, /^b2 still acts/],
  [{ nodes: TWO_MASTERS, ...conferring("a") }, /^b2 still acts/], [{ nodes: TWO_MASTERS, ...conferring("a"), focus: "a" }, /^The Sentinels confer about a/],
  [{ nodes: { a2: { role: "master", ...KILLED } } }, ROUTING], [{ refusal: "Refused.", discovery: "Unknown." }, /^Refused\.$/], [{ discovery: "Unknown." }, /^Unknown\.$/],
]);

const server = { state: "running", role: "replica", follows: "m", link: "up" };
const SERVERS = [{ ...server, name: "m", role: "master", follows: "" }, { ...server, name: "r1" }, { ...server, name: "r2" }];
const DOWN = { link: "down" };
const replication = (/** @type {any} */ { nodes, servers = SERVERS, outages = [], ...rest }) => narrate({ ...NETWORK, master: "m", nodes: changed(servers, nodes), ...rest }, outages, 10);
const outage = (/** @type {string} */ name, /** @type {number} */ since, until = Infinity) => ({ name, since, until, missed: 0, outcome: "" });

testCaptions("replication names why a replica can't sync, and the latest outage", replication, [
  [{ nodes: { m: KILLED, r1: KILLED, r2: KILLED } }, /^No server answers/], [{ servers: SERVERS.slice(0, 1) }, /has no replicas/], [{ faults: [{ node: "m" }] }, /^$/],
  [{ nodes: { r1: { role: "master", follows: "", ...KILLED } } }, /streams it to 1 replica/], [{ nodes: { r1: { ...DOWN, follows: "x" } } }, /no server of this lab has that address/],
  [{ nodes: { r1: DOWN, r2: DOWN }, refusals: { r1: "no password", r2: "no permission" } }, /requires a password\. Every retry .* r2 can't sync, because m denies it PSYNC\.$/],
  [{ nodes: { r1: DOWN, r2: { ...DOWN, follows: "r1" } } }, /^r2 can't sync, because r1 is a replica that has no link/], [{ nodes: { r2: { ...DOWN, follows: "r1" } } }, /^r2 is trying/],
  [{ nodes: { r1: { ...DOWN, ...KILLED } }, refusals: { r1: "no password" } }, /^r1 doesn't answer/], [{ nodes: { r1: { ...DOWN, syncing: true } }, refusals: { r1: "no password" } }, /full resync/],
  [{ nodes: { r1: DOWN }, cuts: [["m", "r1"]], refusals: { r1: "no password" } }, /link is cut/], [{ refusals: { r1: "no password", m: "no password" }, nodes: { m: DOWN } }, /streams it/],
  [{ nodes: { r1: KILLED, r2: KILLED }, outages: [outage("r1", 1), outage("r2", 2)] }, /^r2 doesn't/], [{ nodes: { r1: KILLED, r2: KILLED }, outages: [outage("r2", 1), outage("r1", 2)] }, /^r1 doesn't/],
  [{ outages: [outage("r1", 1, 10), outage("r2", 2, 5), outage("gone", 3), outage("r2", 11)] }, /^r1 has caught up after 9\.0 s\. \[good\]$/], [{ outages: [outage("r1", 10)] }, /can be reached again/],
]);

test("a translator picks plural forms, marks what is missing, and drops spaces that Chinese doesn't have", () => {
  const messages = { one: ["{count} first", "{count} second"], short: ["only"], "{a} and {b}": ["{a} 和 {b}。"], "list separator\x04, ": ["、"] };
  const plurals = Array.from({ length: 200 }, (_, count) => Number(count % 100 !== 1));
  const { tr, trn, trLabel, joinList, joinSentences } = /** @type {any} */ (globalThis).redislabTranslator(() => ({ messages, plurals }));
  assert.deepEqual([1, 2, -1, 1001].map((count) => trn("one", "many", count)), ["1 first", "2 second", "-1 first", "1,001 first"]);
  assert.deepEqual([trn("short", "", 2), tr("one"), tr("new {a}", { a: 1 }), tr(""), trLabel("short"), trLabel("new")], ["only", "{count} first", "[EN] new 1", "", "only", "new"]);
  assert.deepEqual([tr("{a} and {b}", { a: "甲", b: "x" }), joinSentences(["好。", "", "x"]), joinList(["a", "b"], { conjunction: false })], ["甲和 x。", "好。x", "a、b"]);
});
