"""Code that a simulation would get wrong is refused, and a fallback can't hide that."""

import asyncio
import threading
import time
import warnings
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from functools import partial

import anyio.to_thread
import pytest
import redis
import redis.asyncio

from redislab import SentinelLab, SingleLab, attach

OWN_CLIENT = r"simulated node.*world='live'.*redis_url"


@pytest.fixture(scope="module")
def decoy():
    """Return a real server that stands for the developer's own."""
    with SingleLab("live", relayed=False) as lab:
        yield lab


def connections_to(server):
    return server.snapshot().node.info["total_connections_received"]


def in_thread(call):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(call).result()


def swallow(call):
    with suppress(Exception):
        call()


def awaited(call):
    async def main():
        await call()

    asyncio.run(main())


def own_clients(port):
    """Return a call for each way to make a client from an address."""
    host, url = "127.0.0.1", f"redis://127.0.0.1:{port}"
    pool = redis.BlockingConnectionPool(host=host, port=port)
    return [
        lambda: redis.Redis(host, port).delete("real"),
        lambda: redis.Redis(port=port).delete("real"),
        lambda: redis.Redis(host, port, single_connection_client=True),
        lambda: redis.Redis(connection_pool=pool).pipeline().delete("real").execute(),
        lambda: redis.from_url(url).pubsub().subscribe("news"),
        lambda: redis.Sentinel([(host, port)]).master_for("mymaster").delete("real"),
        lambda: redis.RedisCluster(host, port),
        lambda: awaited(redis.asyncio.from_url(url).ping),
        lambda: awaited(redis.asyncio.Sentinel([(host, port)]).master_for("mymaster").ping),
        lambda: awaited(redis.asyncio.RedisCluster(host, port).initialize),
    ]


@pytest.mark.integration
def test_no_client_of_the_application_reaches_a_real_server_at_a_simulated_address(decoy):
    with redis.Redis(port=decoy.node.port) as earlier:
        earlier.set("real", 1)
        before = connections_to(decoy)
        with closing(SingleLab(port=decoy.node.port)):
            for use in [*own_clients(decoy.node.port), lambda: earlier.delete("real")]:
                for run in (lambda call: call(), in_thread):
                    with pytest.raises(Exception, match=OWN_CLIENT) as caught:
                        run(use)
                    assert not isinstance(caught.value, redis.RedisError)
        assert connections_to(decoy) == before
        assert earlier.get("real") == b"1"


@pytest.mark.integration
@pytest.mark.parametrize("host", ["0.0.0.0", "127.1", "::1", "::ffff:127.0.0.1", "LOCALHOST"])
def test_other_spellings_of_the_loopback_address_are_refused(decoy, host):
    with closing(SingleLab(port=decoy.node.port)), pytest.raises(RuntimeError, match=OWN_CLIENT):
        redis.Redis(host, decoy.node.port).delete("real")


@pytest.mark.integration
def test_real_servers_stay_usable_beside_a_simulation(decoy):
    port = decoy.node.port
    with SingleLab(), redis.Redis(port=port) as client:
        client.set("real", 2)
    with SingleLab(port=port) as lab, attach(f"redis://127.0.0.1:{port}") as real:
        assert (real.client().get("real"), decoy.client().get("real")) == (b"2", b"2")
        assert lab.client().get("real") is None


@pytest.mark.integration
def test_an_asyncio_client_of_the_application_reaches_the_simulated_node_in_lab_run(decoy):
    async def write():
        async with redis.asyncio.Redis(port=decoy.node.port) as client:
            await client.set("simulated", 1)

    with SingleLab(port=decoy.node.port) as lab:
        lab.run(write())
        assert (lab.client().get("simulated"), decoy.client().get("simulated")) == (b"1", None)


@pytest.mark.integration
def test_a_swallowed_refusal_is_raised_when_the_block_ends(decoy):
    use = own_clients(decoy.node.port)[0]
    with pytest.raises(RuntimeError, match=OWN_CLIENT), SingleLab(port=decoy.node.port):
        swallow(use)
    with SingleLab(port=decoy.node.port) as lab:
        client = lab.client()
        with pytest.raises(RuntimeError, match=r"another thread.*'live'"), lab.clock():
            in_thread(lambda: swallow(client.ping))
        swallow(use)
        with pytest.raises(KeyError, match=OWN_CLIENT), lab.clock():  # as a note
            raise KeyError


def test_work_that_a_coroutine_hands_to_a_thread_is_refused():
    def dependency():
        while lab.now < 0.01:  # virtual time races ahead meanwhile
            time.sleep(0.001)

    with SingleLab() as lab, pytest.raises(RuntimeError, match=r"to another thread.*'live'"):
        lab.run(anyio.to_thread.run_sync(dependency))


@contextmanager
def waiting_thread(*held):
    """Run a thread that holds some objects, but doesn't use them."""
    done = threading.Event()
    thread = threading.Thread(target=lambda *_: done.wait(), args=held)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@pytest.mark.parametrize("wait", [lambda _: time.sleep(3), lambda client: client.blpop("jobs", 3)])
def test_time_does_not_pass_unnoticed_by_a_thread_that_would_renew_a_lock(wait):
    with SingleLab() as lab, lab.clock():
        client = lab.client()
        lock = client.lock("job", timeout=2)
        with waiting_thread(weakref.ref(lock)), pytest.raises(RuntimeError, match=r"holds.*'live'"):
            wait(client)


def test_a_thread_holds_a_client_in_any_of_the_usual_ways():
    class Renewer:
        def __init__(self, lock):
            self.lock = lock

        def renew(self):
            self.lock.reacquire()

    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab, lab.clock():
        lock = lab.client().lock("job", timeout=2)
        for call in (
            lock.release,
            lambda: lock.extend(2),
            Renewer(lock).renew,
            partial(lock.extend, 2),
        ):
            timer = threading.Timer(600, call)
            timer.start()
            try:
                with pytest.raises(RuntimeError, match=r"holds.*'live'"):
                    time.sleep(0.1)
            finally:
                timer.cancel()
                timer.join()


def test_such_a_thread_is_refused_outside_a_clock_block_too():
    refused = pytest.raises(RuntimeError, match=r"holds.*'live'")
    with SingleLab() as lab, waiting_thread(lab.client()), refused:
        lab.run_for(3)


def test_an_unrelated_thread_is_left_alone():
    with SingleLab() as lab, lab.clock(), waiting_thread(redis.Redis(port=1)):
        time.sleep(3)
        assert lab.now >= 3


def get_with_lock(client, queries):
    while client.get("page") is None:
        if client.set("lock", 1, nx=True, ex=2):
            queries.append(time.monotonic())
            time.sleep(0.1)
            client.set("page", 1)
        else:
            time.sleep(0.01)


@pytest.mark.parametrize("gap", [0, 0.001, 0.05])
def test_scheduled_calls_that_would_overlap_are_refused(gap):
    with SingleLab() as lab, lab.clock():
        for start in (0, gap):
            lab.after(start, get_with_lock, lab.client(), [])
        with pytest.raises(RuntimeError, match=r"nest instead of overlapping.*'live'"):
            lab.run_for(5)


def test_a_scheduled_call_that_holds_up_the_program_is_refused():
    with SingleLab() as lab, lab.clock():
        lab.after(0.05, get_with_lock, lab.client(), [])
        with pytest.raises(RuntimeError, match=r"holds up your program.*'live'"):
            get_with_lock(lab.client(), [])


def test_outside_a_clock_block_only_a_client_may_not_hold_up_the_program():
    with SingleLab() as lab:
        lab.after(0.5, lab.run_for, 5)
        lab.run_for(1)
        lab.after(0.5, lab.client().blpop, "jobs", 5)  # the program would push in time
        with pytest.raises(RuntimeError, match=r"holds up your program.*'live'"):
            lab.run_for(1)


def test_scheduled_calls_may_block_if_they_hold_up_nothing():
    with SingleLab() as lab, lab.clock():
        queries, jobs = [], []
        for start in (0, 1):
            lab.after(start, get_with_lock, lab.client(), queries)
        lab.after(2, lambda: jobs.append(lab.client().blpop("jobs", 10)))
        for _ in range(3):
            lab.after(3, lab.client().rpush, "jobs", "a")
        lab.run_for(5)
        assert (len(queries), jobs) == (1, [(b"jobs", b"a")])


def test_an_asyncio_client_on_another_loop_gets_a_short_error():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        client = lab.async_client()
        with pytest.raises(RuntimeError, match=r"^in a simulation.*'live'$"):
            awaited(client.ping)


def test_another_loop_is_refused_inside_a_clock_block():
    async def read():
        return client.get("code")

    with SingleLab() as lab, lab.clock():
        client = lab.client()
        with pytest.raises(RuntimeError, match=r"another event loop.*'live'"):
            asyncio.run(read())


def test_a_lab_on_another_loop_is_refused_once_that_loop_has_waited():
    async def main():
        with SingleLab() as lab:
            client = lab.client()
            with lab.clock():
                client.set("code", 1, px=50)
                lab.run_for(0.01)
            for _ in range(6):  # in several steps, because a busy machine may sleep through one
                await asyncio.sleep(0.025)
            with pytest.raises(RuntimeError, match=r"another event loop.*'live'"):
                client.get("code")

    asyncio.run(main())


@pytest.mark.parametrize("elsewhere", [in_thread, lambda call: asyncio.run(as_coroutine(call))])
def test_a_key_that_has_expired_in_real_time_is_not_read_from_elsewhere(elsewhere):
    def read_later():
        time.sleep(0.11)
        return client.get("code")

    with closing(SingleLab()) as lab:
        client = lab.client()
        client.set("code", 1, ex=3600)
        assert elsewhere(read_later) == b"1"
        client.pexpire("code", 50)
        with pytest.raises(RuntimeError, match=r"would have expired.*'live'"):
            elsewhere(read_later)


async def as_coroutine(call):
    return call()


def test_another_loop_that_got_no_cpu_time_is_not_told_that_it_waited():
    async def main():
        with SingleLab() as lab:
            client = lab.client()
            client.set("code", 1)
            await asyncio.sleep(0)
            time.sleep(0.15)  # noqa: ASYNC251 - the loop doesn't run, as on a busy machine
            await asyncio.sleep(0)
            await asyncio.sleep(0)
            return client.get("code")

    with warnings.catch_warnings(action="error"):
        assert asyncio.run(main()) == b"1"


@pytest.mark.parametrize("world", ["sim", "live"])
def test_waiting_for_the_lab_inside_lab_run_fails_at_once(world):
    async def wait():
        call()

    with SingleLab(world) as lab:
        lab.snapshot()  # opens the lab's own connection
        for call in (lambda: lab.run_for(60), lab.snapshot):  # noqa: B007 - `wait` reads it
            with pytest.raises(RuntimeError, match=r"lab\.after\(0"):
                lab.run(wait())
