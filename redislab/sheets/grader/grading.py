"""Run submitted exercise sheets (notebooks) and score their answers.

Each student's questions have different numbers. The grader derives them from the course's secret
key (`course_key.py`) and does not read them from the notebook. So a copied sheet earns points only
where its answers happen to match.

A separate process (`sandbox.py`) produces the answers and `answers.py` picks the one that counts.
It is judged in this process, which the notebook cannot reach.

Lost points are final only if the question is blank, or if its answer was understood. Anything else
gets a note that is a doubt. Points that may not be earned hold the grade too.

Feedback is in the language of the student's sheet, and what the instructor reads is in English.
"""

import gc
import re
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor, as_completed
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from multiprocessing import get_context
from typing import Any

from redislab.i18n import ENGLISH, join_list, join_sentences, tr, use_language
from redislab.sheets.bridge.messages import GraderError, as_sentence, describe_error
from redislab.sheets.catalog import find_sheet
from redislab.sheets.grader.marks import NOT_GRADED, Grade, Mark, Note
from redislab.sheets.grader.own_marks import mark_own
from redislab.sheets.handout import notebooks
from redislab.sheets.own.written import without_tests
from redislab.sheets.parsing.forms import Number, Program, Text
from redislab.sheets.parsing.readings import other_readings
from redislab.sheets.questions import Question, Verdict
from redislab.sheets.runner.answer_lines import repair, stray_line
from redislab.sheets.runner.answers import (
    ChosenAnswer,
    choose_answer,
    is_answer,
    is_attempt,
    render_answer,
)
from redislab.sheets.runner.sandbox import Function, Limits, Sandbox, UnsupportedValue, running
from redislab.sheets.sheet import Sheet, sheet_for
from redislab.sheets.submissions.records import Task
from redislab.sheets.submissions.submission import Submission
from redislab.sheets.translation import fingerprint

JUDGE_SECONDS = 60.0
"""The CPU time that the lab may use to judge one answer."""

_MAX_PROBLEM_NOTES = 8
_UNSTEADY = Note("two runs of the notebook had different results.", is_doubt=True)


def grade(tasks: Sequence[Task], *, jobs: int, limits: Limits) -> Iterator[Grade]:
    """Grade notebooks, several at a time, and yield each grade when it is ready."""
    if jobs == 1 or len(tasks) <= 1:
        for task in tasks:
            yield grade_task(task, limits)
        return
    left = list(tasks)
    while left:
        unfinished: list[Task] = []
        yield from _in_pool(left, jobs, limits, unfinished)
        # A process that dies takes its pool with it. The cause is among the tasks that were
        # running, so each of those gets a pool of its own.
        suspects, left = unfinished[:jobs], unfinished[jobs:]
        for task in suspects:
            died: list[Task] = []
            yield from _in_pool([task], 1, limits, died)
            if died:
                yield _for_both_readers(task, partial(_died, task))


def _in_pool(
    tasks: Sequence[Task], jobs: int, limits: Limits, unfinished: list[Task]
) -> Iterator[Grade]:
    """Yield grades; if the pool breaks, append the remaining tasks to `unfinished` in order."""
    # Labs create many objects that stay, which the collector would visit again and again.
    pool = ProcessPoolExecutor(jobs, get_context("spawn"), gc.set_threshold, (20_000,))
    done = set()
    try:
        with _ctrl_c(waits=True):  # the workers start here, and inherit it
            futures = {pool.submit(_in_worker, task, limits): n for n, task in enumerate(tasks)}
        for future in as_completed(futures):
            if not isinstance(future.exception(), BrokenProcessPool):
                done.add(futures[future])
                yield future.result()
    except BrokenProcessPool:
        pass  # it broke while tasks were still being submitted
    finally:
        pool.shutdown(cancel_futures=True)
    unfinished += [task for n, task in enumerate(tasks) if n not in done]


def _in_worker(task: Task, limits: Limits) -> Grade:
    with _ctrl_c(waits=False):  # anywhere else, a worker would print a traceback
        return grade_task(task, limits)


@contextmanager
def _ctrl_c(*, waits: bool) -> Iterator[None]:
    mask = getattr(signal, "pthread_sigmask", None)  # Windows has none
    try:
        if mask:
            mask(signal.SIG_BLOCK if waits else signal.SIG_UNBLOCK, [signal.SIGINT])
        yield
    finally:
        if mask:
            mask(signal.SIG_UNBLOCK if waits else signal.SIG_BLOCK, [signal.SIGINT])


def _died(task: Task, sheet: Sheet, _handed_out: Sheet) -> Grade:
    return _ungraded(task, sheet, tr("nothing was graded, because the grader's process died."))


def _ungraded(task: Task, sheet: Sheet, reason: str) -> Grade:
    """Return a zero grade, marked for review, for a notebook that could not be graded."""
    words = tr(NOT_GRADED)
    points = sheet.entry.points(sheet.edition)
    marks = [Mark(name, 0, most, words=words, is_pending=True) for name, most in points.items()]
    ungraded = _make_grade(task, sheet, marks, [Note(reason, is_doubt=True)])
    return replace(ungraded, is_repeatable=False)


def _make_grade(task: Task, sheet: Sheet, marks: Sequence[Mark], notes: Sequence[Note]) -> Grade:
    return Grade(
        student=task.student,
        sheet=sheet.entry.name,
        possible=sum(mark.possible for mark in marks),
        marks=tuple(marks),
        file=task.name,
        notes=(*(Note(tr(x)) for x in task.notes), *(_numbered(sheet, x) for x in notes)),
        edition=sheet.edition,
    )


def grade_task(task: Task, limits: Limits) -> Grade:
    """Run one notebook, and judge its answers. If the grader fails, a note has that doubt."""
    return _for_both_readers(task, partial(_run_and_judge, task, limits))


def _for_both_readers(task: Task, grade_as: Callable[[Sheet, Sheet], Grade]) -> Grade:
    """Return a grade with marks in the language of its sheet, and with notes in English too.

    Notes quote the lab and the notebook's process, whose texts can't be translated afterward. So a
    translated sheet that has any is graded once more, in English.

    Args:
        task: The notebook.
        grade_as: Grades it in the language of the first sheet. The second is the one handed out.
    """
    work = task.work
    sheet_in = partial(
        sheet_for,
        find_sheet(work.sheet, task.own),
        student=task.student.id,
        seed=task.seed,
        edition=work.edition,
    )
    own = sheet_in(language=work.language)
    with use_language(own.language):
        shown = replace(grade_as(own, own), language=own.language)
    if own.language == ENGLISH or not (shown.notes or shown.remarks):
        return shown
    with use_language(ENGLISH):
        english = grade_as(sheet_in(language=ENGLISH), own)
    if _outline(english) != _outline(shown):
        return replace(english, notes=(_UNSTEADY, *english.notes), is_repeatable=False)
    pairs = zip(english.notes, shown.notes, strict=True)
    notes = tuple(replace(note, translated=other.text) for note, other in pairs)
    return replace(shown, notes=notes, remarks=english.remarks)


def _outline(grade: Grade) -> object:
    """Return what a grade says in any language."""
    return [x.points for x in grade.marks], [(x.question, x.is_doubt) for x in grade.notes]


def _run_and_judge(task: Task, limits: Limits, sheet: Sheet, handed_out: Sheet) -> Grade:
    notes: list[Note] = []
    ours = _make_grade(task, sheet, (), ())
    work, own = task.work, []
    try:
        if task.own:
            work = without_tests(work)
        if sheet.questions:
            ours = _mark_our_questions(ours, work, limits, sheet, handed_out, notes)
        if task.own:  # in a run of their own, since no note of the first may quote a hidden test
            own = list(mark_own(task.own, task, limits))
    except Exception as failure:
        error = describe_error(failure)
        reason = tr("nothing was graded, because the grader failed ({error}).", error=error)
        return _ungraded(task, sheet, reason)
    marks, is_repeatable = list(ours.marks), ours.is_repeatable
    for each in own:
        marks.append(each.mark)
        is_repeatable = is_repeatable and each.is_repeatable
        if each.doubt:
            notes.append(Note(each.doubt, each.mark.question, is_doubt=True))
    notes.sort(key=lambda note: not note.is_doubt)
    whole = _make_grade(task, sheet, marks, notes)
    return replace(whole, remarks=ours.remarks, holds=ours.holds, is_repeatable=is_repeatable)


def _mark_our_questions(
    blank: Grade,
    submitted: Submission,
    limits: Limits,
    sheet: Sheet,
    handed_out: Sheet,
    notes: list[Note],
) -> Grade:
    """Run a notebook, and return the grade with its marks, remarks and holds. Append to `notes`."""
    cells = notebooks.for_student(sheet.entry, handed_out)["cells"]
    cells += _unchanged_cells(submitted)
    work, repairs = repair(submitted, sheet)
    notes += [Note(text, name) for name, text in repairs.items()]
    starters = _starters(sheet, cells)
    remarks: list[Note] = []
    with running(work, starters, limits) as sandbox:
        missing = []
        for name, question in sheet.questions.items():
            if not any(is_answer(question.form, each) for each in sandbox.values[name]):
                missing.append(name)
        if missing:
            sandbox.recover(missing)
        marks = [
            _mark_question(sheet, each, work, sandbox, notes, remarks)
            for each in sheet.questions.values()
        ]
        judged = [mark for mark in marks if not mark.is_pending]
        notes += _reading_notes(sheet, submitted, sandbox, judged, starters)
        notes += _problem_notes(sheet, work, sandbox, marks)
        notes += list(_stray_notes(sheet, work, sandbox, cells, notes))
        is_disturbed = any(each.may_differ for each in sandbox.problems.values())
        return replace(
            blank,
            marks=tuple(marks),
            remarks=tuple(remarks),
            holds=tuple(_holds(sheet, work, sandbox, marks)),
            is_repeatable=judged == marks and not (is_disturbed or sandbox.has_stopped_call),
        )


def _holds(
    sheet: Sheet, work: Submission, sandbox: Sandbox, marks: Sequence[Mark]
) -> Iterator[Note]:
    """Yield the reasons, for the instructor, why the points may not be the student's own work."""
    if sandbox.asked_for:
        yield Note(f"the notebook asks redislab for {sandbox.asked_for}, so read its code")
    for number, mark in enumerate(marks, 1):
        name = mark.question
        form = sheet.question(name).form
        value = choose_answer(name, form, sandbox.values[name], len(work.cells)).value
        if mark.points and value and isinstance(value.answer, Function) and value.answer.shared:
            text = (
                f"Question {number} ({name}): the application servers share state outside Redis"
                f" ({value.answer.shared}), which real servers can't"
            )
            yield Note(text, name)


def _unchanged_cells(work: Submission) -> Iterator[notebooks.Cell]:
    """Yield the cells that are as they were handed out, even if their translation has changed."""
    questions = dict(zip(work.cells, work.answer_cells, strict=False))
    for _, text in work.sections:
        if work.fingerprints and fingerprint(text) in work.fingerprints:
            nbgrader = {"solution": questions.get(text), "grade_id": questions.get(text)}
            yield {"source": text, "metadata": {"nbgrader": nbgrader}}


def _starters(sheet: Sheet, cells: Sequence[notebooks.Cell]) -> dict[str, str]:
    """Return the code that each answer cell was handed out with."""
    found = dict.fromkeys(sheet.questions, "")
    for cell in cells:
        if (name := notebooks.question_of(cell)) in found:
            found[name] = notebooks.text_of(cell)
    return found


def _numbered(sheet: Sheet, note: Note) -> Note:
    """Return a note with its question's label, such as "Question 2 (name)", before its text."""
    if not (name := note.question):
        return note
    number = list(sheet.entry.points(sheet.edition)).index(name) + 1
    text = tr("Question {number} ({name}): {note}", number=number, name=name, note=note.text)
    return replace(note, text=text)


def _mark_question(
    sheet: Sheet,
    question: Question,
    work: Submission,
    sandbox: Sandbox,
    notes: list[Note],
    remarks: list[Note],
) -> Mark:
    """Judge one question, and append to the `notes` for both and the instructor's `remarks`."""
    name, form = question.name, question.form
    chosen = choose_answer(name, form, sandbox.values[name], len(work.cells))
    answer = None
    if chosen.value and (not chosen.value.is_starter or isinstance(chosen.value.answer, Function)):
        answer = chosen.value.answer
    if chosen.note:
        notes.append(Note(chosen.note, name))
    verdict = not_graded = Verdict(0.0, tr(NOT_GRADED))
    right = explanation = ""
    try:
        if chosen.value is None:
            unset = tr("No answer was found: the notebook never sets {name}.", name=f"`{name}`")
            verdict = Verdict(0.0, chosen.note or unset)
        else:
            verdict = _judge(sheet, name, answer)
        if isinstance(answer, Function) and verdict.share < 1:
            if answer.overwritten:
                names, answer.restore = join_list(answer.overwritten, conjunction=False), True
                restored = _judge(sheet, name, answer)
                if restored.share > verdict.share:
                    verdict = restored
                text = tr(
                    "The function uses {names}, which a later cell reuses for something else. It"
                    " was graded as if that cell had not run.",
                    names=names,
                )
                notes.append(Note(text, name))
            if (answer.problem or "").startswith("UnavailableError"):
                text = as_sentence(str(answer.problem).partition(" ")[2])
                notes.append(Note(text, name, is_doubt=True))
        if verdict.share < 1:
            if doubt := _doubt_about_loss(sheet, name, chosen, verdict):
                notes.append(Note(doubt, name, is_doubt=True))
        elif doubt := _audit(sheet, name, answer):
            remarks.append(_numbered(sheet, Note(doubt, name)))
            verdict = Verdict(1.0, doubt)
        solved = sheet.solved(name)
        right = str(solved.answer) if isinstance(form, Program) else form.show(solved.answer)
        explanation = solved.why
    # A lab that one answer has brought down must not cost the other answers their points.
    except Exception as failure:
        text = tr("the grader failed ({error}).", error=describe_error(failure))
        notes.append(Note(text, name, is_doubt=True))
    is_blank = chosen.value and chosen.value.is_starter and not verdict.share
    return Mark(
        question=name,
        points=round(verdict.share * question.points, 2),
        possible=question.points,
        answer="" if is_blank else render_answer(form, answer),
        words=verdict.words,
        right=right,
        why=explanation,
        is_pending=verdict is not_graded,
    )


def _doubt_about_loss(sheet: Sheet, name: str, chosen: ChosenAnswer, verdict: Verdict) -> str:
    """Explain why the student may deserve more points than the verdict gives, or return ""."""
    form = sheet.question(name).form
    if chosen.rival and _judge(sheet, name, chosen.rival.answer).share > verdict.share:
        return tr(
            "{name} is set more than once, and a value that does not count would have earned"
            " more points.",
            name=f"`{name}`",
        )
    if chosen.value and is_attempt(chosen.value) and not verdict.is_understood:
        shown = render_answer(form, chosen.value.answer)[:60]
        if isinstance(form, Text) and "\n" in shown.strip():
            return verdict.words  # it names the cause, and the start of a file would not
        doubt = tr("The grader did not understand {answer!r}.", answer=shown)
        return join_sentences([doubt, verdict.words])
    if chosen.unread:
        shown = render_answer(form, chosen.unread.answer)[:60]
        return tr("The grader did not understand the later value {answer!r}.", answer=shown)
    return ""


def _audit(sheet: Sheet, name: str, answer: Any) -> str:
    """Run the stricter test of an answer with full points. Its failure can't hold the grade."""
    try:
        with _cpu_limit(JUDGE_SECONDS):
            return sheet.audit(name, answer)
    except GraderError as failure:
        return tr("The answer keeps its points. In a stricter test, {problem}.", problem=failure)


def _judge(sheet: Sheet, name: str, answer: Any) -> Verdict:
    """Score one answer within the CPU time limit."""
    if isinstance(answer, UnsupportedValue):
        expected = sheet.question(name).form.expected
        words = tr(
            "The answer should be {form}, but its type is {kind}.", form=expected, kind=answer.kind
        )
        return Verdict(0.0, words, is_understood=False)
    with _cpu_limit(JUDGE_SECONDS):
        return sheet.judge(name, answer)


def _reading_notes(
    sheet: Sheet,
    work: Submission,
    sandbox: Sandbox,
    marks: Sequence[Mark],
    starters: dict[str, str],
) -> Iterator[Note]:
    """Yield a note for each number that would earn more points if it were read in another way."""
    for mark in marks:
        name, form = mark.question, sheet.question(mark.question).form
        if mark.points == mark.possible or not isinstance(form, Number):
            continue
        value = choose_answer(name, form, sandbox.values[name], len(work.cells)).value
        if value is None or not is_answer(form, value):
            continue
        readings = other_readings(name, form, value.answer, work.cells, starters[name])
        for number, reason in readings.items():
            if round(_judge(sheet, name, number).share * mark.possible, 2) > mark.points:
                text = tr(
                    "The answer was read as {answer}. It may deserve more points if {condition}.",
                    answer=mark.answer,
                    condition=reason,
                )
                yield Note(text, name, is_doubt=True)
                break


def _problem_notes(
    sheet: Sheet, work: Submission, sandbox: Sandbox, marks: Sequence[Mark]
) -> list[Note]:
    """Describe the cells that failed, by their questions where possible."""
    lost = {mark.question for mark in marks if mark.points < mark.possible}
    reviews, notes = [], []
    for cell, problem in sorted(sandbox.problems.items()):
        if cell >= len(work.cells) or problem.text.startswith("NotImplementedError"):
            continue
        text = work.cells[cell]
        if _only_checks(text):
            continue  # it fails only because the answer's cell did
        names = []
        for name in sheet.questions:
            is_set = re.search(rf"(?m)^[^\S\n]*(?:def +{name}\b|{name}\s*[=\uff1d])", text)
            if is_set or name in work.answer_cells[cell : cell + 1]:
                names.append(name)
        if len(names) == 1:
            note = Note(tr("Its cell failed: {error}", error=problem.text), names[0])
        else:
            first, error = text.strip().partition("\n")[0][:40], problem.text
            note = Note(
                tr('The cell that starts with "{line}" failed: {error}', line=first, error=error)
            )
        # What the cell would have given the variable is unknown, whatever made it fail.
        if lost.intersection(names):
            reviews.append(replace(note, is_doubt=True))
        else:
            notes.append(note)
    if len(notes) > _MAX_PROBLEM_NOTES:
        more = tr("More cells failed ({count}).", count=len(notes) - _MAX_PROBLEM_NOTES)
        notes[_MAX_PROBLEM_NOTES:] = [Note(more)]
    return [*reviews[:_MAX_PROBLEM_NOTES], *notes]


def _stray_notes(
    sheet: Sheet,
    work: Submission,
    sandbox: Sandbox,
    handed_out: Sequence[notebooks.Cell],
    notes: Sequence[Note],
) -> Iterator[Note]:
    """Yield a note for each question that has no answer in its variable, but is not blank."""
    texts = [notebooks.text_of(cell) for cell in handed_out]
    under_review = {note.question for note in notes if note.is_doubt}
    for number, name in enumerate(sheet.questions, 1):
        form, values = sheet.question(name).form, sandbox.values[name]
        chosen = choose_answer(name, form, values, len(work.cells)).value
        if (chosen and is_attempt(chosen)) or name in under_review:
            continue
        if line := stray_line(work, name, number, texts):
            text = tr(
                "{name} has no answer, but the student wrote {line!r}.",
                name=f"`{name}`",
                line=line[:60],
            )
            yield Note(text, name, is_doubt=True)


def _only_checks(cell: str) -> bool:
    lines = filter(None, map(str.strip, cell.splitlines()))
    return all(line.startswith(("#", "sheet.check(", "sheet.grade(")) for line in lines)


class _OutOfTime(SystemExit):
    """Interrupts a trial. An event loop lets only SystemExit and KeyboardInterrupt through."""


@contextmanager
def _cpu_limit(seconds: float) -> Iterator[None]:
    """Raise `GraderError` if the block exceeds this CPU time, where signals are available."""
    if not hasattr(signal, "setitimer") or threading.current_thread() != threading.main_thread():
        yield
        return

    def raise_out_of_time(*_: Any) -> None:
        raise _OutOfTime

    before = signal.signal(signal.SIGVTALRM, raise_out_of_time)
    signal.setitimer(signal.ITIMER_VIRTUAL, seconds, 1.0)
    try:
        yield
    except _OutOfTime:
        raise GraderError(
            tr("the lab needed more than {seconds:g} seconds of CPU time", seconds=seconds)
        ) from None
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, before)
