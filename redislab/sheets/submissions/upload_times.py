"""Compare the files from Moodle with what its grading worksheet says was handed in.

A status is a list such as "Submitted for grading - 2 days 3 hours late - Graded". In every language
only a draft's first item has parentheses, and only lateness has numbers without a year.

A worksheet doesn't say when it was downloaded, so a course keeps the rows of each, and they count
with any class list. A row holds a grade until something is known to be newer.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path

from redislab.sheets.roster.classlist import Roster, Student
from redislab.sheets.roster.platforms import participant_number
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.records import Flag, SubmissionBatch
from redislab.sheets.submissions.uploaders import uploader_in

type Row = list[str]
"""A stored row: the participant's number, the student's ID, and the other fields of `Entry`."""

_MONTHS = (
    "january januar janvier enero gennaio janeiro januari января",
    "february februar février febrero febbraio fevereiro februari февраля",
    "march märz mars marzo março maart марта",
    "april avril abril aprile апреля",
    "may mai mayo maggio maio mei мая",
    "june juni juin junio giugno junho июня",
    "july juli juillet julio luglio julho июля",
    "august août agosto augustus августа",
    "september septembre septiembre settembre setembro сентября",
    "october oktober octobre octubre ottobre outubro октября",
    "november novembre noviembre novembro ноября",
    "december dezember décembre diciembre dicembre dezembro декабря",
)


@dataclass(frozen=True)
class Entry:
    """A student's row of the worksheet.

    Attributes:
        student: The student.
        status: The submission's status, or "" if the worksheet has no such column.
        changed: When the submission was last changed, as Moodle wrote it.
        as_of: The latest time in the worksheet, or in the downloads that it was graded with.
    """

    student: Student
    status: str
    changed: str
    as_of: str = ""

    @property
    def time(self) -> str:
        """The time of that change, or "" if there is none, or it is unclear."""
        return _time(self.changed)

    @property
    def has_submission(self) -> bool:
        """Whether Moodle has anything of the student's, which it hasn't after a removal."""
        return any(map(str.isdigit, self.changed))

    @property
    def is_draft(self) -> bool:
        """Whether the student hasn't submitted what they uploaded."""
        return bool(re.search(r"[(\uff08]", self.status.split(" - ")[0]))

    @property
    def lateness(self) -> str:
        """Moodle's words for how late the last change was, or ""."""
        second = [*self.status.split(" - "), ""][1].strip()
        is_duration = re.search(r"\d", second) and not re.search(r"\d{4}|\d:\d", second)
        return second if is_duration and self.has_submission else ""


def worksheet_entries(roster: Roster | None) -> dict[str, Entry]:
    """Return each participant's row, by the number in Moodle's file names."""
    if roster is None or (changed := roster.layout.worksheet_column("submitted")) is None:
        return {}
    status, rows = roster.layout.worksheet_column("status"), {x.line: x for x in roster.layout.rows}
    found = {}
    for student in roster.students:
        row = rows[student.row]
        entry = Entry(student, "" if status is None else row.cell(status), row.cell(changed))
        found[participant_number(row.cell(0))] = entry
    return found


def with_time(file: File, entries: dict[str, Entry], source: Path) -> File:
    """Return a file that was just read from `source`, with what is known of its time."""
    if file.packed:  # any zip file but a platform's has the times of somebody's own computer
        return file if uploader_in(file.parts) else replace(file, packed="")
    entry, path = entries.get(_participant(file)), source.joinpath(*file.parts[:2])
    if entry is None or not entry.time:
        return file
    # An unpacked download can't have an upload from after its files were written.
    written = next(x for x in (path, *path.parents) if x.exists()).stat().st_mtime
    written_at = datetime.fromtimestamp(written).astimezone()
    return replace(file, uploaded=min(entry.time, f"{written_at:%Y-%m-%d %H:%M}"))


def worksheet_rows(roster: Roster | None, downloaded: Collection[File]) -> list[Row]:
    """Return the class list's rows, if it is the worksheet of the assignment with these files."""
    entries = worksheet_entries(roster)
    if not _overlap(entries, downloaded):
        return []
    times = [_covered_until(each) for each in downloaded if _participant(each) in entries]
    as_of = max(*times, *(each.time for each in entries.values()))
    return [[number, x.student.id, x.status, x.changed, as_of] for number, x in entries.items()]


def rows_to_keep(
    roster: Roster | None, downloaded: Mapping[str, Collection[File]]
) -> dict[str, list[Row]]:
    """Return those rows by sheet, except for a sheet that a few handed in there by mistake."""
    entries = worksheet_entries(roster)
    if not any(each.has_submission for each in entries.values()):  # it is from the handout
        return {}
    counts = {sheet: _overlap(entries, files) for sheet, files in downloaded.items()}
    sheets = [sheet for sheet in counts if 0 < counts[sheet] == max(counts.values())]
    return {sheet: worksheet_rows(roster, downloaded[sheet]) for sheet in sheets}


def _overlap(entries: Mapping[str, Entry], files: Collection[File]) -> int:
    return len(entries.keys() & map(_participant, files))


def check_worksheets(
    batch: SubmissionBatch, rows: Collection[Row], files: Collection[File], gone: Collection[File]
) -> None:
    """Hold each grade that may not be for what Moodle has now, and note who was late.

    Args:
        batch: The matched files, which get the findings.
        rows: The rows of all worksheets that the sheet has been graded with.
        files: Those files, each once for every way in which it came.
        gone: Files that were downloaded too, even if the instructor has dropped them since.
    """
    current = {x.name: x.student for x in batch.tasks if not x.replaced}
    downloaded, counted = defaultdict[str, list[File]](list), defaultdict[str, list[File]](list)
    for file in (*files, *gone):
        downloaded[_participant(file)].append(file)
    for file in files:
        if file.name in current:
            counted[_participant(file)].append(file)
    by_id, seen = {normalize_id(x.id): x for x in batch.students}, defaultdict(list)
    for number, student_id, *cells in rows:
        # Another kind of class list may have other IDs.
        by_file = next((current[each.name] for each in counted[number]), None)
        if student := by_id.get(normalize_id(student_id), by_file):
            seen[number].append(Entry(student, *cells))
    unchecked = []
    for number, entries in seen.items():
        if not (possible := _may_be_current(entries, downloaded[number])):
            continue
        entry, student = possible[0], possible[0].student
        holds = (_hold(each, downloaded[number], counted[number]) for each in possible)
        if text := next(filter(None, holds), ""):
            batch.flags.append(Flag(student, text, "always"))
        if _is_later(entry, downloaded[number]):  # an override would hide the flag
            batch.outdated.add(student)
            who = f"{student.id} {student.name}".strip()
            batch.warnings.append(f"Moodle has a later upload of {who}: download the files again.")
        elif counted[number] and entry.has_submission:
            is_last = _has_last(counted[number], downloaded[number])
            if entry.lateness and is_last and not _came_on_time(counted[number], entries):
                batch.late[student] = entry.lateness
            zips = [_covered_until(each) for each in downloaded[number] if each.packed]
            if not entry.time or entry.time > max(zips, default=""):
                unchecked.append(entry)
    if unchecked:
        batch.warnings.append(_unchecked_warning(unchecked))


def _may_be_current(entries: Collection[Entry], downloaded: Collection[File]) -> list[Entry]:
    """Return a student's rows that nothing is known to be newer than, the last upload first."""
    last = max(each.time for each in entries)
    uploads = [each for each in entries if each.has_submission and each.time in {"", last}]
    # Of two rows for one upload, the one that isn't late has an extension.
    uploads.sort(key=lambda each: (each.time, each.as_of, not each.lateness), reverse=True)
    existed = max([last, *map(_covered_until, downloaded)])
    removals = [each for each in entries if not each.has_submission and each.as_of >= existed]
    removed = max((each.as_of for each in removals), default="")
    return [*(each for each in uploads if each.as_of >= removed), *removals]


def _came_on_time(counted: Collection[File], entries: Collection[Entry]) -> bool:
    """Return whether each file was in a download already when the submission was on time."""
    first_late = min(each.time for each in entries if each.lateness)
    on_time = [x for x in entries if x.time and not x.lateness and not x.is_draft]
    early = set()
    for file in counted:
        time = _covered_until(file)
        if time < first_late and any(each.time <= time <= each.as_of for each in on_time):
            early.add(file.name)
    return early == {file.name for file in counted}


def _covered_until(file: File) -> str:
    """Return the time of the last upload that a file's download can have, or "" if unknown."""
    return "{}-{}-{} {}:{}".format(*file.packed.split("-")) if file.packed else file.uploaded


def _is_later(entry: Entry, downloaded: Collection[File]) -> bool:
    """Return whether Moodle has something that none of a student's downloads can have."""
    if not downloaded:
        return entry.has_submission
    return "" < max(map(_covered_until, downloaded)) < entry.time


def _has_last(counted: Collection[File], downloaded: Collection[File]) -> bool:
    """Return whether a file that counts may be from the last download, which the status is of."""
    return any(_covered_until(x) in {"", max(map(_covered_until, downloaded))} for x in counted)


def _hold(entry: Entry, downloaded: Collection[File], counted: Collection[File]) -> str:
    """Return why a student's grade isn't for what they last handed in, or ""."""
    status = f' ("{entry.status}")' if entry.status else ""
    if _is_later(entry, downloaded):
        return (
            f"Moodle has a later upload or change, of {entry.changed}{status}. Download the files"
            " again, and if that brings none of theirs, enter their points"
        )
    if counted and not entry.has_submission:
        return (
            f"Moodle has no submission{status}: it was removed, or the worksheet is older than the"
            " files. Grade a new zip file with a new worksheet, drop their files, or enter their"
            " points"
        )
    if entry.is_draft and _has_last(counted, downloaded):
        return f"Moodle has only a draft{status}. Enter their points if it counts, or else drop it"
    return ""


def _unchecked_warning(entries: Collection[Entry]) -> str:
    ids = ", ".join(each.student.id for each in entries)
    advice = "pass Moodle's zip file itself, which says when it was made"
    if unclear := [each.changed for each in entries if not each.time]:
        advice = f'download the worksheet in English, because "{unclear[0]}" can\'t be read'
    return f"It is unknown whether Moodle has newer files of {ids}. To check that, {advice}."


def _participant(file: File) -> str:
    uploader = uploader_in((*file.parts, file.source))
    return uploader.account if uploader and uploader.platform == "Moodle" else ""


def _time(cell: str) -> str:
    """Return "2026-03-02 21:30" for "Monday, 2 March 2026, 9:30 PM", or "" if it is unclear."""
    found = re.fullmatch(r"(.*?)(\d\d?):(\d\d)(?::\d\d)?(\D*)", cell.casefold())
    if found is None:
        return ""
    date, hour, words = found[1], int(found[2]), set(re.findall(r"[^\W\d]+", cell.casefold()))
    if words & {"am", "上午", "午前", "오전"}:
        hour %= 12
    elif words & {"pm", "下午", "午後", "오후"}:
        hour = hour % 12 + 12
    numbers = [int(each) for each in re.findall(r"\d+", date)]
    for month, names in enumerate(_MONTHS, 1):
        if len(numbers) == 2 and words & set(names.split()):
            numbers = [max(numbers), month, min(numbers)]
    if len(numbers) != 3 or numbers[0] < 2000:  # 3/2/2026 may be in March or in February
        return ""
    return f"{numbers[0]}-{numbers[1]:02}-{numbers[2]:02} {hour:02}:{found[3]}"
