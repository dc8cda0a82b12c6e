"""The checkers and figures of lesson 7.13, Deploying with a Shared Cache."""

import json
import math
import re
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from itertools import count, product
from typing import Any

from redislab import SingleLab
from redislab.caching.interception import Call
from redislab.i18n import join_sentences, tr
from redislab.lessons._processes import new_process_per_call
from redislab.lessons.caching.shop import PRODUCTS, before_each_step, open_shop, record_queries
from redislab.views import Curve, Figure, Limit, Outcome, Slider, exercise, require
from redislab.views.exercises import describe_error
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
_PRICE_KEY = re.compile(r"v\d+:price:\d+")
_PRICES = {number: price for number, _, _, price in PRODUCTS}
_LEASE_GAPS = 6  # after which another reader's lease ends, so that an answer may wait for it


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
        "1250": 1250,
        '{"cents": 4000}': None,
        '{"amount": 37, "currency": "EUR"}': None,
        "[40]": None,
        "40 USD": None,
        '{"currency": "USD"}': None,
        '{"cents": 4000, "currency": "USD"}': None,
        '{"amount": 40}': None,
        '{"amount": 37, "currency": "GBP", "converted_from": "USD"}': None,
        '"forty"': None,
        "null": None,
    }
    for text, wanted in cases.items():
        try:
            got = decode(text)
        except (ValueError, TypeError, LookupError, AttributeError) as error:
            problem = tr(
                "For {text}, the result should be {wanted}, but {failure}",
                text=text,
                wanted=wanted,
                failure=describe_error(error, (decode,)),
            )
            require(False, problem)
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
@new_process_per_call
def check_job(job: _Function, read_old: _Function, read_new: _Function) -> str:
    """Check a job that adds $5 to a price, while workers read both prefixes."""
    with _open_shop_and_cache() as shop:
        for number in (2, 5):
            _check_job_alone(shop, job, (read_old, read_new), number)
        old, new = (partial(_call, each, 2) for each in (read_old, read_new))
        write = partial(_call, job, 2)
        for reader, before in product((old, new), ((old, new), ())):
            for _ in shop.interruptions(write, reader, before=before):
                require(
                    old(shop.cache, shop.db) == new(shop.cache, shop.db) == 35,
                    tr(
                        "A read between two of the job's steps put the old price back. Commit "
                        "first, and think about which key is filled from which."
                    ),
                )
        _check_overtaken_readers(shop, job, old, new)
        shop.reset()
        shop.run(write)
        require(
            not shop.cache.dbsize(),
            tr("Delete the keys instead of setting them, because writers can overtake each other."),
        )
    return tr("Both kinds of workers show the new price, wherever a read interrupts the job.")


@exercise
@new_process_per_call
def check_reader(read_new: _Function, read_old: _Function, update: _Function) -> str:
    """Check a reader that fills the prefix v3 from v2, against an update at each of its steps."""
    with _open_shop_and_cache() as shop:
        for number in (2, 5):
            _check_reader_alone(shop, read_new, read_old, number)
        _check_interrupted_reader(shop, read_new, read_old, update)
        _check_lease_and_ttl(shop, read_new, read_old)
        _check_old_key_stays_empty(shop, read_new)
    return tr("The new prefix fills from the old one, and no update leaves it stale.")


def _check_job_alone(
    shop: _Shop, job: _Function, readers: tuple[_Function, _Function], number: int
) -> None:
    """Require that a job changes one price, whichever of its keys are cached."""
    old, new = (partial(_call, each, number) for each in readers)
    others = [partial(_call, each, 1) for each in readers]
    prices = _PRICES | {number: _PRICES[number] + 5}
    for before in ((old, new), (old,), (new,)):
        shop.reset(*before, *others)
        shop.run(partial(_call, job, number))
        for call in shop.calls:
            _require_one_named_key(call)
        require(
            dict(shop.db.execute("SELECT id, price FROM products")) == prices,
            tr("The job should add $5 to the price, and commit."),
        )
        is_other_cached = shop.cache.exists("v1:price:1", "v2:price:1") == 2
        is_fresh = old(shop.cache, shop.db) == new(shop.cache, shop.db) == prices[number]
        require(
            is_other_cached or is_fresh,
            tr(
                "The job was called for product {number}, but it deleted a key of product 1 "
                "instead. Build the keys from its argument.",
                number=number,
            ),
        )
        require(is_other_cached, tr("The job also deleted another product's price."))
        require(
            is_fresh,
            tr("After the job, a worker still showed the old price. Which keys are in use?"),
        )


def _require_one_named_key(call: Call) -> None:
    """Reject a command, script or pipeline that searches for keys or names several."""
    require(
        call[0] not in ("KEYS", "SCAN"),
        tr(
            "{command} walks the whole cache, and in a Cluster, each server has only some of "
            "the keys. You know both names, so delete the keys without a search.",
            command=call[0],
        ),
    )
    if call[0] == "PIPELINE":
        for command in call[1:]:
            _require_one_named_key(command)
        problem = tr(
            "In a Cluster, a pipeline doesn't keep the order of commands that go to different "
            "servers. Wait for the reply to the first delete before you send the second."
        )
    else:
        problem = tr(
            "Name each key in a command of its own. In a Cluster, the keys may be on "
            "different servers, and nothing else keeps their order."
        )
    require(len(set(_PRICE_KEY.findall(str(call)))) <= 1, problem)


def _check_overtaken_readers(shop: _Shop, job: _Function, old: _Request, new: _Request) -> None:
    """Require the new price after the whole job has run between two commands of a miss."""

    def write(cache: Any, _db: Any) -> None:
        job(cache, shop.own_db, 2)

    for reader, before in ((old, ()), (new, ()), (new, (old,))):
        for _ in shop.interruptions(reader, write, before=before):
            require(
                old(shop.cache, shop.db) == new(shop.cache, shop.db) == 35,
                tr(
                    "The job ran while a reader held a lease, and that reader then stored the "
                    "old price. Delete each key whatever it holds, because that cancels the lease."
                ),
            )


def _check_reader_alone(shop: _Shop, read_new: _Function, read_old: _Function, number: int) -> None:
    """Require the price on a miss and on a hit, whatever the two keys hold."""
    old, new = (partial(_call, each, number) for each in (read_old, read_new))
    old_key, new_key, price = f"v2:price:{number}", f"v3:price:{number}", _PRICES[number]
    problem = tr("It should return the price in dollars, on a miss and on a hit.")

    for before in ((), (old,), (partial(_take_lease, old_key),)):
        shop.reset(*before)
        with record_queries(shop.own_db) as queries:
            _require_price(shop.run(new), (price,), problem)
        _require_price(shop.run(new), (price,), problem)
        value = {"cents": price * 100}
        require(
            json.loads(shop.cache.get(new_key) or "null") == value,
            tr(
                "For ${price}, {key} should hold {value}.",
                price=price,
                key=new_key,
                value=json.dumps(value),
            ),
        )
        require(shop.cache.ttl(new_key) > 0, tr("The new key needs a TTL."))
        if old in before:
            require(not queries, tr("It queried the database, although the old key had the price."))
            require(shop.cache.exists(old_key), tr("The old workers still need their key."))
            _require_price(old(shop.cache, shop.db), (price,), tr("It changed the old key."))
        shop.cache.delete(old_key)
        with record_queries(shop.own_db) as queries:
            _require_price(shop.run(new), (price,), problem)
        require(not queries, tr("It queried the database, although the new key had the price."))


def _check_interrupted_reader(
    shop: _Shop, read_new: _Function, read_old: _Function, update: _Function
) -> None:
    """Require the price when an update, or the end of the old key, comes between two commands."""
    old, new = (partial(_call, each, 2) for each in (read_old, read_new))

    def write(cache: Any, _db: Any) -> None:
        update(cache, shop.own_db, 2, 35, ["v2", "v3"])

    def evict(cache: Any, _db: Any) -> None:
        cache.delete("v2:price:2")

    for before in ((), (old,), (old, new)):
        for got in shop.interruptions(new, write, before=before):
            _require_price(got, (30, 35), tr("A price changed between two of your commands."))
            require(
                shop.run(new) == shop.run(new) == 35,
                tr(
                    "An update came between two of your steps, and the old price stayed in "
                    "the cache. Do you take the lease before you read the old key or the row?"
                ),
            )
    problem = tr("The old key expired between two of your commands.")
    for got in shop.interruptions(new, evict, before=(old,)):
        _require_price(got, (30,), problem)
        _require_price(shop.run(new), (30,), problem)
        require(
            shop.cache.ttl("v3:price:2") != -1,
            join_sentences([problem, tr("The new key needs a TTL.")]),
        )


def _check_lease_and_ttl(shop: _Shop, read_new: _Function, read_old: _Function) -> None:
    """Require the price during another reader's lease, and a copy that expires with its source."""
    old, new = (partial(_call, each, 2) for each in (read_old, read_new))
    shop.reset(partial(_take_lease, "v3:price:2"))
    gaps = count()
    got = shop.run(new, lambda: next(gaps) == _LEASE_GAPS and shop.cache.delete("v3:price:2"))
    _require_price(got, (30,), tr("Another reader had the lease on the new key."))
    shop.reset(old)
    shop.cache.expire("v2:price:2", 100)
    shop.run(new)
    ttl = shop.cache.ttl("v3:price:2")
    require(
        ttl <= 101,  # TTLs are rounded to seconds
        tr(
            "The old key had 100 s left, but its copy got {ttl} s, so the keys that are copied "
            "during a deploy would expire together.",
            ttl=ttl,
        ),
    )
    shop.reset(old)
    shop.cache.expire("v2:price:2", 3)  # less than a lease lasts
    shop.run(new)
    ttl = shop.cache.ttl("v3:price:2")
    require(
        ttl <= 4,
        tr(
            "The old key had 3 s left, but its copy got {ttl} s. Take the TTL from the old key, "
            "because the new one holds only your lease at that point.",
            ttl=ttl,
        ),
    )


def _check_old_key_stays_empty(shop: _Shop, read_new: _Function) -> None:
    """Require that a read on a cold cache fills only the new key."""
    shop.reset()
    shop.run(partial(_call, read_new, 2))
    require(
        not shop.cache.exists("v2:price:2"),
        tr(
            "On a cold cache, it filled the v2 key too. Then the v2 keys never run out, and "
            "the release that stops deleting them leaves stale prices to copy. Read the old key "
            "with a plain GET."
        ),
    )


def _take_lease(key: str, cache: Any, _db: Any) -> None:
    cache.set(key, "lease:1", ex=10)


def _require_price(got: object, prices: tuple[int, ...], problem: str) -> None:
    result = tr("The price is ${price}, but the read returned {got!r}.", price=prices[-1], got=got)
    require(got in prices, join_sentences([problem, result]))


def _call(function: _Function, number: int, cache: Any, db: Any) -> Any:
    return function(cache, db, number)


class _Shop:
    """A cache and a database, with one connection to each for the answer, and one for the others.

    The others see only what has been committed on `own_db`.
    """

    def __init__(self, lab: SingleLab, own_db: Any, other_db: Any) -> None:
        self.cache: Any = lab.client(decode_responses=True)
        self._own_cache = lab.client(decode_responses=True)
        self.own_db, self._other_db = own_db, other_db
        self.calls: list[Call] = []  # of the last `run`

    @property
    def db(self) -> Any:
        if not self.own_db.in_transaction:
            self.own_db.backup(self._other_db)
        return self._other_db

    def reset(self, *requests: _Request) -> None:
        """Start over, and run some requests."""
        self.cache.flushall()
        with closing(open_shop()) as fresh:
            fresh.backup(self.own_db)
        db = self.db
        for request in requests:
            request(self.cache, db)

    def run(self, answer: _Request, gap: Callable[[], object] = lambda: None) -> Any:
        """Return an answer's result, and call `gap` before each of its steps and after the last."""
        with before_each_step(self._own_cache, self.own_db, gap) as self.calls:
            result = answer(self._own_cache, self.own_db)
        gap()
        return result

    def interruptions(
        self, answer: _Request, other: _Request, *, before: tuple[_Request, ...]
    ) -> Iterator[Any]:
        """Run all of `other` in each gap of an answer in turn, and yield the answer's results."""
        for chosen in count():
            self.reset(*before)
            gaps = count()

            def gap(gaps: Iterator[int] = gaps, chosen: int = chosen) -> None:
                if next(gaps) == chosen:
                    other(self.cache, self.db)

            result = self.run(answer, gap)
            if next(gaps) <= chosen:
                return
            yield result


@contextmanager
def _open_shop_and_cache() -> Iterator[_Shop]:
    with SingleLab() as lab, closing(open_shop()) as own, closing(open_shop()) as other:
        yield _Shop(lab, own, other)
