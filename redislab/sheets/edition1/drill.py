"""The practical task of exercise sheet 3 (Sentinel): a manual failover against the clock.

The student inspects the servers (`look`), promotes a replica and points the client at it, using the
buttons, menus or prompt of `ManualFailoverView`. The recorded steps are submitted as text:

    6.2  look
    9.0  promote redis-6380
    9.8  point redis-6380

The times are seconds since the master died. The grader replays the steps at the same times in a lab
with the same seed and checks the outcome, so handwritten steps count too.
"""

import re
from collections.abc import Callable

import redis

from redislab.experiments.manual_failover import OperatorStep
from redislab.i18n import ENGLISH, current_language, join_sentences, tr, tr_noop
from redislab.i18n.typed_text import half_width
from redislab.labs.core.refusals import reason_of
from redislab.labs.replication.lab import ReplicationLab
from redislab.sheets.parsing.forms import Text
from redislab.sheets.questions import Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.programs import as_port
from redislab.views.lessons.manual_failover import (
    STEP_ACTIONS,
    ManualFailoverView,
    ManualFailoverWatch,
)

MIN_STEP_SECONDS = 0.4
"""The minimum duration of a step, because nobody presses buttons faster."""

_STEPS_MAX = 40


class Drill(ManualFailoverView):
    """A manual failover view that records the student's steps as an answer."""

    @property
    def _actions(self) -> tuple[str, ...]:
        """Only the steps that the grader can replay."""
        return (*STEP_ACTIONS, "restart")

    @property
    def record(self) -> str:
        """The steps of the first run, as text to submit."""
        incident = next(iter(self.watch.incidents), None)
        if incident is None or incident.fault is None:
            return tr("Nothing has happened yet: press 'let the master die'.")
        return "".join(_format_step(step, incident.fault) for step in incident.steps)


def _format_step(step: OperatorStep, fault: float) -> str:
    words = " ".join(filter(None, (step.what, step.node, step.detail)))
    return f"{step.time - fault:5.1f}  {words}\n"


def _generate_drill_params(draw: Draw) -> Numbers:
    return {
        "allowed": draw.whole(25_000, 45_000) / 1000,
        "rate": draw.whole(20, 40),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _make_watch(numbers: Numbers) -> ManualFailoverWatch:
    """Create the drill's replication lab and the controller of its manual failover."""
    lab = ReplicationLab(replicas=2, seed=numbers["_seed"], config={"appendonly": "yes"})
    watch = ManualFailoverWatch(lab, rate=numbers["rate"])
    watch.shows_holdings = False  # finding the replica that is behind is part of the task
    return watch


def _make_view(numbers: Numbers) -> Drill:
    return Drill(_make_watch(numbers))


def offsets_of(watch: ManualFailoverWatch) -> dict[str, int]:
    """Return the replication offset of each running server, from INFO replication."""
    return {
        each.name: int(each.info.get("slave_repl_offset", 0))
        for each in watch.lab.snapshot().nodes
        if each.up
    }


def _solve_drill(numbers: Numbers) -> Solution:
    watch = _make_watch(numbers)
    with watch.lab:
        watch.begin()
        offsets = offsets_of(watch)
    other, best = sorted(offsets, key=offsets.__getitem__)
    return Solution(
        answer=f"5 look\n9 promote {best}\n10 point {best}\n12 follow {other} {best}\n",
        why=f"{best} has the greater offset. The client gets its address before anything else is "
        "repaired, because the clock runs for it.",
    )


def _judge_drill(numbers: Numbers, answer: str) -> Verdict:
    return replay(_make_watch(numbers), numbers["allowed"], answer, wrong_replica=0.5)


def replay(
    watch: ManualFailoverWatch, allowed: float, answer: str, *, wrong_replica: float
) -> Verdict:
    """Kill the master, replay a student's steps, and close the lab.

    Args:
        watch: The watch of a new lab.
        allowed: The longest acceptable downtime, in seconds.
        answer: The steps, one per line.
        wrong_replica: The share of the points if a replica with less data is promoted.
    """
    steps, skipped = read_steps(answer)
    verdict = _replay_steps(watch, allowed, steps, wrong_replica)
    if skipped and verdict.share < 1:
        remark = tr("The line {line!r} is not a step.", line=skipped[0][:40])
        return Verdict(verdict.share, join_sentences([verdict.words, remark]), is_understood=False)
    return verdict


def read_steps(answer: str) -> tuple[list[tuple[str, ...]], list[str]]:
    """Return the steps as (time, action, *servers), and the lines that are not one whole step."""
    steps, skipped = [], []
    for line in re.sub(r"#.*", "", half_width(answer).casefold()).replace("\t", " ").split("\n"):
        found = re.match(r"\s*([\d.,]+)\s*[s秒]?[ :]+(\w+) *(\S*) *(\S*)", line)
        if found:
            at, action, *names = found.groups()
            servers = (f"redis-{as_port(n)}" if as_port(n) else n for n in names if n)
            steps.append((at, action, *servers))
        if line[found.end() if found else 0 :].strip():
            skipped.append(line.strip())
    return steps, skipped


def _replay_steps(
    watch: ManualFailoverWatch, allowed: float, steps: list[tuple[str, ...]], wrong_replica: float
) -> Verdict:
    with watch.lab:
        if not 0 < len(steps) <= _STEPS_MAX:
            words = tr(
                "Expected 1 to {steps_max} steps, one per line: 9.0 promote redis-6380",
                steps_max=_STEPS_MAX,
            )
            return Verdict(0.0, words, is_understood=False)
        fault = watch.begin().fault or 0.0
        offsets = offsets_of(watch)
        actions: dict[str, Callable[..., object]] = {
            "look": watch.look,
            "promote": watch.promote,
            "point": watch.point,
            "follow": watch.follow,
            "restart": watch.restart,
        }
        for at, action, *names in steps:
            try:
                due = fault + float(at.replace(",", "."))
                watch.think(min(120.0, max(MIN_STEP_SECONDS, due - watch.lab.now)))
                actions[action](*names)
            except KeyError:
                words = tr(
                    "Unknown step or server: {action} {names}", action=action, names=" ".join(names)
                ).rstrip()
                return Verdict(0.0, words, is_understood=False)
            except (RuntimeError, TypeError, ValueError, redis.RedisError) as refusal:
                # An exception's message is always in English, unlike its reason.
                reason = refusal if current_language() == ENGLISH else reason_of(refusal) or refusal
                words = tr(
                    "{action} {names} did not work: {reason}",
                    action=action,
                    names=" ".join(names),
                    reason=reason,
                )
                is_malformed = isinstance(refusal, TypeError | ValueError)
                return Verdict(0.0, words, is_understood=not is_malformed)
        watch.think(1.5)
        try:
            run = watch.finish()
        except redis.RedisError:
            return Verdict(
                0.0, tr("In the end, the client still has the address of the dead server.")
            )
        masters = {each.name: each.master for each in watch.lab.snapshot().followers}
    if run.heir == run.master or run.acknowledged == 0:
        return Verdict(0.0, tr("In the end, the client could not write."))
    summary = tr(
        "Clients could not write for {downtime:.1f} s, and {lost} writes were lost.",
        downtime=run.downtime,
        lost=len(run.lost),
    )
    if offsets.get(run.heir, 0) < max(offsets.values()):
        return Verdict(
            wrong_replica, join_sentences([summary, tr("Another replica had more of the data.")])
        )
    if run.downtime > allowed:
        return Verdict(0.5, join_sentences([summary, tr("That took too long.")]))
    if any(masters.get(name) != run.heir for name in offsets if name != run.heir):
        return Verdict(
            0.75, join_sentences([summary, tr("Not every replica follows the new master.")])
        )
    return Verdict.right(summary)


failover_drill_question = Question(
    name="drill",
    points=4,
    minutes=8,
    form=Text(tr_noop("the steps")),
    numbers=_generate_drill_params,
    solve=_solve_drill,
    trial=_judge_drill,
    stage=_make_view,
    learning=True,
)
