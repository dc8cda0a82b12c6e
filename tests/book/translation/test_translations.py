"""Every translation agrees with its English. A missing one fails nothing, so it blocks no edit."""

import ast
import json
import os
import re
import shutil
import string
import subprocess
import sys
from functools import cache

import nbformat
import pytest
from babel.messages.pofile import read_po
from bs4 import BeautifulSoup
from nbformat.v4 import new_code_cell, new_markdown_cell

from book.tools.editions import Edition, translated_files, write_for_reader
from book.tools.lessons import lessons
from book.tools.solutions import read_notebook
from book.tools.translation import catalogs, shared_strings
from book.tools.translation.__main__ import main
from book.tools.translation.agreement import disagreements
from book.tools.translation.sources import Message, catalog_sources
from book.tools.translation.written_in import is_written_in
from redislab.i18n import ENGLISH, languages
from tests.book.minimal_book import notebook, write_book
from tests.conventions.source_files import ROOT

LANGUAGES = [each for each in languages() if each != ENGLISH]
SOURCES = {path: find for each in LANGUAGES for path, find in catalog_sources(ROOT, each).items()}
LESSON = "notebooks/01-measure/small"
LESSON_CATALOG = "book/locale/de/01-measure/small.po"


@pytest.mark.parametrize("path", SOURCES, ids=lambda path: path.relative_to(ROOT).as_posix())
def test_numbers_placeholders_links_and_code_agree_in_every_entry(path):
    catalog = catalogs.read(path)
    assert [(each.text, why) for each, why in catalogs.problems(catalog, SOURCES[path]())] == []
    if path.exists():
        with path.open("rb") as file:
            entries = [each for each in read_po(file) if each.id and not each.fuzzy]
        by_babel = [[*each.string] if each.pluralizable else [each.string] for each in entries]
        assert list(catalog.messages.values()) == [forms for forms in by_babel if all(forms)]


@pytest.mark.parametrize(
    ("english", "translation", "kind", "problem"),
    [
        ("It takes 30 s.", "需要 3 秒。", "markdown", "lacks the number 30"),
        ("It takes 1,000 s.", "需要 1,000 秒或 5 天。", "code", "adds the number 5"),
        ("1.2 million keys", "12 万个 key", "code", "lacks the number 1,200,000"),
        ("1.2 million keys", "120 万个 key", "code", None),
        ("Use `GET`.", "使用 `SET`。", "markdown", "lacks the code `GET`"),
        ("[One](a.md#x)", "[一](a.md#y)", "markdown", "lacks the link a.md#x"),
        ("A {term}`slot`.", "{term}`槽`。", "markdown", "lacks the link target slot"),
        ('<a id="x"></a>Text', "文字", "markdown", 'lacks the tag <a id="x">'),
        ("$p = 1$ holds", "$p = q$ 成立", "markdown", "lacks the formula $p = 1$"),
        ("| one | two |", "| 一二 |", "markdown", "lacks the marker |"),
        ("**Note:** locks", "**注意：**锁", "markdown", "shows a raw *"),
        ("{node} is down", "{节点} 宕机", "message", "lacks the placeholder {node}"),
        ("{rate:.1f} a second", "每秒 {rate}", "message", "adds the placeholder {rate}"),
        ("{node} is down", "{node} 宕机 {", "message", "adds the brace {"),
        ("Three {term}`slots <slot>`.", "3 个{term}`槽 <slot>`。", "markdown", None),
        ("{n} key{plural}", "{n} 个 key", "code", None),
    ],
)
def test_disagreement_is_found(english, translation, kind, problem):
    found = "; ".join(disagreements(english, translation, kind))
    assert problem in found if problem else not found


def test_every_message_is_a_literal_that_gets_exactly_its_placeholders():
    problems, calls = [], 0
    for file in [*ROOT.glob("redislab/**/*.py"), *ROOT.glob("book/**/*.py")]:
        source = file.read_text(encoding="utf-8")
        for call in ast.walk(ast.parse(source if "redislab.i18n" in source else "")):
            name = getattr(getattr(call, "func", None), "id", "")
            if name not in {"tr", "trn", "trc", "tr_record"}:
                continue
            calls += 1
            text, given = call.args[name in {"trn", "trc"}], {each.arg for each in call.keywords}
            if isinstance(text, ast.JoinedStr | ast.BinOp):
                problems.append(f"{file}:{call.lineno} assembles its message")
            elif isinstance(text, ast.Constant) and None not in given:
                template = re.sub(r"%\{.*?\}", "", text.value)  # plotly fills these in
                fields = {each[1] for each in string.Formatter().parse(template)} - {None}
                if fields - given - ({"count"} if name == "trn" else set()):
                    problems.append(f"{file}:{call.lineno} lacks a value")
    assert calls > 1000
    assert problems == []


@cache
def files_of(language):
    return translated_files(Edition(ROOT, language))


@pytest.mark.translated
@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.name)
def test_only_the_translation_of_a_lesson_counts_as_written_in_chinese(lesson):
    assert not Edition(ROOT, "zh").is_original(lesson.name)
    cells = json.loads(files_of("zh")[f"{lesson.name}.ipynb"])["cells"]
    texts = ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown"]
    assert is_written_in("zh", "\n\n".join(texts))


def logic(source):
    """Return a cell's syntax tree with all strings blanked, including `print`'s separator."""

    class Blank(ast.NodeTransformer):
        def visit_Constant(self, node):
            return ast.Constant("") if isinstance(node.value, str) else node

        def visit_Call(self, node):
            if getattr(node.func, "id", "") == "print" and not node.keywords:
                node.keywords = [ast.keyword("sep", ast.Constant(" "))]  # the default
            return self.generic_visit(node)

        def visit_JoinedStr(self, node):
            return ast.Constant("")

    python = "" if source.startswith("%%") else re.sub(r"(?m)^%\w.*", "", source)
    return ast.dump(Blank().visit(ast.parse(python)))


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.name)
def test_translated_code_differs_only_in_its_strings(lesson, language):
    english = read_notebook(lesson.path).cells
    translated = json.loads(files_of(language)[f"{lesson.name}.ipynb"])["cells"]
    for cell, original in zip(translated, english, strict=True):
        if cell["cell_type"] == "code":
            source = cell["source"].partition("\n\nfrom redislab import set_language")[0]
            assert logic(source) == logic("".join(original["source"]))


@pytest.mark.parametrize("language", LANGUAGES)
def test_no_lesson_translates_a_string_that_other_code_depends_on(language):
    assert list(shared_strings.problems(ROOT, language)) == []


@pytest.mark.parametrize(
    ("editable", "hidden", "module", "is_found"),
    [
        ('row = {"found": 1}', 'row["found"]', "", True),
        ('row["found"]', 'row = {"found": 1}', "", True),
        ('experiment("found")', 'bill.get("found")', "", True),
        ("", 'bill = {"found": 1}; bill.get("found")', "", True),
        ('client.incr("found")', 'client.incr("found")', "", True),
        ('client.incr("found")', "%redis GET found", "", True),
        ("""print(f"{row['found']}")""", 'row = {"found": 1}', "", True),
        ('state = "not found"', '"found" in state', "", True),
        ('reply == "found"', "", "", True),
        ('draw({"found": 1})', "", 'row[tr("found")]', True),
        ('draw({"found": 1})', "", 'row["found"]', True),
        ('row.get("found")', "", 'row = {tr("found"): 1}', True),
        ('print("found")', 'row["found"]', "", False),
        ('row = {"found": 1}; row["found"]', "row.values()", "", False),
        ("", 'row["found"]', 'row = {tr("found"): 1}', False),
    ],
)
def test_string_that_other_code_depends_on_is_found(editable, hidden, module, is_found):
    def translate(text, _context):
        return text.replace("found", "gefunden")

    cells = [new_code_cell(editable), new_code_cell(hidden, metadata={"tags": ["hide-input"]})]
    uses = [
        *shared_strings.cell_uses(cells, translate),
        *shared_strings.module_uses("lesson", module, translate),
    ]
    assert bool(shared_strings.conflicts(uses)) == is_found


def write_lesson(root, text):
    lesson = notebook('print("Good morning")', title="A Small Lesson")
    lesson.cells += [new_markdown_cell(f"## The Summary\n\n{text}\n\nSee [above](#the-summary).")]
    nbformat.write(lesson, root / f"{LESSON}.ipynb")


@pytest.fixture
def german_book(tmp_path):
    """Start a third language as the tool's README says, and translate one lesson."""
    (tmp_path / LESSON).parent.mkdir(parents=True)
    write_book(tmp_path, {LESSON: notebook()})
    write_lesson(tmp_path, "It takes 30 seconds.")
    assert main(["update", "de", "--root", str(tmp_path)]) == 0
    text = (tmp_path / LESSON_CATALOG).read_text(encoding="utf-8")
    for english, german in {
        "A Small Lesson": "Eine kleine Lektion",
        "Good morning": "Guten Morgen",
        "The Summary": "Die Zusammenfassung",
        "It takes 30 seconds.": "Es dauert 30 Sekunden.",
        "See [above](#the-summary).": "Siehe [oben](#the-summary).",
    }.items():
        text = text.replace(f'"{english}"\nmsgstr ""', f'"{english}"\nmsgstr "{german}"')
    (tmp_path / LESSON_CATALOG).write_text(text, encoding="utf-8")
    return tmp_path


@pytest.mark.end_to_end
def test_changed_passage_is_english_until_it_is_translated_again(german_book, capsys):
    def run(command):
        capsys.readouterr()
        return main([command, "--root", str(german_book)]), capsys.readouterr().out

    def lesson():
        return translated_files(Edition(german_book, "de"))[f"{LESSON}.ipynb"].decode()

    assert "Es dauert 30" in lesson()
    assert LESSON_CATALOG not in run("missing")[1]
    write_lesson(german_book, "It takes 40 seconds.")
    for _ in range(2):  # an update offers the old translation to the translator, not to readers
        assert "[EN] It takes 40 seconds." in lesson()
        assert "Es dauert" not in lesson()
        assert "Siehe" in lesson()
        assert f"{LESSON_CATALOG}: It takes 40 seconds." in run("missing")[1]
        assert run("check")[0] == run("update")[0] == 0
    catalog = german_book / LESSON_CATALOG
    catalog.write_text(catalog.read_text("utf-8").replace("#, fuzzy\n", ""), encoding="utf-8")
    code, output = run("check")
    assert (code, "lacks the number 40" in output) == (1, True)


def test_update_keeps_a_long_previous_text_on_one_line(tmp_path):
    """gettext and its editors refuse a file with a line break inside a string."""
    path, text = tmp_path / "page.po", "It takes a long time. " * 5
    path.write_text(f'msgid "{text}"\nmsgstr "Es dauert."\n', encoding="utf-8")
    changed = Message(f"{text}Wait.", "markdown", "page.md")
    catalogs.write(path, catalogs.updated(path, [changed], "de"))
    assert f'#| msgid "{text}"' in path.read_text(encoding="utf-8").splitlines()


def test_cell_with_a_changed_string_is_marked(german_book):
    path = german_book / f"{LESSON}.ipynb"
    path.write_text(path.read_text("utf-8").replace("morning", "night"), encoding="utf-8")
    cells = json.loads(translated_files(Edition(german_book, "de"))[f"{LESSON}.ipynb"])["cells"]
    assert cells[2]["source"] == 'print("Good night")\n# [EN]'


def test_notebooks_for_jupyterlab_follow_the_book_but_keep_edits(german_book):
    edition, folder = Edition(german_book, "de"), german_book / "mine"
    lesson = folder / f"{LESSON}.ipynb"
    write_for_reader(edition, folder)
    write_lesson(german_book, "It takes 40 seconds.")
    assert write_for_reader(edition, folder) == []
    assert "40 seconds" in lesson.read_text(encoding="utf-8")
    lesson.write_text("my work", encoding="utf-8")
    write_lesson(german_book, "It takes 50 seconds.")
    assert write_for_reader(edition, folder) == [f"{LESSON}.ipynb"]
    assert lesson.read_text(encoding="utf-8") == "my work"


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
def test_third_language_needs_only_catalogs(german_book):
    # The build and its kernels import the package from the project, with the new catalogs.
    package = german_book / "redislab"
    shutil.copytree(ROOT / "redislab", package, dirs_exist_ok=True)
    command = [sys.executable, "-m", "book.tools.build", "--editions", "de"]
    variables = os.environ | {"PYTHONPATH": os.pathsep.join(map(str, [german_book, ROOT]))}
    subprocess.run(command, cwd=german_book, env=variables, check=True)
    site = german_book / "_build" / "html"
    german, english = (
        BeautifulSoup((folder / f"{LESSON}.html").read_text(encoding="utf-8"), "html.parser")
        for folder in (site / "de", site)
    )
    assert german.html["lang"] == "de"
    assert german.select_one(".cell_output").text.strip() == "Guten Morgen"
    assert german.select_one("#the-summary h2").text.startswith("Die Zusammenfassung")
    assert english.select_one(".lab-language").text == "Deutsch"
