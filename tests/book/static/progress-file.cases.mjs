// Saving all of a reader's work as a file, and loading it into another browser.

import assert from "node:assert/strict";
import { resolveObjectURL } from "node:buffer";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { gameLink } from "../game-links.mjs";
import {
  blockStorage,
  cases,
  define,
  fillStorage,
  fire,
  LESSON,
  load,
  one,
  press,
  SITE,
  texts,
  until,
  visit,
  window,
} from "./site.mjs";

const ROOT = new URL("../../../", import.meta.url);
const read = (/** @type {string} */ name) => readFileSync(new URL(name, ROOT), "utf8");
const SAVED = read("tests/stored/files/progress-1.json");
const ADDED = "The work in my.json was added to yours.";

/** @type {(fields?: object) => any} */
const page = (fields) => ({
  answers: {},
  shown: [],
  uncovered: [],
  code: {},
  solved: {},
  read: false,
  at: 1,
  ...fields,
});
/** @type {(fields?: object) => any} */
const progress = (fields) => ({ pages: {}, incidents: {}, sheets: {}, games: {}, ...fields });
/** @type {(answer: string) => object} */
const sheet = (answer) => ({
  name: "a.ipynb",
  savedAt: 1,
  notebook: { cells: [{ cell_type: "code", source: [answer] }] },
});
const storage = () =>
  Object.fromEntries(
    Object.keys(window.localStorage).map((key) => [
      key,
      JSON.parse(window.localStorage.getItem(key)),
    ]),
  );

/** @param {Record<string, unknown>} stored */
async function open(stored = {}, path = "/redis/") {
  const link = `<a class="internal" href="${SITE}${LESSON}.html">1.1 &lt;b&gt;</a>`;
  visit(`<nav class="bd-links">${link}</nav>`, { site: `https://book.test${path}`, stored });
  await load(
    "storage.js",
    "moves.js",
    "saved-games.js",
    "progress.js",
    "progress-file.js",
    "unsaved-notice.js",
  );
}

/** @param {any} [parent] Where the button is. */
async function saveFile(parent) {
  let address = "";
  window.HTMLAnchorElement.prototype.click = function click() {
    address = this.href;
  };
  await press("Save progress", parent);
  delete window.HTMLAnchorElement.prototype.click;
  return /** @type {import("node:buffer").Blob} */ (resolveObjectURL(address)).text();
}

/** Returns what the page says. @param {string | Buffer} content */
async function loadFile(content, name = "my.json") {
  const [picker, status] = [one("input[type=file]"), one("[role=status]")];
  define(picker, { files: [new File([/** @type {any} */ (content)], name)] });
  fire(picker, "change");
  await until(() => status.textContent);
  return status.textContent;
}

// What is stored for longer than a visit, by the script that stores it. Work goes through storage.js, and
// a new kind of it must join the file.
const WORK = ["storage.js key"];
const NOT_WORK = [
  "alive.js USED_KEY",
  "revalidate.js STORAGE_KEY",
  "search.js HIGHLIGHT_KEY",
  "copy-link.js SITE_KEY",
  "opening.js EXPLORED_KEY",
];

test("every storage key is known to be work or not", () => {
  const found = ["book/static/", "book/alive/", "redislab/views/static/"].flatMap((folder) =>
    readdirSync(new URL(folder, ROOT))
      .filter((name) => /\.m?js$/.test(name))
      .flatMap((name) =>
        [
          ...read(folder + name).matchAll(
            /(?:localStorage|\))\.setItem\(([^,]+),|localStorage(?:\.\w+|\[.*\]) = |indexedDB|document\.cookie/g,
          ),
        ].map(([use, key]) => `${name} ${key ?? use}`),
      ),
  );
  assert.deepEqual([...new Set(found)].sort(), [...WORK, ...NOT_WORK].sort());
});

test("all work that earlier releases stored moves to a site at another path", async () => {
  const [[sheetKey, sheetText]] = Object.entries(
    JSON.parse(read("tests/stored/files/sheets/browser-storage.json")),
  );
  const oldest = JSON.parse(read("tests/website/storage-c9c7d44.json"));
  const work = {
    ...JSON.parse(read("tests/website/storage-1bdae3a8.json")),
    "redislab:/:incidents-won": { leak: "resolved" },
    [sheetKey.replace("/course/", "/")]: JSON.parse(sheetText),
  };
  await open(
    {
      ...work,
      "redislab:/:oldest": oldest,
      "redislab:/other/:x": page(),
      "redislab-explored": "yes",
    },
    "/",
  );
  const file = await saveFile();
  await open({}, "/moved/");
  assert.equal(await loadFile(file), ADDED);
  const expected = Object.entries({ ...work, "redislab:/:oldest": page(oldest) });
  assert.deepEqual(
    storage(),
    Object.fromEntries(expected.map(([key, value]) => [key.replace(":/:", ":/moved/:"), value])),
  );
});

cases(
  "a file of format 1 loads whole, and adds nothing the second time",
  {
    "as it was saved": [SAVED],
    "with a BOM and CRLF": [`\uFEFF${SAVED.replaceAll("\n", "\r\n")}`],
  },
  async (content) => {
    await open();
    assert.equal(await loadFile(content), ADDED);
    assert.deepEqual(JSON.parse(await saveFile()), { ...JSON.parse(SAVED), format: 3, games: [] });
    assert.equal(await loadFile(content), "my.json has nothing to add.");
  },
);

test("a file of format 2 loads whole", async () => {
  const content = read("tests/stored/files/progress-2.json");
  await open();
  assert.equal(await loadFile(content), ADDED);
  const work = JSON.parse(content);
  assert.deepEqual(JSON.parse(await saveFile()), {
    ...work,
    format: 3,
    games: [work.games.readonly],
  });
});

test("a file of format 3 loads whole", async () => {
  const content = read("tests/stored/files/progress-3.json");
  await open();
  assert.equal(await loadFile(content), ADDED);
  const [saved, work] = [await saveFile(), content].map((text) => JSON.parse(text));
  assert.deepEqual({ ...saved, games: saved.games.sort() }, { ...work, games: work.games.sort() });
});

/** @type {(games: object, format?: number) => string} */
const fileOf = (games, format = 3) =>
  JSON.stringify({ kind: "redislab progress", format, ...progress({ games }) });
const NOTHING = "my.json has nothing to add.";
const BOTH = `${ADDED} Where the file has a different game of an incident, you can now resume either one.`;
const MINE = gameLink(["status", "hint"]);
cases(
  "a file's game meets this browser's",
  {
    "untouched, as version 3.0 saved them": [gameLink([], { seed: 2 }), NOTHING, "ours"],
    "from earlier in the same game": [gameLink(["status"], { time: 99 }), NOTHING, "ours"],
    "with more commands": [gameLink(["status", "hint", "check"]), ADDED, "theirs"],
    "with more time": [gameLink(["status", "hint"], { time: 99 }), ADDED, "theirs"],
    "with other commands": [gameLink(["status", "check"]), BOTH, "both"],
    "with another seed": [gameLink(["status", "hint"], { seed: 2 }), BOTH, "both"],
    "of another incident": [gameLink(["status", "hint"], { name: "readonly" }), ADDED, "both"],
  },
  async (link, message, kept) => {
    for (const file of [fileOf([link]), fileOf({ oom: link }, 2)]) {
      await open();
      await loadFile(fileOf([MINE]));
      assert.equal(await loadFile(file), message);
      assert.equal(await loadFile(file), NOTHING);
      const expected = new Map(
        Object.entries({ ours: [MINE], theirs: [link], both: [MINE, link] }),
      );
      assert.deepEqual(JSON.parse(await saveFile()).games, expected.get(kept));
    }
  },
);

/** @type {(fields: object) => string} */
const changed = (fields) => JSON.stringify({ ...JSON.parse(SAVED), ...fields });
cases(
  "a file is refused, and nothing changes",
  {
    "another JSON file": ['{"cells": []}', /is not a file from/],
    null: ["null", /is not a file from/],
    "a picture": [Buffer.from([0xff, 0xd8, 0xff]), /is not UTF-8/],
    "an empty one": ["", /incomplete/],
    "a truncated one": [SAVED.slice(0, -20), /incomplete/],
    "one that ends within a character": [
      Buffer.from(`${SAVED.slice(0, -20)}中`).subarray(0, -1),
      /incomplete/,
    ],
    "one in UTF-16": [Buffer.from(`\uFEFF${SAVED}`, "utf16le"), /is not UTF-8/],
    "one in Latin-1": [
      Buffer.from(changed({ pages: { x: page({ code: { x: "é" } }) }, sheets: {} }), "latin1"),
      /is not UTF-8/,
    ],
    "a newer one": [changed({ format: 4, pages: [] }), /newer version/],
    "one without a format": [changed({ format: undefined }), /damaged/],
    "a large one": [Buffer.alloc(20e6 + 1), /too large: it has 21 MB/],
    "one with a wrong sheet": [
      changed({ sheets: { x: { ...sheet(""), notebook: {} } } }),
      /damaged/,
    ],
    "one with a damaged game": [changed({ games: [MINE.slice(0, -9)] }), /damaged/],
    "one with another lab as a game": [
      changed({ games: [gameLink([], { kind: "ring" })] }),
      /damaged/,
    ],
    "one with wrong incidents": [changed({ incidents: [] }), /damaged/],
    "one with a page in place of the incidents": [
      changed({ pages: { "incidents-won": page() } }),
      /damaged/,
    ],
    ...Object.fromEntries(
      [...Object.keys(page()), "without"].map((field) => [
        `one with a wrong "${field}"`,
        [changed({ pages: { x: page({ [field]: [null] }) } }), /damaged/],
      ]),
    ),
  },
  async (content, reason) => {
    const stored = { [`redislab:/redis/:${LESSON}`]: page({ code: { x: "1" } }) };
    await open(stored);
    const said = await loadFile(content, "<b>my</b>.json");
    assert.match(said, reason);
    assert.match(said, /^<b>my<\/b>\.json .* Nothing was changed\.$/);
    assert.deepEqual(storage(), stored);
  },
);

test("a file changes nothing if storage fills up at any of its entries", async () => {
  const { pages, sheets } = JSON.parse(SAVED);
  const stored = { [`redislab:/redis/:${Object.keys(pages)[0]}`]: page({ code: { x: "1" } }) };
  for (let fitting = 0; fitting <= Object.keys({ ...pages, ...sheets }).length; fitting += 1) {
    await open(stored);
    const real = window.localStorage;
    let writes = 0;
    const setItem = (/** @type {string[]} */ ...values) => {
      if (writes++ === fitting) throw new DOMException("full", "QuotaExceededError");
      real.setItem(...values);
    };
    window.localStorage = new Proxy(real, {
      get: (_, name) => (name === "setItem" ? setItem : real[name]),
    });
    assert.match(await loadFile(SAVED), /storage is full.* Nothing was changed/);
    assert.deepEqual(storage(), stored);
  }
});

const MOVED =
  "“1.1 <b>” had two versions of your code. One is in its cell, and the other is at the end of the lesson, under “Other versions of your code”.";
/** @type {(fields: object) => object} */
const lesson = (fields) => ({ pages: { [LESSON]: page(fields) } });
cases(
  "loading says what it did with two versions",
  {
    "of code, if the file's is newer": [lesson({ code: { x: "b" }, at: 3 }), [ADDED, MOVED]],
    "of code, if the file's is older": [lesson({ code: { x: "b" } }), [ADDED, MOVED]],
    "of code, if the file has both": [
      lesson({ code: { x: "b", "1 x": "a" }, at: 3 }),
      [ADDED, MOVED],
    ],
    "of a sheet": [
      { sheets: { s: sheet("2") } },
      [ADDED, "You already had a sheet named a.ipynb, so both are now among your saved sheets."],
    ],
    "of a prediction": [
      lesson({ answers: { q: 1 } }),
      [
        "my.json has nothing to add.",
        "Where the file has a different prediction, the one in this browser stays.",
      ],
    ],
    "and nothing if there are none": [
      {
        ...lesson({ code: { x: "a", y: "b" }, answers: { q: 0, r: 1 } }),
        sheets: { s: sheet("1"), t: { ...sheet("2"), name: "b.ipynb" } },
      },
      [ADDED],
    ],
  },
  async (theirs, sentences) => {
    await open({
      [`redislab:/redis/:${LESSON}`]: page({ code: { x: "a" }, answers: { q: 0 }, at: 2 }),
      "redislab-sheet:/redis/:s": sheet("1"),
    });
    const file = window.redislabProgressFile.fileText(progress(theirs));
    assert.equal(await loadFile(file), sentences.join(" "));
    assert.doesNotMatch(await loadFile(file), /two versions|already had/);
  },
);

const SHEET_KEY = "redislab-sheet:/redis/:s";
const asksToLeave = () => fire(window, "beforeunload").defaultPrevented;
/** @type {(code: string) => void} */
const edit = (code) => fire(window.document, "redislab:code", { detail: { place: "x", code } });

cases(
  "refused work is announced once, stops the reader from leaving, and is in the file",
  {
    "if storage is full": [fillStorage, /storage is full/],
    "if it is blocked": [
      () => ["localStorage", "sessionStorage"].forEach(blockStorage),
      /blocks site storage/,
    ],
  },
  async (refuse, cause) => {
    await open();
    edit("0");
    assert.deepEqual(
      [texts(".lab-unsaved"), texts(".lab-saved").length, asksToLeave()],
      [[], 1, false],
    );
    refuse();
    edit("1");
    window.redislabAnswers.set("Who?", "me");
    fire(window.document, "redislab:answer", { detail: "Who?" });
    window.redislabStorage.set(SHEET_KEY, JSON.stringify(sheet("1")));
    window.redislabGames.save(await window.redislabGames.fromLink(MINE));
    window.redislabStorage.update("redislab:/redis/:incidents-won", () => '{"oom":"resolved"}');
    assert.deepEqual(
      [texts(".lab-unsaved").length, texts(".lab-saved"), asksToLeave()],
      [1, [], true],
    );
    assert.match(one("[role=alert]").textContent, cause);

    const file = await saveFile(one(".lab-unsaved"));
    assert.equal(asksToLeave(), false);
    edit("2");
    assert.equal(asksToLeave(), true);

    await open();
    assert.equal(await loadFile(file), ADDED);
    const { pages, incidents, sheets, games } = JSON.parse(await saveFile());
    assert.deepEqual(
      [pages[LESSON].code, pages[LESSON].answers, incidents, sheets, games],
      [{ x: "1" }, { "Who?": "me" }, { oom: "resolved" }, { s: sheet("1") }, [MINE]],
    );
  },
);

test("refused work is stored once there is room, and never over another tab's sheet", async () => {
  await open({ [SHEET_KEY]: sheet("old") });
  const makeRoom = fillStorage();
  edit("1");
  window.redislabStorage.set(SHEET_KEY, JSON.stringify(sheet("mine")));
  makeRoom();
  window.localStorage.setItem(SHEET_KEY, JSON.stringify(sheet("theirs")));
  fire(window, "storage", { key: SHEET_KEY });
  const stored = storage();
  assert.deepEqual(
    [stored[`redislab:/redis/:${LESSON}`].code, stored[SHEET_KEY], stored[`${SHEET_KEY} 2`]],
    [{ x: "1" }, sheet("theirs"), sheet("mine")],
  );
  assert.deepEqual(
    [texts(".lab-unsaved"), texts(".lab-saved").length, asksToLeave()],
    [[], 1, false],
  );
});

/** Merges, and checks that doing it again changes nothing. @type {(ours: object, theirs: object) => Promise<any>} */
async function merged(ours, theirs) {
  await open();
  const { merge } = window.redislabProgressFile;
  const once = merge(progress(ours), progress(theirs));
  assert.deepEqual(merge(once, progress(theirs)), once);
  return once;
}

/** @type {(text: string, at: number) => object} */
const solved = (text, at) => ({ code: { x: text }, solved: { x: text }, at });
cases(
  "code from both sides is kept, whichever is the file",
  {
    "in different cells": [
      { code: { x: "a" } },
      { code: { y: "b" }, at: 2 },
      { x: "a", y: "b" },
      {},
    ],
    "once if it is the same": [solved("a", 1), solved("a", 2), { x: "a" }, { x: "a" }],
    "with the newer in the cell": [
      { code: { x: "a" } },
      { code: { x: "b" }, at: 2 },
      { x: "b", "1 x": "a" },
      {},
    ],
    "with the solution in the cell": [
      solved("a", 1),
      { code: { x: "b" }, at: 2 },
      { x: "a", "1 x": "b" },
      { x: "a" },
    ],
    "with the newer of two solutions": [
      solved("a", 1),
      solved("b", 2),
      { x: "b", "1 x": "a" },
      { x: "b" },
    ],
    "with an edit that came after the solution": [
      solved("a", 1),
      { ...solved("a", 2), code: { x: "b" } },
      { x: "b", "1 x": "a" },
      { x: "a" },
    ],
    "after earlier merges": [
      { code: { x: "a", "1 x": "b" } },
      { code: { x: "b", "1 x": "c" }, at: 2 },
      { x: "b", "1 x": "c", "2 x": "a" },
      {},
    ],
  },
  async (older, newer, code, passed) => {
    for (const [ours, theirs] of [
      [older, newer],
      [newer, older],
    ]) {
      const {
        pages: { p },
      } = await merged({ pages: { p: page(ours) } }, { pages: { p: page(theirs) } });
      assert.deepEqual([p.code, p.solved, p.at], [code, passed, 2]);
    }
  },
);

test("predictions and marks add up, and a prediction that is locked in stays", async () => {
  const ours = page({ answers: { a: 0, b: 1 }, shown: ["a"], read: true, without: ["q", "r"] });
  const theirs = page({
    answers: { b: 2, c: 3 },
    shown: ["a", "c"],
    uncovered: ["b"],
    read: true,
    without: ["q"],
    at: 2,
  });
  const { pages } = await merged(
    { pages: { p: ours, q: page() } },
    { pages: { p: theirs, q: page({ read: true }) } },
  );
  assert.deepEqual([pages.p, pages.q.read], [{ ...theirs, answers: { a: 0, b: 1, c: 3 } }, true]);
});

test("an incident keeps its best outcome", async () => {
  const [best, costly] = ["resolved", "resolved at a cost"];
  const { incidents } = await merged(
    { incidents: { a: best, b: costly } },
    { incidents: { a: costly, b: best, c: costly } },
  );
  assert.deepEqual(incidents, { a: best, b: best, c: costly });
});

test("a sheet with other answers is kept beside this browser's", async () => {
  const { sheets } = await merged(
    { sheets: { a: sheet("1"), b: sheet("2") } },
    { sheets: { a: sheet("3"), b: sheet("2"), c: sheet("4") } },
  );
  assert.deepEqual(sheets, { a: sheet("1"), "a 2": sheet("3"), b: sheet("2"), c: sheet("4") });
});
