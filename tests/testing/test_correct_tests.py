"""The shortest correct test of each fault passes every time, alone and after another test."""

import re

import pytest

from redislab.labs.core.faults.table import COMMAND_FAULTS

pytestmark = pytest.mark.integration

BODIES = {
    "failover": "client.set('k', 1); failover(); assert client.get('k') == b'1'",
    "switchover": "client.ping(); switchover(); fails(client.set, 'k', 1)",
    "force_failover": "client.ping(); force_failover(); assert client.set('k', 1)",
    "restart_node": "client.ping(); restart_node(); assert client.ping()",
    "crash": "client.ping()\nwith crash(): fails(client.ping)",
    "freeze": "client.ping()\nwith freeze(): fails(impatient(redis_url).ping)",
    "partition": "with partition(): fails(impatient(redis_url).ping)",
    "latency": "with latency(0.01): assert client.ping()",
    "lose_reply": "with lose_reply(): fails(client.incr, 'n')",
    "full_memory": "with full_memory(): fails(client.set, 'k', 1)",
    "full_disk": "with full_disk(): fails(client.set, 'k', 1)",
    "slow_restart": "with slow_restart(): fails(client.get, 'k')",
    "cold_cache": "client.set('k', 1); cold_cache(); assert client.get('k') is None",
    "reshard": (
        "cluster = redis.RedisCluster.from_url(redis_url); cluster.set('k', 1)\n"
        "with reshard('k'), cluster: assert cluster.get('k') == b'1'"
    ),
    "partition_sentinels": (
        "sentinel = redis.Sentinel(redis_addresses.sentinels, **IMPATIENT)\n"
        "with partition_sentinels(): fails(sentinel.discover_master, redis_addresses.service)"
    ),
}
OTHER_STYLES = [
    ("failover", "once(redis_url); failover(); once(redis_url)"),
    (
        "crash",
        (
            "with socket.create_connection((redis_addresses.host, redis_addresses.port)) as raw:\n"
            "    raw.sendall(b'PING\\r\\n'); raw.recv(9)\n"
            "    with crash(), suppress(ConnectionError):\n"
            "        raw.sendall(b'PING\\r\\n'); assert raw.recv(9) == b''"
        ),
    ),
    (
        "crash",
        (
            "async def main():\n"
            "    async with redis.asyncio.from_url(redis_url, **TRUST) as other:\n"
            "        await other.ping()\n"
            "        with crash(), pytest.raises(redis.ConnectionError): await other.ping()\n"
            "asyncio.run(main())"
        ),
    ),
]
PRELUDE = """
import asyncio, os, socket
from contextlib import suppress
import pytest, redis, redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

TRUST = {"ssl_ca_certs": os.environ["CA"]} if os.environ.get("CA") else {}
IMPATIENT = {"socket_timeout": 0.2, "socket_connect_timeout": 0.2, "retry": Retry(NoBackoff(), 0)}
client = redis.from_url(os.environ["REDIS_URL"], **TRUST)

def fails(call, *arguments):
    with pytest.raises(redis.RedisError):
        call(*arguments)

def impatient(url):
    return redis.from_url(url, **IMPATIENT)

def once(url):
    with redis.from_url(url) as each:
        each.incr("n")
"""


def source_of(cases, repeats):
    """Return a file with each test after one that has left a connection open, and without that."""
    parts = [PRELUDE]
    for number, (fault, body) in enumerate(cases * repeats):
        mark = "@pytest.mark.redislab(topology='cluster')\n" * (fault == "reshard")
        head = f"(redis_url, redis_addresses, {fault}):\n"
        code = head + "".join(f"    {line}\n" for line in body.splitlines())
        parts += [
            f"{mark}def test_before_{number}(): client.ping()\n",
            f"{mark}def test_after_{fault}_{number}{code}",
            f"{mark}def test_alone_{fault}_{number}{code}",  # a fault's end closes all connections
        ]
    return "\n".join(parts)


def assert_all_pass(project, cases, repeats, *options):
    project.makepyfile(source_of(cases, repeats))
    plugin = ("-p", "redislab.testing", "--redislab-env=REDIS_URL", "--tb=short", "-q")
    result = project.runpytest_subprocess(*plugin, *options)
    failures = re.findall(r"(?m)^(?:FAILED|ERROR) .*", result.stdout.str())
    assert (failures, result.parseoutcomes().get("passed")) == ([], 3 * len(cases) * repeats)


def test_every_fault_has_a_test():
    assert BODIES.keys() == {row.method for row in COMMAND_FAULTS}


def test_the_faults_that_break_connections(project):
    assert_all_pass(
        project, [(name, BODIES[name]) for name in ("crash", "restart_node")] + OTHER_STYLES, 2
    )


def test_a_broken_tls_connection_counts_too(project):
    assert_all_pass(project, OTHER_STYLES[-1:], 1, "--redislab-tls", "--redislab-env=CA=ca_file")


@pytest.mark.timeout(900)
@pytest.mark.exhaustive
@pytest.mark.parametrize("case", [*BODIES.items(), *OTHER_STYLES], ids=lambda case: case[0])
def test_each_fault_fifty_times(project, case):
    assert_all_pass(project, [case], 25)
