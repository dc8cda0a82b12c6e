// A lane for each INFO field that the book's alert rules (redis-alerts.yml) watch: healthy, pending, or firing.
// A row shows the worst value on any server (views/topologies/replication_info.py). While a server doesn't
// answer, a healthy value is not known, and a row of its own shows the rule for a server that is down.
//
//   alertFields(limit, frames) -> the fields, where a link may be down for `limit` seconds
//   alertCaption(fields, state) -> a sentence on the most urgent alert, or ""
//   alertBoard(fields, frames, index, width) -> {parts, area, description}
//   withFullDisks(network, state) -> the picture, with the cause of a failed save at its server

import { svg } from "./dom.js";
import { BOLD, PLAIN, note, scale, textWidth } from "./kit.js";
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
 * @typedef {{title: string, name: string, valueOf: (state: State) => number | undefined, words?: string[], rule: Rule}} Field
 */

const WIDE_WIDTH_MIN = 700;
const [NAME_WIDTH, VERDICT_WIDTH] = [252, 170];
const LINE_HEIGHT = 16;
const LANE_HEIGHT = 18;
const ROW_GAP = 10;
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

/** @type {(frames: Frame[], role: string, title: string, rule: (seconds: number) => Omit<Rule, "limit">) => Field[]} A row, if such a server is ever down. */
function downField(frames, role, title, rule) {
  if (!frames.some(({ state }) => silentIn(state, role).length)) return [];
  const [levels, limit] = [downLevels(frames, role), MISSED_SECONDS_MAX + DOWN_RULE.wait];
  return [{
    title, name: "redis_up", words: ["0", "1"], valueOf: (state) => Number(!silentIn(state, role).length),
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
  {
    title: tr("The replica loses its link"), name: "master_link_down_since_seconds", rule: { ...ticket(limit), limit, isTimer: true },
    valueOf: (state) => Math.max(0, ...Object.values(state.link_down ?? {})) || unlessSilent(0, state, "replica"),
  },
  ...downField(frames, "replica", tr("A replica doesn't answer"), ticket),
  {
    title: tr("Redis can't save to disk"), name: "rdb_last_bgsave_status", words: ["ok", "err"], rule: { ...page(tr("page at once")), limit: 1 },
    valueOf: (state) => state.info?.rdb_last_bgsave_status && (Number(state.info.rdb_last_bgsave_status !== "ok") || unlessSilent(0, state)),
  },
  ...downField(frames, "master", tr("The master doesn't answer"), (limit) => ({
    ...page(tr("page after {seconds} s", { seconds: limit })),
    pending: { verdict: (seconds) => tr("wakes you up in {seconds} s", { seconds }), caption: tr("An alert that pages you is pending.") },
  })),
];

const levelOf = (/** @type {Field} */ { valueOf, rule }, /** @type {State} */ state) => (rule.levelOf ?? valueOf)(state);
const isFiring = (/** @type {Field} */ field, /** @type {State} */ state) => (levelOf(field, state) ?? 0) >= field.rule.limit;

/** @type {(fields: Field[], state: State) => string} */
export const alertCaption = (fields, state) => fields
  .map((field) => (isFiring(field, state) ? field.rule : levelOf(field, state) ? field.rule.pending : undefined)?.caption).findLast(Boolean) ?? "";

/** @type {(field: Field, state: State) => {verdict: string, tone?: string}} */
function verdictOf(field, state) {
  const [{ rule }, level] = [field, levelOf(field, state)];
  if (level === undefined) return { verdict: tr("not known") };
  if (!level) return { verdict: tr("no alert") };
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
    if (value && (!last || last.isOver)) episodes.push(last = { since: field.rule.isTimer ? time - value : time, until: time, isOver: false });
    if (!last || last.isOver) continue;
    Object.assign(last, { until: time, isOver: !value, hasRecovered: levelOf(field, state) === 0 });
    if (isFiring(field, state)) last.fired ??= time - (value - field.rule.limit);
  }
  return episodes;
}

/** @type {(field: Field, frames: Frame[], index: number, track: {left: number, right: number, top: number, xOf: (time: number) => number}) => SVGElement[]} */
function drawTrack(field, frames, index, { left, right, top, xOf }) {
  const { rule } = field;
  const past = frames.slice(0, index + 1);
  const y = top + LINE_HEIGHT;
  /** @type {(look: string, since: number, until: number) => SVGElement} */
  const bar = (look, since, until) => {
    const x = Math.max(xOf(since), left);
    return svg("rect", { class: look, "data-tone": rule.tone, x, y, width: Math.max(xOf(until) - x, 2), height: LANE_HEIGHT });
  };
  const healthy = past.slice(1).map(({ time, state }, at) => {
    const until = time - (rule.isTimer ? levelOf(field, state) ?? 0 : 0); // a timer knows when the trouble began
    return levelOf(field, past[at].state) === 0 && until > past[at].time ? `M${xOf(past[at].time).toFixed(1)},${y + LANE_HEIGHT / 2}H${xOf(until).toFixed(1)}` : "";
  });
  const parts = [
    svg("rect", { class: "rl-chart-track", x: left, y, width: right - left, height: LANE_HEIGHT }),
    svg("path", { class: "rl-chart-line", "data-tone": "teal", d: healthy.join("") }),
  ];
  let labelsStart = Infinity; // of labels that would overlap, the newest stays
  for (const { since, until, fired, hasRecovered } of episodesOf(field, past).reverse()) {
    if (fired !== since) parts.push(bar("rl-pending", since, fired ?? until));
    if (fired !== undefined) parts.push(bar("rl-firing", fired, until));
    else if (!hasRecovered) continue;
    const text = fired === undefined ? tr("too short: no alert") : rule.delay;
    const size = textWidth(text, fired === undefined ? PLAIN : BOLD);
    const from = Math.max(left, Math.min(xOf(fired ?? since), right - size));
    if (from + size > labelsStart) continue;
    labelsStart = from - 6;
    parts.push(fired === undefined ? note(from, y - 4, text) : svg("text", { class: "rl-chart-title", "data-tone": rule.tone, x: from, y: y - 4 }, text));
  }
  return parts;
}

/** @type {<Network extends {nodes: import("./network-nodes.js").NetworkNode[]}>(network: Network, state: any) => Network} */
export function withFullDisks(network, { faults = [] }) {
  const isFull = (/** @type {string} */ server) => faults.some((/** @type {any} */ { name, node }) => name === "faults.full_disk" && node === server);
  const nodes = network.nodes.map((node) => (node.role === "master" && node.state === "running" && isFull(node.name)
    ? { ...node, status: `${tr("master")} · ${tr("disk full")}`, tone: "red" } : node));
  return { ...network, nodes };
}

/** @type {(fields: Field[], frames: Frame[], index: number, width: number) => {parts: SVGElement[], area: {left: number, right: number, top: number, bottom: number}, description: string}} */
export function alertBoard(fields, frames, index, width) {
  const isWide = width >= WIDE_WIDTH_MIN;
  const [left, right] = isWide ? [NAME_WIDTH, width - VERDICT_WIDTH] : [6, width - 6];
  const { state } = frames[index];
  const xOf = scale(frames[0].time, frames[frames.length - 1].time, left, right);
  const parts = [];
  const phrases = [];
  let top = 4;
  for (const field of fields.filter(({ valueOf }) => frames.some((frame) => valueOf(frame.state) !== undefined))) {
    const { title, name, words, rule } = field;
    const value = field.valueOf(state);
    const label = `${name}: ${value === undefined ? "?" : words?.[value] ?? value}`;
    const { verdict, tone } = verdictOf(field, state);
    const look = { class: tone ? "rl-chart-title" : null, "data-tone": tone ?? "muted" };
    // A narrow row has its lane under its name, and its verdict under that.
    const laneTop = top + (isWide ? 0 : 2 * LINE_HEIGHT);
    const laneBottom = laneTop + LINE_HEIGHT + LANE_HEIGHT;
    const verdictAt = isWide ? { x: right + 14, y: laneBottom - 5 } : { x: right, y: laneBottom + 14, "text-anchor": "end" };
    parts.push(svg("g", { class: "rl-field" },
      svg("text", { class: "rl-chart-title", y: top + 12 }, title),
      note(0, top + 12 + LINE_HEIGHT, label),
      svg("text", { ...look, ...verdictAt }, verdict),
      drawTrack(field, frames, index, { left, right, top: laneTop, xOf })));
    phrases.push(title, label, verdict, isFiring(field, state) ? rule.delay : "");
    top = laneBottom + ROW_GAP + (isWide ? 0 : LINE_HEIGHT);
  }
  return { parts, area: { left, right, top, bottom: top + 2 }, description: joinPhrases(phrases) };
}
