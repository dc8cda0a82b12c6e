"""Replace Sphinx's search with the book's (`book/static/search.js`), and list the error messages.

The index of sections is made from the finished pages, by `book/tools/website/search_index.py`.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.builders.html import StandaloneHTMLBuilder

ERRORS_PAGE = "book/errors"
ERRORS_FILE = "search-errors.json"
LOG_PART = "lines-in-the-log"
"""The ID of the page's part that has log lines instead of replies."""
SETUP_PART = "it-doesn-t-start"
"""The ID of the page's part about failed starts."""
LAZY_SCRIPTS = ("search-errors.js", "search-plain.js")
"""The scripts that `search.js` loads when someone searches."""
SPHINX_SCRIPT = "sphinx_highlight.js"
"""It marks the matches of Sphinx's search, and throws where storage is blocked."""


def set_up_search(app: Sphinx) -> None:
    """Register the search's event handlers."""
    app.connect("builder-inited", _turn_off_index)
    app.connect("html-collect-pages", _add_page)
    app.connect("html-page-context", _drop_scripts)


def _turn_off_index(app: Sphinx) -> None:
    if isinstance(app.builder, StandaloneHTMLBuilder):
        app.builder.search = False


def _add_page(app: Sphinx) -> Iterator[tuple[str, dict[str, Any], str]]:
    """Yield the search page, which Sphinx leaves out along with its index, and write the errors."""
    errors = json.dumps(_errors(app), ensure_ascii=False)
    Path(app.outdir, ERRORS_FILE).write_text(errors, encoding="utf-8")
    yield "search", {}, "search.html"


def _drop_scripts(
    _app: Sphinx, _page: str, _template: str, context: dict[str, Any], _tree: Any
) -> None:
    scripts = context["script_files"]
    dropped = (*LAZY_SCRIPTS, SPHINX_SCRIPT)
    scripts[:] = [each for each in scripts if not str(each.filename).endswith(dropped)]


def _errors(app: Sphinx) -> list[dict[str, object]]:
    """Return the entries of `book/errors.md`, if the book has that page."""
    if ERRORS_PAGE not in app.env.titles:
        return []
    return [
        {
            "page": ERRORS_PAGE,
            "pageTitle": app.env.titles[ERRORS_PAGE].astext(),
            "id": block.parent["ids"][0],
            "title": block.parent[0].astext().strip(),
            "messages": block.astext().splitlines(),
            "explanation": next((x.astext() for x in block.parent.findall(nodes.paragraph)), ""),
            "isLog": LOG_PART in block.parent.parent["ids"],
            "isSetup": SETUP_PART in block.parent.parent["ids"],
        }
        for block in app.env.get_doctree(ERRORS_PAGE).findall(nodes.literal_block)
        if isinstance(block.parent, nodes.section)
    ]
