"""Every lesson runs from top to bottom in every world that it allows, and its answers are right.

The tests share the website build's cache: a run with the same notebook, package and versions is
reused. Otherwise the lesson is run with shortened measurements. The integration tier checks the
world that the website shows, and the exhaustive tier the other worlds. `make notebooks` runs all of
them in full.
"""

import ast
import json
import re
from collections import Counter

import nbformat
import pytest

from book.tools.lessons import available_worlds, lessons
from book.tools.notebooks.questions import RELEASED_QUESTIONS
from book.tools.running.execute import execute, executed_path
from tests.conventions.source_files import ROOT
from tests.notebooks.answers import (
    check_results,
    checks,
    deprecation_warnings,
    expected_answers,
    solution_outcomes,
)

LESSONS = lessons(ROOT)
RELEASED = json.loads((ROOT / RELEASED_QUESTIONS).read_text(encoding="utf-8"))
# The blocks that are reserved for documentation (RFC 5737).
SIMULATED_ADDRESS = re.compile(r"\b(?:192\.0\.2|198\.51\.100|203\.0\.113)\.\d+")
LESSON_WORLD_PARAMS = [
    pytest.param(
        *(lesson, world),
        id=f"{lesson.name}-{world}",
        marks=() if world == lesson.world else pytest.mark.exhaustive,
    )
    for lesson in LESSONS
    for world in available_worlds(lesson)
]


def addresses_only_in_prose(executed):
    """Return the simulated addresses that a lesson's text quotes, but no code or output has."""
    quoted, shown = set(), set()
    for cell in nbformat.read(executed, as_version=4).cells:
        found = quoted if cell.cell_type == "markdown" else shown
        found.update(SIMULATED_ADDRESS.findall(f"{cell.source} {cell.get('outputs')}"))
    return quoted - shown


@pytest.mark.notebook
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("lesson", "world"), LESSON_WORLD_PARAMS)
def test_runs_from_top_to_bottom_and_gives_the_right_answers(lesson, world):
    assert execute(ROOT, lesson, world, brief=True).error is None
    assert deprecation_warnings(executed_path(ROOT, lesson.name, world)) == []
    answers = expected_answers(lesson.name)
    results = check_results(executed_path(ROOT, lesson.name, world))
    assert {name: check["answer"] for name, check in results.items()} == answers
    outcomes = solution_outcomes(executed_path(ROOT, lesson.name, world))
    assert outcomes == [["right"]] * lesson.exercises
    # Stored answers are migrated by variable name and position. If a lesson drops a question on
    # purpose, remove it from the released ones.
    origin = lesson.split_from or lesson.name
    halves = [each for each in LESSONS if origin in (each.name, each.split_from)]
    for name, released in RELEASED.get(origin, {}).items():
        if name in results:
            assert len(results[name]["choices"]) == len(released["choices"]), name
        else:
            assert any(name in expected_answers(each.name) for each in halves), name
    if world == "sim":  # a simulation has no noise, so its runs must agree with the rules
        assert {name: check["run"] for name, check in results.items() if not check["agrees"]} == {}
        assert addresses_only_in_prose(executed_path(ROOT, lesson.name, world)) == set()


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.name)
def test_every_check_has_an_expected_answer(lesson):
    answers = expected_answers(lesson.name)
    notebook = nbformat.read(lesson.path, as_version=4)
    assert set(answers) == {name for name, _ in checks(notebook)}


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.name)
def test_lesson_supports_the_live_and_redis_worlds(lesson):
    assert {"live", "redis"} <= set(lesson.worlds)


def test_no_position_among_the_choices_is_a_safe_bet():
    positions = Counter()
    for lesson in LESSONS:
        answers = expected_answers(lesson.name)
        cells = json.loads(lesson.path.read_text(encoding="utf-8"))["cells"]
        for source in ("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"):
            if found := re.search(
                r"(?ms)^(\w+) = predict\(.*?choices=(\[\s*\".*?\"\s*,?\s*\])", source
            ):
                choices = ast.literal_eval(found[2])
                index = choices.index(answers[found[1]])
                positions["last" if index == len(choices) - 1 else min(index, 1)] += 1
    assert positions.total() > 3 * len(LESSONS)
    assert all(0.25 < count / positions.total() < 0.4 for count in positions.values()), positions
