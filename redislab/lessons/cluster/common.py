"""Helpers that several lessons of chapter 4 use."""

from redislab.i18n import tr
from redislab.labs.cluster.writer import ClusterWriter
from redislab.views import require


def require_no_lost_writes(writer: ClusterWriter) -> None:
    """End the check if redis-4 took over without all acknowledged writes. The lab must be open."""
    missing = len(writer.missing())
    require(
        not missing,
        tr(
            "redis-4 took over, but lost {missing} of the acknowledged writes, because it didn't "
            "catch up with its master first.",
            missing=missing,
        ),
    )
