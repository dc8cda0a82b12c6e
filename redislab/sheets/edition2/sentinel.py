"""Questions of exercise sheet 3 (Sentinel failover), second edition."""

from dataclasses import replace
from typing import Any

from redislab.i18n import tr
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.sentinel.lab import SentinelLab
from redislab.sheets.edition1 import sentinel as first
from redislab.sheets.edition2 import scoring
from redislab.sheets.edition2.drill import failover_drill_question  # noqa: F401
from redislab.sheets.edition2.scoring import Requirement
from redislab.sheets.questions import Numbers, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.configs import directives
from redislab.sheets.trials.programs import survivor_trial
from redislab.worlds.base import OBSERVER, NodeSpec

# -- 2 and 3: predict a partition ------------------------------------------------------------------


def _solve_partition_outcome(numbers: Numbers) -> Solution:
    return replace(first.partition_outcome_question.solve(numbers), also=())


partition_outcome_question = replace(
    first.partition_outcome_question, solve=_solve_partition_outcome
)


def _generate_acknowledged_writes_params(draw: Draw) -> Numbers:
    return {**first.acknowledged_writes_question.numbers(draw), "rate": draw.spread(5, 5)}


def _solve_acknowledged_writes(numbers: Numbers) -> Solution:
    run = first.acknowledged_writes_question.solve(numbers)
    return replace(run, answer=(numbers["lag"] + 1) * numbers["rate"], seen=run.answer, also=())


acknowledged_writes_question = replace(
    first.acknowledged_writes_question,
    numbers=_generate_acknowledged_writes_params,
    solve=_solve_acknowledged_writes,
)

# -- 4: choose down-after-milliseconds -------------------------------------------------------------

_FAILOVER_SECONDS = 3  # the text's bound for the vote and the promotion
_QUIET_SECONDS = 30  # between the stall and the death


def _generate_down_after_params(draw: Draw) -> Numbers:
    stall_ms = draw.whole(2000, 32_000)
    return {
        "pause": stall_ms / 1000,
        "allowed": (stall_ms + draw.whole(5000, 7000)) / 1000,
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_down_after(numbers: Numbers) -> Solution:
    low, high = numbers["pause"], numbers["allowed"] - _FAILOVER_SECONDS
    return Solution(
        answer=round(500 * (low + high)),
        why=tr(
            "The timeout must be longer than the stall, {low:g} s. It must also leave "
            "{failover_seconds} s for the failover, so it can be at most {high:.3f} s.",
            low=low,
            failover_seconds=_FAILOVER_SECONDS,
            high=high,
        ),
    )


def _judge_down_after(numbers: Numbers, answer: float) -> Verdict:
    stall, allowed = numbers["pause"], numbers["allowed"]
    if answer < 100:
        return Verdict(0.0, tr("The directive takes milliseconds, not seconds."))
    too_late = Verdict(
        0.0,
        tr("After the master died, writes failed for more than {allowed:g} s.", allowed=allowed),
    )
    if answer > 1000 * allowed:
        return too_late
    with SentinelLab(seed=numbers["_seed"], down_after_ms=round(answer), replicas=1) as lab:
        lab.pause("redis-1")
        lab.run_for(stall)
        lab.resume("redis-1")
        lab.run_for(_QUIET_SECONDS)
        if any(event.kind == "+switch-master" for event in lab.log_events()):
            return Verdict(
                0.0,
                tr("The Sentinels replaced a master that stalled for {stall:g} s.", stall=stall),
            )
        writer = lab.writer(rate=10)
        lab.run_for(0.5)
        killed = lab.now
        lab.kill("redis-1")
        lab.run_for(allowed)
        writer.stop()
        waits = [write.ended - killed for write in writer.acknowledged if write.ended]
        waits = [each for each in waits if each > 0.1]  # not the reply that was in flight
    if waits:
        return Verdict.right(
            tr("Writes succeeded again {seconds:.1f} s after the death.", seconds=waits[0])
        )
    # A split vote takes longer than the text promises, and no setting could have prevented it.
    if 1000 * stall < answer <= 1000 * (allowed - _FAILOVER_SECONDS):
        return Verdict.right(tr("That is longer than the stall, and leaves time for a failover."))
    return too_late


down_after_question = replace(
    first.down_after_question,
    numbers=_generate_down_after_params,
    solve=_solve_down_after,
    trial=_judge_down_after,
)

# -- 5: survive a failover -------------------------------------------------------------------------

failover_client_question = replace(first.failover_client_question, trial=survivor_trial)

# -- 6: write sentinel.conf ------------------------------------------------------------------------


def _judge_sentinel_conf(numbers: Numbers, answer: str) -> Verdict:
    service, password = numbers["service"], numbers["password"]
    timeout_ms = round(numbers["patience"] * 1000)
    config = {"requirepass": password}
    with ReplicationLab(seed=numbers["_seed"], replicas=1, config=config) as lab:
        lab.backend.start(NodeSpec("watcher", directives(answer), program="sentinel"))
        lab.run_for(2.0)
        client: Any = lab.backend.client("watcher", OBSERVER, decode_responses=True)
        masters = client.sentinel_masters()
    masters = {name: each for name, each in masters.items() if each["port"] == 6379}
    if not masters:
        return Verdict(0.0, tr("Sentinel does not monitor the master at 127.0.0.1, port 6379."))
    master = masters.get(service) or next(iter(masters.values()))
    timeout, quorum = master["down-after-milliseconds"], master["quorum"]
    requirements = [
        Requirement(
            service in masters and quorum == 2,
            tr(
                "Sentinel monitors {name} with a quorum of {quorum}; it must be {service} "
                "with a quorum of 2.",
                name=master["name"],
                quorum=quorum,
                service=service,
            ),
            is_personal=True,
        ),
        Requirement(
            master["num-slaves"] == 1,
            tr("Sentinel cannot log in to the master, so it finds no replica to promote."),
            is_personal=True,
        ),
        Requirement(
            timeout == timeout_ms,
            tr(
                "The master counts as down after {timeout} ms; it must be {timeout_ms} ms.",
                timeout=timeout,
                timeout_ms=timeout_ms,
            ),
            is_personal=True,
        ),
    ]
    return scoring.score(
        requirements, tr("Sentinel logged in to the master and found its replica.")
    )


sentinel_conf_question = replace(
    first.sentinel_conf_question, trial=scoring.tolerate_bad_line("Sentinel", _judge_sentinel_conf)
)
