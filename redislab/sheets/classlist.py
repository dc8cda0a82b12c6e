"""Reads `class.csv` as people save it, or says which row is wrong and why.

The file has a row for each student with a number or another name that is theirs alone, and perhaps
their name. Everything else about it differs: separators, encodings, headings in many languages, a
title above the headings, empty lines. All cells are text, so numbers keep their zeros.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from redislab.sheets.seeds import plain_id

# Headings of the column that tells students apart, as they are compared (see `_word`). The first
# groups are the better ones: a list can have a user name and an address, too.
_IDS = (
    [
        "studentid",
        "studentnumber",
        "studentno",
        "studentnr",
        "matriculationnumber",
        "matriculation",
        "matrikelnummer",
        "matrikelnr",
        "matrikel",
        "matrnr",
        "matrno",
        "martikelnummer",
        "numerodetudiant",
        "numeroetudiant",
        "netudiant",
        "numerodematricula",
        "matricula",
        "matricola",
        "numeromatricola",
        "studentnummer",
        "opiskelijanumero",
        "numeralbumu",
        "nralbumu",
        "indeks",
        "ogrencino",
        "ogrencinumarasi",
        "学号",
        "學號",
        "学籍番号",
        "学生番号",
        "학번",
        "学生编号",
        "номерстудента",
        "номерзачетки",
    ],
    [
        "id",
        "idnr",
        "idno",
        "sisid",
        "sisuserid",
        "idnumber",
        "idnummer",
        "number",
        "no",
        "nr",
        "nummer",
        "numero",
        "kennung",
        "编号",
        "編號",
        "工号",
    ],
    [
        "username",
        "user",
        "login",
        "loginid",
        "sisloginid",
        "benutzername",
        "nutzername",
        "anmeldename",
        "utilisateur",
        "identifiant",
        "usuario",
        "utente",
        "用户名",
        "帐号",
        "账号",
        "ユーザー名",
    ],
    [
        "email",
        "emailaddress",
        "mail",
        "emailadresse",
        "epost",
        "courriel",
        "correo",
        "邮箱",
        "电子邮件",
        "電子郵件",
        "メール",
    ],
)
_NAMES = [
    "name",
    "fullname",
    "student",
    "studentname",
    "displayname",
    "nameofstudent",
    "vollstandigername",
    "nomcomplet",
    "nombre",
    "nombrecompleto",
    "nomecompleto",
    "姓名",
    "名字",
    "氏名",
    "이름",
    "имя",
    "фио",
]
_LAST = [
    "lastname",
    "surname",
    "familyname",
    "nachname",
    "familienname",
    "nom",
    "apellido",
    "apellidos",
    "cognome",
    "姓",
]
_FIRST = ["firstname", "givenname", "forename", "vorname", "prenom", "nombres", "nomeproprio", "名"]
_KNOWN = frozenset([*_NAMES, *_LAST, *_FIRST, *(each for group in _IDS for each in group)])
_TITLE_ROWS_MAX = 15


class ClassListError(ValueError):
    """The class list cannot be used; the message names the row and the cause."""


@dataclass(frozen=True)
class Student:
    """Somebody in the class.

    Attributes:
        id: what tells them apart, as it stands in the list.
        name: their name; "" if the list has none.
        row: the line of the file, from 1.
        aliases: other identifiers in the row: the platform's user ID, a login, an email address.
    """

    id: str
    name: str = ""
    row: int = 0
    aliases: tuple[str, ...] = field(default=(), compare=False)

    def __str__(self) -> str:
        return self.id


@dataclass(frozen=True)
class Roster:
    """A class list: its students, and the platform that exported it ("" for a plain list)."""

    students: list[Student]
    platform: str = ""

    def describe(self) -> str:
        """Report how the list was read."""
        return f"Class list: {len(self.students)} students"


def read_roster(
    path: Path, *, id_column: str | None = None, name_column: str | None = None
) -> Roster:
    """Read a class list. Columns are chosen by heading or by number, from 1."""
    if id_column or name_column:
        raise ClassListError("columns cannot be chosen yet")
    return Roster(read_class(path))


def read_class(path: Path) -> list[Student]:
    """The students of a class list, in its order.

    Raises:
        ClassListError: The file is no such list, or two rows are one student.
    """
    try:
        data = path.read_bytes()
    except OSError as failure:
        raise ClassListError(f"{path}: {failure.strerror}") from failure
    if data.startswith((b"PK\x03\x04", b"\xd0\xcf\x11\xe0")):
        raise ClassListError(f"{path} is a workbook: save it as CSV in your spreadsheet program")
    if not data.strip():
        raise ClassListError(f"{path} is empty")
    try:
        return students_in(_decoded(data))
    except ClassListError as problem:
        raise ClassListError(f"{path}: {problem}") from None


def students_in(text: str) -> list[Student]:
    """The students in the text of a class list."""
    rows = _rows(text)
    if not rows:
        raise ClassListError("there is no student in it")
    at, head = _head(rows)
    column = _id_column(head)
    if column is None:
        column = _lone_column(rows, head)
    found: list[Student] = []
    for number, cells in rows[at:]:
        told = cells[column] if column < len(cells) else ""
        if not told:
            raise ClassListError(
                f"row {number} has no student number in column {column + 1}: {_shown(cells)}"
            )
        if re.fullmatch(r"\d[.,]\d+[eE]\+\d+", told):
            raise ClassListError(
                f"row {number}: {told} is what a spreadsheet makes of a long number; format the"
                " column as text, and save the list again"
            )
        found.append(Student(told, _name(cells, head, column), number))
    if not found:
        raise ClassListError("there are headings in it, and no student")
    _check_unique(found)
    return found


def separator_of(path: Path) -> str:
    """What stands between the cells of a class list: the spreadsheet that wrote it wants the same.

    Raises:
        OSError: The file cannot be read.
    """
    text = _decoded(path.read_bytes())
    declared = re.match(r'"?sep=(.)', text)
    return declared[1] if declared else _separator(text)


def _decoded(data: bytes) -> str:
    """The text, in the first encoding that makes sense of all of it."""
    if data.startswith((b"\xff\xfe", b"\xfe\xff")):
        return data.decode("utf-16", "replace")
    if data[1:2] == b"\0" or data[:1] == b"\0":
        return data.decode("utf-16-le" if data[1:2] == b"\0" else "utf-16-be", "replace")
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        pass
    texts = []
    for encoding in ("gb18030", "big5", "shift_jis", "euc_kr", "cp1251", "cp1252"):
        try:
            texts.append(data.decode(encoding))
        except UnicodeDecodeError:
            continue
    # The right one makes words of the headings; without any, Western Europe is the best guess.
    for text in texts:
        words = {_word(each) for each in re.split(r'[,;\t|\r\n"]', text[:2000])}
        if any(not word.isascii() for word in words & _KNOWN):
            return text
    return data.decode("cp1252", "replace")


def _rows(text: str) -> list[tuple[int, list[str]]]:
    """The rows that are not empty, each with its line in the file."""
    text = text.replace("\0", "")
    separator = None
    first, _, rest = text.partition("\n")
    declared = re.fullmatch(r'"?sep=(.)"?\s*', first)  # a line that Excel understands
    skipped = 0
    if declared is not None:
        separator, text, skipped = declared[1], rest, 1
    reader = csv.reader(
        io.StringIO(text, newline=""),
        delimiter=separator or _separator(text),
        skipinitialspace=True,
    )
    found = []
    before = 0
    try:
        for row in reader:
            cells = [_clean(cell) for cell in row]
            if any(cells):
                found.append((before + 1 + skipped, cells))
            before = reader.line_num
    except csv.Error as failure:
        raise ClassListError(f"row {before + 1 + skipped}: {failure}") from failure
    return found


def _clean(cell: str) -> str:
    """A cell without what programs put around it."""
    text = " ".join(cell.replace("\ufeff", "").split())
    guarded = re.fullmatch(r'="(.*)"', text)  # how some keep a spreadsheet from counting with it
    return guarded[1] if guarded else text.removeprefix("'")


def _separator(text: str) -> str:
    """What stands between the cells: what most lines have equally often."""
    lines = [line for line in text.splitlines() if line.strip()][:50]

    def agreement(mark: str) -> tuple[int, int]:
        counts = Counter(line.count(mark) for line in lines if mark in line)
        times, lines_with = counts.most_common(1)[0] if counts else (0, 0)
        return lines_with, times

    return max(",;\t|", key=agreement)


def _word(cell: str) -> str:
    """A heading as it is compared: without accents, spaces, marks and case."""
    text = unicodedata.normalize("NFKD", cell.casefold())
    return "".join(letter for letter in text if letter.isalnum())


def _head(rows: Sequence[tuple[int, list[str]]]) -> tuple[int, list[str]]:
    """Where the students begin, and the headings above them; none if there are no headings."""
    for at, (_, cells) in enumerate(rows[:_TITLE_ROWS_MAX]):
        words = [_word(cell) for cell in cells]
        if _KNOWN.intersection(words) and not any(re.search(r"\d", cell) for cell in cells):
            return at + 1, words
    return 0, []


def _id_column(head: list[str]) -> int | None:
    for group in _IDS:
        for at, word in enumerate(head):
            if word in group:
                return at
    return None


def _lone_column(rows: Sequence[tuple[int, list[str]]], head: list[str]) -> int:
    """The column of the numbers where no heading names it: the first that tells all rows apart."""
    if head and any(word in {*_NAMES, *_LAST} for word in head):
        return next(at for at, word in enumerate(head) if word in {*_NAMES, *_LAST})
    width = min(len(cells) for _, cells in rows)
    for at in range(width):
        cells = [row[at] for _, row in rows]
        if all(re.search(r"\d", cell) for cell in cells) and len(set(cells)) == len(cells):
            return at
    if width == 1:
        return 0
    raise ClassListError(
        "no column says who is who: give one the heading 'student id'; the first row is "
        f"{_shown(rows[0][1])}"
    )


def _name(cells: list[str], head: list[str], column: int) -> str:
    def under(words: list[str]) -> str:
        places = [at for at, word in enumerate(head) if word in words and at != column]
        return cells[places[0]] if places and places[0] < len(cells) else ""

    whole = " ".join(filter(None, (under(_FIRST), under(_LAST))))
    return under(_NAMES) or whole


def _check_unique(students: list[Student]) -> None:
    seen: dict[str, Student] = {}
    for each in students:
        other = seen.setdefault(plain_id(each.id), each)
        if other is not each:
            raise ClassListError(f"rows {other.row} and {each.row} are the same student, {each.id}")


def _shown(cells: list[str]) -> str:
    return " | ".join(cells)[:80]
