// The tag of a named key.

import assert from "node:assert/strict";
import { test } from "node:test";
import { load, textsIn } from "./page.mjs";

const { describeTag, followedTags, tagElement, tagRows, tagWidth } = await load("key-tag.js");
const price = { master: { value: "11" }, old: { value: "10", ttl: 4, full_ttl: 10 }, empty: { value: null }, dead: null };
const frame = { time: 1, state: { followed: { price } } };

test("a copy is stale only beside a source that is known to differ", () => {
  const texts = (/** @type {string} */ source) => Object.keys(price).map((holder) => followedTags(frame, holder, { source, now: 1.5 }).map(describeTag).join());
  assert.deepEqual(texts("master"), ["price = 11", "price = 10 (stale, expires in 3.5 s)", "price (missing)", "price (not known)"]);
  assert.equal(texts("dead")[1], "price = 10 (expires in 3.5 s)");
});

test("an older recording, and a holder that isn't followed, have no tags", () => {
  assert.deepEqual([followedTags({ time: 0, state: {} }, "master"), followedTags(frame, "constructor")], [[], []]);
});

test("a tag fits its room, and keeps its value and its mark the longest", () => {
  const [tag] = followedTags(frame, "old", { source: "master" });
  const texts = (/** @type {number} */ room) => textsIn(tagElement(tag, { x: 0, y: 0, room }), "text").join(" ");
  const stages = new Set(Array.from({ length: 230 }, (_, step) => texts(300 - step).replace(/\w+…/, "…")));
  assert.deepEqual([...stages], ["price 10 4.0 s stale", "price 10 stale", "… 10 stale", "10 stale"]);
  for (let room = 90; room < 400; room += 7) assert.ok(tagWidth({ ...tag, name: "长".repeat(30), value: "<b>".repeat(14) }, room) <= room, `${room} px`);
});

test("tags wrap into rows", () => {
  const tags = ["a", "b", "c"].map((name) => ({ name, state: "held" }));
  assert.deepEqual(tagRows(tags, 2.9 * tagWidth(tags[0])).map((/** @type {any} */ row) => row.tags.length), [2, 1]);
});
