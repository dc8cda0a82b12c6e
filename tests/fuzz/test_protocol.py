"""Random bytes get the same reply as from real Redis, and do not affect other clients."""

import time
from concurrent.futures import ThreadPoolExecutor
from random import Random

import pytest

from tests.fuzz.raw_requests import chunks, corrupted_requests, raw_reply, request
from tests.servers import Address, Wire, our_server, real_server

pytestmark = pytest.mark.integration

SEED_COUNT = 600
BATCH_COUNT = 6


@pytest.mark.redis
@pytest.mark.parametrize("part", range(BATCH_COUNT))
def test_random_bytes_get_the_same_reply_as_from_redis(
    part: int, real_redis: Address, our_redis: Address
) -> None:
    with Wire(our_redis) as witness:
        for seed in range(part, SEED_COUNT, BATCH_COUNT):
            random = Random(seed)
            data = corrupted_requests(random)
            sent = chunks(random, data)
            for address in (real_redis, our_redis):
                raw_reply(address, [request(b"FLUSHALL")])
            assert raw_reply(our_redis, sent) == raw_reply(real_redis, sent), (
                f"seed {seed}: {data!r}"
            )
            assert witness.call(b"ECHO", b"%d" % seed).text == b"%d" % seed


@pytest.mark.redis
def test_client_that_half_closes_during_a_stall_is_answered_afterward() -> None:
    endings = (
        [request(b"PING")],
        [request(b"SET", b"k", b"v"), request(b"GET", b"k")],
        [request(b"BLPOP", b"none", b"0"), request(b"PING")],
        [request(b"PING") + b"*1\r\n$4\r\nPI"],
        [request(b"PING"), request(b"QUIT"), request(b"PING")],
        [request(b"PING") + b"*x\r\n"],
    )
    replies = []
    for server in (real_server, our_server):
        with (
            server("--save", "", "--rdb-key-save-delay", "20000") as address,
            Wire(address) as wire,
        ):
            wire.call(b"EVAL", b"for i = 1, 40 do redis.call('set', i, i) end", b"0")
            wire.send(b"SAVE")
            time.sleep(0.2)
            with ThreadPoolExecutor(len(endings)) as pool:
                replies.append(list(pool.map(raw_reply, [address] * len(endings), endings)))
            assert wire.read().text == b"OK"
            assert len((wire.call(b"CLIENT", b"LIST").text or b"").splitlines()) == 1
    assert replies[1] == replies[0]
    assert replies[0][0] == b"+PONG\r\n"


INLINE_BYTES_MAX = 64 * 1024


@pytest.mark.redis
@pytest.mark.parametrize("end", [b"\r\n", b"\n", b""], ids=["crlf", "lf", "open"])
@pytest.mark.parametrize(
    "length",
    [
        INLINE_BYTES_MAX - 2,
        INLINE_BYTES_MAX - 1,
        INLINE_BYTES_MAX,
        INLINE_BYTES_MAX + 1,
        INLINE_BYTES_MAX + 2,
    ],
)
@pytest.mark.parametrize("start", [b"", b"*", b"*1\r\n$"], ids=["inline", "count", "bulk"])
def test_lines_at_the_length_limit_match_redis(
    start: bytes, length: int, end: bytes, real_redis: Address, our_redis: Address
) -> None:
    data = start + b"1" * length + end
    pieces = [data[:100], data[100:INLINE_BYTES_MAX], data[INLINE_BYTES_MAX:]]
    assert raw_reply(our_redis, pieces) == raw_reply(real_redis, pieces)
    assert raw_reply(our_redis, [data]) == raw_reply(real_redis, [data])


@pytest.mark.redis
@pytest.mark.parametrize(
    "data",
    [
        request(b"GET", b"a"),
        request(b"AUTH", b"wrong") + request(b"AUTH", b"s") + request(b"GET", b"a"),
        request(*[b"PING"] * 10),
        request(*[b"PING"] * 11),
        request(b"AUTH", b"x" * 16384),
        request(b"AUTH", b"x" * 16385),
        request(b"AUTH", b"s") + request(*[b"ECHO"] * 11),
        request(b"AUTH", b"s") + request(b"ECHO", b"x" * 20000),
        request(b"HELLO", b"3", b"AUTH", b"default", b"s") + request(*[b"MGET"] * 11),
        request(b"HELLO", b"3", b"AUTH", b"default", b"no") + request(*[b"MGET"] * 11),
        request(b"AUTH", b"no") * 100 + request(b"AUTH", b"s") + request(b"PING"),
        b"PING\r\nAUTH s\r\nPING\r\n",
        request(b"QUIT") + request(b"AUTH", b"s"),
        request(b"RESET") + request(b"PING"),
    ],
    ids=lambda data: repr(data[:40]),
)
def test_unauthenticated_requests_match_redis(data: bytes) -> None:
    with real_server("--requirepass", "s") as real, our_server("--requirepass", "s") as ours:
        random = Random(1)
        for sent in ([data], [data[:-3], data[-3:]], chunks(random, data[:2000])):
            assert raw_reply(ours, sent) == raw_reply(real, sent)
