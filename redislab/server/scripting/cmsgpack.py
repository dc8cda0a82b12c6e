"""The cmsgpack (MessagePack) library for scripts (`deps/lua/src/lua_cmsgpack.c` of Redis 7.0).

Values are packed in their shortest form. A table whose keys are exactly 1 to n is an array; any
other table is a map. Tables nested more than 16 deep are packed as nil.
"""

from __future__ import annotations

import math
import struct
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from redislab.server.scripting.arguments import Arguments, LibraryError

if TYPE_CHECKING:
    from redislab.server.scripting.lua import Lua

_NESTING_MAX = 16
_NUMBER_FORMAT_BY_TYPE = {
    0xCA: ">f", 0xCB: ">d", 0xCC: ">B", 0xCD: ">H", 0xCE: ">I", 0xCF: ">Q",
    0xD0: ">b", 0xD1: ">h", 0xD2: ">i", 0xD3: ">q",
}  # fmt: skip
_CONSTANT_BY_TYPE = {0xC0: None, 0xC2: False, 0xC3: True}
# Type byte -> (value type, size of the length field in bytes).
_LENGTH_FIELD_BY_TYPE = {
    0xD9: ("text", 1), 0xDA: ("text", 2), 0xDB: ("text", 4),
    0xDC: ("list", 2), 0xDD: ("list", 4), 0xDE: ("map", 2), 0xDF: ("map", 4),
}  # fmt: skip
# (type byte, struct format, minimum, exclusive maximum) of each integer encoding.
_INTEGER_ENCODINGS = (
    (0xCC, ">B", 0, 2**8), (0xCD, ">H", 0, 2**16), (0xCE, ">I", 0, 2**32), (0xCF, ">Q", 0, 2**64),
    (0xD0, ">b", -(2**7), 0), (0xD1, ">h", -(2**15), 0), (0xD2, ">i", -(2**31), 0),
    (0xD3, ">q", -(2**63), 0),
)  # fmt: skip


def library(lua: Lua) -> dict[bytes, Any]:
    """Create the cmsgpack library."""

    def with_arguments(name: str, run: Callable[[Arguments], Any]) -> Callable[..., Any]:
        return lambda *values: run(Arguments(lua, name, values))

    def pack(arguments: Arguments) -> bytes:
        if not arguments.values:
            raise arguments.bad_argument(0, "MessagePack pack needs input.")
        return b"".join(_pack(lua, value, 0) for value in arguments.values)

    return {
        b"pack": with_arguments("pack", pack),
        b"unpack": with_arguments("unpack", lambda a: _unpack_all(lua, a.string(1))),
        b"unpack_one": with_arguments(
            "unpack_one", lambda a: _unpack_some(lua, 1, a.integer(2, 0), a.string(1))
        ),
        b"unpack_limit": with_arguments(
            "unpack_limit", lambda a: _unpack_some(lua, a.integer(2), a.integer(3, 0), a.string(1))
        ),
        b"_NAME": b"cmsgpack",
        b"_VERSION": b"lua-cmsgpack 0.4.0",
        b"_COPYRIGHT": b"Copyright (C) 2012, Salvatore Sanfilippo",
        b"_DESCRIPTION": b"MessagePack C implementation for Lua",
    }


# -- packing --------------------------------------------------------------------------------------


def _pack(lua: Lua, value: Any, level: int) -> bytes:
    if isinstance(value, bool):
        return b"\xc3" if value else b"\xc2"
    if isinstance(value, bytes):
        return _pack_header(len(value), 0xA0, 32, (0xD9, 0xDA, 0xDB)) + value
    if isinstance(value, (int, float)):
        return _pack_number(value)
    if lua.kind_of(value) != "table" or level == _NESTING_MAX:
        return b"\xc0"
    items = dict(value.items())
    if _is_array(items):
        body = b"".join(_pack(lua, items[at], level + 1) for at in range(1, len(items) + 1))
        return _pack_header(len(items), 0x90, 16, (None, 0xDC, 0xDD)) + body
    body = b"".join(_pack(lua, part, level + 1) for pair in items.items() for part in pair)
    return _pack_header(len(items), 0x80, 16, (None, 0xDE, 0xDF)) + body


def _is_array(items: dict[Any, Any]) -> bool:
    if not all(isinstance(key, int) and not isinstance(key, bool) and key > 0 for key in items):
        return False
    return max(items, default=0) == len(items)


def _pack_number(number: float) -> bytes:
    if math.isfinite(number) and number == int(number) and -(2**63) <= number < 2**63:
        return _pack_integer(int(number))
    try:
        short = struct.pack(">f", number)
    except OverflowError:
        short = b""
    if short and struct.unpack(">f", short)[0] == number:
        return b"\xca" + short
    return b"\xcb" + struct.pack(">d", number)


def _pack_integer(number: int) -> bytes:
    if -32 <= number < 128:
        return struct.pack(">b", number)
    for first, form, least, beyond in _INTEGER_ENCODINGS:
        if least <= number < beyond:
            return bytes([first]) + struct.pack(form, number)
    raise AssertionError(number)


def _pack_header(
    count: int, short: int, short_max: int, kinds: tuple[int | None, int, int]
) -> bytes:
    """Encode the shortest type and length header of a string, array or map."""
    if count < short_max:
        return bytes([short | count])
    for kind, size in zip(kinds, (1, 2, 4), strict=True):
        if kind is not None and count < 256**size:
            return bytes([kind]) + count.to_bytes(size, "big")
    raise LibraryError("too large for MessagePack")


# -- unpacking ------------------------------------------------------------------------------------


def _unpack_all(lua: Lua, data: bytes) -> Any:
    values = []
    at = 0
    while at < len(data):
        value, at = _unpack(lua, data, at)
        values.append(value)
    return values[0] if len(values) == 1 else tuple(values)


def _unpack_some(lua: Lua, limit: int, offset: int, data: bytes) -> Any:
    """Unpack up to `limit` values; return the next offset (-1 at the end) and the values."""
    if limit < 0 or offset < 0:
        raise LibraryError(
            f"Invalid request to unpack with offset of {offset} and limit of {len(data)}."
        )
    if offset > len(data):
        raise LibraryError(f"Start offset {offset} greater than input length {len(data)}.")
    if not limit and not offset:
        return _unpack_all(lua, data)
    values: list[Any] = []
    at = offset
    while at < len(data) and len(values) < limit:
        value, at = _unpack(lua, data, at)
        values.append(value)
    return (-1 if at == len(data) else at, *values)


def _unpack(lua: Lua, data: bytes, at: int) -> tuple[Any, int]:
    """Decode the value at offset `at`; return it and the next offset."""
    (kind,), at = _take(data, at, 1)
    if kind < 0x80:
        return kind, at
    if kind >= 0xE0:
        return kind - 256, at
    if kind in _CONSTANT_BY_TYPE:
        return _CONSTANT_BY_TYPE[kind], at
    if kind in _NUMBER_FORMAT_BY_TYPE:
        form = _NUMBER_FORMAT_BY_TYPE[kind]
        packed, at = _take(data, at, struct.calcsize(form))
        return struct.unpack(form, packed)[0], at
    family, count, at = _length(kind, data, at)
    if family == "text":
        return _take(data, at, count)
    items = []
    for _ in range(count * 2 if family == "map" else count):
        item, at = _unpack(lua, data, at)
        items.append(item)
    if family == "map":
        return lua.table(dict(zip(items[::2], items[1::2], strict=True))), at
    return lua.array(items), at


def _length(kind: int, data: bytes, at: int) -> tuple[str, int, int]:
    """Return (type, item or byte count, payload offset) for a string, array or map."""
    if kind in _LENGTH_FIELD_BY_TYPE:
        family, size = _LENGTH_FIELD_BY_TYPE[kind]
        packed, at = _take(data, at, size)
        return family, int.from_bytes(packed, "big"), at
    if kind >= 0xC0:
        raise LibraryError("Bad data format in input.")
    if kind >= 0xA0:
        return "text", kind & 0x1F, at
    return ("list" if kind >= 0x90 else "map"), kind & 0x0F, at


def _take(data: bytes, at: int, size: int) -> tuple[bytes, int]:
    """Return `size` bytes from offset `at`, and the offset after them."""
    if len(data) < at + size:
        raise LibraryError("Missing bytes in input.")
    return data[at : at + size], at + size
