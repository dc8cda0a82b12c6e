"""A user's project that reaches the lab only through its addresses."""

import pytest

from redislab.deployment import Addresses
from redislab.deployment.topologies import TOPOLOGIES
from redislab.testing.options import ADDRESS_FIELDS, TOPOLOGY_NAMES

PLUGIN = ("-p", "redislab.testing")

ASYNC_MARKS = {
    "anyio": '[pytest.mark.anyio, pytest.mark.parametrize("anyio_backend", ["asyncio"])]',
    "asyncio": "pytest.mark.asyncio",
}
APPLICATION = """
import os

import redis

cache = redis.Redis.from_url(os.environ["CACHE_URL"], socket_timeout=30)
"""


def test_the_options_list_every_topology_and_address():
    assert tuple(TOPOLOGIES) == TOPOLOGY_NAMES
    assert tuple(Addresses.__annotations__) == ADDRESS_FIELDS


@pytest.mark.integration
@pytest.mark.parametrize("workers", [(), ("-p", "xdist", "-n", "2")], ids=["alone", "xdist"])
def test_a_module_level_client_gets_a_clean_lab_in_each_test(project, monkeypatch, workers):
    monkeypatch.setenv("CACHE_URL", "the developer's own")
    project.makepyfile(shop=APPLICATION)
    project.makeconftest("""
        import pytest
        from shop import cache

        @pytest.fixture(autouse=True)
        def clean_up():
            yield
            assert cache.ping()  # the test's partition has ended
    """)
    project.makepyfile("""
        import pytest
        from shop import cache

        @pytest.mark.parametrize("repeat", range(3))
        def test_without_a_fixture(repeat):
            assert cache.incr("visits") == 1

        @pytest.mark.parametrize("repeat", range(3))
        def test_with_a_fault(partition, lab_client, repeat):
            assert cache.incr("visits") == 1
            assert lab_client.get("visits") == "1"
            assert not partition().was_met
    """)
    result = project.runpytest_subprocess(*PLUGIN, "--redislab-env=CACHE_URL", *workers)
    result.assert_outcomes(passed=6)


@pytest.mark.integration
def test_a_sentinel_client_keeps_its_addresses_from_test_to_test(project):
    project.makepyfile("""
        import os

        import pytest
        from redis.sentinel import Sentinel

        host, port = os.environ["SENTINELS"].split(":")
        cache = Sentinel([(host, int(port))]).master_for("mymaster")

        def test_first(failover, redis_addresses):
            assert redis_addresses.sentinels == ((host, int(port)),)
            assert cache.incr("n") == 1
            failover()
            assert cache.incr("n") == 2

        @pytest.mark.redislab(replicas=2)
        def test_second():
            assert cache.incr("n") == 1
            assert cache.info()["connected_slaves"] == 2
    """)
    result = project.runpytest_subprocess(*PLUGIN, "--redislab-env", "SENTINELS=sentinels")
    result.assert_outcomes(passed=2)


@pytest.mark.redis
def test_the_options_of_production_reach_the_url(project):
    project.makepyfile("""
        import os
        import pytest, redis

        @pytest.mark.redislab(config={"maxclients": 99})
        def test_it(redis_addresses):
            client = redis.from_url(os.environ["READER"], ssl_ca_certs=os.environ["CA"])
            assert (client.acl_whoami(), client.info()["role"]) == ("shop", "slave")
            assert client.config_get("maxclients", "hz") == {"maxclients": "99", "hz": "20"}
            assert redis_addresses.service == "s"
            assert client.info()["process_id"] != os.getpid()
    """)
    options = "tls user=shop password=x config=hz=20 service=s server=redis-server"
    options += " env=READER=reader_url env=CA=ca_file"
    arguments = [f"--redislab-{each}" for each in options.split()]
    project.runpytest_subprocess(*PLUGIN, *arguments).assert_outcomes(passed=1)


@pytest.mark.integration
def test_a_cluster_client_gets_a_repaired_cluster_in_each_test(project):
    project.makepyfile("""
        import os

        import pytest
        from redis import RedisCluster

        cache = RedisCluster.from_url(os.environ["CACHE_URL"])

        @pytest.mark.parametrize("repeat", range(2))
        def test_it(redis_lab, failover, repeat):
            assert cache.incr("n") == 1
            failover(redis_lab.owner("n"))
            assert cache.incr("n") == 2
    """)
    options = ("--redislab-env=CACHE_URL", "--redislab-topology=cluster")
    project.runpytest_subprocess(*PLUGIN, *options).assert_outcomes(passed=2)


@pytest.mark.integration
@pytest.mark.parametrize("plugin", ASYNC_MARKS)
def test_faults_work_in_an_async_test(project, plugin):
    project.makepyfile(f"""
        import asyncio

        import pytest
        import redis.asyncio

        pytestmark = {ASYNC_MARKS[plugin]}

        async def test_with_the_url(redis_url, switchover, full_memory):
            async with redis.asyncio.from_url(redis_url) as client:
                async with full_memory():
                    with pytest.raises(redis.OutOfMemoryError):
                        await client.set("a", "1")
                await switchover()
                with pytest.raises(redis.ReadOnlyError):
                    await client.set("a", "1")

        async def test_with_a_client_of_the_lab(redis_lab, failover):
            client = redis_lab.async_client()
            await client.set("a", "1", px=1000)
            failover()
            await asyncio.sleep(1)
            assert await client.get("a") is None
            await client.aclose()
    """)
    project.runpytest_subprocess(*PLUGIN, "-p", plugin).assert_outcomes(passed=2)


def test_an_environment_variable_that_would_come_too_late_is_refused(project):
    project.makeconftest('pytest_plugins = ["redislab.testing"]')
    result = project.runpytest("--redislab-env=CACHE_URL")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*needs `-p redislab.testing`*"])


@pytest.mark.parametrize("value", ["", "$URL", "URL=redis://localhost"])
def test_a_wrong_variable_is_refused(project, value):
    result = project.runpytest(*PLUGIN, f"--redislab-env={value}")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*--redislab-env: expected *"])


def test_a_users_own_redis_url_leaves_the_simulation_alone(project):
    project.makepyfile("""
        import pytest

        @pytest.fixture
        def redis_url():
            return "mine"

        def test_it(redis_url, request):
            assert (redis_url, request.getfixturevalue("redis_lab").world) == ("mine", "sim")
    """)
    project.runpytest(*PLUGIN).assert_outcomes(passed=1)


def test_asking_for_the_url_inside_a_simulation_names_the_fix(project):
    project.makepyfile("""
        def test_it(redis_lab, request):
            request.getfixturevalue("redis_url")
    """)
    result = project.runpytest(*PLUGIN)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["E*Name redis_url among its arguments*'live'"])


@pytest.mark.integration
def test_the_header_says_that_lua_is_missing(project):
    project.makeconftest("import sys; sys.modules['lupa'] = None")
    project.makepyfile("def test_it(redis_url): pass")
    assert "redislab: Lua scripts will fail" in project.runpytest_subprocess(*PLUGIN).stdout.str()
