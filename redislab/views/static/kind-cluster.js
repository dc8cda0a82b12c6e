// A Redis Cluster: the slot bars, the masters with their replicas, and a timeline of faults, log
// events and writes. The frames are described in cluster-model.js, and `meta.writes` in timeline.js.

import { narrateCluster } from "./cluster-captions.js";
import { departuresIn, growthChart, isRemoval, justDeparted } from "./cluster-growth.js";
import { clientStatuses, clusterNetwork, keysAt } from "./cluster-model.js";
import { beginsUnbuilt, stagesChart } from "./cluster-stages.js";
import { drawingSize, useStyle } from "./dom.js";
import { eventTitle, faultTone, isTableFault, plainLabel } from "./event-text.js";
import { networkPicture } from "./network.js";
import { faultLabel, withFaults } from "./node-labels.js";
import { simpleNeeds } from "./opening.js";
import { slotBars } from "./slot-bars.js";
import { writesTimeline } from "./timeline.js";
import { tr } from "./translate.js";
import { lostCount } from "./write-result.js";

useStyle("cluster.css");

/**
 * @typedef {import("./cluster-model.js").State} State
 * @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent
 * @typedef {{frames: {time: number, state: State}[], events: LabEvent[], meta: Record<string, any>}} Recording
 */

const ELECTION_SECONDS = 0.3; // how long a step of an election stays on its node
/** @type {Record<string, number>} The steps of an election, each shown once the slowed messages that cause it have landed. */
const STEP_DELAYS = { election: 0, vote: 0.03, elected: 0.06 };
const BURST_SECONDS = 2; // several nodes log the same milestone within this time
const MARKED = /^(kill|stop|crash|pause|cut|partition|delay|drop|start|resume|heal|repair)$/;

/** @type {(frames: Recording["frames"], time: number) => State | undefined} */
const recordedAt = (frames, time) => frames.findLast((frame) => frame.time <= time)?.state;

/**
 * Add what the log says by now, because an election fits between two frames. A later change outdates a reply at the prompt.
 *
 * @type {(frame: {time: number, state: State}, past: LabEvent[], now: number) => State}
 */
function stateAt({ time, state }, past, now) {
  const recent = past.filter((event) => event.time > now - ELECTION_SECONDS);
  const nodes = state.nodes.map((node) => {
    const step = recent.findLast((event) => event.node === node.name && event.time + (STEP_DELAYS[event.kind] ?? Infinity) <= now + 1e-6);
    const judges = recent.filter((event) => event.kind === "failed" && event.time > time && event.detail === node.name).map((event) => event.node);
    return { ...node, election: step?.kind, failed_by: [...node.failed_by, ...judges] };
  });
  const isOver = past.some((event) => event.time > ((state.redirect ?? state.cross_slot ?? state.served)?.time ?? Infinity) && (MARKED.test(event.kind) || /^(elected|resharded)$/.test(event.kind)));
  const isClosed = state.redirect?.code === "ASK" && !state.moving?.some(([slot]) => slot === state.redirect?.slot);
  return { ...state, nodes, shares: state.owners ?? state.shares, ...((isOver || isClosed) && { redirect: null, cross_slot: null, served: null }) };
}

/**
 * Make an election readable: leave out the requests to replicas, which have no vote, and draw each
 * vote after its request.
 *
 * @type {(recording: Recording) => Recording["meta"]}
 */
function withReadableElections({ frames, meta }) {
  /** @type {(name: string, time: number) => unknown} */
  const isReplica = (name, time) => recordedAt(frames, time)?.nodes.some((node) => node.name === name && node.master);
  /** @type {(rows: any[][]) => any[][]} */
  const tidy = (rows) => rows
    .filter(([time, , target, category, text]) => category !== "vote" || !text.startsWith("AUTH_REQUEST") || !isReplica(target, time))
    .map((row) => (row[3] === "vote" && row[4].startsWith("AUTH_ACK") ? row.with(7, 1) : row));
  return Object.fromEntries(Object.entries(meta).map(([key, value]) => [key, /^traffic\d+$/.test(key) ? tidy(value) : value]));
}

/** @type {(event: LabEvent, frames: Recording["frames"]) => string} Where slots go; "" for an event about something else. */
function migrationLabel({ time, node, kind }, frames) {
  if (kind !== "migrating" && kind !== "resharded") return "";
  const [state, earlier] = [time + 1e-3, time - BURST_SECONDS].map((until) => recordedAt(frames, until));
  const job = state?.resharding;
  if (!state || job?.state !== "running") {
    if (kind === "migrating") return "MIGRATING";
    const isItsEnd = job?.target === node && time - (job.ended ?? 0) < BURST_SECONDS;
    return isItsEnd ? "" : tr("slots to {node}", { node });
  }
  const isOldNews = earlier?.resharding?.state === "running" && earlier.resharding.target === job.target && earlier.resharding.moved <= job.moved;
  if (kind === "resharded" || isOldNews) return "";
  const left = state.nodes.find(({ name }) => name === node)?.slots ?? 0;
  const isDrained = Math.abs(left - (job.total - job.moved)) <= 1; // a slot can move between two polls
  return isDrained ? tr("drain {node}", { node }) : tr("slots to {node}", { node: job.target });
}

/** @type {(event: LabEvent, state?: State) => string} What an event means in this cluster; "" if its label says enough. */
function plainWords({ node, kind, detail }, state) {
  const replicas = state?.nodes.filter(({ master }) => master) ?? [];
  if (kind === "failed") return tr("{node} declares it down", { node });
  if (kind === "stop" && replicas.some(({ name }) => name === node)) return tr("stop replica {node}", { node });
  return kind === "cut" && replicas.some(({ name, master }) => detail === `${master} -> ${name}`) ? tr("replica cut off") : "";
}

/** @type {(recording: Recording, departures: import("./cluster-growth.js").Departure[]) => import("./timeline.js").Mark[]} */
function marksOf({ frames, events, meta }, departures) {
  /** @type {Record<string, string>} */
  const milestones = {
    joined: "MEET", assigned: "ADDSLOTS", replicating: "REPLICATE", failed: "FAIL", elected: tr("new master"),
  };
  /** @type {Map<string, number>} */
  const seenAt = new Map();
  return events.filter(({ time }) => time >= frames[0].time && time <= frames[frames.length - 1].time).flatMap((event) => {
    const { time, node, kind } = event;
    const title = eventTitle(event, meta);
    if (isRemoval(departures, event)) return [{ time, label: tr("remove {node}", { node }), tone: "teal", title }];
    const isFault = MARKED.test(kind) || isTableFault(kind, meta);
    const label = isFault ? faultLabel(kind, node, meta) : milestones[kind] ?? migrationLabel(event, frames);
    // A cut has an event for each direction.
    const group = kind === "cut" ? kind : label;
    const isFirst = time - (seenAt.get(group) ?? -Infinity) > (isFault ? 0.01 : BURST_SECONDS);
    seenAt.set(group, time);
    const words = !meta.log_names && plainWords(event, recordedAt(frames, time));
    const named = words && { label: words, brief: plainLabel(label) };
    return label && isFirst ? [{ time, label, ...named, tone: isFault ? faultTone(kind) : "ink", title }] : [];
  });
}

export default {
  player: true,
  events: true,
  scenario: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context, { isExact: true });
    const bars = slotBars();
    stage.querySelector(".rl-net")?.before(bars.element);
    const timeline = writesTimeline(stage);
    const growth = growthChart();
    let recording = first;
    /** @type {import("./cluster-growth.js").Departure[]} */
    let departures = [];
    const size = drawingSize(picture, timeline);
    let hasPrompt = false;
    let hasWriter = false;
    /** @type {import("./key-tag.js").KeyTag[]} */
    let mostKeys = [];

    /** @param {Recording} grown */
    function update(grown) {
      recording = grown;
      const { frames, meta } = grown;
      picture.update({ meta: withReadableElections(grown) });
      bars.update(frames);
      hasWriter = frames.some(({ state }) => state.client);
      mostKeys = frames.flatMap(({ state }) => (state.followed ? state.nodes.map(({ name }) => keysAt(state, name)) : []))
        .reduce((most, keys) => (keys.length > most.length ? keys : most), []);
      hasPrompt ||= Object.entries(meta).some(([key, rows]) => /^traffic\d+$/.test(key) && rows.some((/** @type {unknown[]} */ row) => row[1] === "client"));
      const isGrowing = Boolean(meta.opening?.growth);
      const chart = isGrowing ? growth.chart(frames, bars.toneOf) : beginsUnbuilt(frames) ? stagesChart(frames, bars.toneOf) : undefined;
      departures = isGrowing ? departuresIn(frames) : [];
      if (isGrowing && !growth.summary.parentNode) timeline.footer.before(growth.summary);
      if (frames.length) timeline.update({ start: frames[0].time, end: frames[frames.length - 1].time, marks: marksOf(grown, departures), spans: meta.writes ?? [], frames, chart });
    }

    /** @param {{time: number, state: State}} frame @param {number} now */
    function momentOf(frame, now) {
      const past = recording.events.filter(({ time }) => time <= now + 1e-6);
      const state = stateAt(frame, past, now);
      const statuses = clientStatuses(state, recording.meta.writes ?? [], now);
      const isFailing = Object.values(statuses).some((each) => each.isFailing);
      const isNew = !recording.frames[0].state.shares.length;
      const narration = withFaults(state, narrateCluster(state, { past, isNew, isFailing }));
      return { state, statuses, hasPrompt: hasPrompt && !isNew, narration, departed: justDeparted(departures, frame) };
    }

    /** @param {ReturnType<typeof momentOf>} moment */
    const networkOf = (moment) => clusterNetwork(moment.state, moment, { toneOf: bars.toneOf, keys: mostKeys, expectsClient: hasWriter || moment.hasPrompt });

    update(first);
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: (frame, _, now) => momentOf(frame, now).narration,
      /** @param {{time: number, state: State}} frame */
      heightAt: (frame) => picture.heightOf(networkOf(momentOf(frame, frame.time))),
      update,
      destroy: picture.destroy,
      resize: size.resize,
      /** @param {{time: number, state: State}} frame */
      show(frame) {
        const { now } = context.player;
        const moment = momentOf(frame, now);
        const { state, narration } = moment;
        const { omit = [] } = simpleNeeds(stage, context.player);
        bars.element.style.display = omit.includes("slots") ? "none" : "";
        bars.show(state, size.width);
        const network = networkOf(moment);
        // Without gossip, its links say nothing, unless they are cut.
        if (omit.includes("routine")) network.links = network.links.filter((link) => link.kind === "data" || link.state === "cut" || link.note);
        picture.show({ ...network, ...narration });
        const { acknowledged = 0, failed = 0, ...lastCheck } = state.client ?? {};
        timeline.show(now, { acknowledged, refused: failed, ...lostCount(state, lastCheck) }, state.holdings);
        growth.show(now);
      },
    };
  },
};
