"""The claims that captions make, each as a pattern and a check against the view's lab.

`false_claims` runs every check whose pattern occurs in a caption. A sentence that names a node or
a number must match at least one pattern, so a new caption of that sort needs a check here. Other
sentences may be general explanations, except in `KINDS_WITHOUT_EXPLANATIONS`.
"""

import re
from collections import Counter
from functools import partial

from redislab.cluster.election import _is_data_too_old
from redislab.cluster.slots import key_slot
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.prompt.sessions import CliSessions
from redislab.worlds.base import CLIENT
from tests.views.application_claims import APPLICATION, ON_CALL
from tests.views.attached_claims import ATTACHED
from tests.views.change_claims import CHANGES
from tests.views.incident_claims import INCIDENT
from tests.views.lab_facts import Facts
from tests.views.lock_claims import LOCKS
from tests.views.resharding_claims import RESHARDING
from tests.views.two_level_claims import TWO_LEVEL

NODE = r"((?:redis|cache|sentinel|proxy|worker)-[\w-]+)"
COUNT = r"(\d[\d,]*)"
KINDS_WITHOUT_EXPLANATIONS = {"application", "on-call"}


def false_claims(view, caption, verdict, *, is_at_rest=False):
    """Return the parts of a view's current caption that are false, or that no check knows.

    In real time a lab has moved on since its last frame, so only one `is_at_rest` is checked.
    """
    facts = Facts(view)
    if not caption or not (is_at_rest or facts.is_current):
        return []
    kind = view.recording.kind
    claims = {**ANY, **ATTACHED, **CLAIMS.get(kind, {}), **CHANGES.get(kind, {})}
    problems, covered = [], set()
    for pattern, check in claims.items():
        for match in re.finditer(pattern.replace("@", NODE).replace("#", COUNT), caption):
            covered.update(range(*match.span()))
            if not check(facts, *map(number_or_text, match.groups())):
                problems.append(f"false: {match[0]}")
    problems += [
        f"no check for: {sentence[0].strip()}"
        for sentence in re.finditer(r".+?(?:[.?!](?= )|$)", caption, re.DOTALL)
        if (view.recording.kind in KINDS_WITHOUT_EXPLANATIONS or re.search(r"\d", sentence[0]))
        and covered.isdisjoint(range(*sentence.span()))
    ]
    if verdict == "good" and re.search(r"didn't survive|are gone|missing|no replica", caption):
        problems.append("bad news is shown as a success")
    if facts.lab and re.search(r"\breal (Redis|server|master|replica|process)", caption):
        problems.append("our server is called real")
    return problems


def number_or_text(text):
    return int(text.replace(",", "")) if text and re.fullmatch(COUNT, text) else text


def is_close(value, shown, tolerance=0.06):
    return abs(value - float(shown)) <= tolerance


def has_fault(facts, name, *, fault):
    return (fault, (name,)) in facts.lab.faults.active


ANY = {
    "@ is frozen": lambda f, name: f.state(name) == "paused",
    **{
        re.escape(row.caption).replace(r"\{node\}", "@"): partial(has_fault, fault=row.name)
        for row in FAULT_TYPES.values()
        if row.caption
    },
    "@ is killed": lambda f, name: f.state(name) == "killed",
    "@ is down(?! \\(ODOWN| and to elect)": lambda f, name: (
        f.state(name) != "running" or f.is_out(name)
    ),
    "@ (?:is silent|doesn't answer[.,])": lambda f, name: f.is_out(name),
    "(?:client|application) is cut off from @": lambda f, name: f.is_cut(CLIENT, name),
}

WRITES = {
    "(?:Writes failed for|Some writes failed, over) ([\\d.]+) s": lambda f, seconds: (
        (failed := f.episode_failures)
        and is_close(max(x.ended for x in failed) - min(x.sent for x in failed), seconds, 0.11)
    ),
    "[Nn]o write failed": lambda f: not f.episode_failures,
    "but one waited ([\\d.]+) s": lambda f, seconds: any(
        x.ended and is_close(x.ended - x.sent, seconds) for x in f.writes
    ),
    "no write failed or was lost": lambda f: not f.missing,
    "(?<!Another )(?<![\\d,])# acknowledged writes? w(?:as|ere) lost\\.": lambda f, count: (
        len(f.missing) == count
    ),
    "(?:Another # .*? )?which makes #": lambda f, more, total: (
        (more or 1) < total == len(f.missing)
    ),
    "At the last check, # acknowledged": lambda f, count: count <= len(f.writes),
    "Some of the latest writes failed": lambda f: (
        f.failed_since(f.shown_at - 1.01) or any(f.last_errors)
    ),
    "still waiting for its reply": lambda f: any(
        x.sent < f.shown_at - 0.99 and (x.ended or f.lab.now) >= f.shown_at for x in f.writes
    ),
    "# acknowledged writes? didn't survive": lambda f, count: len(f.missing) == count,
    "[Nn]o acknowledged write was lost|Every acknowledged write is still": lambda f: not f.missing,
}

CAUSES = {
    "# went to @ when @ was already": lambda f, count, old, new: (
        f.became_master(old) and count <= f.lost_around_promotion(new, after=True)
    ),
    "# hadn't reached @": lambda f, count, new: count <= f.lost_around_promotion(new, after=False),
    "# vanished when the master, @, restarted": lambda f, count, name: (
        count <= f.lost_before_restart(name)
    ),
    "# vanished when ([A-Z]+) was typed on @": lambda f, count, command, name: (
        0 < count <= f.lost_before_command(command, name)
    ),
    "# (?:went to a master that had|hadn't reached the replica)": lambda f, count: (
        count <= len(f.missing)
    ),
    "# went to a shard where": lambda f, count: count <= len(f.missing),
    "# can't be traced": lambda f, count: count <= len(f.missing),
}

SENTINEL = {
    **WRITES,
    **CAUSES,
    "@ is (?:the|the new|still the) master": lambda f, name: (
        f.is_master(name) and f.now.master_name == name
    ),
    "\\(epoch #\\)": lambda f, epoch: any(x.config_epoch >= epoch for x in f.sentinels),
    "(no|one|two) replicas? cop(?:y|ies)": lambda f, word: (
        len(f.copying(f.now.master_name)) == ["no", "one", "two"].index(word)
    ),
    "with # replicas?\\.": lambda f, count: f.has_copies(f.now.master_name, count),
    "no replica gets a copy": lambda f: not f.copying(f.now.master_name),
    "A client writes to it|client writes again": lambda f: (
        f.writes_to == f.now.master_name or all(each.ended is None for each in f.writes)
    ),
    "Writes fail\\.": lambda f: not f.is_master(f.writes_to),
    "has fewer keys than": lambda f: f.missing,
    "No Sentinel answers": lambda f: not f.sentinels and not f.unmonitoring,
    "^(.*) answers?, but no longer monitors?": lambda f, names: (
        re.findall(NODE, names) == f.unmonitoring
    ),
    "No other Sentinel answers": lambda f: not f.sentinels,
    "writes are refused with “(?:OOM |NOPERM )?(.*)”": lambda f, reply: any(
        reply in error for error in f.last_errors
    ),
    "last write timed out": lambda f: any("Timeout" in error for error in f.last_errors),
    "rules out ([^:]*): out of reach": lambda f, names: all(
        f.is_out(name) or any(name in cut for cut in f.lab.cuts) for name in re.findall(NODE, names)
    ),
    "rules out [^:]*: not in its list": lambda f: any(not x.replicas for x in f.sentinels),
    "rules out ([^:]*): replica-priority is 0": lambda f, names: all(
        f.servers[name].info["slave_priority"] == 0 for name in re.findall(NODE, names)
    ),
    "rules out ([^:]*): replication had stopped over # seconds": lambda f, names, seconds: all(
        f.servers[name].info["master_link_down_since_seconds"] > seconds
        for name in re.findall(NODE, names)
    ),
    "@ would accept @ now, but attempts are # seconds": lambda f, sentinel, name, seconds: (
        not (f.is_out(name) or f.is_cut(sentinel, name))
        and f.servers[name].info.get("slave_priority") != 0
        and 500 * seconds == f.now.sentinel(sentinel).failover_timeout_ms
    ),
    "No server answers": lambda f: not f.servers,
    "Each Sentinel keeps pinging": lambda f: len(f.sentinels) == len(f.lab.sentinels),
    "(?:Only|watched by) # of the # Sentinels": lambda f, count, total: (
        (count, total)
        == (sum(x.master == f.now.master_name for x in f.sentinels), len(f.lab.sentinels))
    ),
    "# seconds? of silence": lambda f, count: (
        f.lab.scenario().setup["down_after_ms"] == 1000 * count
        and any(each.s_down for each in f.sentinels)
    ),
    "ask each other": lambda f: f.can_agree or len({x.master for x in f.sentinels}) > 1,
    "quorum agrees that": lambda f: any(x.o_down for x in f.sentinels),
    "@ looks down .SDOWN. to at least # of #": lambda f, name, count, total: (
        (down := [x for x in f.sentinels if x.s_down and x.master == name])
        and count == min(len(down), down[0].quorum)
        and total == len(f.lab.sentinels)
    ),
    "because the quorum is #": lambda f, count: f.sentinels[0].quorum == count,
    "@ (?:asks for votes|has started a)": lambda f, name: f.now.sentinel(name).failover,
    "@ (?:has won the vote|leads the failover)": lambda f, name: (
        f.now.sentinel(name).failover and f.has_logged(name, "+elected-leader")
    ),
    "takes # Sentinels to agree .*? and @ can count on only #": lambda f, quorum, name, count: (
        len(f.witnesses(name)) == count < quorum == f.now.sentinel(name).quorum
    ),
    "votes of # of the # Sentinels, and @ can count on only #": lambda f, votes, total, name, n: (
        len(f.peers(name)) == n < votes and total == len(f.lab.sentinels)
    ),
    "@ stays the master": lambda f, name: name == f.now.master_name and not f.is_out(name),
    "@ didn't get enough votes": lambda f, name: f.has_logged(name, "-failover-abort-not-elected"),
    "@ found no replica": lambda f, name: f.has_logged(name, "-failover-abort-no-good-slave"),
    "@ couldn't promote": lambda f, name: f.has_logged(name, "-failover-abort-slave-timeout"),
    "@ has chosen @ but can't reach it": lambda f, a, b: f.is_out(b) or f.is_cut(a, b),
    "@ was interrupted": lambda f, name: f.has_logged(name, "+try-failover"),
    "@ doesn't answer PING": lambda f, name: (
        f.is_out(name) or any(f.is_cut(name, each.name) for each in f.sentinels)
    ),
    "(?:@ is cut off from|cut between @ and some of) the Sentinels": lambda f, a, b: any(
        f.is_cut(a or b, each.name) for each in f.sentinels
    ),
    "[Tt]here are two masters": lambda f: len(f.now.masters) > 1,
    "Sentinels (?:report|name|have chosen|that chose) @": lambda f, name: f.now.master_name == name,
    "doesn't act as one": lambda f: not f.is_master(f.now.master_name),
    "@ (?:thinks it's a master|accepts now)": lambda f, name: f.is_master(name),
    "@ (?:still says|doesn't know about .*? keeps saying) OK": lambda f, name: f.writes_to == name,
    "network has healed": lambda f: not f.lab.cuts and f.has_logged("", "heal"),
    "@ is a replica now": lambda f, name: f.servers[name].role == "slave" and f.became_master(name),
}


def is_too_old(f, replica):
    """Ask the replica's own election code."""
    return _is_data_too_old(f.lab._world.running(replica).membership)


CLUSTER = {
    **WRITES,
    **CAUSES,
    "(?:Only #|None) of the # masters? (?:is|are) running": lambda f, count, total: (
        len(f.owners) == (count or 0) <= total / 2
    ),
    "cluster stays down|CLUSTERDOWN": lambda f: not f.now.ok,
    "cluster is up|^cluster_state:ok": lambda f: f.now.ok,
    "No master can reach a majority of the #": lambda f, total: all(
        sum(not f.is_cut(a, b) for b in f.owners) <= total / 2 for a in f.owners
    ),
    "@ (?:doesn't answer, and )?ha(?:s|ve) no (?:working )?replica": lambda f, name: (
        not f.replicas_of(name)
    ),
    "unserved until @ is back": lambda f, name: f.is_out(name),
    "@ won't run for election, because \\w+ (data|cluster)": lambda f, name, reason: (
        is_too_old(f, name) if reason == "data" else "nofailover" in f.members[name].flags
    ),
    "@ doesn't know @, so": lambda f, a, b: (
        not any(each.node.name == a and b in each.sights for each in f.now.members)
    ),
    "clients of @ can't write": lambda f, name: f.is_out(name) and not f.replicas_of(name),
    "every write has been refused": lambda f: (
        f.refused and not any(x.acknowledged and x.ended < f.shown_at for x in f.writes)
    ),
    "@ restarted after it": lambda f, name: f.has_logged(name, "kill"),
    "(?:marked @|@ answers, but is still marked) as FAIL": lambda f, a, b: f.flagged(
        a or b, "fail"
    ),
    "@ is suspected": lambda f, name: f.flagged(name, "fail?"),
    "(?:needs|votes of|takes|hears that) # of the # masters?": lambda f, votes, total: (
        votes == total // 2 + 1 and total >= len(f.owners)
    ),
    "Each of the # servers knows only itself": lambda f, count: (
        [len(each.sights) for each in f.now.members] == [1] * count
    ),
    "# nodes still know no other node": lambda f, count: (
        [
            sum("handshake" not in x.flags for x in each.sights.values()) for each in f.now.members
        ].count(1)
        == count
    ),
    "@ still knows? no other node": lambda f, name: (
        not any(
            name in each.sights
            and "handshake" not in each.sights[name].flags
            and each.node.name != name
            for each in f.now.members
        )
    ),
    "leaves # nodes? with nothing to do": lambda f, count: (
        count == sum(f.is_master(name) and name not in f.owners for name in f.members)
    ),
    "@ doesn't answer, but it's only a replica": lambda f, name: (
        name not in {owner for *_, owner in f.now.slot_ranges()}
    ),
    "@ is back as a (replica|master)": lambda f, name, role: (
        bool(f.members[name].master) == (role == "replica")
    ),
    "The key (.*) hashes to slot #": lambda _, key, slot: key_slot(str(key).encode()) == slot,
    "slot #\\. @ doesn't own that slot, .* address of @": lambda f, slot, asked, owner: (
        f.now.owner(slot) == owner != asked
    ),
    "@ doesn't have (.*), and its slot is migrating.* ASK: try @": lambda f, source, key, target: (
        (key_slot(str(key).encode()), source, target) in f.now.migrations()
    ),
    "@ now holds .*, while @ still serves": lambda f, target, source: any(
        move[1:] == (source, target) for move in f.now.migrations()
    ),
    "@ now holds .*, but @ owns slot #": lambda f, target, source, slot: (
        (slot, source, target) in f.now.migrations()
    ),
    "so @ replied CROSSSLOT": lambda f, name: any(
        each.node == name and "CROSSSLOT" in (each.reply or "")
        for each in CliSessions.of(f.lab).entries[-1:]
    ),
    "@ runs for election": lambda f, name: f.has_logged(name, "election"),
    "@ has replaced": lambda f, name: f.has_logged(name, "elected"),
    "only @ has will be lost": lambda f, name: f.is_master(name) and name not in f.owners,
    "@ is cut off from the other masters": lambda f, name: all(
        f.is_cut(name, other) for other in f.owners - {name}
    ),
    "@ can't reach its replica @": lambda f, a, b: f.is_cut(a, b) and b in f.replicas_of(a),
    "but @ gets no copy": lambda f, name: f.is_cut(name, f.members[name].master),
    **RESHARDING,
    "Slot # is migrating from @ to @": lambda f, *move: move in f.now.migrations(),
    "@ serves the keys that it still has": lambda f, name: name in f.owners,
    "# slots? ha(?:s|ve) no owner": lambda f, count: (
        count == 16384 - sum(last - first + 1 for first, last, _ in f.now.slot_ranges())
    ),
    "slot map is stale": lambda f: f.stale_slots,
    "slot map is up to date": lambda f: not f.stale_slots,
    "cluster of # masters?(?: and # replicas?)?": lambda f, masters, replicas: (
        len(f.owners) == masters
        and sum(bool(own.master) for own in f.members.values()) == (replicas or 0)
    ),
    "into one cluster": lambda f: all(f.replicas_of(name) for name in f.owners),
    "serves all 16,384 slots": lambda f: f.now.ok,
    "# redirects?": lambda f, count: (
        count == sum(x.redirects.moved + x.redirects.asked for x in f.lab.writers)
    ),
}

DATA_LOSS = {  # tests/views/topologies/test_data_loss.py checks the numbers
    "were lost: @ restarted without at least # keys?": lambda f, name, _: (
        sum((each.node, each.kind) == (name, "start") for each in f.lab.events) > 1
    ),
    "were lost: @ took over without (?:at least # keys?|the latest)": lambda f, *_: any(
        "MASTER MODE enabled" in f.lab.log(each) for each in f.lab.nodes
    ),
}

REPLICATION = {
    **DATA_LOSS,
    "No master answers": lambda f: not any(map(f.is_master, f.lab.nodes)) or not f.now.master,
    "@ answers each write at once, and streams it to #": lambda f, name, count: (
        f.is_master(name) and f.has_copies(name, count)
    ),
    "@ is the master, and has no replicas": lambda f, name: not f.copying(name),
    "@ and @ are independent masters": lambda f, a, b: f.is_master(a) and f.is_master(b),
    "@ is cut off, but": lambda f, name: f.is_cut(name, f.now.follower(name).master),
    "@ (?:has lost its connection|is trying to reconnect)": lambda f, name: (
        name not in f.copying(f.now.follower(name).master) or f.is_out(f.now.follower(name).master)
    ),
    "@ can't sync": lambda f, name: f.now.follower(name).link == "down",
    "@ can't sync, because it follows (\\S+), and no server": lambda f, name, address: (
        f.now.follower(name).master == address and address not in f.lab.nodes
    ),
    "@ can't sync, because it follows itself": lambda f, name: f.now.follower(name).master == name,
    "its master, @, doesn't answer": lambda f, name: f.is_out(name),
    "@ can't sync, because @ (rejects|requires|denies)": lambda f, name, master, verb: (
        f.now.follower(name).master == master
        and {"rejects": "Unable to AUTH", "requires": "NOAUTH", "denies": "NOPERM"}[verb]
        in "".join(f.lab.log(name).splitlines()[-12:])
    ),
    "@ is a replica that has no link": lambda f, name: f.now.follower(name).link == "down",
    "@ is disconnected": lambda f, name: name not in f.copying(f.now.master),
    "@ is getting a full resync": lambda f, name: f.now.follower(name).syncing,
    "@ (?:has caught up|can be reached again)": lambda f, name: (
        name in f.copying(f.now.follower(name).master)
    ),
    "Every write reaches @": lambda f, name: any(name in each for each in f.lab.delays),
    "It was up to [\\d.,]+ \\w+ behind": lambda f: f.now.node(f.now.master).info[
        "master_repl_offset"
    ],
    "fits in the # KiB backlog": lambda f, size: (
        f.now.node(f.now.master).info["repl_backlog_size"] == 1024 * size
    ),
    "fits in the # MiB backlog": lambda f, size: (
        f.now.node(f.now.master).info["repl_backlog_size"] == 1024**2 * size
    ),
}


def missing_by_hand(f):
    """Ask the client's server for every write; None unless it answers, in a run as a master."""
    writer = f.watch.incident and f.watch.incident.writer
    if not writer or f.is_out(writer.address):
        return None
    if f.watch.in_incident and not f.is_master(writer.address):
        return None
    return None if f.servers[writer.address].info["loading"] else len(writer.missing())


BY_HAND = {
    "^": lambda f: f.view.recorder.last.state["missing"] == missing_by_hand(f),
    "# (?:went to @|hadn't reached|vanished when|can't be traced)": lambda f, count, node: (
        count <= sum(node in {None, x.node} for x in f.watch.incident.writer.missing())
    ),
    "couldn't write for ([\\d.]+) s, and got # errors": lambda f, seconds, errors: (
        is_close(f.watch.runs[-1].downtime, seconds)
        and len(f.watch.incident.writer.failed) == errors
    ),
    "# acknowledged writes? (?:is|are) missing": lambda f, count: missing_by_hand(f) == count,
    "No acknowledged write was lost|a win|You win": lambda f: missing_by_hand(f) == 0,
    "a win|You win": lambda f: len(f.watch.incident.masters) == 1,
    "You win: run 1 took": lambda f: f.watch.runs[-1].downtime < f.watch.runs[0].downtime,
    "because run 1 took only": lambda f: f.watch.runs[-1].downtime >= f.watch.runs[0].downtime,
    "@ is a master": lambda f, name: f.is_master(name),
    "((?:redis-\\d+(?:, | and )?)+) are masters": lambda f, names: (
        set(re.findall(NODE, names))
        == set(filter(f.is_master, f.servers)) - {f.watch.incident.writer.address}
    ),
    "ended with # masters: (.*?)\\. Only @": lambda f, count, sizes, name: (
        len(f.watch.incident.masters) == count > 1
        and re.findall(NODE, sizes) == list(f.watch.incident.masters)
        and name == f.watch.runs[-1].heir
    ),
    "@ with # keys?": lambda f, name, keys: f.watch.incident.masters[name] == keys,
    "last write failed with “(.*)”": lambda f, error: (
        f.watch.incident.writer.failed[-1].error == error
    ),
    "@ is still a replica": lambda f, name: f.servers[name].role == "slave",
    "Replicas that follow @: # of #": lambda f, name, count, total: (
        (count, total) == (sum(x.master == name for x in f.now.followers), len(f.now.followers))
    ),
    "client writes to @": lambda f, name: f.watch.incident.writer.address == name,
    "Writes succeed again after": lambda f: (
        f.watch.incident.writer.acknowledged[-1].ended
        > max((each.ended for each in f.watch.incident.writer.failed), default=0)
    ),
    "No server is running": lambda f: not f.servers,
}

PROXY = {
    **WRITES,
    **CAUSES,
    "@ (?:hashes each key to pick|sends each request to a random) one of #": lambda f, _, count: (
        len(f.lab.shards) == count
    ),
    "Each proxy .*? one of #": lambda f, count: len(f.lab.shards) == count,
    "((?:[\\w-]+, )*[\\w-]+ and [\\w-]+) are (down|frozen)": lambda f, names, word: all(
        f.state(name) != "running" and (f.state(name) == "paused") == (word == "frozen")
        for name in re.findall(NODE, names)
    ),
    "No shard is left": lambda f: all(f.state(each.name) != "running" for each in f.lab.shards),
    "serves # clients? over # connections?": lambda f, clients, count: (
        clients == f.now.proxies[0].clients
        and count == sum(each.connections for each in f.now.proxies[0].servers)
    ),
    "@ can't reach (\\S+),": lambda f, name, _: any(name in each for each in f.lab.cuts),
    "@ has ejected ([\\w-]+)": lambda f, _, shard: shard in getattr(f.now, "ring", f.now).ejected,
    "@ is up, but": lambda f, name: f.state(name) == "running" and name in f.now.ejected,
    "@ is back on the ring": lambda f, name: name not in f.now.ejected,
    "@ was (added|removed)": lambda f, name, change: (
        (name in [each.name for each in f.lab.shards]) == (change == "added")
    ),
    "A read of such a key misses": lambda f: f.lab.loads,
    "(?:@ (?:holds|has the virtual IP|has taken over)|from @\\. When its timer)": lambda f, a, b: (
        (a or b) in f.lab.holders
    ),
    "@ and @ can't hear each other": lambda f, a, b: {a, b} <= {*f.lab.holders},
    "No proxy has the virtual IP|given up the virtual IP": lambda f: not f.lab.holders,
    "@ is the new master of ([\\w-]+)": lambda f, name, shard: f.lab.master(shard).name == name,
    "@ still acts as a master": lambda f, name: f.is_master(name),
    "writes to @, but the Sentinels have promoted @": lambda f, *names: all(
        map(f.is_master, names)
    ),
    "Sentinels confer about ([\\w-]+)": lambda f, shard: any(
        each.s_down or each.failover for each in f.now.shard(shard).group.sentinels
    ),
    "votes of # of the # Sentinels, and too few": lambda f, votes, total: (
        total == len(f.lab.sentinels) and all(len(f.peers(x.name)) < votes for x in f.sentinels)
    ),
    "attempt of @ has failed": lambda f, name: any(
        each.node == name and each.kind.startswith("-failover-abort") for each in f.lab.events
    ),
    "No Sentinel answers": lambda f: not f.sentinels,
    "Every shard has a master": lambda f: all(each.master.up for each in f.now.shards),
}

SERVER = {
    **DATA_LOSS,
    "@ holds # keys?": lambda f, name, count: f.had_keys(name, count),
    "@ is healthy, but no request": lambda f, name: f.is_cut(CLIENT, name) and not f.is_out(name),
    "about # bytes? per key": lambda f, size: 0 < size <= f.now.node.info["used_memory_peak"],
}

PARTITION = {
    "# Sentinels, quorum #": lambda f, count, quorum: (
        (count, quorum) == (len(f.lab.sentinels), f.watch.rules.quorum)
    ),
    "network is healed": lambda f: not f.lab.cuts,
    "network is cut": lambda f: f.lab.cuts,
    "@ (?:is still the master|has replaced)": lambda f, name: f.now.master_name == name,
    "(?:promoted @|@ stays a master)": lambda f, a, b: f.is_master(a or b),
    "has # of # Sentinels": lambda f, count, total: (
        total == len(f.lab.sentinels)
        and any(len(f.peers(each.name)) == count for each in f.sentinels)
    ),
    "(?:no reply from|lost sight of) @": lambda f, name: any(name in each for each in f.lab.cuts),
}

RING = {
    "The ring moves ([\\d.]+)%": lambda f, share: is_close(
        100 * f.view.steps[-1].ring_moved / f.view.steps[-1].keys, share
    ),
    "Modulo moves ([\\d.]+)%": lambda f, share: is_close(
        100 * f.view.steps[-1].modulo_moved / f.view.steps[-1].keys, share
    ),
    "The busiest node, .*, has ([\\d.]+)%": lambda f, share: is_close(
        100 * max(Counter(map(f.view.ring.owner, f.view._sample)).values()) / len(f.view._sample),
        share,
    ),
    "now has # points?": lambda f, count: f.view.ring.points_per_weight == count,
    "now has a weight of #": lambda f, weight: weight in f.view.ring.weights.values(),
    "belongs to (.*)\\. Modulo puts it on (.*)\\.": lambda f, on_ring, by_modulo: (
        [str(on_ring), str(by_modulo)]
        == [each.owner(f.view._lookup_key) for each in (f.view.ring, f.view.modulo)]
    ),
}

GOSSIP = {
    "every running node to hear about (n\\d+)": lambda f, name: "." not in f.gossip_letters(name),
    "All # nodes know each other": lambda f, count: len(f.view.bus.nodes) == count,
    "hasn't heard about for ([\\d.]+) (m?s)": lambda f, time, unit: is_close(
        f.view.bus.timeout / 2 * (1000 if unit == "ms" else 1), time
    ),
    "unanswered for ([\\d.]+) (m?s)": lambda f, time, unit: is_close(
        f.view.bus.timeout * (1000 if unit == "ms" else 1), time
    ),
    "(n\\d+) (?:is|are) frozen": lambda f, name: f.is_silent(name),
    "# of # nodes knows? about (n\\d+)": lambda f, count, total, name: (
        f.gossip_letters(name).count(".") == total - count
    ),
    "no PONG suspect (n\\d+)": lambda f, name: "s" in f.gossip_letters(name),
    "# of # nodes ha\\w+ marked (n\\d+)": lambda f, count, _, name: (
        f.gossip_letters(name).count("x") == count
    ),
}

STEPPER = {
    "The database has a price of (\\S+),": lambda f, price: f.view.stepper.stored == price,
    "writes (\\S+) to the database": lambda f, price: f.view.stepper.stored == price,
    "The cache says (.*) and the database (\\S+),": lambda f, cached, stored: (
        f.view.stepper.cached().value[:40] == str(cached) != stored == f.view.stepper.stored
    ),
    "The cache agrees": lambda f: f.view.stepper.cached().value == f.view.stepper.stored,
    "(?:caches|finds) (\\S+)(?:\\.| in the cache)": lambda f, value: (
        f.view.stepper.cached().value == value
    ),
    "gets (\\S+) from the database": lambda f, value: any(
        step.arguments[0] == "read" and step.result and step.result[0] == value
        for request in f.view.stepper.latest.values()
        for step in request.steps
    ),
    "so (\\S+) isn't cached": lambda f, _: "lease" in f.view.script.init_args["strategy"],
    "which makes # stale reads": lambda f, count: (
        count == sum(bool(x.stale) for x in f.view.stepper.app.requests)
    ),
    "The cache is empty, so": lambda f: f.view.stepper.cached().value is None,
    "gets \\S+, a stale read": lambda f: any(x.stale for x in f.view.stepper.latest.values()),
    "Press “(.*)” under Explore": lambda f, label: (
        label.lower() in f.view.panel and label.lower() not in f.view.featured
    ),
    "^A read returned .*": lambda f: f.view.interleaving.summary.startswith("A read returned"),
}

MEASUREMENTS = {
    "# of # reads? from @": lambda f, stale, reads, name: (
        (stale, reads, name)
        == (f.view.runs[-1].reads.stale, f.view.runs[-1].reads.reads, f.view.replica.name)
    ),
    "median stale value": lambda f: f.view.runs[-1].reads.stale,
    "came back with # of its #": lambda f, recovered, acknowledged: (
        (recovered, acknowledged) == (f.view.plug.recovered, f.view.plug.acknowledged)
    ),
    "# acknowledged writes? didn't survive": lambda f, count: f.view.plug.lost == count,
    "^Run # ": lambda f, number: len(f.view.runs.totals) == number,
    "Median latency is ([\\d.,]+) (µs|ms|s)": lambda f, time, unit: is_close(
        f.view.runs.totals[-1].p50_ms
        / (float(str(time).replace(",", "")) * {"µs": 0.001, "ms": 1, "s": 1000}[unit]),
        1,
    ),
}

EVICTION = {
    "pushes out another one": lambda f: f.now.node.info["evicted_keys"],
    "Nothing has been evicted": lambda f: not f.now.node.info["evicted_keys"],
    "(?:Memory is full and) ([a-z-]+)": lambda f, name: f.now.node.info["maxmemory_policy"] == name,
    "reads # other keys": lambda f, count: 0 < f.view._scan_end - f.view._scanned <= count,
    "hit rate (?:fell from|was) #%.*? #%": lambda f, before, lowest: (
        f.view._scanned and before >= lowest
    ),
}

CACHE_SIZE = {
    "Requests: #\\. Distinct keys: #": lambda f, requests, keys: (
        (requests, keys) == (len(f.trace), len(set(f.trace)))
    ),
    "starting with (.*?)\\.(?: |$)": lambda f, keys: (
        re.findall(r"['\"](.*?)['\"]", keys) == [*dict.fromkeys(f.trace)][:3]
    ),
}

SPACETIME = {
    "At ([\\d.]+) s, (\\S+) → (\\S+): .* \\((?:.*, )?(never arrived|arrived after)": (
        lambda f, time, source, target, fate: any(
            (each.source, each.target, each.delivered is None) == (source, target, "never" in fate)
            and is_close(each.sent, time, 0.0006)
            for each in f.lab.journal.messages
        )
    ),
    "At ([\\d.]+) s: @: (\\w+)": lambda f, time, name, kind: any(
        (each.node, each.kind) == (name, kind) and is_close(each.time, time, 0.0006)
        for each in f.lab.events
    ),
}

STATES = {
    "At ([\\d.]+) s: ": lambda f, time: any(
        is_close(moment, time, 0.0001)
        for each in f.lab.journal.messages
        for moment in (each.sent, each.delivered or 0)
    ),
    "→ (\\w+)\\.": lambda f, state: (state.lower() == "connected") == f.view.is_in_sync,
    "Trigger: .*?\\((.*)\\)": lambda f, text: any(
        all(word.encode() in each.data for word in text.split()) for each in f.lab.journal.messages
    ),
}


def rates_of(facts):
    return [frame.state["rate"] for frame in facts.view.recording.frames]


CLAIMS = {
    "failover": SENTINEL,
    "sentinel": SENTINEL,
    "cluster": CLUSTER,
    "replication": REPLICATION,
    "backlog": REPLICATION,
    "byhand": BY_HAND,
    "proxy": PROXY,
    "server": SERVER,
    "partition": PARTITION,
    "locks": LOCKS,
    "two-level": TWO_LEVEL,
    "eviction": EVICTION,
    "application": APPLICATION,
    "on-call": ON_CALL,
    "incident": INCIDENT,
    "cache-size": CACHE_SIZE,
    "spacetime": SPACETIME,
    "states": STATES,
    "wire": {
        "The client sends.*": lambda f: f.view.recorder.last.state["side"] == "request",
        "The server replies": lambda f: f.view.recorder.last.state["side"] == "reply",
        "the key takes # bytes": lambda f, size: (
            f.lab.client().memory_usage(f.view.recorder.last.state["label"]) == size
        ),
    },
    "rates": {
        "(?:prints|handles) # requests per second(?:, #%)?": lambda f, rate, share: (
            rates_of(f)[-1] == rate
            and is_close(
                100 * rates_of(f)[-1] / rates_of(f)[0], 100 if share is None else share, 0.51
            )
        ),
    },
    "logins": {
        "keeps being refused": lambda f: "Unable to AUTH" in f.lab.log("redis-2"),
        "report no error": lambda f: all(each.kind != "+sdown" for each in f.lab.log_events()),
    },
    "ring": RING,
    "gossip": GOSSIP,
    "sequence": STEPPER,
    "stale": MEASUREMENTS,
    "durability": MEASUREMENTS,
    "benchmark": MEASUREMENTS,
}
