"""Completing an attribute never offers a name that is kept only for backward compatibility."""

import enum
import inspect
import rlcompleter
from contextlib import ExitStack
from importlib import import_module

import pytest
from IPython.core.completer import Completer

import redislab
from book.alive.completion import complete
from tests.compat.rows import ATTRIBUTES, GLOBALS, KEYWORDS, MODULES, failures
from tests.views.sample_views import VIEW_FACTORIES

pytestmark = pytest.mark.old_names

LABS = [name for name in redislab.__all__ if name.endswith("Lab")]


def offered(target):
    """Return the names that `dir()` lists, or that one of three completers offers."""
    namespace = {"it": target}
    readline = rlcompleter.Completer(namespace).attr_matches("it.")
    ipython = Completer(namespace=namespace).attr_matches("it.")
    website = [each["label"] for each in complete(namespace, "it.")[1]]
    results = [dir(target), readline, ipython, website]
    assert all(results)
    return {name.rpartition(".")[2].rstrip("()") for names in results for name in names}


def old_names_of(cls):
    """Return the backward-compatible attribute aliases of a class and its bases."""
    bases = {(base.__module__, base.__name__) for base in cls.__mro__}
    return {row.old for row in ATTRIBUTES if (row.path, row.owner) in bases}


def assert_old_names_are_not_completed(instance):
    old = old_names_of(type(instance))
    assert old & (offered(instance) | offered(type(instance))) == set()


def test_modules_offer_no_old_name():
    old_names = {}
    for row in GLOBALS:
        old_names.setdefault(row.path, set()).add(row.old)
    for old, current in MODULES:
        import_module(old)  # binds the old name in its package
        package, _, name = old.rpartition(".")
        package = import_module(package).__name__
        if current != f"{package}.{name}" and old != "redislab.views.failover":
            old_names.setdefault(package, set()).add(name)

    def check(path):
        assert offered(import_module(path)) & old_names[path] == set()

    assert failures(check, old_names) == []


@pytest.mark.parametrize("name", LABS)
def test_lab_offers_no_old_name(name):
    with getattr(redislab, name)(world="sim") as lab:
        assert old_names_of(type(lab))
        assert_old_names_are_not_completed(lab)


@pytest.mark.parametrize("name", LABS)
def test_website_offers_no_old_name_behind_a_property(name):
    # The website's completer lists the annotated class, because it must not evaluate a property.
    with getattr(redislab, name)(world="sim") as lab:
        for attribute, _ in inspect.getmembers(type(lab), lambda each: isinstance(each, property)):
            try:
                candidates = complete({"lab": lab}, f"lab.{attribute}.")[1]
            except NameError:  # its type is imported only for type checkers
                continue
            if candidates and not attribute.startswith("_"):
                old = old_names_of(type(getattr(lab, attribute)))
                assert old & {each["label"] for each in candidates} == set(), attribute


@pytest.mark.integration
@pytest.mark.parametrize("cls", VIEW_FACTORIES, ids=lambda cls: cls.__name__)
def test_view_offers_no_old_name(cls):
    with ExitStack() as stack:
        assert_old_names_are_not_completed(VIEW_FACTORIES[cls](stack.enter_context, 1))


def test_instances_of_every_class_hide_their_old_names():
    def check(row):
        cls = getattr(row.module, row.owner)
        if issubclass(cls, enum.Enum):
            instance = next(iter(cls))
        else:
            concrete = type(cls)("Concrete", (cls,), {"__del__": lambda _: None})
            concrete.__abstractmethods__ = frozenset()
            builtin = next(base for base in cls.__mro__ if base.__module__ == "builtins")
            instance = builtin.__new__(concrete)
        assert row.old not in dir(instance)

    assert failures(check, ATTRIBUTES) == []


def test_calls_offer_no_old_keyword():
    def check(row):
        candidates = complete({"it": row.module}, f"it.{row.owner}(")[1]
        labels = {each["label"] for each in candidates}
        assert any(label.endswith("=") for label in labels)
        assert f"{row.old}=" not in labels

    assert failures(check, KEYWORDS) == []
