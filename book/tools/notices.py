"""Add a notice below the title of a lesson that has failed or has not run yet.

A failing lesson affects only its own page, which shows the outputs up to the failing cell, and the
remaining text and code without outputs. A lesson that has not run shows its text and code.
"""

import html
import re
from typing import Any

from nbformat.v4 import new_markdown_cell, new_output

ANCHOR = "lab-failed"

FAILED = """\
:::{{admonition}} This lesson did not run to its end on this machine
:class: error
<a href="#{anchor}">One of its cells</a> ended with `{error}`. The outputs before that cell are
good. The cells after it did not run.

To run the lesson again, start `make book` again (without make: `python -m book.tools.build`). It
runs only what failed or has changed. To find the cause, open the lesson with `make lab` and run its
cells one by one.
:::
"""

WAITING = """\
:::{admonition} This lesson has not run on this machine yet
:class: note lab-waiting
You can read its text and its code. What the cells show comes when they have run: start `make book`
(without make: `python -m book.tools.build`).
:::
"""
"""The notice for a lesson that has not run.

While the build serves the site, `building.js` adds progress and loads the finished lesson.
"""

_COLORS = re.compile(r"\x1b\[[0-9;]*m")


def explain_failure(notebook: Any) -> None:
    """Modify a failed notebook in place: box the error, and add a notice below the title.

    A notebook without an error is left unchanged.
    """
    for cell in notebook.cells:
        errors = [one for one in cell.get("outputs", []) if one.output_type == "error"]
        if errors:
            cell.outputs = [_boxed(one) if one in errors else one for one in cell.outputs]
            # A collapsed cell would hide its error.
            tags = cell.metadata.get("tags", [])
            cell.metadata["tags"] = [tag for tag in tags if not tag.startswith("hide-")]
            _add_notice(notebook, FAILED.format(error=errors[0].ename, anchor=ANCHOR))
            return


def announce(notebook: Any) -> None:
    """Add a notice below the notebook's title that it has not run yet."""
    _add_notice(notebook, WAITING)


def error_output(name: str, words: str, trace: str = "", anchor: str = "") -> Any:
    """Return a cell output that shows an error's name, message and traceback on a page.

    `anchor` is the HTML id that links on the page can point to.
    """
    where = (
        f"<details><summary>Where it happened</summary><pre>{html.escape(trace)}</pre></details>"
    )
    anchored = f' id="{anchor}"' if anchor else ""
    page = (
        f'<div class="lab-error"{anchored} role="group" aria-label="The error of this cell">'
        f"<p><strong>{html.escape(name)}</strong></p><pre>{html.escape(words)}</pre>"
        f"{where if trace else ''}</div>"
    )
    return new_output("display_data", data={"text/html": page})  # type: ignore[no-untyped-call]


def _boxed(error: Any) -> Any:
    trace = _COLORS.sub("", "\n".join(error.traceback)).strip()
    return error_output(error.ename, _COLORS.sub("", error.evalue), trace, ANCHOR)


def _add_notice(notebook: Any, notice: str) -> None:
    for at, cell in enumerate(notebook.cells):
        title = re.search(r"(?m)^# .*$", cell.source) if cell.cell_type == "markdown" else None
        if title:
            rest = cell.source[title.end() :].strip()
            cell.source = cell.source[: title.end()]
            notebook.cells[at + 1 : at + 1] = [
                # Fixed cell ids keep the page reproducible.
                new_markdown_cell(text, id=name)  # type: ignore[no-untyped-call]
                for name, text in (("lab-notice", notice), ("lab-opening", rest))
                if text
            ]
            return
