"""Tests of `plan.mjs`, which picks the lesson cells that the website runs before a clicked one."""

import json
import subprocess

import pytest

from tests.conventions.source_files import ROOT

PLAN_RUNNER_JS = """
const { plan } = await import(process.argv[1]);
const roles = ["lesson", "lesson", "lesson", "answer", "solution", "answer", "lesson"];
const plans = JSON.parse(process.argv[2]).map(([target, required, ran, edited, facts]) => {
  const cells = roles.map((role, number) =>
    ({ number, role, code: edited.includes(number) ? "edited" : "book" }));
  const runs = new Map(Object.entries(ran).map(([number, code]) => [cells[number], code]));
  const { restart, before } = plan(cells[target], required.map((at) => cells[at]),
    { runs, isLabChanged: facts.includes("lab changed") }, facts.includes("isolated"));
  return [restart, before.map(({ number }) => number)];
});
console.log(JSON.stringify(plans));
"""
BOOK, EDITED, FAILED = "book", "edited", None
LAB_CHANGED, ISOLATED = "lab changed", "isolated"
# By case name: the clicked cell, its prerequisites, earlier runs, edited cells and other facts,
# then whether a restart is expected and which cells must run first.
PLAN_CASES = {
    "first run": (2, [0, 1], {}, [], [], False, [0, 1]),
    "next cell": (2, [0, 1], {0: BOOK, 1: BOOK}, [], [], False, []),
    "next cell, edited": (2, [0, 1], {0: BOOK, 1: BOOK}, [2], [], False, []),
    "next cell after an edit has run": (2, [0, 1], {0: BOOK, 1: EDITED}, [1], [], False, []),
    "next cell on a changed lab": (2, [0, 1], {0: BOOK, 1: BOOK}, [], [LAB_CHANGED], True, [0, 1]),
    "earlier cell": (1, [0], {0: BOOK, 1: BOOK, 2: BOOK}, [], [], True, [0]),
    "same cell": (1, [0], {0: BOOK, 1: BOOK}, [], [], True, [0]),
    "same cell, edited": (1, [0], {0: BOOK, 1: BOOK}, [1], [], True, [0]),
    "same edit again": (1, [0], {0: BOOK, 1: EDITED}, [1], [], True, [0]),
    "edit after a failure": (1, [0], {0: BOOK, 1: FAILED}, [1], [], True, [0]),
    "edit above": (2, [0, 1], {0: BOOK, 1: BOOK}, [0], [], True, [0, 1]),
    "reset above": (2, [0, 1], {0: EDITED, 1: BOOK}, [], [], True, [0, 1]),
    "failure above": (2, [0, 1], {0: BOOK, 1: FAILED}, [], [], True, [0, 1]),
    "gap left by an answer": (2, [0, 1], {1: BOOK}, [], [], True, [0, 1]),
    "solution after an answer": (4, [0], {0: BOOK, 3: EDITED}, [3], [], True, [0]),
    "answer again": (5, [0], {0: BOOK, 3: FAILED, 5: BOOK}, [5], [ISOLATED], False, []),
    "answer again, on a lesson's lab": (3, [0], {0: BOOK, 3: EDITED}, [3], [], True, [0]),
    "answer beside a changed lab": (3, [0], {0: BOOK}, [3], [ISOLATED, LAB_CHANGED], False, []),
    "answer after an edit above": (3, [0], {0: BOOK}, [0], [ISOLATED], True, [0]),
    "answer after a solution": (5, [0], {0: BOOK, 4: BOOK}, [5], [ISOLATED], True, [0]),
    "answer after the last cell": (3, [0], {0: BOOK, 6: BOOK}, [3], [ISOLATED], True, [0]),
}


@pytest.mark.node
def test_plan_chooses_the_restart_and_the_cells_to_run_first():
    given = json.dumps([case[:-2] for case in PLAN_CASES.values()])
    module = (ROOT / "book/alive/plan.mjs").as_uri()
    command = ["node", "--input-type=module", "-e", PLAN_RUNNER_JS, module, given]
    plans = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    expected = {name: list(case[-2:]) for name, case in PLAN_CASES.items()}
    assert dict(zip(PLAN_CASES, plans, strict=True)) == expected
