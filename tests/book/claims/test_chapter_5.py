"""What chapter 5 says about the cluster bus and twemproxy is true of the real programs."""

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import RingLab
from redislab.experiments.gossip.real import BusLab
from tests.versions.advice import REDIS_7, on_every_server

pytestmark = pytest.mark.redis

KEYS = [f"{number}test" for number in range(60)]
HUNG_UP = "Error: Server closed the connection"


@pytest.fixture
def lab():
    with RingLab(world="redis") as started:
        yield started


@on_every_server()
def test_gossip_saves_pings_and_the_bitmap_fills_a_small_clusters_messages(advice_server):
    nodes, timeout = 12, 6.0
    with BusLab(nodes, timeout, metered=True) as bus:
        bus.run_for(timeout / 2)
        traffic = bus.traffic(timeout)
        [((_, size), _)] = bus.sizes.most_common(1)
    pings_per_half_timeout = traffic.pings / nodes / 2
    assert pings_per_half_timeout < nodes - 1
    assert 2048 / (traffic.bytes / (traffic.pings + traffic.pongs)) == pytest.approx(0.8, abs=0.05)
    extensions = size - (208 + 2048 + 3 * 104)
    assert extensions == 0 if advice_server == REDIS_7 else 0 < extensions <= 100


@pytest.mark.nutcracker
def test_proxy_hangs_up_on_unsupported_commands(lab):
    for command in (
        *("INFO", "DBSIZE", "KEYS *", "SCAN 0", "FLUSHALL", "MULTI", "SELECT 1"),
        *("SUBSCRIBE news", "BLPOP list 1", "RENAME a b", "HELLO 3"),
    ):
        assert lab.cli(command, "proxy-1") == HUNG_UP, command


@pytest.mark.nutcracker
def test_multi_key_commands_are_split_or_see_only_the_first_keys_shard(lab):
    client = lab.client()
    client.mset(dict.fromkeys(KEYS, "x"))
    assert client.exists(*KEYS) == lab.client(lab.owner(KEYS[0])).dbsize() < len(KEYS)
    assert client.mget(KEYS) == [b"x"] * len(KEYS)
    assert client.touch(*KEYS) == client.unlink(*KEYS) == len(KEYS)

    here, elsewhere = KEYS[0], next(key for key in KEYS if lab.owner(key) != lab.owner(KEYS[0]))
    client.sadd(here, "tea")
    client.sadd(elsewhere, "pot")
    assert client.sunion(here, elsewhere) == {b"tea"}
    assert client.eval("return redis.call('EXISTS', KEYS[2])", 2, here, elsewhere) == 0


@pytest.mark.nutcracker
def test_redis_py_needs_resp2_no_setinfo_and_pipelines_without_multi(lab):
    proxy = lab.proxies[0]
    options = {"host": proxy.host, "port": proxy.port, "retry": Retry(NoBackoff(), 0)}
    with redis.Redis(protocol=2, **options) as client, pytest.raises(redis.ConnectionError):
        client.get("a")
    with redis.Redis(protocol=2, driver_info=None, **options) as client:
        assert client.pipeline(transaction=False).set("a", 1).get("a").execute() == [True, b"1"]
        with pytest.raises(redis.ConnectionError):
            client.pipeline().get("a").execute()


@pytest.mark.nutcracker
@pytest.mark.parametrize(("name", "shards_used"), [("fnv1a_64", 2), ("crc32", 1), ("murmur", 3)])
def test_some_hashes_leave_shards_empty(name, shards_used):
    with RingLab(world="redis", hash=name) as lab:
        lab.client().mset({f"user:{number}": "x" for number in range(100)})
        assert sum(lab.client(shard).dbsize() > 0 for shard in lab.shards) == shards_used


@pytest.mark.nutcracker
def test_naming_servers_by_their_address_remaps_no_key():
    with RingLab(world="redis", named=False) as lab:
        lab.client().mset(dict.fromkeys(KEYS, "x"))
        servers = lab.pool.servers.values()
        lab.reload(proxy_config={"servers": tuple(f"{each} {each.address}" for each in servers)})
        assert None not in lab.client().mget(KEYS)
        lab.reload(proxy_config={"servers": tuple(f"{each} x{each.port}" for each in servers)})
        assert None in lab.client().mget(KEYS)


@pytest.mark.nutcracker
def test_one_dropped_connection_ejects_a_healthy_shard_whose_old_value_returns():
    with RingLab(world="redis", server_retry_timeout_ms=3000) as lab:
        client = lab.client()
        client.set("test", "old")
        lab.cli("CLIENT KILL TYPE normal", lab.owner("test"))
        lab.wait_until(lambda now: now.ejected, timeout=10, every=0.05)
        assert client.set("test", "new")
        assert client.get("test") == b"new"
        lab.wait_until(lambda _: client.get("test") == b"old", timeout=10)


@pytest.mark.nutcracker
@pytest.mark.parametrize(
    ("timeout_ms", "error"), [(None, redis.TimeoutError), (100, redis.ResponseError)]
)
def test_frozen_shard_is_ejected_only_with_a_timeout(timeout_ms, error):
    with RingLab(world="redis", timeout_ms=timeout_ms, server_retry_timeout_ms=30_000) as lab:
        client = lab.client(retry=Retry(NoBackoff(), 0))
        lab.pause(lab.owner("test"))
        with pytest.raises(error):
            client.get("test")
        if timeout_ms:
            assert client.get("test") is None
        else:
            with pytest.raises(error):
                client.get("test")


@pytest.mark.nutcracker
def test_proxy_knows_no_stream_command_and_none_newer_than_redis_6_2(lab):
    shard = lab.client("redis-1", decode_responses=True, protocol=2)
    shard.response_callbacks.clear()
    docs = shard.execute_command("COMMAND", "DOCS")
    arities = {entry[0]: abs(entry[1]) for entry in shard.execute_command("COMMAND")}
    unknown = []
    for name, fields in zip(docs[::2], docs[1::2], strict=True):
        doc = dict(zip(fields[::2], fields[1::2], strict=True))
        if doc["group"] == "stream" or int(doc["since"].split(".")[0]) >= 7:
            unknown.append(name)
    assert {"xadd", "lmpop"} <= set(unknown)
    for name in unknown:
        assert lab.cli(name + " 1" * (arities[name] - 1), "proxy-1") == HUNG_UP, name
    assert lab.cli("GETDEL 1", "proxy-1") == "(nil)"  # new in 6.2


@pytest.mark.nutcracker
def test_adding_a_hash_tag_later_remaps_keys_with_braces(lab):
    keys = [f"{{{key}}}:cart" for key in KEYS]
    lab.client().mset(dict.fromkeys(keys, "x"))
    lab.reload(hash_tag="{}")
    assert None in lab.client().mget(keys)
