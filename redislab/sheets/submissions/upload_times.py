"""Find out when a file was uploaded to Moodle, which only the grading worksheet says."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import replace

from redislab.sheets.roster.classlist import Roster, Student
from redislab.sheets.roster.platforms import Format, participant_number
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.uploaders import uploader_in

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


def upload_times(roster: Roster | None) -> dict[str, str]:
    """Return the time of each participant's last upload, by the number in Moodle's file names."""
    if roster is None or roster.layout.format is not Format.MOODLE_WORKSHEET:
        return {}
    # In any language, "Last modified (submission)" is the first of two headings of its kind.
    headings = roster.layout.headings
    columns = [at for at, each in enumerate(headings) if each.endswith((")", "\uff09"))]
    if len(columns) < 2 and "Last modified (submission)" not in headings:
        return {}
    return {participant_number(x.cell(0)): _time(x.cell(columns[0])) for x in roster.layout.rows}


def with_time(file: File, times: dict[str, str]) -> File:
    """Return a file that was just given, with its uploader's time from `upload_times`."""
    uploaded = times.get(_participant(file), "")
    return replace(file, uploaded=uploaded, packed=file.packed if uploaded else "")


def corrected_times(files: Collection[File]) -> Iterator[str]:
    """Yield each file's time. It isn't later than one that came with a newer zip file."""
    uploads = defaultdict(list)
    for file in filter(lambda each: each.packed, files):
        uploads[_participant(file)].append(file)
    for file in files:
        others = uploads[_participant(file)] if file.packed else []
        yield min([file.uploaded, *(x.uploaded for x in others if x.packed > file.packed)])


def not_downloaded(roster: Roster, files: Collection[File]) -> list[Student]:
    """Return the students whose last upload, by the worksheet, is later than all these files."""
    times, seen = upload_times(roster), dict[str, str]()
    pairs = zip(corrected_times(files), map(_participant, files), strict=True)
    for uploaded, number in sorted(pairs):
        seen[number] = uploaded or times.get(number, "")  # a file without a time may be the last
    if seen.keys().isdisjoint(times):  # the worksheet is another assignment's
        return []
    numbers = {row.line: participant_number(row.cell(0)) for row in roster.layout.rows}
    return [x for x in roster.students if times[numbers[x.row]] > seen.get(numbers[x.row], "")]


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
