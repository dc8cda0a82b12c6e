// A small diagram of a plan's processes, from the top: the client, the proxies, a master for each shard,
// its replicas, and the Sentinels on a frame around what they watch.

import { formatFigure } from "./choosing-format.js";
import { svg } from "./dom.js";
import { GLYPHS, ROLE_TONES } from "./network-nodes.js";

const WIDTH = 108;
const PITCH = 24; // px between two symbols
const RADIUS = 9;
const ROW_MAX = 4; // symbols; more are left out, and a count takes their place
const COPIES_MAX = 2; // replicas under each of several masters
const [CLIENT_Y, PROXY_Y, MASTER_Y] = [10, 37, 68];

/** @typedef {[x: number, y: number]} Point */

/** @type {(count: number, y: number) => Point[]} The places of a centered row. */
const row = (count, y) => Array.from({ length: count }, (_, at) => [WIDTH / 2 + (at - (count - 1) / 2) * PITCH, y]);

/** @type {(role: keyof typeof GLYPHS, places: Point[]) => SVGElement[]} */
const symbols = (role, places) => places.map((place) => svg("path", {
  d: GLYPHS[role], "data-role": role, style: `color: var(--rl-${ROLE_TONES[role]})`, transform: `translate(${place}) scale(0.8)`,
}));

/** @type {(from: Point[], to: Point[]) => string} Lines from each place to each of a lower row. */
const links = (from, to) => from.flatMap(([x, y]) => to.map(([x2, y2]) => `M${x},${y + RADIUS}L${x2},${y2 - RADIUS}`)).join("");

/** @param {import("./choosing-plans.js").Plan} plan */
export function planDiagram({ figures, layout, mode, name }) {
  // The simplified rules have no figures for a cluster's shards and replicas, nor for the three Sentinels.
  const { masters = 1, shards = masters, nodes = shards, replicas = nodes / shards - 1, proxies = 0, sentinels = mode === "sentinel" ? 3 : 0 } = figures;
  /** @type {SVGElement[]} */
  const parts = [];
  /** @type {(role: keyof typeof GLYPHS, count: number, y: number) => Point[]} */
  function addRow(role, count, y) {
    const places = row(Math.min(count, ROW_MAX), y);
    const drawn = count > ROW_MAX ? places.slice(0, 2) : places;
    parts.push(...symbols(role, drawn));
    if (count > ROW_MAX) parts.push(svg("text", { x: places[2][0] - RADIUS, y: y + 4 }, count < 1002 ? `+${count - drawn.length}` : "…"));
    return drawn;
  }

  const client = addRow("client", 1, CLIENT_Y);
  const front = addRow("proxy", proxies, PROXY_Y);
  let last = addRow("master", shards, MASTER_Y);
  let lines = links(client, front) + links(proxies ? front : client, last);
  let bottom = MASTER_Y;
  if (shards === 1 && replicas) {
    bottom += PITCH + 6;
    lines += links(last, addRow("replica", replicas, bottom));
  }
  for (let copy = 0; shards > 1 && copy < Math.min(replicas, COPIES_MAX); copy += 1) {
    bottom += PITCH;
    const below = last.map(([x]) => /** @type {Point} */ ([x, bottom]));
    lines += last.map((place, at) => links([place], [below[at]])).join("");
    parts.push(...symbols("replica", below));
    last = below;
  }
  if (sentinels) {
    bottom += PITCH - 4;
    const [left] = row(Math.min(sentinels, ROW_MAX), bottom)[0];
    parts.push(svg("path", { class: "rl-planner-watched", d: `M${left - 12},${bottom}H2V${MASTER_Y - 13}H${WIDTH - 2}V${bottom}H${WIDTH - left + 12}` }));
    addRow("sentinel", sentinels, bottom);
  }
  // The label names what this mode adds, and so introduces each symbol.
  let label = replicas ? formatFigure(replicas, "replicas") : formatFigure(1, "masters");
  if (sentinels) label = formatFigure(sentinels, "Sentinels");
  if (shards > 1) label = formatFigure(shards, "shards");
  const height = bottom + 25;
  return svg("svg", { class: "rl-planner-diagram", viewBox: `0 0 ${WIDTH} ${height}`, width: WIDTH, "aria-hidden": "true" },
    svg("title", {}, layout || name), svg("path", { class: "rl-planner-links", d: lines }), parts,
    svg("text", { x: WIDTH / 2, y: height - 3, "text-anchor": "middle" }, label));
}
