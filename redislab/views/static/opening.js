// An opening lab begins simple: a caption, the picture, the player and one action. "Explore" brings the rest, and the
// browser remembers that for all lessons. shell.css hides what has to wait.
//
// That leaves at most eight controls (tests/website/test_opening.py): the player, the first featured button, and any
// featured control that the caption or hint quotes, or that a paragraph beside the lab or with a link to it names in
// italics. A frame hides those in its `unavailable`. `Needs` says how a story gets more, or a simpler picture.
//
// The lab's cell holds the state in `data-opening`, because a recording and the live lab that replaces it have to agree.

// On the website, it is the first view before a lesson's first heading, or the welcome lab. A notebook has none.
const OPENING_CELL = ".bd-article :is(.cell, [data-acts]):not(section section *):has(.redislab-view, .lab-living)";
const EXPLORED_KEY = "redislab-explored";
const CHANGE = "redislab:opening";

/**
 * @typedef {object} Needs what a kind's story can't do without, as its `opening`. `meta.opening` overrides it.
 * @property {number} [buttons] how many of the featured buttons make up its action; one by default
 * @property {boolean} [prompt]
 * @property {boolean} [plays] overrides `playsByItself`
 * @property {("lanes" | "counts" | "routine" | "legend" | "slots")[]} [omit] parts of the network picture and its timeline, and a cluster's slot bars.
 *   "routine" is unlabeled pings, gossip and replication.
 * @property {string[]} [flags] the only marks on the time axis, by the beginning of their labels: a log name ("+switch-master"),
 *   a fault ("kill") or a whole English label. A label with a placeholder needs its translated beginning.
 *
 * @typedef {ReturnType<typeof openingOf>} Opening
 */

/** @type {(stage: Element, player?: import("./player.js").Player) => Needs} Empty unless the view is a simple opening. */
export function simpleNeeds(stage, player) {
  const needs = player?.recording?.meta.opening;
  return needs && stage.closest('[data-opening="simple"]') ? needs : {};
}

function hasExplored() {
  try {
    return localStorage.getItem(EXPLORED_KEY) === "yes";
  } catch {
    return false; // storage is blocked
  }
}

/** @param {boolean} isExplored */
function remember(isExplored) {
  try {
    localStorage.setItem(EXPLORED_KEY, isExplored ? "yes" : "no");
  } catch {
    // Storage is blocked, so the choice lasts until the page is left.
  }
}

/**
 * Return the names of the controls that make up the action: the first buttons, and the fields before them, which
 * say what they act on.
 *
 * @type {(featured: {name: string, kind: string}[], needs?: Needs) => string[]}
 */
export function actionOf(featured, { buttons = 1 } = {}) {
  const last = featured.filter(({ kind }) => kind === "button").slice(0, buttons).at(-1);
  return featured.slice(0, last ? featured.indexOf(last) + 1 : 1).map(({ name }) => name);
}

/**
 * Whether an opening lab has a story to tell. It hasn't if its steps are for the reader to make, by buttons.
 * A game has no captions.
 * @param {import("./player.js").Player} player
 */
export function playsByItself(player) {
  const { opening, controls } = player.recording.meta;
  const isStepper = controls?.featured?.some((/** @type {string} */ name) => name.startsWith("step "));
  return opening?.plays ?? (!isStepper && player.hasStory && player.story.length > 1);
}

/** @type {(parent: Element | null | undefined, selector: string) => string[]} */
const textsIn = (parent, selector) => [...parent?.querySelectorAll(selector) ?? []].map(({ textContent }) => textContent ?? "");

/**
 * @param {HTMLElement} view
 * @param {Record<string, any>} meta of its recording. `is_introduction` says that readers know no technical terms yet.
 * @returns null unless the view is an opening lab
 */
export function openingOf(view, meta) {
  const holder = /** @type {HTMLElement | null} */ (view.closest(".cell, [data-acts]"));
  if (!holder || holder !== document.querySelector(OPENING_CELL)) return null;
  const { dataset } = holder;
  dataset.opening ||= hasExplored() ? "explored" : "simple";
  if (meta.is_introduction) dataset.introduction = "";
  const listening = new AbortController();
  const { signal } = listening;
  return {
    /** The words in italics in the paragraphs around the lab, which may be names of controls. */
    italics: textsIn(holder.parentElement, ":scope > :is(p, ul, ol) em"),
    get isSimple() { return dataset.opening === "simple"; },
    get isIntroduction() { return this.isSimple && "introduction" in dataset; },
    /** @param {boolean} isExplored */
    setExplored(isExplored) {
      dataset.opening = isExplored ? "explored" : "simple";
      remember(isExplored);
      holder.dispatchEvent(new Event(CHANGE));
    },
    onChange: (/** @type {() => void} */ listener) => holder.addEventListener(CHANGE, listener, { signal }),
    /** @param {(italics: string[]) => void} listener called with those of a passage whose link to the lab is followed */
    onVisit: (listener) => document.addEventListener("click", ({ target }) => {
      const link = target instanceof Element && target.closest("a[href='#opening-lab']");
      if (link) listener(textsIn(link.closest("p, li"), "em"));
    }, { signal }),
    destroy: () => listening.abort(),
  };
}
