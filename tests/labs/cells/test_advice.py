"""A cell that runs out of order says which cell to run first. A reader's mistake doesn't."""

import json
import re
import sys

import pytest
from IPython.core.displaypub import CapturingDisplayPublisher
from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

from redislab import explain_errors
from redislab.labs.core import registry

CELLS = {
    "setup": "from redislab import explain_errors\nexplain_errors()",
    "intro": "from redislab import SingleLab\nstage = SingleLab()\nkey = 'a'",
    "create": "# Start a server\nlab = SingleLab()",
    "helpers": "client = lab.client()\ndef read():\n    return client.get(key)",
    "direct": "lab.client().set(key, 1)",
    "client": "client.ping()",
    "function": "assert read() == b'1'",
    "wait": "lab.wait_until(lambda state: client.exists(key), timeout=1)",
    "own lab": "with SingleLab() as own:\n    own.client().ping()",
    "magic": "%load_ext redislab",
    "no lab": "below = len(key)",
}
LESSON = {
    "question": "from redislab.views import check, predict\nguess = predict('?', unit='keys')",
    "count": "client.incr('n')",
    "one": "assert client.get('n') == b'1'",
    "until one": "lab.wait_until(lambda state: client.get('n') == b'1', timeout=1)",
    "answer": "# The answer\ncheck(guess, 4711,\n      seen=1 / (2 - int(client.get('n'))))",
}
USERS_OF_THE_LAB = ["direct", "client", "function", "wait"]
RERUN_ADVICE = "the cell that begins with “# Start a server”, and run the cells from there"


class Notebook:
    """Runs cells in IPython with their IDs, as JupyterLab does."""

    def __init__(self, shell):
        self.shell = shell
        self.current = ("", 0)

    def run(self, cell, source=None):
        """Run a cell, and return its error and the advice that it got."""
        self.shell.display_pub = publisher = CapturingDisplayPublisher()
        self.current = (cell, self.shell.execution_count)
        result = self.shell.run_cell(source or CELLS[cell], store_history=True, cell_id=cell)
        advice = [output["data"]["text/plain"] for output in publisher.outputs]
        return result.error_before_exec or result.error_in_exec, advice

    def run_all(self, cells=CELLS):
        for cell in cells:
            assert self.run(cell) == (None, [])

    def advice(self, cell, source=None):
        """Run a cell that must fail, and return its advice, or None."""
        error, advice = self.run(cell, source)
        assert error is not None
        assert len(advice) <= 1
        return advice[0] if advice else None


@pytest.fixture
def notebook(tmp_path, monkeypatch):
    cells = [{"id": cell, "cell_type": "code", "source": [code]} for cell, code in CELLS.items()]
    (tmp_path / "lesson.ipynb").write_text(json.dumps({"cells": cells}))
    monkeypatch.setenv("JPY_SESSION_NAME", str(tmp_path / "lesson.ipynb"))
    monkeypatch.setitem(sys.modules, "__main__", sys.modules["__main__"])  # IPython replaces it
    shell = InteractiveShell.instance(config=Config(HistoryManager={"enabled": False}))
    shell.InteractiveTB.set_mode("Minimal")
    notebook = Notebook(shell)
    monkeypatch.setattr(registry, "_cell", lambda: notebook.current)
    monkeypatch.setattr(registry, "_labs_by_cell", {})
    yield notebook
    for lab in registry.registered():
        lab.close()
    InteractiveShell.clear_instance()


@pytest.mark.parametrize("cell", USERS_OF_THE_LAB)
@pytest.mark.parametrize("change", ["lab.close()", "lab.kill()", "lab.close(); lab = stage.nodes"])
def test_second_run_names_the_cell_that_created_the_lab(notebook, cell, change):
    notebook.run_all()
    assert notebook.run("later", change) == (None, [])
    assert RERUN_ADVICE in notebook.advice(cell)


def test_timeout_in_a_second_run_names_the_cell_and_the_advice_works(notebook):
    notebook.run_all()
    notebook.run("later", "client.flushall()")
    assert RERUN_ADVICE in notebook.advice("wait")
    notebook.run_all(list(CELLS)[2:])


@pytest.mark.parametrize("later", ["client.delete('b')", "lab = SingleLab()"])
def test_second_run_that_succeeds_after_a_later_cell_says_where_to_start_over(notebook, later):
    notebook.run_all([*list(CELLS)[:5], "direct"])
    notebook.run("later", later)
    error, [advice] = notebook.run("direct")
    assert error is None
    assert advice.startswith("Later cells have used this lab")
    assert RERUN_ADVICE in advice
    notebook.run_all(list(CELLS)[2:])


def test_running_all_cells_again_or_an_edited_cell_gets_no_advice(notebook):
    notebook.run_all([*CELLS, *CELLS, "own lab", "no lab"])
    assert notebook.run("direct", "lab.client().set(key, 2)") == (None, [])


def test_running_all_cells_after_skipping_one_gets_no_advice(notebook):
    cells = list(CELLS)[:6]
    notebook.run_all(cell for cell in cells if cell != "direct")
    assert [notebook.run(cell) for cell in cells] == [(None, [])] * len(cells)


@pytest.mark.parametrize("source", ["%redis PING", "%%redis\nPING"])
def test_magic_from_a_skipped_cell_names_that_cell(notebook, source):
    notebook.run_all(["setup"])
    assert "“%load_ext redislab”" in notebook.advice("no lab", source)


def test_new_cell_that_uses_a_closed_lab_gets_advice(notebook):
    notebook.run_all()
    notebook.run("later", "lab.close()")
    assert RERUN_ADVICE in notebook.advice("new", "client.get('b')")


@pytest.mark.parametrize(
    ("cell", "source"),
    [
        ("direct", "lab.client().sett(key, 1)"),
        ("direct", "lab.client("),
        ("direct", "labb.client()"),
        ("direct", "below"),  # running the cells above wouldn't help
        ("new", "client.lpush(key, 1)"),
        ("new", "lab.kill(); client.ping()"),
        ("new", "own.client()"),  # its own cell closes it
    ],
)
def test_ordinary_mistake_gets_no_advice_however_often_it_runs(notebook, cell, source):
    notebook.run_all(list(CELLS)[:-1])
    assert [notebook.advice(cell, source) for _ in range(2)] == [None, None]


def test_mistake_in_an_edited_function_gets_no_advice(notebook):
    notebook.run_all()
    notebook.run("helpers", CELLS["helpers"].replace("get", "gte"))
    assert notebook.advice("function") is None


@pytest.mark.parametrize("cell", ["own lab", "no lab"])
def test_second_run_without_another_cells_lab_says_to_run_the_cells_above(notebook, cell):
    notebook.run_all()
    notebook.run("later", "key = SingleLab = None")
    assert "Run All Above Selected Cell" in notebook.advice(cell)


def test_name_from_a_skipped_cell_says_how_to_run_the_cells_above(notebook):
    notebook.run_all(["setup"])
    advice = notebook.advice("direct")
    assert advice.startswith("lab comes from a cell above that hasn't run")
    assert "“# Start a server”" in advice
    assert "Run All Above Selected Cell" in advice


def test_name_from_a_failed_cell_points_to_that_cell(notebook):
    notebook.run_all(["setup"])
    notebook.advice("create")
    assert notebook.advice("direct").startswith("lab comes from a cell above that failed")


def test_deleted_name_is_not_blamed_on_a_cell_that_has_not_run(notebook):
    notebook.run_all()
    notebook.run("later", "del client")
    assert notebook.advice("client").startswith("This can happen after")


def test_name_error_without_a_saved_notebook_gets_no_advice(notebook, tmp_path):
    (tmp_path / "lesson.ipynb").unlink()
    notebook.run_all(["setup"])
    assert notebook.advice("direct") is None


@pytest.mark.parametrize("source", [CELLS["setup"], "%load_ext redislab"])
def test_switching_it_on_twice_gives_the_advice_once(notebook, source):
    for _ in range(2):
        assert notebook.run("setup", source) == (None, [])
    assert notebook.advice("direct")


@pytest.fixture(params=["saved", "unknown file"])
def lesson(request, notebook, tmp_path):
    """A notebook with a question, which has run up to the cell that counts."""
    sources = {cell: CELLS[cell] for cell in list(CELLS)[:4]} | LESSON
    cells = [{"id": cell, "cell_type": "code", "source": code} for cell, code in sources.items()]
    cells[-1]["metadata"] = {"tags": ["hide-input"]}
    (tmp_path / "lesson.ipynb").write_text(json.dumps({"cells": cells}))
    if request.param != "saved":
        (tmp_path / "lesson.ipynb").unlink()
    notebook.shell.InteractiveTB.set_mode("Context")
    for cell in list(sources)[:6]:
        assert notebook.run(cell, sources[cell]) == (None, [])
    return notebook


@pytest.mark.parametrize("cell", ["one", "until one", "answer"])
def test_first_error_after_another_cell_ran_twice_says_where_to_start_over(lesson, cell):
    lesson.run("count", LESSON["count"])
    assert RERUN_ADVICE in lesson.advice(cell, LESSON[cell])


def test_error_after_a_skipped_cell_says_where_to_start_over(notebook):
    notebook.run_all(list(CELLS)[:4])
    assert RERUN_ADVICE in notebook.advice("function")


def test_timeout_shows_the_cells_line_and_the_condition_but_not_the_lab(lesson, capsys):
    lesson.run("count", LESSON["count"])
    capsys.readouterr()
    lesson.run("until one", f"marker = 4711\n{LESSON['until one']}")
    shown = re.sub(r"\x1b\[[\d;]*m", "", capsys.readouterr().out)
    assert re.findall(r"(?m)^(?:Cell|File) .*?(line \d+)?$", shown) == ["line 2"]
    assert shown.strip().endswith(
        "TimeoutError: the condition did not hold within 1 s: client.get('n') == b'1'"
    )
    lesson.run("details", "%tb")
    assert "last seen: Snapshot" in capsys.readouterr().out


def confirmations(lesson, seen):
    """Run an answer cell, and return the texts of its verdict and its finding."""
    source = f"""# The answer
from redislab.views.findings import Finding
texts = [str(check(guess, 1, seen={seen})), str(Finding("It is one.", {seen} == 1))]"""
    assert lesson.run("check", source) == (None, [])
    return lesson.shell.user_ns["texts"]


@pytest.mark.parametrize(
    ("failing", "seen"),
    [
        ("# Wait\nlab.wait_until(lambda state: False, timeout=1)", "client.exists('n')"),
        ("lab.run_for(1); raise KeyboardInterrupt", "client.exists('n')"),
        ("lab.run_for(", "client.exists('n')"),
        ("found = 1 / 0", "found"),
        ("found = (", "found"),
        ("found = 1 / 0", "copy"),
    ],
)
def test_run_that_did_not_finish_gets_no_tick_until_it_has(lesson, failing, seen):
    assert lesson.run("step", "found = len('a')") == (None, [])
    assert lesson.run("step", failing)[0] is not None
    assert lesson.run("figure", "# A figure\ncopy = found; lab.now") == (None, [])
    for text in confirmations(lesson, seen) + confirmations(lesson, seen):
        assert "✓" not in text
        assert f"“{failing.splitlines()[0]}” didn't finish" in text
    lesson.run("step", "found = len('b')")
    assert all("✓" in text for text in confirmations(lesson, seen))


@pytest.mark.parametrize("cells", [["1 / 0"], ["lab.typo", "client.set('n', 1)"]])
def test_failure_that_is_not_part_of_the_run_leaves_the_tick(lesson, cells):
    for source in cells:
        lesson.run(source, source)
    assert all("✓" in text for text in confirmations(lesson, "client.exists('n')"))


def test_interrupt_is_not_blamed_on_an_edit(lesson):
    lesson.run("count", LESSON["count"])
    assert lesson.advice("count", "client.ping(); raise KeyboardInterrupt") is None
    assert "didn't finish" in lesson.advice("until one", LESSON["until one"])


@pytest.mark.parametrize("lesson", ["saved"], indirect=True)
def test_error_in_a_hidden_cell_does_not_show_its_code(lesson, capsys):
    lesson.run("count", LESSON["count"])
    capsys.readouterr()
    lesson.run("answer", LESSON["answer"])
    assert capsys.readouterr().out == "ZeroDivisionError: division by zero\n"


@pytest.mark.parametrize(
    "source", ["4711 / 0", "# Mine\n4711 / 0", "4711 +", "raise TimeoutError(4700 + 11 or 4711)"]
)
def test_error_in_the_readers_code_shows_that_code_and_none_of_ipython(lesson, capsys, source):
    capsys.readouterr()
    assert lesson.advice("new", source) is None
    shown = capsys.readouterr().out
    assert "Cell" in shown
    assert "4711" in shown
    assert "interactiveshell" not in shown


def test_outside_ipython_it_does_nothing(monkeypatch):
    monkeypatch.delitem(sys.modules, "IPython")
    explain_errors()
    assert "IPython" not in sys.modules
