"""The download button of a lesson saves the reader's notebook."""

import nbformat
import pytest

from book.tools.editions import Edition
from book.tools.lessons import lessons
from book.tools.notebooks.downloads import downloaded_notebook
from redislab.sheets.handout.repository import repository_url
from tests.conventions.source_files import ROOT
from tests.waiting import until

pytestmark = [pytest.mark.site, pytest.mark.browser]


def test_every_published_notebook_is_the_readers_version(site):
    address = repository_url(ROOT)
    for lesson in lessons(ROOT):
        name = f"_sources/{lesson.name}.ipynb"
        assert (site / name).read_bytes() == downloaded_notebook(
            lesson, address, Edition(ROOT).website
        )
        cells = nbformat.read(site / "zh" / name, as_version=4).cells
        assert "pip install" in cells[1].source
        assert not [cell for cell in cells if cell.get("outputs")]


@pytest.mark.browser(full=True)  # the headless shell has other code for downloads
def test_download_button_saves_the_notebook(reader, site, tmp_path):
    name = lessons(ROOT)[0].name
    reader.open(f"{name}.html")
    behavior = {"behavior": "allow", "downloadPath": str(tmp_path)}
    reader.browser.execute_cdp_cmd("Browser.setDownloadBehavior", behavior)
    reader.browser.find_element("css selector", ".dropdown-download-buttons button").click()
    link = reader.browser.find_element("css selector", ".btn-download-source-button")
    assert link.get_dom_attribute("download") == ""  # some hosts would have it displayed
    link.click()
    saved, published = tmp_path / "meet-redis.ipynb", site / "_sources" / f"{name}.ipynb"
    until(lambda: saved.exists() and saved.read_bytes() == published.read_bytes())
