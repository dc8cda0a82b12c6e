"""Tests of the rotation of slow tests: consecutive commits together run each test once."""

import os
from types import SimpleNamespace

import pytest

from book.tools.depends import needs
from tests import patience, turns
from tests.tidy.tree import ROOT
from tests.turns import Turns, number_of_commit


def items(function, count, every):
    """Return fake pytest items for a function with `count` parameter sets."""
    mark = pytest.mark.turns(every).mark if every else None
    return [
        SimpleNamespace(nodeid=f"{function}[{n}]", get_closest_marker=lambda _: mark)
        for n in range(count)
    ]


def test_so_many_commits_in_a_row_run_each_test_once():
    found = items("a.py::test_units", 12, every=4) + items("b.py::test_lessons", 3, every=4)
    runs = []
    for commit in range(542, 546):
        turns = Turns(None, commit)
        kept = list(found)
        turns.pytest_collection_modifyitems(kept)
        assert turns.counts["a.py"] == [3, 12]
        runs += kept
    assert sorted(item.nodeid for item in runs) == sorted(item.nodeid for item in found)


def test_what_takes_no_turns_always_runs():
    found = items("a.py::test_quick", 5, every=None)
    kept = list(found)
    Turns(None, 7).pytest_collection_modifyitems(kept)
    assert kept == found


def test_a_folder_without_git_has_a_turn_too(tmp_path):
    assert number_of_commit(SimpleNamespace(rootpath=tmp_path)) > 20_000


def test_what_tests_tell_each_other_makes_no_notebook_run_again():
    found = needs(ROOT, [], [], []).surroundings
    assert patience.VARIABLE in os.environ
    assert patience.VARIABLE not in found
    assert turns.VARIABLE not in found
