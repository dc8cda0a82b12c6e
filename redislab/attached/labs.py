"""`attach`, and what each kind of attached lab offers beyond `AttachedLab`."""

from __future__ import annotations

from collections.abc import Coroutine, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, cast

import redis

from redislab.attached import rules
from redislab.attached.addresses import Access, read_addresses
from redislab.attached.backends import (
    ClusterBackend,
    ReplicasBackend,
    SentinelsBackend,
    ServerBackend,
)
from redislab.attached.base import AttachedLab
from redislab.attached.directory import endpoints_of
from redislab.attached.finding import ReplicationFinder
from redislab.attached.offering import Call, Offered
from redislab.attached.rules import DrillsOffError
from redislab.attached.watcher import Watcher
from redislab.attached.world import OutsideWorld, refuse
from redislab.cluster.slots import key_slot
from redislab.labs.base import Named
from redislab.labs.byhand import FixedWriter
from redislab.labs.refusals import refusal
from redislab.worlds.base import Event, LogLine, NodeHandle

if TYPE_CHECKING:
    from redislab.benchmark import Result

__all__ = [
    "AttachedCluster",
    "AttachedLab",
    "AttachedReplicas",
    "AttachedSentinels",
    "AttachedServer",
    "DrillsOffError",
    "attach",
]


class AttachedServer(AttachedLab):
    """One server that runs elsewhere."""

    node = Offered[NodeHandle]()

    def writer(self, *, rate: float = 10.0) -> FixedWriter:
        """Start a client that writes numbered keys, and records what became of each write."""
        self._check_rate(rate)
        return self._fixed_writer(self.node, rate)

    def view(self, _name: str = "") -> Any:
        """A picture of the server. It is live in a notebook, and a recording on a page."""
        from redislab.attached.views import server_view

        return server_view(self)


class AttachedReplicas(AttachedLab):
    """A master with replicas that run elsewhere."""

    master = Offered[NodeHandle]()
    replicas = Offered[list[NodeHandle]]()
    router = Call[Any]()

    def writer(self, *, rate: float = 10.0) -> FixedWriter:
        """Start a client that writes numbered keys to the present master, and stays with it."""
        self._check_rate(rate)
        return self._fixed_writer(self.master, rate)

    def measure_together(self, loads: Mapping[Named, Mapping[str, Any]]) -> dict[str, Result]:
        """Measure several servers at the same time; `loads` has the arguments of `measure`."""
        named = {str(node): load for node, load in loads.items()}
        with ThreadPoolExecutor(max(1, len(named))) as pool:
            running = {it: pool.submit(self.measure, node=it, **named[it]) for it in named}
            return {name: future.result() for name, future in running.items()}

    def view(self, name: str = "topology") -> Any:
        """A picture of the servers: "topology" or "backlog"."""
        from redislab.attached.views import replicas_view

        return replicas_view(self, name)

    def _writable(self) -> Named:
        return self.master

    promote = follow = add_replica = write_for = repair = refuse


class _AttachedFailover(AttachedLab):
    """What Sentinels and clusters share: writers that follow a failover."""

    ask = Call[Any]()
    told = Call[list[Event]]()
    log_lines = Call[list[LogLine]]()
    reigns = Call[list[Any]]()
    writers = Offered[tuple[Any, ...]]()
    writer_of = Call[Any]()

    def writer(self, *, rate: float = 10.0, **options: Any) -> Any:
        """Start a client that writes numbered keys, and records what became of each write.

        Args:
            rate: Writes per second. More than 1,000 need drills.
            options: Arguments for redis-py.
        """
        self._check_rate(rate)
        writer = cast("Any", self._backend).writer(rate=rate, **options)
        self._started.append(writer)
        return writer


class AttachedSentinels(_AttachedFailover):
    """A master with replicas and Sentinels that run elsewhere."""

    _backend: SentinelsBackend

    service = Offered[str]()
    master = Offered[NodeHandle]()
    replicas = Offered[list[NodeHandle]]()
    servers = Offered[list[NodeHandle]]()
    sentinels = Offered[list[NodeHandle]]()
    name_in = Call[str]()
    replica_client = Call[redis.Redis]()
    sentinel_client = Call[redis.Redis]()

    def failover(self, sentinel: Named | None = None) -> None:
        """Ask a Sentinel for a failover, as `SENTINEL FAILOVER` does: a drill."""
        self._drill("SENTINEL FAILOVER")
        self._backend.failover(sentinel)

    def view(self, _name: str = "") -> Any:
        """A picture of the servers and of what each Sentinel thinks."""
        from redislab.attached.views import sentinels_view

        return sentinels_view(self)


class AttachedCluster(_AttachedFailover):
    """A cluster whose nodes run elsewhere."""

    _backend: ClusterBackend

    masters = Offered[list[NodeHandle]]()
    owner = Call[NodeHandle]()
    replicas_of = Call[list[NodeHandle]]()
    id_of = Call[str]()
    read_all = Call[Coroutine[Any, Any, list[str | None]]]()
    slot_client = Call[Any]()

    def tell(self, node: Named, *words: Any) -> Any:
        """Send a CLUSTER command to a node, such as `lab.tell("redis-1", "MYID")`.

        Raises:
            DrillsOffError: It is not one of the read-only commands, and drills are not allowed.
            redis.RedisError: The node refuses, or does not answer.
        """
        command = rules.command_word(words[0]) if words else ""
        if command not in rules.READ_ONLY_CLUSTER_COMMANDS:
            self._drill(f"CLUSTER {command}")
        return self._backend.tell(node, *words)

    def failover(self, replica: Named, how: str = "") -> None:
        """Let a replica take its master's place, as `CLUSTER FAILOVER` does: a drill."""
        self._drill("CLUSTER FAILOVER")
        self._backend.failover(replica, how)

    def view(self, _name: str = "") -> Any:
        """A picture of the cluster: who serves which slots."""
        from redislab.attached.views import cluster_view

        return cluster_view(self)

    def _key_at(self, node: str, name: str) -> str:
        slots = self.ask().claims().get(node)
        self._node(node).route()  # says why, if it is unreachable
        if not slots:
            raise refusal(ValueError(f"{node} serves no slots: measure a master"))
        keys = (f"{self.keys_prefix}{name}:{{{number}}}" for number in range(1_000_000))
        for key in keys:
            if slots >> key_slot(key.encode()) & 1:
                return key
        raise ValueError(f"{node} serves no key that begins with {self.keys_prefix}")

    reshard = rebalance = add_master = add_replica = remove = refuse


def attach(
    *addresses: str,
    username: str | None = None,
    password: str | None = None,
    sentinel_username: str | None = None,
    sentinel_password: str | None = None,
    service: str = "",
    drills: bool = False,
    follow: bool = True,
    **tls: Any,
) -> AttachedLab:
    """Make a lab of servers that run already, here or elsewhere.

        lab = attach("redis://user:password@redis.example.com:6379")
        lab.view()

    It finds out who else is there: the replicas of a master, the nodes of a cluster, and all of
    them behind a Sentinel. **It logs in at the addresses that your servers announce**, unless you
    say `follow=False`. It writes nothing unless you ask for it, and then only keys that begin with
    `lab.keys_prefix` and expire within an hour.

    Args:
        addresses: One server is enough. A server is always reached at the address that you give
            for it, so list every tunnel or mapped port. "rediss://" is for TLS.
        username: Of the servers, in place of that in the address.
        password: Of the servers, in place of that in the address.
        sentinel_username: Of the Sentinels, if it is another one.
        sentinel_password: Of the Sentinels, if it is another one.
        service: The name of the master, where the Sentinels watch several.
        drills: Allows what users may notice: a failover, paused writes, a heavy load. A failover
            loses the writes that no replica has yet.
        follow: False connects to the given addresses only.
        tls: redis-py's options, such as `ssl_ca_certs="ca.crt"`.

    Returns:
        An `AttachedServer`, `AttachedReplicas`, `AttachedSentinels` or `AttachedCluster`. Its
        `unreachable` names the addresses that it cannot use.

    Raises:
        ConnectionError: No server answers, or it does not let you in. The message says why.
        LookupError: The Sentinels watch no such master, or several; or the servers are unrelated.
        ValueError: An address is malformed.
    """
    for name, value in (("drills", drills), ("follow", follow)):
        if isinstance(cast("object", value), str):  # "false" from the environment would be true
            raise TypeError(f"{name} is True or False, not text")
    wanted, access = read_addresses(addresses, tls, username=username, password=password)
    sentinel_access = Access(tls=access.tls).with_login(
        sentinel_username or access.username, sentinel_password or access.password
    )
    endpoints = [*dict.fromkeys(each for address in wanted for each in endpoints_of(address))]
    world = OutsideWorld(access, sentinel_access)
    watcher = Watcher(world)
    try:
        world.run(watcher.begin(endpoints, service, follow=follow))
        return _lab_for(watcher, drills=drills)
    except BaseException:
        world.close()
        raise


def _lab_for(watcher: Watcher, *, drills: bool) -> AttachedLab:
    finder = watcher.finder
    if isinstance(finder, ReplicationFinder):
        if finder.has_peers or len(watcher.topology) > 1:
            return AttachedReplicas(ReplicasBackend(watcher), drills=drills)
        return AttachedServer(ServerBackend(watcher), drills=drills)
    if finder.kind == "sentinel":
        return AttachedSentinels(SentinelsBackend(watcher), drills=drills)
    return AttachedCluster(ClusterBackend(watcher), drills=drills)
