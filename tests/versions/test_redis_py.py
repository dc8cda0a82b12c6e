"""The package works with the oldest and the newest redis-py that it allows, without a warning."""

import os
import re
import subprocess
import sys

import pytest

from tests.conventions.source_files import ROOT
from tests.versions import redis_py

README = (ROOT / "README.md").read_text(encoding="utf-8")
README_EXAMPLES = re.findall(r"(?ms)^```python\n(.*?)^```", README)

# Behavior that has differed between redis-py releases, beyond the README's examples.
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
    "an asyncio cluster client that its lab closes": """
import gc

from redislab import ClusterLab

with ClusterLab(world="live", replicas=0) as lab:
    assert lab.run(lab.async_client().set("b", 1))
del lab
gc.collect()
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
    assert blocking.pipeline(transaction=True).incr("b").execute() == [2]
    assert lab.run(incr(other)) == 3
""",
}


@pytest.fixture(scope="module", params=redis_py.VERSION_RANGE_ENDS)
def python(request):
    """Return a function that runs code with the oldest or newest redis-py and `-W error`."""
    try:
        folder = redis_py.install(request.param)
    except redis_py.UnavailableError as problem:
        pytest.skip(str(problem))
    variables = os.environ | {"PYTHONPATH": os.pathsep.join([str(folder), str(ROOT)])}

    def run_python(code):
        command = [sys.executable, "-W", "error", "-c", code]
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)

    version = run_python("import redis; print(redis.__version__)").stdout.strip()
    assert (folder / f"redis-{version}.dist-info").exists()
    return run_python


@pytest.mark.integration
def test_every_example_of_the_readme_runs(python):
    assert len(README_EXAMPLES) == README.count("```py") > 0
    for example in README_EXAMPLES:
        done = python(example)
        assert (done.returncode, done.stderr) == (0, ""), example
        assert done.stdout


@pytest.mark.integration
@pytest.mark.parametrize("name", PROGRAMS)
def test_clients_behave_the_same(python, name):
    done = python(PROGRAMS[name])
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.integration
def test_the_contract_of_the_adapter_holds(python):
    done = python("import runpy; runpy.run_module('tests.versions.contract', run_name='__main__')")
    assert (done.returncode, done.stderr) == (0, "")
