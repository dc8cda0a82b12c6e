"""Convert the store of version 2.1 and the records of version 2.0 into hand-ins, once.

The old files stay as they are. `hand-ins/converted.txt` lists them, so that nothing reads them
again. Version 2.0 kept no notebooks, so each of its grades becomes a hand-in that has only marks.
"""

import hashlib
import json
import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from redislab.sheets.course import privacy
from redislab.sheets.grader.cache import from_json
from redislab.sheets.grader.marks import Grade
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.archives import File, is_litter
from redislab.sheets.submissions.hand_ins import HandIns
from redislab.sheets.submissions.records import Task

OLD_STORE = "course-store"
_LIST_FILE = "converted.txt"
_RECORD_FILE = ".redislab-grades.json"
_HEADING = "These old files were converted for the key in brackets. They aren't read again."
_DOUBT = "Needs review by the instructor: "  # how version 2.0 marks a doubt

type _HandIn = tuple[File, Student | None]


def convert(hand_ins: HandIns, key_id: str, results: Path | None) -> list[Path]:
    """Convert a key's old files that aren't listed yet, and return them.

    Version 2.0 left its record beside the table, so it may be in the folder `results`.

    Raises:
        ValueError: One of them is damaged.
    """
    home, listing = hand_ins.root.parent, hand_ins.root / _LIST_FILE
    store = home / OLD_STORE / key_id
    lines = listing.read_text("utf-8").splitlines() if listing.exists() else [_HEADING]
    paths = [*store.glob("sheet-*.json"), *home.glob(f"*/{_RECORD_FILE}")]
    paths += [home / _RECORD_FILE, (results or home) / _RECORD_FILE]
    converted, adopted = [], []
    for path in filter(os.path.isfile, paths):
        line = f"{Path(os.path.relpath(path.resolve(), home.resolve())).as_posix()} [{key_id}]"
        if line in lines:
            continue
        try:
            stored = json.loads(path.read_bytes())
            if path.parent == store:
                sheets = {path.stem.removeprefix("sheet-"): list(_of_store(stored))}
                adopted += stored["old_records"]
            else:
                sheets = {}
                for sheet, record in stored["keys"].get(key_id, {}).items():
                    if record not in adopted:
                        sheets[sheet] = list(_of_record(record, []))
        except ValueError, LookupError, TypeError, AttributeError:
            raise ValueError(
                f"{path}, from an earlier version, is damaged: restore it from a backup, or delete"
                " it and grade its hand-ins again"
            ) from None
        for sheet, files in sheets.items():
            hand_ins.add(sheet, hand_ins.read(sheet), files, store / "notebooks")
        lines.append(line)
        converted.append(path)
        privacy.replace_file(listing, "\n".join([*lines, ""]).encode())
    return converted


def grade_of(old_grade: dict[str, Any], task: Task) -> Grade:
    """Return the grade of a converted record. The table of words may give its texts points."""
    grade = from_json(old_grade, task)
    marks = list(grade.marks)
    for at, mark in enumerate(marks):
        if task.own and mark.question in task.own.in_words:
            marks[at] = replace(mark, in_words=mark.answer, is_pending=bool(mark.answer))
    return replace(grade, marks=tuple(marks))


def _of_store(stored: dict[str, Any]) -> Iterator[_HandIn]:
    for entry in stored["files"]:
        fields = {x: entry[x] for x in ("digest", "lost", "source", "encoding", "arrival")}
        fields["reason"] = entry["reason"] or "its content was missing from the old store"
        file = File(tuple(entry["path"]), shared=tuple(entry["shared"]), **fields)
        if not is_litter(file.parts[-1]):
            yield file, entry["owner"] and Student(*entry["owner"])
    names = [entry["path"][-1] for entry in stored["files"]]
    for record in stored["old_records"]:
        yield from _of_record(record, names, stored["superseded"])


def _of_record(record: Any, known: list[str], superseded: Iterable[str] = ()) -> Iterator[_HandIn]:
    """Yield what a record has, except the files and grades that version 2.1 has replaced."""
    for each in record["unmatched"]:
        parts = tuple(each["name"].split("/"))
        if parts[-1] not in known:
            yield File(parts, reason="version 2.0 could not match it, and kept no copy"), None
    for key, entry in record["entries"].items():
        grade = entry["before_overrides"]
        student = Student(grade["student"]["id"], grade["student"]["name"])
        answers = {mark["question"]: " ".join(mark["answer"].split()) for mark in grade["marks"]}
        digest = hashlib.sha256(ascii([key, grade["file"], answers]).encode()).hexdigest()
        # The reported grade alone has the hold for a rival version from another run.
        rivals = [each for each in entry["grade"]["decisions"] if each not in grade["decisions"]]
        if f"{digest} rival" in superseded:
            rivals = []
        is_complete = all(name.rpartition("/")[2] in known for name in record["files"])
        if entry["files"] and digest not in superseded:
            old_grade = _old_grade(grade, rivals)
            yield File(tuple(grade["file"].split("/")), digest=digest, old_grade=old_grade), student
        elif not entry["files"] and grade["held"] and not is_complete:
            reason = f"version 2.0 held it: {' '.join(grade['decisions'])}"
            yield File(("held by version 2.0",), reason=reason), student


def _old_grade(grade: dict[str, Any], rivals: list[str]) -> dict[str, Any]:
    """Return a recorded grade as `cache.from_json` reads it."""
    notes = []
    for at, text in enumerate(grade["notes"]):
        translated = "".join(grade["translated_notes"][at : at + 1])
        notes.append({"text": text.removeprefix(_DOUBT), "translated": translated})
    if grade["held"] and grade["marks"]:
        del notes[-1:]  # it only says that the grade is provisional
    holds = [{"text": f"in version 2.0, {each}"} for each in rivals]
    if reasons := " ".join(grade["decisions"]).replace(_DOUBT, ""):
        questions = grade["open_questions"]
        if len(questions) in {0, len(grade["marks"])}:
            questions = [""]
        holds += [{"text": reasons, "question": each} for each in questions]
    remarks = [{"text": each} for each in grade["remarks"] if each not in grade["decisions"]]
    kept = {name: grade[name] for name in ("possible", "marks", "edition", "language")}
    return kept | {
        "student": grade["student"]["id"],
        "notes": notes,
        "remarks": remarks,
        "holds": holds,
    }
