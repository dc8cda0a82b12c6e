// Which part of the replication stream each server has, and the readers of a typed key.

import assert from "node:assert/strict";
import { test } from "node:test";
import { draw, framesOf, load } from "./stage.mjs";

const { streamLanes } = await load("stream-lanes.js");

/** @type {(master: string, servers: Record<string, any[]>) => any} A server is [role, offset, keys, ...history]. */
const stateOf = (master, servers) => ({
  master, cuts: [], delays: [],
  nodes: Object.entries(servers).map(([name, [role, offset, keys]]) => ({ name, role, offset, keys, state: "running", follows: role === "master" ? "" : master, link: "up", behind: 0 })),
  histories: Object.fromEntries(Object.entries(servers).filter(([, each]) => each.length > 3).map(([name, each]) => [name, each.slice(3)])),
});
const BEHIND = [0, 100, 200].map((offset) => stateOf("m", { m: ["master", offset, 9, "A"], r: ["replica", Math.min(offset, 150), 9, "A"] }));
/** @type {(...later: any[]) => string[]} */
const lanesAfter = (...later) => streamLanes(framesOf(...BEHIND, ...later), 2 + later.length)
  .map((/** @type {any} */ { stretches, note }) => [...stretches.map((/** @type {any} */ each) => `${each.kind} ${each.since}-${each.until}`), note].filter(Boolean).join(", "));

test("a replica has the writes up to its offset", () => {
  assert.deepEqual(lanesAfter(), ["held 0-2", "held 0-1.5, missing 1.5-2, 50 B missing"]);
});

test("an idle master's pings are no writes", () => {
  assert.equal(lanesAfter(stateOf("m", { m: ["master", 214, 9, "A"], r: ["replica", 200, 9, "A"] }))[1], "held 0-2");
});

test("after a promotion, equal offsets are not the same writes", () => {
  const promoted = stateOf("r", { m: ["master", 200, 9, "A"], r: ["master", 200, 9, "B", "A", 150] });
  assert.deepEqual(lanesAfter(promoted), ["held 0-1.5, at risk 1.5-2, missing 2-3, 50 B not on the master", "held 0-1.5, held 2-3"]);
  assert.equal(lanesAfter(promoted, stateOf("r", { m: ["replica", 200, 9, "B"], r: ["master", 200, 9, "B", "A", 150] }))[0], "held 0-1.5, held 2-3");
});

test("an empty server has nothing, and nothing is claimed about a silent or unrelated one", () => {
  const replicaAs = (/** @type {any[]} */ ...r) => lanesAfter(stateOf("m", { m: ["master", 200, 9, "A"], r }))[1];
  assert.equal(replicaAs("replica", 0, 0, "C"), "missing 0-2, 200 B missing");
  assert.equal(replicaAs("replica", 0, 9, "C"), "has another replication ID");
  assert.equal(replicaAs("replica", 150, 9), "no answer");
});

test("a flushed replica has nothing, until it copies its master again", () => {
  const replicaAs = (/** @type {any[]} */ ...r) => stateOf("m", { m: ["master", 200, 9, "A"], r });
  const flushed = replicaAs("master", 191, 0, "B", "A", 150);
  assert.deepEqual(lanesAfter(flushed), ["held 0-2", "missing 0-2, 200 B missing"]);
  assert.equal(lanesAfter(flushed, replicaAs("replica", 200, 9, "A"))[1], "held 0-2");
});

test("a master's flush empties a replica's lane only once it gets there", () => {
  const flushed = stateOf("m", { m: ["master", 241, 0, "A"], r: ["replica", 150, 9, "A"] });
  assert.deepEqual(lanesAfter(flushed), ["", "at risk 0-1.5, 150 B not on the master"]);
  assert.deepEqual(lanesAfter(flushed, stateOf("m", { m: ["master", 300, 1, "A"], r: ["replica", 300, 1, "A"] })), ["held 3-4", "held 3-4"]);
});

test("the writes that a restarted master lost stay marked, also once its replica has copied it", () => {
  const restarted = (/** @type {number} */ keys, /** @type {number} */ offset, /** @type {any[]} */ r, lost = 9) =>
    ({ ...stateOf("m", { m: ["master", offset, keys, "B"], r }), loss: lost ? { caption: "", keys: lost } : undefined });
  const [empty, copied] = [restarted(0, 0, ["replica", 200, 9, "A"]), restarted(9, 100, ["replica", 100, 9, "B"])];
  assert.deepEqual(lanesAfter(empty), ["missing 0-2, 200 B missing", "at risk 0-2, 200 B not on the master"]);
  assert.deepEqual(lanesAfter(empty, copied), Array(2).fill("missing 0-2, held 3-4, 200 B missing"));
  assert.deepEqual(lanesAfter(copied), Array(2).fill("missing 0-2, held 2-3, 200 B missing"));
  // If its files brought back some or all of the keys, offsets can't tell which writes those are.
  for (const lost of [0, 1]) assert.deepEqual(lanesAfter(restarted(9, 100, ["replica", 100, 9, "B"], lost)), ["held 2-3", "held 2-3"]);
});

test("an older recording has no lanes", () => {
  assert.deepEqual(streamLanes(framesOf({ ...BEHIND[0], histories: undefined }), 0), []);
});

test("a reader shows the reply that it got, even once its replica has caught up", async () => {
  const state = { ...BEHIND[0], followed: { k: { m: { value: "11" }, r: { value: "11" } } }, reads: { r: { value: "10" } } };
  const { picture } = await draw("replication", { frames: framesOf(state) });
  const tags = picture.nodes.flatMap((/** @type {any} */ { name, keys }) => keys.map((/** @type {any} */ tag) => `${name} ${tag.value} ${tag.state}`));
  assert.deepEqual(tags, ["m 11 held", "r 11 held", "client of r 10 stale"]);
});
