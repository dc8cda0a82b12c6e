"""What lesson 5.1 says about a busy node, checked against real Redis."""

import pytest

from redislab import ClusterLab
from redislab.experiments.big_key import ServerPair
from tests.procedures.cluster import SLOT, TAG, send
from tests.waiting import until

pytestmark = pytest.mark.redis


def test_a_master_that_is_blocked_in_migrate_is_flagged_as_failed():
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=2000) as lab:
        target = lab.add_master()
        send(lab, "redis-1", f"SET {TAG} 1")
        send(lab, target.name, f"CLUSTER SETSLOT {SLOT} IMPORTING <redis-1>")
        source, witness = (
            lab.client("redis-1").connection_pool.get_connection(),
            lab.client("redis-2"),
        )
        # A frozen target keeps MIGRATE waiting, as a big key would, however fast the machine is.
        lab.pause(target)
        source.send_command("MIGRATE", target.host, target.port, TAG, 0, 600_000)
        until(lambda: int(witness.cluster("INFO")["cluster_slots_fail"]))
        assert witness.cluster("INFO")["cluster_slots_fail"] == "5461"  # those of redis-1
        lab.resume(target)
        until(lambda: not int(witness.cluster("INFO")["cluster_slots_fail"]))


def test_a_list_migrates_much_faster_than_a_sorted_set():
    fastest = {}
    for kind in ("list", "sorted set"):
        with ServerPair("redis", own_process=True) as pair:
            # Other programs only ever add time, so the fastest move counts.
            fastest[kind] = min(run.took for run in pair.move_in_turn(kind, [200_000], times=5))
    assert 2 * fastest["list"] < fastest["sorted set"]
