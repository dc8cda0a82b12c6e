// Two tests under the application picture (kind-application.js), in place of its dashboard. Each is a strip on
// the time axis, which says whether its assertion held for the second of traffic up to that moment.

import { markParts } from "./application-charts.js";
import { svg } from "./dom.js";
import { BOLD, scale, textWidth } from "./kit.js";
import { OUTCOMES } from "./signs.js";
import { axisTicks } from "./time-axis.js";
import { joinList, tr, trc, trNoop } from "./translate.js";

/**
 * @typedef {import("./run-chart.js").Frame} Frame
 * @typedef {{failures: number, stale_reads: number}} Violations a frame's `tests`: the counts of its last second
 * @typedef {{start: number, end: number, count: number}} Stretch `count` is that of its worst second
 */

const STRIP_HEIGHT = 22;
const PITCH = 40;

/** @type {{name: string, field: keyof Violations, tone: string, problem: string}[]} */
const TESTS = [
  { name: "test_no_request_fails", field: "failures", tone: OUTCOMES.failed.tone, problem: trNoop("fails: up to {count} errors/s") },
  { name: "test_no_stale_read", field: "stale_reads", tone: OUTCOMES.stale.tone, problem: trNoop("fails: up to {count} stale reads/s") },
];

/** @type {(frames: Frame[], field: keyof Violations) => Stretch[]} A frame's result holds until the next frame. */
function stretchesOf(frames, field) {
  /** @type {Stretch[]} */
  const stretches = [];
  frames.forEach(({ time, state: { tests } }, at) => {
    if (!tests) return;
    const [last, end, count] = [stretches.at(-1), frames[at + 1]?.time ?? time, tests[field]];
    if (last && !last.count === !count) Object.assign(last, { end, count: Math.max(last.count, count) });
    else stretches.push({ start: time, end, count });
  });
  return stretches;
}

/** @type {(count: number | undefined, problem: string) => string[]} From the longest to the shortest. */
const verdictsOf = (count, problem) => (count ? [`✗ ${tr(problem, { count })}`, `✗ ${trc("test", "fails")}`, "✗"] : [`✓ ${trc("test", "passes")}`, "✓"]);

/**
 * @param {Frame[]} frames
 * @param {number} index of the frame that is shown
 * @param {import("./application-charts.js").Mark[]} marks in time order
 * @param {number} width
 * @param {number} origin the lab time from which the axis counts
 */
export function testStrips(frames, index, marks, width, origin) {
  const axis = { left: 4, right: width - 4, y: TESTS.length * PITCH + 22, start: frames[0].time, end: frames[frames.length - 1].time };
  const xOf = scale(axis.start, axis.end, axis.left, axis.right);
  const rows = TESTS.map(({ name, field, tone, problem }, at) => {
    const [y, stretches] = [32 + at * PITCH, stretchesOf(frames.slice(0, index + 1), field)];
    return {
      words: tr("{title}: {value}", { title: name, value: verdictsOf(stretches.at(-1)?.count, problem)[0] }),
      parts: [
        svg("text", { class: "rl-app-code rl-lane-halo", "data-tone": "ink", x: axis.left, y: y - 6 }, name),
        svg("rect", { class: "rl-chart-track", x: axis.left, y, width: axis.right - axis.left, height: STRIP_HEIGHT }),
        ...stretches.map(({ start, end, count }) => {
          const [x, size] = [xOf(start), xOf(end) - xOf(start)];
          const text = verdictsOf(count, problem).find((each) => textWidth(each, BOLD) + 4 <= size);
          return svg("g", { class: "rl-app-test", "data-tone": count ? tone : OUTCOMES.acknowledged.tone, "data-failed": count ? "" : null },
            svg("rect", { class: "rl-app-command", x, y, width: size, height: STRIP_HEIGHT }),
            svg("text", { x: x + size / 2, y: y + 15, "text-anchor": "middle" }, text));
        }),
      ],
    };
  });
  return {
    axis,
    height: axis.y + 24,
    description: joinList(rows.map(({ words }) => words), { conjunction: false }),
    parts: [
      ...markParts(marks, xOf, { ...axis, now: frames[index].time, top: 15, bottom: axis.y, y: 12 }),
      ...rows.flatMap(({ parts }) => parts),
      ...axisTicks(axis, origin),
    ],
  };
}
