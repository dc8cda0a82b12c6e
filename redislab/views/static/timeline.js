// The time axis under a network picture: labeled events, a lane for each server (holdings.js), a strip for each
// writing client with the player's slider on it, and the number of writes that were acknowledged, refused and lost.
//
//   const timeline = writesTimeline(stage);
//   timeline.update({start, end, marks, spans, frames});   // the whole run, so nothing moves during a replay
//   timeline.resize(width);
//   timeline.show(now, {acknowledged, refused, lost}, state.holdings);   // hides what lies after `now`
//   timeline.footer                                // the row of counts; a kind may add a button

import { html, setSize, setText, svg, useStyle } from "./dom.js";
import { plainLabel } from "./event-text.js";
import { format } from "./format.js";
import { LANE_PITCH, holdingLanes, laneNames } from "./holdings.js";
import { fit, note, scale, textWidth } from "./kit.js";
import { faultLabel, joinPhrases } from "./node-labels.js";
import { simpleNeeds } from "./opening.js";
import { outcomeKey, outcomePaint } from "./signs.js";
import { axisTicks, sliderOf } from "./time-axis.js";
import { joinList, tr, trNoop, trc } from "./translate.js";

useStyle("network.css");

/**
 * @typedef {{time: number, tone: string, title: string, label?: string, brief?: string}} Mark an event. Its label, or on a phone
 *   its `brief` one, is drawn if there is room for it, and a log name such as "+odown" in plain words, unless the recording has `meta.log_names`.
 * @typedef {object} Span consecutive writes with one outcome (`WriteSpan` in Python)
 * @property {string} writer
 * @property {number} since
 * @property {number} until
 * @property {"acknowledged" | "failed" | "lost"} outcome
 * @property {number} count
 * @property {string} node
 * @property {string} detail
 * @property {number | null} found when the loss was detected; until then they show as acknowledged
 * @typedef {object} Chart a kind's own drawing, right above the axis
 * @property {number} height
 * @property {number} [left] the room for its labels, left of the axis, in px
 * @property {(xOf: (time: number) => number, bottom: number, paint: ReturnType<typeof outcomePaint>["paint"]) => {element: SVGElement, time: number}[]} draw
 *   returns its parts, each of which appears at its time
 * @typedef {{start: number, end: number, marks: Mark[], spans: Span[], frames?: {time: number, state: any}[], chart?: Chart, labelLanes?: number}} Run
 *   `frames` are those of the recording, whose `holdings` need room
 * @typedef {object} Counts
 * @property {number} acknowledged including the lost writes
 * @property {number} refused
 * @property {number | null} lost null while it isn't known
 * @property {number | null} [lostAsOf] the lab time of a check that may be out of date
 * @property {boolean} [isCheckedOnRequest] whether the lab looks for lost writes only when asked
 * @typedef {{mark: Mark, x: number, from: number, to: number, lane: number}} Label
 */

const LANE_HEIGHT = 14;
const LANES = 2; // always reserved, so that new events don't change the height
const LOG_LANES = 3; // enough for the milestones of a Sentinel failover
const LABELS_MAX = 30;
const STRIP_PITCH = 15;
const STRIP_HEIGHT = 12;
const LAYER_HEIGHT_MIN = 3;
const NARROW_WIDTH = 480;
const NARROW_SPAN = 12; // px; a pattern needs that much
const OUTAGE_WIDTH_MIN = 50; // px, for its seconds
const OUTAGE_MARGIN = 8; // px of pattern on each side of them
const MIXED_SPANS_MIN = 4;
const OUTAGE_GAP_SECONDS = 1; // SPAN_GAP_SECONDS in writers.py
const ACTION_TONES = ["amber", "teal", "blue", "red"]; // of marks, from the least important

/**
 * Put labels beside their stems so that no label touches another label or another stem. If there isn't room for all,
 * faults and actions come first, minor log events last, and otherwise the newer before the older.
 *
 * @param {Mark[]} marks in time order
 * @param {(time: number) => number} xOf
 * @param {number} width
 * @param {number} [lanes]
 */
export function placeLabels(marks, xOf, width, lanes = LOG_LANES) {
  const rank = (/** @type {Mark} */ { label, tone }) => ACTION_TONES.indexOf(tone) - Number(!plainLabel(label));
  const ranked = marks.filter(({ label }) => label).reverse().sort((a, b) => rank(b) - rank(a));
  const upward = [...Array(lanes).keys()];
  /** @type {Label[]} */
  let placed = [];
  for (const mark of ranked.slice(0, LABELS_MAX)) {
    const wanted = marks.filter((each) => each === mark || placed.some((label) => label.mark === each));
    const attempts = [upward, upward.toReversed()].flatMap((order) => [true, false].map((toRight) => staircase(wanted, xOf, width, toRight, [upward, order])));
    placed = attempts.find(({ length }) => length === wanted.length) ?? placed;
  }
  return placed;
}

/**
 * Stack the labels of a burst of events, starting on the side toward which they extend.
 *
 * @param {Mark[]} marks
 * @param {(time: number) => number} xOf
 * @param {number} width
 * @param {boolean} toRight
 * @param {number[][]} lanes in the order to try them, on that side and on the other
 */
function staircase(marks, xOf, width, toRight, lanes) {
  /** @type {Label[]} */
  const placed = [];
  /** @type {(label: Label, stem: Label) => boolean} */
  const isCrossed = (label, stem) => stem.lane >= label.lane && stem.x > label.from - 1 && stem.x < label.to + 1;
  /** @type {(a: Label, b: Label) => boolean} */
  const collide = (a, b) => (a.lane === b.lane && a.from < b.to + 6 && b.from < a.to + 6) || isCrossed(a, b) || isCrossed(b, a);
  for (const mark of toRight ? marks.toReversed() : marks) {
    const x = xOf(mark.time);
    const size = textWidth(mark.label ?? "");
    const options = (toRight ? [x + 4, x - 4 - size] : [x - 4 - size, x + 4])
      .flatMap((from, side) => lanes[side].map((lane) => ({ mark, x, from, to: from + size, lane })))
      .filter(({ from, to }) => from >= 0 && to <= width);
    const free = options.find((option) => !placed.some((other) => collide(option, other)));
    if (free) placed.push(free);
  }
  return toRight ? placed.toReversed() : placed; // sorting would lose the order of simultaneous events
}

/** @type {string[]} The details of a span that are our own words. Any other is an error reply from Redis. */
const OWN_DETAILS = [
  trNoop("split brain"), trNoop("asynchronous replication"), trNoop("power failure"), trNoop("process crash"), trNoop("moved slot"),
  trNoop("stale claim"), trNoop("deleted"), trNoop("unexplained"), trNoop("timed out"), trNoop("connection lost"),
  trNoop("connection refused"), trNoop("connection broken"),
];
const COUNTS = { acknowledged: trNoop("{count} acknowledged"), failed: trNoop("{count} refused"), lost: trNoop("{count} lost") };

/** @param {string} detail Why a write failed or was lost. */
export function detailLabel(detail) {
  if (detail === "timeout") return trc("write error", "timeout");
  return OWN_DETAILS.includes(detail) ? tr(detail) : detail;
}

/** @param {Span} span */
const describeSpan = ({ outcome, count, node, detail }) =>
  [tr(COUNTS[outcome], { count }), node, detailLabel(detail)].filter(Boolean).join(" · ");

/**
 * Group a client's spans into bars. Where single writes alternate between success and one other outcome, as when one
 * shard of several is down, they would blur, so they become one bar with a layer for each outcome.
 *
 * @type {(spans: Span[], xOf: (time: number) => number) => Span[][]}
 */
export function barsOf(spans, xOf) {
  /** @type {Span[][]} */
  const groups = [];
  const isNarrow = (/** @type {Span} */ { since, until, count }) => xOf(until) - xOf(since) < NARROW_SPAN || (count < NARROW_SPAN && until - since <= OUTAGE_GAP_SECONDS);
  // Failures in a row are an outage, even if their errors alternate, so they share no bar with a success.
  /** @type {Span[][]} */
  const runs = [[]];
  for (const span of spans.toSorted((a, b) => a.since - b.since)) {
    if (span.outcome === "failed") runs[runs.length - 1].push(span);
    else runs.push([]);
  }
  const outageOf = new Map(runs.filter((run) => run.length && !isNarrow(layersOf(run)[0])).flatMap((run) => run.map((span) => [span, run])));
  for (const span of spans) {
    const group = groups.at(-1) ?? [];
    const last = group.at(-1);
    const other = group.find(({ outcome }) => outcome !== "acknowledged")?.outcome ?? span.outcome;
    const isAdjacent = last && outageOf.get(last) === outageOf.get(span) && isNarrow(last) && xOf(span.since) - xOf(last.until) < 2 * NARROW_SPAN;
    if (isAdjacent && isNarrow(span) && [other, "acknowledged"].includes(span.outcome)) group.push(span);
    else groups.push([span]);
  }
  return groups.flatMap((group) => (group.length < MIXED_SPANS_MIN ? group.map((span) => [span]) : [group]));
}

/** @type {(bar: Span[]) => (Span & {y: number, height: number})[]} Each outcome's share of a bar's height. */
export function layersOf(bar) {
  const countOf = (/** @type {Span[]} */ spans) => spans.reduce((sum, { count }) => sum + count, 0);
  const [since, until] = [bar[0].since, Math.max(...bar.map((span) => span.until))];
  const [good, bad] = [true, false].map((isGood) => bar.filter(({ outcome }) => (outcome === "acknowledged") === isGood));
  const share = Math.round((STRIP_HEIGHT * countOf(good)) / countOf(bar));
  const split = good.length && bad.length ? Math.min(Math.max(share, LAYER_HEIGHT_MIN), STRIP_HEIGHT / 2) : share;
  return [{ spans: good, y: 0, height: split }, { spans: bad, y: split, height: STRIP_HEIGHT - split }].filter(({ spans }) => spans.length)
    .map(({ spans, y, height }) => ({ ...spans[0], since, until, count: countOf(spans), node: bar.length > 1 ? "" : spans[0].node, y, height }));
}

/** @type {(spans: Span[]) => {since: number, until: number, count: number}[]} The stretches in which all of a client's writes failed, and none nearby. */
export function outagesOf(spans) {
  /** @type {ReturnType<typeof outagesOf>} */
  const outages = [];
  let answeredUntil = -Infinity;
  for (const { since, until, count, outcome } of spans) {
    const last = outages.at(-1);
    if (outcome !== "failed") {
      if (last && since < last.until) outages.pop(); // through a proxy, writes overlap
      answeredUntil = Math.max(answeredUntil, until);
    } else if (last && last.since >= answeredUntil && last.until > answeredUntil && since - last.until <= OUTAGE_GAP_SECONDS) {
      Object.assign(last, { until: Math.max(last.until, until), count: last.count + count });
    } else if (since >= answeredUntil) outages.push({ since, until, count });
  }
  // The length of one part of a partial outage would pass for that of the whole.
  const failures = spans.filter(({ outcome }) => outcome === "failed");
  return outages.filter(({ since, until }) => !failures.some((span) => (span.since < since && since - span.until <= OUTAGE_GAP_SECONDS)
    || (span.until > until && span.since - until <= OUTAGE_GAP_SECONDS)));
}

/** @type {(outage: ReturnType<typeof outagesOf>[0], now: number) => string} */
function describeOutage({ since, until, count }, now) {
  const seconds = (Math.min(until, now) - since).toFixed(1);
  if (count > 1) return tr("writes fail for {seconds} s", { seconds });
  return now < until ? tr("a write waits {seconds} s", { seconds }) : tr("a write waits {seconds} s, then fails", { seconds });
}

/** @type {(writers: string[], hosts?: Record<string, string>) => string[]} Name strips as the picture names their clients, if that tells them apart. */
export function stripNames(writers, hosts = {}) {
  if (writers.length === 1) return [trc("the writes' strip", "client")];
  const names = writers.map((writer) => hosts[writer] ?? writer);
  return new Set(names).size === names.length ? names : writers;
}

/** @type {(mark: Mark, flag: string) => boolean} A flag is English, but a label may be translated. */
const isFlagged = ({ label, brief }, flag) =>
  [flag, tr(flag), flag.replace(/^\S+/, (kind) => faultLabel(kind))].some((words) => label?.startsWith(words) || brief === words);

/** @type {(run: Run) => number} When the first fault or labeled event happened. */
const disturbedAt = ({ marks, frames }) => Math.min(
  marks.find(({ label }) => label)?.time ?? Infinity,
  frames?.find(({ state }) => state.cuts?.length || state.nodes?.some((/** @type {any} */ node) => (node.state ?? "running") !== "running"))?.time ?? Infinity,
);

/** @type {(counts: Counts, origin: number) => string} */
function lostText({ lost, lostAsOf = null, isCheckedOnRequest }, origin) {
  if (lost === null) return isCheckedOnRequest ? tr("lost: not checked") : tr("lost: not known yet");
  if (lostAsOf === null) return tr(COUNTS.lost, { count: format.exact(lost) });
  return tr("{count} lost as of {time} s", { count: format.exact(lost), time: Math.max(lostAsOf - origin, 0).toFixed(1) });
}

/** @param {HTMLElement} stage */
export function writesTimeline(stage) {
  const canvas = svg("svg", { class: "rl-strip", role: "img" });
  const totals = [outcomeKey("acknowledged"), outcomeKey("failed"), outcomeKey("lost")];
  const footer = html("div", { class: "rl-tally" }, ...totals);
  stage.append(canvas, footer);
  const slider = sliderOf(stage);
  const origin = () => slider?.player.origin ?? run.start;
  /** @type {Run} */
  let run = { start: 0, end: 1, marks: [], spans: [] };
  let width = 640;
  /** @type {((now: number) => void)[] | null} one for each part that depends on the time */
  let updaters = null;
  const servers = holdingLanes();
  /** @type {ReturnType<typeof outagesOf>} those that are long enough for a label */
  let longOutages = [];
  let description = "";
  let hasLanes = true;
  let calmUntil = Infinity;

  function build() {
    const writers = [...new Set(run.spans.map((span) => span.writer))];
    const { omit, flags } = simpleNeeds(stage, slider?.player);
    calmUntil = disturbedAt(run);
    hasLanes = !omit?.includes("lanes");
    footer.hidden = Boolean(omit?.includes("counts"));
    const { names, count: laneCount } = laneNames((hasLanes && run.frames) || []);
    const clients = stripNames(writers, run.frames?.at(-1)?.state.clients);
    const nameWidth = Math.max(4, ...[...names, ...(writers.length > 1 || laneCount ? clients : [])].map((name) => Math.min(textWidth(name) + 8, width / 4)));
    const left = Math.max(run.chart?.left ?? 0, nameWidth);
    const right = width - 4;
    const xOf = scale(run.start, run.end, left, right);
    const hasLogNames = slider?.player.recording.meta.log_names;
    const marks = run.marks.filter((mark) => flags?.some((flag) => isFlagged(mark, flag)) ?? true)
      .map((mark) => (hasLogNames ? mark : { ...mark, label: plainLabel(mark.label) || (flags && mark.label) }));
    const lanes = Math.min(run.labelLanes ?? (hasLogNames ? LOG_LANES : LANES), flags?.length ?? LOG_LANES);
    const labels = placeLabels(width < NARROW_WIDTH ? marks.map((mark) => ({ ...mark, label: mark.brief ?? mark.label })) : marks, xOf, width, lanes);
    const serversY = lanes * LANE_HEIGHT + 8;
    const stripsY = serversY + laneCount * LANE_PITCH + (laneCount && 2);
    const dotsY = serversY - 4;
    const axisY = stripsY + Math.max(writers.length * STRIP_PITCH + (run.chart?.height ?? -3), 12, 28 - stripsY); // the slider must not cover the picture
    const axis = { left, right, y: axisY, start: run.start, end: run.end };
    /** @type {((now: number) => void)[]} */
    const parts = [];
    /** @type {(element: SVGElement, time: number) => SVGElement} */
    const from = (element, time) => {
      parts.push((now) => { element.style.display = time <= now + 1e-6 ? "" : "none"; });
      return element;
    };

    const labeled = labels.map(({ mark, x, from: textX, lane }) => {
      const y = dotsY - 5 - lane * LANE_HEIGHT;
      return from(svg("g", { "data-tone": mark.tone }, svg("title", {}, mark.title),
        svg("path", { class: "rl-strip-stem", d: `M${x},${y - 9}V${serversY}` }),
        svg("text", { x: textX, y }, mark.label)), mark.time);
    });
    // A fault or a repair keeps a dot if it has no label.
    const dots = marks.filter((mark) => /^(red|teal)$/.test(mark.tone) && !labels.some((label) => label.mark.time === mark.time))
      .map(({ time, tone, title }) => from(svg("circle", { cx: xOf(time), cy: dotsY, r: 2.5, "data-tone": tone }, svg("title", {}, title)), time));
    const { patterns, paint } = outcomePaint(stripsY);
    const strips = writers.flatMap((writer, row) => barsOf(run.spans.filter((span) => span.writer === writer), xOf).flatMap(layersOf).map((span) => {
      const bar = svg("rect", { x: xOf(span.since), y: stripsY + row * STRIP_PITCH + span.y, height: span.height }, svg("title", {}, describeSpan(span)));
      // Each write stands for the time until the next one, so that a steady stream has no gaps.
      const until = span.until + (span.height < STRIP_HEIGHT || span.count === 1 ? 0 : (span.until - span.since) / (span.count - 1));
      parts.push((now) => {
        bar.setAttribute("width", String(span.since > now ? 0 : Math.max(xOf(Math.min(until, now)) - xOf(span.since), 2)));
        paint(bar, span.found !== null && span.found > now ? "acknowledged" : span.outcome);
      });
      return bar;
    }));
    longOutages = [];
    const outages = writers.flatMap((writer, row) => outagesOf(run.spans.filter((span) => span.writer === writer)).flatMap((outage) => {
      const roomAt = (/** @type {number} */ now) => xOf(Math.min(outage.until, now)) - xOf(outage.since);
      if (roomAt(Infinity) < OUTAGE_WIDTH_MIN) return [];
      longOutages.push(outage);
      const y = stripsY + row * STRIP_PITCH;
      const [backing, text] = [svg("rect", { y, height: STRIP_HEIGHT }), svg("text", { y: y + 10, "text-anchor": "middle" })];
      const label = svg("g", { class: "rl-outage", "data-outcome": "failed" }, backing, text);
      parts.push((now) => {
        const brief = `${(Math.min(outage.until, now) - outage.since).toFixed(1)} s`;
        const words = [describeOutage(outage, now), brief].find((each) => textWidth(each) + 3 * OUTAGE_MARGIN <= roomAt(now)) ?? "";
        const [x, size] = [xOf(outage.since) + OUTAGE_MARGIN, words ? textWidth(words) + OUTAGE_MARGIN : 0];
        setText(text, words);
        text.setAttribute("x", String(x + size / 2));
        backing.setAttribute("x", String(x));
        backing.setAttribute("width", String(size));
      });
      return [label];
    }));
    const rows = writers.flatMap((writer, index) => [
      svg("rect", { class: "rl-strip-track", x: left, y: stripsY + index * STRIP_PITCH, width: right - left, height: STRIP_HEIGHT }),
      writers.length > 1 || laneCount ? note(0, stripsY + index * STRIP_PITCH + 10, fit(clients[index], left)) : null,
    ]);
    servers.place({ left, right, top: serversY, xOf });
    const chart = run.chart?.draw(xOf, axisY, paint).map(({ element, time }) => from(element, time)) ?? [];
    canvas.replaceChildren(...[...patterns, ...labeled, ...dots, servers.element, ...rows, ...strips, ...outages, ...chart, ...axisTicks(axis, origin())].filter((part) => part !== null));
    setSize(canvas, width, axisY + 22);
    slider?.moveTo(canvas, { ...axis, y: run.chart ? axisY : axisY - 6 }, !writers.length);
    const events = marks.filter(({ label }) => label).slice(-LABELS_MAX).map((mark) => tr("{event} at {time} s", { event: mark.label, time: (mark.time - origin()).toFixed(1) }));
    description = joinList([tr("Timeline"), ...events], { conjunction: false });
    return parts;
  }

  return {
    footer,
    /** @param {Run} next */
    update(next) {
      run = next;
      updaters = null;
    },
    /** @param {number} available */
    resize(available) {
      width = Math.max(available, 240);
      updaters = null;
    },
    /** @type {(now: number, counts: Counts, holdings?: import("./holdings.js").Holdings) => void} */
    show(now, counts, holdings) {
      const { acknowledged, refused, lost } = counts;
      updaters ??= build();
      for (const update of updaters) update(now);
      const label = joinPhrases([description, ...longOutages.filter(({ since }) => since < now).map((each) => describeOutage(each, now)), servers.show(hasLanes ? holdings : undefined, run.frames ?? [], now)]);
      if (canvas.getAttribute("aria-label") !== label) canvas.setAttribute("aria-label", label);
      const texts = [tr("{count} writes acknowledged", { count: format.exact(acknowledged) }), tr(COUNTS.failed, { count: format.exact(refused) }), lostText(counts, origin())];
      totals[2].dataset.outcome = lost === null ? "unknown" : "lost";
      // A zero is news only after a fault, or if the reader has asked for it.
      const isNews = acknowledged + refused > 0 && (now >= calmUntil || refused > 0);
      const isShown = [acknowledged || isNews, isNews, isNews || lost || (lost === 0 && counts.isCheckedOnRequest)];
      totals.forEach((total, index) => {
        total.hidden = !isShown[index];
        setText(total, texts[index]);
      });
    },
  };
}
