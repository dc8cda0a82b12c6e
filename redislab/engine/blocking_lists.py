"""Blocking list commands: BLPOP, BRPOP, BLMPOP, BLMOVE, BRPOPLPUSH.

Each first tries its non-blocking counterpart from `lists.py` and, if there is no data, returns a
`Block`. The server calls the block's `serve_blocked_client` when a list appears at one of the keys.
The non-blocking command is what gets propagated to replicas and the append-only file. Follows
`src/t_list.c` and `src/blocked.c` of Redis 7.0.
"""

from collections.abc import Callable, Sequence
from fractions import Fraction
from math import ceil

from redislab.engine import longdouble
from redislab.engine.errors import CommandError
from redislab.engine.lists import move, parse_end, parse_pop_options, pop_range, pop_with_key
from redislab.engine.table import Block, Caller, Reply, command
from redislab.engine.values import INT64_MAX, ListValue
from redislab.wire.resp import NULL, NULL_ARRAY, bulks


@command("blpop")
def blpop(c: Caller, args: list[bytes]) -> Reply:
    """BLPOP key [key ...] timeout."""
    return take_or_wait(c, args[1:-1], parse_timeout(args[-1]), ListValue, _take_left)


@command("brpop")
def brpop(c: Caller, args: list[bytes]) -> Reply:
    """BRPOP key [key ...] timeout."""
    return take_or_wait(c, args[1:-1], parse_timeout(args[-1]), ListValue, _take_right)


@command("blmpop")
def blmpop(c: Caller, args: list[bytes]) -> Reply:
    """BLMPOP timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]."""
    keys, left, count = parse_pop_options(args, 2)

    def pop_and_reply(client: Caller, key: bytes, values: ListValue) -> bytes:
        return pop_with_key(client, key, values, count, left=left)

    return take_or_wait(c, keys, parse_timeout(args[1]), ListValue, pop_and_reply)


def _take_left(c: Caller, key: bytes, values: ListValue) -> bytes:
    """Pop the first element and return BLPOP's reply; propagated as LPOP."""
    reply = bulks([key, *pop_range(c.db, key, values, 1, left=True)])
    c.rewrite(b"LPOP", key)
    return reply


def _take_right(c: Caller, key: bytes, values: ListValue) -> bytes:
    """Pop the last element and return BRPOP's reply; propagated as RPOP."""
    reply = bulks([key, *pop_range(c.db, key, values, 1, left=False)])
    c.rewrite(b"RPOP", key)
    return reply


def take_or_wait[V](
    c: Caller,
    keys: Sequence[bytes],
    timeout_s: float,
    kind: type[V],
    take: Callable[[Caller, bytes, V], bytes],
) -> Reply:
    """Take from the first key that holds a value of this kind, or wait until one of them does.

    `take(client, key, value)` removes what the client gets and returns the reply. It may run for
    the client later, when it has waited.
    """
    counts_extra_access = kind is not ListValue  # Redis pops from a sorted set via ZPOPMIN
    for key in keys:
        found = c.db.typed(key, kind)
        if found is not None:
            if counts_extra_access:
                c.db.count_use(key)
            return take(c, key, found)
    if c.deny_blocking:
        return NULL_ARRAY[c.resp]

    def serve_blocked_client(client: Caller, key: bytes) -> bytes | None:
        value = client.db.peek(key)
        if type(value) is not kind:
            return None
        if counts_extra_access:
            client.db.count_use(key)
        changes = client.engine.dirty
        reply = take(client, key, value)
        if take is _take_left or take is _take_right:
            # Redis does not count serving a blocked BLPOP as a change
            client.engine.dirty = changes
        return reply

    return Block(keys, timeout_s, serve_blocked_client, NULL_ARRAY[c.resp])


@command("blmove")
def blmove(c: Caller, args: list[bytes]) -> Reply:
    """BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout."""
    from_left, to_left = parse_end(args[3]), parse_end(args[4])
    timeout_s = parse_timeout(args[5])
    propagated = [b"LMOVE", args[1], args[2], args[3], args[4]]
    return _wait_to_move(c, timeout_s, propagated, from_left=from_left, to_left=to_left)


@command("brpoplpush")
def brpoplpush(c: Caller, args: list[bytes]) -> Reply:
    """BRPOPLPUSH source destination timeout."""
    timeout_s = parse_timeout(args[3])
    propagated = [b"RPOPLPUSH", args[1], args[2]]
    return _wait_to_move(c, timeout_s, propagated, from_left=False, to_left=True)


def _wait_to_move(
    c: Caller, timeout_s: float, propagated: list[bytes], *, from_left: bool, to_left: bool
) -> Reply:
    """Move an element now, or when there is one; a timeout answers a null array, as in Redis."""
    source, destination = propagated[1:3]

    def move_from(client: Caller, values: ListValue, words: list[bytes]) -> bytes:
        reply = move(client, source, destination, values, from_left=from_left, to_left=to_left)
        client.rewrite(*words)
        return reply

    def serve_blocked_client(client: Caller, key: bytes) -> bytes | None:
        values = client.db.peek(key)
        if type(values) is not ListValue:
            return None
        changes = client.engine.dirty
        # Redis propagates its own lowercase directions here, and the client's spelling otherwise.
        reply = move_from(client, values, [*propagated[:3], *map(bytes.lower, propagated[3:])])
        client.engine.dirty = changes
        return reply

    values = c.db.typed(source, ListValue)
    if values is not None:
        c.db.count_use(source)  # Redis continues via LMOVE
        return move_from(c, values, propagated)
    if c.deny_blocking:
        return NULL[c.resp]
    return Block([source], timeout_s, serve_blocked_client, NULL_ARRAY[c.resp])


def parse_timeout(text: bytes) -> float:
    """Parse a blocking command's timeout in seconds, rounded up to whole milliseconds.

    Raises:
        CommandError: The text is not a number, is negative, or exceeds 64 bits of milliseconds.
    """
    seconds = longdouble.parse(text)
    if seconds is None:
        raise CommandError("ERR timeout is not a float or out of range")
    if isinstance(seconds, Fraction):
        milliseconds = longdouble.rounded(seconds * 1000)
        if isinstance(milliseconds, Fraction) and 0 <= ceil(milliseconds) <= INT64_MAX:
            return ceil(milliseconds) / 1000
    raise CommandError("ERR timeout is negative")
