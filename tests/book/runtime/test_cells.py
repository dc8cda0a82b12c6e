"""Tests of the website's cell runner under CPython: output, errors, limits and completion."""

import asyncio
import re
from typing import NamedTuple

import nbformat
import pytest

from book.alive import cells, output
from book.alive.completion import complete
from book.alive.syntax import required_cells
from book.tools.lessons import lessons
from tests.conventions.source_files import ROOT


class Output(NamedTuple):
    kind: str
    text: str


class Run(NamedTuple):
    ok: bool
    shown: list[Output]


class FakePage:
    """Runs cells, and records the messages that they send to the page."""

    def __init__(self):
        self.messages = []
        self.shared = {}
        self.cells = cells.Cells(
            lambda **message: self.messages.append(message), self.register_view
        )

    def register_view(self, name, view):
        self.shared[name] = view
        return {"type": "open"}

    def run(self, source, cell=1, **options):
        self.messages.clear()
        self.outcome = asyncio.run(self.cells.run(cell, source, **options))
        shown = [
            Output(entry["kind"], entry.get("text", entry.get("html", "")))
            for entry in self.messages
        ]
        return Run(self.outcome == "ok", shown)


@pytest.fixture(scope="module")
def page():
    page = FakePage()
    assert page.run('from redislab import SingleLab\nlab = SingleLab("sim")') == (True, [])
    return page


def test_a_cell_prints_and_shows_its_last_value(page):
    assert page.run("x = 6\nprint(x)\nx * 7") == (True, [("text", "6\n"), ("text", "42\n")])
    assert page.run("x * 7;") == (True, [])
    assert page.run("'größer';  # a comment") == (True, [])
    assert page.run("x * 7  # a comment;") == page.run("x * 7")
    assert page.run("import asyncio\nawait asyncio.sleep(0, x)") == (True, [("text", "6\n")])
    assert page.run("lab.view()").shown[0].kind == "view"
    assert len(page.shared) == 1


def test_redis_magics_work_as_in_jupyter(page):
    assert page.run('%redis SET a "b c"').shown == [("text", "OK\n")]
    assert 'GET a\n"b c"' in page.run("%%redis\n# a comment\nGET a").shown[0].text
    assert page.run("text = '''\n%redis GET a\n'''\ntext").shown == [
        ("text", "'\\n%redis GET a\\n'\n")
    ]
    ok, shown = page.run("!ls")
    assert (ok, shown[0].kind) == (False, "error")


def test_error_traceback_lists_the_lines_of_the_cell(page):
    ok, shown = page.run("def bad():\n    lab.kill('nobody')\n\nbad()", cell=7)
    assert not ok
    assert shown[0].text == "line 4:  bad()\nline 2:  lab.kill('nobody')\nraised by find()"
    assert "nobody" in page.messages[0]["title"]


def test_an_error_names_no_cell_by_a_number_that_the_page_does_not_show(page):
    assert page.run("x = 1\nx +", cell=4).shown[0].text.startswith("line 2:\n    x +\n")
    page.run("def half(n):\n    return n / 0", cell=4)
    [error] = page.run("half(1)", cell=5).shown
    assert error.text.endswith("line 2 of the cell that defines half():  return n / 0")


@pytest.mark.parametrize(
    "line",
    ["SET name Ada", "set name 'Ada L'", "hgetall user:1", "KEYS *", "PING", "redis-cli GET name"],
)
def test_a_redis_command_gets_a_hint_that_works(page, line):
    *_, advice, suggested = page.run(f"x = 1\n{line}").shown[0].text.splitlines()
    assert "looks like a Redis command" in advice
    assert suggested == f"%redis {line.removeprefix('redis-cli ')}"
    assert page.run(suggested).ok


@pytest.mark.parametrize("line", ["keys = [1,", "set(1 2)", "time *= ", "print x", "info.x", "nil"])
def test_a_mistake_in_python_is_not_taken_for_a_redis_command(page, line):
    ok, shown = page.run(line)
    assert not ok
    assert "Redis" not in shown[0].text


def test_parameters_cell_forces_the_sim_world(page):
    assert page.run('world = "live"', parameters=True).shown == [("note", cells.SIM_WORLD_NOTE)]
    assert page.cells.names["world"] == "sim"


def test_completion_suggests_attributes_and_keyword_arguments(page):
    def completions(before):
        start, found = complete(page.cells.names, before)
        return start, [entry["label"] for entry in found]

    assert completions("lab.ki") == (4, ["kill"])  # not `kind`, a deprecated alias
    page.run("node = lab.find()")
    assert "name" in completions("node.na")[1]
    assert completions("lab.kill(no")[1][0] == "node="
    assert completions("nothing.here") == (8, [])


def test_exercise_requires_only_the_cells_it_depends_on():
    before = ["import re", "seed = 1", "from redislab import SingleLab\nlab = SingleLab()",
              "other = 5", "lab.kill()", "print(seed)"]  # fmt: skip
    assert required_cells("SingleLab(seed=seed)", before) == [1, 2]
    assert required_cells("lab.restart()", before) == [2, 4]
    assert required_cells("1 / 0", before) == []


@pytest.mark.parametrize(
    ("before", "source", "expected"),
    [
        (["import re", "import re\nslow()"], "import re\nre.escape('')", []),
        (["import re\nslow()", "import re"], "re.escape('')", [1]),
        (["lab = A()", "lab.kill()", "lab = B()"], "lab.now", [2]),
        (["lab = A()"], "with B() as lab:\n    lab.kill()", []),
        (["lab = A()", "def f(lab):\n    lab.kill()"], "lab.now", [0]),
        (["n = A()"], "[n for n in range(3)], lambda n: n", []),
        (["n = A()"], "for n in range(3):\n    print(n)", []),
        (["n = A()", "def f():\n    n = 1", "[n for n in 'ab']"], "n", [0]),
        # The cases below look similar, but do need their cells.
        (["n = A()"], "[n for n in n], lambda n=n: n", [0]),
        (["n = 1", "n += 1", "n = n * 2"], "n += 1", [0, 1, 2]),
        (["n = 1", "if x:\n    n = 2", "for n in x:\n    pass"], "n", [0, 1, 2]),
        (["n = 1", "try:\n    n = f()\nexcept E:\n    pass"], "n", [0, 1]),
        (["n = 1", "n: int"], "n", [0, 1]),
        (["import a.b", "import a.c"], "a.b", [0, 1]),
        (["max = 3"], "max", [0]),
        (["x = None", "x = []", "x.append(1)"], "x", [1, 2]),
        (["def f():\n    return lab", "lab = A()"], "f()", [0, 1]),
        (["def f():\n    return lab", "g = f", "lab = A()"], "g()", [0, 1, 2]),
        (["lab = A()", "def f():\n    lab.kill()", "f()"], "lab.now", [0, 1, 2]),
        (["n = 0", "def f():\n    global n\n    n = 1", "f()"], "n", [0, 1, 2]),
    ],
)
def test_required_cells_follow_scopes_and_rebinding(before, source, expected):
    assert required_cells(source, before) == expected


@pytest.mark.parametrize(
    ("source", "limit"),
    [
        ("for _ in range(5000): print('x')", "1,000 lines"),
        ("print('x\\n' * 5000)", "1,000 lines"),
        ("for _ in range(200_000): print('x', end='')", "100,000 characters"),
        ("'x' * 1_000_000", "100,000 characters"),
        ("list(range(5000))", "1,000 lines"),
        ("for _ in range(500): print(1); print(2, file=sys.stderr)", "50 outputs"),
        ("for _ in range(500): display(Table(('a',), ((1,),)))", "50 outputs"),
        ("Table(('a',), (('x' * 6_000_000,),))", "5 MB"),
    ],
)
def test_output_is_capped_with_one_note(source, limit):
    page = FakePage()
    ok, shown = page.run(f"import sys\nfrom redislab.views import Table\n{source}")
    assert ok
    assert [kind for kind, _ in shown].count("note") == 1
    assert shown[-1] == (
        "note",
        f"A cell shows at most {limit}. The rest of its output is left out.",
    )
    text = "".join(text for _, text in shown[:-1])
    assert len(text) <= output.CHARACTERS_MAX
    assert text.count("\n") <= output.LINES_MAX
    assert page.run("print('again')") == (True, [("text", "again\n")])


def test_output_up_to_the_limit_is_complete(page):
    shown = page.run("for n in range(1000): print(n)").shown
    assert shown == [("text", f"{n}\n") for n in range(1000)]


def test_partial_line_is_flushed_before_later_output(page):
    run = page.run("from redislab.views import Table\nprint('a', end='')\nTable(('b',), ())")
    assert [kind for kind, _ in run.shown] == ["text", "html"]
    assert [kind for kind, _ in page.run("print('a', end='')\n1 / 0").shown] == ["text", "error"]


def test_a_huge_error_is_shortened(page):
    page.run("def f(): f()\nf()")
    assert len(page.messages[0]["text"].splitlines()) <= 22
    page.run("raise ValueError('x' * 1_000_000)")
    assert len(page.messages[0]["title"]) <= 2000


def test_a_missing_program_is_not_shown_as_an_exception(page, monkeypatch):
    monkeypatch.setenv("REDISLAB_SERVER", "no-such-server")
    assert page.run("SingleLab('redis')") == (False, [])
    assert page.outcome == "needs-machine"


@pytest.mark.end_to_end
def test_a_failing_cell_leaves_the_lab_and_view_of_its_last_good_run_open():
    page = FakePage()
    source = "from redislab import SentinelLab\nSentinelLab().view()"
    page.run(source)
    (first,) = page.shared.values()
    page.run(f"{source}\n1 / 0")
    assert not first.is_over
    assert page.run(source, quiet=True) == (True, [])
    page.cells.restart()
    assert not first.is_over
    page.run(source)
    assert first.is_over


def test_restart_clears_the_variables():
    page = FakePage()
    page.run("x = 1")
    page.cells.restart()
    assert not page.run("x").ok


def test_restart_undoes_a_seed():
    page, drawn = FakePage(), []
    for _ in range(2):
        page.run("import random\nrandom.seed(1)")
        page.cells.restart()
        drawn.append(page.run("import random\nrandom.getrandbits(128)").shown)
    assert drawn[0] != drawn[1]


def test_next_run_undoes_the_assignments_of_a_temporary_one():
    page = FakePage()
    page.run("x = 1\ndef get(): return x")
    assert page.run("x = y = 2\nget()", temporary=True).shown == [("text", "2\n")]
    assert page.run("get(), 'y' in globals()").shown == [("text", "(1, False)\n")]


def test_code_is_isolated_unless_it_reads_a_mutable_variable_of_the_lesson():
    page = FakePage()
    page.run("import re\nseed, keys = 1, []\ndef check(x): pass")
    page.run("keys = 1\nmine = []", temporary=True)
    expected = {
        "check(re.escape(str(seed)))": True,
        "mine.append(1)": True,
        "def f(keys): keys.pop()": True,
        "not Python!": True,
        "keys.append(1)": False,
        "def f(): keys.pop()": False,
        "%redis INCR n": False,
    }
    assert {source: page.cells.is_isolated(source) for source in expected} == expected


USES_REAL_PROGRAMS = re.compile(
    r'server_here\(|missing_program\(|attach\(|measure_memory_release\(|\.cjs"|"live"|"redis"'
)


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.name)
def test_needs_machine_tag_is_only_on_cells_that_depend_on_real_programs(lesson):
    notebook = nbformat.read(lesson.path, as_version=4)
    earlier = []
    for cell in notebook.cells:
        if "needs-machine" in cell.metadata.get("tags", []):
            assert USES_REAL_PROGRAMS.search(cell.source) or required_cells(cell.source, earlier), (
                cell.source
            )
            earlier.append(cell.source)
