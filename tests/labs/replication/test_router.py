"""A `Router` spreads reads over the replicas that respond."""

import pytest
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import ReplicationLab


@pytest.mark.parametrize("fault", ["pause", "kill"])
def test_read_skips_silent_replicas_and_falls_back_to_the_master(fault):
    with ReplicationLab(replicas=2) as lab:
        router = lab.router(socket_timeout=0.05, retry=Retry(NoBackoff(), 0))
        first, second = lab.replicas
        for _ in range(3):
            router.exists("k")
        assert router.sent == {"master": 0, "replica 1": 2, "replica 2": 1}
        getattr(lab, fault)(second)
        assert router.exists("k") == 0
        assert router.sent == {"master": 0, "replica 1": 3, "replica 2": 1}
        getattr(lab, fault)(first)
        assert router.exists("k") == 0
        assert router.sent == {"master": 1, "replica 1": 3, "replica 2": 1}
