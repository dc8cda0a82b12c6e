// A few INFO fields on one time axis, each with what the book's alert rules (redis-alerts.yml) make of it.
// A row shows the worst value on any server (views/topologies/replication_info.py). While a server doesn't
// answer, a healthy value is not known, and a row of its own shows the rule for a server that is down.
//
//   alertFields(limit, frames) -> the fields, where a link may be down for `limit` seconds
//   alertCaption(fields, state) -> a sentence on the most urgent alert, or ""
//   alertBoard(fields, frames, index, width) -> {parts, area, description}

import { svg } from "./dom.js";
import { BOLD, note, scale, textWidth } from "./kit.js";
import { joinPhrases } from "./node-labels.js";
import { tr } from "./translate.js";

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
 * @property {(state: State) => number} [levelOf] what it compares with its limit, if not the field's value
 * @property {{verdict: (seconds: number) => string, caption: string}} [pending] its warning before it fires
 * @typedef {{name: string, height: number, valueOf: (state: State) => number | undefined, words?: string[], rule?: Rule}} Field
 */

const WIDE_WIDTH_MIN = 700;
const [NAME_WIDTH, VERDICT_WIDTH] = [252, 170];
const LINE_HEIGHT = 16;
const ROW_GAP = 6;
// RedisDown and RedisReplicaDown: a server has answered under 60% of the scrapes of two minutes, for 30 seconds.
const DOWN_RULE = { window: 120, share: 0.6, wait: 30 };
const MISSED_SECONDS_MAX = DOWN_RULE.window * (1 - DOWN_RULE.share);

/** @type {(state: State, role?: string) => string[]} The servers that don't answer. */
const silentIn = ({ nodes }, role) => nodes.filter((node) => node.state !== "running" && (!role || role === (node.role || "master"))).map(({ name }) => name);
/** @type {(value: number, state: State, role?: string) => number | undefined} A silent server may have a worse value. */
const unlessSilent = (value, state, role) => (silentIn(state, role).length ? undefined : value);

/** @type {(frames: Frame[], role: string) => Map<State, number>} How many seconds the rule for a server that is down has counted. */
function downLevels(frames, role) {
  /** @type {Map<string, {gaps: number[][], isDown: boolean, since?: number}>} */
  const servers = new Map();
  return new Map(frames.map(({ time, state }) => {
    const silent = silentIn(state, role);
    for (const name of silent) if (!servers.has(name)) servers.set(name, { gaps: [], isDown: false });
    const levels = [...servers].map(([name, server]) => {
      if (server.isDown) server.gaps[0][1] = time;
      else if (silent.includes(name)) server.gaps.unshift([time, time]);
      server.isDown = silent.includes(name);
      const missed = server.gaps.reduce((sum, [from, to]) => sum + Math.max(to - Math.max(from, time - DOWN_RULE.window), 0), 0);
      server.since = missed > MISSED_SECONDS_MAX ? server.since ?? time - (missed - MISSED_SECONDS_MAX) : undefined;
      if (server.since !== undefined) return MISSED_SECONDS_MAX + time - server.since;
      return server.isDown ? Math.max(missed, Number.MIN_VALUE) : 0; // pending from its first moment
    });
    return [state, Math.max(0, ...levels)];
  }));
}

/** @type {(frames: Frame[], role: string, name: string, rule: (seconds: number) => Omit<Rule, "limit">) => Field[]} A row, if such a server is ever down. */
function downField(frames, role, name, rule) {
  if (!frames.some(({ state }) => silentIn(state, role).length)) return [];
  const [levels, limit] = [downLevels(frames, role), MISSED_SECONDS_MAX + DOWN_RULE.wait];
  return [{
    name, height: 34, words: ["0", "1"], valueOf: (state) => Number(!silentIn(state, role).length),
    rule: { ...rule(limit), limit, levelOf: (state) => levels.get(state) ?? 0 },
  }];
}

/** @type {(seconds: number) => Omit<Rule, "limit">} */
const ticket = (seconds) => ({
  tone: "amber", verdict: tr("can wait until morning"), delay: tr("ticket after {seconds} s", { seconds }), caption: tr("An alert opens a ticket."),
});
/** @type {(delay: string) => Omit<Rule, "limit">} */
const page = (delay) => ({ tone: "red", verdict: tr("wakes you up"), delay, caption: tr("An alert pages you.") });

/** @type {(limit: number, frames: Frame[]) => Field[]} The most urgent come last. */
export const alertFields = (limit, frames) => [
  ...["connected_clients", "instantaneous_ops_per_sec"].map((name) => ({ name, height: 18, valueOf: (/** @type {State} */ state) => unlessSilent(state.info?.[name], state) })),
  {
    name: "master_link_down_since_seconds", height: 62, rule: { ...ticket(limit), limit, isTimer: true },
    valueOf: (state) => Math.max(0, ...Object.values(state.link_down ?? {})) || unlessSilent(0, state, "replica"),
  },
  ...downField(frames, "replica", `redis_up (${tr("replica")})`, ticket),
  {
    name: "rdb_last_bgsave_status", height: 34, words: ["ok", "err"], rule: { ...page(tr("page at once")), limit: 1 },
    valueOf: (state) => state.info?.rdb_last_bgsave_status && (Number(state.info.rdb_last_bgsave_status !== "ok") || unlessSilent(0, state)),
  },
  ...downField(frames, "master", `redis_up (${tr("master")})`, (limit) => ({
    ...page(tr("page after {seconds} s", { seconds: limit })),
    pending: { verdict: (seconds) => tr("wakes you up in {seconds} s", { seconds }), caption: tr("An alert that pages you is pending.") },
  })),
];

const levelOf = (/** @type {Field} */ { valueOf, rule }, /** @type {State} */ state) => (rule?.levelOf ?? valueOf)(state);
const isFiring = (/** @type {Field} */ field, /** @type {State} */ state) => (levelOf(field, state) ?? 0) >= (field.rule?.limit ?? Infinity);

/** @type {(fields: Field[], state: State) => string} */
export const alertCaption = (fields, state) => fields
  .map((field) => (isFiring(field, state) ? field.rule : levelOf(field, state) ? field.rule?.pending : undefined)?.caption).findLast(Boolean) ?? "";

/** @type {(field: Field, state: State) => {verdict: string, tone?: string}} */
function verdictOf(field, state) {
  const [{ rule }, level] = [field, levelOf(field, state)];
  if (level === undefined) return { verdict: tr("not known") };
  if (!rule || !level) return { verdict: tr("no alert") };
  if (isFiring(field, state)) return rule;
  return rule.pending ? { verdict: rule.pending.verdict(Math.ceil(rule.limit - level)), tone: rule.tone } : { verdict: tr("alert pending") };
}

/** @type {(field: Field, frames: Frame[]) => {since: number, until: number, fired?: number, isOver: boolean, hasRecovered?: boolean}[]} When its rule's condition held. */
function episodesOf(field, frames) {
  /** @type {ReturnType<typeof episodesOf>} */
  const episodes = [];
  for (const { time, state } of frames) {
    const value = levelOf(field, state) ?? 0;
    let last = episodes.at(-1);
    if (value && (!last || last.isOver)) episodes.push(last = { since: field.rule?.isTimer ? time - value : time, until: time, isOver: false });
    if (!last || last.isOver) continue;
    Object.assign(last, { until: time, isOver: !value, hasRecovered: levelOf(field, state) === 0 });
    if (field.rule && isFiring(field, state)) last.fired ??= time - (value - field.rule.limit);
  }
  return episodes;
}

/** @type {(field: Field, frames: Frame[], index: number, track: {left: number, right: number, top: number, xOf: (time: number) => number}) => SVGElement[]} */
function drawTrack(field, frames, index, { left, right, top, xOf }) {
  const { height, valueOf, rule, words } = field;
  const past = frames.slice(0, index + 1);
  const most = Math.max(rule?.isTimer ? rule.limit * 1.5 : 1, ...frames.map(({ state }) => (valueOf(state) ?? 0) * (rule ? 1 : 1.5)));
  const yOf = scale(0, most, top + height - 3, top + 3);
  const d = past.map(({ time, state }, at) => {
    const [value, x] = [valueOf(state), xOf(time).toFixed(1)];
    if (value === undefined) return "";
    if (!at || valueOf(past[at - 1].state) === undefined) return `M${x},${yOf(value)}`;
    return words ? `H${x}V${yOf(value)}` : `L${x},${yOf(value)}`;
  }).join("");
  const parts = [svg("rect", { class: "rl-chart-track", x: left, y: top, width: right - left, height })];
  const labels = [];
  const labelStarts = [Infinity, Infinity]; // of labels that would overlap, the newest stays
  for (const { since, until, fired, hasRecovered } of rule ? episodesOf(field, past).reverse() : []) {
    if (!rule || (fired === undefined && !hasRecovered)) continue;
    const [text, row] = fired === undefined ? [tr("too short: no alert"), rule.isTimer ? 1 : 0] : [rule.delay, 0];
    const size = textWidth(text, BOLD);
    const from = Math.max(left + 4, fired === undefined ? Math.min((xOf(since) + xOf(until) - size) / 2, right - size) : xOf(fired) - size - 6);
    if (fired !== undefined) {
      parts.push(svg("rect", { class: "rl-firing", "data-tone": rule.tone, x: xOf(fired), y: top, width: Math.max(xOf(until) - xOf(fired), 2), height }));
    }
    if (from + size > labelStarts[row]) continue;
    labelStarts[row] = from;
    labels.push(fired === undefined ? note(from, row ? top + height - 24 : top + 20, text) : svg("text", { class: "rl-chart-title", "data-tone": rule.tone, x: from + size, y: top + 15, "text-anchor": "end" }, text));
  }
  if (rule?.isTimer) parts.push(svg("path", { class: "rl-chart-mark", "data-tone": rule.tone, d: `M${left},${yOf(rule.limit)}H${right}` }));
  return [...parts, svg("path", { class: "rl-chart-line", d, "data-tone": rule?.tone ?? "muted" }), ...labels];
}

/** @type {(fields: Field[], frames: Frame[], index: number, width: number) => {parts: SVGElement[], area: {left: number, right: number, top: number, bottom: number}, description: string}} */
export function alertBoard(fields, frames, index, width) {
  const isWide = width >= WIDE_WIDTH_MIN;
  const [left, right] = isWide ? [NAME_WIDTH, width - VERDICT_WIDTH] : [6, width - 6];
  const { state } = frames[index];
  const xOf = scale(frames[0].time, frames[frames.length - 1].time, left, right);
  const title = tr("INFO, worst value on any server");
  const parts = [svg("text", { y: 12, class: "rl-chart-title" }, title)];
  const phrases = [title];
  let top = LINE_HEIGHT + 4;
  for (const field of fields.filter(({ valueOf }) => frames.some((frame) => valueOf(frame.state) !== undefined))) {
    const { name, height, words, rule } = field;
    const value = field.valueOf(state);
    const label = `${name}: ${value === undefined ? "?" : words?.[value] ?? value}`;
    const { verdict, tone } = verdictOf(field, state);
    // A narrow row has its words above its track, and a long verdict on a line of its own.
    const lines = isWide ? 0 : 1 + Number(textWidth(`${name}: 000`) + textWidth(rule?.pending?.verdict(rule.limit) ?? rule?.verdict ?? tr("not known"), BOLD) + 12 > width);
    const [nameY, verdictY] = isWide ? Array(2).fill(top + height / 2 + 4) : [top + 11, top + lines * LINE_HEIGHT - 5];
    const look = { class: tone ? "rl-chart-title" : null, "data-tone": tone ?? "muted" };
    top += lines * LINE_HEIGHT;
    parts.push(svg("g", { class: "rl-field" },
      svg("text", { y: nameY, "data-tone": tone ?? null }, label),
      svg("text", { ...look, x: isWide ? right + 14 : right, y: verdictY, "text-anchor": isWide ? "start" : "end" }, verdict),
      drawTrack(field, frames, index, { left, right, top, xOf })));
    phrases.push(label, verdict, rule && isFiring(field, state) ? rule.delay : "");
    top += height + ROW_GAP;
  }
  return { parts, area: { left, right, top, bottom: top + 2 }, description: joinPhrases(phrases) };
}
