// The stale-read meter: a gauge with the share of stale reads in the current run, one mark for each
// of the latest reads, and a chart of that share over all runs. Above them, one read as an example.

import { captionLine, drawingSize, svg } from "./dom.js";
import { format } from "./format.js";
import { describeTag, tagElement } from "./key-tag.js";
import { legend, note } from "./kit.js";
import { chartCanvas, runChart } from "./run-chart.js";
import { OUTCOMES } from "./signs.js";
import { joinSentences, tr, trn } from "./translate.js";

/**
 * The frames of views/lessons/stale_reads.py. Times are in seconds, and shares run from 0 to 1.
 * `recent` has a "0" (fresh) or a "1" (stale) for each read. `example` is a `Read` of experiments/stale_reads.py.
 *
 * @typedef {{lag: number, rate: number, expected: number, share: number, total: number, reads: number,
 *   stale: number, age: number, recent: string, example?: [string, number, number]}} State
 * @typedef {import("./run-chart.js").Recording} Recording
 */

const GAUGE_WIDTH = 250;
const RADIUS = 92;
const HEIGHT = 180;
const MARK_PITCH = 7;
const EXAMPLE_HEIGHT = 46;

/** @type {(share: number) => string} */
const percent = (share) => `${(share * 100).toFixed(share > 0 && share < 0.1 ? 1 : 0)}%`;

const { exact } = format;

/** @type {(state: State) => string} */
function captionOf({ lag, rate, stale, reads, total, expected, age }) {
  return joinSentences([
    tr("With {lag} of lag and {writes} per second to each key, {stale} of {reads} from the replica were stale: {measured}, where the formula predicts {predicted}.", {
      lag: format.seconds(lag), writes: trn("{count} write", "{count} writes", rate, { count: exact(rate) }), stale: exact(stale),
      reads: trn("{count} read", "{count} reads", reads), measured: percent(total), predicted: percent(expected),
    }),
    stale > 0 && tr("The median stale value was {age} out of date.", { age: format.seconds(age) }),
  ]);
}

/** @type {(state: State, cx: number, cy: number) => SVGElement[]} A half circle from 0 to 100%. */
function gauge({ total, expected }, cx, cy) {
  /** @type {(share: number, r: number) => string} */
  const point = (share, r) => `${(cx - r * Math.cos(Math.PI * share)).toFixed(1)},${(cy - r * Math.sin(Math.PI * share)).toFixed(1)}`;
  /** @type {(share: number, tone: string, opacity: number) => SVGElement} */
  const arc = (share, tone, opacity) => svg("path", {
    d: `M${point(0, RADIUS)}A${RADIUS},${RADIUS} 0 0 1 ${point(share, RADIUS)}`, class: "rl-chart-band", "data-tone": tone, "stroke-width": 20, opacity,
  });
  return [
    arc(1, "muted", 0.14), arc(total, OUTCOMES.stale.tone, 1),
    svg("path", { d: `M${point(expected, RADIUS - 14)}L${point(expected, RADIUS + 14)}`, class: "rl-chart-line", "data-tone": "ink" }),
    svg("text", { x: cx, y: cy - 20, "text-anchor": "middle", class: "rl-big" }, tr("{percent} stale", { percent: percent(total) })),
    note(cx, cy - 2, tr("{percent} predicted", { percent: percent(expected) }), "muted", "middle"),
    note(cx - RADIUS, cy + 15, "0%", "muted", "middle"), note(cx + RADIUS, cy + 15, "100%", "muted", "middle"),
  ];
}

/** @type {(isStale: boolean, x: number, y: number) => SVGElement} A stale read is taller, so color isn't the only cue. */
const readMark = (isStale, x, y) => svg("rect", { x, y: y - (isStale ? 9 : 4), width: 5, height: isStale ? 9 : 4, rx: 1.5, fill: "var(--tone)", "data-tone": OUTCOMES[isStale ? "stale" : "acknowledged"].tone });

/** @type {(recent: string, x: number, y: number) => SVGElement[]} */
function latestReads(recent, x, y) {
  const perRow = Math.floor((GAUGE_WIDTH - 16) / MARK_PITCH);
  return [...recent.slice(-2 * perRow)].map((read, at) => readMark(read === "1", x + (at % perRow) * MARK_PITCH, y + Math.floor(at / perRow) * 13));
}

/** @type {(state: State) => {label: string, tag: import("./key-tag.js").KeyTag}[]} */
function exampleOf({ example }) {
  if (!example) return [];
  const [name, returned, acknowledged] = example;
  /** @type {(version: number) => import("./key-tag.js").KeyTag} */
  const tagOf = (version) => (version ? { name, value: String(version), state: version < acknowledged ? "stale" : "held" } : { name, state: "missing" });
  return [{ label: tr("The master had"), tag: tagOf(acknowledged) }, { label: tr("GET at the replica"), tag: tagOf(returned) }];
}

export default {
  player: true,
  events: true,
  /** @type {(stage: HTMLElement, first: Recording, context: {player: {recording: Recording}}) => object} */
  mount(stage, _first, { player }) {
    const setCaption = captionLine(stage);
    const canvas = chartCanvas(stage);
    canvas.empty.textContent = tr("Nothing measured yet. Choose a lag, and press Measure.");
    const signs = legend();
    stage.append(signs.element);
    const size = drawingSize();
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state }) => ({ caption: captionOf(state) }),
      resize: size.resize,
      /** @type {(frame: {state: State}, index: number) => void} */
      show({ state }, index) {
        const { frames, events } = player.recording;
        const { width } = size;
        if (!canvas.isOutdated(state, frames.at(-1), width)) return;
        const caption = captionOf(state);
        setCaption(caption);
        signs.show([[tr("stale read"), readMark(true, -2, 4)], [tr("fresh read"), readMark(false, -2, 4)]]);
        const isWide = width >= 560;
        const left = isWide ? 0 : (width - GAUGE_WIDTH) / 2;
        const example = exampleOf(state);
        const top = frames.some((frame) => frame.state.example) ? EXAMPLE_HEIGHT : 0;
        const pitch = Math.min(width / 2, 170);
        const box = isWide ? { x: GAUGE_WIDTH + 20, y: top + 6, width: width - GAUGE_WIDTH - 20, height: HEIGHT - 6 } : { x: 0, y: top + HEIGHT + 4, width, height: 150 };
        canvas.draw(width, box.y + box.height, [caption, ...example.map(({ label, tag }) => tr("{label}: {text}", { label, text: describeTag(tag) }))].join(" "), [
          ...example.flatMap(({ label, tag }, at) => [note(at * pitch, 14, label), tagElement(tag, { x: at * pitch + 1, y: 20, room: pitch - 4 })]),
          ...gauge(state, left + GAUGE_WIDTH / 2, top + RADIUS + 22), ...latestReads(state.recent, left + 10, top + RADIUS + 62),
          ...runChart({
            frames, index, box, title: tr("Stale reads by lag"), formatValue: percent, top: 1, isRate: true,
            series: [
              { name: tr("measured"), tone: OUTCOMES.stale.tone, valueOf: (each) => each.share },
              { name: tr("predicted"), tone: "ink", isDashed: true, valueOf: (each) => each.expected },
            ],
            marks: events.map(({ time, detail }) => ({ time, label: detail, tone: "muted" })),
          }),
        ]);
      },
    };
  },
};
