// Runs the website's scripts on a small page. The page has no layout, so a test says what is in sight and where.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { afterEach, mock, test } from "node:test";
import { fileURLToPath } from "node:url";
import { compileFunction } from "node:vm";
import { openPage } from "../../dom.mjs";

export const SITE = "https://book.test/redis/";
export const LESSON = "notebooks/01-basics/keys";
export const window = /** @type {any} */ (globalThis);

const STATIC = new URL("../../../book/static/", import.meta.url);
const WAIT_MS_MAX = 30_000;
/** @type {unknown[]} What listeners have thrown, which the page would only log. */
const errors = [];
/** @type {Set<any>} */
const observers = new Set();
/** @type {any[][]} What the scripts have asked the browser to do, such as ["reload"]. */
const requests = [];
/** @type {(address: string) => any} */
let findModule;

afterEach(() => assert.deepEqual(errors.splice(0), []));

/**
 * Opens a page of the site, with timers that run only in `pass`.
 * @param {string} body
 * @param {object} [options]
 * @param {string} [options.path]
 * @param {string} [options.site]
 * @param {(address: string) => any} [options.modules] What the scripts can import.
 * @param {Record<string, unknown>} [options.stored] The content of `localStorage`.
 * @param {Record<string, object[]>} [options.timings] What the page has loaded, by the entries' type.
 * @param {object} [options.globals]
 */
export function visit(body, { path = `${LESSON}.html`, site = SITE, modules = () => assert.fail("no module"), stored = {}, timings = {}, globals = {} } = {}) {
  for (const name of Object.keys(window)) if (/^(redislab|caches$)/.test(name)) delete window[name];
  mock.timers.reset();
  mock.timers.enable({ apis: ["setTimeout"] });
  observers.clear();
  requests.length = 0;
  findModule = modules;
  const page = openPage(body, site + path);
  page.addEventListener("error", (/** @type {any} */ event) => errors.push(event.error));
  page.document.documentElement.dataset.content_root = site;
  define(page.document, { currentScript: { src: `${site}_static/script.js` }, readyState: "interactive" });
  // The page would finish loading by itself, at some point during the test.
  for (const [target, type] of [[page, "load"], [page.document, "readystatechange"]]) {
    target.addEventListener(type, (/** @type {any} */ event) => event.isFromTest || event.stopImmediatePropagation());
  }
  for (const [key, value] of Object.entries(stored)) page.localStorage.setItem(key, JSON.stringify(value));
  for (const name of ["reload", "replace", "assign"]) page.location[name] = (/** @type {any} */ address) => requests.push([name, String(address)]);
  for (const name of ["print", "scrollTo", "scrollBy"]) window[name] = (/** @type {any[]} */ ...values) => requests.push([name, ...values]);
  window.performance.getEntriesByType = (/** @type {string} */ type) => timings[type] ?? [];
  page.Element.prototype.scrollIntoView = function scrollIntoView() { requests.push(["scrollIntoView", this]); };
  Object.assign(window, {
    IntersectionObserver: observerOf("intersection"), ResizeObserver: observerOf("resize"), PerformanceObserver: observerOf("performance"),
    redislabEdition: { language: "en", root: "./" },
  }, globals);
  run("../../redislab/views/static/i18n.js");
}

/** @param {string} kind */
const observerOf = (kind) => class {
  kind = kind;
  targets = new Set();
  /** @param {(entries: object[]) => void} callback */
  constructor(callback) { this.callback = callback; }
  /** @param {unknown} target */
  observe(target) { observers.add(this); this.targets.add(target); }
  disconnect() { observers.delete(this); }
};

/** @type {(kind: string, target: unknown, ...entries: object[]) => void} Calls the observers of a target, or all of a kind. */
export function notify(kind, target, ...entries) {
  for (const observer of [...observers]) {
    if (observer.kind === kind && (!target || observer.targets.has(target))) observer.callback(entries.map((entry) => ({ target, ...entry })));
  }
}

/** @type {(target: unknown, ...states: boolean[]) => void} */
export const setInSight = (target, ...states) => notify("intersection", target, ...states.map((isIntersecting) => ({ isIntersecting })));

/** Evaluates classic scripts. Node.js can't import from a website, so their imports go to the page's `modules`. @param {string[]} names */
export function run(...names) {
  for (const name of names) {
    const filename = fileURLToPath(new URL(name, STATIC));
    const source = readFileSync(filename, "utf8").replace(/\bimport\(/g, "Import(");
    compileFunction(source, ["Import"], { filename })(async (/** @type {string} */ address) => findModule(address));
  }
}

/** Runs scripts, and then finishes parsing the page. @param {string[]} names */
export async function load(...names) {
  run(...names);
  fire(window.document, "readystatechange");
  fire(window.document, "DOMContentLoaded");
  await settle();
}

/** Lets all promises that wait for no input run. */
export const settle = () => new Promise((resolve) => { setImmediate(resolve); });

/** @param {() => unknown} condition */
export async function until(condition) {
  const deadline = performance.now() + WAIT_MS_MAX;
  while (!condition()) {
    assert.ok(performance.now() < deadline, `never true: ${condition}`);
    await settle();
  }
}

/** @param {number} ms */
export async function pass(ms) {
  mock.timers.tick(ms);
  await settle();
}

/** @type {(target: any, type: string, fields?: object) => any} Sends an event that bubbles, and returns it. */
export function fire(target, type, fields = {}) {
  const event = new window.Event(type, { bubbles: true, cancelable: true });
  target.dispatchEvent(Object.assign(event, { isFromTest: true }, fields));
  return event;
}

/** @type {(selector: string, parent?: any) => any} */
export const one = (selector, parent = window.document) => parent.querySelector(selector);
/** @type {(selector: string, parent?: any) => any[]} */
export const all = (selector, parent = window.document) => [...parent.querySelectorAll(selector)];
/** @type {(selector: string, parent?: any) => string[]} The texts of the elements that aren't hidden. */
export const texts = (selector, parent) => all(selector, parent).filter((each) => !each.closest("[hidden]")).map((each) => each.textContent);
/** @type {(selector: string) => string[]} */
export const ids = (selector) => all(selector).map(({ id }) => id);
/** @type {(name: string) => any[]} The first argument of each request of this name. */
export const requested = (name) => requests.filter(([each]) => each === name).map(([, value]) => value);
/** @type {(name: string) => any[][]} */
export const argumentsOf = (name) => requests.filter(([each]) => each === name).map(([, ...values]) => values);
/** @type {(object: object, values: object) => void} Sets properties that only the browser can. */
export const define = (object, values) => { Object.defineProperties(object, Object.getOwnPropertyDescriptors(values)); };

/** Clicks the visible button with this text. @param {string} label @param {any} [parent] */
export async function press(label, parent) {
  const button = all("button", parent).find((each) => each.textContent === label && !each.closest("[hidden]"));
  assert.ok(button, `no button "${label}" among ${texts("button", parent)}`);
  button.click();
  await settle();
}

/** @type {(name: string, rows: Record<string, any[]>, check: (...values: any[]) => unknown) => void} Adds a test for each row. */
export function cases(name, rows, check) {
  for (const [row, values] of Object.entries(rows)) test(`${name}: ${row}`, async () => { await check(...values); });
}

/** @returns {{promise: Promise<any>, resolve: (value?: any) => void, reject: (reason: Error) => void}} */
export function deferred() {
  /** @type {any} */
  const result = {};
  result.promise = new Promise((resolve, reject) => { Object.assign(result, { resolve, reject }); });
  return result;
}

/** Makes `localStorage` refuse every write, and returns a function that makes room again. */
export function fillStorage() {
  const real = window.localStorage;
  const setItem = () => { throw new DOMException("full", "QuotaExceededError"); };
  window.localStorage = new Proxy(real, { get: (_, name) => (name === "setItem" ? setItem : real[name]) });
  return () => { window.localStorage = real; };
}

/** @param {string} name The global of a storage, which then refuses everything. */
export function blockStorage(name) {
  const refuse = () => { throw new DOMException("blocked", "SecurityError"); };
  window[name] = { getItem: refuse, setItem: refuse, removeItem: refuse };
}
