"""The claims of the views of replication and Sentinel, and of a single server."""

import re

from redislab.labs.internals import Internals
from redislab.worlds.base import CLIENT
from tests.views.lab_facts import SAMPLING_SECONDS
from tests.views.write_claims import CAUSES, NODE, WRITES, is_close


def election_rules(f, name):
    """Ask a Sentinel itself for its quorum, and for how many Sentinels it knows."""
    client = Internals(f.lab).observer.client(name)
    quorum = client.sentinel_master(f.lab.service)["quorum"]
    return quorum, len(client.sentinel_sentinels(f.lab.service)) + 1


def needs_votes(f, name, votes, voters):
    quorum, known = election_rules(f, name)
    return voters == known and votes == min(x for x in range(quorum, 99) if 2 * x > known)


def away_from(f, side):
    """Return the running Sentinels on a side, then the quorum and the voters that they count."""
    names = [x.name for x in f.sentinels if f.watch.rounds[-1].sides[x.name] == side]
    (rules,) = {election_rules(f, name) for name in names}
    return len(names), *rules


def has_replica(f, side):
    return any(f.watch.rounds[-1].sides[x.name] == side for x in f.now.followers)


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
    "because the quorum is #": lambda f, count: any(
        election_rules(f, each.name)[0] == count for each in f.sentinels if each.s_down
    ),
    "@ asks for votes, and needs # of #": needs_votes,
    "votes of # of the # Sentinels(?: that it knows)?, and @": lambda f, votes, voters, name: (
        needs_votes(f, name, votes, voters)
    ),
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
    "a Sentinel considers it down": lambda f: any(x.s_down for x in f.sentinels),
    "can't reach a replica": lambda f: f.lab.cuts and f.now.followers,
    "no working replica to promote": lambda f: not f.now.followers,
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
    "doesn't act as one\\. Unless that changes, .* plus 20 to 30 seconds": lambda f: (
        not f.is_master(f.now.master_name)
    ),
    "@ (?:thinks it's a master|accepts now)": lambda f, name: f.is_master(name),
    "@ (?:still says|doesn't know about .*? keeps saying) OK": lambda f, name: f.writes_to == name,
    "network has healed": lambda f: not f.lab.cuts and f.has_logged("", "heal"),
    "@ is a replica now": lambda f, name: f.servers[name].role == "slave" and f.became_master(name),
}


DATA_LOSS = {  # tests/views/topologies/test_data_loss.py checks the numbers
    "were lost: @ restarted without at least # keys?": lambda f, name, _: (
        sum((each.node, each.kind) == (name, "start") for each in f.lab.events) > 1
    ),
    "were lost: @ took over without (?:at least # keys?|the latest)": lambda f, *_: any(
        "MASTER MODE enabled" in f.lab.log(each) for each in f.lab.nodes
    ),
}


def lost_link_while_asked(f, name):
    """Whether a replica's link broke during the last frame's queries, as in `has_copies`."""
    lines = f.lab.backend.log_lines(name) if f.lab.world == "sim" else ()
    return any(x.time > f.shown_at - SAMPLING_SECONDS and "master lost" in x.text for x in lines)


REPLICATION = {
    **DATA_LOSS,
    "No server answers": lambda f: not f.servers,
    "No master answers": lambda f: not any(map(f.is_master, f.lab.nodes)) or not f.now.master,
    "@ answers each write at once, and streams it to #": lambda f, name, count: (
        f.is_master(name) and f.has_copies(name, count)
    ),
    "@ is the master, and has no replicas": lambda f, name: not f.copying(name),
    "@ and @ are independent masters": lambda f, a, b: f.is_master(a) and f.is_master(b),
    "@ is cut off, but": lambda f, name: f.is_cut(name, f.now.follower(name).master),
    "@ (?:has lost its connection|is trying to reconnect)": lambda f, name: (
        name not in f.copying(f.now.follower(name).master)
        or f.is_out(f.now.follower(name).master)
        or f.has_missed_a_restart(name)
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
    "@ is getting a full resync": lambda f, name: (
        f.now.follower(name).syncing or f.linked_too_late(name)
    ),
    "@ (?:has caught up|can be reached again)": lambda f, name: (
        name in f.copying(f.now.follower(name).master) or lost_link_while_asked(f, name)
    ),
    "Every write reaches @": lambda f, name: any(name in each for each in f.lab.delays),
    "It was up to [\\d.,]+ \\w+ behind": lambda f: (
        f.now.node(f.now.master).info["master_repl_offset"]
        or sum((x.node, x.kind) == (f.now.master, "start") for x in f.lab.events) > 1
    ),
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
    "@ is still a replica, and the client's last write timed out": lambda f, _: (
        f.watch.incident.writer.failed[-1].error == "timeout"
    ),
    "No server is running": lambda f: not f.servers,
}

SERVER = {
    **DATA_LOSS,
    "@ holds # keys?": lambda f, name, count: f.had_keys(name, count),
    "@ is healthy, but no request": lambda f, name: f.is_cut(CLIENT, name) and not f.is_out(name),
    "about # bytes? per key": lambda f, size: 0 < size <= f.now.node.info["used_memory_peak"],
}

PARTITION = {
    **{key: check for key, check in SENTINEL.items() if key not in {*WRITES, *CAUSES}},
    "# Sentinels, quorum #": lambda f, count, quorum: all(
        election_rules(f, each.name) == (quorum, count) for each in f.sentinels
    ),
    "network is healed": lambda f: not f.lab.cuts,
    "network is cut": lambda f: f.lab.cuts,
    "@ (?:is still the master|has replaced)": lambda f, name: f.now.master_name == name,
    "(?:promoted @|@ stays a master)": lambda f, a, b: f.is_master(a or b),
    "Side (.) has # of # Sentinels": lambda f, side, count, total: (
        away_from(f, side)[::2] == (count, total)
    ),
    "Side (.) has # of # Sentinels, short of the quorum of #": lambda f, side, count, _, quorum: (
        count < quorum == away_from(f, side)[1]
    ),
    "Side (.) has # of # Sentinels: a quorum, but not": lambda f, side, count, total: (
        away_from(f, side)[1] <= count <= total / 2
    ),
    "Side (.) has # of # Sentinels, enough.*?(no|promotes a) replica": lambda f, side, n, m, word: (
        away_from(f, side)[1] <= n > m / 2 and has_replica(f, side) == (word != "no")
    ),
    "@ (?:is only SDOWN there and stays|on side . doesn't know)": lambda f, name: f.is_master(name),
    "@ doesn't answer on either side": lambda f, name: f.is_out(name),
    "@ on side . is a master, but no Sentinel": lambda f, name: (
        f.is_master(name) and all(each.master != name for each in f.sentinels)
    ),
    "(?:no reply from|lost sight of) @": lambda f, name: any(name in each for each in f.lab.cuts),
}

MEASUREMENTS = {
    "# of # reads? from the replica w\\w+ stale": lambda f, stale, reads: (
        (stale, reads) == (f.view.runs[-1].reads.stale, f.view.runs[-1].reads.reads)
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
