// Which part of the replication stream each server has: a lane for each, in the look of holdings.js.
// The replication lab's client overwrites its keys, so the keys can't tell. INFO can: a server has
// every write of a history up to its offset, and the master's offset in each frame says when that was.
//
//   streamLanes(frames, index) -> a Lane for each server; [] for a recording without `histories`
//   drawLanes(lanes, master, area) -> an SVG group

import { svg, useStyle } from "./dom.js";
import { fit, format } from "./format.js";
import { columns, tr, trc } from "./translate.js";

useStyle("network.css");
useStyle("holdings.css");

/**
 * @typedef {{time: number, state: import("./replication-model.js").State}} Frame
 * @typedef {{history: string, from: number, to: number, since: number, until: number}} Batch what a master wrote between two frames
 * @typedef {{since: number, until: number, bytes: number, kind: "held" | "missing" | "at risk"}} Stretch
 * @typedef {{name: string, stretches: Stretch[], note: string}} Lane
 */

export const LANE_PITCH = 15;
const LANE_HEIGHT = 13;
const LETTER_WIDTH = 6.4;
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

/** @type {(batches: Batch[], own: Map<string, number>, masters: Map<string, number>) => Stretch[]} */
function stretchesOf(batches, own, masters) {
  /** @type {Stretch[]} */
  const stretches = [];
  for (const { history, from, to, since, until } of batches) {
    const [here, there] = [own, masters].map((reach) => Math.min(Math.max(reach.get(history) ?? 0, from), to));
    const timeOf = (/** @type {number} */ offset) => (offset === to ? until : since + ((offset - from) / (to - from)) * (until - since));
    /** @type {[number, number, Stretch["kind"]][]} */
    const parts = [[from, Math.min(here, there), "held"], [Math.min(here, there), Math.max(here, there), here < there ? "missing" : "at risk"]];
    for (const [first, last, kind] of parts.filter((part) => part[0] < part[1])) {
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

/** @type {(frames: Frame[], index: number) => Lane[]} */
export function streamLanes(frames, index) {
  const { nodes, master, histories } = frames[index].state;
  if (!histories) return [];
  const { batches, parents } = readPast(frames.slice(0, index + 1));
  const reaches = new Map(nodes.filter(({ name }) => name in histories).map(({ name, offset }) => [name, reachOf(histories[name][0], offset, parents)]));
  return nodes.map(({ name, keys }) => {
    const own = reaches.get(name);
    if (!own) return { name, stretches: [], note: trc("process", "no answer") };
    const masters = reaches.get(master) ?? own;
    // A restart can bring back the data under a new ID, and then offsets say nothing about it.
    const isRelated = [...own.keys()].some((history) => masters.has(history));
    const isEitherEmpty = !keys || nodes.some((node) => node.name === master && !node.keys);
    if (!isRelated && !isEitherEmpty) return { name, stretches: [], note: tr("has another replication ID") };
    const stretches = stretchesOf(batches, own, masters);
    return { name, stretches, note: noteOn(stretches) };
  });
}

/** @type {(lanes: Lane[], master: string, area: {left: number, right: number, top: number, xOf: (time: number) => number}) => SVGElement} */
export function drawLanes(lanes, master, { left, right, top, xOf }) {
  return svg("g", { class: "rl-strip" }, lanes.map(({ name, stretches, note }, row) => {
    const y = top + row * LANE_PITCH;
    const boxes = stretches.map(({ since, until, kind }) => ({ "data-kind": kind, x: xOf(since), width: Math.max(xOf(until) - xOf(since), WIDTH_MIN) }));
    const [size, end] = [columns(note) * LETTER_WIDTH + 8, Math.max(left, ...boxes.map(({ x, width }) => x + width))];
    // Inside its stretch if it fits, or else in the free part of the lane.
    const inside = boxes.findLast((box) => box["data-kind"] !== "held" && box.width >= size);
    return svg("g", { class: "rl-lane", "data-name": name },
      svg("text", { "data-tone": name === master ? "blue" : "muted", y: y + 10.5 }, fit(name, left, LETTER_WIDTH)),
      svg("rect", { class: "rl-strip-track", x: left, y, width: right - left, height: LANE_HEIGHT }),
      boxes.map((box) => svg("rect", { ...box, y, height: LANE_HEIGHT })),
      note ? svg("text", { class: "rl-lane-halo", x: (inside?.x ?? Math.min(end, right - size)) + 4, y: y + 10.5 }, note) : null);
  }));
}
