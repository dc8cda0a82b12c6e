"""Tests that written RDB data round-trips and comes in chunks of bounded size."""

from random import Random

import pytest

from redislab.wire.rdb import lzf
from redislab.wire.rdb.faults import RdbError
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.packing import write_nodes
from redislab.wire.rdb.payload import (
    FOOTER_BYTES,
    add_footer,
    has_valid_footer,
    read_sources,
    read_value,
    write_libraries,
)
from redislab.wire.rdb.strings import (
    LONG_STRING_BYTES,
    long_string,
    make_string_writer,
    read_length,
    read_string,
)
from redislab.wire.rdb.strings import length as write_length
from redislab.wire.rdb.strings import string as write_string
from redislab.wire.rdb.writer import (
    CHUNK_BYTES,
    header,
    in_chunks,
    key_head,
    write_elements,
    write_pairs,
    write_scores,
)
from tests.lzf_in_c import compressor
from tests.wire.rdb.handmade import read

BOUNDARY_LENGTHS = (0, 63, 64, 16383, 16384, 2**32 - 1, 2**32, 2**64 - 1)
SAMPLE_STRINGS = (
    *(b"", b"0", b"-1", b"127", b"128", b"-128", b"-129", b"32767", b"-32769", b"2147483647"),
    *(b"-2147483648", b"2147483648", b"01", b"+1", b" 1", b"1 ", b"-0", b"1_0", b"x" * 63),
    *(b"x" * 64, b"x" * 16383, b"x" * 16384, bytes(range(256))),
)


@pytest.mark.parametrize("number", BOUNDARY_LENGTHS)
def test_length_encoding_round_trips(number):
    written = write_length(number)
    assert read_length(written, 0) == (number, len(written))


@pytest.mark.parametrize("text", SAMPLE_STRINGS, ids=lambda text: repr(text[:12]))
def test_string_encoding_round_trips(text):
    written = write_string(text)
    assert read_string(written, 0) == (text, len(written))
    if len(text) < 1 << 14:
        assert len(written) <= len(text) + 2


def test_compressed_strings():
    """A string is compressed only if that saves space, so the output is never longer."""
    write, random, shorter = make_string_writer(compressor()), Random(3), 0
    for size in (*range(30), 100, 1000, 9000, 100_000):
        for letters in (b"a", b"ab", b"the quick brown fox ", bytes(range(256))):
            text = bytes(random.choices(letters, k=size))
            written = write(text)
            assert read_string(written, 0) == (text, len(written))
            assert len(written) <= len(write_string(text))
            if written[:1] == b"\xc3":
                shorter += 1
                assert size > 20
                packed, at = read_length(written, 1)
                assert packed <= size - 4
                assert lzf.decompress_in_python(written[-packed:], size) == text
                assert read_length(written, at)[0] == size
    assert shorter > 20
    assert make_string_writer(None) is write_string


@pytest.mark.parametrize(
    "size",
    [
        LONG_STRING_BYTES,
        LONG_STRING_BYTES + 1,
        2 * LONG_STRING_BYTES - 1,
        3 * LONG_STRING_BYTES + 7,
    ],
)
def test_long_strings(size):
    """A long string is written in small pieces and read back as one string."""
    random = Random(size)
    even, noise = b"0123456789" * (size // 10 + 1), random.randbytes(size)
    for text, compress, is_short in (
        (even[:size], compressor(), True),
        (noise, compressor(), False),
        (even[: size - LONG_STRING_BYTES] + noise[:LONG_STRING_BYTES], compressor(), False),
        (even[:size], None, False),
    ):
        pieces = list(long_string(text, compress))
        written = b"".join(pieces)
        assert read_string(written, 0) == (text, len(written))
        assert (len(written) < len(text) // 10) == is_short
        assert max(map(len, pieces)) < 2 * LONG_STRING_BYTES


def test_long_lists():
    """Nodes are written once all are built; until then the pieces and chunks are empty."""
    texts = [b"%d" % number for number in range(20_000)]
    pieces = list(write_nodes(texts, -2, write_string))
    empty = pieces.count(b"")
    assert pieces[: empty + 1] == [b""] * empty + [write_length(empty + 1)]
    assert list(in_chunks([header(), *pieces]))[1:empty] == [b""] * (empty - 1)
    for fill, each in ((0, 1), (1, 1), (3, 3), (1000, 1000)):
        pieces = list(write_nodes(texts, fill, write_string))
        nodes = -(-len(texts) // each)
        assert pieces[nodes - 1] == write_length(nodes)
        payload = add_footer(bytes((Type.LIST_QUICKLIST_2,)) + b"".join(pieces))
        assert read_value(payload) == (Type.LIST_QUICKLIST_2, texts)


def test_integer_strings_use_the_integer_encoding():
    assert write_string(b"-129") == b"\xc1\x7f\xff"
    assert write_string(b"12345678901") == b"\x0b12345678901"


def test_collections_of_every_size_round_trip():
    random = Random(2)
    pieces = [header()]
    expected = {}
    for size in (1, 2, 511, 512, 513, 5000):
        members = list(
            dict.fromkeys(random.randbytes(random.randrange(1, 90)) for _ in range(size))
        )
        scores = {
            member: random.choice([random.random(), float("inf"), -0.0]) for member in members
        }
        for kind, body, value in (
            (Type.LIST, write_elements(members), members),
            (
                Type.SET,
                write_elements(dict.fromkeys(members)),
                dict(zip(members, range(size), strict=False)),
            ),
            (
                Type.HASH,
                write_pairs(dict(zip(members, members, strict=True)).items()),
                dict(zip(members, members, strict=True)),
            ),
            (Type.ZSET_2, write_scores(sorted((s, m) for m, s in scores.items())), scores),
        ):
            key = b"%d:%d" % (kind, size)
            pieces += [key_head(kind, key, None, None, None), *body]
            expected[key] = value
    chunks = list(in_chunks(pieces))
    assert read(b"".join(chunks)).keys == expected
    assert all(CHUNK_BYTES <= len(chunk) < 4 * CHUNK_BYTES for chunk in chunks[:-1])
    assert read(b"".join(in_chunks(pieces, checksum=False))).keys == expected


def test_dump_payload_round_trips():
    payload = add_footer(bytes((Type.HASH,)) + b"".join(write_pairs({b"f": b"v"}.items())))
    assert has_valid_footer(payload)
    assert read_value(payload) == (Type.HASH, {b"f": b"v"})


def test_corrupt_or_truncated_payload_fails_the_footer_check():
    payload = add_footer(bytes((Type.STRING,)) + write_string(b"hello"))
    for index in range(len(payload)):
        for bit in range(8):
            damaged = bytearray(payload)
            damaged[index] ^= 1 << bit
            assert not has_valid_footer(bytes(damaged))
        assert not has_valid_footer(payload[:index])


def test_payload_of_an_unknown_version_fails_the_footer_check():
    body = bytes((Type.STRING,)) + write_string(b"hello")
    later = add_footer(body)[:-FOOTER_BYTES] + b"\x0b\x00"
    assert not has_valid_footer(later + bytes(8))


@pytest.mark.parametrize("body", [b"", b"\x00", b"\x00\x10hell", b"\x08\x00", b"\xff", b"\x10\x00"])
def test_payload_without_a_value_is_rejected(body):
    with pytest.raises(RdbError):
        read_value(add_footer(body))


def test_library_payload_round_trips():
    sources = [b"#!lua name=a\n...", b"#!lua name=b\n" + b"-" * 500]
    payload = write_libraries(sources)
    assert has_valid_footer(payload)
    assert read_sources(payload) == sources
    assert read_sources(write_libraries([])) == []


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        (b"\x00\x01a", "given type is not a function"),
        (b"\xf5\x20abc", "Failed loading library payload"),
        (b"\xf6\x20abc", "Failed loading library name"),
        (b"\xf6\x01a\x20abc", "Failed loading engine name"),
    ],
)
def test_invalid_library_payload_is_rejected(body, reason):
    with pytest.raises(RdbError) as caught:
        read_sources(add_footer(body))
    assert caught.value.reason == reason
