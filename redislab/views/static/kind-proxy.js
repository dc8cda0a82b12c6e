// Clients, proxies and shards, and in a stack also replicas and Sentinels. Under the picture is
// a timeline of faults and of what the clients saw.
//
// The frames are described in proxy-model.js. `meta.loads` has each client's outcomes in buckets of
// `meta.bucket` seconds: [number, answered, [[index into meta.errors, count]], missed].
// Reads are drawn from those, and writes from `meta.writes` (timeline.js), unless the recording is too old to have it.

import { drawingSize, setText, svg, useStyle } from "./dom.js";
import { eventTitle, faultTone } from "./event-text.js";
import { scale } from "./kit.js";
import { networkPicture } from "./network.js";
import { faultLabel, withFaults } from "./node-labels.js";
import { proxyCaption } from "./proxy-captions.js";
import { poolChange, proxyNetwork, sentinelOpinions, withEjections } from "./proxy-model.js";
import { outcomeKey } from "./signs.js";
import { writesTimeline } from "./timeline.js";
import { tr, trc, trn } from "./translate.js";
import { lostCount } from "./write-result.js";

useStyle("proxy.css");

/**
 * @typedef {import("./proxy-model.js").State} State
 * @typedef {import("./proxy-model.js").LabEvent} LabEvent
 * @typedef {import("./proxy-model.js").Outcomes} Outcomes
 * @typedef {Outcomes & {since: number, reasons: Set<string>}} Bar
 * @typedef {{frames: {time: number, state: any}[], events: LabEvent[], meta: Record<string, any>}} Recording
 */

const CHART_HEIGHT = 24;
const BARS_MAX = 100;
const BAR_HEIGHT_MIN = 5; // so that one error among many replies is visible
const RECENT_SECONDS = 1;
/** @type {[keyof Outcomes, import("./signs.js").Outcome][]} from the bottom up */
const READS = [["hits", "acknowledged"], ["misses", "miss"], ["errors", "failed"]];

/** @type {(meta: Recording["meta"], seconds: number) => Bar[]} The outcomes that have no spans, summed over equal intervals. */
function barsOf({ loads = [], errors = [], bucket, writes }, seconds) {
  /** @type {Map<number, Bar>} */
  const bars = new Map();
  for (const [number, answered, failed, missed] of loads.flatMap((/** @type {any} */ load) => (writes && load.kind === "set" ? [] : load.buckets))) {
    const since = Math.floor((number * bucket) / seconds) * seconds;
    const bar = bars.get(since) ?? { since, hits: 0, misses: 0, errors: 0, reasons: new Set() };
    bar.hits += answered - missed;
    bar.misses += missed;
    for (const [error, count] of failed) {
      bar.errors += count;
      bar.reasons.add(errors[error]);
    }
    bars.set(since, bar);
  }
  return [...bars.values()];
}

/**
 * Return an event's mark, or null for the Sentinels' and keepalived's lesser steps. Repeats have the same `id`.
 *
 * @type {(event: LabEvent, meta: Record<string, any>) => {id: string, label: string, tone: string} | null}
 */
function describeEvent(event, meta) {
  const { node, kind } = event;
  const { action, shard } = poolChange(event) ?? {};
  if (action === "ejected") return { id: `${action} ${shard}`, label: tr("eject {shard}", { shard }), tone: "amber" };
  if (action === "returned") return { id: action, label: "", tone: "teal" };
  if (action === "repointed") return { id: action, label: tr("proxies reload"), tone: "teal" };
  if (kind === "hold") return { id: `${kind} ${node}`, label: tr("IP to {proxy}", { proxy: node }), tone: "amber" };
  if (kind === "reload") return { id: kind, label: trc("configuration", "reload"), tone: "teal" };
  if (kind === "+odown") return { id: kind, label: kind, tone: "violet" };
  if (/^(voted|keepalived|leave|[+-].*)$/.test(kind)) return null;
  return { id: `${kind} ${node}`, label: faultLabel(kind, node, meta), tone: faultTone(kind) };
}

/** @type {(recording: Recording, start: number, end: number) => import("./timeline.js").Mark[]} */
function marksOf({ events, meta }, start, end) {
  /** @type {Map<string, number>} */
  const seenAt = new Map();
  return events.filter(({ time }) => time >= start && time <= end).flatMap((event) => {
    const { time } = event;
    const mark = describeEvent(event, meta);
    if (!mark) return [];
    // Several nodes log the same step, and a dead shard is ejected again and again.
    const isRepeat = time - (seenAt.get(mark.id) ?? -Infinity) < (end - start) / 3;
    seenAt.set(mark.id, time);
    return [{ time, tone: mark.tone, label: isRepeat ? "" : mark.label, title: eventTitle(event, meta) }];
  });
}

/** @type {(meta: Recording["meta"], start: number, end: number) => import("./timeline.js").Chart | undefined} */
function outcomeChart(meta, start, end) {
  const seconds = Math.max(1, Math.ceil((end - start) / BARS_MAX / meta.bucket)) * meta.bucket;
  const bars = barsOf(meta, seconds).filter(({ since }) => since + seconds > start);
  const origin = meta.origin ?? start;
  const heightOf = scale(0, Math.max(...bars.map(({ hits, misses, errors }) => hits + misses + errors)), 0, CHART_HEIGHT - BAR_HEIGHT_MIN);
  return !bars.length ? undefined : {
    height: CHART_HEIGHT,
    draw: (xOf, bottom, paint) => bars.map((bar) => {
      const [x, width] = [xOf(bar.since), Math.max(xOf(bar.since + seconds) - xOf(bar.since) - 1, 1)];
      let y = bottom;
      const blocks = READS.filter(([field]) => bar[field]).map(([field, outcome]) => {
        const height = Math.max(heightOf(bar[field]), outcome === "failed" ? BAR_HEIGHT_MIN : 0);
        y -= height;
        return paint(svg("rect", { x, y, width, height }), outcome);
      });
      const counts = tr("{time} s: {hits} succeeded, {misses} missed, {errors} failed", { time: Math.max(bar.since - origin, 0).toFixed(1), hits: bar.hits, misses: bar.misses, errors: bar.errors });
      const title = [counts, ...bar.reasons].join(" · ");
      return { element: svg("g", {}, svg("title", {}, title), ...blocks), time: Math.min(bar.since + seconds, end) };
    }),
  };
}

/** @type {(meta: Recording["meta"]) => import("./timeline.js").Span[]} The writes in time order, with their clients numbered. */
function stripsOf({ writes = [] }) {
  /** @type {import("./timeline.js").Span[]} */
  const spans = writes.toSorted((/** @type {any} */ a, /** @type {any} */ b) => a.since - b.since);
  const writers = [...new Set(spans.map(({ writer }) => writer))];
  return spans.map((span) => ({ ...span, writer: `#${writers.indexOf(span.writer) + 1}` }));
}

/** @type {(state: State, isReading: boolean) => import("./proxy-model.js").Counts} The reads and the writes so far. */
function countsOf({ answered, missed, failed, writes }, isReading) {
  const { acknowledged = 0, failed: refused = 0 } = writes ?? (isReading ? {} : { acknowledged: answered, failed });
  return { hits: answered - missed - acknowledged, misses: missed, errors: failed - refused, acknowledged, refused };
}

/** @param {HTMLElement} footer */
function readTotals(footer) {
  const totals = READS.map(([, outcome]) => footer.appendChild(outcomeKey(outcome)));
  return (/** @type {Outcomes} */ { hits, misses, errors }, /** @type {boolean} */ isReading) => {
    const texts = [trn("{count} hit", "{count} hits", hits), trn("{count} miss", "{count} misses", misses), trn("{count} failed read", "{count} failed reads", errors)];
    totals.forEach((total, index) => {
      total.hidden = !isReading;
      setText(total, texts[index]);
    });
  };
}

export default {
  player: true,
  events: true,
  scenario: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context);
    const timeline = writesTimeline(stage);
    const showReads = readTotals(timeline.footer);
    let recording = first;

    /** @param {Recording} grown */
    function update(grown) {
      recording = grown;
      const { frames, meta } = grown;
      picture.update(grown);
      if (!frames.length) return;
      const [start, end] = [frames[0].time, frames[frames.length - 1].time];
      timeline.update({ start, end, marks: marksOf(grown, start, end), spans: stripsOf(meta), frames, chart: outcomeChart(meta, start, end) });
    }

    /** @param {{time: number, state: State}} frame @param {number} now */
    function momentOf({ time, state }, now) {
      const events = recording.events.filter((event) => event.time <= Math.max(now, time) + 1e-3);
      const isReading = (recording.meta.loads ?? []).some((/** @type {{kind: string}} */ { kind }) => kind !== "set");
      const earlier = recording.frames.findLast((frame) => frame.time <= time - RECENT_SECONDS) ?? recording.frames[0];
      const [counts, before] = [state, earlier.state].map((each) => countsOf(each, isReading));
      const frames = recording.frames.filter((frame) => frame.time <= time);
      return { state: withEjections(state, events), now, events, frames, isReading, counts, before, opinions: sentinelOpinions(events, time) };
    }

    update(first);
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: (frame, _, now) => withFaults(frame.state, proxyCaption(momentOf(frame, now))),
      heightAt: (/** @type {{time: number, state: State}} */ frame) => picture.heightOf(proxyNetwork(momentOf(frame, frame.time))),
      update,
      destroy: picture.destroy,
      resize: drawingSize(picture, timeline).resize,
      /** @param {{time: number, state: State}} frame */
      show({ time, state }) {
        const { now } = context.player;
        const moment = momentOf({ time, state }, now);
        picture.show({ ...proxyNetwork(moment), ...withFaults(moment.state, proxyCaption(moment)) });
        timeline.show(now, { ...moment.counts, ...lostCount(state, state) }, state.holdings);
        showReads(moment.counts, moment.isReading);
      },
    };
  },
};
