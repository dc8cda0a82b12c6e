"""What the views' framework does differently in a translation."""

import pytest

from redislab import SingleLab
from redislab.i18n import messages, use_language
from redislab.i18n.catalog import Catalog
from redislab.labs.core.refusals import translated_refusal
from redislab.views import Table, page_html, predict
from redislab.views.core.assets import modules
from redislab.views.core.controls import Control, Panel
from redislab.views.core.errors import describe
from redislab.views.core.widget import panel_widgets

TRANSLATIONS = {
    "mode": ["模式"],
    "stop": ["停止"],
    "on": ["开"],
    "{node} is gone": ["{node} 不见了"],
    "{label}: {text}": ["{label}\N{FULLWIDTH COLON}{text}"],
}


@pytest.fixture
def chinese(monkeypatch):
    monkeypatch.setitem(messages._catalogs, "zh", Catalog(TRANSLATIONS))
    with use_language("zh"):
        yield


@pytest.mark.usefixtures("chinese")
def test_front_end_gets_translated_labels_with_english_names_and_values():
    control, changes = Control("choice", "mode", options=["on", "mine"]), []
    assert control.to_plain() == {
        "name": "mode",
        "kind": "choice",
        "label": "模式",
        "value": "on",
        "options": [["开", "on"], ["mine", "mine"]],
    }
    panel = Panel([[control]])
    panel.listen(changes.append)
    control.label = "stop"
    control.set_options(["on"])
    panel.set_error("stop", "x")
    assert changes == [
        {"type": "control", "control": "mode", "label": "停止"},
        {"type": "control", "control": "mode", "options": [["开", "on"]], "value": "on"},
        {"type": "complaint", "label": "stop", "caption": "停止", "text": "x"},
    ]


@pytest.mark.usefixtures("chinese")
def test_ipywidgets_show_translated_labels_and_send_english_values():
    panel, commands = Panel([[Control("choice", "mode", options=["mine", "on"])]]), []
    row, error_line = panel_widgets(panel, commands.append)
    (field,) = row.children
    field.label = "开"
    panel.set_error("mode", "x")
    assert field.description == "模式"
    assert commands == [{"type": "set", "control": "mode", "value": "on"}]
    assert "<b>模式</b>" in error_line.value


@pytest.mark.usefixtures("chinese")
def test_refusal_keeps_its_english_message_and_gets_a_chinese_period():
    error = translated_refusal(ValueError, "{node} is gone", node="client")
    assert (str(error), describe(error)) == ("client is gone", "client 不见了。")


@pytest.mark.parametrize(("language", "tag"), [("en", "en"), ("zh", "zh-CN")])
@pytest.mark.translated
def test_page_and_scripts_know_their_language(language, tag):
    with use_language(language):
        page, files = page_html(predict("?").recording), modules("predict")
    assert f'<html lang="{tag}">' in page
    for part in (f'language = "{tag}"', '"messages": {"'):
        assert (part in files["language.js"]) == (language != "en")


@pytest.mark.parametrize(
    ("language", "line", "is_explained"),
    [
        ("zh", "ECHO 用户:张伟", True),
        ("zh", 'ECHO "用户:张伟\u3000好"', True),
        ("zh", "--raw ECHO 张伟", False),
        ("zh", 'ECHO "\\xff\\xfe"', False),
        ("en", "ECHO 张伟", False),
    ],
)
def test_translated_prompt_spells_out_escaped_text(language, line, is_explained):
    with use_language(language), SingleLab() as lab:
        view = lab.view()
        view.take({"type": "cli", "node": lab.node.name, "line": line})
        (entry,) = view.describe_controls()["cli"]["transcript"]
    assert ("note" in entry) == is_explained
    assert ("张伟" in entry["reply"]) == line.startswith("--raw")
    assert not is_explained or ("用户:张伟" in entry["note"] and "--raw" in entry["note"])


@pytest.mark.translated
@pytest.mark.parametrize(
    ("line", "is_explained"),
    [
        ("GET\u3000a", True),
        ("\uff50ing", True),
        ("SET a “你 好”", True),
        ("SET a “好”", True),
        ("SET a \uff11\uff10", True),
        ('HSET h n "1\uff10"', True),
        ("SET a 他说“好”", False),
        ("GET “城市”", True),
        ("INCRBYFLOAT f 1。5", True),
        ("TTL product\uff1a1", True),
        ("EXPIRE a \uff11", True),
        ("SET a 好\uff01", False),
    ],
)
def test_prompt_explains_full_width_characters_except_in_prose(line, is_explained):
    with use_language("zh"), SingleLab() as lab:
        view = lab.view()
        view.take({"type": "cli", "node": lab.node.name, "line": line})
        (entry,) = view.describe_controls()["cli"]["transcript"]
    assert ("半角" in entry.get("note", "")) == is_explained


@pytest.mark.parametrize(
    ("line", "is_explained"),
    [
        ("SET name “Ada L”", True),
        ("SET name \u2018Ada\u2019", True),
        ('SET quote "she said “yes”"', False),
        ("SET name O\u2019Brien", False),
    ],
)
def test_english_prompt_explains_curly_quotes(line, is_explained):
    with SingleLab() as lab:
        view = lab.view()
        view.take({"type": "cli", "node": lab.node.name, "line": line})
        (entry,) = view.describe_controls()["cli"]["transcript"]
    assert ("straight quotes" in entry.get("note", "")) == is_explained


@pytest.mark.parametrize("typed", ["\uff0d\uff11\uff0e\uff15", "-1\u30025", "\u3000-1.5"])
def test_prediction_accepts_full_width_numbers(typed):
    assert predict("?").question.accept(typed) == -1.5


@pytest.mark.translated
def test_chinese_percent_sign_follows_its_number_directly():
    with use_language("zh"):
        assert predict("?", unit="%").question.show(95) == "95%"


def test_chinese_unit_has_no_singular():
    assert predict("?", unit="Redis 节点").question.show(1) == "1 Redis 节点"


def test_text_table_aligns_wide_characters_and_chinese_units():
    table = Table(("节点", "time"), (("a", "5 秒"), ("b", "10 毫秒")))
    assert str(table).splitlines() == [
        "节点     time",
        "----  -------",
        "a        5 秒",
        "b     10 毫秒",
    ]
