"""Checks of every lesson's structure, and of the config files it shows."""

import re
import subprocess
import sys
from functools import cache

import pytest

from book.tools.lessons import lessons
from book.tools.minutes import reading_effort
from book.tools.solutions import read_notebook
from tests.book.conftest import ROOT

LESSON_PARAMS = [pytest.param(lesson, id=lesson.name) for lesson in lessons(ROOT)]
REQUIRED_SECTIONS = (
    "## Check yourself",
    "## Try it on real Redis",
    "## Summary",
    "## Exercises",
)


@cache
def read_cells(path):
    return read_notebook(path).cells


def cells_of_kind(lesson, kind):
    return [cell for cell in read_cells(lesson.path) if cell.cell_type == kind]


def markdown_text(lesson):
    return "\n".join(cell.source for cell in cells_of_kind(lesson, "markdown"))


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_lesson_opens_with_a_question_and_has_all_sections_in_order(lesson):
    text = markdown_text(lesson)
    question = text.splitlines()[2]
    assert question.startswith("**")
    assert question.endswith("?**")
    positions = [text.index(f"{section}\n") for section in REQUIRED_SECTIONS]
    assert positions == sorted(positions)


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_lesson_states_its_reading_time_and_prerequisites(lesson):
    line = markdown_text(lesson).splitlines()[4]
    pattern = rf"\*About {lesson.minutes} minutes, plus exercises\. \S.+\*"
    assert re.fullmatch(pattern, line), line
    assert ("This lesson is optional." in line) == lesson.optional
    estimate = reading_effort(read_notebook(lesson.path)).minutes
    assert abs(lesson.minutes - estimate) <= 7, "run `python -m book.tools.minutes --write`"
    assert lesson.minutes <= 30  # plus 15 minutes for the three exercises


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_prediction_cells_hide_their_code(lesson):
    for cell in cells_of_kind(lesson, "code"):
        if re.search(r"(?m)^\w+ = predict\(", cell.source):
            assert "hide-input" in cell.metadata.get("tags", []), cell.source


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_every_prediction_is_asked_before_the_run_and_checked_after_it(lesson):
    code = [cell.source for cell in cells_of_kind(lesson, "code")]
    prediction_cells = {
        name: index
        for index, source in enumerate(code)
        for name in re.findall(r"(?m)^(\w+) = predict\(", source)
    }
    checked = {
        name: index
        for index, source in enumerate(code)
        for name in re.findall(r"(?m)^check\(\s*(\w+)", source)
    }
    assert len(prediction_cells) >= 3
    assert set(prediction_cells) == set(checked)
    assert all(checked[name] > prediction_cells[name] for name in prediction_cells)


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_check_cells_hide_their_code(lesson):
    for cell in cells_of_kind(lesson, "code"):
        if re.search(r"(?m)^check\(", cell.source):
            assert "hide-input" in cell.metadata.tags, cell.source
            assert cell.metadata.jupyter.source_hidden, cell.source


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_lesson_has_three_exercises_or_shares_them_with_its_other_half(lesson):
    origin = lesson.split_from or lesson.name
    halves = [each for each in lessons(ROOT) if origin in (each.name, each.split_from)]
    assert lesson.exercises >= 1
    assert sum(each.exercises for each in halves) == 3


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_exercises_are_numbered_and_have_collapsed_solutions(lesson):
    exercises = markdown_text(lesson).split("## Exercises\n")[1]
    numbers = re.findall(r"(?m)^### (\d)\. ", exercises)
    assert numbers == [str(at + 1) for at in range(lesson.exercises)]
    for exercise in re.split(r"(?m)^### \d\. ", exercises)[1:]:
        solution = re.search(
            r"(?s)<details>\n<summary>Solution.*?</summary>\n\n(.+?)</details>", exercise
        )
        assert solution, exercise[:40]
        assert len(solution[1]) > 100
    folded = [
        cell
        for cell in cells_of_kind(lesson, "code")
        if "hide-cell" in cell.metadata.get("tags", [])
    ]
    assert len(folded) == lesson.exercises


def configuration_files():
    """Return the configuration files that lessons write, as pytest parameters."""
    return [
        pytest.param(text, id=name)
        for lesson in lessons(ROOT)
        for name, text in re.findall(
            r"(?ms)\bcat > (\S+) <<'CONF'\n(.*?)^CONF$", markdown_text(lesson)
        )
    ]


@pytest.mark.integration
@pytest.mark.parametrize("text", configuration_files())
def test_our_server_and_sentinel_accept_lesson_config_files(text, tmp_path):
    for folder in re.findall(r"(?m)^dir (\S+)$", text):
        (tmp_path / folder).mkdir(parents=True)
    path = tmp_path / "redis.conf"
    path.write_text(re.sub(r"(?m)^port \d+$", "port 0", text), encoding="utf-8")
    program = "sentinel" if re.search(r"(?m)^sentinel ", text) else "server"
    command = [sys.executable, "-m", "redislab", program, str(path), "--maxmemory", "lots"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    # Every line of the file was accepted: the only error is the option that the test added.
    assert done.returncode == 1
    assert ">>> 'maxmemory \"lots\"'" in done.stdout + done.stderr


def proxy_config_files():
    """Return the proxy configuration files that lessons show, as pytest parameters."""
    return [
        pytest.param(text, id=f"{lesson.name}-{number}")
        for lesson in lessons(ROOT)
        for number, text in enumerate(
            re.findall(r"(?ms)^(alpha:\n.*?)^(?:YAML$|```)", markdown_text(lesson))
        )
    ]


@pytest.mark.nutcracker
@pytest.mark.parametrize("text", proxy_config_files())
def test_our_proxy_and_nutcracker_accept_lesson_config_files(text, tmp_path):
    (tmp_path / "nutcracker.yml").write_text(text, encoding="utf-8")
    ours = [sys.executable, "-m", "redislab", "proxy"]
    for program in (ours, ["nutcracker"]):
        command = [*program, "-t", "-c", "nutcracker.yml"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        assert "syntax is ok" in done.stderr
