// Displays an open exercise sheet: its text, its cells with their buttons, and the toolbar.

import { button, make, markdown, setText } from "./sheet-dom.mjs";
import {
  CELL_CHARACTERS_MAX, download, hasTag, identityOf, isAnswer, isCheck, isPractice, isSameQuestion, linesOf, openNamesOf, ownRoleOf, rolesOf,
  scratchCell, textOf,
} from "./sheet-file.mjs";
import { hasStub, instructionsFor, stateOf } from "./sheet-questions.mjs";
import { setShownSolution, shownSolution } from "./sheet-store.mjs";

/** @typedef {import("./sheet-file.mjs").NotebookCell} NotebookCell */
/** @typedef {import("./sheet-file.mjs").Role} Role */
/** @typedef {import("./sheet-runner.mjs").Cell} Cell */
/** @typedef {import("./sheet-runner.mjs").Report} Report */

const { tr, trc, joinSentences } = window.redislabI18n;

const TO_HAND_IN = tr("**To hand in,** press **Download**, and upload that file to your course. This page sends it nowhere.");
const OTHER_LANGUAGE = tr("This sheet's questions stay in the language that it was made in. For a practice sheet in this page's language, close it and make a new one.");
const SAVED = tr("Your answers are saved in this browser.");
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
const hasOutput = ({ element }) => Boolean(element.querySelector(".cell_output > *, .lab-report > *, .sheet-passed:not([hidden])"));

/** Whether a cell's last run ended early. @param {{element: HTMLElement}} cell */
const hasFailed = ({ element }) => Boolean(element.querySelector(".lab-error, .lab-needs-machine"));

/** The page has keys of its own, such as /. @param {HTMLElement} editor */
const keepKeys = (editor) => editor.addEventListener("keydown", (event) => event.stopPropagation());

/** @param {Cell} cell @param {boolean} isStale */
function markStale({ element, role }, isStale) {
  const note = /** @type {HTMLElement} */ (element.querySelector(".lab-stale"));
  note.hidden = !isStale;
  setText(note, isCheck(role) ? STALE_VERDICT : STALE_OUTPUT);
  element.classList.toggle("lab-has-stale-output", isStale);
}

export class SheetView {
  element = make("div", { className: "sheet" });
  #work;
  #identity;
  #runner;
  #save;
  #downloaded;
  #status = make("span", { className: "sheet-status", role: "status" });
  #savedNote = new Text(); // what the status says between jobs
  #showWhetherSaved = () => { this.#savedNote.data = window.redislabStorage.isSaved() ? SAVED : ""; };
  #summary = make("div", { className: "sheet-summary", role: "status", tabIndex: -1 });
  #stop = button(tr("Stop"), () => this.#runner.stop());
  /** The job that is using Python. @type {Promise<void> | null} */
  #job = null;
  /** The cell on the page for each code cell of the notebook. @type {Map<NotebookCell, Cell>} */
  #cells = new Map();
  /** The editor of each cell that has one. @type {Map<Cell, Promise<import("./sheet-runner.mjs").Editor | void>>} */
  #editors = new Map();
  /** The text box of each answer in words that isn't code. @type {Map<NotebookCell, {element: HTMLElement, role: Role, box: HTMLTextAreaElement}>} */
  #words = new Map();
  #staleQuestions = 0;

  /**
   * @param {import("./sheet-store.mjs").Work} work It is edited in place.
   * @param {import("./sheet-runner.mjs").Runner} runner
   * @param {{save: () => void, downloaded: () => void, close: () => void}} page
   */
  constructor(work, runner, { save, downloaded, close }) {
    this.#work = work;
    this.#identity = identityOf(work.notebook);
    this.#runner = runner;
    this.#save = save;
    this.#downloaded = downloaded;
    this.#showWhetherSaved();
    document.addEventListener("redislab:saving", this.#showWhetherSaved);
    this.#stop.hidden = true;
    const name = make("strong", { className: "sheet-name" }, work.name);
    const badge = isPractice(this.#identity) ? [make("span", { className: "sheet-badge" }, trc("sheet", "Practice"))] : [];
    const actions = make("span", { className: "sheet-actions" },
      this.#stop,
      button(tr("Check all"), () => this.#checkAll()),
      button(tr("Download"), () => this.#download(), "sheet-primary"),
      button(tr("Close"), close));
    this.element.append(make("div", { className: "sheet-toolbar" }, ...badge, name, actions, this.#status), this.#summary);
    const about = work.notebook.metadata.redislab;
    if (about && (about.language ?? "en") !== window.redislabEdition.language) this.element.append(make("div", { className: "sheet-notice" }, OTHER_LANGUAGE));
    const roles = rolesOf(work.notebook);
    for (const source of work.notebook.cells) {
      const role = roles.get(source);
      if (!role) this.element.append(this.#textCell(source, [...roles.values()]));
      else this.element.append(source.cell_type === "code" ? this.#codeCell(source, role).element : this.#wordsCell(source, role));
    }
    this.#loadPython();
  }

  save() {
    this.#save();
  }

  /**
   * Take over the edits of another tab. Returns false, and changes nothing, if anything else differs.
   * @param {import("./sheet-store.mjs").Work} work
   */
  follow({ name, notebook }) {
    const own = this.#work.notebook.cells;
    const fixedPart = (/** @type {NotebookCell[]} */ cells) =>
      JSON.stringify(cells.map((source, at) => (this.#isEditable(own[at]) ? { ...source, source: [] } : source)));
    if (name !== this.#work.name || fixedPart(own) !== fixedPart(notebook.cells)) return false;
    for (const [at, source] of own.entries()) {
      const [cell, code] = [this.#cells.get(source), textOf(notebook.cells[at])];
      if (textOf(source) === code) continue;
      const words = this.#words.get(source);
      if (words) this.#setWords(source, words.box.value = code);
      if (!cell) continue;
      this.#setCode(source, cell, code);
      this.#editors.get(cell)?.then((editor) => editor?.follow(cell.code));
    }
    return true;
  }

  /** Stop what is running, and leave the page. */
  async dispose() {
    document.removeEventListener("redislab:saving", this.#showWhetherSaved);
    this.element.remove();
    if (this.#job) this.#runner.stop();
    await this.#job;
    for (const cell of this.#cells.values()) this.#runner.remove(cell);
  }

  // ---- cells -----------------------------------------------------------------------------------

  /** @param {NotebookCell} source */
  #isEditable(source) {
    const cell = this.#cells.get(source);
    return cell ? this.#editors.has(cell) : this.#words.has(source);
  }

  /** @param {NotebookCell} source @param {Role[]} roles Those of the whole sheet. */
  #textCell(source, roles) {
    const text = textOf(source);
    if (source.cell_type === "raw") return make("pre", {}, text);
    if (ownRoleOf(source) || !hasTag(source, "screen-only") || !text.includes("pip install")) return markdown(text, source.attachments);
    return markdown(`${instructionsFor(roles)}\n\n${isPractice(this.#identity) ? "" : TO_HAND_IN}`);
  }

  /** @param {NotebookCell} source @param {Role} role */
  #wordsCell(source, role) {
    const box = make("textarea", { value: textOf(source), rows: 5, maxLength: CELL_CHARACTERS_MAX });
    keepKeys(box);
    box.addEventListener("input", () => {
      this.#setWords(source, box.value);
      this.save();
    });
    const label = tr("Your answer to {question}, in place of “YOUR ANSWER HERE”", { question: role.question });
    const bar = make("div", { className: "lab-cell-bar" }, button(tr("Add a scratch cell"), () => this.#addScratch(source, { element, role })));
    /** @type {HTMLElement} */
    const element = make("div", { className: "cell sheet-cell sheet-words" },
      make("div", { className: "sheet-input" }, make("label", {}, make("span", { className: "sheet-caption" }, label), box), bar));
    element.dataset.question = role.question;
    this.#words.set(source, { element, role, box });
    return element;
  }

  /** @param {NotebookCell} source @param {string} text */
  #setWords(source, text) {
    source.source = linesOf(text);
    this.#summary.replaceChildren();
  }

  /** @param {NotebookCell} source @param {Role} role */
  #codeCell(source, role) {
    const code = textOf(source);
    const input = make("div", { className: "sheet-input" }, make("pre", { tabIndex: 0 }, code));
    const element = make("div", { className: `cell sheet-cell sheet-${role.kind}` },
      input, make("p", { className: "lab-note lab-stale", hidden: true })); // an OutputArea puts errors before this
    element.dataset.question = role.question;
    const label = isAnswer(role) ? tr("Your answer to {question}", { question: role.question }) : tr("Python code");
    /** @type {Cell} */
    const cell = { element, number: cellCount += 1, label, code, original: code, role, openNames: openNamesOf(source, role), refresh() {} };
    const above = this.#work.notebook.cells.slice(0, this.#work.notebook.cells.indexOf(source));
    this.#runner.add(cell, above.filter((one) => this.#cells.has(one)).length);
    this.#cells.set(source, cell);
    if (role.kind === "test") this.#makeTest(cell, input);
    else if (role.kind !== "setup" && role.kind !== "check") this.#makeRunnable(source, cell, input);
    return cell;
  }

  /** A test that passes prints nothing, so the page says that it has. @param {Cell} cell @param {HTMLElement} input */
  #makeTest(cell, input) {
    const values = { number: this.#checksOf(cell.role).length };
    const passed = make("p", { className: "sheet-passed", hidden: true }, tr("Visible test {number} passes.", values));
    input.prepend(make("span", { className: "sheet-caption" }, tr("Visible test {number}", values)));
    cell.element.append(passed);
    cell.refresh = () => { passed.hidden = !cell.version || hasFailed(cell); };
  }

  /** @param {NotebookCell} source @param {Cell} cell @param {HTMLElement} input */
  #makeRunnable(source, cell, input) {
    const { kind, question, isOwn } = cell.role;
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
    if (kind === "answer" && !isOwn && isPractice(this.#identity)) {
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
    input.append(bar);
    if (kind === "given") return; // the grader runs its own copy
    const box = make("div", { className: "lab-editor" });
    keepKeys(box);
    bar.before(box);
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
    if (cell.role.kind === "answer") this.#clear(this.#checksOf(cell.role));
    this.#codeChanged();
  }

  /** @param {Cell[]} checks */
  #clear(checks) {
    for (const check of checks) {
      this.#runner.clear(check);
      markStale(check, false);
    }
  }

  #clearStatuses() {
    for (const status of this.element.querySelectorAll(".lab-cell-bar > span")) setText(status, "");
  }

  #codeChanged() {
    this.#summary.replaceChildren();
    if (!this.#job) this.#clearStatuses(); // one may say that the tests pass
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

  /** Return a question's check, or its visible tests. @param {Role} question That of any of its cells. */
  #checksOf(question) {
    return this.#runner.cells.filter(({ role }) => isCheck(role) && isSameQuestion(role, question));
  }

  /** Insert above an answer, so that the answer can use the result, and below any other cell. */
  #addScratch(/** @type {NotebookCell} */ beside, /** @type {{element: HTMLElement, role: Role}} */ neighbor) {
    const { notebook } = this.#work;
    const isAbove = isAnswer(neighbor.role);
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
      this.#clearStatuses();
      this.#status.replaceChildren(this.#savedNote);
      report(this.#runner.isStopped ? STOPPED : result);
    });
  }

  /** @param {Cell} cell @param {Report} report */
  async #runAndCheck(cell, report) {
    const { code, role } = cell;
    const checks = role.kind === "answer" ? this.#checksOf(role) : [];
    this.#clear(checks);
    let failed = await this.#runner.run(cell, report);
    for (const check of checks) failed ??= await this.#runner.run(check, report);
    if (role.kind === "answer" && cell.code !== code) {
      this.#clear(checks);
      return tr("You changed the answer while it ran. Run it again.");
    }
    if (this.#runner.isStopped) return "";
    if (failed && failed !== cell && !checks.includes(failed)) {
      failed.element.scrollIntoView({ block: "center" });
      return tr("This depends on another cell, which failed.");
    }
    return role.isOwn && role.kind === "answer" ? this.#testResult(cell, checks) : "";
  }

  /** Say what the run of an answer to an instructor's question has shown. @param {Cell} answer @param {Cell[]} tests */
  async #testResult(answer, tests) {
    const [isAnswered] = await this.#answered([answer.code]);
    const failed = [answer, ...tests].find(hasFailed);
    const advice = (!isAnswered || (failed && hasStub(answer.code))) && tr("Replace “# YOUR CODE HERE” and the line below it with your code.");
    if (failed) {
      const { cells } = this.#runner;
      const cause = cells.slice(0, cells.indexOf(failed)).some((cell) => cell.role.kind === "given" && hasFailed(cell));
      return joinSentences([
        failed !== answer && tr("Visible test {number} failed.", { number: tests.indexOf(failed) + 1 }),
        advice || (cause && tr("One of the sheet's own cells above has failed, which may be the cause.")),
      ]);
    }
    const stale = await this.#runner.staleCells();
    if (tests.some((test) => stale.includes(test))) return tr("You changed the code while it ran. Check it again.");
    return advice || (tests.length ? tr("The visible tests pass, but hidden ones may still fail.") : tr("It ran without an error. This question has no visible tests."));
  }

  /** Ask Python which texts the grader takes for answers. @param {string[]} texts @returns {Promise<boolean[]>} */
  async #answered(texts) {
    const fingerprints = String(this.#work.notebook.metadata.redislab?.fingerprints ?? "");
    return (await this.#runner.ask({ do: "answered", texts, fingerprints }, () => {})).answered;
  }

  /** Do as the grader does: run all cells from the top with no variables, and our checks last. */
  #checkAll() {
    this.#exclusively(this.#status, async (report) => {
      this.#summary.replaceChildren();
      await this.#runner.ask({ do: "open sheet" }, report);
      const queue = this.#runner.inGradingOrder;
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
      const questions = await this.#questions();
      if (allCode() !== codeAtStart) return tr("You changed the code while it ran. Check it again.");
      this.#summary.append(make("ol", {}, ...questions.map((parts) => this.#summaryOf(parts))));
      this.#summary.focus();
      return tr("Checked all answers. “Noted” means that no check found a mistake, but the answer may still be wrong.");
    });
  }

  /** Return the answers, checks and tests of each question, in the page's order. */
  async #questions() {
    const sources = [...this.#work.notebook.cells];
    const answered = await this.#answered(sources.map(textOf));
    const parts = sources.flatMap((source, at) => {
      const cell = this.#cells.get(source) ?? this.#words.get(source);
      if (!cell || !(isAnswer(cell.role) || isCheck(cell.role))) return [];
      const { element, role } = cell;
      const state = element.querySelector(".cell_output > :last-child [data-sheet-state]")?.getAttribute("data-sheet-state") ?? "";
      return [{ element, role, state, isAnswered: answered[at], hasFailed: hasFailed(cell) }];
    });
    return parts
      .map(({ role }) => parts.filter((other) => isSameQuestion(role, other.role)))
      .filter(([first], at) => first === parts[at])
      .filter((question) => question.some(({ role }) => role.isOwn || isCheck(role))); // ours may have lost its check
  }

  /** @param {(import("./sheet-questions.mjs").Part & {element: HTMLElement})[]} parts */
  #summaryOf(parts) {
    const { element, role } = parts.find((part) => isAnswer(part.role)) ?? parts[0];
    const state = stateOf(parts);
    const jump = button(role.question, () => {
      element.scrollIntoView({ block: "center" });
      element.querySelector(/** @type {"button"} */ ("textarea, button"))?.focus({ preventScroll: true });
    });
    const line = tr("{question}: {state}", { question: BUTTON_PLACE, state: STATES.get(state) ?? trc("check", "error") });
    const [before, after] = line.split(BUTTON_PLACE);
    return make("li", { className: ["right", "noted"].includes(state) ? "" : "sheet-unfinished" }, before, jump, after);
  }

  #download() {
    const { notebook, name } = this.#work;
    download(notebook, name);
    this.#downloaded();
    const isChecked = this.#summary.querySelector("li") && !this.#summary.querySelector(".sheet-unfinished");
    const advice = [
      tr("To hand it in, upload the file to your course."),
      !isChecked && tr("Some answers are unfinished or unchecked: “Check all” lists them."),
    ];
    setText(this.#status, joinSentences([tr("Downloaded."), ...(isPractice(this.#identity) ? [] : advice)]));
  }
}
