"""What is the same in all three worlds: names, and faults and clients by name.

A client is redis-py's own with another class of connection. In `sim` that class runs the simulation
(`sim/client.py`), in the real worlds it finds its way to the node (`clients.py`).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from itertools import permutations, product
from typing import Any, Generic, Protocol, TypeVar

import redis
import redis.asyncio
from redis.driver_info import DriverInfo
from redis.retry import AbstractRetry

from redislab.worlds.base import (
    BOTH,
    CLIENT,
    OBSERVER,
    AnyClient,
    NodeHandle,
    NodeSpec,
    State,
    both_or_none,
    check_span,
    directions,
)
from redislab.worlds.floating import Floating
from redislab.worlds.kept import pool_of
from redislab.worlds.programs import Server, own_server
from redislab.worlds.proxies import changed, is_proxy


class Noting(Protocol):
    """A journal that a world writes into."""

    def event(self, node: str, kind: str, detail: str = "") -> None:
        """Write down that something happened just now."""
        ...


class Kept(Protocol):
    """What every world keeps of a node."""

    spec: NodeSpec
    handle: NodeHandle
    state: State


NodeT = TypeVar("NodeT", bound=Kept)


class CommonWorld(ABC, Generic[NodeT]):
    """Nodes by name, the faults between hosts, and clients.

    Args:
        seed: of everything that is left to chance.
        journal: where events are written.
    """

    def __init__(self, seed: int, journal: Noting) -> None:
        self.seed = seed
        self._noting = journal
        self._nodes: dict[str, NodeT] = {}
        self._floating: dict[str, Floating] = {}
        # Kept until the end: a client that the garbage collector closed would make the history of
        # a simulation depend on when it runs.
        self._clients: list[AnyClient] = []

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """Every node ever started, by name."""
        return {name: node.handle for name, node in self._nodes.items()}

    @property
    def server(self) -> Server:
        """What a node is that is not asked to be of the other kind."""
        return own_server()

    def server_of(self, name: str) -> Server | None:
        """Which server or Sentinel a node is."""
        return None if is_proxy(self._node(name).spec) else own_server()

    @property
    def hosts(self) -> tuple[str, ...]:
        """The names of all hosts but the one that the lab watches from."""
        return tuple(name for name in self._hosts() if name != OBSERVER)

    # -- proxies -------------------------------------------------------------------------------

    def reload(
        self, names: Sequence[str], config: Mapping[str, str | tuple[str, ...]], why: str = ""
    ) -> None:
        """Give proxies another configuration, all of them or none."""
        found = [(node, changed(node.spec, config)) for node in map(self._node, names)]
        for node, spec in found:
            self._check_reload(node, spec)
        for node, spec in found:
            node.spec = spec
            self._noting.event(node.handle.name, "reload", why)
            self._reload(node)

    # -- faults --------------------------------------------------------------------------------

    def cut(self, a: str, b: str, direction: str = BOTH) -> None:
        """Let nothing through between two hosts."""
        self._check_link(a, b)
        for source, target in directions(a, b, direction):
            self._cut(source, target)
            self._noting.event("", "cut", f"{source} -> {target}")

    def partition(self, sides: Sequence[Sequence[str]]) -> None:
        """Let nothing through between any two hosts of different sides."""
        self._check_hosts(*(host for side in sides for host in side))
        for one, other in permutations(sides, 2):
            for source, target in product(one, other):
                self._cut(source, target)
        largest = max(sides, key=len, default=())
        named = [", ".join(side) for side in sides if side and side is not largest]
        self._noting.event("", "partition", " | ".join([*named, "the others"]))

    def delay(self, a: str, b: str, seconds: float, jitter: float = 0.0) -> None:
        """Add one-way latency between two hosts."""
        self._check_link(a, b)
        check_span(seconds)
        check_span(jitter, "jitter")
        for source, target in directions(a, b, BOTH):
            self._delay(source, target, seconds, jitter)
        more = f", up to {jitter:g} s more" if jitter else ""
        self._noting.event("", "delay", f"{a} - {b}: {seconds:g} s one way{more}")

    def drop(self, a: str, b: str) -> None:
        """Lose what is under way between two hosts, and break their connections."""
        self._check_link(a, b)
        self._noting.event("", "drop", f"{a} - {b}")
        self._drop(a, b)

    def heal(self, a: str | None = None, b: str | None = None) -> None:
        """Undo every cut and every delay, or those between two hosts."""
        if a is None or b is None:
            both_or_none(a, b)
            self._heal()
            self._noting.event("", "heal")
            return
        self._check_link(a, b)
        for source, target in directions(a, b, BOTH):
            self._heal_one(source, target)
        self._noting.event("", "heal", f"{a} - {b}")

    # -- addresses that move -------------------------------------------------------------------

    def add_address(self, name: str, nodes: Sequence[str]) -> NodeHandle:
        """Add an address that several nodes may have."""
        self._check_new(name)
        handles = [self._node(each).handle for each in nodes]
        self._floating[name] = self._float(name, handles)
        return self._floating[name].handle

    def hold(self, name: str, node: str, *, holds: bool) -> None:
        """Give a node's host a floating address, or take it away."""
        floating, host = self._floating[name], self._node(node).handle.name
        if holds:
            floating.take(host)
        else:
            floating.leave(host)
        self._noting.event(host, "hold" if holds else "leave", name)

    def _handle(self, name: str) -> NodeHandle:
        """The handle of a node or of a floating address."""
        if str(name) in self._floating:
            return self._floating[str(name)].handle
        return self._node(name).handle

    # -- clients -------------------------------------------------------------------------------

    def client(self, node: str, at: str = CLIENT, **options: Any) -> redis.Redis:
        """A stock blocking client on host `at`."""
        _check_retry(options)
        handle = self._handle(node)
        client = stock_client(self.connections(at, options), handle.host, handle.port, options)
        self.keep(client)
        return client

    def async_client(self, node: str, at: str = CLIENT, **options: Any) -> redis.asyncio.Redis:
        """A stock asyncio client on host `at`."""
        _check_retry(options)
        handle = self._handle(node)
        connection = self.async_connections(at, options)
        client = stock_async_client(connection, handle.host, handle.port, options)
        self.keep(client)
        return client

    def check_thread(self) -> None:
        """Do nothing: any thread may use this world."""

    def keep(self, client: AnyClient) -> None:
        """Close a client with the world, and not before.

        Raises:
            TypeError: redis-py's connections have no such option.
            ValueError: a timeout is none.
        """
        # redis-py looks at them when it connects, and that may be in a task that nobody waits for.
        pool = pool_of(client)
        options = pool.connection_kwargs
        for name in ("socket_timeout", "socket_connect_timeout"):
            if options.get(name) is not None:
                check_span(options[name], name)
        pool.connection_class(**options)
        self._clients.append(client)

    # -- what each world does in its own way ------------------------------------------------------

    @abstractmethod
    def _hosts(self) -> Iterable[str]:
        """The names of all hosts."""

    @abstractmethod
    def _check_reload(self, node: NodeT, spec: NodeSpec) -> None:
        """Raises WorldError if a proxy would not take the file of a new spec."""

    @abstractmethod
    def _reload(self, node: NodeT) -> None:
        """Write a proxy's file by its spec, and have it read."""

    @abstractmethod
    def announce(self, name: str, node: str) -> None:
        """Let a host that has a floating address tell all others."""

    @abstractmethod
    def send(self, source: str, target: str, data: bytes, arrived: Callable[[bytes], None]) -> None:
        """Send a datagram from one host to another."""

    @abstractmethod
    def _float(self, name: str, handles: Sequence[NodeHandle]) -> Floating:
        """A floating address for some nodes, which nobody has yet."""

    @abstractmethod
    def _cut(self, source: str, target: str) -> None:
        """Let nothing through from one host to the other."""

    @abstractmethod
    def _delay(self, source: str, target: str, seconds: float, jitter: float) -> None:
        """Hold what goes from one host to the other."""

    @abstractmethod
    def _drop(self, a: str, b: str) -> None:
        """Lose what is under way between two hosts, and break their connections."""

    @abstractmethod
    def _heal(self) -> None:
        """Undo every cut and delay."""

    @abstractmethod
    def _heal_one(self, source: str, target: str) -> None:
        """Undo the cut and the delay from one host to the other."""

    @abstractmethod
    def connections(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """The class of a blocking client's connections on a host; puts in options."""

    @abstractmethod
    def async_connections(self, at: str, options: dict[str, Any]) -> type[redis.asyncio.Connection]:
        """The same for an asyncio client."""

    # -- names ---------------------------------------------------------------------------------

    def _node(self, name: str) -> NodeT:
        try:
            return self._nodes[str(name)]
        except KeyError:
            raise KeyError(
                f"no node {str(name)!r}; there are {', '.join(self._nodes) or 'none'}"
            ) from None

    def _check_new(self, name: str) -> None:
        """Raises ValueError if a new node cannot have a name."""
        if name in self._nodes or name in {CLIENT, OBSERVER}:
            raise ValueError(f"there is a host {name!r} already")

    def _check_link(self, a: str, b: str) -> None:
        """Raises KeyError for a host that is not there, and ValueError for a link with one end."""
        self._check_hosts(a, b)
        if a == b:
            raise ValueError(f"a link has two ends, and {a} is both of them: name another host")

    def _check_hosts(self, *names: str) -> None:
        hosts = list(self._hosts())
        for name in names:
            if name not in hosts:
                raise KeyError(f"no host {name!r}; there are {', '.join(hosts)}")


def stock_client(
    connection: type[redis.Connection], host: str, port: int, options: dict[str, Any]
) -> redis.Redis:
    """A blocking client whose connections are of a class."""
    single = options.pop("single_connection_client", False)
    client = redis.Redis(host=host, port=port, **_introduced(options))
    client.connection_pool.connection_class = connection
    if single:
        client.connection = client.connection_pool.get_connection()
    return client


def stock_async_client(
    connection: type[redis.asyncio.Connection], host: str, port: int, options: dict[str, Any]
) -> redis.asyncio.Redis:
    """The same for asyncio."""
    client = redis.asyncio.Redis(host=host, port=port, **_introduced(options))
    client.connection_pool.connection_class = connection
    return client


def _introduced(options: dict[str, Any]) -> dict[str, Any]:
    """The options of a client, with what it tells the server of redis-py.

    Left to itself, each client looks the version up in the files of the package.
    """
    if options.keys() & {"driver_info", "lib_name", "lib_version"}:
        return options
    return {**options, "driver_info": _driver()}


@cache
def _driver() -> DriverInfo:
    return DriverInfo()


def _check_retry(options: Mapping[str, Any]) -> None:
    retry = options.get("retry")
    if retry is not None and not isinstance(retry, AbstractRetry):
        raise TypeError(f"retry is redis-py's, such as Retry(NoBackoff(), 3), not {retry!r}")
