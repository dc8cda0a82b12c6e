"""Find the blocks of a MyST Markdown text, and where they are in it, with Jupyter Book's parser.

myst-parser needs Sphinx, so this module sets markdown-it-py up as myst-parser does for the book.
Python in a reader's browser doesn't have these packages, and must not import this module.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

from markdown_it import MarkdownIt
from markdown_it.rules_block import StateBlock, html_block
from markdown_it.token import Token
from mdit_py_plugins.attrs import attrs_block_plugin
from mdit_py_plugins.colon_fence import colon_fence_plugin
from mdit_py_plugins.deflist import deflist_plugin
from mdit_py_plugins.dollarmath import dollarmath_plugin
from mdit_py_plugins.footnote import footnote_plugin
from mdit_py_plugins.front_matter import front_matter_plugin
from mdit_py_plugins.myst_blocks import myst_block_plugin
from mdit_py_plugins.substitution import substitution_plugin


@dataclass(frozen=True)
class Line:
    """A line or a part of one, with the offset of its end in the whole text."""

    text: str
    end: int

    @property
    def start(self) -> int:
        """The offset of the first character."""
        return self.end - len(self.text)

    def part(self, start: int, end: int | None = None) -> Line:
        """Return the part between two columns."""
        return Line(self.text[start:end], self.start + len(self.text[:end]))

    def strip(self) -> Line:
        """Return the line without the whitespace around it."""
        return Line(self.text.strip(), self.start + len(self.text.rstrip()))


@dataclass(frozen=True)
class Heading:
    """A heading, which is `text[start:end]` of the whole text.

    Attributes:
        level: 1 for a page's title, 2 for a section, and so on.
        title: Its Markdown on one line, without the comment that ends a translated heading.
    """

    level: int
    title: str
    start: int
    end: int


def headings(text: str) -> list[Heading]:
    """Return a text's headings, except those inside code, directives, quotes and lists."""
    lines, found = split_lines(text), []
    tokens = parse(lines)
    for at, token in enumerate(tokens):
        if token.type == "heading_open" and token.level == 0 and token.map:
            title = " ".join(tokens[at + 1].content.partition("<!--")[0].split())
            first, last = lines[token.map[0]], lines[token.map[1] - 1]
            found.append(Heading(int(token.tag[1:]), title, first.start, last.end))
    return found


def split_lines(text: str) -> list[Line]:
    """Return a text's lines as the parser counts them, without their line endings."""
    readable = text.replace("\0", "\ufffd")  # as the parser does
    found = re.finditer(r"(?:\A\ufeff?|\r\n?|\n)([^\r\n]*)", readable)
    return [Line(each[1], each.end()) for each in found]


def parse(lines: Sequence[Line]) -> list[Token]:
    """Return the block tokens of some lines. A token's `map` has indexes into `lines`."""
    return parser().parse("".join(f"{line.text}\n" for line in lines))


def content_of(token: Token, lines: Sequence[Line]) -> list[Line]:
    """Return the lines of a token's content, without the markers of the lists and quotes around."""
    assert token.map
    row, found = token.map[0] + token.type.endswith("fence"), []
    for text in token.content.removesuffix("\n").split("\n") if token.content else ():
        # The parser turns a partly used tab into spaces, and drops a first line of wide spaces.
        while (column := lines[row].text.rfind(text.lstrip())) < 0:
            row += 1
        found.append(Line(text, lines[row].start + column + len(text.lstrip())))
        row += 1
    return found


@cache
def parser() -> MarkdownIt:
    """Return a parser for the blocks that the book's `_config.yml` enables."""
    markdown = MarkdownIt("commonmark").enable("table")
    for plugin in (
        front_matter_plugin,
        myst_block_plugin,
        footnote_plugin,
        dollarmath_plugin,
        colon_fence_plugin,
        deflist_plugin,
        substitution_plugin,
        attrs_block_plugin,
    ):
        markdown.use(plugin)
    interrupts = ["paragraph", "reference", "blockquote"]
    markdown.block.ruler.at("html_block", _html_block, {"alt": interrupts})
    return markdown.disable(["inline", "footnote_tail"])


def _html_block(state: StateBlock, start: int, end: int, silent: bool) -> bool:
    """Parse HTML, except the comments around a sheet's values, which no student's sheet has."""
    is_value = state.src.startswith(("<!--=", "<!--/"), state.bMarks[start] + state.tShift[start])
    return not is_value and html_block(state, start, end, silent)
