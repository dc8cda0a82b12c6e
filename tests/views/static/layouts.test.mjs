// Where nodes stand: centered, evenly spaced, in the order of a request, and inside their picture.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertNear, assertRising, load } from "./stage.mjs";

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
/** @type {(...values: number[]) => void} Places are rounded, so they may differ a little. */
const assertSame = (...values) => values.forEach((value) => assertNear(value, values[0], 1));
/** @type {(values: number[]) => void} */
function assertEven(values) {
  assertRising(...values);
  assertSame(...gaps(values));
}
const panelWidths = (/** @type {any} */ { panels }) => panels.map((/** @type {any} */ { width }) => width);

test("on a phone, the two racks of a split stack leave room for a caption and the buttons", () => {
  assert.ok(proxied("c p1 m1 s1 | p2 r1 s2 s3", 334).height < 450);
  assert.deepEqual(proxied(RACKS, 334).label("m1 r3"), ["right", "right"]);
});

test("on a phone, a stale key's tag has room for its name", async () => {
  const { tagWidth } = await load("key-tag.js");
  const tag = { name: "color", value: "red", state: "stale" };
  assert.equal(tagWidth(tag, proxied("c p m1 m2 m3", 334, { m2: { keys: [tag] } }).room("m2")[0]), tagWidth(tag));
});

test("in every layout and at every width, nodes and their labels stay inside their side, and nodes don't touch", () => {
  const labs = [
    [tiered, ["c m r1 r2 s1 s2 s3", "c m s1 | r1 r2 s2 s3", "c1 c2 m1 m2 r1 r2 r3 r4", "c | m r1 | r2 s1"]],
    [proxied, ["c p m1 m2 m3", "c p1 p2 m1 r1 m2 r2 s1 s2 s3", "c p1 m1 s1 | p2 r1 m2 r2 s2 s3", "c p m1 | m2", "c p m1 r1 | s1 s2 s3", "c p1 m1 s1 | p2 r1 s2 s3", "c p1 p2 m1 r1 s1 s2 s3", RACKS]],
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
  const [beside, stacked] = [60, 120].map((unitMin) => arrangeSides([1, 2], 330, unitMin, (/** @type {number} */ index) => 50 + 20 * index));
  const [[left, right], [top, bottom]] = [beside.panels, stacked.panels];
  assert.deepEqual([left.x, right.x + right.width, right.width / left.width, left.height, right.height], [0, 330, 2, 70, 70]);
  assert.deepEqual([top.width, bottom.width, top.height, bottom.y + 70], [330, 330, 50, stacked.height]);
  assert.ok(left.width < right.x && top.height < bottom.y);
  const nodes = nodesOf("c1 c2 m1 m2 m3");
  const cuts = ["c1", "c2", "m3"].flatMap((a) => ["m1", "m2", "m3"].filter((b) => b !== a).map((b) => [a, b]));
  assert.deepEqual(sidesOf(nodes, cuts), [["c1", "c2"], ["m3"], ["m1", "m2"]]);
});

test("stretching moves nodes and sides alike, unless the layout is exact", () => {
  const layout = { places: new Map([["a", { x: 5, y: 100 }]]), panels: [{ y: 50, height: 100 }], height: 200 };
  const { places, panels: [panel], height } = stretched(layout, 900);
  assertRising(layout.height, height);
  assertSame(height, 2 * places.get("a").y, 4 * panel.y, 2 * panel.height);
  assert.deepEqual([places.get("a").x, stretched(layout, 340).height, stretched({ ...layout, isExact: true }, 900).height], [5, 200, 200]);
});

test("on a wide screen, the master stands under the middle Sentinel, between the client and its replicas", () => {
  const { x, y, room, label } = tiered("c m r1 r2 s1 s2 s3", 900);
  assertEven(x("s1 s2 s3"));
  assertSame(...x("m s2"), 900 / 2);
  assertRising(...x("c m r1"));
  assertRising(...y("s2 r1 r2"));
  assertSame(mean(y("r1 r2")), ...y("c m"));
  assert.deepEqual(label("s1 c m r1"), ["above", "below", "below", "right"]);
  assert.ok(room("s1")[0] <= gaps(x("s1 s2"))[0] && room("c")[0] <= 2 * x("c")[0] && room("r1")[0] < 900 - x("r1")[0]);
  assertEven(tiered("m s1 s2 s3 s4", 600).x("s1 s2 s3 s4"));
});

test("other columns are spread evenly, and a side without them centers its replicas", () => {
  for (const names of ["c m", "c p m", "c p m r1"]) assertEven(tiered(names, 1000).x(names));
  assertSame(mean(tiered("c m", 1000).x("c m")), 1000 / 2);
  assertSame(...tiered("r1 r2", 600).x("r1 r2"));
  assertRising(600 / 3, ...tiered("r1 r2", 600).x("r1"), 600 / 2); // its label is on the right
  assertEven(tiered("c m r1 | r2", 700).x("c m r1")); // a centered master would be too close to its replica
  const { x, panels: [, second] } = tiered("r9 | c m s1", 930);
  assertSame(mean(x("c m")), ...x("s1"), second.x + second.width / 2);
});

test("a picture grows with its longest column, and keys move the replicas apart", () => {
  const [clients, replicas, keyed] = [tiered("c1 c2 c3 m", 900), tiered("m r1 r2 r3 r4", 900), tiered("m r1 r2 r3 r4", 900, { m: { keys: KEYS } })];
  for (const column of [clients.y("c1 c2 c3"), replicas.y("r1 r2 r3 r4"), keyed.y("r1 r2 r3 r4")]) assertEven(column);
  assertRising(tiered("c m", 900).height, clients.height);
  assertRising(gaps(replicas.y("r1 r2"))[0], gaps(keyed.y("r1 r2"))[0]);
  assertRising(replicas.height, keyed.height);
});

test("on a phone, each tier has its rows, and a failover adds none", () => {
  const { x, y, label } = tiered("c m r1 r2 r3 r4 s1 s2", 300);
  for (const row of ["s1 s2", "c m", "r1 r2 r3"]) {
    assertEven(x(row));
    assertSame(...y(row));
  }
  assertRising(...y("s1 m r1 r4"));
  assertSame(mean(x("s1 s2")), ...x("m r2 r4"), 300 / 2);
  assert.deepEqual(label("s1 c m r1"), ["above", "below", "right", "below"]);
  const failedOver = tiered("m1 m2 r1", 300, { m1: { state: "down" }, m2: { state: "running" } });
  assertRising(...failedOver.y("m2 m1"));
  assertSame(...failedOver.y("m1 r1"));
  assert.deepEqual([tiered("c1 c2 m", 300).label("c1 c2"), tiered("c r1", 300).label("c")], [["above", "below"], ["below"]]);
  assertRising(tiered("m r1", 300).height, tiered("m r1", 300, { r1: { keys: KEYS } }).height);
  assert.deepEqual([400, 700].map((width) => tiered("m r1", width).label("r1")[0]), ["below", "right"]);
});

test("a link passes a node on the side without its label, and only if it runs mostly sideways", () => {
  /** @type {(obstacle: any[], end?: number[]) => number} */
  const bend = ([x, y, label = "below"], [endX, endY] = [500, 100]) => detourOf("a", "b", new Map([["a", { x: 100, y: 100 }], ["b", { x: endX, y: endY }], ["c", { x, y, label }]]));
  assertRising(bend([140, 100]), bend([300, 100]), bend([300, 110]), 0, bend([300, 100, "above"]), bend([460, 100, "above"]));
  assert.deepEqual([[300, 150], [110, 100], [490, 100]].map((obstacle) => bend(obstacle)), [0, 0, 0]);
  assertRising(bend([300, 200], [500, 300]), 0, bend([300, 30], [500, -40]));
  assert.deepEqual([bend([300, 300], [500, 500]), detourOf("a", "b", new Map([["a", {}]]))], [0, 0]);
});

test("a client's messages to a promoted replica keep clear of the old master", async () => {
  const [{ routeBetween }, { compactLayout }] = [await load("network-nodes.js"), await load("replication-model.js")];
  const nodes = [["client", "client"], ["old", "master"], ["upper", "replica"], ["lower", "replica"]].map(([name, role]) => ({ name, role }));
  for (const width of [600, 740, 1000]) {
    const tall = tiers(nodes, sidesOf(nodes, []), width);
    for (const { places } of [tall, stretched(tall, width), compactLayout(nodes, [])(width)]) {
      for (const heir of ["upper", "lower"]) {
        const route = routeBetween(places.get("client"), places.get(heir), detourOf("client", heir, places), 5);
        const { x, y } = places.get("old");
        const nearest = Math.min(...Array.from({ length: 101 }, (_, step) => Math.hypot(route(step / 100).x - x, route(step / 100).y - y)));
        assert.ok(nearest > 40, `${nearest} px on the way to ${heir}, at a width of ${width}`);
      }
    }
  }
});

test("without Sentinels, the replication picture drops their row, except where sides are stacked", () => {
  const compact = (/** @type {string} */ names, width = 800, changes = {}, cuts = /** @type {string[][]} */ ([])) => readable(compactLayout(nodesOf(names, changes), cuts)(width));
  const keyed = { m: { keys: KEYS } };
  assertRising(...["c m r1", "c m r1 r2", "c m r1 r2 r3 r4"].map((names) => compact(names).height));
  for (const names of ["c m r1", "c m r1 r2 r3 r4"]) {
    assertRising(compact(names).height, compact(names, 800, keyed).height);
    assertRising(compact(names).height, tiered(names, 800).height);
  }
  assertSame(...compact("c m r1 r2").y("m"), compact("c m r1 r2").height / 2);
  assert.equal(compact("c m r1", 400).height, tiered("c m r1", 400).height);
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
  assertSame(mean(two.y("c1 c2")), mean(two.y("m1 r1")));
  assertRising(...two.y("m1 c1 c2 r1"));
  assertRising(...two.x("c1 r1 m1 r2 m2"));
  assertSame(...two.x("m2 r3"));
  assert.deepEqual(two.label("m1 r1"), ["above", "below"]);
  const one = clustered("c1 c2 m1 m2 m3", 600);
  assertEven(one.x("m1 m2 m3"));
  assertSame(mean(one.x("c1 c2")), ...one.x("m2"), 600 / 2);
  assertRising(...one.y("m1 c1"));
  assertSame(...one.y("c1 c2"));
  assertRising(clustered("c", 600).height, one.height);
  assertSame(clustered("m1", 600, { expectsClient: true }).height, one.height);
});

test("a cluster wraps where its shards get too narrow, and leaves room for keys", () => {
  const [plain, keyed] = [{}, { keys: KEYS }].map((room) => clustered("m1/r1/r2/r3 m2/r4", 170, room));
  assertEven(plain.x("r1 m1 r2"));
  assertRising(...plain.y("m1 r1 r3 m2 r4"));
  assertSame(...plain.y("r1 r2"));
  assertRising(...plain.y("m1"), ...keyed.y("m1"));
  for (const pair of ["r2 r3", "r3 m2"]) assertRising(...gaps(plain.y(pair)), ...gaps(keyed.y(pair)));
  assertRising(clustered("m1", 600).height, clustered("m1", 600, { keys: KEYS }).height);
});

test("a cluster's sides are as wide as their columns, and stacked ones keep no place for a client", () => {
  for (const names of ["c1 c2 m1/r1 | m2/r2", "c1 c2 m1 | m2"]) {
    const [first, second] = panelWidths(clustered(names, 930));
    assertSame(first, 2 * second);
  }
  /** @type {(width: number) => number[]} */
  const heights = (width) => [false, true].map((expectsClient) => clustered("m1 | m2", width, { expectsClient }).height);
  assertRising(...heights(930));
  assertSame(...heights(240));
});

test("a ring runs from its client through its proxy to a column of shards, whose labels are on the right", () => {
  const { x, y, label, room, height } = proxied("c p m1 m2 m3 m4", 600);
  assertEven(x("c p m1"));
  assertEven(y("m1 m2 m3 m4"));
  assertSame(...x("m1 m4"));
  assertSame(mean(y("m1 m4")), ...y("c p"), height / 2);
  assert.deepEqual(label("c p m1"), ["below", "below", "right"]);
  assertRising(room("m1")[0], 600 - x("m1")[0]);
  const keys = ["1", "2"].map((digit) => ({ name: digit.repeat(20), state: "held" }));
  assertRising(...gaps(y("m1 m2")), ...gaps(proxied("c p m1 m2", 600, { m1: { keys } }).y("m1 m2")));
});

test("a pair of proxies has its labels outside, and a side without shards centers its columns", () => {
  const pair = proxied("c p1 p2 m1", 600);
  assert.deepEqual(pair.label("p1 p2"), ["above", "below"]);
  assertRising(...pair.y("p1 c p2"));
  assertEven(proxied("c p1 p2 p3 m1", 600).y("p1 p2 p3"));
  assertSame(mean(proxied("c p", 600).x("c p")), ...proxied("c", 600).x("c"), 600 / 2);
  assertRising(...panelWidths(proxied("c p m1 | m2", 590)).toReversed());
});

test("a stack has a row for each replica, with its master in the middle of them", () => {
  const { x, y, label } = proxied("c p m1 r1 r11 m2 r2 s1 s2 s3", 1015);
  assertEven(y("r1 r11 r2"));
  assertEven(x("c p m1 r1"));
  assertRising(...x("r1 s1 s2"));
  assert.deepEqual([y("m1 m2"), label("m1 r1")], [[mean(y("r1 r11")), ...y("r2")], ["below-right", "below-right"]]);
});

test("Sentinels stand beside a stack, or in rows below it", () => {
  const [wide, medium, narrow] = [900, 600, 240].map((width) => proxied("c p m1 r1 s1 s2 s3", width));
  assertEven(wide.y("s1 s2 s3"));
  assertEven(medium.x("s1 s2 s3"));
  assertSame(...medium.y("s1 s2 s3"));
  assertRising(...narrow.y("c s2 s3"));
  assertSame(mean(narrow.x("s1 s2")), 240 / 2);
  assertRising(...panelWidths(proxied("c p | s1 s2 s3 s4", 690)));
});
