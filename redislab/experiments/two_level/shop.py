"""A shop's processes, which read prices through local copies, and the writer that changes them.

Each process has a host of its own, so that a lab can cut it off. It asks a Sentinel for the master,
and opens one connection for GET and one for invalidations. If either breaks, it replaces both,
because tracking belongs to the pair. It uses redis-py's connections directly, since a client would
reconnect without telling anyone.
"""

import asyncio
import math
import random
from collections.abc import Callable, Coroutine, Iterable, Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Self, get_args

import redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab.experiments.two_level.copies import now
from redislab.labs.core.arguments import WorldName
from redislab.labs.sentinel.lab import SentinelLab

Via = Literal["nothing", "pubsub", "tracking"]

PRICE_KEY = "price:1"
CHANNELS = {"pubsub": "invalidations", "tracking": "__redis__:invalidate"}
SENTINEL = "sentinel-1"
PING_SECONDS = 0.5
TIMEOUT_SECONDS = 1.0
_RETRY_SECONDS = 0.25
_ERRORS = (redis.RedisError, OSError)  # including TimeoutError


class Design(NamedTuple):
    """How a process keeps its copies.

    Attributes:
        make_copies: A class like those in `copies.py`, or a function that returns its instance.
        via: How invalidations arrive: "pubsub", "tracking", or "nothing" if there are none.
    """

    make_copies: Callable[[], Any]
    via: Via = "nothing"


class Read(NamedTuple):
    """A finished read. Its time is when it began, in lab seconds."""

    time: float
    key: str
    value: object
    has_failed: bool = False


def start_lab(world: WorldName = "sim", seed: int = 0, *, down_after_ms: int = 1000) -> SentinelLab:
    """Start a master, a replica and one Sentinel, which is the least that can fail over."""
    return SentinelLab(
        world,
        seed=seed,
        replicas=1,
        sentinels=1,
        quorum=1,
        down_after_ms=down_after_ms,
        failover_timeout_ms=5000,
        config={"save": '""'},
    )


class Shop:
    """Runs one process for each design, named `app-1`, `app-2` and so on, until it is closed.

    Args:
        lab: A lab from `start_lab`.
        designs: The design of each process.
        products: The number of prices that every process keeps reading.
        read_seconds: The time between two reads of a price.
        reconnect_seconds: How long a process waits after it has lost its connections.

    Attributes:
        lab: The lab.
        read_seconds: The time between two reads of a price.
        reconnect_seconds: How long a process waits after it has lost its connections.
        keys: The keys that the processes read.
        prices: By key, every price that was sent, with the lab time of its acknowledgment, which
            is infinite until then.
        expiries: By key, the price that was set with a TTL, and the lab time when that ends.
        processes: The processes.
        loop: The lab's event loop.
    """

    loop: asyncio.AbstractEventLoop

    def __init__(
        self,
        lab: SentinelLab,
        designs: Sequence[Design],
        *,
        products: int = 10,
        read_seconds: float = 0.1,
        reconnect_seconds: float = 0.5,
    ) -> None:
        self.lab = lab
        self.keys = [f"price:{number}" for number in range(1, products + 1)]
        self.read_seconds = read_seconds
        self.reconnect_seconds = reconnect_seconds
        self.prices: dict[str, dict[int, float]] = {}
        self.expiries: dict[str, tuple[int, float]] = {}
        self.processes: list[Process] = []
        self._writer: Any = lab.async_client(**_client_options())
        self._tasks: dict[asyncio.Task[Any], None] = {}
        self._errors: list[BaseException] = []
        self.change(*self.keys)
        self.deploy(designs)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.lab.run(self._stop())

    def deploy(self, designs: Sequence[Design]) -> None:
        """Replace all processes with new ones, which have no copies."""
        self.lab.run(self._stop())
        self.processes = [Process(self, f"app-{n}", each) for n, each in enumerate(designs, 1)]
        self.lab.run(self._start())

    def change(self, *keys: str, ttl: float | None = None) -> None:
        """Raise prices by one, and run the lab until a master has acknowledged that."""

        async def persist() -> None:
            while True:
                if await self.try_change(keys, ttl):
                    return
                await asyncio.sleep(_RETRY_SECONDS)

        self.lab.run(persist(), timeout=120)

    async def try_change(self, keys: Iterable[str], ttl: float | None = None) -> bool:
        """Set and publish new prices in one transaction, and return whether it was acknowledged."""
        transaction, sent = self._writer.pipeline(), {}
        for key in keys:
            known = self.prices.setdefault(key, {})
            price = sent[key] = max(known, default=10 * len(self.prices) - 1) + 1
            known[price] = math.inf
            transaction.set(key, price, px=None if ttl is None else round(1000 * ttl))
            transaction.publish(CHANNELS["pubsub"], key)
        try:
            await transaction.execute()
        except _ERRORS:
            return False
        for key, price in sent.items():
            self.prices[key][price] = self.lab.now
            if ttl is not None:
                self.expiries[key] = price, self.lab.now + ttl
        return True

    def spawn(self, coroutine: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Start a task that ends with the processes, and whose error `raise_error` reports."""
        task = asyncio.create_task(coroutine)
        self._tasks[task] = None
        task.add_done_callback(self._forget)
        return task

    def raise_error(self) -> None:
        """Raise the first exception of a process, such as a bug in a reader's class."""
        if self._errors:
            raise self._errors[0]

    def _forget(self, task: asyncio.Task[Any]) -> None:
        del self._tasks[task]
        if not task.cancelled() and (error := task.exception()):
            self._errors.append(error)

    async def _start(self) -> None:
        self.loop = asyncio.get_running_loop()
        for process in self.processes:
            self.spawn(process.stay_connected())
            self.spawn(process.serve())

    async def _stop(self) -> None:
        while self._tasks:  # a timeout that fires at the same moment can swallow a cancellation
            for task in self._tasks:
                task.cancel()
            await asyncio.wait(self._tasks, timeout=TIMEOUT_SECONDS)


@dataclass
class _Session:
    """A process's connections to one server."""

    server: str
    data: Any
    listener: Any
    turn: asyncio.Lock = field(default_factory=asyncio.Lock)
    broken: asyncio.Event = field(default_factory=asyncio.Event)


class Process:
    """An application process, with its local copies and its connections.

    Attributes:
        name: The name of the process and of its host.
        copies: The object that keeps its copies.
        reads: Its finished reads.
        commands: The lab time, name and first argument of each GET, PTTL and PING it has sent.
        invalidations: The lab time at which it handled each invalidation.
        outages: The lab times at which it lost its connections and had them back, which is
            infinite until then.
        handling_seconds: How long its listener takes for an invalidation.
        reply_seconds: How long every reply to a GET, and every pong, waits in the process.
    """

    def __init__(self, shop: Shop, name: str, design: Design) -> None:
        if design.via not in get_args(Via):
            raise ValueError(f"via must be one of {get_args(Via)}, not {design.via!r}")
        self.name, self.via = name, design.via
        self.copies = design.make_copies()
        self.reads: list[Read] = []
        self.commands: list[tuple[float, str, object]] = []
        self.invalidations: list[float] = []
        self.outages: list[tuple[float, float]] = []
        self.handling_seconds = 0.0
        self.reply_seconds = 0.0
        self._shop, self._lab = shop, shop.lab
        self._held_until = 0.0
        self._session: _Session | None = None
        options = _client_options() | {"socket_timeout": None}  # a listener waits forever
        self._clients: dict[str, Any] = {
            node: self._lab.async_client(node, at=name, **options) for node in self._lab.nodes
        }

    @property
    def server(self) -> str | None:
        """The server that the process believes it is connected to."""
        return self._session.server if self._session else None

    def hold_next_reply(self, seconds: float) -> None:
        """Pause the next request that fetches `PRICE_KEY`, until so many seconds from now."""
        self._held_until = self._lab.now + seconds

    async def serve(self) -> None:
        """Keep reading every price. A request doesn't wait for the one before it."""
        shop = self._shop
        await asyncio.sleep(random.Random(self._lab.seed).uniform(0.2, 0.8) * shop.read_seconds)
        while True:
            shop.spawn(self._read(shop.keys[:1]))
            shop.spawn(self._read(shop.keys[1:]))
            await asyncio.sleep(shop.read_seconds)

    async def stay_connected(self) -> None:
        """Connect to the master, and do so again whenever a connection breaks."""
        while True:
            async with AsyncExitStack() as stack:
                try:
                    async with asyncio.timeout(TIMEOUT_SECONDS):
                        session = await self._connect(stack)
                except _ERRORS:
                    pause = _RETRY_SECONDS
                else:
                    await self._use(session)
                    pause = self._shop.reconnect_seconds
            await asyncio.sleep(pause)

    async def _connect(self, stack: AsyncExitStack) -> _Session:
        async def connection_to(node: str) -> Any:
            pool = self._clients[node].connection_pool  # which the lab closes
            connection = await pool.get_connection()
            stack.push_async_callback(pool.release, connection)
            stack.push_async_callback(connection.disconnect, nowait=True)
            return connection

        question = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self._lab.service)
        address = await _call(await connection_to(SENTINEL), *question)
        names = [each.name for each in self._lab.servers if [each.host, str(each.port)] == address]
        if not names:
            raise redis.ConnectionError("the Sentinel knows no master")
        session = _Session(names[0], await connection_to(names[0]), await connection_to(names[0]))
        listener_id = await _call(session.listener, "CLIENT", "ID")
        if self.via != "nothing":
            await _call(session.listener, "SUBSCRIBE", CHANNELS[self.via])
        if self.via == "tracking":
            await _call(session.data, "CLIENT", "TRACKING", "ON", "REDIRECT", listener_id)
        return session

    async def _use(self, session: _Session) -> None:
        """Let requests use a session until it breaks."""
        self._session = session
        self.outages[-1:] = [(lost, self._lab.now) for lost, _ in self.outages[-1:]]
        tasks = [self._shop.spawn(self._listen(session))]
        if self.via != "nothing" and hasattr(self.copies, "on_pong"):
            tasks.append(self._shop.spawn(self._send_heartbeats(session)))
        try:
            await session.broken.wait()
        finally:
            session.broken.set()
            self._session = None
            for task in tasks:
                task.cancel()
        self.outages.append((self._lab.now, math.inf))
        self._notify("on_disconnect")

    async def _listen(self, session: _Session) -> None:
        with suppress(*_ERRORS):
            while True:
                kind, *_, payload = await session.listener.read_response()
                if kind == "pong":
                    if self.reply_seconds:
                        await asyncio.sleep(self.reply_seconds)
                    self._notify("on_pong", float(payload))
                    continue
                # Tracking sends a list of keys, and no keys at all after FLUSHALL.
                for key in [payload] if isinstance(payload, str) else payload or self._shop.keys:
                    if self.handling_seconds:
                        await asyncio.sleep(self.handling_seconds)
                    self.invalidations.append(self._lab.now)
                    self._notify("on_invalidate", key)
        session.broken.set()

    async def _send_heartbeats(self, session: _Session) -> None:
        with suppress(*_ERRORS):
            while True:
                sent_at = now()
                # Tracking ends with the data connection, even if the listener is fine.
                await self._request(session, ["PING"], sent_at)
                self.commands.append((self._lab.now, "PING", sent_at))
                await session.listener.send_command("PING", sent_at)
                await asyncio.sleep(PING_SECONDS)
        session.broken.set()

    async def _read(self, keys: Sequence[str]) -> None:
        for key in keys:
            began = self._lab.now
            try:
                self.reads.append(Read(began, key, await self.copies.get(key, self._fetch)))
            except redis.RedisError:
                self.reads.append(Read(began, key, None, has_failed=True))

    async def _fetch(self, key: str, with_ttl: bool = False) -> Any:
        names = ["GET", "PTTL"] if with_ttl else ["GET"]
        value, *rest = await self._request(self._session, names, key)
        wait = self.reply_seconds
        if key == PRICE_KEY:
            wait, self._held_until = max(wait, self._held_until - self._lab.now), 0.0
        if wait:
            await asyncio.sleep(wait)
        if not with_ttl:
            return value
        return value, math.inf if rest[0] == -1 else max(rest[0], 0) / 1000

    async def _request(self, session: _Session | None, names: list[str], argument: object) -> Any:
        """Pipeline commands on the data connection. Any error or timeout ends the session."""
        if session is not None:
            with suppress(*_ERRORS):
                async with asyncio.timeout(TIMEOUT_SECONDS), session.turn:
                    # redis-py would reconnect a closed connection, without its tracking.
                    if session.data.is_connected and not session.broken.is_set():
                        self.commands += [(self._lab.now, name, argument) for name in names]
                        packed = session.data.pack_commands([(x, argument) for x in names])
                        await session.data.send_packed_command(packed)
                        return [await session.data.read_response() for _ in names]
            session.broken.set()
        raise redis.ConnectionError(f"{self.name} has no connection to Redis")

    def _notify(self, method: str, *arguments: object) -> None:
        if hasattr(self.copies, method):
            getattr(self.copies, method)(*arguments)


async def _call(connection: Any, *words: object) -> Any:
    await connection.send_command(*words)
    return await connection.read_response()


def _client_options() -> dict[str, Any]:
    return {
        "protocol": 2,
        "decode_responses": True,
        "encoding_errors": "replace",
        "retry": Retry(NoBackoff(), 0),
    }
