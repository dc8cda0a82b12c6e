"""Only `redis_adapter.py` uses redis-py's internals, and `contract.py` lists all that it uses."""

import ast
import re
from functools import cache
from importlib import import_module
from pathlib import Path

import pytest
import redis

from tests.conventions.source_files import ROOT, project_files, relative_name, syntax_tree
from tests.versions import contract

ADAPTER = ROOT / "redislab" / "redis_adapter.py"
# The files that the check for uses of redis-py's internals skips.
EXEMPT = {
    "redislab/redis_adapter.py",
    "redislab/engine/fake.py",  # its `_ids` and `_nodes` belong to fakeredis
    "redislab/caching/process_state.py",  # it copies a student's functions, not redis-py's
}


@cache
def private_names(*paths):
    """Return the private attributes, functions and classes that these source files mention."""
    pattern = re.compile(r"(?:\.|def |class )(_[a-zA-Z]\w*)")
    return {name for path in paths for name in pattern.findall(Path(path).read_text("utf-8"))}


@cache
def redis_py_names():
    """Return all private names in the installed redis-py's sources."""
    return private_names(*Path(redis.__file__).parent.rglob("*.py"))


def inherited_names(definition, namespace):
    """Return the private names of the redis-py modules that a class inherits from."""
    bases = [
        eval(ast.unparse(base), namespace())
        for base in definition.bases
        if isinstance(base, ast.Attribute) or getattr(base, "id", None) in namespace()
    ]
    modules = {each.__module__ for base in bases for each in getattr(base, "__mro__", ())}
    return private_names(
        *(import_module(name).__file__ for name in modules if name.startswith("redis."))
    )


def is_own(node):
    """Whether an expression is `self`, `cls` or `super()`."""
    return ast.unparse(node) in {"self", "cls", "super()"}


def internals_used(tree, namespace):
    """Return the internals of redis-py that a module uses; `namespace()` returns its globals."""
    foreign, found = set(), set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Import | ast.ImportFrom):
            for entry in node.names:
                root, *parts = f"{getattr(node, 'module', '')}.{entry.name}".strip(".").split(".")
                found.update(part for part in parts if root == "redis" and part.startswith("_"))
        elif isinstance(node, ast.Attribute) and node.attr.startswith("_"):
            if not is_own(node.value):
                foreign.add(node.attr)
        elif isinstance(node, ast.Call):
            called = getattr(node.func, "id", "")
            if called == "FunctionType":
                found.add(called)
            elif called in {"getattr", "setattr", "hasattr"} and not is_own(node.args[0]):
                foreign.add(getattr(node.args[1], "value", None))
            elif called == "type" and len(node.args) == 3:
                foreign.update(
                    getattr(key, "value", None) for key in getattr(node.args[2], "keys", ())
                )
        elif isinstance(node, ast.ClassDef) and node.bases:
            mentioned = {
                value
                for each in ast.walk(node)
                for field in ("attr", "name", "id", "value")
                if isinstance(value := getattr(each, field, None), str)
            }
            if mentioned & redis_py_names():
                found |= mentioned & inherited_names(node, namespace)
    return found | (foreign & redis_py_names())


def internals_used_by(path):
    module = relative_name(path).removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    return internals_used(syntax_tree(path), lambda: vars(import_module(module)))


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("from redis._parsers import Encoder", {"_parsers"}),
        ("import redis._parsers.socket", {"_parsers"}),
        ("connection._sock", {"_sock"}),
        ("getattr(connection, '_sock', None)", {"_sock"}),
        ("type('C', (base,), {'_connect': connect})", {"_connect"}),
        ("class C(redis.Connection):\n def _connect(self): self._parser", {"_connect", "_parser"}),
        ("FunctionType(code, {})", {"FunctionType"}),
        ("class C(dict):\n def _connect(self): self._sock", set()),
    ],
)
def test_the_check_finds_each_kind_of_use(code, expected):
    assert internals_used(ast.parse(code), lambda: {"redis": redis}) == expected


@pytest.mark.end_to_end
def test_no_other_module_uses_internals_of_redis_py():
    found = {
        relative_name(path): names
        for path in project_files(".py", under="redislab")
        if relative_name(path) not in EXEMPT and (names := internals_used_by(path))
    }
    assert found == {}


def test_the_contract_lists_every_private_name_of_the_adapter():
    tree = syntax_tree(ADAPTER)
    own = {each.name for each in tree.body if isinstance(each, ast.FunctionDef)}
    mentioned = set(re.findall(r"\b_[a-zA-Z]\w*", ast.unparse(tree)))
    assert mentioned - own == set(contract.PRIVATE_NAMES)


def test_the_contract_lists_every_global_that_the_adapter_replaces():
    replaced = {
        keyword.arg
        for node in ast.walk(syntax_tree(ADAPTER))
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("with_globals")
        for keyword in node.keywords
        if keyword.arg
    }
    assert replaced == set(contract.GLOBALS)


def test_the_installed_redis_py_keeps_the_contract():
    assert contract.violations() == []


def test_a_missing_private_name_breaks_the_contract(monkeypatch):
    monkeypatch.delattr(redis.asyncio.Connection, "_connection_arguments")
    assert [line.partition(":")[0] for line in contract.violations()] == ["_connection_arguments"]
