"""Find the public API of redislab.

A name is public if it is in the `__all__` of a package in `PACKAGES`. If `__all__` lists a
submodule, everything that the submodule defines without a leading underscore is public. So is every
member of a public class that has no leading underscore. Old names that are kept only for
compatibility with earlier releases are left out.
"""

import ast
import inspect
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache, cached_property
from importlib import import_module
from typing import Any, TypeVar, get_args

# The packages whose `__all__` defines the public API.
PACKAGES = (
    "redislab",
    "redislab.labs",
    "redislab.views",
    "redislab.views.diagrams",
    "redislab.caching",
    "redislab.caching.locks",
    "redislab.testing",
    "redislab.deployment",
    "redislab.races",
    "redislab.incidents",
    "redislab.experiments",
    "redislab.ring",
    "redislab.benchmark",
    "redislab.choosing",
    "redislab.sheets",
)

INTERNAL_RESULTS = ("LabKind", "PoolConfig", "SimDisk", "View", "World", "WorldFacade")
"""Classes that public members return, but whose own members are internal."""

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
            return annotation_text(inspect.get_annotations(self.owner).get(self.name, ""))
        return annotation_text(inspect.get_annotations(self.function).get("return", ""))


@cache
def public_modules() -> dict[str, dict[str, Any]]:
    """Return the public objects by module and name."""
    found: dict[str, dict[str, Any]] = {}

    def visit(path: str) -> None:
        module = import_module(path)
        is_package = hasattr(module, "__path__")
        names = vars(module)["__all__"] if is_package else definitions(path)
        found[path] = {}
        for name in names:
            value = getattr(module, name, None)
            if is_package and (value is None or inspect.ismodule(value)):
                visit(f"{path}.{name}")
            elif not isinstance(value, TypeVar):
                found[path][name] = value

    for package in PACKAGES:
        visit(package)
    return found


def is_public(module: str, name: str) -> bool:
    """Return whether `from module import name` imports something public."""
    if module.startswith("redislab.lessons."):  # promised to notebooks, but not in the reference
        return name in getattr(import_module(module), "__all__", ())
    modules = public_modules()
    return name in modules.get(module, {}) or f"{module}.{name}" in modules


def members(cls: type) -> list[Member]:
    """Return the public members that a class has from redislab, sorted by name."""
    found: dict[str, Member] = {}
    for owner in filter(_is_ours, reversed(cls.__mro__)):
        assigned = [name for name in _instance_attributes(owner) if name not in found]
        for name in [*assigned, *inspect.get_annotations(owner), *vars(owner)]:
            if not name.startswith("_"):
                found[name] = Member(name, owner, vars(owner).get(name))
    return [found[name] for name in sorted(found)]


@cache
def result_types() -> list[type]:
    """Return the classes that users get from labs or pass to them, and that no package exports."""
    exported = [value for names in public_modules().values() for value in names.values()]
    pending = [*public_modules()["redislab"].values(), *public_modules()["redislab.labs"].values()]
    found: list[type] = []
    while pending:
        for cls in _related_classes(pending.pop()):
            is_known = any(cls is value for value in [*found, *exported])
            if not is_known and cls.__name__ not in INTERNAL_RESULTS:
                found.append(cls)
                pending.append(cls)
    return sorted(found, key=lambda cls: (cls.__name__, cls.__module__))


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


def annotation_text(annotation: object) -> str:
    """Return an annotation as source text, whether or not it was evaluated."""
    if isinstance(annotation, str):
        return annotation
    text = getattr(annotation, "__forward_arg__", None) or inspect.formatannotation(annotation)
    return re.sub(r"\b(?:redislab|collections)(?:\.\w+)*\.(?=[A-Z])", "", text)


def class_named(module: str, name: str) -> type | None:
    """Return the class of redislab that a name in this module's annotations refers to."""
    home = defining_module(module, name)
    if home is None or not isinstance(definitions(home)[name], ast.ClassDef):
        return None
    found: type = getattr(import_module(home), name)
    return found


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


def _related_classes(value: Any) -> Iterator[type]:
    """Yield the classes that a function or a class's members return, and its keyword options."""
    annotations: list[tuple[str, str]] = []
    if inspect.isclass(value):
        annotations = [(each.owner.__module__, each.annotation) for each in members(value)]
        options = inspect.get_annotations(value.__init__).get("options", "")
        annotations.append((value.__module__, annotation_text(options)))
        # The writer class of `DirectLab[SentinelWriter]`.
        for base in getattr(value, "__orig_bases__", ()):
            yield from (each for each in get_args(base) if inspect.isclass(each) and _is_ours(each))
        # `attach` returns one of several subclasses.
        if value.__name__ == "AttachedLab":
            yield from _concrete_subclasses(value)
    elif inspect.isfunction(value):
        returns = inspect.get_annotations(value).get("return", "")
        annotations = [(value.__module__, annotation_text(returns))]
    for module, annotation in annotations:
        for name in TYPE_NAME.findall(annotation):
            if cls := class_named(module, name):
                yield cls


def _concrete_subclasses(cls: type) -> Iterator[type]:
    subclasses: list[type] = cls.__subclasses__()
    for subclass in filter(_is_ours, subclasses):
        if not subclass.__name__.startswith("_"):
            yield subclass
        yield from _concrete_subclasses(subclass)


def _is_ours(cls: type) -> bool:
    """Whether a class is defined in redislab."""
    return cls.__module__.partition(".")[0] == "redislab"
