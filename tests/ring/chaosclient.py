"""A proxy client for the chaos test that knows the correct reply to each of its requests.

It sends pipelines, some of them split in two, over a raw connection, because a client library would
hide connection problems. Replies are matched to requests only by their order.
"""

from __future__ import annotations

import asyncio
from collections import deque
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

from redislab.wire.replies import Reply, ReplyParser
from redislab.wire.resp import bulks

if TYPE_CHECKING:
    from tests.ring.chaos import Chaos

PENDING_REQUESTS_MAX = 200  # pending requests per client
# The pipeline lengths that a client picks from at random.
BURST_SIZES = (1, 1, 1, 2, 5, 20)
LARGE_VALUE = b"x" * 20_000
# The kinds of request, with their relative frequencies.
REQUEST_WEIGHTS = {"incr": 30, "mset": 8, "big": 2, "get": 20, "mget": 12, "touch": 4, "ping": 6}


@dataclass
class TrackedRequest:
    """A request with its expected reply and timing.

    Attributes:
        words: The command and its arguments.
        expected: The expected reply, in the format of `matches_expected`.
        sent: The time it was sent, in seconds on the lab's clock.
        ended: The time the reply arrived.
        acknowledged: Whether the reply was not an error.
    """

    words: list[bytes]
    expected: tuple[str, Any]
    sent: float
    ended: float | None = None
    acknowledged: bool = False

    @property
    def written(self) -> list[bytes]:
        """The keys that the request writes, all of them new."""
        name = self.words[0]
        if name == b"MSET":
            return self.words[1::2]
        return [self.words[1]] if name in {b"INCRBY", b"SET"} else []


class Client(asyncio.Protocol):
    """A client of one proxy that reconnects when its connection breaks."""

    def __init__(self, chaos: Chaos, name: str, proxy: str) -> None:
        self.chaos = chaos
        self.name = name
        self.proxy = proxy
        self.requests: list[TrackedRequest] = []
        self.waiting: deque[TrackedRequest] = deque()
        self.since = 0.0
        self.is_quiet = False
        self._random = Random(f"{name} {chaos.seed}")
        self._key_count = 0
        self._known: list[tuple[bytes, bytes]] = []
        self._parser = ReplyParser()
        self._transport: asyncio.Transport | None = None

    async def run(self) -> None:
        """Send requests until canceled."""
        handle = self.chaos.lab.find(self.proxy)
        loop, random = asyncio.get_running_loop(), self._random
        while True:
            await asyncio.sleep(random.expovariate(4.0))
            if self.is_quiet or len(self.waiting) > PENDING_REQUESTS_MAX:
                continue
            if self._transport is None:
                try:
                    async with asyncio.timeout(2):
                        await loop.create_connection(lambda: self, handle.host, handle.port)
                except OSError, TimeoutError:
                    continue
            batch = [self._random_request() for _ in range(random.choice(BURST_SIZES))]
            data = b"".join(bulks(each.words) for each in batch)
            self.requests += batch
            self.waiting += batch
            cut = random.randrange(len(data)) if random.random() < 0.3 else len(data)
            for part in (data[:cut], data[cut:]):
                transport: asyncio.Transport | None = self._transport
                if part and transport is not None:
                    transport.write(part)
                    await asyncio.sleep(random.random() / 100 if cut < len(data) else 0)

    def close(self) -> None:
        """Abort the connection."""
        if self._transport is not None:
            self._transport.abort()

    def _random_request(self) -> TrackedRequest:
        random, now = self._random, self.chaos.lab.now
        known = random.choices(self._known, k=random.randint(1, 8)) if self._known else []
        match random.choices(list(REQUEST_WEIGHTS), list(REQUEST_WEIGHTS.values()))[0]:
            case "get" if known:
                key, value = known[0]
                return TrackedRequest([b"GET", key], ("value", value), now)
            case "mget" if known:
                keys = [key for key, _ in known]
                return TrackedRequest(
                    [b"MGET", *keys], ("values", [value for _, value in known]), now
                )
            case "touch" if known:
                keys = [key for key, _ in known]
                return TrackedRequest([b"TOUCH", *keys], ("at most", len(keys)), now)
            case "ping":
                return TrackedRequest([b"PING"], ("status", b"PONG"), now)
            case "mset":
                pairs = [self._new_pair() for _ in range(random.randint(1, 5))]
                words = [word for pair in pairs for word in pair]
                return TrackedRequest([b"MSET", *words], ("status", b"OK"), now)
            case "big":
                key, value = self._new_pair(LARGE_VALUE)
                return TrackedRequest([b"SET", key, value], ("status", b"OK"), now)
        key, value = self._new_pair()
        return TrackedRequest([b"INCRBY", key, value], ("number", value), now)

    def _new_pair(self, padding: bytes = b"") -> tuple[bytes, bytes]:
        """Return an unused key and its value."""
        self._key_count += 1
        pair = b"%b:%d" % (self.name.encode(), self._key_count), b"%d" % self._key_count + padding
        self._known.append(pair)
        del self._known[:-200]
        return pair

    # -- the connection --------------------------------------------------------------------------

    def connection_made(self, transport: Any) -> None:
        self._transport = transport
        self._parser = ReplyParser()
        self.since = self.chaos.lab.now

    def data_received(self, data: bytes) -> None:
        for reply in self._parser.feed(data):
            if not self.waiting:
                self.chaos.record_violation(f"{self.name} gets {reply} without a request")
                continue
            request = self.waiting.popleft()
            request.ended = self.chaos.lab.now
            self.chaos.check_reply(self, request, reply)

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self.chaos.check_disconnect(self, exc)
        self.waiting.clear()


def matches_expected(expected: tuple[str, Any], reply: Reply) -> bool:
    """Return whether a reply is a possible answer to its request."""
    match expected:
        case ("number", value):
            return (reply.kind, reply.text) == (":", value)
        case ("status", value):
            return (reply.kind, reply.text) == ("+", value)
        case ("value", value):
            return reply.kind == "$" and reply.text in {None, value}
        case ("at most", count):
            return reply.kind == ":" and 0 <= int(reply.text or b"-1") <= count
        case ("values", values):
            items = reply.items or ()
            return len(items) == len(values) and all(
                item.kind == "$" and item.text in {None, value}
                for item, value in zip(items, values, strict=True)
            )
    return False
