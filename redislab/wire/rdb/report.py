"""Redis's log messages about an RDB file (`src/rdb.c` and `redis-check-rdb.c` of 7.0).

On most errors a server logs the problem, runs its checker on the file, which reports to standard
output, and exits. `checker_report` produces the same report.
"""

from redislab.wire.cnumbers import strtoll
from redislab.wire.rdb.faults import ExitMode, RdbError, log_text
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.reader import Progress, RdbReader

_TYPE_NAMES = (
    *("string", "list-linked", "set-hashtable", "zset-v1", "hash-hashtable", "zset-v2"),
    *("module-value", "", "", "hash-zipmap", "list-ziplist", "set-intset", "zset-ziplist"),
    *("hash-ziplist", "quicklist", "stream", "hash-listpack", "zset-listpack", "quicklist-v2"),
)
assert _TYPE_NAMES[Type.LIST_QUICKLIST_2] == "quicklist-v2"

LOADED_WITHOUT_CHECKSUM = "RDB file was saved with checksum disabled: no check performed."
TERMINATING_MESSAGE = "Terminating server after rdb file reading failure."


def fault_lines(error: RdbError, loaded: int = 0) -> list[str]:
    """Return the warnings that a server logs for an RDB error.

    Args:
        error: The error.
        loaded: The bytes loaded at the last progress update (`loading_loaded_bytes`), which happens
            every `loading-process-events-interval-bytes`.
    """
    before = error.log_before.splitlines()
    if error.exit_mode is not ExitMode.CHECKED:
        return [*before, error.reason]
    return [*before, internal_error(error, loaded)]


def internal_error(error: RdbError, loaded: int = 0) -> str:
    """Format an error with its `rdb.c` line number, as Redis logs it."""
    place = f"reading offset {loaded}, function at rdb.c:{error.line}"
    return f"Internal error in RDB {place} -> {error.reason}"


def aux_line(name: bytes, value: bytes, now_s: int) -> str | None:
    """Return the notice that a server logs for an AUX field, or None.

    Args:
        name: The field's name.
        value: The field's value.
        now_s: The current time in seconds since the epoch.
    """
    if name.startswith(b"%"):
        return f"RDB '{log_text(name)}': {log_text(value)}"
    match name.lower():
        case b"redis-ver":
            return f"Loading RDB produced by version {log_text(value)}"
        case b"valkey-ver":
            return f"Loading RDB produced by Valkey version {log_text(value)}"
        case b"ctime":
            return f"RDB age {max(now_s - leading_integer(value), 0)} seconds"
        case b"used-mem":
            megabytes = leading_integer(value) / (1024 * 1024)
            return f"RDB memory usage when created {megabytes:.2f} Mb"
        case b"aof-preamble" if leading_integer(value):
            return "RDB has an AOF tail"
        case b"aof-base" if leading_integer(value):
            return "RDB is base AOF"
    return None


def leading_integer(text: bytes) -> int:
    """Return the integer at the start of a text, or 0 (C's `strtoll`)."""
    return strtoll(text)


def checker_report(
    name: str, reader: RdbReader, error: RdbError | None, expired: int = 0
) -> list[str]:
    """Return the lines that `redis-check-rdb` prints for a file.

    Args:
        name: The file name.
        reader: The reader that read the file up to its end or the error.
        error: The error, or None.
        expired: The number of keys that had already expired.
    """
    progress = reader.progress
    lines = [f"[offset 0] Checking RDB file {name}"]
    lines += [f"[offset {offset}] {message}" for offset, message in progress.messages]
    if error is None:
        checked = "Checksum OK" if not reader.unchecked else LOADED_WITHOUT_CHECKSUM
        lines += [f"[offset {reader.offset}] {checked}"]
        lines += [f"[offset {reader.offset}] \\o/ RDB looks OK! \\o/"]
    else:
        lines += _fault_report(error, progress)
    return [
        *lines,
        f"[info] {progress.keys} keys read",
        f"[info] {progress.expiring} expires",
        f"[info] {expired} already expired",
    ]


def _fault_report(error: RdbError, progress: Progress) -> list[str]:
    """Return the "RDB ERROR DETECTED" lines of the `redis-check-rdb` report."""
    message = error.checker_message or error.reason
    if (
        error.exit_mode is ExitMode.CHECKED
        and error.line
        and not (error.checker_message or error.log_before)
    ):
        message = internal_error(error)
    lines = [
        "--- RDB ERROR DETECTED ---",
        f"[offset {error.offset}] {message}",
        f"[additional info] While doing: {progress.doing}",
    ]
    if progress.key is not None:
        lines.append(f"[additional info] Reading key '{log_text(progress.key)}'")
    kind = progress.kind
    if kind >= 0:
        known = _TYPE_NAMES[kind] if kind < len(_TYPE_NAMES) else "unknown"
        lines.append(f"[additional info] Reading type {kind} ({known})")
    return lines
