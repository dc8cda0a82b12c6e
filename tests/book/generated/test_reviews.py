"""The chapters' reviews: their place in the book, what they include, and their defaults."""

import ast
import posixpath
import re
import socket
import subprocess
from contextlib import contextmanager
from dataclasses import fields
from pathlib import Path
from tempfile import TemporaryDirectory

import nbformat
import pytest
import redis
from bs4 import BeautifulSoup
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from book.tools.generated.excerpts import EARLIER_SECTIONS, excerpt
from book.tools.generated.reviews import add_review_link, expand_review
from book.tools.lessons import REVIEWS, LessonError, lessons, pages, read_contents
from book.tools.website.dropped import is_dropped
from redislab.ring.proxy.settings import PoolConfig
from redislab.views.core.static_html import recording_html
from redislab.views.predictions import check, predict
from tests.book.conftest import ROOT
from tests.prerequisites import needs
from tests.versions.advice import REDIS_7, REDIS_8
from tests.versions.packages import programs_folder
from tests.waiting import until

LESSONS = lessons(ROOT)
CHAPTERS = {posixpath.dirname(lesson.name): lesson.name for lesson in LESSONS}  # to the last lesson
DEFAULT = re.compile(r"(?:`([^`]*)`|\N{EN DASH})(?: \(Redis 8: `([^`]*)`\))?")


def source(page):
    return (ROOT / f"{page}.md").read_text(encoding="utf-8")


def defaults(file, *, is_redis_8=False):
    """Return each setting in the reviews' tables for a file, with its default or None."""
    found = []
    for page in REVIEWS:
        for table in re.findall(rf"(?m)^\| in `{file}` .*\n.*\n((?:\|.*\n)+)", source(page)):
            for row in table.splitlines():
                name, default = row.split(" | ")[:2]
                old, new = DEFAULT.fullmatch(default).groups()
                found.append((name.strip("| `"), new if new and is_redis_8 else old))
    assert found
    return found


def test_every_chapter_ends_with_its_review():
    listed = pages(ROOT)
    following = {listed[listed.index(last) + 1]: folder for folder, last in CHAPTERS.items()}
    assert following == REVIEWS


@pytest.mark.parametrize("page", REVIEWS)
def test_review_has_six_to_ten_answers_that_link_to_its_chapter(page):
    answers = re.findall(r"(?s)<details>\n<summary>.*?</details>", source(page))
    assert 6 <= len(answers) <= 10
    assert [each for each in answers if f"](../{REVIEWS[page]}/" not in each] == []
    files = set(re.findall(r"(?m)^\| in `(.*?)`", source(page)))
    assert files <= {"redis.conf", "sentinel.conf", "nutcracker.yml"}, "check its defaults below"


@pytest.mark.parametrize("page", REVIEWS)
def test_review_includes_every_summary_of_its_chapter(page):
    own = [lesson for lesson in LESSONS if lesson.name.startswith(REVIEWS[page])]
    chapter = [(lesson, nbformat.v4.reads(lesson.path.read_text("utf-8"))) for lesson in own]
    text = expand_review(source(page), page, chapter)
    for _, notebook in chapter:
        prose = "\n".join(cell.source for cell in notebook.cells)
        points = re.findall(r"(?m)^- .*", prose.split("\n## Summary\n")[1].split("\n## ")[0])
        assert points
        assert [point for point in points if point not in text or point in source(page)] == []


def questions(cells):
    """Yield each prediction of a lesson's source: its name, its texts and the cells above it."""
    for at, cell in enumerate(cells):
        if cell.cell_type != "code" or " = predict(" not in cell.source:
            continue
        for node in ast.parse(cell.source).body:
            match node:
                case ast.Assign([ast.Name(name)], ast.Call(ast.Name("predict")) as call):
                    texts = [each.value for each in ast.walk(call) if type(each) is ast.Constant]
                    yield name, " ".join(map(str, texts)), cells[:at]


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.path.stem)
def test_every_prediction_comes_with_what_it_refers_to(lesson):
    """If this fails, add the section that is missing to `EARLIER_SECTIONS`."""
    earlier = dict(EARLIER_SECTIONS.get(lesson.path.stem, {}))
    for name, question, above in questions(nbformat.read(lesson.path, 4).cells):
        html = BeautifulSoup(excerpt(lesson, above, name), "html.parser")
        assert len(html.find_all("details")) == len(earlier.pop(name, [])), name
        setup = html.find_all("p", recursive=False)[-1]
        visible = [each for each in above if "hide-input" not in each.metadata.get("tags", [])]
        code = [each.source for each in visible if each.cell_type == "code"]
        if visible[-1].cell_type == "code":
            assert code[-1] in html.text, name
        elif visible[-1].source.rstrip().endswith("|"):
            assert html.find_all(recursive=False)[-1].name == "table", name

        # It has the latest definition of each function or class that it names.
        names = re.findall(r"\w+_\w+", question) + [each.text for each in setup.find_all("code")]
        for named in names:
            definition = re.compile(rf"(?m)^(?:async def|def|class) {re.escape(named)}\b")
            for cell in list(filter(definition.search, code))[-1:]:
                assert cell in html.text, (name, named)
        if re.search(r"\b(lines|table|code|settings) above\b", f"{setup.text} {question}"):
            assert html.find(["pre", "table"]), name
    assert earlier == {}


def test_earlier_sections_are_those_of_lessons():
    assert EARLIER_SECTIONS.keys() <= {lesson.path.stem for lesson in LESSONS}


def test_excerpt_has_its_section_without_hidden_code_and_other_questions(monkeypatch):
    def cell(code, *, html=None, tags=()):
        output = new_output("display_data", {"text/html": html} if html else {"text/plain": code})
        return new_code_cell(code, outputs=[output], metadata={"tags": list(tags)})

    other = predict("Another question?")
    cells = [
        new_markdown_cell("## 租约<!-- Leases -->\n\nNeeded.\n\n## Other\n\nUnrelated."),
        new_markdown_cell('Unrelated.\n\n## Own\n\n<a id="old"></a>\n\n[Setup](a.md) of $n^2$.'),
        cell("asks", html=recording_html(other.recording)),
        cell("reveals"),
        cell("checks", html=recording_html(check(other, 1).recording)),
        cell("hidden", html="<table><tr><td>row</td></tr></table>", tags=["hide-input"]),
        cell("x < 1"),
        new_markdown_cell('See <a href="#opening-lab">the lab</a>.'),
    ]
    lesson = LESSONS[0]
    monkeypatch.setitem(EARLIER_SECTIONS, lesson.path.stem, {"guess": ["leases"]})
    html = BeautifulSoup(excerpt(lesson, cells, "guess"), "html.parser")
    assert html.math.extract().msup
    assert " ".join(html.details.extract().stripped_strings).endswith("租约 Needed.")
    assert "".join(html.text.split()) == "Setupof.rowx<1x<1Seethelab."
    assert [link.attrs for link in html("a")] == [{"href": f"../{lesson.name}.html#opening-lab"}]


def test_translated_lesson_keeps_its_english_anchors_and_its_links():
    cells = [
        new_markdown_cell("## 小结<!-- Summary -->\n\n- [a](b.ipynb#c) [d](#e)\n\nWhat follows."),
        new_markdown_cell('### 1. 验证码<!-- 1. A code -->\n\n<a id="old"></a>'),
        new_code_cell(metadata={"tags": ["exercise"]}),
    ]
    lesson = LESSONS[0]
    chapter = [(lesson, new_notebook(cells=cells))]
    text = expand_review("<!-- review: summaries -->\n<!-- review: exercises -->", "x", chapter)
    assert f"[a](/{posixpath.dirname(lesson.name)}/b.ipynb#c) [d](/{lesson.name}.ipynb#e)" in text
    assert "What follows." not in text
    assert f'"a-code old"><a href="../{lesson.name}.html#a-code">1. 验证码</a>' in text
    with pytest.raises(LessonError, match="unknown review part 'sumaries'"):
        expand_review("<!-- review: sumaries -->", "x", chapter)


def test_course_keeps_a_review_only_with_its_chapter_and_links_from_its_last_lesson(tmp_path):
    first, last = "notebooks/04-cluster/one", "notebooks/04-cluster/two"
    (tmp_path / "_toc.yml").write_text(
        f"root: a\nparts:\n- chapters: [file: {first}, file: {last}, file: book/review-cluster]\n"
        "- chapters: [file: book/review-cache.md]\n- chapters: [file: notebooks/01-measure/b]",
        encoding="utf-8",
    )
    (tmp_path / "book").mkdir()
    (tmp_path / "book" / "review-cache.md").touch()
    assert pages(tmp_path) == ["a", first, last, "book/review-cluster", "notebooks/01-measure/b"]
    assert len(read_contents(tmp_path)["parts"]) == 2
    assert is_dropped(tmp_path, "book/review-cache")
    links = []
    for name in (first, last, "notebooks/01-measure/b"):
        add_review_link(tmp_path, name, notebook := new_notebook())
        links += [(name, re.findall(r"\]\((.*?)\)", cell.source)) for cell in notebook.cells]
    assert links == [(last, ["/book/review-cluster"])]


def test_reader_who_skips_an_optional_lesson_still_gets_the_review_link():
    linked = []
    for lesson in lessons(ROOT):
        add_review_link(ROOT, lesson.name, notebook := new_notebook())
        if notebook.cells and not lesson.optional:
            linked.append(lesson.path.parent)
    assert linked == sorted({lesson.path.parent for lesson in lessons(ROOT)})


def test_proxy_defaults_are_those_of_our_proxy():
    actual = {field.name: str(field.default).lower() for field in fields(PoolConfig)}
    stated = defaults("nutcracker.yml")
    assert [(name, default or "-1") for name, default in stated] == [
        (name, actual[name]) for name, _ in stated
    ]


@contextmanager
def real_server(name, config="", *options):
    """Start a server that has only a Unix socket, because by default it binds every address."""
    needs(name)
    with TemporaryDirectory() as folder:  # a socket's path must be short
        path, file = f"{folder}/socket", Path(folder, "conf")
        file.write_text(f"port 0\nunixsocket {path}\n{config}\n", encoding="utf-8")
        command = [programs_folder(name) / "redis-server", file, *options]
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as process:
            try:
                with socket.socket(socket.AF_UNIX) as probe:
                    until(lambda: probe.connect_ex(path) == 0, "the server listens")
                with redis.Redis(unix_socket_path=path, decode_responses=True) as client:
                    yield client
            finally:
                process.kill()


@pytest.mark.redis
@pytest.mark.parametrize("server", [REDIS_7, REDIS_8])
def test_defaults_are_those_of_real_redis(server):
    stated = defaults("redis.conf", is_redis_8=server == REDIS_8)
    spelled = {'""': "", "1mb": str(2**20)}
    with real_server(server) as client:
        actual = [(name, client.config_get(name).get(name)) for name, _ in stated]
    assert [(name, spelled.get(default, default)) for name, default in stated] == actual

    stated = defaults("sentinel.conf", is_redis_8=server == REDIS_8)
    with socket.create_server(("127.0.0.1", 0)) as master:
        monitor = f"sentinel monitor mymaster 127.0.0.1 {master.getsockname()[1]} 1"
        with real_server(server, monitor, "--sentinel") as client:
            state = client.sentinel_master("mymaster", return_responses=True)
    assert stated == [(name, str(state[name])) for name, _ in stated]
