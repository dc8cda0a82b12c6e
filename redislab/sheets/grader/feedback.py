"""Render a student's grade for an exercise sheet as a page of feedback."""

import html
import re
from collections.abc import Iterator
from dataclasses import replace

from redislab.i18n import tr, use_language
from redislab.sheets.catalog import find_sheet
from redislab.sheets.grader.marks import NEEDS_REVIEW, Grade, Mark
from redislab.sheets.handout.notebooks import headings
from redislab.sheets.own_sheet import OwnSheet

_STYLE = """
:root { color-scheme: light dark; --page: #fff; --text: #1f2328; --line: #d0d7de; --code: #f3f5f7;
  --full: #1a7232; --some: #8a5700; --none: #b3261e }
@media screen and (prefers-color-scheme: dark) {
  :root { --page: #15181c; --text: #e4e7eb; --line: #3a4149; --code: #22272e;
    --full: #6fd287; --some: #eab552; --none: #ff9188 }
}
body { font: 1rem/1.5 system-ui, sans-serif; max-width: 46rem; margin: 2rem auto; padding: 0 1rem;
  background: var(--page); color: var(--text); overflow-wrap: break-word }
h1 { font-size: 1.6rem; line-height: 1.2 } h2 { font-size: 1.15rem; margin: 0 }
h3 { font-size: .9rem; margin: 1rem 0 .25rem }
section { border-top: 1px solid var(--line); padding: 1rem 0 }
section > :last-child { margin-bottom: 0 }
header { display: flex; flex-wrap: wrap; gap: 0 1rem; justify-content: space-between;
  align-items: baseline }
pre { background: var(--code); margin: 0; padding: .6rem .75rem; border-radius: 6px;
  font-size: .85rem; white-space: pre-wrap }
pre.lines { white-space: pre; overflow-x: auto }
ul { padding-left: 1.25rem }
.full { color: var(--full) } .some { color: var(--some) } .none { color: var(--none) }
@media print { pre.lines { white-space: pre-wrap } section { break-inside: avoid } }
"""


def page(grade: Grade, own: OwnSheet | None = None) -> str:
    """Render a student's feedback as a self-contained HTML page, in their sheet's language."""
    with use_language(grade.language):
        return _page(grade, own)


def _notes(grade: Grade) -> Iterator[str]:
    """Yield the student's notes. Only a doubt that is still open asks for a review."""
    for note in grade.notes:
        text = note.translated or note.text
        if grade.held and note.is_doubt and note.question not in grade.settled:
            text = tr(NEEDS_REVIEW, note=text)
        yield text
    if grade.held and grade.marks:
        yield tr("This grade is provisional until the instructor has reviewed it.")


def _page(grade: Grade, own: OwnSheet | None) -> str:
    sheet = find_sheet(grade.sheet, own)
    topic = html.escape(sheet.heading)
    titles = headings(sheet, grade.edition, language=grade.language)
    student = html.escape(grade.student.name or grade.student.id)
    title = f"<title>{topic}, {student}</title>"
    total = f"<b>{_score(grade.points, grade.possible)}</b>"
    if grade.held and not grade.marks:
        total = "<b>no grade yet</b>, until the instructor has reviewed what was handed in"
    parts = [
        f'<!doctype html><html lang="{grade.language}"><meta charset="utf-8">{title}',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<style>{_STYLE}</style><main><h1>{topic}</h1>",
        "<p>" + tr("{student}: {score}", student=student, score=total) + "</p>",
    ]
    notes = "".join(f"<li>{html.escape(note)}</li>" for note in _notes(grade))
    if not grade.marks:  # so there is no sheet that could have named another language
        parts.append("<p>We received nothing that could be graded.</p>")
    if notes:
        heading = tr("Notes on your notebook")
        parts.append(f"<section><h2>{heading}</h2><ul>{notes}</ul></section>")
    for number, mark in enumerate(grade.marks, 1):
        # The numbers in the headings are those of the newest edition.
        heading = re.sub(r"^\d+\. ", "", titles.get(mark.question, mark.question))
        shown = mark
        if mark.is_pending and not grade.held:  # the instructor has reviewed it
            shown = replace(mark, words="", is_pending=False)
        is_in_words = own is not None and mark.question in own.in_words
        parts.append(_question_section(shown, f"{number}. {heading}", is_in_words))
    # A notebook can hold half of a surrogate pair, which no file can be written with.
    return ("\n".join(parts) + "\n</main>\n").encode("utf-8", "replace").decode()


def _question_section(mark: Mark, title: str, is_in_words: bool) -> str:
    kind, score = "none", _score(mark.points, mark.possible)
    if mark.is_pending:
        kind, score = "some", tr("? of {possible} points", possible=mark.possible)
    elif mark.points >= mark.possible:
        kind = "full"
    elif mark.points:
        kind = "some"
    lines = [
        f"<section><header><h2>{html.escape(title)}</h2>",
        f'<b class="{kind}">{score}</b></header>',
        _paragraph(mark.words),
    ]
    if mark.answer:
        lines.append(_block(tr("Your answer"), mark.answer, is_prose=is_in_words))
    if kind != "full" and mark.right:
        lines.append(_block(tr("A correct solution"), mark.right) + _paragraph(mark.why))
    return "\n".join([*lines, "</section>"])


def _score(points: float, possible: int) -> str:
    return tr("{points:g} of {possible} points", points=points, possible=possible)


def _paragraph(text: str) -> str:
    return "<p>" + re.sub(r"`([^`]+)`", r"<code>\1</code>", html.escape(text)) + "</p>"


def _block(title: str, text: str, *, is_prose: bool = False) -> str:
    text = text.strip("\n").rstrip()
    # Wrapping would hide the indentation of code, so it scrolls, also from the keyboard.
    attributes = ' class="lines" tabindex="0"' if "\n" in text and not is_prose else ""
    return f"<h3>{title}</h3><pre{attributes}>{html.escape(text)}</pre>"
