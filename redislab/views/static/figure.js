// The frame of a figure that is not a network: a caption above one SVG drawing, and a legend below.
// It shares its colors, message marks and caption style with the network picture.

import { html, svg, useStyle } from "./dom.js";

useStyle("network.css");
useStyle("figure.css");

/**
 * @typedef {object} Drawing
 * @property {Element[]} parts an element with a `data-focus` key keeps the focus when it is redrawn
 * @property {number} height
 * @property {string} words the text alternative
 * @property {string} caption
 * @property {string} [verdict] "good" or "bad"
 * @property {(Node | string)[]} [legend]
 */

export function figureCaption() {
  const element = html("p", { class: "rl-caption rl-net-caption", "aria-live": "polite", hidden: true });
  return {
    element,
    /** @type {(text: string, verdict?: string) => void} */
    set(text, verdict = "") {
      if (element.textContent !== text) element.textContent = text;
      element.dataset.verdict = verdict;
      element.hidden = !text;
    },
  };
}

/**
 * @param {HTMLElement} stage
 * @param {(frame: any, index: number, width: number) => Drawing} draw
 */
export function figure(stage, draw) {
  let width = 640;
  const caption = figureCaption();
  const picture = svg("svg", { height: 0, preserveAspectRatio: "xMidYMin" });
  const legend = html("p", { class: "rl-net-legend", hidden: true });
  stage.classList.add("rl-figure");
  stage.append(caption.element, picture, legend);
  return {
    picture,
    /** @type {(frame: any, index: number) => void} */
    show(frame, index) {
      const drawing = draw(frame, index, width);
      const focused = /** @type {SVGElement | null} */ (picture.querySelector(":focus"))?.dataset.focus;
      picture.replaceChildren(...drawing.parts);
      const controls = /** @type {SVGElement[]} */ ([...picture.querySelectorAll("[tabindex]")]);
      if (focused) controls.find((control) => control.dataset.focus === focused)?.focus({ preventScroll: true });
      const attributes = {
        viewBox: `0 0 ${width} ${drawing.height}`, width, height: drawing.height, "aria-label": drawing.words,
        role: controls.length ? "group" : "img", // screen readers can't reach a control inside an image
      };
      for (const [name, value] of Object.entries(attributes)) picture.setAttribute(name, String(value));
      caption.set(drawing.caption, drawing.verdict);
      legend.replaceChildren(...drawing.legend ?? []);
      legend.hidden = !drawing.legend;
    },
    /** @param {number} available */
    resize(available) { width = Math.max(available, 260); },
  };
}

/** @type {(text: string, ...shapes: Element[]) => HTMLElement} The shapes are centered in a 16 px box. */
export const legendEntry = (text, ...shapes) =>
  html("span", {}, svg("svg", { viewBox: "-8 -8 16 16", width: 16, height: 16, "aria-hidden": "true" }, shapes), text);
