"""Any MyST is translated or copied intact, and is read as Jupyter Book reads it."""

import io
import re

import pytest
import yaml
from docutils import nodes
from docutils.core import publish_doctree
from hypothesis import given
from hypothesis import strategies as st
from markdown_it.renderer import RendererHTML
from myst_parser.config.main import MdParserConfig
from myst_parser.parsers.docutils_ import Parser
from myst_parser.parsers.mdit import create_md_parser

from redislab.i18n.markdown import translate_markdown
from redislab.i18n.myst import headings, parser
from tests.conventions.source_files import ROOT

CONFIG = yaml.safe_load((ROOT / "_config.yml").read_text(encoding="utf-8"))
EXTENSIONS = CONFIG["parse"]["myst_enable_extensions"]

# In each sample, every "yes" must be translated, and nothing else may change.
STANDARD = [
    "```{warning}\nyes\n```",
    ":::{note}\nyes\n:::",
    ":::{note} yes\n:::",
    "~~~{admonition} yes\n:class: no\n\nyes\n~~~",
    "::::{admonition} yes\nyes\n:::{tip}\n- yes\n\n```python\nno()  # yes\n```\n:::\n::::",
    "::::{note}\n:::{tip}\nyes\n:::\n::::",
    "````{note}\n```{warning}\n---\nclass: no\n---\nyes\n```\n````",
    "```{figure} no.png\n:name: no\n:width: 50%\n\nyes\n\nyes\n```",
    ":::{list-table} yes\n:header-rows: 1\n\n* - yes\n  - `no`\n* - yes\n  - yes\n:::",
    "```{epigraph}\nyes\n\n-- yes\n```",
    ":::no\nyes\n:::",
    "| yes | b |\n| --- | --- |\n| `no` | 1 |\n| yes | \\| |",
    "yes | b\n--- | ---\nyes | 1",
    "1) yes\n2) yes\n\n   yes\n   * [X] yes",
    "-\tyes\n\n\tyes",
    ">yes\n>\n> > yes",
    "yes\n===\n\nyes\n---\n\n### yes ###",
    "yes\n\n    no\n    # no",
    "yes[^no]\n\n[^no]: yes\n\n    yes",
    "[yes][a]\n\n[a]: https://no.example 'no'",
    "yes\n: yes\n\n  yes",
    "yes  \nyes\\\nyes",
    "(no)=\n# yes\n% no\n\n{#also-no .no}\nyes",
    "$$\n\\text{yes} = no\n$$ (no)\n\n```{math}\n\\text{yes} no\n```",
    "```{code-block} python\n:name: no\nno = 1  # yes\n```",
    '```bash\nno || echo "A yes."\necho "no no" > no\necho "A $no."\nno  # echo "A yes."\n```',
    "````markdown\n# no\n```{note}\nno\n```\n````",
    "![yes](no.png)\n\n![](no.png){width=50px}",
    '<div class="no"\n  title="no > no">\n<p>yes <b>yes</b></p>\n</div>',
    "<script>\nno()\n\nno()\n</script>\n\n<!-- no\n\nno -->",
    "<details>\n<summary>yes</summary>\n\nyes\n\n</details>",
]
OTHERS = [
    "```{unknown} no\n:no: no\nno\n```",
    "```{eval-rst}\n.. note:: no\n```",
    ":::{card} yes\nyes\n^^^\nyes\n+++\nyes\n:::",
    "::::{tab-set}\n:::{tab-item} yes\n:sync: no\nyes\n:::\n::::",
    "{{ no }}\n\n+++ no",
    "<!--=no-->1<!--/--> yes",
    "\u3000\nyes",
    "```{note}\nyes",
]
PLACES = {
    "alone": lambda text: text,
    "with CRLF": lambda text: text.replace("\n", "\r\n"),
    "after front matter": lambda text: f"\ufeff---\nno: no\n---\n{text}\n",
    "in a directive": lambda text: f"::::::{{note}}\n\n{text}\n::::::",
    "in a quote": lambda text: re.sub("(?m)^", "> ", text.expandtabs(4)),
    "in a list": lambda text: "10. yes\n\n" + re.sub("(?m)^", "    ", text),
}


def translate(text, _context):
    return text.replace("yes", "是").replace("no", "no" if "yes" in text else "WRONG")


def document(text):
    """Return what myst-parser makes of a text, which must not cause a warning."""
    warnings = io.StringIO()
    settings = {"myst_enable_extensions": EXTENSIONS, "warning_stream": warnings}
    tree = publish_doctree(text, parser=Parser(), settings_overrides=settings)
    assert warnings.getvalue() == ""
    return tree


@pytest.mark.parametrize("sample", STANDARD + OTHERS)
def test_all_prose_is_translated_and_nothing_else(sample):
    for place, put in PLACES.items():
        text = put(sample)
        assert translate_markdown(text, translate) == text.replace("yes", "是"), place


@pytest.mark.parametrize("sample", STANDARD)
def test_marks_leave_the_structure_as_it_is(sample):
    marked = translate_markdown(sample, lambda *_: None)
    before, after = (
        [node.tagname for node in document(text).findall(nodes.Element)]
        for text in (sample, marked)
    )
    assert after == before
    assert ("[EN]" in marked) == ("yes" in sample)


@pytest.mark.parametrize(
    "options",
    [
        ":alt: A cat\n:width: 5px",
        ":alt: 'A cat'",
        ":alt: A\n:  cat",
        "---\nalt: >\n  A\n  cat\nwidth: 5px\n---",
    ],
)
def test_alternative_text_is_translated(options):
    text = f"```{{figure}} a.png\n{options}\n```"
    for found, expected in (('猫: "a" #1', '猫: "a" #1'), (None, "[EN] A cat")):
        translated = translate_markdown(text, lambda english, _, x=found: {"A cat": x}[english])
        assert next(document(translated).findall(nodes.image))["alt"] == expected


def test_wrapped_passage_in_containers_is_one_text():
    text = "> - One\r\n>   more\r\nline.\r\n>\r\n> ```{glossary}\r\n> Key\r\n>   One\r\n> ```"
    entries = {"One more line.": "一行。", "Key": "键", "One": "一"}
    assert translate_markdown(text, lambda english, _: entries[english]) == (
        "> - 一行。\r\n>\r\n> ```{glossary}\r\n> 键\r\n> Key\r\n>   一\r\n> ```"
    )


PIECES = [*"\n\n\n\r\t \0\u3000\x0c#>-:|=\\", "```", ":::", "{note}", "{glossary}", "<p>", "$$"]
PIECES += ["yes", "yes", "\n  ", "- ", ": ", "[^a]: ", ":alt: ", "---", "<summary>", "1. "]


@given(st.lists(st.sampled_from(PIECES), max_size=30).map("".join))
def test_any_text_is_unchanged_by_a_translation_into_itself(text):
    assert translate_markdown(text, lambda english, _: english, anchors=True) == text


def test_parser_has_the_block_rules_of_the_book():
    theirs = create_md_parser(MdParserConfig(enable_extensions=set(EXTENSIONS)), RendererHTML)
    assert set(parser().get_active_rules()["block"]) == set(theirs.get_active_rules()["block"])


def test_headings_are_not_taken_from_code_or_comments():
    text = (
        "```bash\n# no\n```\n<!--\n# no\n-->\n> # no\n\nA `b`\r\n===\r\n## 练习<!-- Exercises -->\n"
    )
    assert [(each.level, each.title, text[each.start : each.end]) for each in headings(text)] == [
        (1, "A `b`", "A `b`\r\n==="),
        (2, "练习", "## 练习<!-- Exercises -->"),
    ]
