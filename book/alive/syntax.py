"""Static analysis of cell code: translate `%redis`, and find the cells that a cell depends on."""

from __future__ import annotations

import ast
import builtins
import codeop
from collections.abc import Sequence
from collections.abc import Set as AbstractSet
from typing import NamedTuple


def plain(source: str) -> str:
    """Return a cell's code as plain Python, with `%redis` translated to a function call.

    Raises SyntaxError for other IPython commands, which the page does not support.
    """
    lines = source.splitlines()
    for number, line in enumerate(lines):
        word = line.strip()
        if not word.startswith(("%", "!")) or not _begins(lines[:number]):
            continue
        indent = line[: len(line) - len(line.lstrip())]
        if word.startswith("%redis "):
            lines[number] = f"{indent}_redis({word[len('%redis ') :]!r})"
        elif word == "%load_ext redislab":
            lines[number] = f"{indent}pass"
        else:
            raise SyntaxError(f"line {number + 1}: {word.split()[0]} works only in Jupyter")
    return "\n".join(lines)


def _begins(lines: list[str]) -> bool:
    """Whether a new statement begins after these lines."""
    text = "\n".join(line for line in lines if not line.strip().startswith(("%", "!")))
    try:
        return codeop.compile_command(f"{text}\n\n", "<cell>", "exec") is not None
    except (SyntaxError, ValueError, OverflowError):
        return True


def needed(source: str, before: Sequence[str]) -> list[int]:
    """Return the indexes of the earlier cells that must run before `source`.

    These are the cells that import or define a name that it reads, and all cells that mention one
    of its variables, because they may have mutated the value. Dependencies are followed
    transitively.
    """
    mentions = [_mentions(text) for text in before]
    fixed = set[str]().union(*(names.fixed for names in mentions))
    wanted = _mentions(source).read
    chosen = []
    for at in reversed(range(len(before))):
        names = mentions[at]
        if wanted & (names.bound | (names.read - fixed)):
            chosen.append(at)
            wanted = wanted | names.read
    return chosen[::-1]


def defining(source: str, before: Sequence[str], defined: AbstractSet[str]) -> list[int]:
    """Return the indexes of the earlier cells that must run to define the names `source` reads.

    For each name that is not yet defined, this is the nearest cell that binds it, plus the cells
    that this cell depends on.
    """
    names = _mentions(source)
    missing = names.read - names.bound - defined
    chosen = []
    for at in reversed(range(len(before))):
        names = _mentions(before[at])
        if missing & names.bound:
            chosen.append(at)
            missing = (missing | names.read) - names.bound - defined
    return chosen[::-1]


class _Names(NamedTuple):
    read: frozenset[str]
    bound: frozenset[str]
    fixed: frozenset[str]  # bound by an import, a definition, or a constant


def _mentions(source: str) -> _Names:
    """Return the names that a cell reads and binds, or empty sets if it has a syntax error."""
    try:
        tree = ast.parse(plain(source))
    except SyntaxError:
        return _Names(frozenset(), frozenset(), frozenset())
    read, bound, fixed = set[str](), set[str](), set[str]()
    for node in ast.walk(tree):
        match node:
            case ast.Name(id=name, ctx=ast.Load()):
                read.add(name)
            case ast.Name(id=name):
                bound.add(name)
            case ast.alias(name=name, asname=other):
                fixed.add((other or name).partition(".")[0])
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
                fixed.add(name)
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Constant()):
                fixed.add(name)
    known = read - vars(builtins).keys()
    return _Names(frozenset(known), frozenset(bound | fixed), frozenset(fixed))
