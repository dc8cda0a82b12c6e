"""Browser tests of the progress that pages show while the build is still running lessons."""

import threading

import pytest

from book.tools.serve import BuildProgress, address, open_server
from tests.book.conftest import ROOT, Reader

pytestmark = pytest.mark.browser

PAGE_TEMPLATE = """<!doctype html>
<html lang="en" data-content_root="./"><head><title>{title}</title></head><body>
<nav class="bd-links"><a class="reference internal" href="first.html">First</a>
<a class="reference internal" href="second.html">Second</a>
<a class="reference internal" href="third.html">Third</a></nav>
<article><h1>{title}</h1>{content}</article></body></html>
"""
WAITING_NOTICE_HTML = (
    '<div class="admonition lab-waiting"><p>It has not run</p><p>Start make book.</p></div>'
)
TALL_SECTIONS_HTML = "".join(
    f'<section id="part-{n}"><h2>Part {n}</h2><p style="height: 900px">Words.</p></section>'
    for n in range(4)
)


@pytest.fixture
def building(tmp_path, chromium):
    """Serve a small website whose second lesson is running and whose third is queued."""
    for name, content in (
        ("first", ""),
        ("second", WAITING_NOTICE_HTML + TALL_SECTIONS_HTML),
        ("third", WAITING_NOTICE_HTML),
    ):
        page = PAGE_TEMPLATE.format(title=name.title(), content=content)
        (tmp_path / f"{name}.html").write_text(page, encoding="utf-8")
    state = BuildProgress()
    running, waiting = {"state": "running", "seconds": 40}, {"state": "waiting", "seconds": 0}
    lessons = {"second": running, "third": waiting}
    state.news = {"lessons": lessons, "total": 3, "seconds": 100}
    with open_server(tmp_path, 0, state) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        yield state, tmp_path, address(server)
        server.shutdown()
        thread.join()


PROGRESS_MARKS_SCRIPT = (
    "return [...document.querySelectorAll('.lab-building')].map((one) => one.title)"
)


def test_navigation_marks_pending_lessons_and_updates_without_a_reload(building, chromium):
    state, _, site = building
    reader = Reader(chromium, site)
    chromium.get(f"{site}first.html")
    reader.wait("return document.querySelectorAll('.lab-building').length === 2")
    assert reader.run(PROGRESS_MARKS_SCRIPT) == ["is being run", "will be run"]
    assert "1 of 3 lessons are ready" in reader.run("return document.body.innerText")
    reader.run("window.same = true")
    state.news = {**state.news, "lessons": {"third": {"state": "running", "seconds": 5}}}
    reader.wait("return document.querySelectorAll('.lab-building').length === 1")
    state.news, state.finished = {"lessons": {}, "total": 3, "seconds": 0}, True
    reader.wait("return document.querySelector('.lab-building, .lab-building-summary') === null")
    assert reader.run("return window.same")
    # After the build, pages are served without the injected script.
    chromium.get(f"{site}first.html")
    assert reader.run("return document.scripts.length") == 0


def test_pending_page_updates_to_the_finished_lesson_and_keeps_its_position(building, chromium):
    state, folder, site = building
    reader = Reader(chromium, site)
    chromium.get(f"{site}second.html")
    reader.wait("return document.body.innerText.includes('in about 40\\u00a0s')")
    reader.run("document.querySelector('#part-2').scrollIntoView({behavior: 'instant'})")
    lesson = PAGE_TEMPLATE.format(
        title="Second", content=f'<p style="height: 2000px">New.</p>{TALL_SECTIONS_HTML}'
    )
    (folder / "second.html").write_text(lesson, encoding="utf-8")
    state.news = {**state.news, "lessons": {}}
    reader.wait("return document.body.innerText.includes('New.')")
    reader.wait(
        "return Math.abs(document.querySelector('#part-2').getBoundingClientRect().top) < 2"
    )
    assert reader.run("return window.scrollY") > 2000  # the new content above pushed it down


def test_opening_a_pending_lesson_reports_it_to_the_build(building, chromium):
    state, _, site = building
    reader = Reader(chromium, site)
    chromium.get(f"{site}third.html")
    reader.wait("return document.body.innerText.includes('You have opened it')")
    assert state.opened == ["third"]
    chromium.get(f"{site}second.html")
    reader.wait("return document.body.innerText.includes('is being run')")
    assert state.opened == ["third", "second"]


def test_placeholder_turns_into_its_page_and_the_labs_are_announced(building, chromium):
    state, folder, site = building
    state.pages_ready = state.labs_ready = False
    notice = WAITING_NOTICE_HTML.replace("lab-waiting", "lab-waiting lab-placeholder")
    page = folder / "first.html"
    page.write_text(PAGE_TEMPLATE.format(title="First", content=notice), encoding="utf-8")
    reader = Reader(chromium, site)
    chromium.get(f"{site}first.html")
    reader.wait("return document.body.innerText.includes('This page is being built')")
    page.write_text(PAGE_TEMPLATE.format(title="First", content="The text."), encoding="utf-8")
    state.pages_ready = True
    reader.wait("return /The labs are being built[^]*The text/.test(document.body.innerText)")
    assert not reader.run("return document.querySelector('.lab-placeholder') !== null")
    state.labs_ready = True
    reader.wait("return !document.body.innerText.includes('The labs are being built')")


def test_open_page_gets_the_labs_when_they_are_built(building, chromium):
    state, folder, site = building
    state.labs_ready = False
    for name, text in {
        "_static/alive.js": (ROOT / "book/static/alive.js").read_text(encoding="utf-8"),
        "_static/i18n.js": (ROOT / "redislab/views/static/i18n.js").read_text(encoding="utf-8"),
        "alive/alive.json": '{"page": "page.js"}',
        "lab.html": '<head><script>window.redislabEdition = {language: "en", root: "./"}</script>'
        '<script src="_static/i18n.js"></script><script src="_static/alive.js"></script></head>',
    }.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    reader = Reader(chromium, site)
    chromium.get(f"{site}lab.html")
    reader.run(
        "const { fetch } = window;"
        "window.fetch = async (...all) => { const answer = await fetch(...all);"
        " window.postponed ||= answer.status === 202; return answer; };"
        "redislabLabs.whatThereIs().then((found) => { window.found = found; })"
    )
    reader.wait("return window.postponed")
    state.labs_ready = True
    reader.wait("return window.found !== undefined")
    assert reader.run("return window.found") == {"page": "page.js"}
