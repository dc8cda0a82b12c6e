"""Load an incident by its name or from an author's file, and point to the errors in that file."""

import inspect
import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from traceback import extract_tb

from redislab import paths
from redislab.incidents.catalog import find_incident
from redislab.incidents.incident import Incident, incident_in
from redislab.incidents.mistakes import PartError, check_class

_MODULE_NAME = "redislab_authored_incident"
# No game gets to its debrief if one of these is wrong. The trials check the other parts.
_ESSENTIAL = ("title", "briefing", *sorted(Incident.__abstractmethods__))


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
    if b"\0" in source:
        raise ValueError(f"{path} has null bytes, as a file in UTF-16 does. Save it as UTF-8.")
    spec = spec_from_file_location(_MODULE_NAME, path)
    assert spec is not None
    module = sys.modules[_MODULE_NAME] = module_from_spec(spec)  # dataclasses look it up there
    try:
        # Not `exec_module`, whose cached bytecode can miss an edit made within a second.
        exec(compile(source, path, "exec", dont_inherit=True), vars(module))  # noqa: S102
    except (Exception, SystemExit) as error:
        raise ValueError(_describe(error, str(path))) from error
    try:
        incident = incident_in(module)
        check_class(incident, _ESSENTIAL)
    except PartError as error:
        raise ValueError(_describe(error, str(path))) from None
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
    return incident


def describe_error(error: BaseException, incident: type[Incident]) -> str:
    """Return an exception as text, after the line of the incident's file that led to it."""
    return _describe(error, inspect.getfile(incident))


def _describe(error: BaseException, file: str) -> str:
    if isinstance(error, PartError):
        return f"{error.place}: {error}"
    lines = [frame.lineno for frame in extract_tb(error.__traceback__) if frame.filename == file]
    text = str(error)
    if isinstance(error, SyntaxError) and error.filename == file:
        lines, text = [error.lineno], error.msg
    if isinstance(error, ImportError) and _is_beside(error, Path(file).parent):
        text += (
            ". An incident is one file, so the modules beside it aren't found. Move their code into"
            " it, or import them by name with their folder in PYTHONPATH."
        )
    place = f"{file}, line {lines[-1]}" if lines and lines[-1] else file
    return f"{place}: {type(error).__name__}: {text}".removesuffix(": ")


def _is_beside(error: ImportError, folder: Path) -> bool:
    """Return whether an import failed because it is meant to find a module in this folder."""
    if (module := error.name) is None:
        return "relative import" in str(error)
    is_there = (folder / f"{module}.py").is_file() or (folder / module).is_dir()
    return is_there and module not in sys.modules
