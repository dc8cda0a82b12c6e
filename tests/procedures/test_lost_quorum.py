"""Drills of "Lost quorum" in which hosts that were believed dead return, or never were dead.

Afterward, every write of the survivor and of each returning host is in the deployment, or in a copy
whose path was printed. CI runs one more drill, the script in `lost_quorum.py`.
"""

import re
import shutil

import pytest

from tests.procedures.cluster import WAS_ELECTED
from tests.procedures.harness import EXISTING_KEYS
from tests.procedures.lost_quorum import (
    MISSED,
    NEW,
    SentinelDrill,
    deployed_cluster,
    keys_named,
    miss_a_failover,
    write,
)
from tests.procedures.sentinel_hosts import deployed
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import TIMEOUT_SCALE

pytestmark = [
    pytest.mark.integration,
    pytest.mark.timeout(900 * TIMEOUT_SCALE),
    pytest.mark.exhaustive(
        repeats="tests/procedures/test_real_servers.py"
        "::test_procedure_loses_nothing_unless_the_book_warns_of_it"
    ),
    pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True),
]

EXISTING = set(EXISTING_KEYS)
SURVIVORS_SHARDS, ALL_SHARDS = ("{b}", "{a}"), ("{b}", "{c}", "{a}")
"""Hash tags of the first and the third shard, and of all three."""


@pytest.fixture
def sentinel(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        yield SentinelDrill(operator)


@pytest.fixture
def cluster(advice_server, tmp_path):
    with deployed_cluster(advice_server, tmp_path) as drill:
        yield drill


def lose_the_master_and_a_replica(operator):
    master, replica, survivor = operator.hosts
    operator.power_off(master)
    operator.power_off(replica)
    return master, replica, survivor


def lose_data(host):
    shutil.rmtree(host.home.parent / "lib/redis/6379/appendonlydir")
    (host.home.parent / "lib/redis/6379/dump.rdb").unlink(missing_ok=True)


def wait_until_empty(operator, host):
    operator.step(host, "is_empty() { count_keys $ME:6379 | grep -x 0; }; wait_until is_empty")


def test_an_empty_master_that_boots_before_the_fence_costs_no_key(sentinel):
    operator = sentinel.operator
    master, replica, survivor = lose_the_master_and_a_replica(operator)
    lose_data(master)
    sentinel.copy(survivor)
    operator.boot(master)
    wait_until_empty(operator, survivor)
    sentinel.fence(survivor, master, replica)
    sentinel.promote(survivor)
    sentinel.step(survivor, f"put_back {sentinel.copies[0][1]} $ME:6379")
    operator.boot(replica)
    sentinel.rebuild_both(survivor, replica, master)
    sentinel.assert_healthy(survivor, EXISTING | NEW)


def test_only_a_host_that_has_its_files_is_started_instead(sentinel):
    operator = sentinel.operator
    master, replica, survivor = lose_the_master_and_a_replica(operator)
    lose_data(master)
    sentinel.copy(survivor)
    sentinel.fence(survivor, master, replica)
    count = "wait_until is_loaded $ME:6379 2> /dev/null; cli $ME:6379 DBSIZE"
    operator.boot(master)
    assert sentinel.step(master, count) == "0\n"
    operator.power_off(master)
    operator.boot(replica)
    assert int(sentinel.step(replica, count)) >= len(EXISTING)
    sentinel.let_in(replica, survivor)
    sentinel.step(survivor, operator.section("A crash")[0])
    sentinel.let_in(master, survivor)
    operator.boot(master)
    sentinel.step(master, operator.section("A crash")[1])
    sentinel.assert_healthy(operator.roles()[0], EXISTING)


def test_an_empty_master_and_its_replica_boot_and_one_host_stays_away(sentinel):
    operator = sentinel.operator
    master, replica, survivor = lose_the_master_and_a_replica(operator)
    lose_data(master)
    sentinel.copy(survivor)
    sentinel.fence(survivor, master, replica)
    sentinel.promote(survivor)
    operator.power_off(survivor)  # The fence and the promotion outlast a reboot.
    for host in operator.hosts:
        operator.boot(host)
    wait_until_empty(operator, replica)
    sentinel.rebuild(replica, [survivor], [master])
    live = {
        name: f"{replica.address}:{port} {survivor.address}:{port}"
        for name, port in (("SERVERS", 6379), ("SENTINELS", 26379))
    }
    for host in (replica, survivor):
        output = sentinel.step(host, "wait_until check_sentinel", **live)
        assert f"WARNING: this host fences {master.address}." in output
        assert operator.keys(host) == EXISTING | NEW
    assert f"WARNING: this host fences {master.address}." in operator.run(survivor, "triage")[1]


def test_big_values_cause_no_failover_and_a_later_failover_works(sentinel):
    operator = sentinel.operator
    big = {f"big:{number}" for number in range(400)}
    store = "head -c 1000000 /dev/urandom | cli $ME:6379 -e -x SET big:$n"
    operator.step(operator.hosts[0], f"for n in {{0..399}}; do {store} || exit; done")
    operator.wait_until_healthy()
    survivor, first, second = miss_a_failover(operator)
    sentinel.copy(survivor)
    sentinel.fence(survivor, first, second)
    for host in (first, second):
        operator.boot(host)
    sentinel.promote(survivor)
    sentinel.rebuild_both(survivor, first, second)
    sentinel.assert_healthy(survivor, EXISTING | NEW | big)
    assert sentinel.copied_keys(first) >= MISSED
    operator.power_off(survivor)
    operator.step(first, operator.section("A crash")[0])
    assert operator.keys(operator.roles()[0]) == EXISTING | NEW | big


def test_sentinel_hosts_that_were_only_cut_off_keep_their_writes(sentinel):
    operator = sentinel.operator
    master, replica, survivor = operator.hosts
    survivor.plug(is_connected=False)
    sentinel.copy(survivor)
    sentinel.fence(survivor, master, replica)
    sentinel.promote(survivor)
    survivor.plug(is_connected=True)
    sentinel.step(master, "sleep 1")  # because the times have whole seconds
    write(operator, master, "$ME:6379", MISSED)
    for host in (master, replica):
        sentinel.refuses(host, sentinel.move_block, 'See "Two masters"')
    # The operator keeps the other side.
    sentinel.move_aside(survivor, has_lost=True)
    for host in (master, replica):
        sentinel.step(survivor, sentinel.lift_block, RETURNING=host.address)
    sentinel.step(survivor, sentinel.start_block, MASTER_HOST=master.address)
    sentinel.assert_healthy(master, EXISTING | MISSED)
    assert sentinel.copied_keys(survivor) >= NEW


def promote_a_host_that_is_only_cut_off(cluster):
    """Return the keys that the survivor accepted, and those that the working side did."""
    operator = cluster.operator
    survivor, second, third = operator.hosts
    survivor.plug(is_connected=False)
    cluster.copy(survivor)
    cluster.refuses(survivor, cluster.promote_block, "doesn't fence", REPLICA="10.0.0.1:7002")
    cluster.fence(survivor, second, third)
    assert not cluster.promote(survivor)
    cluster.step(survivor, cluster.blocks[3] + "wait_until all_have_state_ok")
    ours, theirs = keys_named("ours", SURVIVORS_SHARDS), keys_named("theirs", ALL_SHARDS)
    write(operator, survivor, "$ME:7001", ours)
    survivor.plug(is_connected=True)
    cluster.step(second, "wait_until try_writes", SEED_NODE="10.0.0.2:7001")
    write(operator, second, "$ME:7001", theirs)
    for host in (second, third):
        cluster.refuses(host, cluster.move_block, 'See "Two masters"')
    return ours, theirs


def test_a_cluster_host_that_was_only_cut_off_loses_to_the_working_side(cluster):
    ours, theirs = promote_a_host_that_is_only_cut_off(cluster)
    survivor, second, third = cluster.operator.hosts
    cluster.variables["SEED_NODE"] = "10.0.0.2:7001"
    cluster.move_aside(survivor, has_lost=True)
    for host in (second, third):
        cluster.let_in(host, survivor)
    for dead in cluster.step(second, "cluster_members | awk '/10.0.0.1:/ { print $1 }'").split():
        cluster.step(second, cluster.operator.section("A crash")[2], DEAD_ID=dead)
    cluster.start_replica(survivor, 7001, "10.0.0.2:7002")
    cluster.start_replica(survivor, 7002, "10.0.0.3:7001")
    assert cluster.keys(second) == EXISTING | theirs
    assert cluster.copied_keys(survivor) >= ours


def test_a_cluster_host_that_was_only_cut_off_is_kept(cluster):
    ours, theirs = promote_a_host_that_is_only_cut_off(cluster)
    survivor, second, third = cluster.operator.hosts
    cluster.rebuild_both(survivor, second, third, has_lost=True)
    cluster.step(survivor, cluster.blocks[3].replace("coverage no", "coverage yes"))
    assert cluster.keys(survivor) == EXISTING | ours | keys_named("theirs", ["{c}"])
    assert cluster.copied_keys(second, third) >= theirs


def test_dead_cluster_hosts_boot_with_a_higher_epoch(cluster):
    operator = cluster.operator
    survivor, second, third = operator.hosts
    operator.power_off(survivor)
    cluster.step(second, "wait_until is_master $ME:7002")
    cluster.step(second, "wait_until try_writes", SEED_NODE="10.0.0.2:7001")
    missed = keys_named("missed", ALL_SHARDS)
    write(operator, second, "$ME:7001", missed)
    for host in (second, third):
        operator.power_off(host)
    operator.boot(survivor)
    cluster.step(survivor, "wait_until is_loaded $ME:7001 && wait_until is_loaded $ME:7002")
    cluster.copy(survivor)
    cluster.fence(survivor, second, third)
    for host in (second, third):
        operator.boot(host)
    assert not cluster.promote(survivor)
    cluster.rebuild_both(survivor, second, third)
    assert cluster.keys(survivor) == EXISTING | keys_named("missed", ["{c}"])
    assert cluster.copied_keys(second, third) >= missed


def test_two_cluster_hosts_survive_the_one_that_had_two_masters(cluster):
    operator = cluster.operator
    first, second, third = operator.hosts
    failover = "cli $ME:7002 -e CLUSTER FAILOVER && wait_until is_ready_replica 10.0.0.1:7001"
    cluster.step(second, failover)
    operator.power_off(second)
    cluster.variables["SEED_NODE"] = "10.0.0.1:7001"
    for host in (first, third):
        cluster.copy(host)
        cluster.fence(host, second)
    operator.boot(second)
    for host, port in ((first, 7001), (third, 7002)):
        replica = {"REPLICA": f"{host.address}:{port}"}
        ok, output = operator.run(host, cluster.promote_block, **cluster.variables | replica)
        assert ok or re.search(WAS_ELECTED, output), output
    cluster.step(first, cluster.forget_block)
    write(operator, first, "$ME:7001", NEW)
    cluster.move_aside(second)
    cluster.let_in(second, first, third)
    cluster.start_replica(second, 7001, "10.0.0.1:7001")
    cluster.start_replica(second, 7002, "10.0.0.3:7002")
    assert cluster.keys(first) == EXISTING | NEW


def test_the_survivors_writes_are_copied_before_a_host_is_let_in_too_early(cluster):
    ours, _ = promote_a_host_that_is_only_cut_off(cluster)
    survivor, second, _ = cluster.operator.hosts
    cluster.let_in(second, survivor)
    assert cluster.copied_keys(survivor) >= ours
