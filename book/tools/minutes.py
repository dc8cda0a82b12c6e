"""Estimate each lesson's reading time from its notebook.

    python -m book.tools.minutes            print a table of all lessons
    python -m book.tools.minutes --write    also update the times that the lessons state

The estimate covers the page from the top through the summary, without the exercises.

- The reading speed is 175 words per minute. Most adults read English nonfiction at 175 to 300 words
  per minute, without taking notes or trying things out (M. Brysbaert, "How many words do we read
  per minute?", Journal of Memory and Language 109, 2019). The lessons are dense, so the low end
  applies. Visible code and tables count as text; collapsed code does not count.
- A prediction takes half a minute, or a minute if it asks for a number.
- A cell's output (a replay, a chart, a table, printed lines) takes twenty seconds.

The last two are assumptions, not measurements. A notebook runs faster than it can be read, so its
run time adds nothing.
"""

import argparse
import ast
import re
from collections.abc import Sequence
from dataclasses import dataclass
from math import ceil
from pathlib import Path
from typing import Any

import nbformat

from book.tools.lessons import Lesson, lessons

WORDS_A_MINUTE = 175
CHOICE_MINUTES = 0.5
NUMBER_MINUTES = 1.0
OUTPUT_MINUTES = 1 / 3
STEP = 5
"""Reading times are rounded up to a multiple of this many minutes."""

_EXERCISES = "## Exercises\n"
_LINK = re.compile(r"\]\([^)]*\)")
_WORD = re.compile(r"[^\W_]+(?:['.,-][^\W_]+)*")
_SAID = re.compile(r"(?<=\*About )\d+ minutes(?:, plus exercises)?(?=\.)")
_KNOWN = re.compile(r'(?<="minutes": )\d+')


@dataclass(frozen=True)
class Reading:
    """Counts of a page's words, multiple-choice and numeric predictions, and outputs."""

    words: int
    choices: int
    numbers: int
    outputs: int

    @property
    def minutes(self) -> float:
        """The estimated reading time in minutes."""
        return (
            self.words / WORDS_A_MINUTE
            + self.choices * CHOICE_MINUTES
            + self.numbers * NUMBER_MINUTES
            + self.outputs * OUTPUT_MINUTES
        )

    @property
    def rounded(self) -> int:
        """The reading time in minutes, rounded up as a lesson states it."""
        return ceil(self.minutes / STEP) * STEP


def reading_of(notebook: Any) -> Reading:
    """Count the words, predictions and outputs that come before the exercises."""
    words = choices = numbers = outputs = 0
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            text, exercises, _ = cell.source.partition(_EXERCISES)
            words += _count(_LINK.sub("]", text))
            if exercises:
                break
            continue
        calls, shows = _shown_by(cell.source)
        asked = [call for call in calls if _name(call) == "predict"]
        with_choices = sum(any(each.arg == "choices" for each in call.keywords) for call in asked)
        choices += with_choices
        numbers += len(asked) - with_choices
        told = [call for call in calls if _name(call) == "check"]
        if asked or told:
            words += sum(_count(text) for call in asked + told for text in _texts(call))
        else:
            outputs += shows
        if "hide-input" not in cell.metadata.get("tags", []):
            words += _count(cell.source)
    return Reading(words, choices, numbers, outputs)


def _count(text: str) -> int:
    return len(_WORD.findall(text))


def _shown_by(source: str) -> tuple[list[ast.Call], bool]:
    """Return the calls in a code cell, and whether the cell produces output."""
    lines = ["" if line.startswith(("%", "!")) else line for line in source.splitlines()]
    if source.startswith("%%"):  # a cell magic, not Python
        return [], True
    body = ast.parse("\n".join(lines)).body
    calls = [node for part in body for node in ast.walk(part) if isinstance(node, ast.Call)]
    last = body[-1] if body else None
    silent = isinstance(last, ast.Expr) and (
        isinstance(last.value, ast.Call) and _name(last.value) in {"close", "stop", "heal"}
    )
    prints = any(_name(call) in {"print", "display"} for call in calls)
    return calls, prints or (isinstance(last, ast.Expr) and not silent)


def _name(call: ast.Call) -> str:
    """Return the last part of the called name, such as `close` for `lab.close()`."""
    return getattr(call.func, "attr", getattr(call.func, "id", ""))


def _texts(call: ast.Call) -> list[str]:
    found = (node.value for node in ast.walk(call) if isinstance(node, ast.Constant))
    return [value for value in found if isinstance(value, str)]


def correct(lesson: Lesson, minutes: int) -> None:
    """Write the reading time into a lesson's metadata and its first lines."""
    text = lesson.path.read_text(encoding="utf-8")
    text = _SAID.sub(f"{minutes} minutes, plus exercises", text, count=1)
    text = _KNOWN.sub(str(minutes), text, count=1)
    lesson.path.write_text(text, encoding="utf-8")


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the table, and with `--write` update the lessons."""
    parser = argparse.ArgumentParser(
        prog="python -m book.tools.minutes", description="Estimate each lesson's reading time."
    )
    parser.add_argument("--write", action="store_true", help="update the times in the lessons")
    write = parser.parse_args(arguments).write
    print("page  minutes  words  choices  numbers  outputs  lesson")
    for lesson in lessons(Path(__file__).parents[2]):
        notebook = nbformat.read(lesson.path, as_version=4)  # type: ignore[no-untyped-call]
        one = reading_of(notebook)
        print(
            f"{lesson.minutes or '':4}  {one.minutes:7.1f}  {one.words:5}  {one.choices:7}"
            f"  {one.numbers:7}  {one.outputs:7}  {lesson.name.removeprefix('notebooks/')}"
        )
        if write:
            correct(lesson, one.rounded)


if __name__ == "__main__":
    main()
