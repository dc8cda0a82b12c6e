"""`Cache` and `ThreadCache` keep the same promises, and share a cache, on real servers."""

import asyncio
import multiprocessing
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, closing, contextmanager
from functools import partial
from itertools import count, product
from types import SimpleNamespace

import pytest
import redis
from redis.crc import key_slot

from examples.cache import cache as async_cache
from examples.cache import clients, thread_cache
from redislab import SentinelLab, SingleLab
from tests.examples.caching.trials import CLUSTER, LONG, SENTINEL, SHORT, SLOTS, Deployment
from tests.tiers import sweep
from tests.waiting import until

pytestmark = pytest.mark.redis

KINDS = ("asyncio", "threads")
THREADS = 20
OVERLOADED = (async_cache.OverloadedError, thread_cache.OverloadedError)
both = pytest.mark.parametrize("kind", KINDS)
every_pair = pytest.mark.parametrize(("first", "second"), list(product(KINDS, repeat=2)))


class Rows:
    """A database whose queries can be held after they have fetched their row."""

    def __init__(self):
        self.rows, self.queries, self.error = {"tea": 10}, [], None
        self.may_return = threading.Event()
        self.may_return.set()

    def read(self, key):
        value = self.rows.get(key)
        self.queries.append(key)
        assert self.may_return.wait(LONG)
        if self.error:
            raise self.error
        return value

    @contextmanager
    def held(self):
        self.may_return.clear()
        try:
            yield
        finally:
            self.may_return.set()


@pytest.fixture(scope="module")
def server():
    with SingleLab("redis") as lab:
        yield lab


@pytest.fixture
def lab(server):
    server.client().flushall()
    yield server
    server.cli("CONFIG SET min-replicas-to-write 0")


@pytest.fixture
def db():
    return Rows()


@pytest.fixture
def threads():
    with ThreadPoolExecutor(THREADS) as pool:
        yield pool


@pytest.fixture
def new_cache(lab, db):
    """Return a factory of caches with blocking methods, each like that of another process."""

    def create(kind, timeout=LONG, at=lab, prefix="prices:", **options):
        settings = {"socket_timeout": timeout, "socket_connect_timeout": timeout}
        if kind == "threads":
            client = blocking_client(stack, at, thread_cache.settings(**settings))
            return thread_cache.ThreadCache(client, db.read, prefix=prefix, **options)
        call, async_stack = stack.enter_context(loop_in_a_thread()), AsyncExitStack()
        pool = stack.enter_context(ThreadPoolExecutor(THREADS))
        stack.callback(lambda: call(async_stack.aclose()))
        client = call(async_stack.enter_async_context(async_client(at, settings)))
        rows = SimpleNamespace(read=lambda key: asyncio.wrap_future(pool.submit(db.read, key)))
        cache = async_cache.Cache(client, rows, prefix=prefix, redis_wait=timeout, **options)
        async_stack.push_async_callback(cache.aclose)
        return SimpleNamespace(
            get=lambda key: call(cache.get(key)),
            invalidate=lambda key: call(cache.invalidate(key)),
            counts=cache.counts,
        )

    with ExitStack() as stack:
        yield create


@contextmanager
def loop_in_a_thread():
    """Yield a function that runs a coroutine on one event loop, and waits for its result."""
    with closing(asyncio.new_event_loop()) as loop, ThreadPoolExecutor(1) as thread:
        thread.submit(loop.run_forever)
        try:
            yield lambda work: asyncio.run_coroutine_threadsafe(work, loop).result()
        finally:
            loop.call_soon_threadsafe(loop.stop)


def addresses(nodes):
    return [(node.host, node.port) for node in nodes]


def blocking_client(stack, lab, settings):
    if isinstance(lab, SingleLab):
        return stack.enter_context(redis.Redis(lab.node.host, lab.node.port, **settings))
    if isinstance(lab, SentinelLab):
        manager = thread_cache.ThreadSafeSentinel(
            addresses(lab.sentinels), sentinel_kwargs=settings
        )
        for each in manager.sentinels:
            stack.enter_context(each)
        return stack.enter_context(manager.master_for(lab.service, **settings))
    return stack.enter_context(redis.RedisCluster(*addresses(lab.masters)[0], **settings))


def async_client(lab, settings):
    if isinstance(lab, SingleLab):
        return clients.single(lab.node.host, lab.node.port, **settings)
    if isinstance(lab, SentinelLab):
        return clients.sentinel(addresses(lab.sentinels), lab.service, settings, **settings)
    return clients.cluster(addresses(lab.masters), **settings)


def all_are_hits(cache, db, threads, keys):
    before = len(db.queries)
    assert list(threads.map(cache.get, keys)) == [db.rows.get(key) for key in keys]
    return len(db.queries) == before


@every_pair
def test_one_fills_and_the_other_reads_and_invalidates(new_cache, db, first, second):
    filler, other = new_cache(first), new_cache(second)
    for value in (10, None, "lease:1", "", {"茶": [0]}):
        db.rows["tea"] = value
        assert other.invalidate("tea") is True
        assert [filler.get("tea"), other.get("tea")] == [value, value]
    assert filler.counts == {"hits": 0, "misses": 5, "bypasses": 0, "failed_invalidations": 0}
    assert other.counts == {"hits": 5, "misses": 0, "bypasses": 0, "failed_invalidations": 0}


@every_pair
@pytest.mark.parametrize("is_refilled", [False, True])
def test_slow_reader_stores_nothing_after_an_invalidation(
    new_cache, lab, db, threads, first, second, is_refilled
):
    reader, writer = new_cache(first), new_cache(second)
    with db.held():
        slow = threads.submit(reader.get, "tea")
        until(lambda: db.queries)
        db.rows["tea"] = 12
        assert writer.invalidate("tea")
        if is_refilled:
            refill = threads.submit(writer.get, "tea")
            until(lambda: len(db.queries) == 2)
    assert slow.result() == 10
    assert not is_refilled or refill.result() == 12
    assert lab.client().get("prices:tea") == (b"12" if is_refilled else None)
    assert [reader.get("tea"), writer.get("tea")] == [12, 12]


@every_pair
def test_one_waits_for_the_others_lease(new_cache, lab, db, threads, first, second):
    def gets():
        return lab.client().info("commandstats")["cmdstat_get"]["calls"]

    holder, waiter = new_cache(first), new_cache(second, lease_wait=LONG)
    with db.held():
        reads = [threads.submit(holder.get, "tea")]
        until(lambda: db.queries)
        before = gets()
        reads += [threads.submit(waiter.get, "tea") for _ in range(THREADS - 1)]
        until(lambda: gets() >= before + 2)
    assert [each.result() for each in reads] == [10] * THREADS
    assert db.queries == ["tea"]


@both
def test_dead_holders_lease_is_shared_and_values_expire(new_cache, lab, kind):
    lab.client().set("prices:tea", "lease:other")
    cache = new_cache(kind, lease_wait=0.05, ttl=3000, missing_ttl=1000)
    assert [cache.get("tea"), cache.get("milk")] == [10, None]
    assert 0 < lab.client().ttl("prices:milk") <= 1000 < lab.client().ttl("prices:tea") <= 3000


@both
def test_later_readers_share_a_lookup_but_not_the_running_one(new_cache, lab, db, threads, kind):
    lab.cli("CONFIG SET min-replicas-to-write 1")  # so that no lease can help
    cache = new_cache(kind)
    with db.held():
        slow = threads.submit(cache.get, "tea")
        until(lambda: db.queries)
        db.rows["tea"] = [12]
        later = [threads.submit(cache.get, "tea") for _ in range(THREADS - 1)]
        until(lambda: all(each.running() for each in later))
        assert len(db.queries) == 1
    values = [each.result() for each in later]
    assert (slow.result(), values) == (10, [[12]] * len(later))
    assert len(set(map(id, values))) == len(later)
    assert cache.counts["bypasses"] == len(db.queries) < THREADS / 2


@both
def test_failed_query_raises_and_frees_its_turn(new_cache, db, kind):
    cache, db.error = new_cache(kind, max_queries=1, lease_wait=0), KeyError("no table")
    with pytest.raises(KeyError, match="no table"):
        cache.get("tea")
    db.error = None
    assert cache.get("tea") == 10


@both
def test_reads_beyond_the_limit_are_refused(new_cache, db, threads, kind, caplog):
    cache = new_cache(kind, max_queries=3, queue_wait=0.1)
    with db.held():
        reads = [threads.submit(cache.get, str(n)) for n in range(THREADS)]
        until(lambda: sum(each.done() for each in reads) == THREADS - 3)
    assert sum(isinstance(each.exception(), OVERLOADED) for each in reads) == THREADS - 3
    assert len(db.queries) == 3
    assert "refusing reads" in caplog.text


@both
def test_ambiguous_prefix_is_refused(new_cache, kind):
    with pytest.raises(ValueError, match="prefix"):
        new_cache(kind, prefix="tenant1")


@both
def test_every_failed_invalidation_is_reported_and_retried_also_in_a_second_fault(
    new_cache, lab, db, threads, kind, caplog
):
    cache, keys = new_cache(kind, ttl=3600), [str(n) for n in range(THREADS)]
    db.rows = dict.fromkeys(keys, 0)
    for fault in (1, 2):
        until(lambda: all_are_hits(cache, db, threads, keys))
        lab.cli("CONFIG SET min-replicas-to-write 1")
        db.rows = dict.fromkeys(keys, fault)
        assert list(threads.map(cache.invalidate, keys)) == [False] * THREADS
        assert list(threads.map(cache.get, keys)) == [fault] * THREADS
        assert cache.counts["failed_invalidations"] == fault * THREADS
        for key in keys:
            assert caplog.text.count(f"could not invalidate 'prices:{key}'") == fault
        lab.cli("CONFIG SET min-replicas-to-write 0")
        until(lambda: not lab.client().dbsize())


@both
def test_brief_stall_is_bypassed_and_leaves_nothing_stale(new_cache, lab, db, threads, kind):
    cache, keys = new_cache(kind, timeout=0.5, queue_wait=LONG), [str(n) for n in range(THREADS)]
    db.rows = dict.fromkeys(keys, 1)
    until(lambda: all_are_hits(cache, db, threads, keys))
    lab.pause(lab.node)
    try:
        assert list(threads.map(cache.get, keys)) == [1] * THREADS
        assert cache.counts["bypasses"] >= THREADS
        db.rows = dict.fromkeys(keys, 2)
        assert not any(threads.map(cache.invalidate, keys))
    finally:
        lab.resume(lab.node)
    until(lambda: all_are_hits(cache, db, threads, keys))


def test_threads_stop_waiting_for_a_hung_query(new_cache, db, threads):
    cache = new_cache("threads", lookup_wait=0.05)
    with db.held():
        slow = threads.submit(cache.get, "tea")
        until(lambda: db.queries)
        with pytest.raises(thread_cache.OverloadedError):
            cache.get("tea")
    assert [slow.result(), cache.get("tea")] == [10, 10]


def test_interrupted_thread_does_not_block_its_key(new_cache, db):
    cache, db.error = new_cache("threads", lease_wait=0), SystemExit()
    with pytest.raises(SystemExit):
        cache.get("tea")
    db.error = None
    assert cache.get("tea") == 10


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*fork::multiprocessing.popen_fork")
def test_forked_worker_stops_bypassing_a_key_whose_invalidation_had_failed(new_cache, lab):
    def work():
        until(lambda: cache.get("tea") == 10 and cache.counts["hits"])

    cache = new_cache("threads")
    lab.cli("CONFIG SET min-replicas-to-write 1")
    assert cache.invalidate("tea") is False
    worker = multiprocessing.get_context("fork").Process(target=work, daemon=True)
    worker.start()
    lab.cli("CONFIG SET min-replicas-to-write 0")
    worker.join(LONG)
    worker.kill()
    assert worker.exitcode == 0


def test_threads_get_past_one_hung_sentinel_after_another(new_cache, db, threads):
    keys = [str(n) for n in range(THREADS)]
    with SentinelLab("redis", replicas=0, sentinels=2) as lab:
        cache = new_cache("threads", timeout=0.5, at=lab, missing_ttl=3600)
        pool = cache.redis.connection_pool
        for node in lab.sentinels:
            lab.pause(node)
            pool.disconnect()
            until(lambda: all_are_hits(cache, db, threads, keys))
            lab.resume(node)
            assert len(set(pool.sentinel_manager.sentinels)) == 2


@pytest.mark.timeout(200)
@pytest.mark.parametrize("topology", sweep([CLUSTER, SENTINEL], always=[CLUSTER]))
def test_both_follow_a_failover_and_repeat_their_invalidations(new_cache, db, threads, topology):
    with closing(Deployment(topology)) as deployment:
        tag = next(f"{{{n}}}:" for n in count() if key_slot(b"%d" % n) in SLOTS)
        caches = [
            new_cache(kind, SHORT, deployment.lab, tag, ttl=3600, queue_wait=LONG) for kind in KINDS
        ]
        keys = [str(n) for n in range(THREADS)]
        db.rows = dict.fromkeys(keys, 1)
        for cache in caches:
            until(lambda cache=cache: all_are_hits(cache, db, threads, keys))
        deployment.wait_for_replicas()
        deployment.hang()
        db.rows = dict.fromkeys(keys, 2)
        assert not any(threads.map(lambda n: caches[n % 2].invalidate(str(n)), range(THREADS)))
        deployment.end_the_hang()
        # A cache bypasses a key until it has repeated its DEL. Before that, the other one may read
        # the old value.
        for cache, own in zip(caches, (keys[0::2], keys[1::2]), strict=True):
            until(partial(all_are_hits, cache, db, threads, own), seconds=30)
        for cache in caches:
            until(lambda cache=cache: all_are_hits(cache, db, threads, keys), seconds=30)
