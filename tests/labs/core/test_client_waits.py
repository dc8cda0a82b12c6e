"""redis-py's own waits take virtual time in `sim`, and threads get a clear message."""

import asyncio
import inspect
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
import redis
from redis.lock import Lock

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.labs.caches import CacheLab
from redislab.worlds.sim import DeadlockError, blocking

LAB_CLASSES = [SingleLab, ReplicationLab, SentinelLab, ClusterLab, RingLab, StackLab, CacheLab]
CLIENT_METHODS = ["client", "async_client"]


@pytest.fixture
def lab():
    with SingleLab(config={"hz": 1}) as lab:
        yield lab


@pytest.fixture
def short_lock_check_interval(monkeypatch):
    monkeypatch.setattr(blocking, "LOCK_CHECK_SECONDS", 5.0)


def result(lab, value):
    """Return the result of a call on a blocking or an asyncio client."""

    async def await_value():
        return await value

    return lab.run(await_value()) if inspect.isawaitable(value) else value


@pytest.mark.end_to_end
@pytest.mark.parametrize("make", LAB_CLASSES)
@pytest.mark.usefixtures("short_lock_check_interval")
def test_locks_wait_in_virtual_time_on_every_client(make):
    with make() as lab:
        for kind in CLIENT_METHODS:
            node = next(iter(lab.nodes)) if make in {CacheLab, ReplicationLab} else None
            client = getattr(lab, kind)(node)

            def acquire(name, timeout, client=client, **options):
                began = lab.now
                got = result(lab, client.lock(name, timeout=timeout).acquire(**options))
                return got, round(lab.now - began)

            assert acquire(kind, 2) == (True, 0)
            assert acquire(kind, 2, blocking_timeout=4) == (True, 2)
            assert acquire(kind, 2, blocking_timeout=1) == (False, 1)
            assert acquire(kind, None) == (True, 1)
            with pytest.raises(DeadlockError, match=f"the lock '{kind}' is held"):
                acquire(kind, None)


@pytest.mark.parametrize("make", [SingleLab, SentinelLab, ClusterLab])
@pytest.mark.usefixtures("short_lock_check_interval")
def test_scheduled_release_ends_a_lock_wait(make):
    with make() as lab:
        client, began = lab.client(), lab.now
        holder = client.lock("job")
        holder.acquire()
        lab.after(12, holder.release)
        with client.lock("job"):
            assert round(lab.now - began) == 12
        assert not client.exists("job")


def test_user_constructed_locks_wait_in_virtual_time(lab):
    class CustomLock(Lock):
        pass

    client = lab.client()
    shared = redis.Redis(connection_pool=client.connection_pool)
    for lock in (
        Lock(client, "a"),
        client.lock("b", lock_class=CustomLock),
        shared.lock("c", sleep=0.5),
    ):
        client.set(lock.name, "other", ex=20)
        assert lock.acquire(blocking_timeout=21)
    assert round(lab.now) in {60, 61}


@pytest.mark.parametrize("options", [{}, {"blocking_timeout": float("inf")}])
def test_a_lock_that_expires_too_late_is_a_deadlock(lab, options):
    client = lab.client()
    client.set("job", "other", ex=10**9)
    with pytest.raises(DeadlockError, match="blocking_timeout"):
        client.lock("job", sleep=10).acquire(**options)
    assert lab.now < 400


@pytest.mark.usefixtures("short_lock_check_interval")
def test_running_writer_does_not_hide_a_deadlock():
    with SentinelLab() as lab:
        lab.writer(rate=1)
        lab.client().set("job", "other")
        with pytest.raises(DeadlockError, match="is held"):
            lab.client().lock("job").acquire()
        assert lab.now < 60


@pytest.mark.usefixtures("short_lock_check_interval")
def test_asyncio_lock_wait_is_a_deadlock_only_if_nothing_can_end_it(lab):
    client = lab.async_client()

    def acquire(name="job"):
        return client.lock(name, sleep=1).acquire()

    async def release_after(waiting):
        await waiting
        await client.delete("job")

    async def gather_all(*coroutines):
        return await asyncio.gather(*coroutines)

    async def acquire_with_timeout():
        async with asyncio.timeout(20):
            await acquire()

    lab.client().set("job", "other")
    assert lab.run(gather_all(acquire(), release_after(asyncio.sleep(20))))[0]
    lab.client().set("second", "other", ex=20)
    assert lab.run(gather_all(acquire(), release_after(acquire("second"))))[0]
    with pytest.raises(TimeoutError):
        lab.run(acquire_with_timeout())
    with pytest.raises(TimeoutError):
        lab.run(acquire(), timeout=20)
    with pytest.raises(DeadlockError, match="is held"):
        lab.run(gather_all(acquire(), acquire()))


@pytest.mark.parametrize("kind", CLIENT_METHODS)
def test_lock_tokens_depend_only_on_the_seed(kind):
    def lock_tokens(seed):
        with SingleLab(seed=seed) as lab:
            for name in "ab":
                result(lab, getattr(lab, kind)().lock(name).acquire())
            return lab.client().mget("a", "b")

    assert lock_tokens(1) == lock_tokens(1)
    assert len({*lock_tokens(1), *lock_tokens(2)}) == 4


@pytest.mark.parametrize("make", [SingleLab, SentinelLab, ClusterLab])
def test_transaction_watch_delay_uses_virtual_time(make):
    with make() as lab:
        client, other, tries = lab.client(), lab.client(), []

        def update(pipe):
            tries.append(lab.now)
            if len(tries) == 1:
                other.set("k", "changed")
            pipe.multi()
            pipe.set("k", "mine")

        client.transaction(update, "k", watch_delay=3)
        assert round(tries[1] - tries[0]) == 3


@pytest.mark.parametrize("make", [SingleLab, ClusterLab])
def test_asyncio_transaction_watch_delay_uses_virtual_time(make):
    with make() as lab:
        client, other, tries = lab.async_client(), lab.async_client(), []

        async def update(pipe):
            tries.append(lab.now)
            if len(tries) == 1:
                await other.set("k", "changed")
            pipe.multi()
            pipe.set("k", "mine")

        lab.run(client.ping())
        lab.run(client.transaction(update, "k", watch_delay=3))
        assert round(tries[1] - tries[0]) == 3


@pytest.mark.parametrize("make", [SingleLab, ClusterLab])
def test_get_message_without_a_subscription_waits_in_virtual_time(make):
    with make() as lab, lab.client().pubsub() as pubsub:
        began = lab.now
        assert pubsub.get_message() is None
        assert lab.now > began
        assert pubsub.get_message(timeout=3) is None
        assert round(lab.now - began) == 3
        with pytest.raises(DeadlockError, match="a subscription"):
            pubsub.get_message(timeout=None)
        lab.after(2, pubsub.subscribe, "news")
        assert pubsub.get_message(timeout=None)["type"] == "subscribe"


@pytest.mark.parametrize("kind", CLIENT_METHODS)
def test_keyspace_notifications_of_a_cluster_wait_in_virtual_time(kind):
    with ClusterLab(replicas=0) as lab:
        client = getattr(lab, kind)()
        result(lab, client.ping())
        events = client.keyspace_notifications()
        result(lab, events.subscribe_keyspace("k"))
        began = lab.now
        assert result(lab, events.get_message(timeout=2)) is None
        assert round(lab.now - began) == 2


@pytest.mark.parametrize("kind", CLIENT_METHODS)
def test_health_checks_follow_virtual_time(lab, kind):
    client = getattr(lab, kind)(health_check_interval=30)

    def count_pings():
        return result(lab, client.info("commandstats")).get("cmdstat_ping", {"calls": 0})["calls"]

    before = count_pings()
    lab.run_for(29)
    assert count_pings() == before
    lab.run_for(31)
    assert count_pings() == before + 1


@pytest.mark.parametrize(
    ("timeout", "error", "seconds"), [(20, redis.ConnectionError, 20), (None, DeadlockError, 0)]
)
def test_a_blocking_pool_waits_in_virtual_time(lab, timeout, error, seconds):
    own = lab.client().connection_pool
    pool = redis.BlockingConnectionPool(
        1, timeout, own.connection_class, host=lab.node.host, port=lab.node.port
    )
    taken = pool.get_connection()
    with pytest.raises(error):
        pool.get_connection()
    assert round(lab.now) == seconds
    lab.after(3, pool.release, taken)
    assert pool.get_connection() is taken
    pool.disconnect()


@pytest.fixture
def refusing_lab():
    """Return a lab without the `with` block, which would raise a thread's error again."""
    with closing(SingleLab(config={"hz": 1})) as lab:
        yield lab


def test_concurrent_use_from_a_second_thread_raises_and_leaves_the_lab_usable(refusing_lab):
    lab = refusing_lab
    client, fresh, other = lab.client(), lab.client(), lab.async_client()
    client.ping()
    calls = [
        lambda: client.incr("n"),
        lambda: fresh.incr("n"),
        lambda: lab.run(other.incr("n")),
        lambda: lab.run_for(1),
        lambda: lab.run_until(100),
        lab.kill,
        lab.restart,
        lab.close,
    ]

    async def call_from_another_thread():
        with ThreadPoolExecutor(1) as pool:
            return [pool.submit(call).exception() for call in calls]

    for error in lab.run(call_from_another_thread()):
        assert isinstance(error, RuntimeError)
        assert "another thread" in str(error)
        assert "world='live'" in str(error)
        assert "coroutine" not in str(error)
    assert client.incr("n") == 1


def test_racing_threads_get_only_the_thread_error(refusing_lab):
    client, start = refusing_lab.client(), threading.Barrier(4)

    def increment_repeatedly():
        start.wait()
        for _ in range(300):
            client.incr("n")

    with ThreadPoolExecutor(4) as pool:
        errors = [
            each.exception() for each in [pool.submit(increment_repeatedly) for _ in range(4)]
        ]
    assert all("another thread" in str(error) for error in errors if error)
    assert client.ping()


@pytest.mark.end_to_end
@pytest.mark.parametrize("make", [SingleLab, ClusterLab])
def test_thread_based_helpers_suggest_the_live_world(make):
    with make() as lab:
        client = lab.client()
        with client.pubsub() as pubsub, pytest.raises(RuntimeError, match="world='live'"):
            pubsub.run_in_thread()
        with pytest.raises(RuntimeError, match=r"has no threads.*world='live'"):
            lab.run(asyncio.to_thread(client.get, "a"))


@pytest.mark.integration
def test_live_lab_clients_can_still_use_threads(lab):
    lab.client()  # this patches redis-py's methods
    with SingleLab("live") as live:
        client, received = live.client(), threading.Event()
        pubsub = client.pubsub()
        pubsub.subscribe(news=lambda _: received.set())
        assert pubsub.get_message(timeout=None)["type"] == "subscribe"
        worker = pubsub.run_in_thread(0.01)
        client.publish("news", "x")
        assert received.wait(60)
        worker.stop()
        worker.join()
