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


def test_labs_share_one_download_of_the_stated_size_and_a_cell_adds_the_rest(nginx, chromium, labs):
    visitor = Visitor(chromium, nginx.address())
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    visitor.go(CLUSTER_LESSON)
    visitor.button("Take over")
    offer = visitor.text(".lab-alive-note")
    visitor.take_over()
    loaded = sum(labs["sizes"].get(path.removeprefix("alive/"), 0) for path in nginx.downloads())
    assert abs(int(re.search(r"loads (\d+) MB", offer)[1]) - loaded / 1e6) < 0.7
    visitor.run_cell(visitor.cell_with(".output.stream"))
    assert nginx.downloads().count(f"alive/{labs['files']['more-redislab']}") == 1
    assert visitor.browser_errors() == []


def test_plain_http_runs_labs_and_explains_why_offline_use_is_unavailable(nginx, chromium, labs):
    visitor = Visitor(chromium, nginx.address(INSECURE_HOST))
    visitor.go(CLUSTER_LESSON)
    assert visitor.run("return [isSecureContext, 'serviceWorker' in navigator]") == [False, False]
    visitor.take_over()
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
