// The captions of the proxy and stack views: what is happening and why, and at the end what it cost.
//
//   proxyCaption(moment) -> {caption, verdict}      // Moment is described in proxy-model.js

import { isCut } from "./network-layout.js";
import { joinClauses } from "./node-labels.js";
import { masterOf, poolChange } from "./proxy-model.js";
import { joinList, joinSentences, tr, trn } from "./translate.js";
import { verdictOf } from "./write-result.js";

/**
 * @typedef {import("./proxy-model.js").Moment} Moment
 * @typedef {Pick<import("./network.js").Model, "caption" | "verdict">} Caption
 * @typedef {{text: string, master?: string}} Trouble `master` is the failed master that the text is about
 */

const ATTEMPT = /^(\+try-failover|-failover-abort|\+switch-master)/;

/** @type {(state: Moment["state"], trouble: string) => Caption} While a fault lasts, no verdict is good news. */
const troubled = (state, trouble) => ({ caption: trouble, ...verdictOf(state, trouble), verdict: state.result?.tone === "bad" ? "bad" : "" });

/** @type {(state: Moment["state"]) => string} */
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

/** @type {(shard: import("./proxy-model.js").Shard) => {name: string, state: string}} */
const failedMaster = (shard) => ({ name: masterOf(shard), state: shard.state });

/** @type {(moment: Moment) => string} A problem between a proxy and its shards, or "". */
function shardTrouble({ state }) {
  const ejected = state.shards.find((shard) => shard.ejected.length);
  const out = state.shards.filter((shard) => shard.state !== "running" && !shard.servers);
  if (out.length > 1) {
    const values = { conditions: conditions(out) };
    if (out.length === state.shards.length) return tr("{conditions}. No shard is left, so every request fails until one is back.", values);
    return out.every((shard) => shard.ejected.length)
      ? tr("{conditions}. They are ejected, so their keys go to the other shards.", values)
      : tr("{conditions}. Requests fail for the keys of each one that is still on the ring.", values);
  }
  if (state.shards.every((shard) => shard.ejected.length)) return tr("Every shard is ejected, so all requests fail until a retry timer runs out.");
  if (ejected) {
    const names = { proxy: ejected.ejected[0], shard: ejected.name };
    return ejected.state === "running" && !isCut(state.cuts, names.proxy, masterOf(ejected))
      ? tr("{shard} is up, but the proxy has no health check, so it waits for server_retry_timeout.", names)
      : tr("{proxy} has ejected {shard}, so its keys go to the other shards until server_retry_timeout runs out.", names);
  }
  for (const shard of state.shards) {
    const cutFrom = state.proxies.find(({ name, holds }) => holds !== false && isCut(state.cuts, name, shard.targets?.[name] ?? masterOf(shard)));
    if (cutFrom) return tr("{proxy} can't reach {shard}, so requests for its keys get no reply.", { proxy: cutFrom.name, shard: shard.name });
    if (shard.state !== "running" && !shard.servers) {
      return shard.state === "paused"
        ? tr("{shard} is frozen but still on the ring, so requests for its keys get no reply.", { shard: shard.name })
        : tr("{shard} is down but still on the ring, so requests for its keys fail.", { shard: shard.name });
    }
  }
  return "";
}

/** @type {(state: import("./proxy-model.js").State) => string} What the proxies do while nothing is wrong. */
function routingCaption({ proxies, shards, distribution }) {
  const [proxy] = proxies;
  const isRandom = distribution === "random";
  const values = { proxy: proxy.name, shards: trn("{count} shard", "{count} shards", shards.length) };
  if (proxies.every(({ clients }) => !clients)) {
    return isRandom
      ? tr("Clients know a single address. Behind it, {proxy} sends each request to a random one of {shards}.", values)
      : tr("Clients know a single address. Behind it, {proxy} hashes each key to pick one of {shards}.", values);
  }
  if (proxies.length > 1) {
    return isRandom ? tr("Each proxy sends each request to a random one of {shards}.", values) : tr("Each proxy hashes each key to pick one of {shards}.", values);
  }
  const rule = isRandom ? tr("{proxy} sends each request to a random one of {shards}.", values) : tr("{proxy} hashes each key to pick one of {shards}.", values);
  if (!proxy.connections) return rule;
  const connections = trn("{count} connection", "{count} connections", proxy.connections);
  return joinSentences([rule, trn("It serves {count} client over {connections} to the shards.", "It serves {count} clients over {connections} to the shards.", proxy.clients, { connections })]);
}

/** @type {(moment: Moment) => string} A problem between the clients and a ring's proxies, or "". */
function proxyTrouble({ state }) {
  const down = state.proxies.find((proxy) => proxy.state !== "running");
  const out = [...state.proxies, ...state.shards].filter((node) => node.state !== "running");
  if (down && out.length > 1) return tr("{conditions}. The clients of a proxy that doesn't answer can't reach any shard.", { conditions: conditions(out) });
  if (down) return tr("{condition}. The shards still have their data, but that proxy's clients can't reach it.", { condition: conditions([down]) });
  const cutOff = state.proxies.find(({ name }) => isCut(state.cuts, "client", name));
  return cutOff ? tr("The client is cut off from {proxy}, so its requests there time out.", { proxy: cutOff.name }) : "";
}

/** @type {(change: import("./proxy-model.js").PoolChange, moment: Moment) => string} */
function describeChange({ action, shard, settings }, { state, isReading }) {
  if (action === "returned" && state.result?.is_automatic) return tr("{shard} is back on the ring.", { shard });
  if (action === "returned") return tr("{shard} is back on the ring, without whatever was written to its stand-ins.", { shard });
  const remapping = settings ? tr("The change to {settings} remapped keys but moved no data.", { settings })
    : action === "added" ? tr("{shard} was added, which remapped keys but moved no data.", { shard })
      : tr("{shard} was removed, which remapped keys but moved no data.", { shard });
  return joinSentences([remapping, isReading ? tr("A read of such a key misses if its new shard has no copy.") : ""]);
}

/** @type {(moment: Moment) => string} The latest change to a ring's shards, or "". */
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
  const settledAt = frames.findLast((frame, at) => at < lastOpen && !frame.state.result?.is_open)?.time ?? changes.at(-1)?.time ?? 0;
  const remapping = changes.findLast(({ action, time }) => action !== "returned" && time >= settledAt);
  return joinSentences([...new Set([changes.at(-1), remapping])].map((change) => (change ? describeChange(change, moment) : "")));
}

/** @type {(moment: Moment) => Caption} */
function ringCaption(moment) {
  const { state } = moment;
  const trouble = proxyTrouble(moment) || shardTrouble(moment);
  if (trouble) return troubled(state, trouble);
  if (state.rejected) return { caption: tr("The proxy can't pass {command} on, so it closes the connection. No shard sees the command.", { command: state.rejected[1] }) };
  const situation = ringChange(moment) || routingCaption(state);
  return verdictOf(state, situation) ?? { caption: joinSentences([situation, awaitedCheck(state)]) };
}

/** @type {(moment: Moment) => string} A problem with the virtual IP, or "". */
function addressTrouble({ state }) {
  const holders = state.proxies.filter(({ holds }) => holds);
  const waiting = state.proxies.find(({ name }) => state.timers?.[name]);
  if (!holders.length) {
    return waiting
      ? tr("keepalived has given up the virtual IP, so {proxy} claims it after a short wait.", { proxy: waiting.name })
      : tr("No proxy has the virtual IP, so the client has nowhere to connect.");
  }
  const down = holders.find((proxy) => proxy.state !== "running");
  if (down) return tr("{condition}, but its host still has the virtual IP, until two health checks fail.", { condition: conditions([down]) });
  if (holders.length > 1) {
    const proxies = joinList(holders.map(({ name }) => name));
    const areApart = holders.every((a) => holders.every((b) => a === b || isCut(state.cuts, a.name, b.name)));
    return areApart ? tr("{proxies} can't hear each other, so each claims the virtual IP.", { proxies }) : tr("{proxies} each claim the virtual IP.", { proxies });
  }
  if (!waiting) return "";
  return tr("{proxy} hears no VRRP advertisements from {holder}. When its timer runs out, it claims the virtual IP.", { proxy: waiting.name, holder: holders[0].name });
}

/** @type {(shard: import("./proxy-model.js").Shard) => boolean} A shard also counts as down while no Sentinel names its master. */
const isMasterDown = (shard) => shard.state !== "running" && !shard.servers?.some(({ name, state }) => name === masterOf(shard) && state === "running");

/** @type {(moment: Moment) => Trouble | null} Why the Sentinels can't replace a failed master. */
function failoverObstacle({ state: { shards, sentinels = [], cuts, quorum = 0 }, events }) {
  const running = sentinels.filter(({ state }) => state === "running");
  for (const shard of shards.filter(isMasterDown)) {
    const total = shard.voters || sentinels.length; // a Sentinel counts those that it knows
    const needed = Math.max(Math.floor(total / 2) + 1, quorum);
    const electable = running.filter(({ name }) => running.filter((peer) => peer.name === name || !isCut(cuts, name, peer.name)).length >= needed);
    const summary = tr("{condition}, and the failover of {shard} is stuck.", { condition: conditions([failedMaster(shard)]), shard: shard.name });
    const stuck = (/** @type {string} */ reason) => ({ text: joinSentences([summary, reason]), master: masterOf(shard) });
    if (quorum > sentinels.length) return stuck(tr("The quorum is {quorum}, which is more than there are Sentinels.", { quorum }));
    if (!electable.length) return stuck(tr("A leader needs the votes of {needed} of the {total} Sentinels, and too few are running and connected.", { needed, total }));
    const replicas = (shard.servers ?? []).filter(({ state }) => state === "running");
    if (!replicas.some(({ name }) => electable.some((sentinel) => !isCut(cuts, sentinel.name, name)))) return stuck(tr("The Sentinels can't reach a replica to promote."));
    const attempt = events.findLast(({ kind, detail }) => ATTEMPT.test(kind) && detail.split(" ").includes(shard.name));
    if (attempt?.kind.startsWith("-")) return stuck(tr("The attempt of {sentinel} has failed, and attempts are twice the failover-timeout apart.", { sentinel: attempt.node }));
  }
  return running.length ? null : { text: tr("No Sentinel answers, so nobody can replace a master that fails.") };
}

/** @type {(moment: Moment) => Trouble | null} The stages from a master's failure to its replacement. */
function failoverStage({ state, opinions }) {
  const held = opinions.filter(({ sentinel }) => state.sentinels?.some((each) => each.name === sentinel && each.state === "running"));
  const opinion = held.find(({ shard }) => shard === state.focus) ?? held[0];
  if (opinion) return { text: tr("The Sentinels confer about {shard}. Once they have a leader, it promotes a replica, and a script repoints the proxies.", opinion) };
  const shard = state.shards.find((each) => each.state !== "running");
  if (shard) {
    const values = { condition: conditions([failedMaster(shard)]), shard: shard.name };
    const text = tr("{condition}, so requests for {shard} fail. The Sentinels wait for down-after-milliseconds.", values);
    return { text, master: masterOf(shard) };
  }
  const isWaiting = state.sentinels?.some(({ name }) => state.timers?.[name] && state.shards.some((each) => isCut(state.cuts, name, masterOf(each))));
  return isWaiting ? { text: tr("The Sentinels that are cut off from a master can't tell that from a crash, so their down-after timers run.") } : null;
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

/** @type {(moment: Moment) => Caption} */
function stackCaption(moment) {
  const { state, events } = moment;
  const split = splitBrain(moment);
  const failover = split ? null : failoverObstacle(moment) ?? failoverStage(moment);
  const trouble = split || failover?.text || addressTrouble(moment) || shardTrouble(moment) || state.refusal || state.discovery || "";
  const others = state.shards.filter(isMasterDown).map(failedMaster);
  const unnamed = others.length > 1 ? others.filter(({ name }) => name !== failover?.master) : [];
  const isTotal = unnamed.length && !state.shards.some((shard) => shard.servers?.some((server) => server.role === "master" && server.state === "running"));
  const outage = isTotal ? tr("No shard has a working master, so every request fails.") : "";
  if (trouble) return troubled(state, joinSentences([outage, trouble, unnamed.length ? tr("Among the masters, {conditions}.", { conditions: conditions(unnamed) }) : ""]));
  const holder = state.proxies.find(({ holds }) => holds)?.name;
  const verdict = verdictOf(state, state.result?.tone === "bad" ? "" : tr("Every shard has a master, and {holder} has the virtual IP.", { holder }));
  if (verdict) return verdict;
  const latest = events.findLast(({ kind }) => kind === "reload" || kind === "hold");
  const change = latest && poolChange(latest);
  if (change?.master) return { caption: tr("{master} is the new master of {shard}, and no key is remapped.", change) };
  if (latest?.kind === "hold" && latest.node === holder && latest !== events.find(({ kind }) => kind === "hold")) {
    return { caption: tr("{holder} has taken over the virtual IP, so the client simply reconnects.", { holder }) };
  }
  const routing = (!state.cuts.length && awaitedCheck(state)) || tr("The proxy hashes each key to a shard.");
  return { caption: joinSentences([tr("The client knows only the virtual IP, which {holder} holds.", { holder }), routing]) };
}

export const proxyCaption = (/** @type {Moment} */ moment) => (moment.state.sentinels ? stackCaption(moment) : ringCaption(moment));
