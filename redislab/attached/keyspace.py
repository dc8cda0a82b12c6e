"""Keep what redislab writes to attached servers under the lab's key prefix.

Our code gets there through `Internals(lab).confine(client)`. Keys are renamed in the client, and
not where they are made up, because cache code derives keys of its own, such as `lock:product:1`.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import batched
from secrets import token_hex
from typing import Any, NamedTuple

import redis
from redis.exceptions import MovedError

from redislab.attached.scripts import guarded
from redislab.server.command_specs import COMMANDS
from redislab.server.command_specs.keys import find_keys
from redislab.worlds.base import WorldError

KEYS_EXPIRE_SECONDS = 3600

_STORED_SCRIPTS = (b"evalsha", b"evalsha_ro", b"fcall", b"fcall_ro")
_BATCH_SIZE = 500
# Cluster clients and their pipelines use the keys of these before `execute_command`, or without it.
_METHODS_WITH_ONLY_KEYS = ("delete", "exists", "touch", "unlink", "watch")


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

    def confine[T](self, client: T) -> T:
        """Make a blocking or asyncio client put the prefix before every key, and return it."""
        if not hasattr(client, "keyspace"):
            # A subclass stays below the hooks of `caching`, which see the application's own names.
            base = type(client)
            members = {"keyspace": self, "__slots__": (), **_confined_methods(base)}
            client.__class__ = type(base.__name__, (base,), members)
        return client

    def rewrite(self, command: Sequence[Any], db: int = 0) -> Sequence[Any]:
        """Return a command with the prefix before each key, and note the keys that it may create.

        Raises:
            WorldError: It could change something other than the keys that it names.
        """
        if not self.prefix:
            return command
        name, *arguments = command  # redis-py's name may have two words, as in "XGROUP CREATE"
        head = _encoded(name).lower().split()
        words = [*head, *map(_encoded, arguments)]
        if words[0] in _STORED_SCRIPTS:
            raise WorldError(
                f"{words[0].decode().upper()} runs stored code, which could reach beyond"
                " `lab.keys_prefix` on attached servers. Send the script with `eval`, not"
                ' `register_script` or `lock`, or set `lab.keys_prefix = ""` to use real keys'
            )
        if words[0] in {b"eval", b"eval_ro"} and arguments:
            arguments[0] = guarded(words[1])
        flags, positions = self._flags_and_keys(words)
        may_write = "write" in flags or words[0] == b"eval"
        is_foreign_channel = words[0] in {b"publish", b"spublish"} and not all(
            channel.startswith(self.prefix.encode()) for channel in words[1:2]
        )
        if "admin" in flags or (may_write and not positions) or is_foreign_channel:
            raise WorldError(
                f"{b' '.join(head).decode().upper()} could reach beyond `lab.keys_prefix` on"
                " attached servers. Name every key and channel under it, or use `lab.client()`"
            )
        if may_write and self.expire_s and _may_leave_no_ttl(words):
            self.unexpiring.setdefault(db, set()).update(self.name(words[at]) for at in positions)
        for at in positions or _pattern_positions(words):
            arguments[at - len(head)] = self.name(arguments[at - len(head)])
        return name, *arguments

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

    def _flags_and_keys(self, words: list[bytes]) -> tuple[Iterable[str], Sequence[int]]:
        """Return a command's flags and the positions of its keys."""
        spec = COMMANDS.get(b"|".join(words[:2]).lower()) or COMMANDS.get(words[0])
        if spec is not None:
            with suppress(IndexError):  # too few arguments
                return spec.flags, [at for at, _ in find_keys(spec, words)]
            return spec.flags, ()
        info = self._describe(words[0].decode())
        if "movablekeys" in info.flags:
            raise WorldError(
                f"the keys of {info.name.upper()} can't be found, so they can't get"
                " `lab.keys_prefix`. Use another command on attached servers"
            )
        end = info.last_key + 1 + (len(words) if info.last_key < 0 else 0)
        positions = range(info.first_key, min(end, len(words)), info.step) if info.step else ()
        return info.flags, positions


def _confined_methods(base: Any) -> dict[str, Callable[..., Any]]:
    """Return the overrides that confine a client class."""

    def execute_command(self: Any, *command: Any, **options: Any) -> Any:
        return base.execute_command(self, *self.keyspace.rewrite(command, _db_of(self)), **options)

    def pipeline(self: Any, *arguments: Any, **options: Any) -> Any:
        return self.keyspace.confine(base.pipeline(self, *arguments, **options))

    def with_renamed_keys(method: Callable[..., Any]) -> Callable[..., Any]:
        return lambda self, *keys: method(self, *map(self.keyspace.name, keys))

    renaming = {name: with_renamed_keys(getattr(base, name)) for name in _METHODS_WITH_ONLY_KEYS}
    return {"execute_command": execute_command, "pipeline": pipeline, **renaming}


def _db_of(client: Any) -> int:
    """Return a client's database. A cluster client has no pool of its own, and only database 0."""
    pool = getattr(client, "connection_pool", None)
    return int(pool.connection_kwargs.get("db") or 0) if pool else 0


def _may_leave_no_ttl(words: list[bytes]) -> bool:
    """Whether a write may leave a key without a TTL."""
    if words[0] == b"set":
        return not {word.lower() for word in words[3:]} & {b"ex", b"px", b"exat", b"pxat"}
    return words[0] not in {b"del", b"unlink", b"setex", b"psetex", b"expire", b"pexpire"}


def _pattern_positions(words: list[bytes]) -> list[int]:
    """Return the position of the key pattern of KEYS or SCAN."""
    if words[0] == b"scan":
        return [at for at in range(3, len(words), 2) if words[at - 1].lower() == b"match"]
    return [1] if words[0] == b"keys" and len(words) > 1 else []


def _encoded(word: Any) -> bytes:
    return bytes(word) if isinstance(word, bytes | bytearray | memoryview) else str(word).encode()
