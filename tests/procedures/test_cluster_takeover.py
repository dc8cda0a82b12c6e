"""A takeover refuses an empty replica, and a node that returns after one is copied first."""

import re
from contextlib import contextmanager

import pytest

from tests.procedures.cluster import TAG, operated, send, wait, wait_for_replication
from tests.procedures.cluster_events import QUICK
from tests.procedures.cluster_shell import TIMEOUT
from tests.versions.advice import on_every_server

pytestmark = pytest.mark.end_to_end

TITLE = "Lost quorum"
OLD = {f"{TAG}old:{number}": "old" for number in range(60)}
NEW = {f"{TAG}new:{number}": "new" for number in range(30)}
RELEASED_TAKEOVER = """
take_over "$REPLICA" && wait_until all_see_as master "$REPLICA" &&
  shards_have_nodes && wait_until all_have_state_ok && try_writes
"""
REFUSAL = "test_a_replica_that_never_synced_is_refused"


@contextmanager
def two_shards(world):
    """Yield redis-1 with `OLD`, and redis-2, which can't elect a replica alone."""
    with operated(world, 0, masters=2, config=QUICK) as (lab, operator):
        lab.client("redis-1").mset(OLD)
        yield lab, operator


def add_replica(operator):
    node = operator.lab.start_node()
    operator.follow("Add a node", NEW_NODE=node, MASTER="redis-1")
    wait_for_replication_of(operator.lab, node)


def wait_for_replication_of(lab, replica):
    wait(lab, lambda _: lab.client(replica).dbsize() == lab.client("redis-1").dbsize())


def stop_replication(lab, replica):
    """Break a replica's link, and leave the cluster bus alone."""
    send(lab, replica, "CONFIG SET masterauth wrong")
    send(lab, replica, "CLIENT KILL TYPE master")


def in_cluster(operator, keys):
    with operator.lab.client(first="redis-2", socket_timeout=TIMEOUT) as client:
        return {key for key, value in keys.items() if client.get(key) == value.encode()}


def in_copies(operator, output, keys):
    """Return the keys that the commands printed for reading copies find, with their values."""
    found = set()
    for command in re.findall(r"To read them: (.*)", output):
        values = operator.run(f"{command} MGET {' '.join(keys)}").splitlines()
        found |= {key for key, value in zip(keys, values, strict=True) if value == keys[key]}
    return found


def check_that_an_empty_replica_is_refused(world):
    with two_shards(world) as (lab, operator):
        send(lab, "redis-1", "CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 3600")
        operator.follow("Add a node", 1, NEW_NODE=lab.start_node())
        operator.run('wait_until sees_as master "$MASTER" "$NEW_NODE"', MASTER="redis-1")
        send(lab, "redis-3", "CLUSTER REPLICATE <redis-1>")
        operator.run("wait_until all_see_as slave $NEW_NODE")
        operator.crash("redis-1")
        output = operator.refuses("Check the deployment")
        assert f'1 of 2 masters are down, so no replica can be elected. See "{TITLE}"' in output

        output = operator.refuses(TITLE, 4, REPLICA="redis-3")
        assert re.search(r"has 0 keys, at offset \d+\nStopped: .* never fin", output)
        assert lab.client("redis-3").info()["role"] == "slave"
        operator.run('rejoin_node "$DEAD_NODE" && wait_until try_writes', DEAD_NODE="redis-1")
        assert in_cluster(operator, OLD) == set(OLD)


def test_a_replica_that_never_synced_is_refused():
    check_that_an_empty_replica_is_refused("sim")


@pytest.mark.redis
@pytest.mark.exhaustive(repeats=REFUSAL)
@on_every_server()
def test_an_empty_replica_costs_no_write():
    check_that_an_empty_replica_is_refused("redis")


@pytest.mark.redis
@pytest.mark.exhaustive(repeats=REFUSAL)
@on_every_server()
@pytest.mark.parametrize("has_better_replica", [False, True])
def test_the_takeover_of_release_1_1_still_copies_the_writes_that_it_misses(has_better_replica):
    with two_shards("redis") as (lab, operator):
        add_replica(operator)
        if has_better_replica:
            add_replica(operator)
        stop_replication(lab, "redis-3")
        lab.client("redis-1").mset(NEW)
        if has_better_replica:
            wait_for_replication_of(lab, "redis-4")
        operator.crash("redis-1")

        output = operator.run(RELEASED_TAKEOVER, REPLICA="redis-3")
        assert "withdrawn" in output
        assert re.search(rf"{operator.address('redis-3')} has \d+ keys, at .* offset \d+", output)
        if not has_better_replica:  # With one, the old master never returns.
            output += operator.follow("A crash", 2, DEAD_NODE="redis-1")
        assert in_cluster(operator, OLD | NEW) == set(OLD)
        assert in_copies(operator, output, NEW) == set(NEW)


@pytest.mark.redis
@pytest.mark.exhaustive(repeats=REFUSAL)
@on_every_server()
def test_a_survivor_is_copied_before_a_node_with_a_newer_epoch_overrules_it():
    with operated("redis", 0, masters=1, replicas=1, config=QUICK) as (lab, operator):
        lab.client("redis-1").mset(OLD)
        wait_for_replication(lab, "redis-1")
        operator.crash("redis-1")
        operator.take_over("redis-2")
        operator.wait_after_takeovers()
        operator.crash("redis-2")
        operator.start("redis-1")  # which has missed the takeover
        operator.run("wait_until try_writes", SEED_NODE="redis-1")
        lab.client("redis-1").mset(NEW)

        output = operator.run('rejoin_node "$DEAD_NODE"', DEAD_NODE="redis-2")
        operator.run("wait_until is_ready_replica $SEED_NODE")
        assert in_cluster(operator, NEW) == set()
        assert in_copies(operator, output, NEW) == set(NEW)


def test_the_other_shards_serve_while_one_has_no_node_left():
    with operated("sim", 0, replicas=1) as (lab, operator):
        lab.client("redis-1").mset(OLD)
        wait_for_replication(lab, "redis-1")
        for node in ("redis-1", "redis-3", "redis-6"):
            operator.crash(node)
        listed = operator.follow(TITLE, 3)
        assert re.search(rf"Its replicas:\n  {operator.address('redis-4')} has \d+ keys", listed)
        assert f"{operator.address('redis-3')} is down\n  Its shard has no node left." in listed
        operator.run(RELEASED_TAKEOVER.partition(" &&\n")[0], REPLICA="redis-4")
        lost = f'the shard of {operator.address("redis-3")} has no node left. See "{TITLE}"'
        assert "a shard has no node left" in operator.refuses(TITLE, 5)
        assert lost in operator.refuses("Check the deployment")
        wait(lab, lambda _: "CLUSTERDOWN" in lab.cli(f"GET {TAG}old:0", "redis-4"))
        operator.follow(TITLE, 6)
        operator.run("wait_until all_have_state_ok")
        assert lab.client("redis-4").exists(*OLD) == len(OLD)


def test_a_master_starts_before_its_failover_only_if_its_replica_is_dead_too():
    with operated("sim", 0, masters=2, replicas=1) as (lab, operator):
        lab.client("redis-1").mset(OLD)
        operator.stop("redis-1")
        assert "no replica has replaced" in operator.refuses("A crash", 2, DEAD_NODE="redis-1")
        operator.crash("redis-3")
        operator.follow("A crash", 2, DEAD_NODE="redis-1")
        operator.follow("A crash", 2, DEAD_NODE="redis-3")
        assert in_cluster(operator, OLD) == set(OLD)
