"""Turn MyST admonitions into block quotes, which JupyterLab can draw without an extension."""

import re
from itertools import dropwhile

from redislab.i18n import tr
from redislab.i18n.myst import content_of, parse, split_lines

_WARNINGS = ("attention", "caution", "danger", "error", "important", "warning")
_NAMES = "|".join((*_WARNINGS, "admonition", "hint", "note", "seealso", "tip"))
_OPENING = re.compile(rf"\s*\{{({_NAMES})\}}\s*(.*)")
_OPTION = re.compile(r"\s*:[\w-]+:")


def admonitions_as_quotes(text: str) -> str:
    """Return a Markdown text in which each admonition is a quote with a bold title."""
    lines = split_lines(text)
    for token in reversed(parse(lines)):
        opening = _OPENING.match(token.info) if token.type.endswith("fence") else None
        if opening is None or token.map is None:
            continue
        name, title = opening.groups()
        body = dropwhile(_OPTION.match, (line.text for line in content_of(token, lines)))
        content = admonitions_as_quotes("\n".join(body)).strip("\n")
        if name != "admonition":  # there, what follows the name is the first line
            content = f"{title}\n{content}".strip("\n")
            title = tr("Warning") if name in _WARNINGS else tr("Note")
        first, last = lines[token.map[0]], lines[token.map[1] - 1]
        column = first.text.index(token.markup)
        indent = re.sub("[^>]", " ", first.text[:column])  # of the lists and quotes around it
        quote = [f"> {line}".rstrip() for line in (f"**{title}**", "", *content.split("\n"))]
        quoted = f"\n{indent}".join([*quote, ""])  # a quote would swallow the next line
        text = text[: first.start + column] + quoted + text[last.end :]
    return text
