"""Group an instructor's cells into questions, each under a numbered heading."""

import math
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from redislab.sheets.own_sheet import PLACEHOLDER, POINTS, CellError, OwnCell, OwnQuestion, Role
from redislab.sheets.selection import Selection

_CODE_OR_HEADING = re.compile(r"(?s:```.*?```)|^(#{1,4}) +(.+?)[ #]*$", re.MULTILINE)
_OWN_NUMBER = re.compile(r"^(?:(?:Question|Exercise|Problem|Task|Q) *\d+[.:)]?|\d+[.:)])(?: +|$)")


def questions_of(
    path: Path, body: Sequence[OwnCell], selection: Selection
) -> tuple[list[OwnQuestion], list[OwnCell]]:
    """Return the questions that follow the included ones, and the cells, which now name theirs.

    Raises:
        CellError: Some cells don't form a question.
    """
    own: list[OwnQuestion] = []
    grouped: list[OwnCell] = []
    for group in _groups(path, body):
        if any(each.is_students for each in group):
            question, group = _question(path, group, selection, len(own))  # noqa: PLW2901
            own.append(question)
        elif headings := _headings(group):
            raise _unanswered_heading(path, group[headings[0][1]], headings[0][2])
        grouped += group
    return own, grouped


def title_of(intro: Sequence[OwnCell]) -> str:
    """Return the first heading of the top level, or ""."""
    return next((_plain(found[2]) for level, _, found in _headings(intro) if level == 1), "")


def _groups(path: Path, cells: Sequence[OwnCell]) -> Iterator[list[OwnCell]]:
    """Yield the cells of each question, and then those after the last one.

    A question ends with its answer in words, or with the last test before the next answer.
    """
    group: list[OwnCell] = []
    for at, cell in enumerate(cells):
        group.append(cell)
        following = next((x.role for x in cells[at + 1 :] if x.role is not Role.GIVEN), None)
        problem = ""
        if cell.role is Role.TEST and not any(each.role is Role.ANSWER for each in group):
            problem = 'has tests, but no "Autograded answer" cell is above it'
        elif cell.role is Role.ANSWER and following not in {Role.ANSWER, Role.TEST}:
            problem = 'is an answer, but no "Autograder tests" cell follows it'
        if problem:
            raise CellError(path, cell.number, cell.text, problem)
        if cell.role is Role.WORDS or (cell.role is Role.TEST and following is not Role.TEST):
            yield group
            group = []
    yield group


def _question(
    path: Path, cells: Sequence[OwnCell], selection: Selection, index: int
) -> tuple[OwnQuestion, list[OwnCell]]:
    """Return a question, and its cells with a heading like those of ours."""
    answer = next(each for each in cells if each.is_students)
    if answer.id.casefold() in selection.editions[0]:
        problem = f'has the ID "{answer.id}", as an included question does: change it'
        raise CellError(path, answer.number, answer.text, problem)
    total = math.fsum(each.points for each in cells)
    if total < 1 or not math.isclose(total, round(total)):
        problem = f"ends a question of {total:g} points: make that a whole number, at least 1"
        raise CellError(path, cells[-1].number, cells[-1].text, problem)
    points, number = round(total), len(selection.references) + index + 1
    title, headed = _with_heading(path, cells, answer, number)
    question = OwnQuestion(answer.id, title, points, answer.role is Role.WORDS)
    return question, [replace(each, question=answer.id) for each in headed]


def _with_heading(
    path: Path, cells: Sequence[OwnCell], answer: OwnCell, number: int
) -> tuple[str, list[OwnCell]]:
    """Number the highest heading above an answer, or add one. Return its title, and the cells."""
    headings = _headings(cells[: cells.index(answer)])
    if not headings:
        text = f"## {number}. {answer.id}\n\n{POINTS}"
        heading = OwnCell(answer.number, f"heading {answer.id}", "markdown", Role.GIVEN, text, text)
        return answer.id, [heading, *cells]
    level, at, found = min(reversed(headings), key=lambda each: each[0])
    for other_level, other_at, other in headings:
        if other_level == level and other is not found:
            raise _unanswered_heading(path, cells[other_at], other)
    title = _OWN_NUMBER.sub("", found[2]) or answer.id
    before, after = found.string[: found.start()], found.string[found.end() :].lstrip("\n")
    text = f"{before}## {number}. {title}\n\n{POINTS}\n\n{after}".rstrip()
    numbered = replace(cells[at], text=text, visible=text)
    return _plain(title), [*cells[:at], numbered, *cells[at + 1 :]]


def _headings(cells: Sequence[OwnCell]) -> list[tuple[int, int, re.Match[str]]]:
    """Return each heading with its level and the index of its cell."""
    return [
        (len(found[1]), at, found)
        for at, cell in enumerate(cells)
        if cell.kind == "markdown"
        for found in _CODE_OR_HEADING.finditer(cell.visible)
        if found[1]
    ]


def _unanswered_heading(path: Path, cell: OwnCell, heading: re.Match[str]) -> CellError:
    """Return the error for a section whose model answer may only lack its metadata."""
    problem = (
        f'has the heading "{heading[2]}", but no answer cell, so students would get all of that'
        " section. Give its answer an nbgrader type. If it isn't a question, use bold text in place"
        " of the heading"
    )
    return CellError(path, cell.number, cell.text, problem)


def _plain(heading: str) -> str:
    """Return a heading for places without Markdown, and without a student's values."""
    return PLACEHOLDER.sub("...", heading).replace("`", "")
