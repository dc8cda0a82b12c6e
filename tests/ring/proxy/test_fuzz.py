"""Fuzz the proxy's parsers against a slow, strict parser and against real nutcracker.

A request that is split in the wrong place shifts every reply on a connection that all clients
share, so the fast parsers are checked byte for byte against the strict one.
"""

import asyncio
import re
from random import Random

import pytest

from redislab.ring.placement import Placement
from redislab.ring.proxy import session
from redislab.ring.proxy.commands import find
from redislab.ring.proxy.fastpath import PlainRoutes
from redislab.ring.proxy.replies import InvalidReplyError, ReplyReader
from redislab.ring.proxy.requests import (
    InvalidRequestError,
    RequestReader,
    join_requests,
    parse_piece,
    split_requests,
)
from redislab.ring.servers import Server
from tests.ring.fuzz_inputs import TRICKY_WORDS, corrupt, random_input
from tests.ring.fuzz_requests import search
from tests.ring.proxy.proxies import request
from tests.tiers import sweep
from tests.wire.test_requests import WRONG_TYPE_REQUESTS, random_parts

# -- against a strict parser -----------------------------------------------------------------------

_match_length = re.compile(rb"(0|[1-9][0-9]*)\r\n").match
_match_partial_length = re.compile(rb"[0-9]*\r?").fullmatch
KEY_LENGTH_MAX = 200
PLACEMENT = Placement([Server("127.0.0.1", port) for port in (7601, 7602, 7603)])
ROUTES = PlainRoutes(PLACEMENT, KEY_LENGTH_MAX)
Requests = list[tuple[list[bytes], bytes]]


def _parse_strictly(data: bytes) -> tuple[Requests, str]:
    """Return the leading requests in the data, and the status of the remainder."""
    requests: Requests = []
    at = 0
    while at < len(data):
        begin, words, missing = at, [], -1
        while missing:
            marker = b"$" if missing > 0 else b"*"
            found = _match_length(data, at + 1)
            if data[at : at + 1] not in (marker, b"") or (
                not found and not _match_partial_length(data[at + 1 : at + 32])
            ):
                return requests, "broken"
            if not found:
                return requests, "unfinished"
            length, at = int(found[1]), found.end()
            if missing < 0:
                missing = length
            else:
                words.append(data[at : at + length])
                missing -= 1
                at += length + 2
                if not b"\r\n".startswith(data[at - 2 : at]):
                    return requests, "broken"
                if at > len(data):
                    return requests, "unfinished"
            if not length and len(words) < 2 and (not words or not words[0]):
                return requests, "broken"
        requests.append((words, data[begin:at]))
    return requests, "whole"


@pytest.mark.end_to_end
@pytest.mark.parametrize("seed", sweep(range(4), always=[0]))
def test_request_boundaries_match_the_strict_parser(seed: int) -> None:
    random = Random(seed)
    kinds = set()
    for _ in range(1000):
        data = random_input(random.randrange(2**32)).data
        expected, rest = _parse_strictly(data)
        kinds.add(rest)
        split = _split_fast(data)
        assert split == expected[: len(split)], data
        _takes_fast_path(data)
        reader = RequestReader()
        try:
            got, status = reader.feed(data), "unfinished" if reader.unfinished else "whole"
        except InvalidRequestError as broken:
            got, status = broken.before, "broken"
        assert (got, status) == (expected, rest), data
    assert kinds == {"whole", "broken", "unfinished"}


@pytest.mark.parametrize("seed", range(4))
def test_fast_parsers_accept_only_valid_requests(seed: int) -> None:
    random = Random(seed)
    for data in [*WRONG_TYPE_REQUESTS, *(random_parts(random) for _ in range(5000))]:
        split = _split_fast(data)
        assert split == _parse_strictly(data)[0][: len(split)], data
        _takes_fast_path(data)


def _split_fast(data: bytes) -> Requests:
    """Return the leading requests of a chunk, as found by splitting at type markers."""
    pieces = split_requests(data)
    assert not pieces or join_requests(pieces) == data
    requests: Requests = []
    for piece in pieces:
        words = parse_piece(piece)
        if words is None:
            break
        requests.append((words, b"*%b\r\n" % piece))
    return requests


def _takes_fast_path(data: bytes) -> bool:
    """Return whether data takes the fast path; if so, assert it is one correctly routed request."""
    for _ in range(2):  # the second lookup hits the cache
        index = ROUTES.route_chunk(data)
        if index is not None:
            ((words, _),), rest = _parse_strictly(data)
            command = find(words)
            assert rest == "whole"
            assert command is not None
            assert command.plain, data
            assert index == PLACEMENT.index_of(words[1]), data
    return index is not None


@pytest.mark.parametrize("value", [b"", b"a", b"a" * 9, b"a" * 10, b"a" * 100, b"\r\n*", b"?" * 9])
def test_plain_requests_take_the_fast_path(value: bytes) -> None:
    """Requests with wrong lengths or an oversized key must not take it."""
    for words in ([b"GET", value], [b"set", b"b", value], [b"HSET", b"a", b"b", value, b"c", b"d"]):
        data = request(*words)
        assert _takes_fast_path(data)
        assert _takes_fast_path(data)
        length = b"$%d\r\n" % len(value)
        for wrong in (b"$%d\r\n" % (len(value) + 1), b"$0%d\r\n" % len(value), b"$?\r\n", b"$\r\n"):
            assert not _takes_fast_path(data.replace(length, wrong))
        assert not any(_takes_fast_path(data[:end]) for end in range(len(data)))
        assert not _takes_fast_path(data[:-2] + b"ab")
        assert not _takes_fast_path(data + b"\r\n$1\r\na\r\n")
        assert not _takes_fast_path(data + data)
    assert not _takes_fast_path(request(b"GET", b"a" * (KEY_LENGTH_MAX + 1)))


def _random_reply(random: Random, depth: int = 0) -> bytes:
    match random.randrange(6 if depth < 3 else 5):
        case 0:
            return random.choice((b"+OK\r\n", b"+\r\n", b"-ERR a b\r\n", b":1\r\n", b":-12\r\n"))
        case 1:
            return random.choice((b"$-1\r\n", b"*-1\r\n", b"*0\r\n"))
        case 2:
            return random.choice((b"_\r\n", b"#t\r\n", b"PING\r\n", b"\r\n", b":a\r\n", b"$-2\r\n"))
        case 3 | 4:
            word = random.choice((*TRICKY_WORDS, random.randbytes(random.randrange(30))))
            return b"$%d\r\n%b\r\n" % (len(word), word)
        case _:
            parts = [_random_reply(random, depth + 1) for _ in range(random.randrange(1, 4))]
            return b"*%d\r\n" % len(parts) + b"".join(parts)


def _read_replies(pieces: list[bytes]) -> tuple[list[bytes], bool]:
    reader = ReplyReader()
    replies: list[bytes] = []
    try:
        for piece in pieces:
            replies += reader.feed(piece)
    except InvalidReplyError as garbage:
        return replies + garbage.before, True
    return replies, False


@pytest.mark.parametrize("seed", range(2))
def test_reply_splitting_is_independent_of_chunking(seed: int) -> None:
    random = Random(seed)
    for _ in range(1000):
        data = b"".join(_random_reply(random) for _ in range(random.randrange(1, 4)))
        if random.random() < 0.3:
            data = corrupt(random, data)
        replies, is_garbage = _read_replies([data])
        assert data.startswith(b"".join(b"%b\r\n" % reply for reply in replies))
        assert _read_replies([data[at : at + 1] for at in range(len(data))]) == (
            replies,
            is_garbage,
        ), data
        middle = random.randrange(len(data) + 1)
        assert _read_replies([data[:middle], data[middle:]]) == (replies, is_garbage), data


# -- against nutcracker ----------------------------------------------------------------------------


@pytest.mark.nutcracker
def test_random_input_gets_the_same_replies_as_from_nutcracker() -> None:
    found, summary = asyncio.run(search(seed=1, calls=3000))
    assert not found, summary


@pytest.mark.nutcracker
def test_fuzzer_finds_and_shrinks_an_injected_difference(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "_PONG", b"+PONK")
    (finding,), _ = asyncio.run(search(seed=1, calls=3000))
    *login, ping = [part.words for part in finding.input.parts]
    assert ping[0].lower() == b"ping"
    assert login in ([], [(b"AUTH", b"secret")])
    assert "+PONK" in str(finding)
