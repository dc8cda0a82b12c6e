// A page with the real page.mjs, whose worker is a stand-in for Python.

import { readFileSync } from "node:fs";
import { mock } from "node:test";
import { fileURLToPath } from "node:url";
import { runInThisContext } from "node:vm";
import { openPage } from "../../dom.mjs";
import { fresh, settle, web } from "./modules.mjs";

const SCRIPTS = ["storage.js", "saved-games.js"].map((name) => new URL(`../../../book/static/${name}`, import.meta.url));
const EDITION = new URL("edition/", import.meta.url);
export const { stage } = await import(new URL("_static/redislab/redislab-view.js", EDITION).href);
await import(new URL("../../../redislab/views/static/i18n.js", import.meta.url).href);

export const ABOUT = {
  worker: "worker.mjs", files: { extra: "extra.zip" }, optional: [{ file: "extra" }], sheetStyle: "sheet.css", sheetTemplates: "templates.json",
  editor: `data:text/javascript,${encodeURIComponent("export const edit = (place, options) => { place.editor = options; return { focus() { place.hasFocus = true; }, follow(text) { options.text = text; } }; };")}`,
};

/** @type {{requests: any[], workers: any[], answer: (request: any) => unknown, send: (message: object) => Promise<void>}} */
export const python = {
  requests: [],
  workers: [],
  answer() {},
  send(message) {
    for (const listener of [...python.workers.at(-1).listeners.message]) listener({ data: message });
    return settle();
  },
};

/** @type {{agrees: boolean, questions: string[]}} How the reader answers `confirm`, and what it has asked. */
export const reader = { agrees: true, questions: [] };

class Worker {
  /** @type {Record<string, Set<Function>>} */
  listeners = { message: new Set(), error: new Set() };
  isEnded = false;
  constructor() { python.workers.push(this); }
  addEventListener(/** @type {string} */ type, /** @type {Function} */ listener) { this.listeners[type].add(listener); }
  removeEventListener(/** @type {string} */ type, /** @type {Function} */ listener) { this.listeners[type].delete(listener); }
  terminate() { this.isEnded = true; }
  postMessage(/** @type {unknown} */ text) {
    if (typeof text !== "string") return;
    python.requests.push(JSON.parse(text));
    queueMicrotask(() => python.answer(JSON.parse(text)));
  }
}

/** @type {ReturnType<typeof openPage> | undefined} */
let page;
/** @type {Promise<unknown> | undefined} The latest link that the page has begun to read. */
let unpacking;

/** @type {(body: string, hash?: string) => Promise<any>} Opens a new page, and returns its page.mjs. */
export async function visit(body, hash = "") {
  page?.happyDOM.abort(); // or its late hashchange event would make its scripts act on the new page
  page = openPage(body, `http://localhost/page.html${hash}`);
  mock.timers.reset(); // or the last page's timers would still fire
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  web.document.documentElement.lang = "en";
  web.document.documentElement.dataset.content_root = EDITION.href;
  Object.assign(python, { requests: [], workers: [], answer() {} });
  Object.assign(reader, { agrees: true, questions: [] });
  Object.assign(stage, { html: "", views: [], mounted: [] });
  // happy-dom lacks these three.
  Object.defineProperty(web.Element.prototype, "ariaLabel", { configurable: true, get() { return this.getAttribute("aria-label"); }, set() {} });
  web.Element.prototype.checkVisibility = function () { return !this.closest("[hidden]"); };
  web.Element.prototype.scrollIntoView = function () { web.scrolledTo = this; };
  web.redislabEdition = { root: "./", language: "en" };
  for (const script of SCRIPTS) runInThisContext(readFileSync(script, "utf8"), fileURLToPath(script));
  const { fromLink } = web.redislabGames;
  web.redislabGames.fromLink = (/** @type {string} */ link) => (unpacking = fromLink(link));
  const labs = await fresh("page.mjs");
  const address = new URL("http://localhost/alive/");
  labs.begin(ABOUT, address);
  Object.assign(web, {
    Worker,
    scrolledTo: null,
    redislabLabs: { address, whatThereIs: async () => ABOUT, load: async () => labs },
    confirm: (/** @type {string} */ question) => reader.questions.push(question) && reader.agrees,
  });
  return labs;
}

/** @type {(selector: string, within?: any) => any} */
export const find = (selector, within = web.document) => within.querySelector(selector);

/** @type {(selector: string, within?: any) => any[]} */
export const all = (selector, within = web.document) => [...within.querySelectorAll(selector)];

/** @type {(selector: string, within?: any) => string[]} */
export const texts = (selector, within) => all(selector, within).map(({ textContent }) => textContent.trim());

/** @type {(target: any, type: string, properties?: object) => Promise<boolean>} Returns whether the event was canceled. */
export async function fire(target, type, properties = {}) {
  const event = Object.assign(new web.Event(type, { bubbles: true, cancelable: true }), properties);
  target.dispatchEvent(event);
  await settle();
  return event.defaultPrevented;
}

/** @type {(label: string, within?: any) => Promise<void>} */
export function press(label, within) {
  all("button", within).find(({ textContent }) => textContent === label).click();
  return settle();
}

/** @type {(hash: string) => Promise<boolean>} */
export function goTo(hash) {
  web.history.replaceState(null, "", hash);
  return fire(web, "hashchange");
}

/** @type {(action: string) => any[]} The requests of one kind that Python has received. */
export const asked = (action) => python.requests.filter((request) => request.do === action);

/** @type {(request?: any, kind?: string) => Promise<void>} Python has opened a lab, by default the last run that it was asked for. */
export const opens = ({ view } = asked("open run").at(-1), kind = "live") =>
  python.send({ type: "view", view, message: { type: "open", recording: { kind }, controls: ["kill"] } });

export const opensGame = () => opens(undefined, "incident");

/** @type {(fragment?: string) => Promise<void>} Python has sent the link to the open game, or said that it has none. */
export async function sendsLink(fragment) {
  await python.send({ type: "link", view: asked("link").at(-1).view, fragment });
  await unpacking;
  await settle();
}

/** Returns the links of the saved games. */
export const savedLinks = () => [...web.redislabGames.all().values()].map(({ link }) => link);

/** @type {(link: string) => Promise<void>} Saves a game, as another tab or an earlier visit would. */
export async function saveElsewhere(link) {
  web.redislabGames.save(await web.redislabGames.fromLink(link));
}

/** Makes the browser refuse both kinds of storage. */
export function refuseStorage() {
  for (const name of ["localStorage", "sessionStorage"]) {
    Object.defineProperty(web, name, { configurable: true, get() { throw new Error("refused"); } });
  }
}
