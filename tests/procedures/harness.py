"""Measure what a task costs the clients: the keys and writes that it loses, and its outage."""

from collections.abc import Iterable
from itertools import pairwise
from typing import NamedTuple

EXISTING_KEYS = {f"existing:{number}": f"value {number}" for number in range(200)}
"""What a test stores before it begins, and must find unchanged at the end."""


def store_existing_keys(client) -> None:
    for key, value in EXISTING_KEYS.items():
        client.set(key, value)


def count_existing_keys(client) -> int:
    """Return how many of `EXISTING_KEYS` a client reads with their values."""
    return sum(client.get(key) in (value, value.encode()) for key, value in EXISTING_KEYS.items())


def longest_gap(times: Iterable[float]) -> float:
    """Return the write outage, given when each write was acknowledged."""
    return round(max(later - earlier for earlier, later in pairwise(sorted(times))), 2)


class Outcome(NamedTuple):
    acknowledged: int
    lost: int
    existing_keys: int
    outage_s: float
