"""The checkers and figures of lesson 7.10, Two-Level Caches."""

import inspect
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from redislab.experiments.two_level.copies import BOUND_SECONDS, HeartbeatCopies
from redislab.experiments.two_level.shop import PRICE_KEY, Design, Via
from redislab.experiments.two_level.trials import (
    CALM_SECONDS,
    FAILURES,
    Result,
    Script,
    WrongValueError,
    compare,
    steady_changes,
)
from redislab.i18n import join_sentences, tr, tr_noop
from redislab.lessons.caching.local_cache_results import results_table
from redislab.views import Bar, Feedback, Figure, Limit, Outcome, Slider, Ticks, exercise, require
from redislab.views.caching.two_level import RECONNECT_SECONDS, TwoLevelView
from redislab.views.sliders import Color

__all__ = [
    "bound_figure",
    "check_guard",
    "check_heartbeat",
    "check_ttl",
    "failure_figure",
    "load_figure",
    "opening_view",
    "results_table",
    "ttl_figure",
]

_VIAS: dict[Via, str] = {"pubsub": tr_noop("pub/sub"), "tracking": tr_noop("tracking")}
_NAMES = {
    "none": tr_noop("no failure"),
    "reconnect": tr_noop("a reconnect"),
    "failover": tr_noop("a failover"),
    "overtaken fill": tr_noop("an overtaken fill"),
    "hung master": tr_noop("a hung master"),
    "slow subscriber": tr_noop("a slow subscriber"),
    "cut link": tr_noop("a cut link"),
    "fill across a reconnect": tr_noop("a reconnect during a fill"),
    "slow replies": tr_noop("overlapping fills"),
    "late replies": tr_noop("replies that are a little late"),
}
_TITLES = {
    "reconnect": tr_noop("What does a process show after a reconnect?"),
    "failover": tr_noop("Who hears of a change after a failover?"),
    "overtaken fill": tr_noop("What does a late fill leave behind?"),
    "hung master": tr_noop("What does a process show when its master hangs?"),
    "slow subscriber": tr_noop("How stale is a subscriber that falls behind?"),
}
_SOURCE = tr_noop("Simulated. Each process reads ten prices, ten times a second.")
_CHANGE_SECONDS = 4.0
_GETS_MAX = 15  # in a second: a little more than one for each of the ten prices
_LOAD_WITH_HEARTBEAT_MAX = 7.0  # commands per second; a TTL of one second needs about ten

_DISCONNECT_HINT = tr_noop("Invalidations that it missed are never repeated.")
_FILL_HINT = tr_noop("A reply that was overtaken by its invalidation must not be stored.")
_MESSAGE_HINTS = {
    "none": tr_noop("Does an invalidation still drop the copy?"),
    "reconnect": _DISCONNECT_HINT,
    "failover": _DISCONNECT_HINT,
    "overtaken fill": _FILL_HINT,
    "fill across a reconnect": tr_noop("A fill that began before the disconnect is suspect too."),
}


def opening_view(seed: int) -> TwoLevelView:
    """Change a price twice, the second time while one process is reconnecting."""
    view = TwoLevelView(seed)
    watch, began = view.watch, view.lab.now
    watch.advance_time(1.5)
    watch.change_price()
    watch.advance_time(1.8)
    watch.disconnect()
    watch.advance_time(1.2)
    watch.change_price()
    watch.advance_time(RECONNECT_SECONDS + 0.5)
    # The lesson's text names the process that is left behind.
    assert [watch.copy_of(each) for each in watch.shop.processes] == ["12", "12", "11"]
    view.open_at(began)
    lines = (f"GET {PRICE_KEY}", f"SET {PRICE_KEY} 99", "PUBSUB NUMSUB invalidations")
    view.suggest(*((watch.master, line) for line in lines))
    return view


def ttl_figure(make_copies: Callable[[float], Any], seed: int) -> Figure:
    """Show what each TTL costs in GETs and in staleness."""
    ttls = [0.25, 0.5, 1, 2, 4]
    designs = [Design(partial(make_copies, ttl)) for ttl in ttls]
    script = steady_changes(1 / 1.3, products=1, seconds=5.2)
    results = dict(zip(ttls, compare(designs, script, seed=seed), strict=True))

    def draw(ttl: float) -> Outcome:
        result = results[ttl]
        gets: list[tuple[float, Color]] = [(at, "blue") for at, x in result.gets if x == PRICE_KEY]
        return Outcome(
            tr(
                "For its ten prices, the process sends {load:.0f} GETs a second. The longest "
                "staleness is {seconds:.1f} s.",
                load=result.load,
                seconds=result.longest,
            ),
            _changes_row(result),
            Ticks(tr("its GETs"), gets, tr("{count} GETs", count=len(gets))),
            _reads_row(tr("its reads"), result),
        )

    return Figure(
        tr("What does a TTL cost?"),
        draw,
        Slider("TTL", ttls, start=2, unit="s"),
        unit="s",
        source=_timeline_source(),
    )


def load_figure(expiring: type, invalidated: type, seed: int) -> Figure:
    """Compare the GETs and messages of the three designs, for each rate of changes."""
    designs = [Design(expiring), *(Design(invalidated, via) for via in _VIAS)]

    def draw(rate: int) -> Outcome:
        script = steady_changes(rate, products=20, seconds=_CHANGE_SECONDS)
        expired, *results = compare(designs, script, seed=seed)
        ttl = expired.load  # it doesn't depend on the changes, and the others do nothing without
        pubsub, tracking = (len(each.gets) / _CHANGE_SECONDS for each in results)
        published, tracked = (each.invalidations / _CHANGE_SECONDS for each in results)
        return Outcome(
            tr(
                "With invalidation, a process sends {gets:.1f} GETs a second, and with the TTL "
                "{ttl:.1f}. Pub/sub delivers every change, and tracking {share:.0%} of them.",
                gets=tracking,
                ttl=ttl,
                share=tracked / published if published else 0,
            ),
            Bar(tr("TTL: GETs"), ttl, f"{ttl:.1f}"),
            Bar(tr("pub/sub: GETs"), pubsub, f"{pubsub:.1f}"),
            Bar(tr("pub/sub: messages"), published, f"{published:.1f}", "amber"),
            Bar(tr("tracking: GETs"), tracking, f"{tracking:.1f}"),
            Bar(tr("tracking: messages"), tracked, f"{tracked:.1f}", "amber"),
        )

    return Figure(
        tr("How much work does one process cause per second?"),
        draw,
        Slider(tr("changes per second"), [5, 10, 20, 40]),
        unit=tr("per second"),
        source=join_sentences([tr(_SOURCE), tr("The changes are spread over twenty prices.")]),
    )


def failure_figure(failure: str, before: type, after: type, seed: int) -> Figure:
    """Show each read of a price during a failure, without a fix and with it."""
    designs = [Design(each, via) for each in (before, after) for via in _VIAS]
    results = compare(designs, failure, seed=seed)
    by_name = {before.__name__: results[:2], after.__name__: results[2:]}

    def draw(name: str) -> Outcome:
        pubsub, tracking = by_name[name]
        sentence = tr(
            "The longest staleness is {pubsub} with pub/sub, and {tracking} with tracking.",
            pubsub=pubsub.staleness_text,
            tracking=tracking.staleness_text,
        )
        price = tr("Reads that have neither a copy nor Redis fail.") if tracking.failed else ""
        return Outcome(
            join_sentences([sentence, price]).strip(),
            _changes_row(pubsub),
            _reads_row(tr("pub/sub"), pubsub),
            _reads_row(tr("tracking"), tracking),
            good=max(pubsub.longest, tracking.longest) <= BOUND_SECONDS,
        )

    slider = Slider(tr("design"), list(by_name))
    return Figure(tr(_TITLES[failure]), draw, slider, unit="s", source=_timeline_source())


def bound_figure(expiring: type, invalidated: type, seed: int) -> Figure:
    """Compare the longest staleness and the load of four designs, in each failure."""
    designs = {
        tr("short TTL"): Design(expiring),
        **{tr(label): Design(invalidated, via) for via, label in _VIAS.items()},
        tr("tracking + heartbeat"): Design(HeartbeatCopies, "tracking"),
    }

    def draw(failure: str) -> Outcome:
        results = compare(list(designs.values()), failure, seed=seed)
        ttl, pubsub, tracking, heartbeat = (each.load for each in results)
        return Outcome(
            tr(
                "Commands per second: {ttl:.1f} with the TTL, {pubsub:.1f} with pub/sub, "
                "{tracking:.1f} with tracking, and {heartbeat:.1f} with the heartbeat.",
                ttl=ttl,
                pubsub=pubsub,
                tracking=tracking,
                heartbeat=heartbeat,
            ),
            *(
                Bar(
                    label,
                    x.longest,
                    x.staleness_text,
                    "red" if x.longest > BOUND_SECONDS else "teal",
                )
                for label, x in zip(designs, results, strict=True)
            ),
            Limit(tr("the bound"), BOUND_SECONDS),
        )

    failures = ["none", *FAILURES]
    return Figure(
        tr("What is the longest staleness in each failure?"),
        draw,
        Slider(tr("failure"), failures, start="slow subscriber", unit=lambda x: tr(_NAMES[x])),
        unit="s",
        source=tr(_SOURCE),
    )


def _timeline_source() -> str:
    legend = tr(
        "The rows follow one price: a read is green if fresh, red if stale, gray if failed."
    )
    return join_sentences([tr(_SOURCE), legend])


def _changes_row(result: Result) -> Ticks:
    ticks: list[tuple[float, Color]] = [(at, "amber") for at in result.changes]
    return Ticks(
        tr("the price changes"), ticks, tr("last at {time:.1f} s", time=result.changes[-1])
    )


def _reads_row(label: str, result: Result) -> Ticks:
    ticks: list[tuple[float, Color]] = [
        (time, "gray" if staleness is None else "red" if staleness else "teal")
        for time, key, staleness in result.samples
        if key == PRICE_KEY
    ]
    colors = [color for _, color in ticks]
    text = tr(
        "{stale} stale, {failed} failed", stale=colors.count("red"), failed=colors.count("gray")
    )
    return Ticks(label, ticks, text)


def _class_exercise(checker: Callable[[type], str]) -> Callable[[type], Feedback]:
    """Like `exercise`, for a class: its methods may have placeholders, or raise an error."""

    @exercise
    def check_methods(answer: Any, *_methods: object) -> str:
        require(
            isinstance(answer, type) and inspect.iscoroutinefunction(getattr(answer, "get", None)),
            tr("Pass the class itself, and give it the method `async def get(self, key, fetch)`."),
        )
        return checker(answer)

    def check_class(answer: type) -> Feedback:
        methods = [method for _, method in inspect.getmembers(answer, inspect.isfunction)]
        return check_methods(answer, *methods)

    return check_class


@_class_exercise
def check_ttl(answer: type) -> str:
    """Check that a class keeps the bound in every failure, without any invalidations."""
    designs = [Design(answer)]
    (busy,) = _run(designs, steady_changes(10, products=1, seconds=3))
    require(
        busy.longest <= BOUND_SECONDS,
        tr(
            "Even without a failure, a read was stale by {staleness}. How long does a copy live?",
            staleness=busy.staleness_text,
        ),
    )
    _require_load(busy, _GETS_MAX)
    hints = dict.fromkeys(
        (*FAILURES, "cut link"), tr_noop("An expired copy is no answer, even if Redis is away.")
    )
    hints["overtaken fill"] = tr_noop("How old is the value already when `fetch` returns?")
    hints["late replies"] = hints["overtaken fill"]
    longest = max(busy.longest, _judge(designs, hints, BOUND_SECONDS))
    return _success(longest, busy)


@_class_exercise
def check_guard(answer: type) -> str:
    """Check that a class discards every overtaken fill, and no others."""
    designs = [Design(answer, via) for via in _VIAS]
    overlap = tr_noop("Each fill has to find out whether it was overtaken, whatever the others do.")
    _judge(designs, {**_MESSAGE_HINTS, "slow replies": overlap}, 0.1)
    for result in _run(designs, "slow replies"):
        # Its last change is in the first half second, and a reply takes another.
        gets = sum(key == PRICE_KEY and at > CALM_SECONDS + 1.5 for at, key in result.gets)
        require(
            not gets,
            tr(
                "While only other prices changed, {key} was fetched {gets} more times. Their "
                "invalidations still discard its fills.",
                key=PRICE_KEY,
                gets=gets,
            ),
        )
    return tr("No overtaken fill was stored, and a busy key no longer keeps the others out.")


@_class_exercise
def check_heartbeat(answer: type) -> str:
    """Check that a class keeps the bound in every failure, with fewer commands than a TTL."""
    designs = [Design(answer, via) for via in _VIAS]
    calm = _run(designs, "none")[-1]
    _require_load(calm, _LOAD_WITH_HEARTBEAT_MAX)
    hints = {
        **_MESSAGE_HINTS,
        "hung master": tr_noop("No connection breaks, so only missing pongs can tell you."),
        "slow subscriber": tr_noop("Pongs arrive late too. What does a late pong prove?"),
        "cut link": tr_noop("How long after its last answered PING does the process trust a copy?"),
        "late replies": tr_noop("Pongs arrive late too. What does a late pong prove?"),
    }
    return _success(_judge(designs, hints, BOUND_SECONDS), calm)


def _run(designs: Sequence[Design], failure: str | Script) -> list[Result]:
    try:
        return compare(designs, failure, seed=1)
    except WrongValueError as error:
        require(False, str(error))
        raise


def _judge(designs: Sequence[Design], hints: Mapping[str, str], bound: float) -> float:
    """Require a bound and a recovery in each failure that has a hint, and return the staleness."""
    longest = 0.0
    for failure, hint in hints.items():
        for design, result in zip(designs, _run(designs, failure), strict=True):
            case = tr(_NAMES[failure])
            if design.via in _VIAS:
                case = tr("{failure} ({via})", failure=case, via=tr(_VIAS[design.via]))
            problem = tr(
                "With {failure}, a read was stale by {staleness}.",
                failure=case,
                staleness=result.staleness_text,
            )
            require(result.longest <= bound, join_sentences([problem, tr(hint)]))
            last = [each.staleness for each in result.samples if each.time > result.seconds - 1]
            require(
                last and None not in last,
                tr("With {failure}, reads still fail or hang at the end.", failure=case),
            )
            require(
                sum(at > result.seconds - 1 for at, _ in result.gets) <= 2 * _GETS_MAX,
                tr("With {failure}, the process ends up not using its copies.", failure=case),
            )
            longest = max(longest, result.longest)
    return longest


def _require_load(result: Result, limit: float) -> None:
    require(
        result.load <= limit,
        tr(
            "Without a failure, the process sends {load:.0f} commands a second, and the limit is "
            "{limit:g}. It doesn't use its copies for long enough.",
            load=result.load,
            limit=limit,
        ),
    )


def _success(longest: float, calm: Result) -> str:
    return tr(
        "In every failure, the staleness stayed within {seconds:.2f} s. Without one, the process "
        "sends {load:.0f} commands a second.",
        seconds=longest,
        load=calm.load,
    )
