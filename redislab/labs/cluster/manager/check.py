"""`--cluster info` and `check`, and the steps of the check that other subcommands begin with."""

import re
from collections.abc import Sequence

from redislab.cluster.slots import ALL_SLOTS_MASK, iter_slots
from redislab.labs.cluster.manager.nodes import Manager, Node
from redislab.wire.bus import SLOTS


async def info(manager: Manager, address: str) -> None:
    """Print the keys, slots and replicas of each master."""
    await manager.load_cluster(address)
    total = 0
    for node in manager.masters:
        keys = await manager.call(node, "DBSIZE")
        total += keys
        manager.write(
            f"{node} ({node.id[:8]}...) -> {keys} keys | {node.slots.bit_count()} slots"
            f" | {manager.replica_count(node)} slaves."
        )
    manager.write(f"[OK] {total} keys in {len(manager.masters)} masters.")
    manager.write(f"{total / SLOTS:.2f} keys per slot on average.")


async def check(manager: Manager, address: str) -> None:
    """Print the masters' totals, the nodes, and any problems."""
    await info(manager, address)
    check_cluster(manager)
    await check_multiple_owners(manager)


def check_cluster(manager: Manager, *, quiet: bool = False) -> bool:
    """Print the check of a loaded cluster, and return whether it found no problem."""
    agree = check_agreement(manager, quiet=quiet)
    open_slots = check_open_slots(manager)
    uncovered = check_coverage(manager)
    return agree and not open_slots and not uncovered


def check_agreement(manager: Manager, *, quiet: bool = False) -> bool:
    """List the nodes unless `quiet`, and report whether they have the same slot map."""
    manager.write(f">>> Performing Cluster Check (using node {manager.nodes[0]})")
    for node in [] if quiet else manager.nodes:
        manager.write(manager.describe(node))
    agree = nodes_agree(manager.nodes)
    manager.write(
        "[OK] All nodes agree about slots configuration."
        if agree
        else "[ERR] Nodes don't agree about configuration!"
    )
    return agree


def nodes_agree(nodes: Sequence[Node]) -> bool:
    """Return whether all nodes have the same slot map."""
    maps = [{view.id: view.slots for view in node.views.values() if view.slots} for node in nodes]
    return all(each == maps[0] for each in maps)


def check_open_slots(manager: Manager) -> list[int]:
    """Report and return the slots that a node is migrating or importing."""
    manager.write(">>> Check for open slots...")
    found: set[int] = set()
    for node in manager.nodes:
        own = node.myself
        for state, moves in (("migrating", own.migrating), ("importing", own.importing)):
            if slots := [slot for slot, _ in moves]:
                found.update(slots)
                manager.write(
                    f"[WARNING] Node {node} has slots in {state} state {_numbers(slots)}."
                )
    if found:
        manager.write(f"[WARNING] The following slots are open: {_numbers(sorted(found))}.")
    return sorted(found)


def check_coverage(manager: Manager) -> int:
    """Report whether every slot has a reachable owner, and return the others as a bitmask."""
    manager.write(">>> Check slots coverage...")
    uncovered = ALL_SLOTS_MASK
    for node in manager.nodes:
        uncovered &= ~node.slots
    manager.write(
        f"[ERR] Not all {SLOTS} slots are covered by nodes."
        if uncovered
        else f"[OK] All {SLOTS} slots covered."
    )
    return uncovered


async def check_multiple_owners(manager: Manager) -> dict[int, list[Node]]:
    """If the option asks for it, report the slots that several masters claim or have keys of."""
    if not manager.options.search_multiple_owners:
        return {}
    manager.write(">>> Check for multiple slot owners...")
    holdings = {
        node: node.slots | await slots_with_keys(manager, node, ALL_SLOTS_MASK & ~node.slots)
        for node in manager.masters
    }
    seen = shared = 0
    for mask in holdings.values():
        seen, shared = seen | mask, shared | seen & mask
    found = {}
    for slot in iter_slots(shared):
        owners = found[slot] = [node for node, mask in holdings.items() if mask >> slot & 1]
        manager.write(f"[WARNING] Slot {slot} has {len(owners)} owners:")
        manager.write("\n".join(f"    {node}" for node in owners))
    if not found:
        manager.write("[OK] No multiple owners found.")
    return found


async def slots_with_keys(manager: Manager, node: Node, slots: int) -> int:
    """Return which of some slots a node has keys of. Both are bitmasks."""
    if not await manager.call(node, "DBSIZE"):
        return 0
    counts = await _count_by_slot(manager, node, slots)
    return sum(1 << slot for slot, count in counts.items() if count)


async def count_keys(manager: Manager, node: Node, slot: int) -> int:
    """Return the number of keys that a node has in a slot."""
    return (await _count_by_slot(manager, node, 1 << slot))[slot]


async def _count_by_slot(manager: Manager, node: Node, slots: int) -> dict[int, int]:
    """Return the number of keys that a node has in each slot of a bitmask."""
    hidden = slots & await _hidden_slots(manager, node)
    counts = {
        slot: await manager.call(node, "CLUSTER", "COUNTKEYSINSLOT", slot)
        for slot in iter_slots(slots & ~hidden)
    }
    if hidden:  # open them in a transaction, so that no client or peer ever sees them open
        await manager.call(node, "MULTI")
        for slot in iter_slots(hidden):
            await manager.call(node, "CLUSTER", "SETSLOT", slot, "IMPORTING", node.id)
            await manager.call(node, "CLUSTER", "COUNTKEYSINSLOT", slot)
            await manager.call(node, "CLUSTER", "SETSLOT", slot, "STABLE")
        counts |= zip(iter_slots(hidden), (await manager.call(node, "EXEC"))[1::3], strict=True)
    return counts


async def _hidden_slots(manager: Manager, node: Node) -> int:
    """Return the slots that a node may report as empty: on Redis 8, the closed ones of others."""
    if re.search(rb"redis_version:[67]\.|valkey_", await manager.call(node, "INFO", "server")):
        return 0
    own = (await manager.load_node(node.handle)).myself
    open_slots = sum({1 << slot for slot, _ in (*own.importing, *own.migrating)})
    return ALL_SLOTS_MASK & ~own.bits & ~open_slots


def _numbers(slots: Sequence[int]) -> str:
    return ",".join(map(str, slots))
