"""Tests with concurrent clients: transactions, pauses, sleep, kill and client-side caching."""

from collections.abc import Iterator

import pytest

from redislab.wire.replies import Reply
from tests.servers import Address, Wire, our_server, real_server


@pytest.fixture(scope="module", params=["ours", pytest.param("real", marks=pytest.mark.redis)])
def server(request: pytest.FixtureRequest) -> Iterator[Address]:
    with (our_server if request.param == "ours" else real_server)() as address:
        yield address


def reply_texts(reply: Reply) -> object:
    return [reply_texts(item) for item in reply.items] if reply.items is not None else reply.text


def test_change_to_watched_key_aborts_the_transaction(server: Address) -> None:
    with Wire(server) as one, Wire(server) as two:
        one.call(b"SET", b"k", b"1")
        one.call(b"WATCH", b"k")
        two.call(b"SET", b"k", b"2")
        one.call(b"MULTI")
        one.call(b"SET", b"k", b"3")
        assert one.call(b"EXEC").is_null
        assert two.call(b"GET", b"k").text == b"2"


def test_client_pause_write_delays_writes(server: Address) -> None:
    with Wire(server) as one, Wire(server) as two:
        one.call(b"SET", b"p", b"0")
        one.call(b"CLIENT", b"PAUSE", b"60000", b"WRITE")
        two.send(b"SET", b"p", b"1")
        assert one.call(b"GET", b"p").text == b"0"
        one.call(b"CLIENT", b"UNPAUSE")
        assert two.read().text == b"OK"
        assert one.call(b"GET", b"p").text == b"1"


def test_commands_sent_during_debug_sleep_run_afterward(server: Address) -> None:
    with Wire(server) as one, Wire(server) as two:
        one.send(b"DEBUG", b"SLEEP", b"0.3")
        two.send(b"ECHO", b"a")
        two.send(b"ECHO", b"b")
        assert one.read().text == b"OK"
        assert [two.read().text, two.read().text] == [b"a", b"b"]


def test_client_kill_closes_the_connection(server: Address) -> None:
    with Wire(server) as one, Wire(server) as two:
        number = two.call(b"CLIENT", b"ID").text
        assert one.call(b"CLIENT", b"KILL", b"ID", number).text == b"1"
        with pytest.raises(ConnectionError):
            two.call(b"PING")


KILL_SELF_COMMAND = b"CLIENT KILL TYPE normal SKIPME no"


@pytest.mark.parametrize(
    ("queued", "expected"),
    [
        # The client kills itself: later commands still run, but their replies are dropped.
        ((b"PING", KILL_SELF_COMMAND, b"SET d 1", b"SUBSCRIBE a"), b"*4\r\n+PONG\r\n:1\r\n"),
        ((b"EVAL 'return 5' 0", KILL_SELF_COMMAND, b"EVAL 'return 6' 0"), b"*3\r\n:5\r\n:1\r\n"),
        ((b"ACL DELUSER me", b"PING"), b"*2\r\n:1\r\n"),
        # The array may have fewer elements than its header announces.
        (
            (b"PING", b"CLIENT REPLY OFF", b"PING", b"CLIENT REPLY ON"),
            b"*4\r\n+PONG\r\n+OK\r\n+last\r\n",
        ),
        ((b"PING", b"CLIENT REPLY SKIP", b"PING"), b"*3\r\n+PONG\r\n+PONG\r\n"),
        (
            (b"CLIENT REPLY OFF", b"SUBSCRIBE a"),
            b"*2\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n",
        ),
    ],
)
def test_exec_suppresses_replies_per_command(
    server: Address, queued: tuple[bytes, ...], expected: bytes
) -> None:
    with Wire(server) as client:
        client.call(b"ACL", b"SETUSER", b"me", b"on", b"nopass", b"allcommands", b"allkeys", b"&*")
        client.call(b"AUTH", b"me", b"")
        client.send_raw(b"\r\n".join((b"MULTI", *queued, b"EXEC", b"ECHO last", b"QUIT", b"")))
        received = b""
        while data := client.socket.recv(65536):
            received += data
    received = received.removeprefix(b"+OK\r\n" + b"+QUEUED\r\n" * len(queued))
    assert received.removesuffix(b"+OK\r\n").replace(b"$4\r\nlast", b"+last") == expected


def test_a_blocked_client_is_unblocked_with_an_error(server: Address) -> None:
    with Wire(server) as one, Wire(server) as two:
        number = two.call(b"CLIENT", b"ID").text
        two.send(b"BLPOP", b"nokey", b"0")
        while one.call(b"CLIENT", b"UNBLOCK", number, b"ERROR").text != b"1":
            pass
        assert two.read().text.startswith(b"UNBLOCKED")


def test_tracking_client_gets_one_invalidation_per_read(server: Address) -> None:
    with Wire(server, 3) as reader, Wire(server) as writer:
        reader.call(b"CLIENT", b"TRACKING", b"ON")
        reader.call(b"GET", b"cached")
        writer.call(b"SET", b"cached", b"1")
        assert reply_texts(reader.read()) == [b"invalidate", [b"cached"]]
        writer.call(b"SET", b"cached", b"2")
        assert reader.call(b"PING").text == b"PONG"


def test_own_invalidations_follow_the_reply(server: Address) -> None:
    with Wire(server, 3) as client:
        client.call(b"CLIENT", b"TRACKING", b"ON")
        client.call(b"GET", b"mine")
        assert client.call(b"SET", b"mine", b"1").text == b"OK"
        assert reply_texts(client.read()) == [b"invalidate", [b"mine"]]


def test_bcast_tracking_invalidates_only_keys_with_the_prefix(server: Address) -> None:
    with Wire(server, 3) as listener, Wire(server) as writer:
        listener.call(b"CLIENT", b"TRACKING", b"ON", b"BCAST", b"PREFIX", b"user:")
        writer.call(b"SET", b"other", b"1")
        writer.call(b"SET", b"user:1", b"1")
        assert reply_texts(listener.read()) == [b"invalidate", [b"user:1"]]


def test_invalidations_are_redirected(server: Address) -> None:
    with Wire(server) as reader, Wire(server) as listener, Wire(server) as writer:
        number = listener.call(b"CLIENT", b"ID").text
        listener.call(b"SUBSCRIBE", b"__redis__:invalidate")
        reader.call(b"CLIENT", b"TRACKING", b"ON", b"REDIRECT", number)
        reader.call(b"GET", b"k")
        writer.call(b"SET", b"k", b"1")
        assert reply_texts(listener.read()) == [b"message", b"__redis__:invalidate", [b"k"]]


def test_monitor_shows_commands_without_passwords(server: Address) -> None:
    with Wire(server) as watcher, Wire(server) as client:
        watcher.call(b"MONITOR")
        client.call(b"SET", b"a\n", b'"b"')
        assert watcher.read().text.endswith(b'"SET" "a\\n" "\\"b\\""')
        client.call(b"AUTH", b"default", b"secret")
        assert watcher.read().text.endswith(b'"AUTH" "(redacted)" "(redacted)"')


def test_keyspace_events(server: Address) -> None:
    with Wire(server) as listener, Wire(server) as writer:
        writer.call(b"CONFIG", b"SET", b"notify-keyspace-events", b"KEA")
        listener.call(b"PSUBSCRIBE", b"__key*__:*")
        writer.call(b"SET", b"watched", b"1")
        events = [reply_texts(listener.read())[2:] for _ in range(2)]
        writer.call(b"CONFIG", b"SET", b"notify-keyspace-events", b"")
        assert events == [[b"__keyspace@0__:watched", b"set"], [b"__keyevent@0__:set", b"watched"]]
