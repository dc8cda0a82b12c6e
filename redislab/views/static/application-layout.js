// Places the parts of the application picture (kind-application.js). Pure functions, without any DOM.
//
// Users, the application, the queue and the database share the bottom row, and the cache is above it.

/**
 * @typedef {import("./network-layout.js").Place} Place
 * @typedef {import("./network-layout.js").Box} Box
 * @typedef {import("./network-layout.js").Layout & {queue: Box, database: Box, line: Box, isNarrow: boolean, chartHeight?: number}} ApplicationLayout
 *   `queue` is in front of the database, and `line` in front of a single server
 */

export const NARROW_WIDTH = 560;
const ROW_HEIGHT = 92;
const QUEUE_HEIGHT = 44;
const SHORT_CHART_HEIGHT = 64;

/** @type {(names: string[], perRow: number) => string[][]} */
function evenRows(names, perRow) {
  const count = Math.ceil(names.length / perRow);
  const size = Math.ceil(names.length / count);
  return Array.from({ length: count }, (_, row) => names.slice(row * size, (row + 1) * size));
}

/**
 * @param {string[]} names the cache's nodes; the first ones are placed nearest to the application
 * @param {number} width
 * @param {number} [sentinelCount] how many of the last names are Sentinels, which get their own rows unless one row holds all
 * @param {number} [extraHeight] px to add between the cache and the bottom row
 * @param {number} [tagHeight] px to leave free for a key above the labels of several servers, or above a phone's single one; a phone has no more height to give
 * @returns {ApplicationLayout}
 */
export function applicationLayout(names, width, sentinelCount = 0, extraHeight = 0, tagHeight = 0) {
  const isNarrow = width < NARROW_WIDTH;
  const perRow = Math.max(2, Math.floor(width / (isNarrow ? 84 : 104)));
  const split = names.length - (names.length > perRow ? sentinelCount : 0);
  const rows = [names.slice(0, split), names.slice(split)].flatMap((group) => evenRows(group, perRow));
  const y = extraHeight + (isNarrow ? 0 : 36) + (names.length === 1 ? 132 : 74 + rows.length * ROW_HEIGHT + (isNarrow ? 0 : tagHeight));
  const [usersX, applicationX] = isNarrow ? [30, width * 0.36] : [56, width * 0.3];
  /** @type {Map<string, Place>} */
  const places = new Map([
    ["users", { x: usersX, y, label: "below", room: isNarrow ? 70 : 112 }],
    ["client", { x: applicationX, y, label: "below", room: isNarrow ? 104 : 170 }],
  ]);
  const drop = isNarrow ? tagHeight / 2 : 0; // the margin above a single server has the rest
  if (names.length === 1) {
    const x = width * (isNarrow ? 0.46 : 0.56);
    places.set(names[0], { x, y: 34 + drop, label: "right", room: width - x - 32 });
  } else {
    rows.toReversed().forEach((members, row) => members.forEach((name, column) => {
      // Servers have longer labels than Sentinels, so they don't share their columns.
      const rowLength = names.indexOf(name) < split ? rows[0].length : members.length;
      const pitch = Math.min(180, width / rowLength);
      const left = Math.min(Math.max(width * 0.42 - (pitch * rowLength) / 2, 0), width - pitch * rowLength);
      places.set(name, { x: left + (column + 0.5) * pitch, y: 64 + row * ROW_HEIGHT + (names.indexOf(name) < split ? tagHeight : 0), label: "above", room: pitch * 0.86 });
    }));
  }
  const databaseWidth = isNarrow ? 50 : 72;
  const database = { x: width - databaseWidth - (isNarrow ? 9 : 30), y: y - 31, width: databaseWidth, height: 56 };
  const queueX = applicationX + (isNarrow ? 56 : width * 0.22);
  const queue = { x: queueX, y: y - QUEUE_HEIGHT / 2, width: database.x - 6 - queueX, height: QUEUE_HEIGHT };
  const lineX = isNarrow ? 2 : usersX - 21;
  const line = { x: lineX, y: (isNarrow ? 37 : 34) + drop - QUEUE_HEIGHT / 2, width: (places.get(names[0])?.x ?? 0) - 26 - lineX, height: QUEUE_HEIGHT };
  // On a phone, the charts make room for a second row of nodes.
  const chartHeight = isNarrow && rows.length > 1 ? SHORT_CHART_HEIGHT : undefined;
  return { places, panels: [], height: y + 62, queue, database, line, isNarrow, chartHeight };
}
