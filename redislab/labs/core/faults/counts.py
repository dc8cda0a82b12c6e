"""What a fault has done to the clients, as plain functions over a world's meter."""

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import NamedTuple

from redislab.labs.core.faults.table import FaultType
from redislab.worlds.meter import SUBSCRIBED, WAITING, Item, Kind

URL = "URL"
"""In place of a node, for a handshake that was dropped before the URL had chosen one."""

_NAMES_SHOWN = 5
_WITHOUT_DATA = frozenset(
    {"AUTH", "CLIENT", "CLUSTER", "COMMAND", "HELLO", "INFO", "PING", "SELECT"}
)
# With these commands, a client asks where a master is now.
_LOOKUPS = frozenset({"SENTINEL", "CLUSTER"})
# These aren't flagged as writes, but they may write.
_SCRIPTS = frozenset({"EVAL", "EVALSHA", "FCALL"})


@dataclass(frozen=True, slots=True)
class FaultCounts:
    """What clients did at the nodes that a fault hit, while it lasted, and what happened to them.

    Every client counts, including the test's own, and so do the commands of a handshake. A fault
    that has no end, such as a failover, counts until the next fault hits the same node.

    Attributes:
        commands: The commands that clients sent there.
        waited: Those that the fault held up.
        refused: Those that got the fault's error, such as `OOM`, `READONLY` or `ASK`.
        connections: The connections that clients tried to open there. If a partition drops the
            handshake, each retransmission counts, too.
        refused_connections: Those that found the node dead. In real time, the operating system
            refuses other programs at a node's own address, where nobody can count them.
        broken_connections: The connections that the nodes closed, even idle ones.
        lost_replies: The replies that `lose_reply` lost.
        names: The names of the commands, the most frequent first.
        waiting_connections: Those that were subscribed, or waiting for a reply as in `BLPOP`, when
            the fault began to hold up their data.
    """

    commands: int = 0
    waited: int = 0
    refused: int = 0
    connections: int = 0
    refused_connections: int = 0
    broken_connections: int = 0
    lost_replies: int = 0
    names: tuple[str, ...] = ()
    waiting_connections: int = 0

    def as_numbers(self) -> dict[str, int]:
        """Return each count by its name."""
        return {name: getattr(self, name) for name in self.__slots__ if name != "names"}

    def __str__(self) -> str:
        text = " ".join(f"{name}={count}" for name, count in self.as_numbers().items() if count)
        shown = ", ".join([*self.names[:_NAMES_SHOWN], *["..."] * (len(self.names) > _NAMES_SHOWN)])
        return f"{text} ({shown})" if shown else text or "no traffic"


@dataclass(frozen=True, slots=True)
class Scope:
    """Where a fault acts.

    Attributes:
        nodes: The nodes that it hits.
        holds: Whether every command to them has to wait.
        is_at_clients: Whether it acts on the clients' links, and so not between proxy and server.
        replicas: The nodes that may take over from them.
        is_at_replication: Whether it only holds back writes on their way to the replicas.
    """

    nodes: Collection[str]
    holds: bool = False
    is_at_clients: bool = False
    replicas: Collection[str] = ()
    is_at_replication: bool = False


class Progress(NamedTuple):
    """A server's changes since its last snapshot, its snapshots, and its replication offset."""

    changes: int
    saves: int
    offset: int


def has_changed_data(before: Progress, after: Progress) -> bool:
    """Return whether data has changed in between. Pings and `PUBLISH` also move the offset."""
    if after.saves == before.saves:
        return after.changes > before.changes
    return after.offset > before.offset  # a snapshot has reset the count of changes


def count(seen: Counter[Item], scope: Scope, errors: Collection[str], lost: int) -> FaultCounts:
    """Return a fault's counts, from all that the meter has seen while it lasted."""

    def of(kind: Kind) -> Counter[str]:
        found = Counter[str]()
        for item, number in seen.items():
            is_hit = item.node in scope.nodes and (
                item.sender == "client" or not scope.is_at_clients
            )
            if is_hit and item.kind == kind:
                found[item.detail] += number
        return found

    commands = of("command")
    return FaultCounts(
        commands=commands.total(),
        waited=commands.total() if scope.holds else 0,
        refused=sum(of("error")[code] for code in errors),
        connections=of("connection").total(),
        refused_connections=of("refused connection").total(),
        broken_connections=of("broken").total(),
        lost_replies=lost,
        names=tuple(name for name, _ in commands.most_common()),
        waiting_connections=of("waiting").total(),
    )


def is_met(seen: Counter[Item], scope: Scope, counts: FaultCounts, evidence: Iterable[str]) -> bool:
    """Return whether any of these counts shows that a client has met a fault.

    An idle connection that breaks shows nothing, unless its client then uses it. Nor does a
    subscriber that is cut off, unless a message for it is held up.
    """
    hit = {(x.kind, x.detail) for x in seen if x.node in scope.nodes}
    if scope.is_at_replication:
        return any(map(_may_write, counts.names))
    shard = {*scope.nodes, *scope.replicas}
    later = {x.detail for x in seen if x.kind == "command" and x.node in shard}
    has_subscribed = any(name.endswith("SUBSCRIBE") for name in later)
    shown = counts.as_numbers() | {
        "waiting_connections": counts.waiting_connections > 0
        and (("waiting", WAITING) in hit or ("message", "") in hit),
        "broken_connections": ("interrupted", "") in hit
        or ("broken", WAITING) in hit
        or (("broken", SUBSCRIBED) in hit and has_subscribed),
        "commands": not _WITHOUT_DATA.issuperset(counts.names),
    }
    return any(shown[name] for name in evidence)


def _may_write(command: str) -> bool:
    from redislab.server.command_specs import COMMANDS

    spec = COMMANDS.get(command.lower().encode())
    return spec is None or "write" in spec.flags or command in _SCRIPTS


def has_met_effects(
    row: FaultType, scope: Scope, during: Counter[Item], since: Counter[Item], *, was_in_use: bool
) -> bool:
    """Return whether a client has met a fault in a way that the fault's own counts can miss.

    Whether a connection was open when the fault began depends on timing and on earlier tests. So a
    client that was there before, and connects again, has met a fault that breaks connections.

    Args:
        row: The fault's type.
        scope: Where it acts.
        during: What clients did while it lasted.
        since: What they have done since it began; `during` if it lasts, as a `with` block does.
        was_in_use: Whether a client had used the lab before it began, in the same test.
    """
    if "ASK" in row.errors:
        return any((x.kind, x.detail) == ("error", "MOVED") for x in since)
    if "broken_connections" not in row.evidence:
        return False
    shard = {*scope.nodes, *scope.replicas}
    if any(x.kind == "interrupted" and x.node in scope.nodes for x in since):
        return True
    if was_in_use and any(x.kind == "connection" and x.node in shard for x in since):
        return True
    # Nobody can count what a dead node's own address refuses, but such a client asks for the
    # master. Only after a crash does a new client get the dead node as the answer.
    has_asked = any(x.kind == "command" and x.detail in _LOOKUPS for x in during)
    return has_asked and (was_in_use or row.method == "crash")
