"""The planner's texts follow the language, and its decisions don't."""

import pytest

from redislab.choosing import PRODUCTION_RULES, RULES, Rules, recommend
from redislab.choosing.formatting import format_figure
from redislab.i18n import use_language
from redislab.i18n.spacing import columns
from tests.choosing.samples import random_needs


@pytest.mark.parametrize("rules", [RULES, PRODUCTION_RULES], ids=["simple", "production"])
def test_decisions_are_the_same_in_every_language(rules):
    def decisions(needs):
        plans = recommend(needs, rules=rules).plans
        return [(each.name, each.ruled_out, each.figures, each.config) for each in plans]

    for needs in random_needs(rules, 10):
        english = decisions(needs)
        with use_language("zh"):
            assert decisions(needs) == english


@pytest.mark.translated
def test_reason_is_the_translation_of_ruled_out():
    english = recommend(budget=500)["cluster"]
    with use_language("zh"):
        chinese = recommend(budget=500)["cluster"]
    assert english.reason == english.ruled_out
    assert "600" in chinese.reason
    assert not chinese.reason.isascii()


@pytest.mark.parametrize(
    ("value", "unit", "text"),
    [
        (43_000, "writes", "43,000 次写入"),
        (1.08e6, "writes", "108 万次写入"),
        (2.5e8, "money", "2.5 亿"),
        (570, "s", "9.5 分钟"),
    ],
)
@pytest.mark.translated
def test_large_chinese_numbers_count_in_ten_thousands(value, unit, text):
    with use_language("zh"):
        assert format_figure(value, unit) == text


@pytest.mark.translated
def test_readers_own_texts_are_shown_as_written():
    rules = Rules(RULES.sheet)
    rules.modes["single"].update(name="Our old box", minute="Ann needs {down_s} to fix it.")
    with use_language("zh"):
        plan = recommend(rules=rules)["single"]
        assert (plan.label, plan.minute) == ("Our old box", "Ann needs 16 分钟 to fix it.")
        assert rules.to_plain()["modes"][0]["name"] == "Our old box"


@pytest.mark.translated
def test_chinese_text_is_aligned_and_wrapped():
    with use_language("zh"):
        choice = recommend()
        (_, *lines, _costs), rows = str(choice).splitlines(), choice.rows
        description = choice.best.describe()
    starts = {columns(line.removesuffix(row[-1])) for line, row in zip(lines, rows, strict=True)}
    assert len(starts) == 1
    assert max(map(columns, description.splitlines())) <= 78
