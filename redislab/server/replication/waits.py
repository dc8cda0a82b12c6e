"""The WAIT command: block a client until enough replicas have acknowledged its writes.

Follows `waitCommand` and `processClientsWaitingReplicas` in `src/replication.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.engine.table import Block, Reply
from redislab.server.arguments import integer_argument, timeout_seconds
from redislab.server.timers import call_later
from redislab.wire.resp import integer

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.replication.replication import Replication

_WAIT_ON_REPLICA_ERROR = (
    "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a "
    "replica is configured to be writable (which is not the default) writes to replicas are just "
    "local and are not propagated."
)


@dataclass(slots=True)
class WaitRequest:
    """A pending WAIT: the offset to reach, the number of replicas needed, and the timeout."""

    offset: int
    replicas: int
    timer: asyncio.TimerHandle | None


class Waits:
    """The clients of a node that are blocked in WAIT."""

    def __init__(self, replication: Replication) -> None:
        self.replication = replication
        self.node = replication.node
        self.waiting: dict[Client, WaitRequest] = {}
        self._getack_pending = False

    def wait(self, client: Client, replicas_text: bytes, timeout_text: bytes) -> Reply:
        """Handle WAIT: reply with the ACK count once it is high enough or the timeout expires.

        Args:
            client: The calling client.
            replicas_text: The number of replicas required.
            timeout_text: The timeout in milliseconds; 0 for none.

        Raises:
            CommandError: The node is a replica, or an argument is not a valid number.
        """
        if self.replication.is_replica:
            raise CommandError(_WAIT_ON_REPLICA_ERROR)
        replicas, timeout_s = integer_argument(replicas_text), timeout_seconds(timeout_text)
        count = self.replication.masterside.count_acks(client.write_offset)
        if count >= replicas or client.deny_blocking:
            return integer(count)
        timer = None
        if timeout_s > 0:
            timer = call_later(self.node.loop, timeout_s, partial(self.time_out, client))
        self.waiting[client] = WaitRequest(client.write_offset, replicas, timer)
        if not self._getack_pending:
            self._getack_pending = True
            self.node.loop.call_soon(self._send_getack)
        return Block((), 0, lambda _c, _key: None, integer(count))

    def check(self) -> None:
        """Unblock the clients whose writes enough replicas have acknowledged."""
        for client, waiting in list(self.waiting.items()):
            count = self.replication.masterside.count_acks(waiting.offset)
            if count >= waiting.replicas:
                self._unblock(client, count)

    def forget(self, client: Client) -> None:
        """Remove a client's pending WAIT and cancel its timer."""
        waiting = self.waiting.pop(client, None)
        if waiting is not None and waiting.timer is not None:
            waiting.timer.cancel()

    def forget_all(self) -> None:
        """Remove all pending WAITs, because the node is becoming a replica."""
        for client in list(self.waiting):
            self.forget(client)

    def resume(self) -> None:
        """Send a GETACK that was deferred because a pause kept the stream frozen."""
        if self._getack_pending:
            self._send_getack()

    def _send_getack(self) -> None:
        if not self.node.pause_mode():
            self._getack_pending = False
            self.replication.masterside.request_acks()

    def time_out(self, client: Client) -> None:
        """Unblock a client whose WAIT timed out, replying with the current ACK count."""
        waiting = self.waiting.get(client)
        if waiting is not None:
            count = self.replication.masterside.count_acks(waiting.offset)
            self._unblock(client, count)

    def _unblock(self, client: Client, count: int) -> None:
        self.forget(client)
        self.node.blocking.release(client, integer(count))
