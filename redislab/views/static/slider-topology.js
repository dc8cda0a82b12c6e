// The topology in a slider figure: nodes and their links, or a hash ring (`Network` and `Circle` in views/sliders.py).

import { html, svg } from "./dom.js";
import { legend } from "./kit.js";
import { GLYPHS, ROLE_TONES } from "./network-nodes.js";
import { joinList, joinSentences, tr } from "./translate.js";

const WIDTH_MAX = 520;
const NODE_RADIUS = 14;
const ROW_HEIGHT = 72;
const LINE_HEIGHT = 15;
const CRACK_STEP = 8;
const RING_RADIUS = 64;
const RING_SIZE = 156;

/**
 * @typedef {[name: string, role: keyof typeof GLYPHS, x: number, y: number, status: string, color: string | null]} Node
 * @typedef {[source: number, target: number, color: string, style: string]} Link
 * @typedef {{label: string, nodes: Node[], links: Link[], cut: number | null, box?: string}} Network
 * @typedef {{label: string, arcs: [number, number, string][], dots: [number, string][], legend: [string, string][]}} Circle
 */

/** @type {(network: Network, available: number) => Element} The top row has its labels above it, clear of the links. */
export function drawNetwork({ label, nodes, links, cut, box }, available) {
  const width = Math.min(available, WIDTH_MAX);
  const rows = Math.max(...nodes.map(([, , , y]) => y));
  const top = NODE_RADIUS + 6 + LINE_HEIGHT * (nodes.some(([, , , y, status]) => !y && status) ? 2 : 1);
  const height = top + rows * ROW_HEIGHT + NODE_RADIUS + 6 + (rows ? 2 * LINE_HEIGHT : 0) + (box ? LINE_HEIGHT + 6 : 0);
  const centers = nodes.map(([, , x, y]) => [x * width, top + y * ROW_HEIGHT]);
  const statuses = nodes.flatMap(([name, , , , text]) => (text ? [tr("{label}: {text}", { label: name, text })] : []));
  const words = joinSentences([label, joinList(statuses, { conjunction: false })]);
  return svg(
    "svg", { class: "rl-topology", viewBox: `0 0 ${width} ${height}`, width, height, role: "img", "aria-label": words },
    cut === null ? [] : partition(cut * width, width, height),
    box ? [svg("rect", { y: top + ROW_HEIGHT / 2, width, height: height - top - ROW_HEIGHT / 2, rx: 10 }), svg("text", { x: 10, y: height - 8 }, box)] : [],
    links.map(([source, target, color, style]) => link(centers[source], centers[target], color, style)),
    nodes.map((each, index) => node(each, centers[index])),
  );
}

/** @type {(circle: Circle) => Element} */
export function drawCircle({ label, arcs, dots, legend: entries }) {
  /** @type {(place: number) => number[]} */
  const point = (place) => [Math.sin(2 * Math.PI * place) * RING_RADIUS, -Math.cos(2 * Math.PI * place) * RING_RADIUS];
  /** @type {(arc: Circle["arcs"][0]) => string} Two halves, because one SVG arc can't be a full circle. */
  const outline = ([start, length]) => `M${[0, 0.5, 1].map((share) => point(start + share * length)).join(`A${RING_RADIUS},${RING_RADIUS} 0 0 1 `)}`;
  const colors = [...new Set(arcs.map(([, , color]) => color))];
  const { element, show } = legend();
  show(entries.map(([name, color]) => [name, svg("circle", { "data-color": color, r: 7 })]));
  return html(
    "div", { class: "rl-topology rl-circle" },
    svg(
      "svg", { viewBox: `${-RING_SIZE / 2} ${-RING_SIZE / 2} ${RING_SIZE} ${RING_SIZE}`, width: RING_SIZE, height: RING_SIZE, "aria-hidden": "true" },
      svg("circle", { class: "rl-circle-track", r: RING_RADIUS }),
      colors.map((color) => svg("path", { "data-color": color, d: arcs.filter((arc) => arc[2] === color).map(outline).join("") })),
      dots.map(([place, color]) => svg("circle", { "data-color": color, r: 4.5, transform: `translate(${point(place)})` })),
    ),
    html("div", {}, label, element),
  );
}

/** @type {(x: number, width: number, height: number) => Element[]} */
function partition(x, width, height) {
  const zigzag = Array.from({ length: Math.floor(height / CRACK_STEP) + 1 }, (_, step) => [x + (step % 2 ? 3 : -3), step * CRACK_STEP]);
  return [
    svg("rect", { width: x - 5, height, rx: 10 }), svg("rect", { x: x + 5, width: width - x - 5, height, rx: 10 }),
    svg("path", { "data-color": "red", d: `M${zigzag.join("L")}` }),
  ];
}

/** @type {(from: number[], to: number[], color: string, style: string) => Element} */
function link([x, y], [toX, toY], color, style) {
  const gap = NODE_RADIUS + 3;
  const end = Math.hypot(toX - x, toY - y) - gap;
  const middle = (gap + end) / 2;
  const d = style === "broken"
    ? `M${gap},0H${middle - 8}M${middle + 8},0H${end}M${middle - 3.5},-3.5l7,7m0,-7l-7,7`
    : `M${gap},0H${end}${style === "arrow" ? "m-7,-4l7,4l-7,4" : ""}`;
  return svg("path", { d, "data-color": color, transform: `translate(${x},${y}) rotate(${(Math.atan2(toY - y, toX - x) * 180) / Math.PI})` });
}

/** @type {(node: Node, center: number[]) => Element} */
function node([name, role, , row, status, color], center) {
  const lines = status ? [name, status] : [name];
  const baseline = row ? NODE_RADIUS + LINE_HEIGHT : -NODE_RADIUS - 6 - (lines.length - 1) * LINE_HEIGHT;
  return svg(
    "g", { "data-role": role, "data-color": color ?? ROLE_TONES[role], transform: `translate(${center})` },
    svg("circle", { r: NODE_RADIUS }), svg("path", { d: GLYPHS[role], transform: "scale(0.72)" }),
    lines.map((text, line) => svg("text", { class: "rl-halo", y: baseline + line * LINE_HEIGHT, "text-anchor": "middle" }, text)),
  );
}
