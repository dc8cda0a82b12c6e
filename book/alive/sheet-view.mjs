// Displays an open exercise sheet: its text, its cells with their buttons, and the toolbar.

import { button, make, markdown, setText } from "./sheet-dom.mjs";
import { download, hasTag, identityOf, isPractice, linesOf, rolesOf, scratchCell, textOf } from "./sheet-file.mjs";
import { setShownSolution, shownSolution } from "./sheet-store.mjs";

/** @typedef {import("./sheet-file.mjs").NotebookCell} NotebookCell */
/** @typedef {import("./sheet-runner.mjs").Cell} Cell */
/** @typedef {import("./sheet-runner.mjs").Report} Report */

const { tr, trc, joinSentences } = window.redislabI18n;

const IN_THE_BROWSER = joinSentences([
  tr("The numbers on this sheet are yours alone. Put each answer in the cell below its question, and press **Run and check**."),
  tr("The check tells you whether your answer has the right form, and for some questions also whether it's right."),
  tr("The grader takes the last value that each answer variable gets, so use other names in your experiments."),
  tr("Answers are Python, so put letters and words in quotes."),
]);
const TO_HAND_IN = tr("**To hand in,** press **Download**, and upload that file to your course. This page sends it nowhere.");
const OTHER_LANGUAGE = tr("This sheet's questions stay in the language that it was made in. For a practice sheet in this page's language, close it and make a new one.");
const SAVED = tr("Your answers are saved in this browser.");
const NOT_SAVED = tr("This browser could not save your work. Download the notebook before you leave this page.");
const STALE_OUTPUT = tr("Stale: code that this output depends on has changed. Run the cell again.");
const STALE_VERDICT = tr("Stale: code that this answer depends on has changed. Check it again.");
const STOPPED = tr("Stopped. Your answers are still here.");
/** The name of each `Note.state` in redislab/sheets/sheet.py. */
const STATES = new Map([
  ["not answered", trc("check", "not answered")], ["wrong form", trc("check", "wrong form")], ["noted", trc("check", "noted")],
  ["right", trc("check", "right")], ["wrong", trc("check", "wrong")],
]);
const BUTTON_PLACE = "\0";

let cellCount = 0;

/** @param {Cell} cell */
const hasOutput = ({ element }) => Boolean(element.querySelector(".cell_output > *, .lab-report > *"));

/** @param {Cell} cell @param {boolean} isStale */
function markStale({ element, role }, isStale) {
  const note = /** @type {HTMLElement} */ (element.querySelector(".lab-stale"));
  note.hidden = !isStale;
  setText(note, role.kind === "check" ? STALE_VERDICT : STALE_OUTPUT);
  element.classList.toggle("lab-has-stale-output", isStale);
}

export class SheetView {
  element = make("div", { className: "sheet" });
  /** Whether there are edits that are neither saved nor downloaded. */
  isAtRisk = false;
  #work;
  #identity;
  #runner;
  #save;
  #status = make("span", { className: "sheet-status", role: "status" });
  #savedNote = new Text(SAVED); // what the status says between jobs
  #warning = make("p", { className: "sheet-warning", role: "alert" });
  #summary = make("div", { className: "sheet-summary", role: "status", tabIndex: -1 });
  #stop = button(tr("Stop"), () => this.#runner.stop());
  /** The job that is using Python. @type {Promise<void> | null} */
  #job = null;
  /** The cell on the page for each code cell of the notebook. @type {Map<NotebookCell, Cell>} */
  #cells = new Map();
  /** The editor of each cell that has one. @type {Map<Cell, Promise<import("./sheet-runner.mjs").Editor | void>>} */
  #editors = new Map();
  #staleQuestions = 0;

  /**
   * @param {import("./sheet-store.mjs").Work} work It is edited in place.
   * @param {import("./sheet-runner.mjs").Runner} runner
   * @param {{save: () => boolean, close: () => void}} page `save` returns whether it worked.
   */
  constructor(work, runner, { save, close }) {
    this.#work = work;
    this.#identity = identityOf(work.notebook);
    this.#runner = runner;
    this.#save = save;
    this.#stop.hidden = true;
    const name = make("strong", { className: "sheet-name" }, work.name);
    const badge = isPractice(this.#identity) ? [make("span", { className: "sheet-badge" }, trc("sheet", "Practice"))] : [];
    const actions = make("span", { className: "sheet-actions" },
      this.#stop,
      button(tr("Check all"), () => this.#checkAll()),
      button(tr("Download"), () => this.#download(), "sheet-primary"),
      button(tr("Close"), close));
    this.element.append(make("div", { className: "sheet-toolbar" }, ...badge, name, actions, this.#status, this.#warning), this.#summary);
    const about = work.notebook.metadata.redislab;
    if (about && (about.language ?? "en") !== window.redislabEdition.language) this.element.append(make("div", { className: "sheet-notice" }, OTHER_LANGUAGE));
    const roles = rolesOf(work.notebook);
    for (const source of work.notebook.cells) {
      const role = roles.get(source);
      this.element.append(role ? this.#codeCell(source, role).element : this.#textCell(source));
    }
    this.#loadPython();
  }

  /** Save the work, and warn if that fails. */
  save() {
    this.isAtRisk = !this.#save();
    setText(this.#warning, this.isAtRisk ? NOT_SAVED : "");
    if (this.isAtRisk) this.#savedNote.remove();
  }

  /**
   * Take over the code of another tab. Returns false, and changes nothing, if more than code differs.
   * @param {import("./sheet-store.mjs").Work} work
   */
  follow({ name, notebook }) {
    const own = this.#work.notebook.cells;
    const fixedPart = (/** @type {NotebookCell[]} */ cells) =>
      JSON.stringify(cells.map((source, at) => (this.#isEditable(own[at]) ? { ...source, source: [] } : source)));
    if (name !== this.#work.name || fixedPart(own) !== fixedPart(notebook.cells)) return false;
    for (const [at, source] of own.entries()) {
      const [cell, code] = [this.#cells.get(source), textOf(notebook.cells[at])];
      if (!cell || cell.code === code) continue;
      this.#setCode(source, cell, code);
      this.#editors.get(cell)?.then((editor) => editor?.follow(cell.code));
    }
    return true;
  }

  /** Stop what is running, and leave the page. */
  async dispose() {
    this.element.remove();
    if (this.#job) this.#runner.stop();
    await this.#job;
    for (const cell of this.#cells.values()) this.#runner.remove(cell);
  }

  // ---- cells -----------------------------------------------------------------------------------

  /** @param {NotebookCell} source */
  #isEditable(source) {
    const cell = this.#cells.get(source);
    return Boolean(cell && this.#editors.has(cell));
  }

  /** @param {NotebookCell} source */
  #textCell(source) {
    const text = textOf(source);
    if (source.cell_type === "raw") return make("pre", {}, text);
    if (!hasTag(source, "screen-only") || !text.includes("pip install")) return markdown(text);
    return markdown(isPractice(this.#identity) ? IN_THE_BROWSER : `${IN_THE_BROWSER}\n\n${TO_HAND_IN}`);
  }

  /** @param {NotebookCell} source @param {Cell["role"]} role */
  #codeCell(source, role) {
    const code = textOf(source);
    const input = make("div", { className: "sheet-input" }, make("pre", { tabIndex: 0 }, code));
    const element = make("div", { className: `cell sheet-cell sheet-${role.kind}` },
      input, make("p", { className: "lab-note lab-stale", hidden: true })); // an OutputArea puts errors before this
    element.dataset.question = role.question;
    const label = role.kind === "answer" ? tr("Your answer to {question}", { question: role.question }) : tr("Python code");
    /** @type {Cell} */
    const cell = { element, number: cellCount += 1, label, code, original: code, role, refresh() {} };
    const above = this.#work.notebook.cells.slice(0, this.#work.notebook.cells.indexOf(source));
    this.#runner.add(cell, above.filter((one) => this.#cells.has(one)).length);
    this.#cells.set(source, cell);
    if (role.kind !== "setup" && role.kind !== "check") this.#makeEditable(source, cell, input);
    return cell;
  }

  /** @param {NotebookCell} source @param {Cell} cell @param {HTMLElement} input */
  #makeEditable(source, cell, input) {
    const { kind, question } = cell.role;
    const status = make("span", { role: "status" });
    const label = kind === "answer" ? tr("Run and check") : trc("cell", "Run");
    let isRunning = false;
    const start = () => this.#exclusively(status, async (report) => {
      isRunning = true;
      run.textContent = tr("Stop");
      try {
        return await this.#runAndCheck(cell, report);
      } finally {
        isRunning = false;
        run.textContent = label;
      }
    });
    const run = button(label, () => (isRunning ? this.#runner.stop() : start()), "sheet-run");
    const bar = make("div", { className: "lab-cell-bar" }, run, button(tr("Add a scratch cell"), () => this.#addScratch(source, cell)));
    if (kind === "scratch") bar.append(button(tr("Delete"), () => this.#delete(source, cell, status)));
    if (kind === "answer" && isPractice(this.#identity)) {
      const solution = make("div", { className: "sheet-solution" });
      const shown = shownSolution(this.#work, question);
      if (shown) solution.append(markdown(shown));
      input.after(solution);
      bar.append(button(tr("Show the solution"), () => this.#exclusively(status, async (report) => {
        const { text } = await this.#runner.ask({ do: "practice solution", ...this.#identity, question }, report);
        solution.replaceChildren(markdown(text));
        setShownSolution(this.#work, question, text);
        return "";
      })));
    }
    bar.append(status);
    const box = make("div", { className: "lab-editor" });
    box.addEventListener("keydown", (event) => event.stopPropagation()); // the page has keys of its own, such as /
    input.append(box, bar);
    /** @param {string} code */
    const changed = (code) => {
      this.#setCode(source, cell, code);
      this.save();
    };
    this.#editors.set(cell, this.#runner.edit(cell, box, changed, start).then((editor) => {
      input.querySelector(":scope > pre")?.remove();
      if (cell.element.contains(document.activeElement)) editor.focus();
      return editor;
    }, () => setText(status, tr("The editor could not be loaded. Check your connection and reload the page."))));
  }

  /** @param {NotebookCell} source @param {Cell} cell @param {string} code */
  #setCode(source, cell, code) {
    cell.code = code;
    source.source = linesOf(code);
    this.#checkOf(cell)?.output?.reset();
    this.#codeChanged();
  }

  #codeChanged() {
    this.#summary.replaceChildren();
    // Python can't tell what is stale while it is busy or starting.
    if (this.#job || this.#runner.isStopped) this.#showStale(this.#runner.cells);
    if (this.#runner.cells.some(hasOutput)) this.#findStale();
  }

  async #findStale() {
    const number = this.#staleQuestions += 1;
    const stale = await this.#runner.staleCells();
    if (number === this.#staleQuestions) this.#showStale(stale);
  }

  /** @param {Cell[]} stale */
  #showStale(stale) {
    for (const cell of this.#cells.values()) markStale(cell, stale.includes(cell) && hasOutput(cell));
  }

  /** @param {Cell} answer */
  #checkOf({ role: { kind, question } }) {
    if (kind !== "answer") return undefined;
    return this.#runner.cells.find(({ role }) => role.kind === "check" && role.question === question);
  }

  /** Insert above an answer, so that the answer can use the result, and below any other cell. */
  #addScratch(/** @type {NotebookCell} */ beside, /** @type {Cell} */ neighbor) {
    const { notebook } = this.#work;
    const isAbove = neighbor.role.kind === "answer";
    const source = scratchCell(notebook);
    notebook.cells.splice(notebook.cells.indexOf(beside) + (isAbove ? 0 : 1), 0, source);
    const { element } = this.#codeCell(source, { kind: "scratch", question: "" });
    neighbor.element.insertAdjacentElement(isAbove ? "beforebegin" : "afterend", element);
    element.querySelector("button")?.focus(); // the editor takes the focus from there
    this.save();
  }

  /** @param {NotebookCell} source @param {Cell} cell @param {HTMLElement} status */
  #delete(source, cell, status) {
    if (this.#job) {
      setText(status, tr("A cell is still running."));
      return;
    }
    if (cell.code.trim() && !confirm(tr("Delete this cell and its code?"))) return;
    const { cells } = this.#work.notebook;
    cells.splice(cells.indexOf(source), 1);
    const next = this.#runner.cells[this.#runner.cells.indexOf(cell) + 1];
    this.#cells.delete(source);
    this.#editors.delete(cell);
    this.#runner.remove(cell);
    cell.element.remove();
    next?.element.querySelector("button")?.focus();
    this.#codeChanged();
    this.save();
  }

  // ---- running ---------------------------------------------------------------------------------

  /** Load Python while the student reads. This runs none of the sheet's code. */
  async #loadPython() {
    const report = (/** @type {string} */ text) => setText(this.#status, text);
    report(tr("Loading Python"));
    this.#runner.resume();
    try {
      await this.#runner.ask({ do: "open sheet" }, report);
      report(tr("Python is ready."));
    } catch (failure) {
      report(this.#explain(failure));
    }
  }

  /** @param {unknown} failure */
  #explain(failure) {
    if (this.#runner.isStopped) return STOPPED;
    const reason = /** @type {Error} */ (failure).message.replace(/[.。]$/, "");
    return tr("Python failed: {reason}. You can still edit and download your answers.", { reason });
  }

  /**
   * Run a job, unless another one is running.
   * @param {HTMLElement} status Displays the job's progress, and then its result.
   * @param {(report: Report) => Promise<string>} job
   */
  #exclusively(status, job) {
    const report = (/** @type {string} */ text) => setText(status, text);
    if (this.#job) {
      report(tr("Another cell is still running."));
      return;
    }
    this.#runner.resume();
    this.#stop.hidden = false;
    report(tr("Running"));
    this.#job = job(report).catch((failure) => this.#explain(failure)).then(async (result) => {
      if (!this.#runner.isStopped && this.#runner.cells.some(hasOutput)) await this.#findStale();
      this.#job = null;
      this.#stop.hidden = true;
      for (const other of this.element.querySelectorAll(".lab-cell-bar > span")) setText(other, "");
      this.#status.replaceChildren(this.#warning.textContent ? "" : this.#savedNote);
      report(this.#runner.isStopped ? STOPPED : result);
    });
  }

  /** @param {Cell} cell @param {Report} report */
  async #runAndCheck(cell, report) {
    const check = this.#checkOf(cell);
    const { code } = cell;
    check?.output?.reset();
    if (check) markStale(check, false);
    let failed = await this.#runner.run(cell, report);
    if (check && !failed && !this.#runner.isStopped) failed = await this.#runner.run(check, report);
    if (check && cell.code !== code) {
      check.output?.reset();
      return tr("You changed the answer while it ran. Run it again.");
    }
    if (!failed || failed === cell || failed === check || this.#runner.isStopped) return "";
    failed.element.scrollIntoView({ block: "center" });
    return tr("This depends on another cell, which failed.");
  }

  /** Do as the grader does: run all cells from the top with no variables, and only then look at the answers. */
  #checkAll() {
    this.#exclusively(this.#status, async (report) => {
      this.#summary.replaceChildren();
      await this.#runner.ask({ do: "open sheet" }, report);
      const queue = this.#runner.inGradingOrder;
      const checks = queue.filter(({ role }) => role.kind === "check");
      const allCode = () => JSON.stringify(this.#runner.cells.map(({ code }) => code));
      const codeAtStart = allCode();
      for (const [at, cell] of queue.entries()) {
        const failed = await this.#runner.runAlone(cell, () => report(tr("Running cell {number} of {total}", { number: at + 1, total: queue.length })));
        if (allCode() !== codeAtStart) return tr("You changed the code while it ran. Check it again.");
        if (this.#runner.isStopped) cell.element.scrollIntoView({ block: "center" });
        if (this.#runner.isStopped) return "";
        if (failed?.role.kind === "setup") {
          failed.element.scrollIntoView({ block: "center" });
          return tr("The sheet's first cells failed, so nothing was checked.");
        }
      }
      this.#summary.append(make("ol", {}, ...checks.map((check) => this.#summaryOf(check))));
      this.#summary.focus();
      return tr("Checked all answers. “Noted” means that an answer has the right form, but may still be wrong.");
    });
  }

  /** @param {Cell} check */
  #summaryOf({ element, role: { question } }) {
    const answer = this.#runner.cells.find(({ role }) => role.kind === "answer" && role.question === question);
    const note = element.querySelector(".cell_output > :last-child [data-sheet-state]");
    const state = answer?.element.querySelector(".lab-error") ? "" : note?.getAttribute("data-sheet-state") ?? "";
    const jump = button(question, () => {
      answer?.element.scrollIntoView({ block: "center" });
      answer?.element.querySelector("button")?.focus({ preventScroll: true });
    });
    const line = tr("{question}: {state}", { question: BUTTON_PLACE, state: STATES.get(state) ?? trc("check", "error") });
    const [before, after] = line.split(BUTTON_PLACE);
    return make("li", { className: ["right", "noted"].includes(state) ? "" : "sheet-unfinished" }, before, jump, after);
  }

  #download() {
    const { notebook, name } = this.#work;
    download(notebook, name);
    this.isAtRisk = false;
    const isChecked = this.#summary.querySelector("li") && !this.#summary.querySelector(".sheet-unfinished");
    const advice = [
      tr("To hand it in, upload the file to your course."),
      !isChecked && tr("Some answers are unfinished or unchecked: “Check all” lists them."),
    ];
    setText(this.#status, joinSentences([tr("Downloaded."), ...(isPractice(this.#identity) ? [] : advice)]));
  }
}
