"""Distinguish the students in a course roster from titles, totals, signatures and notes.

A row is skipped only if it has no plausible ID, because omitting a student is worse than generating
an exercise sheet that nobody needs. The caller reports every skipped row.
"""

import re
from collections import Counter
from collections.abc import Iterable
from statistics import median_low

from redislab.sheets.roster.headings import heading_set, normalize_heading
from redislab.sheets.roster.table import Row

_SUMMARY_LABELS = heading_set(
    "total, totals, subtotal, grand total, sum, average, class average, overall average, avg, mean,"
    "median, maximum, minimum, count, students, total students, number of students, date, signed,"
    "professor, tutor, teaching assistant, course coordinator, head of department, dean, registrar,"
    "instructor, teacher, lecturer, examiner, end of list, end of report, summe, gesamt, insgesamt,"
    "anzahl, durchschnitt, mittelwert, datum, ort datum, moyenne, promedio, totale, totaal, firma,"
    "итого, всего, подпись, 平均, 平均分, 日期, 备注, 人数, 합계"
)
_LABEL_PATTERN = re.compile(
    r"[:\uff1a]|_{3}|\.{4}|^[-=*]{3}|^# |signature|unterschrift|签字|签名|簽名|署名|合计|合計|总计"
    r"|^共 ?\d|^(page|seite) \d|^(printed|generated|exported|downloaded|total) "
    r"|^\w+ed (by|on)\b|^\d+ (students|participants|records|rows|studierende|teilnehmer)"
)
_VALUE_KIND_PATTERNS = {
    "date": r"\d{4}[-/.]\d\d?[-/.]\d\d?( .*)?|\d\d?[-/.]\d\d?[-/.](\d\d|\d{4})( .*)?",
    "decimal": r"\d{1,3}[.,]\d\d? ?%?",
    "number": r"\d[\d ]*",
    "email": r"[^\s@]+@[^\s@]+",
    "code": r"(?=.*\d{3})[!-~]+|[A-Za-z]{1,3} \d{5,}",
    "word": r"[!-~]+",
    "text": r".+",
}
ID_KINDS = ("number", "email", "code")
"""The kinds of value that look like an ID by themselves."""


def kind_of(cell: str) -> str:
    """Classify a value as a date, decimal, number, email, code, word or text; "" if blank."""
    return next(
        (kind for kind, form in _VALUE_KIND_PATTERNS.items() if re.fullmatch(form, cell[:200])), ""
    )


def is_label(cell: str) -> bool:
    """Whether a cell reads like "Total", "25 students" or "Signature: ____"."""
    if _LABEL_PATTERN.search(cell.casefold()):
        return True
    return normalize_heading(re.sub(r"\b\d+\b", "", cell)) in _SUMMARY_LABELS


def starts_with_label(row: Row) -> bool:
    """Whether the first filled cell of a row is a label."""
    return is_label(next(filter(None, row.cells)))


class ValuePattern:
    """The typical kind and length of the values in a column."""

    def __init__(self, cells: Iterable[str]) -> None:
        values = [(kind_of(cell), cell) for cell in cells if cell and not is_label(cell)]
        counts = Counter(kind for kind, _ in values)
        self.kind = max(counts, key=lambda kind: (counts[kind], kind in ID_KINDS), default="")
        self.length = median_low([len(cell) for kind, cell in values if kind == self.kind] or [0])

    def fits(self, cell: str) -> bool:
        """Return whether a value is plausible for the column."""
        kind = kind_of(cell)
        if not kind or not self.kind:
            return bool(kind)
        if _LABEL_PATTERN.search(cell.casefold()):
            return False
        if self.kind in ID_KINDS:
            return kind in ID_KINDS and len(cell) >= min(self.length - 2, 4)
        return kind not in {"text", "date"} or self.kind == kind


def non_student_reason(row: Row, student_id: str, name: str | None, pattern: ValuePattern) -> str:
    """Explain why a row is not a student. Return "" if it is one, even with a missing ID.

    Args:
        row: A row below the headings.
        student_id: The row's value in the ID column.
        name: The row's value in the name columns; None if the list has no names besides the IDs.
        pattern: The pattern of the ID column.
    """
    fits = pattern.fits(student_id)
    named = any(letter.isalpha() for letter in name or "")
    if fits and not pattern.kind:  # every row has a label, so a label means nothing here
        return ""
    if is_label(student_id):
        footer = not (fits and named) or is_label(name or "")
    elif starts_with_label(row) or is_label(name or ""):
        is_count = kind_of(student_id) in {"number", "decimal"} and pattern.kind not in ID_KINDS
        is_field = row.cell(0).endswith((":", "\uff1a"))
        footer = not fits or (not named and (is_count or is_field))
    else:
        footer = False
    if footer:
        return "a total, signature or note"
    if named or fits:
        return ""
    if not student_id:
        has_text = any(letter.isalpha() for cell in row.cells for letter in cell)
        could_be_name = name is None and has_text and any(row.cells[1:])
        return "" if could_be_name else "it has no ID and no name"
    kind = kind_of(student_id)
    is_count = kind == "decimal" or (kind == "number" and len(student_id) < pattern.length - 3)
    if is_count and name is not None:
        return "a total, signature or note"
    ids_are_names = name is None and pattern.kind not in ID_KINDS
    if kind in {"text", "date"} and not ids_are_names and sum(map(bool, row.cells)) <= 2:
        # A list of bare IDs can give a guest's name in place of a number.
        is_name = name is None and re.fullmatch(r"[^\W\d]+([ '-][^\W\d]+){0,2}", student_id)
        return "" if is_name else "text in place of an ID, and no name"
    return ""
