// Decides which cells have to run before a cell, given what Python has run so far, and what a failure outdates.
//
// Cells share one namespace and change the same labs, so a cell only gives the book's output if exactly
// the cells above it have run, once each and in order. Whenever that can no longer be reached by running
// more cells, Python starts from an empty namespace.

/**
 * @typedef {object} Step
 * @property {number} number The cell's position on the page.
 * @property {string} code
 * @property {string} original The code as the book has it.
 * @property {"lesson" | "solution" | "answer"} role An answer is what the reader writes for an exercise.
 */

/**
 * @template {Step} Cell
 * @typedef {Map<Cell, string | null>} History The cells that have run, with their code; null if it failed.
 */

/**
 * @template {Step} Cell
 * @param {Cell} target The cell that the reader wants to run.
 * @param {Cell[]} required The cells that it builds on, in order.
 * @param {History<Cell>} history
 * @returns {{restart: boolean, before: Cell[]}} Whether to empty the namespace, and what to run first.
 */
export function plan(target, required, history) {
  // An edited cell runs again on what it has left behind, as in a notebook, so that trying things is quick.
  const isEdited = target.code !== target.original;
  const matters = (/** @type {Cell} */ cell) => {
    if (cell === target) return !isEdited;
    // An answer is independent of other answers and of solutions. The book's cells must not see any answer.
    return target.role !== "answer" || cell.role === "lesson";
  };
  const ran = [...history.keys()].filter(matters);
  const missing = required.filter((cell) => !history.has(cell));
  const isSpoiled = ran.some((cell) =>
    cell.role === "answer" || cell.number >= target.number || history.get(cell) !== cell.code);
  const isOutOfOrder = missing.length > 0 && ran.some((cell) => cell.number > missing[0].number);
  return isSpoiled || isOutOfOrder ? { restart: true, before: required } : { restart: false, before: missing };
}

/**
 * The hidden cells whose output an error has outdated: those that failed, and those that display a failed cell's results.
 *
 * @template {{isHidden?: boolean, followers?: Cell[]}} Cell
 * @param {Cell[]} failed
 * @returns {Set<Cell>}
 */
export function outdatedBy(failed) {
  return new Set(failed.flatMap((cell) => [cell, ...cell.followers ?? []]).filter((cell) => cell.isHidden));
}
