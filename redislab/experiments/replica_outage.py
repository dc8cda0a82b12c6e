"""Experiment: cut a replication link, keep writing, heal it, and measure the resync.

An outage ends in one of three ways. If it is shorter than `repl-timeout`, neither side closes the
connection, and TCP delivers the writes late. If it is longer, the replica reconnects with PSYNC:
either the master's backlog still holds everything that it missed (a partial resynchronization), or
the whole data set is sent again (a full one). The outcome is read from the master's INFO counters,
so the experiment works the same in every world.
"""

from dataclasses import dataclass
from typing import Any, Literal, Protocol

from redislab.labs.core.timeouts import timed_out
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicationLab, ReplicationSnapshot
from redislab.worlds.base import NodeHandle

ResyncKind = Literal["not noticed", "partial", "full"]

_POLL_SECONDS = 0.25
_RESYNC_TIMEOUT_SECONDS = 180.0  # simulated TCP may back off for two minutes


class SupportsRunFor(Protocol):
    """An object that advances lab time: a lab, or a watch that records frames meanwhile."""

    def run_for(self, seconds: float) -> None:
        """Advance the lab time by the given number of seconds."""
        ...


@dataclass(frozen=True, slots=True)
class Outage:
    """The result of a replication outage.

    Attributes:
        seconds: The duration of the cut.
        bytes_per_second: The write rate of the replication stream during the cut.
        missed: The bytes of the stream that the replica lacked when the link was healed.
        verdict: The kind of resynchronization that followed.
        sent: The bytes that the master sent to its replicas to catch them up.
        repaired_after: The seconds from healing the link until the replica had caught up.
    """

    seconds: float
    bytes_per_second: float
    missed: int
    verdict: ResyncKind
    sent: int
    repaired_after: float


def outage(
    lab: ReplicationLab,
    seconds: float,
    bytes_per_second: float,
    *,
    replica: NodeRef | None = None,
    watch: Any = None,
    value_bytes: int = 1000,
    keys: int = 100,
) -> Outage:
    """Cut a replica off while a client writes to the master, and measure the resync.

    Args:
        lab: A master and its replicas.
        seconds: How long to cut the link.
        bytes_per_second: The write rate of the replication stream during the cut.
        replica: The replica to cut off. None means the first one.
        watch: A `ReplicationWatch` that records the experiment.
        value_bytes: The size of the values. Larger values produce the same bytes with less work.
        keys: The number of keys to write to.

    Raises:
        TimeoutError: The replica did not catch up within three minutes.
    """
    master = lab.master
    node = lab.replicas[0] if replica is None else lab.find(replica)
    write_options: dict[str, Any] = {"value_bytes": value_bytes, "keys": keys}
    before = lab.snapshot().node(master).info
    lab.cut(master, node)
    if watch is None:
        lab.write_for(seconds, bytes_per_second, step=_POLL_SECONDS, **write_options)
    else:
        watch.run_for(seconds, bytes_per_second, **write_options)
    healing = lab.snapshot()
    missed = (
        int(healing.node(master).info["master_repl_offset"]) - lab.snapshot().follower(node).offset
    )
    lab.heal()
    healed_at = lab.now
    _wait_until_in_sync(lab, lab if watch is None else watch)
    repaired = lab.snapshot()
    after = repaired.node(master).info
    verdict: ResyncKind = "not noticed"
    if after["sync_full"] > before["sync_full"]:
        verdict = "full"
    elif after["sync_partial_ok"] > before["sync_partial_ok"]:
        verdict = "partial"
    sent = sent_to_replicas(repaired, master) - sent_to_replicas(healing, master)
    return Outage(seconds, bytes_per_second, missed, verdict, sent, lab.now - healed_at)


def sent_to_replicas(snapshot: ReplicationSnapshot, master: NodeHandle) -> int:
    """Return the bytes that the master has sent to its replicas.

    Before Redis 7.0, the master does not count them separately from client traffic, and Redis 8
    does not count a full sync. For those versions, this returns the bytes that the replicas
    received.
    """
    info = snapshot.node(master).info
    release = int(str(info["redis_version"]).partition(".")[0])
    if release == 7:  # Valkey also reports version 7
        return int(info["total_net_repl_output_bytes"])
    counter = "total_net_input_bytes" if release < 7 else "total_net_repl_input_bytes"
    return sum(int(snapshot.node(each.name).info[counter]) for each in snapshot.followers)


def _wait_until_in_sync(lab: ReplicationLab, runner: SupportsRunFor) -> None:
    deadline = lab.now + _RESYNC_TIMEOUT_SECONDS
    while not lab.snapshot().in_sync:
        if lab.now > deadline:
            raise timed_out(
                f"the replicas did not catch up within {_RESYNC_TIMEOUT_SECONDS:g} s",
                lab.snapshot(),
            )
        runner.run_for(_POLL_SECONDS)
