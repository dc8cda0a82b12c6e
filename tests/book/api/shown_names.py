"""Find the names that readers are shown, and the types that those take and return."""

import ast
import inspect
import json
import pkgutil
import re
from collections.abc import Iterator
from typing import get_args

from book.tools.api import public
from tests.conventions.source_files import ROOT, project_files, relative_name

READER_FILES = [
    ROOT / "README.md",
    *project_files(".md", under="book"),
    *project_files(".md", ".py", under="examples"),
    # The first edition's sheets never change; tests/sheets/test_released_sheets.py covers them.
    *(path for path in project_files(".ipynb", under="notebooks") if "edition-1" not in path.parts),
]
READER_FILES = [path for path in READER_FILES if "tools" not in path.relative_to(ROOT).parts]

# Classes that public members take or return, but whose own members are internal.
_INTERNAL_TYPE = re.compile(
    r"_\w+|\w+Watch|View|Control|Panel|Recorder|Script|StateChange|History"  # behind a view
    r"|LabKind|PoolConfig|PoolChanges|SimDisk|World|WorldFacade|HasSnapshot|Injection|Endpoint"
    r"|Question|Solution"  # behind a sheet
)
_IMPORT = re.compile(
    r"\b(?:from redislab[\w.]* import (?:\([^)]*\)|[\w, *]+)|import redislab[\w.]*(?: as \w+)?)"
)
_CODE = re.compile(r"(?s)```.*?```|`[^`\n]+`")


def text_of(path):
    """Return a file's text, or the source of all cells if it is a notebook."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".ipynb":
        return "\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
    return text


def imported_names(text) -> Iterator[tuple[str, str]]:
    """Yield what a text imports from redislab. Of a module, that is the names that it uses."""
    modules = {"redislab": "redislab"}
    for statement in _IMPORT.findall(text):
        [node] = ast.parse(statement).body
        for alias in node.names:
            path = f"{node.module}.{alias.name}" if isinstance(node, ast.ImportFrom) else alias.name
            if inspect.ismodule(pkgutil.resolve_name(path)):
                modules[alias.asname or alias.name] = path
            else:
                yield node.module, alias.name
    for local_name, module in modules.items():
        for dotted in re.findall(rf"(?<![\w./-]){local_name}((?:\.\w+)+)", text):
            yield from _first_definition(module, dotted.split(".")[1:])


def _first_definition(module, parts):
    """Follow a dotted name through modules, and yield the first part that is not one."""
    for part in parts:
        try:
            value = pkgutil.resolve_name(f"{module}.{part}")
        except ImportError, AttributeError:  # a file name, such as redislab.zip
            return
        if not inspect.ismodule(value):
            yield module, part
            return
        module = value.__name__


def shown_imports() -> dict[tuple[str, str], str]:
    """Return what readers' files import, each with one such file."""
    return {
        name: relative_name(path) for path in READER_FILES for name in imported_names(text_of(path))
    }


def words_in_guides() -> set[str]:
    """Return the words in the guides' code, inline or in blocks."""
    texts = [text_of(path) for path in READER_FILES if path.suffix == ".md"]
    code = [each for text in texts for each in _CODE.findall(text)]
    return set(re.findall(r"\w+", " ".join(code)))


def related_types(values) -> list[type]:
    """Return the classes that these take and return, and those that they do, and so on."""
    found, pending = [], list(values)
    while pending:
        for cls in _related_classes(pending.pop()):
            if cls not in found and not _INTERNAL_TYPE.fullmatch(cls.__name__):
                found.append(cls)
                pending.append(cls)
    return found


def _related_classes(value):
    functions, annotations = [inspect.unwrap(value)], []
    if inspect.isclass(value):
        members = public.members(value)
        annotations = [(each.owner.__module__, each.annotation) for each in members]
        functions = [each.function for each in members]
        # Users create only the classes that they can import.
        if value not in public.result_types():
            functions.append(value.__init__)
        # The writer class of `DirectLab[SentinelWriter]`.
        for base in getattr(value, "__orig_bases__", ()):
            yield from (each for each in get_args(base) if public.is_ours(each))
        # `attach` returns one of several subclasses.
        if value.__name__ == "AttachedLab":
            yield from _subclasses(value)
    for function in filter(inspect.isfunction, functions):
        for annotation in public.annotation_texts(function).values():
            annotations.append((function.__module__, annotation))
    for module, annotation in annotations:
        for name in public.TYPE_NAME.findall(annotation):
            if module.startswith("redislab") and (cls := public.class_named(module, name)):
                yield cls


def _subclasses(cls):
    for subclass in filter(public.is_ours, cls.__subclasses__()):
        yield subclass
        yield from _subclasses(subclass)
