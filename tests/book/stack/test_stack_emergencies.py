"""A shard comes back after most of its hosts have died, also with the blocks of release 1.1."""

import re
import shutil
import time

import pytest

from tests.book.stack.deployment import (
    NEEDS_PROGRAMS,
    PASSWORD,
    PROXY_HOSTS,
)
from tests.book.stack.runbooks import (
    copied_keys,
    operated_stack,
    printed_variables,
)
from tests.book.stack.test_runbooks import ANY_REPLICA, FORCE_FAILOVER, MASTER, REPLICAS, SHARD
from tests.versions.advice import on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS, pytest.mark.timeout(600)]

RELEASED_BLOCKS = "test_the_released_blocks_still_force_a_failover_and_warn"
REFUSALS = (
    "tests/book/stack/test_runbooks.py::TestSecondFault::test_steps_that_would_do_harm_are_refused"
)
MOVE = 'move-shard.sh "$SHARD" "$IP" "$PORT"'
COPY, START_SENTINEL, REJOIN = "stack_copy_server", "systemctl start redis-sentinel", "stack_rejoin"


@pytest.fixture
def operator():
    with operated_stack(slow=False) as started:
        yield started


def wait_for_the_end_of_the_failover(stack):
    """Until then, the Sentinel would reconfigure a returning replica at once."""
    log = stack.root(33) / "var/log/redis/redis-sentinel.log"
    until(lambda: "+switch-master" in log.read_text(), "the failover did not end")


def wait_until_the_replicas_are_too_old(stack):
    """Sentinel tolerates ten times down-after-milliseconds."""

    def link_down_s(host):
        return stack.ask(host, "INFO").get("master_link_down_since_seconds", 0)

    until(lambda: min(map(link_down_s, REPLICAS)) > 60 or time.sleep(1), seconds=90)


def move_proxies(operator, printed):
    operator.step(MOVE, *PROXY_HOSTS, **printed_variables(printed))
    operator.expect_writes()


def test_the_released_blocks_still_force_a_failover_and_warn(operator):
    stack = operator.stack
    crashed = operator.crash(31, 32, MASTER)
    operator.step(COPY, *REPLICAS, CLIENTS_PASSWORD=PASSWORD)
    printed = operator.retry(FORCE_FAILOVER, SHARD=SHARD).output
    assert printed.count("WARNING: force-failover was withdrawn") == 1
    move_proxies(operator, printed)
    operator.step(START_SENTINEL, 31, 32)
    copied = operator.step(REJOIN, MASTER).output
    operator.finish()
    assert copied_keys(stack, MASTER, copied) >= set(operator.lost)
    assert operator.master(SHARD) in REPLICAS
    assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())


@pytest.mark.exhaustive(repeats=RELEASED_BLOCKS)
def test_two_racks_that_return_at_once_after_the_proxies_moved_lose_nothing(operator):
    crashed = operator.crash(31, 32, 24, MASTER)
    printed = operator.retry(FORCE_FAILOVER, status=1, SHARD=SHARD).output
    assert "NOREPLICAS" in printed
    operator.step(MOVE, *PROXY_HOSTS, **printed_variables(printed))
    wait_for_the_end_of_the_failover(operator.stack)
    operator.stack.start(MASTER, 24, 31, 32)
    operator.finish()
    assert all(at < crashed + 1 for at in operator.lost.values())


@pytest.mark.exhaustive(repeats=REFUSALS)
@on_every_server(in_ci=[])
@pytest.mark.parametrize("dead", [(), (MASTER,)], ids=["kept", "promoted"])
def test_sentinels_that_know_a_later_failover_do_not_overrule_the_survivor(operator, dead):
    stack = operator.stack
    crashed = operator.crash(31, 32, *dead)
    # They return with the state of a failover to 27 that the survivor has missed.
    for host in (31, 32):
        file = stack.path(host, "sentinel.conf")
        text = re.sub(rf"(config-epoch {SHARD}|current-epoch) \d+", r"\1 5", file.read_text())
        old, new = ("{} {}".format(*stack.address(server)) for server in (MASTER, 27))
        text = text.replace(f"known-replica {SHARD} {new}", f"known-replica {SHARD} {old}")
        file.write_text(text.replace(f"monitor {SHARD} {old}", f"monitor {SHARD} {new}"))
    stack.ask(27, "CONFIG", "SET", "replica-priority", 200)
    with stack.client(33) as sentinel:
        until(lambda: 200 in [x["slave-priority"] for x in sentinel.sentinel_slaves(SHARD)])
    skipped = [] if dead else ["SENTINEL FAILOVER"]
    move_proxies(operator, operator.retry(FORCE_FAILOVER, SHARD=SHARD, may_skip=skipped).output)
    stack.start(31, 32)
    copies = [copied_keys(stack, host, operator.step(REJOIN, host).output) for host in dead]
    operator.finish()
    assert operator.master(SHARD) == (24 if dead else MASTER)
    assert set(operator.lost) <= set().union(*copies)
    assert all(at < crashed + 1 for at in operator.lost.values())


@pytest.mark.exhaustive(repeats=REFUSALS)
@on_every_server(in_ci=[])
def test_a_replica_that_never_finished_a_sync_is_not_promoted(operator):
    stack = operator.stack
    operator.crash(31, 32, 24, 27, MASTER)
    shutil.rmtree(stack.root(24) / "var/lib/redis/appendonlydir")
    stack.start(24)
    refused = operator.run(FORCE_FAILOVER, SHARD=SHARD)
    assert f":{stack.ports[24]} has 0 keys, and offset" in refused.output
    assert "never finished a sync" in refused.output
    assert stack.is_replica(24)
    stack.start(MASTER, 27, 31, 32)
    operator.settle()


def test_a_last_sentinel_that_has_restarted_needs_any_replica(operator):
    stack = operator.stack
    crashed = operator.crash(31, 32, 33, MASTER)
    wait_until_the_replicas_are_too_old(stack)
    stack.start(33)
    with stack.client(33) as sentinel:
        until(lambda: sentinel.sentinel_master(SHARD)["is_sdown"])
    assert "NOGOODSLAVE" in operator.run(FORCE_FAILOVER, SHARD=SHARD).output
    result = operator.step(ANY_REPLICA, SHARD=SHARD)
    assert f"{SHARD} 86400000" not in stack.path(33, "sentinel.conf").read_text()
    move_proxies(operator, result.output)
    stack.start(MASTER, 31, 32)
    operator.finish()
    assert all(at < crashed + 1 for at in operator.lost.values())


@pytest.mark.exhaustive(repeats=RELEASED_BLOCKS)
def test_a_majority_that_has_restarted_needs_any_replica(operator):
    stack = operator.stack
    crashed = operator.crash(31, 32, 33, MASTER)
    wait_until_the_replicas_are_too_old(stack)
    stack.start(32, 33)
    logs = [stack.root(host) / "var/log/redis/redis-sentinel.log" for host in (32, 33)]
    until(lambda: any("abort-no-good-slave" in log.read_text() for log in logs), seconds=90)
    assert "fails over by itself" in operator.run(FORCE_FAILOVER, SHARD=SHARD).output
    move_proxies(operator, operator.retry(ANY_REPLICA, SHARD=SHARD).output)
    stack.start(31, MASTER)
    operator.finish()
    assert operator.master(SHARD) in REPLICAS
    assert all(at < crashed + 1 for at in operator.lost.values())


@pytest.mark.parametrize("first", [MASTER, 24], ids=["last-master", "last-replica"])
def test_a_shard_that_dies_during_maintenance_survives_if_the_stale_server_starts_last(
    operator, first
):
    stack = operator.stack
    stack.kill(27)
    operator.expect_writes()
    crashed = operator.crash(MASTER, 24)
    with stack.client(33) as sentinel:
        until(lambda: sentinel.sentinel_master(SHARD)["is_sdown"])
    stack.start(first)
    listed = f"is the master of {SHARD}"
    until(lambda: listed in operator.status().output or time.sleep(4), seconds=180)
    stack.start(*{27, 24, MASTER} - {first})
    operator.finish()
    assert operator.master(SHARD) == first
    assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())
