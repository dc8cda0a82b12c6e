"""Replication's timeouts and state changes, with a master and a replica in virtual time."""

import pytest

from tests.server.sim_server import one_server


@pytest.fixture
def master():
    with one_server() as running:
        yield running


@pytest.fixture
def replica(master):
    return master.add_replica()


def sync_counts(master):
    return [int(master.info(f"sync_{kind}")) for kind in ("full", "partial_ok")]


def test_timeout_of_a_satisfied_wait_does_not_end_the_next(master, replica):
    master("SET k 1")
    began = master.world.now
    assert master("WAIT 1 1000") == 1
    assert master.world.now - began < 0.3  # the master asks, and doesn't wait for the next ACK
    master.admin.send("WAIT 2 0")
    master.run_for(1.5)
    assert not master.admin.has_reply()


def test_wait_counts_only_replicas_with_the_callers_writes(master, replica):
    earlier = master.connect()
    earlier("SET k 1")
    assert earlier("WAIT 1 0") == 1
    master.world.pause("replica")
    master("SET k 2")
    assert (master("WAIT 1 200"), earlier("WAIT 1 200")) == (0, 1)
    assert [master(line) for line in ("MULTI", "WAIT 1 0", "EXEC")][-1] == [0]


@pytest.mark.parametrize("line", ["WAIT 2 0", "BLPOP q 0"])
def test_becoming_a_replica_unblocks_clients(master, replica, line):
    caller = master.connect()
    caller.send(line)
    master.until("blocked_clients", "1")
    replica("REPLICAOF NO ONE")
    master(f"REPLICAOF {replica.handle.host} {replica.handle.port}")
    assert caller.read().startswith("UNBLOCKED force unblock")


def test_lagging_replica_stops_writes_until_it_acknowledges(master, replica):
    master("CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 3")
    master.world.pause("replica")
    master.run_for(1.5)
    assert master("SET k 1") == "OK"
    master.run_for(4)
    assert (master("SET k 2"), master("GET k")) == (
        "NOREPLICAS Not enough good replicas to write.",
        "1",
    )
    master.world.resume("replica")
    master.until("min_slaves_good_slaves", "1", seconds=2.5)
    assert master("SET k 3") == "OK"


def test_lost_replica_stops_writes_at_once(master, replica):
    master("CONFIG SET min-replicas-to-write 1")
    master.world.pause("replica")
    master("CLIENT KILL TYPE replica")
    assert master("SET k 1").startswith("NOREPLICAS")


def test_master_drops_a_silent_replica_after_repl_timeout(master, replica):
    master("CONFIG SET repl-timeout 4")
    master.world.pause("replica")
    master.run_for(2.5)
    assert master.info("connected_slaves") == "1"
    master.until("connected_slaves", "0", seconds=4)


def test_replica_reports_how_long_its_link_has_been_down(master, replica):
    master.world.kill("master")
    replica.run_for(3.5)
    assert replica.info("master_last_io_seconds_ago") == "-1"
    assert replica.info("master_link_down_since_seconds") in {"3", "4"}


def test_pings_keep_an_idle_link_up(master, replica):
    master("CONFIG SET repl-ping-replica-period 2 repl-timeout 3")
    replica("CONFIG SET repl-timeout 3")
    before = int(master.info("master_repl_offset"))
    master.run_for(8)
    assert int(master.info("master_repl_offset")) - before == 4 * len("*1\r\n$4\r\nPING\r\n")
    assert sync_counts(master) == [1, 0]


@pytest.mark.parametrize(("ttl", "is_kept"), [(3, False), (0, True)])
def test_backlog_expires_after_the_last_replica_has_left(master, replica, ttl, is_kept):
    master(f"CONFIG SET repl-backlog-ttl {ttl}")
    master.run_for(3)
    old_id = master.info("master_replid")
    master.world.kill("replica")
    master.run_for(2)
    assert master.info("repl_backlog_active") == "1"
    master.run_for(4)
    assert master.info("repl_backlog_active") == str(int(is_kept))
    assert (master.info("master_replid") == old_id) == is_kept


@pytest.mark.parametrize(("size", "counts"), [(10_000, [1, 1]), (100_000, [2, 0])])
def test_resync_is_partial_while_the_backlog_has_the_gap(master, replica, size, counts):
    master("CONFIG SET repl-backlog-size 16384")
    master.world.pause("replica")
    master("CLIENT KILL TYPE replica")
    for _ in range(10):
        master(f"APPEND k {'x' * (size // 10)}")
    master.world.resume("replica")
    assert master("WAIT 1 5000") == 1
    assert (sync_counts(master), replica("STRLEN k")) == (counts, size)
    master("CONFIG RESETSTAT")
    assert sync_counts(master) == [0, 0]


def test_replica_hides_expired_keys_and_deletes_them_once_promoted(master, replica):
    master("DEBUG SET-ACTIVE-EXPIRE 0")
    master("SET k 1 PX 200")
    master.run_for(1)
    assert (replica("GET k"), replica("DBSIZE")) == (None, 1)
    replica("REPLICAOF NO ONE")
    replica.until("expired_keys", "1", seconds=1)
    assert replica.info("master_replid2") == master.info("master_replid")


def test_failover_swaps_the_roles_without_a_full_sync(master, replica):
    master("SET k 1")
    assert master("FAILOVER") == "OK"
    master.until("master_failover_state", "no-failover")
    assert (master.info("role"), replica.info("role")) == ("slave", "master")
    assert sync_counts(replica) == [0, 1]
    assert "read only replica" in master("SET k 2")


@pytest.mark.parametrize("aborts", [False, True])
def test_unfinished_failover_releases_the_paused_writes(master, replica, aborts):
    writer = master.connect()
    master.world.pause("replica")
    master("SET k 1")
    master("FAILOVER" if aborts else "FAILOVER TIMEOUT 2000")
    writer.send("SET k 2")
    master.run_for(1.5)
    assert (writer.has_reply(), master("FAILOVER")) == (False, "FAILOVER already in progress.")
    if aborts:
        master("FAILOVER ABORT")
    master.run_for(2)
    assert writer.has_reply()
    assert (writer.read(), master("FAILOVER ABORT")) == ("OK", "No failover in progress.")


def test_forced_failover_switches_at_its_timeout_and_can_be_aborted(master, replica):
    _, _, [[host, port, _]] = master("ROLE")
    master.world.pause("replica")
    master("SET k 1")
    master(f"FAILOVER TO {host} {port} FORCE TIMEOUT 1000")
    master.run_for(0.5)
    assert master.info("master_failover_state") == "waiting-for-sync"
    master.until("master_failover_state", "failover-in-progress", seconds=2)
    master("FAILOVER ABORT")
    assert (master.info("role"), master("SET k 2")) == ("master", "OK")


def test_shutdown_waits_for_a_lagging_replica_until_its_timeout(master, replica):
    master("CONFIG SET shutdown-timeout 3")
    master.world.pause("replica")
    master("SET k 1")
    master.admin.send("SHUTDOWN")
    master.run_for(1.5)
    assert master.world.state("master") == "running"
    master.run_for(2.5)
    assert master.world.state("master") == "stopped"


def test_aborted_shutdown_releases_the_paused_writes(master, replica):
    caller, writer = master.connect(), master.connect()
    master("CONFIG SET shutdown-timeout 2")
    master.world.pause("replica")
    master("SET k 1")
    caller.send("SHUTDOWN")
    master.until("blocked_clients", "1")
    writer.send("SET k 2")
    master.run_for(0.3)
    assert (writer.has_reply(), master("SHUTDOWN ABORT")) == (False, "OK")
    assert (caller.read(), writer.read()) == ("Errors trying to SHUTDOWN. Check logs.", "OK")
    master.run_for(3)
    assert master("SHUTDOWN ABORT") == "No shutdown in progress."
