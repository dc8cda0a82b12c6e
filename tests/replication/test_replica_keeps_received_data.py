"""Data that reached a replica survives its master's death, even if not yet processed."""

import pytest
import redis

from redislab import ReplicationLab

pytestmark = pytest.mark.parametrize(
    "world", ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]
)

SERVER_CONFIG = {
    "enable-debug-command": "yes",
    "loading-process-events-interval-bytes": 1024,
    "repl-ping-replica-period": 3600,
}
DATASET = {f"key:{number}": "x" * 30 for number in range(500)}


def has_key_count(lab, replica, keys):
    try:
        return lab.client(replica).dbsize() == keys
    except redis.BusyLoadingError, redis.TimeoutError:
        return False


def test_replica_finishes_loading_after_its_master_dies(world):
    with ReplicationLab(world, replicas=1, config=SERVER_CONFIG) as lab:
        master, (replica,) = lab.master, lab.replicas

        def count_rdb_loads():
            return lab.log(replica).count("Loading DB in memory")

        def log_since_last_load():
            return lab.log(replica).rpartition("Loading DB in memory")[2]

        lab.promote(replica)
        lab.client(master).mset(DATASET)
        lab.client(replica).config_set("key-load-delay", 6000)  # microseconds
        before = count_rdb_loads()
        lab.follow(replica, master)
        while count_rdb_loads() == before:
            lab.run_for(0.02)
        lab.kill(master)
        lab.wait_until(lambda _: has_key_count(lab, replica, len(DATASET)), 30)
        lab.wait_until(lambda _: "Connection with master lost" in log_since_last_load(), 30)
        assert "I/O error" not in log_since_last_load()
        assert lab.client(replica).get("key:499") == b"x" * 30


def test_sleeping_replica_applies_buffered_stream_after_its_master_dies(world):
    with ReplicationLab(world, replicas=1, config=SERVER_CONFIG) as lab:
        master, (replica,) = lab.master, lab.replicas
        writer = lab.client(master)
        writer.set("first", 1)
        lab.wait_until(lambda _: has_key_count(lab, replica, 1), 30)
        sleeper = lab.client(replica).connection_pool.get_connection()
        sleeper.send_command("DEBUG", "SLEEP", 2)
        lab.run_for(0.1)
        writer.set("second", 2)
        writer.wait(1, 100)
        lab.kill(master)
        lab.wait_until(lambda _: has_key_count(lab, replica, 2), 30)
        assert lab.client(replica).get("second") == b"2"
