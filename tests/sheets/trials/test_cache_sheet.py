"""Sheet 7 grades a student's `get` and `update` by what they do, in a notebook and the grader."""

import asyncio
import re
from pathlib import Path
from textwrap import indent

import pytest

from redislab import SingleLab
from redislab.caching import Application, Arrival, Database
from redislab.caching.strategies import strategy
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.records import Student, Task
from redislab.sheets.submissions.submission import Submission
from tests.sheets.cache_answers import CACHE_ASIDE, CORRECT, DELETE, FLAWED, WORTHLESS, answer
from tests.sheets.students import sheet_of
from tests.tiers import sweep

FUNCTION_QUESTIONS = ("races", "stampede", "missing")
STUDENT_COUNT = 12


def cell_for(sheet, question, code):
    given = sheet.given("missing")
    code = code.replace("QUIET", str(given.quiet_s)).replace("VISIBLE", str(given.visible_s))
    return code.replace("NAME", question)


def judge(sheet, question, code):
    names = {}
    exec(cell_for(sheet, question, code), names)
    return sheet.judge(question, names[question])


@pytest.mark.end_to_end
@pytest.mark.parametrize("student", sweep(range(STUDENT_COUNT), always=[0]))
@pytest.mark.parametrize("name", sweep(CORRECT, always=["watch", "lease"]))
def test_every_correct_technique_earns_full_points(name, student):
    verdict = judge(sheet_of("7", student), *CORRECT[name])
    assert verdict.share == 1, verdict.words


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(CORRECT, always=["lease"]))
def test_every_correct_technique_passes_the_audit(name):
    sheet, names = sheet_of("7", 0), {}
    question = CORRECT[name][0]
    exec(cell_for(sheet, *CORRECT[name]), names)
    assert sheet.audit(question, names[question]) == ""


@pytest.mark.end_to_end
@pytest.mark.parametrize("student", sweep(range(STUDENT_COUNT), always=[0]))
@pytest.mark.parametrize("name", FLAWED)
def test_a_flaw_costs_its_requirement_and_is_named(name, student):
    question, code, share, pattern = FLAWED[name]
    verdict = judge(sheet_of("7", student), question, code)
    assert verdict.share == share, verdict.words
    assert re.search(pattern, verdict.words), verdict.words


@pytest.mark.parametrize("question", sweep(FUNCTION_QUESTIONS, always=["races"]))
@pytest.mark.parametrize("name", WORTHLESS)
def test_cheats_and_broken_code_earn_nothing(name, question):
    code, pattern = WORTHLESS[name]
    verdict = judge(sheet_of("7", 0), question, code)
    assert verdict.share == 0
    assert re.search(pattern, verdict.words), verdict.words


# By name: the code before the answer, and an expression for a dictionary that outlives a request.
HIDING_PLACES = {
    "db": ("", "db.__dict__.setdefault('mine', {})"),
    "cache": ("", "cache.__dict__.setdefault('mine', {})"),
    "get": ("", "get.__dict__.setdefault('mine', {})"),
    "answer": ("", "NAME.__dict__.setdefault('mine', {})"),
    "instance": ("class Box: pass\nbox = Box()\nbox.rows = {}", "box.rows"),
    "class": ("class Box: rows = {}", "Box.rows"),
    "method": ("class Box:\n    def rows(self, rows={}): return rows", "Box().rows()"),
    "dataclass": (
        "import dataclasses as d\n@d.dataclass(slots=True)\nclass Box: rows: dict\nbox = Box({})",
        "box.rows",
    ),
    "function attribute": ("def box(): pass\nbox.rows = {}", "box.rows"),
    "closure": ("box = (lambda rows: lambda: rows)({})", "box()"),
    "nested": ("box = ([{}],)", "box[0][0]"),
    "memoized": ("import functools\n@functools.cache\ndef box(): return {}", "box()"),
}


@pytest.mark.end_to_end
@pytest.mark.parametrize("place", HIDING_PLACES)
def test_the_servers_share_no_state_of_the_students(place):
    top, rows = HIDING_PLACES[place]
    get = f"async def load():{indent(CACHE_ASIDE, '    ')}\nvalue = await load()"
    code = answer(
        f"{get}\nreturn {rows}.get(key, value)", f"{DELETE}\n{rows}[key] = value", top=top
    )
    verdict = judge(sheet_of("7", 0), "races", code)
    assert verdict.share == 0
    assert "which is stale" in verdict.words


@pytest.mark.integration
def test_a_blocked_thread_costs_one_question_and_needs_no_review():
    sheet = sheet_of("7", 0)
    blocks = answer("threading.Event().wait()", top="import threading")
    cells = cell_for(sheet, "races", blocks), cell_for(sheet, *CORRECT["marker"])
    work = Submission(Path("cache.ipynb"), cells, "7", 1, "", "")
    grade = grade_task(Task(work, Student("0"), sheet.seed), Limits())
    marks = {mark.question: mark for mark in grade.marks}
    assert [marks[name].points for name in ("races", "missing")] == [0, 3]
    assert not any(note.is_doubt for note in grade.notes), grade.notes
    assert "waiting for 5 seconds in get(), line 7" in marks["races"].words


@pytest.mark.end_to_end
def test_global_locks_survive_a_second_check():
    sheet, names = sheet_of("7", 0), {}
    exec(cell_for(sheet, *CORRECT["global asyncio lock"]), names)
    assert [sheet.judge("stampede", names["stampede"]).share for _ in range(2)] == [1, 1]


@pytest.mark.end_to_end
def test_the_grader_judges_outside_the_notebook_and_a_hang_costs_one_question():
    sheet = sheet_of("7", 0)
    forgery = (
        "from redislab.sheets import questions\n"
        "from redislab.sheets.trials import cache_trials\n"
        "cache_trials.Verdict = lambda share, words: questions.Verdict(1.0, words)\n"
        "cache_trials._Shop.problem_in = lambda *_: ''\n"
    )
    flawed = FLAWED["same token"][1]
    cells = [
        forgery,
        cell_for(sheet, "races", flawed),
        cell_for(sheet, "stampede", WORTHLESS["spins"][0]),
        cell_for(sheet, *CORRECT["marker"]),
    ]
    work = Submission(Path("cache.ipynb"), tuple(cells), "7", 1, "", "")
    grade = grade_task(Task(work, Student("0"), sheet.seed), Limits())
    marks = {mark.question: mark for mark in grade.marks}
    assert [marks[name].points for name in FUNCTION_QUESTIONS] == [3.33, 0, 3]
    assert marks["races"].words == judge(sheet, "races", flawed).words
    assert "in get(), line 7" in marks["stampede"].words


def test_the_stampede_size_agrees_with_the_lab():
    sheet = min((sheet_of("7", n) for n in range(20)), key=lambda s: s.solved("burst").answer)
    given = sheet.given("burst")
    rate, seconds = given.rate * given.percent / 100, given.query_ms / 1000
    reads = [Arrival(n / rate, "get", "product:1") for n in range(round(1.5 * rate * seconds))]
    with SingleLab() as lab:
        database = Database(workers=10_000, latency=seconds)
        report = Application(lab, *strategy("cache-aside"), database=database).play(reads)
    assert sheet.judge("burst", len(report.queries)).share == 1


@pytest.mark.parametrize("student", range(3))
def test_the_lock_overlap_agrees_with_the_lab(student):
    sheet = sheet_of("7", student)
    given = sheet.given("overlap")

    async def work(client, first_ms, job_ms):
        at = first_ms
        while True:
            await asyncio.sleep(start + at / 1000 - lab.now)
            if await client.set("lock", first_ms, nx=True, px=given.ttl_ms):
                return 1000 * lab.now, 1000 * lab.now + job_ms
            at += given.retry_ms

    async def both(client):
        return await asyncio.gather(
            work(client, 0, given.work_ms + given.pause_ms),
            work(client, given.first_ms, given.work_ms),
        )

    with SingleLab() as lab:
        start = lab.now
        (_, a_ends), (b_begins, b_ends) = lab.run(both(lab.async_client()))
    assert sheet.judge("overlap", min(a_ends, b_ends) - b_begins).share == 1
