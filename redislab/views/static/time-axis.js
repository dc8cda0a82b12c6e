// A view's one time axis, with the player's slider on it. It's a rail under the picture, unless the drawing has time
// running from left to right. Such a drawing, in an SVG whose units are CSS px, takes the slider:
//
//   canvas.append(...axisTicks(axis, player.origin));
//   sliderOf(stage)?.moveTo(canvas, axis);
//
// timeline.js and run-chart.js do that by themselves. Readers see seconds since `player.origin`, never lab times.

import { html, svg } from "./dom.js";
import { format, ticks } from "./format.js";
import { tr } from "./translate.js";

/** @typedef {{left: number, right: number, y: number, start: number, end: number}} Axis its ends in px, and in lab time */

const TICK_SPACING = 60;
const STEP_SPACING = 30;
const RAIL_HEIGHT = 36;

/** @type {WeakMap<Element, {player: import("./player.js").Player, moveTo: (canvas: Element, axis: Axis, hasRail?: boolean) => void}>} */
const sliders = new WeakMap();
export const sliderOf = (/** @type {Element} */ stage) => sliders.get(stage);

/** @type {(axis: Axis, origin: number, isSteps?: boolean) => SVGElement[]} Labeled ticks below an axis, counted from `origin`. */
export function axisTicks({ left, right, y, start, end }, origin, isSteps = false) {
  const count = Math.max(4, Math.floor((right - left) / (isSteps ? STEP_SPACING : TICK_SPACING)));
  const step = Math.max(ticks(end - start, count)[1] ?? 1, Number(isSteps));
  const parts = [];
  for (let value = Math.ceil(Math.max(start - origin, 0) / step) * step; origin + value <= end + step / 1000; value += step) {
    const x = left + ((origin + value - start) / (end - start || 1)) * (right - left);
    const label = isSteps ? String(value) : end - origin < 1 ? format.seconds(value) : `${Number(value.toFixed(3))} s`;
    const anchor = isSteps ? "middle" : x < 16 ? "start" : x > right - 16 ? "end" : "middle";
    parts.push(svg("path", { class: "rl-axis", d: `M${x},${y}v5` }), svg("text", { class: "rl-tick", x, y: y + 19, "text-anchor": anchor }, label));
  }
  return parts;
}

/**
 * @param {HTMLElement} stage
 * @param {import("./player.js").Player} player
 */
export function timeSlider(stage, player) {
  const input = html("input", {
    type: "range", step: "any", "aria-label": tr("Time"), class: "rl-slider",
    oninput() {
      const wanted = Number(input.value); // pausing redraws the slider
      player.pause();
      player.pickTime(wanted);
    },
    // The slider covers the drawing, and with it the tooltips.
    onpointermove(/** @type {PointerEvent} */ { clientX, clientY }) {
      input.title = document.elementsFromPoint(clientX, clientY)[1]?.closest("svg :has(> title)")?.querySelector("title")?.textContent ?? "";
    },
  });
  const track = html("div", { class: "rl-track" }, input);
  const rail = svg("svg", { class: "rl-rail", width: "100%", height: RAIL_HEIGHT, "aria-hidden": "true" });
  const element = html("div", { class: "rl-time" }, rail, track);

  const slider = {
    element, track, input, player,
    /** @type {(canvas: Element, axis: Axis, hasRail?: boolean) => void} A rail fills in for a drawing that has nothing there. */
    moveTo(canvas, { left, right, y, start, end }, hasRail = false) {
      if (canvas.nextElementSibling !== track) canvas.after(track);
      if (canvas !== rail) element.remove();
      track.classList.toggle("rl-has-rail", hasRail);
      Object.assign(track.style, { left: `${left}px`, width: `${right - left}px`, top: `${y - Number(canvas.getAttribute("height"))}px` });
      Object.assign(input, { min: start - player.zero, max: end - player.zero });
    },
    /** @param {number} width */
    drawRail(width) {
      if (!element.parentNode) return;
      const axis = { left: 4, right: Math.max(width, 240) - 4, y: 12, start: player.zero, end: player.zero + player.seconds };
      rail.replaceChildren(...axisTicks({ ...axis, y: 15 }, player.steps ? -1 : player.origin, player.steps));
      slider.moveTo(rail, axis, true);
    },
    show() {
      input.value = String(player.clock);
      track.style.setProperty("--rl-played", String((player.clock - Number(input.min)) / (Number(input.max) - Number(input.min) || 1)));
    },
  };
  sliders.set(stage, slider);
  return slider;
}
