// Runs the cells of a lesson in the page's worker, in their order, and lets a reader change them.
// `cells.js` puts the buttons there, and loads this when one of them is pressed. `sheet-runner.mjs` uses it for
// the cells of an exercise sheet.

import { OutputArea } from "./outputs.mjs";
import { plan } from "./plan.mjs";

const { tr } = window.redislabI18n;

let labs; // the exports of page.mjs
let about; // what alive.json has
let base;
let lesson; // {cells, folder}, from cells.js
let worker = null; // the one that is set up for cells
const emptyHistory = () => ({ runs: new Map(), isLabChanged: false });
let history = emptyHistory(); // see plan.mjs
let heard = null; // what hears the messages of the cell that runs
let report = () => {}; // shows the progress of the run that is under way
let isStopped = false;
let editor = null;
let questions = 0;
const asked = new Map(); // questions about code whose answers are on their way

/**
 * Say where the files are, and which lesson this is: its cells and its folder.
 *
 * A cell is {element, number, original, code, role, parameters, needsMachine, isHidden, refresh()}, and gets its
 * `output` here. `isHidden` means that the page shows only its output. It may have `followers`, the hidden cells that
 * display its results, and `isStale`.
 */
export function begin(found, address, module, page) {
  [about, base, labs, lesson] = [found, address, module, page];
  lesson.cells.forEach(addOutput);
}

/** Give a cell its `output`. A cell that joins the page after `begin` needs this. */
export function addOutput(cell) {
  cell.output = new OutputArea(cell.element, cell.original, showView, cell.isHidden);
}

function showView(anchor, name, opening, takenOver) {
  const own = history; // after a restart, no cell can reach this lab anymore
  return labs.show(anchor, name, opening, (command) => {
    own.isLabChanged = true;
    if (command.type !== "step") takenOver();
  });
}

function refreshAll() {
  for (const cell of lesson.cells) cell.refresh();
}

// ---- talking to Python -----------------------------------------------------------------------

function send(request) {
  const running = labs.prepare();
  if (running !== worker) {
    worker = running;
    worker.addEventListener("message", ({ data }) => {
      if (data.type === "loading") report(tr("Loading Python: {percent}%", { percent: Math.floor((100 * data.loaded) / data.total) }));
    });
    const optional = about.optional.map((each) => ({ ...each, address: new URL(about.files[each.file], base).href }));
    labs.ask({ view: "cells", do: "set up", folder: lesson.folder, optional }, hear);
  }
  labs.ask({ view: "cells", ...request }, hear);
}

function hear(message) {
  if (message.number) {
    asked.get(message.number)?.(message);
    asked.delete(message.number);
    return;
  }
  heard?.(message);
  if (message.type === "failed" && !message.view) { // Python itself has ended
    for (const answer of asked.values()) answer(message);
    asked.clear();
    forget();
  }
}

// The answer has the type "failed" if there is none.
export const question = (request) => new Promise((resolve) => {
  asked.set(questions += 1, resolve);
  send({ ...request, number: questions });
});

function forget() {
  history = emptyHistory();
  for (const cell of lesson.cells) cell.output.release();
  refreshAll();
}

// ---- running ---------------------------------------------------------------------------------

/**
 * Run a cell, and before it what it builds on. say(text, share) shows the progress.
 *
 * choose(cell) resolves to {restart, before}, as in plan.mjs. Returns the cell that failed, or null.
 */
export async function run(cell, say, choose = inLessonOrder) {
  isStopped = false;
  report = say;
  const releaseLabs = labs.hold();
  try {
    const { restart, before } = await choose(cell);
    if (isStopped) return null;
    if (restart) {
      history = emptyHistory();
      send({ do: "restart" });
    }
    const followers = cell.followers ?? [];
    const queue = [...before, cell, ...(followers.some((one) => one.isStale) ? followers : [])];
    const pageCode = new Map([...lesson.cells, ...queue].map((one) => [one, one.code])); // the reader may go on typing
    for (const [at, one] of queue.entries()) {
      const words = queue.length > 1 ? tr("Running cell {number} of {total}", { number: at + 1, total: queue.length }) : tr("Running");
      say(words, at / queue.length);
      // A lab that the reader has taken over is their work, and running another cell must not replace it. An answer
      // skips cells, so those that it runs may not give what they give in a run from the top.
      const quietly = one !== cell && (one.output.isTakenOver || cell.role === "answer");
      const outcome = await runOne(one, { quietly, pageCode }, () => say(words));
      if (isStopped) return null;
      if (outcome === "failed") return one;
    }
    return null;
  } finally {
    report = () => {};
    releaseLabs();
  }
}

// The book's cells build on all above them, as in the notebook. A reader's answer only waits for those it uses.
async function inLessonOrder(cell) {
  const above = lesson.cells.filter((one) => one.number < cell.number && one.role !== "answer");
  if (cell.role !== "answer") return plan(cell, above, history);
  const candidates = above.filter((one) => one.role === "lesson");
  const needs = await question({ do: "needs", source: cell.code, before: candidates.map(({ code }) => code) });
  return plan(cell, needs.cells?.map((at) => candidates[at]) ?? candidates, history, needs.isolated);
}

async function runOne(cell, { quietly, pageCode }, resumed) {
  const { output } = cell;
  const code = pageCode.get(cell);
  output.begin(code, { quietly, pageCode });
  const request = { source: code, quiet: quietly, temporary: cell.role === "answer" };
  const outcome = cell.needsMachine && code === cell.original ? "needs-machine" : await execute(cell, request, resumed);
  if (outcome === "ok") output.accept();
  else output.reject();
  if (outcome === "needs-machine") output.showNeedsMachine();
  if (outcome !== "ended") history.runs.set(cell, outcome === "failed" ? null : code);
  refreshAll();
  return outcome === "ended" ? "failed" : outcome;
}

// Resolves to an outcome of cells.py, or to "ended" if Python has, when all of the output is drawn.
function execute(cell, request, resumed) {
  let drawn = Promise.resolve();
  const draw = (step) => {
    drawn = drawn.then(step).then(cell.refresh).catch((failure) => console.error(failure));
  };
  return new Promise((resolve) => {
    const done = (outcome) => {
      heard = null;
      drawn.then(() => resolve(outcome));
    };
    heard = (message) => {
      if (message.type === "output") {
        resumed();
        draw(() => cell.output.add(message));
      } else if (message.type === "status") report(message.text);
      else if (message.type === "done") done(message.outcome);
      else if (message.type === "failed") {
        if (!isStopped) draw(() => cell.output.showError(tr("Python has stopped."), message.text));
        else if (!cell.isHidden) draw(() => cell.output.showError(tr("You stopped this cell."), ""));
        done(message.view ? "failed" : "ended");
      }
    };
    send({ do: "run", cell: cell.number, parameters: cell.parameters, openNames: cell.openNames, ...request });
  });
}

/** End Python, with whatever runs: the only way to end a cell that does not end by itself. */
export function stop() {
  isStopped = true;
  labs.stop(tr("it was stopped"));
}

// ---- changing --------------------------------------------------------------------------------

/** Put an editor into an element. changed(code) is called on each change; runs() is what Ctrl+Enter does. */
export async function change(cell, place, changed, runs) {
  labs.prepare(); // it loads while the reader types
  editor ??= import(new URL(about.editor, base).href);
  const { edit } = await editor;
  const number = lesson.cells.filter((one) => !one.isHidden && one.number <= cell.number).length; // as the reader counts
  return edit(place, {
    text: cell.code,
    isStarter: cell.role === "answer" && cell.code === cell.original,
    label: tr("{editor}. Escape and then Tab leaves it.", { editor: cell.label ?? tr("Code of cell {number}", { number }) }),
    changed,
    run: runs,
    names: async (before) => ({ names: [], ...(await question({ do: "complete", before })) }),
  });
}
