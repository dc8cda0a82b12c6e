"""Annotations can be evaluated, and only files with `TYPE_CHECKING` turn them into strings."""

import ast
import inspect
from annotationlib import get_annotations
from importlib import import_module

from tests.conventions.source_files import project_files, relative_name, syntax_tree


def imports(tree, module, name):
    statements = [each for each in tree.body if isinstance(each, ast.ImportFrom)]
    return any(each.module == module and x.name == name for each in statements for x in each.names)


def test_only_files_with_type_checking_have_the_future_import():
    needless = [
        relative_name(path)
        for path in project_files(".py")
        if imports(syntax_tree(path), "__future__", "annotations")
        and not imports(syntax_tree(path), "typing", "TYPE_CHECKING")
    ]
    assert needless == []


def definitions(owner, module, prefix=""):
    """Yield the functions and classes that a module or a class defines, at any depth."""
    for stored in list(vars(owner).values()):
        value = stored.fget if isinstance(stored, property) else stored
        value = value.__func__ if isinstance(value, classmethod | staticmethod) else value
        is_definition = inspect.isfunction(value) or inspect.isclass(value)
        if is_definition and value.__module__ == module and value.__qualname__.startswith(prefix):
            yield value
            if inspect.isclass(value):
                yield from definitions(value, module, f"{value.__qualname__}.")


def test_every_annotation_of_the_package_can_be_evaluated():
    """Otherwise `inspect.signature` raises, and so do `help`, mocks and pytest, which call it."""
    checked, broken = 0, []
    for path in project_files(".py", under="redislab"):
        name = relative_name(path).removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        for each in () if path.stem == "__main__" else definitions(import_module(name), name):
            checked += 1
            try:
                get_annotations(each)
            except (NameError, TypeError, AttributeError) as error:
                broken.append(f"{name}.{each.__qualname__}: {error}")
    assert broken == []
    assert checked > 10_000
