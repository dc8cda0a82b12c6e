// What the page says about a sheet's questions: how to answer them, and how far an answer has got.

import { isAnswer, isCheck } from "./sheet-file.mjs";

/** @typedef {import("./sheet-file.mjs").Role} Role */

/**
 * @typedef {object} Part A question's answer, check or test, after it has run.
 * @property {Role} role
 * @property {boolean} isAnswered As `is_answered` in redislab/sheets/own_sheet.py decides.
 * @property {boolean} hasFailed
 * @property {string} [state] What `Sheet.check` has said.
 */

const { tr, joinSentences } = window.redislabI18n;

// nbgrader puts this in the place of a solution.
const STUB = /^[ \t]*# YOUR CODE HERE\s+raise NotImplementedError\(\)/m;

const ABOUT_CHECKS = [
  tr(
    "The check tells you whether your answer has the right form, and for some questions also whether it's right.",
  ),
  tr(
    "The grader takes the last value that each answer variable gets, so use other names in your experiments.",
  ),
  tr("Answers are Python, so put letters and words in quotes."),
];

/** Return the instructions for a sheet with these cells, in Markdown. @param {Role[]} roles */
export function instructionsFor(roles) {
  const answers = roles.filter(isAnswer);
  if (!answers.some(({ isOwn }) => isOwn)) {
    return joinSentences([
      tr(
        "The numbers on this sheet are yours alone. Put each answer in the cell below its question, and press **Run and check**.",
      ),
      ...ABOUT_CHECKS,
    ]);
  }
  const items = [
    answers.some(({ isOwn }) => !isOwn) &&
      joinSentences([
        tr(
          "A question that ends with `sheet.check` has numbers that are yours alone. Answer it, and press **Run and check**.",
        ),
        ...ABOUT_CHECKS,
      ]),
    answers.some(({ kind, isOwn }) => isOwn && kind === "answer") &&
      joinSentences([
        tr(
          "Replace `# YOUR CODE HERE` and the line below it with your code. **Run and check** runs it with the question's visible tests.",
        ),
        tr("The grader runs the cells from top to bottom, and may have hidden tests, too."),
        tr("It keeps the values that the sheet's cells give, so use other names for your own."),
      ]),
    answers.some(({ kind }) => kind === "words") &&
      tr("Your instructor reads some answers and grades them by hand. Those have no check."),
  ];
  return [
    tr("Put each answer in the cell below its question."),
    ...items.filter(Boolean).map((item) => `- ${item}`),
  ].join("\n\n");
}

/** Whether code still has the placeholder, which may be why it fails. @param {string} code */
export const hasStub = (code) => STUB.test(code);

/**
 * Return a question's state, as `Note.state` in redislab/sheets/sheet.py names it, or "error".
 * @param {Part[]} parts
 */
export function stateOf(parts) {
  const answers = parts.filter(({ role }) => isAnswer(role));
  const checks = parts.filter(({ role }) => isCheck(role));
  const hasError = answers.some(({ hasFailed }) => hasFailed);
  if (!parts[0].role.isOwn) return (!hasError && checks[0]?.state) || "error";
  if (!answers.some(({ isAnswered }) => isAnswered)) return "not answered";
  if (checks.some(({ hasFailed }) => hasFailed)) return "wrong";
  return hasError ? "error" : "noted";
}
