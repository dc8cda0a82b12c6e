"""Turn the rows of a table into reads, using its columns for the operation and the count."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import repeat

from redislab.caching.eviction import monitor
from redislab.caching.eviction.streams import REQUESTS_MAX, TraceError, excerpt
from redislab.i18n import join_list, join_sentences, tr, tr_noop

Column = str | int | None
"""A column's name, or its number from 1. None detects it."""

NO_COLUMN = "none"

# Column names, as `simplified` returns them.
OPERATION_NAMES = frozenset({"op", "operation", "optype", "command", "cmd", "method", "verb"})
COUNT_NAMES = frozenset(
    {"count", "opcount", "requests", "numrequests", "repeat", "freq", "frequency"}
)
_KEY_PART_NAMES = frozenset(
    {"query", "querystring", "args", "params", "host", "db", "database", "namespace", "tenant"}
)
# The operations of memcached, CacheLib, HTTP and storage traces. Redis's come from its own table.
_READS = frozenset({"get", "gets", "gat", "gats", "getlease", "read", "r", "lookup", "hit", "miss"})
_WRITES = frozenset(
    {"add", "cas", "replace", "prepend", "setlease", "delete", "remove", "invalidate", "insert"}
    | {"update", "write", "w", "put", "post", "patch", "head", "options", "purge"}
)
_HARMLESS_NAME = re.compile(r"t|ts|date|ttl|.*(time|timestamp|size|bytes)")
_REQUEST_LINE = re.compile(r"[A-Z]+ \S+ HTTP/\d")
_COLUMNS_LISTED = 8


@dataclass(frozen=True)
class Columns:
    """The user's choice of columns. The last two may be `NO_COLUMN`.

    Attributes:
        key: The column with the keys. Several may be joined, as in "path+query".
        operation: The column that says whether a row is a read. "is_write=0" or "op=get,peek" also
            says which values are reads.
        count: The column that says how many requests a row stands for.
    """

    key: Column = None
    operation: Column = None
    count: Column = None


def simplified(name: str) -> str:
    """Return a name in lowercase, without punctuation."""
    return re.sub(r"[\s_#-]", "", name.casefold())


def find_column(row: Sequence[str], column: str | int, line: int, *, is_header: bool) -> list[int]:
    """Return the indexes that a name or a number matches; raise TraceError if there is none."""
    if isinstance(column, int) or column.isdecimal():
        matches = [at for at in range(len(row)) if at + 1 == int(column)]
    else:
        matches = [at for at, cell in enumerate(row) if simplified(cell) == simplified(column)]
        matches *= is_header
    if not matches:
        cause = tr_noop("there is no column {column}; it has {columns}")
        raise TraceError(cause, line, column=excerpt(str(column)), columns=listed(row))
    return matches


def listed(row: Sequence[str]) -> str:
    """Return a row's first cells with their numbers, for a message."""
    return ", ".join(f"{at} {excerpt(cell)}" for at, cell in enumerate(row[:_COLUMNS_LISTED], 1))


class RowReader:
    """Finds the operation and count columns, and says in `notes` what it does with them.

    Args:
        header: The column names, or nothing.
        sample: The first rows.
        keys: The indexes of the key's columns.
        chosen: The user's choice.
        notes: The list to which sentences for the user are added.
    """

    def __init__(
        self,
        header: Sequence[str],
        sample: Sequence[Sequence[str]],
        keys: Sequence[int],
        chosen: Columns,
        notes: list[str],
    ) -> None:
        self._header, self._notes = header, notes
        self._first = header or (sample[0] if sample else ())
        self._sample = [row for row in sample if len(row) >= len(self._first)]
        self._others = [at for at in range(len(self._first)) if at not in keys]
        self._is_read: Callable[[str], bool | None] = _is_read
        operation = chosen.operation
        if isinstance(operation, str) and "=" in operation:
            operation, _, values = operation.partition("=")
            reads = {value.strip().casefold() for value in values.split(",")}
            self._is_read = lambda cell: cell.strip().casefold() in reads
        self._operation = self._find_operation(operation)
        self._count = self._find(chosen.count, COUNT_NAMES)
        if self._count is not None:
            notes.append(
                tr(
                    "Repeated each row as often as column {column} says. If a row sums up requests "
                    "that weren't consecutive, the hit rates are too high. --count-column none "
                    "counts each row once.",
                    column=self._name(self._count),
                )
            )
        if chosen.key is None and (part := self._find(None, _KEY_PART_NAMES)) is not None:
            both = "+".join(excerpt(header[at])[1:-1] for at in (keys[0], part))
            notes.append(
                tr(
                    "Ignored column {column}. If it is part of the key, use --column {both}.",
                    column=self._name(part),
                    both=both,
                )
            )
        if self._sample and all(_REQUEST_LINE.match(row[keys[0]]) for row in self._sample):
            notes.append(
                tr(
                    "The keys are whole HTTP request lines, so every method counts. Put the method "
                    "into a column of its own (--op-column)."
                )
            )
        self._note_unused_columns(chosen)

    def _note_unused_columns(self, chosen: Columns) -> None:
        unused = [
            self._name(at)
            for at in self._others
            if at not in (self._operation, self._count)
            and not (self._header and _HARMLESS_NAME.fullmatch(simplified(self._header[at])))
        ]
        lacks_operation = self._operation is None and chosen.operation is None
        lacks_count = self._count is None and chosen.count is None
        if not unused or not (lacks_operation or lacks_count):
            return
        if not lacks_count:
            rule = tr("Each row counts as a read (--op-column).")
        elif not lacks_operation:
            rule = tr("Each row counts as one request (--count-column).")
        else:
            rule = tr(
                "Each row counts as a read (--op-column) and as one request (--count-column)."
            )
        names = unused[:_COLUMNS_LISTED] + ["..."] * (len(unused) > _COLUMNS_LISTED)
        columns = tr("Unused columns: {columns}.", columns=join_list(names, conjunction=False))
        self._notes.append(join_sentences([columns, rule]))

    def keys(self, rows: Iterable[tuple[int, Sequence[str], Sequence[str]]]) -> Iterator[str]:
        """Yield a key for each read, given each row's line number, cells and keys."""
        operation, count = self._operation, self._count
        skipped: Counter[str] = Counter()
        unknown: Counter[str] = Counter()
        for line, row, keys in rows:
            if operation is not None and not (is_read := self._is_read(row[operation])):
                (unknown if is_read is None else skipped)[row[operation].strip()[:40].upper()] += 1
            elif count is None:
                yield from keys
            else:
                for each in repeat(keys, self._parse_count(row[count], line)):
                    yield from each
        if operation is not None and (skipped or unknown):
            self._note_skipped_rows(operation, skipped, unknown)

    def _note_skipped_rows(self, column: int, skipped: Counter[str], unknown: Counter[str]) -> None:
        notes = self._notes
        if counts := monitor.tally(skipped):
            notes.append(tr("Skipped rows that aren't reads: {counts}.", counts=counts))
        if counts := monitor.tally(unknown):
            notes.append(
                tr("Skipped rows that are unknown, and may be reads: {counts}.", counts=counts)
            )
        notes.append(
            tr(
                "The operation is in column {column}. --op-column none counts every row.",
                column=self._name(column),
            )
        )

    def _find(self, column: Column, names: frozenset[str]) -> int | None:
        if column is None:
            named = (at for at in self._others if self._header)
            return next((at for at in named if simplified(self._header[at]) in names), None)
        if str(column).casefold() == NO_COLUMN:
            return None
        return find_column(self._first, column, 1, is_header=bool(self._header))[0]

    def _find_operation(self, column: Column) -> int | None:
        named = self._find(column, OPERATION_NAMES)
        if column is not None:
            return named
        known = {
            at: sum(_is_read(row[at]) is not None for row in self._sample) for at in self._others
        }
        if named is not None and known[named]:
            return named
        reading = (at for at in known if any(_is_read(row[at]) for row in self._sample))
        found = next((at for at in reading if known[at] > 0.9 * len(self._sample)), None)
        if found is None and named is not None and self._sample:
            self._notes.append(
                tr(
                    "Counted every row, because the operations in column {column} are unknown. "
                    "Name the reads, as in --op-column op=0.",
                    column=self._name(named),
                )
            )
        return found

    def _parse_count(self, cell: str, line: int) -> int:
        digits = cell.strip().removesuffix(".0")
        if not digits.isdecimal():
            cause = tr_noop(
                "the count {count} is not a whole number. --count-column none counts each row once"
            )
            raise TraceError(cause, line, count=excerpt(cell))
        if float(digits) > REQUESTS_MAX:
            cause = tr_noop("the count exceeds the limit of {limit:,} requests")
            raise TraceError(cause, line, limit=REQUESTS_MAX)
        return int(float(digits))

    def _name(self, index: int) -> str:
        return excerpt(self._header[index]) if self._header else str(index + 1)


@lru_cache(maxsize=1024)
def _is_read(operation: str) -> bool | None:
    """Return whether an operation reads a value, or None if it is unknown."""
    word = simplified(operation)
    if word in _READS or word in _WRITES:
        return word in _READS
    return monitor.is_read(operation.strip())
