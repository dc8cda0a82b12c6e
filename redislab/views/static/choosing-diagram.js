// A small diagram of a plan's processes: a column for each shard, with its replicas under its master.

import { svg } from "./dom.js";
import { GLYPHS, ROLE_TONES } from "./network-nodes.js";

const PITCH = 26; // px between two symbols, before scaling
const SHARDS_MAX = 4; // more are left out, and a count takes their place
const REPLICAS_MAX = 2;
const COLUMNS = SHARDS_MAX + 3;

/**
 * @param {import("./choosing-plans.js").Plan} plan
 * @param {number} scale
 */
export function planDiagram({ figures: { shards = 1, replicas = 0, proxies = 0, sentinels = 0 }, layout, name }, scale) {
  const drawn = shards > SHARDS_MAX ? SHARDS_MAX - 2 : shards;
  const isSingle = shards === 1; // its replicas stand beside it
  const copies = Math.min(replicas, isSingle && replicas < SHARDS_MAX ? replicas : REPLICAS_MAX);
  const first = proxies ? 1.5 : 0;
  /** @type {(column: number, row: number) => number[]} */
  const center = (column, row) => [(column + 0.5) * PITCH, (row + 0.5) * PITCH];
  /** @type {(role: keyof typeof GLYPHS, column: number, row: number) => SVGElement} */
  const symbol = (role, column, row) => svg("path", {
    d: GLYPHS[role], "data-role": role, style: `color: var(--rl-${ROLE_TONES[role]})`, transform: `translate(${center(column, row)}) scale(0.9)`,
  });
  /** @type {(count: number, column: number) => SVGElement} */
  const total = (count, column) => svg("text", { x: column * PITCH, y: 0.75 * PITCH }, count < 1000 ? `+${count}` : "…");
  const parts = Array.from({ length: drawn }, (_, shard) => [
    symbol("master", first + shard, 0),
    ...Array.from({ length: copies }, (__, copy) => (isSingle ? symbol("replica", first + copy + 1, 0) : symbol("replica", first + shard, copy + 1))),
  ]).flat();
  const [end, omitted] = isSingle ? [first + 1 + copies, replicas - copies] : [first + drawn, shards - drawn];
  if (omitted) parts.push(total(omitted, end));
  if (proxies) parts.push(symbol("proxy", 0, 0));
  if (sentinels) parts.push(symbol("sentinel", Math.min(end + (omitted ? 2 : 0) + 0.3, COLUMNS - 1), 0));
  const [width, height] = [COLUMNS * PITCH, (isSingle ? 1 : copies + 1) * PITCH];
  return svg("svg", { class: "rl-planner-diagram", viewBox: `0 0 ${width} ${height}`, width: width * scale, height: height * scale, "aria-hidden": "true" },
    svg("title", {}, layout || name), ...parts);
}
