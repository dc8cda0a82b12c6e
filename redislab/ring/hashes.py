"""Nutcracker's twelve hash functions, from bytes to 32 bits, including their quirks.

Some are well-known functions under another name, or with a bug that has to stay because the
placement of existing keys depends on it:

- Where twemproxy reads a key as signed chars, a byte of 128 or more counts as negative: in all four
  `fnv` variants, in `one_at_a_time`, and in one place in `hsieh`.
- `fnv1_64` and `fnv1a_64` keep the low half of 64 bits. The low half of a product depends only on
  the low halves of its factors, so all arithmetic is done in 32 bits.
- `crc16` shifts a 32-bit accumulator and returns all of it; only the low half is the CRC.
- `crc32` returns 15 bits from the middle of the CRC-32; `crc32a` is the CRC-32 itself.
- `murmur` derives its seed from the length; `jenkins` starts from 13.

The functions whose names start with an underscore do the arithmetic. Their values can be integers,
for one key, or numpy columns, for many keys of the same length (`vectors.py`). Follows
`src/hashkit` of twemproxy 0.5.0.
"""

import struct
from binascii import crc_hqx
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from hashlib import md5 as _md5
from typing import Any
from zlib import crc32 as _crc32

from redislab.ring.cache import KeyCache

# An integer below 2**32, or an array of them.
Word = Any
Hash = Callable[[bytes], int]

DEFAULT_HASH = "fnv1a_64"
MASK_32 = 0xFFFFFFFF
FNV_64_OFFSET_BASIS = 0xCBF29CE484222325 & MASK_32
FNV_64_PRIME = 0x100000001B3 & MASK_32
FNV_32_OFFSET_BASIS = 2166136261
FNV_32_PRIME = 16777619
MURMUR_FACTOR = 0x5BD1E995
# The initial constant of the murmur and jenkins hashes.
SEED = 0xDEADBEEF
JENKINS_INITVAL = 13
# Up to this key length in bytes, `fnv1a_64` saves time by masking to 32 bits only once, at the end.
SHORT_KEY_LENGTH = 16


def one_at_a_time(key: bytes) -> int:
    """Bob Jenkins's one-at-a-time hash."""
    return int(_one_at_a_time(signed_chars(key)))


def md5(key: bytes) -> int:
    """The first four bytes of the MD5 digest, read as little-endian."""
    return int.from_bytes(_md5(key, usedforsecurity=False).digest()[:4], "little")


def crc16(key: bytes) -> int:
    """CRC-16/XMODEM in the low half, with the bits last shifted out of it in the high half."""
    # Only the last four bytes affect the high half, so binascii can process all earlier ones.
    return int(_crc16(crc_hqx(key[:-4], 0), key[-4:]))


def crc32(key: bytes) -> int:
    """Bits 16 to 30 of the CRC-32."""
    return _crc32(key) >> 16 & 0x7FFF


def crc32a(key: bytes) -> int:
    """The CRC-32 of zlib."""
    return _crc32(key)


def fnv1_64(key: bytes) -> int:
    """The low half of 64-bit FNV-1."""
    return int(_fnv1(FNV_64_OFFSET_BASIS, FNV_64_PRIME, signed_chars(key)))


def fnv1a_64(key: bytes) -> int:
    """The low half of 64-bit FNV-1a, which is nutcracker's default hash."""
    if key.isascii():
        last = key[-4:]
        if last.isdigit() and len(last) == 4:
            # Most keys end in a number and many share the prefix, so the prefix's hash is cached.
            a, b, c, d = last
            value = (_prefix_hashes[key[:-4]] ^ a) * FNV_64_PRIME
            return (((value ^ b) * FNV_64_PRIME ^ c) * FNV_64_PRIME ^ d) * FNV_64_PRIME & MASK_32
        if len(key) <= SHORT_KEY_LENGTH:
            # Mask only once at the end: for a short key the integer stays small enough.
            value = FNV_64_OFFSET_BASIS
            for byte in key:
                value = (value ^ byte) * FNV_64_PRIME
            return value & MASK_32
    return _fnv1a_64(signed_chars(key))


def _fnv1a_64(characters: Iterable[int]) -> int:
    return int(_fnv1a(FNV_64_OFFSET_BASIS, FNV_64_PRIME, characters))


_prefix_hashes: KeyCache[bytes, int] = KeyCache(_fnv1a_64)


def fnv1_32(key: bytes) -> int:
    """32-bit FNV-1."""
    return int(_fnv1(FNV_32_OFFSET_BASIS, FNV_32_PRIME, signed_chars(key)))


def fnv1a_32(key: bytes) -> int:
    """32-bit FNV-1a."""
    return int(_fnv1a(FNV_32_OFFSET_BASIS, FNV_32_PRIME, signed_chars(key)))


def hsieh(key: bytes) -> int:
    """Paul Hsieh's SuperFastHash; 0 for an empty key."""
    return int(_hsieh(words(key), len(key)))


def murmur(key: bytes) -> int:
    """32-bit MurmurHash2."""
    return int(_murmur(words(key), len(key)))


def jenkins(key: bytes) -> int:
    """Bob Jenkins's lookup3."""
    return int(_jenkins(words(key), len(key)))


HASHES: dict[str, Hash] = {
    function.__name__: function
    for function in (
        one_at_a_time,
        md5,
        crc16,
        crc32,
        crc32a,
        fnv1_64,
        fnv1a_64,
        fnv1_32,
        fnv1a_32,
        hsieh,
        murmur,
        jenkins,
    )
}
"""The hash functions by name, in the order in which nutcracker lists them."""


def get_hash_function(name: str) -> Hash:
    """Return the hash function with the given name.

    Raises:
        ValueError: The name is unknown. The message lists the valid names.
    """
    function = HASHES.get(name)
    if function is None:
        raise ValueError(f"{name!r} is not a valid hash; choose from {', '.join(HASHES)}")
    return function


def signed_chars(key: bytes) -> Sequence[int]:
    """Return a key's bytes as signed chars, -128 to 127."""
    return key if key.isascii() else memoryview(key).cast("b")


def words(key: bytes) -> Sequence[int]:
    """Return a key's bytes as little-endian 32-bit words, padded with zeros."""
    count = len(key) + 3 >> 2
    return struct.unpack(f"<{count}I", key.ljust(count * 4, b"\0"))


def _crc16(value: Word, characters: Iterable[Word]) -> Word:
    for byte in characters:
        index = (value >> 8 ^ byte) & 0xFF
        index = index ^ index >> 4
        # The polynomial x^16 + x^12 + x^5 + 1, applied to both nibbles at once.
        value = value << 8 & MASK_32 ^ (index << 12 ^ index << 5 ^ index) & 0xFFFF
    return value


def _fnv1(value: Word, prime: int, characters: Iterable[Word]) -> Word:
    for byte in characters:
        value = (value * prime & MASK_32 ^ byte) & MASK_32
    return value


def _fnv1a(value: Word, prime: int, characters: Iterable[Word]) -> Word:
    for byte in characters:
        value = (value ^ byte) * prime & MASK_32
    return value


def _one_at_a_time(characters: Iterable[Word]) -> Word:
    value: Word = 0
    for byte in characters:
        value = value + byte & MASK_32
        value = value + (value << 10) & MASK_32
        value = value ^ value >> 6
    value = value + (value << 3) & MASK_32
    value = value ^ value >> 11
    return value + (value << 15) & MASK_32


def _hsieh(key: Sequence[Word], length: int) -> Word:
    value: Word = 0
    if not length:
        return value
    for word in key[: length >> 2]:
        value = value + (word & 0xFFFF) & MASK_32
        value = value << 16 & MASK_32 ^ (word >> 16) << 11 ^ value
        value = value + (value >> 11) & MASK_32
    if tail := length & 3:
        last = key[-1]
        value = value + (last & 0xFFFF) & MASK_32
        if tail == 3:
            value = value ^ value << 16 & MASK_32
            third = (last >> 16 ^ 0x80) - 0x80  # a signed character
            value = (value ^ third << 18) & MASK_32
            value = value + (value >> 11) & MASK_32
        elif tail == 2:
            value = value ^ value << 11 & MASK_32
            value = value + (value >> 17) & MASK_32
        else:
            value = value ^ value << 10 & MASK_32
            value = value + (value >> 1) & MASK_32
    value = value ^ value << 3 & MASK_32
    value = value + (value >> 5) & MASK_32
    value = value ^ value << 4 & MASK_32
    value = value + (value >> 17) & MASK_32
    value = value ^ value << 25 & MASK_32
    return value + (value >> 6) & MASK_32


def _murmur(key: Sequence[Word], length: int) -> Word:
    value: Word = SEED * length & MASK_32 ^ length
    for word in key[: length >> 2]:
        mixed = word * MURMUR_FACTOR & MASK_32
        mixed = (mixed ^ mixed >> 24) * MURMUR_FACTOR & MASK_32
        value = value * MURMUR_FACTOR & MASK_32 ^ mixed
    if length & 3:
        value = (value ^ key[-1]) * MURMUR_FACTOR & MASK_32
    value = (value ^ value >> 13) * MURMUR_FACTOR & MASK_32
    return value ^ value >> 15


def _jenkins(key: Sequence[Word], length: int) -> Word:
    a: Word = SEED + length + JENKINS_INITVAL & MASK_32
    b: Word = a
    c: Word = a
    if not length:
        return c
    # Mix three words at a time. The last one to three words (1 to 12 bytes) get the final mix.
    whole = (length - 1) // 12 * 3
    for at in range(0, whole, 3):
        a, b, c = a + key[at] & MASK_32, b + key[at + 1] & MASK_32, c + key[at + 2] & MASK_32
        a, c = a - c & MASK_32 ^ _rotate_left(c, 4), c + b & MASK_32
        b, a = b - a & MASK_32 ^ _rotate_left(a, 6), a + c & MASK_32
        c, b = c - b & MASK_32 ^ _rotate_left(b, 8), b + a & MASK_32
        a, c = a - c & MASK_32 ^ _rotate_left(c, 16), c + b & MASK_32
        b, a = b - a & MASK_32 ^ _rotate_left(a, 19), a + c & MASK_32
        c, b = c - b & MASK_32 ^ _rotate_left(b, 4), b + a & MASK_32
    rest = key[whole:]
    a = a + rest[0] & MASK_32
    b = b + rest[1] & MASK_32 if len(rest) > 1 else b
    c = c + rest[2] & MASK_32 if len(rest) > 2 else c
    c = (c ^ b) - _rotate_left(b, 14) & MASK_32
    a = (a ^ c) - _rotate_left(c, 11) & MASK_32
    b = (b ^ a) - _rotate_left(a, 25) & MASK_32
    c = (c ^ b) - _rotate_left(b, 16) & MASK_32
    a = (a ^ c) - _rotate_left(c, 4) & MASK_32
    b = (b ^ a) - _rotate_left(a, 14) & MASK_32
    return (c ^ b) - _rotate_left(b, 24) & MASK_32


def _rotate_left(value: Word, bits: int) -> Word:
    """Rotate a 32-bit word to the left."""
    return value << bits & MASK_32 | value >> 32 - bits


CHARACTER_HASHES: dict[str, Callable[[Iterable[Word]], Word]] = {
    "one_at_a_time": _one_at_a_time,
    "crc16": partial(_crc16, 0),
    "fnv1_64": partial(_fnv1, FNV_64_OFFSET_BASIS, FNV_64_PRIME),
    "fnv1a_64": partial(_fnv1a, FNV_64_OFFSET_BASIS, FNV_64_PRIME),
    "fnv1_32": partial(_fnv1, FNV_32_OFFSET_BASIS, FNV_32_PRIME),
    "fnv1a_32": partial(_fnv1a, FNV_32_OFFSET_BASIS, FNV_32_PRIME),
}
"""The arithmetic of the hashes that read a key as signed chars."""

WORD_HASHES: dict[str, Callable[[Sequence[Word], int], Word]] = {
    "hsieh": _hsieh,
    "murmur": _murmur,
    "jenkins": _jenkins,
}
"""The arithmetic of the hashes that take a key's words and its (nonzero) length."""
