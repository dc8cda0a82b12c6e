"""The procedures of chapter 5, for caches and for shards that hold the only copy of their data.

tests/book/stack/test_stack_pools.py runs their command blocks.
"""

from itertools import count

from redislab import CacheLab, RingLab
from redislab.ring import Modulo, Ring
from tests.book.stack.runbooks import skip_without_nutcracker
from tests.procedures.harness import (
    EXISTING_KEYS,
    Outcome,
    count_existing_keys,
    longest_gap,
    procedure,
    slow_snapshots,
    store_existing_keys,
)
from tests.versions.advice import REDIS_7

RATE = 10


def data_store(world, **options):
    skip_without_nutcracker(world)
    config = {"appendonly": "yes", **slow_snapshots(world)}
    return RingLab(world, hash="murmur", auto_eject=False, config=config, **options)


def start_writer(lab):
    store_existing_keys(lab.client())
    return lab.writer(rate=RATE)


def finish(lab, writer):
    """Wait until every shard accepts a write again. The outage is that of the worst shard."""
    shards, done = {write.shard for write in writer.writes}, len(writer.acknowledged)
    lab.wait_until(
        lambda _: {write.shard for write in writer.acknowledged[done:]} >= shards,
        timeout=30,
        every=0.5,
    )
    writer.stop()
    writes = writer.acknowledged
    outages = [
        longest_gap(times)
        for shard in shards
        if len(times := [write.ended for write in writes if write.shard == shard]) > 1
    ]
    return Outcome(len(writes), len(writer.lost()), count_existing_keys(lab.client()), max(outages))


@procedure("name-existing-shards")
def name_existing_shards(world, pause):
    with data_store(world, named=False) as lab:
        writer = start_writer(lab)
        lab.run_for(3)
        lines = tuple(f"{server} {server.address}" for server in lab.pool.servers.values())
        lab.kill("proxy-1")
        lab.reload(proxy_config={"servers": lines})
        lab.run_for(pause)
        lab.restart("proxy-1")
        return finish(lab, writer)


@procedure("restart-a-shard-without-ejection", in_ci=[REDIS_7])
def restart_a_shard_without_ejection(world, pause):
    with data_store(world) as lab:
        writer = start_writer(lab)
        lab.run_for(3)
        lab.kill("redis-2")
        lab.run_for(pause)
        lab.restart("redis-2")
        return finish(lab, writer)


@procedure(
    "flush-before-rejoin",
    warning="Flushing loses everything on that server, so it's only for caches.",
)
def flush_before_rejoin(world, pause):
    names = [f"cache-{n}" for n in range(1, 5)]
    ring = rejoin(world, pause, Ring(names, hash="md5"), flushed=["cache-2"])
    modulo = rejoin(world, pause, Modulo(names, hash="md5"), flushed=names)
    return Outcome(
        ring.acknowledged + modulo.acknowledged,
        ring.lost + modulo.lost,
        ring.existing_keys,  # with modulo, every server is flushed
        max(ring.outage_s, modulo.outage_s),
    )


def rejoin(world, pause, rule, flushed):
    """Take cache-2 out and back in while pages are updated. A page that misses counts as lost.

    The existing keys are on the other servers, which a ring doesn't have to flush.
    """
    pages = [f"page:{n}" for n in range(60)]
    without = rule.remove("cache-2")
    latest, versions, times = {}, count(), []
    with CacheLab(world, caches=4, config={"appendonly": "yes", **slow_snapshots(world)}) as lab:

        def update(current, writes, interval=0):
            for _ in range(writes):
                version = next(versions)
                page = pages[version % len(pages)]
                clients[current.owner(page)].set(page, version)
                latest[page] = str(version).encode()
                times.append(lab.now)
                lab.run_for(interval)

        def stale(current):
            found = {page: clients[current.owner(page)].get(page) for page in pages}
            return [page for page in pages if found[page] not in (None, latest[page])]

        clients = {name: lab.client(name) for name in lab.nodes}
        for key, value in EXISTING_KEYS.items():
            clients[without.owner(key)].set(key, value)
        update(rule, len(pages))
        lab.kill("cache-2")
        update(without, len(pages))
        lab.restart("cache-2")
        clients["cache-2"] = lab.client("cache-2")
        assert stale(rule), "without the flush, the rejoin would serve stale pages"
        times[:] = [lab.now]  # the procedure begins here
        update(without, pause, interval=1)
        for name in flushed:
            clients[name].flushall(asynchronous=True)
            update(without, pause // len(flushed), interval=1)
        assert stale(rule) == []
        missing = [page for page in pages if not clients[rule.owner(page)].exists(page)]
        assert {rule.owner(page) for page in missing} <= set(flushed)

        # The runbook warns of the copies that the stand-ins keep.
        update(without, len(pages))
        update(rule, len(pages))
        assert stale(without)
        existing = sum(map(count_existing_keys, clients.values()))
        return Outcome(next(versions), len(missing), existing, longest_gap(times))
