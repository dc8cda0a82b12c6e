"""A chaos test client in `sim` that writes to each master in turn and checks the reply to WAIT.

It runs on the simulated host from which the lab inspects its nodes (`OBSERVER`), whose links are
never cut. So it also reaches masters that are partitioned from the other clients. That tests the
cases in which two masters' data diverges, or a Cluster master in a minority must refuse writes.
"""

import asyncio
import contextlib
from itertools import count
from typing import Any

import redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab import unmocked
from redislab.chaos.monitor import Monitor
from redislab.cluster.node import ClusterNode
from redislab.cluster.slots import key_slot
from redislab.worlds.base import OBSERVER
from redislab.worlds.tasks import cancel_task

_WAIT_TIMEOUT_MS = 200
_TIMEOUT_SECONDS = 0.5
_KEYS_TRIED_MAX = 100  # to find one in a master's slots


class Probe:
    """Sends SET and WAIT until it is stopped.

    Args:
        monitor: Knows which servers have had a key, and collects the failures.
        rate: Writes per second.
        replicas: The maximum number of replicas that a WAIT asks for.
    """

    def __init__(self, monitor: Monitor, *, rate: float, replicas: int) -> None:
        self._monitor = monitor
        self._lab = monitor.lab
        self._rate = rate
        self._replicas = max(1, replicas)
        self._numbers = count()
        self._clients: dict[str, Any] = {}
        self._task: asyncio.Task[None] = self._lab.run(self._start())

    def stop(self) -> None:
        """Stop writing."""
        self._lab.run(self._stop())

    async def _start(self) -> asyncio.Task[None]:
        """Create the background task that writes."""
        return asyncio.get_running_loop().create_task(self._run(), name="probe")

    async def _stop(self) -> None:
        """Cancel the background task, re-raising its exception if any, and close the clients."""
        if self._task.done():
            self._task.result()  # re-raise, so that a crashed probe does not pass silently
        await cancel_task(self._task)
        for client in self._clients.values():
            await client.aclose()

    async def _run(self) -> None:
        """Write to each master in turn forever, varying the replica count for WAIT."""
        for probe_number in count():
            await unmocked.asyncio_sleep(1 / self._rate)
            servers = self._monitor.servers()
            masters = [name for name, node in servers.items() if not node.replication.is_replica]
            if masters:
                lap, place = divmod(probe_number, len(masters))
                name = masters[place]
                with contextlib.suppress(redis.RedisError, OSError):
                    await self._write(name, servers[name], 1 + lap % self._replicas)

    async def _write(self, name: str, node: Any, replicas: int) -> None:
        """Send SET and WAIT, and check that WAIT counts only replicas that have the key."""
        key = self._key_for(node)
        if key is None:
            return
        if name not in self._clients:
            self._clients[name] = self._lab.backend.async_client(
                name, OBSERVER, socket_timeout=_TIMEOUT_SECONDS, retry=Retry(NoBackoff(), 0)
            )
        async with self._clients[name].pipeline(transaction=False) as pipe:
            _, claimed = await pipe.set(key, 1).wait(replicas, _WAIT_TIMEOUT_MS).execute()
        copies = self._monitor.key_checker.copies.get(key, [])
        # Without a backlog, the write has no offset to wait for; the same is true in Redis.
        if any(each.position for each in copies):
            have = len({each.node for each in copies} - {name})
            if claimed > have:
                message = f"answers WAIT with {claimed}, but {have} replicas have {key.decode()}"
                self._monitor.fail(name, "wait", message)

    def _key_for(self, node: Any) -> bytes | None:
        """Return a new key that the node serves, or None if none is found."""
        for _ in range(_KEYS_TRIED_MAX):
            key = b"probe:%d" % next(self._numbers)
            if not isinstance(node, ClusterNode) or node.cluster.myself.slots >> key_slot(key) & 1:
                return key
        return None
