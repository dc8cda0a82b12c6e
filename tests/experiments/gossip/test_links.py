"""The formula for the number of bus connections, against a simulated cluster."""

from redislab import ClusterLab
from redislab.experiments.gossip.analysis import links


def test_each_node_connects_to_every_other_node():
    with ClusterLab(replicas=0) as lab:
        lab.run_for(1)  # the last connection opens just after the cluster is up
        rows = [row for name in lab.nodes for row in lab.cluster_command(name, "LINKS")]
    # Both ends of a connection list it.
    assert len(rows) == 2 * links(3)
