"""Fill each chapter's review page with what it takes from the chapter's lessons.

A line `<!-- review: NAME -->` in a page of `REVIEWS` is replaced with one of these:

- `picture LESSON`: a replay of the lab that opens a lesson, which is named by its file's stem.
- `summaries`: the list under each lesson's heading "Summary".
- `predictions`: every prediction as data, from which `book/static/review.js` asks the missed ones.
  Each comes with the part of its lesson that it refers to (`excerpts.py`).
- `exercises`: a link to each exercise. The same script removes those that the reader has solved.

A lesson that is dropped adds nothing, and one that hasn't run adds no picture and no predictions.
"""

import json
import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from html import escape
from pathlib import Path
from typing import Any
from urllib.parse import quote

from markdown_it import MarkdownIt
from nbformat.v4 import new_markdown_cell

from book.tools.generated.excerpts import Section, excerpt, sections
from book.tools.lessons import REVIEWS, Lesson, LessonError, pages, read_lesson
from book.tools.notebooks.outputs import cell_recordings
from book.tools.notebooks.questions import introductions
from redislab.i18n import tr
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import recording_html

Chapter = Sequence[tuple[Lesson, Any]]
"""A chapter's lessons, each with the notebook of its page."""

_DIRECTIVE = re.compile(r"(?m)^<!-- review: (.+) -->$")
_RELATIVE_LINK = re.compile(r"(?<=\]\()(?![a-z]+:|/)([^)#]*)")


def expand_review(text: str, page: str, chapter: Chapter) -> str:
    """Return a review page with its directives expanded. Raises LessonError for an unknown one."""

    def expand(found: re.Match[str]) -> str:
        match found[1].split():
            case ["picture", stem]:
                return "".join(_picture(*each) for each in chapter if each[0].path.stem == stem)
            case ["summaries"]:
                return _summaries(chapter)
            case ["predictions"]:
                return _predictions(chapter)
            case ["exercises"]:
                return _exercises(chapter)
            case _:
                raise LessonError(f"{page}.md uses unknown review part {found[1]!r}")

    return _DIRECTIVE.sub(expand, text)


def add_review_link(root: Path, name: str, notebook: Any) -> None:
    """End a chapter's last lesson with a link to its review, if the book has that, in place.

    A lesson that only optional ones follow is the last one for some readers.
    """
    listed, folder = pages(root), posixpath.dirname(name)
    later = [page for page in listed[listed.index(name) + 1 :] if posixpath.dirname(page) == folder]
    if not all(
        (root / f"{page}.ipynb").exists() and read_lesson(root, page).optional for page in later
    ):
        return
    for page in listed:
        if REVIEWS.get(page) == folder:
            text = tr(
                "Before you go on, [review this chapter]({page}) with a cheat sheet, interview"
                " questions and the predictions that you missed.",
                page=f"/{page}",
            )
            notebook.cells.append(new_markdown_cell(text, id="review-link"))  # type: ignore[no-untyped-call]


def _picture(lesson: Lesson, notebook: Any) -> str:
    found = next(
        (each for _, cell in _code_cells(notebook) for each in cell_recordings(cell)), None
    )
    if found is None:
        return ""
    recording = Recording.from_json(json.dumps(found))
    # Without its scenario, it can't be taken over, so it needs none of the lesson's explanations.
    meta = {key: value for key, value in recording.meta.items() if key != "scenario"}
    replay = recording_html(replace(recording, meta=meta), inline=False)
    caption = tr("From {lesson}, where you can try it yourself.", lesson=lesson.link)
    picture = _raw(f'<div class="lab-review-picture">{replay}</div>')
    return f"{picture}\n\n{{.lab-review-source}}\n{caption}"


def _summaries(chapter: Chapter) -> str:
    parts = [
        f"**{lesson.link}**\n\n{_with_absolute_links(_through_first_list(section.text), lesson)}"
        for lesson, notebook in chapter
        for cell in notebook.cells
        for section in sections(cell)
        if section.anchors[0] == "summary"
    ]
    return "\n\n".join([":::::{container} lab-review-summaries", *parts, ":::::"])


def _through_first_list(text: str) -> str:
    """Cut off what follows a summary's list, because that leads on to the rest of its lesson."""
    lists = (each.map for each in MarkdownIt().parse(text) if each.type == "bullet_list_open")
    lines = next(lists, None)
    return "\n".join(text.split("\n")[: lines[1] if lines else None]).strip()


def _with_absolute_links(text: str, lesson: Lesson) -> str:
    folder, own = posixpath.dirname(f"/{quote(lesson.name)}"), quote(lesson.path.name)
    return _RELATIVE_LINK.sub(lambda found: posixpath.normpath(f"{folder}/{found[1] or own}"), text)


def _predictions(chapter: Chapter) -> str:
    found = []
    for lesson, notebook in chapter:
        cells = list(_code_cells(notebook))
        recordings: dict[tuple[str, str], Mapping[str, Any]] = {
            (each["kind"], each["meta"].get("question")): each
            for _, cell in cells
            for each in cell_recordings(cell)
        }
        for section, cell in cells:
            for about in introductions(cell):
                question = about["question"]
                if ("check", question) in recordings:
                    above = notebook.cells[: [each is cell for each in notebook.cells].index(True)]
                    found.append(
                        {
                            "lesson": lesson.name,
                            "place": f"{lesson.title} · {section.title.replace('`', '')}",
                            "href": _address(lesson, section),
                            "excerpt": excerpt(lesson, above, about["name"]),
                            "about": about,
                            "predict": recordings["predict", question],
                            "check": recordings["check", question],
                        }
                    )
    data = json.dumps(found, ensure_ascii=False).replace("<", "\\u003c")
    script = f'<script type="application/json">{data}</script>'
    return _raw(f'<div class="lab-review-predictions">{script}</div>')


def _exercises(chapter: Chapter) -> str:
    rows = []
    for lesson, notebook in chapter:
        own = [
            section
            for section, cell in _code_cells(notebook)
            if "exercise" in cell.metadata.get("tags", [])
        ]
        links = "".join(
            f'<li data-anchors="{escape(" ".join(section.anchors))}">'
            f'<a href="{_address(lesson, section)}">{MarkdownIt().renderInline(section.title)}</a>'
            "</li>"
            for section in dict.fromkeys(own)
        )
        if links:
            name, title = escape(lesson.name), escape(lesson.title)
            rows.append(f'<li data-lesson="{name}">{title}<ul>{links}</ul></li>')
    return _raw(f'<ul class="lab-review-exercises">{"".join(rows)}</ul>')


def _code_cells(notebook: Any) -> Iterator[tuple[Section, Any]]:
    """Yield each code cell with the section that it is in."""
    section = Section("", ("",), "")
    for cell in notebook.cells:
        *_, section = section, *sections(cell)
        if cell.cell_type == "code":
            yield section, cell


def _address(lesson: Lesson, section: Section) -> str:
    return f"../{quote(lesson.name)}.html#{section.anchors[0]}"


def _raw(html: str) -> str:
    return f"```{{raw}} html\n{html}\n```"
