"""The `attach` function, and the attached lab classes for each kind of deployment."""

from __future__ import annotations

from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, ClassVar, cast

import redis

from redislab.attached import rules
from redislab.attached.addresses import Access, parse_addresses
from redislab.attached.backends import (
    ClusterBackend,
    ReplicasBackend,
    SentinelsBackend,
    ServerBackend,
)
from redislab.attached.base import AttachedLab
from redislab.attached.delegation import Delegated, DelegatedMethod
from redislab.attached.directory import endpoints_of
from redislab.attached.discovery import ReplicationFinder
from redislab.attached.rules import DrillsOffError
from redislab.attached.watcher import Watcher
from redislab.attached.world import ExternalWorld, refuse
from redislab.cluster.slots import key_slot
from redislab.i18n import tr_noop
from redislab.labs.cluster.snapshot import ClusterSnapshot
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.snapshot import Snapshot
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicationSnapshot
from redislab.labs.replication.writer import FixedWriter
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.worlds.base import Event, LogLine, NodeHandle

if TYPE_CHECKING:
    from redislab.views.topologies.cluster import ClusterView
    from redislab.views.topologies.replication import BacklogView, TopologyView
    from redislab.views.topologies.sentinel import SentinelView
    from redislab.views.topologies.server import ServerView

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
    """A lab attached to a single existing server.

    Attributes:
        snapshot: A method that queries the server and returns its state.
        node: The handle of the server: its name, host and port.
    """

    _backend_class = ServerBackend

    snapshot = DelegatedMethod[Snapshot]()
    node = Delegated[NodeHandle]()

    def writer(self, *, rate: float = 10.0) -> FixedWriter:
        """Start a client that writes numbered keys and records the outcome of each write."""
        self._check_rate(rate)
        return self._fixed_writer(self.node, rate)

    def view(self, _name: str = "") -> ServerView:
        """Return a view of the server, which is live in a notebook and a recording on a page."""
        from redislab.attached.views import server_view

        return server_view(self)


class AttachedReplicas(AttachedLab):
    """A lab attached to an existing master and its replicas.

    Attributes:
        master: The current master, as the servers report it.
        replicas: All servers except the master, including unresponsive ones.
        snapshot: A method that queries the servers and returns their state.
        router: A method that returns a client, which writes to the master and reads from the
            replicas.
    """

    _backend_class = ReplicasBackend

    master = Delegated[NodeHandle]()
    replicas = Delegated[list[NodeHandle]]()
    snapshot = DelegatedMethod[ReplicationSnapshot]()
    router = DelegatedMethod[Any]()

    def writer(self, *, rate: float = 10.0) -> FixedWriter:
        """Start a client that writes numbered keys to the current master, and never switches."""
        self._check_rate(rate)
        return self._fixed_writer(self.master, rate)

    def view(self, name: str = "topology") -> TopologyView | BacklogView:
        """Return a view of the servers: "topology" or "backlog"."""
        from redislab.attached.views import replicas_view

        return cast("TopologyView | BacklogView", replicas_view(self, name))

    def _writable(self) -> NodeRef:
        """Return the master, the node for a load that writes."""
        return self.master

    promote = follow = add_replica = write_for = repair = refuse


class _AttachedFailover(AttachedLab):
    """The base class of Sentinel and cluster labs, whose writers follow a failover.

    Attributes:
        topology: A method that returns the current view of the Sentinels or cluster nodes, without
            the servers' statistics.
        log_events: A method that returns the failure detection and failover events.
        log_lines: A method that returns the events that a node has published, as log lines.
        master_history: A method that returns the successive masters.
        writers: The clients that `writer` has started, in order.
        writer_of: A method that returns a writer by its name.
    """

    _backend_class: ClassVar[type] = SentinelsBackend

    topology = DelegatedMethod[Any]()
    log_events = DelegatedMethod[list[Event]]()
    log_lines = DelegatedMethod[list[LogLine]]()
    master_history = DelegatedMethod[list[Any]]()
    writers = Delegated[tuple[Any, ...]]()
    writer_of = DelegatedMethod[Any]()

    def writer(self, *, rate: float = 10.0, **options: Any) -> Any:
        """Start a client that writes numbered keys and records the outcome of each write.

        Args:
            rate: Writes per second. More than 1,000 need drills.
            options: Arguments for redis-py.
        """
        self._check_rate(rate)
        writer = cast("Any", self._backend).writer(rate=rate, **options)
        self._started.append(writer)
        return writer


class AttachedSentinels(_AttachedFailover):
    """A lab attached to an existing master with its replicas and Sentinels.

    Attributes:
        service: The master name in the Sentinel configuration.
        snapshot: A method that queries the servers and Sentinels and returns their state.
        master: The current master, according to the Sentinels.
        replicas: All servers except that master.
        servers: The Redis servers, both masters and replicas.
        sentinels: The Sentinels.
        replica_client: A method that returns a blocking client for the replicas, used round-robin.
        sentinel_client: A method that returns a blocking client for a Sentinel, by default the
            first one.
    """

    _backend_class = SentinelsBackend
    _backend: SentinelsBackend

    snapshot = DelegatedMethod[SentinelSnapshot]()
    service = Delegated[str]()
    master = Delegated[NodeHandle]()
    replicas = Delegated[list[NodeHandle]]()
    servers = Delegated[list[NodeHandle]]()
    sentinels = Delegated[list[NodeHandle]]()
    replica_client = DelegatedMethod[redis.Redis]()
    sentinel_client = DelegatedMethod[redis.Redis]()

    def failover(self, sentinel: NodeRef | None = None) -> None:
        """Send `SENTINEL FAILOVER` to a Sentinel. Needs drills."""
        self._require_drills("SENTINEL FAILOVER")
        self._backend.failover(sentinel)

    def view(self, _name: str = "") -> SentinelView:
        """Return a view of the servers and of each Sentinel's state."""
        from redislab.attached.views import sentinels_view

        return sentinels_view(self)


class AttachedCluster(_AttachedFailover):
    """A lab attached to an existing cluster.

    Attributes:
        snapshot: A method that returns the state of every node and its view of the cluster.
        topology: A method that returns every node's view of the cluster, without INFO.
        master_history: A method that returns the observed masters of a slot, with times that are
            accurate to about a second.
        masters: The nodes that currently report serving slots.
        owner: A method that returns the node that serves a key, or a slot given by its number.
        replicas_of: A method that returns the nodes that report being replicas of a master.
        id_of: A method that returns a node's cluster ID, 40 hexadecimal digits.
        read_all: A coroutine method that reads keys from the nodes that currently own them.
        slot_client: A method that returns an asyncio client, which exposes its slot map and counts
            redirects.
    """

    _backend_class = ClusterBackend
    _backend: ClusterBackend

    snapshot = DelegatedMethod[ClusterSnapshot]()
    topology = DelegatedMethod[ClusterSnapshot]()
    master_history = DelegatedMethod[list[Any]]()
    log_events = DelegatedMethod[list[Event]]()
    masters = Delegated[list[NodeHandle]]()
    owner = DelegatedMethod[NodeHandle]()
    replicas_of = DelegatedMethod[list[NodeHandle]]()
    id_of = DelegatedMethod[str]()
    read_all = DelegatedMethod[Coroutine[Any, Any, list[str | None]]]()
    slot_client = DelegatedMethod[Any]()

    def cluster_command(self, node: NodeRef, *words: Any) -> Any:
        """Send a CLUSTER command to a node, such as `lab.cluster_command("redis-1", "MYID")`.

        Raises:
            DrillsOffError: If the command is not read-only, and drills are not allowed.
            redis.RedisError: If the node returns an error or does not answer.
        """
        command = rules.command_word(words[0]) if words else ""
        if command not in rules.READ_ONLY_CLUSTER_COMMANDS:
            self._require_drills(f"CLUSTER {command}")
        return self._backend.cluster_command(node, *words)

    def failover(self, replica: NodeRef, how: str = "") -> None:
        """Promote a replica with `CLUSTER FAILOVER`. Needs drills."""
        self._require_drills("CLUSTER FAILOVER")
        self._backend.failover(replica, how)

    def view(self, _name: str = "") -> ClusterView:
        """Return a view of the cluster and its slot assignment."""
        from redislab.attached.views import cluster_view

        return cluster_view(self)

    def _key_at(self, node: str, name: str) -> str:
        """Return a key under the lab's prefix that hashes to one of the node's slots."""
        slots = self.topology().claims().get(node)
        self._node(node).route()  # raises with the reason if it is unreachable
        if not slots:
            message = tr_noop("{node} serves no slots: measure a master")
            raise translated_refusal(ValueError, message, node=node)
        keys = (self._own_key(f"{name}:{{{number}}}") for number in range(1_000_000))
        for key in keys:
            if slots >> key_slot(key.encode()) & 1:
                return key
        raise ValueError(f"{node} serves no keys with the prefix {self.keys_prefix}")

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
) -> AttachedServer | AttachedReplicas | AttachedSentinels | AttachedCluster:
    """Create a lab from servers that are already running, locally or remotely.

        lab = attach("redis://user:password@redis.example.com:6379")
        lab.view()

    It discovers the rest of the deployment: a master's replicas, a cluster's nodes, or the servers
    behind a Sentinel. **It logs in at the addresses that your servers announce**, unless you pass
    `follow=False`. It writes nothing unless you ask it to, and then only keys that begin with
    `lab.keys_prefix` and expire.

    Args:
        addresses: One server is enough. A server is always reached at the address that you give for
            it, so list every tunnel or mapped port. Use "rediss://" for TLS.
        username: The servers' user name, which overrides the one in the address.
        password: The servers' password, which overrides the one in the address.
        sentinel_username: The Sentinels' user name, if different.
        sentinel_password: The Sentinels' password, if different.
        service: The master's name, if the Sentinels monitor several.
        drills: Allow operations that users may notice: a failover, paused writes, a heavy load. A
            failover loses the writes that have not reached a replica.
        follow: If False, connect only to the given addresses.
        tls: redis-py's TLS options, such as `ssl_ca_certs="ca.crt"`.

    Returns:
        An `AttachedServer`, `AttachedReplicas`, `AttachedSentinels` or `AttachedCluster`. Its
            `unreachable` lists the addresses that it cannot use.

    Raises:
        ConnectionError: If no server answers or accepts the login. The message explains why.
        LookupError: If the Sentinels monitor no such master, or several; or if the servers are
            unrelated.
        ValueError: If an address is malformed.
    """
    for name, value in (("drills", drills), ("follow", follow)):
        if isinstance(cast("object", value), str):  # "false" from the environment would be true
            raise TypeError(f"{name} must be True or False, not a string")
    parsed, access = parse_addresses(addresses, tls, username=username, password=password)
    sentinel_access = Access(tls=access.tls).with_login(
        sentinel_username or access.username, sentinel_password or access.password
    )
    endpoints = [*dict.fromkeys(each for address in parsed for each in endpoints_of(address))]
    world = ExternalWorld(access, sentinel_access)
    watcher = Watcher(world)
    try:
        world.run(watcher.start(endpoints, service, follow=follow))
        return _lab_for(watcher, drills=drills)
    except BaseException:
        world.close()
        raise


def _lab_for(
    watcher: Watcher, *, drills: bool
) -> AttachedServer | AttachedReplicas | AttachedSentinels | AttachedCluster:
    """Create the attached lab for the kind of deployment that the watcher has discovered."""
    finder = watcher.finder
    if isinstance(finder, ReplicationFinder):
        if finder.has_peers or len(watcher.topology) > 1:
            return AttachedReplicas(ReplicasBackend(watcher), drills=drills)
        return AttachedServer(ServerBackend(watcher), drills=drills)
    if finder.kind == "sentinel":
        return AttachedSentinels(SentinelsBackend(watcher), drills=drills)
    return AttachedCluster(ClusterBackend(watcher), drills=drills)
