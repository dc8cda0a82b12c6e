"""The site on ordinary hosts: behind nginx, in a subfolder, under a name that is not localhost."""

import re
import urllib.request
from pathlib import PurePosixPath

import pytest
from bs4 import BeautifulSoup

from book.tools.lessons import pages
from tests.book.conftest import INSECURE_HOST, ROOT
from tests.website.visitor import HOW_TO_RUN_PAGE, WELCOME_PAGE, Visitor

pytestmark = [pytest.mark.site, pytest.mark.browser]

CLUSTER_LESSON = "notebooks/04-cluster/slots-and-redirection.html"


def startup_files_downloaded(nginx, labs):
    """Return which startup files were downloaded: the memory snapshot or the minimal library."""
    downloads = nginx.downloads()
    names = ("memory", "first-library")
    return [name for name in names if f"alive/{labs['files'][name]}" in downloads]


@pytest.mark.parametrize(
    ("connection", "start"),
    [({"downlink": 10}, "memory"), ({"saveData": True}, "first-library")],
    ids=["fast", "data-saver"],
)
def test_welcome_lab_uses_the_startup_mode_that_suits_the_connection(
    nginx, chromium, labs, connection, start
):
    visitor = Visitor(chromium, nginx.address(), **connection)
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    assert startup_files_downloaded(nginx, labs) == [start]
    assert visitor.browser_errors() == []


def test_a_slow_connection_runs_the_welcome_lab_another_kind_of_lab_and_a_cell(
    nginx, chromium, labs
):
    visitor = Visitor(chromium, nginx.address(), downlink=4)
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    visitor.go(CLUSTER_LESSON)
    visitor.button("Take over")
    offer = visitor.text(".lab-alive-note")
    visitor.take_over()
    loaded = sum(labs["sizes"].get(path.removeprefix("alive/"), 0) for path in {*nginx.downloads()})
    assert abs(int(re.search(r"loads (\d+) MB", offer)[1]) - loaded / 1e6) < 0.7
    # Use a fresh page, so that the cell does not benefit from what the lab has loaded.
    visitor.go(CLUSTER_LESSON)
    visitor.run_cell(visitor.cell_with(".output.stream"))
    assert startup_files_downloaded(nginx, labs) == ["first-library"]
    assert visitor.browser_errors() == []


def test_plain_http_runs_labs_and_explains_why_offline_use_is_unavailable(nginx, chromium, labs):
    visitor = Visitor(chromium, nginx.address(INSECURE_HOST))
    visitor.go(WELCOME_PAGE)
    assert visitor.run("return [isSecureContext, 'serviceWorker' in navigator]") == [False, False]
    visitor.kill_the_master()
    visitor.go(CLUSTER_LESSON)
    visitor.run_cell(visitor.cell_with(".output.stream"))
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.wait_for_text("only from an https address", ".lab-keep")
    assert visitor.run("return document.querySelector('.lab-keep button').disabled")
    assert visitor.browser_errors() == []


def test_every_folder_url_redirects_to_its_first_page(nginx):
    first_pages = {}
    for page in pages(ROOT):
        for folder in PurePosixPath(page).parents:
            first_pages.setdefault(folder, f"{page}.html")
    assert len(first_pages) > 2
    for folder, page in first_pages.items():
        with urllib.request.urlopen(f"{nginx.address('127.0.0.1')}/{folder}/") as response:
            link = BeautifulSoup(response.read(), "html.parser").a["href"]
        assert (nginx.folder / folder / link).resolve() == (nginx.folder / page).resolve()


def test_site_has_a_nojekyll_file_for_github_pages(site):
    assert (site / ".nojekyll").is_file()
