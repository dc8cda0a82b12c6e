"""The book's Sphinx extension: lay out lessons (`lesson_layout`), and render formulas as MathML.

Browsers display MathML natively, so pages with formulas work offline and load no math script.
"""

from pathlib import Path
from typing import Any

from docutils import nodes
from docutils.utils.math.latex2mathml import tex2mathml
from dropped_links import set_up_dropped_links
from edition_pages import set_up_edition
from html_anchors import HtmlAnchors
from icon_subset import embed_icons
from image_names import ImageNames
from lesson_layout import arrange
from link_previews import add_preview
from search_page import set_up_search
from shell_blocks import set_up_shell_blocks
from sphinx.application import Sphinx
from sphinx.config import Config
from theme_storage import guard_theme_script
from view_preloads import add_view_preloads

OPTIONAL_FILES = {
    "sd-": ("sphinx-design.", "design-tabs."),
    "lab-review-": ("/review.css", "/review.js"),
}
"""The stylesheet and the script that a page needs only if it has a class with this prefix."""


def setup(app: Sphinx) -> dict[str, bool]:
    """Register the book's transforms, its event handlers and the MathML renderer."""
    set_up_edition(app)
    set_up_dropped_links(app)
    set_up_search(app)
    set_up_shell_blocks(app)
    app.add_transform(HtmlAnchors)
    app.add_transform(ImageNames)
    app.connect("config-inited", order_scripts)
    app.connect("doctree-read", arrange)
    for handler in (add_titles, add_preview):
        app.connect("html-page-context", handler)
    app.connect("html-page-context", add_view_preloads)
    app.connect("html-page-context", drop_unused_files, priority=900)  # after additions
    app.connect("build-finished", embed_icons)
    app.connect("build-finished", guard_theme_script)
    # Paths in _config.yml would be relative to a conf.py, which this project does not have.
    app.config.templates_path = [str(Path(__file__).with_name("templates"))]
    app.add_html_math_renderer(
        "mathml",
        inline_renderers=(visit_math, None),
        block_renderers=(visit_math_block, None),
    )
    return {"parallel_read_safe": True, "parallel_write_safe": True}


def order_scripts(_app: Sphinx, config: Config) -> None:
    """Load what `progress.js` needs first. Jupyter Book lists scripts in no particular order."""
    ranks = {"storage.js": 0, "moves.js": 1, "saved-games.js": 1}
    config.html_js_files.sort(key=lambda name: ranks.get(name, len(ranks)))


def add_titles(app: Sphinx, _page: str, _name: str, context: dict[str, Any], _tree: Any) -> None:
    """Give the sidebar's template the titles of all pages."""
    context["page_titles"] = app.env.titles


def drop_unused_files(
    _app: Sphinx, _page: str, _template: str, context: dict[str, Any], _doctree: object
) -> None:
    """Leave the stylesheets and scripts of `OPTIONAL_FILES` out of a page that doesn't use them."""
    for prefix, (style, script) in OPTIONAL_FILES.items():
        if prefix not in context.get("body", ""):
            for kind, name in (("css_files", style), ("script_files", script)):
                context[kind] = [file for file in context[kind] if name not in str(file.filename)]


def visit_math(translator: Any, node: nodes.math) -> None:
    """Render an inline formula."""
    translator.body.append(tex2mathml(node.astext()))
    raise nodes.SkipNode


def visit_math_block(translator: Any, node: nodes.math_block) -> None:
    """Render a display formula, with an anchor if it has a label."""
    translator.body.append(translator.starttag(node, "div", CLASS="lab-formula"))
    translator.body.append(tex2mathml(node.astext(), as_block=True))
    translator.body.append("</div>\n")
    raise nodes.SkipNode
