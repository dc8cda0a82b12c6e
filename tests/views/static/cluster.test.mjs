// What the cluster view says about slots, failures and the client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, draw, event, framesOf, linksOf, load, statuses, textsIn, withClass } from "./stage.mjs";

const member = { state: "running", ok: true, keys: 2, epoch: 1, suspected_by: [], failed_by: [] };
const SHARES = [[0, 99, "a"], [100, 199, "b"], [200, 16383, "c"]];
const NODES = [
  ...SHARES.map(([first, last, name]) => ({ ...member, name, role: "master", master: "", slots: Number(last) - Number(first) + 1 })),
  ...["a", "b", "c"].map((master) => ({ ...member, name: `${master}2`, role: "replica", master, slots: 0 })),
];
const CLIENT = { table: SHARES, acknowledged: 50, failed: 0, moved: 2, asked: 3 };
const LOSS = { lost: 6, as_of: null, text: "6 were lost.", tone: "bad", is_open: false, is_automatic: true };
const REDIRECT = { time: 0.5, key: "city", slot: 7, node: "b", owner: "a" };
const SERVED = { time: 0.5, key: "city", slot: 7, node: "a" };
const ASK = { ...REDIRECT, code: "ASK", key: "{k}1", node: "a", owner: "b" };
/** @type {(first: string, second: string) => any} Two keys of a slot that is migrating from a to b. */
const heldBy = (first, second) => ({
  moving: [[7, "a", "b"]], key_slots: { "{k}1": 7, "{k}2": 7 }, followed: { "{k}1": { [first]: { value: "1" } }, "{k}2": { [second]: { value: "2" } } },
});
const KILLED = { state: "killed" };
const DOWN = Object.fromEntries(NODES.map(({ name }) => [name, { ok: false }]));
const FAILED = { ...KILLED, failed_by: ["b", "c"] };

/** @type {(changes?: any) => any} */
const stateOf = ({ nodes, ...rest } = {}) => ({ nodes: changed(NODES, nodes), shares: SHARES, voters: ["a", "b", "c"], cuts: [], delays: [], ...rest });
/** @type {(changes: any, first?: any) => ReturnType<typeof draw>} */
const show = ({ events = [], ...changes }, first = {}) => draw("cluster", { frames: framesOf(stateOf(first), stateOf(changes)), events });

/** @type {[any, RegExp][]} */
const STAGES = [
  [{}, /^A cluster of 3 masters and 3 replicas serves/],
  [{ nodes: { a2: KILLED } }, /3 masters and 2 replicas/],
  [{ nodes: { a: KILLED } }, /^a doesn't answer\. The others wait/],
  [{ nodes: { a: { ...KILLED, suspected_by: ["b"] }, b: { suspected_by: ["a2", "c"] } } }, /^b is suspected .* by 2 nodes\. .* hears that 2 of the 3 masters agree/],
  [{ nodes: { a: { ...KILLED, failed_by: ["b"] } } }, /marked a as FAIL\. Its replica prepares/],
  [{ nodes: { a: { failed_by: ["b"] } } }, /^a answers, but is still marked/],
  [{ nodes: { a: KILLED }, events: [event(0.9, "a2", "election")] }, /^a2 runs for election\. With the votes of 2 of the 3 masters/],
  [{ nodes: { a: KILLED }, events: [event(0.9, "a2", "elected")] }, /^a2 runs for election/],
  [{ nodes: { a: KILLED, a2: KILLED } }, /^a doesn't answer, and has no working replica/],
  [{ nodes: { ...DOWN, a: FAILED, a2: KILLED } }, /^The whole cluster is down .*full-coverage.* a doesn't answer, and has no working replica/],
  [{ nodes: { ...DOWN, a: FAILED }, barred: { a2: "too old" } }, /^The whole cluster is down .* a2 won't run/],
  [{ nodes: { ...DOWN, a: { ok: false, failed_by: ["b"] }, a2: KILLED }, cuts: [["a", "b"], ["a", "c"]] }, /^The whole cluster is down .* marked a as FAIL/],
  [{ nodes: { ...DOWN, a: FAILED, b: { ...KILLED, suspected_by: ["c"] } } }, /^Only 1 .* the cluster stays down/],
  [{ nodes: DOWN, shares: SHARES.with(0, [1, 99, "a"]) }, /^The whole cluster is down .* 1 slot has no owner/],
  [{ nodes: DOWN }, /^The whole cluster is down: no node/],
  [{ nodes: { a: KILLED, b: KILLED } }, /^Only 1 of the 3 masters is running, .* votes of 2\. .* will be down/],
  [{ nodes: { a: KILLED, b: KILLED, c: { ok: false }, c2: { role: "master", master: "", slots: 1 } }, voters: ["a", "b", "c", "c2"] }, /^Only 2 of the 4 masters .* votes of 3\. .* stays down/],
  [{ nodes: { a: KILLED }, cuts: [["a2", "b"]] }, /no replica of it can reach a majority/],
  [{ nodes: { a: KILLED }, barred: { a2: "too old" }, events: [event(0.1, "a", "kill"), event(0.2, "a2", "start")] }, /a2 restarted after it failed/],
  [{ nodes: { a: KILLED }, events: [event(0.1, "a2", "start"), event(0.2, "a", "kill")] }, /^a doesn't answer/],
  [{ nodes: { a: KILLED }, barred: { a2: "too old" } }, /a2 won't run for election, because its data is too old/],
  [{ nodes: { a: { ok: false } }, cuts: [["a", "b"], ["a", "c"], ["b", "c"]] }, /^No master can reach a majority of the 3/],
  [{ cuts: [["a", "b"], ["a", "c"]] }, /^a is cut off from the other masters/],
  [{ cuts: [["a", "a2"]] }, /^a can't reach its replica a2/],
  [{ nodes: { a2: { role: "master", master: "", slots: 100 } }, voters: ["a2", "b", "c"], successors: { a: "a2" } }, /^a2 has replaced a, which doesn't know/],
  [{ nodes: { a: KILLED, a2: { ...KILLED, role: "master", master: "", slots: 100 } }, voters: ["a2", "b", "c"] }, /^a2 doesn't answer, .* its shard has no node left/],
  [{ nodes: { a: KILLED, a2: KILLED, b: KILLED } }, /^Only 1 of the 3 .* The shard of a has no node left/],
  [{ nodes: { a2: KILLED, b2: KILLED, c2: KILLED } }, /^No master has a working replica/],
  [{ nodes: { a: KILLED, b: KILLED }, voters: undefined, shares: SHARES.slice(2) }, /^a doesn't answer\. b doesn't answer\.$/],
  [{ shares: SHARES.with(0, [1, 99, "a"]) }, /1 slot has no owner/],
  [{ peers: { a2: [] } }, /^a2 still knows no other node/],
  [{ peers: { a2: ["a"] } }, /^Not every node knows/],
  [{ nodes: { b: { ok: false } } }, /CLUSTERDOWN/],
  [{ nodes: { a2: { role: "master", master: "" } } }, /^a2 is a master without slots/],
  [{ moving: [[7, "a", "b"]] }, /^Slot 7 is migrating from a to b\. a serves/],
  [heldBy("a", "a"), /^Slot 7 is migrating/],
  [heldBy("b", "a"), /^b now holds \{k\}1, while a still serves \{k\}2/],
  [heldBy("b", "b"), /^b now holds \{k\}1 and \{k\}2, but a owns slot 7/],
  [{ ...heldBy("b", "a"), redirect: ASK }, /^a doesn't have \{k\}1.* ASK: try b/],
  [{ cross_slot: { time: 0.5, node: "b", command: "MGET" } }, /^The keys of this MGET .* b replied CROSSSLOT/],
  [{ served: SERVED }, /^The key city hashes to slot 7\. a owns that slot/],
  [{ served: SERVED, events: [event(0.6, "a2", "elected")] }, /^a2 has replaced/],
  [{ resharding: { state: "running", moved: 3, total: 10, target: "b" } }, /is moving 10 slots to b/],
  [{ resharding: { state: "failed", moved: 3, total: 10, node: "a", code: "OOM" } }, /after 3 of 10 slots, when a replied .*OOM.* No slot is open/],
  [{ events: [event(0.1, "b", "resharded", "5 slots"), event(0.2, "a", "resharded", "1 slot"), event(0.3, "b", "resharded", "7 slots")] }, /^b now has [\d,]+ slots/],
  [{ client: CLIENT, cuts: [["client", "b"]] }, /^The client is cut off from b/],
  [{ client: { ...CLIENT, failed: 4 }, result: { lost: null, is_open: true } }, /^Once the lab has settled/],
  [{ client: { ...CLIENT, table: [[0, 109, "a"]] } }, /slot map is stale/],
  [{ client: CLIENT, events: [event(0.1, "b", "resharded", "5 slots")] }, /up to date, after 5 redirects/],
  [{ client: CLIENT }, /^The client hashes each key/],
  [{ client: { ...CLIENT, stopped: ["client"] } }, /^A cluster of 3 masters/],
  [{ events: [event(0.1, "b", "resharded", "5 slots"), event(0.2, "a", "kill"), event(0.3, "a", "start")] }, /^a is back as a master\.$/],
  [{ redirect: REDIRECT }, /^The key city hashes to slot 7\. b doesn't own/],
  [{ redirect: REDIRECT, events: [event(0.6, "a2", "elected")] }, /^a2 has replaced/],
];
for (const [changes, caption] of STAGES) test(`caption ${caption}`, async () => assert.match((await show(changes)).caption, caption));

test("no caption hides a loss", async () => {
  for (const [changes] of STAGES) {
    const { totals, caption, verdict } = await show({ ...changes, client: { ...CLIENT, ...changes.client, failed: 4 }, result: LOSS });
    assert.deepEqual([totals, verdict], [["50 writes acknowledged", "4 refused", "6 lost"], "bad"]);
    assert.match(caption, /6 were lost\.$/);
  }
});

test("a count that may be out of date says so", async () => {
  const lostIn = async (/** @type {any} */ changes) => (await show({ client: CLIENT, events: [event(0.1, "a2", "kill")], ...changes })).totals.at(-1);
  assert.equal(await lostIn({ result: { lost: null, is_automatic: false } }), "lost: not checked");
  assert.equal(await lostIn({ client: { ...CLIENT, lost: 6, checked: 0.5 } }), "6 lost as of 0.5 s");
});

test("a client that has stopped doesn't say that it writes", async () => {
  assert.equal(statuses((await show({ client: { ...CLIENT, stopped: ["client"] } })).picture).client, "stopped");
});

test("a new cluster is good only if every master has a replica", async () => {
  assert.equal((await show({}, { shares: [] })).verdict, "good");
  assert.match((await show({ nodes: { b2: { master: "a" } } }, { shares: [] })).caption, /but b has no replica/);
});

test("a node is flagged once half of the nodes suspect it", async () => {
  const nodes = { a: { ...KILLED, failed_by: ["b"] }, b2: { suspected_by: ["b", "c", "a2"] }, c: { ok: false }, c2: { suspected_by: ["a2"] } };
  const { picture } = await show({ nodes, timers: { b: [0, 5] }, delays: [["b", "c", 0.1]], cuts: [["b2", "b"]] });
  assert.deepEqual(statuses(picture), { a: "killed · FAIL", b: "timeout", c: "suspects b2", a2: "suspects 2 nodes", b2: "replica · PFAIL", c2: "replica · 2 keys" });
  assert.deepEqual(linksOf(picture), ["a a2 down", "b b2 cut", "c c2 up", "a b down", "a c down", "b c up +100 ms"]);
  const moving = statuses((await show({ moving: [[7, "a", "b"]], nodes: { c: { ok: false } } })).picture);
  assert.deepEqual([moving.a, moving.b, moving.c], ["migrating", "importing", "16,184 slots · CLUSTERDOWN"]);
  const halfOpen = statuses((await show({ moving: [[7, "a", "b"]], closed_ends: [[7, "a"]] })).picture);
  assert.deepEqual([halfOpen.a, halfOpen.b], ["master · 100 slots", "importing"]);
});

test("slot ranges include both ends, and a slot without an owner is stale too", async () => {
  const { unservedSlots, staleSlots } = await load("slot-bars.js");
  const shares = [[0, 9, "a"], [20, 20, "b"]];
  assert.deepEqual([unservedSlots({ shares }), staleSlots({ shares, client: { table: [[0, 20, "a"]] } }), staleSlots({ shares })], [16373, 11, 0]);
});

test("replicas stand below their masters, and keep their place in a failover", async () => {
  const { columnsOf, clusterLayout } = await load("cluster-layout.js");
  const columns = columnsOf(changed(NODES, { a: { role: "replica", master: "a2" }, a2: { role: "master", master: "" } }));
  const { places } = clusterLayout([{ columns, clients: [] }], 900);
  assert.deepEqual(columnsOf(changed(NODES, { a2: { role: "master", master: "", slots: 100 } }), { a: "a2" }), columns);
  const [xs, ys] = ["x", "y"].map((axis) => NODES.map(({ name }) => places.get(name)[axis]));
  assert.deepEqual([xs.slice(3), ys], [xs.slice(0, 3), [...Array(3).fill(ys[0]), ...Array(3).fill(ys[3])]]);
  assert.ok(xs[0] < xs[1] && xs[1] < xs[2] && ys[0] < ys[3]);
  assert.ok(clusterLayout([{ columns: columnsOf(NODES.slice(0, 3)), clients: [] }], 900).height < ys[3]);
});

test("the client's place is kept free for it", async () => {
  const frames = framesOf(stateOf(), stateOf({ client: CLIENT }));
  const placesAt = async (/** @type {number} */ index) => (await draw("cluster", { frames }, { index })).picture.layout(900).places;
  const [before, after] = [await placesAt(0), await placesAt(1)];
  assert.deepEqual(NODES.map(({ name }) => before.get(name)), NODES.map(({ name }) => after.get(name)));
});

test("no link crosses a server's label or another server, whoever is master", async () => {
  const { routeBetween } = await load("network-nodes.js");
  const promoted = [0, 1, 2, 3, 4, 5, 6, 7].map((mask) => {
    const names = ["a", "b", "c"].filter((_, index) => (mask >> index) & 1);
    const nodes = changed(NODES, Object.fromEntries(names.flatMap((name) => [[name, { role: "replica", master: `${name}2`, slots: 0 }], [`${name}2`, { role: "master", master: "", slots: 1 }]])));
    return { nodes, shares: SHARES.map(([first, last, name]) => [first, last, names.includes(String(name)) ? `${name}2` : name]) };
  });
  for (const { nodes, shares } of [...promoted, { nodes: [...NODES.slice(0, 3), { ...NODES[0], name: "d" }], shares: SHARES }]) {
    const { picture } = await draw("cluster", { frames: framesOf({ ...stateOf(), nodes, shares, client: { ...CLIENT, table: shares } }) });
    for (const width of [330, 500, 770]) {
      const { places } = picture.layout(width);
      for (const { a, b, bend } of picture.links) {
        const route = routeBetween(places.get(a), places.get(b), bend);
        const points = Array.from({ length: 41 }, (_, step) => route(step / 40));
        for (const { name } of nodes) {
          const { x, y, label, room } = places.get(name);
          const isInLabel = (/** @type {any} */ point) => Math.abs(point.x - x) < room / 2 && (point.y - y) * (label === "above" ? -1 : 1) > 26;
          assert.ok(!points.some((point) => isInLabel(point) || Math.hypot(point.x - x, point.y - y) < 24), `${a} - ${b} crosses ${name} at ${width} px`);
        }
      }
    }
  }
});

test("a followed key is drawn at the nodes that hold it, and a reply at the node that sent it", async () => {
  const { picture } = await show({ ...heldBy("b", "a"), redirect: ASK });
  assert.deepEqual(picture.nodes.map((/** @type {any} */ { keys }) => keys.map((/** @type {any} */ { name }) => name).join()), ["{k}2", "{k}1", "", "", "", ""]);
  assert.equal(statuses(picture).a, "master · ASK");
});

test("keys of one slot share a tag, and tags make way for each other", async () => {
  const { slotTags, spread } = await load("slot-bars.js");
  const tags = slotTags({ key_slots: { far: 90, "{k}1": 7, "{k}2": 7 } });
  assert.deepEqual(tags.map((/** @type {any} */ { tag }) => `${tag.name} ${tag.note}`), ["{k} slot 7", "far slot 90"]);
  const [first, second] = spread([{ center: 290, width: 100 }, { center: 295, width: 100 }], 300);
  assert.ok(first >= 0 && first + 100 < second && second + 100 <= 300);
  assert.deepEqual([slotTags({ redirect: REDIRECT, key_slots: { far: 1 } }), slotTags({ key_slots: { "{k}1": 1 } })].map(([{ tag }]) => tag.name), ["city", "{k}1"]);
});

test("the timeline says where slots go", async () => {
  const labelOf = async (/** @type {any} */ changes) => withClass((await show(changes)).stage, "rl-strip").getAttribute("aria-label");
  const [events, job] = [[event(1, "a", "migrating")], { state: "running", moved: 3, target: "b" }];
  assert.match(await labelOf({ events }), /MIGRATING/);
  assert.match(await labelOf({ events, resharding: { ...job, total: 10 } }), /slots to b/);
  assert.match(await labelOf({ events, resharding: { ...job, total: 103 } }), /drain a/);
});

test("a shard keeps its color through a failover, and no link has a color", async () => {
  const nodes = { a: { role: "replica", master: "a2", slots: 0 }, a2: { role: "master", master: "", slots: 100 } };
  const { picture } = await show({ nodes, shares: SHARES.with(0, [0, 99, "a2"]) });
  const tones = picture.nodes.map((/** @type {any} */ { bodyTone }) => bodyTone);
  assert.deepEqual(tones, ["blue", "pink", "violet", "blue", "pink", "violet"]);
  assert.ok(picture.links.every((/** @type {any} */ { tone }) => tone === "muted"));
});

test("a caption names the messages that it is about", async () => {
  const aboutOf = async (/** @type {any} */ changes) => (await show(changes)).picture.about;
  assert.deepEqual(await aboutOf({ nodes: { a: KILLED }, events: [event(0.9, "a2", "election")] }), ["vote"]);
  assert.deepEqual(await aboutOf({ nodes: { a: { ...KILLED, failed_by: ["b"] } } }), ["fail"]);
  assert.equal(await aboutOf({ nodes: { a: KILLED, a2: KILLED } }), undefined);
});

test("a new cluster isn't up until every node says so", async () => {
  assert.match((await show({ nodes: { c2: { ok: false } } }, { shares: [] })).caption, /^Every node has its role/);
});

test("the client links to the owners in its map, and fails until a write succeeds", async () => {
  const pictureAfter = async (/** @type {number} */ until, hasRecovered = false, client = {}) => {
    const writes = [{ writer: "w", since: 0, until, outcome: "failed" }, ...(hasRecovered ? [{ writer: "w", since: until, until: 1, outcome: "acknowledged" }] : [])];
    return (await draw("cluster", { frames: framesOf(stateOf(), stateOf({ client: { ...CLIENT, table: SHARES.slice(1), ...client } })), meta: { writes } })).picture;
  };
  const pictures = [await pictureAfter(0.1), await pictureAfter(0.8, true), await pictureAfter(0.6, true), await pictureAfter(0.1, false, { waiting: { w: 0.2 } })];
  assert.deepEqual(pictures.map((picture) => statuses(picture).client), ["writes fail", "writes fail", "writing", "waits 0.8 s"]);
  const two = statuses(await pictureAfter(0.1, false, { hosts: ["left", "right"], writers: { w: "left", v: "right" }, waiting: { w: null, v: null } }));
  assert.deepEqual([two.left, two.right], ["writes fail", "writing"]);
  assert.deepEqual(linksOf(pictures[0]).slice(-2), ["client b up", "client c up"]);
});

test("the timeline labels the first of several close events", async () => {
  const { stage } = await show({ events: [event(0.1, "a", "kill"), event(0.5, "b", "failed"), event(0.6, "c", "failed"), event(0.7, "b", "vote")] });
  assert.equal(withClass(stage, "rl-strip").getAttribute("aria-label"), "Timeline, kill a at 0.1 s, b declares it down at 0.5 s");
});

const ROLLING = { old_run_ids: { a: "3f", b: "4e", c: "5d", a2: null, b2: "6c" } };

test("a rolling restart marks each of its nodes", async () => {
  const { picture, stage } = await show({ ...ROLLING, nodes: { b2: KILLED, c: { ok: false } } });
  assert.deepEqual(statuses(picture), {
    a: "master · old process", b: "master · old process", c: "16,184 slots · CLUSTERDOWN", a2: "replica · ✓ restarted", b2: "killed", c2: "replica · 2 keys",
  });
  assert.equal(withClass(stage, "rl-growth"), undefined);
});

test("in a rolling restart, a countdown shows only if a master is down or the network has a fault", async () => {
  const faults = [{ nodes: { a2: KILLED } }, { nodes: { a: KILLED } }, { cuts: [["b", "c"]] }, { delays: [["b", "c", 1]] }];
  const shown = [];
  for (const fault of faults) shown.push(statuses((await show({ ...ROLLING, timers: { b: [0, 5] }, ...fault })).picture).b);
  assert.deepEqual(shown, ["master · old process", "timeout", "timeout", "timeout"]);
});

/** @type {(slots: number, state?: string) => any} The cluster with a server "d", which has taken slots from "a". */
const grownBy = (slots, state = "running") => ({
  ...stateOf(), nodes: [...NODES, { ...NODES[0], name: "d", slots, state }], shares: slots ? [[0, slots - 1, "d"], [slots, 99, "a"], ...SHARES.slice(1)] : SHARES,
});
const VISIT = {
  frames: framesOf(stateOf(), grownBy(0), grownBy(40), grownBy(80), grownBy(0), ...Array(6).fill(stateOf())),
  events: [event(4.5, "d", "kill")],
  meta: { opening: { growth: true } },
};

test("the chart of an added server's slots ends at the present", async () => {
  let fullHeight = 0;
  const chartAt = async (/** @type {number} */ index) => {
    const { stage } = await draw("cluster", VISIT, { index });
    const chart = withClass(stage, "rl-growth");
    const heights = [...chart.children[0].getAttribute("d").matchAll(/L[\d.]+,([\d.]+)/g)].map(([, y]) => Number(y));
    fullHeight ||= heights[0] - Math.min(...heights);
    const shares = heights.map((y) => Math.round((10 * (heights[0] - y)) / fullHeight) / 10);
    return [shares, textsIn(chart), withClass(stage, "rl-growth-summary").textContent];
  };
  assert.deepEqual(await chartAt(6), [[0, 0.5, 1, 0], ["Slots on d", "80 slots"], "Slots on d: 0 now, and 80 at the most."]);
  assert.ok(fullHeight > 0);
  assert.deepEqual(await chartAt(0), [[], ["Slots on d"], "Slots on d: 0 now, and 0 at the most."]);
  assert.deepEqual(await chartAt(2), [[0, 0.5], ["Slots on d", "40 slots"], "Slots on d: 40 now, and 40 at the most."]);
});

test("an added server that is down keeps its slots in the chart, and each stay has its own shape", async () => {
  const { growthOf, outlineOf } = await load("cluster-growth.js");
  const down = { ...grownBy(7, "killed"), shares: SHARES.slice(1), owners: grownBy(7).shares };
  const { samples } = growthOf(framesOf(stateOf(), grownBy(5), down, stateOf(), grownBy(2)));
  assert.equal(outlineOf(samples, Number, Number), "M1.0,0L1.0,5.0L2.0,7.0V0zM4.0,0L4.0,2.0V0z");
});

test("a removed server stays in the picture for a while, without links", async () => {
  const pictures = [];
  for (const index of [4, 5, 9, 10]) pictures.push((await draw("cluster", VISIT, { index })).picture);
  assert.deepEqual(pictures.map((picture) => statuses(picture).d), ["no slots", "removed", "removed", undefined]);
  assert.deepEqual(linksOf(pictures[1]), linksOf(pictures[3]));
  assert.ok(pictures[1].layout(900).places.has("d"));
});

test("the timeline calls the end of a process a removal only if the server left with it", async () => {
  const labelOf = async (/** @type {any} */ changes) => withClass((await draw("cluster", { ...VISIT, ...changes })).stage, "rl-strip").getAttribute("aria-label");
  assert.equal(await labelOf({}), "Timeline, remove d at 4.5 s");
  assert.equal(await labelOf({ events: [event(1.5, "d", "kill"), event(4.5, "a", "kill")] }), "Timeline, kill d at 1.5 s, kill a at 4.5 s");
});
