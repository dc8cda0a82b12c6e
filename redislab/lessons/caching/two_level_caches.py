"""The checkers and figures of lesson 7.10, Two-Level Caches."""

import inspect
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from redislab.experiments.two_level.copies import BOUND_SECONDS, HeartbeatCopies
from redislab.experiments.two_level.shop import PRICE_KEY, Design, Via
from redislab.experiments.two_level.trials import (
    CALM_SECONDS,
    FAILURES,
    HANDLING_SECONDS,
    HOLD_SECONDS,
    Result,
    Script,
    WrongValueError,
    compare,
    steady_changes,
)
from redislab.i18n import join_list, join_sentences, tr, tr_noop, trc
from redislab.lessons._processes import new_process
from redislab.lessons.caching._checking import exercise
from redislab.lessons.caching.local_cache_results import results_table
from redislab.views import (
    Bar,
    Feedback,
    Figure,
    Limit,
    Outcome,
    Slider,
    Ticks,
    expect,
    require,
)
from redislab.views.caching.two_level import RECONNECT_SECONDS, TwoLevelView
from redislab.views.exercises import round_away
from redislab.views.sliders import Color, Link, Network, Node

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
    "expiry": tr_noop("a key that expires"),
    "expiry during a fill": tr_noop("a key that expires during a fill"),
}
_TITLES = {
    "reconnect": tr_noop("What does a process show after a reconnect?"),
    "failover": tr_noop("Who hears of a change after a failover?"),
    "overtaken fill": tr_noop("What does a late fill leave behind?"),
    "hung master": tr_noop("What does a process show when its master hangs?"),
    "slow subscriber": tr_noop("How stale is a subscriber that falls behind?"),
}
_STORIES = {
    "reconnect": tr_noop("The price changes while the process is disconnected."),
    "failover": tr_noop("The price changes after the process has connected to the new master."),
    "overtaken fill": tr_noop("The price changes again while a fill is held up."),
    "hung master": tr_noop("The price changes on redis-2, while redis-1 is frozen."),
    "slow subscriber": tr_noop("The price's invalidation is the last in the listener's queue."),
}
_SOURCE = tr_noop("Simulated. Each process reads ten prices, ten times a second.")
_TIMELINE_SOURCE = tr_noop(
    "Simulated. A process reads ten prices, and the rows follow one of them."
)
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
    watch = view.watch
    watch.advance_time(1.5)
    watch.change_price()
    watch.advance_time(1.8)
    watch.disconnect()
    watch.advance_time(1.2)
    watch.change_price()
    watch.advance_time(1)
    view.open_at(view.recording.frames[-1].time)  # app-3 is stale, and still disconnected
    watch.advance_time(RECONNECT_SECONDS - 0.5)
    # The lesson's text names the process that is left behind.
    expect([watch.copy_of(each) for each in watch.shop.processes] == ["12", "12", "11"])
    return view


def ttl_figure(make_copies: Callable[[float], Any], seed: int) -> Figure:
    """Show what each TTL costs in GETs and in staleness."""
    ttls = [0.25, 0.5, 1, 2, 4]
    designs = [Design(partial(make_copies, ttl)) for ttl in ttls]
    script = steady_changes(1 / 1.3, products=1, seconds=5.2)
    results = dict(zip(ttls, compare(designs, script, seed=seed), strict=True))

    def draw(ttl: float) -> Outcome:
        result = _one_price(results[ttl])
        gets: list[tuple[float, Color]] = [(at, "blue") for at, _ in result.gets]
        return Outcome(
            tr(
                "The process sends {count} GETs for this price, and the longest staleness is "
                "{seconds:.1f} s.",
                count=len(gets),
                seconds=result.longest,
            ),
            _changes_row(result),
            Ticks(tr("its GETs"), gets, tr("{count} GETs", count=len(gets))),
            replace(_reads_row(tr("its reads"), result), legend=_reads_legend()[:2]),
        )

    return Figure(
        tr("What does a TTL cost?"),
        draw,
        Slider("TTL", ttls, start=2, unit="s"),
        unit="s",
        source=tr(_TIMELINE_SOURCE),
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
        sentence = tr(
            "With invalidation, a process sends {gets:.1f} GETs a second, and with the TTL "
            "{ttl:.1f}. Pub/sub delivers every change, and tracking {share:.0%} of them.",
            gets=tracking,
            ttl=ttl,
            share=tracked / published if published else 0,
        )
        if len({key for _, key in expired.gets}) == len(expired.gets):  # no copy lived a full TTL
            caveat = tr(
                "This run of {seconds:.0f} s is too short to measure the load of so long a TTL.",
                seconds=expired.seconds,
            )
            sentence = join_sentences([sentence, caveat])
        return Outcome(
            sentence,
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
    """Show a failure and each read of a price during it, without a fix and with it."""
    designs = [Design(each, via) for each in (before, after) for via in _VIAS]
    results = [_one_price(each) for each in compare(designs, failure, seed=seed)]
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
            join_sentences([tr(_STORIES[failure]), sentence, price]).strip(),
            _failure_network(failure, has_reconnected=bool(tracking.outages)),
            *_failure_rows(failure, pubsub, tracking),
            _changes_row(pubsub),
            _reads_row(tr("pub/sub: reads"), pubsub),
            replace(_reads_row(tr("tracking: reads"), tracking), legend=_reads_legend()),
            good=max(pubsub.longest, tracking.longest) <= BOUND_SECONDS,
        )

    slider = Slider(tr("design"), list(by_name))
    return Figure(tr(_TITLES[failure]), draw, slider, unit="s", source=tr(_TIMELINE_SOURCE))


def bound_figure(expiring: type, invalidated: type, seed: int) -> Figure:
    """Compare the longest staleness of four designs, in each failure."""
    ttl = getattr(expiring(), "ttl", None)  # the reader may have rewritten the class
    designs = {
        "TTL" if ttl is None else tr("TTL of {seconds:g} s", seconds=ttl): Design(expiring),
        **{tr(label): Design(invalidated, via) for via, label in _VIAS.items()},
        tr("tracking + heartbeat"): Design(HeartbeatCopies, "tracking"),
    }

    def draw(failure: str) -> Outcome:
        results = compare(list(designs.values()), failure, seed=seed)
        bounded = [
            x for x, each in zip(designs, results, strict=True) if each.longest <= BOUND_SECONDS
        ]
        return Outcome(
            tr(
                "With {failure}, the longest staleness is {staleness}. In this run, the bound "
                "holds for {designs}.",
                failure=tr(_NAMES[failure]),
                staleness=max(results, key=lambda each: each.longest).staleness_text,
                designs=join_list(bounded),
            ),
            _failure_network(failure),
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


def _one_price(result: Result) -> Result:
    """Keep the reads and GETs of the price that a timeline draws, so that its numbers match."""
    samples = tuple(each for each in result.samples if each.key == PRICE_KEY)
    return replace(result, samples=samples, gets=tuple(x for x in result.gets if x[1] == PRICE_KEY))


def _failure_network(failure: str, *, has_reconnected: bool = False) -> Network:
    """Draw where a failure strikes. With a hung master, only a reconnect gets past it."""
    master = Node("redis-1", "master", 0.5, 0, tr("master"))
    process = Node(trc("of an application", "process"), "client", 0.84, 0)
    left = Node(trc("shop", "writer"), "client", 0.16, 0)
    if failure in {"failover", "hung master"}:
        is_killed = failure == "failover"
        status = trc("process", "killed") if is_killed else trc("timeline", "frozen")
        old = Node("redis-1", "master", 0.16, 0, status, "gray" if is_killed else "amber")
        process, new = replace(process, x=0.5), Node("redis-2", "master", 0.84, 0, tr("new master"))
        moved = [Link(old, process, "red", "broken"), Link(new, process)]
        links = moved if is_killed or has_reconnected else [Link(old, process, "amber")]
        return Network(tr(_NAMES[failure]), [old, process, new], links)
    if failure == "overtaken fill":
        left = Node(trc("actor", "request"), "client", 0.16, 0, tr("held up"), "amber")
        process = replace(process, name=tr("listener"), status=tr("drops the copy"))
        links = [Link(master, left, "amber", "arrow"), Link(master, process, style="arrow")]
        return Network(tr(_NAMES[failure]), [left, master, process], links)
    if failure == "reconnect":
        process = replace(process, status=tr("disconnected"), color="amber")
        link = Link(master, process, "red", "broken")
    elif failure == "slow subscriber":
        status = tr("{seconds:g} s a message", seconds=HANDLING_SECONDS)
        process = replace(process, name=tr("listener"), status=status, color="amber")
        link = Link(master, process, "amber", "arrow")
    else:
        link = Link(master, process, style="arrow")
    links = [Link(left, master, style="arrow"), link]
    return Network(tr(_NAMES[failure]), [left, master, process], links)


def _failure_rows(failure: str, pubsub: Result, tracking: Result) -> list[Bar]:
    """Draw when a failure strikes, and how long it lasts."""
    end = tracking.seconds

    def span(label: str, start: float, stop: float, color: Color = "amber") -> Bar:
        text = tr("from {start:.1f} s", start=start) if stop == end else f"{stop - start:.1f} s"
        return Bar(label, stop - start, text, color, start=start)

    lost, back = tracking.outages[0] if tracking.outages else (end, end)
    match failure:
        case "reconnect":
            return [span(tr("disconnected"), lost, back)]
        case "failover":
            killed = span(tr("redis-1 is dead"), lost, end, "gray")
            return [killed, span(tr("disconnected"), lost, back)]
        case "overtaken fill":
            began = next((at for at, _ in tracking.gets if at >= CALM_SECONDS), CALM_SECONDS)
            ended = max(began, CALM_SECONDS + HOLD_SECONDS)
            return [span(tr("a fill is held up"), began, ended)]
        case "hung master":
            frozen = span(tr("redis-1 is frozen"), CALM_SECONDS, end, "gray")
            return [frozen, span(tr("not noticed"), CALM_SECONDS, lost)]
    return [
        replace(
            span(label, CALM_SECONDS, max(CALM_SECONDS, each.last_invalidation)),
            text=tr("{count} messages", count=each.invalidations),
        )
        for label, each in ((tr("pub/sub: queue"), pubsub), (tr("tracking: queue"), tracking))
    ]


def _reads_legend() -> list[tuple[str, Color]]:
    return [(tr("fresh read"), "teal"), (tr("stale read"), "red"), (tr("failed read"), "gray")]


def _changes_row(result: Result) -> Ticks:
    ticks: list[tuple[float, Color]] = [(at, "violet") for at in result.changes]
    return Ticks(
        tr("the price changes"), ticks, tr("last at {time:.1f} s", time=result.changes[-1])
    )


def _reads_row(label: str, result: Result) -> Ticks:
    ticks: list[tuple[float, Color]] = [
        (time, "gray" if staleness is None else "red" if staleness else "teal")
        for time, _, staleness in result.samples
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
            staleness=_staleness_text(busy, BOUND_SECONDS),
        ),
    )
    _require_load(busy, _GETS_MAX)
    hints = dict.fromkeys(
        (*FAILURES, "cut link"), tr_noop("An expired copy is no answer, even if Redis is away.")
    )
    hints["overtaken fill"] = tr_noop("How old is the value already when `fetch` returns?")
    hints["late replies"] = hints["overtaken fill"]
    hints["expiry"] = tr_noop("When a key is gone, `fetch` returns None, and so must `get`.")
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
        "expiry": tr_noop("No message comes, so a copy must not outlive its key's TTL."),
        "expiry during a fill": tr_noop("How much of the TTL is left when `fetch` returns?"),
    }
    return _success(_judge(designs, hints, BOUND_SECONDS), calm)


def _run(designs: Sequence[Design], failure: str | Script) -> list[Result]:
    processes = [Design(new_process(each.make_copies), each.via) for each in designs]
    try:
        return compare(processes, failure, seed=1)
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
                staleness=_staleness_text(result, bound),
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


def _staleness_text(result: Result, bound: float) -> str:
    return result.describe_staleness(round_away(result.longest, limit=bound, digits=1))


def _require_load(result: Result, limit: float) -> None:
    require(
        result.load <= limit,
        tr(
            "Without a failure, the process sends {load:.0f} commands a second, and the limit is "
            "{limit:g}. It doesn't use its copies for long enough.",
            load=round_away(result.load, limit=limit),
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
