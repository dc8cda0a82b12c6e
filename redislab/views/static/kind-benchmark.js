// Benchmark runs as they happen: throughput over time, latency percentiles over time, the histogram
// of all latencies so far, and the runs side by side.
//
// meta: {runs: [{label}], buckets_a_decade}. state: {run, elapsed, rps, requests, errors, mean, p50, p95,
// p99, max, histogram: [[bucket, count]], total: {rps, p50, p95, p99, max}}. Latencies in ms; a
// bucket b holds latencies from 10^(b/n) us on, n buckets a decade; `total` is the run so far.

import { html, svg } from "./dom.js";
import { figure } from "./figure.js";
import { format, path, ticks } from "./format.js";
import { note, scale, textWidth, valueAxis } from "./kit.js";
import { joinSentences, tr, trc } from "./translate.js";

const COLORS = ["blue", "teal", "amber", "violet"];
const PERCENTILES = [["p50", null], ["p95", "6 3"], ["p99", "2 3"]]; // dash patterns, because a color means a run
const LABEL_SPACING = 52; // px between the middles of two labels under an axis

const runLabel = (run) => trc("benchmark", "run {number}", { number: run + 1 });
const toneOf = (run) => COLORS[run % COLORS.length];
const color = (run) => `var(--rl-${toneOf(run)})`;
const ms = (value) => format.seconds(value / 1000);

// The frames of each run up to (and with) frame `upto`.
function byRun(frames, upto) {
  const runs = new Map();
  for (const { state } of frames.slice(0, upto + 1)) {
    if (!runs.has(state.run)) runs.set(state.run, []);
    runs.get(state.run).push(state);
  }
  return runs;
}

const heading = (box, text) => svg("text", { x: box.x - 44, y: box.y - 12, style: "font-weight: 600" }, text);

// A window's value holds from its start, so even a run of one window is a line.
const curve = (states, name, px, py) => path([[px(0), py(states[0][name])], ...states.map((state) => [px(state.elapsed), py(state[name])])]);

const grid = (box, py, values, formatValue) => valueAxis(values, py, { left: box.x, right: box.x + box.width }, formatValue);
const below = (box, x, text, tone) => note(x, box.y + box.height + 17, text, tone, "middle");

const baseline = (box, px, values, formatValue) => [
  ...thinned(values, px).map((value) => below(box, px(value), formatValue(value))),
  svg("path", { class: "rl-strip-axis", d: `M${box.x},${box.y + box.height}h${box.width}${values.map((value) => `M${px(value)},${box.y + box.height}v4`).join("")}` }),
];

/** @type {(values: number[], px: (value: number) => number) => number[]} Every nth value, so that their labels stay apart. */
function thinned(values, px) {
  const every = values.length > 1 ? Math.ceil(LABEL_SPACING / Math.abs(px(values[1]) - px(values[0]))) : 1;
  return values.filter((_, at) => at % every === 0);
}

// The runs follow each other, because curves on top of each other would hide those of about the same rate.
function throughput(box, runs, allRuns, current) {
  const top = Math.max(...[...allRuns.values()].flat().map((state) => state.rps), 1) * 1.08;
  const py = scale(0, top, box.y + box.height, box.y);
  const slot = box.width / allRuns.size;
  const parts = [heading(box, tr("Requests per second")), ...grid(box, py, ticks(top, 4), format.count)];
  [...runs].forEach(([run, states], at) => {
    const seconds = allRuns.get(run).at(-1).elapsed || 1;
    const px = scale(0, seconds, box.x + slot * (at + 0.04), box.x + slot * (at + 0.96));
    const label = textWidth(runLabel(run)) + 6 < slot ? runLabel(run) : String(run + 1);
    parts.push(
      svg("path", { class: "rl-curve", style: `stroke: ${color(run)}; stroke-width: ${run === current ? 2.5 : 1.5}`, d: curve(states, "rps", px, py) }),
      below(box, px(seconds / 2), label, toneOf(run)),
    );
  });
  return parts;
}

const range = (first, last) => Array.from({ length: last - first + 1 }, (_, at) => first + at);

// Latencies differ by powers of ten, so their axis counts powers of ten.
function percentiles(box, states, all) {
  const seen = all.flatMap((state) => [state.p50, state.p99]).filter((value) => value > 0).map(Math.log10);
  const [low, high] = [Math.floor(Math.min(...seen, 0)), Math.ceil(Math.max(...seen, 0))];
  const last = states.at(-1);
  const stroke = color(last.run);
  const longest = Math.max(...all.map((state) => state.elapsed), 0.01);
  const px = scale(0, longest, box.x, box.x + box.width);
  const powerY = scale(low, high || 1, box.y + box.height, box.y);
  const py = (value) => powerY(Math.log10(value));
  const parts = [heading(box, tr("Latency during run {number}", { number: last.run + 1 })),
    ...grid(box, powerY, range(low, high), (power) => ms(10 ** power)), ...baseline(box, px, ticks(longest, 3), format.seconds)];
  let above = Infinity;
  for (const [at, [name, dashes]] of PERCENTILES.entries()) {
    const end = py(last[name]);
    above = Math.max(Math.min(end + 4, above - 13), box.y + 4 + 13 * (PERCENTILES.length - 1 - at));
    parts.push(
      svg("path", { class: "rl-curve", style: `stroke: ${stroke}`, "stroke-dasharray": dashes, d: curve(states, name, px, py) }),
      svg("circle", { cx: px(last.elapsed), cy: end, r: 3, style: `fill: ${stroke}` }),
      note(px(last.elapsed) + 7, above, name, toneOf(last.run)),
    );
  }
  return parts;
}

function histogram(box, state, all, perDecade, width) {
  const { run } = state;
  const used = all.flatMap((one) => [one.histogram[0]?.[0], one.histogram.at(-1)?.[0]]).filter(Number.isFinite);
  const decades = range(Math.floor(Math.min(...used, 20) / perDecade), Math.ceil((Math.max(...used, 30) + 1) / perDecade)).map((power) => power * perDecade);
  const top = Math.max(...state.histogram.map(([, count]) => count), 1);
  const px = scale(decades[0], decades.at(-1), box.x, box.x + box.width);
  const latencyOf = (bucket) => ms(10 ** (bucket / perDecade) / 1000);
  const parts = [heading(box, tr("Latency histogram of run {number}", { number: run + 1 })),
    ...baseline(box, px, decades, latencyOf)];
  for (const [bucket, count] of state.histogram) {
    const height = Math.max((count / top) * (box.height - 18), 1);
    parts.push(svg("rect", {
      x: px(bucket) + 0.5, y: box.y + box.height - height, width: Math.max(px(bucket + 1) - px(bucket) - 1, 1), height, style: `fill: ${color(run)}`,
    }, svg("title", {}, tr("{count} requests from {latency}", { count: format.exact(count), latency: latencyOf(bucket) }))));
  }
  const [median, tail] = ["p50", "p99"].map((name) => {
    const text = `${name} ${ms(state.total[name])}`;
    return { text, room: textWidth(text), x: px(Math.log10(state.total[name] * 1000) * perDecade) };
  });
  // The labels stand above their lines and point away from each other, as far as the edges allow.
  const medianEnd = Math.max(Math.min(median.x - 2, width - tail.room - 16), median.room);
  const tailStart = Math.max(Math.min(tail.x + 2, width - tail.room), medianEnd + 12);
  for (const [{ text, x }, labelX, anchor] of [[median, medianEnd, "end"], [tail, tailStart, "start"]]) {
    parts.push(
      svg("path", { d: `M${x},${box.y + 12}V${box.y + box.height}`, "stroke-dasharray": "3 3", style: "stroke: var(--rl-ink)" }),
      note(labelX, box.y + 8, text, "muted", anchor),
    );
  }
  return parts;
}

// It quotes the whole run, so that its numbers stand still while the curves grow.
function captionOf(frames, { run }, meta) {
  const runs = byRun(frames, frames.length);
  const { total, errors } = runs.get(run).at(-1);
  const first = runs.get(0)?.at(-1).total.rps;
  const values = { number: run + 1, load: meta.runs[run]?.label, rate: format.count(total.rps) };
  const speed = run && first
    ? tr("Run {number} ({load}) handles {rate} requests per second overall, {ratio} times as many as run 1.", { ...values, ratio: format.ratio(total.rps / first) })
    : tr("Run {number} ({load}) handles {rate} requests per second overall.", values);
  const failed = errors > 0 && tr("Requests that failed: {count}.", { count: format.exact(errors) });
  return joinSentences([speed, failed, total.p50 > 0 && tr("Median latency is {latency}.", { latency: ms(total.p50) })]);
}

// A run that is still to come has an invisible row, which keeps its room.
function table(runs, allRuns, meta, current) {
  const head = [trc("run number", "run"), trc("benchmark", "load"), tr("requests/s"), "p50", "p95", "p99", trc("benchmark", "max"), trc("benchmark", "errors")];
  const rows = [...allRuns].map(([run, states]) => {
    const { total, errors } = (runs.get(run) ?? states).at(-1);
    const texts = [format.exact(total.rps), ...[total.p50, total.p95, total.p99, total.max].map(ms), String(errors)];
    return html(
      "tr", { style: !runs.has(run) ? "visibility: hidden" : run === current ? "font-weight: 600" : null },
      html("td", { style: `color: ${color(run)}` }, String(run + 1)),
      html("td", {}, meta.runs[run]?.label ?? ""),
      texts.map((text) => html("td", { class: "rl-number" }, text)),
    );
  });
  return html("table", {},
    html("thead", {}, html("tr", {}, head.map((text, at) => html("th", { class: at > 1 ? "rl-number" : null, scope: "col" }, text)))),
    html("tbody", {}, rows));
}

export default {
  player: true,
  mount(stage, recording) {
    let { frames, meta } = recording;
    const drawing = figure(stage, draw);
    const side = html("div", { class: "rl-scroll", tabindex: "0", role: "region", "aria-label": tr("Runs side by side") });
    const empty = html("p", { class: "rl-quiet" }, tr("No run yet."));
    stage.append(side);
    if (!frames.length) stage.append(empty);

    function draw({ state }, index, width) {
      const wide = width >= 560;
      const runs = byRun(frames, index);
      const allRuns = byRun(frames, frames.length);
      const all = frames.map((frame) => frame.state);
      const states = runs.get(state.run);
      const answered = states.filter(({ p50 }) => p50 > 0); // a window without a reply has no latency
      const half = wide ? (width - 150) / 2 : width - 92;
      const boxes = {
        throughput: { x: 52, y: 28, width: width - 60, height: 84 },
        percentiles: { x: 52, y: 168, width: half, height: 76 },
        histogram: { x: wide ? 52 + half + 80 : 52, y: wide ? 168 : 300, width: half - 10, height: 76 },
      };
      side.replaceChildren(table(runs, allRuns, meta, state.run));
      return {
        parts: [
          ...throughput(boxes.throughput, runs, allRuns, state.run),
          ...percentiles(boxes.percentiles, answered.length ? answered : states, all),
          ...histogram(boxes.histogram, state, all, meta.buckets_a_decade, width),
        ],
        height: wide ? 266 : 398,
        caption: captionOf(frames, state, meta),
        words: tr("Run {number}, {elapsed} in: {rate} requests per second, median {p50}, 99th percentile {p99}, {errors} errors", {
          number: state.run + 1, elapsed: format.seconds(state.elapsed), rate: format.count(state.total.rps),
          p50: ms(state.total.p50), p99: ms(state.total.p99), errors: state.errors,
        }),
      };
    }
    return {
      captionAt: ({ state }) => ({ caption: captionOf(frames, state, meta) }),
      show(frame, index) {
        empty.remove();
        drawing.show(frame, index);
      },
      resize: drawing.resize,
      update(grown) { ({ frames, meta } = grown); },
    };
  },
};
