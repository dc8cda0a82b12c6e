"""Tests of the order in which lessons run, and of the estimate of the remaining time."""

from dataclasses import replace
from pathlib import Path

from book.tools.lessons import Lesson
from book.tools.running.schedule import Durations, Job, deserves_retry, next_jobs, seconds_left


def make_job(name, *, alone=False, cells=10):
    lesson = Lesson(name, Path(name), name.title(), "sim", ("sim",), alone, {}, cells=cells)
    return Job(lesson, "sim", alone)


JOB_A, JOB_B, JOB_C = make_job("a"), make_job("b"), make_job("c")
EXCLUSIVE_JOB, OTHER_EXCLUSIVE_JOB = make_job("measures", alone=True), make_job("too", alone=True)


def test_lessons_start_in_book_order_up_to_the_parallel_limit():
    assert next_jobs([JOB_A, JOB_B, JOB_C], [], 2) == [JOB_A, JOB_B]
    assert next_jobs([JOB_C], [JOB_A], 2) == [JOB_C]
    assert next_jobs([JOB_C], [JOB_A, JOB_B], 2) == []


def test_lessons_that_measure_run_alone_and_at_the_end():
    assert next_jobs([EXCLUSIVE_JOB, JOB_A, JOB_B], [], 4) == [JOB_A, JOB_B]
    assert next_jobs([EXCLUSIVE_JOB], [JOB_A], 4) == []
    assert next_jobs([EXCLUSIVE_JOB, OTHER_EXCLUSIVE_JOB], [], 4) == [EXCLUSIVE_JOB]
    assert next_jobs([OTHER_EXCLUSIVE_JOB, JOB_A], [EXCLUSIVE_JOB], 4) == []


def test_opened_lesson_runs_next():
    assert next_jobs([JOB_A, JOB_B, JOB_C], [], 1, ["c"]) == [JOB_C]
    assert next_jobs([JOB_A, JOB_B, JOB_C], [], 2, ["b", "c"]) == [JOB_C, JOB_B]
    # A lesson that must run alone starts as soon as the running ones are done.
    assert next_jobs([JOB_A, EXCLUSIVE_JOB], [JOB_B], 4, ["measures"]) == []
    assert next_jobs([JOB_A, EXCLUSIVE_JOB], [], 4, ["measures"]) == [EXCLUSIVE_JOB]


def test_remaining_time_is_estimated_from_earlier_runs(tmp_path):
    durations = Durations.read(tmp_path / "durations.json")
    durations.record(JOB_A, 20.0)
    durations.record(EXCLUSIVE_JOB, 30.0)
    reloaded = Durations.read(tmp_path / "durations.json")
    assert reloaded.expected(JOB_A) == 20
    assert reloaded.expected(make_job("unknown", cells=4)) == 10  # 50 s for 20 cells
    assert seconds_left([JOB_A, EXCLUSIVE_JOB], {}, 2, reloaded) == 40
    assert seconds_left([], {JOB_A: 15.0}, 1, reloaded) == 5
    assert seconds_left([], {JOB_A: 100.0}, 1, reloaded) == 1


def test_corrupt_durations_file_is_ignored(tmp_path):
    for text in ("", "[]", '{"a": 3}', '{"a": ["x", 1]}'):
        (tmp_path / "durations.json").write_text(text, encoding="utf-8")
        assert Durations.read(tmp_path / "durations.json").known == {}


def test_a_run_that_contradicts_its_text_is_repeated_once_even_if_it_ran_alone():
    job, differs = (
        make_job("a", alone=True),
        "AssertionError: this run differs from the lesson's text.",
    )
    assert deserves_retry(job, differs, ran_in_parallel=False)
    assert deserves_retry(job, "TimeoutError", ran_in_parallel=True)
    assert not deserves_retry(job, "NameError", ran_in_parallel=False)
    assert not deserves_retry(job, None, ran_in_parallel=True)
    assert not deserves_retry(replace(job, again=True), differs, ran_in_parallel=True)
