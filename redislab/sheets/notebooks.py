"""The forms of a sheet, made from its notebook in `notebooks/sheets/`.

The source is the sheet of a sample student with its solutions, so it can be read and run as it is.
Comments in its text, which a notebook does not show, say what belongs to that student:

    The Sentinels wait for <!--=down_after_ms-->7310<!--/--> ms.

To make another student's sheet is to put other values between such comments. Which question they
belong to, the next cell with an answer says. Solutions and what only graders run stand between the
markers of nbgrader, so nbgrader can use the source, too.

A cell tagged `screen-only` is left out of the printed sheet, and one tagged `paper-only` is left
out of the notebook. The sources of earlier editions are in the folders `edition-N`.
"""

from __future__ import annotations

import json
import re
from copy import deepcopy
from functools import cache
from pathlib import Path
from typing import Any

import yaml

import redislab
from redislab.sheets.catalog import Entry
from redislab.sheets.seeds import SAMPLE
from redislab.sheets.sheet import Sheet

Notebook = dict[str, Any]
Cell = dict[str, Any]

FORMAT = 1
"""The version of what a sheet's notebook says about itself in its metadata."""

_ADDRESS = "REPOSITORY_ADDRESS"
_VALUE = re.compile(
    r"(?P<begin><!--=(?P<name>\w+)-->)(?P<before>\n?(?:```\w*\n|`)?)(?P<old>.*?)"
    r"(?P<after>(?:\n```|`)?\n?)(?P<end><!--/-->)",
    re.DOTALL,
)
_SOLUTION = re.compile(
    r"^[ \t]*### BEGIN SOLUTION\n.*?^[ \t]*### END SOLUTION\n?", re.MULTILINE | re.DOTALL
)
_HIDDEN = re.compile(
    r"^### BEGIN HIDDEN TESTS\n.*?^### END HIDDEN TESTS\n?", re.MULTILINE | re.DOTALL
)
_MARKS = re.compile(r"^[ \t]*### (?:BEGIN|END) (?:SOLUTION|HIDDEN TESTS)\n?", re.MULTILINE)


def folder() -> Path:
    """Where the sources are: in the project, or in the installed package."""
    package = Path(redislab.__file__).parent
    inside = package / "sheets" / "sources"
    return inside if inside.is_dir() else package.parent / "notebooks" / "sheets"


@cache
def repository() -> str:
    """Return the address that students clone, from `_config.yml` or the package's copy of it."""
    for path in (folder() / "_config.yml", folder().parent.parent / "_config.yml"):
        if path.is_file():
            return str(yaml.safe_load(_read(path))["repository"]["url"])
    return _ADDRESS


@cache
def _read(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def source(entry: Entry, edition: int | None = None) -> Notebook:
    """The notebook that all forms of a sheet come from; without an edition, the newest one."""
    home = folder() if edition in {None, entry.edition} else folder() / f"edition-{edition}"
    notebook: Notebook = json.loads(_read(home / f"{entry.file}.ipynb"))
    return notebook


def has_tag(cell: Cell, tag: str) -> bool:
    """Return whether a cell has a tag."""
    return tag in cell.get("metadata", {}).get("tags", [])


def text_of(cell: Cell) -> str:
    """The text of a cell, which may be stored as one string or as lines."""
    told = cell.get("source", "")
    return told if isinstance(told, str) else "".join(map(str, told))


def put(cell: Cell, text: str) -> None:
    """Give a cell another text."""
    cell["source"] = text.splitlines(keepends=True)


def question_of(cell: Cell) -> str:
    """The question that a cell has the answer to; "" for none."""
    about = cell.get("metadata", {}).get("nbgrader", {})
    return str(about["grade_id"]) if about.get("solution") else ""


def headings(entry: Entry, edition: int | None = None) -> dict[str, str]:
    """The heading of each question of a sheet, as its notebook has it."""
    found: dict[str, str] = {}
    last = ""
    for cell in source(entry, edition)["cells"]:
        if cell["cell_type"] == "markdown":
            told = re.search(r"^## (.+)$", text_of(cell), re.MULTILINE)
            last = told[1] if told else last
        elif name := question_of(cell):
            found[name] = last.replace("`", "")
    return found


def filled(notebook: Notebook, sheet: Sheet) -> Notebook:
    """The same notebook with the values of another student; its markers stay."""
    made = deepcopy(notebook)
    question = ""
    for cell in reversed(made["cells"]):
        question = question_of(cell) or question
        if cell["cell_type"] == "markdown":
            put(cell, _with_values(text_of(cell), sheet, question))
    return made


def _with_values(text: str, sheet: Sheet, question: str) -> str:
    def value(found: re.Match[str]) -> str:
        told = sheet.text(question, found["name"])
        return f"{found['begin']}{found['before']}{told}{found['after']}{found['end']}"

    return _VALUE.sub(value, text)


def for_student(entry: Entry, sheet: Sheet) -> Notebook:
    """A student's notebook: their numbers, no solutions."""
    return _without_solutions(_personal(entry, sheet))


def for_paper(entry: Entry, sheet: Sheet) -> Notebook:
    """A student's sheet for print: nothing in it needs a computer to run it."""
    return _without_solutions(_personal(entry, sheet, omit="screen-only"))


def _without_solutions(made: Notebook) -> Notebook:
    for cell in made["cells"]:
        text = text_of(cell)
        if cell["cell_type"] == "code":
            text = _HIDDEN.sub("", _SOLUTION.sub("", text))
        put(cell, text.rstrip("\n"))
    return made


def for_instructor(entry: Entry, sheet: Sheet) -> Notebook:
    """The instructor's edition: solutions, what a good answer says, and common mistakes."""
    made = _personal(entry, sheet)
    cells: list[Cell] = []
    for cell in made["cells"]:
        if cell["cell_type"] == "code":
            put(cell, _MARKS.sub("", _HIDDEN.sub("", text_of(cell))).rstrip("\n"))
        cells.append(cell)
        if name := question_of(cell):
            notes = _cell(f"{cell.get('id', name)}-notes", notes_on(sheet, name))
            cells.append(notes)
    made["cells"] = cells
    made["metadata"]["redislab"]["edition_for"] = "instructor"
    return made


def notes_on(sheet: Sheet, name: str) -> str:
    """What an instructor wants to know about a question, in Markdown."""
    question, solved = sheet.question(name), sheet.solved(name)
    answer = question.form.show(solved.answer)
    shown = f"\n\n```text\n{answer.strip()}\n```\n" if "\n" in answer else f" {answer}"
    lines = [f"> **Solution** ({question.points} points, {question.minutes} minutes):{shown}"]
    if question.trial is not None:
        lines.append("The lab tries each answer, so others can be right, too.")
    lines.append(f"**A good answer says:** {solved.why}")
    if solved.mistakes:
        lines.append("**Common wrong answers:**")
        lines.append(
            "\n".join(
                f"- {question.form.show(each.answer)} {each.words}" for each in solved.mistakes
            )
        )
    return "\n\n".join(lines)


def examples() -> str:
    """All sheets with one worked example each, in Markdown, for the website."""
    from redislab.sheets.catalog import SHEETS

    return "\n\n".join(_example(each) for each in SHEETS.values())


def _example(entry: Entry) -> str:
    """A sheet, and its first question with the answer of the sample student."""
    questions = entry.questions()
    first = questions[0].name
    sheet = Sheet(entry.name)
    points, minutes = (sum(getattr(each, of) for each in questions) for of in ("points", "minutes"))
    asked, code = "", ""
    for cell in source(entry)["cells"]:
        if has_tag(cell, "paper-only") or has_tag(cell, "screen-only"):
            continue
        if question_of(cell) == first:
            code = _MARKS.sub("", text_of(cell)).partition("\n")[2]
            break
        asked = text_of(cell)
    text = re.sub(r"<!--(?:=\w+|/)-->", "", asked.partition("minutes*")[2].partition("\n")[2])
    title = headings(entry)[first].partition(" ")[2]
    return (
        f"## {entry.label}: {entry.title}\n\n"
        f"{len(questions)} questions, {points} points, about {minutes} minutes. For example:\n\n"
        f":::{{admonition}} {title}\n{_close(text)}\n\n"
        f"```python\n{code.strip()}\n```\n\n{sheet.solved(first).why}\n:::"
    )


def _close(text: str) -> str:
    """A text without more than one empty line in a row, as comments leave them."""
    return re.sub(r"\n{3,}", "\n\n", text.strip())


def _personal(entry: Entry, sheet: Sheet, omit: str = "paper-only") -> Notebook:
    """The source with one student's numbers, name and seed, and without its comments."""
    original = source(entry, sheet.edition)
    original["cells"] = [cell for cell in original["cells"] if not has_tag(cell, omit)]
    made = filled(original, sheet)
    for cell in made["cells"]:
        if has_tag(cell, "parameters"):
            text = text_of(cell)
            for name, value in (("student", sheet.student), ("seed", sheet.seed)):
                sample = f"{name} = {json.dumps(SAMPLE)}"
                text = text.replace(sample, f"{name} = {json.dumps(value, ensure_ascii=False)}")
            put(cell, text)
        elif cell["cell_type"] == "markdown":
            text = _close(re.sub(r"<!--(?:=\w+|/)-->", "", text_of(cell)))
            put(cell, text.replace(_ADDRESS, repository()))
    made["metadata"]["redislab"] = {
        "format": FORMAT,
        "sheet": entry.name,
        "edition": sheet.edition,
        "student": sheet.student,
        "seed": sheet.seed,
        "version": redislab.__version__,
    }
    return made


def _cell(name: str, text: str) -> Cell:
    cell: Cell = {"cell_type": "markdown", "id": name[:64], "metadata": {}, "source": []}
    put(cell, text)
    return cell


def dumps(notebook: Notebook) -> str:
    """A notebook as the text of its file, as Jupyter writes it."""
    return json.dumps(notebook, ensure_ascii=False, indent=1) + "\n"


def refreshed(entry: Entry) -> str:
    """What the source should be: the values of the sample student in its text.

    Run this after a change of a question: `python -m redislab.sheets.notebooks`.
    """
    return dumps(filled(source(entry), Sheet(entry.name, student=SAMPLE, seed=SAMPLE)))


def main() -> None:
    """Put the sample student's values into all sources."""
    from redislab.sheets.catalog import SHEETS

    for each in SHEETS.values():
        (folder() / f"{each.file}.ipynb").write_text(refreshed(each), encoding="utf-8")


if __name__ == "__main__":
    main()
