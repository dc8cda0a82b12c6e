"""Benchmark the startup time and speed of labs on the website, in headless Chromium.

The website is served on the loopback interface from `_build/html`, or from the folder that
REDISLAB_SITE names. Each first visit has a fresh browser profile, so nothing is cached; the second
visit uses the cache of the first, and clicks at once, before Python is preloaded. The worker's CPU
time is that of its thread, as Linux reports it.
The rows for a limited connection use `metered_server.py`, which adds no latency.
"""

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

from benchmarks.metered_server import Meter, metered_site
from benchmarks.rows import Plan, Row
from benchmarks.servers import MissingError
from book.tools.serve import address, open_server
from redislab import paths

ROUNDS = 10
# The folder of the built website.
SITE = paths.expand(os.environ.get("REDISLAB_SITE", "_build/html"))
WELCOME_PAGE, LESSON_PAGE = "book/welcome.html", "notebooks/03-sentinel/automatic-failover.html"
CHART_PAGE = "notebooks/05-sharding/consistent-hashing.html"
STORED_LINKS = Path(__file__).parents[1] / "tests" / "views" / "stored_links.json"
MBIT_PER_SECOND = 20
MB = 1_000_000
# The timeout for a script or a condition in the browser.
WAIT_SECONDS = 120
CHROMIUM_FLAGS = ("--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-sync")
BASELINE_LOOP_ITERATIONS = 5_000_000

# Clicks a button, and returns the milliseconds until the page is drawn with a condition true.
TIME_CLICK_JS = """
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
# Moves a recording's time slider to the start.
REWIND_JS = """
const slider = document.querySelector("[data-alive] .rl-slider");
slider.value = 0;
slider.dispatchEvent(new Event("input"));
"""
# Finds the picture of a running lab, which exists once its first frame is drawn.
LIVE_FRAME_JS = "document.querySelector('.lab-living .rl-stage svg')"
CONTROL_SELECTOR = ".lab-living [data-control='{}']"
# The clock of a running lab reads "4.3 s · live".
READ_CLOCK_JS = "parseFloat(document.querySelector('.lab-living .rl-clock').textContent)"


def page_rows(plan: Plan) -> Iterator[Row]:
    """Measure cold and warm starts, click latency, simulation speed, and download sizes."""
    built_labs()
    rounds = 3 if plan.quick else ROUNDS
    loop = (
        f"{BASELINE_LOOP_ITERATIONS // MB} million additions "
        f"here: {median(additions() for _ in range(5)):.2f} s"
    )
    found = [_visit() for _ in range(rounds)]

    def median_of(name: str) -> float:
        return median(each[name] for each in found)

    yield Row("page, first visit: click to live frame", median_of("first"), 4, "at most", "s", loop)
    yield Row("page, the worker's CPU time", median_of("cpu"), 2, "at most", "s", loop)
    yield Row(
        "page, second visit: click to live frame", median_of("second"), 2.5, "at most", "s", loop
    )
    yield Row("page, kill click to redraw", median_of("kill"), 150, "at most", "ms", loop)
    yield Row("page, virtual seconds per second", median_of("speed"), 5, "at least", "x", loop)
    yield from download_rows(plan)
    extra = [SITE / "_static/alive.js", SITE / "_static/alive.css", SITE / "alive/alive.json"]
    more = sum(file.stat().st_size for file in extra) / 1000
    yield Row("page, overhead without starting a lab", more, 30, "at most", "kB")


def returning_rows(plan: Plan) -> Iterator[Row]:
    """Measure a returning reader's click after Python has started, against a click before that."""
    built_labs()
    cold, warm = [], []
    with served_site() as origin, browser_session() as browser:

        def click_when(condition: str) -> float:
            browser.get(origin + WELCOME_PAGE)
            wait_for(browser, f"return document.querySelector('{condition} .lab-alive button')")
            seconds = _time_click(browser, ".lab-alive button", LIVE_FRAME_JS) / 1000
            wait_for(browser, "return window.redislabKept")
            return seconds

        click_when("[data-warm=no]")  # fills the cache
        for _ in range(plan.rounds):
            warm.append(click_when("[data-warm=yes]"))
            browser.execute_script("localStorage.clear()")  # the page forgets the reader
            cold.append(click_when("[data-warm=no]"))
    detail = f"if the click starts Python: {median(cold):.2f} s"
    yield Row("page, after reading: click to live frame", median(warm), 1, "at most", "s", detail)
    ratio = median(warm) / median(cold)
    yield Row("page, after reading / starting at the click", ratio, 0.33, "at most", "x")


def download_rows(plan: Plan) -> Iterator[Row]:
    """Measure the bytes and the waits of first visits over a limited connection."""
    links = json.loads(STORED_LINKS.read_text(encoding="utf-8"))
    link = next(each["link"] for each in links if each["name"] == "SentinelView")
    labs = {
        "the first lab": WELCOME_PAGE,
        "a lesson's lab": LESSON_PAGE,
        "a shared run": f"book/run.html#{link}",
    }
    for name, page in labs.items():
        sizes, waits = zip(*(_start_lab(page) for _ in range(plan.rounds)), strict=True)
        yield Row(f"page, download for {name}", median(sizes) / MB, 12, "at most", "MB")
        yield Row(f"page, {name} at {MBIT_PER_SECOND} Mbit/s", median(waits), 8, "at most", "s")
    pages = {"the welcome page": WELCOME_PAGE, "a lesson": LESSON_PAGE, "with a chart": CHART_PAGE}
    for name, page in pages.items():
        yield Row(f"page, reading {name}", _read(page) / 1000, 400, "at most", "kB")


def _start_lab(page: str) -> tuple[int, float]:
    """Return all bytes until a lab is live, and the seconds since the click on a button or link."""
    meter = Meter(MBIT_PER_SECOND)
    with metered_site(SITE, meter) as origin, browser_session() as browser:
        browser.get(origin + page)
        if "#" in page:
            wait_for(browser, f"return {LIVE_FRAME_JS}")
            waited_ms = browser.execute_script("return performance.now()")
        else:
            wait_for(browser, "return document.querySelector('.lab-alive button')")
            waited_ms = _time_click(browser, ".lab-alive button", LIVE_FRAME_JS)
        return meter.sent, waited_ms / 1000


def _read(page: str) -> int:
    """Return the bytes of a page with all of its recordings and charts drawn."""
    meter = Meter(MBIT_PER_SECOND)
    with metered_site(SITE, meter) as origin, browser_session() as browser:
        browser.get(origin + page)
        browser.execute_script("document.querySelector('.lab-chart')?.scrollIntoView()")
        undrawn = ".redislab-view:not(:has(.rl-stage)), .lab-chart:not([data-drawn])"
        wait_for(browser, f"return !document.querySelector('{undrawn}')")
        wait_for(browser, "return document.fonts.status === 'loaded'")
        return meter.sent


def built_labs() -> Any:
    """Return the content of alive.json. Raises MissingError if the site has no labs."""
    if not (SITE / "alive" / "alive.json").exists():
        raise MissingError("the website is not built: make site")
    manifest = json.loads((SITE / "alive" / "alive.json").read_text())
    if not manifest:
        raise MissingError("the website was built without labs: node and npm are missing")
    return manifest


def additions() -> float:
    """Time a plain Python loop, as a baseline for comparing machines."""
    began, total = time.perf_counter(), 0
    for number in range(BASELINE_LOOP_ITERATIONS):
        total += number
    return time.perf_counter() - began


def _visit() -> dict[str, float]:
    """Time a first and a second visit, then the simulation and a kill in a lesson's lab."""
    with served_site() as origin, browser_session() as browser:
        browser.get(origin + WELCOME_PAGE)
        wait_for(browser, "return document.querySelector('.lab-alive button')")
        found = {"first": _time_click(browser, ".lab-alive button", LIVE_FRAME_JS) / 1000}
        found["cpu"] = _worker_seconds(browser)
        # Wait until the service worker has cached everything that was loaded.
        wait_for(browser, "return window.redislabKept")
        browser.get(origin + WELCOME_PAGE)
        wait_for(browser, "return document.querySelector('.lab-alive button')")
        found["second"] = _time_click(browser, ".lab-alive button", LIVE_FRAME_JS) / 1000
        browser.get(origin + LESSON_PAGE)
        wait_for(browser, "return document.querySelector('.lab-alive button')")
        browser.execute_script(REWIND_JS)
        _time_click(browser, ".lab-alive button", LIVE_FRAME_JS)
        before = browser.execute_script(f"return {READ_CLOCK_JS}")
        took = _time_click(
            browser, CONTROL_SELECTOR.format("run 10 s"), f"{READ_CLOCK_JS} >= {before + 9.9}"
        )
        found["speed"] = 10 / (took / 1000)
        killed = "document.querySelector('.lab-living .rl-stage').textContent.includes('killed')"
        found["kill"] = _time_click(browser, CONTROL_SELECTOR.format("kill -9"), killed)
        return found


@contextmanager
def served_site() -> Iterator[str]:
    """Serve the built website in a background thread, and yield its URL."""
    with open_server(SITE, 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield address(server)
        server.shutdown()


@contextmanager
def browser_session() -> Iterator[Any]:
    """Yield a Selenium driver for headless Chromium with a fresh profile."""
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    program, driver = shutil.which("chromium"), shutil.which("chromedriver")
    if not (program and driver):
        raise MissingError("chromium and chromedriver are not installed")
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        options = webdriver.ChromeOptions()
        options.binary_location = program
        for flag in (*CHROMIUM_FLAGS, f"--user-data-dir={profile}"):
            options.add_argument(flag)
        browser = webdriver.Chrome(options=options, service=Service(driver))
        browser.set_script_timeout(WAIT_SECONDS)
        try:
            yield browser
        finally:
            browser.quit()


def wait_for(browser: Any, script: str) -> None:
    """Wait until a script returns a truthy value in the browser."""
    from selenium.webdriver.support.ui import WebDriverWait

    WebDriverWait(browser, WAIT_SECONDS, 0.05).until(
        lambda driver: driver.execute_script(script), script
    )


def _time_click(browser: Any, button: str, test: str) -> float:
    return float(browser.execute_async_script(TIME_CLICK_JS, button, test))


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
