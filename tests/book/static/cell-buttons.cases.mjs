// The buttons, notes and output of a lesson's cells. A stand-in takes the place of the module that runs Python.

import assert from "node:assert/strict";
import { resolveObjectURL } from "node:buffer";
import { test } from "node:test";
import { all, cases, deferred, define, fire, ids, LESSON, load, notify, one, press, requested, settle, SITE, texts, until, visit, window } from "./site.mjs";

const OUTPUT = '<div class="cell_output"><pre>1</pre></div>';
const STARTER = "setup()\nx = ...\ncheck_x(x)";
/** @type {(id: string, code: string, tags?: string, output?: string) => string} */
const cell = (id, code, tags = "", output = OUTPUT) =>
  `<div class="cell ${tags}" id="${id}"><div class="cell_input"><div class="highlight"><pre>${code}\n</pre></div></div>${output}</div>`;
/** @type {(id: string, output?: string, tags?: string) => string} */
const hidden = (id, output = "", tags = "") => `<div class="cell ${tags}" id="${id}"><div class="lab-source" hidden data-code="${id}()"></div>${output}</div>`;
const PAIR = cell("a", "a = 1") + cell("b", "b = 2");
const EXERCISE = `<section id="task"><a id="old-task"></a>${cell("x", STARTER, "lab-answer")}</section>`;
const STORED = `redislab:/redis/:${LESSON}`;

const stored = () => JSON.parse(window.localStorage.getItem(STORED));
const buttons = (id = "a") => texts(`#${id} .lab-cell-bar button`);
const status = (id = "a") => texts(`#${id} .lab-cell-bar [role=status]`)[0];

/** @param {string} body @param {{code?: object, solved?: object, path?: string, about?: object | null}} [options] */
async function open(body, { code = {}, solved = {}, path, about = { cells: "cells.mjs" } } = {}) {
  /** @type {any} */
  const python = {
    runs: [], editors: [], stops: 0, isBroken: false, questions: [], agrees: true,
    begin: (/** @type {any[]} */ ...values) => Object.assign(python, values[3]),
    run(/** @type {any[]} */ ...[target, say]) {
      python.runs.push({ target, say, ...deferred() });
      return python.runs.at(-1).promise;
    },
    stop() { python.stops += 1; },
    change(/** @type {any[]} */ ...[, , write, submit]) {
      /** @type {string[]} */
      const calls = [];
      python.editors.push({ write, submit, calls });
      return { focus: () => calls.push("focus"), follow: (/** @type {string} */ text) => calls.push(text) };
    },
    /** Ends the latest run with a cell that failed, or with none. */
    async finish(/** @type {any} */ failed) {
      const { target, resolve } = python.runs.at(-1);
      const ranWith = new Map(python.cells.map((/** @type {any} */ each) => [each, each.code]));
      const failedWith = failed === target ? ranWith : undefined;
      target.output = { code: target.code, ranWith, failedWith, isChanged: true, reset() { delete target.output; } };
      for (const each of python.cells) each.refresh();
      resolve(failed);
      await settle();
    },
  };
  visit(`<article class="bd-article"><section>${body}</section></article>`, {
    path, stored: { [STORED]: { code, solved } }, modules: () => (python.isBroken ? Promise.reject(new Error("offline")) : python),
    globals: {
      redislabLabs: { address: new URL(`${SITE}alive/`), whatThereIs: async () => about, load: async () => ({}) },
      confirm: (/** @type {string} */ question) => python.questions.push(question) && python.agrees,
    },
  });
  await load("storage.js", "moves.js", "saved-games.js", "progress.js", "cell-staleness.js", "cells.js");
  return python;
}

cases("cells have buttons", {
  "in a lesson": [{}, ["Run", "Edit"]],
  "not on another page": [{ path: "book/errors.html" }, []],
  "not in a build without labs": [{ about: null }, []],
}, async (options, expected) => {
  await open(PAIR, options);
  assert.deepEqual([buttons(), texts(".lab-note, .lab-orphans")], [expected, []]);
});

test("the runner gets each cell's role, code and the hidden cells that show its results", async () => {
  const python = await open(
    hidden("p", "", "tag_parameters") + cell("a", "a = 1") + hidden("h1", OUTPUT) + hidden("h2") + hidden("h3", OUTPUT) + hidden("h4")
    + cell("b", "b = 2", "tag_needs-machine") + hidden("q", OUTPUT, "tag_asks") + cell("c", "c = 3")
    + `<section id="task">${hidden("h5", OUTPUT)}${cell("x", "x = 4", "lab-answer")}${hidden("h6", OUTPUT)}${cell("s", "x = 5", "tag_hide-cell")}</section>`,
    { code: { "a = 1": "a = 9", "p()": "1 / 0" } });
  await press("Run");
  /** @type {Record<string, any>} */
  const cells = Object.fromEntries(python.cells.map((/** @type {any} */ each) => [each.element.id, each]));
  const summary = [..."pabcxs"].map((id) => [cells[id].role, cells[id].code, cells[id].followers.map((/** @type {any} */ each) => each.element.id).join()]);
  assert.deepEqual(summary, [
    ["lesson", "p()", ""], ["lesson", "a = 9", "h1,h2,h3"], ["lesson", "b = 2", ""], ["lesson", "c = 3", ""], ["answer", "x = 4", ""], ["solution", "x = 5", ""],
  ]);
  assert.deepEqual([cells.p.parameters, cells.a.parameters, cells.b.needsMachine, python.folder], [true, false, true, "notebooks/01-basics"]);
});

test("one cell runs at a time, shows its progress and can be stopped", async () => {
  const python = await open(PAIR);
  await press("Run");
  assert.deepEqual([buttons()[0], status(), one("progress").hidden], ["Stop", "Starting Python", false]);
  python.runs[0].say("Running", 0.5);
  python.runs[0].say("Still running");
  await press("Run", one("#b"));
  assert.deepEqual([status(), one("progress").value, status("b"), python.stops], ["Still running", 0.5, "Another cell is still running.", 0]);
  await press("Stop");
  await python.finish();
  assert.deepEqual([python.stops, buttons(), status(), status("b"), one("progress").hidden], [1, ["Run", "Edit", "Reset"], "", "", true]);
});

cases("a failure of", {
  "an earlier step is opened and explained": [0, "An earlier step failed, so this cell did not run.", 1],
  "the cell itself needs no remark": [1, "", 0],
  "a later step is only opened": [2, "", 1],
}, async (index, expected, revealed) => {
  const error = '<p class="lab-error"></p>';
  const python = await open(`<details>${hidden("h", error)}</details>${cell("a", "a = 1", "", error)}<details>${hidden("i", error)}</details>`);
  await press("Run");
  await python.finish(python.cells[index]);
  assert.deepEqual([status(), all("details[open]").length, requested("scrollIntoView").length], [expected, revealed, revealed]);
});

for (const label of ["Run", "Edit"]) {
  test(`${label} says when its code can't be loaded`, async (context) => {
    context.mock.method(console, "error", () => {});
    (await open(PAIR)).isBroken = true;
    await press(label);
    assert.match(status(), /could not be loaded/);
    assert.deepEqual([buttons(), texts("[disabled]")], [["Run", "Edit"], []]);
  });
}

test("an edit is stored, and a note says which code the output is from", async () => {
  const python = await open(PAIR);
  const note = () => texts("#a.lab-has-stale-output .lab-stale").join();
  await press("Edit");
  assert.deepEqual([buttons(), texts("#a .highlight"), note()], [["Run", "Reset"], [], ""]);
  const [{ write, submit }] = python.editors;
  write("a = 2");
  assert.match(note(), /from the original code/);
  assert.deepEqual([stored().code, buttons()], [{ "a = 1": "a = 2" }, ["Run", "Reset", "Download as notebook"]]);
  submit();
  await settle();
  await python.finish();
  assert.equal(note(), "");
  write("a = 3");
  assert.match(note(), /from an earlier edit/);
  write("a = 1");
  assert.deepEqual(stored().code, {});
  await press("Run");
  await python.finish(python.cells[0]);
  assert.match(note(), /not from the one that failed/);
});

test("Reset stops the cell, and restores its code, its output and the hidden steps that depend on it", async () => {
  const error = '<p class="lab-error"></p>';
  const python = await open(hidden("failed", error) + hidden("fine") + cell("a", "a = 1") + hidden("follower", OUTPUT) + cell("b", "b", "", error), { code: { "a = 1": "a = 2" } });
  assert.deepEqual([texts("#a .highlight"), buttons()], [["a = 2"], ["Run", "Edit", "Reset", "Download as notebook"]]);
  await press("Run");
  /** @type {string[]} */
  const restored = [];
  for (const each of python.cells) each.output = { hasFailed: Boolean(one(".lab-error", each.element)), reset: () => restored.push(each.element.id) };
  await press("Reset");
  assert.deepEqual([python.stops, restored.sort(), texts("#a .highlight"), stored().code], [1, ["a", "failed", "follower"], ["a = 1\n"], {}]);
});

test("an edited answer asks for a check, instead of saying how to fill in the starter code", async () => {
  const output = '<div class="cell_output"><p class="lab-feedback" data-outcome="not answered">Replace each</p></div>';
  const python = await open(`<section id="task">${cell("x", STARTER, "lab-answer", output)}</section>`, { code: { "answer task": "check_x(1)" } });
  const shown = () => texts(".lab-feedback, .lab-note");
  assert.deepEqual(shown(), ["Press Check to see whether this answer is right."]);
  await press("Check");
  await python.finish();
  assert.deepEqual(shown(), []);
  await press("Reset");
  assert.deepEqual(shown(), ["Replace each"]);
});

const CHAIN = cell("a", "a = 1") + hidden("h", OUTPUT) + cell("b", "b = 2") + hidden("i", OUTPUT) + EXERCISE + cell("s", "s = 3", "tag_hide-cell") + cell("z", "z = 4");
const stale = () => ids(".lab-has-stale-output").join("");

cases("a page opens with stale outputs from a stored edit", {
  "of the first cell": ["a = 1", "ahbisz"], "of a later cell": ["b = 2", "bisz"], "of a solution": ["s = 3", "sz"], "but not of an answer": ["answer task", ""],
}, async (place, expected) => {
  await open(CHAIN, { code: { [place]: "edit" } });
  assert.equal(stale(), expected);
});

test("an output is stale whenever the code above differs from what it ran with", async () => {
  const python = await open(CHAIN);
  await press("Edit");
  const [{ write }] = python.editors;
  write("a = 2");
  assert.deepEqual([stale(), texts(".lab-update button")], ["ahbisz", ["Update", "Update"]]);
  write("a = 1");
  assert.deepEqual([stale(), texts(".lab-update button")], ["", []]);
  write("a = 2");
  for (const [label, id] of [["Run", "a"], ["Update", "h"], ["Check", "x"]]) {
    await press(label, one(`#${id}`));
    await python.finish();
  }
  assert.deepEqual([stale(), texts(".lab-update button")], ["bisz", ["Update"]]);
  await press("Run", one("#b"));
  await python.finish();
  await press("Reset");
  assert.deepEqual([stale(), texts("#x .lab-stale")], ["x", ["Stale: the code above has changed since this output."]]);
});

test("neither an edit nor a failure makes a standalone cell stale", async () => {
  const python = await open(cell("a", "a = 1") + hidden("q", OUTPUT, "tag_standalone") + hidden("h", OUTPUT), { code: { "a = 1": "a = 2" } });
  assert.equal(stale(), "ah");
  await press("Run");
  await python.finish(python.cells[0]);
  assert.equal(stale(), "ah");
});

cases("Reset brings back the book's outputs further down", {
  "that ran with the edit": [{}, {}, "", false],
  "but not below another edit": [{ "b = 2": "b = 3" }, {}, "bisz", true],
  "but not in place of a lab that the reader has taken over": [{}, { isTakenOver: true }, "z", true],
}, async (code, output, expected, isKept) => {
  const python = await open(CHAIN, { code: { "a = 1": "a = 2", ...code } });
  for (const [label, id] of [["Run", "b"], ["Update", "i"], ["Run", "z"]]) {
    await press(label, one(`#${id}`));
    await python.finish();
  }
  Object.assign(python.cells.at(-1).output, output);
  await press("Reset");
  assert.deepEqual([stale(), Boolean(python.cells.at(-1).output)], [expected, isKept]);
});

test("Reset removes an error that the edit has caused further down", async () => {
  const python = await open(CHAIN, { code: { "a = 1": "a = 2" } });
  await press("Run", one("#b"));
  await python.finish(python.cells[2]);
  await press("Reset");
  assert.deepEqual([stale(), texts(".lab-stale-error")], ["", []]);
});

test("a failure makes later outputs stale, and an edit makes its error stale", async () => {
  const python = await open(CHAIN);
  await press("Check");
  await python.finish();
  await press("Run", one("#b"));
  await python.finish(python.cells[2]);
  assert.deepEqual([stale(), texts(".lab-stale-error")], ["bisz", []]);
  await press("Edit");
  python.editors[0].write("a = 2");
  assert.equal(texts("#b .lab-stale-error").length, 1);
});

test("Reset and Discard ask first if there is code to lose", async () => {
  const code = { "a = 1": "mine", gone: "old" };
  const python = await open(PAIR, { code });
  python.agrees = false;
  await press("Reset");
  await press("Discard");
  assert.deepEqual([python.questions.length, stored().code, texts("#a .highlight, .lab-orphans pre")], [2, code, ["mine", "old"]]);
  await press("Edit", one("#b"));
  await press("Reset", one("#b"));
  assert.deepEqual([python.questions.length, buttons("b")], [2, ["Run", "Edit"]]);
});

test("cells and open editors follow what another tab has stored, and store nothing back", async () => {
  const python = await open(PAIR + EXERCISE, { code: { "a = 1": "mine", gone: "old" } });
  await press("Edit", one("#b"));
  const before = stored();
  window.redislabCode = { "b = 2": "theirs", "answer old-task": "check_x(1)", lost: "new" };
  window.redislabSolved = { "answer old-task": "check_x(1)" };
  fire(window.document, "redislab:stored");
  assert.deepEqual([texts(".highlight"), python.editors[0].calls], [["a = 1\n", "check_x(1)"], ["focus", "theirs"]]);
  assert.deepEqual([stale(), texts(".lab-solved").length, texts(".lab-orphans pre"), stored()], ["b", 1, ["new"], before]);
});

test("a cell without output has no stale note", async () => {
  await open(cell("a", "a = 1", "", ""), { code: { "a = 1": "a = 2" } });
  assert.deepEqual(texts(".lab-stale"), []);
});

test("a translated cell finds the edit of its English code", async () => {
  await open(cell("a", "a = 1  # 一", "", '<div class="lab-english-source" hidden data-code="a = 1  # one"></div>'), { code: { "a = 1  # one": "mine" } });
  assert.deepEqual(texts("#a .highlight"), ["mine"]);
});

cases("an answer is found under", {
  "its section": [{ "answer task": "new" }, "new"],
  "the section's old anchor": [{ "answer old-task": "old" }, "old"],
  "its section first": [{ "answer old-task": "old", "answer task": "new" }, "new"],
}, async (code, expected) => {
  await open(EXERCISE, { code });
  assert.deepEqual([texts("#x .highlight"), buttons("x").slice(0, 2), texts(".lab-stale")], [[expected], ["Check", "Write your answer"], []]);
});

cases("a checked answer is stored as solved", { "if it is right": ["right", { "answer task": "check_x(1)" }], "not if it is wrong": ["wrong", {}] }, async (outcome, solved) => {
  const python = await open(EXERCISE);
  await press("Write your answer");
  python.editors[0].write("check_x(1)");
  await press("Check");
  one("#x .cell_output").innerHTML = `<p class="lab-feedback" data-outcome="${outcome}"></p>`;
  await python.finish();
  assert.deepEqual([stored().solved, texts(".lab-note")], [solved, []]);
  python.editors[0].write("check_x(2)");
  assert.deepEqual(texts(".lab-note"), ["You have changed your answer since this result. Check it again."]);
  await press("Reset");
  assert.deepEqual([stored().solved, python.stops], [{}, 0]);
});

cases("an earlier visit's success is shown", { "for the same answer": ["check_x(1)", 1], "not for a changed one": ["check_x(2)", 0] }, async (answer, count) => {
  await open(EXERCISE, { code: { "answer task": answer }, solved: { "answer task": "check_x(1)" } });
  assert.equal(texts(".lab-solved").length, count);
});

test("an answer without the checker's call can get the starter code", async () => {
  await open(EXERCISE, { code: { "answer task": "x = 1\n" } });
  assert.match(texts(".lab-unchecked")[0], /doesn't call check_x\(\)/);
  await press("Add the starter code below it");
  assert.deepEqual([texts("#x .highlight"), texts(".lab-unchecked")], [[`x = 1\n\n${STARTER}`], []]);
});

cases("a click opens the editor", {
  "on an answer's code": ["#x pre", true, 1], "not at the end of a selection": ["#x pre", false, 0],
  "not beside the code": ["#x .cell_input", true, 0], "not on a lesson's code": ["#a pre", true, 0],
}, async (target, isCollapsed, count) => {
  const python = await open(PAIR + EXERCISE);
  window.getSelection = () => ({ isCollapsed });
  fire(one(target), "click");
  fire(one(target), "click");
  await settle();
  assert.equal(python.editors.length, count);
});

test("edits that have lost their cell are listed until they are discarded", async () => {
  await open(PAIR, { code: { "a = 1": "has a cell", gone: "first", "also gone": "second" } });
  assert.deepEqual(texts(".lab-orphans pre"), ["first", "second"]);
  await press("Discard");
  assert.deepEqual(texts(".lab-orphans pre"), ["second"]);
  await press("Discard");
  assert.deepEqual([texts(".lab-orphans"), stored().code], [[], { "a = 1": "has a cell" }]);
});

test("another version of some code names its exercise or section", async () => {
  const headed = EXERCISE.replace("</a>", '</a><h3>2. Wait<a class="headerlink">#</a></h3>');
  const code = { "1 answer task": "one", "2 answer old-task": "two", "1 a = 1": "three", "answer removed": "four" };
  await open(`<section id="setup"><h2>Setup</h2>${PAIR}</section>${headed}`, { code });
  assert.deepEqual(texts(".lab-orphans p"), ["2. Wait", "2. Wait", "Setup", "A cell that has changed or is no longer in this lesson"]);
  assert.deepEqual(all(".lab-orphans a").map((link) => link.getAttribute("href")), ["#task", "#task", "#setup"]);
});

test("the downloaded notebook has the reader's code to the letter, dollar signs included", async (context) => {
  const edit = "re.sub('a$', '$&', '$$ $` $1')";
  await open(cell("a", "a = 1") + cell("b", "b = 2") + cell("s", "s = 3", "tag_hide-cell"), { code: { "a = 1": edit, "s = 3": "s = '$&'" } });
  /** @type {(first: string, solution: string) => object[]} */
  const cells = (first, solution) => [
    ["markdown", "A lesson's cell:\n```\na = 1\n```"], ["code", first], ["code", "b = 2"], ["code", "other()"], ["markdown", "s = 3"], ["markdown", `\`\`\`python\n${solution}\n\`\`\``],
  ].map(([cell_type, source]) => ({ cell_type, source }));
  window.fetch = async (/** @type {URL} */ address) => {
    assert.equal(address.href, `${SITE}_sources/${LESSON}.ipynb`);
    return { json: async () => ({ nbformat: 4, cells: cells("a = 1", "s = 3") }) };
  };
  /** @type {any} */
  let link;
  context.mock.method(window.HTMLAnchorElement.prototype, "click", /** @this {unknown} */ function click() { link = this; });
  await press("Download as notebook");
  await until(() => link);
  assert.equal(link.download, "keys.ipynb");
  assert.deepEqual(JSON.parse(await resolveObjectURL(link.href)?.text() ?? ""), { nbformat: 4, cells: cells(edit, "s = '$&'") });
});

const WORDS = "a sentence that is too long for a phone";
cases("printed output", {
  "an error reply is marked": ["OK\n(error) ERR no\nOK", ["(error) ERR no"], []],
  "an exception is marked": ["got redis.ReadOnlyError: no", ["redis.ReadOnlyError: no"], []],
  "30 columns fit a phone": ["x".repeat(30), [], []],
  "31 columns may wrap": ["x".repeat(31), [], ["x".repeat(31)]],
  "a table wraps in its last column": [`${"k".repeat(22)}  ${WORDS}`, [], [WORDS]],
  "but not if that starts far right": [`${"k".repeat(23)}  ${WORDS}`, [], []],
  "numbers don't wrap": ["1 ".repeat(30), [], []],
  "an error stays in one piece": [`(error) ERR  ${WORDS}`, [`(error) ERR  ${WORDS}`], []],
  "10,000 characters may wrap": ["x".repeat(10_000), [], ["x".repeat(10_000)]],
  "a flood doesn't": ["x".repeat(10_001), [], []],
}, async (text, errors, wrapped) => {
  visit(`<div class="cell_output"><div class="output"><pre><span></span>${text}</pre></div></div>`);
  await load("output.js");
  assert.deepEqual([texts("pre"), texts(".lab-error-line"), texts(".lab-last-column")], [[text], errors, wrapped]);
});

test("a transcript in the text has its errors marked, and doesn't wrap", async () => {
  visit(`<div class="highlight-text"><pre>(error) ${WORDS}</pre></div>`);
  await load("output.js");
  assert.deepEqual([texts(".lab-error-line").length, texts(".lab-last-column")], [1, []]);
});

test("a keyboard reaches only the boxes that scroll", async () => {
  visit('<article class="bd-article"><pre id="rounded"></pre><pre id="wide"></pre></article>');
  await load("output.js");
  for (const [at, box] of all("pre").entries()) {
    define(box, { clientWidth: 300, scrollWidth: 301 + at });
    notify("resize", box, {});
  }
  assert.deepEqual(ids("[tabindex]"), ["wide"]);
});
