"""Clients that write numbered keys to one fixed server of a `ReplicationLab`.

They do not follow a failover by themselves; `point_at` redirects them to another server.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, cast

import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.labs.core.writer import NumberedWriter, Write, find_missing_writes
from redislab.labs.lab import Lab, NodeRef
from redislab.worlds.base import OBSERVER, check_rate

if TYPE_CHECKING:
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.labs.single import SingleLab

TIMEOUT_SECONDS = 0.5  # the client's read and connect timeout


class FixedWriter(NumberedWriter):
    """A writer that uses one server address until it is repointed or stopped.

    It waits `TIMEOUT_SECONDS` for a reply and does not retry. The `error` of a failed write is a
    label from `classify_error`.

    Args:
        lab: The lab to write to.
        node: The server to write to.
        name: The writer's name, used as the key prefix.
        rate: Writes per second. The writer does not catch up after an outage.
        options: Arguments for the lab's `async_client`, such as `at`.

    Attributes:
        address: The name of the server that it currently writes to.
    """

    is_listed = False

    def __init__(
        self, lab: Lab, node: NodeRef, *, name: str = "order", rate: float = 25.0, **options: Any
    ) -> None:
        self.address = lab.find(node).name
        check_rate(rate, "writes")
        self._options = options
        super().__init__(lab, fail_fast_client(lab, self.address, **options), name=name, rate=rate)

    @property
    def failures(self) -> Counter[str]:
        """The number of failed writes, by error. A server may still have applied them."""
        return count_failures(self.writes)

    def point_at(self, node: NodeRef) -> None:
        """Send all further writes to another server."""
        self._lab.run(self._point_at(self._lab.find(node).name))

    def missing(self, node: NodeRef | None = None, *, since: float = 0.0) -> list[Write]:
        """Return the acknowledged writes that a server does not have.

        Args:
            node: The server to check. None means the one that the client writes to.
            since: Check only the writes sent at or after this lab time, in seconds.

        Raises:
            redis.RedisError: The server does not respond.
        """
        server = self.address if node is None else node
        expected = [write for write in self.acknowledged if write.sent >= since]
        with self._lab.client(server, at=OBSERVER, decode_responses=True) as client:
            return find_missing_writes(client, expected)

    async def _point_at(self, node: str) -> None:
        """Replace the client with one for another server, and close the old one."""
        before, self._client = self._client, fail_fast_client(self._lab, node, **self._options)
        self.address = node
        await before.aclose()

    async def _send(self, write: Write) -> str:
        """SET a write's key on the current server, and return that server's name."""
        address = self.address  # it may change before the reply arrives
        await self._client.set(write.key, write.number, ex=self._lab._keys_expire_s)
        return address

    @staticmethod
    def _error_text(failure: Exception) -> str:
        return classify_error(failure)


class MasterWriter(FixedWriter):
    """A writer that keeps using the server that was the master when the writer started.

    The lab's scenario records its start and its stop, but not `point_at`.
    """

    is_listed = True

    def lost(self) -> list[Write]:
        """Return the acknowledged writes that the current master does not have.

        Raises:
            LookupError: There is no master.
            redis.RedisError: The master does not respond.
        """
        return self.missing(cast("SingleLab | ReplicationLab", self._lab).owner(self.name))


def fail_fast_client(lab: Lab, node: str, **options: Any) -> redis.asyncio.Redis:
    """Return an asyncio client for one server, with short timeouts and no retries."""
    defaults: dict[str, Any] = {
        "socket_timeout": TIMEOUT_SECONDS,
        "socket_connect_timeout": TIMEOUT_SECONDS,
        "retry": Retry(NoBackoff(), 0),
    }
    return lab.async_client(node, **(defaults | options))


_ERROR_CODES: dict[type[Exception], str] = {
    redis.ReadOnlyError: "READONLY",
    redis.exceptions.NoPermissionError: "NOPERM",
    redis.OutOfMemoryError: "OOM",
}


def classify_error(failure: BaseException) -> str:
    """Return a short label for a write error that does not depend on addresses."""
    text = str(failure)
    for kind, code in _ERROR_CODES.items():  # redis-py strips these codes from the message
        if isinstance(failure, kind):
            return code
    if isinstance(failure, redis.TimeoutError | TimeoutError):
        return "timeout"
    if "refused" in text or "Connect call failed" in text:
        return "connection refused"
    if isinstance(failure, redis.ResponseError):
        return text.split(" ", 1)[0]
    return "connection broken"


def count_failures(writes: Sequence[Write]) -> Counter[str]:
    """Count the failed writes by error."""
    return Counter(
        write.error for write in writes if write.ended is not None and not write.acknowledged
    )
