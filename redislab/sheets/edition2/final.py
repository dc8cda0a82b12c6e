"""Questions of the final exercise sheet (retries and durability), second edition."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.i18n import join_sentences, tr, tr_noop
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.single import SingleLab
from redislab.sheets.edition1 import final as first
from redislab.sheets.edition1.final import members_of
from redislab.sheets.edition2 import scoring
from redislab.sheets.edition2.scoring import Requirement
from redislab.sheets.edition2.sentinel import partition_outcome_question  # noqa: F401
from redislab.sheets.questions import Numbers, Solution, Verdict
from redislab.sheets.seeds import Draw
from redislab.sheets.trials.configs import directives
from redislab.sheets.trials.programs import failure_of
from redislab.worlds.base import CLIENT, OBSERVER

# -- 5: retry without paying twice -----------------------------------------------------------------

# The client-to-server latency that keeps messages in flight, so they can be dropped.
_DELAY_SECONDS = 0.05


def _judge_idempotent_retry(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    expected = [str(numbers["first"] + place) for place in range(numbers["count"])]
    with ReplicationLab(replicas=0, seed=numbers["_seed"]) as lab:
        (server,) = lab.nodes.values()
        _lose_messages(lab, reply_to=expected[numbers["_silent"] - 1], request_after=expected[-2])
        client = lab.client(server, socket_timeout=0.3, retry=Retry(NoBackoff(), 0))
        failure = failure_of(program, client, expected, lab=lab)
        lab.run_for(2 * _DELAY_SECONDS)
        recorded = members_of(lab.client(server, at=OBSERVER, decode_responses=True), "paid")
    found = set(recorded) & set(expected)
    if len(recorded) > len(set(recorded)):
        return Verdict(0.0, tr("A payment was recorded twice."))
    outcome = tr(
        "{found} of {expected} payments were recorded.", found=len(found), expected=len(expected)
    )
    if len(found) < len(expected) or failure:
        survived = not failure and any(number in found for number in expected[numbers["_silent"] :])
        return Verdict(0.5 if survived else 0.0, join_sentences([outcome, failure]))
    if len(recorded) > len(expected):
        return Verdict(0.5, tr('All payments were recorded, but "paid" has other entries too.'))
    return Verdict.right(tr("Every payment was recorded exactly once."))


def _lose_messages(lab: ReplicationLab, *, reply_to: str, request_after: str) -> None:
    """Break the client's connection twice, when these payments have been recorded.

    Watching the server's data hits the right moment however the function sends its commands.
    """
    server = lab.master
    observer = lab.client(server, at=OBSERVER, decode_responses=True)
    lab.delay(CLIENT, server, _DELAY_SECONDS)
    # Dropping at once loses the reply. Dropping one delay later loses the next request.
    pending = [(reply_to, 0.0), (request_after, 1.2 * _DELAY_SECONDS)]
    deadline = lab.now + 60

    def schedule_drops_for_recorded_payments() -> None:
        recorded = members_of(observer, "paid")
        for number, seconds in [each for each in pending if each[0] in recorded]:
            pending.remove((number, seconds))
            lab.after(seconds, lab.drop, CLIENT, server)
        if pending and lab.now < deadline:
            lab.after(0.4 * _DELAY_SECONDS, schedule_drops_for_recorded_payments)

    lab.after(0, schedule_drops_for_recorded_payments)


idempotent_retry_question = replace(first.idempotent_retry_question, trial=_judge_idempotent_retry)

# -- 6: write redis.conf ---------------------------------------------------------------------------

_CRASH_LOSS = tr_noop("After a crash of the process, {lost} of {written} orders were lost.")
_POWER_LOSS = tr_noop("After a power failure, {lost} of {written} orders were lost.")


def _generate_durable_config_params(draw: Draw) -> Numbers:
    return {**first.durable_config_question.numbers(draw), "megabytes": draw.whole(100, 900)}


def _solve_durable_config(numbers: Numbers) -> Solution:
    solved = first.durable_config_question.solve(numbers)
    return replace(solved, answer=f"{solved.answer}maxmemory {numbers['megabytes']}mb\n")


def _judge_durable_config(numbers: Numbers, answer: str) -> Verdict:
    config = directives(answer)
    unlimited = scoring.without_auth(config) | {"maxmemory": "0"}
    requirements = [
        scoring.password_requirement(config, numbers["password"]),
        _limit_requirement(scoring.settings_of(config), numbers["megabytes"]),
        _durability_requirement(unlimited, _CRASH_LOSS, SingleLab.kill),
        # With the log turned on, so that this requirement does not depend on the previous one.
        _durability_requirement(unlimited | {"appendonly": "yes"}, _POWER_LOSS, _cut_power),
    ]
    return scoring.score(
        requirements, tr("Every acknowledged order survived both kinds of failure.")
    )


def _limit_requirement(settings: dict[str, str], megabytes: int) -> Requirement:
    """Test that `maxmemory` is as required, and that no `allkeys` policy evicts orders."""
    policy = settings["maxmemory-policy"]
    if policy.startswith("allkeys"):
        return Requirement(
            False, tr("When memory is full, {policy} evicts acknowledged orders.", policy=policy)
        )
    return scoring.memory_requirement(settings, megabytes, "MB")


def _cut_power(lab: SingleLab) -> None:
    lab.power_off(unsynced_fraction=0.0)


def _durability_requirement(
    config: dict[str, Any], message: str, fail: Callable[[SingleLab], Any]
) -> Requirement:
    """Store orders and fail three times, so that not every failure follows a periodic fsync."""
    written = 0
    with SingleLab(config=config) as lab:
        client: Any = lab.client()
        for orders in (27, 11, 8):
            for _ in range(orders):
                client.set(f"order:{written}", "paid")
                written += 1
                lab.run_for(0.05)
            fail(lab)
            lab.restart()
            lab.run_for(0.5)
            if lost := written - client.dbsize():
                return Requirement(False, tr(message, lost=lost, written=written))
    return Requirement(True, "")


durable_config_question = replace(
    first.durable_config_question,
    numbers=_generate_durable_config_params,
    solve=_solve_durable_config,
    trial=scoring.tolerate_bad_line("Redis", _judge_durable_config),
)
