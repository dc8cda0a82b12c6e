// Line charts over the time of a run, drawn only up to the frame that is shown. Their scales cover
// the whole run, so that nothing moves during a replay. The widest chart of a canvas takes the player's slider.
//
//   const canvas = chartCanvas(stage);
//   canvas.draw(width, height, description, runChart({frames, index, box, title, series, formatValue}));

import { html, setSize, svg, useStyle } from "./dom.js";
import { ticks } from "./format.js";
import { BOLD, note, scale, textWidth, valueAxis } from "./kit.js";
import { axisTicks, sliderOf } from "./time-axis.js";
import { tr } from "./translate.js";

useStyle("network.css");
useStyle("run-chart.css");

/**
 * @typedef {{time: number, state: any}} Frame
 * @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent
 * @typedef {{frames: Frame[], events: LabEvent[], meta: Record<string, any>}} Recording
 * @typedef {{time: number, label: string, tone: string}} Mark
 *
 * @typedef {object} Series
 * @property {string} name for the legend; "" leaves it out
 * @property {string} tone
 * @property {(state: any) => number | null} valueOf null leaves a gap
 * @property {boolean} [isDashed]
 *
 * @typedef {object} Chart
 * @property {Frame[]} frames
 * @property {number} index of the frame that is shown
 * @property {import("./network-layout.js").Box} box
 * @property {string} title
 * @property {Series[]} series
 * @property {(value: number) => string} formatValue
 * @property {number} [base] 2 for an axis of bytes
 * @property {number} [top] the least value at the top of the axis
 * @property {boolean} [isStepped] whether a value holds until the next frame
 * @property {boolean} [isRate] whether a value describes the time since the previous frame
 * @property {Mark[]} [marks] in time order
 */

const LINE_HEIGHT = 16;
export const AXIS_WIDTH = 56;

/** @type {WeakMap<SVGElement, import("./time-axis.js").Axis>} By the title of their chart. */
const axes = new WeakMap();

/** @type {(d: string, tone: string, isDashed?: boolean) => SVGElement} */
const line = (d, tone, isDashed) => svg("path", { class: "rl-chart-line", d, "data-tone": tone, "stroke-dasharray": isDashed && "4 3" });

/** @type {(chart: Chart) => {parts: SVGElement[], bottom: number}} The title and the legend, which wraps. */
function heading({ box, title, series }) {
  const parts = [svg("text", { x: box.x, y: box.y + 12, class: "rl-chart-title" }, title)];
  let [x, y] = [box.x + textWidth(title, BOLD) + 26, box.y + 12];
  for (const { name, tone, isDashed } of series.filter((each) => each.name)) {
    const size = 18 + textWidth(name);
    if (x + size > box.x + box.width) [x, y] = [box.x, y + LINE_HEIGHT];
    parts.push(line(`M${x},${y - 4}h14`, tone, isDashed), note(x + 18, y, name, tone));
    x += size + 14;
  }
  return { parts, bottom: y + 4 };
}

/** @type {(chart: Chart) => SVGElement[]} */
export function runChart(chart) {
  const { frames, index, box, series, formatValue, marks = [] } = chart;
  const { parts, bottom: headingBottom } = heading(chart);
  const [left, right] = [box.x + AXIS_WIDTH, box.x + box.width - 6];
  const [ceiling, floor] = [headingBottom + (chart.marks ? LINE_HEIGHT + 2 : 8), box.y + box.height - 20];
  const [start, end, now] = [frames[0].time, frames[frames.length - 1].time, frames[index].time];
  const top = Math.max(chart.top ?? 2, ...series.flatMap(({ valueOf }) => frames.map(({ state }) => valueOf(state) ?? 0)));
  const [xOf, yOf] = [scale(start, end, left, right), scale(0, top, floor, ceiling)];
  const axis = { left, right, y: floor, start, end };
  axes.set(parts[0], axis);
  parts.push(...valueAxis(ticks(top, 2, chart.base), yOf, axis, formatValue), ...axisTicks(axis, start));
  // Of labels that would overlap, the newest stays, since it answers the reader's last action.
  let labelsStart = Infinity;
  for (const { time, label, tone } of marks.filter((mark) => mark.time <= now).reverse()) {
    const [x, size] = [xOf(time), textWidth(label)];
    parts.push(svg("path", { class: "rl-chart-mark", d: `M${x},${ceiling - 2}V${floor}`, "data-tone": tone }, svg("title", {}, label)));
    const from = Math.min(x - size / 2, right - size);
    if (from + size > labelsStart) continue;
    parts.push(note(from + size / 2, ceiling - 6, label, tone, "middle"));
    labelsStart = from - 2;
  }
  for (const { valueOf, tone, isDashed } of series) {
    const values = frames.slice(0, index + 1).map(({ state }) => valueOf(state));
    const d = values.map((value, at) => {
      if (value === null) return "";
      const [x, y] = [xOf(frames[at].time).toFixed(1), yOf(value).toFixed(1)];
      if ((values[at - 1] ?? null) === null) return `M${x},${y}`;
      if (chart.isRate) return `V${y}H${x}`;
      return chart.isStepped ? `H${x}V${y}` : `L${x},${y}`;
    }).join("");
    parts.push(line(d, tone, isDashed));
    const latest = values[index];
    if (latest !== null && !isDashed) parts.push(svg("circle", { cx: xOf(now), cy: yOf(latest), r: 3, "data-tone": tone }));
  }
  return parts;
}

/** @param {HTMLElement} stage */
export function chartCanvas(stage) {
  const element = svg("svg", { class: "rl-chart", role: "img" });
  const empty = html("p", { class: "rl-quiet" }, tr("Nothing recorded yet."));
  stage.append(empty);
  /** @type {unknown[]} */
  let drawn = [];
  return {
    empty,
    /** Return whether the inputs differ from the last call's. A player redraws far more often than they change. */
    isOutdated(/** @type {unknown[]} */ ...inputs) {
      const before = drawn;
      drawn = inputs;
      return inputs.some((input, at) => input !== before[at]);
    },
    /** @type {(width: number, height: number, description: string, parts: (SVGElement | null)[]) => void} */
    draw(width, height, description, parts) {
      if (empty.parentNode) empty.replaceWith(element);
      setSize(element, width, height, { "aria-label": description });
      element.replaceChildren(...parts.filter((part) => part !== null));
      const axis = parts.flatMap((part) => (part && axes.get(part)) ?? []).sort((a, b) => (a.right - a.left) - (b.right - b.left)).at(-1);
      if (axis) sliderOf(stage)?.moveTo(element, axis);
    },
  };
}
