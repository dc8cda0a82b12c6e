"""Our server's approximated LRU and LFU, against real Redis and its published figures."""

from statistics import fmean

import pytest

from redislab import ReplicationLab, SingleLab
from redislab.caching import lru_hits, replay_trace, zipf_trace
from tests.tiers import sweep

# The table in redis.conf: the counter after 100, 1,000, 100,000 and 1,000,000 hits, by factor.
LFU_HITS = (100, 1000, 100_000, 1_000_000)
LFU_COUNTERS = {
    0: (104, 255, 255, 255),
    1: (18, 49, 255, 255),
    10: (10, 18, 142, 255),
    100: (8, 11, 49, 143),
}


def replay(world, *arguments, **options):
    with SingleLab(world) as lab:
        return replay_trace(lab, *arguments, **options)


@pytest.mark.redis
@pytest.mark.parametrize("policy", sweep(["allkeys-lru", "allkeys-lfu"]))
def test_hit_rate_on_the_real_trace_is_within_a_point_of_real_redis(web07, policy):
    theirs = replay("redis", web07, 1200, policy, rate=4000)
    # A busy machine may not keep the pace, and the pace affects LRU.
    ours = replay("sim", web07, 1200, policy, rate=len(web07) / theirs.seconds)
    assert ours.resident_keys == pytest.approx(theirs.resident_keys, rel=0.01)
    assert ours.hit_rate == pytest.approx(theirs.hit_rate, abs=0.01)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("samples", "kept_by_redis"), sweep([(3, 0.27), (5, 0.17), (10, 0.09)], always=[(5, 0.17)])
)
def test_share_of_old_keys_that_survive_is_within_five_points_of_redis(samples, kept_by_redis):
    # One run varies by a point. With 3 samples we keep about 4 points fewer (book/differences.md).
    kept = []
    for seed in range(3):
        with SingleLab(seed=seed) as lab:
            replay_trace(lab, range(4500), 3000, samples=samples, rate=500)
            kept.append(lab.client().exists(*(f"key:{number:09d}" for number in range(1500))))
    assert fmean(kept) / 1500 == pytest.approx(kept_by_redis, abs=0.05)


@pytest.mark.parametrize(
    ("factor", "hits", "expected"),
    [
        pytest.param(factor, hits, counter, marks=[pytest.mark.exhaustive] * (hits > 1000))
        for factor, counters in LFU_COUNTERS.items()
        for hits, counter in zip(LFU_HITS, counters, strict=True)
    ],
)
def test_lfu_counter_is_within_15_percent_of_the_table_in_redis_conf(factor, hits, expected):
    # The table shows a single random run, so it is itself a few steps off the mean.
    keys = [f"key:{number}" for number in range(max(1, min(20, 400_000 // hits)))]
    with SingleLab(config={"maxmemory-policy": "allkeys-lfu", "lfu-log-factor": factor}) as lab:
        client = lab.client()
        for key in keys:
            client.set(key, 1)  # the table counts the creation as a hit
            for start in range(1, hits, 10_000):
                client.touch(*[key] * min(10_000, hits - start))
        mean = fmean(client.object("freq", key) for key in keys)
    assert mean == pytest.approx(expected, rel=0.15)


def test_replay_keeps_the_number_of_keys_and_the_pace():
    trace = zipf_trace(2000, 1000)
    result = replay("sim", trace, 100, rate=50)
    assert result.resident_keys == pytest.approx(100, abs=2)
    assert result.seconds == pytest.approx(40, abs=0.2)
    assert result.hit_rate == pytest.approx(lru_hits(trace, 100) / 2000, abs=0.02)


def test_full_server_that_cannot_evict_still_hits_on_its_first_keys():
    result = replay("sim", [*range(100)] * 2, 40, "noeviction")
    assert result.outcomes[100:130] == b"\1" * 30
    assert result.hits == pytest.approx(40, abs=5)


def test_replay_refuses_other_labs_before_it_erases_anything():
    with ReplicationLab(replicas=1) as lab, pytest.raises(TypeError, match="needs a SingleLab"):
        replay_trace(lab, [1], 1)
