"""Benchmark how long lessons take in a browser, from Run on a cell to completion.

The group `lessons` runs the last cell, and so every cell and every solution above it. Each lesson
gets a new browser profile, so the time includes loading and starting Python from the loopback
interface. Build the site with `make site` first, because the tests build it with `--quick`, which
shortens the lessons' experiments.

The group `reruns` times what a reader waits for after an edit, when Python has started: it runs a
lesson's middle cell, adds a comment to it, and runs it again. `--quick` takes only three lessons.
"""

from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

from benchmarks.page import TIME_CLICK_JS, browser_session, built_labs, served_site, wait_for
from benchmarks.rows import Plan, Row
from benchmarks.servers import MissingError
from book.tools.lessons import lessons

TARGET_SECONDS = 60
RERUN_TARGET_SECONDS = 3
SLOWEST_COUNT = 5
QUICK_LESSONS = {"read-write-split", "how-sentinels-agree", "cache-aside"}

MARK_LAST_CELL_JS = """
const last = [...document.querySelectorAll('.cell:not(.lab-answer) .lab-cell-bar')].at(-1);
if (!last) return false;
last.querySelector('button').id = 'timed';
last.scrollIntoView({behavior: 'instant'});
return true;
"""
MARK_MIDDLE_CELL_JS = """
const others = '.lab-answer, .tag_hide-cell, .tag_needs-machine';
const bars = document.querySelectorAll(`.cell:not(${others}) .lab-cell-bar`);
if (!bars.length || document.documentElement.dataset.drawing) return false;
const middle = bars[Math.floor(bars.length / 2)];
[middle.children[0].id, middle.children[1].id] = ['timed', 'edit'];
middle.scrollIntoView({block: 'center', behavior: 'instant'});
return true;
"""
IS_DONE_JS = "document.querySelector('#timed').textContent === 'Run'"


def lesson_rows(plan: Plan) -> Iterator[Row]:
    """Measure the median time that each lesson takes to run in a browser."""
    built_labs()
    with served_site() as origin:
        for lesson in lessons(Path.cwd()):
            seconds = median(
                _time_lesson(f"{origin}{lesson.name}.html") for _ in range(plan.rounds)
            )
            yield Row(f"lesson {lesson.path.stem}", seconds, TARGET_SECONDS, "at most", "s")


def rerun_rows(plan: Plan) -> Iterator[Row]:
    """Measure the rerun of an edited cell: the median of all lessons, and the slowest ones."""
    built_labs()
    with served_site() as origin:
        seconds = {
            lesson.path.stem: _time_rerun(f"{origin}{lesson.name}.html", plan.rounds)
            for lesson in lessons(Path.cwd())
            if not plan.quick or lesson.path.stem in QUICK_LESSONS
        }
    typical, detail = median(seconds.values()), f"{len(seconds)} lessons"
    yield Row("rerun after an edit, median", typical, RERUN_TARGET_SECONDS, "at most", "s", detail)
    for name in sorted(seconds, key=seconds.__getitem__, reverse=True)[:SLOWEST_COUNT]:
        yield Row(f"rerun in {name}", seconds[name], TARGET_SECONDS, "at most", "s")


def _time_lesson(address: str) -> float:
    with browser_session() as browser:
        browser.get(address)
        wait_for(browser, MARK_LAST_CELL_JS)
        return _time_run(browser)


def _time_rerun(address: str, rounds: int) -> float:
    from selenium.webdriver.common.keys import Keys

    with browser_session() as browser:
        browser.get(address)
        wait_for(browser, MARK_MIDDLE_CELL_JS)
        _time_run(browser)
        browser.execute_script("document.querySelector('#edit').click()")
        wait_for(browser, "return document.activeElement.matches('.cm-content')")
        seconds = []
        for _ in range(rounds):
            keys = (Keys.CONTROL, Keys.END, Keys.NULL, "\n# a comment")
            browser.switch_to.active_element.send_keys(*keys)
            seconds.append(_time_run(browser))
        return median(seconds)


def _time_run(browser: Any) -> float:
    milliseconds = float(browser.execute_async_script(TIME_CLICK_JS, "#timed", IS_DONE_JS))
    if browser.execute_script("return document.querySelector('.lab-error')"):
        raise MissingError(f"a cell of {browser.current_url} failed")
    return milliseconds / 1000
