// Names and groups the rows of controls under "Explore".

import { trc } from "./translate.js";

/** @type {() => [string, RegExp][]} A row gets the first heading that fits one of its controls' names. */
const headings = () => [
  [trc("group of controls", "Network"), /^link$/],
  [trc("group of controls", "Nodes"), /^node$/],
  [trc("group of controls", "Add and remove"), /^(add an?|remove this) /],
  [trc("group of controls", "Cache"), /^warm the cache$/],
  [trc("group of controls", "Game"), /^new game$/],
  [trc("group of controls", "Traffic"), /^(start a client|find lost writes|writes|write 1,000 keys)$/],
];

/** @type {(row: {name: string, kind: string}[]) => string} */
export function headingOf(row) {
  const has = (/** @type {RegExp} */ pattern) => row.some(({ name }) => pattern.test(name));
  if (has(/^run \d+ s$/)) {
    return row.every(({ name }) => name.startsWith("run ")) ? trc("group of controls", "Time") : trc("group of controls", "Actions and time");
  }
  if (row.every(({ kind }) => kind === "progress")) return trc("group of controls", "Status");
  const fallback = row.some(({ kind }) => kind === "button") ? trc("group of controls", "Actions") : trc("group of controls", "Settings");
  return headings().find(([, pattern]) => has(pattern))?.[0] ?? fallback;
}

/**
 * Collect the rows that have the same heading, so that each heading appears once.
 * @template {{name: string, kind: string}} Control
 * @param {Control[][]} rows
 * @returns {[heading: string, rows: Control[][]][]}
 */
export const groupsOf = (rows) => [...new Set(rows.map(headingOf))].map((heading) => [heading, rows.filter((row) => headingOf(row) === heading)]);
