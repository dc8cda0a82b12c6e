"""Which variables and labs are in doubt after a cell has failed."""

import pytest

from redislab.labs.cells.failures import Failure, Failures

FAILURE = Failure("failed", "x, y = measure()", None)


@pytest.fixture
def failures() -> Failures:
    found = Failures()
    found.add(FAILURE, {"x", "y"})
    return found


def in_doubt(failures: Failures) -> set[str]:
    return {name for name in "xyz" if failures.behind("next", {name}, None) == FAILURE}


@pytest.mark.parametrize(
    ("cell", "reads", "assigns", "expected"),
    [
        pytest.param("other", "", "z", "xy", id="unrelated"),
        pytest.param("other", "", "x", "y", id="reassigned"),
        pytest.param("other", "y", "x", "xy", id="reassigned from one in doubt"),
        pytest.param("other", "x", "x", "xy", id="reassigned from itself"),
        pytest.param("other", "x", "z", "xyz", id="derived"),
        pytest.param("failed", "x", "x", "", id="the failed cell succeeds"),
    ],
)
def test_variables_in_doubt_after_a_success(
    failures: Failures, cell: str, reads: str, assigns: str, expected: str
) -> None:
    failures.add_success(cell, "code", None, set(reads), set(assigns))
    assert in_doubt(failures) == set(expected)


def test_a_cell_does_not_build_on_its_own_failure(failures: Failures) -> None:
    assert failures.behind("failed", {"x"}, None) is None
