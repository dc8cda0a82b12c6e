"""Tests of `RingLab`: key placement, ejection of failed shards, and proxy configuration.

Some run in every world and on mixes of real and redislab programs; `TestInSim` runs only in `sim`.
"""

import json
import os

import pytest
import redis

from redislab import RingLab
from redislab.worlds.base import WorldError
from tests.waiting import until


def real_programs_param(name, **options):
    return pytest.param(options, id=name, marks=[pytest.mark.redis, pytest.mark.nutcracker])


WORLDS = [
    pytest.param({"world": "sim"}, id="sim"),
    pytest.param({"world": "live"}, id="live"),
    real_programs_param("redis", world="redis"),
    real_programs_param("ours-before-real", world="live", real_servers=True),
    real_programs_param("real-before-ours", world="redis", real_servers=False),
]
# Test keys: with and without a hash tag, ASCII and binary.
KEYS = [f"user:{n * 7919}".encode() for n in range(60)]
KEYS += [b"{order:%d}:line:%d" % (n % 5, n) for n in range(20)]
KEYS += [bytes([200 + n, 0, 255 - n, 13, 10]) for n in range(20)]
SHORT_TIMEOUTS = {"server_retry_timeout_ms": 600, "timeout_ms": 300}


def shards_holding(lab, keys):
    """Return the names of the shards that hold each key."""
    shards = [(each.name, lab.shard_client(each)) for each in lab.shards]
    return {key: [name for name, client in shards if client.exists(key)] for key in keys}


@pytest.fixture(scope="module")
def expected():
    """The key placement per pool, shared so that all worlds are compared with the first one."""
    return {}


POOL_VARIANTS = {
    "ketama": {},
    "weights": {"hash": "murmur", "weights": [3, 1, 2], "hash_tag": "{}"},
    "modula": {"hash": "hsieh", "distribution": "modula", "shards": 4},
}


@pytest.mark.parametrize("pool", POOL_VARIANTS)
@pytest.mark.parametrize("where", WORLDS)
def test_key_maps_to_the_same_single_shard_in_every_world(where, pool, expected):
    with RingLab(seed=7, **POOL_VARIANTS[pool], **where) as lab:
        client = lab.client()
        for key in KEYS:
            assert client.set(key, key)
        assert client.mget(KEYS) == KEYS
        found = shards_holding(lab, KEYS)
        assert found == {key: [lab.owner(key).name] for key in KEYS}
        assert found == expected.setdefault(pool, found)
        assert len({name for names in found.values() for name in names}) == len(lab.shards)
        if lab.placement.hash_tag:
            assert len({lab.owner(b"{order:3}:line:%d" % n).name for n in range(9)}) == 1
        assert lab.explain(KEYS[0]).server.name == lab.owner(KEYS[0]).name


@pytest.mark.parametrize("where", WORLDS)
def test_a_shard_that_dies_under_load_is_ejected_and_comes_back(where):
    with RingLab(seed=7, hash="md5", **SHORT_TIMEOUTS, **where) as lab:
        load = lab.load(rate=200, keys=300, clients=2)
        lab.run_for(0.4)
        lab.kill("redis-2")
        lab.wait_until(lambda now: now.ejected == ("redis-2",), timeout=60)
        lab.run_for(0.2)
        ejected = next(event.time for event in lab.events if event.kind == "eject")
        until(lambda: any(r.shard == "redis-2" and r.sent > ejected for r in load.answered))
        away = lab.now
        lab.run_for(0.2)
        lab.restart("redis-2")
        lab.wait_until(lambda now: not now.ejected and now.shard("redis-2").keys > 5, timeout=60)
        lab.wait_until(lambda _: len(load.answered) > 100, timeout=60)
        load.stop()
        events = [event for event in lab.events if event.kind in {"eject", "return"}]
        assert {event.detail.split(" ")[0] for event in events} == {"redis-2"}
        assert [event.kind for event in events][:2] == ["eject", "return"]
        assert events[-1].kind == "return"
        assert events[1].time - events[0].time == pytest.approx(0.6, abs=0.01)
        # Each ejection costs one failed request; all others succeed.
        assert set(load.errors) <= {"Connection refused", "Connection reset by peer", "unknown"}
        assert where["world"] != "sim" or len(load.failed) <= 2 * len(events)
        # While the shard was ejected, its keys were written to the others.
        strays = {r.key for r in load.answered if r.shard == "redis-2" and r.ended < away}
        strays &= {r.key for r in load.answered if r.shard == "redis-2" and r.sent > events[0].time}
        others = [lab.shard_client(name) for name in ("redis-1", "redis-3")]
        assert any(client.exists(key) for key in strays for client in others)

        def all_ejections_counted(now):
            ejects = [event for event in lab.events if event.kind == "eject"]
            return now.proxy("proxy-1").ejections == len(ejects)

        state = lab.wait_until(all_ejections_counted, timeout=60)
        assert state.shard("redis-2").failures >= 1
        assert json.loads(json.dumps(state.to_dict()))["shards"][1]["name"] == "redis-2"


@pytest.mark.parametrize(
    "where", [*WORLDS[1:3], real_programs_param("shared", world="redis", own_addresses=False)]
)
def test_faults_affect_only_the_targeted_proxy(where):
    with RingLab(seed=7, hash="md5", auto_eject=False, proxies=2, **SHORT_TIMEOUTS, **where) as lab:
        first, second = lab.client("proxy-1"), lab.client("proxy-2")
        key = next(key for key in KEYS if lab.owner(key).name == "redis-1")
        assert first.set(key, "1")
        lab.cut("proxy-1", "redis-1")
        with pytest.raises(redis.ResponseError, match="Connection timed out"):
            first.get(key)
        assert second.get(key) == b"1"
        lab.heal()
        lab.kill("proxy-2")
        with pytest.raises(redis.ConnectionError):
            second.get(key)
        lab.restart("proxy-2")
        assert second.get(key) == b"1"
        lab.pause("proxy-2")
        with pytest.raises(redis.TimeoutError):
            second.get(key)
        lab.resume("proxy-2")
        assert lab.client("proxy-2").get(key) == b"1"


@pytest.mark.redis
@pytest.mark.nutcracker
def test_a_real_proxy_leaves_nothing_behind():
    with RingLab(world="redis", seed=7) as lab:
        process = lab.backend.process_id("proxy-1")
        home = lab.backend.directory / "proxy-1"
        # Debian's nutcracker writes its PID file only as a daemon.
        names = {each.name for each in home.iterdir()}
        assert names - {"nutcracker.pid"} == {"nutcracker.log", "nutcracker.yml", "output"}
        assert "nutcracker-0.5.0 built for" in lab.log("proxy-1")
        assert lab.backend.log_lines("proxy-1")[0].time == pytest.approx(lab.events[-1].time, abs=1)
        assert lab.files("proxy-1") == {}
    assert not home.exists()
    with pytest.raises(ProcessLookupError):
        os.kill(process, 0)


@pytest.mark.integration
def test_redislab_proxy_runs_in_its_own_process():
    with RingLab(world="live", seed=7, own_process=True, shards=2) as lab:
        assert lab.client().set("city", "Paris")
        assert lab.shard_client(lab.owner("city")).get("city") == b"Paris"
        assert lab.stats()["alpha"]["redis-1"].keys() >= {"requests", "server_ejected_at"}
        assert lab.measure("SET", "proxy-1", requests=200, clients=4).requests == 200


@pytest.mark.integration
@pytest.mark.parametrize("where", WORLDS[:3])
def test_proxy_can_be_benchmarked(where):
    with RingLab(seed=7, relayed=False, **where) as lab:
        load = {"requests": 200, "clients": 4, "keyspace": 50}
        assert lab.measure("SET", **load).requests == 200
        assert sum(shard.keys for shard in lab.snapshot().shards) > 30
        for node in (None, "proxy-1", "redis-1"):
            assert lab.measure("MSET", node, **load).errors == {}
        report = lab.benchmark("-t", "set,get", "-n", "200", "-c", "4")
        assert report.count("200 requests completed in") == 2
        # A proxy does not support CONFIG GET.
        assert "host configuration" not in report
        assert "host configuration" in lab.benchmark("-t", "get", "-n", "20", node="redis-1")
        assert lab.cli("SET city Paris") == "OK"
        with pytest.raises(
            ValueError, match="proxy-1 would close the connection: 'keys' is not supported"
        ):
            lab.measure(["KEYS", "*"])
        with pytest.raises(
            ValueError, match=r"proxy-1 would close the connection: .* inline commands"
        ):
            lab.measure("PING_INLINE")
        with pytest.raises(RuntimeError, match="Server closed the connection"):
            lab.benchmark("-t", "ping_inline", "-n", "20")


class TestInSim:
    @pytest.mark.end_to_end
    def test_the_same_seed_gives_the_same_run(self):
        def run(seed):
            with RingLab(seed=seed, hash="md5", **SHORT_TIMEOUTS) as lab:
                load = lab.load("cache", rate=300, keys=100, zipf=1.0, clients=3)
                lab.run_for(1)
                lab.kill("redis-3")
                lab.run_for(2)
                return repr(load.requests), list(lab.events), lab.journal.to_json()

        assert run(3) == run(3)
        assert run(3)[0] != run(4)[0]

    def test_dead_shard_fails_every_request_without_auto_eject(self):
        with RingLab(seed=7, hash="md5", auto_eject=False) as lab:
            lab.kill("redis-1")
            load = lab.load(rate=100, keys=60)
            lab.run_for(2)
            affected = [each for each in load.requests if each.shard == "redis-1" and each.ended]
            assert len(affected) > 10
            assert load.errors == {"Connection refused": len(affected)}
            assert {each.shard for each in load.failed} == {"redis-1"}
            assert lab.snapshot().ejected == ()

    def test_requests_fail_immediately_when_all_shards_are_down(self):
        with RingLab(seed=7) as lab:
            for shard in lab.shards:
                lab.kill(shard)
            load = lab.load(rate=20)
            lab.run_for(1)
            assert load.answered == []
            assert load.errors == {"Connection refused": len(load.failed)}
            assert max(each.ended - each.sent for each in load.failed) < 0.01

    def test_paused_shard_causes_one_timeout_and_is_then_ejected(self):
        with RingLab(seed=7, hash="md5", timeout_ms=200, server_retry_timeout_ms=5000) as lab:
            load = lab.load(rate=200, keys=200)
            lab.run_for(1)
            lab.pause("redis-2")
            lab.run_for(2)
            assert load.errors == {"Connection timed out": 1}
            slow = load.failed[0]
            assert slow.ended - slow.sent == pytest.approx(0.2, abs=0.01)
            (shard,) = lab.snapshot().proxies[0].servers[1:2]
            assert (shard.name, shard.ejected, shard.timeouts) == ("redis-2", True, 1)

    def test_cache_load_reports_a_rising_hit_rate(self):
        with RingLab(seed=7, hash="md5") as lab:
            load = lab.load("cache", rate=200, keys=50, zipf=0.5)
            lab.run_for(4)
            load.stop()
            load.stop()
            hits = [each.hit for each in load.answered]
            assert sum(hits[:200]) / 200 < 0.9 < sum(hits[-200:]) / 200
            assert "stopped" in repr(load)
            assert (set(hits), load.failed) == ({True, False}, [])
            keys = [each.key for each in load.requests]
            assert keys.count("key:0") > 2 * keys.count("key:40")

    def test_two_writers_use_distinct_keys(self):
        with RingLab(seed=7, shards=1) as lab:
            first, second = lab.writer(rate=10), lab.writer(rate=20)
            lab.run_for(1)
            keys = {each.key for load in (first, second) for each in load.answered}
            assert len(keys) == len(first.answered) + len(second.answered)
            assert lab.snapshot().keys == len(keys)
            assert lab.loads == [first, second]

    def test_password_is_required_by_proxy_and_shards(self):
        with RingLab(seed=7, password="open-sesame") as lab:
            assert lab.client().set("city", "Paris")
            assert lab.shard_client(lab.owner("city")).get("city") == b"Paris"
            for node in ("proxy-1", "redis-1"):
                with pytest.raises(redis.AuthenticationError):
                    lab.client(node, password=None).get("city")

    def test_without_names_addresses_are_hashed(self):
        with RingLab(seed=7, named=False) as lab:
            client = lab.client()
            for key in KEYS:
                client.set(key, key)
            assert shards_holding(lab, KEYS) == {key: [lab.owner(key).name] for key in KEYS}
            assert lab.explain(KEYS[0]).server.label.startswith(b"192.0.2.1:63")
            assert lab.snapshot().shard("redis-2").requests > 0

    def test_random_distribution_spreads_one_key_over_all_shards(self):
        with RingLab(seed=7, distribution="random") as lab:
            client = lab.client()
            for _ in range(30):
                client.set("city", "Paris")
            assert shards_holding(lab, [b"city"]) == {b"city": ["redis-1", "redis-2", "redis-3"]}

    def test_proxy_config_reaches_the_proxy(self):
        config = {"server_connections": "3", "mbuf_size": "512"}
        with RingLab(seed=7, shards=1, proxy_config=config, timeout_ms=None) as lab:
            for number in range(5):
                lab.client().set("city", number)
            assert lab.snapshot().proxies[0].servers[0].connections == 3
            with pytest.raises(redis.ConnectionError):
                lab.client().set("k" * 600, "too long a key for so small a buffer")

    @pytest.mark.parametrize(
        ("options", "message"),
        [
            ({"shards": 0}, "shards must be an integer from 1 to 50, not 0"),
            ({"proxies": 0}, "proxies must be an integer from 1 to 50, not 0"),
            ({"weights": [1, 2]}, "3 shards need 3 weights, not 2"),
            ({"weights": [1, 2, 0]}, "weight"),
            ({"distribution": "best"}, "unknown distribution 'best'"),
            ({"hash": "sha1"}, "sha1"),
            ({"hash_tag": "{"}, "two characters"),
            ({"world": "moon"}, "unknown world 'moon'"),
        ],
    )
    def test_invalid_arguments_are_rejected(self, options, message):
        with pytest.raises(ValueError, match=message):
            RingLab(**options)

    def test_invalid_proxy_config_is_rejected_with_nutcrackers_message(self):
        with pytest.raises(WorldError, match=r'proxy-1 .*: conf: directive "backlog" is not a n'):
            RingLab(proxy_config={"backlog": "many"})

    def test_invalid_load_and_method_arguments_are_rejected(self):
        with RingLab(seed=7) as lab:
            with pytest.raises(ValueError, match="one of set, get, cache, not 'take'"):
                lab.load("take")
            with pytest.raises(ValueError, match="positive number of requests per second, not 0"):
                lab.load(rate=0)
            with pytest.raises(
                ValueError, match="clients must be an integer from 1 to 10,000, not"
            ):
                lab.load(clients=0)
            with pytest.raises(ValueError, match="zipf must be a number, 0 or more, not -1"):
                lab.load(zipf=-1)
            for keys in ("abc", 2.5, [1, 2], [b"a"]):
                with pytest.raises(TypeError, match=r"keys must be a list|a key must be a string"):
                    lab.load(keys=keys)
            with pytest.raises(KeyError, match="no client 'set-1'"):
                lab.stop_load("set-1")
            with pytest.raises(ValueError, match="redis-1 is not a proxy"):
                lab.stats("redis-1")
            with pytest.raises(TypeError, match="a key must be str or bytes, not 3"):
                lab.owner(3)
            with pytest.raises(ValueError, match="auto_eject of RingLab cannot be 'no'"):
                lab.reload(auto_eject="no")
            for no_keys in (0, []):
                with pytest.raises(ValueError, match="at least 1 key"):
                    lab.load(keys=no_keys)
