"""The base class of clients that write numbered keys and record the outcome of each write.

Each write uses its own key with its number as the value, so a server's data shows which of the
acknowledged writes it has.
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from itertools import batched
from typing import TYPE_CHECKING, Any

import redis

from redislab.worlds.tasks import cancel_task, repeat

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

_MGET_BATCH_SIZE = 500


@dataclass(slots=True)
class Write:
    """One write and its outcome.

    Attributes:
        key: The key. Its value is the number.
        number: The sequence number of the write, from 0.
        sent: The lab time at which it was first sent, in seconds.
        ended: When the reply arrived or the client gave up. None while it is pending.
        acknowledged: Whether the reply was OK.
        node: The name of the server that acknowledged it.
        error: The error that the client saw.
    """

    key: str
    number: int
    sent: float
    ended: float | None = None
    acknowledged: bool = False
    node: str = ""
    error: str = ""


class NumberedWriter(ABC):
    """A client that writes at a steady rate until it is stopped. Subclasses choose the server.

    Args:
        lab: The lab to write to.
        client: An asyncio client, which is closed when the writer stops.
        name: The writer's name, used as the key prefix.
        rate: Writes per second. The writer does not catch up after an outage.

    Attributes:
        writes: All writes so far, in order.
        is_listed: Whether the lab can look the writer up by name, as scenario replay requires.
        name: The writer's name.
    """

    is_listed = True

    def __init__(self, lab: Lab, client: Any, *, name: str, rate: float) -> None:
        self.name = lab._own_key(name)
        self.writes: list[Write] = []
        self._lab = lab
        self._client = client
        self._rate = rate
        self._task: asyncio.Task[None] | None = None
        self._names: dict[tuple[str, int], str] = {}
        lab.run(self._start())

    def __repr__(self) -> str:
        state = f"{self._rate:g} writes a second" if self.is_running else "stopped"
        return (
            f"<{type(self).__name__} {self.name}, {state}:"
            f" {len(self.acknowledged)} of {len(self.writes)} acknowledged>"
        )

    @property
    def acknowledged(self) -> list[Write]:
        """The writes that a server has acknowledged."""
        return [write for write in self.writes if write.acknowledged]

    @property
    def failed(self) -> list[Write]:
        """The writes that ended without an OK. A server may still have applied them."""
        return [
            write for write in self.writes if write.ended is not None and not write.acknowledged
        ]

    @property
    def is_running(self) -> bool:
        """Whether the client still writes."""
        return self._task is not None and not self._lab.closed

    def stop(self) -> None:
        """Stop the client. This method is idempotent."""
        if self.is_running:
            with self._lab._recorder.before("stop", self.name) if self.is_listed else nullcontext():
                self._lab.run(self._stop())

    def _node_at(self, address: tuple[str, int]) -> str:
        """Return the name of the node at an address, or "host:port" if there is none."""
        if address not in self._names:
            self._names = {(each.host, each.port): each.name for each in self._lab.nodes.values()}
        return self._names.get(address, f"{address[0]}:{address[1]}")

    @abstractmethod
    async def _send(self, write: Write) -> str:
        """Send a write, and return the name of the server that acknowledged it."""

    @staticmethod
    def _error_text(failure: Exception) -> str:
        """Return the text to store as the `error` of a failed write."""
        return f"{type(failure).__name__}: {failure}"

    async def _start(self) -> None:
        """Start the background task that writes."""
        self._task = asyncio.get_running_loop().create_task(self._run(), name=self.name)

    async def _stop(self) -> None:
        """Cancel the background task and close the client."""
        task, self._task = self._task, None
        if task is not None:
            await cancel_task(task)
            await self._client.aclose()

    async def _run(self) -> None:
        """Write at the configured rate until canceled."""
        await repeat(self._write, 1 / self._rate)

    async def _write(self) -> None:
        """Write the next numbered key and record the outcome."""
        number = len(self.writes)
        write = Write(f"{self.name}:{number}", number, self._lab.now)
        self.writes.append(write)
        try:
            write.node = await self._send(write)
        # redis-py can raise any exception type when a connection breaks.
        except Exception as failure:
            write.error = self._error_text(failure)
        else:
            write.acknowledged = True
        write.ended = self._lab.now


@contextmanager
def reading_back() -> Iterator[None]:
    """Explain an outage that keeps this block from looking for lost writes."""
    try:
        yield
    except (redis.ConnectionError, redis.TimeoutError, redis.exceptions.ClusterDownError) as error:
        raise type(error)(
            f"can't tell which writes were lost while a server is unavailable ({error})."
            " End the fault and call `lab.wait_until_ready()` first"
        ) from error


def find_missing_writes(client: redis.Redis, writes: Sequence[Write]) -> list[Write]:
    """Return the writes that a server does not have. The client must decode responses."""
    found = mget_in_batches(client, [write.key for write in writes])
    return [write for write, value in zip(writes, found, strict=True) if value != str(write.number)]


@reading_back()
def mget_in_batches(client: redis.Redis, keys: Sequence[str]) -> list[Any]:
    """Return the values of many keys, read in batches so that no single MGET blocks for long."""
    reader: Any = client
    return [
        value
        for batch in batched(keys, _MGET_BATCH_SIZE, strict=False)
        for value in reader.mget(list(batch))
    ]
