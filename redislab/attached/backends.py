"""The book's labs, adapted to monitor servers that they did not start.

An attached lab holds one of these backends privately, and forwards only the calls that it lists
(`labs.py`). The book's labs connect to a node's announced address, whereas these look it up in the
directory.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from secrets import token_hex
from typing import Any, cast

import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.attached.connections import UNKNOWN_HOST
from redislab.attached.directory import Node
from redislab.attached.finding import NOT_FOLLOWED, SentinelFinder, sights_by_id
from redislab.attached.watcher import Watcher
from redislab.cluster.slots import ALL
from redislab.labs.base import ASK_SECONDS, Named
from redislab.labs.cluster import CLIENT_TIMEOUT_SECONDS, ClusterLab
from redislab.labs.clusterstate import ClusterSnapshot, Member, Sight
from redislab.labs.clusterwriter import ClusterWriter
from redislab.labs.network import NetworkLab
from redislab.labs.refusals import refusal
from redislab.labs.replication import Follower, ReplicationLab, ReplicationSnapshot, follower
from redislab.labs.scenarios.recorded import RecordedLab
from redislab.labs.sentinel import SentinelLab
from redislab.labs.sentinelstate import Opinion, SentinelSnapshot, opinion
from redislab.labs.single import SingleLab
from redislab.labs.slotclient import SlotClient
from redislab.labs.snapshot import NodeSnapshot
from redislab.labs.writer import Reign, Writer
from redislab.worlds.base import CLIENT, OBSERVER, Address, NodeHandle, World

KEYS_EXPIRE_SECONDS = 3600


class Backend(RecordedLab):
    """The base class of the four backends."""

    relayed = False

    def __init__(self, watcher: Watcher) -> None:
        self.keys_prefix = f"redislab:{token_hex(4)}:"
        self.keys_expire_s = KEYS_EXPIRE_SECONDS
        self.watcher = watcher
        self.members = watcher.world.members
        self._make_world = cast("Callable[..., World]", lambda *_, **__: watcher.world)
        self._write_down({})
        NetworkLab.__init__(self, "redis", 0)  # the labs' own constructors would start nodes

    def name_of(self, node: Named | None) -> str:
        """Return a node's name. None selects a reachable master, or else the first node."""
        if node is not None:
            return self.find(node).name
        usable = [name for name in self.nodes if not self.members.named(name).problem]
        masters = [name for name in self.nodes if self.watcher.member(name).role == "master"]
        return next(iter([name for name in masters if name in usable] or masters or self.nodes))

    def _one(self, node: Named | None) -> str:
        return self.name_of(node)

    def observer(self, name: str) -> Any:
        """Return the client for the lab's own commands. It selects no database."""
        if name not in self._observers:
            self._observers[name] = self._world.client(
                name,
                OBSERVER,
                db=0,
                socket_timeout=ASK_SECONDS,
                socket_connect_timeout=ASK_SECONDS,
                retry=Retry(NoBackoff(), 0),
                decode_responses=True,
            )
        return self._observers[name]

    def _observer(self, name: str) -> redis.Redis:
        return cast("redis.Redis", self.observer(name))

    def _unasked(self, name: str) -> str:
        """Return the state of a node that the lab does not poll, or "" for any other node.

        Such a node is not considered down, unless its peers report a problem with it.
        """
        problem = self.members.named(name).problem
        if not problem or self.watcher.member(name).trouble:
            return ""
        return "not followed" if problem.endswith(NOT_FOLLOWED) else "not reached"

    def _snapshot_of(self, handle: NodeHandle) -> NodeSnapshot:
        node = super()._snapshot_of(handle)
        return node if node.up else replace(node, state=self._unasked(node.name) or node.state)

    def _followers(self, nodes: Sequence[NodeSnapshot]) -> tuple[Follower, ...]:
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
                    if master is not None and _share_a_stream(each, master):
                        by_address[upstream] = master
                # Its master lists it under its listening port, not the port of a tunnel.
                own = replace(each, port=int(each.info.get("tcp_port") or each.port))
                found.append(follower(own, by_address))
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
                "no server of this lab is a master",
                *self.watcher.finder.unreachable.values(),
            ]
            raise refusal(LookupError("; ".join(reasons)), "No master can be reached.")
        return self.nodes[name]

    def snapshot(self) -> ReplicationSnapshot:
        """Query the servers for their state. A server that does not respond is not `up`."""
        nodes = tuple(self._snapshot_of(handle) for handle in self.nodes.values())
        followers = self._followers(nodes)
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
        self._writers = []
        self._first = self.nodes[self.name_of(None)]

    def name_in(self, detail: str) -> str:
        """Return the server named in a Sentinel event, such as "slave name 127.0.0.1 6380 ..."."""
        _, _, host, port, *_ = detail.split(" ")
        return self.members.name_at((host, int(port)))

    def snapshot(self) -> SentinelSnapshot:
        """Query the servers and Sentinels. A node that does not respond is not `up`."""
        nodes = tuple(self._snapshot_of(handle) for handle in self.servers)
        return SentinelSnapshot(self.now, nodes, self._followers(nodes), self._opinions())

    def _new_writer(self, name: str, **options: Any) -> Writer:
        return _SentinelWriter(self, name, **options)

    def _opinion(self, handle: NodeHandle) -> Opinion:
        found = super()._opinion(handle)
        return found if found.up else replace(found, state=self._unasked(found.name) or found.state)

    def _ask_opinion(self, client: Any, known: Opinion) -> Opinion:
        """Query a Sentinel. Its vote comes from events, because querying it would request one."""
        master, info = client.sentinel_master(self.service), client.info("sentinel")
        leader, epoch = self.watcher.votes.get(known.name, ("*", 0))
        return opinion(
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

    def id_of(self, node: Named) -> str:
        """Return a node's ID, 40 hexadecimal digits."""
        return self.members.named(self.find(node).name).id

    def client(self, node: Named | None = None, **options: Any) -> Any:
        """Return a blocking redis-py `RedisCluster`, or a client for `node` only."""
        return super().client(node, **(_with_hosts(options) if node is None else options))

    def async_client(self, node: Named | None = None, **options: Any) -> Any:
        """Return an asyncio redis-py `RedisCluster`, or a client for `node` only."""
        return super().async_client(node, **(_with_hosts(options) if node is None else options))

    def slot_client(self, *, at: str = CLIENT, **options: Any) -> SlotClient:
        """Return an asyncio client that exposes its slot map and counts redirects."""
        timeouts = ("socket_timeout", "socket_connect_timeout")
        options = dict.fromkeys(timeouts, CLIENT_TIMEOUT_SECONDS) | options

        def connect(where: Address) -> redis.asyncio.Redis:
            self.members.route(where)  # raises for an address that must not be used
            return self._world.async_client(self.members.name_at(where), at, **options)

        return SlotClient(connect, [self._seed_address(name) for name in self._seeds()])

    def glance(self) -> ClusterSnapshot:
        """Return a snapshot for a view, using peers' reports for nodes that are not polled."""
        now: ClusterSnapshot = super().glance()

        def completed(member: Member) -> Member:
            name = member.node.name
            reports = [each.sights[name] for each in now.members if name in each.sights]
            if member.sights or not reports or not self.members.named(name).problem:
                return member
            return replace(member, sights={name: max(reports, key=lambda each: each.epoch)})

        return replace(now, members=tuple(map(completed, now.members)))

    def reigns(self, slot: int) -> list[Reign]:
        """Return the observed history of a slot's masters, accurate to about a second."""
        names = {str(node.endpoint): node.name for node in self.members.nodes}
        found: list[Reign] = []
        owner, until, then = self.ask().owner(slot), float("inf"), ""
        while owner:
            promoted = [
                event
                for event in self.journal.events
                if event.node == owner and event.kind == "promoted" and event.time < until
            ]
            since = promoted[-1].time if promoted else 0.0
            found.append(Reign(since, owner, until, then))
            until, then = since, owner
            owner = names.get(promoted[-1].detail.rpartition(" ")[2], "") if promoted else ""
        return found[::-1]

    def _new_writer(self, name: str, **options: Any) -> ClusterWriter:
        return _ClusterWriter(self, name, **options)

    def _seeds(self) -> list[str]:
        """Return the seed nodes from which a client may fetch the slot map, healthy ones first."""
        usable = [name for name in self.nodes if not self.members.named(name).problem]
        return sorted(usable or self.nodes, key=lambda it: bool(self.watcher.member(it).trouble))

    def _seed_address(self, name: str) -> Address:
        """Return the address under which a client looks up a node in the directory."""
        node = self.members.named(name)
        host, port = node.announced or ("", node.endpoint.port)
        if not host or ":" in host:  # it has to fit into a URL, and is never looked up
            host = f"{name}.invalid"
            self.members.aliases[host, port] = node
        return host, port

    def _entrance(self, first: Named | None) -> NodeHandle:
        name = self.find(first or self._seeds()[0]).name
        return NodeHandle(name, *self._seed_address(name))

    def _sights(self, name: str) -> dict[str, Sight]:
        names = {node.id: node.name for node in self.members.nodes if node.name}
        for _ in range(2):  # the first connection may be from before a restart
            try:
                return sights_by_id(self.tell(name, "NODES"), names)
            except redis.ConnectionError:
                continue
            except redis.RedisError:
                break
        return {}

    def _is_ok(self, name: str) -> bool | None:
        try:
            return "cluster_state:ok" in str(self.tell(name, "INFO"))
        except redis.ResponseError:  # CLUSTER INFO is forbidden
            served = sum(each.count for each in self._sights(name).values() if not each.failed)
            return served == ALL.bit_length()
        except redis.RedisError:
            return None


class _SentinelWriter(Writer):
    def _node_at(self, where: Address) -> str:
        return cast("Backend", self._lab).members.name_at(where)


class _ClusterWriter(ClusterWriter):
    def _node_at(self, where: Address) -> str:
        return cast("Backend", self._lab).members.name_at(where)


def _with_hosts(options: dict[str, Any]) -> dict[str, Any]:
    """Let redis-py read a slot map without hosts, as with the endpoint type `unknown-endpoint`."""
    return {"address_remap": lambda where: (where[0] or UNKNOWN_HOST, where[1]), **options}


def _share_a_stream(one: NodeSnapshot, other: NodeSnapshot) -> bool:
    infos: tuple[Mapping[str, Any], ...] = one.info, other.info
    first, second = (info.get("master_replid") for info in infos)
    return bool(first) and first == second
