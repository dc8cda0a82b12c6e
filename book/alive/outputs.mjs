// The output area of a cell. It holds the book's own output, or that of the last successful run, and
// nothing that fails discards that. It remembers the code behind its output and its error, for cell-staleness.js.

/**
 * @typedef {object} Piece One piece of output, as `cells.py` describes it.
 * @property {"text" | "html" | "chart" | "view" | "note" | "error"} kind
 * @property {string} text
 * @property {string} stream
 * @property {string} html
 * @property {string} figure
 * @property {string} name
 * @property {object} opening
 * @property {string} title
 */

/**
 * @typedef {object} Result What one run has displayed.
 * @property {Element[]} nodes
 * @property {(() => void)[]} views Functions that end its live views.
 * @property {string} code The code that produced it.
 * @property {PageCode} [pageCode] The book's own output has none.
 * @property {boolean} [isTakenOver] Whether the reader has used the controls of one of its live views.
 */

/** @typedef {Map<object, string>} PageCode The code of every cell at the start of a run. */

/** @typedef {(anchor: Element, name: string, opening: object, takenOver: () => void) => Promise<() => void>} ShowView */

const { tr, joinSentences } = window.redislabI18n;
const EDITION = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
const LINK_PLACE = "\0";

/**
 * @param {string} tag
 * @param {object} properties
 * @param {(Node | string)[]} children
 */
function make(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/**
 * Split text into nodes, with its error lines marked as they are in the built pages (output.js).
 * @param {string} text
 * @returns {(Node | string)[]}
 */
const markOutput = (text) => /** @type {any} */ (window).redislabMarkOutput?.(text) ?? [text];

const HIDDEN_CODE_FAILED = joinSentences([
  tr("The code that this page runs behind the scenes failed here."),
  tr("If you edited a cell above, it may no longer provide what this step needs: reset it and run it again."),
]);

/** @param {Result | null} result */
function endViews(result) {
  for (const end of result?.views.splice(0) ?? []) end();
}

export class OutputArea {
  #showView;
  #area;
  /** Errors and remarks. They stand outside the area, which may be covered or folded away. */
  #report = make("div", { className: "lab-report" });
  /** @type {Result} */
  #published;
  /** @type {Result} */
  #current;
  /** @type {Result | null} The run that is under way. */
  #attempt = null;
  #isQuiet = false;
  #isCodeHidden;
  /** @type {PageCode | undefined} That of the latest run, whatever its outcome. */
  #triedWith;

  /**
   * @param {Element} cell
   * @param {string} original The code that produced the output on the page.
   * @param {ShowView} showView
   * @param {boolean} isCodeHidden Whether the reader sees only the cell's output.
   */
  constructor(cell, original, showView, isCodeHidden = false) {
    this.#isCodeHidden = isCodeHidden;
    this.#showView = showView;
    let area = cell.querySelector(".cell_output");
    if (!area) {
      area = make("div", { className: "cell_output docutils container" });
      (cell.querySelector(".lab-stale")?.parentElement ?? cell).append(area);
    }
    this.#area = area;
    cell.querySelector(".lab-stale")?.before(this.#report);
    this.#current = this.#published = { nodes: this.#displayed(), views: [], code: original };
  }

  /** The code that produced what is displayed. */
  get code() {
    return this.#visible.code;
  }

  /** The page's code when the displayed output was produced. */
  get ranWith() {
    return this.#visible.pageCode;
  }

  /** The page's code when the displayed error was raised. */
  get failedWith() {
    return this.hasFailed ? this.#triedWith : undefined;
  }

  get #visible() {
    return this.#attempt?.nodes.length ? this.#attempt : this.#current;
  }

  /** Whether a run has changed what the book displays here. */
  get isChanged() {
    return this.#current !== this.#published || this.hasFailed;
  }

  /** Whether an error is displayed. */
  get hasFailed() {
    return Boolean(this.#report.querySelector(".lab-error"));
  }

  /** Whether the reader has taken over a lab here: one of the book's recordings, or a live view from a run. */
  get isTakenOver() {
    if (this.#current !== this.#published) return Boolean(this.#current.isTakenOver);
    return Boolean(this.#area.querySelector(".lab-living"));
  }

  /**
   * Begin a run. The previous output stays until the first new piece arrives.
   * @param {string} code
   * @param {{quietly: boolean, pageCode?: PageCode}} options A quiet run displays nothing but an error.
   */
  begin(code, { quietly, pageCode }) {
    this.#triedWith = pageCode;
    this.#isQuiet = quietly;
    this.#report.replaceChildren();
    this.#current.nodes = this.#displayed(); // a recording may have been taken over since
    this.#attempt = { nodes: [], views: [], code, pageCode };
  }

  /** @param {Piece} piece */
  async add(piece) {
    const attempt = this.#attempt;
    if (!attempt) return;
    if (piece.kind === "error") {
      this.showError(piece.title, this.#isCodeHidden ? "" : piece.text); // hidden code has the answers to questions
      return;
    }
    if (this.#isQuiet) return;
    const last = attempt.nodes.at(-1);
    if (piece.kind === "text" && last?.getAttribute("data-stream") === piece.stream) {
      last.querySelector("pre")?.append(...markOutput(piece.text));
      return;
    }
    if (!attempt.nodes.length) this.#display([]);
    const place = make("div", { className: "output" });
    attempt.nodes.push(place);
    this.#area.insertBefore(place, this.#area.querySelector(":scope > .lab-cover"));
    await this.#draw(place, piece, attempt);
  }

  /** End a successful run: its output replaces the previous one. */
  accept() {
    if (this.#isQuiet) this.#attempt = null;
    if (!this.#attempt) return;
    if (!this.#attempt.nodes.length) this.#display([]);
    endViews(this.#current);
    this.#current = this.#attempt;
    this.#attempt = null;
  }

  /** End a failed run: the previous output returns, and what this run displayed moves above its error. */
  reject() {
    const attempt = this.#attempt;
    this.#attempt = null;
    if (!attempt?.nodes.length) return;
    endViews(attempt);
    this.#display(this.#current.nodes);
    this.#report.prepend(...attempt.nodes.filter((node) => !node.matches(".lab-cell-view")));
  }

  /** Bring back the book's own output. */
  reset() {
    endViews(this.#attempt);
    this.#attempt = null;
    this.#report.replaceChildren();
    this.#showPublished();
  }

  /** Python has ended. The cell's live views are dead, so the book's recordings replace them. */
  release() {
    if (this.#current.views.length) this.#showPublished();
  }

  /**
   * @param {string} title
   * @param {string} text
   */
  showError(title, text) {
    const box = make("div", { className: "lab-error" }, make("strong", { textContent: title }));
    if (text) box.append(make("pre", { textContent: text }));
    if (this.#isCodeHidden) box.prepend(make("p", { className: "lab-error-context" }, HIDDEN_CODE_FAILED));
    box.setAttribute("role", "alert");
    this.#report.append(box);
  }

  /** Say why the cell did not run. */
  showNeedsMachine() {
    const href = new URL("book/how-to-run.html#on-your-machine", EDITION).href;
    const values = { onYourMachine: LINK_PLACE };
    const sentence = this.#isCodeHidden
      ? tr("The experiment behind this output needs real ports or programs, which a browser doesn't have, so it only runs {onYourMachine}.", values)
      : tr("This cell needs real ports or programs, which a browser doesn't have, so it only runs {onYourMachine}.", values);
    const [before, after] = sentence.split(LINK_PLACE);
    this.#report.append(make("p", { className: "lab-note lab-needs-machine" },
      before, make("a", { href }, tr("on your machine")), after));
  }

  #showPublished() {
    endViews(this.#current);
    const isDisplayed = this.#current === this.#published && this.#published.nodes[0]?.isConnected;
    this.#current = this.#published;
    if (!isDisplayed && !this.#attempt?.nodes.length) this.#display(this.#published.nodes);
  }

  #displayed() {
    return [...this.#area.children].filter((node) => !node.matches(".lab-cover"));
  }

  /** @param {Element[]} nodes */
  #display(nodes) {
    for (const node of this.#displayed()) node.remove();
    this.#area.prepend(...nodes);
  }

  /**
   * @param {HTMLElement} place
   * @param {Piece} piece
   * @param {Result} result
   */
  async #draw(place, piece, result) {
    if (piece.kind === "text") {
      place.dataset.stream = piece.stream;
      place.classList.add("stream");
      place.append(make("div", { className: "highlight" }, make("pre", { tabIndex: 0 }, ...markOutput(piece.text))));
    } else if (piece.kind === "note") {
      place.append(make("p", { className: "lab-note" }, piece.text));
    } else if (piece.kind === "chart") {
      const { data, layout } = JSON.parse(piece.figure);
      const chart = make("div", { className: "lab-chart" }, make("script", {
        type: "application/json", textContent: JSON.stringify({ data, layout }),
      }));
      chart.setAttribute("role", "img");
      chart.setAttribute("aria-label", layout.meta?.alt ?? layout.title?.text ?? tr("a chart"));
      chart.style.height = `${layout.height ?? 420}px`;
      place.append(chart);
      await /** @type {any} */ (window).drawCharts();
    } else if (piece.kind === "view") {
      const anchor = make("div");
      place.append(anchor);
      place.classList.add("lab-cell-view");
      result.views.push(await this.#showView(anchor, piece.name, piece.opening, () => { result.isTakenOver = true; }));
    } else {
      place.classList.add("text_html");
      place.innerHTML = piece.html;
      const views = await import(new URL("_static/redislab/redislab-view.js", EDITION).href);
      await views.mountAll(place);
    }
  }
}
