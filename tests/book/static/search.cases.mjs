// The search box, the search that needs no engine, and the recognition of pasted errors.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { all, cases, define, fire, load, one, pass, requested, run, settle, SITE, texts, until, visit, window } from "./site.mjs";

// No package.json says that this file is a module.
const plain = await import(`data:text/javascript;base64,${readFileSync(new URL("../../../book/static/search-plain.js", import.meta.url), "base64")}`);

/** @type {(page: string, title: string, text: string, anchor?: string, code?: string) => object} */
const section = (page, title, text, anchor = "", code = "") => ({ page, pageTitle: page, title, text, anchor, code });
/** @type {(title: string, messages: string[], flags?: object) => object} */
const entry = (title, messages, flags = {}) => ({ page: "errors", pageTitle: "Errors", id: title.toLowerCase(), title, messages, explanation: "Why.", ...flags });
const DATA = {
  stopWords: ["the", "的"],
  sections: [
    section("Copies", "Copies", "A replica follows the master."), section("Copies", "Lag", "Lag of a replica, replica, replica.", "lag"),
    section("Votes", "Replica", "Quorum.", "votes"), section("Code", "", "", "", "replicaof host"), section("中文", "", "主节点的故障"),
    section("Writes", "Writes", "READONLY READONLY"), section("errors", "READONLY", "readonly strange", "readonly"), section("errors", "Index", "strange", "index"),
    section("Notes", "Notes", "A long text on READONLY and strange things.", "readonly"),
  ],
};
const ENTRIES = [
  entry("READONLY", ["READONLY You can't write against a read only replica.", "READONLY Scripts may not write here."]),
  entry("OOM", ["OOM command not allowed when used memory > 'maxmemory'."]), entry("MOVED", ["MOVED <slot> <address>"]),
  entry("ERR", ["ERR unknown command '<name>'"]), entry("Closed", ["EOF", "Connection closed", "read ECONNRESET", "Broken pipe here"]),
  entry("Sync", ["Unable to partial resync with the replica for lack of backlog space"], { isLog: true }),
  entry("Heading", ["*** FATAL CONFIG FILE ERROR (<version>) ***"], { isSetup: true }), entry("Directive", ["Bad directive or wrong number of arguments"], { isSetup: true }),
];

cases("the plain search finds", {
  "each page's best section, with headings first": ["replica", ["Votes#votes", "Copies#lag"]],
  "a rare word before a common one": ["strange master", ["Copies#", "errors#readonly", "Notes#readonly"]],
  "code": ["REPLICAOF", ["Code#"]], "no part of a word": ["plica", []], "no stop word": ["the", []], "Chinese by pairs of characters": ["故障的原因", ["中文#"]],
}, (query, expected) => {
  assert.deepEqual(plain.createSearch(DATA)(query).map((/** @type {any} */ { page, anchor }) => `${page}#${anchor}`), expected);
});

cases("an excerpt", {
  "marks whole words, the longest first": ["Get a.b, get a", ["a", "a.b"], "Get [a.b], get [a]"],
  "keeps a beginning of 100 characters": [`${"word ".repeat(20)}key`, ["key"], `${"word ".repeat(20)}[key]`],
  "cuts a longer one between words": [`${"word ".repeat(21)}key`, ["key"], `…${"word ".repeat(9)}[key]`],
  "keeps 220 characters": ["word ".repeat(44), [], "word ".repeat(44)],
  "cuts more between words": [`a${" word".repeat(50)}`, [], `a${" word".repeat(43)}…`],
}, (whole, words, expected) => {
  assert.equal(plain.describe(whole, words).excerpt.map((/** @type {any} */ { text, isMatch }) => (isMatch ? `[${text}]` : text)).join(""), expected);
});

const SYNC = "Unable to partial resync with the replica for lack of backlog space";
test("a pasted message finds its entries, best first, and the words to look for elsewhere", () => {
  run("search-errors.js");
  for (const [query, expected] of Object.entries({
    "redis.exceptions.OutOfMemoryError: command not allowed when used memory > 'maxmemory'.": ["OOM: OOM"],
    "You can't write against a read only replica": ["READONLY: READONLY"],
    "(error) READONLY in other words": ["READONLY: READONLY"],
    "MOVED 3999 10.0.0.1:7000": ["MOVED: MOVED"], "3999 10.0.0.1:7000": ["MOVED: MOVED"],
    "readonly": ["READONLY: "], "READONLY": ["READONLY: "], "why is it OOM": ["OOM: "], "sync error": ["Sync: "], "OOM in my app": ["OOM: "],
    "(error) Short read or OOM loading": [], "(error) ERR something else": [], "(error) ERR unknown command 'x'": ["ERR: err unknown command"],
    "Error: EOF": ["Closed: eof"], "Unexpected EOF reading file": [], "x: the connection closed": ["Closed: connection closed"], "connection closed by us": [],
    "ECONNRESET": ["Closed: econnreset"], "ETIMEDOUT": [], "why is the connection closed": [],
    "why bad directive or wrong number of arguments": ["Directive: bad directive wrong number arguments"],
    "for lack of backlog": ["Sync: for lack backlog"], "lack of backlog": [], "for lack of backlog, and other things": [],
    "so resync with the replica for lack of time": ["Sync: resync with the replica for lack"], "so with the replica for lack of time": [],
  })) {
    assert.deepEqual(window.redislabFindErrors(ENTRIES, query).map((/** @type {any} */ { title, words }) => `${title}: ${words}`), expected, query);
  }
  const lines = ["Error: EOF", "(error) OOM command not allowed when used memory > 'maxmemory'.", SYNC, "*** FATAL CONFIG FILE ERROR (7.0) ***", "Bad directive or wrong number of arguments"];
  const titles = (/** @type {string[]} */ pasted) => window.redislabFindErrors(ENTRIES, pasted.join(";\n")).map((/** @type {any} */ { title }) => title);
  assert.deepEqual(titles(lines), ["Directive", "Heading", "Sync", "OOM", "Closed"]);
  assert.deepEqual(titles([lines[1], SYNC.replace("Unable", "Hard")]), ["OOM", "Sync"]);
});

test("the plain search shows no folded answer", () => {
  const sections = [{ ...section("Review", "Why?", "Quorum."), isAnswer: true }];
  assert.deepEqual(plain.createSearch({ ...DATA, sections })("quorum")[0].excerpt, []);
});

const CALLS = `Traceback (most recent call last):\n${'  File "/app/shop.py", line 7, in buy\n    raise LostError("x")\n'.repeat(9)}`;
test("a traceback is cut to its last line, with or without its line breaks", () => {
  run("search-errors.js");
  for (const [before, line, after = ""] of [
    [CALLS, "redis.exceptions.LockNotOwnedError: Cannot release a lock"], [CALLS, "KeyboardInterrupt"], [CALLS, "shop.SoldOut: no stock"],
    [`${CALLS}KeyError: 1\n\nDuring handling of the above exception, another exception occurred:\n\n${CALLS}`, "OSError: Error 5 writing"],
    ["java.lang.IllegalStateException: x\n at a.B.c(B.java:1)\nCaused by: ", "a.PoolException: empty", "\n at a.B.d(B.java:2)"],
    ["", "why is there a KeyError: 1"],
  ]) {
    for (const separator of ["\n", " "]) assert.equal(window.redislabLastLine((before + line + after).replaceAll("\n", separator)), line);
  }
});

const FORM = '<form><input name="q"></form>';
const ARTICLE = '<article><p>lag</p><section id="lag"><details><summary>Other</summary></details><details><summary>Lag</summary>Lag and Lag</details></section></article>';
const SAVED = `redislab-search-words ${SITE}`;
const status = () => texts(".search-summary")[0];
const results = () => all(".search a").map(({ href }) => href.slice(SITE.length).replace(".html", ""));

/** @param {any} options */
async function open({ path = "search.html", entries = ENTRIES, engine, stored } = {}) {
  const server = { isUp: true, requests: 0 };
  const fetch = async (/** @type {URL} */ { pathname }) => {
    server.requests += 1;
    return new Response(pathname.endsWith(".bin") ? gzipSync(JSON.stringify(DATA)) : JSON.stringify(entries), { status: server.isUp ? 200 : 503 });
  };
  visit(path.startsWith("search") ? `<div class="bd-search-container">${FORM}</div>` : `<dialog id="pst-search-dialog" open>${FORM}</dialog>${ARTICLE}`, {
    path, stored, modules: (address) => (address.endsWith("engine.mjs") ? engine : address.endsWith("plain.js") ? plain : run("search-errors.js")),
    globals: {
      fetch, CSS: { highlights: new Map() }, Highlight: Set, StaticRange: Object,
      redislabLabs: { address: SITE, whatThereIs: async () => engine && { "search-engine": "engine.mjs" }, whyNotLoaded: String },
    },
  });
  await load("search.js");
  return server;
}

const answered = () => until(() => !status().startsWith("Loading"));
async function type(value = "", fields = {}) {
  fire(Object.assign(one("input"), { value }), "input", fields);
  await pass(120);
  await answered();
}

cases("the search page answers", {
  "a word": ["replica", "2 results.", ["Votes#votes", "Copies#lag"]],
  "an unknown word": ["zebra", "Nothing found. Try other words.", []],
  "a pasted error with its entry first": ["(error) READONLY Scripts may not write here.", "3 results.", ["errors#readonly", "Writes", "Notes#readonly"]],
  "a pasted error without a frame": ["Scripts may not write here", "3 results.", ["errors#readonly", "Writes", "Notes#readonly"]],
  "an error's name with its entry second": ["master OOM", "2 results.", ["Copies", "errors#oom"]],
  "a long traceback by its last line": [`${CALLS}OddError: quorum`.replaceAll("\n", " "), "Redis Errors has no entry for this message. 1 result.", ["Votes#votes"]],
  "an unknown error without a similar entry": ["(error) strange", "Redis Errors has no entry for this message. 1 result.", ["Notes#readonly"]],
}, async (query, summary, expected) => {
  await open({ path: `search.html?${new URLSearchParams({ q: query })}` });
  await answered();
  assert.deepEqual([results(), status()], [expected, summary]);
});

test("a result names its page and section, and an entry quotes its closest message", async () => {
  await open();
  await type("follows lag replicaof quorum");
  assert.deepEqual(texts(".search a").sort(), ["Code", "Copies › Lag", "Votes › Replica"]);
  await type("follows");
  assert.deepEqual([texts(".search a"), texts("mark")], [["Copies"], ["follows"]]);
  await type("read ECONNRESET");
  assert.equal(texts(".context")[0], "read ECONNRESET — Why.");
});

test("a book without entries doesn't say that one is missing", async () => {
  await open({ entries: [] });
  await type("(error) strange");
  assert.equal(status(), "2 results.");
});

test("the engine is preferred, and at most 20 results are shown", async () => {
  const found = Array.from({ length: 21 }, (_, at) => ({ page: `p${at}`, excerpt: [] }));
  await open({ engine: { createSearch: () => () => found, inEnglish: () => "master" } });
  await type("主节点");
  assert.deepEqual([status(), window.redislabQueryInEnglish("主节点")], ["20 results.", "master"]);
});

test("a corrected typo is shown as such", async () => {
  const found = [{ page: "p", excerpt: [], corrections: [{ typed: "clustr", word: "cluster" }] }];
  await open({ engine: { createSearch: () => () => found } });
  await type("clustr");
  assert.equal(status(), "Searched for “cluster” instead of “clustr”. 1 result.");
});

cases("the search loads once, with the first finished word", { "on its page": ["search.html", "?q=lag"], "in the dialog": ["Copies.html", ""] }, async (path, search) => {
  const server = await open({ path });
  await type("la", { isComposing: true });
  assert.equal(server.requests, 0);
  await type("quorum");
  await type(" lag ");
  assert.deepEqual([results(), server.requests, window.location.search, fire(one("form"), "submit").defaultPrevented], [["Copies#lag"], 2, search, Boolean(search)]);
  await type("");
  assert.deepEqual([results(), status(), window.location.search], [[], "", ""]);
});

test("a search that couldn't be loaded is tried again with the next query", async () => {
  const server = Object.assign(await open(), { isUp: false });
  await type("lag");
  assert.match(status(), /couldn't be loaded/);
  server.isUp = true;
  fire(one("form"), "submit");
  assert.equal(status(), "Loading the search…");
  await answered();
  assert.equal(status(), "1 result.");
});

test("the arrow keys move through the results, and typing returns to the field", async () => {
  await open();
  await type("replica");
  const stops = all("input, .search a");
  for (const [from, key, to, modifier = "none"] of /** @type {any[][]} */ ([
    [0, "ArrowDown", 1], [1, "ArrowDown", 2], [2, "ArrowDown", 2], [2, "ArrowUp", 1], [0, "ArrowUp", 0], [2, "x", 0], [2, "Backspace", 0], [2, "Enter", 2],
    ...["isComposing", "ctrlKey", "metaKey", "altKey"].map((name) => [0, "ArrowDown", 0, name]),
  ])) {
    stops[from].focus();
    fire(stops[from], "keydown", { key, [modifier]: true });
    assert.equal(stops.indexOf(window.document.activeElement), to, `${key} with ${modifier} from ${from}`);
  }
});

async function highlighted() {
  await settle();
  await pass(1);
  return [...window.CSS.highlights.get("search") ?? []].map((range) => range.startContainer.data.slice(range.startOffset, range.endOffset));
}

test("a result on this page is unfolded and highlighted until Escape", async () => {
  await open({ path: "Copies.html" });
  define(window.document, { readyState: "complete" });
  await type("lag");
  fire(one(".search a"), "auxclick");
  assert.deepEqual([await highlighted(), texts("[open] > summary"), one("dialog").open, requested("scrollIntoView").length], [["Lag", "Lag", "Lag"], ["Lag"], false, 1]);
  fire(window, "keydown", { key: "a" });
  assert.equal((await highlighted()).length, 3);
  fire(window, "keydown", { key: "Escape" });
  assert.deepEqual(await highlighted(), []);
});

test("a result's tab is selected", async () => {
  await open({ path: "Copies.html" });
  one("#lag").innerHTML = '<input type="radio"><label class="sd-tab-label">Lag</label>';
  await type("lag");
  fire(one(".search a"), "auxclick");
  assert.equal(one("#lag input").checked, true);
});

cases("a result's words are handed to", { "its page": ["Copies.html#lag", 3], "no other": ["Votes.html#lag", 0] }, async (path, count) => {
  await open();
  await type("lag");
  fire(one(".search a"), "auxclick");
  await open({ path, stored: { [SAVED]: JSON.parse(window.localStorage.getItem(SAVED)) } });
  assert.deepEqual([(await highlighted()).length, window.localStorage.getItem(SAVED), requested("scrollIntoView").length], [count, null, 0]);
});
