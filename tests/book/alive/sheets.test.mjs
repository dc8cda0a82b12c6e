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
const fileOf = (/** @type {object} */ content, name = "shard.ipynb") => new File([JSON.stringify(content)], name);

/** @type {any} One page for all tests, because the modules that it imports keep their state. */
const labs = await visit("<main></main>");
const { markdown } = await import(new URL("sheet-dom.mjs", ALIVE).href);
const { asSheet, readSheet, rolesOf, scratchCell } = await import(new URL("sheet-file.mjs", ALIVE).href);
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
function answer({ do: action, view, number, source, cells = [], target }) {
  const needs = (/** @type {number} */ at) => cells.slice(0, at).filter((/** @type {any} */ { code, kind }) =>
    code.includes("needed") || (kind === "setup" && cells[at].code.includes("setup")));
  const versions = cells.map((/** @type {any} */ one, /** @type {number} */ at) => [...needs(at), one].map(({ code }) => code).join());
  if (action === "open sheet") finished.clear();
  if (action === "finish cell" && !cells[target].hasFailed) finished.add(cells[target].code);
  const missing = action === "prepare cell" && needs(target).find((/** @type {any} */ { code }) => !finished.has(code));
  const plan = { next: missing ? cells.indexOf(missing) : target, versions, version: versions[target] };
  if (number) python.send({ view, number, ...plan, text: "It is 7.", notebook: notebook({ seed: "practice-1" }) });
  if (action !== "run" || source.includes("loops")) return;
  const [name, value] = source.split(" = ");
  values[name] = value;
  const checked = /check\("(\w)/.exec(source)?.[1];
  if (checked) python.send({ view, type: "output", kind: "html", html: `<p data-sheet-state="${values[checked]}">${values[checked]}</p>` });
  if (source.includes("fails")) python.send({ view, type: "output", kind: "error", title: "Error" });
  python.send({ view, type: "done", outcome: source.includes("fails") ? "failed" : "ok" });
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
  for (const [choice, kept] of [["Keep the saved answers", "a = mine"], ["Replace them with the file", "a = right"]]) {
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
  assert.deepEqual([saved()[0], find(".lab-editor").editor.text === "a = theirs"], ["a = theirs", false]);
  assert.match(texts(".sheet-warning")[0], /could not save/);
  await press("Download");
  await fire(web, "focus");
  await settle();
  assert.equal(find(".lab-editor").editor.text, "a = theirs");
});

test("without storage, the student is warned until they download their work", async () => {
  await open();
  assert.deepEqual([await fire(web, "beforeunload"), texts(".sheet-warning")], [false, [""]]);
  await finish("Run and check");
  refuseStorage();
  type(answerTo(), "a = mine");
  assert.equal(status(), "");
  await finish("Run and check");
  reader.agrees = false;
  await press("Close");
  await drop(fileOf(notebook(), "other.ipynb"));
  assert.deepEqual([await fire(web, "beforeunload"), texts(".sheet-name"), status(), reader.questions.length], [true, ["shard.ipynb"], "", 2]);
  assert.match(texts(".sheet-warning")[0], /could not save/);
  await press("Download");
  await press("Close");
  assert.deepEqual([texts(".sheet-name"), reader.questions.length], [[], 2]);
});
