// The nodes and links of a network picture (network.js). Each is created once and then updated, so
// focus and hover survive the animation.
//
//   nodeElement(name, pick) -> {element, update(node, place, now), move(point), labelsAt(point)}
//   linkElement(name, pick) -> {element, update(link), move(route)}
//   routeBetween(from, to, bend, lane) -> a curve from the edge of one node to the edge of another
//   keysHeight(node, room) -> the px that a node's keys add to its label, which its layout has to leave free

import { onActivate, setText, svg } from "./dom.js";
import { describeTag, TAG_GAP, TAG_HEIGHT, tagElement, tagRows, tagWidth } from "./key-tag.js";
import { BOLD, PLAIN, fit, textWidth } from "./kit.js";
import { tr, trNoop } from "./translate.js";

/**
 * @typedef {object} NetworkNode
 * @property {string} name
 * @property {import("./network-layout.js").Role} role
 * @property {import("./network-layout.js").Role} [tier] places it with the nodes of another role
 * @property {"running" | "paused" | "down" | "unknown"} state
 * @property {string} status a few words under the name
 * @property {string} [tone] the status's color: "red", "amber", "teal", "blue" or "violet"
 * @property {string} [bodyTone] replaces the color of its role
 * @property {string} [detail] a longer description, for the tooltip and screen readers
 * @property {string} [title] is shown instead of the name
 * @property {string} [glyph] an SVG path that replaces the role's symbol
 * @property {boolean} [isLeader]
 * @property {import("./key-tag.js").KeyTag[]} [keys] in rows under its status, or in place of an empty status
 * @property {{since: number, seconds: number, label: string}} [timer] drains around the node, and
 *   replaces the status with its label and the time left
 *
 * @typedef {object} NetworkLink
 * @property {string} a
 * @property {string} b
 * @property {"data" | "watch"} kind data links are bold, and monitoring links are thin
 * @property {"up" | "down" | "cut"} state "down" is a broken connection on an intact network
 * @property {string} [tone]
 * @property {number} [bend] how far its middle sags, in px; by default, a data link bends around a node in its way
 * @property {boolean} [isFixed] offers no menu, because the lab has no link of this name
 * @property {boolean} [hidesPings] leaves out pings that would distract from the story
 * @property {string} [note] a few words beside it
 *
 * @typedef {{x: number, y: number}} Point
 * @typedef {((target: string, about: {anchor: Element, state: string}) => void) | null} Pick
 */

const RADIUS = 21;
const RING_RADIUS = 26;
const CONDENSE_MAX = 1.15; // a label that is wider than its room by more is cut off
const LINE_HEIGHT = 15;
const ASCENT = 11.5; // px from the top of a line to its baseline
const PANEL_PADDING = 3;
const LABEL_OFFSETS = { above: [0, -47], below: [0, 41], "below-right": [-12, 41], right: [31, -3], left: [-31, -8] };

const DATABASE = "M-9,-7c0,-5 18,-5 18,0v14c0,5 -18,5 -18,0zM-9,-7c0,5 18,5 18,0M-9,0c0,5 18,5 18,0";
export const GLYPHS = {
  master: DATABASE,
  replica: "M-10,-3c0,-4 14,-4 14,0v11c0,4 -14,4 -14,0zM-10,-3c0,4 14,4 14,0M-4,-9c0,-4 14,-4 14,0v11q0,2 -3,2.6",
  sentinel: "M-12,0q12,-15 24,0q-12,15 -24,0zM-3.2,0a3.2,3.2 0 1 0 6.4,0a3.2,3.2 0 1 0 -6.4,0",
  proxy: "M-11,0h22M-3,0l7,-8h7M-3,0l7,8h7",
  client: "M-9,-8h18v12h-18zM-12,8.5h24",
};
export const ROLE_TONES = { master: "blue", replica: "teal", sentinel: "violet", proxy: "amber", client: "ink" };
/** @type {Record<string, {tone: string, shape: string}>} */
const BADGES = {
  down: { tone: "red", shape: "M-3,-3l6,6M3,-3l-6,6" },
  paused: { tone: "amber", shape: "M-2,-3.2v6.4M2,-3.2v6.4" },
  leader: { tone: "violet", shape: "M-3.6,2.6v-5l2,2l1.6,-3l1.6,3l2,-2v5z" },
};

/**
 * @param {Point} from
 * @param {Point} to
 * @param {number | Point} [bend] how far the middle sags, or moves in any direction, in px
 * @param {number} [lane] a sideways offset in px, which keeps the two directions apart
 * @returns {import("./network-messages.js").Route}
 */
export function routeBetween(from, to, bend = 0, lane = 0) {
  const pull = typeof bend === "number" ? { x: 0, y: bend } : bend;
  const control = { x: (from.x + to.x) / 2 + 2 * pull.x, y: (from.y + to.y) / 2 + 2 * pull.y };
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const shift = { x: ((from.y - to.y) / length) * lane, y: ((to.x - from.x) / length) * lane };
  const edge = (/** @type {Point} */ center) => {
    const share = (RING_RADIUS + 1) / (Math.hypot(control.x - center.x, control.y - center.y) || 1);
    return { x: center.x + (control.x - center.x) * share, y: center.y + (control.y - center.y) * share };
  };
  const [start, end] = [edge(from), edge(to)];
  return (t) => ({
    x: (1 - t) ** 2 * start.x + 2 * t * (1 - t) * control.x + t ** 2 * end.x + shift.x,
    y: (1 - t) ** 2 * start.y + 2 * t * (1 - t) * control.y + t ** 2 * end.y + shift.y,
  });
}

/** @type {(label: Element, font: string, room: number) => number} Condense a label that is wider than its room, and return its width. */
function condense(label, font, room) {
  const width = textWidth(label.textContent ?? "", font);
  const isTooWide = room > 0 && width > room; // a hidden picture has no room
  if (isTooWide) label.setAttribute("textLength", String(room));
  else label.removeAttribute("textLength");
  return isTooWide ? room : width;
}

/** Return a function that reports whether its argument differs from the last one, to save redrawing. */
function changeDetector() {
  let before = "";
  return (/** @type {unknown} */ value) => {
    const previous = before;
    before = JSON.stringify(value);
    return before !== previous;
  };
}

/**
 * Return how wide a label can be without touching the border of its side of a partition.
 *
 * @param {import("./network-layout.js").Place} place
 * @param {import("./network-layout.js").Box[]} panels
 */
function roomInPanel({ x, y, label }, panels) {
  const panel = panels.find((box) => x <= box.x + box.width && y <= box.y + box.height);
  if (!panel) return Infinity;
  const [left, right] = [x - panel.x - PANEL_PADDING, panel.x + panel.width - x - PANEL_PADDING];
  const [offset] = LABEL_OFFSETS[label];
  if (label === "left") return left + offset;
  return offset ? right - offset : 2 * Math.min(left, right);
}

/** @type {(node: Partial<NetworkNode>, room: number) => number} */
export function keysHeight({ keys = [], status, timer }, room) {
  return keys.length ? tagRows(keys, room).length * (TAG_HEIGHT + TAG_GAP) - (status || timer ? 0 : LINE_HEIGHT) : 0;
}

const LINK_STATES = { up: trNoop("Link {link}: up"), down: trNoop("Link {link}: down"), cut: trNoop("Link {link}: cut") };

/**
 * Return a group that acts as a button if there is something to do with it.
 *
 * @param {string} className
 * @param {string} target
 * @param {Pick} pick
 */
function pickable(className, target, pick) {
  /** @type {SVGElement} */
  const element = svg("g", !pick ? { class: className, role: "img", "data-name": target } : {
    class: `${className} rl-pick`, role: "button", tabindex: 0, "data-name": target,
    ...onActivate(() => pick(target, { anchor: element, state: element.dataset.pickState ?? "" })),
  });
  return element;
}

/**
 * @param {string} name
 * @param {Pick} pick
 */
export function nodeElement(name, pick) {
  const element = pickable("rl-net-node", name, pick);
  const [hasChanged, hasMoved] = [changeDetector(), changeDetector()];
  const tooltip = svg("title", {});
  const glyph = svg("path", { class: "rl-net-glyph" });
  const drain = svg("circle", { r: RING_RADIUS, pathLength: 1, transform: "rotate(-90)" });
  const ring = svg("g", { class: "rl-net-ring" }, svg("circle", { class: "rl-net-track", r: RING_RADIUS }), drain);
  const badgeShape = svg("path", {});
  const badge = svg("g", { class: "rl-net-badge", transform: "translate(16,-15)" }, svg("circle", { r: 8.5 }), badgeShape);
  const title = svg("text", { class: "rl-net-name", lengthAdjust: "spacingAndGlyphs" });
  const status = svg("text", { class: "rl-net-status", lengthAdjust: "spacingAndGlyphs" });
  const backings = [0, 1].map(() => svg("rect", { class: "rl-net-backing", rx: 4 }));
  const keyLayer = svg("g", {});
  element.append(
    tooltip, ...backings, svg("circle", { class: "rl-net-hit", r: RING_RADIUS + 3 }), svg("circle", { class: "rl-net-body", r: RADIUS }),
    glyph, ring, badge, title, " ", status, keyLayer,
  );
  /** @type {import("./network-layout.js").Box[]} of the name, the status and each row of keys, relative to the node */
  const labelBoxes = [];
  return {
    element,
    labelsAt: (/** @type {Point} */ { x, y }) => labelBoxes.map((box) => ({ ...box, x: x + box.x, y: y + box.y })),
    /** @param {Point} point */
    move({ x, y }) {
      if (hasMoved([x, y])) element.setAttribute("transform", `translate(${x.toFixed(1)},${y.toFixed(1)})`);
    },
    /**
     * @param {NetworkNode} node
     * @param {import("./network-layout.js").Place} place
     * @param {number} now the lab time, in seconds
     * @param {import("./network-layout.js").Box[]} panels
     */
    update(node, place, now, panels = []) {
      const { label, room } = place;
      const widthMax = Math.min(room, roomInPanel(place, panels));
      const { timer } = node;
      const left = timer ? Math.min(Math.max(timer.since + timer.seconds - now, 0), timer.seconds) : 0;
      if (!hasChanged([node, label, room, widthMax, left])) return;
      const words = timer ? `${timer.label} ${left.toFixed(1)} s` : node.status;
      Object.assign(element.dataset, {
        role: node.role, state: node.state, tone: node.bodyTone ?? ROLE_TONES[node.role], pickState: node.state === "unknown" ? "running" : node.state,
      });
      glyph.setAttribute("d", node.glyph ?? GLYPHS[node.role]);
      ring.style.display = timer ? "" : "none";
      if (timer) drain.setAttribute("stroke-dasharray", `${left / timer.seconds} 1`);
      const mark = BADGES[node.state] ?? (node.isLeader ? BADGES.leader : null);
      badge.style.display = mark ? "" : "none";
      badge.dataset.tone = mark?.tone;
      badgeShape.setAttribute("d", mark?.shape ?? "");
      status.dataset.tone = timer ? "amber" : node.tone ?? "muted";
      setText(title, fit(node.title ?? name, room));
      // Where there is little room, whole clauses are dropped first.
      setText(status, fit(textWidth(words) > room * CONDENSE_MAX ? words.split(" · ").at(-1) ?? "" : words, room * CONDENSE_MAX));
      const fonts = [BOLD.replace("12px", "13px"), status.dataset.tone === "muted" ? PLAIN : BOLD];
      const [x, usualTop] = LABEL_OFFSETS[label];
      // Keys make a label grow away from its node.
      const top = usualTop - keysHeight(node, widthMax) * (label === "above" ? 1 : label.startsWith("below") ? 0 : 0.5);
      const leftOf = (/** @type {number} */ width) => (label === "left" ? x - width : x || -width / 2);
      labelBoxes.length = 0;
      [title, status].forEach((text, line) => {
        text.setAttribute("x", String(x));
        text.setAttribute("y", String(top + line * LINE_HEIGHT));
        text.setAttribute("text-anchor", label === "left" ? "end" : x ? "start" : "middle");
        const width = condense(text, fonts[line], widthMax);
        const box = { x: leftOf(width), y: top + line * LINE_HEIGHT - ASCENT, width, height: LINE_HEIGHT };
        labelBoxes[line] = box;
        for (const [key, value] of Object.entries(box)) backings[line].setAttribute(key, String(value));
      });
      const keys = node.keys ?? [];
      keyLayer.replaceChildren(...tagRows(keys, widthMax).flatMap(({ tags, width }, row) => {
        const y = top - ASCENT + (words ? 2 : 1) * LINE_HEIGHT + 2 + row * (TAG_HEIGHT + TAG_GAP);
        labelBoxes.push({ x: leftOf(width), y, width, height: TAG_HEIGHT });
        const before = (/** @type {number} */ index) => tags.slice(0, index).reduce((sum, tag) => sum + tagWidth(tag, widthMax) + TAG_GAP, 0);
        return tags.map((tag, index) => tagElement(tag, { x: leftOf(width) + before(index), y, room: widthMax }));
      }));
      const summary = tr("{label}: {text}", { label: node.title ?? name, text: [words, ...keys.map(describeTag)].filter(Boolean).join(" · ") });
      setText(tooltip, node.detail ? tr("{summary}. {detail}", { summary, detail: node.detail }) : summary); // also its accessible name
    },
  };
}

/**
 * @param {string} name "a - b"
 * @param {Pick} pick
 */
export function linkElement(name, pick) {
  const element = pickable("rl-net-link", name, pick);
  const [hasChanged, hasMoved] = [changeDetector(), changeDetector()];
  const [hit, line] = ["rl-net-band", "rl-net-line"].map((className) => svg("path", { class: className }));
  const note = svg("text", { y: -9, "text-anchor": "middle" });
  const middle = svg("g", {}, svg("path", { class: "rl-net-cross", d: "M-4,-4l8,8M4,-4l-8,8" }), note);
  element.append(hit, line, middle);
  return {
    element,
    /** @param {NetworkLink} link */
    update({ kind, state, tone = "muted", note: words = "" }) {
      if (!hasChanged([kind, state, tone, words])) return;
      Object.assign(element.dataset, { kind, state, tone: state === "cut" ? "red" : tone, pickState: state === "cut" ? "cut" : "up" });
      element.setAttribute("aria-label", `${tr(LINK_STATES[state], { link: name })} ${words}`.trim());
      setText(note, words);
    },
    /** @param {import("./network-messages.js").Route} route */
    move(route) {
      if (!hasMoved([route(0), route(0.5), route(1)])) return;
      const d = `M${[0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map((step) => route(step / 10)).map(({ x, y }) => `${x.toFixed(1)},${y.toFixed(1)}`).join("L")}`;
      hit.setAttribute("d", d);
      line.setAttribute("d", d);
      middle.setAttribute("transform", `translate(${route(0.5).x},${route(0.5).y})`);
    },
  };
}
