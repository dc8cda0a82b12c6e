"""A client that writes numbered keys to a cluster and records the outcome of each write.

The keys are spread over all slots. Like every cluster client, it keeps a slot map. It also counts
its redirects (`slotclient.py`).
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from redislab.cluster.slots import key_slot
from redislab.labs.numbered import NumberedWriter, Write
from redislab.labs.slotclient import SlotClient, Told
from redislab.labs.writer import Lost, Reign, explain
from redislab.worlds.base import CLIENT, LogLine

if TYPE_CHECKING:
    from redislab.labs.cluster import ClusterLab


_ELECTED = re.compile(r"Failover election won|Taking over the master")
_FOLLOWS = re.compile(r"Connecting to MASTER (\S+)")


def reigns_over(
    owner: str, logs: Mapping[str, Sequence[LogLine]], names: Mapping[str, str]
) -> list[Reign]:
    """Return the successive masters of a shard, oldest first.

    An elected node was a replica of the master that it replaced, so the logs lead from the current
    master back through its predecessors.

    Args:
        owner: The shard's current master; empty if it has none.
        logs: The log lines of each node.
        names: The node names by address.
    """
    found: list[Reign] = []
    until, then = float("inf"), ""
    while owner:
        lines = [line for line in logs[owner] if line.time < until]
        elected = [line.time for line in lines if _ELECTED.search(line.text)]
        since = elected[-1] if elected else 0.0
        found.append(Reign(since, owner, until, then))
        before = [line for line in lines if line.time < since]
        followed = [told[1] for line in before if (told := _FOLLOWS.search(line.text)) is not None]
        until, then = since, owner
        owner = names.get(followed[-1], "") if followed else ""
    return found[::-1]


class ClusterWriter(NumberedWriter):
    """A cluster client that writes numbered keys until it is stopped.

    Args:
        lab: The lab to write to.
        name: The writer's name, used as the key prefix.
        rate: Writes per second. The writer does not catch up after an outage.
        at: The host that the client runs on.
        options: Arguments for its redis-py connections.
    """

    def __init__(
        self, lab: ClusterLab, name: str, *, rate: float, at: str = CLIENT, **options: Any
    ) -> None:
        super().__init__(lab, lab.slot_client(at=at, **options), name=name, rate=rate)

    @property
    def told(self) -> Told:
        """The counts of redirects, TRYAGAIN errors and slot map refreshes so far."""
        client: SlotClient = self._client
        return client.told

    @property
    def table(self) -> dict[int, str]:
        """The client's current slot map: node names by slot."""
        client: SlotClient = self._client
        return {slot: self._node_at(where) for slot, where in client.table.items()}

    def missing(self) -> list[Write]:
        """Return the acknowledged writes that the cluster does not have.

        Raises:
            redis.RedisError: A slot is not served.
        """
        wanted = self.acknowledged
        with self._lab.doing("find_lost", self.name):
            values = self._lab.run(self._lab.read_all([write.key for write in wanted]))
        pairs = zip(wanted, values, strict=True)
        return [write for write, value in pairs if value != str(write.number)]

    def lost(self) -> list[Lost]:
        """Return the acknowledged writes that were lost, each with the cause."""
        return [explain(write, self._reigns(write)) for write in self.missing()]

    def _reigns(self, write: Write) -> Sequence[Reign]:
        reigns: Sequence[Reign] = self._lab.reigns(key_slot(write.key.encode()))
        return reigns

    async def _send(self, write: Write) -> str:
        client: SlotClient = self._client
        expiry = self._lab.keys_expire_s
        more = () if expiry is None else ("EX", expiry)
        _, where = await client.execute(write.key, "SET", write.key, write.number, *more)
        return self._node_at(where)
