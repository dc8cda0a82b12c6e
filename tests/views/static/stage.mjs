// Mounts a view on the page of `page.mjs`, and reads what the view draws.

import assert from "node:assert/strict";
import { within } from "./geometry.mjs";
import { elementsIn, fire, load, page, spyOnNextView, textsIn, withClass } from "./page.mjs";

export { assertLegible, assertNear, assertRising, boxOf, within } from "./geometry.mjs";
export * from "./page.mjs";

/** @typedef {(...given: any[]) => any} Helper */

const NONSENSE = /NaN|undefined|Infinity|\[object|>(null|false|true)<|(width|height)="-/;

/** @type {(...states: any[]) => any[]} Frames that are a second apart, from time 0. */
export const framesOf = (...states) => states.map((state, time) => ({ time, state }));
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
 * @param {any} [options] `meta`, `events`, `times`, `width`, `index`, `now`, `stage`, and `isPartial` if the states
 * leave out fields, so that the view may show "undefined"; the rest goes into the view's context
 */
export async function mount(kind, states, { meta = {}, events = [], times, width = 900, index = states.length - 1, now, stage, isPartial = false, ...context } = {}) {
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
  const script = await load(`kind-${kind}.js`);
  const latest = spyOnNextView();
  const mounted = script.default.mount(stage, recording, { player, send, perform: send, ...context });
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
      assert.ok(isPartial || found < 0, markup.slice(Math.max(found - 90, 0), found + 30));
      return view;
    },
  };
  for (const scroll of all(".rl-timeline")) Object.defineProperty(scroll, "clientWidth", { value: width });
  mounted.resize?.(width);
  return states.length ? view.seek(index, now) : view;
}

/**
 * Mounts a recording whose states may be partial, and returns what one frame shows, by default the last.
 * @type {(kind: string, recording: any, moment?: {index?: number, now?: number}) =>
 *   Promise<{stage: any, picture: any, caption: string, verdict: string, totals: string[], texts: string[]}>}
 */
export async function draw(kind, { frames, events, meta }, moment = {}) {
  const column = (/** @type {string} */ name) => frames.map((/** @type {any} */ frame) => frame[name]);
  const { stage, picture = {} } = await mount(kind, column("state"), { times: column("time"), events, meta, isPartial: true, ...moment });
  const [line] = elementsIn(stage, ".rl-caption");
  const tally = withClass(stage, "rl-tally");
  return { stage, picture, caption: line?.textContent, verdict: line?.dataset.verdict || "", totals: tally ? textsIn(tally) : [], texts: textsIn(stage) };
}

/** @type {(picture: any) => Record<string, string>} Each node's timer label, or else its status. */
export const statuses = ({ nodes }) => Object.fromEntries(nodes.map((/** @type {any} */ node) => [node.name, node.timer?.label ?? node.status]));
/** @type {(picture: any) => string[]} */
export const linksOf = ({ links }) => lines(links, "a", "b", "state", "note");

/** @type {Helper} */
export const enter = (input, value, type = "input") => fire(Object.assign(input, { value }), type);
/** @type {Helper} The name of the theme's color that an element's style gives to a property. */
export const colorOf = (element, property = "fill") => element.getAttribute("style")?.match(`${property}: [^;]*?--rl-(\\w+)`)?.[1];
