"""The final code of lesson 7.12, taken from its notebook, in every order of its steps.

A step is a Redis command, an SQL statement or a commit. Each request has its own connection to a
database file, so it sees only what the others have committed.
"""

import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

import pytest

from redislab import ClusterLab, SingleLab
from redislab.lessons.caching.shop import PRODUCTS, open_shop
from tests.book.claims.stepwise import Request
from tests.lost_replies import LossyClient
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server

SOURCE = "\n".join(lesson_code("07-caching/invalidating-pages", solutions=False))
SET_PRICE = ("set_price", 1, 35)
MOVE = ("move_product", 3, "office")
MOVE_AGAIN = ("move_product", 3, "garden")
READ = ("category_page", "kitchen", "USD")
READ_OFFICE = ("category_page", "office", "USD")
# Each of these happens as one step, at any moment.
EVENTS = ("evict the version", "evict the pages", "another read")


def load_code(old="", new=""):
    """Return the lesson's functions, with one piece of their code replaced."""
    assert old in SOURCE
    return load_definitions([SOURCE.replace(old, new)])


class Shop:
    """Runs requests in a given order, and finds the reads that are stale."""

    def __init__(self, code, cache, connections, pool):
        self.code, self.cache, self.pool = code, cache, pool
        self.db, *self.connections = connections

    def read(self, category):
        return self.code["category_page"](self.cache, self.db, category, "USD")

    def render(self, category):
        return self.code["render"](self.db, category, "USD")

    def reset(self, start, category):
        with self.db:
            self.db.executemany("REPLACE INTO products VALUES (?, ?, ?, ?)", PRODUCTS)
        self.cache.flushall()
        if start != "cold":
            self.read(category)
        if start == "version only":
            self.happen("evict the pages", category)

    def happen(self, event, category):
        """Let an event happen, and return the page if it is a read."""
        if event == "another read":
            return self.read(category)
        prefix = "version" if event == "evict the version" else "page"
        for key in list(self.cache.scan_iter(f"{prefix}:{category}*")):
            self.cache.delete(key)
        return None

    def run(self, calls, event, start, category, order):
        """Follow an order, and then always the first choice. Return the choices and stale pages."""
        self.reset(start, category)
        requests = [
            Request(self.pool, self.code[name], self.cache, db, *arguments)
            for (name, *arguments), db in zip(calls, self.connections, strict=False)
        ]
        # Nobody sees a lone writer's steps before its commit. The races without an event try
        # their orders anyway, and the others skip them, or they would take minutes.
        if event and calls[0] in (READ, READ_OFFICE):
            while not requests[1].next.commits:
                requests[1].step()
        history = [self.render(category)]  # of the page, as committed
        oldest = 0  # the first entry that a read may return if it begins now
        wrote, began, stale, choices = {}, {}, [], []
        while ready := [*self._ready(requests), *([event] if event else [])]:
            actor = ready[order[len(choices)] if len(choices) < len(order) else 0]
            choices.append((ready.index(actor), len(ready)))
            began.setdefault(actor, oldest)
            if actor == event:
                page, event = self.happen(event, category), None
            else:
                actor.step()
                if (now := self.render(category)) != history[-1]:
                    wrote[actor] = len(history)
                    history.append(now)
                if actor.next:
                    continue
                page, oldest = actor.future.result(), max(oldest, wrote.get(actor, 0))
            if page is not None and page not in history[began[actor] :]:
                stale.append(page)
        page = self.read(category)
        return choices, stale + [page] * (page != history[-1])

    @staticmethod
    def _ready(requests):
        """Return the requests that have a step left, and aren't waiting for the write lock."""
        holders = {each for each in requests if each.db.in_transaction}
        return [x for x in requests if x.next and not (x.next.writes and holders - {x})]

    def search(self, calls, event=None, start="cold", category="kitchen"):
        """Return the number of orders tried, and the stale pages of the first that has any."""
        order, count = [], 0
        while True:
            choices, stale = self.run(calls, event, start, category, order)
            count += 1
            while choices and choices[-1][0] + 1 == choices[-1][1]:
                choices.pop()
            if stale or not choices:
                return count, stale
            order = [at for at, _ in choices]
            order[-1] += 1


@pytest.fixture
def open_with(tmp_path):
    """Return a function that opens a `Shop` on a lab."""
    with ExitStack() as stack:

        def open_on(lab, code=None):
            stack.enter_context(lab)
            connections = [
                stack.enter_context(closing(sqlite3.connect(tmp_path / "shop.db", timeout=0)))
                for _ in range(3)
            ]
            with closing(open_shop()) as source:
                source.backup(connections[0])
            for each in connections:
                each.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF")
            pool = stack.enter_context(ThreadPoolExecutor(2))
            return Shop(code or load_code(), lab.client(decode_responses=True), connections, pool)

        yield open_on


RACES = {
    "price": ([READ, SET_PRICE], "kitchen"),
    "move out": ([READ, MOVE], "kitchen"),
    "move in": ([READ_OFFICE, MOVE], "office"),
    "two moves": ([MOVE, MOVE_AGAIN], "office"),
    "move and price": ([("move_product", 1, "office"), SET_PRICE], "office"),
}
STARTS = ("cold", "version only", "warm")
CASES = [(race, event, start) for race in RACES for event in (None, *EVENTS) for start in STARTS]
CASES_IN_CI = [
    ("price", "evict the version", "warm"),
    ("move out", None, "warm"),
    ("two moves", None, "warm"),
]


@pytest.mark.redis
@pytest.mark.timeout(600)
@pytest.mark.parametrize(("race", "event", "start"), sweep(CASES, always=CASES_IN_CI))
def test_no_order_gives_a_stale_page_even_with_an_eviction(open_with, race, event, start):
    calls, category = RACES[race]
    count, stale = open_with(SingleLab("redis")).search(calls, event, start, category)
    assert stale == []
    assert count > 1


@pytest.mark.redis
@pytest.mark.parametrize(
    ("advice_server", "lab_class"),
    sweep(
        [(x, lab) for x in (REDIS_7, REDIS_8, VALKEY) for lab in (SingleLab, ClusterLab)],
        always=[(REDIS_8, ClusterLab)],
    ),
    indirect=["advice_server"],
)
def test_the_code_holds_on_every_server_and_in_a_cluster(advice_server, lab_class, open_with):
    shop = open_with(lab_class("redis"))
    # The reader's five steps and the writer's three can be merged in 56 ways.
    assert shop.search([READ, SET_PRICE]) == (56, [])
    assert shop.search([SET_PRICE], "evict the version", "warm") == (4, [])
    for category in ("kitchen", "office"):
        assert shop.search([MOVE], "another read", "warm", category) == (7, [])


LATE_KEY = 'cache.set(f"page:{category}:{current_version(cache, category)}:{currency}:1", page)'
WITH_TIME = "ARGV[1] .. table.concat(redis.call('TIME'), '.')"
MISTAKES = {
    "a version that repeats": (WITH_TIME, "'1'", "price", None),
    "the version after the query": ("cache.set(key, page, ex=300)", LATE_KEY, "price", None),
    "only the new category": ('cache.delete(f"version:{old}")', "", "move out", None),
    "no lock": ('db.execute("BEGIN IMMEDIATE")', "", "two moves", "another read"),
}


@pytest.mark.redis
@pytest.mark.parametrize("mistake", sweep(MISTAKES, always=list(MISTAKES)[:3]))
def test_the_search_finds_each_mistake_that_the_lesson_warns_of(open_with, mistake):
    old, new, race, event = MISTAKES[mistake]
    calls, category = RACES[race]
    shop = open_with(SingleLab("redis"), load_code(old, new))
    assert shop.search(calls, event, "cold", category)[1]


@pytest.mark.redis
@on_every_server(always=[REDIS_8])
def test_no_lost_reply_gives_a_stale_page_unless_the_version_lacks_the_time(open_with):
    lab = SingleLab("redis")
    shop = open_with(lab)

    def read_and_update():
        shop.read("kitchen")
        shop.code["set_price"](shop.cache, shop.db, 2, 20)

    def stale_after_each(name, *arguments, code=shop.code):
        runs = lossy.lose_each_reply(
            lambda: shop.reset("cold", "kitchen"),
            lambda: code[name](lossy.client, shop.db, *arguments),
            read_and_update,
        )
        return [shop.read("kitchen") != shop.render("kitchen") for _ in runs]

    with closing(LossyClient(lab, decode_responses=True)) as lossy:
        assert stale_after_each(*READ) == [False] * 4
        assert stale_after_each(*SET_PRICE) == [False]
        assert stale_after_each(*MOVE) == [False] * 2
        without_time = load_code(WITH_TIME, "ARGV[1]")
        assert stale_after_each(*READ, code=without_time) == [False, True, False, False]


def test_a_new_exchange_rate_gets_a_new_page(open_with):
    shop = open_with(SingleLab())
    shop.read("kitchen")
    shop.code["RATES"]["USD"] = 2
    assert "Kettle 80.00" in shop.read("kitchen")


def test_a_lost_delete_leaves_the_old_page_for_five_minutes(open_with):
    lab = SingleLab()
    shop = open_with(lab)
    old = shop.read("kitchen")
    shop.code["write_price"](shop.db, 1, 35)
    assert shop.read("kitchen") == old
    assert [shop.cache.ttl(key) for key in shop.cache.keys("page:*")] == [300]


@pytest.mark.redis
@on_every_server(always=[REDIS_7])
def test_lru_evicts_the_tag_of_a_page_that_is_being_read():
    with SingleLab("redis") as lab:
        cache = lab.client(decode_responses=True)
        load_code()["store_tagged"](cache, "page", "Kettle 40", "tag")
        cache.config_set("maxmemory-policy", "allkeys-lru", "maxmemory-samples", 64)
        # LRU counts whole seconds, and picks at random among keys of the same age.
        lab.wait_until(lambda _: cache.object("idletime", "tag") >= 1, 30)
        cache.mset({f"other:{number}": "x" * 1000 for number in range(500)})
        lab.wait_until(lambda _: cache.object("idletime", "other:0") >= 1, 30)
        cache.config_set("maxmemory", cache.info("memory")["used_memory"])
        for number in range(2000):
            cache.get("page")
            cache.set(f"new:{number}", "x" * 1000)
            if not cache.exists("tag"):
                break
        assert (cache.exists("tag"), cache.exists("page")) == (0, 1)
