"""Render a student's grade as a page of feedback."""

from __future__ import annotations

import html

from redislab.sheets.catalog import entry
from redislab.sheets.notebooks import headings
from redislab.sheets.records import Grade, Mark

_STYLE = """
body { font: 1rem/1.5 system-ui, sans-serif; max-width: 46rem; margin: 2rem auto; padding: 0 1rem }
section { border-top: 1px solid #ccc; padding: .5rem 0 }
pre { background: #f4f4f4; padding: .5rem; white-space: pre-wrap; overflow-wrap: anywhere }
.full { color: #2e7d32 } .some { color: #9a6200 } .none { color: #b3261e }
"""


def page(grade: Grade) -> str:
    """The feedback for a student, as a page that needs nothing else."""
    sheet = entry(grade.sheet)
    titles = headings(sheet)
    who = html.escape(grade.student.name or grade.student.id)
    title = f"{sheet.label}: {sheet.title}"
    parts = [
        f'<!doctype html><html lang="en"><meta charset="utf-8"><title>{title}, {who}</title>',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<style>{_STYLE}</style><h1>{title}</h1>",
        f"<p>{who}: <b>{grade.points:g} of {grade.possible} points</b></p>",
    ]
    if not grade.marks:
        parts.append("<p>Nothing was handed in that could be graded.</p>")
    parts += [_section(mark, titles.get(mark.question, mark.question)) for mark in grade.marks]
    if grade.notes:
        notes = "".join(f"<li>{html.escape(note)}</li>" for note in grade.notes)
        parts.append(f"<section><h2>About your notebook</h2><ul>{notes}</ul></section>")
    return "\n".join(parts) + "\n"


def _section(mark: Mark, title: str) -> str:
    kind = "full" if mark.points == mark.possible else "some" if mark.points else "none"
    lines = [
        f"<section><h2>{html.escape(title)}</h2>",
        f'<p class="{kind}">{mark.points:g} of {mark.possible} points.</p>',
    ]
    if mark.answer:
        lines.append(f"<p>You answered:</p><pre>{html.escape(mark.answer.strip())}</pre>")
    lines.append(f"<p>{html.escape(mark.words)}</p>")
    if kind != "full":
        lines.append(
            "<details><summary>A right answer</summary>"
            f"<pre>{html.escape(mark.right.strip())}</pre>"
            f"<p>{html.escape(mark.why)}</p></details>"
        )
    return "\n".join([*lines, "</section>"])
