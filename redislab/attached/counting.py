"""The numbers for `redislab.choosing` from what servers count themselves."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from redislab.server.facts import COMMANDS

KEY_BYTES = 56
"""What a key costs beside its name and its value (lesson 1.1)."""


def needs_of(
    before: Mapping[str, Mapping[str, Any]], after: Mapping[str, Mapping[str, Any]], seconds: float
) -> dict[str, float]:
    """Data, reads and writes from two INFOs of each server.

    Args:
        before: the fields of INFO of each server, by its name; empty for one that is silent.
        after: the same, some time later.
        seconds: between the two.

    Returns:
        `data_gb`, `reads` and `writes` a second, and `value_bytes`, the average size of a key with
        its value, where there are keys. A replica's writes are its master's, and do not count.
    """
    reads = writes = keys = used = 0.0
    for name, now in after.items():
        then = before.get(name, {})
        if not now or not then:
            continue
        told = _calls(now)
        counts = {word: count - _calls(then).get(word, 0) for word, count in told.items()}
        reads += _of_flag("readonly", counts)
        if now.get("role", "master") == "master":
            writes += _of_flag("write", counts)
            keys += sum(
                int(each["keys"])
                for field, each in now.items()
                if field.startswith("db") and isinstance(each, Mapping) and "keys" in each
            )
            used += float(now.get("used_memory_dataset", now.get("used_memory", 0)))
    found = {"reads": round(reads / seconds, 1), "writes": round(writes / seconds, 1)}
    if keys:
        size = max(1.0, used / keys - KEY_BYTES)
        found |= {"value_bytes": round(size, 1), "data_gb": keys * size / 1e9}
        found["data_year_gb"] = found["data_gb"]
    return found


def _of_flag(flag: str, counts: Mapping[str, int]) -> int:
    """How many calls were of commands that only read, or of those that write."""
    total = 0
    for word, count in counts.items():
        fact = COMMANDS.get(word.encode())
        if fact is not None and flag in fact.flags:
            total += max(0, count)
    return total


def _calls(info: Mapping[str, Any]) -> dict[str, int]:
    """How often each command was called: "cmdstat_config|get" counts as config."""
    found: dict[str, int] = {}
    for field, each in info.items():
        if field.startswith("cmdstat_") and isinstance(each, Mapping):
            word = field.removeprefix("cmdstat_").partition("|")[0].lower()
            found[word] = found.get(word, 0) + int(each["calls"])
    return found
