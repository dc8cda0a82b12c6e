"""A search points out why its pass may prove nothing, and stays quiet about a sound test."""

import asyncio
import threading
from functools import partial
from unittest import TestCase

import pytest
import redis
import redis.asyncio

from redislab import races
from redislab.deployment import Deployment
from redislab.deployment.topologies import TOPOLOGIES
from tests.races.conftest import PATIENT
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.integration

ONE_ORDER = {"order": "a3-b3"}


@pytest.fixture
def count(client):
    client.flushall()
    return partial(client.incr, "n")


@pytest.mark.parametrize("database", [0, 3])
def test_keys_that_the_search_erases_are_named(search, deployment, database):
    with redis.Redis.from_url(f"{deployment.url}/{database}") as client:
        client.mset({"stock": 5, "unrelated": 1})
        sell = partial(client.decr, "stock")
        result = search(sell, sell, check=lambda: True, **ONE_ORDER)
    [mistake] = result.mistakes
    assert "written before the search: stock. Redis is emptied" in mistake
    assert mistake in repr(result)


def test_keys_that_setup_writes_or_a_search_left_are_no_mistake(search, client, count):
    client.set("n", 5)
    options = {"check": lambda: True, **ONE_ORDER}
    assert search(count, count, setup=lambda: client.set("n", 5), **options).mistakes == ()
    client.set("unrelated", 1)
    assert search(count, count, **options).mistakes == ()
    client.set("n", 5)
    assert search(count, count, **options).mistakes


@pytest.mark.parametrize("topology", sweep(TOPOLOGIES, always=["sentinel", "ring"]))
def test_erased_keys_are_found_in_every_topology(topology):
    with Deployment(topology) as deployment:
        options = {"protocol": 2, "driver_info": None}
        with redis.Redis.from_url(deployment.url, **options) as client:
            key = next(each for each in "abcdefgh" if can_set(client, each))
            count = partial(client.incr, key)
            options = {"check": lambda: True, **ONE_ORDER, **PATIENT}
            [mistake] = races.find_race(deployment, count, count, **options).mistakes
    assert f"before the search: {key}." in mistake


def can_set(client, key):
    try:
        return client.set(key, 1)
    except redis.ResponseError:  # another node of the cluster has its slot
        return False


def test_a_check_that_returns_none_for_a_lost_write_is_pointed_out(search, client, count):
    def replace():
        if count() == 2:
            client.set("second", 1)

    actors = replace, count
    result = search(*actors, check=lambda: client.get("second") and client.get("n"))
    assert result.passed
    assert result.mistakes[0].startswith("The check returned None after the order a3-b3,")


def test_a_check_that_always_returns_none_is_a_mistake_unless_it_asserts(search, client, count):
    def returns():
        return client.get("n") and client.get("typo")

    def asserts():
        assert client.get("typo") is None

    def is_mistake(check):
        return bool(search(count, count, check=check, **ONE_ORDER).mistakes)

    def forgets_to_return():
        client.get("n") == b"3"  # noqa: B015

    class Checks:
        def verified(self):
            asserts()

        def run(self):
            assert client.get("n")

    checks, lookup = Checks(), lambda: client.hgetall("cart").get(b"x")
    assert all(map(is_mistake, [returns, forgets_to_return, lookup, lambda: client.get("typo")]))
    sound = [
        asserts,
        checks.verified,
        lambda: asserts(),  # noqa: PLW0108
        lambda: checks.run(),  # noqa: PLW0108
        lambda: TestCase().assertIsNone(client.get("typo")),  # noqa: PT009
    ]
    assert not any(map(is_mistake, sound))


def test_an_actor_that_bypasses_the_url_is_pointed_out(search, deployment, count):
    direct = partial(deployment.lab.client().incr, "n")
    [mistake] = search(count, direct, check=lambda: True).mistakes
    assert mistake.startswith("incrby (b) sent no command to the URL")
    assert search(count, direct, check=lambda: True, all_use_redis=False).mistakes == ()


def test_commands_on_two_connections_at_once_make_the_search_incomplete(search, deployment):
    client = redis.asyncio.Redis.from_url(deployment.url)

    async def read():
        return await asyncio.gather(client.get("a"), client.get("b"))

    async def connect():
        await asyncio.gather(*(client.ping() for _ in range(3)))

    options = {"setup": connect, "settle_seconds": 0.05 * TIMEOUT_SCALE, "max_orders": 2}
    result = search(read, lambda: client.mset({"a": 1, "b": 1}), check=lambda: True, **options)
    assert "read (a) sent commands on several connections" in " ".join(result.incomplete_reasons)
    search(client.dbsize, client.dbsize, check=client.aclose, **ONE_ORDER)


@pytest.mark.parametrize("channel", ["news", "typo"])
def test_a_subscriber_does_not_time_out_because_its_publisher_is_held(search, client, channel):
    with client.pubsub() as subscriber:
        subscriber.subscribe("news", "typo")
        assert [subscriber.get_message(timeout=10)["type"] for _ in range(2)] == ["subscribe"] * 2

        def listen():
            return subscriber.get_message(timeout=TIMEOUT_SCALE)

        def setup():
            while subscriber.get_message(timeout=0.01):
                pass

        result = search(
            listen,
            lambda: client.publish(channel, "hello"),
            setup=setup,
            check=lambda results: bool(results[0]) and results[0]["channel"] == "news",
        )
    assert (result.passed, result.mistakes) == (channel == "news", ())
    assert "published to a subscriber" in " ".join(result.incomplete_reasons)


def test_a_wait_that_the_search_prolonged_is_named(search, count):
    ready = threading.Event()

    def wait():
        count()
        return ready.wait(0.2)

    result = search(wait, count, check=lambda results: results[0], **ONE_ORDER)
    assert "wait (a) took" in repr(result)
    assert "pass a shorter stall_seconds" in repr(result)
