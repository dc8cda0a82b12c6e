"""Exercise 2 of lesson 7.3: deliver changes to a reader's consumer in every awkward way."""

import asyncio
from collections import defaultdict
from itertools import permutations, product
from typing import Any

from redislab import SingleLab
from redislab.caching import (
    Application,
    ApplicationError,
    Arrival,
    Database,
    Request,
    Step,
    Workload,
    invalidation,
)
from redislab.caching.expiries import idle_until
from redislab.caching.handler import Function
from redislab.caching.interleaving import calls_of
from redislab.experiments import flash_sale
from redislab.experiments.failed_delete import Change
from redislab.i18n import join_sentences, tr
from redislab.lessons.caching._interruptions import (
    ROWS_MAX,
    Interruption,
    Schedule,
    interrupted_runs,
    story,
)
from redislab.lessons.caching.searching import explain
from redislab.views import require

_POSITIONS = (8, 9, 10)
_REPEATED_VALUES = {8: "$10", 9: "$12", 10: "$10"}
_DELAYS_SECONDS = (5, 45, 90)
_CONFLICTS_MAX = 5
_STALL_SECONDS = 0.5  # long enough for a waiter to give up, and shorter than a sensible lock


def check_one_at_a_time(apply: Function) -> None:
    """Require that the newest change wins in every order, with duplicates and late ones."""
    with SingleLab() as lab:
        app, admin = _consumers(lab, apply), lab.client(decode_responses=True)

        def value_after(key: str, position: int, value: str) -> object:
            try:
                report = app.play([Arrival(0, "update", key, f"{position}={value}")])
            except ApplicationError as error:
                require(False, str(error))
            for cause, _ in report.causes:
                require(False, str(cause))
            return admin.hget(key, "value")

        distinct = {position: f"change {position}" for position in _POSITIONS}
        for values, order in product((distinct, _REPEATED_VALUES), permutations(_POSITIONS)):
            admin.flushall()
            arrived = []
            for position in (*order, order[0]):
                arrived.append(position)
                value = value_after("tea", position, values[position])
                require(
                    value is not None,
                    tr("After the changes {arrived}, the key had no value.", arrived=arrived),
                )
                problem = (
                    tr(
                        "After the changes {arrived}, the value was {value!r}, so it went back or "
                        "missed a change. Do you compare the positions, and as numbers?",
                        arrived=arrived,
                        value=value,
                    )
                    if values is distinct
                    else tr(
                        "The changes 8, 9 and 10 set the price to $10, $12 and back to $10. After "
                        "{arrived}, it was {value!r}. A change counts even if its value isn't new.",
                        arrived=arrived,
                        value=value,
                    )
                )
                require(value == values[max(arrived)], problem)
        require(
            value_after("jam", 7, "change 7") == "change 7",
            tr("A change was skipped because another row had a later one."),
        )
        start = lab.now
        for delay in _DELAYS_SECONDS:
            value_after(f"row:{delay}", 12, "change 12")
        for delay in _DELAYS_SECONDS:
            idle_until(app, start + delay)
            key = f"row:{delay}"
            require(
                # Nothing can protect a hash that has expired.
                not admin.exists(key) or value_after(key, 11, "change 11") == "change 12",
                tr(
                    "An older change arrived {seconds} s late, and replaced the newer value. Does "
                    "the position last as long as the value?",
                    seconds=delay,
                ),
            )


def check_two_at_once(apply: Function) -> None:
    """Require that the newer of two changes wins in every order of their commands."""

    def judge(run: flash_sale.Run) -> str:
        if run.data.get("tea", {}).get("value") == "change 10":
            return ""
        return tr(
            "Two consumers ran at the same time, and the newest change didn't win. Compare, and "
            "store both the position and the value, in one atomic step."
        )

    for positions, first in (((9, 10), ""), (_POSITIONS, "change 8")):
        requests = {
            f"change {each}": (Change(each, "tea", f"change {each}"),) for each in positions
        }
        search = flash_sale.explore(apply, flash_sale.Scenario(requests, (), judge, first=first))
        if search.failure:
            require(False, explain(search.failure))


def check_repeated_conflicts(apply: Function) -> None:
    """Require that the value only moves forward while other consumers keep overtaking one."""

    def change(at: float, position: int) -> Arrival:
        return Arrival(at, "update", "", f"{position}=change {position}")

    with SingleLab() as lab:
        app, observer = _consumers(lab, apply), lab.async_client(decode_responses=True)
        seen: defaultdict[str, list[str]] = defaultdict(list)
        turns: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

        async def observe(request: Request, _step: Step) -> None:
            async with turns[request.key]:  # so that the replies are in order
                if value := await observer.hget(request.key, "value"):
                    seen[request.key].append(str(value))

        app.before_step = observe
        rounds = [
            [
                Interruption(_STALL_SECONDS, (change(0.005, position),))
                for position in (10 + number, 50, 90 + number)
            ]
            for number in range(_CONFLICTS_MAX)
        ]
        for requests in interrupted_runs(app, [Schedule(change(0, 50))], rounds):
            # A change whose consumer raises or hangs isn't confirmed, so it would come again.
            done = [_change_of(each.key, each.value) for each in requests if not each.failure]
            by_value = {f"change {position}": position for position in range(100)}
            history = [by_value.get(value, 0) for value in seen[requests[0].key]]
            newest = max((each.position for each in done), default=0)
            if history != sorted(history) or max(history, default=0) < newest:
                require(False, _explain(requests, history))


def _consumers(lab: SingleLab, apply: Function) -> Application:
    """Return an application whose updates deliver a change, given as "position=value"."""

    async def consume(cache: Any, db: Database, key: str, text: str) -> None:
        await apply(cache, _change_of(key, text))
        await db.write(key, text)  # stands for confirming the change

    return Application(
        lab,
        invalidation.get,
        consume,
        workload=Workload(keys=1, timeout=5),
        database=Database(workers=ROWS_MAX, latency=0.001),
    )


def _change_of(key: str, text: str) -> Change:
    position, _, value = text.partition("=")
    return Change(int(position), key, value)


def _explain(requests: list[Request], history: list[int]) -> str:
    problem = (
        tr("Several consumers ran at the same time, and the value went back to an older change.")
        if history != sorted(history)
        else tr("Several consumers ran at the same time, and the newest change was dropped.")
    )
    advice = tr("Every try needs the same protection as the first, however many there are.")
    calls = [
        call
        for request in requests
        for call in calls_of(request, _change_of(request.key, request.value).value)
        if call.target != "database"
    ]
    return join_sentences([problem, advice, story(sorted(calls, key=lambda call: call.time))])
