"""A reader can tell what each name in a visible cell is, without opening a hidden cell."""

import ast
import builtins
import inspect
import re
from importlib import import_module

import pytest

from book.alive.syntax import to_python
from book.tools.lessons import lessons
from book.tools.solutions import read_notebook
from redislab.labs.cells.names import name_usage
from tests.conventions.source_files import ROOT

each_lesson = pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.name)
WAITING = re.compile(r"\b(?:run_for|run_until|wait_until\w*|wait_for\w*|sleep)\(")
# The text right above an exercise says what its checker checks, and IPython defines `display`.
KNOWN = re.compile(r"check_\w+|display|_redis")


def is_visible(cell):
    return not {"hide-input", "parameters"} & set(cell.metadata.get("tags", []))


def is_python(cell):
    return cell.cell_type == "code" and not cell.source.startswith("%%")


def explanations(cells, position):
    """Return what explains a cell: its commented lines, and the prose around it."""
    prose = [(at, cell.source) for at, cell in enumerate(cells) if cell.cell_type == "markdown"]
    above = [text for at, text in prose if at < position]
    below = [text.split("\n#")[0] for at, text in prose if at > position][:1]
    paragraphs = re.sub(r"(?ms)^```.*?^```", "", "\n\n".join(above + below)).split("\n\n")
    comments = re.findall(r"(?m)(?:^|\s)#\s(.*(?:\n\s*#.*)*)", cells[position].source)
    return paragraphs, comments


def mentions(name, cells, position):
    """Return the paragraphs and the comments that name something."""
    paragraphs, comments = explanations(cells, position)
    word = re.compile(rf"(?<![\w.]){name}(?!\w)")
    spans = ((text, " ".join(re.findall(r"`([^`]+)`", text))) for text in paragraphs)
    return [text for text, code in spans if word.search(code)] + list(filter(word.search, comments))


def hidden_names(cells):
    """Yield the first visible use of each name that no visible cell has defined."""
    known = set(vars(builtins))
    for position, cell in enumerate(cells):
        if is_python(cell) and is_visible(cell):
            tree = ast.parse(to_python(cell.source))
            usage = name_usage(tree)
            # This counts a name as read if the cell binds it only in a block, such as a loop.
            targets = [node for node in ast.walk(tree) if isinstance(node, ast.Name)]
            known |= {node.id for node in targets if isinstance(node.ctx, ast.Store)}
            for name in sorted(set(usage.read) - known):
                if not KNOWN.fullmatch(name):
                    yield name, position
            known |= {*usage.read, *usage.bound}


def waiting_helpers(cells):
    """Return the functions of hidden cells and of the lesson's module that let time pass."""
    sources = {}
    for cell in filter(is_python, cells):
        for node in ast.walk(ast.parse(to_python(cell.source))):
            if isinstance(node, ast.FunctionDef) and not is_visible(cell):
                sources[node.name] = ast.unparse(node)
            elif isinstance(node, ast.ImportFrom) and node.module.startswith("redislab.lessons"):
                for alias in node.names:
                    helper = getattr(import_module(node.module), alias.name)
                    if inspect.isfunction(helper):
                        sources[alias.asname or alias.name] = inspect.getsource(helper)
    return {name for name, source in sources.items() if WAITING.search(source)}


@each_lesson
def test_name_from_a_hidden_cell_is_explained_where_it_first_appears(lesson):
    cells = read_notebook(lesson.path).cells
    unexplained = [name for name, at in hidden_names(cells) if not mentions(name, cells, at)]
    assert not unexplained, ", ".join(unexplained)


@each_lesson
def test_helper_that_waits_says_so(lesson):
    cells = read_notebook(lesson.path).cells
    silent, helpers = [], waiting_helpers(cells) - {"check"}
    for position, cell in enumerate(cells):
        if is_python(cell) and is_visible(cell):
            for name in sorted(each for each in helpers if re.search(rf"\b{each}\(", cell.source)):
                helpers.remove(name)
                said = " ".join([name, *mentions(name, cells, position)])
                if not KNOWN.fullmatch(name) and not re.search(r"(?i)wait", said):
                    silent.append(name)
    assert silent == []
