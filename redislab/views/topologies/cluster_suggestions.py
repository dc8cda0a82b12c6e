"""The commands that a cluster's view suggests, by topic.

Roles change as the reader experiments, so each function picks its nodes from a frame.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from redislab.views.core.manager_output import has_manager_succeeded
from redislab.views.topologies import cluster_actions as actions
from redislab.views.topologies.cluster_changes import State, Step, next_steps

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab
    from redislab.labs.prompt.sessions import CliEntry


def _masters(state: State) -> list[str]:
    """Return the running masters that serve slots, or else any running nodes."""
    running = [each["name"] for each in state["nodes"] if each["state"] == "running"]
    owners = {owner for _, _, owner in state["shares"]}
    return [name for name in running if name in owners] or running


def _on_a_master(state: State, *lines: str) -> list[Step]:
    """Address commands to one master; "{node}" in a line stands for its name."""
    return [(node, line.format(node=node)) for node in _masters(state)[:1] for line in lines]


def _promotable(state: State) -> list[tuple[str, str]]:
    """Return at most one (replica, master) pair in sync, from the shard with the oldest epoch."""
    if not actions.is_serving(state):
        return []
    nodes = {each["name"]: each for each in state["nodes"]}
    pairs = [(name, nodes[name]["master"]) for name in state.get("synced", ())]
    pairs = [pair for pair in pairs if pair[1] in _masters(state)]
    return sorted(pairs, key=lambda pair: nodes[pair[1]]["epoch"])[:1]


def _failover_steps(_: ClusterLab, state: State) -> list[Step]:
    failover = [(replica, "CLUSTER FAILOVER") for replica, _ in _promotable(state)]
    return _on_a_master(state, "CLUSTER NODES", "CLUSTER INFO") + failover


def _switchover_steps(_: ClusterLab, state: State) -> list[Step]:
    for replica, master in _promotable(state):
        return [(replica, "INFO replication"), (replica, "CLUSTER FAILOVER"), (master, "ROLE")]
    return _on_a_master(state, "CLUSTER NODES")


def _client_steps(_: ClusterLab, state: State) -> list[Step]:
    return _on_a_master(state, "MGET user:1 user:2", "SELECT 1", "DBSIZE")


def _maintenance_steps(_: ClusterLab, state: State) -> list[Step]:
    can_rebalance = actions.is_serving(state) and not state.get("moving")
    rebalance = ["--cluster rebalance {node}"] if can_rebalance else []
    return _on_a_master(state, "--cluster check {node}", *rebalance, "CLUSTER NODES")


def _redirect_steps(_: ClusterLab, state: State) -> list[Step]:
    """Write a key to a master that replies MOVED, and then to its owner."""
    if not actions.can_find_key(state):
        return _on_a_master(state, "CLUSTER KEYSLOT city", "CLUSTER NODES")
    other, owner = actions.lookup_route(state, "city")
    return [(other, "CLUSTER KEYSLOT city"), (other, "SET city Paris"), (owner, "SET city Paris")]


def _migration_steps(lab: ClusterLab, state: State) -> list[Step]:
    """Open the slot of the first followed key, move that key, and follow the ASK for it."""
    if not (state.get("followed") and actions.can_find_key(state)):
        return _on_a_master(state, "CLUSTER NODES")
    key, slot = next(iter(state["key_slots"].items()))
    target, source = actions.lookup_route(state, key)
    target = next((to for at, by, to in state["moving"] if (at, by) == (slot, source)), target)
    is_open = {each["name"]: each["on_their_way"] for each in state["nodes"]}
    if target not in _masters(state):
        return _on_a_master(state, "CLUSTER NODES")
    if not (is_open[source] and is_open[target]):
        return [
            (target, f"CLUSTER SETSLOT {slot} IMPORTING {lab.id_of(source)}"),
            (source, f"CLUSTER SETSLOT {slot} MIGRATING {lab.id_of(target)}"),
        ]
    if source in state["followed"][key]:
        address = lab.nodes[target]
        return [(source, f"MIGRATE {address.host} {address.port} {key} 0 5000")]
    return [(source, f"GET {key}"), (target, "ASKING"), (target, f"GET {key}")]


TOPICS: dict[str, Callable[[ClusterLab, State], list[Step]]] = {
    "formation": next_steps,
    "redirects": _redirect_steps,
    "migration": _migration_steps,
    "failover": _failover_steps,
    "maintenance": _maintenance_steps,
    "clients": _client_steps,
    "switchover": _switchover_steps,
}
"""Recordings store these names."""

_INTENDED_ERRORS = {
    "redirects": ("MOVED",),
    "migration": ("ASK",),
    "clients": ("CROSSSLOT", "ERR SELECT"),
}


def has_served(topic: str, entry: CliEntry) -> bool:
    """Return whether a command has succeeded, or got the error that its topic is about."""
    error = (entry.reply or "").removeprefix("(error) ")
    is_intended = error.startswith(_INTENDED_ERRORS.get(topic, ()))
    return entry.has_succeeded or has_manager_succeeded(entry) or is_intended
