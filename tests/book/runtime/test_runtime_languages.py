"""The browser runtime's files for each language, and the worker's use of them."""

import gzip
import json
import re
from functools import partial

import pytest

from book.alive import host
from book.alive.failures import format_error
from book.tools.generated.playground import playground_form
from book.tools.runtime import bundle
from book.tools.runtime.alive import publish_languages
from book.tools.website.manifest import manifest
from redislab.i18n import UNTRANSLATED_MARK, messages, set_language, tr, use_language
from redislab.sheets.catalog import SHEETS

HAN = re.compile("[\u4e00-\u9fff]")
SHARED = ["alive/alive.json", "alive/page.1.js"]
SITE = [
    *SHARED,
    *("alive/en.sheet-templates.2.json", "alive/zh.catalog.3.bin"),
    *("book/welcome.html", "offline.js", "book.json"),
    *("zh/book/welcome.html", "zh/objects.inv", "zh/_static/locales/a.mo", "zh/book.json"),
]


@pytest.fixture
def replies(monkeypatch):
    """The messages of a worker, which speaks English again after the test."""
    sent = []
    monkeypatch.setattr(host, "post", lambda text: sent.append(json.loads(text)))
    monkeypatch.setattr(messages, "_catalogs", {})
    monkeypatch.setattr(host, "_notebook", None)
    yield sent
    set_language("en")


def test_each_edition_lists_its_own_files_and_the_shared_labs(tmp_path):
    for name in SITE:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name, encoding="utf-8")
    english, chinese = (json.loads(manifest(tmp_path / folder)) for folder in ("", "zh"))
    assert {*english["files"]} == {*SHARED, "alive/en.sheet-templates.2.json", "book/welcome.html"}
    labs = {f"../{name}" for name in [*SHARED, "alive/zh.catalog.3.bin"]}
    assert {*chinese["files"]} == {*labs, "book/welcome.html"}


def test_an_english_site_may_be_in_a_folder_that_is_named_like_a_language(tmp_path):
    (tmp_path / "zh" / "alive").mkdir(parents=True)
    (tmp_path / "zh" / "alive" / "alive.json").write_text("{}", encoding="utf-8")
    assert json.loads(manifest(tmp_path / "zh"))["files"] == ["alive/alive.json"]


@pytest.mark.translated
def test_worker_speaks_the_language_of_a_published_catalog(replies):
    files = {}

    def write_file(stem, content, extension):
        files[f"{stem}.{extension}"] = content
        return f"{stem}.{extension}"

    index = publish_languages(write_file)
    assert "catalog" not in index
    catalog = index["languages"]["zh"]["catalog"]
    host.use_catalog(catalog["language"], gzip.decompress(files[catalog["file"]]).decode())
    assert HAN.search(tr("Solution"))

    templates = json.loads(files[index["languages"]["zh"]["sheetTemplates"]])
    assert [each["name"] for each in templates] == list(SHEETS)
    assert not re.search("SOLUTION|HIDDEN TESTS", json.dumps(templates))
    request = {"do": "practice sheet", "number": 1, "sheet": "1"}
    host.hear(json.dumps(request | {"template": templates[0]["template"]}))
    notebook = replies[-1]["notebook"]
    assert notebook["metadata"]["redislab"]["language"] == "zh"
    assert HAN.search("".join(notebook["cells"][1]["source"]))


def test_english_templates_do_not_depend_on_the_language_of_the_build():
    with use_language("zh"):
        assert not HAN.search(bundle.sheet_templates().decode())


def test_playground_form_describes_the_same_runs_in_every_language():
    data = re.compile(r'(?:data-topology|data-path|value)="[^"]*"')
    english = playground_form()
    with use_language("zh"):
        chinese = playground_form()
    assert data.findall(chinese) == data.findall(english)
    assert chinese != english
    assert UNTRANSLATED_MARK not in english


@pytest.mark.parametrize(
    ("name", "typed", "value"),
    [("partition", "“c”", "c"), ("patience", "25\uff0c508", 25508), ("acknowledged", "203次", 203)],
)
def test_page_reads_an_input_methods_answer_as_the_grader_does(replies, name, typed, value):
    def run(source):
        with pytest.raises(StopIteration):
            host.hear(json.dumps({"do": "run", "cell": 1, "source": source})).send(None)
        return replies[-1]["outcome"]

    assert run(f"{name} = {typed}") == "failed"  # in a lesson, this is only Python
    assert run("from redislab.sheets import Sheet; sheet = Sheet('3')") == "ok"
    assert run(f"{name} = {typed}") == "ok"
    sheet, answer = (host.notebook().names[each] for each in ("sheet", name))
    read = partial(sheet.question(name).read, sheet.numbers(name))
    assert read(answer) == read(value)


@pytest.mark.translated
@pytest.mark.parametrize(
    ("language", "code", "is_explained"),
    [("zh", "def f()\uff1a", True), ("zh", "print('好\uff01'", False), ("en", "f()\uff1a", False)],
)
def test_syntax_error_explains_a_full_width_character(language, code, is_explained):
    with pytest.raises(SyntaxError) as raised:
        compile(code, "<cell 1>", "exec")
    with use_language(language):
        text = format_error(raised.value, "<cell 1>")["text"]
    assert bool(re.search("半角|half-width", text)) == is_explained


@pytest.mark.parametrize("code", ["x = \u201ca\u201d", "x = \u2018a\u2019"])
def test_syntax_error_explains_a_phones_curly_quotes(code):
    with pytest.raises(SyntaxError) as raised:
        compile(code, "<cell 1>", "exec")
    assert "Use straight quotes." in format_error(raised.value, "<cell 1>")["text"]
