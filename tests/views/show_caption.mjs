// Prints the caption that a view's JavaScript shows for the last frame of a recording.
//
// Each line of the input is a recording, and each line of the output {caption, verdict, clients, green}: also
// each client's label, and the green bars of the writes' strips. The kinds' own code runs, but on a
// document that ignores everything except the caption.

import { createInterface } from "node:readline";

import { scriptLoader } from "./static/loader.mjs";

/** @type {any} Accepts any call, assignment and property access. */
const anything = new Proxy(function ignore() {}, {
  get(_, key) {
    if (key === Symbol.toPrimitive) return () => NaN;
    if (key === Symbol.iterator) return () => [].values();
    return key === "then" ? undefined : anything;
  },
  set: () => true, apply: () => anything, construct: () => anything,
});
Object.assign(globalThis, { Option: anything, ResizeObserver: anything, matchMedia: anything, localStorage: anything });

/** @type {{caption?: string, verdict?: string, clients?: Record<string, string>}} */
let shown = {};
/** @type {(own: object) => any} */
const partly = (own) => new Proxy(own, { get: (target, key) => (key in target ? Reflect.get(target, key) : anything) });
// Without a canvas, the kit estimates the widths of texts.
Object.assign(globalThis, { document: partly({ createElement: () => partly({ getContext: () => null }) }) });
const captionElement = partly({
  set textContent(/** @type {string} */ text) { shown.caption = text; },
  dataset: { set verdict(/** @type {string} */ verdict) { shown.verdict = verdict; } },
});
const networkPicture = () => partly({
  show(/** @type {typeof shown & {nodes: {name: string, role: string, status: string}[]}} */ { caption, verdict, nodes }) {
    shown = { caption, verdict, clients: Object.fromEntries(nodes.filter(({ role }) => role === "client").map(({ name, status }) => [name, status])) };
  },
});

const html = (/** @type {string} */ _, /** @type {any} */ attributes) => (/rl-caption/.test(attributes?.class) ? captionElement : anything);
Object.assign(globalThis, { stubs: { networkPicture, html, svg: () => anything } });
const load = scriptLoader({ "dom.js": "({ html, svg } = stubs);", "network.js": "({ networkPicture } = stubs);" });

const { barsOf, layersOf } = await load("timeline.js");
const WIDTH = 900;

/** @type {(recording: any) => {writer: string, since: number, until: number}[]} */
function greenBars({ frames, meta }) {
  /** @type {{writer: string}[]} */
  const spans = Array.isArray(meta.writes) ? meta.writes : [];
  const xOf = (/** @type {number} */ time) => (WIDTH * time) / (frames.at(-1).time - frames[0].time || 1);
  return [...new Set(spans.map(({ writer }) => writer))]
    .flatMap((writer) => barsOf(spans.filter((span) => span.writer === writer), xOf).flatMap(layersOf))
    .filter(({ outcome }) => outcome === "acknowledged");
}

for await (const line of createInterface({ input: process.stdin })) {
  const recording = JSON.parse(line);
  const { default: kind } = await load(`kind-${recording.kind}.js`);
  const index = recording.frames.length - 1;
  const player = partly({ now: recording.frames[index].time, playing: false, index, recording });
  shown = {};
  const view = kind.mount(anything, recording, { live: true, player });
  view.resize?.(WIDTH);
  view.show(recording.frames[index], index, player);
  console.log(JSON.stringify({ ...shown, green: greenBars(recording) }));
}
