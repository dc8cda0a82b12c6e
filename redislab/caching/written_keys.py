"""Remember the keys that an application's requests write, so that the next one starts without them.

Flushing would be simpler, but it would also remove a writer's keys and those that a test has set,
and neither a proxy nor an attached lab allows it.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from itertools import batched, compress
from typing import Any

from redis.exceptions import ReadOnlyError

from redislab.caching.interception import Call
from redislab.server.command_specs import COMMANDS
from redislab.server.command_specs.keys import find_keys

_SCRIPTS = (b"eval", b"evalsha", b"fcall")
_BATCH_SIZE = 500
_TIMEOUT_SECONDS = 10.0

type RealKeys = dict[Any, dict[bytes, None]]
"""Keys without a prefix on attached servers, by the client that wrote them."""


class WrittenKeys:
    """The keys that may have been written, by client and by the key prefix that it had then.

    Args:
        is_attached: Whether a key without a prefix is a real one, which is never deleted.
    """

    def __init__(self, *, is_attached: bool) -> None:
        self._is_attached = is_attached
        self._keys: dict[tuple[Any, str], dict[bytes, None]] = {}
        self._real: RealKeys = {}

    def __bool__(self) -> bool:
        return any(self._keys.values())

    def add(self, client: Any, call: Call) -> None:
        """Note the keys that a command or a pipeline may write."""
        prefix = _prefix_of(client)
        if not call:
            return
        for command in call[1:] if call[0] == "PIPELINE" else [call]:
            for key in _keys_written_by(command):
                if self._is_attached and not prefix:
                    self._real.setdefault(client, {})[key] = None
                else:
                    self._keys.setdefault((client, prefix), {})[key] = None

    def take_real(self) -> RealKeys:
        """Return the real keys that were noted since the last call."""
        real, self._real = self._real, {}
        return real

    async def delete(self) -> None:
        """Delete the keys, each with the client that wrote it, which knows its server and database.

        Raises:
            redis.RedisError, TimeoutError: A server refuses or doesn't answer.
        """
        for (client, prefix), keys in list(self._keys.items()):
            if prefix != _prefix_of(client):  # the same names now mean other keys
                continue
            for batch in batched(list(keys), _BATCH_SIZE, strict=False):
                with suppress(ReadOnlyError):  # a replica has refused the writes too
                    async with asyncio.timeout(_TIMEOUT_SECONDS):
                        await client.delete(*batch)
                for key in batch:
                    del keys[key]


async def first_remaining(real: RealKeys) -> bytes | None:
    """Return one of these keys that still exists, and that no prefix hides by now.

    Raises:
        redis.RedisError, TimeoutError: A server refuses or doesn't answer.
    """
    for client, keys in real.items():
        for batch in () if _prefix_of(client) else batched(keys, _BATCH_SIZE, strict=False):
            pipeline = client.pipeline(transaction=False)
            for key in batch:
                pipeline.exists(key)
            async with asyncio.timeout(_TIMEOUT_SECONDS):
                for key in compress(batch, await pipeline.execute()):
                    return key
    return None


def _prefix_of(client: Any) -> str:
    keyspace = getattr(client, "keyspace", None)
    return keyspace.prefix if keyspace else ""


def _keys_written_by(command: Call) -> Iterator[bytes]:
    head = _encoded(command[0]).lower().split() if command else []
    if not head:
        return
    spec = COMMANDS.get(head[0])
    if spec is not None and "readonly" in spec.flags:
        return
    words = [*head, *map(_encoded, command[1:])]
    spec = COMMANDS.get(b"|".join(words[:2]).lower()) or spec
    if spec is None:  # newer than Redis 7.0, or from a module; nearly all begin with their key
        yield from words[1:2]
    elif "write" in spec.flags or spec.name in _SCRIPTS:
        with suppress(IndexError):  # too few arguments
            yield from (words[at] for at, flags in find_keys(spec, words) if "RO" not in flags)


def _encoded(word: Any) -> bytes:
    if isinstance(word, bytes | bytearray | memoryview):
        return bytes(word)
    return str(word).encode(errors="replace")
