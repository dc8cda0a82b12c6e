"""The checkers and figures of lesson 7.2, Sold Twice."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from redislab import SingleLab
from redislab.experiments.cache_tuning import run_rush
from redislab.experiments.flash_sale import Run, Scenario, explore, limiter, run_failover, sale
from redislab.i18n import join_sentences, tr, trn
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process_per_call
from redislab.lessons._servers import print_server
from redislab.lessons.caching._checking import exercise
from redislab.lessons.caching.searching import Function, dispatch, require_correct_runs
from redislab.views import Boxes, Figure, Outcome, SaleOrdersView, SaleView, Slider, expect, require

__all__ = [
    "check_bundle",
    "check_cancel",
    "check_sliding",
    "conflicts_figure",
    "count_burst",
    "opening_view",
    "print_searches",
]

# In lockstep, the last of these customers needs six attempts.
_CROWD = ("alice", "bob", "carol", "erin", "frank", "grace")
_CALL_SECONDS_MAX = 5

_STOCK = 2
_ORDERS = ("bob", "alice", "carol")
_DONE_SECONDS = 86_400
_LATE_HOURS = 23
_BUY_ONCE = """
if redis.call('EXISTS', KEYS[3]) == 1 then return 1 end
redis.call('DECR', KEYS[1])
redis.call('RPUSH', KEYS[2], ARGV[1])
redis.call('SET', KEYS[3], 1, 'EX', ARGV[2])
return 1
"""

_RATE_KEY = "rate:alice"
_EPOCH = 1000.0
# The time and the ID of each request that a user sends.
_DISTINCT_REQUESTS = [(at, f"id-{at}") for at in (0, 59, 59.5, 61, 62, 120, 120.5)]
_OVERTAKING_REQUESTS = [(at, f"id-{at}") for at in (0.003, 0.002, 0.001)]
_REPEATED_REQUESTS = [
    *((0.7, "id-9"), (0.7, "id-9"), (0.7, "id-8")),  # equal times, and an immediate retry
    *((0.7, "id-7"), (1, "id-7")),  # a refused request, and its retry
    *((55, "id-9"), (58, "id-8")),  # late retries, which must not move the window
    *((60.4, "id-6"), (61, "id-5"), (61, "id-4"), (61, "id-3")),
]


def opening_view(seed: int) -> SaleView:
    """Animate the shortest run in which two customers buy the last item."""
    return SaleOrdersView(seed)


def conflicts_figure(buy: Function, seed: int) -> Figure:
    """Count the transactions that `WATCH` aborts, for each number of simultaneous customers."""

    def attempts(count: int) -> str:
        return trn("{count} attempt", "{count} attempts", count)

    def draw(customers: int) -> Outcome:
        rush = run_rush(buy, customers, seed)
        story = (
            tr(
                "Each purchase sends the other customers in flight back to the start, so it takes "
                "{attempts} to make {sales}. An attempt costs three round trips, and the last "
                "customer needs {most}.",
                attempts=attempts(sum(rush.attempts)),
                sales=trn("{count} sale", "{count} sales", rush.ran),
                most=attempts(max(rush.attempts)),
            )
            if rush.refused
            else tr("Nobody gets in between, so no attempt fails.")
        )
        unserved = customers - rush.ran
        rest = tr("Customers who buy nothing: {count}.", count=unserved) if unserved > 0 else ""
        return Outcome(
            join_sentences([story, rest]),
            Boxes(tr("EXEC ran"), [("", "teal")] * rush.ran, f"{rush.ran}"),
            Boxes(tr("EXEC refused"), [("", "red")] * rush.refused, f"{rush.refused}"),
        )

    return Figure(
        tr("What does WATCH cost in a rush?"),
        draw,
        Slider(tr("customers at once"), [1, 2, 3, 4, 6, 8, 10, 12], start=6),
        source=tr("One simulated sale for each setting, with stock for everyone."),
    )


def count_burst(allow: Function, seed: int) -> int:
    """Start a limiter's minute, and count the requests that get through around its end."""
    with SingleLab(seed=seed) as lab:
        cache, answers = lab.async_client(), []
        for pause in (0, 59.5, 0, 0, 1, 0, 0):
            lab.run_for(pause)
            answers.append(lab.run(allow(cache, "alice")))
    return sum(answers[1:])


def print_searches(
    buy: Function, buy_with_lua: Function, buy_once: Function, world: WorldName
) -> None:
    """Repeat the lesson's searches and its failover, and print each verdict."""
    print_server(world)
    labels = {"": tr("no fault"), "lost reply": tr("lost reply")}
    searches = ((buy, ""), (buy_with_lua, ""), (buy_with_lua, "lost reply"))
    went_wrong = []
    for function, fault in (*searches, (buy_once, "lost reply")):
        search = explore(function, sale(stock=1), world, fault=fault)
        went_wrong.append(search.failure is not None)
        name, summary = function.__name__, search.summary
        print(tr("{name}, {fault}: {summary}", name=name, fault=labels[fault], summary=summary))
    failover = run_failover(buy_once, world)
    print(tr("buy_once, failover: {verdict}", verdict=failover.verdict))
    expect(went_wrong == [True, False, True, False])
    expect(failover.answers == {"alice": True, "bob": True})


@exercise
@new_process_per_call
def check_bundle(buy_bundle: Function) -> str:
    """Check a purchase of two products, with crashes and with competing customers."""
    count = 0
    for ink in (1, 0):
        for bundle in (("pen", "ink"), ("ink", "pen")):
            alone = _bundle_sale({"pen": 1, "ink": ink}, {"alice": bundle})
            count += require_correct_runs(buy_bundle, alone, "crash")
    for ink, direction in ((1, 1), (1, -1), (2, 1)):
        bundles = {"alice": ("pen", "ink")[::direction], "bob": ("quill", "ink")[::direction]}
        pair = _bundle_sale({"pen": 1, "quill": 1, "ink": ink}, bundles)
        count += require_correct_runs(buy_bundle, pair)
    for direction in (1, -1):  # alice's retry meets a second conflict
        other = ("quill", "ink")[::direction]
        bundles = {"alice": ("pen", "ink")[::direction], "bob": other, "carol": other}
        trio = _bundle_sale({"pen": 1, "quill": 2, "ink": 2}, bundles)
        count += require_correct_runs(buy_bundle, replace(trio, rivals=("bob", "carol")))
    for ink in (len(_CROWD), len(_CROWD) - 1):
        rush = _bundle_sale({"pen": 10, "ink": ink}, dict.fromkeys(_CROWD, ("pen", "ink")))
        count += require_correct_runs(buy_bundle, replace(rush, lockstep=True))
    return tr("In all {count} runs, a bundle was sold whole or not at all.", count=count)


@exercise
@new_process_per_call
def check_cancel(cancel: Function) -> str:
    """Check a cancellation against second clicks, faults, other customers and late retries."""
    first, second = (tr("click {number}", number=number) for number in (1, 2))
    once = {first: (cancel, "alice")}
    twice = once | {second: (cancel, "alice")}
    busy = twice | {"bob": (cancel, "bob")}
    searches = (
        (_shop(twice), ""),
        (_shop(once), "crash"),
        (_shop(once), "lost reply"),
        (replace(_shop({first: (cancel, "dave")}), judge=_judge_unknown_order), ""),
        (replace(_shop(twice), rivals=(second,)), "crash"),
        (replace(_shop(busy), rivals=("bob", second)), ""),
        (replace(_shop(once | {"dave": (_buy_once, "dave")}), rivals=("dave",)), ""),
        (replace(_shop({name: (cancel, name) for name in _CROWD}, _CROWD), lockstep=True), ""),
    )
    count = sum(require_correct_runs(dispatch, scenario, fault) for scenario, fault in searches)
    _check_late_retries(cancel)
    return tr("In all {count} runs, the item came back once and only once.", count=count)


@exercise
@new_process_per_call
def check_sliding(allow_sliding: Function) -> str:
    """Check a sliding-window limiter over time, and then against races and faults."""
    _check_timeline(allow_sliding, _DISTINCT_REQUESTS)

    async def ask(cache: Any, *ids: str) -> bool:
        answers = [await allow_sliding(cache, _RATE_KEY, each, _EPOCH) for each in ids]
        return all(answers)

    one, two, three = names = tuple(limiter().requests)
    limit = replace(limiter(), requests={name: (name,) for name in names})
    retry = tr("the retry")
    overlapping = _allowing({one: (one,), two: (two,), retry: (two,)}, two, retry)
    full = _allowing({"alice": (one, two), three: (three,), retry: (two,)}, retry)
    over = Scenario({"alice": (one, two), three: (three,), retry: (three,)}, (), _judge_third)
    searches = (
        (replace(limit, first=one), ""),
        (replace(limit, requests={one: (one,)}), "crash"),
        (_allowing({"alice": (one, two)}, "alice"), "lost reply"),
        (replace(limit, rivals=(two, three)), ""),
        (replace(limit, lockstep=True), ""),
        (replace(overlapping, first=one, rivals=(retry,)), ""),
        (replace(full, first="alice", rivals=(retry,)), ""),
        (replace(over, first="alice", rivals=(retry,)), "crash"),
    )
    count = sum(require_correct_runs(ask, scenario, fault) for scenario, fault in searches)
    _check_timeline(allow_sliding, _REPEATED_REQUESTS)
    _check_timeline(allow_sliding, _OVERTAKING_REQUESTS)
    return tr("The window slides, and the limit held in all {count} runs.", count=count)


def _bundle_sale(stock: dict[str, int], bundles: dict[str, tuple[str, ...]]) -> Scenario:
    """Return a sale in which each customer asks for a bundle."""

    def judge(run: Run) -> str:
        left = {key: int(run.data.get(key, 0)) for key in stock}
        for key, count in stock.items():
            sold = sum(answer for name, answer in run.answers.items() if key in bundles[name])
            if sold > count:
                return tr("You sold {sold} of {key}, more than there were.", sold=sold, key=key)
            if sold != count - left[key]:
                return tr("The stock of {key} doesn't match what was sold.", key=key)
        for name, answer in run.answers.items():
            if not answer and all(left[key] > 0 for key in bundles[name]):
                return tr("{name} was refused although both were in stock.", name=name)
        return ""

    return Scenario(bundles, tuple(f"SET {key} {count}" for key, count in stock.items()), judge)


async def _buy_once(cache: Any, order: str) -> Any:
    """Buy as the lesson's `buy_once` does, from a stock that is known to suffice."""
    keys = ("stock", "orders", f"done:{order}")
    return await cache.eval(_BUY_ONCE, len(keys), *keys, order, _DONE_SECONDS)


def _shop(requests: dict[str, tuple[Function, str]], orders: Sequence[str] = _ORDERS) -> Scenario:
    """Return a shop with some orders, where each request is a purchase or a cancellation."""
    canceling = {name: order for name, (call, order) in requests.items() if call is not _buy_once}
    kept = {*orders, *(order for _, order in requests.values())} - set(canceling.values())
    total = _STOCK + len(orders)

    def judge(run: Run) -> str:
        left = run.data.get("orders", [])
        if (found := int(run.data.get("stock", 0)) + len(left)) != total:
            return tr(
                "There are {total} items, but the stock and the orders add up to {found}.",
                total=total,
                found=found,
            )
        if not kept <= set(left):
            return tr("Somebody else's order is gone.")
        for name, order in canceling.items():
            if name in run.answers and order in left:
                return tr("cancel returned, but the order is still there.")
            if f"done:{order}" not in run.ttls:
                return tr(
                    "{key} is gone, so a late retry of buy_once would place the order again.",
                    key=f"done:{order}",
                )
        return ""

    done = (f"SET done:{order} 1 EX {_DONE_SECONDS}" for order in orders)
    setup = (f"SET stock {_STOCK}", f"RPUSH orders {' '.join(orders)}", *done)
    return Scenario(requests, setup, judge)


def _judge_unknown_order(run: Run) -> str:
    if run.data.get("stock") == str(_STOCK) and len(run.data.get("orders", [])) == len(_ORDERS):
        return ""
    return tr("Dave's order was never placed, but canceling it changed the stock or the orders.")


def _check_late_retries(cancel: Function) -> None:
    """Repeat a cancellation and its purchase most of a day later, while the ID is still known."""
    with SingleLab() as trial:
        admin: Any = trial.client(decode_responses=True)
        cache = trial.async_client(decode_responses=True)

        def play(order: str, *functions: Function) -> tuple[str, list[str]]:
            for function in functions:
                trial.run(function(cache, order), _CALL_SECONDS_MAX)
            return admin.get("stock"), admin.lrange("orders", 0, -1)

        admin.set("stock", _STOCK)
        canceled = play("alice", _buy_once, cancel)
        for key in sorted(admin.keys()):  # much quicker than simulating those hours
            if (ttl := admin.ttl(key)) > 0:
                admin.expire(key, ttl - 3600 * _LATE_HOURS)
        require(
            play("alice", cancel) == canceled,
            tr(
                "Alice canceled, and clicked again {hours} hours later. The item came back a "
                "second time. What had expired by then?",
                hours=_LATE_HOURS,
            ),
        )
        require(
            play("alice", _buy_once) == canceled,
            tr(
                "Alice canceled, and {hours} hours later a late retry of buy_once placed the order "
                "again. What happened to the TTL of done:alice?",
                hours=_LATE_HOURS,
            ),
        )
        require(
            play("dave", cancel, _buy_once, cancel) == canceled,
            tr(
                "Dave's first click arrived before his purchase, so he clicked again afterward. "
                "That didn't undo the purchase."
            ),
        )


def _allowing(requests: dict[str, tuple[str, ...]], *names: str) -> Scenario:
    """Return a scenario in which each actor sends some IDs, and the named ones must be allowed."""

    def judge(run: Run) -> str:
        if all(run.answers.get(name) for name in names):
            return ""
        return tr("After a retry, one of the first two requests was refused.")

    return Scenario(requests, (), judge)


def _judge_third(run: Run) -> str:
    if any(answer for name, answer in run.answers.items() if name != "alice"):
        return tr("Two requests had been allowed, and a third one got through when it was retried.")
    return ""


def _check_timeline(allow: Function, timeline: Sequence[tuple[float, str]]) -> None:
    """Send requests one by one, and compare each answer with that of an exact sliding window."""
    allowed: dict[str, float] = {}
    retries: list[float] = []
    seen: set[str] = set()
    with SingleLab() as trial:
        admin: Any = trial.client(decode_responses=True)
        cache, start = trial.async_client(decode_responses=True), trial.now
        for at, request in timeline:
            trial.run_for(max(start + at - trial.now, 0))
            answer = trial.run(allow(cache, _RATE_KEY, request, _EPOCH + at), _CALL_SECONDS_MAX)
            if request in seen:
                retries.append(at)
            seen.add(request)
            if request in allowed:
                problem = tr(
                    "A request was allowed at {first} s, but its retry at {at} s was refused.",
                    first=allowed[request],
                    at=at,
                )
                require(answer, problem)
            else:
                fits = sum(each > at - 60 for each in allowed.values()) < 2
                story = _timeline_story(at, bool(answer), list(allowed.values()), retries)
                require(bool(answer) == fits, story)
                if answer:
                    allowed[request] = at
            require(
                admin.ttl(_RATE_KEY) != -1,
                tr("{key} has no TTL, so it will never be reset.", key=_RATE_KEY),
            )


def _timeline_story(at: float, is_allowed: bool, allowed: list[float], retries: list[float]) -> str:
    return join_sentences(
        [
            tr("The request at {at} s was allowed.", at=at)
            if is_allowed
            else tr("The request at {at} s was refused.", at=at),
            tr("Earlier requests were allowed at these times: {times}.", times=allowed),
            tr("Retries arrived at these times: {times}.", times=retries) if retries else "",
        ]
    )
