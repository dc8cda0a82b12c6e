"""A Redis Cluster client that exposes its slot map and counts redirects.

Every cluster client caches a slot map, because otherwise most requests would be redirected first.
This client follows `MOVED` and `ASK` as the specification requires, using one stock redis-py client
per node. It makes no random choices, so runs in "sim" are deterministic.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import redis
import redis.asyncio
from redis.exceptions import AskError, ClusterDownError, MovedError, TryAgainError

from redislab.cluster.slots import key_slot
from redislab.labs.refusals import refusal

Address = tuple[str, int]

REDIRECTIONS_MAX = 16
"""The maximum number of redirects per request, the same as in redis-py."""
MOVED_UNTIL_REFRESH = 5
"""A MOVED updates one slot; after this many, the whole slot map is reloaded, as in redis-py."""
_AGAIN_SECONDS = 0.1


@dataclass(slots=True)
class Told:
    """Counters of the redirects and retries of a cluster client.

    Attributes:
        moved: The number of MOVED redirects.
        asked: The number of ASK redirects.
        refused: The number of TRYAGAIN errors.
        refreshed: The number of times that the whole slot map was loaded.
    """

    moved: int = 0
    asked: int = 0
    refused: int = 0
    refreshed: int = 0
    by_node: Counter[str] = field(default_factory=Counter)


class SlotClient:
    """An asyncio cluster client that follows MOVED and ASK redirects.

    Args:
        connect: Creates a redis-py client for the node at an address.
        seed_nodes: The addresses to load the first slot map from.

    Attributes:
        redirects: The redirect counters.
    """

    def __init__(
        self, connect: Callable[[Address], redis.asyncio.Redis], first: list[Address]
    ) -> None:
        self._connect = connect
        self._known = list(first)
        self._clients: dict[Address, redis.asyncio.Redis] = {}
        # The slot ranges as last loaded, in slot order, and the single-slot updates since then.
        # None marks a slot whose owner does not respond.
        self._shares: list[tuple[int, int, Address]] = []
        self._corrected: dict[int, Address | None] = {}
        self.told = Told()

    @property
    def table(self) -> dict[int, Address]:
        """The cached slot map: node addresses by slot."""
        found: dict[int, Address | None] = {}
        for first, last, owner in self._shares:
            found |= dict.fromkeys(range(first, last + 1), owner)
        found |= self._corrected
        return {slot: owner for slot, owner in found.items() if owner is not None}

    async def execute(self, key: str, *words: Any) -> tuple[Any, Address]:
        """Send a command to the node that owns a key, following redirects.

        Returns:
            The reply, and the address of the node that sent it.

        Raises:
            redis.RedisError: No node could serve the command.
        """
        slot = key_slot(key.encode())
        where, asking = self._owner(slot), False
        for _ in range(REDIRECTIONS_MAX):
            if where is None:
                await self.refresh()
                where = self._owner(slot)
                if where is None:
                    raise refusal(ClusterDownError(f"no node is known to serve slot {slot}"))
            try:
                return await self._ask(where, words, asking=asking), where
            except MovedError as told:  # must come first: it subclasses AskError
                self.told.moved += 1
                where, asking = (told.host, told.port), False
                if self.told.moved % MOVED_UNTIL_REFRESH == 0:
                    await self.refresh()
                self._corrected[slot] = where
            except AskError as told:
                self.told.asked += 1
                where, asking = (told.host, told.port), True
            except TryAgainError:
                self.told.refused += 1
                await asyncio.sleep(_AGAIN_SECONDS)
            except (redis.ConnectionError, redis.TimeoutError):
                await self._forget(where)
                raise
        error = redis.RedisError(f"too many MOVED/ASK redirects ({REDIRECTIONS_MAX})")
        raise refusal(error, "The nodes keep redirecting the client. Let the cluster settle first.")

    async def refresh(self) -> None:
        """Reload the slot map from the first node that responds.

        Raises:
            redis.ConnectionError: No node responds.
        """
        last: Exception = redis.ConnectionError("no node of the cluster answers")
        owners = [owner for _, _, owner in self._shares]
        for where in [*dict.fromkeys([*owners, *self._known])]:
            try:
                client: Any = self._client(where)
                rows: Any = await client.execute_command("CLUSTER SLOTS")
            except redis.RedisError as failure:
                last = failure
                await self._forget(where)
                continue
            self._shares = sorted(
                (int(first), int(last), (_text(owner[0]) or where[0], int(owner[1])))
                for first, last, owner, *_ in _rows(rows)
            )
            self._corrected.clear()
            owners = [owner for _, _, owner in self._shares]
            self._known = [*dict.fromkeys([*self._known, *owners])]
            self.told.refreshed += 1
            return
        raise last

    async def aclose(self) -> None:
        """Close the connections to all nodes."""
        clients, self._clients = self._clients, {}
        for client in clients.values():
            await client.aclose()

    def _owner(self, slot: int) -> Address | None:
        """Return the cached owner of a slot, or None if it is unknown."""
        if slot in self._corrected:
            return self._corrected[slot]
        place = bisect_right(self._shares, slot, key=lambda share: share[0])
        first, last, owner = self._shares[place - 1] if place else (0, -1, ("", 0))
        return owner if first <= slot <= last else None

    async def _ask(self, where: Address, words: tuple[Any, ...], *, asking: bool) -> Any:
        client: Any = self._client(where)
        if not asking:
            return await client.execute_command(*words)
        async with client.pipeline(transaction=False) as pipe:
            pipe.execute_command("ASKING")
            pipe.execute_command(*words)
            answers = await pipe.execute()
        return answers[-1]

    def _client(self, where: Address) -> redis.asyncio.Redis:
        client = self._clients.get(where)
        if client is None:
            client = self._clients[where] = self._connect(where)
            client.response_callbacks.pop("CLUSTER SLOTS", None)
        return client

    async def _forget(self, where: Address) -> None:
        """Drop an unresponsive node from the slot map, so that its slots trigger a refresh."""
        self._shares = [share for share in self._shares if share[2] != where]
        for slot in [slot for slot, owner in self._corrected.items() if owner == where]:
            self._corrected[slot] = None
        client: Any = self._clients.get(where)
        if client is not None:
            await client.connection_pool.disconnect()


def _text(value: bytes | str | None) -> str:
    return value.decode() if isinstance(value, bytes) else value or ""


def _rows(told: Any) -> list[list[Any]]:
    assert isinstance(told, list), "CLUSTER SLOTS returns a list"
    return told
