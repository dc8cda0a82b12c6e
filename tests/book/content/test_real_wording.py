"""No lesson calls our server "real", whether or not the book was built with Redis installed."""

import ast
import inspect
import re
from importlib import import_module

import pytest
from IPython.core.inputtransformer2 import TransformerManager

from tests.book.content.test_lessons import LESSON_PARAMS, read_cells
from tests.lessons.test_structure import module_name

# "Real sockets" and "real time" are true of our server, too.
REAL_PROGRAM = re.compile(
    r"(?i)\breal\W+(redis|server|master|replica|sentinel|cluster|node|shard|process|program"
    r"|proxy|proxies|nutcracker|twemproxy|one)"
)
# Without Redis, the cell below this text shows figures that were recorded on Redis.
TRUE_IN_EVERY_BUILD = ("Suppose a real Redis server holds", "Sizes are rounded up to a block")


def names_in(node):
    return {each.id for each in ast.walk(node) if isinstance(each, ast.Name)}


def unguarded_claims(source, functions=()):
    """Return the strings that mention a real program, and can be shown when none is installed.

    A use of one of the `functions` counts as such a string.
    """
    tree = ast.parse(TransformerManager().transform_cell(source))
    guards = {"server_here"}
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign) and "server_here" in names_in(node.value):
            guards |= names_in(node.targets[0])

    def requires_redis(test):
        match test:
            case ast.BoolOp(op=ast.And()):
                return any(map(requires_redis, test.values))
            case ast.Compare(ops=[ast.Eq()], comparators=[ast.Constant("redis")]):
                return True
            case ast.Name(name) | ast.Call(func=ast.Name(name)):
                return name in guards
        return False

    guarded = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.If | ast.IfExp) and requires_redis(node.test):
            body = node.body if isinstance(node, ast.If) else [node.body]
            guarded |= {inner for each in body for inner in ast.walk(each)}
    guarded |= {node.value for node in ast.walk(tree) if is_docstring(node)}
    uses = [node for node in ast.walk(tree) if isinstance(node, ast.Name) and node not in guarded]
    return [node.id for node in uses if node.id in functions] + [
        node.value
        for node in ast.walk(tree)
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in guarded
        if REAL_PROGRAM.search(node.value) and "isn't installed" not in node.value
    ]


def is_docstring(node):
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)


def claiming_functions(lesson):
    """Return the functions of a lesson's module that rely on their caller to check for Redis."""
    module = ast.parse(inspect.getsource(import_module(module_name(lesson))))
    sources = {x.name: ast.unparse(x) for x in module.body if isinstance(x, ast.FunctionDef)}
    found = set()
    while (more := {name for name in sources if unguarded_claims(sources[name], found)}) != found:
        found = more
    return found


def introductions(lesson):
    """Yield the last paragraph of each text cell, with the code that follows it."""
    text, code = "", ""
    for cell in read_cells(lesson.path):
        if cell.cell_type == "code":
            code += f"{cell.source}\n"
            continue
        if code:
            yield text, code
        text, code = cell.source.strip().split("\n\n")[-1], ""


@pytest.mark.parametrize(
    ("source", "claims"),
    [
        ('print("a real master")', 1),
        ('print(f"{n} real Redis servers")', 1),
        ('print("on real sockets")', 0),
        ('if server_here():\n    print("real Redis")', 0),
        ('if not server_here():\n    print("real Redis")', 1),
        ('if server_here():\n    pass\nelse:\n    print("real Redis")', 1),
        ('where = "redis" if server_here() else "live"\nprint("real Redis")', 1),
        ('print("real Redis" if where == "redis" else "a real server")', 1),
    ],
)
def test_only_a_check_for_redis_guards_a_claim(source, claims):
    assert len(unguarded_claims(source)) == claims


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_code_calls_a_program_real_only_if_redis_is_installed(lesson):
    cells = read_cells(lesson.path)
    sources = [cell.source for cell in cells if cell.cell_type == "code"]
    functions = claiming_functions(lesson)
    assert [claim for source in sources for claim in unguarded_claims(source, functions)] == []


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_text_that_calls_an_output_real_has_code_that_looks_for_redis(lesson):
    for text, code in introductions(lesson):
        if REAL_PROGRAM.search(text) and not text.startswith(TRUE_IN_EVERY_BUILD):
            assert "server_here()" in code, text


@pytest.mark.parametrize("lesson", LESSON_PARAMS)
def test_a_cell_under_try_it_on_real_redis_looks_for_redis(lesson):
    cells = read_cells(lesson.path)
    [index] = [n for n, cell in enumerate(cells) if "## Try it on real Redis\n" in cell.source]
    _, next_heading, _ = (
        cells[index].source.partition("## Try it on real Redis\n")[2].partition("\n## ")
    )
    if not next_heading and cells[index + 1].cell_type == "code":
        assert "server_here()" in cells[index + 1].source
