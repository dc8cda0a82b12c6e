"""No test runs once a variable of `--redislab-env` has left the lab. Nothing here connects."""

from importlib.metadata import PathDistribution

import pytest

from redislab.deployment import Addresses
from redislab.testing.variables import other_address

CHANGE = 'os.environ["MY_URL"] = "redis://:secret@usual.invalid:6379/0"'
PLACES = {
    "conftest": [],
    "configure": [],
    "module": [],
    "session_fixture": ["import"],
    "autouse_fixture": ["import"],
    "test": ["import", "flush", "flush"],
    "failing_test": ["import", "flush", "flush"],
    "teardown": ["import", "flush", "first", "flush"],
}
CONFTEST = """
import os, pytest
{conftest}

def pytest_configure(config):
    {configure}

@pytest.fixture(scope="session", autouse=True)
def a_settings():
    {session_fixture}

@pytest.fixture(autouse=True)
def b_settings():
    {autouse_fixture}

@pytest.fixture(autouse=True)
def flush(b_settings):
    print("\\nRAN flush", os.environ["MY_URL"])
    yield
    print("\\nRAN flush", os.environ["MY_URL"])
"""
TESTS = """
import os, pytest
{module}

@pytest.fixture
def untidy():
    yield
    {teardown}

@pytest.mark.xfail(strict=False)
def test_first(untidy):
    {test}
    {failing_test}
    assert {failing_test!r} == "pass"
    print("\\nRAN first", os.environ["MY_URL"]) if {test!r} == "pass" else None

def test_second():
    print("\\nRAN second", os.environ["MY_URL"])
"""


def write_project(project, place):
    code = dict.fromkeys(PLACES, "pass") | {place: CHANGE}
    project.makeini("[pytest]\nfilterwarnings = ignore::redislab.testing.NoEvidenceWarning")
    project.makeconftest(CONFTEST.format(**code))
    project.makepyfile(test_later='import os; print("\\nRAN import", os.environ["MY_URL"])')
    return TESTS.format(**code)


@pytest.mark.parametrize(("place", "expected"), PLACES.items())
def test_nothing_runs_with_a_changed_variable(run, project, deployments, place, expected):
    result = run(write_project(project, place), "--redislab-env=MY_URL -s")
    output = result.stdout.str() + result.stderr.str()
    ran = [line.split()[1:] for line in result.outlines if line.startswith("RAN ")]
    assert result.ret != 0
    assert [name for name, _ in ran] == expected
    assert not any(other_address(url, "url", deployments[0].addresses) for _, url in ran)
    assert "MY_URL no longer leads to the lab, but to usual.invalid:6379" in output
    assert "secret" not in output


def test_a_test_may_change_a_variable_for_itself(run, project, deployments):
    source = """
        import os, pytest
        from unittest import mock

        @pytest.fixture
        def production():
            with mock.patch.dict(os.environ, MY_URL="redis://production.invalid"):
                yield

        @pytest.fixture
        def flush(monkeypatch):
            yield
            assert os.environ["MY_URL"].endswith(":7000")

        def test_set(flush, monkeypatch, request):
            monkeypatch.setenv("MY_URL", "redis://usual.invalid")
            monkeypatch.setenv("MY_PORT", "6379")
            request.getfixturevalue("tmp_path")
            assert "usual" in os.environ["MY_URL"]

        def test_deleted(monkeypatch):
            monkeypatch.delenv("MY_URL")

        def test_twice(production, tmp_path, flush, monkeypatch):
            assert "production" in os.environ["MY_URL"]
            monkeypatch.setenv("MY_URL", "redis://usual.invalid")

        def test_afterward(redis_url):
            assert (os.environ["MY_URL"], os.environ["MY_PORT"]) == (redis_url, "7000")
    """
    run(source, "--redislab-env=MY_URL --redislab-env=MY_PORT=port").assert_outcomes(passed=4)


@pytest.mark.parametrize(
    ("code", "change", "is_kept"),
    [
        ("cache = redis.from_url(URL or 'redis://usual.invalid:6379')", "delenv('MY_URL')", True),
        ("CACHES = {'default': {'LOCATION': URL}}", "setenv('MY_URL', 'redis://usual')", True),
        ("size = len(URL)", "setenv('MY_URL', 'redis://usual')", False),
    ],
)
@pytest.mark.parametrize("is_reloaded", [False, True])
def test_a_module_may_not_keep_a_tests_change(
    run, project, deployments, code, change, is_kept, is_reloaded
):
    project.makepyfile(shop=f"import os, redis; URL = os.environ.get('MY_URL'); {code}; del URL")
    source = f"""
        import importlib, shop

        def test_settings(request):
            if {is_reloaded}:
                request.addfinalizer(lambda: importlib.reload(shop))
            request.getfixturevalue("monkeypatch").{change}
            importlib.reload(shop)

        def test_next(): pass
    """
    result = run(source, "--redislab-env=MY_URL")
    is_stopped = is_kept and not is_reloaded
    assert ("keeps another address" in result.stdout.str()) == is_stopped
    result.assert_outcomes(passed=1 if is_stopped else 2, errors=int(is_stopped))


@pytest.mark.parametrize("how", ["-p", "entry point", "-p before ours"])
def test_no_other_plugin_reads_the_usual_address(project, deployments, monkeypatch, how):
    monkeypatch.setenv("MY_URL", "redis://usual.invalid")
    project.makepyfile(
        theirs="import os; URL = os.environ['MY_URL']",
        test_it="import theirs\ndef test_it(redis_url): assert theirs.URL == redis_url",
    )
    project.syspathinsert()
    if how == "entry point":
        monkeypatch.delenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD")
        found = PathDistribution(project.mkdir("theirs-1.dist-info"))
        (project.path / "theirs-1.dist-info/METADATA").write_text("Name: theirs\nVersion: 1")
        project.makefile(".txt", **{"theirs-1.dist-info/entry_points": "[pytest11]\nx = theirs"})
        monkeypatch.setattr("importlib.metadata.distributions", lambda: [found])
    plugins = {"-p": "redislab.testing -p theirs", "-p before ours": "theirs -p redislab.testing"}
    result = project.runpytest(
        *f"-p {plugins.get(how, 'redislab.testing')} --redislab-env=MY_URL".split()
    )
    if how == "-p before ours":
        assert result.ret == pytest.ExitCode.USAGE_ERROR
        result.stderr.fnmatch_lines(["*`-p redislab.testing` before `-p theirs`*"])
    else:
        result.assert_outcomes(passed=1)


def test_another_database_and_a_change_after_the_last_test_are_fine(run, deployments):
    source = """
        import os, pytest

        @pytest.fixture(scope="session", autouse=True)
        def database(redis_url):
            os.environ["MY_URL"] = redis_url + "/1"
            yield
            del os.environ["MY_URL"]

        def test_it():
            assert os.environ["MY_URL"].endswith("/1")
    """
    assert run(source, "--redislab-env=MY_URL").ret == 0


@pytest.mark.integration
def test_an_exit_handler_does_not_get_the_real_server(project, monkeypatch):
    monkeypatch.setenv("MY_URL", "redis://usual.invalid")
    project.makepyfile("""
        import atexit, os
        atexit.register(lambda: print("AT EXIT", os.environ["MY_URL"]))
        def test_it(): pass
    """)
    options = "-p redislab.testing --redislab-env=MY_URL --redislab-topology=single"
    assert (
        "AT EXIT redis://127.0.0.1:" in project.runpytest_subprocess(*options.split()).stdout.str()
    )


@pytest.mark.integration
def test_an_xdist_worker_stops_the_run(project):
    project.makeconftest(f"import os\nif 'PYTEST_XDIST_WORKER' in os.environ: {CHANGE}")
    project.makepyfile("def test_it(): open('ran', 'w').close()")
    options = "-p redislab.testing --redislab-env=MY_URL --redislab-topology=single -p xdist -n1"
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("PYTEST_XDIST_WORKER", raising=False)
        result = project.runpytest_subprocess(*options.split())
    assert result.ret != 0
    assert not (project.path / "ran").exists()
    result.stdout.fnmatch_lines(["MY_URL no longer leads to the lab, but to usual.invalid*"])


@pytest.mark.parametrize(
    ("field", "value", "elsewhere"),
    [
        ("url", None, "the application's default server"),
        ("url", "redis://127.0.0.1:7000/3?socket_timeout=1", ""),
        ("url", "redis://app:p,w@LOCALHOST:7001", ""),
        ("url", "sentinel://127.0.0.1:7003;sentinel://localhost:7003/0", ""),
        ("url", "redis://:secret@127.0.0.1:70001", "127.0.0.1:70001"),
        ("url", "redis://cache:7000", "cache:7000"),
        ("url", "redis://localhost", "localhost"),
        ("url", "unix:///run/redis.sock", "another server"),
        ("url", "", "the application's default server"),
        ("url", "redis://:p/w@usual:7000", "usual:7000"),
        ("url", "redis://host.docker.internal:7000", ""),
        ("host", "localhost", ""),
        ("host", "cache", "cache"),
        ("port", "6379", "6379"),
        ("nodes", "127.0.0.1:7002, 127.0.0.1:6379", "127.0.0.1:6379"),
        ("password", "other", ""),
    ],
)
def test_a_variable_leads_elsewhere_only_with_another_host_or_port(field, value, elsewhere):
    host = "127.0.0.1"
    url, reader = f"redis://{host}:7000", f"redis://{host}:7001"
    addresses = Addresses(url, host, 7000, ((host, 7003),), "main", ((host, 7002),), reader)
    assert other_address(value, field, addresses) == elsewhere
