"""Each test starts with only the keys, scripts and functions of its wider fixtures."""

import pytest

from redislab.deployment.kept_keys import Key, Value, changes_between
from redislab.deployment.topologies import TOPOLOGIES
from tests.tiers import sweep

PLUGIN = ("-p", "redislab.testing", "--redislab-env=REDIS_URL", "--tb=short")

SCOPES = """
import os, time, unittest
import pytest, redis

client = redis.from_url(os.environ["REDIS_URL"], decode_responses=True)

def keys():
    return set(client.keys())

@pytest.fixture(scope="module", autouse=True)
def of_module():
    client.mset({"module": 1, "shared": "module"})

@pytest.fixture(scope="session")
def of_session():
    client.set("session", 1)

@pytest.fixture(scope="class", params=["a", "b"])
def with_parameters(request):
    client.mset({"same": 1, request.param: 1})
    return request.param

@pytest.fixture(scope="module")
def inner():
    client.set("inner", 1)

@pytest.fixture(scope="module")
def outer(request):
    client.set("outer", 1)
    request.getfixturevalue("inner")

def test_first():
    assert keys() == {"module", "shared"}
    client.mset({"own": 1, "module": 2})

def test_a_fixture_that_begins_in_the_middle(of_session):
    assert (keys(), client.get("module")) == ({"module", "shared", "session"}, "1")
    client.flushall()

class TestClassic:
    @classmethod
    def setup_class(cls):
        client.set("shared", "class")
        client.delete("module")
        client.set("brief", 1, px=700)

    def test_outlasts_a_ttl_without_traffic(self):
        time.sleep(0.8)

    def test_it(self):
        assert (keys(), client.get("shared")) == ({"shared", "session", "brief"}, "class")

class TestUnit(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        client.set("unit", 1)

    def test_it(self):
        assert (keys(), client.get("shared")) == ({"module", "shared", "session", "unit"}, "module")

class TestParameters:
    @pytest.mark.parametrize("repeat", range(2))
    def test_it(self, with_parameters, repeat):
        assert keys() == {"module", "shared", "session", "same", with_parameters}

def test_a_search(find_race):
    visit = lambda: client.incr("module")
    find_race(visit, visit, check=lambda: client.get("module") == "3")

def test_a_fixture_at_run_time(request):
    client.set("own", 1)
    request.getfixturevalue("outer")
    assert keys() == {"module", "shared", "session", "own", "outer", "inner"}

def test_last():
    assert keys() == {"module", "shared", "session", "outer", "inner"}
"""
NEXT_MODULE = """
from test_a import keys

def test_it():
    assert keys() == {"session"}
"""
TYPES = """
import os
import pytest, redis

TOPOLOGY = os.environ["TOPOLOGY"]
HAS_DATABASES = TOPOLOGY not in {"cluster", "ring", "stack"}

def connect(url, **options):
    if TOPOLOGY == "cluster":
        return redis.RedisCluster.from_url(url)
    return redis.from_url(url, protocol=2, driver_info=None, **options)

def state(url):
    with connect(url) as client:
        found = [client.get(b"\\xff"), client.lrange("list", 0, -1), client.hgetall("hash")]
        found += [client.smembers("set"), client.zscore("zset", "a"), client.ttl("list")]
        found += [590 < client.ttl("hash") <= 600, client.get("own")]
    if HAS_DATABASES:
        with connect(url, db=3) as client:
            found += [client.xrange("stream"), client.xpending("stream", "group")["pending"]]
    return found

@pytest.fixture(scope="session", autouse=True)
def written(redis_url):
    with connect(redis_url) as client:
        client.set(b"\\xff", b"\\x00\\xfe")
        client.rpush("list", 1, 2)
        client.hset("hash", "a", 1)
        client.expire("hash", 600)
        client.sadd("set", "a")
        client.zadd("zset", {"a": 1.5})
    if HAS_DATABASES:
        with connect(redis_url, db=3) as client:
            client.xadd("stream", {"a": 1})
            client.xgroup_create("stream", "group", 0)
            client.xreadgroup("group", "me", {"stream": ">"})
    return state(redis_url)

@pytest.fixture(autouse=True)
def check(redis_url, written):
    assert state(redis_url) == written
    assert written[:2] == [b"\\x00\\xfe", [b"1", b"2"]]

def test_writes(redis_url):
    with connect(redis_url) as client:
        client.set("own", 1)
        client.rpush("list", 3)
        client.persist("hash")

def test_flushes(cold_cache):
    assert not cold_cache().was_met

def test_has_a_fault(crash):
    assert not crash().was_met

def test_replicas_have_them(redis_lab):
    for master in redis_lab.faults.masters():
        sizes = {redis_lab.roles.send(x, "DBSIZE") for x in redis_lab.roles.replicas_of(master)}
        assert sizes <= {redis_lab.roles.send(master, "DBSIZE")}

@pytest.mark.redislab(config={"maxclients": 99})
def test_needs_a_new_lab():
    pass
"""
CODE = """
import hashlib, os
import pytest, redis

IS_CLUSTER = os.environ["TOPOLOGY"] == "cluster"
LIBRARY = "#!lua name={0}\\nredis.register_function('{0}', function() return {1} end)"

@pytest.fixture(scope="session")
def connect(redis_url):
    return lambda: (redis.RedisCluster if IS_CLUSTER else redis.Redis).from_url(redis_url)

def results(connect, *names):
    found = []
    with connect() as client:
        for name in names:
            try:
                if isinstance(name, int):
                    sha = hashlib.sha1(b"return %d" % name).hexdigest()
                    found.append(client.evalsha(sha, 1, "k"))
                else:
                    found.append(client.fcall(name, 1, "k"))
            except redis.ResponseError:
                found.append(None)
    return found

@pytest.fixture(scope="module", autouse=True)
def loaded(request):
    with request.getfixturevalue("connect")() as client:
        client.script_load("return 1")
        client.eval("return 2", 1, "k")
        client.function_load(LIBRARY.format("f", 3))
        with pytest.raises(redis.ResponseError):
            client.script_load("no Lua")

@pytest.fixture
def as_loaded(connect):
    assert results(connect, 1, 2, "f", 4, "g") == [1, 2, 3, None, None]

def test_adds_its_own(connect, as_loaded):
    with connect() as client:
        client.script_load("return 4")
        client.function_load(LIBRARY.format("g", 5))
        client.function_load(LIBRARY.format("f", 6), replace=True)

def test_flushes(connect, as_loaded):
    with connect() as client:
        client.script_flush()
        client.function_flush()

def test_replicas_get_functions_but_no_scripts(connect, as_loaded, redis_lab, failover):
    failover(redis_lab.owner("k") if IS_CLUSTER else None).counts
    assert results(connect, 1, "f") == [None, 3]

def test_after_a_failover(as_loaded):
    pass

class TestNarrower:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def replaced(connect):
        with connect() as client:
            client.script_flush()
            client.script_load("return 2")
            client.function_delete("f")
            client.function_load(LIBRARY.format("g", 5))

    @pytest.mark.parametrize("repeat", range(2))
    def test_it(self, connect, repeat):
        assert results(connect, 1, 2, "f", "g") == [None, 2, None, 5]

def test_last(as_loaded):
    pass
"""


def topologies():
    cases = [(topology, world) for topology in TOPOLOGIES for world in ("live", "redis")]
    for case in sweep(cases, always=[("sentinel", "redis"), ("ring", "live")]):
        topology, world = case.values
        needs = ["redis", *["nutcracker"] * (topology in {"ring", "stack"})] * (world == "redis")
        yield pytest.param(
            *case.values, marks=[*case.marks, *(getattr(pytest.mark, x) for x in needs)]
        )


@pytest.mark.integration
def test_keys_last_as_long_as_their_fixture(project):
    project.makepyfile(test_a=SCOPES, test_b=NEXT_MODULE)
    project.runpytest_subprocess(*PLUGIN, "--redislab-topology=single").assert_outcomes(passed=13)


@pytest.mark.integration
@pytest.mark.parametrize(("topology", "world"), list(topologies()))
def test_types_ttls_and_databases_survive_every_reset(project, monkeypatch, topology, world):
    monkeypatch.setenv("TOPOLOGY", topology)
    project.makepyfile(TYPES)
    options = (f"--redislab-topology={topology}", f"--redislab-world={world}")
    project.runpytest_subprocess("-p", "redislab.testing", *options).assert_outcomes(passed=5)


@pytest.mark.integration
@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
@pytest.mark.parametrize("topology", sweep(["sentinel", "cluster"], always=["sentinel"]))
def test_scripts_and_functions_last_as_long_as_their_fixture(project, monkeypatch, topology, world):
    monkeypatch.setenv("TOPOLOGY", topology)
    project.makepyfile(CODE)
    options = (f"--redislab-topology={topology}", f"--redislab-world={world}", "--tb=short")
    project.runpytest_subprocess("-p", "redislab.testing", *options).assert_outcomes(passed=7)


def test_a_key_that_expires_or_only_ages_has_not_changed():
    brief, aging, renewed, deleted = map(Key, [b"brief", b"aging", b"renewed", b"deleted"])
    lasting = Value(b"x", 9000, 9000)
    before = {brief: Value(b"x", 500, 500), aging: lasting, renewed: lasting, deleted: lasting}
    after = {aging: Value(b"x", 8000, 9000), renewed: Value(b"x", 9000, 10_000)}
    assert changes_between(before, after, 1.0) == {renewed: after[renewed], deleted: None}
