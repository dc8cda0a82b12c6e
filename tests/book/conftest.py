"""Fixtures that open the built website in Chromium, with all other network access blocked.

The site is read from `_build/html` (make site), or from the folder in REDISLAB_SITE. Debian's
Chromium runs with its own chromedriver and resolves only two host names, both to this machine, so
any request for an external resource fails.

Most tests get Chromium's headless shell, which has the same engine and starts in a third of the
time, with animations at ten frames a second. The mark `browser(full=True)` turns off both.

Opening labs show all their controls, unless the test has `browser(newcomer=True)`. Every test gets
its own Chromium, so it needs no cleanup.
"""

import json
import os
import threading
from pathlib import Path

import pytest

from book.tools.chromium import launch_chromium
from book.tools.serve import open_server
from tests.prerequisites import needs, skip_or_fail
from tests.waiting import TIMEOUT_SCALE, until

ROOT = Path(__file__).resolve().parents[2]
SECURE_HOST = "book.localhost"
"""A host name that pages treat as remote and as a secure context, like an HTTPS host."""

INSECURE_HOST = "book.test"
"""A plain HTTP host name: not a secure context, so it gets no service worker."""

# Choose "Explore" before a lesson's labs are drawn, but after `Reader.open` clears the storage.
EXPLORED_SCRIPT = """
document.addEventListener('readystatechange', () => {
  try {
    const hasLab = document.querySelector(':is(.cell, [data-acts]) .redislab-view');
    if (hasLab) localStorage['redislab-explored'] ??= 'yes';
  } catch {} // some tests block the storage
}, {once: true});
"""
# Keep a lesson's opening lab at its still frame. It doesn't play under a reader who has touched it.
STILL_SCRIPT = """
addEventListener('redislab:drawn', ({target, detail: {view}}) => {
  if (!target.closest('.cell[data-opening]')) return;
  target.dispatchEvent(new Event('click'));
  view.player.seek(view.still);
});
"""
# A playing view takes 10 ms of CPU time per frame, mostly while a test waits for something else.
# So this delays a callback that requests its own next frame. Any other gets the next frame.
SLOW_ANIMATIONS_SCRIPT = """{
  const { requestAnimationFrame: request, cancelAnimationFrame: cancel } = window;
  const delayed = new Set();
  let running = null;
  window.requestAnimationFrame = (callback) => {
    const run = (now) => {
      running = callback;
      try { callback(now); } finally { running = null; }
    };
    if (callback !== running) return request(run);
    const id = -setTimeout(() => request((now) => delayed.delete(id) && run(now)), 90);
    delayed.add(id);
    return id;
  };
  window.cancelAnimationFrame = (id) => { if (!delayed.delete(id)) cancel(id); };
}"""
LAPTOP_SIZE = (1280, 900)
PHONE_SIZE = (390, 844)


@pytest.fixture(scope="session")
def site():
    """Return the folder of the built website."""
    folder = Path(os.environ.get("REDISLAB_SITE", ROOT / "_build" / "html"))
    if not (folder / "index.html").exists():
        skip_or_fail(f"there is no website in {folder}: make site")
    return folder


@pytest.fixture(scope="session")
def address(site):
    """Serve the site and return its address."""
    with open_server(site, 0) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


@pytest.fixture
def chromium(request):
    """Start a browser for this test alone, so that no test has to undo what it does to it."""
    marks = request.node.iter_markers("browser")
    options = {name: value for mark in marks for name, value in mark.kwargs.items()}
    with start_chromium(**options) as browser:
        yield browser


def start_chromium(*, full=False, newcomer=False, autoplay=False):
    """Start a browser with an empty profile. The caller quits it.

    Opening labs show all their controls, as after "Explore", unless it is a newcomer's. Those of
    lessons wait at their still frame, unless `autoplay` is true.
    """
    needs("chromium")
    needs("chromedriver")
    browser = launch_chromium(full=full, local_hosts=(SECURE_HOST, INSECURE_HOST))
    browser.set_page_load_timeout(90 * TIMEOUT_SCALE)
    scripts = {SLOW_ANIMATIONS_SCRIPT: full, EXPLORED_SCRIPT: newcomer, STILL_SCRIPT: autoplay}
    for script, is_left_out in scripts.items():
        if not is_left_out:
            browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": script})
    return browser


class Reader:
    """A browser driver that opens pages of the site and collects their errors."""

    def __init__(self, browser, address):
        self.browser = browser
        self.address = address

    def open(self, page, size=LAPTOP_SIZE, theme="light"):
        """Open a page in a window of this size (CSS pixels), with this theme preselected.

        Local storage is cleared first.
        """
        width, height = size
        self.browser.execute_cdp_cmd(
            "Emulation.setDeviceMetricsOverride",
            {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600},
        )
        script = (
            "localStorage.clear();"
            f"localStorage.setItem('mode', '{theme}'); localStorage.setItem('theme', '{theme}')"
        )
        added = self.browser.execute_cdp_cmd(
            "Page.addScriptToEvaluateOnNewDocument", {"source": script}
        )
        self.browser_errors()  # discard errors from earlier pages
        self.browser.get(f"{self.address}/{page}")
        self.browser.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", added)
        self.wait_until_drawn()
        assert self.theme() == theme

    def wait_until_drawn(self):
        """Wait until the page's labs and charts have their final place."""
        self.wait("return document.readyState === 'complete'")
        self.run("window.drawCharts?.()")  # without scrolling to each
        self.wait("return !document.documentElement.dataset.drawing", 60)
        self.wait(
            "return [...document.querySelectorAll('.lab-chart')].every((box) => box.dataset.drawn)"
            " && [...document.querySelectorAll('.redislab-view')]"
            ".every((view) => view.querySelector('.rl-stage'))"
        )

    def theme(self):
        """Return the theme that the page shows."""
        return self.run("return document.documentElement.dataset.theme")

    def turn_to(self, theme):
        """Click the page's theme button until the page shows this theme."""
        for _ in range(3):
            if self.theme() == theme:
                return
            self.turn()
        raise AssertionError(f"the theme button never switched to {theme}")

    def turn(self):
        """Click the theme button once; it cycles through light, dark and the system's theme."""
        self.run(
            "[...document.querySelectorAll('.theme-switch-button')]"
            ".find((button) => button.offsetParent).click()"
        )

    def run(self, script, *arguments):
        """Run a script in the page and return its value."""
        return self.browser.execute_script(script, *arguments)

    def wait(self, script, seconds=20):
        """Wait until a script in the page returns a true value, and return that value."""
        return until(lambda: self.run(script), script, seconds)

    def browser_errors(self):
        """Return new console errors and warnings, and failed or external requests."""
        found = [
            entry["message"]
            for entry in self.browser.get_log("browser")
            if entry["level"] in {"SEVERE", "WARNING"}
        ]
        urls = {}
        for entry in self.browser.get_log("performance"):
            message = json.loads(entry["message"])["message"]
            details = message["params"]
            if message["method"] == "Network.requestWillBeSent":
                url = details["request"]["url"]
                urls[details["requestId"]] = url
                if not url.startswith((self.address, "data:", "blob:", "about:", "chrome:")):
                    found.append(f"external request: {url}")
            elif message["method"] == "Network.responseReceived":
                if details["response"]["status"] >= 400:
                    found.append(f"{details['response']['status']}: {details['response']['url']}")
            elif message["method"] == "Network.loadingFailed" and not details.get("canceled"):
                url = urls.get(details["requestId"], "?")
                found.append(f"{details['errorText']}: {url}")
        return found


@pytest.fixture
def reader(chromium, address):
    """Return a `Reader` of the built site."""
    return Reader(chromium, address)
