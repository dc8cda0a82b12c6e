"""Tab completion of the package's names and of the commands after `%redis`."""

from types import SimpleNamespace

import pytest

import redislab
from redislab.magics import complete_command


def test_dir_lists_the_lazily_imported_names():
    assert {"ClusterLab", "attach"} <= set(dir(redislab))
    assert "importlib" not in dir(redislab)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [("HINC", ["HINCRBY", "HINCRBYFLOAT"]), ("conf", ["config"]), ("nosuch", [])],
)
def test_commands_complete_in_the_case_that_was_typed(typed, expected):
    assert sorted(complete_command(None, SimpleNamespace(symbol=typed))) == expected
