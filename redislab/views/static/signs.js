// The shape and color of each kind of message, and the color and pattern of each outcome, for all views.
// Amber is a failure that the client sees as an error, and red is silent damage.
// A caption's `about` names the kinds of message that it speaks of, and the others recede; see cluster-captions.js.

import { html, svg } from "./dom.js";
import { legend } from "./kit.js";
import { trc } from "./translate.js";

/** @typedef {keyof typeof OUTCOMES} Outcome */

/** A `pattern` is a tile of 12 px, so that color isn't the only sign. network.css repeats them in the key. */
export const OUTCOMES = {
  acknowledged: { tone: "teal", pattern: "" },
  miss: { tone: "muted", pattern: "M2,3h2M8,9h2" },
  failed: { tone: "amber", pattern: "M-3,9L9,-3M-3,15L15,-3M3,15L15,3M-3,3L3,-3M9,15L15,9" },
  lost: { tone: "red", pattern: "M3,3l6,6M9,3l-6,6" },
  stale: { tone: "red", pattern: "M2,0v12M6,0v12M10,0v12" },
};

const circle = (/** @type {number} */ r, sweep = 0) => `M${-r},0a${r},${r} 0 1 ${sweep} ${2 * r},0a${r},${r} 0 1 ${sweep} ${-2 * r},0`;

/** @type {Record<string, {name: () => string, tone: string, shape: string}>} In the order of a legend. */
export const MESSAGES = {
  request: { name: () => trc("kind of message", "request"), tone: "blue", shape: circle(5.5) },
  ok: { name: () => trc("kind of message", "reply"), tone: OUTCOMES.acknowledged.tone, shape: "M-6.5,0.5l2.4,-2.4l2.3,2.3l6,-6l2.4,2.4l-8.4,8.4z" },
  miss: { name: () => trc("kind of message", "miss"), tone: OUTCOMES.miss.tone, shape: circle(6) + circle(3.4, 1) },
  error: { name: () => trc("kind of message", "failure"), tone: OUTCOMES.failed.tone, shape: "M-3,-8h6l-1.2,10h-3.6zM-2.2,3.8h4.4v4.2h-4.4z" },
  lost: { name: () => trc("kind of message", "lost"), tone: OUTCOMES.lost.tone, shape: "M-6,-3.5l2.5,-2.5l3.5,3.5l3.5,-3.5l2.5,2.5l-3.5,3.5l3.5,3.5l-2.5,2.5l-3.5,-3.5l-3.5,3.5l-2.5,-2.5l3.5,-3.5z" },
  redirect: { name: () => trc("kind of message", "redirect"), tone: "amber", shape: "M-6,-6h6l6,6l-6,6h-6l6,-6z" },
  replication: { name: () => trc("kind of message", "replication"), tone: "teal", shape: "M-4.5,-4.5h9v9h-9z" },
  ack: { name: () => trc("kind of message", "acknowledgment"), tone: "violet", shape: "M-5,-2.5a5,5 0 0 0 10,0z" },
  ping: { name: () => trc("kind of message", "ping"), tone: "muted", shape: "M-2.5,-1.8h5a1.8,1.8 0 0 1 0,3.6h-5a1.8,1.8 0 0 1 0,-3.6z" },
  gossip: { name: () => trc("kind of message", "gossip"), tone: "violet", shape: "M0,-4l4,4l-4,4l-4,-4z" },
  fail: { name: () => trc("kind of message", "suspicion"), tone: "amber", shape: "M0,-7l7,12h-14z" },
  vote: { name: () => trc("kind of message", "vote"), tone: "violet", shape: "M0,-8l2.4,5l5.4,0.7l-4,3.8l1,5.4l-4.8,-2.6l-4.8,2.6l1,-5.4l-4,-3.8l5.4,-0.7z" },
  control: { name: () => trc("kind of message", "command"), tone: "ink", shape: "M-3.5,-6h7l3.5,6l-3.5,6h-7l-3.5,-6z" },
  invalidation: { name: () => trc("kind of message", "invalidation"), tone: "amber", shape: "M-6,-7h12l-4.5,7l4.5,7h-12l4.5,-7z" },
};

/** @type {(category: string, x?: number, y?: number, scale?: number) => SVGElement} */
export const messageSign = (category, x = 0, y = 0, scale = 1) =>
  svg("path", { class: "rl-net-shape", d: MESSAGES[category].shape, "data-tone": MESSAGES[category].tone, transform: `translate(${x},${y}) scale(${scale})` });

/** @type {(element: HTMLElement, present: string[], names?: Record<string, string>) => void} List each of these categories once. */
export const showLegend = (element, present, names = {}) => legend(element).show(
  Object.keys(MESSAGES).filter((category) => present.includes(category)).map((category) => [names[category] ?? MESSAGES[category].name(), messageSign(category)]));

/** @param {number} top Where the tiles of the patterns begin. The drawing must include `patterns`. */
export function outcomePaint(top) {
  const id = `rl-pattern-${Math.random()}`; // unique even if a notebook loads this module twice
  return {
    patterns: Object.entries(OUTCOMES).filter(([, { pattern }]) => pattern).map(([outcome, { pattern }]) => svg("pattern",
      { id: `${id}-${outcome}`, y: top, width: 12, height: 12, patternUnits: "userSpaceOnUse", "data-outcome": outcome },
      svg("path", { d: "M0,0h12v12H0z" }), svg("path", { d: pattern }))),
    /** @type {(bar: SVGElement, outcome: Outcome) => SVGElement} */
    paint(bar, outcome) {
      bar.dataset.tone = OUTCOMES[outcome].tone;
      bar.style.fill = OUTCOMES[outcome].pattern ? `url(#${id}-${outcome})` : "";
      return bar;
    },
  };
}

/** @type {(outcome: Outcome, text?: string) => HTMLElement} An entry in the row of counts under a timeline. */
export const outcomeKey = (outcome, text = "") => html("span", { "data-tone": OUTCOMES[outcome].tone, "data-outcome": outcome }, text);
