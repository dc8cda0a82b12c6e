"""A served build makes the welcome page first, then the labs and pages, and then the lessons."""

import argparse
import json
import re
import threading
import time
import urllib.request
from contextlib import closing
from io import StringIO
from pathlib import Path
from queue import SimpleQueue

import pytest
from bs4 import BeautifulSoup

from book.tools import build
from book.tools.editions import Edition
from book.tools.lessons import lessons
from book.tools.running import runner
from book.tools.running.execute import Run
from book.tools.terminal import Terminal
from book.tools.website.site import Site
from tests.book.minimal_book import notebook, write_book

LESSONS = {
    "first": notebook(),
    "second": notebook(),
    "measures": notebook(world="live", alone=True),
}


class Stages:
    """Stands in for the site and the lessons. Each stage runs until the test finishes it."""

    def __init__(self, root: Path) -> None:
        self.edition = Edition(root)
        self.html = root / "_build" / "html"
        self.html.mkdir(parents=True)
        self.lessons = lessons(root)
        self.worlds = {lesson.name: lesson.world for lesson in self.lessons}
        self.output = StringIO()
        self.published: list[str] = []
        self._started: SimpleQueue[str] = SimpleQueue()
        self._gates: dict[str, threading.Event] = {}
        self._ending = False

    def expect(self, *names: str) -> None:
        """Assert that exactly these stages start next, in any order."""
        assert sorted(self._started.get(timeout=60) for _ in names) == sorted(names)
        assert self._started.empty()

    def finish(self, name: str) -> None:
        self._gates.pop(name).set()

    def finish_all(self) -> None:
        """Let the build run to its end."""
        self._ending = True
        for gate in list(self._gates.values()):
            gate.set()

    def wait_for_progress(self, condition) -> dict:
        while not condition(news := self.get("building.json")[1]):
            time.sleep(0.01)
        return news

    def get(self, path: str) -> tuple[int, dict]:
        [address, *_] = re.findall(r"http://\S+/", self.output.getvalue())
        with urllib.request.urlopen(address + path, timeout=60) as response:
            return response.status, json.load(response)

    def _run(self, name: str) -> None:
        gate = self._gates[name] = threading.Event()
        self._started.put(name)
        if not self._ending:
            gate.wait()

    def needs_full_build(self) -> bool:
        return True

    def publish_welcome_page(self) -> None:
        self._run("welcome")

    def add_labs(self) -> str:
        self._run("labs")
        (self.html / "alive").mkdir()
        (self.html / "alive" / "alive.json").write_text('{"page": "page.js"}', encoding="utf-8")
        return ""

    def update(self, runs) -> list[str]:
        self._run("pages")
        self.published = sorted(name for name, _ in runs)
        return []

    def close(self) -> None:
        pass

    def run_notebook(self, _root, lesson, world, *_) -> Run:
        self._run(lesson.name)
        return Run(lesson.name, lesson.title, world, "", {}, 1.0, "")


@pytest.fixture
def start_build(tmp_path, monkeypatch):
    """Return a function that starts a build with stand-ins for its stages, and returns those."""
    write_book(tmp_path, LESSONS)
    stages, servers, builds = Stages(tmp_path), [], []
    open_server = build.open_server

    def open_and_remember(*arguments):
        servers.append(open_server(*arguments))
        return servers[-1]

    monkeypatch.setattr(build, "Site", lambda *_: stages)
    monkeypatch.setattr(build, "open_server", open_and_remember)
    monkeypatch.setattr(build, "_wait_for_interrupt", lambda _: None)
    monkeypatch.setattr(runner, "run_notebook", stages.run_notebook)
    monkeypatch.setattr(runner, "PAGE_UPDATE_SECONDS", float("inf"))

    def start(*, cores, serve=True):
        monkeypatch.setattr(runner, "_core_count", lambda: cores)
        options = argparse.Namespace(
            root=tmp_path, world=None, every_world=False, quick=False, jobs=4, serve=serve, port=0
        )
        options.editions, options.sample_translations = [], False
        arguments = (options, Terminal(stages.output))
        builds.append(threading.Thread(target=build._build, args=arguments, daemon=True))
        builds[-1].start()
        return stages

    yield start
    stages.finish_all()
    for thread in builds:
        thread.join()
    for server in servers:
        server.shutdown()
        server.server_close()


@pytest.mark.integration
def test_on_two_cores_the_lessons_yield_to_the_welcome_page_and_the_labs(start_build):
    stages = start_build(cores=2)
    stages.expect("welcome")
    assert "http" not in stages.output.getvalue()
    stages.finish("welcome")
    stages.expect("labs", "pages")
    assert stages.get("alive/alive.json") == (202, {})
    assert stages.wait_for_progress(lambda news: news["seconds"])["pages"] is False
    stages.finish("pages")
    stages.expect("first")
    assert stages.get("building.json")[1]["pages"] is True
    stages.finish("labs")
    stages.expect("second")
    assert stages.get("alive/alive.json") == (200, {"page": "page.js"})


@pytest.mark.integration
def test_measuring_lesson_waits_for_the_labs_and_the_pages(start_build):
    stages = start_build(cores=8)
    stages.expect("welcome")
    stages.finish("welcome")
    stages.expect("labs", "pages", "first", "second")
    for name in ("pages", "first", "second"):
        stages.finish(name)
    stages.expect("pages")  # once for both lessons
    stages.finish("pages")
    stages.wait_for_progress(lambda news: list(news["lessons"]) == ["measures"])
    stages.expect()
    stages.finish("labs")
    stages.expect("measures")
    stages.finish("measures")
    stages.expect("pages")


@pytest.mark.integration
def test_finished_lesson_is_published_at_once_when_a_reader_opens_it(start_build):
    stages = start_build(cores=8)
    stages.expect("welcome")
    stages.finish("welcome")
    stages.expect("labs", "pages", "first", "second")
    stages.finish("pages")
    stages.finish("first")
    while "1/3" not in stages.output.getvalue():
        time.sleep(0.01)
    stages.get("building.json?at=first")
    stages.expect("pages")
    stages.finish("pages")
    stages.wait_for_progress(lambda news: "first" not in news["lessons"])
    assert stages.published == ["first"]


def test_without_a_reader_the_pages_are_built_once_alongside_the_labs(start_build):
    stages = start_build(cores=2, serve=False)
    stages.expect("first", "second")
    stages.finish("first")
    stages.finish("second")
    stages.expect("measures")
    stages.finish("measures")
    stages.expect("labs", "pages")


@pytest.mark.end_to_end
def test_welcome_page_is_published_with_its_navigation_and_placeholders(tmp_path):
    write_book(tmp_path, {"lesson": notebook("print(1)", title="The Lesson")})
    (tmp_path / "welcome.md").write_text("# Welcome\n\n[Start](lesson.ipynb)\n", encoding="utf-8")
    site = Site(tmp_path, lessons(tmp_path), {"lesson": "sim"})

    def page(name):
        return BeautifulSoup((site.html / f"{name}.html").read_bytes(), "html.parser")

    assert site.needs_full_build()
    site.publish_welcome_page()
    early = page("welcome")
    assert early.select_one("article a.reference")["href"] == "lesson.html"
    assert page("lesson").select(".lab-placeholder")
    assert site.needs_full_build()
    assert site.update({}) == []
    site.close()
    for part in ("article", ".bd-links"):
        assert early.select_one(part) == page("welcome").select_one(part)
    assert not page("lesson").select(".lab-placeholder")
    assert not site.needs_full_build()


@pytest.mark.end_to_end
def test_changed_script_is_published_although_no_page_has_changed(tmp_path):
    write_book(tmp_path, {"lesson": notebook("print(1)")})
    script = tmp_path / "redislab/views/static/example.js"
    script.parent.mkdir(parents=True, exist_ok=True)
    for text in ("before();", "after();"):
        script.write_text(text, encoding="utf-8")
        with closing(Site(tmp_path, lessons(tmp_path), {"lesson": "sim"})) as site:
            assert site.update({}) == []
        assert (site.html / "_static/redislab/example.js").read_text(encoding="utf-8") == text
