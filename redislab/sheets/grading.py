"""Grade notebooks: what each answer is worth, and why.

Every student is judged by their own numbers, which come from the course's key and not from what the
notebook says. So a sheet that somebody else solved is worth what its answers happen to be worth.

The answers come out of a process of their own (`sandbox.py`), and are judged in this one, which the
notebook cannot reach.
"""

from __future__ import annotations

import signal
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ProcessPoolExecutor, as_completed
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from multiprocessing import get_context
from pathlib import Path
from typing import Any

from redislab.sheets.matching import ID_IN_PATH_MIN, sort_out
from redislab.sheets.questions import Verdict
from redislab.sheets.records import Grade, Mark, Pile, Task
from redislab.sheets.sandbox import Limits, Ran, running
from redislab.sheets.sheet import Sheet
from redislab.sheets.wires import worded

__all__ = ["ID_IN_PATH_MIN", "Grade", "Mark", "Pile", "Task", "grade", "graded", "sort_out"]

JUDGE_SECONDS = 60.0
"""How long the judging of one answer may take."""


def grade(
    tasks: Sequence[Task], *, jobs: int, limits: Limits, private: Sequence[Path]
) -> Iterator[Grade]:
    """Grade notebooks, several at a time, and return each grade when it is there."""
    if jobs == 1 or len(tasks) == 1:
        yield from (graded(task, limits, private) for task in tasks)
        return
    left = list(tasks)
    while left:
        # A process that dies takes its pool with it. Then the rest goes on, one by one.
        several = len(left) == len(tasks)
        with ProcessPoolExecutor(jobs if several else 1, mp_context=get_context("spawn")) as pool:
            batch = left if several else left[:1]
            running: dict[Future[Grade], Task] = {
                pool.submit(graded, task, limits, private): task for task in batch
            }
            for future in as_completed(running):
                task = running[future]
                try:
                    yield future.result()
                except BrokenProcessPool:
                    if several:
                        continue
                    yield _without(task, "the grader itself died of it: look at it by hand")
                left.remove(task)


def _without(task: Task, note: str) -> Grade:
    sheet = Sheet(task.work.sheet, edition=task.work.edition)
    marks = tuple(Mark(each.name, 0, each.points) for each in sheet.questions.values())
    possible = sum(mark.possible for mark in marks)
    notes = (*task.notes, note)
    return Grade(task.student, sheet.entry.name, possible, marks, str(task.work.path), notes)


def graded(task: Task, limits: Limits, private: Sequence[Path] = ()) -> Grade:
    """Run one notebook, and judge its answers."""
    work = task.work
    sheet = Sheet(work.sheet, student=task.student.id, seed=task.seed, edition=work.edition)
    with running(work.cells, list(sheet.questions), limits, private) as ran:
        marks = tuple(_mark(sheet, name, ran) for name in sheet.questions)
        problems = [
            f"cell {number + 1}: {text}"
            for number, text in sorted(ran.problems.items())
            if "NotImplementedError" not in text and "sheet.check(" not in work.cells[number]
        ]
    return Grade(
        student=task.student,
        sheet=sheet.entry.name,
        possible=sum(mark.possible for mark in marks),
        marks=marks,
        file=str(work.path),
        notes=(*task.notes, *problems[:8]),
    )


def _mark(sheet: Sheet, name: str, ran: Ran) -> Mark:
    question, answer = sheet.question(name), ran.answers.get(name)
    if name not in ran.answers:
        verdict = Verdict(0.0, f"There is no {name} in the notebook.")
    else:
        try:
            with _at_most(JUDGE_SECONDS):
                verdict = sheet.judge(name, answer)
        # A lab that an answer has brought down must not take the other answers with it.
        except Exception as failure:
            verdict = Verdict(0.0, f"The lab could not run this answer: {worded(failure)}")
    solved = sheet.solved(name)
    return Mark(
        question=name,
        points=round(verdict.share * question.points, 2),
        possible=question.points,
        answer=_shown(question.form.show, answer),
        words=verdict.words,
        right=question.form.show(solved.answer),
        why=solved.why,
    )


def _shown(show: Any, answer: Any) -> str:
    """An answer in words, also one of the wrong form."""
    if answer is None:
        return ""
    try:
        return str(show(answer))[:2000]
    except (TypeError, ValueError):
        return str(answer)[:2000]


@contextmanager
def _at_most(seconds: float) -> Iterator[None]:
    """Raise TimeoutError in here after some seconds, where the system can ring."""
    if not hasattr(signal, "setitimer"):
        yield
        return

    def ring(*_: Any) -> None:
        raise TimeoutError(f"it took more than {seconds:g} seconds")

    before = signal.signal(signal.SIGALRM, ring)
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)
