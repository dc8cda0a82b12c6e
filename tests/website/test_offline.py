"""Offline use: the saved book works without the server, or the page reports what is missing."""

import json
import re
from urllib.parse import unquote

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys

from book.tools.lessons import pages
from tests.book.conftest import ROOT
from tests.tiers import sweep
from tests.waiting import until
from tests.website.lesson_page import LessonPage
from tests.website.visitor import (
    DOWNLOAD_COMPLETE_TEXT,
    HOW_TO_RUN_PAGE,
    LAB_TIMEOUT_SECONDS,
    WELCOME_PAGE,
    Visitor,
)

pytestmark = [pytest.mark.site, pytest.mark.browser]

CHART_LESSON = "notebooks/05-sharding/consistent-hashing"
CLUSTER_LESSON = "notebooks/04-cluster/slots-and-redirection"
# It uses the lesson's `seed`, so that the editor can complete that name afterward.
CHART_CODE = """from redislab.views.diagrams.sharding import hit_rates
hit_rates({"ring": [(at, at > seed) for at in range(200)]}, {"ring": [(0, 0.0), (200, 1.0)]})"""

DOWNLOAD_LINK = re.compile(
    r'<a (?=[^>]*(?:download=|btn-download-source-button))[^>]*href="([^"]+)"'
)

STORED_BYTES_SCRIPT = """
return (async () => {
  let bytes = 0;
  for (const name of (await caches.keys()).filter((each) => each.startsWith("redislab-kept"))) {
    for (const response of await (await caches.open(name)).matchAll()) {
      bytes += (await response.blob()).size;
    }
  }
  return bytes;
})();
"""


@pytest.fixture
def visitor(nginx, chromium, labs):
    return Visitor(chromium, nginx.address())


def disconnect(visitor, nginx):
    """Go offline: leave the page, stop nginx, and clear the HTTP cache and console errors."""
    visitor.browser.get("about:blank")
    nginx.stop()
    visitor.clear_http_cache()
    visitor.browser_errors()


def test_the_manifest_lists_every_file_of_the_labs(site, labs):
    listed = json.loads((site / "book.json").read_text(encoding="utf-8"))["contents"]
    sizes = {name: entry["bytes"] for name, entry in listed.items()}
    translations = tuple(f"{language}." for language in labs["languages"])
    english = {
        name: size for name, size in labs["sizes"].items() if not name.startswith(translations)
    }
    assert {f"alive/{name}": size for name, size in english.items()}.items() <= sizes.items()
    assert "alive/alive.json" in listed


@pytest.mark.parametrize("edition", ["", "zh"])
def test_the_manifest_lists_every_file_that_a_page_offers(site, edition):
    folder = site / edition
    listed = json.loads((folder / "book.json").read_text(encoding="utf-8"))["files"]
    kept = {(folder / name).resolve() for name in listed}
    offered = {
        (page.parent / unquote(address)).resolve()
        for page in kept
        if page.suffix == ".html"
        for address in DOWNLOAD_LINK.findall(page.read_text(encoding="utf-8"))
    }
    assert {".ipynb", ".md", ".yml"} <= {file.suffix for file in offered}
    assert offered - kept == set()


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "names", sweep([[CHART_LESSON], list(pages(ROOT))], always=[[CHART_LESSON]])
)
def test_saved_book_works_without_the_server(visitor, nginx, tmp_path, names):
    visitor.go(HOW_TO_RUN_PAGE)
    label = visitor.button("Keep the book").text
    visitor.save_for_offline()
    stated = int(label.rpartition("(")[2].removesuffix(" MB)"))
    assert abs(visitor.run(STORED_BYTES_SCRIPT) / 1e6 - stated) < 0.7
    disconnect(visitor, nginx)

    check_folder_urls_redirect(visitor)
    check_pages_open(visitor, names, nginx.folder, tmp_path / "offered")
    check_search(visitor)
    check_labs(visitor, names)
    check_chart(visitor)
    check_editing(visitor, tmp_path / "downloads")
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.wait_for_text(DOWNLOAD_COMPLETE_TEXT, ".lab-keep")
    assert visitor.browser_errors() == []


def check_folder_urls_redirect(visitor):
    for address, page in [
        ("", WELCOME_PAGE),
        ("book/", WELCOME_PAGE),
        ("notebooks/04-cluster", "notebooks/04-cluster/build-a-cluster.html"),
    ]:
        visitor.go(address)
        visitor.wait(f"return location.href === '{visitor.address}/{page}'")


def check_pages_open(visitor, names, site, downloads):
    for page in names:
        visitor.open(f"{page}.html")  # waits for its charts and recordings
        assert visitor.text("article h1"), page
        check_downloads(visitor, site, downloads)
        assert visitor.browser_errors() == [], page


def check_downloads(visitor, site, downloads):
    """Click each download link of the open page, and compare the saved file with the site's."""
    behavior = {"behavior": "allow", "downloadPath": str(downloads)}
    visitor.browser.execute_cdp_cmd("Browser.setDownloadBehavior", behavior)
    for link in visitor.browser.find_elements("css selector", "a[download]"):
        original = site / unquote(link.get_property("href").removeprefix(f"{visitor.address}/"))
        saved = downloads / original.name
        visitor.run("arguments[0].click()", link)
        until(
            lambda a=saved, b=original: a.exists() and a.read_bytes() == b.read_bytes(),
            f"{original.name} was not saved",
        )
        saved.unlink()


def check_search(visitor):
    visitor.go("search.html?q=throughput")
    visitor.wait("return document.querySelectorAll('#search-results .context').length > 3")


def check_labs(visitor, names):
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    if CLUSTER_LESSON in names:
        visitor.go(f"{CLUSTER_LESSON}.html")
        visitor.take_over()


def check_chart(visitor):
    """Draw a chart in an answer, which runs without the lesson's cells above it."""
    visitor.go(f"{CHART_LESSON}.html")
    page = LessonPage(visitor.browser)
    cell = page.first_answer_index()
    page.edit(cell, CHART_CODE)
    assert page.run_cell(cell)["error"] == ""
    page.wait("return cells[arguments[0]].querySelector('.lab-chart .main-svg')", cell)
    page.press(cell, "Reset")


def check_editing(visitor, downloads):
    """Edit a cell of the open lesson, complete a name, run the cell, and download the lesson."""
    cell = visitor.wait("return document.querySelector('.lab-answer')")
    visitor.press("Write your answer", cell)
    visitor.wait(
        "return document.activeElement.classList.contains('cm-content')", LAB_TIMEOUT_SECONDS
    )
    keys = ActionChains(visitor.browser).key_down(Keys.CONTROL).send_keys(Keys.END)
    keys.key_up(Keys.CONTROL).send_keys("\nprint('off' + 'line')\nseed.bit_l", Keys.TAB).perform()
    visitor.wait_for_text("bit_length", ".cm-tooltip-autocomplete")
    visitor.browser.find_element("css selector", ".cm-tooltip-autocomplete li").click()
    visitor.press("Check", cell)
    visitor.wait_for_text("offline", ".lab-answer .cell_output")

    behavior = {"behavior": "allow", "downloadPath": str(downloads)}
    visitor.browser.execute_cdp_cmd("Browser.setDownloadBehavior", behavior)
    visitor.press("Download as notebook", cell)
    [notebook] = until(lambda: list(downloads.glob("*.ipynb")), "nothing was downloaded")
    until(lambda: "seed.bit_length" in notebook.read_text(encoding="utf-8"), "the edit is missing")
    assert '"parameters"' in notebook.read_text(encoding="utf-8")  # hidden cells are included


def test_failed_downloads_are_listed_and_a_retry_fetches_only_those(visitor, nginx, labs):
    nginx.shorten(HOW_TO_RUN_PAGE)
    missing, damaged = f"alive/{labs['files']['charts']}", "_static/redislab/kind-ring.js"
    originals = {name: (nginx.folder / name).read_bytes() for name in (missing, damaged)}
    (nginx.folder / missing).unlink()
    (nginx.folder / damaged).write_text("<html>A host's error page</html>", encoding="utf-8")
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.press("Keep the book")
    visitor.wait_for_text("could not be stored", ".lab-keep")
    status = visitor.text(".lab-keep")
    assert f"2 of {len(nginx.manifest()['files'])} files" in status
    assert f"{missing} (HTTP 404)" in status
    assert f"{damaged} (the server sent a different version)" in status
    assert DOWNLOAD_COMPLETE_TEXT not in status

    nginx.stop()
    visitor.press("Keep the book: try again")
    visitor.wait_for_text("book.json did not load (no connection)", ".lab-keep")

    for name, content in originals.items():
        (nginx.folder / name).write_bytes(content)
    nginx.start()
    before = len(nginx.downloads())
    visitor.press("Keep the book: try again")
    visitor.wait_for_text(DOWNLOAD_COMPLETE_TEXT, ".lab-keep")
    assert set(nginx.downloads()[before:]) - {"offline.js"} == {"book.json", missing, damaged}

    visitor.press("Remove it")
    visitor.button("Keep the book on this device")
    assert visitor.run(STORED_BYTES_SCRIPT) == 0
    assert DOWNLOAD_COMPLETE_TEXT not in visitor.text(".lab-keep")


def test_a_full_disk_is_reported_and_ends_the_download(visitor, nginx):
    origin = nginx.address().rpartition("/")[0]
    quota = {"origin": origin, "quotaSize": nginx.manifest()["bytes"] // 2}
    visitor.browser.execute_cdp_cmd("Storage.overrideQuotaForOrigin", quota)
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.press("Keep the book")
    visitor.wait_for_text("no room on this device", ".lab-keep")
    assert DOWNLOAD_COMPLETE_TEXT not in visitor.text(".lab-keep")
    assert nginx.manifest()["files"][-2] not in nginx.downloads()

    visitor.go(HOW_TO_RUN_PAGE)
    visitor.button("Keep the book on this device")  # an automatic retry would say "try again"
    assert "incomplete" in visitor.text(".lab-keep")
