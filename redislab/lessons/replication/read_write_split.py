"""The checkers and figures of lesson 2.1, Splitting Reads from Writes."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Literal

import redis

from redislab import ReplicationLab, mixed_load, server_here
from redislab.experiments.stale_reads import stale_reads
from redislab.i18n import tr, trc
from redislab.lessons.measure.speed import benchmark_options
from redislab.views import (
    BacklogView,
    Bar,
    Curve,
    Figure,
    Limit,
    Outcome,
    Slider,
    StaleReadMeter,
    TopologyView,
    exercise,
    expect,
    require,
)
from redislab.views.core.prompt import send_command
from redislab.views.exercises import round_away
from redislab.views.sliders import Color, Link, Network, Node
from redislab.views.topologies.replication import ReplicationWatch
from redislab.views.topologies.replication_reads import ReadLoad
from redislab.worlds.base import NodeHandle

__all__ = [
    "check_divergence",
    "check_order",
    "check_stale_percent",
    "compare_both_ways",
    "measure_other_lags",
    "opening_view",
    "replica_waiter",
    "scaling_figure",
    "shares_view",
    "simulate_scaling",
]

_CAPACITY = 52_000  # requests per second on one server
_WRITE_RATE = 1000  # bytes per second: one request in ten, beside a `ReadLoad`
_REPLICA_COUNTS = range(1, 11)
_SATURATED = 0.999  # not 1, because of rounding errors


def opening_view(seed: int) -> TopologyView | BacklogView:
    """Show a replica that misses a new price, and keeps returning the old one."""
    lab = ReplicationLab("sim", replicas=1, seed=seed)
    master, replica = lab.nodes.values()

    def change_and_read(price: int) -> None:
        send_command(lab, master.name, f"SET price {price}")
        lab.run_for(0.01)
        send_command(lab, replica.name, "GET price")

    def wait(seconds: int) -> None:
        watch.sample()
        for _ in range(seconds):
            lab.run_for(1.0)
            watch.sample()

    change_and_read(10)
    watch = ReplicationWatch.of(lab)
    view = lab.view()
    wait(2)
    lab.drop(master, replica)
    lab.cut(master, replica)
    wait(1)
    change_and_read(11)
    wait(2)
    view.open_at(lab.now)  # with the old price read from the replica
    wait(1)
    lab.heal()
    while not lab.snapshot().in_sync:
        wait(1)
    send_command(lab, replica.name, "GET price")
    wait(2)
    view.panel["writes"].value = _WRITE_RATE
    view.feature("cut off a replica", "heal all", "writes")
    view.recorder.set_meta(opening={"buttons": 2, "omit": ["lanes", "routine", "legend"]})
    view.suggest((master, "INCR price"), (replica, "GET price"), (master, "INFO replication"))
    return view


def shares_view(seed: int) -> TopologyView | BacklogView:
    """Show two replicas that take over a master's reads."""
    lab = ReplicationLab("sim", replicas=2, seed=seed)
    master, *replicas = lab.nodes
    watch = ReplicationWatch.of(lab)
    load = watch.read_load = ReadLoad(lab)
    view = lab.view()
    for readers in ([master], [master], replicas, replicas):
        lab.write_for(1.0, _WRITE_RATE)
        load.send_if_due(readers)
        watch.sample()
    view.open_at(lab.now)
    view.panel["writes"].value = _WRITE_RATE
    view.feature("add a replica", "writes")
    view.suggest((master, "INFO commandstats"))
    return view


def simulate_scaling(seed: int) -> dict[int, float]:
    """Return the simulated throughput at 20% writes, with one replica and with eight."""
    throughput = {}
    for replicas in (1, 8):
        with ReplicationLab("sim", replicas=replicas, seed=seed, **benchmark_options("sim")) as lab:
            throughput[replicas] = mixed_load(lab, 0.2, clients=100, seconds=0.01).throughput
        # The lesson's formula must describe the simulation.
        expect(0.75 < throughput[replicas] / _ceiling(replicas, 0.2) < 1.15)
    return throughput


def scaling_figure(simulated: Mapping[int, float]) -> Figure:
    """Show the formula's throughput and bottleneck, and quote that of `simulate_scaling`."""

    def draw(replicas: int, percent: int) -> Outcome:
        writes = percent / 100
        rate = _ceiling(replicas, writes)
        on_master = rate * writes / _CAPACITY
        on_replica = rate * (1 - writes) / replicas / _CAPACITY
        reason = (
            tr("Reads are the bottleneck, so another replica helps.")
            if on_master < _SATURATED
            else tr("Writes saturate the master, so another replica adds nothing.")
        )
        points = [(count, _ceiling(count, writes)) for count in _REPLICA_COUNTS]
        loads = ((tr("load on master"), on_master), (tr("load on each replica"), on_replica))
        return Outcome(
            tr(
                "The servers handle {rate:,.0f} requests per second. {reason}",
                rate=rate,
                reason=reason,
            ),
            Curve(tr("all servers"), points, dot=(replicas, rate)),
            Limit(tr("the master's limit"), _CAPACITY / writes),
            *(
                Bar(label, 100 * load, f"{load:.0%}", "blue" if load < _SATURATED else "red")
                for label, load in loads
            ),
            _replica_network(replicas, on_master, on_replica),
        )

    label = trc("number of", "replicas")
    return Figure(
        tr("How far do replicas scale?"),
        draw,
        Slider(label, _REPLICA_COUNTS, start=8),
        Slider(tr("share of writes"), [10, 15, 20, 30, 50], start=20, unit="%"),
        x=label,
        y=trc("benchmark heading", "requests/s"),
        unit="%",
        source=tr(
            "Computed with the formula below. With 20% writes, short simulations measured "
            "{one:,.0f} requests/s with one replica and {eight:,.0f} with eight.",
            one=simulated[1],
            eight=simulated[8],
        ),
    )


def compare_mixed_pair(real: Literal[0, 1], title: str, seed: int) -> None:
    """Print how many values match if the master (0) or the replica (1) is the installed Redis."""
    reads = ("GET text", "LRANGE list 0 -1", "HGETALL hash", "ZRANGE scores 0 -1 WITHSCORES")
    with ReplicationLab("live", replicas=1, seed=seed, real_servers={real}) as lab:
        master, replica = lab.nodes.values()
        client = lab.client(master)
        client.set("text", "hello", ex=1000)
        client.rpush("list", *range(5))
        client.hset("hash", mapping={"a": 1, "b": 2})
        client.zadd("scores", {"x": 1.5, "y": 2})
        lab.wait_until(lambda state: state.in_sync, timeout=10)
        same = sum(lab.cli(read, master) == lab.cli(read, replica) for read in reads)
    print(tr("{title}: {same} of {total} values match", title=title, same=same, total=len(reads)))
    expect(same == len(reads))


def compare_both_ways(seed: int) -> None:
    """Replicate from the installed Redis to our server, and back if its version allows that."""
    server = server_here()
    if server:
        print(tr("The real server is {server}", server=server))
        compare_mixed_pair(0, tr("real master, our replica"), seed)
        if server.version >= (7, 0):  # older ones can't read our data
            compare_mixed_pair(1, tr("our master, real replica"), seed)


def replica_waiter(lab: ReplicationLab) -> Callable[[], None]:
    """Return the notebook's `wait_for_replicas`."""

    def wait_for_replicas() -> None:
        """Wait until every replica has all of the master's writes."""
        lab.wait_until(lambda state: state.linked and state.in_sync, timeout=10)

    return wait_for_replicas


def measure_other_lags(
    meter: StaleReadMeter, lab: ReplicationLab, master: NodeHandle, replica: NodeHandle
) -> StaleReadMeter:
    """Add three more lags to the meter's chart, and remove the lag again."""
    shares = [meter.measure(lag, rate=10).reads.share for lag in (0.0, 0.02, 0.2)]
    lab.heal()
    expect(shares[0] < shares[-1])  # the lesson says that lag makes reads stale
    meter.suggest((master, "GET stale:0"), (replica, "GET stale:0"))
    return meter


@exercise
def check_divergence(commands: Iterable[str]) -> str:
    """Check commands that give a replica a value of its own, while it remains a replica."""
    require(not isinstance(commands, str), tr("Hand in a list of strings."))
    with ReplicationLab("sim", replicas=1) as trial:
        master, replica = trial.nodes.values()
        trial.cli("SET city Paris", master)
        trial.run_for(0.1)
        for command in commands:
            reply = trial.cli(command, replica)
            require(
                not reply.startswith("(error)"),
                tr("{command}: {reply}", command=command, reply=reply),
            )
        trial.run_for(2)
        own_value = trial.cli("GET city", replica)
        trial.cli("APPEND city !", master)
        trial.run_for(0.1)
        link = trial.client(replica).info("replication").get("master_link_status")
        on_master, on_replica = (trial.cli("GET city", node) for node in (master, replica))
    require(link == "up", tr("The server no longer follows its master."))
    require(on_master != on_replica, tr("Both servers have {value}.", value=on_master))
    require(
        own_value.startswith('"') and own_value != '"Paris"',
        tr(
            "Before the APPEND, the replica had {value}. Give it a value of its own.",
            value=own_value,
        ),
    )
    return tr(
        "The master has {on_master} and the replica has {on_replica}, with no error anywhere.",
        on_master=on_master,
        on_replica=on_replica,
    )


@exercise
def check_order(place: Callable[[redis.Redis], object]) -> str:
    """Check a function that returns only once its write is on both replica machines."""
    healthy = _place_order(place)
    assert healthy is not None
    seconds, reached = healthy
    returned = tr(
        "You returned after {milliseconds:.0f} ms",
        milliseconds=round_away(1000 * seconds, limit=300),
    )
    require(
        all(reached),
        tr(
            "{returned}, when {count} of the 3 replicas had the order. It hadn't reached the "
            "other city.",
            returned=returned,
            count=sum(reached),
        ),
    )
    require(
        seconds >= 0.3,
        tr(
            "{returned}. The order had arrived, but by luck: the distant replica hadn't confirmed "
            "it yet.",
            returned=returned,
        ),
    )
    for where, cut_off in ((tr("in the other city"), [2]), (tr("next door"), [0, 1])):
        if result := _place_order(place, cut_off, outage_seconds=seconds + 30):
            _, reached = result
            require(
                any(reached[index] for index in cut_off),
                tr(
                    "With the machine {where} cut off, you returned as if it had the order. Ask "
                    "the master how many replicas have confirmed it, and check the answer. "
                    "How many does it take to be sure of both machines?",
                    where=where,
                ),
            )
    return tr(
        "{returned}, with the order on both machines, and a broken link didn't fool you.",
        returned=returned,
    )


@exercise
def check_stale_percent(percent: float) -> str:
    """Check the percentage of stale reads at the end of a chain of two replicas."""
    require(not 0 < percent < 1, tr("Hand in a percentage, not a fraction."))
    require(abs(percent - 39.3) > 1, tr("That's the first replica's share."))
    require(abs(percent - 36.8) > 1, tr("That's the share of fresh reads."))
    require(abs(percent - 78.7) > 1.5, tr("The lags add up, but shares don't."))
    require(
        abs(percent - 63.2) <= 1.5,
        tr(
            "What's the total lag, and how likely is it that a window of that length contains no "
            "write?"
        ),
    )
    with ReplicationLab("sim", replicas=2, chain=True) as trial:
        master, middle, last = trial.nodes.values()
        trial.delay(master, middle, 0.05)
        trial.delay(middle, last, 0.05)
        sample = stale_reads(
            trial, replica=last, seconds=2, keys=20, write_rate=200, read_rate=200, settle=0.2
        )
    return tr(
        "The formula gives 63%, and a small sample from a simulated chain had {share:.0%} stale "
        "reads.",
        share=sample.share,
    )


def _ceiling(replicas: int, writes: float) -> float:
    """Return the highest throughput with this many replicas and this fraction of writes."""
    return min(_CAPACITY / writes, replicas * _CAPACITY / (1 - writes))


def _place_order(
    place: Callable[[redis.Redis], object], cut_off: Sequence[int] = (), outage_seconds: float = 0
) -> tuple[float, list[bool]] | None:
    """Call the reader's function with two near replicas and a distant one, some of them cut off.

    Returns how long it took and whether each replica had the order then, or None if it reported
    the outage with an exception.
    """
    with ReplicationLab("sim", replicas=3) as trial:
        master, *replicas = trial.nodes.values()
        for replica, delay in zip(replicas, (0.002, 0.002, 0.15), strict=True):
            trial.delay(master, replica, delay)
        for index in cut_off:
            trial.cut(master, replicas[index])
            trial.after(outage_seconds, trial.heal, master, replicas[index])
        began = trial.now
        try:
            place(trial.client(master))
        except Exception:
            if cut_off:
                return None
            raise
        seconds = trial.now - began
        require(trial.client(master).exists("order:1"), tr("The master has no key order:1."))
        return seconds, [bool(trial.client(replica).exists("order:1")) for replica in replicas]


def _replica_network(count: int, on_master: float, on_replica: float) -> Network:
    """Draw a master and its replicas, with the saturated servers in red."""

    def color(load: float) -> Color | None:
        return None if load < _SATURATED else "red"

    master = Node(tr("master"), "master", 0.5, 0, color=color(on_master))
    replicas = [
        Node(str(index + 1), "replica", (index + 0.5) / count, 0.8, color=color(on_replica))
        for index in range(count)
    ]
    links = [Link(master, replica) for replica in replicas]
    return Network(tr("A master and its replicas."), [master, *replicas], links)
