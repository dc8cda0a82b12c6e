"""Our links to sections resolve: those in pages, lessons, sheets, scripts and the package."""

import json
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from docutils.nodes import make_id

from book.tools.website.redirects import moves
from tests.conventions.source_files import ROOT, project_files, relative_name
from tests.conventions.test_documents import FENCED_CODE, RUN_PAGE, SOURCE_SUFFIXES, anchors

LINK = re.compile(r"(?<![\w./:%-])([\w./-]+)\.(md|ipynb|html)#([\w-]+)|\]\(#([\w-]+)\)")


def text_of(path: Path) -> str:
    """Return a file's text, or that of a notebook's cells."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".ipynb":
        return "\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
    return text


@cache
def known_anchors(page: Path, is_built: bool) -> set[str]:
    """Return the anchors that a page has in the repository, or on the website."""
    if not is_built:
        return anchors(page)
    text = FENCED_CODE.sub("", text_of(page))
    headings = re.findall(r"(?m)^#+ (.+)", text)
    return {*map(make_id, headings), *re.findall(r'<a id="([^"]+)"', text)}


def dead_links(text: str, path: Path) -> Iterator[str]:
    """Yield the links to sections that resolve neither from a file's folder nor from the root."""
    for link in LINK.finditer(text):
        name, suffix, anchor, own_anchor = link.groups()
        if own_anchor:
            if path.suffix in {".md", ".ipynb"} and own_anchor not in known_anchors(path, False):
                yield f"#{own_anchor}"
        elif Path(name).name != RUN_PAGE:
            is_built = suffix == "html"
            suffixes = ("md", "ipynb") if is_built else (suffix,)
            pages = (folder / f"{name}.{x}" for folder in (path.parent, ROOT) for x in suffixes)
            if not any(x.is_file() and anchor in known_anchors(x, is_built) for x in pages):
                yield link[0]


def files_with_links() -> list[Path]:
    """Return the files to search. The translation check compares the pages' catalogs."""
    files = [*project_files(*SOURCE_SUFFIXES, ".md"), *project_files(".po", under="redislab")]
    files += project_files(".po", under="notebooks/sheets")
    return [
        path for path in files if not (path.is_relative_to(ROOT / "tests") and path.suffix != ".md")
    ]


def test_links_to_sections_resolve() -> None:
    dead = [
        f"{relative_name(path)}: {link}"
        for path in files_with_links()
        if re.search(rb"(?:\.md|\.ipynb|\.html|\]\()#", path.read_bytes())
        for link in dead_links(text_of(path), path)
    ]
    assert dead == []


def test_redirects_to_sections_resolve() -> None:
    links = " ".join(new.replace("#", ".html#") for new in moves(ROOT).values())
    assert list(dead_links(links, ROOT / "_toc.yml")) == []


def moved_page_pattern() -> re.Pattern[str]:
    """Return a pattern for the names of files whose pages have moved."""
    names = "|".join(Path(old).name for old in moves(ROOT) if "#" not in old)
    return re.compile(rf"(?<![\w-])(?:{names})\.(?:md|ipynb|html)\b")


def test_nothing_names_a_page_that_has_moved() -> None:
    """The build wouldn't fail, because it turns a link to a deleted page into plain text."""
    moved_pages_in = moved_page_pattern().findall
    assert moved_pages_in("[a](../upgrading.md) no-upgrading.md") == ["upgrading.md"]
    files = {*files_with_links(), *project_files(".po")} - {ROOT / "CHANGELOG.md"}
    found = {relative_name(x): moved_pages_in(x.read_text(encoding="utf-8")) for x in files}
    assert {name: pages for name, pages in found.items() if pages} == {}


def test_the_package_the_scripts_and_every_edition_of_the_sheets_are_searched() -> None:
    others = ("redislab/cli.py", "book/alive/outputs.mjs", "notebooks/sheets/edition-1/final.ipynb")
    sheets = ROOT.glob("notebooks/sheets/**/[!.]*.ipynb")
    expected = {
        *(ROOT / x for x in others),
        *(x for x in sheets if ".ipynb_checkpoints" not in x.parts),
    }
    assert expected <= set(files_with_links())


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('"book/about.html#three-worlds" [a](about.md#three-worlds) [b](#caching)', []),
        ("https://redis.io/docs/page.html#anything book/run.html#v1-14", []),
        ('new URL("book/about.html#gone")', ["book/about.html#gone"]),
        ("runbook: book/gone.md#three-worlds", ["book/gone.md#three-worlds"]),
        ("[a](about.md#gone) [b](#gone)", ["about.md#gone", "#gone"]),
    ],
)
def test_each_kind_of_dead_link_is_detected(text: str, expected: list[str]) -> None:
    assert list(dead_links(text, ROOT / "book" / "glossary.md")) == expected
