// A master, its replicas, their Sentinels and the clients, above a timeline of faults, log events
// and writes. The frames are described in sentinel-model.js, and `meta.writes` in timeline.js.

import { drawingSize } from "./dom.js";
import { eventTitle, faultTone, isTableFault } from "./event-text.js";
import { isCut } from "./network-layout.js";
import { networkPicture } from "./network.js";
import { faultLabel, replicaCount, withFaults } from "./node-labels.js";
import { isLeading, isOut, newAddresses, sentinelNetwork, stateAt, totalOutage, writeCounts } from "./sentinel-model.js";
import { writesTimeline } from "./timeline.js";
import { joinSentences, tr, trn } from "./translate.js";
import { verdictOf } from "./write-result.js";

/**
 * @typedef {import("./sentinel-model.js").State} State
 * @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent
 * @typedef {{frames: {time: number, state: any}[], events: LabEvent[], meta: Record<string, any>}} Recording
 */

const REPEAT_SECONDS = 4; // the slowest Sentinel logs a milestone this long after the first
const FAULT_OR_HEAL = /^(heal|kill|stop|crash|pause|cut|partition)$/;
const MILESTONE = /^(\+(sdown|odown|try-failover|elected-leader|selected-slave|promoted-slave|switch-master|convert-to-slave|tilt)|-failover-abort.*)$/;

/** @type {(recording: Recording) => import("./timeline.js").Mark[]} */
function marksOf({ frames, events, meta }) {
  const [start, end] = [frames[0].time, frames[frames.length - 1].time];
  /** @type {Map<string, number>} */
  const labeledAt = new Map();
  let switched = "";
  return events.filter(({ time }) => time >= start && time <= end).map(({ time, node, kind, detail }) => {
    const isLogged = /^[+-]|^voted$/.test(kind);
    const isMilestone = MILESTONE.test(kind) && (kind !== "+sdown" || detail.startsWith("master"));
    // Every Sentinel logs the same milestones, and a cut has an event for each direction.
    // One that was cut off logs a switch long after it happened.
    const isEcho = kind === "+switch-master" && detail === switched;
    if (kind === "+switch-master") switched = detail;
    const isFirst = (isMilestone || !isLogged) && !isEcho && time - (labeledAt.get(kind) ?? -Infinity) > Math.max((end - start) / 6, isLogged ? REPEAT_SECONDS : 0);
    if (isFirst) labeledAt.set(kind, time);
    return {
      time, tone: !isLogged ? faultTone(kind) : isMilestone ? "violet" : "muted",
      label: !isFirst ? "" : isLogged ? kind : faultLabel(kind === "pause" ? "freeze" : kind, node, meta),
      title: eventTitle({ time, node, kind, detail }, meta),
    };
  });
}

/** @type {(answer: ReturnType<typeof newAddresses>[0], at: number, all: ReturnType<typeof newAddresses>) => import("./timeline.js").Mark} */
const answerMark = ({ time, client, sentinel, server }, at, all) => ({
  time, tone: "violet", label: all[at - 1]?.server === server ? "" : tr("client finds out"),
  title: tr("{client} asks {sentinel} for the master, and gets the address of {server}", { client, sentinel, server }),
});

/** @type {(state: State) => string} The stages from a failure to a promotion; "" at other times. */
function failoverCaption(state) {
  const running = state.sentinels.filter((sentinel) => sentinel.state === "running");
  const watching = running.filter(({ master }) => master === state.master);
  const leader = watching.find(isLeading);
  if (leader) return tr("{leader} leads the failover. It promotes the best replica with REPLICAOF NO ONE, and tells the others.", { leader: leader.name });
  const candidate = watching.find(({ failover }) => failover);
  if (candidate) {
    const needed = state.votes_needed?.[candidate.name];
    // Without ODOWN, the failover was either forced, or its master has come back during the election.
    if (!candidate.o_down || !needed) return tr("{sentinel} has started a failover.", { sentinel: candidate.name });
    const values = { master: state.master, candidate: candidate.name, needed, voters: (candidate.others ?? 0) + 1 };
    return tr("A quorum agrees that {master} is down (ODOWN). {candidate} asks for votes, and needs {needed} of {voters}.", values);
  }
  if (watching.some(({ o_down }) => o_down)) {
    return tr("A quorum agrees that {master} is down (ODOWN), but there is no leader yet, so nothing is promoted.", { master: state.master });
  }
  const suspicious = watching.filter(({ s_down }) => s_down);
  if (suspicious.length) {
    const { quorum } = suspicious[0];
    const values = { count: Math.min(suspicious.length, quorum ?? Infinity), total: state.sentinels.length, master: state.master, quorum };
    return tr("{master} looks down (SDOWN) to at least {count} of {total} Sentinels. They ask each other, because the quorum is {quorum}.", values);
  }
  const master = state.nodes.find(({ name }) => name === state.master);
  if (master && isOut(master)) return tr("{master} doesn't answer PING. Each Sentinel waits for down-after-milliseconds, because it may only be slow.", { master: state.master });
  if (watching.some(({ name }) => isCut(state.cuts, name, state.master))) {
    return tr("The network is cut between {master} and some of the Sentinels. They wait for down-after-milliseconds, because it may only be slow.", { master: state.master });
  }
  return "";
}

/** @type {(state: State, recording: Recording, now: number) => Pick<import("./network.js").Model, "caption" | "verdict">} */
function narrate(state, { events, meta }, now) {
  const { master } = state;
  const outage = totalOutage(state);
  if (outage) return { caption: outage };
  if (!master) return { caption: state.obstacle || tr("No Sentinel answers, so clients can't find out which server is the master.") };
  const masters = state.nodes.filter(({ role, state: process }) => role === "master" && process === "running");
  const stale = masters.find(({ name }) => name !== state.master);
  const caption = state.obstacle || failoverCaption(state);
  if (caption) return { caption };
  if (stale && masters.length > 1) {
    const latest = events.findLast(({ time, kind }) => time <= now + 1e-6 && (FAULT_OR_HEAL.test(kind) || isTableFault(kind, meta)));
    return {
      caption: latest?.kind === "heal" && !state.cuts.length
        ? tr("The network has healed, but there are two masters until the Sentinels demote the old one. Whatever {stale} accepts now is lost then.", { stale: stale.name })
        : tr("There are two masters. The Sentinels report {master}, so only the writes that it has will survive. Whatever {stale} accepts now will be lost.", { master, stale: stale.name }),
    };
  }
  if (state.nodes.some(({ name, role }) => name === master && role === "replica")) {
    const outlook = tr("Unless that changes, they'll count it as down after down-after-milliseconds plus 20 to 30 seconds.");
    return { caption: joinSentences([tr("The Sentinels name {master} as the master, but it doesn't act as one.", { master }), outlook]) };
  }
  if (state.refusal) return { caption: joinSentences([tr("{master} is the master.", { master }), state.refusal]) };
  // An attached lab doesn't query such a node, and its peers report no trouble.
  const isUnasked = (/** @type {string} */ process) => process === "not followed" || process === "not reached";
  const replicas = state.nodes.filter(({ name, follows, link, state: process }) => follows === state.master && (isUnasked(process) || (link === "up" && process === "running"))
    && !isCut(state.cuts, name, follows));
  const epoch = Math.max(0, ...state.sentinels.map(({ config_epoch = 0 }) => config_epoch));
  const values = { master, epoch, replicas: replicaCount(replicas.length) };
  const role = epoch ? tr("{master} is the new master (epoch {epoch}), with {replicas}.", values) : tr("{master} is the master, with {replicas}.", values);
  const running = state.sentinels.filter((sentinel) => isUnasked(sentinel.state) || (sentinel.state === "running" && sentinel.master === state.master)).length;
  const total = state.sentinels.length;
  const few = running < total ? trn("Only {count} of the {total} Sentinels is watching {master}.", "Only {count} of the {total} Sentinels are watching {master}.", running, { total, master }) : "";
  const situation = joinSentences([role, state.discovery || few]);
  const routine = state.result?.is_open ? tr("Once the lab has settled, it checks every acknowledged write.") : tr("Each Sentinel keeps pinging it, and tells clients where to find it.");
  return verdictOf(state, state.result?.tone === "bad" ? few : situation) ?? { caption: state.discovery || few ? situation : joinSentences([role, routine]) };
}

export default {
  player: true,
  events: true,
  scenario: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context, { isExact: true });
    const timeline = writesTimeline(stage);
    let recording = first;
    /** @type {ReturnType<typeof newAddresses>} */
    let answers = [];

    /** @param {Recording} grown */
    function update(grown) {
      recording = grown;
      const { frames, meta } = grown;
      picture.update(grown);
      answers = newAddresses(frames);
      if (!frames.length) return;
      const marks = [...marksOf(grown), ...answers.map(answerMark)].sort((a, b) => a.time - b.time);
      timeline.update({ start: frames[0].time, end: frames[frames.length - 1].time, marks, spans: meta.writes ?? [], frames });
    }
    update(first);

    /** @type {(state: State, now: number) => ReturnType<typeof sentinelNetwork>} */
    const networkAt = (state, now) => sentinelNetwork(state, recording.meta.writes ?? [], now, undefined, recording.frames[0].state.master, answers);
    /** @type {import("./player.js").Narrator} */
    const captionAt = (frame, _, now) => withFaults(frame.state, narrate(stateAt(frame, recording.events, now), recording, now));
    return {
      captionAt,
      /** @param {{time: number, state: State}} frame */
      heightAt: ({ time, state }) => picture.heightOf(networkAt(state, time)),
      update,
      destroy: picture.destroy,
      resize: drawingSize(picture, timeline).resize,
      /** @type {(frame: {time: number, state: State}, index: number) => void} */
      show(frame, index) {
        const { now } = context.player;
        const state = stateAt(frame, recording.events, now);
        picture.show({ ...networkAt(state, now), ...captionAt(frame, index, now) });
        timeline.show(now, writeCounts(state), state.holdings);
      },
    };
  },
};
