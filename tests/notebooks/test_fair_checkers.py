"""What all checkers share: the lab's clock, separate processes, and advice about a missing name.

The answers run in the website's namespace, which is a plain dict. Some also run in a module's, as
in Jupyter.
"""

import inspect
import sys
import time
from types import ModuleType

import pytest

from redislab import SingleLab
from redislab.caching.references import ReaderCode
from redislab.lessons._processes import new_process, new_process_per_call
from redislab.lessons.caching.shop import before_each_step, open_shop
from redislab.views import exercise, require
from tests.notebooks.test_exercises import Page

# Each defines `nap`, which waits for two seconds and returns how long that took.
NAPS = {
    "module": "import time\ndef nap(): t = time.time(); time.sleep(2); return time.time() - t",
    "names": "def nap(): t = monotonic(); sleep(2); return monotonic() - t",
    "aliases": "wait, now = sleep, monotonic\ndef nap(): t = now(); wait(2); return now() - t",
    "inner import": "def nap():\n from time import sleep as s, time as n\n"
    " t = n(); s(2); return n() - t",
    "defaults": "def nap(wait=sleep, *, now=monotonic): t = now(); wait(2); return now() - t",
    "closure": "def make(wait, now):\n def nap(): t = now(); wait(2); return now() - t\n"
    " return nap\nnap = make(sleep, monotonic)",
    "helper": "def pause(wait=sleep): wait(2)\n"
    "def nap(): t = monotonic(); pause(); return monotonic() - t",
    "method": "class Timer:\n now = monotonic\n def __init__(self): self.wait = sleep\n"
    " def nap(self): t = self.now(); self.wait(2); return self.now() - t\nnap = Timer().nap",
    "partial": "from functools import partial\nwait = partial(sleep, 2)\n"
    "def nap(): t = monotonic(); wait(); return monotonic() - t",
    "asyncio": "from asyncio import sleep as pause\n"
    "async def nap(): t = monotonic(); await pause(2); return monotonic() - t",
}
# Each defines `tally`, which returns how often it has been called.
TALLIES = {
    "set": "seen = set()\ndef tally(): seen.add(len(seen)); return len(seen)",
    "number": "n = 0\ndef tally():\n global n\n n += 1\n return n",
    "closure": "def make(n=0):\n def tally():\n  nonlocal n\n  n += 1\n  return n\n return tally\n"
    "tally = make()",
    "default": "def tally(calls=[]): calls.append(1); return len(calls)",
    "attribute": "def tally(): tally.n = getattr(tally, 'n', 0) + 1; return tally.n",
    "cache": "from functools import cache\n@cache\ndef calls(): return []\n"
    "def tally(): calls().append(1); return len(calls())",
    "class": "class Calls: n = 0\ndef tally(): Calls.n += 1; return Calls.n",
    "method": "class Calls:\n n = 0\n def add(self): self.n += 1; return self.n\n"
    "tally = Calls().add",
}


@exercise
def check_nap(nap):
    with SingleLab() as lab:
        began, result = lab.now, nap()
        seconds = lab.run(result) if inspect.iscoroutine(result) else result
        require(lab.now - began == pytest.approx(2), "The lab's time didn't pass.")
        require(seconds == pytest.approx(2, abs=1e-5), "That is another clock.")
    return ""


@exercise
@new_process_per_call
def check_tally(tally):
    require([tally(), tally()] == [1, 2], "It lost count.")
    return ""


@pytest.fixture(params=["website", "jupyter"])
def page(request, monkeypatch):
    page = Page()
    if request.param == "jupyter":
        monkeypatch.setitem(sys.modules, "__main__", ModuleType("__main__"))
        page.cells.names = vars(sys.modules["__main__"])
    return page


@pytest.mark.parametrize("style", NAPS)
def test_an_answer_runs_on_the_labs_clock(page, style):
    page.run("from time import monotonic, sleep")
    page.run(NAPS[style])
    assert check_nap(page.cells.names["nap"]).outcome == "right"
    assert page.cells.names["sleep"] is time.sleep
    assert inspect.isbuiltin(time.sleep)


@pytest.mark.parametrize("style", TALLIES)
def test_python_state_does_not_reach_the_next_call(page, style):
    page.run(TALLIES[style])
    tally = page.cells.names["tally"]
    assert check_tally(tally).message.startswith("It lost count. Each call stands for another")
    assert [tally(), tally()] == [1, 2]  # the reader's own state is untouched, and does count


def test_constants_and_helpers_work_and_draw_no_advice(page):
    page.run("STEPS = {'one': [1]}\ndef step(): return STEPS['one'][0]\ndef tally(): return step()")
    tally = page.cells.names["tally"]
    assert new_process(tally)() == 1
    assert check_tally(tally).message == "It lost count."


def test_a_guard_follows_an_answer_and_not_the_rest_of_the_notebook(page):
    page.run("def step(): return 1\ndef tally(): return step()\ndef unrelated(): return 2")
    code = ReaderCode()
    new_process_per_call(lambda answer: code.add([answer]))(page.cells.names["tally"])
    assert {each.co_name for each in code.codes} == {"step", "tally"}


def test_a_new_process_has_another_hash(page):
    page.run("def code(word): return hash(word)")
    code = page.cells.names["code"]
    assert new_process(code, salt=1)("tea") != code("tea") == hash("tea")


def test_another_writer_gets_a_turn_before_every_step():
    db, turns = open_shop(), []
    update = "UPDATE products SET price = ?"
    with SingleLab() as lab:
        cache = lab.client()
        with before_each_step(cache, db, lambda: turns.append(db.in_transaction)):
            db.execute("SELECT 1")
            db.cursor().execute(update, [1])
            db.commit()
            with db:
                db.executemany(update, [[2]])
            db.executescript("SELECT 1")
            cache.get("tea")
    assert turns == [False, False, True, False, True, False, False]


def test_a_missing_helper_is_reported_at_its_line_and_explained(page):
    page.run("def helper():\n return decode('40')\ndef tally():\n return helper()")
    message = check_tally(page.cells.names["tally"]).message
    assert "in line 2: return decode('40') If decode comes from another answer" in message


@pytest.mark.parametrize(("source", "is_answer"), [("check_it(decode)", True), ("decode", False)])
def test_a_name_that_an_answers_cell_lacks_is_explained(page, source, is_answer):
    page.cells.names["check_it"] = print
    with pytest.raises(StopIteration):
        page.cells.run(0, source).send(None)
    assert ("If decode comes from another answer" in page.outputs[-1]["text"]) == is_answer


@pytest.mark.parametrize("source", ["check_it([SET, DEL])", "SET\ncheck_it()"])
def test_a_command_without_quotes_gets_only_the_advice_to_add_them(page, source):
    page.cells.names["check_it"] = print
    with pytest.raises(StopIteration):
        page.cells.run(0, source).send(None)
    assert page.outputs[-1]["text"].count("between quotes") == 1
    assert "another answer" not in page.outputs[-1]["text"]


def test_a_warning_is_not_taken_for_state(page):
    page.run("import warnings\ndef tally(): warnings.warn('careful'); return 1")
    with pytest.warns(UserWarning, match="careful"):
        assert check_tally(page.cells.names["tally"]).message == "It lost count."
