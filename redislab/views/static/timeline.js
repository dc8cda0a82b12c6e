// A compact time axis under a network picture: labeled events, a strip for each writing client, and
// the number of writes that were acknowledged, refused and lost.
//
//   const timeline = writesTimeline(stage);
//   timeline.update({start, end, marks, spans});   // the whole run, so nothing moves during a replay
//   timeline.resize(width);
//   timeline.show(now, {acknowledged, refused, lost});   // hides what lies after `now`
//   timeline.footer                                // the row of counts; a kind may add a button
//
// `lost` is null until somebody has looked. `acknowledged` includes the lost writes.

import { html, svg, useStyle } from "./dom.js";
import { fit, format, ticks } from "./format.js";
import { columns, joinList, tr, trNoop, trc } from "./translate.js";

useStyle("network.css");

const { exact } = format;

/**
 * @typedef {{time: number, tone: string, title: string, label?: string}} Mark a dot; the label is
 *   drawn if there is room for it
 * @typedef {object} Span consecutive writes with one outcome (`WriteSpan` in Python)
 * @property {string} writer
 * @property {number} since
 * @property {number} until
 * @property {"acknowledged" | "failed" | "lost"} outcome
 * @property {number} count
 * @property {string} node
 * @property {string} detail
 * @property {number | null} found when the loss was detected; until then they show as acknowledged
 * @typedef {object} Chart a kind's own drawing, right above the axis
 * @property {number} height
 * @property {number} [left] the room for its labels, left of the axis, in px
 * @property {(xOf: (time: number) => number, bottom: number) => {element: SVGElement, time: number}[]} draw
 *   returns its parts, each of which appears at its time
 * @typedef {{start: number, end: number, marks: Mark[], spans: Span[], chart?: Chart, labelLanes?: number}} Run
 *   `labelLanes` fixes the room for labels, so that new events don't change the height
 * @typedef {{acknowledged: number, refused: number, lost: number | null}} Counts
 * @typedef {{mark: Mark, x: number, from: number, to: number, lane: number, isInRow?: boolean}} Label
 */

const LANE_HEIGHT = 14;
const LANES_MAX = 7; // the milestones of a Sentinel failover
const ROW_SHIFT_MAX = 24; // px between a label and its event; any further, and it seems to mark another time
const ROW_LANE = 0.6; // a row of labels stands this high, which leaves room for slanted stems
const LABEL_GAP = 4;
const STRIP_PITCH = 15;
const LETTER_WIDTH = 7;
const TONES = { acknowledged: "teal", failed: "amber", lost: "red" };

/**
 * Put labels beside their stems so that no label touches another label or another stem.
 *
 * @param {Mark[]} marks in time order
 * @param {(time: number) => number} xOf
 * @param {number} width
 * @param {(text: string) => number} [columns] a text's width, in Latin letters
 * @param {number} [lanes] labels that would need more are left out
 */
export function placeLabels(marks, xOf, width, columns = (text) => text.length, lanes = LANES_MAX) {
  const [rightward, leftward] = [true, false].map((toRight) => staircase(marks, xOf, width, toRight, columns));
  const stacked = leftward.length > rightward.length ? leftward : rightward;
  // A tall stack would be an empty band until the replay reaches its events.
  const labels = (stacked.some(({ lane }) => lane > 1) && singleRow(stacked, width)) || stacked;
  return labels.filter(({ lane }) => lane < lanes);
}

/**
 * Spread labels along one row, each near its event. Return null if the row is too short for that.
 *
 * @param {Label[]} labels in time order
 * @param {number} width
 * @returns {Label[] | null}
 */
function singleRow(labels, width) {
  /** @type {{members: Label[], from: number, size: number}[]} runs of adjacent labels, centered over their events */
  const groups = [];
  for (const label of labels) {
    const group = { members: [label], from: 0, size: label.to - label.from + LABEL_GAP };
    for (;;) {
      const center = group.members.reduce((sum, { x }) => sum + x, 0) / group.members.length;
      group.from = Math.max(0, Math.min(center - group.size / 2, width - group.size));
      const before = groups.at(-1);
      if (!before || before.from + before.size <= group.from) break;
      groups.pop();
      group.members.unshift(...before.members);
      group.size += before.size;
    }
    if (group.size > width) return null;
    groups.push(group);
  }
  const row = groups.flatMap((group) => {
    let to = group.from - LABEL_GAP / 2;
    return group.members.map((label) => {
      const from = to + LABEL_GAP;
      to = from + label.to - label.from;
      return { ...label, from, to, lane: ROW_LANE, isInRow: true };
    });
  });
  return row.every(({ x, from, to }) => x >= from - ROW_SHIFT_MAX && x <= to + ROW_SHIFT_MAX) ? row : null;
}

/**
 * Stack the labels of a burst of events, starting on the side toward which they extend.
 *
 * @param {Mark[]} marks
 * @param {(time: number) => number} xOf
 * @param {number} width
 * @param {boolean} toRight
 * @param {(text: string) => number} columns
 */
function staircase(marks, xOf, width, toRight, columns) {
  /** @type {Label[]} */
  const placed = [];
  /** @type {(label: Label, stem: Label) => boolean} */
  const isCrossed = (label, stem) => stem.lane >= label.lane && stem.x > label.from - 1 && stem.x < label.to + 1;
  /** @type {(a: Label, b: Label) => boolean} */
  const collide = (a, b) => (a.lane === b.lane && a.from < b.to + 6 && b.from < a.to + 6) || isCrossed(a, b) || isCrossed(b, a);
  const labeled = marks.filter(({ label }) => label);
  for (const mark of toRight ? labeled.toReversed() : labeled) {
    const x = xOf(mark.time);
    const size = columns(mark.label ?? "") * LETTER_WIDTH;
    const options = (toRight ? [x + 4, x - 4 - size] : [x - 4 - size, x + 4])
      .filter((from) => from >= 0 && from + size <= width)
      .flatMap((from) => Array.from({ length: LANES_MAX }, (_, lane) => ({ mark, x, from, to: from + size, lane })));
    const free = options.find((option) => !placed.some((other) => collide(option, other)));
    if (free) placed.push(free);
  }
  return toRight ? placed.toReversed() : placed; // sorting would lose the order of simultaneous events
}

/** @type {string[]} The details of a span that are our own words. Any other is an error reply from Redis. */
const OWN_DETAILS = [
  trNoop("split brain"), trNoop("asynchronous replication"), trNoop("power failure"), trNoop("process crash"), trNoop("moved slot"),
  trNoop("stale claim"), trNoop("deleted"), trNoop("unexplained"), trNoop("timed out"), trNoop("connection lost"),
  trNoop("connection refused"), trNoop("connection broken"),
];
const COUNTS = { acknowledged: trNoop("{count} acknowledged"), failed: trNoop("{count} refused"), lost: trNoop("{count} lost") };

/** @param {string} detail Why a write failed or was lost. */
export function detailLabel(detail) {
  if (detail === "timeout") return trc("write error", "timeout");
  return OWN_DETAILS.includes(detail) ? tr(detail) : detail;
}

/** @param {Span} span */
const describeSpan = ({ outcome, count, node, detail }) =>
  [tr(COUNTS[outcome], { count }), node, detailLabel(detail)].filter(Boolean).join(" · ");

/** @param {HTMLElement} stage */
export function writesTimeline(stage) {
  const canvas = svg("svg", { class: "rl-strip", role: "img" });
  const totals = Object.values(TONES).map((tone) => html("span", { "data-tone": tone }));
  const footer = html("div", { class: "rl-tally" }, ...totals);
  stage.append(canvas, footer);
  /** @type {Run} */
  let run = { start: 0, end: 1, marks: [], spans: [] };
  let width = 640;
  /** @type {((now: number) => void)[] | null} one for each part that depends on the time */
  let updaters = null;

  function build() {
    const writers = [...new Set(run.spans.map((span) => span.writer))];
    const left = run.chart?.left ?? (writers.length > 1 ? 60 : 4);
    const seconds = run.end - run.start || 1;
    const xOf = (/** @type {number} */ time) => left + Math.min(Math.max((time - run.start) / seconds, 0), 1) * (width - left - 4);
    const labels = placeLabels(run.marks, xOf, width, columns, run.labelLanes);
    const dotsY = Math.max(run.labelLanes ?? 0, ...labels.map(({ lane }) => lane + 1)) * LANE_HEIGHT + 6;
    const stripsY = run.marks.length || run.labelLanes ? dotsY + 6 : 2;
    const axisY = stripsY + writers.length * STRIP_PITCH + (run.chart?.height ?? 0);
    /** @type {((now: number) => void)[]} */
    const parts = [];
    /** @type {(element: SVGElement, time: number) => SVGElement} */
    const from = (element, time) => {
      parts.push((now) => { element.style.display = time <= now + 1e-6 ? "" : "none"; });
      return element;
    };

    const labeled = labels.map(({ mark, x, from: textX, to, lane, isInRow }) => {
      const y = dotsY - 7 - lane * LANE_HEIGHT;
      const middle = (textX + to) / 2;
      const beside = textX > x ? { x: x + 4, "text-anchor": "start" } : { x: x - 4, "text-anchor": "end" };
      return from(svg("g", { "data-tone": mark.tone },
        svg("path", { class: "rl-strip-stem", d: isInRow ? `M${middle},${y + 3}v2L${x},${dotsY - 2}` : `M${x},${y - 9}V${dotsY}` }),
        svg("text", { y, ...(isInRow ? { x: middle, "text-anchor": "middle" } : beside) }, mark.label)), mark.time);
    });
    const dots = run.marks.map(({ time, tone, title }) =>
      from(svg("circle", { cx: xOf(time), cy: dotsY, r: 3, "data-tone": tone }, svg("title", {}, title)), time));
    const strips = run.spans.map((span) => {
      const bar = svg("rect", { x: xOf(span.since), y: stripsY + writers.indexOf(span.writer) * STRIP_PITCH, height: 12 }, svg("title", {}, describeSpan(span)));
      parts.push((now) => {
        // Each write stands for the time until the next one, so that a steady stream has no gaps.
        const until = span.until + (span.until - span.since) / Math.max(span.count - 1, 1);
        bar.setAttribute("width", String(span.since > now ? 0 : Math.max(xOf(Math.min(until, now)) - xOf(span.since), 2)));
        bar.dataset.tone = TONES[span.found !== null && span.found > now ? "acknowledged" : span.outcome];
      });
      return bar;
    });
    const rows = writers.flatMap((writer, index) => [
      svg("rect", { class: "rl-strip-track", x: left, y: stripsY + index * STRIP_PITCH, width: width - left - 4, height: 12 }),
      writers.length > 1 ? svg("text", { y: stripsY + index * STRIP_PITCH + 10 }, fit(writer.slice(-7), left, LETTER_WIDTH)) : null,
    ]);
    const chart = run.chart?.draw(xOf, axisY).map(({ element, time }) => from(element, time)) ?? [];
    const step = ticks(seconds, Math.max(3, Math.floor(width / 70)))[1] ?? seconds;
    const times = Array.from({ length: Math.floor(seconds / step) + 1 }, (_, index) => (Math.ceil(run.start / step) + index) * step)
      .filter((time) => time <= run.start + seconds);
    const axis = [
      svg("path", { class: "rl-strip-axis", d: `M${left},${axisY}H${width - 4}${times.map((time) => `M${xOf(time)},${axisY}v4`).join("")}` }),
      ...times.map((time) => svg("text", { x: Math.min(Math.max(xOf(time), 18), width - 20), y: axisY + 16, "text-anchor": "middle" }, `${Number(time.toFixed(3))} s`)),
    ];
    const cursor = svg("path", { class: "rl-strip-cursor", d: `M0,${stripsY - 2}V${axisY + 3}` });
    parts.push((now) => cursor.setAttribute("transform", `translate(${xOf(now)})`));

    canvas.replaceChildren(...[...labeled, ...dots, ...rows, ...strips, ...chart, ...axis, cursor].filter((part) => part !== null));
    const height = axisY + 19;
    for (const [name, value] of Object.entries({ viewBox: `0 0 ${width} ${height}`, width, height })) canvas.setAttribute(name, String(value));
    const events = labels.map(({ mark }) => tr("{event} at {time} s", { event: mark.label, time: mark.time.toFixed(1) }));
    canvas.setAttribute("aria-label", joinList([tr("Timeline"), ...events], { conjunction: false }));
    return parts;
  }

  return {
    footer,
    /** @param {Run} next */
    update(next) {
      run = next;
      updaters = null;
    },
    /** @param {number} available */
    resize(available) {
      width = Math.max(available, 240);
      updaters = null;
    },
    /** @type {(now: number, counts: Counts) => void} */
    show(now, { acknowledged, refused, lost }) {
      updaters ??= build();
      for (const update of updaters) update(now);
      const texts = [
        tr("{count} writes acknowledged", { count: exact(acknowledged) }),
        tr(COUNTS.failed, { count: exact(refused) }),
        lost === null ? tr("lost: not checked yet") : tr(COUNTS.lost, { count: exact(lost) }),
      ];
      totals.forEach((total, index) => {
        total.hidden = acknowledged + refused === 0 && !run.spans.length;
        if (total.textContent !== texts[index]) total.textContent = texts[index];
      });
    },
  };
}
