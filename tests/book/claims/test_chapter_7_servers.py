"""What chapter 7 says about Redis 8 and Valkey."""

import pytest
import redis
from redis.cache import CacheConfig

from redislab import SingleLab
from tests.book.claims.test_lesson_7_7 import client_with_carts, lazily_freed
from tests.versions.advice import REDIS_8, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.redis


@pytest.fixture
def lab(advice_server):
    with SingleLab("redis") as lab:
        yield lab


@on_every_server(always=[VALKEY])
def test_only_valkey_frees_lazily_by_default(lab, advice_server):
    switches = lab.client(decode_responses=True).config_get("lazyfree-lazy-*")
    assert list(switches.values()) == ["yes" if advice_server == VALKEY else "no"] * 5
    for command in ("DEL carts", "PEXPIRE carts 1", "RENAME new carts"):
        client = client_with_carts(lab)
        client.set("new", 1)
        lab.cli(command)
        until(lambda: lab.cli("TYPE carts") != "hash")
        if advice_server == VALKEY:
            until(lambda client=client: client.info("memory")["lazyfreed_objects"])
        else:
            assert not lazily_freed(client)


@on_every_server(always=[REDIS_8])
def test_these_builds_have_no_bloom_filter(lab):
    assert "unknown command" in lab.cli("BF.ADD filter tea")


@on_every_server(always=[VALKEY])
def test_each_newer_server_has_its_own_compare_and_delete(lab, advice_server):
    for server, command in {REDIS_8: "DELEX lock IFEQ", VALKEY: "DELIFEQ lock"}.items():
        lab.cli("SET lock alice")
        replies = [lab.cli(f"{command} {owner}") for owner in ("bob", "alice")]
        assert (replies == ["(integer) 0", "(integer) 1"]) == (server == advice_server)


@on_every_server(always=[VALKEY])
def test_redis_py_keeps_a_local_cache_only_with_a_newer_redis(lab, advice_server):
    options = {"protocol": 3, "cache_config": CacheConfig(), "retry": None}
    with redis.Redis(lab.node.host, lab.node.port, **options) as client:
        if advice_server == REDIS_8:
            assert client.get("tea") is None
        else:
            with pytest.raises(redis.ConnectionError, match=r"Redis 7\.4 or later"):
                client.get("tea")


@on_every_server()
def test_expire_nx_repairs_a_missing_ttl_and_restarts_none(lab):
    client = lab.client()
    client.incr("rate")
    for seconds in (60, 600):
        client.expire("rate", seconds, nx=True)
        assert 0 < client.ttl("rate") <= 60


@on_every_server()
def test_a_restart_forgets_a_script_and_register_script_loads_it_again(lab):
    source = "return redis.call('HGET', KEYS[1], ARGV[1]) == false"
    script = lab.client().register_script(source)
    assert lab.client().eval(source, 1, "hash", "field") == 1
    assert lab.client().evalsha(script.sha, 1, "hash", "field") == 1
    lab.client().save()
    lab.kill()
    lab.restart()
    lab.wait_until_ready()
    assert "NOSCRIPT" in lab.cli(f"EVALSHA {script.sha} 1 hash field")
    assert script(["hash"], ["field"], client=lab.client()) == 1
    assert "cmdstat_eval" not in lab.client().info("commandstats")


@on_every_server()
def test_an_expired_key_stays_until_a_command_or_the_expire_cycle_finds_it(advice_server):
    with SingleLab("redis", config={"enable-debug-command": "local"}) as lab:
        client = lab.client(decode_responses=True)
        assert client.config_get("hz") == {"hz": "10"}
        client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for key in ("untouched", "read"):
            client.set(key, 1, px=50)
        until(lambda: client.get("read") is None)
        assert client.dbsize() == 1
        client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        until(lambda: client.dbsize() == 0)
        stats = client.info("stats")
        assert (stats["expired_keys"], stats["evicted_keys"]) == (2, 0)
