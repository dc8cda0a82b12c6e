"""Poll the nodes of a cache with INFO, in the background, or draw the cache as one box.

The polls run on the lab's event loop at a fixed interval. So recording a frame sends nothing and
takes no lab time, and a replay is the same however many frames it records.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any

import redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.views.caching.meter import Meter
from redislab.views.core.recording import Json
from redislab.views.topologies.server import keys_in
from redislab.worlds.base import OBSERVER
from redislab.worlds.tasks import cancel_task

if TYPE_CHECKING:
    from redislab.server.slowlog import SlowCommand

POLL_SECONDS = 0.125
POLL_TIMEOUT_SECONDS = 0.5
_STALL_SECONDS = 0.05  # less work than this may be expiry or eviction, which have no name


@dataclass
class CacheNode:
    """What the picture shows of a node.

    Attributes:
        name: The node's name.
        role: "master", "replica", "sentinel" or "proxy".
        follows: The name of a replica's master, or "".
        keys: The number of keys, or None if it is unknown.
        hits: The lookups that found their key, since the first poll.
        misses: The lookups that did not.
        replaces: The name of the master that a promoted replica used to follow, or "".
    """

    name: str
    role: str
    follows: str = ""
    keys: int | None = 0
    hits: int = 0
    misses: int = 0
    replaces: str = ""


def counter_increase(before: int, now: int) -> int:
    """Return how much a counter has grown. A restart or CONFIG RESETSTAT sets it back to zero."""
    return now - before if now >= before else now


def running_command(lab: Lab, name: str) -> str:
    """Return the slow command that a simulated server is busy with, or ""."""
    entry = _running_entry(lab, name, _STALL_SECONDS)
    return _text_of(entry) if entry else ""


class SlowLogTail:
    """The commands that a simulated server logs as slow from now on, and the one that it's running.

    Reading them sends nothing. Other servers would have to be asked, so their tail stays empty.
    """

    def __init__(self, lab: Lab, name: str) -> None:
        self._lab, self._name = lab, name
        running = _running_entry(lab, name, 0)
        self._earlier = [each for each in _slow_log(lab, name) if each is not running]

    def read(self) -> list[tuple[str, float]]:
        """Return each command and its seconds, the oldest first."""
        entries = (each for each in _slow_log(self._lab, self._name) if each not in self._earlier)
        return [(_text_of(each), each.microseconds / 1e6) for each in entries][::-1]


def _slow_log(lab: Lab, name: str) -> list[SlowCommand]:
    """Return the slow log of a running simulated server, the newest entry first."""
    world: Any = lab.backend
    is_readable = lab.world == "sim" and world.state(name) == "running" and world.server_of(name)
    return list(world.running(name).slowlog.entries) if is_readable else []


def _running_entry(lab: Lab, name: str, seconds_left_min: float) -> SlowCommand | None:
    """Return the slow log's entry for the command that a server is busy with.

    A simulated command is in the slow log from its start. A real server can't be asked meanwhile.
    """
    world: Any = lab.backend
    seconds_left = world.busy_seconds(name) if lab.world == "sim" else 0
    if seconds_left <= seconds_left_min or not (entries := _slow_log(lab, name)):
        return None
    # With a higher threshold, the latest entry may be that of an earlier command.
    threshold = world.running(name).config.slowlog_log_slower_than
    return (
        entries[0] if 0 <= threshold <= 1e6 * seconds_left <= entries[0].microseconds + 1 else None
    )


def _text_of(entry: SlowCommand) -> str:
    return b" ".join(entry.words).decode(errors="replace")


class CacheBox:
    """Stands for all servers of an attached lab, with the application's own hits and misses.

    Those servers may have other users, so frequent polls would burden them and count their lookups.
    """

    def __init__(self, meter: Meter) -> None:
        self._meter = meter

    def to_plain(self) -> list[Json]:
        """Return the figures of the one node, as `NodeMonitor` does."""
        hits, misses = self._meter.hits, self._meter.misses
        node = CacheNode("Redis", "master", keys=None, hits=hits, misses=misses)
        return [asdict(node) | {"state": "running"}]

    def close(self) -> None:
        """Do nothing, because nothing is polled."""


class NodeMonitor:
    """Keeps the latest figures of a lab's nodes, until it or the lab is closed."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._nodes: dict[str, CacheNode] = {}
        self._clients: dict[str, redis.asyncio.Redis] = {}
        self._latest: dict[str, Mapping[str, Any]] = {}
        self._silent: set[str] = set()
        # The other sections are most of a poll's cost, but only Redis 7 accepts several names.
        self._sections = ("stats", "replication", "keyspace") if lab.world == "sim" else ()
        self._task = lab.run(self._start())

    def to_plain(self) -> list[Json]:
        """Return each node's figures and its "state": "running", "silent", "paused" or "down"."""
        return [asdict(self._node(name)) | {"state": self._state(name)} for name in self._lab.nodes]

    def close(self) -> None:
        """Stop polling."""
        if not self._lab.closed:
            self._lab.run(self._stop())

    def _state(self, name: str) -> str:
        state = self._lab.backend.state(name)
        if state == "running":
            return "silent" if name in self._silent else state
        return state if state == "paused" else "down"

    def _node(self, name: str) -> CacheNode:
        if name not in self._nodes:
            role = "sentinel" if name.startswith("sentinel-") else "master"
            is_proxy = self._lab.backend.server_of(name) is None
            self._nodes[name] = CacheNode(name, "proxy" if is_proxy else role)
        return self._nodes[name]

    async def _start(self) -> asyncio.Task[None]:
        await self._poll_all()
        return asyncio.create_task(self._keep_polling())

    async def _keep_polling(self) -> None:
        while True:
            await asyncio.sleep(POLL_SECONDS)
            await self._poll_all()

    async def _stop(self) -> None:
        # Not in the task's `finally`: a closing simulation unwinds it without an event loop.
        await cancel_task(self._task)
        for client in self._clients.values():
            await client.aclose()

    async def _poll_all(self) -> None:
        nodes = [self._node(name) for name in self._lab.nodes]
        await asyncio.gather(*(self._poll(n) for n in nodes if n.role in {"master", "replica"}))

    async def _poll(self, node: CacheNode) -> None:
        if self._lab.backend.state(node.name) != "running":
            self._silent.discard(node.name)
            return
        try:
            info = await self._client(node.name).info(*self._sections)
        except redis.RedisError, OSError:
            self._silent.add(node.name)
        else:
            self._silent.discard(node.name)
            self._update(node, info)

    def _client(self, name: str) -> redis.asyncio.Redis:
        if name not in self._clients:
            self._clients[name] = self._lab.backend.async_client(
                name,
                OBSERVER,
                password=Internals(self._lab).password_of(name),
                socket_timeout=POLL_TIMEOUT_SECONDS,
                # The pooled connection may predate a restart of the node.
                retry=Retry(NoBackoff(), 1, (redis.ConnectionError,)),
                decode_responses=True,
            )
        return self._clients[name]

    def _update(self, node: CacheNode, info: Mapping[str, Any]) -> None:
        before, self._latest[node.name] = self._latest.get(node.name, info), info
        node.hits += counter_increase(before["keyspace_hits"], info["keyspace_hits"])
        node.misses += counter_increase(before["keyspace_misses"], info["keyspace_misses"])
        node.keys = keys_in(info)
        node.role = "replica" if info["role"] == "slave" else "master"
        node.replaces = (node.follows or node.replaces) if node.role == "master" else ""
        master = info.get("master_host"), info.get("master_port")
        names = (name for name, each in self._lab.nodes.items() if (each.host, each.port) == master)
        node.follows = next(names, "")
