"""The server-side state of one client (`struct client` in `src/server.h` of Redis 7.0).

A `Client` only holds state; its connection is a `Session`. A client without a session runs commands
inside the node, for a script or the command line.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.engine.table import Block, Caller
from redislab.server.replication.replica import State

if TYPE_CHECKING:
    from redislab.server.access.users import User
    from redislab.server.clients.tracking import Tracker
    from redislab.server.commands import Command
    from redislab.server.node import Node
    from redislab.server.replication.replica import Replica
    from redislab.server.session import Session


class Client(Caller):
    """One client of a node.

    Attributes:
        plain: Whether the client can use the fast path: authenticated, not in MULTI, not a RESP2
            subscriber, replies on, no tracking, and an unrestricted user. Code that changes any of
            these must call `refresh`.
        watched: The watched keys, each with whether it was already expired at WATCH.
        reply_mode: The CLIENT REPLY mode: "on", "off", "skip" (the next reply) or "skip-next".
        postponed: Whether CLIENT PAUSE or a sleeping node is delaying the client.
        replica: The replica state, once the client has acted as a replica.
        is_master: Whether the client applies the replication stream from this node's master.
        awaits_slow_scripts: Whether the code that drives this connectionless client awaits its slow
            scripts.
        write_offset: The replication offset after the client's last write, used by WAIT.
        soft_limit_since: The loop time at which the output exceeded the soft limit.
    """

    __slots__ = (
        "address",
        "authenticated",
        "awaits_slow_scripts",
        "blocked",
        "channels",
        "close_after_reply",
        "created",
        "dirty_watch",
        "executing",
        "id",
        "in_exec",
        "is_master",
        "last_used",
        "local_address",
        "monitoring",
        "multi",
        "multi_bytes",
        "multi_failed",
        "name",
        "no_evict",
        "node",
        "over_tls",
        "patterns",
        "plain",
        "postponed",
        "replica",
        "reply_mode",
        "session",
        "shard_channels",
        "soft_limit_since",
        "tracker",
        "unix_socket",
        "user",
        "watched",
        "write_offset",
    )

    def __init__(self, node: Node, client_id: int, session: Session | None) -> None:
        self.node = node
        self.engine = node.engine
        self.id = client_id
        self.session = session
        self.created = self.last_used = node.loop_time()
        self.address = self.local_address = ""
        self.unix_socket = self.over_tls = False
        self.name = b""
        self.executing: Command | None = None
        self.close_after_reply = self.no_evict = False
        self.blocked: Block | None = None
        self.postponed = False
        self.channels: dict[bytes, None] = {}
        self.patterns: dict[bytes, None] = {}
        self.shard_channels: dict[bytes, None] = {}
        self.watched: dict[tuple[int, bytes], bool] = {}
        self.rewritten = None
        self.deny_blocking = self.in_script = False
        self.in_exec = False
        self.replica: Replica | None = None
        self.is_master = False
        self.awaits_slow_scripts = False
        self.write_offset = 0
        self.soft_limit_since: float | None = None
        self.reset()

    def reset(self) -> None:
        """Restore the state of a new connection; RESET clears subscriptions separately."""
        self.db = self.engine.databases[0]
        self.resp = 2
        self.user: User = self.node.acl.default
        self.authenticated = self.user.no_password and self.user.enabled
        self.multi: list[tuple[Command, list[bytes]]] | None = None
        self.multi_bytes = 0  # the size of the arguments in `multi`
        self.multi_failed = False
        self.dirty_watch = False
        self.tracker: Tracker | None = None
        self.monitoring = False
        self.reply_mode = "on"
        self.refresh()

    def refresh(self) -> None:
        """Recompute `plain` (may use the fast path) and the parser's pre-AUTH restriction."""
        locked_out = self.must_authenticate
        self.plain = (
            not locked_out
            and self.multi is None
            and self.reply_mode == "on"
            and not (self.resp == 2 and self.subscribed)
            and self.tracker is None
            and not self.close_after_reply
            and not self.is_replica
            and self.user.unrestricted
        )
        if self.session is not None:
            self.session.parser.restricted = locked_out

    @property
    def must_authenticate(self) -> bool:
        """Whether a password is required and the client has not authenticated."""
        default = self.node.acl.default
        return not self.authenticated and not (default.no_password and default.enabled)

    @property
    def subscribed(self) -> int:
        """The number of subscribed channels and patterns."""
        return len(self.channels) + len(self.patterns) + len(self.shard_channels)

    @property
    def kind(self) -> str:
        """The client type for limits and CLIENT LIST TYPE: normal, pubsub, replica or master."""
        if self.is_replica:
            return "replica"
        if self.is_master:
            return "master"
        return "pubsub" if self.subscribed else "normal"

    @property
    def is_replica(self) -> bool:
        """Whether the client is a replica of this node, or is becoming one."""
        return self.replica is not None and self.replica.state is not State.NONE

    @property
    def local(self) -> bool:
        """Whether the client connected from this machine."""
        prefixes = ("127.", "[::1]", f"{self.node.environment.loopback}:")
        return self.unix_socket or self.address.startswith(prefixes)

    def send(self, data: bytes) -> None:
        """Send out-of-band data: messages, invalidations, or the reply to a blocked command.

        CLIENT REPLY does not suppress it.
        """
        if self.session is not None:
            self.session.send(data)

    def close_soon(self) -> None:
        """Close the connection after the pending replies are written."""
        self.close_after_reply = True
        self.refresh()
