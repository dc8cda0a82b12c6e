"""Find the sheets in a folder of hand-ins, and match each one to a student."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from redislab.sheets.catalog import entry
from redislab.sheets.classlist import Student
from redislab.sheets.handedin import HandedIn, UnreadableError, files_in, read
from redislab.sheets.records import Pile, Task
from redislab.sheets.seeds import plain_id, seed_of

ID_IN_PATH_MIN = 4
"""How long a student's number must be to be looked for in the names of files."""


def sort_out(folder: Path, key: str, students: Sequence[Student] = ()) -> Pile:
    """Find out what was handed in, and by whom.

    Args:
        folder: where the files are, in folders of any depth.
        key: of the course.
        students: the class; without it, everybody who handed something in.
    """
    pile = Pile()
    latest: dict[tuple[str, str], Task] = {}
    for path in files_in(folder):
        name = path.relative_to(folder).as_posix()
        try:
            work = read(path)
            sheet = entry(work.sheet)
            sheet.questions(work.edition)
        except (UnreadableError, ValueError) as problem:
            pile.strays[name] = str(problem)
            continue
        student, notes = _whose(work, name, students)
        if student is None:
            pile.strays[name] = notes
            continue
        seed = seed_of(key, sheet.name, student.id)
        said = [notes] if notes else []
        if work.seed != seed and not notes:
            said.append("its numbers do not come from this key; it was graded by those that do")
        task = Task(work, student, seed, tuple(said))
        spot = (plain_id(student.id), sheet.name)
        other = latest.get(spot)
        if other is not None:
            older, task = sorted((other, task), key=lambda each: each.work.path.stat().st_mtime)
            ignored = older.work.path.relative_to(folder).as_posix()
            note = f"handed in more than once: {ignored} is older and was not graded"
            task = replace(task, notes=(*task.notes, note))
        latest[spot] = task
    pile.tasks = list(latest.values())
    return pile


def _whose(work: HandedIn, name: str, students: Sequence[Student]) -> tuple[Student | None, str]:
    """Who handed a notebook in, and what is odd about it; nobody, and why."""
    known = {plain_id(each.id): each for each in students}
    said = known.get(plain_id(work.student)) if work.student else None
    if not students:
        if not work.student:
            return None, "it does not say whose it is"
        return Student(work.student), ""
    words = {plain_id(word) for word in re.split(r"[^\w@.-]+|[_-]|\.(?=\w+$)", name) if word}
    named = [known[word] for word in sorted(words & known.keys()) if len(word) >= ID_IN_PATH_MIN]
    if len(named) == 1 and said is not None and named[0] is not said:
        note = f"this is the sheet of {said.id}; it was graded by the numbers of {named[0].id}"
        return named[0], note
    if said is not None:
        return said, ""
    if len(named) == 1:
        return named[0], ""
    whose = f"the class list has no student {work.student!r}" if work.student else "nobody's name"
    return None, f"{whose}, and the name of the file names none"
