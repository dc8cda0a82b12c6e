"""`Shop`: the application of every incident. It caches products, and keeps its orders in Redis."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING

import redis

from redislab.incidents.routes import Route, open_route, uses_dns
from redislab.incidents.services import Service

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

WORKERS = 4
REQUESTS_PER_SECOND = 10
PRODUCT_TTL_SECONDS = 86_400
# Most of these repair nothing, so that the list doesn't give a cause away.
_DNS_SETTINGS = {
    "health-check": ("no", "yes"),
    "log-line-length": ("300", "80", "1000"),
    "max-connection-age": ("unlimited", "10s", "30s", "60s"),
    "product-ttl-hours": ("24", "1", "168"),
    "reconnect-on-readonly": ("no", "yes"),
    "retries": ("0", "1"),
    "workers": ("4", "2"),
}
_FIRST_ORDERS = 100


class Shop:
    """A few workers that browse products and place orders, ten times a second in all.

    Args:
        lab: The lab.
        resolve: Returns the node behind the master's DNS name.

    Attributes:
        service: The shop as something to stop, start and configure.
        requests: Each kind of request, and how often it comes relative to the others. A request
            gets a `Route`, and fails by raising `redis.RedisError`.
        products: The number of products that customers look at.
        product_bytes: The size of a cached product.
        records: The keys that must not be lost, with their values: the acknowledged orders, and
            whatever an incident has added with `store`.
        counts: Running totals: "served", "failed", "hits", "misses" and "microseconds".
    """

    def __init__(self, lab: Lab, resolve: Callable[[], str]) -> None:
        self.service = Service(lab, "shop", self._serve, _DNS_SETTINGS if uses_dns(lab) else {})
        self.requests: dict[Callable[[Route], Awaitable[None]], float] = {
            self._browse: 6,
            self._order: 4,
        }
        self.products = 200
        self.product_bytes = 100
        self.records: dict[str, str] = {}
        self.counts: Counter[str] = Counter()
        self._lab = lab
        self._random = Random(f"shop/{lab.seed}")
        self._orders = 0
        self._routes = [open_route(lab, resolve, "shop") for _ in range(WORKERS)]
        self._auditor = open_route(lab, resolve, "audit")

    def open(self) -> None:
        """Fill the cache, add the earlier orders, and start serving."""
        self._lab.run(self._stock())
        self.service.start()

    def store(self, records: Mapping[str, str]) -> None:
        """Write keys that must not be lost."""
        self._lab.run(self._store(records))

    def missing(self, keys: Iterable[str]) -> list[str]:
        """Return the records that a new connection can't find, or finds changed or expiring.

        Raises:
            redis.RedisError: A server did not answer.
        """
        lost, expiring = self.audit(keys)
        return [*lost, *expiring]

    def audit(self, keys: Iterable[str]) -> tuple[list[str], list[str]]:
        """Return the records that are absent or changed, and those that are set to expire.

        Raises:
            redis.RedisError: A server did not answer.
        """
        return self._lab.run(self._audit(list(keys)))

    def count_damaged_pages(self) -> int:
        """Return how many of the cached product pages that can be read are unfit to be served."""
        return self._lab.run(self._count_damaged_pages())

    async def _count_damaged_pages(self) -> int:
        damaged = 0
        with suppress(redis.RedisError, OSError):
            for number in range(self.products):
                damaged += self._is_damaged(await self._auditor.send("GET", f"product:{number}"))
        await self._auditor.close()
        return damaged

    def _is_damaged(self, page: str | None) -> bool:
        return page is not None and len(page) != self.product_bytes // 2 * 2

    async def _stock(self) -> None:
        for number in range(self.products):
            await self._cache(self._auditor, f"product:{number}")
        for _ in range(_FIRST_ORDERS):
            await self._order(self._auditor)
        await self._auditor.close()

    async def _store(self, records: Mapping[str, str]) -> None:
        for key, value in records.items():
            await self._auditor.send("SET", key, value)
            self.records[key] = value
        await self._auditor.close()

    async def _audit(self, keys: list[str]) -> tuple[list[str], list[str]]:
        lost, expiring = [], []
        try:
            for key in keys:
                if not await self._is_there(key):
                    lost.append(key)
                elif await self._auditor.send("TTL", key) != -1:
                    expiring.append(key)
        finally:
            await self._auditor.close()
        return lost, expiring

    async def _is_there(self, key: str) -> bool:
        try:
            return bool(await self._auditor.send("GET", key) == self.records[key])
        except redis.ResponseError as error:
            if str(error).startswith("WRONGTYPE"):
                return False
            raise

    async def _serve(self, service: Service) -> None:
        async with asyncio.TaskGroup() as workers:
            for index, route in enumerate(self._routes[: self._number("workers")]):
                workers.create_task(self._work(service, route, index / REQUESTS_PER_SECOND))

    async def _work(self, service: Service, route: Route, delay: float) -> None:
        age = service.settings.get("max-connection-age", "unlimited")
        age_max = float("inf") if age == "unlimited" else float(age.removesuffix("s"))
        connected_at, interval = self._lab.now, self._number("workers") / REQUESTS_PER_SECOND
        try:
            await asyncio.sleep(delay)
            # redis-py can swallow a cancellation, and a task group cancels its tasks only once.
            while (task := asyncio.current_task()) and not task.cancelling():
                began = self._lab.now
                if began - connected_at >= age_max:
                    await route.close()
                    connected_at = began
                await self._handle_request(service, route)
                await asyncio.sleep(began + interval - self._lab.now)
        finally:
            await route.close()

    async def _handle_request(self, service: Service, route: Route) -> None:
        (request,) = self._random.choices(list(self.requests), list(self.requests.values()))
        began = self._lab.now
        try:
            await self._attempt(request, route)
        except (redis.RedisError, OSError) as error:
            self.counts["failed"] += 1
            service.log(f"{type(error).__name__}: {str(error)[: self._number('log-line-length')]}")
            reconnects = service.settings.get("reconnect-on-readonly") == "yes"
            if reconnects and isinstance(error, redis.ReadOnlyError):
                await route.close()
        else:
            self.counts["served"] += 1
        self.counts["microseconds"] += round((self._lab.now - began) * 1e6)

    async def _attempt(self, request: Callable[[Route], Awaitable[None]], route: Route) -> None:
        if self.service.settings.get("health-check") == "yes":
            await route.send("PING", "shop")
        for _ in range(self._number("retries")):
            with suppress(redis.RedisError, OSError):
                await request(route)
                return
        await request(route)

    def _number(self, setting: str) -> int:
        return int(self.service.settings.get(setting, _DNS_SETTINGS[setting][0]))

    async def _browse(self, route: Route) -> None:
        key = f"product:{self._random.randrange(self.products)}"
        page = await route.send("GET", key)
        self.counts["misses" if page is None else "hits"] += 1
        if page is None:
            await self._cache(route, key)
        elif self._is_damaged(page):
            raise redis.DataError("a cached product page is damaged")

    async def _cache(self, route: Route, key: str) -> None:
        value = self._random.randbytes(self.product_bytes // 2).hex()
        await route.send("SET", key, value, "EX", self._number("product-ttl-hours") * 3600)

    async def _order(self, route: Route) -> None:
        self._orders += 1
        key, value = f"order:{self._orders}", self._random.randbytes(6).hex()
        await route.send("SET", key, value)
        self.records[key] = value
