"""A Redis Cluster client that exposes its slot map and counts redirects.

Every cluster client caches a slot map, because otherwise most requests would be redirected first.
This client follows `MOVED` and `ASK` as the specification requires, using one stock redis-py client
per node. It makes no random choices, so runs in "sim" are deterministic.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import redis
import redis.asyncio
from redis.exceptions import AskError, ClusterDownError, MovedError, TryAgainError

from redislab import unmocked
from redislab.cluster.slots import key_slot
from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import refusal, translated_refusal

Address = tuple[str, int]

REDIRECTIONS_MAX = 16
"""The maximum number of redirects per request, the same as in redis-py."""
MOVED_UNTIL_REFRESH = 5
"""A MOVED updates one slot; after this many, the whole slot map is reloaded, as in redis-py."""
_TRYAGAIN_DELAY_SECONDS = 0.1


@dataclass(slots=True)
class RedirectStats:
    """Counters of the redirects and retries of a cluster client.

    Attributes:
        moved: The number of MOVED redirects.
        asked: The number of ASK redirects.
        refused: The number of TRYAGAIN errors.
        refreshed: The number of times that the whole slot map was loaded.
        by_node: The number of MOVED and ASK redirects that each node sent, by "host:port".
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
        self, connect: Callable[[Address], redis.asyncio.Redis], seed_nodes: list[Address]
    ) -> None:
        self._connect = connect
        self._known_nodes = list(seed_nodes)
        self._clients: dict[Address, redis.asyncio.Redis] = {}
        # The slot ranges as last loaded, in slot order, and the single-slot updates since then.
        # None marks a slot whose owner does not respond.
        self._ranges: list[tuple[int, int, Address]] = []
        self._overrides: dict[int, Address | None] = {}
        self.redirects = RedirectStats()

    @property
    def slot_map(self) -> dict[int, Address]:
        """The cached slot map: node addresses by slot."""
        found: dict[int, Address | None] = {}
        for first, last, owner in self._ranges:
            found |= dict.fromkeys(range(first, last + 1), owner)
        found |= self._overrides
        return {slot: owner for slot, owner in found.items() if owner is not None}

    @property
    def slot_layers(self) -> list[tuple[int, int, Address | None]]:
        """The cached slot map as (first, last, owner) ranges, of which the later ones win."""
        updates = [(slot, slot, owner) for slot, owner in self._overrides.copy().items()]
        return [*self._ranges, *updates]

    async def execute(self, key: str, *args: Any) -> tuple[Any, Address]:
        """Send a command to the node that owns a key, following redirects.

        Returns:
            The reply, and the address of the node that sent it.

        Raises:
            redis.RedisError: No node could serve the command.
        """
        slot = key_slot(key.encode())
        address, asking = self._owner(slot), False
        retries = 0
        for _ in range(REDIRECTIONS_MAX):
            if address is None:
                await self.refresh()
                address = self._owner(slot)
                if address is None:
                    message = tr_noop("no node is known to serve slot {slot}")
                    raise translated_refusal(ClusterDownError, message, slot=slot)
            node = f"{address[0]}:{address[1]}"
            try:
                return await self._send(address, args, asking=asking), address
            except MovedError as redirect:  # must come first: it subclasses AskError
                self.redirects.moved += 1
                self.redirects.by_node[node] += 1
                address, asking = (redirect.host, redirect.port), False
                if self.redirects.moved % MOVED_UNTIL_REFRESH == 0:
                    await self.refresh()
                self._overrides[slot] = address
            except AskError as redirect:
                self.redirects.asked += 1
                self.redirects.by_node[node] += 1
                address, asking = (redirect.host, redirect.port), True
            except TryAgainError:
                self.redirects.refused += 1
                retries += 1
                await unmocked.asyncio_sleep(_TRYAGAIN_DELAY_SECONDS)
            except redis.ConnectionError, redis.TimeoutError:
                await self._forget(address)
                raise
        problem = "TRYAGAIN replies" if retries == REDIRECTIONS_MAX else "MOVED/ASK redirects"
        error = redis.RedisError(f"too many {problem} ({REDIRECTIONS_MAX})")
        raise refusal(
            error, tr("The nodes keep redirecting the client. Let the cluster settle first.")
        )

    async def refresh(self) -> None:
        """Reload the slot map from the first node that knows any slots.

        A node that was reset knows none. If no node does, the map becomes empty.

        Raises:
            redis.ConnectionError: No node responds.
        """
        last_error: Exception = redis.ConnectionError("no cluster node is reachable")
        owners = [owner for _, _, owner in self._ranges]
        ranges: list[tuple[int, int, Address]] | None = None
        for address in [*dict.fromkeys([*owners, *self._known_nodes])]:
            try:
                client: Any = self._client(address)
                rows: Any = await client.execute_command("CLUSTER SLOTS")
            except redis.RedisError as failure:
                last_error = failure
                await self._forget(address)
                continue
            ranges = sorted(
                (int(first), int(last), (_text(owner[0]) or address[0], int(owner[1])))
                for first, last, owner, *_ in _as_slot_rows(rows)
            )
            if ranges:
                break
        if ranges is None:
            raise last_error
        self._ranges = ranges
        self._overrides.clear()
        owners = [owner for _, _, owner in ranges]
        self._known_nodes = [*dict.fromkeys([*self._known_nodes, *owners])]
        self.redirects.refreshed += 1

    async def aclose(self) -> None:
        """Close the connections to all nodes."""
        clients, self._clients = self._clients, {}
        for client in clients.values():
            await client.aclose()

    def _owner(self, slot: int) -> Address | None:
        """Return the cached owner of a slot, or None if it is unknown."""
        if slot in self._overrides:
            return self._overrides[slot]
        index = bisect_right(self._ranges, slot, key=lambda entry: entry[0])
        first, last, owner = self._ranges[index - 1] if index else (0, -1, ("", 0))
        return owner if first <= slot <= last else None

    async def _send(self, address: Address, args: tuple[Any, ...], *, asking: bool) -> Any:
        """Send a command to one node, preceded by ASKING if `asking`, and return the reply."""
        client: Any = self._client(address)
        if not asking:
            return await client.execute_command(*args)
        async with client.pipeline(transaction=False) as pipe:
            pipe.execute_command("ASKING")
            pipe.execute_command(*args)
            answers = await pipe.execute()
        return answers[-1]

    def _client(self, address: Address) -> redis.asyncio.Redis:
        """Return the cached redis-py client for an address, creating it on first use."""
        client = self._clients.get(address)
        if client is None:
            client = self._clients[address] = self._connect(address)
            client.response_callbacks.pop("CLUSTER SLOTS", None)
        return client

    async def _forget(self, address: Address) -> None:
        """Drop an unresponsive node from the slot map, so that its slots trigger a refresh."""
        self._ranges = [entry for entry in self._ranges if entry[2] != address]
        for slot in [slot for slot, owner in self._overrides.items() if owner == address]:
            self._overrides[slot] = None
        client: Any = self._clients.get(address)
        if client is not None:
            await client.connection_pool.disconnect()


def _text(value: bytes | str | None) -> str:
    """Decode a reply field to a string; None becomes ""."""
    return value.decode() if isinstance(value, bytes) else value or ""


def _as_slot_rows(reply: Any) -> list[list[Any]]:
    """Assert that a CLUSTER SLOTS reply is a list, and return it."""
    assert isinstance(reply, list), "CLUSTER SLOTS returns a list"
    return reply
