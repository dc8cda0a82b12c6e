"""Hosts boot before anyone reads a page. Every acknowledged write stays somewhere."""

import re

import pytest

from tests.hosts import guide
from tests.procedures.sentinel_hosts import booted_hosts, deployed
from tests.procedures.test_lost_quorum import (
    BEFORE,
    MISSED,
    TEXT,
    ClusterDrill,
    ClusterOperator,
    SentinelDrill,
    quoted,
)
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import TIMEOUT_SCALE

pytestmark = [
    pytest.mark.integration,
    pytest.mark.timeout(900 * TIMEOUT_SCALE),
    pytest.mark.exhaustive(
        repeats="tests/procedures/test_before_start.py::test_kept_files_survive_a_full_sync"
    ),
    pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True),
]


def write_and_replicate(drill, values, replicas):
    drill.write(drill.survivor, drill.node, values)
    key, value = [*values.items()][-1]
    for host in replicas:
        drill.step(host, f"wait_until eval 'cli $ME:6379 -e GET {key} | grep {value}'")
        drill.step(host, "wait_until has_no_rewrite $ME:6379")


def test_a_power_cut_leaves_every_write_in_a_kept_folder(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        drill, (first, second, stale) = SentinelDrill(operator), operator.hosts
        write_and_replicate(drill, BEFORE, [second, stale])
        # Restarted replicas report the same offset, so either can win. This makes it the stale one.
        operator.step(stale, "save_setting $ME:6379 replica-priority 50")
        operator.power_off(stale)
        write_and_replicate(drill, MISSED, [second])
        for host in (first, second):
            operator.power_off(host)
        for host in (second, stale):
            operator.boot(host)
        operator.step(second, operator.section("A crash")[0])
        operator.boot(first)
        operator.wait_until_healthy()
        assert "a healthy check doesn't show that no write was lost" in TEXT
        assert drill.in_deployment(MISSED) == set()

        acknowledged = BEFORE | MISSED
        copy = f"{quoted('cp -R')} $DIR/kept/2* copy && {quoted('aof_to_snapshot')} $PWD/copy"
        operator.step(first, f"{copy} && put_back copy/dump.rdb $(master)")
        kept = drill.found(first, "read_copy copy/dump.rdb MGET {}", acknowledged)
        assert kept == set(acknowledged)
        operator.step(first, "wait_until eval 'cli $ME:6379 GET missed:99 | grep new'")


def test_a_master_that_returns_empty_wipes_no_replica(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        drill, (master, *replicas) = SentinelDrill(operator), operator.hosts
        write_and_replicate(drill, BEFORE, replicas)
        return_empty(operator, master, 6379)
        operator.step(replicas[0], operator.section("A crash")[0])

        page = (guide.ROOT / "book/runbooks-sentinel.md").read_text(encoding="utf-8")
        [forget] = re.findall(r"`(systemctl stop [^`]* rm [^`]*)`", page)
        master.run(f"{forget}; rm -r /var/lib/redis")
        find_master, reset = operator.section("Replace a host")
        operator.step(master, f"{find_master.strip()} || exit\n{operator.start_nodes()}")
        operator.step(master, "wait_until is_synced $ME:6379 && wait_until replication_works")
        operator.step(master, reset)
        assert drill.in_deployment(BEFORE) == set(BEFORE)


def test_a_cluster_master_that_returns_empty_wipes_no_replica(advice_server, tmp_path):
    with booted_hosts(advice_server, tmp_path) as (*hosts, workstation):
        deployment = guide.Cluster(hosts, workstation)
        deployment.install("valkey" if advice_server == VALKEY else "redis")
        deployment.wait_for(deployment.is_ready)
        operator = ClusterOperator("cluster", advice_server, hosts, workstation)
        drill, (master, replica, _) = ClusterDrill(operator), hosts
        drill.write(master, drill.node, BEFORE)
        keys = operator.step(master, "cli $ME:7001 DBSIZE").strip()
        operator.step(replica, f"wait_until eval 'cli $ME:7002 DBSIZE | grep -x {keys}'")
        dead_id = operator.step(master, "cli $ME:7001 CLUSTER MYID").strip()
        return_empty(operator, master, 7001)
        drill.wait_for_failover()

        *_, forget, start_empty = operator.section("A crash")
        names = {"SEED_NODE": f"{replica.address}:7001", "DEAD_NODE": drill.node}
        for block in (forget, start_empty):
            operator.step(master, block, DEAD_ID=dead_id, **names)
        operator.step(master, "wait_until is_loaded $ME:7001")
        drill.survivor = replica
        assert drill.in_deployment(BEFORE) == set(BEFORE)


def return_empty(operator, host, port):
    operator.power_off(host)
    folder = host.home.parent / f"lib/redis/{port}"
    for number, path in enumerate([*folder.iterdir()]):
        path.rename(host.home / f"lost-{number}")
    operator.boot(host)
    assert not operator.run(host, f"systemctl start redis-{port}")[0]
    assert "has lost its data" in host.run("cat /var/log/services.log")
