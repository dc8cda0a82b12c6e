"""Reloading the proxy pool while clients are connected: adding and removing shards."""

import pytest
import redis

from redislab import RingLab
from redislab.worlds.base import WorldError
from tests.labs.proxy.test_ring_lab import KEYS, real_programs_param, shards_holding

WORLDS = [
    pytest.param({"world": "sim"}, id="sim"),
    pytest.param({"world": "live"}, id="live"),
    pytest.param(
        {"world": "live", "own_process": True, "relayed": False},
        id="own-process",
        marks=pytest.mark.integration,
    ),
    real_programs_param("redis", world="redis"),
    real_programs_param("mixed", world="redis", real_proxies=[0]),
]


@pytest.mark.end_to_end
@pytest.mark.parametrize("where", WORLDS)
def test_adding_and_removing_shards_remaps_keys_as_the_lab_predicts(where):
    with RingLab(seed=7, hash="md5", proxies=2, **where) as lab:
        drops = ["proxy-1"] if where["world"] == "redis" else []
        if where["world"] == "redis" and "real_proxies" not in where:
            drops.append("proxy-2")
        clients = {each.name: lab.client(each) for each in lab.proxies}
        for client in clients.values():
            client.ping()
        connections = {
            name: client.connection_pool.get_connection() for name, client in clients.items()
        }
        before = {key: lab.owner(key).name for key in KEYS}
        assert lab.add_shard().name == "redis-4"
        after = {key: lab.owner(key).name for key in KEYS}
        moved = {key for key in KEYS if before[key] != after[key]}
        assert {after[key] for key in moved} == {"redis-4"}
        for key in KEYS:
            clients["proxy-2"].set(key, key)
        assert shards_holding(lab, KEYS) == {key: [name] for key, name in after.items()}
        assert clients["proxy-1"].mget(KEYS) == KEYS
        state = lab.snapshot()
        assert [shard.weight for shard in state.shards] == [1, 1, 1, 1]
        assert len(state.proxy("proxy-1").servers) == 4
        # Existing connections survive a reload of a redislab proxy, but not of nutcracker.
        for name, connection in connections.items():
            connection.send_command("GET", KEYS[0])
            if name in drops:
                with pytest.raises(redis.ConnectionError):
                    connection.read_response()
            else:
                assert connection.read_response() == KEYS[0]
            connection.disconnect()

        lab.remove_shard("redis-2")
        assert [shard.name for shard in lab.shards] == ["redis-1", "redis-3", "redis-4"]
        assert [shard.name for shard in lab.snapshot().shards] == ["redis-1", "redis-3", "redis-4"]
        assert lab.backend.state("redis-2") == "stopped"
        stay = [key for key in KEYS if after[key] != "redis-2"]
        assert [lab.owner(key).name for key in stay] == [after[key] for key in stay]
        values = dict(zip(KEYS, clients["proxy-1"].mget(KEYS), strict=True))
        assert values == {key: key if key in stay else None for key in KEYS}
        events = [(event.node, event.kind) for event in lab.events]
        assert events.count(("proxy-1", "reload")) == events.count(("proxy-2", "reload")) == 2
        assert ("redis-2", "stop") in events
        assert [events.count((name, "kill")) for name in lab.nodes if name in drops] == [
            2 for _ in drops
        ]
        assert lab.add_shard(weight=3).name == "redis-5"
        assert lab.snapshot().shard("redis-5").weight == 3


@pytest.mark.parametrize("where", [*WORLDS[:2], *WORLDS[3:]])
def test_invalid_reload_changes_nothing(where):
    with RingLab(seed=7, proxies=2, **where) as lab:
        client = lab.client("proxy-2")
        client.set("city", "Paris")
        placement, owner = lab.placement, lab.owner("city")
        events = len(lab.events)
        with pytest.raises(
            WorldError, match=r'proxy-1 rejected .*: conf: directive "backlog" is not'
        ):
            lab.reload(hash="md5", proxy_config={"backlog": "many"})
        assert client.get("city") == b"Paris"
        assert (lab.placement, lab.owner("city")) == (placement, owner)
        assert len(lab.events) == events


def test_weights_without_names_are_refused():
    with RingLab(seed=7) as lab, pytest.raises(TypeError, match="a dict by shard"):
        lab.reload(weights=[1, 2, 3])


@pytest.mark.parametrize("where", WORLDS)
def test_paused_or_killed_proxy_gets_the_new_config_when_it_comes_back(where):
    with RingLab(seed=7, proxies=2, **where) as lab:
        key = next(key for key in KEYS if lab.owner(key).name == "redis-1")
        lab.pause("proxy-1")
        lab.kill("proxy-2")
        lab.reload(hash="md5")
        lab.add_shard()
        lab.remove_shard("redis-1")
        assert (lab.backend.state("proxy-1"), lab.backend.state("proxy-2")) == ("paused", "killed")
        lab.resume("proxy-1")
        lab.restart("proxy-2")
        for name in ("proxy-1", "proxy-2"):
            client = lab.client(name)
            assert client.set(key, name)
            assert shards_holding(lab, [key]) == {key: [lab.owner(key).name]}


@pytest.mark.integration
def test_faults_apply_to_an_added_shard():
    with RingLab(world="live", seed=7, timeout_ms=200, auto_eject=False) as lab:
        lab.add_shard()
        key = next(key for key in KEYS if lab.owner(key).name == "redis-4")
        lab.cut("proxy-1", "redis-4")
        with pytest.raises(redis.ResponseError, match="Connection timed out"):
            lab.client().get(key)
        lab.heal()
        assert lab.client().set(key, "1")


class TestInSim:
    def test_pool_changes_cause_cache_misses_but_no_errors(self):
        with RingLab(seed=7, hash="md5") as lab:
            writer = lab.client()
            for n in range(200):
                writer.set(f"key:{n}", n)
            load = lab.load("get", rate=500, keys=200, clients=4)
            lab.run_for(1)
            added_at = lab.now
            lab.add_shard()
            lab.run_for(1)
            removed_at = lab.now
            lab.remove_shard("redis-4")
            lab.run_for(1)
            load.stop()
            assert load.errors == {}
            completed = [each for each in load.requests if each.ended]
            during = [
                each for each in completed if added_at < each.sent and each.ended < removed_at
            ]
            assert {each.shard for each in during if not each.hit} == {"redis-4"}
            assert {each.shard for each in during if each.hit} == {"redis-1", "redis-2", "redis-3"}
            assert all(
                each.hit
                for each in completed
                if each.ended < added_at or each.sent > removed_at + 0.05
            )

    def test_all_pool_settings_can_be_reloaded(self):
        with RingLab(seed=7, auto_eject=False) as lab:
            client = lab.client()
            for changes in (
                {"hash": "murmur", "distribution": "modula", "hash_tag": "{}"},
                {"weights": {"redis-2": 5}},
                {"distribution": "ketama", "proxy_config": {"server_connections": "2"}},
            ):
                lab.reload(**changes)
                for shard in lab.shards:
                    lab.shard_client(shard).flushall()
                for key in KEYS:
                    client.set(key, key)
                assert shards_holding(lab, KEYS) == {key: [lab.owner(key).name] for key in KEYS}
            assert lab.events[-1].detail.startswith("distribution='ketama', proxy_config=")
            lab.pause("redis-1")
            lab.reload(timeout_ms=100, auto_eject=True, server_retry_timeout_ms=500)
            key = next(key for key in KEYS if lab.owner(key).name == "redis-1")
            with pytest.raises(redis.ResponseError, match="Connection timed out"):
                client.get(key)
            assert lab.snapshot().ejected == ("redis-1",)
            lab.run_for(0.6)
            assert lab.snapshot().ejected == ()

    def test_reload_ends_ejections_and_emits_a_return_event(self):
        with RingLab(seed=7, hash="md5", server_retry_timeout_ms=30_000) as lab:
            load = lab.load(rate=200)
            lab.run_for(0.2)
            lab.kill("redis-2")
            lab.run_for(0.2)
            assert lab.snapshot().ejected == ("redis-2",)
            lab.restart("redis-2")
            lab.reload(server_retry_timeout_ms=5000)
            changed = lab.now
            assert lab.snapshot().ejected == ()
            lab.run_for(0.2)
            load.stop()
            assert lab.snapshot().shard("redis-2").keys > 5
            (back,) = [event for event in lab.events if event.kind == "return"]
            assert back.time == pytest.approx(changed, abs=0.01)
            lab.kill("redis-2")
            lab.load(rate=200)
            lab.run_for(0.2)
            assert [e.detail for e in lab.events if e.kind == "eject"][-1] == "redis-2 for 5 s"
            lab.kill("proxy-1")
            assert lab.snapshot().ejected == ()
            assert [event.kind for event in lab.events][-2:] == ["kill", "return"]

    @pytest.mark.end_to_end
    def test_the_same_seed_gives_the_same_run(self):
        def run():
            with RingLab(seed=3, hash="md5") as lab:
                load = lab.load("cache", rate=300, keys=100, zipf=1.0, clients=3)
                lab.run_for(0.5)
                lab.add_shard()
                lab.run_for(0.5)
                lab.pause("proxy-1")
                lab.remove_shard("redis-2")
                lab.resume("proxy-1")
                lab.run_for(0.5)
                return repr(load.requests), list(lab.events), lab.journal.to_json()

        assert run() == run()

    def test_proxy_killed_while_paused_restarts_with_the_new_config(self):
        with RingLab(seed=7) as lab:
            lab.pause("proxy-1")
            lab.add_shard()
            lab.kill("proxy-1")
            lab.run_for(1)
            lab.restart("proxy-1")
            assert len(lab.snapshot().proxy("proxy-1").servers) == 4

    def test_invalid_pool_changes_are_rejected(self):
        with RingLab(seed=7, shards=1) as lab:
            for call, message in (
                (lambda: lab.add_shard(0), "a weight must be a positive integer, not 0"),
                (lambda: lab.remove_shard("redis-1"), "at least one shard"),
                (lambda: lab.remove_shard("proxy-1"), "unknown shard 'proxy-1'.* redis-1"),
                (lambda: lab.reload(weights={"redis-1": 0}), "positive integer"),
                (lambda: lab.reload(weights={"redis-7": 1}), "unknown shard 'redis-7'"),
                (lambda: lab.reload(hash="sha1"), "sha1"),
                (
                    lambda: lab.reload(distribution="best"),
                    "unknown distribution 'best'; available: ketama",
                ),
                (lambda: lab.reload(speed=1), "cannot change speed; available: distribution, hash"),
            ):
                with pytest.raises(ValueError, match=message):
                    call()
            with pytest.raises(WorldError, match="cannot change mbuf_size"):
                lab.reload(proxy_config={"mbuf_size": "1024"})
            with pytest.raises(WorldError, match="redis-1 is not a proxy"):
                lab.backend.reload(["redis-1"], {})
            assert [event.kind for event in lab.events] == ["start", "start"]

    def test_pool_changes_can_be_scheduled(self):
        with RingLab(seed=7, hash="md5") as lab:
            load = lab.load(rate=500)
            lab.after(0.1, lab.reload)
            lab.after(0.2, lab.add_shard)
            lab.after(0.4, lab.remove_shard, "redis-1")
            lab.run_for(2)
            load.stop()
            assert [shard.name for shard in lab.shards] == ["redis-2", "redis-3", "redis-4"]
            assert lab.backend.state("redis-1") == "stopped"
            assert len(lab.snapshot().proxy("proxy-1").servers) == 3
            assert load.errors == {}


@pytest.mark.integration
def test_without_relays_only_faults_between_nodes_are_rejected():
    with RingLab(world="live", seed=7, relayed=False, auto_eject=False, timeout_ms=200) as lab:
        client = lab.client()
        assert client.set("city", "Paris")
        with pytest.raises(WorldError, match="relayed=True"):
            lab.cut("proxy-1", "redis-1")
        lab.pause(lab.owner("city"))
        with pytest.raises(redis.ResponseError, match="Connection timed out"):
            client.get("city")
        lab.resume(lab.owner("city"))
        lab.cut("client", "proxy-1")
        with pytest.raises(redis.TimeoutError):
            client.get("city")
        lab.heal()
        assert client.get("city") == b"Paris"
        lab.add_shard()
        assert client.mget(KEYS) == [None] * len(KEYS)
