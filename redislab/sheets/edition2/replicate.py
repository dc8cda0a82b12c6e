"""Questions of exercise sheet 2 (replication and persistence), second edition."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from redislab.experiments.replica_outage import outage
from redislab.i18n import tr, tr_noop
from redislab.labs.replication.lab import ReplicationLab
from redislab.sheets.edition1 import replicate as first
from redislab.sheets.parsing.forms import Choice
from redislab.sheets.questions import Numbers, Solution, Verdict
from redislab.sheets.seeds import Draw
from redislab.sheets.trials.programs import failure_of
from redislab.wire.resp import request
from redislab.worlds.base import OBSERVER

# -- 1: predict an outage --------------------------------------------------------------------------

# The multiple-choice options of `resync_kind_question`.
_OUTCOMES = {
    "not noticed": tr_noop(
        "The delayed writes on the same connection, because neither server timed out."
    ),
    "partial": tr_noop(
        "A partial resync: the replica reconnects and gets only the bytes it missed."
    ),
    "full": tr_noop("A full resync: the replica reconnects and gets a copy of the whole dataset."),
}
resync_kind_question = replace(first.resync_kind_question, form=Choice(_OUTCOMES))

# -- 2: size the backlog ---------------------------------------------------------------------------


def _generate_backlog_size_params(draw: Draw) -> Numbers:
    return {**first.backlog_size_question.numbers(draw), "rate": draw.spread(12_000, 6)}


def _judge_backlog_size(numbers: Numbers, answer: float) -> Verdict:
    seconds, rate = numbers["seconds"], numbers["rate"]
    written = seconds * rate
    if answer < 16 * 1024:
        return Verdict(0.0, tr("A backlog has at least 16 kB. Give the answer in bytes."))
    if answer > 3 * written:
        words = tr(
            "That is {factor:.2f} times the bytes written during the outage, far more than needed.",
            factor=answer / written,
        )
        return Verdict(0.0, words)
    if answer > 2 * written + 1:
        words = tr(
            "That is {factor:.2f} times the bytes written during the outage. It works, but twice"
            " is the limit.",
            factor=answer / written,
        )
        return Verdict(0.5, words)
    config = {"repl-timeout": 5, "repl-ping-replica-period": 1, "repl-backlog-size": round(answer)}
    with ReplicationLab(replicas=1, seed=numbers["_seed"], config=config) as lab:
        found = outage(lab, seconds, rate, value_bytes=rate // 10, keys=10)
    if found.verdict == "partial":
        return Verdict.right(
            tr("The replica got a partial resync of {sent:,} bytes.", sent=found.sent)
        )
    return Verdict(
        0.0,
        tr("The replica missed {missed:,} bytes, and needed a full resync.", missed=found.missed),
    )


backlog_size_question = replace(
    first.backlog_size_question, numbers=_generate_backlog_size_params, trial=_judge_backlog_size
)

# -- 5: truncate the append-only file --------------------------------------------------------------


def _last_invoice(numbers: Numbers) -> tuple[bytes, bytes, bytes]:
    """Return the SET command that stored the last invoice."""
    last = numbers["invoices"] - 1
    return b"SET", b"invoice:%d" % (numbers["first"] + last), b"%d" % (100 + last)


def _solve_aof_truncation(numbers: Numbers) -> Solution:
    """Add what the printed sheet shows instead of the file."""
    solved = first.aof_truncation_question.solve(numbers)
    words = _last_invoice(numbers)
    begins = solved.answer - len(request(words))
    return replace(
        solved, shown={**solved.shown, "begins": begins, "last": b" ".join(words).decode()}
    )


def _judge_aof_truncation(numbers: Numbers, answer: float) -> Verdict:
    assert first.aof_truncation_question.trial is not None, (
        "it starts a server with the truncated file"
    )
    verdict = first.aof_truncation_question.trial(numbers, answer)
    if 0 < verdict.share < 1 and answer < _solve_aof_truncation(numbers).shown["begins"]:
        return Verdict(0.0, verdict.words)  # more than the last invoice is missing
    return verdict


aof_truncation_question = replace(
    first.aof_truncation_question, solve=_solve_aof_truncation, trial=_judge_aof_truncation
)

# -- 6: read your own writes -----------------------------------------------------------------------


def _judge_read_your_writes(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    items = [b"item-%d" % (numbers["first"] + place) for place in range(numbers["items"] + 1)]
    slowest = 0.0
    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.nodes.values()
        observer: Any = lab.client(master, at=OBSERVER)
        observer.rpush("basket", items[0])  # so a list that the function keeps itself is wrong
        lab.delay(master, replica, numbers["way"] / 1000)
        lab.run_for(2.0)
        clients = lab.client(master), lab.client(replica)
        for count, item in enumerate(items[1:], 2):
            pages: list[object] = []
            began = lab.now
            if failure := failure_of(program, *clients, item, pages.append, lab=lab):
                return Verdict(0.0, failure)
            slowest = max(slowest, lab.now - began)
            if not pages:
                return Verdict(0.0, tr("Your function did not call show()."))
            if observer.lrange("basket", 0, -1) != items[:count]:
                return Verdict(0.0, tr('Add each item once to the end of the list "basket".'))
            if _as_items(pages[-1]) != items[:count]:
                shown = f"{pages[-1]!r:.80}"
                return Verdict(
                    0.0,
                    tr(
                        "The basket had {count} items, but the page showed {shown}.",
                        count=count,
                        shown=shown,
                    ),
                )
    if slowest > 1.01:  # a sleep of one second, and the requests around it
        return Verdict(
            0.5,
            tr("The page was complete, but the customer waited {slowest:.1f} s.", slowest=slowest),
        )
    return Verdict.right(tr("Every page showed the whole basket."))


def _as_items(page: object) -> list[object]:
    """Normalize a student's return value to a list, with strings encoded as bytes."""
    items = page if isinstance(page, list | tuple) else []
    return [each.encode() if isinstance(each, str) else each for each in items]


read_your_writes_question = replace(first.read_your_writes_question, trial=_judge_read_your_writes)
