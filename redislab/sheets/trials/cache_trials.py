"""The trials of exercise sheet 7, which put a student's `get` and `update` under stress.

Each first checks that the functions are a working cache. Then it tests some requirements of equal
weight. Plain cache-aside already meets some of them, so those count only together with another.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from itertools import count, product
from typing import Any

from redislab.caching.guard import Failure
from redislab.caching.interleaving import Interleaving, interleave
from redislab.caching.requests import Request
from redislab.caching.wording import WRONG_VALUE, actor_label
from redislab.caching.workload import Arrival
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.sheets.questions import Numbers, Verdict
from redislab.sheets.trials.application_host import ApplicationHost, Batch, Script, run_trial

# These numbers are in the text of the sheet too.
_CACHED_SECONDS = 10.0
_RACE_TIMEOUT_SECONDS = 10.0
_STAMPEDE_TIMEOUT_SECONDS = 5.0
_STAMPEDE_QUERIES_MAX = 2

_RACE_SERVERS = 2
_STALLED_STEPS_MAX = 7  # later steps of a request never stall
_MARGIN_SECONDS = 0.2


@dataclass(frozen=True)
class _Result:
    """The outcome of one requirement.

    Attributes:
        problem: What went wrong, or "" if the requirement is met.
        is_new: Whether plain cache-aside fails it.
    """

    problem: str
    is_new: bool = True


class _Shop:
    """The rows of a trial, and what it has learned about the student's functions."""

    def __init__(self, host: ApplicationHost, numbers: Numbers) -> None:
        self.host = host
        self.numbers = numbers
        self.read_steps = self.update_steps = 0
        self._ids = count(numbers["product"])
        self._prices = count()

    def new_key(self) -> str:
        """Return a key that has not been used, and has no row."""
        return f"product:{next(self._ids)}"

    def new_price(self) -> str:
        """Return a value that differs from all others."""
        number = next(self._prices)
        cents = sha256(f"{self.numbers['_seed']}/{number}".encode()).digest()[0] % 100
        return f"${10 + number}.{cents:02}"

    def new_rows(self, amount: int) -> list[str]:
        """Add rows to the database, and return their keys."""
        rows = {self.new_key(): self.new_price() for _ in range(amount)}
        self.host.store(rows)
        return list(rows)

    def write(self, at: float, key: str, pauses: tuple[float, ...] = ()) -> Arrival:
        """Plan an update with a new value."""
        return Arrival(at, "update", key, self.new_price(), pauses)

    def queries(self, key: str) -> int:
        """Return how often a row has been read from the database."""
        return sum(each.key == key and each.kind == "read" for each in self.host.database.queries)

    def problem_in(self, requests: Sequence[Request]) -> str:
        """Describe the first failure or stale read among some requests, or return ""."""
        for request in requests:
            if request.failure is not None:
                return self.host.describe(request, request.failure)
        for request in requests:
            if request.stale is not None:
                related = [each for each in requests if each.key == request.key]
                return _describe_race(interleave(request.stale, related))
        return ""

    def wrong_read(self, reads: Sequence[Request]) -> str:
        """Describe the first read that failed or didn't return its row's current value."""
        if problem := self.problem_in(reads):
            return problem
        for read in reads:
            if read.value != (current := self.host.database.peek(read.key)):
                detail = tr(
                    "got {value}, but {key} is {current!r}",
                    value=repr(read.value),
                    key=read.key,
                    current=current,
                )
                failure = Failure("get", WRONG_VALUE, detail=detail)
                return self.host.describe(read, failure)
        return ""


def _describe_race(race: Interleaving) -> str:
    """Describe a stale read, and the steps that led to it."""
    steps = (
        tr(
            "({number}) {actor}: {step}",
            number=number,
            actor=actor_label(call.actor),
            step=call.text,
        )
        for number, call in enumerate(race.calls, 1)
    )
    listed = trc("separator of steps", "; ").join(steps)
    return join_sentences([race.summary, tr("The steps were: {steps}.", steps=listed)])


Requirements = Callable[[_Shop], Script[list[_Result]]]
_Sender = Callable[[float, str, tuple[float, ...]], Arrival]  # from a time, a key and pauses


def races_trial(numbers: Numbers, factory: Callable[..., Any]) -> Verdict:
    """Stall readers and writers before each of their steps, and look for stale reads."""
    success = tr("No read was stale, wherever the readers and writers stalled.")
    trial = partial(_trial, numbers, _races, success)
    return run_trial(factory, trial, seed=numbers["_seed"], servers=_RACE_SERVERS)


def stampede_trial(numbers: Numbers, factory: Callable[..., Any]) -> Verdict:
    """Send many reads for a row that is not cached, and count the queries."""
    success = tr(
        "{readers} readers shared their query, also after one had failed.",
        readers=numbers["readers"],
    )
    return run_trial(factory, partial(_trial, numbers, _stampede, success), seed=numbers["_seed"])


def missing_trial(numbers: Numbers, factory: Callable[..., Any]) -> Verdict:
    """Read rows that don't exist, and then create them."""
    success = tr("Each missing row cost one query, and new rows appeared in time.")
    return run_trial(factory, partial(_trial, numbers, _missing, success), seed=numbers["_seed"])


def races_audit(numbers: Numbers, factory: Callable[..., Any]) -> str:
    """Look for a stale value that is in the cache only between two steps of a slow reader."""
    return _audit(numbers, factory, _brief_staleness, servers=_RACE_SERVERS)


def stampede_audit(numbers: Numbers, factory: Callable[..., Any]) -> str:
    """Read so many rows at once that a small pool of locks makes some wait."""
    return _audit(numbers, factory, _many_rows)


def missing_audit(numbers: Numbers, factory: Callable[..., Any]) -> str:
    """Keep reading a missing row while another program adds it."""
    return _audit(numbers, factory, _popular_missing_row)


def _audit(
    numbers: Numbers,
    factory: Callable[..., Any],
    test: Callable[[_Shop], Script[str]],
    servers: int = 1,
) -> str:
    def trial(host: ApplicationHost) -> Script[Verdict]:
        problem = yield from test(_Shop(host, numbers))
        return Verdict(float(not problem), problem)

    return run_trial(factory, trial, seed=numbers["_seed"], servers=servers).words


def _brief_staleness(shop: _Shop) -> Script[str]:
    """Spread a reader's stall over two of its steps, so that another read fits between them."""
    (miss,) = yield Batch([Arrival(0, "get", shop.new_rows(1)[0])])
    long, short = shop.numbers["stall_ms"] / 1000 - 0.4, 0.4
    steps = range(1, min(len(miss.steps), _STALLED_STEPS_MAX) - 1)
    arrivals = []
    for step, key in zip(steps, shop.new_rows(len(steps)), strict=True):
        slow = Arrival(0, "get", key, pauses=(*[0.0] * step, long, short))
        arrivals += [slow, shop.write(0.3, key), Arrival(long + 0.25, "get", key)]
    return shop.problem_in((yield Batch(arrivals, _RACE_TIMEOUT_SECONDS)))


def _many_rows(shop: _Shop) -> Script[str]:
    keys = shop.new_rows(40)
    shop.host.database.latency = latency = shop.numbers["query_ms"] / 1000
    reads = yield Batch([Arrival(0, "get", key) for key in keys], _STAMPEDE_TIMEOUT_SECONDS)
    slowest = max(each.latency for each in reads)
    waited = tr(
        "Among reads of {rows} different rows, one waited {seconds:.1f} s for others.",
        rows=len(keys),
        seconds=slowest,
    )
    return shop.wrong_read(reads) or (waited if slowest > 2 * latency + _MARGIN_SECONDS else "")


def _popular_missing_row(shop: _Shop) -> Script[str]:
    key, visible = shop.new_key(), shop.numbers["visible_s"]
    yield Batch([Arrival(0, "get", key)])
    shop.host.store({key: shop.new_price()})
    reads = yield Batch([Arrival(visible * n / 8, "get", key) for n in range(1, 9)])
    late = shop.wrong_read(reads[-1:])
    return late and tr(
        "For a row that was read often, {seconds} s after it was added, {problem}",
        seconds=visible,
        problem=late,
    )


def _trial(
    numbers: Numbers, requirements: Requirements, success: str, host: ApplicationHost
) -> Script[Verdict]:
    shop = _Shop(host, numbers)
    if problem := (yield from _basics(shop)):
        return Verdict(
            0.0,
            tr(
                "This is not a working cache yet, even without concurrency: {problem}",
                problem=problem,
            ),
        )
    results = yield from requirements(shop)
    problems = join_sentences(each.problem for each in results)
    if not problems:
        return Verdict.right(success)
    met = [each for each in results if not each.problem]
    return Verdict(len(met) / len(results) if any(each.is_new for each in met) else 0.0, problems)


def _basics(shop: _Shop) -> Script[str]:
    """Send one request at a time, and return what keeps the functions from being a cache."""
    keys = key, _ = shop.new_rows(2)

    def read_all(at: float) -> Script[str]:
        batch = Batch([Arrival(at + 0.1 * n, "get", each) for n, each in enumerate(keys)])
        reads = yield batch
        shop.read_steps = max(shop.read_steps, *(len(each.steps) for each in reads))
        return shop.wrong_read(reads)

    if problem := (yield from read_all(0)):
        return problem
    before = shop.queries(key)
    if problem := (yield from read_all(_CACHED_SECONDS - 1)):
        return problem
    if shop.queries(key) > before:
        return tr(
            "get() queried {key} again after {seconds:g} s, although it was unchanged.",
            key=key,
            seconds=_CACHED_SECONDS - 1,
        )

    updates = yield Batch([shop.write(0, key)])
    shop.update_steps = len(updates[0].steps)
    reads = yield Batch([Arrival(0, "get", key)])
    if problem := shop.problem_in(updates + reads) or (yield from read_all(_CACHED_SECONDS)):
        return problem
    before = shop.queries(key)
    if problem := (yield from read_all(0)):
        return problem
    if shop.queries(key) > before:
        return tr(
            "{seconds:g} s after an update, get() still didn't cache {key}.",
            seconds=_CACHED_SECONDS,
            key=key,
        )

    shop.host.flush()
    if problem := (yield from read_all(0)):
        return problem
    if shop.queries(key) == before:
        return tr(
            "get() needed no query after FLUSHALL, so it doesn't keep {key} in Redis.", key=key
        )
    return ""


def _races(shop: _Shop) -> Script[list[_Result]]:
    """Give each combination of stalls a row of its own, and run them all at once."""
    seconds = shop.numbers["stall_ms"] / 1000

    def stalls(steps: int) -> list[tuple[float, ...]]:
        return [(*[0.0] * step, seconds) for step in range(1, min(steps, _STALLED_STEPS_MAX))]

    def read(at: float, key: str, pauses: tuple[float, ...] = ()) -> Arrival:
        return Arrival(at, "get", key, pauses=pauses)

    def run(plans: list[Callable[[str], list[Arrival]]], message: str) -> Script[str]:
        keys = shop.new_rows(len(plans))
        arrivals = [each for plan, key in zip(plans, keys, strict=True) for each in plan(key)]
        requests = yield Batch(arrivals, _RACE_TIMEOUT_SECONDS)
        requests += yield Batch([read(0, key) for key in keys], _RACE_TIMEOUT_SECONDS)
        problem = shop.problem_in(requests)
        return problem and tr(message, problem=problem)

    def slow_reader(stall: tuple[float, ...], key: str) -> list[Arrival]:
        return [read(0, key, stall), shop.write(0.3, key)]

    def slow_writer(stall: tuple[float, ...], key: str) -> list[Arrival]:
        return [shop.write(0, key, stall), read(0.3, key)]

    def two_writers(stall: tuple[float, ...], key: str) -> list[Arrival]:
        return [shop.write(0, key, stall), shop.write(0.3, key), read(0.6, key)]

    def two_readers(stall: tuple[float, ...], key: str) -> list[Arrival]:
        # The second reader may yet repair the cache, so each server is asked before that.
        between = [read(stall[-1] + 0.3, key) for _ in range(_RACE_SERVERS)]
        return [read(0, key, stall), shop.write(0.3, key), read(0.6, key, stall), *between]

    def pairs(first: _Sender, second: _Sender) -> list[Callable[[str], list[Arrival]]]:
        def plan(early: tuple[float, ...], late: tuple[float, ...], key: str) -> list[Arrival]:
            return [first(0, key, early), second(0.3, key, late)]

        # Stalls are equally long, so the first request also resumes first. If it has stalled before
        # its first step, all of it runs during the stall of the second.
        own: dict[_Sender, list[tuple[float, ...]]] = {read: reader, shop.write: writer}
        return [partial(plan, *each) for each in product([(seconds,), *own[first]], own[second])]

    reader, writer = stalls(shop.read_steps), stalls(shop.update_steps)
    one_reader = yield from run(
        [partial(slow_reader, s) for s in reader], tr_noop("A reader stalled: {problem}")
    )
    one_writer = yield from run(
        [partial(plan, stall) for plan in (slow_writer, two_writers) for stall in [*writer, ()]],
        tr_noop("A writer stalled: {problem}"),
    )
    several = yield from run(
        [
            *(partial(two_readers, stall) for stall in reader),
            *pairs(shop.write, read),
            *pairs(read, shop.write),
            *pairs(shop.write, shop.write),
        ],
        tr_noop("Two requests stalled: {problem}"),
    )
    return [_Result(one_reader), _Result(one_writer, is_new=False), _Result(several)]


def _stampede(shop: _Shop) -> Script[list[_Result]]:
    readers, latency = shop.numbers["readers"], shop.numbers["query_ms"] / 1000
    hot, unlucky, *others = shop.new_rows(8)
    shop.host.database.latency = latency

    def crowd(key: str) -> Script[str]:
        # A third arrive at the same instant, and the last ones just after the first query ends.
        times = [max(0.0, 1.5 * n / readers - 0.5) * 1.2 * latency for n in range(readers)]
        before = shop.queries(key)
        reads = yield Batch([Arrival(at, "get", key) for at in times], _STAMPEDE_TIMEOUT_SECONDS)
        queries = shop.queries(key) - before
        excess = tr(
            "{reads} reads of {key} sent {queries} queries.",
            reads=readers,
            key=key,
            queries=queries,
        )
        return shop.wrong_read(reads) or (excess if queries > _STAMPEDE_QUERIES_MAX else "")

    shared = yield from crowd(hot)

    reads = yield Batch([Arrival(0, "get", key) for key in others], _STAMPEDE_TIMEOUT_SECONDS)
    slowest = max(each.latency for each in reads)
    apart = shop.wrong_read(reads)
    if not apart and slowest > 2 * latency + _MARGIN_SECONDS:
        apart = tr(
            "one took {seconds:.1f} s, so they seem to wait for each other.", seconds=slowest
        )

    shop.host.lab.run(shop.host.database.restart(_MARGIN_SECONDS))
    yield Batch([Arrival(0, "get", unlucky)])
    shop.host.lab.run(shop.host.database.restart())
    recovered = yield from crowd(unlucky)
    shared = shared and tr("In the stampede, {problem}", problem=shared)
    apart = apart and tr(
        "With reads of {rows} different rows, {problem}", rows=len(others), problem=apart
    )
    recovered = recovered and tr("In a stampede after a failed query, {problem}", problem=recovered)
    return [_Result(shared), _Result(apart, is_new=False), _Result(recovered)]


def _missing(shop: _Shop) -> Script[list[_Result]]:
    quiet, visible = shop.numbers["quiet_s"], shop.numbers["visible_s"]
    absent, imported, created, empty = (shop.new_key() for _ in range(4))

    times = [(quiet - _MARGIN_SECONDS) * n / 7 for n in range(8)]
    reads = yield Batch([Arrival(at, "get", absent) for at in times])
    repeated = shop.wrong_read(reads)
    if not repeated and (queries := shop.queries(absent)) > 1:
        repeated = tr(
            "{reads} reads within {seconds} s sent {queries} queries.",
            reads=len(reads),
            seconds=quiet,
            queries=queries,
        )

    yield Batch([Arrival(0, "get", imported)])
    shop.host.store({imported: shop.new_price()})
    late = shop.wrong_read((yield Batch([Arrival(visible, "get", imported)])))

    requests = yield Batch([Arrival(0, "get", created)])
    requests += yield Batch([shop.write(0, created)])
    requests += yield Batch([Arrival(0, "get", created)])
    hidden = shop.problem_in(requests)

    shop.host.store({empty: ""})
    confused = shop.wrong_read((yield Batch([Arrival(at, "get", empty) for at in (0, 0.5)])))
    repeated = repeated and tr("For a row that doesn't exist, {problem}", problem=repeated)
    late = late and tr(
        "{seconds} s after another program added a row, {problem}", seconds=visible, problem=late
    )
    hidden = hidden and tr("After update() created a row: {problem}", problem=hidden)
    confused = confused and tr("For a row that holds an empty string, {problem}", problem=confused)
    return [_Result(repeated), *(_Result(each, is_new=False) for each in (late, hidden, confused))]
