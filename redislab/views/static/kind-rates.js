// One server's throughput under several loads (views/lessons/rates.py). Each row has a sketch of its load, and a bar
// that reaches the promised rate or falls short of it. The reader drags the promise, which only redraws.

import { html, setText, svg, useStyle } from "./dom.js";
import { figure } from "./figure.js";
import { format } from "./format.js";
import { BOLD, scale, textWidth } from "./kit.js";
import { GLYPHS } from "./network-nodes.js";
import { tr } from "./translate.js";

useStyle("rates.css");

/** @typedef {{label: string, clients: number, payload: number, network_ms: number, rate: number}} Run */

const TOP = 24;
const ROW_HEIGHT = 56;
const BAR_HEIGHT = 24;
const CLIENTS_PER_COLUMN = 5;
const CLIENT_PITCH = 4;
const HEADROOM = 1.12; // of the scale, beyond the fastest run
const NARROW_WIDTH = 560;

const { exact } = format;

/** @type {(run: Run, first: Run) => string} */
function captionOf(run, first) {
  if (run === first) return tr("The benchmark prints {rate} requests per second. Can you promise that?", { rate: exact(run.rate) });
  return tr("{load}: the same server handles {rate} requests per second, {share}% of what the benchmark printed.", {
    load: run.label, rate: exact(run.rate), share: Math.round((100 * run.rate) / first.rate),
  });
}

/** @type {(run: Run, y: number, width: number) => Element[]} A dot for each client, the wire with a reply on it, and the server. */
function sketch({ clients, payload, network_ms: networkMs }, y, width) {
  const server = width - 22;
  const wireStart = server - 12 - (networkMs ? width - 78 : 22);
  const perColumn = Math.min(clients, CLIENTS_PER_COLUMN);
  const size = 2 + Math.log2(payload + 1) * 1.3;
  return [
    ...Array.from({ length: clients }, (_, at) => svg("circle", {
      class: "rl-rates-client", r: clients > 1 ? 1.5 : 3.5,
      cx: wireStart - 4 - Math.floor(at / perColumn) * CLIENT_PITCH, cy: y + ((at % perColumn) - (perColumn - 1) / 2) * CLIENT_PITCH,
    })),
    svg("path", { class: "rl-rates-wire", d: `M${wireStart},${y}H${server - 12}` }),
    svg("rect", { class: "rl-rates-reply", x: (wireStart + server - 12 - size) / 2, y: y - size / 2, width: size, height: size }),
    svg("path", { class: "rl-net-glyph", "data-tone": "blue", d: GLYPHS.master, transform: `translate(${server},${y})` }),
  ];
}

/** @type {(rate: number, promised: number, toX: (rate: number) => number, y: number) => Element[]} */
function bar(rate, promised, toX, y) {
  const isKept = rate >= promised;
  const isInside = toX(rate) - toX(0) > textWidth(exact(rate), BOLD) + 20;
  const box = (/** @type {number} */ from, /** @type {number} */ to) => ({ x: toX(from), y, width: Math.max(toX(to) - toX(from), 2), height: BAR_HEIGHT });
  return [
    ...(isKept ? [] : [svg("rect", { class: "rl-rates-shortfall", ...box(rate, promised) })]),
    svg("rect", { class: "rl-rates-bar", ...box(0, rate) }),
    svg("text", { class: isInside ? "rl-rates-rate rl-rates-inside" : "rl-rates-rate", x: toX(isInside ? 0 : rate) + 7, y: y + 17 }, exact(rate)),
    svg("path", {
      class: "rl-rates-verdict", "data-tone": isKept ? "teal" : "red", d: isKept ? "M-5,0l4,4l7,-9" : "M-5,-5l10,10m0,-10l-10,10",
      transform: `translate(${toX(Math.max(rate, promised)) + 12},${y + BAR_HEIGHT / 2})`,
    }),
  ];
}

export default {
  player: true,
  /** @type {(stage: HTMLElement, recording: {frames: {state: Run}[]}, context: {player: {index: number}}) => object} */
  mount(stage, { frames }, { player }) {
    const runs = frames.map(({ state }) => state);
    const fastest = Math.max(...runs.map(({ rate }) => rate));
    const drawing = figure(stage, draw);
    const output = html("b", { "aria-hidden": "true" });
    const input = html("input", {
      type: "range", min: 0, max: 100, value: 100, "aria-label": tr("Your promise"), autocomplete: "off",
      oninput: () => drawing.show(frames[player.index], player.index),
    });
    stage.append(html("label", { class: "rl-field rl-rates-promise" }, html("span", {}, tr("Your promise")), input, output));

    /** @type {(frame: {state: Run}, index: number, width: number) => import("./figure.js").Drawing} */
    function draw(_frame, index, width) {
      const promised = Math.round((runs[0].rate * Number(input.value)) / 100);
      const promise = tr("{rate}/s", { rate: exact(promised) });
      setText(output, promise);
      input.setAttribute("aria-valuetext", promise);
      const left = width < NARROW_WIDTH ? 116 : 170;
      const toX = scale(0, fastest * HEADROOM, left, width);
      const shown = runs.slice(0, index + 1);
      const height = TOP + runs.length * ROW_HEIGHT;
      const isLabelLeft = toX(promised) > width / 2;
      return {
        parts: [
          svg("path", { class: "rl-rates-line", d: `M${toX(promised)},4V${height}` }),
          svg("text", { class: "rl-rates-rate", x: toX(promised) + (isLabelLeft ? -6 : 6), y: 15, "text-anchor": isLabelLeft ? "end" : "start" }, tr("promised: {rate}/s", { rate: exact(promised) })),
          ...shown.flatMap((run, at) => {
            const y = TOP + at * ROW_HEIGHT;
            return [
              ...sketch(run, y + 34, left),
              svg("text", { class: "rl-rates-label", x: width < NARROW_WIDTH ? 0 : left, y: y + 16 }, run.label),
              ...bar(run.rate, promised, toX, y + 22),
            ];
          }),
        ],
        height,
        caption: captionOf(runs[index], runs[0]),
        words: shown.map(({ label, rate }) => (rate >= promised
          ? tr("{load}: {rate} requests per second, which keeps the promise.", { load: label, rate: exact(rate) })
          : tr("{load}: {rate} requests per second, which breaks the promise.", { load: label, rate: exact(rate) }))).join(" "),
      };
    }

    return {
      /** @type {(frame: unknown, index: number) => {caption: string}} */
      captionAt: (_frame, index) => ({ caption: captionOf(runs[index], runs[0]) }),
      show: drawing.show,
      resize: drawing.resize,
    };
  },
};
