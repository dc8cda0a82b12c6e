"""Slots: which one a key belongs to, and who serves which.

A key's slot is the CRC16 of the key, or of what stands between its first pair of braces, modulo
16,384. Follows `keyHashSlot`, `clusterAddSlot` and `clusterDelSlot` in `src/cluster.c` of Redis
7.0.
"""

from __future__ import annotations

from binascii import crc_hqx
from collections.abc import Iterator
from functools import lru_cache
from itertools import compress, count

from redislab.cluster.model import Cluster, Member
from redislab.wire.bus import SLOTS, Flag

ALL = (1 << SLOTS) - 1
_LAST_SLOT = SLOTS - 1  # all bits set
_OPENS = ord("{")  # a number is found ten times sooner than bytes
_FEW = 256
_BITS = bytes.maketrans(b"01", b"\0\1")


def key_slot(key: bytes) -> int:
    """The slot of a key, 0 to 16383. `{user7}.name` and `{user7}.age` have the same."""
    if _OPENS in key:
        tag, is_closed, _ = key.partition(b"{")[2].partition(b"}")
        if tag and is_closed:
            key = tag
    return crc_hqx(key, 0) & _LAST_SLOT


def numbers(slots: int) -> Iterator[int]:
    """The slots of a set, in ascending order."""
    if slots.bit_count() > _FEW:  # each step below costs as much as the whole set is long
        yield from compress(count(), f"{slots:b}".encode()[::-1].translate(_BITS))
        return
    falling = []
    while slots:
        falling.append(slots.bit_length() - 1)
        slots ^= 1 << falling[-1]
    yield from reversed(falling)


@lru_cache(maxsize=64)
def ranges(slots: int) -> tuple[tuple[int, int], ...]:
    """The slots of a set as ranges, first and last slot each.

    They are asked for with every change of the cluster, and change seldom themselves.
    """
    edges = numbers(slots ^ slots << 1)  # where a range begins, and the slot behind its last
    return tuple((first, end - 1) for first, end in zip(edges, edges, strict=True))


def lowest(slots: int) -> int:
    """The first slot of a set that is not empty."""
    return (slots & -slots).bit_length() - 1


def give(cluster: Cluster, member: Member | None, some: int) -> None:
    """Let a member serve a set of slots, or nobody, whoever has served them so far."""
    for each in cluster.members.values():
        if shared := each.slots & some:
            each.slots ^= shared
    if member is not None and some:
        if not member.slots and any(each.replicas for each in cluster.members.values()):
            # Where others have replicas, a master with its first slots may be given one.
            member.flags |= Flag.MIGRATE_TO
        member.slots |= some
    for first, last in ranges(some):
        cluster.owners[first : last + 1] = [member] * (last + 1 - first)


def close_all(cluster: Cluster) -> None:
    """No slot is on its way any more."""
    cluster.migrating.clear()
    cluster.importing.clear()
