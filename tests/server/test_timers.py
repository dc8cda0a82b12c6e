"""A server's timeouts in virtual time: when each one fires, and that a finished one never does."""

import errno

import pytest

from tests.server.sim_server import Server, one_server


@pytest.fixture
def server():
    with one_server() as running:
        yield running


# -- idle and blocked clients ----------------------------------------------------------------------


def test_idle_timeout_closes_only_idle_normal_clients(server):
    idle, active, blocked, waiting, subscriber = callers = [server.connect() for _ in range(5)]
    blocked.send("BLPOP q 0")
    waiting.send("WAIT 1 0")
    subscriber("SUBSCRIBE news")
    server("CONFIG SET timeout 2")
    survived = []
    for _ in range(5):
        server.run_for(1)
        active("PING")
        survived.append(server.is_connected(idle))
    assert survived[0]
    assert [server.is_connected(each) for each in callers] == [False, True, True, True, True]


@pytest.mark.parametrize("lines", [["BLPOP q 4.5"], ["CLIENT PAUSE 4500 WRITE", "SET k 1"]])
def test_idle_time_starts_again_when_a_client_is_unblocked(server, lines):
    server("CONFIG SET timeout 3")
    for line in lines:
        server(line)
    server.run_for(1.5)
    assert server.connect()(f"CLIENT LIST ID {server.admin.id}")


@pytest.mark.parametrize(
    ("line", "reply"),
    [
        ("BLPOP q 1.5", None),
        ("BLMOVE q r LEFT LEFT 1.5", None),
        ("BZPOPMIN z 1.5", None),
        ("BLMPOP 1.5 1 q LEFT", None),
        ("XREAD BLOCK 1500 STREAMS s $", None),
        ("WAIT 1 1500", 0),
    ],
)
def test_blocking_command_ends_at_its_timeout(server, line, reply):
    caller = server.connect()
    caller.send(line)
    server.run_for(1.2)
    assert (caller.has_reply(), server.info("blocked_clients")) == (False, "1")
    server.run_for(0.6)
    assert (caller.has_reply(), server.info("blocked_clients")) == (True, "0")
    assert caller.read() == reply


@pytest.mark.parametrize(
    ("first", "release", "second"),
    [
        ("BLPOP q 1", "RPUSH q x", "BLPOP q 0"),
        ("BLPOP q 1", "CLIENT UNBLOCK {}", "BLPOP q 0"),
        ("XREAD BLOCK 1000 STREAMS s $", "XADD s * a 1", "BLPOP q 0"),
        ("WAIT 1 1000", "CLIENT UNBLOCK {}", "WAIT 1 0"),
        ("WAIT 1 1000", "CLIENT UNBLOCK {} ERROR", "BLPOP q 0"),
    ],
)
def test_timeout_of_a_finished_command_does_not_end_the_next(server, first, release, second):
    caller = server.connect()
    caller.send(first)
    server.until("blocked_clients", "1")
    server(release.format(caller.id))
    caller.read()
    caller.send(second)
    server.run_for(1.5)
    assert not caller.has_reply()


def test_killed_client_no_longer_consumes_elements(server):
    caller = server.connect()
    caller.send("BLPOP q 0")
    server.until("blocked_clients", "1")
    server(f"CLIENT KILL ID {caller.id}")
    server("RPUSH q x")
    assert (server("LLEN q"), server.info("blocked_clients")) == (1, "0")


# -- pauses ----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("pauses", "line", "seconds"),
    [
        (["1000 WRITE"], "GET k", 0),
        (["1000 WRITE"], "SET k 1", 1),
        (["1000 WRITE"], "PUBLISH news x", 1),
        (["1000 ALL"], "GET k", 1),
        (["2000 WRITE", "1000 WRITE"], "SET k 1", 2),
        (["1000 WRITE", "2000 WRITE"], "SET k 1", 2),
        (["2000 WRITE", "1000 ALL"], "GET k", 2),
        (["1000 ALL", "2000 WRITE"], "GET k", 2),
    ],
)
def test_longest_and_strictest_pause_applies(server, pauses, line, seconds):
    for each in ("MULTI", *(f"CLIENT PAUSE {pause}" for pause in pauses), "EXEC"):
        server(each)
    began = server.world.now
    server(line)
    assert server.world.now - began == pytest.approx(seconds, abs=0.3)


def test_keys_are_not_deleted_by_expiry_during_a_pause(server):
    server("SET k 1 PX 300")
    server("CLIENT PAUSE 60000 WRITE")
    server.run_for(1)
    assert (server("GET k"), server("DBSIZE")) == (None, 1)
    server("CLIENT UNPAUSE")
    server.until("expired_keys", "1", seconds=1)


def test_active_expiry_can_be_switched_off_and_on(server):
    server("DEBUG SET-ACTIVE-EXPIRE 0")
    server("SET k 1 PX 100")
    server.run_for(1)
    assert server("DBSIZE") == 1
    server("DEBUG SET-ACTIVE-EXPIRE 1")
    server.until("expired_keys", "1", seconds=1)


def test_watched_key_that_expires_aborts_the_transaction(server):
    for line in ("DEBUG SET-ACTIVE-EXPIRE 0", "SET k 1 PX 500", "WATCH k", "MULTI", "PING"):
        server(line)
    server.run_for(1)
    assert server("EXEC") is None


def test_ttl_is_rounded_to_the_nearest_second(server):
    for milliseconds, seconds in ((1499, 1), (1500, 2)):
        server(f"SET k 1 PXAT {10**13 + milliseconds}")
        assert server("EXPIRETIME k") == 10**10 + seconds
    server("SET k 1 PX 1800")
    assert server("TTL k") == 2


# -- logs and caches -------------------------------------------------------------------------------


def test_acl_log_groups_denials_within_a_minute_and_keeps_the_newest(server):
    server("CONFIG SET acllog-max-len 3 hz 1")
    server("ACL SETUSER default resetkeys")
    for key, seconds in (("a", 0), ("b", 59), ("b", 59), ("b", 61), ("b", 0), ("c", 0)):
        server(f"GET {key}")
        server.run_for(seconds)
    entries = [dict(zip(each[::2], each[1::2], strict=True)) for each in server("ACL LOG")]
    assert [(each["object"], each["count"]) for each in entries] == [("c", 1), ("b", 1), ("b", 3)]


def test_migrate_connection_is_closed_ten_seconds_after_its_last_use(server):
    target = Server(server.world, "target").handle
    for _ in range(2):
        server("SET k 1")
        server(f"MIGRATE {target.host} {target.port} k 0 1000 REPLACE")
        server.run_for(9)
        assert server.info("migrate_cached_sockets") == "1"
    server.until("migrate_cached_sockets", "0", seconds=3.5)


# -- latency ---------------------------------------------------------------------------------------


def test_latency_monitor_keeps_the_latest_and_the_worst_spike(server):
    server("CONFIG SET latency-monitor-threshold 200")
    for seconds in (0.1, 0.5, 0.25):
        server(f"DEBUG SLEEP {seconds}")
        server.run_for(1)
    history = [took for _, took in server("LATENCY HISTORY command")]
    assert history == pytest.approx([500, 250], abs=40)
    [[event, _, latest, worst]] = server("LATENCY LATEST")
    assert (event, [worst, latest]) == ("command", history)
    assert [server("LATENCY RESET other"), server("LATENCY RESET")] == [0, 1]
    server("DEBUG SLEEP 0.25")
    assert server("LATENCY LATEST")[0][3] < 500


# -- snapshots -------------------------------------------------------------------------------------


def test_save_point_needs_both_its_seconds_and_its_changes(server):
    server("CONFIG SET save '2 3'")
    server("MSET a 1 b 1")
    server.run_for(4)
    assert server.info("rdb_saves") == "0"
    server("SET c 1")
    server.until("rdb_changes_since_last_save", "0", seconds=1)
    server("MSET a 2 b 2 c 2")
    server.run_for(1.5)
    assert server.info("rdb_saves") == "1"
    server.until("rdb_saves", "2", seconds=2)


def test_failed_save_stops_writes_and_is_retried_after_five_seconds(server):
    server.world.disk("master").inject("rename", error=errno.EIO)
    server("CONFIG SET save '1 1'")
    server("SET k 1")
    server.until("rdb_last_bgsave_status", "err")
    server.run_for(4.5)
    assert (server("SET k 2")[:7], server("GET k")) == ("MISCONF", "1")
    server.until("rdb_last_bgsave_status", "ok", seconds=2)
    assert server("SET k 2") == "OK"


def test_writes_during_a_background_save_still_count_as_unsaved(server):
    for line in ("CONFIG SET rdb-key-save-delay 300000", "MSET a 1 b 1 c 1", "BGSAVE", "SET d 1"):
        server(line)
    assert server("BGSAVE") == server("SAVE") == "Background save already in progress"
    server.until("rdb_bgsave_in_progress", "0")
    assert server.info("rdb_changes_since_last_save") == "1"


@pytest.mark.parametrize(
    ("first", "second", "flag", "counter"),
    [
        ("BGSAVE", "BGREWRITEAOF", "aof_rewrite_in_progress", "aof_rewrites"),
        ("BGREWRITEAOF", "BGSAVE SCHEDULE", "rdb_bgsave_in_progress", "rdb_saves"),
    ],
)
def test_scheduled_job_runs_once_after_the_current_one(server, first, second, flag, counter):
    for line in ("CONFIG SET rdb-key-save-delay 300000", "MSET a 1 b 1", first):
        server(line)
    assert server(second).endswith("scheduled")
    assert server.info(flag) == "0"
    server.run_for(3)
    assert (server.info(flag), server.info(counter)) == ("0", "1")


def test_aof_is_rewritten_once_it_has_grown_enough(server):
    server("CONFIG SET auto-aof-rewrite-min-size 2000 appendonly yes")
    server.run_for(1)
    server(f"SET a {'x' * 1000}")
    server.run_for(1)
    assert server.info("aof_rewrites") == "1"  # below the minimum size
    server("CONFIG SET rdbcompression no")
    server(f"SET b {'x' * 2000}")
    server.run_for(1)
    assert server.info("aof_rewrites") == "2"
    server(f"SET c {'x' * 2000}")
    server.run_for(1)
    assert server.info("aof_rewrites") == "2"  # not yet doubled
    server(f"SET d {'x' * 2000}")
    server.until("aof_rewrites", "3", seconds=1)
