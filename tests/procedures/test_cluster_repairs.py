"""The branches and warnings of book/runbooks-cluster.md that its procedures don't reach."""

from functools import partial

import pytest

from tests.procedures.changing import meet_at_new_addresses
from tests.procedures.cluster import (
    SLOT,
    SLOT_KEYS,
    fix_after_failover,
    interrupt_migration,
    operated,
    restart_crashed_master,
)
from tests.procedures.harness import EXISTING_KEYS
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, VALKEY, on_every_server
from tests.versions.packages import ADVICE_SERVERS

pytestmark = [pytest.mark.redis, pytest.mark.timeout(1800)]

VARIANTS = {
    "wrong-shard-copied": partial(meet_at_new_addresses, is_too_late=True),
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
        output = operator.refuses("Move one slot", SLOT=SLOT, TARGET=target)
        assert "BUSYKEY" in output
        assert f"PROBLEM: slot {SLOT} is open" in operator.run("! check_cluster")
        [key] = [line for line in output.splitlines() if line.startswith('"')]
        output = operator.follow("Close an open slot", 2, SOURCE="redis-1", KEY=key)
        assert output == "source: stale\ntarget: 1\n"
        operator.follow("Close an open slot", 3, STALE="redis-1")
        assert lab.client(target).mget(SLOT_KEYS) == [b"1"] * len(SLOT_KEYS)


@pytest.mark.exhaustive(
    repeats="test_a_slot_stays_open_until_a_key_that_both_nodes_have_is_resolved"
)
@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize("advice_server", [VALKEY], indirect=True)
def test_a_slot_stays_open_while_it_has_keys_in_another_database():
    with operated("redis", 0, masters=2, config={"cluster-databases": 2}) as (lab, operator):
        lab.client("redis-1", db=1).set(SLOT_KEYS[0], 1)
        assert "in database 1" in operator.refuses("Move one slot", SLOT=SLOT, TARGET="redis-2")
        assert lab.client("redis-1", db=1).get(SLOT_KEYS[0]) == b"1"
