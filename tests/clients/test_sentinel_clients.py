"""Client libraries during a Sentinel failover with authentication: no write is unaccounted for.

redis-py (blocking and asyncio) and ioredis write to the same lab while its master is killed, with
redislab nodes, real Redis and a mix. The blocking client is stock redis-py on the public ports, so
it sees what an application would see.
"""

import asyncio
import shutil
import threading
from pathlib import Path
from typing import Any

import pytest
import redis.asyncio.sentinel
import redis.sentinel
from redis.asyncio.retry import Retry as AsyncRetry
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from redislab import SentinelLab
from redislab.experiments.external_writer import ExternalWriter, missing_program
from redislab.labs.core.lost_writes import explain_loss
from redislab.labs.core.writer import Write, find_missing_writes
from tests.clients.conftest import IOREDIS_WRITER

# Nodes can stall on a busy machine; with one second, Sentinels would mark them as down.
SENTINEL_TIMEOUTS = {"down_after_ms": 2000, "failover_timeout_ms": 6000}
PASSWORDS = {"password": "data", "sentinel_password": "watch"}
TIMEOUT_SECONDS = 90
# With these options, ioredis waits for a new master indefinitely.
IOREDIS_OPTIONS = {"password": "data", "sentinelPassword": "watch", "maxRetriesPerRequest": None}


def real_redis_param(lab_options, name):
    return pytest.param(
        lab_options, id=name, marks=[pytest.mark.redis, pytest.mark.needs("redis-sentinel")]
    )


# Lab options for redislab nodes, real Redis, and a mix of both.
DEPLOYMENTS = [
    pytest.param({"world": "live"}, id="ours"),
    real_redis_param({"world": "redis"}, "real"),
    real_redis_param({"world": "live", "real_servers": [0], "real_sentinels": [1, 2]}, "mixed"),
]


def make_sentinel_client(
    lab: SentinelLab, sentinel_class: Any = redis.sentinel.Sentinel, **options: Any
) -> Any:
    """Return a redis-py Sentinel client with the Sentinels' addresses and both passwords."""
    return sentinel_class(
        [(each.host, each.port) for each in lab.sentinels],
        # A live node may be slow on a busy machine, while a killed one refuses immediately.
        sentinel_kwargs={"password": "watch", "socket_timeout": 10.0},
        **{"password": "data", "socket_timeout": 10.0, **options},
    )


class BlockingWriter:
    """Writes numbered keys in a thread, with redis-py's stock blocking client."""

    def __init__(self, lab: SentinelLab) -> None:
        self.writes: list[Write] = []
        self._lab = lab
        self._names = {(each.host, each.port): each.name for each in lab.servers}
        self._client = make_sentinel_client(lab).master_for(lab.service)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()
        self._client.close()

    def lost(self) -> list[Any]:
        """Return an explanation for each acknowledged write that is now missing."""
        acknowledged = [write for write in self.writes if write.acknowledged]
        missing = find_missing_writes(self._lab.client(decode_responses=True), acknowledged)
        master_terms = self._lab.master_history()
        return [explain_loss(write, master_terms) for write in missing]

    def _run(self) -> None:
        """Write a key every 20 ms until stopped, and record each outcome."""
        while not self._stopped.wait(0.02):
            number = len(self.writes)
            write = Write(f"blocking:{number}", number, self._lab.now)
            try:
                write.acknowledged = bool(self._client.set(write.key, number))
                write.node = self._names[self._client.connection_pool.master_address]
            except redis.RedisError as failure:
                write.error = repr(failure)
            write.ended = self._lab.now
            self.writes.append(write)


def wait_for(writer: Any, node: str, lab: SentinelLab) -> None:
    """Wait until `node` acknowledges one of the writer's writes, then run a little longer."""
    deadline = lab.now + TIMEOUT_SECONDS
    while not any(write.acknowledged and write.node == node for write in list(writer.writes)):
        assert lab.now < deadline, f"no write reaches {node}"
        lab.run_for(0.1)
    lab.run_for(0.2)


def failed_on_client_end(writer: ExternalWriter, write: Write) -> bool:
    """Return whether a write failed because a master switch made ioredis emit "end".

    This happens when `failoverDetector` aborts a master lookup in progress (see lesson 3.4).
    Pending commands then fail, as do new ones until it reconnects. The script may report the write
    just before the "end" event.
    """
    kinds = {event.kind for event in writer.events if event.time <= write.ended + 0.1}
    return write.error == "Connection is closed." and "end" in kinds


@pytest.mark.integration
@pytest.mark.timeout(180)
@pytest.mark.node
@pytest.mark.parametrize("where", DEPLOYMENTS)
def test_every_client_follows_and_every_write_is_accounted_for(where, ioredis):
    with SentinelLab(seed=7, **SENTINEL_TIMEOUTS, **PASSWORDS, **where) as lab:
        writers = {
            "blocking": BlockingWriter(lab),
            "asyncio": lab.writer(rate=40),
            "ioredis": ExternalWriter(lab, IOREDIS_WRITER, IOREDIS_OPTIONS),
            "alert": ExternalWriter(
                lab, IOREDIS_WRITER, IOREDIS_OPTIONS | {"failoverDetector": True}, name="alert"
            ),
        }
        for writer in writers.values():
            wait_for(writer, "redis-1", lab)
        killed_at = lab.now
        lab.kill("redis-1")
        now = lab.wait_until(lambda now: now.master.up, timeout=TIMEOUT_SECONDS)
        new_master = now.master_name
        for writer in writers.values():
            wait_for(writer, new_master, lab)
        for writer in writers.values():
            writer.stop()
        for name, writer in writers.items():
            good = [write for write in writer.writes if write.acknowledged]
            assert {write.node for write in good} == {"redis-1", new_master}, name
            assert {write.ended is None for write in writer.writes[:-1]} == {False}, name
            # Nothing was lost in a way that replication does not explain.
            reasons = {each.reason for each in writer.lost()}
            assert reasons <= {"asynchronous replication"}, name
        errors = [write.error for write in writers["blocking"].writes if write.error]
        assert any("ConnectionError" in error for error in errors)
        assert all(write.ended > killed_at for write in writers["blocking"].writes if write.error)
        # ioredis queues what it could not send, so the application only sees a slow write.
        assert writers["ioredis"].failed == []
        for name in ("ioredis", "alert"):
            longest = max(writers[name].writes[:-1], key=lambda write: write.ended - write.sent)
            assert longest.node == new_master or failed_on_client_end(writers[name], longest)
        for write in writers["alert"].failed:
            assert failed_on_client_end(writers["alert"], write)


@pytest.mark.integration
@pytest.mark.node
def test_ioredis_leaves_a_hung_master_only_with_failover_detector(ioredis):
    """ioredis waits for a reply forever, unless it subscribes to the Sentinels."""
    with SentinelLab(world="live", seed=7, **SENTINEL_TIMEOUTS, **PASSWORDS) as lab:
        plain = ExternalWriter(lab, IOREDIS_WRITER, IOREDIS_OPTIONS, name="plain")
        alert = ExternalWriter(
            lab, IOREDIS_WRITER, IOREDIS_OPTIONS | {"failoverDetector": True}, name="alert"
        )
        lab.run_for(0.5)
        lab.wait_until(lambda _: plain.acknowledged and alert.acknowledged, TIMEOUT_SECONDS)
        lab.pause("redis-1")
        now = lab.wait_until(
            lambda now: now.master_name != "redis-1" and now.master.up, timeout=TIMEOUT_SECONDS
        )
        wait_for(alert, now.master_name, lab)
        plain.stop()
        alert.stop()
        assert {write.node for write in plain.writes} == {"redis-1"}
        assert {write.node for write in alert.acknowledged} == {"redis-1", now.master_name}
        assert {event.kind for event in plain.events} == {"ready"}
        assert "reconnecting" in {event.kind for event in alert.events}


@pytest.mark.integration
@pytest.mark.node
def test_external_writer_reports_missing_dependencies(tmp_path: Path) -> None:
    script = tmp_path / "writer.cjs"
    script.touch()
    expected = "npm ci" if shutil.which("node") else "Node.js"
    assert expected in missing_program(script)
    with SentinelLab(replicas=0, sentinels=1, quorum=1, ready=False) as lab:
        with pytest.raises(RuntimeError, match=expected):
            ExternalWriter(lab, script)
        (tmp_path / "node_modules").mkdir()
        if shutil.which("node"):
            script.write_text("console.error('no such thing'); process.exit(3)")
            with pytest.raises(RuntimeError, match="no such thing"):
                ExternalWriter(lab, script)


# -- redis-py behavior that the book describes ------------------------------------------------


def test_sentinel_clients_do_not_retry_by_default() -> None:
    for sentinel_class in (redis.sentinel.Sentinel, redis.asyncio.sentinel.Sentinel):
        client = sentinel_class([("127.0.0.1", 1)]).master_for("m")
        assert client.connection_pool.make_connection().retry.get_retries() == 0
    assert redis.Redis().connection_pool.make_connection().retry.get_retries() == 10


class Caller:
    """Performs two writes in a thread; the first is in flight when the master dies.

    Attributes:
        calls: The result or exception of each write, with its time.
    """

    def __init__(self, lab: SentinelLab) -> None:
        self.calls: list[tuple[Any, float]] = []
        self.lab = lab
        self.is_connected, self.may_write = threading.Event(), threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self) -> None:
        """Connect, wait for the signal, then write twice and record each result."""
        retry = Retry(ConstantBackoff(0.25), 24)
        client = make_sentinel_client(self.lab, retry=retry, socket_timeout=None).master_for(
            self.lab.service
        )
        client.ping()
        self.wait_for_write_signal()
        for number in range(2):
            try:
                self.record(client.set("city", number))
            except redis.RedisError as failure:
                self.record(failure)
        client.close()

    def wait_for_write_signal(self) -> None:
        self.is_connected.set()
        self.may_write.wait()

    def record(self, result: object) -> None:
        """Store a write's reply or error with the current lab time."""
        self.calls.append((result, self.lab.now))


class AsyncCaller(Caller):
    """A `Caller` that uses the asyncio client."""

    def run(self) -> None:
        asyncio.run(self.write_twice())

    async def write_twice(self) -> None:
        retry = AsyncRetry(ConstantBackoff(0.25), 24)
        sentinel_class = redis.asyncio.sentinel.Sentinel
        manager = make_sentinel_client(self.lab, sentinel_class, retry=retry, socket_timeout=None)
        client = manager.master_for(self.lab.service)
        await client.ping()
        self.wait_for_write_signal()
        for number in range(2):
            try:
                self.record(await client.set("city", number))
            except redis.RedisError as failure:
                self.record(failure)
        for each in (client, *manager.sentinels):
            await each.aclose()


@pytest.mark.redis
@pytest.mark.needs("redis-sentinel")
def test_retries_go_to_the_old_master_address():
    """Retries go to the dead server, and only the next command asks the Sentinels."""
    with SentinelLab(world="redis", seed=7, **SENTINEL_TIMEOUTS, **PASSWORDS) as lab:
        callers = [Caller(lab), AsyncCaller(lab)]
        assert all(each.is_connected.wait(10) for each in callers)
        lab.pause("redis-1")
        for each in callers:
            each.may_write.set()
        lab.run_for(0.5)
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.master.up, timeout=TIMEOUT_SECONDS)
        promoted_at = lab.now
        for each in callers:
            each.thread.join()
            (first, ended_at), (second, _) = each.calls
            assert isinstance(first, redis.ConnectionError)
            assert ended_at > promoted_at
            assert second is True
