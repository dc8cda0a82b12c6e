// A full cache: a square for each of the application's keys, a bar for what occupies the memory,
// bars for the memory that the reads need, and the hit rate over time.

import { captionLine, drawingSize, svg } from "./dom.js";
import { format } from "./format.js";
import { chartCanvas, note, runChart } from "./run-chart.js";
import { OUTCOMES, messageSign } from "./signs.js";
import { columns, joinList, joinSentences, tr, trc, trn } from "./translate.js";

/**
 * The frames of views/lessons/eviction.py. `keys` has a letter per key, the most popular first:
 * "c" if it is cached, "s" if it has just missed and is now stored, "m" if it has just missed and isn't, and otherwise ".".
 * `fits` is the number of keys that `maxmemory` has room for, if there is a limit. The first `count` keys got `percent` of the reads so far.
 * Older recordings have neither.
 *
 * @typedef {{up: boolean, keys: string, useful: number, other: number, hit_rate: number | null, evicted: number,
 *   rejected: number, scan_left: number, control_values: {policy: string, room: number | null},
 *   fits?: number | null, needed?: [percent: number, count: number][],
 *   scan_result?: {before: number | null, lowest: number, overlaps: boolean} | null}} State
 * @typedef {import("./run-chart.js").Recording} Recording
 */

const WIDE_WIDTH_MIN = 560;
const CHART_HEIGHT = 132;
const NEED_ROW_HEIGHT = 18;
const NEED_LABEL_WIDTH = 90;
const LETTER_WIDTH = 7;
const DIP_POINTS_MIN = 15; // less is within the noise of the hit rate

const { exact } = format;

/** @type {(state: State) => [string, string] | null} The result of the latest scan, until something else changes the cache. */
function scanVerdict({ scan_result: result, control_values: { policy } }) {
  if (!result) return null;
  const { before, lowest, overlaps } = result;
  if (before === null) return [tr("The scan began with an empty cache, so it had no popular keys to push out."), ""];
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
  if (state.rejected && state.scan_left) {
    return [tr("A batch job reads {total} other keys, but nothing is evicted for them, so its SETs fail with an OOM error.", { total: exact(scanKeys) }), "bad"];
  }
  if (state.rejected) {
    const caption = policy.startsWith("volatile")
      ? tr("Memory is full and {policy} evicts only keys with a TTL, and these have none, so SET fails with an OOM error. Cached keys can still be read.", { policy })
      : tr("Memory is full and {policy} frees nothing, so SET fails with an OOM error. Cached keys can still be read.", { policy });
    return [caption, "bad"];
  }
  if (state.scan_left) return [tr("A batch job reads {total} other keys through the cache, once each.", { total: exact(scanKeys) }), ""];
  if (!state.evicted) return scanVerdict(state) ?? [tr("Every miss stores its key, so the cache fills up. Nothing has been evicted yet."), ""];
  return scanVerdict(state) ?? [tr("Once memory is full, every new key pushes out another one."), ""];
}

/** @type {(state: State, width: number) => {parts: SVGElement[], bottom: number}} */
function keyGrid({ keys, fits }, width) {
  const isWide = width >= WIDE_WIDTH_MIN;
  const perRow = isWide ? 50 : 40;
  const pitch = width / perRow;
  const top = isWide ? 22 : 40;
  const [legendX, legendY] = isWide ? [width - 260, 12] : [0, 30];
  /** @type {(x: number, y: number, size: number, letter: string) => SVGElement} */
  const square = (x, y, size, letter) => (letter === "m" ? messageSign("miss", x + size / 2, y + size / 2, size / 12) : svg("rect", {
    x, y, width: size, height: size, rx: 1, ...(letter === "c" ? { "data-tone": OUTCOMES.acknowledged.tone } : { class: "rl-chart-track" }),
    style: letter === "k" ? `stroke: var(--rl-${OUTCOMES.acknowledged.tone}); stroke-width: ${size / 9}` : null,
  }));
  /** @type {typeof square} */
  const cell = (x, y, size, letter) => (letter === "s" ? svg("g", {}, square(x, y, size, "c"),
    svg("circle", { cx: x + size / 2, cy: y + size / 2, r: size / 4, style: `fill: none; stroke: var(--rl-surface); stroke-width: ${size / 9}` })) : square(x, y, size, letter));
  // The best use of the room is the most popular keys, so those that are absent get an outline.
  const letters = [...keys].map((letter, at) => (letter === "." && at < (fits ?? 0) ? "k" : letter));
  const [absent, absentName] = fits ? ["k", trc("key", "worth keeping")] : [".", trc("key", "not cached")];
  const legend = /** @type {const} */ ([["c", trc("key", "cached"), 0], ["m", trc("key", "missed"), 76], [absent, absentName, 152]])
    .flatMap(([letter, name, offset]) => [square(legendX + offset, legendY - 10, 11, letter), note(legendX + offset + 16, legendY, name)]);
  return {
    bottom: top + Math.ceil(keys.length / perRow) * pitch,
    parts: [
      svg("text", { x: 0, y: 12, class: "rl-chart-title" }, tr("{count} keys, the most popular first", { count: keys.length })),
      ...legend,
      ...letters.map((letter, at) => cell(1 + (at % perRow) * pitch, top + Math.floor(at / perRow) * pitch, pitch - 2.5, letter)),
    ],
  };
}

/** @type {(state: State, y: number, width: number) => SVGElement[]} */
function memoryBar({ useful, other, fits, control_values: { room } }, y, width) {
  const scale = width / Math.max(fits ?? room ?? 0, useful + other, 1);
  return [
    svg("text", { x: 0, y, class: "rl-chart-title" }, tr("Memory")),
    note(66, y, trn("{count} useful key", "{count} useful keys", useful), "teal"),
    note(width, y, other ? tr("{count} never read again", { count: exact(other) }) : "", "violet", "end"),
    svg("rect", { y: y + 6, width, height: 14, class: "rl-chart-track" }),
    svg("rect", { y: y + 6, width: useful * scale, height: 14, "data-tone": "teal" }),
    // Pale with an outline, because without color violet is as dark as teal.
    svg("rect", { x: width - other * scale, y: y + 6, width: other * scale, height: 14, "data-tone": "violet", style: "fill-opacity: 0.3; stroke: var(--rl-violet)" }),
  ];
}

/** @type {(state: State, keyBytes: number, y: number, width: number) => {parts: SVGElement[], height: number, words: string[]}} */
function neededBars({ keys, needed, fits = null }, keyBytes, y, width) {
  if (!needed) return { parts: [], height: 0, words: [] };
  const title = tr("Memory needed to serve");
  const rows = [
    ...needed.map(([percent, count]) => ({ label: tr("{percent}% of reads", { percent }), count })),
    { label: tr("all the data"), count: keys.length },
  ];
  const isWide = width >= WIDE_WIDTH_MIN;
  /** @type {(count: number) => string} */
  const sizeOf = (count) => (isWide ? `${trn("{count} key", "{count} keys", count, { count: exact(count) })} · ` : "") + format.bytes(count * keyBytes);
  const length = width - NEED_LABEL_WIDTH - (isWide ? 130 : 64);
  const xOf = (/** @type {number} */ count) => NEED_LABEL_WIDTH + length * Math.min(count / keys.length, 1);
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
    note(Math.min(xOf(fits), width - columns(room) * LETTER_WIDTH / 2), floor + 12, room, "ink", "middle"),
  ];
  const needs = rows.map(({ label, count }) => tr("{title}: {value}", { title: label, value: sizeOf(count) }));
  return {
    parts: [svg("text", { x: 0, y: y + 12, class: "rl-chart-title" }, title), ...bars, ...limit],
    height: floor + 22 - y,
    words: [trc("sentence", "{clause}.", { clause: tr("{title}: {value}", { title, value: joinList([...needs, room].filter(Boolean), { conjunction: false }) }) })],
  };
}

export default {
  player: true,
  /** @type {(stage: HTMLElement, first: Recording, context: {player: {recording: Recording}}) => object} */
  mount(stage, _first, { player }) {
    const setCaption = captionLine(stage);
    const canvas = chartCanvas(stage);
    const size = drawingSize();
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: (_, index) => ({ caption: narrate(player.recording.frames[index].state, player.recording.meta.scan_keys)[0] }),
      resize: size.resize,
      /** @type {(frame: {state: State}, index: number) => void} */
      show({ state }, index) {
        const { frames, events, meta } = player.recording;
        const { width } = size;
        if (!canvas.isOutdated(state, frames.at(-1), width)) return;
        const [caption, verdict] = narrate(state, meta.scan_keys);
        setCaption(caption, verdict);
        const { parts, bottom } = keyGrid(state, width);
        const needs = neededBars(state, meta.key_bytes, bottom + 48, width);
        const y = bottom + 48 + needs.height;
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
        const description = joinSentences([tr("{useful} of the application's {total} keys are cached, and {other} others.", counts), ...needs.words, title]);
        canvas.draw(width, y + CHART_HEIGHT, description, [...parts, ...memoryBar(state, bottom + 18, width), ...needs.parts, ...chart]);
      },
    };
  },
};
