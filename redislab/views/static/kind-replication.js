// A client, a master and its replicas, above a lane for each server with the writes that it has received.
// The frames are described in replication-model.js. If they count requests, each server's share of those
// is drawn too. With `meta.link_alert_seconds`, INFO fields and their alerts take the place of the lanes.

import { drawingSize, svg } from "./dom.js";
import { faultTone } from "./event-text.js";
import { format } from "./format.js";
import { isCut } from "./network-layout.js";
import { networkPicture } from "./network.js";
import { faultLabel, joinPhrases, linkLabel, stateLabel } from "./node-labels.js";
import { alertBoard, alertCaption, alertFields } from "./replication-alerts.js";
import { LOAD_PITCH, LOAD_TOP, loadLanes, loadPeriods } from "./replication-load.js";
import { narrate, outagesOf, replicationNetwork, replicationTraffic, withDamage } from "./replication-model.js";
import { readerTraffic, withFollowedKey } from "./replication-readers.js";
import { chartCanvas, note, runChart } from "./run-chart.js";
import { drawLanes, LANE_PITCH, streamLanes } from "./stream-lanes.js";
import { axisTicks, sliderOf } from "./time-axis.js";
import { columns, joinSentences, tr, trc } from "./translate.js";

/**
 * @typedef {import("./replication-model.js").State} State
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {import("./run-chart.js").Mark} Mark
 */

const CHART_HEIGHT = 124;
const LANES_LEFT = 80;
const LANES_TOP = 32;
const LETTER_WIDTH = 7;
const TONES = ["teal", "amber", "violet", "blue"];

/** @type {(state: State) => string} The servers in words, for screen readers. */
const describe = (state) => joinPhrases(state.nodes.map(({ name, role, state: process, follows, link, behind, offset }) => {
  const status = stateLabel(process === "running" ? role : process);
  if (!follows) return tr("{name}: {status}, offset {offset}", { name, status, offset: format.exact(offset) });
  const cut = link === "up" ? tr("cut, not noticed yet") : trc("connection", "cut");
  const lag = behind === null ? tr("lag unknown") : behind ? tr("{count} bytes behind", { count: format.exact(behind) }) : tr("in sync");
  return tr("{name}: {status}, follows {master}, link {link}, {lag}", {
    name, status, master: follows, link: isCut(state.cuts, name, follows) ? cut : linkLabel(link), lag,
  });
}));

/** @type {(recording: Recording) => import("./run-chart.js").Series[]} */
function lagSeries({ frames }) {
  const serversOf = (/** @type {State} */ state) => state.nodes.filter(({ follows }) => follows);
  const names = [...new Set(frames.flatMap(({ state }) => serversOf(state).map(({ name }) => name)))];
  if (names.length > TONES.length) {
    return [{ name: tr("slowest replica"), tone: "amber", valueOf: (state) => Math.max(0, ...serversOf(state).map(({ behind }) => behind ?? 0)) }];
  }
  return names.map((name, at) => ({ name, tone: TONES[at], valueOf: (state) => serversOf(state).find((each) => each.name === name)?.behind ?? null }));
}

/** @type {(marks: Mark[], xOf: (time: number) => number, right: number, top: number, bottom: number) => SVGElement[]} Of labels that would overlap, the newest stays. */
function laneMarks(marks, xOf, right, top, bottom) {
  let labelsStart = Infinity;
  return marks.toReversed().flatMap(({ time, label, tone }) => {
    const [x, size] = [xOf(time), columns(label) * LETTER_WIDTH];
    const stem = svg("path", { class: "rl-chart-mark", d: `M${x},${top - 3}V${bottom}`, "data-tone": tone }, svg("title", {}, label));
    const from = Math.min(x - size / 2, right - size);
    if (from + size > labelsStart) return [stem];
    labelsStart = from - 2;
    return [stem, note(from + size / 2, top - 5, label, tone, "middle")];
  });
}

export default {
  player: true,
  events: true,
  scenario: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context);
    const canvas = chartCanvas(stage);
    let recording = first;
    let outages = outagesOf([], {});
    let periods = loadPeriods([]);
    /** @type {ReturnType<typeof alertFields>} */
    let fields = [];
    const size = drawingSize(picture);

    /** @param {Recording} grown */
    function update(grown) {
      recording = grown;
      outages = outagesOf(grown.frames, grown.meta);
      periods = loadPeriods(grown.frames);
      fields = grown.meta.link_alert_seconds ? alertFields(grown.meta.link_alert_seconds, grown.frames) : [];
      picture.update(readerTraffic(replicationTraffic(grown.meta), grown.frames));
    }

    /** @returns {Mark[]} */
    function marksOf() {
      const { frames, events, meta } = recording;
      const faults = events.filter(({ time, kind }) => time > frames[0].time && kind !== "start")
        .map(({ time, kind }) => ({ time, label: faultLabel(kind === "pause" ? "freeze" : kind, "", meta), tone: faultTone(kind) }));
      const resyncs = outages.filter(({ outcome }) => outcome === "full resync" || outcome === "partial resync")
        .map(({ until, outcome }) => ({ time: until, label: outcome === "full resync" ? tr("full resync") : tr("partial resync"), tone: "blue" }));
      return [...faults, ...resyncs].sort((a, b) => a.time - b.time);
    }

    /** @param {number} index */
    function drawChart(index) {
      const { frames } = recording;
      const { width } = size;
      const { time: now, state } = frames[index];
      if (fields.length) {
        const { parts, axis, description } = alertBoard(fields, frames, index, width);
        canvas.draw(width, axis.y + 20, joinPhrases([describe(state), description]), parts);
        sliderOf(stage)?.moveTo(/** @type {Element} */ (parts[0].parentNode), axis);
        return;
      }
      const lanes = streamLanes(frames, index);
      const description = joinPhrases([describe(state), ...lanes.map(({ name, note: text }) => text && tr("{label}: {text}", { label: name, text }))]);
      if (!lanes.length) {
        canvas.draw(width, CHART_HEIGHT, description, runChart({
          frames, index, box: { x: 0, y: 0, width, height: CHART_HEIGHT }, title: tr("Replication lag"), series: lagSeries(recording),
          formatValue: format.bytes, base: 2, top: 1024, marks: marksOf(),
        }));
        return;
      }
      const [start, end, left, right] = [frames[0].time, frames[frames.length - 1].time, LANES_LEFT, width - 6];
      const xOf = (/** @type {number} */ time) => left + ((time - start) / (end - start || 1)) * (right - left);
      const rows = Math.max(...frames.map((frame) => frame.state.nodes.length));
      const load = state.requests && loadLanes(periods, state, { left, right, xOf });
      const top = LANES_TOP + (load ? LOAD_TOP + LOAD_PITCH * rows + 2 : 0);
      const bottom = top + LANE_PITCH * rows + 6;
      const drawn = drawLanes(lanes, state.master, { left, right, top, xOf });
      const axis = { left, right, y: bottom, start, end };
      const title = svg("text", { y: top - LANES_TOP + 12, class: "rl-chart-title" }, tr("Writes that each server has received"));
      canvas.draw(width, bottom + 20, joinPhrases([load?.description ?? "", description]), [
        ...load?.parts ?? [], title, drawn, svg("path", { class: "rl-axis", d: `M${left},${bottom}H${right}` }), ...axisTicks(axis, start),
        ...laneMarks(marksOf().filter(({ time }) => time <= now), xOf, right, top, bottom),
      ]);
      sliderOf(stage)?.moveTo(/** @type {Element} */ (title.parentNode), axis);
    }

    /** @param {{time: number, state: State}} frame */
    function captionAt({ time, state }) {
      const { caption, verdict } = withDamage(state, narrate(state, outages, time));
      const alert = alertCaption(fields, state);
      return alert ? { caption: joinSentences([alert, caption]), verdict: /** @type {const} */ ("bad") } : { caption, verdict };
    }

    const networkAt = (/** @type {{time: number, state: State}} */ frame) =>
      withFollowedKey(replicationNetwork(frame.state, recording.frames[0].state), frame, context.player.now);
    update(first);
    return {
      captionAt,
      /** @param {{time: number, state: State}} frame */
      heightAt: (frame) => picture.heightOf(networkAt(frame)),
      update,
      destroy: picture.destroy,
      resize: size.resize,
      /** @type {(frame: {time: number, state: State}, index: number) => void} */
      show(frame, index) {
        picture.show({ ...networkAt(frame), ...captionAt(frame) });
        if (canvas.isOutdated(frame, outages, size.width)) drawChart(index);
      },
    };
  },
};
