// A manual failover: the servers and a client with a fixed address, above a timeline of all runs and the
// counts of the current one. A server shows its offset only after the operator has read its INFO.

import { drawingSize, html, redraw } from "./dom.js";
import { eventTitle } from "./event-text.js";
import { format } from "./format.js";
import { linkSet } from "./network-links.js";
import { networkPicture } from "./network.js";
import { faultLabel, joinPhrases, linkLabel, processOutage, stateLabel } from "./node-labels.js";
import { compactLayout } from "./replication-model.js";
import { OUTCOMES } from "./signs.js";
import { detailLabel, writesTimeline } from "./timeline.js";
import { joinList, joinSentences, tr, trc, trn } from "./translate.js";

/**
 * The frames of views/lessons/manual_failover_watch.py. Times are in seconds of the lab's clock.
 *
 * @typedef {{at: number, offset: number, keys: number, link: string}} Info
 * @typedef {{name: string, state: string, role: string, follows: string, seen: Info | null}} Server
 * @typedef {object} State
 * @property {Server[]} nodes
 * @property {string} client the server that the client writes to; "" before the first run
 * @property {number} began when this run began
 * @property {number | null} fault when the master died
 * @property {number | null} silent since when no write has been acknowledged
 * @property {number} downtime
 * @property {number} acknowledged without `lost`
 * @property {number} failed
 * @property {number} lost when the run ended
 * @property {number | null} [missing] the acknowledged writes that the client's server lacks now, if that is known
 * @property {string} [causes] why
 * @property {import("./holdings.js").Holdings} [holdings]
 * @property {boolean} over
 * @property {boolean} [recovered] whether the last write succeeded
 * @property {string} [error] how the last write failed
 * @property {Record<string, number>} [masters] the keys on each master when the run ended
 * @property {string[][]} [cuts] a stored recording may lack it, and `delays`
 * @property {[string, string, number][]} [delays]
 *
 * @typedef {{number: number, heir: string, downtime: number, failed: number, lost: number, at: number}} Result
 * @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent
 * @typedef {{frames: {time: number, state: State}[], events: LabEvent[], meta: Record<string, any>}} Recording
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 * @typedef {import("./network-nodes.js").NetworkLink} NetworkLink
 */

const seconds = (/** @type {number} */ value) => `${Math.max(value, 0).toFixed(1)} s`;
const isMaster = (/** @type {Server} */ { role, state }) => role === "master" && state === "running";

/** @type {(server: Server, state: State) => Info | null} What the operator has read since the failure. */
const infoOf = ({ seen }, { fault }) => (seen && fault !== null && seen.at > fault ? seen : null);

const { exact } = format;
const namesOf = (/** @type {Server[]} */ servers) => joinList(servers.map(({ name }) => name));

/** @type {(state: State) => string} */
function outageCaption(state) {
  const { nodes, client: server, error } = state;
  const target = nodes.find(({ name }) => name === server);
  // A running server refuses no connection, so that error is from the client's previous address.
  const isSwitching = target && isMaster(target) && error === "connection refused";
  const promoted = isSwitching ? [target] : nodes.filter((each) => isMaster(each) && each.name !== server);
  if (target && isMaster(target) && !isSwitching) {
    return joinSentences([tr("{server} is a master, but the client gets no OK from it.", { server }), error && tr("Its last write failed with “{error}”.", { error: detailLabel(error) })]);
  }
  if (promoted.length) {
    return trn("{promoted} is a master now, but writes fail until the client switches to it.",
      "{promoted} are masters now, but writes fail until the client switches to one.", promoted.length, { promoted: namesOf(promoted) });
  }
  if (target?.state === "running" && error === "timeout") return tr("{server} is still a replica, and the client's last write timed out.", { server });
  if (target?.state === "running") return tr("{server} is still a replica, so it rejects every write with READONLY.", { server });
  const replicas = nodes.filter((each) => each.state === "running");
  if (!replicas.length) return tr("No server is running, so there is nothing to promote.");
  if (replicas.every((each) => infoOf(each, state))) return tr("INFO replication shows how far each replica got. Promote one with REPLICAOF NO ONE.");
  return tr("{server} is down and every write fails, until the operator steps in.", { server });
}

/** @type {(recording: Recording) => import("./timeline.js").Run} */
function runOf({ frames, events, meta }) {
  /** @type {Record<string, [label: string, tone: string]>} */
  const styles = {
    cut: [faultLabel("cut"), "red"], kill: [faultLabel("kill"), "red"], pause: [faultLabel("freeze"), "red"],
    start: [trc("operator's step", "restart"), "teal"], look: [tr("investigate"), "blue"], promote: [tr("promote replica"), "blue"],
    point: [tr("repoint client"), "blue"], follow: [trc("operator's step", "follow"), "blue"],
  };
  const inRun = events.filter(({ kind }) => kind in styles);
  // A cut has an event for each direction.
  const marks = inRun.filter(({ kind, time }, index) => kind !== inRun[index - 1]?.kind || time !== inRun[index - 1].time)
    .map(({ time, node, kind, detail }) => ({
      time, label: styles[kind][0], tone: styles[kind][1], title: eventTitle({ time, node, kind, detail }, meta),
    }));
  // Each run has its own client, but one strip is enough, because they never overlap.
  const spans = (meta.writes ?? []).map((/** @type {import("./timeline.js").Span} */ span) => ({ ...span, writer: "client" }));
  return { start: frames[0]?.time ?? 0, end: frames.at(-1)?.time ?? 0, marks, spans, frames };
}

/** @type {(info: Info, origin: number) => string} */
function describeInfo({ at, offset, keys, link }, origin) {
  const values = { time: seconds(at - origin), offset: exact(offset), keys: exact(keys) };
  return link
    ? tr("INFO at {time}: offset {offset}, {keys} keys, link {link}", { ...values, link: linkLabel(link) })
    : tr("INFO at {time}: offset {offset}, {keys} keys", values);
}

/** @type {(server: Server, state: State, victim: string | undefined, origin: number) => NetworkNode} */
function serverNode(server, state, victim, origin) {
  const { name } = server;
  const role = server.role === "master" ? "master" : "replica";
  const outage = processOutage(server.state);
  if (outage?.state === "down" && name === victim) return { name, role: "master", ...outage };
  if (outage) return { name, role, ...outage };
  const info = infoOf(server, state);
  const isCompared = info && state.silent !== null;
  const detail = joinPhrases([server.follows && tr("Follows {master}", { master: server.follows }), info && describeInfo(info, origin)]);
  const offset = isCompared ? ` · ${tr("offset {offset}", { offset: exact(info.offset) })}` : "";
  return { name, role, state: "running", detail, tone: role === "master" ? "blue" : "muted", status: stateLabel(server.role || "starting") + offset };
}

/** @type {(state: State) => number | null} Older recordings know it only at the end of a run. */
const missingIn = ({ over, client, lost, missing = over && client ? lost : null }) => missing;

/** @type {(state: State) => string} */
function lossesOf(state) {
  const count = missingIn(state);
  if (!count) return count === null ? "" : tr("No acknowledged write was lost.");
  return joinSentences([trn("{count} acknowledged write is missing from {server}.", "{count} acknowledged writes are missing from {server}.", count, { server: state.client }), state.causes]);
}

/** @type {(state: State, results: Result[]) => Pick<import("./network.js").Model, "caption" | "verdict">} */
function verdictOf(state, [first, ...later]) {
  const { downtime, failed, lost, client, recovered = true, masters = {} } = state;
  const losses = lossesOf(state);
  if (missingIn(state) !== lost) {
    return { caption: joinSentences([tr("The run is over."), losses || tr("{server} doesn't answer, so its writes can't be checked.", { server: client })]), verdict: missingIn(state) ? "bad" : "" };
  }
  if (!recovered) return { caption: joinSentences([tr("You didn't win, because the client still couldn't write at the end."), losses]), verdict: "bad" };
  const sizes = Object.entries(masters).map(([server, keys]) => trn("{server} with {count} key", "{server} with {count} keys", keys, { server }));
  if (sizes.length > 1) {
    const split = tr("You didn't win, because the run ended with {count} masters: {masters}. Only {server} got the client's last writes.", {
      count: sizes.length, masters: joinList(sizes), server: client,
    });
    return { caption: joinSentences([split, losses]), verdict: "bad" };
  }
  const outage = tr("The client couldn't write for {downtime}, and got {count} errors.", { downtime: seconds(downtime), count: exact(failed) });
  const afterFacts = (/** @type {string} */ conclusion) => joinSentences([outage, losses, conclusion]);
  if (lost) return { caption: afterFacts(tr("It takes a run without losses to win.")), verdict: "bad" };
  if (!later.length) return { caption: afterFacts(tr("That's a win, and the time to beat in the next run.")), verdict: "good" };
  return downtime < first.downtime
    ? { caption: afterFacts(tr("You win: run 1 took {downtime}.", { downtime: seconds(first.downtime) })), verdict: "good" }
    : { caption: afterFacts(tr("You didn't win, because run 1 took only {downtime}.", { downtime: seconds(first.downtime) })) };
}

/** @type {(state: State) => string} Say what remains to be done once writes succeed. */
function remainingWork({ nodes, client: master, downtime }) {
  const others = nodes.filter(({ name, state }) => name !== master && state === "running");
  const rivals = others.filter(isMaster);
  if (rivals.length) {
    return trn("{rivals} is a master too, until it's told to follow {master}.", "{rivals} are masters too, until they're told to follow {master}.",
      rivals.length, { rivals: namesOf(rivals), master });
  }
  const count = others.filter(({ follows }) => follows === master).length;
  return joinSentences([
    tr("Writes succeed again after {downtime}.", { downtime: seconds(downtime) }),
    tr("Replicas that follow {master}: {count} of {total}.", { master, count, total: others.length }),
  ]);
}

/** @type {(state: State, results: Result[]) => Pick<import("./network.js").Model, "caption" | "verdict">} */
function narrate(state, results) {
  const { nodes, client } = state;
  if (!client) return { caption: tr("A master and its replicas, with no Sentinel to watch them. Let the master die, and the failover is up to you.") };
  if (state.over) return verdictOf(state, results);
  const isDown = nodes.some(({ name, state: process }) => name === client && process !== "running");
  const verdict = state.missing ? "bad" : "";
  if (state.silent !== null || isDown) return { caption: joinSentences([outageCaption(state), verdict && lossesOf(state)]), verdict };
  if (state.fault === null || !state.failed) {
    return { caption: state.cuts?.length
      ? tr("One replica is cut off and falls behind. The master doesn't wait for it.")
      : tr("The client writes to {master}, the only address it knows.", { master: client }) };
  }
  return { caption: joinSentences([remainingWork(state), lossesOf(state)]), verdict };
}

/** @type {(state: State, nodes: NetworkNode[]) => NetworkLink[]} */
function linksOf(state, nodes) {
  const { connect, withCuts } = linkSet(nodes, state, () => ({ hidesPings: true }));
  connect("client", state.client, "data", { tone: "blue", isDown: state.over });
  for (const { follows, name } of state.nodes) connect(follows, name, "data", { tone: "teal", bend: 0 });
  return withCuts(Infinity, "data");
}

/** @param {Result[]} results */
function scoreboard(results) {
  const row = (/** @type {"th" | "td"} */ tag, /** @type {string[]} */ cells) => html("tr", {}, cells.map((text) => html(tag, {}, text)));
  const head = [trc("scoreboard", "Run"), trc("scoreboard", "Promoted"), trc("scoreboard", "Downtime"), trc("scoreboard", "Failed"), trc("scoreboard", "Lost")];
  return html("table", {},
    html("thead", {}, row("th", head)),
    html("tbody", {}, results.map((run) => row("td", [String(run.number), run.heir, seconds(run.downtime), exact(run.failed), exact(run.lost)]))));
}

export default {
  player: true,
  events: false,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context, { isExact: true });
    const timeline = writesTimeline(stage);
    const scores = stage.appendChild(html("div", { class: "rl-scroll" }));
    let recording = first;

    /** @param {Recording} grown */
    function update(grown) {
      recording = grown;
      timeline.update(runOf(grown));
      picture.update(grown);
    }

    /** @type {(now: number) => Result[]} */
    const resultsAt = (now) => (recording.meta.runs ?? []).filter((/** @type {Result} */ run) => run.at <= now + 1e-3);

    /** @type {import("./player.js").Narrator} The moment before the client starts is no step of the story. */
    const captionAt = ({ state }, index, now) => narrate(state.client ? state : recording.frames[index + 1]?.state ?? state, resultsAt(now));

    update(first);
    return {
      captionAt,
      update,
      destroy: picture.destroy,
      resize: drawingSize(picture, timeline).resize,
      /** @type {(frame: {time: number, state: State}, index: number) => void} */
      show(frame, index) {
        const { state } = frame;
        const { now, origin } = context.player;
        const { events, frames } = recording;
        const victim = events.find(({ kind, time }) => kind === "kill" && time >= (state.fault ?? Infinity) - 1e-6);
        // The first master keeps the place beside the client, so that no server moves in a failover.
        const home = frames[0].state.client || frames[0].state.nodes.find(isMaster)?.name;
        const status = state.silent !== null ? tr("failing {duration}", { duration: seconds(now - state.silent) }) : state.over ? tr("idle") : tr("writing");
        /** @type {NetworkNode[]} */
        const nodes = [
          { name: "client", role: "client", state: "running", status, tone: state.silent === null ? "muted" : OUTCOMES.failed.tone },
          ...state.nodes.map((server) => ({ ...serverNode(server, state, victim?.node, origin), tier: server.name === home ? /** @type {const} */ ("master") : /** @type {const} */ ("replica") })),
        ];
        const { cuts = [] } = state;
        const results = resultsAt(now);
        picture.show({ nodes, links: linksOf(state, nodes), cuts, layout: compactLayout(nodes, cuts), ...captionAt(frame, index, now) });
        timeline.show(now, { acknowledged: state.acknowledged + state.lost, refused: state.failed, lost: missingIn(state) }, state.holdings);
        // The caption reports a single run, so the table is only needed to compare several.
        redraw(scores, results.length > 1 ? [scoreboard(results)] : []);
      },
    };
  },
};
