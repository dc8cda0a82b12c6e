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

const storage = window.redislabStorage;
const root = new URL(window.redislabEdition.root, new URL(document.documentElement.dataset.content_root ?? "./", location.href));
const PREFIX = `redislab-sheet:${root.pathname}:`;
const OPEN = `redislab-open-sheet:${root.pathname}`;

/** @param {Work} work */
export const keyOf = (work) => PREFIX + JSON.stringify(Object.values(identityOf(work.notebook)));

/**
 * Return whether an entry was added beside another of the same sheet, from a progress file or another tab.
 * @param {string} key @param {Work} work
 */
export const isSecondVersion = (key, work) => key.startsWith(`${keyOf(work)} `);

/** @param {string} key @returns {Work | null} */
export function load(key) {
  try {
    const { name, notebook, savedAt } = JSON.parse(storage.get(key) ?? "");
    return { name: String(name), notebook: asSheet(notebook), savedAt: Number(savedAt) };
  } catch {
    return null; // there is no such entry, or it is not ours
  }
}

/** Return an entry's text, to tell whether it has changed. @param {string} key */
export const entryOf = (key) => storage.get(key);

/** Return the key under which storage.js has put an entry aside, if it has. @param {string} key @param {string | null} entry */
export const movedKey = (key, entry) => storage.keys(`${key} `).find((other) => storage.get(other) === entry);

/** @param {string} key @param {Work} work */
export function save(key, work) {
  storage.set(key, JSON.stringify({ ...work, savedAt: Date.now() }));
}

/** @param {string} key */
export function remove(key) {
  storage.remove(key);
}

/** Return all sheets, the most recent first. @returns {{key: string, work: Work}[]} */
export function list() {
  return storage.keys(PREFIX).flatMap((key) => {
    const work = load(key);
    return work ? [{ key, work }] : [];
  }).sort((a, b) => b.work.savedAt - a.work.savedAt);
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
