// What the proxy view says about a ring of shards, and about the whole stack.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, draw, event, framesOf, linksOf, load, statuses, textsIn, withClass } from "./stage.mjs";

const up = { state: "running", rate: 10 };
const shardOf = (/** @type {string} */ name) => ({ ...up, name, keys: 3, ejected: [], share: 0.5 });
const proxyOf = (/** @type {string} */ name) => ({ ...up, name, clients: 4, connections: 2, ejections: 0 });
const COMMON = { cuts: [], delays: [], answered: 100, missed: 30, failed: 5 };
const META = { bucket: 0.5, errors: ["timeout"], loads: [{ kind: "get", buckets: [[0, 50, [], 0], [1, 6, [], 1], [2, 4, [], 2]] }] };
const KILLED = { state: "killed" };
const WRITER = { ...META, loads: [{ kind: "set", buckets: [[0, 50, [[0, 5]], 0]] }] };
const UNSETTLED = { lost: null, as_of: null, text: "", tone: "", is_open: true, is_automatic: true };
const SETTLED = { ...UNSETTLED, lost: 2, text: "Two were lost.", tone: "bad", is_open: false };

/** @type {(state: any, events: any[], meta?: any) => ReturnType<typeof draw>} */
const show = (state, events, meta = META) => draw("proxy", { frames: framesOf(state, state), events, meta });

/** @type {(changes: any) => ReturnType<typeof draw>} */
const ring = ({ nodes, events = [], meta, ...rest }) =>
  show({ ...COMMON, distribution: "ketama", proxies: changed([proxyOf("p")], nodes), shards: changed(["a", "b"].map(shardOf), nodes), ...rest }, events, meta);

/** @type {(changes: any) => ReturnType<typeof draw>} */
function stack({ nodes, events = [], ...rest }) {
  const servers = changed([{ ...up, name: "m", role: "master" }, { ...up, name: "r", role: "replica" }], nodes);
  return show({
    ...COMMON,
    quorum: 2,
    proxies: changed([{ ...proxyOf("p"), router: "MASTER", holds: true }, { ...proxyOf("q"), router: "BACKUP", holds: false }], nodes),
    shards: changed([{ ...shardOf("a"), master: "m", state: servers[0].state, servers }], nodes),
    sentinels: changed(["s1", "s2", "s3"].map((name) => ({ ...up, name })), nodes),
    ...rest,
  }, events);
}

const logged = (/** @type {string[]} */ ...kinds) => kinds.map((kind) => event(0.5, "s1", kind, "master a"));

/** @type {[typeof ring, any, RegExp][]} */
const STAGES = [
  [ring, {}, /one of 2 shards\. It serves 4 clients over 2 connections/],
  [ring, { nodes: { p: { clients: 0 } }, distribution: "random" }, /^Clients know a single address.* a random one/],
  [ring, { nodes: { p: { state: "paused" } } }, /^p is frozen, so its clients can't reach any shard\.$/],
  [ring, { nodes: { a: KILLED } }, /^a is down but still on the ring/],
  [ring, { nodes: { a: KILLED, b: { state: "paused" } } }, /^a is down, and b is frozen\. No shard is left/],
  [ring, { nodes: { a: { ...KILLED, ejected: ["p"] } } }, /^p has ejected a/],
  [ring, { nodes: { a: { ejected: ["p"] } } }, /^a is up, but the proxy has no health check/],
  [ring, { cuts: [["p", "b"]] }, /^p can't reach b/],
  [ring, { events: [event(0.5, "p", "return", "a")] }, /^a is back on the ring\.$/],
  [ring, { nodes: { a: KILLED }, events: [event(0.5, "p", "eject", "a for 2 s")] }, /^p has ejected a/],
  [ring, { nodes: { a: KILLED }, events: [event(0.2, "p", "eject", "a for 2 s"), event(0.5, "p", "return", "a")] }, /^a is down but still on the ring/],
  [ring, { events: [event(0.5, "p", "return", "a")], result: UNSETTLED }, /^a is back on the ring\. Once the lab has settled/],
  [ring, { events: [event(0.5, "p", "return", "a")], result: SETTLED }, /^a is back on the ring\. Two were lost\.$/],
  [ring, { nodes: { p: KILLED }, result: SETTLED }, /^p is down.* Two were lost\.$/],
  [ring, { events: [event(0.5, "p", "reload", "b was added")] }, /^b was added.* A read of such a key misses/],
  [ring, { events: [event(0.4, "p", "return", "a"), event(0.5, "p", "reload", "distribution='modula'")] }, /^The change to distribution=modula remapped keys/],
  [ring, { events: [event(0.5, "p", "reload", "hash='md5'"), event(0.5, "p", "return", "a")] }, /^a is back on the ring.* The change to hash=md5 remapped/],
  [ring, { events: [event(0.5, "p", "reload", "auto_eject=True")] }, /^p hashes each key/],
  [ring, { events: [event(0.1, "p", "return", "a"), event(0.2, "p", "kill"), event(0.5, "p", "start")], result: SETTLED }, /^p is running again\. Two were lost\.$/],
  [ring, { events: [event(0.2, "p", "kill"), event(0.5, "p", "start"), event(0.5, "p", "return", "a")] }, /^p is running again\.$/],
  [ring, { events: [event(0.1, "p", "reload", "b was added"), event(0.2, "p", "cut"), event(0.5, "", "heal")] }, /^p hashes each key/],
  [ring, { events: [event(0.1, "p", "return", "a"), event(0.5, "a", "start")] }, /^a is back on the ring/],
  [ring, { events: [event(0.5, "p", "return", "a")], written: { k: "b" }, followed: { k: { a: { value: "x" }, b: { value: "y" } } } }, /k is still “x”\. The last SET went to b, where it's “y”/],
  [ring, { events: [event(0.5, "b", "start"), event(0.5, "p", "reload", "b is added")] }, /^b was added/],
  [ring, { events: [event(0.4, "p", "reload", "c is removed"), event(0.5, "c", "stop")] }, /^c was removed/],
  [ring, { rejected: ["p", "KEYS"] }, /^The proxy can't pass KEYS on/],
  [stack, {}, /virtual IP, which p holds\. The proxy hashes/],
  [stack, { nodes: { m: KILLED } }, /^m is down, so requests for a fail/],
  [stack, { events: logged("+sdown") }, /^The Sentinels confer about a/],
  [stack, { events: logged("+sdown", "+odown") }, /^The Sentinels confer/],
  [stack, { events: logged("+sdown", "+odown", "-odown") }, /^The Sentinels confer about a/],
  [stack, { events: logged("+sdown", "+odown", "-sdown") }, /^The client knows only/],
  [stack, { events: logged("+odown", "+elected-leader") }, /^The Sentinels confer/],
  [stack, { events: logged("+odown", "+elected-leader", "-failover-abort-no-good-slave") }, /^The Sentinels confer/],
  [stack, { nodes: { m: KILLED, s1: KILLED } }, /^m is down, so requests/],
  [stack, { nodes: { m: KILLED, s1: KILLED, s2: KILLED }, quorum: 1 }, /votes of 2 of the 3 Sentinels/],
  [stack, { nodes: { p: { state: "silent" } } }, /^p doesn't answer, but/],
  [stack, { nodes: { m: KILLED }, quorum: 3 }, /^m is down, so requests/],
  [stack, { nodes: { m: KILLED }, quorum: 4 }, /The quorum is 4/],
  [stack, { nodes: { m: KILLED, r: KILLED } }, /no working replica to promote/],
  [stack, { nodes: { m: KILLED }, cuts: ["s1", "s2", "s3"].map((name) => [name, "r"]) }, /can't reach a replica to promote/],
  [stack, { nodes: { r: { role: "master" }, a: { master: "r", targets: { p: "m" } } } }, /^Split brain: a proxy still writes to m/],
  [stack, { nodes: { r: { role: "master" }, a: { master: "r", targets: { q: "m" } } } }, /^m still acts as a master/],
  [stack, { nodes: { p: KILLED } }, /its host still has the virtual IP/],
  [stack, { nodes: { p: { holds: false } }, timers: { q: [0, 1] } }, /so q claims it/],
  [stack, { nodes: { q: { holds: true } }, cuts: [["p", "q"]] }, /^p and q can't hear each other/],
  [stack, { nodes: { q: { holds: true } } }, /^p and q each claim/],
  [stack, { result: SETTLED }, /^Two were lost\.$/],
  [stack, { result: { ...SETTLED, tone: "good", text: "None was lost." } }, /^Every shard has a master, and p has the virtual IP\. None was lost\.$/],
  [stack, { events: [...logged("+sdown", "+odown"), event(0.5, "s2", "+sdown", "master b")], focus: "b" }, /^The Sentinels confer about b/],
  [stack, { result: UNSETTLED }, /which p holds\. Once the lab has settled/],
  [stack, { events: [event(0, "p", "hold"), event(1, "q", "hold")] }, /which p holds/],
  [stack, { events: [event(0, "p", "hold"), event(1, "p", "reload", "a is at r")] }, /^r is the new master of a/],
  [stack, { nodes: { m: KILLED }, events: logged("-failover-abort-not-elected", "+odown") }, /The attempt of s1 has failed/],
  [stack, { events: [event(0, "p", "hold")] }, /^The client knows only/],
  [stack, { events: [event(0, "q", "hold"), event(1, "p", "hold")] }, /^p has taken over the virtual IP/],
];
for (const [view, changes, caption] of STAGES) test(`caption ${caption}`, async () => assert.match((await view(changes)).caption, caption));

test("reads and writes are counted apart, and the client shows only the last second", async () => {
  const nodes = { proxies: [proxyOf("p")], shards: [shardOf("a")] };
  const before = { ...COMMON, ...nodes, writes: { acknowledged: 20, failed: 1 }, result: SETTLED };
  const after = (/** @type {any} */ changes) => draw("proxy", { frames: framesOf(before, { ...before, ...changes }), meta: META });
  const { totals, picture, stage } = await after({ answered: 120, missed: 33, writes: { acknowledged: 30, failed: 1 } });
  assert.deepEqual(totals, ["30 writes acknowledged", "1 refused", "2 lost", "57 hits", "33 misses", "4 failed reads"]);
  assert.deepEqual(statuses(picture), { client: "70% hits", p: "one address", a: "10 requests/s · 3 keys" });
  assert.equal(picture.nodes[0].title, "4 clients");
  assert.equal(textsIn(withClass(stage, "rl-strip"), "title")[1], "0.5 s: 5 succeeded, 1 missed, 0 failed");
  assert.equal(statuses((await after({ answered: 108, failed: 7 })).picture).client, "20% errors");
});

test("the count of lost writes is unknown until the lab has settled, and dated in an old recording", async () => {
  const { totals } = await ring({ meta: WRITER, missed: 0, result: UNSETTLED });
  assert.deepEqual(totals, ["100 writes acknowledged", "5 refused", "lost: not known yet"]);
  assert.equal((await ring({ meta: WRITER, missed: 0, checked: 1, lost: 2 })).totals[2], "2 lost as of 1.0 s");
});

test("an ejected shard counts down from its latest ejection", async () => {
  const { picture } = await ring({ nodes: { a: { ejected: ["p"] } }, events: [event(0.1, "p", "eject", "a for 5 s"), event(0.7, "p", "eject", "a for 30 s")] });
  assert.deepEqual(picture.nodes[2].timer, { since: 0.7, seconds: 30, label: "retry in" });
  assert.deepEqual(linksOf(picture), ["client p up", "p a down", "p b up"]);
});

test("only the proxy with the virtual IP carries requests", async () => {
  const { picture, verdict } = await stack({ result: { ...SETTLED, lost: 0, tone: "good" } });
  assert.deepEqual([linksOf(picture), verdict], [["client p up", "p m up", "p q up", "m r up"], "good"]);
  assert.deepEqual([statuses(picture).p, statuses(picture).q], ["has the IP", "standby"]);
});

test("a Sentinel keeps its opinion until the frame has the new master", async () => {
  const { sentinelOpinions } = await load("proxy-model.js");
  const events = [...logged("+odown"), event(0.6, "s1", "+switch-master", "a m r")];
  assert.deepEqual([0.5, 0.6].map((time) => sentinelOpinions(events, time).length), [1, 0]);
});

test("the timeline labels ejections, but not a repeated one", async () => {
  const { stage } = await ring({ events: [event(0.1, "a", "kill"), event(0.5, "p", "eject", "a for 5 s"), event(0.6, "p", "eject", "a for 5 s")] });
  assert.equal(withClass(stage, "rl-strip").getAttribute("aria-label"), "Timeline, kill a at 0.1 s, eject a at 0.5 s");
});

test("a dead shard keeps the keys that it was last seen with, and a newer copy makes them stale", async () => {
  const nodes = { ...COMMON, proxies: [proxyOf("p")], shards: ["a", "b"].map(shardOf) };
  const before = { ...nodes, followed: { x: { a: { value: "1" }, b: { value: null } }, y: { a: { value: "5" }, b: { value: null } } } };
  const after = { ...nodes, followed: { x: { a: null, b: { value: "2" } }, y: { a: null, b: { value: null } } }, written: { x: "b", y: "a" }, routes: { x: "b" } };
  const { picture } = await draw("proxy", { frames: framesOf(before, after), meta: META });
  assert.deepEqual(picture.nodes.slice(2).map((/** @type {any} */ { keys }) => keys), [
    [{ name: "x", state: "stale", value: "1" }, { name: "y", state: "unknown", value: "5" }], [{ name: "x", state: "held", value: "2" }],
  ]);
  assert.deepEqual(picture.links.map((/** @type {any} */ { note }) => note), ["", "", "hash(x)"]);
});

test("the client shows what a typed GET returned, in red if that copy is stale", async () => {
  const followed = { x: { a: { value: "1" }, b: { value: "2" } } };
  for (const [shard, value, tone] of [["a", "1", "red"], ["b", "2", "teal"]]) {
    const { picture: { nodes: [client] } } = await ring({ followed, written: { x: "b" }, routes: { x: shard }, read: ["x", value] });
    assert.deepEqual([client.status, client.tone], [`reads ${value}`, tone]);
  }
});

test("under load, the link to each shard on the ring has its share", async () => {
  const { picture } = await ring({ hosts: ["client"], nodes: { a: { share: 0 }, b: { share: 1 } } });
  assert.deepEqual(picture.links.map((/** @type {any} */ { note }) => note), ["", "", "share: 100%"]);
});

test("a master says what it will lose, but only once it has been replaced", async () => {
  const holdings = { master: "r", lanes: { m: [[0, 1, 4, "held", 0], [1, 2, 7, "at risk", 0]], r: [[0, 1, 4, "held", 0]] } };
  const split = { nodes: { r: { role: "master" }, a: { master: "r" } }, holdings };
  const views = await Promise.all([split, { ...split, events: logged("+odown") }, { holdings }].map(stack));
  assert.deepEqual(views.map(({ picture }) => statuses(picture).m), ["will lose 7 writes", "master · a", "master · a"]);
});
