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
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from redislab.labs.core.lost_writes import LostWrite, MasterTerm, explain_loss, restarts_of
from redislab.labs.core.writer import NumberedWriter, Write, find_missing_writes
from redislab.worlds.base import CLIENT, OBSERVER, LogLine

if TYPE_CHECKING:
    from redislab.labs.sentinel.lab import SentinelLab

# Valkey logs PRIMARY instead of MASTER.
_PROMOTED_LOG = re.compile(r"\d+:[A-Z] [^*#]*[*#] (?:MASTER|PRIMARY) MODE enabled")
_DEMOTED_LOG = re.compile(r"\d+:[A-Z] [^*#]*[*#] REPLICAOF (\S+) enabled")


class SentinelWriter(NumberedWriter):
    """A client that discovers the master through the Sentinels and writes until it is stopped.

    Args:
        lab: The lab to write to.
        name: The writer's name, used as the key prefix.
        rate: Writes per second. The writer does not catch up after an outage.
        at: The host that the client runs on.
        options: Arguments for the client; see `SentinelLab.async_client`.
    """

    _lab: SentinelLab

    def __init__(
        self, lab: SentinelLab, name: str, *, rate: float, at: str = CLIENT, **options: Any
    ) -> None:
        self._explained: dict[str, LostWrite] = {}
        super().__init__(lab, lab.async_client(at=at, **options), name=name, rate=rate)

    def missing(self) -> list[Write]:
        """Return the acknowledged writes that the current master does not have.

        Raises:
            redis.RedisError: The master does not respond.
        """
        expected = self.acknowledged
        with self._lab._recorder.before("find_lost", self.name):
            return find_missing_writes(
                self._lab.client(at=OBSERVER, decode_responses=True), expected
            )

    def lost(self) -> list[LostWrite]:
        """Return the acknowledged writes that were lost, each with the cause."""
        terms, restarts = self._lab.master_history(), restarts_of(self._lab)
        known = {key: each for key, each in self._explained.items() if each.reason != "unexplained"}
        # A fault cannot be the cause of a loss that was found before it.
        self._explained = {
            write.key: known.get(write.key) or explain_loss(write, terms, restarts)
            for write in self.missing()
        }
        return list(self._explained.values())

    @property
    def last_lookup(self) -> tuple[str, str] | None:
        """The Sentinel that answered the last master lookup, and the server that it reported."""
        pool = self._client.connection_pool
        if pool.master_address is None:
            return None
        # redis-py moves the Sentinel that has answered to the front.
        asked = pool.sentinel_manager.sentinels[0].connection_pool.connection_kwargs
        return self._node_at((asked["host"], asked["port"])), self._node_at(pool.master_address)

    async def _send(self, write: Write) -> str:
        """SET a write's key on the discovered master, and return that server's name."""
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
        logged += [MasterTerm(line.time, name) for line in lines if _PROMOTED_LOG.match(line.text)]
    found: list[MasterTerm] = []
    seen = [MasterTerm(time, name) for time, name in promotions]
    for term in sorted([*logged, *seen], key=lambda each: each.since):
        if not found or found[-1].node != term.node:
            found.append(term)
    return [_with_demotion(term, logs[term.node], names) for term in found]


def _with_demotion(
    term: MasterTerm, lines: Sequence[LogLine], names: Mapping[str, str]
) -> MasterTerm:
    """Return a master's term with its end and successor, if its log shows a demotion."""
    for line in lines:
        demoted = _DEMOTED_LOG.match(line.text) if line.time > term.since else None
        if demoted is not None:
            return replace(term, until=line.time, then=names.get(demoted[1], demoted[1]))
    return term
