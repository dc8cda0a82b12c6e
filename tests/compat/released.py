"""Record the public names and parameters of a release.

    python -m tests.compat.released    add this checkout's names to `released.txt`

`test_released_names.py` checks that every line of that list still holds. A line is `module:name` or
`module:Class.member`, followed by the parameters if it can be called; `=` marks an optional one.
A name has several lines if releases had different parameters. No line is ever removed.
"""

import dataclasses
import inspect
import pkgutil
from collections.abc import Iterable, Iterator
from importlib import import_module
from inspect import Parameter
from pathlib import Path

import redislab.lessons
from book.tools.api import public
from tests.compat.rows import KEYWORDS

RELEASED = Path(__file__).with_name("released.txt")

# `_old_names` accepts only the renamed keywords of `old_names.json`.
_IMPLICIT_PARAMETERS = ("self", "cls", "_old_names")


def current_lines() -> Iterator[str]:
    """Yield the lines for the public API, and for what the notebooks import from their lessons."""
    modules = {path: dict(names) for path, names in public.public_modules().items()}
    for found in pkgutil.walk_packages(redislab.lessons.__path__, "redislab.lessons."):
        module = import_module(found.name)
        modules[found.name] = {x: getattr(module, x) for x in getattr(module, "__all__", ())}
    for cls in public.result_types():
        modules.setdefault(cls.__module__, {})[cls.__name__] = cls
    described = set()
    for path, names in modules.items():
        for name, value in names.items():
            yield f"{path}:{name}{parameters_text(value) * has_own_parameters(value)}"
            if inspect.isclass(value) and value not in described:
                described.add(value)
                for member in public.members(value):
                    method = getattr(value, member.name) if member.function else None
                    yield f"{path}:{name}.{member.name}{parameters_text(method)}"


def has_own_parameters(value: object) -> bool:
    """Return whether we chose a callable's parameters. Others vary with Python's version."""
    if inspect.isclass(value):
        constructors = (value.__init__, value.__new__)
        is_generated = dataclasses.is_dataclass(value) or hasattr(value, "_fields")
        return is_generated or any(map(has_own_parameters, constructors))
    return inspect.isfunction(value) and value.__module__.startswith("redislab")


def parameters_text(value: object) -> str:
    """Return a callable's parameters as in `(node, *, wipe=)`, or "" if it shows none."""
    found = _parameters(value)
    if found is None:
        return ""
    bare = (
        Parameter(x.name, x.kind, default=x.empty if x.default is x.empty else 0) for x in found
    )
    return str(inspect.Signature(list(bare))).replace("=0", "=")


def problem_with(line: str) -> str:
    """Return why a program that relies on this line would fail today, or ""."""
    address, _, parameters = line.removesuffix(")").partition("(")
    path, _, name = address.partition(":")
    name, _, member = name.partition(".")
    try:
        module = import_module(path)
        value = getattr(module, name) if hasattr(module, name) else import_module(f"{path}.{name}")
    except ImportError:
        return "it can't be imported"
    if member:
        attributes = public.members(value) if inspect.isclass(value) else ()
        if not hasattr(value, member) and member not in (each.name for each in attributes):
            return "it is gone"
        value = getattr(value, member, None)
    return changed_call(parameters.split(", "), value) if line.endswith(")") else ""


def changed_call(released: list[str], function: object) -> str:
    """Return how a call that these parameters allowed would fail or change its meaning, or ""."""
    found = _parameters(function)
    if found is None:
        return "it can't be called"
    current = inspect.Signature(found)
    renamed = _renamed_keywords(function)
    positional, keywords, required = [], [], []
    is_positional = True
    for word in filter(None, released):
        name = renamed.get(word.rstrip("="), word.rstrip("="))
        if word == "/":
            keywords.clear()
        elif word.startswith("*"):
            is_positional = False
            kind = Parameter.VAR_KEYWORD if word.startswith("**") else Parameter.VAR_POSITIONAL
            if word != "*" and not any(each.kind is kind for each in found):
                return f"it no longer takes {word}"
        else:
            positional += [name] * is_positional
            keywords.append(name)
            required += [name] * (not word.endswith("="))
    try:
        bound = current.bind_partial(*positional).arguments
        current.bind_partial(**dict.fromkeys(keywords))
        by_position = [name for name in required if name not in keywords]
        current.bind(*by_position, **dict.fromkeys(required[len(by_position) :]))
    except TypeError as error:
        return str(error)
    moved = [was for name, was in bound.items() if was in keywords and was != name]
    return f"{moved[0]!r} has another position" if moved else ""


def read_list() -> list[str]:
    return RELEASED.read_text(encoding="utf-8").splitlines()


def record(lines: Iterable[str]) -> int:
    """Add lines to the list, and return how many were new."""
    before = read_list()
    merged = sorted({*before, *lines})
    RELEASED.write_text("\n".join(merged) + "\n", encoding="utf-8")
    return len(merged) - len(before)


def _parameters(value: object) -> list[Parameter] | None:
    try:
        found = inspect.signature(value).parameters.values()
    except (TypeError, ValueError):
        return None
    return [each for each in found if each.name not in _IMPLICIT_PARAMETERS]


def _renamed_keywords(function: object) -> dict[str, str]:
    """Map the old keywords of a function or a constructor to the current ones."""
    owners = function.__mro__ if inspect.isclass(function) else [function]
    names = {getattr(each, "__qualname__", "") for each in owners}
    return {x.old: x.current for x in KEYWORDS if x.owner.removesuffix(".__init__") in names}


if __name__ == "__main__":
    print(f"Added {record(current_lines())} lines to {RELEASED}.")  # noqa: T201
