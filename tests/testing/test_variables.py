"""Under `--redislab-env`, no test reaches a Redis server but redislab's, or one that is allowed.

That other server is always one that these tests have started. Other addresses are only parsed.
"""

import socket
from importlib.metadata import PathDistribution
from tempfile import TemporaryDirectory
from types import SimpleNamespace

import pytest
import redis

from redislab.testing.addresses import Address, addresses_in, is_closed, is_same
from redislab.worlds.real import ports
from tests.prerequisites import needs
from tests.servers import started

OPTIONS = "-p redislab.testing --redislab-env=MY_URL --redislab-topology=single --tb=short -rA"
HELPERS = """
import asyncio, atexit, os, socket, subprocess, sys, threading, pytest, redis, redis.asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import mock
URL, PORT, PATH = {real.url!r}, {real.port}, {real.path!r}
def flush(url=None): redis.from_url(url or os.environ["MY_URL"]).flushall()
def hidden(url):
    try: flush(url)
    except RuntimeError as error: print("HIDDEN", error)
"""


@pytest.fixture
def real():
    """Start a developer's server. `connections()` counts those of other clients."""
    with TemporaryDirectory() as folder, ports.port_block() as block:  # a short path
        port = next(each for each in block if ports.can_bind(each))  # which no lab has had
        options = ["--port", str(port), "--bind", "127.0.0.1", "--unixsocket", f"{folder}/s"]
        with (
            started([needs("redis-server"), "--save", "", *options], port) as server,
            redis.Redis(server.host, port) as admin,
        ):
            before = admin.info()["total_connections_received"]
            yield SimpleNamespace(
                port=port,
                url=f"redis://{server.host}:{port}",
                path=f"{folder}/s",
                connections=lambda: admin.info()["total_connections_received"] - before,
            )


@pytest.fixture
def closed_port():
    """Return a port that is bound, so that no server can take it, but where nobody listens."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


def hiding_tests(ways):
    """Return a test for each way, which hides the error as an application's fallback would."""
    return "".join(
        f"def test_{name}(monkeypatch, request):\n    with suppress(Exception):\n        {code}\n"
        for name, code in ways.items()
    )


def outcomes_of(result):
    """Return the outcome of each test that hasn't passed, from the short summary."""
    summary = result.stdout.str().partition(" short test summary info ")[2].splitlines()
    lines = [line.split() for line in summary if line.startswith(("FAILED ", "ERROR "))]
    return {words[1].partition("::test_")[2]: words[0] for words in lines}


@pytest.mark.redis
def test_no_client_reaches_another_server_wherever_it_got_the_address(project, monkeypatch, real):
    monkeypatch.setenv("CACHE_URL", f"redis://:secret@localhost:{real.port}/2")
    project.makepyfile(local_settings=f"URL = {real.url!r}")
    ways = {
        "second_variable": "flush(os.environ['CACHE_URL'])",
        "settings_file": "import local_settings; flush(local_settings.URL)",
        "patched": "monkeypatch.setenv('MY_URL', URL); flush()",
        "unset": "monkeypatch.delenv('MY_URL'); flush(os.environ.get('MY_URL', URL))",
        "name": "redis.Redis('LocalHost', PORT).flushall()",
        "mapped": "redis.Redis('::ffff:127.0.0.1', PORT).flushall()",
        "unix": "redis.Redis(unix_socket_path=PATH).flushall()",
        "asyncio": "asyncio.run(redis.asyncio.from_url(URL).flushall())",
        "asyncio_name": "asyncio.run(redis.asyncio.Redis(host='localhost', port=PORT).flushall())",
        "asyncio_unix": "asyncio.run(redis.asyncio.Redis(unix_socket_path=PATH).flushall())",
        "thread": "ThreadPoolExecutor().submit(flush, URL).exception()",
        "sentinel": "redis.Sentinel([('127.0.0.1', PORT)]).discover_master('main')",
        "cluster": "redis.RedisCluster.from_url(URL)",
        "subclass": "redis.ConnectionPool(connection_class=Own, port=PORT).get_connection()",
        "traced": "monkeypatch.setattr(socket.socket, 'connect', traced); flush(URL)",
        "valkey": "import valkey; valkey.from_url(URL).flushall()",
        "coredis": "asyncio.run(with_coredis())",
        "labs_loop": "request.getfixturevalue('redis_lab').run(redis.asyncio.from_url(URL).ping())",
        "skipped": "hidden(URL); pytest.skip()",
        "xfailed": "hidden(URL); pytest.xfail()",
    }
    project.makepyfile(f"""{HELPERS.format(real=real)}
class Own(redis.Connection):
    def _connect(self): return socket.create_connection((self.host, self.port))
def traced(self, address, connect=socket.socket.connect): return connect(self, address)
async def with_coredis(url=URL):
    import coredis
    async with coredis.Redis.from_url(url) as client: await client.flushall()
def late(): threading.main_thread().join(); hidden(URL)
threading.Thread(target=late).start()
atexit.register(lambda: (print("AT EXIT", os.environ["MY_URL"]), hidden(URL)))
{hiding_tests(ways)}
def test_lab(): flush(); asyncio.run(with_coredis(os.environ["MY_URL"]))
""")
    result = project.runpytest_subprocess(*OPTIONS.split())
    assert real.connections() == 0
    assert outcomes_of(result) == dict.fromkeys(ways, "FAILED")
    refusal = f"HIDDEN redislab refused a connection to * --redislab-allow=127.0.0.1:{real.port}"
    result.stdout.fnmatch_lines(["*1 passed*", refusal, "AT EXIT redis://127.0.0.1:*", refusal])
    assert "secret" not in result.stdout.str()


@pytest.mark.redis
def test_a_hidden_refusal_during_collection_fails_the_next_test(run, real):
    tests = "hidden(URL)\ndef test_first(): pass\ndef test_second(): flush()"
    result = run(HELPERS.format(real=real) + tests, OPTIONS)
    result.assert_outcomes(errors=1, passed=1)
    assert real.connections() == 0
    with redis.from_url(real.url) as client:
        assert client.ping()  # the caller of `pytest.main` is free again


@pytest.mark.redis
def test_neither_a_child_process_nor_uvloop_gets_another_server(project, real, closed_port):
    patched = "monkeypatch.setenv('MY_URL', URL); "
    ways = {
        "subprocess": f"{patched}subprocess.run(CHILD)",
        "own_environment": "subprocess.run(CHILD, env={**os.environ, 'MY_URL': URL})",
        "system": f"{patched}os.system(shlex.join(CHILD))",
        "posix_spawn": f"{patched}os.waitpid(os.posix_spawn(CHILD[0], CHILD, os.environ), 0)",
        "multiprocessing": f"{patched}multiprocessing.get_context('spawn').Process().start()",
        "start_of_uvloop": f"{patched}in_uvloop()",
        "change_under_uvloop": "uvloop.run(changing(monkeypatch))",
        "patch_dict": "with mock.patch.dict(os.environ, MY_URL=URL): in_uvloop()",
        "restored_variable": "uvloop.run(built_under_a_patch().flushall())",
        "uvloop_in_a_thread": "change_beside_uvloop(monkeypatch)",
    }
    project.makepyfile(f"""{HELPERS.format(real=real)}
import threading, multiprocessing, shlex, uvloop
CHILD = [sys.executable, "-c", "import os, redis; redis.from_url(os.environ['MY_URL']).flushall()"]
async def flush_async(): await redis.asyncio.from_url(os.environ["MY_URL"]).flushall()
async def changing(monkeypatch): monkeypatch.setenv("MY_URL", URL); await flush_async()
def in_uvloop(): uvloop.run(flush_async())
def built_under_a_patch():
    with mock.patch.dict(os.environ, MY_URL=URL): return redis.asyncio.from_url(URL)
def change_beside_uvloop(monkeypatch):
    started, changed = threading.Event(), threading.Event()
    async def work(): started.set(); changed.wait(); await flush_async()
    thread = threading.Thread(target=lambda: uvloop.run(work()))
    thread.start(); started.wait()
    try: monkeypatch.setenv("MY_URL", URL)
    finally: changed.set(); thread.join()
{hiding_tests(ways)}
def test_settings(monkeypatch): monkeypatch.setenv("MY_URL", URL); asyncio.run(asyncio.sleep(0))
def test_the_lab_is_fine(monkeypatch):
    with mock.patch.dict(os.environ, OTHER="1"): pass
    monkeypatch.setenv("MY_URL", os.environ["MY_URL"] + "/1")
    in_uvloop(); subprocess.run(CHILD, check=True); subprocess.run(CHILD[:2] + [""], env={{}})
@pytest.mark.parametrize("url", ["redis://localhost:{closed_port}", "memory://"])
def test_no_server_is_fine(monkeypatch, url):
    monkeypatch.setenv("MY_URL", url); subprocess.run(CHILD[:2] + [""], check=True)
""")
    result = project.runpytest_subprocess(*OPTIONS.split())
    assert real.connections() == 0
    assert outcomes_of(result) == dict.fromkeys(ways, "FAILED")
    result.stdout.fnmatch_lines([f"*child process, because MY_URL leads to 127.0.0.1:{real.port}*"])


@pytest.mark.redis
def test_closed_ports_other_services_and_other_labs_are_open_to_tests(
    run, project, real, closed_port
):
    project.makeconftest(f"""
        import os, pytest

        @pytest.fixture
        def down(monkeypatch):
            monkeypatch.setenv("MY_URL", "redis://localhost:{closed_port}")

        @pytest.fixture(scope="module")
        def redis_url():
            return "redis://localhost:{closed_port}"
    """)
    source = f"""{HELPERS.format(real=real)}
from redislab.deployment import Deployment
def database(*_): socket.create_connection(("127.0.0.1", PORT)).close()
def test_down(down):
    with pytest.raises(redis.ConnectionError, match="refused"): flush()
def test_own_url(redis_url):
    with pytest.raises(redis.ConnectionError): asyncio.run(redis.asyncio.from_url(redis_url).ping())
def test_no_socket_file():
    with pytest.raises(redis.ConnectionError, match="No such file"): flush(f"unix://{{PATH}}2")
def test_database(): database()
def test_database_in_a_callback(): redis.from_url(os.environ["MY_URL"]).transaction(database)
def test_database_in_anyio():
    import anyio
    async def connect(): await (await anyio.connect_tcp("127.0.0.1", PORT)).aclose()
    asyncio.run(connect())
def test_second_lab():
    with socket.create_server(("127.0.0.1", 0)) as free: port = free.getsockname()[1]
    with Deployment("single", port=port) as second:
        flush(second.url); redis.Redis(*second.addresses.nodes[0]).flushall()
"""
    run(source, OPTIONS).assert_outcomes(passed=7)
    assert real.connections() == 3


@pytest.mark.redis
@pytest.mark.parametrize(
    ("allowed", "refused"),
    [("localhost:{port}", "unix"), ("{url}/0", "unix"), ("127.0.0.1:*", "unix"), ("{path}", "tcp")],
)
def test_the_option_allows_only_its_server(run, real, allowed, refused):
    tests = "def test_tcp(): flush(URL)\ndef test_unix(): flush('unix://' + PATH)"
    option = f"--redislab-allow={allowed.format(**vars(real))}"
    result = run(HELPERS.format(real=real) + tests, f"{OPTIONS} {option}")
    assert (outcomes_of(result), real.connections()) == ({refused: "FAILED"}, 1)


@pytest.mark.parametrize("text", ["6380", "cache", "", "postgres://db:5432"])
def test_the_option_needs_an_address(run, text):
    result = run("", f"--redislab-allow={text}")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*--redislab-allow: expected HOST:PORT*"])


@pytest.mark.redis
def test_an_xdist_worker_has_the_same_rule(project, monkeypatch, real):
    monkeypatch.delenv("PYTEST_XDIST_WORKER", raising=False)
    project.makepyfile(f"""{HELPERS.format(real=real)}
@pytest.fixture
def redis_url(): return URL
def test_other(): flush(URL)
def test_own_url(redis_url): pass
def test_allowed(): flush("unix://" + PATH)
def test_lab(): flush()
""")
    allowed = f"--redislab-allow={real.path}"
    result = project.runpytest_subprocess(*OPTIONS.split(), allowed, "-pxdist", "-n1")
    assert real.connections() == 1
    assert outcomes_of(result) == {"other": "FAILED", "own_url": "ERROR"}


@pytest.mark.redis
def test_a_default_port_is_guarded_against_any_code(run, monkeypatch, real):
    monkeypatch.setattr("redislab.testing.guard.DEFAULT_PORTS", (real.port,))
    monkeypatch.setattr("redislab.testing.addresses.DEFAULT_PORTS", (real.port,))
    ways = {
        "raw": "socket.create_connection(('localhost', PORT))",
        "unset": "monkeypatch.delenv('MY_URL'); subprocess.run([sys.executable, '-c', ''])",
    }
    result = run(HELPERS.format(real=real) + hiding_tests(ways), OPTIONS)
    assert (outcomes_of(result), real.connections()) == (dict.fromkeys(ways, "FAILED"), 0)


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


@pytest.mark.parametrize(
    ("field", "value", "expected"),
    [
        ("url", "", "localhost:6379 localhost:26379"),
        ("url", "redis://127.0.0.1:7000/3?socket_timeout=1&retry_on_error=a,b", "127.0.0.1:7000"),
        ("url", "redis://app:p,w@LOCALHOST:7001", "localhost:7001"),
        ("url", " rediss://Cache:7000/0?password=a@b\n", "cache:7000"),
        ("url", "redis://localhost", "localhost:6379 localhost:26379"),
        ("url", "redis://:6380", "localhost:6380"),
        ("url", "redis://[::1]:6380/0", "[::1]:6380"),
        ("url", "redis://:p/w@usual:7000", "usual:7000"),
        ("url", "redis://:x@a:1?db=1;redis://:y@b:2", "a:1 b:2"),
        ("url", "redis+sentinel://a:1,b:2/main/0", "a:1 b:2"),
        ("url", "async+redis://a:1", "a:1"),
        ("url", "unix://:secret@/run/my%20redis.sock?db=1", "/run/my redis.sock"),
        ("url", "redis+socket:///run/redis.sock", "/run/redis.sock"),
        ("url", "memory://", ""),
        ("host", "localhost", ""),
        ("host", "192.0.2.1", "192.0.2.1:6379"),
        ("port", "7000", "localhost:7000"),
        ("port", "", "localhost:6379"),
        ("nodes", "127.0.0.1:7002, 127.0.0.1:6379", "127.0.0.1:7002 127.0.0.1:6379"),
        ("sentinels", '["a:1", "b:2"]', "a:1 b:2"),
    ],
)
def test_a_variable_leads_to_its_hosts_and_ports(field, value, expected):
    assert " ".join(map(str, addresses_in(value, field))) == expected


@pytest.mark.parametrize("has_table", [True, False])
def test_only_a_port_of_this_machine_is_known_to_be_closed(monkeypatch, tmp_path, has_table):
    if not has_table:
        monkeypatch.setattr(ports, "TCP_TABLE", tmp_path / "tcp")
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert not is_closed(Address("localhost", port))
    assert is_closed(Address("localhost", port))
    assert not is_closed(Address("192.0.2.1", port))


@pytest.mark.parametrize(
    ("known", "target", "expected"),
    [
        (("localhost", 1), ("::1", 1), True),
        (("0.0.0.0", 1), ("127.0.0.2", 1), True),
        (("192.0.2.1", 1), ("::ffff:192.0.2.1", 1), True),
        (("localhost", -1), ("127.0.0.1", 1), True),
        (("/run/x/../s", 0), ("/run/s", 0), True),
        (("localhost", 1), ("localhost", 2), False),
        (("localhost", 1), ("192.0.2.1", 1), False),
        (("/run/s", 0), ("/run/t", 0), False),
    ],
)
def test_an_address_is_the_same_in_any_spelling(known, target, expected):
    assert is_same(Address(*known), Address(*target)) == expected
