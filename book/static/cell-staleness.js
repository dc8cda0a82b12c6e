// Decides whether a cell's output is what the code now on the page gives when it runs from the top.
// `cells.js` needs this as soon as a page opens with stored edits, long before Python is loaded.

{
  /**
   * @typedef {object} LessonCell
   * @property {number} number The cell's position on the page.
   * @property {"lesson" | "solution" | "answer"} role
   * @property {string} code
   * @property {string} original The code as the book has it.
   * @property {boolean} isStandalone Whether it is hidden code that no edit can reach (standalone.py).
   * @property {{ranWith?: PageCode, failedWith?: PageCode, isTakenOver?: boolean}} [output] What produced its output,
   *   and its error. The book's own output has no `ranWith`.
   */

  /** @typedef {Map<LessonCell, string>} PageCode The code of every cell at the start of a run. */

  /**
   * Returns why an output is stale, or null, and whether the error above it is stale.
   * @param {LessonCell} cell
   * @param {LessonCell[]} cells
   * @returns {{reason: "edited" | "failed" | "edited above" | "failed above" | null, isErrorStale: boolean}}
   */
  function staleness(cell, cells) {
    const { ranWith, failedWith } = cell.output ?? {};
    const above = inputsOf(cell, cells);
    const isErrorStale = Boolean(failedWith) && hasChanged([...above, cell], failedWith);
    if (hasChanged([cell], ranWith)) return { reason: "edited", isErrorStale };
    if (failedWith) return { reason: "failed", isErrorStale };
    // An answer runs without the cells that it doesn't use, so it can be checked below one that fails.
    if (cell.role !== "answer" && above.some(({ output }) => output?.failedWith))
      return { reason: "failed above", isErrorStale };
    return { reason: hasChanged(above, ranWith) ? "edited above" : null, isErrorStale };
  }

  /**
   * Returns the cells that show the result of an edit that is gone, so that the book's own output is right again.
   * A checked answer and a lab that the reader has taken over are their work, and are left out.
   * @param {LessonCell[]} cells
   */
  function restorable(cells) {
    return cells.filter((cell) => {
      const { ranWith, failedWith, isTakenOver } = cell.output ?? {};
      const inputs = [...inputsOf(cell, cells), cell];
      if (cell.role === "answer" || isTakenOver || hasChanged(inputs, undefined)) return false;
      return hasChanged(inputs, ranWith) || hasChanged(inputs, failedWith);
    });
  }

  /**
   * The cells that a cell may depend on. None sees an answer, and an answer sees no solution (plan.mjs).
   * @param {LessonCell} cell
   * @param {LessonCell[]} cells
   */
  function inputsOf(cell, cells) {
    if (cell.isStandalone) return [];
    const roles = cell.role === "answer" ? ["lesson"] : ["lesson", "solution"];
    return cells.filter(({ number, role }) => number < cell.number && roles.includes(role));
  }

  /**
   * @param {LessonCell[]} cells
   * @param {PageCode | undefined} since
   */
  function hasChanged(cells, since) {
    return cells.some((cell) => cell.code !== (since?.get(cell) ?? cell.original));
  }

  Object.assign(window, { redislabStaleness: { staleness, restorable } });
}
