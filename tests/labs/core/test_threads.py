"""In `sim`, threads may take turns, but one that would get a wrong reply is refused."""

import asyncio
import time
import warnings
from concurrent.futures import ThreadPoolExecutor

import pytest

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.labs.caches import CacheLab

LAB_CLASSES = [SingleLab, ReplicationLab, SentinelLab, ClusterLab, RingLab, StackLab, CacheLab]
SECOND_THREAD_PATTERN = r"another thread.*world='live'"


def call_in_thread(call):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(call).result()


def lab_operations(lab):
    client, fresh, pubsub = lab.client(), lab.client(), lab.client().pubsub()
    single = lab.client(single_connection_client=True)
    single.ping()
    pubsub.subscribe("news")
    return [
        lambda: client.incr("n"),
        lambda: fresh.incr("n"),
        lambda: single.incr("n"),
        lambda: lab.client().incr("n"),
        lambda: client.pipeline().incr("n").execute(),
        lambda: client.lock("n").acquire(),
        lambda: [pubsub.get_message(timeout=1) for _ in range(2)],
        lambda: lab.run(asyncio.sleep(1)),
        lambda: lab.run_for(1),
        lambda: lab.cli("INCR n"),
        lab.clock,
        lab.pause,
        lab.kill,
    ]


def test_every_use_from_another_thread_raises_inside_a_clock_block():
    with SingleLab() as lab, lab.clock():
        for use in lab_operations(lab):
            with pytest.raises(RuntimeError, match=SECOND_THREAD_PATTERN):
                call_in_thread(use)
        assert lab.client().get("n") is None
        assert "INCR" not in lab.scenario().to_json()


def test_threads_that_take_turns_get_the_right_replies():
    with SingleLab() as lab, ThreadPoolExecutor(1) as pool:
        client = lab.client()
        pool.submit(client.set, "code", 1, ex=60).result()
        assert client.get("code") == b"1"
        lab.run_for(61)
        assert pool.submit(client.get, "code").result() is None
        assert client.blpop("jobs", 2) is None
        assert call_in_thread(lambda: client.incr("n")) == 1  # it began after the wait


@pytest.mark.parametrize(
    "pop",
    [
        lambda lab: lab.client().blpop("jobs", 2),
        lambda lab: lab.run(lab.async_client().blpop("jobs", 2)),
    ],
)
def test_a_thread_that_comes_too_late_for_a_wait_fails_the_block(pop):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()  # the thread is older than the lab, which doesn't inspect it
        with pytest.raises(RuntimeError, match=r"caught.*too late"), SingleLab() as lab:  # noqa: PT012
            client = lab.client()
            pop(lab)
            pool.submit(client.rpush, "jobs", "a").exception()


def test_the_main_thread_can_come_too_late_too():
    with SingleLab() as lab:
        call_in_thread(lambda: lab.client().blpop("jobs", 2))
        with pytest.raises(RuntimeError, match=SECOND_THREAD_PATTERN):
            lab.client().rpush("jobs", "too late")


@pytest.mark.parametrize("make", LAB_CLASSES)
def test_a_lab_is_made_and_closed_in_one_thread_and_used_in_another(make):
    def set_and_get_key():
        client = lab.client(lab.find() if make is CacheLab else None)
        client.set("a", 1)
        with lab.clock():
            time.sleep(0.1)
        return client.get("a")

    with warnings.catch_warnings(action="error"), make() as lab:
        assert call_in_thread(set_and_get_key) == b"1"


def test_a_view_may_use_the_lab_from_any_thread():
    with warnings.catch_warnings(action="error"), SingleLab() as lab:
        view = lab.view()
        with lab.clock():
            before = lab.now
            call_in_thread(view.watch.sample)
        assert lab.now > before
