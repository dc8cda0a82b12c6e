"""Build fake exercise sheet submissions: tiny notebooks, LMS file names and zip files."""

import io
import json
import re
import zipfile

from redislab.sheets.catalog import find_sheet
from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.grader.results import finalize_grades, versions_of
from redislab.sheets.seeds import seed_of
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.archives import collect
from redislab.sheets.submissions.matching import match_files, with_known_sheet
from redislab.sheets.submissions.uploaders import Directory
from tests.sheets.students import COURSE_KEY


def notebook_json(student, *code, sheet="5", edition=None, key=COURSE_KEY):
    edition = edition or Sheet(sheet).edition
    about = {"sheet": sheet, "edition": edition, "student": student}
    about["seed"] = seed_of(key, sheet, student)
    cells = [{"cell_type": "code", "source": each} for each in code]
    return json.dumps({"cells": cells, "metadata": {"redislab": about}}).encode()


def moodle_path(name, number, file="x.ipynb"):
    return f"{name}_{number}_assignsubmission_file/{file}"


def zipped(files, day=None):
    """Return a zip file of `files`, in which a dict stands for another. `day` is in May."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            member = zipfile.ZipInfo(name, (2026, 5, day, 12, 0, 0)) if day else name
            archive.writestr(member, zipped(data) if isinstance(data, dict) else data)
    return out.getvalue()


def write_files(folder, files):
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(zipped(data) if isinstance(data, dict) else data)
    return folder


def judge(task):
    """Give a notebook with `worth N` N points without running it, and a doubt for `unclear`."""
    work, code = task.work, "".join(task.work.cells)
    found = re.search(r"worth (\d+)", code)
    worth = int(found[1]) if found else 0
    questions = find_sheet(work.sheet).questions(work.edition)
    marks = tuple(
        Mark(each.name, 0 if at else worth, each.points, words="Judged.")
        for at, each in enumerate(questions)
    )
    notes = [*map(Note, task.notes)]
    if "unclear" in code:
        notes.append(Note("Unclear.", marks[1].question, is_doubt=True))
    possible = sum(each.points for each in questions)
    return Grade(task.student, work.sheet, possible, marks, task.name, tuple(notes))


def judge_all(tasks, **_):
    """A grader for the command's `main`."""
    return map(judge, tasks)


def match_submissions(source, key, students, *, sheet=None, edition=None, **options):
    """Match the files of a folder or zip file, as hand-ins for the first sheet among them."""
    found = collect(source, Directory(students).names_student)
    files = [with_known_sheet(each, edition, None) for each in found]
    sheet = find_sheet(sheet or next((x.work.sheet for x in files if x.work), "5")).name
    return match_files(files, key, students, sheet=sheet, edition=edition, **options)


def match_and_grade(source, students, **options):
    """Return the batch and the grades by ID. `judge` gives the points, and nothing earns 0."""
    batch = match_submissions(source, COURSE_KEY, students, **options)
    graded = judge_all(batch.tasks)
    versions = versions_of(batch, graded)
    grades = finalize_grades(batch, versions, options.get("overrides"), missing_zero=True)
    return batch, {each.student.id: each for each in grades}


def gradebook(grades):
    """Return each student's points, or None if the grade is held for review."""
    return {student: None if each.held else each.points for student, each in grades.items()}
