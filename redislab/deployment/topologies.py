"""What a deployment and its faults need to know about each kind of lab.

All queries go through the lab's observer, so they work while the client is cut off.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from itertools import count
from typing import Any, ClassVar

import redis

from redislab import redis_adapter
from redislab.labs.caches import CacheLab
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.snapshot import overlay_ranges
from redislab.labs.core.lab import Lab
from redislab.labs.proxy.ring_lab import RingLab
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.single import SingleLab
from redislab.labs.stack.lab import StackLab
from redislab.worlds.base import OBSERVER, NodeHandle

Condition = Callable[[], bool]
Wait = Callable[[Condition, str], None]
"""Runs the lab until a condition holds. The text says what didn't happen, for a TimeoutError."""

# After a failover, Sentinel can take a second to connect to the new master. With a shorter timeout
# than that, it would replace that master too.
_DOWN_AFTER_MS = 1500
_SWITCHOVER_TIMEOUT_MS = 10_000
_SENTINEL_SETTINGS = ("down-after-milliseconds", "failover-timeout", "parallel-syncs")


class Topology:
    """Independent servers, and the base class of the other topologies.

    Attributes:
        name: What users call it.
        lab_class: Its kind of lab.
        defaults: The lab's arguments: few nodes, and timeouts that are short enough for real time.
        is_replicated: Whether its masters can have replicas.
        lab: The lab.
    """

    name: ClassVar[str] = "caches"
    lab_class: ClassVar[type[Lab]] = CacheLab
    defaults: ClassVar[Mapping[str, Any]] = {"caches": 3}
    is_replicated: ClassVar[bool] = False

    def __init__(self, lab: Any) -> None:
        self.lab = lab

    def entry(self) -> NodeHandle:
        """Return where the URL leads now; raise LookupError if nobody knows."""
        return self.lab.find(self.masters()[0])  # type: ignore[no-any-return]

    def masters(self) -> list[str]:
        """Return the servers that are meant to take writes, even if they are down."""
        return self.named("redis", "cache")

    def replicas_of(self, master: str) -> list[str]:
        """Return the servers that could replace a master."""
        return []

    def peers_of(self, master: str) -> list[str]:
        """Return the nodes that a master could be cut off from. Caches never talk to each other."""
        return [name for name in self.named("redis", "sentinel", "proxy") if name != master]

    def hurry(self) -> bool:
        """Replace a dead master without a timeout, where that is safe. False means try again."""
        return True

    def replace(self, master: str, wait: Wait) -> None:
        """Wait until a replica has taken over from a dead master."""
        wait(lambda: master not in self.masters(), f"no replica replaced {master}")

    def switch(self, master: str, replica: str, wait: Wait) -> None:
        """Swap the roles of a master and its replica, without losing a write or a connection."""
        raise ValueError(f"the topology {self.name!r} has no planned switchover")

    def rejoin(self, server: str, wait: Wait) -> None:
        """Make a server that has restarted or was cut off follow its current master."""

    def named(self, *prefixes: str) -> list[str]:
        """Return the nodes whose names begin with one of the prefixes."""
        return [name for name in self.lab.nodes if name.startswith(prefixes)]

    def send(self, node: str, *words: object) -> Any:
        """Send a command that no fault of the client affects, and return the reply."""
        client = self.lab._observer(node)
        try:
            return client.execute_command(*words)
        except redis.ConnectionError:  # the connection may predate a restart
            return client.execute_command(*words)

    def info(self, node: str) -> Mapping[str, Any]:
        """Return a node's INFO fields, or nothing if it doesn't answer."""
        return self.lab._fetch_info(node) or {}

    def is_running(self, node: str) -> bool:
        """Return whether a node is neither dead nor frozen."""
        return bool(self.lab.backend.state(node) == "running")

    def _require_running(self, master: str) -> None:
        if not self.is_running(master):
            raise RuntimeError(f"the master {master} is dead or frozen, so it can't hand over")

    def _follow(self, server: str, master: str, wait: Wait) -> None:
        target = self.lab.find(master)
        self.send(server, "REPLICAOF", target.host, target.port)
        if not {(server, master), (master, server)} & set(self.lab.cuts):
            wait(
                lambda: self.info(server).get("master_link_status") == "up",
                f"{server} did not sync with {master}",
            )

    def _restore_roles(self, server: str, master: str, wait: Wait) -> None:
        """Make a server follow its master. A restart gives both the roles in their files."""
        if self.info(master).get("role") == "slave":
            self.send(master, "REPLICAOF", "NO", "ONE")
        if server != master:
            self._follow(server, master, wait)

    def _wait_for_sentinels(self, wait: Wait) -> None:
        """Wait until the Sentinels agree and see their masters, so that no failover is pending."""

        def are_calm() -> bool:
            views = [
                {name: (each["port"], each["flags"]) for name, each in masters.items()}
                for sentinel in filter(self.is_running, self.named("sentinel"))
                for masters in [self.lab._observer(sentinel).sentinel_masters()]
            ]
            flags = {flag for view in views for _, flag in view.values()}
            return flags <= {"master"} and all(view == views[0] for view in views)

        wait(are_calm, "the Sentinels did not agree on a running master")


class Single(Topology):
    """One server."""

    name = "single"
    lab_class = SingleLab
    defaults: ClassVar[Mapping[str, Any]] = {}


class Ring(Topology):
    """Shards behind a proxy."""

    name = "ring"
    lab_class: ClassVar[type[Lab]] = RingLab
    defaults: ClassVar[Mapping[str, Any]] = {}

    def entry(self) -> NodeHandle:
        """Return the first proxy."""
        return self.lab.find(self.named("proxy")[0])  # type: ignore[no-any-return]

    def rejoin(self, server: str, wait: Wait) -> None:
        """Wait until the proxies use the shard again, which they may have ejected."""
        self._wait_for_proxies(server, server, wait)

    def _wait_for_proxies(self, shard: str, server: str, wait: Wait) -> None:
        """Wait until a read of one of a shard's keys reaches this server through each proxy."""
        key = next(x for n in count() if self.lab.shard_of(x := f"redislab:probe:{n}") == shard)

        def misses() -> int:
            return int(self.info(server).get("keyspace_misses", 0))

        def is_used_by(proxy: str) -> bool:
            before = misses()
            with self.lab.client(proxy, at=OBSERVER) as client, suppress(redis.ResponseError):
                client.get(key)
            return misses() > before

        wait(
            lambda: all(map(is_used_by, filter(self.is_running, self.named("proxy")))),
            f"the proxies did not send the keys of {shard} to {server}",
        )


class Replication(Topology):
    """A master and its replicas, with an operator who promotes one at once."""

    name = "replication"
    lab_class: ClassVar[type[Lab]] = ReplicationLab
    defaults: ClassVar[Mapping[str, Any]] = {"replicas": 1}
    is_replicated = True

    def __init__(self, lab: Any) -> None:
        super().__init__(lab)
        self._master = self.named("redis")[0]

    def masters(self) -> list[str]:
        """Return the server that was last made the master."""
        return [self._master]

    def replicas_of(self, master: str) -> list[str]:
        """Return all other servers."""
        return [name for name in self.named("redis") if name != master]

    def replace(self, master: str, wait: Wait) -> None:
        """Promote the first running replica, and point the others at it."""
        self._master, *others = filter(self.is_running, self.replicas_of(master))
        self.lab.promote(self._master)
        for name in others:
            self.rejoin(name, wait)

    def switch(self, master: str, replica: str, wait: Wait) -> None:
        """Use `FAILOVER`, which pauses the writes until the replica has them all."""
        self._require_running(master)
        target = self.lab.find(replica)
        timeout = ("TIMEOUT", _SWITCHOVER_TIMEOUT_MS)
        self.send(master, "FAILOVER", "TO", target.host, target.port, *timeout)
        wait(
            lambda: self.info(master).get("master_failover_state") == "no-failover",
            f"{master} did not finish the switchover",
        )
        if self.info(replica).get("role") != "master":
            raise TimeoutError(f"{replica} did not catch up with {master}, which keeps its role")
        self._master = replica
        for name in filter(self.is_running, self.replicas_of(replica)):
            self._follow(name, replica, wait)

    def rejoin(self, server: str, wait: Wait) -> None:
        """Send `REPLICAOF`, and wait for the link."""
        self._restore_roles(server, self.masters()[0], wait)


class Sentinel(Replication):
    """A master and its replicas, with Sentinels."""

    name = "sentinel"
    lab_class = SentinelLab
    defaults: ClassVar[Mapping[str, Any]] = {
        "replicas": 1,
        "sentinels": 1,
        "down_after_ms": _DOWN_AFTER_MS,
        "failover_timeout_ms": 3000,
    }

    def masters(self) -> list[str]:
        """Return the master of the Sentinel with the newest configuration, or the last known."""
        newest = -1
        for sentinel in filter(self.is_running, self.named("sentinel")):
            with suppress(redis.RedisError, KeyError):
                state = self._state(sentinel)
                if (epoch := int(state["config-epoch"])) > newest:
                    self._master, newest = self._server_at(int(state["port"])), epoch
        return [self._master]

    def hurry(self) -> bool:
        """Force the failover if there is one Sentinel. Others could start a second one."""
        if len(sentinels := self.named("sentinel")) == 1:
            try:
                self.send(sentinels[0], "SENTINEL", "FAILOVER", self.lab.service)
            except redis.ResponseError as refusal:
                return "NOGOODSLAVE" not in str(refusal)  # a new Sentinel has yet to query it
        return True

    def replace(self, master: str, wait: Wait) -> None:
        """Wait until all Sentinels report another master."""

        def is_replaced() -> bool:
            reported = {each.master for each in self.lab.topology().sentinels if each.up}
            return len(reported) == 1 and master not in reported

        wait(
            is_replaced,
            f"the Sentinels did not replace {master}. A majority of them must be running, and able"
            " to reach a replica",
        )

    def switch(self, master: str, replica: str, wait: Wait) -> None:
        """Switch as a managed service does, and then tell the Sentinels.

        `SENTINEL FAILOVER` would disconnect the clients, which hides the `READONLY` errors.
        """
        super().switch(master, replica, wait)
        service, target = self.lab.service, self.lab.find(replica)
        sentinels = list(filter(self.is_running, self.named("sentinel")))
        for sentinel in sentinels:
            state = self._state(sentinel)
            settings = [word for name in _SENTINEL_SETTINGS for word in (name, state[name])]
            if self.lab._password:
                settings += ["auth-pass", self.lab._password]
            with self.lab._observer(sentinel).pipeline(transaction=False) as pipe:
                pipe.execute_command("SENTINEL", "REMOVE", service)
                monitor = (service, target.host, target.port, state["quorum"])
                pipe.execute_command("SENTINEL", "MONITOR", *monitor)
                pipe.execute_command("SENTINEL", "SET", service, *settings)
                pipe.execute()

        def has_rediscovered(sentinel: str) -> bool:
            state = self._state(sentinel)
            peers = int(state["num-other-sentinels"])
            return int(state["num-slaves"]) > 0 and peers >= len(sentinels) - 1

        wait(lambda: all(map(has_rediscovered, sentinels)), "the Sentinels did not find each other")

    def rejoin(self, server: str, wait: Wait) -> None:
        """Demote the server, which the Sentinels would take ten seconds for, and wait for them."""
        self._wait_for_sentinels(wait)
        super().rejoin(server, wait)
        port = str(self.lab.find(server).port)

        def is_seen_by(sentinel: str) -> bool:
            replicas = self.lab._observer(sentinel).sentinel_slaves(self.lab.service)
            return not any(str(x["port"]) == port and x["flags"] != "slave" for x in replicas)

        sentinels = list(filter(self.is_running, self.named("sentinel")))
        wait(lambda: all(map(is_seen_by, sentinels)), f"the Sentinels did not find {server} again")

    def _state(self, sentinel: str) -> Mapping[str, Any]:
        return redis_adapter.sentinel_master(self.lab._observer(sentinel), self.lab.service)  # type: ignore[no-any-return]

    def _server_at(self, port: int) -> str:
        return {each.port: str(each.name) for each in self.lab.servers}[port]


class Cluster(Topology):
    """Redis Cluster."""

    name = "cluster"
    lab_class = ClusterLab
    defaults: ClassVar[Mapping[str, Any]] = {"node_timeout_ms": 1000}
    is_replicated = True

    def entry(self) -> NodeHandle:
        """Return a running node, from which a cluster client learns of the others."""
        running = filter(self.is_running, self.lab.nodes)
        return self.lab.find(next(running, None))  # type: ignore[no-any-return]

    def masters(self) -> list[str]:
        """Return the owners of the slots, in slot order. The newest claim that is known wins."""
        claims = sorted(
            (view.epoch, view.name, first, last)
            for member in self.lab.topology().members
            for view in member.sights.values()
            for first, last in view.slots
        )
        owners = overlay_ranges([(first, last, name) for _, name, first, last in claims])
        return list(dict.fromkeys(name for _, _, name in owners))

    def replicas_of(self, master: str) -> list[str]:
        """Return the nodes that say that they replicate a master."""
        return [each.name for each in self.lab.replicas_of(master)]

    def replace(self, master: str, wait: Wait) -> None:
        """Wait until every running node has other owners for all slots."""
        own_id = self.lab.id_of(master)

        def has_moved_on(node: str) -> bool:
            slots = str(self.lab.cluster_command(node, "SLOTS"))
            return own_id not in slots and self._is_ok(node)

        running = list(filter(self.is_running, self.lab.nodes))
        wait(lambda: all(map(has_moved_on, running)), f"no replica replaced {master}")

    def switch(self, master: str, replica: str, wait: Wait) -> None:
        """Use `CLUSTER FAILOVER`, after which the old master redirects with `MOVED`."""
        self._require_running(master)
        self.lab.failover(replica)
        wait(
            lambda: master in self.replicas_of(replica) and self.lab.snapshot().settled,
            f"{replica} did not take over from {master}",
        )

    def _is_ok(self, node: str) -> bool:
        return "cluster_state:ok" in str(self.lab.cluster_command(node, "INFO"))


class Stack(Ring):
    """Proxies with a virtual IP, shards with replicas, and Sentinels."""

    name = "stack"
    lab_class = StackLab
    defaults: ClassVar[Mapping[str, Any]] = {
        "down_after_ms": _DOWN_AFTER_MS,
        "failover_timeout_ms": 3000,
    }
    is_replicated = True

    def __init__(self, lab: Any) -> None:
        super().__init__(lab)
        self._masters = {shard: str(lab.members(shard)[0]) for shard in lab.shards}

    def entry(self) -> NodeHandle:
        """Return the virtual IP."""
        return self.lab.address  # type: ignore[no-any-return]

    def masters(self) -> list[str]:
        """Return each shard's master, according to the Sentinels, or the last known."""
        for shard in self._masters:
            with suppress(LookupError):
                self._masters[shard] = self.lab.master(shard).name
        return list(self._masters.values())

    def replicas_of(self, master: str) -> list[str]:
        """Return the other servers of the master's shard."""
        return [
            each.name for each in self.lab.members(self._shard_of(master)) if str(each) != master
        ]

    def replace(self, master: str, wait: Wait) -> None:
        """Wait until the proxies send the shard's keys elsewhere."""
        shard = self._shard_of(master)
        wait(
            lambda: master not in self.masters(),
            f"the Sentinels did not replace {master}. A majority of them must be running, and able"
            " to reach a replica",
        )
        self._wait_for_proxies(shard, self._masters[shard], wait)

    def rejoin(self, server: str, wait: Wait) -> None:
        """Demote the server, which the Sentinels would take ten seconds for, and wait for all."""
        shard = self._shard_of(server)
        self._wait_for_sentinels(wait)
        master = self.lab.master(shard).name
        self._restore_roles(server, master, wait)
        self._wait_for_proxies(shard, master, wait)

    def _shard_of(self, server: str) -> str:
        members = {str(x): shard for shard in self.lab.shards for x in self.lab.members(shard)}
        return str(members[server])


TOPOLOGIES: dict[str, type[Topology]] = {
    each.name: each for each in (Sentinel, Cluster, Single, Replication, Ring, Stack, Topology)
}


def topology_of(lab: Lab) -> Topology:
    """Return the topology of a lab that has just started."""
    return next(each for each in TOPOLOGIES.values() if isinstance(lab, each.lab_class))(lab)


def with_defaults(topology: str, arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return all arguments for a topology's lab. The quorum is a majority unless it is given.

    Raises:
        ValueError: There is no such topology.
    """
    if topology not in TOPOLOGIES:
        raise ValueError(f"no topology {topology!r}; available: {', '.join(TOPOLOGIES)}")
    settings = {**TOPOLOGIES[topology].defaults, **arguments}
    if isinstance(settings.get("sentinels"), int):  # the lab rejects anything else
        settings.setdefault("quorum", settings["sentinels"] // 2 + 1)
    return settings
