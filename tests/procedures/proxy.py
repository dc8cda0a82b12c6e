"""The procedures of chapter 5, for caches and for shards that hold the only copy of their data."""

from itertools import count

from redislab import CacheLab, RingLab
from redislab.ring import Modulo, Ring
from tests.procedures.harness import Writes, procedure

RATE = 10


def data_store(world, **options):
    return RingLab(world, hash="murmur", auto_eject=False, config={"appendonly": "yes"}, **options)


def count_writes(lab, writer):
    """Check that the writer gets through again, then stop it and count."""
    resumed = len(writer.acknowledged) + RATE
    lab.wait_until(lambda _: len(writer.acknowledged) > resumed, timeout=30, every=0.5)
    writer.stop()
    return Writes(len(writer.acknowledged), len(writer.lost()))


@procedure("name-existing-shards")
def name_existing_shards(world, pause):
    with data_store(world, named=False) as lab:
        writer = lab.writer(rate=RATE)
        lab.run_for(3)
        lines = tuple(f"{server} {server.address}" for server in lab.pool.servers.values())
        lab.kill("proxy-1")
        lab.reload(proxy_config={"servers": lines})
        lab.run_for(pause)
        lab.restart("proxy-1")
        return count_writes(lab, writer)


@procedure("restart-a-shard-without-ejection")
def restart_a_shard_without_ejection(world, pause):
    with data_store(world) as lab:
        writer = lab.writer(rate=RATE)
        lab.run_for(3)
        lab.kill("redis-2")
        lab.run_for(pause)
        lab.restart("redis-2")
        return count_writes(lab, writer)


@procedure("add-a-shard-to-a-store")
def add_a_shard_to_a_store(world, pause):
    with data_store(world) as lab:
        old_shards = [lab.client(node) for node in lab.shards]
        writer = lab.writer(rate=RATE)
        lab.run_for(5)
        lab.kill("proxy-1")
        new = lab.add_shard()
        assert not lab.snapshot().proxies[0].up
        lab.run_for(pause)

        def remapped(shard):
            return [key for key in shard.scan_iter() if lab.owner(key) == new]

        for shard in old_shards:
            for key in remapped(shard):
                shard.migrate(new.host, new.port, key, 0, 5000, copy=True, replace=True)
        assert lab.client(new).dbsize() > 0
        lab.run_for(pause)
        lab.restart("proxy-1")
        lab.run_for(pause)
        for shard in old_shards:
            for key in remapped(shard):
                shard.unlink(key)
        return count_writes(lab, writer)


@procedure(
    "flush-before-rejoin",
    warning="Flushing loses everything on that server, so it's only for caches.",
)
def flush_before_rejoin(world, pause):
    names = [f"cache-{n}" for n in range(1, 5)]
    ring = rejoin(world, pause, Ring(names, hash="md5"), flushed=["cache-2"])
    modulo = rejoin(world, pause, Modulo(names, hash="md5"), flushed=names)
    return Writes(ring.acknowledged + modulo.acknowledged, ring.lost + modulo.lost)


def rejoin(world, pause, rule, flushed):
    """Take cache-2 out and back in while pages are updated. A page that misses counts as lost."""
    pages = [f"page:{n}" for n in range(60)]
    without = rule.remove("cache-2")
    latest, versions = {}, count()
    with CacheLab(world, caches=4, config={"appendonly": "yes"}) as lab:

        def update(current, writes, interval=0):
            for _ in range(writes):
                version = next(versions)
                page = pages[version % len(pages)]
                clients[current.owner(page)].set(page, version)
                latest[page] = str(version).encode()
                lab.run_for(interval)

        def stale(current):
            found = {page: clients[current.owner(page)].get(page) for page in pages}
            return [page for page in pages if found[page] not in (None, latest[page])]

        clients = {name: lab.client(name) for name in lab.nodes}
        update(rule, len(pages))
        lab.kill("cache-2")
        update(without, len(pages))
        lab.restart("cache-2")
        clients["cache-2"] = lab.client("cache-2")
        assert stale(rule), "without the flush, the rejoin would serve stale pages"
        update(without, pause, interval=1)
        for name in flushed:
            clients[name].flushall()
            update(without, pause // len(flushed), interval=1)
        assert stale(rule) == []
        missing = [page for page in pages if not clients[rule.owner(page)].exists(page)]
        assert {rule.owner(page) for page in missing} <= set(flushed)

        # The lesson warns of the copies that the stand-ins keep.
        update(without, len(pages))
        update(rule, len(pages))
        assert stale(without)
        return Writes(next(versions), len(missing))
