// The views of a proxy and of the stack.

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { boxOf, assertNear, assertRising, event, lines, mount } from "./stage.mjs";

/** @type {import("./stage.mjs").Helper} */
const span = (since, outcome, rest) => ({
  writer: "write-1",
  since,
  until: since + 0.1,
  outcome,
  count: 1,
  node: "",
  detail: "",
  found: null,
  ...rest,
});
const UP = { state: "running", rate: 10 };
const POOL = {
  cuts: [],
  delays: [],
  answered: 100,
  missed: 30,
  failed: 5,
  distribution: "ketama",
  proxies: [{ ...UP, name: "p", clients: 4, connections: 2, ejections: 0 }],
  shards: [
    { ...UP, name: "a", keys: 3, ejected: [], share: 1 },
    { ...UP, name: "b", keys: 3, ejected: [], share: 0 },
  ],
};

test("a proxy's bars stack each interval's hits, misses and errors", async () => {
  const loads = [
    {
      kind: "get",
      buckets: [
        [0, 9, [], 0],
        [1, 40, [], 10],
        [2, 19, [[0, 1]], 0],
      ],
    },
    { kind: "set", buckets: [[1, 99, [], 0]] },
  ];
  const writes = [
    span(2, "acknowledged", { writer: "late" }),
    span(1, "acknowledged", { writer: "early" }),
  ];
  const view = await mount("proxy", [POOL, POOL], {
    times: [1, 3],
    meta: { bucket: 1, errors: ["timeout"], loads, writes },
  });
  const bars = view.titled("succeeded");
  deepEqual(lines(bars, "textContent"), [
    "0.0 s: 30 succeeded, 10 missed, 0 failed",
    "1.0 s: 19 succeeded, 0 missed, 1 failed · timeout",
  ]);
  const [hits, misses, , errors] = bars.flatMap((bar) => [...bar.children].slice(1)).map(boxOf);
  for (const [actual, expected] of [
    [hits.height, 3 * misses.height],
    [misses.bottom, hits.top],
  ])
    assertNear(actual, expected);
  assertRising(hits.left, hits.right, errors.left);
  assertRising(hits.height / 30, errors.height, hits.height); // a single error is enlarged
  deepEqual(lines(view.run.spans, "since", "writer"), ["1 #1", "2 #2"]);
});

test("a proxy's timeline names the stack's own events", async () => {
  const events = [
    event(-1, "a", "kill"),
    event(0, "p", "hold"),
    event(1, "p", "reload"),
    event(2, "s", "+odown"),
    event(3, "s", "+sdown"),
    event(3, "p", "reload"),
    event(6, "p", "reload"),
    event(9, "a", "kill"),
    event(10, "a", "start"),
  ];
  const view = await mount("proxy", [POOL, POOL], { times: [0, 9], events, meta: { bucket: 1 } });
  deepEqual(
    [lines(view.run.marks, "tone", "label"), view.run.chart],
    [
      ["amber IP to p", "teal reload", "violet +odown", "teal", "teal reload", "red kill a"],
      undefined,
    ],
  );
});
