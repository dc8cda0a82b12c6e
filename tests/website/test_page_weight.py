"""What a first visit downloads: to read a page, and until a lab answers."""

import math
import re
import shutil
import urllib.request
from http import HTTPStatus
from urllib.error import HTTPError

import pytest
from selenium.webdriver import ActionChains, Keys

from benchmarks.metered_server import Meter, metered_site
from book.extensions.icon_subset import ICONS, STYLESHEET
from book.tools.lessons import lessons
from tests.book.conftest import ROOT
from tests.tiers import sweep
from tests.views.link_samples import STORED
from tests.website.hosting import COMPRESS_ALL_TEXT, Nginx
from tests.website.visitor import LAB_TIMEOUT_SECONDS, WELCOME_PAGE, Visitor

pytestmark = pytest.mark.site

PAGE_BYTES_MAX = 400_000
CHARTS_BYTES_MAX = 420_000
LAB_BYTES_MAX = 10_000_000
CHART_LESSON = "notebooks/05-sharding/consistent-hashing.html"
PAGES = [WELCOME_PAGE, *(f"{lesson.name}.html" for lesson in lessons(ROOT))]
LINKS = {each["name"]: each["link"] for each in STORED}
UNDRAWN_CHART = "document.querySelector('.lab-chart:not([data-drawn])')"
ICON_STYLES = {"solid", "regular", "brands", "lg", "fw"}


@pytest.fixture
def visit(request, site, labs, chromium, tmp_path):
    """Return a new visitor of our own server or of nginx, and what counts the bytes `sent`."""
    if getattr(request, "param", "ours") == "ours":
        meter = Meter(math.inf)
        with metered_site(site, meter) as address:
            yield Visitor(chromium, address.rstrip("/")), meter
        return
    nginx = Nginx(site, tmp_path, COMPRESS_ALL_TEXT)
    nginx.start()
    yield Visitor(chromium, nginx.address()), nginx
    nginx.stop()
    shutil.rmtree(nginx.folder)


@pytest.mark.browser
@pytest.mark.parametrize("visit", sweep(["ours", "nginx"], always=["nginx"]), indirect=True)
@pytest.mark.parametrize("edition", sweep(["", "zh/"], always=["zh/"]))
@pytest.mark.parametrize("page", sweep(PAGES, always=[CHART_LESSON]))
def test_a_page_and_its_first_lab_stay_within_their_bytes(visit, site, edition, page):
    visitor, host = visit
    visitor.go(edition + page)
    visitor.wait("return !document.querySelector('.redislab-view:not(:has(.rl-stage))')")
    assert 0 < host.sent < PAGE_BYTES_MAX
    if '"scenario":"' not in (site / edition / page).read_text(encoding="utf-8"):
        return  # none of its recordings can be taken over

    button = visitor.wait("return document.querySelector('.lab-alive button')")
    visitor.run("arguments[0].click()", button)
    visitor.wait("return document.querySelector('.lab-living .rl-stage')", LAB_TIMEOUT_SECONDS)
    assert PAGE_BYTES_MAX < host.sent < LAB_BYTES_MAX
    assert visitor.browser_errors() == []


@pytest.mark.browser
@pytest.mark.parametrize("view", sweep(LINKS, always=["ServerView"]))
def test_a_shared_run_stays_within_its_bytes(visit, view):
    visitor, host = visit
    visitor.go(f"book/run.html#{LINKS[view]}")
    visitor.wait("return document.querySelector('.lab-living .rl-stage')", LAB_TIMEOUT_SECONDS)
    assert PAGE_BYTES_MAX < host.sent < LAB_BYTES_MAX


@pytest.mark.browser
@pytest.mark.parametrize("action", sweep(["scroll", "button", "keys"], always=["button"]))
def test_charts_load_a_small_library_before_they_are_seen_or_printed(visit, action):
    visitor, host = visit
    visitor.go(CHART_LESSON)
    visitor.wait("return !document.querySelector('.redislab-view:not(:has(.rl-stage))')")
    opened = host.sent
    assert opened < PAGE_BYTES_MAX
    visitor.run(f"window.prints = []; window.print = () => prints.push({UNDRAWN_CHART})")
    if action == "scroll":
        visitor.run(f"{UNDRAWN_CHART}.scrollIntoView()")
    elif action == "button":
        visitor.run("document.querySelector('.btn-download-pdf-button').click()")
    else:
        ActionChains(visitor.browser).key_down(Keys.CONTROL).send_keys("p").perform()
    visitor.wait(f"return !{UNDRAWN_CHART}")
    assert visitor.run("return prints") == ([] if action == "scroll" else [None])
    assert host.sent - opened < CHARTS_BYTES_MAX


def test_our_server_compresses_on_request_and_does_not_resend_an_unchanged_file(address):
    def headers_for(headers):
        request = urllib.request.Request(f"{address}/{WELCOME_PAGE}", None, headers, method="HEAD")
        with urllib.request.urlopen(request) as response:
            return response.headers

    for refusal in ("identity", "gzip;q=0, br"):
        assert "Content-Encoding" not in headers_for({"Accept-Encoding": refusal})
    first = headers_for({"Accept-Encoding": "br, gzip;q=0.5"})
    assert first["Content-Encoding"] == "gzip"
    with pytest.raises(HTTPError) as unchanged:
        headers_for({"Accept-Encoding": "gzip", "If-Modified-Since": first["Last-Modified"]})
    with unchanged.value as response:
        assert response.status == HTTPStatus.NOT_MODIFIED


def test_the_stylesheet_draws_every_icon_without_a_font(site):
    text = (site / STYLESHEET).read_text("utf-8")
    assert re.findall(r"@font-face|[\ue000-\uf8ff]|content:var\(--pst", text) == []
    assert [name for name in ICONS if f".fa-{name}:before" not in text] == []


def test_no_page_loads_a_search_engine_or_an_index_by_itself(site):
    script = re.compile(r'src="[^"]*(search(index|tools|-\w+)|language_data)\.js')
    pages = [page.name for page in site.rglob("*.html") if script.search(page.read_text("utf-8"))]
    assert pages == []
    assert list(site.rglob("searchindex.js")) == []


def test_every_icon_in_use_is_kept(site):
    files = [*site.rglob("*.html"), *site.glob("_static/scripts/*theme.js")]
    pattern = re.compile(r"""["' ]fa-([a-z-]+)""")
    used = {name for file in files for name in pattern.findall(file.read_text("utf-8"))}
    assert used - ICON_STYLES - ICONS == set()
