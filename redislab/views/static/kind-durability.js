// Writes on their way to the disk. Three bars end at the latest write that has reached the server's
// memory, the page cache and the disk, so what a bar lacks is what a crash would lose. After the
// crash, all three end at what the server recovered. A simple opening with `omit` draws only the disk.

import { captionLine, drawingSize, svg } from "./dom.js";
import { format } from "./format.js";
import { note, scale } from "./kit.js";
import { simpleNeeds } from "./opening.js";
import { chartCanvas, runChart } from "./run-chart.js";
import { OUTCOMES, outcomePaint } from "./signs.js";
import { joinSentences, tr, trNoop, trn } from "./translate.js";

/**
 * The frames of views/lessons/durability.py, in numbers of writes. `meta.fault` names the crash.
 *
 * @typedef {{acknowledged: number, cached: number, stored: number, over: boolean, lost: number}} State
 * @typedef {import("./run-chart.js").Recording} Recording
 */

const BAR_PITCH = 42;
const CHART_HEIGHT = 140;

const { exact } = format;
const PLACES = /** @type {const} */ ([
  ["acknowledged", trNoop("In Redis's memory: {count}"), "blue"],
  ["cached", trNoop("In the page cache: {count}"), "violet"],
  ["stored", trNoop("On disk: {count}"), "teal"],
]);

/** @type {(fault: string) => string} The other fault is a command, kill -9. */
const faultName = (fault) => (fault === "power failure" ? tr("power failure") : fault);

/** @type {(state: State, fault: string) => string} */
function captionOf({ acknowledged, cached, stored, over, lost }, fault) {
  if (over) {
    return joinSentences([
      trn("After the {fault}, the server came back with {recovered} of its {count} write.", "After the {fault}, the server came back with {recovered} of its {count} writes.",
        acknowledged + lost, { fault: faultName(fault), recovered: exact(acknowledged) }),
      lost ? trn("{count} acknowledged write didn't survive.", "{count} acknowledged writes didn't survive.", lost) : tr("No acknowledged write was lost."),
    ]);
  }
  if (acknowledged <= stored) return tr("All writes are on disk.");
  // Saying that kill -9 would lose nothing would give away a prediction of lesson 2.3.
  return acknowledged > cached
    ? tr("A power failure now could lose the writes that aren't on disk yet, and even kill -9 would lose some.")
    : tr("A power failure now could lose the writes that aren't on disk yet.");
}

/** @type {(places: (typeof PLACES)[number][], state: State, most: number, width: number) => SVGElement[]} */
function bars(places, state, most, width) {
  const widthOf = scale(0, most, 0, width);
  return places.flatMap(([field, label, tone], row) => {
    const y = 26 + row * BAR_PITCH;
    const { patterns, paint } = outcomePaint(y + 2);
    const missing = state.over ? state.lost : state.acknowledged - state[field];
    const gap = { x: widthOf(state[field]), y, width: widthOf(missing), height: 16 };
    const shortfall = state.over ? tr("{count} lost", { count: exact(missing) }) : tr("{count} not here yet", { count: exact(missing) });
    return [
      svg("text", { y: y - 6, class: "rl-chart-title" }, tr(label, { count: exact(state[field]) })),
      note(width, y - 6, missing > 0 ? shortfall : "", state.over ? OUTCOMES.lost.tone : "muted", "end"),
      svg("rect", { y, width, height: 16, rx: 3, class: "rl-chart-track" }),
      ...(state.over ? [...patterns, paint(svg("rect", gap), "lost")] : [svg("rect", { ...gap, "data-tone": "muted", opacity: 0.35 })]),
      svg("rect", { y, width: widthOf(state[field]), height: 16, rx: 3, "data-tone": tone }),
    ];
  });
}

export default {
  player: true,
  events: true,
  /** @type {(stage: HTMLElement, first: Recording, context: {player: import("./player.js").Player}) => object} */
  mount(stage, _first, { player }) {
    const setCaption = captionLine(stage);
    const canvas = chartCanvas(stage);
    const size = drawingSize();
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state }) => ({ caption: captionOf(state, player.recording.meta.fault) }),
      resize: size.resize,
      /** @type {(frame: {state: State}, index: number) => void} */
      show({ state }, index) {
        const { frames, events, meta } = player.recording;
        const { width } = size;
        const places = PLACES.slice(simpleNeeds(stage, player).omit ? -1 : 0);
        if (!canvas.isOutdated(state, frames.at(-1), width, places.length)) return;
        const caption = captionOf(state, meta.fault);
        setCaption(caption, !state.over ? "" : state.lost ? "bad" : "good");
        const most = Math.max(1, ...frames.map((frame) => frame.state.acknowledged));
        const y = places.length * BAR_PITCH + 14;
        canvas.draw(width, y + CHART_HEIGHT, caption, [...bars(places, state, most, width), ...runChart({
          frames, index, box: { x: 0, y, width, height: CHART_HEIGHT }, title: tr("Writes over time"), formatValue: format.count, isStepped: true,
          series: places.map(([field, , tone]) => ({ name: "", tone, valueOf: (each) => each[field] })),
          marks: events.filter(({ kind }) => kind === "kill" || kind === "crash").map(({ time }) => ({ time, label: faultName(meta.fault), tone: "red" })),
        })]);
      },
    };
  },
};
