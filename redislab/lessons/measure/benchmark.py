"""The checkers and figures of lesson 1.2, Measuring a Server."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import chain
from typing import TYPE_CHECKING, Any

from redislab import NetworkSettings, SingleLab, Work
from redislab.benchmark.results import Result
from redislab.i18n import tr, tr_noop, trc
from redislab.labs import WorldName
from redislab.lessons.measure.speed import benchmark_options
from redislab.views import (
    Bar,
    BenchmarkDashboard,
    Boxes,
    Curve,
    Figure,
    Outcome,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.exercises import round_away
from redislab.views.lessons.rates import Load, RatesView
from redislab.views.sliders import Color, Link, Network, Node

if TYPE_CHECKING:
    import plotly.graph_objects as go


__all__ = [
    "check_depth",
    "check_pool",
    "check_value_size",
    "clients_figure",
    "event_loop_figure",
    "measure_real_server",
    "opening_view",
    "outage_table",
    "ping_behind",
    "promise_view",
    "simulate_clients",
    "simulate_outage",
    "start_lab",
    "waiting_chart",
]

_CLIENTS = 50
_LOADS: tuple[dict[str, Any], ...] = ({}, {"payload": 2048}, {"pipeline": 16})
_SOCKETS, _READY = "ABCDEF", "ACF"
_SCRIPT_US = 200


def start_lab(world: WorldName, seed: int) -> SingleLab:
    """Start the server that the lesson measures."""
    return SingleLab(world, seed=seed, **benchmark_options(world))


def promise_view(seed: int) -> RatesView:
    """Hold the rate that a benchmark prints against the rates of other loads."""
    loads = (
        Load(tr("The benchmark: 50 clients, 3 bytes, no network")),
        Load(tr("Values of 2 kB"), payload=2048),
        Load(tr("A network with a 2 ms round trip"), network_ms=2),
        Load(tr("A single client"), clients=1),
        Load(tr("A single client, 2 kB and the network"), clients=1, payload=2048, network_ms=2),
    )
    view = RatesView(loads, seed=seed)
    view.open_at(view.recording.frames[-1].time)
    return view


def opening_view(lab: SingleLab, seconds: float) -> BenchmarkDashboard:
    """Run GETs with small values, with large values and in a pipeline, on a dashboard.

    Readers' copies of the notebook open with it, and import it by this name.
    """
    # A busy second is slow to simulate.
    dashboard = BenchmarkDashboard.of(lab, seconds=seconds / 10 if lab.world == "sim" else seconds)
    for load in _LOADS:
        dashboard.start("GET", clients=_CLIENTS, extend=True, **load)
        dashboard.wait()
    expect(sum(total.throughput > 0 for total in dashboard.runs.totals) == len(_LOADS))
    if lab.world == "sim":  # the lesson's text derives these from the simulation's costs
        plain, large, piped = dashboard.runs.totals
        expect(
            round(plain.throughput, -3) == 52_000
            and round(large.throughput, -3) == 43_000
            and round(piped.throughput / plain.throughput) == 8
            and round(piped.p50_ms / plain.p50_ms) == 2
        )
    dashboard.open_at(dashboard.recording.frames[-1].time)
    dashboard.feature("payload (bytes)", "pipeline", "Start", "Stop")
    dashboard.suggest((lab.node, "INFO commandstats"), (lab.node, "INFO stats"))
    return dashboard


def simulate_clients(seed: int) -> dict[int, Result]:
    """Return a simulated run for each of several numbers of clients, from 1 to 100."""
    runs = {clients: _simulate(seed, clients=clients) for clients in (1, 2, 3, 10, 30, 100)}
    # The lesson's text says that Little's law holds in each.
    expect(all(0.85 < run.concurrency / clients < 1.02 for clients, run in runs.items()))
    return runs


def clients_figure(runs: Mapping[int, Result]) -> Figure:
    """Show the throughput and the latency in the runs of `simulate_clients`."""
    points = [(clients, run.throughput) for clients, run in runs.items()]

    def draw(clients: int) -> Outcome:
        run = runs[clients]
        reason = (
            tr("The server is saturated, so requests wait in line.")
            if run.throughput > 0.9 * runs[100].throughput
            else tr("The server still idles between requests.")
        )
        latency = tr(
            "{latency:.2f} ms ({factor:.1f}\N{MULTIPLICATION SIGN})",
            latency=run.mean_ms,
            factor=run.mean_ms / runs[1].mean_ms,
        )
        return Outcome(
            tr(
                "{reason} {throughput:,.0f} requests/s \N{MULTIPLICATION SIGN} {latency:.3f} ms "
                "= {concurrency:.1f} requests in flight.",
                reason=reason,
                throughput=run.throughput,
                latency=run.mean_ms,
                concurrency=run.concurrency,
            ),
            Curve(tr("throughput"), points, dot=(clients, run.throughput)),
            Bar(tr("mean latency"), run.mean_ms, latency, "amber"),
        )

    label = trc("number of", "clients")
    return Figure(
        tr("What do more clients buy?"),
        draw,
        Slider(label, list(runs), start=30),
        x=label,
        y=trc("benchmark heading", "requests/s"),
        unit="ms",
        source=tr(
            "Simulated GETs, one run for each setting. The factor compares the latency with a "
            "single client's."
        ),
    )


def event_loop_figure() -> Figure:
    """Show one round of the event loop, with and without I/O threads and a slow command."""
    socket_us, get_us = Work().read_seconds * 1e6, Work().command_seconds * 1e6
    wait: tuple[str, Color] = ("epoll_wait", "gray")
    reads: list[tuple[str, Color]] = [(f"read {name}", "blue") for name in _READY]
    writes: list[tuple[str, Color]] = [(f"write {name}", "teal") for name in _READY]

    def draw(threads: int, command: str) -> Outcome:
        is_slow = command != "GET"
        commands: list[tuple[str, Color]] = [(f"GET {name}", "violet") for name in _READY]
        if is_slow:
            commands[1] = ("EVAL C", "amber")
        commands_us = 2 * get_us + (_SCRIPT_US if is_slow else get_us)
        if threads == 1:
            main = [wait, *chain(*zip(reads, commands, strict=True)), *writes]
            helpers = []
            busy_us = last_us = commands_us + len(_READY) * socket_us
            reason = tr("One thread reads, executes and writes for the three ready sockets.")
        else:
            main, helpers = commands, [wait, *reads, *writes]
            busy_us, last_us = commands_us, commands_us + socket_us
            reason = tr("The I/O threads read and write in parallel, but commands take turns.")
        result = (
            tr("F's GET waits for the whole of C's script.")
            if is_slow
            else tr("The idle sockets take none of the time.")
        )
        return Outcome(
            tr("{reason} {result}", reason=reason, result=result),
            _threads_network(threads - 1, is_slow=is_slow),
            Boxes(tr("main thread"), main, tr("in turn")),
            Boxes(tr("I/O threads"), helpers, tr("in parallel") if helpers else tr("not started")),
            Bar(tr("main thread busy"), busy_us, f"{busy_us:.0f} µs", "violet"),
            Bar(tr("F's reply is sent"), last_us, f"{last_us:.0f} µs", "teal"),
        )

    return Figure(
        tr("What happens in one round of the event loop?"),
        draw,
        Slider("io-threads", [1, 4]),
        Slider(tr("C sends"), ["GET", tr("a slow script")]),
        unit="µs",
        source=tr(
            "A model with the simulation's costs: {socket:.0f} µs to read and write a socket, and "
            "{get:.1f} µs to run a GET. The script takes {script} µs. The threads are "
            "arranged as in Redis 8. Handing work between them is free here, so real gains are "
            "smaller.",
            socket=socket_us,
            get=get_us,
            script=_SCRIPT_US,
        ),
    )


def ping_behind(request: bytes, world: WorldName = "sim", io_threads: int = 1) -> float:
    """Send raw bytes to a new server, and return the milliseconds of another client's PING."""
    config = {"enable-debug-command": "yes", "io-threads": io_threads}
    with SingleLab(world, config=config) as lab:
        sender, bystander = lab.client(single_connection_client=True), lab.client()
        sender.ping()
        bystander.ping()
        assert sender.connection is not None
        sender.connection.send_packed_command([request])  # type: ignore[no-untyped-call]
        lab.run_for(0.01)  # so that the request arrives first
        start = lab.now
        bystander.ping()
        return (lab.now - start) * 1000


def simulate_outage(seed: int) -> tuple[Result, Result]:
    """Return the runs of a closed and an open loop whose server freezes for one second in ten."""

    def run(**load: Any) -> Result:
        network = NetworkSettings(latency_seconds=1e-3, jitter_seconds=1e-4)
        with SingleLab("sim", seed=seed, faults=network) as lab:
            lab.after(5.0, lab.pause)
            lab.after(6.0, lab.resume)
            return lab.measure("GET", duration_s=10.0, **load)

    closed_loop, open_loop = run(clients=1), run(clients=10, rate=500)
    # The lesson's text says that the open loop sees the outage.
    expect(800 < open_loop.p99_ms < 1000)
    return closed_loop, open_loop


def outage_table(closed_loop: Result, open_loop: Result) -> Table:
    """Compare the latencies that the two loops report."""
    return Table(
        (
            trc("benchmark heading", "load"),
            trc("number of", "requests"),
            tr("p50 (ms)"),
            tr("p99 (ms)"),
            tr("max (ms)"),
        ),
        tuple(
            (label, run.requests, round(run.p50_ms, 1), round(run.p99_ms, 1), round(run.max_ms))
            for label, run in _by_label(closed_loop, open_loop).items()
        ),
    )


def waiting_chart(closed_loop: Result, open_loop: Result) -> go.Figure:
    """Plot the queue of requests in the two loops."""
    from redislab.views.diagrams import figures

    title = tr_noop("Requests that are due but can't be sent yet")
    return figures.waiting(_by_label(closed_loop, open_loop), title=title)


def measure_real_server(seconds: float) -> None:
    """Print the throughput of the three loads on the installed Redis, and time its loop."""
    labels = (tr("3 bytes"), tr("2,048 bytes"), tr("3 bytes, pipeline 16"))
    with SingleLab("redis") as lab:
        print(tr("The real server is {server}", server=lab.server))
        for label, load in zip(labels, _LOADS, strict=True):
            lab.measure("SET", clients=1, requests=16, **load)  # the value that the GETs read
            run = lab.measure("GET", clients=_CLIENTS, duration_s=seconds, **load)
            print(tr("{label:21} {rate:9,.0f} requests/s", label=label, rate=run.throughput))
    measure_real_event_loop()


def measure_real_event_loop() -> None:
    """Print where a GET's time goes on the installed Redis, and what delays a PING there."""
    with SingleLab("redis") as lab:
        client = lab.client()
        before = client.info("cpu")
        lab.measure("GET", clients=_CLIENTS, requests=10_000)
        after, gets = client.info("cpu"), client.info("commandstats")["cmdstat_get"]
    cpu_s = sum(after[field] - before[field] for field in ("used_cpu_sys", "used_cpu_user"))
    print(
        tr(
            "A request took {total:.1f} µs of CPU time, and the GET itself {command:.1f} µs.",
            total=cpu_s * 1e6 / gets["calls"],
            command=gets["usec_per_call"],
        )
    )
    blocked, busy = "BLPOP jobs 1", "DEBUG SLEEP 1"
    delays = {x: ping_behind(f"{x}\r\n".encode(), "redis", io_threads=4) for x in (blocked, busy)}
    for command, delay in delays.items():
        print(
            tr(
                "With io-threads 4, a PING behind {command} took {delay:,.1f} ms.",
                command=command,
                delay=delay,
            )
        )
    # The lesson says that only a running command holds up a PING, even with I/O threads.
    expect(delays[blocked] < delays[busy])


@exercise
def check_value_size(size: float) -> str:
    """Check the value size at which a pipeline of 20 only doubles the throughput."""
    require(1 <= size <= 50_000, tr("Choose a size from 1 to 50,000 bytes."))

    def throughput(**load: Any) -> float:
        with SingleLab("sim", work=Work()) as trial:
            return trial.measure("SET", payload=int(size), requests=1000, **load).throughput

    plain, pipelined = throughput(clients=50, pipeline=1), throughput(clients=10, pipeline=20)
    speedup = round(pipelined / plain, 2)  # judge the number that the reader sees
    observed = tr(
        "With {size:,.0f}-byte values, the pipeline takes SET from {plain:,.0f} to "
        "{pipelined:,.0f} requests/s, a speedup of {speedup:.2f}.",
        size=size,
        plain=plain,
        pipelined=pipelined,
        speedup=speedup,
    )
    require(speedup <= 2.2, tr("{observed} System calls still dominate.", observed=observed))
    require(speedup >= 1.8, tr("{observed} Copying already dominates.", observed=observed))
    return observed


@exercise
def check_depth(depth: int) -> str:
    """Check the smallest pipeline depth for 5,000 requests per second over a slow link."""
    require(depth in range(1, 201), tr("Choose a whole number from 1 to 200."))
    with SingleLab("sim") as trial:
        trial.delay("client", trial.node, 0.0152)
        run = trial.measure("GET", clients=10, pipeline=int(depth), requests=50 * int(depth))
    rate = run.throughput
    shown = round_away(rate, limit=5000)
    observed = tr("A depth of {depth} gives {rate:,.0f} requests/s.", depth=depth, rate=shown)
    require(
        rate >= 5000,
        tr("{observed} How many requests must be in flight at once?", observed=observed),
    )
    require(
        rate * (depth - 1) / depth < 5000,
        tr("{observed} A smaller depth will do, since you have 10 connections.", observed=observed),
    )
    return observed


@exercise
def check_pool(size: int) -> str:
    """Check the smallest pool that keeps up with an open loop of 4,000 requests per second."""
    require(size in range(1, 101), tr("Choose a whole number from 1 to 100."))

    def offer_load(connections: int) -> Result:
        with SingleLab("sim") as trial:
            return trial.measure("GET", clients=int(connections), rate=4000, duration_s=0.4)

    run = offer_load(size)
    observed = tr(
        "The pool served {throughput:,.0f} requests/s, with a median latency of {median:.1f} ms.",
        throughput=run.throughput,
        median=run.p50_ms,
    )
    require(
        run.p50_ms < 3,
        tr(
            "{observed} After 0.4 seconds, {unanswered:,} requests were waiting, and the queue "
            "was still growing.",
            observed=observed,
            unanswered=run.unanswered,
        ),
    )
    require(
        offer_load(size - 1).p50_ms >= 3,
        tr("{observed} But a smaller pool keeps up too.", observed=observed),
    )
    return observed


def _simulate(seed: int, clients: int) -> Result:
    """Measure GET on a simulated server, which no other program disturbs."""
    with start_lab("sim", seed) as lab:
        lab.client().set("key:__rand_int__", "xxx")
        return lab.measure("GET", clients=clients, duration_s=0.04)


def _threads_network(io_threads: int, *, is_slow: bool) -> Network:
    """Draw the clients' sockets, and the threads that serve them."""
    main = Node(tr("main thread"), "master", 0.5, 2, color="violet")
    helpers = [
        Node(f"io_thd_{n + 1}", "proxy", (n + 0.5) / 3, 1, color="blue") for n in range(io_threads)
    ]
    links = [Link(helper, main, "blue", "arrow") for helper in helpers]
    clients = []
    for index, name in enumerate(_SOCKETS):
        is_ready = name in _READY
        status = trc("socket", "ready") if is_ready else trc("socket", "idle")
        color: Color = "amber" if is_slow and name == "C" else "blue" if is_ready else "gray"
        clients.append(Node(name, "client", (index + 0.5) / len(_SOCKETS), 0, status, color))
        thread = helpers[index // 2] if helpers else main
        links.append(Link(clients[-1], thread, color, "arrow" if is_ready else "line"))
    return Network(
        tr("Six clients are connected, and three have sent a request."),
        [*clients, *helpers, main],
        links,
        box=tr("one Redis process"),
    )


def _by_label(closed_loop: Result, open_loop: Result) -> dict[str, Result]:
    return {tr("closed loop"): closed_loop, tr("open loop"): open_loop}
