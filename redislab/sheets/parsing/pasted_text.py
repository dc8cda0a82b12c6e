"""Exercise sheet grading: remove what people add to a text answer when they paste or annotate it.

The real programs refuse line numbers and most trailing comments, so the cleaned text never changes
the points. If it would earn more, the grade is held.
"""

import re
from collections.abc import Callable
from itertools import pairwise

from redislab.i18n import tr, tr_noop

_LINE_MAX = 500  # a longer line is no directive, and would make the patterns slow
_FENCE = re.compile(r"\s*(?:`{3,}|~{3,})[\w ]*")
_PREFIX = re.compile(
    r"\s*(?:\(\d+\) ?|\d+ ?(?:\.(?!\d)|[):|\u3001]) ?|\d+(?:\s|$)"  # a number
    r"|(?:[-*+$\u2022]|[\w.:]*>)(?: |$))"  # a bullet or a prompt
)
_QUOTED = re.compile(r"""^(\s*)([`"'])(.*)\2,?\s*$""")
_COMMENT = re.compile(r"(?<=\S)(?:\s*(?:#|//)|\s+(?:--|;|<-|\()).*")
_PUNCTUATION = re.compile(r"(?<=\S) *[;,.]\s*$")
_HASH_AFTER_DIRECTIVE = re.compile(r"""^[ \t]*\w[^"'#\n]*[ \t]#""", re.MULTILINE)


def clean(text: str) -> tuple[str, list[str]]:
    """Return a text without its decorations, and a description of each kind that it had."""
    # The second pattern is for a request that has both \r\n and a line break after each line.
    unescaped = text.replace("\\r\\n", "\r\n").replace("\\n", "\n")
    unescaped = re.sub(r"\r\n\n *", "\r\n", unescaped)
    found = [tr("the escaped or extra line breaks")] if unescaped != text else []
    newline = "\r\n" if "\r\n" in unescaped else "\n"
    lines = unescaped.split(newline)
    if any(len(line) > _LINE_MAX for line in lines):
        return text, []
    for description, remove in _DECORATIONS.items():
        if (cleaned := remove(lines)) != lines:
            found.append(tr(description))
            lines = cleaned
    return newline.join(lines), found


def trailing_comment_advice(config: str) -> str:
    """Return a sentence about a Redis config file that has a comment after a directive, or ""."""
    if not _HASH_AFTER_DIRECTIVE.search(config):
        return ""
    return tr("Redis rejects a comment after a directive: a comment needs a line of its own.")


def _is_content(line: str) -> bool:
    return line.strip()[:1] not in {"", "#"}


def _without_fences(lines: list[str]) -> list[str]:
    return [line for line in lines if not _FENCE.fullmatch(line)]


def _without_prefixes(lines: list[str]) -> list[str]:
    """Remove numbers, bullets or prompts, if every line has one. YAML has bullets of its own."""
    if not all(_PREFIX.match(line) for line in lines if _is_content(line)):
        return lines
    # Without punctuation, only counting tells line numbers from the times of a drill's steps.
    bare = [int(found[1]) for line in lines if (found := re.match(r"\s*(\d+)(?:\s|$)", line))]
    if any(second - first not in {1, 2} for first, second in pairwise(bare)):
        return lines
    return [_PREFIX.sub("", line, count=1) if _is_content(line) else line for line in lines]


def _replacing(pattern: re.Pattern[str], new: str = "") -> Callable[[list[str]], list[str]]:
    return lambda lines: [pattern.sub(new, x) if _is_content(x) else x for x in lines]


_DECORATIONS: dict[str, Callable[[list[str]], list[str]]] = {
    tr_noop("the code fence"): _without_fences,
    tr_noop("the numbers or marks before the lines"): _without_prefixes,
    tr_noop("the comments after the lines"): _replacing(_COMMENT),
    tr_noop("the punctuation after the lines"): _replacing(_PUNCTUATION),
    tr_noop("the quotes around the lines"): _replacing(_QUOTED, r"\1\3"),
}
