"""The orders that a search tries, and what it reports about them."""

import asyncio
import math
import uuid

import pytest
import redis
import redis.asyncio

from redislab import races
from redislab.deployment import Deployment
from tests.races.conftest import PATIENT
from tests.tiers import sweep

pytestmark = pytest.mark.integration

FILL_WITH_LEASE = """
if redis.call('GET', KEYS[2]) == ARGV[1] then return redis.call('SET', KEYS[1], ARGV[2]) end
"""


def cache_aside(client):
    """Return the actors and the options of a reader and a writer that can leave a stale value."""
    database = {}

    def reader():
        if client.get("price") is None:
            client.set("price", database["price"])

    def writer():
        database["price"] = "12"
        client.delete("price")

    options = {
        "setup": lambda: database.update(price="10"),
        "check": lambda: client.get("price") != "10",
    }
    return (reader, writer), options


def test_cache_aside_is_stale_in_3_of_56_orders(search, client):
    actors, options = cache_aside(client)
    result = search(*actors, **options)
    assert (result.orders_failed, result.orders_tried) == (3, math.comb(5 + 3, 3))
    assert repr(result).splitlines() == [
        "3 of 56 orders failed. The shortest is a3-b3-a2:",
        "  reader (a)  starts",
        "  reader (a)  GET price -> (nil)",
        "  writer (b)  starts",
        "  writer (b)  DEL price -> 0",
        "  writer (b)  returns",
        "  reader (a)  SET price 10 -> OK",
        "  reader (a)  returns",
        "The check returned False.",
        'To replay it, pass order="a3-b3-a2".',
        "The search is complete.",
    ]
    with pytest.raises(AssertionError, match="SET price 10"):
        result.raise_if_failed()
    assert result.replay().shortest.rows == result.shortest.rows
    assert repr(result.replay("a5-b3")) == "0 of 1 order failed.\nOnly this order was replayed."
    last = result.draw().recording.frames[-1].state
    assert last["lanes"] == ["reader (a)", "Redis", "writer (b)"]
    assert ["writer (b)", "Redis", "DEL price -> 0"] in last["rows"]
    assert last["caption"] == "Order a3-b3-a2: The check returned False."
    assert last["verdict"] == "bad"


@pytest.mark.redis
def test_real_redis_has_the_same_orders_despite_a_handshake_in_each():
    with (
        Deployment("single", "redis", password="secret") as real,
        redis.Redis.from_url(f"{real.url}/3", decode_responses=True, client_name="x") as client,
    ):
        actors, options = cache_aside(client)

        def setup():
            options["setup"]()
            client.connection_pool.disconnect()

        result = races.find_race(real, *actors, setup=setup, check=options["check"], **PATIENT)
    assert (result.orders_failed, result.orders_tried, result.is_complete) == (3, 56, True)


def test_a_lease_passes_all_120_orders_although_its_script_must_be_loaded(search, client):
    database, fill = {}, client.register_script(FILL_WITH_LEASE)
    client.script_flush()

    def reader():
        token = uuid.uuid4().hex
        if client.get("price") is None and client.set("lease", token, nx=True):
            fill(["price", "lease"], [token, database["price"]])

    def writer():
        database["price"] = "12"
        client.delete("price", "lease")

    result = search(
        reader,
        writer,
        setup=lambda: database.update(price="10"),
        check=lambda: client.get("price") != "10",
    )
    assert (result.orders_failed, result.orders_tried, result.is_complete) == (0, 120, True)
    assert result.shortest is None


@pytest.mark.parametrize("transaction", sweep([True, False], always=[True]))
def test_a_pipeline_is_one_round_trip(search, client, transaction):
    def count():
        return client.pipeline(transaction).incr("n").expire("n", 60).execute()[0]

    result = search(count, count, check=lambda counts: sorted(counts) == [1, 2])
    assert (result.passed, result.orders_tried, result.is_complete) == (True, 20, True)


def test_a_pipeline_in_many_packets_is_one_round_trip(search, client):
    def fill():
        pipeline = client.pipeline(transaction=False)
        for number in range(100):
            pipeline.set(f"page:{number}", "x" * 2000)
        pipeline.execute()

    result = search(fill, client.dbsize, check=lambda x: x[1] in {0, 100})
    assert (result.passed, result.orders_tried, result.is_complete) == (True, 20, True)


@pytest.mark.parametrize(
    ("watches", "order"),
    sweep([(True, "a5-b7-a8"), (True, None), (False, None)], always=[(True, "a5-b7-a8")]),
)
def test_only_watch_keeps_the_last_item_from_being_sold_twice(search, client, watches, order):
    def sell(pipeline):
        has_stock = int((pipeline if watches else client).get("stock")) > 0
        pipeline.multi()
        if has_stock:
            pipeline.decr("stock")
        return has_stock

    def buy():
        return client.transaction(sell, *["stock"][:watches], value_from_callable=True)

    result = search(
        buy, buy, setup=lambda: client.set("stock", 1), check=lambda x: sum(x) == 1, order=order
    )
    assert (result.passed, result.is_complete) == (watches, True)


@pytest.mark.parametrize(("bystanders", "orders"), sweep([(0, 20), (1, 140)], always=[(0, 20)]))
def test_skipping_equivalent_orders_loses_no_outcome(
    search, client, monkeypatch, bystanders, orders
):
    def outcomes(small):
        seen, log = set(), []

        def actor(name):
            log.append(name)
            log.append((name, client.incr("n")))

        monkeypatch.setattr("redislab.races.search._SMALL_SEARCH_ORDERS", small)
        actors = [lambda name=name: actor(name) for name in range(2)]
        actors += [lambda: log.append("bystander")] * bystanders
        result = search(*actors, setup=log.clear, check=lambda: seen.add(tuple(log)))
        assert result.is_complete
        return seen, result.orders_tried

    (everything, all_orders), (reduced, fewer_orders) = outcomes(math.inf), outcomes(0)
    assert all_orders == orders > fewer_orders
    assert reduced == everything


def test_an_exception_fails_its_order(search, client):
    def read():
        return len(client.get("name"))

    result = search(lambda: client.set("name", "Ada"), read, check=lambda: True)
    assert (result.orders_failed, result.orders_tried) == (10, 20)
    assert "read (b) raised TypeError: " in repr(result)
    with pytest.raises(AssertionError) as failure:
        result.raise_if_failed()
    assert isinstance(failure.value.__cause__, TypeError)


def test_a_broken_check_names_the_order(search, client):
    with pytest.raises(KeyError) as failure:
        search(client.dbsize, client.dbsize, check=lambda: {}["typo"])
    assert "after the order a3-b3" in failure.value.__notes__[0]


def test_a_replay_says_when_the_actors_have_changed(search, client):
    result = search(client.dbsize, client.dbsize, check=lambda: True, order="a5-b3")
    assert result.incomplete_reasons == ("the actors no longer fit a5-b3, and ran as a3-b3",)


def test_async_actors_keep_their_client_from_one_search_to_the_next(search, deployment):
    client = redis.asyncio.Redis.from_url(deployment.url)

    async def count():
        await client.set("n", int(await client.get("n") or 0) + 1)

    async def check():
        assert await client.get("n") == b"2"

    assert not search(count, count, check=check, order="a3-b5-a2").passed
    assert search(count, count, check=check, order="a5-b5").passed
    assert search(count, count, check=client.aclose, order="a5-b5").passed


def test_async_code_must_search_on_its_own_loop(search, deployment):
    async def main():
        async with redis.asyncio.Redis.from_url(deployment.url) as client:
            await client.ping()
            actors, options = [lambda: client.incr("n")] * 2, {"check": lambda x: x != [2, 1]}
            with pytest.raises(RuntimeError, match="would block the event loop"):
                search(*actors, **options)
            result = await races.find_race_async(deployment, *actors, **options, **PATIENT)
            bound = asyncio.get_running_loop().create_future()
            with pytest.raises(RuntimeError, match="belongs to another event loop"):
                await asyncio.to_thread(search, lambda: bound, dict, **options)
            return result

    result = asyncio.run(main())
    assert (result.orders_failed, result.orders_tried) == (10, 20)


@pytest.mark.parametrize(
    ("actors", "options", "error", "message"),
    [
        ([dict], {}, ValueError, "two or three actors, not 1"),
        ([dict] * 4, {}, ValueError, "two or three actors, not 4"),
        ([dict, 200], {}, TypeError, "200 is not callable"),
        ([dict, dict], {"order": "a1-c1"}, ValueError, "not an order of 2 actors"),
        ([dict, dict], {"max_orders": 0}, ValueError, "max_orders must be positive"),
        ([dict, dict], {"max_order": 5}, TypeError, "max_order"),
        ([dict, dict], {}, RuntimeError, "no actor sent a command"),
        ([dict, lambda: 1 / 0], {}, RuntimeError, "raised ZeroDivisionError"),
    ],
)
def test_a_search_that_would_prove_nothing_is_rejected(search, actors, options, error, message):
    with pytest.raises(error, match=message):
        search(*actors, check=lambda: True, **options)
