// Places a cluster in a network picture (network.js): the first masters in a row under the slot bar, each
// above its replicas. Labels face outward and the clients stand between the two rows, so links and messages
// stay in the band between the labels. Pure functions, without any DOM.

import { arrangeSides } from "./network-layout.js";
import { keysHeight } from "./network-nodes.js";

/**
 * @typedef {import("./cluster-model.js").Member} Member
 * @typedef {import("./network-layout.js").Place} Place
 * @typedef {{head: string, below: string[]}} Column
 * @typedef {{columns: Column[], clients: string[]}} Side
 * @typedef {object} Room
 * @property {boolean} [expectsClient] keeps the clients' place free, so that no node moves when one starts
 * @property {import("./key-tag.js").KeyTag[]} [keys] the most that any node ever shows, for which every label has room
 */

const CELL_WIDTH_MIN = 80;
const SIDE_UNIT_MIN = 120; // with less for each cell, the sides of a partition are stacked
const GUTTER_SHARE = 0.145; // of the width, left of the shards, for the clients
const GUTTER_MIN = 48;
const CLIENT_X_MIN = 36;
const HEAD_Y = 62;
const ROW_PITCH = 90;
const BAND = 126; // between the two rows
const NARROW_BAND = 150; // close to the shards, only steeper links pass a client's label
const CLIENT_DROP = 90; // below a single row
const LABEL_HEIGHT = 62;
const SINGLE_ROW_MAX = 4;

/**
 * Group the nodes into shards. A shard's first node stands on top, so nothing moves when roles change.
 *
 * @param {Member[]} members
 * @param {Record<string, string>} [successors] who has replaced a master that still claims its slots
 * @returns {Column[]}
 */
export function columnsOf(members, successors = {}) {
  const names = members.map(({ name }) => name);
  const heads = members.filter(({ role, master }) => role !== "replica" || !members.some((other) => other.name === master && other.role !== "replica"));
  const shards = heads.map((head) => {
    const below = members.filter((node) => !heads.includes(node) && node.master === head.name).map(({ name }) => name);
    return { head: head.name, below, isSpare: !head.slots && !below.length, rank: Math.min(...[head.name, ...below].map((name) => names.indexOf(name))) };
  });
  // A replaced master still claims its slots, and waits under its successor until it rejoins.
  for (const shard of [...shards]) {
    const successor = shards.find(({ head }) => head === successors[shard.head]);
    if (!successor) continue;
    successor.below.push(shard.head, ...shard.below);
    successor.rank = Math.min(successor.rank, shard.rank);
    shards.splice(shards.indexOf(shard), 1);
  }
  shards.sort((a, b) => a.rank - b.rank);
  for (const shard of shards) [shard.head, ...shard.below] = [shard.head, ...shard.below].sort((a, b) => names.indexOf(a) - names.indexOf(b));
  // While a cluster is being built, the later nodes wait where they will stand as replicas.
  const count = Math.ceil(members.length / 2);
  for (const spare of members.length > SINGLE_ROW_MAX ? shards.slice(count).filter(({ isSpare }) => isSpare) : []) {
    const host = shards.slice(0, count).find(({ below }) => !below.length);
    if (!host) break;
    host.below.push(spare.head);
    shards.splice(shards.indexOf(spare), 1);
  }
  return shards;
}

/** @type {(column: Column) => number} */
const cellsOf = ({ below }) => Math.max(below.length, 1);
/** @type {(side: Side) => number} */
const cellsIn = ({ columns }) => columns.reduce((sum, column) => sum + cellsOf(column), 0);
/** @type {(side: Side) => boolean} */
const hasTwoRows = ({ columns }) => columns.some(({ below }) => below.length);
/** @type {(side: Side) => number} */
const weightOf = (side) => (hasTwoRows(side) ? cellsIn(side) + Math.min(side.clients.length, 1) : Math.max(cellsIn(side), side.clients.length));

/**
 * @param {Side} side
 * @param {{x: number, y: number, width: number}} box
 * @param {Map<string, Place>} places receives the result
 * @param {Room} room
 * @returns {number} the height that the side needs
 */
function placeSide(side, box, places, { expectsClient = false, keys = [] }) {
  const clientCount = Math.max(side.clients.length, Number(expectsClient));
  const gutter = clientCount && hasTwoRows(side) ? Math.max(box.width * GUTTER_SHARE, GUTTER_MIN) : 0;
  const clientX = Math.max(gutter / 2, CLIENT_X_MIN);
  const perRow = Math.max(1, Math.min(cellsIn(side), Math.floor((box.width - gutter) / CELL_WIDTH_MIN)));
  const pitch = (box.width - gutter) / perRow;
  const isNarrow = gutter > 0 && gutter + pitch / 2 - clientX < ROW_PITCH;
  const band = (isNarrow ? NARROW_BAND : BAND) + Math.max(clientCount - 1, 0) * ROW_PITCH;
  const forKeys = keysHeight({ keys, status: "any" }, pitch - 4);
  const firstTop = box.y + HEAD_Y + forKeys;
  let [cell, top, bottom] = [0, firstTop, firstTop];
  /** @type {(name: string, at: number, y: number, label: Place["label"]) => void} */
  const put = (name, at, y, label) => {
    places.set(name, { x: box.x + gutter + at * pitch, y, label, room: pitch - 4 });
    bottom = Math.max(bottom, y);
  };
  for (const column of side.columns) {
    const cells = Math.min(cellsOf(column), perRow);
    if (cell + cells > perRow) [cell, top] = [0, bottom + LABEL_HEIGHT + HEAD_Y + 2 * forKeys];
    put(column.head, cell + cells / 2, top, "above");
    for (const [index, name] of column.below.entries()) {
      put(name, cell + (index % cells) + 0.5, top + band + Math.floor(index / cells) * (ROW_PITCH + forKeys), "below");
    }
    cell += cells;
  }
  // Without replicas, the clients are the second row.
  if (clientCount && !gutter && side.columns.length) bottom += CLIENT_DROP;
  const clientPitch = box.width / clientCount;
  side.clients.forEach((name, index) => places.set(name, gutter
    ? { x: box.x + clientX, y: firstTop + band / 2 + (index - (clientCount - 1) / 2) * ROW_PITCH, label: "below", room: 2 * clientX }
    : { x: box.x + (index + 0.5) * clientPitch, y: bottom, label: "below", room: clientPitch - 4 }));
  return bottom + LABEL_HEIGHT + (hasTwoRows(side) ? forKeys : 0) - box.y;
}

/**
 * @param {Side[]} sides one for each side of a partition
 * @param {number} width
 * @param {Room} [room]
 * @returns {import("./network-layout.js").Layout}
 */
export function clusterLayout(sides, width, room = {}) {
  return arrangeSides(sides.map(weightOf), width, SIDE_UNIT_MIN, (index, box, places, isWide) =>
    placeSide(sides[index], box, places, isWide || sides.length === 1 ? room : { keys: room.keys }));
}
