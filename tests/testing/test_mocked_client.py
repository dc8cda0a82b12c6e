"""An application's spy or mock of redis-py's client sees only the application's calls."""

import pytest

from redislab.deployment.topologies import TOPOLOGIES
from tests.prerequisites import needs
from tests.tiers import sweep

pytestmark = pytest.mark.integration

# The patches come first, so that the lab's modules are imported under them.
SPIES = """
from contextlib import ExitStack
from unittest import mock
import pytest, redis, redis.asyncio

METHODS = {
    redis.Redis: ["execute_command", "parse_response", "pipeline", "info", "ping"],
    redis.client.Pipeline: ["execute"],
    redis.asyncio.Redis: ["execute_command"],
}
calls = []

@pytest.fixture(scope="session", autouse=True)
def spies():
    def spy(method):
        return lambda *words, **options: calls.append(words[1:]) or method(*words, **options)

    with ExitStack() as stack:
        for owner, names in METHODS.items():
            for name in names:
                stack.enter_context(mock.patch.object(owner, name, spy(getattr(owner, name))))
        yield
    assert calls == []
"""
MOCKS = """
from unittest import mock
import pytest

@pytest.fixture(scope="session", autouse=True)
def mocks():
    with mock.patch("redis.Redis") as blocking, mock.patch("redis.asyncio.Redis") as other:
        yield
    assert not (blocking.called or other.called)
"""
FAULTS = """
@pytest.mark.parametrize("name", ["cold_cache", "full_memory", "crash", "switchover", "failover"])
def test_fault(redis_faults, redis_lab, name):
    is_possible = redis_lab.roles.is_replicated and type(redis_lab).__name__ != "StackLab"
    if is_possible or name not in {"switchover", "failover"}:
        getattr(redis_faults, name)().counts
    redis_faults.heal()
"""
AT_THE_URL = """
import socket

def send(url, command):
    with socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2]))) as raw:
        raw.sendall(command)
        return raw.recv(100)

SET = b"*3\\r\\n$3\\r\\nSET\\r\\n$1\\r\\nb\\r\\n$1\\r\\n1\\r\\n"

@pytest.fixture(scope="module", autouse=True)
def kept(redis_url):
    assert send(redis_url, SET) == b"+OK\\r\\n"

def test_search(redis_url, find_race):
    write = lambda: send(redis_url, SET)
    find_race(write, write, check=lambda: True)
"""
PATCHES = pytest.mark.parametrize("patches", [SPIES, MOCKS], ids=["spies", "mocks"])


@PATCHES
def test_a_simulation_has_clients_of_its_own(project, patches):
    project.makepyfile(patches + FAULTS)
    project.runpytest_subprocess("-p", "redislab.testing").assert_outcomes(passed=5)


@PATCHES
@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
@pytest.mark.parametrize("topology", sweep(TOPOLOGIES, always=["single"]))
def test_a_deployment_has_clients_of_its_own(project, patches, topology, world):
    if world == "redis" and topology in {"ring", "stack"}:
        needs("nutcracker")
    project.makepyfile(patches + FAULTS + AT_THE_URL)
    options = (f"--redislab-topology={topology}", f"--redislab-world={world}", "--tb=short")
    project.runpytest_subprocess("-p", "redislab.testing", *options).assert_outcomes(passed=6)
