// The captions of the proxy and stack views: what is happening and why, and at the end what it cost.
//
//   proxyCaption(moment) -> {caption, verdict}      // Moment is described in proxy-model.js
//
// Each choice between captions is a table, and the first row that applies wins. Begin with RING and STACK.

import { isCut } from "./network-layout.js";
import { joinClauses } from "./node-labels.js";
import { masterOf, poolChange } from "./proxy-model.js";
import { joinList, joinSentences, tr, trc, trn } from "./translate.js";
import { verdictOf } from "./write-result.js";

/**
 * @typedef {import("./proxy-model.js").Moment} Moment
 * @typedef {import("./proxy-model.js").State} State
 * @typedef {import("./proxy-model.js").Shard} Shard
 * @typedef {import("./proxy-model.js").Proxy} Proxy
 * @typedef {Pick<import("./network.js").Model, "caption" | "verdict">} Caption
 * @typedef {{text: string, master?: string}} Trouble `master` is the failed master that the text is about
 */

/**
 * @template Facts, Result
 * @typedef {((facts: Facts) => Result | false | 0 | "" | null | undefined)[]} Table A row returns a false value unless it applies.
 */

const ATTEMPT = /^(\+try-failover|-failover-abort|\+switch-master)/;
const FAULT_OR_REPAIR = /^(kill|stop|crash|start|pause|resume|cut|partition|heal)$/;

/** @type {<Facts, Result>(table: Table<Facts, Result>, facts: Facts) => Result | undefined} */
function firstMatch(table, facts) {
  for (const row of table) {
    const result = row(facts);
    if (result) return result;
  }
  return undefined;
}

/** @type {(state: State, trouble: string) => Caption} While a fault lasts, no verdict is good news. */
const troubled = (state, trouble) => ({ caption: trouble, ...verdictOf(state, trouble), verdict: state.result?.tone === "bad" ? "bad" : "" });

/** @type {(state: State) => string} */
const awaitedCheck = ({ result }) => (result?.is_open ? tr("Once the lab has settled, it checks every acknowledged write.") : "");

/** @type {(nodes: {name: string, state: string}[]) => string} Such as "a and b are down, and c is frozen". */
function conditions(nodes) {
  const conditionOf = (/** @type {string} */ state) => (state === "paused" || state === "silent" ? state : "down");
  const [down, frozen, silent] = ["down", "paused", "silent"].map((condition) => nodes.filter(({ state }) => conditionOf(state) === condition).map(({ name }) => name));
  return joinClauses([
    down.length ? trn("{nodes} is down", "{nodes} are down", down.length, { nodes: joinList(down) }) : "",
    frozen.length ? trn("{nodes} is frozen", "{nodes} are frozen", frozen.length, { nodes: joinList(frozen) }) : "",
    silent.length ? trn("{nodes} doesn't answer", "{nodes} don't answer", silent.length, { nodes: joinList(silent) }) : "",
  ].filter(Boolean));
}

/** @type {(shard: Shard) => {name: string, state: string}} */
const failedMaster = (shard) => ({ name: masterOf(shard), state: shard.state });

/** @type {(shard: Shard) => boolean} A stack's shard has `servers`, and its failover has captions of its own. */
const isOut = (shard) => shard.state !== "running" && !shard.servers;

/** @type {(shard: Shard) => boolean} */
const isEjected = (shard) => shard.ejected.length > 0;

/** @type {(out: Shard[]) => string} */
const outSentence = (out) => (out.length ? trc("sentence", "{clause}.", { clause: conditions(out) }) : "");

/**
 * `emptied` are the proxies that have ejected every shard, and `failing` is a shard that fails while it's on the ring.
 * Either means errors, so only without both do the other shards stand in for an ejected one.
 *
 * @type {Table<State & {out: Shard[], emptied: Proxy[], ejected?: Shard, failing?: Shard, cutFrom?: Proxy}, string>}
 */
const SHARD_TROUBLE = [
  ({ out, shards }) => out.length > 1 && out.length === shards.length
    && tr("{conditions}. No shard is left, so every request fails until one is back.", { conditions: conditions(out) }),
  ({ emptied, proxies, out }) => emptied.length === proxies.length
    && joinSentences([outSentence(out), tr("Every shard is ejected, so all requests fail until a retry timer runs out.")]),
  ({ emptied, out }) => emptied.length
    && joinSentences([outSentence(out), tr("{proxy} has ejected every shard, so its requests fail until a retry timer runs out.", { proxy: emptied[0].name })]),
  ({ out }) => out.length > 1 && !out.every(isEjected)
    && tr("{conditions}. Requests fail for the keys of each one that is still on the ring.", { conditions: conditions(out) }),
  ({ failing, cutFrom }) => failing && cutFrom
    && tr("{proxy} can't reach {shard}, so requests for its keys get no reply.", { proxy: cutFrom.name, shard: failing.name }),
  ({ failing }) => failing?.state === "paused"
    && tr("{shard} is frozen but still on the ring, so requests for its keys get no reply.", { shard: failing.name }),
  ({ failing }) => failing
    && tr("{shard} is down but still on the ring, so requests for its keys fail.", { shard: failing.name }),
  ({ out }) => out.length > 1
    && tr("{conditions}. They are ejected, so their keys go to the other shards.", { conditions: conditions(out) }),
  ({ ejected, cuts }) => ejected?.state === "running" && !isCut(cuts, ejected.ejected[0], masterOf(ejected))
    && tr("{shard} is up, but the proxy has no health check, so it waits for server_retry_timeout.", { shard: ejected.name }),
  ({ ejected }) => ejected
    && tr("{proxy} has ejected {shard}, so its keys go to the other shards until server_retry_timeout runs out.", { proxy: ejected.ejected[0], shard: ejected.name }),
];

/** @type {(moment: Moment) => string | undefined} A problem between a proxy and its shards. */
function shardTrouble({ state }) {
  const { shards, proxies, cuts } = state;
  const cutProxy = (/** @type {Shard} */ shard) => proxies.find(({ name, holds }) => holds !== false && isCut(cuts, name, shard.targets?.[name] ?? masterOf(shard)));
  const failing = shards.find((shard) => !isEjected(shard) && (cutProxy(shard) || isOut(shard)));
  const emptied = proxies.filter(({ name }) => shards.every(({ ejected }) => ejected.includes(name)));
  return firstMatch(SHARD_TROUBLE, { ...state, out: shards.filter(isOut), emptied, ejected: shards.find(isEjected), failing, cutFrom: failing && cutProxy(failing) });
}

/** @type {Table<{isIdle: boolean, hasSeveral: boolean, isRandom: boolean, load: string, values: {proxy: string, shards: string}}, string>} */
const ROUTING = [
  ({ isIdle, isRandom, values }) => isIdle && isRandom
    && tr("Clients know a single address. Behind it, {proxy} sends each request to a random one of {shards}.", values),
  ({ isIdle, values }) => isIdle
    && tr("Clients know a single address. Behind it, {proxy} hashes each key to pick one of {shards}.", values),
  ({ hasSeveral, isRandom, values }) => hasSeveral && isRandom
    && tr("Each proxy sends each request to a random one of {shards}.", values),
  ({ hasSeveral, values }) => hasSeveral
    && tr("Each proxy hashes each key to pick one of {shards}.", values),
  ({ isRandom, load, values }) => isRandom
    && joinSentences([tr("{proxy} sends each request to a random one of {shards}.", values), load]),
  ({ load, values }) => joinSentences([tr("{proxy} hashes each key to pick one of {shards}.", values), load]),
];

/** @type {(proxy: Proxy) => string} */
function describeLoad(proxy) {
  if (!proxy.connections) return "";
  const connections = trn("{count} connection", "{count} connections", proxy.connections);
  return trn("It serves {count} client over {connections} to the shards.", "It serves {count} clients over {connections} to the shards.", proxy.clients, { connections });
}

/** @type {(state: State) => string} What the proxies do while nothing is wrong. */
const routingCaption = ({ proxies, shards, distribution }) => firstMatch(ROUTING, {
  isIdle: proxies.every(({ clients }) => !clients),
  hasSeveral: proxies.length > 1,
  isRandom: distribution === "random",
  load: describeLoad(proxies[0]),
  values: { proxy: proxies[0].name, shards: trn("{count} shard", "{count} shards", shards.length) },
}) ?? "";

/** @type {Table<{down?: Proxy, out: (Proxy | Shard)[], cutOff?: Proxy}, string>} */
const PROXY_TROUBLE = [
  ({ down, out }) => down && out.length > 1
    && tr("{conditions}. The clients of a proxy that doesn't answer can't reach any shard.", { conditions: conditions(out) }),
  ({ down }) => down
    && tr("{condition}, so its clients can't reach any shard.", { condition: conditions([down]) }),
  ({ cutOff }) => cutOff
    && tr("The client is cut off from {proxy}, so its requests there time out.", { proxy: cutOff.name }),
];

/** @type {(moment: Moment) => string | undefined} A problem between the clients and a ring's proxies. */
const proxyTrouble = ({ state: { proxies, shards, cuts } }) => firstMatch(PROXY_TROUBLE, {
  down: proxies.find(({ state }) => state !== "running"),
  out: [...proxies, ...shards].filter(({ state }) => state !== "running"),
  cutOff: proxies.find(({ name }) => isCut(cuts, "client", name)),
});

/** @type {Table<import("./proxy-model.js").PoolChange & {misses: string, stale?: Record<string, string>}, string>} */
const POOL_CHANGE = [
  ({ action, stale }) => action === "returned" && stale
    && tr("{shard} is back on the ring, where {key} is still “{old}”. The last SET went to {other}, where it's “{value}”.", stale),
  ({ action, shard }) => action === "returned"
    && tr("{shard} is back on the ring.", { shard }),
  ({ settings, misses }) => settings
    && joinSentences([tr("The change to {settings} remapped keys but moved no data.", { settings }), misses]),
  ({ action, shard, misses }) => action === "added"
    && joinSentences([tr("{shard} was added, which remapped keys but moved no data.", { shard }), misses]),
  ({ shard, misses }) => joinSentences([tr("{shard} was removed, which remapped keys but moved no data.", { shard }), misses]),
];

/** @type {(state: State, shard: string) => Record<string, string> | undefined} A followed key whose latest SET the shard has missed. */
function staleKey({ followed = {}, written = {} }, shard) {
  for (const [key, other] of Object.entries(written)) {
    const [old, value] = [shard, other].map((name) => followed[key]?.[name]?.value);
    if (old && value && old !== value) return { shard, key, old, other, value };
  }
  return undefined;
}

/** @type {(state: State) => string} Explains a typed GET that has missed its key's latest SET, whatever led to that. */
function staleRead(state) {
  const stale = Object.entries(state.routes ?? {})
    .map(([key, shard]) => staleKey({ ...state, written: { [key]: state.written?.[key] ?? shard } }, shard))
    .find(Boolean);
  return stale ? tr("A read of {key} goes to {shard}, where it's “{old}”. The last SET went to {other}, where it's “{value}”.", stale) : "";
}

/** @type {(change: import("./proxy-model.js").PoolChange, moment: Moment) => string} */
function describeChange(change, { state, isReading }) {
  const misses = isReading ? tr("A read of such a key misses if its new shard has no copy.") : "";
  return firstMatch(POOL_CHANGE, { ...change, misses, stale: staleKey(state, change.shard) }) ?? "";
}

/** @type {(event: import("./proxy-model.js").LabEvent, change: import("./proxy-model.js").PoolChange & {time: number}) => boolean} */
function outdates({ time, node, kind }, change) {
  if (!FAULT_OR_REPAIR.test(kind)) return false;
  // A shard's own start or stop is part of the change. A proxy's restart returns its ejected shards at the same instant.
  return node === change.shard ? change.action === "added" && time > change.time : time >= change.time;
}

/** @type {(moment: Moment) => string} The latest change to a ring's shards or proxies, or "". */
function ringChange(moment) {
  const { state, events, frames = [] } = moment;
  if (state.distribution === "random") return "";
  // Removing an ejected shard also ends its ejection, but doesn't bring it back.
  const changes = events.flatMap((event) => {
    const change = poolChange(event);
    const isNews = change && (change.action === "returned" ? state.shards.some(({ name }) => name === change.shard) : /added|removed|rehashed/.test(change.action));
    return isNews ? [{ ...change, time: event.time }] : [];
  });
  // A verdict covers all that happened since the lab was last settled, so a shard's return must not hide a remapping.
  // A reload itself returns every ejected shard.
  const lastOpen = frames.findLastIndex((frame) => frame.state.result?.is_open);
  const last = changes.at(-1);
  const later = last && events.some((event) => outdates(event, last));
  const settledAt = frames.findLast((frame, at) => at < lastOpen && !frame.state.result?.is_open)?.time ?? (later ? Infinity : last?.time ?? 0);
  const remapping = changes.findLast(({ action, time }) => action !== "returned" && time >= settledAt);
  const described = [...new Set([later ? undefined : last, remapping])].map((change) => (change ? describeChange(change, moment) : ""));
  const isStaleNamed = !later && last?.action === "returned" && staleKey(state, last.shard);
  return joinSentences([later || !last ? proxyReturn(moment) : "", ...described, isStaleNamed ? "" : staleRead(state)]);
}

/** @type {(moment: Moment) => string} "" unless the latest fault or repair has brought a proxy back. */
function proxyReturn({ state: { proxies }, events }) {
  const latest = events.findLast(({ kind }) => FAULT_OR_REPAIR.test(kind));
  const hadFailed = events.some(({ node, kind }) => node === latest?.node && /^(kill|stop|crash|pause)$/.test(kind));
  const isBack = latest && hadFailed && /^(start|resume)$/.test(latest.kind) && proxies.some(({ name }) => name === latest.node);
  return isBack ? tr("{proxy} is running again.", { proxy: latest.node }) : "";
}

/** @type {(state: State, situation: string) => Caption} */
const calm = (state, situation) => verdictOf(state, situation) ?? { caption: joinSentences([situation, awaitedCheck(state)]) };

/** @type {(present: (state: State, text: string) => Caption, describe: (moment: Moment) => string | undefined) => (moment: Moment) => Caption | null} */
const ringRow = (present, describe) => (moment) => {
  const text = describe(moment);
  return text ? present(moment.state, text) : null;
};

/** @type {Table<Moment, Caption>} */
const RING = [
  ringRow(troubled, proxyTrouble),
  ringRow(troubled, shardTrouble),
  ({ state: { rejected } }) => rejected
    && { caption: tr("The proxy can't pass {command} on, so it closes the connection. No shard sees the command.", { command: rejected[1] }) },
  ringRow(calm, ringChange),
  ringRow(calm, ({ state }) => routingCaption(state)),
];

/** @type {Table<{holders: string[], waiting?: string, down?: Proxy, areApart: boolean}, string>} */
const ADDRESS_TROUBLE = [
  ({ holders, waiting }) => !holders.length && waiting
    && tr("keepalived has given up the virtual IP, so {proxy} claims it after a short wait.", { proxy: waiting }),
  ({ holders }) => !holders.length
    && tr("No proxy has the virtual IP, so the client has nowhere to connect."),
  ({ down }) => down
    && tr("{condition}, but its host still has the virtual IP, until two health checks fail.", { condition: conditions([down]) }),
  ({ holders, areApart }) => holders.length > 1 && areApart
    && tr("{proxies} can't hear each other, so each claims the virtual IP.", { proxies: joinList(holders) }),
  ({ holders }) => holders.length > 1
    && tr("{proxies} each claim the virtual IP.", { proxies: joinList(holders) }),
  ({ holders, waiting }) => waiting
    && tr("{proxy} hears no VRRP advertisements from {holder}. When its timer runs out, it claims the virtual IP.", { proxy: waiting, holder: holders[0] }),
];

/** @type {(moment: Moment) => string | undefined} A problem with the virtual IP. */
function addressTrouble({ state: { proxies, timers, cuts } }) {
  const holders = proxies.filter(({ holds }) => holds).map(({ name }) => name);
  return firstMatch(ADDRESS_TROUBLE, {
    holders,
    waiting: proxies.find(({ name }) => timers?.[name])?.name,
    down: proxies.find(({ holds, state }) => holds && state !== "running"),
    areApart: holders.every((a) => holders.every((b) => a === b || isCut(cuts, a, b))),
  });
}

/** @type {(shard: Shard) => boolean} A shard also counts as down while no Sentinel names its master. */
const isMasterDown = (shard) => shard.state !== "running" && !shard.servers?.some(({ name, state }) => name === masterOf(shard) && state === "running");

/** @type {Table<{quorum: number, sentinels: number, needed: number, total: number, canElect: boolean, hasReplica: boolean, canPromote: boolean, attempt?: import("./proxy-model.js").LabEvent}, string>} */
const OBSTACLE = [
  ({ quorum, sentinels }) => quorum > sentinels
    && tr("The quorum is {quorum}, which is more than there are Sentinels.", { quorum }),
  ({ canElect, needed, total }) => !canElect
    && tr("A leader needs the votes of {needed} of the {total} Sentinels, and too few are running and connected.", { needed, total }),
  ({ hasReplica }) => !hasReplica
    && tr("There is no working replica to promote."),
  ({ canPromote }) => !canPromote
    && tr("The Sentinels can't reach a replica to promote."),
  ({ attempt }) => attempt?.kind.startsWith("-")
    && tr("The attempt of {sentinel} has failed, and attempts are twice the failover-timeout apart.", { sentinel: attempt.node }),
];

/** @type {(moment: Moment) => Trouble | null} Why the Sentinels can't replace a failed master. */
function stuckFailover({ state: { shards, sentinels = [], cuts, quorum = 0 }, events }) {
  const running = sentinels.filter(({ state }) => state === "running");
  for (const shard of shards.filter(isMasterDown)) {
    const total = shard.voters || sentinels.length; // a Sentinel counts those that it knows
    const needed = Math.max(Math.floor(total / 2) + 1, quorum);
    const electable = running.filter(({ name }) => running.filter((peer) => peer.name === name || !isCut(cuts, name, peer.name)).length >= needed);
    const replicas = (shard.servers ?? []).filter(({ state }) => state === "running");
    const reason = firstMatch(OBSTACLE, {
      quorum, needed, total,
      sentinels: sentinels.length,
      canElect: electable.length > 0,
      hasReplica: replicas.length > 0,
      canPromote: replicas.some(({ name }) => electable.some((sentinel) => !isCut(cuts, sentinel.name, name))),
      attempt: events.findLast(({ kind, detail }) => ATTEMPT.test(kind) && detail.split(" ").includes(shard.name)),
    });
    if (!reason) continue;
    const summary = tr("{condition}, and the failover of {shard} is stuck.", { condition: conditions([failedMaster(shard)]), shard: shard.name });
    return { text: joinSentences([summary, reason]), master: masterOf(shard) };
  }
  return null;
}

/** @type {(moment: Moment) => string} */
function noSentinel({ state: { sentinels = [] } }) {
  return sentinels.some(({ state }) => state === "running") ? "" : tr("No Sentinel answers, so nobody can replace a master that fails.");
}

/** @type {(moment: Moment) => string} */
function election({ state, opinions }) {
  const held = opinions.filter(({ sentinel }) => state.sentinels?.some((each) => each.name === sentinel && each.state === "running"));
  const opinion = held.find(({ shard }) => shard === state.focus) ?? held[0];
  return opinion ? tr("The Sentinels confer about {shard}. Once they have a leader, it promotes a replica, and a script repoints the proxies.", opinion) : "";
}

/** @type {(moment: Moment) => Trouble | null} */
function undetectedFailure({ state }) {
  const shard = state.shards.find((each) => each.state !== "running");
  if (!shard) return null;
  const values = { condition: conditions([failedMaster(shard)]), shard: shard.name };
  return { text: tr("{condition}, so requests for {shard} fail. The Sentinels wait for down-after-milliseconds.", values), master: masterOf(shard) };
}

/** @type {(moment: Moment) => string} */
function cutOffSentinels({ state }) {
  const isWaiting = state.sentinels?.some(({ name }) => state.timers?.[name] && state.shards.some((each) => isCut(state.cuts, name, masterOf(each))));
  return isWaiting ? tr("The Sentinels that are cut off from a master can't tell that from a crash, so their down-after timers run.") : "";
}

/** @type {(moment: Moment) => string} */
function splitBrain({ state, opinions }) {
  // During a failover, the second master is the replica that was just promoted.
  // The caption stays with the shard whose lanes are drawn.
  if (opinions.some(({ shard }) => shard === state.focus)) return "";
  const settled = state.shards.filter(({ name }) => !opinions.some(({ shard }) => shard === name))
    .sort((a, b) => Number(b.name === state.focus) - Number(a.name === state.focus));
  for (const shard of settled.filter((each) => each.state === "running")) {
    const stale = shard.servers?.find(({ name, role, state: process }) => role === "master" && process === "running" && name !== masterOf(shard));
    if (!stale) continue;
    const names = { stale: stale.name, master: masterOf(shard), shard: shard.name };
    return state.proxies.some(({ name, holds }) => holds && shard.targets?.[name] === stale.name)
      ? tr("Split brain: a proxy still writes to {stale}, but the Sentinels have promoted {master}. Those writes get an OK, and will be lost.", names)
      : tr("{stale} still acts as a master of {shard}. Once the Sentinels make it a replica, it discards whatever only it had.", names);
  }
  return "";
}

/** @type {Table<Moment, Trouble | string>} */
const STACK_TROUBLE = [
  splitBrain,
  stuckFailover,
  noSentinel,
  election,
  undetectedFailure,
  cutOffSentinels,
  addressTrouble,
  shardTrouble,
  ({ state }) => state.refusal,
  ({ state }) => state.discovery,
];

/** @type {(moment: Moment) => Caption | null} The first trouble, with the failed masters that it doesn't name. */
function stackTrouble(moment) {
  const { state } = moment;
  const found = firstMatch(STACK_TROUBLE, moment);
  if (!found) return null;
  /** @type {Trouble} */
  const { text, master } = typeof found === "string" ? { text: found } : found;
  const others = state.shards.filter(isMasterDown).map(failedMaster);
  const unnamed = others.length > 1 ? others.filter(({ name }) => name !== master) : [];
  const isTotal = unnamed.length && !state.shards.some((shard) => shard.servers?.some((server) => server.role === "master" && server.state === "running"));
  const outage = isTotal ? tr("No shard has a working master, so every request fails.") : "";
  return troubled(state, joinSentences([outage, text, unnamed.length ? tr("Among the masters, {conditions}.", { conditions: conditions(unnamed) }) : ""]));
}

/** @type {(holder: string | undefined, sentence: string) => Caption} */
const atVirtualIp = (holder, sentence) => ({ caption: joinSentences([tr("The client knows only the virtual IP, which {holder} holds.", { holder }), sentence]) });

/** @type {Table<Moment & {holder?: string, change?: import("./proxy-model.js").PoolChange | null, isTakeover: boolean}, Caption>} */
const STACK = [
  stackTrouble,
  ({ state }) => state.result?.tone === "bad"
    && verdictOf(state),
  ({ state, holder }) => verdictOf(state, tr("Every shard has a master, and {holder} has the virtual IP.", { holder })),
  ({ change }) => change?.master
    && { caption: tr("{master} is the new master of {shard}, and no key is remapped.", change) },
  ({ isTakeover, holder }) => isTakeover
    && { caption: tr("{holder} has taken over the virtual IP, so the client simply reconnects.", { holder }) },
  ({ state, holder }) => state.result?.is_open && !state.cuts.length
    && atVirtualIp(holder, awaitedCheck(state)),
  ({ holder }) => atVirtualIp(holder, tr("The proxy hashes each key to a shard.")),
];

/** @type {(moment: Moment) => Caption | undefined} */
function stackCaption(moment) {
  const { state, events } = moment;
  const holder = state.proxies.find(({ holds }) => holds)?.name;
  const latest = events.findLast(({ kind }) => kind === "reload" || kind === "hold" || FAULT_OR_REPAIR.test(kind));
  const isTakeover = latest?.kind === "hold" && latest.node === holder && latest !== events.find(({ kind }) => kind === "hold");
  return firstMatch(STACK, { ...moment, holder, change: latest && poolChange(latest), isTakeover });
}

/** @type {(moment: Moment) => Caption} The last row of both tables always applies. */
export const proxyCaption = (moment) => /** @type {Caption} */ (moment.state.sentinels ? stackCaption(moment) : firstMatch(RING, moment));
