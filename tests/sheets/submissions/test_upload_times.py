"""What a row of Moodle's grading worksheet says, in any language."""

import pytest

from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.upload_times import Entry

ADA = Student("41", "Ada Lund")


@pytest.mark.parametrize(
    ("cell", "expected"),
    [
        ("Monday, 2 March 2026, 9:30 PM", "2026-03-02 21:30"),
        ("Monday, March 2, 2026, 12:05 AM", "2026-03-02 00:05"),
        ("Montag, 2. März 2026, 09:30", "2026-03-02 09:30"),
        ("mardi 12 mai 2026, 14:00", "2026-05-12 14:00"),
        ("martes, 12 de mayo de 2026, 12:00", "2026-05-12 12:00"),
        ("2026年03月2日 星期一 下午 9:30", "2026-03-02 21:30"),
        ("2026-03-02 21:30:59", "2026-03-02 21:30"),
        ("3/2/2026 21:30", ""),
        ("maanantai 2. maaliskuuta 2026, 21:30", ""),
        ("-", ""),
    ],
)
def test_a_time_is_read_only_if_it_is_clear(cell, expected):
    entry = Entry(ADA, "", cell)
    assert (entry.time, entry.has_submission) == (expected, cell != "-")


@pytest.mark.parametrize(
    ("status", "is_draft", "lateness"),
    [
        ("Submitted for grading", False, ""),
        ("Submitted for grading - 2 days 3 hours late - Graded", False, "2 days 3 hours late"),
        ("Submitted for grading - Extension granted until: 4 May 2026, 9:00 AM", False, ""),
        ("Submitted for grading - Graded (twice)", False, ""),
        ("Draft (not submitted) - 5 mins late", True, "5 mins late"),
        ("已提交请评分 - 迟1 天 2 小时", False, "迟1 天 2 小时"),
        ("草稿\uff08未提交\uff09", True, ""),
        ("", False, ""),
    ],
)
def test_a_status_is_read_by_its_shape(status, is_draft, lateness):
    entry = Entry(ADA, status, "2 May 2026, 9:30 AM")
    assert (entry.is_draft, entry.lateness) == (is_draft, lateness)


def test_an_overdue_assignment_is_no_late_hand_in():
    assert not Entry(ADA, "No submission - Assignment is overdue by: 2 days", "-").lateness
