"""Excerpt a lesson, so that a review can ask a prediction with the text that it refers to.

An excerpt is the question's section down to the question: prose, visible code, tables and printed
output. The lesson shows all of that before it asks, so none of it gives the answer away. Earlier
questions are left out, with the runs that answer them, because the review may ask those too. So are
the lesson's folds, which hold asides and solutions.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from html import escape
from typing import Any
from urllib.parse import quote

from docutils.nodes import make_id  # type: ignore[import-untyped]
from docutils.utils.math.latex2mathml import tex2mathml  # type: ignore[import-untyped]
from markdown_it import MarkdownIt
from markdown_it.token import Token
from mdit_py_plugins.dollarmath import dollarmath_plugin
from pygments import highlight  # type: ignore[import-untyped]
from pygments.formatters import HtmlFormatter  # type: ignore[import-untyped]
from pygments.lexers import get_lexer_by_name  # type: ignore[import-untyped]

from book.tools.lessons import Lesson
from book.tools.notebooks.admonitions import admonitions_as_quotes
from book.tools.notebooks.outputs import cell_recordings, has_figure
from redislab.i18n import tr
from redislab.i18n.myst import headings

EARLIER_SECTIONS = {
    "inside-a-key": {"encoding_guess": ["what-is-inside"]},
    "how-sentinels-agree": {"closed_guess": ["the-split-brain"]},
    "passwords": {"lines_guess": ["five-connections-two-passwords"]},
    "limits-of-gossip": {"growth_guess": ["what-s-in-a-heartbeat", "how-often-nodes-ping"]},
    "failing-shards": {
        "stale_guess": ["ejection-and-retry"],
        "hang_guess": ["ejection-and-retry"],
    },
    "capstone": {
        "proxy_guess": ["who-replaces-whom"],
        "host_guess": ["who-replaces-whom"],
        "master_guess": ["who-replaces-whom"],
        "racks_guess": ["who-replaces-whom"],
        "brain_guess": ["who-replaces-whom", "its-host-dies"],
    },
    "cache-aside": {
        "order_guess": ["cache-aside"],
        "ttl_guess": ["cache-aside"],
        "lag_guess": ["leases"],
    },
    "sold-twice": {
        "rollback_guess": ["watch-check-then-act-if-nothing-changed"],
        "retry_guess": ["lua-check-and-act-in-one-step"],
        "wait_guess": ["a-retry-undoes-the-fix"],
        "limit_guess": ["a-crash-breaks-a-rate-limiter"],
    },
    "failed-delete": {"second_guess": ["an-outbox"]},
    "locks": {"redlock_guess": ["a-lock-in-one-command"], "token_guess": ["fencing-tokens"]},
    "stampede": {
        "size_guess": ["stampede-penetration-avalanche"],
        "avalanche_guess": ["single-flight-one-recomputes-the-others-wait"],
    },
    "test-your-code": {
        "price_guess": ["test-the-logic-with-fakeredis"],
        "partition_guess": ["a-failover-the-bug-that-fakeredis-can-t-see"],
    },
    "on-call": {"restart_guess": ["what-keeps-it-down"], "queue_guess": ["what-keeps-it-down"]},
    "two-level-caches": {
        "reconnect_guess": ["invalidate-instead"],
        "failover_guess": ["invalidate-instead"],
        "hung_guess": ["invalidate-instead", "an-invalidation-that-overtakes-the-fill"],
        "bound_guess": ["a-hung-master"],
    },
    "queues": {"queue_guess": ["a-stream-remembers-unfinished-jobs"]},
    "invalidating-pages": {
        "counter_guess": ["put-a-version-in-the-key"],
        "move_guess": ["the-code-to-copy"],
    },
    "sentinel-in-containers": {"ips_guess": ["back-before-anyone-notices"]},
}
"""The anchors of other sections that a prediction builds on, by its lesson's stem and its name.

Its excerpt begins with these sections, folded.
"""

_ENGLISH_TITLE = re.compile(r"<!-- (.*) -->")
_ROLE = re.compile(r"\{[\w:]+\}`([^`<]+?)(?: *<[^`]*>)?`")
_ANCHOR = re.compile(r'<a id="([^"]+)"></a>')
_FOLD = re.compile(r"<details>.*?</details>", re.DOTALL)
_HIDDEN_CODE_TAGS = {"parameters", "injected-parameters", "hide-input", "hide-cell"}
_LANGUAGES = {"python", "bash", "yaml", "lua"}


@dataclass(frozen=True)
class Section:
    """A section of a lesson. `anchors` has its id, and then those that it had in old releases."""

    title: str
    anchors: tuple[str, ...]
    text: str


def sections(cell: Any) -> Iterator[Section]:
    """Yield the sections that begin in a cell, with as much of their text as the cell has."""
    found = list(headings(cell.source)) if cell.cell_type == "markdown" else []
    for at, heading in enumerate(found):
        end = found[at + 1].start if at + 1 < len(found) else None
        line, _, text = cell.source[heading.start : end].partition("\n")
        # A translated heading ends with its English, from which its id is derived.
        english = _ENGLISH_TITLE.search(line)
        title = heading.title
        old = re.findall(r'<a id="([^"]+)"', text)
        yield Section(title, (make_id(english[1] if english else title), *old), text)


def excerpt(lesson: Lesson, above: Sequence[Any], name: str) -> str:
    """Return the HTML that introduces the prediction with this name, given the cells above it."""
    *earlier, (_, own) = _by_section(above)
    wanted = set(EARLIER_SECTIONS.get(lesson.path.stem, {}).get(name, ()))
    html = ""
    for section, parts in earlier:
        if wanted.intersection(section.anchors):
            title = tr("Earlier in the lesson: {section}", section=section.title)
            summary = MarkdownIt().renderInline(title)
            html += f"<details><summary>{summary}</summary>{_render(parts)}</details>"
    return (html + _render(own)).replace('<a href="#', f'<a href="../{quote(lesson.name)}.html#')


def _by_section(cells: Sequence[Any]) -> list[tuple[Section, list[Any]]]:
    """Group texts and code cells by section, without those from a question to its check."""
    groups: list[tuple[Section, list[Any]]] = [(Section("", ("",), ""), [])]
    asked: dict[str, tuple[list[Any], int]] = {}
    for cell in cells:
        parts = groups[-1][1]
        if cell.cell_type == "markdown":
            parts.append(cell.source[: next((x.start for x in headings(cell.source)), None)])
            groups += [(section, [section.text]) for section in sections(cell)]
        elif cell.cell_type == "code":
            parts.append(cell)
            for each in cell_recordings(cell):
                if each["kind"] == "predict":
                    asked[each["meta"]["question"]] = (parts, len(parts) - 1)
                elif each["kind"] == "check" and each["meta"]["question"] in asked:
                    section_parts, start = asked[each["meta"]["question"]]
                    del section_parts[start:]
    return groups


def _render(parts: Sequence[Any]) -> str:
    html = "".join(_prose(each) if isinstance(each, str) else _cell(each) for each in parts)
    # These may scroll sideways, which must work with a keyboard.
    return re.sub(r"<(pre|table)>", r'<\1 tabindex="0">', html)


def _prose(text: str) -> str:
    """Render Markdown. Links and images become plain text, since their paths are the lesson's."""
    markdown = MarkdownIt().enable("table").use(dollarmath_plugin)
    for kind in ("fence", "math_inline", "math_block", "image", "link_open", "link_close"):
        markdown.add_render_rule(kind, lambda _, tokens, at, *__: _token(tokens[at]))
    text = admonitions_as_quotes(_FOLD.sub("", text))
    return str(markdown.render(_ROLE.sub(r"\1", _ANCHOR.sub("", text))))


def _token(token: Token) -> str:
    match token.type:
        case "fence":
            return _code(token.content, token.info)
        case "math_inline":
            return str(tex2mathml(token.content))
        case "math_block":
            return f'<div class="lab-formula">{tex2mathml(token.content, as_block=True)}</div>'
        case _:
            return escape(token.content)


def _cell(cell: Any) -> str:
    """Render a cell's visible code, its printed output and its tables."""
    tags = set(cell.metadata.get("tags", []))
    html = "" if tags & _HIDDEN_CODE_TAGS else _code(cell.source, "python")
    if has_figure(cell):
        return f"{html}<p><i>{escape(tr('The lesson has a figure here.'))}</i></p>"
    for output in [] if tags & {"hide-output", "hide-cell"} else cell.outputs:
        data = output.get("data", {})
        if "<table" in data.get("text/html", ""):
            html += data["text/html"]
        elif "text/html" not in data and (text := output.get("text") or data.get("text/plain")):
            html += f"<pre><samp>{escape(text.rstrip())}</samp></pre>"
    return html


def _code(code: str, language: str) -> str:
    lexer = get_lexer_by_name(language if language in _LANGUAGES else "text")
    return str(highlight(code, lexer, HtmlFormatter()))
