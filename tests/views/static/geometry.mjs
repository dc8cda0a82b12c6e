// Measures what a view has drawn, on any page.

import assert from "node:assert/strict";

/** @typedef {(...given: any[]) => any} Helper */

/** @type {(root: any, selector: string) => any[]} */
export const within = (root, selector) => [...root.querySelectorAll(selector)];
/** @type {(element: any, name?: string) => number[]} */
export const numbersIn = (element, name = "d") =>
  (element.getAttribute(name)?.match(/-?[\d.]+(e-?\d+)?/g) ?? []).map(Number);
/** @type {Helper} */
export const assertNear = (actual, expected, tolerance = 0.5) =>
  assert.ok(Math.abs(actual - expected) <= tolerance, `${actual} is not near ${expected}`);
/** @type {(...values: number[]) => void} */
export const assertRising = (...values) =>
  assert.ok(
    values.every((value, at) => !at || value > values[at - 1]),
    `not rising: ${values}`,
  );

const LETTER_WIDTH_MIN = 5.2; // px; there is no font here, so texts count as narrow as they can be

/** @type {(element: any) => Record<string, number>} The box of a rectangle, circle or text, in its picture. */
export function boxOf(element) {
  const number = (/** @type {string} */ name) => Number(element.getAttribute(name));
  let [left, top, width, height] = [number("x"), number("y"), number("width"), number("height")];
  if (element.localName === "circle")
    [left, top, width, height] = [
      number("cx") - number("r"),
      number("cy") - number("r"),
      2 * number("r"),
      2 * number("r"),
    ];
  if (element.localName === "text") {
    [top, width, height] = [top - 8, element.textContent.length * LETTER_WIDTH_MIN, 8];
    left -=
      (width *
        Math.max(["start", "middle", "end"].indexOf(element.getAttribute("text-anchor")), 0)) /
      2;
  }
  for (let part = element; part && part.localName !== "svg"; part = part.parentNode) {
    const [dx = 0, dy = 0] = part.getAttribute("transform")?.startsWith("translate")
      ? numbersIn(part, "transform")
      : [];
    [left, top] = [left + dx, top + dy];
  }
  return {
    left,
    top,
    width,
    height,
    right: left + width,
    bottom: top + height,
    x: left + width / 2,
    y: top + height / 2,
  };
}

/** @type {Helper} Asserts that a picture's shapes and texts are inside it, and that no two texts overlap. */
export function assertLegible(picture) {
  const [, , width, height] = numbersIn(picture, "viewBox");
  const parts = within(picture, "text, rect, circle")
    .filter((part) => part.localName !== "text" || part.textContent)
    .map((part) => ({ part, box: boxOf(part) }));
  for (const { part, box } of parts) {
    assert.ok(
      box.left >= -1 && box.top >= -1 && box.right <= width + 1 && box.bottom <= height + 1,
      `outside ${width} × ${height}: ${part.outerHTML}`,
    );
  }
  const texts = parts.filter(({ part }) => part.localName === "text");
  texts.forEach(({ part, box }, at) => {
    const other = texts
      .slice(0, at)
      .find(
        ({ box: it }) =>
          box.left < it.right && it.left < box.right && box.top < it.bottom && it.top < box.bottom,
      );
    assert.ok(!other, `"${part.textContent}" covers "${other?.part.textContent}" at ${width} px`);
  });
}
