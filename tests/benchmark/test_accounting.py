"""What the load generators count: every request once, in its window, with its own latency."""

import asyncio

import pytest

from redislab import benchmark
from redislab.benchmark.generator import generate
from tests.server.sim_server import one_server
from tests.servers import Wire, our_server

INCR = ["INCR", "n"]
UNIFORM = {"rate": 100, "arrivals": "uniform"}


@pytest.fixture
def server():
    """Run a simulated server whose round trip takes 20 ms."""
    with one_server() as running:
        running.world.delay("client", "master", 0.01)
        yield running


def simulate(server, **options):
    address = {"host": server.handle.host, "port": server.handle.port}
    return server.world.run(benchmark.run_async(INCR, **address, **{"clients": 1} | options))


def test_closed_loop_sends_whole_batches_and_times_each_round_trip(server):
    result = simulate(server, clients=2, pipeline=3, requests=28, window_s=0.05)
    assert (result.requests, result.histogram.total, server("GET n")) == (30, 30, "30")
    assert [window.requests for window in result.windows] == [12, 12, 6]
    assert [window.histogram.total for window in result.windows] == [12, 12, 6]
    figures = (result.p50_ms, result.throughput, result.concurrency)
    assert figures == pytest.approx((20, 300, 6), rel=0.05)


def test_only_the_open_loop_sees_the_whole_stall(server):
    async def with_a_stall(**options):
        loop = asyncio.get_running_loop()
        loop.call_later(0.5, server.world.pause, "master")
        loop.call_later(1.5, server.world.resume, "master")
        address = {"host": server.handle.host, "port": server.handle.port}
        return await benchmark.run_async(INCR, **address, clients=1, duration_s=2.0, **options)

    server.world.delay("client", "master", 0.002)
    closed = server.world.run(with_a_stall())
    opened = server.world.run(with_a_stall(pipeline=1000, rate=500))
    # In the closed loop only one request waited; in the open loop, half of them did.
    assert closed.p99_ms < 500 < opened.p99_ms
    assert 0.4 < opened.histogram.count_below(50_000) / opened.histogram.total < 0.6


def test_open_loop_includes_the_wait_for_a_connection(server):
    result = simulate(server, requests=10, **UNIFORM)
    assert (result.requests, result.unanswered) == (10, 0)
    round_trip = result.summary()["min_ms"]
    assert result.max_ms == pytest.approx(10 * round_trip - 90, abs=1)  # the last is due at 90 ms


def test_open_loop_gives_up_the_requests_that_wait_at_the_deadline(server):
    result = simulate(server, duration_s=0.195, window_s=0.095, **UNIFORM)
    assert (result.requests, result.unanswered, server("GET n")) == (10, 10, "10")
    assert result.windows[0].waiting == 5


def test_errors_are_counted_once_in_their_window_and_in_the_total(server):
    server("SET n text")
    result = simulate(server, requests=5, window_s=0.05, stop_on_error=False)
    assert [dict(window.errors) for window in result.windows] == [
        {"ERR": 2},
        {"ERR": 2},
        {"ERR": 1},
    ]
    assert result.errors == {"ERR": 5}
    assert benchmark.Result.from_json(result.to_json()) == result
    with pytest.raises(benchmark.ReplyError, match="not an integer"):
        simulate(server, requests=5, stop_on_error=True)


def test_closed_loop_repeats_the_request_of_each_lost_connection(server):
    for seconds in (0.05, 0.17):
        server.world.schedule(seconds, lambda: server.world.drop("client", "master"))
    result = simulate(server, requests=10, stop_on_error=False)
    assert (result.requests, result.unanswered, result.errors) == (10, 0, {"connection lost": 2})


def test_open_loop_counts_the_request_of_a_lost_connection_only_as_unanswered(server):
    for seconds in (0.05, 0.17):
        server.world.schedule(seconds, lambda: server.world.drop("client", "master"))
    result = simulate(server, requests=10, stop_on_error=False, **UNIFORM)
    assert (result.requests, result.unanswered) == (8, 2)


@pytest.fixture(scope="module")
def node():
    with our_server() as address:
        yield address


@pytest.mark.parametrize(
    "options",
    [{"pipeline": 4}, {"keepalive": False, "db": 1}, {"rate": 1e6, "pipeline": 7}],
    ids=["pipelined", "reconnecting", "open loop"],
)
def test_socket_generator_counts_what_the_server_executed(node, options):
    key = f"n{sorted(options)}"
    target = {"host": node.host, "port": node.port, "clients": 3, "window_s": 0.001}
    result = generate(benchmark.settings_for(["INCR", key], requests=40, **target, **options))
    with Wire(node) as wire:
        wire.call(b"SELECT", b"%d" % options.get("db", 0))
        assert wire.call(b"GET", key.encode()).text == b"40"
    assert (result.requests, result.histogram.total, result.unanswered) == (40, 40, 0)
    assert sum(window.requests for window in result.windows) == 40
    assert sum(window.histogram.total for window in result.windows) == 40


def test_socket_generator_counts_every_error_of_a_batch(node):
    target = {"host": node.host, "port": node.port, "clients": 2, "window_s": 0.001}
    settings = benchmark.settings_for(
        ["NOSUCH"], requests=24, pipeline=3, stop_on_error=False, **target
    )
    assert generate(settings).errors == {"ERR": 24}
