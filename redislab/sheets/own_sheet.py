"""An instructor's notebook as data: its cells, its questions, and the values in its text."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path
from typing import Any

from redislab.sheets.selection import Selection
from redislab.sheets.translation import fingerprint

CODE_STUB = "# YOUR CODE HERE\nraise NotImplementedError()"
TEXT_STUB = "YOUR ANSWER HERE"

PLACEHOLDER = re.compile(r"\{\{ +([^\W\d]\w*)(?::([^{}\s]+))? +\}\}")
"""A variable in Markdown, with an optional format. LaTeX and hash tags have no such spaces."""

POINTS = "{{ __points }}"
"""Stands below a question's heading, until the language of a handout is known."""

Values = Mapping[tuple[int, str], str]
"""One student's text for each placeholder, by the cell's number and the placeholder."""


def is_answered(text: str, handed_out: Collection[str]) -> bool:
    """Return whether a student has written in a cell. The grader and the website both ask this.

    Args:
        text: The cell's text.
        handed_out: The fingerprints of the cells that the student's sheet was made with.
    """
    blank = {*handed_out, *map(fingerprint, ("", CODE_STUB, TEXT_STUB))}
    return fingerprint(text) not in blank


class Role(StrEnum):
    """What a cell is for. Handed-out cells store these values, so they never change."""

    GIVEN = "given"
    ANSWER = "answer"
    WORDS = "words"
    TEST = "test"


@dataclass(frozen=True)
class OwnCell:
    """A cell of the instructor's notebook.

    Attributes:
        number: Its place in that notebook, counted from 1.
        id: What identifies it in a submission.
        kind: "code", "markdown" or "raw".
        role: What it is for.
        text: All of its text, without the markers.
        visible: The text that students get.
        points: The points of a test, or of an answer in words.
        question: The name of its question, or "".
        attachments: The images that the visible text shows.
        open_names: For given code and tests, the given names that an answer above may rebind.
    """

    number: int
    id: str
    kind: str
    role: Role
    text: str
    visible: str
    points: float = 0
    question: str = ""
    attachments: Mapping[str, Any] = field(default_factory=dict)
    open_names: tuple[str, ...] = ()

    @property
    def is_students(self) -> bool:
        """Whether students write in it."""
        return self.role in {Role.ANSWER, Role.WORDS}

    @property
    def is_handed_out(self) -> bool:
        """Whether students get it. A cell may have nothing but hidden tests."""
        return bool(self.visible.strip())


@dataclass(frozen=True)
class OwnQuestion:
    """A question of the instructor's.

    Attributes:
        name: The ID of its first answer cell.
        title: Its heading, without a number.
        points: The sum of its cells' points.
        is_in_words: Whether the instructor grades it by hand.
    """

    name: str
    title: str
    points: int
    is_in_words: bool


@dataclass(frozen=True)
class OwnSheet(Selection):
    """An instructor's sheet, with the solutions and tests that only they have.

    Attributes:
        path: The notebook.
        intro: The text above the cell that makes the `Sheet`.
        cells: The other cells, which follow the included questions.
        own: The questions in those cells.
        stamp: What `stamps.py` needs to recognize this version in a submission.
    """

    path: Path = Path()
    intro: tuple[OwnCell, ...] = ()
    cells: tuple[OwnCell, ...] = ()
    own: tuple[OwnQuestion, ...] = ()
    stamp: str = ""

    @property
    def has_tests(self) -> bool:
        """Whether any of the instructor's questions is graded by its tests."""
        return not all(each.is_in_words for each in self.own)

    @property
    def in_words(self) -> set[str]:
        """The names of the questions that the instructor grades by hand."""
        return {each.name for each in self.own if each.is_in_words}

    def points(self, edition: int | None = None) -> dict[str, int]:
        """Return the points of the included questions, and then of the instructor's."""
        return super().points(edition) | {each.name: each.points for each in self.own}

    def cells_of(self, question: str) -> list[OwnCell]:
        """Return the cells of one of the instructor's questions."""
        return [each for each in self.cells if each.question == question]

    def filled(self, values: Values) -> OwnSheet:
        """Return the sheet with one student's values in its text."""

        def fill(cell: OwnCell) -> OwnCell:
            text, visible = (
                PLACEHOLDER.sub(lambda found: values.get((cell.number, found[0]), found[0]), each)
                for each in (cell.text, cell.visible)
            )
            return replace(cell, text=text, visible=visible)

        intro, cells = (
            tuple(fill(each) if each.kind == "markdown" else each for each in part)
            for part in (self.intro, self.cells)
        )
        return replace(self, intro=intro, cells=cells)


class CellError(ValueError):
    """A mistake in the instructor's notebook. The message names the cell."""

    def __init__(self, path: Path, number: int, text: str, problem: str) -> None:
        lines = (line.strip() for line in text.splitlines() if not line.startswith("### BEGIN"))
        start = next(filter(None, lines), "")[:40]
        super().__init__(f'{path}: cell {number} ("{start}") {problem}.')
