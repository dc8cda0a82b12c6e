"""Tests of `plan.mjs`, which picks the lesson cells that the website runs before a clicked one."""

import json
import subprocess

import pytest

from tests.conventions.source_files import ROOT

PLAN_RUNNER_JS = """
const { plan } = await import(process.argv[1]);
const { target, required, ran, edited } = JSON.parse(process.argv[2]);
const roles = ["lesson", "lesson", "lesson", "answer", "solution", "answer", "lesson"];
const cells = roles.map((role, number) =>
  ({ number, role, original: "book", code: edited.includes(number) ? "edited" : "book" }));
const history = new Map(Object.entries(ran).map(([number, code]) => [cells[number], code]));
const { restart, before } = plan(cells[target], required.map((at) => cells[at]), history);
console.log(JSON.stringify([restart, before.map(({ number }) => number)]));
"""
RAN_ORIGINAL, RAN_EDITED, RUN_FAILED = "book", "edited", None
# By case name: the clicked cell, its prerequisites, earlier runs and edited cells, then whether a
# restart is expected and which cells must run first.
PLAN_CASES = {
    "first run": (2, [0, 1], {}, [], False, [0, 1]),
    "next cell": (2, [0, 1], {0: RAN_ORIGINAL, 1: RAN_ORIGINAL}, [], False, []),
    "earlier cell": (1, [0], {0: RAN_ORIGINAL, 1: RAN_ORIGINAL, 2: RAN_ORIGINAL}, [], True, [0]),
    "same cell": (1, [0], {0: RAN_ORIGINAL, 1: RAN_ORIGINAL}, [], True, [0]),
    "same cell, edited": (1, [0], {0: RAN_ORIGINAL, 1: RUN_FAILED}, [1], False, []),
    "edit above": (2, [0, 1], {0: RAN_ORIGINAL, 1: RAN_ORIGINAL}, [0], True, [0, 1]),
    "failure above": (2, [0, 1], {0: RAN_ORIGINAL, 1: RUN_FAILED}, [], True, [0, 1]),
    "gap left by an answer": (2, [0, 1], {1: RAN_ORIGINAL}, [], True, [0, 1]),
    "solution after an answer": (4, [0], {0: RAN_ORIGINAL, 3: RAN_EDITED}, [3], True, [0]),
    "answer after others": (
        5,
        [0],
        {0: RAN_ORIGINAL, 3: RUN_FAILED, 4: RAN_ORIGINAL},
        [3, 5],
        False,
        [],
    ),
    "answer after the last cell": (3, [0], {0: RAN_ORIGINAL, 6: RAN_ORIGINAL}, [3], True, [0]),
}


@pytest.mark.node
@pytest.mark.parametrize("case", PLAN_CASES)
def test_plan_chooses_the_restart_and_the_cells_to_run_first(case):
    target, required, ran, edited, *expected = PLAN_CASES[case]
    given = json.dumps({"target": target, "required": required, "ran": ran, "edited": edited})
    module = (ROOT / "book/alive/plan.mjs").as_uri()
    command = ["node", "--input-type=module", "-e", PLAN_RUNNER_JS, module, given]
    assert json.loads(subprocess.run(command, capture_output=True, check=True).stdout) == expected


OUTDATED_RUNNER_JS = """
const { outdatedBy } = await import(process.argv[1]);
const cells = [false, true, true, false, true].map((isHidden, number) => ({ number, isHidden }));
[[1, 2], [2], [], [4]].forEach((all, at) => { cells[at].followers = all.map((x) => cells[x]); });
const outdated = outdatedBy(JSON.parse(process.argv[2]).map((at) => cells[at]));
console.log(JSON.stringify([...outdated].map(({ number }) => number)));
"""


@pytest.mark.node
@pytest.mark.parametrize(
    ("failed", "outdated"), [([], []), ([0], [1, 2]), ([1], [1, 2]), ([2], [2]), ([3, 4], [4])]
)
def test_error_outdates_the_hidden_cells_from_there_on(failed, outdated):
    module = (ROOT / "book/alive/plan.mjs").as_uri()
    command = ["node", "--input-type=module", "-e", OUTDATED_RUNNER_JS, module, json.dumps(failed)]
    assert json.loads(subprocess.run(command, capture_output=True, check=True).stdout) == outdated
