// The cluster's view.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { changed, each, event, lines, mount } from "./stage.mjs";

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
