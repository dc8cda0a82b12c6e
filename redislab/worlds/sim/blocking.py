"""Move redis-py's own waits to virtual time: locks, transactions, subscriptions and pools.

Users create these objects directly from redis-py's classes, as in `Lock(client, name)`, so a lab
cannot substitute subclasses. Instead the few methods that wait are wrapped for as long as a
simulation is open. A wrapper finds the simulation through the object's connection class, and
calls the original method if there is none, so clients of real servers behave as before.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable
from functools import cache, wraps
from inspect import iscoroutinefunction, ismethod
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

import redis
import redis.asyncio.lock
import redis.asyncio.sentinel
import redis.client
import redis.lock
from redis.asyncio.keyspace_notifications import AsyncClusterKeyspaceNotifications
from redis.keyspace_notifications import AbstractKeyspaceNotifications, ClusterKeyspaceNotifications

from redislab import redis_adapter, unmocked
from redislab.worlds import progress
from redislab.worlds.sim import own_connections
from redislab.worlds.sim.loop import DeadlockError
from redislab.worlds.sim.threads import THREADS_ADVICE
from redislab.worlds.sim.waits import user_code_can_run

if TYPE_CHECKING:
    from redislab.worlds.sim.client import Driver

# Virtual seconds between checks of whether a lock can ever be acquired. This is long enough for a
# failover in progress, which may lose the lock, to finish first.
LOCK_CHECK_SECONDS = 300.0


_lock = threading.RLock()
_users: WeakSet[object] = WeakSet()
_wrappers: WeakSet[Callable[..., Any]] = WeakSet()


def install(user: object = _lock) -> None:
    """Wrap the methods until `uninstall(user)`. Without a user, they stay wrapped."""
    with _lock:
        _users.add(user)
        for owner, name, simulated in _waiting_methods():
            if (method := getattr(owner, name)) not in _wrappers:
                _wrappers.add(wrapper := _wrap(method, simulated))
                setattr(owner, name, wrapper)
        for owner, name in own_connections.METHODS:
            if (method := getattr(owner, name)) not in _wrappers:
                _wrappers.add(wrapper := own_connections.guarded(method, _current_users))
                setattr(owner, name, wrapper)


def uninstall(user: object) -> None:
    """Restore the methods unless another user needs them, or other code has replaced them."""
    with _lock:
        _users.discard(user)
        methods = [*(each[:2] for each in _waiting_methods()), *own_connections.METHODS]
        for owner, name in () if _users else methods:
            if (method := getattr(owner, name)) in _wrappers:
                setattr(owner, name, method.__wrapped__)


def _current_users() -> list[object]:
    with _lock:
        return list(_users)


@cache
def _waiting_methods() -> list[tuple[type, str, Callable[..., Any]]]:
    """Return the class and name of each method that waits, and what replaces it in a simulation."""
    return [
        (redis.lock.Lock, "acquire", _acquire),
        (redis.asyncio.lock.Lock, "acquire", _acquire_async),
        (redis.Redis, "transaction", _call_with_virtual_time),
        (redis.client.PubSub, "get_message", _get_message),
        (redis.client.PubSub, "run_in_thread", _refuse_thread),
        (redis.BlockingConnectionPool, "get_connection", _get_connection),
        (redis.asyncio.sentinel.SentinelConnectionPool, "get_master_address", _call_on_own_loop),
        (redis.asyncio.RedisCluster, "transaction", _transaction_async),
        (AbstractKeyspaceNotifications, "run_in_thread", _refuse_thread),
        (ClusterKeyspaceNotifications, "get_message", _call_with_virtual_time),
        (AsyncClusterKeyspaceNotifications, "get_message", _call_with_virtual_time),
    ]


def time_module(driver: Driver) -> SimpleNamespace:
    """Return a stand-in for the module `time` that reads and waits in virtual time."""
    return SimpleNamespace(**vars(time) | {"sleep": driver.sleep, "monotonic": driver.loop.time})


def _wrap(original: Callable[..., Any], simulated: Callable[..., Any]) -> Callable[..., Any]:
    """Route calls on objects of a simulation to `simulated(driver, original, self, ...)`."""

    def call(self: Any, *args: Any, **kwargs: Any) -> Any:
        driver = _driver_of(self)
        if driver is None:
            return original(self, *args, **kwargs)
        return simulated(driver, original, self, *args, **kwargs)

    async def call_async(self: Any, *args: Any, **kwargs: Any) -> Any:
        return await call(self, *args, **kwargs)

    return wraps(original)(call_async if iscoroutinefunction(original) else call)


def _driver_of(obj: Any) -> Driver | None:
    """Return the driver behind a lock, client, subscription or pool; None outside a simulation."""
    for name in ("redis", "cluster", "connection_pool"):
        if (owner := _data_attribute(obj, name)) is not None:
            return _driver_of(owner)
    found = (
        _data_attribute(obj, "connection_class")  # a pool
        or (_data_attribute(obj, "connection_kwargs") or {}).get(
            "connection_class"
        )  # an asyncio cluster
        or type(obj)  # a blocking cluster client
    )
    driver: Driver | None = getattr(found, "sim_driver", None) if isinstance(found, type) else None
    return driver


def _data_attribute(obj: Any, name: str) -> Any:
    """Return a data attribute or None. `cluster` is also a command, and a mock has every name."""
    try:
        value = object.__getattribute__(obj, name)
    except AttributeError:
        return None
    return None if ismethod(value) else value


def _call_with_virtual_time(driver: Driver, original: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Call a redis-py method with its `time` module replaced by the simulation's clock."""
    return redis_adapter.with_clock(original, time_module(driver))(*args, **kwargs)


class _WatchDelayError(Exception):
    """Breaks out of redis-py's retry loop where it would call `time.sleep` in a coroutine."""


async def _transaction_async(driver: Driver, original: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Run redis-py's asyncio `transaction`, awaiting its `watch_delay` in virtual time."""

    def raise_watch_delay(seconds: float) -> None:
        raise _WatchDelayError(seconds)

    attempt = redis_adapter.with_clock(
        original, SimpleNamespace(**vars(time) | {"sleep": raise_watch_delay})
    )
    while True:
        try:
            return await attempt(*args, **kwargs)
        except _WatchDelayError as delay:
            await unmocked.asyncio_sleep(delay.args[0])


def _call_on_own_loop(driver: Driver, original: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Check the event loop first, or the cause would end up deep in a MasterNotFoundError."""
    driver.check_loop()
    return original(*args, **kwargs)


def _refuse_thread(driver: Driver, original: Any, /, *args: Any, **kwargs: Any) -> None:
    """Raise RuntimeError in place of `run_in_thread`, since a simulation has one thread."""
    raise RuntimeError(
        "run_in_thread does not work in the world 'sim', which runs in one thread."
        f" Call get_message(timeout=...) in a loop instead. {THREADS_ADVICE}"
    )


def _get_message(
    driver: Driver,
    original: Any,
    pubsub: Any,
    ignore_subscribe_messages: bool = False,
    timeout: float | None = 0.0,
) -> Any:
    """Wait in virtual time where redis-py would wait for another thread to subscribe."""
    if not pubsub.subscribed:
        began = driver.loop.now
        if not _wait_for_user(driver, lambda: pubsub.subscribed, timeout, "a subscription"):
            return None
        if timeout is not None:
            timeout = max(0.0, timeout - (driver.loop.now - began))
    return original(pubsub, ignore_subscribe_messages, timeout)


def _get_connection(driver: Driver, original: Any, pool: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Wait in virtual time where redis-py would wait for a thread to release a connection."""

    def has_free_connection() -> bool:
        return not pool.pool.empty()

    if not has_free_connection() and not _wait_for_user(
        driver, has_free_connection, pool.timeout, "a free connection"
    ):
        raise redis.ConnectionError("No connection available.")
    return original(pool, *args, **kwargs)


def _wait_for_user(
    driver: Driver, ready: Callable[[], bool], timeout: float | None, description: str
) -> bool:
    """Wait for a condition that only user code can make true; return whether it became true."""
    if timeout is not None:
        driver.sleep(timeout, ready)
        return ready()
    driver.wait(lambda: ready() or not user_code_can_run(driver.loop), None)
    if not ready():
        raise DeadlockError(
            f"this call waits for {description} without a "
            f"timeout, and no other code is scheduled that"
            f" could provide one. {THREADS_ADVICE}"
        )
    return True


# -- locks ---------------------------------------------------------------------------------------


class _LockWait:
    """The state of one `acquire` call, which periodically checks whether it can ever succeed."""

    def __init__(
        self, driver: Driver, lock: Any, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> None:
        self._loop = driver.loop
        self._name = lock.name
        self.task: asyncio.Task[Any] | None = None  # the waiting task; None for a blocking client
        self._deadline = self._loop.now + self._loop.max_wait_s
        self._check_at = self._loop.now + LOCK_CHECK_SECONDS
        # The asyncio lock has no `sleep` before `blocking` and `blocking_timeout`.
        position = 1 if isinstance(lock, redis.asyncio.lock.Lock) else 2
        timeout = args[position] if len(args) > position else kwargs.get("blocking_timeout")
        timeout = lock.blocking_timeout if timeout is None else timeout
        self._has_timeout = timeout is not None and timeout <= self._loop.max_wait_s

    def is_check_due(self) -> bool:
        """Return whether it is time to check for a deadlock; never if the wait has a timeout."""
        return not self._has_timeout and self._loop.now >= min(self._check_at, self._deadline)

    def check(self, ttl_ms: int) -> None:
        """Raise DeadlockError if the lock will not expire and nothing can release it."""
        loop = self._loop
        self._check_at = loop.now + LOCK_CHECK_SECONDS
        expires = ttl_ms != -1 and loop.now + ttl_ms / 1000 <= self._deadline
        if expires:
            loop.stuck_on_locks.discard(self.task)
        else:
            loop.stuck_on_locks.add(self.task)
        if loop.now < self._deadline and (expires or user_code_can_run(loop)):
            return
        raise DeadlockError(
            f"the lock {self._name!r} is held, does not expire within {loop.max_wait_s:,.0f}"
            " s, and nothing releases it. Give the lock a timeout, give acquire a blocking_timeout,"
            f" or release it with `lab.after(seconds, holder.release)`. {THREADS_ADVICE}"
        )


def _uuid_module(driver: Driver) -> SimpleNamespace:
    """Return a stand-in for `uuid`, so that a lock's token is the same in every run."""
    token = SimpleNamespace(hex=f"{driver.loop.tokens.getrandbits(128):032x}")
    return SimpleNamespace(uuid1=lambda: token, uuid4=lambda: token)


def _acquire(driver: Driver, original: Any, lock: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Acquire a blocking lock in virtual time, with a seeded token and deadlock detection."""
    wait, clock = _LockWait(driver, lock, args, kwargs), time_module(driver)

    def sleep(seconds: float) -> None:
        if wait.is_check_due():
            wait.check(lock.redis.pttl(lock.name))
        driver.sleep(seconds)

    clock.sleep = sleep
    acquire = redis_adapter.lock_acquire(original, clock, _uuid_module(driver))
    with progress.timed("waiting for a lock", driver.loop.time):
        return acquire(lock, *args, **kwargs)


async def _acquire_async(
    driver: Driver, original: Any, lock: Any, /, *args: Any, **kwargs: Any
) -> Any:
    """Acquire an asyncio lock with a deterministic token and deadlock detection."""
    wait, loop = _LockWait(driver, lock, args, kwargs), driver.loop

    async def sleep(seconds: float) -> None:
        if wait.is_check_due():
            wait.check(await lock.redis.pttl(lock.name))
        await unmocked.asyncio_sleep(seconds)

    checked = SimpleNamespace(**vars(asyncio) | {"sleep": sleep})
    acquire = redis_adapter.async_lock_acquire(original, checked, _uuid_module(driver))
    wait.task = asyncio.current_task()
    try:
        return await acquire(lock, *args, **kwargs)
    finally:
        loop.stuck_on_locks.discard(wait.task)
