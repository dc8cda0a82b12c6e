// Turns a frame of a cluster lab into the nodes and links of a network picture (network.js).

import { clientStatus } from "./client-status.js";
import { clusterLayout, columnsOf } from "./cluster-layout.js";
import { followedTags } from "./key-tag.js";
import { sidesOf } from "./network-layout.js";
import { linkSet } from "./network-links.js";
import { joinPhrases, keyCount, outageLabel, slotCount, stateLabel } from "./node-labels.js";
import { columns, joinList, tr, trc } from "./translate.js";

/**
 * The frames of views/topologies/cluster.py. A stored recording may lack the optional keys.
 *
 * @typedef {[number, number, string]} Range the first slot, the last slot and their owner
 * @typedef {{name: string, state: string, role: string, master: string, slots: number, epoch: number,
 *   keys: number | null, ok: boolean, suspected_by: string[], failed_by: string[], on_their_way: number,
 *   election?: string}} Member the last is "election", "vote" or "elected", and added from the log by kind-cluster.js
 * @typedef {{table: Range[], acknowledged: number, failed: number, moved: number, asked: number, hosts?: string[], stopped?: string[],
 *   writers?: Record<string, string>, waiting?: Record<string, number | null>, lost?: number | null, checked?: number | null}} Client
 *   `stopped` are the hosts that no longer write, `writers` has each writer's host, and `waiting` since when the write of a running one is overdue;
 *   a `result` has replaced the last two
 * @typedef {{target: string, moved: number, total: number, state: "running" | "stopped" | "failed" | "done", node: string,
 *   code: string, ended: number | null}} Resharding after a failure, the node at fault and the first word of its error reply
 * @typedef {object} State
 * @property {Member[]} nodes
 * @property {Range[]} shares what the masters that answer claim; kind-cluster.js replaces them with `owners`
 * @property {Range[]} [owners] the same with the slots of masters that are down, if there are any
 * @property {string[]} [voters] the masters that have slots, and so a vote, whether they answer or not
 * @property {Record<string, string>} [successors] who has replaced a master that is down, or still claims its slots
 * @property {Client | null} client
 * @property {string[][]} cuts
 * @property {[string, string, number][]} delays
 * @property {[number, string, string][]} [moving] the open migrations, as [slot, source, target]
 * @property {[number, string][]} [closed_ends] as [slot, node], the ends of those migrations that don't have the slot open
 * @property {Resharding | null} [resharding] the latest one that ran in the background
 * @property {boolean} [is_cli_resharding] whether a typed --cluster reshard or rebalance is running
 * @property {import("./write-result.js").WriteResult} [result]
 * @property {{time: number, key: string, slot: number, node: string, owner: string, code?: "MOVED" | "ASK"} | null} [redirect] the reply to the prompt's latest command
 * @property {{time: number, node: string, command: string} | null} [cross_slot] that command, if it got CROSSSLOT
 * @property {{time: number, node: string, key: string, slot: number} | null} [served] that command, if it went straight to the owner of a followed key
 * @property {import("./holdings.js").Holdings} [holdings] of the shard in which something last happened
 * @property {import("./key-tag.js").Followed} [followed]
 * @property {Record<string, number>} [key_slots] the slot of each followed key
 * @property {Record<string, string[]>} [peers] whom a node knows, unless it knows everyone
 * @property {Record<string, [number, number]>} [timers] the [since, seconds] of a node's oldest unanswered ping
 * @property {Record<string, string>} [barred] why a replica wouldn't run for election: "too old" or "no failover"
 * @property {Record<string, string | null>} [old_run_ids] in a rolling restart, each node's first run ID; null once it has reported another
 *
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 */

const CLIENT_BEND = 14;
const FAILURE_SECONDS = 0.3; // or the label would flicker while only one shard is down
const TAG_COLUMNS_MAX = 10; // on a phone, a longer tag would cut the key's name to show its value
const MESH_NODES_MAX = 8; // with more, only neighbors are linked

/** @type {(node: Member) => boolean} An attached lab doesn't query it, so only its peers describe it. */
export const isUnasked = ({ state }) => state === "not followed" || state === "not reached";
/** @type {(node: Member) => boolean} */
export const isOut = (node) => node.state !== "running" && !isUnasked(node);
/** @type {(state: State, a: string, b: string) => boolean} */
export const haveMet = ({ peers = {} }, a, b) => (peers[a]?.includes(b) ?? true) && (peers[b]?.includes(a) ?? true);

/** @type {(state: State, slot: number, name: string) => boolean} */
export const isClosedOn = (state, slot, name) => Boolean(state.closed_ends?.some((end) => end[0] === slot && end[1] === name));

/** @type {(state: State, node: Member) => boolean} Older recordings name only the owners that answer. */
export const isVoter = ({ voters, shares }, { name }) => voters?.includes(name) ?? shares.some(([, , owner]) => owner === name);
/** @type {(state: State, node: Member) => boolean} */
const isReplaced = (state, node) => node.slots > 0 && !isVoter(state, node);

/** @type {(state: State, name: string) => boolean | null} null for a node that is no part of a rolling restart. */
export const hasRestarted = ({ old_run_ids: ids = {} }, name) => (Object.hasOwn(ids, name) ? ids[name] === null : null);
/** @type {(state: State) => boolean} A replica that is down for its restart leaves pings unanswered, but nothing follows from that. */
const isRoutineRestart = (state) => Boolean(state.old_run_ids) && !state.cuts.length && !state.delays.length && !state.nodes.some((node) => isOut(node) && isVoter(state, node));

/** @type {(state: State, name: string) => import("./key-tag.js").KeyTag[]} The followed keys that a node holds. */
export const keysAt = (state, name) => followedTags({ time: 0, state }, name)
  .map((tag) => (columns(tag.name + tag.value) > TAG_COLUMNS_MAX ? { ...tag, value: undefined } : tag));

/** @type {(node: Member, state: State) => Partial<NetworkNode>} */
function statusOf(node, state) {
  const flag = node.failed_by.length ? "FAIL" : node.suspected_by.length ? "PFAIL" : "";
  if (isUnasked(node)) return { state: "unknown", status: flag || stateLabel(node.state), tone: flag ? "red" : "muted" };
  if (isOut(node)) {
    const word = outageLabel(node.state);
    return { state: node.state === "paused" ? "paused" : "down", status: flag ? `${word} · ${flag}` : word, tone: node.state === "paused" ? "amber" : "red" };
  }
  if (node.election) {
    const status = { election: tr("asks for votes"), vote: tr("has voted"), elected: tr("elected") }[node.election];
    return { status, tone: "ink", isLeader: node.election === "elected" };
  }
  // An isolated node suspects everyone, which says more about it than about them.
  if (node.failed_by.length || node.suspected_by.length >= state.nodes.length / 2) return { status: `${stateLabel(node.role)} · ${flag}`, tone: flag === "FAIL" ? "red" : "amber" };
  const timer = state.timers?.[node.name];
  if (timer && !isRoutineRestart(state)) return { timer: { since: timer[0], seconds: timer[1], label: trc("countdown", "timeout") } };
  const suspects = state.nodes.filter((other) => !isReplaced(state, other) && other.suspected_by.includes(node.name));
  if (suspects.length > 1) return { status: tr("suspects {count} nodes", { count: suspects.length }), tone: "amber" };
  if (suspects.length) return { status: tr("suspects {node}", { node: suspects[0].name }), tone: "amber" };
  const code = state.redirect?.node === node.name ? state.redirect.code ?? "MOVED" : state.cross_slot?.node === node.name && "CROSSSLOT";
  if (code) return { status: `${stateLabel(node.role)} · ${code}`, tone: code === "CROSSSLOT" ? "red" : "amber" };
  if (state.served?.node === node.name) return { status: tr("owns slot {slot}", state.served), tone: "teal" };
  const move = state.moving?.find((each) => each.includes(node.name) && !isClosedOn(state, each[0], node.name));
  if (move) return { status: move[1] === node.name ? trc("node", "migrating") : trc("node", "importing"), tone: "amber" };
  const isDone = hasRestarted(state, node.name);
  if (isDone !== null && (node.role === "replica" || (node.slots && node.ok))) {
    return { status: `${stateLabel(node.role)} · ${isDone ? tr("✓ restarted") : tr("old process")}`, tone: isDone ? "teal" : "muted" };
  }
  if (node.role === "replica") return { status: node.keys === null || state.holdings ? tr("replica") : `${tr("replica")} · ${keyCount(node.keys)}` };
  if (!node.slots) return { status: state.peers?.[node.name]?.length === 0 ? trc("node", "alone") : tr("no slots") };
  return node.ok ? { status: `${tr("master")} · ${slotCount(node.slots)}`, tone: "ink" } : { status: `${slotCount(node.slots)} · CLUSTERDOWN`, tone: "red" };
}

/** @type {(node: Member, state: State) => NetworkNode} */
function memberNode(node, state) {
  const detail = joinPhrases([
    node.master ? tr("Follows {master}", { master: node.master }) : tr("{slots}, epoch {epoch}", { slots: slotCount(node.slots), epoch: node.epoch }),
    node.keys !== null && keyCount(node.keys),
    node.suspected_by.length && tr("PFAIL at {nodes}", { nodes: joinList(node.suspected_by, { conjunction: false }) }),
    node.failed_by.length && tr("FAIL at {nodes}", { nodes: joinList(node.failed_by, { conjunction: false }) }),
  ]);
  return { name: node.name, role: node.role === "replica" ? "replica" : "master", state: "running", status: "", detail, keys: keysAt(state, node.name), ...statusOf(node, state) };
}

/** @type {(state: State, spans: import("./timeline.js").Span[], now: number) => Record<string, ReturnType<typeof clientStatus>>} By host. */
export function clientStatuses({ client }, spans, now) {
  if (!client) return {};
  const { hosts = ["client"], stopped = [], writers, waiting } = client;
  // A stored frame names no writers, so the first one's spans stand for its client.
  const running = waiting ? Object.keys(waiting) : [spans[0]?.writer ?? ""];
  return Object.fromEntries(hosts.map((host) => {
    const own = running.filter((name) => !stopped.includes(host) && (writers?.[name] ?? host) === host);
    return [host, clientStatus(own.map((name) => ({ name, waitingSince: waiting?.[name] })), spans, now, FAILURE_SECONDS)];
  }));
}

/**
 * @param {State} state
 * @param {{statuses?: ReturnType<typeof clientStatuses>, hasPrompt: boolean, departed?: Member[]}} activity what the clients do, whether redis-cli is used, and who was just removed
 * @param {import("./cluster-layout.js").Room & {toneOf: (name: string) => string}} look `toneOf` gives the color of a master's slots
 */
export function clusterNetwork(state, { statuses = {}, hasPrompt, departed = [] }, { toneOf, ...room }) {
  const shardTone = (/** @type {Member} */ { name, master, slots }) => (master || slots ? toneOf(master || name) : "muted");
  const isForming = state.nodes.some((node) => node.role === "master" && !node.slots && !isOut(node));
  const clients = state.client ? state.client.hosts ?? ["client"] : hasPrompt && !isForming ? ["client"] : [];
  const activityOf = (/** @type {string} */ name) => {
    const { status, tone = "muted" } = statuses[name] ?? {};
    if (state.cross_slot && name === "client" && tone === "muted") return { status: `${tr("keys in different slots")} · ${tr("{command} fails", state.cross_slot)}`, tone: "red" };
    if (status) return { status, tone };
    return state.served ? { status: tr("{key} hashes to slot {slot}", state.served), tone: "teal" } : { status: "redis-cli" };
  };
  /** @type {NetworkNode[]} */
  const nodes = [
    ...clients.map((name) => /** @type {NetworkNode} */ ({ name, role: "client", state: "running", tone: "muted", ...activityOf(name) })),
    ...state.nodes.map((node) => ({ ...memberNode(node, state), bodyTone: shardTone(node) })),
    ...departed.map((node) => /** @type {NetworkNode} */ ({ name: node.name, role: node.role, state: "down", status: trc("node", "removed"), tone: "ink" })),
  ];
  const sides = sidesOf(nodes, state.cuts).map((names) => ({
    columns: columnsOf([...state.nodes, ...departed].filter(({ name }) => names.includes(name)), state.successors), clients: clients.filter((name) => names.includes(name)),
  }));
  const rows = sides.flatMap((side) => [side.columns.map(({ head }) => head), side.columns.flatMap(({ below }) => below)]);
  // Links are gray, so that a color on one is always a message's.
  const { connect, withCuts } = linkSet(nodes, state, (a, b) => {
    // A client between two rows reaches the farther nodes along the middle of the band.
    const [client, server] = clients.includes(b) ? [b, a] : [a, b];
    const serverRow = rows.findIndex((names) => names.includes(server));
    if (clients.includes(client) && rows[serverRow | 1]?.length) return { bend: serverRow % 2 ? -CLIENT_BEND : CLIENT_BEND, tone: "muted" };
    // A link between two nodes of a row bends around those between them, away from their labels.
    const row = rows.findIndex((names) => names.includes(a) && names.includes(b));
    const between = row < 0 ? 0 : Math.abs(rows[row].indexOf(a) - rows[row].indexOf(b)) - 1;
    return { bend: between ? (row % 2 ? -1 : 1) * (24 + 8 * between) : undefined, hidesPings: true, tone: "muted" };
  });
  for (const { name, master } of state.nodes) connect(master, name, "data");
  // Every node gossips with every other, but the links between masters are enough to show that.
  const masters = state.nodes.filter((node) => node.role !== "replica" && !(isReplaced(state, node) && node.state !== "running"));
  masters.forEach(({ name }, index) => {
    const peers = masters.slice(index + 1, masters.length > MESH_NODES_MAX ? index + 2 : undefined);
    for (const peer of peers) if (haveMet(state, name, peer.name)) connect(name, peer.name, "watch");
  });
  const owners = new Set(state.client?.table.map(([, , owner]) => owner));
  for (const reply of [state.redirect, state.cross_slot, state.served]) if (reply) connect("client", reply.node, "data");
  if (owners.size <= MESH_NODES_MAX) for (const name of clients) for (const owner of owners) connect(name, owner, "data");
  return {
    nodes, links: withCuts(), cuts: state.cuts,
    layout: (/** @type {number} */ width) => clusterLayout(sides, width, room),
  };
}
