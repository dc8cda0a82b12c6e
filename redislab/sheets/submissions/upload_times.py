"""Find out when a file was uploaded to Moodle, which only the grading worksheet says."""

import re

from redislab.sheets.roster.classlist import Roster
from redislab.sheets.roster.platforms import Format, participant_number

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
