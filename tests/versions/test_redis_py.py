"""A lab's clients keep the behavior that tends to change between releases of redis-py."""

import asyncio
import gc
import re
import shutil
import subprocess
import sys
import time
from types import SimpleNamespace

import pytest
import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from redislab import ClusterLab, RingLab, SentinelLab, SingleLab, StackLab
from tests.conventions.source_files import ROOT

pytestmark = pytest.mark.end_to_end

WITHOUT_HIREDIS = "import sys; sys.modules['hiredis'] = None\n"


def test_missing_keys_through_sentinel():
    with SentinelLab() as lab:
        assert lab.client().mget(["a", "b"]) == [None, None]


@pytest.mark.parametrize("make", [ClusterLab, SentinelLab])
def test_clients_wait_in_virtual_time(make):
    with make() as lab:
        client, other, began = lab.client(health_check_interval=1), lab.async_client(), lab.now
        assert client.lock("job", timeout=2).acquire()
        assert client.lock("job", timeout=2).acquire(blocking_timeout=4)
        assert lab.run(other.lock("job").acquire(blocking_timeout=4))
        assert client.pubsub().get_message(timeout=3) is None
        assert round(lab.now - began) == 7


def test_asyncio_client_accepts_a_blocking_retry():
    with SingleLab(world="sim") as lab:
        client = lab.async_client(retry=Retry(ConstantBackoff(1), 10))
        lab.kill()
        lab.after(3, lab.restart)
        assert lab.run(client.ping())


def test_client_retries_a_command_and_a_refused_connection():
    with SingleLab(world="sim") as lab:
        client = lab.client(retry=Retry(ConstantBackoff(1), 10), socket_timeout=0.25)
        for begin, end in ((lab.kill, lab.restart), (lab.pause, lab.resume)):
            began = lab.now
            begin()
            lab.after(2.5, end)
            assert client.ping()
            assert 2.5 <= lab.now - began < 4


@pytest.mark.parametrize("make", [RingLab, StackLab])
def test_clients_of_a_proxy(make):
    with make() as lab:
        assert lab.client(single_connection_client=True).set("a", 1)
        assert lab.run(lab.async_client().get("a")) == b"1"


@pytest.mark.integration
def test_asyncio_cluster_client_does_not_warn_after_its_lab_has_closed_it():
    with ClusterLab(world="live", replicas=0) as lab:
        assert lab.run(lab.async_client().set("b", 1))
    del lab
    gc.collect()


def test_client_waits_in_virtual_time_for_a_cluster_that_is_down(monkeypatch):
    monkeypatch.setattr(redis.cluster, "time", SimpleNamespace(**vars(time) | {"sleep": None}))
    with ClusterLab(node_timeout_ms=1000, replicas=0) as lab:
        client = lab.client()
        lab.kill(lab.owner("b"))
        lab.run_for(5)
        began = lab.now
        with pytest.raises(redis.exceptions.ClusterDownError):
            client.get("c")
        with pytest.raises(redis.exceptions.ClusterDownError):
            client.pipeline().get("c").execute()
        assert lab.now - began >= 1


def test_cluster_clients_follow_a_failover():
    async def incr(client):
        for _ in range(20):
            try:
                return await client.incr("b")
            except redis.RedisError, redis.exceptions.RedisClusterException:
                await asyncio.sleep(1)
        return None

    with ClusterLab(node_timeout_ms=1000) as lab:
        blocking, other = lab.client(retry=Retry(ConstantBackoff(1), 20)), lab.async_client()
        assert lab.run(incr(other)) == 1
        lab.run_for(1)
        lab.kill(lab.owner("b"))
        assert lab.run(other.exists("c")) == 0
        assert blocking.pipeline(transaction=True).incr("b").execute() == [2]
        assert lab.run(incr(other)) == 3


def run_user_project(folder, *arguments, prelude=""):
    """Run `user_project.py` as a project of its own, and return pytest's output."""
    (folder / "pytest.ini").write_text("[pytest]\n", encoding="utf-8")
    shutil.copy(ROOT / "tests/versions/user_project.py", folder / "test_app.py")
    words = ["-q", "-p", "redislab.testing", "--disable-plugin-autoload", "-W", "default"]
    code = f"{prelude}import pytest; pytest.main({[*words, *arguments, str(folder)]!r})"
    command = [sys.executable, "-W", "error", "-c", code]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.mark.integration
def test_a_users_project_passes(tmp_path):
    output = run_user_project(tmp_path, "-k", "not each_topology")
    assert re.search(r"(?m)^4 passed, 7 deselected", output), output


@pytest.mark.exhaustive
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("world", "prelude"),
    [
        pytest.param("live", WITHOUT_HIREDIS, id="live-without-hiredis"),
        pytest.param("redis", "", id="redis", marks=[pytest.mark.redis, pytest.mark.nutcracker]),
    ],
)
def test_a_users_project_passes_in_every_topology(tmp_path, world, prelude):
    output = run_user_project(tmp_path, f"--redislab-world={world}", prelude=prelude)
    assert re.search(r"(?m)^11 passed", output), output
