"""Manual failover experiment: a client with a fixed server address, and the operator's steps.

The client writes numbered keys to one address, like an application whose configuration names a
single server. When that server dies, writes fail until the operator points the client at another
one. Each write uses its own key with its number as the value, so the final master's data shows
which acknowledged writes survived and which were lost.

The operator's actions are a list of `OperatorStep`; the outcome is a `ManualFailoverResult`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from redislab.labs.core.writer import Write
from redislab.labs.internals import Internals
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.replication.writer import FixedWriter, count_failures
from redislab.worlds.base import OBSERVER

SYNC_TIMEOUT_SECONDS = 30.0  # how long the replicas may take to catch up


@dataclass(frozen=True, slots=True)
class OperatorStep:
    """One action of the operator during a manual failover.

    Attributes:
        time: The lab time, in seconds.
        what: The action: "kill", "look", "promote", "follow", "point" and so on.
        node: The server that it applies to; "" for all.
        detail: The second server involved; "" for none.
    """

    time: float
    what: str
    node: str = ""
    detail: str = ""


@dataclass(frozen=True, slots=True)
class ManualFailoverResult:
    """The outcome of a manual failover, as the client saw it.

    Attributes:
        began: The lab time at which the failover began, in seconds.
        master: The server that failed.
        heir: The new master, which takes the client's writes at the end.
        downtime: The longest gap between two acknowledged writes, in seconds.
        acknowledged: The number of acknowledged writes.
        failures: The number of failed writes, by error.
        lost: The keys of the acknowledged writes that were lost, in order.
        steps: The operator's actions.
    """

    began: float
    master: str
    heir: str
    downtime: float
    acknowledged: int
    failures: Mapping[str, int]
    lost: tuple[str, ...]
    steps: tuple[OperatorStep, ...] = ()

    @property
    def failed(self) -> int:
        """The number of failed writes."""
        return sum(self.failures.values())

    def seconds_to(self, action: str) -> float:
        """Return the seconds from the start of the failover to the first step with this action.

        Raises:
            LookupError: There is no such step.
        """
        for step in self.steps:
            if step.what == action:
                return step.time - self.began
        raise LookupError(f"this run has no step {action!r}")


def wait_for_replication(lab: ReplicationLab, master: NodeRef) -> None:
    """Write a key to the master, and wait until every other server has it.

    A link that has just come up carries no writes yet: the master starts streaming only after the
    replica's first acknowledgment, which the replica sends once per second.

    Raises:
        TimeoutError: Some server did not receive the key in time.
    """
    with Internals(lab).confine(lab.client(master, at=OBSERVER)) as client:
        client.set("settled", f"{lab.now:.3f}")
    lab.wait_until(
        lambda now: now.in_sync and all(each.master == str(master) for each in now.followers),
        timeout=SYNC_TIMEOUT_SECONDS,
    )


def longest_outage(writes: Sequence[Write], now: float) -> tuple[float, float]:
    """Return the start and end of the longest gap between acknowledged writes, in seconds.

    An ongoing gap ends at `now`, and counts only if the last write has failed.

    Args:
        writes: The writes in order; the first one must be acknowledged.
        now: The current lab time.
    """
    ended = [write.ended for write in writes if write.acknowledged and write.ended is not None]
    if not ended:
        return (now, now)
    if writes[-1].ended is not None and not writes[-1].acknowledged:
        ended.append(now)
    pairs = list(pairwise(ended))
    return max(pairs, key=lambda pair: pair[1] - pair[0], default=(ended[0], ended[0]))


def outage_start(writes: Sequence[Write]) -> float | None:
    """Return the time of the last acknowledgment if the latest completed write failed, or None."""
    done = [write for write in writes if write.ended is not None]
    if not done or done[-1].acknowledged:
        return None
    return next((write.ended for write in reversed(done) if write.acknowledged), done[0].sent)


def summarize_failover(
    writer: FixedWriter,
    master: NodeRef,
    *,
    began: float,
    since: float = 0.0,
    steps: Sequence[OperatorStep] = (),
) -> ManualFailoverResult:
    """Summarize a manual failover, checking for lost writes on the writer's current server.

    Args:
        writer: The client that wrote during the failover.
        master: The server that failed.
        began: The lab time of the failure, in seconds.
        since: Count only the writes sent at or after this lab time.
        steps: The operator's actions.

    Raises:
        redis.RedisError: The writer's current server does not respond.
    """
    completed = [
        write for write in writer.writes if write.sent >= since and write.ended is not None
    ]
    begin, end = (
        longest_outage(completed, completed[-1].ended or 0.0) if completed else (began, began)
    )
    return ManualFailoverResult(
        began=began,
        master=str(master),
        heir=writer.address,
        downtime=end - begin,
        acknowledged=sum(write.acknowledged for write in completed),
        failures=dict(count_failures(completed)),
        lost=tuple(write.key for write in writer.missing(since=since)),
        steps=tuple(steps),
    )
