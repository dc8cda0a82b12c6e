"""The checkers and figures of lesson 8.1, What to Watch. `nights.jsonl` has its recordings."""

from collections.abc import Callable, Mapping

from redislab import ReplicationLab
from redislab.experiments.monitoring import SCRAPE_SECONDS, Night, fires_at, load_nights, rates
from redislab.i18n import join_list, tr, trc
from redislab.labs import WorldName
from redislab.lessons._servers import print_server
from redislab.views import (
    BacklogView,
    Bar,
    Figure,
    Limit,
    Outcome,
    Slider,
    Table,
    TopologyView,
    exercise,
    expect,
    require,
)
from redislab.views.exercises import result_of
from redislab.views.sliders import Color
from redislab.views.topologies.replication import ReplicationWatch

__all__ = [
    "alert_times_table",
    "check_down",
    "check_increase",
    "check_spare",
    "cut_link",
    "error_alert_figure",
    "link_alert_figure",
    "opening_view",
]

SERVER_ERRORS = "READONLY|MISCONF|OOM|NOREPLICAS|MASTERDOWN|CLUSTERDOWN|TRYAGAIN"
"""The errors that the rule `RedisRejectsCommands` counts, as a regular expression."""

LINK_ALERT_SECONDS = 120
"""The `for` of the rule `RedisReplicaLinkDown`."""

_NIGHT_SECONDS = 360
_FRAME_SECONDS = 10
_WRITE_RATE = 1000  # bytes per second


def opening_view(seed: int) -> TopologyView | BacklogView:
    """Show a short outage that fires no alert, a long one for a ticket, and a full disk."""
    lab = ReplicationLab("sim", replicas=1, seed=seed)
    ReplicationWatch.of(lab).records_info = True
    view = lab.view()
    master, replica = lab.nodes.values()
    for category in ("request", "replication", "ping", "control", "error"):
        view.watch.traffic.intervals[category] = 4 * _FRAME_SECONDS

    def write_for(seconds: int) -> None:
        for _ in range(seconds // _FRAME_SECONDS):
            lab.write_for(_FRAME_SECONDS, _WRITE_RATE, step=1.0)
            view.watch.sample()

    def break_link() -> None:
        lab.drop(master, replica)
        view.watch.cut(master.name, replica.name)

    write_for(10)
    break_link()
    write_for(20)
    view.watch.heal()
    write_for(50)
    break_link()
    write_for(150)
    lab.faults.full_disk(master)
    view.watch.sample()
    for _ in range(3):
        lab.run_for(_FRAME_SECONDS)
        view.watch.sample()
    view.open_at(lab.now)
    lab.run_for(_FRAME_SECONDS / 2)
    view.watch.do(lab.faults.end_all)
    write_for(10)
    view.panel["writes"].value = _WRITE_RATE
    view.feature("cut off a replica", "heal all", "writes")
    view.recorder.set_meta(
        opening={"prompt": True, "buttons": 2, "omit": ["routine", "legend"]},
        link_alert_seconds=LINK_ALERT_SECONDS,
        speed=15,
        flight_seconds=6,
    )
    view.suggest((replica, "PING"), (replica, "INFO replication"))
    return view


def link_alert_figure() -> Figure:
    """Show on which nights an alert on a replica's link fires, for each `for`."""
    nights = load_nights()
    outages = {
        name: seconds
        for name, night in nights.items()
        if (seconds := _longest_outage(night)) is not None
    }

    def draw(wait: int) -> Outcome:
        fired = {name: seconds >= wait for name, seconds in outages.items()}
        sentence, is_right = _judge(nights, fired)
        return Outcome(
            tr(
                "{sentence} An alert comes {wait} s after a scrape first sees the link down.",
                sentence=sentence,
                wait=wait,
            ),
            *(
                _night_bar(nights[name], seconds, f"{seconds} s", fired[name])
                for name, seconds in outages.items()
            ),
            Limit("for", wait),
            good=is_right,
        )

    return Figure(
        tr("How long may a replica's link be down?"),
        draw,
        Slider("for", [0, 15, 30, 45, 60, 120, 180], start=15, unit="s"),
        unit="s",
        source=tr(
            "The recorded nights on which a scrape saw a link down. A bar runs from the first "
            "such scrape to the last. In the incidents, it ends only because the recording does."
        ),
    )


def error_alert_figure() -> Figure:
    """Show on which nights an alert on the rate of errors fires, for each threshold and `for`."""
    nights = {name: night for name, night in load_nights().items() if _sustained_rate(night, 0)}

    def draw(threshold: int, wait: int) -> Outcome:
        sustained = {name: _sustained_rate(night, wait) for name, night in nights.items()}
        fired = {name: rate > threshold for name, rate in sustained.items()}
        sentence, is_right = _judge(nights, fired)
        return Outcome(
            sentence,
            *(
                _night_bar(nights[name], rate, f"{rate:.1f}", fired[name])
                for name, rate in sustained.items()
            ),
            Limit(tr("threshold"), threshold),
            good=is_right,
        )

    return Figure(
        tr("Which errors are worth a page?"),
        draw,
        Slider(tr("errors per second above"), [0, 1, 2, 4, 6, 8], start=1),
        Slider("for", [0, 30, 60, 120], start=0, unit="s"),
        unit=tr("errors/s"),
        source=tr(
            "The recorded nights with such errors. A bar is the highest rate of one error on one "
            "server that lasted long enough."
        ),
    )


def alert_times_table() -> Table:
    """List how soon each incident shows in a metric, in a request and in an alert."""
    nights = load_nights().values()
    # The lesson's text says that the incidents fire alerts, and the healthy nights don't.
    expect(all(bool(night.alerts) == night.is_incident for night in nights))
    return Table(
        (
            trc("recorded night", "incident"),
            tr("a condition is true"),
            tr("a request fails"),
            tr("an alert fires"),
            tr("the first alert"),
        ),
        tuple(
            (
                night.name,
                _after_fault(night, min(night.signals.values())),
                _after_fault(night, night.failed_at),
                _after_fault(night, min(night.alerts.values())),
                min(night.alerts, key=night.alerts.__getitem__),
            )
            for night in nights
            if night.is_incident
        ),
        caption=tr("The time from the fault until each of these first happens"),
    )


def cut_link(world: WorldName) -> None:
    """Print what a replica reports before and after it loses its link to the master."""
    print_server(world)
    with ReplicationLab(world, replicas=1) as lab:
        master, replica = lab.nodes.values()
        client = lab.client(replica)
        before = client.info()["master_link_status"]
        print(tr("before: {link_status}", link_status=before))
        lab.cut(master, replica)
        lab.drop(master, replica)
        lab.wait_until(lambda state: not state.linked, timeout=60)
        after, answers = client.info()["master_link_status"], client.ping()
    print(tr("after: {link_status}", link_status=after))
    print(tr("answers PING: {answers}", answers=answers))
    expect(
        (before, after, answers) == ("up", "down", True),
        tr("The replica reports that its link is down, and still answers PING."),
    )


@exercise
def check_increase(increase: Callable[[list[int]], int]) -> str:
    """Check a function that adds up the growth of a counter that restarts can reset."""
    for values, syncs, advice in (
        ([7, 7, 9, 12], 5, tr("Count only what came after the first scrape.")),
        ([4, 4, 4], 0, tr("A counter that stays the same has not restarted.")),
        ([3], 0, tr("One scrape shows no growth.")),
        ([7, 9, 0, 1], 3, tr("When the counter falls, the server restarted.")),
        ([7, 9, 2, 3], 5, tr("The syncs between a restart and the next scrape count too.")),
        ([5, 1, 6, 2, 8], 14, tr("It can restart more than once, and pass its old value.")),
    ):
        found = result_of(increase, list(values))
        require(
            found == syncs,
            tr(
                "For {values} you return {found}, not {syncs}. {advice}",
                values=values,
                found=found,
                syncs=syncs,
                advice=advice,
            ),
        )
    return tr("You count the syncs after a restart, and never go negative.")


@exercise
def check_down(is_down: Callable[[list[int]], object]) -> str:
    """Check a condition on eight scrapes that tells a dead or flapping master from a restart."""

    def pages(values: list[int]) -> list[bool]:
        return [bool(is_down(values[start : start + 8])) for start in range(len(values) - 7)]

    require(not any(pages([1] * 8)), tr("You page for a healthy server."))
    for missed in (1, 2, 3):
        require(
            not any(pages([1] * 8 + [0] * missed + [1] * 8)),
            tr("You page for a restart that misses {missed} of the scrapes.", missed=missed),
        )
    require(
        all(pages([1, 1] + [0] * 12)),
        tr("A dead master has missed six scrapes or more, and you don't page."),
    )
    for period in (4, 3, 2):
        values = ([0] * (period - 1) + [1]) * 8
        for start, is_on in enumerate(pages(values)):
            require(
                is_on,
                tr(
                    "A master answers one scrape in {period}, and your alert is off for {window}. "
                    "What tells this window from a restart?",
                    period=period,
                    window=values[start : start + 8],
                ),
            )
    return tr("Restarts are quiet, and dead or flapping masters are not.")


@exercise
def check_spare(spare: Callable[[int, int, int], int]) -> str:
    """Check a function that returns how many more Sentinels may fail."""
    for known, alive, quorum, margin, advice in (
        (3, 3, 2, 1, tr("Two of the three are enough.")),
        (5, 5, 2, 2, tr("The leader needs a majority, whatever the quorum.")),
        (5, 5, 4, 1, tr("A quorum above the majority has to be met too.")),
        (4, 4, 2, 1, tr("A majority is more than half.")),
        (5, 3, 2, 0, tr("Dead Sentinels still count toward the majority.")),
        (7, 3, 2, -1, tr("Say how many are lacking, as a negative number.")),
    ):
        found = result_of(spare, known, alive, quorum)
        require(
            found == margin,
            tr(
                "With {known} known, {alive} alive and quorum {quorum}, you return {found}, not "
                "{margin}. {advice}",
                known=known,
                alive=alive,
                quorum=quorum,
                found=found,
                margin=margin,
                advice=advice,
            ),
        )
    return tr("At 0 you have no margin left, and below it no failover.")


def _longest_outage(night: Night) -> int | None:
    """Return the longest `for` with which a link's alert fires, or None."""
    links = [[value == 0 for value in link] for link in night.select("redis_master_link_up")]
    waits = range(0, _NIGHT_SECONDS + 1, SCRAPE_SECONDS)
    return max(
        (wait for link in links for wait in waits if fires_at(link, wait) is not None), default=None
    )


def _sustained_rate(night: Night, wait: int) -> float:
    """Return the highest rate of errors that a series keeps up for `wait` seconds."""
    scrapes = wait // SCRAPE_SECONDS + 1
    counters = night.select("redis_errors_total", err=SERVER_ERRORS)
    return max(
        (
            min(series[start : start + scrapes])
            for series in map(rates, counters)
            for start in range(len(series) - scrapes + 1)
        ),
        default=0,
    )


def _judge(nights: Mapping[str, Night], fired: Mapping[str, bool]) -> tuple[str, bool]:
    """Return a sentence on an alert's mistakes, and whether it made none."""
    wrong = [nights[name] for name in fired if fired[name] != nights[name].is_incident]
    false_alarms = [_label(night) for night in wrong if not night.is_incident]
    missed = [_label(night) for night in wrong if night.is_incident]
    sentence = tr(
        "False alarms: {false_alarms}. Missed incidents: {missed}.",
        false_alarms=join_list(false_alarms, conjunction=False) or trc("absence", "none"),
        missed=join_list(missed, conjunction=False) or trc("absence", "none"),
    )
    return sentence, not wrong


def _night_bar(night: Night, value: float, text: str, has_fired: bool) -> Bar:
    """Draw a night's value, with a word and a color for what the alert made of it."""
    verdicts: dict[tuple[bool, bool], tuple[str, Color]] = {
        (True, True): (trc("alert", "caught"), "teal"),
        (True, False): (trc("alert", "missed"), "red"),
        (False, True): (trc("alert", "false alarm"), "amber"),
        (False, False): (trc("alert", "quiet"), "gray"),
    }
    verdict, color = verdicts[night.is_incident, has_fired]
    return Bar(_label(night), value, tr("{value}, {verdict}", value=text, verdict=verdict), color)


def _label(night: Night) -> str:
    """Translate a healthy night's name. An incident's is an identifier, so it stays."""
    return {
        "network blip": trc("recorded night", "network blip"),
        "new replica": trc("recorded night", "new replica"),
        "switchover": trc("recorded night", "switchover"),
        "Sentinel failover": trc("recorded night", "Sentinel failover"),
        "Cluster failover": trc("recorded night", "Cluster failover"),
        "full cache": trc("recorded night", "full cache"),
    }.get(night.name, night.name)


def _after_fault(night: Night, second: int | None) -> str:
    if second is None:
        return trc("time since a fault", "never")
    if second < night.fault_at:
        return trc("time since a fault", "before")
    return f"{second - night.fault_at} s"
