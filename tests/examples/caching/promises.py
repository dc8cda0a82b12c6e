"""What each fix of chapter 7 promises. `t` is a `Trial`, whose `calls` go through the fault."""

import ast
import asyncio
import json
import time
from functools import partial
from types import SimpleNamespace

import redis

from examples.cache import clients
from redislab import SingleLab
from tests.examples.caching.database import Change
from tests.examples.caching.fixes import add_fix
from tests.examples.caching.trials import HUNG_MASTER, LONG, SINGLE, eventually

CROSS_SLOT = "same (key )?slot|different slots"
NO_TRACKING = "no invalidation|client ID|Timeout reading"
NO_WATCH = "watch.* not supported"
UNCONFIRMED = "confirmed without a replica"
FIXES = []
fix = partial(add_fix, FIXES)


async def read_through_the_fault(t, get):
    return set((await t.calls(lambda _: get(t.cache, t.db, t.key))).values())


async def assert_cached(t, *, seconds, at_least=None):
    left = await t.admin.pttl(t.key)
    assert 0 <= left <= 1000 * seconds or (left == -2 and t.expiries(at_least or seconds))


async def is_gone(t, key):
    return not await t.admin.exists(key)


def statements(source, first, last):
    """Compile a cell from the statement that contains `first` to the one that contains `last`."""
    body = ast.parse(source).body
    start, end = (
        next(at for at, node in enumerate(body) if text in ast.unparse(node))
        for text in (first, last)
    )
    return compile(ast.Module(body[start : end + 1], []), "cell", "exec")


# -- 7.1 and 7.5: stale values and misses --------------------------------------------------------


@fix("cache-aside", "get_with_ttl")
@fix("stampede", "ttl_jitter")
async def value_expires(t, get):
    assert await read_through_the_fault(t, get) == {"old"}
    await assert_cached(t, seconds=5, at_least=1.5)


@fix("cache-aside", "double_delete")
async def second_delete_removes_a_stale_set(t, update):
    delete_later, later = t.code.delete_later, []

    async def after_a_stale_set(*arguments):
        later.append(asyncio.current_task())
        await t.admin.set(t.key, "old")
        await delete_later(*arguments)

    t.code.delete_later = after_a_stale_set
    await t.calls(lambda _: update(t.cache, t.db, t.key, "new"))
    assert None in await asyncio.gather(*later, return_exceptions=True)
    assert await is_gone(t, t.key)


@fix("cache-aside", "get_with_lease")
@fix("cache-aside", "get_with_marker")
async def overtaken_reader_stores_nothing(t, get):
    update, read = getattr(t.code, "update_and_mark", t.code.write_then_delete), t.db.read

    async def overtaken(key, **options):
        if (value := await read(key, **options)) == "old":
            await update(t.admin, t.db, key, "new")
        return value

    async def is_cached():
        assert await get(t.cache, t.db, t.key) == "new"
        return await t.admin.get(t.key) == "new"

    t.db.read = overtaken
    assert "old" in await read_through_the_fault(t, get)
    await eventually(is_cached)


@fix("stampede", "single_flight")
@fix("test-your-code", "calm_get")
async def misses_share_a_query(t, get):
    assert await read_through_the_fault(t, get) == {"old"}
    assert t.db.queries <= 1 + t.expiries(1)


@fix("stampede", "serve_stale")
@fix("stampede", "never_wait")
async def one_reader_refreshes_and_the_others_get_the_stale_value(t, get):
    async def is_refreshed():
        return "stale" not in await t.admin.get(t.key)

    async def get_and_report(*arguments):
        value = await get(*arguments)
        is_answered.set()
        return value

    async def outlast_a_reader(key):
        await is_answered.wait()
        return t.db[key]

    t.db.read, is_answered = outlast_a_reader, asyncio.Event()
    await t.admin.set(t.key, json.dumps(["stale", 0]))
    assert "stale" in await read_through_the_fault(t, get_and_report)
    await eventually(is_refreshed)
    assert t.db.queries <= 1 + t.expiries(1)


@fix("stampede", "xfetch")
async def slow_value_is_refreshed_before_it_expires(t, get):
    await t.admin.set(t.key, json.dumps(["stale", 1e15, time.time() + 3600]))
    assert await read_through_the_fault(t, get) == {"old"}
    await assert_cached(t, seconds=t.code.TTL)


@fix("stampede", "negative_caching")
async def missing_row_is_not_queried_again(t, get):
    t.db.rows.clear()
    assert await read_through_the_fault(t, get) == {None}
    t.db.queries = 0
    assert await get(t.cache, t.db, t.key) is None
    assert t.db.queries <= t.expiries(2)


@fix("stampede", "bloom_filter")
async def only_rows_in_the_filter_are_queried(t, get):
    await t.code.add_to_filter(t.admin, ["another"])
    assert await read_through_the_fault(t, get) == {None}
    assert not t.db.queries
    await t.code.add_to_filter(t.cache, [t.key])
    assert await get(t.cache, t.db, t.key) == "old"


@fix("stampede", "insert", key="{}bloom")
async def every_inserted_row_can_be_read(t, insert):
    t.db.rows.clear()
    answers = await t.calls(lambda n: insert(t.cache, t.db, f"{t.key}:{n}", "new"))
    assert len(t.db.rows) == len(answers)
    for key in t.db.rows:
        assert await t.code.bloom_filter(t.cache, t.db, key) == "new"


@fix("stampede", "dogpile", fragment="make_region", fails_with="MovedError|TimeoutError")
async def regions_share_a_query(t, source):
    # The snippet's fixed address, with the trial's timeouts and pool size.
    pool = t.connect_blocking(kind=SINGLE, decode_responses=False).connection_pool

    def get(_):
        exec(source.replace('"port": 6390', '"connection_pool": pool'), names := {"pool": pool})
        return names["region"].get_or_create(t.key, lambda: t.db[t.key])

    assert set((await t.calls(get, blocking=True)).values()) == {"old"}
    assert t.db.queries <= 1 + t.expiries(10)


# -- 7.6 and 7.7: full caches, big keys and hot keys ---------------------------------------------


@fix("eviction", "read_product")
async def export_stores_nothing(t, read):
    client = t.connect_blocking()
    answers = await t.calls(lambda _: read(client, t.db.rows.get, t.key), blocking=True)
    assert set(answers.values()) == {"old"}
    assert await is_gone(t, t.key)


@fix("hot-keys", "hscan", fragment="hscan_iter", key="{}carts")
async def scan_returns_every_field(t, source):
    client, carts = t.connect_blocking(), {str(user): "socks" for user in range(600)}
    code = statements(source, "hscan_iter", "hscan_iter")

    def scan(_):
        exec(code, names := {"client": client})
        return names["carts"] == carts

    await t.admin.hset(t.key, mapping=carts)
    assert all((await t.calls(scan, blocking=True)).values())


@fix("hot-keys", "split", fragment="buckets = {}", key="{}carts:0")
async def every_cart_is_in_its_bucket(t, source):
    client, carts = t.connect_blocking(), {str(user): "socks" for user in (0, 1, 2, 100)}
    code = statements(source, "def cart_key", "hset")
    await t.calls(lambda _: exec(code, {"client": client, "carts": carts}), blocking=True)
    assert {user: await t.admin.hget(t.code.cart_key(user), user) for user in carts} == carts


@fix("hot-keys", "tracking", fragment="def cached_get", fails_with=NO_TRACKING)
async def local_copy_is_invalidated(t, source):
    names = {"__name__": "lesson", "lab": SimpleNamespace(client=t.connect_blocking)}
    exec(statements(source, "listener", "def cached_get"), names)
    t.stack.callback(names["listener"].close)
    get = names["cached_get"]
    await t.admin.set(t.key, "old")
    async with t.during_the_fault():  # from one thread, so no burst can fill the pool
        await asyncio.gather(asyncio.to_thread(get, t.key), return_exceptions=True)
    assert get(t.key) == "old"
    connections = t.deployment.ask(t.deployment.master, "CLIENT LIST")
    listeners = {each["id"] for each in connections if each["sub"] == "1"}
    assert listeners & {each["redir"] for each in connections}, "no invalidation will come"
    await t.admin.set(t.key, "new")
    await eventually(lambda: asyncio.to_thread(lambda: get(t.key) == "new"))


@fix("hot-keys", "log_out", fragment="client.unlink(key)")
async def only_the_sessions_are_deleted(t, log_out):
    client, sessions = t.connect_blocking(), [f"{t.prefix}session:{n}" for n in range(10)]
    for key in (t.key, *sessions):
        await t.admin.set(key, 1)
    await t.calls(lambda _: log_out(client), blocking=True)
    assert not await t.admin.exists(*sessions)
    assert await t.admin.exists(t.key)


# -- 7.4: locks ----------------------------------------------------------------------------------


async def compete(t, acquire, cache):
    """Check that one worker at most gets the lock, and return what the winners got."""
    answers = await t.calls(lambda n: acquire(cache, t.db, f"worker {n}"), raises=cache is t.cache)
    for number in t.answered_in_the_hang:
        del answers[number]  # that lock may have expired since
    won = list(filter(None, answers.values()))
    assert len(won) <= 1 + t.expiries(2)
    return won


@fix("locks", "release", key="{}lock")
@fix("locks", "renew", key="{}lock")
async def only_the_owner_changes_the_lock(t, change):
    await t.admin.set(t.key, "owner")
    await t.calls(lambda n: change(t.cache, t.db, f"worker {n}"))
    assert await t.admin.ttl(t.key) == -1
    await change(t.cache, t.db, "owner")
    if change is t.code.release:
        assert await is_gone(t, t.key)
    else:
        await assert_cached(t, seconds=2)


@fix("locks", "acquire_with_incr", key="{}lock")
@fix("locks", "acquire_with_sequence", key="{}lock")
async def fence_refuses_earlier_holders(t, acquire):
    tokens = [await acquire(t.admin, t.db, "first")]
    await t.admin.delete(t.key)
    tokens += await compete(t, acquire, t.cache)
    await t.admin.delete(t.key)
    row = SimpleNamespace(token=0)
    assert t.code.fence(row, await acquire(t.cache, t.db, "last"))
    assert not any(t.code.fence(row, token) for token in tokens)


@fix("locks", "acquire_majority", key="{}lock")
async def one_worker_gets_the_majority(t, acquire):
    other = t.stack.enter_context(await asyncio.to_thread(SingleLab, "redis")).node
    caches = [t.cache]
    for db in (0, 1):  # these stand for the other two servers
        client = clients.single(other.host, other.port, db=db, socket_timeout=LONG)
        caches.append(await t.stack.enter_async_context(client))
    await compete(t, acquire, caches)
    for each in (t.admin, *caches[1:]):
        await each.delete(t.key)
    await eventually(lambda: acquire(caches, t.db, "last"))


@fix("locks", "acquire_replicated", key="{}lock", fails_with=UNCONFIRMED)
async def lock_is_held_only_with_a_copy(t, acquire):
    await compete(t, acquire, t.cache)
    await t.admin.delete(t.key)
    async with t.paused(*t.deployment.replicas):
        assert not await acquire(t.cache, t.db, "alone"), UNCONFIRMED
    await eventually(lambda: acquire(t.cache, t.db, "last"))


# -- 7.8 and 7.9: outages ------------------------------------------------------------------------


@fix("on-call", "get", fragment="asyncio.shield")
async def answer_is_cached_after_its_caller_has_left(t, get):
    async def cancel_the_caller(_key):
        caller.cancel()
        await asyncio.sleep(0)
        return "late"

    assert await read_through_the_fault(t, get) == {"old"}
    await t.admin.delete(t.key)
    t.db.read = cancel_the_caller
    caller = asyncio.create_task(get(t.cache, t.db, t.key))
    await eventually(lambda: t.admin.exists(t.key))
    assert caller.cancelled()


@fix("test-your-code", "get_price", fragment="fixed = ")
async def price_expires(t, get):
    client = t.connect_blocking()
    answers = await t.calls(lambda _: get(client, t.db, t.key), blocking=True)
    assert set(answers.values()) == {"old"}
    await assert_cached(t, seconds=4)


@fix("test-your-code", "safe_price", fails_with="queried a cached price")
async def database_answers_only_while_redis_does_not(t, get):
    client = t.connect_blocking()
    await t.admin.set(t.key, "cached")
    answers = await t.calls(lambda _: get(client, t.db, t.key), blocking=True, raises=False)
    assert set(answers.values()) <= {"cached", "old"}
    assert t.db.queries <= 2 * (t.fault == HUNG_MASTER), "queried a cached price"


# -- 7.3: failed deletes -------------------------------------------------------------------------


@fix("failed-delete", "write_and_retry")
async def key_is_deleted(t, update):
    await t.admin.set(t.key, "old")
    await t.calls(lambda _: update(t.cache, t.db, t.key, "new"), raises=None)
    assert await is_gone(t, t.key)


@fix("failed-delete", "relay")
@fix("failed-delete", "batch_relay")
@fix("failed-delete", "follow_log")
async def no_delete_is_lost(t, worker):
    keys = [t.key, *(f"{t.key}:{n}" for n in range(5))]
    for key in keys:
        await t.admin.set(key, "old")
        await t.code.write_with_outbox(t.cache, t.db, key, "new")
    await t.calls(lambda _: worker(t.cache, t.db))
    assert not await t.admin.exists(*keys)
    assert not await (t.db.changes() if worker.__name__ == "follow_log" else t.db.outbox())


@fix("failed-delete", "apply_change")
async def newest_change_wins(t, apply):
    answers = await t.calls(lambda n: apply(t.cache, Change(n, 100 - n, t.key, 100 - n)))
    assert int(await t.admin.hget(t.key, "value")) >= 100 - min(answers)


# -- 7.11: job queues ------------------------------------------------------------------------------


@fix("queues", "write_to_cache", fails_with=CROSS_SLOT)
async def acknowledged_writes_reach_the_database(t, update):
    answers = await t.calls(lambda n: update(t.cache, t.db, t.key, n))
    await t.code.flush(t.cache, t.db)
    assert {int(change.value) for change in t.db.log} >= set(answers)
    assert await t.admin.get(t.key) == t.db.rows[t.key]


@fix("queues", "safe_flush", key="{}pending")
async def every_entry_is_saved(t, flush):
    one_worker = asyncio.Lock()

    async def work(_):
        if one_worker.locked():  # the application's other commands compete for the pool
            return await t.cache.llen(t.key)
        async with one_worker:
            return await flush(t.cache, t.db)

    await t.admin.rpush(t.key, *(f"tea={n}" for n in range(5)))
    await t.calls(work)
    assert [int(change.value) for change in t.db.log] == list(range(5))
    assert await is_gone(t, t.key)


# -- 7.2: limiters and sales ---------------------------------------------------------------------


async def assert_two_are_allowed(t, allow):
    allowed = sum((await t.calls(allow)).values())
    assert 2 - (t.fault == HUNG_MASTER) <= allowed <= 2  # a call that timed out may count
    await assert_cached(t, seconds=60)


@fix("sold-twice", "allow_with_multi", key="rate:{}")
async def limiter_counts_in_a_transaction(t, allow):
    def transactions():
        stats = t.deployment.ask(t.deployment.master, "INFO", "commandstats")
        return stats.get("cmdstat_exec", {"calls": 0})["calls"]

    await assert_two_are_allowed(t, lambda _: allow(t.cache, t.prefix))
    await t.cache.aclose()  # a cluster client must reload its slots, as after any timeout
    before = transactions()
    assert not await allow(t.cache, t.prefix)
    assert transactions() == before + 1


@fix("sold-twice", "allow_sliding")
async def window_has_two_requests(t, allow):
    await assert_two_are_allowed(t, lambda n: allow(t.cache, t.key, n, 1000 + n))


@fix("sold-twice", "buy_with_watch", key="{}stock", hash_tag=True, fails_with=NO_WATCH)
@fix("sold-twice", "buy_with_lua", key="{}stock", fails_with=CROSS_SLOT)
async def each_item_is_sold_once(t, buy):
    await t.admin.set(t.key, 2)
    answers = await t.calls(lambda n: buy(t.cache, n))
    orders = await t.admin.lrange(f"{t.prefix}orders", 0, -1)
    assert (len(orders), await t.admin.get(t.key)) == (2, "0")
    assert all(answer in (None, str(n) in orders) for n, answer in answers.items())


@fix("sold-twice", "buy_once", key="{}stock", fails_with=CROSS_SLOT)
async def repeated_order_takes_one_item(t, buy):
    await t.admin.set(t.key, 2)
    assert all((await t.calls(lambda _: buy(t.cache, "alice"))).values())
    assert await t.admin.lrange(f"{t.prefix}orders", 0, -1) == ["alice"]
    assert await t.admin.get(t.key) == "1"


@fix("sold-twice", "buy_and_wait", key="{}stock", hash_tag=True, fails_with=UNCONFIRMED)
async def order_is_confirmed_only_with_a_copy(t, buy):
    async def try_to_buy(cache, order):
        try:
            return await buy(cache, order)
        except redis.TimeoutError as error:
            if "may or may not" not in str(error):
                raise

    await each_item_is_sold_once(t, try_to_buy)
    await t.admin.set(t.key, 2)
    async with t.paused(*t.deployment.replicas):
        assert await try_to_buy(t.cache, "alone") is None, UNCONFIRMED
    await eventually(lambda: try_to_buy(t.cache, "last"))


@fix("sold-twice", "buy_bundle", hash_tag=True, fails_with=NO_WATCH)
async def both_products_are_taken_or_neither(t, buy):
    stock = {t.key: 3, f"{t.prefix}other": 2}
    for key, items in stock.items():
        await t.admin.set(key, items)
    assert sum((await t.calls(lambda _: buy(t.cache, *stock))).values()) == 2
    assert [await t.admin.get(key) for key in stock] == ["1", "0"]


@fix("sold-twice", "cancel", key="{}stock", fails_with=CROSS_SLOT)
async def item_is_returned_once(t, cancel):
    await t.admin.rpush(f"{t.prefix}orders", "alice", "bob")
    await t.calls(lambda _: cancel(t.cache, "alice"))
    assert await t.admin.lrange(f"{t.prefix}orders", 0, -1) == ["bob"]
    assert await t.admin.get(t.key) == "1"
