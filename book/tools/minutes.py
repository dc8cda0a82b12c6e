"""Estimate each lesson's reading time from its notebook.

    python -m book.tools.minutes                  print a table of all lessons
    python -m book.tools.minutes --write          also update the times that the lessons state
    python -m book.tools.minutes --write locks    do that only for the named lessons

The estimate covers the page from the top through the summary, without the exercises and the fold
under "In production".

- The reading speed is 175 words per minute. Most adults read English nonfiction at 175 to 300 words
  per minute, without taking notes or trying things out (M. Brysbaert, "How many words do we read
  per minute?", Journal of Memory and Language 109, 2019). The lessons are dense, so the low end
  applies. Tables count as text.
- A line of code takes four seconds, about as long as a full line of prose, however few words it
  has. That covers cells and code blocks in the text, but not blank lines or hidden cells.
- A prediction takes half a minute, or a minute if it asks for a number.
- The first output is the opening story, which takes up to 45 seconds. Every other output (a replay,
  a chart, a table, printed lines) takes twenty seconds.

All but the reading speed are assumptions, not measurements. A notebook runs faster than it can be
read, so its run time adds nothing.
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
from markdown_it import MarkdownIt

from book.tools.lessons import Lesson, lessons
from redislab.i18n.myst import headings

WORDS_PER_MINUTE = 175
MINUTES_PER_CHOICE_PREDICTION = 0.5
MINUTES_PER_NUMBER_PREDICTION = 1.0
MINUTES_PER_CODE_LINE = 4 / 60
MINUTES_PER_OPENING = 45 / 60
MINUTES_PER_OUTPUT = 20 / 60
ROUNDING_MINUTES = 5
"""Reading times are rounded up to a multiple of this many minutes."""

_CLOSING_FOLD = re.compile(r"(?ms)^## In production$.*?</details>")
_SILENT_CALL = re.compile(r"close|stop|heal|expect(_\w+)?")  # these display nothing
_HIDING_TAGS = {"hide-input", "parameters"}
_MARKDOWN = MarkdownIt()
_WORD = re.compile(r"[^\W_]+(?:['.,-][^\W_]+)*")
_MINUTES_IN_TEXT = re.compile(r"(?<=\*About )\d+ minutes(?:, plus exercises)?(?=\.)")
_MINUTES_IN_METADATA = re.compile(r'(?<="minutes": )\d+')


@dataclass(frozen=True)
class ReadingEffort:
    """Counts of a page's words, lines of code, predictions of both kinds, and outputs."""

    words: int
    lines: int
    choices: int
    numbers: int
    outputs: int

    @property
    def minutes(self) -> float:
        """The estimated reading time in minutes."""
        openings = min(self.outputs, 1)
        return (
            self.words / WORDS_PER_MINUTE
            + self.lines * MINUTES_PER_CODE_LINE
            + self.choices * MINUTES_PER_CHOICE_PREDICTION
            + self.numbers * MINUTES_PER_NUMBER_PREDICTION
            + openings * MINUTES_PER_OPENING
            + (self.outputs - openings) * MINUTES_PER_OUTPUT
        )

    @property
    def rounded(self) -> int:
        """The reading time in minutes, rounded up as a lesson states it."""
        return ceil(self.minutes / ROUNDING_MINUTES) * ROUNDING_MINUTES


def reading_effort(notebook: Any) -> ReadingEffort:
    """Count the words, lines of code, predictions and outputs that come before the exercises."""
    words = lines = choices = numbers = outputs = 0
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            ends = [
                x.start for x in headings(cell.source) if (x.level, x.title) == (2, "Exercises")
            ]
            text = _CLOSING_FOLD.sub("", cell.source[: min(ends, default=None)])
            for block in _MARKDOWN.parse(text):
                # A fence such as ```{note} is a directive, which holds prose.
                if block.type in {"fence", "code_block"} and not block.info.startswith("{"):
                    lines += _count_lines(block.content)
                else:
                    words += sum(_count_words(each.content) for each in block.children or [block])
            if ends:
                break
            continue
        calls, shows = _analyze_cell(cell.source)
        predictions = [call for call in calls if _called_name(call) == "predict"]
        with_choices = sum(
            any(each.arg == "choices" for each in call.keywords) for call in predictions
        )
        choices += with_choices
        numbers += len(predictions) - with_choices
        checks = [call for call in calls if _called_name(call) == "check"]
        if predictions or checks:
            words += sum(
                _count_words(text)
                for call in predictions + checks
                for text in _string_literals(call)
            )
        elif "parameters" not in cell.metadata.get("tags", []):
            outputs += shows
        if _HIDING_TAGS.isdisjoint(cell.metadata.get("tags", [])):
            lines += _count_lines(cell.source)
    return ReadingEffort(words, lines, choices, numbers, outputs)


def _count_lines(code: str) -> int:
    return sum(bool(line.strip()) for line in code.splitlines())


def _count_words(text: str) -> int:
    return len(_WORD.findall(text))


def _analyze_cell(source: str) -> tuple[list[ast.Call], bool]:
    """Return the calls in a code cell, and whether the cell produces output."""
    lines = ["" if line.startswith(("%", "!")) else line for line in source.splitlines()]
    if source.startswith("%%"):  # a cell magic, not Python
        return [], True
    body = ast.parse("\n".join(lines)).body
    calls = [node for part in body for node in ast.walk(part) if isinstance(node, ast.Call)]
    last = body[-1] if body else None
    silent = isinstance(last, ast.Expr) and (
        isinstance(last.value, ast.Call) and _SILENT_CALL.fullmatch(_called_name(last.value))
    )
    prints = any(_called_name(call) in {"print", "display"} for call in calls)
    return calls, prints or (isinstance(last, ast.Expr) and not silent)


def _called_name(call: ast.Call) -> str:
    """Return the last part of the called name, such as `close` for `lab.close()`."""
    return getattr(call.func, "attr", getattr(call.func, "id", ""))


def _string_literals(call: ast.Call) -> list[str]:
    found = (node.value for node in ast.walk(call) if isinstance(node, ast.Constant))
    return [value for value in found if isinstance(value, str)]


def write_minutes(lesson: Lesson, minutes: int) -> None:
    """Write the reading time into a lesson's metadata and its first lines."""
    text = lesson.path.read_text(encoding="utf-8")
    text = _MINUTES_IN_TEXT.sub(f"{minutes} minutes, plus exercises", text, count=1)
    text = _MINUTES_IN_METADATA.sub(str(minutes), text, count=1)
    lesson.path.write_text(text, encoding="utf-8")


def main(arguments: Sequence[str] | None = None, root: Path = Path(__file__).parents[2]) -> None:
    """Print the table, and with `--write` update the lessons."""
    parser = argparse.ArgumentParser(
        prog="python -m book.tools.minutes", description="Estimate each lesson's reading time."
    )
    parser.add_argument("--write", action="store_true", help="update the times in the lessons")
    parser.add_argument(
        "names", nargs="*", metavar="LESSON", help="a notebook's name or path (default: all)"
    )
    options = parser.parse_args(arguments)
    chosen = [] if options.names else lessons(root)
    for name in options.names:
        matches = [each for each in lessons(root) if each.path.stem == Path(name).stem]
        if not matches:
            parser.error(f"_toc.yml lists no lesson named {name}")
        chosen += matches
    print("page  minutes  words  lines  choices  numbers  outputs  lesson")
    for lesson in chosen:
        notebook = nbformat.read(lesson.path, as_version=4)  # type: ignore[no-untyped-call]
        effort = reading_effort(notebook)
        print(
            f"{lesson.minutes or '':4}  {effort.minutes:7.1f}  {effort.words:5}  {effort.lines:5}"
            f"  {effort.choices:7}  {effort.numbers:7}  {effort.outputs:7}"
            f"  {lesson.name.removeprefix('notebooks/')}"
        )
        if options.write:
            write_minutes(lesson, effort.rounded)


if __name__ == "__main__":
    main()
