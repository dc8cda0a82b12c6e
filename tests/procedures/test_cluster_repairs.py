"""The branches and warnings of book/runbooks-cluster.md that its procedures don't reach."""

import re
from functools import partial

import pytest

from tests.procedures.changing import restore
from tests.procedures.cluster import (
    SLOT,
    SLOT_KEYS,
    fix_after_failover,
    interrupt_migration,
    operated,
    restart_crashed_master,
)
from tests.procedures.cluster_events import DATA, assert_intact, filled, strand_a_key
from tests.procedures.harness import EXISTING_KEYS
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, VALKEY, on_every_server
from tests.versions.packages import ADVICE_SERVERS

pytestmark = [pytest.mark.redis, pytest.mark.timeout(1800)]

VARIANTS = {
    "target-crashed": partial(fix_after_failover, dead="redis-2"),
    "disk-lost": partial(restart_crashed_master, has_files=False),
}


@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize(
    ("variant", "advice_server"),
    sweep(
        [(variant, server) for variant in VARIANTS for server in ADVICE_SERVERS],
        always=[("target-crashed", REDIS_8)],
    ),
    indirect=["advice_server"],
)
def test_variant_of_a_procedure_keeps_every_key(variant):
    outcome = VARIANTS[variant]("redis", 0)
    assert outcome.existing_keys == len(EXISTING_KEYS)
    assert outcome.lost == 0 or variant == "disk-lost"  # whose script checks which writes it loses


@on_every_server()
def test_a_slot_stays_open_until_a_key_that_both_nodes_have_is_resolved():
    with operated("redis", 0, masters=2) as (lab, operator):
        interrupt_migration(lab)
        source, target = lab.client("redis-1"), lab.find("redis-2")
        source.migrate(target.host, target.port, SLOT_KEYS[-1], 0, timeout=30_000, copy=True)
        source.set(SLOT_KEYS[-1], "stale")
        output = operator.refuses("Close an open slot", 2, SLOT=SLOT, TARGET_MASTER=target)
        assert "BUSYKEY" in output
        assert f"PROBLEM: slot {SLOT} is open" in operator.run("! check_cluster")
        [key] = [line for line in output.splitlines() if line.startswith('"')]
        output = operator.follow("Close an open slot", 3, SOURCE_MASTER="redis-1", KEY=key)
        assert output == "source: stale\ntarget: 1\n"
        output = operator.follow("Close an open slot", 4, STALE_MASTER="redis-1")
        assert lab.client(target).mget(SLOT_KEYS) == [b"1"] * len(SLOT_KEYS)
        operator.run(re.search(r"has moved: (.*)", output)[1])
        assert lab.client(target).get(SLOT_KEYS[-1]) == b"stale"


@on_every_server()
def test_a_restore_waits_for_a_rewrite_allows_for_stray_keys_and_compares_values():
    title = "Back up and restore"
    with filled(replicas=0) as (lab, operator):
        strand_a_key(operator)
        operator.follow(title, 1, BACKUP_FOLDER="backup")
        with lab.client("redis-1") as client:  # A server can't stop while it writes its first AOF.
            client.config_set(
                "appendonly", "no", "rdb-key-save-delay", 3 * 10**6 // client.dbsize()
            )
            client.config_set("appendonly", "yes")
        output = restore(operator, {node: node for node in lab.nodes}, lab.nodes)
        assert f"stray keys in slot {SLOT}: 1\n" in output
        assert len(list(operator.folder.glob("copies/*/*/dump.rdb"))) == len(lab.nodes)
        assert sum(map(int, re.findall(r"OK: \S+ has all (\d+) keys", output))) >= len(DATA)
        assert_intact(operator)
        lab.client("redis-1").set(SLOT_KEYS[0], "changed")
        lab.client("redis-1").rename(SLOT_KEYS[1], SLOT_KEYS[1] + b" renamed")
        output = operator.refuses(title, 5)
        assert f"PROBLEM: {operator.address('redis-1')} lacks 1 of" in output
        assert f"PROBLEM: {operator.address('redis-1')} differs in" in output


@pytest.mark.exhaustive(
    repeats="test_a_slot_stays_open_until_a_key_that_both_nodes_have_is_resolved"
)
@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize("advice_server", [VALKEY], indirect=True)
def test_a_slot_stays_open_while_it_has_keys_in_another_database():
    with operated("redis", 0, masters=2, config={"cluster-databases": 2}) as (lab, operator):
        lab.client("redis-1", db=1).set(SLOT_KEYS[0], 1)
        assert "in database 1" in operator.refuses(
            "Close an open slot", 2, SLOT=SLOT, TARGET_MASTER="redis-2"
        )
        assert lab.client("redis-1", db=1).get(SLOT_KEYS[0]) == b"1"
