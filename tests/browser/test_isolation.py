"""Nothing that a test does to its browser reaches the next test."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from tests.book.conftest import chromium
from tests.views.conftest import browser

__all__ = ["browser", "chromium"]

pytestmark = pytest.mark.browser

FIND_TRACES_SCRIPT = """
return (async () => ({
  storage: localStorage.length + sessionStorage.length + document.cookie.length > 0,
  caches: (await caches.keys()).length > 0,
  worker: (await navigator.serviceWorker.getRegistrations()).length > 0,
  httpCache: performance.getEntriesByType("navigation")[0].transferSize === 0,
  script: "isInjected" in window,
  size: innerWidth === 333,
  media: matchMedia("print").matches,
}))();
"""
LEAVE_TRACES_SCRIPT = """
localStorage.a = sessionStorage.a = document.cookie = "a=1";
await caches.open("a");
await navigator.serviceWorker.register("/worker.js");
"""


class EmptyFiles(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        is_script = self.path.endswith(".js")
        self.send_header("Content-Type", "text/javascript" if is_script else "text/html")
        self.send_header("Cache-Control", "max-age=3600")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def origin():
    """Serve all cases from one origin, because a browser keeps its storage by origin."""
    with ThreadingHTTPServer(("127.0.0.1", 0), EmptyFiles) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


@pytest.mark.parametrize("turn", ["first", "second"])
@pytest.mark.parametrize("fixture", ["chromium", "browser"])
def test_browser_has_no_trace_of_an_earlier_test(request, origin, fixture, turn):
    """Each case looks for traces and then leaves its own, so their order doesn't matter."""
    driver = request.getfixturevalue(fixture)

    def traces():
        driver.get("about:blank")
        driver.get(origin)
        return driver.execute_script(FIND_TRACES_SCRIPT)

    assert [name for name, is_found in traces().items() if is_found] == []
    driver.execute_script(LEAVE_TRACES_SCRIPT)
    size = {"width": 333, "height": 333, "deviceScaleFactor": 1, "mobile": False}
    driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
    driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": "print"})
    script = {"source": "window.isInjected = true"}
    driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", script)
    assert [name for name, is_found in traces().items() if not is_found] == []
