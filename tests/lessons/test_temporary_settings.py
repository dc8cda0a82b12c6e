"""A lesson that changes a setting for a while also puts it back.

Readers copy these commands to servers that keep running, and Sentinel's `CONFIG REWRITE` even
makes a forgotten change survive a restart.

The check reads the text, and doesn't tell servers apart. It looks at a lesson's visible cells, at
each solution, and at its shell recipe. A setting is back when a later command there sets it to its
default or to a variable. For cells, that command may be in a hidden cell, and for a solution, in
the explanation. A recipe may instead shut down a server that has no configuration file.
"""

import ast
import re
import shlex
from collections.abc import Iterator
from itertools import pairwise
from typing import Any

import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell

from book.tools.lessons import Lesson, lessons
from book.tools.solutions import SOLUTION_TAG, read_notebook
from redislab.server.configuration.directives import DIRECTIVES
from tests.conventions.source_files import ROOT

FIX = "It is the fix that the exercise asks for."
ROTATION = "The new password replaces the one that leaked."
LASTING = {
    ("first-server", "cell", "databases"): "Redis rejects the change, as the cell shows.",
    ("how-replicas-sync", "solution", "repl-diskless-sync-delay"): FIX,
    ("how-replicas-sync", "solution", "repl-backlog-ttl"): FIX,
    ("persistence", "solution", "appendonly"): FIX,
    ("automatic-failover", "solution", "quorum"): FIX,
    ("automatic-failover", "solution", "replica-priority"): FIX,
    ("how-sentinels-agree", "solution", "failover-timeout"): FIX,
    ("how-sentinels-agree", "solution", "min-replicas-to-write"): FIX,
    ("how-sentinels-agree", "solution", "min-replicas-max-lag"): FIX,
    ("passwords", "recipe", "user app"): "The application keeps its user.",
    ("passwords", "cell", "user default"): ROTATION,
    ("passwords", "cell", "masterauth"): ROTATION,
    ("passwords", "cell", "auth-pass"): ROTATION,
    ("passwords", "cell", "requirepass"): ROTATION,
    (
        "eviction",
        "cell",
        "maxmemory-policy",
    ): "A cache needs a policy, which is the lesson's point.",
    ("eviction", "solution", "maxmemory-policy"): FIX,
    ("hot-keys", "cell", "slowlog-log-slower-than"): "The default misses many slow commands.",
    ("hot-keys", "cell", "latency-monitor-threshold"): "The monitor must be on before a stall.",
    ("hot-keys", "solution", "lazyfree-lazy-server-del"): FIX,
    ("changing-a-running-system", "cell", "repl-diskless-sync-delay"): "The cell closes its lab.",
}
"""Why a change is meant to last, by its lesson, its kind of place and its setting."""

VARIABLE = "$"
COMMAND = re.compile(
    r"(?im)\b(?:CONFIG SET|SENTINEL SET \S+|ACL SETUSER|CLIENT (?:UN)?PAUSE)(?![\w-]).*"
)
SHELL_BLOCK = re.compile(r"(?ms)^ *```(?:bash|sh|shell|console)\n(.*?)^ *```")


def word(node: ast.expr) -> str:
    """Return an expression's text, with `VARIABLE` for whatever is computed."""
    if isinstance(node, ast.JoinedStr):
        return "".join(map(word, node.values))
    return str(node.value) if isinstance(node, ast.Constant) else VARIABLE


def python_commands(node: ast.AST) -> Iterator[str]:
    """Yield every string, and every method call as a command: `config_set(a, 1)` is CONFIG SET."""
    match node:
        case ast.Constant() | ast.JoinedStr():
            yield word(node)
            return
        case ast.Call(func=ast.Attribute(attr=method)):
            arguments = [*node.args, *(keyword.value for keyword in node.keywords)]
            call = shlex.join([*method.split("_"), *map(word, arguments)])
            if any(" " in word(argument) for argument in arguments):  # whole commands, or values
                call = call if COMMAND.match(call) else ""
            yield call
    for child in ast.iter_child_nodes(node):
        yield from python_commands(child)


def cell_commands(source: str) -> str:
    if source.startswith("%%"):
        return source
    python = re.sub(r"(?m)^( *)[%!](.*)", lambda magic: magic[1] + repr(magic[2]), source)
    return "\n".join(python_commands(ast.parse(python)))


def changes(commands: str) -> Iterator[tuple[str, str]]:
    """Yield the setting and the value of each change, in order."""
    for command in COMMAND.findall(commands):
        lexer = shlex.shlex(command, posix=True, punctuation_chars=";&|")
        lexer.whitespace_split = True
        words = []
        for each in lexer:
            if each in (";", "&&", "||", "|"):
                break
            words.append(each)
        match [each.lower() for each in words]:
            case ["config", "set", *pairs] | ["sentinel", "set", _, *pairs]:
                yield from zip(pairs[::2], pairs[1::2], strict=False)
            case ["acl", "setuser", user, *rules]:
                yield f"user {user}", " ".join(rules)
            case ["client", verb, *_]:
                yield "pause", verb


def restores(setting: str, value: str) -> bool:
    if value.startswith(VARIABLE) or value == "unpause":
        return True
    directive = DIRECTIVES.get(setting)
    return directive is not None and value.encode() == directive.kind.show(directive.default)


def left_changed(steps: list[tuple[str, bool]]) -> set[str]:
    """Return the settings that stay changed. A step that isn't flagged can only put one back."""
    seen, changed = set(), set()
    for commands, counts in steps:
        for setting, value in changes(commands):
            if setting in seen and restores(setting, value):
                changed.discard(setting)
            elif counts:
                seen.add(setting)
                changed.add(setting)
    return changed


def recipe_commands(recipe: str) -> str:
    """Return a recipe's lines, except those for a server that then forgets its settings."""
    has_file = re.search(r"redis-server +\S+\.conf(?!.*--sentinel)", recipe)
    lines = recipe.replace("\\\n", "").splitlines()
    kept = []
    for number, line in enumerate(lines):
        port = re.search(r"-p \S+ ", line)
        later = lines[number + 1 :]
        if (
            has_file
            or not port
            or not any(port[0] in each and "SHUTDOWN" in each for each in later)
        ):
            kept.append(line)
    return "\n".join(kept)


def lasting_changes(cells: list[Any]) -> set[tuple[str, str]]:
    """Return the kind of place and the setting of each change that isn't put back."""
    found, steps, prose = set(), [], ""
    for cell, after in pairwise([*cells, None]):
        tags = cell.metadata.get("tags", [])
        if cell.cell_type == "markdown":
            prose += cell.source + "\n"
        elif SOLUTION_TAG in tags:
            explanation = "\n".join(re.findall(r"`+([^`]+)`+", after.source))
            solution = [(cell_commands(cell.source), True), (explanation, False)]
            found |= {("solution", setting) for setting in left_changed(solution)}
        elif "exercise" not in tags:
            steps.append((cell_commands(cell.source), "hide-input" not in tags))
    recipe = recipe_commands("".join(SHELL_BLOCK.findall(prose)))
    found |= {("cell", setting) for setting in left_changed(steps)}
    return found | {("recipe", setting) for setting in left_changed([(recipe, True)])}


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.path.stem)
def test_every_change_of_a_setting_is_put_back_or_meant_to_last(lesson: Lesson) -> None:
    listed = {(kind, setting) for name, kind, setting in LASTING if name == lesson.path.stem}
    assert lasting_changes(read_notebook(lesson.path).cells) == listed


@pytest.mark.parametrize(
    ("change", "undo"),
    [
        ('r.config_set("maxmemory", "3mb")', 'r.config_set("maxmemory", before)'),
        ('r.execute_command("CONFIG", "SET", "hz", 1)', 'lab.cli("CONFIG SET hz 10")'),
        ('r.sentinel_set("m", "quorum", 1)', 'lab.cli(f"SENTINEL SET m quorum {before}")'),
        ("%%redis\nCONFIG SET appendonly yes", "%redis config set appendonly no"),
        ("r.client_pause(5000)", "r.client_unpause()"),
    ],
)
def test_a_cell_is_reported_until_its_change_is_undone(change: str, undo: str) -> None:
    assert lasting_changes([new_code_cell(change), new_code_cell(change)])
    assert not lasting_changes([new_code_cell(change), new_code_cell(undo)])


def test_a_solution_is_reported_unless_its_explanation_undoes_the_change() -> None:
    code = 'command = "CONFIG SET min-replicas-to-write 99"'
    solution = new_code_cell(code, metadata={"tags": [SOLUTION_TAG]})
    undo = new_markdown_cell("Afterward, send `CONFIG SET min-replicas-to-write 0`.")
    assert lasting_changes([solution, new_markdown_cell("It rejects every write.")])
    assert not lasting_changes([solution, undo])


def test_a_recipe_is_reported_unless_its_server_forgets_the_change() -> None:
    def is_reported(start: str, stopped_port: int) -> bool:
        lines = f"redis-cli -p 6390 CONFIG SET hz 1\nredis-cli -p {stopped_port} SHUTDOWN"
        return bool(lasting_changes([new_markdown_cell(f"```bash\n{start}\n{lines}\n```")]))

    assert not is_reported("redis-server --port 6390", 6390)
    assert is_reported("redis-server --port 6390", 6391)
    assert is_reported("redis-server redis.conf", 6390)
