"""No test reaches a server that a variable of `--redislab-env` has led to, apart from the lab.

That server is always one that these tests have started. Other addresses are only parsed.
"""

from importlib.metadata import PathDistribution
from tempfile import TemporaryDirectory
from types import SimpleNamespace

import pytest
import redis

from redislab.deployment import Addresses
from redislab.testing.addresses import Address, is_same, other_addresses
from tests.servers import real_server

CHANGE = 'os.environ["MY_URL"] = "redis://:secret@usual.invalid:6379/0"'
PLACES = {
    "conftest": [],
    "configure": [],
    "module": ["import"],
    "session_fixture": ["import"],
    "autouse_fixture": ["import"],
    "test": ["import", "flush", "flush", "flush", "second", "flush"],
    "failing_test": ["import", "flush", "flush", "flush", "second", "flush"],
    "teardown": ["import", "flush", "first", "flush", "flush", "second", "flush"],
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
OPTIONS = "-p redislab.testing --redislab-env=MY_URL --redislab-topology=single --tb=short -rA"


def write_project(project, place):
    code = dict.fromkeys(PLACES, "pass") | {place: CHANGE}
    project.makeini("[pytest]\nfilterwarnings = ignore::redislab.testing.NoEvidenceWarning")
    project.makeconftest(CONFTEST.format(**code))
    project.makepyfile(test_later='import os; print("\\nRAN import", os.environ["MY_URL"])')
    return TESTS.format(**code)


@pytest.mark.parametrize(("place", "expected"), PLACES.items())
def test_nothing_else_runs_with_a_changed_variable(run, project, deployments, place, expected):
    """That also protects child processes and uvloop, whose connections the guard can't see."""
    result = run(write_project(project, place), "--redislab-env=MY_URL -s")
    output = result.stdout.str() + result.stderr.str()
    ran = [line.split()[1:] for line in result.outlines if line.startswith("RAN ")]
    assert ran == [[name, deployments[0].url] for name in expected]
    assert result.ret != 0
    assert "a change that would lead MY_URL to usual.invalid:6379" in output
    assert "secret" not in output.replace(CHANGE, "")


@pytest.mark.parametrize("change", [CHANGE, "del os.environ['MY_URL']", "os.putenv('MY_URL', '')"])
def test_a_hidden_change_has_no_effect_and_fails_the_next_test(run, deployments, change):
    source = f"""
        import contextlib, os
        with contextlib.suppress(Exception): {change}
        def test_first(): pass
        def test_second(redis_url): assert os.environ["MY_URL"] == redis_url
    """
    result = run(source, "--redislab-env=MY_URL")
    result.assert_outcomes(errors=1, passed=1)
    result.stdout.fnmatch_lines(["redislab refused a change that would lead MY_URL to *"])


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


@pytest.fixture
def real():
    """Start the server that no test may reach. `connections()` counts those of other clients."""
    with (
        TemporaryDirectory() as folder,  # short enough for a socket's path
        real_server("--unixsocket", f"{folder}/s") as server,
        redis.Redis(server.host, server.port) as admin,
    ):
        before = admin.info()["total_connections_received"]
        yield SimpleNamespace(
            port=server.port,
            url=f"redis://{server.host}:{server.port}",
            path=f"{folder}/s",
            connections=lambda: admin.info()["total_connections_received"] - before,
        )


def outcomes_of(result):
    """Return the outcome of each test that hasn't passed, from the short summary."""
    lines = [line.split() for line in result.outlines if line.startswith(("FAILED ", "ERROR "))]
    return {words[1].partition("::test_")[2]: words[0] for words in lines}


@pytest.mark.redis
def test_no_way_leads_to_an_address_from_before_the_run(project, monkeypatch, real):
    monkeypatch.setenv("MY_URL", f"redis://:secret@localhost:{real.port}/2")
    monkeypatch.setenv("SOCKET", f"unix://{real.path}?db=1")
    ways = {
        "ip": "flush(URL)",
        "name": "redis.Redis('LocalHost', PORT).flushall()",
        "mapped": "redis.Redis('::ffff:127.0.0.1', PORT).flushall()",
        "unix": f"redis.Redis(unix_socket_path={real.path!r}).flushall()",
        "asyncio": "asyncio.run(redis.asyncio.from_url(URL).flushall())",
        "asyncio_name": "asyncio.run(redis.asyncio.Redis(host='localhost', port=PORT).flushall())",
        "raw": "with socket.socket() as raw: raw.connect_ex(('localhost', PORT))",
        "thread": "ThreadPoolExecutor().submit(flush, URL).exception()",
        "sentinel": "redis.Sentinel([('127.0.0.1', PORT)]).discover_master('main')",
        "cluster": "redis.RedisCluster.from_url(URL)",
        "skipped": "hidden(URL); pytest.skip()",
        "xfailed": "hidden(URL); pytest.xfail()",
        "patched": "monkeypatch.setenv('MY_URL', URL); flush(URL)",
    }
    tests = "".join(
        f"def test_{name}(monkeypatch):\n    with suppress(Exception):\n        {code}\n"
        for name, code in ways.items()
    )
    project.makepyfile(f"""
import asyncio, atexit, os, socket, threading, pytest, redis, redis.asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
URL, PORT = {real.url!r}, {real.port}
def flush(url): redis.from_url(url).flushall()
def hidden(url):
    try: flush(url)
    except RuntimeError as error: print("HIDDEN", error)
def late(): threading.main_thread().join(); hidden(URL)
threading.Thread(target=late).start()
atexit.register(lambda: (print("AT EXIT", os.environ["MY_URL"]), hidden(URL)))
def test_lab(): flush(os.environ["MY_URL"])
{tests}""")
    result = project.runpytest_subprocess(*OPTIONS.split(), "--redislab-env=SOCKET")
    assert real.connections() == 0
    assert outcomes_of(result) == dict.fromkeys(ways, "FAILED")
    refusal = "HIDDEN redislab refused a connection to *, because MY_URL had that address before*"
    result.stdout.fnmatch_lines(["*1 passed*", refusal, "AT EXIT redis://127.0.0.1:*", refusal])
    assert "secret" not in result.stdout.str()


SHOP = """
import os, redis
cache = redis.from_url(os.environ.get("MY_URL") or {default!r})
"""
RELOAD = "importlib.reload(shop)"
ENDED = "the monkeypatch that set that address has ended"


@pytest.mark.redis
@pytest.mark.parametrize(
    ("first", "expected", "cause"),
    [
        # An application factory that calls `load_dotenv(override=True)`.
        (f"os.environ['MY_URL'] = URL; {RELOAD}; shop.cache.flushall()", 1, "lead MY_URL to"),
        ("with suppress(Exception): os.environ['MY_URL'] = URL\n    flush()", 1, "about to get"),
        (f"patch.setenv('MY_URL', URL); {RELOAD}", 1, ENDED),
        (f"patch.delenv('MY_URL'); {RELOAD}", 1, "a module was imported while MY_URL was unset"),
        ("patch.delenv('MY_URL'); flush()", 1, "MY_URL is unset"),
        ("patch.setenv('MY_PORT', URL.split(':')[2]); shop.cache = redis.from_url(URL)", 1, ENDED),
        (f"patch.setenv('MY_URL', URL); {RELOAD}; patch.undo(); {RELOAD}", 0, ""),
        (f"patch.delenv('MY_URL'); {RELOAD}; patch.undo(); {RELOAD}", 0, ""),
    ],
)
def test_no_test_reaches_an_address_that_an_application_has_kept(
    run, project, real, first, expected, cause
):
    project.makepyfile(shop=SHOP.format(default=real.url))
    source = f"""
import importlib, os, redis, shop
from contextlib import suppress
URL = {real.url!r}
def flush(): redis.from_url(URL).flushall()
def test_first(monkeypatch):
    patch = monkeypatch
    {first}
def test_next(): shop.cache.flushall()
"""
    result = run(source, f"{OPTIONS} --redislab-env=MY_PORT=port")
    assert real.connections() == 0
    result.assert_outcomes(failed=expected, passed=2 - expected)
    assert cause in result.stdout.str()
    with redis.from_url(real.url) as client:
        assert client.ping()  # the caller of `pytest.main` is free again


@pytest.mark.redis
def test_a_test_may_connect_to_what_it_has_patched_in_and_to_other_services(run, project, real):
    project.makeconftest("""
        import os, pytest
        from unittest import mock

        @pytest.fixture
        def tidy():
            with mock.patch.dict(os.environ, OTHER="1"): pass  # sets every variable again
    """)
    source = f"""
        import os, socket, pytest, redis
        from unittest import mock

        def ping(): assert redis.from_url(os.environ["MY_URL"]).ping()

        @pytest.fixture
        def own(monkeypatch):
            monkeypatch.setenv("MY_URL", {real.url!r})
            yield
            redis.from_url({real.url!r}).ping()

        def test_a_second_redis():
            with mock.patch.dict(os.environ, OTHER="1"): pass
            redis.from_url({real.url!r}).ping()

        def test_no_redis_client(monkeypatch):
            monkeypatch.delenv("MY_URL")
            socket.create_connection(("127.0.0.1", {real.port})).close()

        def test_patched(monkeypatch): monkeypatch.setenv("MY_URL", {real.url!r}); ping()
        def test_fixture(own, tidy): ping()

        @mock.patch.dict(os.environ, MY_URL={real.url!r})
        def test_decorated(): ping()
    """
    run(source, OPTIONS).assert_outcomes(passed=5)
    assert real.connections() == 6


@pytest.mark.redis
def test_an_xdist_worker_knows_the_address_from_before_the_run(project, monkeypatch, real):
    monkeypatch.setenv("MY_URL", real.url)
    monkeypatch.delenv("PYTEST_XDIST_WORKER", raising=False)
    project.makepyfile(f"""
        import os, pytest, redis

        @pytest.fixture(scope="module")
        def settings(): os.environ["MY_URL"] = {real.url!r}

        def test_kept(): redis.from_url({real.url!r}).flushall()
        def test_changed(settings): pass
        def test_lab(): redis.from_url(os.environ["MY_URL"]).flushall()
    """)
    result = project.runpytest_subprocess(*OPTIONS.split(), "-pxdist", "-n1")
    assert real.connections() == 0
    assert outcomes_of(result) == {"kept": "FAILED", "changed": "ERROR"}
    result.stdout.fnmatch_lines(["*MY_URL had that address before the run*"])


@pytest.mark.parametrize(
    ("field", "value", "elsewhere"),
    [
        ("url", "", ""),
        ("url", "redis://127.0.0.1:7000/3?socket_timeout=1&retry_on_error=a,b", ""),
        ("url", "redis://app:p,w@LOCALHOST:7001", ""),
        ("url", "sentinel://127.0.0.1:7003;sentinel://localhost:7003/0", ""),
        ("url", "redis://host.docker.internal:7000", ""),
        ("url", "redis://:secret@127.0.0.1:70001", "127.0.0.1:70001"),
        ("url", " rediss://Cache:7000/0?password=a@b\n", "cache:7000"),
        ("url", "redis://localhost", "localhost:6379 localhost:26379"),
        ("url", "redis://:6380", "localhost:6380"),
        ("url", "redis://[::1]:6380/0", "::1:6380"),
        ("url", "redis://:p/w@usual:7000", "usual:7000"),
        ("url", "redis://:x@a:1?db=1;redis://:y@b:2", "a:1 b:2"),
        ("url", "redis+sentinel://a:1,b:2/main/0", "a:1 b:2"),
        ("url", "unix://:secret@/run/my%20redis.sock?db=1", "/run/my redis.sock"),
        ("url", "redis+socket:///run/redis.sock", "/run/redis.sock"),
        ("host", "localhost", ""),
        ("host", "cache", "cache:6379 cache:26379"),
        ("host", "fd00::1", "fd00::1:6379 fd00::1:26379"),
        ("port", "7000", ""),
        ("port", "6379", "*:6379"),
        ("nodes", "127.0.0.1:7002, 127.0.0.1:6379", "127.0.0.1:6379"),
        ("sentinels", '["a:1", "b:2"]', "a:1 b:2"),
    ],
)
def test_a_variable_leads_elsewhere_only_with_another_host_or_port(field, value, elsewhere):
    host = "127.0.0.1"
    url, reader = f"redis://{host}:7000", f"redis://{host}:7001"
    addresses = Addresses(url, host, 7000, ((host, 7003),), "main", ((host, 7002),), reader)
    assert " ".join(map(str, other_addresses(value, field, addresses))) == elsewhere


@pytest.mark.parametrize(
    ("known", "target", "expected"),
    [
        (("localhost", 1), ("::1", 1), True),
        (("0.0.0.0", 1), ("127.0.0.2", 1), True),
        (("192.0.2.1", 1), ("::ffff:192.0.2.1", 1), True),
        (("*", 1), ("192.0.2.1", 1), True),
        (("/run/x/../s", 0), ("/run/s", 0), True),
        (("localhost", 1), ("localhost", 2), False),
        (("localhost", 1), ("192.0.2.1", 1), False),
        (("/run/s", 0), ("/run/t", 0), False),
    ],
)
def test_an_address_is_the_same_in_any_spelling(known, target, expected):
    assert is_same(Address(*known), Address(*target)) == expected
