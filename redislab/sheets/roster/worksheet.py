"""Recognize Moodle's grading worksheet and its columns by their shape and order, in any language.

Moodle's mod/assign/gradingtable.php writes these columns. Those in brackets depend on settings:

    identifier, [name, identity fields], status, [three dates], [group], [markers],
    grade, [maximum or scale], [workflow state], can be changed,
    [last modified (submission), [online text]], last modified (grade), [feedback], [outcomes]
"""

import re
from collections.abc import Sequence
from typing import Literal

from redislab.sheets.roster.headings import heading_set, is_known, normalize_heading
from redislab.sheets.roster.platforms import participant_number
from redislab.sheets.roster.table import Row

type ColumnName = Literal["status", "grade", "maximum", "can_be_changed", "submitted", "graded"]

_COLUMNS_MAX = 100
# A sheet's numbers come from the student's ID, so these two sets must never change: they decide
# whether a worksheet without an ID heading takes its IDs from the participants or from the names.
_PARTICIPANT_WORDS = heading_set(
    "participant, participante, partecipante, teilnehmer/in, teilnehmer, deelnemer, deltagare,"
    "deltaker, uczestnik, osallistuja, partaidea, участник, 参加者, 参与者, 참여자"
)
_ENGLISH_HEADINGS = heading_set("maximum grade, last modified (grade)")
_IN_PARENTHESES = re.compile(r"\D+[)\uff09](</p>)?")
_TIME_OR_DASH = re.compile(r"^-$|\d{4}.*[^\d.]\d\d?[:.]\d\d")
# While everyone has submitted, the status has the same shape as a department or a group.
_STATUS_HEADINGS = heading_set(
    "status, statut, stato, estat, estado, egoera, būsena, durum, статус, κατάσταση, الحالة, حالت,"
    "状态, 狀態, 状態, ステータス, 상태"
)


def has_shape(headings: Sequence[str], rows: Sequence[Row]) -> bool:
    """Whether a table has "Participant 501" and then a worksheet's columns, in any language."""
    match = rows and re.fullmatch(r"(\D{3,})[1-9]\d*", rows[0].cell(0))
    if not match or match[1].islower() or match[1].isupper():  # a login, or a student number
        return False
    found = find_columns(headings, rows)
    starts = [headings[found[name]][:2] for name in ("submitted", "graded") if name in found]
    has_both_times = len(starts) == 2 and starts[0] == starts[1]
    return {"status", "can_be_changed"} <= {*found} and ("maximum" in found or has_both_times)


def has_known_words(headings: Sequence[str], rows: Sequence[Row]) -> bool:
    """Whether a table's words mark it as a worksheet, even if columns were deleted."""
    identifier = rows[0].cell(0)
    number = participant_number(identifier)
    return bool(headings and number) and (
        normalize_heading(identifier.removesuffix(number)) in _PARTICIPANT_WORDS
        or not _ENGLISH_HEADINGS.isdisjoint(map(normalize_heading, headings))
    )


def find_columns(headings: Sequence[str], rows: Sequence[Row]) -> dict[ColumnName, int]:
    """Find a worksheet's columns, from right to left. Those that it lacks are left out."""
    headings = headings[:_COLUMNS_MAX]
    rows = [row for row in rows if participant_number(row.cell(0))]
    cells = [[row.cell(at) for row in rows] for at in range(len(headings))]
    times = [
        at
        for at, heading in enumerate(headings)
        if _IN_PARENTHESES.fullmatch(heading)
        and 2 * sum(bool(_TIME_OR_DASH.search(each[:99])) for each in cells[at]) > len(rows)
    ]
    found: dict[ColumnName, int] = {}
    if times:
        found["graded"] = times[-1]
    if len(times) > 1 and times[-1] - times[-2] <= 3:  # the cut-off date is farther left
        found["submitted"] = times[-2]
    end = min(found.values(), default=len(headings))
    if times and _are_words(cells[end - 1]) and len(set(cells[end - 1])) <= 2:
        end = found["can_be_changed"] = end - 1
    for at in (end - 1, end - 2):  # the workflow state may be in between
        between = cells[at + 1 : end]
        if at >= 2 and _are_points(cells[at - 1], cells[at]) and all(map(_are_words, between)):
            found["grade"], found["maximum"] = at - 1, at
            break
    submitted = cells[found["submitted"]] if "submitted" in found else []
    others = [at for at in range(1, found.get("grade", end)) if not is_known(headings[at])]
    named = [at for at in others if normalize_heading(headings[at]) in _STATUS_HEADINGS]
    if fitting := named or [at for at in others if _can_be_status(cells[at], submitted)]:
        found["status"] = max(fitting, key=lambda at: (sum(" - " in x for x in cells[at]), at))
    return found


def _are_points(grades: Sequence[str], maximums: Sequence[str]) -> bool:
    """Whether these are grades and their common maximum, with any decimal separator."""
    is_maximum = len(set(maximums)) == 1 and re.fullmatch(r"\d+(\S\d+)?", maximums[0])
    return bool(is_maximum) and not (len(grades) > 1 and _are_words(grades))


def _are_words(cells: Sequence[str]) -> bool:
    return all(re.fullmatch(r"[^\W\d][^\d@]*", each) for each in cells)


def _can_be_status(cells: Sequence[str], submitted: Sequence[str]) -> bool:
    """Whether these can be Moodle's four states, each of which has a time of upload or none."""
    states = [each.partition(" - ")[0] for each in cells]  # without " - 2 hours late - Graded"
    pairs = {(state, time == "-") for state, time in zip(states, submitted, strict=False)}
    return _are_words(states) and len(pairs) <= len(set(states)) <= 4
