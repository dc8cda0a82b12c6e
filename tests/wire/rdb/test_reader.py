"""Tests of reading whole RDB files: in any chunk size, truncated, and corrupted."""

from dataclasses import replace
from random import Random
from struct import pack

import pytest

from redislab.wire.rdb.faults import ExitMode, RdbError
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.reader import RdbReader
from redislab.wire.rdb.streams import (
    ConsumerData,
    GroupData,
    NodeData,
    StreamData,
    write_stream,
)
from redislab.wire.rdb.strings import length, string
from redislab.wire.rdb.writer import aux, database_head, key_head
from tests.tiers import sweep
from tests.wire.rdb.handmade import OLD_ENCODINGS, Recorder, blob, file_of, intset, key_of, read

EXPIRE_AT_MS = 1_700_000_000_000
SAMPLE_STREAM = StreamData(
    [
        NodeData(
            (5, 1),
            [b"a", b"1"],
            [
                ((5, 1), [b"a", b"x", b"1", b"2"]),
                ((5, 3), [b"other", b"y"]),
                ((7, 0), [b"a", b"z" * 80, b"1", b""]),
            ],
        ),
        NodeData((8, 0), [], [((8, 0), [])]),
    ],
    length=4,
    last=(9, 9),
    first=(5, 1),
    max_deleted=(9, 9),
    entries_added=5,
    groups=[
        GroupData(b"empty", (0, 0), None),
        GroupData(
            b"g",
            (7, 0),
            3,
            {(5, 1): (EXPIRE_AT_MS, 1), (5, 3): (EXPIRE_AT_MS + 1, 400)},
            [
                ConsumerData(b"idle", EXPIRE_AT_MS, []),
                ConsumerData(b"c", EXPIRE_AT_MS, [(5, 1), (5, 3)]),
            ],
        ),
    ],
)
STREAM_BODY = b"".join(write_stream(SAMPLE_STREAM, SAMPLE_STREAM.nodes, len(SAMPLE_STREAM.nodes)))
LUA_LIBRARY = b"#!lua name=lib\nredis.register_function('f', function() return 1 end)"


def build_full_file() -> bytes:
    """Build a file with one item of every kind."""
    old = [key_of(kind, body, name.encode()) for name, (kind, body, _) in OLD_ENCODINGS.items()]
    return file_of(
        aux(b"redis-ver", b"7.0.15"),
        aux(b"ctime", b"1700000000"),
        b"\xf5" + string(LUA_LIBRARY),
        database_head(0, len(old) + 4, 2),
        *old,
        key_head(Type.STRING, b"plain", None, None, None) + string(b"text"),
        key_head(Type.STRING, b"expires", EXPIRE_AT_MS, None, None) + string(b"-70000"),
        key_head(Type.STRING, b"idle", EXPIRE_AT_MS, 9000, None) + string(b"100"),
        key_head(Type.STRING, b"used", None, None, 200) + blob(b"y" * 200),
        key_head(Type.LIST, b"nothing", None, None, None) + length(0),
        b"\xfd" + pack("<i", 1_700_000_000) + key_of(Type.STRING, b"\xc3\x05\x14\x00a\xe0\x0a\x00"),
        database_head(3, 1, 0),
        key_of(Type.STREAM_LISTPACKS_2, STREAM_BODY, b"stream"),
    )


FULL_FILE = build_full_file()


@pytest.fixture(scope="module")
def sink_calls() -> list:
    """The calls that a sink receives when `FULL_FILE` is read."""
    return read(FULL_FILE).calls


def test_sink_receives_every_item(sink_calls):
    keys = {item[1]: item for item in sink_calls if item[0] == "key"}
    for name, (kind, _, value) in OLD_ENCODINGS.items():
        assert keys[name.encode()][2:4] == (kind, value), name
    assert keys[b"plain"][2:] == (Type.STRING, b"text", None, None, None)
    assert keys[b"expires"][2:] == (Type.STRING, b"-70000", EXPIRE_AT_MS, None, None)
    assert keys[b"idle"][2:] == (Type.STRING, b"100", EXPIRE_AT_MS, 9000, None)
    assert keys[b"used"][2:] == (Type.STRING, b"y" * 200, None, None, 200)
    assert keys[b"k"][2:] == (Type.STRING, b"a" * 20, EXPIRE_AT_MS, None, None)
    others = [item for item in sink_calls if item[0] != "key"]
    assert others == [
        ("aux", b"redis-ver", b"7.0.15"),
        ("aux", b"ctime", b"1700000000"),
        ("library", LUA_LIBRARY),
        ("select", 0),
        ("resize", len(OLD_ENCODINGS) + 4, 2),
        ("empty", b"nothing"),
        ("select", 3),
        ("resize", 1, 0),
    ]


def test_stream_round_trips(sink_calls):
    found = sink_calls[-1][3]
    nodes = [replace(node, last=(0, 0), size=0) for node in found.nodes]
    assert replace(found, nodes=nodes) == SAMPLE_STREAM
    assert [node.last for node in found.nodes] == [(7, 0), (8, 0)]


@pytest.mark.parametrize("piece", [1, 2, 3, 7, 64, 1000])
def test_chunk_size_does_not_change_the_result(piece, sink_calls):
    assert [item[:4] for item in read(FULL_FILE, piece).calls] == [item[:4] for item in sink_calls]


@pytest.mark.parametrize("step", sweep([7, 1], always=[7]))
def test_truncation_at_any_offset_is_reported_as_truncated(step):
    wrong = []
    for cut in range(0, len(FULL_FILE), step):
        for piece in (1 << 16, 13):
            with pytest.raises(RdbError) as caught:
                read(FULL_FILE[:cut], piece)
            if not caught.value.truncated or not 0 <= caught.value.offset <= cut:
                wrong.append((cut, caught.value, caught.value.offset))
    assert wrong == []


def test_offset_never_exceeds_the_bytes_fed():
    reader = RdbReader(Recorder())
    for index in range(len(FULL_FILE)):
        reader.feed(FULL_FILE[index : index + 1])
        assert reader.offset <= index + 1
    assert reader.done
    assert reader.rest == b""


def test_bytes_after_the_end_are_kept_in_rest():
    reader = RdbReader(Recorder())
    reader.feed(FULL_FILE + b"*1\r\n")
    reader.feed(b"$4\r\nPING\r\n")
    assert reader.done
    assert reader.rest == b"*1\r\n$4\r\nPING\r\n"


@pytest.mark.parametrize("step", sweep([7, 1], always=[7]))
def test_flipped_bit_is_detected(step):
    missed = []
    for index in range(9, len(FULL_FILE) - 8, step):
        damaged = bytearray(FULL_FILE)
        damaged[index] ^= 1 << index % 8
        try:
            read(bytes(damaged))
        except RdbError:
            continue
        missed.append(index)
    assert missed == []


@pytest.mark.parametrize("step", sweep([7, 1], always=[7]))
def test_corruption_without_checksum_raises_only_rdb_error(step):
    seeds = range(0, 4000, step)
    offsets = []
    for seed in seeds:
        random = Random(seed)
        damaged = bytearray(FULL_FILE[:-8] + bytes(8))
        for _ in range(random.randrange(1, 5)):
            damaged[random.randrange(9, len(damaged) - 8)] = random.randrange(256)
        try:
            read(bytes(damaged), random.choice([1 << 16, 50]))
        except RdbError as error:
            offsets.append(error.offset)
    assert len(seeds) / 4 < len(offsets) < len(seeds)
    assert min(offsets) >= 0


CORRUPT_FILE_CASES = {
    "signature": (b"RUDIS0010", "Wrong signature trying to load DB from file", 9),
    "version": (b"REDIS0018", "Can't handle RDB format version 18", 9),
    "no version": (b"REDISabcd", "Can't handle RDB format version 0", 9),
    "type": (file_of(key_of(30, b"")), "Unknown RDB encoding type 30", 10),
    "type 8": (file_of(key_of(8, b"")), "Unknown RDB encoding type 8", 10),
    "length": (file_of(key_of(1, b"\x85")), "Unknown length encoding 2 in rdbLoadLen()", 13),
    "string": (file_of(key_of(0, b"\xc9")), "Unknown RDB string encoding type 9", 13),
    "lzf": (file_of(key_of(0, b"\xc3\x01\x05a")), "Invalid LZF compressed string", 16),
    "twice in a set": (
        file_of(key_of(2, length(2) + 2 * string(b"a"))),
        "Duplicate set members detected",
        17,
    ),
    "twice in a hash": (
        file_of(key_of(4, length(2) + 4 * string(b"a"))),
        "Hash with dup elements",
        21,
    ),
    "twice in a zset": (
        file_of(key_of(5, length(2) + 2 * (string(b"a") + bytes(8)))),
        "Duplicate zset fields detected",
        33,
    ),
    "nan": (
        file_of(key_of(5, length(1) + string(b"a") + pack("<d", float("nan")))),
        "Zset with NAN score detected",
        23,
    ),
    "intset": (file_of(key_of(11, blob(intset(2, 1)))), "Intset integrity check failed.", 25),
    "listpack": (file_of(key_of(16, blob(b"abc"))), "Hash listpack integrity check failed.", 16),
    "node": (file_of(key_of(18, length(1) + b"\3")), "Quicklist integrity check failed.", 14),
    "database": (
        file_of(b"\xfe\x10"),
        (
            "FATAL: Data file was created with a Redis server configured to handle more than 16 "
            "databases. Exiting"
        ),
        11,
    ),
    "module": (
        file_of(key_of(7, b"\x81" + (0x123456789ABCDE00).to_bytes(8, "big"))),
        "The RDB file contains module data I can't load: no matching module type 'EjRWeJq83'",
        21,
    ),
    "module's data": (
        file_of(b"\xf7\x81" + (0x123456789ABCDE00).to_bytes(8, "big") + b"\x02\x01"),
        "The RDB file contains AUX module data I can't load: no matching module 'EjRWeJq83'",
        21,
    ),
    "library": (file_of(b"\xf5" + string(b"x")), "Unexpected EOF reading RDB file", 12),
    "checksum": (
        file_of(aux(b"a", b"b"))[:-1] + b"\1",
        "RDB CRC error",
        len(file_of(aux(b"a", b"b"))),
    ),
}


@pytest.mark.parametrize("piece", [1, 1 << 16])
@pytest.mark.parametrize("name", CORRUPT_FILE_CASES)
def test_errors_have_the_expected_reason_and_offset(name, piece):
    data, reason, offset = CORRUPT_FILE_CASES[name]
    with pytest.raises(RdbError) as caught:
        read(data, piece, databases=16)
    assert (caught.value.reason, caught.value.offset) == (reason, offset)
    assert not caught.value.truncated


def test_unknown_version_has_exit_mode_refused():
    with pytest.raises(RdbError) as caught:
        read(b"REDIS0099")
    assert caught.value.exit_mode is ExitMode.REFUSED


def test_old_versions_have_no_checksum():
    body = b"REDIS0003" + key_of(Type.STRING, string(b"v")) + b"\xff"
    assert read(body).keys == {b"k": b"v"}


def test_file_without_checksum_is_accepted():
    reader = RdbReader(Recorder())
    reader.feed(file_of(key_of(Type.STRING, string(b"v")), has_checksum=False))
    assert reader.done
    assert reader.unchecked


def test_release_candidate_library_format_is_converted():
    old = b"\xf6" + string(b"lib") + string(b"LUA") + length(1) + string(b"text") + string(b"code")
    assert read(file_of(old)).calls == [("library", b"#!LUA name=lib\ncode")]


def test_large_value_is_read_incrementally():
    members = [b"member:%d" % number for number in range(20_000)]
    body = length(len(members)) + b"".join(map(string, members))
    data = file_of(key_of(Type.SET, body))
    reader = RdbReader(recorder := Recorder())
    for start in range(0, len(data), 5000):
        reader.feed(data[start : start + 5000])
        # Only the last, incomplete element stays unread; the reader does not wait for the whole
        # value.
        assert reader.offset > min(start + 5000, len(data)) - 20
    assert list(recorder.keys[b"k"]) == members
