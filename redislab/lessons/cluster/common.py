"""Helpers that several lessons about Redis Cluster use."""

from collections.abc import Mapping

from redislab.i18n import tr
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.writer import ClusterWriter
from redislab.views import ClusterView, require
from redislab.views.topologies.cluster import ClusterWatch


def store_and_follow(lab: ClusterLab, values: Mapping[str, str]) -> None:
    """Store some keys, and have the lab's view draw them from its first frame on."""
    for key, value in values.items():
        lab.cli(f"SET {key} {value}", lab.owner(key))
    ClusterWatch.of(lab).followed_keys = tuple(values)


def type_at_prompt(view: ClusterView, node: object, line: str) -> None:
    """Send a command as the reader would, so that the picture explains a redirect or a refusal."""
    view.take({"type": "cli", "node": str(node), "line": line})


def ask_owner(view: ClusterView, key: str) -> None:
    """Send GET straight to the master that owns a key, as a client with a slot map does."""
    type_at_prompt(view, view.lab.owner(key).name, f"GET {key}")


def view_with_writer(lab: ClusterLab, rate: float) -> ClusterView:
    """Start a client that keeps writing, and return a view whose first frame has its slot map."""
    lab.writer(rate=rate)
    lab.run_for(0.1)
    return lab.view()


def run_until_replaced(view: ClusterView, master: str) -> None:
    """Record frames until a replica has taken over from a dead master."""
    for _ in range(120):
        if any(each.kind == "elected" for each in view.lab.log_events()):
            return
        view.watch.run_for(0.25)
    raise TimeoutError(f"no replica has replaced {master}")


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
