// Mounts a view on a page that has selectors, forms and events, and measures what the view draws.

import assert from "node:assert/strict";
import { openPage } from "../../dom.mjs";
import { within } from "./geometry.mjs";
import { scriptLoader } from "./loader.mjs";

export { assertLegible, assertNear, assertRising, boxOf, numbersIn, within } from "./geometry.mjs";

/** @typedef {(...given: any[]) => any} Helper */

const NONSENSE = /NaN|undefined|Infinity|\[object|>(null|false|true)<|(width|height)="-/;

export const page = openPage();
/** @type {any} What a view last gave to its network picture and its timeline. */
const latest = {};
/** @type {Helper} */
const observed = (real, fields) => ({
  ...real,
  ...Object.fromEntries(Object.entries(fields).map(([method, [field, at]]) => [method, (/** @type {any[]} */ ...given) => {
    latest[field] = given[at];
    return real[method](...given);
  }])),
});
/** @type {Helper} */
function Option(text, value) {
  return Object.assign(page.document.createElement("option"), { textContent: text, value });
}
export const settings = { reducesMotion: false };
Object.assign(globalThis, {
  observed, Option, Blob: page.Blob, FormData: page.FormData, requestAnimationFrame() {},
  matchMedia: () => ({ matches: settings.reducesMotion, addEventListener() {} }),
});

export const load = scriptLoader({
  "network.js": "const real = networkPicture; networkPicture = (...given) => observed(real(...given), { show: ['picture', 0], update: ['traffic', 0] });",
  "timeline.js": "const real = writesTimeline; writesTimeline = (...given) => observed(real(...given), { update: ['run', 0], show: ['counts', 1] });",
});

/** @type {(time: number, node: string, kind: string, detail?: string) => any} */
export const event = (time, node, kind, detail = "") => ({ time, node, kind, detail });
/** @type {(members: any[], changes?: any) => any[]} Changes some members, by name. */
export const changed = (members, changes = {}) => members.map((member) => ({ ...member, ...changes[member.name] }));
/** @type {(rows: any[][], check: Helper) => Promise<void>} */
export async function each(rows, check) {
  for (const row of rows) await check(...row);
}
/** @type {(items: any[], ...fields: string[]) => string[]} Some fields of each item, as a line. */
export const lines = (items, ...fields) => items.map((item) => fields.map((field) => item[field] ?? "").join(" ").trim());

/**
 * Mounts a view, and shows its last frame or the one at `index`. Frames are a second apart, unless `times` says otherwise.
 * @param {string} kind
 * @param {any[]} states
 * @param {any} [options] `meta`, `events`, `times`, `width`, `index`, `now`, `stage`; the rest goes into the view's context
 */
export async function mount(kind, states, { meta = {}, events = [], times, width = 900, index = states.length - 1, now, stage, ...context } = {}) {
  const recording = { frames: states.map((state, at) => ({ time: times?.[at] ?? at, state })), events, meta };
  if (!stage) {
    page.document.body.innerHTML = "<div></div>";
    stage = page.document.body.firstChild;
  }
  /** @type {any[]} */
  const sent = [];
  /** @type {string[]} */
  const calls = [];
  const commands = ["pause", "play", "seek", "seekTime", "follow"].map((name) => [name, (to = "") => calls.push(`${name} ${to}`.trim())]);
  const player = { recording, index, now: 0, origin: 0, zero: 0, rate: 1, playing: false, retell() {}, ...Object.fromEntries(commands) };
  const send = (/** @type {any} */ message) => sent.push(message);
  const mounted = (await load(`kind-${kind}.js`)).default.mount(stage, recording, { player, send, perform: send, ...context });
  const all = (/** @type {string} */ selector) => within(stage, selector);
  const view = {
    stage, player, sent, calls, mounted, recording, all,
    one: (/** @type {string} */ selector) => all(selector)[0],
    texts: (selector = "text") => all(selector).map((element) => String(element.textContent)).filter(Boolean),
    values: (/** @type {string} */ selector, /** @type {string} */ name) => all(selector).map((element) => element.getAttribute(name)),
    /** @type {(text: string | RegExp, selector?: string) => any} */
    find: (text, selector = "text") => all(selector).find(({ textContent }) => (typeof text === "string" ? textContent === text : text.test(textContent))),
    /** @type {(text: string | RegExp) => any[]} The shapes that have this tooltip. */
    titled: (text) => all("title").filter(({ textContent }) => textContent.match(text)).map((title) => title.parentNode),
    press: (/** @type {string | RegExp} */ text) => view.find(text, "button").click(),
    get caption() { return view.one(".rl-caption").textContent; },
    get verdict() { return view.one(".rl-caption").dataset.verdict || ""; },
    get description() { return view.values("svg[aria-label]", "aria-label").at(-1); },
    /** @returns {{nodes: any[], links: any[], cuts: any[], layout: Helper}} */
    get picture() { return latest.picture; },
    /** @returns {{marks: any[], spans: any[], start: number, end: number, chart: any}} */
    get run() { return latest.run; },
    get counts() { return latest.counts; },
    get traffic() { return latest.traffic; },
    node: (/** @type {string} */ name) => view.picture.nodes.find((node) => node.name === name),
    seek(/** @type {number} */ at, time = recording.frames[at].time) {
      Object.assign(player, { index: at, now: time });
      mounted.show(recording.frames[at], at, player);
      const markup = stage.innerHTML.replace(/<g [^>]*display: none[^>]*>/g, "");
      const found = markup.search(NONSENSE);
      assert.ok(found < 0, markup.slice(Math.max(found - 90, 0), found + 30));
      return view;
    },
  };
  for (const scroll of all(".rl-timeline")) Object.defineProperty(scroll, "clientWidth", { value: width });
  mounted.resize?.(width);
  return states.length ? view.seek(index, now) : view;
}

/** @type {Helper} */
export function enter(input, value, type = "input") {
  input.value = value;
  input.dispatchEvent(new page.Event(type, { bubbles: true }));
}
/** @type {Helper} Returns whether the page may still use the key. */
export const pressKey = (element, key) => element.dispatchEvent(new page.KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
/** @type {Helper} */
export const click = (element) => element.dispatchEvent(new page.Event("click", { bubbles: true }));
/** @type {Helper} */
export const submit = (form) => form.dispatchEvent(new page.Event("submit", { cancelable: true }));
/** @type {Helper} The name of the theme's color that an element's style gives to a property. */
export const colorOf = (element, property = "fill") => element.getAttribute("style")?.match(`${property}: [^;]*?--rl-(\\w+)`)?.[1];
