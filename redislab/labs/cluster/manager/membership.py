"""`--cluster create`, `add-node` and `del-node`."""

from collections.abc import Sequence
from itertools import cycle

from redislab import unmocked
from redislab.cluster.slots import iter_slots
from redislab.labs.cluster.formation import slot_shares
from redislab.labs.cluster.manager.check import check_cluster, nodes_agree
from redislab.labs.cluster.manager.nodes import Manager, Node, NodeError
from redislab.labs.cluster.manager.options import ManagerError
from redislab.labs.core.readiness import READY_SECONDS

MASTERS_MIN = 3
_POLL_SECONDS = 1.0


async def create(manager: Manager, *addresses: str) -> None:
    """Join empty nodes into a cluster. The first ones become its masters."""
    handles = [manager.resolve(address) for address in addresses]
    if len(set(handles)) < len(handles):
        raise ManagerError("[ERR] The same node is listed twice.")
    nodes = manager.nodes = [await _load_empty_node(manager, each) for each in addresses]
    _plan_cluster(manager)
    manager.options.confirm("Can I set the above configuration?")
    for node in manager.masters:
        await manager.call(node, "CLUSTER", "ADDSLOTS", *iter_slots(node.slots))
    manager.write(">>> Nodes configuration updated")
    manager.write(">>> Assign a different config epoch to each node")
    for epoch, node in enumerate(nodes, 1):
        if not node.myself.epoch:  # a node that was in a cluster before keeps its epoch
            await manager.call(node, "CLUSTER", "SET-CONFIG-EPOCH", epoch)
    manager.write(">>> Sending CLUSTER MEET messages to join the cluster")
    for node in nodes[1:]:
        await _meet(manager, node, nodes[0])
    await _wait_for_join(manager, nodes)
    for node in nodes:
        if node.master_id:
            await manager.call(node, "CLUSTER", "REPLICATE", node.master_id)
    await manager.load_cluster(addresses[0])
    check_cluster(manager)


async def add_node(manager: Manager, new_address: str, address: str) -> None:
    """Add an empty node to a cluster, as a master without slots or as a replica."""
    options = manager.options
    manager.write(f">>> Adding node {new_address} to cluster {address}")
    await manager.load_cluster(address)
    if not check_cluster(manager):
        raise ManagerError("*** Please fix your cluster problems before adding a node")
    master = None
    if options.slave and options.master_id:
        master = manager.find(options.master_id)
        if master is None or master.master_id:
            raise ManagerError(f"[ERR] No such master ID {options.master_id}")
    elif options.slave:
        master = min(manager.masters, key=manager.replica_count)
        manager.write(f"Automatically selected master {master}")
    new = await _load_empty_node(manager, new_address)
    if master is None:
        await _copy_functions(manager, manager.nodes[0], new)
    manager.write(f">>> Send CLUSTER MEET to node {new} to make it join the cluster.")
    await _meet(manager, new, manager.nodes[0])
    if master is not None:
        await _wait_for_join(manager, [*manager.nodes, new])
        manager.write(f">>> Configure node as replica of {master}.")
        await manager.call(new, "CLUSTER", "REPLICATE", master.id)
    manager.write("[OK] New node added correctly.")


async def del_node(manager: Manager, address: str, node_id: str) -> None:
    """Make all members forget a node without slots, and reset that node."""
    manager.write(f">>> Removing node {node_id} from cluster {address}")
    await manager.load_cluster(address)
    leaving = manager.find(node_id)
    if leaving is None:
        raise ManagerError(f"[ERR] No such node ID {node_id}")
    if leaving.slots:
        raise ManagerError(f"[ERR] Node {leaving} is not empty! Reshard data away and try again.")
    manager.write(">>> Sending CLUSTER FORGET messages to the cluster...")
    manager.nodes.remove(leaving)
    for node in manager.nodes:
        if node.master_id == leaving.id and manager.masters:
            master = min(manager.masters, key=manager.replica_count)
            manager.write(f">>> {node} as replica of {master}")
            await manager.call(node, "CLUSTER", "REPLICATE", master.id)
            node.master_id = master.id
        await manager.call(node, "CLUSTER", "FORGET", leaving.id)
    manager.write(">>> Sending CLUSTER RESET SOFT to the deleted node.")
    await manager.call(leaving, "CLUSTER", "RESET", "SOFT")


def _plan_cluster(manager: Manager) -> None:
    """Give the nodes their slots or their masters, and print that plan."""
    nodes, replicas = manager.nodes, manager.options.replicas
    count = len(nodes) // (replicas + 1)
    if count < MASTERS_MIN:
        raise ManagerError(
            "*** ERROR: Invalid configuration for cluster creation.\n"
            f"*** Redis Cluster requires at least {MASTERS_MIN} master nodes.\n"
            f"*** This is not possible with {len(nodes)} nodes and {replicas} replicas per node.\n"
            f"*** At least {MASTERS_MIN * (replicas + 1)} nodes are required."
        )
    manager.write(f">>> Performing hash slots allocation on {len(nodes)} nodes...")
    masters, rest = nodes[:count], nodes[count:]
    for index, (first, last) in enumerate(slot_shares(count)):
        manager.write(f"Master[{index}] -> Slots {first} - {last}")
        masters[index].slots = (1 << last + 1) - (1 << first)
    turns = [*(master for master in masters for _ in range(replicas)), *masters]
    for replica, master in zip(rest, cycle(turns)):
        manager.write(f"Adding replica {replica} to {master}")
        replica.master_id = master.id
    for node in nodes:
        manager.write(manager.describe(node))


async def _load_empty_node(manager: Manager, address: str) -> Node:
    node = await manager.load_node(manager.resolve(address))
    if len(node.views) > 1 or await manager.call(node, "DBSIZE"):
        raise ManagerError(
            f"[ERR] Node {node} is not empty. Either the node already knows other nodes (check with"
            " CLUSTER NODES) or contains some key in database 0."
        )
    return node


async def _meet(manager: Manager, node: Node, member: Node) -> None:
    await manager.call(node, "CLUSTER", "MEET", member.handle.host, member.handle.port)


async def _wait_for_join(manager: Manager, nodes: Sequence[Node]) -> None:
    """Wait until the nodes have the same slot map, and know all masters."""
    manager.write("Waiting for the cluster to join")
    masters = {node.id for node in manager.masters}
    for _ in range(round(READY_SECONDS / _POLL_SECONDS)):
        await unmocked.asyncio_sleep(_POLL_SECONDS)
        now = [await manager.load_node(node.handle) for node in nodes]
        known = [{view.id for view in node.views.values()} for node in now]
        if nodes_agree(now) and all(masters <= each for each in known):
            return
    raise ManagerError(
        f"[ERR] The nodes still don't agree after {READY_SECONDS:g} seconds. Check that they can"
        " reach each other."
    )


async def _copy_functions(manager: Manager, source: Node, new: Node) -> None:
    """Load the cluster's function libraries into a new master."""
    manager.write(">>> Getting functions from cluster")
    try:
        dump = await manager.call(source, "FUNCTION", "DUMP")
    except NodeError as failure:
        if not failure.reply:
            raise
        manager.write(f">>> Skipping functions: {failure.reply}")  # Redis 6.2 has none
        return
    manager.write(f">>> Send FUNCTION LIST to {new} to verify there is no functions in it")
    if await manager.call(new, "FUNCTION", "LIST"):
        raise ManagerError(f"[ERR] Node {new} has functions. Delete them with FUNCTION FLUSH.")
    manager.write(f">>> Send FUNCTION RESTORE to {new}")
    await manager.call(new, "FUNCTION", "RESTORE", dump)
