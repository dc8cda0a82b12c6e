"""RDB errors, with the messages of Redis 7.0 (`src/rdb.c`).

`RdbError` is the base of all errors that this package raises to callers. A `Fault` is a message as
Redis logs it, with the `rdb.c` line number that both Redis and our nodes log. `report.py` builds
the full log output.
"""

from enum import Enum
from typing import NamedTuple


class Fault(NamedTuple):
    """An error message, and the line of `rdb.c` in Redis 7.0.15 that logs it."""

    line: int
    reason: str


class ExitMode(Enum):
    """The way a server exits when it finds this kind of error in its RDB file."""

    CHECKED = "it checks the file once more, reports, and exits"
    REFUSED = "loading fails with 'Invalid argument', and it exits"
    EXITS = "it exits at once"


class RdbError(Exception):
    """The data is not RDB, or is corrupt.

    Attributes:
        reason: Redis's error message.
        line: The line of `rdb.c`, or 0 if Redis logs none.
        at: The error's position in the current buffer, or -1 for the parser's current position.
        offset: The number of bytes read before the error; -1 until the reader sets it.
        exit_mode: The way a server exits on this error.
        log_before: Text that Redis logs before the reason.
        checker_message: The message of `redis-check-rdb`, if it differs from the reason.
        truncated: Whether the data ended too early, so the rest may still arrive.
    """

    def __init__(
        self,
        fault: Fault,
        *,
        at: int = -1,
        exit_mode: ExitMode = ExitMode.CHECKED,
        log_before: str = "",
        checker_message: str = "",
        truncated: bool = False,
    ) -> None:
        super().__init__(fault.reason)
        self.line, self.reason = fault
        self.at = at
        self.offset = -1
        self.exit_mode = exit_mode
        self.log_before = log_before
        self.checker_message = checker_message
        self.truncated = truncated

    def __str__(self) -> str:
        return self.reason if self.offset < 0 else f"{self.reason} (offset {self.offset})"


class UnsupportedError(RdbError):
    """Valid data from a server newer than 7.0 that this server cannot represent.

    Attributes:
        detail: A clause that describes the unsupported data.
    """

    def __init__(self, detail: str, key: bytes | None = None) -> None:
        subject = "this file" if key is None else f"key '{log_text(key)}'"
        super().__init__(Fault(0, f"Can't load {subject}: {detail}"), exit_mode=ExitMode.EXITS)
        self.detail = detail


UNEXPECTED_END = Fault(3249, "Unexpected EOF reading RDB file")
_SHORT_READ_MESSAGE = "Short read or OOM loading DB. Unrecoverable error, aborting now."


def truncated_data() -> RdbError:
    """The error for data that ends in the middle of an item."""
    return RdbError(UNEXPECTED_END, log_before=_SHORT_READ_MESSAGE, truncated=True)


def unreadable(at: int = -1) -> RdbError:
    """The error for invalid data that Redis reports only as a short read."""
    return RdbError(UNEXPECTED_END, at=at, log_before=_SHORT_READ_MESSAGE)


def no_signature() -> RdbError:
    """The error for a file that does not start with the RDB signature."""
    reason = "Wrong signature trying to load DB from file"
    return RdbError(Fault(0, reason), exit_mode=ExitMode.REFUSED)


def unknown_version(version: int) -> RdbError:
    """The error for an unsupported RDB version."""
    reason = f"Can't handle RDB format version {version}"
    return RdbError(Fault(0, reason), exit_mode=ExitMode.REFUSED)


def unknown_type(number: int) -> RdbError:
    """The error for a byte that is neither a value type nor an opcode."""
    fault = Fault(2681, f"Unknown RDB encoding type {number}")
    return RdbError(fault, checker_message=f"Invalid object type: {number}")


def unknown_length(at: int) -> RdbError:
    """The error for an invalid first byte of a length."""
    return RdbError(Fault(236, "Unknown length encoding 2 in rdbLoadLen()"), at=at)


def unknown_string(number: int, at: int) -> RdbError:
    """The error for an unknown string encoding."""
    return RdbError(Fault(529, f"Unknown RDB string encoding type {number}"), at=at)


def wrong_checksum(computed: int, found: int) -> RdbError:
    """The error for a checksum mismatch."""
    before = f"Wrong RDB checksum expected: ({computed:x}) but got ({found:x}). Aborting now."
    return RdbError(
        Fault(3225, "RDB CRC error"), log_before=before, checker_message="RDB CRC error"
    )


def unknown_database(databases: int) -> RdbError:
    """The error for a database number that the server does not have."""
    reason = (
        "FATAL: Data file was created with a Redis server configured to handle more than "
        f"{databases} databases. Exiting"
    )
    return RdbError(Fault(0, reason), exit_mode=ExitMode.EXITS)


def duplicated_key(key: bytes, database: int) -> RdbError:
    """The error for a key that occurs twice."""
    reason = f"RDB has duplicated key '{log_text(key)}' in DB {database}"
    return RdbError(Fault(0, reason), exit_mode=ExitMode.EXITS)


def module_value(module: int) -> RdbError:
    """The error for a module value; modules are not supported."""
    reason = (
        "The RDB file contains module data I can't load: no matching module type "
        f"'{module_name(module)}'"
    )
    return RdbError(Fault(2636, reason))


def module_aux(module: int) -> RdbError:
    """The error for a module's auxiliary data."""
    reason = (
        "The RDB file contains AUX module data I can't load: no matching module "
        f"'{module_name(module)}'"
    )
    return RdbError(Fault(0, reason), exit_mode=ExitMode.EXITS)


def bad_module_aux() -> RdbError:
    """The error for malformed auxiliary data of a module."""
    return RdbError(Fault(3066, "bad when_opcode"), checker_message="bad when_opcode")


def bad_library(problem: str, *, truncated: bool = False) -> RdbError:
    """The error for a function library that fails to load."""
    message = f"Failed loading library, {problem}"
    return RdbError(
        UNEXPECTED_END,
        log_before=f"{message}\n{_SHORT_READ_MESSAGE}",
        checker_message=message,
        truncated=truncated,
    )


_MODULE_NAME_ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"


def module_name(number: int) -> str:
    """Decode the nine-character name in the top 54 bits of a module ID (`moduleTypeNameByID`)."""
    return "".join(
        _MODULE_NAME_ALPHABET[number >> 10 + 6 * place & 63] for place in range(8, -1, -1)
    )


def log_text(text: bytes) -> str:
    """Decode bytes for the log, truncating at the first NUL as C does."""
    return text.partition(b"\0")[0].decode("utf-8", "surrogateescape")


INVALID_LZF = Fault(413, "Invalid LZF compressed string")
DUPLICATE_MEMBERS = Fault(1829, "Duplicate set members detected")
SCORE_IS_NAN = Fault(1882, "Zset with NAN score detected")
DUPLICATE_SORTED_MEMBERS = Fault(1894, "Duplicate zset fields detected")
DUPLICATE_FIELDS = Fault(1951, "Hash with dup elements")
DUPLICATE_FIELDS_LARGE_HASH = Fault(2019, "Duplicate hash fields detected")
BAD_QUICKLIST = Fault(2048, "Quicklist integrity check failed.")
BAD_SET_LISTPACK = Fault(0, "Set listpack integrity check failed.")  # later than 7.0
BAD_LISTPACK = Fault(2071, "Listpack integrity check failed.")
BAD_ZIPLIST = Fault(2081, "Ziplist integrity check failed.")
BAD_ZIPMAP = Fault(2130, "Zipmap integrity check failed.")
BAD_LIST_ZIPLIST = Fault(2189, "List ziplist integrity check failed.")
BAD_INTSET = Fault(2214, "Intset integrity check failed.")
BAD_ZSET_ZIPLIST = Fault(2229, "Zset ziplist integrity check failed.")
BAD_ZSET_LISTPACK = Fault(2255, "Zset listpack integrity check failed.")
BAD_HASH_ZIPLIST = Fault(2275, "Hash ziplist integrity check failed.")
BAD_HASH_LISTPACK = Fault(2301, "Hash listpack integrity check failed.")
STREAM_NODES_TRUNCATED = Fault(2327, "Stream listpacks len loading failed.")
STREAM_MASTER_ID_TRUNCATED = Fault(
    2338, "Stream master ID loading failed: invalid encoding or I/O error."
)
STREAM_MASTER_ID_SIZE = Fault(2343, "Stream node key entry is not the size of a stream ID")
STREAM_LISTPACK_TRUNCATED = Fault(2355, "Stream listpacks loading failed.")
BAD_STREAM_LISTPACK = Fault(2362, "Stream listpack integrity check failed.")
REPEATED_STREAM_LISTPACK = Fault(2386, "Listpack re-added with existing key")
STREAM_METADATA_TRUNCATED = Fault(2424, "Stream object metadata loading failed.")
STREAM_LENGTH_WRONG = Fault(2430, "Stream length inconsistent with rax entries")
GROUPS_TRUNCATED = Fault(2438, "Stream cgroup count loading failed.")
GROUP_NAME_TRUNCATED = Fault(2449, "Error reading the consumer group name from Stream")
GROUP_ID_TRUNCATED = Fault(2458, "Stream cgroup ID loading failed.")
GROUP_OFFSET_TRUNCATED = Fault(2469, "Stream cgroup offset loading failed.")
PENDING_COUNT_TRUNCATED = Fault(2495, "Stream PEL size loading failed.")
PENDING_ID_TRUNCATED = Fault(2502, "Stream PEL ID loading failed.")
PENDING_TRUNCATED = Fault(2510, "Stream PEL NACK loading failed.")
DUPLICATE_PENDING = Fault(2516, "Duplicated global PEL entry loading stream consumer group")
CONSUMERS_TRUNCATED = Fault(2527, "Stream consumers num loading failed.")
CONSUMER_NAME_TRUNCATED = Fault(2534, "Error reading the consumer name from Stream group.")
DUPLICATE_CONSUMER = Fault(2543, "Duplicate stream consumer detected.")
SEEN_TIME_TRUNCATED = Fault(2549, "Stream short read reading seen time.")
CONSUMER_PENDING_COUNT_TRUNCATED = Fault(2558, "Stream consumer PEL num loading failed.")
CONSUMER_PENDING_ID_TRUNCATED = Fault(2566, "Stream short read reading PEL streamID.")
CONSUMER_PENDING_UNKNOWN = Fault(2573, "Consumer entry not found in group global PEL")
CONSUMER_PENDING_TAKEN = Fault(2583, "Stream consumer PEL entry already has a consumer assigned")
PENDING_WITHOUT_CONSUMER = Fault(2611, "Stream CG PEL entry without consumer")


def duplicated_group(name: bytes) -> Fault:
    """The fault for two consumer groups of a stream with the same name."""
    return Fault(2480, f"Duplicated consumer group name {log_text(name)}")
