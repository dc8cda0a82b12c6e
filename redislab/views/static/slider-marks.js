// The picture of a slider figure: its topology, a chart of its curves, and a row for each bar, set of ticks or boxes.
// The scales cover all outcomes, so a mark moves only when its value does.

import { html, svg } from "./dom.js";
import { format, path, ticks } from "./format.js";
import { legend, note, scale, valueAxis } from "./kit.js";
import { drawSkipList } from "./slider-skip-list.js";
import { drawCircle, drawNetwork } from "./slider-topology.js";
import { columns, joinList, tr } from "./translate.js";

const CHART_HEIGHT = 190;
const MARGIN = { left: 48, right: 16, top: 24, bottom: 38 };
const TICK_SPACING = 70;

/**
 * @typedef {Fields & import("./slider-topology.js").Network & import("./slider-topology.js").Circle & import("./slider-skip-list.js").SkipList} Mark
 * @typedef {object} Fields what `_plain_mark` in views/sliders.py returns; the fields depend on the kind
 * @property {"bar" | "ticks" | "boxes" | "curve" | "limit" | "network" | "circle" | "skiplist"} kind
 * @property {string} label
 * @property {string} text
 * @property {string} color
 * @property {number} value
 * @property {number} start
 * @property {[number, string][]} ticks
 * @property {[string, string][]} boxes
 * @property {number[][]} points
 * @property {number[] | null} dot
 */

/** @type {(marks: Mark[], kind: string) => Mark[]} */
const ofKind = (marks, kind) => marks.filter((mark) => mark.kind === kind);
/** @type {(values: number[]) => number} */
const largest = (values) => values.reduce((a, b) => Math.max(a, b), -Infinity);
/** @type {(mark: Mark | undefined) => boolean} */
const isOnTrack = (mark) => mark?.kind === "bar" || mark?.kind === "ticks";

/** @type {(length: number) => number[]} Long numbers need more room. */
const scaleTicks = (length) => ticks(length, length < 1e4 ? 8 : 5);

/** @param {Mark[]} marks those of all outcomes */
function scalesOf(marks) {
  const points = ofKind(marks, "curve").flatMap((curve) => (curve.dot ? [...curve.points, curve.dot] : curve.points));
  const limits = ofKind(marks, "limit").map(({ value }) => value);
  const ends = ofKind(marks, "bar").map(({ start, value }) => start + value);
  const moments = ofKind(marks, "ticks").flatMap(({ ticks }) => ticks.map(([value]) => value));
  return {
    hasChart: points.length > 0,
    length: largest([0, ...ends, ...moments, ...(points.length ? [] : limits)]) || 1,
    left: -largest(points.map(([x]) => -x)),
    right: largest(points.map(([x]) => x)),
    top: largest([0, ...points.map(([, y]) => y), ...limits]) || 1,
  };
}

/** @type {(marks: Mark[], scales: ReturnType<typeof scalesOf>, titles: {x: string, y: string}, width: number) => Element} */
function chart(marks, { left, right, top }, titles, width) {
  const floor = CHART_HEIGHT - MARGIN.bottom;
  const area = { left: MARGIN.left, right: width - MARGIN.right };
  const toX = scale(left, right, area.left, area.right);
  const toY = scale(0, top, floor, MARGIN.top);
  const number = (/** @type {number} */ value) => (value < 0 ? `−${format.count(-value)}` : format.count(value));
  const step = ticks(right - left, Math.max(3, Math.floor((area.right - area.left) / TICK_SPACING)))[1] ?? 1;
  const xTicks = [];
  for (let at = Math.ceil(left / step); at * step <= right + step / 1000; at += 1) xTicks.push(at * step);
  const curves = ofKind(marks, "curve");
  const names = joinList(curves.map(({ label }) => label), { conjunction: false });
  const words = tr("Chart of {y} by {x}: {curves}", { y: titles.y, x: titles.x, curves: names });
  return svg(
    "svg", { viewBox: `0 0 ${width} ${CHART_HEIGHT}`, width, height: CHART_HEIGHT, role: "img", "aria-label": words },
    valueAxis(ticks(top, 4), toY, area, number),
    xTicks.map((x) => note(toX(x), floor + 16, number(x), "muted", "middle")),
    note(0, 11, titles.y), note((area.left + area.right) / 2, CHART_HEIGHT - 5, titles.x, "muted", "middle"),
    ofKind(marks, "limit").map(({ value }) => svg("path", { class: "rl-threshold", d: `M${area.left},${toY(value)}H${area.right}` })),
    curves.map(({ points, color, dot }) => svg(
      "g", { "data-color": color },
      svg("path", { class: "rl-curve", d: path(points.map(([x, y]) => [toX(x), toY(y)])) }),
      dot && svg("circle", { cx: toX(dot[0]), cy: toY(dot[1]), r: 5 }),
    )),
  );
}

/** @type {(mark: Mark, limits: Mark[], length: number) => Element} */
function row(mark, limits, length) {
  const share = (/** @type {number} */ value) => `${scale(0, length, 0, 100)(value)}%`;
  const parts = mark.kind === "boxes"
    ? mark.boxes.map(([text, color]) => html("span", { "data-color": color }, text || null))
    : [
      mark.value ? html("i", { "data-color": mark.color, style: `left:${share(mark.start)};width:${share(mark.value)}` }) : null,
      ...(mark.ticks ?? []).map(([value, color]) => html("i", { "data-color": color, style: `left:${share(value)}` })),
      ...limits.map(({ value }) => html("u", { style: `left:${share(value)}` })),
    ];
  return html(
    "div", { class: "rl-mark" },
    html("span", {}, mark.label), html("div", { class: `rl-mark-${mark.kind}` }, parts), html("b", {}, mark.text),
  );
}

/** @type {(length: number, unit: string) => Element} Round values along the tracks above it. A short unit follows the last. */
function scaleRow(length, unit) {
  const [values, isShort] = [scaleTicks(length), columns(unit) <= 2];
  const number = (/** @type {number} */ value) => value.toLocaleString("en-US", { maximumSignificantDigits: 4 });
  const withUnit = (/** @type {number} */ value) => `${number(value)}${unit.startsWith("%") ? "" : " "}${unit}`.trim();
  const labels = values.map((value) => html("span", { style: `--rl-at:${value / length}` }, html("span", {}, (isShort && value === values.at(-1) ? withUnit : number)(value))));
  const words = tr("Scale from 0 to {end}", { end: withUnit(length) });
  return html("div", { class: "rl-mark rl-scale", role: "img", "aria-label": words }, html("div", {}, labels), isShort ? null : html("span", {}, unit));
}

/** @type {(marks: Mark[]) => Element[]} The legend of the curves, the limits and the ticks, if there are any. */
function legendOf(marks) {
  /** @type {(name: string, color: string, d: string, look?: string) => [string, Element]} */
  const entry = (name, color, d, look = "rl-curve") => [name, svg("path", { class: look, "data-color": color, d })];
  /** @type {Record<string, string>} As in the rows, a teal tick is short and a gray one is dotted. */
  const strokes = { teal: "M0,-3v6", gray: "M0,-8v4m0,2v4m0,2v4" };
  const { element, show } = legend();
  show([
    ...ofKind(marks, "curve").map(({ label, color }) => entry(label, color, "M-8,0h16")),
    ...ofKind(marks, "limit").map(({ label, color }) => entry(label, color, "M-7,0h14", "rl-threshold")),
    ...ofKind(marks, "ticks").flatMap((mark) => mark.legend ?? []).map(([name, color]) => entry(name, color, strokes[color] ?? "M0,-8v16")),
  ]);
  return element.firstChild ? [element] : [];
}

/**
 * @param {Mark[][]} outcomes the marks of each outcome
 * @param {{x: string, y: string, unit?: string}} titles
 */
export function markPicture(outcomes, titles) {
  const scales = scalesOf(outcomes.flat());
  const element = html("div", { class: "rl-picture", style: `--rl-step:${(100 * scaleTicks(scales.length)[1]) / scales.length}%` });
  const rowsOf = (/** @type {Mark[]} */ marks) => marks.filter((mark) => isOnTrack(mark) || mark.kind === "boxes");
  for (const field of /** @type {const} */ (["label", "text"])) { // the columns keep their widths during a drag
    element.style.setProperty(`--rl-${field}-letters`, String(largest([0, ...rowsOf(outcomes.flat()).map((mark) => columns(mark[field]))])));
  }
  let width = 0;

  /** @type {(marks: Mark[]) => Element[]} */
  function partsOf(marks) {
    const rows = rowsOf(marks).flatMap((mark, at, all) => [
      row(mark, scales.hasChart ? [] : ofKind(marks, "limit"), scales.length),
      ...(isOnTrack(mark) && !isOnTrack(all[at + 1]) ? [scaleRow(scales.length, titles.unit ?? "")] : []),
    ]);
    const topology = [
      ...ofKind(marks, "network").map((mark) => drawNetwork(mark, width)), ...ofKind(marks, "circle").map(drawCircle),
      ...ofKind(marks, "skiplist").map((mark) => drawSkipList(mark, width)),
    ];
    return scales.hasChart ? [...topology, chart(marks, scales, titles, width), ...legendOf(marks), ...rows] : [...topology, ...rows, ...legendOf(marks)];
  }

  return {
    element,
    /** @param {Mark[]} marks */
    show(marks) { element.replaceChildren(...partsOf(marks)); },
    /** @param {number} available */
    resize(available) {
      width = Math.max(available, 260);
      // Rows wrap, so reserve the height of the tallest outcome. One layout measures them all.
      const trials = outcomes.map((marks) => html("div", { class: "rl-trial" }, partsOf(marks)));
      element.replaceChildren(...trials);
      element.style.setProperty("--rl-tallest", `${largest(trials.map((trial) => trial.getBoundingClientRect().height))}px`);
      element.replaceChildren();
    },
  };
}
