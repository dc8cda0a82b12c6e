"""The examples and faults of "Test Your Application", which `test_strangers_machine.py` runs."""

import re
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from waiting import until

from redislab.labs.core.faults.table import FAULT_TYPES

GUIDE = Path("test-your-application.md").read_text(encoding="utf-8")
TABLE = GUIDE.partition("## The faults")[2].partition("\n\nDuring `crash()`")[0]
FAULTS = dict.fromkeys(re.findall(r'`(?:with )?(?:redis_faults\.)?(\w+\("?[\w.-]*"?\))', TABLE))
assert len(FAULTS) >= TABLE.count("\n| `") > 0

# Each example defines tests, which pytest collects from here.
for example in re.findall(r"(?ms)^```python\n(.*?)^```", GUIDE):
    exec(example)


def row_of(call):
    return FAULT_TYPES[f"faults.{call.partition('(')[0]}"]


def connect(url, timeout=30):
    return redis.Redis.from_url(url, socket_timeout=timeout, retry=Retry(NoBackoff(), 0))


# A busy machine must not look like a dead master, except where the fault is meant to.
PATIENT = pytest.mark.redislab(down_after_ms=60_000)
MARKS = {
    **dict.fromkeys(["failover()", 'partition("master")', "heal()"], ()),
    "reshard()": pytest.mark.redislab(topology="cluster", masters=2, replicas=0),
}


@pytest.mark.parametrize(
    "call", [pytest.param(call, marks=MARKS.get(call, PATIENT)) for call in FAULTS]
)
def test_the_fault_takes_effect(call, redis_url, redis_lab, redis_faults):
    def begin():
        return eval(f"faults.{call}", {"faults": redis_faults})

    def server_id():
        with connect(redis_url) as new:
            return new.info("server")["run_id"]

    client, first = connect(redis_url), server_id()
    client.set("b" if call == "reshard()" else "a", 1)  # the first node of a cluster has b
    match call:
        case "failover()":
            begin()
            assert server_id() != first
            assert connect(redis_url).incr("a") == 2
        case "switchover()":
            begin()
            with pytest.raises(redis.ReadOnlyError):
                client.incr("a")
        case "partition()" | "freeze()":
            with begin(), pytest.raises(redis.TimeoutError):
                connect(redis_url, timeout=0.3).get("a")
            assert client.get("a") == b"1"
        case 'partition("replicas")':
            with begin():
                client.incr("a")
                assert client.wait(1, 300) == 0
            until(lambda: client.wait(1, 100) == 1)
        case 'partition("master")':
            master = redis_faults.masters()
            with begin():
                until(lambda: redis_faults.masters() not in ([], master), seconds=60)
                assert client.incr("a") == 2
                assert connect(redis_url).get("a") == b"1"
        case "latency(0.2)":
            with begin():
                began = time.monotonic()
                client.get("a")
                assert time.monotonic() - began >= 0.2
        case "lose_reply()" | 'lose_reply("INCRBY")':
            with begin(), pytest.raises(redis.ConnectionError):
                client.incr("a")
            assert client.get("a") == b"2"
        case "full_disk()":
            with begin(), pytest.raises(redis.ResponseError, match="MISCONF"):
                client.set("b", 1)
        case "slow_restart()":
            with begin(), pytest.raises(redis.BusyLoadingError):
                connect(redis_url).get("a")
            assert connect(redis_url).get("a") == b"1"
        case "reshard()":
            with begin(), pytest.raises(redis.exceptions.AskError):
                client.get("b")
        case "cold_cache()":
            begin()
            assert client.get("a") is None
        case "crash()":
            with begin(), pytest.raises(redis.ConnectionError):
                client.get("a")
            assert server_id() != first
        case 'restart_node("redis-1")':
            begin()
            assert server_id() != first
        case "force_failover()":
            begin()
            assert client.incr("a") == 2
            assert connect(redis_url).get("a") == b"1"
        case "heal()":
            redis_faults.failover()
            begin()
            assert connect(redis_url).info("replication")["connected_slaves"] == 1
        case _ if symptom := row_of(call).symptom:
            with begin(), pytest.raises(getattr(redis.exceptions, symptom)):
                connect(redis_url, timeout=0.3 if symptom == "TimeoutError" else 30).incr("a")
        case _:
            with begin() as fault:
                assert not fault.was_met
                assert redis_faults.history[-1].name == row_of(call).name


@PATIENT
def test_running_out_of_file_descriptors_is_reported_as_that(redis_url):
    def connect_many(clients):
        for _ in range(256):
            clients.enter_context(connect(redis_url)).ping()

    with pytest.raises(redis.ResponseError, match=r"256 .* `ulimit -n"), ExitStack() as clients:
        connect_many(clients)
