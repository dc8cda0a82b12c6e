"""The kind of resynchronization that follows an outage of a replication link."""

from redislab import ReplicationLab
from redislab.experiments.replica_outage import outage


def test_each_outage_on_one_lab_gets_its_own_verdict():
    config = {"repl-timeout": 2, "repl-ping-replica-period": 1, "repl-backlog-size": 16384}
    with ReplicationLab(replicas=1, config=config | {"repl-diskless-sync-delay": 0}) as lab:
        partial, short, full = outage(lab, 4, 1000), outage(lab, 0.25, 8000), outage(lab, 4, 10_000)
        again = outage(lab, 0.25, 8000)
    verdicts = [each.verdict for each in (partial, short, full, again)]
    assert verdicts == ["partial", "not noticed", "full", "not noticed"]
    assert 0 < short.missed < partial.missed < 16384 < full.missed
    assert partial.missed <= partial.sent < 16384
