"""The checkers and experiments of lesson 6.2, The Whole Stack."""

import shutil
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from redislab import StackLab
from redislab.i18n import join_list, tr, tr_noop, trc
from redislab.labs.core.arguments import WorldName
from redislab.labs.proxy.load import Load, OutageImpact
from redislab.labs.stack.snapshot import StackSnapshot
from redislab.ring import Placement, Server
from redislab.views import StackView, StatesView, Table, exercise, expect, require, vrrp
from redislab.views.exercises import result_of

__all__ = [
    "bill_table",
    "check_failover",
    "check_rescue",
    "check_script",
    "crash_master",
    "error_share",
    "opening_views",
    "run_experiment",
    "split_proxies",
]


@dataclass(frozen=True, slots=True)
class Cost(OutageImpact):
    """A row of the bill. If the outage `is_ongoing` when the run ends, it shows only a part."""

    is_ongoing: bool


_Bill = dict[str, Cost]
_CLIENTS = 4
# The lesson's cells look results up by these titles, so they are translated only for display.
_TITLES = (
    tr_noop("a proxy, without a health check"),
    tr_noop("a proxy, with a health check"),
    tr_noop("a proxy's host"),
    tr_noop("a master"),
    tr_noop("a master whose replica lags"),
    tr_noop("a Sentinel, then a master"),
    tr_noop("the link between racks"),
    tr_noop("the racks, with the guard"),
)
_FRAME_SECONDS = 0.5  # frames of a stack are large, and the drawing moves smoothly between them


def opening_views(seed: int) -> tuple[StackView, StatesView]:
    """Record a split between two racks and its repair; return the stack and proxy-2's states."""
    with _stack("sim", seed, shards=1) as lab:
        writer = lab.writer(rate=40, clients=4)
        view = lab.view()

        def run_for(seconds: float, every: float = _FRAME_SECONDS) -> None:
            for _ in range(round(seconds / every)):
                view.watch.step(every)
                view.watch.sample()

        run_for(2)
        view.watch.split_racks()
        run_for(6, every=0.25)  # the doomed writes pile up
        view.open_at(lab.now - _FRAME_SECONDS)
        view.watch.do(lab.heal)
        run_for(2)
        run_for(8, every=1)  # the Sentinels wait before they demote the old master
        run_for(4)
        # The lesson's text says that no write fails.
        expect(not writer.failed)
        states = vrrp(lab, "proxy-2", origin=view.recording.frames[0].time)
    view.suggest(
        ("sentinel-2", "SENTINEL get-master-addr-by-name shard-1"),
        ("proxy-1", "GET set-1:0"),
        ("redis-2", "ROLE"),
    )
    view.feature("split the racks", "heal all")
    view.recorder.set_meta(
        opening={
            "buttons": 2,
            "omit": ["counts", "legend", "routine"],
            "flags": ["partition", "heal"],
        }
    )
    return view, states


@contextmanager
def run_experiment(
    title: str, *, bill: _Bill, where: WorldName, seed: int, settle: bool = False, **options: Any
) -> Iterator[StackLab]:
    """Yield a stack under load, and then print what the client saw.

    Args:
        title: What the experiment breaks.
        bill: The results by title, to which this one is added.
        where: The world to run in.
        seed: The lab's seed.
        settle: Whether to wait at the end until the proxies use the new masters. Lost writes show
            only once a proxy looks for them there.
        **options: Further arguments for `StackLab`.
    """
    # A reader's stored edit may have the title as it is displayed.
    title = {tr(each): each for each in _TITLES}.get(title, title)
    with _stack(where, seed, **options) as lab:
        writer = lab.writer(rate=40, clients=_CLIENTS)
        lab.run_for(1)
        began = lab.now
        yield lab
        if settle:
            lab.wait_until(_is_routing_final, timeout=90, every=1)
        writer.stop()
        impact = writer.outage_impact(began)
    bill[title] = cost = Cost(impact.errors, impact.without_s, impact.lost, _is_failing(writer))
    line = (
        tr_noop("{title}: {errors} errors, {seconds:g} s of outage so far, {lost} writes lost")
        if cost.is_ongoing
        else tr_noop("{title}: {errors} errors, {seconds:g} s of outage, {lost} writes lost")
    )
    seconds = _outage_seconds(cost)
    print(tr(line, title=tr(title), errors=cost.errors, seconds=seconds, lost=cost.lost))


def error_share(lab: StackLab) -> float:
    """Return the share of writes that failed from the first error to the last, or 0 if none did."""
    failed = [at for at, request in enumerate(lab.loads[0].requests) if request.error]
    return len(failed) / (failed[-1] - failed[0] + 1) if failed else 0


def split_proxies(bill: _Bill, seed: int) -> tuple[int, int]:
    """Cut the link between the proxies, repair it at a bad moment, and add that to the bill.

    Returns:
        The numbers of errors before and after the repair.
    """
    title = tr("the link between proxies")
    with run_experiment(title, bill=bill, where="sim", seed=seed) as lab:
        lab.cut("proxy-1", "proxy-2")
        lab.run_for(5)
        claimed_at = next(event.time for event in reversed(lab.events) if event.kind == "hold")
        lab.run_until(claimed_at + 3.05)  # proxy-2 has just sent an advertisement
        before = len(lab.loads[0].failed)
        lab.heal("proxy-1", "proxy-2")
        lab.run_for(42)
    print(tr("{errors} of those errors came before the repair", errors=before))
    return before, bill[title].errors - before


def bill_table(bill: _Bill) -> Table:
    """List what each experiment cost the client."""

    def outage(cost: Cost) -> float | str:
        return f">{_outage_seconds(cost):g}" if cost.is_ongoing else _outage_seconds(cost)

    return Table(
        (
            trc("bill", "what broke"),
            trc("bill", "errors"),
            trc("bill", "outage (s)"),
            trc("bill", "writes lost"),
        ),
        tuple((tr(title), cost.errors, outage(cost), cost.lost) for title, cost in bill.items()),
        caption=tr("With 40 writes a second. An outage with > outlasted its run.")
        if any(cost.is_ongoing for cost in bill.values())
        else tr("With 40 writes a second"),
    )


def crash_master(seed: int, *, has_redis: bool) -> None:
    """Kill a master in real time, on Redis and nutcracker if both are here; print the errors."""
    is_real = has_redis and shutil.which("nutcracker") is not None
    print(
        tr("These are Redis, Sentinel and nutcracker.")
        if is_real
        else tr("nutcracker or Redis is missing, so these are the book's own.")
    )
    title = tr("a master, in real time")
    where: WorldName = "redis" if is_real else "live"
    # A slow machine, or a split vote, needs longer for the failover.
    with run_experiment(title, bill={}, where=where, seed=seed, settle=True) as lab:
        lab.kill("redis-1")
        lab.run_for(8)
    errors = lab.loads[0].errors
    for error, times in errors.items():
        print(f"{times:3} \N{MULTIPLICATION SIGN} {error}")
    expect(
        any("Connection refused" in error for error in errors)
        and any(event.kind == "+switch-master" for event in lab.events),
        tr("The proxy replies with Connection refused, and a replica takes over."),
    )


@exercise
def check_failover(auto_eject_hosts: bool, retry_seconds: float) -> str:
    """Check a proxy setting and a retry time with which a master's death costs no write."""
    require(0 <= retry_seconds <= 10, tr("Retry for 0 to 10 seconds."))
    orders = [f"order:{number}" for number in range(12)]
    with StackLab(shards=2, proxies=1, down_after_ms=2000, auto_eject=auto_eject_hosts) as trial:
        trial.kill("redis-1")
        failed = sum(not _write_with_retries(trial, order, retry_seconds) for order in orders)
        require(
            not failed,
            tr(
                "The client gave up on {failed} of 12 writes. How long does the failover take?",
                failed=failed,
            ),
        )
        trial.run_for(5)
        lost = trial.client().mget(orders).count(None)
    require(
        not lost,
        tr(
            "Every write got an OK, but {lost} of 12 can't be read after the failover. Which "
            "shard accepted them?",
            lost=lost,
        ),
    )
    return tr("All 12 writes succeeded, and all can be read after the failover.")


@exercise
def check_script(script: Callable[[list[str], str, str], Iterable[str]]) -> str:
    """Check a function that gives a shard a new address in a pool, without remapping keys."""
    lines = [f"10.0.0.{n}:6379:{n % 11 + 2} shard-{n}" for n in (2, 11, 1, 3, 10, 21)]
    keys = [f"{number}:order".encode() for number in range(1000)]
    for shard, address in (
        ("shard-1", "10.0.0.9:6380"),
        ("shard-10", "10.0.0.8:6379"),
        ("shard-1", "10.0.0.1:6379"),
    ):
        before = [Server.parse(line) for line in lines]
        successors = {
            server.address: address if server.name == shard else server.address for server in before
        }
        lines = list(result_of(script, list(lines), shard, address))
        after = [Server.parse(line) for line in lines]
        addresses = sorted(server.address for server in after)
        require(
            addresses == sorted(successors.values()),
            tr(
                "After {shard} fails over to {address}, your pool has {addresses}.",
                shard=shard,
                address=address,
                addresses=join_list(addresses, conjunction=False),
            ),
        )
        old, new = Placement(before), Placement(after)
        missed = sum(successors[old.owner(key).address] != new.owner(key).address for key in keys)
        require(
            not missed,
            tr(
                "The addresses are right, but {missed} of 1,000 keys go to the wrong shard. What "
                "decides a shard's points on the ring?",
                missed=missed,
            ),
        )
    return tr("After each of three failovers, the proxy finds every key.")


@exercise
def check_rescue(node: str, command: str, move_to: str | None = None) -> str:
    """Check the steps that bring shard-1 back for good while two of three Sentinels are dead."""
    require(
        move_to in (None, "redis-1", "redis-4"),
        tr("move_to is one of shard-1's two servers, or None."),
    )
    dead = ("sentinel-1", "sentinel-2", "redis-1")
    with StackLab(proxies=1, down_after_ms=2000) as trial:
        orders = (f"order:{number}" for number in range(100))
        order = next(key for key in orders if trial.shard_of(key) == "shard-1")
        for victim in dead:
            trial.kill(victim)
        # The lab's script would follow a single Sentinel, so block it.
        trial.cut("sentinel-3", "proxy-1")
        trial.run_for(12)  # until the Sentinel has the replica's fresh INFO
        reply = trial.cli(command, node)
        require(
            not reply.startswith(("(error)", "Error", "Could not")),
            tr("The reply was: {reply}", reply=reply),
        )
        trial.run_for(4)
        if move_to:
            _move_shard(trial, move_to)
        written = trial.cli(f"SET {order} paid", "proxy-1")
        require(
            written == "OK",
            tr(
                "{node} replied {reply}, but a write to shard-1 still gets {error}. Which server "
                "is the master, and who reconfigures the proxy?",
                node=node,
                reply=reply[:40],
                error=written,
            ),
        )
        for victim in dead:
            trial.restart(victim)
        trial.run_for(25)  # until the Sentinels have demoted one master
        require(
            trial.cli(f"GET {order}", trial.master("shard-1")) == '"paid"',
            tr(
                "The write got an OK. But then the dead came back, the Sentinels kept redis-1 as "
                "the master, and the write was lost. Did any of them know of a failover?"
            ),
        )
    return tr(
        "redis-4 is the master, the proxy sends shard-1's keys to it, and the write survived the "
        "old master's return."
    )


def _stack(world: WorldName, seed: int, **options: Any) -> StackLab:
    """Start a stack with the lesson's timeouts."""
    return StackLab(world, seed=seed, down_after_ms=2000, failover_timeout_ms=10_000, **options)


def _is_routing_final(state: StackSnapshot) -> bool:
    """Return whether all Sentinels and proxies agree on each master, with no failover under way.

    An old master is demoted only some ten seconds later, but no write reaches it meanwhile.
    """
    return len(state.holders) == 1 and all(
        shard.group.agreed
        and set(shard.targets.values()) == {shard.group.master_name}
        and not any(each.s_down or each.o_down or each.failover for each in shard.group.sentinels)
        for shard in state.shards
    )


def _is_failing(writer: Load) -> bool:
    """Return whether some shard's last write failed, or all clients were left waiting."""
    last = {each.shard: each.ok for each in writer.requests if each.ended is not None}
    waiting = sum(each.ended is None for each in writer.requests)
    return not all(last.values()) or waiting == _CLIENTS


def _outage_seconds(cost: Cost) -> float:
    # Without errors, a gap between replies is just the pause between writes.
    return round(cost.without_s, 1) if cost.errors or cost.is_ongoing else 0


def _write_with_retries(trial: StackLab, key: str, seconds: float) -> bool:
    """Try to set a key through the proxy for this long, and return whether that succeeded."""
    deadline = trial.now + seconds
    while trial.cli(f"SET {key} paid", "proxy-1") != "OK":
        if trial.now >= deadline:
            return False
        trial.run_for(0.2)
    return True


def _move_shard(trial: StackLab, name: str) -> None:
    """Point shard-1 at a server in the proxy's configuration."""
    target, servers = trial.nodes[name], dict(trial.pool.servers)
    servers["shard-1"] = replace(servers["shard-1"], host=target.host, port=target.port)
    pool = replace(trial.pool, servers=servers)
    trial.backend.reload(["proxy-1"], pool.directives(), "move-shard.sh")
