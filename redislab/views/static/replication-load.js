// Who answers the requests of a replication lab: a lane for each server, filled as high as its share.
// The numbers are the servers' own counts of GET and SET (views/topologies/replication_reads.py).
//
//   loadPeriods(frames) -> each server's share between two counts
//   loadLanes(periods, state, area) -> {parts, description}

import { svg } from "./dom.js";
import { BOLD, lane, textWidth } from "./kit.js";
import { joinPhrases } from "./node-labels.js";
import { tr } from "./translate.js";

/**
 * @typedef {import("./replication-model.js").State} State
 * @typedef {{reads: number, writes: number}} Share fractions of all requests
 * @typedef {{since: number, until: number, shares: Record<string, Share>}} Period
 */

export const LOAD_TOP = 20;
export const LOAD_PITCH = 31;
const LANE_HEIGHT = 28;

/** @type {(frames: {state: State}[]) => Period[]} */
export function loadPeriods(frames) {
  const counted = frames.flatMap(({ state: { requests, nodes } }, at) => (
    requests && requests.at !== frames[at - 1]?.state.requests?.at ? [{ ...requests, nodes }] : []));
  /** @type {Record<string, number[]>} A frozen server has no count, so its latest one is kept. */
  const latest = {};
  return counted.slice(1).map(({ at, counts, nodes }, index) => {
    const before = counted[index];
    Object.assign(latest, before.counts);
    const answered = Object.entries(counts).map(([name, totals]) => {
      const earlier = latest[name] ?? [0, 0];
      // A restart sets the counters back.
      const [reads, writes] = totals.map((total, kind) => (total < earlier[kind] ? total : total - earlier[kind]));
      // A replica's SETs come from its master, and not from a client.
      const isMaster = [nodes, before.nodes].every((each) => each.find((node) => node.name === name)?.role !== "replica");
      return { name, reads, writes: isMaster ? writes : 0 };
    });
    const all = answered.reduce((sum, { reads, writes }) => sum + reads + writes, 0) || 1;
    return { since: before.at, until: at, shares: Object.fromEntries(answered.map(({ name, reads, writes }) => [name, { reads: reads / all, writes: writes / all }])) };
  });
}

/** @type {(share?: Share) => string} */
function shareText({ reads, writes } = { reads: 0, writes: 0 }) {
  const percent = Math.round(100 * (reads + writes));
  if (reads && writes) return tr("{percent}%: reads and writes", { percent });
  if (reads) return tr("{percent}%: reads", { percent });
  return writes ? tr("{percent}%: only writes", { percent }) : "0%";
}

/**
 * @param {Period[]} periods
 * @param {State} state
 * @param {{left: number, right: number, xOf: (time: number) => number}} area
 */
export function loadLanes(periods, { nodes, master, requests }, { left, right, xOf }) {
  const past = periods.filter(({ until }) => until <= (requests?.at ?? 0));
  const latest = past.at(-1);
  const title = tr("Share of requests that each server answers");
  const lanes = nodes.map(({ name }, row) => {
    const top = LOAD_TOP + row * LOAD_PITCH;
    const totalIn = (/** @type {Period} */ { shares }) => (shares[name]?.reads ?? 0) + (shares[name]?.writes ?? 0);
    const outline = past.map((period) => `V${(top + LANE_HEIGHT * (1 - totalIn(period))).toFixed(1)}H${xOf(period.until).toFixed(1)}`).join("");
    const text = latest ? shareText(latest.shares[name]) : "";
    const size = textWidth(text, BOLD) + 12;
    const textStart = Math.min(xOf(latest?.until ?? 0), right - size) + 6;
    // If it began by answering everything, that is what its share is compared with.
    const alone = past[past.findIndex((period) => totalIn(period) < 0.995) - 1];
    const aloneText = alone && [shareText(alone.shares[name]), "100%"].find((each) => left + textWidth(each, BOLD) + 8 <= Math.min(xOf(alone.until), textStart));
    return lane({ name, tone: name === master ? "blue" : "muted", y: top, height: LANE_HEIGHT }, { left, right }, latest && [
      svg("path", { "data-tone": "blue", d: `M${xOf(past[0].since)},${top + LANE_HEIGHT}${outline}V${top + LANE_HEIGHT}Z` }),
      aloneText && svg("text", { class: "rl-chart-title", style: "fill: var(--rl-surface)", x: left + 4, y: top + 18 }, aloneText),
      // Near the end of the axis, the label lies over the bar.
      svg("rect", { class: "rl-share-plate", style: "fill: var(--rl-surface)", x: textStart - 4, y: top + 6, width: size - 4, height: 16, rx: 3 }),
      svg("text", { class: "rl-share rl-chart-title", x: textStart, y: top + 18 }, text),
    ]);
  });
  const shares = nodes.map(({ name }) => tr("{label}: {text}", { label: name, text: shareText(latest?.shares[name]) }));
  return {
    parts: [svg("text", { y: 12, class: "rl-chart-title" }, title), svg("g", { class: "rl-strip" }, lanes)],
    description: latest ? joinPhrases([title, ...shares]) : "",
  };
}
