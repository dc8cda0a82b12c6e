// Two tests under the application picture (kind-application.js), in place of its dashboard. Each is a strip on
// the time axis, which says whether its assertion held for the second of traffic up to that moment.

import { placeMarks } from "./application-charts.js";
import { NARROW_WIDTH } from "./application-layout.js";
import { svg } from "./dom.js";
import { format } from "./format.js";
import { note } from "./run-chart.js";
import { OUTCOMES } from "./signs.js";
import { axisTicks } from "./time-axis.js";
import { columns, joinList, tr, trc } from "./translate.js";

/**
 * @typedef {import("./run-chart.js").Frame} Frame
 * @typedef {{failures: number, stale_reads: number}} Violations a frame's `tests`: the counts of its last second
 * @typedef {{start: number, end: number, hasFailed: boolean}} Stretch
 */

const LETTER_WIDTH = 7;
const STRIP_HEIGHT = 20;
const [NAME_WIDTH, RESULT_WIDTH] = [170, 124];

/** @type {{name: string, field: keyof Violations, tone: string, problem: (count: number) => string}[]} */
const TESTS = [
  { name: "test_no_request_fails", field: "failures", tone: OUTCOMES.failed.tone, problem: (count) => tr("errors: {count}/s", { count: format.exact(count) }) },
  { name: "test_no_stale_read", field: "stale_reads", tone: OUTCOMES.stale.tone, problem: (count) => tr("stale: {count}/s", { count: format.exact(count) }) },
];

/** @type {(frames: Frame[], field: keyof Violations) => Stretch[]} A frame's result holds until the next frame. */
function stretchesOf(frames, field) {
  /** @type {Stretch[]} */
  const stretches = [];
  frames.forEach(({ time, state: { tests } }, at) => {
    if (!tests || at === frames.length - 1) return;
    const [last, end, hasFailed] = [stretches.at(-1), frames[at + 1].time, tests[field] > 0];
    if (last?.hasFailed === hasFailed) last.end = end;
    else stretches.push({ start: time, end, hasFailed });
  });
  return stretches;
}

/** @type {(hasFailed: boolean) => string[]} From the longest to the shortest. */
const verdictsOf = (hasFailed) => (hasFailed ? [`✗ ${trc("test", "fails")}`, "✗"] : [`✓ ${trc("test", "passes")}`, "✓"]);

/** @type {(stretch: Stretch, tone: string, xOf: (time: number) => number, y: number) => SVGElement} */
function stretchElement({ start, end, hasFailed }, tone, xOf, y) {
  const [x, width] = [xOf(start), xOf(end) - xOf(start)];
  const text = verdictsOf(hasFailed).find((each) => columns(each) * LETTER_WIDTH + 4 <= width);
  return svg("g", { class: "rl-app-test", "data-tone": hasFailed ? tone : OUTCOMES.acknowledged.tone, "data-failed": hasFailed ? "" : null },
    svg("rect", { x, y, width, height: STRIP_HEIGHT }),
    text ? svg("text", { x: x + width / 2, y: y + 14, "text-anchor": "middle" }, text) : null);
}

/**
 * @param {Frame[]} frames
 * @param {number} index of the frame that is shown
 * @param {import("./application-charts.js").Mark[]} marks in time order
 * @param {number} width
 * @param {number} origin the lab time from which the axis counts
 */
export function testStrips(frames, index, marks, width, origin) {
  const isNarrow = width < NARROW_WIDTH;
  const [left, right] = isNarrow ? [4, width - 4] : [NAME_WIDTH, width - RESULT_WIDTH];
  const [top, pitch] = isNarrow ? [33, 38] : [24, 26];
  const axis = { left, right, y: top + (TESTS.length - 1) * pitch + STRIP_HEIGHT + 12, start: frames[0].time, end: frames[frames.length - 1].time };
  const xOf = (/** @type {number} */ time) => left + ((time - axis.start) / (axis.end - axis.start || 1)) * (right - left);
  const { time: now, state } = frames[index];
  const placed = placeMarks(marks.filter(({ time }) => time >= axis.start && time <= now).map(({ time, label }) => ({ x: xOf(time), label })), left, right);
  const marksY = 12;
  const rows = TESTS.map(({ name, field, tone, problem }, at) => {
    const [y, count] = [top + at * pitch, state.tests?.[field] ?? 0];
    const [verdict, sign] = verdictsOf(count > 0);
    const textY = isNarrow ? y - 5 : y + 14;
    return {
      words: tr("{title}: {value}", { title: name, value: count ? `${verdict} (${problem(count)})` : verdict }),
      parts: [
        svg("text", { class: "rl-app-code rl-lane-halo", "data-tone": "ink", x: 0, y: textY }, name),
        svg("rect", { class: "rl-chart-track", x: left, y, width: right - left, height: STRIP_HEIGHT }),
        ...stretchesOf(frames.slice(0, index + 1), field).map((stretch) => stretchElement(stretch, tone, xOf, y)),
        note(isNarrow ? width : right + 10, textY, count ? `${sign} ${problem(count)}` : verdict, count ? tone : OUTCOMES.acknowledged.tone, isNarrow ? "end" : "start"),
      ],
    };
  });
  return {
    axis,
    height: axis.y + 24,
    description: joinList(rows.map(({ words }) => words), { conjunction: false }),
    parts: [
      // A phone has to fit the strips on one screen with the picture.
      ...(isNarrow ? [] : [svg("text", { class: "rl-chart-title", x: 0, y: marksY }, tr("The application's tests"))]),
      svg("path", { class: "rl-app-mark", d: placed.map(({ x }) => `M${x},${marksY + 3}V${axis.y}`).join("") }),
      ...placed.map(({ from, label }) => note(from, marksY, label, "ink")),
      ...rows.flatMap(({ parts }) => parts),
      svg("path", { class: "rl-axis", d: `M${left},${axis.y}H${right}` }),
      ...axisTicks(axis, origin),
    ],
  };
}
