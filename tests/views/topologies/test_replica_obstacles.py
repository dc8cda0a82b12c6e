"""The settings by which the cluster view judges whether a replica can be elected."""

from redislab import ClusterLab
from redislab.views.topologies.replica_obstacles import _setting

NAME = "cluster-replica-validity-factor"


def test_a_typed_setting_lasts_until_its_node_restarts():
    with ClusterLab(world="sim", replicas=0) as lab:
        lab.cli(f"CONFIG SET {NAME} 0", "redis-1")
        assert [_setting(lab, node, NAME, 10) for node in ("redis-1", "redis-2")] == [0, 10]
        lab.kill("redis-1")
        lab.restart("redis-1")
        assert lab.client("redis-1").config_get(NAME) == {NAME: "10"}
        assert _setting(lab, "redis-1", NAME, 10) == 10
