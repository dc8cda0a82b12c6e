"""DUMP and RESTORE (`src/cluster.c` of Redis 7.0).

A payload is always validated as deeply as Redis 7.0 does with `sanitize-dump-payload yes`, whatever
the configuration, so corrupt data never ends up in a key.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from redislab.engine.arguments import parse_int
from redislab.engine.errors import CommandError, syntax_error
from redislab.engine.keyspace import Engine
from redislab.engine.rdbvalues import decode, encode
from redislab.engine.table import Caller, Reply, command
from redislab.engine.values import INT64_MAX, INT64_MIN
from redislab.wire.rdb.faults import RdbError, UnsupportedError
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.payload import add_footer, has_valid_footer, read_value
from redislab.wire.rdb.strings import make_string_writer
from redislab.wire.resp import NULL, OK, bulk

BUSY_KEY = "BUSYKEY Target key name already exists."
BAD_FOOTER = "ERR DUMP payload version or checksum are wrong"
BAD_FORMAT = "ERR Bad data format"
_FREQUENCY_MAX = 255
_STRING_TYPE_BYTE = bytes((Type.STRING,))


# -- payloads -----------------------------------------------------------------------------------


def dump_value(engine: Engine, value: Any) -> bytes:
    """The payload of a value, as DUMP answers it and MIGRATE sends it."""
    if type(value) is bytes:
        return add_footer(_STRING_TYPE_BYTE + make_string_writer(engine.compress)(value))
    kind, body = encode(value, make_string_writer(engine.compress), engine.limits)
    return add_footer(bytes((kind,)) + b"".join(body))


def load_value(c: Caller, key: bytes, payload: bytes) -> Any:
    """Decode the value in a RESTORE payload for a key.

    Raises:
        CommandError: The payload is corrupt, comes from a newer version, or holds no value.
    """
    if not has_valid_footer(payload):
        raise CommandError(BAD_FOOTER)
    try:
        kind, value = read_value(payload)
    except UnsupportedError as error:
        raise CommandError(f"ERR {UnsupportedError(error.detail, key).reason}") from None
    except RdbError:
        raise CommandError(BAD_FORMAT) from None
    if not value and kind != Type.STRING:
        raise CommandError(BAD_FORMAT)
    return decode(kind, value, c.engine.limits)


# -- commands -----------------------------------------------------------------------------------


@command("dump")
def dump(c: Caller, args: list[bytes]) -> Reply:
    """DUMP key."""
    value = c.db.lookup_read(args[1])
    return NULL[c.resp] if value is None else bulk(dump_value(c.engine, value))


@command("restore", "restore-asking")
def restore(c: Caller, args: list[bytes]) -> Reply:
    """RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]."""
    options = _parse_options(args) if len(args) > 4 else _NO_OPTIONS
    db, key = c.db, args[1]
    if not options.replace and db.lookup(key) is not None:
        raise CommandError(BUSY_KEY)
    ttl_ms = 0 if args[2] == b"0" else parse_int(args[2])
    if ttl_ms < 0:
        raise CommandError("ERR Invalid TTL value, must be >= 0")
    value = load_value(c, key, args[3])
    deleted = options.replace and db.remove(key)
    at_ms = _expiry(c, ttl_ms, absolute=options.absolute) if ttl_ms else None
    if at_ms is not None and c.engine.expires_by_itself and at_ms <= c.engine.now_ms():
        if deleted:
            db.changed(key, b"del")
            c.rewrite(b"DEL", key)
        return OK
    db.values[key] = value
    db.signal_ready(key)
    if at_ms is not None:
        db.set_expiry(key, at_ms)
        if not options.absolute:
            c.rewrite(args[0], key, b"%d" % at_ms, *args[3:], b"ABSTTL")
    db.changed(key, b"restore")
    c.engine.access_tracker.restore(db, key, options.idle_s, options.frequency)
    return OK


class _Options(NamedTuple):
    """The options of RESTORE, which follow the payload."""

    replace: bool = False
    absolute: bool = False
    idle_s: int | None = None
    frequency: int | None = None


_NO_OPTIONS = _Options()


def _parse_options(args: list[bytes]) -> _Options:
    """The options; IDLETIME and FREQ exclude each other."""
    options = _NO_OPTIONS
    words = iter(args[4:])
    for word in words:
        match word.lower():
            case b"replace":
                options = options._replace(replace=True)
            case b"absttl":
                options = options._replace(absolute=True)
            case b"idletime" if options.frequency is None:
                options = options._replace(idle_s=_next_integer(words))
                if (options.idle_s or 0) < 0:
                    raise CommandError("ERR Invalid IDLETIME value, must be >= 0")
            case b"freq" if options.idle_s is None:
                options = options._replace(frequency=_next_integer(words))
                if not 0 <= (options.frequency or 0) <= _FREQUENCY_MAX:
                    raise CommandError("ERR Invalid FREQ value, must be >= 0 and <= 255")
            case _:
                raise syntax_error()
    return options


def _next_integer(words: Iterator[bytes]) -> int:
    word = next(words, None)
    if word is None:
        raise syntax_error()
    return parse_int(word)


def _expiry(c: Caller, ttl_ms: int, *, absolute: bool) -> int:
    """Return the expiry time in milliseconds since the epoch, wrapping at 64 bits as in C."""
    if absolute:
        return ttl_ms
    at_ms = ttl_ms + c.engine.now_ms()
    return at_ms if at_ms <= INT64_MAX else at_ms - INT64_MAX + INT64_MIN - 1
