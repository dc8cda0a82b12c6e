"""Limits on the size of a lab and on the duration of a single call.

A simulation costs real time for every node and every virtual second, so a call beyond these limits
would run for hours or never return. It is rejected before any work is done.
"""

from __future__ import annotations

from collections.abc import Mapping
from numbers import Real
from typing import TYPE_CHECKING, Any

from redislab.worlds.base import check_seconds

if TYPE_CHECKING:
    from redislab.benchmark.settings import Settings

MAX_RUN_SECONDS = 30 * 24 * 3600.0
"""The longest lab time that one call may run: 30 days."""
MAX_NODES = 500
"""The maximum number of nodes in a lab, counting servers, Sentinels and proxies."""
MAX_CLUSTER_NODES = 120
"""The maximum number of nodes in a cluster, where every node gossips with every other one."""
MAX_HELLOS = 150_000
"""The limit of servers x Sentinels x Sentinels, the hello messages delivered in each round."""
MAX_REQUESTS = 100_000_000
"""The maximum number of requests that one call sends."""
MAX_KEYS = 10_000_000
"""The maximum number of keys in a load's key list, and of requests in a pipeline."""
MAX_CONNECTIONS = 65_535
"""The maximum number of connections of a benchmark."""
MAX_VALUE_BYTES = 256 * 1024 * 1024
"""The largest value that a lab generates."""
MAX_DATABASES = 100_000
"""The maximum `databases` setting. An empty database takes about 1 kB."""


def check_duration(seconds: float, name: str = "seconds") -> float:
    """Return a duration as a float; raise ValueError if it exceeds `MAX_RUN_SECONDS`."""
    if check_seconds(seconds, name) > MAX_RUN_SECONDS:
        raise ValueError(
            f"{name} must be at most {MAX_RUN_SECONDS:,.0f} (30 days), not {seconds!r}: a lab runs"
            " through every second of it"
        )
    return float(seconds)


def check_nodes(count: int, limit: int = MAX_NODES) -> None:
    """Raise ValueError if a lab would have more nodes than its limit."""
    if count > limit:
        raise ValueError(f"too many nodes ({count:,}): this kind of lab supports at most {limit:,}")


def check_sentinels(servers: int, sentinels: int) -> None:
    """Raise ValueError if the Sentinels would exchange too many hello messages."""
    hellos = servers * sentinels**2
    if hellos > MAX_HELLOS:
        raise ValueError(
            f"{sentinels} Sentinels on {servers} servers exchange {hellos:,} hello messages every"
            f" two seconds, and a lab handles at most {MAX_HELLOS:,}: use fewer Sentinels"
        )


def check_config(config: Mapping[str, Any]) -> None:
    """Raise ValueError if a server with these directives would take too long to start."""
    for name, value in config.items():
        if str(name).strip().lower() != "databases":
            continue
        for line in value if isinstance(value, list | tuple) else [value]:
            digits = str(line).strip().strip("\"'")
            # The server itself rejects non-numeric values.
            if digits.isdecimal() and float(digits) > MAX_DATABASES:
                raise ValueError(f"databases must be at most {MAX_DATABASES:,}, not {digits:.30}")


def check_amount(amount: object, name: str, limit: float) -> None:
    """Raise ValueError unless an amount is a number from zero to its limit."""
    if not isinstance(amount, Real) or amount < 0 or not amount <= limit:
        raise ValueError(f"{name} must be between 0 and {limit:,}, not {amount!r}")


def check_benchmark(settings: Settings) -> Settings:
    """Return benchmark settings unchanged; raise ValueError if they exceed a limit."""
    check_amount(settings.clients, "clients", MAX_CONNECTIONS)
    check_amount(settings.pipeline, "pipeline", MAX_KEYS)
    if settings.duration_s is not None:
        check_duration(settings.duration_s, "duration_s")
    elif settings.requests is not None:
        check_amount(settings.requests, "requests", MAX_REQUESTS)
        if settings.rate is not None:
            check_duration(settings.requests / settings.rate, "requests / rate")
    return settings
