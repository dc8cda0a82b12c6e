"""Explain why the Sentinels can't replace a master that they have lost sight of.

A failover needs a quorum that misses the master, a majority that elects a leader, and a replica
that the leader can promote. The views of a Sentinel lab say which of these is missing, because
otherwise a reader would wait for a failover that never comes.
"""

from collections.abc import Callable, Mapping, Sequence

from redislab.i18n import join_list, join_sentences, tr, tr_noop, trn
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus
from redislab.sentinel.timing import DESYNC_MAX
from redislab.worlds.base import Event

_ATTEMPT_EVENTS = ("+try-failover", "-failover-abort", "+switch-master")
_LINK_DOWN_FACTOR = 10  # times down-after-milliseconds, as in `sentinelSelectSlave`


def failover_obstacle(now: SentinelSnapshot, log_events: Callable[[], Sequence[Event]]) -> str:
    """Return what prevents a failover; "" if nothing does, or if no Sentinel wants one.

    Args:
        now: The state of the servers, the Sentinels and the network.
        log_events: Returns the Sentinels' log events.
    """
    master = now.master_name
    if not master:
        return _unmonitored(now)
    running = [each for each in now.sentinels if each.up]
    suspicious = [each for each in running if each.master == master and each.s_down]
    leader = next((each for each in running if each.failover not in {"", "wait_start"}), None)
    # An attached lab may not query every node, and one that it doesn't query may be healthy.
    states = [*(each.state for each in now.sentinels), *(each.state for each in now.nodes)]
    if not suspicious or {"not followed", "not reached"} & {*states}:
        return ""
    newer = [each for each in running if each.config_epoch > suspicious[0].config_epoch]
    if any(not is_cut(now, a.name, b.name) for a in newer for b in suspicious):
        return ""  # the failover has happened, and the news is on its way
    if leader is None:
        obstacles = [_obstacle_for(each, now) for each in suspicious]
        obstacle = min(obstacles, key=lambda each: each[0])[1] or _failed_attempt(now, log_events())
    else:
        obstacle = _lost_candidate(leader, now, log_events())
    if not obstacle:
        return ""
    if now.master.up:
        summary = tr(
            "{master} stays the master, although a Sentinel considers it down.", master=master
        )
    elif now.master.state not in {"killed", "stopped", "crashed"}:
        summary = tr("{master} doesn't answer, and the failover is stuck.", master=master)
    else:
        summary = tr("{master} is down, and the failover is stuck.", master=master)
    return join_sentences([summary, obstacle])


def chosen_replica(now: SentinelSnapshot, events: Sequence[Event]) -> str:
    """Return the server that a leader last selected for promotion, or ""."""
    selections = [each for each in events if each.kind == "+selected-slave"]
    last = max(selections, key=lambda each: each.time, default=None)
    names = {f"{each.host}:{each.port}": each.name for each in now.nodes}
    return names.get(last.detail.split(" ")[1], "") if last else ""


def retry_delay_end(events: Sequence[Event], timeouts_ms: Mapping[str, int]) -> float:
    """Return the time from which no failed attempt keeps a Sentinel from starting a failover.

    Args:
        events: The Sentinels' log events, each Sentinel's in order.
        timeouts_ms: The `failover-timeout` of each Sentinel.
    """
    ends: dict[str, float] = {}
    for event in (each for each in events if each.node in timeouts_ms):
        if event.kind in {"+try-failover", "+vote-for-leader"}:
            ends[event.node] = event.time + (2 * timeouts_ms[event.node] + DESYNC_MAX) / 1000
        elif event.kind == "+switch-master":
            ends.pop(event.node, None)
    return max(ends.values(), default=0.0)


def votes_needed(sentinel: SentinelStatus) -> int:
    """Return the votes a Sentinel needs to lead: a majority of those it knows, and a quorum."""
    return max(sentinel.quorum, (sentinel.others + 1) // 2 + 1)


def unmet_condition(sentinel: SentinelStatus, now: SentinelSnapshot) -> str:
    """Return the first of "quorum", "majority" and "replica" that a Sentinel lacks, or ""."""
    return ("", "replica", "majority", "quorum")[_obstacle_for(sentinel, now)[0]]


def is_cut(now: SentinelSnapshot, a: str, b: str) -> bool:
    """Return whether the link between two hosts is cut in either direction."""
    return (a, b) in now.cuts or (b, a) in now.cuts


def _unmonitored(now: SentinelSnapshot) -> str:
    """Name the Sentinels that answer without monitoring the master; "" if there are none."""
    names = [each.name for each in now.sentinels if each.unmonitored]
    if not names:
        return ""
    summary = trn(
        "{sentinels} answers, but no longer monitors this master.",
        "{sentinels} answer, but no longer monitor this master.",
        len(names),
        sentinels=join_list(names),
    )
    others = "" if len(names) == len(now.sentinels) else tr("No other Sentinel answers.")
    outlook = tr(
        "So nobody can replace the master, or tell a client where it is. SENTINEL MONITOR adds it"
        " again."
    )
    return join_sentences([summary, others, outlook])


def _obstacle_for(sentinel: SentinelStatus, now: SentinelSnapshot) -> tuple[int, str]:
    """Return how many of a failover's three conditions a Sentinel can't meet, and the first one."""
    running = [each for each in now.sentinels if each.up]
    peers = [each for each in running if not is_cut(now, sentinel.name, each.name)]
    witnesses = [
        each
        for each in peers
        if each.s_down or not now.master.up or is_cut(now, each.name, sentinel.master)
    ]
    voters = sentinel.others + 1
    votes = votes_needed(sentinel)
    if len(witnesses) < sentinel.quorum:
        return 3, tr(
            "It takes {quorum} Sentinels to agree that it's down, and {sentinel} can count on only"
            " {count}.",
            quorum=sentinel.quorum,
            sentinel=sentinel.name,
            count=len(witnesses),
        )
    if len(peers) < votes:
        values = {"votes": votes, "voters": voters, "sentinel": sentinel.name, "count": len(peers)}
        if voters == len(now.sentinels):
            return 2, tr(
                "A leader needs the votes of {votes} of the {voters} Sentinels, and {sentinel} can"
                " count on only {count}.",
                **values,
            )
        return 2, tr(
            "A leader needs the votes of {votes} of the {voters} Sentinels that it knows, and"
            " {sentinel} can count on only {count}.",
            **values,
        )
    if not now.followers:
        return 1, tr("There is no working replica to promote.")
    if all(is_cut(now, sentinel.name, each.name) for each in now.followers):
        return 1, tr("The Sentinels that could elect a leader can't reach a replica to promote.")
    return 0, ""


def _lost_candidate(leader: SentinelStatus, now: SentinelSnapshot, events: Sequence[Event]) -> str:
    """Say so if a leader is waiting for the promotion of a replica that it can no longer reach."""
    name = chosen_replica(now, events)
    if not name or leader.failover not in {"send_slaveof_noone", "wait_promotion"}:
        return ""
    if now.node(name).up and not is_cut(now, leader.name, name):
        return ""
    return tr(
        "{leader} has chosen {replica} but can't reach it, and waits for failover-timeout.",
        leader=leader.name,
        replica=name,
    )


def _failed_attempt(now: SentinelSnapshot, events: Sequence[Event]) -> str:
    """Say why the last attempt has failed, unless another one has begun since."""
    attempts = [each for each in events if each.kind.startswith(_ATTEMPT_EVENTS)]
    last = max(attempts, key=lambda each: each.time, default=None)
    is_waiting = any(each.o_down for each in now.sentinels) and not any(
        each.failover for each in now.sentinels
    )
    if last is None or not is_waiting or last.kind == "+switch-master":
        return ""
    if last.kind == "-failover-abort-no-good-slave":
        return _no_fit_replica(now.sentinel(last.node), now, events)
    outcome = {
        "+try-failover": tr_noop("{sentinel} was interrupted during its attempt"),
        "-failover-abort-not-elected": tr_noop("{sentinel} didn't get enough votes"),
    }.get(last.kind, tr_noop("{sentinel} couldn't promote the replica that it chose"))
    failure = tr(outcome, sentinel=last.node)
    return tr("{failure}, and attempts are twice the failover-timeout apart.", failure=failure)


def _no_fit_replica(leader: SentinelStatus, now: SentinelSnapshot, events: Sequence[Event]) -> str:
    """Say why a leader found nothing to promote, and whether another attempt can succeed."""
    replicas = [each for each in now.nodes if each.name != now.master_name]
    by_flaw: dict[str, list[str]] = {}
    for replica in replicas if leader.up else ():
        if flaw := _flaw(replica, leader, now, events):
            by_flaw.setdefault(flaw, []).append(replica.name)
    found = [tr("{leader} found no replica that was fit for promotion.", leader=leader.name)]
    for flaw, names in by_flaw.items():
        why = tr(flaw, seconds=_link_down_margin(leader))
        found.append(tr("It rules out {replicas}: {flaw}.", replicas=join_list(names), flaw=why))
    for sentinel in (each for each in now.sentinels if each.s_down):
        fit = [each.name for each in replicas if not _flaw(each, sentinel, now, events)]
        if fit and not _obstacle_for(sentinel, now)[0]:
            outlook = tr(
                "{sentinel} would accept {replica} now, but attempts are {seconds:g} seconds"
                " apart.",
                sentinel=sentinel.name,
                replica=fit[0],
                seconds=2 * sentinel.failover_timeout_ms / 1000,
            )
            return join_sentences([*found, outlook])
    return join_sentences([*found, tr("Waiting won't help.")])


def _flaw(
    replica: NodeSnapshot, sentinel: SentinelStatus, now: SentinelSnapshot, events: Sequence[Event]
) -> str:
    """Return why a Sentinel would not promote a server now, untranslated; "" if it would."""
    if not sentinel.replicas:
        return tr_noop("not in its list of replicas")
    if not replica.up or is_cut(now, sentinel.name, replica.name):
        return tr_noop("out of reach")
    if replica.info.get("slave_priority") == 0:
        return tr_noop("replica-priority is 0")
    suspicions = (x for x in events if (x.node, x.kind) == (sentinel.name, "+sdown"))
    noticed = max((x.time for x in suspicions if x.detail.startswith("master ")), default=now.time)
    margin = _link_down_margin(sentinel)
    if replica.info.get("master_link_down_since_seconds", 0) > now.time - noticed + margin:
        return tr_noop(
            "replication had stopped over {seconds:g} seconds before it noticed the failure"
        )
    return ""


def _link_down_margin(sentinel: SentinelStatus) -> float:
    return _LINK_DOWN_FACTOR * sentinel.down_after_ms / 1000
