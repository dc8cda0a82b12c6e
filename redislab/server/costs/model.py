"""Estimate the time that Redis takes for a command, from the elements that it handles.

A cost is a number of elements times a measured rate. The rate depends on the size of the collection
or keyspace, because a large one does not fit into the CPU's caches.

The model leaves out the size of an element, rehashing, the Lua interpreter and the geo searches. A
search in a list always costs a full pass. Streams and compact encodings are charged as lists.
Beyond the measured sizes (500,000 elements, or a string of 5 MB) the last rate applies, which
underestimates real Redis.
"""

import math
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from redislab.engine.memory import free_effort
from redislab.engine.values import HashValue, SetValue, SortedSetValue
from redislab.server.costs.rates import NANOSECONDS, SIZES

LAZYFREE_THRESHOLD = 64
"""A value with at most this many allocations is freed at once, even by UNLINK."""
_STRING_BYTES_PER_ELEMENT = 10  # as in the calibration
_DEFAULT_SCAN_COUNT = 10

_SCANS = frozenset({"scan", "hscan", "sscan", "zscan"})
_LIST_SEARCHES = frozenset({"lpos", "lrem", "linsert"})
_UNIONS = frozenset(
    {"sunion", "sunionstore", "sdiff", "sdiffstore", "zunion", "zunionstore", "zdiff", "zdiffstore"}
)
_INTERSECTIONS = frozenset(
    {"sinter", "sinterstore", "sintercard", "zinter", "zinterstore", "zintercard"}
)


@dataclass(frozen=True, slots=True)
class Operand:
    """A key's value as a command found it.

    Attributes:
        key: The key.
        value: The value itself, which the command may have changed since.
        kind: Which rates apply: "string", "hash", "set", "zset" or "list".
        size: Its number of elements; for a string, its length in the calibration's units.
        is_read: Whether the command reads the value, rather than only replacing it.
    """

    key: bytes
    value: Any
    kind: str
    size: float
    is_read: bool = True

    @classmethod
    def of(cls, key: bytes, value: Any, *, is_read: bool = True) -> Operand:
        """Describe a value as it is now."""
        if isinstance(value, bytes | bytearray):
            return cls(key, value, "string", len(value) / _STRING_BYTES_PER_ELEMENT, is_read)
        kind = "list"
        if isinstance(value, HashValue) and not value.packed:
            kind = "hash"
        elif isinstance(value, SortedSetValue) and not value.packed:
            kind = "zset"
        elif isinstance(value, SetValue) and not value.integers:
            kind = "set"
        return cls(key, value, kind, len(value), is_read)


def rate_seconds(work: str, size: float) -> float:
    """Return the cost of one element among `size`, interpolated between the measured sizes."""
    rates, above = NANOSECONDS[work], bisect_right(SIZES, size)
    if above in {0, len(SIZES)}:
        return rates[max(above - 1, 0)] * 1e-9
    share = math.log(size / SIZES[above - 1]) / math.log(SIZES[above] / SIZES[above - 1])
    return (rates[above - 1] + share * (rates[above] - rates[above - 1])) * 1e-9


@dataclass(frozen=True, slots=True)
class CostModel:
    """The costs of commands, in seconds.

    Attributes:
        scale: The number of real elements or keys that each simulated one stands for.
    """

    scale: float

    def seconds(self, work: str, count: float, size: float) -> float:
        """Return the cost of some work on `count` of `size` elements."""
        return count * self.scale * rate_seconds(work, size * self.scale)

    def lookup_seconds(self, count: int, keys: int) -> float:
        """Return the cost of finding a command's `count` keys; one key stays one at any scale."""
        return (1 + max(count - 1, 0) * self.scale) * rate_seconds("lookup", keys * self.scale)

    def free_seconds(self, operand: Operand, *, lazily: bool) -> float:
        """Return what freeing a whole value costs the main thread."""
        if operand.kind == "string":
            return 0.0
        effort = free_effort(operand.value)
        if effort <= 1 or (lazily and effort * self.scale > LAZYFREE_THRESHOLD):
            return 0.0
        return self.seconds(f"{operand.kind}_free", len(operand.value), operand.size)

    def read_seconds(
        self, name: str, args: Sequence[bytes], operands: Sequence[Operand], keys: int, reply: bytes
    ) -> float:
        """Return the cost of the elements that a command has visited or returned.

        Args:
            name: The command's name in lowercase.
            args: The request.
            operands: The values of its keys that existed before it ran.
            keys: The number of keys in the database.
            reply: The encoded reply.
        """
        if name == "keys":
            matched = _array_length(reply)
            skipped = self.seconds("keys_skip", keys - matched, keys)
            return skipped + self.seconds("keys_return", matched, keys)
        if name == "scan":
            return self.seconds("scan", min(_scan_count(args[2:]), keys), keys)
        sources = [each for each in operands if each.is_read]
        if not sources:
            return 0.0
        first = sources[0]
        if first.kind == "string":
            return _string_seconds(name, sources, reply)
        if name in _SCANS and first.kind != "list":
            count = min(_scan_count(args[3:]), first.size)
            return self.seconds(f"{first.kind}_scan", count, first.size)
        if name in _UNIONS or name in _INTERSECTIONS:
            sizes = [each.size for each in sources]
            count = sum(sizes) if name in _UNIONS else min(sizes)
            return self.seconds("zset_combine" if name[0] == "z" else "set_combine", count, count)
        if name in _LIST_SEARCHES:
            return self.seconds("list_search", first.size, first.size)
        if name in {"sort", "sort_ro"}:
            return self.seconds("sort", first.size, first.size)
        if name in {"copy", "dump"}:
            # A copy's table has its final size from the start, but a skip list must be searched.
            work = "write" if name == "copy" and first.kind == "zset" else "read"
            return self.seconds(f"{first.kind}_{work}", first.size, first.size)
        # The rate of a hash is for a field and its value.
        returned = reply.count(b"\r\n$") / (2 if isinstance(first.value, HashValue) else 1)
        return self.seconds(f"{first.kind}_read", min(returned, first.size), first.size)

    def change_seconds(self, before: Operand | None, after: Operand, arguments: int) -> float:
        """Return the cost of adding, updating or removing elements of a collection.

        Args:
            before: The collection as the command found it; None if the command created it.
            after: The collection as the command left it.
            arguments: The number of arguments after the key.
        """
        if after.kind == "string":
            return 0.0
        size = before.size if before is not None else 0
        named = arguments // (2 if isinstance(after.value, HashValue | SortedSetValue) else 1)
        written = self.seconds(f"{after.kind}_write", named, max(size, after.size))
        return written + self.seconds(f"{after.kind}_free", max(size - after.size, 0), size)


def _string_seconds(name: str, sources: Sequence[Operand], reply: bytes) -> float:
    """Return the cost of counting or copying the bytes of strings, which are not scaled."""
    if name in {"bitcount", "bitop"}:
        size = sum(each.size for each in sources)
        return size * rate_seconds("string_count", size)
    size = len(reply) / _STRING_BYTES_PER_ELEMENT
    return size * rate_seconds("string_read", size)


def _array_length(reply: bytes) -> int:
    return int(reply[1 : reply.index(b"\r")])


def _scan_count(options: Sequence[bytes]) -> int:
    """Return the COUNT among the options of a scan."""
    count = _DEFAULT_SCAN_COUNT
    for name, value in zip(options[::2], options[1::2], strict=False):
        if name.lower() == b"count":
            count = int(value)
    return count
