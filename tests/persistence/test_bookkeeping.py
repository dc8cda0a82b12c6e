"""What saves and rewrites count and schedule, above all when two overlap or one is repeated."""

import errno
import re

import pytest

from tests.server.bookkeeping import logged, numbers, replies
from tests.server.sim_server import Server, one_server

UNSAVED = "rdb_changes_since_last_save"
ONE_SECOND_PER_KEY = "CONFIG SET rdb-key-save-delay 1000000"
MANIFEST = "appendonlydir/appendonly.aof.manifest"


@pytest.fixture
def server():
    with one_server() as running:
        yield running


@pytest.fixture
def aof():
    with one_server(appendonly="yes") as running:
        yield running


def finish(server):
    server.until("rdb_bgsave_in_progress", "0")
    server.until("aof_rewrite_in_progress", "0")


def restart(server):
    server.world.kill(server.name)
    server.world.restart(server.name)
    server.admin = server.connect()


def manifest(server):
    """Return the manifest's entries, such as "1.base.rdb b", and check that only they exist."""
    files = server.world.files(server.name)
    entries = re.findall(r"file appendonly\.aof\.(\S+) seq \d+ type (.)", files[MANIFEST].decode())
    assert set(files) == {
        MANIFEST,
        *(f"appendonlydir/appendonly.aof.{name}" for name, _ in entries),
    }
    return [" ".join(entry) for entry in entries]


def test_each_background_save_subtracts_only_the_writes_before_it(server):
    replies(server, ONE_SECOND_PER_KEY, "SET a 0")
    for during in (3, 2, 0):
        replies(server, "BGSAVE", *["INCR a"] * during)
        finish(server)
        assert numbers(server, UNSAVED) == [during]
    assert numbers(server, "rdb_saves") == [3]


def test_write_in_the_same_pipeline_as_bgsave_is_unsaved(server):
    connection = server.admin.connection
    connection.send_packed_command([b"SET a 1\r\nBGSAVE\r\nSET a 2\r\nSET b 2\r\n"])
    assert [server.admin.read() for _ in range(4)][1] == "Background saving started"
    finish(server)
    assert numbers(server, UNSAVED) == [2]
    restart(server)
    assert server("MGET a b") == ["1", None]


def test_write_during_the_save_for_a_replica_is_unsaved(server):
    replies(server, ONE_SECOND_PER_KEY, "CONFIG SET repl-diskless-sync no", "MSET a 1 b 1")
    Server(server.world, "replica", replicaof=f"{server.handle.host} {server.handle.port}")
    server.until("rdb_bgsave_in_progress", "1")
    server("SET c 1")
    finish(server)
    assert numbers(server, UNSAVED, "rdb_saves") == [1, 1]


def test_progress_and_duration_belong_to_the_latest_save(server):
    fields = ("rdb_current_bgsave_time_sec", "rdb_last_bgsave_time_sec", "current_save_keys_total")
    replies(server, ONE_SECOND_PER_KEY, "MSET a 1 b 1 c 1")
    assert numbers(server, *fields) == [-1, -1, 0]
    for last in (-1, 3):
        before = server("LASTSAVE")
        server("BGSAVE")
        server.run_for(2)
        assert (numbers(server, *fields), server("LASTSAVE")) == ([2, last, 3], before)
        server.run_for(2)
        assert numbers(server, *fields) == [-1, 3, 0]
        assert server("LASTSAVE") == int(server("TIME")[0]) - 1


def test_failed_save_changes_neither_lastsave_nor_the_unsaved_count(server):
    replies(server, "SET a 1", "CONFIG SET save '900 1'")
    before = server("LASTSAVE")
    server.run_for(2)
    server.world.disk("master").inject("rename", error=errno.EIO)
    server("BGSAVE")
    server.until("rdb_last_bgsave_status", "err")
    assert (server("LASTSAVE"), numbers(server, UNSAVED), server.world.files("master")) == (
        before,
        [1],
        {},
    )
    assert [reply[:7] for reply in replies(server, "PING", "DEL a", "GET a")] == [
        "MISCONF",
        "MISCONF",
        "1",
    ]
    assert replies(server, "CONFIG SET stop-writes-on-bgsave-error no", "INCR a") == ["OK", 2]
    replies(server, "CONFIG SET stop-writes-on-bgsave-error yes", "SAVE")
    assert (server("INCR a"), numbers(server, UNSAVED, "rdb_saves")) == (3, [1, 2])


def test_save_point_counts_from_the_latest_save(server):
    server("CONFIG SET save '5 2'")
    for saves in (0, 1):
        server("MSET a 1 b 1")
        server.run_for(4)
        assert numbers(server, "rdb_saves") == [saves]
        server.until("rdb_saves", str(saves + 1), seconds=2.5)


@pytest.mark.parametrize(("points", "files"), [("''", []), ("'900 1'", ["dump.rdb"])])
def test_flushall_kills_a_save_and_saves_if_there_are_save_points(server, points, files):
    replies(
        server, f"CONFIG SET save {points}", ONE_SECOND_PER_KEY, "SET a 1", "BGSAVE", "FLUSHALL"
    )
    server.run_for(2)
    assert (list(server.world.files("master")), server.info("rdb_last_bgsave_status")) == (
        files,
        "ok",
    )
    restart(server)
    assert server("DBSIZE") == 0


def test_jobs_in_a_transaction_are_scheduled_and_run_once(server):
    assert replies(server, "MULTI", "BGSAVE", "BGREWRITEAOF", "EXEC")[-1] == [
        "Background saving scheduled",
        "Background append only file rewriting scheduled",
    ]
    server.run_for(1)
    assert numbers(server, "rdb_saves", "aof_rewrites", "aof_rewrite_scheduled") == [1, 1, 0]
    server("CONFIG RESETSTAT")
    assert numbers(server, "rdb_saves", "aof_rewrites") == [0, 0]


def test_loading_counts_loaded_and_expired_keys(server):
    replies(server, "MSET a 1 b 1", "SET c 1 PX 500", "SAVE")
    server.run_for(1)
    restart(server)
    assert numbers(server, "rdb_last_load_keys_loaded", "rdb_last_load_keys_expired", UNSAVED) == [
        2,
        1,
        0,
    ]


def test_every_rewrite_replaces_the_files_and_keeps_the_writes_made_during_it(aof):
    replies(aof, ONE_SECOND_PER_KEY, "SELECT 2", "INCR n")
    for number in (2, 3):
        replies(aof, "BGREWRITEAOF", "INCR n")
        assert "already in progress" in aof("BGREWRITEAOF")
        assert aof("BGSAVE").startswith("Another child process is active")
        finish(aof)
        assert manifest(aof) == [f"{number}.base.rdb b", f"{number}.incr.aof i"]
        size = sum(
            len(data) for name, data in aof.world.files("master").items() if name != MANIFEST
        )
        assert numbers(aof, "aof_base_size", "aof_current_size") == [size, size]
    aof("INCR n")
    assert numbers(aof, "aof_base_size", "aof_current_size") == [size, size + 21]
    restart(aof)
    assert replies(aof, "SELECT 2", "GET n") == ["OK", "4"]
    assert numbers(aof, "aof_current_size") == [size + 21]


def test_history_is_kept_until_automatic_removal_is_allowed_again(aof):
    replies(aof, "CONFIG SET aof-disable-auto-gc yes", "BGREWRITEAOF")
    finish(aof)
    assert manifest(aof) == ["2.base.rdb b", "1.incr.aof h", "1.base.rdb h", "2.incr.aof i"]
    aof("CONFIG SET aof-disable-auto-gc no")
    aof.run_for(0.1)
    assert manifest(aof) == ["2.base.rdb b", "2.incr.aof i"]


def test_aof_that_is_switched_on_again_has_each_write_once(aof):
    replies(aof, "INCR n", "CONFIG SET appendonly no", "INCR n", ONE_SECOND_PER_KEY)
    replies(aof, "CONFIG SET appendonly yes", "INCR n")
    assert aof("SHUTDOWN NOW") == "Errors trying to SHUTDOWN. Check logs."
    finish(aof)
    aof("INCR n")
    assert manifest(aof) == ["2.base.rdb b", "2.incr.aof i"]
    restart(aof)
    assert aof("GET n") == "4"


def test_aof_that_is_switched_on_during_a_save_waits_for_it(server):
    replies(server, ONE_SECOND_PER_KEY, "INCR n", "BGSAVE", "CONFIG SET appendonly yes", "INCR n")
    assert numbers(server, "aof_rewrite_scheduled", "aof_rewrite_in_progress") == [1, 0]
    server.until("aof_rewrites", "1")
    finish(server)
    assert replies(server, "DEBUG LOADAOF", "GET n") == ["OK", "2"]


def test_failing_rewrites_back_off_for_twice_as_long_each_time(aof):
    aof.world.disk("master").inject("rename", "*.base.rdb", error=errno.EIO, times=4)
    replies(aof, "CONFIG SET hz 1 auto-aof-rewrite-min-size 1", f"SET a {'x' * 200}")
    aof.run_for(60)
    assert numbers(aof, "aof_rewrites", "aof_rewrites_consecutive_failures") == [3, 3]
    aof.run_for(10)
    assert [line.text[-9:] for line in logged(aof, "will retry in")] == ["1 minutes", "2 minutes"]
    aof("BGREWRITEAOF")
    finish(aof)
    assert numbers(aof, "aof_rewrites", "aof_rewrites_consecutive_failures") == [5, 0]
    assert aof.info("aof_last_bgrewrite_status") == "ok"


def test_plain_base_restores_large_values_and_their_expiry(aof):
    pairs = " ".join(f"{number} m{number}" for number in range(65))
    replies(aof, f"RPUSH l {pairs}", f"SADD s {pairs}", f"HSET h {pairs}", f"ZADD z {pairs} 0.1 x")
    replies(
        aof,
        "SELECT 1",
        "SET k v EX 100",
        "XADD x 5-1 f v",
        "XGROUP CREATE x g 0",
        "XREADGROUP GROUP g c STREAMS x >",
    )
    checks = ("DEBUG DIGEST", "PEXPIRETIME k", "XPENDING x g")
    before = replies(aof, *checks)
    replies(aof, "CONFIG SET aof-use-rdb-preamble no", "BGREWRITEAOF")
    finish(aof)
    assert manifest(aof)[0] == "2.base.aof b"
    assert replies(aof, "DEBUG LOADAOF", *checks) == ["OK", *before]


@pytest.mark.parametrize(
    "tail",
    [b"*2\r\n$4\r\nIN", b"*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"],
    ids=["command", "transaction"],
)
def test_unfinished_tail_is_cut_off_before_the_next_write(aof, tail):
    name = "appendonlydir/appendonly.aof.1.incr.aof"
    aof("INCR n")
    aof.world.kill("master")
    whole = aof.world.files("master")[name]
    aof.world.put_files("master", {name: whole + tail})
    aof.world.restart("master")
    assert aof.world.files("master")[name] == whole
    assert aof.connect()("INCR n") == 2
    restart(aof)
    assert aof("GET n") == "2"


@pytest.mark.parametrize(
    ("points", "option", "saved"),
    [("'900 1'", "", 1), ("'900 1'", "NOSAVE", 0), ("''", "", 0), ("''", "SAVE", 1)],
)
def test_shutdown_saves_with_save_points_unless_an_option_decides(server, points, option, saved):
    replies(server, f"CONFIG SET save {points}", "SET a 1")
    server.admin.send(f"SHUTDOWN {option}")
    server.run_for(0.5)
    assert server.world.state("master") != "running"
    assert list(server.world.files("master")) == ["dump.rdb"] * saved
