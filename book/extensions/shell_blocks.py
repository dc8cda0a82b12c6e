"""Link the shell functions in Bash blocks to their source.

This adds only tags to the highlighted HTML, so a copy button still copies the plain block.
"""

import re
from collections.abc import Mapping
from html import escape, unescape
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.application import Sphinx

from book.tools.generated.function_sources import FUNCTIONS_PAGE, anchor
from book.tools.shell_code import calls, definitions

OPERATORS_PAGES = ("book/routine-tasks", "book/runbooks-", "book/what-can-go-wrong")
"""How the names of the pages begin on which inline code gets links too."""

_BLOCK = re.compile(
    r'(?s)(<div class="highlight-bash [^>]*><div class="highlight"><pre>)(.*?</pre>)'
)
# Code in a link or a heading is matched as part of it, and so left alone.
_INLINE = re.compile(r"(?s)<(a|h\d)\b.*?</\1>|(<code\b.*?</code>)")
# In prose, a plain word such as `master` or `slots` means the function only with an argument.
_COMMON_WORD = re.compile(r'(?!cli\b|triage\b)[a-z]+\b(?! "?[$A-Z])')


def set_up_shell_blocks(app: Sphinx) -> None:
    """Register the handlers with Sphinx."""
    app.connect("doctree-read", _depend_on_functions)
    app.connect("html-page-context", _change_page)


def with_links(html: str, links: Mapping[str, str], *, in_prose: bool) -> str:
    """Return a page's HTML, given each function's address. `in_prose` includes inline code."""

    def change_block(found: re.Match[str]) -> str:
        return found[1] + _link_calls(found[2], links)

    def change_inline(found: re.Match[str]) -> str:
        if not found[2] or _COMMON_WORD.match(unescape(re.sub(r"<[^>]*>", "", found[2]))):
            return found[0]
        return _link_calls(found[2], links)

    html = _BLOCK.sub(change_block, html)
    return _INLINE.sub(change_inline, html) if in_prose else html


def _link_calls(html: str, links: Mapping[str, str]) -> str:
    pieces = re.split(r"(<[^>]*>)", html)
    texts = [unescape(piece) for piece in pieces[::2]]
    found = calls("".join(texts), links)
    start = 0
    for index, text in enumerate(texts):
        end, parts, done = start + len(text), [], 0
        for call in (each for each in found if start <= each.start() and each.end() <= end):
            link = f'<a class="lab-function" href="{escape(links[call[0]])}">{call[0]}</a>'
            parts += [escape(text[done : call.start() - start]), link]
            done = call.end() - start
        if parts:
            pieces[2 * index] = "".join(parts) + escape(text[done:])
        start = end
    return "".join(pieces)


def _source(app: Sphinx) -> Path | None:
    """Return the file of the functions' page, unless a course has dropped it."""
    return (
        Path(app.srcdir, f"{FUNCTIONS_PAGE}.md") if FUNCTIONS_PAGE in app.env.found_docs else None
    )


def _depend_on_functions(app: Sphinx, tree: nodes.document) -> None:
    """Have Sphinx write a page with Bash blocks again when the functions change."""
    source = _source(app)
    if source and any(each.get("language") == "bash" for each in tree.findall(nodes.literal_block)):
        app.env.note_dependency(str(source))


def _change_page(
    app: Sphinx, page: str, _template: str, context: dict[str, Any], _tree: Any
) -> None:
    if "highlight-bash" not in context.get("body", ""):
        return
    source = _source(app)
    names = definitions(source.read_text(encoding="utf-8")) if source else {}
    address = app.builder.get_relative_uri(page, FUNCTIONS_PAGE)
    links = {name: f"{address}#{anchor(name)}" for name in names}
    context["body"] = with_links(context["body"], links, in_prose=page.startswith(OPERATORS_PAGES))
