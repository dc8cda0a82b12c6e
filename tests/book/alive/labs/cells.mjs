// Running the cells of a lesson, and what their output areas display.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ABOUT, all, asked, find, python, stage, texts, visit } from "../browser.mjs";
import { fresh, settle, until, web } from "../modules.mjs";

const CELL = '<div class="cell"><p class="lab-stale"></p><div class="cell_output"><p>book</p><div class="lab-cover"></div></div></div>';
const text = (/** @type {string} */ words, stream = "stdout") => ({ kind: "text", text: words, stream });
const ERROR = { kind: "error", title: "NameError", text: "traceback" };
const VIEW = { kind: "view", name: "v", opening: { recording: {} } };
/** @type {Record<string, [string, ...object[]]>} The outcome and the output of some code. Any other prints itself. */
const PROGRAMS = { fails: ["failed", text("before"), ERROR], silent: ["ok"], view: ["ok", VIEW], breaks: ["failed", VIEW, ERROR], ports: ["needs-machine"] };

/** @type {any} */
let runner;
/** @type {any[]} */
let cells;
/** @type {string[]} */
let said;

/** @param {object[]} given What differs from a lesson's cell with the code "a", "b" and so on. */
async function lesson(...given) {
  const labs = await visit(CELL.repeat(given.length));
  cells = all(".cell").map((element, number) => ({ element, number, role: "lesson", code: "abcdef"[number], refresh() {}, ...given[number] }))
    .map((cell) => ({ original: cell.code, ...cell }));
  python.answer = ({ do: action, view, source, number }) => {
    if (action === "needs" && source !== "unknown") python.send({ view, number, cells: [1], isolated: source === "mine" });
    else if (number) python.send({ view, number, type: "failed" });
    if (action !== "run" || source === "loops") return;
    const [outcome, ...pieces] = PROGRAMS[source] ?? ["ok", text(source)];
    for (const piece of pieces) python.send({ view, type: "output", ...piece });
    python.send({ view, type: "done", outcome });
  };
  runner = await fresh("cells.mjs");
  runner.begin(ABOUT, "http://localhost/alive/", labs, { cells, folder: "caching" });
}
/** @type {(at: number, code?: string, choose?: Function) => Promise<any>} */
function run(at, code = cells[at].code, choose = undefined) {
  cells[at].code = code;
  said = [];
  return runner.run(cells[at], (/** @type {string} */ words) => said.push(words), choose);
}
const ran = () => python.requests.splice(0).filter((each) => ["run", "restart"].includes(each.do)).map((each) => each.source ?? "restart").join(" ");
const shown = (at = 0) => texts(".cell_output > :not(.lab-cover)", cells[at].element);
const report = (at = 0) => texts(".lab-report > *", cells[at].element);

test("a cell runs after those above it that have not run, but never after an answer", async () => {
  await lesson({}, { role: "answer" }, {}, {});
  assert.ok(await run(2) === null);
  assert.deepEqual([...new Set(said)], ["Running cell 1 of 2", "Running cell 2 of 2"]);
  assert.deepEqual([asked("set up").map(({ folder, optional }) => [folder, optional[0].address]), ran()], [[["caching", "http://localhost/alive/extra.zip"]], "a c"]);
  await run(3);
  assert.deepEqual([said[0], asked("set up"), ran()], ["Running", [], "d"]);
  await run(2);
  assert.equal(ran(), "restart a c");
  await run(2, "edit");
  assert.equal(ran(), "restart a edit");
});

test("an answer waits only for the cells that it uses, or for all if Python can't tell", async () => {
  for (const [code, order, again] of [["mine", "c mine", "mine"], ["unknown", "a c unknown", "restart a c unknown"]]) {
    await lesson({}, { role: "solution" }, {}, { role: "answer" });
    await run(3, code);
    assert.deepEqual(asked("run").slice(-2).map(({ quiet, temporary }) => [quiet, temporary]), [[true, false], [false, true]]);
    assert.deepEqual([ran(), shown(2)], [order, ["book"]]);
    await run(3);
    assert.equal(ran(), again);
  }
});

test("a cell's figures run after it if they are stale", async () => {
  await lesson({}, { isHidden: true });
  cells[0].followers = [cells[1]];
  for (const [code, isStale, order] of /** @type {const} */ ([["a", false, "a"], ["a", true, "restart a b"], ["fails", true, "restart fails"]])) {
    cells[1].isStale = isStale;
    await run(0, code);
    assert.equal(ran(), order);
  }
  cells[1].code = "fails";
  assert.ok(await run(0, "edit") === cells[1]);
  assert.match(report(1)[1], /^The code that this page runs behind the scenes failed.*NameError$/);
});

test("a run uses and remembers the code from its start, whatever the reader types meanwhile", async () => {
  await lesson({}, {});
  const { answer } = python;
  python.answer = (request) => {
    for (const cell of cells) cell.code = "typed";
    answer(request);
  };
  await run(1);
  const { output } = cells[1];
  assert.deepEqual([ran(), [...output.ranWith.values()], output.failedWith], ["a b", ["a", "b"], undefined]);
  await run(1, "fails");
  assert.deepEqual([[...output.ranWith.values()], [...output.failedWith.values()]], [["a", "b"], ["typed", "fails"]]);
});

test("a failure keeps the last good output", async () => {
  await lesson({}, {});
  const { output } = cells[0];
  assert.deepEqual([output.isChanged, output.code], [false, "a"]);
  await run(0, "fails");
  assert.deepEqual([shown(), report(), output.isChanged, output.code], [["book"], ["before", "NameErrortraceback"], true, "a"]);
  await run(0, "edit");
  assert.deepEqual([shown(), report(), output.isChanged, output.code], [["edit"], [], true, "edit"]);
  await run(0, "fails");
  assert.deepEqual(shown(), ["edit"]);
  ran();
  assert.ok(await run(1) === cells[0]);
  assert.equal(ran(), "restart fails");
  await run(0, "silent");
  assert.deepEqual(shown(), []);
  output.reset();
  assert.deepEqual([shown(), output.isChanged], [["book"], false]);
});

test("a cell that needs a machine is skipped with a note, unless it was edited", async () => {
  await lesson({ needsMachine: true }, { code: "ports", isHidden: true }, {});
  assert.deepEqual([await run(2) === null, ran(), shown(), shown(1)], [true, "ports c", ["book"], ["book"]]);
  assert.match(report()[0], /^This cell needs real ports.* on your machine\.$/);
  assert.match(report(1)[0], /^The experiment behind this output/);
  await run(0, "edit");
  assert.deepEqual([ran(), report()], ["restart edit", []]);
});

test("a lab that the reader has taken over is replaced only by running its own cell", async () => {
  await lesson({}, {});
  find(".cell_output p").className = "lab-living";
  await run(1);
  assert.deepEqual([ran(), shown()], ["a b", ["book"]]);
  await run(0, "view");
  assert.deepEqual([shown(), cells[0].output.isTakenOver], [[""], false]);
});

test("a command for a cell's lab waits for the run, restarts the next one, and keeps the lab", async () => {
  await lesson({ code: "view" }, { code: "loops" }, {});
  const running = run(1);
  await until(() => asked("run").length === 2);
  stage.views[0].model.send({ type: "kill" });
  assert.deepEqual(asked("tell"), []);
  await python.send({ view: "cells", type: "done", outcome: "ok" });
  await running;
  assert.deepEqual([asked("tell").map(({ message }) => message.type), ran()], [["kill"], "view loops"]);
  await run(1, "b");
  assert.deepEqual([asked("run")[0].quiet, ran(), stage.views.length, stage.views[0].calls], [true, "restart view b", 1, []]);
  stage.views[0].model.send({ type: "kill" }); // no cell can reach this lab anymore
  await run(2);
  assert.equal(ran(), "c");
  await run(0);
  stage.views[1].model.send({ type: "step" });
  ran();
  await run(1);
  assert.deepEqual([ran(), stage.views.length], ["restart view b", 3]);
});

test("a cell's labs end with its next successful run, and a failed run's at once", async () => {
  await lesson({});
  const ended = () => stage.views.map((/** @type {any} */ { calls }) => calls.length > 0);
  await run(0, "view");
  await run(0, "breaks");
  assert.deepEqual([ended(), report()], [[false, true], ["NameErrortraceback"]]);
  await run(0, "edit");
  assert.deepEqual(ended(), [true, true]);
});

test("Stop ends Python: labs give way to the book's output, and all cells run again", async () => {
  for (const isHidden of [false, true]) {
    await lesson({ code: "view" }, {}, { code: "loops", isHidden }, {});
    const running = run(3);
    await until(() => asked("run").length === 3);
    await python.send({ type: "loading", loaded: 1, total: 3 });
    await python.send({ type: "status", view: "cells", text: "Installing" });
    assert.deepEqual(said.slice(-2), ["Loading Python: 33%", "Installing"]);
    runner.stop();
    assert.deepEqual([await running === null, ran(), shown(), shown(1), report(2)], [true, "view b loops", ["book"], ["b"], isHidden ? [] : ["You stopped this cell."]]);
    await run(2, "c");
    assert.deepEqual([asked("set up").length, ran()], [1, "view b c"]);
  }
  await lesson({ role: "answer" });
  python.answer = () => {};
  const choosing = run(0);
  runner.stop();
  assert.deepEqual([await choosing === null, ran()], [true, ""]);
});

test("earlier runs are forgotten if Python ends, but not if one request fails", async () => {
  for (const [view, order] of [[undefined, "a b c"], ["cells", "restart a b c"]]) {
    await lesson({}, { code: "loops" }, {});
    const running = run(1);
    await settle();
    await python.send({ type: "failed", view, text: " Why" });
    assert.ok(await running === cells[1]);
    assert.deepEqual([ran(), report(1)], ["a loops", ["Python has stopped. Why"]]);
    cells[1].code = "b";
    await run(2);
    assert.equal(ran(), order);
  }
});

test("each kind of output is drawn in order, and text of one stream is joined", async () => {
  await lesson({});
  web.drawCharts = () => {};
  const { output } = cells[0];
  const chart = (/** @type {object} */ layout) => ({ kind: "chart", figure: JSON.stringify({ data: [], layout }) });
  await output.add(text("not running"));
  output.begin("new", { quietly: false });
  assert.deepEqual([shown(), output.code], [["book"], "a"]);
  for (const piece of [text("1"), text("2"), text("3", "stderr"), { kind: "note", text: "4", stream: "stderr" }, { kind: "html", html: "<b>5</b>" }]) await output.add(piece);
  assert.deepEqual([shown(), output.code, texts("p.lab-note"), stage.mounted.length], [["12", "3", "4", "5"], "new", ["4"], 1]);
  for (const layout of [{ meta: { alt: "Alt" }, title: { text: "Title" }, height: 9 }, { title: { text: "Title" } }, {}]) await output.add(chart(layout));
  assert.deepEqual(all(".lab-chart").map((each) => `${each.getAttribute("aria-label")} ${each.style.height}`), ["Alt 9px", "Title 420px", "a chart 420px"]);
  assert.equal(find(".cell_output").lastElementChild.className, "lab-cover");
  output.reset();
  assert.deepEqual([shown(), all(".cell_output").length], [["book"], 1]);
});

test("an editor is named as the reader counts cells, and only an untouched answer is a starter", async () => {
  await lesson({ isHidden: true }, {}, { role: "answer" }, { role: "answer", original: "...", label: "Your answer" });
  for (const [at, label, isStarter] of /** @type {const} */ ([[1, "Code of cell 1", false], [2, "Code of cell 2", true], [3, "Your answer", false]])) {
    await runner.change(cells[at], cells[at].element);
    const { editor } = cells[at].element;
    assert.deepEqual([editor.label.split(".")[0], editor.isStarter, (await editor.names("x")).names], [label, isStarter, []]);
  }
});
