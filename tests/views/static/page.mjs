// Loads the views' scripts on a page with events and selectors. Its clock, its sizes and its observers obey the test.
// environment: node

import { beforeEach, mock } from "node:test";
import { openPage } from "../../dom.mjs";
import { within as all } from "./geometry.mjs";
import { scriptLoader } from "./loader.mjs";

export { numbersIn, within as all } from "./geometry.mjs";

export const page = openPage();
export const { document } = page;
let spy = {};
/** @type {() => any} Returns an object that keeps what the next view last gave to its network picture and its timeline. */
export const spyOnNextView = () => (spy = {});
/** @type {(real: any, fields: Record<string, [string, number]>, latest?: any) => any} */
const spied = (real, fields, latest = spy) => ({
  ...real,
  ...Object.fromEntries(Object.entries(fields).map(([method, [field, at]]) => [method, (/** @type {any[]} */ ...given) => {
    latest[field] = given[at];
    return real[method](...given);
  }])),
});
export const load = scriptLoader({
  "network.js": "const real = networkPicture; networkPicture = (...given) => spied(real(...given), { show: ['picture', 0], update: ['traffic', 0] });",
  "timeline.js": "const real = writesTimeline; writesTimeline = (...given) => spied(real(...given), { update: ['run', 0], show: ['counts', 1] });",
});

export const browser = {
  now: 0,
  reducesMotion: false,
  /** @type {Map<number, (now: number) => void>} */
  frames: new Map(),
  /** @type {Set<{kind: string, target: any, callback: Function}>} */
  observed: new Set(),
};

const observerOf = (/** @type {string} */ kind) => class {
  constructor(/** @type {Function} */ callback) { this.callback = callback; }
  observe(/** @type {any} */ target) { browser.observed.add({ kind, target, callback: this.callback }); }
  disconnect() { for (const each of browser.observed) if (each.callback === this.callback) browser.observed.delete(each); }
};

let frameCount = 0;
Object.assign(globalThis, {
  spied,
  Blob: page.Blob,
  FormData: page.FormData,
  innerHeight: 800,
  ResizeObserver: observerOf("size"),
  IntersectionObserver: observerOf("sight"),
  matchMedia: () => ({ matches: browser.reducesMotion, addEventListener() {} }),
  requestAnimationFrame(/** @type {(now: number) => void} */ callback) {
    browser.frames.set(frameCount += 1, callback);
    return frameCount;
  },
  cancelAnimationFrame: (/** @type {number} */ request) => browser.frames.delete(request),
  Option: function Option(/** @type {string} */ text, value = text, _ = false, selected = false) {
    const option = Object.assign(document.createElement("option"), { textContent: text, value });
    if (selected) option.setAttribute("selected", "");
    return option;
  },
});
performance.now = () => browser.now;
await load("i18n.js");
export const { html, svg } = await load("dom.js");

/** Gives each test of a file an empty page, timers that `pass` fires, and letters that are 6 px wide. */
export function isolateTests() {
  page.HTMLCanvasElement.prototype.getContext = () => ({ measureText: (/** @type {string} */ text) => ({ width: 6 * text.length }) });
  mock.timers.enable({ apis: ["setTimeout"] });
  beforeEach(() => {
    document.body.replaceChildren();
    page.localStorage.clear();
    browser.frames.clear();
    browser.observed.clear();
    browser.reducesMotion = true;
  });
}

/** @param {number} ms Moves the clock, fires the timers that are due, and draws one animation frame. */
export function pass(ms) {
  browser.now += ms;
  mock.timers.tick(ms);
  const callbacks = [...browser.frames.values()];
  browser.frames.clear();
  for (const callback of callbacks) callback(browser.now);
}

/** @type {(kind: "size" | "sight", target: any, entry?: object) => void} Calls the observers of an element. */
export function notify(kind, target, entry = {}) {
  for (const each of [...browser.observed]) if (each.kind === kind && each.target === target) each.callback([entry]);
}

/** @type {(target: any, type: string, fields?: object) => {isPrevented: boolean, hasBubbled: boolean}} */
export function fire(target, type, fields = {}) {
  const event = Object.assign(new page.Event(type, { bubbles: true, cancelable: true }), fields);
  let hasBubbled = false;
  const note = () => { hasBubbled = true; };
  document.addEventListener(type, note);
  target.dispatchEvent(event);
  document.removeEventListener(type, note);
  return { isPrevented: event.defaultPrevented, hasBubbled };
}

/** @type {(target: any, key: string, fields?: object) => ReturnType<typeof fire>} */
export const press = (target, key, fields = {}) => fire(target, "keydown", { key, ...fields });
export const TAKEN = { isPrevented: true, hasBubbled: false };
export const IGNORED = { isPrevented: false, hasBubbled: true };

/** @type {(element?: any) => any} Puts an element on the page. */
export const attached = (element = document.createElement("div")) => document.body.appendChild(element);

/** @type {(element: any, sizes: Record<string, any>) => any} Gives an element properties that a layout would. */
export const measured = (element, sizes) => Object.defineProperties(element,
  Object.fromEntries(Object.entries(sizes).map(([name, value]) => [name, { value, configurable: true, writable: true }])));

/** @type {(element: any, x: number, y: number, width: number, height: number) => any} */
export const placed = (element, x, y, width, height) => measured(element, { getBoundingClientRect: () => new page.DOMRect(x, y, width, height) });

/** @type {(element: any) => boolean} */
export const isShown = (element) => Boolean(element?.isConnected) && !element.closest("[hidden]");

/** @type {(element: any, selector?: string) => any[]} The elements below this one that aren't hidden within it, in order. */
export const elementsIn = (element, selector = "*") => all(element, selector).filter((each) => !each.closest("[hidden]") || each.closest("[hidden]").contains(element));

/** @type {(element: any, selector?: string) => string[]} The texts of those that have no children. */
export const textsIn = (element, selector) => elementsIn(element, selector).filter(({ children }) => !children.length).map(({ textContent }) => textContent).filter(Boolean);

/** @type {(element: any, name: string) => any} The first of them whose only class is this one. */
export const withClass = (element, name) => elementsIn(element, `[class="${name}"]`)[0];

/** @type {(parent: any, selector: string) => string[]} The texts of the matching elements that aren't hidden. */
export const texts = (parent, selector) => all(parent, selector).filter(isShown).map(({ textContent }) => textContent);

/** @type {(parent: any, text: string) => any} */
export const button = (parent, text) => all(parent, "button").find(({ textContent }) => textContent === text);

/** @type {(element: any, ...names: string[]) => number[]} */
export const numbers = (element, ...names) => names.map((name) => Number(element.getAttribute(name)));

/** Lets pending promises settle. */
export const settled = () => new Promise((resolve) => { setImmediate(resolve); });

/** @param {() => unknown} condition Waits for it, since importing a module takes more than a turn. */
export async function until(condition) {
  const deadline = Date.now() + 60_000;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`still false: ${condition}`);
    await settled();
  }
}
