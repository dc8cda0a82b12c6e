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
const SENTINEL_COLUMN_WIDTH_MIN = 80;
const ROW = 92; // a node with its timer's ring, and its label below
const BOTTOM_PADDING = 6; // between the last label and the border of a side
const ROW_TIGHT = 58; // a node with its label on the right
const LABEL_HEIGHT = 35; // a name and a status, with a gap below
const HEIGHT_MIN = 174;
const PHONE_WIDTH = 480;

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
 * @param {boolean} isStack
 * @param {Map<string, Place>} places receives the result
 */
function placeSide(nodes, box, isStack, places) {
  const [columns, shards, sentinels] = [columnsOf(nodes), shardsOf(nodes), inTier(nodes, "sentinel")];
  const isBeside = sentinels.length > 0 && box.width >= SENTINELS_BESIDE_WIDTH;
  const rows = shards.reduce((sum, { others }) => sum + Math.max(others.length, 1), 0);
  // One side of a partition often has a column to spare, which saves the Sentinels a row of their own.
  const isInColumn = !isBeside && sentinels.length > 0 && sentinels.length <= Math.max(rows, 1)
    && (columns.length + 1) * SENTINEL_COLUMN_WIDTH_MIN <= box.width;
  if (isInColumn) columns.push("sentinel");
  const width = box.width - (isBeside ? SENTINELS_WIDTH : 0);
  const hasRightLabels = !isStack && shards.length > 0;
  const labelWidth = Math.min(Math.max(width * 0.4, 124), 300);
  const first = hasRightLabels ? Math.max(38, width * 0.1) : Math.min(width / columns.length / 2, columns.length > 2 ? Math.max(40, width * 0.1) : width);
  const lastRoom = (width / columns.length) * (columns.length > 1 && shards.length && !isInColumn ? 0.75 : 0.5);
  const last = width - (hasRightLabels ? labelWidth : lastRoom);
  const step = columns.length > 1 ? (last - first) / (columns.length - 1) : width;
  const xOf = (/** @type {string} */ column) => box.x + first + columns.indexOf(column) * step;
  const labelHeights = nodes.map(({ keys }) => LABEL_HEIGHT + keysHeight({ keys: /** @type {import("./key-tag.js").KeyTag[]} */ (keys), status: " " }, labelWidth - 32));
  const pitch = hasRightLabels ? Math.max(ROW_TIGHT, ...labelHeights) : ROW;
  const [clients, proxies] = [inTier(nodes, "client"), inTier(nodes, "proxy")];
  const proxyRows = proxies.length > 1 ? proxies.length + 0.9 : proxies.length;
  let height = Math.max(hasRightLabels ? HEIGHT_MIN : 0, rows * pitch, Math.max(clients.length, proxyRows, isBeside || isInColumn ? sentinels.length : 0) * ROW) + (columns.length ? 6 : 0);
  const middle = box.y + height / 2 - (hasRightLabels ? 0 : 14);
  /** @type {(index: number, count: number, gap: number) => number} */
  const yOf = (index, count, gap) => middle + (index - (count - 1) / 2) * gap;

  clients.forEach(({ name }, index) => places.set(name, { x: xOf("client"), y: yOf(index, clients.length, ROW), label: "below", room: Math.min(step, 2 * first) }));
  // The labels of a pair of proxies face outward, so that the link between them stays clear.
  proxies.forEach(({ name }, index) => places.set(name, {
    x: xOf("proxy"), y: yOf(index, proxies.length, proxies.length === 2 ? 104 : ROW) + (proxies.length > 1 ? 8 : 0),
    label: index === 0 && proxies.length > 1 ? "above" : "below", room: step + 16,
  }));
  let row = 0;
  for (const { master, others } of shards) {
    const span = Math.max(others.length, 1);
    const label = hasRightLabels ? "right" : "below-right";
    const room = hasRightLabels ? labelWidth - 32 : step - (isInColumn ? 20 : 10);
    if (master) places.set(master.name, { x: xOf("master"), y: yOf(row + (span - 1) / 2, rows, pitch), label, room });
    for (const [index, { name }] of others.entries()) places.set(name, { x: xOf("replica"), y: yOf(row + index, rows, pitch), label, room });
    row += span;
  }
  if (isInColumn) {
    sentinels.forEach(({ name }, index) => places.set(name, { x: xOf("sentinel"), y: yOf(index, sentinels.length, ROW), label: "below", room: 2 * lastRoom }));
    return Math.max(height, ROW + 6);
  }
  const perRow = Math.min(sentinels.length, Math.max(1, Math.floor(box.width / 100)));
  sentinels.forEach(({ name }, index) => places.set(name, isBeside
    // A zigzag leaves room for the messages between them.
    ? { x: box.x + width + (index % 2 ? 160 : 55), y: yOf(index, sentinels.length, ROW), label: "below", room: 108 }
    : { x: box.x + ((index % perRow) + 0.5) * (box.width / perRow), y: box.y + height + Math.floor(index / perRow) * ROW + 30, label: "below", room: box.width / perRow - 4 }));
  if (sentinels.length && !isBeside) height += Math.ceil(sentinels.length / perRow) * ROW + 8;
  return height;
}

/**
 * Place a rack of a stack in two rows' height, so that a phone can show two of them. Clients and Sentinels share the first
 * column, and the servers' labels go to the right. Returns that height, or 0 if the nodes don't fit this way.
 *
 * @type {(nodes: Member[], box: {x: number, y: number, width: number}, places: Map<string, Place>) => number}
 */
function placeRack(nodes, box, places) {
  const [outer, proxies] = [[...inTier(nodes, "sentinel"), ...inTier(nodes, "client")], inTier(nodes, "proxy")];
  const shards = shardsOf(nodes).map(({ master, others }) => (master ? [master, ...others] : others));
  if (shards.length < 3 || shards.some(({ length }) => length > 1) || outer.length > 2 || proxies.length > 1) return 0;
  const [height, step] = [Math.max(2 * ROW, shards.length * ROW_TIGHT) + 6, box.width / 4];
  /** @type {(members: Member[], column: number, gap: number, label: Place["label"], room: number) => void} */
  const stack = (members, column, gap, label, room) => members.forEach(({ name }, index) => places.set(name, {
    x: box.x + (column + 0.5) * step, y: box.y + height / 2 + (index - (members.length - 1) / 2) * gap - (label === "below" ? 14 : 0), label, room,
  }));
  stack(outer, 0, ROW, "below", step);
  stack(proxies, 1, ROW, "below", step);
  stack(shards.flat(), 2, ROW_TIGHT, "right", 1.5 * step - 34);
  return height;
}

/**
 * @param {Member[]} nodes
 * @param {string[][]} sides
 * @param {number} width
 * @returns {import("./network-layout.js").Layout}
 */
export function proxyLayout(nodes, sides, width) {
  const isStack = nodes.some(({ role }) => role === "sentinel");
  const groups = sides.map((side) => nodes.filter(({ name }) => side.includes(name)));
  const weights = groups.map((group) => Math.max(columnsOf(group).length + (isStack ? 0 : 0.8), Math.min(inTier(group, "sentinel").length, 3) * 1.2, 1.4));
  return arrangeSides(weights, width, COLUMN_WIDTH_MIN, (index, box, places) =>
    ((isStack && groups.length > 1 && width < PHONE_WIDTH && placeRack(groups[index], box, places)) || placeSide(groups[index], box, isStack, places))
    + (groups.length > 1 ? BOTTOM_PADDING : 0));
}
