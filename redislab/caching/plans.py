"""Short plans of requests and faults: draw one at random, simplify it, and run it."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from random import Random

from redislab.caching.application import Application
from redislab.caching.expiries import idle_until
from redislab.caching.workload import Arrival, Kind
from redislab.i18n import tr, tr_noop
from redislab.worlds.base import CLIENT

FAULT_KINDS = ("kill", "pause", "cut", "isolate", "crash")
"""The kinds of `Fault`."""

KEYS = ("product:1", "product:2", "product:3")
"""The rows of a random plan. Each is a separate chance of a race, for the price of one lab."""

_PAUSED_STEPS = 6  # later steps of a request never pause
_PAUSE_PROBABILITY = 0.4
_FAULT_PROBABILITY = 0.8
_WARMUP_SECONDS = 0.05
_POLL_SECONDS = 0.02
_FAULT_TEXTS = {
    "kill": tr_noop("at {at:g} s, {node} is killed, and restarted {seconds:g} s later"),
    "pause": tr_noop("at {at:g} s, {node} freezes for {seconds:g} s"),
    "cut": tr_noop("at {at:g} s, the application can't reach {node} for {seconds:g} s"),
    "isolate": tr_noop("at {at:g} s, {node} can't reach the other nodes for {seconds:g} s"),
    "crash": tr_noop("at {at:g} s, the application crashes, which aborts its requests"),
}


@dataclass(frozen=True, slots=True)
class Fault:
    """One fault in a plan. Its string form describes it.

    Attributes:
        at: The seconds from the start of the plan.
        kind: "kill" kills a node and restarts it, and "pause" freezes it. "cut" separates it from
            the application. "isolate" separates it from the other nodes, and afterward closes the
            application's idle connections. "crash" aborts the application's pending requests.
        node: The node's name. A crash ignores it.
        seconds: The duration. A crash ignores it.
    """

    at: float
    kind: str
    node: str
    seconds: float

    def __str__(self) -> str:
        return tr(_FAULT_TEXTS[self.kind], at=self.at, node=self.node, seconds=self.seconds)


@dataclass(frozen=True, slots=True)
class Plan:
    """A few requests, and at most one fault.

    Attributes:
        arrivals: The requests, in the order of their arrival.
        fault: The fault, or None.
        is_enumerated: Whether it comes from `schedules.py` rather than from a seed. The search
            then keeps reading until the keys have expired.
    """

    arrivals: tuple[Arrival, ...]
    fault: Fault | None = None
    is_enumerated: bool = False

    @property
    def has_crash(self) -> bool:
        """Whether a request crashes between two of its steps."""
        return any(each.crash_before is not None for each in self.arrivals)

    @property
    def keys(self) -> list[str]:
        """The keys that the requests use."""
        return sorted({each.key for each in self.arrivals})


def row_key(number: int) -> str:
    """Return the key of a plan's row, counted from 1."""
    return f"product:{number}"


def first_price(key: str) -> int:
    """Return a row's price. The first starts as "$10", and its updates write "$11" and so on.

    No two rows ever share a value, or a read of the wrong row would pass for a stale read.
    """
    return 10 * int(key.rpartition(":")[2])


def random_plan(
    seed: int,
    max_pause: float,
    faults: Sequence[str],
    nodes: Sequence[str],
    max_outage: float,
    replica_lag: float = 0.0,
) -> Plan:
    """Return a seed's plan: for each key, a read, an update and up to two more requests.

    A plan with a fault first reads some keys into the cache.

    Args:
        seed: The seed.
        max_pause: The longest that a request stalls before a step, in seconds.
        faults: The kinds of faults to choose from, if any.
        nodes: The names of the nodes that a fault may hit.
        max_outage: The longest that a fault lasts, in seconds.
        replica_lag: The lag of the database's reads. With one, each key gets a further, late read.
    """
    random = Random(f"plan {seed}")
    window = max(max_pause, 0.05)

    def up_to(seconds: float) -> float:
        return min(round(random.uniform(0, seconds), 3), seconds)

    def pause() -> float:
        return up_to(max_pause) if random.random() < _PAUSE_PROBABILITY else 0.0

    has_fault = bool(faults) and random.random() < _FAULT_PROBABILITY
    # Races need a miss, but a fault does its harm by leaving an old value in the cache.
    warm_keys = KEYS[1:] if has_fault else ()
    start = max(_WARMUP_SECONDS, window) if has_fault else 0.0
    arrivals = [Arrival(0.0, "get", key) for key in warm_keys]
    for key in KEYS:
        kinds: list[Kind] = ["get", "update"]
        kinds += random.choices(kinds, k=random.randint(0, 2))
        for kind in kinds:
            pauses = tuple(pause() for _ in range(_PAUSED_STEPS))
            arrivals.append(Arrival(round(start + up_to(window), 3), kind, key, pauses=pauses))
        if replica_lag:  # a strategy may guard the start of the lag, but not its end
            arrivals.append(Arrival(round(start + window + up_to(replica_lag), 3), "get", key))
    fault = None
    if has_fault:
        node = random.choice([nodes[0], random.choice(nodes)])  # the first is usually a master
        at = round(start + up_to(window), 3)
        fault = Fault(at, random.choice(faults), node, up_to(max_outage))
    return Plan(tuple(sorted(arrivals, key=lambda each: each.at)), fault)


def simpler_plans(plan: Plan) -> Iterator[Plan]:
    """Yield the plans that lack some keys, the fault, a request or pauses, the boldest first."""
    arrivals = plan.arrivals

    def replacing(index: int, *new: Arrival) -> Plan:
        return replace(plan, arrivals=(*arrivals[:index], *new, *arrivals[index + 1 :]))

    if len(plan.keys) > 1:
        for key in plan.keys:
            yield replace(plan, arrivals=tuple(each for each in arrivals if each.key == key))
    if plan.fault is not None:
        yield replace(plan, fault=None)
    for index in range(len(arrivals)):
        yield replacing(index)
    for index, arrival in enumerate(arrivals):
        paused = [step for step, seconds in enumerate(arrival.pauses) if seconds]
        if len(paused) > 1:
            yield replacing(index, replace(arrival, pauses=()))
        for step in paused:
            pauses = [*arrival.pauses[:step], 0.0, *arrival.pauses[step + 1 :]]
            while pauses and not pauses[-1]:
                pauses.pop()
            yield replacing(index, replace(arrival, pauses=tuple(pauses)))


def run_plan(app: Application, plan: Plan) -> None:
    """Run a plan until its fault is over and its requests have ended."""
    # A request may have to wait for any other.
    timeout = app.workload.timeout + sum(sum(each.pauses) for each in plan.arrivals)
    wait_until = idle_until if plan.is_enumerated else advance_to
    prices = {key: first_price(key) for key in plan.keys}
    actions: list[tuple[float, Callable[[], object]]] = []
    for arrival in plan.arrivals:
        prices[arrival.key] += arrival.kind == "update"
        priced = replace(arrival, value=arrival.value or f"${prices[arrival.key]}")
        actions.append((arrival.at, partial(app.submit, priced, timeout=timeout)))
    if plan.fault is not None:
        actions += _fault_actions(app, plan.fault)
    start = app.lab.now
    for at, action in sorted(actions, key=lambda each: each[0]):
        wait_until(app, start + at)
        action()
    finish_requests(app)


def advance_to(app: Application, time: float) -> None:
    """Run an application's lab until a lab time, unless that has passed."""
    if (seconds := time - app.lab.now) > 0:
        app.advance(seconds)


def finish_requests(app: Application) -> None:
    """Run an application's lab until no request is pending. Each must have a timeout."""
    while app.pending:
        app.advance(_POLL_SECONDS)


def _fault_actions(app: Application, fault: Fault) -> list[tuple[float, Callable[[], object]]]:
    """Return the actions that begin and end a fault, with their times."""
    lab, node, end = app.lab, fault.node, fault.at + fault.seconds
    if fault.kind == "crash":
        return [(fault.at, app.restart)]
    if fault.kind == "kill":
        return [(fault.at, partial(lab.kill, node)), (end, partial(lab.restart, node))]
    if fault.kind == "pause":
        return [(fault.at, partial(lab.pause, node)), (end, partial(lab.resume, node))]
    if fault.kind == "cut":
        return [(fault.at, partial(lab.cut, CLIENT, node)), (end, lab.heal)]
    cuts = [(fault.at, partial(lab.cut, node, other)) for other in lab.nodes if other != node]
    return [*cuts, (end, lab.heal), (end, partial(_close_idle_connections, app))]


def _close_idle_connections(app: Application) -> None:
    """Make a Sentinel client look up the master again, instead of staying with a replaced one."""
    if (pool := getattr(app.cache, "connection_pool", None)) is not None:
        app.lab.run(pool.disconnect(inuse_connections=False))
