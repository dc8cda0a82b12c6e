"""How answers and config files are scored, with plain data in place of notebooks and labs."""

import pytest

from redislab.sheets.course.course_key import load_key
from redislab.sheets.edition2.scoring import (
    Requirement,
    memory_requirement,
    score,
    tolerate_bad_line,
)
from redislab.sheets.questions import Verdict
from redislab.sheets.seeds import normalize_id
from redislab.sheets.trials.configs import directives

MET, UNMET, PERSONAL = Requirement(True, ""), Requirement(False, "No."), Requirement(True, "", True)


@pytest.mark.parametrize(
    ("requirements", "share"),
    [
        ([MET], 1),
        ([PERSONAL, MET, MET, UNMET], 0.75),
        ([MET, Requirement(False, "No.", is_personal=True)], 0),
    ],
)
def test_partial_credit_needs_one_of_the_students_own_values(requirements, share):
    assert score(requirements, "").share == share


@pytest.mark.parametrize(
    ("text", "share"), [("a\nb", 1), ("bad\na\nb", 0.8), ("a\nbad", 0.5), ("bad\na\nbad", 0)]
)
def test_one_rejected_line_costs_only_part_of_the_points(text, share):
    def trial(_numbers, answer):
        if "bad" in answer:
            raise ValueError("Bad directive")
        return Verdict(len(answer.split()) / 2, "")

    assert tolerate_bad_line("Redis", trial)({}, text).share == share


def test_memory_limit_may_be_decimal_or_binary():
    limits = [2_000_000, 2_097_152, 2_048_000, 2000, 0]
    met = [memory_requirement({"maxmemory": each}, 2, "MB").is_met for each in limits]
    assert met == [True, True, False, False, False]


def test_config_keeps_repeated_lines_and_drops_those_about_the_host():
    text = "\ufeffSAVE 60 1\n# note\nport 1\ninclude x\ntls-port 2\n  save\t9 2\nhz 5"
    assert directives(text) == {"save": ("60 1", "9 2"), "hz": "5"}
    with pytest.raises(ValueError, match="not the name of a directive"):
        directives('"include" x')


def test_student_id_ignores_case_spaces_and_leading_zeros_of_a_number():
    typed = ["00 420", "000", "0Ab", "\uff14\uff12"]
    assert [normalize_id(each) for each in typed] == ["420", "0", "0ab", "42"]


def test_course_key_is_created_once_and_only_on_request(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for missing in (None, "other.key", " "):
        with pytest.raises(ValueError, match=r"no course\.key|not found|is empty"):
            load_key(missing, may_create=False)
    key, _ = load_key(None, may_create=True)
    for given in (None, "course.key"):
        assert load_key(given, may_create=True) == (key, "")
    assert load_key(f" {key} ", may_create=False) == (
        key,
        "--key names no file, so that text itself is the key.",
    )
