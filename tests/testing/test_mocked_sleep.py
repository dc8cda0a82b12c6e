"""An application's mock of `sleep` sees only the application's calls."""

import ast
import re
import subprocess
import sys

import pytest

from redislab import unmocked
from tests.conventions.source_files import project_files, relative_name, syntax_tree
from tests.servers import WORLDS

# What can run beside an application's test.
PACKAGES = (
    *("attached", "benchmark", "caching", "chaos", "cluster", "deployment", "engine", "labs"),
    *("races", "ring", "sentinel", "server", "testing", "wire", "worlds"),
)
EXEMPT = {
    "redislab/caching/invalidation.py": "an application's own code, as the lessons show it",
    "redislab/caching/strategies.py": "the same",
    "redislab/deployment/command.py": "`redislab up` is a process of its own",
}


def mockable_sleeps(path):
    for node in ast.walk(syntax_tree(path)):
        match node:
            case ast.Attribute(ast.Name("asyncio" | "time"), "sleep"):
                yield node.lineno
            case ast.ImportFrom("asyncio" | "time", names) if "sleep" in {x.name for x in names}:
                yield node.lineno
            case ast.Call(ast.Attribute(_, "wait"), [_]) if "process.wait(" in ast.unparse(node):
                yield node.lineno
            case ast.Call(ast.Attribute(ast.Name("subprocess")), _, options):
                yield from (node.lineno for each in options if each.arg == "timeout")


def test_no_part_of_a_lab_uses_a_sleep_that_a_mock_replaces():
    paths = [path for each in PACKAGES for path in project_files(".py", under=f"redislab/{each}")]
    paths = [path for path in paths if re.search("sleep|subprocess", path.read_text("utf-8"))]
    assert {relative_name(path) for path in paths if any(mockable_sleeps(path))} == EXEMPT.keys()


@pytest.mark.integration
def test_a_command_gives_its_code_and_output_or_is_killed():
    assert unmocked.run([sys.executable, "-Sc", "raise SystemExit('no')"], 60) == (1, "no")
    with pytest.raises(subprocess.TimeoutExpired):
        unmocked.run([sys.executable, "-Sc", "import time; time.sleep(3600)"], 0.01)


@pytest.mark.parametrize("world", WORLDS)
def test_a_mock_counts_only_the_applications_sleeps(run, world):
    source = """
        import asyncio, time, pytest
        from unittest import mock

        @pytest.fixture(autouse=True)
        def sleeps():
            with mock.patch("asyncio.sleep") as pause, mock.patch("time.sleep") as block:
                yield pause, block

        def test_it(sleeps, lab_client, restart_node, redis_lab):
            lab_client.ping()
            restart_node()
            redis_lab.wait_until_ready()
            lab_client.ping()
            assert [each.mock_calls for each in sleeps] == [[], []]
    """
    run(source, f"--redislab-world={world}").assert_outcomes(passed=1)
