"""Cluster anomalies found by fault schedules, which the exhaustive tier confirms on real Redis."""

import pytest
import redis

from redislab import ClusterLab
from redislab.chaos.clusterrun import cluster_fix

REAL = pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.exhaustive])
pytestmark = [
    pytest.mark.parametrize("world", ["sim", REAL]),
]

MIGRATED_KEY, MIGRATED_SLOT = "{user1000}", 3443  # of redis-1


def migrate(lab, timeout_ms=60_000, **options):
    target = lab.find("redis-2")
    lab.client("redis-1", **options).migrate(target.host, target.port, MIGRATED_KEY, 0, timeout_ms)


def move_half_way(lab):
    """Migrate the key to redis-2 and its replica, leaving the slot assigned to redis-1."""
    lab.client("redis-1").set(MIGRATED_KEY, "Ann")
    lab.cluster_command("redis-2", "SETSLOT", MIGRATED_SLOT, "IMPORTING", lab.id_of("redis-1"))
    lab.cluster_command("redis-1", "SETSLOT", MIGRATED_SLOT, "MIGRATING", lab.id_of("redis-2"))
    migrate(lab)
    replica = lab.client("redis-5")
    lab.wait_until(lambda _: replica.dbsize() == 1, 60)


@pytest.mark.end_to_end
def test_importing_node_is_down_after_a_failover_of_the_source(world):
    with ClusterLab(world=world, node_timeout_ms=5000) as lab:
        move_half_way(lab)
        lab.failover("redis-4")
        lab.wait_until(
            lambda _: "slots_assigned:16383" in lab.cluster_command("redis-2", "INFO"), 60
        )
        assert "CLUSTERDOWN" in lab.cli("GET name", "redis-2")

        def is_fixed(now):
            cluster_fix(lab, now)
            return now.settled and not now.migrations()

        lab.wait_until(is_fixed, 60)
        assert lab.client().get(MIGRATED_KEY) == b"Ann"


@pytest.mark.end_to_end
def test_promoted_replica_has_the_migrated_keys_but_not_the_importing_state(world):
    with ClusterLab(world=world, node_timeout_ms=5000) as lab:
        move_half_way(lab)
        lab.failover("redis-5")
        now = lab.wait_until(lambda now: now.settled and "redis-5" in now.claims(), 60)
        assert now.owner(MIGRATED_SLOT) == "redis-1"
        assert now.members[4].myself.importing == ()
        assert lab.cluster_command("redis-5", "COUNTKEYSINSLOT", MIGRATED_SLOT) == 1


def test_master_blocked_in_migrate_is_marked_pfail(world):
    with ClusterLab(world=world, replicas=0, node_timeout_ms=2000) as lab:
        lab.client("redis-1").set(MIGRATED_KEY, "Ann")
        waiting = lab.id_of("redis-1")
        lab.pause("redis-2")
        with pytest.raises(redis.TimeoutError):
            migrate(lab, 600_000, socket_timeout=0.5)
        deadline = lab.now + 60
        while not any(
            line.startswith(waiting) and "fail?" in line
            for line in lab.cluster_command("redis-3", "NODES").splitlines()
        ):
            assert lab.now < deadline
            lab.run_for(0.25)
        lab.kill("redis-1")


@pytest.mark.end_to_end
def test_replica_that_just_changed_shards_is_elected_with_the_wrong_data(world):
    with ClusterLab(world=world, node_timeout_ms=3000) as lab:
        lab.client("redis-1").set(MIGRATED_KEY, "Ann")
        replica = lab.client("redis-4")
        lab.wait_until(lambda _: replica.dbsize() == 1, 60)
        lab.kill("redis-5")
        lab.kill("redis-2")
        lab.cluster_command("redis-4", "REPLICATE", lab.id_of("redis-2"))
        now = lab.wait_until(lambda now: "redis-4" in now.claims(), 90)
        assert now.owner(MIGRATED_SLOT) == "redis-1"
        assert lab.cluster_command("redis-4", "COUNTKEYSINSLOT", MIGRATED_SLOT) == 1


@pytest.mark.end_to_end
def test_replica_that_never_reached_its_master_does_not_start_an_election(world):
    with ClusterLab(world=world, node_timeout_ms=3000) as lab:
        lab.kill("redis-4")
        lab.kill("redis-1")
        lab.restart("redis-4")

        def has_given_up(_):
            return any("longer than allowed" in line.text for line in lab.log_lines("redis-4"))

        now = lab.wait_until(lambda now: has_given_up(now) or now.owner(MIGRATED_SLOT), 90, every=1)
        assert not now.owner(MIGRATED_SLOT)


def test_partitioned_masters_can_claim_a_slot_with_the_same_epoch(world):
    rivals = ("redis-1", "redis-2")
    with ClusterLab(world=world, replicas=0) as lab:
        slot = 16383  # of redis-3, which has the highest epoch
        lab.partition(*[[name] for name in lab.nodes])
        for name in rivals:
            lab.cluster_command(name, "SETSLOT", slot, "IMPORTING", lab.id_of("redis-3"))
            lab.cluster_command(name, "SETSLOT", slot, "NODE", lab.id_of(name))
        own = [each.myself for each in lab.topology().members[:2]]
        assert [(each.epoch, each.count) for each in own] == [(4, 5462), (4, 5463)]
        lab.heal()
        now = lab.wait_until(lambda now: now.settled, 60)
        assert now.owner(slot) == min(rivals, key=lab.id_of)


@pytest.mark.end_to_end
def test_replica_whose_master_dies_during_the_load_is_elected_with_all_data(world):
    config = {
        "enable-debug-command": "yes",
        "key-load-delay": 5000,  # microseconds, so that loading outlasts an election
        "loading-process-events-interval-bytes": 1024,
    }
    keys = {f"{MIGRATED_KEY}:{number}": "x" * 30 for number in range(1000)}
    with ClusterLab(world=world, node_timeout_ms=1000, config=config) as lab:
        master = lab.client("redis-1")

        def count_rdb_loads():
            return lab.log("redis-4").count("Loading DB in memory")

        before = count_rdb_loads()
        transaction = master.pipeline()  # so that the keys arrive only through a full sync
        transaction.execute_command("DEBUG", "CHANGE-REPL-ID")
        transaction.client_kill_filter(_type="replica").mset(keys).execute()
        while count_rdb_loads() == before:
            lab.run_for(0.02)
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.owner(MIGRATED_SLOT) == "redis-4", 90)
        assert lab.client("redis-4").dbsize() == len(keys)
        log = lab.log("redis-4")
        assert log.rindex("Finished with success") < log.index("Start of election")
