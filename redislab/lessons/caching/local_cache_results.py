"""How stale real local caches get, for lesson 7.10, as `benchmarks/local_caches` measured it."""

import json
from importlib.resources import files
from typing import Any

from redislab.i18n import tr, trc
from redislab.views import Table

__all__ = ["results_table"]


def results_table() -> Table:
    """List the longest staleness of each real local cache in each fault."""
    stored = files("redislab").joinpath("lessons/caching/local_cache_results.json")
    report = json.loads(stored.read_text("utf-8"))
    caches = {
        "redis-py": "redis-py",
        "Redisson": "Redisson",
        "Redisson/clear": "+ CLEAR",
        "Redisson/ttl": "+ TTL",
    }
    faults = {
        "none": trc("local cache fault", "no fault"),
        "reconnect": trc("local cache fault", "reconnect"),
        "overtaken-fill": trc("local cache fault", "overtaken fill"),
        "hung-master": trc("local cache fault", "hung master"),
        "failover": trc("local cache fault", "failover"),
        "slow-subscriber": trc("local cache fault", "slow subscriber"),
    }
    head = (trc("local cache fault", "fault"), *caches.values())
    if not (results := report["caches"]):
        return Table(head, ())
    rows = tuple(
        (label, *(_longest(results[cache][fault], report["limit"]) for cache in caches))
        for fault, label in faults.items()
    )
    caption = tr(
        "Longest staleness in seconds, measured on Redis {redis} behind one address: redis-py "
        "{redis_py} and Redisson {redisson} with their defaults, then Redisson with "
        "ReconnectionStrategy.CLEAR or with a TTL of {ttl} s.",
        redis=report["versions"]["redis-server"],
        redis_py=report["versions"]["redis-py"],
        redisson=report["versions"]["Redisson"],
        ttl=report["ttl"],
    )
    return Table(head, rows, caption)


def _longest(runs: list[dict[str, Any]], limit: float) -> str:
    seconds = [run["staleness"] for run in runs]
    return f">{limit:g}" if None in seconds else f"{max(seconds):.1f}"
