"""The package works with each redis-py that it allows, without a warning, or says what it needs."""

import os
import re
import shutil
import subprocess
import sys
from functools import cache

import pytest

from tests.conventions.source_files import ROOT
from tests.tiers import sweep
from tests.versions import redis_py

pytestmark = pytest.mark.integration

PAGES = ("README.md", "book/use-the-package.md")
TEXT = "".join((ROOT / page).read_text(encoding="utf-8") for page in PAGES)
EXAMPLES = re.findall(r"(?ms)^```python\n(.*?)^```", TEXT)

# Behavior that has differed between redis-py releases, beyond those examples.
PROGRAMS = {
    "missing keys through Sentinel": """
from redislab import SentinelLab

with SentinelLab() as lab:
    assert lab.client().mget(["a", "b"]) == [None, None]
""",
    "waits in virtual time": """
from redislab import ClusterLab, SentinelLab

for make in (ClusterLab, SentinelLab):
    with make() as lab:
        client, other, began = lab.client(health_check_interval=1), lab.async_client(), lab.now
        assert client.lock("job", timeout=2).acquire()
        assert client.lock("job", timeout=2).acquire(blocking_timeout=4)
        assert lab.run(other.lock("job").acquire(blocking_timeout=4))
        assert client.pubsub().get_message(timeout=3) is None
        assert round(lab.now - began) == 7
""",
    "a blocking Retry for an asyncio client": """
from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redislab import SingleLab

with SingleLab(world="sim") as lab:
    client = lab.async_client(retry=Retry(ConstantBackoff(1), 10))
    lab.kill()
    lab.after(3, lab.restart)
    assert lab.run(client.ping())
""",
    "retries of a command and of a refused connection": """
from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redislab import SingleLab

with SingleLab(world="sim") as lab:
    client = lab.client(retry=Retry(ConstantBackoff(1), 10), socket_timeout=0.25)
    for begin, end in ((lab.kill, lab.restart), (lab.pause, lab.resume)):
        began = lab.now
        begin()
        lab.after(2.5, end)
        assert client.ping()
        assert 2.5 <= lab.now - began < 4
""",
    "the hooks that hold a client": """
from tests.caching import test_interception

for test in [each for name, each in vars(test_interception).items() if "_hook_" in name]:
    test()
""",
    "a client of a proxy": """
from redislab import RingLab, StackLab

for make in (RingLab, StackLab):
    with make() as lab:
        assert lab.client(single_connection_client=True).set("a", 1)
        assert lab.run(lab.async_client().get("a")) == b"1"
""",
    "an asyncio cluster client that its lab closes": """
import gc

from redislab import ClusterLab

with ClusterLab(world="live", replicas=0) as lab:
    assert lab.run(lab.async_client().set("b", 1))
del lab
gc.collect()
""",
    "a cluster that is down is waited for in virtual time": """
import time

import redis
from redislab import ClusterLab

with ClusterLab(node_timeout_ms=1000, replicas=0) as lab:
    client, time.sleep = lab.client(), None
    lab.kill(lab.owner("b"))
    lab.run_for(5)
    began, refusals = lab.now, 0
    for call in (lambda: client.get("c"), lambda: client.pipeline().get("c").execute()):
        try:
            call()
        except redis.exceptions.ClusterDownError:
            refusals += 1
    assert refusals == 2 and lab.now - began >= 1
""",
    "cluster clients across a failover": """
import asyncio

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redislab import ClusterLab

async def incr(client):
    for _ in range(20):
        try:
            return await client.incr("b")
        except (redis.RedisError, redis.exceptions.RedisClusterException):
            await asyncio.sleep(1)

with ClusterLab(node_timeout_ms=1000) as lab:
    blocking, other = lab.client(retry=Retry(ConstantBackoff(1), 20)), lab.async_client()
    assert lab.run(incr(other)) == 1
    lab.run_for(1)
    lab.kill(lab.owner("b"))
    assert lab.run(other.exists("c")) == 0
    if redis.VERSION >= (7, 4, 1):
        assert blocking.pipeline(transaction=True).incr("b").execute() == [2]
    else:  # these have no cluster transactions, or fail to retry them
        lab.run_for(5)
        assert blocking.incr("b") == 2
    assert lab.run(incr(other)) == 3
""",
}


WITHOUT_HIREDIS = "import sys; sys.modules['hiredis'] = None\n"


@pytest.fixture(
    scope="module",
    params=sweep(
        [*redis_py.VERSION_RANGE_ENDS, *redis_py.OTHER_RELEASES], always=["oldest", "newest"]
    ),
)
def python(request):
    return python_with(request.param)


@cache
def python_with(release):
    """Return a function that runs code with a release of redis-py and `-W error`."""
    folder = redis_py.installation(release).require()
    variables = os.environ | {"PYTHONPATH": os.pathsep.join([str(folder), str(ROOT)])}

    def run_python(code):
        command = [sys.executable, "-W", "error", "-c", code]
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)

    version = run_python("import redis; print(redis.__version__)").stdout.strip()
    assert (folder / f"redis-{version}.dist-info").exists()
    return run_python


def test_every_example_of_the_readme_runs(python):
    assert len(EXAMPLES) == TEXT.count("```py") > 0
    # tests/book/content/test_examples.py draws the charts, whose code doesn't use redis-py.
    for example in (each for each in EXAMPLES if "write_html" not in each):
        done = python(example)
        assert (done.returncode, done.stderr) == (0, ""), example
        assert done.stdout or "def test_" in example


@pytest.mark.parametrize("name", PROGRAMS)
def test_clients_behave_the_same(python, name):
    done = python(PROGRAMS[name])
    assert (done.returncode, done.stderr) == (0, "")


def test_the_contract_of_the_adapter_holds(python):
    done = python("import runpy; runpy.run_module('tests.versions.contract', run_name='__main__')")
    assert (done.returncode, done.stderr) == (0, "")


def test_a_proxy_works_with_a_release_that_takes_no_driver_info_for_the_default():
    done = python_with(redis_py.WITHOUT_DRIVER_INFO)(PROGRAMS["a client of a proxy"])
    assert (done.returncode, done.stderr) == (0, "")


def run_user_project(python, folder, *arguments, prelude=""):
    """Run `user_project.py` as a project of its own, and return pytest's output."""
    (folder / "pytest.ini").write_text("[pytest]\n", encoding="utf-8")
    shutil.copy(ROOT / "tests/versions/user_project.py", folder / "test_app.py")
    words = ["-q", "-p", "redislab.testing", "--disable-plugin-autoload", "-W", "default"]
    done = python(f"{prelude}import pytest; pytest.main({[*words, *arguments, str(folder)]!r})")
    return done.stdout + done.stderr


@pytest.mark.parametrize("release", ["oldest", "6.4.0"])  # 6.4 has broken Sentinel methods
def test_a_users_project_passes_with_an_old_release(release, tmp_path):
    output = run_user_project(python_with(release), tmp_path, "-k", "not each_topology")
    assert re.search(r"(?m)^4 passed, 7 deselected", output), output


@pytest.mark.exhaustive(repeats="test_a_users_project_passes_with_an_old_release")
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("world", "prelude"),
    [
        pytest.param("live", WITHOUT_HIREDIS, id="live-without-hiredis"),
        pytest.param("redis", "", id="redis", marks=[pytest.mark.redis, pytest.mark.nutcracker]),
    ],
)
def test_a_users_project_passes_in_every_topology(python, tmp_path, world, prelude):
    output = run_user_project(python, tmp_path, f"--redislab-world={world}", prelude=prelude)
    assert re.search(r"(?m)^11 passed", output), output


def test_a_feature_that_needs_a_newer_release_says_so():
    done = python_with("oldest")("""
import redislab
from redislab.cli import main
from redislab.sheets import Sheet

for use in (lambda: redislab.attach("no address"), lambda: Sheet("3")):
    try:
        use()
    except RuntimeError as error:
        print(error)
raise SystemExit(main(["sheets", "list"]))
""")
    [oldest] = redis_py.requirement("oldest").specifier
    needs = f"needs redis-py 7.4.1 or newer, but {oldest.version} is installed"
    assert done.stdout.splitlines() == [f"attach() {needs}", f"an exercise sheet {needs}"]
    assert (done.returncode, done.stderr) == (2, f"redislab sheets: an exercise sheet {needs}\n")
