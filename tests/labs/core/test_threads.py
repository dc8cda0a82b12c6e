"""In `sim`, use from a second thread is always reported, but a lab can move between threads."""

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


def test_every_use_from_another_thread_is_refused_if_warnings_are_errors():
    with SingleLab() as lab, warnings.catch_warnings(action="error"):
        for use in lab_operations(lab):
            with pytest.raises(RuntimeWarning, match=SECOND_THREAD_PATTERN):
                call_in_thread(use)
        assert lab.client().get("n") is None


def test_each_lab_warns_once_at_the_callers_line():
    with warnings.catch_warnings(record=True, action="default") as caught:
        for _ in range(2):
            with SingleLab() as lab:
                client = lab.client()
                with lab.clock():
                    client.incr("n")
                assert [call_in_thread(lambda c=client: c.incr("n")) for _ in range(2)] == [2, 3]
    assert [(each.category, each.filename) for each in caught] == [(RuntimeWarning, __file__)] * 2


def test_warning_is_issued_even_if_the_first_thread_has_ended():
    with SingleLab() as lab:
        assert call_in_thread(lambda: lab.client().blpop("jobs", 2)) is None
        with pytest.warns(RuntimeWarning, match=SECOND_THREAD_PATTERN):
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
