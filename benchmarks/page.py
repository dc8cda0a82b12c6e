"""Benchmark the startup time and speed of labs on the website, in headless Chromium.

The website is served on the loopback interface from `_build/html`, or from the folder that
REDISLAB_SITE names. Each first visit has a fresh browser profile, so nothing is cached; the second
visit uses the cache of the first. The worker's CPU time is that of its thread, as Linux reports it.
"""

from __future__ import annotations

import json
import os
import shutil
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import Any

from benchmarks.rows import Plan, Row
from benchmarks.servers import MissingError
from book.tools.serve import address, open_server

ROUNDS = 10
SITE = Path(os.environ.get("REDISLAB_SITE", "_build/html"))
FIRST, LESSON = "book/welcome.html", "notebooks/03-sentinel/automatic-failover.html"
MB = 1_000_000
WAIT_SECONDS = 120
FLAGS = ("--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-sync")
ADDITIONS = 5_000_000

# Clicks a button, and returns the milliseconds until the page is drawn with a condition true.
PRESS = """
const [button, test, done] = arguments;
const began = performance.now();
const look = new Function("return " + test);
const watcher = new MutationObserver(() => {
  if (!look()) return;
  watcher.disconnect();
  requestAnimationFrame(() => setTimeout(() => done(performance.now() - began)));
});
watcher.observe(document.body, {
  subtree: true, childList: true, attributes: true, characterData: true,
});
document.querySelector(button).click();
"""
FROM_THE_BEGINNING = """
const slider = document.querySelector("[data-alive] .rl-slider");
slider.value = 0;
slider.dispatchEvent(new Event("input"));
"""
LIVE = "document.querySelector('.lab-living .rl-stage svg')"
CONTROL = """[...document.querySelectorAll('.lab-controls button')]
  .find((one) => one.textContent === '{}')"""
CLOCK = """Number(document.querySelector('.lab-living .rl-clock')
  .textContent.split('/')[1].split(' ')[1])"""


def page_rows(plan: Plan) -> Iterator[Row]:
    """Measure cold and warm starts, click latency, simulation speed, and download sizes."""
    about = built_labs()
    rounds = 3 if plan.quick else ROUNDS
    loop = (
        f"{ADDITIONS // MB} million additions here: {median(additions() for _ in range(5)):.2f} s"
    )
    found = [_visit() for _ in range(rounds)]

    def middle(name: str) -> float:
        return median(each[name] for each in found)

    yield Row("page, first visit: click to live frame", middle("first"), 4, "at most", "s", loop)
    yield Row("page, the worker's processor time", middle("cpu"), 2, "at most", "s", loop)
    yield Row(
        "page, second visit: click to live frame", middle("second"), 2.5, "at most", "s", loop
    )
    yield Row("page, click on kill to the drawing", middle("kill"), 150, "at most", "ms", loop)
    yield Row("page, virtual seconds per second", middle("speed"), 5, "at least", "s", loop)

    def size(*names: str) -> float:
        return sum(about["sizes"][about["files"][name]] for name in names) / MB

    common = ("loader", "script", "wasm")
    yield Row("page, loaded for the first lab", size(*common, "memory"), 16, "at most", "MB")
    small = size(*common, "first-library", "first-redislab")
    yield Row("page, the same on slow connections", small, 9, "at most", "MB")
    extra = [SITE / "_static/alive.js", SITE / "_static/alive.css", SITE / "alive/alive.json"]
    more = sum(file.stat().st_size for file in extra) / 1000
    yield Row("page, overhead without starting a lab", more, 30, "at most", "kB")


def built_labs() -> Any:
    """Return the content of alive.json. Raises MissingError if the site has no labs."""
    if not (SITE / "alive" / "alive.json").exists():
        raise MissingError("the website is not built: make site")
    about = json.loads((SITE / "alive" / "alive.json").read_text())
    if not about:
        raise MissingError("the website was built without labs: node and npm are missing")
    return about


def additions() -> float:
    """Time a plain Python loop, as a baseline for comparing machines."""
    began, total = time.perf_counter(), 0
    for one in range(ADDITIONS):
        total += one
    return time.perf_counter() - began


def _visit() -> dict[str, float]:
    """Time a first and a second visit, then the simulation and a kill in a lesson's lab."""
    with served_site() as origin, browser_session() as browser:
        browser.get(origin + FIRST)
        wait_for(browser, "return document.querySelector('.lab-alive button')")
        found = {"first": _press(browser, ".lab-alive button", LIVE) / 1000}
        found["cpu"] = _worker_seconds(browser)
        # Wait until the service worker has cached everything that was loaded.
        wait_for(browser, "return window.redislabKept")
        browser.get(origin + FIRST)
        wait_for(browser, "return document.querySelector('.lab-alive button')")
        found["second"] = _press(browser, ".lab-alive button", LIVE) / 1000
        browser.get(origin + LESSON)
        wait_for(browser, "return document.querySelector('.lab-alive button')")
        browser.execute_script(FROM_THE_BEGINNING)
        _press(browser, ".lab-alive button", LIVE)
        before = browser.execute_script(f"return {CLOCK}")
        took = _press(browser, _marked(browser, "run 10 s"), f"{CLOCK} >= {before + 9.9}")
        found["speed"] = 10 / (took / 1000)
        killed = "document.querySelector('.lab-living .rl-stage').textContent.includes('killed')"
        found["kill"] = _press(browser, _marked(browser, "kill -9"), killed)
        return found


@contextmanager
def served_site() -> Iterator[str]:
    with open_server(SITE, 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield address(server)
        server.shutdown()


@contextmanager
def browser_session() -> Iterator[Any]:
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    program, driver = shutil.which("chromium"), shutil.which("chromedriver")
    if not (program and driver):
        raise MissingError("chromium and chromedriver are not installed")
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        options = webdriver.ChromeOptions()
        options.binary_location = program
        for flag in (*FLAGS, f"--user-data-dir={profile}"):
            options.add_argument(flag)
        browser = webdriver.Chrome(options=options, service=Service(driver))
        browser.set_script_timeout(WAIT_SECONDS)
        try:
            yield browser
        finally:
            browser.quit()


def wait_for(browser: Any, script: str) -> None:
    from selenium.webdriver.support.ui import WebDriverWait

    WebDriverWait(browser, WAIT_SECONDS, 0.05).until(lambda one: one.execute_script(script), script)


def _press(browser: Any, button: str, test: str) -> float:
    return float(browser.execute_async_script(PRESS, button, test))


def _marked(browser: Any, label: str) -> str:
    """Tag the control with this label, and return a CSS selector for it."""
    browser.execute_script(f"{CONTROL.format(label)}.dataset.pressed = arguments[0]", label)
    return f"[data-pressed='{label}']"


def _worker_seconds(browser: Any) -> float:
    """Return the CPU time of the page's worker so far, found by the name of its thread."""
    import psutil

    seconds = 0.0
    for process in psutil.Process(browser.service.process.pid).children(recursive=True):
        for thread in process.threads():
            name = Path(f"/proc/{process.pid}/task/{thread.id}/comm")
            if name.exists() and name.read_text().startswith("DedicatedWorker"):
                seconds += thread.user_time + thread.system_time
    return seconds
