"""Snapshots of a single node, built from its INFO reply."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class NodeSnapshot:
    """The state of a node at a point in time.

    Attributes:
        name: The node's name in the lab.
        host: Its IP address.
        port: Its port.
        up: Whether it responded.
        state: Its process state: "running", "paused", "killed", "crashed" or "stopped".
        role: "master" or "slave", from INFO; empty if it did not respond.
        keys: The number of keys in all databases.
        clients: The number of client connections, including the lab's own.
        used_memory: The memory usage in bytes, from INFO.
        commands: The number of commands processed since it started.
        info: All INFO fields, as redis-py parses them.
    """

    name: str
    host: str
    port: int
    up: bool
    state: str
    role: str = ""
    keys: int = 0
    clients: int = 0
    used_memory: int = 0
    commands: int = 0
    info: Mapping[str, Any] = field(default_factory=dict, repr=False)


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state of a `SingleLab` at a point in time.

    Attributes:
        time: The lab time, in seconds.
        node: The state of the only node.
    """

    time: float
    node: NodeSnapshot

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


def node_snapshot(
    name: str, host: str, port: int, state: str, info: Mapping[str, Any] | None
) -> NodeSnapshot:
    """Build a node's snapshot from its INFO fields. `info` is None if it did not respond."""
    if info is None:
        return NodeSnapshot(name, host, port, up=False, state=state)
    return NodeSnapshot(
        name,
        host,
        port,
        up=True,
        state=state,
        role=str(info.get("role", "")),
        keys=key_count(info),
        clients=int(info.get("connected_clients", 0)),
        used_memory=int(info.get("used_memory", 0)),
        commands=int(info.get("total_commands_processed", 0)),
        info=dict(info),
    )


def key_count(info: Mapping[str, Any]) -> int:
    """Return the number of keys in all databases of an INFO reply."""
    databases = [v for k, v in info.items() if k.startswith("db") and isinstance(v, dict)]
    return sum(int(database.get("keys", 0)) for database in databases)
