// A sequence diagram of an application's requests: a lane for each request, the cache and the database,
// and a row for each call. The stepper adds what the two stores hold, and each request's next call.
// A job queue adds the places where each job has been.

import { svg } from "./dom.js";
import { arrowHead, figure, stroke } from "./figure.js";
import { BOLD, fit, MONO, textWidth } from "./kit.js";
import { MESSAGES, messageSign, OUTCOMES } from "./signs.js";
import { joinList, joinSentences, tr, trc } from "./translate.js";

/**
 * The frames of views/diagrams/sequence.py and views/lessons/stepper.py. `meta.rows` is the number of rows
 * that there is room for; of more, the latest are drawn.
 *
 * @typedef {[actor: string, target: string, text: string, mark?: "stale" | "crash"]} Row without a target, it is a remark
 * @typedef {[label: string, places: [text: string, tone: string][]]} Trail the last place is the present one
 * @typedef {{lanes: string[], rows: Row[], next?: Row[], holds?: Record<string, [text: string, tone: string]>,
 *   trails?: Trail[], caption: string, verdict: string}} State
 */

const ROW = 31; // px
const WORD_MIN = 73; // px of a shortened word
const LANE_MAX = 150; // px of a lane's box
const TRAIL_PLACES = 3; // that there is room for
const TRAIL_WIDTH = 560; // px; in less, a trail's label is above it
const OUTCOME_SIZE = 2.3; // of a trail's last box, compared with the others

/** @type {(actor: string) => string} */
const toneOf = (actor) => (actor.startsWith("reader") ? "blue" : actor.includes("writer") ? "violet" : "ink");

/** @type {(row: Row) => boolean} Older recordings have no mark, and are in English. */
const isStale = ([, target, text, mark]) => mark === "stale" || (!target && text.endsWith("stale"));

/** @type {(text: string) => string} */
const withArrow = (text) => text.replace(" -> ", " → ");

/** @type {(text: string, room: number) => string} Cut a call's longest word, such as a token, then its end, and its reply last. */
export function shorten(text, room) {
  const excess = textWidth(text, MONO) - room;
  const [, call, reply] = text.match(/^(.*?)( → .*)$/s) ?? [];
  if (excess <= 0 || !call) return fit(text, room, MONO);
  const [longest] = call.split(" ").toSorted((a, b) => b.length - a.length);
  const shorter = call.replace(longest, () => fit(longest, Math.max(textWidth(longest, MONO) - excess, WORD_MIN), MONO));
  return fit(fit(shorter, Math.max(room - textWidth(reply, MONO), room / 2), MONO) + reply, room, MONO);
}

/** @type {(lane: string) => string} Like `actor_label` in caching/wording.py. */
function labelOf(lane) {
  const labels = new Map([
    ["reader", trc("actor", "reader")], ["writer", trc("actor", "writer")], ["other writer", trc("actor", "other writer")],
    ["request", trc("actor", "request")], ["worker", trc("actor", "worker")], ["admin", trc("actor", "admin")],
    ["lab", trc("actor", "lab")], ["cache", trc("actor", "cache")], ["database", trc("actor", "database")],
    ["replica", trc("actor", "replica")], ["cache replica", trc("actor", "cache replica")],
  ]);
  return lane.replace(/^.*?(?=(?: \d+)?$)/, (role) => labels.get(role) ?? role);
}

/** @type {(lane: string) => string} */
function shortLabelOf(lane) {
  if (lane === "database") return trc("short for database", "db");
  if (lane === "cache replica") return trc("actor", "replica");
  if (lane === "other writer") return trc("short for other writer", "other");
  return labelOf(lane).replace(/^(\S)\S+ (\d+)$/, "$1$2").replace(/^(old|new) worker$/, "$1");
}

/** @type {(state: State, shown: Row[]) => string} The text alternative. */
function describe({ holds = {}, next = [], trails = [] }, shown) {
  /** @type {(lane: string, step: string) => string} */
  const labeled = (lane, step) => tr("{actor}: {step}", { actor: labelOf(lane), step });
  /** @type {(_: string, command: string, reply: string) => string} */
  const returns = (_, command, reply) => tr("{command} returns {reply}", { command, reply });
  const items = [
    ...Object.entries(holds).map(([lane, [text]]) => labeled(lane, text)),
    ...shown.map(([actor, , text]) => labeled(actor, text.replace(/^(.*?) -> (.*)$/s, returns))),
    ...next.map(([actor, , step]) => tr("next for {actor}: {step}", { actor: labelOf(actor), step })),
    ...trails.map(([label, places]) => labeled(label, joinList(places.map(([text]) => text), { conjunction: false }))),
  ];
  return joinSentences(items.map((item, at) => (at < items.length - 1 ? trc("sentence", "{clause}.", { clause: item }) : item)));
}

/** @type {(lane: string, x: number, width: number, height: number, held?: [string, string]) => Element[]} */
function laneHead(lane, x, width, height, held) {
  const tone = `var(--rl-${held?.[1] ?? toneOf(lane)})`;
  const name = textWidth(labelOf(lane), BOLD) > width ? shortLabelOf(lane) : labelOf(lane);
  const centered = { x, "text-anchor": "middle" };
  return [
    svg("rect", { x: x - width / 2, y: 1, width, height, rx: 6, style: `fill: var(--rl-panel); stroke: ${tone}; stroke-width: 1.5` }),
    svg("text", { ...centered, y: held ? 18 : height / 2 + 5, style: `fill: ${held ? "var(--rl-ink)" : tone}; font: 600 12px var(--rl-sans)` }, name),
    held && svg("text", { ...centered, y: 37, style: `fill: ${tone}; font: 600 12px var(--rl-mono)` }, fit(held[0], width - 4, MONO)),
  ].filter((part) => !!part);
}

/** @type {(row: Row, y: number, xOf: (lane: string) => number, width: number, look: string) => Element[]} */
function drawRow(row, y, xOf, width, look) {
  const [actor, target, whole] = row;
  const isNext = look === "next";
  const tone = isNext ? "muted" : isStale(row) ? OUTCOMES.stale.tone : target ? MESSAGES.request.tone : "ink";
  const text = shorten(isNext ? tr("next: {step}", { step: withArrow(whole) }) : withArrow(whole), width - 8);
  const length = textWidth(text, MONO);
  const from = xOf(actor);
  const to = target ? xOf(target) : from;
  const direction = Math.sign(to - from);
  // A label starts at its caller's lane, unless that would push it off the picture.
  const wanted = direction > 0 ? from + 8 : direction < 0 ? from - 8 - length : from - length / 2;
  const x = Math.max(4, Math.min(wanted, width - 4 - length));
  const baseline = direction ? y - 7 : y - 2;
  const label = [
    svg("rect", { x: x - 2, y: baseline - 12, width: length + 4, height: 16, style: "fill: var(--rl-surface)" }),
    svg("text", { x, y: baseline, style: `fill: var(--rl-${tone}); font: ${look === "latest" ? 700 : 400} 12px var(--rl-mono)` }, text),
  ];
  if (!direction) return label;
  return [
    ...label,
    stroke(`M${from},${y}H${to - 8 * direction}`, tone, look === "latest" ? 2.5 : 1.25, isNext),
    arrowHead(to, y, direction > 0 ? 0 : 180, tone),
    svg("circle", { cx: from, cy: y, r: 3, style: `fill: var(--rl-${tone})` }),
  ];
}

/** @type {(text: string, x: number, y: number) => Element[]} The cross at which a lane ends. */
const drawCrash = (text, x, y) => [
  messageSign("lost", x, y - 6, 1.7),
  svg("text", { x: x - 16, y: y - 2, "text-anchor": "end", class: "rl-lane-halo", style: `fill: var(--rl-${OUTCOMES.lost.tone}); font: 700 12px var(--rl-mono)` }, text),
];

/** @type {(trails: Trail[], top: number, width: number) => {parts: Element[], height: number}} A row of boxes for each trail. */
function drawTrails(trails, top, width) {
  const margin = Math.max(width - TRAIL_WIDTH, 0) / 2;
  const labelRoom = Math.max(84, ...trails.map(([label]) => textWidth(label, BOLD.replace("12px", "13px")) + 12));
  const [left, drop, gap] = width < TRAIL_WIDTH ? [1, 20, 15] : [margin + labelRoom, 0, 32];
  const pitch = 34 + drop;
  const unit = (width - margin - 1 - left - gap * (TRAIL_PLACES - 1)) / (TRAIL_PLACES - 1 + OUTCOME_SIZE);
  const parts = trails.flatMap(([label, places], row) => {
    const y = top + 16 + row * pitch + drop;
    const boxes = places.slice(-TRAIL_PLACES).flatMap(([text, color], at, shown) => {
      const [x, isNow] = [left + at * (unit + gap), at === shown.length - 1];
      // The present place is bold, and can grow because nothing follows it.
      const size = at === TRAIL_PLACES - 1 ? OUTCOME_SIZE * unit : Math.max(unit, isNow ? textWidth(text, BOLD) + 18 : 0);
      const tone = `var(--rl-${isNow ? color : "muted"})`;
      return [
        ...(at ? [stroke(`M${x - gap + 3},${y + 13}H${x - 3}m-5,-4l5,4l-5,4`, "muted", 1.5)] : []),
        svg("rect", { x, y, width: size, height: 26, rx: 13, style: `fill: color-mix(in srgb, ${tone} ${isNow ? 12 : 0}%, var(--rl-surface)); stroke: ${tone}; stroke-width: ${isNow ? 2 : 1}` }),
        svg("text", { x: x + size / 2, y: y + 17, "text-anchor": "middle", style: `fill: ${tone}; font: ${isNow ? 700 : 400} 12px var(--rl-sans)` }, text),
      ];
    });
    return [svg("text", { x: margin, y: drop ? y - 6 : y + 17, style: "font: 600 13px var(--rl-sans)" }, label), ...boxes];
  });
  return { parts, height: trails.length && trails.length * pitch + 16 };
}

/** @type {(state: State, room: number, width: number) => import("./figure.js").Drawing} */
function draw(state, room, width) {
  const { lanes, rows, next = [], holds, trails = [], caption, verdict } = state;
  const pitch = width / lanes.length;
  /** @type {(lane: string) => number} */
  const xOf = (lane) => pitch * (lanes.indexOf(lane) + 0.5);
  const head = holds ? 44 : 26;
  const height = head + room * ROW + 10;
  const shown = rows.slice(Math.max(rows.length + next.length - room, 0));
  /** @type {(at: number) => number} */
  const yOf = (at) => head + (at + 1) * ROW;
  /** @type {(lane: string) => number} */
  function endOf(lane) {
    const at = shown.findIndex(([actor, , , mark]) => actor === lane && mark === "crash");
    return at < 0 ? height : yOf(at) - 6;
  }
  const below = drawTrails(trails, height, width);
  const parts = [
    ...lanes.map((lane) => stroke(`M${xOf(lane)},${head}V${endOf(lane)}`, "line", 2)),
    ...lanes.flatMap((lane) => laneHead(lane, xOf(lane), Math.min(pitch - 4, LANE_MAX), head, holds?.[lane])),
    ...shown.flatMap((row, at) => (row[3] === "crash" ? drawCrash(row[2], xOf(row[0]), yOf(at)) : drawRow(row, yOf(at), xOf, width, at === shown.length - 1 ? "latest" : ""))),
    ...next.flatMap((row, at) => drawRow(row, yOf(shown.length + at), xOf, width, "next")),
    ...below.parts,
  ];
  return { parts, height: height + below.height, words: describe(state, shown), caption: withArrow(caption), verdict };
}

export default {
  player: true,
  opening: { buttons: 2 }, // one for each client
  events: false,
  /** @type {(stage: HTMLElement, recording: {meta: {rows: number}}) => object} */
  mount: (stage, { meta }) => ({
    ...figure(stage, (/** @type {{state: State}} */ { state }, /** @type {number} */ _index, /** @type {number} */ width) => draw(state, meta.rows, width)),
    captionAt: (/** @type {{state: State}} */ { state }) => ({ caption: withArrow(state.caption) }),
  }),
};
