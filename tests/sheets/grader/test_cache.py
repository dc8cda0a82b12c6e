"""The cache of marks knows everything that they depend on, and keeps no timeout."""

from dataclasses import replace

import pytest

from redislab.sheets.grader.cache import MarksCache
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.roster.classlist import Student
from redislab.sheets.runner.sandbox import Limits
from tests.sheets.sample_submissions import judge, match_submissions, notebook_json, write_files
from tests.sheets.students import COURSE_KEY


def task_of(folder, code, sheet="5"):
    write_files(folder / "in", {"x.ipynb": notebook_json("41", code, sheet=sheet)})
    return match_submissions(folder / "in", COURSE_KEY, [Student("41")]).tasks[0]


def test_marks_depend_on_the_notebook_the_numbers_the_limits_and_the_grader(tmp_path):
    write_files(tmp_path, {"old/grader.py": b"1", "new/grader.py": b"2", "copy/grader.py": b"1"})

    def cache(sources="old", **limits):
        return MarksCache(tmp_path / "cache", Limits(**limits), tmp_path / sources)

    task = task_of(tmp_path, "# worth 2, unclear")
    cache().put(task, judge(task))
    assert cache("copy").get(task) == judge(task)
    assert cache("new").get(task) is None
    assert cache(cpu_seconds=1).get(task) is None
    assert cache().get(replace(task, seed="other")) is None
    assert cache().get(task_of(tmp_path, "# worth 1")) is None


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("sheet", "code", "is_kept"),
    [
        ("5", "remapped = 1 / 0", True),
        ("5", "while True: pass", False),
        ("final", "def payments(*_):\n    while True: pow(3, 99999)", False),
    ],
)
def test_a_result_that_timed_out_is_not_kept(tmp_path, sheet, code, is_kept):
    task, limits = task_of(tmp_path, code, sheet), Limits(cell_seconds=0.3)
    cache = MarksCache(tmp_path / "cache", limits)
    cache.put(task, grade_task(task, limits))
    assert (cache.get(task) is not None) == is_kept
