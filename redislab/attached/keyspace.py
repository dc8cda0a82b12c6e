"""Keep what redislab writes to attached servers under the lab's key prefix.

Our code gets there through `Internals(lab).confine(client)`. Keys are renamed in the client, and
not where they are made up, because cache code derives keys of its own, such as `lock:product:1`.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import batched
from secrets import token_hex
from typing import Any, NamedTuple

import redis
from redis.commands.helpers import list_or_args
from redis.exceptions import MovedError

from redislab.attached.allowed_commands import check_command, refusal
from redislab.attached.replies import SCRIPT_KEYS, rename_keys_in_replies
from redislab.attached.scripts import guarded
from redislab.server.command_specs import COMMANDS
from redislab.server.command_specs.keys import find_keys

KEYS_EXPIRE_SECONDS = 3600

_SCRIPTS = (b"eval", b"eval_ro")
_BATCH_SIZE = 500
# Cluster clients and their pipelines use the keys of these before `execute_command`, or without it.
_METHODS_WITH_ONLY_KEYS = ("delete", "exists", "touch", "unlink", "watch")
# What these return has a connection of its own, and sends nothing through `execute_command`.
_REFUSED_METHODS = ("pubsub", "monitor", "keyspace_notifications")
# What these return uses the client, except for its pipelines.
_MODULE_METHODS = ("json", "ts", "ft")


class CommandInfo(NamedTuple):
    """The start of a row of `COMMAND INFO`, for a command that Redis 7.0 doesn't have."""

    name: str
    arity: int
    flags: Sequence[str]
    first_key: int
    last_key: int
    step: int


class Keyspace:
    """The keys of one attached lab.

    Args:
        describe: Asks a server about a command.

    Attributes:
        prefix: The start of every key. If it is empty, commands are sent as they are.
        expire_s: The TTL of the keys that have none of their own.
        unexpiring: The keys that may have no TTL, by database.
    """

    def __init__(self, describe: Callable[[str], CommandInfo]) -> None:
        self.prefix = f"redislab:{token_hex(4)}:"
        self.expire_s = KEYS_EXPIRE_SECONDS
        self.unexpiring: dict[int, set[bytes]] = {}
        self._describe = describe

    def name(self, key: Any) -> Any:
        """Return a key with the prefix, which it may have already."""
        if isinstance(key, str):
            return self.prefix + key.removeprefix(self.prefix)
        return self.prefix.encode() + _encoded(key).removeprefix(self.prefix.encode())

    def without_prefix(self, key: str | bytes) -> str | bytes:
        """Return a key as the application knows it."""
        if isinstance(key, str):
            return key.removeprefix(self.prefix)
        return key.removeprefix(self.prefix.encode())

    def confine[T](self, client: T) -> T:
        """Make a client put the prefix before every key and remove it from replies, and return it.

        A blocking cluster client, which no application gets, leaves the prefix in replies.
        """
        if not hasattr(client, "keyspace"):
            _confine_commands(client, self)
            if not isinstance(client, redis.RedisCluster):
                rename_keys_in_replies(client, self.without_prefix)
        return client

    def rewrite(self, command: Sequence[Any], db: int = 0) -> Sequence[Any]:
        """Return a command with the prefix before each key, and note the keys that it may create.

        Raises:
            WorldError: It could read or change something other than the keys that it names.
        """
        if not self.prefix:
            return command
        name, *arguments = command  # redis-py's name may have two words, as in "XGROUP CREATE"
        head = _encoded(name).lower().split()
        words = [*head, *map(_encoded, arguments)]
        flags, positions = self._flags_and_keys(words)
        check_command(words, flags, has_keys=bool(positions))
        if len(head) > 1 and b"|".join(head) not in COMMANDS:
            raise refusal(repr(name), "its arguments must be separate from its name")
        if ("write" in flags or words[0] == b"eval") and self.expire_s and _may_leave_no_ttl(words):
            self.unexpiring.setdefault(db, set()).update(self.name(words[at]) for at in positions)
        for at in positions:
            arguments[at - len(head)] = self.name(arguments[at - len(head)])
        if words[0] in _SCRIPTS:
            arguments[0] = guarded(words[1])
        elif words[0] == b"keys":
            arguments = [*map(self._pattern, arguments)]
        elif words[0] == b"scan":
            arguments = self._scan_arguments(arguments)
        # redis-py finds a reply's callback only by a name that is a string.
        return _encoded(name).decode(), *arguments

    def expire(self, client: Any, db: int) -> None:
        """Give a TTL to the keys that a master serves and that have none."""
        keys = sorted(self.unexpiring[db])
        for batch in batched(keys, _BATCH_SIZE, strict=False):
            pipeline = client.pipeline(transaction=False)
            for key in batch:
                pipeline.ttl(key)
            ttls = zip(batch, pipeline.execute(raise_on_error=False), strict=True)
            served = {key: ttl for key, ttl in ttls if not isinstance(ttl, MovedError)}
            for key, ttl in served.items():
                if isinstance(ttl, redis.RedisError):
                    raise ttl
                if ttl == -1:
                    pipeline.expire(key, self.expire_s)
            pipeline.execute()
            self.unexpiring[db] -= served.keys()

    def _pattern(self, pattern: Any) -> bytes:
        """Return a pattern that matches only under the prefix, which it may have already."""
        start = re.sub(rb"[*?\[\]\\]", rb"\\\g<0>", self.prefix.encode())
        return start + _encoded(pattern).removeprefix(start)

    def _scan_arguments(self, arguments: list[Any]) -> list[Any]:
        matches = [
            at
            for at in range(2, len(arguments), 2)
            if _encoded(arguments[at - 1]).lower() == b"match"
        ]
        if not matches:
            return [*arguments[:1], "MATCH", self._pattern("*"), *arguments[1:]]
        return [self._pattern(each) if at in matches else each for at, each in enumerate(arguments)]

    def _flags_and_keys(self, words: list[bytes]) -> tuple[Iterable[str], Sequence[int]]:
        """Return a command's flags and the positions of its keys."""
        spec = COMMANDS.get(b"|".join(words[:2]).lower()) or COMMANDS.get(words[0])
        if spec is not None:
            with suppress(IndexError):  # too few arguments
                return spec.flags, [at for at, _ in find_keys(spec, words)]
            return spec.flags, ()
        info = self._describe(words[0].decode())
        if "movablekeys" in info.flags:
            raise refusal(info.name.upper(), "redislab can't tell which arguments are keys")
        end = info.last_key + 1 + (len(words) if info.last_key < 0 else 0)
        positions = range(info.first_key, min(end, len(words)), info.step) if info.step else ()
        return info.flags, positions


def _confine_commands[T](client: T, keyspace: Keyspace) -> T:
    """Confine what a client or a pipeline sends. A pipeline has its client's response callbacks."""
    # A subclass stays below the hooks of `caching`, which see the application's own names.
    base = type(client)
    members = {"keyspace": keyspace, "__slots__": (), **_confined_methods(base, keyspace)}
    client.__class__ = type(base.__name__, (base,), members)
    return client


def _confined_methods(base: Any, keyspace: Keyspace) -> dict[str, Callable[..., Any]]:
    """Return the overrides that confine a client class."""

    def execute_command(self: Any, *command: Any, **options: Any) -> Any:
        sent = keyspace.rewrite(command, _db_of(self))
        if keyspace.prefix and _encoded(sent[0]).lower() in _SCRIPTS:
            options[SCRIPT_KEYS] = [*map(_encoded, sent[3 : 3 + int(sent[2])])]
        return base.execute_command(self, *sent, **options)

    def pipeline(self: Any, *arguments: Any, **options: Any) -> Any:
        return _confine_commands(base.pipeline(self, *arguments, **options), keyspace)

    def client(self: Any) -> Any:
        copy = base.client(self)  # of this class, but with callbacks of its own
        rename_keys_in_replies(copy, keyspace.without_prefix)
        return copy

    # These two group the keys by slot before they send anything.
    def mget_nonatomic(self: Any, keys: Any, *more: Any) -> Any:
        return base.mget_nonatomic(self, [*map(keyspace.name, list_or_args(keys, more))])

    def mset_nonatomic(self: Any, mapping: Any) -> Any:
        return base.mset_nonatomic(self, {keyspace.name(k): v for k, v in mapping.items()})

    def with_renamed_keys(name: str) -> Callable[..., Any]:
        return lambda self, *keys: getattr(base, name)(self, *map(keyspace.name, keys))

    def with_confined_pipelines(name: str) -> Callable[..., Any]:
        def method(self: Any, *arguments: Any, **options: Any) -> Any:
            module = getattr(base, name)(self, *arguments, **options)
            kind = type(module)

            def pipeline(self: Any, *arguments: Any, **options: Any) -> Any:
                return _confine_commands(kind.pipeline(self, *arguments, **options), keyspace)

            module.__class__ = type(kind.__name__, (kind,), {"pipeline": pipeline})
            return module

        return method

    def refused(name: str) -> Callable[..., Any]:
        def method(self: Any, *arguments: Any, **options: Any) -> Any:
            if keyspace.prefix:
                raise refusal(f"{name}()", "it receives what other clients send")
            return getattr(base, name)(self, *arguments, **options)

        return method

    methods: dict[str, Callable[..., Any]] = {
        "execute_command": execute_command,
        "pipeline": pipeline,
        "client": client,
        "mget_nonatomic": mget_nonatomic,
        "mset_nonatomic": mset_nonatomic,
        **{name: with_renamed_keys(name) for name in _METHODS_WITH_ONLY_KEYS},
        **{name: with_confined_pipelines(name) for name in _MODULE_METHODS},
        **{name: refused(name) for name in _REFUSED_METHODS},
    }
    return {name: method for name, method in methods.items() if hasattr(base, name)}


def _db_of(client: Any) -> int:
    """Return a client's database. A cluster client has no pool of its own, and only database 0."""
    pool = getattr(client, "connection_pool", None)
    return int(pool.connection_kwargs.get("db") or 0) if pool else 0


def _may_leave_no_ttl(words: list[bytes]) -> bool:
    """Whether a write may leave a key without a TTL."""
    if words[0] == b"set":
        return not {word.lower() for word in words[3:]} & {b"ex", b"px", b"exat", b"pxat"}
    return words[0] not in {b"del", b"unlink", b"setex", b"psetex", b"expire", b"pexpire"}


def _encoded(word: Any) -> bytes:
    return bytes(word) if isinstance(word, bytes | bytearray | memoryview) else str(word).encode()
