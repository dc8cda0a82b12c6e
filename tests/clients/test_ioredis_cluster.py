"""The program of lesson 4.5: ioredis writes to a cluster while slots move and a master dies."""

import pytest

from redislab.experiments.cluster_clients import compare_clients
from redislab.experiments.external_writer import ExternalWriter
from redislab.labs.cluster.lab import ClusterLab
from tests.clients.conftest import IOREDIS_WRITER

pytestmark = [pytest.mark.integration, pytest.mark.node, pytest.mark.timeout(180)]


@pytest.mark.usefixtures("ioredis")
def test_ioredis_follows_slots_and_a_failover():
    program = IOREDIS_WRITER.with_name("cluster.cjs")
    with ClusterLab(world="live", node_timeout_ms=3000, seed=1) as lab:
        writer = ExternalWriter(lab, program, {"pauseMs": 10})
        lab.reshard("redis-2", 5)
        lab.run_for(0.5)
        assert not writer.failed
        assert not writer.missing()
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.ok and now.owner(0), 120)
        before = len(writer.acknowledged)
        lab.wait_until(lambda _: len(writer.acknowledged) > before + 30, 120)
        writer.stop()
        with pytest.raises(TypeError, match="missing"):
            writer.lost()


@pytest.mark.usefixtures("ioredis")
def test_both_libraries_hide_resharding_and_recover_from_a_failover():
    """`compare_clients` raises TimeoutError unless both clients write to every master again."""
    redis_py, ioredis = compare_clients(IOREDIS_WRITER.with_name("cluster.cjs"), seed=1)
    assert redis_py.resharding_errors == ioredis.resharding_errors == 0
