// Keeps a student's work in the browser: one entry for each sheet, edition, student and seed.
// The keys do not begin like those of `progress.js`, because starting the book over asks about the sheets separately.
// All of the book's languages share the entries.

import { asSheet, identityOf } from "./sheet-file.mjs";

/**
 * @typedef {object} Work
 * @property {string} name The name of the file.
 * @property {import("./sheet-file.mjs").Notebook} notebook
 * @property {number} savedAt In milliseconds since 1970.
 */

const root = new URL(window.redislabEdition.root, new URL(document.documentElement.dataset.content_root ?? "./", location.href));
const PREFIX = `redislab-sheet:${root.pathname}:`;
const OPEN = `redislab-open-sheet:${root.pathname}`;

/** @param {Work} work */
export const keyOf = (work) => PREFIX + JSON.stringify(Object.values(identityOf(work.notebook)));

/**
 * Return whether an entry was added beside another of the same sheet (progress-file.js).
 * @param {string} key @param {Work} work
 */
export const isSecondVersion = (key, work) => key.startsWith(`${keyOf(work)} `);

/** @param {string} key @returns {Work | null} */
export function load(key) {
  try {
    const { name, notebook, savedAt } = JSON.parse(localStorage.getItem(key) ?? "");
    return { name: String(name), notebook: asSheet(notebook), savedAt: Number(savedAt) };
  } catch {
    return null; // there is no such entry, or the browser refuses storage
  }
}

/** Return an entry as it is stored, to tell whether it has changed. @param {string} key */
export function entryOf(key) {
  try {
    return localStorage.getItem(key);
  } catch {
    return undefined; // the browser refuses storage
  }
}

/** Return whether the work was saved. @param {string} key @param {Work} work */
export function save(key, work) {
  try {
    localStorage.setItem(key, JSON.stringify({ ...work, savedAt: Date.now() }));
    return true;
  } catch {
    return false;
  }
}

/** @param {string} key */
export function remove(key) {
  localStorage.removeItem(key);
}

/** Return all saved sheets, the most recent first. @returns {{key: string, work: Work}[]} */
export function list() {
  try {
    return Object.keys(localStorage).filter((key) => key.startsWith(PREFIX)).flatMap((key) => {
      const work = load(key);
      return work ? [{ key, work }] : [];
    }).sort((a, b) => b.work.savedAt - a.work.savedAt);
  } catch {
    return [];
  }
}

/** Remember which sheet this tab shows, for after a reload. @param {string} key "" for none */
export function setOpenKey(key) {
  try {
    sessionStorage.setItem(OPEN, key);
  } catch { /* the page then starts with no sheet */ }
}

export function openKey() {
  try {
    return sessionStorage.getItem(OPEN) ?? "";
  } catch {
    return "";
  }
}

/**
 * Remember a solution that this tab shows, for after a reload or a change of language.
 * @param {Work} work @param {string} question @param {string} text
 */
export function setShownSolution(work, question, text) {
  try {
    sessionStorage.setItem(`${keyOf(work)}:${question}`, text);
  } catch { /* the student then asks for it again */ }
}

/** @param {Work} work @param {string} question */
export function shownSolution(work, question) {
  try {
    return sessionStorage.getItem(`${keyOf(work)}:${question}`) ?? "";
  } catch {
    return "";
  }
}
