"""The page's JavaScript must parse and plan exactly as Python does."""

import json
import shutil
import subprocess

import pytest

from redislab.choosing import ANY, PRODUCTION_RULES, RULES, recommend
from redislab.choosing.quantities import parse_quantity
from tests.choosing.samples import GROWTH, INVALID_QUANTITIES, QUANTITIES, random_needs
from tests.conventions.source_files import ROOT

pytestmark = pytest.mark.skipif(shutil.which("node") is None, reason="no node")


def run_javascript(tmp_path, file, expression, data):
    """Evaluate an expression in which `module` is a static file and `data` is the given value."""
    shutil.copy(ROOT / "redislab/views/static" / file, tmp_path / "module.mjs")
    script = tmp_path / "script.mjs"
    script.write_text(
        'import * as module from "./module.mjs";\n'
        'import { readFileSync } from "node:fs";\n'
        'const data = JSON.parse(readFileSync(0, "utf-8"));\n'
        f"console.log(JSON.stringify({expression}));\n"
    )
    result = subprocess.run(
        ["node", script], input=json.dumps(data), capture_output=True, encoding="utf-8", check=True
    )
    return json.loads(result.stdout)


@pytest.mark.node
@pytest.mark.parametrize("rules", [RULES, PRODUCTION_RULES], ids=["simple", "production"])
def test_javascript_computes_the_same_plans(tmp_path, rules):
    site = {"data_gb": 40_000, "reads": 18e6, "writes": 2e6, "budget": 1e6, "lost_writes": ANY}
    workloads = [{}, {"lost_writes": 0, "writes": 0.5}, site, *random_needs(rules, 200)]
    choices = [recommend(needs, rules=rules) for needs in workloads]
    results = run_javascript(
        tmp_path,
        "choosing-plans.js",
        "data.all.map((needs) => module.plans(data.rules, needs))"
        ".map((plans) => [plans, module.bestPlan(plans)?.mode])",
        {"rules": rules.to_plain(), "all": [choice.needs for choice in choices]},
    )
    for choice, (js_plans, best) in zip(choices, results, strict=True):
        assert best == (choice.best and choice.best.mode)
        for plan, other in zip(choice.plans, js_plans, strict=True):
            for part in ("ruled_out", "lesson", "minute", "layout", "config"):
                assert other[part] == getattr(plan, part)
            assert tuple(other["notes"]) == plan.notes
            assert tuple(map(tuple, other["failures"])) == plan.failures
            assert dict(other["settings"]) == plan.settings
            assert {name: float(other["figures"][name]) for name in plan.figures} == plan.figures


@pytest.mark.node
def test_javascript_parses_the_same_quantities_with_the_same_messages(tmp_path):
    def outcome(*args):
        try:
            return parse_quantity(*args)
        except ValueError as error:
            return str(error)

    units = sorted({need["unit"] for need in PRODUCTION_RULES.needs.values()})
    texts = [text for text, *_ in QUANTITIES + INVALID_QUANTITIES + GROWTH]
    cases = [(text, unit, *base) for text in texts for unit in units for base in ((), (10,))]
    results = run_javascript(
        tmp_path,
        "choosing-input.js",
        "data.map((args) => { try { return module.parseQuantity(...args); }"
        " catch (error) { return error.message; } })",
        cases,
    )
    assert results == [outcome(*case) for case in cases]
