"""A Sentinel client that writes numbered keys through failovers and explains lost writes.

It is a stock redis-py client that discovers the master through the Sentinels. Each write uses its
own key with its number as the value, so the final master's data shows which acknowledged writes
survived. Every loss should have one of the causes that the Sentinel and replication documentation
describes; anything else is a bug. The cause is derived from the server that acknowledged the write
and from the history of masters in the logs.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Literal

from redislab.labs.core.writer import NumberedWriter, Write, find_missing_writes
from redislab.worlds.base import CLIENT, OBSERVER, LogLine

if TYPE_CHECKING:
    from redislab.labs.sentinel.lab import SentinelLab

LossReason = Literal[
    "split brain",
    "asynchronous replication",
    "power failure",
    "process crash",
    "moved slot",
    "stale claim",
    "unexplained",
]

# Valkey logs PRIMARY instead of MASTER.
_PROMOTED = re.compile(r"\d+:[A-Z] [^*#]*[*#] (?:MASTER|PRIMARY) MODE enabled")
_DEMOTED = re.compile(r"\d+:[A-Z] [^*#]*[*#] REPLICAOF (\S+) enabled")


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
                f"{summary}: split brain, {self.successor} was the master since {self.since:.3f} s"
            )
        if self.reason == "asynchronous replication":
            return (
                f"{summary}: asynchronous replication, it was not yet at {self.successor}, promoted"
                f" at {self.since:.3f} s"
            )
        return f"{summary}: {self.reason}"


class SentinelWriter(NumberedWriter):
    """A client that discovers the master through the Sentinels and writes until it is stopped.

    Args:
        lab: The lab to write to.
        name: The writer's name, used as the key prefix.
        rate: Writes per second. The writer does not catch up after an outage.
        at: The host that the client runs on.
        options: Arguments for the client; see `SentinelLab.async_client`.
    """

    def __init__(
        self, lab: SentinelLab, name: str, *, rate: float, at: str = CLIENT, **options: Any
    ) -> None:
        super().__init__(lab, lab.async_client(at=at, **options), name=name, rate=rate)

    def missing(self) -> list[Write]:
        """Return the acknowledged writes that the current master does not have.

        Raises:
            redis.RedisError: The master does not respond.
        """
        expected = self.acknowledged
        with self._lab._record_before("find_lost", self.name):
            return find_missing_writes(
                self._lab.client(at=OBSERVER, decode_responses=True), expected
            )

    def lost(self) -> list[LostWrite]:
        """Return the acknowledged writes that were lost, each with the cause."""
        terms = self._lab.master_history()
        return [explain_loss(write, terms) for write in self.missing()]

    async def _send(self, write: Write) -> str:
        await self._client.set(write.key, write.number, ex=self._lab._keys_expire_s)
        return self._node_at(self._client.connection_pool.master_address)


def master_history_from_logs(
    first: str,
    logs: Mapping[str, Sequence[LogLine]],
    promotions: Iterable[tuple[float, str]],
    names: Mapping[str, str],
) -> list[MasterTerm]:
    """Return the successive masters, oldest first, from server logs and Sentinel promotions.

    A server logs its promotion only if it was a replica. An old master that comes back can be
    promoted before it was ever demoted, so the Sentinels' events are needed too.

    Args:
        first: The initial master.
        logs: The log lines of each server.
        promotions: The time and the server of each promotion that a Sentinel observed.
        names: The server names by address.
    """
    logged = [MasterTerm(0.0, first)]
    for name, lines in logs.items():
        logged += [MasterTerm(line.time, name) for line in lines if _PROMOTED.match(line.text)]
    found: list[MasterTerm] = []
    seen = [MasterTerm(time, name) for time, name in promotions]
    for term in sorted([*logged, *seen], key=lambda each: each.since):
        if not found or found[-1].node != term.node:
            found.append(term)
    return [_with_demotion(term, logs[term.node], names) for term in found]


def _with_demotion(
    term: MasterTerm, lines: Sequence[LogLine], names: Mapping[str, str]
) -> MasterTerm:
    for line in lines:
        demoted = _DEMOTED.match(line.text) if line.time > term.since else None
        if demoted is not None:
            return replace(term, until=line.time, then=names.get(demoted[1], demoted[1]))
    return term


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
