"""Fixtures for tests of lab widgets: Node.js, and Chromium with local pages and no network."""

import shutil

import pytest

from redislab.i18n import languages, use_language
from redislab.worlds.real.ports import free_port
from tests.book.conftest import CHROMIUM_FLAGS
from tests.views.captions import CaptionReader


@pytest.fixture(scope="module")
def captions():
    """Return a `CaptionReader`. A test that uses it needs the mark `node`."""
    if shutil.which("node") is None:
        pytest.skip("there is no node")
    reader = CaptionReader()
    yield reader
    reader.close()


@pytest.fixture(scope="session")
def browser(tmp_path_factory):
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium")
    for flag in [*CHROMIUM_FLAGS, f"--user-data-dir={tmp_path_factory.mktemp('chromium')}"]:
        options.add_argument(flag)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    service = Service(shutil.which("chromedriver"), port=free_port())
    driver = webdriver.Chrome(options=options, service=service)
    yield driver
    driver.quit()


@pytest.fixture
def show(browser, tmp_path):
    """Return a function that opens a page and waits for its view; fail on console errors.

    A recording without an opening frame of its own is moved to its end, unless `as_opened` is set.
    """
    from selenium.webdriver.support.ui import WebDriverWait

    def open_page(text, *, width=900, dark=False, as_opened=False):
        page = tmp_path / "page.html"
        page.write_text(text)
        size = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False}
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [scheme]})
        browser.get(page.as_uri())
        WebDriverWait(browser, 20).until(
            lambda driver: driver.execute_script(
                "return document.querySelectorAll('.rl-stage > *').length > 0 &&"
                " !document.querySelector('.redislab-view > script')"
            )
        )
        if not as_opened and '"open":' not in text:
            browser.execute_script(
                "document.querySelector('.redislab-view')"
                ".dispatchEvent(new KeyboardEvent('keydown', {key: 'End'}))"
            )
        return browser

    yield open_page
    assert leave_page(browser) == []


def leave_page(browser):
    """Return the page's console errors, and leave it, or its animations would keep a core busy."""
    errors = [entry for entry in browser.get_log("browser") if entry["level"] == "SEVERE"]
    browser.get("about:blank")
    return errors


@pytest.fixture(params=languages())
def each_language(request):
    with use_language(request.param):
        yield
