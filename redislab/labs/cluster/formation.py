"""Form a cluster from started nodes, and wait until its nodes agree after a change."""

from __future__ import annotations

from collections.abc import Callable, Collection
from itertools import pairwise
from typing import TYPE_CHECKING

import redis

from redislab.labs.cluster.snapshot import ClusterSnapshot
from redislab.labs.core.readiness import READY_SECONDS, wait_for_start
from redislab.wire.bus import SLOTS

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

POLL_SECONDS = 0.25


def create_cluster(lab: ClusterLab, masters: int) -> None:
    """Form the cluster with the commands that `redis-cli --cluster create` sends."""
    names = list(lab.nodes)
    for epoch, name in enumerate(names, 1):
        lab.cluster_command(name, "SET-CONFIG-EPOCH", epoch)
    for name, (first, last) in zip(names, slot_shares(masters), strict=False):
        try:
            lab.cluster_command(name, "ADDSLOTSRANGE", first, last)
        except redis.ResponseError:  # Redis 6.2 has no ranges
            lab.cluster_command(name, "ADDSLOTS", *range(first, last + 1))
    first_node = lab.nodes[names[0]]
    for name in names[1:]:
        lab.cluster_command(name, "MEET", first_node.host, first_node.port)
    wait_until_meshed(lab)
    for index, name in enumerate(names[masters:]):
        lab.cluster_command(name, "REPLICATE", lab.id_of(names[index % masters]))
    wait_until_settled(lab)
    # One more poll would change the history of every seed, and so every stored scenario.
    if lab.world != "sim":
        wait_for_start(lab)


def slot_shares(masters: int) -> list[tuple[int, int]]:
    """Divide the slots evenly, and return the first and last slot of each share."""
    bounds = [round(SLOTS * index / masters) for index in range(masters + 1)]
    return [(first, end - 1) for first, end in pairwise(bounds)]


def is_ready(now: ClusterSnapshot, removed: Collection[str]) -> bool:
    """Return whether all nodes but the removed ones are up, agree, and trust each other.

    The epochs count too: a master that hasn't heard of the highest one can lose the next slot that
    it takes to a late ping.
    """
    members = [each for each in now.members if each.node.name not in removed]
    views = [view for each in members for view in each.sights.values()]
    epochs = {(view.name, view.epoch) for view in views if view.slots}
    return (
        now.settled
        and all(each.ok for each in members)
        and all(view.linked and not (view.failed or view.suspected) for view in views)
        and len(epochs) == len(dict(epochs))
    )


def wait_until_meshed(lab: ClusterLab) -> None:
    """Wait until all running nodes know each other."""
    running = [name for name in lab.nodes if lab._world.state(name) == "running"]
    ids = {lab.id_of(name) for name in running}

    def knows_all_nodes(name: str) -> bool:
        return ids <= {view.id for view in lab._node_views(name).values()}

    _wait_for_each_node(lab, knows_all_nodes, "does not know all others")


def wait_until_serving(lab: ClusterLab, name: str) -> None:
    """Wait until a new master reports `cluster_state:ok`, or another node reports `fail`."""

    def is_ok_or_cluster_is_down(now: ClusterSnapshot) -> bool:
        states = {each.node.name: each.ok for each in now.members}
        return states.pop(name) is True or False in states.values()

    lab.wait_until(is_ok_or_cluster_is_down, READY_SECONDS)


def wait_until_settled(lab: ClusterLab) -> None:
    """Wait until all running nodes agree on slots and roles, and the cluster is up."""
    own_views = {each.node.name: each.myself for each in lab.topology().members}
    roles = {name: (own.slots, own.master) for name, own in own_views.items() if own is not None}

    def agrees_on_roles(name: str) -> bool:
        views = lab._node_views(name)
        seen = {each: (view.slots, view.master) for each, view in views.items()}
        return seen.items() >= roles.items() and lab._is_ok(name) is True

    _wait_for_each_node(lab, agrees_on_roles, "did not agree with the other nodes on their roles")
    lab.wait_until(lambda now: now.settled, READY_SECONDS)


def _wait_for_each_node(lab: ClusterLab, predicate: Callable[[str], bool], problem: str) -> None:
    """Wait until a predicate holds for every running node.

    Nodes are checked one at a time and not rechecked, which is much cheaper than snapshots.

    Raises:
        TimeoutError: The predicate does not hold within 60 seconds.
    """
    deadline = lab.now + READY_SECONDS
    for name in lab.nodes:
        while lab._world.state(name) == "running" and not predicate(name):
            if lab.now >= deadline:
                raise TimeoutError(f"{name} {problem} within {READY_SECONDS:g} s")
            lab.run_for(POLL_SECONDS)
