"""The checkers and figures of lesson 7.12, Invalidating Pages."""

import sqlite3
from collections.abc import Callable
from functools import partial
from itertools import count
from typing import Any

from redislab import SingleLab
from redislab.i18n import tr, tr_noop
from redislab.labs.core.arguments import WorldName
from redislab.lessons.caching.shop import MemoryDatabase, open_shop
from redislab.views import Bar, Figure, Outcome, Slider, Table, exercise, expect, require
from redislab.views.lessons.cached_pages import CachedPagesView

__all__ = [
    "check_comparison",
    "check_key",
    "check_sale",
    "cost_figure",
    "open_shop",
    "opening_view",
    "slow_reader_table",
]

_REQUEST = {
    "category": "kitchen",
    "currency": "USD",
    "page": 1,
    "per_page": 12,
    "session": "ann",
    "utm_source": "newsletter",
}
_OTHER_PAGE = {"category": "office", "currency": "EUR", "page": 2, "per_page": 24}
_SAME_PAGE = {"session": "bob", "utm_source": "poster"}
_KETTLE, _LAMP = 1, 4


def opening_view(seed: int) -> CachedPagesView:
    """Show a changed price, and the lists that a delete of the product's page leaves stale."""
    return CachedPagesView(seed)


def cost_figure() -> Figure:
    """Compare how many keys each remedy touches, by the size of the cache and of the group."""

    def draw(keys: int, pages: int) -> Outcome:
        return Outcome(
            tr(
                "To invalidate {pages:,} pages, a pattern looks at all {keys:,} keys, a tag at "
                "its set and those pages, and a version at one key.",
                pages=pages,
                keys=keys,
            ),
            Bar(tr("by pattern"), keys, f"{keys:,}", "red"),
            Bar(tr("by tag"), pages + 1, f"{pages + 1:,}", "amber"),
            Bar(tr("by version"), 1, "1", "teal"),
        )

    return Figure(
        tr("How many keys does one price change touch?"),
        draw,
        Slider(tr("keys in the cache"), [5000, 10_000, 20_000, 35_000, 50_000], start=20_000),
        Slider(tr("kitchen pages"), [10, 1000, 4000], start=1000),
        unit=tr("keys"),
        source=tr("Counted from each remedy's commands."),
    )


class _SlowDatabase:
    """A shop in which something happens right after a query has read its rows."""

    def __init__(self, db: sqlite3.Connection, query: int, event: Callable[[], object]) -> None:
        self._db, self._query, self._event = db, query, event
        self.queries = 0

    def execute(self, *args: Any) -> sqlite3.Cursor:
        snapshot = MemoryDatabase()  # a cursor reads its rows only when asked
        self._db.backup(snapshot)
        self.queries += 1
        if self.queries == self._query:
            self._event()
        return snapshot.execute(*args)


def slow_reader_table(
    world: WorldName, category_page: Callable[..., Any], set_price: Callable[..., Any]
) -> Table:
    """Let an update overtake a reader, then evict the version, and show what readers get."""
    with SingleLab(world) as lab:
        server, cache, db = lab.server, lab.client(decode_responses=True), open_shop()
        slow = _SlowDatabase(db, 1, lambda: set_price(cache, db, _KETTLE, 35))
        pages = [category_page(cache, each, "kitchen", "USD") for each in (slow, db)]
        cache.delete("version:kitchen")
        pages.append(category_page(cache, db, "kitchen", "USD"))
    expect(["Kettle 35" in str(page) for page in pages] == [False, True, True])
    readers = (tr("overtaken by the update"), tr("the next one"), tr("after an eviction"))
    rows = tuple(zip(readers, map(str, pages), strict=True))
    headings = (tr("which reader"), tr("its page"))
    return Table(headings, rows, caption=tr("On {server}", server=server))


@exercise
def check_key(page_key: Callable[..., Any]) -> str:
    """Check that two requests share a key exactly if they get the same page."""
    key = page_key(dict(_REQUEST))
    require(isinstance(key, str), tr("Return the key as a string."))
    for field, value in _OTHER_PAGE.items():
        require(
            page_key(_REQUEST | {field: value}) != key,
            tr(
                "Requests that differ in {field} share a key, so one gets the other's page.",
                field=field,
            ),
        )
    for field, value in _SAME_PAGE.items():
        require(
            page_key(_REQUEST | {field: value}) == key,
            tr(
                "The page doesn't depend on {field}, so that only turns hits into misses.",
                field=field,
            ),
        )
    pages = [_REQUEST | {"page": x, "per_page": y} for x in range(1, 25) for y in range(1, 25)]
    seen: dict[str, dict[str, object]] = {}
    for request in pages:
        first = seen.setdefault(page_key(dict(request)), request)
        require(
            first is request,
            tr(
                "Page {a} with {b} per page has the same key as page {c} with {d} per page. "
                "Keep the parts separate.",
                a=first["page"],
                b=first["per_page"],
                c=request["page"],
                d=request["per_page"],
            ),
        )
    require(
        page_key(dict(reversed(_REQUEST.items()))) == key,
        tr("The same fields in another order get another key, which is a needless miss."),
    )
    return tr("Requests share a key exactly when they get the same page.")


@exercise
def check_comparison(comparison_page: Callable[..., Any]) -> str:
    """Check that a page of two categories is cached, and is fresh after either one changes."""
    with SingleLab() as lab:
        cache: Any = lab.client(decode_responses=True)
        db, prices = open_shop(), count(101)

        def read(source: object = db, currency: str = "USD") -> str:
            return str(comparison_page(cache, source, "kitchen", "office", currency))

        def change(product: int, category: str) -> None:
            with db:
                db.execute("UPDATE products SET price = ? WHERE id = ?", (next(prices), product))
            cache.delete(f"version:{category}")

        def is_fresh() -> bool:
            page = read()
            rows = db.execute("SELECT name, price FROM products")
            return all(f"{name} {price}.00" in page for name, price in rows)

        require(is_fresh(), tr("Return the products of both categories, as render() lists them."))
        counting = _SlowDatabase(db, 0, lambda: None)
        require(
            read(counting) == read() and not counting.queries,
            tr("The second read queried the database again."),
        )
        require("EUR" in read(currency="EUR"), tr("A customer who pays in euros got dollars."))
        require(
            all(cache.ttl(key) != -1 for key in cache.scan_iter()),
            tr("A key has no TTL, so the pages of old versions would pile up."),
        )
        for product, category in ((_KETTLE, "kitchen"), (_LAMP, "office")):
            change(product, category)
            require(
                is_fresh(),
                tr("A price in {category} changed, and the page stayed stale.", category=category),
            )
        for product, category in ((_KETTLE, "kitchen"), (_LAMP, "office")):
            for query in (1, 2):
                cache.flushall()
                read(_SlowDatabase(db, query, partial(change, product, category)))
                require(
                    is_fresh(),
                    tr(
                        "A price changed just after your query, and the old page was stored "
                        "under the new version. Read both versions before any query."
                    ),
                )
    return tr("The page is cached, and a change in either category invalidates it.")


@exercise
def check_sale(start_sale: Callable[..., Any]) -> str:
    """Check that a bulk update invalidates exactly the categories that it changes."""
    with SingleLab() as lab:
        for minimum in (25, 40, 50, 500):
            _try_sale(lab.client(decode_responses=True), start_sale, minimum)
    return tr("Every category that changed got a new version after the commit, and no other did.")


def _try_sale(cache: Any, start_sale: Callable[..., Any], minimum: int) -> None:
    db, tokens = open_shop(), count()

    def prices() -> dict[str, list[int]]:
        found: dict[str, list[int]] = {}
        for category, price in db.execute("SELECT category, price FROM products ORDER BY id"):
            found.setdefault(category, []).append(price)
        return found

    before = prices()
    committed = dict(before)
    pages: dict[str, list[int]] = {}  # by version

    def visit() -> None:
        for category, page in committed.items():
            version = f"token{next(tokens)}"
            if cache.set(f"version:{category}", version, nx=True):
                pages[version] = page

    def before_statement(sql: str) -> None:
        if sql.upper().startswith("COMMIT"):  # the last moment at which readers get the old rows
            visit()
            committed.update(prices())

    cache.flushall()
    visit()
    versions = {category: cache.get(f"version:{category}") for category in before}
    db.set_trace_callback(before_statement)
    start_sale(cache, db, minimum)
    require(not db.in_transaction, tr("The update was never committed."))
    for category, page in prices().items():
        require(
            page == [each - 5 if each >= minimum else each for each in before[category]],
            tr("Take $5 off each price of ${minimum} or more, and no other.", minimum=minimum),
        )
        version = cache.get(f"version:{category}")
        is_kept = version == versions[category]
        if page == before[category]:
            problem = tr_noop("Nothing in {category} changed, but its pages were invalidated.")
            require(is_kept, tr(problem, category=category))
        else:
            problem = tr_noop("A price in {category} changed, and the page stayed stale.")
            require(not is_kept, tr(problem, category=category))
        require(
            pages.get(version, page) == page,
            tr("A reader cached the old prices between your DEL and the commit. Commit first."),
        )
