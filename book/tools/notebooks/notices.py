"""Website build: add a notice below the title of a lesson that has failed or has not run yet.

A failing lesson affects only its own page, which shows the outputs up to the failing cell, and the
remaining text and code without outputs. A lesson that has not run shows its text and code.
"""

import html
import re
from typing import Any

from nbformat.v4 import new_markdown_cell, new_output

from redislab.i18n import tr
from redislab.i18n.myst import headings

ERROR_ANCHOR = "lab-failed"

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
            _add_notice(notebook, _failure_notice(errors[0].ename))
            return


def add_not_run_notice(notebook: Any) -> None:
    """Add a notice below the notebook's title that it has not run yet.

    While the build serves the site, `building.js` adds progress and loads the finished lesson.
    """
    title = tr("This lesson has not run on this machine yet")
    text = tr(
        "You can read its text and its code. To see the cells' output, run `make book`"
        " (without make: `python -m book.tools.build`)."
    )
    _add_notice(notebook, _admonition(title, "note lab-waiting", text))


def placeholder_page(title: str) -> str:
    """Return what stands in for a page while only the welcome page is built.

    `building.js` replaces it.
    """
    heading = tr("This page has not been built yet")
    text = tr("To build it, run `make book` (without make: `python -m book.tools.build`).")
    return f"# {title}\n\n" + _admonition(heading, "note lab-waiting lab-placeholder", text)


def error_output(name: str, message: str, trace: str = "", anchor: str = "") -> Any:
    """Return a cell output that shows an error's name, message and traceback on a page.

    `anchor` is the HTML id that links on the page can point to.
    """
    summary, label = tr("Where it happened"), tr("The error of this cell")
    details = f"<details><summary>{summary}</summary><pre>{html.escape(trace)}</pre></details>"
    anchored = f' id="{anchor}"' if anchor else ""
    page = (
        f'<div class="lab-error"{anchored} role="group" aria-label="{label}">'
        f"<p><strong>{html.escape(name)}</strong></p><pre>{html.escape(message)}</pre>"
        f"{details if trace else ''}</div>"
    )
    return new_output("display_data", data={"text/html": page})  # type: ignore[no-untyped-call]


def _failure_notice(error: str) -> str:
    cause = tr(
        '<a href="#{anchor}">One of its cells</a> failed with `{error}`. The outputs before that'
        " cell are valid. The cells after it did not run.",
        anchor=ERROR_ANCHOR,
        error=error,
    )
    advice = tr(
        "To run the lesson again, start `make book` again (without make: `python -m"
        " book.tools.build`). It runs only what failed or has changed. To find the cause, open the"
        " lesson with `make lab` and run its cells one by one."
    )
    title = tr("This lesson did not finish on this machine")
    return _admonition(title, "error", f"{cause}\n\n{advice}")


def _admonition(title: str, classes: str, text: str) -> str:
    return f":::{{admonition}} {title}\n:class: {classes}\n{text}\n:::\n"


def _error_box(error: Any) -> Any:
    trace = _ANSI_COLORS.sub("", "\n".join(error.traceback)).strip()
    return error_output(error.ename, _ANSI_COLORS.sub("", error.evalue), trace, ERROR_ANCHOR)


def _add_notice(notebook: Any, notice: str) -> None:
    for index, cell in enumerate(notebook.cells):
        found = headings(cell.source) if cell.cell_type == "markdown" else ()
        if title := next((each for each in found if each.level == 1), None):
            rest = cell.source[title.end :].strip()
            cell.source = cell.source[: title.end]
            notebook.cells[index + 1 : index + 1] = [
                # Fixed cell ids keep the page reproducible.
                new_markdown_cell(text, id=name)  # type: ignore[no-untyped-call]
                for name, text in (("lab-notice", notice), ("lab-opening", rest))
                if text
            ]
            return
