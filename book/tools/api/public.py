"""Resolve the public API of redislab, which `names.yml` lists, to objects and their members."""

import ast
import inspect
import re
from annotationlib import Format, get_annotations
from dataclasses import dataclass
from functools import cache, cached_property
from importlib import import_module
from pathlib import Path
from typing import Any

import yaml

_LIST = yaml.safe_load(Path(__file__).with_name("names.yml").read_text(encoding="utf-8"))

TYPE_NAME = re.compile(r"(?<![\w.'\"])[A-Z]\w*")
"""Matches the unqualified class names in an annotation."""


@dataclass(frozen=True)
class Member:
    """A method, property or attribute, as it is stored in the class that defines it."""

    name: str
    owner: type
    value: Any

    @property
    def function(self) -> Any:
        """The function behind a method or property, or None for a plain attribute."""
        value = self.value
        if isinstance(value, property):
            value = value.fget
        elif isinstance(value, cached_property):
            value = value.func
        elif isinstance(value, staticmethod | classmethod):
            value = value.__func__
        return inspect.unwrap(value) if inspect.isroutine(value) else None

    @property
    def annotation(self) -> str:
        """The source text of the attribute's type or of the function's return type."""
        if self.function is None:
            return annotation_texts(self.owner).get(self.name, "")
        return annotation_texts(self.function).get("return", "")


@cache
def public_modules() -> dict[str, dict[str, Any]]:
    """Return the public objects by module and name."""
    return _resolve(_LIST["imported"])


@cache
def result_types() -> list[type]:
    """Return the public classes that users receive, but never import."""
    found = [cls for names in _resolve(_LIST["received"]).values() for cls in names.values()]
    return sorted(found, key=lambda cls: (cls.__name__, cls.__module__))


def members(cls: type) -> list[Member]:
    """Return the public members that a class has from redislab, sorted by name."""
    found: dict[str, Member] = {}
    for owner in filter(is_ours, reversed(cls.__mro__)):
        assigned = [name for name in _instance_attributes(owner) if name not in found]
        for name in [*assigned, *annotation_texts(owner), *vars(owner)]:
            if not name.startswith("_"):
                found[name] = Member(name, owner, vars(owner).get(name))
    return [found[name] for name in sorted(found)]


@cache
def definitions(module: str) -> dict[str, ast.stmt]:
    """Return a module's top-level definitions without a leading underscore, in source order."""
    found: dict[str, ast.stmt] = {}
    for node in syntax_tree(module).body:
        match node:
            case (
                ast.FunctionDef(name=name)
                | ast.AsyncFunctionDef(name=name)
                | ast.ClassDef(name=name)
                | ast.Assign(targets=[ast.Name(id=name)])
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.TypeAlias(name=ast.Name(id=name))
            ) if not name.startswith("_"):
                found[name] = node
    return found


def defining_module(module: str, name: str) -> str | None:
    """Follow the imports of a name, even those for type checkers, to our module that defines it."""
    if name in definitions(module):
        return module
    source = _imports(module).get(name)
    return defining_module(source, name) if source and source != module else None


@cache
def syntax_tree(module: str) -> ast.Module:
    """Return the parsed source of a module."""
    return ast.parse(inspect.getsource(import_module(module)))


def annotation_texts(owner: Any) -> dict[str, str]:
    """Return the annotations of a class or a function as source text, without evaluating them."""
    return get_annotations(owner, format=Format.STRING)


def class_named(module: str, name: str) -> type | None:
    """Return the class of redislab that a name in this module's annotations refers to."""
    home = defining_module(module, name)
    if home is None or not isinstance(definitions(home)[name], ast.ClassDef):
        return None
    found: type = getattr(import_module(home), name)
    return found


def is_ours(cls: object) -> bool:
    """Return whether something is a class that redislab defines."""
    return inspect.isclass(cls) and cls.__module__.partition(".")[0] == "redislab"


def _resolve(names_by_module: dict[str, list[str]]) -> dict[str, dict[str, Any]]:
    return {
        module: {name: getattr(import_module(module), name) for name in names}
        for module, names in names_by_module.items()
    }


@cache
def _instance_attributes(cls: type) -> list[str]:
    return [
        node.attr
        for definition in syntax_tree(cls.__module__).body
        if isinstance(definition, ast.ClassDef) and definition.name == cls.__name__
        for node in ast.walk(definition)
        if isinstance(node, ast.Attribute)
        and isinstance(node.ctx, ast.Store)
        and ast.unparse(node.value) == "self"
    ]


@cache
def _imports(module: str) -> dict[str, str]:
    """Map each name that a module imports from redislab to the module that it comes from."""
    top_level = syntax_tree(module).body
    conditional = [each for node in top_level if isinstance(node, ast.If) for each in node.body]
    return {
        alias.name: node.module
        for node in [*top_level, *conditional]
        if isinstance(node, ast.ImportFrom) and node.module and node.module.startswith("redislab")
        for alias in node.names
    }
