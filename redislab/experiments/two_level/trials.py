"""The failures of local copies, and what each costs a design in staleness and in load.

A read is stale if it began after a newer price was acknowledged or its key expired, and its
staleness is the time between those two moments. Designs that are compared run side by side in one
lab, so the same failure hits all of them at the same time.
"""

import math
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from redislab.experiments.two_level.shop import PRICE_KEY, Design, Process, Shop, Via, start_lab
from redislab.i18n import tr
from redislab.i18n.names import unknown_name
from redislab.labs.core.arguments import WorldName

FAILURES = ("reconnect", "failover", "overtaken fill", "hung master", "slow subscriber")
"""The five failures that the lesson shows. `SCRIPTS` has more, for the checkers."""

CALM_SECONDS = 1.0
"""How long a trial runs before its failure."""

HANDLING_SECONDS = 0.3
"""How long a slow subscriber takes for each invalidation."""

HOLD_SECONDS = 2.0
"""How long after the start of its failure an overtaken fill ends."""

_TAIL_SECONDS = 4.0
_WAIT_SECONDS_MAX = 120.0

Script = Callable[[Shop], None]


class Sample(NamedTuple):
    """One read of a trial.

    Attributes:
        time: When it began, in seconds.
        key: The key that it read.
        staleness: How stale its value was, in seconds, or None if it failed.
    """

    time: float
    key: str
    staleness: float | None


@dataclass(frozen=True)
class Result:
    """What one process did in a trial. Times are seconds since the trial began.

    Attributes:
        seconds: The trial's duration.
        samples: The reads, in the order in which they began.
        changes: When each change of `PRICE_KEY` was acknowledged.
        gets: The time and the key of each GET.
        pings: The number of PINGs.
        invalidations: The number of invalidations that the process handled.
        last_invalidation: When it handled the last of them; 0 if there was none.
        outages: The start and the end of each time without connections.
        pttls: The number of PTTLs.
    """

    seconds: float
    samples: tuple[Sample, ...]
    changes: tuple[float, ...]
    gets: tuple[tuple[float, str], ...]
    pings: int
    invalidations: int
    last_invalidation: float = 0.0
    outages: tuple[tuple[float, float], ...] = ()
    pttls: int = 0

    @property
    def longest(self) -> float:
        """The longest staleness of any read, in seconds."""
        return max((each.staleness or 0.0 for each in self.samples), default=0.0)

    @property
    def is_still_stale(self) -> bool:
        """Whether the last answered read of `PRICE_KEY` was stale."""
        ages = [x.staleness for x in self.samples if x.key == PRICE_KEY and x.staleness is not None]
        return any(ages[-1:])

    @property
    def failed(self) -> int:
        """The number of reads that ended in an error."""
        return sum(each.staleness is None for each in self.samples)

    @property
    def load(self) -> float:
        """The commands per second that the process sent to Redis."""
        return (len(self.gets) + self.pttls + self.pings) / self.seconds

    def __repr__(self) -> str:
        return tr(
            "{reads} reads, {gets} GETs, longest staleness: {staleness}",
            reads=len(self.samples),
            gets=len(self.gets),
            staleness=self.staleness_text,
        )

    @property
    def staleness_text(self) -> str:
        """The longest staleness, as a reader sees it."""
        return self.describe_staleness(self.longest)

    def describe_staleness(self, seconds: float) -> str:
        """Return `staleness_text` for seconds that the caller has rounded."""
        if self.is_still_stale:
            return tr("{seconds:.1f} s and growing", seconds=seconds)
        return f"{seconds:.1f} s"


class WrongValueError(ValueError):
    """A class returned something that was never its key's value."""


def run_trial(
    make_copies: Callable[[], Any],
    failure: str = "none",
    via: Via = "nothing",
    world: WorldName = "sim",
    seed: int = 0,
) -> Result:
    """Run one process through a failure. The arguments are those of `Design` and `compare`."""
    return compare([Design(make_copies, via)], failure, world, seed)[0]


def compare(
    designs: Sequence[Design], failure: str | Script, world: WorldName = "sim", seed: int = 0
) -> list[Result]:
    """Run one process for each design through the same failure, and return their results.

    Args:
        designs: The designs.
        failure: A name from `SCRIPTS`, or a function that changes prices and injects faults.
        world: Where the servers run.
        seed: The seed for the lab, and for the timing of the reads and the failure.

    Raises:
        ValueError: There is no such failure.
        WrongValueError: A process returned something that was never its key's value.
    """
    if isinstance(failure, str) and failure not in SCRIPTS:
        raise ValueError(unknown_name("fault", failure, SCRIPTS))
    script = SCRIPTS[failure] if isinstance(failure, str) else failure
    with start_lab(world, seed) as lab, lab.clock(), Shop(lab, designs) as shop:
        _wait_for(shop, lambda each: any(not read.has_failed for read in each.reads), 5.0)
        lab.run_for(random.Random(seed).uniform(0.3, 0.8))
        began = lab.now
        lab.run_for(CALM_SECONDS)
        shop.raise_error()
        script(shop)
        lab.run_for(_TAIL_SECONDS)
        shop.raise_error()
        return [_result(shop, each, began) for each in shop.processes]


def steady_changes(per_second: float, products: int = 10, seconds: float = 4.0) -> Script:
    """Return a script that changes one product's price after another, without any fault."""

    def script(shop: Shop) -> None:
        for number in range(round(per_second * seconds)):
            shop.change(f"price:{number % products + 1}")
            shop.lab.run_for(1 / per_second)

    return script


def disconnect(shop: Shop) -> None:
    """Reset the connections of every process."""
    for process in shop.processes:
        if server := process.server:
            shop.lab.drop(process.name, server)


def _no_failure(shop: Shop) -> None:
    shop.change(PRICE_KEY)


def _reconnect(shop: Shop) -> None:
    disconnect(shop)
    shop.lab.run_for(0.2)
    shop.change(PRICE_KEY)


def _failover(shop: Shop) -> None:
    """Kill the master, and change the price once every process is connected to the new one."""
    old = shop.lab.master.name
    shop.lab.faults.failover()
    _wait_for(shop, lambda each: each.server not in {None, old}, _WAIT_SECONDS_MAX)
    shop.lab.run_for(0.3)
    shop.change(PRICE_KEY)


def _overtaken_fill(shop: Shop) -> None:
    _start_slow_fill(shop)
    shop.change(PRICE_KEY)


def _hung_master(shop: Shop) -> None:
    """Freeze the master for good. The change succeeds once Sentinel has replaced it."""
    shop.lab.faults.freeze()
    shop.change(PRICE_KEY)


def _slow_subscriber(shop: Shop) -> None:
    """Import new prices, half of them for products that nobody reads, and `PRICE_KEY` last."""
    for process in shop.processes:
        process.handling_seconds = HANDLING_SECONDS
    for number, key in enumerate(shop.keys[1:], len(shop.keys) + 1):
        shop.change(key, f"price:{number}")
        shop.lab.run_for(0.1)
    shop.change(PRICE_KEY)
    shop.lab.run_for(2)


def _cut_link(shop: Shop) -> None:
    """Cut every process off at the worst moment, which is right after it has heard from Redis."""
    master, commands = shop.lab.master, shop.processes[-1].commands
    sent, deadline = len(commands), shop.lab.now + 1.2
    while len(commands) == sent and shop.lab.now < deadline:
        shop.lab.run_for(0.01)
    shop.lab.run_for(0.01)
    for process in shop.processes:
        shop.lab.cut(process.name, master)
    shop.change(PRICE_KEY)
    shop.lab.run_for(2.5)
    shop.lab.heal()


def _fill_across_reconnect(shop: Shop) -> None:
    """Break the connections while the first fills after a reconnect are still in flight."""
    _delay_replies(shop, 2.0)
    disconnect(shop)
    shop.lab.run_for(0.9)
    _delay_replies(shop, 0.0)
    _reconnect(shop)


def _late_replies(shop: Shop) -> None:
    """Delay replies by less than any timeout, first while the price changes, then before a cut."""
    _delay_replies(shop, 0.4)
    steady_changes(10, products=1, seconds=2.5)(shop)
    shop.lab.run_for(1.2)
    _cut_link(shop)
    _delay_replies(shop, 0.0)


def _slow_replies(shop: Shop) -> None:
    """Make fills overlap each other and a change, while another price changes all the time."""
    _delay_replies(shop, 0.45)
    for step in range(20):
        shop.change(*([PRICE_KEY] if step in {0, 2} else []), shop.keys[1], "price:unread")
        shop.lab.run_for(0.15)


def _expiry(shop: Shop) -> None:
    """Let the price expire, which no writer publishes."""
    shop.change(PRICE_KEY, ttl=1.5)


def _expiry_during_fill(shop: Shop) -> None:
    """Let the price expire while the reply with its value and its PTTL is held up."""
    for process in shop.processes:
        process.hold_next_reply(HOLD_SECONDS)
    _expiry(shop)


def _delay_replies(shop: Shop, seconds: float) -> None:
    for process in shop.processes:
        process.reply_seconds = seconds


def _start_slow_fill(shop: Shop) -> None:
    """Cause a fill that is held up, and wait until even a TTL of 1 s has led to one."""
    for process in shop.processes:
        process.hold_next_reply(HOLD_SECONDS)
    shop.change(PRICE_KEY)
    shop.lab.run_for(1.2)


SCRIPTS: dict[str, Script] = {
    "none": _no_failure,
    "reconnect": _reconnect,
    "failover": _failover,
    "overtaken fill": _overtaken_fill,
    "hung master": _hung_master,
    "slow subscriber": _slow_subscriber,
    "cut link": _cut_link,
    "fill across a reconnect": _fill_across_reconnect,
    "slow replies": _slow_replies,
    "late replies": _late_replies,
    "expiry": _expiry,
    "expiry during a fill": _expiry_during_fill,
}


def _wait_for(shop: Shop, condition: Callable[[Process], bool], seconds: float) -> None:
    """Run until a condition holds for all processes, or for so long. The result shows which."""
    deadline = shop.lab.now + seconds
    while not all(map(condition, shop.processes)) and shop.lab.now < deadline:
        shop.lab.run_for(0.1)
        shop.raise_error()


def _result(shop: Shop, process: Process, began: float) -> Result:
    samples = [
        Sample(time - began, key, None if has_failed else _staleness(shop, time, key, value))
        for time, key, value, has_failed in sorted(process.reads, key=lambda each: each.time)
        if time >= began
    ]
    commands = [each for each in process.commands if each[0] >= began]
    changes = [at - began for at in shop.prices[PRICE_KEY].values() if began <= at <= shop.lab.now]
    gets = [(time - began, str(key)) for time, name, key in commands if name == "GET"]
    return Result(
        shop.lab.now - began,
        tuple(samples),
        tuple(changes),
        tuple(gets),
        pings=sum(name == "PING" for _, name, _ in commands),
        pttls=sum(name == "PTTL" for _, name, _ in commands),
        invalidations=sum(time >= began for time in process.invalidations),
        last_invalidation=max([began, *process.invalidations]) - began,
        outages=tuple(
            (max(lost, began) - began, min(back, shop.lab.now) - began)
            for lost, back in process.outages
            if back > began
        ),
    )


def _staleness(shop: Shop, time: float, key: str, value: object) -> float:
    prices = shop.prices[key]
    expiring, expired_at = shop.expiries.get(key, (0, math.inf))
    if value is None and expiring:
        seen, expired_at = expiring, math.inf  # only a later price replaces "no such key"
    elif isinstance(value, str) and value.isdecimal() and int(value) in prices:
        seen = int(value)
    else:
        raise WrongValueError(
            tr(
                "get() returned {value!r} for {key}, which was never its price.",
                value=value,
                key=key,
            )
        )
    replaced = [at for price, at in prices.items() if price > seen]
    if seen == expiring:
        replaced.append(expired_at)
    return max(0.0, time - min(replaced, default=time))
