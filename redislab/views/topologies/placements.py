"""For each topology, whether its roles are settled, and then which master has which key."""

from collections.abc import Iterable, Sequence
from functools import cache

from redislab.cluster.slots import key_slot
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.snapshot import ClusterSnapshot
from redislab.labs.cluster.writer import explain_cluster_loss, shard_master_history, slot_of
from redislab.labs.core.lost_writes import (
    LostWrite,
    MasterTerm,
    blame_restart,
    explain_loss,
    explain_proxied_loss,
    restarts_of,
)
from redislab.labs.core.writer import Write
from redislab.labs.proxy.load import Request
from redislab.labs.proxy.ring_lab import RingLab
from redislab.labs.proxy.snapshot import RingSnapshot
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.labs.stack.lab import StackLab
from redislab.labs.stack.snapshot import StackSnapshot
from redislab.views.core.audit import Placement
from redislab.views.core.prompt import owns_its_servers
from redislab.views.topologies.cluster_changes import SLOTS


def has_one_master(group: SentinelSnapshot) -> bool:
    """Return whether only the Sentinels' master acts as one, and none of them is replacing it."""
    is_disputed = any(x.up and (x.failover or x.o_down) for x in group.sentinels)
    return group.masters == (group.master_name,) and not is_disputed


def sentinel_placement(lab: SentinelLab, now: SentinelSnapshot) -> Placement | None:
    """Return the placement of a master with Sentinels."""
    if not has_one_master(now):
        return None

    def explain(_writer: object, missing: Sequence[Write]) -> list[LostWrite]:
        terms, restarts = lab.master_history(), restarts_of(lab)
        return [explain_loss(each, terms, restarts) for each in missing]

    master = now.master
    return Placement(
        {master.name: master.keys},
        lambda _: master.name,
        explain,
        _down_after_seconds(now),
        terms=lambda: lab.master_history(),  # noqa: PLW0108  an attached lab has no such method
    )


def cluster_placement(lab: ClusterLab, now: ClusterSnapshot) -> Placement | None:
    """Return the placement of a cluster in which one master claims each slot, and none is open."""
    if not (owns_its_servers(lab) and lab.writers and _is_one_cluster(now)):
        return None
    if lab.resharding and lab.resharding.state == "running":  # even between two slots
        return None
    claims, ranges = now.claims(), now.slot_ranges()
    is_claimed_once = sum(each.bit_count() for each in claims.values()) == SLOTS
    is_covered = sum(last - first + 1 for first, last, _ in ranges) == SLOTS
    if not (is_claimed_once and is_covered) or now.migrations():
        return None

    def owner(slot: int) -> str:
        return next(name for name, slots in claims.items() if slots >> slot & 1)

    def explain(_writer: object, missing: Sequence[Write]) -> list[LostWrite]:
        logs = {name: lab.log_lines(name) for name in lab.nodes}
        names = {f"{each.host}:{each.port}": each.name for each in lab.nodes.values()}
        terms = cache(lambda master: shard_master_history(master, logs, names))
        restarts = restarts_of(lab)
        return [explain_cluster_loss(x, terms(owner(slot_of(x))), restarts) for x in missing]

    return Placement(
        {each.node.name: each.node.keys for each in now.members if each.node.name in claims},
        lambda key: owner(key_slot(key.encode())),
        explain,
        2 * lab.node_timeout,  # a ping is due after half of it, and the election follows
        ranges,
    )


def ring_placement(lab: RingLab, now: RingSnapshot) -> Placement | None:
    """Return the placement of a pool whose shards all answer, and are all on the ring."""
    if now.ejected or not all(x.up for x in now.shards) or lab.pool.distribution == "random":
        return None

    def explain(_writer: object, missing: Sequence[Request]) -> list[LostWrite]:
        restarts, ejections, found = restarts_of(lab), lab.ejections, []
        for each in missing:
            lost = LostWrite(each.key, each.ended or each.sent, each.shard, "remapped key")
            was_ejected = any(x == each.shard and a <= each.sent < b for x, a, b in ejections)
            if lab.shard_of(each.key) == each.shard and not was_ejected:
                lost = LostWrite(each.key, lost.acknowledged, each.shard, "unexplained")
                lost = blame_restart(lost, [MasterTerm(0.0, each.shard)], restarts)
            found.append(lost)
        return found

    return Placement({each.name: each.keys for each in now.shards}, lab.shard_of, explain)


def stack_placement(lab: StackLab, now: StackSnapshot) -> Placement | None:
    """Return the placement of a stack whose shards each have one master."""
    if not all(has_one_master(each.group) for each in now.shards):
        return None
    masters = {each.name: each.master.name for each in now.shards}
    return Placement(
        {each.master.name: each.keys for each in now.shards},
        lambda key: masters[lab.shard_of(key)],
        lambda _, missing: explain_requests(lab, missing),
        max(_down_after_seconds(each.group) for each in now.shards),
    )


def explain_requests(lab: StackLab, lost: Iterable[Request]) -> list[LostWrite]:
    """Return the lost writes of a load with their causes."""
    terms = {shard: lab.master_history(shard) for shard in lab.shards}
    restarts = restarts_of(lab)
    found = []
    for each in lost:
        write = Write(each.key, 0, each.sent, each.ended, acknowledged=True)
        targets = lab.targets(each.shard, each.sent, each.ended or each.sent)
        found.append(explain_proxied_loss(write, targets, terms[each.shard], restarts))
    return found


def _is_one_cluster(now: ClusterSnapshot) -> bool:
    """Return whether the masters that answer are up, and all know every owner of slots."""
    owners = {name for x in now.members for name, seen in x.sights.items() if seen.slots}
    masters = (each for each in now.members if each.myself and each.myself.slots)
    return all(each.ok and owners <= each.sights.keys() for each in masters)


def _down_after_seconds(group: SentinelSnapshot) -> float:
    return max((each.down_after_ms for each in group.sentinels), default=0) / 1000
