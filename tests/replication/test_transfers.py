"""The full sync variants (SYNC, disk, diskless, redis-cli), compared with real Redis."""

import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest
import redis

from tests.prerequisites import needs
from tests.replication.comparison import QUIET_OPTIONS, ServerGroup, compare_both
from tests.replication.raw_peers import RawReplica
from tests.servers import HOST, Wire, our_server, real_server
from tests.waiting import until

pytestmark = pytest.mark.redis

FILL_SCRIPT = "for i = 1, {} do redis.call('rpush', 'list:' .. i, i, ('x'):rep({})) end"
SYNC_LOG_PATTERN = "MASTER|SYNC|Synchron|BGSAVE|RDB"
SERVER_FACTORIES = {"ours": our_server, "real": real_server}


def fill_with_lists(group: ServerGroup, name: str, keys: int = 100, length: int = 100) -> None:
    group.query(name, f'EVAL "{FILL_SCRIPT.format(keys, length)}" 0')


# -- SYNC ------------------------------------------------------------------------------------------


def test_replica_falls_back_to_sync_without_psync() -> None:
    """Uses a disk sync: with real servers, a diskless one sometimes never starts streaming."""

    def scenario(group: ServerGroup) -> None:
        group.start("a", "--rename-command", "PSYNC", "", "--repl-diskless-sync", "no")
        group.query("a", "SET k 1")
        group.start_replica("b", "a")
        group.call("a", "SET l 2")
        group.until(
            lambda: group.query("b", "EXISTS l").text == b"1", "the write was not replicated"
        )
        group.note_info("a", acknowledged=False)  # replicas send no ACKs after SYNC
        group.note_log("b", only=SYNC_LOG_PATTERN)
        group.query("a", "CLIENT KILL TYPE replica")
        group.call("a", "SET m 3")
        group.until(
            lambda: group.query("b", "EXISTS m").text == b"1", "the replica did not reconnect"
        )
        for name in "ab":
            group.call(name, "DEBUG DIGEST")

    compare_both(scenario)


@pytest.mark.parametrize("diskless", ["yes", "no"])
@pytest.mark.parametrize(("master", "replica"), [("ours", "real"), ("real", "ours")])
def test_sync_between_redislab_and_real_redis(master: str, replica: str, diskless: str) -> None:
    old = ("--rename-command", "PSYNC", "", "--repl-diskless-sync", diskless)
    with ExitStack() as stack:
        master_address = stack.enter_context(SERVER_FACTORIES[master](*QUIET_OPTIONS, *old))
        master_wire = stack.enter_context(Wire(master_address))
        master_wire.call(b"SET", b"k", b"1")
        replicaof = ("--replicaof", f"{HOST} {master_address.port}")
        replica_wire = stack.enter_context(
            Wire(stack.enter_context(SERVER_FACTORIES[replica](*QUIET_OPTIONS, *replicaof)))
        )
        until(lambda: replica_wire.call(b"EXISTS", b"k").text == b"1")
        master_wire.call(b"SET", b"l", b"2")
        until(lambda: replica_wire.call(b"EXISTS", b"l").text == b"1")
        assert master_wire.call(b"DEBUG", b"DIGEST") == replica_wire.call(b"DEBUG", b"DIGEST")


def test_replica_of_a_sync_only_master_serves_sub_replicas() -> None:
    """The replica generates the replication ID for them, because its master provides none."""
    with ExitStack() as stack:
        old = stack.enter_context(real_server(*QUIET_OPTIONS, "--rename-command", "PSYNC", ""))
        middle = stack.enter_context(
            our_server(*QUIET_OPTIONS, "--replicaof", f"{HOST} {old.port}")
        )
        last = stack.enter_context(
            our_server(*QUIET_OPTIONS, "--replicaof", f"{HOST} {middle.port}")
        )
        master_wire, replica_wire = stack.enter_context(Wire(old)), stack.enter_context(Wire(last))
        until(lambda: b"master_link_status:up" in (replica_wire.call(b"INFO").text or b""))
        master_wire.call(b"SET", b"k", b"1")
        until(lambda: replica_wire.call(b"EXISTS", b"k").text == b"1")
        assert master_wire.call(b"DEBUG", b"DIGEST") == replica_wire.call(b"DEBUG", b"DIGEST")


def test_master_serves_a_sync_only_replica() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.query("a", "SET k 1")
        group.skip_log("a")
        with RawReplica(group.servers["a"], start=False) as replica:
            replica.send(b"SYNC")
            group.note(f"{len(replica.read_payload()) > 100}")
            group.call("a", "SET k 2")
            group.note(f"{replica.read_until([b'SET', b'k', b'2'])}")
            group.note_log("a")
            # Only now: an earlier PING would add to the offset that is compared below.
            group.query("a", "CONFIG SET repl-ping-replica-period 1 repl-timeout 1")
            # It never sends an ACK. Any other replica is dropped while its lag is 2.
            group.until(
                lambda: int(group.field("a", "slave0").partition(",lag=")[2]) >= 3,
                "the replica's lag did not grow",
            )
            group.note(group.field("a", "slave0").partition(",lag=")[0])
            replica.send(b"SYNC")
            group.call("a", "SET k 3")
            group.note(f"{replica.read_until([b'SET', b'k', b'3'])}")
        group.until(lambda: group.field("a", "connected_slaves") == "0", "replica still connected")
        group.note_log("a")

    compare_both(scenario)


# -- to and from disk ------------------------------------------------------------------------------


def test_second_replica_attaches_to_a_running_disk_snapshot() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--repl-diskless-sync", "no")
        fill_with_lists(group, "a")
        group.skip_log("a")
        with group.snapshot_held("a"):
            for name in "bc":
                group.start(name)
                group.call(name, f"REPLICAOF {HOST} @a")
                group.until(lambda n=name: group.field(n, "master_sync_in_progress") == "1", name)
                group.note(group.field("a", "slave0"))
                group.call("a", f"SET {name} 1")
            group.note(group.field("a", "slave1"))
            group.note(group.field("a", "rdb_bgsave_in_progress"))
        group.until_linked("b", "c")
        group.until_same_offset("a", "b", "c")
        for index in range(2):
            group.until_online("a", index)
        for name in "abc":
            group.call(name, "DEBUG DIGEST")
        for field in ("sync_full", "rdb_saves", "rdb_changes_since_last_save"):
            group.note(group.field("a", field))
        group.note_log("a", only=SYNC_LOG_PATTERN)

    compare_both(scenario)


def test_replica_waits_for_a_running_bgsave() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--repl-diskless-sync", "no")
        fill_with_lists(group, "a")
        group.skip_log("a")
        group.start("b")
        with group.snapshot_held("a"):
            group.call("a", "BGSAVE")
            group.call("b", f"REPLICAOF {HOST} @a")
            group.until_logged("a", "Waiting for next BGSAVE")
        group.until_linked("b")
        group.until_same_offset("a", "b")
        group.until_online("a")
        for name in "ab":
            group.call(name, "DEBUG DIGEST")
        group.note_log("a", only=SYNC_LOG_PATTERN)

    compare_both(scenario)


@pytest.mark.parametrize("load", ["disabled", "on-empty-db", "swapdb"])
@pytest.mark.parametrize("diskless", ["yes", "no"])
def test_all_diskless_sync_and_load_modes(diskless: str, load: str) -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--repl-diskless-sync", diskless)
        fill_with_lists(group, "a", 300)
        group.start("b", "--repl-diskless-load", load)
        group.query("b", "SET own 1")
        group.skip_log("b")
        group.call("b", f"REPLICAOF {HOST} @a")
        group.until_linked("b")
        group.note_log("b", only=SYNC_LOG_PATTERN)
        group.call("b", "FLUSHALL")
        group.query("b", "REPLICAOF NO ONE")
        group.query("b", "FLUSHALL")
        group.skip_log("b")
        group.query("b", "DEBUG CHANGE-REPL-ID")
        group.call("b", f"REPLICAOF {HOST} @a")
        group.until_linked("b")
        group.note_log("b", only=SYNC_LOG_PATTERN)
        for name in "ab":
            group.call(name, "DEBUG DIGEST")

    compare_both(scenario)


def test_size_or_process_id_that_equals_a_port_is_not_noted_as_that_server() -> None:
    with ExitStack() as stack:
        group = ServerGroup("ours", stack)
        group.start("a")
        port = group.servers["a"].port
        group.note(f"pid {port} is receiving {port} bytes on port {port}")
    assert group.notes == ["pid N is receiving N bytes on port @a"]


# -- buffers ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", SERVER_FACTORIES)
def test_writes_during_a_slow_sync_count_as_omem_and_end_the_snapshot(kind: str) -> None:
    options = ("--repl-diskless-sync-delay", "0", "--repl-backlog-size", "16kb")
    limit = ("--client-output-buffer-limit", "replica 200kb 0 0")
    with ExitStack() as stack:
        master = stack.enter_context(SERVER_FACTORIES[kind](*options, *limit))
        client = stack.enter_context(redis.Redis(HOST, master.port))
        # Redis sends these at once, and so notices that the replica is gone. All take 200 s.
        client.config_set("rdbcompression", "no")
        client.mset({f"k{number}": bytes(20_000) for number in range(200)})
        client.config_set("rdb-key-save-delay", 1_000_000)
        stack.enter_context(our_server("--replicaof", HOST, str(master.port)))
        until(lambda: client.info()["rdb_bgsave_in_progress"])
        client.config_set("repl-diskless-sync-delay", 1000)
        client.set("large", bytes(100_000))
        until(lambda: int(client.client_list("replica")[0]["omem"]) >= 100_000)
        client.set("large", bytes(200_000))
        assert until(lambda: not client.info()["rdb_bgsave_in_progress"])


def test_slow_replica_is_closed_at_the_output_buffer_limit() -> None:
    def scenario(group: ServerGroup) -> None:
        limit = "replica 2mb 0 0"
        group.start("a", "--client-output-buffer-limit", limit, "--repl-backlog-size", "16kb")
        with RawReplica(group.servers["a"]):
            group.until_online("a")
            group.skip_log("a")
            with group.wire("a") as wire:
                for _ in range(200):
                    wire.call(b"SET", b"k", bytes(100_000))
            group.until(
                lambda: group.field("a", "connected_slaves") == "0", "replica still connected"
            )
            group.note_log("a", only="overcoming")
        group.note(group.field("a", "client_output_buffer_limit_disconnections"))
        with RawReplica(group.servers["a"]) as replica:
            group.call("a", "SET l 1")
            group.note(f"{len(replica.read_until([b'SET', b'l', b'1']))}")

    compare_both(scenario)


# -- redis-cli -------------------------------------------------------------------------------------


@pytest.mark.parametrize("option", ["--rdb", "--functions-rdb"])
def test_redis_cli_downloads_an_rdb_file(option: str, tmp_path: Path) -> None:
    program = needs("redis-cli")
    library = b"#!lua name=lib\nredis.register_function('f', function() return 1 end)"
    found = {}
    for kind, start in SERVER_FACTORIES.items():
        with start(*QUIET_OPTIONS) as address, Wire(address) as wire:
            wire.call(b"SET", b"k", b"1")
            wire.call(b"FUNCTION", b"LOAD", library)
            file = tmp_path / f"{kind}.rdb"
            subprocess.run([program, "-p", str(address.port), option, str(file)], check=True)
            found[kind] = (b"lib" in file.read_bytes(), b"\x01k\xc0\x01" in file.read_bytes())
            until(
                lambda wire=wire: (
                    b"connected_slaves:0" in (wire.call(b"INFO", b"replication").text or b"")
                )
            )
    assert found["ours"] == found["real"] == (True, option == "--rdb")
