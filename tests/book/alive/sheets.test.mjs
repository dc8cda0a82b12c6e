// The page on which a student solves an exercise sheet.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { ABOUT, all, asked, find, fire, press, python, reader, refuseStorage, texts, visit } from "./browser.mjs";
import { ALIVE, findPackages, fresh, settle, until, web } from "./modules.mjs";

findPackages();

const cell = (/** @type {string} */ source, metadata = {}, type = "code") => ({ cell_type: type, source, metadata });
const question = (/** @type {string} */ name, /** @type {string} */ value) =>
  [cell(`${name} = ${value}`, { nbgrader: { solution: true, grade_id: name } }), cell(`sheet.check("${name}", ${name})`)];
const notebook = ({ seed = "s1", a = "right", b = "noted", more = /** @type {object[]} */ ([]), ...rest } = {}) => ({
  nbformat: 4, cells: [cell(`student = "Zoë"\nseed = "${seed}"`), cell('sheet = Sheet("shard")'), ...question("a", a), ...question("b", b), ...more], ...rest,
});
const own = (/** @type {string} */ role, /** @type {string} */ name, /** @type {string} */ source, type = "code") =>
  cell(source, { redislab: { cell: "id", question: name, role } }, type);
const STUB = "# YOUR CODE HERE\nraise NotImplementedError()";
const fileOf = (/** @type {object} */ content, name = "shard.ipynb") => new File([JSON.stringify(content)], name);

/** @type {any} One page for all tests, because the modules that it imports keep their state. */
const labs = await visit("<main></main>");
const { markdown } = await import(new URL("sheet-dom.mjs", ALIVE).href);
const { asSheet, readSheet, rolesOf, scratchCell } = await import(new URL("sheet-file.mjs", ALIVE).href);
const { instructionsFor } = await import(new URL("sheet-questions.mjs", ALIVE).href);
const store = await import(new URL("sheet-store.mjs", ALIVE).href);
/** @type {{name: string, url: string}[]} */
const downloads = [];
web.HTMLAnchorElement.prototype.click = function () { downloads.push({ name: this.download, url: this.href }); };
web.fetch = async () => Response.json([{ name: "shard", title: "Shards", template: {} }]);
web.Option = function (/** @type {string} */ textContent) { return Object.assign(web.document.createElement("option"), { textContent }); };

/** @type {Record<string, string>} What each answer was when it last ran. A check reports that as its state. */
const values = {};
/** @type {Set<string>} The code that has run since the sheet was opened. */
const finished = new Set();
/** In place of sheet_plan.py: a cell needs those above it that say "needed", and an answer may ask for the setup. @param {any} request */
function answer({ do: action, view, number, source, cells = [], target, hasFailed, texts: written = [] }) {
  const needs = (/** @type {number} */ at) => cells.slice(0, at).filter((/** @type {any} */ { code, kind }) =>
    code.includes("needed") || (kind === "setup" && cells[at].code.includes("setup")));
  const versions = cells.map((/** @type {any} */ one, /** @type {number} */ at) => [...needs(at), one].map(({ code }) => code).join());
  if (action === "open sheet") finished.clear();
  if (action === "finish cell" && (!hasFailed || cells[target].isOwn)) finished.add(cells[target].code);
  const missing = action === "prepare cell" && needs(target).find((/** @type {any} */ { code }) => !finished.has(code));
  const plan = { next: missing ? cells.indexOf(missing) : target, versions, version: versions[target] };
  const answered = written.map((/** @type {string} */ text) => !["", "Why?\n\nYOUR ANSWER HERE"].includes(text));
  if (number) python.send({ view, number, ...plan, answered, text: "It is 7.", notebook: notebook({ seed: "practice-1" }) });
  if (action !== "run" || source.includes("loops")) return;
  const [name, value] = source.split(" = ");
  values[name] = value;
  const checked = /check\("(\w)/.exec(source)?.[1];
  if (checked) python.send({ view, type: "output", kind: "html", html: `<p data-sheet-state="${values[checked]}">${values[checked]}</p>` });
  if (source.includes("fails")) python.send({ view, type: "output", kind: "error", title: "Error" });
  if (source.includes("crashes")) labs.stop("no memory.");
  else python.send({ view, type: "done", outcome: source.includes("fails") ? "failed" : source.includes("port") ? "needs-machine" : "ok" });
}
python.answer = answer;
store.save("last", { name: "reloaded.ipynb", notebook: notebook() });
store.setOpenKey("last");
const starting = (await fresh("sheet.mjs")).start(find("main"), ABOUT);
find("link").onload();
await starting;
await until(() => find(".lab-editor").editor && !find(".sheet-answer pre"));
const afterReload = texts(".sheet-name");

/** @param {File[]} files */
async function drop(...files) {
  await fire(find("main"), "drop", { dataTransfer: { types: ["Files"], files } });
  await Promise.all(files.map((file) => file.arrayBuffer()));
  await settle();
}
async function reset() {
  Object.assign(reader, { agrees: true, questions: [] });
  if (find(".sheet")) await press("Close");
  web.localStorage.clear();
  python.answer = answer;
}
async function open(options = {}, name = "shard.ipynb") {
  await reset();
  await drop(fileOf(notebook(options), name));
  python.requests = [];
}
const answerTo = (name = "a") => find(`.sheet-answer[data-question=${name}]`);
const type = (/** @type {any} */ element, /** @type {string} */ code) => find(".lab-editor", element).editor.changed(code);
const idle = () => until(() => find(".sheet-toolbar button").hidden);
const finish = (/** @type {string} */ label, /** @type {any} */ within = undefined) => press(label, within).then(idle);
const status = (within = find(".sheet-toolbar")) => texts("span[role=status]", within)[0];
const ran = () => python.requests.splice(0).filter((each) => each.do === "run").map(({ source }) => source.replace(/ = .*|sheet\.|\(.*/gs, "")).join(" ");
const saved = () => store.list()[0].work.notebook.cells.slice(2).map((/** @type {any} */ { source }) => source.join("").slice(0, 11));
const verdicts = () => texts(".sheet-check .cell_output");
const notice = () => find(".sheet-notice[role=alert] p")?.textContent ?? "";

test("a reload returns to the open sheet", () => assert.deepEqual(afterReload, ["reloaded.ipynb"]));

test("a file opens under a name that Jupyter accepts, and only answers can be edited", async () => {
  for (const [name, shown] of [["a.IPYNB", "a.IPYNB"], ["a.ipynb.txt", "a.ipynb"], ["a.json", "a.ipynb"]]) {
    await open({}, name);
    assert.deepEqual(texts(".sheet-name"), [shown]);
  }
  assert.deepEqual([status(), find(".sheet-start").hidden, texts(".sheet-badge"), all(".lab-editor").length], ["Python is ready.", true, [], 2]);
  assert.deepEqual(texts("button", answerTo()), ["Run and check", "Add a scratch cell"]);
  assert.match(find(".lab-editor").editor.label, /^Your answer to a\./);
  assert.equal(find(".lab-editor").hasFocus, undefined);
});

test("anything but one sheet is refused with the reason", async () => {
  await reset();
  assert.equal(await fire(find("main"), "drop", { dataTransfer: { types: ["text/plain"] } }), false);
  assert.deepEqual([await fire(find("main"), "dragover", { dataTransfer: { types: ["Files"], files: [] } }), notice()], [true, ""]);
  await fire(find("[type=file]"), "change");
  assert.equal(notice(), "");
  await drop(fileOf({}), fileOf({}));
  assert.equal(notice(), "Open one file at a time.");
  await drop(fileOf({}, "x"));
  assert.match(notice(), /^x is not a notebook\./);
  const sized = (/** @type {number} */ size) => Object.defineProperty(fileOf(notebook()), "size", { value: size });
  const long = (/** @type {number} */ length) => fileOf(notebook({ more: [cell("x".repeat(length))] }));
  for (const [file, reason] of /** @type {[Blob, RegExp][]} */ ([
    [sized(20e6 + 1), /21 MB/], [long(200_001), /cell 7 has more/], [new Blob(["PK\x03\x04"]), /zip file/], [new Blob(["[]"]), /is not a notebook/],
    [fileOf({ nbformat: 4 }), /no list of cells/], [fileOf({ cells: [] }), /version 4/], [fileOf({ nbformat: 4, cells: [null] }), /cell 1 is neither/],
    [fileOf({ nbformat: 4, cells: [{ cell_type: "code", source: ["a", 1] }] }), /neither/], [fileOf({ nbformat: 4, cells: [cell("", {}, "odd")] }), /neither/],
    [fileOf({ nbformat: 4, cells: [cell('sheet = Sheet("x")', {}, "markdown")] }), /not an exercise sheet/],
    [new Blob([Uint8Array.of(0xff, 0x20)]), /is not UTF-8/],
  ])) await assert.rejects(readSheet(file), (/** @type {any} */ error) => reason.test(error.describe("f")));
  for (const file of [sized(20e6), long(200_000), fileOf(notebook({ more: Array(494).fill(cell("")) }))]) await readSheet(file);
});

test("cells keep their ids and roles, and an answer that became Markdown is code again", () => {
  const more = [
    { ...cell("c = 1", { nbgrader: { solution: true, grade_id: "c" } }, "markdown"), id: "c1" }, cell("1", { tags: ["screen-only"] }),
    cell("sheet.stage(1)"), cell("2", { nbgrader: {} }), cell("3", { tags: "screen-only" }), cell("4", { tags: ["parameters"] }), cell("text", [], "markdown"),
  ];
  const sheet = asSheet(notebook({ more }));
  assert.deepEqual([...rolesOf(sheet).values()].map(({ kind }) => kind).slice(6), ["answer", "provided", "provided", "provided", "scratch", "setup"]);
  assert.deepEqual([sheet.cells[6].id, "id" in sheet.cells[7], sheet.cells.at(-1).metadata], ["c1", false, {}]);
  assert.deepEqual([undefined, 4, 5].map((minor) => "id" in scratchCell(asSheet({ ...sheet, nbformat_minor: minor }))), [false, false, true]);
});

// DOMPurify needs a real browser, so what it removes is not checked here.
test("Markdown shows HTML and images as text, and opens links in another tab", () => {
  const box = markdown("Text\n\n# Title\n\n###### Small\n\n<b>bold</b> ![photo](http://localhost/p.png) [web](http://localhost/)");
  assert.deepEqual([texts("h2, h6", box), texts("p", box).at(-1), all("a", box).map((link) => [link.text, link.target])], [["Title", "Small"], "<b>bold</b> photo web", [["web", "_blank"]]]);
  assert.deepEqual([10_000, 10_001].map((length) => all("pre", markdown("x ".repeat(length).slice(0, length))).length), [0, 1]);
});

test("Markdown keeps formulas as they were written, and shows attached pictures", () => {
  assert.deepEqual(texts("code", markdown("Text\n\n$a*b*c$ for $5 and $10, or `$4` and\n$$\n\\{x_1\\}\n$$")), ["$a*b*c$", "$4", "$$\n\\{x_1\\}\n$$"]);
  const attachments = { "a 图.png": { "image/png": ["AA", "BB"] }, "b.html": { "text/html": "AA" }, c: null };
  const box = markdown("Text\n\n![ring](attachment:a%20图.png) ![page](attachment:b.html) ![none](attachment:c) ![lost](attachment:d)", attachments);
  assert.deepEqual([all("img, a", box).map(({ alt, src }) => [alt, src]), texts("p", box).at(-1)], [[["ring", "data:image/png;base64,AABB"]], "page none lost"]);
});

test("the instructions cover the kinds of questions that a sheet has", () => {
  const [ours, code, words] = [{ kind: "answer" }, { kind: "answer", isOwn: true }, { kind: "words", isOwn: true }];
  const topics = (/** @type {object[]} */ ...roles) => instructionsFor(roles).match(/yours alone|hidden tests|by hand/g);
  assert.deepEqual([topics(ours), topics(code), topics(words)], [["yours alone"], ["hidden tests"], ["by hand"]]);
  assert.deepEqual(topics(words, code, ours), ["yours alone", "hidden tests", "by hand"]);
});

test("the instructions for Jupyter give way to this page's, and another language is pointed out", async () => {
  const tags = ["screen-only"];
  const more = [cell("pip install a", { tags }, "markdown"), cell("pip install b", {}, "markdown"), cell("Hello", { tags }, "markdown"), cell("**raw**", {}, "raw")];
  for (const [seed, language, last, notices] of [["s1", undefined, /sends it nowhere\.$/, 0], ["practice-1", "zh", /in quotes\.$/, 1]]) {
    await open({ seed, more, metadata: { redislab: { language } } });
    const [first, ...others] = texts(".sheet > :is(.sheet-text, pre)");
    assert.match(first, /** @type {RegExp} */ (last));
    assert.deepEqual([others, all(".sheet .sheet-notice").length], [["pip install b", "Hello", "**raw**"], notices]);
  }
});

test("an answer runs after what it needs and before its check, whose verdict an edit removes", async () => {
  await open({ a: "needed", b: "setup" });
  await finish("Run and check", answerTo("b"));
  assert.deepEqual([ran(), verdicts(), status(answerTo("b")), status()], ["student sheet a b check", ["", "setup"], "", "Your answers are saved in this browser."]);
  type(answerTo("b"), "b = fails");
  assert.deepEqual([verdicts(), saved()[2]], [["", ""], "b = fails"]);
  await finish("Run and check", answerTo("b"));
  assert.deepEqual([ran(), status(answerTo("b"))], ["b", ""]);
  type(answerTo(), "a = needed fails");
  await finish("Run and check", answerTo("b"));
  assert.deepEqual([ran(), status(answerTo("b")), web.scrolledTo.dataset.question], ["a", "This depends on another cell, which failed.", "a"]);
});

test("one cell runs at a time, and can be stopped or changed meanwhile", async () => {
  await open({ a: "loops", more: [cell("")] });
  await press("Run and check");
  await press("Run and check", answerTo("b"));
  await press("Delete");
  assert.deepEqual([status(answerTo("b")), status(find(".sheet-scratch"))], ["Another cell is still running.", "A cell is still running."]);
  await finish("Stop", answerTo());
  assert.deepEqual([ran(), status(answerTo()), status(answerTo("b"))], ["a", "Stopped. Your answers are still here.", ""]);
  await press("Run and check");
  type(answerTo(), "a = right");
  await python.send({ view: "cells", type: "done", outcome: "ok" });
  await idle();
  assert.deepEqual([status(answerTo()), verdicts()], ["You changed the answer while it ran. Run it again.", ["", ""]]);
  type(answerTo(), "a = loops");
  ran();
  await press("Check all");
  await settle();
  await finish("Stop");
  assert.deepEqual([ran(), texts(".sheet-summary li"), web.scrolledTo === answerTo()], ["student sheet a", [], true]);
  await press("Run and check");
  await press("Close");
  assert.ok(python.workers.at(-1).isEnded);
});

test("Check all runs the checks last, and the download says whether anything is unfinished", async () => {
  for (const [a, summary, unfinished] of [["right", "a: right", []], ["wrong", "a: wrong", ["a: wrong"]], ["fails", "a: error", ["a: error"]]]) {
    await open({ a });
    await press("Download");
    assert.match(status(), /unfinished or unchecked/);
    await finish("Check all");
    assert.deepEqual([ran(), texts(".sheet-summary li"), texts(".sheet-unfinished")], ["student sheet a b check check", [summary, "b: noted"], unfinished]);
    await press("b");
    assert.ok(web.scrolledTo === answerTo("b"));
    await press("Download");
    assert.match(status(), unfinished.length ? /unfinished or unchecked/ : /upload the file to your course\.$/);
  }
  assert.equal(downloads.at(-1)?.name, "shard.ipynb");
  await open({ seed: "fails", a: "setup" });
  await finish("Check all");
  assert.deepEqual([ran(), status()], ["student", "The sheet's first cells failed, so nothing was checked."]);
});

test("a scratch cell goes above an answer and below any other cell, and its code is not deleted unasked", async () => {
  await open();
  await press("Add a scratch cell", answerTo("b"));
  type(find(".sheet-scratch"), "needed");
  await press("Add a scratch cell", find(".sheet-scratch"));
  assert.deepEqual([saved().slice(2, 5), all(".cell").slice(4, 7).map((each) => find(".lab-editor", each).hasFocus)], [["needed", "", "b = noted"], [true, true, undefined]]);
  await finish("Run and check", answerTo("b"));
  assert.equal(ran(), "needed b check");
  reader.agrees = false;
  for (const scratch of all(".sheet-scratch")) await press("Delete", scratch);
  assert.deepEqual([saved().slice(2, 4), reader.questions.length, answerTo("b").contains(web.document.activeElement)], [["needed", "b = noted"], 1, true]);
  reader.agrees = true;
  await press("Delete");
  assert.equal(saved().length, 4);
});

test("a verdict is stale while the code that it depends on differs from what ran", async () => {
  await open();
  await press("Add a scratch cell");
  const stale = () => all(".sheet-check").map((each) => !find(".lab-stale", each).hidden);
  type(find(".sheet-scratch"), "needed = 1");
  await finish("Run and check");
  for (const [code, isStale] of /** @type {[string, boolean][]} */ ([["needed = 2", true], ["needed = 1", false]])) {
    type(find(".sheet-scratch"), code);
    await settle();
    assert.deepEqual(stale(), [isStale, false]);
  }
  await press("Delete");
  await settle();
  assert.deepEqual(stale(), [true, false]);
  await finish("Run and check");
  assert.deepEqual(stale(), [false, false]);
});

test("of an instructor's cells, a student edits the answers and runs the given code", async () => {
  await open({ more: [
    own("given", "", "g = 1"), own("answer", "a", STUB, "markdown"), own("test", "a", "t = 1"), own("words", "why", "w = 1"),
    own("words", "为什么", "YOUR ANSWER HERE", "markdown"), own("unknown", "", "u = 1"),
  ] });
  const scratch = "Add a scratch cell";
  assert.deepEqual(all(".cell").slice(6).map((each) => [all(".lab-editor, textarea", each).length, ...texts("button", each)]), [
    [0, "Run", scratch], [1, "Run and check", scratch], [0], [1, "Run", scratch], [1, scratch], [1, "Run", scratch, "Delete"],
  ]);
  await finish("Run and check", answerTo());
  assert.equal(ran(), "a check"); // not the test of the question with the same name
  await press(scratch, all(".sheet-words")[1]);
  assert.deepEqual(saved().slice(7, 10), ["w = 1", "", "YOUR ANSWER"]);
});

test("an answer to an instructor's question runs with its visible tests, and says what they show", async () => {
  const passed = () => texts(".sheet-test:not(.lab-has-stale-output) .sheet-passed:not([hidden])").length;
  for (const [code, tests, runs, result, passing, state] of /** @type {[string, string[], string, RegExp, number, string][]} */ ([
    ["q = 1", ["t = 1", "u = 1"], "q t u", /^The visible tests pass, but hidden/, 2, "noted"],
    ["q = 1", ["t = 1", "u = fails", "v = 1"], "q t u", /^Visible test 2 failed\.$/, 1, "wrong"],
    ["q = 1", ["t = port"], "q t", /^Visible test 1 failed\.$/, 0, "wrong"],
    ["q = 1", [], "q", /no visible tests/, 0, "noted"],
    ["q = fails", ["t = 1"], "q", /^$/, 0, "error"],
    [`q = 1\n${STUB}`, ["t = fails"], "q t", /^Visible test 1 failed\. Replace “# YOUR CODE HERE”/, 0, "wrong"],
    ["q = 1\n# YOUR CODE HERE\nq += 1", ["t = 1"], "q t", /^The visible tests pass/, 1, "noted"],
  ])) {
    await open({ more: [own("answer", "q-1", code), ...tests.map((each) => own("test", "q-1", each))] });
    await finish("Run and check", answerTo("q-1"));
    assert.deepEqual([ran(), passed()], [runs, passing]);
    assert.match(status(answerTo("q-1")), result);
    await finish("Check all");
    assert.equal(texts(".sheet-summary li")[2], `q-1: ${state}`);
  }
  await press("Add a scratch cell", answerTo("q-1"));
  await finish("Run and check", answerTo("q-1"));
  for (const [code, passing] of /** @type {[string, number][]} */ ([["needed = 1", 0], ["other = 1", 1]])) {
    type(find(".sheet-scratch"), code);
    await settle();
    assert.deepEqual([passed(), status(answerTo("q-1"))], [passing, ""]);
  }
  type(answerTo("q-1"), "q = 2");
  assert.equal(passed(), 0);
});

test("only the sheet's own cells run with the given values", async () => {
  const check = cell("t = 1", { redislab: { question: "q", role: "test", open_names: ["keys", 7] } });
  await open({ more: [own("given", "q", "g = 1"), own("answer", "q", "q = 1"), check] });
  await finish("Check all");
  const sent = python.requests.filter((each) => each.do === "run").map(({ openNames }) => openNames?.join() ?? "-");
  assert.deepEqual(sent, ["", "", "-", "-", "", "-", "keys", "-", "-"]);
});

test("a failure in an instructor's cell holds up no later question, unless it ends Python", async () => {
  for (const [role, code, check, runs, result] of /** @type {[string, string, string, string, RegExp][]} */ ([
    ["test", "p = needed fails", "t = 1", "p q t", /^The visible tests pass/],
    ["given", "p = needed fails", "t = fails", "p q t", /above has failed, which may be the cause/],
    ["test", "p = needed crashes", "t = 1", "p", /^This depends on another cell/],
  ])) {
    await open({ more: [own(role, "p", code), own("answer", "q", "q = 1"), own("test", "q", check)] });
    await finish("Run and check", answerTo("q"));
    assert.equal(ran(), runs);
    assert.match(status(answerTo("q")), result);
  }
});

test("Check all runs tests in place, and an answer in words is listed, saved and followed like any other", async () => {
  const more = (/** @type {string} */ text) => [
    own("answer", "p", "p = 1"), own("test", "p", "t = 1"), own("words", "why", text, "markdown"), own("answer", "q", "q = 1"), own("answer", "q", "r = 1"),
  ];
  await open({ more: more("Why?\n\nYOUR ANSWER HERE") });
  for (const [text, state] of [["", "not answered"], ["Why?\n\nYOUR ANSWER HERE", "not answered"], ["YOUR ANSWER HERE\nSo.", "noted"], ["It *moves*.", "noted"]]) {
    await fire(Object.assign(find("textarea"), { value: text }), "input");
    assert.deepEqual(texts(".sheet-summary li"), []);
    await finish("Check all");
    assert.deepEqual([ran(), texts(".sheet-summary li").slice(2)], ["student sheet a b p t q r check check", ["p: noted", `why: ${state}`, "q: noted"]]);
    await press("Download");
    assert.equal(/unfinished/.test(status()), state !== "noted");
  }
  await press("why");
  const [box, [{ key, work }]] = [web.document.activeElement, store.list()];
  assert.deepEqual(work.notebook.cells[8], { ...more("")[2], source: ["It *moves*."] });
  store.save(key, { name: "shard.ipynb", notebook: notebook({ more: more("Theirs") }) });
  await fire(web, "storage", { key });
  assert.deepEqual([box === find("textarea"), box.value, texts(".sheet-summary li")], [true, "Theirs", []]);
});

test("a practice sheet shows its progress, and remembers a solution that was shown", async () => {
  await reset();
  python.answer = () => {};
  await press("Make a practice sheet");
  for (const [news, shown] of /** @type {[object, string][]} */ ([
    [{ type: "loading", loaded: 2e6, total: 8e6 }, "Loading Python: 2 of 8 MB"], [{ type: "loading", loaded: 8e6, total: 8e6 }, "Making your sheet"],
    [{ type: "other" }, "Making your sheet"], [{ type: "failed", text: "offline" }, "The sheet could not be made: offline"],
  ])) {
    await python.send(news);
    assert.deepEqual(texts("p.sheet-status"), [shown]);
  }
  python.answer = answer;
  await press("Make a practice sheet");
  await finish("Show the solution");
  await press("Download");
  assert.deepEqual([texts(".sheet-badge"), status()], [["Practice"], "Downloaded."]);
  await press("Close");
  await press("Continue");
  assert.deepEqual(texts(".sheet-solution"), ["It is 7.", ""]);
});

test("a practice sheet doesn't replace a file that was chosen meanwhile", async () => {
  await reset();
  python.answer = () => {};
  await press("Make a practice sheet");
  assert.equal(find(".sheet-card button").disabled, true);
  Object.defineProperty(find("[type=file]"), "files", { value: [fileOf(notebook())] });
  await fire(find("[type=file]"), "change");
  await until(() => find(".sheet"));
  answer(asked("practice sheet").at(-1));
  await settle();
  assert.deepEqual([texts(".sheet-name"), find(".sheet-card button").disabled], [["shard.ipynb"], false]);
});

test("a sheet stays usable if Python fails", async () => {
  await reset();
  python.answer = () => labs.stop("no memory.");
  await drop(fileOf(notebook()));
  assert.match(status(), /^Python failed: no memory\. You can still edit/);
});

test("a file never replaces other saved answers unasked", async () => {
  for (const [choice, kept] of [["Keep this browser's answers", "a = mine"], ["Replace them with the file", "a = right"]]) {
    await open();
    await drop(fileOf(notebook()));
    assert.equal(notice(), "");
    type(answerTo(), "a = mine");
    await drop(fileOf(notebook()));
    assert.deepEqual([texts(".sheet-name"), saved()[0]], [[], "a = mine"]);
    reader.agrees = false;
    await press("Replace them with the file");
    assert.equal(saved()[0], "a = mine");
    reader.agrees = true;
    await press(choice);
    assert.deepEqual([saved()[0], find(".lab-editor").editor.text], [kept, kept]);
  }
});

test("saved sheets are listed newest first, and removed only after a question", async () => {
  await open({}, "old.ipynb");
  mock.timers.tick(1000);
  await drop(fileOf(notebook({ seed: "s2" }), "new.ipynb"));
  web.localStorage.setItem(`${store.list()[0].key}damaged`, "{");
  await press("Close");
  for (const [agrees, names] of [[false, ["new.ipynb", "old.ipynb"]], [true, ["old.ipynb"]], [true, []]]) {
    reader.agrees = Boolean(agrees);
    await press("Remove");
    assert.deepEqual(texts(".sheet-saved strong"), names);
  }
  assert.deepEqual(texts(".sheet-saved h2"), []);
});

test("the list tells a version from a progress file apart from this browser's", async () => {
  await open();
  const [{ key, work }] = store.list();
  store.save(`${key} 2`, work);
  await press("Close");
  assert.deepEqual(texts(".sheet-saved li").map((row) => row.includes("another version")).sort(), [false, true]);
});

test("a sheet follows another tab's code, cells and removal", async () => {
  await open();
  const [{ key }] = store.list();
  const elsewhere = async (/** @type {object} */ options, event = "storage") => {
    store.save(key, { name: "shard.ipynb", notebook: notebook(options) });
    await fire(web, event, { key });
    await settle();
  };
  const editor = find(".lab-editor");
  await elsewhere({ a: "theirs" });
  assert.deepEqual([find(".lab-editor") === editor, editor.editor.text], [true, "a = theirs"]);
  type(answerTo("b"), "b = mine");
  assert.deepEqual([saved()[0], saved()[2]], ["a = theirs", "b = mine"]);
  await elsewhere({ more: [cell("new")] }, "pageshow");
  assert.equal(find(".sheet-scratch .lab-editor").editor.text, "new");
  store.remove(key);
  await fire(web, "storage", { key });
  assert.deepEqual([store.list(), texts(".sheet-name"), notice()], [[], [], "This sheet was removed in another tab."]);
});

test("a tab that has missed a change keeps its own work, and doesn't save it over the newer one", async () => {
  await open();
  const [{ key }] = store.list();
  store.save(key, { name: "shard.ipynb", notebook: notebook({ a: "theirs" }) });
  type(answerTo(), "a = mine");
  await fire(web, "storage", { key });
  const answers = () => [key, `${key} 2`].map((each) => store.load(each).notebook.cells[2].source.join(""));
  assert.deepEqual([answers(), store.openKey()], [["a = theirs", "a = mine"], `${key} 2`]);
  assert.match(notice(), /both versions/);
  type(answerTo(), "a = more");
  assert.deepEqual([answers(), store.list().length], [["a = theirs", "a = more"], 2]);
});

test("without storage, a sheet lasts for the visit, and leaving asks until it is downloaded", async () => {
  await open();
  assert.deepEqual(await fire(web, "beforeunload"), false);
  await finish("Run and check");
  refuseStorage();
  type(answerTo(), "a = mine");
  assert.equal(status(), "");
  await finish("Run and check");
  assert.equal(status(), "");
  await press("Close");
  assert.deepEqual([await fire(web, "beforeunload"), saved()[0]], [true, "a = mine"]);
  assert.doesNotMatch(find("main").textContent, /saved/i);
  await press("Continue");
  await press("Download");
  assert.equal(await fire(web, "beforeunload"), false);
});
