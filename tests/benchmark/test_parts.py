"""The load generator's parts without a server: settings, requests, replies and results."""

from itertools import islice
from random import Random

import pytest

from redislab.benchmark import Histogram
from redislab.benchmark.arrivals import arrivals
from redislab.benchmark.replies import ReplyMatcher
from redislab.benchmark.results import Result, Window, merge_results
from redislab.benchmark.settings import (
    BenchmarkError,
    Node,
    build_handshake,
    settings_for,
    split_settings,
)
from redislab.benchmark.workload import RequestMaker, encode


@pytest.mark.parametrize(
    ("name", "valid", "invalid"),
    [
        ("clients", 1, 0),
        ("pipeline", 1, 0),
        ("requests", 1, 0),
        ("requests", 1, None),
        ("duration_s", 0.001, 0),
        ("rate", 0.001, 0),
        ("window_s", 0.001, 0),
        ("protocol", 3, 4),
        ("arrivals", "uniform", "bursty"),
    ],
)
def test_settings_are_validated(name, valid, invalid):
    settings_for("GET", **{name: valid})
    with pytest.raises(ValueError, match=name.removesuffix("_s")):
        settings_for("GET", **{name: invalid})


def test_processes_share_the_load_and_differ_in_their_seeds():
    nodes = (Node("a", 1), Node("b", 2))
    whole = settings_for("GET", clients=5, requests=100, rate=50, nodes=nodes)
    parts = split_settings(whole, 3)
    shares = [(each.clients, each.requests, each.rate, each.nodes[0].host) for each in parts]
    assert shares == [(2, 34, 20, "a"), (2, 33, 20, "b"), (1, 33, 10, "a")]
    assert len({each.seed for each in parts}) == 3
    assert [each.clients for each in split_settings(whole, 9)] == [1] * 5


@pytest.mark.parametrize(
    ("options", "lines"),
    [
        ({}, []),
        ({"password": "p", "db": 2, "protocol": 3}, [b"AUTH p", b"SELECT 2", b"HELLO 3"]),
        (
            {"username": "u", "password": "p", "tracking": True},
            [b"AUTH u p", b"CLIENT TRACKING on"],
        ),
        ({"db": 2, "nodes": (Node("a", 1),)}, []),
    ],
)
def test_handshake_has_the_commands_for_the_settings(options, lines):
    handshake = build_handshake(settings_for("GET", **options))
    assert handshake.data == b"".join(encode(line.split()) for line in lines)
    assert handshake.replies == len(lines)


def test_arrivals_have_the_requested_rate():
    uniform = arrivals(settings_for("GET", rate=1000, arrivals="uniform"))
    assert list(islice(uniform, 3)) == [0, 1_000_000, 2_000_000]
    poisson = list(islice(arrivals(settings_for("GET", rate=1000)), 2000))
    assert poisson == sorted(poisson)
    assert poisson[-1] == pytest.approx(2e9, rel=0.1)


def test_random_keys_cover_the_keyspace_and_keep_their_length():
    request = b"100%:{tag}:__rand_int__ "
    keys = RequestMaker(request, 3, Random(1), b"{x}").batch(50).split()
    assert (len(keys), set(keys)) == (50, {b"100%%:{x}:00000000000%d" % n for n in range(3)})
    assert RequestMaker(request, None, Random(1)).batch(2) == request * 2


def test_batch_is_complete_with_its_last_byte_and_errors_count_every_time():
    errors = []
    matcher = ReplyMatcher(2, errors.append)
    for batch in (b"+OK\r\n+OK\r\n", b"+OK\r\n-ERR no\r\n"):
        for _ in range(2):
            complete = [matcher.feed(1, bytes([byte])) for byte in batch]
            assert complete == [False] * (len(batch) - 1) + [True]
    assert errors == ["ERR no"] * 2
    matcher.feed(1, b":1\r\n")
    matcher.forget(1)
    assert not matcher.feed(1, b":1\r\n")
    with pytest.raises(BenchmarkError, match="more replies"):
        matcher.feed(1, b":2\r\n:3\r\n")


def test_results_of_parallel_processes_add_up_over_the_longest_duration():
    settings, fast, slow = settings_for("GET"), Histogram.of([500] * 3), Histogram.of([1500])
    first = Result(settings, 3, 1.0, fast, (Window(0, 1, 3, fast, {"ERR": 1}, 2),), {"ERR": 1}, 1)
    windows = (Window(0.1, 0.9, 0, Histogram(), {"ERR": 2}, 1), Window(1, 1, 1, slow))
    merged = merge_results(
        settings, [first, Result(settings, 1, 2.0, slow, windows, {"ERR": 2}, 4)]
    )
    assert (merged.throughput, merged.errors, merged.unanswered) == (2, {"ERR": 3}, 5)
    assert (merged.mean_ms, merged.p50_ms, merged.p95_ms, merged.max_ms) == (0.75, 0.5, 1.5, 1.5)
    assert merged.windows == (Window(0, 1, 3, fast, {"ERR": 3}, 3), windows[1])
    assert Result.from_json(merged.to_json()) == merged
