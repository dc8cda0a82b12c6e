"""An attached lab's caption says when writes fail or a failover is impossible, and only then."""

import signal
from contextlib import ExitStack, closing

import pytest
import redis

from redislab import ClusterLab, attach
from redislab.attached import captions
from tests.attached.servers import PASSWORD, wait_until_replicas_online
from tests.versions.advice import REDIS_8, VALKEY, on_every_server
from tests.views.captions import CaptionReader
from tests.waiting import until

pytestmark = [pytest.mark.redis, pytest.mark.node]

MINIMAL_USER = f"user eye on >{PASSWORD} +ping +info"


@pytest.fixture
def watch(monkeypatch):
    """Yield a function that attaches. What it returns waits for words in the caption."""
    monkeypatch.setattr(captions, "RECENT_SECONDS", 2)
    with ExitStack() as stack:
        reader = stack.enter_context(closing(CaptionReader()))

        def open_view(url, **options):
            view = stack.enter_context(attach(url, **options)).view()

            def assert_says(words, without="impossible", meanwhile=bool):
                seen = []

                def has_words():
                    meanwhile()
                    view.watch.sample()
                    seen.append(reader.read(view)[0])
                    return words in seen[-1] and without not in seen[-1].replace(words, "")

                until(has_words, lambda: seen[-1], seconds=40)

            return assert_says

        yield open_view


def assert_refuses(server, words):
    with pytest.raises(redis.ResponseError, match=words):
        server.admin.set("city", "Paris")


@on_every_server(always=[VALKEY])
@pytest.mark.parametrize("has_replica", [False, True])
def test_caption_names_the_error_that_writes_get(start, watch, has_replica):
    master = start('save "3600 1"', MINIMAL_USER)
    if has_replica:
        replica = start(f"replicaof 127.0.0.1 {master.port}", MINIMAL_USER)
        wait_until_replicas_online(master, 1)
    healthy = "answers each write at once" if has_replica else "holds"
    (master.directory / "dump.rdb").mkdir()
    until(lambda: not master.admin.info()["rdb_bgsave_in_progress"])
    master.admin.bgsave()
    until(lambda: master.admin.info()["rdb_last_bgsave_status"] == "err")
    assert_says = watch(master.url, username="eye")
    assert_says("Writes to redis-1 fail with MISCONF", without="at once")
    assert_refuses(master, "MISCONF")
    master.admin.config_set("stop-writes-on-bgsave-error", "no")
    assert_says(healthy, without="fail")

    for policy in ("noeviction", "volatile-lru"):
        master.send("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", 1)
        assert_says("fail with OOM", without="at once")
        assert_refuses(master, "maxmemory")
    master.send("CONFIG", "SET", "maxmemory", 0, "min-replicas-to-write", 2)
    if has_replica:
        assert_says(
            "failed with NOREPLICAS", "at once", lambda: assert_refuses(master, "NOREPLICAS")
        )
        assert_says("failed with READONLY", meanwhile=lambda: assert_refuses(replica, "read only"))
        replica.close()
    assert_says("fail with NOREPLICAS", without="at once")
    denied = {row["object"] for row in master.admin.acl_log()}
    assert denied <= {"client|setinfo"}  # which redis-py sends by itself


@pytest.mark.parametrize("advice_server", [VALKEY], indirect=True)
def test_caption_says_that_valkey_has_paused_writes(advice_server, start, watch):
    master = start()
    assert_says = watch(master.url)
    master.admin.client_pause(600_000, all=False)
    assert_says("Writes to redis-1 are paused")
    master.admin.client_unpause()
    assert_says("holds", without="paused")


def test_hung_server_is_not_called_down(start, watch):
    server = start()
    assert_says = watch(server.url)
    server.process.send_signal(signal.SIGSTOP)
    try:
        assert_says("redis-1 doesn't answer", without="down")
    finally:
        server.process.send_signal(signal.SIGCONT)
    assert_says("holds")


@on_every_server(always=[REDIS_8])
def test_caption_says_why_sentinels_could_not_fail_over(start, watch):
    master = start()
    replica = start(f"replicaof 127.0.0.1 {master.port}", "replica-priority 0")
    wait_until_replicas_online(master, 1)
    lines = [
        f"sentinel monitor shop 127.0.0.1 {master.port} 1",
        f"sentinel auth-pass shop {PASSWORD}",
    ]
    first, second, third = (start(*lines, sentinel=True) for _ in range(3))
    for each in (first, second, third):
        each.send("SENTINEL", "DEBUG", "INFO-PERIOD", 500)
        until(lambda it=each: len(it.admin.sentinel_sentinels("shop")) == 2)
    assert_says, assert_says_alone = watch(first.url), watch(first.url, follow=False)
    for each in (assert_says, assert_says_alone):
        each("impossible, because no replica can be promoted")
    replica.admin.config_set("replica-priority", 100)
    assert_says_alone("redis-1 is the master", without="Only")
    assert_says_alone("with 1 replica")
    third.close()
    assert_says("Only 2 of the 3 Sentinels")
    replica.close()
    assert_says("impossible, because no replica can be promoted")
    second.close()
    assert_says("impossible: it needs 2 Sentinels, and sentinel-1 can count on only 1")


@on_every_server()
def test_caption_says_when_a_cluster_is_down_or_could_not_fail_over(watch):
    with ClusterLab("redis", masters=3, replicas=1) as lab:
        master = lab.masters[0]
        (replica,) = lab.replicas_of(master)
        url = f"redis://{master.host}:{master.port}"
        assert_says = watch(url)
        assert_says("serves all 16,384 slots")
        watch(url, follow=False)("serves all 16,384 slots")
        lab.cli("CONFIG SET cluster-replica-no-failover yes", replica)
        assert_says("impossible, because no replica can be promoted")
        lab.cli("CONFIG SET cluster-replica-no-failover no", replica)
        assert_says("serves all 16,384 slots")
        lab.kill(replica)
        assert_says("impossible, because no replica can be promoted")
        for node in lab.masters[1:]:
            lab.kill(node)
        lab.cli("CONFIG SET cluster-node-timeout 500", master)
        for each in (assert_says, watch(url)):
            each("fail with CLUSTERDOWN")
            each("a failover needs the votes of 2")


def test_caption_says_that_two_masters_are_too_few(cluster, watch):
    assert_says = watch(cluster.entry.url)
    assert_says("impossible: it needs the votes of a majority")
