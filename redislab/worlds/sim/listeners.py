"""Listening sockets on the simulated network: the kernel's backlog and asyncio's server object.

The kernel of a paused process keeps running: a client's connection waits unanswered in the backlog
until the process resumes and accepts it.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.worlds.sim.hosts import Process
    from redislab.worlds.sim.loop import SimLoop
    from redislab.worlds.sim.network import Address, Network
    from redislab.worlds.sim.transport import SimTransport


class Listener:
    """A listening socket: its address, its process and its backlog of unaccepted connections."""

    __slots__ = ("address", "backlog", "factory", "process", "queue", "server")

    def __init__(
        self,
        address: Address,
        process: Process,
        factory: Callable[[], asyncio.BaseProtocol],
        backlog: int,
        server: SimServer,
    ) -> None:
        self.address = address
        self.process = process
        self.factory = factory
        self.backlog = backlog
        self.server = server
        self.queue: list[SimTransport] = []

    def connected(self, transport: SimTransport) -> None:
        """Add a new connection to the backlog; the program accepts it as soon as it runs."""
        self.queue.append(transport)
        self.accept()

    def accept(self) -> None:
        """Accept the connections in the backlog, unless the process is suspended."""
        while self.queue and not self.process.suspended and self.server.is_serving():
            transport = self.queue.pop(0)
            transport.accept(self.process.context.copy(), self.factory, self.server)


class SimServer(asyncio.AbstractServer):
    """The simulated `asyncio.Server`, returned by `loop.create_server`."""

    def __init__(self, network: Network, loop: SimLoop) -> None:
        self._network = network
        self._loop = loop
        self._serving = False
        self._closed = False
        self._clients: dict[SimTransport, None] = {}
        self._waiters: list[asyncio.Future[None]] = []
        self.listeners: list[Listener] = []

    @property
    def sockets(self) -> tuple[ListeningSocket, ...]:
        """Stand-ins for the listening sockets, each with its `getsockname`."""
        return tuple(ListeningSocket(listener.address) for listener in self.listeners)

    def get_loop(self) -> asyncio.AbstractEventLoop:
        """Return the server's loop."""
        return self._loop

    def is_serving(self) -> bool:
        """Return whether the server accepts connections."""
        return self._serving

    def start_accepting(self) -> None:
        """Start accepting connections."""
        self._serving = True
        for listener in self.listeners:
            listener.accept()

    async def start_serving(self) -> None:
        """Start accepting connections, if not already started."""
        self.start_accepting()

    async def serve_forever(self) -> None:
        """Accept connections until canceled."""
        self.start_accepting()
        try:
            await self._loop.create_future()
        except asyncio.CancelledError:
            self.close()
            self.close_clients()
            await self.wait_closed()
            raise

    def close(self) -> None:
        """Stop listening; accepted connections stay open."""
        if self._closed:
            return
        self._closed = True
        self._serving = False
        for listener in self.listeners:
            self._network.unlisten(listener)
        self.listeners.clear()
        self._wake_waiters()

    def close_clients(self) -> None:
        """Close the accepted connections, after they have sent their buffers."""
        for client in list(self._clients):
            client.close()

    def abort_clients(self) -> None:
        """Close the accepted connections at once."""
        for client in list(self._clients):
            client.abort()

    async def wait_closed(self) -> None:
        """Wait until the server and all of its connections are closed."""
        if self._closed and not self._clients:
            return
        waiter: asyncio.Future[None] = self._loop.create_future()
        self._waiters.append(waiter)
        await waiter

    def attach(self, client: SimTransport) -> None:
        """Add an accepted connection."""
        self._clients[client] = None

    def detach(self, client: SimTransport) -> None:
        """Remove a connection that has ended."""
        del self._clients[client]
        self._wake_waiters()

    def _wake_waiters(self) -> None:
        if self._closed and not self._clients:
            waiters, self._waiters = self._waiters, []
            for waiter in waiters:
                if not waiter.done():
                    waiter.set_result(None)


class ListeningSocket:
    """The subset of a listening socket's interface that programs use."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self.family = socket.AF_INET
        self.type = socket.SOCK_STREAM
        self.proto = 6

    def getsockname(self) -> Address:
        """Return the listening address."""
        return self._address

    def fileno(self) -> int:
        """Return -1, since there is no file descriptor."""
        return -1
