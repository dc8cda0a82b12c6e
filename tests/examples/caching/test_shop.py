"""What `book/cache-code.md` promises about pages and deploys, on real servers."""

import runpy
import sqlite3
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import count, pairwise

import pytest

from examples.cache import thread_cache
from redislab import SingleLab
from redislab.lessons.caching.shop import open_shop
from tests.conventions.source_files import ROOT
from tests.examples.caching.trials import LONG
from tests.lost_replies import LossyClient
from tests.versions.advice import REDIS_8, on_every_server

pytestmark = pytest.mark.redis

KETTLE, MUG = 1, 3
READERS = 32


@pytest.fixture
def lab():
    with SingleLab("redis") as lab:
        yield lab


@pytest.fixture
def new_shop(lab, tmp_path, monkeypatch):
    """Return a function that starts another process's `Shop`, on the same cache and database."""
    monkeypatch.setitem(sys.modules, "thread_cache", thread_cache)
    shop_class = runpy.run_path(ROOT / "examples/cache/shop.py")["Shop"]
    with closing(open_shop()) as source, closing(sqlite3.connect(tmp_path / "shop.db")) as db:
        source.backup(db)

    def start(release="today", client=None):
        client = client or lab.client(**thread_cache.settings(socket_timeout=LONG))
        return shop_class(client, tmp_path / "shop.db", release)

    return start


@on_every_server(always=[REDIS_8])
def test_the_shop_stays_fresh_through_updates_lost_replies_bursts_and_deploys(lab, new_shop):
    shop, prices = new_shop(), count(101)
    assert shop.page("kitchen", 1) == "Kettle $40, Toaster $30, Mug $8"
    assert shop.page("office", 1) == "Lamp $25, Chair $90, Pen $2"

    shop.set_price(KETTLE, 35)
    assert shop.page("kitchen", 1) == "Kettle $35, Toaster $30, Mug $8"
    assert shop.page("office", 1) == "Lamp $25, Chair $90, Pen $2"
    assert (shop.pages.counts["misses"], shop.pages.counts["hits"]) == (3, 1)

    shop.move(MUG, "office")
    assert shop.page("kitchen", 1) == "Kettle $35, Toaster $30"
    assert shop.page("office", 1) == "Mug $8, Lamp $25, Chair $90, Pen $2"

    for options in ({"decode_responses": True}, thread_cache.settings(socket_timeout=LONG)):
        with closing(LossyClient(lab, **options)) as lossy:
            lose_each_reply(lab, lossy, new_shop(client=lossy.client), new_shop(), prices)

    shop.set_price(KETTLE, 45)
    assert read_at_once([new_shop() for _ in range(4)]) == ({"Kettle $45, Toaster $30"}, 1)

    path = ["today", "prepare", "switch", "clean up", "switch", "prepare", "today"]
    for pair in pairwise(path):
        workers = [new_shop(release) for release in pair]
        for writer in workers * 2:
            writer.set_price(KETTLE, price := next(prices))
            assert [each.price(KETTLE) for each in workers * 2] == [price] * 4, pair
    assert [new_shop(release).price(99) for release in ("today", "switch")] == [None, None]

    lab.kill()
    assert shop.page("kitchen", 1) == f"Kettle ${price}, Toaster $30"
    assert shop.price(KETTLE) == price


def lose_each_reply(lab, lossy, reader, other, prices):
    """Let another process cache the page and change the price before the reader goes on."""
    other.versions.lease_wait = other.pages.lease_wait = 0  # the holder is paused

    def read_and_update():
        other.page("kitchen", 1)
        other.set_price(KETTLE, next(prices))

    runs = 0
    for _ in lossy.lose_each_reply(
        lab.client().flushall, lambda: reader.page("kitchen", 1), read_and_update
    ):
        assert other.page("kitchen", 1) == f"Kettle ${other.price(KETTLE)}, Toaster $30"
        runs += 1
    assert runs == 6  # a GET, a claim and a fill, for the version and for the page


def read_at_once(shops):
    """Return the pages that a burst of readers gets, and how often one was rendered."""
    barrier = threading.Barrier(READERS)
    for each in shops:
        each.versions.lease_wait = each.pages.lease_wait = LONG  # for a busy machine

    def read(shop):
        barrier.wait(LONG)
        return shop.page("kitchen", 1)

    with ThreadPoolExecutor(READERS) as pool:
        pages = set(pool.map(read, shops * (READERS // len(shops))))
    return pages, sum(each.pages.counts["misses"] + each.pages.counts["bypasses"] for each in shops)
