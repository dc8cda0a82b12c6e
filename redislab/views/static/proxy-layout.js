// Places the nodes of the proxy and stack views, from left to right in the direction of a request:
// clients, proxies, masters and replicas, with one row for each shard. Sentinels stand on the right,
// or underneath where there is no room. Pure functions, without any DOM.
//
//   proxyLayout(nodes, sides, width) -> Layout

import { arrangeSides, inTier } from "./network-layout.js";
import { keysHeight } from "./network-nodes.js";

/**
 * @typedef {import("./network-layout.js").Member & {shard?: string}} Member
 * @typedef {import("./network-layout.js").Place} Place
 */

const COLUMN_WIDTH_MIN = 84;
const SENTINELS_BESIDE_WIDTH = 700;
const SENTINELS_WIDTH = 215;
const ROW = 92; // a node with its timer's ring, and its label below
const BOTTOM_PADDING = 6; // between the last label and the border of a side
const ROW_TIGHT = 58; // a node with its label on the right
const LABEL_HEIGHT = 35; // a name and a status, with a gap below
const HEIGHT_MIN = 174;
const LABEL_WIDTH_MIN = 124;
const KEYS_WIDTH_MIN = 153; // for a stale key's tag with its name

/** @type {(nodes: Member[]) => {master?: Member, others: Member[]}[]} */
function shardsOf(nodes) {
  return [...new Set(nodes.flatMap(({ shard }) => shard ?? []))].map((shard) => {
    const members = nodes.filter((node) => node.shard === shard);
    const [master] = inTier(members, "master");
    return { master, others: members.filter((node) => node !== master) };
  });
}

/** @type {(nodes: Member[]) => string[]} The columns that are not empty. */
function columnsOf(nodes) {
  const shards = shardsOf(nodes);
  const isUsed = {
    client: inTier(nodes, "client").length > 0,
    proxy: inTier(nodes, "proxy").length > 0,
    master: shards.some(({ master }) => master),
    replica: shards.some(({ others }) => others.length),
  };
  return Object.entries(isUsed).filter(([, used]) => used).map(([column]) => column);
}

/**
 * Place the nodes of one side of a partition, or all nodes, and return the height that they need.
 *
 * @param {Member[]} nodes
 * @param {{x: number, y: number, width: number}} box
 * @param {Map<string, Place>} places receives the result
 */
function placeSide(nodes, box, places) {
  const [columns, shards, sentinels] = [columnsOf(nodes), shardsOf(nodes), inTier(nodes, "sentinel")];
  const isBeside = sentinels.length > 0 && box.width >= SENTINELS_BESIDE_WIDTH;
  const rows = shards.reduce((sum, { others }) => sum + Math.max(others.length, 1), 0);
  const width = box.width - (isBeside ? SENTINELS_WIDTH : 0);
  // That needs a single column of servers, as in a ring or in one rack of a stack.
  const hasRightLabels = columns.includes("master") !== columns.includes("replica") && (rows > 1 || !sentinels.length);
  const labelWidth = Math.min(Math.max(width * 0.4, nodes.some(({ keys }) => keys?.length) ? KEYS_WIDTH_MIN : LABEL_WIDTH_MIN), 300);
  const first = hasRightLabels ? Math.max(34, width * 0.1) : Math.min(width / columns.length / 2, columns.length > 2 ? Math.max(40, width * 0.1) : width);
  const lastRoom = (width / columns.length) * (columns.length > 1 && shards.length ? 0.75 : 0.5);
  const last = width - (hasRightLabels ? labelWidth : lastRoom);
  const step = columns.length > 1 ? (last - first) / (columns.length - 1) : width;
  const xOf = (/** @type {string} */ column) => box.x + first + columns.indexOf(column) * step;
  const labelHeights = nodes.map(({ keys }) => LABEL_HEIGHT + keysHeight({ keys: /** @type {import("./key-tag.js").KeyTag[]} */ (keys), status: " " }, labelWidth - 32));
  const pitch = hasRightLabels ? Math.max(ROW_TIGHT, ...labelHeights) : ROW;
  const [clients, proxies] = [inTier(nodes, "client"), inTier(nodes, "proxy")];
  const proxyRows = proxies.length > 1 ? proxies.length + 0.6 : proxies.length;
  let height = Math.max(hasRightLabels ? HEIGHT_MIN : 0, rows * pitch, Math.max(clients.length, proxyRows, isBeside ? sentinels.length * 0.8 : 0) * ROW) + (columns.length ? 6 : 0);
  const middle = box.y + height / 2 - (hasRightLabels ? 0 : 14);
  /** @type {(index: number, count: number, gap: number) => number} */
  const yOf = (index, count, gap) => middle + (index - (count - 1) / 2) * gap;

  clients.forEach(({ name }, index) => places.set(name, { x: xOf("client"), y: yOf(index, clients.length, ROW), label: "below", room: Math.min(step, 2 * first) }));
  // The labels of a pair of proxies face outward, so that the link between them stays clear.
  proxies.forEach(({ name }, index) => places.set(name, {
    x: xOf("proxy"), y: yOf(index, proxies.length, proxies.length === 2 ? 104 : ROW) + (proxies.length > 1 ? 8 : 0),
    label: index === 0 && proxies.length > 1 ? "above" : "below", room: step + 16,
  }));
  /** @type {[Place["label"], number]} A lone server has no links to keep its label clear of. */
  const [label, room] = hasRightLabels ? ["right", labelWidth - 32] : nodes.filter(({ shard }) => shard).length === 1 ? ["below", step + 40] : ["below-right", step - 10];
  let row = 0;
  for (const { master, others } of shards) {
    const span = Math.max(others.length, 1);
    if (master) places.set(master.name, { x: xOf("master"), y: yOf(row + (span - 1) / 2, rows, pitch), label, room });
    for (const [index, { name }] of others.entries()) places.set(name, { x: xOf("replica"), y: yOf(row + index, rows, pitch), label, room });
    row += span;
  }
  const perRow = Math.min(sentinels.length, Math.max(1, Math.floor(box.width / 100)));
  sentinels.forEach(({ name }, index) => places.set(name, isBeside
    // A zigzag leaves room for the messages between them.
    ? { x: box.x + width + (index % 2 ? 160 : 55), y: yOf(index, sentinels.length, 0.7 * ROW), label: "below", room: 108 }
    : { x: box.x + ((index % perRow) + 0.5) * (box.width / perRow), y: box.y + height + Math.floor(index / perRow) * ROW + 30, label: "below", room: box.width / perRow - 4 }));
  if (sentinels.length && !isBeside) height += Math.ceil(sentinels.length / perRow) * ROW + 8;
  return height;
}

/**
 * @param {Member[]} nodes
 * @param {string[][]} sides
 * @param {number} width
 * @returns {import("./network-layout.js").Layout}
 */
export function proxyLayout(nodes, sides, width) {
  const groups = sides.map((side) => nodes.filter(({ name }) => side.includes(name)));
  const weights = groups.map((group) => Math.max(columnsOf(group).length + 0.8, Math.min(inTier(group, "sentinel").length, 3) * 1.2));
  return arrangeSides(weights, width, COLUMN_WIDTH_MIN, (index, box, places) =>
    placeSide(groups[index], box, places) + (groups.length > 1 ? BOTTOM_PADDING : 0));
}
