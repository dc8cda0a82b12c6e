// Says in words what a cluster is doing: forming, detecting a failure, electing, or migrating slots.

import { haveMet, isClosedOn, isOut, isUnasked, isVoter, keysAt } from "./cluster-model.js";
import { format } from "./format.js";
import { isCut } from "./network-layout.js";
import { hasFault, joinClauses, replicaCount, slotCount } from "./node-labels.js";
import { staleSlots, unservedSlots } from "./slot-bars.js";
import { joinList, joinSentences, tr, trn } from "./translate.js";
import { verdictOf } from "./write-result.js";

const { exact } = format;

/**
 * @typedef {import("./cluster-model.js").State} State
 * @typedef {import("./cluster-model.js").Member} Member
 * @typedef {import("./kind-cluster.js").LabEvent} LabEvent
 * @typedef {import("./network.js").Caption} Caption
 * @typedef {{past: LabEvent[], isNew: boolean, isFailing: boolean}} History the events so far, whether the run began without slots, and whether writes fail now
 */

const FAULT = /^(kill|stop|crash|pause|cut|partition)$/;
const CHANGE = /^(start|resume|delay|elected|resharded)$/;
// The categories of messages that a caption can be about.
const GOSSIP = ["ping", "gossip"];
const DETECTION = [...GOSSIP, "fail"];
const FAIL_NEWS = ["fail"];
const VOTES = ["vote"];
const WRITES = ["request", "ok", "error", "redirect"];
const REDIRECTS = ["redirect"];
const REFUSALS = ["error"];
const COPIES = [...WRITES, "replication"];

/** @type {(nodes: {name: string}[]) => string} */
const listed = (nodes) => (nodes.length > 3 ? trn("{count} node", "{count} nodes", nodes.length) : joinList(nodes.map(({ name }) => name)));

/** @type {(count: number) => string} */
const masterCount = (count) => trn("{count} master", "{count} masters", count);

/** @type {(state: State) => Member[]} The masters that have a vote. */
const votersOf = (state) => state.nodes.filter((node) => isVoter(state, node));

/** @type {(state: State, master: Member) => Member[]} */
const workingReplicas = ({ nodes }, master) => nodes.filter((node) => node.master === master.name && !isOut(node));

/** @type {(state: State) => boolean} Whether no node that answers reports cluster_state:ok. */
const isDown = ({ nodes }) => !nodes.some((node) => isUnasked(node) || (node.ok && !isOut(node)));

/** @type {(state: State) => string} Says so if unserved slots, and not a missing majority, have taken the whole cluster down. */
function coverageCaption(state) {
  const voters = votersOf(state);
  const lacksOnlySlots = (/** @type {Member} */ { name }) => (unservedSlots(state) || voters.some(({ failed_by }) => failed_by.includes(name)))
    && voters.filter((voter) => ![...voter.suspected_by, ...voter.failed_by].includes(name)).length > voters.length / 2;
  return isDown(state) && voters.some((node) => !isOut(node) && lacksOnlySlots(node))
    ? tr("The whole cluster is down (CLUSTERDOWN), because cluster-require-full-coverage demands that every slot is served.") : "";
}

/** @type {(state: State, replicas: Member[]) => string} */
function barredReason({ barred = {} }, replicas) {
  const [stale, opposed] = ["too old", "no failover"].map((bar) => replicas.filter(({ name }) => barred[name] === bar));
  return joinClauses([
    stale.length ? trn(
      "{replicas} won't run for election, because its data is too old (cluster-replica-validity-factor)",
      "{replicas} won't run for election, because their data is too old (cluster-replica-validity-factor)",
      stale.length, { replicas: listed(stale) },
    ) : "",
    opposed.length ? trn(
      "{replicas} won't run for election, because its cluster-replica-no-failover is set",
      "{replicas} won't run for election, because their cluster-replica-no-failover is set",
      opposed.length, { replicas: listed(opposed) },
    ) : "",
  ].filter(Boolean));
}

/** @type {(state: State, past: LabEvent[]) => string} Why no replica can replace a failed master; "" if one can. */
function obstacleCaption(state, past) {
  const { nodes, cuts } = state;
  const voters = votersOf(state);
  const needed = Math.floor(voters.length / 2) + 1;
  const running = voters.filter((node) => !isOut(node));
  const hasMajority = (/** @type {Member} */ { name }) => running.filter((voter) => voter.name === name || !isCut(cuts, name, voter.name)).length >= needed;
  const isNoticed = nodes.some(({ ok, state: process }) => process === "running" && !ok);
  const lastOfShard = voters.filter((node) => isOut(node) && !workingReplicas(state, node).length);
  // Masters that have never met are separate clusters, so their votes don't add up.
  for (const master of lastOfShard) {
    const stranger = running.find(({ name }) => !haveMet(state, name, master.name));
    if (stranger) {
      const names = { master: master.name, stranger: stranger.name };
      return tr("{master} doesn't answer, and has no working replica. {stranger} doesn't know {master}, so it doesn't step in. The clients of {master} can't write until it's back.", names);
    }
  }
  if (voters.length && running.length < needed) {
    const values = { masters: masterCount(voters.length), needed };
    const shortage = running.length ? trn(
      "Only {count} of the {masters} is running, and a failover needs the votes of {needed}.",
      "Only {count} of the {masters} are running, and a failover needs the votes of {needed}.",
      running.length, values,
    ) : tr("None of the {masters} is running, and a failover needs the votes of {needed}.", values);
    const emptied = running.length && lastOfShard.length
      ? trn("The shard of {masters} has no node left.", "The shards of {masters} have no node left.", lastOfShard.length, { masters: joinList(lastOfShard.map(({ name }) => name)) }) : "";
    return joinSentences([shortage, isNoticed
      ? tr("No replica can take over, so the cluster stays down until a majority is back.")
      : tr("No replica can take over, so the cluster will be down until a majority is back."), emptied]);
  }
  if (isNoticed && voters.length && !running.some(hasMajority)) {
    return tr("No master can reach a majority of the {count} masters, so the cluster stays down until the network heals.", { count: voters.length });
  }
  for (const master of [...lastOfShard, ...voters.filter(isOut)]) {
    const lastTime = (/** @type {string} */ name, /** @type {RegExp} */ kinds) => past.findLast(({ node, kind }) => node === name && kinds.test(kind))?.time;
    const replicas = workingReplicas(state, master);
    const electable = replicas.filter(hasMajority);
    const values = { master: master.name, replicas: listed(electable), reason: barredReason(state, electable) };
    if (!replicas.length) return tr("{master} doesn't answer, and has no working replica, so its shard has no node left. Its slots stay unserved until {master} is back.", values);
    if (!electable.length) return tr("{master} doesn't answer, and no replica of it can reach a majority of the masters. Its slots stay unserved until that changes.", values);
    // A replica that hasn't been connected since its start considers its data too old.
    const failedAt = lastTime(master.name, /^(kill|stop|crash|pause)$/) ?? Infinity;
    const isStale = (/** @type {Member} */ { name }) => state.barred?.[name] === "too old" && (lastTime(name, /^start$/) ?? -Infinity) >= failedAt;
    if (electable.every(isStale)) return tr("{master} doesn't answer, and {replicas} restarted after it failed. A replica that hasn't synced since its start doesn't run for election.", values);
    if (electable.every(({ name }) => state.barred?.[name])) {
      return tr("{master} doesn't answer, and {reason}. Its slots stay unserved until {master} is back, or you force a failover.", values);
    }
  }
  return "";
}

/** @type {(state: State, past: LabEvent[]) => Caption | null} The stages from a failure to a promotion; null at other times. */
function failureCaption(state, past) {
  const { nodes, cuts } = state;
  const voters = votersOf(state);
  // Without a record of who may vote, there is no telling what stands in the way of a failover.
  const missing = !state.voters && unservedSlots(state) ? nodes.filter((node) => node.slots && isOut(node)) : [];
  if (missing.length) return { caption: joinSentences(missing.map(({ name }) => tr("{node} doesn't answer.", { node: name }))) };
  const majority = { needed: Math.floor(voters.length / 2) + 1, masters: masterCount(voters.length) };
  const winner = nodes.find(({ election }) => election === "elected");
  const obstacle = winner ? "" : obstacleCaption(state, past);
  const outage = coverageCaption(state);
  if (obstacle) return { caption: joinSentences([outage, obstacle]) };
  const candidate = winner ?? nodes.find(({ election }) => election === "election");
  if (candidate) return { about: VOTES, caption: tr("{replica} runs for election. With the votes of {needed} of the {masters}, it takes over its master's slots.", { replica: candidate.name, ...majority }) };
  const failed = voters.find(({ failed_by }) => failed_by.length);
  if (failed && !isOut(failed) && !failed.failed_by.some((name) => isCut(cuts, name, failed.name))) {
    return { about: DETECTION, caption: tr("{master} answers, but is still marked as FAIL. The others clear that flag after a while, unless a replica takes over first.", { master: failed.name }) };
  }
  if (failed) {
    const replicas = workingReplicas(state, failed);
    if (replicas.length && replicas.every(({ name }) => state.barred?.[name])) {
      return { about: FAIL_NEWS, caption: joinSentences([outage, tr("A majority of the masters has marked {master} as FAIL, but {reason}.", { master: failed.name, reason: barredReason(state, replicas) })]) };
    }
    const next = replicas.length
      ? tr("Its replica prepares to take over.")
      : tr("It has no working replica, so nobody can take over its slots.");
    return { about: FAIL_NEWS, caption: joinSentences([replicas.length ? "" : outage, tr("A majority of the masters has marked {master} as FAIL.", { master: failed.name }), next]) };
  }
  const deposed = nodes.find((node) => state.successors?.[node.name] && !isOut(node));
  if (deposed) {
    const names = { successor: state.successors?.[deposed.name], master: deposed.name };
    return { about: WRITES, caption: tr("{successor} has replaced {master}, which doesn't know yet. Writes that only {master} has will be lost when it becomes a replica.", names) };
  }
  const isolated = voters.find((node) => !isOut(node) && voters.length > 2 && voters.every((other) => other === node || isCut(cuts, node.name, other.name)));
  if (isolated?.ok && !hasFault(state, isolated.name)) return { about: WRITES, caption: tr("{master} is cut off from the other masters, but keeps accepting writes until cluster-node-timeout has passed.", { master: isolated.name }) };
  const suspect = voters.filter(({ suspected_by }) => suspected_by.length).sort((a, b) => b.suspected_by.length - a.suspected_by.length)[0];
  if (suspect) {
    const values = { master: suspect.name, nodes: trn("{count} node", "{count} nodes", suspect.suspected_by.length), ...majority };
    return { about: DETECTION, caption: tr("{master} is suspected (PFAIL) by {nodes}. FAIL follows once a node hears that {needed} of the {masters} agree.", values) };
  }
  const silent = voters.find(isOut);
  if (silent) return { about: DETECTION, caption: tr("{master} doesn't answer. The others wait for cluster-node-timeout, because it may only be slow.", { master: silent.name }) };
  const cutOff = nodes.find((node) => node.master && !isOut(node) && isCut(cuts, node.name, node.master) && nodes.some(({ name, ok }) => name === node.master && ok));
  if (cutOff && !hasFault(state, cutOff.master)) return { about: COPIES, caption: tr("{master} can't reach its replica {replica}. It still acknowledges writes, but {replica} gets no copy.", { master: cutOff.master, replica: cutOff.name }) };
  // Without a fault of the network, such pings go to a node that has no slots, or has just come back.
  if (!Object.keys(state.timers ?? {}).length || !(cuts.length || state.delays.length)) return null;
  return { about: DETECTION, caption: tr("Some pings go unanswered. Their senders wait for cluster-node-timeout before they suspect anyone.") };
}

/** @type {(state: State, isNew: boolean) => string} What a cluster still lacks; "" if nothing. */
function formationCaption(state, isNew) {
  const { nodes } = state;
  if (nodes.some(isOut)) return "";
  const alone = nodes.filter(({ name }) => state.peers?.[name]?.length === 0);
  if (alone.length > 1 && alone.length === nodes.length) {
    return tr("Each of the {count} servers knows only itself. To become a cluster, they first need introductions: CLUSTER MEET.", { count: nodes.length });
  }
  if (alone.length && !isNew) {
    return joinSentences([
      trn("{nodes} still knows no other node.", "{nodes} still know no other node.", alone.length, { nodes: listed(alone) }),
      tr("A CLUSTER MEET with any member is enough to join."),
    ]);
  }
  if (nodes.some((a) => nodes.some((b) => a !== b && !haveMet(state, a.name, b.name)))) {
    return tr("Not every node knows every other yet. Each needs one CLUSTER MEET, and gossip does the rest.");
  }
  const unserved = unservedSlots(state);
  if (unserved) {
    return joinSentences([
      isNew ? "" : coverageCaption(state),
      trn("The nodes know each other, but {count} slot has no owner yet.", "The nodes know each other, but {count} slots have no owner yet.", unserved),
      tr("Assign slots with CLUSTER ADDSLOTSRANGE."),
    ]);
  }
  if (!isNew) return "";
  const isUp = nodes.every(({ ok }) => ok);
  const spares = nodes.filter(({ role, slots }) => role === "master" && !slots);
  if (spares.length) {
    const idle = tr("Every slot has an owner, which leaves {nodes} with nothing to do.", { nodes: trn("{count} node", "{count} nodes", spares.length) });
    return joinSentences([idle, tr("CLUSTER REPLICATE turns a node into a replica.")]);
  }
  return isUp ? "" : tr("Every node has its role. They report cluster_state:ok once gossip has spread the news and a short safety delay has passed.");
}

/** @type {(state: State, past: LabEvent[]) => string} How a resharding was interrupted; "" if it wasn't, or if that is old news. */
function interruptionCaption({ resharding, moving = [] }, past) {
  if (!resharding || resharding.state === "running" || resharding.state === "done") return "";
  const { state, moved, total, node, code, ended } = resharding;
  if (!moving.length && past.some(({ kind, time }) => time > (ended ?? 0) && (kind === "elected" || FAULT.test(kind)))) return "";
  const values = { moved: exact(moved), slots: slotCount(total), node, code };
  if (state === "stopped") return tr("Resharding was stopped after {moved} of {slots}.", values);
  return code
    ? tr("Resharding broke off after {moved} of {slots}, when {node} replied with an error ({code}).", values)
    : tr("Resharding broke off after {moved} of {slots}, when redis-cli couldn't reach {node}.", values);
}

/** @type {(state: State) => string} The followed keys that are on a master to which no redirect leads; "" if none. */
function strandedCaption(state) {
  const { followed = {}, key_slots: slots = {}, moving = [], nodes, resharding, shares } = state;
  if (resharding?.state === "running" || state.is_cli_resharding) return "";
  const masters = nodes.filter((node) => node.state === "running" && !node.master).map(({ name }) => name);
  return joinSentences(Object.entries(followed).map(([key, copies]) => {
    const owner = shares.find(([first, last]) => first <= slots[key] && slots[key] <= last)?.[2] ?? "";
    const holder = masters.find((name) => copies[name] && haveMet(state, name, owner));
    const isAsked = moving.some(([slot, ...ends]) => slot === slots[key] && ends[1] === holder && !ends.some((name) => isClosedOn(state, slot, name)));
    return holder && masters.includes(owner) && !copies[owner] && !isAsked
      ? tr("Clients can't reach {key}, because it's on {holder}, while {owner} owns its slot.", { key, holder, owner }) : "";
  }));
}

/** @type {(state: State, interruption: string) => string} The slots that are moving or were left open; "" if none. */
function migrationCaption(state, interruption) {
  const { resharding, moving = [], client } = state;
  const clients = client ? tr("The client follows ASK while a slot is open, and MOVED afterward.") : tr("A slot is open on both nodes while its keys move.");
  // A frame can catch redis-cli between two slots or halfway through opening one, and neither is news.
  if (state.is_cli_resharding) return joinSentences([tr("redis-cli is moving slots, one at a time."), clients]);
  if (resharding?.state === "running") {
    const values = { slots: slotCount(resharding.total), target: resharding.target };
    return joinSentences([tr("Resharding is moving {slots} to {target}, one at a time.", values), clients]);
  }
  if (!moving.length) return "";
  const [slot, source, target] = moving[0];
  const open = [source, target].filter((name) => !isClosedOn(state, slot, name));
  const oneEnded = open.length === 1 ? tr("Slot {slot} is open only on {node}, and a migration needs both ends.", { slot, node: open[0] }) : "";
  if (interruption) {
    const left = oneEnded || tr("Slot {slot} is open between {source} and {target}, and redis-cli won't reshard until it's closed.", { slot, source, target });
    const advice = tr("On your own servers, finish with MIGRATE and SETSLOT NODE, because --cluster fix can delete keys on Redis 8 and Valkey 9.");
    return joinSentences([interruption, left, advice]);
  }
  if (oneEnded) return oneEnded;
  const [kept, moved] = [source, target].map((node) => keysAt(state, node).map(({ name }) => name).filter((key) => state.key_slots?.[key] === slot));
  if (moved.length) {
    const values = { slot, source, target, moved: joinList(moved), kept: joinList(kept) };
    return kept.length
      ? tr("{target} now holds {moved}, while {source} still serves {kept}.", values)
      : tr("{target} now holds {moved}, but {source} owns slot {slot} until SETSLOT NODE hands it over.", values);
  }
  return tr("Slot {slot} is migrating from {source} to {target}. {source} serves the keys that it still has, and answers ASK for the others.", { slot, source, target });
}

/** @type {(state: State, past: LabEvent[]) => string} The latest change, which has ended; "" if there is nothing to say. */
function newsCaption(state, past) {
  const { nodes, client } = state;
  const change = past.findLast(({ kind }) => FAULT.test(kind) || CHANGE.test(kind));
  const node = nodes.find(({ name }) => name === change?.node);
  if (!change || !node) return "";
  const own = past.filter((event) => event.node === node.name);
  const redirects = client && !client.failed && !staleSlots(state) ? client.moved + client.asked : 0;
  const map = redirects ? tr("The client's slot map is up to date, after {redirects}.", { redirects: trn("{count} redirect", "{count} redirects", redirects) }) : "";
  if (change.kind === "elected") return joinSentences([tr("{node} has replaced its master.", { node: node.name }), map]);
  if (change.kind === "resharded") return joinSentences([tr("{node} now has {slots}.", { node: node.name, slots: slotCount(node.slots) }), map]);
  if (isOut(node)) return node.master ? tr("{replica} doesn't answer, but it's only a replica.", { replica: node.name }) : tr("{node} doesn't answer.", { node: node.name });
  if (!/^(start|resume)$/.test(change.kind) || !own.some(({ kind }) => FAULT.test(kind))) return "";
  return node.master ? tr("{node} is back as a replica.", { node: node.name }) : tr("{node} is back as a master.", { node: node.name });
}

/** @type {(state: State) => string} Says so if failures have used up every replica; "" otherwise. */
function exposureCaption(state) {
  const isExposed = state.nodes.some((node) => isOut(node) && (node.master || node.slots)) && votersOf(state).every((node) => !workingReplicas(state, node).length);
  return isExposed ? tr("No master has a working replica, so the next failure would leave a shard without a node.") : "";
}

/** @type {(state: State) => Pick<import("./network.js").Model, "caption" | "verdict">} A cluster that works, and was built in this run. */
function newClusterCaption(state) {
  const running = state.nodes.filter((node) => !isOut(node));
  const exposed = votersOf(state).filter(({ name }) => !running.some(({ master }) => master === name));
  if (exposed.length) {
    const lack = running.some(({ master }) => master)
      ? trn("The cluster is up, but {masters} has no replica.", "The cluster is up, but {masters} have no replica.", exposed.length, { masters: listed(exposed) })
      : tr("The cluster is up, but no master has a replica.");
    return { caption: joinSentences([lack, tr("If such a master fails, nobody can take over its slots.")]) };
  }
  if (votersOf(state).length < 3) return { caption: tr("The cluster is up, but it can't fail over. That takes a majority of the masters, so it needs at least three.") };
  const values = { servers: trn("{count} server", "{count} servers", state.nodes.length), members: membersOf(state) };
  return { caption: tr("cluster_state:ok. Introductions, slots and replicas have turned {servers} into one cluster of {members}.", values), verdict: "good" };
}

/** @type {(state: State) => string} Such as "3 masters and 3 replicas". */
function membersOf(state) {
  const replicas = state.nodes.filter((node) => node.master && !isOut(node)).length;
  return joinList([masterCount(votersOf(state).length), ...(replicas ? [replicaCount(replicas)] : [])]);
}

/** @type {(state: State, news: string, isNew: boolean) => Caption} A cluster in which nothing is failing or moving. */
function calmCaption(state, news, isNew) {
  const { client, nodes, result } = state;
  const afterNews = (/** @type {string} */ sentence) => ({ caption: joinSentences([news, sentence]) });
  const running = nodes.filter((node) => !isOut(node));
  if (!running.length || running.some(({ ok, slots, state: process }) => !ok && process === "running" && (slots || !client))) {
    return afterNews(isDown(state) ? tr("The whole cluster is down: no node reports cluster_state:ok.") : tr("Not every node reports cluster_state:ok, so some requests get CLUSTERDOWN."));
  }
  const spare = running.findLast((node) => node.role === "master" && !node.slots && node.state === "running" && state.peers?.[node.name]?.length !== 0);
  if (spare) return afterNews(tr("{node} is a master without slots, so it serves no keys. Redis never moves slots by itself.", { node: spare.name }));
  const isWriting = client && (client.stopped?.length ?? 0) < (client.hosts?.length ?? 1);
  if (isWriting && staleSlots(state)) return { about: WRITES, ...afterNews(tr("Part of the client's slot map is stale, until MOVED redirects correct it.")) };
  if (result?.text) return isNew && !news ? newClusterCaption(state) : { caption: news };
  if (result?.is_open) return news && !client?.failed ? { caption: news } : afterNews(tr("Once the lab has settled, it checks every acknowledged write."));
  if (isWriting) return { about: WRITES, ...afterNews(tr("The client hashes each key to a slot, and writes straight to that slot's master.")) };
  if (news) return { caption: news };
  if (isNew) return newClusterCaption(state);
  return { about: GOSSIP, caption: tr("A cluster of {members} serves all 16,384 slots. The nodes watch each other through gossip.", { members: membersOf(state) }) };
}

/** @type {(state: State) => Caption | null} What became of the prompt's latest command; null if there is nothing to say. */
function replyCaption({ redirect, cross_slot: crossSlot, served }) {
  if (crossSlot) return { about: REFUSALS, caption: tr("The keys of this {command} hash to different slots, so {node} replied CROSSSLOT.", crossSlot) };
  if (served) return { about: WRITES, caption: tr("The key {key} hashes to slot {slot}. {node} owns that slot, so it answers at once.", served) };
  if (!redirect) return null;
  const caption = redirect.code === "ASK"
    ? tr("{node} doesn't have {key}, and its slot is migrating. So it replied ASK: try {owner}, for this request only.", redirect)
    : tr("The key {key} hashes to slot {slot}. {node} doesn't own that slot, so it replied MOVED, with the address of {owner}.", redirect);
  return { about: REDIRECTS, caption };
}

/** @type {(state: State, history: History) => Caption} */
function situationOf(state, { past, isNew, isFailing }) {
  const { client, redirect, result } = state;
  const interruption = state.is_cli_resharding ? "" : interruptionCaption(state, past);
  const stranded = strandedCaption(state);
  const migration = joinSentences([migrationCaption(state, interruption), stranded]);
  const failure = failureCaption(state, past);
  if (failure) return { ...failure, caption: joinSentences([interruption, failure.caption]) };
  // A server can stay outside a working cluster for good, so it must not hide what happens inside.
  const formation = !isNew && migration ? "" : formationCaption(state, isNew);
  const reply = replyCaption(state);
  if (migration && !formation) return (redirect?.code === "ASK" && !interruption && !stranded && reply) || { caption: migration };
  const unreachable = votersOf(state).find(({ name }) => isCut(state.cuts, "client", name));
  if (unreachable && client && (client.hosts ?? ["client"]).includes("client")) {
    return { about: WRITES, caption: tr("The client is cut off from {master}, so writes to its slots fail until that link heals.", { master: unreachable.name }) };
  }
  const news = joinSentences(interruption ? [interruption, tr("No slot is open now.")] : [newsCaption(state, past), exposureCaption(state)]);
  const situation = formation ? { caption: formation } : reply ?? calmCaption(state, news, isNew);
  if (!isFailing || result?.text || (result?.is_open && !formation)) return situation;
  return { caption: joinSentences([situation.caption, client?.acknowledged ? tr("Some of the latest writes failed.") : tr("So far, every write has been refused.")]) };
}

/** @type {(state: State, history: History) => Caption} Whatever the situation, the verdict on the writes comes last. */
export function narrateCluster(state, history) {
  const situation = situationOf(state, history);
  const ending = verdictOf(state, situation.caption);
  // The reader has moved on to a command, so only a loss is still news.
  if (!ending || ((situation.about === REDIRECTS || situation.about === REFUSALS) && !state.result?.lost)) return situation;
  const isUneasy = failureCaption(state, history.past) || (history.isNew && !situation.verdict);
  return { ...ending, verdict: isUneasy && ending.verdict === "good" ? "" : ending.verdict };
}
