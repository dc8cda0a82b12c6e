"""Which slots move, and between whom: the plans of `reshard` and `rebalance`, without a cluster.

They follow `redis-cli --cluster` (`src/redis-cli.c` of Redis 7.0).
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import cycle, islice

from redislab.cluster.slots import lowest, numbers
from redislab.labs.clusterstate import ClusterSnapshot
from redislab.labs.scenarios.reading import number
from redislab.wire.bus import SLOTS

THRESHOLD_PERCENT = 2.0
"""A cluster counts as balanced while no master is further from its share than this."""


def rebalance_plan(
    counts: Mapping[str, int], weights: Mapping[str, float], threshold: float
) -> list[tuple[str, str, int]]:
    """The moves after which each master has its share: source, target, and how many slots.

    Who has most to spare gives to who lacks most.

    Args:
        counts: how many slots each master has that takes part.
        weights: of some of them; the others have 1.
        threshold: in percent; see `THRESHOLD_PERCENT`.

    Raises:
        ValueError: a number makes no sense, or not every slot has one master that answers.
    """
    number(threshold, "threshold")
    for name, given in weights.items():
        number(given, f"the weight of {name}")
    if strangers := [name for name in weights if name not in counts]:
        raise ValueError(
            f"{strangers[0]} has a weight, but only {', '.join(counts)} take part; a master"
            " without slots does with use_empty_masters=True"
        )
    if (served := sum(counts.values())) != SLOTS:
        raise ValueError(
            f"the masters that answer claim {served:,} of {SLOTS:,} slots: wait for a failover, or"
            " bring the others back"
        )
    weight = {name: weights.get(name, 1.0) for name in counts}
    if not (total := sum(weight.values())):
        raise ValueError("all weights are 0: give one master a weight above that")
    due = {name: int(SLOTS * weight[name] / total) for name in counts}
    if all(100 * abs(count - due[name]) <= threshold * count for name, count in counts.items()):
        return []
    # What rounding has left over goes to those who get slots anyway.
    weighted = [name for name in counts if weight[name]]
    takers = [name for name in weighted if counts[name] <= due[name]] or weighted
    for name in islice(cycle(takers), SLOTS - sum(due.values())):
        due[name] += 1
    spare = {name: counts[name] - due[name] for name in counts}
    order = sorted(spare, key=spare.__getitem__)
    moves = []
    for target in order:
        for source in reversed(order):
            if (many := min(spare[source], -spare[target])) > 0:
                moves.append((source, target, many))
                spare[source] -= many
                spare[target] += many
    return moves


def reshard_plan(
    slots: int | list[int], target: str, source: str | None, owned: Mapping[str, int]
) -> list[tuple[int, str]]:
    """Which slots move, and from which node.

    Args:
        slots: their numbers, or how many.
        target: the node that gets them.
        source: the one that gives them; None is all others, each by its share.
        owned: the slots of each node, as sets of bits.

    Raises:
        ValueError: they do not have these, or not so many.
    """
    givers = {name: some for name, some in owned.items() if name != target}
    if source is not None:
        givers = {source: givers.get(source, 0)}
    owners = {slot: name for name, some in givers.items() for slot in numbers(some)}
    if not isinstance(slots, int):
        missing = [slot for slot in slots if slot not in owners]
        if missing:
            raise ValueError(f"{' and '.join(givers) or 'nobody else'} do not serve {missing[0]}")
        return [(slot, owners[slot]) for slot in dict.fromkeys(slots)]
    if not 0 < slots <= len(owners):
        raise ValueError(f"there are {len(owners):,} slots to take, not {slots:,}")
    found: list[tuple[int, str]] = []
    left, rest = slots, len(owners)
    for name, some in givers.items():
        share = round(left * some.bit_count() / rest) if rest else 0
        found += [(slot, name) for slot in numbers(some)][:share]
        left, rest = left - share, rest - some.bit_count()
    return found


def check_agreed(now: ClusterSnapshot, plan: list[tuple[int, str]], target: str) -> None:
    """Refuse a plan that would leave keys behind, as `redis-cli` does.

    A master that was replaced and has not heard of it would hand over old keys. The true owner
    would then delete its own.

    Raises:
        ValueError: a master names another owner for one of the slots, or a part of a slot may be at
            a third node.
    """
    sources = dict(plan)
    for slot, _, to in now.moving():
        if slot in sources and to not in {target, sources[slot]}:
            raise ValueError(f"slot {slot} is on its way to {to}: finish that move first")
    masters = now.claims()
    for source in dict.fromkeys(sources.values()):
        some = sum(1 << slot for slot, owner in plan if owner == source)
        for each in now.members:
            seen = each.sights.get(source)
            if each.node.name in masters and (disputed := some & ~(seen.bits if seen else 0)):
                raise ValueError(
                    f"{each.node.name} does not agree that {source} owns slot {lowest(disputed)}:"
                    " wait until the cluster has settled"
                )
