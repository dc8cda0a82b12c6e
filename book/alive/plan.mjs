// Decides which cells have to run before a cell, given what Python has run so far.
//
// Cells share one namespace and change the same labs, so a cell only gives the output of a run from the top if exactly
// the cells above it have run, once each and in order. Whenever that can no longer be reached by running
// more cells, Python starts from an empty namespace.

/**
 * @typedef {object} Step
 * @property {number} number The cell's position on the page.
 * @property {string} code
 * @property {"lesson" | "solution" | "answer"} role An answer is what the reader writes for an exercise.
 */

/**
 * @template {Step} Cell
 * @typedef {object} History What has happened since Python's namespace was empty.
 * @property {Map<Cell, string | null>} runs The cells that have run, with their code; null if it failed.
 * @property {boolean} isLabChanged Whether the reader has used the controls of a lab that one of them displays.
 */

/**
 * @template {Step} Cell
 * @param {Cell} target The cell that the reader wants to run.
 * @param {Cell[]} required The cells that it builds on, in order.
 * @param {History<Cell>} history
 * @param {boolean} isIsolated Whether the target is an answer that reads no lab or other mutable variable of the lesson.
 *   Python removes an answer's own variables, so nothing that the reader has done can reach this one.
 * @returns {{restart: boolean, before: Cell[]}} Whether to empty the namespace, and what to run first.
 */
export function plan(target, required, { runs, isLabChanged }, isIsolated = false) {
  const ran = [...runs.keys()].filter((cell) => !isIsolated || cell.role !== "answer");
  const missing = required.filter((cell) => !runs.has(cell));
  // No cell may see an answer, and an answer must not pass with the variables of a solution.
  const isForeign = (/** @type {Cell} */ { role }) => role === "answer" || (role === "solution" && target.role === "answer");
  const isSpoiled = ran.some((cell) => isForeign(cell) || cell.number >= target.number || runs.get(cell) !== cell.code);
  const isOutOfOrder = missing.length > 0 && ran.some((cell) => cell.number > missing[0].number);
  const restart = isSpoiled || isOutOfOrder || (isLabChanged && !isIsolated);
  return { restart, before: restart ? required : missing };
}
