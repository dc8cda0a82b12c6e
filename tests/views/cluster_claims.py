"""The claims of the views of Cluster, gossip, the ring and the proxy."""

import re
from collections import Counter
from math import inf

from redislab.cluster.election import _is_data_too_old
from redislab.cluster.slots import key_slot
from redislab.labs.prompt.sessions import CliSessions
from tests.views.resharding_claims import RESHARDING, is_open_between
from tests.views.write_claims import CAUSES, NODE, WRITES, is_close


def is_too_old(f, replica):
    """Ask the replica's own election code."""
    return _is_data_too_old(f.lab._world.running(replica).membership)


def is_cluster_size(f, total):
    """Whether some node's CLUSTER NODES lists this many masters with slots, as cluster_size does.

    CLUSTER INFO itself lags for two seconds after a start. Separate clusters have no common size.
    """
    if not f.members or not f.now.fully_meshed:
        return total >= len(f.owners)
    return total in {sum(bool(x.slots) for x in each.sights.values()) for each in f.now.members}


def came_up_too_late(f):
    """Whether a node's state turned ok after the last frame, while the check's own queries ran."""
    shown = f.view.recorder.last.time
    lines = (line for name in f.lab.nodes for line in f.lab.backend.log_lines(name))
    return any(x.time > shown and "Cluster state changed: ok" in x.text for x in lines)


def is_last_of_shard(f, name):
    """Whether a master is down without a replica, and the others still list its slots."""
    lines = [each.sights[name] for each in f.now.members if name in each.sights]
    return f.is_out(name) and not f.replicas_of(name) and (not lines or any(x.slots for x in lines))


def ring_of(f):
    """Return the snapshot of a ring, or of the ring in a stack."""
    return getattr(f.now, "ring", f.now)


def emptied_proxies(f):
    """Return the names of the proxies that have ejected every shard."""
    return set.intersection(*({*shard.ejected} for shard in ring_of(f).shards))


def percent_moved(f, scheme):
    """Count the keys that have another owner than in a second run without the last step."""
    script = {"made": f.view.script.init_args, "steps": f.view.script.steps[:-1]}
    views = type(f.view).from_script(script, inf), f.view
    before, after = (getattr(each, scheme) for each in views)
    keys = f.view._sample
    return 100 * sum(before.owner(key) != after.owner(key) for key in keys) / len(keys)


def names_in(text, pattern=NODE):
    return re.findall(pattern, text)


def opinions(f, name, table):
    """For each other running node of the gossip model, whether a node is in one of its tables."""
    about, bus = f.view.names.index(name), f.view.bus
    nodes = [x for x in bus.nodes if x.number != about and x.number not in bus.silent]
    return [x.knows[about] if table == "knows" else about in getattr(x, table) for x in nodes]


CLUSTER = {
    **WRITES,
    **CAUSES,
    "(?:Only #|None) of the # masters? (?:is|are) running": lambda f, count, total: (
        len(f.owners) == (count or 0) <= total / 2 and is_cluster_size(f, total)
    ),
    "cluster stays down|CLUSTERDOWN": lambda f: not f.now.ok or came_up_too_late(f),
    "whole cluster is down": lambda f: not any(x.ok for x in f.now.members) or came_up_too_late(f),
    "Slot # is open only on @": lambda f, slot, name: (
        [name] == [x.name for x in f.members.values() if slot in dict((*x.migrating, *x.importing))]
    ),
    "can't reach (.*?), because it's on @, while @ owns": lambda f, key, holder, owner: (
        f.now.owner(key_slot(str(key).encode())) == owner != holder
    ),
    "cluster is up|^cluster_state:ok": lambda f: f.now.ok,
    "No master can reach a majority of the #": lambda f, total: (
        is_cluster_size(f, total)
        and all(sum(not f.is_cut(a, b) for b in f.owners) <= total / 2 for a in f.owners)
    ),
    "@ doesn't answer, .*? its shard has no node left": is_last_of_shard,
    "The shards? of ([^.]*) ha(?:s|ve) no node left": lambda f, names: all(
        is_last_of_shard(f, name) for name in names_in(names)
    ),
    "No master has a working replica": lambda f: not any(map(f.replicas_of, f.owners)),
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
    "@ restarted after it": lambda f, name: f.has_logged(name, "kill") and is_too_old(f, name),
    "(?:marked @|@ answers, but is still marked) as FAIL": lambda f, a, b: f.flagged(
        a or b, "fail"
    ),
    "@ is suspected": lambda f, name: f.flagged(name, "fail?"),
    "@ is suspected \\(PFAIL\\) by #": lambda f, name, count: (
        len(f.flagged(name, "fail?")) == count
    ),
    "(?:needs|votes of|takes|hears that) # of the # masters?": lambda f, votes, total: (
        votes == total // 2 + 1 and is_cluster_size(f, total)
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
    "slot #\\. @ owns that slot": lambda f, slot, name: f.now.owner(slot) == name,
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
    "Slot # is migrating from @ to @": is_open_between,
    "@ serves the keys that it still has": lambda f, name: name in f.owners,
    "# slots? ha(?:s|ve) no owner": lambda f, count: (
        count == 16384 - sum(last - first + 1 for first, last, _ in f.now.slot_ranges())
    ),
    "slot map is stale": lambda f: f.stale_slots,
    "slot map is up to date": lambda f: not f.stale_slots,
    "cluster of # masters?(?: and # replicas?)?": lambda f, masters, replicas: (
        len(f.owners) == masters
        and is_cluster_size(f, masters)
        and sum(bool(own.master) for own in f.members.values()) == (replicas or 0)
    ),
    "into one cluster": lambda f: all(f.replicas_of(name) for name in f.owners),
    "serves all 16,384 slots": lambda f: f.now.ok,
    "# redirects?": lambda f, count: (
        count == sum(x.redirects.moved + x.redirects.asked for x in f.lab.writers)
    ),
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
    "No shard has a working master": lambda f: not any(x.master.up for x in f.now.shards),
    "The change to distribution=(\\w+)": lambda f, name: f.lab.pool.distribution == name,
    "No shard is left": lambda f: all(f.state(each.name) != "running" for each in f.lab.shards),
    "serves # clients? over # connections?": lambda f, clients, count: (
        clients == f.now.proxies[0].clients
        and count == sum(each.connections for each in f.now.proxies[0].servers)
    ),
    "@ can't reach (\\S+),": lambda f, name, _: any(name in each for each in f.lab.cuts),
    "@ has ejected (?!every)([\\w-]+)": lambda f, _, shard: shard in ring_of(f).ejected,
    "@ has ejected every shard": lambda f, name: name in emptied_proxies(f),
    "Every shard is ejected": lambda f: len(emptied_proxies(f)) == len(f.lab.proxies),
    "keys go to the other shards": lambda f: not emptied_proxies(f),
    "@ is up, but": lambda f, name: f.state(name) == "running" and name in f.now.ejected,
    "@ is \\w+ but still on the ring": lambda f, name: (
        not any(
            shard == name and start <= f.shown_at < end for shard, start, end in f.lab.ejections
        )
    ),
    "@ is back on the ring": lambda f, name: name not in f.now.ejected,
    "@ is running again": lambda f, name: f.state(name) == "running",
    "where (\\S+) is still .*? The last SET went to @": lambda f, key, name: any(
        each.target == name and b"SET" in each.data.upper() and str(key).encode() in each.data
        for each in f.lab.journal.messages
    ),
    "@ was (added|removed)": lambda f, name, change: (
        (name in [each.name for each in f.lab.shards]) == (change == "added")
    ),
    "A read of such a key misses": lambda f: f.lab.loads,
    "(?:@ (?:holds|has the virtual IP|has taken over)|from @\\. When its timer)": lambda f, a, b: (
        (a or b) in f.lab.holders
    ),
    "@ and @ can't hear each other": lambda f, a, b: {a, b} <= {*f.lab.holders} and f.is_cut(a, b),
    "@ and @ each claim the virtual IP": lambda f, a, b: {a, b} <= {*f.lab.holders},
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
        total
        in (
            {x.others + 1 for each in f.groups for x in each.sentinels if x.up}
            or {len(f.lab.sentinels)}
        )
        and all(len(f.peers(x.name)) < votes for x in f.sentinels)
    ),
    "attempt of @ has failed": lambda f, name: any(
        each.node == name and each.kind.startswith("-failover-abort") for each in f.lab.events
    ),
    "No Sentinel answers": lambda f: not f.sentinels,
    "Every shard has a master": lambda f: all(each.master.up for each in f.now.shards),
}

RING = {
    "The ring moves ([\\d.]+)%": lambda f, share: is_close(percent_moved(f, "ring"), share),
    "Modulo moves ([\\d.]+)%": lambda f, share: is_close(percent_moved(f, "modulo"), share),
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
    "has grown to # nodes": lambda f, count: len(f.view.bus.nodes) == count,
    "which takes # connections": lambda f, count: (
        sum(sum(node.knows) - 1 for node in f.view.bus.nodes) == count
    ),
    "every running node to hear about (n\\d+)": lambda f, name: all(opinions(f, name, "knows")),
    "All # nodes know each other": lambda f, count: len(f.view.bus.nodes) == count,
    "hasn't heard about for ([\\d.]+) (m?s)": lambda f, time, unit: is_close(
        f.view.bus.timeout / 2 * (1000 if unit == "ms" else 1), time
    ),
    "unanswered for ([\\d.]+) (m?s)": lambda f, time, unit: is_close(
        f.view.bus.timeout * (1000 if unit == "ms" else 1), time
    ),
    "^([^.]*) (?:is|are) frozen": lambda f, names: (
        {*names_in(names, r"n\d+")} == {*filter(f.is_silent, f.view.names)}
    ),
    "A majority agreed about ([^.]*), so FAIL": lambda f, names: (
        names_in(names, r"n\d+") == [x for x in f.view.names if any(opinions(f, x, "failed"))]
    ),
    "No running node suspects ([^.]*) yet": lambda f, names: (
        not any(
            any(opinions(f, name, table))
            for name in names_in(names, r"n\d+")
            for table in ("suspects", "failed")
        )
    ),
    "# of # nodes knows? about (n\\d+)": lambda f, count, total, name: (
        sorted(opinions(f, name, "knows")) == [False] * (total - count) + [True] * count
    ),
    "no PONG suspect (n\\d+)": lambda f, name: any(opinions(f, name, "suspects")),
    "# of # nodes ha\\w+ marked (n\\d+)": lambda f, count, total, name: (
        sorted(opinions(f, name, "failed")) == [False] * (total - count) + [True] * count
    ),
}
