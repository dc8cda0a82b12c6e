"""What the plugin does once gevent or eventlet says that it has patched the process."""

import os
import sys
from importlib import metadata
from types import SimpleNamespace

import pytest

from redislab.testing import environment

ADVICE = "gevent has monkey-patched this process"
# pytester takes the module out again after its run.
PATCH = """
import sys, types

def patch():
    sys.modules["gevent.monkey"] = types.SimpleNamespace(is_module_patched=lambda name: True)
"""


@pytest.fixture
def exits(monkeypatch, deployments):
    """The statuses with which the plugin would have ended the process."""
    statuses = []
    monkeypatch.setattr(os, "_exit", statuses.append)
    return statuses


@pytest.mark.parametrize(
    ("module", "function", "patched", "is_problem"),
    [
        ("gevent.monkey", "is_module_patched", "threading", True),
        ("gevent.monkey", "is_module_patched", "select", True),
        ("gevent.monkey", "is_module_patched", "time", False),
        ("eventlet.patcher", "is_monkey_patched", "thread", True),
        ("eventlet.patcher", "is_monkey_patched", "socket", True),
        ("eventlet.patcher", "is_monkey_patched", "", False),
    ],
)
def test_only_patched_threads_or_sockets_are_a_problem(
    monkeypatch, module, function, patched, is_problem
):
    monkeypatch.setitem(sys.modules, module, SimpleNamespace(**{function: patched.__eq__}))
    if is_problem:
        with pytest.raises(RuntimeError, match=f"{module.partition('.')[0]} has monkey-patched"):
            environment.refuse_if_patched()
    else:
        assert environment.patching_problem() == ""


def test_the_run_stops_at_the_first_test_that_needs_sockets(run, exits):
    result = run(f"""{PATCH}
patch()
def test_no_lab(): pass
def test_simulated(lab_client): assert lab_client.ping()
def test_real(redis_url): pass
def test_never_reached(): pass
""")
    result.assert_outcomes(passed=2, errors=1)
    result.stdout.fnmatch_lines([f"{ADVICE}*", "*redislab can't run in a monkey-patched process*"])
    assert exits == []  # no lab has started


def test_in_a_real_world_every_lab_needs_sockets(run, exits):
    source = f"{PATCH}\npatch()\ndef test_no_lab(): pass\ndef test_lab(redis_lab): pass"
    result = run(source, "--redislab-world=live --tb=long")
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines([f"{ADVICE}*"])
    result.stdout.no_fnmatch_line("*_stop_if_patched*")


@pytest.mark.parametrize(
    ("tests", "status", "is_on_stderr"),
    [
        ("def test_it(redis_url, freeze): freeze(); patch()", 0, False),
        ("def test_it(redis_url, freeze): patch(); freeze()", 1, False),
        ("def test_it(redis_url): pass\ndef test_other(): patch(); assert False", 1, True),
    ],
)
def test_a_patch_after_the_start_ends_the_process_with_one_explanation(
    run, exits, tests, status, is_on_stderr
):
    result = run(f"{PATCH}\n{tests}", "-W error")
    assert exits == [status]
    assert (ADVICE in result.stderr.str()) == is_on_stderr
    assert (ADVICE in result.stdout.str()) == (status and not is_on_stderr)
    assert "NoneType" not in result.stderr.str()


def test_an_error_that_ends_the_run_is_printed_before_the_exit(run, project, exits):
    project.makeconftest(f"{PATCH}\npatch()")
    result = run("", "--redislab-env=MY_URL --no-such-option")
    assert exits == [pytest.ExitCode.USAGE_ERROR]
    result.stderr.fnmatch_lines(["*UsageError*", "*--no-such-option*", f"{ADVICE}*"])


def test_no_deployment_starts_in_a_patched_process(run, deployments, monkeypatch):
    monkeypatch.setitem(sys.modules, "gevent.monkey", SimpleNamespace(is_module_patched=bool))
    run("", "--redislab-env=MY_URL").stderr.fnmatch_lines([f"ERROR: {ADVICE}*"])
    assert deployments == []


def test_the_header_names_the_clients_version(run):
    assert f"redislab: redis-py {metadata.version('redis')}" in run("").outlines
