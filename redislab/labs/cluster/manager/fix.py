"""`--cluster fix`: close open slots, and give uncovered slots an owner.

The numbered cases are the ones that redis-cli prints. An interrupted migration is finished only if
the target has none of the slot's keys yet. Otherwise the node with more of them gets the slot, so
the migration may also be undone.
"""

from __future__ import annotations

from collections.abc import Sequence

from redislab.cluster.slots import iter_slots
from redislab.labs.cluster.manager import check
from redislab.labs.cluster.manager.moves import move_slot
from redislab.labs.cluster.manager.nodes import (
    Manager,
    Node,
    NodeError,
    format_nodes,
    format_slots,
)
from redislab.labs.cluster.manager.options import ManagerError
from redislab.labs.cluster.snapshot import to_slot_ranges


async def fix(manager: Manager, address: str) -> None:
    """Check the cluster, and repair each problem that the check finds."""
    await check.info(manager, address)
    check.check_agreement(manager)
    for slot in check.check_open_slots(manager):
        _require_all_masters(manager, "open slots")
        await _fix_open_slot(manager, slot)
    if uncovered := check.check_coverage(manager):
        _require_all_masters(manager, "slots coverage")
        await _fix_coverage(manager, uncovered)
    for slot, owners in (await check.check_multiple_owners(manager)).items():
        manager.write(f">>> Fixing multiple owners for slot {slot}...")
        owner = await _with_most_keys(manager, owners, slot)
        manager.write(f">>> Setting slot {slot} owner: {owner}")
        await _gather(manager, slot, owner, [node for node in owners if node is not owner])


def _require_all_masters(manager: Manager, problem: str) -> None:
    if manager.unreachable_masters and not manager.options.fix_with_unreachable_masters:
        raise ManagerError(
            f"*** Fixing {problem} with {manager.unreachable_masters} unreachable masters is"
            " dangerous: their slots would go to other nodes, without their keys. Bring them back"
            " or remove them, or add --cluster-fix-with-unreachable-masters."
        )


async def _fix_open_slot(manager: Manager, slot: int) -> None:
    manager.write(f">>> Fixing open slot {slot}")
    masters = manager.masters
    holders = [node for node in masters if await check.count_keys(manager, node, slot)]
    for node in holders:
        if not node.slots >> slot & 1:
            manager.write(f"*** Found keys about slot {slot} in non-owner node {node}!")
    owners = [node for node in masters if node.slots >> slot & 1 or node in holders]
    migrating = [node for node in masters if slot in dict(node.myself.migrating)]
    importing = [node for node in masters if slot in dict(node.myself.importing)]
    for state, nodes in (("migrating", migrating), ("importing", importing)):
        if nodes:
            manager.write(f"Set as {state} in: {format_nodes(nodes)}")
    if len(owners) == 1:
        owner = owners[0]
    else:
        manager.write(">>> No single clear owner for the slot, selecting an owner by # of keys...")
        owner = await _with_most_keys(manager, masters, slot)
        manager.write(f"*** Configuring {owner} as the slot owner")
        others = [node for node in owners if node is not owner]
        await _transfer(manager, slot, owner, others)
        migrating = [node for node in migrating if node is not owner and node not in others]
        importing = [node for node in dict.fromkeys([*importing, *others]) if node is not owner]
    await _close_slot(manager, slot, owner, migrating, importing)


async def _close_slot(
    manager: Manager, slot: int, owner: Node, migrating: list[Node], importing: list[Node]
) -> None:
    """Finish or cancel the migration of a slot whose owner is clear."""
    if len(migrating) == 1 and len(importing) == 1:
        manager.write(f">>> Case 1: Moving slot {slot} from {migrating[0]} to {importing[0]}")
        await move_slot(manager, slot, migrating[0], importing[0])
    elif importing and not migrating:
        manager.write(f">>> Case 2: Moving all the {slot} slot keys to its owner {owner}")
        if not owner.slots >> slot & 1:
            await _claim(manager, owner, slot)
        for node in importing:
            await _return_keys(manager, slot, node, owner)
        for node in manager.masters:
            if node is not owner:
                await _setslot(manager, node, slot, "NODE", owner.id)
    elif len(migrating) == 1 and importing:
        source = migrating[0]
        target = manager.find(dict(source.myself.migrating)[slot])
        if target is not None and target in importing:
            manager.write(
                f">>> Case 3: Moving slot {slot} from {source} to {target} and closing it on all"
                " the other importing nodes."
            )
            await move_slot(manager, slot, source, target)
        else:
            manager.write(f">>> Case 3: Closing slot {slot} on both migrating and importing nodes.")
        for node in [source, *importing]:
            await _setslot(manager, node, slot, "STABLE")
    elif len(migrating) == 1:
        manager.write(f">>> Case 4: Closing slot {slot} on {migrating[0]}")
        await _setslot(manager, migrating[0], slot, "STABLE")
    elif migrating:
        raise ManagerError(
            f"[ERR] Sorry, can't fix this slot. It is set as migrating in {format_nodes(migrating)}"
            f", and its owner is {owner}."
        )


async def _fix_coverage(manager: Manager, uncovered: int) -> None:
    """Assign each uncovered slot, to a master that has keys of it if there is one."""
    manager.write(">>> Fixing slots coverage...")
    if not manager.masters:
        raise ManagerError("[ERR] No master is reachable.")
    holdings = {
        node: await check.slots_with_keys(manager, node, uncovered) for node in manager.masters
    }
    empty = uncovered
    for mask in holdings.values():
        empty &= ~mask
    if empty:
        manager.write("The following uncovered slots have no keys across the cluster:")
        manager.write(format_slots(empty))
        manager.options.confirm("Fix these slots by covering with a random node?")
    for first, last, _ in to_slot_ranges(dict.fromkeys(iter_slots(empty), "nobody")):
        owner = min(manager.masters, key=lambda node: node.slots.bit_count())
        slots = f"slot {first}" if first == last else f"slots {first}-{last}"
        manager.write(f">>> Covering {slots} with {owner}")
        await _claim(manager, owner, *range(first, last + 1))
    if with_keys := uncovered & ~empty:
        manager.write("The following uncovered slots have keys:")
        manager.write(format_slots(with_keys))
        manager.options.confirm("Fix these slots by covering with those nodes?")
    for slot in iter_slots(with_keys):
        holders = [node for node, mask in holdings.items() if mask >> slot & 1]
        owner = await _with_most_keys(manager, holders, slot)
        manager.write(f">>> Covering slot {slot} with {owner}")
        await _gather(manager, slot, owner, [node for node in holders if node is not owner])


async def _with_most_keys(manager: Manager, nodes: Sequence[Node], slot: int) -> Node:
    counts = {node: await check.count_keys(manager, node, slot) for node in nodes}
    if not counts:
        raise ManagerError("[ERR] No master is reachable.")
    return max(counts, key=counts.__getitem__)


async def _gather(manager: Manager, slot: int, owner: Node, others: Sequence[Node]) -> None:
    """Give a slot to a node, together with the keys that other nodes have of it."""
    await _transfer(manager, slot, owner, others)
    for node in others:
        await _return_keys(manager, slot, node, owner)


async def _transfer(manager: Manager, slot: int, owner: Node, others: Sequence[Node]) -> None:
    """Give a slot to a node, and leave it open on the others, which keep their keys of it."""
    # A master deletes its keys of a slot that it loses to a higher epoch, so the claim comes last.
    # redis-cli claims first, and Redis 8 and Valkey 9 announce a new epoch too quickly for that.
    for node in others:
        await _disown(manager, node, slot, owner)
    await _claim(manager, owner, slot)


async def _claim(manager: Manager, node: Node, *slots: int) -> None:
    """Make a node the owner of slots, with a new epoch so that the other nodes accept that."""
    assigned = await _assigned_slots(manager, node)
    await manager.call(node, "MULTI")
    if taken := [slot for slot in slots if assigned >> slot & 1]:
        await manager.call(node, "CLUSTER", "DELSLOTS", *taken)
    await manager.call(node, "CLUSTER", "ADDSLOTS", *slots)
    if len(slots) == 1:
        await _setslot(manager, node, slots[0], "STABLE")
    await manager.call(node, "CLUSTER", "BUMPEPOCH")
    await manager.call(node, "EXEC")
    node.slots |= sum(1 << slot for slot in slots)


async def _assigned_slots(manager: Manager, node: Node) -> int:
    """Return the slots that have an owner in a node's slot map, as a bitmask."""
    return sum(view.bits for view in (await manager.load_node(node.handle)).views.values())


async def _disown(manager: Manager, node: Node, slot: int, owner: Node) -> None:
    """Take a slot from a node, but leave it open there, because MIGRATE requires that."""
    try:
        await manager.call(node, "CLUSTER", "DELSLOTS", slot)
    except NodeError as failure:
        if "already unassigned" not in failure.reply:
            raise
    node.slots &= ~(1 << slot)
    await _setslot(manager, node, slot, "NODE", owner.id)
    await _setslot(manager, node, slot, "IMPORTING", owner.id)


async def _return_keys(manager: Manager, slot: int, node: Node, owner: Node) -> None:
    """Move a slot's keys from a node that imports it to its owner, and close the slot."""
    if node is not owner:
        count = await manager.move_keys(slot, node, owner)
        manager.write(f"Moving slot {slot} from {node} to {owner}: {'.' * count}")
    manager.write(f">>> Setting {slot} as STABLE in {node}")
    await _setslot(manager, node, slot, "STABLE")


async def _setslot(manager: Manager, node: Node, slot: int, *words: str) -> None:
    await manager.call(node, "CLUSTER", "SETSLOT", slot, *words)
