"""Render an exercise sheet for printing: as HTML, and as PDF if Chromium is installed."""

import html
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from redislab.i18n import trc, use_language
from redislab.sheets.catalog import CatalogEntry
from redislab.sheets.handout import notebooks
from redislab.sheets.handout.notebooks import Notebook, for_paper, has_tag, question_of, text_of
from redislab.sheets.own_sheet import TEXT_STUB, Role
from redislab.sheets.parsing.forms import Program, Text
from redislab.sheets.sheet import Sheet

_BROWSERS = ("chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome")
_STYLE = """
@page { size: A4; margin: 18mm 16mm }
body { font: 11pt/1.45 "Source Serif 4", Georgia, serif; max-width: 46rem; margin: auto }
h1 { font-size: 1.5rem; margin: 0 0 .5rem } h2 { font-size: 1.15rem; break-after: avoid }
code, pre { font: .85em/1.4 "JetBrains Mono", Consolas, monospace }
pre { border: 1px solid #bbb; padding: .4rem .6rem; white-space: pre-wrap; overflow-wrap: anywhere }
pre, ul, blockquote { break-inside: avoid }
.who { display: flex; justify-content: space-between; border-bottom: 1px solid; margin: 0 0 1rem }
.name { display: flex; gap: .5rem; margin: 1.6rem 0 }
.name span { flex: 1; border-bottom: 1px solid }
.answer { break-inside: avoid; break-before: avoid }
.space { border-bottom: 1px solid #999; height: 2.1rem }
blockquote { border-left: 3px solid #999; margin-left: 0; padding-left: .8rem }
@media screen { body { padding: 1rem } }
"""
_BLANK_LINE = '<div class="space"></div>'
_ANSWER_LINES = 3
"""The number of blank lines for an answer that is not code."""


class PrintingError(RuntimeError):
    """A sheet cannot be printed; the message says what is missing."""


def page(entry: CatalogEntry, sheet: Sheet, notebook: Notebook) -> str:
    """Render a student's notebook or the instructor's edition as a printable HTML page.

    Raises:
        PrintingError: The Markdown package is not installed.
    """
    try:
        import mistune
    except ImportError:
        raise PrintingError(
            'to print, run this in your clone of redislab: pip install -e ".[book]"'
        ) from None
    render: Any = mistune.html
    is_for_students = "edition_for" not in notebook["metadata"]["redislab"]
    student = html.escape(notebooks.owner_of(notebook))
    # The oldest editions have no text of their own for paper.
    cells = notebooks.source(entry, sheet.edition)["cells"]
    if is_for_students and any(has_tag(cell, "paper-only") for cell in cells):
        notebook = for_paper(entry, sheet)
    with use_language(sheet.language):
        heading = html.escape(entry.heading)
        parts = [
            f'<!doctype html><html lang="{sheet.language}"><meta charset="utf-8">',
            f"<title>{entry.translated_label}, {student}</title><style>{_STYLE}</style>",
            f'<p class="who"><span>{heading}</span><span>{student}</span></p>',
        ]
        if is_for_students:
            label = trc("printed sheet", "Name:")
            parts.append(f'<p class="name">{label}<span></span></p>')
    for cell in notebook["cells"]:
        text = text_of(cell)
        if role := cell["metadata"].get("redislab", {}).get("role"):
            is_markdown = cell["cell_type"] == "markdown"
            text = _with_images(text.replace(TEXT_STUB, ""), cell.get("attachments", {}))
            parts.append(str(render(text)) if is_markdown else f"<pre>{html.escape(text)}</pre>")
            if is_for_students and role in {Role.ANSWER, Role.WORDS}:
                parts.append(f'<div class="answer">{_BLANK_LINE * _ANSWER_LINES * 2}</div>')
        elif cell["cell_type"] == "markdown" and not has_tag(cell, "screen-only"):
            parts.append(str(render(text)))
        elif name := question_of(cell):
            form = sheet.question(name).form
            if isinstance(form, Program) or not is_for_students:
                parts.append(f"<pre>{html.escape(text)}</pre>")
            if is_for_students:
                lines = _ANSWER_LINES * 4 if isinstance(form, Program | Text) else _ANSWER_LINES
                parts.append(f'<div class="answer">{_BLANK_LINE * lines}</div>')
    return "\n".join(parts) + "\n"


def _with_images(markdown: str, attachments: dict[str, dict[str, str]]) -> str:
    """Put a cell's attached images into its text."""
    for name, image in attachments.items():
        for kind, data in image.items():
            address = f"data:{kind};base64,{''.join(''.join(data).split())}"
            markdown = markdown.replace(f"attachment:{name.replace(' ', '%20')}", address)
    return markdown


def find_browser() -> str | None:
    """Return the path of a Chromium or Chrome executable, or None."""
    return next((found for name in _BROWSERS if (found := shutil.which(name))), None)


def to_pdf(source: Path) -> bytes:
    """Convert an HTML page to PDF.

    Raises:
        PrintingError: Chromium is not installed, or it failed.
    """
    program = find_browser()
    if program is None:
        raise PrintingError("creating a PDF requires Chromium: print the HTML page instead")
    with (
        tempfile.TemporaryDirectory(prefix="redislab-print-") as profile,
        # Beside the page, because a Chromium from Snap has a /tmp of its own.
        tempfile.TemporaryDirectory(prefix="redislab-print-", dir=source.parent) as scratch,
    ):
        target = Path(scratch) / "sheet.pdf"
        done = subprocess.run(
            [
                program,
                "--headless",
                "--no-sandbox",
                "--disable-gpu",
                f"--user-data-dir={profile}",
                "--no-pdf-header-footer",
                f"--print-to-pdf={target.resolve()}",
                source.resolve().as_uri(),
            ],
            capture_output=True,
            check=False,
            timeout=300,
        )
        if not done.returncode and target.exists():
            return target.read_bytes()
    errors = done.stderr.decode(errors="replace").strip().splitlines()
    raise PrintingError(
        f"{program} failed to create a PDF: {errors[-1] if errors else 'no reason given'}"
    )
