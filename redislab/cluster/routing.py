"""Where a request belongs: here, or to another node, or nowhere now.

All keys of a request have to lie in one slot. Its owner serves it. While the slot is on its way,
the old owner serves the keys that it still has and sends clients to the new one for the others
(ASK), which serves them to whoever says ASKING. Follows `getNodeByQuery` and
`clusterRedirectClient` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from redislab.cluster.migration import SlotState, state_of
from redislab.cluster.slots import key_slot

if TYPE_CHECKING:
    from redislab.cluster.model import Cluster, Member

CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot"
TRYAGAIN = "TRYAGAIN Multiple keys request during rehashing of slot"
DOWN = "CLUSTERDOWN The cluster is down"
DOWN_FOR_WRITES = "CLUSTERDOWN The cluster is down and only accepts read commands"
NOT_SERVED = "CLUSTERDOWN Hash slot not served"


class Request(NamedTuple):
    """What matters of a request.

    Attributes:
        keys: all of them, or the shard channels.
        writes: whether it may change data.
        asking: the client was sent here by an ASK.
        reads_replicas: the client has said READONLY.
        for_channels: it is about shard channels, which have no data that could be on their way.
        moves_keys: it is MIGRATE.
        is_transaction: it is EXEC, which passes for a read while the cluster is down.
    """

    keys: Sequence[bytes]
    writes: bool = False
    asking: bool = False
    reads_replicas: bool = False
    for_channels: bool = False
    moves_keys: bool = False
    is_transaction: bool = False


class Rules(NamedTuple):
    """What a node serves while the cluster is down."""

    reads_when_down: bool = False
    channels_when_down: bool = True


@dataclass(frozen=True, slots=True)
class Elsewhere:
    """Another node serves the request.

    Attributes:
        kind: "MOVED" for good, or "ASK" for this once.
        slot: of the keys.
        member: who serves it.
    """

    kind: str
    slot: int
    member: Member


def route(
    cluster: Cluster, request: Request, rules: Rules, has_key: Callable[[bytes], bool]
) -> Elsewhere | str | None:
    """Find out where a request belongs.

    Args:
        cluster: as this node sees it.
        request: to be served.
        rules: of this node.
        has_key: tells whether this node has a key now.

    Returns:
        None if this node serves it, who else does, or the error that the client gets.
    """
    if not request.keys:
        return None
    slot = key_slot(request.keys[0])
    owner, myself = cluster.owners[slot], cluster.myself
    if owner is None:
        return NOT_SERVED
    if any(map(slot.__ne__, map(key_slot, request.keys[1:]))):
        return CROSSSLOT
    if not cluster.is_ok:
        refused = _refused_when_down(request, rules)
        if refused is not None:
            return refused
    state = state_of(cluster, slot)
    leaves, comes = state is SlotState.MIGRATING, state is SlotState.IMPORTING
    if leaves or comes:
        if request.moves_keys:
            return None
        present = len(request.keys)
        if not request.for_channels:
            present = sum(map(has_key, request.keys))
        missing = len(request.keys) - present
        if leaves and missing:
            return TRYAGAIN if present else Elsewhere("ASK", slot, cluster.migrating[slot])
        if comes and request.asking:
            several = any(key != request.keys[0] for key in request.keys)
            return TRYAGAIN if several and missing else None
    if owner is myself:
        return None
    may_read = request.reads_replicas or request.for_channels
    if may_read and not request.writes and myself.is_replica and myself.master is owner:
        return None
    return Elsewhere("MOVED", slot, owner)


def _refused_when_down(request: Request, rules: Rules) -> str | None:
    if request.for_channels:
        return None if rules.channels_when_down else DOWN
    if not rules.reads_when_down:
        return DOWN
    return DOWN_FOR_WRITES if request.writes and not request.is_transaction else None
