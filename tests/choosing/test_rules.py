"""Tests of `rules.toml`, the rules for choosing a deployment mode: formulas, reasons, overrides."""

import copy
import re

import pytest

from book.tools.lessons import lessons
from redislab.choosing import PRODUCTION_RULES, RULES, FormulaError, Rules, choose
from redislab.choosing.formulas import evaluate, parse_formula
from tests.conventions.source_files import ROOT

RULES_FOLDER = ROOT / "redislab" / "choosing"


def test_a_formula_is_a_tree_of_plain_data():
    assert parse_formula("max(3, ceil(data / room))") == ["max", 3, ["ceil", ["/", "data", "room"]]]
    known = {"a": 7.0, "b": 2.0, "none": 0.0}
    for formula, expected in {
        "a - b * 3": 1,
        "(a - b) * 3": 15,
        "-a + 1e3": 993,
        "floor(a / b) + ceil(a / b)": 7,
        "b if a > b else a": 2,
        "b if a < b else a": 7,
        "min(a, b / none)": 7,
        "none / none": 0,
    }.items():
        assert evaluate(parse_formula(formula), known) == expected, formula


@pytest.mark.parametrize(
    "wrong",
    [
        "a +",
        "__import__('os')",
        "a.b",
        "a ** b",
        "ceil(a, b)",
        "min(a)",
        "'a'",
        "a > b > 1",
        "True",
    ],
)
def test_invalid_formula_is_rejected_with_a_syntax_hint(wrong):
    with pytest.raises(FormulaError, match="use only numbers"):
        parse_formula(wrong)


@pytest.mark.parametrize("rules", [RULES, PRODUCTION_RULES], ids=["simple", "production"])
def test_every_rule_has_a_reason_and_cites_an_existing_lesson(rules):
    pages = {each.title.split()[0]: each.name.removeprefix("notebooks/") for each in lessons(ROOT)}
    assert rules.sheet["lessons"].items() <= pages.items()
    sections = [rules.sheet["assume"], rules.sheet["figures"], rules.sheet["totals"]]
    sections += [mode["figures"] for mode in rules.modes.values()]
    for section in sections:
        for name, rule in section.items():
            assert rule["why"].endswith("."), name
            assert rule["lesson"] in rules.sheet["lessons"], name
    assert {limit["lesson"] for limit in rules.sheet["limits"].values()} <= set(pages)


def test_change_overrides_a_number_or_a_formula():
    late = RULES.change(lag_s=2)
    assert choose(rules=late, writes=100)["replicas"]["lost"] == 200
    shared = RULES.change({"cluster.servers": "max(3, masters)"})
    assert choose(rules=shared)["cluster"]["servers"] == 3
    assert choose()["cluster"]["servers"] == 6, "the rules of the book stay as they are"
    strict = RULES.change({"limits.nodes": 4})
    assert "suggests about 4 nodes" in choose(rules=strict, budget=1e6)["cluster"].ruled_out
    with pytest.raises(KeyError, match="did you mean 'lag_s'"):
        RULES.change(lags=2)
    with pytest.raises(FormulaError, match=r"cluster: servers = 2 \* master.*did you mean masters"):
        RULES.change({"cluster.servers": "2 * master"})


@pytest.mark.parametrize(
    ("file", "lost"), [("rules.toml", "host_lost"), ("simple_rules.toml", "lost")]
)
def test_custom_rules_file_is_read_despite_bom_and_crlf(tmp_path, file, lost):
    text = re.sub(r"is = 0\.2\b", "is = 5", (RULES_FOLDER / file).read_text("utf-8")).replace(
        "\n", "\r\n"
    )
    own = tmp_path / "mine.toml"
    own.write_bytes(b"\xef\xbb\xbf" + text.encode())
    assert choose(rules=Rules.read(own), writes=100)["replicas"][lost] == 500
    own.write_text("[needs\n")
    with pytest.raises(ValueError, match=r"mine\.toml is not valid TOML"):
        Rules.read(own)
    own.write_text("[needs.data_gb]\nis = 1\n")
    with pytest.raises(ValueError, match=r"rules need a section \[assume"):
        Rules.read(own)


def test_circular_rules_and_misspelled_settings_are_rejected():
    with pytest.raises(FormulaError, match="circular definition"):
        PRODUCTION_RULES.change({"cluster.masters": "servers"})
    sheet = copy.deepcopy(PRODUCTION_RULES.sheet)
    sheet["config"]["redis.conf"].append({"set": "timeout", "to": "{timout_s}"})
    with pytest.raises(FormulaError, match="undefined name 'timout_s'; did you mean timeout_s"):
        Rules(sheet)


def test_rules_have_text_and_html_representations():
    assert "sentinel.down_s" in str(RULES)
    assert repr(RULES).startswith("<Rules for single, replicas, sentinel, cluster, proxy")
    assert "<td>3.2</td>" in RULES._repr_html_()
    for rules in (RULES, PRODUCTION_RULES):
        assert "{" not in rules._repr_html_()
        assert "<td></td>" not in rules._repr_html_()
