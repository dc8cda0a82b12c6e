"""INFO's counters, and the state that must be clean when a client does something a second time."""

import pytest

from tests.server.bookkeeping import numbers, replies
from tests.server.sim_server import one_server


@pytest.fixture
def server():
    with one_server() as running:
        yield running


def waiting(server, line):
    """Return a new connection whose command has reached the server."""
    caller = server.connect()
    caller.send(line)
    server.run_for(0.01)
    return caller


def test_resetstat_clears_what_was_counted(server):
    fields = (
        "keyspace_hits",
        "keyspace_misses",
        "expired_keys",
        "evicted_keys",
        "total_error_replies",
    )
    for _ in range(2):
        replies(
            server, "CONFIG RESETSTAT", "SET a x", "MGET a a none", "INCR a", "GET", "SET b 1 PX 1"
        )
        server.run_for(0.3)
        replies(
            server, "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru", "CONFIG SET maxmemory 0"
        )
        assert numbers(server, *fields) == [2, 1, 1, 1, 2]
        assert server.info("errorstat_ERR") == "count=2"
        assert server.info("cmdstat_incr").endswith("rejected_calls=0,failed_calls=1")
        assert server.info("cmdstat_get").endswith("rejected_calls=1,failed_calls=0")
        assert server.info("cmdstat_set").startswith("calls=2,")


def test_traffic_is_counted_in_bytes_commands_and_connections(server):
    fields = ("total_net_input_bytes", "total_net_output_bytes", "total_commands_processed")
    replies(server, "CONFIG RESETSTAT", "PING", "PING")
    assert numbers(server, *fields) == [2 * 14 + 31, 5 + 2 * 7, 3]
    server.connect()
    assert numbers(server, "total_connections_received", "connected_clients") == [1, 2]


def test_time_over_maxmemory_adds_up_over_several_periods(server):
    fields = ("current_eviction_exceeded_time", "total_eviction_exceeded_time")
    for total in (2, 4):
        assert "used memory" in replies(server, "CONFIG SET maxmemory 1", "SET a 1")[1]
        server.run_for(2)
        times = numbers(server, *fields)
        assert times == pytest.approx([2000, total * 1000], abs=50)
        assert replies(server, "CONFIG SET maxmemory 1gb", "SET a 1") == ["OK", "OK"]
        server.run_for(1)
        assert numbers(server, *fields) == pytest.approx([0, total * 1000], abs=50)


def test_full_memory_refuses_growth_but_not_reads_or_deletes(server):
    replies(server, "SET a 1", "CONFIG SET maxmemory 1 maxmemory-policy volatile-lru")
    assert "used memory" in server("APPEND a 1")
    assert replies(server, "GET a", "DEL a") == ["1", 1]
    _, queued, executed = replies(server, "MULTI", "GET a", "EXEC")
    assert ("used memory" in queued, "discarded" in executed) == (True, True)


def test_eviction_continues_in_later_cycles_each_time(server):
    pairs = " ".join(f"k{number} v" for number in range(50))
    for total in (50, 100):
        replies(server, "CONFIG SET maxmemory 0", f"MSET {pairs}")
        server(
            "CONFIG SET maxmemory-eviction-tenacity 0 maxmemory-policy allkeys-random maxmemory 1"
        )
        server.run_for(0.2)
        assert numbers(server, "evicted_keys") == [total]


def test_one_expiry_cycle_continues_while_keys_are_due_and_visits_every_database(server):
    server("DEBUG SET-ACTIVE-EXPIRE 0")
    for database in (0, 15):
        replies(server, f"SELECT {database}", *(f"SET k{number} v PX 1" for number in range(30)))
    replies(server, "SET kept v EX 1000", "SET plain v", "DEBUG SET-ACTIVE-EXPIRE 1")
    server.run_for(0.11)
    assert numbers(server, "expired_keys") == [60]
    assert server.info("db15").startswith("keys=2,expires=1,avg_ttl=99")


def test_blocked_clients_are_served_in_order_and_leave_nothing_behind(server):
    for _ in range(2):
        first, second, third = (waiting(server, f"BLPOP a b a {timeout}") for timeout in (5, 0, 5))
        assert numbers(server, "blocked_clients", "clients_in_timeout_table") == [3, 2]
        server("RPUSH b 1 2")
        assert [first.read(), second.read()] == [["b", "1"], ["b", "2"]]
        assert replies(server, f"CLIENT UNBLOCK {third.id}", f"CLIENT UNBLOCK {third.id}") == [1, 0]
        assert third.read() is None
        assert numbers(server, "blocked_clients", "clients_in_timeout_table") == [0, 0]
        assert replies(server, "RPUSH a 1", "DEL a") == [1, 1]


def test_every_pause_holds_writes_in_order_until_it_is_lifted(server):
    for _ in range(2):
        replies(server, "DEL l", "CLIENT PAUSE 60000 WRITE")
        held = [waiting(server, line) for line in ("RPUSH l a", "PUBLISH c m", "RPUSH l b")]
        assert (server("LLEN l"), [each.has_reply() for each in held]) == (0, [False] * 3)
        server("CLIENT UNPAUSE")
        assert [each.read() for each in held] == [1, 0, 2]


def test_failed_transaction_does_not_spoil_the_next(server):
    other = server.connect()
    assert "discarded" in replies(server, "MULTI", "NOSUCH", "EXEC")[-1]
    assert replies(server, "MULTI", "INCR n", "EXEC")[-1] == [1]
    server("WATCH n")
    other("INCR n")
    assert replies(server, "MULTI", "INCR n", "EXEC")[-1] is None
    assert replies(server, "WATCH n", "MULTI", "INCR n", "EXEC")[-1] == [3]


def test_subscriptions_are_counted_once(server):
    first, second = server.connect(), server.connect()
    assert [
        reply[2] for reply in replies(first, "SUBSCRIBE a", "SUBSCRIBE a", "PSUBSCRIBE a*")
    ] == [1, 1, 2]
    replies(second, "PSUBSCRIBE a*", "SUBSCRIBE b", "UNSUBSCRIBE b")
    assert numbers(server, "pubsub_channels", "pubsub_patterns") == [1, 1]
    assert replies(server, "PUBLISH a m", f"CLIENT KILL ID {first.id}", "PUBLISH a m") == [3, 1, 1]
    assert numbers(server, "pubsub_channels", "pubsub_patterns") == [0, 1]


def test_tracked_key_is_invalidated_once_for_each_read(server):
    listener, reader = server.connect(), server.connect()
    listener("SUBSCRIBE __redis__:invalidate")
    reader(f"CLIENT TRACKING ON REDIRECT {listener.id}")
    for _ in range(2):
        replies(reader, "GET a", "GET a")
        assert numbers(server, "tracking_total_keys", "tracking_total_items") == [1, 1]
        replies(server, "INCR a", "INCR a")
        server.run_for(0.01)
        assert (listener.read()[2], listener.has_reply()) == (["a"], False)


def test_slowlog_ids_continue_after_a_reset(server):
    replies(server, "CONFIG SET slowlog-log-slower-than 0", "PING", "SLOWLOG RESET", "ECHO a")
    assert [(entry[0], entry[3][0]) for entry in server("SLOWLOG GET")] == [
        (3, "ECHO"),
        (2, "SLOWLOG"),
    ]


def test_latency_reset_forgets_the_worst_spike(server):
    replies(server, "CONFIG SET latency-monitor-threshold 50", "DEBUG SLEEP 0.3")
    assert replies(server, "LATENCY RESET command", "LATENCY RESET", "DEBUG SLEEP 0.1") == [
        1,
        0,
        "OK",
    ]
    assert server("LATENCY LATEST")[0][2:] == pytest.approx([100, 100], abs=2)
