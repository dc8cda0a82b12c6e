"""The types of value a key can hold, and the encoding Redis would give each.

| type | here | `OBJECT ENCODING` |
| --- | --- | --- |
| string | `bytes`; `bytearray` once changed in place (APPEND, SETRANGE) | int, embstr, raw |
| list | `ListValue` | quicklist |
| set | `SetValue` | intset, hashtable |
| hash | `HashValue` | listpack, hashtable |
| sorted set | `SortedSetValue` | listpack, skiplist |
| stream | fakeredis' stream, behind `fake.py` | stream |

Redis picks a compact encoding for a small value and converts it, for good, when the value outgrows
a limit of the configuration (`t_hash.c`, `t_set.c`, `t_zset.c`, `object.c` of Redis 7.0). The
values here use one representation each, and remember whether the conversion has happened.

A collection also keeps its `weight`: the bytes that its elements take in Redis, in its present
encoding (`sizes.py`). Code that adds or removes an element adjusts it, or sets it to
`UNKNOWN_WEIGHT` to have it computed again when it is next needed (`footprint.py`).

A collection's iteration order depends only on the operations applied to it, never on Python's hash
randomization, because a simulation must be reproducible across processes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

from sortedcontainers import SortedList

from redislab.engine.sizes import (
    element_bytes,
    integer_width,
    packed_bytes,
    score_bytes,
    string_bytes,
)

INT64_MIN = -(2**63)
INT64_MAX = 2**63 - 1
EMBSTR_MAX = 44  # bytes: OBJ_ENCODING_EMBSTR_SIZE_LIMIT
UNKNOWN_WEIGHT = -(2**59)  # stays negative whatever is added to it


@dataclass(slots=True)
class EncodingLimits:
    """The configuration directives that decide when a compact encoding is given up.

    Counts are of elements, the others bytes; names as in redis.conf.
    """

    hash_max_listpack_entries: int = 512
    hash_max_listpack_value: int = 64
    set_max_intset_entries: int = 512
    zset_max_listpack_entries: int = 128
    zset_max_listpack_value: int = 64
    list_max_listpack_size: int = -2
    hll_sparse_max_bytes: int = 3000
    stream_node_max_bytes: int = 4096
    stream_node_max_entries: int = 100


class ListValue(deque[bytes]):
    """A list; pushing and popping at either end take constant time."""

    __slots__ = ("weight",)

    def __init__(self, elements: Iterable[bytes] = ()) -> None:
        self.weight = UNKNOWN_WEIGHT
        if elements:
            self.extend(elements)

    def weights(self) -> Iterator[int]:
        """The weight of each element."""
        return map(element_bytes, self)


class HashValue(dict[bytes, bytes]):
    """A hash. `packed` until it outgrows a listpack."""

    __slots__ = ("packed", "weight")

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.packed = True
        self.weight = UNKNOWN_WEIGHT

    def weights(self) -> Iterator[int]:
        """The weight of each field with its value."""
        size = packed_bytes if self.packed else string_bytes
        return (size(field) + size(value) for field, value in self.items())

    def put(self, field: bytes, value: bytes) -> None:
        """Set a field. Call `fit` afterward."""
        if self.weight >= 0:
            size = packed_bytes if self.packed else string_bytes
            before = self.get(field)
            self.weight += size(value) + (size(field) if before is None else -size(before))
        self[field] = value

    def discard(self, field: bytes) -> bool:
        """Remove a field; return whether it was there."""
        value = self.pop(field, None)
        if value is None:
            return False
        size = packed_bytes if self.packed else string_bytes
        self.weight -= size(field) + size(value)
        return True

    def fit(self, limits: EncodingLimits, *texts: bytes) -> None:
        """Give up the listpack if the number of fields or one of these texts is too large."""
        if self.packed and (
            len(self) > limits.hash_max_listpack_entries
            or max(map(len, texts), default=0) > limits.hash_max_listpack_value
        ):
            self.packed, self.weight = False, UNKNOWN_WEIGHT


class SetValue:
    """A set that supports choosing a random member in constant time.

    The members are in a list, and a dictionary holds their indexes; removing one moves the last
    member into its place. Iteration follows that order, except that an intset is sorted by value as
    in Redis. The weight of an intset is the width of one member.
    """

    __slots__ = ("indexes", "integers", "members", "weight")

    def __init__(self) -> None:
        self.members: list[bytes] = []
        self.indexes: dict[bytes, int] = {}
        self.integers = True  # an intset, in Redis
        self.weight = UNKNOWN_WEIGHT

    def __len__(self) -> int:
        return len(self.members)

    def __contains__(self, member: object) -> bool:
        return member in self.indexes

    def __iter__(self) -> Iterator[bytes]:
        return iter(sorted(self.members, key=int) if self.integers else self.members)

    def weights(self) -> Iterator[int]:
        """The weight of each member."""
        return map(integer_width if self.integers else string_bytes, self.members)

    def add(self, member: bytes, limits: EncodingLimits) -> bool:
        """Add a member; return whether it was new."""
        indexes = self.indexes
        if member in indexes:
            return False
        indexes[member] = len(self.members)
        self.members.append(member)
        if not self.integers:
            self.weight += string_bytes(member)
        elif len(self.members) > limits.set_max_intset_entries or not is_integer(member):
            self.integers, self.weight = False, UNKNOWN_WEIGHT
        elif self.weight >= 0:
            self.weight = max(self.weight, integer_width(member))
        return True

    def discard(self, member: bytes) -> bool:
        """Remove a member; return whether it was there."""
        index = self.indexes.pop(member, None)
        if index is None:
            return False
        if not self.integers:
            self.weight -= string_bytes(member)
        last = self.members.pop()
        if index < len(self.members):
            self.members[index] = last
            self.indexes[last] = index
        return True

    def choose(self, random: Random) -> bytes:
        """A random member of a set that is not empty."""
        return self.members[int(random.random() * len(self.members))]

    def copy(self) -> SetValue:
        """Return an independent copy of the set."""
        twin = SetValue()
        twin.members = self.members.copy()
        twin.indexes = self.indexes.copy()
        twin.integers, twin.weight = self.integers, self.weight
        return twin


class SortedSetValue:
    """A sorted set: a dictionary from member to score, and the pairs in order.

    Equal scores, including 0 and -0, are ordered by member. No score is NaN. If `order` is unset,
    as it is for a small set loaded from RDB, it is built on first access.
    """

    __slots__ = ("order", "packed", "scores", "weight")

    def __init__(self) -> None:
        self.scores: dict[bytes, float] = {}
        self.order: SortedList = SortedList()  # of (score, member)
        self.packed = True
        self.weight = UNKNOWN_WEIGHT

    if not TYPE_CHECKING:  # hidden from type checkers, so that they still catch misspelled names

        def __getattr__(self, name: str) -> Any:
            if name != "order":
                raise AttributeError(name)
            self.order = SortedList(zip(self.scores.values(), self.scores, strict=True))
            return self.order

    def __len__(self) -> int:
        return len(self.scores)

    def __contains__(self, member: object) -> bool:
        return member in self.scores

    def __iter__(self) -> Iterator[bytes]:
        return (member for _, member in self.order)

    def weights(self) -> Iterator[int]:
        """The weight of each member with its score."""
        return map(self._weight_of, self.scores, self.scores.values(), strict=True)

    def _weight_of(self, member: bytes, score: float) -> int:
        return packed_bytes(member) + score_bytes(score) if self.packed else string_bytes(member)

    def unpack(self) -> None:
        """Switch the encoding from listpack to skiplist."""
        if self.packed:
            self.packed, self.weight = False, UNKNOWN_WEIGHT

    def put(self, member: bytes, score: float, limits: EncodingLimits) -> bool:
        """Set a member's score; return whether the member was new."""
        scores, order = self.scores, self.order
        before = scores.get(member)
        if (
            before is None
            and self.packed
            and (
                len(scores) >= limits.zset_max_listpack_entries
                or len(member) > limits.zset_max_listpack_value
            )
        ):
            self.unpack()
        if not score and self.packed:
            score = 0.0  # a listpack holds -0 as the integer 0
        if before is not None:
            if before == score:
                return False
            order.remove((before, member))
            if self.packed:
                self.weight += score_bytes(score) - score_bytes(before)
        elif self.weight >= 0:
            self.weight += self._weight_of(member, score)
        scores[member] = score
        order.add((score, member))
        return before is None

    def discard(self, member: bytes) -> bool:
        """Remove a member; return whether it was there."""
        order = self.order
        score = self.scores.pop(member, None)
        if score is None:
            return False
        order.remove((score, member))
        self.weight -= self._weight_of(member, score)
        return True

    def forget(self, member: bytes) -> None:
        """Remove a member from `scores` only; the caller removes it from `order`."""
        score = self.scores.pop(member)
        self.weight -= self._weight_of(member, score) if self.packed else string_bytes(member)

    def copy(self) -> SortedSetValue:
        """Return an independent copy of the sorted set."""
        twin = SortedSetValue()
        twin.scores = self.scores.copy()
        twin.order = self.order.copy()
        twin.packed, twin.weight = self.packed, self.weight
        return twin


type_names: dict[type, bytes] = {
    bytes: b"string",
    bytearray: b"string",
    ListValue: b"list",
    SetValue: b"set",
    HashValue: b"hash",
    SortedSetValue: b"zset",
}


def is_integer(text: bytes) -> bool:
    """Whether Redis could hold this text as a 64-bit integer: canonical digits, in range."""
    if not 0 < len(text) <= 20:
        return False
    try:
        number = int(text)
    except ValueError:
        return False
    return b"%d" % number == text and INT64_MIN <= number <= INT64_MAX


def encoding_of(value: Any) -> bytes:
    """The answer of `OBJECT ENCODING` for a value."""
    kind = type(value)
    if kind is bytes:
        if is_integer(value):
            return b"int"
        return b"embstr" if len(value) <= EMBSTR_MAX else b"raw"
    if kind is bytearray:
        return b"raw"
    if kind is ListValue:
        return b"quicklist"
    if kind is HashValue:
        return b"listpack" if value.packed else b"hashtable"
    if kind is SetValue:
        return b"intset" if value.integers else b"hashtable"
    if kind is SortedSetValue:
        return b"listpack" if value.packed else b"skiplist"
    return b"stream"
