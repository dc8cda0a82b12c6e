"""How large a lab may be and how long one call may run it.

A simulation costs real time for every node and every virtual second, so a call beyond these limits
would run for hours or never return. It is refused before any work is done.
"""

from __future__ import annotations

from redislab.worlds.base import check_span

MAX_RUN_SECONDS = 30 * 24 * 3600.0
"""The most time that one call lets pass: 30 days."""
MAX_NODES = 500
"""The most nodes in one lab: servers, Sentinels and proxies together."""
MAX_CLUSTER_NODES = 120
"""The most nodes in a cluster, where every node gossips with every other one."""


def check_duration(seconds: float, name: str = "seconds") -> float:
    """Validate time that a call lets pass; raises ValueError beyond `MAX_RUN_SECONDS`."""
    if check_span(seconds, name) > MAX_RUN_SECONDS:
        raise ValueError(
            f"{name} is at most {MAX_RUN_SECONDS:,.0f} (30 days), not {seconds!r}: a lab runs"
            " through every second of it"
        )
    return float(seconds)
