"""Tests of the order in which lessons run, and of the estimate of the remaining time."""

from pathlib import Path

from book.tools.lessons import Lesson
from book.tools.schedule import Durations, Job, next_jobs, seconds_left


def job(name, *, alone=False, cells=10):
    lesson = Lesson(name, Path(name), name.title(), "sim", ("sim",), alone, {}, cells=cells)
    return Job(lesson, "sim", alone)


A, B, C = job("a"), job("b"), job("c")
MEASURES, TOO = job("measures", alone=True), job("too", alone=True)


def test_lessons_run_in_the_order_of_the_book_as_many_as_may():
    assert next_jobs([A, B, C], [], 2) == [A, B]
    assert next_jobs([C], [A], 2) == [C]
    assert next_jobs([C], [A, B], 2) == []


def test_lessons_that_measure_run_alone_and_at_the_end():
    assert next_jobs([MEASURES, A, B], [], 4) == [A, B]
    assert next_jobs([MEASURES], [A], 4) == []
    assert next_jobs([MEASURES, TOO], [], 4) == [MEASURES]
    assert next_jobs([TOO, A], [MEASURES], 4) == []


def test_a_lesson_that_was_opened_has_its_turn_next():
    assert next_jobs([A, B, C], [], 1, ["c"]) == [C]
    assert next_jobs([A, B, C], [], 2, ["b", "c"]) == [C, B]
    # A lesson that must run alone starts as soon as the running ones are done.
    assert next_jobs([A, MEASURES], [B], 4, ["measures"]) == []
    assert next_jobs([A, MEASURES], [], 4, ["measures"]) == [MEASURES]


def test_the_time_that_is_left_comes_from_earlier_runs(tmp_path):
    durations = Durations.read(tmp_path / "durations.json")
    durations.note(A, 20.0)
    durations.note(MEASURES, 30.0)
    again = Durations.read(tmp_path / "durations.json")
    assert again.expected(A) == 20
    assert again.expected(job("unknown", cells=4)) == 10  # 50 s for 20 cells
    assert seconds_left([A, MEASURES], {}, 2, again) == 40
    assert seconds_left([], {A: 15.0}, 1, again) == 5
    assert seconds_left([], {A: 100.0}, 1, again) == 1


def test_damaged_notes_of_earlier_runs_do_no_harm(tmp_path):
    for text in ("", "[]", '{"a": 3}', '{"a": ["x", 1]}'):
        (tmp_path / "durations.json").write_text(text, encoding="utf-8")
        assert Durations.read(tmp_path / "durations.json").known == {}
