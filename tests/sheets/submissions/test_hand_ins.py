"""The names in `hand-ins`, and the times that order Moodle's uploads."""

import ntpath
from pathlib import Path

from hypothesis import example, given, settings
from hypothesis import strategies as st

from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.file_names import UNASSIGNED
from redislab.sheets.submissions.hand_ins import HandIns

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
