// Keeps the links and messages of a network picture (network.js) off its labels. It needs no DOM.
//
//   clearBend(from, to, bend, scene) -> the nearest bend with which a route avoids labels and other nodes

import { routeBetween } from "./network-nodes.js";

/**
 * @typedef {import("./network-nodes.js").Point} Point
 * @typedef {import("./network-layout.js").Box} Box
 * @typedef {{labels: Box[], nodes: Point[], width: number, height: number}} Scene what a curve has to avoid, and to stay within
 */

const NODE_RADIUS = 26; // with its timer
const LABEL_MARGIN = 8; // so that a message beside the curve stays clear too
const SAMPLE_PITCH = 7;
const END_SAMPLES = 4; // a link can't help starting close to its own node's label
// A curve takes a detour of d px only if that saves more than d times DETOUR_COST.
const COSTS = { label: 10, margin: 3, node: 5, outside: 10 };
const DETOUR_COST = 0.12;
/** How far a curve's middle may move sideways in px, and along it as a share of its length. */
const DETOURS = [8, 16, 24, 32, 42, 54, 68, 84, 100].flatMap((px) => [0, -0.15, 0.15].flatMap((along) => [[px, along], [-px, along]]));

/** @type {(box: Box, point: Point, margin: number) => boolean} */
export const contains = (box, { x, y }, margin) =>
  x > box.x - margin && x < box.x + box.width + margin && y > box.y - margin && y < box.y + box.height + margin;

/** @type {(point: Point, scene: Scene, margin: number) => number} */
function costAt(point, { labels, nodes, width, height }, margin) {
  if (!contains({ x: 0, y: 0, width, height }, point, -LABEL_MARGIN)) return COSTS.outside;
  const near = labels.filter((box) => contains(box, point, margin));
  if (near.some((box) => contains(box, point, 0))) return COSTS.label;
  if (nodes.some(({ x, y }) => (x - point.x) ** 2 + (y - point.y) ** 2 < NODE_RADIUS ** 2)) return COSTS.node;
  return near.length ? COSTS.margin : 0;
}

/**
 * In a crowded picture, no curve may be clear. The best one then passes behind a label.
 *
 * @type {(from: Point, to: Point, bend: number, scene: Scene) => Point}
 */
export function clearBend(from, to, bend, scene) {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy) || 1;
  const samples = Math.ceil(length / SAMPLE_PITCH);
  const others = { ...scene, nodes: scene.nodes.filter((node) => node !== from && node !== to) };
  let best = { pull: { x: 0, y: bend }, cost: Infinity };
  for (const [px, along] of [[0, 0], ...DETOURS]) {
    const pull = { x: along * dx - (px * dy) / length, y: bend + along * dy + (px * dx) / length };
    const route = routeBetween(from, to, pull);
    let cost = (Math.abs(px) + Math.abs(along) * length) * DETOUR_COST;
    for (let step = 0; step <= samples && cost < best.cost; step += 1) {
      const isNearEnd = Math.min(step, samples - step) <= END_SAMPLES;
      cost += costAt(route(step / samples), others, isNearEnd ? 0 : LABEL_MARGIN);
    }
    if (cost < best.cost) best = { pull, cost };
  }
  return best.pull;
}
