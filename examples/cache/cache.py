"""Cache-aside for asyncio that protects the database, also while Redis is slow or gone."""

import asyncio
import json
import logging
import math
import random
import uuid
from collections.abc import Coroutine
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from typing import Any, Protocol
from weakref import WeakKeyDictionary, WeakValueDictionary

from redis.asyncio import Redis, RedisCluster
from redis.exceptions import MaxConnectionsError

log = logging.getLogger(__name__)
# By connection pool, because a new Cache or a new client can't use the old connections either.
_loops: WeakKeyDictionary[object, asyncio.AbstractEventLoop] = WeakKeyDictionary()

LEASE = "lease:"  # no JSON text begins like this
# With the time in it, a command that is sent twice can't bring a deleted lease back.
CLAIM = """
local lease = ARGV[1] .. table.concat(redis.call('TIME'), '.')
redis.call('SET', KEYS[1], lease, 'NX', 'PX', ARGV[2])
return redis.call('GET', KEYS[1])"""
FILL = """
if redis.call('GET', KEYS[1]) == ARGV[1] then
    return redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
end"""


class Database(Protocol):
    async def read(self, key: str, /) -> Any:
        """Return the latest committed value, or None if there is no such row."""

    async def write(self, key: str, value: Any, /) -> object:
        """Store a value, and commit."""


class OverloadedError(Exception):
    """A read was refused to protect the database."""


class _CommandError(Exception):
    """A command failed or is late. Redis may still run it."""


@dataclass(eq=False)
class Cache:
    """The cache of one database. Create it once per event loop. Times are in seconds."""

    redis: Redis | RedisCluster  # from clients.py
    db: Database
    _: KW_ONLY
    prefix: str  # of this cache's keys in Redis, such as "prices:"
    ttl: float = 60
    missing_ttl: float = 5  # for "no such row"
    max_commands: int = 20  # sent to Redis at once
    max_queries: int = 10  # reading the database at once
    redis_wait: float = 1  # for a connection and its reply
    burst_wait: float = 10  # for a connection, while Redis answers quickly
    lease_wait: float = 0.5  # for another process's query
    queue_wait: float = 1  # for a turn at the database
    query_timeout: float = 5

    def __post_init__(self) -> None:
        if self.prefix.find(":") != len(self.prefix) - 1:  # "a1" + "23" equals "a12" + "3"
            raise ValueError(f"the prefix {self.prefix!r} must end with its only colon")
        if not self.redis.get_encoder().decode_responses:
            raise ValueError("the client needs decode_responses=True")
        self.counts = {"hits": 0, "misses": 0, "bypasses": 0, "failed_invalidations": 0}
        self._quick_reply_at = -math.inf
        self._lease_ttl = self.queue_wait + self.query_timeout + self.redis_wait
        self._commands = asyncio.Semaphore(self.max_commands)
        self._queries = asyncio.Semaphore(self.max_queries)
        self._decoding = asyncio.Lock()
        self._decoded = 0  # characters since the last pause
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._next_lookups: dict[str, asyncio.Task[str]] = {}
        self._pending_deletes: dict[str, asyncio.Task[None]] = {}
        self._tasks: set[asyncio.Task[Any]] = set()
        self._warned_at: dict[str, float] = {}

    async def get(self, key: str) -> Any:
        """Return a row's value or None. Raise OverloadedError, or the query's error."""
        self._check_loop()
        if key not in self._next_lookups:
            self._next_lookups[key] = self._spawn(self._look_up_in_turn(key))
        return await self._decode(await asyncio.shield(self._next_lookups[key]))

    async def update(self, key: str, value: Any) -> None:
        """Write a row and delete its cached copy, even if the caller is canceled."""
        self._check_loop()
        await asyncio.shield(self._spawn(self._write(key, value)))

    async def invalidate(self, key: str) -> bool:
        """Delete a row's cached copy after a commit. If that fails, log, retry and return False."""
        self._check_loop()
        return await asyncio.shield(self._spawn(self._delete(f"{self.prefix}{key}")))

    async def aclose(self) -> None:
        """Give background work `query_timeout` to finish, and cancel the rest."""
        self._check_loop()
        with suppress(TimeoutError):
            async with asyncio.timeout(self.query_timeout):
                while self._tasks:
                    await asyncio.wait(self._tasks)
        while self._tasks:
            for task in self._tasks:
                task.cancel()
            await asyncio.wait(self._tasks)
        if self._pending_deletes:
            self._warn("closed with %d keys still to delete", len(self._pending_deletes))

    def _check_loop(self) -> None:
        loop = asyncio.get_running_loop()
        pool = getattr(self.redis, "connection_pool", self.redis)  # a cluster client has none
        if _loops.setdefault(pool, loop) is not loop:
            raise RuntimeError(
                "this Cache or its Redis client was first used on another event loop. Create both"
                " once per event loop, for example in your ASGI application's lifespan. Each"
                " asyncio.run() has a new loop, as does each async view under WSGI (Flask, Django)."
            )

    async def _decode(self, text: str) -> Any:
        """Give each reader its own copy, and let other tasks run between large ones."""
        if len(text) < 10_000:
            return json.loads(text)
        async with self._decoding:
            if self._decoded > 500_000:
                await asyncio.sleep(0.005)  # with 0, others would get only one step each
                self._decoded = 0
            self._decoded += len(text)
            return json.loads(text)

    async def _look_up_in_turn(self, key: str) -> str:
        async with self._locks.setdefault(key, asyncio.Lock()):
            del self._next_lookups[key]  # it could be stale for a later reader
            return await self._look_up(key)

    async def _look_up(self, key: str) -> str:
        name, entry = f"{self.prefix}{key}", None
        if name not in self._pending_deletes:
            with suppress(_CommandError):
                entry = await self._value_or_lease(name)
        if entry and not entry.startswith(LEASE):
            self.counts["hits"] += 1
            return entry
        self.counts["misses" if entry else "bypasses"] += 1
        value = await self._query(key)
        text = json.dumps(value)
        if entry:
            ttl = self.missing_ttl if value is None else self.ttl
            ttl *= random.uniform(0.5, 1)
            with suppress(_CommandError):
                await self._send("EVAL", FILL, 1, name, entry, text, _ms(ttl))
        return text

    async def _value_or_lease(self, name: str) -> str:
        ours, give_up = LEASE + uuid.uuid4().hex, _now() + self.lease_wait
        claim = "EVAL", CLAIM, 1, name, ours, _ms(self._lease_ttl)
        while True:
            entry: str = await self._send("GET", name) or await self._send(*claim)
            if entry.startswith(ours) or not entry.startswith(LEASE):
                return entry
            if _now() >= give_up:
                return entry  # its holder is slow or dead, so share the lease
            await asyncio.sleep(0.05)

    async def _query(self, key: str) -> Any:
        try:
            async with asyncio.timeout(self.queue_wait):
                await self._queries.acquire()
        except TimeoutError:
            self._warn("refusing reads: %d queries are running", self.max_queries)
            raise OverloadedError(key) from None
        try:
            async with asyncio.timeout(self.query_timeout):
                return await self.db.read(key)
        finally:
            self._queries.release()

    async def _write(self, key: str, value: Any) -> None:
        try:
            async with asyncio.timeout(self.query_timeout):
                await self.db.write(key, value)
        finally:  # a write that raised may still have committed
            await self._delete(f"{self.prefix}{key}")

    async def _delete(self, name: str) -> bool:
        is_deleted = False
        try:
            await self._send("DEL", name)
            is_deleted = True
        except _CommandError:
            if earlier := self._pending_deletes.get(name):
                earlier.cancel()  # its DEL may have run before our write
            self._pending_deletes[name] = self._spawn(self._keep_deleting(name))
        finally:  # also if a shutdown cancels us
            if not is_deleted:
                self.counts["failed_invalidations"] += 1
                log.warning("could not invalidate %r: others may read its old value", name)
        return is_deleted

    async def _keep_deleting(self, name: str) -> None:
        expired = _now() + self._lease_ttl + max(self.ttl, self.missing_ttl)
        while _now() < expired:
            await asyncio.sleep(random.uniform(0.5, 1))
            with suppress(_CommandError):
                await self._send("DEL", name)
                break
        del self._pending_deletes[name]

    async def _send(self, *command: str | int) -> Any:
        try:
            async with asyncio.timeout_at(await self._wait_for_turn()):
                # Stop waiting for a late command, but never cancel it:
                # redis-py looks for a new master only after its own timeout.
                reply = await asyncio.shield(self._spawn(self._execute(*command)))
        except TimeoutError:
            reply = TimeoutError(f"no reply within {self.redis_wait} s")
        if isinstance(reply, Exception):
            self._warn(f"Redis failed on {command[0]}: %s: %s", type(reply).__name__, reply)
            raise _CommandError from reply
        return reply

    async def _wait_for_turn(self) -> float:
        """Acquire `_commands`, and return the deadline for the reply."""
        give_up = _now() + self.burst_wait
        while True:
            began = _now()
            with suppress(TimeoutError):
                async with asyncio.timeout(self.redis_wait):
                    await self._commands.acquire()
                return max(began, self._quick_reply_at) + self.redis_wait
            if self._quick_reply_at < began or _now() >= give_up:
                raise TimeoutError  # otherwise it's a burst, not an outage

    async def _execute(self, *command: str | int) -> Any:
        """Return the reply or the error, since nobody may be left to catch it."""
        try:
            await self.redis.initialize()  # RedisCluster misroutes without a slot map
            while True:
                with suppress(MaxConnectionsError):  # a full pool is not an outage
                    sent = _now()
                    reply = await self.redis.execute_command(*command)
                    if _now() - sent < self.redis_wait / 4:
                        self._quick_reply_at = _now()
                    return reply
                await asyncio.sleep(0.01)
        except Exception as error:  # not all of redis-py's errors are a RedisError
            return error
        finally:
            self._commands.release()

    def _spawn[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = asyncio.create_task(work)
        self._tasks.add(task)  # asyncio keeps only a weak reference
        task.add_done_callback(self._tasks.discard)
        return task

    def _warn(self, message: str, *arguments: object) -> None:
        """Log each kind of warning at most once a second."""
        if _now() >= self._warned_at.get(message, -math.inf) + 1:
            self._warned_at[message] = _now()
            log.warning("cache %r: %s", self.prefix, message % arguments)


def _now() -> float:
    return asyncio.get_running_loop().time()


def _ms(seconds: float) -> int:
    return math.ceil(1000 * seconds)
