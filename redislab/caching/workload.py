"""Open-loop traffic: requests arrive at random times, whether or not the system keeps up."""

import sys
from bisect import bisect
from dataclasses import dataclass
from functools import lru_cache
from itertools import accumulate
from random import Random
from typing import Literal

from redislab.labs.scenarios.validation import require, require_int, require_number

Kind = Literal["get", "update"]

RATE_MAX = 100_000
KEYS_MAX = 1_000_000
RETRIES_MAX = 10
ZIPF_MAX = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class Workload:
    """The traffic that users send to an application.

    Attributes:
        rate: The mean number of requests per second, up to 100,000. Arrivals are a Poisson process.
        keys: The number of rows, up to 1,000,000. They are named `product:1`, `product:2` and so
            on, from the most popular to the least.
        zipf: The skew of the popularity: row n gets a share proportional to `1 / n ** zipf`. With
            0, all rows are equally popular.
        writes: The share of requests that call `update`, from 0 to 1.
        missing: The share of reads that ask for a row that doesn't exist, from 0 to 1.
        missing_keys: The number of different nonexistent rows that those reads ask for.
        timeout: The seconds after which a user gives up. That cancels the call, but not a query
            that the database has already accepted.
        retries: How often a user repeats a failed request, up to 10.
        retry_delay: The seconds between a failure and its retry.
        prefix: The start of every key.
        prices: Whether values are prices instead of texts such as "product:2 edit 1". Row n costs
            10 * n dollars at first, and each update adds one.

    Raises:
        ValueError: A number is out of range.
    """

    rate: float = 100.0
    keys: int = 1000
    zipf: float = 1.0
    writes: float = 0.0
    missing: float = 0.0
    missing_keys: int = KEYS_MAX
    timeout: float = 1.0
    retries: int = 0
    retry_delay: float = 0.0
    prefix: str = "product:"
    prices: bool = False

    def __post_init__(self) -> None:
        for name, maximum in (
            ("rate", RATE_MAX),
            ("zipf", ZIPF_MAX),
            ("writes", 1),
            ("missing", 1),
        ):
            value = require_number(getattr(self, name), name)
            require(value <= maximum, f"{name} must be at most {maximum:,}, not {value:g}")
        for name in ("rate", "timeout"):
            require(require_number(getattr(self, name), name) > 0, f"{name} must be above zero")
        require_int(self.keys, "keys", 1, KEYS_MAX)
        require_int(self.missing_keys, "missing_keys", 1, KEYS_MAX)
        require_int(self.retries, "retries", 0, RETRIES_MAX)
        require_number(self.retry_delay, "retry_delay")
        require(isinstance(self.prefix, str), f"prefix must be a string, not {self.prefix!r}")

    def all_keys(self) -> list[str]:
        """Return the keys of all rows, the most popular first."""
        return [f"{self.prefix}{rank}" for rank in range(1, self.keys + 1)]

    def value_of(self, key: str, edits: int = 0) -> str:
        """Return a row's value after some updates. No value of a row repeats."""
        rank = key.removeprefix(self.prefix)
        if self.prices and rank.isdecimal():
            return f"${10 * int(rank) + edits}"
        return f"{key} edit {edits}"

    def draw(self, random: Random) -> tuple[Kind, str]:
        """Return the kind and the key of a random request."""
        is_write = random.random() < self.writes
        if not is_write and random.random() < self.missing:
            return "get", f"{self.prefix}{KEYS_MAX + 1 + random.randrange(self.missing_keys)}"
        weights = _cumulative_weights(self.keys, self.zipf)
        rank = 1 + bisect(weights, random.random() * weights[-1], hi=self.keys - 1)
        return "update" if is_write else "get", f"{self.prefix}{rank}"


@dataclass(frozen=True, slots=True)
class Arrival:
    """One planned request, for `Application.play` and `Application.submit`.

    Attributes:
        at: The seconds from the start of the plan to the arrival.
        kind: "get" or "update".
        key: The key of the row.
        value: The value that an update writes. None makes up a new one.
        pauses: The seconds that the request stalls before its first step, its second and so on, as
            it would in a garbage collection or on a slow network.
        crash_before: The step, counted from 0, before which the request's process dies. Nothing
            more reaches the cache or the database, not even from a `finally` block or a task that
            the request has started. None never crashes.

    Raises:
        ValueError: A field is invalid.
    """

    at: float
    kind: Kind
    key: str
    value: str | None = None
    pauses: tuple[float, ...] = ()
    crash_before: int | None = None

    def __post_init__(self) -> None:
        require_number(self.at, "at")
        require(self.kind in ("get", "update"), f"kind is 'get' or 'update', not {self.kind!r}")
        require(isinstance(self.key, str), f"key must be a string, not {self.key!r}")
        require(isinstance(self.value, str | None), f"value must be a string, not {self.value!r}")
        for pause in self.pauses:
            require_number(pause, "a pause")
        if self.crash_before is not None:
            require_int(self.crash_before, "crash_before", 0, sys.maxsize)


@lru_cache(maxsize=4)
def _cumulative_weights(keys: int, zipf: float) -> list[float]:
    return list(accumulate(rank**-zipf for rank in range(1, keys + 1)))
