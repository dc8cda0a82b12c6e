// Loads the views' scripts in Node.js, on a document that only keeps its elements and their text.
// environment: node

import { scriptLoader } from "./loader.mjs";

class Element {
  /** @type {(Element | string)[]} */
  childNodes = [];
  /** @type {Element | null} */
  parentNode = null;
  /** @type {Record<string, string>} */
  attributes = {};
  /** @type {Record<string, Function>} */
  listeners = {};
  dataset = {};
  /** @type {Element[]} */
  selectedOptions = [];
  hidden = false;
  clientWidth = 900;
  style = { setProperty() {} };
  classList = { add() {}, toggle() {}, contains: () => false };

  constructor(/** @type {string} */ tag) { this.tag = tag; }

  get nodeName() { return this.tag; }
  get children() { return this.childNodes.filter((child) => child instanceof Element); }
  get firstElementChild() { return this.children[0]; }
  get lastChild() { return this.childNodes.at(-1); }
  /** @returns {string} */
  get textContent() { return this.childNodes.map((child) => (child instanceof Element ? child.textContent : child)).join(""); }
  set textContent(text) { this.childNodes = [text]; }

  getAttributeNames() { return Object.keys(this.attributes); }
  getAttribute(/** @type {string} */ name) { return this.attributes[name]; }
  setAttribute(/** @type {string} */ name, /** @type {string} */ value) {
    this.attributes[name] = value;
    if (name === "hidden") this.hidden = true;
    if (name === "value") Object.assign(this, { value });
  }
  removeAttribute(/** @type {string} */ name) { delete this.attributes[name]; }
  addEventListener(/** @type {string} */ type, /** @type {Function} */ listener) { this.listeners[type] = listener; }
  append(/** @type {(Element | string)[]} */ ...children) {
    for (const child of children) if (child instanceof Element) child.parentNode = this;
    this.childNodes.push(...children);
  }
  appendChild(/** @type {Element} */ child) {
    this.append(child);
    return child;
  }
  replaceChildren(/** @type {(Element | string)[]} */ ...children) {
    this.childNodes = [];
    this.append(...children);
  }
  replaceWith(/** @type {Element[]} */ ...others) {
    const parent = this.parentNode;
    this.parentNode = null;
    parent?.replaceChildren(...parent.childNodes.flatMap((child) => (child === this ? others : [child])));
  }
  remove() { this.replaceWith(); }
  before(/** @type {Element} */ other) { this.replaceWith(other, this); }
  after(/** @type {Element} */ other) {
    other.remove();
    this.replaceWith(this, other);
  }
  getBoundingClientRect() { return { width: 0, height: 0 }; }
  getContext() { return null; }
  closest() { return null; }
  contains() { return false; }
  focus() {}
  querySelector() { return null; }
  querySelectorAll() { return []; }
}

const page = Object.assign(new EventTarget(), {
  querySelector: () => new Element("style"), // every stylesheet is there already
  documentElement: new Element("html"),
  createElement: (/** @type {string} */ tag) => new Element(tag),
  createElementNS: (/** @type {string} */ _, /** @type {string} */ tag) => new Element(tag),
});
Object.assign(globalThis, { document: page, window: globalThis, DOMRect: Object, ResizeObserver: class { observe() {} }, addEventListener() {}, cancelAnimationFrame() {}, matchMedia: () => ({ matches: true }) });

/** @type {any} What a view last asked network.js to draw. */
let picture = {};
const recorded = (/** @type {any} */ real) => ({
  ...real,
  show(/** @type {any} */ model) {
    picture = model;
    real.show(model);
  },
});
Object.assign(globalThis, { recorded });

export const load = scriptLoader({ "network.js": "const real = networkPicture; networkPicture = (...given) => recorded(real(...given));" });
export const { html, svg } = await load("dom.js");
export const { grow, connect } = await load("redislab-view.js");

/** @type {(element: any, tag?: string) => any[]} The visible elements below this one, in order. */
export const elementsIn = (element, tag) => element.children.filter((/** @type {Element} */ child) => !child.hidden)
  .flatMap((/** @type {Element} */ child) => [...(!tag || child.tag === tag ? [child] : []), ...elementsIn(child, tag)]);

/** @type {(element: any, tag?: string) => string[]} The texts of the visible elements that have no children. */
export const textsIn = (element, tag) => elementsIn(element, tag).filter(({ children }) => !children.length).map(({ textContent }) => textContent).filter(Boolean);

/**
 * Draws one frame of a recording, by default the last.
 * @param {string} kind
 * @param {any} given the recording; `events` and `meta` are optional
 * @param {{index?: number, now?: number}} [moment]
 */
export async function draw(kind, given, { index = given.frames.length - 1, now = given.frames[index].time } = {}) {
  const recording = { events: [], meta: {}, ...given };
  const stage = html("div");
  const player = { now, recording, index, playing: false, rate: 1, pause() {}, retell() {} };
  picture = {};
  const view = (await load(`kind-${kind}.js`)).default.mount(stage, recording, { player });
  view.resize?.(900);
  view.show(recording.frames[index], index, player);
  const line = elementsIn(stage, "p").find(({ attributes }) => /rl-caption/.test(attributes.class));
  const tally = withClass(stage, "rl-tally");
  return {
    stage,
    picture,
    /** @type {string} */
    caption: line?.textContent,
    verdict: line?.dataset.verdict || "",
    totals: tally ? textsIn(tally) : [],
    texts: textsIn(stage),
  };
}

/** @type {(element: any, name: string) => any} The first visible element whose only class is this one. */
export const withClass = (element, name) => elementsIn(element).find(({ attributes }) => attributes.class === name);

/** @type {(...states: any[]) => any[]} Frames that are a second apart, from time 0. */
export const framesOf = (...states) => states.map((state, time) => ({ time, state }));

/** @type {(time: number, node: string, kind: string, detail?: string) => any} */
export const event = (time, node, kind, detail = "") => ({ time, node, kind, detail });

/** @type {(members: any[], changes?: Record<string, object>) => any[]} Changes some members, by name. */
export const changed = (members, changes = {}) => members.map((member) => ({ ...member, ...changes[member.name] }));

/** @type {(picture: any) => Record<string, string>} Each node's timer label, or else its status. */
export const statuses = ({ nodes }) => Object.fromEntries(nodes.map((/** @type {any} */ node) => [node.name, node.timer?.label ?? node.status]));

/** @type {(picture: any) => string[]} */
export const linksOf = ({ links }) => links.map((/** @type {any} */ { a, b, state, note }) => `${a} ${b} ${state} ${note}`.trim());
