"""The proxy's command table: key positions, and which commands are split, answered or refused.

The table uses twemproxy's groups, which are based on the number of arguments after the key. A
command is refused if it is not in the table or has an argument count that its group does not allow.
Redis may still reject the count, because the proxy checks only enough to find the key. Follows
`redis_parse_req` in `src/proto/nc_redis.c` of twemproxy 0.5.0, and its actual behavior where that
differs from its tables: MOVE is listed there but is refused.
"""

from dataclasses import dataclass
from typing import Final, Literal

# What the proxy does with a command:
#   forward  sends it unchanged to its key's server (to NO_KEY's server if it has no key)
#   split    sends each server its own keys and merges the replies
#   answer   replies without contacting a server
Handling = Literal["forward", "split", "answer"]
# How the replies to the fragments of a split command are merged.
ReplyMerge = Literal["values", "sum", "ok"]

UNLIMITED_ARITY: Final = 2**31 - 1
# A command without a key goes to this key's server.
PLACEHOLDER_KEY: Final = b"placeholder"


@dataclass(frozen=True, slots=True)
class Command:
    """A command that the proxy supports.

    Attributes:
        name: The command name in lowercase.
        min_arity, max_arity: The allowed number of arguments, including the command name.
        handling: Whether the command is forwarded, split or answered by the proxy.
        key: The position of the first key among the arguments, or 0 if there is none.
        step: The distance between keys if several keys affect routing, otherwise 0.
        join: How the replies to the fragments are merged.
        plain: Whether the first argument is the key and the request is forwarded unchanged.
    """

    name: bytes
    min_arity: int
    max_arity: int
    handling: Handling = "forward"
    key: int = 1
    step: int = 0
    join: ReplyMerge = "ok"
    plain: bool = True


_KEYLESS_COMMAND: Final = b"command"
_KEYLESS_VARIADIC_COMMAND: Final = b"lolwut"
_KEY_ONLY_COMMANDS: Final = (
    b"decr dump get getdel hgetall hkeys hlen hvals incr llen persist pttl scard smembers strlen "
    b"ttl type zcard"
)
_KEY_AND_1_ARG_COMMANDS: Final = (
    b"append decrby expire expireat getbit getset hexists hget hstrlen incrby incrbyfloat lindex "
    b"pexpire pexpireat rpoplpush setnx sismember zrank zrevrank zscore"
)
_KEY_AND_2_ARGS_COMMANDS: Final = (
    b"getrange hincrby hincrbyfloat hsetnx lrange lrem lset ltrim psetex setbit setex setrange "
    b"smove zcount zincrby zlexcount zremrangebylex zremrangebyrank zremrangebyscore"
)
_KEY_AND_3_ARGS_COMMANDS: Final = b"linsert lmove"
_KEY_VARIADIC_COMMANDS: Final = (
    b"bitcount bitfield bitpos copy exists geoadd geodist geohash geopos georadius "
    b"georadiusbymember geosearch geosearchstore getex hdel hmget hmset hrandfield hscan hset lpop "
    b"lpos lpush lpushx pfadd pfcount pfmerge restore rpop rpush rpushx sadd sdiff sdiffstore set "
    b"sinter sinterstore smismember sort spop srandmember srem sscan sunion sunionstore zadd zdiff "
    b"zdiffstore zinter zinterstore zmscore zpopmax zpopmin zrandmember zrange zrangebylex "
    b"zrangebyscore zrangestore zrem zrevrange zrevrangebylex zrevrangebyscore zscan zunion "
    b"zunionstore"
)
_SPLIT_COMMANDS: Final[tuple[tuple[bytes, int, ReplyMerge], ...]] = (
    (b"mget", 1, "values"),
    (b"del", 1, "sum"),
    (b"unlink", 1, "sum"),
    (b"touch", 1, "sum"),
    (b"mset", 2, "ok"),
)


def _build_table() -> dict[bytes, Command]:
    """Return every command that the proxy supports, by lowercase name."""
    commands = [Command(_KEYLESS_COMMAND, 1, 1, key=0, plain=False)]
    commands.append(Command(_KEYLESS_VARIADIC_COMMAND, 1, UNLIMITED_ARITY, key=0, plain=False))
    for words, min_arity, max_arity in (
        (_KEY_ONLY_COMMANDS, 2, 2),
        (_KEY_AND_1_ARG_COMMANDS, 3, 3),
        (_KEY_AND_2_ARGS_COMMANDS, 4, 4),
        (_KEY_AND_3_ARGS_COMMANDS, 5, 5),
        (_KEY_VARIADIC_COMMANDS, 2, UNLIMITED_ARITY),
    ):
        commands += [Command(name, min_arity, max_arity) for name in words.split()]
    for name, step, join in _SPLIT_COMMANDS:
        commands.append(
            Command(name, 1 + step, UNLIMITED_ARITY, "split", 1, step, join, plain=False)
        )
    for name in (b"eval", b"evalsha"):
        commands.append(Command(name, 4, UNLIMITED_ARITY, key=3, plain=False))
    for name, count in ((b"ping", 1), (b"quit", 1)):
        commands.append(Command(name, count, count, "answer", 0, plain=False))
    # The password has the same length limit as a key.
    commands.append(Command(b"auth", 2, 2, "answer", 1, plain=False))
    return {command.name: command for command in commands}


# The commands that the proxy supports, by lowercase name.
COMMANDS: Final = _build_table()
# Indexed by both lowercase and uppercase names, the two spellings that clients use.
COMMANDS_BY_SPELLING: Final = COMMANDS | {
    name.upper(): command for name, command in COMMANDS.items()
}


def find(words: list[bytes]) -> Command | None:
    """Return the command for a request, or None if the proxy refuses it."""
    name = words[0]
    command = COMMANDS_BY_SPELLING.get(name) or COMMANDS.get(name.lower())
    if command is None or not _arity_matches(command, len(words)):
        return None
    if command.key == 3 and not _is_positive(words[2]):
        return None  # EVAL without keys, which could go to any server
    return command


def is_supported(name: bytes, count: int) -> bool:
    """Return whether a command name is supported with `count` arguments, including the name."""
    command = COMMANDS.get(name.lower())
    return command is not None and _arity_matches(command, count)


def _arity_matches(command: Command, count: int) -> bool:
    """Return whether `count` arguments are allowed; MSET needs a value for each key."""
    return command.min_arity <= count <= command.max_arity and (command.step != 2 or count % 2 == 1)


def is_key(name: bytes, position: int) -> bool:
    """Return whether the argument at `position` is one of the command's `keys`."""
    command = COMMANDS.get(name.lower())
    if command is None:
        return False
    return (position - 1) % command.step == 0 if command.step else position == command.key


def keys(command: Command, words: list[bytes]) -> list[bytes]:
    """Return the keys that determine routing, which are subject to the key length limit."""
    if command.step:
        return words[1 :: command.step]
    return [words[command.key]] if command.key else []


def _is_positive(digits: bytes) -> bool:
    return digits.isdigit() and int(digits[:20]) > 0
