// Which part of the replication stream each server has: a lane for each, in the look of holdings.js.
// The replication lab's client overwrites its keys, so the keys can't tell. INFO can: a server has
// every write of a history up to its offset, and the master's offset in each frame says when that was.
// A server that was seen empty has none of the earlier ones. Single deletions can't be seen.

import { svg, useStyle } from "./dom.js";
import { format } from "./format.js";
import { lane, textWidth } from "./kit.js";
import { tr, trc } from "./translate.js";

useStyle("holdings.css");

/**
 * @typedef {{time: number, state: import("./replication-model.js").State}} Frame
 * @typedef {{history: string, from: number, to: number, since: number, until: number}} Batch what a master wrote between two frames
 * @typedef {{since: number, until: number, bytes: number, kind: "held" | "missing" | "at risk"}} Stretch
 * @typedef {Map<string, number>} Offsets an offset in each history
 * @typedef {{floor: Offsets, reach: Offsets}} Span a server has the writes after its floor, up to its reach
 * @typedef {{name: string, stretches: Stretch[], note: string}} Lane
 */

export const LANE_PITCH = 15;
const LANE_HEIGHT = 13;
const WIDTH_MIN = 2;
const GAP_SECONDS = 0.05; // as between the frames before and after an action
const PING_BYTES = 14; // an idle master's stream grows too

/** @type {(frames: Frame[]) => {batches: Batch[], parents: Map<string, [string, number]>}} */
function readPast(frames) {
  /** @type {Batch[]} */
  const batches = [];
  /** @type {Map<string, [string, number]>} the history that each one continues, and up to which offset */
  const parents = new Map();
  /** @type {Map<string, number>} */
  const written = new Map();
  frames.forEach(({ time, state: { nodes, histories = {} } }, at) => {
    for (const { name, role, offset } of nodes.filter((node) => node.name in histories)) {
      const [history, parent, branch] = histories[name];
      if (parent && branch !== undefined) parents.set(history, [parent, branch]);
      if (role !== "master") continue;
      const from = written.get(history) ?? (at ? branch ?? 0 : offset);
      if (offset - from > PING_BYTES) batches.push({ history, from, to: offset, since: frames[at - 1].time, until: time });
      written.set(history, offset);
    }
  });
  return { batches, parents };
}

/** @type {(history: string, offset: number, parents: Map<string, [string, number]>) => Map<string, number>} How far a server is in each history. */
function reachOf(history, offset, parents) {
  const reach = new Map([[history, offset]]);
  for (let next = parents.get(history); next && !reach.has(next[0]); next = parents.get(next[0])) reach.set(next[0], Math.min(next[1], ...reach.values()));
  return reach;
}

/** @type {(frames: Frame[], parents: Map<string, [string, number]>) => Map<string, Offsets>} Where each server's data was last empty. */
function floorsOf(frames, parents) {
  /** @type {Map<string, Offsets>} */
  const floors = new Map();
  frames.forEach(({ state: { nodes, histories = {} } }, at) => {
    const before = frames[Math.max(at - 1, 0)].state;
    for (const { name, keys, offset, follows, link } of nodes.filter((node) => node.name in histories)) {
      const [history] = histories[name];
      const reach = reachOf(history, offset, parents);
      if (keys === 0) floors.set(name, reach);
      else if (follows && link === "up") {
        // A resync replaces a replica's data, and its master's flush reaches it with the stream.
        const hasResynced = before.histories?.[name]?.[0] !== history || before.nodes.some((node) => node.name === name && node.link !== "up");
        const floor = new Map(hasResynced ? [] : floors.get(name));
        for (const [each, emptyAt] of floors.get(follows) ?? []) {
          if (emptyAt <= (reach.get(each) ?? 0)) floor.set(each, Math.max(emptyAt, floor.get(each) ?? 0));
        }
        floors.set(name, floor);
      }
    }
  });
  return floors;
}

/** @type {(batches: Batch[], own: Span, masters: Span, lostAt: number) => Stretch[]} */
function stretchesOf(batches, own, masters, lostAt) {
  /** @type {Stretch[]} */
  const stretches = [];
  for (const { history, from, to, since, until } of batches) {
    const spans = [own, masters].map(({ floor, reach }) => [floor, reach].map((offsets) => Math.min(Math.max(offsets.get(history) ?? 0, from), to)));
    const timeOf = (/** @type {number} */ offset) => (offset === to ? until : since + ((offset - from) / (to - from)) * (until - since));
    const edges = [...new Set([from, to, ...spans.flat()])].sort((a, b) => a - b);
    for (const [at, last] of edges.slice(1).entries()) {
      const first = edges[at];
      const [isHere, isThere] = spans.map(([floor, reach]) => floor <= first && last <= reach);
      if (!isHere && !isThere && until > lostAt) continue;
      const kind = !isHere ? "missing" : isThere ? "held" : "at risk";
      const before = stretches.findLast((each) => each.kind === kind);
      if (before && timeOf(first) - before.until < GAP_SECONDS) Object.assign(before, { until: timeOf(last), bytes: before.bytes + last - first });
      else stretches.push({ since: timeOf(first), until: timeOf(last), bytes: last - first, kind });
    }
  }
  return stretches;
}

/** @type {(stretches: Stretch[]) => string} */
function noteOn(stretches) {
  const [atRisk, missing] = ["at risk", "missing"].map((kind) => stretches.reduce((sum, each) => sum + (each.kind === kind ? each.bytes : 0), 0));
  if (atRisk) return tr("{size} not on the master", { size: format.bytes(atRisk) });
  return missing ? tr("{size} missing", { size: format.bytes(missing) }) : "";
}

/** @type {(frames: Frame[], index: number) => Lane[]} None without `histories`. */
export function streamLanes(frames, index) {
  const { nodes, master, histories, loss } = frames[index].state;
  if (!histories) return [];
  const past = frames.slice(0, index + 1);
  const { batches, parents } = readPast(past);
  // The last frame before a master lost all its keys.
  const lostAt = (loss && past.findLast(({ state }, at) => state.nodes.some(({ role, keys }) =>
    role === "master" && keys && (past[at + 1]?.state.loss?.keys ?? 0) - (state.loss?.keys ?? 0) >= keys))?.time) ?? -1;
  const reaches = new Map(nodes.filter(({ name }) => name in histories).map(({ name, offset }) => [name, reachOf(histories[name][0], offset, parents)]));
  const floors = floorsOf(past, parents);
  const spanOf = (/** @type {string} */ name) => ({ floor: floors.get(name) ?? new Map(), reach: reaches.get(name) ?? new Map() });
  return nodes.map(({ name, keys }) => {
    const own = reaches.get(name);
    if (!own) return { name, stretches: [], note: trc("process", "no answer") };
    const masters = reaches.get(master) ?? own;
    // A restart can bring back the data under a new ID, and then offsets say nothing about it.
    const isRelated = [...own.keys()].some((history) => masters.has(history));
    const isEitherEmpty = !keys || nodes.some((node) => node.name === master && !node.keys);
    if (!isRelated && !isEitherEmpty) return { name, stretches: [], note: tr("has another replication ID") };
    const stretches = stretchesOf(batches, spanOf(name), spanOf(reaches.has(master) ? master : name), lostAt);
    return { name, stretches, note: noteOn(stretches) };
  });
}

/** @type {(lanes: Lane[], master: string, area: {left: number, right: number, top: number, xOf: (time: number) => number}) => SVGElement} */
export function drawLanes(lanes, master, { left, right, top, xOf }) {
  return svg("g", { class: "rl-strip" }, lanes.map(({ name, stretches, note }, row) => {
    const y = top + row * LANE_PITCH;
    const boxes = stretches.map(({ since, until, kind }) => ({ "data-kind": kind, x: xOf(since), width: Math.max(xOf(until) - xOf(since), WIDTH_MIN) }));
    const [size, end] = [textWidth(note) + 8, Math.max(left, ...boxes.map(({ x, width }) => x + width))];
    // Inside its stretch if it fits, or else in the free part of the lane, or else at the end of a solid stretch.
    const inside = boxes.findLast((box) => box["data-kind"] !== "held" && box.width >= size);
    const solid = inside || end + size <= right ? undefined : boxes.findLast((box) => box["data-kind"] === "held" && box.width >= size);
    const place = solid ? { style: "fill: var(--rl-surface)", x: solid.x + solid.width - size + 4 } : { class: "rl-lane-halo", x: (inside?.x ?? Math.min(end, right - size)) + 4 };
    return lane({ name, tone: name === master ? "blue" : "muted", y, height: LANE_HEIGHT }, { left, right },
      boxes.map((box) => svg("rect", { ...box, y, height: LANE_HEIGHT })),
      note ? svg("text", { ...place, y: y + 10.5 }, note) : null);
  }));
}
