"""Turn links to a course's dropped pages (`book/tools/website/dropped.py`) into plain text."""

from html import escape
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.addnodes import pending_xref
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.transforms.post_transforms import SphinxPostTransform

from book.tools.lessons import GENERATED_PAGES, page_name
from book.tools.website.dropped import DROPPED_ATTRIBUTE, is_dropped

GLOSSARY_PAGE = "book/glossary"
LAST = 950
"""The priority of a handler that runs after Sphinx has resolved Python's built-in names."""


def set_up_dropped_links(app: Sphinx) -> None:
    """Register the handlers of links with Sphinx."""
    app.add_config_value("project_root", "", "env")
    app.add_post_transform(DroppedPageLinks)
    app.connect("missing-reference", _dropped_definition, priority=LAST)


class DroppedPageLinks(SphinxPostTransform):
    """Replace each link that names a dropped page with its text."""

    default_priority = 5  # before MyST resolves links, and warns about those that it can't

    def run(self, **_: Any) -> None:
        """Change the document that Sphinx is about to write."""
        for link in list(self.document.findall(pending_xref)):
            if link["reftype"] not in {"myst", "doc"}:
                continue
            page = link["reftarget"]
            if link.get("refdomain") != "doc":  # otherwise MyST has made the path absolute
                path, _absolute = self.env.relfn2path(page.partition("#")[0], link["refdoc"])
                page = page_name(path)
            if page not in self.env.found_docs and is_dropped(Path(self.config.project_root), page):
                text = link[0].children or [nodes.Text(link["reftarget"])]
                link.replace_self(_plain_text(text, page))


def _dropped_definition(
    app: Sphinx, env: BuildEnvironment, link: pending_xref, content: nodes.Element
) -> nodes.Element | None:
    """Return the text of a link to a glossary term or a Python name whose page may be dropped."""
    if link["reftype"] == "term":
        homes, text = [GLOSSARY_PAGE], content.children
    elif link.get("refdomain") == "py" and link["reftarget"].partition(".")[0] == "redislab":
        homes, text = [page for page in GENERATED_PAGES if page.startswith("book/api-")], [content]
    else:
        return None
    root = Path(app.config.project_root)
    dropped = [page for page in homes if page not in env.found_docs and is_dropped(root, page)]
    if not dropped:
        return None
    return _plain_text(text, dropped[0] if len(dropped) == 1 else "book/api-*")


def _plain_text(text: list[nodes.Node], page: str) -> nodes.Element:
    """Return the text with a mark, from which the build makes its notice."""
    opening = nodes.raw("", f'<span {DROPPED_ATTRIBUTE}="{escape(page)}">', format="html")
    return nodes.inline("", "", opening, *text, nodes.raw("", "</span>", format="html"))
