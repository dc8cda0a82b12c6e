"""Other packages use only a lab's public members and `Internals`, and parts own their state."""

import ast
import inspect
import re
from functools import cache
from pathlib import Path

import pytest

from redislab import labs
from redislab.attached import labs as attached_labs
from redislab.attached.delegation import Delegated
from redislab.labs.core.faults.injector import FaultInjector
from redislab.labs.internals import Internals
from redislab.labs.sentinel.monitors import Monitors
from tests.conventions.source_files import project_files, relative_name, syntax_tree

LAB_CLASSES = [getattr(labs, name) for name in labs.__all__ if name.endswith("Lab")]
LAB_NAME = re.compile(r"(\w*_)?lab")
PRIVATE = re.compile(r"_[a-z]\w*(?<!_)")
# The last two are below `labs` in `.importlinter`, and have private names in common with a lab.
NOT_CHECKED = ("redislab/labs/", "redislab/worlds/", "redislab/engine/")
UNTYPED = {
    "redislab/incidents/game.py: self.lab": "an incident's author uses their topology's methods",
}

# What the code calls a lab's parts, without a leading underscore.
PARTS = {"changes", "history", "injector", "ledger", "monitors", "observer", "recorder", "roles"}
LAB_ANCESTRY = {base.__name__ for cls in LAB_CLASSES for base in cls.__mro__}


@cache
def private_members():
    """Return the private names that the labs' classes define, in their bodies or on `self`."""
    names = {name for cls in LAB_CLASSES for name in dir(cls)}
    for path in project_files(".py", under="redislab/labs"):
        for cls in syntax_tree(path).body:
            if isinstance(cls, ast.ClassDef) and cls.name in LAB_ANCESTRY:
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


def is_lab_class(node):
    return isinstance(node, ast.ClassDef) and node.name in LAB_ANCESTRY


def belongs_to_lab_or_part(node):
    """Return whether an expression is an attribute or an item of a lab or a part, at any depth."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
        name = getattr(node, "attr", getattr(node, "id", ""))
        if is_lab(node) or name.lstrip("_") in PARTS:
            return True
    return False


def foreign_assignments(module):
    """Return what the code outside the labs' classes assigns or deletes in a lab or a part."""
    return [
        ast.unparse(node)
        for statement in module.body
        if not is_lab_class(statement)
        for node in ast.walk(statement)
        if isinstance(getattr(node, "ctx", None), ast.Store | ast.Del)
        and belongs_to_lab_or_part(node)
    ]


def stray_locals(module):
    """Return each call of `locals()` outside the constructor of a lab."""
    allowed = {
        node
        for cls in filter(is_lab_class, module.body)
        for method in cls.body
        if getattr(method, "name", "") == "__init__"
        for node in ast.walk(method)
    }
    names = (x for x in ast.walk(module) if isinstance(x, ast.Name) and x not in allowed)
    return [f"line {each.lineno}" for each in names if each.id == "locals"]


def found_inside_labs(check):
    paths = project_files(".py", under="redislab/labs")
    assert len(paths) > 90
    return {f"{relative_name(path)}: {each}" for path in paths for each in check(syntax_tree(path))}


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


def test_an_attached_lab_forwards_only_private_methods_that_internals_calls():
    forwarded = {
        name
        for _, cls in inspect.getmembers(attached_labs, inspect.isclass)
        for name, member in vars(cls).items()
        if isinstance(member, Delegated) and PRIVATE.fullmatch(name)
    }
    called = set(re.findall(r"self\._lab\.(\w+)\(", inspect.getsource(Internals)))
    # Its connections log in by themselves, and it has its own guard.
    assert forwarded == called - {"_password_of", "_require_drills"}


def test_no_other_package_holds_a_lab_as_any():
    assert found_outside_labs(untyped_labs) == list(UNTYPED)


def test_no_part_assigns_to_the_state_of_another_part_or_of_its_lab():
    assert found_inside_labs(foreign_assignments) == set()


def test_only_the_constructor_of_a_lab_calls_locals():
    assert found_inside_labs(stray_locals) == set()


@pytest.mark.parametrize("cls", [FaultInjector, Monitors])
def test_a_part_with_collaborators_uses_no_private_member_of_a_lab(cls):
    assert private_uses(syntax_tree(Path(inspect.getfile(cls)))) == []


@pytest.mark.parametrize(
    ("check", "code"),
    [
        (foreign_assignments, "self._lab._changes.removed -= {name}"),
        (foreign_assignments, "self.changes.arguments = {}"),
        (foreign_assignments, "del self._ledger.entries[number]"),
        (stray_locals, "class SentinelLab:\n def configure(self): self._part.configure(locals())"),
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
