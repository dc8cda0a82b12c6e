"""`incident-test` names the part and the line of a mistake in an author's file."""

import inspect

import pytest

from redislab import cli
from redislab.incidents import Incident
from redislab.incidents.loading import load_incident
from tests.incidents.test_guide import SOURCE
from tests.tiers import sweep

FIELDS = list(inspect.get_annotations(Incident))
METHODS = [name for name, each in vars(Incident).items() if inspect.isfunction(each)]
RETURNING = ["build", "symptoms", "costs", "hints", "clues", "cause"]
CALLED = [*RETURNING, "prepare", "strike"]
LAST_LINE = len(SOURCE.splitlines())


@pytest.fixture
def problem(tmp_path, capsys):
    """Return a function that tests a file, which must fail, and returns the output."""

    def run(source, trial="story"):
        (tmp_path / "leak.py").write_bytes(source if isinstance(source, bytes) else source.encode())
        assert cli.main(["incident-test", str(tmp_path / "leak.py"), "--seeds=1", "--only", trial])
        return "".join(capsys.readouterr())

    return run


def with_part(name, code):
    """Return the example with a part replaced by code, in the line after `LAST_LINE`."""
    others = SOURCE.replace(f"def {name}(", f"def old_{name}(")
    return others.replace(f"\n    {name} = ", f"\n    old_{name} = ") + f"    {code}\n"


@pytest.mark.parametrize("name", [*FIELDS, *METHODS])
@pytest.mark.parametrize("value", ["('text',)", "b'text'", "[5]", "{'a'}"])
def test_every_field_and_method_refuses_a_wrong_type(problem, name, value):
    output = problem(with_part(name, f"{name} = {value}"))
    assert f"leak.py, line {LAST_LINE + 1}: `{name}` must be " in output


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "result"),
    sweep(
        [(name, result) for name in RETURNING for result in ("None", "[5]", "5")]
        + [(name, "'text'") for name in RETURNING if name != "cause"],
        always=[*((name, "None") for name in RETURNING if name != "costs"), ("costs", "'text'")],
    ),
)
def test_every_method_refuses_a_wrong_result(problem, name, result):
    source = with_part(name, f"def {name}(self, *_): return {result}")
    output = problem(source, "fix close_connections" if name == "costs" else "story")
    assert f"leak.py, line {LAST_LINE + 1}: `{name}` must return " in output
    assert ("Is a `return` missing?" in output) == (result == "None")


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "code"),
    sweep(
        [(name, code) for name in CALLED for code in ("def {}(): pass", "async def {}(*_): pass")],
        always=[("build", "def {}(): pass"), ("prepare", "async def {}(*_): pass")],
    ),
)
def test_every_method_refuses_a_wrong_definition(problem, name, code):
    trial = "fix close_connections" if name == "costs" else "story"
    output = problem(with_part(name, code.format(name)), trial)
    assert f"leak.py, line {LAST_LINE + 1}: `{name}` " in output


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ('"stop reports"', '"stop report"', "there is no 'report'"),
        ("self.node = lab.find()", "self.node = lab.find(); self.briefing = 'a',", "the comma"),
        ('note("The reports run, and then the shop is deployed.")', "note(None)", "takes a string"),
        ('("no", "yes")', '("no")', "a tuple of strings"),
        ('Clue("ops", "log shop"', 'Clue("ops", "log shops"', "there is no 'shops'"),
        ('Clue("ops", "log shop"', 'Clue("redis-9", "INFO"', "`clues` has `INFO` at redis-9"),
    ],
)
def test_other_mistakes_are_located(problem, old, new, message):
    assert old in SOURCE
    output = problem(SOURCE.replace(old, new), "shortcut")
    assert message in output
    assert "leak.py, line" in output


def test_utf_16_is_named_and_a_byte_order_mark_is_read(problem, tmp_path):
    for encoding in ("utf-16", "utf-16-le", "utf-16-be"):
        assert "UTF-16 does. Save it as UTF-8." in problem(SOURCE.encode(encoding))
    (tmp_path / "marked.py").write_text(SOURCE, encoding="utf-8-sig")
    assert load_incident(str(tmp_path / "marked.py")).name == "leak"


@pytest.mark.parametrize(
    ("statement", "is_beside"),
    [("import my_helper", True), ("from . import my_helper", True), ("import my_other", False)],
)
def test_module_beside_the_file_is_named_as_the_cause(problem, tmp_path, statement, is_beside):
    (tmp_path / "my_helper.py").touch()
    output = problem(f"{statement}\n{SOURCE}")
    assert "leak.py, line 1: " in output
    assert ("the modules beside it aren't found" in output) == is_beside
