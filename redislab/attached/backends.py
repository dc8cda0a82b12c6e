"""The lab classes, adapted for `redislab.attach` to monitor servers that they did not start.

An attached lab holds one of these backends privately, and forwards only the calls that `base.py`
and `labs.py` list. An ordinary lab connects to the address that a node announces. These backends
first translate that address to a verified endpoint (`directory.py`).
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, ClassVar, cast

import redis
import redis.asyncio

from redislab.attached.connections import UNKNOWN_HOST
from redislab.attached.directory import Node
from redislab.attached.discovery import NOT_FOLLOWED_REASON, SentinelFinder, node_views_by_id
from redislab.attached.watcher import Watcher
from redislab.cluster.slots import ALL_SLOTS_MASK
from redislab.i18n import tr
from redislab.labs.cluster.lab import CLIENT_TIMEOUT_SECONDS, ClusterLab
from redislab.labs.cluster.slot_client import SlotClient
from redislab.labs.cluster.snapshot import ClusterSnapshot, Member, NodeView
from redislab.labs.cluster.writer import ClusterWriter
from redislab.labs.core.lost_writes import MasterTerm
from redislab.labs.core.observer import QUERY_TIMEOUT_SECONDS, Observer
from redislab.labs.core.refusals import refusal
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.lab import Lab, NodeRef
from redislab.labs.replication.lab import (
    ReplicaStatus,
    ReplicationLab,
    ReplicationSnapshot,
    replica_status,
)
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus, parse_sentinel_status
from redislab.labs.sentinel.writer import SentinelWriter
from redislab.labs.single import SingleLab
from redislab.worlds.base import CLIENT, Address, NodeHandle, World


class _AttachedObserver(Observer):
    """An observer whose connections log in by themselves, and select no database."""

    _lab: Backend

    def client(self, name: str) -> redis.Redis:
        if name not in self.clients:
            timeout = QUERY_TIMEOUT_SECONDS
            self.clients[name] = self._connect(name, db=0, socket_connect_timeout=timeout)
        return self.clients[name]

    def snapshot(self, handle: NodeHandle) -> NodeSnapshot:
        node = super().snapshot(handle)
        state = "" if node.up else self._lab.unpolled_state(node.name)
        return replace(node, state=state) if state else node


class Backend(Lab):
    """The base class of the four backends."""

    _relayed = False
    _observer_class: ClassVar[type[Observer]] = _AttachedObserver

    def __init__(self, watcher: Watcher) -> None:
        self.keyspace = watcher.world.keyspace
        self.watcher = watcher
        self.members = watcher.world.members
        self._make_world = cast("Callable[..., World]", lambda *_, **__: watcher.world)
        Lab.__init__(self, "redis", 0)  # the labs' own constructors would start nodes

    @property
    def _keys_expire_s(self) -> int:  # type: ignore[override]
        return self.keyspace.expire_s

    def _own_key(self, key: str) -> str:
        return cast("str", self.keyspace.name(key))

    def _confine[T](self, client: T) -> T:
        return self.keyspace.confine(client)

    def name_of(self, node: NodeRef | None) -> str:
        """Return a node's name. None selects a reachable master, or else the first node."""
        if node is not None:
            return self.find(node).name
        usable = [name for name in self.nodes if not self.members.named(name).problem]
        masters = [name for name in self.nodes if self.watcher.member(name).role == "master"]
        return next(iter([name for name in masters if name in usable] or masters or self.nodes))

    def _node_name(self, node: NodeRef | None) -> str:
        return self.name_of(node)

    def _node_or_default(self, node: NodeRef | None) -> str:
        return self.name_of(node)

    def observer(self, name: str) -> Any:
        """Return the client for the lab's own commands. It selects no database."""
        return self._observer.client(name)

    def unpolled_state(self, name: str) -> str:
        """Return the state of a node that the lab does not poll, or "" for any other node.

        Such a node is not considered down, unless its peers report a problem with it.
        """
        problem = self.members.named(name).problem
        if not problem or self.watcher.member(name).trouble:
            return ""
        return "not followed" if problem.endswith(NOT_FOLLOWED_REASON) else "not reached"

    def _replica_statuses(self, nodes: Sequence[NodeSnapshot]) -> tuple[ReplicaStatus, ...]:
        by_name = {each.name: each for each in nodes}
        by_address = {
            address: by_name[node.name]
            for address, node in list(self.members.aliases.items())
            if node.name in by_name
        }
        found = []
        for each in nodes:
            if each.role == "slave":
                upstream = str(each.info.get("master_host")), int(each.info.get("master_port", 0))
                follows = self.watcher.member(each.name).follows
                if upstream not in by_address and isinstance(follows, Node):
                    # A replica and the Sentinels may use different names for one master.
                    master = by_name.get(follows.name)
                    if master is not None and _same_replication_id(each, master):
                        by_address[upstream] = master
                # Its master lists it under its listening port, not the port of a tunnel.
                own = replace(each, port=int(each.info.get("tcp_port") or each.port))
                found.append(replica_status(own, by_address))
        return tuple(found)


class ServerBackend(Backend, SingleLab):
    """The backend for a single server."""

    @property
    def node(self) -> NodeHandle:
        """The handle of the server: its name, host and port."""
        return self.find()


class ReplicasBackend(Backend, ReplicationLab):
    """The backend for a master and its replicas."""

    @property
    def master(self) -> NodeHandle:
        """The current master, as the servers report it.

        Raises:
            LookupError: If no responding server is a master.
        """
        name = self.snapshot().master
        if not name:
            reasons = [
                "this lab has no master",
                *self.watcher.finder.unreachable.values(),
            ]
            raise refusal(LookupError("; ".join(reasons)), tr("No master can be reached."))
        return self.nodes[name]

    def snapshot(self) -> ReplicationSnapshot:
        """Query the servers for their state. A server that does not respond is not `up`."""
        nodes = tuple(self._observer.snapshot(handle) for handle in self.nodes.values())
        followers = self._replica_statuses(nodes)
        masters = [each.name for each in nodes if each.up and each.role != "slave"]
        following = [each.master for each in followers]
        master = max(masters, key=following.count, default="")
        return ReplicationSnapshot(self.now, nodes, master, followers)


class SentinelsBackend(Backend, SentinelLab):
    """The backend for a master with replicas and Sentinels."""

    def __init__(self, watcher: Watcher) -> None:
        Backend.__init__(self, watcher)
        self.service = cast("SentinelFinder", watcher.finder).service
        self._sentinel_password = None  # the connections log in
        self.containers = ""
        self._writers = []
        self._first = self.nodes[self.name_of(None)]

    def _event_server(self, detail: str) -> str:
        """Return the server named in a Sentinel event, such as "slave name 127.0.0.1 6380 ..."."""
        _, _, host, port, *_ = detail.split(" ")
        return self.members.name_at((host, int(port)))

    def snapshot(self) -> SentinelSnapshot:
        """Query the servers and Sentinels. A node that does not respond is not `up`."""
        nodes = tuple(self._observer.snapshot(handle) for handle in self.servers)
        return SentinelSnapshot(
            self.now, nodes, self._replica_statuses(nodes), self._sentinel_statuses()
        )

    def _new_writer(self, name: str, **options: Any) -> SentinelWriter:
        return _SentinelWriter(self, name, **options)

    def _sentinel_status(self, handle: NodeHandle) -> SentinelStatus:
        found = super()._sentinel_status(handle)
        return (
            found
            if found.up
            else replace(found, state=self.unpolled_state(found.name) or found.state)
        )

    def _query_sentinel(self, client: Any, known: SentinelStatus) -> SentinelStatus:
        """Query a Sentinel. Its vote comes from events, because querying it would request one."""
        master, info = client.sentinel_master(self.service), client.info("sentinel")
        leader, epoch = self.watcher.votes.get(known.name, ("*", 0))
        return parse_sentinel_status(
            replace(known, id=self.members.named(known.name).id),
            master,
            (0, leader, epoch),
            info,
            {address: node.name for address, node in list(self.members.aliases.items())},
            {node.id: node.name for node in self.members.nodes},
        )


class ClusterBackend(Backend, ClusterLab):
    """The backend for a cluster."""

    def __init__(self, watcher: Watcher) -> None:
        Backend.__init__(self, watcher)
        self._ids, self._writers = {}, []

    def id_of(self, node: NodeRef) -> str:
        """Return a node's ID, 40 hexadecimal digits."""
        return self.members.named(self.find(node).name).id

    def client(self, node: NodeRef | None = None, **options: Any) -> Any:
        """Return a blocking redis-py `RedisCluster`, or a client for `node` only."""
        return super().client(node, **(_with_hosts(options) if node is None else options))

    def async_client(self, node: NodeRef | None = None, **options: Any) -> Any:
        """Return an asyncio redis-py `RedisCluster`, or a client for `node` only."""
        return super().async_client(node, **(_with_hosts(options) if node is None else options))

    def slot_client(self, *, at: str = CLIENT, **options: Any) -> SlotClient:
        """Return an asyncio client that exposes its slot map and counts redirects."""
        timeouts = ("socket_timeout", "socket_connect_timeout")
        options = dict.fromkeys(timeouts, CLIENT_TIMEOUT_SECONDS) | options

        def connect(address: Address) -> redis.asyncio.Redis:
            self.members.route(address)  # raises for an address that must not be used
            return self._world.async_client(self.members.name_at(address), at, **options)

        return SlotClient(connect, [self._seed_address(name) for name in self._seeds()])

    def _brief_snapshot(self) -> ClusterSnapshot:
        """Return a snapshot for a view, using peers' reports for nodes that are not polled."""
        now: ClusterSnapshot = super()._brief_snapshot()

        def with_peer_reported_view(member: Member) -> Member:
            name = member.node.name
            reports = [each.sights[name] for each in now.members if name in each.sights]
            if member.sights or not reports or not self.members.named(name).problem:
                return member
            return replace(member, sights={name: max(reports, key=lambda each: each.epoch)})

        return replace(now, members=tuple(map(with_peer_reported_view, now.members)))

    def master_history(self, slot: int) -> list[MasterTerm]:
        """Return the observed history of a slot's masters, accurate to about a second."""
        names = {str(node.endpoint): node.name for node in self.members.nodes}
        found: list[MasterTerm] = []
        owner, until, successor = self.topology().owner(slot), float("inf"), ""
        while owner:
            promoted = [
                event
                for event in self.journal.events
                if event.node == owner and event.kind == "promoted" and event.time < until
            ]
            since = promoted[-1].time if promoted else 0.0
            found.append(MasterTerm(since, owner, until, successor))
            until, successor = since, owner
            owner = names.get(promoted[-1].detail.rpartition(" ")[2], "") if promoted else ""
        return found[::-1]

    def _new_writer(self, name: str, **options: Any) -> ClusterWriter:
        return _ClusterWriter(self, name, **options)

    def _seeds(self) -> list[str]:
        """Return the seed nodes from which a client may fetch the slot map, healthy ones first."""
        usable = [name for name in self.nodes if not self.members.named(name).problem]
        return sorted(
            usable or self.nodes, key=lambda name: bool(self.watcher.member(name).trouble)
        )

    def _seed_address(self, name: str) -> Address:
        """Return the address under which a client looks up a node in the directory."""
        node = self.members.named(name)
        host, port = node.announced or ("", node.endpoint.port)
        if not host or ":" in host:  # it has to fit into a URL, and is never looked up
            host = f"{name}.invalid"
            self.members.aliases[host, port] = node
        return host, port

    def _seed_node(self, first: NodeRef | None) -> NodeHandle:
        name = self.find(first or self._seeds()[0]).name
        return NodeHandle(name, *self._seed_address(name))

    def _node_views(self, name: str) -> dict[str, NodeView]:
        """Return a node's parsed CLUSTER NODES, or {} if the query fails."""
        names = {node.id: node.name for node in self.members.nodes if node.name}
        for _ in range(2):  # the first connection may be from before a restart
            try:
                return node_views_by_id(self.cluster_command(name, "NODES"), names)
            except redis.ConnectionError:
                continue
            except redis.RedisError:
                break
        return {}

    def _is_ok(self, name: str) -> bool | None:
        """Return whether a node reports the cluster as up, or None if it does not answer."""
        try:
            return "cluster_state:ok" in str(self.cluster_command(name, "INFO"))
        except redis.ResponseError:  # CLUSTER INFO is forbidden
            served = sum(each.count for each in self._node_views(name).values() if not each.failed)
            return served == ALL_SLOTS_MASK.bit_length()
        except redis.RedisError:
            return None


class _SentinelWriter(SentinelWriter):
    """A Sentinel writer that looks up node names in the attached lab's directory."""

    def _node_at(self, address: Address) -> str:
        return cast("Backend", self._lab).members.name_at(address)


class _ClusterWriter(ClusterWriter):
    """A cluster writer that looks up node names in the attached lab's directory."""

    def _node_at(self, address: Address) -> str:
        return cast("Backend", self._lab).members.name_at(address)


def _with_hosts(options: dict[str, Any]) -> dict[str, Any]:
    """Let redis-py read a slot map without hosts, as with the endpoint type `unknown-endpoint`."""
    return {"address_remap": lambda address: (address[0] or UNKNOWN_HOST, address[1]), **options}


def _same_replication_id(one: NodeSnapshot, other: NodeSnapshot) -> bool:
    infos: tuple[Mapping[str, Any], ...] = one.info, other.info
    first, second = (info.get("master_replid") for info in infos)
    return bool(first) and first == second
