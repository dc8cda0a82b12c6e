"""Questions of exercise sheet 6: choosing a Redis deployment mode for given requirements.

Lesson 6.1 covers the material. Most answers are calculated with the rules in `redislab.choosing`;
the question about a failed machine runs a simulated Sentinel lab.
"""

import re
from typing import Any

from redislab.choosing import Choice, choose
from redislab.i18n import tr, tr_label, tr_noop
from redislab.labs.sentinel.lab import SentinelLab
from redislab.sheets.parsing.forms import Choice as Letter
from redislab.sheets.parsing.forms import Name, Number
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw

# -- 1: the cheapest mode that fits ----------------------------------------------------------------

# The names of a question's parameters that are passed to the deployment planner.
_REQUIREMENTS = ("data_gb", "data_year_gb", "reads", "writes", "outage_s", "lost_writes")
_MODE_SYNONYMS = {
    "single": r"stand-?alone|single[ -](?:node|instance)|one server"
    r"|[单單](?:机|機|节点|实例|台?服务器)",
    "replicas": r"replica|replication|(?:master|primary)[ /-](?:replica|slave)s?"
    r"|主[从從](?:复制|同步)?|从节点|副本",
    "sentinel": r"sentinels|哨兵",
    "cluster": r"集群|叢集",
    "proxy": r"twemproxy|nutcracker|代理",
}

_MODE_NAMES = {
    **dict.fromkeys(("single", "single server"), "Single server"),
    **{mode: mode.capitalize() for mode in ("replicas", "sentinel", "cluster", "proxy")},
}


class _Mode(Name):
    """The name of a deployment mode, or a common synonym in English or Chinese."""

    def read(self, answer: Any) -> str:
        """Return the planner's name for the mode, in lowercase."""
        name = re.sub(
            r"^(?:an? |the )?(?:redis ?)?| ?(?:mode|模式|架构)$", "", super().read(answer)
        )
        return next((m for m, each in _MODE_SYNONYMS.items() if re.fullmatch(each, name)), name)

    def show(self, answer: Any) -> str:
        """Format a mode as the planner calls it in the current language, or else as it is."""
        name = _MODE_NAMES.get(str(answer).casefold(), "")
        return str(answer) if tr_label(name) == name else tr_label(name)


def _generate_requirements_params(draw: Draw) -> Numbers:
    data = draw.whole(10, 90) / 10
    return {
        "data_gb": data,
        "data_year_gb": round(data * draw.whole(11, 20) / 10, 1),
        "reads": draw.whole(2000, 45_000),
        "writes": draw.whole(100, 1900),
        "outage_s": draw.pick((10, 60, 1800)),
        "lost_writes": draw.whole(10_000, 9_000_000),
    }


def _plans_for(numbers: Numbers) -> Choice:
    """Run the deployment planner on a question's requirements, with an ample budget."""
    return choose({name: numbers[name] for name in _REQUIREMENTS}, budget=1_000_000)


def _generate_cheapest_mode_params(draw: Draw) -> Numbers:
    """Draw requirements that at least one mode can meet."""
    while not _plans_for(numbers := _generate_requirements_params(draw)).fits:
        pass
    return numbers


def _solve_cheapest_mode(numbers: Numbers) -> Solution:
    plans = _plans_for(numbers)
    best = min((plans[mode] for mode in plans.fits), key=lambda plan: plan["cost"])
    return Solution(
        answer=best.name,
        why=tr(
            "{mode} is the cheapest mode that fits, at {cost:,.0f} a month.",
            mode=best.label,
            cost=best["cost"],
        ),
    )


def _mode_names(numbers: Numbers) -> list[str]:
    plans = _plans_for(numbers).plans
    return sorted({name for each in plans for name in (each.mode, each.name.casefold())})


def _judge_cheapest_mode(numbers: Numbers, answer: str) -> Verdict:
    plans = _plans_for(numbers)
    (plan,) = (each for each in plans.plans if answer in {each.mode, each.name.casefold()})
    if not plan.fits:
        return Verdict(0.0, plan.reason)
    if plan["cost"] > min(plans[mode]["cost"] for mode in plans.fits):
        return Verdict(0.5, tr("That fits, but another mode that fits costs less."))
    return Verdict.right(tr("It fits, for {cost:,.0f} a month.", cost=plan["cost"]))


cheapest_mode_question = Question(
    name="cheapest",
    points=3,
    minutes=5,
    form=_Mode(tr_noop("a mode")),
    numbers=_generate_cheapest_mode_params,
    solve=_solve_cheapest_mode,
    trial=_judge_cheapest_mode,
    names=_mode_names,
    learning=True,
)

# -- 2: writes lost since the last backup ----------------------------------------------------------


def _generate_backup_loss_params(draw: Draw) -> Numbers:
    return {"writes": draw.whole(110, 9900), "reads": draw.whole(10**4, 10**5)}


def _solve_backup_loss(numbers: Numbers) -> Solution:
    writes = numbers["writes"]
    lost = choose(writes=writes, reads=numbers["reads"])["single"]["lost"]
    return Solution(
        answer=lost,
        why=tr("Everything since the last backup is gone with the machine: an hour of writes."),
        mistakes=(
            Mistake(writes * 60, tr("That is a minute of writes.")),
            Mistake((writes + numbers["reads"]) * 3600, tr("A read changes nothing.")),
            Mistake(writes * 0.2, tr("That is what a replica would lack. There is none.")),
        ),
    )


backup_loss_question = Question(
    name="backups",
    points=2,
    minutes=3,
    form=Number("writes", share=0.02, whole=True),
    numbers=_generate_backup_loss_params,
    solve=_solve_backup_loss,
    learning=True,
)

# -- 3: the number of replicas ---------------------------------------------------------------------


def _generate_replica_count_params(draw: Draw) -> Numbers:
    return {
        "server_rate": draw.whole(30_000, 60_000),
        "reads": draw.whole(60_000, 190_000),
        "writes": draw.whole(2000, 9000),
    }


def _solve_replica_count(numbers: Numbers) -> Solution:
    plan = choose(dict(numbers))["replicas"]
    rate, reads, writes = (numbers[name] for name in ("server_rate", "reads", "writes"))
    return Solution(
        answer=plan["replicas"],
        why=tr(
            "57% of {rate:,} are {usable:,.0f} requests a second. Each replica also "
            "takes all {writes:,} writes, and has the rest for reads.",
            rate=rate,
            usable=0.57 * rate,
            writes=writes,
        ),
        mistakes=(
            Mistake(
                -(-reads // (rate - writes)), tr("Plan for 57% of the limit, not for all of it.")
            ),
            Mistake(-(-reads // (0.57 * rate)), tr("Each replica also takes every write.")),
        ),
    )


replica_count_question = Question(
    name="copies",
    points=3,
    minutes=5,
    form=Number("replicas", whole=True, bound="lower"),
    numbers=_generate_replica_count_params,
    solve=_solve_replica_count,
    learning=True,
)

# -- 4: Sentinels that die with the master ---------------------------------------------------------

# The multiple-choice options of `machine_failure_question`.
_OUTCOMES = {
    "promoted": "The other Sentinels promote a replica.",
    "stuck": "There's no failover, because the remaining Sentinels aren't a majority.",
}


def _generate_machine_failure_params(draw: Draw) -> Numbers:
    sentinels = draw.whole(2, 6)
    return {
        "sentinels": sentinels,
        "there": draw.whole(1, sentinels - 1),
        "down_after_ms": draw.whole(1500, 2999),
        "moment": draw.time_of_day(),
        "_seed": draw.whole(1, SEED_MAX),
    }


def events_after_machine_failure(numbers: Numbers, quorum: int) -> set[str]:
    """Return what the other Sentinels log once the master and those beside it have died."""
    with SentinelLab(
        seed=numbers["_seed"],
        replicas=1,
        sentinels=numbers["sentinels"],
        quorum=quorum,
        down_after_ms=numbers["down_after_ms"],
    ) as lab:
        for name in ("redis-1", *(f"sentinel-{place}" for place in range(1, numbers["there"] + 1))):
            lab.kill(name)
        lab.run_for(numbers["down_after_ms"] / 1000 + 4)
        return {event.kind for event in lab.log_events()}


def _solve_machine_failure(numbers: Numbers) -> Solution:
    sentinels, dead = numbers["sentinels"], numbers["there"]
    promoted = "+promoted-slave" in events_after_machine_failure(numbers, quorum=1)
    return Solution(
        answer="promoted" if 2 * dead < sentinels else "stuck",
        also=("promoted" if promoted else "stuck",),  # a split vote delays the promotion
        why=f"{sentinels - dead} of {sentinels} Sentinels are left, and it takes "
        f"{sentinels // 2 + 1} to elect a leader, whatever the quorum is.",
        mistakes=(
            Mistake("promoted", "Count all Sentinels for the majority, the dead ones, too."),
            Mistake("stuck", "More than half of all Sentinels are left, and that is enough."),
        ),
    )


machine_failure_question = Question(
    name="machine",
    points=2,
    minutes=4,
    form=Letter(_OUTCOMES),
    numbers=_generate_machine_failure_params,
    solve=_solve_machine_failure,
)

# -- 5: the smallest server that fits --------------------------------------------------------------


def _generate_smallest_server_params(draw: Draw) -> Numbers:
    return {
        "data_gb": draw.whole(80, 400) / 10,
        "writes": draw.whole(100, 900),
        "value_bytes": draw.whole(200, 2000),
    }


def fits(numbers: Numbers, server_gb: float) -> bool:
    """Return whether the planner accepts servers of this size in `smallest_server_question`."""
    plan = choose(
        data_gb=numbers["data_gb"],
        data_year_gb=numbers["data_gb"],
        writes=numbers["writes"],
        value_bytes=numbers["value_bytes"],
        server_gb=server_gb,
        lost_writes=10**9,
        budget=1_000_000,
    )["sentinel"]
    return plan.fits


def _solve_smallest_server(numbers: Numbers) -> Solution:
    size = next(size for size in range(1, 513) if fits(numbers, size))
    return Solution(
        answer=size,
        why=tr(
            "Every server holds all the data, plus key overhead, room for a save, and "
            "a reserve of a quarter: {size} GB.",
            size=size,
        ),
    )


def _judge_smallest_server(numbers: Numbers, answer: float) -> Verdict:
    if not 1 <= answer <= 10_000:
        return Verdict(0.0, "The answer is asked for in GB.")
    if not fits(numbers, answer):
        return Verdict(0.0, "That is too little: keys, saves, and the system need memory, too.")
    if answer > 4 and fits(numbers, answer * 0.85):
        return Verdict(0.5, "That fits, but a smaller one does, too.")
    return Verdict.right("It fits, and a much smaller one does not.")


smallest_server_question = Question(
    name="smallest",
    points=3,
    minutes=6,
    form=Number("GB", bound="lower"),
    numbers=_generate_smallest_server_params,
    solve=_solve_smallest_server,
    trial=_judge_smallest_server,
    learning=True,
)

# -- 6: limit lost writes with min-replicas-max-lag ------------------------------------------------


def _generate_max_lag_params(draw: Draw) -> Numbers:
    writes = draw.whole(110, 2900)
    return {"writes": writes, "lost_writes": writes * draw.whole(4, 11) + draw.whole(5, writes - 5)}


def _solve_max_lag(numbers: Numbers) -> Solution:
    writes, lost = numbers["writes"], numbers["lost_writes"]
    plan = choose(writes=writes, lost_writes=lost, budget=1_000_000)["sentinel"]
    return Solution(
        answer=plan["max_lag_s"],
        why=tr(
            "{lost:,} writes are {seconds:.1f} s. A master that is cut off accepts "
            "writes for the allowed lag and up to two more seconds.",
            lost=lost,
            seconds=lost / writes,
        ),
        mistakes=(
            Mistake(lost // writes, tr("The master notices up to two seconds later.")),
            Mistake(10, tr("That is the default, and it would lose too many writes.")),
        ),
    )


max_lag_question = Question(
    name="limit",
    points=2,
    minutes=4,
    form=Number("s", whole=True, bound="upper"),
    numbers=_generate_max_lag_params,
    solve=_solve_max_lag,
    learning=True,
)
