"""The state machine of a hash slot during migration between masters.

Each master has its own state for a slot, which CLUSTER SETSLOT changes. In a migration, the target
goes from `ELSEWHERE` through `IMPORTING` to `OWNED`, and the source from `OWNED` through
`MIGRATING` to `ELSEWHERE`. No other node learns of the two intermediate states, not even their
replicas. The book draws its diagram from `TRANSITIONS`. Follows SETSLOT in `clusterCommand`,
`src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING

from redislab.i18n import (
    tr_noop,
)

if TYPE_CHECKING:
    from redislab.cluster.model import Cluster


class SlotState(Enum):
    """The state of a slot on one master."""

    ELSEWHERE = "elsewhere"
    IMPORTING = "importing"
    OWNED = "owned"
    MIGRATING = "migrating"


class SetSlot(Enum):
    """The forms of CLUSTER SETSLOT."""

    IMPORTING = "IMPORTING"
    MIGRATING = "MIGRATING"
    STABLE = "STABLE"
    NODE_MYSELF = tr_noop("NODE itself")
    NODE_OTHER = tr_noop("NODE another")


TRANSITIONS: dict[SlotState, dict[SetSlot, SlotState]] = {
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
"""The next state for each form of SETSLOT; a form that is not listed is rejected.

NODE neither takes a slot from its owner nor ends its migration while the owner has keys in it.
"""

CLIENT_BEHAVIOR = {
    SlotState.ELSEWHERE: tr_noop("answers MOVED"),
    SlotState.IMPORTING: tr_noop("serves keys only after ASKING"),
    SlotState.OWNED: tr_noop("serves every key"),
    SlotState.MIGRATING: tr_noop("answers ASK for missing keys"),
}
"""A description of how clients are served in each state; `routing.py` implements it."""

_SETSLOT_ERRORS = {
    SetSlot.MIGRATING: "ERR I'm not the owner of hash slot {}",
    SetSlot.IMPORTING: "ERR I'm already the owner of hash slot {}",
}


def state_of(cluster: Cluster, slot: int) -> SlotState:
    """Return the state of a slot on this node."""
    if cluster.owners[slot] is cluster.myself:
        return SlotState.MIGRATING if slot in cluster.migrating else SlotState.OWNED
    return SlotState.IMPORTING if slot in cluster.importing else SlotState.ELSEWHERE


def setslot_error(cluster: Cluster, slot: int, form: SetSlot) -> str:
    """Return the error if the slot's state does not allow this SETSLOT form, else ""."""
    return (
        "" if form in TRANSITIONS[state_of(cluster, slot)] else _SETSLOT_ERRORS[form].format(slot)
    )
