"""Tests of `ClusterLab`: failover, resharding, rebalancing and its clients.

Most run only in `sim`. A few run in every world, or mix real Redis and redislab nodes.
"""

import asyncio
import gc
import socket
import threading
import time
from unittest.mock import Mock

import pytest
import redis
import redis.asyncio
from redis.asyncio.retry import Retry
from redis.backoff import ConstantBackoff, NoBackoff
from redis.exceptions import RedisClusterException

from redislab.cluster.slots import key_slot
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.reshard import rebalance_plan
from tests.servers import WORLDS

NODE_TIMEOUT_MS = {"sim": 1000, "live": 3000, "redis": 3000}


def fail_over(lab, key):
    """Kill the master of a key once its replica has the key, and wait until another serves it."""
    dead = lab.owner(key)
    # Replication is asynchronous, and a new replica gets no writes before its first ACK.
    lab.wait_until(
        lambda _: any(key in lab.cli(f"KEYS {key}", each) for each in lab.replicas_of(dead)), 120
    )
    lab.kill(dead)
    slot = key_slot(key.encode())
    lab.wait_until(lambda now: now.ok and now.owner(slot) not in {"", dead.name}, 120)
    return dead


@pytest.mark.integration
@pytest.mark.parametrize("world", WORLDS)
def test_failover_and_reshard_work_in_every_world(world):
    with ClusterLab(node_timeout_ms=NODE_TIMEOUT_MS[world], world=world, seed=1) as lab:
        client = lab.client(decode_responses=True)
        client.set("greeting", "hello")
        writer = lab.writer(rate=50)
        dead = fail_over(lab, "greeting")
        assert client.get("greeting") == "hello"
        lab.restart(dead)
        lab.wait_until_ready(120)
        assert dead in lab.replicas_of(lab.owner("greeting"))
        source, target = lab.masters[:2]
        before = lab.snapshot().members
        lab.reshard(target, 20, source)
        lab.wait_until_ready(120)
        count = {each.node.name: each.myself.count for each in lab.snapshot().members}
        old = {each.node.name: each.myself.count for each in before}
        assert count[target.name] == old[target.name] + 20
        writer.stop()
        assert len(writer.acknowledged) > 20
        assert {each.reason for each in writer.lost()} <= {"asynchronous replication"}


@pytest.mark.redis
def test_real_and_redislab_nodes_fail_over_and_reshard_to_each_other():
    # Masters: real, redislab, real. Each has a replica of the other kind.
    real = [0, 2, 4]
    with ClusterLab(node_timeout_ms=3000, world="live", real_servers=real, seed=1) as lab:
        client = lab.client(decode_responses=True)
        client.set("greeting", "hello")
        client.set("x", "y")
        for _ in range(2):  # fail over from a real master to a redislab one, and back
            dead = fail_over(lab, "greeting")
            assert client.get("greeting") == "hello"
            lab.restart(dead)
            lab.wait_until_ready(120)
        owner = lab.owner("x")
        kinds = {handle.name: place in real for place, handle in enumerate(lab.nodes.values())}
        if len({kinds[each.name] for each in lab.masters}) == 1:
            # A busy machine caused a spurious failover of another master.
            (replica,) = lab.replicas_of(lab.owner(0))
            lab.failover(replica)
            lab.wait_until(lambda now: now.settled and now.owner(0) == replica.name, 120)
        other = next(each for each in lab.masters if kinds[each.name] != kinds[owner.name])
        for target in (other, owner):  # to the other kind of node, and back
            lab.reshard(target, [key_slot(b"x")], lab.owner("x"))
            lab.wait_until_ready(120)
            assert lab.owner("x") == target
            assert client.get("x") == "y"


def test_cluster_is_fully_meshed_once_all_nodes_know_each_other():
    with ClusterLab(masters=3, replicas=0, ready=False, seed=1) as lab:
        first, *others = lab.nodes.values()
        assert not lab.snapshot().fully_meshed
        for node in others:
            lab.cluster_command(node, "MEET", first.host, first.port)
        now = lab.wait_until(lambda now: now.fully_meshed, 30)
        assert [len(each.sights) for each in now.members] == [3, 3, 3]


def test_slot_client_reloads_its_slot_map_after_five_moved_redirects():
    with ClusterLab(masters=3, replicas=0, seed=1) as lab:
        client = lab.slot_client()
        lab.run(client.refresh())
        keys = {key_slot(key.encode()): key for key in map(str, range(40))}
        moved = [slot for slot in keys if lab.owner(slot) != lab.nodes["redis-1"]][:8]
        lab.reshard("redis-1", moved)
        address = (lab.nodes["redis-1"].host, lab.nodes["redis-1"].port)
        corrected = []
        for slot in moved:
            lab.run(client.execute(keys[slot], "GET", keys[slot]))
            corrected.append(sum(client.slot_map[each] == address for each in moved))
        assert corrected == [1, 2, 3, 4, 8, 8, 8, 8]
        assert (client.redirects.moved, client.redirects.refreshed) == (5, 2)


@pytest.mark.end_to_end
def test_nodes_can_be_added_and_removed():
    with ClusterLab(node_timeout_ms=1000, seed=2) as lab:
        lab.client().set("city", "Paris")
        new = lab.add_master()
        lab.reshard(new, [key_slot(b"city")])  # the new master accepts keys immediately
        assert lab.owner("city") == new
        lab.reshard(new, 60)
        assert lab.snapshot().owner(0) == new.name
        replica = lab.add_replica(new)
        assert lab.replicas_of(new) == [replica]
        with pytest.raises(ValueError, match="serves slots"):
            lab.remove(new)
        lab.remove(replica)
        lab.wait_until(lambda now: now.ok, 60)
        known = [set(each.sights) for each in lab.snapshot().members if each.node.up]
        assert replica.name not in set().union(*known)
        lab.kill("redis-1")
        assert lab.client().ping()  # the client picks a running seed node
        with pytest.raises(RedisClusterException, match="cannot be connected"):
            lab.client(first="redis-1")


@pytest.mark.end_to_end
def test_cluster_scenario_replays_identically():
    with ClusterLab(node_timeout_ms=1000, seed=3) as lab:
        lab.writer(rate=20)
        lab.run_for(1)
        lab.kill("redis-1")
        lab.run_for(4)
        lab.reshard("redis-2", 5, "redis-3")
        saved = lab.scenario().to_json()
        with ClusterLab.from_scenario(saved) as replayed:
            assert replayed.now == lab.now
            assert list(replayed.events) == list(lab.events)


@pytest.mark.integration
@pytest.mark.parametrize("world", WORLDS)
def test_a_refused_connection_does_not_start_the_timeout(world):
    """Only a ping starts it, and with such a long timeout each node sends one per second."""
    with ClusterLab(masters=6, replicas=0, node_timeout_ms=60_000, world=world) as lab:
        survivor, *dead = lab.nodes
        for name in dead:
            lab.kill(name)

        def pending_ping_times() -> list[int]:
            rows = map(str.split, lab.cluster_command(survivor, "NODES").splitlines())
            return sorted(int(row[4]) for row in rows if "myself" not in row[2] and row[4] != "0")

        lab.wait_until(lambda _: len(pending_ping_times()) >= 3, 120)
        assert pending_ping_times()[2] - pending_ping_times()[0] > 1500


@pytest.mark.integration
@pytest.mark.parametrize("world", WORLDS)
def test_asyncio_client_follows_redirects_and_is_affected_by_cuts_of_its_host(world):
    with ClusterLab(replicas=0, world=world, password="secret") as lab:
        client = lab.async_client(at="shop", decode_responses=True, retry=Retry(NoBackoff(), 1))
        assert type(client) is redis.asyncio.RedisCluster
        assert lab.run(client.set("city", "Paris"))
        lab.reshard("redis-2", [key_slot(b"city")])
        assert lab.run(client.get("city")) == "Paris"
        lab.cut("shop", "redis-2")
        with pytest.raises(redis.TimeoutError):
            lab.run(client.get("city"))
        assert lab.run(lab.async_client().get("city")) == b"Paris"
        assert lab.run(lab.async_client("redis-2").dbsize()) == 1


def test_virtual_time_passes_while_the_blocking_client_waits_for_the_cluster():
    with ClusterLab(replicas=0) as lab:
        client = lab.client(require_full_coverage=False)
        assert isinstance(client, redis.RedisCluster)
        assert redis.cluster.time is time
        lab.cluster_command("redis-1", "DELSLOTS", 0)
        began = lab.now
        with pytest.raises(redis.exceptions.ClusterDownError):
            client.get("b")
        assert lab.now - began > 0.25 * client.retry.get_retries() > 0  # once per retry


def test_virtual_time_passes_while_a_pipeline_waits_for_a_migrating_slot():
    with ClusterLab(replicas=0) as lab:
        client = lab.client()
        client.set("b", 1)
        lab.cluster_command("redis-1", "SETSLOT", key_slot(b"b"), "MIGRATING", lab.id_of("redis-2"))
        began = lab.now
        with pytest.raises(redis.exceptions.ClusterError, match="TTL exhausted"):
            client.pipeline().exists("b", "{b}2").execute()
        assert lab.now - began > 0.3


def test_the_asyncio_client_does_not_leave_the_simulation(monkeypatch):
    monkeypatch.setattr(socket.socket, "connect", Mock(side_effect=OSError("a real socket")))
    with ClusterLab(replicas=0) as lab:
        client = lab.async_client()
        with pytest.raises(RedisClusterException, match=r"only inside.*instead of `asyncio.run`"):
            asyncio.run(client.get("b"))
        for at in ("client", "elsewhere"):
            with pytest.raises(redis.ConnectionError, match="only inside"):
                asyncio.run(lab.async_client("redis-1", at=at).get("b"))

        async def increment_without_initializing():
            return await client.pipeline(transaction=True).incr("b").execute()

        with pytest.raises(RedisClusterException, match=r"await client\.initialize"):
            lab.run(increment_without_initializing())

        async def increment_in_transaction():
            await client.initialize()
            return await client.pipeline(transaction=True).incr("b").execute()

        assert lab.run(increment_in_transaction()) == [1]


def test_transaction_of_the_blocking_client_survives_a_failover():
    with ClusterLab(node_timeout_ms=1000, password="secret") as lab:
        client = lab.client(retry=redis.retry.Retry(ConstantBackoff(1), 20))
        assert client.retry.get_retries() == 20
        lab.kill(lab.owner("b"))
        assert client.pipeline(transaction=True).incr("b").incr("b").execute() == [1, 2]


def test_a_shard_channel_follows_its_slot_without_a_thread():
    with ClusterLab(replicas=0) as lab:
        client, threads = lab.client(), set(threading.enumerate())
        listener = client.pubsub(ignore_subscribe_messages=True)
        listener.ssubscribe("b")
        lab.reshard("redis-2", [key_slot(b"b")])
        client.get("b")  # triggers a MOVED redirect
        lab.wait_until(lambda _: client.spublish("b", "hello"), 10)
        messages = [listener.get_sharded_message(timeout=0.1) for _ in range(6)]
        assert [each["data"] for each in messages if each] == [b"hello"]
        assert set(threading.enumerate()) <= threads


@pytest.mark.end_to_end
def test_rebalance_fills_and_empties_a_master_by_weight():
    config = {"cluster-allow-replica-migration": "no"}
    with ClusterLab(replicas=0, config=config) as lab:
        new = lab.add_master()
        replica = lab.add_replica(new)
        assert lab.rebalance() == []
        moves = lab.rebalance({new: 0.003}, use_empty_masters=True)
        assert sum(slots for _, _, slots in moves) == 19
        assert lab.owner(0) == new
        lab.rebalance({new: 0})
        assert new not in lab.masters
        lab.remove(new)
        assert lab.replicas_of("redis-1") == [replica]
        with ClusterLab.from_scenario(lab.scenario().to_json()) as replayed:
            assert replayed.now == lab.now
            assert replayed.topology().slot_ranges() == lab.topology().slot_ranges()


@pytest.mark.parametrize(
    ("weights", "message"),
    [
        ({"a": -1}, "the weight of a must be a number, 0 or more, not -1"),
        ({"a": "2"}, "the weight of a must be a number"),
        ({"a": float("nan")}, "the weight of a must be a number"),
        ({"a": 0, "b": 0}, "all weights are 0"),
        ({"c": 1}, "c has a weight, but only a, b take part"),
    ],
)
def test_invalid_rebalance_weights_are_rejected(weights, message):
    with pytest.raises(ValueError, match=message):
        rebalance_plan({"a": 8192, "b": 8192}, weights, 2)


def test_two_masters_warn_and_rebalance_rejects_a_dead_master():
    with pytest.warns(UserWarning, match="needs masters=3 or more"):
        lab = ClusterLab(masters=2)
    with lab:
        lab.kill("redis-1")
        with pytest.raises(ValueError, match="claim 8,192 of 16,384 slots"):
            lab.rebalance()


def test_reshard_rejects_migrating_or_disputed_slots():
    with ClusterLab(node_timeout_ms=1000) as lab:
        lab.cluster_command("redis-3", "SETSLOT", 1, "IMPORTING", lab.id_of("redis-1"))
        with pytest.raises(ValueError, match="slot 1 is migrating to redis-3"):
            lab.reshard("redis-2", [1])
        lab.partition(["redis-1"])
        lab.wait_until(lambda now: now.owner(0) == "redis-4", 30, every=1)
        with pytest.raises(ValueError, match="does not agree that redis-1 owns slot 0"):
            lab.reshard("redis-2", [0], "redis-1")


def test_aborted_reshard_is_recorded_in_the_scenario():
    with ClusterLab(replicas=0) as lab:
        lab.writer(rate=50)
        lab.run_for(1)
        [key, *_] = lab.client("redis-1").keys()
        slot = lab.cluster_command("redis-1", "KEYSLOT", key)
        lab.cut("redis-1", "redis-2")
        with pytest.raises(redis.ResponseError, match="IOERR"):
            lab.reshard("redis-2", [slot], timeout=0.2)
        with ClusterLab.from_scenario(lab.scenario().to_json()) as replayed:
            assert list(replayed.topology().migrations()) == [(slot, "redis-1", "redis-2")]


def test_fired_timers_are_freed_without_the_garbage_collector():
    def count_timers():
        return sum(type(each) is asyncio.TimerHandle for each in gc.get_objects())

    with ClusterLab() as lab:
        gc.disable()
        try:
            before = count_timers()
            lab.run_for(5)  # 600 timers fire
            assert count_timers() - before < 30
        finally:
            gc.enable()


def test_deleting_the_keys_of_a_lost_slot_propagates_del_immediately():
    with ClusterLab() as lab:
        lab.client("redis-1").set("b", 1)
        slot, node = lab.cluster_command("redis-1", "KEYSLOT", "b"), lab.backend.running("redis-1")
        before = node.stream_offset()
        node.delete_keys(slot)
        assert node.stream_offset() - before == len(b"*2\r\n$3\r\nDEL\r\n$1\r\nb\r\n")
