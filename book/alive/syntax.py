"""Static analysis of cell code: translate `%redis`, and find the cells that a cell depends on."""

import ast
import builtins
import codeop
from collections.abc import Mapping, Sequence

from redislab.i18n import tr
from redislab.labs.cells.names import NameUsage, name_usage


def to_python(source: str) -> str:
    """Return a cell's code as plain Python, with `%redis` translated to a function call.

    Raises SyntaxError for other IPython commands, which the page does not support.
    """
    lines = source.splitlines()
    for number, line in enumerate(lines):
        stripped = line.strip()
        if not stripped.startswith(("%", "!")) or not _at_statement_start(lines[:number]):
            continue
        indent = line[: len(line) - len(line.lstrip())]
        if stripped.startswith("%redis "):
            lines[number] = f"{indent}_redis({stripped[len('%redis ') :]!r})"
        elif stripped == "%load_ext redislab":
            lines[number] = f"{indent}pass"
        else:
            raise SyntaxError(
                tr(
                    "line {line}: {command} works only in Jupyter",
                    line=number + 1,
                    command=stripped.split()[0],
                )
            )
    return "\n".join(lines)


def _at_statement_start(lines: list[str]) -> bool:
    """Whether a new statement begins after these lines."""
    text = "\n".join(line for line in lines if not line.strip().startswith(("%", "!")))
    try:
        return codeop.compile_command(f"{text}\n\n", "<cell>", "exec") is not None
    except SyntaxError, ValueError, OverflowError:
        return True


def required_cells(source: str, before: Sequence[str]) -> list[int]:
    """Return the indexes of the earlier cells that must run before `source`.

    For each name that it takes from earlier cells, these are the cell that last bound the name, and
    the cells since then that use the variable, because they may have mutated its value. Calling a
    function uses the function's globals. Dependencies are followed transitively.
    """
    cells = [_name_usage(text) for text in (*before, source)]
    volatile = set[str]().union(*(cell.assigned_by_functions for cell in cells))
    fixed = set(vars(builtins))
    captured: dict[str, set[str]] = {}
    reads, changes = [], []
    for cell in cells:
        reads.append(_with_captured(cell.read, captured))
        changes.append(cell.bound | (reads[-1] - (fixed - volatile)))
        # A variable may hold a function, so it inherits the globals of all that its cell mentions.
        inherited = set[str]().union(*(captured.get(name, ()) for name in reads[-1]))
        inherited = inherited.union(*cell.captured.values())
        for name in cell.bound:
            kept = set() if name in cell.replaced else captured.get(name, set())
            own = cell.captured.get(name, set()) if name in cell.fixed else inherited
            captured[name] = kept | own
        fixed = (fixed - cell.bound) | cell.fixed
    needed = reads[-1]
    chosen = []
    for index in reversed(range(len(before))):
        if needed & changes[index]:
            chosen.append(index)
            needed = (needed - cells[index].replaced) | reads[index]
    return chosen[::-1]


def _with_captured(names: set[str], captured: Mapping[str, set[str]]) -> set[str]:
    """Return the names, and the globals of the functions among them, transitively."""
    more = names.union(*(captured.get(name, ()) for name in names))
    return names if more == names else _with_captured(more, captured)


def _name_usage(source: str) -> NameUsage:
    """Return the names that a cell reads and binds, or none if it has a syntax error."""
    try:
        return name_usage(ast.parse(to_python(source)))
    except SyntaxError, RecursionError:
        return NameUsage()
