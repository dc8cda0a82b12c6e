// The drawing kit: the one way to measure text, to map a value or a time to a position, and to draw
// a value axis, a legend and a lane. Positions are CSS px in an SVG whose texts are 12 px high.
//
// Never guess a text's width from its letters; a test finds that. Show a counter, a lane or a legend's item only once
// it has something to say, but reserve its room from the start.

import { html, svg } from "./dom.js";
import { columns } from "./translate.js";

export const PLAIN = "12px system-ui, sans-serif";
export const BOLD = `600 ${PLAIN}`;
export const MONO = '12px ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace';

const LETTER_WIDTH = 6.5; // where there is no canvas

/** @type {CanvasRenderingContext2D | null | undefined} */
let ruler;

/**
 * Return a text's width. A canvas measures it, because measuring an element would force a layout.
 * @type {(text: string, font?: string) => number}
 */
export function textWidth(text, font = PLAIN) {
  ruler ??= globalThis.document?.createElement("canvas").getContext("2d");
  if (!ruler) return columns(text) * LETTER_WIDTH;
  ruler.font = font;
  return ruler.measureText(text).width;
}

/**
 * Return as much of a text as fits, and at least two letters.
 * @type {(text: string, room: number, font?: string) => string}
 */
export function fit(text, room, font) {
  const letters = [...text];
  if (letters.length <= 3 || textWidth(text, font) <= room) return text;
  // A value can be long, and no letter is narrower than 2 px.
  letters.splice(Math.max(Math.min(letters.length - 1, room / 2), 2));
  while (letters.length > 2 && textWidth(`${letters.join("")}…`, font) > room) letters.pop();
  return `${letters.join("")}…`;
}

/**
 * Return a function that maps a value or a time to a position. Values beyond an end get that end.
 * @type {(low: number, high: number, from: number, to: number) => (value: number) => number}
 */
export const scale = (low, high, from, to) => (value) =>
  from + Math.min(Math.max((value - low) / (high - low || 1), 0), 1) * (to - from);

/** @type {(x: number, y: number, text: string, tone?: string, anchor?: string) => SVGElement} */
export const note = (x, y, text, tone = "muted", anchor = "start") =>
  svg("text", { x, y, "data-tone": tone, "text-anchor": anchor }, text);

/**
 * Return a grid line for each value, with its label left of `left`.
 *
 * @param {number[]} values such as those of `ticks`
 * @param {(value: number) => number} yOf
 * @param {{left: number, right: number}} area
 * @param {(value: number) => string} formatValue
 */
export const valueAxis = (values, yOf, { left, right }, formatValue) =>
  values.flatMap((value) => [
    svg("path", { class: "rl-axis", d: `M${left},${yOf(value)}H${right}` }),
    note(left - 8, yOf(value) + 4, formatValue(value), "muted", "end"),
  ]);

/**
 * Return a legend's line. It keeps its height while it is empty, so that the picture doesn't jump.
 * An entry has a name, and the shapes of its sign, centered in a box of 16 px.
 *
 * @param {HTMLElement} [element]
 */
export function legend(element = html("p", { class: "rl-net-legend" })) {
  return {
    element,
    /** @param {[name: string, ...shapes: Element[]][]} entries only what the picture shows */
    show(entries) {
      const names = entries.map(([name]) => name).join();
      if (names === element.dataset.names) return;
      element.dataset.names = names;
      const box = { viewBox: "-8 -8 16 16", width: 14, height: 14, "aria-hidden": "true" };
      element.replaceChildren(
        ...entries.map(([name, ...shapes]) => html("span", {}, svg("svg", box, shapes), name)),
      );
    },
  };
}

/**
 * Return a lane: its name, a track from `left` to `right`, and what lies on that track.
 *
 * @param {{name: string, tone?: string, y: number, height: number}} row
 * @param {{left: number, right: number}} area
 * @param {...any} parts
 */
export const lane = ({ name, tone, y, height }, { left, right }, ...parts) =>
  svg(
    "g",
    { class: "rl-lane", "data-name": name },
    note(0, y + height / 2 + 4, fit(name, left - 2), tone),
    svg("rect", { class: "rl-strip-track", x: left, y, width: right - left, height }),
    ...parts,
  );
