"""Translate MyST Markdown, one passage at a time.

A passage is a paragraph, a list item, a heading, a table row, a glossary term, the words in a
formula or a comment in a code block. Its line breaks don't count, so rewrapping the English keeps
its translation. Everything between the passages is copied, so a translation cannot change a page's
structure.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import TypeAlias

from redislab.i18n.messages import UNTRANSLATED_MARK

Translate: TypeAlias = Callable[[str, str], "str | None"]
"""Returns the translation of (text, context), or None if there is no current one."""

COMMENT = "comment"
"""The context of a comment in code."""

TERM = "glossary term"

_FENCE = re.compile(r"\s*(`{3,}|~{3,})\s*([^`]*)")
_MARKER = re.compile(r"\s*(?:(?:[-*+]|\d+\.|:|>) +(?:\[[ x]\] )?)*")
_HEADING = re.compile(r"(#+ )(.*)")
# A comment that starts with "=" or "/" is a placeholder inside a sheet's paragraph.
_COMMENT_BLOCK = re.compile(r"\s*<!--(?![=/])")
_OWN_LINE = re.compile(r"\s*(?:\{[.#].*\}|\([\w-]+\)=|</?details>|(?:<a id=[^>]*></a>)+)\s*")
_NOT_PROSE = re.compile(r"(?<!\})`[^`]*`|\$[^$]*\$|<[^>]*>|\]\([^)]*\)")
_ANCHORS = re.compile(r"(?:<a id=[^>]*></a>|<summary>|\| *)*")
_HTML_TEXT = re.compile(r"(<(?:p|noscript)>)([^<]+)(?=</)")
_FORMULA_PHRASE = re.compile(r"(?<=\\text\{)[^{}]+")
_COMMENT_SIGNS = {
    **dict.fromkeys(("python", "bash", "console", "yaml", "ini", "text"), "#"),
    **dict.fromkeys(("js", "java"), "//"),
    "sql": "--",
}


def translate_markdown(text: str, translate: Translate, *, anchors: bool = False) -> str:
    """Return the text with each passage translated, or marked if it has no translation.

    With `anchors`, a translated heading ends with its English in an HTML comment, from which the
    website derives the same address in every language.
    """
    return "\n".join(_translate_lines(text.split("\n"), translate, anchors=anchors))


def _translate_lines(lines: list[str], translate: Translate, *, anchors: bool) -> Iterator[str]:
    start = 0
    while start < len(lines):
        line, end = lines[start], _block_end(lines, start)
        block = lines[start:end]
        start = end
        if fence := _FENCE.fullmatch(line):
            yield line
            yield from _fenced(fence[2].strip(), block[1:], translate)
        elif line.lstrip().startswith("$$"):
            for each in block:
                yield _FORMULA_PHRASE.sub(lambda found: _passage(found[0], translate), each)
        elif _is_verbatim(line):
            yield from block
        elif heading := _HEADING.fullmatch(line):
            title = _passage(heading[2], translate)
            english = heading[2].replace("--", "&#45;&#45;")  # which a comment cannot hold
            anchor = f"<!-- {english} -->" if anchors and title != heading[2] else ""
            yield heading[1] + title + anchor
        else:
            marker = _marker(line)
            text = " ".join(each[len(_marker(each)) :].strip() for each in block)
            translated = _passage(text, translate)
            yield from block if translated == text else [marker + translated]


def _block_end(lines: list[str], start: int) -> int:
    """Return the index of the line after the block that begins at `start`."""
    line = lines[start].strip()

    def through(closes: Callable[[str], object], first: int) -> int:
        return next((at + 1 for at in range(first, len(lines)) if closes(lines[at])), len(lines))

    if fence := _FENCE.fullmatch(line):
        return through(re.compile(rf"\s*{fence[1]}+\s*").fullmatch, start + 1)
    if _COMMENT_BLOCK.match(line):
        return through(lambda each: "-->" in each, start)
    if line.startswith("$$") and line.count("$$") == 1:
        return through(lambda each: "$$" in each, start + 1)
    end = start + 1
    if not _is_single_line(line):
        while end < len(lines) and not _begins_block(lines[end]):
            end += 1
    return end


def _is_verbatim(line: str) -> bool:
    return bool(
        not line.strip()
        or line.lstrip().startswith("$$")
        or _COMMENT_BLOCK.match(line)
        or _OWN_LINE.fullmatch(line)
    )


def _is_single_line(line: str) -> bool:
    return bool(
        _is_verbatim(line) or _HEADING.match(line) or line.lstrip().startswith(("|", "<summary>"))
    )


def _begins_block(line: str) -> bool:
    return bool(_is_single_line(line) or _FENCE.fullmatch(line) or _marker(line).strip())


def _marker(line: str) -> str:
    """Return the indentation and the list markers at the start of a line."""
    found = _MARKER.match(line)
    assert found
    return found[0]


def _passage(text: str, translate: Translate, context: str = "") -> str:
    if not re.search("[A-Za-z]{2}", _NOT_PROSE.sub("", text)):
        return text
    translated = translate(text, context)
    if translated is not None:
        return translated
    opening = _ANCHORS.match(text)
    assert opening
    return opening[0] + UNTRANSLATED_MARK + text[opening.end() :]


def _fenced(info: str, lines: list[str], translate: Translate) -> Iterator[str]:
    """Translate what is prose in the lines after an opening fence."""
    if info == "{glossary}":
        yield from _glossary(lines, translate)
    elif info == "{raw} html":
        for line in lines:
            yield _HTML_TEXT.sub(lambda found: found[1] + _passage(found[2], translate), line)
    elif sign := _COMMENT_SIGNS.get(info):
        comment = re.compile(rf"((?:^\s*|\s\s|; ){sign} )(.*)")
        for line in lines:
            yield comment.sub(lambda found: found[1] + _passage(found[2], translate, COMMENT), line)
    else:
        yield from lines


def _glossary(lines: list[str], translate: Translate) -> Iterator[str]:
    """Translate a glossary. Each English term stays below its translation, as the link target."""
    *entries, closing = lines
    terms: set[str] = set()
    for entry in re.split(r"(?m)^(\S.*)\n", "\n".join(entries) + "\n"):
        if entry[:1].strip():
            term = translate(entry, TERM)
            if term and term != entry and term not in terms:
                terms.add(term)
                yield term
            yield entry
        elif entry:
            yield translate_markdown(entry.removesuffix("\n"), translate)
    yield closing
