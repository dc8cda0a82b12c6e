// A client, a master and its replicas, above a lane for each server with the writes that it has received.
// The frames are described in replication-model.js. If they count requests, each server's share of those
// is drawn too. With `meta.link_alert_seconds`, INFO fields and their alerts take the place of the lanes.

import { drawingSize, svg } from "./dom.js";
import { faultTone } from "./event-text.js";
import { format } from "./format.js";
import { scale } from "./kit.js";
import { isCut } from "./network-layout.js";
import { networkPicture } from "./network.js";
import { faultLabel, joinPhrases, linkLabel, stateLabel } from "./node-labels.js";
import { simpleNeeds } from "./opening.js";
import { alertBoard, alertCaption, alertFields, withFullDisks } from "./replication-alerts.js";
import { LOAD_PITCH, LOAD_TOP, loadLanes, loadPeriods } from "./replication-load.js";
import { narrate, outagesOf, replicationNetwork, replicationTraffic, withDamage } from "./replication-model.js";
import { readerTraffic, withFollowedKey } from "./replication-readers.js";
import { AXIS_WIDTH, chartCanvas, runChart } from "./run-chart.js";
import { drawLanes, LANE_PITCH, streamLanes } from "./stream-lanes.js";
import { joinSentences, tr, trc } from "./translate.js";

/**
 * @typedef {import("./replication-model.js").State} State
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {import("./run-chart.js").Mark} Mark
 */

const CHART_HEIGHT = 124;
const LANES_LEFT = 80;
const LANES_TOP = 34;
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

/** @type {(frames: Recording["frames"], index: number, area: {left: number, right: number, top: number, bottom: number}, marks?: Mark[]) => SVGElement[]} A chart with only its time axis and its marks. */
const timeAxis = (frames, index, { left, right, top, bottom }, marks) => runChart({
  frames, index, marks, title: "", series: [], top: 0, formatValue: () => "",
  box: { x: left - AXIS_WIDTH, y: top - LANES_TOP, width: right - left + AXIS_WIDTH + 6, height: bottom - top + LANES_TOP + 20 },
});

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

    /** @type {(index: number, omitsLanes?: boolean) => void} */
    function drawChart(index, omitsLanes) {
      const { frames } = recording;
      const { width } = size;
      const { state } = frames[index];
      if (fields.length) {
        const { parts, area, description } = alertBoard(fields, frames, index, width);
        canvas.draw(width, area.bottom + 20, joinPhrases([describe(state), description]), [...parts, ...timeAxis(frames, index, area)]);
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
      const [left, right] = [omitsLanes ? 6 : LANES_LEFT, width - 6];
      const xOf = scale(frames[0].time, frames[frames.length - 1].time, left, right);
      const rows = omitsLanes ? 0 : Math.max(...frames.map((frame) => frame.state.nodes.length));
      const load = state.requests && loadLanes(periods, state, { left, right, xOf });
      const top = LANES_TOP + (load ? LOAD_TOP + LOAD_PITCH * rows + 2 : 0);
      const bottom = top + LANE_PITCH * rows + 6;
      canvas.draw(width, bottom + 20, joinPhrases([load?.description ?? "", description]), [
        ...load?.parts ?? [],
        ...omitsLanes ? [] : [
          svg("text", { y: top - LANES_TOP + 12, class: "rl-chart-title" }, tr("Writes that each server has received")),
          drawLanes(lanes, state.master, { left, right, top, xOf }),
        ],
        ...timeAxis(frames, index, { left, right, top, bottom }, marksOf()),
      ]);
    }

    /** @param {{time: number, state: State}} frame */
    function captionAt({ time, state }) {
      const { caption, verdict } = withDamage(state, narrate(state, outages, time));
      const alert = alertCaption(fields, state);
      return alert ? { caption: joinSentences([alert, caption]), verdict: /** @type {const} */ ("bad") } : { caption, verdict };
    }

    const networkAt = (/** @type {{time: number, state: State}} */ frame) =>
      withFollowedKey(withFullDisks(replicationNetwork(frame.state, recording.frames[0].state), frame.state), frame, context.player.now);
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
        const omitsLanes = simpleNeeds(stage, context.player).omit?.includes("lanes");
        if (canvas.isOutdated(frame, outages, size.width, omitsLanes)) drawChart(index, omitsLanes);
      },
    };
  },
};
