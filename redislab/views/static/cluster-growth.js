// Servers that join a cluster and leave it again: a chart of their slots on the time axis (timeline.js), and
// those that have just left. A lesson asks for both with `meta.opening.growth`.

import { html, setText, svg } from "./dom.js";
import { BOLD, scale, textWidth } from "./kit.js";
import { slotCount } from "./node-labels.js";
import { slotsIn } from "./slot-bars.js";
import { tr } from "./translate.js";

/**
 * @typedef {import("./cluster-model.js").Member} Member
 * @typedef {{time: number, state: import("./cluster-model.js").State}} Frame
 * @typedef {{since: number, time: number, node: Member}} Departure between the last frame with a node and the first without it
 * @typedef {{time: number, slots: number | null}} Sample null while there is no added server
 */

const CHART_HEIGHT = 62;
const PLOT_HEIGHT = 44;
const DEPARTED_SECONDS = 5; // for which a removed server keeps its place in the picture

/** @type {(frame: Frame, name: string) => boolean} */
const hasNode = ({ state }, name) => state.nodes.some((node) => node.name === name);

/** @type {(frames: Frame[]) => Departure[]} */
export const departuresIn = (frames) => frames.slice(1).flatMap((frame, at) =>
  frames[at].state.nodes.filter(({ name }) => !hasNode(frame, name)).map((node) => ({ since: frames[at].time, time: frame.time, node })));

/** @type {(departures: Departure[], event: import("./kind-cluster.js").LabEvent) => boolean} The log has only the end of a removed server's process. */
export const isRemoval = (departures, { time, node: name, kind }) => /^(kill|stop)$/.test(kind)
  && departures.some(({ node, ...when }) => node.name === name && node.state === "running" && when.since <= time && time <= when.time + 1e-6);

/** @type {(departures: Departure[], frame: Frame) => Member[]} */
export function justDeparted(departures, frame) {
  const recent = departures.filter(({ time, node }) => time <= frame.time && frame.time < time + DEPARTED_SECONDS && !hasNode(frame, node.name));
  return [...new Map(recent.map(({ node }) => [node.name, node])).values()];
}

/** @type {(frames: Frame[]) => {names: string[], samples: Sample[]}} The servers that the first frame lacks, and how many slots they own. */
export function growthOf(frames) {
  const added = frames.map(({ state }) => state.nodes.map(({ name }) => name).filter((name) => !hasNode(frames[0], name)));
  const samples = frames.map(({ time, state }, at) => ({
    time, slots: added[at].length ? slotsIn((state.owners ?? state.shares).filter(([, , owner]) => added[at].includes(owner))) : null,
  }));
  return { names: [...new Set(added.flat())], samples };
}

/** @type {(samples: Sample[], xOf: (time: number) => number, yOf: (slots: number) => number) => string} A closed shape for each stay in the cluster. */
export function outlineOf(samples, xOf, yOf) {
  return samples.map(({ time, slots }, at) => {
    if (slots === null) return "";
    const [isFirst, isLast] = [at - 1, at + 1].map((other) => (samples[other]?.slots ?? null) === null);
    const x = xOf(time).toFixed(1);
    return `${isFirst ? `M${x},${yOf(0)}` : ""}L${x},${yOf(slots).toFixed(1)}${isLast ? `V${yOf(0)}z` : ""}`;
  }).join("");
}

export function growthChart() {
  const summary = html("p", { class: "rl-growth-summary" });
  /** @type {(now: number) => void} */
  let reveal = () => {};
  return {
    summary,
    /** @type {(frames: Frame[], toneOf: (name: string) => string) => import("./timeline.js").Chart} */
    chart: (frames, toneOf) => ({
      height: CHART_HEIGHT,
      draw(xOf, bottom) {
        const { names, samples } = growthOf(frames);
        const most = Math.max(1, ...samples.map(({ slots }) => slots ?? 0));
        const yOf = scale(0, most, bottom - 1, bottom - PLOT_HEIGHT);
        const [left, right] = [-Infinity, Infinity].map(xOf);
        const title = names.length === 1 ? tr("Slots on {node}", { node: names[0] }) : tr("Slots on added servers");
        const [area, peakLabel] = [svg("path", {}), svg("text", {})];
        let shown = -1;
        reveal = (now) => {
          const count = samples.findLastIndex(({ time }) => time <= now + 1e-6) + 1;
          if (count === shown) return;
          shown = count;
          const past = samples.slice(0, count);
          const slots = Math.max(0, ...past.map((sample) => sample.slots ?? 0));
          const x = xOf(past.find((sample) => sample.slots === slots)?.time ?? 0);
          area.setAttribute("d", outlineOf(past, xOf, yOf));
          const titleEnd = slots > most / 2 ? left + textWidth(title, BOLD) + 8 : 0; // a low label passes under the title
          peakLabel.setAttribute("x", String(Math.min(Math.max(x, titleEnd), right - textWidth(slotCount(slots), BOLD))));
          peakLabel.setAttribute("y", String(yOf(slots) - 4));
          setText(peakLabel, slots ? slotCount(slots) : "");
          setText(summary, tr("{title}: {now} now, and {most} at the most.", { title, now: past.at(-1)?.slots ?? 0, most: slots }));
        };
        const heading = svg("text", { x: left, y: bottom - CHART_HEIGHT + 13 }, title);
        const axis = svg("path", { class: "rl-strip-axis", d: `M${left},${bottom}H${right}` });
        const plot = svg("g", { class: "rl-growth", "data-tone": names.length === 1 ? toneOf(names[0]) : "ink" }, area, heading, peakLabel);
        return [axis, plot].map((element) => ({ element, time: -Infinity }));
      },
    }),
    show: (/** @type {number} */ now) => reveal(now),
  };
}
