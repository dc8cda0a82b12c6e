// Elements, stylesheets and sizes for the views.

const SVG = "http://www.w3.org/2000/svg";

/** @type {Set<string>} The stylesheets of the modules imported so far, which `mount` adds to the page. */
export const stylesheets = new Set();

/** @param {string} name A stylesheet that the calling module needs. Write it as a literal, which assets.py looks for. */
export function useStyle(name) {
  stylesheets.add(name);
}

/** @type {<Made extends Element>(element: Made, attributes: object | undefined, children: any[]) => Made} */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
  return element;
}

/** @type {(tag: string, attributes?: object, ...children: any[]) => SVGElement} */
export function svg(tag, attributes, ...children) {
  return fill(document.createElementNS(SVG, tag), attributes, children);
}

/** @type {<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, attributes?: object, ...children: any[]) => HTMLElementTagNameMap[Tag]} */
export function html(tag, attributes, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/**
 * Leaves a selection alone if nothing changes. It keeps the text node, because adding or removing any node makes the
 * browser check the page's `:has()` rules again, which takes longer than drawing a frame.
 *
 * @type {(element: Element, text: string) => void}
 */
export function setText(element, text) {
  if (element.textContent === text) return;
  const { firstChild } = element;
  if (text && firstChild?.nodeName === "#text" && firstChild === element.lastChild) firstChild.nodeValue = text;
  else element.textContent = text;
}

/** @type {(elements: Iterable<Element>) => string} */
const shapeOf = (elements) => [...elements].map((each) => `${each.nodeName} ${each.getAttributeNames()} (${shapeOf(each.children)})`).join();

/** @type {(shown: Element, drawn: Element) => void} */
function copyInto(shown, drawn) {
  for (const name of drawn.getAttributeNames()) {
    const value = drawn.getAttribute(name) ?? "";
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  }
  if (!drawn.children.length) setText(shown, drawn.textContent ?? "");
  [...drawn.children].forEach((child, at) => copyInto(shown.children[at], child));
}

/**
 * Like `replaceChildren`, for what is drawn on every animation frame. If only attributes and words differ, the old
 * elements stay, for the reason given at `setText`. So the parts must have no listeners, and no text beside an element.
 *
 * @type {(parent: Element, parts: Element[]) => void}
 */
export function redraw(parent, parts) {
  if (shapeOf(parent.children) !== shapeOf(parts)) parent.replaceChildren(...parts);
  else parts.forEach((part, at) => copyInto(parent.children[at], part));
}

/** @type {(canvas: Element, width: number, height: number, others?: Record<string, string>) => void} Make an SVG's units CSS px. */
export function setSize(canvas, width, height, others = {}) {
  for (const [name, value] of Object.entries({ viewBox: `0 0 ${width} ${height}`, width, height, ...others })) {
    if (canvas.getAttribute(name) !== String(value)) canvas.setAttribute(name, String(value));
  }
}

/** @type {(activate: () => void) => object} The handlers that make a part of a drawing act as a button. */
export const onActivate = (activate) => ({
  onclick: activate,
  onkeydown(/** @type {KeyboardEvent} */ event) {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    event.stopPropagation(); // the player uses the same keys
    activate();
  },
});

/** @type {(stage: HTMLElement) => (text: string, verdict?: string) => void} For views without a network picture. */
export function captionLine(stage) {
  const element = html("p", { class: "rl-caption rl-net-caption", role: "status", hidden: true });
  stage.append(element);
  return (text, verdict = "") => {
    element.hidden = !text;
    setText(element, text);
    element.dataset.verdict = verdict;
  };
}

/**
 * Keep a drawing's width in CSS px, and pass it on to its parts. A kind returns this `resize` from `mount`.
 * @param {{resize(width: number): void}[]} parts
 */
export function drawingSize(...parts) {
  const size = {
    width: 640,
    resize(/** @type {number} */ available) {
      size.width = Math.max(available, 240);
      for (const part of parts) part.resize(size.width);
    },
  };
  return size;
}
