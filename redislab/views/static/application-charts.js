// The dashboard under the application picture (kind-application.js): four small charts, each with its
// current value. Lines end at the frame that is shown, and scales cover the whole run.

import { svg } from "./dom.js";
import { shownEvent } from "./event-text.js";
import { format } from "./format.js";
import { fit, note, scale, textWidth } from "./kit.js";
import { MESSAGES, OUTCOMES } from "./signs.js";
import { joinList, tr, trc } from "./translate.js";

/**
 * @typedef {import("./run-chart.js").Frame} Frame
 * @typedef {import("./network-layout.js").Box} Box
 * @typedef {{time: number, label: string}} Mark something that was done to the system
 * @typedef {object} Gauge
 * @property {string} title
 * @property {string} [shortTitle] for a narrow chart
 * @property {string} field of a frame's state; null there leaves a gap
 * @property {string} tone
 * @property {(value: number) => string} text
 * @property {number} top the least value at the top of the chart
 * @property {{value: number, label: string}} [limit] drawn as a dashed line
 */

const GAP = 8;
const HEIGHT = 88;
const LETTER_HEIGHT = 10;
const MARK_GAP = 12; // so that two labels don't read as one phrase
const MARK_WIDTH_MAX = 84;
const MARK_LABEL_HEIGHT = 9; // that the labels take from a chart, besides its padding
const NARROW_CHART_WIDTH = 170;
const PADDING = 8;
const SPAN_MIN = 5; // seconds on the time axis of a run that has just begun

/** @type {(share: number) => string} */
export const percent = (share) => (share > 0 && share < 0.005 ? "<1%" : `${Math.round(share * 100)}%`);
/** @type {(seconds: number) => string} */
export const latency = (seconds) => format.seconds(Number(seconds.toPrecision(2)));

/** @type {(d: string) => SVGElement} */
const dotted = (d) => svg("path", { class: "rl-chart-mark", "data-tone": "muted", d });

/**
 * Return the start and baseline of a limit's label: next to the limit, where the line crosses it least.
 *
 * @type {(points: number[][], width: number, limitY: number, area: {left: number, right: number, ceiling: number, floor: number}) => {x: number, y: number}}
 */
function labelSpot(points, width, limitY, { left, right, ceiling, floor }) {
  const baselines = [limitY - 4, limitY + LETTER_HEIGHT + 2].filter((y) => ceiling <= y && y <= floor);
  const spots = baselines.flatMap((y) => [1, 0, 0.75, 0.5, 0.25].map((share) => ({ x: left + share * (right - left - width), y })));
  const crossings = spots.map(({ x, y }) => points.slice(1).filter(([toX, toY], index) => {
    const [fromX, fromY] = points[index];
    return toX >= x && fromX <= x + width && Math.max(fromY, toY) >= y - LETTER_HEIGHT && Math.min(fromY, toY) <= y;
  }).length);
  return spots[crossings.indexOf(Math.min(...crossings))];
}

/** @type {(event: import("./run-chart.js").LabEvent, meta: Record<string, any>) => string} */
function markLabel(event, meta) {
  const { kind, detail } = shownEvent(event, meta);
  if (["command", "operator"].includes(event.kind)) return detail.split(" ")[0];
  if (event.kind === "deploy") return fit(detail, MARK_WIDTH_MAX);
  /** @type {Record<string, string>} */
  const labels = { "+promoted-slave": tr("new master"), kill: trc("lock mark", "crash") };
  return labels[event.kind] ?? kind;
}

/** @type {(recording: import("./run-chart.js").Recording) => Mark[]} Name each of `meta.marks` after its latest event. */
export function marksOf({ events, meta }) {
  const named = events.filter(({ kind }) => kind === "+promoted-slave" || !/^([+-]|voted$)/.test(kind));
  return [...new Set(/** @type {number[]} */ (meta.marks ?? []))].flatMap((time) => {
    const event = named.findLast((each) => Math.abs(each.time - time) < 0.000_51);
    return event ? [{ time, label: markLabel(event, meta) }] : [];
  });
}

/**
 * Put each label under its line, or else to one side. The newest come first, and a mark without room is left out.
 *
 * @type {(marks: {x: number, label: string}[], left: number, right: number) => {x: number, label: string, from: number}[]}
 */
export function placeMarks(marks, left, right) {
  const placed = [];
  let end = right;
  for (const [at, { x, label }] of [...marks.entries()].toReversed()) {
    const size = textWidth(label);
    const before = marks[at - 1]?.x ?? -Infinity;
    const from = Math.max(Math.min(Math.max(x - size / 2, Math.min(before + MARK_GAP, x - 2)), end - size), left);
    if (from + size > end + 0.01 || from + size < x - 2) continue;
    placed.push({ x, label, from });
    end = from - MARK_GAP;
  }
  return placed;
}

/**
 * Return a dotted line and a label for each mark from `start` to `now`.
 *
 * @param {Mark[]} marks
 * @param {(time: number) => number} xOf
 * @param {{start: number, now: number, left: number, right: number, top: number, bottom: number, y: number}} area `y` is that of the labels
 */
export function markParts(marks, xOf, { start, now, left, right, top, bottom, y }) {
  const past = marks.filter(({ time }) => time >= start && time <= now);
  return placeMarks(past.map(({ time, label }) => ({ x: xOf(time), label })), left, right)
    .flatMap(({ x, from, label }) => [dotted(`M${x},${top}V${bottom}`), note(from, y, label)]);
}

/** @type {(state: any, isNearCapacity: boolean) => Gauge[]} */
const gaugesOf = ({ database, timeout }, isNearCapacity) => [
  { title: tr("Hit rate"), field: "hit_rate", tone: OUTCOMES.acknowledged.tone, text: percent, top: 1 },
  {
    title: tr("Queries"), field: "queries", tone: MESSAGES.request.tone, text: (rate) => `${format.exact(rate)}/s`,
    top: Math.min(database.capacity * 1.6, isNearCapacity ? Infinity : 40),
    limit: isNearCapacity ? { value: database.capacity, label: tr("capacity {rate}/s", { rate: format.exact(database.capacity) }) } : undefined,
  },
  { title: tr("Latency p99"), shortTitle: "p99", field: "p99", tone: "violet", text: latency, top: Math.min(timeout ?? 0.1, 0.1) },
  { title: trc("share of requests", "Failures"), field: "failure_rate", tone: OUTCOMES.failed.tone, text: percent, top: 1 },
];

/** @type {(gauge: Gauge, frames: Frame[], index: number, marks: Mark[], box: Box) => SVGElement} */
function chart({ title, shortTitle = title, field, tone, text, top: topMin, limit }, frames, index, marks, box) {
  const [left, right, ceiling, floor] = [box.x + PADDING, box.x + box.width - PADDING, box.y + 30, box.y + box.height - PADDING - (marks.length ? MARK_LABEL_HEIGHT : 0)];
  const [start, now] = [frames[0].time, frames[index].time];
  const xOf = scale(start, Math.max(frames[frames.length - 1].time, start + SPAN_MIN), left, right);
  const yOf = scale(0, Math.max(topMin, ...frames.map(({ state }) => state[field] ?? 0)), floor, ceiling);
  const points = frames.map(({ time, state }) => (state[field] === null ? null : [xOf(time), yOf(state[field])]));
  /** @type {number[][][]} the points of each stretch without a gap */
  const lines = [];
  points.slice(0, index + 1).forEach((point, at) => {
    if (point && points[at - 1]) lines[lines.length - 1].push(point);
    else if (point) lines.push([point]);
  });
  const latest = frames[index].state[field];
  const spot = limit && labelSpot(points.filter((point) => point !== null), textWidth(limit.label), yOf(limit.value), { left, right, ceiling, floor });
  return svg(
    "g", { "data-tone": tone },
    svg("rect", { class: "rl-app-card", rx: 8, ...box }),
    note(left, box.y + 19, box.width < NARROW_CHART_WIDTH ? shortTitle : title),
    svg("text", { class: "rl-app-value", x: right, y: box.y + 20, "text-anchor": "end" }, latest === null ? "–" : text(latest)),
    markParts(marks, xOf, { start, now, left: box.x + 3, right: box.x + box.width - 3, top: ceiling - 3, bottom: floor + 3, y: floor + 13 }),
    svg("path", { class: "rl-app-area", d: lines.map((line) => `M${line[0][0]},${floor}L${line.join("L")}V${floor}z`).join("") }),
    svg("path", { class: "rl-chart-line", "data-tone": tone, d: lines.map((line) => `M${line.join("L")}`).join("") }),
    spot ? [dotted(`M${left},${yOf(limit.value)}H${right}`), svg("text", { class: "rl-lane-halo", "data-tone": "muted", ...spot }, limit.label)] : null,
    latest === null ? null : svg("circle", { "data-tone": tone, cx: xOf(now), cy: yOf(latest), r: 3 }),
  );
}

/**
 * @param {Frame[]} frames
 * @param {number} index of the frame that is shown
 * @param {Mark[]} marks in time order
 * @param {number} width
 * @param {{ownGauges?: Gauge[], height?: number}} [options] `ownGauges` replace the
 *   application's four, and `height` is that of one chart
 */
export function dashboard(frames, index, marks, width, { ownGauges, height = HEIGHT } = {}) {
  const { state } = frames[index];
  const gauges = ownGauges ?? gaugesOf(state, frames.some((frame) => frame.state.queries > state.database.capacity / 2));
  const columns = width < 640 ? Math.min(2, gauges.length) : gauges.length;
  const size = (width - GAP * (columns - 1)) / columns;
  // Failures come last, and their place stays empty until there is one.
  const shown = gauges.filter(({ field }) => field !== "failure_rate" || frames.some((frame, at) => at <= index && frame.state[field]));
  const readings = shown.map(({ title, field, text }) => tr("{title}: {value}", { title, value: state[field] === null ? tr("no data") : text(state[field]) }));
  return {
    height: Math.ceil(gauges.length / columns) * (height + GAP) - GAP + 4,
    description: joinList(readings, { conjunction: false }),
    parts: shown.map((gauge, at) => chart(gauge, frames, index, marks, {
      x: (at % columns) * (size + GAP), y: Math.floor(at / columns) * (height + GAP), width: size, height,
    })),
  };
}
