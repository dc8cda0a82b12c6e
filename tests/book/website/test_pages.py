"""Static checks of the built pages: no external resources, broken links or missing content."""

import re
from urllib.parse import unquote, urldefrag, urlsplit

import pytest
import yaml
from bs4 import BeautifulSoup

from book.tools.editions import Edition
from book.tools.lessons import lessons, pages
from book.tools.website.edition_settings import settings_files
from redislab.i18n.spacing import columns
from redislab.views.core.links import Link
from tests.book.conftest import ROOT

pytestmark = [pytest.mark.site, pytest.mark.xdist_group("parsed pages")]

RESOURCE_ATTRIBUTES = {
    "script": "src",
    "link": "href",
    "img": "src",
    "iframe": "src",
    "source": "src",
    "video": "src",
    "audio": "src",
    "object": "data",
    "embed": "src",
}


@pytest.fixture(scope="module")
def soups(site):
    """Return every page as a parsed tree, by its path within the site."""
    return {
        path.relative_to(site).as_posix(): BeautifulSoup(
            path.read_text(encoding="utf-8"), "html.parser"
        )
        for path in sorted(site.rglob("*.html"))
        if "_static" not in path.parts
    }


def test_every_page_of_the_book_was_built(soups):
    assert {f"{page}.html" for page in pages(ROOT)} <= set(soups)


def test_pages_load_only_files_of_the_site(soups):
    external = [
        f"{page}: {tag.name} {tag[RESOURCE_ATTRIBUTES[tag.name]]}"
        for page, soup in soups.items()
        for tag in soup.find_all(list(RESOURCE_ATTRIBUTES))
        if urlsplit(tag.get(RESOURCE_ATTRIBUTES[tag.name], "")).netloc
    ]
    assert external == []


def test_style_sheets_load_only_files_of_the_site(site):
    external = [
        f"{path.relative_to(site)}: {match}"
        for path in site.rglob("*.css")
        for match in re.findall(
            r"""(?:url\(|@import\s+)["']?((?:https?:)?//[^"')]+)""",
            path.read_text(encoding="utf-8"),
        )
    ]
    assert external == []


def test_internal_links_resolve(site, soups):
    anchors = {page: {tag["id"] for tag in soup.find_all(id=True)} for page, soup in soups.items()}
    broken = []
    for page, soup in soups.items():
        tags = soup.find_all(["a", "link", "script", "img"])
        for target in {tag.get("href") or tag.get("src") for tag in tags}:
            if not target or urlsplit(target).scheme or target.startswith("//"):
                continue
            file, fragment = urldefrag(target)
            path = (site / page).parent / unquote(urlsplit(file).path) if file else site / page
            if not path.exists():
                broken.append(f"{page}: {target}")
            elif fragment and path.name == "run.html" and re.match(r"v\d+-", fragment):
                Link.parse(fragment)  # a shared run, which names no heading
            elif fragment and path.suffix == ".html":
                known = anchors[path.resolve().relative_to(site.resolve()).as_posix()]
                if fragment not in known:
                    broken.append(f"{page}: {target}")
    assert broken == []


def test_images_charts_and_replays_have_alt_text(soups):
    unlabeled = []
    for page, soup in soups.items():
        article = soup.find("article") or soup
        unlabeled += [f"{page}: {img}" for img in article.find_all("img") if img.get("alt") is None]
        for box in article.select(".lab-chart, .redislab-view"):
            if columns(box.get("aria-label", "")) < 10:
                unlabeled.append(f"{page}: {box.get('class')} {box.get('aria-label')!r}")
    assert unlabeled == []


def test_no_page_carries_a_widget_that_needs_a_kernel(site, soups):
    dead = [page for page in soups if b"jupyter.widget" in (site / page).read_bytes()]
    assert dead == []


def test_site_contains_one_copy_of_plotly_besides_the_small_build_of_the_labs(site):
    copies = [path for path in site.rglob("*plotly*") if path.parent.name != "licenses"]
    for small in list(site.glob("alive/plotly.*.js"))[:1]:
        copies.remove(small)
    assert [path.relative_to(site).as_posix() for path in copies] == ["assets/plotly.min.js"]


def test_every_lesson_has_a_view_or_a_chart(soups):
    for lesson in lessons(ROOT):
        soup = soups[f"{lesson.name}.html"]
        assert soup.select(".redislab-view, .lab-chart"), lesson.name


def test_every_lesson_can_be_opened_on_binder_if_the_book_has_an_address(soups):
    config = yaml.safe_load(settings_files(Edition(ROOT), [])["_config.yml"])
    repository = config["repository"]
    for lesson in lessons(ROOT):
        links = [link.get("href", "") for link in soups[f"{lesson.name}.html"].find_all("a")]
        found = [link.rpartition("?")[2] for link in links if "mybinder.org" in link]
        assert found == [f"urlpath=lab/tree/{lesson.name}.ipynb"] * bool(repository["url"])


def test_status_page_lists_the_run_time_of_every_lesson(soups):
    page = soups["book/status.html"]
    rows = {
        row.find("a")["href"]: row.get_text(" ") for row in page.find_all("tr") if row.find("a")
    }
    for lesson in lessons(ROOT):
        line = rows[f"../{lesson.name}.html"]
        assert re.search(r"\d+\.\d s", line), line


def test_site_uses_papermill_runs_and_no_jupyter_cache(site):
    executed = ROOT / "_build" / "executed"
    for lesson in lessons(ROOT):
        assert (executed / lesson.world / f"{lesson.name}.ipynb").exists()
    assert not list((site.parent).glob(".jupyter_cache/*.db"))
