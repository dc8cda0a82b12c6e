"""Every exercise accepts its solution, and explains what is wrong with a typical mistake.

An exercise runs as it does on the website: in `sim`, after only the cells that it depends on.
`mistakes/<lesson>.yml` has a list of other answers for each exercise number, a wrong one first:

    1:
      - code: check_quorum(3)
        says: no failover is possible
      - code: check_quorum(4 - 2)
        right: true
        exhaustive: true
      - code: check_quorum(0)
        says: one bad link
        never: no failover
        misjudged: true

`never` is a hint that doesn't apply, and that the message must not have.

CI's core tries each exercise's first mistake, and papermill its solution (`test_runs.py`). The
end-to-end tier adds the answers that are not `exhaustive`, except in `SLOW_LESSONS`. Mark an answer
that a checker has ever got wrong as `misjudged`, and that tier tries it in any lesson, unless an
earlier one gets the same feedback. The exhaustive tier tries the rest.
"""

import gc
from itertools import count
from pathlib import Path

import pytest
import yaml

from book.alive.cells import Cells
from book.alive.syntax import required_cells
from book.tools.lessons import lessons
from book.tools.solutions import read_notebook
from redislab.labs import Lab
from redislab.views import Feedback
from tests.conventions.source_files import ROOT

MISTAKES_FOLDER = Path(__file__).parent / "mistakes"
# These checkers simulate minutes of traffic.
SLOW_LESSONS = {"cache-aside", "stampede", "on-call", "test-your-code"}
# The cells before these exercises simulate for seconds, and leave nothing that an answer changes.
SHARED_SETUP_LESSONS = {"cache-aside", "stampede", "test-your-code"}
EXERCISES = [
    pytest.param(lesson, number, id=f"{lesson.path.stem}-{number}")
    for lesson in lessons(ROOT)
    for number in range(1, lesson.exercises + 1)
]


def other_answers(lesson):
    return yaml.safe_load((MISTAKES_FOLDER / f"{lesson.path.stem}.yml").read_text("utf-8"))


def is_exhaustive(answers, index, is_slow):
    answer = answers[index]
    if answer.get("misjudged"):
        earlier = [each.get("says") for each in answers[:index] if each.get("misjudged")]
        return answer.get("says") in earlier
    return is_slow or answer.get("exhaustive", False)


def later_answers(lesson, number, *, exhaustive):
    answers = other_answers(lesson)[number]
    is_slow = lesson.path.stem in SLOW_LESSONS
    indexes = range(1, len(answers))
    return [answers[i] for i in indexes if is_exhaustive(answers, i, is_slow) == exhaustive]


def tags_of(cell):
    return set(cell.metadata.get("tags", []))


class Page:
    """Runs sources in one namespace, as a lesson's page does."""

    def __init__(self, *, shares_setup=False):
        self.shares_setup = shares_setup
        self.setup = None  # the indexes of the cells that ran last, and the names that they left
        self.outputs = []
        self.numbers = count()  # a cell's number is the file name under which its source is kept
        self.cells = Cells(lambda **output: self.outputs.append(output), lambda *_: {})

    def run(self, source, parameters=False):
        """Run a cell, and return the value of its last expression."""
        self.cells.names.pop("_", None)
        running = self.cells.run(next(self.numbers), source, parameters=parameters)
        # Step the coroutine by hand: a simulation cannot run inside another event loop.
        with pytest.raises(StopIteration) as finished:
            running.send(None)
        assert finished.value.value == "ok", (source, self.outputs[-1:])
        return self.cells.names.get("_")

    def close_labs(self):
        for value in self.cells.names.values():
            if isinstance(value, Lab):
                value.close()

    def check(self, source, before):
        """Run an answer after the cells that it needs, and return its feedback."""
        required = required_cells(source, [cell.source for cell in before])
        self.close_labs()
        if self.shares_setup and self.setup and self.setup[0] == required:
            self.cells.names.clear()  # in place, because the cells' functions refer to it
            self.cells.names.update(self.setup[1])
        else:
            self.cells.restart()
            for index in required:
                self.run(before[index].source, "parameters" in tags_of(before[index]))
            self.setup = required, dict(self.cells.names)
        feedback = self.run(source)
        assert isinstance(feedback, Feedback), f"this does not end with a check:\n{source}"
        return feedback


class Exercise:
    """An exercise on a page of its own."""

    def __init__(self, lesson, number):
        cells = [cell for cell in read_notebook(lesson.path).cells if cell.cell_type == "code"]
        self.starter = [cell for cell in cells if "exercise" in tags_of(cell)][number - 1]
        self.solution = cells[cells.index(self.starter) + 1]
        assert "hide-cell" in tags_of(self.solution)
        self.before = [
            cell
            for cell in cells[: cells.index(self.starter)]
            if not tags_of(cell) & {"exercise", "hide-cell", "needs-machine"}
        ]
        self.page = Page(shares_setup=lesson.path.stem in SHARED_SETUP_LESSONS)

    def check(self, source):
        return self.page.check(source, self.before)

    def assert_verdicts(self, answers):
        for answer in answers:
            feedback = self.check(answer["code"])
            if answer.get("right"):
                assert feedback.outcome == "right", (answer["code"], feedback)
            else:
                assert feedback.outcome == "wrong", (answer["code"], feedback)
                assert answer["says"] in feedback.message
                assert "never" not in answer or answer["never"] not in feedback.message


@pytest.fixture
def exercise(lesson, number, monkeypatch):
    # Chapter 7's checkers collect garbage after each wrong answer. Spare them what came before.
    gc.collect()
    gc.freeze()
    monkeypatch.chdir(lesson.path.parent)
    exercise = Exercise(lesson, number)
    yield exercise
    exercise.page.close_labs()


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
@pytest.mark.parametrize(("lesson", "number"), EXERCISES)
def test_exercise_explains_its_first_mistake(exercise, lesson, number):
    exercise.assert_verdicts([other_answers(lesson)[number][0]])


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("lesson", "number"), [x for x in EXERCISES if later_answers(*x.values, exhaustive=False)]
)
def test_exercise_judges_other_answers(exercise, lesson, number):
    exercise.assert_verdicts(later_answers(lesson, number, exhaustive=False))


@pytest.mark.exhaustive
@pytest.mark.timeout(600)
@pytest.mark.parametrize(("lesson", "number"), EXERCISES)
def test_exercise_judges_its_starter_its_solution_and_the_rest(exercise, lesson, number):
    assert exercise.check(exercise.starter.source).outcome == "not answered"
    feedback = exercise.check(exercise.solution.source)
    assert feedback.outcome == "right", feedback
    exercise.assert_verdicts(later_answers(lesson, number, exhaustive=True))


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.path.stem)
def test_every_exercise_is_tried_with_three_wrong_answers_and_another_right_one(lesson):
    by_exercise = other_answers(lesson)
    assert list(by_exercise) == list(range(1, lesson.exercises + 1))
    for answers in by_exercise.values():
        verdicts = [each.get("right", False) for each in answers]
        assert verdicts.count(False) >= 3
        assert True in verdicts[1:]
        assert not verdicts[0]  # the website's tests use it as the mistake
        for answer in answers:
            assert answer.keys() <= {"code", "says", "never", "right", "exhaustive", "misjudged"}
