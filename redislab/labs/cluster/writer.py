"""A client that writes numbered keys to a cluster and records the outcome of each write.

The keys are spread over all slots, unless they have a hash tag. Like every cluster client, it keeps
a slot map. It also counts its redirects (`slot_client.py`).
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from redislab.cluster.slots import key_slot
from redislab.labs.cluster.slot_client import RedirectStats, SlotClient
from redislab.labs.cluster.snapshot import OwnedRange, overlay_ranges
from redislab.labs.core.lost_writes import (
    LostWrite,
    MasterTerm,
    Restart,
    blame_restart,
    explain_loss,
    restarts_of,
)
from redislab.labs.core.writer import NumberedWriter, Write, reading_back
from redislab.worlds.base import CLIENT, LogLine

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab


_ELECTED_LOG = re.compile(r"Failover election won|Taking over the master")
_CONNECTING_TO_MASTER = re.compile(r"Connecting to MASTER (\S+)")


def shard_master_history(
    owner: str, logs: Mapping[str, Sequence[LogLine]], names: Mapping[str, str]
) -> list[MasterTerm]:
    """Return the successive masters of a shard, oldest first.

    An elected node was a replica of the master that it replaced, so the logs lead from the current
    master back through its predecessors.

    Args:
        owner: The shard's current master; empty if it has none.
        logs: The log lines of each node.
        names: The node names by address.
    """
    found: list[MasterTerm] = []
    until, successor = float("inf"), ""
    while owner:
        lines = [line for line in logs[owner] if line.time < until]
        elected = [line.time for line in lines if _ELECTED_LOG.search(line.text)]
        since = elected[-1] if elected else 0.0
        found.append(MasterTerm(since, owner, until, successor))
        before = [line for line in lines if line.time < since]
        followed = [
            match[1]
            for line in before
            if (match := _CONNECTING_TO_MASTER.search(line.text)) is not None
        ]
        until, successor = since, owner
        owner = names.get(followed[-1], "") if followed else ""
    return found[::-1]


def slot_of(write: Write) -> int:
    """Return the slot of a write's key."""
    return key_slot(write.key.encode())


def explain_cluster_loss(
    write: Write, terms: Sequence[MasterTerm], restarts: Sequence[Restart]
) -> LostWrite:
    """Determine why a write was lost, given the masters of the shard that now has its slot."""
    lost = explain_loss(write, terms, restarts)
    has_moved = all(each.node != write.node for each in terms)
    source_restarted = any(x.node == write.node and x.time >= lost.acknowledged for x in restarts)
    # The key migrated with its slot. As in `explain_loss`, a restart that would lose it counts.
    if has_moved and not source_restarted:
        return blame_restart(lost, terms, restarts)
    return lost


class ClusterWriter(NumberedWriter):
    """A cluster client that writes numbered keys until it is stopped.

    Args:
        lab: The lab to write to.
        name: The writer's name, used as the key prefix.
        rate: Writes per second. The writer does not catch up after an outage.
        at: The host that the client runs on.
        hash_tag: If given, the name starts with it, in braces, so all keys share one slot.
        options: Arguments for its redis-py connections.
    """

    _lab: ClusterLab

    def __init__(
        self,
        lab: ClusterLab,
        name: str,
        *,
        rate: float,
        at: str = CLIENT,
        hash_tag: str = "",
        **options: Any,
    ) -> None:
        # The slot client connects lazily. This client never connects; it checks the options now.
        lab._world.async_client(next(iter(lab.nodes)), at=at, **options)
        name = f"{{{hash_tag}}}{name}" if hash_tag else name
        super().__init__(lab, lab.slot_client(at=at, **options), name=name, rate=rate)

    @property
    def redirects(self) -> RedirectStats:
        """The counts of redirects, TRYAGAIN errors and slot map refreshes so far."""
        client: SlotClient = self._client
        return client.redirects

    @property
    def slot_map(self) -> dict[int, str]:
        """The client's current slot map: node names by slot."""
        client: SlotClient = self._client
        addresses = client.slot_map.copy()
        names = {address: self._node_at(address) for address in set(addresses.values())}
        return {slot: names[address] for slot, address in addresses.items()}

    @property
    def slot_ranges(self) -> tuple[OwnedRange, ...]:
        """The client's current slot map as (first slot, last slot, node name), in slot order."""
        client: SlotClient = self._client
        return overlay_ranges(
            [
                (first, last, None if owner is None else self._node_at(owner))
                for first, last, owner in client.slot_layers
            ]
        )

    def missing(self) -> list[Write]:
        """Return the acknowledged writes that the cluster does not have.

        Raises:
            redis.RedisError: A slot is not served.
        """
        expected = self.acknowledged
        with self._lab._recorder.before("find_lost", self.name), reading_back():
            values = self._lab.run(self._lab.read_all([write.key for write in expected]))
        pairs = zip(expected, values, strict=True)
        return [write for write, value in pairs if value != str(write.number)]

    def lost(self) -> list[LostWrite]:
        """Return the acknowledged writes that were lost, each with the cause."""
        missing, restarts = self.missing(), restarts_of(self._lab)
        return [
            explain_cluster_loss(each, self._lab.master_history(slot_of(each)), restarts)
            for each in missing
        ]

    async def _send(self, write: Write) -> str:
        """SET a write's key on the slot's owner, and return that node's name."""
        client: SlotClient = self._client
        expiry = self._lab._keys_expire_s
        expiry_args = () if expiry is None else ("EX", expiry)
        _, address = await client.execute(write.key, "SET", write.key, write.number, *expiry_args)
        return self._node_at(address)
