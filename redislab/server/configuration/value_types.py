"""Directive value types: how each is parsed, shown by CONFIG GET and written by CONFIG REWRITE.

Follows the typed tables in `src/config.c` of Redis 7.0, with identical error messages. A
`ValueType` is stateless: the value lives in `Config` as a plain Python value, documented on each
type. Text is `str`; invalid UTF-8 passes through as surrogate escapes.
"""

import errno
import os
import re
import stat
from pathlib import Path
from typing import ClassVar, NamedTuple

from redislab.engine.arguments import parse_float, parse_int
from redislab.engine.errors import CommandError
from redislab.wire.clitext import quote
from redislab.wire.cnumbers import strtoll

_BYTES_PER_UNIT = {
    "": 1,
    "b": 1,
    "k": 10**3,
    "kb": 2**10,
    "m": 10**6,
    "mb": 2**20,
    "g": 10**9,
    "gb": 2**30,
}
_MEMORY_SIZE_PATTERN = re.compile(rb"(\d*)([a-zA-Z]*)")
_PROC_TITLE_TEMPLATE = re.compile(
    r"(?:[^{]|\{\{|\{(?:title|listen-addr|server-mode|port|tls-port|config-file|unixsocket)\})*",
    re.DOTALL,
)
_C_NUMBER = re.compile(rb"\s*[+-]?\d+")
_C_INT_MODULUS = 2**32
_MAX_ERROR_BYTES = 255  # the longest list of choices that Redis prints
WRONG_ARITY_ERROR = "wrong number of arguments"
BIND_ADDRESSES_MAX = 16
HOSTNAME_MAX = 255


class ConfigValueError(Exception):
    """An invalid value for a directive, with Redis's error message."""


class BufferLimit(NamedTuple):
    """The `client-output-buffer-limit` of one client class; 0 means no limit."""

    hard_bytes: int
    soft_bytes: int
    soft_seconds: int


class ValueType:
    """Base class for directive value types; subclasses override `_parse`, `_show` and `_lines`.

    Attributes:
        multi: Whether the directive takes multiple arguments.
    """

    multi = False

    def parse(self, words: list[bytes], current: object, *, first: bool | None) -> object:
        """Parse a directive's arguments into its value.

        Args:
            words: The arguments after the directive name.
            current: The current value, for directives that update only part of it.
            first: When reading files, whether this is the directive's first occurrence; None for
                CONFIG SET.

        Raises:
            ConfigValueError: The arguments are invalid.
        """
        if not self.multi and len(words) != 1:
            raise ConfigValueError(WRONG_ARITY_ERROR)
        return self._parse(words, current, first=first)

    def show(self, value: object) -> bytes:
        """Format the value for CONFIG GET."""
        return self._show(value)

    def lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        """Return (arguments, required) for each line that CONFIG REWRITE may write."""
        return self._lines(value, default)

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> object:
        raise NotImplementedError

    def _show(self, value: object) -> bytes:
        return to_bytes(str(value))

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        return [(self._show(value), value != default)]


def to_text(word: bytes) -> str:
    """Decode bytes as UTF-8, preserving invalid bytes as surrogate escapes."""
    return word.decode("utf-8", "surrogateescape")


def c_string(word: bytes) -> bytes:
    """Return the part of a word that C sees: up to its first NUL byte."""
    return word.partition(b"\0")[0]


def to_bytes(text: str) -> bytes:
    """Encode text back to its original bytes; the inverse of `to_text`."""
    return text.encode("utf-8", "surrogateescape")


class Bool(ValueType):
    """A yes/no directive, stored as a `bool`. If `refusal` is set, "yes" fails with that error."""

    def __init__(self, refusal: str = "") -> None:
        self.refusal = refusal

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> bool:
        word = words[0].lower()
        if word not in {b"yes", b"no"}:
            raise ConfigValueError("argument must be 'yes' or 'no'")
        if self.refusal and word == b"yes":
            raise ConfigValueError(self.refusal)
        return word == b"yes"

    def _show(self, value: object) -> bytes:
        return b"yes" if value else b"no"


class Text(ValueType):
    """A string directive, stored as a `str`. With `empty_is_unset`, "" is not rewritten.

    As in Redis, the value ends at the first NUL byte unless it is `binary`, like passwords.
    """

    def __init__(
        self, check: str = "", *, empty_is_unset: bool = False, binary: bool = False
    ) -> None:
        self.binary = binary
        self.check = check
        self.empty_is_unset = empty_is_unset

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> str:
        text = to_text(words[0] if self.binary else c_string(words[0]))
        if self.check:
            _check_text(self.check, text)
        return text

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        if self.empty_is_unset and not value:
            return []
        return [(quote(self._show(value)).encode(), value != default)]


def _check_text(check: str, text: str) -> None:
    """Validate a string as a hostname, process title or file name, as `check` selects."""
    if check == "hostname":
        if len(text) > HOSTNAME_MAX:
            raise ConfigValueError("Hostnames must be less than 256 characters")
        if not re.fullmatch(r"[A-Za-z0-9.-]*", text):
            raise ConfigValueError(
                "Hostnames may only contain alphanumeric characters, hyphens or dots"
            )
    elif check == "title":
        shown = re.sub(r"\{(?:title|server-mode|unixsocket)\}", "", text).strip(" ")
        if not shown or not _PROC_TITLE_TEMPLATE.fullmatch(text):
            raise ConfigValueError("template format is invalid or contains unknown variables")
    else:
        name, kind = check.rstrip("!").split(":")
        if check.endswith("!") and not text:
            raise ConfigValueError(f"{name} can't be empty")
        if "/" in text or "\\" in text:
            raise ConfigValueError(f"{name} can't be a path, just a {kind}")


class Choice(ValueType):
    """An enum directive, stored as a `str` from `names`. Synonyms map to their canonical name."""

    def __init__(self, names: list[str], synonyms: dict[str, str] | None = None) -> None:
        self.names = names
        self.synonyms = synonyms or {}

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> str:
        word = to_text(words[0]).lower()
        if word not in self.names:
            raise _invalid_choice_error(self.names)
        return self.synonyms.get(word, word)


class Choices(ValueType):
    """A multi-choice directive, stored as a space-separated `str` in the order of `names`."""

    multi = True

    def __init__(self, names: list[str]) -> None:
        self.names = names

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> str:
        given = {to_text(word).lower() for word in words}
        if not given or not given <= set(self.names):
            raise _invalid_choice_error(self.names)
        if {"save", "nosave"} <= given:
            raise ConfigValueError("shutdown options SAVE and NOSAVE can't be used simultaneously")
        return " ".join(n for n in self.names[1:] if n in given) or self.names[0]


def _invalid_choice_error(names: list[str]) -> ConfigValueError:
    message = "argument(s) must be one of the following: " + ", ".join(names)
    return ConfigValueError(message[:_MAX_ERROR_BYTES])


class Number(ValueType):
    """A bounded numeric directive, stored as an `int`.

    Args:
        form: "int", "octal", "memory" (with units such as 5mb) or "percent" (a memory size, or 5%,
            stored as -5).
        low, high: The inclusive bounds.
        unsigned: Whether negative numbers wrap around, which only affects the error message.
    """

    def __init__(self, form: str, low: int, high: int, *, unsigned: bool) -> None:
        self.form = form
        self.low = low
        self.high = high
        self.unsigned = unsigned

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> int:
        value = self._read(words[0])
        if self.form == "percent" and value < 0:
            if value < self.low:
                raise ConfigValueError(f"percentage argument must be less or equal to {-self.low}")
        elif not self.low <= (value % 2**64 if self.unsigned else value) <= self.high:
            low, high = (f"{n:o}" if self.form == "octal" else n for n in (self.low, self.high))
            raise ConfigValueError(f"argument must be between {low} and {high} inclusive")
        return value % 2**64 if self.unsigned else value

    def _read(self, word: bytes) -> int:
        """Parse an integer, octal, memory size or percentage (returned negated)."""
        if self.form == "int":
            try:
                return parse_int(word)
            except CommandError:
                raise ConfigValueError("argument couldn't be parsed into an integer") from None
        if self.form == "octal":
            if word and not re.fullmatch(rb"\s*[+-]?[0-7]+", word):
                raise ConfigValueError("argument couldn't be parsed as an octal number")
            return int(word or b"0", 8)
        value = parse_memory(word)
        if value is not None:
            return value
        if self.form == "memory":
            raise ConfigValueError("argument must be a memory value")
        try:
            percent = parse_int(word[:-1]) if word.endswith(b"%") else -1
        except CommandError:
            percent = -1
        if percent < 0:
            raise ConfigValueError("argument must be a memory or percent value")
        return -percent

    def _show(self, value: object) -> bytes:
        assert isinstance(value, int)
        if self.form == "octal":
            return b"%o" % value
        if self.form == "percent" and value < 0:
            return b"%d%%" % -value
        return b"%d" % value

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        assert isinstance(value, int)
        plain = self.form in {"int", "octal"} or value < 0
        return [(self._show(value) if plain else format_memory(value), value != default)]


def parse_memory(word: bytes) -> int | None:
    """Parse a size such as 100, 5k, 5kb or 1gb into signed 64-bit bytes; None if invalid."""
    match = _MEMORY_SIZE_PATTERN.fullmatch(word)
    if not match or len(match[1]) > 127:
        return None
    unit = _BYTES_PER_UNIT.get(match[2].decode().lower())
    if unit is None:
        return None
    count = min(int(match[1] or b"0"), 2**64 - 1)
    return (count * unit + 2**63) % 2**64 - 2**63


def format_memory(value: int) -> bytes:
    """Format a size in the largest unit that divides it evenly, as in redis.conf."""
    for unit in ("gb", "mb", "kb"):
        if value and value % _BYTES_PER_UNIT[unit] == 0:
            return b"%d%b" % (value // _BYTES_PER_UNIT[unit], unit.encode())
    return b"%d" % value


def _c_number(word: bytes) -> int | None:
    """Parse a whole argument like C's strtoll; return 0 if it is empty and None if invalid."""
    if not word:
        return 0
    return strtoll(word) if _C_NUMBER.fullmatch(word) else None


def _c_int(value: int) -> int:
    """Wrap a number to a signed 32-bit integer."""
    return (value + 2**31) % _C_INT_MODULUS - 2**31


class SavePoints(ValueType):
    """`save`: a tuple of (seconds, changes) save points. Additional lines add points."""

    multi = True

    def _parse(
        self, words: list[bytes], current: object, *, first: bool | None
    ) -> tuple[tuple[int, int], ...]:
        if words == [b""]:
            return ()
        numbers = [_c_number(word) for word in words]
        if len(numbers) % 2:
            raise ConfigValueError("Invalid save parameters")
        points: list[tuple[int, int]] = []
        for seconds, changes in zip(numbers[::2], numbers[1::2], strict=True):
            if seconds is None or changes is None or seconds < 1 or changes < 0:
                raise ConfigValueError("Invalid save parameters")
            points.append((seconds, _c_int(changes)))
        earlier = current if first is False and isinstance(current, tuple) else ()
        return (*earlier, *points)

    def _show(self, value: object) -> bytes:
        assert isinstance(value, tuple)
        return b" ".join(b"%d %d" % point for point in value)

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        assert isinstance(value, tuple)
        return [(b"%d %d" % point, True) for point in value] or [(b'""', True)]


class BufferLimits(ValueType):
    """`client-output-buffer-limit`: three `BufferLimit`s, for normal, replica and pubsub."""

    multi = True
    _classes: ClassVar = {b"normal": 0, b"slave": 1, b"replica": 1, b"pubsub": 2}

    def _parse(
        self, words: list[bytes], current: object, *, first: bool | None
    ) -> tuple[BufferLimit, ...]:
        if len(words) % 4:
            raise ConfigValueError("Wrong number of arguments in buffer limit configuration.")
        limits = list(current) if isinstance(current, tuple) else [BufferLimit(0, 0, 0)] * 3
        for at in range(0, len(words), 4):
            which = self._classes.get(words[at].lower())
            if which is None:
                raise ConfigValueError(
                    "Invalid client class specified in buffer limit configuration."
                )
            hard, soft = parse_memory(words[at + 1]), parse_memory(words[at + 2])
            seconds = _c_number(words[at + 3])
            if hard is None or soft is None or seconds is None or _c_int(seconds) < 0:
                raise ConfigValueError(
                    "Error in hard, soft or soft_seconds setting in buffer limit configuration."
                )
            limits[which] = BufferLimit(hard % 2**64, soft % 2**64, _c_int(seconds))
        return tuple(limits)

    def _show(self, value: object) -> bytes:
        assert isinstance(value, tuple)
        names = (b"normal", b"slave", b"pubsub")
        return b" ".join(
            b"%b %d %d %d" % (name, hard, soft, seconds)
            for name, (hard, soft, seconds) in zip(names, value, strict=True)
        )

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        assert isinstance(value, tuple)
        assert isinstance(default, tuple)
        names = (b"normal", b"replica", b"pubsub")
        return [
            (
                b"%b %b %b %d"
                % (name, format_memory(now.hard_bytes), format_memory(now.soft_bytes), now[2]),
                now != before,
            )
            for name, now, before in zip(names, value, default, strict=True)
        ]


class OomScores(ValueType):
    """`oom-score-adj-values`: three numbers."""

    multi = True

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> tuple[int, ...]:
        if len(words) != 3:
            raise ConfigValueError(WRONG_ARITY_ERROR)
        numbers = [_c_number(word) for word in words]
        found = tuple(n for n in numbers if n is not None and -2000 <= n <= 2000)
        if len(found) < 3:
            raise ConfigValueError(
                "Invalid oom-score-adj-values, elements must be between -2000 and 2000."
            )
        return found

    def _show(self, value: object) -> bytes:
        assert isinstance(value, tuple)
        return b" ".join(b"%d" % score for score in value)


class KeyspaceEvents(ValueType):
    """`notify-keyspace-events`: a `str` of flags in the order in which Redis shows them."""

    _all = "g$lshzxetd"

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> str:
        given = to_text(words[0])
        if not set(given) <= set("A" + self._all + "nKEm"):
            raise ConfigValueError("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
        if "A" in given or set(self._all) <= set(given):
            classes = "A" + "n" * ("n" in given)
        else:
            classes = "".join(flag for flag in self._all + "n" if flag in given)
        return classes + "".join(flag for flag in "KEm" if flag in given)

    def _show(self, value: object) -> bytes:
        return to_bytes(str(value).replace("An", "A"))  # Redis omits n after A

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        return [(quote(self._show(value)).encode(), value != default)]


class Addresses(ValueType):
    """`bind`: a tuple of addresses; a leading `-` marks an address as optional."""

    multi = True

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> tuple[str, ...]:
        if len(words) > BIND_ADDRESSES_MAX:
            raise ConfigValueError("Too many bind addresses specified.")
        return () if words == [b""] else tuple(to_text(word) for word in words)

    def _show(self, value: object) -> bytes:
        assert isinstance(value, tuple)
        return to_bytes(" ".join(value))

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        assert isinstance(value, tuple)
        return [] if value == default else [(b" ".join(map(_host_word, value or [""])), True)]


class ReplicaOf(ValueType):
    """`replicaof`: host and port as a pair, None for a master."""

    multi = True

    def _parse(
        self, words: list[bytes], current: object, *, first: bool | None
    ) -> tuple[str, int] | None:
        if len(words) != 2:
            raise ConfigValueError(WRONG_ARITY_ERROR)
        if [word.lower() for word in words] == [b"no", b"one"]:
            return None
        port = _c_number(words[1])
        if port is None or not 0 <= _c_int(port) <= 65535:
            raise ConfigValueError("Invalid master port")
        return to_text(words[0]), _c_int(port)

    def _show(self, value: object) -> bytes:
        return to_bytes(f"{value[0]} {value[1]}") if isinstance(value, tuple) else b""

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        if not isinstance(value, tuple):
            return []
        return [(b"%b %d" % (_host_word(value[0]), value[1]), True)]


def _host_word(host: str) -> bytes:
    """Quote an unusual host, which could otherwise break the file or add a line to it."""
    word = to_bytes(host)
    return word if re.fullmatch(rb"[\w.:*%-]+", word) else quote(word).encode()


class Percentiles(ValueType):
    """`latency-tracking-info-percentiles`: a tuple of percentages."""

    multi = True

    def _parse(
        self, words: list[bytes], current: object, *, first: bool | None
    ) -> tuple[float, ...]:
        if words == [b""]:
            return ()
        found: list[float] = []
        for word in words:
            try:
                percent = parse_float(word)
            except CommandError:
                raise ConfigValueError(
                    "Invalid latency-tracking-info-percentiles parameters"
                ) from None
            if not 0.0 <= percent <= 100.0:
                raise ConfigValueError(
                    "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]"
                )
            found.append(percent)
        return tuple(found)

    def _show(self, value: object) -> bytes:
        assert isinstance(value, tuple)
        return " ".join(format_percent(percent) for percent in value).encode()

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        return [(self._show(value) or b'""', True)]


def format_percent(percent: float) -> str:
    """Format a percentage with up to six decimal places and no trailing zeros."""
    return f"{percent:f}".rstrip("0").rstrip(".")


class Directory(ValueType):
    """`dir`: the absolute path of an existing directory. The process does not chdir to it."""

    def _parse(self, words: list[bytes], current: object, *, first: bool | None) -> str:
        name = to_text(c_string(words[0]))
        if not name:
            raise ConfigValueError(os.strerror(errno.ENOENT))
        if name == current:
            # The node's current directory may not exist on the local file system.
            return str(current)
        path = Path(str(current), name)
        try:
            path = path.resolve(strict=True)
            if not stat.S_ISDIR(path.stat().st_mode):
                raise ConfigValueError(os.strerror(errno.ENOTDIR))
        except OSError as failure:
            raise ConfigValueError(os.strerror(failure.errno or errno.EIO)) from None
        if not os.access(path, os.X_OK):
            raise ConfigValueError(os.strerror(errno.EACCES))
        return str(path)

    def _lines(self, value: object, default: object) -> list[tuple[bytes, bool]]:
        return [(quote(self._show(value)).encode(), True)]
