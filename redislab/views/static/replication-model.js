// Turns the frames of a replication lab into a network picture (network.js) and its caption.
// kind-replication.js and kind-backlog.js share it, and kind-server.js uses its layout.
//
//   replicationNetwork(state, firstState) -> {nodes, links, cuts, layout}
//   outagesOf(frames, meta)   -> every period in which a replica didn't follow its master
//   narrate(state, outages, now) -> {caption, verdict}

import { format } from "./format.js";
import { isCut, keyRoom, sidesOf, tiers } from "./network-layout.js";
import { linkSet } from "./network-links.js";
import { hasFault, keyCount, processOutage, replicaCount, withFaults } from "./node-labels.js";
import { OUTCOMES } from "./signs.js";
import { joinList, joinSentences, tr } from "./translate.js";

/**
 * The frames of views/topologies/replication.py. A stored recording may lack the optional keys.
 *
 * @typedef {{name: string, state: string, role: string, offset: number, keys?: number, follows: string,
 *   link: string, syncing?: boolean, behind: number | null, lag: number | null}} Server
 * @typedef {object} State
 * @property {string} master "" if there is none
 * @property {Server[]} nodes
 * @property {string[][]} cuts
 * @property {[string, string, number][]} delays
 * @property {Record<string, [number, number]>} [timers] each waiting replica's [since, repl-timeout]
 * @property {[number, number] | null} [shortage] the replicas that keep up, and min-replicas-to-write, if that is more
 * @property {Record<string, string>} [refusals] why a replica's master turned down its last attempt to sync
 * @property {Record<string, [id: string, previous?: string, upTo?: number]>} [histories] each answering server's replication IDs
 * @property {Record<string, number>} [link_down] the seconds for which a replica's link has been down
 * @property {import("./key-tag.js").Followed} [followed] the key that was last typed at the prompt
 * @property {Record<string, import("./key-tag.js").Copy>} [reads] each server's reply to a GET of that key
 * @property {{at: number, counts: Record<string, number[]>}} [requests] each server's GETs and SETs, when they were last counted
 * @property {Record<string, any>} [info] the worst value of a few INFO fields on any server
 * @property {{caption: string, keys: number}} [loss] see views/topologies/data_loss.py
 *
 * @typedef {object} Outage
 * @property {string} name the replica
 * @property {number} since
 * @property {number} until when it had caught up; Infinity if it hasn't
 * @property {number} missed the most bytes that it was behind
 * @property {"full resync" | "partial resync" | "no resync" | ""} outcome "" if the recording doesn't tell
 *
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 */

const CLIENT = "client";
const PROMPT_SECONDS = 0.05; // PROMPT_REPLY_SECONDS in traffic.py
const WIDE_WIDTH_MIN = 560; // NARROW_WIDTH in network-layout.js

/** @type {(meta: Record<string, any>) => [string, any[][]][]} */
const pagesOf = (meta) => Object.entries(meta).filter(([key]) => /^traffic\d+$/.test(key));

/** @type {(meta: Record<string, any>) => any[][]} All messages; see `Row` in views/core/traffic.py. */
export const rowsOf = (meta) => pagesOf(meta).flatMap(([, rows]) => rows);

/** @type {(meta: Record<string, any>, adjust: (row: any[]) => any[]) => {meta: Record<string, any>}} */
export const adjustRows = (meta, adjust) => ({ meta: { ...meta, ...Object.fromEntries(pagesOf(meta).map(([key, rows]) => [key, rows.map(adjust)])) } });

/**
 * Return the messages with REPLCONF ACK as an acknowledgment rather than a ping, and with a snapshot
 * that was sent at once drawn after the PSYNC and its reply.
 *
 * @type {(meta: Record<string, any>) => {meta: Record<string, any>}}
 */
export function replicationTraffic(meta) {
  const requests = rowsOf(meta).filter((row) => row[5] === "PSYNC");
  return adjustRows(meta, (row) => {
    const [time, , target, , text, label] = row;
    if (text.startsWith("REPLCONF ACK")) return row.with(3, "ack");
    const request = label === "RDB" && requests.find(([sent, source]) => source === target && Math.abs(time - sent) < PROMPT_SECONDS);
    return request ? row.with(0, request[0]).with(7, 2) : row;
  });
}

/**
 * Read how an outage ended from the master's reply to PSYNC. A lab in real time has no messages.
 *
 * @type {(outage: Outage, meta: Record<string, any>, wasConnected: boolean) => Outage["outcome"]}
 */
function outcomeOf({ name, since, until }, meta, wasConnected) {
  const rows = rowsOf(meta);
  const received = rows.filter(([time, , target]) => target === name && time >= since && time <= until).map((row) => row[4]);
  if (received.some((text) => text.startsWith("FULLRESYNC"))) return "full resync";
  if (received.some((text) => text.startsWith("CONTINUE"))) return "partial resync";
  return wasConnected && rows.length ? "no resync" : "";
}

/** @type {(server: Server, state: State) => boolean} Just after its master's restart, a replica still reports its link as up. */
const isFollowing = ({ name, follows, link, state: process }, { cuts, nodes, histories: ids }) => process === "running" && link === "up"
  && !isCut(cuts, name, follows) && !nodes.some((node) => node.name === follows && node.state !== "running")
  && !(ids?.[name] && ids[follows] && ids[name][0] !== ids[follows][0]);

/** @type {(state: State, a: string, b: string) => number} */
const delayOf = ({ delays }, a, b) => delays.find((each) => each.includes(a) && each.includes(b))?.[2] ?? 0;

/**
 * Return the default layout without the row that it keeps for Sentinels.
 *
 * @type {(nodes: NetworkNode[], cuts: string[][]) => (width: number) => import("./network-layout.js").Layout}
 */
export const compactLayout = (nodes, cuts) => (width) => {
  const layout = tiers(nodes, sidesOf(nodes, cuts), width);
  if (width < WIDE_WIDTH_MIN || layout.panels.some(({ y }) => y > 0)) return layout;
  const replicas = nodes.filter(({ role, tier = role }) => tier === "replica").length;
  const height = replicas > 1 ? Math.max(160, (50 + keyRoom(nodes) / 2) * replicas + 16) + keyRoom(nodes) : 112 + keyRoom(nodes);
  const shift = (layout.height + 100) / 2 - (replicas > 1 ? (height - keyRoom(nodes) / 2) / 2 : 44);
  return {
    height, panels: layout.panels.map((box) => ({ ...box, height })),
    places: new Map([...layout.places].map(([name, place]) => [name, { ...place, y: place.y - shift }])),
  };
};

/** @type {(server: Server, state: State) => Partial<NetworkNode>} */
function replicaStatus(server, state) {
  const timer = state.timers?.[server.name];
  if (server.syncing) return { status: tr("full resync"), tone: "blue" };
  const seconds = state.link_down?.[server.name];
  if (server.link !== "up") return { status: seconds ? tr("link down {seconds} s", { seconds }) : tr("disconnected"), tone: "red" };
  if (timer && !isFollowing(server, state)) return { timer: { since: timer[0], seconds: timer[1], label: tr("timeout in") } };
  if (server.behind) return { status: tr("{size} behind", { size: format.bytes(server.behind) }), tone: "amber" };
  return { status: server.behind === 0 ? `${tr("replica")} · ${tr("in sync")}` : tr("replica") };
}

/** @type {(server: Server, state: State) => NetworkNode} */
function serverNode(server, state) {
  const role = server.role === "master" ? "master" : "replica";
  const keys = server.keys === undefined ? "" : ` · ${keyCount(server.keys)}`;
  return {
    name: server.name, role, state: "running", status: tr("master") + keys, tone: role === "master" ? "blue" : "muted",
    detail: tr("Offset {offset}", { offset: format.exact(server.offset) }) + keys,
    ...(processOutage(server.state) ?? (role === "replica" ? replicaStatus(server, state) : {})),
  };
}

/**
 * Return the column of a server. It's that of its first role, so that no server moves in a failover.
 *
 * @type {(server: Server, state: State, first: State) => "master" | "replica"}
 */
function tierOf({ name, role }, state, first) {
  // In a chain, a replica with replicas of its own gets a column, as a master does.
  const isFollowed = (/** @type {State} */ { nodes }) => nodes.some(({ follows }) => follows === name);
  const firstRole = first.nodes.find((node) => node.name === name)?.role ?? "replica";
  return firstRole === "master" || isFollowed(role === "master" ? first : state) ? "master" : "replica";
}

/** @type {(state: State, first: State) => Pick<import("./network.js").Model, "nodes" | "links" | "cuts" | "layout">} */
export function replicationNetwork(state, first) {
  const target = state.master || state.nodes.find(({ role }) => role === "master")?.name || "";
  const canWrite = Boolean(state.master) && !isCut(state.cuts, CLIENT, target) && !state.shortage;
  /** @type {NetworkNode[]} */
  const nodes = [
    { name: CLIENT, role: "client", state: "running", status: canWrite ? "" : tr("can't write"), tone: OUTCOMES.failed.tone },
    ...state.nodes.map((server) => ({ ...serverNode(server, state), tier: tierOf(server, state, first) })),
  ];
  const { connect, withCuts } = linkSet(nodes, state);
  for (const { follows, name, link } of state.nodes) connect(follows, name, "data", { tone: "teal", isDown: link !== "up" });
  connect(CLIENT, target, "data", { tone: "blue", isDown: !canWrite });
  return { nodes, links: withCuts(6, "data"), cuts: state.cuts, layout: compactLayout(nodes, state.cuts) };
}

/** @type {(frames: {time: number, state: State}[], meta: Record<string, any>) => Outage[]} */
export function outagesOf(frames, meta) {
  /** @type {Outage[]} */
  const outages = [];
  /** @type {Map<string, {outage: Outage, goal: number, wasConnected: boolean}>} */
  const open = new Map();
  for (const { time, state } of frames) {
    for (const server of state.nodes) {
      const { name, offset, behind } = server;
      if (!server.follows) {
        open.delete(name);
        continue;
      }
      const isAway = !isFollowing(server, state);
      if (isAway && !open.has(name)) {
        /** @type {Outage} */
        const outage = { name, since: time, until: Infinity, missed: 0, outcome: "" };
        outages.push(outage);
        open.set(name, { outage, goal: 0, wasConnected: true });
      }
      const current = open.get(name);
      if (!current) continue;
      current.outage.missed = Math.max(current.outage.missed, behind ?? 0);
      current.wasConnected &&= server.link === "up" && !/killed|stopped|crashed/.test(server.state);
      // On a slow link it is never level with the master, so it only has to get what it missed.
      if (isAway) current.goal = offset + (behind ?? 0);
      else if (offset >= current.goal || behind === 0) {
        current.outage.until = time;
        current.outage.outcome = outcomeOf(current.outage, meta, current.wasConnected);
        open.delete(name);
      }
    }
  }
  return outages;
}

/** @type {(server: Server, state: State) => string[]} Why a replica's retries can't succeed, and what ends that; [] if they can. */
function syncObstacle({ name, follows, link, syncing, state: process }, { nodes, cuts, refusals }) {
  if (process !== "running" || !follows || link === "up" || syncing || isCut(cuts, name, follows)) return [];
  const source = nodes.find((node) => node.name === follows);
  const names = { name, master: follows };
  const untilRedirected = tr("It keeps retrying until REPLICAOF names another master.");
  if (!source) return [tr("{name} can't sync, because it follows {master}, and no server of this lab has that address.", names), untilRedirected];
  if (follows === name) return [tr("{name} can't sync, because it follows itself.", names), untilRedirected];
  if (processOutage(source.state)?.tone) {
    return [tr("{name} can't sync, because its master, {master}, doesn't answer.", names), tr("It keeps retrying until that server is back.")];
  }
  const untilMatched = tr("Every retry fails until masterauth matches the master's password.");
  const refusal = refusals?.[name];
  if (refusal === "wrong password") return [tr("{name} can't sync, because {master} rejects its password.", names), untilMatched];
  if (refusal === "no password") return [tr("{name} can't sync, because {master} requires a password.", names), untilMatched];
  if (refusal === "no permission") {
    return [tr("{name} can't sync, because {master} denies it PSYNC.", names), tr("Every retry fails until the master's ACL allows that command.")];
  }
  return source.follows && source.link !== "up" ? [tr("{name} can't sync, because {master} is a replica that has no link to a master itself.", names)] : [];
}

/** @type {(state: State) => string} The obstacles of the first two replicas that have one, or "". */
export function stuckCaption(state) {
  const [first = [], second = []] = state.master ? state.nodes.map((server) => syncObstacle(server, state)).filter(({ length }) => length) : [];
  return joinSentences([...first, second[0]]);
}

/** @type {(server: Server, state: State) => string} */
function troubleCaption({ name, follows, link, syncing, state: process }, state) {
  if (process === "paused") return tr("{name} is frozen. The master doesn't wait for it.", { name });
  if (process !== "running") return tr("{name} doesn't answer. The master carries on without it.", { name });
  if (syncing) return tr("{name} is getting a full resync: a snapshot of the whole dataset.", { name });
  if (!isCut(state.cuts, name, follows)) {
    return tr("{name} is trying to reconnect to {master}. Then it will send PSYNC to ask for what it missed.", { name, master: follows });
  }
  if (link === "up") return tr("{name} is cut off, but won't notice until repl-timeout runs out. It keeps answering reads from its own copy.", { name });
  return tr("{name} has lost its connection, and can't reconnect while the link is cut. By default, it still answers reads.", { name });
}

/** @type {(outage: Outage) => string} */
function outcomeCaption({ name, since, until, missed, outcome }) {
  const how = {
    "full resync": tr("It needed a full resync, which copies the whole dataset."),
    "partial resync": tr("A partial resync from the backlog was enough."),
    "no resync": tr("The connection survived, so it needed no resync."),
    "": "",
  }[outcome];
  const gap = missed ? tr("It was up to {size} behind, so its reads could be stale.", { size: format.bytes(missed) }) : "";
  return joinSentences([tr("{name} has caught up after {seconds} s.", { name, seconds: (until - since).toFixed(1) }), gap, how]);
}

/** @type {typeof withFaults} Begin a caption with the active faults, and end it with any loss of data. */
export const withDamage = (state, { caption, verdict }) =>
  withFaults(state, state.loss ? { caption: joinSentences([caption, state.loss.caption]), verdict: "bad" } : { caption, verdict });

/** @type {(state: State, outages: Outage[], now: number) => Pick<import("./network.js").Model, "caption" | "verdict">} */
export function narrate(state, outages, now) {
  const replicas = state.nodes.filter(({ follows }) => follows);
  const { master } = state;
  if (state.nodes.every(({ state: process }) => /^(killed|crashed|stopped|paused|silent)$/.test(process))) {
    return { caption: tr("No server answers, so reads and writes fail until one is restarted or resumed.") };
  }
  if (!master) return { caption: tr("No master answers, so writes fail. Running replicas still serve reads, but none of them takes over by itself.") };
  if (isCut(state.cuts, CLIENT, master)) return { caption: tr("The client is cut off from {master}, so its writes don't arrive.", { master }) };
  const masters = state.nodes.filter(({ role, state: process }) => role === "master" && process === "running");
  if (masters.length > 1) {
    const names = masters.map(({ name }) => name);
    return { caption: tr("{masters} are independent masters now, so a write to one never reaches another.", { masters: joinList(names) }) };
  }
  if (hasFault(state, master)) return { caption: "" }; // the rest assumes that it takes writes
  if (state.shortage) {
    const [good, needed] = state.shortage;
    const values = { master, needed, replicas: replicaCount(good) };
    return { caption: tr("{master} refuses writes with NOREPLICAS: min-replicas-to-write is {needed}, and it has {replicas} keeping up. Reads still work.", values) };
  }
  const stuck = stuckCaption(state);
  if (stuck) return { caption: stuck };
  const past = outages.filter(({ since, name }) => since <= now && replicas.some((server) => server.name === name));
  const latestStart = (/** @type {Server} */ { name }) => past.findLast((outage) => outage.name === name)?.since ?? 0;
  const [away] = replicas.filter((server) => !isFollowing(server, state)).sort((a, b) => latestStart(b) - latestStart(a));
  if (away) return { caption: troubleCaption(away, state) };
  const late = past.find(({ until }) => until > now);
  if (late) {
    return { caption: tr("{name} can be reached again, but TCP can take seconds to retransmit the writes that it missed.", { name: late.name }) };
  }
  const slow = replicas.find(({ name, follows }) => delayOf(state, name, follows));
  if (slow) {
    const values = { name: slow.name, delay: format.seconds(delayOf(state, slow.name, slow.follows)) };
    return { caption: tr("Every write reaches {name} {delay} late. The client gets its OK before that, so a read from this replica can be stale.", values) };
  }
  const latest = past.toSorted((a, b) => a.until - b.until).at(-1);
  if (latest) return { caption: outcomeCaption(latest), verdict: latest.outcome === "full resync" ? "bad" : "good" };
  if (!replicas.length) return { caption: tr("{master} is the master, and has no replicas.", { master }) };
  const values = { master, replicas: replicaCount(replicas.length) };
  return { caption: tr("{master} answers each write at once, and streams it to {replicas}. A replica acknowledges its offset once a second.", values) };
}
