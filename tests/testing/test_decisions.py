"""The plugin's decisions about options, seeds and the command that reproduces a failure."""

import os
import sys
from argparse import Namespace
from types import SimpleNamespace

import pytest

from redislab.testing import options
from redislab.testing.reproduce import reproducing_arguments

REAL_TIME = "In real time, the timing may differ, as may an unseeded `random`."


@pytest.mark.parametrize(
    ("server", "world", "chosen"),
    [(None, None, None), (None, "live", "live"), ("x", None, "redis"), ("x", "redis", "redis")],
)
def test_a_server_implies_the_world_redis(server, world, chosen):
    assert options.chosen_world(Namespace(redislab_server=server, redislab_world=world)) == chosen


@pytest.mark.parametrize("world", ["sim", "live"])
def test_a_server_contradicts_other_worlds(world):
    with pytest.raises(pytest.UsageError, match=f"a real program, which {world} doesn't"):
        options.chosen_world(Namespace(redislab_server="x", redislab_world=world))


@pytest.mark.parametrize("count", [1, 10_000])
def test_the_limits_of_the_seed_count_are_allowed(project, count):
    config = project.parseconfig("-p", "redislab.testing", f"--redislab-seeds={count}")
    assert config.option.redislab_seeds == count


def test_only_an_address_or_an_async_test_with_a_lab_needs_sockets(project):
    project.makepyfile("""
        def test_plain(): pass
        def test_lab(redis_lab): pass
        def test_url(redis_url): pass
        async def test_async(): pass
        async def test_async_lab(redis_lab): pass
    """)
    items, _ = project.inline_genitems("-p", "redislab.testing")
    assert [x.name for x in items if options.needs_sockets(x)] == ["test_url", "test_async_lab"]


def test_seeds_are_added_after_other_parameters_unless_one_is_the_seed(project):
    project.makepyfile("""
        import pytest

        @pytest.mark.parametrize("n,lab_seed", [(1, 7)])
        def test_text(n, lab_seed): pass

        @pytest.mark.parametrize(argnames=["lab_seed"], argvalues=[[8]])
        def test_list(lab_seed): pass

        @pytest.mark.parametrize("lab_seeds", ["x"])
        def test_other(lab_seeds, lab_seed): pass
    """)
    items, _ = project.inline_genitems("-p", "redislab.testing", "--redislab-seeds=2")
    assert [(item.name, options.seed_of(item)) for item in items] == [
        ("test_text[1-7]", 7),
        ("test_list[8]", 8),
        ("test_other[x-seed0]", 0),
        ("test_other[x-seed1]", 1),
    ]


@pytest.mark.parametrize(
    ("fixture", "given", "printed", "is_real_time"),
    [
        ("tmp_path", "", "test_it --redislab-seed=0", False),
        ("redis_url", "--redislab-seed=2", "test_it --redislab-seed=2", True),
        ("lab_seed", "--redislab-world=live", "test_it --redislab-world=live", True),
        ("lab_seed", "--redislab-seeds=1", "' --redislab-seed=0 --redislab-seeds=1", False),
    ],
)
def test_a_failure_prints_the_options_that_it_ran_with(
    run, deployments, fixture, given, printed, is_real_time
):
    source = f"def test_it({fixture}, request):\n    request.getfixturevalue('lab_seed')"
    output = run(f"{source}\n    assert False", f"test_app.py {given}").stdout.str()
    assert f"{printed} -p redislab.testing" in output
    assert "test_app.py " not in output.partition("To reproduce it:")[2].splitlines()[1]
    assert (REAL_TIME in output) == is_real_time


@pytest.mark.parametrize(
    ("main", "program"), [("pytest.__main__", "python -m pytest"), ("other", "pytest")]
)
def test_the_command_starts_pytest_as_the_user_did(monkeypatch, main, program):
    module = SimpleNamespace(__spec__=SimpleNamespace(name=main))
    monkeypatch.setitem(sys.modules, "__main__", module)
    assert options.program() == program


@pytest.mark.parametrize(
    ("arguments", "kept"),
    [
        ("--tb=no tests --rootdir tests", "--tb=no --rootdir tests"),
        ("other tests --rootdir tests", "other --rootdir tests"),
        ("tests --rootdir tests -q", "--rootdir tests -q"),
        ("-x", "-x"),
    ],
)
def test_a_path_is_dropped_only_where_it_selects_tests(arguments, kept):
    assert reproducing_arguments(arguments.split(), ["tests"], ["a"]) == f"a {kept}"


def test_the_command_is_quoted_for_this_systems_shell():
    quoted = '"a b"' if os.name == "nt" else "'a b'"
    assert reproducing_arguments([], [], ["a b"]) == quoted


def test_only_local_workers_are_told_the_folder_and_tests_do_not_inherit_it(project, monkeypatch):
    monkeypatch.setenv(options.FOLDER_VARIABLE, str(project.path / "start"))
    monkeypatch.delenv("REDISLAB_SERVER", raising=False)
    config = project.parseconfigure("-p", "redislab.testing")
    assert options.FOLDER_VARIABLE not in os.environ
    local, remote = (SimpleNamespace(popen=each, env={}) for each in (True, None))
    options.pytest_xdist_setupnodes(config, [local, remote])
    assert (local.env, remote.env) == ({options.FOLDER_VARIABLE: str(project.path / "start")}, {})
    config.pluginmanager.check_pending()  # the hook is optional, since xdist may be missing
