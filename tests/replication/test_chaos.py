"""All nodes of a replication tree converge after any sequence of link cuts and kills."""

from random import Random

import pytest

from redislab.labs.replication.lab import ReplicationLab
from tests.replication.chaos import NODE_CONFIG, SETTLE_S, Chaos, options, run
from tests.tiers import sweep

SEED_COUNT = 60
# The number of parametrized tests that the seeds are divided among.
BATCH_COUNT = 4


@pytest.mark.end_to_end
@pytest.mark.parametrize("part", sweep(range(BATCH_COUNT), always=[0]))
def test_nodes_converge_after_faults_stop(part: int) -> None:
    reports = [run("sim", seed) for seed in range(part, SEED_COUNT, BATCH_COUNT)]
    assert not [str(report) for report in reports if not report.agrees]
    assert max(report.settled_s for report in reports) <= SETTLE_S
    # The faults had an effect: links were lost and recovered by both full and partial resyncs.
    assert sum(report.full for report in reports) > len(reports)
    assert sum(report.partial for report in reports) > len(reports)


@pytest.mark.parametrize("seed", [3, 8])
def test_same_seed_reproduces_the_run(seed: int) -> None:
    histories = []
    for _ in range(2):
        with ReplicationLab(
            "sim", replicas=3, seed=seed, ready=False, config=NODE_CONFIG | options(Random(seed))
        ) as lab:
            report = Chaos(lab, seed, steps=20, writes=8).run()
            histories.append((report, list(lab.journal), [lab.log(name) for name in lab.nodes]))
    assert histories[0] == histories[1]
    assert len(histories[0][1]) > 300


@pytest.mark.redis
@pytest.mark.parametrize("real", [1, 2])
def test_mixed_real_and_redislab_nodes_converge_after_faults_stop(real: int) -> None:
    report = run("live", 100 + real, nodes=4, steps=10, writes=12, real=real)
    assert report.agrees, str(report)
    assert report.settled_s <= SETTLE_S
    assert report.full > 2
