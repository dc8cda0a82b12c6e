// How separate servers became a cluster: a small picture of each stage, on the time axis (timeline.js).

import { haveMet } from "./cluster-model.js";
import { svg } from "./dom.js";
import { note, textWidth } from "./kit.js";
import { tr } from "./translate.js";

/**
 * @typedef {import("./cluster-model.js").State} State
 * @typedef {{time: number, state: State}} Frame
 * @typedef {(name: string) => string} ToneOf
 * @typedef {object} Stage
 * @property {() => string} name
 * @property {(state: State) => number} progress zero until the stage begins
 * @property {(state: State) => string[][]} links
 */

const HEIGHT = 82;
const SKETCH_WIDTH = 108;
const ROW_PITCH = 32;
const GAP = 6;

/** @type {Stage["links"]} */
const acquaintances = (state) =>
  state.nodes
    .flatMap((a, at) => state.nodes.slice(at + 1).map((b) => [a.name, b.name]))
    .filter(([a, b]) => haveMet(state, a, b));

/** @type {Stage["links"]} */
const replications = ({ nodes }) =>
  nodes.filter(({ master }) => master).map(({ master, name }) => [master, name]);

/** @type {Stage[]} */
const STAGES = [
  { name: () => tr("strangers"), progress: () => 1, links: acquaintances },
  {
    name: () => tr("introduced"),
    progress: (state) => acquaintances(state).length,
    links: acquaintances,
  },
  {
    name: () => tr("slots split"),
    progress: ({ nodes }) => nodes.reduce((sum, { slots }) => sum + slots, 0),
    links: acquaintances,
  },
  {
    name: () => tr("with replicas"),
    progress: (state) => replications(state).length,
    links: replications,
  },
];

/** @type {(frames: Frame[]) => boolean} Whether the servers start out as strangers. */
export const beginsUnbuilt = ([first]) =>
  first?.state.nodes.length > 1 && !STAGES.slice(1).some(({ progress }) => progress(first.state));

/** Return the stages that were reached: when each began, and the frame that completed it. */
function stagesIn(/** @type {Frame[]} */ frames) {
  const reached = frames.map(({ state }) => STAGES.findLast(({ progress }) => progress(state)));
  return STAGES.flatMap((stage) => {
    const own = frames.filter((_, at) => reached[at] === stage);
    if (!own.length) return [];
    const progress = own.map(({ state }) => stage.progress(state));
    return [{ stage, since: own[0].time, frame: own[progress.indexOf(Math.max(...progress))] }];
  });
}

/** @type {(state: State, links: string[][], width: number, toneOf: ToneOf) => SVGElement[]} Two rows of nodes, centered on x = 0. */
function sketch({ nodes }, links, width, toneOf) {
  const perRow = Math.ceil(nodes.length / 2);
  const pitch = width / perRow;
  const places = new Map(
    nodes.map(({ name }, at) => [
      name,
      [((at % perRow) + 0.5) * pitch - width / 2, at < perRow ? 0 : ROW_PITCH],
    ]),
  );
  const lines = links
    .filter((ends) => ends.every((name) => places.has(name)))
    .map(([a, b]) => svg("path", { d: `M${places.get(a)}L${places.get(b)}` }));
  const dots = nodes.map(({ name, slots, master }) => {
    const [cx, cy] = places.get(name) ?? [];
    const tone = slots || master ? toneOf(name) : "muted";
    const role = master ? "replica" : "master";
    return svg("circle", {
      cx,
      cy,
      r: Math.min(7, pitch / 3),
      "data-tone": tone,
      "data-role": role,
    });
  });
  return [...lines, ...dots];
}

/** @type {(frames: Frame[], toneOf: ToneOf) => import("./timeline.js").Chart} */
export const stagesChart = (frames, toneOf) => ({
  height: HEIGHT,
  draw(xOf, bottom) {
    const stages = stagesIn(frames);
    const [left, right] = [-Infinity, Infinity].map(xOf);
    const width = Math.min(SKETCH_WIDTH, (right - left) / STAGES.length - 2 * GAP);
    const rooms = stages.map(({ stage }) => Math.max(width, textWidth(stage.name())) + GAP);
    let free = left;
    return stages.map(({ stage, since, frame: { time, state } }, at) => {
      // A stage stands in the middle of its time, unless its neighbors need that room.
      const middle = (xOf(since) + xOf(stages[at + 1]?.since ?? Infinity)) / 2;
      const latest = right - rooms.slice(at).reduce((sum, room) => sum + room);
      const x = Math.max(free, Math.min(middle - rooms[at] / 2, latest)) + rooms[at] / 2;
      free = x + rooms[at] / 2;
      const element = svg(
        "g",
        { class: "rl-stage-sketch", transform: `translate(${x},${bottom - HEIGHT + 14})` },
        sketch(state, stage.links(state), width, toneOf),
        note(0, ROW_PITCH + 23, stage.name(), "ink", "middle"),
      );
      return { element, time };
    });
  },
});
