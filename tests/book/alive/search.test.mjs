// What the search finds in a small book, in which order, and with which excerpt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findPackages, fresh } from "./modules.mjs";

findPackages();
const { createSearch, inEnglish } = await fresh("search-engine.mjs");

const LISTS = {
  stopWords: ["the", "a", "is", "how", "to", "in", "get", "的"],
  synonyms: [["replica", "slave"], ["expire", "timeout"], ["split brain", "partition"], ["主库", "主节点"], ["从库", "follower"]],
  english: { 主节点: "master", 故障转移: "failover" },
};
/** @type {(book: Record<string, string | object | object[]>) => (query: string) => any[]} A page is a text, a section or several. */
const searchIn = (book) => createSearch({
  ...LISTS,
  sections: Object.entries(book).flatMap(([page, content]) => [content].flat().map((section) =>
    ({ page, anchor: "", pageTitle: "", title: "", text: "", terms: "", code: "", ...(typeof section === "string" ? { text: section } : section) }))),
});
/** @type {(book: Parameters<typeof searchIn>[0], expected: Record<string, string>) => void} The pages for each query, in order. */
function finds(book, expected) {
  const search = searchIn(book);
  assert.deepEqual(Object.fromEntries(Object.keys(expected).map((query) => [query, search(query).map(({ page }) => page).join(" ")])), expected);
}
/** @type {(section: string | object, query: string) => string} */
const excerpt = (section, query) => searchIn({ section })(query)[0].excerpt.map((/** @type {any} */ { text, isMatch }) => (isMatch ? `[${text}]` : text)).join("");

test("a word finds its other forms, and a name also its parts", () => {
  finds({ slots: "Moving 16,384 slots", option: "min-replicas-to-write", io: "A node's I/O" }, {
    slot: "slots", "moves ": "slots", 16384: "slots", ｓｌｏｔ: "slots", "io ": "io", node: "io", write: "option", min_replicas_to_write: "option", "": "", "zebra ": "",
  });
});

test("a word in capitals is a command if the book has it, and stop words count only as commands", () => {
  finds({ verb: "Keys move and moved. They expire, expire. How to get the key", reply: "MOVED GET EXPIRE", other: "timeout getter" }, {
    MOVED: "reply", "moved ": "verb reply", "KEYS ": "verb", "GET ": "reply", "get ": "", "the key": "verb", "key get": "verb", EXPIRE: "reply",
    "TIMEOUT ": "other verb", "HOW TO GET KEYS": "verb", "the ": "", a: "", "MOVED EXPIRE": "reply",
  });
  finds({ verb: "wait", command: "WAIT WAIT" }, { "wait ": "command verb" });
  finds({ synonym: "timeout", command: "EXPIRE" }, { EXPIRE: "command synonym" });
});

test("a word as it was typed outranks the rest of its stem, and a plural is the same word", () => {
  finds({ stem: "monitor monitor", typed: "Monitoring x" }, { monitoring: "typed stem", "monitor ": "stem typed", "monitors ": "stem typed", "monitored ": "stem typed" });
  finds({ plural: "locks locks", singular: "lock x" }, { lock: "plural singular" });
});

test("a result says which typos were corrected", () => {
  const search = searchIn({ page: "fallback cluster" });
  assert.deepEqual(["Falback cluster", "fallbacks clus"].map((query) => search(query)[0].corrections), [[{ typed: "Falback", word: "fallback" }], []]);
});

test("a folded answer is found, but not shown", () => {
  assert.equal(excerpt({ title: "Why?", text: "The quorum.", isAnswer: true }, "quorum"), "");
});

test("a synonym ranks below the word itself", () => {
  finds({ slave: "slave", replica: "replica", split: "split", partition: "partition", brain: "split brain" }, {
    replica: "replica slave", slave: "slave replica", partition: "partition brain", "split brain": "brain partition split",
  });
});

test("only the last word is completed, and only if it is unfinished", () => {
  finds({ sentinel: "sentinel", sent: "sent", theory: "theory" }, { senti: "sentinel", "sen ": "", sent: "sent", "sen theory": "theory", the: "theory", "sent the": "sent" });
  const words = [..."bcdfghjkl"].map((letter) => `pre${letter}`);
  const found = searchIn(Object.fromEntries(words.map((word, at) => [word, at ? `${word} ${word}` : word])))("pre");
  assert.deepEqual(found.map(({ page }) => page).sort(), words.slice(1));
});

test("a typo finds the closest word, and of two the more common one", () => {
  finds({ cluster: "cluster", sentinel: "sentinel", rare: "batch", common: "latch latch", slot: "slot", far: "sentinalxy sentinalxy" }, {
    "clustr ": "cluster", "clsuter ": "cluster", "clostar ": "", "santinol ": "sentinel", "sentinal ": "sentinel", "xatch ": "common", "batch ": "rare", "slut ": "",
  });
});

test("a word that is built from the book's words finds those, and is not corrected", () => {
  const book = { lock: "lock", unblock: "unblock", load: "load", both: "fail back", half: "back", fallback: "fallback", redis: "redis", ids: "ids" };
  const expected = { "unlock ": "lock", Unlocked: "lock", "reload ": "load", "failback ": "both", "reids ": "redis", "unblok ": "unblock" };
  finds(book, expected);
  assert.deepEqual(Object.keys(expected).flatMap((query) => searchIn(book)(query)[0].corrections).map(({ word }) => word), ["redis", "unblock"]);
});

test("words are found whether they are written together or apart", () => {
  finds({ backup: "backup", apart: "read only", name: "read-only", cache: "cache" }, {
    "back up ": "backup", "read-only": "name apart", "cache-backup": "cache backup", cache_backup: "", cacheBackup: "cache backup", "cacheBackup read": "apart name",
    "cache zebra ": "cache", "cache zebra horse ": "",
  });
});

test("titles, lessons, phrases and whole pages on the subject rank higher", () => {
  const other = { title: "x", text: "x", code: "x" };
  finds({ code: { ...other, code: "quorum" }, text: { ...other, text: "quorum" }, title: { ...other, title: "quorum" } }, { quorum: "title text code" });
  finds({ "book/api": "quorum", "book/apiary": "quorum", "notebooks/a": "quorum" }, { quorum: "notebooks/a book/apiary book/api" });
  finds({ half: "hash hash hash x y z", apart: "hash x y z w tag", reversed: "tag hash x y z w", phrase: "x y z w hash tag" }, { "hash tag": "phrase apart reversed half" });
  finds({ apart: "hash x y z w v tag tag", phrase: "tag x y z w v hash tag" }, { "hash tag": "phrase apart" });
  finds({ less: [{ text: "hash tag" }, { text: "x" }], more: [{ text: "hash tag" }, { text: "hash" }] }, { "hash tag": "more less" });
  finds({ nine: "hash,        tag", eight: "hash,       tag" }, { "hash tag": "eight nine" });
  finds({ once: [{ text: "quorum" }, { text: "x" }], twice: [{ text: "quorum" }, { text: "quorum" }] }, { quorum: "twice once" });
  finds({ long: [{ text: "quorum" }, { text: "x y z w" }], short: "quorum" }, { quorum: "short long" });
  finds({ a: "node", b: "node", rare: "quorum" }, { "node quorum": "rare a b" });
  assert.equal(searchIn({ page: [{ anchor: "less", text: "hash" }, { anchor: "more", text: "hash tag" }] })("hash tag")[0].anchor, "more");
  assert.equal(searchIn(Object.fromEntries(Array.from({ length: 31 }, (_, at) => [at, "quorum"])))("quorum").length, 30);
});

test("a name from the code finds its entry in the API reference first", () => {
  const entries = [{ anchor: "lab.Other", title: "wait_until wait_until" }, { anchor: "lab.wait_until", text: "wait_until" }, { anchor: "lab.failover", text: "failover" }];
  const search = searchIn({ guide: { anchor: "guide.wait_until", title: "wait_until failover" }, "book/api-labs": entries });
  assert.deepEqual(["wait_until ", "failover"].map((query) => search(query)[0].anchor), ["lab.wait_until", "guide.wait_until"]);
});

test("Chinese is found by characters, pairs and the names in the word lists", () => {
  finds({ apart: "存在缓慢", cache: "缓存", master: "主节点", english: "master", part: "节点", lock: "锁" }, {
    缓存: "cache", 缓存的: "cache", 锁: "lock", 主节点: "master english part", 主库: "master", 缓存锁: "cache lock", 猫: "",
  });
  finds({ span: "存穿", first: "缓存 缓存", second: "穿透 穿透" }, { 缓存穿透: "first second span" });
  finds({ apart: "缓存 x 穿透", together: "x 缓存 穿透" }, { 缓存穿透: "together apart" });
});

test("a pair that probably spans two Chinese words counts less than those words", () => {
  /** @type {(pairs: Record<string, number>) => string} Each pair has one page, and is repeated in another section's terms. */
  const order = (pairs) => searchIn({
    ...Object.fromEntries(Object.keys(pairs).map((pair) => [pair, pair])),
    "book/api": { terms: Object.entries(pairs).map(([pair, count]) => `${pair} `.repeat(count - 1)).join("") },
  })("缓存穿透").map(({ page }) => page).filter((page) => page in pairs).join(" ");
  assert.equal(order({ 缓存: 2, 存穿: 2, 穿透: 2 }), "缓存 穿透 存穿");
  assert.equal(order({ 缓存: 2, 存穿: 3, 穿透: 4 }), "缓存 存穿 穿透");
  assert.equal(order({ 缓存: 2, 存穿: 21, 穿透: 22 }), "存穿 穿透 缓存");
  assert.equal(order({ 缓存: 22, 存穿: 21, 穿透: 2 }), "缓存 存穿 穿透");
  finds({ pair: "缓存", single: "存" }, { 缓存: "pair", 存锁: "single pair" });
});

test("the language switch translates the terms that it knows", () => {
  const expected = { 主节点的故障转移: "master failover", 主库: "master", "从库 lag": "follower lag", 主节点猫: "master", 猫主节点: "master", 猫: "猫", "the  replica": "the  replica", "猫 lag": "猫 lag" };
  for (const [query, english] of Object.entries(expected)) assert.equal(inEnglish(LISTS, query), english);
});

test("an excerpt marks the matches in the prose, or else in the code", () => {
  for (const [section, query, expected] of /** @type {[string | object, string, string][]} */ ([
    ["First. The slots\nmove.", "slot", "The [slots] move."], ["hash-tag here", "tag", "[hash-tag] here"], ["有缓存穿透。", "缓存穿透", "有[缓存穿透]。"], ["缓存穿透", "缓存的穿透", "[缓存穿透]"],
    [{ text: "Prose", code: "slot" }, "slot", "[slot]"], [{ text: "A slot", code: "slot" }, "slot", "A [slot]"],
    [{ title: "slot", text: "Prose", code: "slot" }, "slot", "Prose"], [{ terms: "slot", text: "Prose", code: "x" }, "slot", "Prose"], [{ title: "slot", code: "x" }, "slot", "x"],
  ])) assert.equal(excerpt(section, query), expected);
  assert.deepEqual(searchIn({ page: { title: "Slots", text: "slot slot", code: "x" } })("slot")[0].words, ["Slots", "slot"]);
});

test("a long text is cut between words, around the place with most of the query", () => {
  const filler = (/** @type {number} */ count) => "filler ".repeat(count);
  const cut = excerpt(`hash ${filler(60)}hash tag ${filler(60)}hash`, "hash tag");
  assert.match(cut, /^… ?(filler ){7}\[hash\] \[tag\]( filler){23,24} ?…$/);
  assert.match(excerpt(`${filler(14)}x hash ${filler(60)}`, "hash"), /^(filler ){14}x \[hash\]( filler){24} ?…$/);
  assert.match(excerpt(`hash ${filler(60)}`, "hash"), /^\[hash\]( filler){31}…$/);
  assert.match(excerpt(`${"字".repeat(200)}锁${"字".repeat(200)}`, "锁"), /^…字{25}\[锁\]字{84}…$/);
  assert.equal(excerpt(`hash ${"x".repeat(999)}`, "hash"), `[hash] ${"x".repeat(435)}…`);
});
