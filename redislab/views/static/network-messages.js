// The messages of a network picture (network.js): when each one is in flight, and how it is drawn.
//
//   const traffic = readTraffic(recording.meta);   // the rows that views/core/traffic.py wrote
//   traffic.at(time)       -> the flights to draw at this lab time
//   traffic.rateAt(time)   -> 1, or less while a decisive message needs slow motion
//   traffic.advance(time, seconds) -> the lab time after so much display time
//   traffic.between(from, to)      -> the display time between two lab times
//   traffic.recent(time)   -> the messages that are in flight at this lab time, or just were
//   const layer = messageLayer(onSelect);          // layer.element is an SVG group
//   layer.draw(flights, routeOf, {isPaused, isStill, width, height, nodeLabels, about});   // -> the signs it drew
//
// A real message arrives within a millisecond, so each gets FLIGHT_SECONDS of display time, and a
// reply waits until its request has landed. A whole election would still be over in a tenth of a
// second, so display time runs faster than lab time after each decisive message.

import { onActivate, svg } from "./dom.js";
import { BOLD, textWidth } from "./kit.js";
import { MESSAGES } from "./signs.js";
import { tr } from "./translate.js";

/**
 * @typedef {import("./network-layout.js").Box} Box
 * @typedef {object} Message
 * @property {string} key
 * @property {number} time when it was sent, in lab seconds
 * @property {string} source
 * @property {string} target
 * @property {string} category
 * @property {string} text
 * @property {string} label "" for routine traffic
 * @property {string} fate "", "lost" or "refused"
 * @property {number} start when it takes off, in display seconds
 * @typedef {{message: Message, progress: number}} Flight `progress` exceeds 1 while it is failing
 * @typedef {((share: number) => {x: number, y: number}) & {cutAt?: number}} Route
 *   `cutAt` is the share of the way at which a lost message dies
 * @typedef {{at: (time: number) => Flight[], rateAt: (time: number) => number,
 *   advance: (time: number, seconds: number) => number, between: (from: number, to: number) => number,
 *   recent: (time: number) => Message[]}} Traffic
 */

const FLIGHT_SECONDS = 0.6;
const FAILURE_FLIGHTS = 1.7; // a failure stays visible after its flight
const RECENT_SECONDS = 2.5; // of display time; longer than between two pings, or a legend would flicker
const LABEL_ASCENT = 12; // px of a label above its baseline
const LABEL_DESCENT = 4;
const CUT_AT = 0.45;
const SLOW_RATE = 0.05;
const HOLD_SECONDS = 0.06; // of lab time, which is two flights in slow motion; also in traffic.py
const HELD = new Set(["vote", "fail", "control"]);

/** @type {(message: Message) => string} The category whose sign a message gets once it has failed. */
export const failureOf = ({ fate, category }) => (fate === "lost" ? "lost" : fate ? "error" : category);

/**
 * @param {Record<string, any>} meta
 * @returns {Traffic}
 */
export function readTraffic(meta) {
  const flightSeconds = meta.flight_seconds ?? FLIGHT_SECONDS; // shorter where a request takes many hops
  /** @type {[number, string, string, string, string, string, string, number][]} */
  const rows = Object.keys(meta).filter((key) => /^traffic\d+$/.test(key)).flatMap((key) => meta[key]);
  rows.sort((a, b) => a[0] - b[0]);
  /** @type {{from: number, to: number}[]} */
  const holds = [];
  for (const [time, , , category, , label, , hop] of rows) {
    if (!label || hop || !HELD.has(category)) continue;
    const last = holds.at(-1);
    if (last && time <= last.to) last.to = time + HOLD_SECONDS;
    else holds.push({ from: time, to: time + HOLD_SECONDS });
  }
  const displayTime = (/** @type {number} */ time) =>
    holds.reduce((sum, { from, to }) => sum + Math.max(Math.min(time, to) - from, 0) * (1 / SLOW_RATE - 1), time);
  const messages = rows.map(([time, source, target, category, text, label, fate, hop]) => ({
    key: [time, source, target, category, label].join(), time, source, target, category, text, label, fate,
    start: displayTime(time) + hop * flightSeconds,
  }));
  return {
    recent(time) {
      const now = displayTime(time);
      return messages.filter(({ start }) => start < now && now < start + RECENT_SECONDS);
    },
    rateAt: (time) => (holds.some(({ from, to }) => from <= time && time < to) ? SLOW_RATE : 1),
    between: (from, to) => displayTime(to) - displayTime(from),
    advance(time, seconds) {
      const goal = displayTime(time) + seconds;
      let added = 0; // display time, by the holds so far
      for (const { from, to } of holds) {
        if (goal <= from + added) break;
        const within = from + (goal - from - added) * SLOW_RATE;
        if (within < to) return within;
        added += (to - from) * (1 / SLOW_RATE - 1);
      }
      return goal - added;
    },
    at(time) {
      const now = displayTime(time);
      return messages
        .filter(({ start, fate }) => start < now && now < start + flightSeconds * (fate ? FAILURE_FLIGHTS : 1))
        .map((message) => ({ message, progress: (now - message.start) / flightSeconds }));
    },
  };
}

/**
 * Return how far along its route a message is drawn, and whether it has failed by now.
 *
 * @param {Flight} flight
 * @param {boolean} isStill
 * @param {number} cutAt
 */
function positionOf({ message: { fate }, progress }, isStill, cutAt) {
  if (isStill) return { share: fate === "lost" ? cutAt : 0.62, hasFailed: Boolean(fate) };
  if (fate === "lost") return { share: Math.min(progress, cutAt), hasFailed: progress > cutAt };
  if (progress <= 1) return { share: progress, hasFailed: false };
  return { share: 1 - (progress - 1) * 0.5, hasFailed: true }; // a refused request bounces back
}

/**
 * Return the nearest baseline at which a message's label is inside the picture and covers no node's label.
 *
 * @type {(label: {x: number, y: number, half: number}, nodeLabels: Box[], height: number) => number}
 */
export function clearBaseline({ x, y, half }, nodeLabels, height) {
  const blocked = nodeLabels
    .filter((box) => box.width > 0 && box.x < x + half && x - half < box.x + box.width)
    .map((box) => [box.y - LABEL_DESCENT, box.y + box.height + LABEL_ASCENT]);
  const isClear = (/** @type {number} */ baseline) => !blocked.some(([from, to]) => from < baseline && baseline < to);
  const edges = blocked.flat().filter((baseline) => baseline >= LABEL_ASCENT && baseline <= height - LABEL_DESCENT);
  return [y, ...edges].filter(isClear).sort((a, b) => Math.abs(a - y) - Math.abs(b - y))[0] ?? y;
}

/** @param {string} fate */
function explainFate(fate) {
  if (fate === "lost") return tr("Dropped at the cut. TCP retries for as long as the connection lasts, so it may arrive after the link heals.");
  return fate === "refused" ? tr("The connection was refused: nothing is listening there.") : "";
}

/** @type {(message: Message) => {heading: string, text: string, note: string}} */
export const describeMessage = ({ source, target, category, text, fate }) => ({
  heading: `${source} → ${target} · ${MESSAGES[category].name()}`, text, note: explainFate(fate),
});

/** @param {(message: Message, element: Element) => void} onSelect */
export function messageLayer(onSelect) {
  const arrows = svg("g", { "aria-hidden": "true" });
  // Routine messages pass behind the nodes' labels. A labeled one is the news, so it stays on top.
  const [behind, element] = [svg("g", {}, arrows), svg("g", {})];
  /** @type {Map<string, ReturnType<typeof newMark>>} */
  const marks = new Map();

  /** @param {Message} message */
  function newMark(message) {
    const shape = svg("path", { class: "rl-net-shape" });
    const label = svg("text", { "text-anchor": "middle" }, message.label);
    /** @type {SVGElement} */
    const group = svg("g", {
      class: "rl-net-message", role: "button", "data-category": message.category,
      "aria-label": `${message.label} ${describeMessage(message).heading}`.trim(),
      // A moving mark is gone before a click completes, so the press itself selects it.
      onpointerdown: () => onSelect(message, group),
      ...onActivate(() => onSelect(message, group)),
    }, svg("circle", { class: "rl-net-hit", r: 14 }), shape, label);
    const arrow = svg("path", { class: "rl-net-arrow" });
    arrows.append(arrow);
    (message.label ? element : behind).append(group);
    return { group, shape, label, arrow };
  }

  /** @type {(route: Route, start: number, end: number) => string} A part of a route, with an arrowhead. */
  function arrowPath(route, start, end) {
    const points = Array.from({ length: 21 }, (_, step) => route(start + (step / 20) * (end - start)));
    const [before, tip] = points.slice(-2);
    const angle = Math.atan2(tip.y - before.y, tip.x - before.x);
    const barb = (/** @type {number} */ turn) => `${tip.x - 7 * Math.cos(angle + turn)},${tip.y - 7 * Math.sin(angle + turn)}`;
    return `M${points.map(({ x, y }) => `${x},${y}`).join("L")}M${barb(0.45)}L${tip.x},${tip.y}L${barb(-0.45)}`;
  }

  /**
   * @param {Flight[]} flights
   * @param {(message: Message) => Route | null} routeOf null leaves a message out
   * @param {{isPaused: boolean, isStill: boolean, width: number, height: number, nodeLabels: Box[], about?: string[]}} options
   */
  function draw(flights, routeOf, { isPaused, isStill, width, height, nodeLabels, about }) {
    const [shown, signs] = [new Set(), new Set()];
    /** @type {{x: number, y: number, half: number}[]} */
    const labels = [];
    for (const flight of flights.toReversed()) { // the newest message has the first claim to a label
      const { message } = flight;
      const route = routeOf(message);
      if (!route) continue;
      shown.add(message.key);
      const mark = marks.get(message.key) ?? newMark(message);
      marks.set(message.key, mark);
      const cutAt = route.cutAt ?? CUT_AT;
      const { share, hasFailed } = positionOf(flight, isStill, cutAt);
      const { x, y } = route(share);
      const sign = hasFailed ? failureOf(message) : message.category;
      const { tone, shape } = MESSAGES[sign];
      signs.add(sign);
      const recedes = about !== undefined && !about.includes(message.category) && !(hasFailed && about.includes("error"));
      for (const part of [mark.group, mark.arrow]) part.classList.toggle("rl-net-receded", recedes);
      mark.group.setAttribute("transform", `translate(${x.toFixed(1)},${y.toFixed(1)})`);
      mark.group.setAttribute("tabindex", isPaused ? "0" : "-1");
      mark.group.classList.toggle("rl-net-passing", !isPaused && !message.label);
      mark.group.dataset.tone = mark.arrow.dataset.tone = tone;
      mark.shape.setAttribute("d", shape);
      const isQuiet = message.category === "ping" || message.category === "gossip";
      // A decisive message shows its whole way. In a still picture, the others show their direction.
      const end = message.fate === "lost" ? cutAt : 1;
      const reach = 19 / (Math.hypot(route(1).x - route(0).x, route(1).y - route(0).y) || 1);
      const isPointing = (isPaused || isStill) && !isQuiet && !hasFailed && share + reach < end + 0.05;
      const direction = isPointing ? arrowPath(route, Math.max(share - reach, 0), share + reach) : "";
      mark.arrow.setAttribute("d", message.label ? arrowPath(route, 0, end) : direction);
      if (!message.label) continue;
      const half = textWidth(message.label, BOLD) / 2 + 2;
      const isSagging = route(0.5).y > Math.max(route(0).y, route(1).y) + 8; // a node may be above it
      const box = { x: Math.min(Math.max(x, half), width - half), y: y + (isSagging ? 20 : -11), half };
      box.y = clearBaseline(box, nodeLabels, height);
      const isCovered = labels.some((other) => Math.abs(other.x - box.x) < other.half + half && Math.abs(other.y - box.y) < 14);
      if (!isCovered) labels.push(box);
      mark.label.setAttribute("x", String(box.x - x));
      mark.label.setAttribute("y", String(box.y - y));
      mark.label.style.display = isCovered ? "none" : "";
    }
    for (const [key, mark] of marks) {
      if (shown.has(key)) continue;
      mark.group.remove();
      mark.arrow.remove();
      marks.delete(key);
    }
    return signs;
  }
  return { element, behind, draw };
}
