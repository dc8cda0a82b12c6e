// The row that the application picture (kind-application.js) follows: its value in the database, its copy in
// the cache, and its delete if that has failed. The frames come from views/caching/followed_row.py.

import { svg } from "./dom.js";
import { followedTags, TAG_GAP, TAG_HEIGHT, tagElement, tagWidth } from "./key-tag.js";
import { MONO, textWidth } from "./kit.js";
import { messageSign, OUTCOMES } from "./signs.js";
import { tr } from "./translate.js";

/** @typedef {import("./application-layout.js").ApplicationLayout} Layout */

export const ROW_TAG_HEIGHT = TAG_HEIGHT + TAG_GAP;
const DATABASE = "database";
const LINE_HEIGHT = 15;

/** @type {(left: number, size: number, width: number) => number} Move something until it is within the picture. */
const within = (left, size, width) => Math.max(1, Math.min(left, width - size - 1));

/** @type {(key: string, hasNoRetry: boolean, server: string, layout: Layout, width: number) => SVGElement | null} Beside the link to the server. */
function failedDelete(key, hasNoRetry, server, { places, isNarrow }, width) {
  const [from, to] = [places.get("client"), places.get(server)];
  if (!from || !to) return null;
  const text = tr("{command} failed", { command: isNarrow ? "DEL" : `DEL ${key}` });
  const outlook = hasNoRetry ? (isNarrow ? tr("no retry") : tr("no retry queued")) : "";
  const size = Math.max(textWidth(text, MONO), textWidth(outlook, MONO)) + 24;
  const height = TAG_HEIGHT + (outlook ? LINE_HEIGHT : 0);
  const [x, y] = [within((from.x + to.x) / 2 - size - 20, size, width), (from.y + to.y) / 2 - height / 2];
  const { tone } = OUTCOMES.failed;
  return svg("g", {},
    svg("rect", { class: "rl-app-command", "data-tone": tone, x, y, width: size, height, rx: 4 }),
    messageSign("error", x + 10, y + TAG_HEIGHT / 2, 0.75),
    svg("text", { class: "rl-app-code", "data-tone": tone, x: x + 19, y: y + 14 }, text),
    outlook ? svg("text", { class: "rl-app-code", "data-tone": "ink", x: x + 19, y: y + 14 + LINE_HEIGHT }, outlook) : null);
}

/**
 * @param {import("./run-chart.js").Frame} frame
 * @param {Layout} layout
 * @param {number} width
 * @param {boolean} showsTtl
 * @returns {SVGElement[]}
 */
export function rowParts(frame, layout, width, showsTtl) {
  /** @type {import("./kind-application.js").State} */
  const { nodes, failed_delete: failedKey, no_retry: hasNoRetry = false } = frame.state;
  const { places, database, isNarrow } = layout;
  /** @type {(holder: string, leftOf: (size: number) => number, y: number, room: number) => SVGElement[]} */
  const tagsOf = (holder, leftOf, y, room) => followedTags(frame, holder, { source: DATABASE }).map((whole) => {
    // On a phone, a whole tag would reach from the database to under the cache's label.
    const isShort = isNarrow && holder === DATABASE;
    const tag = { ...whole, name: isShort ? "" : whole.name, ttl: showsTtl ? whole.ttl : undefined };
    const size = tagWidth(tag, room);
    const name = holder === DATABASE ? tr("database") : holder;
    return svg("g", { role: "group", "aria-label": isShort ? `${name} ${whole.name}` : name }, tagElement(tag, { x: within(leftOf(size), size, width), y, room }));
  });
  const masters = nodes.filter(({ role }) => role === "master");
  // An old master that is down or cut off is where the delete went.
  const target = masters.find(({ state }) => state !== "running") ?? masters[0];
  return [
    ...nodes.flatMap(({ name }) => {
      const { x = 0, y = 0, label } = places.get(name) ?? {};
      if (label === "right" && isNarrow) return tagsOf(name, (size) => x - size / 2, y - 22 - ROW_TAG_HEIGHT, width);
      return label === "right" ? tagsOf(name, () => x + 30, y + 20, width - x - 31) : tagsOf(name, (size) => x - size / 2, y - 60 - ROW_TAG_HEIGHT, width);
    }),
    ...tagsOf(DATABASE, (size) => database.x + (database.width - size) / 2, database.y - ROW_TAG_HEIGHT - 1, width),
    failedKey && target ? failedDelete(failedKey, hasNoRetry, target.name, layout, width) : null,
  ].filter((part) => part !== null);
}
