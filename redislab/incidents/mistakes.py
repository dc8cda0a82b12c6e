"""Find the parts of an incident that have the wrong type, and their lines in the author's file."""

import ast
import inspect
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import wraps
from pathlib import Path
from typing import Any

from redislab.incidents.incident import Clue, Incident, Report
from redislab.labs.lab import Lab
from redislab.signatures import signature_of

_TEXT = "a string"
_NO_RESULT = "nothing"


class PartError(TypeError):
    """A field or a method of an incident is not what a game needs.

    Attributes:
        place: The file and the line that define it.
    """

    def __init__(self, incident: type[Incident], name: str, problem: str) -> None:
        super().__init__(f"`{name}` {problem}")
        self.place = place_of(incident, name)


def _is_text(value: object) -> bool:
    return isinstance(value, str)


def _is_clue(value: object) -> bool:
    return isinstance(value, Clue) and all(map(_is_text, (value.node, value.line, value.meaning)))


def _is_report(value: object) -> bool:
    return isinstance(value, Report) and _is_text(value.title) and _is_text(value.url)


def _list_of(fits: Callable[[object], bool]) -> Callable[[object], bool]:
    return lambda value: (
        isinstance(value, Sequence) and not isinstance(value, str | bytes) and all(map(fits, value))
    )


def is_list_of_text(value: object) -> bool:
    """Return whether a value is a sequence of strings, and not one string."""
    return _list_of(_is_text)(value)


_FIELDS: Mapping[str, tuple[str, Callable[[object], bool]]] = {
    "name": (_TEXT, _is_text),
    "title": (_TEXT, _is_text),
    "briefing": (_TEXT, _is_text),
    "lesson": (_TEXT, lambda value: value is None or _is_text(value)),
    "reports": ("a list of Report(title, url), with strings in them", _list_of(_is_report)),
    "file_format": ("1 or 2", lambda value: value in (1, 2)),
    "losses_tolerated": ("a number", lambda value: isinstance(value, int | float)),
}
_RESULTS: Mapping[str, tuple[str, Callable[[object], bool]]] = {
    "build": ("the lab", lambda value: isinstance(value, Lab)),
    "symptoms": ("a list of strings", is_list_of_text),
    "costs": ("a list of strings", is_list_of_text),
    "hints": ("a list of strings", is_list_of_text),
    "clues": ("a list of Clue(...), with strings in them", _list_of(_is_clue)),
    "cause": (_TEXT, _is_text),
}
_METHODS = {name: each for name, each in vars(Incident).items() if inspect.isfunction(each)}
_ITERATED = {"symptoms", "costs", "clues"}  # a game takes any iterable from these
_ROLES = ("drill", "fix", "shortcut")


def check_class(incident: type[Incident], names: Iterable[str] = (*_FIELDS, *_METHODS)) -> None:
    """Raise `PartError` if one of these parts is wrong, as far as that shows without a game."""
    for name in names:
        value = getattr(incident, name)
        if name in _METHODS and not callable(value):
            raise PartError(incident, name, f"must be a method (`def {name}`), not {value!r:.80}")
        if name in _FIELDS and (callable(value) or not hasattr(value, "__get__")):  # no property
            _check_field(incident, name, value)


def check_fields(incident: Incident) -> None:
    """Raise `PartError` if a field is wrong, which a method may have changed."""
    for name in _FIELDS:
        _check_field(type(incident), name, getattr(incident, name))


def check_calls(incident: Incident) -> None:
    """Make the methods of this instance raise `PartError` for wrong parameters or results."""
    moves = [move.name for role in _ROLES for move in incident.moves(role)]
    for name in (*_RESULTS, "prepare", "strike", *moves):
        setattr(incident, name, _checked(type(incident), name, getattr(incident, name)))


def place_of(incident: type[Incident], name: str) -> str:
    """Return the file of an incident's part, with the line that sets it if that can be found."""
    owner = next((x for x in incident.__mro__ if name in vars(x) and x is not Incident), incident)
    file = owner.__name__
    with suppress(OSError, TypeError, SyntaxError):  # a notebook's class has no file
        file = inspect.getfile(owner)
        for node in ast.walk(ast.parse(Path(file).read_bytes())):
            is_owner = isinstance(node, ast.ClassDef) and node.name == owner.__name__
            if is_owner and (lines := _lines_that_set(name, node)):
                return f"{file}, line{'s' * (len(lines) > 1)} {' and '.join(map(str, lines))}"
    return file


def _lines_that_set(name: str, owner: Any) -> list[int]:
    lines = []
    for statement in owner.body:
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
            lines += [statement.lineno] * (statement.name == name)
        for node in ast.walk(statement):
            match node:
                case ast.Attribute(ast.Name("self"), found, ast.Store()) if found == name:
                    lines.append(node.lineno)
                case ast.Name(found, ast.Store()) if found == name:
                    lines += [node.lineno] * isinstance(statement, ast.Assign | ast.AnnAssign)
    return lines


def _check_field(incident: type[Incident], name: str, value: object) -> None:
    expected, fits = _FIELDS[name]
    if not fits(value):
        raise PartError(incident, name, f"must be {expected}, {_instead(value, fits)}")


def _checked(incident: type[Incident], name: str, method: Any) -> Callable[..., object]:
    @wraps(method)
    def call(*arguments: object, **keywords: object) -> object:
        try:
            signature_of(method).bind(*arguments, **keywords)
        except (TypeError, ValueError) as error:  # the latter if it lacks `self`
            raise PartError(incident, name, f"has the wrong parameters: {error}") from None
        if inspect.iscoroutinefunction(method) or inspect.isasyncgenfunction(method):
            raise PartError(incident, name, "can't be async; use `game.lab.run` in it")
        result = method(*arguments, **keywords)
        if name in _ITERATED and isinstance(result, Iterable):
            result = result if isinstance(result, str | bytes | Sequence) else list(result)
        expected, fits = _RESULTS.get(name, (_NO_RESULT, lambda x: not inspect.isgenerator(x)))
        if not fits(result):
            hint = ". Is a `return` missing?" * (result is None)
            problem = f"must return {expected}, {_instead(result, fits)}{hint}"
            raise PartError(incident, name, problem)
        return result

    return call


def _instead(value: object, fits: Callable[[object], bool]) -> str:
    has_comma = isinstance(value, tuple) and len(value) == 1 and fits(value[0])
    return f"not {value!r:.200}" + ". Remove the comma after it." * has_comma
