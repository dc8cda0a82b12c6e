"""A replica's status, from hand-made INFO fields of the replica and its master."""

import pytest

from redislab.labs.core.snapshot import node_snapshot
from redislab.labs.replication.lab import ReplicationSnapshot, replica_status

MASTER = {"master_repl_offset": 100, "connected_slaves": 2}
MASTER |= {"slave0": {"port": 3, "lag": 7}, "slave1": {"port": 2, "lag": 0}}


@pytest.mark.parametrize(
    ("master_info", "offset", "link", "expected", "in_sync"),
    [
        (MASTER, 100, "up", (0, 0), True),
        (MASTER, 101, "up", (0, 0), True),  # the replica was asked later
        (MASTER, 99, "up", (1, 0), False),
        (MASTER | {"connected_slaves": 1}, 100, "down", (0, None), False),
        (None, 100, "up", (None, None), False),
    ],
)
def test_replica_is_in_sync_if_linked_and_not_behind(master_info, offset, link, expected, in_sync):
    master = node_snapshot("m", "h", 1, "running", master_info)
    info = {"master_host": "h", "master_port": 1, "master_link_status": link}
    replica = node_snapshot("r", "h", 2, "running", info | {"slave_repl_offset": offset})
    status = replica_status(replica, {("h", 1): master})
    assert (status.master, status.behind, status.lag) == ("m", *expected)
    now = ReplicationSnapshot(0, (master, replica), "m", (status,))
    assert (now.in_sync, now.linked) == (in_sync, link == "up")
