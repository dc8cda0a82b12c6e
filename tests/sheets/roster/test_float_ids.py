"""IDs that pandas wrote as floats are whole numbers, and sheets made for `4711.0` still grade."""

import json

import pytest

from redislab.sheets.seeds import normalize_id, seed_of
from tests.sheets.roster.class_lists import students_in
from tests.sheets.sample_submissions import gradebook, match_and_grade, notebook_json, write_files
from tests.sheets.students import COURSE_KEY

FROM_PANDAS = "ID,Name,Email\n4711.0,Ida Lund,i@example.edu\n47110.0,Max Roy,m@example.edu\n"
CLASS_LISTS = {"pandas": FROM_PANDAS, "whole": FROM_PANDAS.replace(".0", "")}


def test_only_the_suffix_of_a_whole_number_is_dropped():
    students = students_in("ID\n4711.0\n4712.1\n4713.10\nA4714.0\n47150\n")
    assert [each.id for each in students] == ["4711", "4712.1", "4713.10", "A4714.0", "47150"]
    assert normalize_id(" 04711.0") == normalize_id("4711")


def test_the_seed_of_a_float_id_is_the_released_one():
    assert seed_of("a", "1", "4711.0") == "aa2489fea6d9dfdfc3771881dd3fb3ec"


@pytest.mark.parametrize("made_for", ["4711", "4711.0"])
@pytest.mark.parametrize("class_list", CLASS_LISTS)
@pytest.mark.parametrize("removed", [None, "seed", "student"])
def test_a_sheet_is_graded_by_the_numbers_that_it_was_made_with(
    tmp_path, made_for, class_list, removed
):
    notebook = json.loads(notebook_json(made_for, "worth 1"))
    notebook["metadata"]["redislab"].pop(removed, None)
    write_files(tmp_path, {f"sheet-5-{made_for}.ipynb": json.dumps(notebook).encode()})
    batch, grades = match_and_grade(tmp_path, students_in(CLASS_LISTS[class_list]))
    assert [task.seed for task in batch.tasks] == [seed_of(COURSE_KEY, "5", made_for)]
    assert (batch.error, gradebook(grades)) == ("", {"4711": 1, "47110": 0})


def test_both_spellings_are_one_student_without_a_class_list(tmp_path):
    ids = ("4711", "4711.0")
    write_files(tmp_path, {f"sheet-5-{each}.ipynb": notebook_json(each, "worth 1") for each in ids})
    batch, grades = match_and_grade(tmp_path, ())
    assert {task.seed for task in batch.tasks} == {seed_of(COURSE_KEY, "5", each) for each in ids}
    assert list(gradebook(grades).values()) == [1]
