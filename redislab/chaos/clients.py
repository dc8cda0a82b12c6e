"""A chaos test client that reads back acknowledged writes while faults are injected.

A value read from a master may be missing, because acknowledged writes can be lost, but it must
never differ from what was written.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from random import Random
from typing import Any

import redis

from redislab import unmocked
from redislab.labs.core.writer import NumberedWriter
from redislab.labs.lab import Lab
from redislab.worlds.tasks import cancel_task


class Reader:
    """Reads random acknowledged writes of a writer until it is stopped.

    Args:
        lab: The lab whose nodes it reads from.
        client: An asyncio client, which is closed with the reader.
        get: Reads a key with that client.
        writer: The writer whose writes it reads.
        rate: Reads per second.
        at: The host that it runs on.

    Attributes:
        reads: The number of answered reads.
        missing: The number of reads that found no value.
        wrong: The (key, value) pairs that were read but never written.
    """

    def __init__(
        self,
        lab: Lab,
        client: Any,
        get: Callable[[str], Awaitable[Any]],
        writer: NumberedWriter,
        *,
        rate: float,
        at: str,
    ) -> None:
        self.reads = self.missing = 0
        self.wrong: list[tuple[str, str]] = []
        self._lab = lab
        self._writer = writer
        self._rate = rate
        self._random = Random(f"reader/{at}/{lab.seed}")
        self._client = client
        self._get = get
        self._task: asyncio.Task[None] | None = None
        lab.run(self._start())

    def stop(self) -> None:
        """Stop reading."""
        self._lab.run(self._stop())

    async def _start(self) -> None:
        """Create the background task that reads."""
        self._task = asyncio.get_running_loop().create_task(self._run(), name="reader")

    async def _stop(self) -> None:
        """Cancel the background task, and close the client."""
        assert self._task is not None, "the reader was started"
        await cancel_task(self._task)
        await self._client.aclose()

    async def _run(self) -> None:
        """Read random acknowledged keys forever, and record missing and wrong values."""
        while True:
            await unmocked.asyncio_sleep(self._random.expovariate(self._rate))
            writes = self._writer.writes
            if not writes:
                continue
            write = self._random.choice(writes)
            if not write.acknowledged:
                continue
            with contextlib.suppress(redis.RedisError, OSError):
                value = await self._get(write.key)
                self.reads += 1
                if value is None:
                    self.missing += 1
                elif value != str(write.number):
                    self.wrong.append((write.key, value))
