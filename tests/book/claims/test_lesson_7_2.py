"""What the lesson on transactions says, checked on real Redis with the notebook's own code."""

import asyncio
import re
import sqlite3
from contextlib import closing
from dataclasses import replace
from functools import cache

import pytest
import redis.asyncio

from book.tools.solutions import read_notebook
from redislab import ReplicationLab, SingleLab
from redislab.experiments.flash_sale import explore, limiter, run_failover, sale
from tests.conventions.source_files import ROOT
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, on_every_server

pytestmark = pytest.mark.redis

ALONE = sale(stock=5, customers=("alice",))


@cache
def cells():
    return read_notebook(ROOT / "notebooks/07-caching/sold-twice.ipynb").cells


@cache
def lesson():
    return load_definitions(lesson_code("07-caching/sold-twice"))


def text():
    return "\n".join(cell.source for cell in cells() if cell.cell_type == "markdown")


def table():
    rows = re.findall(r"(?m)^\| `(buy\w*)` \| (.*) \|$", text())
    return {name: row.split(" | ") for name, row in rows}


@pytest.fixture
def lab():
    with SingleLab("redis") as lab:
        yield lab


def loses_an_item_to_an_error(lab, buy):
    lab.client().mset({"stock": 1, "orders": "not a list"})
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        lab.run(buy(lab.async_client(), "alice"))
    return lab.client().get("stock") != b"1"


@pytest.mark.parametrize("name", sweep(table(), always=["buy_with_lua", "buy_once"]))
def test_table_says_what_each_version_survives(name, lab):
    buy = lesson()[name]
    problems = [
        explore(buy, sale(), "redis").failure,
        explore(buy, ALONE, "redis", fault="crash").failure,
        loses_an_item_to_an_error(lab, buy),
        explore(buy, ALONE, "redis", fault="lost reply").failure,
        run_failover(buy, "redis").problem,
    ]
    assert ["**wrong**" if each else "ok" for each in problems] == table()[name]


@pytest.mark.parametrize(
    ("name", "scenario", "fault"),
    [
        pytest.param("buy_with_watch", sale(), "crash", marks=pytest.mark.exhaustive),
        ("buy_with_lua", sale(), "lost reply"),
        ("allow", limiter(), "crash"),
        ("allow_with_multi", limiter(), "lost reply"),
    ],
)
def test_every_simulated_run_is_the_same_on_real_redis(name, scenario, fault):
    simulated, real = (
        [str(run) for run in explore(lesson()[name], scenario, world, fault=fault).runs]
        for world in ("sim", "redis")
    )
    assert simulated == real


def test_retry_tells_the_buyer_of_the_last_item_that_it_is_sold_out():
    last = sale(stock=1, customers=("alice",))
    run = explore(lesson()["buy_with_lua"], last, "redis", fault="lost reply").failure
    assert (run.answers, run.data["orders"]) == ({"alice": False}, ["alice"])


def test_decr_alone_sells_the_last_item_once_and_leaves_a_negative_stock():
    async def buy(cache, _order):
        return await cache.decr("stock") >= 0

    runs = explore(buy, sale(), "redis").runs
    assert [sum(run.answers.values()) for run in runs] == [1, 1]
    assert [run.data["stock"] for run in runs] == ["-1", "-1"]


@pytest.mark.parametrize(
    "data", [{"stock": "1.0"}, {"stock": "1e3"}, {"stock": "many"}, {"stock": 1, "orders": "x"}]
)
def test_buy_once_writes_nothing_when_a_command_fails(lab, data):
    client = lab.client()
    client.mset(data)
    before = {key: client.dump(key) for key in client.scan_iter()}
    with pytest.raises(redis.ResponseError):
        lab.run(lesson()["buy_once"](lab.async_client(), "alice"))
    assert {key: client.dump(key) for key in client.scan_iter()} == before


def test_retried_limiter_counts_twice():
    one = replace(limiter(), requests={"request": ("alice",)})
    runs = explore(lesson()["allow_with_multi"], one, "redis", fault="lost reply").runs
    assert [run.data["rate:alice"] for run in runs] == ["1", "2"]


def test_limiter_keeps_the_minute_that_expire_would_restart(lab):
    client = lab.client()
    client.set("rate:alice", 5, ex=30)
    assert not lab.run(lesson()["allow_with_multi"](lab.async_client(), "alice"))
    assert client.ttl("rate:alice") <= 30
    client.expire("rate:alice", 60)
    assert client.ttl("rate:alice") > 30


def test_counter_does_not_expire_in_the_middle_of_a_transaction(lab):
    outlast_the_ttl = (
        "local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end "
        "local start = now() while now() < start + 0.03 do end"
    )
    pipeline = lab.client().pipeline().set("rate", 5, px=10).eval(outlast_the_ttl, 0)
    assert pipeline.incr("rate").execute()[-1] == 6


def test_after_an_error_a_transaction_continues_and_a_script_stops(lab):
    client = lab.client(decode_responses=True)
    client.set("orders", "not a list")
    client.pipeline().incr("a").rpush("orders", 1).incr("b").execute(raise_on_error=False)
    script = "redis.call('INCR', 'a') redis.call('RPUSH', 'orders', 1) redis.call('INCR', 'b')"
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        client.eval(script, 0)
    assert client.mget("a", "b") == ["2", "1"]


@pytest.mark.parametrize("ending", [b"DECRR b\r\nEXEC\r\n", b"DECR\r\nEXEC\r\n", b""])
def test_transaction_runs_nothing_after_a_queuing_error_or_without_exec(lab, ending):
    replies = lab.exchange(b"MULTI\r\nINCR a\r\n" + ending, wait_s=10)
    assert b"+QUEUED" in replies
    assert not lab.client().exists("a")


def test_wait_prevents_the_second_yes_only_if_the_confirming_replica_is_promoted():
    buy = lesson()["buy_and_wait"]
    assert run_failover(buy, "redis").answers == {"bob": True}
    assert run_failover(buy, "redis", replicas=2).answers == {"alice": True, "bob": True}


@on_every_server(always=[REDIS_8])
def test_order_stays_in_place_but_no_retry_confirms_it_until_a_replica_has_it():
    with ReplicationLab("redis", replicas=1) as lab:
        master, replica = lab.master, lab.replicas[0]

        def buy(order):
            """Buy over a new connection, which has written nothing yet."""
            return lab.run(lesson()["buy_and_wait"](lab.async_client(master), order))

        assert lab.client(master).pipeline(False).set("stock", 1).wait(1, 30_000).execute()[1]
        lab.pause(replica)
        for _attempt in range(2):
            with pytest.raises(redis.TimeoutError, match="may or may not"):
                buy("alice")
        assert buy("bob") is False
        lab.resume(replica)
        assert lab.client(master).pipeline(False).set("awake", 1).wait(1, 30_000).execute()[1]
        assert buy("alice") is True
        for node in (master, replica):
            assert lab.client(node).lrange("orders", 0, -1) == [b"alice"]


async def buy_through_a_breaking_relay(node, connect, buy):
    """Buy through a TCP relay that closes the connection instead of passing on a sale's reply."""
    sales = []

    async def relay(reader, writer):
        replies, server = await asyncio.open_connection(node.host, node.port)

        async def pass_replies():
            while (data := await replies.read(65536)) and sales != [writer]:
                writer.write(data)
            writer.close()

        passing = asyncio.create_task(pass_replies())
        while data := await reader.read(65536):
            if b"RPUSH" in data:
                sales.append(writer)
            server.write(data)
        server.close()
        await passing

    async with await asyncio.start_server(relay, "127.0.0.1", 0) as listener:
        client = connect(listener.sockets[0].getsockname()[1])
        try:
            return await buy(client, "alice")
        except redis.ConnectionError:
            return "error"
        finally:
            await client.aclose()


CLIENTS = {
    "constructor": lambda port: redis.asyncio.Redis(host="127.0.0.1", port=port),
    "from_url": lambda port: redis.asyncio.from_url(f"redis://127.0.0.1:{port}"),
}


@pytest.mark.parametrize(
    ("client", "name", "answer", "orders"),
    [
        ("constructor", "buy_with_lua", True, 2),
        ("constructor", "buy_once", True, 1),
        ("from_url", "buy_with_lua", "error", 1),
        ("from_url", "buy_with_watch", True, 2),
    ],
)
def test_lost_reply_with_the_defaults_of_redis_py(lab, client, name, answer, orders):
    lab.client().set("stock", 5)
    buying = buy_through_a_breaking_relay(lab.node, CLIENTS[client], lesson()[name])
    assert asyncio.run(buying) == answer
    assert lab.client().llen("orders") == orders


def test_sql_refuses_a_retry_and_an_oversale_and_rolls_back():
    statements = re.search(r"(?s)```sql\n(.*?);\n```", text())[1].split(";")
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as db:
        db.executescript(
            "CREATE TABLE orders (id TEXT PRIMARY KEY);"
            "CREATE TABLE products (id TEXT, stock INTEGER CHECK (stock >= 0));"
            "INSERT INTO products VALUES ('tea', 1)"
        )

        def buy(order):
            try:
                for statement in statements:
                    db.execute(statement, {"order": order, "product": "tea"})
            except sqlite3.IntegrityError as error:
                db.rollback()
                return str(error).split()[0]
            return "sold"

        assert [buy("alice"), buy("alice"), buy("bob")] == ["sold", "UNIQUE", "CHECK"]
        assert db.execute("SELECT orders.id, stock FROM orders, products").fetchall() == [
            ("alice", 0)
        ]
