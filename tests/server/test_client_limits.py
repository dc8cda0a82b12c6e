"""Tests of client eviction, output buffer limits and CONFIG SET port, on redislab and real Redis.

Also covers whether DEBUG is enabled, and details of CLIENT LIST and SLOWLOG.
"""

import contextlib
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager

import pytest

from tests.servers import HOST, Address, Wire, free_port, our_server, real_server
from tests.waiting import TIMEOUT_SCALE, until

ServerFactory = Callable[..., AbstractContextManager[Address]]


@pytest.fixture(params=["ours", pytest.param("real", marks=pytest.mark.redis)])
def start_server(request: pytest.FixtureRequest) -> ServerFactory:
    """The function that starts a server: ours or real Redis, in turn."""
    return our_server if request.param == "ours" else real_server


@pytest.fixture
def server(start_server: ServerFactory) -> Iterator[Address]:
    with start_server() as address:
        yield address


def client_names(wire: Wire) -> list[bytes]:
    lines = (wire.call(b"CLIENT", b"LIST").text or b"").splitlines()
    return [line.split(b" name=")[1].split(b" ")[0] for line in lines]


def wait_until_gone(wire: Wire, name: bytes) -> None:
    until(lambda: name not in client_names(wire), f"{name!r} is still there")


def evicted_client_count(wire: Wire) -> int:
    stats = wire.call(b"INFO", b"stats").text or b""
    return int(stats.split(b"evicted_clients:")[1].split(b"\r\n")[0])


def test_client_with_large_query_buffer_is_evicted(server: Address) -> None:
    with Wire(server) as wire, Wire(server) as large, Wire(server) as small:
        wire.call(b"CONFIG", b"SET", b"maxmemory-clients", b"1mb")
        large.call(b"CLIENT", b"SETNAME", b"large")
        small.call(b"CLIENT", b"SETNAME", b"small")
        small.send_raw(b"*1\r\n$100000\r\n" + b"x" * 50_000)
        with contextlib.suppress(ConnectionError):
            large.send_raw(b"*1\r\n$3000000\r\n" + b"x" * 2_000_000)
        wait_until_gone(wire, b"large")
        assert b"small" in client_names(wire)
        assert evicted_client_count(wire) == 1


def test_large_transactions_are_evicted_except_with_no_evict(server: Address) -> None:
    with Wire(server) as wire, Wire(server) as one, Wire(server) as two:
        for client, name in ((one, b"one"), (two, b"two")):
            client.call(b"CLIENT", b"SETNAME", name)
            client.call(b"MULTI")
            for _ in range(5):
                assert client.call(b"SET", b"k", b"x" * 200_000).text == b"QUEUED"
        with Wire(server) as spared:
            spared.call(b"CLIENT", b"SETNAME", b"spared")
            spared.call(b"CLIENT", b"NO-EVICT", b"ON")
            spared.call(b"MULTI")
            for _ in range(8):
                spared.call(b"SET", b"k", b"x" * 200_000)
            wire.call(b"CONFIG", b"SET", b"maxmemory-clients", b"2mb")
            wait_until_gone(wire, b"one")
            wait_until_gone(wire, b"two")
            assert b"spared" in client_names(wire)
            assert spared.call(b"EXEC").items is not None


def test_slow_subscribers_are_disconnected_and_others_keep_receiving(
    server: Address,
) -> None:
    with Wire(server) as wire, Wire(server) as reader:
        wire.call(b"CONFIG", b"SET", b"client-output-buffer-limit", b"pubsub 200kb 0 0")
        slow_subscribers = [Wire(server) for _ in range(3)]
        for number, listener in enumerate([*slow_subscribers, reader]):
            listener.call(b"CLIENT", b"SETNAME", b"listener-%d" % number)
            listener.call(b"SUBSCRIBE", b"news")
        sent = 0
        deadline = time.monotonic() + 20 * TIMEOUT_SCALE
        while any(
            name in client_names(wire) for name in (b"listener-0", b"listener-1", b"listener-2")
        ):
            assert time.monotonic() < deadline
            reply = wire.call(b"PUBLISH", b"news", b"x" * 10_000)
            assert not reply.is_error, reply
            sent += 1
            assert reader.read().items is not None
        assert wire.call(b"PUBLISH", b"news", b"last").text == b"1"
        for listener in slow_subscribers:
            listener.close()


def set_output_limit(wire: Wire, limit: bytes) -> None:
    assert wire.call(b"CONFIG", b"SET", b"client-output-buffer-limit", limit).text == b"OK"


def test_one_message_over_the_hard_limit_disconnects_a_subscriber(server: Address) -> None:
    with Wire(server) as wire, Wire(server) as subscriber:
        subscriber.call(b"SUBSCRIBE", b"news")
        for limit, size in ((b"100", 500), (b"100kb", 90_000)):  # the fixed buffer doesn't count
            set_output_limit(wire, b"pubsub %b 0 0" % limit)
            wire.call(b"PUBLISH", b"news", b"x" * size)
            assert subscriber.read().items is not None
        wire.call(b"MULTI")
        wire.call(b"PUBLISH", b"news", b"x" * 130_000)
        wire.call(b"PUBLISH", b"news", b"next")
        wire.call(b"EXEC")
        with pytest.raises(ConnectionError):
            subscriber.read()


@pytest.mark.parametrize("reads", [b"GET large\r\n", b"GET small\r\n" * 3], ids=["one", "pipeline"])
def test_replies_over_the_hard_limit_are_dropped_with_later_commands(
    server: Address, reads: bytes
) -> None:
    with Wire(server) as wire, Wire(server) as reader:
        wire.call(b"MSET", b"small", b"x" * 60_000, b"large", b"x" * 130_000)
        set_output_limit(wire, b"normal 100kb 0 0")
        assert reader.call(b"GET", b"small").text == b"x" * 60_000
        reader.send_raw(b"INCR before\r\n" + reads + b"INCR after\r\n")
        with pytest.raises(ConnectionError):
            reader.read()
        assert [wire.call(b"EXISTS", key).text for key in (b"before", b"after")] == [b"1", b"0"]


def test_one_reply_over_the_soft_limit_must_be_read_in_time(server: Address) -> None:
    with Wire(server) as wire, Wire(server) as reader:
        wire.call(b"SETRANGE", b"large", b"20000000", b"x")  # more than the kernel takes
        set_output_limit(wire, b"normal 0 100kb 600")
        reader.call(b"CLIENT", b"SETNAME", b"reader")
        assert not reader.call(b"GET", b"large").is_error
        set_output_limit(wire, b"normal 0 100kb 0")
        reader.send(b"GET", b"large")
        wait_until_gone(wire, b"reader")


def test_config_set_port_rebinds_or_rolls_back(server: Address) -> None:
    new_port = free_port()
    with Wire(server) as wire, socket.create_server((HOST, 0)) as taken:
        busy = taken.getsockname()[1]
        refused = wire.call(b"CONFIG", b"SET", b"maxclients", b"99", b"port", b"%d" % busy)
        assert refused.text == (
            b"ERR CONFIG SET failed (possibly related to argument 'port') - Unable to listen on "
            b"this port. Check server logs."
        )
        assert [item.text for item in wire.call(b"CONFIG", b"GET", b"port").items or ()] == [
            b"port",
            b"%d" % server.port,
        ]
        assert (wire.call(b"CONFIG", b"GET", b"maxclients").items or ())[1].text == b"10000"
        Wire(server).close()
        assert wire.call(b"CONFIG", b"SET", b"port", b"%d" % new_port).text == b"OK"
        with Wire(Address(new_port, server.process)) as there:
            assert there.call(b"PING").text == b"PONG"
        with pytest.raises(OSError, match="refused"):
            Wire(server)
        assert wire.call(b"PING").text == b"PONG"
        wrong = wire.call(b"CONFIG", b"SET", b"bind", b"999.999.999.999")
        assert wrong.text == (
            b"ERR CONFIG SET failed (possibly related to argument 'bind') - Failed to bind to "
            b"specified addresses."
        )


def test_debug_is_refused_unless_it_is_enabled(start_server: ServerFactory) -> None:
    with start_server("--enable-debug-command", "no") as server, Wire(server) as wire:
        for words in ((b"DEBUG", b"SLEEP", b"0"), (b"DEBUG", b"HELP"), (b"DEBUG", b"nosuch")):
            assert wire.call(*words).text == (
                b"ERR DEBUG command not allowed. If the enable-debug-command option is set to "
                b'"local", you can run it from a local connection, otherwise you need to set this '
                b"option in the configuration file, and then restart the server."
            )
    with start_server("--enable-debug-command", "local") as server, Wire(server) as wire:
        assert wire.call(b"DEBUG", b"SLEEP", b"0").text == b"OK"


def test_client_list_counts_the_callers_request(server: Address) -> None:
    with Wire(server) as wire:
        for words in ((b"CLIENT", b"LIST"), (b"CLIENT", b"INFO")):
            line = wire.call(*words).text or b""
            assert b" qbuf=26 " in line
            assert b" argv-mem=10 " in line


def test_slowlog_records_queued_commands_but_not_exec(server: Address) -> None:
    with Wire(server) as wire:
        wire.call(b"CONFIG", b"SET", b"slowlog-log-slower-than", b"0")
        for words in ((b"MULTI",), (b"SET", b"a", b"1"), (b"GET", b"a"), (b"EXEC",)):
            wire.call(*words)
        slowlog_entries = [entry.items or () for entry in wire.call(b"SLOWLOG", b"GET").items or ()]
        shown = [tuple(word.text for word in entry[3].items or ()) for entry in slowlog_entries]
        assert shown[:3] == [(b"GET", b"a"), (b"SET", b"a", b"1"), (b"MULTI",)]
