"""A mistyped name is reported in the reader's language."""

import ast
import re
from pathlib import Path

import pytest

from redislab import SingleLab
from redislab.i18n import UNTRANSLATED_MARK, use_language
from redislab.i18n.names import unknown_name

PACKAGE = Path(__file__).parents[2] / "redislab"
# What lessons call. Command-line tools, and the errors of a scenario's file, are in English.
FOLDERS = ("caching", "experiments", "incidents", "labs", "lessons", "ring", "views", "worlds")
OWN_WORDING = re.compile(r"\b(no|unknown) \w+ \{[^}]*!r\}.*(available|there are|nodes|choose)")
INTERNAL = re.compile(r"labs/scenarios/|worlds/nodes\.py")


def nodes_by_file():
    for file in PACKAGE.rglob("*.py"):
        source = file.read_text(encoding="utf-8")
        if re.search(r"unknown_name\(|\b(no|unknown) \w+ \{", source):
            yield file.relative_to(PACKAGE).as_posix(), list(ast.walk(ast.parse(source)))


def test_message_lists_the_names_and_suggests_the_closest():
    assert unknown_name("node", "Redis1", ["redis-1", "proxy-1"]) == (
        "no node 'Redis1'; available: redis-1, proxy-1; did you mean 'redis-1'?"
    )
    assert unknown_name("fault", 7, ["crash"]) == "no fault 7; available: crash"
    assert unknown_name("client", "x", []) == "no client 'x'"


def test_mistyped_node_is_reported_in_chinese():
    with SingleLab() as lab, use_language("zh"), pytest.raises(KeyError, match="没有") as caught:
        lab.cli("PING", "redis1")
    assert set(re.findall(r"[a-z]+", str(caught.value))) == {"redis"}


def test_every_mistyped_name_gets_the_translated_message():
    kinds, untranslated = set(), []
    for file, nodes in nodes_by_file():
        calls = (x for x in nodes if isinstance(x, ast.Call) and isinstance(x.func, ast.Name))
        kinds |= {x.args[0].value for x in calls if x.func.id == "unknown_name"}
        if file.startswith(FOLDERS) and not INTERNAL.match(file):
            texts = (ast.unparse(x) for x in nodes if isinstance(x, ast.JoinedStr))
            untranslated += [f"{file}: {text}" for text in texts if OWN_WORDING.search(text)]
    assert untranslated == []
    assert len(kinds) > 15
    with use_language("zh"):
        assert [x for x in kinds if UNTRANSLATED_MARK in unknown_name(x, "a1", ["a2"])] == []
