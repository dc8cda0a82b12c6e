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
from contextlib import contextmanager

import pytest
from bs4 import BeautifulSoup

from book.tools.execute import last_run
from book.tools.lessons import lessons
from book.tools.site import Site
from tests.book.conftest import ROOT
from tests.book.smallbook import notebook, write_book

WAITS = """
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
def started(command):
    """Start a build, and terminate it when the block exits."""
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=ROOT, stdout=pipe, stderr=pipe, text=True) as build:
        try:
            yield build
        finally:
            build.terminate()


@pytest.mark.notebook
@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_reader_has_the_first_lesson_while_others_run_and_one_fails(tmp_path):
    books = {
        "good": notebook("print('all is well')", title="The Good Lesson"),
        "bad": notebook("print('so far')", "1 / 0", "print('after')", title="The Bad Lesson"),
        "slow": notebook(WAITS, title="The Slow Lesson"),
    }
    write_book(tmp_path, books)
    command = [sys.executable, "-m", "book.tools.build", "--root", tmp_path, "--serve", "--port=0"]
    with started(command) as build:
        address = ""
        while not address:
            line = build.stdout.readline()
            assert line, build.stderr.read()
            address = "".join(re.findall(r"http://\S+/", line))

        def fetch(path):
            with urllib.request.urlopen(address + path, timeout=60) as answer:
                return answer.read().decode()

        def article(name):
            return BeautifulSoup(fetch(f"{name}.html"), "html.parser").find("article")

        # The first lesson is ready; the pending one has a notice and already shows its text.
        assert "all is well" in article("good").get_text()
        assert article("slow").select(".lab-waiting")
        assert "building.js" in fetch("slow.html")
        news = json.loads(fetch("building.json?at=slow"))
        assert (news["total"], "slow" in news["lessons"], news["finished"]) == (3, True, False)

        (tmp_path / "go").touch()
        while not json.loads(fetch("building.json"))["finished"]:
            time.sleep(0.1)
        assert "it went on" in article("slow").get_text()
        assert (tmp_path / "tried").exists()
        assert "building.js" not in fetch("slow.html")
        assert_tells_of_the_failure(article("bad"))
        assert "failed" in article("book/status").get_text()
        build.send_signal(signal.SIGINT)
        _, errors = build.communicate()
    assert build.returncode == 1
    assert "bad.ipynb in world sim, cell 4 raised ZeroDivisionError" in errors
    assert "good.ipynb" not in errors
    assert_is_the_site_of_one_pass(tmp_path)


def assert_tells_of_the_failure(page):
    notice = page.select_one(".admonition.error")
    assert "make book" in notice.get_text()
    assert "division by zero" in page.select_one(notice.find("a")["href"]).get_text()
    assert [output.get_text().strip() for output in page.select(".output.stream")] == ["so far"]


def assert_is_the_site_of_one_pass(root):
    """Rebuild the pages from scratch, and check that the incremental build is byte-identical."""
    grown = (root / "_build" / "html").rename(root / "grown")
    for leftover in ("pages", "doctrees"):
        shutil.rmtree(root / "_build" / leftover)
    (root / "_build" / "site.txt").unlink()
    found = lessons(root)
    runs = {(one.name, one.world): last_run(root, one.name, one.world) for one in found}
    site = Site(root, found, {one.name: one.world for one in found})
    assert site.update(runs) == []
    site.close()
    names = sorted(path.relative_to(grown) for path in grown.rglob("*") if path.is_file())
    assert names == sorted(
        path.relative_to(site.html) for path in site.html.rglob("*") if path.is_file()
    )
    _, other, missing = filecmp.cmpfiles(grown, site.html, names, shallow=False)
    assert (list(map(str, other)), missing) == (["searchindex.js"], [])
    assert words(grown) == words(site.html)


def words(site):
    """Return the search index, without terms that no page contains anymore."""
    text = (site / "searchindex.js").read_text(encoding="utf-8")
    index = json.loads(text.removeprefix("Search.setIndex(").removesuffix(")"))
    for kind in ("terms", "titleterms"):
        index[kind] = {word: places for word, places in index[kind].items() if places != []}
    return index
