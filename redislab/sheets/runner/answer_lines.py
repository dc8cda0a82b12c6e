"""Exercise sheet grading: read what students wrote where it isn't Python, or isn't in a variable.

`repair` rewrites lines such as `hits = 13 次` before the notebook runs. `stray_line` tells a blank
question from one whose answer the grader can't find.
"""

import ast
import re
import warnings
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from redislab.i18n import tr
from redislab.i18n.typed_text import half_width
from redislab.sheets.parsing.forms import Choice, FormError, Name, Number
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.submission import Submission

_LINE_MAX = 200  # a longer line is no short answer, and could be hard on Python's parser
_ASSIGNMENT = re.compile(r"^\u3000*(\w+)[^\S\n]*[=\uff1d].*$", re.MULTILINE)
_THOUSANDS = re.compile(r"[-+]?\d{1,3}(?:, ?\d{3})+(?:\.\d+)?")


def repair(work: Submission, sheet: Sheet) -> tuple[Submission, dict[str, str]]:
    """Rewrite the answer lines that Python would reject or misread, if their meaning is clear.

    Returns:
        The submission to run, and a note for each question that has such a line.
    """
    notes: dict[str, str] = {}
    rewrite = partial(repair_cell, sheet=sheet, notes=notes)
    cells, prose = tuple(map(rewrite, work.cells)), tuple(map(rewrite, work.prose))
    return replace(work, cells=cells, prose=prose), notes


def repair_cell(source: str, sheet: Sheet, notes: dict[str, str]) -> str:
    """Return one cell as `repair` rewrites it, and add its notes to `notes`."""

    def repaired(found: re.Match[str]) -> str:
        line, name = found[0], found[1]
        if name not in sheet.questions or len(line) > _LINE_MAX:
            return line
        code = _as_python(line, name, sheet)
        if code != line and "globals()" not in code:
            notes[name] = tr(
                "The line {line} was read as an answer, not as Python.", line=f"`{line.strip()}`"
            )
        return code

    return _ASSIGNMENT.sub(repaired, source)


def _as_python(line: str, name: str, sheet: Sheet) -> str:
    """Return Python for a line that assigns to a question's variable, or else the line itself."""
    if not isinstance(sheet.question(name).form, Number | Choice | Name):
        # The rest of the line may begin a file, whose characters are the student's to get right.
        return re.sub(rf"^\u3000*{name}(?=.?[\u3000\uff1d])\s*[=\uff1d]\s*", f"{name} = ", line)
    value = half_width(line).partition("=")[2].partition("#")[0].strip().rstrip(";").strip()
    try:
        sheet.question(name).read(sheet.numbers(name), value)
    except FormError:
        is_readable = False
    else:  # unless the line is the first of a call that has several
        is_readable = "=" not in value and value.count("(") == value.count(")")
    if is_readable and (_THOUSANDS.fullmatch(value) or not value.isascii()):
        return f"{name} = {value!r}"
    if is_readable and (word := value.strip("()")).isidentifier():
        return f"{name} = globals().get({word!r}, {word!r})"  # quotes forgotten, or a variable
    if _is_python(line):
        return line
    if _is_python(f"{name} = {value}"):
        return f"{name} = {value}"
    return f"{name} = {value!r}" if is_readable else line


def _is_python(line: str) -> bool:
    try:
        with warnings.catch_warnings(action="ignore"):
            ast.parse(line)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return False
    return True


def stray_line(work: Submission, name: str, number: int, handed_out: Sequence[str]) -> str:
    """Return a line that the student wrote for a question, or "" if they left it blank.

    Args:
        work: The submitted notebook.
        name: The name of the question.
        number: The number in its heading.
        handed_out: The text of each cell of the notebook that the student was given.
    """
    known = {line for text in handed_out for line in _lines(text)}
    empty = re.compile(rf"(?:{name} *= *)?(?:None|[\"' ]*)")
    written = (each for each in _lines_for(work, name, number, handed_out) if each not in known)
    return next((line for line in written if not empty.fullmatch(line)), "")


def _lines_for(
    work: Submission, name: str, number: int, handed_out: Sequence[str]
) -> Iterator[str]:
    """Yield the lines of a question's answer cell, of its section, and those that name it."""
    for text, question in zip(work.cells, work.answer_cells, strict=False):
        if question == name:
            yield from _lines(text)
    for section, text in work.sections:
        if section == number and (text in work.cells or not _is_reworded(text, handed_out)):
            yield from _lines(text)
    assignment = re.compile(rf"\W*{name} *[=:]", re.IGNORECASE)
    for text in (*work.cells, *work.prose):
        yield from (line for line in _lines(text) if assignment.match(half_width(line[:80])))


def _is_reworded(text: str, handed_out: Sequence[str]) -> bool:
    """Whether a text is the sheet's own in another wording, as in a sheet from an older release."""
    words, lines = set(text.split()), set(_lines(text))
    closest = max(handed_out, key=lambda each: len(words & set(each.split())))
    is_similar = len(words) > 5 and 2 * len(words & set(closest.split())) > len(words)
    return (is_similar or text.startswith("## ")) and not lines >= set(_lines(closest))


def _lines(text: str) -> list[str]:
    return [line.strip() for line in text.splitlines() if line.strip()]
