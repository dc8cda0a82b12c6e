"""Timing and gossip size constants of the cluster bus.

Shared by the node (`cron.py`, `gossip.py`, `failure_detection.py`) and by the fast model of large
clusters in `redislab.experiments.gossip.model`. The values are those of `clusterCron`,
`clusterSendPing` and `clusterNodeCleanupFailureReports` in `src/cluster.c` of Redis 7.0.
"""

CRON_HZ = 10
"""The number of cluster cron runs per second."""
CRON_RUNS_PER_RANDOM_PING = 10
"""The number of cron runs between two pings to a random node."""
PING_SAMPLE_SIZE = 5
"""The number of nodes sampled for a random ping; the one with the oldest pong is pinged."""
FAIL_REPORT_VALIDITY_MULT = 2
"""The lifetime of a failure report, in multiples of `cluster-node-timeout`."""
FAIL_UNDO_TIME_MULT = 2
"""The minimum time that a master stays FAIL, in node timeouts, so a replica can replace it."""
MIN_GOSSIP_ENTRIES = 3


def gossip_entry_count(nodes: int) -> int:
    """Return the number of gossip entries per message: 10% of the nodes, at least three.

    The count never exceeds the number of nodes other than the sender and the receiver.
    """
    return max(0, min(max(MIN_GOSSIP_ENTRIES, nodes // 10), nodes - 2))
