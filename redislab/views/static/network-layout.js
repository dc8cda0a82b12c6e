// Places the nodes of a network picture (network.js). Pure functions, without any DOM.
//
//   sidesOf(nodes, cuts) -> names[][]     the sides of a partition; a single side if there is none
//   isCut(cuts, a, b)    -> boolean       whether either direction between two hosts is cut
//   tiers(nodes, sides, width) -> Layout  Sentinels on top; below them, from left to right, clients,
//                                         proxies, masters and replicas. Labels face outward, so
//                                         that links don't cross them.
//   detourOf(a, b, places) -> px          the bend that takes a link around a node between its ends
//
// A kind that needs another arrangement passes its own Layout to the picture.

/**
 * @typedef {"master" | "replica" | "sentinel" | "proxy" | "client"} Role
 * @typedef {{name: string, role: Role, tier?: Role, state?: string, keys?: unknown[]}} Member `tier` places it with another role
 * @typedef {{x: number, y: number, label: "above" | "below" | "below-right" | "right" | "left", room: number}} Place
 *   `room` is the width that its label may take, in px. "below-right" stays clear of links from the left.
 * @typedef {{x: number, y: number, width: number, height: number}} Box
 * @typedef {{places: Map<string, Place>, panels: Box[], height: number, isExact?: boolean}} Layout
 *   `panels` has one box for each side of a partition, and is empty otherwise. `isExact` keeps it from being stretched.
 */

const NARROW_WIDTH = 560; // below this, replicas get their own row and sides are stacked
const SIDE_GAP = 30;
const WIDE_HEIGHT = 244;
const REPLICA_PITCH = 50;
const NARROW_ROW = 92;
const KEY_ROW = 24; // what a row of keys adds to a label
const LABEL_WIDTH_MIN = 96;
const TOUCHING = 26; // px between a link and the center of a node that it touches
const CLEARANCE = 54; // the same if it passes, so that its messages don't seem to visit that node
const NEAR = 40; // a straight link that keeps this distance needs no detour
const EDGE_GAP = 12; // between a link and the top of the picture
const DETOUR_MAX = 80;
const LAPTOP_WIDTH = 640;
const STRETCH = 1.2;
const STRETCHED_HEIGHT_MAX = 370;
// The wide layout, in px.
const SENTINEL_Y = 66;
const SENTINEL_PITCH_MAX = 200;
const SENTINEL_ROW = 100; // the servers are centered in the height below it
const COLUMN_PITCH = 80; // between the nodes of one column
const COLUMN_LIFT = 14; // a column of several nodes stands higher, to make room for its last label
const REPLICA_PAIR_PITCH = 76; // two replicas can stand further apart than REPLICA_PITCH
const COLUMN_MARGIN = { share: 0.12, min: 72, max: 110 }; // from a side's edge to its outer column, by the side's width
const REPLICA_MARGIN = { share: 0.24, min: 142, max: 190 }; // the same right of the replicas, where their labels are
const CENTERED_GAP_MIN = 130; // between a centered master and its replicas
const LONE_REPLICA_SHIFT = 50; // left of the center, so that a node and its label are centered together
const LONE_REPLICA_MARGIN_MIN = 30;
const LABEL_GAP = 6; // between two neighbors' labels
const RIGHT_LABEL_OFFSET = 32; // from a node's center to a label on its right

/** @type {(cuts: string[][], a: string, b: string) => boolean} */
export const isCut = (cuts, a, b) => cuts.some((pair) => pair.includes(a) && pair.includes(b));

/**
 * Group the nodes that can reach each other, so that no working link crosses from one side to another.
 * A client that reaches two groups joins them, and the picture shows the cut links instead.
 *
 * @param {Member[]} nodes
 * @param {string[][]} cuts
 */
export function sidesOf(nodes, cuts) {
  const isClient = (/** @type {string} */ name) => nodes.some((node) => node.name === name && node.role === "client");
  /** @type {string[][]} */
  let sides = [];
  for (const { name } of nodes) {
    // Clients don't talk to each other.
    const joined = sides.filter((side) => side.some((other) => !isCut(cuts, name, other) && !(isClient(name) && isClient(other))));
    sides = [...sides.filter((side) => !joined.includes(side)), [...joined.flat(), name]];
  }
  const stranded = sides.filter((side) => side.every(isClient));
  const serverCount = (/** @type {string[]} */ side) => side.filter((name) => !isClient(name)).length;
  return [stranded.flat(), ...sides.filter(serverCount)].filter((side) => side.length)
    .sort((a, b) => Number(b.some(isClient)) - Number(a.some(isClient)) || serverCount(a) - serverCount(b));
}

/** @type {(layout: Layout, width: number) => Layout} Move the rows apart where a screen has the room. */
export function stretched(layout, width) {
  const scale = Math.min(STRETCH, STRETCHED_HEIGHT_MAX / layout.height);
  if (layout.isExact || width < LAPTOP_WIDTH || scale <= 1) return layout;
  return {
    places: new Map([...layout.places].map(([name, place]) => [name, { ...place, y: place.y * scale }])),
    panels: layout.panels.map((box) => ({ ...box, y: box.y * scale, height: box.height * scale })),
    height: Math.ceil(layout.height * scale),
  };
}

/**
 * Put the sides of a partition next to each other, or above each other if a unit of weight would get too little width.
 *
 * @param {number[]} weights one for each side
 * @param {number} width
 * @param {number} unitMin
 * @param {(index: number, box: Omit<Box, "height">, places: Layout["places"], isWide: boolean) => number} placeSide returns its height
 * @returns {Layout}
 */
export function arrangeSides(weights, width, unitMin, placeSide) {
  const unit = (width - SIDE_GAP * (weights.length - 1)) / weights.reduce((sum, weight) => sum + weight, 0);
  const isWide = unit >= unitMin;
  const places = new Map();
  let offset = 0;
  const boxes = weights.map((weight, index) => {
    const box = isWide ? { x: offset, y: 0, width: unit * weight } : { x: 0, y: offset, width };
    const height = placeSide(index, box, places, isWide);
    offset += (isWide ? box.width : height) + SIDE_GAP;
    return { ...box, height };
  });
  const height = Math.max(0, ...boxes.map((box) => box.y + box.height));
  return { places, height, panels: boxes.length > 1 ? boxes.map((box) => (isWide ? { ...box, height } : box)) : [] };
}

/** @type {(nodes: Member[], role: string) => Member[]} */
export const inTier = (nodes, role) => nodes.filter((node) => (node.tier ?? node.role) === role);

/** @type {(nodes: Member[]) => Member[][]} The columns left of the replicas; each master has its own. */
const columnsOf = (nodes) =>
  [inTier(nodes, "client"), inTier(nodes, "proxy"), ...inTier(nodes, "master").map((node) => [node])]
    .filter((column) => column.length);

/** @type {(nodes: Member[]) => number} The width that a side needs, in columns. */
const weightOf = (nodes) =>
  Math.max(columnsOf(nodes).length + (inTier(nodes, "replica").length ? 1.6 : 0), inTier(nodes, "sentinel").length * 0.9, 1);

/** @type {(nodes: Member[]) => number} */
export const keyRoom = (nodes) => (nodes.some(({ keys }) => keys?.length) ? KEY_ROW : 0);

/** @type {(nodes: Member[]) => number} */
const heightOf = (nodes) => Math.max(
  WIDE_HEIGHT,
  112 + inTier(nodes, "replica").length * (REPLICA_PITCH + keyRoom(nodes) / 2),
  ...columnsOf(nodes).map((column) => SENTINEL_ROW + column.length * COLUMN_PITCH),
);

/** @type {(index: number, count: number, pitch: number) => number} How far an item is from the middle of an evenly spaced line. */
const fromMiddle = (index, count, pitch) => (index - (count - 1) / 2) * pitch;

/** @type {(width: number, margin: {share: number, min: number, max: number}) => number} */
const marginIn = (width, { share, min, max }) => Math.min(max, Math.max(width * share, min));

/**
 * Put the Sentinels in a row on top. Below them, spread the columns evenly from the left margin to the replicas,
 * or to the right margin if there are none.
 *
 * @param {Member[]} nodes
 * @param {Box} box
 * @param {Map<string, Place>} places receives the result
 */
function placeWide(nodes, box, places) {
  const [sentinels, columns, replicas] = [inTier(nodes, "sentinel"), columnsOf(nodes), inTier(nodes, "replica")];
  const hasReplicas = replicas.length > 0;
  const [centerX, right] = [box.x + box.width / 2, box.x + box.width];
  const middleY = (SENTINEL_ROW + box.height) / 2;

  const sentinelPitch = Math.min(SENTINEL_PITCH_MAX, box.width / Math.max(sentinels.length, 1));
  sentinels.forEach(({ name }, index) => {
    places.set(name, { x: centerX + fromMiddle(index, sentinels.length, sentinelPitch), y: SENTINEL_Y, label: "above", room: sentinelPitch - LABEL_GAP });
  });

  const firstX = box.x + marginIn(box.width, COLUMN_MARGIN);
  const lastX = right - (hasReplicas ? marginIn(box.width, REPLICA_MARGIN) : firstX - box.x);
  const gaps = hasReplicas ? columns.length : columns.length - 1;
  const gapWidth = gaps ? (lastX - firstX) / gaps : box.width;
  // A master between its clients and its replicas stands under the middle Sentinel.
  const centersMaster = hasReplicas && columns.length === 2 && lastX - centerX > CENTERED_GAP_MIN;
  columns.forEach((column, at) => {
    const x = !gaps || (centersMaster && at === 1) ? centerX : firstX + at * gapWidth;
    const lift = column.length > 1 ? COLUMN_LIFT : 0;
    const room = Math.min(gapWidth - LABEL_GAP, 2 * (x - box.x));
    column.forEach(({ name }, index) => places.set(name, { x, y: middleY + fromMiddle(index, column.length, COLUMN_PITCH) - lift, label: "below", room }));
  });

  const replicaX = columns.length ? lastX : box.x + Math.max(LONE_REPLICA_MARGIN_MIN, box.width / 2 - LONE_REPLICA_SHIFT);
  const replicaPitch = replicas.length > 2 ? REPLICA_PITCH + keyRoom(nodes) / 2 : REPLICA_PAIR_PITCH;
  replicas.forEach(({ name }, index) => {
    places.set(name, { x: replicaX, y: middleY + fromMiddle(index, replicas.length, replicaPitch), label: "right", room: right - replicaX - RIGHT_LABEL_OFFSET });
  });
}

/**
 * @param {Member[]} nodes
 * @param {number} top
 * @param {number} width
 * @param {Map<string, Place>} places receives the result
 * @returns {number} the bottom of this side
 */
function placeNarrow(nodes, top, width, places) {
  const perRow = Math.max(2, Math.floor(width / LABEL_WIDTH_MIN));
  let y = top;
  /** @type {(members: Member[], label: "above" | "below") => void} */
  const addRows = (members, label) => {
    for (let from = 0; from < members.length; from += perRow) {
      const row = members.slice(from, from + perRow);
      const pitch = width / row.length;
      row.forEach(({ name }, index) => places.set(name, { x: (index + 0.5) * pitch, y: y + (label === "above" ? 64 : 30), label, room: pitch - 4 }));
      y += label === "above" ? NARROW_ROW + 22 : NARROW_ROW + keyRoom(row);
    }
  };
  addRows(inTier(nodes, "sentinel"), "above");
  const masters = inTier(nodes, "master");
  const master = masters.find(({ state }) => state === "running") ?? masters.at(-1);
  // A second master stands among the replicas, so that a failover doesn't add a row.
  const replicas = nodes.filter((node) => node !== master && ["master", "replica"].includes(node.tier ?? node.role));
  const front = columnsOf(nodes).flat().filter((node) => !replicas.includes(node));
  if (master) {
    addRows(front.slice(0, -2), "above");
    // Its links leave downward, so the master's label goes to its right.
    if (front.length > 1) places.set(front[front.length - 2].name, { x: 48, y: y + 30, label: "below", room: 96 });
    places.set(master.name, { x: width / 2, y: y + 30, label: "right", room: width / 2 - 32 });
    y += NARROW_ROW;
  } else addRows(front, "below");
  addRows(replicas, "below");
  return y;
}

/**
 * @param {Member[]} nodes
 * @param {string[][]} sides
 * @param {number} width
 * @returns {Layout}
 */
export function tiers(nodes, sides, width) {
  const groups = sides.map((side) => nodes.filter((node) => side.includes(node.name)));
  const height = Math.max(0, ...groups.map(heightOf));
  return arrangeSides(groups.map(weightOf), width, width < NARROW_WIDTH ? Infinity : LABEL_WIDTH_MIN, (index, box, places, isWide) => {
    if (!isWide) return placeNarrow(groups[index], box.y, width, places) - box.y;
    placeWide(groups[index], { ...box, height }, places);
    return height;
  });
}

/**
 * Nodes keep their places when their roles change, so a link to a promoted replica can have the old master in its way.
 * Links only bend up or down, which doesn't help a steep one.
 *
 * @type {(a: string, b: string, places: Map<string, Place>) => number}
 */
export function detourOf(a, b, places) {
  const [from, to] = [places.get(a), places.get(b)];
  if (!from || !to || Math.abs(to.x - from.x) <= Math.abs(to.y - from.y)) return 0;
  for (const { x, y, label } of places.values()) {
    const share = (x - from.x) / (to.x - from.x);
    const below = from.y + share * (to.y - from.y) - y; // how far the straight link passes below this node
    // Above the top row, a link would leave the picture, so it passes between the node and its label.
    const offset = y < TOUCHING + EDGE_GAP ? TOUCHING : label === "above" ? CLEARANCE : -Math.min(CLEARANCE, y - EDGE_GAP);
    const distance = below * Math.sign(offset); // negative on the side that it should avoid
    if (share <= 0.05 || share >= 0.95 || distance <= -NEAR || distance >= Math.min(Math.abs(offset), NEAR)) continue;
    const bend = (offset - below) / (4 * share * (1 - share));
    return Math.min(Math.max(bend, -DETOUR_MAX), DETOUR_MAX);
  }
  return 0;
}
