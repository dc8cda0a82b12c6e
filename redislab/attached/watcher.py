"""Poll an attached deployment once a second, and subscribe to its Sentinels' events.

Both run as tasks on the lab's event loop thread (`world.py`). A poll sends a few queries to one
server, or one query to each of a few servers, so it is cheap even with a hundred nodes. Views watch
the `Watcher.changed` counter instead of querying every node to detect a change.
"""

import asyncio
from collections.abc import Coroutine, Sequence
from contextlib import suppress
from typing import Any

import redis
from redis.exceptions import NoPermissionError

from redislab import unmocked
from redislab.attached.addresses import AddressError
from redislab.attached.directory import Endpoint, Node
from redislab.attached.discovery import (
    ClusterFinder,
    Finder,
    ProbeResult,
    ReplicationFinder,
    SentinelFinder,
)
from redislab.attached.probing import Identity, ProbeFailure, Prober
from redislab.attached.topology import Member, Topology, changes
from redislab.attached.world import ExternalWorld
from redislab.i18n.records import tr_record

POLL_SECONDS = 1.0
# The ACL rules that the lab's user needs on a Sentinel.
SENTINEL_PERMISSIONS = (
    "+ping +info +sentinel|masters +sentinel|master +sentinel|slaves +sentinel|sentinels"
    " +sentinel|myid +psubscribe &*"
)
# Events that do not say which master they are about.
_ELECTION_EVENTS = ("+new-epoch", "+vote-for-leader")


class Watcher:
    """Tracks the current topology of an attached deployment.

    Attributes:
        world: The world that the nodes belong to.
        finder: The finder for this kind of deployment; set by `start`.
        topology: The topology from the last poll.
        changed: A counter that increases on each observed change.
        unreachable: The addresses that the lab does not use, each with the reason.
        votes: Each Sentinel's latest vote since the lab began, as (leader ID, epoch).
    """

    finder: Finder

    def __init__(self, world: ExternalWorld) -> None:
        self.world = world
        self.topology: Topology = {}
        self.changed = 0
        self.votes: dict[str, tuple[str, int]] = {}
        self._prober = Prober(world)
        self.unreachable: dict[str, str] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    async def start(self, endpoints: Sequence[Endpoint], service: str, *, follow: bool) -> None:
        """Discover all nodes, and start polling.

        Raises:
            ConnectionError: If no server answers or accepts the login. The message explains why.
            LookupError: If the Sentinels monitor no such master, or the servers are unrelated.
            AddressError: If the database does not exist on the servers.
        """
        given = await self._identify_given(endpoints)
        kinds = {each.kind for each in given.values() if isinstance(each, Identity)}
        kind = next(
            item
            for item in (SentinelFinder, ClusterFinder, ReplicationFinder)
            if item.kind in kinds
        )
        finder = self.finder = kind(self.world, self._prober, given, follow=follow)
        if isinstance(finder, SentinelFinder):
            finder.service = service
        try:
            topology = await finder.discover()
        except NoPermissionError as failure:
            raise ConnectionError(
                f"the Sentinels deny access to this user "
                f"({failure}): it needs {SENTINEL_PERMISSIONS}"
            ) from None
        except redis.RedisError as failure:
            raise ConnectionError(f"cannot list the servers: {failure}") from None
        await self._check_login(next(iter(topology)), follow=follow)
        await self._check_database(topology)
        self._apply_topology(topology)
        self._spawn(self._poll_forever())

    def member(self, name: str) -> Member:
        """Return a node's role as of the last poll."""
        return self.topology.get(self.world.members.named(name), Member(trouble="silent"))

    async def _identify_given(self, endpoints: Sequence[Endpoint]) -> dict[Endpoint, ProbeResult]:
        """Probe the endpoints that the user gave; raise ConnectionError if none answers."""
        found = await asyncio.gather(*map(self._prober.identify_given, endpoints))
        given = dict(zip(endpoints, found, strict=True))
        reached = {(at.name, at.port) for at, item in given.items() if isinstance(item, Identity)}
        if not reached:
            raise ConnectionError(
                "; ".join(item.reason for item in found if isinstance(item, ProbeFailure))
            )
        # A server need not listen on every IP address of its name.
        return {
            at: each
            for at, each in given.items()
            if isinstance(each, Identity) or (at.name, at.port) not in reached
        }

    async def _check_login(self, master: Node, *, follow: bool) -> None:
        """Fail now, and not at every later call, if only the Sentinels accept the login."""
        if master.problem and self.finder.kind == "sentinel" and follow:
            found = await self._prober.identify(master.endpoint, self.world.access)
            if isinstance(found, ProbeFailure) and found.is_denied:
                raise ConnectionError(
                    f"the Sentinels respond, but {found.reason}; pass the Sentinels' own password"
                    " as sentinel_password="
                )

    async def _check_database(self, topology: Topology) -> None:
        """Fail now if the first server that can be reached does not have the database."""
        access = self.world.access
        node = next((item for item in topology if not item.problem and not item.is_sentinel), None)
        if node is None or not access.db:
            return
        missing = f"{node.endpoint} has no such database"
        try:
            await self._prober.ask(node.endpoint, access, "SELECT", access.db)
        except NoPermissionError:  # monitoring needs no database
            if self.finder.kind == "cluster" and node.server.name == "Redis":
                raise AddressError(f"{missing}: a cluster has only database 0") from None
        except redis.ResponseError as failure:
            raise AddressError(f"{missing}: {failure}") from None
        except redis.RedisError, OSError:
            return  # it is down, which is still worth monitoring

    def _apply_topology(self, now: Topology) -> None:
        """Name new nodes, and record the changes since the last poll."""
        world = self.world
        for node in now:
            is_new = not node.name
            if is_new:
                kind = "sentinel" if node.is_sentinel else "redis"
                count = sum(each.name.startswith(kind) for each in world.members.nodes)
                node.name = f"{kind}-{count + 1}"
            world.register_node(node)
            if is_new and node.is_sentinel:
                self._spawn(self._listen_forever(node))
        events = [(node.name, *rest) for node, *rest in changes(self.topology, now)]
        unreachable = self.finder.unreachable
        events += [
            ("", "unreachable", reason)
            for address, reason in unreachable.items()
            if address not in self.unreachable
        ]
        for event in events:
            world.journal.event(*event)
        self.changed += bool(events)
        self.topology, self.unreachable = now, unreachable

    async def _poll_forever(self) -> None:
        is_silent = False
        while True:
            await unmocked.asyncio_sleep(POLL_SECONDS)
            try:
                now = await self.finder.discover()
            except (redis.RedisError, OSError, LookupError, ValueError) as failure:
                if not is_silent:
                    self.world.journal.event("", "silent", str(failure))
                    self.changed += 1
                is_silent = True
                self._apply_topology(self.topology)  # another server may have taken over an address
                continue
            if is_silent:
                self.world.journal.event("", "back", tr_record("servers answer again"))
            is_silent = False
            self._apply_topology(now)

    async def _listen_forever(self, node: Node) -> None:
        """Stay subscribed to a Sentinel's events, reconnecting after any error."""
        is_reported = False
        while True:
            # redis-py may raise any exception when a connection breaks.
            with suppress(Exception):
                try:
                    await self._listen(node)
                except NoPermissionError:
                    if not is_reported:
                        detail = tr_record("its events need the rights +psubscribe &*")
                        self.world.journal.event(node.name, "forbidden", detail)
                    is_reported = True
            await unmocked.asyncio_sleep(POLL_SECONDS)

    async def _listen(self, node: Node) -> None:
        """Subscribe to a Sentinel's events, and record those about the lab's master."""
        finder = self.finder
        assert isinstance(finder, SentinelFinder), "only a SentinelFinder has Sentinels"
        client = self._prober.client(node, self.world.sentinel_access)
        is_electing = False
        async with client.pubsub(ignore_subscribe_messages=True) as listener:
            await listener.psubscribe("+*", "-*")
            while True:
                message = await listener.get_message(timeout=None)
                if message is None:
                    continue
                kind, detail = message["channel"], message["data"]
                about = master_name_in_event(kind, detail)
                if about not in {None, finder.service}:
                    continue
                if about is not None and detail.startswith("master "):
                    is_electing = kind in {"+sdown", "+odown", "+try-failover"}
                if kind in _ELECTION_EVENTS and finder.watches_others and not is_electing:
                    continue
                if kind == "+vote-for-leader":
                    leader, epoch = detail.split()[:2]
                    self.votes[node.name] = leader, int(epoch)
                if kind == "+set":  # older Sentinels publish the new password
                    detail = "".join(detail.partition(" auth-pass")[:2])
                self.world.record_event(node.name, f"{kind} {detail}")
                self.changed += 1

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine as a background task, and keep a reference to it."""
        self._tasks.add(asyncio.get_running_loop().create_task(work))


def master_name_in_event(kind: str, detail: str) -> str | None:
    """Return the name of the master that a Sentinel's event is about, if it names one."""
    words = detail.split(" ")
    if kind == "+switch-master":
        return words[0]
    if len(words) > 1 and words[0] == "master":
        return words[1]
    return words[5] if len(words) > 5 and words[4] == "@" else None
