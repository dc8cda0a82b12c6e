// Reads the notebook of an exercise sheet from a file, finds its questions, and writes it back.
// A file may come from anywhere, so nothing about its content is assumed.

/**
 * @typedef {object} NotebookCell
 * @property {string} cell_type
 * @property {string[]} source
 * @property {Record<string, any>} metadata
 * @property {string} [id]
 * @property {unknown[]} [outputs]
 * @property {null} [execution_count]
 * @property {unknown} [attachments]
 */

/** @typedef {{cells: NotebookCell[], metadata: Record<string, any>, nbformat: 4, nbformat_minor: number}} Notebook */
/** @typedef {{sheet: string, edition: number | null, student: string, seed: string}} Identity */

const { tr, trNoop, joinSentences } = window.redislabI18n;

const MEGABYTES_MAX = 20;
const CELLS_MAX = 500;
export const CELL_CHARACTERS_MAX = 200_000;
const WANTED = tr("Open the .ipynb file that your instructor gave you.");
const DOWNLOAD_AGAIN = tr("Download it again.");
const NOT_A_NOTEBOOK = trNoop("{file} is not a notebook.");
const MAKES_SHEET = /^sheet\s*=\s*Sheet\(\s*["']([^"']+)["']/m;

/** A file cannot be opened as a sheet. */
export class FileError extends Error {
  #advice;
  #values;

  /**
   * @param {string} problem An untranslated sentence about `{file}`.
   * @param {string} advice What to do about it.
   * @param {MessageValues} values The sentence's other placeholders.
   */
  constructor(problem, advice = "", values = {}) {
    super(problem);
    this.#advice = advice;
    this.#values = values;
  }

  /** Return the text for the student. @param {string} file The file's name. */
  describe(file) {
    return joinSentences([tr(this.message, { ...this.#values, file }), this.#advice]);
  }
}

/** @param {unknown} value @returns {value is Record<string, any>} */
const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** Split a text as notebooks store it. @param {string} text */
export const linesOf = (text) => text.split(/(?<=\n)/).filter(Boolean);

/** @param {NotebookCell} cell */
export const textOf = (cell) => cell.source.join("");

/** @param {NotebookCell} cell @param {string} tag */
export const hasTag = ({ metadata: { tags } }, tag) => Array.isArray(tags) && tags.includes(tag);

/**
 * Return the role of a cell that an instructor wrote, or undefined for any other.
 * @param {{metadata: Record<string, any>}} cell
 * @returns {Role | undefined}
 */
export function ownRoleOf({ metadata: { redislab: about } }) {
  if (!["given", "answer", "test", "words"].includes(about?.role)) return undefined;
  return { kind: about.role, question: typeof about.question === "string" ? about.question : "", isOwn: true };
}

/**
 * For a cell that runs with the sheet's given values, return the names that keep a student's values all the same.
 * @param {NotebookCell} cell
 * @param {Role} role
 * @returns {string[] | undefined}
 */
export function openNamesOf({ metadata }, { kind }) {
  if (!["setup", "given", "test"].includes(kind)) return undefined;
  return [metadata.redislab?.open_names].flat().filter((name) => typeof name === "string");
}

/** @param {Identity} identity */
export const isPractice = ({ seed }) => seed.startsWith("practice-"); // as in practice.py

/**
 * Read a file. Throws a FileError if it is not the notebook of a sheet.
 * @param {File} file
 * @returns {Promise<Notebook>}
 */
export async function readSheet(file) {
  if (file.size > MEGABYTES_MAX * 1e6) {
    const values = { size: Math.ceil(file.size / 1e6), limit: MEGABYTES_MAX };
    throw new FileError(trNoop("{file} is too large: it has {size} MB, and the limit is {limit} MB."), "", values);
  }
  const content = await file.arrayBuffer().catch(() => {
    throw new FileError(trNoop("{file} could not be read. It may be a folder."), WANTED);
  });
  const text = new TextDecoder().decode(content).trim();
  if (!text) throw new FileError(trNoop("{file} is empty."), DOWNLOAD_AGAIN);
  if (text.startsWith("%PDF")) throw new FileError(trNoop("{file} is a PDF, not a notebook."), WANTED);
  if (text.startsWith("PK\x03\x04")) throw new FileError(trNoop("{file} is a zip file. Unpack it, and open the .ipynb file inside."));
  if (text.startsWith("<")) throw new FileError(trNoop("{file} is a web page, not a notebook."), WANTED);
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(content);
  } catch {
    throw new FileError(trNoop("{file} is not UTF-8 text. If it is your sheet, save it with UTF-8 encoding, and try again."));
  }
  if (!text.startsWith("{")) throw new FileError(NOT_A_NOTEBOOK, WANTED);
  let parsed;
  try {
    parsed = JSON.parse(text);
  } catch {
    const problem = text.endsWith("}") ? trNoop("{file} is damaged: it is not valid JSON.") : trNoop("{file} is damaged: it ends too early.");
    throw new FileError(problem, DOWNLOAD_AGAIN);
  }
  return asSheet(parsed);
}

/**
 * Validate parsed JSON, and return it without outputs. Throws a FileError.
 * @param {any} parsed
 * @returns {Notebook}
 */
export function asSheet(parsed) {
  if (!isObject(parsed) || !("cells" in parsed || "nbformat" in parsed)) throw new FileError(NOT_A_NOTEBOOK, WANTED);
  if (parsed.nbformat !== 4) throw new FileError(trNoop("{file} is not in version 4 of the notebook format. Save it with Jupyter, and try again."));
  if (!Array.isArray(parsed.cells)) throw new FileError(trNoop("{file} is damaged: it has no list of cells."), DOWNLOAD_AGAIN);
  if (parsed.cells.length > CELLS_MAX) throw new FileError(trNoop("{file} is too large: it has more than {limit} cells."), "", { limit: CELLS_MAX });
  /** @type {Notebook} */
  const notebook = {
    cells: parsed.cells.map(asCell),
    metadata: isObject(parsed.metadata) ? parsed.metadata : {},
    nbformat: 4,
    nbformat_minor: Number.isInteger(parsed.nbformat_minor) ? parsed.nbformat_minor : 4,
  };
  if (notebook.cells.some(makesSheet)) return notebook;
  const about = notebook.metadata.redislab;
  if (about?.sheet) throw new FileError(trNoop("{file} has lost the cell that begins with “sheet = Sheet(”. Download it again, and copy your answers over."));
  if (about?.worlds) throw new FileError(trNoop("{file} is a lesson, not an exercise sheet."), WANTED);
  throw new FileError(trNoop("{file} is a notebook, not an exercise sheet."), WANTED);
}

/** @param {any} cell @param {number} at @returns {NotebookCell} */
function asCell(cell, at) {
  const parts = isObject(cell) ? [cell.source].flat() : [null];
  if (!parts.every((part) => typeof part === "string") || !["code", "markdown", "raw"].includes(cell.cell_type)) {
    throw new FileError(trNoop("{file} is damaged: cell {number} is neither text nor code."), DOWNLOAD_AGAIN, { number: at + 1 });
  }
  const text = parts.join("").replaceAll("\r\n", "\n");
  if (text.length > CELL_CHARACTERS_MAX) {
    const values = { number: at + 1, limit: CELL_CHARACTERS_MAX.toLocaleString("en") };
    throw new FileError(trNoop("{file} is too large: cell {number} has more than {limit} characters."), "", values);
  }
  const metadata = isObject(cell.metadata) ? cell.metadata : {};
  // One wrong key in Jupyter turns an answer into Markdown, which this page could not edit.
  const mustBeCode = metadata.nbgrader?.solution || ownRoleOf({ metadata })?.kind === "answer";
  if (cell.cell_type !== "code" && !mustBeCode) return { ...cell, metadata, source: linesOf(text) };
  return { ...codeCell(text), ...("id" in cell && { id: cell.id }), metadata };
}

/** @param {string} text @returns {NotebookCell} */
const codeCell = (text) => ({ cell_type: "code", execution_count: null, metadata: {}, outputs: [], source: linesOf(text) });

/** @param {NotebookCell} cell */
const makesSheet = (cell) => cell.cell_type === "code" && MAKES_SHEET.test(textOf(cell));

/** Return an empty code cell for this notebook. @param {Notebook} notebook @returns {NotebookCell} */
export function scratchCell(notebook) {
  const id = `scratch-${crypto.getRandomValues(new Uint32Array(1))[0].toString(16)}`;
  return { ...codeCell(""), ...(notebook.nbformat_minor >= 5 && { id }) }; // older formats forbid ids
}

/**
 * Return which sheet a notebook is, and whose. Some editors drop the metadata, but the code says it, too.
 * @param {Notebook} notebook
 * @returns {Identity}
 */
export function identityOf(notebook) {
  const code = notebook.cells.filter((cell) => cell.cell_type === "code").map(textOf).join("\n");
  /** @param {string} name @param {RegExp} pattern */
  const find = (name, pattern) => {
    const value = notebook.metadata.redislab?.[name];
    return String(["string", "number"].includes(typeof value) ? value : pattern.exec(code)?.[1] ?? "");
  };
  return {
    sheet: find("sheet", MAKES_SHEET),
    edition: Number(find("edition", /\bedition\s*=\s*(\d+)/)) || null,
    student: find("student", /^student\s*=\s*["']([^"'\n]*)["']/m),
    seed: find("seed", /^seed\s*=\s*["']([^"'\n]*)["']/m),
  };
}

/**
 * @typedef {object} Role What a cell is for.
 * @property {"setup" | "answer" | "check" | "provided" | "scratch" | "given" | "test" | "words"} kind
 *   A provided cell came with one of our questions, and a given one with an instructor's. The grader runs its own copy
 *   of a given cell or a test, where it stands. An answer in words is graded by hand, and may be text or code.
 * @property {string} question The name of the question that it belongs to, or "".
 * @property {boolean} [isOwn] Whether it is one of an instructor's own cells.
 */

/** @param {Role} role */
export const isAnswer = ({ kind }) => kind === "answer" || kind === "words";

/** @param {Role} role */
export const isCheck = ({ kind }) => kind === "check" || kind === "test";

/** @param {Role} one @param {Role} other */
export const isSameQuestion = (one, other) => one.question === other.question && one.isOwn === other.isOwn;

/** Return the role of each code cell and each answer in words. @param {Notebook} notebook @returns {Map<NotebookCell, Role>} */
export function rolesOf(notebook) {
  const cells = notebook.cells.filter((cell) => cell.cell_type === "code" || ownRoleOf(cell)?.kind === "words");
  const sheet = cells.find(makesSheet);
  const parameters = cells.find((cell) => hasTag(cell, "parameters")) ?? cells.find((cell) => /^student\s*=/m.test(textOf(cell)));
  /** @type {Map<NotebookCell, Role>} */
  const roles = new Map();
  for (const cell of cells) {
    const { nbgrader } = cell.metadata;
    const checked = /^sheet\.check\("(\w+)", \1\)$/.exec(textOf(cell).trim())?.[1];
    const own = ownRoleOf(cell);
    if (own) roles.set(cell, own);
    else if (cell === sheet || cell === parameters) roles.set(cell, { kind: "setup", question: "" });
    else if (nbgrader?.solution) roles.set(cell, { kind: "answer", question: String(nbgrader.grade_id) });
    else if (checked) roles.set(cell, { kind: "check", question: checked });
    else {
      const isProvided = nbgrader || hasTag(cell, "screen-only") || /\bsheet\.stage\(/.test(textOf(cell));
      roles.set(cell, { kind: isProvided ? "provided" : "scratch", question: "" });
    }
  }
  const ordered = [...roles.values()];
  for (const [at, check] of ordered.entries()) {
    if (check.kind !== "check") continue;
    if (ordered.some((role) => isAnswer(role) && isSameQuestion(role, check))) continue;
    // Without metadata, the answer is the cell above its check. If that is gone, the student needs a cell to write in.
    if (ordered[at - 1]?.kind === "scratch") Object.assign(ordered[at - 1], { kind: "answer", question: check.question });
    else Object.assign(check, { kind: "provided", question: "" });
  }
  return roles;
}

/** Let the browser save a notebook, formatted as Jupyter does. @param {Notebook} notebook @param {string} name */
export function download(notebook, name) {
  const content = new Blob([`${JSON.stringify(notebook, null, 1)}\n`], { type: "application/x-ipynb+json" });
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(content), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
