"""The names in `hand-ins`, and the times that order Moodle's uploads."""

import ntpath
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from redislab.sheets.roster.classlist import Student, read_roster
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.file_names import UNASSIGNED
from redislab.sheets.submissions.hand_ins import HandIns
from redislab.sheets.submissions.upload_times import upload_times

TEXTS = st.text(st.characters(codec="utf-8"), min_size=1) | st.sampled_from(
    ["CON", "nul.txt", "Unassigned", "..", ".git", "a:b*?", "name. ", "x" * 300, "𠮷" * 300]
)


@settings(max_examples=60, deadline=None)
@given(TEXTS, TEXTS, TEXTS)
@example("x" * 300, "y" * 300, "z" * 300)
def test_any_name_is_stored_under_one_that_every_system_takes(
    tmp_path_factory, student, name, file
):
    home = tmp_path_factory.mktemp("course")
    given_file = File((file,), reason="it is not a notebook")
    HandIns(home).add("final", [], [(given_file, Student(student, name))], home)
    (found,) = HandIns(home).read("final")
    assert (found.parts, found.is_placed) == ((file,), False)
    assert found.folder.casefold() != UNASSIGNED
    assert len(found.stored) < 210
    for part in Path(found.stored).parts:
        assert not ntpath.isreserved(part)
        assert not part.startswith(".")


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
def test_a_worksheets_time_is_read_only_if_it_is_clear(tmp_path, cell, expected):
    headings = "Identifier,Full name,Last modified (submission),Last modified (grade)"
    (tmp_path / "w.csv").write_text(f'{headings}\nParticipant 7,Ada Lund,"{cell}",-', "utf-8")
    assert upload_times(read_roster(tmp_path / "w.csv")) == {"7": expected}
