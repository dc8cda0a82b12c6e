"""Offsets, counters and transfers, above all the second time that something happens."""

import pytest

from tests.server.bookkeeping import logged, numbers, replies
from tests.server.sim_server import Server, one_server

SYNCS = ("sync_full", "sync_partial_ok", "sync_partial_err")
GETACK_BYTES, SELECT_BYTES, SET_BYTES = 37, 23, 27


@pytest.fixture
def master():
    with one_server(repl_ping_replica_period=3600) as running:
        yield running


@pytest.fixture
def replica(master):
    return master.add_replica()


def offset(server):
    return int(server.info("master_repl_offset"))


def address(server):
    return f"{server.handle.host} {server.handle.port}"


def test_every_wait_asks_for_acknowledgments(master, replica):
    master("SET k 0")
    for value in (1, 2, 3):
        before, began = offset(master), master.world.now
        master.admin.connection.send_packed_command([b"SET k %d\r\nWAIT 1 0\r\n" % value])
        assert [master.admin.read(), master.admin.read()] == ["OK", 1]
        assert offset(master) - before == SET_BYTES + GETACK_BYTES
        assert master.world.now - began < 0.1


def test_wait_asks_only_after_a_pause_has_ended(master, replica):
    replies(master, "SET k 0", "CLIENT PAUSE 500 WRITE")
    before = offset(master)
    assert (master("WAIT 2 100"), offset(master)) == (0, before)
    master.run_for(1)
    assert offset(master) == before + GETACK_BYTES


def test_offsets_agree_and_select_is_sent_only_on_a_change(master, replica):
    start = offset(master)
    replies(master, "SET a 1", "SET b 1", "GET a", "DEL none", "SELECT 1", "SET a 2")
    master.run_for(1.1)
    end = start + 2 * SELECT_BYTES + 3 * SET_BYTES
    assert master("ROLE") == ["master", end, [[*address(replica).split(), str(end)]]]
    assert replica("ROLE") == ["slave", master.handle.host, master.handle.port, "connected", end]
    assert numbers(replica, "slave_repl_offset", "slave_read_repl_offset") == [end, end]
    for server in (master, replica):
        held = numbers(server, "repl_backlog_first_byte_offset", "repl_backlog_histlen")
        assert held == [start + 1, end - start]


def test_every_reconnection_resumes_in_the_same_database(master, replica):
    master("SELECT 3")
    for count in (1, 2, 3):
        replies(master, "INCR n", "CLIENT KILL TYPE replica", "INCR n")
        master.run_for(1.1)
        assert numbers(master, *SYNCS) == [1, count, 0]
    assert replies(replica, "SELECT 3", "GET n") == ["OK", "6"]
    master("CONFIG RESETSTAT")
    assert numbers(master, *SYNCS, "total_net_repl_output_bytes") == [0, 0, 0, 0]


@pytest.mark.parametrize(
    ("edge", "step", "answer"),
    [
        ("first", -1, "FULLRESYNC"),
        ("first", 0, "CONTINUE"),
        ("next", 0, "CONTINUE"),
        ("next", 1, "FULLRESYNC"),
    ],
)
def test_psync_continues_from_the_first_byte_to_the_next(master, replica, edge, step, answer):
    replies(master, f"SET k {'x' * 40_000}", "WAIT 1 0", "CONFIG SET repl-backlog-size 16384")
    edges = {
        "first": int(master.info("repl_backlog_first_byte_offset")),
        "next": offset(master) + 1,
    }
    assert edges["next"] - edges["first"] == 16384  # Redis itself trims only whole blocks
    reply = master.connect()(f"PSYNC {master.info('master_replid')} {edges[edge] + step}")
    assert (reply.split()[0], numbers(master, "sync_partial_err")) == (answer, [abs(step)])


@pytest.mark.parametrize(("diverged", "syncs"), [(False, [0, 1, 0]), (True, [1, 0, 1])])
def test_old_master_resumes_only_without_writes_of_its_own(master, replica, diverged, syncs):
    replies(master, "SET k 1", "WAIT 1 0")
    master.run_for(0.1)
    replies(replica, "REPLICAOF NO ONE", "SET k 2", f"SET pad {'x' * 200}")
    assert numbers(replica, "second_repl_offset") == [offset(master) + 1]
    replies(master, *["SET lost 1"] * diverged, f"REPLICAOF {address(replica)}")
    master.until("master_link_status", "up")
    master.run_for(1.1)
    assert (numbers(replica, *SYNCS), master("MGET k lost")) == (syncs, ["2", None])
    assert master.info("master_replid") == replica.info("master_replid")


def test_roles_can_be_swapped_back_and_forth(master, replica):
    for count, (old, new) in enumerate(
        [(master, replica), (replica, master), (master, replica)], 1
    ):
        assert replies(old, f"SELECT {count}", "INCR n", "FAILOVER") == ["OK", 1, "OK"]
        old.until("role", "slave")
        old.until("master_link_status", "up")
        assert replies(new, f"SELECT {count}", "GET n") == ["OK", "1"]
        assert (new.info("role"), old.info("master_failover_state")) == ("master", "no-failover")
    assert (numbers(master, *SYNCS), numbers(replica, *SYNCS)) == ([1, 1, 0], [0, 2, 0])


def test_repeated_replicaof_keeps_the_link(master, replica):
    assert replica(f"REPLICAOF {address(master)}") == "OK Already connected to specified master"
    before = master.info("master_replid")
    assert (master("REPLICAOF NO ONE"), master.info("master_replid")) == ("OK", before)


def test_restarted_replica_resumes_from_its_rdb_file(master, replica):
    replies(master, "SELECT 2", "INCR n", "WAIT 1 0")
    replica("SAVE")
    master.world.kill("replica")
    master("INCR n")
    master.world.restart("replica")
    master.run_for(1.1)
    assert numbers(master, *SYNCS) == [1, 1, 0]
    assert replies(replica.connect(), "SELECT 2", "GET n") == ["OK", "2"]


def test_sub_replica_gets_the_masters_stream_and_not_the_middles_writes(master, replica):
    replies(master, "SELECT 2", "INCR n")
    last = replica.add_replica("last")
    replies(replica, "CONFIG SET replica-read-only no", "SELECT 2", "SET local 1")
    replies(master, "MULTI", "INCR n", "INCR n", "EXEC")
    master.run_for(0.1)
    assert replies(last, "SELECT 2", "MGET n local") == ["OK", ["3", None]]
    assert offset(last) == offset(replica) == offset(master)


@pytest.mark.parametrize(("diskless", "snapshots"), [("no", 1), ("yes", 2)])
def test_late_replica_shares_only_a_snapshot_on_disk(master, diskless, snapshots):
    replies(
        master,
        f"CONFIG SET repl-diskless-sync {diskless} rdb-key-save-delay 1000000",
        "MSET n 0 a 0",
    )
    first = Server(master.world, "first", replicaof=address(master))
    master.until("rdb_bgsave_in_progress", "1")
    master("INCR n")
    second = Server(master.world, "second", replicaof=address(master))
    master.until("connected_slaves", "2")
    assert replies(master, "INCR n", "WAIT 1 100") == [2, 0]
    assert master("WAIT 2 10000") == 2
    assert [first("GET n"), second("GET n")] == ["2", "2"]
    assert len(logged(master, "Starting BGSAVE for SYNC")) == snapshots


@pytest.mark.parametrize(("enough", "earliest", "latest"), [(0, 5, 6.2), (2, 2, 3.2)])
def test_diskless_sync_waits_from_the_first_replica_or_for_enough(master, enough, earliest, latest):
    master(f"CONFIG SET repl-diskless-sync-delay 5 repl-diskless-sync-max-replicas {enough}")
    began = master.world.now
    for name in ("first", "second"):
        Server(master.world, name, replicaof=address(master))
        master.run_for(2)
    master.run_for(4)
    (line,) = logged(master, "Starting BGSAVE for SYNC")
    assert earliest <= line.time - began <= latest


@pytest.mark.parametrize("mode", ["disabled", "on-empty-db", "swapdb"])
def test_full_sync_replaces_the_data_and_the_aof(master, mode):
    replies(master, "SET new 1")
    other = Server(master.world, "other", repl_diskless_load=mode, appendonly="yes")
    replies(other, "SET old 1", f"REPLICAOF {address(master)}")
    other.until("master_link_status", "up")
    other.until("aof_rewrites", "1")
    other.until("aof_rewrite_in_progress", "0")
    assert replies(other, "KEYS *", "DEBUG LOADAOF", "KEYS *") == [["new"], "OK", ["new"]]


def test_flushall_restarts_a_full_sync(master):
    replies(master, "CONFIG SET rdb-key-save-delay 1000000", "MSET a 1 b 1")
    replica = Server(master.world, "replica", replicaof=address(master))
    master.until("rdb_bgsave_in_progress", "1")
    master("FLUSHALL")
    replica.until("master_link_status", "up")
    assert (numbers(master, "sync_full"), replica("DBSIZE")) == ([2], 0)


def test_stale_replica_answers_only_when_allowed(master, replica):
    assert "read only replica" in replica("SET k 1")
    assert replica("WAIT 0 0").startswith("WAIT cannot be used with replica")
    master.world.kill("master")
    replica.until("master_link_status", "down")
    assert replies(replica, "GET k", "CONFIG SET replica-serve-stale-data no") == [None, "OK"]
    assert "Link with MASTER is down" in replica("GET k")
    assert replica("ROLE")[-1] == -1
    assert replies(replica, "REPLICAOF NO ONE", "SET k 1") == ["OK", "OK"]


def test_replica_evicts_only_when_told_to_and_follows_the_masters_evictions(master, replica):
    replica("CONFIG SET maxmemory 1 maxmemory-policy allkeys-random")
    replies(master, "MSET a 1 b 1", "SET c 1 EX 100", "WAIT 1 0")
    assert replica("DBSIZE") == 3
    replies(master, "CONFIG SET maxmemory 1 maxmemory-policy volatile-ttl", "PING")
    master.run_for(0.1)
    assert (replica("DBSIZE"), numbers(replica, "evicted_keys")) == (2, [0])
    assert replies(replica, "CONFIG SET replica-ignore-maxmemory no", "DBSIZE") == ["OK", 0]


def test_paused_replica_applies_the_stream_afterward(master, replica):
    replica("CLIENT PAUSE 1000 WRITE")
    replies(master, "INCR n", "INCR n")
    master.run_for(0.5)
    assert (replica("GET n"), numbers(replica, "slave_read_repl_offset")) == (
        None,
        [offset(master)],
    )
    master.run_for(1)
    assert (replica("GET n"), offset(replica)) == ("2", offset(master))


def test_writable_replica_expires_its_own_keys(master, replica):
    replies(replica, "CONFIG SET replica-read-only no", "SET own 1 PX 500")
    assert numbers(replica, "slave_expires_tracked_keys") == [1]
    master.run_for(1)
    assert (replica("DBSIZE"), numbers(replica, "slave_expires_tracked_keys")) == (0, [0])


def test_replica_announces_its_address_and_authenticates(master):
    master("CONFIG SET requirepass secret")
    master.add_replica(
        masterauth="secret", replica_announce_ip="192.0.2.1", replica_announce_port=99
    )
    assert master.info("slave0").startswith("ip=192.0.2.1,port=99,state=online,")


def test_older_acknowledgment_does_not_lower_the_offset(master, replica):
    raw = master.connect()
    assert raw(f"PSYNC {master.info('master_replid')} {offset(master) + 1}") == "CONTINUE"
    for number in (50, 20):
        raw.send(f"REPLCONF ACK {number}")
    master.run_for(2.5)
    assert master.info("slave1").endswith("offset=50,lag=2")
    assert numbers(master, "connected_slaves", "connected_clients") == [2, 1]
