// The cluster's view.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import {
  assertLegible,
  assertNear,
  assertRising,
  boxOf,
  changed,
  each,
  event,
  lines,
  mount,
  numbersIn,
} from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */
const KILLED = { state: "killed" };
const SHARES = [
  [0, 99, "a"],
  [100, 16383, "b"],
];
const MEMBERS = [
  ["a", "", 100],
  ["b", "", 16284],
  ["a2", "a", 0],
].map(([name, master, slots]) => ({
  name,
  master,
  slots,
  role: master ? "replica" : "master",
  state: "running",
  ok: true,
  keys: 2,
  epoch: 1,
  suspected_by: [],
  failed_by: [],
}));
/** @type {Helper} */
const cluster = (rest) => ({
  nodes: MEMBERS,
  shares: SHARES,
  voters: ["a", "b"],
  cuts: [],
  delays: [],
  ...rest,
});

test("a cluster labels each fault, one of several cuts, and a milestone once", async () => {
  const events = [
    event(-1, "a", "kill"),
    event(0, "a", "cut"),
    event(0, "b", "cut"),
    event(1, "a", "kill"),
    event(1.5, "a", "kill"),
    event(2, "b", "failed", "a"),
    event(4, "a2", "failed", "a"),
    event(5, "b", "other"),
    event(9, "a", "start"),
    event(10, "a", "stop"),
  ];
  const { run } = await mount("cluster", [cluster(), cluster()], { times: [0, 9], events });
  deepEqual(lines(run.marks, "tone", "label"), [
    "red cut a",
    "red kill a",
    "red kill a",
    "ink b declares it down",
    "teal start a",
  ]);
});

test("a resharding is labeled once, as a drain if it empties its source", () =>
  each(
    [
      [null, null, "migrating", "a", ["MIGRATING"]],
      [null, null, "resharded", "b", ["slots to b"]],
      [null, { state: "done", ended: 4 }, "resharded", "b", []],
      [null, { state: "done", ended: 3 }, "resharded", "b", ["slots to b"]],
      [null, { total: 101 }, "migrating", "a", ["drain a"]],
      [null, {}, "migrating", "a", ["slots to b"]],
      [null, {}, "resharded", "b", []],
      [{}, {}, "migrating", "a", []],
      [{ moved: 9 }, {}, "migrating", "a", ["slots to b"]],
      [{ target: "a" }, {}, "migrating", "a", ["slots to b"]],
    ],
    async (before, job, kind, node, labels) => {
      const states = [before, job].map((it) =>
        cluster({
          resharding: it && {
            state: "running",
            source: "a",
            target: "b",
            total: 10,
            moved: 0,
            ...it,
          },
        }),
      );
      deepEqual(
        lines(
          (
            await mount("cluster", states, {
              times: [0, 5],
              index: 0,
              events: [event(5, node, kind)],
            })
          ).run.marks,
          "label",
        ),
        labels,
      );
    },
  ));

test("an election hides its requests to replicas, and makes the votes last", async () => {
  const rows = [
    ["a2", "vote", "AUTH_REQUEST"],
    ["b", "vote", "AUTH_REQUEST"],
    ["a2", "vote", "AUTH_ACK"],
    ["a2", "gossip", "AUTH_REQUEST"],
    ["a2", "gossip", "AUTH_ACK"],
  ].map((row) => [1, "a", ...row, "", "", 0]);
  const { traffic } = await mount("cluster", [cluster(), cluster()], {
    index: 0,
    meta: { traffic0: rows },
  });
  deepEqual(traffic.meta.traffic0, [rows[1], rows[2].with(7, 1), rows[3], rows[4]]);
});

test("a cluster shows a verdict that came after its frame, and each step of an election in turn", () =>
  each(
    [
      [[event(1.1, "b", "failed", "a"), event(1.1, "a2", "failed", "a")], 1.2, "a"],
      [[event(0.95, "b", "failed", "a"), event(0.95, "a2", "failed", "a")], 1.2, ""],
      [[event(1.1, "b", "other", "a"), event(1.1, "a2", "other", "a")], 1.2, ""],
      [[event(1, "a2", "election")], 1.2, "a2"],
      [[event(1, "a2", "election")], 1.4, ""],
      [[event(1, "b", "vote")], 1.02, ""],
      [[event(1, "b", "vote")], 1.04, "b"],
    ],
    async (events, now, affected) => {
      const states = [cluster(), cluster({ nodes: changed(MEMBERS, { a: KILLED }) })];
      const looks = async (/** @type {any[]} */ given) =>
        (await mount("cluster", states, { events: given, now })).picture.nodes;
      const [before, after] = [await looks([]), await looks(events)];
      equal(
        lines(
          after.filter((node, at) => JSON.stringify(node) !== JSON.stringify(before[at])),
          "name",
        ).join(),
        affected,
      );
    },
  ));

test("a cluster has a client once one has sent a command, unless the cluster is new", () =>
  each(
    [
      ["client", SHARES, true],
      ["a", SHARES, false],
      ["client", [], false],
    ],
    async (source, shares, hasClient) => {
      const view = await mount("cluster", [cluster({ shares }), cluster()], {
        meta: { traffic0: [[0, source, "b", "request", "GET k", "", "", 0]] },
      });
      equal(Boolean(view.node("client")), hasClient);
    },
  ));

test("a fault of a replica or of its link says so", () =>
  each(
    [
      [event(0.5, "a2", "stop"), "stop replica a2"],
      [event(0.5, "a", "stop"), "stop a"],
      [event(0.5, "", "cut", "a -> a2"), "replica cut off"],
      [event(0.5, "", "cut", "b -> a2"), "cut"],
    ],
    async (fault, label) => {
      const { run } = await mount("cluster", [cluster(), cluster()], { events: [fault] });
      deepEqual(lines(run.marks, "label"), [label]);
    },
  ));

test("a key leads to its slot and to that slot's owner", async () => {
  const served = { time: 0, node: "a", key: "k", slot: 7 };
  const { node, picture } = await mount("cluster", [cluster({ served })], {
    meta: { traffic0: [[0, "client", "a", "request", "GET k", "", "", 0]] },
  });
  deepEqual([node("client").status, node("a").status], ["k hashes to slot 7", "owns slot 7"]);
  ok(lines(picture.links, "a", "b").includes("client a"));
});

test("a simple opening can omit the slot bars, and the gossip's links unless they have a fault", async () => {
  const meta = { opening: { omit: ["slots", "routine"] } };
  await each(
    [
      ["explored", {}, "", ["a a2", "a b"]],
      ["simple", {}, "none", ["a a2"]],
      ["simple", { cuts: [["a", "b"]] }, "none", ["a a2", "a b"]],
      ["simple", { delays: [["a", "b", 1]] }, "none", ["a a2", "a b"]],
    ],
    async (opening, faults, display, links) => {
      const view = await mount("cluster", [cluster(faults)], { meta });
      view.stage.dataset.opening = opening;
      view.seek(0);
      deepEqual(
        [view.one(".rl-slots").style.display, lines(view.picture.links, "a", "b")],
        [display, links],
      );
    },
  );
});

const QUARTERS = [
  [0, 4095, "a"],
  [4096, 16383, "b"],
];
const CLIENT = { table: [[0, 8191, "a"]], acknowledged: 0, failed: 0 };

/** @type {Helper} Draws legible slot bars. `shareOf` says how far along them a position is. */
async function barsFor(changes, width = 900, later = {}) {
  const view = await mount("cluster", [cluster({ shares: QUARTERS, ...changes }), cluster(later)], {
    width,
    index: 0,
  });
  const element = view.one(".rl-slots");
  assertLegible(element);
  const track = boxOf(view.one(".rl-slots > .rl-slots-track"));
  return {
    view,
    track,
    height: Number(element.getAttribute("height")),
    description: element.getAttribute("aria-label"),
    shareOf: (/** @type {number} */ x) =>
      Math.round((100 * (x - track.left)) / track.width) / 100 + 0,
    pointers: view.all(".rl-slots > path"),
  };
}

test("a master's slots are its share of the bar, with as much of a label as fits", () =>
  each([[900], [330]], async (width) => {
    const shares = [
      [0, 12287, "a"],
      [12288, 13106, "b"],
      [13107, 13107, "b"],
    ];
    const { view, shareOf, description } = await barsFor({ shares }, width);
    const boxes = view.all(".rl-slots-owned rect").map(boxOf);
    deepEqual(
      boxes.map((/** @type {any} */ { left }) => shareOf(left)),
      [0, 0.75, 0.8],
    );
    assertNear(boxes[0].right, boxes[1].left);
    ok(boxes[2].width >= 1);
    deepEqual(view.texts(".rl-slots-owned text"), ["a · 0–12287", "b"]);
    match(description, /^a serves slots 0 to 12287\. .*\. 3,276 slots without an owner$/);
    const first = view.one(".rl-slots-owned");
    ok(view.seek(0).one(".rl-slots-owned") === first);
  }));

test("a dead master's slots fade, and say why", async () => {
  const { view, description } = await barsFor({
    nodes: changed(MEMBERS, { a: { state: "paused" } }),
  });
  deepEqual(view.texts(".rl-slots-out text"), ["a · frozen"]);
  match(description, /^a owns slots 0 to 4095, but doesn't answer\. b serves slots 4096 to 16383$/);
});

test("the client's map is a second bar, in which stale slots are framed", async () => {
  const { view, shareOf, track, height, description } = await barsFor({ client: CLIENT });
  const stale = view.all(".rl-stale").map(boxOf);
  deepEqual(
    stale.map((/** @type {any} */ box) => [
      shareOf(box.left),
      shareOf(box.right),
      box.top > track.bottom,
    ]),
    [[0.25, 0.5, true]],
  );
  match(description, /4,096 slots out of date in the client's map$/);
  equal((await barsFor({}, 900, { client: CLIENT })).height, height);
  assertRising((await barsFor({})).height, height);
  const nodes = changed(MEMBERS, { b: { state: "not followed" } });
  await each(
    [
      [4095, 4],
      [4096, 3],
    ],
    async (last, count) => {
      const bars = await barsFor({ nodes, client: { ...CLIENT, table: [[0, last, "a"]] } });
      equal(bars.view.all(".rl-slots-owned").length, count);
    },
  );
});

test("pointers mark open slots and the latest key", async () => {
  const { pointers, shareOf } = await barsFor({
    redirect: { key: "city", slot: 4096, node: "a", owner: "b" },
    moving: [[8192, "b", "a"]],
  });
  deepEqual(
    pointers.map((/** @type {any} */ path) => [path.textContent, shareOf(numbersIn(path)[0])]),
    [
      ["Slot 8192 is migrating from b to a", 0.5],
      ["city", 0.25],
    ],
  );
});

test("a followed key's tag stands on its slot, with no heading in between", () =>
  each([[900], [330]], async (width) => {
    const { view, shareOf, track, pointers, description } = await barsFor(
      { key_slots: { k: 4096, far: 12288 }, client: CLIENT },
      width,
    );
    const tags = view.all(".rl-slots .rl-key-box").map(boxOf);
    deepEqual(
      tags.map((/** @type {any} */ { x }) => shareOf(x)),
      [0.25, 0.75],
    );
    deepEqual(
      pointers.map((/** @type {any} */ path) => shareOf(numbersIn(path)[0])),
      [0.25, 0.75],
    );
    const heading = boxOf(view.find("Slot owners"));
    ok(
      tags[0].bottom <= track.top && (heading.bottom <= tags[0].top || heading.right < track.left),
    );
    match(description, /k \(slot 4096\)\. far \(slot 12288\)/);
  }));

test("a gauge fills as slots move, with its words where there is room", () =>
  each(
    [
      [900, 4, "start"],
      [900, 12, "end"],
      [330, 16, "end"],
    ],
    async (width, moved, anchor) => {
      const { view, shareOf, track, height } = await barsFor(
        { resharding: { state: "running", target: "b", moved, total: 16 } },
        width,
      );
      const words = view.find(`${moved} of 16 to b`);
      const filled = boxOf(words.parentNode.firstChild);
      deepEqual(
        [shareOf(filled.left), shareOf(filled.right), words.getAttribute("text-anchor")],
        [0, moved / 16, anchor],
      );
      assertRising(filled.bottom, track.top);
      equal((await barsFor({}, width, { resharding: {} })).height, height);
    },
  ));

test("a cluster that is built keeps a picture of each stage that it has completed", () =>
  each([[340], [900]], async (width) => {
    /** @type {Helper} */
    const spare = (name) => ({ [name]: { master: "", slots: 0, role: "master" } });
    const empty = {
      nodes: changed(MEMBERS, { ...spare("a"), ...spare("b"), ...spare("a2") }),
      shares: [],
    };
    const states = [
      cluster({ ...empty, peers: { a: [], b: [], a2: [] } }),
      cluster({ ...empty, peers: { a: ["b"], b: ["a"], a2: [] } }),
      cluster(empty),
      cluster({ nodes: changed(MEMBERS, spare("a2")) }),
      cluster(),
    ];
    const view = await mount("cluster", states, { width, times: [0, 1, 2, 3, 600] });
    const shown = () =>
      view.all(".rl-stage-sketch").filter(({ style }) => style.display !== "none");
    const counted = ["path", "circle:not([data-tone=muted])"];
    deepEqual(
      shown().map((sketch) => [
        sketch.textContent,
        ...counted.map((part) => sketch.querySelectorAll(part).length),
      ]),
      [
        ["strangers", 0, 0],
        ["introduced", 3, 0],
        ["slots split", 3, 2],
        ["with replicas", 1, 3],
      ],
    );
    const xs = shown().map((sketch) => numbersIn(sketch, "transform")[0]);
    assertRising(0, ...xs.flatMap((x) => [x - 35, x + 35]), width);
    view.seek(1);
    equal(shown().length, 1);
    equal((await mount("cluster", [cluster(), cluster()])).run.chart, undefined);
  }));
