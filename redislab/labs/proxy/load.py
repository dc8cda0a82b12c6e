"""A load generator that sends requests through a proxy and records the outcome of each.

It uses a stock redis-py client and has three modes: write keys, read keys, or use the shards as a
cache, which means reading a key and writing it on a miss. Retries are disabled, so every error from
the proxy is recorded verbatim.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from random import Random
from typing import TYPE_CHECKING, Any, Literal

import redis

from redislab import unmocked
from redislab.labs.core.limits import MAX_KEYS
from redislab.labs.core.writer import mget_in_batches
from redislab.worlds.base import CLIENT
from redislab.worlds.tasks import cancel_task, repeat

if TYPE_CHECKING:
    from redislab.labs.proxy.base import ProxyLab

LoadKind = Literal["set", "get", "cache"]
LOAD_KINDS: tuple[LoadKind, ...] = ("set", "get", "cache")
WRITTEN_VALUE = "x" * 100
CLIENTS_MAX = 10_000


@dataclass(slots=True)
class Request:
    """One request and its outcome.

    Attributes:
        key: The key.
        shard: The shard that owns the key while no shard is ejected.
        sent: The lab time at which it was sent, in seconds.
        ended: When the reply arrived or the client gave up. None while it is pending.
        ok: Whether it got a reply that is not an error.
        hit: Whether the reply has a value. None for a write, or without a reply.
        error: The error that the client saw.
    """

    key: str
    shard: str
    sent: float
    ended: float | None = None
    ok: bool = False
    hit: bool | None = None
    error: str = ""


@dataclass(frozen=True, slots=True)
class OutageImpact:
    """The impact of an outage on a client.

    Attributes:
        errors: The number of requests that ended in an error.
        without_s: The longest time without a successful reply from one shard, in seconds.
        lost: The number of acknowledged writes that can no longer be read.
    """

    errors: int
    without_s: float
    lost: int


class Load:
    """A client that sends requests through a proxy until it is stopped. `RingLab.load` starts it.

    Args:
        lab: The lab with the proxy.
        name: The name of the client.
        kind: "set", "get" or "cache".
        rate: Requests per second, over all connections. The client does not catch up after an
            outage.
        keys: The keys. None uses a new key for each request, prefixed with the client's name.
        zipf: The Zipf exponent: the n-th key gets 1/n**zipf as many requests as the first.
        clients: The number of connections. Each has one request in flight at a time.
        proxy: The name of the proxy.
        at: The host that the client runs on.
        options: Arguments for redis-py.

    Attributes:
        requests: All requests so far, in order.
        name: The name of the client.
        kind: "set", "get", or "cache" for a GET that is followed by a SET if it misses.
    """

    def __init__(
        self,
        lab: ProxyLab,
        name: str,
        *,
        kind: LoadKind,
        rate: float,
        keys: Sequence[str] | None,
        zipf: float,
        clients: int,
        proxy: str,
        at: str = CLIENT,
        **options: Any,
    ) -> None:
        self.name = name
        self.kind = kind
        self.requests: list[Request] = []
        self._lab = lab
        self._rate = rate
        self._at = at
        self._next_key = _key_sampler(Random(f"{name}/{lab.seed}"), keys, zipf)
        self._clients: list[Any] = [
            lab.async_client(proxy, at=at, retry=lab._no_retry(), **options) for _ in range(clients)
        ]
        self._tasks: list[asyncio.Task[None]] = []
        lab.run(self._start())

    def __repr__(self) -> str:
        state = f"{self._rate:g} requests a second" if self.is_running else "stopped"
        return (
            f"<{type(self).__name__} {self.name}, {state}: {len(self.requests)} requests,"
            f" {len(self.failed)} failed>"
        )

    @property
    def answered(self) -> list[Request]:
        """The requests that got a reply other than an error."""
        return [request for request in self.requests if request.ok]

    @property
    def writes(self) -> list[Request]:
        """All writes so far, in order. Empty unless `kind` is "set", as it is for `writer`."""
        return list(self.requests) if self.kind == "set" else []

    @property
    def acknowledged(self) -> list[Request]:
        """The `writes` that a server has acknowledged."""
        return [write for write in self.writes if write.ok]

    @property
    def failed(self) -> list[Request]:
        """The requests that ended in an error."""
        return [each for each in self.requests if each.ended is not None and not each.ok]

    @property
    def errors(self) -> dict[str, int]:
        """The number of requests for each error, the most frequent first."""
        return dict(Counter(request.error for request in self.failed).most_common())

    def lost(self, since: float = 0.0) -> list[Request]:
        """Return the acknowledged writes that can no longer be read.

        Args:
            since: Check only the writes sent at or after this lab time, in seconds.

        Raises:
            redis.RedisError: A shard does not respond.
        """
        writes = [each for each in self.answered if each.sent >= since and each.hit is None]
        with self._lab._recorder.before("find_lost", self.name):
            client = self._lab.client(at=self._at)
            values = mget_in_batches(client, [each.key for each in writes])
        return [each for each, value in zip(writes, values, strict=True) if value is None]

    # Scenario replay calls `missing` on every kind of writer.
    missing = lost

    def outage_impact(self, since: float) -> OutageImpact:
        """Return the errors, downtime and lost writes since a lab time, in seconds.

        Raises:
            redis.RedisError: A shard does not respond.
        """
        errors = sum(each.ended is not None and each.ended >= since for each in self.failed)
        answers: dict[str, list[float]] = {}
        for each in self.requests:
            if each.ended is not None and each.ended >= since:
                answers.setdefault(each.shard, [since]).extend([each.ended] * each.ok)
        ends = self._lab.now if self.is_running else self.requests[-1].sent
        gaps = [
            after - before
            for times in answers.values()
            for before, after in pairwise([*sorted(times), max(ends, *times)])
        ]
        return OutageImpact(errors, max(gaps, default=ends - since), len(self.lost(since)))

    @property
    def is_running(self) -> bool:
        """Whether the client still sends requests."""
        return bool(self._tasks) and not self._lab.closed

    def stop(self) -> None:
        """Stop the client. This method is idempotent."""
        if self.is_running:
            with self._lab._recorder.after("stop_load", self.name):
                self._lab.run(self._stop())

    async def _start(self) -> None:
        """Start one request task per client, staggered evenly over the request interval."""
        loop = asyncio.get_running_loop()
        interval = len(self._clients) / self._rate
        self._tasks = [
            loop.create_task(
                self._run(client, interval, interval * index / len(self._clients)), name=self.name
            )
            for index, client in enumerate(self._clients)
        ]

    async def _stop(self) -> None:
        """Cancel the request tasks and close the clients."""
        tasks, self._tasks = self._tasks, []
        for task in tasks:
            await cancel_task(task)
        for client in self._clients:
            await client.aclose()

    async def _run(self, client: Any, interval: float, start_delay: float) -> None:
        """Send a request on one client every `interval` seconds until canceled."""
        await unmocked.asyncio_sleep(start_delay)
        await repeat(lambda: self._send_request(client), interval)

    async def _send_request(self, client: Any) -> None:
        key = self._next_key() or f"{self.name}:{len(self.requests)}"
        request = Request(key, self._lab.shard_of(key), self._lab.now)
        self.requests.append(request)
        try:
            if self.kind == "set":
                await client.set(key, WRITTEN_VALUE)
            else:
                request.hit = await client.get(key) is not None
                if self.kind == "cache" and not request.hit:
                    await client.set(key, WRITTEN_VALUE)
        # redis-py can raise any exception type when a connection breaks.
        except Exception as failure:
            request.error = _error_text(failure)
        else:
            request.ok = True
        request.ended = self._lab.now


def key_list(keys: Iterable[str] | int | None) -> list[str] | None:
    """Validate the keys of a load and return them as a list, in a deterministic order.

    Args:
        keys: The keys, or their number. None means a new key per request, and returns None.

    Raises:
        TypeError: The argument is not a count or an iterable of strings.
        ValueError: There are no keys, or too many.
    """
    if keys is None:
        return None
    if isinstance(keys, int):
        if keys > MAX_KEYS:
            raise ValueError(f"keys must be at most {MAX_KEYS:,}, not {keys:,}")
        found = [f"key:{number}" for number in range(keys)]
    elif isinstance(keys, str | bytes) or not isinstance(keys, Iterable):
        raise TypeError(f"keys must be a list of keys or a count, not {keys!r}")
    else:
        found = list(keys)
    for key in found:
        if not isinstance(key, str):
            raise TypeError(f"a key must be a string, not {key!r}")
    if not found:
        raise ValueError("keys needs at least 1 key, or None for a new key per request")
    return sorted(found) if isinstance(keys, set | frozenset) else found


def _key_sampler(random: Random, keys: Sequence[str] | None, zipf: float) -> Callable[[], str]:
    """Return a function that draws the next key, or that returns "" if every key is new."""
    if keys is None:
        return str
    weights = list(accumulate(1 / (index**zipf) for index in range(1, len(keys) + 1)))
    return lambda: random.choices(keys, cum_weights=weights)[0]


def _error_text(failure: BaseException) -> str:
    """Return the proxy's error reply, or the type and message of a connection error."""
    if isinstance(failure, redis.ResponseError):
        return str(failure)
    return f"{type(failure).__name__}: {failure}"
