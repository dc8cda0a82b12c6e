"""The checkers and figures of lesson 4.5, Programs That Use a Cluster."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from redis import RedisCluster
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import ClusterLab
from redislab.caching.interception import Call, intercept_calls
from redislab.experiments.cluster_steps import RETRY_PAUSE_SECONDS, with_retries, write_attempts
from redislab.i18n import tr, trc, trn
from redislab.labs.core.arguments import WorldName
from redislab.lessons.cluster.common import ask_owner, store_and_follow, type_at_prompt
from redislab.views import (
    Bar,
    Boxes,
    ClusterView,
    Figure,
    Outcome,
    Slider,
    Table,
    exercise,
    require,
)
from redislab.views.exercises import round_away
from redislab.views.sliders import Color

if TYPE_CHECKING:
    from redislab.experiments.cluster_clients import ClientImpact

__all__ = [
    "check_count",
    "check_retry",
    "check_transfer",
    "compare_libraries",
    "opening_view",
    "retries_figure",
]

_RetryingWrite = Callable[[RedisCluster, str, int, Callable[[float], None]], object]
"""A reader's function that takes a client, a key, a value and a `sleep` function."""

_ATTEMPT_COLORS: dict[str, Color] = {"ok": "teal", "retried": "gray", "error": "red"}


def opening_view(seed: int) -> ClusterView:
    """Record two keys that can be read one at a time, but not with one MGET."""
    with ClusterLab(replicas=0, seed=seed) as stage:
        store_and_follow(stage, {"user:3": "Bob", "user:4": "Ann"})
        view = stage.view()
        view.watch.run_for(1)
        for key in view.watch.followed_keys:
            ask_owner(view, key)
            view.watch.run_for(1.5)
        type_at_prompt(view, "redis-1", "MGET user:3 user:4")
        view.watch.run_for(0.75)
        view.open_at(stage.now)
        view.watch.run_for(1)
        view.recorder.set_meta(opening={"omit": ["routine", "legend"], "flags": []})
        view.feature("find a key", "start a client")
        view.guide("clients")
    return view


def compare_libraries(
    program: str, world: WorldName, seed: int
) -> tuple[list[ClientImpact], Table | str]:
    """Put redis-py and ioredis through one resharding and one failover, in real time.

    Args:
        program: The path of the ioredis program, `cluster.cjs`.
        world: The lesson's world. Node.js needs real sockets, so "sim" stands for "live".
        seed: The seed of the lab.

    Returns:
        Each library's results and their table, or no results and a sentence on what is missing.
    """
    from redislab.experiments.cluster_clients import compare_clients
    from redislab.experiments.external_writer import missing_program

    script = Path(program)
    if not script.exists():
        return [], tr("This needs the folder notebooks/03-sentinel/ioredis of the repository.")
    if missing := missing_program(script):
        return [], missing
    impacts = compare_clients(script, world="live" if world == "sim" else world, seed=seed)
    rows = (
        {
            trc("column", "client"): impact.library,
            tr("errors while resharding"): impact.resharding_errors,
            tr("errors during failover"): impact.failover_errors,
            tr("slowest call (s)"): round(impact.slowest_call, 1),
        }
        for impact in impacts
    )
    return impacts, Table.of(rows, caption=tr("Two clients, one failover"))


def retries_figure(seed: int) -> Figure:
    """Show how more retries turn a failover's errors into one long wait."""
    attempts = write_attempts(3000, seed=seed)
    outage = attempts.count(False) * RETRY_PAUSE_SECONDS

    def draw(retries: int) -> Outcome:
        results = with_retries(attempts, retries)
        count, wait = results.count("error"), min(retries * RETRY_PAUSE_SECONDS, outage)
        errors = trn("{count} error", "{count} errors", count) if count else tr("no errors")
        if not count:
            sentence = tr(
                "The retries outlast the failover, so the application sees no errors, but one call "
                "hangs for {wait:.1f} s.",
                wait=wait,
            )
        elif wait:
            sentence = tr(
                "A call gives up after {wait:.1f} s, but the failover takes {outage:.1f} s, so the "
                "application sees {errors}.",
                wait=wait,
                outage=outage,
                errors=errors,
            )
        else:
            sentence = tr(
                "A call gives up at once, but the failover takes {outage:.1f} s, so the "
                "application sees {errors}.",
                outage=outage,
                errors=errors,
            )
        boxes = [("", _ATTEMPT_COLORS[result]) for result in results]
        return Outcome(
            sentence,
            Boxes(trc("row of boxes", "attempts"), boxes, errors),
            Bar(tr("longest wait"), wait, f"{wait:.1f} s", "amber"),
            Bar(tr("the failover"), outage, f"{outage:.1f} s", "gray"),
        )

    return Figure(
        tr("Errors or waiting?"),
        draw,
        Slider(tr("retries, 100 ms apart"), [0, 2, 5, 10, 16, 30, 60, 100], start=16),
        unit="s",
        source=tr(
            "Computed from one simulated failover with a node timeout of 3 s. Filled attempts "
            "succeed, hollow ones are retried, and crossed ones raise an error."
        ),
    )


@exercise
def check_transfer(ann: str, bob: str) -> str:
    """Check two key names that one transaction can use together."""
    require(ann != bob, tr("Ann and Bob would like separate accounts."))
    with ClusterLab(masters=1, replicas=0) as trial:
        first, second = (trial.cluster_command("redis-1", "KEYSLOT", key) for key in (ann, bob))
        require(
            first == second,
            tr(
                "The keys hash to slots {first} and {second}, so the transaction fails with "
                "CROSSSLOT.",
                first=first,
                second=second,
            ),
        )
        transaction = trial.client("redis-1").pipeline()
        transaction.decrby(ann, 10)
        transaction.incrby(bob, 10)
        balances = transaction.execute()
    return tr(
        "Both keys are in slot {slot}, and EXEC returned {balances}.", slot=first, balances=balances
    )


@exercise
def check_count(count: Callable[[RedisCluster], int]) -> str:
    """Check a function that counts the `item:*` keys of a whole cluster."""
    with ClusterLab() as trial:
        store = trial.client()
        others = ("cart:1", "items:sold", "item", "cart:item:1", "user:1")
        store.mset_nonatomic(dict.fromkeys(others, 1))
        for items in (137, 3500):
            batch = store.pipeline()  # type: ignore[no-untyped-call]
            for index in range(items):
                batch.set(f"item:{index}", 1)
            batch.execute()
            trial.run_for(0.1)  # for the replicas to catch up
            total = count(store)
            counted = tr("You counted {total!r} of {items} items.", total=total, items=items)
            require(isinstance(total, int), tr("{counted} Return a number.", counted=counted))
            require(
                total < 2 * items,
                tr("{counted} Replicas hold copies of the same keys.", counted=counted),
            )
            require(
                total <= items,
                tr("{counted} That's other keys too, not just the items.", counted=counted),
            )
            require(
                total == items,
                tr(
                    "{counted} Each master knows only its own keys, and one SCAN call returns only "
                    "some of them.",
                    counted=counted,
                ),
            )
    return tr("You found all {items:,} items on the three masters.", items=items)


@exercise
def check_retry(write: _RetryingWrite) -> str:
    """Check a write that waits out a failover, and gives up if the cluster stays down."""
    with ClusterLab(node_timeout_ms=2000) as trial:
        took, error = _time_write(write, trial, "redis-1")
        if isinstance(error, Exception):
            raise error
        require(
            took <= 8,
            tr(
                "After {took:.1f} s, your function was still waiting, long after the failover. "
                "Retry sooner.",
                took=round_away(took, limit=8, digits=1),
            ),
        )
        require(
            trial.cli("GET age", "redis-4") == '"42"',
            tr(
                "Your function returned after {took:.1f} s without storing the key. A failover "
                "takes several seconds.",
                took=took,
            ),
        )
    with ClusterLab(node_timeout_ms=2000) as trial:
        gave_up_after, error = _time_write(write, trial, "redis-1", "redis-4")
    outage = tr("With the master and its replica both dead, your function")
    require(gave_up_after <= 20, tr("{outage} was still trying after 20 s.", outage=outage))
    require(
        error,
        tr("{outage} returned as if it had stored the key. Raise an exception.", outage=outage),
    )
    require(
        gave_up_after >= 8,
        tr(
            "{outage} gave up after only {limit:.1f} s.",
            outage=outage,
            limit=round_away(gave_up_after, limit=8, digits=1),
        ),
    )
    return tr(
        "The write went through after {took:.1f} s. When the cluster stayed down, your function "
        "gave up after {limit:.1f} s.",
        took=took,
        limit=gave_up_after,
    )


class _StillTrying(BaseException):
    """Ends a retry loop, even one that catches every Exception."""


def _time_write(
    write: _RetryingWrite, lab: ClusterLab, *victims: str
) -> tuple[float, BaseException | None]:
    """Kill nodes, call `write`, and return its seconds and its exception."""
    # The default backoff would wait out most of the failover in place of the reader's loop.
    store, began = lab.client(retry=Retry(NoBackoff(), 10)), lab.now

    def sleep(seconds: float) -> None:
        lab.run_for(max(0, min(seconds, began + 21 - lab.now)))
        if lab.now - began > 20:
            raise _StillTrying

    def send_in_time(call: Call, send: Callable[[], object]) -> object:
        if call[0] != "PIPELINE":
            sleep(0.05)  # so that time passes in a loop that never sleeps
        return send()

    intercept_calls(store, send_in_time)
    for victim in victims:
        lab.kill(victim)
    try:
        with lab.clock():
            write(store, "age", 42, sleep)
    except (Exception, _StillTrying) as error:
        return lab.now - began, error
    return lab.now - began, None
