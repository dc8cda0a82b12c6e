"""Every lesson runs from top to bottom in every world that it allows, and its answers are right.

The tests share the website build's cache: a run with the same notebook, package and versions is
reused, and any other runs here with shortened measurements. In `make test`, the worlds that the
website does not show rotate across commits. `make notebooks` runs all of them in full.
"""

import nbformat
import pytest

from book.tools.execute import execute, executed_path
from book.tools.lessons import lessons, worlds_here
from tests.notebooks.answers import checks, expected, given
from tests.tidy.tree import ROOT

LESSONS = lessons(ROOT)
RUNS = [
    pytest.param(
        *(lesson, world),
        id=f"{lesson.name}-{world}",
        marks=() if world == lesson.world else pytest.mark.turns(4),
    )
    for lesson in LESSONS
    for world in worlds_here(lesson)
]


@pytest.mark.notebook
@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("lesson", "world"), RUNS)
def test_runs_from_top_to_bottom_and_gives_the_right_answers(lesson, world):
    assert execute(ROOT, lesson, world, brief=True).error is None
    right = expected(lesson.name)
    if right is None:
        return
    told = given(executed_path(ROOT, lesson.name, world))
    assert {name: check["answer"] for name, check in told.items()} == right
    if world == "sim":  # a simulation has no noise, so its runs must agree with the rules
        assert {name: check["run"] for name, check in told.items() if not check["agrees"]} == {}


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.name)
def test_each_check_has_its_answer_written_down(lesson):
    right = expected(lesson.name)
    if right is None:
        pytest.xfail("this lesson has no answers file yet")
    notebook = nbformat.read(lesson.path, as_version=4)
    assert set(right) == {name for name, _ in checks(notebook)}


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.name)
def test_runs_in_the_worlds_that_it_must(lesson):
    assert {"live", "redis"} <= set(lesson.worlds)
