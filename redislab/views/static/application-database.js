// Where the requests of the application picture (kind-application.js) wait: the database with its workers
// and its queue, and the line behind a slow command at Redis. Each waiting request is a dot.

import { svg } from "./dom.js";
import { format } from "./format.js";
import { fit, MONO, textWidth } from "./kit.js";
import { messageSign } from "./signs.js";
import { tr, trc } from "./translate.js";

/**
 * `database_state` in views/caching/frames.py.
 * @typedef {{workers: number, busy: number, queued: number, abandoned: number, limit: number | null, capacity: number}} Database
 * @typedef {import("./network-layout.js").Box} Box
 */

const CELL = 10; // px from one dot of the queue to the next
const ROWS = 4;
const QUEUE_LINGER_SECONDS = 2; // so that a reader sees it empty, and it doesn't flicker
const WORKERS_SHOWN_MAX = 12;

/** @type {(x: number, y: number, name: string, status: string, tone: string) => SVGElement[]} */
const label = (x, y, name, status, tone) => [
  svg("text", { class: "rl-net-name", x, y, "text-anchor": "middle" }, name),
  svg("text", { class: "rl-net-status", x, y: y + 15, "text-anchor": "middle", "data-tone": tone }, status),
];

/** @type {(database: Database, box: Box) => SVGElement[]} */
function cylinder({ workers, busy }, { x, y, width, height }) {
  const [radius, lid] = [width / 2, 7];
  const arc = (/** @type {number} */ sweep, /** @type {number} */ dx) => `a${radius},${lid} 0 0 ${sweep} ${dx},0`;
  const shown = Math.min(workers, WORKERS_SHOWN_MAX);
  const columns = shown <= 3 ? shown : Math.min(4, Math.ceil(shown / 2));
  const rows = Math.ceil(shown / columns);
  const pitch = Math.min((width - 8) / columns, (height - 22) / rows, 19);
  return [
    svg("path", { class: "rl-app-database", d: `M${x},${y + lid}v${height - 2 * lid}${arc(0, width)}V${y + lid}${arc(0, -width)}${arc(0, width)}` }),
    ...Array.from({ length: shown }, (_, index) => svg("circle", {
      class: index < Math.round((busy / workers) * shown) ? "rl-app-worker rl-app-busy" : "rl-app-worker",
      cx: x + radius + ((index % columns) - (columns - 1) / 2) * pitch,
      cy: y + (height + 11) / 2 + (Math.floor(index / columns) - (rows - 1) / 2) * pitch,
      r: pitch * 0.36,
    })),
  ];
}

/** @type {(waiting: Pick<Database, "queued" | "abandoned" | "limit">, box: Box) => SVGElement[]} The oldest queries are next to the database. */
function queue({ queued, abandoned, limit }, box) {
  const columns = Math.floor((box.width - 4) / CELL);
  const shown = Math.min(queued, columns * ROWS);
  const firstLive = Math.round((abandoned / (queued || 1)) * shown);
  const right = box.x + box.width - 2;
  // The users of the oldest queries have given up.
  const dots = Array.from({ length: shown }, (_, index) =>
    messageSign(index < firstLive ? "error" : "request", right - (Math.floor(index / ROWS) + 0.5) * CELL, box.y + 7 + (index % ROWS) * CELL, 0.6));
  const parts = [svg("rect", { class: "rl-chart-track", rx: 6, ...box, "data-full": queued > shown }), ...dots];
  if (limit !== null && limit <= columns * ROWS) {
    parts.push(svg("path", { class: "rl-app-limit", d: `M${right - Math.ceil(limit / ROWS) * CELL - 1},${box.y - 3}v${box.height + 6}` }));
  }
  return parts;
}

/**
 * Return whether the database's queue matters now: it has a limit, or has just been longer than one turn of the workers.
 *
 * @type {(frames: import("./run-chart.js").Frame[], index: number) => boolean}
 */
export function hasQueue(frames, index) {
  const { time: now, state } = frames[index];
  return state.database.limit !== null
    || frames.some(({ time, state: { database } }) => Math.abs(time - now) <= QUEUE_LINGER_SECONDS && database.queued > database.workers);
}

/** @type {(line: {command: string, waiting: number}, layout: import("./application-layout.js").ApplicationLayout) => SVGElement[]} */
export function lineParts({ command, waiting }, { line, isNarrow }) {
  const name = fit(isNarrow ? command.split(" ")[0] : command, line.width * 0.45, MONO);
  const width = textWidth(name, MONO) + 12;
  const head = { ...line, x: line.x + line.width - width, width };
  const count = trc("requests", "{count} waiting", { count: format.exact(waiting) });
  return [svg("g", { role: "img", "aria-label": tr("{count} behind {command}", { count, command }) },
    ...queue({ queued: waiting, abandoned: 0, limit: null }, { ...line, width: line.width - width - 3 }),
    svg("rect", { class: "rl-app-command", "data-tone": "red", rx: 6, ...head }),
    svg("text", { class: "rl-app-code", "data-tone": "red", x: head.x + 6, y: head.y + head.height / 2 + 4 }, name),
    svg("text", { class: "rl-net-status", "data-tone": "red", x: line.x + 2, y: isNarrow ? line.y - 3 : line.y + line.height + 15 }, count))];
}

/** @type {(database: Database, layout: import("./application-layout.js").ApplicationLayout, showsQueue: boolean) => SVGElement[]} */
export function databaseParts(database, layout, showsQueue) {
  const { workers, busy, queued, abandoned, limit, capacity } = database;
  const { isNarrow, queue: lane, database: box } = layout;
  const baseline = lane.y + lane.height / 2 + 41;
  const isLong = queued > capacity / 2;
  const counts = { count: format.exact(queued), abandoned: format.exact(abandoned), limit: format.exact(limit ?? 0), busy, workers };
  const waiting = !isNarrow && abandoned > 0 ? tr("{count} waiting, {abandoned} for users who left", counts) : trc("queries", "{count} waiting", counts);
  const limited = isNarrow ? tr("limit {limit}", counts) : tr("queue, limit {limit}", counts);
  const load = isNarrow ? tr("{busy}/{workers} busy", counts) : tr("{busy} of {workers} busy", counts);
  // On a phone, "database" is wider than its cylinder, so the queue's label makes room.
  const queueLabel = label(lane.x + lane.width / 2 - (isNarrow ? 8 : 0), baseline, limit === null ? tr("queue") : limited, queued ? waiting : trc("queue", "empty"), isLong ? "red" : queued ? "amber" : "muted");
  return [
    ...(showsQueue ? [...queue(database, lane), ...queueLabel] : []),
    ...cylinder(database, box),
    ...label(box.x + box.width / 2, baseline, tr("database"), load, busy === workers ? "amber" : "muted"),
  ];
}
