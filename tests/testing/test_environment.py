"""The plugin names the redis-py under test, and stops where gevent or eventlet breaks the lab."""

import os
import subprocess
import sys

import pytest
import redis

from tests.conventions.source_files import ROOT
from tests.tiers import sweep
from tests.versions.green_threads import GREEN_THREADS
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.integration

PATCHES = {
    "gevent": "from gevent import monkey; monkey.patch_all()",
    "gevent-sockets": "from gevent import monkey; monkey.patch_all(thread=False, select=False)",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
}
TESTS = """
import os
{module}

def test_a_failover(redis_url, failover):
    {test}
    failover()

def test_no_lab():
    pass

def test_a_simulation(lab_client):
    assert lab_client.ping()

def test_a_lab_outside():
    import redis

    client = redis.Redis.from_url(os.environ["REDIS_URL"])
    assert client.set("a", 1)
    redis.Redis.from_url(os.environ["REDISLAB_CONTROL_URL"]).execute_command("COLD-CACHE")
    assert client.get("a") is None
"""
PLACES = ("start", "conftest", "module", "test")
CASES = [(name, place, env) for name in PATCHES for place in PLACES for env in (True, False)]


def run(folder, library, place, *arguments, prefix=()):
    """Run pytest in a project that a library patches in one of `PLACES`."""
    code = dict.fromkeys(PLACES, "") | {place: PATCHES[library]}
    files = {
        "pytest.ini": "[pytest]\naddopts = -p redislab.testing --disable-plugin-autoload\n",
        "conftest.py": code["conftest"],
        "test_app.py": TESTS.format(**code),
        "start.py": f"{code['start']}\nimport pytest\nraise SystemExit(pytest.main())",
    }
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    path = os.pathsep.join([str(GREEN_THREADS.require()), str(ROOT)])
    return subprocess.run(
        [*prefix, sys.executable, "start.py", *arguments],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": path},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=60 * TIMEOUT_SCALE,
        check=False,
    )


@pytest.mark.parametrize(
    ("library", "place", "env"),
    sweep(CASES, always=[("gevent", "conftest", True), ("eventlet", "test", False)]),
)
def test_a_patched_process_stops_with_advice(tmp_path, library, place, env):
    done = run(tmp_path, library, place, *["--redislab-env=REDIS_URL"] * env)
    assert done.returncode in {1, 2, 4}  # a failed test, collection or conftest.py
    assert f"{library.partition('-')[0]} has monkey-patched this process" in done.stdout
    assert "redislab up -- pytest" in done.stdout
    assert " passed" not in done.stdout


@pytest.mark.parametrize("library", sweep(["gevent", "eventlet"], always=["gevent"]))
def test_the_advice_works_and_tests_without_real_sockets_still_run(tmp_path, library):
    up = (sys.executable, "-m", "redislab", "up", "--")
    done = run(tmp_path, library, "conftest", "-k", "not failover", prefix=up)
    assert done.returncode == 0, done.stdout
    assert "3 passed" in done.stdout
    assert f"redislab: redis-py {redis.__version__}\n" in done.stdout
