// A few INFO fields on one time axis, each with what the book's alert rules (redis-alerts.yml) make of it.
// A row shows the worst value on any server (views/topologies/replication_info.py).
//
//   alertFields(limit) -> the fields, where a link may be down for `limit` seconds
//   alertBoard(fields, frames, index, width) -> {parts, axis, description}

import { svg } from "./dom.js";
import { joinPhrases } from "./node-labels.js";
import { note } from "./run-chart.js";
import { axisTicks } from "./time-axis.js";
import { columns, tr } from "./translate.js";

/**
 * @typedef {import("./replication-model.js").State} State
 * @typedef {{time: number, state: State}} Frame
 * @typedef {object} Rule
 * @property {number} limit the value at which it fires
 * @property {boolean} [isTimer] whether the value counts the seconds for which the rule has waited
 * @property {string} tone
 * @property {string} verdict what it asks of you
 * @property {string} delay how soon it fires
 * @property {string} caption
 * @typedef {{name: string, height: number, valueOf: (state: State) => number | undefined, words?: string[], rule?: Rule}} Field
 */

const WIDE_WIDTH_MIN = 700;
const [NAME_WIDTH, VERDICT_WIDTH] = [252, 170];
const LINE_HEIGHT = 16;
const ROW_GAP = 6;
const LETTER_WIDTH = 7;

/** @type {(limit: number) => Field[]} */
export const alertFields = (limit) => [
  ...["connected_clients", "instantaneous_ops_per_sec"].map((name) => ({ name, height: 18, valueOf: (/** @type {State} */ { info }) => info?.[name] })),
  {
    name: "master_link_down_since_seconds", height: 62, valueOf: ({ link_down: seconds = {} }) => Math.max(0, ...Object.values(seconds)),
    rule: {
      limit, isTimer: true, tone: "amber", verdict: tr("can wait until morning"), delay: tr("ticket after {seconds} s", { seconds: limit }),
      caption: tr("An alert opens a ticket."),
    },
  },
  {
    name: "rdb_last_bgsave_status", height: 34, words: ["ok", "err"], valueOf: ({ info }) => info?.rdb_last_bgsave_status && Number(info.rdb_last_bgsave_status !== "ok"),
    rule: { limit: 1, tone: "red", verdict: tr("wakes you up"), delay: tr("page at once"), caption: tr("An alert pages you.") },
  },
];

export const isFiring = (/** @type {Field} */ { valueOf, rule }, /** @type {State} */ state) => (valueOf(state) ?? 0) >= (rule?.limit ?? Infinity);

/** @type {(field: Field, frames: Frame[]) => {since: number, until: number, fired?: number, isOver: boolean}[]} When its rule's condition held. */
function episodesOf(field, frames) {
  /** @type {ReturnType<typeof episodesOf>} */
  const episodes = [];
  for (const { time, state } of frames) {
    const value = field.valueOf(state) ?? 0;
    let last = episodes.at(-1);
    if (value && (!last || last.isOver)) episodes.push(last = { since: field.rule?.isTimer ? time - value : time, until: time, isOver: false });
    if (!last || last.isOver) continue;
    Object.assign(last, { until: time, isOver: !value });
    if (field.rule && isFiring(field, state)) last.fired ??= time - (value - field.rule.limit);
  }
  return episodes;
}

/** @type {(field: Field, frames: Frame[], index: number, track: {left: number, right: number, top: number, xOf: (time: number) => number}) => SVGElement[]} */
function drawTrack(field, frames, index, { left, right, top, xOf }) {
  const { height, valueOf, rule, words } = field;
  const past = frames.slice(0, index + 1);
  const most = Math.max(rule?.isTimer ? rule.limit * 1.5 : 1, ...frames.map(({ state }) => (valueOf(state) ?? 0) * (rule ? 1 : 1.5)));
  const yOf = (/** @type {number} */ value) => (top + height - 3 - (value / most) * (height - 6)).toFixed(1);
  const d = past.map(({ time, state }, at) => {
    const [value, x] = [valueOf(state), xOf(time).toFixed(1)];
    if (value === undefined) return "";
    if (!at || valueOf(past[at - 1].state) === undefined) return `M${x},${yOf(value)}`;
    return words ? `H${x}V${yOf(value)}` : `L${x},${yOf(value)}`;
  }).join("");
  const parts = [svg("rect", { class: "rl-chart-track", x: left, y: top, width: right - left, height })];
  const labels = [];
  const labelStarts = [Infinity, Infinity]; // of labels that would overlap, the newest stays
  for (const { since, until, fired, isOver } of rule ? episodesOf(field, past).reverse() : []) {
    if (!rule || (fired === undefined && !isOver)) continue;
    const [text, row] = fired === undefined ? [tr("too short: no alert"), 1] : [rule.delay, 0];
    const size = columns(text) * LETTER_WIDTH;
    const from = Math.max(left + 4, fired === undefined ? Math.min((xOf(since) + xOf(until) - size) / 2, right - size) : xOf(fired) - size - 6);
    if (fired !== undefined) {
      parts.push(svg("rect", { class: "rl-firing", "data-tone": rule.tone, x: xOf(fired), y: top, width: Math.max(xOf(until) - xOf(fired), 2), height }));
    }
    if (from + size > labelStarts[row]) continue;
    labelStarts[row] = from;
    labels.push(row ? note(from, top + height - 24, text) : svg("text", { class: "rl-chart-title", "data-tone": rule.tone, x: from + size, y: top + 15, "text-anchor": "end" }, text));
  }
  if (rule?.isTimer) parts.push(svg("path", { class: "rl-chart-mark", "data-tone": rule.tone, d: `M${left},${yOf(rule.limit)}H${right}` }));
  return [...parts, svg("path", { class: "rl-chart-line", d, "data-tone": rule?.tone ?? "muted" }), ...labels];
}

/** @type {(fields: Field[], frames: Frame[], index: number, width: number) => {parts: SVGElement[], axis: import("./time-axis.js").Axis, description: string}} */
export function alertBoard(fields, frames, index, width) {
  const isWide = width >= WIDE_WIDTH_MIN;
  const [left, right] = isWide ? [NAME_WIDTH, width - VERDICT_WIDTH] : [6, width - 6];
  const [start, end, { state }] = [frames[0].time, frames[frames.length - 1].time, frames[index]];
  const xOf = (/** @type {number} */ time) => left + (Math.max(time - start, 0) / (end - start || 1)) * (right - left);
  const title = tr("INFO, worst value on any server");
  const parts = [svg("text", { y: 12, class: "rl-chart-title" }, title)];
  const phrases = [title];
  let top = LINE_HEIGHT + 4;
  for (const field of fields.filter(({ valueOf }) => frames.some((frame) => valueOf(frame.state) !== undefined))) {
    const { name, height, words, rule } = field;
    const value = field.valueOf(state);
    const fires = isFiring(field, state) ? rule : undefined;
    const label = `${name}: ${value === undefined ? "?" : words?.[value] ?? value}`;
    const verdict = fires?.verdict ?? (value === undefined ? "" : rule && value ? tr("alert pending") : tr("no alert"));
    // A narrow row has its words above its track, and a long verdict on a line of its own.
    const lines = isWide ? 0 : 1 + Number((columns(name) + columns(rule?.verdict ?? tr("no alert")) + 6) * LETTER_WIDTH > width);
    const [nameY, verdictY] = isWide ? Array(2).fill(top + height / 2 + 4) : [top + 11, top + lines * LINE_HEIGHT - 5];
    const look = { class: fires ? "rl-chart-title" : null, "data-tone": fires?.tone ?? "muted" };
    top += lines * LINE_HEIGHT;
    parts.push(svg("g", { class: "rl-field" },
      svg("text", { y: nameY, "data-tone": fires?.tone ?? null }, label),
      svg("text", { ...look, x: isWide ? right + 14 : right, y: verdictY, "text-anchor": isWide ? "start" : "end" }, verdict),
      drawTrack(field, frames, index, { left, right, top, xOf })));
    phrases.push(label, verdict, fires?.delay ?? "");
    top += height + ROW_GAP;
  }
  const axis = { left, right, y: top + 2, start, end };
  parts.push(svg("path", { class: "rl-axis", d: `M${left},${axis.y}H${right}` }), ...axisTicks(axis, start));
  return { parts, axis, description: joinPhrases(phrases) };
}
