"""`--cluster reshard` and `rebalance`."""

import math
import struct
from collections.abc import Sequence
from itertools import islice

from redislab.cluster.slots import iter_slots
from redislab.labs.cluster.manager.check import check_cluster
from redislab.labs.cluster.manager.nodes import Manager, Node, NodeError
from redislab.labs.cluster.manager.options import ManagerError, unanswered
from redislab.labs.cluster.reshard import rebalance_plan
from redislab.wire.bus import SLOTS


async def reshard(manager: Manager, address: str) -> None:
    """Move a number of slots from some masters to another one."""
    options = manager.options
    await manager.load_cluster(address)
    if not check_cluster(manager):
        raise ManagerError("*** Please fix your cluster problems before resharding")
    if not 1 <= options.slots <= SLOTS:
        question = f"How many slots do you want to move (from 1 to {SLOTS})?"
        raise unanswered(question, "--cluster-slots <count>")
    if not options.target:
        raise unanswered("What is the receiving node ID?", "--cluster-to <node ID>")
    target = _find_master(manager, options.target)
    sources = _find_sources(manager, target)
    manager.write(f"\nReady to move {options.slots} slots.\n  Source nodes:")
    for node in sources:
        manager.write(manager.describe(node, "    "))
    manager.write(f"  Destination node:\n{manager.describe(target, '    ')}")
    shares = reshard_shares([node.slots.bit_count() for node in sources], options.slots)
    plan = [
        (slot, sources[index])
        for index, count in shares
        for slot in islice(iter_slots(sources[index].slots), count)
    ]
    lines = [f"    Moving slot {slot} from {source.id}" for slot, source in plan]
    manager.write("\n".join(["  Resharding plan:", *lines]))
    options.confirm("Do you want to proceed with the proposed reshard plan (yes/no)?")
    for slot, source in plan:
        await move_slot(manager, slot, source, target)


def reshard_shares(counts: Sequence[int], slots: int) -> list[tuple[int, int]]:
    """Return how many slots each source gives, as (index in `counts`, number), largest first.

    redis-cli rounds the largest source's share up and the others down, so it can move a few slots
    fewer than it was asked to. It computes in single precision, which matters at whole numbers.
    """
    shares, left = [], slots
    fraction = _single(slots / (sum(counts) or 1))
    for rank, index in enumerate(sorted(range(len(counts)), key=lambda each: -counts[each])):
        exact = _single(fraction * counts[index])
        share = min(math.floor(exact) if rank else math.ceil(exact), counts[index], left)
        shares.append((index, share))
        left -= share
    return shares


async def rebalance(manager: Manager, address: str) -> None:
    """Move slots until each master has its share."""
    options = manager.options
    await manager.load_cluster(address)
    weights = {_find_by_prefix(manager, node).name: weight for node, weight in options.weights}
    if not check_cluster(manager, quiet=True):
        raise ManagerError("*** Please fix your cluster problems before rebalancing")
    nodes = {node.name: node for node in manager.masters if node.slots or options.use_empty_masters}
    counts = {name: node.slots.bit_count() for name, node in nodes.items()}
    weights = {name: weights.get(name, 1.0) for name in nodes}
    try:
        moves = rebalance_plan(counts, weights, options.threshold) if options.threshold else []
    except ValueError as failure:
        raise ManagerError(f"[ERR] Can't rebalance, because {failure}") from None
    if not moves:
        manager.write(
            "*** No rebalancing needed! All nodes are within the"
            f" {options.threshold:.2f}% threshold."
        )
        return
    manager.write(
        f">>> Rebalancing across {len(nodes)} nodes. Total weight = {sum(weights.values()):.2f}"
    )
    for source_name, target_name, count in moves:
        source, target = nodes[source_name], nodes[target_name]
        manager.write(f"Moving {count} slots from {source} to {target}")
        for slot in [] if options.simulate else list(islice(iter_slots(source.slots), count)):
            await move_slot(manager, slot, source, target, quiet=True)
        manager.write("#" * count)


async def move_slot(
    manager: Manager, slot: int, source: Node, target: Node, *, quiet: bool = False
) -> None:
    """Migrate a slot, and print a line with a dot for each key unless `quiet`."""
    line = f"Moving slot {slot} from {source} to {target}: "
    try:
        count = await manager.migrate_slot(slot, source, target)
    except NodeError:
        manager.write(line)
        raise
    if not quiet:
        manager.write(line + "." * count)


def _find_master(manager: Manager, node_id: str) -> Node:
    node = manager.find(node_id)
    if node is None or node.master_id:
        raise ManagerError(
            f"*** The specified node ({node_id}) is not known or not a master, please retry."
        )
    return node


def _find_sources(manager: Manager, target: Node) -> list[Node]:
    named = [each for each in manager.options.sources.split(",") if each]
    if not named:
        question = "Please enter all the source node IDs."
        raise unanswered(question, "--cluster-from all, or --cluster-from <ID>,<ID>")
    if "all" in named:
        return [node for node in manager.masters if node is not target]
    sources = list(dict.fromkeys(_find_master(manager, each) for each in named))
    if target in sources:
        raise ManagerError("*** It is not possible to use the target node as source node.")
    return sources


def _find_by_prefix(manager: Manager, prefix: str) -> Node:
    matches = (node for node in manager.nodes if prefix and node.id.startswith(prefix.lower()))
    node = manager.find(prefix) or next(matches, None)
    if node is None:
        raise ManagerError(f"*** No such master node {prefix}")
    return node


def _single(value: float) -> float:
    """Round a number to single precision."""
    return float(struct.unpack("f", struct.pack("f", value))[0])
