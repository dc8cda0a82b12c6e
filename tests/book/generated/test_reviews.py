"""The chapters' reviews: their place in the book, what they include, and their defaults."""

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
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from book.tools.generated.reviews import add_review_link, expand_review
from book.tools.lessons import REVIEWS, LessonError, lessons, pages, read_contents
from book.tools.website.dropped import is_dropped
from redislab.ring.proxy.settings import PoolConfig
from tests.book.conftest import ROOT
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
def test_review_has_six_to_eight_answers_that_link_to_its_chapter(page):
    answers = re.findall(r"(?s)<details>\n<summary>.*?</details>", source(page))
    assert 6 <= len(answers) <= 8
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


def test_proxy_defaults_are_those_of_our_proxy():
    actual = {field.name: str(field.default).lower() for field in fields(PoolConfig)}
    stated = defaults("nutcracker.yml")
    assert [(name, default or "-1") for name, default in stated] == [
        (name, actual[name]) for name, _ in stated
    ]


@contextmanager
def real_server(name, config="", *options):
    """Start a server that has only a Unix socket, because by default it binds every address."""
    programs = programs_folder(name) or pytest.skip(f"{name} is not installed")
    with TemporaryDirectory() as folder:  # a socket's path must be short
        path, file = f"{folder}/socket", Path(folder, "conf")
        file.write_text(f"port 0\nunixsocket {path}\n{config}\n", encoding="utf-8")
        command = [programs / "redis-server", file, *options]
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
