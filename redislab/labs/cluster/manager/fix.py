"""`--cluster fix`: close open slots, and give uncovered slots an owner.

The numbered cases are the ones that redis-cli prints. An interrupted migration is finished only if
the target has none of the slot's keys yet. Otherwise the node with more of them gets the slot, so
the migration may also be undone.

Unlike in redis-cli, a slot changes its owner only after its keys have moved, because a master that
hears that it has lost a slot deletes its keys of that slot.
"""

import re
from collections.abc import Sequence

from redislab.cluster.slots import iter_slots
from redislab.labs.cluster.manager import check
from redislab.labs.cluster.manager.moves import move_slot
from redislab.labs.cluster.manager.nodes import Manager, Node, format_nodes, format_slots
from redislab.labs.cluster.manager.options import ManagerError
from redislab.labs.cluster.snapshot import to_slot_ranges


async def fix(manager: Manager, address: str) -> None:
    """Check the cluster, and repair each problem that the check finds."""
    await check.info(manager, address)
    await _require_one_database(manager)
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
        await _gather(manager, slot, owner, owners)


async def _require_one_database(manager: Manager) -> None:
    """Refuse a Valkey cluster with several databases, because only database 0 would be moved."""
    for node in manager.masters:
        if re.search(rb"(?m)^db[1-9]", await manager.call(node, "INFO", "keyspace")):
            raise ManagerError(f"[ERR] {node} has keys outside database 0, which fix can't move.")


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
        if not node.claims(slot):
            manager.write(f"*** Found keys about slot {slot} in non-owner node {node}!")
    owners = [node for node in masters if node.claims(slot) or node in holders]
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
    if len(owners) != 1 or not owner.claims(slot) or (importing and owner not in migrating):
        manager.write(f">>> Case 2: Moving all the {slot} slot keys to its owner {owner}")
        await _gather(manager, slot, owner, [*importing, *owners])
    else:
        await _close_slot(manager, slot, owner, migrating, importing)


async def _close_slot(
    manager: Manager, slot: int, owner: Node, migrating: list[Node], importing: list[Node]
) -> None:
    """Finish or cancel the migration of a slot whose owner has all its keys."""
    if len(migrating) == 1 and len(importing) == 1:
        manager.write(f">>> Case 1: Moving slot {slot} from {migrating[0]} to {importing[0]}")
        await move_slot(manager, slot, migrating[0], importing[0])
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
    covered = []
    for slot in iter_slots(with_keys):
        holders = [node for node, mask in holdings.items() if mask >> slot & 1]
        owner = await _with_most_keys(manager, holders, slot)
        manager.write(f">>> Covering slot {slot} with {owner}")
        await _claim(manager, owner, slot)
        await manager.assign_slot(slot, owner)
        covered.append((slot, owner, holders))
    for slot, owner, holders in covered:  # MIGRATE fails until every slot is covered
        await _gather(manager, slot, owner, holders)


async def _with_most_keys(manager: Manager, nodes: Sequence[Node], slot: int) -> Node:
    counts = {node: await check.count_keys(manager, node, slot) for node in nodes}
    if not counts:
        raise ManagerError("[ERR] No master is reachable.")
    return max(counts, key=counts.__getitem__)


async def _gather(manager: Manager, slot: int, owner: Node, nodes: Sequence[Node]) -> None:
    """Move the keys that some nodes have of a slot to one node, and then give it the slot."""
    current = next((node for node in [owner, *nodes] if node.claims(slot)), owner)
    if not current.claims(slot):
        await _claim(manager, owner, slot)
    if current is owner:
        await _setslot(manager, owner, slot, "STABLE")
    else:
        await _import(manager, owner, slot, current)
    for node in dict.fromkeys(each for each in nodes if each is not owner):
        if node.claims(slot):
            await _setslot(manager, node, slot, "MIGRATING", owner.id)
        else:
            await _import(manager, node, slot, current)  # or it would redirect MIGRATE
        count = await manager.move_keys(slot, node, owner)
        manager.write(f"Moving slot {slot} from {node} to {owner}: {'.' * count}")
        manager.write(f">>> Setting {slot} as STABLE in {node}")
        if not node.claims(slot):  # the old owner must redirect new keys until the slot is assigned
            await _setslot(manager, node, slot, "STABLE")
    await manager.assign_slot(slot, owner)


async def _claim(manager: Manager, node: Node, *slots: int) -> None:
    """Make a node the owner of unclaimed slots, with a new epoch so that the others accept that."""
    assigned = await _assigned_slots(manager, node)
    # Keep SETSLOT out of this transaction, where it crashes a Valkey 9.1.0 that has a replica.
    await manager.call(node, "MULTI")
    if taken := [slot for slot in slots if assigned >> slot & 1]:
        await manager.call(node, "CLUSTER", "DELSLOTS", *taken)
    await manager.call(node, "CLUSTER", "ADDSLOTS", *slots)
    await manager.call(node, "CLUSTER", "BUMPEPOCH")
    await manager.call(node, "EXEC")
    node.slots |= sum(1 << slot for slot in slots)


async def _assigned_slots(manager: Manager, node: Node) -> int:
    """Return the slots that have an owner in a node's slot map, as a bitmask."""
    return sum(view.bits for view in (await manager.load_node(node.handle)).views.values())


async def _import(manager: Manager, node: Node, slot: int, source: Node) -> None:
    """Have a node import a slot from its current owner."""
    await _setslot(manager, node, slot, "NODE", source.id)  # it may have missed a failover
    await _setslot(manager, node, slot, "IMPORTING", source.id)


async def _setslot(manager: Manager, node: Node, slot: int, *words: str) -> None:
    await manager.call(node, "CLUSTER", "SETSLOT", slot, *words)
