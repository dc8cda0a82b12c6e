// Turns a frame of the partition exercise into a network picture with sides A and B, and a caption.

import { tiers } from "./network-layout.js";
import { isLeading, sentinelNetwork } from "./sentinel-model.js";
import { joinSentences, tr, trn } from "./translate.js";

/**
 * The frames of views/lessons/partition_watch.py. A stored recording may have only `round`,
 * `cut`, `master` and `hosts`, and then each host has a `word` and a `tone`.
 *
 * @typedef {{name: string, kind: string, word?: string, tone?: string}} Host
 * @typedef {{count: number, voters: number, quorum: number, lacks: string}} Away see `away_side`
 * @typedef {import("./sentinel-model.js").State & {round: number, cut: boolean, counted?: boolean, away?: Away | null, hosts: Host[]}} State
 * @typedef {Record<string, string>} Answers by question
 * @typedef {object} Round
 * @property {Record<string, string>} sides "A" or "B", by host
 * @property {string} master before the cut
 * @property {Answers} foretold
 * @property {Answers | null} answers
 * @property {Answers | null} outcome
 * @property {Record<string, string>} said the CKQUORUM reply, by side
 * @property {string[] | null} lost
 * @property {number} total of lost writes
 * @typedef {{voters: number, quorum: number, min_replicas: number}} Rules
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 */

export const SIDES = ["A", "B"];
const CROSSING_BEND = -46; // px
const HEADING_HEIGHT = 20; // px at the top of each side, for its name

/** @type {(host: Host, master: string, home: string) => NetworkNode} For recordings that have nothing but `hosts`. */
function hostNode({ name, kind, word = "", tone = "" }, master, home) {
  const serverRole = word === "master" || (word === "no answer" && name === master) ? "master" : "replica";
  const role = kind === "client" ? "client" : kind === "Sentinel" ? "sentinel" : serverRole;
  const status = role === "sentinel" ? word.replace(/^.* is /, "master ") : word.replace(/^replica of .*/, "replica");
  const tier = role !== serverRole ? role : name === home ? "master" : "replica";
  return { name, role, tier, status, tone, detail: word, state: word === "no answer" ? "down" : "running" };
}

/** @type {(state: State, name: string) => boolean} Whether a running Sentinel has nothing against the master yet. */
function isWatching({ sentinels, hosts }, name) {
  const sentinel = sentinels?.find((each) => each.name === name);
  if (!sentinel) return hosts.some((host) => host.name === name && host.word?.endsWith(" is up")); // see `Host`
  return sentinel.state === "running" && !(sentinel.tilt || sentinel.failover || sentinel.s_down || sentinel.o_down);
}

/** @type {(state: State, nodes: NetworkNode[], round: Round) => string} */
export function cutCaption(state, nodes, { sides, master }) {
  const home = sides[master];
  const away = home === "A" ? "B" : "A";
  const across = nodes.filter((node) => sides[node.name] === away && node.state === "running");
  const sentinels = across.filter(({ role }) => role === "sentinel");
  const promoted = across.find(({ role }) => role === "master")?.name;
  const values = { home, away, master, promoted, ...state.away };
  if (nodes.some((node) => node.name === master && node.state !== "running")) {
    const successor = state.master && state.master !== master && tr("The Sentinels report {master} as the master.", { master: state.master });
    return state.obstacle || joinSentences([tr("The network is cut, and {master} doesn't answer on either side.", values), successor]);
  }
  if (promoted) {
    const isChosen = state.sentinels?.some((each) => each.master === promoted || isLeading(each)) ?? true;
    if (!isChosen) return tr("{promoted} on side {away} is a master, but no Sentinel reports it as one.", values);
    const isWritten = nodes.some(({ name, role, tone }) => role === "client" && sides[name] === home && tone !== "red" && tone !== "amber");
    return isWritten
      ? tr("Side {away} has promoted {promoted}, but {master} on side {home} doesn't know and keeps answering OK. That's a split brain.", values)
      : tr("Side {away} has promoted {promoted}, but {master} on side {home} doesn't know.", values);
  }
  if (!sentinels.length) return tr("No Sentinel is running on side {away}, so none has lost sight of {master}.", values);
  if (sentinels.every(({ name }) => isWatching(state, name))) {
    return tr("The network is cut. The Sentinels on side {away} get no reply from {master}, and wait for down-after-milliseconds.", values);
  }
  if (!state.away) return state.obstacle || tr("The network is cut between sides A and B.");
  const { lacks } = state.away;
  if (lacks === "quorum") return tr("Side {away} has {count} of {voters} Sentinels, short of the quorum of {quorum}, so {master} is only SDOWN there and stays the master.", values);
  if (lacks === "majority") return tr("Side {away} has {count} of {voters} Sentinels: a quorum, but not the majority that it takes to elect a leader.", values);
  if (lacks === "replica") return tr("Side {away} has {count} of {voters} Sentinels, enough to elect a leader, but it has no replica to promote.", values);
  return state.obstacle || tr("Side {away} has {count} of {voters} Sentinels, enough to agree that {master} is down and to elect a leader, which promotes a replica.", values);
}

/** @type {(state: State, round: Round, spans: import("./timeline.js").Span[], now: number) => Pick<import("./network.js").Model, "nodes" | "links" | "cuts">} */
export function partitionNetwork(state, { sides, master }, spans, now) {
  if (!state.nodes) return { nodes: state.hosts.map((host) => hostNode(host, state.master, master)), links: [], cuts: [] };
  const network = sentinelNetwork(state, spans, now, undefined, master);
  // A straight link to the other side would run through the nodes in between, so data links bend,
  // and the many monitoring links appear only as the stubs of a cut.
  const links = network.links.flatMap((link) => {
    // On the side without the first master, a client's link has nothing to bend around.
    const isDirect = link.kind === "data" && sides[link.a] !== sides[master];
    if (sides[link.a] === sides[link.b]) return [isDirect ? { ...link, bend: 0 } : link];
    if (link.kind === "data") return [{ ...link, bend: CROSSING_BEND }];
    return link.state === "cut" ? [link] : [];
  });
  // A lab can have further clients, which are on neither side.
  return { ...network, links, nodes: network.nodes.filter(({ name }) => name in sides) };
}

/** @type {(nodes: NetworkNode[], round: Round, width: number) => import("./network-layout.js").Layout} */
export function twoSides(nodes, { sides }, width) {
  const groups = SIDES.map((side) => Object.keys(sides).filter((name) => sides[name] === side));
  const { places, panels, height } = tiers(nodes, groups, width);
  const rowOf = (/** @type {number} */ index) => (panels[0].x === panels[1].x ? index : 0);
  for (const [name, place] of places) place.y += (rowOf(SIDES.indexOf(sides[name])) + 1) * HEADING_HEIGHT;
  return {
    places, height: height + (rowOf(1) + 1) * HEADING_HEIGHT,
    panels: panels.map((box, index) => ({ ...box, y: box.y + rowOf(index) * HEADING_HEIGHT, height: box.height + HEADING_HEIGHT })),
  };
}

/** @type {(round: Round, master: string) => Pick<import("./network.js").Model, "caption" | "verdict">} */
export function partitionVerdict({ total, master: before }, master) {
  const fate = master === before ? tr("{master} is still the master", { master }) : tr("{master} has replaced {old}", { master, old: before });
  const caption = total
    ? trn("The network is healed. {fate}, and {count} acknowledged write was lost.", "The network is healed. {fate}, and {count} acknowledged writes were lost.", total, { fate, count: total })
    : tr("The network is healed. {fate}, and no acknowledged write was lost.", { fate });
  return { caption, verdict: total ? "bad" : "good" };
}
