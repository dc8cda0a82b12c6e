"""Client limits: `maxclients`, query and output buffer sizes, and the idle timeout.

Follows `acceptCommonHandler`, `checkClientOutputBufferLimits` and `clientsCronHandleTimeout` in
`src/networking.c` and `src/server.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from redislab.server.clients.commands import describe
from redislab.server.clients.memory import evict_clients
from redislab.server.log import VERBOSE, WARNING
from redislab.server.monitor import represent

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.node import Node
    from redislab.server.session import Session

REPLY_BUFFER_BYTES = 16 * 1024
"""A client's fixed reply buffer, which no limit counts. More output takes blocks of this size."""
_UNAUTHENTICATED_OUTPUT_MAX = 1024  # bytes
# Each client type's position in the `client-output-buffer-limit` setting.
_BUFFER_LIMIT_INDEX = {"normal": 0, "master": 0, "replica": 1, "pubsub": 2}
PROTECTED_MODE_ERROR = (
    "DENIED Redis is running in protected mode because protected mode is enabled and no password "
    "is set for the default user. In this mode connections are only accepted from the loopback "
    "interface. If you want to connect from external computers to Redis you may adopt one of the "
    "following solutions: 1) Just disable protected mode sending the command 'CONFIG SET "
    "protected-mode no' from the loopback interface by connecting to Redis from the same host the "
    "server is running, however MAKE SURE Redis is not publicly accessible from internet if you do "
    "so. Use CONFIG REWRITE to make this change permanent. 2) Alternatively you can just disable "
    "the protected mode by editing the Redis configuration file, and setting the protected mode "
    "option to 'no', and then restarting the server. 3) If you started the server manually just "
    "for testing, restart it with the '--protected-mode no' option. 4) Setup a an authentication "
    "password for the default user. NOTE: You only need to do one of the above things in order for "
    "the server to start accepting connections from the outside."
)


class Limits:
    """The client limit enforcement of one node."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self._closing: dict[Client, None] = {}

    def evict_clients(self) -> None:
        """Disconnect the largest clients if their total exceeds `maxmemory-clients`."""
        if self.node.config.maxmemory_clients:
            evict_clients(self.node, self._log_eviction)

    def _log_eviction(self, client: Client) -> None:
        self.node.log.notice(f"Evicting client: {describe(client)}")

    def refusal_reason(self, transport: asyncio.Transport) -> str | None:
        """Return why a new connection is refused, or None to accept it."""
        node = self.node
        if node.stopping:
            return "ERR the server is shutting down"
        if len(node.clients) + node.bus_connections >= node.config.maxclients:
            node.stats.rejected_connections += 1
            if node.mode == "cluster":
                return "ERR max number of clients + cluster connections reached"
            return "ERR max number of clients reached"
        default = node.acl.default
        is_protected = node.config.protected_mode and default.no_password
        if is_protected and not _is_local(transport, node.environment.loopback):
            node.stats.rejected_connections += 1
            return PROTECTED_MODE_ERROR
        return None

    def check_query(self, session: Session) -> None:
        """Disconnect a client whose query buffer exceeds the limit."""
        client = session.client
        held = session.parser.buffered + session.pending_bytes
        self.evict_clients()
        if client is None or held <= self.node.config.client_query_buffer_limit:
            return
        self.node.log.warning(
            f"Closing client that reached max query buffer length: {describe(client)} "
            '(qbuf initial bytes: "")'
        )
        self.node.stats.limit_disconnections += 1
        self.node.close(client)

    def check_new_output(self, session: Session, size: int) -> None:
        """Disconnect a client if output that is about to be written would reach the hard limit.

        Redis checks as it builds a reply, so it doesn't matter how fast the client reads.
        """
        client = session.client
        if client is None or client.is_replica or client in self._closing:
            return
        limit = self.node.config.client_output_buffer_limit[_BUFFER_LIMIT_INDEX[client.kind]]
        excess = session.transport.get_write_buffer_size() + size - REPLY_BUFFER_BYTES
        if excess > 0 and 0 < limit.hard_bytes <= max(excess, REPLY_BUFFER_BYTES):
            session.drops_output = True
            self._close_slow_reader(client)

    def check_output(self, session: Session) -> None:
        """Disconnect a client over the hard output limit, or over the soft limit for too long."""
        if self.node.config.maxmemory_clients:
            self.node.loop.call_soon(self.evict_clients)
        client = session.client
        if client is None or client in self._closing:
            return
        self.node.client_memory.changed[client] = None
        limit = self.node.config.client_output_buffer_limit[_BUFFER_LIMIT_INDEX[client.kind]]
        unsent = session.transport.get_write_buffer_size()
        hard_limit = limit.hard_bytes
        if client.replica is not None and client.is_replica:
            # A replica may always lag by up to the backlog size.
            unsent = client.replica.unread_bytes
            hard_limit = max(hard_limit, self.node.config.repl_backlog_size) if hard_limit else 0
        over_unauthenticated_limit = (
            client.must_authenticate and unsent > _UNAUTHENTICATED_OUTPUT_MAX
        )
        if over_unauthenticated_limit or (hard_limit and unsent >= hard_limit):
            self._close_slow_reader(client)
            return
        if not limit.soft_bytes or unsent < limit.soft_bytes:
            client.soft_limit_since = None
            return
        now = self.node.loop_time()
        if client.soft_limit_since is None:
            client.soft_limit_since = now
        elif now - client.soft_limit_since > limit.soft_seconds:
            self._close_slow_reader(client)

    def check_timeouts(self) -> None:
        """Close idle clients, and those over a soft limit for too long; the cron calls this."""
        node = self.node
        now = node.loop_time()
        timeout = node.config.timeout
        for client in list(node.clients.values()):
            session = client.session
            if session is None:
                continue
            if session.slow_reader:
                self.check_output(session)
            exempt = client.blocked is not None or client.monitoring or client.kind != "normal"
            if timeout and not exempt and now - client.last_used > timeout:
                node.log(VERBOSE, "Closing idle client")
                node.close(client)

    def log_protocol_error(self, client: Client, message: str) -> None:
        """Log a client's protocol error."""
        if self.node.log.level <= VERBOSE:
            reason = message.removeprefix("Protocol error: ")
            self.node.log(
                VERBOSE,
                f"Protocol error ({reason}) from client: {describe(client)}. "
                f"Query buffer during protocol error: {represent(b'')}",
            )

    def _close_slow_reader(self, client: Client) -> None:
        self.node.log(
            WARNING,
            f"Client {describe(client)} scheduled to be closed ASAP for overcoming of output "
            "buffer limits.",
        )
        self.node.stats.limit_disconnections += 1
        # Close later, because the caller may be iterating over clients, as PUBLISH does.
        self._closing[client] = None
        self.node.loop.call_soon(self._close, client)

    def _close(self, client: Client) -> None:
        self._closing.pop(client, None)
        self.node.close(client)


def _is_local(transport: asyncio.Transport, loopback: str) -> bool:
    """Return whether a connection is local as Redis defines it: loopback or a Unix socket."""
    peer = transport.get_extra_info("peername")
    if not isinstance(peer, tuple):
        return True
    return str(peer[0]).removeprefix("::ffff:").startswith("127.") or peer[0] in {"::1", loopback}
