"""Experiments on how Sentinels agree: an election, a partition, and the writes of a split brain.

Each function runs one simulation with `down-after-milliseconds` at one second, and reads the
result from the Sentinels' logs or from a client's writes.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import combinations

from redislab.labs.sentinel.lab import SentinelLab
from redislab.worlds.base import Event

_DOWN_AFTER_MS = 1000
_FAILOVER_TIMEOUT_MS = 6000
_ELECTION_TIMEOUT_SECONDS = 300.0
# Long enough for one failover, and too short for a second attempt.
_ISOLATION_SECONDS = 3.5
# Sentinel demotes an old master about ten seconds after it can reach it again.
_AFTER_HEALING_SECONDS_MAX = 13.0
_WRITES_PER_SECOND = 10
_STEP_SECONDS = 0.5


@dataclass(frozen=True, slots=True)
class Election:
    """The first round of a leader election, in seconds since the master was killed.

    Attributes:
        candidates: When each candidate asked for votes.
        votes: Whom each Sentinel voted for, in the order of the Sentinels' names.
        winner: The winner of this round; None after a split vote.
        elected: When a leader was elected, in this round or a later one.
    """

    candidates: Mapping[str, float]
    votes: Mapping[str, str]
    winner: str | None
    elected: float


@dataclass(frozen=True, slots=True)
class SplitBrain:
    """The fate of a client's writes to a cut-off master, in seconds since the partition began.

    Attributes:
        lost: When each lost write was acknowledged.
        rejected: When each write was rejected with `NOREPLICAS`.
    """

    lost: tuple[float, ...]
    rejected: tuple[float, ...]


def measure_election(latency_seconds: float, *, seed: int = 0) -> Election:
    """Kill the master of three Sentinels that are this far apart, and wait for a leader.

    Raises:
        TimeoutError: No leader was elected within five minutes.
    """
    with _small_lab(seed, sentinels=3, quorum=2) as lab:
        names = {status.id: status.name for status in lab.snapshot().sentinels}
        for one, other in combinations(lab.sentinels, 2):
            lab.delay(one, other, latency_seconds)
        killed_at = lab.now
        lab.kill(lab.master)
        lab.wait_until(
            lambda _: bool(_events(lab, "+elected-leader")),
            timeout=_ELECTION_TIMEOUT_SECONDS,
            every=2,
        )
        ballots = [(event, event.detail.split()) for event in _events(lab, "+vote-for-leader")]
        leader = _events(lab, "+elected-leader")[0]
    first_round = [(event, names[choice]) for event, (choice, epoch) in ballots if epoch == "1"]
    votes = dict(sorted((event.node, choice) for event, choice in first_round))
    # A candidate votes for itself in the same step in which it asks the others.
    candidates = {
        choice: event.time - killed_at for event, choice in first_round if event.node == choice
    }
    has_won = list(votes.values()).count(leader.node) > len(names) / 2
    return Election(candidates, votes, leader.node if has_won else None, leader.time - killed_at)


def isolate_sentinels(count: int, quorum: int, *, seed: int = 0) -> dict[str, set[str]]:
    """Cut off a replica and `count` of five Sentinels, and return the events that each logs."""
    with _small_lab(seed, sentinels=5, quorum=quorum) as lab:
        isolated = [node.name for node in lab.sentinels[:count]]
        cut_at = lab.now
        lab.partition([lab.replicas[0], *isolated])
        lab.run_for(_ISOLATION_SECONDS)
        events = [event for event in lab.log_events() if event.time >= cut_at]
    return {name: {event.kind for event in events if event.node == name} for name in isolated}


def measure_split_brain(
    min_replicas: int, max_lag: int, *, seconds: float = 10.0, seed: int = 0
) -> SplitBrain:
    """Cut off the master with a Sentinel and a client that writes ten times a second, then heal.

    Args:
        min_replicas: The `min-replicas-to-write` setting.
        max_lag: The `min-replicas-max-lag` setting.
        seconds: How long the partition lasts.
        seed: The random seed.
    """
    config = {"min-replicas-to-write": min_replicas, "min-replicas-max-lag": max_lag}
    with SentinelLab("sim", seed=seed, down_after_ms=_DOWN_AFTER_MS, config=config) as lab:
        writer = lab.writer(rate=_WRITES_PER_SECOND)
        lab.run_for(1)
        cut_at = lab.now
        lab.partition([lab.master, lab.sentinels[0], "client"])
        lab.run_for(seconds)
        lab.heal()
        _run_until_demoted(lab)
        writer.stop()
        lost = tuple(write.acknowledged - cut_at for write in writer.lost())
    refused = (write for write in writer.failed if "NOREPLICAS" in write.error)
    return SplitBrain(lost, tuple(write.sent - cut_at for write in refused))


def _run_until_demoted(lab: SentinelLab) -> None:
    """Run the lab until the old master is demoted. The log costs far less than snapshots."""
    for _ in range(round(_AFTER_HEALING_SECONDS_MAX / _STEP_SECONDS)):
        lab.run_for(_STEP_SECONDS)
        if _events(lab, "+convert-to-slave"):
            return


def _small_lab(seed: int, *, sentinels: int, quorum: int) -> SentinelLab:
    return SentinelLab(
        "sim",
        seed=seed,
        replicas=1,
        sentinels=sentinels,
        quorum=quorum,
        down_after_ms=_DOWN_AFTER_MS,
        failover_timeout_ms=_FAILOVER_TIMEOUT_MS,
    )


def _events(lab: SentinelLab, kind: str) -> list[Event]:
    """Return the Sentinels' events of one kind, in order."""
    found = (event for event in lab.log_events() if event.kind == kind)
    return sorted(found, key=lambda event: event.time)
