"""The rollout of lesson 7.13, taken from its notebook, against every order of a read and an update.

The releases that run side by side are neighbors in `RELEASES`, in a rollout as in a rollback.
"""

import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import cache, partial
from itertools import pairwise, product

import pytest

from redislab import ClusterLab, SingleLab
from redislab.lessons.caching.shop import open_shop
from tests.book.claims.stepwise import Request
from tests.lost_replies import LossyClient
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, on_every_server

pytestmark = pytest.mark.redis

V1, V2 = KEYS = ("v1:price:1", "v2:price:1")
OLD_PRICE, NEW_PRICE = 40, 45
STEPS_MAX = 11


@cache
def lesson():
    return load_definitions(lesson_code("07-caching/deploying", solutions=False))


class Shop:
    """A cache, and two connections to one database, so that a reader sees only commits."""

    def __init__(self, client, writer_db, reader_db, pool):
        self.client, self.writer_db, self.reader_db, self.pool = client, writer_db, reader_db, pool

    def reset(self, filled):
        lesson()["update"](self.client, self.writer_db, 1, OLD_PRICE, ["v1", "v2"])
        for key in filled:
            self.read(lesson()["read_v1" if key == V1 else "read_v2"])

    def read(self, read):
        return read(self.client, self.reader_db, 1)

    def run(self, read, prefixes, choices, eviction):
        """Follow the choices, and then prefer the reader. Return all choices made."""
        reader = Request(self.pool, read, self.client, self.reader_db, 1)
        update = lesson()["update"]
        writer = Request(self.pool, update, self.client, self.writer_db, 1, NEW_PRICE, prefixes)
        made = []
        for step in range(STEPS_MAX):
            if eviction and eviction[0] == step:
                self.client.delete(eviction[1])
            ready = [each for each in (reader, writer) if each.next]
            if not ready:
                writer.future.result()
                assert reader.future.result() in (OLD_PRICE, NEW_PRICE)
                return made
            if len(ready) == 2:
                made.append(choices[len(made)] if len(made) < len(choices) else 0)
            ready[made[-1] if len(ready) == 2 else 0].step()
        raise AssertionError("raise STEPS_MAX, so that an eviction is tried at every step")

    def outcomes(self, read, prefixes, filled, later_reads, *, evicts):
        """Yield the prices that later reads get, for each order and each eviction."""
        for eviction in (None, *(product(range(STEPS_MAX), KEYS) if evicts else ())):
            choices = []
            while True:
                self.reset(filled)
                choices = self.run(read, prefixes, choices, eviction)
                yield {self.read(each) for each in later_reads}
                while choices and choices[-1]:
                    choices.pop()
                if not choices:
                    break
                choices[-1] = 1


@pytest.fixture
def shop_on(tmp_path):
    path = tmp_path / "shop.db"
    with (
        closing(open_shop()) as original,
        closing(sqlite3.connect(path)) as writer_db,
        closing(sqlite3.connect(path)) as reader_db,
        ThreadPoolExecutor(2) as pool,
    ):
        writer_db.execute("PRAGMA synchronous = OFF")
        writer_db.execute("PRAGMA journal_mode = MEMORY")
        original.backup(writer_db)
        yield lambda lab: Shop(lab.client(decode_responses=True), writer_db, reader_db, pool)


def cases():
    """Return each distinct (read, prefixes, filled keys, later reads) of neighboring releases."""
    releases, found = lesson()["RELEASES"], {}
    for pair in pairwise(releases):
        # By the lesson's rules, v1 has expired at the clean-up, and nobody reads v2 yet today.
        keys = [V2] if "clean up" in pair else [V1] if "today" in pair else KEYS
        later_reads = tuple(dict.fromkeys(releases[name][0] for name in reversed(pair)))
        for reader, writer, chosen in product(pair, pair, product((0, 1), repeat=len(keys))):
            filled = tuple(key for key, is_in in zip(keys, chosen, strict=True) if is_in)
            found[releases[reader][0], tuple(releases[writer][1]), filled, later_reads] = None
    return list(found)


def hold_all_cases(shop, *, evicts):
    runs = 0
    for case in cases():
        for prices in shop.outcomes(*case, evicts=evicts):
            assert prices == {NEW_PRICE}, case
            runs += 1
    print(f"{len(cases())} cases, {runs} runs")  # noqa: T201


@pytest.mark.timeout(900)  # the evictions multiply the runs by 23
@on_every_server(always=[REDIS_8])
@pytest.mark.parametrize(
    ("make_lab", "evicts"), sweep(product((SingleLab, ClusterLab), (False, True)))
)
def test_no_order_leaves_a_stale_price_while_neighboring_releases_run(shop_on, make_lab, evicts):
    with make_lab("redis") as lab:
        if make_lab is ClusterLab:
            assert lab.client().keyslot(V1) != lab.client().keyslot(V2)
        hold_all_cases(shop_on(lab), evicts=evicts)


@on_every_server(always=[REDIS_8])
@pytest.mark.parametrize("make_lab", sweep((SingleLab, ClusterLab)))
def test_an_overtaken_copy_survives_an_eviction_of_each_key_at_each_step(shop_on, make_lab):
    names = lesson()
    reads = (names["read_v2_warm"], names["read_v1"])
    with make_lab("redis") as lab:
        shop = shop_on(lab)
        for eviction in product(range(STEPS_MAX), KEYS):
            shop.reset([V1])
            shop.run(reads[0], ["v1", "v2"], [0, 0, 0, 0, 1, 1, 1, 1], eviction)
            assert {shop.read(each) for each in reads} == {NEW_PRICE}


@pytest.mark.parametrize(
    "prefixes",
    [["v1"], ["v2", "v1"], ["v2"]],
    ids=["without prepare", "new key deleted first", "clean-up before v1 has expired"],
)
def test_breaking_a_rule_leaves_a_stale_price(shop_on, prefixes):
    read = lesson()["read_v2_warm"]
    with SingleLab("redis") as lab:
        assert {OLD_PRICE} in shop_on(lab).outcomes(read, prefixes, [V1], [read], evicts=False)


@on_every_server(always=[REDIS_8])
def test_no_lost_reply_leaves_a_stale_price(shop_on):
    names = lesson()
    warm, update = names["read_v2_warm"], names["update"]
    with SingleLab("redis") as lab, closing(LossyClient(lab, decode_responses=True)) as lossy:
        shop = shop_on(lab)

        def prices():
            return {shop.read(each) for each in (warm, names["read_v1"])}

        def write(client):
            update(client, shop.writer_db, 1, NEW_PRICE, ["v1", "v2"])

        def read_and_write():
            prices()
            write(shop.client)

        for filled, request, meanwhile, commands in (
            ([], lambda: names["read_v1"](lossy.client, shop.reader_db, 1), read_and_write, 3),
            ([], lambda: warm(lossy.client, shop.reader_db, 1), read_and_write, 5),
            ([V1], lambda: warm(lossy.client, shop.reader_db, 1), read_and_write, 5),
            ([V1], lambda: write(lossy.client), prices, 2),
        ):
            runs = lossy.lose_each_reply(partial(shop.reset, filled), request, meanwhile)
            assert [prices() for _ in runs] == [{NEW_PRICE}] * commands


@on_every_server(always=[REDIS_8])
def test_a_copy_expires_with_its_source(shop_on):
    with SingleLab("redis") as lab:
        shop = shop_on(lab)
        for left in (100, 1800, 3500, None):
            shop.reset([V1] if left else [])
            if left:
                shop.client.expire(V1, left)
            assert shop.read(lesson()["read_v2_warm"]) == OLD_PRICE
            assert shop.client.ttl(V2) == pytest.approx(left or lesson()["TTL"], abs=30)


def test_a_copy_of_a_key_in_its_last_moment_gets_one_second(shop_on):
    with SingleLab() as lab:
        shop = shop_on(lab)
        shop.reset([V1])
        shop.client.pexpire(V1, 400)  # TTL rounds this to 0, which SET refuses
        assert shop.read(lesson()["read_v2_warm"]) == OLD_PRICE
        assert shop.client.ttl(V2) == 1


def test_a_product_that_is_a_string_is_refused_before_anything_changes(shop_on):
    names = lesson()
    with SingleLab() as lab:
        shop = shop_on(lab)
        for read, _ in names["RELEASES"].values():
            with pytest.raises(ValueError, match="format code 'd'"):
                read(shop.client, shop.reader_db, "01")
        with pytest.raises(ValueError, match="format code 'd'"):
            names["update"](shop.client, shop.writer_db, "01", NEW_PRICE, ["v1"])
        assert (shop.client.dbsize(), names["query"](shop.writer_db, 1)) == (0, OLD_PRICE)
