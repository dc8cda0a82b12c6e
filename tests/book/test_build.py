"""End-to-end test of building a small website while it is being served."""

import filecmp
import json
import re
import shutil
import signal
import subprocess
import sys
import time
import urllib.request
from contextlib import closing, contextmanager

import pytest
from bs4 import BeautifulSoup

from book.tools.lessons import lessons
from book.tools.running.execute import last_run
from book.tools.website.site import Site
from tests.book.conftest import ROOT
from tests.book.minimal_book import SPECIAL_FOLDER, notebook, write_book

pytestmark = pytest.mark.integration

FLAKY_LESSON = """
import os, time
while not os.path.exists("go"):
    time.sleep(0.05)
if not os.path.exists("tried"):
    open("tried", "w").close()
    raise TimeoutError("the machine is busy")
print("it went on")
"""
"""A lesson that waits for a file and fails once. It runs in parallel, so it is retried."""


@contextmanager
def running_build(command):
    """Start a build, and terminate it when the block exits."""
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=ROOT, stdout=pipe, stderr=pipe, text=True) as build:
        try:
            yield build
        finally:
            build.terminate()


@pytest.mark.notebook
@pytest.mark.timeout(900)
def test_site_is_served_while_lessons_run_and_a_failed_lesson_is_reported(tmp_path):
    books = {
        "good": notebook("print('all is well')", title="The Good Lesson"),
        "bad": notebook("print('so far')", "1 / 0", "print('after')", title="The Bad Lesson"),
        "slow": notebook(FLAKY_LESSON, title="The Slow Lesson"),
    }
    write_book(tmp_path, books)
    command = [sys.executable, "-m", "book.tools.build", "--root", tmp_path, "--serve", "--port=0"]
    with running_build(command) as build:
        address = ""
        while not address:
            line = build.stdout.readline()
            assert line, build.stderr.read()
            address = "".join(re.findall(r"http://\S+/", line))

        def fetch(path):
            with urllib.request.urlopen(address + path, timeout=60) as response:
                return response.read().decode()

        def article(name):
            return BeautifulSoup(fetch(f"{name}.html"), "html.parser").find("article")

        assert "Hello." in article("welcome").get_text()
        while "good" in json.loads(fetch("building.json?at=good"))["lessons"]:
            time.sleep(0.1)

        # The opened lesson is ready; the pending one has a notice and already shows its text.
        assert "all is well" in article("good").get_text()
        assert article("slow").select(".lab-waiting")
        assert (
            "it went on" in article("slow").select_one(".cell_input:-soup-contains(go)").get_text()
        )
        assert "building.js" in fetch("slow.html")
        progress = json.loads(fetch("building.json?at=slow"))
        assert (progress["total"], "slow" in progress["lessons"], progress["finished"]) == (
            3,
            True,
            False,
        )

        (tmp_path / "go").touch()
        while not json.loads(fetch("building.json"))["finished"]:
            time.sleep(0.1)
        assert "it went on" in article("slow").select_one(".output.stream").get_text()
        assert (tmp_path / "tried").exists()
        assert "building.js" not in fetch("slow.html")
        assert_shows_failure(article("bad"))
        assert "failed" in article("book/status").get_text()
        build.send_signal(signal.SIGINT)
        _, errors = build.communicate()
    assert build.returncode == 1
    assert "bad.ipynb in world sim, cell 4 raised ZeroDivisionError" in errors
    assert "good.ipynb" not in errors
    assert_matches_clean_build(tmp_path)


def test_downloads_cause_no_warning_in_a_folder_with_special_characters(tmp_path):
    root, lesson = tmp_path / SPECIAL_FOLDER, "notebooks/08-on-call/sentinel-in-containers"
    readme = root / "notebooks/08-on-call/containers/README.md"
    readme.parent.mkdir(parents=True)
    readme.write_text("# Not a page\n", encoding="utf-8")
    write_book(root, {lesson: notebook()})
    with closing(Site(root, lessons(root), {lesson: "sim"})) as site:
        assert site.update({}) == []
    assert (root / "_build" / "source" / readme.relative_to(root)).exists()


def assert_shows_failure(page):
    notice = page.select_one(".admonition.error")
    assert "make book" in notice.get_text()
    assert "division by zero" in page.select_one(notice.find("a")["href"]).get_text()
    assert [output.get_text().strip() for output in page.select(".output.stream")] == ["so far"]


def assert_matches_clean_build(root):
    """Rebuild the pages from scratch, and check that the incremental build is byte-identical."""
    incremental = (root / "_build" / "html").rename(root / "grown")
    for leftover in ("pages", "doctrees"):
        shutil.rmtree(root / "_build" / leftover)
    (root / "_build" / "site.txt").unlink()
    found = lessons(root)
    runs = {
        (lesson.name, lesson.world): last_run(root, lesson.name, lesson.world) for lesson in found
    }
    site = Site(root, found, {lesson.name: lesson.world for lesson in found})
    assert site.update(runs) == []
    site.close()
    names = sorted(
        path.relative_to(incremental) for path in incremental.rglob("*") if path.is_file()
    )
    assert names == sorted(
        path.relative_to(site.html) for path in site.html.rglob("*") if path.is_file()
    )
    _, different, missing = filecmp.cmpfiles(incremental, site.html, names, shallow=False)
    assert (different, missing) == ([], [])
