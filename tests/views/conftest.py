"""Fixtures for tests of lab widgets: Node.js, and Chromium with local pages and no network."""

import pytest

from redislab.i18n import languages, use_language
from tests.book.conftest import start_chromium
from tests.views.captions import CaptionReader
from tests.waiting import until


@pytest.fixture(scope="module")
def captions():
    """Return a `CaptionReader`. A test that uses it needs the mark `node`."""
    reader = CaptionReader()
    yield reader
    reader.close()


@pytest.fixture
def browser():
    """Start a browser for this test alone."""
    with start_chromium() as chromium:
        yield chromium


@pytest.fixture
def show(browser, tmp_path):
    """Return a function that opens a page and waits for its view; fail on console errors.

    A recording without an opening frame of its own is moved to its end, unless `as_opened` is set.
    """

    def open_page(text, *, width=900, dark=False, as_opened=False):
        page = tmp_path / "page.html"
        page.write_text(text)
        size = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False}
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [scheme]})
        browser.get(page.as_uri())
        until(
            lambda: browser.execute_script(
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
    assert console_errors(browser) == []


def console_errors(browser):
    """Return the errors that the browser has logged."""
    return [entry for entry in browser.get_log("browser") if entry["level"] == "SEVERE"]


@pytest.fixture(params=languages())
def each_language(request):
    with use_language(request.param):
        yield
