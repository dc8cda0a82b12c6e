// Turns a frame of the proxy or stack view into the nodes and links of a network picture (network.js).
//
//   poolChange(event) -> what an event did to a shard
//   withEjections(state, events) -> the frame's state, with the ejections that it doesn't have yet
//   sentinelOpinions(events, frameTime) -> what each Sentinel has concluded about a master
//   proxyNetwork(moment) -> {nodes, links, cuts, layout}

import { followedTags } from "./key-tag.js";
import { fit } from "./kit.js";
import { isCut, sidesOf } from "./network-layout.js";
import { linkSet } from "./network-links.js";
import { clientCount, joinPhrases, keyCount, processOutage as outage, stateLabel } from "./node-labels.js";
import { proxyLayout } from "./proxy-layout.js";
import { OUTCOMES } from "./signs.js";
import { joinList, tr, trc, trn } from "./translate.js";

/**
 * The frames of views/topologies/proxy.py and stack.py. The optional keys exist only in a stack, or
 * may be missing from a stored recording.
 *
 * @typedef {{name: string, state: string, clients: number, ejections: number, rate: number,
 *   connections?: number, router?: string, holds?: boolean}} Proxy
 * @typedef {{name: string, state: string, role: string}} Server
 * @typedef {{name: string, state: string, keys: number, weight: number, ejected: string[], rate: number,
 *   share?: number, servers?: Server[], master?: string, targets?: Record<string, string>,
 *   follows?: Record<string, string>, voters?: number}} Shard `voters` is how many Sentinels its Sentinels know, and `targets` has each proxy's server for this shard
 * @typedef {object} State
 * @property {Proxy[]} proxies
 * @property {Shard[]} shards
 * @property {number} answered replies other than errors, including misses
 * @property {number} missed
 * @property {number} failed
 * @property {string[][]} cuts
 * @property {[string, string, number][]} delays
 * @property {{acknowledged: number, failed: number}} [writes] those among `answered` and `failed`
 * @property {string[]} [hosts] of the clients
 * @property {string} [distribution]
 * @property {{name: string, state: string}[]} [sentinels]
 * @property {Record<string, [number, number]>} [timers] [since, seconds] of Sentinels and VRRP backups
 * @property {number} [quorum]
 * @property {import("./key-tag.js").Followed} [followed] the keys of the latest typed commands
 * @property {Record<string, string>} [routes] the shard to which a proxy has sent each of those keys, while that holds
 * @property {Record<string, string>} [written] the shard that got each key's latest SET
 * @property {[key: string, value: string]} [read] what a typed GET has just returned
 * @property {[proxy: string, command: string]} [rejected] a typed command on which a proxy has just hung up
 * @property {import("./holdings.js").Holdings} [holdings] of the writes that were meant for `focus`
 * @property {string} [focus] a shard
 * @property {string} [refusal] a sentence about writes that a master refuses
 * @property {string} [discovery] a sentence about a node that a Sentinel has yet to find
 * @property {import("./write-result.js").WriteResult} [result]
 * @property {number | null} [checked] when the writes were last read back, in a frame without `result`
 *
 * @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent
 * @typedef {{action: "ejected" | "returned" | "added" | "removed" | "repointed" | "rehashed", shard: string, seconds?: number,
 *   master?: string, settings?: string}} PoolChange an ejection lasts `seconds`, a repointed shard has a new `master`, and `settings` rehash all shards
 * @typedef {{sentinel: string, shard: string, kind: string}} Opinion `kind` is one of STAGES
 * @typedef {{hits: number, misses: number, errors: number}} Outcomes
 * @typedef {Outcomes & {acknowledged: number, refused: number}} Counts of reads, and of writes
 * @typedef {object} Moment
 * @property {State} state
 * @property {number} now
 * @property {LabEvent[]} events those up to now
 * @property {{time: number, state: State}[]} frames those up to now
 * @property {Opinion[]} opinions
 * @property {Counts} counts
 * @property {Counts} before the counts a second earlier
 * @property {boolean} isReading whether any client reads
 *
 * @typedef {import("./network-nodes.js").NetworkNode & {shard?: string}} NetworkNode
 */

const NOTE_KEY_WIDTH = 80;
const CLIENTS_GLYPH = "M-11,-3h15v10h-15zM-13,10h19M-6,-6v-4h16v11h-3";
const STAGES = ["+sdown", "+odown", "+try-failover", "+elected-leader"]; // log events, in the order of a failover

const percent = (/** @type {number} */ share) => `${Math.round(share * 100)}%`;

/** @type {(shard: Shard) => string} The server that should get the shard's requests. */
export const masterOf = ({ name, master, servers }) => master || (servers?.find(({ role }) => role === "master") ?? servers?.[0])?.name || name;

/**
 * Read an event of the lab's journal. Its details are log records, which are the same in every language
 * and in stored recordings, and nothing else reads them.
 *
 * @type {(event: LabEvent) => PoolChange | null}
 */
export function poolChange({ kind, detail }) {
  const [shard, , word, master] = detail.split(" ");
  if (kind === "eject") return { action: "ejected", shard, seconds: Number(word) };
  if (kind === "return") return { action: "returned", shard };
  if (kind !== "reload") return null;
  if (word === "added" || word === "removed") return { action: word, shard };
  if (/\b(distribution=(?!'random)|(hash|hash_tag|weights)=)/.test(detail)) return { action: "rehashed", shard: "", settings: detail.replaceAll("'", "") };
  return word === "at" ? { action: "repointed", shard, master } : null;
}

/**
 * A proxy ejects a shard between two frames, and the time axis marks that at once.
 *
 * @type {(state: State, events: LabEvent[]) => State}
 */
export function withEjections(state, events) {
  const shards = state.shards.map((shard) => {
    const own = events.filter((event) => /^(eject|return)$/.test(event.kind) && poolChange(event)?.shard === shard.name);
    const ejecting = state.proxies.filter(({ name }) => own.findLast(({ node }) => node === name)?.kind === "eject");
    return { ...shard, ejected: [...new Set([...shard.ejected, ...ejecting.map(({ name }) => name)])] };
  });
  return { ...state, shards };
}

/**
 * Read the Sentinels' log, because an election fits between two frames. The most advanced come first.
 *
 * @type {(events: LabEvent[], frameTime: number) => Opinion[]}
 */
export function sentinelOpinions(events, frameTime) {
  /** @type {Opinion[]} */
  let opinions = [];
  for (const { time, node, kind, detail } of events) {
    const [first, second] = detail.split(" ");
    /** @type {(shard: string, stage?: number) => Opinion[]} */
    const without = (shard, stage = 0) => opinions.filter((each) => each.sentinel !== node || each.shard !== shard || STAGES.indexOf(each.kind) < stage);
    if (first === "master" && STAGES.includes(kind)) opinions.push({ sentinel: node, shard: second, kind });
    else if (first === "master" && kind === "-sdown") opinions = without(second);
    else if (first === "master" && kind === "-odown") opinions = without(second, 1);
    else if (kind.startsWith("-failover-abort")) opinions = without(second, 2);
    else if (kind === "+switch-master" && time <= frameTime) opinions = without(first); // once the frame has the new master
    else if (kind === "kill" || kind === "start") opinions = opinions.filter(({ sentinel }) => sentinel !== node);
  }
  return opinions.sort((a, b) => STAGES.indexOf(b.kind) - STAGES.indexOf(a.kind));
}

/** @type {(shard: Shard, events: LabEvent[]) => Partial<NetworkNode>} */
function ejection({ name, ejected }, events) {
  const event = ejected.length ? events.findLast((each) => each.kind === "eject" && poolChange(each)?.shard === name) : null;
  return event ? { timer: { since: event.time, seconds: poolChange(event)?.seconds ?? 0, label: tr("retry in") } } : {};
}

/** @type {(moment: Moment) => NetworkNode[]} */
function clientNodes(moment) {
  const { state, counts, before } = moment;
  const recent = (/** @type {(keyof Counts)[]} */ ...names) => names.reduce((sum, name) => sum + counts[name] - before[name], 0);
  const [reads, writes, errors] = [recent("hits", "misses"), recent("acknowledged"), recent("errors", "refused")];
  const activity = reads ? tr("{share} hits", { share: percent(recent("hits") / reads) }) : !writes ? "" : state.cuts.length ? tr("no errors") : tr("writing");
  const status = errors ? tr("{share} errors", { share: percent(errors / (reads + writes + errors)) }) : activity;
  const hosts = state.hosts?.length ? state.hosts : ["client"];
  const count = hosts.length > 1 || state.sentinels ? 1 : state.proxies.reduce((sum, { clients }) => sum + clients, 0);
  const several = count > 1 ? { title: clientCount(count), glyph: CLIENTS_GLYPH } : {};
  const [key = "", value] = state.read ?? [];
  const isStale = keysOf(state.routes?.[key] ?? "", moment).some((tag) => tag.name === key && tag.state === "stale");
  const reading = value && !status ? { status: tr("reads {value}", { value }), tone: isStale ? OUTCOMES.stale.tone : "teal" } : {};
  return hosts.map((name) => ({ name, role: "client", state: "running", status, tone: errors ? OUTCOMES.failed.tone : "muted", ...several, ...reading }));
}

/**
 * Return the followed keys that a shard has. One that doesn't answer keeps those that it was last seen with.
 *
 * @type {(shard: string, moment: Moment) => import("./key-tag.js").KeyTag[]}
 */
function keysOf(shard, { state: { followed = {}, written = {} }, frames, now }) {
  return Object.entries(followed).flatMap(([key, copies]) => {
    const seen = frames.findLast(({ state }) => state.followed?.[key]?.[shard]);
    const copy = seen?.state.followed?.[key][shard];
    if (!seen || !copy || copy.value === null) return [];
    const source = copies[written[key]]?.value ? written[key] : shard;
    const [tag] = followedTags({ time: seen.time, state: { followed: { [key]: { ...copies, [shard]: copy } } } }, shard, { source, now });
    return [copies[shard] || tag.state === "stale" ? tag : { ...tag, state: "unknown" }];
  });
}

/** @type {(shard: Shard, moment: Moment) => NetworkNode[]} */
function shardNodes(shard, moment) {
  const { state, events, opinions } = moment;
  const [keys, rate] = [keyCount(shard.keys), Math.round(shard.rate)];
  const detail = joinPhrases([
    shard.state !== "running" && tr("Its process is {state}", { state: shard.state === "paused" ? trc("process", "frozen") : stateLabel(shard.state) }),
    shard.ejected.length && tr("Ejected by {proxies}", { proxies: joinList(shard.ejected, { conjunction: false }) }),
    tr("{keys}, {rate} requests a second", { keys, rate }),
    shard.share && tr("Its share is {share}", { share: percent(shard.share) }),
  ]);
  if (!shard.servers) {
    const load = tr("{rate} requests/s", { rate });
    const status = !state.followed ? `${load} · ${keys}` : state.hosts?.length ? load : "";
    return [{ name: shard.name, shard: shard.name, role: "master", state: "running", status, detail, keys: keysOf(shard.name, moment), ...outage(shard.state), ...ejection(shard, events) }];
  }
  const master = masterOf(shard);
  return shard.servers.map((server, index) => {
    const isMaster = server.role === "master" || (server.name === master && !server.role);
    // During a failover, the second master is the replica that was just promoted.
    const isDeposed = isMaster && server.name !== master && !opinions.some((each) => each.shard === shard.name);
    const doomed = (state.holdings?.lanes[server.name] ?? []).reduce((sum, [, , held, kind]) => sum + (kind === "at risk" ? held : 0), 0);
    return {
      name: server.name, shard: shard.name, role: isMaster ? "master" : "replica", state: "running",
      tier: index ? "replica" : "master", // so that no server moves in a failover
      status: isMaster ? `${tr("master")} · ${shard.name}` : tr("replica"), tone: isMaster ? "blue" : "muted",
      detail: server.name === master ? joinPhrases([tr("The master of {shard}", { shard: shard.name }), detail]) : tr("Belongs to {shard}", { shard: shard.name }),
      ...(isDeposed && doomed ? { status: trn("will lose {count} write", "will lose {count} writes", doomed), tone: OUTCOMES.lost.tone } : {}),
      ...outage(server.state), ...(server.name === master ? ejection(shard, events) : {}),
    };
  });
}

/** @type {(proxy: Proxy, state: State) => NetworkNode} */
function proxyNode(proxy, { timers, rejected, hosts = [], proxies }) {
  const timer = proxy.state === "running" ? timers?.[proxy.name] : null;
  const standby = proxy.router === "BACKUP" ? tr("standby") : proxy.router ?? "";
  const status = proxy.router ? (proxy.holds ? tr("has the IP") : standby) : hosts.length > 1 || proxies.length > 1 ? clientCount(proxy.clients) : tr("one address");
  const load = trn("{rate} requests a second, {count} ejection", "{rate} requests a second, {count} ejections", proxy.ejections, { rate: Math.round(proxy.rate) });
  return {
    name: proxy.name, role: "proxy", state: "running", status, tone: proxy.holds ? "amber" : "muted",
    detail: joinPhrases([load, proxy.router && `keepalived: ${proxy.router}`]),
    ...(rejected?.[0] === proxy.name ? { status: tr("rejects {command}", { command: rejected[1] }), tone: "red" } : {}),
    ...outage(proxy.state), ...(timer ? { timer: { since: timer[0], seconds: timer[1], label: tr("takes IP in") } } : {}),
  };
}

/** @type {(stage: string) => Partial<NetworkNode>} */
function stageStatus(stage) {
  if (stage === "+sdown") return { status: "SDOWN", tone: "amber" };
  if (stage === "+odown") return { status: "ODOWN", tone: "red" };
  return stage === "+try-failover" ? { status: tr("asks for votes"), tone: "violet" } : { status: tr("leader"), tone: "violet", isLeader: true };
}

/** @type {(sentinel: {name: string, state: string}, moment: Moment) => NetworkNode} */
function sentinelNode({ name, state: process }, { state, opinions }) {
  const opinion = opinions.find(({ sentinel }) => sentinel === name);
  // After a switch, the timer also runs until the first PING to a healthy master. That is no news.
  const isMissingMaster = state.shards.some((shard) => shard.state !== "running" || isCut(state.cuts, name, masterOf(shard)));
  const timer = isMissingMaster && !opinion ? state.timers?.[name] : null;
  return {
    name, role: "sentinel", state: "running", status: tr("watching"), detail: opinion ? tr("About the master of {shard}", { shard: opinion.shard }) : "",
    ...(opinion && process === "running" ? stageStatus(opinion.kind) : outage(process)),
    ...(timer ? { timer: { since: timer[0], seconds: timer[1], label: tr("SDOWN in") } } : {}),
  };
}

/** @param {Moment} moment */
export function proxyNetwork(moment) {
  const { state } = moment;
  const clients = clientNodes(moment);
  const nodes = [
    ...clients,
    ...state.proxies.map((proxy) => proxyNode(proxy, state)),
    ...state.shards.flatMap((shard) => shardNodes(shard, moment)),
    ...(state.sentinels ?? []).map((sentinel) => sentinelNode(sentinel, moment)),
  ];
  const { connect, withCuts } = linkSet(nodes, state);
  state.proxies.forEach((proxy, index) => {
    const isActive = proxy.holds !== false;
    if (proxy.router && index) connect(state.proxies[index - 1].name, proxy.name, "watch");
    if (!isActive) return; // a standby proxy carries no requests, and its links would only clutter
    for (const { name } of clients) connect(name, proxy.name, "data", { tone: "blue" });
    for (const shard of state.shards) {
      const routed = Object.entries(state.routes ?? {}).findLast(([, name]) => name === shard.name);
      const share = shard.share && state.hosts?.length && !state.sentinels ? tr("share: {share}", { share: percent(shard.share) }) : "";
      const note = state.proxies.length > 1 || state.delays.length ? {} : { note: routed ? `hash(${fit(routed[0], NOTE_KEY_WIDTH)})` : share };
      connect(proxy.name, shard.targets?.[proxy.name] ?? masterOf(shard), "data", { tone: "blue", isDown: shard.ejected.includes(proxy.name), ...note });
    }
  });
  for (const shard of state.shards) {
    for (const { name, role } of shard.servers ?? []) {
      if (role !== "master") connect(shard.follows?.[name] || masterOf(shard), name, "data", { tone: "teal" });
    }
  }
  const sides = sidesOf(nodes, state.cuts);
  const layout = (/** @type {number} */ width) => proxyLayout(nodes, sides, width);
  // In a stack, the stubs of the links across a partition would cover the links that still work.
  const drawn = withCuts().filter(({ a, b }) => !state.sentinels || sides.some((side) => side.includes(a) && side.includes(b)));
  return { nodes, links: drawn, cuts: state.cuts, layout };
}
