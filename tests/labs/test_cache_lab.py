"""`CacheLab`: the servers share no data and fail independently."""

import pytest
import redis

from redislab.labs.caches import CacheLab

WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]


@pytest.fixture(params=WORLDS)
def lab(request):
    with CacheLab(world=request.param, caches=3, seed=7) as lab:
        yield lab


def test_key_exists_only_on_the_server_it_was_written_to(lab):
    assert [str(each) for each in lab.caches] == ["cache-1", "cache-2", "cache-3"]
    lab.client("cache-2").set("city", "Paris")
    assert [lab.client(each).get("city") for each in lab.caches] == [None, b"Paris", None]
    assert [each.keys for each in lab.snapshot().nodes] == [0, 1, 0]


def test_killed_server_does_not_affect_others_and_restarts_empty(lab):
    for each in lab.caches:
        lab.client(each).set("city", "Paris")
    lab.kill("cache-1")
    with pytest.raises(redis.ConnectionError):
        lab.client("cache-1").get("city")
    assert [each.up for each in lab.snapshot().nodes] == [False, True, True]
    assert lab.client("cache-3").get("city") == b"Paris"
    lab.restart("cache-1")
    lab.wait_until(lambda now: now.nodes[0].up, timeout=10)
    assert lab.client("cache-1").get("city") is None
    assert lab.snapshot().to_dict()["nodes"][2]["keys"] == 1


def test_zero_caches_are_rejected():
    with pytest.raises(ValueError, match="caches must be an integer from 1 to 50, not 0"):
        CacheLab(caches=0)
