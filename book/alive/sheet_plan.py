"""Decide which cells of an exercise sheet have to run, and which outputs are stale.

The grader runs all cells from the top, and then reads the answers. The page gives the same results
but runs only what a cell depends on, so that a slow or broken answer holds up no other question.

A cell's version is a hash of its code and of the versions of the cells that it depends on. An
output is current as long as its cell has the version that produced it, and so is a variable.

An instructor's cell runs with the values that the cells of the sheet gave, whatever a student has
bound to those names since (`redislab/sheets/runner/givens.py`). So each such value counts as one
more variable, whose name begins with `GIVEN`.

Dependencies follow names. State inside a module, such as the seed of `random`, is not followed.
"""

import ast
import hashlib
import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import TypedDict

from book.alive.syntax import to_python
from redislab.labs.cells.names import NameUsage, name_usage

GIVEN = "given "

_KINDS_THAT_GIVE = frozenset({"setup", "given", "test"})
_READ_ONLY_CALLS = frozenset({"abs", "bool", "float", "int", "len", "print", "repr", "round"})
_REACH_ALL_NAMES = frozenset({"_redis", "eval", "exec", "globals", "locals", "vars"})
_PROVIDED_BY_PAGE = frozenset({"_redis", "display"})

Variables = Mapping[str, str | None]
"""The version of the cell that last changed each variable, or None if its value is of no use."""


class Cell(TypedDict):
    """A code cell as the page sends it. `kind` and `isOwn` are as in sheet-file.mjs."""

    code: str
    kind: str
    isOwn: bool
    hasFailed: bool


@dataclass(frozen=True)
class Step:
    """A cell's place in a run from the top.

    Attributes:
        needs: For each name that it reads, the index of the cell that last changed it, if any.
        changes: The names that it may bind, or whose values it may mutate.
        ancestors: The versions of all cells that it depends on.
    """

    version: str
    needs: dict[str, int | None]
    changes: set[str]
    ancestors: set[str]


def steps_of(cells: Sequence[Cell]) -> list[Step]:
    """Return a step for each cell. The cells are in the grader's order, with the checks last."""
    parsed = [_parse(cell["code"]) for cell in cells]
    bound = set[str]().union(*(code.names.bound for code in parsed))
    unbound = set[str]().union(*(code.names.read for code in parsed)) - bound - _PROVIDED_BY_PAGE
    volatile = set[str]().union(*(code.names.assigned_by_functions for code in parsed))
    steps: list[Step] = []
    changed_by: dict[str, int] = {}
    repeats = Counter[str]()
    mutable = set(volatile)
    captured: dict[str, set[str]] = {}  # the globals that calling a variable's value uses
    shared: dict[str, set[str]] = {}  # the variables that may hold a part of the same value
    for index, (cell, code) in enumerate(zip(cells, parsed, strict=True)):
        gives = cell["kind"] in _KINDS_THAT_GIVE
        names = _giving(code.names) if gives else code.names
        binds = names.bound | (unbound if code.imports_all else set())
        reads, touched = (_used(x, captured, gives=gives) for x in (names.read, code.touched))
        if gives:
            binds = _with_given(binds)
        if reads & _REACH_ALL_NAMES:
            reads, touched = reads | changed_by.keys(), touched | changed_by.keys()
        mutates = _closure(touched & mutable, shared) if cell["kind"] != "check" else set()
        # A name that isn't bound after all keeps its earlier value.
        reads |= mutates | (binds if cell["hasFailed"] else binds - names.replaced)
        if cell["kind"] != "setup":
            reads.add("sheet")  # it repairs the answers' lines
        needs = {name: changed_by.get(name) for name in sorted(reads)}
        parents = [steps[at] for at in dict.fromkeys(needs.values()) if at is not None]
        text = repr([cell["code"], *(parent.version for parent in parents)])
        ancestors = set[str]().union(*({each.version} | each.ancestors for each in parents))
        repeats[text] += 1  # two cells with the same code still make different objects
        version = hashlib.sha256(f"{repeats[text]}{text}".encode()).hexdigest()
        steps.append(Step(version, needs, binds | mutates, ancestors))
        changed_by |= dict.fromkeys(binds | mutates, index)

        # A drill's board is the student's work, so using it is no reason to make a new one.
        is_kept = cell["kind"] == "setup" or "sheet.stage(" in cell["code"]
        variables = set() if is_kept else names.bound - _with_given(code.immutable)
        inherited = set[str]().union(*(captured.get(name, ()) for name in reads))
        group = variables | mutates | (_with_given(code.aliased) & mutable)
        for name in names.replaced - reads:
            captured.pop(name, None)
            shared.pop(name, None)
            mutable -= {name} - volatile
            for others in shared.values():
                others.discard(name)
        mutable |= variables
        for name in group:
            shared.setdefault(name, set()).update(group)
        for name in binds | mutates:
            own = names.captured.get(name, set()) | names.assigned_by_functions
            if name in group:
                own = own.union(inherited, *names.captured.values())
            captured.setdefault(name, set()).update(own)
    return steps


def cells_to_run(steps: Sequence[Step], target: int, variables: Variables) -> list[int]:
    """Return the fewest cells, in order, after which the target has run as it does from the top."""
    queue = {target}
    while (missing := _first_missing(steps, sorted(queue), variables)) is not None:
        queue.add(missing)
    return sorted(queue)


def leftovers(step: Step, variables: Variables) -> list[str]:
    """Return the variables that a cell would read although no cell above it sets them."""
    return [name for name, source in step.needs.items() if source is None and name in variables]


def always_assigned(source: str) -> set[str]:
    """Return the names that a cell always binds."""
    return _parse(source).names.replaced


def finish(
    cells: Sequence[Cell], index: int, variables: Variables, *, has_failed: bool
) -> tuple[str, Variables]:
    """Return a cell's version and the variables after its run, which was planned with `cells`."""
    ran = list(cells)
    ran[index] = {**cells[index], "hasFailed": has_failed}
    steps = steps_of(ran)
    lost = steps[index].changes if has_failed else set()
    if has_failed and cells[index]["isOwn"]:
        # Later cells go on with what it has left. That is what a run from the top leaves only in
        # the variables that were prepared for it: any other may still have an older value.
        lost = lost - steps_of(cells)[index].needs.keys()
    return steps[index].version, _after(steps, index, variables, lost)


def _after(
    steps: Sequence[Step], index: int, variables: Variables, lost: Collection[str] = ()
) -> Variables:
    """Return the variables after a cell has run. Those that are `lost` are of no use."""
    step = steps[index]
    # What was made from the cell's earlier run still refers to that run's objects.
    outdated = {each.version for each in steps if step.changes and step.version in each.ancestors}
    dropped = leftovers(step, variables)
    kept = {
        name: None if version in outdated or name in dropped else version
        for name, version in variables.items()
    }
    return kept | dict.fromkeys(step.changes, step.version) | dict.fromkeys(lost)


def _first_missing(steps: Sequence[Step], queue: list[int], variables: Variables) -> int | None:
    """Return a cell whose result one of the queue would lack."""
    for index in queue:
        for name, source in steps[index].needs.items():
            if source is not None and variables.get(name) != steps[source].version:
                return source
        variables = _after(steps, index, variables)
    return None


def _with_given(names: set[str]) -> set[str]:
    return names | {GIVEN + name.removeprefix(GIVEN) for name in names}


def _giving(names: NameUsage) -> NameUsage:
    """Return the names of an instructor's cell, which binds the given values too."""
    captured = names.captured | {GIVEN + name: each for name, each in names.captured.items()}
    bound, replaced = _with_given(names.bound), _with_given(names.replaced)
    return replace(names, bound=bound, replaced=replaced, captured=captured)


def _used(names: set[str], captured: Mapping[str, set[str]], *, gives: bool) -> set[str]:
    """Return the names with the globals of their functions, and their given values if `gives`."""
    more = _closure(_with_given(names) if gives else names, captured)
    return more if more == names else _used(more, captured, gives=gives)


def _closure(names: set[str], links: Mapping[str, set[str]]) -> set[str]:
    more = names.union(*(links.get(name, ()) for name in names))
    return more if more == names else _closure(more, links)


@dataclass(frozen=True)
class _Code:
    """What a cell does with names.

    Attributes:
        touched: The names that it reads in a way that may mutate their values.
        aliased: The names whose values it only gives another name.
        immutable: The names that it binds to values that no other cell mutates.
    """

    names: NameUsage
    touched: set[str]
    aliased: set[str]
    immutable: set[str]
    imports_all: bool = False


@lru_cache(maxsize=512)
def _parse(source: str) -> _Code:
    try:
        tree = ast.parse(to_python(source))
        names = name_usage(tree)
    except SyntaxError, ValueError, RecursionError:
        # It may run all the same: as a `%%redis` session, or repaired, like `hits = 13 次`.
        words = set(re.findall(r"\w+", source.replace("%%redis", "_redis")))
        bound = set(re.findall(r"(?m)^(\w+)\s*[=＝]", source))  # noqa: RUF001 - as it is typed
        return _Code(NameUsage(words - bound, bound, bound), words - bound, set(), set())
    harmless: list[ast.AST] = []
    aliased, touched = set[str](), set[str]()
    for node in ast.walk(tree):  # parents come before their children
        match node:
            case ast.BinOp() | ast.UnaryOp() | ast.Compare() | ast.FormattedValue() | ast.Expr():
                harmless += ast.iter_child_nodes(node)
            case ast.Call(func=ast.Name(id=function)) if function in _READ_ONLY_CALLS:
                harmless += node.args
            case ast.Assign(targets=[ast.Name()], value=ast.Name(id=name) as value):
                harmless.append(value)
                aliased.add(name)
            case ast.AugAssign(target=ast.Name(id=name)):
                touched.add(name)
            case ast.Name(id=name, ctx=ast.Load()) if node not in harmless:
                touched.add(name)
    # A class has attributes, and a function may have a cache or a list as a default value.
    stateful = {
        node.name
        for node in tree.body
        if isinstance(node, ast.ClassDef)
        or (isinstance(node, ast.FunctionDef) and (node.decorator_list or node.args.defaults))
    }
    has_star = any(isinstance(node, ast.alias) and node.name == "*" for node in ast.walk(tree))
    read = names.read
    return _Code(names, touched & read, aliased & read, names.fixed - stateful, has_star)
