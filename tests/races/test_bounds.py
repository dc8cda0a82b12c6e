"""Actors that poll, block, wait or vary: the search ends, and says what it left out."""

import itertools
import threading

import pytest
import redis

from tests.waiting import TIMEOUT_SCALE, until

pytestmark = pytest.mark.integration


def reasons(result):
    assert not result.is_complete
    return " ".join(result.incomplete_reasons)


def test_a_limit_makes_the_search_incomplete(search, client):
    actors = client.dbsize, client.dbsize
    result = search(*actors, check=lambda: True, max_orders=2)
    assert (result.orders_tried, reasons(result)) == (2, "it reached max_orders=2; raise it")
    result = search(*actors, check=lambda: True, max_seconds=1e-9)
    assert (result.orders_tried, reasons(result)) == (1, "it reached max_seconds=1e-09; raise it")


def test_a_spin_lock_has_finitely_many_orders(search, client):
    def count():
        with client.lock("lock", sleep=0.001):
            client.incr("n")

    result = search(count, count, check=lambda: client.get("n") == "2", max_orders=25)
    assert result.passed
    assert "polls with SET" in reasons(result)


def test_a_double_check_is_not_polling(search, client):
    def read():
        return client.get("price") or client.get("price")

    assert search(read, lambda: None, check=lambda: True).is_complete


def test_a_poller_can_take_a_lock_that_was_released_too_early(search, client):
    def first():
        client.delete("lock")
        client.rpush("log", "first")

    def second():
        tries = next(n for n in itertools.count(1) if client.set("lock", 1, nx=True))
        client.rpush("log", "second")
        return tries

    def check(results):
        return results[1] == 1 or client.lindex("log", 0) == "first"

    options = {"setup": lambda: client.set("lock", 1), "check": check}
    result = search(first, second, **options, order="b3-a2-b4-a3")
    assert (result.passed, result.is_complete) == (False, True)


def test_endless_polling_ends_at_the_step_limit(search, client):
    def poll():
        for _ in range(30):
            client.get("never")

    result = search(poll, client.dbsize, check=lambda: True, max_steps=10, max_orders=3)
    assert result.passed
    assert "more than max_steps=10" in reasons(result)


def test_a_blocking_command_waits_for_the_other_actor(search, client):
    result = search(
        lambda: client.blpop("jobs"),
        lambda: client.rpush("jobs", "mail"),
        check=lambda results: results[0][1] == "mail",
    )
    assert result.passed
    assert "blocking command" in reasons(result)


def test_actors_that_wait_for_a_thread_lock_pass(search, client):
    lock = threading.Lock()

    def count():
        with lock:
            client.set("n", int(client.get("n") or 0) + 1)

    result = search(
        count, count, check=lambda: client.get("n") == "2", stall_seconds=0.1, max_orders=6
    )
    assert (result.passed, result.orders_tried) == (True, 6)
    assert "silent for stall_seconds" in reasons(result)


def test_waiting_for_a_stalled_actor_causes_no_timeout_in_another(search, deployment):
    lock, timeout = threading.Lock(), 0.3 * TIMEOUT_SCALE
    with redis.Redis.from_url(deployment.url, socket_timeout=timeout) as client:

        def count():
            with lock:
                return client.incr("n")

        options = {"stall_seconds": timeout / 2, "order": "a1-b1-a2-b2"}  # tripled at first
        assert search(count, count, check=lambda counts: counts == [1, 2], **options).passed


def test_an_actor_that_blocks_forever_fails_and_is_disconnected(search, client):
    ended = threading.Event()

    def wait():
        connection = client.connection_pool.make_connection()  # without the client's retries
        try:
            connection.send_command("BLPOP", "never", 0)
            connection.read_response()
        finally:
            connection.disconnect()
            ended.set()

    limits = {"timeout": 0.5 * TIMEOUT_SCALE, "stall_seconds": 0.1}
    result = search(wait, client.dbsize, check=lambda: True, **limits)
    assert result.shortest.failure.startswith("wait (a) didn't finish within timeout=")
    assert "BLPOP never 0 -> (no reply)" in repr(result)
    assert "an actor that hung" in reasons(result)
    until(ended.is_set)


def test_actors_that_change_from_run_to_run_are_reported(search, client):
    runs = itertools.count()

    def vary():
        return client.get("a") if next(runs) == 0 else client.exists("a")

    assert "different commands" in reasons(search(vary, client.dbsize, check=lambda: True))


def test_background_commands_get_through_and_are_reported(search, client):
    stop = threading.Event()

    def tick():
        while not stop.wait(0.001):
            client.incr("ticks")

    thread = threading.Thread(target=tick)
    thread.start()
    try:
        result = search(
            lambda: client.incr("n"),
            lambda: client.incr("n"),
            check=lambda: client.get("n") == "2",
            stall_seconds=0.1,
            max_steps=20,
        )
    finally:
        stop.set()
        thread.join()
    assert result.passed
    assert reasons(result)
