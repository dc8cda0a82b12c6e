"""Tests that clients get the same replies from our proxy and nutcracker, with real Redis."""

import asyncio
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from redislab.server.command_specs import COMMANDS as FACTS
from tests.ring.proxy.proxies import (
    REPLY_TIMEOUT_S,
    UNTIL_CLOSED,
    Proxy,
    Received,
    both_proxies,
    call,
    exchange,
    request,
)
from tests.servers import HOST, real_server

pytestmark = pytest.mark.redis


@pytest.fixture(scope="module")
def servers() -> Iterator[list[int]]:
    """The ports of three real Redis servers."""
    with ExitStack() as stack:
        yield [stack.enter_context(real_server()).port for _ in range(3)]


SAMPLE_COMMANDS = [
    [b"SET", b"a", b"b"],
    [b"get", b"a"],
    [b"GET", b"not-there"],
    [b"GET", b""],
    [b"PING"],
    [b"MSET", b"a", b"1", b"b", b"2", b"c", b"3"],
    [b"MGET", b"a", b"b", b"c", b"not-there", b"a"],
    [b"mget", b"a"],
    [b"TOUCH", b"a", b"b", b"a"],
    [b"DEL", b"a", b"b", b"a", b"not-there"],
    [b"UNLINK", b"a", b"b", b"c"],
    [b"RPUSH", b"l", b"1", b"2", b"3"],
    [b"LRANGE", b"l", b"0", b"-1"],
    [b"MGET", b"l", b"a"],
    [b"INCR", b"l"],
    [b"EVAL", b"return {1, {KEYS[1], false}, 'x'}", b"1", b"k"],
    [b"EVAL", b"return {}", b"1", b"k"],
    [b"SSCAN", b"s", b"0"],
    [b"EXISTS", b"a", b"b"],
    [b"SET", b"a"],
    [b"AUTH", b"secret"],
    [b"DEL", b"l"],
]


def test_requests_are_answered_in_order(servers: list[int]) -> None:
    """Send all calls in one pipeline, then each on its own connection."""

    async def send_calls(proxy: Proxy, *calls: list[bytes]) -> Received:
        data = b"".join(request(*words) for words in (*calls, [b"GET", b"the end"]))
        return await exchange(proxy, data, silence=REPLY_TIMEOUT_S, end=b"$7\r\nthe end\r\n")

    async def compare() -> None:
        async with both_proxies(servers) as proxies:
            received = []
            assert await call(proxies[0], b"SET", b"the end", b"the end") == b"+OK\r\n"
            for proxy in proxies:
                together = await send_calls(proxy, *SAMPLE_COMMANDS)
                alone = [await send_calls(proxy, words) for words in SAMPLE_COMMANDS]
                received.append((together, alone))
            assert received[0] == received[1]
            assert b"+OK\r\n$1\r\nb\r\n$-1\r\n" in received[0][0].data

    asyncio.run(compare())


def test_supported_commands_match_nutcracker(servers: list[int]) -> None:
    """Try every Redis 7.0 command with up to seven arguments: is it answered or closed?"""
    names = sorted(name for name in FACTS if b"|" not in name)

    async def command_outcome(proxy: Proxy, name: bytes, count: int) -> str:
        reader, writer = await asyncio.open_connection(HOST, proxy.port)
        writer.write(request(name, *[b"1"] * count))
        try:
            got = await asyncio.wait_for(reader.read(16), REPLY_TIMEOUT_S)
        except ConnectionError:
            got = b""
        writer.close()
        return "goes" if got else "closed"

    async def compare() -> None:
        async with both_proxies(servers) as (real, ours):
            for name in names:
                real_outcomes, our_outcomes = [
                    await asyncio.gather(
                        *(command_outcome(proxy, name, count) for count in range(8))
                    )
                    for proxy in (real, ours)
                ]
                # QUIT closes the connection, with or without a reply.
                assert real_outcomes == our_outcomes, name

    asyncio.run(compare())


MALFORMED_INPUTS = {
    "inline command": b"PING\r\n",
    "an empty line": b"\r\n",
    "empty array": b"*0\r\n",
    "a negative count": b"*-1\r\n",
    "non-numeric count": b"*one\r\n",
    "bulk longer than declared": b"*2\r\n$3\r\nGET\r\n$1\r\nqq\r\n",
    "misplaced CRLF": (b"*2\r\n$3\r\nGET\r\n$1\r\nq--" + request(b"GET", b"q") + b"*3\r\n"),
    "null argument": b"*2\r\n$3\r\nGET\r\n$-1\r\n",
    "simple string argument": b"*2\r\n$3\r\nGET\r\n+q\r\n",
    "empty command name": b"*1\r\n$0\r\n\r\n",
    "inline command after a request": request(b"PING") + b"PING\r\n",
    "unsupported command in a pipeline": request(b"PING")
    + request(b"KEYS", b"*")
    + request(b"PING"),
    "EVAL without keys": request(b"EVAL", b"return 1", b"0"),
    "EVAL with a non-numeric key count": request(b"EVAL", b"return 1", b"one", b"k"),
    "MSET with a missing value": request(b"MSET", b"a", b"1", b"b"),
    "a key too long": request(b"GET", b"k" * 16336),
    "a key too long among others": request(b"DEL", b"a", b"k" * 20000),
    "partial request with an oversized key": request(b"GET", b"k" * 16336)[:100],
    "partial MSET with a missing value": request(b"MSET", b"a", b"1", b"b")[:-1],
    "a password too long": request(b"AUTH", b"p" * 16336),
    "the longest password": request(b"AUTH", b"p" * 16335),
    "incomplete request": request(b"GET", b"a")[:-1],
    "the longest key": request(b"GET", b"k" * 16335),
    "QUIT": request(b"GET", b"not-there") + request(b"QUIT") + request(b"GET", b"not-there"),
    "inline command after QUIT": request(b"GET", b"not-there") + request(b"QUIT") + b"PING\r\n",
    "unsupported command after QUIT": request(b"PING") + request(b"QUIT") + request(b"KEYS", b"*"),
}
# The cases that leave the connection open, with the number of reply lines.
STAYS_OPEN = {"incomplete request": 0, "the longest key": 1, "the longest password": 1}


@pytest.mark.parametrize("name", MALFORMED_INPUTS)
def test_garbage_closes_only_the_offending_connection(
    name: str, proxies: tuple[Proxy, Proxy], runner: asyncio.Runner
) -> None:
    async def compare() -> None:
        received = []
        for proxy in proxies:
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(request(b"PING"))
            await reader.readexactly(7)
            received.append(
                await exchange(
                    proxy, MALFORMED_INPUTS[name], lines=STAYS_OPEN.get(name, UNTIL_CLOSED)
                )
            )
            writer.write(request(b"GET", b"not-there"))
            assert await reader.readexactly(5) == b"$-1\r\n"
            writer.close()
        assert received[0] == received[1]

    runner.run(compare())


@pytest.fixture(scope="module")
def runner() -> Iterator[asyncio.Runner]:
    """An `asyncio.Runner` whose loop our proxy and the tests share."""
    with asyncio.Runner() as runner:
        yield runner


@pytest.fixture(scope="module")
def proxies(servers: list[int], runner: asyncio.Runner) -> Iterator[tuple[Proxy, Proxy]]:
    """Real nutcracker and our proxy, in front of the same servers."""
    manager = both_proxies(servers)
    yield runner.run(manager.__aenter__())
    runner.run(manager.__aexit__(None, None, None))
