"""The cause of a lost write, from a hand-made history of masters."""

import pytest

from redislab.labs.core.lost_writes import MasterTerm, explain_loss
from redislab.labs.core.writer import Write

FAILOVER = [MasterTerm(0, "a", 12, "b"), MasterTerm(10, "b")]
FAILBACK = [MasterTerm(0, "a", 12, "b"), MasterTerm(10, "b", 22, "a"), MasterTerm(20, "a")]
THERE_AGAIN = [*FAILBACK[:2], MasterTerm(20, "a", 32, "b"), MasterTerm(30, "b")]
CRASHES = [MasterTerm(0, "a"), MasterTerm(10, "b"), MasterTerm(20, "c")]
LATE_DEMOTION = [MasterTerm(0, "a", 25, "c"), *CRASHES[1:]]


@pytest.mark.parametrize(
    ("terms", "node", "at", "expected"),
    [
        (FAILOVER, "a", 9, ("asynchronous replication", "b", 10)),
        (FAILOVER, "a", 10, ("split brain", "b", 10)),
        (FAILOVER, "b", 11, ("unexplained", "", 0)),  # it is still the master
        (FAILOVER, "b", 9, ("unexplained", "", 0)),  # it was not yet the master
        (FAILBACK, "b", 19, ("asynchronous replication", "a", 20)),
        (FAILBACK, "b", 21, ("split brain", "a", 20)),
        (THERE_AGAIN, "a", 9, ("asynchronous replication", "b", 10)),
        (THERE_AGAIN, "a", 29, ("asynchronous replication", "b", 30)),
        (CRASHES, "a", 9, ("asynchronous replication", "b", 10)),
        (LATE_DEMOTION, "a", 21, ("split brain", "c", 20)),
    ],
)
def test_loss_is_explained_by_the_term_that_replaced_the_server(terms, node, at, expected):
    lost = explain_loss(Write("k", 0, at - 0.5, at, acknowledged=True, node=node), terms)
    assert (lost.reason, lost.successor, lost.since) == expected
