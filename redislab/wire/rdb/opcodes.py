"""The constants of the RDB format (`src/rdb.h` of Redis 7.0), plus those of later servers.

Files are written in the 7.0 format. Files from Redis 7.2 to 8 and Valkey 8 and 9 can also be read.
"""

from enum import IntEnum

VERSION = 10  # the version that is written
NEWEST_VERSION = 17  # Redis 8
VALKEY_VERSIONS = range(80, 82)  # Valkey 9 has its own numbering; Valkey 8 uses Redis 7.2's
FIRST_VERSION_WITH_CHECKSUM = 5
MAGIC = b"REDIS"
VALKEY_MAGIC = b"VALKEY"
MAGICS = (MAGIC, VALKEY_MAGIC)  # the accepted file signatures
HEADER_BYTES = 9  # the magic and the digits of the version
CHECKSUM_BYTES = 8


class Type(IntEnum):
    """The type of a value, with its encoding."""

    STRING = 0
    LIST = 1
    SET = 2
    ZSET = 3
    HASH = 4
    ZSET_2 = 5
    MODULE = 6
    MODULE_2 = 7
    HASH_ZIPMAP = 9
    LIST_ZIPLIST = 10
    SET_INTSET = 11
    ZSET_ZIPLIST = 12
    HASH_ZIPLIST = 13
    LIST_QUICKLIST = 14
    STREAM_LISTPACKS = 15
    HASH_LISTPACK = 16
    ZSET_LISTPACK = 17
    LIST_QUICKLIST_2 = 18
    STREAM_LISTPACKS_2 = 19
    # Later than 7.0, never written.
    SET_LISTPACK = 20
    STREAM_LISTPACKS_3 = 21
    HASH_EXPIRING_RC = 22  # 7.4 release candidates; also Valkey's only type for this
    HASH_EXPIRING_LISTPACK_RC = 23
    HASH_EXPIRING = 24
    HASH_EXPIRING_LISTPACK = 25
    STREAM_LISTPACKS_4 = 26
    STREAM_LISTPACKS_5 = 27


class Opcode(IntEnum):
    """The opcodes that can appear in place of a value type."""

    SLOT_INFO = 244  # later than 7.0: the key count of a cluster slot
    FUNCTION_2 = 245
    FUNCTION = 246  # written by the 7.0 release candidates
    MODULE_AUX = 247
    IDLE = 248
    FREQUENCY = 249
    AUX = 250
    RESIZE_DB = 251
    EXPIRES_MS = 252
    EXPIRES_S = 253
    SELECT_DB = 254
    END = 255


ALL_TYPES = frozenset(Type)
TYPES = frozenset(kind for kind in Type if kind <= Type.STREAM_LISTPACKS_2)  # the types of 7.0
FIRST_OPCODE = 128  # in any version, a byte from here on is not a type
EXPIRING_HASH_TYPES = frozenset(range(Type.HASH_EXPIRING_RC, Type.HASH_EXPIRING_LISTPACK + 1))
MODULE_TYPES = frozenset({Type.MODULE, Type.MODULE_2})

# The first two bits of a length, or its whole first byte, give its encoding.
LENGTH_14_BITS = 0x40
LENGTH_32_BITS = 0x80
LENGTH_64_BITS = 0x81
ENCVAL_MASK = 0xC0  # not a length, but one of these special string encodings:
STRING_INT8, STRING_INT16, STRING_INT32, STRING_LZF = 0xC0, 0xC1, 0xC2, 0xC3

# A node of a list of type LIST_QUICKLIST_2.
NODE_PLAIN, NODE_PACKED = 1, 2

MODULE_UINT = 2  # the opcode before a number in module data

ENTRIES_READ_UNKNOWN = 2**64 - 1  # a consumer group's unknown entries-read count: -1 in 64 bits
