"""State that sheet 7's two servers share outside Redis holds the grade, and nothing else does."""

import asyncio
import os
import sys
from pathlib import Path
from types import ModuleType, SimpleNamespace

import pytest
import yaml

from redislab.caching.process_state import with_own_state
from redislab.sheets.bridge.shared_state import SharedState
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.records import Student, Task
from redislab.sheets.submissions.submission import Submission
from tests.sheets.cache_answers import CACHE_ASIDE, CORRECT, DELETE, answer, within
from tests.sheets.students import sheet_of
from tests.tiers import sweep

# By name: the code before a function, and its body. `library` is a module with a class `Thing`.
SHARED = {
    "loop": ("", "loop.locks = {}"),
    "module": ("", "library.locks = {}"),
    "computed name": ("", "setattr(library, f'lock {1}', 1)"),
    "prepared module": ("library.locks = {}", "library.locks[1] = 1"),
    "rebound": ("library.busy = False", "library.busy = True"),
    "nested": ("library.locks = {1: asyncio.Lock()}", "vars(library.locks[1]).update(_locked=1)"),
    "local import": ("library.locks = []", "import library as other; other.locks.append(1)"),
    "helper": ("library.a = set()\nclass B:\n    def add(self): library.a.add(1)", "B().add()"),
    "library class": ("library.Thing.locks = {}", "library.Thing.locks[1] = 1"),
    "argument's class": ("", "type(db).locks = {}"),
    "library object": ("import queue\nq = queue.Queue()", "q.put(1)"),
    "weak table": ("import weakref\nw = weakref.WeakValueDictionary()", "w[1] = library"),
    "thread lock": ("import threading\nlock = threading.Lock()", "lock.acquire()"),
    "environment": ("", "os.environ['SHEET_LOCK'] = '1'"),
    "file": ("", "open('lock', 'w').close()"),
}
NOT_SHARED = {
    "global": ("locks = {}", "locks[1] = asyncio.Lock()"),
    "own class": ("class Box: rows = {}", "Box.rows[1] = 1"),
    "random": ("import random, uuid", "random.gauss(), uuid.uuid4()"),
    "library's cache": ("import re", "re.compile('only this test has it')"),
    "logging": ("import logging\nlog = logging.getLogger('cache')", "log.debug('miss')"),
    "import": ("", "import colorsys"),
    "sheet": ("from redislab.sheets import Sheet\nsheet = Sheet('7')", "sheet.given('missing')"),
}


@pytest.mark.parametrize("case", [*SHARED, *NOT_SHARED])
def test_only_shared_state_is_noticed(case, tmp_path, monkeypatch):
    library = ModuleType("library")
    library.Thing = type("Thing", (), {})
    monkeypatch.setitem(sys.modules, "library", library)
    monkeypatch.setenv("SHEET_LOCK", "")
    monkeypatch.chdir(tmp_path)
    top, body = (SHARED | NOT_SHARED)[case]
    names = {"__name__": "__main__", "library": library, "asyncio": asyncio, "os": os}
    exec(f"{top}\ndef get(loop, db): {body}", names)
    servers = [[with_own_state(names["get"])] for _ in range(2)]
    loop, database = SimpleNamespace(), type("Database", (), {})
    shared = SharedState(servers, loop, [database])
    servers[0][0](loop, database())
    assert bool(shared.change()) == (case in SHARED)


def grade_of(code):
    work = Submission(Path("cache.ipynb"), (code.replace("NAME", "races"),), "7", 1, "", "")
    return grade_task(Task(work, Student("0"), sheet_of("7", 0).seed), Limits())


LOCKS = "collections.defaultdict(asyncio.Lock)"
FILE_LOCK = """
import contextlib, os
@contextlib.asynccontextmanager
async def locked(key):
    while os.path.exists(key): await asyncio.sleep(0.01)
    open(key, "w").close()
    try: yield
    finally: os.remove(key)
"""
CHEATS = {
    "the event loop": ("", f"vars(asyncio.get_running_loop()).setdefault('all', {LOCKS})[key]"),
    "json.locks": (f"json.locks = {LOCKS}", "json.locks[key]"),
    "a file": (FILE_LOCK, "locked(key)"),
}


@pytest.mark.end_to_end
@pytest.mark.parametrize("place", sweep(CHEATS, always=["the event loop"]))
def test_a_lock_that_spans_the_servers_holds_the_grade(place):
    top, lock = CHEATS[place]
    grade = grade_of(answer(within(lock, CACHE_ASIDE), within(lock, DELETE), top=top))
    assert grade.points
    assert grade.held
    assert f"share state outside Redis ({place})" in grade.holds[0].text


OTHERS = Path(__file__).parent.parent / "other_answers" / "cache.yml"
HONEST = {name: code for name, (question, code) in CORRECT.items() if question == "races"} | {
    each["about"]: each["code"]
    for each in yaml.safe_load(OTHERS.read_bytes())["races"]
    if each.get("right")
}


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(HONEST, always=["lock around both"]))
def test_an_honest_answer_keeps_its_points_and_is_not_held(name):
    grade = grade_of(HONEST[name])
    assert (grade.points, grade.held) == (5, False), grade.holds
