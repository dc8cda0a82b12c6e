"""The checkers and figures of lesson 7.3, When the Delete Fails."""

import inspect
from collections.abc import Sequence
from functools import partial
from typing import Any
from unittest.mock import patch

from redislab import SingleLab
from redislab.caching import ApplicationError, Database, Workload, invalidation
from redislab.caching.handler import Function
from redislab.caching.interleaving import Call
from redislab.experiments.cache_tuning import run_retried_delete
from redislab.experiments.failed_delete import WORKER_FAULTS, Design, Store, Trial, run_trial
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process_per_call
from redislab.lessons._servers import print_server
from redislab.lessons.caching import _change_deliveries
from redislab.lessons.caching._checking import exercise
from redislab.views import (
    ApplicationView,
    Bar,
    Figure,
    Outcome,
    Slider,
    Ticks,
    expect,
    require,
)
from redislab.views.sliders import Color

__all__ = [
    "check_apply",
    "check_relay",
    "fault_label",
    "opening_lab",
    "repeat_outbox_trials",
    "retries_figure",
]

_BACKLOG = (("jam", "$11"), ("tea", "$11"), ("tea", "$12"))


def opening_lab(seed: int) -> ApplicationView:
    """Record an application that loses some deletes in a short outage."""
    lab = SingleLab(seed=seed)
    view = ApplicationView.start(
        lab,
        "cache-aside",
        ttl=60,
        database=Database(latency=0.002),  # so that a stale set is unlikely
        workload=Workload(rate=40, keys=40, zipf=0, writes=0.15, timeout=0.5, prices=True),
    )
    view.watch.follow()
    view.recorder.set_meta(is_introduction=True)  # the charts wait behind "Explore"
    action, seconds = tr_noop("cut the connection"), 2.5
    hint = tr("Redis is out of reach for {seconds:g} s", seconds=seconds)
    view.add_button(action, "cut_for", lab.node.name, seconds, hint=hint)
    view.watch.say(tr("The cache answers most reads."))
    view.watch.run_for(1.5)
    view.watch.cut_for(lab.node.name, seconds)
    cut = tr("Redis is out of reach, so reads fail. Updates are saved, but their deletes time out.")
    view.watch.say(cut, seconds, "bad")
    view.watch.run_for(seconds - 0.5)
    expect("failed_delete" in view.recording.frames[-1].state)
    view.open_at(lab.now)
    view.watch.run_for(0.5)
    view.watch.say(tr("The network is back, but nothing repeats the deletes that timed out."), 1.5)
    view.watch.run_for(4)
    expect(any(stale.missed.failure for stale in view.app.report(lab.now - 3).stale_reads))
    view.feature(action, "flush the cache", "traffic")
    view.suggest((lab.node, "GET product:1"), (lab.node, "TTL product:1"))
    return view


def fault_label(fault: str) -> str:
    """Return the name of a trial's fault in the reader's language."""
    labels = {
        "short outage": trc("fault", "short outage"),
        "long outage": trc("fault", "long outage"),
        "writer crash": trc("fault", "writer crash"),
        "worker crash": trc("fault", "worker crash"),
        "two writers": trc("fault", "two writers"),
        "failover": trc("fault", "failover"),
    }
    return labels.get(fault, fault)


def retries_figure(get: Function, seed: int) -> Figure:
    """Show whether a delete gets through, for each number of tries and length of the outage."""

    def draw(tries: int, outage: float) -> Outcome:
        run = run_retried_delete(get, tries, outage, seed)
        last: Color = "teal" if run.is_deleted else "red"
        ticks: list[tuple[float, Color]] = [(at, "red") for at in run.tries[:-1]]
        ticks.append((run.tries[-1], last))
        if run.is_deleted:
            story = tr("Try {number} gets through, so the cache is right", number=len(ticks))
        elif run.is_fresh:
            story = tr("No DEL gets through, but the old price has expired by the next read")
        else:
            story = tr("The writer gives up before a DEL gets through, so the old price stays")
        failed = len(ticks) - run.is_deleted
        return Outcome(
            tr("{story}. The user has waited {waited:.1f} s.", story=story, waited=run.waited),
            Bar(tr("Redis is away"), outage, f"{outage:g} s", "gray"),
            Bar(tr("the user waits"), run.waited, f"{run.waited:.1f} s", last),
            Ticks(
                tr("DEL is sent"),
                ticks,
                tr("{failed} of {sent} failed", failed=failed, sent=len(ticks)),
                legend=[(tr("fails"), "red"), (tr("gets through"), "teal")],
            ),
            good=run.is_deleted,
        )

    return Figure(
        tr("How long an outage do retries cover?"),
        draw,
        Slider(trc("number of", "tries"), [1, 2, 3, 4, 5, 6, 7], start=4),
        Slider(trc("length of", "outage"), [0.3, 1, 3, 6], start=3, unit="s"),
        unit="s",
        source=tr(
            "One simulated update for each setting. The pause starts at 0.1 s, and doubles after "
            "each try."
        ),
    )


def print_trial(name: str, design: Design, fault: str, world: WorldName, seed: int) -> Trial:
    """Run and return a trial, and print its summary under the names of the design and the fault."""
    print(tr("{name}, {fault}", name=name, fault=fault_label(fault)))
    trial = run_trial(design, fault, world, seed=seed)
    print("  " + trial.summary)
    return trial


def repeat_outbox_trials(outbox: Design, world: WorldName, seed: int) -> None:
    """Run two of the lesson's trials again, and print the results."""
    print_server(world)
    faults = ("short outage", "failover")
    outcomes = [print_trial("outbox", outbox, fault, world, seed).outcome for fault in faults]
    expect(outcomes == ["ok", "stale"])


@exercise
@new_process_per_call
def check_relay(relay: Function) -> str:
    """Check a relay that deletes all the keys of an outbox with one command."""

    async def write_with_outbox(_cache: Any, db: Store, key: str, value: str) -> None:
        async with db.transaction() as transaction:
            transaction.write(key, value)
            transaction.add_to_outbox(key)

    async def write_and_delete(cache: Any, db: Store, key: str, value: str) -> None:
        await write_with_outbox(cache, db, key, value)
        await cache.delete(key)

    def commands_after(writer: Function) -> list[str]:
        return [
            call.text
            for call in _try_worker(writer, relay, "none", can_replay=writer is write_with_outbox)
            if call.target == "cache"
        ]

    sent = commands_after(write_with_outbox)
    require(
        len(sent) == 1,
        tr(
            "You sent Redis {count} commands for three outbox rows. Do you remove the rows "
            "afterward, and delete the keys together?",
            count=len(sent),
        ),
    )
    require("FLUSH" not in sent[0], tr("Delete only the keys that have changed."))
    require(
        len(commands_after(write_and_delete)) == 1,
        tr(
            "When none of the keys were cached, their rows stayed in the outbox. A DEL that "
            "returns 0 has succeeded too."
        ),
    )
    for fault in ("long outage", "worker crash", "two writers", *WORKER_FAULTS):
        _try_worker(write_with_outbox, relay, fault)
    return tr("One command was enough, and no fault lost a delete.")


@exercise
@new_process_per_call
def check_apply(apply: Function) -> str:
    """Check a consumer that stores a change only if it is the newest."""
    require(inspect.iscoroutinefunction(apply), tr("Define it with async def."))
    _change_deliveries.check_one_at_a_time(apply)
    _change_deliveries.check_two_at_once(apply)
    _change_deliveries.check_repeated_conflicts(apply)
    return tr("The newest change won in every order, also with duplicates.")


@exercise
@new_process_per_call
def check_flush(flush: Function) -> str:
    """Check a write-behind worker that loses no update."""

    async def write_to_cache(cache: Any, _db: Store, key: str, value: str) -> None:
        async with cache.pipeline(transaction=True) as pipe:
            pipe.set(key, value).rpush("pending", f"{key}={value}")
            await pipe.execute()

    try_flush = partial(_try_worker, write_to_cache, flush, get_name="price")
    calls = try_flush("none")
    require(
        sum("jam" in call.text for call in calls if call.target == "database") == 1,
        tr("An update was saved again in the next round. Do you remove its entry from the list?"),
    )
    # A price can change back, so equal entries aren't duplicates.
    try_flush("none", (*_BACKLOG, ("tea", "$11")))
    for fault in ("worker crash", "two writers"):
        try_flush(fault)
    # Each entry adds points to try, and two entries show all of these.
    one_row, two_rows = _BACKLOG[1:], _BACKLOG[:2]
    for fault in (
        "slow call",
        "crash in a slow call",
        "busy writers",
        "frozen Redis",
        "update after a crash",
    ):
        try_flush(fault, one_row)
    try_flush("second crash", two_rows)
    _check_failed_write(write_to_cache, flush)
    return tr("Every update was saved, wherever the worker crashed or stalled.")


def _check_failed_write(update: Function, flush: Function) -> None:
    """Let the first write raise. Unlike a crash, that runs `finally` and `except` blocks."""
    errors = [TimeoutError("the database didn't answer")]

    async def worker(cache: Any, db: Store) -> None:
        write = db.write

        async def fail_once(key: str, value: str) -> None:
            if errors:
                raise errors.pop()
            await write(key, value)

        with patch.object(db, "write", fail_once):
            await flush(cache, db)

    trial = run_trial(Design(invalidation.get, update, worker), "none", updates=_BACKLOG)
    cause = tr("One db.write raised an error. Does its entry stay in the list?")
    require(trial.outcome == "ok", join_sentences([trial.summary, cause]))


def _try_worker(
    update: Function,
    worker: Function,
    fault: str,
    updates: Sequence[tuple[str, str]] = _BACKLOG,
    *,
    can_replay: bool = True,
    get_name: str = "get",
) -> list[Call]:
    """Return the worker's calls in a trial that must end well."""
    try:
        trial = run_trial(Design(invalidation.get, update, worker), fault, updates=updates)
    except ApplicationError as error:
        require(False, str(error))
    # The checkers name their functions as the lessons do, so that the reader can run this call.
    worker_name = getattr(worker, "__name__", "worker")
    design = f"Design({get_name}, {update.__name__}, worker={worker_name})"
    call = f'run_trial({design}, "{fault}", updates={list(updates)})'
    replay = tr("To see the calls, run {call}", call=call) if can_replay else ""
    require(trial.outcome == "ok", join_sentences([_explain(trial, fault), replay]))
    return [call for call in trial.calls if call.actor == "worker"]


def _explain(trial: Trial, fault: str) -> str:
    if fault not in WORKER_FAULTS:
        return tr(
            "{case}, it went wrong. {summary}",
            case=tr("Without a fault")
            if fault == "none"
            else tr('With "{fault}"', fault=fault_label(fault)),
            summary=trial.summary,
        )
    situations = {
        "slow call": tr(
            "One of the worker's calls was slow, and the calls that didn't wait for it went first."
        ),
        "crash in a slow call": tr(
            "The worker crashed before one of its calls was sent, but after a later one that "
            "didn't wait for it."
        ),
        "update after a crash": tr("The worker crashed, and an update arrived before its restart."),
        "second crash": tr("The worker crashed, and crashed again while it was recovering."),
        "busy writers": tr(
            "Updates kept arriving between the worker's calls, and the price changed back and "
            "forth."
        ),
        "late commit": tr(
            "An update got its outbox ID early, but committed only after the worker had read rows "
            "with higher IDs."
        ),
        "frozen Redis": tr(
            "Redis froze for a moment, so a command timed out, but it still ran afterward."
        ),
        "very long outage": tr("Redis was unreachable for longer than the worker kept trying."),
    }
    return join_sentences([situations[fault], trial.summary])
