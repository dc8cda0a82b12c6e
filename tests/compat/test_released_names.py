"""Every public name and parameter of every release still works."""

# The lambdas stand for signatures, and are never called.
# ruff: noqa: ARG005

import pytest

from redislab import races
from tests.compat.released import (
    changed_call,
    current_lines,
    parameters_text,
    problem_with,
    read_list,
)

pytestmark = pytest.mark.old_names


def test_every_released_name_takes_its_released_parameters():
    lines = read_list()
    assert len(lines) > 4000
    broken = [f"{line}: {problem}" for line in lines if (problem := problem_with(line))]
    assert broken == [], 'Keep the old name: see "Renaming something released" in CONTRIBUTING.md.'


def test_the_next_release_can_be_recorded():
    lines = set(current_lines())
    assert any(line.startswith("redislab:SentinelLab.kill(node") for line in lines)
    assert [line for line in lines - set(read_list()) if problem_with(line)] == []


def test_a_removed_name_or_member_is_noticed(monkeypatch):
    [line, *_] = (x for x in read_list() if x.startswith("redislab.races:find_race_async("))
    assert not problem_with(line)
    assert problem_with("redislab.races:find_race_later()") == "it can't be imported"
    assert problem_with("redislab:SentinelLab.kill_all()") == "it is gone"
    monkeypatch.setattr(races, "find_race_async", None)
    assert problem_with(line) == "it can't be called"


@pytest.mark.parametrize(
    ("function", "problem"),
    [
        (lambda node, seconds=1, *, wipe=False: None, ""),
        (lambda node=None, seconds=2, force=False, *, wipe=False, why="": None, ""),
        (lambda node, seconds=1, **options: None, ""),
        (lambda server, seconds=1, *, wipe=False: None, "'node'"),
        (lambda node, seconds=1: None, "'wipe'"),
        (lambda node, seconds, *, wipe=False: None, "'seconds'"),
        (lambda node, seconds=1, *, wipe=False, why: None, "'why'"),
        (lambda node, *, seconds=1, wipe=False: None, "too many positional"),
        (lambda node, force=False, seconds=1, *, wipe=False: None, "another position"),
    ],
)
def test_parameters_may_be_added_but_not_renamed_moved_or_required(function, problem):
    released = parameters_text(lambda node, seconds=1, *, wipe=False: None)
    assert released == "(node, seconds=, *, wipe=)"
    found = changed_call(released[1:-1].split(", "), function)
    assert problem in found
    assert bool(found) == bool(problem)
