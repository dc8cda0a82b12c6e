"""The cluster manager's connections to a lab's nodes, and what those nodes report.

A connection is only ever made from a `NodeHandle` of the lab. An address that the user types, or
that a node reports, is looked up among those handles.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

import redis

from redislab import unmocked
from redislab.cluster.slots import iter_slots
from redislab.labs.cluster import migration
from redislab.labs.cluster.manager.options import ManagerError, Options
from redislab.labs.cluster.snapshot import NodeView, parse_cluster_nodes, to_slot_ranges
from redislab.labs.prompt.resp_client import REPLY_TIMEOUT_S, CliConnection
from redislab.wire.replies import INTEGER, Reply
from redislab.worlds.base import NodeHandle

SLOT_OPEN_SECONDS = 0.01
"""How long a slot stays open in a migration that a reader should be able to watch and interrupt."""


class NodeError(ManagerError):
    """A node is unreachable, or has replied with an error.

    Attributes:
        node: The node's name.
        reply: Its error reply; empty if it is unreachable.
    """

    def __init__(self, message: str, node: str, reply: str = "") -> None:
        super().__init__(message)
        self.node = node
        self.reply = reply


@dataclass(eq=False)
class Node:
    """A node as it describes itself. A subcommand updates `slots` and `master_id` as it goes.

    Attributes:
        handle: The lab's handle of the node.
        id: Its cluster ID.
        slots: The slots that it claims, as a bitmask.
        master_id: The ID of its master; empty for a master.
        views: Its CLUSTER NODES, by node name.
    """

    handle: NodeHandle
    id: str
    slots: int = 0
    master_id: str = ""
    views: Mapping[str, NodeView] = field(default_factory=dict)

    def __str__(self) -> str:
        return address_of(self.handle)

    @property
    def name(self) -> str:
        """The node's name in the lab."""
        return self.handle.name

    @property
    def myself(self) -> NodeView:
        """The node's own line of CLUSTER NODES."""
        return next(view for view in self.views.values() if "myself" in view.flags)

    def claims(self, slot: int) -> bool:
        """Return whether the node considers itself the owner of a slot."""
        return bool(self.slots >> slot & 1)


class Manager:
    """One run of the cluster manager: its options, output, connections and known nodes.

    Args:
        template: A connection whose login all others copy, and whose peers are the lab's nodes.
        options: The command line.
        write: Receives the output, in whole lines.
        slot_open_s: How long each migrated slot stays open before its keys move.

    Attributes:
        nodes: The reachable members of the cluster, after `load_cluster`.
        unreachable_masters: The number of masters that are missing from `nodes`.
    """

    def __init__(
        self,
        template: CliConnection,
        options: Options,
        write: Callable[[str], object],
        slot_open_s: float = 0.0,
    ) -> None:
        self.options = options
        self.write = write
        self.nodes: list[Node] = []
        self.unreachable_masters = 0
        self._template = template
        self._handles = {handle.name: handle for handle in template.peers()}
        self._slot_open_s = slot_open_s
        self._connections: dict[str, CliConnection] = {}
        self._migrate_options = migration.MigrateOptions(
            options.timeout_ms / 1000, template.login, options.pipeline, options.replace
        )

    @property
    def masters(self) -> list[Node]:
        """The reachable masters, with or without slots."""
        return [node for node in self.nodes if not node.master_id]

    def replica_count(self, master: Node) -> int:
        """Return the number of reachable replicas of a master."""
        return sum(node.master_id == master.id for node in self.nodes)

    def find(self, node_id: str) -> Node | None:
        """Return the reachable member with an ID or a name."""
        return next((node for node in self.nodes if node_id.lower() in {node.id, node.name}), None)

    def resolve(self, address: str) -> NodeHandle:
        """Return the lab's node with an address or a name; raise ManagerError if there is none."""
        for handle in self._handles.values():
            hosts = (handle.host, handle.name, "localhost", "127.0.0.1")
            if address in {handle.name, *(f"{host}:{handle.port}" for host in hosts)}:
                return handle
        known = ", ".join(f"{address_of(each)} ({each})" for each in self._handles.values())
        raise ManagerError(f"[ERR] {address} is not a node of this lab. Its nodes are {known}.")

    async def call(self, node: Node | NodeHandle, *words: object) -> Any:
        """Send a command, and return its reply as bytes, an integer, a list or None.

        Raises:
            NodeError: The node is unreachable, or replies with an error.
        """
        handle = self._handles[node.name]
        if handle.name not in self._connections:
            self._connections[handle.name] = self._template.another(handle)
        connection, address = self._connections[handle.name], address_of(handle)
        extra_s = self._migrate_options.timeout if words[0] == "MIGRATE" else 0.0
        connection.timeout_s = REPLY_TIMEOUT_S + extra_s
        request = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        try:
            reply = await connection.execute(request)
        except OSError as failure:
            message = f"Could not connect to Redis at {address}: {_describe(failure)}"
            raise NodeError(message, handle.name) from None
        if reply.is_error:
            text = (reply.text or b"").decode(errors="replace")
            raise NodeError(f"Node {address} replied with error:\n{text}", handle.name, text)
        return _to_value(reply)

    async def close(self) -> None:
        """Close all connections."""
        for connection in self._connections.values():
            await connection.close()

    async def load_node(self, handle: NodeHandle) -> Node:
        """Ask a node to describe itself; raise NodeError if it can't."""
        text = (await self.call(handle, "CLUSTER", "NODES")).decode(errors="replace")
        names = {address_of(each): each.name for each in self._handles.values()}
        names[f":{handle.port}"] = handle.name  # it may not have learned its own IP address yet
        node = Node(handle, "", views=parse_cluster_nodes(text, names))
        own = next(line.split() for line in text.splitlines() if " myself," in line)
        node.id, node.slots = node.myself.id, node.myself.bits
        node.master_id = "" if own[3] == "-" else own[3]
        return node

    async def load_cluster(self, address: str) -> None:
        """Load a node and all members that it knows, and report those that are unreachable."""
        first = await self.load_node(self.resolve(address))
        self.nodes = [first]
        for name, view in first.views.items():
            if "myself" in view.flags or name == first.name:
                continue
            try:
                node = await self.load_node(self.resolve(name))
            except ManagerError as failure:
                if "noaddr" not in view.flags:
                    self.write(str(failure))
                node = None
            if node is None or view.failed:
                self.unreachable_masters += "slave" not in view.flags
            else:
                self.nodes.append(node)
        for node in self.nodes:
            if node.master_id and self.find(node.master_id) is None:
                self.write(
                    f"*** WARNING: {node} claims to be slave of unknown node ID {node.master_id}."
                )

    def describe(self, node: Node, indent: str = "") -> str:
        """Return the lines with which redis-cli lists a node."""
        role = "slave" if node.master_id else "master"
        lines = [
            f"{role[0].upper()}: {node.id} {node}",
            f"   slots:{format_slots(node.slots)} ({node.slots.bit_count()} slots) {role}",
        ]
        if node.master_id:
            lines.append(f"   replicates {node.master_id}")
        elif count := self.replica_count(node):
            lines.append(f"   {count} additional replica(s)")
        return "\n".join(indent + line for line in lines)

    # -- slot migration --------------------------------------------------------------------------

    async def migrate_slot(self, slot: int, source: Node, target: Node) -> int:
        """Migrate a slot, and return the number of keys that moved.

        Raises:
            NodeError: A node failed, which usually leaves the slot open.
        """
        move = _move(slot, source, target)
        await self._run(migration.open_slot(move))
        await unmocked.asyncio_sleep(self._slot_open_s)
        count = await self.move_keys(slot, source, target)
        await self.assign_slot(slot, target, source)
        return count

    async def assign_slot(self, slot: int, owner: Node, source: Node | None = None) -> None:
        """Announce a slot's new owner: to that node, then to the source, then to all masters."""
        move = _move(slot, source or owner, owner)
        await self._run(migration.assign_slot(move, [node.name for node in self.masters]))
        for node in self.masters:
            node.slots &= ~(1 << slot)
        owner.slots |= 1 << slot

    async def move_keys(self, slot: int, source: Node, target: Node) -> int:
        """Move the keys of an open slot, and return their number."""
        steps = migration.move_keys(_move(slot, source, target), self._migrate_options)
        try:
            return await self._run(steps)
        except NodeError as failure:
            if "BUSYKEY" not in failure.reply:
                raise
            advice = f"*** {target} has that key too. Add --cluster-replace to overwrite it."
            raise NodeError(f"{failure}\n{advice}", failure.node, failure.reply) from None

    async def _run(self, steps: migration.Steps) -> int:
        """Send the requests of a migration step, and return the number of keys that it listed."""
        count = 0
        request = migration.advance(steps, None)
        while request is not None:
            try:
                reply = await self.call(self._handles[request.node], *request.words)
            except NodeError as failure:
                if not failure.reply:
                    raise
                try:
                    request = migration.advance(steps, redis.ResponseError(failure.reply))
                except redis.ResponseError:
                    raise failure from None
            else:
                count += len(reply) if isinstance(reply, list) else 0
                request = migration.advance(steps, reply)
        return count


def address_of(handle: NodeHandle) -> str:
    """Return a node's "host:port"."""
    return f"{handle.host}:{handle.port}"


def format_slots(mask: int) -> str:
    """Return a set of slots as redis-cli prints it: "[0-99],[741]"."""
    ranges = to_slot_ranges(dict.fromkeys(iter_slots(mask), "owner"))
    return ",".join(
        f"[{first}]" if first == last else f"[{first}-{last}]" for first, last, _ in ranges
    )


def format_nodes(nodes: Iterable[Node]) -> str:
    """Return the addresses of nodes, separated by commas."""
    return ",".join(map(str, nodes))


def _move(slot: int, source: Node, target: Node) -> migration.Move:
    return migration.Move(slot, source.handle, target.handle, source.id, target.id)


def _describe(failure: OSError) -> str:
    if isinstance(failure, ConnectionRefusedError):
        return "Connection refused"
    if isinstance(failure, TimeoutError):
        return "Connection timed out"
    return failure.strerror or str(failure)


def _to_value(reply: Reply) -> Any:
    if reply.items is not None:
        return [_to_value(each) for each in reply.items]
    return int(reply.text or 0) if reply.kind == INTEGER else reply.text
