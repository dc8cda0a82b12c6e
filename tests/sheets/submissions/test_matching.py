"""Matching submitted exercise sheets to students: LMS file names, namesakes, copies, versions."""

import itertools
import unicodedata

import pytest

from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.matching import VERSIONS_MAX
from redislab.sheets.submissions.uploaders import Directory, Evidence
from tests.sheets.sample_submissions import (
    gradebook,
    match_and_grade,
    match_submissions,
    moodle_path,
    notebook_json,
    write_files,
)
from tests.sheets.students import COURSE_KEY

STUDENT_ADA = Student("4711", "Ada Okafor", aliases=("31001", "aokafor"))
STUDENT_JO = Student("4712", "Müller, Jörg", aliases=("31002", "j_mueller"))
STUDENT_MING = Student("4713", "王小明", aliases=("31003", "wang"))
ROSTER = [STUDENT_ADA, STUDENT_JO, STUDENT_MING]
BLACKBOARD_ATTEMPT = "attempt_2026-03-01-09-30-00"

# How each platform names the uploads of Ada, Jörg and a stranger.
LAYOUTS = {
    "Moodle": [
        f"{each}_assignsubmission_file/"
        for each in ("Ada Okafor_501", "Jörg Müller_502", "Eve Ng_503")
    ],
    "Moodle, flat": [
        f"{each}_assignsubmission_file_"
        for each in ("Ada Okafor_501", "Jörg Müller_502", "Eve Ng_503")
    ],
    "Canvas": ["okaforada_LATE_31001_9900101_", "mllerjrg_31002_9900102_", "ngeve_31009_9900103_"],
    "Blackboard": [
        f"Sheet_5_{each}_{BLACKBOARD_ATTEMPT}_" for each in ("aokafor", "j_mueller", "e_aokafor")
    ],
}
for_each_layout = pytest.mark.parametrize(("ada", "jo", "stranger"), LAYOUTS.values(), ids=LAYOUTS)


@for_each_layout
def test_copied_sheet_is_held_and_the_author_keeps_the_grade(tmp_path, ada, jo, stranger):
    # The copier also picks file names that imitate the author's on every platform.
    for name in ("sheet-5-4711.ipynb", *(each[0] + "x.ipynb" for each in LAYOUTS.values())):
        files = {
            ada + "x.ipynb": notebook_json("4711", "worth 1"),
            jo + name: notebook_json("4711", "worth 2"),
        }
        for order in itertools.permutations(files.items()):
            _, grades = match_and_grade(
                write_files(tmp_path, {"all.zip": dict(order)}) / "all.zip", ROSTER
            )
            assert gradebook(grades) == {"4711": 1, "4712": None, "4713": 0}
            assert "4712" in grades["4711"].remarks[0].text
            assert "the sheet of 4711" in grades["4712"].holds[0].text
            assert "4711" not in str(grades["4712"].notes)


@for_each_layout
def test_uploader_outside_the_class_changes_no_grade(tmp_path, ada, jo, stranger):
    files = {
        ada + "x.ipynb": notebook_json("4711", "worth 1"),
        stranger + "sheet-5-4711.ipynb": notebook_json("4711", "worth 2"),
        stranger + "sheet-5-4712.ipynb": notebook_json("4712", "worth 2"),
    }
    batch, grades = match_and_grade(write_files(tmp_path, files), ROSTER)
    assert gradebook(grades) == {"4711": 1, "4712": None, "4713": None}
    assert len(batch.unmatched) == 2
    assert all("not in the class list" in reason for reason in batch.strays.values())


@for_each_layout
def test_upload_without_a_sheet_is_held_instead_of_zeroed(tmp_path, ada, jo, stranger):
    files = {ada + "x.ipynb": b'{"cells": [', jo + "x.pdf": b"%PDF"}
    batch, grades = match_and_grade(write_files(tmp_path, files), ROSTER, sheet="5")
    assert gradebook(grades) == {"4711": None, "4712": None, "4713": 0}
    assert set(batch.strays) == set(files)


@pytest.mark.parametrize(
    ("listed", "uploaded", "same"),
    [
        ("Müller, Jörg", unicodedata.normalize("NFD", "JÖRG MÜLLER"), True),
        ("Müller, Jörg", "Jorg_Muller", True),
        ("Siobhán O'Neil", "ONeil Siobhán", True),
        ("Jean-Luc de la Vega", "de la Vega, Jean Luc", True),
        ("王小明", "小明 王", True),
        ("王小明", "王明小", False),
        ("राम शर्मा", "रमा शर्मा", False),
        ("Amy Lee", "May Lee", False),
        ("Ada Okafor", "Ada Okafor Smith", False),
    ],
)
def test_names_match_however_they_are_written(listed, uploaded, same):
    student = Student("1", listed)
    assert Directory([student]).by_name(uploaded) == ((student,) if same else ())


def test_a_moodle_number_is_not_taken_for_a_student_id():
    students = [Student("501", "Ada Okafor"), Student("502", "Bo Berg")]
    paths = [moodle_path(*each).split("/") for each in (("Bo Berg", 501), ("Eve Ng", 502))]
    bo, eve = Directory(students).senders(paths, ["", ""])
    assert (bo.students, eve.evidence) == ((students[1],), Evidence.OUTSIDER)


@pytest.mark.parametrize(
    ("sheets", "expected"),
    [
        ((["1"], ["2"]), {"1": 1, "2": 2}),
        ((["2"], ["1"]), {"1": 2, "2": 1}),
        ((["1"], ["1"]), {"1": None, "2": None}),
        ((["1"], ["1", "2"]), {"1": 1, "2": None}),
    ],
)
def test_students_with_the_same_name_are_distinguished_or_held(tmp_path, sheets, expected):
    files = {
        moodle_path("Wei Li", upload, f"{owner}.ipynb"): notebook_json(owner, f"worth {upload}")
        for upload, owners in enumerate(sheets, 1)
        for owner in owners
    }
    students = [Student("1", "Wei Li"), Student("2", "Li, Wei")]
    batch, grades = match_and_grade(write_files(tmp_path, files), students)
    assert gradebook(grades) == expected
    assert ("only by the ID on their sheet" in "".join(batch.warnings)) == bool(batch.tasks)


def test_outsider_with_a_students_name_is_ignored(tmp_path):
    files = {
        moodle_path("Ada Okafor", 1): notebook_json("4711", "worth 1"),
        moodle_path("Ada Okafor", 2): notebook_json("9999", "worth 2"),
    }
    assert gradebook(match_and_grade(write_files(tmp_path, files), [STUDENT_ADA])[1]) == {"4711": 1}


def test_without_names_to_check_one_sheet_from_two_uploaders_is_held(tmp_path):
    write_files(
        tmp_path, {moodle_path(name, len(name)): notebook_json("4711") for name in ("Ada", "Jörg")}
    )
    assert gradebook(match_and_grade(tmp_path, [])[1]) == {"4711": None}
    students = [Student("4711"), Student("4712")]
    assert gradebook(match_and_grade(tmp_path, students)[1]) == {"4711": None, "4712": None}


@pytest.mark.parametrize(
    "name",
    ["x.ipynb", "sheet_5_4711_final.ipynb", "2026_12_01_mail/x.ipynb", "Okafor Ada/x.ipynb"],
)
def test_file_without_a_platform_name_is_matched_by_its_sheet(tmp_path, name):
    _, grades = match_and_grade(
        write_files(tmp_path, {name: notebook_json("4711", "worth 2")}), ROSTER
    )
    assert (grades["4711"].points, grades["4711"].remarks) == (2, ())


@pytest.mark.parametrize("name", ["sheet-5-4712.ipynb", "4712/4711.ipynb", "Jörg Müller/x.ipynb"])
def test_a_copy_is_graded_with_the_numbers_of_its_sender(tmp_path, name):
    (task,) = match_submissions(
        write_files(tmp_path, {name: notebook_json("4711")}), COURSE_KEY, ROSTER
    ).tasks
    assert task.student == STUDENT_JO
    assert task.seed != task.work.seed


@pytest.mark.parametrize("worths", [(1, 2), (2, 1)])
def test_versions_that_differ_are_held_and_all_are_shown(tmp_path, worths):
    files = {f"v{at}.ipynb": notebook_json("4711", f"worth {n}") for at, n in enumerate(worths)}
    grade = match_and_grade(write_files(tmp_path, files), [STUDENT_ADA])[1]["4711"]
    assert (grade.held, grade.open_questions) == (True, ("remapped",))
    assert (grade.points, grade.file) == (2, f"v{worths.index(2)}.ipynb")
    assert all(f"v{at}.ipynb ({n} of" in grade.notes[0].text for at, n in enumerate(worths))


CANVAS = "okaforada_31001_999999_x.ipynb", "okaforada_LATE_31001_1000000_x-1.ipynb"
BLACKBOARD = tuple(f"S5_aokafor_attempt_2026-03-0{day}-09-30-00_{9 - day}.ipynb" for day in (1, 2))


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (CANVAS, 1),
        (BLACKBOARD, 1),
        (("okaforada_31001_9900101_x.ipynb", "okaforada_31001_9900102_blank.ipynb"), None),
        ([f"S5_aokafor_{BLACKBOARD_ATTEMPT}_{each}.ipynb" for each in "ab"], None),
        (("4711/v1.ipynb", "4711/v2 final.ipynb"), None),
        *(
            ([folder + each for each in names], None)
            for folder in ("4711/", moodle_path("Ada Okafor", 1, ""))
            for names in (CANVAS, BLACKBOARD)
        ),
    ],
)
def test_only_the_platform_says_which_version_is_the_last(tmp_path, names, expected):
    files = {name: notebook_json("4711", f"worth {2 - at}") for at, name in enumerate(names)}
    assert gradebook(match_and_grade(write_files(tmp_path, files), ROSTER)[1])["4711"] == expected
    write_files(tmp_path, dict.fromkeys(names, notebook_json("4711", "worth 2")))
    assert gradebook(match_and_grade(tmp_path, ROSTER)[1])["4711"] == 2


@pytest.mark.parametrize(("damaged", "expected"), [(0, 1), (1, None)])
def test_a_damaged_version_holds_the_grade_unless_it_was_replaced(tmp_path, damaged, expected):
    files = dict.fromkeys(BLACKBOARD, notebook_json("4711", "worth 1"))
    files[BLACKBOARD[damaged]] = b"{"
    assert gradebook(match_and_grade(write_files(tmp_path, files), ROSTER)[1])["4711"] == expected


def test_too_many_versions_are_held(tmp_path):
    versions = {f"{n}.ipynb": notebook_json("4711", f"# {n}") for n in range(VERSIONS_MAX + 1)}
    write_files(tmp_path, versions)
    batch, grades = match_and_grade(tmp_path, [STUDENT_ADA])
    assert (len(batch.strays), gradebook(grades)) == (VERSIONS_MAX + 1, {"4711": None})


def test_a_damaged_file_of_unknown_origin_holds_everyone_without_a_sheet(tmp_path):
    write_files(tmp_path, {"a.ipynb": notebook_json("4711", "worth 1"), "b.ipynb": b"{"})
    assert gradebook(match_and_grade(tmp_path, [STUDENT_ADA, STUDENT_JO])[1]) == {
        "4711": 1,
        "4712": None,
    }


@pytest.mark.parametrize(("worth", "entered"), [(0, None), (1, 1)])
@pytest.mark.parametrize(
    "other_file", [("b.rar", b""), ("b.ipynb", notebook_json("4712"))], ids=["lost", "conflict"]
)
def test_a_zero_is_held_if_another_file_is_lost_or_in_conflict(
    tmp_path, other_file, worth, entered
):
    files = {
        moodle_path("Ada Okafor", 1, "a.ipynb"): notebook_json("4711", f"worth {worth}"),
        moodle_path("Ada Okafor", 1, other_file[0]): other_file[1],
    }
    assert gradebook(match_and_grade(write_files(tmp_path, files), ROSTER)[1])["4711"] == entered


def test_a_sheet_of_an_unknown_student_is_listed(tmp_path):
    write_files(tmp_path, {"a.ipynb": notebook_json("4711"), "who.ipynb": notebook_json("99")})
    assert "no student '99'" in match_submissions(tmp_path, COURSE_KEY, ROSTER).strays["who.ipynb"]


def test_one_sheet_from_another_key_is_held(tmp_path):
    files = {
        "a.ipynb": notebook_json("4711", "worth 1"),
        "b.ipynb": notebook_json("4712", key="other"),
    }
    batch, grades = match_and_grade(write_files(tmp_path, files), [STUDENT_ADA, STUDENT_JO])
    assert (batch.error, gradebook(grades)) == ("", {"4711": 1, "4712": None})
    assert "does not come from this course key" in grades["4712"].holds[0].text


def test_a_practice_sheet_is_held_and_not_blamed_on_the_key(tmp_path):
    code = 'student = "practice"\nseed = "practice-1"\nsheet = Sheet("5", edition=2)\n'
    (tmp_path / "4711.py").write_text(code, encoding="utf-8")
    batch = match_submissions(tmp_path, COURSE_KEY, ROSTER)
    assert batch.error == ""
    assert [(each.student, each.hold) for each in batch.flags] == [(STUDENT_ADA, "always")]


def test_a_wrong_key_id_column_or_sheet_is_an_error(tmp_path):
    write_files(tmp_path, {moodle_path("Ada Okafor", 1): notebook_json("aokafor")})
    assert "--key" in match_submissions(tmp_path, "other", ROSTER).error
    assert "--id-column" in match_submissions(tmp_path, COURSE_KEY, ROSTER).error
    assert "have sheet 5" in match_submissions(tmp_path, COURSE_KEY, ROSTER, sheet="3").error


def test_other_sheets_are_listed_and_their_senders_held(tmp_path):
    files = {
        "a.ipynb": notebook_json("4711", "worth 1"),
        "b.ipynb": notebook_json("4712", sheet="1"),
    }
    batch, grades = match_and_grade(write_files(tmp_path, files), ROSTER, sheet="shard")
    assert batch.strays == {"b.ipynb": "it is sheet 1, not sheet 5"}
    assert gradebook(grades) == {"4711": 1, "4712": None, "4713": 0}


def test_an_unknown_edition_is_graded_only_if_the_instructor_names_one(tmp_path):
    write_files(tmp_path, {"x.ipynb": notebook_json("4711", edition=9)})
    batch = match_submissions(tmp_path, COURSE_KEY, [STUDENT_ADA])
    assert batch.tasks == []
    assert "upgrade redislab" in batch.strays["x.ipynb"]
    batch = match_submissions(tmp_path, COURSE_KEY, [STUDENT_ADA], edition=1)
    assert [task.work.edition for task in batch.tasks] == [1]
    assert "names edition 9" in batch.flags[0].text


@pytest.mark.parametrize(
    ("editions", "options", "expected"),
    [
        ([[2], [1], [2]], {}, {"4712"}),
        ([[1], [1], [2]], {}, {"4713"}),
        ([[2], [1, 1, 1]], {}, {"4712"}),
        ([[2], [1], [2]], {"edition": 2}, {"4712"}),
        ([[1], [1], [2]], {"class_edition": 2}, {"4711", "4712"}),
        ([[2]], {}, set()),
        ([[1]], {}, {"4711"}),
        ([[1]], {"edition": 1}, set()),
        ([[1]], {"class_edition": 1}, set()),
        ([[2]], {"class_edition": 1}, {"4711"}),
    ],
)
def test_an_edition_other_than_the_class_edition_is_held(tmp_path, editions, options, expected):
    files = {
        f"{student.id}/v{at}.ipynb": notebook_json(student.id, "worth 15", edition=edition)
        for student, own in zip(ROSTER, editions, strict=False)
        for at, edition in enumerate(own)
    }
    grades = match_and_grade(write_files(tmp_path, files), ROSTER, **options)[1]
    assert {student for student, each in grades.items() if each.held} == expected
    assert all("names edition" in grades[each].holds[0].text for each in expected)
