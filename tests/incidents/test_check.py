"""The decisions of the check, without a lab: which drills run, and how the orders count."""

import pytest

from redislab.incidents.check import Result, count_orders, run_drills
from redislab.incidents.incident import Move

DRILLS = [Move(name, name, lambda _: None) for name in "abc"]


def drill(drills, failing):
    """Return the steps that ran, the titles of the results and the losses. Audits are numbered."""
    steps = []

    def step(title):
        steps.append(title)
        return Result(title, title != failing)

    def audit(is_after_drill):
        assert is_after_drill == bool(steps)
        number = str(len(steps) // 2)
        return step(number), [number]

    results, losses = run_drills(drills, lambda move: step(move.name), audit)
    assert [each.title for each in results if not each.passed] == list(failing)
    return "".join(steps), "".join(each.title for each in results), losses


@pytest.mark.parametrize(
    ("failing", "steps", "shown", "losses"),
    [
        ("", "0a1b2c3", "0abc3", "3"),
        ("0", "0", "0", "0"),
        ("a", "0a", "0a", "0"),
        ("1", "0a1", "0a1", "1"),
        ("c", "0a1b2c", "0abc", "2"),
        ("3", "0a1b2c3", "0abc3", "3"),
    ],
)
def test_every_drill_runs_and_is_audited_until_a_step_fails(failing, steps, shown, losses):
    assert drill(DRILLS, failing) == (steps, shown, [losses])


def test_orders_are_audited_once_without_drills():
    assert drill([], "") == ("0", "0", ["0"])


@pytest.mark.parametrize(
    ("lost", "expiring", "passed", "title", "costs"),
    [
        ("", "", True, "The orders are there.", 0),
        ("xy", "", True, "Almost all orders are there.", 1),
        ("x", "z", True, "Almost all orders are there.", 2),
        ("wxy", "", False, "The orders must be there.", 1),
        ("xy", "z", False, "The orders must be there.", 2),
        ("", "xyz", False, "The orders must be there.", 1),
    ],
)
def test_lost_and_expiring_orders_share_one_tolerance(lost, expiring, passed, title, costs):
    result, found = count_orders(100, list(lost), list(expiring), 2, is_after_drill=False)
    assert (result.passed, result.title, len(found)) == (passed, title, costs)
    assert result.detail.startswith(f"The shop finds {100 - len(lost)} of 100.")


def test_loss_after_a_drill_is_blamed_on_the_drills_and_names_an_order():
    result, costs = count_orders(5, ["order:7"], [], 0, is_after_drill=True)
    assert result.title == "The orders must survive the drills."
    assert result.detail.endswith("For example, order:7 is missing or changed.")
    assert costs == ["1 order that could have been saved is lost."]
