// What the browser keeps of a reader's work, and how the navigation and a chapter's review show it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, blockStorage, cases, fire, LESSON, load, one, press, requested, setInSight, SITE, texts, visit, window } from "./site.mjs";

const PREFIX = "redislab:/redis/:";
const [FIRST, OPTIONAL, LAST] = ["notebooks/01-basics/start", "notebooks/01-basics/extra", "notebooks/02-more/end"];
/** @type {(...names: string[]) => string} */
const chapter = (...names) => `<li class="toctree-l0"><p class="caption"></p><ul>${
  names.map((name) => `<li><a class="internal" href="${SITE}${name}.html">${name.split("/").at(-1)}</a></li>`).join("")}</ul></li>`;
const PAGE = `<nav class="bd-links"><ul>${chapter(FIRST, LESSON, OPTIONAL, "book/review")}${chapter(LAST)}</ul></nav>
  <article class="bd-article"><p class="lab-start"><a href="#">Start</a></p></article>`;
const [BEGUN, READ] = [{ at: 1 }, { at: 1, read: true }];
const CHOICE = { name: "who", question: "Who wins?", choices: ["A", "B"], released: [{ question: "Who?", choices: ["a", "b"] }] };
const NUMBER = { name: "count", question: "How many are lost?", choices: [], released: [{ question: "How many?", choices: [] }] };

const stored = (name = LESSON) => JSON.parse(window.localStorage.getItem(PREFIX + name));
/** @type {(name: string, detail: unknown) => void} */
const send = (name, detail) => fire(window.document, `redislab:${name}`, { detail });
const marks = (selector = ".bd-links a") => all(selector).map((link) => one("[aria-hidden]", link)?.textContent ?? "-").join("");

/** @param {Record<string, unknown>} entries @param {{body?: string, path?: string, splits?: object[], modules?: () => unknown}} [options] */
function prepare(entries = {}, { body = PAGE, splits, ...options } = {}) {
  visit(body, {
    ...options, stored: Object.fromEntries(Object.entries(entries).map(([name, entry]) => [PREFIX + name, entry])),
    globals: { redislabEdition: { root: "./", optional: [OPTIONAL] }, redislabSplits: splits },
  });
}

/** @param {Parameters<typeof prepare>} values */
async function open(...values) {
  prepare(...values);
  await load("storage.js", "moves.js", "saved-games.js", "progress.js", "review.js");
}

cases("a stored answer is restored", {
  "by a choice's position": [CHOICE, { who: 1 }, "B"],
  "as a number": [NUMBER, { count: 0 }, 0],
  "from an earlier wording": [CHOICE, { "Who?": "a" }, "A"],
  "as a number from an earlier wording": [NUMBER, { "How many?": 7 }, 7],
  "by the question's text": [CHOICE, { "Who wins?": "B" }, "B"],
  "not if the number of choices has changed": [{ ...CHOICE, choices: ["A", "B", "C"] }, { "Who?": "a" }, undefined],
  "not as a number for a choice": [CHOICE, { "Who?": 1 }, undefined],
  "not as a choice for a number": [NUMBER, { "How many?": "few" }, undefined],
}, async (about, answers, expected) => {
  await open({ [LESSON]: { answers } });
  window.redislabQuestion(about);
  assert.deepEqual([window.redislabAnswers.has(about.question), window.redislabAnswers.get(about.question)], [expected !== undefined, expected]);
});

cases("a new answer is stored", {
  "as a position": [CHOICE.question, "B", { who: 1 }], "as a number": [NUMBER.question, 3, { count: 3 }], "under a reader's own question": ["Mine?", "yes", { "Mine?": "yes" }],
}, async (question, guess, answers) => {
  await open();
  [CHOICE, NUMBER].forEach(window.redislabQuestion);
  window.redislabAnswers.set(question, guess);
  send("answer", question);
  assert.deepEqual(stored().answers, answers);
});

test("a restored answer doesn't count as new work", async () => {
  await open({ [LESSON]: { answers: { who: 1 }, at: 5 } });
  window.redislabQuestion(CHOICE);
  send("answer", CHOICE.question);
  assert.equal(stored().at, 5);
});

test("what was shown or uncovered is found under any wording, and stored once", async () => {
  await open({ [LESSON]: { shown: ["Who?"], uncovered: ["count"] } });
  [CHOICE, NUMBER].forEach(window.redislabQuestion);
  assert.deepEqual([CHOICE, NUMBER].map(({ question }) => [window.redislabShown.has(question), window.redislabUncovered.has(question)]), [[true, false], [false, true]]);
  for (const { question } of [NUMBER, CHOICE]) send("uncovered", question);
  assert.deepEqual(stored().uncovered, ["count", "who"]);
});

test("a change keeps what another tab has stored", async () => {
  await open();
  window.localStorage.setItem(PREFIX + LESSON, JSON.stringify({ code: { theirs: "1" } }));
  send("code", { place: "mine", code: "2" });
  assert.deepEqual(stored().code, { theirs: "1", mine: "2" });
  assert.deepEqual(texts(".lab-end p"), ["Your answers are saved in this browser only."]);
});

test("without storage, work lasts for the visit, and nothing says that it is saved", async () => {
  prepare();
  blockStorage("localStorage");
  await load("storage.js", "moves.js", "saved-games.js", "progress.js");
  assert.deepEqual(texts(".lab-end *"), []);
  for (const code of ["1", "2"]) send("code", { place: "mine", code });
  assert.deepEqual([window.redislabCode, marks()], [{ mine: "2" }, "-◐---"]);
  assert.deepEqual(texts(".lab-saved"), []);
});

cases("the navigation", {
  "of a new reader": [{}, "-----", "--", undefined, "Start"],
  "continues a lesson that was begun": [{ [FIRST]: BEGUN }, "◐----", "◐-", 0, "start"],
  "goes on after a lesson that was read": [{ [FIRST]: READ }, "✓----", "◐-", 1, "keys"],
  "skips an optional lesson": [{ [FIRST]: READ, [LESSON]: READ }, "✓✓---", "✓-", 2, "end"],
  "unless it was begun": [{ [FIRST]: READ, [LESSON]: READ, [OPTIONAL]: BEGUN }, "✓✓◐--", "◐-", 2, "extra"],
  "follows the latest work": [{ [FIRST]: BEGUN, [LAST]: { at: 2 } }, "◐---◐", "◐◐", 0, "end"],
  "has nothing to continue at the end": [{ [LAST]: READ }, "----✓", "-✓", 1, "Start"],
}, async (entries, lessons, chapters, read, next) => {
  await open(entries);
  assert.deepEqual([marks(), marks(".caption")], [lessons, chapters]);
  assert.equal(texts(".lab-progress p:not([role])")[0]?.split(".")[0], read === undefined ? read : `${read} of 4 lessons read`);
  assert.equal(one(".lab-start a").textContent, next === "Start" ? next : `Continue with “${next}”`);
});

test("a page that comes back from the browser's history catches up", async () => {
  await open();
  window.localStorage.setItem(PREFIX + FIRST, JSON.stringify(READ));
  fire(window, "pageshow", { persisted: true });
  assert.equal(marks(), "✓----");
});

test("a lesson is read once its end has been in sight", async () => {
  await open();
  setInSight(one(".lab-end"), false);
  assert.equal(stored(), null);
  setInSight(one(".lab-end"), false, true);
  assert.deepEqual([stored().read, marks()], [true, "-✓---"]);
});

cases("there is no end to reach on", {
  "a page that is no lesson": [{ path: "book/errors.html" }], "a lesson that is still being built": [{ body: `${PAGE}<p class="lab-waiting"></p>` }],
}, async (options) => {
  await open({}, options);
  assert.deepEqual(texts(".lab-end"), []);
});

const SHEET = "redislab-sheet:/redis/:5";
const GAME = "redislab-game:/redis/:oom";
const EVERYTHING = [SHEET, GAME, PREFIX + LESSON, PREFIX + FIRST];
cases("starting over asks, and removes", {
  "this lesson": ["Start this lesson over", [true], [SHEET, GAME, PREFIX + FIRST]],
  "no lesson without consent": ["Start this lesson over", [false], EVERYTHING],
  "this book": ["Start the book over", [true, false], [SHEET]],
  "this book with its sheets": ["Start the book over", [true, true], []],
  "nothing without consent": ["Start the book over", [false], EVERYTHING],
}, async (label, replies, left) => {
  await open({ [LESSON]: BEGUN, [FIRST]: READ });
  const foreign = ["another book", "redislab-sheet:/redis/other/:5", "redislab-game:/redis/other/:oom"];
  for (const key of [...foreign, SHEET, GAME]) window.localStorage.setItem(key, "1");
  const unasked = [...replies];
  window.confirm = () => unasked.shift() ?? assert.fail("one question too many");
  await press(label);
  assert.deepEqual([Object.keys(window.localStorage).sort(), requested("reload").length, unasked], [[...foreign, ...left].sort(), Number(replies[0]), []]);
});

/** Stores an entry as another tab does. @type {(name: string, entry: object) => void} */
function storeElsewhere(name, entry) {
  window.localStorage.setItem(PREFIX + name, JSON.stringify(entry));
  fire(window, "storage", { key: PREFIX + name });
}

const THEIRS = { answers: { who: 1, "Mine?": "yes" }, shown: ["count"], uncovered: ["Who?"], code: { x: "new" }, solved: { x: "new" } };
const FOLLOWED = ["B", "yes", true, true, { x: "new" }, { x: "new" }];
cases("a page follows its entry", {
  "when another tab changes it": [{}, THEIRS, "storage", { key: PREFIX + LESSON }, [FOLLOWED]],
  "when it comes back from the browser's history": [{ answers: { who: 0 }, code: { x: "old" } }, THEIRS, "pageshow", { persisted: true }, [FOLLOWED]],
  "when another tab starts over": [THEIRS, {}, "storage", { key: null }, [[undefined, undefined, false, false, {}, {}]]],
  "and no other": [{}, THEIRS, "storage", { key: PREFIX + FIRST }, []],
}, async (before, after, type, fields, expected) => {
  await open({ [LESSON]: before });
  [CHOICE, NUMBER].forEach(window.redislabQuestion);
  /** @type {unknown[]} */
  const seen = [];
  window.document.addEventListener("redislab:stored", () => seen.push([
    window.redislabAnswers.get(CHOICE.question), window.redislabAnswers.get("Mine?"), window.redislabShown.has(NUMBER.question),
    window.redislabUncovered.has(CHOICE.question), window.redislabCode, window.redislabSolved,
  ]));
  window.localStorage.setItem(PREFIX + LESSON, JSON.stringify(after));
  fire(window, type, fields);
  assert.deepEqual([seen, stored()], [expected, after]);
});

test("work that didn't fit into storage outlasts another tab's change, and is stored with the next", async () => {
  await open();
  const storage = window.localStorage;
  blockStorage("localStorage");
  send("code", { place: "mine", code: "newer" });
  window.localStorage = storage;
  storeElsewhere(LESSON, { code: { mine: "older", theirs: "1" } });
  assert.deepEqual(window.redislabCode, { mine: "newer", theirs: "1" });
  send("shown", "Why?");
  assert.deepEqual(stored().code, { mine: "newer", theirs: "1" });
});

const SPLIT = { from: LESSON, to: OPTIONAL, review: "book/review", anchors: ["moved"], questions: ["who"], places: ["x"] };
cases("a link", {
  "to a section that has moved follows it": [`${LESSON}.html?q=1#moved`, [`${SITE}${OPTIONAL}.html?q=1#moved`]],
  "to another section stays": [`${LESSON}.html#stays`, []],
  "to another lesson stays": [`${FIRST}.html#moved`, []],
}, async (path, expected) => {
  await open({}, { path, splits: [SPLIT] });
  assert.deepEqual(requested("replace"), expected);
});

test("work follows a split before the new lesson reads it", async () => {
  await open({ [LESSON]: { ...READ, answers: { who: 1 }, shown: ["who", "other"], code: { x: "1", y: "2" } } }, { path: `${OPTIONAL}.html`, splits: [SPLIT] });
  assert.deepEqual([window.redislabCode, [...window.redislabShown], stored().code, stored().shown, marks()], [{ x: "1" }, ["who"], { y: "2" }, ["other"], "-✓✓--"]);
});

const RETRY = `${FIRST} count`;
cases("a review asks again", {
  "not what was never answered": [NUMBER, {}, {}, false],
  "what was skipped": [NUMBER, { shown: ["count"] }, {}, true],
  "a wrong choice": [CHOICE, { answers: { who: 0 } }, {}, true],
  "not a right choice": [CHOICE, { answers: { who: 1 }, shown: ["who"] }, {}, false],
  "not a number at the edge of the tolerance": [NUMBER, { answers: { count: 75 } }, {}, false],
  "a number beyond it": [NUMBER, { answers: { count: 74 } }, {}, true],
  "after a wrong second try": [NUMBER, { answers: { count: 1 } }, { answers: { [RETRY]: 2 }, shown: [RETRY] }, true],
  "not after a right one": [NUMBER, { answers: { count: 1 } }, { answers: { [RETRY]: 100 } }, false],
}, async (about, lesson, review, isAsked) => {
  const meta = { choices: about.choices, answer: about === CHOICE ? "B" : 100, tolerance: 0.25 };
  const prediction = { lesson: FIRST, place: "Start", href: "#", excerpt: "", about, predict: { kind: "predict" }, check: { kind: "check", meta } };
  await open({ [FIRST]: lesson, "book/review": review }, {
    path: "book/review.html", body: `<div class="lab-review-predictions"><script type="application/json">${JSON.stringify([prediction])}</script></div>`,
    modules: () => ({ mount: (/** @type {any[]} */ ...[box, { kind }]) => box.append(kind) }),
  });
  assert.deepEqual(texts(".lab-review-retry > *"), isAsked ? ["Start", "", "predict", "check"] : []);
  assert.match(texts("p")[0], isAsked ? /^You missed/ : /^Nothing to try again/);
  storeElsewhere("book/review", { ...review, at: 2 }); // an earlier try doesn't come back with it
  if (isAsked) assert.ok(!window.redislabAnswers.has(about.question) && !window.redislabShown.has(about.question));
  for (const [entry, count] of /** @type {[object, number][]} */ ([[{}, 0], [{ shown: [about.name] }, review.answers?.[RETRY] === 100 ? 0 : 1]])) {
    storeElsewhere(FIRST, entry);
    assert.equal(texts(".lab-review-retry").length, count);
  }
});

test("a review lists only the exercises that are left", async () => {
  await open({ [FIRST]: { solved: { "answer old-a": "" } }, [LAST]: { solved: { "answer c": "" } } }, { body: `<div class="lab-review-exercises">
    <ul data-lesson="${FIRST}"><li data-anchors="a old-a">a</li><li data-anchors="b">b</li></ul><ul data-lesson="${LAST}"><li data-anchors="c">c</li></ul></div>` });
  const left = () => [texts("li"), texts("ul").length, texts(".lab-review-count")];
  assert.deepEqual(left(), [["b"], 1, ["You've solved 2 of this chapter's 3 exercises."]]);
  storeElsewhere(LAST, {});
  assert.deepEqual(left(), [["b", "c"], 2, ["You've solved 1 of this chapter's 3 exercises."]]);
});

test("the cheat sheet's button hides the rest for one printout", async () => {
  await open({}, { body: '<section id="cheat-sheet"><h2></h2></section>' });
  await press("Print the cheat sheet");
  assert.deepEqual([one("html").className, requested("print").length], ["lab-cheat-sheet-only", 1]);
  fire(window, "afterprint");
  assert.equal(one("html").className, "");
});
