"""Argument checking for Python functions that are called from Lua.

Follows the `luaL_check...` functions of Lua's auxiliary library (`deps/lua/src/lauxlib.c` of Redis
7.0): numeric strings count as numbers, numbers count as strings, and errors identify an argument by
position.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.server.scripting.lua import Lua


class LibraryError(Exception):
    """A library function was called with invalid arguments.

    Attributes:
        text: The error message as bytes.
    """

    def __init__(self, text: str | bytes) -> None:
        super().__init__(text)
        self.text = text if isinstance(text, bytes) else text.encode("utf-8", "surrogateescape")


class Arguments:
    """The arguments of a library call, with type-checked accessors (`luaL_check...`)."""

    def __init__(self, lua: Lua, name: str, values: tuple[Any, ...]) -> None:
        self._lua = lua
        self._name = name
        self.values = values

    def bad_argument(self, position: int, reason: str) -> LibraryError:
        """Return the error for the argument at a 1-based position."""
        return LibraryError(f"bad argument #{position} to '{self._name}' ({reason})")

    def number(self, position: int, default: float | None = None) -> float:
        """Return the number at a 1-based position; numeric strings are converted."""
        missing = position > len(self.values)
        value = None if missing else self.values[position - 1]
        if value is None and default is not None:
            return default
        found = as_number(value)
        if found is None:
            kind = "no value" if missing else self._lua.kind_of(value)
            raise self.bad_argument(position, f"number expected, got {kind}")
        return found

    def integer(self, position: int, default: int | None = None) -> int:
        """Return the integer at a 1-based position, truncating any fraction."""
        return to_integer(self.number(position, default))

    def string(self, position: int) -> bytes:
        """Return the string at a 1-based position; numbers are converted."""
        missing = position > len(self.values)
        value = None if missing else self.values[position - 1]
        if isinstance(value, bytes):
            return value
        if isinstance(value, (int, float)) and not isinstance(value, bool):
            return number_text(value, 14)
        kind = "no value" if missing else self._lua.kind_of(value)
        raise self.bad_argument(position, f"string expected, got {kind}")


def number_text(number: float, digits: int) -> bytes:
    """Format a number like C's `%.<digits>g`."""
    if isinstance(number, int) and abs(number) < 10**digits:
        return b"%d" % number
    if math.isnan(number):
        return b"-nan" if math.copysign(1, number) < 0 else b"nan"
    return b"%.*g" % (digits, float(number))


def as_number(value: Any) -> float | None:
    """Convert a number or numeric string like `lua_tonumber`; return None otherwise."""
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return value
    if isinstance(value, bytes):
        try:
            return float(value)
        except ValueError:
            return None
    return None


def to_integer(number: float) -> int:
    """Convert a number to a 64-bit integer like a C cast; out of range gives the minimum."""
    if math.isnan(number) or not -(2.0**63) <= number < 2.0**63:
        return -(2**63)
    return int(number)
