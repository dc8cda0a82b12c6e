"""Markdown and code are translated passage by passage, and keep their structure and behavior."""

import pytest

from redislab.i18n.catalog import Catalog
from redislab.i18n.code import translate_code
from redislab.i18n.markdown import translate_markdown
from redislab.i18n.notebook import lookup, translate_notebook


def with_entries(entries):
    return lookup(Catalog({english: [translation] for english, translation in entries.items()}))


@pytest.mark.parametrize(
    ("english", "expected"),
    [
        ("One\nline.", "一行。"),
        ("One  line.", "[EN] One  line."),
        ("- One\n  line.\n  1. One line.\n- Two.", "- 一行。\n  1. 一行。\n- [EN] Two."),
        ("Term\n: One\n  line.", "术语\n: 一行。"),
        ("## Term\nOne line.", "## 术语<!-- Term -->\n一行。"),
        ("## `--x` Term", "## [EN] `--x` Term<!-- `&#45;&#45;x` Term -->"),
        ("| new | `x` |\n| --- | --- |\n| `a` | 1 |",
         "| [EN] new | `x` |\n| --- | --- |\n| `a` | 1 |"),
        ('<a id="x"></a>New.', '<a id="x"></a>[EN] New.'),
        ("<!-- insert: clone -->\n{.lab-start}\nOne line.",
         "<!-- insert: clone -->\n{.lab-start}\n一行。"),
        ("```bash\nOne line.\n\nls  # Term\n```", "```bash\nOne line.\n\nls  # 术语\n```"),
        (r"$$\text{Term} < 3 \text{ s}$$", r"$$\text{术语} < 3 \text{ s}$$"),
        ("$$\nOne line.\n$$", "$$\nOne line.\n$$"),
        ("```{glossary}\nTerm\n  One\n  line.\n\nNew\n  Two.\n```",
         "```{glossary}\n术语\nTerm\n  一行。\n\nNew\n  [EN] Two.\n```"),
    ],
)  # fmt: skip
def test_markdown_keeps_its_structure(english, expected):
    translate = with_entries({"One line.": "一行。", "Term": "术语"})
    assert translate_markdown(english, translate, anchors=True) == expected


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ('"one " "key"', '一个 "key"\\'),
        ('"one key\\n"', '一个 "key"\\\n'),
        ('f"{n:>{n}} of {len(keys)!r} keys {{x}}"', "{x} 1 个里的  3"),
        ("f\"{n} key{'s' * (n != 1)}\"", "3 个 key"),
        ("f\"{n} {'lost' if n else 'kept'}\"", "3 丢失"),
        ("f\"got {'one key' if n else ''}\"", '得到 一个 "key"\\'),
        ("f\"{[f'{n} lost']}\"", "['丢了 3']"),
        ('"lost" == keys.get("lost")', False),
        ('", ".join("1, 2".split(", ")) + ",".join("34")', "1、23,4"),
        ('keys["lost"] + "lost"', "x丢失"),
        ('{"kept": "kept", "x": "kept"}', {"kept": "保留", "x": "kept"}),
    ],
)
def test_translated_string_evaluates_to_its_translation(expression, expected):
    entries = {
        "one key": '一个 "key"\\',
        "{n} of {keys} keys {{x}}": "{{x}} {keys} 个里的{n}",
        "{n} key{plural}": "{n} 个 key",
        ",": "、",
        "got {value}": "得到 {value}",
        "{n} lost": "丢了 {n}",
        "lost": "丢失",
        "subscript\x04lost": "lost",
        "kept": "kept",
        "label\x04kept": "保留",
    }
    code = translate_code(f"é = 0; result = {expression}", with_entries(entries))
    names = {"n": 3, "keys": {"lost": "x"}}
    exec(code, names)
    assert names["result"] == expected


def test_comments_are_translated_around_magics_and_long_strings_are_wrapped():
    source = '%load_ext redislab\n# One\n# line.\nx = ("long "\n     "text")  # Term'
    entries = {"One line.": "一行。", "Term": "术语", "long text": "长" * 40}
    assert translate_code(source, with_entries(entries)) == (
        f'%load_ext redislab\n# 一行。\nx = ("{"长" * 34}"\n     "{"长" * 6}")  # 术语'
    )


def test_cell_with_a_changed_string_is_tagged_and_keeps_its_english():
    cells = [
        {"cell_type": "code", "metadata": {}, "source": [source]}
        for source in ('print("one key")', 'print("one key", "two keys")')
    ]
    translated = translate_notebook({"cells": cells}, with_entries({"one key": "一个"}))["cells"]
    assert [(cell["source"], cell["metadata"]) for cell in translated] == [
        ('print("一个")', {}),
        ('print("一个", "two keys")', {"tags": ["untranslated"]}),
    ]
    assert cells[1]["metadata"] == {}


@pytest.mark.parametrize(
    ("call", "printed"),
    [
        ('print("keys:", 1)', "键：1"),
        ('print(1, "(lost)")', "1（丢失）"),
        ('print("keys:", 1, 2)', "键： 1 2"),
        ('print("keys:", *[1, 2])', "键： 1 2"),
        ('print("keys:", (1 + 2))', "键： 3"),
        ('print("keys:", 1, sep="|")', "键：|1"),
        ('name, n = "键", 1; print(f"{name:3} {n}")', "1 键"),
    ],
)
def test_print_drops_needless_spaces_but_never_joins_values(call, printed, capsys):
    entries = {"keys:": "键：", "(lost)": "（丢失）", "{name} {n}": "{n} {name}"}
    exec(translate_code(call, with_entries(entries)), {})
    assert capsys.readouterr().out.strip() == printed
