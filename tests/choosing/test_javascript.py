"""The page's JavaScript must parse and plan exactly as Python does."""

import json
import subprocess

import pytest

from redislab.choosing import ANY, PRODUCTION_RULES, RULES, recommend
from redislab.choosing.formatting import format_figure
from redislab.choosing.quantities import parse_quantity
from redislab.i18n import use_language
from redislab.i18n.messages import read_catalog
from tests.choosing.samples import EXCESSES, GROWTH, INVALID_QUANTITIES, QUANTITIES, random_needs
from tests.conventions.source_files import ROOT
from tests.tiers import sweep

pytestmark = pytest.mark.node


def run_javascript(tmp_path, expression, data, language="en"):
    """Evaluate an expression in which `page` has the planner's functions and `data` is as given."""
    loader = (ROOT / "tests/views/static/loader.mjs").as_uri()
    catalog = None if language == "en" else read_catalog(language, "javascript").to_plain()
    script = tmp_path / "script.mjs"
    script.write_text(
        f'import {{ scriptLoader }} from "{loader}";\n'
        f"globalThis.redislabMessages = {json.dumps(catalog)};\n"
        "const load = scriptLoader(), page = {};\n"
        'for (const name of ["format", "plans", "input"]) {\n'
        "  Object.assign(page, await load(`choosing-${name}.js`));\n"
        "}\n"
        'import { readFileSync } from "node:fs";\n'
        'const data = JSON.parse(readFileSync(0, "utf-8"));\n'
        f"console.log(JSON.stringify({expression}));\n"
    )
    result = subprocess.run(
        ["node", script], input=json.dumps(data), capture_output=True, encoding="utf-8", check=True
    )
    return json.loads(result.stdout)


@pytest.mark.end_to_end
@pytest.mark.parametrize("rules", [RULES, PRODUCTION_RULES], ids=["simple", "production"])
@pytest.mark.parametrize(
    ("language", "count"),
    sweep([("en", 50), ("zh", 30), ("en", 200)], always=[("en", 50), ("zh", 30)]),
)
def test_javascript_computes_the_same_plans(tmp_path, rules, language, count):
    site = {"data_gb": 40_000, "reads": 18e6, "writes": 2e6, "budget": 1e6, "lost_writes": ANY}
    barely_over = {"outage_s": recommend(rules=rules)["replicas"]["down_s"] - 0.01}
    workloads = [{}, {"lost_writes": 0, "writes": 0.5}, site, barely_over]
    workloads += random_needs(rules, count)
    with use_language(language):
        choices = [recommend(needs, rules=rules) for needs in workloads]
        plain = rules.to_plain()
    results = run_javascript(
        tmp_path,
        "data.all.map((needs) => page.plans(data.rules, needs))"
        ".map((plans) => [plans, page.bestPlan(plans)?.mode])",
        {"rules": plain, "all": [choice.needs for choice in choices]},
        language,
    )
    for choice, (js_plans, best) in zip(choices, results, strict=True):
        assert best == (choice.best and choice.best.mode)
        for plan, other in zip(choice.plans, js_plans, strict=True):
            assert other["ruled_out"] == plan.reason
            if plan.limit:
                figure = choice.rules.sheet["limits"][plan.limit]["figure"]
                assert float(other["exceeded"]["figure"]) == plan[figure]
                assert plan[figure] > other["exceeded"]["most"]
            for part in ("lesson", "minute", "layout", "config"):
                assert other[part] == getattr(plan, part)
            assert tuple(other["notes"]) == plan.notes
            assert tuple(map(tuple, other["failures"])) == plan.failures
            assert dict(other["settings"]) == plan.settings
            assert {name: float(other["figures"][name]) for name in plan.figures} == plan.figures


def test_javascript_rounds_and_changes_units_at_the_same_values(tmp_path):
    digits = [0, 0.994, 0.995, 1, 1.004, 1.006, 9.994, 9.996, 12.34, 12.36, 99.94, 99.96, 100.5]
    values = [*digits, 119, 120, 629, 630, 999, 1000, 7199, 7200, 172_800, 1e6, 2_346_000, ANY]
    units = ["s", "GB", "GB/s", "/s", "money", "writes", "nodes", "racks"]
    cases = [(value, unit) for value in values for unit in units]
    results = run_javascript(tmp_path, "data.map((args) => page.formatFigure(...args))", cases)
    assert results == [format_figure(*case) for case in cases]


def test_javascript_tells_a_figure_from_its_limit_in_the_same_words(tmp_path):
    script = (
        "data.map(([figure, most, unit]) => [figure, most].map((each) =>"
        " page.formatFigure(each, unit, page.distinguishingDecimals(figure, most, unit))))"
    )
    assert run_javascript(tmp_path, script, EXCESSES) == [texts for *_, texts in EXCESSES]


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
        "data.map((args) => { try { return page.parseQuantity(...args); }"
        " catch (error) { return error.message; } })",
        cases,
    )
    assert results == [outcome(*case) for case in cases]


@pytest.mark.translated
def test_fields_accept_the_chinese_texts_that_they_start_with(tmp_path):
    results = run_javascript(
        tmp_path,
        "data.map(([amount, unit]) => [page.inputText(amount, unit), unit])"
        ".map(([text, unit]) => [text, page.parseQuantity(text, unit)])",
        [(ANY, "writes"), (500, "bytes")],
        "zh",
    )
    assert results == [["任意", ANY], ["500 字节", 500]]


@pytest.mark.translated
def test_w_is_ten_thousand_in_chinese_except_in_durations_and_words(tmp_path):
    typed = [("10w", "/s"), ("1.5W QPS", "/s"), ("2w", "s"), ("5 writes", "writes"), ("9wps", "/s")]
    with use_language("zh"):
        in_python = [parse_quantity(*each) for each in typed]
    script = "data.map(([text, unit]) => page.parseQuantity(text, unit))"
    expected = [100_000, 15_000, 14 * 86_400, 5, 9]
    assert in_python == run_javascript(tmp_path, script, typed, "zh") == expected
