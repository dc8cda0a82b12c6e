"""Generate the commands that recreate a value, for an AOF base without an RDB preamble.

Follows `rewriteAppendOnlyFileRio` and its helpers in `src/aof.c` of Redis 7.0. Collections are
split into commands of at most 64 elements. A stream is written as its entries, its counters and
then its groups.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any

from redislab.engine import fake
from redislab.engine.groups import Group
from redislab.engine.stream_ids import StreamId, format_id
from redislab.engine.values import HashValue, ListValue, SetValue, SortedSetValue
from redislab.wire.resp import bulks

ITEMS_PER_COMMAND = 64

# One command: its name, followed by its arguments.
Words = Sequence[bytes]


def key_commands(key: bytes, value: Any, expires_ms: int | None) -> Iterator[bytes]:
    """Yield the encoded commands that recreate a key with its value and expiry.

    Args:
        key: The key.
        value: A value of any type.
        expires_ms: The expiry as a Unix time in milliseconds, or None.
    """
    for words in _REBUILDER_BY_TYPE[type(value)](key, value):
        yield bulks(words)
    if expires_ms is not None:
        yield bulks((b"PEXPIREAT", key, b"%d" % expires_ms))


def library_command(source: bytes) -> bytes:
    """Return the encoded command that loads a function library."""
    return bulks((b"FUNCTION", b"LOAD", source))


def _string_commands(key: bytes, value: bytes) -> Iterator[Words]:
    yield b"SET", key, bytes(value)


def _list_commands(key: bytes, value: ListValue) -> Iterator[Words]:
    return _batched(b"RPUSH", key, value, 1)


def _set_commands(key: bytes, value: SetValue) -> Iterator[Words]:
    return _batched(b"SADD", key, value, 1)


def _hash_commands(key: bytes, value: HashValue) -> Iterator[Words]:
    return _batched(b"HMSET", key, (text for pair in value.items() for text in pair), 2)


def _sorted_set_commands(key: bytes, value: SortedSetValue) -> Iterator[Words]:
    texts = (text for score, member in value.order for text in (b"%.17g" % score, member))
    return _batched(b"ZADD", key, texts, 2)


def _batched(
    command: bytes, key: bytes, texts: Iterable[bytes], args_per_item: int
) -> Iterator[Words]:
    """Yield commands that add a collection's items, at most `ITEMS_PER_COMMAND` in each."""
    rest = iter(texts)
    while part := list(islice(rest, ITEMS_PER_COMMAND * args_per_item)):
        yield command, key, *part


def _stream_commands(key: bytes, stream: fake.Stream) -> Iterator[Words]:
    entries = fake.entries(stream)
    for entry, words in entries:
        yield b"XADD", key, format_id(entry), *words
    if not entries:
        yield b"XADD", key, b"MAXLEN", b"0", b"0-1", b"x", b"y"
    yield (
        *(b"XSETID", key, format_id(fake.last_id(stream))),
        *(b"ENTRIESADDED", b"%d" % fake.entries_added(stream)),
        *(b"MAXDELETEDID", format_id(fake.max_deleted_id(stream))),
    )
    for name, group in sorted(fake.groups(stream).items()):
        yield from _group_commands(key, name, group)


def _group_commands(key: bytes, name: bytes, group: Group) -> Iterator[Words]:
    """Yield the commands that recreate a consumer group and its pending entries."""
    read = -1 if group.entries_read is None else group.entries_read
    yield b"XGROUP", b"CREATE", key, name, format_id(group.last_id), b"ENTRIESREAD", b"%d" % read
    for consumer in sorted(group.consumers):
        pending: dict[StreamId, Any] = group.consumers[consumer].pending
        if not pending:
            yield b"XGROUP", b"CREATECONSUMER", key, name, consumer
        for entry, delivery in pending.items():
            yield (
                *(b"XCLAIM", key, name, consumer, b"0", format_id(entry)),
                *(
                    b"TIME",
                    b"%d" % delivery.delivered_ms,
                    b"RETRYCOUNT",
                    b"%d" % delivery.delivery_count,
                ),
                *(b"JUSTID", b"FORCE"),
            )


_REBUILDER_BY_TYPE: dict[type, Callable[[bytes, Any], Iterator[Words]]] = {
    bytes: _string_commands,
    bytearray: _string_commands,
    ListValue: _list_commands,
    SetValue: _set_commands,
    HashValue: _hash_commands,
    SortedSetValue: _sorted_set_commands,
    fake.Stream: _stream_commands,
}
