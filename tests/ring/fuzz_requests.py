"""Differential fuzzer: send random client input to real nutcracker and to our proxy.

```console
$ python -m tests.ring.fuzz_requests --seed 1 --calls 300000    # a few minutes
$ python -m tests.ring.fuzz_requests --seed 4711 --calls 1      # rerun one seed
```

Each seed generates one client (`fuzz_inputs.py`). After each write, the fuzzer compares the bytes
received and whether the connection is closed. Both proxies use the same three fake servers, whose
replies contain the server's number and the request it received, so a misrouted or altered request
also shows up as a difference.

The fuzzer needs no idle timeout to know that all replies have arrived. After each write, a second
client sends a request to every server. All clients share the proxy's server connections, so once
those requests are answered, all earlier ones have been too.

An input that shows a difference is shrunk for as long as it still shows one, and then printed. The
differences documented in `book/differences.md` are recognized by the functions in
`KNOWN_DIFFERENCES`.
"""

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

from redislab.ring.proxy.commands import is_supported
from redislab.ring.proxy.requests import InvalidRequestError, RequestReader
from tests.ring.fuzz_inputs import (
    CANNED_REPLIES,
    MBUF_DATA_SIZE,
    MULTI_KEY_COMMANDS,
    NULL_REPLY,
    PADDING_PREFIX,
    POOL_VARIANTS,
    Input,
    random_input,
    shrink_candidates,
)
from tests.ring.proxy.fake_servers import Behavior, FakeConnection, fake_shard
from tests.ring.proxy.proxies import HOST, Proxy, both_proxies, request

SERVER_COUNT = 3
SHRINK_ATTEMPTS_MAX = 2000
# A request that is unanswered for this long counts as lost.
REPLY_TIMEOUT_S = 30.0


@dataclass(frozen=True)
class Outcome:
    """The responses that a client received.

    Attributes:
        received: The bytes received after each write.
        is_closed: Whether the proxy closed the connection after the last of them.
    """

    received: tuple[bytes, ...]
    is_closed: bool

    @property
    def data(self) -> bytes:
        """All bytes received."""
        return b"".join(self.received)


@dataclass(frozen=True)
class Finding:
    """An input that the two proxies answer differently."""

    input: Input
    theirs: Outcome
    ours: Outcome

    def __str__(self) -> str:
        lines = [f"a pool {self.input.pool}"]
        lines += [f"  sends      {_abbreviate(piece)}" for piece in self.input.pieces]
        lines += ["  sends EOF"] if self.input.sends_eof else []
        for name, outcome in (("nutcracker", self.theirs), ("ours", self.ours)):
            lines += [f"  {name:10} {_abbreviate(piece)}" for piece in outcome.received]
            lines += [f"  {name:10} closes"] if outcome.is_closed else []
        return "\n".join(lines)


def _abbreviate(data: bytes) -> str:
    """Return the repr of bytes, with long runs abbreviated to a character and a count."""

    def abbreviate_run(run: re.Match[str]) -> str:
        return f"{run[1]}<{len(run[0]) // len(run[1])}>"

    return re.sub(r"(.|\\r\\n)\1{40,}", abbreviate_run, repr(data))


# -- known differences -----------------------------------------------------------------------------


def _parse_input(found: Finding) -> tuple[list[list[bytes]], bytes]:
    """Return an input's requests up to the first malformed one, and any incomplete remainder."""
    reader = RequestReader()
    data = found.input.data
    try:
        requests = reader.feed(data)
    except InvalidRequestError as broken:
        return [words for words, _ in broken.before], b""
    return [words for words, _ in requests], data[sum(len(raw) for _, raw in requests) :]


def _refused_sooner(found: Finding) -> bool:
    """Both proxies close, one a few bytes earlier, which loses the replies not yet written."""
    theirs, ours = found.theirs, found.ours
    last = min(len(theirs.received), len(ours.received)) - 1
    return (
        theirs.is_closed
        and ours.is_closed
        and theirs.received[:last] == ours.received[:last]
        and (theirs.data.startswith(ours.data) or ours.data.startswith(theirs.data))
    )


def _refused_unfinished(found: Finding) -> bool:
    """Only one proxy closes on an incomplete request.

    Ours checks the argument count as soon as it has the name, but waits for the end of a line, and
    for the whole of an EVAL that may have no keys.
    """
    if found.theirs.is_closed == found.ours.is_closed:
        return False
    _, incomplete = _parse_input(found)
    head = _match_request_head(incomplete)
    if found.ours.is_closed:
        return head is not None and not is_supported(head[2], int(head[1]))
    return incomplete.endswith(b"\r") or (
        head is not None and head[2].lower() in (b"eval", b"evalsha")
    )


def _partial_mget_failure(found: Finding) -> bool:
    """nutcracker closes the connection after the error for a partly failed multi-key MGET."""
    requests, _ = _parse_input(found)
    return (
        found.theirs.is_closed
        and b"-ERR Invalid argument\r\n" in found.theirs.data
        and found.ours.data.startswith(found.theirs.data)
        and any(words[0].lower() == b"mget" and len(words) > 2 for words in requests)
        and any(CANNED_REPLIES.get(word, b"")[:1] == b"-" for words in requests for word in words)
    )


def _noncanonical_length(found: Finding) -> bool:
    """nutcracker accepts a length with a leading zero, and a key length without digits."""
    return found.ours.is_closed and re.search(rb"[*$]0\d|\$\r", found.input.data) is not None


def _split_numkeys(found: Finding) -> bool:
    """nutcracker closes the connection if EVAL's key count spans two mbufs."""
    if not found.theirs.is_closed or not found.ours.data.startswith(found.theirs.data):
        return False
    for words in _parse_input(found)[0]:
        if words[0].lower() in (b"eval", b"evalsha"):
            end = len(request(*words[:3])) - len(b"\r\n") + len(b"%d" % len(words)) - 1
            if end % MBUF_DATA_SIZE < len(words[2]):
                return True
    return False


def _unauthenticated_move(found: Finding) -> bool:
    """nutcracker refuses MOVE only for authenticated clients."""
    requests, _ = _parse_input(found)
    return (
        found.ours.is_closed
        and b"-NOAUTH" in found.theirs.data
        and found.theirs.data.startswith(found.ours.data)
        and any(words[0].lower() == b"move" and len(words) == 3 for words in requests)
    )


_match_request_head = re.compile(rb"\*(\d+)\r\n\$\d+\r\n(\w+)\r\n").match
# Predicates that recognize the accepted differences between the two proxies.
KNOWN_DIFFERENCES = (
    _refused_sooner,
    _refused_unfinished,
    _partial_mget_failure,
    _noncanonical_length,
    _split_numkeys,
    _unauthenticated_move,
)


# -- querying the proxies --------------------------------------------------------------------------


class OutOfSyncError(Exception):
    """A proxy has stopped answering, or has sent another client's reply."""


_match_status_replies = re.compile(rb"(?:(?:\+\w+|-ERR [^\r\n]*)\r\n)+").fullmatch


class Client(asyncio.Protocol):
    """A client connection that records the bytes it receives."""

    def __init__(self) -> None:
        self.received = b""
        self.is_closed = False
        self._lines = 0
        self._answered: asyncio.Future[None] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.received += data
        waiting = self._answered
        if waiting and not waiting.done() and self.received.count(b"\r\n") >= self._lines:
            waiting.set_result(None)

    def connection_lost(self, exc: Exception | None) -> None:
        self.is_closed = True

    async def send_and_await_replies(self, data: bytes, lines: int) -> None:
        """Send requests and wait for `lines` single-line replies.

        Raises:
            OutOfSyncError: The replies are missing or unexpected.
        """
        self.received = b""
        self._lines = lines
        self._answered = asyncio.get_running_loop().create_future()
        self.transport.write(data)
        try:
            async with asyncio.timeout(REPLY_TIMEOUT_S):
                await self._answered
        except TimeoutError:
            raise OutOfSyncError(self.received) from None
        if not _match_status_replies(self.received):
            raise OutOfSyncError(self.received)


async def _connect(proxy: Proxy) -> Client:
    _, client = await asyncio.get_running_loop().create_connection(Client, HOST, proxy.port)
    return client


class ProxyDriver:
    """A driver that runs inputs against one of the two proxies.

    Args:
        proxy: The proxy.
        watcher: An authenticated client, used to wait for the proxy to finish.
        keys: One key for each server.
    """

    def __init__(self, proxy: Proxy, watcher: Client, keys: list[bytes]) -> None:
        self._proxy = proxy
        self._watcher = watcher
        self._probe_requests = b"".join(request(b"GET", key) for key in keys)

    async def run_input(self, client_input: Input) -> Outcome:
        """Send an input on a new connection and return the outcome."""
        client = await _connect(self._proxy)
        received = []
        try:
            for piece in (
                (*client_input.pieces, None) if client_input.sends_eof else client_input.pieces
            ):
                if piece is None:
                    client.transport.write_eof()
                else:
                    client.transport.write(piece)
                await self._settle(client)
                received.append(client.received)
                client.received = b""
                if client.is_closed:
                    break
            return Outcome(tuple(received), client.is_closed)
        except OutOfSyncError as lost:
            lost.add_note(f"{self._proxy.name}, {client_input}")
            raise
        finally:
            client.transport.abort()

    async def _settle(self, client: Client) -> None:
        """Wait until the proxy has read all of a client's input and the servers have replied."""
        before = -1
        # A large input takes several rounds.
        while len(client.received) > before or client.transport.get_write_buffer_size():
            before = len(client.received)
            await self._watcher.send_and_await_replies(self._probe_requests, SERVER_COUNT)
            await self._watcher.send_and_await_replies(request(b"PING"), 1)


class ProxyComparator:
    """A comparison of both proxies, for each pool variant.

    Attributes:
        known: The number of known differences seen, by the name of the function that matched.
    """

    def __init__(self, drivers: dict[str, list[ProxyDriver]]) -> None:
        self._drivers = drivers
        self.known = Counter[str]()

    async def compare(self, client_input: Input) -> Finding | None:
        """Return both outcomes for an input if they differ in an unknown way."""
        theirs, ours = [
            await driver.run_input(client_input) for driver in self._drivers[client_input.pool]
        ]
        if theirs == ours:
            return None
        found = Finding(client_input, theirs, ours)
        known = next((is_known.__name__ for is_known in KNOWN_DIFFERENCES if is_known(found)), None)
        if known is None:
            return found
        self.known[known] += 1
        return None


@asynccontextmanager
async def run_comparator() -> AsyncIterator[ProxyComparator]:
    """Run nutcracker and our proxy in front of the same servers."""
    async with AsyncExitStack() as stack:
        behaviors = [_echo_behavior(number) for number in range(SERVER_COUNT)]
        servers = [await stack.enter_async_context(fake_shard(behavior)) for behavior in behaviors]
        drivers: dict[str, list[ProxyDriver]] = {}
        for name, directives in POOL_VARIANTS.items():
            proxies = await stack.enter_async_context(
                both_proxies([each.port for each in servers], directives)
            )
            keys = _one_key_per_server(proxies[1])
            drivers[name] = []
            for proxy in proxies:
                watcher = await _connect(proxy)
                await watcher.send_and_await_replies(request(b"AUTH", b"secret"), 1)
                drivers[name].append(ProxyDriver(proxy, watcher, keys))
        yield ProxyComparator(drivers)


def _one_key_per_server(ours: Proxy) -> list[bytes]:
    """Return one key for each server."""
    assert ours.node is not None
    (pool,) = ours.node.pools.values()
    keys = {pool.index_of(key): key for key in (b"end %d" % number for number in range(100))}
    assert len(keys) == SERVER_COUNT
    return list(keys.values())


# -- the servers -----------------------------------------------------------------------------------


def _echo_behavior(number: int) -> Behavior:
    """Return a server behavior whose replies contain the server's number and the request."""

    def send_fake_reply(connection: FakeConnection, words: list[bytes]) -> None:
        connection.send(_fake_server_reply(number, words))

    return send_fake_reply


def _fake_server_reply(number: int, words: list[bytes]) -> bytes:
    """Return fake server `number`'s reply to a request: OK, canned or an echo."""
    name, *keys = words
    name = name.lower()
    if name == b"auth" or (len(keys) == 1 and keys[0].startswith(b"end ")):
        return b"+OK\r\n"
    canned = next((CANNED_REPLIES[word] for word in words if word in CANNED_REPLIES), None)
    # A split request can only get a canned error, because other replies must be mergeable.
    if canned is not None and (name not in MULTI_KEY_COMMANDS or canned[:1] == b"-"):
        return canned
    if name == b"mset":
        return b"+OK\r\n"
    if name == b"mget":
        values = [
            NULL_REPLY if key == b"say null" else _echo_reply(number, [name, key]) for key in keys
        ]
        return b"*%d\r\n%b" % (len(values), b"".join(values))
    if name in MULTI_KEY_COMMANDS:
        return b":%d\r\n" % len(keys)
    return _echo_reply(number, words)


def _echo_reply(number: int, words: list[bytes]) -> bytes:
    """Return a bulk string with the server's number, the request and any padding."""
    short = [word if len(word) < 40 else b"%x" % zlib.crc32(word) for word in words]
    paddings = [
        word.removeprefix(PADDING_PREFIX) for word in words if word.startswith(PADDING_PREFIX)
    ]
    value = b" ".join((b"%d" % number, *short)) + b"." * sum(
        map(int, filter(bytes.isdigit, paddings))
    )
    return b"$%d\r\n%b\r\n" % (len(value), value)


# -- the search ------------------------------------------------------------------------------------


async def shrink(comparator: ProxyComparator, found: Finding) -> Finding:
    """Return the smallest input found that still shows a difference."""
    tries = 0
    has_shrunk = True
    while has_shrunk and tries < SHRINK_ATTEMPTS_MAX:
        has_shrunk = False
        for client_input in shrink_candidates(found.input):
            tries += 1
            retry_result = await comparator.compare(client_input)
            if retry_result is not None:
                found, has_shrunk = retry_result, True
                break
    return found


async def search(seed: int, calls: int, findings_max: int = 1) -> tuple[list[Finding], str]:
    """Try seeds from `seed` on until `calls` requests or `findings_max` findings are reached.

    Returns:
        The findings and a summary of the run.
    """
    began = time.monotonic()
    found: list[Finding] = []
    inputs = request_count = 0
    async with run_comparator() as comparator:
        while request_count < calls and len(found) < findings_max:
            client_input = random_input(seed + inputs)
            finding = await comparator.compare(client_input)
            if finding is not None:
                found.append(await shrink(comparator, finding))
                sys.stdout.write(f"seed {seed + inputs}: {found[-1]}\n\n")
                sys.stdout.flush()
            request_count += len(client_input.parts)
            inputs += 1
    known = ", ".join(f"{count} {name.strip('_')}" for name, count in comparator.known.items())
    took = time.monotonic() - began
    summary = f"{inputs} inputs, {request_count} requests, {len(found)} differences in {took:.0f} s"
    return found, f"{summary}; known: {known or 'none'}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--calls", type=int, default=100_000, help="the number of requests")
    parser.add_argument("--findings", type=int, default=10, help="stop after this many findings")
    options = parser.parse_args()
    _, summary = asyncio.run(search(options.seed, options.calls, options.findings))
    sys.stdout.write(f"{summary}\n")


if __name__ == "__main__":
    main()
