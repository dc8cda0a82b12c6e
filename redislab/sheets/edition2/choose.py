"""Questions of exercise sheet 6 (choosing a Redis deployment mode), second edition."""

from dataclasses import replace

from redislab.choosing import choose
from redislab.i18n import tr, tr_noop
from redislab.sheets.edition1 import choose as first
from redislab.sheets.parsing.forms import Choice
from redislab.sheets.questions import Mistake, Numbers, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw

# -- 1: the cheapest mode --------------------------------------------------------------------------


def _generate_cheapest_mode_params(draw: Draw) -> Numbers:
    """Draw a mode, then requirements until that mode alone is the cheapest."""
    target = draw.pick(("single", "replicas", "sentinel", "cluster", "proxy"))
    while True:
        data_gb = draw.spread(10, 7) / 10
        requirements = {
            "data_gb": data_gb,
            "data_year_gb": round(data_gb * draw.whole(11, 20) / 10, 1),
            "reads": draw.spread(2000, 6),
            "writes": draw.spread(100, 8),
            "outage_s": draw.pick((10, 60, 1800, 7200)),
            "lost_writes": draw.spread(10_000, 12),
        }
        plans = choose(requirements, budget=1_000_000)
        costs = {mode: plans[mode]["cost"] for mode in plans.fits}
        if [mode for mode, cost in costs.items() if cost == min(costs.values())] == [target]:
            return requirements


def _judge_cheapest_mode(numbers: Numbers, answer: str) -> Verdict:
    assert first.cheapest_mode_question.trial is not None, "it asks the planner"
    verdict = first.cheapest_mode_question.trial(numbers, answer)
    return verdict if verdict.share == 1 else Verdict(0.0, verdict.words)


cheapest_mode_question = replace(
    first.cheapest_mode_question, numbers=_generate_cheapest_mode_params, trial=_judge_cheapest_mode
)

# -- 4: Sentinels that die with the master ---------------------------------------------------------

# The multiple-choice options of `machine_failure_question`.
_OUTCOMES = {
    "promoted": tr_noop("The remaining Sentinels promote the replica."),
    "no leader": tr_noop("The Sentinels agree that the master is down, but can't elect a leader."),
    "no quorum": tr_noop("The Sentinels can't even agree that the master is down."),
}


def _failover_outcome(sentinels: int, quorum: int, dead: int) -> str:
    left = sentinels - dead
    if left < quorum:
        return "no quorum"
    return "promoted" if 2 * left > sentinels else "no leader"


def _generate_machine_failure_params(draw: Draw) -> Numbers:
    target = draw.pick(tuple(_OUTCOMES))
    while True:
        sentinels = draw.whole(3, 6)
        quorum, dead = draw.whole(2, sentinels - 1), draw.whole(1, sentinels - 1)
        if _failover_outcome(sentinels, quorum, dead) == target:
            return {
                "sentinels": sentinels,
                "quorum": quorum,
                "there": dead,
                "down_after_ms": draw.whole(1500, 2999),
                "moment": draw.time_of_day(),
                "_seed": draw.whole(1, SEED_MAX),
            }


def _solve_machine_failure(numbers: Numbers) -> Solution:
    sentinels, quorum, dead = numbers["sentinels"], numbers["quorum"], numbers["there"]
    events = first.events_after_machine_failure(numbers, quorum)
    unfinished = "no leader" if "+odown" in events else "no quorum"
    hint = tr("Compare the remaining Sentinels with the quorum, and then with a majority of all.")
    return Solution(
        answer=_failover_outcome(sentinels, quorum, dead),
        seen="promoted" if "+promoted-slave" in events else unfinished,
        why=tr(
            "{left} of {sentinels} Sentinels are left. It takes {quorum} to "
            "agree that the master is down, and a majority of all, {majority}, to "
            "elect a leader.",
            left=sentinels - dead,
            sentinels=sentinels,
            quorum=quorum,
            majority=sentinels // 2 + 1,
        ),
        mistakes=tuple(Mistake(outcome, hint) for outcome in _OUTCOMES),
    )


machine_failure_question = replace(
    first.machine_failure_question,
    form=Choice(_OUTCOMES),
    numbers=_generate_machine_failure_params,
    solve=_solve_machine_failure,
)

# -- 5: the smallest server ------------------------------------------------------------------------


def _generate_smallest_server_params(draw: Draw) -> Numbers:
    return {**first.smallest_server_question.numbers(draw), "data_gb": draw.spread(60, 4) / 10}


def _judge_smallest_server(numbers: Numbers, answer: float) -> Verdict:
    if not 1 <= answer <= 10_000:
        return Verdict(0.0, tr("Give the answer in GB."))
    if not first.fits(numbers, answer):
        return Verdict(0.0, tr("That is too little: keys, saves and the system need memory too."))
    if first.fits(numbers, answer / 1.3):
        return Verdict(0.0, tr("That fits, but it is over 30% more than necessary."))
    if first.fits(numbers, answer / 1.15):
        return Verdict(0.5, tr("That fits, but it is over 15% more than necessary."))
    return Verdict.right(tr("It fits, with at most 15% to spare."))


smallest_server_question = replace(
    first.smallest_server_question,
    numbers=_generate_smallest_server_params,
    trial=_judge_smallest_server,
)
