"""A client of a cluster that shows its own table of slots.

Every client of a cluster keeps such a table, or each request would be sent on first. This one
follows `MOVED` and `ASK` as the documentation asks for, and tells how often. Under it are stock
redis-py connections, one client a node. It draws nothing at random, so in `sim` a run can be had
again.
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
"""A request is sent on so often at most; redis-py's own limit."""
MOVED_UNTIL_REFRESH = 5
"""A MOVED corrects one slot; after so many the whole table is read again, as redis-py does it."""
_AGAIN_SECONDS = 0.1


@dataclass(slots=True)
class Told:
    """What a client has been told.

    Attributes:
        moved: how often that a slot is elsewhere for good.
        asked: how often that a key is elsewhere for now.
        refused: how often that nobody could serve it at the moment.
        refreshed: how often it has read the whole table.
    """

    moved: int = 0
    asked: int = 0
    refused: int = 0
    refreshed: int = 0
    by_node: Counter[str] = field(default_factory=Counter)


class SlotClient:
    """A client of a cluster, for asyncio.

    Args:
        connect: makes a redis-py client of the node at an address.
        first: where it begins.

    Attributes:
        told: see there.
    """

    def __init__(
        self, connect: Callable[[Address], redis.asyncio.Redis], first: list[Address]
    ) -> None:
        self._connect = connect
        self._known = list(first)
        self._clients: dict[Address, redis.asyncio.Redis] = {}
        # The table as it was read, in the order of the slots, and what was heard of single ones
        # since then; None is a slot whose owner does not answer.
        self._shares: list[tuple[int, int, Address]] = []
        self._corrected: dict[int, Address | None] = {}
        self.told = Told()

    @property
    def table(self) -> dict[int, Address]:
        """Who serves each slot, as far as it knows."""
        found: dict[int, Address | None] = {}
        for first, last, owner in self._shares:
            found |= dict.fromkeys(range(first, last + 1), owner)
        found |= self._corrected
        return {slot: owner for slot, owner in found.items() if owner is not None}

    async def execute(self, key: str, *words: Any) -> tuple[Any, Address]:
        """Send a command about a key to where it belongs.

        Returns:
            The answer, and who gave it.

        Raises:
            redis.RedisError: nobody could answer it.
        """
        slot = key_slot(key.encode())
        where, asking = self._owner(slot), False
        for _ in range(REDIRECTIONS_MAX):
            if where is None:
                await self.refresh()
                where = self._owner(slot)
                if where is None:
                    raise refusal(ClusterDownError(f"nobody is known to serve slot {slot}"))
            try:
                return await self._ask(where, words, asking=asking), where
            except MovedError as told:  # before AskError, whose kind it is in redis-py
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
        error = redis.RedisError(f"sent on {REDIRECTIONS_MAX} times without an answer")
        raise refusal(error, "The nodes keep redirecting the client. Let the cluster settle first.")

    async def refresh(self) -> None:
        """Read the table anew, from the first node that has one.

        Raises:
            redis.ConnectionError: no node answers.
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
        """Close its connections."""
        clients, self._clients = self._clients, {}
        for client in clients.values():
            await client.aclose()

    def _owner(self, slot: int) -> Address | None:
        """Who serves a slot, as far as it knows."""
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
        """A node does not answer: ask the others who serves its slots."""
        self._shares = [share for share in self._shares if share[2] != where]
        for slot in [slot for slot, owner in self._corrected.items() if owner == where]:
            self._corrected[slot] = None
        client: Any = self._clients.get(where)
        if client is not None:
            await client.connection_pool.disconnect()


def _text(value: bytes | str | None) -> str:
    return value.decode() if isinstance(value, bytes) else value or ""


def _rows(told: Any) -> list[list[Any]]:
    assert isinstance(told, list), "CLUSTER SLOTS answers a list"
    return told
