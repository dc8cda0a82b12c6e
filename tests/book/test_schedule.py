"""Tests of the order in which lessons run, and of the estimate of the remaining time."""

from pathlib import Path

from book.tools.lessons import Lesson
from book.tools.schedule import Durations, Job, next_jobs, seconds_left


def job(name, *, alone=False, cells=10):
    lesson = Lesson(name, Path(name), name.title(), "sim", ("sim",), alone, {}, cells=cells)
    return Job(lesson, "sim", alone)


A, B, C = job("a"), job("b"), job("c")
EXCLUSIVE, OTHER_EXCLUSIVE = job("measures", alone=True), job("too", alone=True)


def test_lessons_start_in_book_order_up_to_the_parallel_limit():
    assert next_jobs([A, B, C], [], 2) == [A, B]
    assert next_jobs([C], [A], 2) == [C]
    assert next_jobs([C], [A, B], 2) == []


def test_lessons_that_measure_run_alone_and_at_the_end():
    assert next_jobs([EXCLUSIVE, A, B], [], 4) == [A, B]
    assert next_jobs([EXCLUSIVE], [A], 4) == []
    assert next_jobs([EXCLUSIVE, OTHER_EXCLUSIVE], [], 4) == [EXCLUSIVE]
    assert next_jobs([OTHER_EXCLUSIVE, A], [EXCLUSIVE], 4) == []


def test_opened_lesson_runs_next():
    assert next_jobs([A, B, C], [], 1, ["c"]) == [C]
    assert next_jobs([A, B, C], [], 2, ["b", "c"]) == [C, B]
    # A lesson that must run alone starts as soon as the running ones are done.
    assert next_jobs([A, EXCLUSIVE], [B], 4, ["measures"]) == []
    assert next_jobs([A, EXCLUSIVE], [], 4, ["measures"]) == [EXCLUSIVE]


def test_remaining_time_is_estimated_from_earlier_runs(tmp_path):
    durations = Durations.read(tmp_path / "durations.json")
    durations.record(A, 20.0)
    durations.record(EXCLUSIVE, 30.0)
    reloaded = Durations.read(tmp_path / "durations.json")
    assert reloaded.expected(A) == 20
    assert reloaded.expected(job("unknown", cells=4)) == 10  # 50 s for 20 cells
    assert seconds_left([A, EXCLUSIVE], {}, 2, reloaded) == 40
    assert seconds_left([], {A: 15.0}, 1, reloaded) == 5
    assert seconds_left([], {A: 100.0}, 1, reloaded) == 1


def test_corrupt_durations_file_is_ignored(tmp_path):
    for text in ("", "[]", '{"a": 3}', '{"a": ["x", 1]}'):
        (tmp_path / "durations.json").write_text(text, encoding="utf-8")
        assert Durations.read(tmp_path / "durations.json").known == {}
