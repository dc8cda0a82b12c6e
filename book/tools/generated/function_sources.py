"""Generate the page with the source of the shell functions, one section for each.

`book/extensions/shell_blocks.py` links the functions' names on all pages to it.
"""

import re

from book.tools.shell_code import definitions
from book.tools.shell_functions import source_code

FUNCTIONS_PAGE = "book/runbook-functions"
FUNCTIONS_TITLE = "The Shell Functions"

_INTRODUCTION = f"""\
# {FUNCTIONS_TITLE}

This is the source of the Bash functions that [check a deployment and back it up](routine-tasks.md).
Read a function to see what it sends, or to adapt it to your own hosts.

To run them, install [`redis-functions.sh`](redis-functions.sh), which has the same code."""

_HEADING = re.compile(r"(?m)^# ---- (.+) ----$")


def functions_page() -> str:
    """Return the page as MyST Markdown."""
    parts = [_INTRODUCTION]
    _header, *groups = _HEADING.split(source_code())
    for title, code in zip(groups[::2], groups[1::2], strict=True):
        parts.append(f"## {title.partition('. ')[0]}")
        rest = code
        for name, definition in definitions(code).items():
            comments, _, rest = rest.partition(definition)
            parts += [f"({anchor(name)})=\n### `{name}`", _block(comments + definition)]
        if rest.strip():
            parts.append(_block(rest))
    return "\n\n".join(parts) + "\n"


def anchor(function: str) -> str:
    """Return the ID of a function's section. The prefix keeps `sentinel` apart from "Sentinel"."""
    return f"function-{function.replace('_', '-').lower()}"


def _block(code: str) -> str:
    return f"```bash\n{code.strip()}\n```"
