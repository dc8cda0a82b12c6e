"""Generate the pages of the API reference from the docstrings.

The pages are MyST with directives of Sphinx's Python domain, which supplies anchors, links between
types, and search results. autodoc is not used because it reads docstrings as reStructuredText, and
would repeat every inherited member for each of the six labs. Here a member is described once, and
the other classes that have it link there.
"""

import ast
import inspect
import sys
from annotationlib import Format
from collections.abc import Iterator
from enum import Enum
from functools import cache
from typing import Any, Literal, get_origin

from book.tools.api import docstrings, public
from book.tools.api.public import Member

RESULTS_PAGE = "book/api-results"

PAGES = {
    "book/api-labs": ("Labs", ("redislab", "redislab.labs")),
    RESULTS_PAGE: ("Snapshots, Writers and Other Results", ()),
    "book/api-views": ("Views and Diagrams", ("redislab.views", "redislab.views.diagrams")),
    "book/api-caching": ("Caching Applications", ("redislab.caching", "redislab.caching.locks")),
    "book/api-testing": (
        "Testing Applications",
        ("redislab.testing", "redislab.deployment", "redislab.races"),
    ),
    "book/api-incidents": ("Incidents", ("redislab.incidents",)),
    "book/api-experiments": ("Experiments", ("redislab.experiments",)),
    "book/api-ring": ("Key Sharding", ("redislab.ring",)),
    "book/api-benchmark": ("Load Generator", ("redislab.benchmark",)),
    "book/api-choosing": ("Planner and Exercise Sheets", ("redislab.choosing", "redislab.sheets")),
}
"""The title and the packages of each page."""

PACKAGES = tuple(package for _, packages in PAGES.values() for package in packages)

RESULTS_INTRODUCTION = """\
Labs and the other public names return objects of these classes. Their members are public, but the
modules that define them are not."""

# The labs come in the order of the book, so the simplest one describes what they all share.
_FIRST = ("SingleLab", "ReplicationLab", "SentinelLab", "ClusterLab", "RingLab", "StackLab")
# The maximum width of a one-line signature, or of a constant's displayed value.
_COLUMNS_MAX = 72

# Signatures link to these type aliases of `redislab.labs`.
_TYPE_ALIASES = {
    "NodeRef": 'A node: its handle, such as `lab.master`, or its name, such as `"redis-1"`.',
    "RealNodes": "The nodes that run real programs: all (`True`), none (`False`), those at these "
    "indexes, or the default (`None`).",
    "WorldName": "The world that a lab runs in: a simulation, redislab's servers in real time, or "
    "real Redis servers.",
}


@cache
def reference_pages() -> dict[str, str]:
    """Return the text of each page in `PAGES`."""
    writer = _Writer()
    return {page: "\n\n".join(writer.page(page)) + "\n" for page in PAGES}


def _modules_on(page: str) -> list[str]:
    """Return the public modules that belong to a page's packages."""

    def package_of(module: str) -> str:
        return max((each for each in PACKAGES if f"{module}.".startswith(f"{each}.")), key=len)

    return [module for module in public.public_modules() if package_of(module) in PAGES[page][1]]


class _Writer:
    """Writes the pages in order, and remembers where each object and member was described."""

    def __init__(self) -> None:
        # The full name under which each class and function is described, by its id.
        self._targets = {
            id(cls): f"{cls.__module__}.{cls.__name__}" for cls in public.result_types()
        }
        for module, names in public.public_modules().items():
            for name, value in names.items():
                self._targets.setdefault(id(value), f"{module}.{name}")
        self._described: dict[tuple[type, str], str] = {}

    def page(self, page: str) -> Iterator[str]:
        """Yield the blocks of a page."""
        yield f"# {PAGES[page][0]}"
        if page == RESULTS_PAGE:
            yield RESULTS_INTRODUCTION
            for cls in public.result_types():
                yield f"## {cls.__name__}"
                yield self._class(cls.__module__, cls.__name__, cls)
        for module in _modules_on(page):
            yield from self._module(module)

    def _module(self, module: str) -> Iterator[str]:
        """Yield the MyST blocks that document a module and its public names."""
        names = public.public_modules()[module]
        is_package = hasattr(sys.modules[module], "__path__")
        docstring = inspect.getdoc(sys.modules[module]) or ""
        yield f"## {module}"
        yield _directive("module", module)
        # The rest of a package's docstring is a tour of its files, for maintainers.
        yield docstrings.to_myst(docstring.partition("\n\n")[0] if is_package else docstring)
        constants, elsewhere = [], []
        for name in sorted(names, key=lambda each: (*_FIRST, each).index(each)):
            value = names[name]
            # A pytest fixture is an object that wraps a function.
            if not (inspect.isclass(value) or inspect.isfunction(inspect.unwrap(value))):
                constants.append(_constant(module, name))
            elif self._targets[id(value)] != f"{module}.{name}":
                elsewhere.append(f"{{py:obj}}`~{self._targets[id(value)]}`")
            else:
                yield f"### {name}"
                if inspect.isclass(value):
                    yield self._class(module, name, value)
                else:
                    yield self._function("function", name, inspect.unwrap(value))
        if elsewhere:
            yield f"These names can also be imported from `{module}`: {', '.join(elsewhere)}."
        if constants:
            title = "Type aliases" if module == "redislab.labs" else "Constants"
            yield from [f"### {title}", *constants]

    def _class(self, module: str, name: str, cls: type) -> str:
        """Return the MyST that documents a class and its public members."""
        described = {
            attribute: text
            for base in reversed(cls.__mro__)
            for attribute, text in docstrings.attributes(vars(base).get("__doc__")).items()
        }
        shared: dict[str, list[str]] = {}
        attributes, functions = [], []
        for member in public.members(cls):
            if member.function is None:
                attributes.append(_attribute(member, described.get(member.name, "")))
                continue
            home = self._described.setdefault((member.owner, member.name), f"{module}.{name}")
            if home == f"{module}.{name}":
                functions.append(self._member(cls, member))
            else:
                link = f"{{py:obj}}`{member.name} <{home}.{member.name}>`"
                shared.setdefault(home, []).append(link)
        body = [docstrings.to_myst(cls.__doc__)]
        if attributes:
            body += ["**Attributes**", "\n".join(attributes)]
        for home, links in shared.items():
            body.append(f"**As in {home.rpartition('.')[2]}:** {', '.join(links)}")
        constructor = inspect.unwrap(cls.__init__)  # type: ignore[misc]
        signature, options = name, [f":module: {module}"]
        # Users do not create the result types, so their constructors are internal.
        if inspect.isfunction(constructor) and cls not in public.result_types():
            signature, layout = self._signature(name, constructor, bound=True, returns=False)
            options += layout
        return _directive("class", signature, options, "\n\n".join(body + functions), depth=2)

    def _member(self, cls: type, member: Member) -> str:
        """Return the MyST directive that documents a method or a property."""
        function = member.function
        # An override without a docstring inherits one.
        text = docstrings.to_myst(function.__doc__ or inspect.getdoc(getattr(cls, member.name)))
        if inspect.isroutine(member.value) and not hasattr(member.value, "attrname"):
            return self._function("method", member.name, function, member.value, text)
        annotation = self._linked(member.annotation, function.__module__)
        return _directive("property", member.name, [f":type: {annotation}"], text)

    def _function(
        self, kind: str, name: str, function: Any, stored: object = None, text: str = ""
    ) -> str:
        """Return the MyST directive that documents a function or a method."""
        is_bound = kind == "method" and not isinstance(stored, staticmethod)
        signature, options = self._signature(name, function, bound=is_bound, returns=True)
        if isinstance(stored, staticmethod | classmethod):
            options.append(f":{type(stored).__name__}:")
        if inspect.iscoroutinefunction(function):
            options.append(":async:")
        return _directive(kind, signature, options, text or docstrings.to_myst(function.__doc__))

    def _signature(
        self, name: str, function: Any, *, bound: bool, returns: bool
    ) -> tuple[str, list[str]]:
        """Return a signature with linked types, and the option that keeps a short one on a line."""
        signature = inspect.signature(function, annotation_format=Format.STRING)

        def render(*, linked: bool) -> str:
            def annotation_source(annotation: object) -> object:
                if annotation is signature.empty:
                    return annotation
                text = str(annotation)
                return _Source(self._linked(text, function.__module__) if linked else text)

            parameters = [
                each.replace(
                    annotation=annotation_source(each.annotation), default=_default(each.default)
                )
                for each in list(signature.parameters.values())[bound:]
            ]
            result = annotation_source(signature.return_annotation) if returns else signature.empty
            return f"{name}{signature.replace(parameters=parameters, return_annotation=result)}"

        fits = len(render(linked=False).partition(" -> ")[0]) <= _COLUMNS_MAX
        return render(linked=True), [":single-line-parameter-list:"] if fits else []

    def _linked(self, annotation: str, module: str) -> str:
        """Qualify the documented classes in an annotation, so that Sphinx links to them."""

        def qualify(name: str) -> str:
            if name in _TYPE_ALIASES:
                return f"~redislab.labs.{name}"
            if get_origin(getattr(sys.modules[module], name, None)) is Literal:
                return f"~{module}.{name}"  # or Sphinx links it to any class of that name
            cls = public.class_named(module, name) if module.startswith("redislab") else None
            return f"~{self._targets[id(cls)]}" if cls and id(cls) in self._targets else name

        return public.TYPE_NAME.sub(lambda match: qualify(match[0]), annotation)


class _Source(str):
    """Text that `inspect.Signature` prints without quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


def _default(value: object) -> object:
    """Return a parameter's default, or `...` if its repr is long or differs between processes."""
    if value is inspect.Parameter.empty:
        return value
    if isinstance(value, Enum):
        return _Source(f"{type(value).__name__}.{value.name}")
    is_plain = "<" not in repr(value) and not isinstance(value, set | frozenset)
    return value if is_plain and len(repr(value)) <= 40 else _Source("...")


def _attribute(member: Member, text: str) -> str:
    """Format an attribute's name, type and description as a list item."""
    annotation = f" (`{member.annotation}`)" if member.annotation else ""
    return f"- `{member.name}`{annotation}{text and ': '}{text}"


def _constant(module: str, name: str) -> str:
    """Describe a constant by its value, if that is short, and by its docstring or comment."""
    home = public.defining_module(module, name)
    if home is None:
        return _directive("data", name, text="The version of redislab, as a string.")
    node: Any = public.definitions(home)[name]
    body = public.syntax_tree(home).body
    match body[body.index(node) + 1 :]:
        case [ast.Expr(value=ast.Constant(value=str(text))), *_]:
            pass
        case _:
            lines = inspect.getsource(sys.modules[home]).splitlines()[: node.lineno - 1]
            text = ""
            while lines[-1].startswith("# "):
                text = f"{lines.pop()[2:]} {text}"
    value = ast.unparse(node.value)
    if name in _TYPE_ALIASES:
        # Sphinx links an annotation only to a class.
        return _directive("class", name, text=f"Alias of `{value}`. {_TYPE_ALIASES[name]}")
    options = [f":value: {value if len(value) <= _COLUMNS_MAX else '...'}"]
    return _directive("data", name, options, docstrings.to_myst(text))


def _directive(
    kind: str, argument: str, options: list[str] | None = None, text: str = "", depth: int = 1
) -> str:
    """Return a directive. Its fence is longer than those of the `depth` levels inside it."""
    fence = "`" * (3 + depth)
    # A page's contents list has the members; classes and functions are there by their headings.
    if kind in {"class", "function", "data", "module"}:
        options = [*(options or ()), ":no-contents-entry:"]
    return "\n".join([f"{fence}{{py:{kind}}} {argument}", *(options or ()), "", text, fence])
