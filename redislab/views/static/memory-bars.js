// A server's keys above its used_memory, as a pair of bars for each of the last sizes at which it came to rest.
// Between two sizes stands how much each has changed, and an outline shows what went, or what doubling would take.

import { svg } from "./dom.js";
import { format } from "./format.js";
import { note, scale, textWidth } from "./kit.js";
import { keyCount } from "./node-labels.js";
import { joinSentences, tr, trc } from "./translate.js";

/**
 * @typedef {import("./run-chart.js").Frame} Frame
 * @typedef {{up: boolean, keys: number, used: number}} Size
 */

const SIZES_MAX = 4;
const REST_SECONDS = 0.5;
const [KEYS_FLOOR, KEYS_HEIGHT] = [72, 50];
const [MEMORY_FLOOR, MEMORY_HEIGHT] = [248, 110];
const EMPTY = { fill: "var(--rl-muted)", opacity: 0.35, "data-tone": "muted" };

/** @type {(frames: Frame[]) => Size[]} The last state at each number of keys that lasted or was a turning point, and the present one. */
function restingSizes(frames) {
  let since = frames[0].time;
  let lastChange = 0;
  return frames.filter(({ state }, at) => {
    const next = frames[at + 1];
    if (!next) return true;
    if (next.state.keys === state.keys && next.state.up === state.up) return false;
    const hasRested = next.time - since >= REST_SECONDS;
    const isTurn = lastChange * (next.state.keys - state.keys) < 0;
    [since, lastChange] = [next.time, next.state.keys - state.keys];
    return (hasRested || isTurn) && state.up;
  }).map(({ state }) => state);
}

/** @type {(size: Size, before: Size | undefined) => number} The memory if it had doubled with the keys; 0 unless they did. */
const doubled = ({ keys }, before) => (before?.keys && keys === 2 * before.keys ? 2 * before.used : 0);

/** @type {(ratio: number) => string} */
const change = (ratio) => (ratio >= 1 ? `×${Number(ratio.toFixed(ratio < 10 ? 2 : 0))}` : `−${Math.min(Math.round(100 - 100 * ratio), ratio ? 99 : 100)}%`);

/** @type {(frames: Frame[], index: number, width: number) => {parts: SVGElement[], height: number, description: string, signs: [string, Element][]}} */
export function memoryBars(frames, index, width) {
  const past = frames.slice(0, index + 1);
  const sizes = restingSizes(past).slice(-SIZES_MAX);
  // The scales cover the whole run, so that nothing moves during a replay.
  const all = [restingSizes(frames), sizes];
  const keysTop = Math.max(1, ...all.flat().map(({ keys }) => keys));
  const memoryTop = Math.max(1, ...all.flatMap((list) => list.map((size, at) => Math.max(size.used, doubled(size, list[at - 1])))));
  const keysHeight = scale(0, keysTop, 0, KEYS_HEIGHT);
  const memoryHeight = scale(0, memoryTop, 0, MEMORY_HEIGHT);
  const lastDoubling = sizes.findLastIndex((size, at) => doubled(size, sizes[at - 1])); // two labels would collide
  const empty = Math.min(...past.filter(({ state }) => state.up && !state.keys).map(({ state }) => state.used));
  const pitch = width / SIZES_MAX;
  const barWidth = Math.min(pitch - 50, 110);

  const parts = [
    svg("text", { y: 12, class: "rl-chart-title" }, tr("Data (keys)")),
    svg("text", { y: KEYS_FLOOR + 42, class: "rl-chart-title" }, tr("Memory (used_memory)")),
    svg("path", { class: "rl-axis", d: `M0,${KEYS_FLOOR}H${width}M0,${MEMORY_FLOOR}H${width}` }),
  ];
  const sentences = sizes.map((size, at) => {
    const [x, before] = [(at + 0.5) * pitch, sizes[at - 1]];
    if (!size.up) {
      parts.push(note(x, KEYS_FLOOR + 16, trc("process", "no answer"), "red", "middle"));
      return tr("The server doesn't answer.");
    }
    /** @type {(floor: number, height: number, more: object) => SVGElement} */
    const bar = (floor, height, more) => svg("rect", { x: x - barWidth / 2, y: floor - height, width: barWidth, height, ...more });
    /** @type {(floor: number, from: number, to: number, label: string, tone: string) => void} */
    function outline(floor, from, to, label, tone) {
      const middle = Math.min(x, width - textWidth(label) / 2);
      if (to > from) parts.push(bar(floor - from, to - from, { class: "rl-chart-mark", "data-tone": tone }), note(middle, floor - to - 5, label, tone, "middle"));
    }
    const [keys, memory] = [keyCount(size.keys), format.bytes(size.used)];
    const [used, base] = [memoryHeight(size.used), Number.isFinite(empty) ? memoryHeight(Math.min(empty, size.used)) : 0];
    parts.push(
      bar(KEYS_FLOOR, keysHeight(size.keys), { "data-tone": "teal" }),
      note(x, KEYS_FLOOR + 16, textWidth(keys) + 6 > pitch ? format.count(size.keys) : keys, "teal", "middle"),
      bar(MEMORY_FLOOR, base, EMPTY), bar(MEMORY_FLOOR - base, used - base, { "data-tone": "blue" }),
      note(x, MEMORY_FLOOR + 16, memory, "blue", "middle"));
    if (at === lastDoubling) outline(MEMORY_FLOOR, used, memoryHeight(doubled(size, before)), tr("if it had doubled"), "amber");
    if (before?.keys > size.keys) {
      outline(KEYS_FLOOR, keysHeight(size.keys), keysHeight(before.keys), trc("keys", "gone"), "teal");
      outline(MEMORY_FLOOR, used, memoryHeight(before.used), trc("memory", "freed"), "blue");
    }
    if (before?.keys) {
      for (const [floor, ratio] of [[KEYS_FLOOR, size.keys / before.keys], [MEMORY_FLOOR, size.used / before.used]]) {
        parts.push(
          svg("text", { x: at * pitch, y: floor - 20, class: "rl-chart-title", "text-anchor": "middle" }, change(ratio)),
          svg("path", { class: "rl-chart-line", "data-tone": "muted", d: `M${at * pitch - 14},${floor - 11}h28m-5,-4l5,4l-5,4` }));
      }
    }
    return tr("With {keys}, it uses {memory}.", { keys, memory });
  });
  return {
    parts, height: MEMORY_FLOOR + 22, description: joinSentences(sentences),
    signs: Number.isFinite(empty) ? [[tr("an empty server"), svg("circle", { r: 6, ...EMPTY })]] : [],
  };
}
