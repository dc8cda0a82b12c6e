"""How the benchmark handles lost connections, deadlines and idle connections."""

import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from redislab.benchmark.command import main
from redislab.benchmark.generator import generate
from redislab.benchmark.poller import IN, _Select
from redislab.benchmark.results import Window
from redislab.benchmark.settings import settings_for
from tests.servers import real_server
from tests.waiting import until

pytestmark = pytest.mark.redis


@pytest.fixture
def server() -> Iterator[tuple[int, redis.Redis]]:
    """The port of a private server, whose clients a test may kill, and a connection to it."""
    with real_server() as address, redis.Redis(port=address.port) as admin:
        yield address.port, admin


def test_closed_loop_resends_the_batch_of_a_lost_connection(server) -> None:
    port, admin = server
    blocked = ["BLPOP", "queue", "0"]

    def kill_once_blocked(_: Window) -> None:
        if not admin.exists("killed") and admin.info()["blocked_clients"] == 2:
            admin.client_kill_filter(_type="normal", skipme=True)
            admin.rpush("queue", *range(10))
            admin.set("killed", 1)

    settings = settings_for(blocked, port=port, clients=2, requests=10, window_s=0.02)
    result = generate(settings, kill_once_blocked)
    assert result.errors == {"connection lost": 2}
    assert result.requests == 10
    assert admin.llen("queue") == 0


def test_open_loop_counts_the_request_of_a_lost_connection_as_unanswered(server) -> None:
    port, admin = server

    def kill_once_blocked(_: Window) -> None:
        if not admin.exists("killed") and admin.info()["blocked_clients"] == 1:
            admin.client_kill_filter(_type="normal", skipme=True)
            admin.rpush("queue", *range(4))
            admin.set("killed", 1)

    settings = settings_for(
        ["BLPOP", "queue", "0"], port=port, clients=1, requests=5, rate=500.0, window_s=0.02
    )
    result = generate(settings, kill_once_blocked)
    assert (result.requests, result.unanswered) == (4, 1)
    assert result.errors == {"connection lost": 1}


def test_reconnects_are_retried_while_the_server_is_down(server) -> None:
    port, admin = server
    windows = []
    stop, stopper = socket.socketpair()

    def shut_down_then_stop(window: Window) -> None:
        if not windows:
            admin.config_set("bind", "")  # closes the listening socket
            admin.client_kill_filter(_type="normal", skipme=True)
        windows.append(window)
        if sum(each.errors.get("connection refused", 0) for each in windows) >= 2:
            stopper.send(b"x")

    admin.ping()
    settings = settings_for(["PING"], port=port, clients=1, duration_s=30.0, window_s=0.02)
    with stop, stopper:
        result = generate(settings, shut_down_then_stop, control=stop.fileno())
    assert result.errors["connection lost"] == 1
    assert result.errors["connection refused"] >= 2


def test_open_loop_counts_unsent_requests_at_the_deadline(server) -> None:
    port, _ = server
    # Each request blocks the only client for longer than the whole run.
    settings = settings_for(
        ["BLPOP", "queue", "0.3"],
        port=port,
        clients=1,
        rate=200.0,
        arrivals="uniform",
        duration_s=0.2,
        window_s=0.02,
    )
    result = generate(settings)
    assert result.requests == 1
    assert 0 < result.unanswered <= 40


def test_idle_mode_ends_when_all_connections_are_closed(server, capsys) -> None:
    port, admin = server
    with ThreadPoolExecutor(1) as pool:
        exit_code = pool.submit(main, ["-p", str(port), "-I", "-c", "3"])
        try:
            until(lambda: [each["cmd"] for each in admin.client_list()].count("NULL") == 3)
        finally:
            admin.client_kill_filter(_type="normal", skipme=True)
    assert exit_code.result() == 1
    output = capsys.readouterr()
    assert output.out.startswith("Creating 3 idle connections")
    assert output.err == "All clients disconnected... aborting.\n"


def test_missing_password_is_reported_before_the_run(server, capsys) -> None:
    port, admin = server
    admin.config_set("requirepass", "secret")
    assert main(["-p", str(port), "-t", "ping", "-n", "1"]) == 1
    output = capsys.readouterr()
    assert "NOAUTH" in output.err
    assert "Could not fetch server CONFIG" not in output.err


def test_select_fallback_ignores_an_unregistered_socket() -> None:
    reader, writer = socket.socketpair()
    with reader, writer:
        poller = _Select()
        for each in (reader, writer):
            poller.register(each.fileno(), IN)
        writer.send(b"x")
        assert poller.poll(5000) == [(reader.fileno(), IN)]
        poller.unregister(reader.fileno())
        assert poller.poll(0) == []
