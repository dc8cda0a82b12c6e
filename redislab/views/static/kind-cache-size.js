// The miss-ratio curve of a trace, a table of some of its points, and a form for the reader's own trace.

import { captionLine, drawingSize, html, svg, useStyle } from "./dom.js";
import { format, path } from "./format.js";
import { note, scale, valueAxis } from "./kit.js";
import { chartCanvas } from "./run-chart.js";
import { tr, trc } from "./translate.js";

useStyle("cache-size.css");

/**
 * The frames of views/lessons/cache_size.py.
 *
 * @typedef {[size: number, missRatio: number]} Point
 * @typedef {{name: string, description: string, points: Point[], rows: Point[]}} State
 * @typedef {{live?: boolean, perform?: ((command: object) => void) | null}} Context
 */

const HEIGHT = 230;
const PART_BYTES = 2 ** 21; // Jupyter closes the connection on a message of more than 10 MiB

/** @type {(blob: Blob) => Promise<string>} */
const toBase64 = (blob) => new Promise((resolve, reject) => {
  const reader = new FileReader();
  reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
  reader.onerror = () => reject(reader.error);
  reader.readAsDataURL(blob);
});

const { exact, count } = format;
const percent = (/** @type {number} */ ratio) => `${(100 * ratio).toFixed(1)}%`;

/** @type {(state: State, width: number) => SVGElement[]} */
function curve({ points, rows }, width) {
  const [left, right, top, bottom] = [44, width - 18, 26, HEIGHT - 38];
  const largest = Math.max(points[points.length - 1][0], 2);
  const xOf = (/** @type {number} */ size) => scale(0, Math.log(largest), left, right)(Math.log(size));
  const yOf = scale(0, 1, bottom, top);
  const parts = [
    svg("text", { x: 0, y: 12, class: "rl-chart-title" }, tr("Miss ratio with exact LRU")),
    note((left + right) / 2, HEIGHT - 4, tr("keys in the cache (logarithmic)"), "muted", "middle"),
    ...valueAxis([0, 0.25, 0.5, 0.75, 1], yOf, { left, right }, (ratio) => `${100 * ratio}%`),
  ];
  for (let size = 1; size <= largest; size *= 10) {
    parts.push(svg("path", { class: "rl-axis", d: `M${xOf(size)},${top}V${bottom + 4}` }), note(xOf(size), bottom + 17, count(size), "muted", "middle"));
  }
  const d = path(points.map(([size, ratio]) => [xOf(size), yOf(ratio)]));
  return [
    ...parts,
    svg("path", { class: "rl-chart-line", d, "data-tone": "blue" }),
    ...rows.map(([size, ratio]) => svg("circle", { cx: xOf(size), cy: yOf(ratio), r: 3, "data-tone": "blue" })),
  ];
}

/** @type {(rows: Point[]) => HTMLElement[]} */
const tableRows = (rows) => [
  html("tr", {}, html("th", { scope: "row" }, trc("cache size", "Keys")), rows.map(([size]) => html("td", {}, exact(size)))),
  html("tr", {}, html("th", { scope: "row" }, trc("miss ratio", "Misses")), rows.map(([, ratio]) => html("td", {}, percent(ratio)))),
];

/** @type {(context: Context, bytesMax: number, status: HTMLElement) => HTMLElement} */
function traceForm({ live, perform }, bytesMax, status) {
  /** @type {(name: string, blob: Blob) => Promise<void>} */
  async function upload(name, blob) {
    const { size } = blob;
    if (size > bytesMax) {
      status.textContent = tr("The limit is {limit} MB. Compress the file, or use its first part.", { limit: exact(bytesMax / 1e6) });
      return;
    }
    status.textContent = "";
    // A recording starts its lab with the first command, and can't take a second one meanwhile.
    const step = live ? PART_BYTES : bytesMax;
    try {
      for (let offset = 0; offset === 0 || offset < size; offset += step) {
        perform?.({ type: "trace", name, size, offset, data: await toBase64(blob.slice(offset, offset + step)) });
      }
    } catch {
      status.textContent = tr("The browser couldn't open {file}. If it is still being written, choose a copy.", { file: name });
    }
  }
  const text = /** @type {HTMLTextAreaElement} */ (html("textarea", {
    rows: 2, spellcheck: "false", wrap: "off", "aria-label": tr("Your trace"), placeholder: tr("Paste MONITOR output, CSV or a key per line"),
  }));
  const picker = /** @type {HTMLInputElement} */ (html("input", {
    type: "file", hidden: true, tabindex: "-1", "aria-label": tr("Trace file"),
    async onchange() {
      const file = picker.files?.[0];
      if (file) await upload(file.name, file);
      picker.value = ""; // so that the same file can be chosen again
    },
  }));
  return html(
    "div", { class: "rl-form rl-trace-form" }, text,
    html("button", { type: "button", onclick: () => upload(tr("Your pasted trace"), new Blob([text.value])) }, tr("Use this text")),
    html("button", { type: "button", onclick: () => picker.click() }, tr("Choose a file")),
    picker,
  );
}

export default {
  /** @type {(stage: HTMLElement, recording: import("./run-chart.js").Recording, context: Context) => object} */
  mount(stage, { meta }, context) {
    const setCaption = captionLine(stage);
    const canvas = chartCanvas(stage);
    const body = html("tbody", {});
    const status = html("p", { class: "rl-quiet rl-trace-status", role: "status" });
    stage.append(html("div", { class: "rl-scroll", tabindex: 0, role: "group", "aria-label": tr("Miss ratio by size") }, html("table", { class: "rl-trace-table" }, body)));
    if (context.perform) stage.append(traceForm(context, meta.bytes_max, status), status);
    const drawing = drawingSize();
    return {
      resize: drawing.resize,
      receive(/** @type {{type: string, text: string}} */ message) {
        if (message.type === "progress") status.textContent = message.text;
      },
      show(/** @type {{state: State}} */ { state }) {
        const { width } = drawing;
        if (!canvas.isOutdated(state, width)) return;
        setCaption(tr("{trace}. {description}", { trace: state.name, description: state.description }));
        canvas.draw(width, HEIGHT, tr("The miss ratio falls as the cache grows. The table below has the numbers."), curve(state, width));
        body.replaceChildren(...tableRows(state.rows));
      },
    };
  },
};
