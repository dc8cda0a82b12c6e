"""A slot on its way from one master to another, as a table.

Each master has a state of its own for a slot, and CLUSTER SETSLOT changes it. In a move the target
goes from `ELSEWHERE` over `IMPORTING` to `OWNED`, and the source from `OWNED` over `MIGRATING` to
`ELSEWHERE`. Nobody else is told of the two states in the middle, not even their replicas. The book
draws its picture from `TABLE`. Follows SETSLOT in `clusterCommand`, `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.cluster.model import Cluster


class SlotState(Enum):
    """What a slot is to one master."""

    ELSEWHERE = "elsewhere"
    IMPORTING = "importing"
    OWNED = "owned"
    MIGRATING = "migrating"


class SetSlot(Enum):
    """The forms of CLUSTER SETSLOT."""

    IMPORTING = "IMPORTING"
    MIGRATING = "MIGRATING"
    STABLE = "STABLE"
    NODE_MYSELF = "NODE itself"
    NODE_OTHER = "NODE another"


TABLE: dict[SlotState, dict[SetSlot, SlotState]] = {
    SlotState.ELSEWHERE: {
        SetSlot.IMPORTING: SlotState.IMPORTING,
        SetSlot.NODE_MYSELF: SlotState.OWNED,
        SetSlot.NODE_OTHER: SlotState.ELSEWHERE,
        SetSlot.STABLE: SlotState.ELSEWHERE,
    },
    SlotState.IMPORTING: {
        SetSlot.NODE_MYSELF: SlotState.OWNED,
        SetSlot.STABLE: SlotState.ELSEWHERE,
        SetSlot.NODE_OTHER: SlotState.IMPORTING,
        SetSlot.IMPORTING: SlotState.IMPORTING,
    },
    SlotState.OWNED: {
        SetSlot.MIGRATING: SlotState.MIGRATING,
        SetSlot.NODE_OTHER: SlotState.ELSEWHERE,
        SetSlot.NODE_MYSELF: SlotState.OWNED,
        SetSlot.STABLE: SlotState.OWNED,
    },
    SlotState.MIGRATING: {
        SetSlot.NODE_OTHER: SlotState.ELSEWHERE,
        SetSlot.STABLE: SlotState.OWNED,
        SetSlot.NODE_MYSELF: SlotState.OWNED,
        SetSlot.MIGRATING: SlotState.MIGRATING,
    },
}
"""Where each form leads; one that is missing is refused. NODE does not take a slot from an owner,
nor end its migration, while that has keys in it."""

ANSWERS = {
    SlotState.ELSEWHERE: "answers MOVED",
    SlotState.IMPORTING: "serves only after ASKING",
    SlotState.OWNED: "serves every key",
    SlotState.MIGRATING: "ASK for a missing key",
}
"""What a client gets in each state; `routing.py` decides it."""

_REFUSALS = {
    SetSlot.MIGRATING: "ERR I'm not the owner of hash slot {}",
    SetSlot.IMPORTING: "ERR I'm already the owner of hash slot {}",
}


def state_of(cluster: Cluster, slot: int) -> SlotState:
    """What a slot is to this node now."""
    if cluster.owners[slot] is cluster.myself:
        return SlotState.MIGRATING if slot in cluster.migrating else SlotState.OWNED
    return SlotState.IMPORTING if slot in cluster.importing else SlotState.ELSEWHERE


def refusal(cluster: Cluster, slot: int, form: SetSlot) -> str:
    """The error for a form of SETSLOT that the slot's state does not allow; else empty."""
    return "" if form in TABLE[state_of(cluster, slot)] else _REFUSALS[form].format(slot)
