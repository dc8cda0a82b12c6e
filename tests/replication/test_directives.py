"""Replication directives and aborted transfers, compared with real Redis."""

import asyncio
import socket
import time
from pathlib import Path

import pytest

from redislab.server import Node
from redislab.server.main import environment
from tests.replication.comparison import ServerGroup, compare_both
from tests.replication.test_transfers import SYNC_LOG_PATTERN, fill_with_lists
from tests.server.configs import config_from
from tests.servers import HOST, free_port

pytestmark = pytest.mark.redis

ABORT_LOG_PATTERN = f"{SYNC_LOG_PATTERN}|terminated|lost|pipe"
# On a panic, log only the reason, without a crash report.
NO_CRASH_REPORT = ("--crash-log-enabled", "no", "--crash-memcheck-enabled", "no")


def begin_transfer(group: ServerGroup) -> None:
    """Fill `a`, and start a full sync to a new server `b`."""
    fill_with_lists(group, "a", 200)
    group.skip_log("a")
    group.start("b", "--replicaof", f"{HOST} {group.servers['a'].port}", "--save", "")
    group.until(lambda: group.field("a", "rdb_bgsave_in_progress") == "1", "no BGSAVE started")


# -- aborted transfers -----------------------------------------------------------------------------


@pytest.mark.parametrize(("diskless", "save"), [("yes", ""), ("no", "3600 1")])
def test_flushall_aborts_a_full_sync(diskless: str, save: str) -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--repl-diskless-sync", diskless, "--save", save)
        with group.slow_snapshots("a"):
            # Redis logs the end of the pipe only if it reads it before the cron reaps the child.
            with group.cron_paused("a"):
                begin_transfer(group)
                group.call("a", "FLUSHALL")
                if diskless == "yes":
                    group.until_logged("a", "done reading from pipe")
            # Only a new, empty snapshot can finish in time.
            group.until_linked("b")
            group.until_online("a")
        for field in ("sync_full", "rdb_last_bgsave_status", "rdb_changes_since_last_save"):
            group.note(f"{field} {group.field('a', field)}")
        group.note_log("a", only=ABORT_LOG_PATTERN)
        # Only now: earlier, timing would decide whether the write is in the snapshot.
        group.call("a", "SET after 1")
        group.until_same_offset("a", "b")
        for name in "ab":
            group.call(name, "DEBUG DIGEST")

    compare_both(scenario)


@pytest.mark.parametrize("save", ["", "3600 1"], ids=["no save points", "save points"])
def test_disk_snapshot_after_its_last_replica_leaves(save: str) -> None:
    """The snapshot is aborted unless the server has save points."""

    def scenario(group: ServerGroup) -> None:
        group.start("a", "--repl-diskless-sync", "no", "--save", save)
        with group.slow_snapshots("a"):
            begin_transfer(group)
            group.query("b", "REPLICAOF NO ONE")
            group.until(lambda: group.field("a", "connected_slaves") == "0", "b is still connected")
            if save:
                time.sleep(0.3)  # gives a wrong abort time to happen
            else:
                group.until_logged("a", "terminated by signal")
            group.note(group.field("a", "rdb_bgsave_in_progress"))
            group.note(group.field("a", "rdb_last_bgsave_status"))
            group.note_log("a", only=ABORT_LOG_PATTERN)

    compare_both(scenario)


# -- while loading ---------------------------------------------------------------------------------


def test_config_set_restrictions_while_loading() -> None:
    def scenario(group: ServerGroup) -> None:
        # The snapshot trickles in for 50 s, because a loading Redis replies only as data arrives.
        group.start("a", "--rdb-key-save-delay", "100000")
        fill_with_lists(group, "a", 500, 20_000)
        group.query("a", "CONFIG SET rdbcompression no")
        often = ("--loading-process-events-interval-bytes", "1024")
        options = ("--repl-diskless-load", "swapdb", "--enable-protected-configs", "yes")
        group.start("b", *options, *often)
        group.query("b", f"REPLICAOF {HOST} @a")
        group.until(lambda: group.field("b", "loading") == "1", "b is not loading")
        for words in (
            *("appendonly yes", "appendonly no", "dir /tmp", "repl-diskless-load disabled"),
            *("repl-diskless-load nosuch", "maxmemory x appendonly yes", "appendonly yes port x"),
            *("nosuch 1 appendonly yes", "appendonly yes nosuch 1", "databases 1 dir /tmp"),
            *("dir /tmp dir /tmp", "maxmemory 0 maxmemory 0 dir /tmp", "replica-priority 3"),
        ):
            group.call("b", f"CONFIG SET {words}")
        group.query("a", "CONFIG SET rdb-key-save-delay 0")
        group.query("a", "CLIENT KILL TYPE replica")  # Redis's running child keeps the delay
        group.until_linked("b")
        group.call("b", "CONFIG SET repl-diskless-load disabled dir /tmp")

    compare_both(scenario)


# -- the old data set ------------------------------------------------------------------------------


def test_old_data_is_lazily_freed_after_a_full_sync() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        for lazily, load in (("yes", "disabled"), ("no", "disabled"), ("no", "swapdb")):
            name = f"{lazily}-{load}"
            group.start(name, "--replica-lazy-flush", lazily, "--repl-diskless-load", load)
            fill_with_lists(group, name, 1234, 1)
            group.call(name, "CONFIG GET slave-lazy-flush")
            group.query(name, f"REPLICAOF {HOST} @a")
            group.until_linked(name)
            group.until(
                lambda n=name: group.field(n, "lazyfree_pending_objects") == "0", "not all freed"
            )
            group.note(group.field(name, "lazyfreed_objects"))
            group.call(name, "DBSIZE")
            group.call(name, "CONFIG RESETSTAT")
            group.note(group.field(name, "lazyfreed_objects"))

    compare_both(scenario)


# -- a stream that cannot be applied ---------------------------------------------------------------


def note_survivors(group: ServerGroup, *names: str) -> None:
    """Record which servers are still running, and their error log lines."""
    markers = ("CRITICAL", "Software Failure", "Guru", "even though")
    time.sleep(0.5)
    for name in names:
        try:
            group.call(name, "PING")
            group.note(f"errors: {group.field(name, 'unexpected_error_replies')}")
        except ConnectionError:
            group.note(f"{name} is gone")
        for line in group.read_log(name):
            if any(words in line for words in markers):
                # Redis ends the line with a source location, which is dropped here.
                group.note(line.partition(" # ")[2].partition(" #")[0])


def test_propagation_error_behavior() -> None:
    def scenario(group: ServerGroup) -> None:
        replicas = {
            "b": ("ignore", "yes"),
            "c": ("panic", "yes"),
            "d": ("panic-on-replicas", "yes"),
            "e": ("panic", "no"),
        }
        group.start("a")
        for name, (behavior, read_only) in replicas.items():
            options = ("--propagation-error-behavior", behavior, "--replica-read-only", read_only)
            group.start_replica(name, "a", *options, *NO_CRASH_REPORT)
        group.query("a", "SET s x")
        group.until_same_offset("a", *replicas)
        group.call("a", "DEBUG REPLICATE LPUSH s y")
        for line in (
            *("MULTI", "SET t 1", "NOSUCH t", "SET u 1", "EXEC"),
            *("SET v 1", "MULTI", "LPUSH v 1", "SET w 1", "EXEC"),
        ):
            group.query("a", f"DEBUG REPLICATE {line}")
        note_survivors(group, *replicas)
        group.call("b", "MGET s t u v w")
        group.call("b", "INFO errorstats")

    compare_both(scenario)


def test_replica_with_disk_write_errors() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        options = ("--save", "3600 1", "--enable-protected-configs", "yes")
        for name, ignores in (("b", "yes"), ("c", "no")):
            group.start_replica(
                name, "a", "--replica-ignore-disk-write-errors", ignores, *options, *NO_CRASH_REPORT
            )
            folder = group.folder(name) / "gone"
            folder.mkdir()
            group.query(name, f"CONFIG SET dir {folder}")
            folder.rmdir()
            group.call(name, "BGSAVE")
            group.until(
                lambda n=name: group.field(n, "rdb_last_bgsave_status") == "err", "no error"
            )
        group.query("a", "PUBLISH channel message")
        group.until_same_offset("a", "b", "c")
        group.call("c", "GET s")
        for line in ("MULTI", "SET s 1", "SET s 2", "EXEC", "SET s 3"):
            group.query("a", line)
        note_survivors(group, "b", "c")
        group.call("b", "GET s")

    compare_both(scenario)


def test_evictions_propagate_without_multi_even_if_memory_stays_full() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start(
            "a", "--maxmemory-policy", "allkeys-random", "--repl-ping-replica-period", "3600"
        )
        group.start_replica("b", "a")
        group.query("a", "MSET x 1 y 2 z 3")
        before = int(group.field("a", "master_repl_offset"))
        group.query("a", "CONFIG SET maxmemory 1")
        group.call("a", "DBSIZE")
        sent = int(group.field("a", "master_repl_offset")) - before
        assert sent == 3 * len(b"*2\r\n$3\r\nDEL\r\n$1\r\nx\r\n")  # and no MULTI

    compare_both(scenario)


def test_replica_over_maxmemory_with_noeviction() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        for name, ignores in (("b", "yes"), ("c", "no")):
            group.start_replica(name, "a", "--replica-ignore-maxmemory", ignores)
        group.query("a", "SET s x")
        group.until_same_offset("a", "b", "c")
        for name in "bc":
            group.call(name, "CONFIG SET maxmemory 1")
            group.call(name, "CONFIG SET maxmemory-policy noeviction")
        for line in (
            *("SET s y", "LPUSH l 1", "DEL l"),
            *("MULTI", "DEL s", "EXEC"),
            *("MULTI", "PERSIST s", "SET t 1", "DEL nosuch", "EXEC"),
            *("SELECT 3", "SET t 1", "SELECT 0", "FLUSHDB"),
        ):
            group.call("a", line)
        group.until_same_offset("a", "b", "c")
        for name in "bc":
            group.call(name, "CONFIG SET maxmemory 0")
            group.call(name, "DEBUG DIGEST")
        group.call("a", "SET u 1")
        group.until_same_offset("a", "b", "c")
        note_survivors(group, "b", "c")

    compare_both(scenario)


# -- the connection --------------------------------------------------------------------------------


@pytest.mark.parametrize("disabled", [True, False])
def test_repl_disable_tcp_nodelay(disabled: bool, tmp_path: Path) -> None:
    async def synchronize() -> int:
        config = config_from(
            {
                "port": free_port(),
                "save": "",
                "repl-disable-tcp-nodelay": disabled,
                "dir": tmp_path,
            }
        )
        node = Node(config, environment(lambda _: None, "node"))
        await node.start()
        reader, writer = await asyncio.open_connection(HOST, config.port)
        try:
            writer.write(b"PSYNC ? -1\r\n")
            assert (await reader.readline()).startswith(b"+FULLRESYNC")
            (client,) = node.replication.masterside.replicas
            assert client.session is not None
            connection = client.session.transport.get_extra_info("socket")
            nodelay: int = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
            return nodelay
        finally:
            writer.close()
            node.abort()

    assert bool(asyncio.run(synchronize())) is not disabled


def test_buffer_bytes_include_the_unflushed_stream(tmp_path: Path) -> None:
    async def measure() -> tuple[int, int]:
        config = config_from(
            {
                "port": free_port(),
                "save": "",
                "dir": tmp_path,
                "repl-backlog-size": 16384,
                "repl-diskless-sync-delay": 0,
                # In microseconds. Delays the RDB file, so that the stream stays buffered.
                "rdb-key-save-delay": 60_000_000,
            }
        )
        node = Node(config, environment(lambda _: None, "node"))
        await node.start()
        reader, writer = await asyncio.open_connection(HOST, config.port)
        try:
            writer.write(b"SET key value\r\n")
            assert await reader.readline() == b"+OK\r\n"
            writer.write(b"PSYNC ? -1\r\n")
            assert (await reader.readline()).startswith(b"+FULLRESYNC")
            master = node.replication.masterside
            for _ in range(10):
                master.feed_bytes(b"x" * 100_000)
            await asyncio.sleep(0)  # a busy iteration, so the flush is deferred to the next one
            master.trim_backlog()
            before = master.buffer_bytes
            master.flush()
            return before, master.buffer_bytes
        finally:
            writer.close()
            node.abort()

    before, after = asyncio.run(measure())
    assert before == after >= 1_000_000
