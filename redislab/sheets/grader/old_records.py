"""Open the grades that version 2.0 recorded. Each stands in for its notebook until that is stored.

That version kept no hand-ins, but a hidden file of grades beside the table.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from redislab.sheets.grader.results import Version
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Flag, Grade, Mark, Note, SubmissionBatch
from redislab.sheets.submissions.repeats import Owners
from redislab.sheets.submissions.store import Shelf
from redislab.sheets.submissions.uploaders import Attempt, is_replaced

RECORD_FILE = ".redislab-grades.json"
_DOUBT = "Needs review by the instructor: "  # how that format marks a doubt


def find_records(folders: Iterable[Path], key_id: str) -> dict[str, list[Any]]:
    """Return a key's records in these folders, by sheet.

    Raises:
        ValueError: A record is damaged.
    """
    found: dict[str, list[Any]] = {}
    for path in sorted({folder.resolve() / RECORD_FILE for folder in folders}):
        try:
            sheets = json.loads(path.read_bytes())["keys"].get(key_id, {})
            for sheet, record in sheets.items():
                found.setdefault(sheet, []).append(record)
        except FileNotFoundError, NotADirectoryError, PermissionError:
            continue
        except ValueError, LookupError, TypeError, AttributeError:
            raise ValueError(
                f"{path}, which has the grades of version 2.0, is damaged: restore it from a"
                " backup, or delete it and grade all hand-ins again"
            ) from None
    return found


def adopt(shelf: Shelf, records: Iterable[Any]) -> None:
    """Copy records into the store, so that later runs have them wherever their results go."""
    for record in records:
        if record not in shelf.old_records:
            shelf.old_records.append(record)
            entries = record["entries"].values()
            shelf.has_overrides |= any(each["overrides"] for each in entries)
            shelf.note_written(_grade(x["grade"]) for x in entries if not x["grade"]["held"])


def add_old_grades(
    batch: SubmissionBatch, shelf: Shelf, students: Sequence[Student], overrides: Overrides | None
) -> list[Version]:
    """Return the grades whose notebooks aren't stored, and add their holds to the batch."""
    rows = [row for row in overrides.rows if row.sheet == batch.sheet] if overrides else []
    stored = ["/".join(file.parts) for file in shelf.files]
    by_id = {normalize_id(each.id): each for each in students}
    owners, versions = Owners(students), {}

    def is_stored(name: str) -> bool:
        return any(f"/{x}".endswith(f"/{name}") or f"/{name}".endswith(f"/{x}") for x in stored)

    for record in shelf.old_records:
        for each in record["unmatched"]:
            if not is_stored(each["name"]) and not any(x.names(each["name"]) for x in rows):
                batch.unmatched.append(each["name"])
                batch.flags.append(
                    Flag(None, "an unmatched file may be theirs", "if missing", quiet=True)
                )
        is_complete = all(map(is_stored, record["files"]))
        for key, entry in record["entries"].items():
            grade = _grade(entry["before_overrides"])
            student = by_id.get(key) if students else grade.student
            is_given_away = any(
                x.names(grade.file) and normalize_id(x.student) != key for x in rows
            )
            if student is None or is_given_away or (grade.file and is_stored(grade.file)):
                continue
            if not entry["files"]:
                holds = () if is_complete else grade.holds
                batch.flags += [Flag(student, x.text, "if missing", quiet=True) for x in holds]
            elif owners.successor(grade.student):
                text = f"version 2.0 graded {grade.file} for {full_name(grade.student)}"
                batch.flags.append(Flag(student, f"{text}, who had this ID", "even if decided"))
                batch.unmatched.append(grade.file)
            else:
                version = _version(batch, entry, replace(grade, student=student))
                versions[key, grade.file, grade.points] = version
    return list(versions.values())


def _version(batch: SubmissionBatch, entry: dict[str, Any], grade: Grade) -> Version:
    """Return a recorded grade as a version, and mark the stored ones that it replaces."""
    stated = entry["attempt"]
    attempt = Attempt(tuple(stated["series"]), stated["number"]) if stated else None
    for at, task in enumerate(batch.tasks):
        if is_replaced(task.attempt, [attempt]):
            batch.tasks[at] = replace(task, replaced=True)
    in_words = {each.name for each in batch.own.own if each.is_in_words} if batch.own else set()
    marks = tuple(
        replace(x, in_words=x.answer, is_pending=bool(x.answer)) if x.question in in_words else x
        for x in grade.marks
    )
    is_old = is_replaced(attempt, (task.attempt for task in batch.tasks))
    return Version(replace(grade, marks=marks), is_old, grade.file in entry["assigned"])


def _grade(stored: dict[str, Any]) -> Grade:
    """Return a recorded grade. Its holds are those of its open questions, or else of them all."""
    marks = tuple(Mark(**each) for each in stored["marks"])
    # The last note of a held grade only says that it is provisional.
    end = -1 if stored["held"] and marks else None
    texts, translations = stored["notes"][:end], stored["translated_notes"][:end]
    notes = (
        Note(text.removeprefix(_DOUBT), translated="".join(translations[at : at + 1]))
        for at, text in enumerate(texts)
    )
    reasons = [each.replace(_DOUBT, "") for each in stored["decisions"]]
    questions = stored["open_questions"] if len(stored["open_questions"]) < len(marks) else []
    return Grade(
        Student(stored["student"]["id"], stored["student"]["name"]),
        stored["sheet"],
        stored["possible"],
        marks,
        stored["file"],
        tuple(notes),
        remarks=tuple(Note(x) for x in stored["remarks"] if x not in stored["decisions"]),
        holds=tuple(Note(" ".join(reasons), x) for x in questions or [""] if reasons),
        override=stored["override"],
        edition=stored["edition"],
        language=stored["language"],
    )
