"""A world of servers that run elsewhere: it connects to them, and does nothing to them.

Only what a lab needs to talk and to look is here. Whatever would start, end, cut off or change a
server says why it does not. What the Sentinels publish is heard, and stands where a lab's own
Sentinels have their logs.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Any, NoReturn

import redis
import redis.asyncio

from redislab.attached.addresses import Access
from redislab.worlds.background import CLOSE_SECONDS_MAX
from redislab.worlds.base import (
    CLIENT,
    Address,
    LogLine,
    NodeHandle,
    NodeSpec,
    WorldError,
)
from redislab.worlds.clients import RoutedAsyncConnection, RoutedConnection, routed
from redislab.worlds.kept import connections_of
from redislab.worlds.programs import Server
from redislab.worlds.real import RealNode, RealWorld
from redislab.worlds.routes import Dialing, Site
from redislab.worlds.tasks import end_tasks

UNKNOWN = Server("Redis", (0,), (0,))


def refuse(*_: Any, **__: Any) -> NoReturn:
    """Stand in for a method that would do something to a server. Raises WorldError."""
    raise WorldError(
        "these servers run elsewhere, and an attached lab does not start, end, cut off or change"
        " them; do it in a lab of your own, such as SentinelLab(world='redis')"
    )


def _no_way(_host: str, _port: int) -> Dialing | None:
    """Connections go straight: no fault can be put in their way."""
    return None


def _secured(way: Any, secured: Any) -> type[Any]:
    """A class of secured connections, which a client may tell once more that they are secured."""

    class Secured(way, secured):  # type: ignore[misc]
        def __init__(self, *, ssl: bool = True, **options: Any) -> None:
            super().__init__(**options)

    return Secured


class OutsideNode(RealNode):
    """A server that somebody else runs.

    Attributes:
        heard: what it has published, as lines of a log.
    """

    def __init__(self, world: RealWorld, spec: NodeSpec, handle: NodeHandle, site: Site) -> None:
        super().__init__(world, spec, handle, site)
        self.state = "running"
        self.heard: list[LogLine] = []

    def launch(self) -> None:
        """It runs already."""

    def end(self) -> None:
        """The lab is closed, and the server goes on."""

    def pause(self) -> None:
        """See `OutsideWorld`."""

    def resume(self) -> None:
        """See `OutsideWorld`."""

    def reload(self) -> bool:
        """See `OutsideWorld`."""
        return False

    def log(self) -> str:
        """What was heard of it."""
        return "".join(f"{line.text}\n" for line in self.heard)

    def log_lines(self) -> list[LogLine]:
        """The same, by lines."""
        return list(self.heard)


class OutsideWorld(RealWorld):
    """Servers that run elsewhere.

    Args:
        access: to the servers.
        sentinel_access: to the Sentinels.
    """

    name = "redis"

    def __init__(self, access: Access, sentinel_access: Access) -> None:
        super().__init__()
        self.access = access
        self.sentinel_access = sentinel_access

    def add(self, name: str, address: Address, server: Server = UNKNOWN) -> None:
        """A server is there; nothing is done to it."""
        spec = NodeSpec(name, program="sentinel" if name.startswith("sentinel") else "redis")
        node = OutsideNode(self, spec, NodeHandle(name, *address), Site(address, address))
        node.server = server
        self._nodes[name] = node

    def hear(self, name: str, text: str) -> None:
        """A Sentinel has published something."""
        node = self._nodes[name]
        assert isinstance(node, OutsideNode), "there are no others"
        node.heard.append(LogLine(self.now, f"0:X - # {text}"))

    @property
    def server(self) -> Server:
        """What the first server is."""
        return next((each.server for each in self._nodes.values() if each.server), UNKNOWN)

    def close(self) -> None:
        """Hang up; the servers go on."""
        if self._background is not None and self._closed_at is None:
            with suppress(RuntimeError, TimeoutError):  # it was closed at the same moment
                self._background.call(self._hang_up(), timeout=CLOSE_SECONDS_MAX)
        super().close()

    async def _hang_up(self) -> None:
        """End all tasks, then their connections: secured ones take turns of the loop to end."""
        await end_tasks(asyncio.all_tasks() - {asyncio.current_task()})
        for client in self._clients:
            if not isinstance(client, redis.Redis):
                for connection in connections_of(client):
                    if connection._writer is not None:
                        connection._writer.transport.abort()
        await asyncio.sleep(0.01)

    # -- clients ---------------------------------------------------------------------------------

    def client(self, node: str, at: str = CLIENT, **options: Any) -> redis.Redis:
        """A stock blocking client, which knows the node's password."""
        return super().client(node, at, **self._opened(node, options))

    def async_client(self, node: str, at: str = CLIENT, **options: Any) -> redis.asyncio.Redis:
        """A stock asyncio client, the same."""
        return super().async_client(node, at, **self._opened(node, options))

    def connections(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """redis-py's own connections, secured where the address says so."""
        super().connections(at, options)
        self._complete(options, self.access)
        if self.access.tls is None:
            return routed(RoutedConnection, _no_way)
        return routed(_secured(RoutedConnection, redis.SSLConnection), _no_way)

    def async_connections(self, at: str, options: dict[str, Any]) -> type[redis.asyncio.Connection]:
        """The same for asyncio."""
        super().async_connections(at, options)
        self._complete(options, self.access)
        if self.access.tls is None:
            return routed(RoutedAsyncConnection, _no_way)
        return routed(_secured(RoutedAsyncConnection, redis.asyncio.SSLConnection), _no_way)

    def access_of(self, name: str) -> Access:
        """What a node wants to know."""
        return self.sentinel_access if name.startswith("sentinel") else self.access

    def _opened(self, node: str, options: dict[str, Any]) -> dict[str, Any]:
        self._complete(options, self.access_of(str(node)))
        return options

    @staticmethod
    def _complete(options: dict[str, Any], access: Access) -> None:
        """Put in what a client does not say itself; who logs in as somebody else says all of it."""
        missing = access.options
        if options.get("username") is not None:
            missing.pop("password")
        for name, value in missing.items():
            if options.get(name) is None:
                options[name] = value

    # -- what is not done --------------------------------------------------------------------------

    def make_node(self, spec: NodeSpec, handle: NodeHandle, site: Site) -> RealNode:
        """No node is made here."""
        return refuse()

    start = kill = power_off = restart = pause = resume = refuse
    cut = partition = delay = drop = heal = reload = refuse
    files = put_files = disk = provide = refuse
