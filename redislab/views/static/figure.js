// The frame of a figure that is not a network: a caption above one SVG drawing, and a legend below.
// It shares its colors, message marks and caption style with the network picture.

import { captionLine, setSize, svg, useStyle } from "./dom.js";
import { legend } from "./kit.js";
import { sliderOf } from "./time-axis.js";

useStyle("network.css");
useStyle("figure.css");

/**
 * @typedef {object} Drawing
 * @property {Element[]} parts an element with a `data-focus` key keeps the focus when it is redrawn
 * @property {number} height
 * @property {string} words the text alternative
 * @property {string} caption
 * @property {string} [verdict] "good" or "bad"
 * @property {[name: string, ...shapes: Element[]][]} [legend] an empty one keeps its line
 * @property {import("./time-axis.js").Axis} [axis] takes the player's slider
 */

/** @type {(d: string, tone: string, width?: number, isDashed?: boolean, ...children: any[]) => SVGElement} */
export const stroke = (d, tone, width = 1, isDashed = false, ...children) =>
  svg("path", { d, "stroke-dasharray": isDashed ? "4 4" : null, style: `fill: none; stroke: var(--rl-${tone}); stroke-width: ${width}` }, ...children);

/** @type {(x: number, y: number, degrees: number, tone: string) => SVGElement} Its tip is at x, y. At 0°, it points right. */
export const arrowHead = (x, y, degrees, tone) =>
  svg("path", { d: "M0,0l-9,-4v8z", transform: `translate(${x},${y}) rotate(${degrees})`, style: `fill: var(--rl-${tone})` });

/**
 * @param {HTMLElement} stage
 * @param {(frame: any, index: number, width: number) => Drawing} draw
 */
export function figure(stage, draw) {
  let width = 640;
  const setCaption = captionLine(stage);
  const picture = svg("svg", { height: 0, preserveAspectRatio: "xMidYMin" });
  const key = legend();
  stage.classList.add("rl-figure");
  stage.append(picture, key.element);
  return {
    picture,
    /** @type {(frame: any, index: number) => void} */
    show(frame, index) {
      const drawing = draw(frame, index, width);
      const focused = /** @type {SVGElement | null} */ (picture.querySelector(":focus"))?.dataset.focus;
      picture.replaceChildren(...drawing.parts);
      const controls = /** @type {SVGElement[]} */ ([...picture.querySelectorAll("[tabindex]")]);
      if (focused) controls.find((control) => control.dataset.focus === focused)?.focus({ preventScroll: true });
      // Screen readers can't reach a control inside an image.
      setSize(picture, width, drawing.height, { "aria-label": drawing.words, role: controls.length ? "group" : "img" });
      if (drawing.axis) sliderOf(stage)?.moveTo(picture, drawing.axis);
      setCaption(drawing.caption, drawing.verdict);
      key.show(drawing.legend ?? []);
      key.element.hidden = !drawing.legend;
    },
    /** @param {number} available */
    resize(available) { width = Math.max(available, 260); },
  };
}
