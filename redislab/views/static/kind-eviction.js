// A full cache: what occupies its memory, above the hit rate over time. Unless it is a simple opening,
// it also has a square for each of the application's keys, and bars for the memory that the reads need.

import { captionLine, drawingSize, svg } from "./dom.js";
import { format } from "./format.js";
import { legend, note, scale, textWidth } from "./kit.js";
import { chartCanvas, runChart } from "./run-chart.js";
import { OUTCOMES, messageSign } from "./signs.js";
import { joinList, joinSentences, tr, trc, trn } from "./translate.js";

/**
 * The frames of views/lessons/eviction.py. `keys` has a letter per key, the most popular first:
 * "c" if it is cached, "s" if it has just missed and is now stored, "m" if it has just missed and isn't, and otherwise ".".
 * `fits` is the number of keys that `maxmemory` has room for, if there is a limit. The first `count` keys got `percent` of the reads so far.
 * Older recordings have neither, and count the keys `evicted` in place of `is_full`.
 *
 * @typedef {{up: boolean, keys: string, useful: number, other: number, hit_rate: number | null, is_full?: boolean, evicted?: number,
 *   rejected: number, scan_left: number, control_values: {policy: string, room: number | null},
 *   fits?: number | null, needed?: [percent: number, count: number][],
 *   scan_result?: {before: number | null, lowest: number, overlaps: boolean, useful?: number} | null}} State
 * @typedef {import("./run-chart.js").Recording} Recording
 */

const WIDE_WIDTH_MIN = 560;
const CHART_HEIGHT = 132;
const NEED_ROW_HEIGHT = 18;
const NEED_LABEL_WIDTH = 90;
const [MEMORY_COLUMNS, MEMORY_ROWS] = [25, 4];
const DIP_POINTS_MIN = 15; // less is within the noise of the hit rate

const { exact } = format;

/** @type {(state: State) => [string, string] | null} The result of the latest scan, until something else changes the cache. */
function scanVerdict({ scan_result: result, control_values: { policy } }) {
  if (!result) return null;
  const { before, lowest, overlaps } = result;
  if (before === null) return [tr("The scan began before the application's first read, so it had no popular keys to push out."), ""];
  const values = { policy, before: exact(before), lowest: exact(lowest) };
  if (overlaps) {
    return [tr("The hit rate was {before}% before the scan, and {lowest}% at its lowest. But the cache was still recovering from an earlier action, so that says little about {policy}. Let the hit rate level off, and scan again.", values), ""];
  }
  return before - lowest >= DIP_POINTS_MIN
    ? [tr("Under {policy}, keys that nobody will read again pushed out popular ones. The hit rate fell from {before}% to {lowest}%, and recovers as they return.", values), "bad"]
    : [tr("Under {policy}, the hit rate was {before}% before the scan, and never fell below {lowest}% during it.", values), "good"];
}

/** @type {(state: State, scanKeys: number) => [string, string]} The caption and its verdict. */
function narrate(state, scanKeys) {
  const { policy } = state.control_values;
  if (!state.up) return [tr("The server isn't serving the application, so every read goes to the database. Restart it under Explore."), "bad"];
  const canEvict = policy.startsWith("allkeys");
  const isFull = state.is_full ?? Boolean(state.evicted);
  if (canEvict && state.rejected) return [tr("maxmemory is too low even for an empty cache, so SET fails with an OOM error."), "bad"];
  if (!canEvict && (isFull || state.rejected)) {
    if (state.scan_left) return [tr("A batch job reads {total} other keys, but nothing is evicted for them, so its SETs fail with an OOM error.", { total: exact(scanKeys) }), "bad"];
    const caption = policy.startsWith("volatile")
      ? tr("Once memory is full, {policy} evicts only keys with a TTL. The application sets none, so SET fails with an OOM error. Cached keys can still be read.", { policy })
      : tr("Once memory is full, {policy} frees nothing, so SET fails with an OOM error. Cached keys can still be read.", { policy });
    return [caption, "bad"];
  }
  if (state.scan_left) return [tr("A batch job reads {total} other keys through the cache, once each.", { total: exact(scanKeys) }), ""];
  const caption = isFull ? tr("Once memory is full, every new key pushes out another one.") : tr("Every miss stores its key, so the cache fills up.");
  return scanVerdict(state) ?? [caption, ""];
}

/** @type {Record<string, object>} By a key's letter. Violet is pale with an outline, because without color it is as dark as teal. */
const LOOKS = {
  c: { fill: "var(--tone)", "data-tone": OUTCOMES.acknowledged.tone },
  other: { "data-tone": "violet", style: "fill-opacity: 0.3; stroke: var(--rl-violet)" },
};

/** @type {(x: number, y: number, width: number, height: number, look: string) => SVGElement} */
const tile = (x, y, width, height, look) => svg("rect", { x, y, width, height, rx: 1, ...LOOKS[look] ?? { class: "rl-chart-track" } });

/** @type {(x: number, y: number, size: number, letter: string) => SVGElement} */
function keySign(x, y, size, letter) {
  const [cx, cy] = [x + size / 2, y + size / 2];
  if (letter === "m") return messageSign("miss", cx, cy, size / 12);
  return letter === "s"
    ? svg("g", {}, tile(x, y, size, size, "c"), svg("circle", { cx, cy, r: size / 4, style: `fill: none; stroke: var(--rl-surface); stroke-width: ${size / 9}` }))
    : tile(x, y, size, size, letter);
}

/** @typedef {{parts: SVGElement[], height: number, words?: string[]}} Panel */
/** @type {Panel} */
const NOTHING = { parts: [], height: 0 };

/** @type {(state: State, width: number) => Panel} */
function keyGrid({ keys }, width) {
  const perRow = width >= WIDE_WIDTH_MIN ? 50 : 40;
  const pitch = width / perRow;
  return {
    height: 28 + Math.ceil(keys.length / perRow) * pitch,
    parts: [
      svg("text", { y: 12, class: "rl-chart-title" }, tr("{count} keys, the most popular first", { count: keys.length })),
      svg("g", {}, [...keys].map((letter, at) => keySign(1 + (at % perRow) * pitch, 22 + Math.floor(at / perRow) * pitch, pitch - 2.5, letter))),
    ],
  };
}

/** @type {(state: State, y: number, width: number, rowHeight: number) => Panel} A tile for each percent. */
function memoryTiles({ useful, other, fits, scan_result: scan, control_values: { room } }, y, width, rowHeight) {
  const before = scan?.useful ?? 0;
  const count = MEMORY_COLUMNS * MEMORY_ROWS;
  const tilesOf = scale(0, Math.max(fits ?? room ?? 0, useful + other), 0, count);
  const [pitch, height] = [width / MEMORY_COLUMNS, 48 + MEMORY_ROWS * rowHeight];
  const tiles = Array.from({ length: count }, (_, at) => tile(1 + Math.floor(at / MEMORY_ROWS) * pitch, y + 20 + (at % MEMORY_ROWS) * rowHeight, pitch - 3, rowHeight - 3,
    at + 0.5 < tilesOf(useful) ? "c" : count - at - 0.5 <= tilesOf(other) ? "other" : ""));
  const kept = trn("{count} useful key", "{count} useful keys", useful);
  return {
    height,
    parts: [
      svg("text", { y: y + 12, class: "rl-chart-title" }, tr("What the memory holds")),
      svg("g", {}, tiles),
      note(0, y + height - 15, other && before > useful ? tr("{keys}, down from {before}", { keys: kept, before }) : kept, "teal"),
      note(width, y + height - 15, other ? tr("{count} never read again", { count: exact(other) }) : "", "violet", "end"),
    ],
  };
}

/** @type {(state: State, keyBytes: number, y: number, width: number) => Panel} */
function neededBars({ keys, needed, fits = null }, keyBytes, y, width) {
  if (!needed) return NOTHING;
  const title = tr("Memory needed to serve");
  const rows = [
    ...needed.map(([percent, count]) => ({ label: tr("{percent}% of reads", { percent }), count })),
    { label: tr("all the data"), count: keys.length },
  ];
  const isWide = width >= WIDE_WIDTH_MIN;
  /** @type {(count: number) => string} */
  const sizeOf = (count) => (isWide ? `${trn("{count} key", "{count} keys", count, { count: exact(count) })} · ` : "") + format.bytes(count * keyBytes);
  const length = width - NEED_LABEL_WIDTH - (isWide ? 130 : 64);
  const xOf = scale(0, keys.length, NEED_LABEL_WIDTH, NEED_LABEL_WIDTH + length);
  const [top, floor] = [y + 20, y + 20 + rows.length * NEED_ROW_HEIGHT];
  const bars = rows.flatMap(({ label, count }, at) => {
    const bar = { x: NEED_LABEL_WIDTH, y: top + at * NEED_ROW_HEIGHT, height: 12 };
    const tone = count <= (fits ?? Infinity) ? "blue" : "muted";
    return [
      note(0, bar.y + 10, label, "ink"),
      svg("rect", { ...bar, width: length, class: "rl-chart-track" }),
      svg("rect", { ...bar, width: xOf(count) - bar.x, "data-tone": tone }),
      note(width, bar.y + 10, sizeOf(count), tone, "end"),
    ];
  });
  const room = fits === null ? "" : tr("room for data: {size}", { size: sizeOf(fits) });
  const limit = fits === null ? [] : [
    svg("path", { d: `M${xOf(fits)},${top - 3}V${floor}`, style: "stroke: var(--rl-ink); stroke-width: 2" }),
    note(Math.min(xOf(fits), width - textWidth(room) / 2), floor + 12, room, "ink", "middle"),
  ];
  const needs = rows.map(({ label, count }) => tr("{title}: {value}", { title: label, value: sizeOf(count) }));
  return {
    parts: [svg("text", { y: y + 12, class: "rl-chart-title" }, title), ...bars, ...limit],
    height: floor + 22 - y,
    words: [trc("sentence", "{clause}.", { clause: tr("{title}: {value}", { title, value: joinList([...needs, room].filter(Boolean), { conjunction: false }) }) })],
  };
}

export default {
  player: true,
  /** @type {(stage: HTMLElement, first: Recording, context: {player: {recording: Recording}, opening?: import("./opening.js").Opening}) => object} */
  mount(stage, _first, { player, opening }) {
    const setCaption = captionLine(stage);
    const signs = legend();
    signs.show([[trc("key", "cached"), keySign(-6, -6, 12, "c")], [trc("key", "missed"), messageSign("miss")]]);
    stage.append(signs.element);
    const canvas = chartCanvas(stage);
    const size = drawingSize();
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state }) => ({ caption: narrate(state, player.recording.meta.scan_keys)[0] }),
      resize: size.resize,
      /** @type {(frame: {state: State}, index: number) => void} */
      show({ state }, index) {
        const { frames, events, meta } = player.recording;
        const { width } = size;
        const isSimple = Boolean(opening?.isSimple);
        if (!canvas.isOutdated(state, frames.at(-1), width, isSimple)) return;
        signs.element.hidden = isSimple;
        const [caption, verdict] = narrate(state, meta.scan_keys);
        setCaption(caption, verdict);
        const grid = isSimple ? NOTHING : keyGrid(state, width);
        const memory = memoryTiles(state, grid.height, width, isSimple ? width / MEMORY_COLUMNS : 8);
        const needs = isSimple ? NOTHING : neededBars(state, meta.key_bytes, grid.height + memory.height, width);
        const y = grid.height + memory.height + needs.height;
        const title = state.hit_rate === null
          ? tr("Hit rate over {seconds} s", { seconds: meta.window })
          : tr("Hit rate over {seconds} s: {percent}%", { seconds: meta.window, percent: exact(state.hit_rate) });
        /** @type {Record<string, string>} */
        const markLabels = { scan: trc("eviction mark", "scan"), restart: trc("eviction mark", "restart") };
        const chart = runChart({
          frames, index, title, top: 100, box: { x: 0, y, width, height: CHART_HEIGHT }, formatValue: (value) => `${value}%`,
          series: [{ name: "", tone: OUTCOMES.acknowledged.tone, valueOf: (each) => each.hit_rate }],
          marks: events.map(({ time, kind, detail }) => ({ time, label: kind === "config" ? detail : markLabels[kind] ?? kind, tone: kind === "scan" ? "violet" : "muted" })),
        });
        const counts = { useful: exact(state.useful), total: state.keys.length, other: exact(state.other) };
        const description = joinSentences([tr("{useful} of the application's {total} keys are cached, and {other} others.", counts), ...needs.words ?? [], title]);
        canvas.draw(width, y + CHART_HEIGHT, description, [...grid.parts, ...memory.parts, ...needs.parts, ...chart]);
      },
    };
  },
};
