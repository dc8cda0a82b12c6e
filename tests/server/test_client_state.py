"""What a server remembers about clients and commands, and when it must forget it."""

import pytest
import redis

from tests.server.sim_server import one_server


@pytest.fixture(params=["sim", pytest.param("redis", marks=pytest.mark.redis)])
def server(request):
    with one_server(request.param) as running:
        yield running


def run(caller, lines):
    """Send commands that are separated by semicolons, and return the last reply."""
    return [caller(line) for line in lines.split(";")][-1]


def test_slowlog_keeps_only_the_newest_entries(server):
    server("CONFIG SET slowlog-log-slower-than 0")
    for number in range(12):
        server(f"ECHO {number}")
    assert [len(server(f"SLOWLOG GET {count}")) for count in ("", -1, 3, 0)] == [10, 14, 3, 0]
    run(server, "CONFIG SET slowlog-max-len 2; ECHO a; ECHO b")
    newer, older = server("SLOWLOG GET")
    assert (newer[3], older[3], newer[0] - older[0]) == (["ECHO", "b"], ["ECHO", "a"], 1)
    assert run(server, "CONFIG SET slowlog-log-slower-than -1; SLOWLOG RESET; SLOWLOG LEN") == 0


def test_slowlog_shortens_commands_beyond_32_arguments_of_128_bytes(server):
    server("CONFIG SET slowlog-log-slower-than 0")
    for line, logged in (
        ("DEL" + " k" * 31, ["DEL", *"k" * 31]),
        ("DEL" + " k" * 32, ["DEL", *"k" * 30, "... (2 more arguments)"]),
        ("DEL " + "k" * 128, ["DEL", "k" * 128]),
        ("DEL " + "k" * 129, ["DEL", "k" * 128 + "... (1 more bytes)"]),
    ):
        assert run(server, f"{line}; SLOWLOG GET 1")[0][3] == logged


def test_watches_end_with_the_transaction_or_the_session(server):
    for before, is_aborted in (
        ("WATCH k; SET k 1", True),
        ("WATCH k; SET k 1; WATCH k", True),
        ("WATCH k; FLUSHDB", True),
        ("WATCH k; FLUSHDB", False),  # k no longer exists
        ("WATCH k; SELECT 1; SET k 1; SELECT 0", False),
        ("WATCH k; SWAPDB 0 1", True),
        ("WATCH k; SET k 1; UNWATCH", False),
        ("WATCH k; UNWATCH; SET k 1", False),
        ("WATCH k; SET k 1; MULTI; DISCARD", False),
        ("WATCH k; MULTI; EXEC; SET k 1", False),
        ("WATCH k; SET k 1; RESET", False),
        ("MULTI; NOSUCH; DISCARD", False),
        ("MULTI; NOSUCH; EXEC", False),
    ):
        assert (run(server, f"{before}; MULTI; PING; EXEC") is None) == is_aborted, before


def test_reset_restores_a_new_connection(server):
    caller = server.connect()
    run(caller, "SELECT 3; CLIENT SETNAME old; CLIENT TRACKING ON; SUBSCRIBE news; RESET")
    fields = set(caller("CLIENT INFO").split())
    assert fields >= {"db=0", "name=", "flags=N", "sub=0", "multi=-1", "redir=-1"}
    assert (server("PUBLISH news x"), server.info("tracking_clients")) == (0, "0")


def test_closed_connection_leaves_nothing_behind(server):
    caller = server.connect()
    run(caller, "CLIENT TRACKING ON BCAST; WATCH k; SUBSCRIBE a; PSUBSCRIBE b*; SSUBSCRIBE c")
    server(f"CLIENT KILL ID {caller.id}")
    counters = ("tracking_clients", "tracking_total_prefixes", "pubsub_channels", "pubsub_patterns")
    assert [server.info(each) for each in counters] == ["0"] * 4
    assert (server("PUBSUB SHARDCHANNELS"), server("SET k 1")) == ([], "OK")


def test_subscriber_is_disconnected_when_its_user_loses_the_channel(server):
    subscriber = server.connect()
    server("ACL SETUSER reader on nopass +@all &a &b")
    run(subscriber, "AUTH reader any; SUBSCRIBE a")
    server("ACL SETUSER reader resetchannels &a")
    assert server.is_connected(subscriber)
    server("ACL SETUSER reader resetchannels &b")
    assert not server.is_connected(subscriber)


def test_maxclients_counts_open_connections(server):
    server("CONFIG SET maxclients 2")
    second = server.connect()
    with pytest.raises(
        redis.ConnectionError, match=r"max number of clients|reset by peer|Broken pipe"
    ):
        server.connect()
    assert int(server.info("rejected_connections")) >= 1
    server(f"CLIENT KILL ID {second.id}")
    assert server.connect()("PING") == "PONG"


def test_tracking_modes_choose_the_invalidated_keys(server):
    listener, reader = server.connect(), server.connect()
    listener("SUBSCRIBE __redis__:invalidate")
    for mode, lines, expected in (
        ("", "GET a; GET b", ["a", "b"]),
        ("", "GET a; SET a 1", ["a"]),
        ("NOLOOP", "GET a; GET b; SET a 1", ["b"]),
        ("OPTIN", "CLIENT CACHING YES; GET a; GET b", ["a"]),
        ("OPTIN", "CLIENT CACHING YES; MULTI; GET a; GET b; EXEC; GET c", ["a", "b"]),
        ("OPTOUT", "CLIENT CACHING NO; GET a; GET b", ["b"]),
        ("BCAST PREFIX b", "GET a", ["b"]),
        ("BCAST NOLOOP PREFIX d", "SET d 1", []),
        ("", "GET a; CLIENT TRACKING OFF", []),
    ):
        run(reader, f"CLIENT TRACKING OFF; CLIENT TRACKING ON REDIRECT {listener.id} {mode}")
        run(reader, lines)
        run(server, "MSET a 2 b 2 c 2; PUBLISH __redis__:invalidate end")
        keys = []
        while (message := listener.read()[2]) != "end":
            keys += message
        assert keys == expected, (mode, lines)


def test_tracking_table_is_limited(server):
    run(server, "CONFIG SET tracking-table-max-keys 2; CLIENT TRACKING ON; MGET a b c d; PING")
    assert server.info("tracking_total_keys") == "2"
