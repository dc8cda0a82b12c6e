"""Parse the exercise sheet notebooks submitted by students.

They come from Jupyter, Colab, VS Code and Windows, so their encodings, line endings and metadata
differ. The code is what matters: the cell that creates the `Sheet` names the sheet and the student,
and answers are found by variable name, so cells can be in any order.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from redislab.i18n import ENGLISH
from redislab.sheets.handout.notebooks import question_of, text_of
from redislab.textfiles import EncodingError, decode

EXTENSIONS = (".ipynb", ".py", ".txt", ".json")
"""The file extensions to read. Some browsers and platforms change a notebook's extension."""

BYTES_MAX = 50_000_000
"""The maximum size of a submitted file."""


class UnreadableError(ValueError):
    """A file is not the notebook of a sheet; the message says why."""


@dataclass(frozen=True)
class SubmittedCell:
    """A cell of a submitted notebook.

    Attributes:
        text: Its text.
        is_code: Whether it is a code cell.
        id: Which of an instructor's own cells its metadata say that it is, or "".
        role: That cell's role (`own_sheet.py`), or "".
    """

    text: str
    is_code: bool = True
    id: str = ""
    role: str = ""


@dataclass(frozen=True)
class Submission:
    """A submitted notebook.

    Attributes:
        path: The path of the file.
        cells: The text of each code cell, in order.
        sheet: The name of the sheet.
        edition: The edition of the sheet, or None if the notebook does not name one.
        student: The student ID that the notebook claims.
        seed: The seed that the notebook claims.
        prose: The text of each Markdown and raw cell, which may hold an answer by mistake.
        answer_cells: For each code cell, the question named in its metadata, or "".
        sections: The number of the question whose heading it follows, and the text, of each cell.
        language: The language that the notebook names.
        fingerprints: The checksums of the cells that a translated or own sheet was made with.
        encoding_note: Which encoding was taken, or "" if it is certain.
        layout: All cells, in order.
        stamp: The version of an instructor's own sheet that it names (`stamps.py`), or "".
    """

    path: Path
    cells: tuple[str, ...]
    sheet: str
    edition: int | None
    student: str
    seed: str
    prose: tuple[str, ...] = ()
    answer_cells: tuple[str, ...] = ()
    sections: tuple[tuple[int, str], ...] = ()
    language: str = ENGLISH
    fingerprints: frozenset[str] = frozenset()
    encoding_note: str = ""
    layout: tuple[SubmittedCell, ...] = ()
    stamp: str = ""


def read(path: Path, encoding: str | None = None) -> Submission:
    """Read a submitted file. If it isn't UTF-8, `encoding` takes the place of a guess.

    Raises:
        UnreadableError: The file is not the notebook of a sheet.
    """
    text, note = _read_text(path, encoding)
    notebook: Any = None
    code: list[dict[str, Any]] = []
    prose: list[str] = []
    if text.lstrip()[:1] == "{":
        notebook = _parse_json(text)
        code = [cell for cell in _cells_of(notebook) if cell.get("cell_type") == "code"]
        cells = [_cell_source(cell) for cell in code]
        prose = [_prose(cell) for cell in _cells_of(notebook) if cell.get("cell_type") != "code"]
    else:
        cells = re.split(r"^# (?:%%|In\[).*\n", text, flags=re.MULTILINE)
    header = {**_header_from_code(cells), **_metadata(notebook)}
    if "sheet" not in header:
        raise UnreadableError("it is not an exercise sheet: it has no line with Sheet(...)")
    edition = str(header.get("edition", ""))
    layout = map(_submitted, _cells_of(notebook)) if notebook else map(SubmittedCell, cells)
    return Submission(
        path=path,
        cells=tuple(cells),
        sheet=str(header["sheet"]),
        edition=int(edition) if edition.isdecimal() else None,
        student=str(header.get("student", "")),
        seed=str(header.get("seed", "")),
        prose=tuple(filter(None, prose)),
        answer_cells=tuple(map(_question, code)),
        sections=tuple(_sections(notebook)) if notebook else (),
        language=str(header.get("language", ENGLISH)),
        fingerprints=frozenset(str(header.get("fingerprints", "")).split()),
        encoding_note=note,
        layout=tuple(layout),
        stamp=str(header.get("handout", "")),
    )


def read_cells(path: Path, encoding: str | None = None) -> list[dict[str, Any]]:
    """Read any notebook's cells: each one's type, metadata, attachments, and source as one text.

    Raises:
        UnreadableError: The file is not a notebook.
    """
    return [
        {
            "cell_type": kind if (kind := cell.get("cell_type")) in ("code", "raw") else "markdown",
            "source": _cell_source(cell),
            "metadata": _part(cell, "metadata"),
            "attachments": _part(cell, "attachments"),
        }
        for cell in _cells_of(_parse_json(_read_text(path, encoding)[0]))
    ]


def _read_text(path: Path, encoding: str | None) -> tuple[str, str]:
    """Return a file's text, and the note on its encoding."""
    try:
        if path.stat().st_size > BYTES_MAX:
            raise UnreadableError(f"it is larger than {BYTES_MAX // 1_000_000} MB")
        # A stray byte in a comment must not cost a student the grade.
        decoded = decode(path.read_bytes(), encoding, errors="replace")
    except OSError as failure:
        raise UnreadableError(f"it cannot be read: {failure.strerror}") from failure
    except EncodingError as failure:
        raise UnreadableError(str(failure)) from failure
    if not decoded.content.strip():
        raise UnreadableError("it is empty")
    return decoded.content.replace("\r\n", "\n"), decoded.note


def _part(holder: Any, name: str) -> dict[str, Any]:
    """Return a dictionary inside another, or an empty one if either is anything else."""
    found = holder.get(name) if isinstance(holder, dict) else None
    return found if isinstance(found, dict) else {}


def _submitted(cell: dict[str, Any]) -> SubmittedCell:
    own, is_code = _part(_part(cell, "metadata"), "redislab"), cell.get("cell_type") == "code"
    return SubmittedCell(
        _cell_source(cell), is_code, str(own.get("cell", "")), str(own.get("role", ""))
    )


def _parse_json(text: str) -> dict[str, Any]:
    try:
        notebook = json.loads(text, strict=False)
    except (ValueError, RecursionError) as failure:
        is_cut = not text.rstrip().endswith("}")
        reason = "it is truncated, perhaps by a failed upload" if is_cut else str(failure)
        raise UnreadableError(f"it is a damaged notebook: {reason}") from failure
    if not isinstance(notebook, dict):
        raise UnreadableError("it is not a notebook")
    return notebook


def _cells_of(notebook: dict[str, Any]) -> Iterator[dict[str, Any]]:
    cells = notebook.get("cells")
    if isinstance(cells, list):
        yield from (cell for cell in cells if isinstance(cell, dict))


def _cell_source(cell: dict[str, Any]) -> str:
    source = cell.get("source", "")
    text = text_of({"source": source}) if isinstance(source, str | list) else ""
    return text.replace("\r\n", "\n")


def _question(cell: dict[str, Any]) -> str:
    """Return the question that a cell's metadata say it answers, or ""."""
    try:
        return question_of(cell)
    except AttributeError, KeyError:
        return ""


def _prose(cell: dict[str, Any]) -> str:
    """Return the text of a Markdown or raw cell, to be searched for a misplaced answer.

    An answer cell that was accidentally turned into Markdown loses the heading marker before its
    code. A cell with the sheet's title or a question's heading gives "".
    """
    text = _cell_source(cell)
    if _question(cell):
        # In Jupyter, the keys 1 to 6 turn a cell into Markdown and its first line into a heading.
        return re.sub(r"^#{1,6} (?=\w+ *=|def |import |from )", "", text)
    return "" if re.search(r"^## \d+\. |^# (?:Exercise|Final) Sheet", text, re.MULTILINE) else text


def _sections(notebook: dict[str, Any]) -> Iterator[tuple[int, str]]:
    """Yield each cell's text after the number of the question that it is under, or 0."""
    number = 0
    for cell in _cells_of(notebook):
        text = _cell_source(cell)
        heading = re.search(r"^## (\d{1,2})\. ", text, re.MULTILINE)
        if heading and cell.get("cell_type") != "code":
            number = int(heading[1])
        yield number, text


def _metadata(notebook: Any) -> dict[str, Any]:
    """Return what the metadata say about the sheet and its student, if present."""
    section = _part(_part(notebook, "metadata"), "redislab")
    names = ("sheet", "edition", "student", "seed", "language", "fingerprints", "handout")
    return {name: section[name] for name in names if name in section}


def _header_from_code(cells: list[str]) -> dict[str, str]:
    """Extract what the code says about the sheet and its student; editors may drop metadata."""
    code = "\n".join(cells)
    found = {}
    for name, pattern in (
        ("sheet", r"""\bSheet\(\s*["']([^"']+)["']"""),
        ("edition", r"\bedition\s*=\s*(\d+)"),
        ("language", r"""\bSheet\([^()]*\blanguage\s*=\s*["']([\w-]+)["']"""),
        ("student", r"""^\s*student\s*=\s*["']([^"'\n]*)["']"""),
        ("seed", r"""^\s*seed\s*=\s*["']([^"'\n]*)["']"""),
        ("handout", r"""^\s*handout\s*=\s*["']([\da-f.]+)["']"""),
    ):
        match = re.search(pattern, code, re.MULTILINE)
        if match is not None:
            found[name] = match[1]
    return found
