"""Plan the slot migrations of `ClusterLab.reshard` and `rebalance`, and check cluster changes.

The plans follow `redis-cli --cluster` (`src/redis-cli.c` of Redis 7.0). The checks reject an
impossible change, such as removing a node that still serves slots, before it starts. Other helpers
pick the node that a new node should MEET and explain a failed CLUSTER FAILOVER. Nothing here does
I/O.
"""

from collections.abc import Iterable, Mapping
from itertools import cycle, islice
from numbers import Integral

from redislab.cluster.slots import iter_slots, lowest
from redislab.i18n import tr, tr_noop
from redislab.labs.cluster.snapshot import ClusterSnapshot, NodeView
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.scenarios.validation import require_number
from redislab.wire.bus import SLOTS

THRESHOLD_PERCENT = 2.0
"""A cluster is balanced if every master is within this percentage of its share."""


def rebalance_plan(
    counts: Mapping[str, int], weights: Mapping[str, float], threshold: float
) -> list[tuple[str, str, int]]:
    """Return the migrations that give each master its share, as (source, target, slot count).

    The master with the largest surplus gives to the one with the largest deficit.

    Args:
        counts: The slot count of each participating master.
        weights: Weights by master; the default is 1.
        threshold: The tolerance in percent; see `THRESHOLD_PERCENT`.

    Raises:
        ValueError: A number is invalid, or not every slot has exactly one responding master.
    """
    require_number(threshold, "threshold")
    for name, given in weights.items():
        require_number(given, f"the weight of {name}")
    if unknown := [name for name in weights if name not in counts]:
        raise ValueError(
            f"{unknown[0]} has a weight, but only {', '.join(counts)} take part; to include"
            " masters without slots, pass use_empty_masters=True"
        )
    if (served := sum(counts.values())) != SLOTS:
        raise ValueError(
            f"the reachable masters claim {served:,} of {SLOTS:,} slots: wait for a failover, or"
            " bring the others back"
        )
    weight = {name: weights.get(name, 1.0) for name in counts}
    if not (total := sum(weight.values())):
        raise ValueError("all weights are 0: at least one must be positive")
    quota = {name: int(SLOTS * weight[name] / total) for name in counts}
    if all(100 * abs(count - quota[name]) <= threshold * count for name, count in counts.items()):
        return []
    # Slots left over by rounding go to masters that receive slots anyway.
    weighted = [name for name in counts if weight[name]]
    receivers = [name for name in weighted if counts[name] <= quota[name]] or weighted
    for name in islice(cycle(receivers), SLOTS - sum(quota.values())):
        quota[name] += 1
    surplus = {name: counts[name] - quota[name] for name in counts}
    order = sorted(surplus, key=surplus.__getitem__)
    moves = []
    for target in order:
        for source in reversed(order):
            if (amount := min(surplus[source], -surplus[target])) > 0:
                moves.append((source, target, amount))
                surplus[source] -= amount
                surplus[target] += amount
    return moves


def reshard_plan(
    slots: int | list[int], target: str, source: str | None, owned: Mapping[str, int]
) -> list[tuple[int, str]]:
    """Return the slots to migrate, as (slot, current owner).

    Args:
        slots: The slot numbers, or a count.
        target: The node that receives them.
        source: The node to take them from. None takes from all others, proportionally.
        owned: The slots of each node, as a bitmask.

    Raises:
        ValueError: The sources do not own these slots, or have too few.
    """
    if source == target:
        raise ValueError(f"{target} is both source and target: name another source, or none")
    sources = {name: mask for name, mask in owned.items() if name != target}
    if source is not None:
        sources = {source: sources.get(source, 0)}
    owners = {slot: name for name, mask in sources.items() for slot in iter_slots(mask)}
    if not isinstance(slots, int):
        for slot in slots:
            if slot not in owners:
                raise ValueError(_unmovable_reason(slot, target, source, owned))
        return [(slot, owners[slot]) for slot in dict.fromkeys(slots)]
    if not 0 < slots <= len(owners):
        if not owners:
            message = (
                tr_noop("{name} has no slots to give")
                if source
                else tr_noop("no master but {name} has slots to give")
            )
            raise translated_refusal(ValueError, message, name=source or target)
        error = ValueError(
            f"you can move 1 to {len(owners):,} slots, not {slots:,}; for specific slots, pass a"
            " list of their numbers"
        )
        reason = tr("The other reachable masters have only {count:,} slots.", count=len(owners))
        raise refusal(error, reason)
    found: list[tuple[int, str]] = []
    left, rest = slots, len(owners)
    for name, mask in sources.items():
        share = round(left * mask.bit_count() / rest) if rest else 0
        found += [(slot, name) for slot in iter_slots(mask)][:share]
        left, rest = left - share, rest - mask.bit_count()
    return found


def check_ownership_agreed(
    snapshot: ClusterSnapshot, plan: list[tuple[int, str]], target: str
) -> None:
    """Reject a plan that would strand keys, as `redis-cli` does.

    A master that does not know yet that it was replaced would migrate stale keys. The real owner
    would then delete its own.

    Raises:
        ValueError: A master reports another owner for one of the slots, or some keys of a slot may
            be on a third node.
    """
    sources = dict(plan)
    for slot, _, to in snapshot.migrations():
        if slot in sources and to not in {target, sources[slot]}:
            message = tr_noop("slot {slot} is migrating to {target}: finish that move first")
            raise translated_refusal(ValueError, message, slot=slot, target=to)
    masters = snapshot.claims()
    for source in dict.fromkeys(sources.values()):
        mask = sum(1 << slot for slot, owner in plan if owner == source)
        for each in snapshot.members:
            seen = each.sights.get(source)
            if each.node.name in masters and (disputed := mask & ~(seen.bits if seen else 0)):
                message = tr_noop(
                    "{name} does not agree that {source} owns slot {slot}: wait until the cluster"
                    " has settled"
                )
                raise translated_refusal(
                    ValueError, message, name=each.node.name, source=source, slot=lowest(disputed)
                )


def check_healthy(snapshot: ClusterSnapshot) -> None:
    """Raise ValueError if a slot is open or unserved, which makes redis-cli refuse to reshard."""
    for slot, _, _ in snapshot.migrations():
        error = ValueError(f"slot {slot} is still open: MIGRATE its keys, and send SETSLOT NODE")
        reason = tr(
            "Slot {slot} is still open. Fix it first, as redis-cli would insist.", slot=slot
        )
        raise refusal(error, reason)
    if unserved := SLOTS - sum(last - first + 1 for first, last, _ in snapshot.slot_ranges()):
        message = tr_noop(
            "no reachable master serves {count:,} of the slots: wait for a failover, or bring their"
            " master back"
        )
        raise translated_refusal(ValueError, message, count=unserved)


def check_known(snapshot: ClusterSnapshot, name: str) -> None:
    """Raise ValueError unless every master with slots has finished its handshake with a node."""
    masters = snapshot.claims()
    for each in snapshot.members:
        seen = each.sights.get(name)
        if each.node.name in masters and (seen is None or "handshake" in seen.flags):
            message = tr_noop(
                "{master} doesn't know {name} yet: wait until gossip has introduced them"
            )
            raise translated_refusal(ValueError, message, master=each.node.name, name=name)


def validate_slot(value: object) -> int:
    """Return a slot number as an int; raise ValueError if it is invalid."""
    if isinstance(value, bool) or not isinstance(value, Integral) or not 0 <= int(value) < SLOTS:
        raise ValueError(f"a slot must be an integer from 0 to {SLOTS - 1}, not {value!r}")
    return int(value)


def validate_slots(value: object) -> int | list[int]:
    """Return a slot count or a list of slot numbers; raise TypeError or ValueError otherwise."""
    if isinstance(value, Integral):
        return int(value)
    if isinstance(value, str | bytes) or not isinstance(value, Iterable):
        raise TypeError(
            f"slots must be a count, such as 100, or a list, such as [7, 8], not {value!r}"
        )
    return [validate_slot(each) for each in value]


def check_master(snapshot: ClusterSnapshot, name: str, action: str) -> None:
    """Raise ValueError unless a node is a responding master; `action` is marked by `tr_noop`."""
    own = _own_view(snapshot, name)
    if own is None:
        error = ValueError(
            f"{name} is unreachable, so it cannot {action}: bring it back with restart, resume or"
            " heal, or name another master"
        )
        reason = tr("{name} is unreachable, so it cannot {action}.", name=name, action=tr(action))
        raise refusal(error, reason)
    if own.master:
        error = ValueError(
            f"{name} is a replica, so it cannot {action}: name its master, {own.master}"
        )
        reason = tr(
            "{name} is a replica. Choose its master, {master}.", name=name, master=own.master
        )
        raise refusal(error, reason)


def check_removable(snapshot: ClusterSnapshot, name: str) -> None:
    """Raise ValueError if a node serves slots or is not part of the cluster."""
    if name in snapshot.claims():
        error = ValueError(f"{name} still serves slots: move them with reshard first")
        raise refusal(error, tr("{name} still serves slots. Move them away first.", name=name))
    seen = _peer_views(snapshot, name)
    if not seen:
        message = tr_noop("no other node knows {name}: it has been removed, or was never added")
        raise translated_refusal(ValueError, message, name=name)
    if _own_view(snapshot, name) is None and any(view.slots for view in seen):
        message = tr_noop(
            "{name} is unreachable and still has slots: wait until a replica has taken them over,"
            " or bring it back and reshard"
        )
        raise translated_refusal(ValueError, message, name=name)


def choose_seed_node(snapshot: ClusterSnapshot) -> str:
    """Return the master that a new node should MEET.

    Raises:
        ValueError: There is none, or a running node is outside the cluster, so the new node would
            never discover it.
    """
    seed_node = next(iter(snapshot.claims()), None)
    if seed_node is None:
        raise ValueError(
            "no reachable node serves slots, so there is no cluster to join: bring a master"
            " back, or create the lab with ready=True"
        )
    for each in snapshot.members:
        name = each.node.name
        if name != seed_node and list(each.sights) == [name] and not _peer_views(snapshot, name):
            raise ValueError(f"{name} is not in the cluster: kill it, or add it with CLUSTER MEET")
    return seed_node


def failover_advice(name: str, state: str, reply: str) -> str:
    """Explain why CLUSTER FAILOVER failed and what to do instead, or return an empty string."""
    if state != "running":
        return f"{name} is not running: bring it back with restart or resume"
    if "to a replica" in reply:
        return f"{reply}: {name} is a master; name one of lab.replicas_of({name!r})"
    return f"{reply} (in the lab: how='force')" if "FORCE" in reply else ""


def _own_view(snapshot: ClusterSnapshot, name: str) -> NodeView | None:
    """Return a node's own line of its CLUSTER NODES, or None if it does not respond."""
    return next(each.myself for each in snapshot.members if each.node.name == name)


def _peer_views(snapshot: ClusterSnapshot, name: str) -> list[NodeView]:
    """Return the lines about a node in the other nodes' CLUSTER NODES."""
    others = [each.sights for each in snapshot.members if each.node.name != name]
    return [views[name] for views in others if name in views]


def _unmovable_reason(slot: int, target: str, source: str | None, owned: Mapping[str, int]) -> str:
    """Return an error message that explains why a slot cannot be migrated."""
    owner = next((name for name, mask in owned.items() if mask >> slot & 1), None)
    if owner is None:
        return f"no reachable node serves slot {slot}: wait for a failover, or bring it back"
    if owner == target:
        return f"{target} already owns slot {slot}: omit the slot, or choose another target"
    return f"slot {slot} belongs to {owner}, not to {source}: name that source, or none"
