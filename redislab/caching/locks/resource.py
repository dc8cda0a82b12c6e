"""The resource that the lock protects: one row of a database, which never fails."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from redislab import unmocked

LATENCY_SECONDS = 0.005


@dataclass(slots=True)
class Row:
    """The protected row.

    Attributes:
        value: A counter, to which every job adds one.
        token: A column for the highest fencing token so far. Only a strategy's fences change it.
    """

    value: int = 0
    token: int = 0


class Resource:
    """A worker's connection to the database, which lock functions receive as `db`.

    Args:
        sequence: Returns the next number of the database's sequence.
        before_request: Waits while the worker is paused.
    """

    def __init__(
        self, sequence: Callable[[], int], before_request: Callable[[], Awaitable[None]]
    ) -> None:
        self._sequence = sequence
        self._before_request = before_request

    async def next_token(self) -> int:
        """Return a number that is higher than all earlier ones, like `nextval` in PostgreSQL."""
        await self._before_request()
        await unmocked.asyncio_sleep(LATENCY_SECONDS)
        return self._sequence()
