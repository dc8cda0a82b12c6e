"""Opting in, choosing seeds, and the command that reproduces a failure."""

import re
import shlex
import sys
import tomllib

import pytest

from redislab.testing.reproduce import reproducing_arguments
from tests.conventions.source_files import ROOT

PLUGIN = ("-p", "redislab.testing")

# The failure's message depends on the lab's seed, on `random`, and on the user's own parameter.
SEEDED_TEST = """
import random

import pytest


@pytest.mark.redislab(replicas=0)
@pytest.mark.parametrize("name", ["it's a name"])
def test_it(lab_client, lab_seed, name):
    fingerprint = lab_client.info()["run_id"], random.random(), name
    if lab_seed == 4:
        raise RuntimeError(fingerprint)
"""


def errors_in(result):
    return [line for line in result.outlines if line.startswith("E ")]


def commands_in(result):
    return re.findall(r"To reproduce it:\n  (.*)", result.stdout.str())


def test_nothing_loads_without_opting_in(pytester, monkeypatch):
    assert "entry-points" not in tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.delenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", raising=False)
    pytester.makepyfile("""
        import sys

        def test_untouched():
            assert "redislab" not in sys.modules

        def test_no_fixture(failover):
            pass
    """)
    result = pytester.runpytest_subprocess("-p", "no:anyio")
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(["*fixture 'failover' not found"])


@pytest.mark.integration
@pytest.mark.skipif(sys.platform == "win32", reason="it needs a POSIX shell")
def test_the_printed_command_reproduces_the_failure_in_a_new_process(project, monkeypatch):
    project.makeini("[pytest]\naddopts = --redislab-seeds=3")
    project.makeconftest('pytest_plugins = ["redislab.testing"]')
    folder = project.mkdir("my tests")
    (folder / "test_seeded.py").write_text(SEEDED_TEST)
    monkeypatch.chdir(folder)
    first = project.runpytest(".", "--redislab-seed", "3")
    first.assert_outcomes(passed=2, failed=1)
    first.stdout.fnmatch_lines(["Failed with seed 4. *"])
    [command] = commands_in(first)

    monkeypatch.setenv("PATH", sys.exec_prefix + "/bin", prepend=":")
    again = project.run("sh", "-c", command)
    again.assert_outcomes(failed=1)
    assert errors_in(again) == errors_in(first) != []
    assert commands_in(again) == [command]


def test_seeds_multiply_only_tests_that_have_not_chosen_theirs(project):
    project.makepyfile("""
        import pytest

        def test_plain():
            assert False

        def test_seeded(lab_seed):
            assert lab_seed != 11

        @pytest.mark.parametrize("lab_seed", [5])
        def test_pinned(lab_seed):
            assert False
    """)
    result = project.runpytest(*PLUGIN, "--redislab-seed=10", "--redislab-seeds=3")
    result.assert_outcomes(passed=2, failed=3)
    assert re.findall(r"Failed with seed (\d+)", result.stdout.str()) == ["11", "5"]
    for command in commands_in(result):
        words = shlex.split(command)
        project.runpytest(*words[words.index("pytest") + 1 :]).assert_outcomes(failed=1)


@pytest.mark.integration
def test_a_failure_in_an_xdist_worker_is_reported(project):
    project.makepyfile(test_it="def test_it(lab_seed): assert lab_seed != 1")
    result = project.runpytest_subprocess(
        *PLUGIN, "-p", "xdist.plugin", "-n1", "--redislab-seeds=2"
    )
    result.assert_outcomes(passed=1, failed=1)
    [command] = commands_in(result)
    assert command.startswith("python -m pytest 'test_it.py::test_it[seed1]' --redislab-seed=1 ")


@pytest.mark.parametrize(
    "option", ["seed=x", "seeds=0", "seeds=-1", "seeds=many", "seeds=10001", "world=docker"]
)
def test_a_bad_option_is_a_usage_error(project, option):
    result = project.runpytest(*PLUGIN, f"--redislab-{option}")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    name, _, value = option.partition("=")
    result.stderr.fnmatch_lines([f"*--redislab-{name}: *'{value}'*"])


@pytest.mark.parametrize(
    ("arguments", "kept"),
    [
        ("tests -x --redislab-seeds 9 --redislab-world=sim", "-x"),
        ("tests --rootdir tests", "--rootdir tests"),
        ("--rootdir tests -q tests", "--rootdir tests -q"),
        ("-p redislab.testing -- tests", "-p redislab.testing"),
    ],
)
def test_the_command_keeps_all_other_options(arguments, kept):
    command = reproducing_arguments(arguments.split(), ["tests"], ["a.py::b"])
    assert command == f"a.py::b {kept}"
