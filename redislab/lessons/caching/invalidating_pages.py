"""The checkers and figures of lesson 7.12, Invalidating Pages."""

import inspect
import re
from collections.abc import Callable, Iterator
from functools import partial
from itertools import combinations, count, product
from typing import Any

from redislab import SingleLab
from redislab.caching.interception import Call, intercept_calls
from redislab.i18n import join_sentences, tr, tr_noop
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process, new_process_per_call
from redislab.lessons.caching.shop import PRODUCTS, before_each_step, open_shop, record_queries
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

_Comparison = tuple[str, str, str]  # two categories and a currency

_REQUEST = {
    "category": "kitchen",
    "currency": "USD",
    "page": 1,
    "per_page": 12,
    "session": "ann",
    "utm_source": "newsletter",
}
# The values resemble each other, so that no part of one can stand for it.
_OTHER_PAGES: dict[str, tuple[object, ...]] = {
    "category": ("office", "kitchenware", "kittens", "outdoor-kitchen", "garden"),
    "currency": ("EUR", "UAH", "AUD", "USN", "UYU"),
    "page": (2, 11, 101),
    "per_page": (24, 13, 120),
}
_SAME_PAGE = {"session": "bob", "utm_source": "poster"}
_KETTLE, _LAMP = 1, 4
_RATES = {"USD": 1, "EUR": 0.9}  # as in the lesson's `render`
_LISTED_PRODUCT = re.compile(r"[A-Z][a-z]+ \d+\.\d\d [A-Z]{3}")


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


def slow_reader_table(
    world: WorldName, category_page: Callable[..., Any], set_price: Callable[..., Any]
) -> Table:
    """Let an update overtake a reader, then evict the version, and show what readers get."""
    with SingleLab(world) as lab:
        server, cache, db = lab.server, lab.client(decode_responses=True), open_shop()
        writer = lab.client(decode_responses=True)

        def overtake(_: Call, send: Callable[[], object]) -> object:
            if queries:
                set_price(writer, db, _KETTLE, 35)
                queries.clear()
            return send()

        with record_queries(db) as queries, intercept_calls(cache, overtake):
            pages = [category_page(cache, db, "kitchen", "USD")]
        pages.append(category_page(cache, db, "kitchen", "USD"))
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
    page_key, later, salted = (new_process(page_key, salt) for salt in (1, 1, 2))
    key = page_key(dict(_REQUEST))
    require(isinstance(key, str), tr("Return the key as a string."))
    for field, values in _OTHER_PAGES.items():
        for one, other in combinations((_REQUEST[field], *values), 2):
            require(
                page_key(_REQUEST | {field: one}) != page_key(_REQUEST | {field: other}),
                tr(
                    "Requests that differ in {field} ({one} and {other}) share a key, so one gets "
                    "the other's page.",
                    field=field,
                    one=one,
                    other=other,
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
    keys = [page_key(dict(request)) for request in reversed(pages)]
    require(
        [later(dict(request)) for request in reversed(pages)] == keys,
        tr("Another process, which meets the requests in another order, would use other keys."),
    )
    require(
        [salted(dict(request)) for request in reversed(pages)] == keys,
        tr("Python's hash() of a string differs from process to process."),
    )
    return tr("Requests share a key exactly when they get the same page.")


@exercise
@new_process_per_call
def check_comparison(comparison_page: Callable[..., Any]) -> str:
    """Check that a page of two categories is cached, and is fresh after either one changes."""
    with SingleLab() as lab:
        trial = _ComparisonTrial(lab, comparison_page)
        trial.check_misses_and_hits()
        trial.check_updates()
        trial.check_overtaking()
        trial.check_expiry()
        trial.check_new_rate()
    return tr("The page is cached, and a change in either category invalidates it.")


@exercise
@new_process_per_call
def check_sale(start_sale: Callable[..., Any]) -> str:
    """Check that a bulk update invalidates exactly the categories that it changes."""
    with SingleLab() as lab:
        for minimum in (25, 40, 50, 500):
            _SaleTrial(lab, start_sale).run(minimum)
        for minimum in (25, 50):  # at 50, only the other writer brings the kitchen into the sale
            _check_other_writer(lab, start_sale, minimum)
    return tr("Every category that changed got a new version after the commit, and no other did.")


class _ComparisonTrial:
    """Calls a reader's `comparison_page`, and compares each page with the database."""

    def __init__(self, lab: SingleLab, comparison_page: Callable[..., Any]) -> None:
        self._function, self._db, self._prices = comparison_page, open_shop(), count(101)
        self._lab, self._rates = lab, dict(_RATES)
        self._cache: Any = lab.client(decode_responses=True)
        self._admin: Any = lab.client(decode_responses=True)
        with self._db:  # a third category, which a key must not confuse with the kitchen
            self._db.execute("INSERT INTO products VALUES (7, 'Kite', 'kids', 12)")

    def check_misses_and_hits(self) -> None:
        """Require each page on a miss, on a hit, and among the other pages."""
        pairs = [("kitchen", "office"), ("office", "kitchen"), ("kids", "office")]
        pairs.append(("kitchen", "kids"))
        pages = {}
        for pair, currency in product(pairs, _RATES):
            request = (*pair, currency)
            self._admin.flushall()
            problem = tr("Return the products of both categories, as render() lists them.")
            pages[request] = self._require_fresh(request, problem)
            with record_queries(self._db) as queries:
                self._require_page(request, pages[request], tr("A hit differs from the miss."))
            require(not queries, tr("The second read queried the database again."))
        for request, page in pages.items():
            problem = tr("With other pages cached, it differs. Does the key name every argument?")
            self._require_page(request, page, problem)
        require(
            all(self._admin.ttl(key) != -1 for key in self._admin.scan_iter()),
            tr("A key has no TTL, so the pages of old versions would pile up."),
        )

    def check_updates(self) -> None:
        """Require fresh pages after each update, also after a second one in the same category."""
        for product_id, category in ((_KETTLE, "kitchen"), (_LAMP, "office")) * 2:
            self._change(product_id, category)
            problem = tr(
                "A price in {category} changed, and the page stayed stale.", category=category
            )
            for currency in (*_RATES, *_RATES):
                self._require_fresh(("kitchen", "office", currency), problem)

    def check_overtaking(self) -> None:
        """Update a price before each of the steps of a miss, and of a hit."""
        request = ("kitchen", "office", "USD")
        changes = ((_KETTLE, "kitchen"), (_LAMP, "office"))
        for change, is_cached in product(changes, (False, True)):
            for step in count():
                self._admin.flushall()
                if is_cached:
                    self._read(request)
                old, steps = self._products(request), count()
                turn = partial(self._change_at_step, change, step, steps)
                with before_each_step(self._cache, self._db, turn):
                    page = self._read(request)
                if next(steps) <= step:
                    break
                require(
                    _products_on(page) in (old, self._products(request)),
                    _explain(request, page, tr("A price changed between two of your commands.")),
                )
                problem = tr(
                    "A price changed just after your query, and the old page was stored "
                    "under the new version. Read both versions before any query."
                )
                self._require_fresh(request, problem)

    def check_expiry(self) -> None:
        """Require that a hit leaves a page's TTL alone. Renewing a version's does no harm."""
        request = ("kitchen", "office", "USD")
        self._admin.flushall()
        self._read(request)
        self._lab.run_for(1)
        pages = [key for key in self._admin.scan_iter() if not key.startswith("version:")]
        left = {key: self._admin.pttl(key) for key in pages}
        self._read(request)
        require(
            all(self._admin.pttl(key) <= left[key] for key in pages),
            tr(
                "A hit renewed the page's TTL. After a lost DEL, a popular page would stay stale "
                "for as long as people read it. Set the TTL only when you store the page."
            ),
        )

    def check_new_rate(self) -> None:
        """Require a fresh page after changes to the notebook's `RATES`, which are then undone."""
        rates = getattr(inspect.unwrap(self._function), "__globals__", {}).get("RATES")
        if not isinstance(rates, dict):
            return
        request, old = ("kitchen", "office", "EUR"), rates["EUR"]
        self._read(request)
        rates["EUR"] = self._rates["EUR"] = 0.5
        try:
            problem = tr(
                "The exchange rate changed, and the page stayed stale. A key must name "
                "everything that its page depends on."
            )
            self._require_fresh(request, problem)
            rates["EUR"] = self._rates["EUR"] = rates["USD"]
            self._read(("kitchen", "office", "USD"))
            problem = tr("Two currencies can have the same rate, so name the currency in the key.")
            self._require_fresh(request, problem)
        finally:
            rates["EUR"] = self._rates["EUR"] = old

    def _change_at_step(self, change: tuple[int, str], step: int, steps: Iterator[int]) -> None:
        if next(steps) == step:
            self._change(*change)

    def _change(self, product_id: int, category: str) -> None:
        with self._db:
            sql = "UPDATE products SET price = ? WHERE id = ?"
            self._db.execute(sql, (next(self._prices), product_id))
        self._admin.delete(f"version:{category}")

    def _read(self, request: _Comparison) -> str:
        return repr(self._function(self._cache, self._db, *request))

    def _products(self, request: _Comparison) -> list[str]:
        *categories, currency = request
        sql = "SELECT name, price FROM products WHERE category IN (?, ?)"
        rows = self._db.execute(sql, categories)
        rate = self._rates[currency]
        return sorted(f"{name} {price * rate:.2f} {currency}" for name, price in rows)

    def _require_fresh(self, request: _Comparison, problem: str) -> str:
        page = self._read(request)
        require(_products_on(page) == self._products(request), _explain(request, page, problem))
        return page

    def _require_page(self, request: _Comparison, expected: str, problem: str) -> None:
        page = self._read(request)
        require(page == expected, _explain(request, page, problem))


def _products_on(page: str) -> list[str]:
    """Return the products that a page lists, because its layout is the reader's choice."""
    return sorted(_LISTED_PRODUCT.findall(page))


def _explain(request: _Comparison, page: str, problem: str) -> str:
    first, second, currency = request
    result = tr(
        "For {first} and {second} in {currency}, your function returned {page:.200}.",
        first=first,
        second=second,
        currency=currency,
        page=page,
    )
    return join_sentences([result, problem])


def _check_other_writer(lab: SingleLab, start_sale: Callable[..., Any], minimum: int) -> None:
    """Let another writer in before each step of a sale in turn, and check prices and versions."""
    cache, admin = lab.client(decode_responses=True), lab.client(decode_responses=True)
    for step in count():
        writer = _OtherWriter(admin, step)
        with before_each_step(cache, writer.db, writer.take_turn):
            start_sale(cache, writer.db, minimum)
        if not writer.pages:
            return
        prices = dict(writer.db.execute("SELECT id, price FROM products"))
        require(
            all(prices[number] >= price + 95 for number, *_, price in PRODUCTS),
            tr(
                "Another writer changed a price after your SELECT, and the sale overwrote that "
                "update. Let the UPDATE compute the new price, or lock the rows first."
            ),
        )
        for category, page in _prices_by_category(writer.db).items():
            require(
                page == writer.pages[category]
                or admin.get(f"version:{category}") != writer.version,
                tr(
                    "Another writer raised a price in {category} after your SELECT, so the sale "
                    "changed it too, and the page stayed stale. Ask the UPDATE which rows it "
                    "changed, or lock the rows first.",
                    category=category,
                ),
            )


class _OtherWriter:
    """Adds $100 to every price at one step, after which customers cache the new pages."""

    version = "raised"  # of those pages

    def __init__(self, cache: Any, step: int) -> None:
        self._cache, self._step, self._steps = cache, step, count()
        self.db = open_shop()
        self.pages: dict[str, list[int]] = {}

    def take_turn(self) -> None:
        """Raise the prices if this is the step. A transaction makes other writers wait."""
        if not self.db.in_transaction and next(self._steps) == self._step:
            with self.db:
                self.db.execute("UPDATE products SET price = price + 100")
            self.pages = _prices_by_category(self.db)
            self._cache.mset({f"version:{category}": self.version for category in self.pages})


def _prices_by_category(db: Any) -> dict[str, list[int]]:
    found: dict[str, list[int]] = {}
    for category, price in db.execute("SELECT category, price FROM products ORDER BY id"):
        found.setdefault(category, []).append(price)
    return found


class _SaleTrial:
    """Calls a reader's `start_sale`, while customers cache the committed prices at every step."""

    def __init__(self, lab: SingleLab, start_sale: Callable[..., Any]) -> None:
        self._function, self._db, self._tokens = start_sale, open_shop(), count()
        self._cache: Any = lab.client(decode_responses=True)
        self._admin: Any = lab.client(decode_responses=True)
        self._committed = _prices_by_category(self._db)
        self._pages: dict[tuple[str, str], list[int]] = {}  # by category and version

    def run(self, minimum: int) -> None:
        """Hold the same sale twice, because only a second one shows a version that is reused."""
        self._admin.flushall()
        for _ in range(2):
            self._hold_sale(minimum)
            with self._db:  # as `set_price` would
                self._db.execute("UPDATE products SET price = price + 1")
            self._admin.delete(*(f"version:{category}" for category in self._committed))

    def _hold_sale(self, minimum: int) -> None:
        before, versions = _prices_by_category(self._db), self._visit()
        earlier = set(self._pages)
        with before_each_step(self._cache, self._db, self._visit):
            self._function(self._cache, self._db, minimum)
        require(not self._db.in_transaction, tr("The update was never committed."))
        require(
            _prices_by_category(self._db)
            == {
                category: [each - 5 if each >= minimum else each for each in page]
                for category, page in before.items()
            },
            tr("Take $5 off each price of ${minimum} or more, and no other.", minimum=minimum),
        )
        for category, version in self._visit().items():
            page, is_kept = self._committed[category], version == versions[category]
            if page == before[category]:
                problem = tr_noop("Nothing in {category} changed, but its pages were invalidated.")
                require(is_kept, tr(problem, category=category))
                continue
            if is_kept:
                problem = tr_noop("A price in {category} changed, and the page stayed stale.")
            elif (category, version) in earlier:
                problem = tr_noop(
                    "A second sale gave {category} a version that it had had before, so an old "
                    "page came back. A version must never be used twice."
                )
            else:
                problem = tr_noop(
                    "A reader cached the old prices between your DEL and the commit. Commit first."
                )
            require(self._pages[category, version] == page, tr(problem, category=category))

    def _visit(self) -> dict[str, str]:
        """Cache each category's page unless its version has one, and return the versions."""
        if not self._db.in_transaction:
            self._committed = _prices_by_category(self._db)
        versions = {}
        for category, page in self._committed.items():
            token = f"token{next(self._tokens)}"
            version = self._admin.set(f"version:{category}", token, nx=True, get=True) or token
            self._pages.setdefault((category, version), page)
            versions[category] = version
        return versions
