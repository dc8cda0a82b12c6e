"""A second application on a lab starts with none of the first one's values."""

import pytest

from redislab import ClusterLab, RingLab, SentinelLab, SingleLab
from redislab.caching import Application, ApplicationError, Arrival, Workload
from redislab.caching.strategies import strategy

WORKLOAD = Workload(rate=100, keys=10, writes=0.2)


def application(lab):
    return Application(lab, *strategy("cache-aside"), workload=WORKLOAD)


@pytest.mark.parametrize("make_lab", [SingleLab, SentinelLab, ClusterLab, RingLab])
def test_a_second_application_stops_the_first_and_gets_no_wrong_value(make_lab):
    with make_lab() as lab:
        first = application(lab)
        first.run(1)
        assert not application(lab).run(1).failures
        assert not first.is_running


def test_applications_can_take_turns():
    with SingleLab() as lab:
        for app in [application(lab), application(lab)] * 2:
            assert not app.run(1).failures


def test_only_the_keys_that_requests_wrote_are_deleted():
    async def get(cache, db, key):
        await cache.get("seeded")
        await cache.sunionstore("copy", ["source"])
        await cache.pipeline().hset(f"row:{key}", "a", 1).execute()
        await cache.eval("redis.call('set', KEYS[1], 1)", 1, "scripted")
        await other.set("elsewhere", 1)
        return await db.read(key)

    with SingleLab() as lab:
        client = lab.client(decode_responses=True)
        other = Application.trace(lab.async_client(db=1), "other")
        client.set("seeded", 1)
        client.sadd("source", 1)
        Application(lab, get).warm(["product:1"])
        assert client.dbsize() == 5
        Application(lab, get)
        assert sorted(client.keys()) == ["seeded", "source"]
        assert lab.client(db=1).dbsize() == 0


def test_creating_an_application_takes_no_time_if_nothing_was_written():
    with SingleLab() as lab:
        before = lab.now
        application(lab)
        application(lab)
        assert lab.now == before


def test_keys_that_cannot_be_deleted_are_an_error_until_the_lab_is_repaired():
    with SingleLab() as lab:
        application(lab).play([Arrival(0, "get", "product:1")])
        lab.pause(lab.find())
        with pytest.raises(ApplicationError, match="can't be deleted"):
            application(lab)
        lab.resume(lab.find())
        application(lab)
        assert lab.client().dbsize() == 0
