"""The base class of the `sim`, `live` and `redis` worlds: node lookup, faults and clients.

A client is a stock redis-py client with a different connection class. In `sim`, that class drives
the simulation (`sim/client.py`); in the real worlds, it follows a route to the node
(`real/connections.py`).
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import permutations, product
from typing import Any, Protocol

import redis
import redis.asyncio
from redis.retry import AbstractRetry

from redislab import unmocked
from redislab.i18n.names import unknown_name
from redislab.i18n.records import tr_record
from redislab.worlds.base import (
    BOTH,
    CLIENT,
    OBSERVER,
    AnyClient,
    NodeHandle,
    NodeSpec,
    State,
    both_or_none,
    check_seconds,
    directions,
)
from redislab.worlds.client_cleanup import pool_of
from redislab.worlds.floating_ip import FloatingAddress
from redislab.worlds.meter import Meter, Sender
from redislab.worlds.programs import Server, own_server
from redislab.worlds.proxies import is_proxy, with_config


class EventSink(Protocol):
    """A journal that a world writes events to."""

    def event(self, node: str, kind: str, detail: str = "") -> None:
        """Record an event at the current time."""
        ...


class NodeRecord(Protocol):
    """The data that every world stores about a node."""

    spec: NodeSpec
    handle: NodeHandle
    state: State


class Links(Protocol):
    """The links between a world's hosts, into which faults are injected."""

    def cut(self, source: str, target: str) -> None:
        """Block traffic from `source` to `target`."""

    def delay(self, source: str, target: str, seconds: float, jitter: float) -> None:
        """Delay traffic from `source` to `target`."""

    def drop(self, a: str, b: str) -> None:
        """Discard in-flight data between two hosts and break their connections."""

    def heal(self) -> None:
        """Undo every cut and delay."""

    def heal_one(self, source: str, target: str) -> None:
        """Remove the cut and the delay from `source` to `target`."""


class CommonWorld[NodeT: NodeRecord](ABC):
    """The base class that manages nodes by name, faults between hosts, and clients.

    Args:
        seed: The seed for all randomness.
        journal: The destination of events.
    """

    def __init__(self, seed: int, journal: EventSink) -> None:
        self.seed = seed
        self._event_sink = journal
        self._nodes: dict[str, NodeT] = {}
        self._floating: dict[str, FloatingAddress] = {}
        # Clients are referenced until the world closes. If the garbage collector closed one, the
        # simulation would depend on when it runs.
        self._clients: list[AnyClient] = []
        self.later_commands: list[str] = []
        self.meter = Meter(self._sender_of)

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """Every node ever started, by name."""
        return {name: node.handle for name, node in self._nodes.items()}

    @property
    def server(self) -> Server:
        """The server implementation and version that nodes use by default."""
        return own_server()

    def server_of(self, name: str) -> Server | None:
        """Return the implementation and version of a server or Sentinel, or None for a proxy."""
        return None if is_proxy(self._node(name).spec) else own_server()

    @property
    def hosts(self) -> tuple[str, ...]:
        """The names of all hosts except the observer."""
        return tuple(name for name in self._hosts() if name != OBSERVER)

    def relay_all_clients(self) -> None:
        """Let the meter see the new connections of the lab's own clients. In "sim", it does."""

    def settle_clients(self) -> None:
        """Wait until the meter has seen what the clients have sent so far. In "sim", it has."""

    def _sender_of(self, host: str) -> Sender | None:
        if host in self._nodes:
            return "proxy" if is_proxy(self._nodes[host].spec) else None
        return None if host == OBSERVER else "client"

    def note_later_command(self, name: str) -> None:
        """Remember that a server has refused a command of a later Redis version."""
        if name not in self.later_commands:
            self.later_commands.append(name)

    # -- proxies -------------------------------------------------------------------------------

    def reload(
        self, names: Sequence[str], config: Mapping[str, str | tuple[str, ...]], why: str = ""
    ) -> None:
        """Apply a new configuration to proxies, either to all of them or to none."""
        updates = [(node, with_config(node.spec, config)) for node in map(self._node, names)]
        for node, spec in updates:
            self._check_reload(node, spec)
        for node, spec in updates:
            node.spec = spec
            self._event_sink.event(node.handle.name, "reload", why)
            self._reload(node)

    # -- faults --------------------------------------------------------------------------------

    def cut(self, a: str, b: str, direction: str = BOTH) -> None:
        """Block traffic between two hosts."""
        self._check_link(a, b)
        self._check_fault(a, b)
        for source, target in directions(a, b, direction):
            self._links.cut(source, target)
            self._event_sink.event("", "cut", f"{source} -> {target}")

    def partition(self, sides: Sequence[Sequence[str]]) -> None:
        """Block all traffic between hosts on different sides."""
        self._check_hosts(*(host for side in sides for host in side))
        links = [link for one, other in permutations(sides, 2) for link in product(one, other)]
        for link in links:
            self._check_fault(*link)
        for link in links:
            self._links.cut(*link)
        largest = max(sides, key=len, default=())
        named = [", ".join(side) for side in sides if side and side is not largest]
        detail = tr_record("{sides} | the others", sides=" | ".join(named))
        self._event_sink.event("", "partition", detail if named else tr_record("the others"))

    def delay(self, a: str, b: str, seconds: float, jitter: float = 0.0) -> None:
        """Add one-way latency between two hosts."""
        self._check_link(a, b)
        check_seconds(seconds)
        check_seconds(jitter, "jitter")
        self._check_fault(a, b)
        for source, target in directions(a, b, BOTH):
            self._links.delay(source, target, seconds, jitter)
        values = {"a": a, "b": b, "seconds": seconds, "jitter": jitter}
        if jitter:
            text = tr_record("{a} - {b}: {seconds:g} s one way, up to {jitter:g} s more", **values)
        else:
            text = tr_record("{a} - {b}: {seconds:g} s one way", **values)
        self._event_sink.event("", "delay", text)

    def drop(self, a: str, b: str) -> None:
        """Discard in-flight data between two hosts and break their connections."""
        self._check_link(a, b)
        self._check_fault(a, b)
        self._event_sink.event("", "drop", f"{a} - {b}")
        self._links.drop(a, b)

    def heal(self, a: str | None = None, b: str | None = None) -> None:
        """Remove all cuts and delays, or only those between two hosts."""
        if a is None or b is None:
            both_or_none(a, b)
            self._links.heal()
            self._event_sink.event("", "heal")
            return
        self._check_link(a, b)
        for source, target in directions(a, b, BOTH):
            self._links.heal_one(source, target)
        self._event_sink.event("", "heal", f"{a} - {b}")

    # -- floating addresses -------------------------------------------------------------------

    def add_address(self, name: str, nodes: Sequence[str]) -> NodeHandle:
        """Add a floating address that the given nodes may hold."""
        self._check_new(name)
        handles = [self._node(each).handle for each in nodes]
        self._floating[name] = self._create_floating_address(name, handles)
        return self._floating[name].handle

    def hold(self, name: str, node: str, *, holds: bool) -> None:
        """Add or remove a floating address on a node's host."""
        floating, host = self._floating[name], self._node(node).handle.name
        if holds:
            floating.take(host)
        else:
            floating.release(host)
        self._event_sink.event(host, "hold" if holds else "leave", name)

    def _handle(self, name: str) -> NodeHandle:
        """Return the handle of a node or a floating address."""
        if str(name) in self._floating:
            return self._floating[str(name)].handle
        return self._node(name).handle

    # -- clients -------------------------------------------------------------------------------

    def client(self, node: str, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a stock blocking client on host `at`."""
        _check_retry(options)
        handle = self._handle(node)
        connection = self.connection_class(at, options)
        client = stock_client(connection, handle.host, handle.port, options, at)
        self.register_client(client)
        return client

    def async_client(self, node: str, at: str = CLIENT, **options: Any) -> redis.asyncio.Redis:
        """Return a stock asyncio client on host `at`."""
        _check_retry(options)
        handle = self._handle(node)
        connection = self.async_connection_class(at, options)
        client = stock_async_client(connection, handle.host, handle.port, options, at)
        self.register_client(client)
        return client

    def check_thread(self) -> None:
        """Do nothing: any thread may use this world."""

    def register_client(self, client: AnyClient) -> None:
        """Keep a client alive, and close it when the world closes.

        Raises:
            TypeError: If redis-py's connections do not accept an option.
            ValueError: If a timeout is invalid.
        """
        # Validate the options early: redis-py only does when it connects, possibly in a task that
        # is never awaited.
        pool = pool_of(client)
        options = pool.connection_kwargs
        for name in ("socket_timeout", "socket_connect_timeout"):
            if options.get(name) is not None:
                check_seconds(options[name], name)
        pool.connection_class(**options)
        self._clients.append(client)

    # -- implemented by each world ------------------------------------------------------------

    @abstractmethod
    def _hosts(self) -> Iterable[str]:
        """Return the names of all hosts."""

    @abstractmethod
    def _check_reload(self, node: NodeT, spec: NodeSpec) -> None:
        """Raise WorldError if a proxy would reject the configuration in a new spec."""

    @abstractmethod
    def _reload(self, node: NodeT) -> None:
        """Write a proxy's configuration file from its spec, and make the proxy reload it."""

    @abstractmethod
    def announce(self, name: str, node: str) -> None:
        """Send gratuitous ARP for a floating address from a node's host."""

    @abstractmethod
    def send(
        self, source: str, target: str, data: bytes, on_arrival: Callable[[bytes], None]
    ) -> None:
        """Send a datagram from one host to another."""

    @abstractmethod
    def _create_floating_address(self, name: str, handles: Sequence[NodeHandle]) -> FloatingAddress:
        """Create an unassigned floating address for the given nodes."""

    @property
    @abstractmethod
    def _links(self) -> Links:
        """The links between the hosts."""

    @abstractmethod
    def connection_class(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """Return the blocking connection class for a host, and add defaults to `options`."""

    @abstractmethod
    def async_connection_class(
        self, at: str, options: dict[str, Any]
    ) -> type[redis.asyncio.Connection]:
        """Return the asyncio connection class for a host, and add defaults to `options`."""

    # -- names ---------------------------------------------------------------------------------

    def _node(self, name: str) -> NodeT:
        """Return the record of a node; raise KeyError for an unknown name."""
        try:
            return self._nodes[str(name)]
        except KeyError:
            raise KeyError(unknown_name("node", str(name), self._nodes)) from None

    def _check_new(self, name: str) -> None:
        """Raise ValueError if a name is already taken by a node or is reserved."""
        if name in self._nodes or name in {CLIENT, OBSERVER}:
            raise ValueError(f"host {name!r} already exists")

    def _check_fault(self, a: str, b: str) -> None:
        """Raise WorldError if a network fault between two hosts could not take effect."""

    def _check_link(self, a: str, b: str) -> None:
        """Raise KeyError for an unknown host, or ValueError if both hosts are the same."""
        self._check_hosts(a, b)
        if a == b:
            raise ValueError(f"a link needs two different hosts, but both are {a}")

    def _check_hosts(self, *names: str) -> None:
        hosts = list(self._hosts())
        for name in names:
            if name not in hosts:
                raise KeyError(unknown_name("host", name, hosts))


def stock_client(
    connection: type[redis.Connection],
    host: str,
    port: int,
    options: dict[str, Any],
    at: str = CLIENT,
) -> redis.Redis:
    """Return a blocking redis-py client with a connection class. No mock sees the observer's."""
    single = options.pop("single_connection_client", False)
    create = unmocked.redis_class("redis.client") if at == OBSERVER else redis.Redis
    client: redis.Redis = create(host=host, port=port, **options)
    client.connection_pool.connection_class = connection
    if single:
        client.connection = client.connection_pool.get_connection()
    return client


def stock_async_client(
    connection: type[redis.asyncio.Connection],
    host: str,
    port: int,
    options: dict[str, Any],
    at: str = CLIENT,
) -> redis.asyncio.Redis:
    """Return an asyncio redis-py client with a connection class. No mock sees the observer's."""
    create = unmocked.redis_class("redis.asyncio.client") if at == OBSERVER else redis.asyncio.Redis
    client: redis.asyncio.Redis = create(host=host, port=port, **options)
    client.connection_pool.connection_class = connection
    return client


def _check_retry(options: Mapping[str, Any]) -> None:
    """Raise TypeError if the `retry` option is set but is not a redis-py `Retry`."""
    retry = options.get("retry")
    if retry is not None and not isinstance(retry, AbstractRetry):
        raise TypeError(
            f"retry must be a redis-py Retry, such as Retry(NoBackoff(), 3), not {retry!r}"
        )
