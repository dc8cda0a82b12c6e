"""Hash slots: map keys to slots, work with slot bitmaps, and assign slots to nodes.

A key's slot is the CRC16 of the key, or of its hash tag (the text in the first pair of braces),
modulo 16,384. Follows `keyHashSlot`, `clusterAddSlot` and `clusterDelSlot` in `src/cluster.c` of
Redis 7.0.
"""

from binascii import crc_hqx
from collections.abc import Iterator
from functools import lru_cache
from itertools import compress, count

from redislab.cluster.model import Cluster, Member
from redislab.wire.bus import SLOTS, Flag

ALL_SLOTS_MASK = (1 << SLOTS) - 1
_LAST_SLOT = SLOTS - 1  # all bits set
_OPEN_BRACE = ord("{")  # searching for an int is ten times faster than for bytes
_SPARSE_BITMAP_MAX_SLOTS = 256
_BINARY_DIGIT_TO_BYTE = bytes.maketrans(b"01", b"\0\1")


def key_slot(key: bytes) -> int:
    """Return a key's slot, 0 to 16383. `{user7}.name` and `{user7}.age` share a slot."""
    if _OPEN_BRACE in key:
        tag, is_closed, _ = key.partition(b"{")[2].partition(b"}")
        if tag and is_closed:
            key = tag
    return crc_hqx(key, 0) & _LAST_SLOT


def iter_slots(slots: int) -> Iterator[int]:
    """Yield the slot numbers of a bitmap in ascending order."""
    if (
        slots.bit_count() > _SPARSE_BITMAP_MAX_SLOTS
    ):  # each step of the loop below is linear in the bitmap size
        yield from compress(count(), f"{slots:b}".encode()[::-1].translate(_BINARY_DIGIT_TO_BYTE))
        return
    descending = []
    while slots:
        descending.append(slots.bit_length() - 1)
        slots ^= 1 << descending[-1]
    yield from reversed(descending)


@lru_cache(maxsize=64)
def ranges(slots: int) -> tuple[tuple[int, int], ...]:
    """Return the slots of a bitmap as inclusive (first, last) ranges.

    Cached, because every cluster change needs the ranges and they rarely change.
    """
    edges = iter_slots(slots ^ slots << 1)  # the start of each range, and the slot after its end
    return tuple((first, end - 1) for first, end in zip(edges, edges, strict=True))


def lowest(slots: int) -> int:
    """Return the lowest slot of a non-empty bitmap."""
    return (slots & -slots).bit_length() - 1


def assign(cluster: Cluster, member: Member | None, slot_mask: int) -> None:
    """Assign slots to a member, or unassign them if it is None, whatever their current owner."""
    for each in cluster.members.values():
        if shared := each.slots & slot_mask:
            each.slots ^= shared
    if member is not None and slot_mask:
        if not member.slots and any(each.replicas for each in cluster.members.values()):
            # If other masters have replicas, a master with its first slots may receive one too.
            member.flags |= Flag.MIGRATE_TO
        member.slots |= slot_mask
    for first, last in ranges(slot_mask):
        cluster.owners[first : last + 1] = [member] * (last + 1 - first)


def close_all(cluster: Cluster) -> None:
    """Clear all migrating and importing states."""
    cluster.migrating.clear()
    cluster.importing.clear()
