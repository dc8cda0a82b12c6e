// Where nodes stand: centered, evenly spaced, in the order of a request, and inside their picture.

import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./harness.mjs";

const { arrangeSides, detourOf, sidesOf, stretched, tiers } = await load("network-layout.js");
const { clusterLayout, columnsOf } = await load("cluster-layout.js");
const { proxyLayout } = await load("proxy-layout.js");
const { compactLayout } = await load("replication-model.js");

/** @type {Record<string, string>} */
const ROLES = { c: "client", p: "proxy", m: "master", r: "replica", s: "sentinel" };
const RACKS = "c p1 m1 m2 m3 s1 | p2 r1 r2 r3 s2 s3";
const KEYS = [{ name: "k", state: "held" }];

/** @type {(names: string, changes?: Record<string, object>) => any[]} A name's first letter is its role, and a server's digit its shard. */
const nodesOf = (names, changes = {}) => names.split(/[ |]+/).map((name) => ({ name, role: ROLES[name[0]], shard: /^[mr]/.test(name) ? name[1] ?? "1" : undefined, ...changes[name] }));
const sidesIn = (/** @type {string} */ names) => names.split(" | ").map((side) => side.split(" "));

/** @type {(layout: any) => any} Adds functions that return one property of several places. */
function readable(layout) {
  const reader = (/** @type {string} */ key) => (/** @type {string} */ names) => names.split(" ").map((name) => layout.places.get(name)[key])
    .map((value) => (typeof value === "number" ? Math.round(value) : value));
  return { ...layout, x: reader("x"), y: reader("y"), room: reader("room"), label: reader("label") };
}
/** @type {(names: string, width: number, changes?: Record<string, object>) => any} */
const tiered = (names, width, changes) => readable(tiers(nodesOf(names, changes), sidesIn(names), width));
/** @type {typeof tiered} */
const proxied = (names, width, changes) => readable(proxyLayout(nodesOf(names, changes), sidesIn(names), width));
/** @type {(names: string, width: number, room?: object) => any} A shard is written as "m/r1/r2". */
const clustered = (names, width, room) => readable(clusterLayout(sidesIn(names).map((side) => ({
  clients: side.filter((name) => name[0] === "c"), columns: side.filter((name) => name[0] !== "c").map((shard) => shard.split("/")).map(([head, ...below]) => ({ head, below })),
})), width, room));

const gaps = (/** @type {number[]} */ values) => values.slice(1).map((value, at) => value - values[at]);
const mean = (/** @type {number[]} */ values) => values.reduce((sum, value) => sum + value) / values.length;

test("on a phone, the two racks of a split stack leave room for a caption and the buttons", () => {
  assert.ok(proxied(RACKS, 334).height < 450);
  assert.deepEqual([334, 830].map((width) => proxied(RACKS, width).label("m1 r3")), [["right", "right"], ["below-right", "below-right"]]);
});

test("in every layout and at every width, nodes and their labels stay inside their side, and nodes don't touch", () => {
  const labs = [
    [tiered, ["c m r1 r2 s1 s2 s3", "c m s1 | r1 r2 s2 s3", "c1 c2 m1 m2 r1 r2 r3 r4", "c | m r1 | r2 s1"]],
    [proxied, ["c p m1 m2 m3", "c p1 p2 m1 r1 m2 r2 s1 s2 s3", "c p1 m1 s1 | p2 r1 m2 r2 s2 s3", "c p m1 | m2", "c p m1 r1 | s1 s2 s3", RACKS]],
    [clustered, ["c m1/r1 m2/r2 m3/r3", "c1 c2 m1 m2 m3", "c m1 | m2/r2 m3/r3/r4", "m1/r1/r2/r3/r4/r5 m2 m3/r6"]],
  ];
  for (const [arrange, cases] of /** @type {[typeof tiered, string[]][]} */ (labs)) {
    for (const [names, width] of cases.flatMap((each) => [340, 480, 600, 760, 1100].map((size) => /** @type {const} */ ([each, size])))) {
      const { places, panels, height } = arrange(names, width);
      sidesIn(names).forEach((side, index) => {
        const box = panels[index] ?? { x: 0, y: 0, width, height };
        for (const name of side.flatMap((shard) => shard.split("/"))) {
          const { x, y, label, room } = places.get(name);
          const [top, bottom] = [y - (label === "above" ? 58 : 21), y + (label.startsWith("below") ? 58 : 21)];
          const isInside = x - 21 >= box.x && x + 21 <= box.x + box.width && top >= box.y && bottom <= box.y + box.height && room > 30;
          const neighbors = [...places.values()].filter((other) => Math.hypot(other.x - x, other.y - y) < 48);
          assert.ok(isInside && neighbors.length === 1, `${name} of "${names}" at ${width} px`);
        }
      });
    }
  }
});

test("sides share the width by weight, or are stacked if that leaves too little", () => {
  const arranged = (/** @type {number} */ unitMin) => arrangeSides([1, 2], 330, unitMin, (/** @type {number} */ index) => 50 + 20 * index);
  assert.deepEqual(arranged(100).panels, [{ x: 0, y: 0, width: 100, height: 70 }, { x: 130, y: 0, width: 200, height: 70 }]);
  assert.deepEqual([arranged(101).panels, arranged(101).height], [[{ x: 0, y: 0, width: 330, height: 50 }, { x: 0, y: 80, width: 330, height: 70 }], 150]);
  const nodes = nodesOf("c1 c2 m1 m2 m3");
  const cuts = ["c1", "c2", "m3"].flatMap((a) => ["m1", "m2", "m3"].filter((b) => b !== a).map((b) => [a, b]));
  assert.deepEqual(sidesOf(nodes, cuts), [["c1", "c2"], ["m3"], ["m1", "m2"]]);
});

test("stretching moves nodes and sides alike, unless the layout is exact", () => {
  const layout = { places: new Map([["a", { x: 5, y: 100 }]]), panels: [{ y: 50, height: 100 }], height: 200 };
  assert.deepEqual(stretched(layout, 640), { places: new Map([["a", { x: 5, y: 120 }]]), panels: [{ y: 60, height: 120 }], height: 240 });
  assert.deepEqual([stretched(layout, 639).height, stretched({ ...layout, isExact: true }, 640).height], [200, 200]);
});

test("on a wide screen, the master stands under the middle Sentinel, between the client and its replicas", () => {
  const { x, y, room, label } = tiered("c m r1 r2 s1 s2 s3", 900);
  assert.deepEqual([x("s1 s2 s3"), x("m"), x("c r1 r2")], [[250, 450, 650], [450], [108, 710, 710]]);
  assert.deepEqual([mean(y("r1 r2")), ...y("c"), gaps(y("r1 r2")), label("s1 c m r1")], [...y("m m"), [76], ["above", "below", "below", "right"]]);
  assert.deepEqual(room("s1 c m r1"), [194, 216, 295, 158]); // up to a neighbor's label, or to the edge
  assert.deepEqual(tiered("m s1 s2 s3 s4", 600).x("s1 s2 s3 s4 m"), [75, 225, 375, 525, 300]);
});

test("other columns are spread evenly, and a side without them centers its replicas", () => {
  const four = tiered("c p m r1", 1000).x("c p m r1");
  assert.deepEqual([gaps(four), mean(tiered("c m", 1000).x("c m")), gaps(tiered("c p m", 1000).x("c p m"))], [[233, 234, 233], 500, [390, 390]]);
  assert.deepEqual([tiered("r1 r2", 600).x("r1 r2"), tiered("m r1", 600).x("m r1")], [[250, 250], [72, 456]]);
  const narrowSide = tiered("c m r1 | r2", 700);
  assert.equal(new Set(gaps(narrowSide.x("c m r1"))).size, 1); // a centered master would be too close to its replica
  const second = tiered("r9 | c m s1", 930); // its second side is from 430 to 930
  assert.deepEqual([mean(second.x("c m")), second.x("s1"), second.room("c")], [680, [680], [144]]);
});

test("a picture grows with its longest column, and keys move the replicas apart", () => {
  const [clients, replicas, keyed] = [tiered("c1 c2 c3 m", 900), tiered("m r1 r2 r3 r4", 900), tiered("m r1 r2 r3 r4", 900, { m: { keys: KEYS } })];
  assert.deepEqual([gaps(clients.y("c1 c2 c3")), gaps(clients.y("c2 m")), clients.height], [[80, 80], [14], 340]);
  assert.deepEqual([gaps(replicas.y("r1 r2 r3")), gaps(keyed.y("r1 r2 r3")), keyed.height - replicas.height], [[50, 50], [62, 62], 48]);
});

test("on a phone, each tier has its rows, and a failover adds none", () => {
  const { x, y, label, room, height } = tiered("c m r1 r2 r3 r4 s1 s2", 300);
  assert.deepEqual([x("s1 s2"), x("c m"), x("r1 r2 r3 r4"), gaps(y("s1 s2 c m r1 r3 r4"))], [[75, 225], [48, 150], [50, 150, 250, 150], [0, 80, 0, 92, 0, 92]]);
  assert.deepEqual([label("s1 c m r1"), room("s1 m r1"), height - y("r4")[0]], [["above", "below", "right", "below"], [146, 118, 96], 62]);
  const failedOver = tiered("m1 m2 r1", 300, { m1: { state: "down" }, m2: { state: "running" } });
  assert.deepEqual([gaps(failedOver.y("m2 m1 r1")), tiered("c1 c2 m", 300).label("c1 c2"), tiered("c r1", 300).label("c")], [[92, 0], ["above", "below"], ["below"]]);
  assert.equal(tiered("m r1", 300, { r1: { keys: KEYS } }).height - tiered("m r1", 300).height, 24);
  assert.deepEqual([559, 560].map((width) => tiered("m r1", width).label("r1")[0]), ["below", "right"]);
});

test("a link passes a node on the side without its label, and only if it runs mostly sideways", () => {
  /** @type {(obstacle: any[], end?: number[]) => number} */
  const bend = ([x, y, label = "below"], [endX, endY] = [500, 100]) => detourOf("a", "b", new Map([["a", { x: 100, y: 100 }], ["b", { x: endX, y: endY }], ["c", { x, y, label }]]));
  const obstacles = [[300, 100, "above"], [300, 110], [300, 125], [300, 126], [120, 100], [480, 100], [140, 100], [460, 100, "above"], [200, 108]];
  assert.deepEqual(obstacles.map((obstacle) => bend(obstacle)), [32, -22, -7, 0, 0, 0, -60, 60, -32]);
  assert.deepEqual([bend([300, 200], [500, 300]), bend([300, 300], [500, 500]), bend([300, 30], [500, -40]), bend([300, 38], [500, -24]), detourOf("a", "b", new Map([["a", {}]]))], [-32, 0, 26, -32, 0]);
});

test("without Sentinels, the replication picture drops their row, except where sides are stacked", () => {
  const compact = (/** @type {string} */ names, width = 800, changes = {}, cuts = /** @type {string[][]} */ ([])) => readable(compactLayout(nodesOf(names, changes), cuts)(width));
  const keyed = { m: { keys: KEYS } };
  const cases = [compact("c m r1"), compact("c m r1", 560, keyed), compact("c m r1 r2"), compact("c m r1 r2 r3 r4"), compact("c m r1 r2 r3 r4", 800, keyed)];
  assert.deepEqual(cases.map(({ y, height }) => [...y("m"), height]), [[44, 112], [44, 136], [80, 160], [108, 216], [138, 288]]);
  assert.equal(compact("c m r1", 559).height, tiered("c m r1", 559).height);
  const cuts = ["c", "m1", "m2", "m3", "m4"].map((name) => [name, "r1"]);
  assert.deepEqual([1100, 600].map((width) => compact("c m1 m2 m3 m4 r1", width, {}, cuts).panels.map((/** @type {any} */ { y }) => y > 0)), [[false, false], [false, true]]);
  assert.deepEqual(compact("c m1 m2 m3 m4 r1", 600, {}, cuts).height, tiered("c m1 m2 m3 m4 | r1", 600).height);
});

test("a cluster's shard is a column, in which spare nodes wait as future replicas", () => {
  const shards = (/** @type {string} */ members, successors = {}) => columnsOf(members.split(" ").map((member) => {
    const [name, master = ""] = member.split(">");
    return { name, master, role: master ? "replica" : "master", slots: /[A-Z]/.test(name) ? 1 : 0 };
  }), successors).map((/** @type {any} */ { head, below }) => [head, ...below].join("/")).join(" ");
  const cases = [
    ["a b c d", "a b c d"], ["a b c d e", "a/d b/e c"], ["A B C D e f", "A/e B/f C D"], ["A B C x>A y>B z>C d", "A/x B/y C/z d"], ["A x>A y>x z>gone", "A/x y z"],
    ["x>B A B", "x/B A"], ["A B C d x>d", "A B C d/x"], ["A B C x>A y>B z>C D u>D v>D e", "A/x B/y C/z D/u/v e"],
  ];
  assert.deepEqual(cases.map(([members]) => [members, shards(members)]), cases);
  assert.equal(shards("A B x>A C", { A: "C" }), "A/x/C B");
});

test("a cluster's clients stand between its rows, or below a single row", () => {
  const two = clustered("c1 c2 m1/r1/r2 m2/r3", 1000);
  assert.deepEqual([mean(two.y("c1 c2")), gaps(two.y("c1 c2")), gaps(two.y("m1 r1"))], [mean(two.y("m1 r1")), [90], [216]]);
  assert.deepEqual([two.x("c1 r1 m1 r2 m2 r3"), two.room("c1 m1"), two.label("m1 r1")], [[73, 288, 430, 573, 858, 858], [145, 281], ["above", "below"]]);
  const one = clustered("c1 c2 m1 m2 m3", 600);
  assert.deepEqual([one.x("m1 m2 m3 c1 c2"), gaps(one.y("m1 c1 c2")), one.room("c1"), one.height], [[100, 300, 500, 150, 450], [90, 0], [296], 214]);
  assert.deepEqual([clustered("c", 600).height, clustered("m1", 600, { expectsClient: true }).height], [124, 214]);
  assert.deepEqual([1000, 340].map((width) => gaps(clustered("c m1/r1 m2/r2 m3/r3", width).y("m1 r1"))[0]), [126, 150]);
});

test("a cluster wraps where its shards get too narrow, and leaves room for keys", () => {
  const [plain, keyed] = [{}, { keys: KEYS }].map((room) => clustered("m1/r1/r2/r3 m2/r4", 170, room));
  assert.deepEqual([plain.x("m1 r1 r2 r3 m2"), gaps(plain.y("m1 r1 r2 r3 m2 r4"))], [[85, 43, 128, 43, 43], [126, 0, 90, 124, 126]]);
  assert.deepEqual([keyed.y("m1")[0] - plain.y("m1")[0], gaps(keyed.y("r2 r3 m2")), keyed.height - keyed.y("r4")[0]], [23, [113, 170], 85]);
  assert.equal(clustered("m1", 600, { keys: KEYS }).height, 147);
});

test("a cluster's sides are as wide as their columns, and stacked ones keep no place for a client", () => {
  const widths = (/** @type {string} */ names) => clustered(names, 930).panels.map((/** @type {any} */ { width }) => width);
  assert.deepEqual([widths("c1 c2 m1/r1 | m2/r2"), widths("c1 c2 m1 | m2")], [[600, 300], [600, 300]]);
  const heights = [[930, "m1 | m2"], [240, "m1 | m2"], [100, "m1"]].map(([width, names]) => clustered(String(names), Number(width), { expectsClient: true }).height);
  assert.deepEqual(heights, [214, 124 + 30 + 124, 214]);
});

test("a ring runs from its client through its proxy to a column of shards, whose labels are on the right", () => {
  const { x, y, label, room, height } = proxied("c p m1 m2 m3 m4", 600);
  assert.deepEqual([x("c p m1 m4"), gaps(y("m1 m2 m3 m4")), [mean(y("m1 m4")), ...y("c p")]], [[60, 210, 360, 360], [58, 58, 58], Array(3).fill(height / 2)]);
  assert.deepEqual([label("c p m1"), room("c p m1"), height], [["below", "below", "right"], [120, 166, 208], 238]);
  assert.deepEqual([proxied("c p m1", 300).x("c m1"), proxied("c p m1", 1000).x("m1"), proxied("c p m1", 600).height], [[38, 176], [700], 180]);
  const keys = ["1", "2"].map((digit) => ({ name: digit.repeat(20), state: "held" }));
  assert.deepEqual(gaps(proxied("c p m1 m2", 600, { m1: { keys } }).y("m1 m2")), [81]);
});

test("a pair of proxies has its labels outside, and a side without shards centers its columns", () => {
  const pair = proxied("c p1 p2 m1", 600);
  assert.deepEqual([pair.label("p1 p2"), gaps(pair.y("p1 p2")), mean(pair.y("p1 p2")) - pair.y("c")[0], Math.round(pair.height)], [["above", "below"], [104], 8, 273]);
  assert.deepEqual([gaps(proxied("c p1 p2 p3 m1", 600).y("p1 p2 p3")), proxied("c p", 600).x("c p"), proxied("c", 600).x("c"), proxied("c", 600).height], [[92, 92], [150, 450], [300], 98]);
  const { panels } = proxied("c p m1 | m2", 590);
  assert.deepEqual(panels.map((/** @type {any} */ { width, height }) => [Math.round(width), height]), [[380, 186], [180, 186]]);
});

test("a stack has a row for each replica, with its master in the middle of them", () => {
  const { x, y, label, room, height } = proxied("c p m1 r1 r11 m2 r2 s1 s2 s3", 1015);
  assert.deepEqual([gaps(y("r1 r11 r2")), y("m1 m2"), y("c")[0], label("m1 r1")], [[92, 92], [mean(y("r1 r11")), ...y("r2")], height / 2 - 14, ["below-right", "below-right"]]);
  assert.deepEqual([x("c p m1 r1"), room("m1"), x("s1 s2 s3"), y("s1 s2 s3")], [[80, 270, 460, 650], [180], [855, 960, 855], y("r1 r11 r2")]);
});

test("Sentinels stand beside a stack, in a spare column, or in rows below it", () => {
  const three = "c p m1 r1 s1 s2 s3";
  assert.deepEqual([700, 699].map((width) => gaps(proxied(three, width).y("s1 s2"))[0]), [92, 0]);
  const below = proxied(three, 240);
  assert.deepEqual([below.x("s1 s2 s3"), gaps(below.y("c s1 s2 s3")), below.room("s1"), below.height], [[60, 180, 60], [93, 0, 92], [116], 290]);
  const column = proxied("m1 m2 s1 s2", 400);
  assert.deepEqual([column.x("m1 s1 s2"), column.y("s1 s2"), column.room("m1 s1"), column.height], [[100, 300, 300], column.y("m1 m2"), [180, 200], 190]);
  assert.deepEqual([160, 159].map((width) => proxied("m1 s1", width).height), [98, 198]);
  assert.deepEqual([proxied("s1", 300).height, proxied("s1 s2", 300).height, proxied(three, 700).height], [98, 100, 282]);
  const widths = (/** @type {string} */ names) => proxied(names, 690).panels.map((/** @type {any} */ { width }) => Math.round(width));
  assert.deepEqual([widths("c p m1 | s1 s2 s3 s4"), widths("c p | m1 s1")], [[300, 360], [388, 272]]);
});
