"""Open the grades that version 2.0 recorded. Each stands in for its notebook until that is stored.

That version kept no hand-ins, but a hidden file of grades beside the table.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.grader.results import Version
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch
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


@dataclass(frozen=True)
class OldGrade:
    """A recorded grade whose notebook may not be stored yet.

    Attributes:
        version: The grade.
        id: What stands for it in `Shelf.superseded`.
        has_files: Whether files with the names of its notebooks are stored.
    """

    version: Version
    id: str
    has_files: bool


def add_old_grades(
    batch: SubmissionBatch, shelf: Shelf, students: Sequence[Student], overrides: Overrides | None
) -> list[OldGrade]:
    """Return the recorded grades that still count, and add the records' holds to the batch."""
    rows = overrides.rows if overrides else []
    rows = [row for row in rows if row.sheet == batch.sheet and not row.version]
    stored = {file.parts[-1] for file in shelf.files}
    by_id = {normalize_id(each.id): each for each in students}
    handed_in = Counter(normalize_id(task.student.id) for task in batch.tasks)
    owners, found = Owners(students), {}

    def is_stored(name: str) -> bool:
        return name.rpartition("/")[2] in stored

    for record in shelf.old_records:
        for name in (each["name"] for each in record["unmatched"]):
            if not is_stored(name) and not any(row.names(name) for row in rows):
                batch.unmatched.append(name)
                batch.flags.append(Flag(None, f"{name} may be theirs", "if missing", quiet=True))
        is_complete = all(map(is_stored, record["files"]))
        for key, entry in record["entries"].items():
            grade = _grade(entry["before_overrides"])
            student = by_id.get(key) if students else grade.student
            others = (row for row in rows if normalize_id(row.student) != key)
            if student is None or any(row.names(grade.file) for row in others):
                continue
            id_ = hashlib.sha256(ascii([key, grade.file, _answers(grade)]).encode()).hexdigest()
            # The reported grade alone has the hold for a rival version from another run.
            known = entry["before_overrides"]["decisions"]
            rivals = [each for each in entry["grade"]["decisions"] if each not in known]
            if handed_in[key] > len(entry["files"]):
                shelf.superseded.add(f"{id_} rival")
            if entry["files"] and f"{id_} rival" not in shelf.superseded:
                batch.flags += [Flag(student, f"in version 2.0, {x}", "always") for x in rivals]
            if id_ in shelf.superseded:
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
                found[id_] = OldGrade(version, id_, all(map(is_stored, entry["files"])))
    return list(found.values())


def still_standing(old: Iterable[OldGrade], new: Sequence[Version], shelf: Shelf) -> list[Version]:
    """Return the recorded grades whose notebooks aren't among the new ones, and note the others.

    A record has no checksum, and a resubmission may have the same name. So the answers decide.
    """
    standing = []
    for each in old:
        grade = each.version.grade
        own = (_answers(x.grade) for x in new if x.grade.student == grade.student)
        if each.has_files and any(x.items() <= _answers(grade).items() for x in own):
            shelf.superseded.add(each.id)
        else:
            standing.append(each.version)
    return standing


def _answers(grade: Grade) -> dict[str, str]:
    return {mark.question: " ".join(mark.answer.split()) for mark in grade.marks}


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
    named = replace(grade, marks=marks, file=f"{grade.file} (as version 2.0 saw it)")
    return Version(named, is_old, grade.file in entry["assigned"])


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
