"""A node's listening sockets: TCP with and without TLS, and a Unix socket.

Follows `listenToPort` in `src/server.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple, NoReturn

from redislab.server.system import create_unix_server

if TYPE_CHECKING:
    from ssl import SSLContext

    from redislab.server.clients.client import Client
    from redislab.server.node import Node
    from redislab.server.session import Session
    from redislab.server.tls import Contexts

# Protocol not available on this machine: ignored for any address, as in Redis.
_UNSUPPORTED_ERRNOS = {
    errno.ENOPROTOOPT,
    errno.EPROTONOSUPPORT,
    errno.EAFNOSUPPORT,
    errno.EPFNOSUPPORT,
}


# The (directive, reason) pairs that CONFIG SET reports when rebinding fails.
_BAD_PORT = "port", "Unable to listen on this port. Check server logs."
_BAD_ADDRESS = "bind", "Failed to bind to specified addresses."


class ListenConfig(NamedTuple):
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
        self._active = self._current_listen_config
        self.rebinding: asyncio.Task[tuple[str, str] | None] | None = None
        for name in ("port", "bind"):
            node.config.on_change(name, self._on_config_change)
        node.tls.changed.append(self._on_config_change)

    @property
    def _current_listen_config(self) -> ListenConfig:
        config = self.node.config
        return ListenConfig(config.port, config.tls_port, config.bind, self.node.tls.contexts)

    def _on_config_change(self) -> None:
        """Rebind after CONFIG SET port, bind or tls-*. Existing connections stay open."""
        changed = self._active != self._current_listen_config
        if changed and self.rebinding is None and not self.node.stopping:
            self.rebinding = self.node.loop.create_task(self._rebind())

    async def _rebind(self) -> tuple[str, str] | None:
        """Listen on the newly configured addresses; on failure, restore the previous ones.

        Returns:
            The failing directive and Redis's error message, or None on success.
        """
        config = self.node.config
        error = None
        try:
            while self._active != self._current_listen_config and not self.node.stopping:
                before = self._active
                self.close()
                if not (config.port or config.tls_port) or not config.bind:
                    self._active = self._current_listen_config
                    continue
                try:
                    await self.open()
                except OSError:
                    error = _BAD_ADDRESS
                    if config.port != before.port:
                        error = _BAD_PORT
                    elif config.tls_port != before.tls_port:
                        error = "tls-port", _BAD_PORT[1]
                    config.port, config.tls_port, config.bind = before[:3]
                    await self.open()
        finally:
            self.rebinding = None
        return error

    async def open(self) -> None:
        """Listen on the configured addresses.

        Raises:
            OSError: An address cannot be bound; the message is the last line that Redis logs.
        """
        config, configured = self.node.config, self._current_listen_config
        if config.port:
            await self._open(config.port, "TCP", None)
        if config.tls_port:
            contexts = self.node.tls.contexts
            assert contexts is not None, "certificates must be loaded before listening"
            await self._open(config.tls_port, "TLS", contexts.clients)
        if config.unixsocket:
            await self._open_unix(self._socket_path())
        if not self.servers:
            self._fail("Configured to not listen anywhere, exiting.", None)
        self._active = configured

    async def _open(self, port: int, kind: str, context: SSLContext | None) -> None:
        """Listen on one TCP or TLS port at every `bind` address."""
        config, opened = self.node.config, len(self.servers)
        for host, required in config.listen_addresses:
            try:
                server = await self.node.loop.create_server(
                    self.session, host, port, backlog=config.tcp_backlog, ssl=context
                )
            except OSError as failure:
                self._handle_bind_error(host, port, kind, required, failure)
            else:
                self.servers.append(server)
        if len(self.servers) == opened and config.bind:
            self._fail_on_port(port, kind, None)

    def _socket_path(self) -> str:
        """Return the path of the Unix socket, which starts at `dir`, as all of Redis's paths do."""
        name = self.node.config.unixsocket
        if os.path.isabs(name):  # noqa: PTH117
            return name
        path = self.node.config.absolute(name)
        return min(path, os.path.relpath(path), key=len)  # the limit is about 100 bytes

    async def _open_unix(self, path: str) -> None:
        if os.path.exists(path):  # noqa: ASYNC240, PTH110 - runs once, at startup
            os.unlink(path)  # noqa: PTH108
        try:
            server = await create_unix_server(self.node.loop, self.session, path)
        except OSError as failure:
            reason = os.strerror(failure.errno or 0)
            self._fail(f"Failed opening Unix socket: bind: {reason}", failure)
        else:
            self.servers.append(server)
            if self.node.config.unixsocketperm:
                os.chmod(path, self.node.config.unixsocketperm)  # noqa: PTH101

    def _handle_bind_error(
        self, host: str, port: int, kind: str, required: bool, failure: OSError
    ) -> None:
        """Skip an optional or unsupported address; fail for any other."""
        shown = {"0.0.0.0": "*", "::": "::*"}.get(host, host)
        code = failure.errno or 0
        if code < 0:  # a name resolution error
            reason = failure.strerror or str(failure)
        else:
            reason = f"{'socket' if code in _UNSUPPORTED_ERRNOS else 'bind'}: {os.strerror(code)}"
        self.node.log.warning(
            f"Warning: Could not create server TCP listening socket {shown}:{port}: {reason}"
        )
        if code in _UNSUPPORTED_ERRNOS or (code == errno.EADDRNOTAVAIL and not required):
            return
        self._fail_on_port(port, kind, failure)

    def _fail_on_port(self, port: int, kind: str, failure: OSError | None) -> None:
        self._fail(f"Failed listening on port {port} ({kind}), aborting.", failure)

    def _fail(self, message: str, failure: OSError | None) -> NoReturn:
        """Close all listeners, log the message, and raise OSError."""
        self.close()
        self.node.log.warning(message)
        number = errno.EADDRNOTAVAIL if failure is None else failure.errno
        raise OSError(number, message) from failure

    def close(self) -> None:
        """Stop listening. Existing connections stay open."""
        for server in self.servers:
            server.close()
        self.servers.clear()

    def set_client_addresses(self, client: Client, transport: asyncio.Transport) -> None:
        """Record a client's peer address, local address and connection type."""
        peer = transport.get_extra_info("peername")
        local = transport.get_extra_info("sockname")
        client.over_tls = transport.get_extra_info("ssl_object") is not None
        if isinstance(peer, tuple):
            client.address = _format_address(peer)
            client.local_address = _format_address(local) if isinstance(local, tuple) else ""
        else:
            client.unix_socket = True
            client.address = client.local_address = f"{self.node.config.unixsocket}:0"


def _format_address(pair: tuple[object, ...]) -> str:
    host, port = str(pair[0]), pair[1]
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
