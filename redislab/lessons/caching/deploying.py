"""The checkers and figures of lesson 7.13, Deploying with a Shared Cache."""

import json
import math
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from itertools import count
from typing import Any

from redislab import SingleLab
from redislab.i18n import tr
from redislab.lessons.caching.shop import open_shop
from redislab.views import Curve, Figure, Limit, Outcome, Slider, exercise, require
from redislab.views.lessons.deploy import DeployView

__all__ = [
    "check_decode",
    "check_job",
    "check_reader",
    "cold_cache_figure",
    "open_shop",
    "opening_view",
]

_Function = Callable[..., Any]
_Request = Callable[[Any, Any], Any]  # takes the cache and the database

_PRODUCTS, _READS_PER_SECOND, _CAPACITY = 10_000, 2_000, 500
_UNORDERED = ("pipeline", "keys", "scan", "scan_iter")


def opening_view() -> DeployView:
    """Show a deploy, and a price change that misses the old worker's key."""
    view = DeployView()
    view.deploy()
    view.change_price()
    view.open_at(2)
    view.recorder.set_meta(opening={"plays": True})
    return view


def _misses_per_second(time: float, rollout: float) -> float:
    """Return the new workers' read rate, times the share of products that they haven't read yet."""
    ramp = min(time, rollout)
    reads = _READS_PER_SECOND * (ramp**2 / (2 * rollout) + time - ramp)
    return _READS_PER_SECOND * ramp / rollout * math.exp(-reads / _PRODUCTS)


def cold_cache_figure() -> Figure:
    """Draw the queries that fill a new prefix, for each duration of the rollout."""

    def draw(rollout: int) -> Outcome:
        points = [(time, _misses_per_second(time, rollout)) for time in range(91)]
        peak = max(points, key=lambda point: point[1])
        return Outcome(
            tr(
                "The misses peak at {peak:,.0f} queries per second, which is {share:.0%} of what "
                "the database can take.",
                peak=peak[1],
                share=peak[1] / _CAPACITY,
            ),
            Curve(tr("misses of the new workers"), points, "amber", dot=peak),
            Limit(tr("what the database can take"), _CAPACITY),
            good=peak[1] <= _CAPACITY,
        )

    return Figure(
        tr("Can the database fill a new prefix?"),
        draw,
        Slider(tr("time to replace all workers"), [1, 5, 10, 20, 40, 60, 120], start=5, unit="s"),
        x=tr("seconds since the deploy began"),
        y=tr("queries per second"),
        source=tr(
            "Computed for {products:,} equally popular products and {rate:,} reads per second, "
            "with no expiry and no slowdown of the database.",
            products=_PRODUCTS,
            rate=_READS_PER_SECOND,
        ),
    )


@exercise
def check_decode(decode: _Function) -> str:
    """Check a function that reads both formats, and treats any other value as a miss."""
    cases = {
        "40": 40,
        '{"amount": 25, "currency": "USD"}': 25,
        "0": 0,
        '{"amount": 0, "currency": "USD"}': 0,
        '{"currency": "USD", "sale": true, "amount": 8}': 8,
        '{"cents": 4000}': None,
        '{"amount": 37, "currency": "EUR"}': None,
        "[40]": None,
        "40 USD": None,
    }
    for text, wanted in cases.items():
        try:
            got = decode(text)
        except (ValueError, TypeError, LookupError, AttributeError) as error:
            got = error
        require(
            got == wanted,
            tr(
                "For {text}, the result should be {wanted}, but it was {got}.",
                text=text,
                wanted=wanted,
                got=repr(got),
            ),
        )
    return tr("It reads both formats, and a value that it doesn't know costs only a miss.")


@exercise
def check_job(job: _Function, read_old: _Function, read_new: _Function) -> str:
    """Check a job that adds $5 to a price, while workers read both prefixes."""
    old, new = (partial(_read, each, 2) for each in (read_old, read_new))

    def write(cache: Any, db: Any) -> None:
        job(cache, db, 2)

    with _open_shop_and_cache() as shop:
        shop.reset(old, new, partial(_read, read_new, 1))
        write(shop.cache_with_gaps(lambda: None), shop.writer_db)
        require(shop.price(2) == 35, tr("The job should add $5 to the price, and commit."))
        require(
            shop.cache.exists("v2:price:1"), tr("The job also deleted another product's price.")
        )
        require(
            old(shop.cache, shop.db) == new(shop.cache, shop.db) == 35,
            tr("After the job, a worker still showed the old price. Which keys are in use?"),
        )
        for reader in (old, new):
            for _ in shop.interruptions(write, reader, before=(old, new), outer_writes=True):
                require(
                    old(shop.cache, shop.db) == new(shop.cache, shop.db) == 35,
                    tr(
                        "A read between two of the job's steps put the old price back. Commit "
                        "first, and think about which key is filled from which."
                    ),
                )
        shop.reset()
        write(shop.cache, shop.writer_db)
        require(
            not shop.cache.dbsize(),
            tr("Delete the keys instead of setting them, because writers can overtake each other."),
        )
    return tr("Both kinds of workers show the new price, wherever a read interrupts the job.")


@exercise
def check_reader(read_new: _Function, read_old: _Function, update: _Function) -> str:
    """Check a reader that fills the prefix v3 from v2, against an update at each of its steps."""
    old, new = (partial(_read, each, 2) for each in (read_old, read_new))

    def write(cache: Any, db: Any) -> None:
        update(cache, db, 2, 35, ["v2", "v3"])

    with _open_shop_and_cache() as shop:
        for before in ((), (old,), (lambda cache, _: cache.set("v2:price:2", "lease:1"),)):
            shop.reset(*before)
            require(
                new(shop.cache, shop.db) == new(shop.cache, shop.db) == 30,
                tr("It should return the price in dollars, on a miss and on a hit."),
            )
            require(
                json.loads(shop.cache.get("v3:price:2") or "null") == {"cents": 3000},
                tr(
                    "For $30, {key} should hold {value}.", key="v3:price:2", value='{"cents": 3000}'
                ),
            )
            require(shop.cache.ttl("v3:price:2") > 0, tr("The new key needs a TTL."))
        shop.reset(old)
        queries: list[str] = []
        shop.db.set_trace_callback(queries.append)
        new(shop.cache, shop.db)
        shop.db.set_trace_callback(None)
        require(not queries, tr("It queried the database, although the old key had the price."))
        require(shop.cache.exists("v2:price:2"), tr("The old workers still need their key."))
        for before in ((), (old,)):
            for _ in shop.interruptions(new, write, before=before, outer_writes=False):
                require(
                    new(shop.cache, shop.db) == 35,
                    tr(
                        "An update came between two of your steps, and the old price stayed in "
                        "the cache. Do you take the lease before you read the old key or the row?"
                    ),
                )
    return tr("The new prefix fills from the old one, and no update leaves it stale.")


def _read(read: _Function, product: int, cache: Any, db: Any) -> Any:
    return read(cache, db, product)


class _CacheWithGaps:
    """A client that calls a function before and after each command."""

    def __init__(self, cache: Any, gap: Callable[[], None]) -> None:
        self._cache, self._gap = cache, gap

    def __getattr__(self, name: str) -> _Function:
        def call(*args: Any, **kwargs: Any) -> Any:
            require(
                name not in _UNORDERED and not (name in ("delete", "unlink") and len(args) > 1),
                tr(
                    "Name each key in a command of its own. In a Cluster, the keys may be on "
                    "different servers, and nothing else keeps their order."
                ),
            )
            self._gap()
            reply = getattr(self._cache, name)(*args, **kwargs)
            self._gap()
            return reply

        return call


class _Shop:
    """A cache, and a database whose readers see only what its writer has committed."""

    def __init__(self, cache: Any, writer_db: Any, reader_db: Any) -> None:
        self.cache, self.writer_db, self._reader_db = cache, writer_db, reader_db

    @property
    def db(self) -> Any:
        if not self.writer_db.in_transaction:
            self.writer_db.backup(self._reader_db)
        return self._reader_db

    def price(self, product: int) -> Any:
        return self.db.execute("SELECT price FROM products WHERE id = ?", [product]).fetchone()[0]

    def cache_with_gaps(self, gap: Callable[[], None]) -> _CacheWithGaps:
        return _CacheWithGaps(self.cache, gap)

    def reset(self, *requests: _Request) -> None:
        """Start over, and run some requests."""
        self.cache.flushall()
        with closing(open_shop()) as fresh:
            fresh.backup(self.writer_db)
        for request in requests:
            request(self.cache, self.db)

    def interruptions(
        self, outer: _Request, inner: _Request, *, before: tuple[_Request, ...], outer_writes: bool
    ) -> Iterator[None]:
        """Run all of `inner` in each gap of `outer` in turn, and yield after each run."""
        for chosen in count():
            self.reset(*before)
            gaps = count()

            def gap(gaps: Iterator[int] = gaps, chosen: int = chosen) -> None:
                if next(gaps) == chosen:
                    inner(self.cache, self.db if outer_writes else self.writer_db)
                    self.price(1)  # lets the paused reader see a commit

            outer(self.cache_with_gaps(gap), self.writer_db if outer_writes else self.db)
            if next(gaps) <= chosen:
                return
            yield


@contextmanager
def _open_shop_and_cache() -> Iterator[_Shop]:
    with SingleLab() as lab, closing(open_shop()) as writer, closing(open_shop()) as reader:
        yield _Shop(lab.client(decode_responses=True), writer, reader)
