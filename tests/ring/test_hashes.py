"""Tests of the twelve hash functions: published vectors, required quirks, and vectorization."""

import zlib
from random import Random

import pytest

from redislab.ring import vectors
from redislab.ring.hashes import CHARACTER_HASHES, HASHES, WORD_HASHES, get_hash_function

PUBLISHED_VECTORS = {
    # RFC 1321; the first word, little-endian.
    ("md5", b"abc"): int.from_bytes(bytes.fromhex("90015098"), "little"),
    # The check value from the CRC catalogs, for the digits 1 to 9.
    ("crc32a", b"123456789"): 0xCBF43926,
    # The test vectors of FNV's authors.
    ("fnv1a_32", b"foobar"): 0xBF9CF968,
    ("fnv1_32", b"foobar"): 0x31F0B262,
    ("fnv1a_64", b"foobar"): 0x85944171F73967E8 & 0xFFFFFFFF,
    ("fnv1_64", b"foobar"): 0x340D8765A4DDA9C2 & 0xFFFFFFFF,
    ("one_at_a_time", b"a"): 0xCA2E9442,
    ("one_at_a_time", b"The quick brown fox jumps over the lazy dog"): 0x519E91F5,
}


def lengths():
    """Return all short key lengths, plus those around the limit of vectorized hashing."""
    return [*range(1, 41), 254, 255, 256, 257, 258, 1000]


def random_keys(seed=5, per_length=40):
    random = Random(seed)
    keys = [random.randbytes(length) for length in lengths() for _ in range(per_length)]
    keys += [b"", b"\0", b"\0\0", b"a\0", b"a\0\0"] * 30
    random.shuffle(keys)
    return keys


def test_hashes_are_listed_in_nutcracker_order():
    assert list(HASHES) == [
        *("one_at_a_time", "md5", "crc16", "crc32", "crc32a", "fnv1_64", "fnv1a_64", "fnv1_32"),
        *("fnv1a_32", "hsieh", "murmur", "jenkins"),
    ]


@pytest.mark.parametrize(("name", "key"), PUBLISHED_VECTORS)
def test_hashes_match_published_vectors(name, key):
    assert HASHES[name](key) == PUBLISHED_VECTORS[name, key]


def test_crc16_has_xmodem_crc_in_low_half_and_keeps_high_half():
    value = HASHES["crc16"](b"123456789")
    assert value & 0xFFFF == 0x31C3
    assert value >> 16


def test_crc32_is_fifteen_bits_of_zlib_crc32():
    assert HASHES["crc32"](b"key") == zlib.crc32(b"key") >> 16 & 0x7FFF


@pytest.mark.parametrize("name", ["one_at_a_time", "fnv1_64", "fnv1a_64", "fnv1_32", "fnv1a_32"])
def test_bytes_of_128_or_more_are_signed(name):
    kernel = CHARACTER_HASHES[name]
    assert HASHES[name](b"\x80a\xff") == kernel([-128, 97, -1]) & 0xFFFFFFFF
    assert HASHES[name](b"\x80a\xff") != kernel([128, 97, 255]) & 0xFFFFFFFF


def test_every_hash_fits_32_bits():
    keys = random_keys(per_length=3)
    assert all(0 <= function(key) < 2**32 for function in HASHES.values() for key in keys)


@pytest.mark.parametrize("name", HASHES)
def test_vectorized_hashes_match_scalar_hashes(name):
    keys = random_keys()
    one_by_one = [HASHES[name](key) if key else 0 for key in keys]
    assert vectors.as_list(vectors.hashes_of(name, keys)) == one_by_one
    # Joined with NUL separators, these two keys look like two other keys of three bytes.
    disguised = [b"a", b"c\0def"]
    for few in (
        *(keys[:0], keys[:1], [b""] * 50, [b"same-length"] * 50, [b"ab\0"] * 50),
        [*[b"abc"] * 50, *disguised, b"abc"],
    ):
        expected = [HASHES[name](key) if key else 0 for key in few]
        assert vectors.as_list(vectors.hashes_of(name, few)) == expected


@pytest.mark.parametrize("name", HASHES)
def test_hashes_without_numpy_are_an_equal_list(name, monkeypatch):
    keys = random_keys(per_length=2)
    quick = vectors.as_list(vectors.hashes_of(name, keys))
    monkeypatch.setattr(vectors, "has_numpy", lambda: False)
    slow = vectors.hashes_of(name, keys)
    assert isinstance(slow, list)
    assert slow == quick


def test_key_order_is_kept_across_blocks():
    keys = [b"key:%d" % number for number in range(vectors.BLOCK_KEYS * 2 + 7)]
    assert vectors.as_list(vectors.hashes_of("fnv1a_64", keys)) == [
        HASHES["fnv1a_64"](key) for key in keys
    ]


def test_vectorized_hash_tables_are_disjoint_subsets_of_hashes():
    assert not CHARACTER_HASHES.keys() & WORD_HASHES.keys()
    assert HASHES.keys() >= CHARACTER_HASHES.keys() | WORD_HASHES.keys()


def test_unknown_hash_is_rejected_with_valid_names():
    with pytest.raises(
        ValueError, match=r"'sha1' is not a valid hash; choose from one_at_a_time, "
    ):
        get_hash_function("sha1")
