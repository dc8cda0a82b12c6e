"""Find and change the links and images in a Markdown cell, as Jupyter reads it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache, partial
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.rules_inline import StateInline, image, link

from redislab.i18n.myst import split_lines


@dataclass(frozen=True)
class Link:
    """A link or an image, which is `text[start:end]`. Its label's `]` is at `label_end`."""

    target: str
    is_image: bool
    start: int
    label_end: int
    end: int


def find_links(text: str) -> list[Link]:
    """Return a text's links and images, except those in code and in HTML tags."""
    lines = split_lines(text)
    found: list[Link] = []
    env: dict[str, Any] = {"links": found}  # the parser adds the definitions of references
    for block in _parser().parse(text, env) if "[" in text else ():
        if block.type == "inline" and block.map and "[" in block.content:
            start, end = lines[block.map[0]].start, lines[block.map[1] - 1].end
            source = text[start:end].replace("\r", " ")
            _parser().inline.parse(source, _parser(), env | {"block": (source, start)}, [])
    return found


def find_html(text: str) -> list[str]:
    """Return a text's HTML blocks and tags, except those in code."""
    tokens = [each for block in MarkdownIt().parse(text) for each in block.children or [block]]
    return [each.content.strip() for each in tokens if each.type in {"html_block", "html_inline"}]


def replace_links(text: str, targets: Mapping[Link, str | None]) -> str:
    """Return the text with new targets for these links. None makes a link plain text."""
    edits = []
    for each, target in targets.items():
        label_start = each.start + len("![" if each.is_image else "[")
        if target is None:
            label = "" if label_start < each.label_end else each.target
            edits += [(each.start, label_start, ""), (each.label_end, each.end, label)]
        elif target != each.target:
            edits.append((each.label_end, each.end, f"]({target})"))
    for start, end, new in sorted(edits, reverse=True):
        text = text[:start] + new + text[end:]
    return text


@cache
def _parser() -> MarkdownIt:
    """Return a parser of blocks, whose inline rules record positions, since tokens have none."""
    parser = MarkdownIt().disable("inline")
    parser.inline.ruler.at("link", partial(_record, link))
    parser.inline.ruler.at("image", partial(_record, image))
    return parser


def _record(rule: Callable[[StateInline, bool], bool], state: StateInline, silent: bool) -> bool:
    start, count, is_image = state.pos, len(state.tokens), rule is image
    if not rule(state, silent):
        return False
    source, offset = state.env["block"]
    if not silent and state.src == source:  # an image's label is parsed as a text of its own
        token = next(each for each in state.tokens[count:] if each.attrs)
        label_end = state.md.helpers.parseLinkLabel(state, start + is_image)
        positions = (offset + at for at in (start, label_end, state.pos))
        target = str(token.attrs["src" if is_image else "href"])
        state.env["links"].append(Link(target, is_image, *positions))
    return True
