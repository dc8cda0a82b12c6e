"""A Cluster node that is replaying its append-only file while the cluster changes around it."""

import pytest

from redislab import ClusterLab
from redislab.cluster.slots import key_slot

pytestmark = pytest.mark.end_to_end

LIST_LENGTH = 300
LIST_SLOT = key_slot(b"list")
SLOW_LOAD_CONFIG = {"appendonly": "yes", "key-load-delay": 10_000, "repl-diskless-sync-delay": 0}


@pytest.mark.parametrize(
    ("world", "restarted"),
    [
        ("sim", "master"),
        ("sim", "replica"),
        pytest.param("redis", "master", marks=pytest.mark.redis),
    ],
)
def test_no_command_is_applied_twice_if_the_shard_has_a_new_master(world, restarted):
    # Real Redis serves clients and reads the bus only once per 1,024 commands of the file.
    length = 1100 if world == "redis" else LIST_LENGTH
    config = SLOW_LOAD_CONFIG | ({"key-load-delay": 2000} if world == "redis" else {})
    replicas = 2 if restarted == "replica" else 1
    with ClusterLab(world=world, replicas=replicas, node_timeout_ms=2000, config=config) as lab:
        master = lab.owner("list")
        node = master if restarted == "master" else lab.replicas_of(master)[0]
        writer = lab.client(master).pipeline(transaction=False)
        for number in range(length):
            writer.rpush("list", number)
        assert writer.wait(replicas, 30_000).execute()[-1] == replicas
        lab.run_for(1.5)  # until the replicas have written their files
        for each in dict.fromkeys([node, master]):
            lab.kill(each)
        lab.wait_until(
            lambda now: now.owner(LIST_SLOT) not in {"", master.name}, timeout=60, every=0.5
        )

        lab.restart(node)
        client = lab.client(node)

        def has_synced(_):
            info = client.info()
            return not info["loading"] and info.get("master_link_status") == "up"

        lab.wait_until(has_synced, timeout=60, every=0.5)
        reader = client.pipeline(transaction=False)
        assert reader.execute_command("READONLY").llen("list").execute()[-1] == length
        if restarted == "master":
            log = lab.log(node)
            assert log.rindex("DB loaded from append only") < log.rindex("Reconfiguring myself")
