"""Differential fuzzer: send random client input to real nutcracker and to our proxy.

```console
$ python -m tests.ring.fuzz_requests --seed 1 --calls 300000    # a few minutes
$ python -m tests.ring.fuzz_requests --seed 4711 --calls 1      # rerun one seed
```

Each seed generates one client (`fuzz_inputs.py`). After each write, the fuzzer compares the bytes
received and whether the connection is closed. Both proxies use the same three fake servers, whose
replies contain the server's number and the request it received, so a misrouted or altered request
also shows up as a difference.

The fuzzer never waits for silence. After each write, a second client sends a request to every
server. All clients share the proxy's server connections, so once those requests are answered, all
earlier ones have been too.

An input that shows a difference is shrunk for as long as it still shows one, and then printed. The
differences documented in `book/differences.md` are recognized by the functions in
`KNOWN_DIFFERENCES`.
"""

from __future__ import annotations

import argparse
import asyncio
import re
import sys
import time
import zlib
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass

from redislab.ring.proxy.commands import goes
from redislab.ring.proxy.requests import BrokenError, RequestReader
from tests.ring.fuzz_inputs import (
    LONG,
    MEMORY,
    NULL,
    POOLS,
    REPLIES,
    SPLIT,
    Input,
    smaller,
    some_input,
)
from tests.ring.proxy.proxies import HOST, Proxy, both, request
from tests.ring.proxy.shards import Manner, Visit, shard

SERVERS = 3
TRIES_MAX = 2000
# A request that is unanswered for this long counts as lost.
DEAF_S = 30.0


@dataclass(frozen=True)
class Outcome:
    """The responses that a client received.

    Attributes:
        received: The bytes received after each write.
        is_closed: Whether the proxy closed the connection after the last of them.
    """

    heard: tuple[bytes, ...]
    is_closed: bool

    @property
    def data(self) -> bytes:
        """All bytes received."""
        return b"".join(self.heard)


@dataclass(frozen=True)
class Finding:
    """An input that the two proxies answer differently."""

    input: Input
    theirs: Outcome
    ours: Outcome

    def __str__(self) -> str:
        lines = [f"a pool {self.input.pool}"]
        lines += [f"  sends      {_shown(piece)}" for piece in self.input.pieces]
        lines += ["  sends EOF"] if self.input.has_ended else []
        for name, outcome in (("nutcracker", self.theirs), ("ours", self.ours)):
            lines += [f"  {name:10} {_shown(piece)}" for piece in outcome.heard]
            lines += [f"  {name:10} closes"] if outcome.is_closed else []
        return "\n".join(lines)


def _shown(data: bytes) -> str:
    """Return the repr of bytes, with long runs abbreviated to a character and a count."""

    def short(run: re.Match[str]) -> str:
        return f"{run[1]}<{len(run[0]) // len(run[1])}>"

    return re.sub(r"(.|\\r\\n)\1{40,}", short, repr(data))


# -- known differences -----------------------------------------------------------------------------


def _read(found: Finding) -> tuple[list[list[bytes]], bytes]:
    """Return an input's requests up to the first malformed one, and any incomplete remainder."""
    reader = RequestReader()
    data = found.input.data
    try:
        requests = reader.feed(data)
    except BrokenError as broken:
        return [words for words, _ in broken.before], b""
    return [words for words, _ in requests], data[sum(len(raw) for _, raw in requests) :]


def _refused_sooner(found: Finding) -> bool:
    """Both proxies close, one a few bytes earlier, which loses the replies not yet written."""
    theirs, ours = found.theirs, found.ours
    last = min(len(theirs.heard), len(ours.heard)) - 1
    return (
        theirs.is_closed
        and ours.is_closed
        and theirs.heard[:last] == ours.heard[:last]
        and (theirs.data.startswith(ours.data) or ours.data.startswith(theirs.data))
    )


def _refused_unfinished(found: Finding) -> bool:
    """Only one proxy closes on an incomplete request.

    Ours checks the argument count as soon as it has the name, but waits for the end of a line, and
    for the whole of an EVAL that may have no keys.
    """
    if found.theirs.is_closed == found.ours.is_closed:
        return False
    _, begun = _read(found)
    head = _HEAD(begun)
    if found.ours.is_closed:
        return head is not None and not goes(head[2], int(head[1]))
    return begun.endswith(b"\r") or (head is not None and head[2].lower() in (b"eval", b"evalsha"))


def _failed_in_part(found: Finding) -> bool:
    """nutcracker closes the connection after the error for a partly failed multi-key MGET."""
    requests, _ = _read(found)
    return (
        found.theirs.is_closed
        and b"-ERR Invalid argument\r\n" in found.theirs.data
        and found.ours.data.startswith(found.theirs.data)
        and any(words[0].lower() == b"mget" and len(words) > 2 for words in requests)
        and any(REPLIES.get(word, b"")[:1] == b"-" for words in requests for word in words)
    )


def _odd_length(found: Finding) -> bool:
    """nutcracker accepts a length with a leading zero, and a key length without digits."""
    return found.ours.is_closed and re.search(rb"[*$]0\d|\$\r", found.input.data) is not None


def _torn_number(found: Finding) -> bool:
    """nutcracker closes the connection if EVAL's key count spans two mbufs."""
    if not found.theirs.is_closed or not found.ours.data.startswith(found.theirs.data):
        return False
    for words in _read(found)[0]:
        if words[0].lower() in (b"eval", b"evalsha"):
            end = len(request(*words[:3])) - len(b"\r\n") + len(b"%d" % len(words)) - 1
            if end % MEMORY < len(words[2]):
                return True
    return False


def _move(found: Finding) -> bool:
    """nutcracker refuses MOVE only for authenticated clients."""
    requests, _ = _read(found)
    return (
        found.ours.is_closed
        and b"-NOAUTH" in found.theirs.data
        and found.theirs.data.startswith(found.ours.data)
        and any(words[0].lower() == b"move" and len(words) == 3 for words in requests)
    )


_HEAD = re.compile(rb"\*(\d+)\r\n\$\d+\r\n(\w+)\r\n").match
KNOWN = (
    _refused_sooner,
    _refused_unfinished,
    _failed_in_part,
    _odd_length,
    _torn_number,
    _move,
)


# -- querying the proxies --------------------------------------------------------------------------


class LostError(Exception):
    """A proxy has stopped answering, or has sent another client's reply."""


_LINES = re.compile(rb"(?:(?:\+\w+|-ERR [^\r\n]*)\r\n)+").fullmatch


class Client(asyncio.Protocol):
    """A client connection that records the bytes it receives."""

    def __init__(self) -> None:
        self.heard = b""
        self.is_closed = False
        self._lines = 0
        self._answered: asyncio.Future[None] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.heard += data
        waiting = self._answered
        if waiting and not waiting.done() and self.heard.count(b"\r\n") >= self._lines:
            waiting.set_result(None)

    def connection_lost(self, exc: Exception | None) -> None:
        self.is_closed = True

    async def ask(self, data: bytes, lines: int) -> None:
        """Send requests and wait for `lines` single-line replies.

        Raises:
            OutOfSyncError: The replies are missing or unexpected.
        """
        self.heard = b""
        self._lines = lines
        self._answered = asyncio.get_running_loop().create_future()
        self.transport.write(data)
        try:
            async with asyncio.timeout(DEAF_S):
                await self._answered
        except TimeoutError:
            raise LostError(self.heard) from None
        if not _LINES(self.heard):
            raise LostError(self.heard)


async def _connected(proxy: Proxy) -> Client:
    _, client = await asyncio.get_running_loop().create_connection(Client, HOST, proxy.port)
    return client


class Side:
    """A driver that runs inputs against one of the two proxies.

    Args:
        proxy: The proxy.
        watcher: An authenticated client, used to wait for the proxy to finish.
        keys: One key for each server.
    """

    def __init__(self, proxy: Proxy, watcher: Client, keys: list[bytes]) -> None:
        self._proxy = proxy
        self._watcher = watcher
        self._round = b"".join(request(b"GET", key) for key in keys)

    async def answers(self, tried: Input) -> Outcome:
        """Send an input on a new connection and return the outcome."""
        client = await _connected(self._proxy)
        heard = []
        try:
            for piece in (*tried.pieces, None) if tried.has_ended else tried.pieces:
                if piece is None:
                    client.transport.write_eof()
                else:
                    client.transport.write(piece)
                await self._settle(client)
                heard.append(client.heard)
                client.heard = b""
                if client.is_closed:
                    break
            return Outcome(tuple(heard), client.is_closed)
        except LostError as lost:
            lost.add_note(f"{self._proxy.name}, {tried}")
            raise
        finally:
            client.transport.abort()

    async def _settle(self, client: Client) -> None:
        """Wait until the proxy has read all of a client's input and the servers have replied."""
        before = -1
        # A large input takes several rounds.
        while len(client.heard) > before or client.transport.get_write_buffer_size():
            before = len(client.heard)
            await self._watcher.ask(self._round, SERVERS)
            await self._watcher.ask(request(b"PING"), 1)


class Judge:
    """A comparison of both proxies, for each pool variant.

    Attributes:
        known: The number of known differences seen, by the name of the function that matched.
    """

    def __init__(self, sides: dict[str, list[Side]]) -> None:
        self._sides = sides
        self.known = Counter[str]()

    async def differs(self, tried: Input) -> Finding | None:
        """Return both outcomes for an input if they differ in an unknown way."""
        theirs, ours = [await side.answers(tried) for side in self._sides[tried.pool]]
        if theirs == ours:
            return None
        found = Finding(tried, theirs, ours)
        known = next((is_known.__name__ for is_known in KNOWN if is_known(found)), None)
        if known is None:
            return found
        self.known[known] += 1
        return None


@asynccontextmanager
async def judging() -> AsyncIterator[Judge]:
    """Run nutcracker and our proxy in front of the same servers."""
    async with AsyncExitStack() as stack:
        manners = [_manner(number) for number in range(SERVERS)]
        servers = [await stack.enter_async_context(shard(manner)) for manner in manners]
        sides: dict[str, list[Side]] = {}
        for name, more in POOLS.items():
            proxies = await stack.enter_async_context(both([each.port for each in servers], more))
            keys = _one_of_each(proxies[1])
            sides[name] = []
            for proxy in proxies:
                watcher = await _connected(proxy)
                await watcher.ask(request(b"AUTH", b"secret"), 1)
                sides[name].append(Side(proxy, watcher, keys))
        yield Judge(sides)


def _one_of_each(ours: Proxy) -> list[bytes]:
    """Return one key for each server."""
    assert ours.node is not None
    (pool,) = ours.node.pools.values()
    keys = {pool.index_of(key): key for key in (b"end %d" % number for number in range(100))}
    assert len(keys) == SERVERS
    return list(keys.values())


# -- the servers -----------------------------------------------------------------------------------


def _manner(number: int) -> Manner:
    """Return a server behavior whose replies contain the server's number and the request."""

    def manner(visit: Visit, words: list[bytes]) -> None:
        visit.say(_reply(number, words))

    return manner


def _reply(number: int, words: list[bytes]) -> bytes:
    name, *keys = words
    name = name.lower()
    if name == b"auth" or (len(keys) == 1 and keys[0].startswith(b"end ")):
        return b"+OK\r\n"
    told = next((REPLIES[word] for word in words if word in REPLIES), None)
    # A split request can only get a canned error, because other replies must be mergeable.
    if told is not None and (name not in SPLIT or told[:1] == b"-"):
        return told
    if name == b"mset":
        return b"+OK\r\n"
    if name == b"mget":
        values = [NULL if key == b"say null" else _echo(number, [name, key]) for key in keys]
        return b"*%d\r\n%b" % (len(values), b"".join(values))
    if name in SPLIT:
        return b":%d\r\n" % len(keys)
    return _echo(number, words)


def _echo(number: int, words: list[bytes]) -> bytes:
    short = [word if len(word) < 40 else b"%x" % zlib.crc32(word) for word in words]
    more = [word.removeprefix(LONG) for word in words if word.startswith(LONG)]
    value = b" ".join((b"%d" % number, *short)) + b"." * sum(map(int, filter(bytes.isdigit, more)))
    return b"$%d\r\n%b\r\n" % (len(value), value)


# -- the search ------------------------------------------------------------------------------------


async def shrink(judge: Judge, found: Finding) -> Finding:
    """Return the smallest input found that still shows a difference."""
    tries = 0
    is_less = True
    while is_less and tries < TRIES_MAX:
        is_less = False
        for tried in smaller(found.input):
            tries += 1
            again = await judge.differs(tried)
            if again is not None:
                found, is_less = again, True
                break
    return found


async def search(seed: int, calls: int, findings_max: int = 1) -> tuple[list[Finding], str]:
    """Try seeds from `seed` on until `calls` requests or `findings_max` findings are reached.

    Returns:
        The findings and a summary of the run.
    """
    began = time.monotonic()
    found: list[Finding] = []
    inputs = asked = 0
    async with judging() as judge:
        while asked < calls and len(found) < findings_max:
            tried = some_input(seed + inputs)
            finding = await judge.differs(tried)
            if finding is not None:
                found.append(await shrink(judge, finding))
                sys.stdout.write(f"seed {seed + inputs}: {found[-1]}\n\n")
                sys.stdout.flush()
            asked += len(tried.parts)
            inputs += 1
    known = ", ".join(f"{count} {name.strip('_')}" for name, count in judge.known.items())
    took = time.monotonic() - began
    told = f"{inputs} inputs, {asked} requests, {len(found)} differences in {took:.0f} s"
    return found, f"{told}; known: {known or 'none'}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--calls", type=int, default=100_000, help="the number of requests")
    parser.add_argument("--findings", type=int, default=10, help="stop after this many findings")
    options = parser.parse_args()
    _, told = asyncio.run(search(options.seed, options.calls, options.findings))
    sys.stdout.write(f"{told}\n")


if __name__ == "__main__":
    main()
