// Turns a frame of a Sentinel lab into the nodes and links of a network picture (network.js).
// kind-sentinel.js and kind-failover.js share it, and differ in their words.
//
//   sentinelNetwork(state, spans, now, words, home, answers) -> {nodes, links, cuts}
//   newAddresses(frames) -> when a client has got another master's address
//   stateAt(frame, events, now) -> the state between two frames
//   writeCounts(state) -> the counts for timeline.js

import { clientStatus } from "./client-status.js";
import { linkSet } from "./network-links.js";
import { joinPhrases, keyCount, linkLabel, processOutage, stateLabel } from "./node-labels.js";
import { joinSentences, tr } from "./translate.js";
import { lostCount } from "./write-result.js";

/**
 * The frames of views/topologies/sentinel.py. A stored recording may lack the optional keys.
 *
 * @typedef {{name: string, state: string, role: string, follows: string, link: string, syncing?: boolean,
 *   keys?: number, offset?: number, behind?: number | null}} Server
 * @typedef {{name: string, state: string, master: string, s_down: boolean, o_down: boolean, failover: string,
 *   leader?: string, leader_epoch?: number, config_epoch?: number, quorum?: number, others?: number, tilt?: boolean}} Sentinel
 * @typedef {object} State
 * @property {string} master the server that most Sentinels report
 * @property {Server[]} nodes
 * @property {Sentinel[]} sentinels
 * @property {Record<string, number>} [votes_needed] by each running Sentinel, to become the leader
 * @property {string[][]} cuts
 * @property {[string, string, number][]} delays
 * @property {{acknowledged: number, failed: number, lost: number}} writes
 * @property {import("./holdings.js").Holdings} [holdings]
 * @property {Record<string, string>} [clients] the host of each writer
 * @property {Record<string, number | null>} [waiting] for each writer that runs, since when its write is overdue
 * @property {Record<string, [sentinel: string, server: string, waitingSince?: number | null]>} [connections] each writer's last lookup; `waiting` has replaced the last item
 * @property {Record<string, [number, number]>} [timers] each waiting Sentinel's [since, seconds]
 * @property {import("./write-result.js").WriteResult} [result]
 * @property {number | null} [checked] when the writes were last looked up, in a frame without `result`
 * @property {Record<string, [status: string, since: number]>} [emptied] the servers that have just lost their data to a restart
 * @property {string} [obstacle] why the Sentinels can't replace the master
 * @property {string} [discovery] a sentence about a node that a Sentinel has yet to find
 * @property {string} [refusal] a sentence about the error reply that a client's writes get
 *
 * @typedef {{timer: string, sdown: string, odown: string}} Words in the reader's language
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 * @typedef {import("./timeline.js").Span} Span
 */

const ANSWER_SECONDS = 1.5;
/** @type {Record<string, Partial<Sentinel>>} */
const EVENT_EFFECTS = {
  "+sdown": { s_down: true },
  "+odown": { o_down: true },
  "+try-failover": { failover: "wait_start" },
  "+elected-leader": { failover: "select_slave" },
};

/**
 * Bring a frame up to `now` with the Sentinels' log, because an election fits between two frames.
 *
 * @type {(frame: {time: number, state: State}, events: {time: number, node: string, kind: string, detail: string}[], now: number) => State}
 */
export function stateAt({ time, state }, events, now) {
  const recent = events.filter((event) => event.time > time && event.time <= now && event.detail.startsWith("master "));
  const sentinels = state.sentinels.map((sentinel) =>
    Object.assign({}, sentinel, ...recent.filter(({ node }) => node === sentinel.name).map(({ kind }) => EVENT_EFFECTS[kind])));
  return { ...state, sentinels };
}

/** @type {(sentinel: Sentinel) => boolean} Whether it has won an election and runs the failover. */
export const isLeading = ({ failover, state }) => state === "running" && Boolean(failover) && failover !== "wait_start";

export const isOut = (/** @type {{state: string}} */ { state }) => /^(killed|crashed|stopped|paused|silent)$/.test(state);

/** @type {(state: State) => string} Says so if every server or every Sentinel is out; otherwise "". */
export function totalOutage({ nodes, sentinels }) {
  return joinSentences([
    nodes.every(isOut) && tr("No server answers. Nobody can take over until you start or resume one."),
    sentinels.every(isOut) && tr("No Sentinel answers, so clients can't find out which server is the master."),
  ]);
}

/** @type {(state: State) => import("./timeline.js").Counts} */
export const writeCounts = (state) => ({
  acknowledged: state.writes.acknowledged + state.writes.lost, refused: state.writes.failed, ...lostCount(state, { ...state.writes, checked: state.checked }),
});

/** @type {(server: Server, state: State, home: string) => NetworkNode} */
function serverNode(server, state, home) {
  const role = server.role === "master" ? "master" : "replica";
  const [emptied] = state.emptied?.[server.name] ?? [];
  const keys = server.keys === undefined || state.holdings ? "" : ` · ${keyCount(server.keys)}`;
  const detail = joinPhrases([
    server.follows && tr("Follows {master}, link {link}", { master: server.follows, link: linkLabel(server.link) }),
    server.offset !== undefined && tr("Offset {offset}", { offset: server.offset }),
    server.behind && tr("{count} bytes behind", { count: server.behind }),
  ]);
  return {
    name: server.name, role, tier: server.name === home ? "master" : "replica", detail, state: "running",
    status: server.syncing ? tr("full resync") : stateLabel(server.role || "starting") + keys, tone: role === "master" ? "blue" : "muted",
    ...(emptied && { status: emptied, tone: "red", bodyTone: "red" }), ...processOutage(server.state),
  };
}

/** @type {(sentinel: Sentinel, state: State, words: Words) => Partial<NetworkNode>} */
function opinionOf(sentinel, state, words) {
  if (sentinel.tilt) return { status: "TILT", tone: "amber" };
  if (isLeading(sentinel)) return { status: tr("leader"), tone: "violet", isLeader: true };
  if (sentinel.failover) return { status: tr("asks for votes"), tone: "violet" };
  if (sentinel.o_down) return { status: words.odown, tone: "red" };
  if (sentinel.s_down) return { status: words.sdown, tone: "amber" };
  const timer = state.timers?.[sentinel.name];
  // After a switch, the timer also runs until the first PING to a healthy master. That is no news.
  const isOnLink = (/** @type {unknown[]} */ fault) => fault.includes(sentinel.name) && fault.includes(sentinel.master);
  const isHealthy = state.nodes.some(({ name, state: process }) => name === sentinel.master && process === "running")
    && ![...state.cuts, ...state.delays].some(isOnLink);
  return timer && !isHealthy ? { timer: { since: timer[0], seconds: timer[1], label: words.timer } } : {};
}

/** @type {(sentinel: Sentinel, state: State, words: Words) => NetworkNode} */
function sentinelNode(sentinel, state, words) {
  const detail = joinPhrases([
    sentinel.master && tr("Reports {master} as the master", { master: sentinel.master }),
    sentinel.quorum && tr("Epoch {epoch}, quorum {quorum} of {total}", { epoch: sentinel.config_epoch, quorum: sentinel.quorum, total: (sentinel.others ?? 0) + 1 }),
    sentinel.leader && tr("Voted for {leader} in epoch {epoch}", { leader: sentinel.leader, epoch: sentinel.leader_epoch }),
    sentinel.failover && tr("Failover state: {state}", { state: sentinel.failover }),
  ]);
  const outage = sentinel.state === "unmonitored" ? { status: tr("not monitoring"), tone: "amber" } : processOutage(sentinel.state);
  return {
    name: sentinel.name, role: "sentinel", state: "running", status: tr("watching"), detail,
    ...(outage ?? opinionOf(sentinel, state, words)),
  };
}

/** @type {(frames: {time: number, state: State}[]) => {time: number, client: string, sentinel: string, server: string}[]} */
export const newAddresses = (frames) => frames.slice(1).flatMap(({ time, state: { connections = {}, clients = {} } }, at) => Object.entries(connections)
  .filter(([writer, [, server]]) => server !== (frames[at].state.connections?.[writer]?.[1] ?? server))
  .map(([writer, [sentinel, server]]) => ({ time, client: clients[writer], sentinel, server })));

/** @type {(state: State, spans: Span[], now: number) => {node: NetworkNode, server: string, isFailing: boolean}[]} */
function clientsOf(state, spans, now) {
  const past = spans.filter((span) => span.since <= now);
  const hosts = state.clients ?? Object.fromEntries(past.map((span) => [span.writer, "client"]));
  return [...new Set(Object.values(hosts))].map((name) => {
    const writers = Object.keys(hosts).filter((writer) => hosts[writer] === name);
    const latest = writers.map((writer) => past.findLast((span) => span.writer === writer));
    const running = writers.filter((writer) => !state.waiting || writer in state.waiting)
      .map((writer) => ({ name: writer, waitingSince: state.waiting?.[writer] ?? state.connections?.[writer]?.[2] }));
    const { isFailing, ...label } = clientStatus(running, spans, now);
    const linked = running.find(({ waitingSince }) => waitingSince)?.name ?? writers[0];
    const server = state.connections?.[linked]?.[1] ?? latest.find((span) => span?.node)?.node ?? state.master;
    return { node: { name, role: "client", state: "running", ...label }, server, isFailing };
  });
}

/**
 * @param {State} state
 * @param {Span[]} spans
 * @param {number} now
 * @param {Words} [words]
 * @param {string} [home] the first master, or else the first server. It keeps the master's place, so that no server moves in a failover.
 * @param {ReturnType<typeof newAddresses>} [answers] each is drawn for a moment, as a link to the Sentinel that gave it
 */
export function sentinelNetwork(state, spans, now, words = { timer: tr("SDOWN in"), sdown: "SDOWN", odown: "ODOWN" }, home = "", answers = []) {
  const clients = clientsOf(state, spans, now);
  const nodes = [
    ...clients.map(({ node }) => node),
    ...state.nodes.map((server) => serverNode(server, state, home || state.nodes[0].name)),
    ...state.sentinels.map((sentinel) => sentinelNode(sentinel, state, words)),
  ];
  const { connect, withCuts } = linkSet(nodes, state);
  state.sentinels.forEach((sentinel, index) => {
    state.sentinels.slice(index + 1).forEach((peer, between) => connect(sentinel.name, peer.name, "watch", { hidesPings: true, bend: between && 26 + 8 * between }));
    connect(sentinel.name, sentinel.master, "watch", { isDown: sentinel.s_down });
  });
  for (const { name, follows, link } of state.nodes) connect(follows, name, "data", { hidesPings: true, tone: "teal", isDown: link === "down" });
  for (const { node, server, isFailing } of clients) connect(node.name, server, "data", { hidesPings: true, tone: "blue", isDown: isFailing });
  for (const { client, sentinel, server } of answers.filter(({ time }) => time <= now + 1e-6 && now < time + ANSWER_SECONDS)) {
    connect(client, sentinel, "data", { hidesPings: true, tone: "violet" });
    const news = { [client]: tr("asked Sentinel"), [sentinel]: tr("master: {server}", { server }) };
    // Trouble is more important than this.
    for (const node of nodes.filter(({ name, tone = "muted" }) => name in news && tone === "muted")) Object.assign(node, { status: news[node.name], tone: "violet" });
  }
  return { nodes, links: withCuts(), cuts: state.cuts };
}
