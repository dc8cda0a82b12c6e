"""Other packages use a lab only through its public members and `Internals`."""

import ast
import re
from functools import cache

import pytest

from redislab import labs
from tests.conventions.source_files import project_files, relative_name, syntax_tree

LAB_CLASSES = [getattr(labs, name) for name in labs.__all__ if name.endswith("Lab")]
LAB_NAME = re.compile(r"(\w*_)?lab")
PRIVATE = re.compile(r"_[a-z]\w*(?<!_)")
# The last two are below `labs` in `.importlinter`, and have private names in common with a lab.
NOT_CHECKED = ("redislab/labs/", "redislab/worlds/", "redislab/engine/")
UNTYPED = {
    "redislab/incidents/game.py: self.lab": "an incident's author uses their topology's methods",
}


@cache
def private_members():
    """Return the private names that the labs' classes define, in their bodies or on `self`."""
    ours = {base.__name__ for cls in LAB_CLASSES for base in cls.__mro__}
    names = {name for cls in LAB_CLASSES for name in dir(cls)}
    for path in project_files(".py", under="redislab/labs"):
        for cls in syntax_tree(path).body:
            if isinstance(cls, ast.ClassDef) and cls.name in ours:
                names |= {x.attr for x in ast.walk(cls) if is_on_self(x)}
    return set(filter(PRIVATE.fullmatch, names))


def is_on_self(node):
    match node:
        case ast.Attribute(ast.Name("self" | "cls") | ast.Call(ast.Name("super"))):
            return True
    return False


def is_lab(node):
    """Return whether an expression is a lab, which the project always names `lab` or `x_lab`."""
    match node:
        case ast.Name(name) | ast.Attribute(_, name) | ast.arg(name):
            return bool(LAB_NAME.fullmatch(name))
        case ast.Call(ast.Name("cast"), [_, value]):
            return is_lab(value)
    return False


def is_part_of_lab(node):
    """Return whether an expression is a lab, its `Internals`, or such a part as `lab.faults`."""
    match node:
        case ast.Attribute(owner, "faults" | "roles" | "observer" | "backend" | "journal"):
            return is_part_of_lab(owner)
        case ast.Call(ast.Name("Internals")):
            return True
    return is_lab(node)


def private_uses(module):
    """Return each use of a private member of a lab, also under a name that the file never binds."""
    nodes = list(ast.walk(module))
    own = {x.attr for x in nodes if is_on_self(x)} | {getattr(x, "name", "") for x in nodes}
    foreign = private_members() - own
    found = []
    for node in nodes:
        match node:
            case ast.Attribute(owner, name) | ast.Call(
                ast.Name("getattr" | "hasattr" | "setattr"), [owner, ast.Constant(name), *_]
            ) if PRIVATE.fullmatch(name):
                if is_part_of_lab(owner) or name in foreign:
                    found.append(ast.unparse(node))
    return found


def untyped_labs(module):
    """Return each parameter, variable, function or view that holds a lab as `Any`."""
    found = []
    for node in ast.walk(module):
        match node:
            case ast.arg(name, annotation) if annotation and is_lab(node):
                found += [name] * is_any(annotation)
            case ast.AnnAssign(target, annotation, value) if is_lab(target) or is_lab(value):
                found += [ast.unparse(target)] * is_any(annotation)
            case ast.FunctionDef(name, returns=returns) if returns and LAB_NAME.fullmatch(name):
                found += [name] * is_any(returns)
            case ast.ClassDef(name, bases):
                found += [name for x in bases if re.search(r"(View|Watch)\[Any]", ast.unparse(x))]
            case ast.Call(ast.Name("cast"), [annotation, value]) if is_lab(value):
                found += [ast.unparse(node)] * is_any(annotation)
    return found


def is_any(annotation):
    return "Any" in ast.unparse(annotation).strip("'").split(" | ")


def found_outside_labs(check):
    return [
        f"{relative_name(path)}: {each}"
        for folder in ("redislab", "book", "benchmarks", "examples")
        for path in project_files(".py", under=folder)
        if not relative_name(path).startswith(NOT_CHECKED)
        for each in check(syntax_tree(path))
    ]


def test_no_other_package_uses_a_private_member_of_a_lab():
    own = re.compile(r"redislab/attached/.*\._(backend|watcher)")  # members of `AttachedLab`
    assert [each for each in found_outside_labs(private_uses) if not own.fullmatch(each)] == []


def test_no_other_package_holds_a_lab_as_any():
    assert found_outside_labs(untyped_labs) == list(UNTYPED)


@pytest.mark.parametrize(
    ("check", "code"),
    [
        (private_uses, "self.lab._anything"),
        (private_uses, "other = view.lab; other._recorder"),
        (private_uses, "getattr(lab, '_password', None)"),
        (private_uses, "self.lab.faults._end(0)"),
        (private_uses, "Internals(lab)._lab"),
        (untyped_labs, "def lab(self) -> Any: ..."),
        (untyped_labs, "class MyView(LabView[Any]): ..."),
        (untyped_labs, "def f(lab: Any | None): ..."),
        (untyped_labs, "given: Any = self._lab"),
        (untyped_labs, "cast('Any', first_lab).master"),
    ],
)
def test_a_breach_is_detected(check, code):
    assert len(check(ast.parse(code))) == 1


@pytest.mark.parametrize("cls", LAB_CLASSES)
def test_a_lab_has_at_most_three_of_our_classes_in_its_ancestry(cls):
    assert sum(base.__module__.startswith("redislab.") for base in cls.__mro__) <= 3
