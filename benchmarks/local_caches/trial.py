"""Change a price during a fault, and time how long another client's local cache hides the change.

Each trial has its own master and replica. The reader reaches them through a relay, and the writer
directly. Staleness runs from the write's reply to the start of the last read of the old price, so
a read that waits or fails isn't stale.
"""

import asyncio
import os
import signal
import time
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from typing import Any

import redis

from benchmarks import servers
from benchmarks.local_caches.caches import Client, connect
from benchmarks.local_caches.relay import Relay

FAULTS = ("none", "reconnect", "overtaken-fill", "hung-master", "failover", "slow-subscriber")
LIMIT_SECONDS = 40.0
# How long after the write the relay's gates stay closed.
DELAY_SECONDS = {"reconnect": 1, "failover": 1, "slow-subscriber": 5}

_KEY, _OLD, _NEW = "tea", "old-price", "new-price"
_POLL_SECONDS = 0.02
_BASELINE_READS = 200
_OVERTAKE_SECONDS = 0.5  # for the reader to handle the invalidation before it gets its reply
_SETUP_SECONDS = 120
_SERVER_OPTIONS = ("--bind", servers.HOST, "--repl-diskless-sync-delay", "0")


async def run(cache: str, fault: str, java_port: int, limit: float) -> dict[str, Any]:
    """Return the `staleness`, the `recovery` until a read has the new price, and the `errors`.

    Both times are in seconds, or None if they outlast `limit`.
    Without a fault, also return how many `reads` of an unchanged price caused how many `fetches`.
    """
    async with AsyncExitStack() as stack:

        def start_server(*options: str) -> tuple[redis.Redis, int, int]:
            port, pid = stack.enter_context(servers.real(*_SERVER_OPTIONS, *options))
            stack.callback(os.kill, pid, signal.SIGKILL)  # a stopped process ignores SIGTERM
            admin = redis.Redis(servers.HOST, port, socket_timeout=_SETUP_SECONDS)
            return stack.enter_context(admin), port, pid

        async def open_client(port: int) -> Client:
            return await asyncio.to_thread(stack.enter_context, connect(cache, port, java_port))

        master, port, pid = start_server()
        writer = await open_client(port)
        await _call(writer.put, _KEY, _OLD)
        if fault in {"hung-master", "failover"}:
            replica, new_port, _ = start_server("--replicaof", servers.HOST, str(port))
            await _until(lambda: replica.info("replication")["master_link_status"] == "up")
            writer = await open_client(new_port)
        relay = Relay(port)
        reader = await open_client(await stack.enter_async_context(relay.listen()))
        await _call(reader.get, "coffee")  # connects

        if fault == "overtaken-fill":
            relay.replies.clear()
        fill = asyncio.create_task(_call(reader.get, _KEY))
        if fault == "overtaken-fill":
            # Kryo, Redisson's default codec, changes the last byte of a string.
            await _until(lambda: any(_OLD[:-1].encode() in data for data in relay.held))
        elif await fill != _OLD:
            raise RuntimeError(f"{cache} did not read the first price")

        result = await _measure_load(reader, master) if fault == "none" else {}
        if fault in {"reconnect", "failover"}:
            relay.connections.clear()
        if fault == "reconnect":
            await relay.drop_connections()
        elif fault == "slow-subscriber":
            relay.replies.clear()
            relay.messages.clear()
        elif fault in {"hung-master", "failover"}:
            os.kill(pid, signal.SIGSTOP if fault == "hung-master" else signal.SIGKILL)
            replica.replicaof("NO", "ONE")
            relay.target = new_port

        await _call(writer.put, _KEY, _NEW)
        written_at = time.monotonic()
        if fault == "overtaken-fill":
            await asyncio.sleep(_OVERTAKE_SECONDS)
            relay.open_gates()
            await fill
        asyncio.get_running_loop().call_later(DELAY_SECONDS.get(fault, 0), relay.open_gates)
        return result | await asyncio.to_thread(_measure_staleness, reader, written_at, limit)


async def _measure_load(reader: Client, master: redis.Redis) -> dict[str, Any]:
    master.config_resetstat()
    began = time.monotonic()
    for _ in range(_BASELINE_READS):
        await asyncio.to_thread(reader.get, _KEY)
        await asyncio.sleep(_POLL_SECONDS)
    stats: Any = master.info("commandstats")
    fetches = sum(stats.get(f"cmdstat_{name}", {}).get("calls", 0) for name in ("get", "hget"))
    seconds = round(time.monotonic() - began, 1)
    return {"reads": _BASELINE_READS, "fetches": fetches, "seconds": seconds}


def _measure_staleness(reader: Client, written_at: float, limit: float) -> dict[str, Any]:
    staleness, errors = 0.0, 0
    while True:
        elapsed = time.monotonic() - written_at
        try:
            price = reader.get(_KEY)
        except redis.RedisError:
            price, errors = None, errors + 1
        if price == _OLD:
            staleness = elapsed
        if price == _NEW or elapsed >= limit:
            return {
                "staleness": None if price == _OLD else round(staleness, 2),
                "recovery": round(time.monotonic() - written_at, 2) if price == _NEW else None,
                "errors": errors,
            }
        time.sleep(_POLL_SECONDS)


async def _call(function: Callable[..., object], *arguments: str) -> object:
    """Repeat a call until it succeeds, because a busy machine can exceed the default timeouts."""
    async with asyncio.timeout(_SETUP_SECONDS):
        while True:
            with suppress(redis.RedisError):
                return await asyncio.to_thread(function, *arguments)
            await asyncio.sleep(_POLL_SECONDS)


async def _until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(_SETUP_SECONDS):
        while not condition():  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(_POLL_SECONDS)
