"""What the book says about shards behind a proxy that restart or rejoin."""

from itertools import count

import pytest

from redislab import CacheLab, RingLab
from redislab.ring import Modulo, Ring

pytestmark = pytest.mark.end_to_end

NAMES = [f"cache-{n}" for n in range(1, 5)]


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.nutcracker)])
def test_without_ejection_a_shard_restarts_with_every_acknowledged_write(world):
    with RingLab(world, hash="murmur", auto_eject=False, config={"appendonly": "yes"}) as lab:
        writer = lab.writer(rate=20)

        def wait_for_every_shard():
            done = len(writer.acknowledged)
            lab.wait_until(
                lambda _: (
                    len({x.shard for x in writer.acknowledged[done:]}) == len(lab.pool.servers)
                ),
                timeout=60,
            )

        wait_for_every_shard()
        lab.kill("redis-2")
        lab.wait_until(lambda _: writer.failed, timeout=60)
        lab.restart("redis-2")
        wait_for_every_shard()
        writer.stop()
        assert writer.lost() == []


@pytest.mark.parametrize(("kind", "flushed"), [(Ring, ["cache-2"]), (Modulo, NAMES)])
def test_a_cache_that_rejoins_serves_stale_values_unless_it_is_flushed(kind, flushed):
    pages, rule = [f"page:{n}" for n in range(60)], kind(NAMES, hash="md5")
    without, versions, latest = rule.remove("cache-2"), count(), {}
    with CacheLab("sim", caches=4, config={"appendonly": "yes"}) as lab:

        def update(current):
            for page in pages:
                latest[page] = str(next(versions)).encode()
                lab.client(current.owner(page)).set(page, latest[page])

        def stale(current):
            found = {page: lab.client(current.owner(page)).get(page) for page in pages}
            return [page for page in pages if found[page] not in (None, latest[page])]

        update(rule)
        lab.kill("cache-2")
        update(without)
        lab.restart("cache-2")
        assert stale(rule)
        for name in flushed:
            lab.client(name).flushall()
        assert stale(rule) == []

        # The stand-ins keep copies too, which are stale at the next ejection.
        update(without)
        update(rule)
        assert stale(without)
