// A page for tests that need more of a document than elements and their text. It has no layout.

import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const entry = createRequire(new URL("../lint/package.json", import.meta.url)).resolve("happy-dom");
const { Window } = await import(pathToFileURL(entry).href);

// Timers, URLs, streams and the language's own classes stay those of Node.js.
const NODE_GLOBALS = new Set(Object.getOwnPropertyNames(globalThis).filter((name) => !/Event|Storage$|^navigator$/.test(name)));

/**
 * Opens a new page, and makes its window, document and storage this process's globals.
 * @param {string} [body] the HTML inside the page's body
 * @param {string} [url]
 * @returns {any} the page's window
 */
export function openPage(body = "", url = "http://localhost/") {
  const settings = { disableJavaScriptFileLoading: true, disableCSSFileLoading: true, disableIframePageLoading: true };
  const page = new Window({ url, settings });
  page.document.body.innerHTML = body;
  for (const name of namesOf(page)) {
    if (NODE_GLOBALS.has(name)) continue;
    const value = page[name];
    const isMethod = typeof value === "function" && /^[a-z]/.test(name);
    Object.defineProperty(globalThis, name, { value: isMethod ? value.bind(page) : value, configurable: true, writable: true });
  }
  Object.assign(globalThis, { window: globalThis, fetch: (/** @type {unknown} */ address) => Promise.reject(new TypeError(`no network for ${address}`)) });
  return page;
}

/** @type {(object: object | null) => string[]} */
const namesOf = (object) => (object && object !== Object.prototype ? [...Object.getOwnPropertyNames(object), ...namesOf(Object.getPrototypeOf(object))].filter((name) => name !== "constructor") : []);
