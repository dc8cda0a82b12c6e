"""Estimate the workload of attached servers from INFO, for choosing a deployment mode."""

from collections.abc import Callable, Mapping
from typing import Any

from redislab.attached.keyspace import CommandInfo
from redislab.server.command_specs import COMMANDS
from redislab.worlds.base import WorldError

KEY_BYTES = 56
"""The memory overhead per key, excluding its name and value (lesson 1.1)."""

# The INFO fields for memory that doesn't grow with the number of keys.
_OTHER_MEMORY = (
    "used_memory_startup",
    "mem_clients_normal",
    "mem_clients_slaves",
    "mem_replication_backlog",
    "mem_cluster_links",
    "mem_aof_buffer",
)


def measure_usage(
    before: Mapping[str, Mapping[str, Any]],
    after: Mapping[str, Mapping[str, Any]],
    seconds: float,
    describe: Callable[[str], CommandInfo],
) -> dict[str, float]:
    """Compute data size, read rate and write rate from two INFO samples of each server.

    Args:
        before: Each server's INFO fields, by address.
        after: A later sample, in the same format.
        seconds: The time between the samples.
        describe: Asks the servers about a command that Redis 7.0 doesn't have.

    Returns:
        `reads` and `writes` per second and, if there are keys, `data_gb` and `value_bytes` (the
            average size of a key with its value). Replicated writes are not counted again.

    Raises:
        WorldError: A server's two samples can't be compared.
    """
    reads = writes = keys = used = 0.0
    for name, now in after.items():
        for command, count in _calls_between(name, before.get(name), now).items():
            flags = (COMMANDS.get(command.encode()) or describe(command)).flags
            reads += count * ("readonly" in flags)
            writes += count * ("write" in flags and now.get("role") != "slave")
        if now.get("role") != "slave":
            keys += sum(
                int(each["keys"])
                for field, each in now.items()
                if field.startswith("db") and isinstance(each, Mapping) and "keys" in each
            )
            used += _keyspace_bytes(now)
    usage = {"reads": round(reads / seconds, 1), "writes": round(writes / seconds, 1)}
    if keys:
        size = max(1.0, used / keys - KEY_BYTES)
        usage |= {"value_bytes": round(size, 1), "data_gb": keys * size / 1e9}
        usage["data_year_gb"] = usage["data_gb"]
    return usage


def _keyspace_bytes(info: Mapping[str, Any]) -> float:
    """Return the memory that a server's keys take, including their overhead.

    `used_memory_dataset` is only a lower bound: it omits the hash tables, most of `KEY_BYTES`.
    """
    other = sum(float(info.get(field, 0)) for field in _OTHER_MEMORY)
    return max(float(info.get("used_memory", 0)) - other, float(info.get("used_memory_dataset", 0)))


def _calls_between(
    server: str, then: Mapping[str, Any] | None, now: Mapping[str, Any]
) -> dict[str, int]:
    """Return the number of calls of each command that was called between two samples."""
    old, new = _call_counts(then or {}), _call_counts(now)
    is_reset = any(count > new.get(command, 0) for command, count in old.items())
    if then is None or is_reset or then.get("run_id") != now.get("run_id"):
        raise WorldError(f"{server} has come back or reset its counters meanwhile: measure again")
    return {name: count - old.get(name, 0) for name, count in new.items() if count != old.get(name)}


def _call_counts(info: Mapping[str, Any]) -> dict[str, int]:
    """Return the call count of each command, by its full name, such as "xgroup|create"."""
    return {
        field.removeprefix("cmdstat_").lower(): int(each["calls"])
        for field, each in info.items()
        if field.startswith("cmdstat_") and isinstance(each, Mapping) and int(each["calls"])
    }
