"""Corrupt RDB files are rejected as by real Redis, with the same messages."""

import re
import subprocess
from pathlib import Path
from random import Random

import pytest

from redislab.wire.rdb.faults import RdbError
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.reader import RdbReader
from redislab.wire.rdb.report import TERMINATING_MESSAGE, checker_report, fault_lines
from redislab.wire.rdb.streams import GroupData, StreamData, write_node, write_stream
from redislab.wire.rdb.strings import length, string
from redislab.wire.rdb.writer import aux
from tests.differential.rdb_files import LUA_LIBRARY_TEMPLATE, run_check_rdb
from tests.prerequisites import needs
from tests.servers import free_port
from tests.tiers import sweep
from tests.wire.rdb.handmade import Recorder, blob, file_of, key_of
from tests.wire.rdb.test_reader import CORRUPT_FILE_CASES, SAMPLE_STREAM, STREAM_BODY

pytestmark = pytest.mark.redis

_LOG_PREFIX = re.compile(r"^\d+:[A-Z] .*? [*#.-] ")


def read(data: bytes) -> tuple[RdbReader, RdbError | None]:
    """Read as much of a file as possible, and return the reader and its error, if any."""
    reader = RdbReader(Recorder(), databases=16)
    try:
        reader.feed(data)
        reader.finish()
    except RdbError as error:
        return reader, error
    return reader, None


def report(data: bytes) -> tuple[int, list[str]]:
    """Return our report on a file, in the format of `run_check_rdb`."""
    reader, error = read(data)
    # Every key with an expiry in these files has expired, except those set to the year 2096.
    expired = reader.progress.expiring
    return int(error is not None), checker_report("checked.rdb", reader, error, expired)


SMALL_RDB = file_of(
    aux(b"redis-ver", b"7.0.15"),
    b"\xf5" + string(LUA_LIBRARY_TEMPLATE % (b"a", b"a")),
    b"\xfe\x00\xfb\x05\x01",
    key_of(Type.STRING, string(b"text"), b"s"),
    b"\xfc" + bytes(8) + key_of(Type.STRING, b"\xc3\x05\x14\x00a\xe0\x0a\x00", b"z"),
    key_of(Type.HASH, length(1) + string(b"f") + string(b"v" * 70), b"h"),
    key_of(Type.ZSET_2, length(1) + string(b"m") + bytes(8), b"zset"),
    key_of(Type.LIST_QUICKLIST_2, length(1) + b"\1" + blob(b"x"), b"l"),
    key_of(Type.STREAM_LISTPACKS_2, STREAM_BODY, b"stream"),
)


@pytest.mark.parametrize("step", sweep([8, 1], always=[8]))
def test_check_report_matches_redis_for_every_truncation(step, tmp_path):
    different = []
    for cut in range(0, len(SMALL_RDB), step):
        expected, ours = run_check_rdb(tmp_path, SMALL_RDB[:cut]), report(SMALL_RDB[:cut])
        if expected != ours:
            different.append((cut, expected, ours))
    assert different == []


def test_check_report_matches_redis_for_a_valid_file(tmp_path):
    assert report(SMALL_RDB) == run_check_rdb(tmp_path, SMALL_RDB)
    assert report(SMALL_RDB)[0] == 0
    unsealed = SMALL_RDB[:-8] + bytes(8)
    assert report(unsealed) == run_check_rdb(tmp_path, unsealed)


def serialize_stream_with(**changes: object) -> bytes:
    """Serialize the sample stream with some fields replaced."""
    data = StreamData(
        **{name: getattr(SAMPLE_STREAM, name) for name in SAMPLE_STREAM.__slots__} | changes
    )
    return b"".join(write_stream(data, SAMPLE_STREAM.nodes, len(SAMPLE_STREAM.nodes)))


def encode_stream_nodes(key: bytes, packed: bytes, count: int = 1) -> bytes:
    return length(count) + count * (blob(key) + blob(packed))


NODE_LISTPACK = write_node(SAMPLE_STREAM.nodes[0])
MASTER_ENTRY_ID = SAMPLE_STREAM.nodes[0].master
RAW_ID = b"".join(part.to_bytes(8, "big") for part in MASTER_ENTRY_ID)
PENDING_ENTRIES = {MASTER_ENTRY_ID: (0, 1)}
CONSUMER_GROUP = GroupData(b"g", MASTER_ENTRY_ID, 1, PENDING_ENTRIES, [])
STREAM_METADATA_BYTES = length(3) + 7 * length(1)
STREAM_FAULTS = {
    "size of an id": encode_stream_nodes(RAW_ID[:15], NODE_LISTPACK),
    "listpack": encode_stream_nodes(RAW_ID, NODE_LISTPACK[:-1] + b"\0"),
    "no listpack": encode_stream_nodes(RAW_ID, b""),
    "empty listpack": encode_stream_nodes(RAW_ID, b"\x07\0\0\0\0\0\xff"),
    "node twice": encode_stream_nodes(RAW_ID, NODE_LISTPACK, 2),
    "no nodes": length(0) + STREAM_METADATA_BYTES,
    "group twice": serialize_stream_with(groups=[GroupData(b"g", MASTER_ENTRY_ID, 1)] * 2),
    "pending without consumer": serialize_stream_with(groups=[CONSUMER_GROUP]),
    "unknown pending": (
        serialize_stream_with(groups=[GroupData(b"g", MASTER_ENTRY_ID, 1)])[:-1]
        + length(1) + string(b"c") + bytes(8) + length(1) + RAW_ID
    ),
    "consumer twice": (
        serialize_stream_with(groups=[GroupData(b"g", MASTER_ENTRY_ID, 1)])[:-1]
        + length(2) + 2 * (string(b"c") + bytes(8) + length(0))
    ),
    "pending twice": (
        serialize_stream_with(groups=[GroupData(b"g", MASTER_ENTRY_ID, 1)])[:-2]
        + length(2) + 2 * (RAW_ID + bytes(8) + length(1))
    ),
    "pending for two consumers": (
        serialize_stream_with(groups=[CONSUMER_GROUP])[:-1]
        + length(2) + string(b"c") + bytes(8) + length(1) + RAW_ID
        + string(b"d") + bytes(8) + length(1) + RAW_ID
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", STREAM_FAULTS)
def test_check_report_matches_redis_for_corrupt_streams(name, tmp_path):
    data = file_of(key_of(Type.STREAM_LISTPACKS_2, STREAM_FAULTS[name]))
    assert report(data) == run_check_rdb(tmp_path, data)
    assert report(data)[0] == 1


# The checker does not load functions, but it parses module data and accepts any database number.
_SERVER_ONLY_FAULTS = {"library", "module", "module's data", "database"}
# Faults that a server detects only with `sanitize-dump-payload yes`, but the checker always does.
_SANITIZE_ONLY_FAULTS = {"twice in a hash", "intset"}


@pytest.mark.parametrize("name", sorted(CORRUPT_FILE_CASES.keys() - _SERVER_ONLY_FAULTS))
def test_check_report_matches_redis_for_each_fault(name, tmp_path):
    data = CORRUPT_FILE_CASES[name][0]
    assert report(data) == run_check_rdb(tmp_path, data)


def logged_by_real(folder: Path, data: bytes) -> list[str]:
    """Start a real server on a file, and return what it logs until it exits."""
    program = needs("redis-server")
    (folder / "bad.rdb").write_bytes(data)
    argv = [program, "--port", str(free_port()), "--dbfilename", "bad.rdb", "--save", ""]
    done = subprocess.run([*argv, "--dir", str(folder)], capture_output=True, check=False)
    assert done.returncode == 1 or b"RDB looks OK!" in done.stdout
    lines = done.stdout.decode("utf-8", "replace").splitlines()
    begin = next(at for at, line in enumerate(lines) if "Server initialized" in line) + 1
    logged = [_LOG_PREFIX.sub("", line) for line in lines[begin:] if _LOG_PREFIX.match(line)]
    return [line.rstrip() for line in logged if "overcommit" not in line]


@pytest.mark.parametrize("name", sorted(CORRUPT_FILE_CASES.keys() - _SANITIZE_ONLY_FAULTS))
def test_load_error_log_matches_redis(name, tmp_path):
    data = CORRUPT_FILE_CASES[name][0]
    logged = logged_by_real(tmp_path, data)
    _, error = read(data)
    assert error is not None
    expected = fault_lines(error)
    assert logged[: len(expected)] == expected
    allowed = {TERMINATING_MESSAGE, "Fatal error loading the DB: Invalid argument. Exiting.", ""}
    assert set(logged[len(expected) :]) <= allowed


def test_flipped_bits_are_rejected_by_both_checkers(tmp_path):
    """Both checkers reject every file, mostly with the same message.

    The messages sometimes differ, because we detect out-of-order stream IDs and Redis does not.
    """
    random = Random(17)
    same = 0
    for _ in range(150):
        damaged = bytearray(SMALL_RDB)
        offset = random.randrange(9, len(damaged) - 8)
        damaged[offset] ^= 1 << random.randrange(8)
        expected, ours = run_check_rdb(tmp_path, bytes(damaged)), report(bytes(damaged))
        assert expected[0] == ours[0] == 1, offset
        same += expected == ours
    assert same > 100
