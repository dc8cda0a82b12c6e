"""The commands that a manual failover needs next, for the prompt's suggestions."""

from collections.abc import Mapping
from typing import Any

from redislab.labs.lab import Lab

_LOOK = "INFO replication"


def next_commands(lab: Lab, state: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return (server, command line) pairs for a frame of `ManualFailoverWatch`."""
    running = [each for each in state["nodes"] if each["state"] == "running"]
    masters = [each["name"] for each in running if each["role"] == "master"]
    if not masters:
        looks = [(each["name"], _LOOK) for each in running]
        best = _furthest_replica(running, state["fault"])
        return [*looks, (best, "REPLICAOF NO ONE")] if best else looks
    master = lab.nodes[state["client"] if state["client"] in masters else masters[0]]
    if state["client"] not in masters and len(masters) > 1:  # the operator has yet to choose
        return [(name, _LOOK) for name in masters]
    strays = (x["name"] for x in running if master.name not in {x["name"], x["follows"]})
    follow = f"REPLICAOF {master.host} {master.port}"
    return [(master.name, _LOOK), *((name, follow) for name in strays)]


def _furthest_replica(replicas: list[Any], fault: float | None) -> str:
    """Return the replica with the highest offset, once the operator has read them all; or ""."""
    if fault is None or not all(x["seen"] and x["seen"]["at"] > fault for x in replicas):
        return ""
    offsets = {each["name"]: each["seen"]["offset"] for each in replicas}
    return max(offsets, key=offsets.__getitem__, default="")
