"""Acknowledged writes that a failover lost, and the cause of each loss."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal

from redislab.labs.core.writer import Write

LossReason = Literal[
    "split brain",
    "asynchronous replication",
    "power failure",
    "process crash",
    "moved slot",
    "stale claim",
    "unexplained",
]


@dataclass(frozen=True, slots=True)
class MasterTerm:
    """A period during which one server was the master.

    Attributes:
        since: The start, in seconds of lab time.
        node: The name of the server.
        until: The time at which it was demoted to a replica; infinity if it never was.
        then: The name of its new master after the demotion; empty if it was never demoted.
    """

    since: float
    node: str
    until: float = float("inf")
    then: str = ""


@dataclass(frozen=True, slots=True)
class LostWrite:
    """An acknowledged write that was lost, and the cause.

    Attributes:
        key: The key.
        acknowledged: The lab time of the acknowledgment, in seconds.
        node: The server that acknowledged it.
        reason: The cause of the loss.
        successor: The server that replaced that one as the master; empty for none.
        since: The lab time at which the successor became the master.
    """

    key: str
    acknowledged: float
    node: str
    reason: LossReason
    successor: str = ""
    since: float = 0.0

    def __str__(self) -> str:
        summary = f"{self.key}, acknowledged by {self.node} at {self.acknowledged:.3f} s"
        if self.reason == "split brain":
            return (
                f"{summary}: split brain, {self.successor} had been master since {self.since:.3f} s"
            )
        if self.reason == "asynchronous replication":
            return (
                f"{summary}: asynchronous replication, never reached {self.successor}, promoted"
                f" at {self.since:.3f} s"
            )
        return f"{summary}: {self.reason}"


def explain_loss(write: Write, terms: Sequence[MasterTerm]) -> LostWrite:
    """Determine why an acknowledged write was lost.

    The server that acknowledged it was later demoted to a replica of a successor, or it died and
    was replaced. If the successor was already a master at the time of the write, the cause is a
    split brain. Otherwise the write had not been replicated to it before its promotion.
    """
    assert write.ended is not None, "an acknowledged write has an end time"
    lost = LostWrite(write.key, write.ended, write.node, "unexplained")
    own_terms = [at for at, each in enumerate(terms) if each.node == write.node]
    own_terms = [at for at in own_terms if terms[at].since <= write.ended]
    if not own_terms:
        return lost
    term = terms[own_terms[-1]]
    followed = [each for each in terms if each.node == term.then and each.since <= term.until]
    later = [each for each in terms[own_terms[-1] + 1 :] if each.node != write.node]
    if not (followed or later):
        return lost
    successor = followed[-1] if followed else later[0]
    known = replace(lost, successor=successor.node, since=successor.since)
    if successor.since <= write.ended:
        return replace(known, reason="split brain")
    return replace(known, reason="asynchronous replication")
