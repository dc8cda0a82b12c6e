"""No page of any edition is wider than its window, and nothing jumps while it loads."""

import json
import threading
from functools import partial
from http import HTTPStatus
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import override

import pytest

from book.tools.editions import chosen_editions
from book.tools.lessons import pages
from book.tools.serve import QuietHandler, address
from tests.book.conftest import LAPTOP_SIZE, ROOT, Reader
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE
from tests.website.visitor import LAB_TIMEOUT_SECONDS

pytestmark = [pytest.mark.site, pytest.mark.browser(newcomer=True), pytest.mark.usefixtures("labs")]

NARROW_SIZE = (360, 740)
STORED_LINKS = json.loads((ROOT / "tests/views/stored_links.json").read_text(encoding="utf-8"))
LINK = next(each["link"] for each in STORED_LINKS if each["name"] == "SentinelView")

# What a name stands for, if a page shows something else because of its address.
ADDRESSES = {
    "a shared run": f"book/run.html#{LINK}",
    "an incident": "book/incidents.html#misconf",
    "search results": "search.html?q=MOVED",
}
PAGES = [f"{page}.html" for page in (*pages(ROOT), "search", "genindex")]
EDITIONS = [edition.path for edition in chosen_editions(ROOT, ["all"])]
CASES = [(edition, page) for edition in EDITIONS for page in (*PAGES, *ADDRESSES)]
LESSON = "notebooks/03-sentinel/automatic-failover.html"

# When the pages that a script fills have finished.
IS_FILLED = {
    "a shared run": "#run-page[data-state=open]",
    "an incident": "#incident-page[data-state=running]",
    "search results": ".search li",
    "book/run.html": "#run-page[data-state=empty]",
    "book/playground.html": "#playground-app[data-state=running]",
    "book/solve-a-sheet.html": ".sheet-start",
}

# Note each layout shift, and the greatest width that the page has in any frame.
WATCH_SCRIPT = """
window.jumps = [];
const nameOf = (node) => (node instanceof Element
  ? `${node.localName}#${node.id}.${node.classList}` : node?.textContent.slice(0, 30));
const isAnimation = (node) => node?.parentElement?.closest('.rl-stage, .rl-player');
new PerformanceObserver((list) => {
  for (const {node, previousRect: from, currentRect: to} of
       list.getEntries().flatMap(({sources}) => sources)) {
    if (!isAnimation(node)) jumps.push([nameOf(node), from.x, from.y, to.x, to.y].join(' '));
  }
}).observe({type: 'layout-shift', buffered: true});
window.widest = 0;
(function watch() {
  widest = Math.max(widest, document.body ? document.documentElement.scrollWidth : 0);
  setTimeout(() => requestAnimationFrame(watch), 50);
})();
"""
RESULT_SCRIPT = """
await document.fonts.ready;
for (const _ of [1, 2, 3]) await new Promise(requestAnimationFrame);
return [jumps, Math.max(widest, document.documentElement.scrollWidth)];
"""
UNFOLD_SCRIPT = """
document.querySelectorAll('.lab-cover button').forEach((button) => button.click());
document.querySelectorAll('article details').forEach((fold) => { fold.open = true; });
"""
REPORT_PAINT = b"""<script>
requestAnimationFrame(() => requestAnimationFrame(() => fetch('/painted')));
document.currentScript.remove();
</script>"""


class PausingHandler(QuietHandler):
    """Sends what follows a page's article only once the browser has painted the article.

    A slow line does that by chance. This way, whatever a script changes later is always seen.
    """

    def __init__(self, *arguments, painted, directory):
        self.painted = painted
        super().__init__(*arguments, directory=directory)

    @override
    def do_GET(self):
        file = Path(self.translate_path(self.path))
        if self.path == "/painted":
            self.painted.set()
            self.send_response(HTTPStatus.NO_CONTENT)
            self.end_headers()
        elif file.suffix == ".html":
            head, end, tail = file.read_bytes().rpartition(b'<footer class="prev-next-footer')
            assert end
            self.painted.clear()
            self.send_response(HTTPStatus.OK)
            self.send_header("Content-Type", "text/html; charset=utf-8")
            self.end_headers()
            self.wfile.write(head + REPORT_PAINT)
            assert self.painted.wait(60 * TIMEOUT_SCALE)
            self.wfile.write(end + tail)
        else:
            super().do_GET()


@pytest.fixture
def slow_reader(site, chromium):
    """Return a reader whose pages arrive in two parts."""
    handler = partial(PausingHandler, painted=threading.Event(), directory=str(site))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        chromium.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": WATCH_SCRIPT})
        yield Reader(chromium, address(server).rstrip("/"))
        server.shutdown()
        thread.join()


def test_cases_include_every_page_that_was_built(site):
    built = {
        path.relative_to(site).as_posix()
        for path in site.rglob("*.html")
        if b'id="main-content"' in path.read_bytes()  # unlike a redirect
    }
    assert built == {edition + page for edition in EDITIONS for page in PAGES}


@pytest.mark.parametrize(
    ("edition", "page"),
    sweep(CASES, always=[("", LESSON), ("zh/", "book/appendix-spring-boot.html")]),
)
def test_page_fits_its_window_and_nothing_jumps_while_it_loads(slow_reader, edition, page):
    reader, problems = slow_reader, {}
    for size in (LAPTOP_SIZE, NARROW_SIZE):
        reader.browser.get("about:blank")
        reader.open(edition + ADDRESSES.get(page, page), size)
        filled = IS_FILLED.get(page, "body")
        reader.wait(f"return document.querySelector('{filled}')", LAB_TIMEOUT_SECONDS)
        jumps, _ = reader.run(RESULT_SCRIPT)
        _, width = reader.run(UNFOLD_SCRIPT + RESULT_SCRIPT)
        if found := jumps + [f"{width} px wide"] * (width > size[0]):
            problems[size] = found
    assert not problems, problems
