"""A node's listening sockets: TCP with and without TLS, and a Unix socket.

Follows `listenToPort` in `src/server.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple, NoReturn

from redislab.server.machine import create_unix_server

if TYPE_CHECKING:
    from ssl import SSLContext

    from redislab.server.clients.client import Client
    from redislab.server.node import Node
    from redislab.server.session import Session
    from redislab.server.tls import Contexts

# Protocol not available on this machine: ignored for any address, as in Redis.
_UNSUPPORTED = {errno.ENOPROTOOPT, errno.EPROTONOSUPPORT, errno.EAFNOSUPPORT, errno.EPFNOSUPPORT}


_BAD_PORT = "port", "Unable to listen on this port. Check server logs."
_BAD_ADDRESS = "bind", "Failed to bind to specified addresses."


class Where(NamedTuple):
    """The ports, addresses and TLS contexts that a node listens with."""

    port: int
    tls_port: int
    bind: tuple[str, ...]
    contexts: Contexts | None


class Listeners:
    """The listening sockets of one node.

    Attributes:
        rebinding: The task that applies a change of port or addresses, if one is running.
    """

    def __init__(self, node: Node, session: Callable[[], Session]) -> None:
        self.node = node
        self.session = session
        self.servers: list[asyncio.AbstractServer] = []
        self._where = self._wanted
        self.moving: asyncio.Task[tuple[str, str] | None] | None = None
        for name in ("port", "bind"):
            node.config.on_change(name, self._follow)
        node.tls.changed.append(self._follow)

    @property
    def _wanted(self) -> Where:
        config = self.node.config
        return Where(config.port, config.tls_port, config.bind, self.node.tls.contexts)

    def _follow(self) -> None:
        """Rebind after CONFIG SET port, bind or tls-*. Existing connections stay open."""
        is_news = self._where != self._wanted
        if is_news and self.moving is None and not self.node.stopping:
            self.moving = self.node.loop.create_task(self._move())

    async def _move(self) -> tuple[str, str] | None:
        """Listen on the newly configured addresses; on failure, restore the previous ones.

        Returns:
            The failing directive and Redis's error message, or None on success.
        """
        config = self.node.config
        wrong = None
        try:
            while self._where != self._wanted and not self.node.stopping:
                before = self._where
                self.close()
                if not (config.port or config.tls_port) or not config.bind:
                    self._where = self._wanted
                    continue
                try:
                    await self.open()
                except OSError:
                    wrong = _BAD_ADDRESS
                    if config.port != before.port:
                        wrong = _BAD_PORT
                    elif config.tls_port != before.tls_port:
                        wrong = "tls-port", _BAD_PORT[1]
                    config.port, config.tls_port, config.bind = before[:3]
                    await self.open()
        finally:
            self.moving = None
        return wrong

    async def open(self) -> None:
        """Listen on the configured addresses.

        Raises:
            OSError: An address cannot be bound; the message is the last line that Redis logs.
        """
        config, where = self.node.config, self._wanted
        if config.port:
            await self._open(config.port, "TCP", None)
        if config.tls_port:
            contexts = self.node.tls.contexts
            assert contexts is not None, "certificates must be loaded before listening"
            await self._open(config.tls_port, "TLS", contexts.clients)
        if config.unixsocket:
            await self._open_unix(config.unixsocket)
        if not self.servers:
            self._end("Configured to not listen anywhere, exiting.", None)
        self._where = where

    async def _open(self, port: int, kind: str, context: SSLContext | None) -> None:
        config, opened = self.node.config, len(self.servers)
        for host, required in config.listen_addresses:
            try:
                server = await self.node.loop.create_server(
                    self.session, host, port, backlog=config.tcp_backlog, ssl=context
                )
            except OSError as failure:
                self._refused(host, port, kind, required, failure)
            else:
                self.servers.append(server)
        if len(self.servers) == opened and config.bind:
            self._give_up(port, kind, None)

    async def _open_unix(self, path: str) -> None:
        if os.path.exists(path):  # noqa: ASYNC240, PTH110 - runs once, at startup
            os.unlink(path)  # noqa: PTH108
        try:
            server = await create_unix_server(self.node.loop, self.session, path)
        except OSError as failure:
            reason = os.strerror(failure.errno or 0)
            self._end(f"Failed opening Unix socket: bind: {reason}", failure)
        else:
            self.servers.append(server)
            if self.node.config.unixsocketperm:
                os.chmod(path, self.node.config.unixsocketperm)  # noqa: PTH101

    def _refused(self, host: str, port: int, kind: str, required: bool, failure: OSError) -> None:
        """Skip an optional or unsupported address; fail for any other."""
        shown = {"0.0.0.0": "*", "::": "::*"}.get(host, host)
        code = failure.errno or 0
        if code < 0:  # a name resolution error
            reason = failure.strerror or str(failure)
        else:
            reason = f"{'socket' if code in _UNSUPPORTED else 'bind'}: {os.strerror(code)}"
        self.node.log.warning(
            f"Warning: Could not create server TCP listening socket {shown}:{port}: {reason}"
        )
        if code in _UNSUPPORTED or (code == errno.EADDRNOTAVAIL and not required):
            return
        self._give_up(port, kind, failure)

    def _give_up(self, port: int, kind: str, failure: OSError | None) -> None:
        self._end(f"Failed listening on port {port} ({kind}), aborting.", failure)

    def _end(self, message: str, failure: OSError | None) -> NoReturn:
        self.close()
        self.node.log.warning(message)
        number = errno.EADDRNOTAVAIL if failure is None else failure.errno
        raise OSError(number, message) from failure

    def close(self) -> None:
        """Stop listening. Existing connections stay open."""
        for server in self.servers:
            server.close()
        self.servers.clear()

    def describe(self, client: Client, transport: asyncio.Transport) -> None:
        """Record a client's peer address, local address and connection type."""
        peer = transport.get_extra_info("peername")
        here = transport.get_extra_info("sockname")
        client.over_tls = transport.get_extra_info("ssl_object") is not None
        if isinstance(peer, tuple):
            client.address = _address(peer)
            client.local_address = _address(here) if isinstance(here, tuple) else ""
        else:
            client.unix_socket = True
            client.address = client.local_address = f"{self.node.config.unixsocket}:0"


def _address(pair: tuple[object, ...]) -> str:
    host, port = str(pair[0]), pair[1]
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
