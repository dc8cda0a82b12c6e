"""Snapshots of a `StackLab`: its shards, Sentinels, proxies and virtual IP."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.proxy.snapshot import ProxyState, RingSnapshot, shard_state
from redislab.labs.replication.lab import replica_status
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus, parse_sentinel_status

# The IS-MASTER-DOWN-BY-ADDR reply of a Sentinel that has not voted: (down, leader, epoch).
_NO_VOTE = (0, "*", 0)


@dataclass(frozen=True, slots=True)
class ShardGroup:
    """The state of a replicated shard: a master and its replicas.

    Attributes:
        name: The shard's name in the Sentinel and proxy configurations.
        group: Its servers, and each Sentinel's view of its master.
        targets: The server that each proxy routes the shard's keys to, by proxy name.
    """

    name: str
    group: SentinelSnapshot
    targets: Mapping[str, str]

    @property
    def master(self) -> NodeSnapshot:
        """The master that the Sentinels report."""
        return self.group.master

    @property
    def keys(self) -> int:
        """The number of keys on the master."""
        return self.group.master.keys

    @property
    def settled(self) -> bool:
        """Whether `SentinelSnapshot.settled` holds and every proxy routes to the master."""
        return self.group.settled and set(self.targets.values()) == {self.group.master_name}


@dataclass(frozen=True, slots=True)
class StackSnapshot:
    """The state of a `StackLab` at a point in time.

    Attributes:
        time: The lab time, in seconds.
        shards: All shards, in order.
        proxies: All proxies, in order.
        holders: The proxies that hold the virtual IP. More than one is a split brain.
        routers: The keepalived state of each proxy: "MASTER", "BACKUP", "FAULT" or "INIT".
        cuts: The active cuts, as (from, to).
        delays: The active delays, as (a, b, one-way seconds).
    """

    time: float
    shards: tuple[ShardGroup, ...]
    proxies: tuple[ProxyState, ...]
    holders: tuple[str, ...]
    routers: Mapping[str, str]
    cuts: tuple[tuple[str, str], ...] = ()
    delays: tuple[tuple[str, str, float], ...] = ()

    @property
    def sentinels(self) -> tuple[SentinelStatus, ...]:
        """The status of each Sentinel, with its view of the first shard."""
        return self.shards[0].group.sentinels

    @property
    def settled(self) -> bool:
        """Whether all shards are settled, all proxies are up, and exactly one holds the IP."""
        return (
            len(self.holders) == 1
            and all(each.settled for each in self.shards)
            and all(each.up for each in self.proxies)
        )

    @property
    def ring(self) -> RingSnapshot:
        """This state as a `RingSnapshot`, with each shard represented by its master."""
        masters = [replace(each.master, name=each.name) for each in self.shards]
        shards = tuple(shard_state(each, 1, self.proxies) for each in masters)
        return RingSnapshot(self.time, shards, self.proxies, self.cuts, self.delays)

    def shard(self, name: object) -> ShardGroup:
        """Return a shard's state by name; raise KeyError if it is unknown."""
        for each in self.shards:
            if each.name == str(name):
                return each
        raise KeyError(str(name))

    def proxy(self, name: object) -> ProxyState:
        """Return a proxy's state by name or handle; raise KeyError if it is unknown."""
        for each in self.proxies:
            if each.name == str(name):
                return each
        raise KeyError(str(name))

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


def parse_sentinel_masters(
    known: SentinelStatus,
    masters: Mapping[str, Mapping[str, Any]],
    names: Mapping[tuple[str, int], str],
) -> dict[str, SentinelStatus]:
    """Build a Sentinel's status for each master from its SENTINEL MASTERS reply.

    Args:
        known: The Sentinel's name, address and process state.
        masters: The reply, by master name.
        names: The server names by address.
    """
    return {
        service: parse_sentinel_status(known, master, _NO_VOTE, {}, names, {})
        for service, master in masters.items()
    }


def shard_group(
    name: str,
    time: float,
    nodes: Sequence[NodeSnapshot],
    statuses: Sequence[SentinelStatus],
    targets: Mapping[str, str],
) -> ShardGroup:
    """Build a shard's state from the snapshots of its servers and Sentinels.

    Args:
        name: The name of the shard.
        time: The lab time, in seconds.
        nodes: The snapshots of its servers.
        statuses: Each Sentinel's view of its master.
        targets: The server that each proxy routes its keys to.
    """
    by_address = {(each.host, each.port): each for each in nodes}
    followers = tuple(replica_status(each, by_address) for each in nodes if each.role == "slave")
    group = SentinelSnapshot(time, tuple(nodes), followers, tuple(statuses))
    return ShardGroup(name, group, targets)
