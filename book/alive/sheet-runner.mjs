// Runs the cells of an exercise sheet with the lessons' machinery (`cells.mjs`), but in a different order.
//
// A lesson's cell runs after all cells above it. Questions are independent of each other, so an error or an
// endless loop in one must not hold up the rest: here a cell only waits for those that it depends on.
// `sheet_plan.py` finds them, and gives each cell a version that changes with their code and its own.
//
// An instructor's questions may share a lab or a list, so one depends on the tests of those above it. As in the
// grader, a failure there holds up nothing either.

import { addOutput, begin, change, question, run, stop } from "./cells.mjs";

/**
 * @typedef {object} Cell A code cell on the page, as `cells.mjs` needs it.
 * @property {HTMLElement} element
 * @property {number} number Unique on the page.
 * @property {string} label
 * @property {string} code
 * @property {string} original
 * @property {import("./sheet-file.mjs").Role} role
 * @property {() => void} refresh
 * @property {string[]} [openNames] As `openNamesOf` in sheet-file.mjs returns them.
 * @property {string} [version] The version that produced its output.
 * @property {import("./outputs.mjs").OutputArea} [output]
 */

/** @typedef {(text: string) => void} Report */
/** @typedef {{focus: () => void, follow: (code: string) => void}} Editor */

const { tr } = window.redislabI18n;

/** Return a cell as sheet_plan.py takes it. @param {Cell} cell */
const describe = ({ code, role: { kind, isOwn = false }, output }) => ({ code, kind, isOwn, hasFailed: Boolean(output?.hasFailed) });

export class Runner {
  /** The code cells of the open sheet, in order. @type {Cell[]} */
  cells = [];
  /** Whether `stop` was called since the last `resume`. */
  isStopped = false;
  #labs;

  /**
   * @param {object} about What alive.json has.
   * @param {string} base The address of its folder.
   * @param {{prepare: () => Worker}} labs The exports of page.mjs.
   */
  constructor(about, base, labs) {
    this.#labs = labs;
    begin(about, base, labs, { cells: this.cells, folder: "sheets" });
  }

  /** @param {Cell} cell @param {number} at */
  add(cell, at) {
    addOutput(cell);
    this.cells.splice(at, 0, cell);
  }

  /** @param {Cell} cell */
  remove(cell) {
    cell.output?.reset();
    this.cells.splice(this.cells.indexOf(cell), 1);
  }

  /** @param {Cell} cell @param {HTMLElement} place @param {(code: string) => void} changed @param {() => void} runs */
  edit(cell, place, changed, runs) {
    return /** @type {Promise<Editor>} */ (change(cell, place, changed, runs));
  }

  /**
   * Send a request of host.py, and report how far Python has loaded meanwhile. Throws if it fails.
   * @param {object} request
   * @param {Report} report
   * @param {string} [afterDownload] What to report once Python is downloaded.
   * @returns {Promise<any>}
   */
  async ask(request, report, afterDownload = tr("Starting Python")) {
    const worker = this.#labs.prepare();
    /** @param {MessageEvent} event */
    const showProgress = ({ data }) => {
      if (data.type !== "loading") return;
      const megabytes = (/** @type {number} */ bytes) => (bytes / 1e6).toFixed(0);
      if (data.loaded >= data.total) report(afterDownload);
      else report(tr("Loading Python: {loaded} of {total} MB", { loaded: megabytes(data.loaded), total: megabytes(data.total) }));
    };
    worker.addEventListener("message", showProgress);
    const reply = await question(request);
    worker.removeEventListener("message", showProgress);
    if (reply.type === "failed") throw new Error(reply.text);
    return reply;
  }

  /** The cells as the grader takes them: our checks come after all other cells, but a test stays in its place. */
  get inGradingOrder() {
    const rank = (/** @type {Cell} */ { role: { kind } }) => Number(kind === "check") - Number(kind === "setup");
    return [...this.cells].sort((a, b) => rank(a) - rank(b));
  }

  /**
   * Run a cell, after the cells that it needs. Resolves to the cell that failed, or null.
   * @param {Cell} cell
   * @param {Report} report
   * @returns {Promise<Cell | null>}
   */
  async run(cell, report) {
    while (!this.isStopped) {
      const python = this.#labs.prepare();
      const order = this.inGradingOrder;
      const cells = order.map(describe);
      const { next } = await this.ask({ do: "prepare cell", cells, target: order.indexOf(cell) }, report);
      if (JSON.stringify(cells) !== JSON.stringify(this.inGradingOrder.map(describe))) continue; // edited while Python loaded
      const failed = await this.runAlone(order[next], report);
      const goesOn = !failed || (failed.role.isOwn && this.#labs.prepare() === python); // unless it has ended Python
      if (!goesOn || order[next] === cell) return failed;
    }
    return null;
  }

  /**
   * Run a cell on the variables that Python has. Resolves to the cell if it failed, or to null.
   * @param {Cell} cell
   * @param {Report} report
   * @returns {Promise<Cell | null>}
   */
  async runAlone(cell, report) {
    if (this.isStopped) return null;
    const order = this.inGradingOrder;
    const [cells, target] = [order.map(describe), order.indexOf(cell)];
    this.clear(cell); // or a failure would bring an old verdict back
    const failed = await run(cell, report, async () => ({ restart: false, before: [] }));
    if (this.isStopped) return null;
    cell.version = (await this.ask({ do: "finish cell", cells, target, hasFailed: Boolean(failed) }, report)).version;
    cell.refresh();
    return failed;
  }

  /** Remove the result of a cell's last run. @param {Cell} cell */
  clear(cell) {
    cell.output?.reset();
    cell.version = undefined;
    cell.refresh();
  }

  /** Return the cells whose output isn't known to be what a run from the top gives. @returns {Promise<Cell[]>} */
  async staleCells() {
    const order = this.inGradingOrder;
    const { versions } = await question({ do: "cell versions", cells: order.map(describe) });
    return order.filter(({ version }, at) => !version || version !== versions?.[at]);
  }

  resume() {
    this.isStopped = false;
  }

  /** End Python, which is the only way to end an endless loop. The answers are not kept there. */
  stop() {
    this.isStopped = true;
    stop();
  }
}
