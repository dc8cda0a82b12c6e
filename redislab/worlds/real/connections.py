"""redis-py connections for the `live` and `redis` worlds, subject to the lab's network faults.

The routes are defined in `routes.py`.
"""

import socket
from collections.abc import Callable
from typing import Any, cast

import redis

from redislab import redis_adapter
from redislab.worlds.real.loop_thread import CURRENT_OWNER
from redislab.worlds.real.routes import Route

# A function that returns the route to a host and port, or None if no node has that address.
RouteLookup = Callable[[str, int], Route | None]


class RoutedConnection(redis_adapter.Connection):
    """A redis-py connection that follows its host's route to the node."""

    dial: RouteLookup

    def open_socket(self) -> socket.socket:
        """Return a socket that is connected along the route."""
        route = self.dial(self.host, self.port)
        if route is None:
            return cast("socket.socket", super().open_socket())
        sock = socket.create_connection(route.address, self.socket_connect_timeout, route.local)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.settimeout(self.socket_timeout)
        route.on_connect(sock)
        return sock


class RoutedAsyncConnection(redis_adapter.AsyncConnection):
    """A redis-py asyncio connection that follows its host's route to the node."""

    dial: RouteLookup
    _route: Route | None = None

    def stream_arguments(self) -> dict[str, Any]:
        """Look up the route, and return its addresses."""
        self._route = route = self.dial(self.host, self.port)
        if route is None:
            return super().stream_arguments()
        host, port = route.address
        return {"host": host, "port": port, "local_addr": route.local}

    async def open_stream(self) -> None:
        """Connect along the route."""
        # On the world's own loop, it would otherwise be routed as a connection of the host
        # "client".
        token = CURRENT_OWNER.set(None)
        try:
            await super().open_stream()
        finally:
            CURRENT_OWNER.reset(token)
        transport = redis_adapter.transport_of(self)
        if self._route is not None and transport is not None:
            self._route.on_connect(transport)

    async def send_packed_command(self, *args: Any, **kwargs: Any) -> None:
        """Send a command, and report a reset as a ConnectionError on every event loop."""
        try:
            await super().send_packed_command(*args, **kwargs)
        except RuntimeError as error:
            if "the handler is closed" not in str(error):  # uvloop's error after a reset
                raise
            raise redis.ConnectionError("Connection reset by peer") from error


def routed(base: type[Any], dial: RouteLookup) -> type[Any]:
    """Return a subclass of a connection class that looks up its routes with `dial`."""
    return type(f"Lab{base.__name__}", (base,), {"dial": staticmethod(dial)})
