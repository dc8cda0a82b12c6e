"""redis-py connection classes for the real worlds, which follow their host's route to a node.

The routes are defined in `routes.py`.
"""

from __future__ import annotations

import socket
from collections.abc import Callable
from typing import Any

import redis
import redis.asyncio

from redislab.worlds.real.loop_thread import OWNER
from redislab.worlds.real.routes import Route

Dial = Callable[[str, int], Route | None]


class RoutedConnection(redis.Connection):
    """A redis-py connection that follows its host's route to the node."""

    dial: Dial

    def _connect(self) -> socket.socket:
        route = self.dial(self.host, self.port)
        if route is None:
            return super()._connect()  # type: ignore[no-untyped-call,no-any-return]
        sock = socket.create_connection(route.address, self.socket_connect_timeout, route.local)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.settimeout(self.socket_timeout)
        route.on_connect(sock)
        return sock


class RoutedAsyncConnection(redis.asyncio.Connection):
    """A redis-py asyncio connection that follows its host's route to the node."""

    dial: Dial
    _route: Route | None = None

    def _connection_arguments(self) -> dict[str, Any]:
        self._route = route = self.dial(self.host, self.port)
        if route is None:
            return {**super()._connection_arguments()}
        host, port = route.address
        return {"host": host, "port": port, "local_addr": route.local}

    async def _connect(self) -> None:
        # On the world's own loop, it would otherwise be routed as a connection of the host
        # "client".
        token = OWNER.set(None)
        try:
            await super()._connect()  # type: ignore[no-untyped-call]
        finally:
            OWNER.reset(token)
        if self._route is not None and self._writer is not None:
            self._route.on_connect(self._writer.transport)


def routed(base: type[Any], dial: Dial) -> type[Any]:
    """Return a subclass of a connection class that looks up its routes with `dial`."""
    return type(f"Lab{base.__name__}", (base,), {"dial": staticmethod(dial)})
