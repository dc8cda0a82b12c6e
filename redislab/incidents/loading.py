"""Load an incident by its name or from an author's file, and point to the errors in that file."""

from __future__ import annotations

import inspect
import sys
from traceback import extract_tb
from types import ModuleType

from redislab import paths
from redislab.incidents.catalog import find_incident
from redislab.incidents.incident import Incident, incident_in

_MODULE_NAME = "redislab_authored_incident"


def load_incident(name_or_path: str) -> type[Incident]:
    """Return one of the book's incidents, or run a `.py` file and return the one that it defines.

    Raises:
        ValueError: There is no such incident, or the file is unreadable or broken.
    """
    path = paths.expand(name_or_path)
    if path.suffix != ".py":
        try:
            return find_incident(name_or_path)
        except ValueError as error:
            raise ValueError(f"{error}. The path of your own ends with .py") from None
    try:
        source = path.read_bytes()
    except OSError as error:
        raise ValueError(f"can't read {path}: {error.strerror}") from None
    module = sys.modules[_MODULE_NAME] = ModuleType(_MODULE_NAME)  # dataclasses look it up there
    module.__file__ = str(path)
    try:
        exec(compile(source, path, "exec", dont_inherit=True), vars(module))  # noqa: S102
    except (Exception, SystemExit) as error:
        raise ValueError(_describe(error, str(path))) from error
    try:
        return incident_in(module)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None


def describe_error(error: BaseException, incident: type[Incident]) -> str:
    """Return an exception as text, after the line of the incident's file that led to it."""
    return _describe(error, inspect.getfile(incident))


def _describe(error: BaseException, file: str) -> str:
    lines = [frame.lineno for frame in extract_tb(error.__traceback__) if frame.filename == file]
    text = str(error)
    if isinstance(error, SyntaxError) and error.filename == file:
        lines, text = [error.lineno], error.msg
    place = f"{file}, line {lines[-1]}" if lines and lines[-1] else file
    return f"{place}: {type(error).__name__}: {text}".removesuffix(": ")
