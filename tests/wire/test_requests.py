"""Tests that the request parser gives the same commands for every code path and chunking."""

from random import Random

import pytest

from redislab.wire import requests
from redislab.wire.requests import ProtocolError, RequestParser
from redislab.wire.resp import request


def encoded(*words: bytes) -> bytes:
    """Encode a command as a RESP array."""
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)


def outcome(parser: RequestParser, pieces: list[bytes]) -> tuple[list[list[bytes]], str]:
    """Return the commands parsed from the pieces, and the protocol error message, if any."""
    commands: list[list[bytes]] = []
    try:
        for piece in pieces:
            commands += parser.feed(piece)
    except ProtocolError as error:
        message, before = error.args
        return commands + before, message
    return commands, ""


class PythonOnlyParser(RequestParser):
    feed = RequestParser._feed_slowly


def parse_in_python(data: bytes) -> tuple[list[list[bytes]], str]:
    """Return the outcome of the pure Python parser."""
    return outcome(PythonOnlyParser(), [data])


def random_word(random: Random) -> bytes:
    kind = random.randrange(5)
    if kind == 0:
        return random.choice([b"", b"\r\n", b"$", b"\r", b"\n", b"*1\r\n", b"$3\r\nabc\r\n", b"-1"])
    if kind == 1:
        return random.randbytes(random.randrange(200))
    return random.choice([b"SET", b"key", b"value", b"123456"])


@pytest.mark.parametrize("seed", range(40))
def test_chunking_and_parser_choice_do_not_change_the_commands(seed):
    random = Random(seed)
    commands = [
        [random_word(random) for _ in range(random.randrange(1, 6))]
        for _ in range(random.randrange(1, 20))
    ]
    data = b"".join(encoded(*words) for words in commands)
    cuts = sorted(random.randrange(len(data)) for _ in range(random.randrange(6)))
    pieces = [data[a:b] for a, b in zip([0, *cuts], [*cuts, len(data)], strict=True)]
    expected = (commands, "")
    assert parse_in_python(data) == expected
    assert outcome(RequestParser(), [data]) == expected
    assert outcome(RequestParser(), pieces) == expected
    assert outcome(RequestParser(), [data[i : i + 1] for i in range(len(data))]) == expected


@pytest.mark.parametrize("seed", range(20))
def test_large_pipeline_is_parsed_in_chunks(seed):
    random = Random(seed)
    commands = [
        [random_word(random) if random.random() < 0.02 else b"x" * random.randrange(60)] * 3
        for _ in range(2000)
    ]
    data = b"".join(encoded(*words) for words in commands)
    end = b"*1\r\n+PING\r\n" if seed % 2 else b""
    message = "Protocol error: expected '$', got '+'" if seed % 2 else ""
    pieces, rest = [], data + end
    while rest:
        size = random.choice([1, 100, 16_384, 65_536])
        pieces, rest = [*pieces, rest[:size]], rest[size:]
    assert outcome(RequestParser(), pieces) == (commands, message)


@pytest.mark.parametrize("seed", range(10))
def test_unfinished_counts_the_bytes_of_a_partial_command(seed):
    random = Random(seed)
    commands = [[random_word(random)] * random.randrange(1, 4) for _ in range(50)]
    data = b"".join(encoded(*words) for words in commands)
    parser, fed, whole = RequestParser(), 0, 0
    while fed < len(data):
        piece = data[fed : fed + random.randrange(1, 400)]
        fed += len(piece)
        whole += sum(len(encoded(*words)) for words in parser.feed(piece))
        assert parser.unfinished == fed - whole
    assert parser.unfinished == 0


# Other RESP types in place of bulk strings, with payloads that supply the markers they lack.
WRONG_TYPE_REQUESTS = [
    b"*2\r\n+a\r\n$4\r\n\r\n$x\r\n",
    b"*2\r\n+a$b\r\n$3\r\na\rb\r\n",
    b"*2\r\n:5\r\n$2\r\n\r$\r\n",
    b"*2\r\n*0\r\n$4\r\na\r$b\r\n",
    b"*1\r\n$2\r\n\rx\r\n$1\r\na\r\n",
    b"*1\r\n$-1\r\n",
    b"*-1\r\n",
    b"*2\r\n$1\r\na\r\n*1\r\n$1\r\nb\r\n",
    b"*1\r\n=7\r\ntxt:$ab\r\n",
    b"*1\r\n,1.5\r\n",
    b"*1\r\n_\r\n",
    b"%1\r\n$1\r\na\r\n$1\r\nb\r\n",
    b"*0\r\n*1\r\n$4\r\nPING\r\n",
    b"*1\r\n$4\r\nPING\r\n+PING\r\n",
    b"*1\r\n$4\r\nPING\r\n:1\r\n",
    b"*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPI",
    b"*1\r\n$4\r\nPINGxx*1\r\n$4\r\nPING\r\n",
    # The end of an argument and the bytes in place of its CRLF together form a CRLF.
    b"*1\r\n$3\r\nab\r\nx",
    b"*2\r\n$3\r\nab\r\nx$1\r\nc\r\n",
    # The bytes after the last complete command make up for a missing CRLF.
    b"*2\r\n+a\r\n$1\r\nb\r\n$0\r\n",
    b"*2\r\n$1\r\na\r\r+$\r\n",
    b"*2\r\n$3\r\nGET--$1\r\na\r\n*1\r\n",
    b"*2\r\n$3\r\nGET--$1\r\na\r\n%1\r\n",
    b"*2\r\n$3\r\nGET--$1\r\na\r\n:0\r\n",
    b"*2\r\n$3\r\nGET--$1\r\na\r\n#f\r\n",
    b"*1\r\n$4\r\nPING\r\n%1\r\n+$\r\n+b\r\n",
    b"*1\r\n$4\r\nPING\r\n~1\r\n$4\r\nPING\r\n",
    b"*2\r\n$4\r\nPING\r\n$1\r\n*\r\n>1\r\n$4\r\nPING\r\n",
    b"*1000000000\r\n",
    b"*1\r\n$4\r\nPING\r\n*2147483648\r\n",
]


@pytest.mark.parametrize("data", WRONG_TYPE_REQUESTS)
def test_other_resp_types_are_not_accepted_as_bulk_strings(data):
    assert outcome(RequestParser(), [data]) == parse_in_python(data)


# Fragments that hiredis parses, or skips without checking.
RESP_FRAGMENTS = [
    *(b"*1\r\n", b"*2\r\n", b"*3\r\n", b"*0\r\n", b"*-1\r\n", b"*1\r\n$4\r\nPING\r\n"),
    *(b"$1\r\n", b"$0\r\n", b"$-1\r\n", b"$0\r\n\r\n", b"$4\r\nPING\r\n", b"$1\r\na\r\n"),
    *(b"$1\r\na--", b"$1\r\na\r\r", b"$1\r\na\n\n", b"$1\r\na\r", b"$2\r\n$$--", b"$2\r\n$$\r\n"),
    *(
        b"$1\r\n*\r\n",
        b"$1\r\n%\r\n",
        b"$2\r\n\n*\r\n",
        b"+a\r\n",
        b"+$\r\n",
        b"+$$\r\n",
        b"-$\r\n",
    ),
    *(b":0\r\n", b":1\r\n", b"_\r\n", b"#f\r\n", b"#t\r\n", b"(1\r\n", b",1\r\n", b"!1\r\na\r\n"),
    *(
        b"%0\r\n",
        b"%1\r\n",
        b"~0\r\n",
        b"~1\r\n",
        b">1\r\n",
        b"|1\r\n",
        b"=5\r\ntxt:a\r\n",
        b"\r\n",
    ),
]


def random_parts(random: Random) -> bytes:
    """Return an array header followed by random fragments."""
    return b"*%d\r\n" % random.choice((1, 2)) + b"".join(
        random.choices(RESP_FRAGMENTS, k=random.randrange(9))
    )


@pytest.mark.parametrize("seed", range(4))
def test_random_resp_values_match_the_python_parser(seed):
    random = Random(seed)
    for _ in range(5000):
        data = random_parts(random)
        assert outcome(RequestParser(), [data]) == parse_in_python(data), data


# Non-canonical encodings of commands, some of which the parser rejects.
NONCANONICAL_FORMS = [
    b"PING\r\n",
    b"*01\r\n$4\r\nPING\r\n",
    b"*+1\r\n$4\r\nPING\r\n",
    b"* 1\r\n$4\r\nPING\r\n",
    b"*1\r\n$04\r\nPING\r\n",
    b"*1\r\n$+4\r\nPING\r\n",
    b"*1\r\n$ 4\r\nPING\r\n",
    b"*2\r\n$4\r\nPING\r\n$-0\r\n\r\n",
    b"*2\r\n$4\r\nPING\r\n$00\r\n\r\n",
    b"*1\r\n$4\r\nPING\r\n\r\n",
    b"*1\r\n$4\r\nPINGxx",
]


@pytest.mark.parametrize("start", [b"", b"*0\r\n", b"*0\r", b"*1\r\n$4\r\nPI", b"SET a"])
def test_canonical_flag_has_no_false_positives(start):
    canonical = encoded(b"SET", b"key", b"") + encoded(b"GET", b"key")
    big = encoded(b"SET", b"key", b"x" * 20_000) + b"*1\r\n$4\r\nPI"
    for chunk in [canonical, big, *WRONG_TYPE_REQUESTS, *NONCANONICAL_FORMS]:
        parser = RequestParser()
        outcome(parser, [start] if start else [])
        commands, error = outcome(parser, [chunk])
        assert not parser.canonical or (b"".join(map(request, commands)), error) == (chunk, "")
        if requests.Reader is not None:
            whole_before = start in {b"", b"*0\r\n"}
            assert parser.canonical == (whole_before and chunk == canonical)
    parser = RequestParser()
    parser._reader = None
    assert outcome(parser, [canonical])[0]
    assert not parser.canonical


@pytest.mark.parametrize("seed", range(40))
def test_corrupted_requests_match_the_python_parser(seed):
    random = Random(seed)
    whole = b"".join(
        encoded(*(random_word(random) for _ in range(random.randrange(1, 4)))) for _ in range(5)
    )
    for _ in range(20):
        data = bytearray(whole)
        for _ in range(random.randrange(1, 4)):
            data[random.randrange(len(data))] = random.choice(b"*$+-:\r\n0123456789a")
        assert outcome(RequestParser(), [bytes(data)]) == parse_in_python(bytes(data)), bytes(data)


@pytest.mark.parametrize(
    ("line", "words"),
    [
        (b"PING\r\n", [[b"PING"]]),
        (b"PING\r\nSET a  1\n\r\n GET a \r\n", [[b"PING"], [b"SET", b"a", b"1"], [b"GET", b"a"]]),
        (b'SET a "x y"\r\n', [[b"SET", b"a", b"x y"]]),
        (b"SET a x\x0by\r\n", [[b"SET", b"a", b"x\x0by"]]),
        (b"PING\r\nSET a", [[b"PING"]]),
        (b"\r\n", []),
    ],
)
def test_inline_requests(line, words):
    assert outcome(RequestParser(), [line]) == (words, "")
    assert outcome(RequestParser(), [line[i : i + 1] for i in range(len(line))]) == (words, "")


def test_an_inline_request_and_an_array_in_one_chunk():
    data = b"PING\r\n" + encoded(b"GET", b"a") + b"PING\r\n"
    assert outcome(RequestParser(), [data]) == ([[b"PING"], [b"GET", b"a"], [b"PING"]], "")


def test_parser_recovers_after_a_chunk_that_hiredis_could_not_read():
    parser = RequestParser()
    first = encoded(b"SET", b"a", b"\r\n")
    assert parser.feed(first) == [[b"SET", b"a", b"\r\n"]]
    assert parser.feed(first[:10]) == []
    assert parser.feed(first[10:]) == [[b"SET", b"a", b"\r\n"]]
    assert parser.feed(encoded(b"PING")) == [[b"PING"]]


@pytest.mark.parametrize("value", [b"", b"v", b"\r", b"\n", b"\r\n", b"a\r\n$1\r\nb"])
def test_mutated_short_command_matches_the_python_parser(value):
    whole = encoded(b"SET", b"k", value)
    for at in range(len(whole) + 1):
        for new in (b"", b"\r", b"\n", b"\r\n", b"$", b"*", b"0", b"1", b"4", b"-"):
            for rest in (whole[at:], whole[at + 1 :], b""):
                data, parser = whole[:at] + new + rest, RequestParser()
                found = outcome(parser, [data])
                assert found == parse_in_python(data), data
                assert not parser.canonical or b"".join(map(request, found[0])) == data


def test_commands_around_the_short_chunk_limits_are_parsed():
    for words in [[b"x" * size] for size in range(300)] + [[b""] * n for n in range(1, 50)]:
        assert RequestParser().feed(encoded(*words)) == [words]


def test_an_incomplete_inline_command_after_a_complete_one_waits_for_its_end() -> None:
    parser = RequestParser()
    assert parser.feed(b"PING\r\nGET k") == [[b"PING"]]
    assert parser.feed(b"ey\r\n") == [[b"GET", b"key"]]
