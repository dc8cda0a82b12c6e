"""The records of a run: requests, their steps, database queries and stale reads."""

from dataclasses import dataclass, field
from typing import Any, Literal

from redislab.caching.guard import Failure
from redislab.caching.workload import Kind
from redislab.i18n import tr

DATABASE = "database"
"""The target of a step that queries the database."""

_ARGUMENT_LENGTH_MAX = 40


@dataclass(slots=True, eq=False)
class Step:
    """One call from the application to the cache or to the database. Times are lab times.

    Attributes:
        target: "database", "cache", or the name given to `Application.trace`.
        arguments: The command and its arguments, such as `("GET", "product:1")`. The database's
            commands are "read" and "write". A pipeline is "PIPELINE" and one tuple per command.
        started: When the call was sent. None while it is held back.
        ended: When the call returned or failed. None while it is pending.
        result: What the call returned.
        error: The name of the exception that the call raised, or "".
        is_on_replica: Whether it is a read from a lagging replica of the database.
    """

    target: str
    arguments: tuple[Any, ...]
    started: float | None = None
    ended: float | None = None
    result: Any = None
    error: str = ""
    is_on_replica: bool = False

    @property
    def command(self) -> str:
        """The command as one line of text, with long arguments shortened."""
        if self.arguments[0] == "PIPELINE":
            return "; ".join(_command_text(each) for each in self.arguments[1:])
        return _command_text(self.arguments)


@dataclass(slots=True, eq=False)
class Request:
    """One call of the application's `get` or `update`. A retry is a new request.

    Attributes:
        number: The position in the order of arrival, from 1.
        kind: "get" or "update".
        key: The key of the row.
        started: The lab time of the arrival.
        value: The value that an update writes, or that a read returned.
        attempt: 1 for a user's first try, 2 for the first retry, and so on.
        ended: The lab time at which it returned, failed or timed out. None while it is pending.
        version: The version of the row that it read or wrote; 0 if there is no row.
        is_hit: Whether it is a read that succeeded without waiting for a query of its own.
        is_retried: Whether it failed and the user tries again.
        failure: Why it failed, or None.
        stale: For a stale read, what it missed; otherwise None.
        steps: Its calls to the cache and the database, including those of tasks that it started.
    """

    number: int
    kind: Kind
    key: str
    started: float
    value: Any = None
    attempt: int = 1
    ended: float | None = None
    version: int | None = None
    is_hit: bool = False
    is_retried: bool = False
    failure: Failure | None = None
    stale: StaleRead | None = field(default=None, repr=False)
    steps: list[Step] = field(default_factory=list, repr=False)

    @property
    def latency(self) -> float:
        """The seconds from the arrival to the end; 0 while it is pending."""
        return 0.0 if self.ended is None else self.ended - self.started


@dataclass(frozen=True, slots=True, eq=False)
class StaleRead:
    """A read that returned an old value, although it began after a later update had ended.

    A read that overlaps an update may return either value, and is not stale.

    Attributes:
        read: The read.
        missed: The first update that the read should have seen. If the read returned a value that
            never reached the database, this is the failed update that left it in the cache.
        age: The seconds for which the value had been out of date when the read began.
    """

    read: Request
    missed: Request
    age: float

    def __repr__(self) -> str:
        read = self.read
        values = {"time": read.started, "key": read.key, "value": read.value, "age": self.age}
        if self.missed.version:
            return tr(
                "<at {time:.3f} s, get({key!r}) returned {value!r}, {age:.3f} s after it was"
                " replaced by {newer!r}>",
                newer=self.missed.value,
                **values,
            )
        return tr(
            "<at {time:.3f} s, get({key!r}) returned {value!r}, {age:.3f} s after the update that"
            " cached it had failed>",
            **values,
        )


@dataclass(slots=True, eq=False)
class Query:
    """One read or write that was sent to the database.

    Attributes:
        kind: "read" or "write".
        key: The key of the row.
        sent: The lab time at which it arrived.
        queue_length: The number of queries that were already waiting then.
        request: The request that sent it, if any.
        started: When a worker took it from the queue, or None.
        ended: When the worker finished it, or None.
        is_refused: Whether the database refused or dropped it.
    """

    kind: Literal["read", "write"]
    key: str
    sent: float
    queue_length: int
    request: Request | None = field(default=None, repr=False)
    started: float | None = None
    ended: float | None = None
    is_refused: bool = False


def _command_text(arguments: tuple[Any, ...]) -> str:
    words = (
        each.decode(errors="replace") if isinstance(each, bytes) else str(each)
        for each in arguments
    )
    limit = _ARGUMENT_LENGTH_MAX
    return " ".join(word if len(word) <= limit else f"{word[: limit - 3]}..." for word in words)
