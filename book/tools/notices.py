"""Website build: add a notice below the title of a lesson that has failed or has not run yet.

A failing lesson affects only its own page, which shows the outputs up to the failing cell, and the
remaining text and code without outputs. A lesson that has not run shows its text and code.
"""

import html
import re
from typing import Any

from nbformat.v4 import new_markdown_cell, new_output

ERROR_ANCHOR = "lab-failed"

FAILED_NOTICE = """\
:::{{admonition}} This lesson did not finish on this machine
:class: error
<a href="#{anchor}">One of its cells</a> failed with `{error}`. The outputs before that cell are
valid. The cells after it did not run.

To run the lesson again, start `make book` again (without make: `python -m book.tools.build`). It
runs only what failed or has changed. To find the cause, open the lesson with `make lab` and run its
cells one by one.
:::
"""

NOT_RUN_NOTICE = """\
:::{admonition} This lesson has not run on this machine yet
:class: note lab-waiting
You can read its text and its code. To see the cells' output, run `make book`
(without make: `python -m book.tools.build`).
:::
"""
"""The notice for a lesson that has not run.

While the build serves the site, `building.js` adds progress and loads the finished lesson.
"""

PLACEHOLDER_PAGE = """\
# {title}

:::{{admonition}} This page has not been built yet
:class: note lab-waiting lab-placeholder
To build it, run `make book` (without make: `python -m book.tools.build`).
:::
"""
"""What stands in for a page while only the welcome page is built. `building.js` replaces it."""

_ANSI_COLORS = re.compile(r"\x1b\[[0-9;]*m")


def add_failure_notice(notebook: Any) -> None:
    """Modify a failed notebook in place: box the error, and add a notice below the title.

    A notebook without an error is left unchanged.
    """
    for cell in notebook.cells:
        errors = [output for output in cell.get("outputs", []) if output.output_type == "error"]
        if errors:
            cell.outputs = [
                _error_box(output) if output in errors else output for output in cell.outputs
            ]
            # A collapsed cell would hide its error.
            tags = cell.metadata.get("tags", [])
            cell.metadata["tags"] = [tag for tag in tags if not tag.startswith("hide-")]
            _add_notice(notebook, FAILED_NOTICE.format(error=errors[0].ename, anchor=ERROR_ANCHOR))
            return


def add_not_run_notice(notebook: Any) -> None:
    """Add a notice below the notebook's title that it has not run yet."""
    _add_notice(notebook, NOT_RUN_NOTICE)


def error_output(name: str, message: str, trace: str = "", anchor: str = "") -> Any:
    """Return a cell output that shows an error's name, message and traceback on a page.

    `anchor` is the HTML id that links on the page can point to.
    """
    details = (
        f"<details><summary>Where it happened</summary><pre>{html.escape(trace)}</pre></details>"
    )
    anchored = f' id="{anchor}"' if anchor else ""
    page = (
        f'<div class="lab-error"{anchored} role="group" aria-label="The error of this cell">'
        f"<p><strong>{html.escape(name)}</strong></p><pre>{html.escape(message)}</pre>"
        f"{details if trace else ''}</div>"
    )
    return new_output("display_data", data={"text/html": page})  # type: ignore[no-untyped-call]


def _error_box(error: Any) -> Any:
    trace = _ANSI_COLORS.sub("", "\n".join(error.traceback)).strip()
    return error_output(error.ename, _ANSI_COLORS.sub("", error.evalue), trace, ERROR_ANCHOR)


def _add_notice(notebook: Any, notice: str) -> None:
    for index, cell in enumerate(notebook.cells):
        title = re.search(r"(?m)^# .*$", cell.source) if cell.cell_type == "markdown" else None
        if title:
            rest = cell.source[title.end() :].strip()
            cell.source = cell.source[: title.end()]
            notebook.cells[index + 1 : index + 1] = [
                # Fixed cell ids keep the page reproducible.
                new_markdown_cell(text, id=name)  # type: ignore[no-untyped-call]
                for name, text in (("lab-notice", notice), ("lab-opening", rest))
                if text
            ]
            return
