"""What each fixture does to a user's test, run by pytester in the simulation and on real Redis."""

import random
import time

import pytest

PLUGIN = ("-p", "redislab.testing")

FAULT_TESTS = """
import time

import pytest
import redis

from redislab.caching import Workload


def test_failover_keeps_replicated_writes(redis_lab, lab_client, failover):
    lab_client.set("a", "1")
    assert lab_client.wait(1, 900) == 1
    failover()
    assert redis_lab.master.name == "redis-2"
    assert lab_client.incr("a") == 2


def test_failover_without_waiting_is_an_outage(redis_lab, failover):
    client = redis_lab.client(retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0))
    failover(wait=False)
    with pytest.raises(redis.ConnectionError):
        client.ping()


def test_cut_replicas_lose_only_later_writes(lab_client, partition, failover):
    lab_client.set("before", "1")
    with partition("replicas"):
        lab_client.set("during", "1")
        failover()
    assert lab_client.mget("before", "during") == ["1", None]


def test_cut_client_times_out_until_the_block_ends(redis_lab, lab_client, partition):
    lab_client.set("a", "1")
    with partition(), pytest.raises(redis.TimeoutError):
        lab_client.get("a")
    assert lab_client.get("a") == "1"
    assert redis_lab.master.name == "redis-1"


def test_cut_master_is_a_split_brain(redis_lab, lab_client, partition):
    lab_client.ping()
    with partition("master"):
        redis_lab.wait_until(lambda now: len(now.masters) == 2, 30, every=0.5)
        assert lab_client.set("a", "1")
        assert redis_lab.client("redis-2").get("a") is None


def test_cold_cache_is_empty(lab_client, cold_cache):
    lab_client.set("a", "1")
    cold_cache()
    assert lab_client.dbsize() == 0


async def get(cache, db, key):
    if (value := await cache.get(key)) is None:
        value = await db.read(key)
        await cache.set(key, value, ex=60)
    return value


async def update(cache, db, key, value):
    await db.write(key, value)
    await cache.delete(key)


def test_traffic_continues_during_a_failover(application, failover):
    app = application(get, update, workload=Workload(rate=20, keys=5, writes=0.2))
    app.start()
    failover()
    assert app.report().failures
    app.run(1.2)
    after = app.run(1)
    assert after.requests and not after.failures
"""


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "world",
    [
        "sim",
        pytest.param("redis", marks=pytest.mark.redis),
    ],
)
def test_faults_have_their_documented_effects(project, world):
    project.makepyfile(
        FAULT_TESTS
        + f"""
def test_world(redis_lab):
    assert redis_lab.world == {world!r}
"""
    )
    result = project.runpytest(*PLUGIN, f"--redislab-world={world}", "-W", "error")
    result.assert_outcomes(passed=8)
    result.stdout.no_fnmatch_line("*To reproduce*")


def test_clock_and_random_belong_to_the_lab_only_during_the_test(project):
    project.makepyfile("""
        import random
        from time import sleep

        def test_inside(redis_lab, lab_client):
            assert random.random() == random.Random(7).random()
            lab_client.set("a", "1", px=500)
            before = redis_lab.now
            sleep(0.6)
            assert redis_lab.now >= before + 0.6
            assert lab_client.get("a") is None
    """)
    state, sleep = random.getstate(), time.sleep
    project.runpytest(*PLUGIN, "--redislab-seed=7").assert_outcomes(passed=1)
    assert (random.getstate(), time.sleep) == (state, sleep)


@pytest.mark.parametrize(
    ("fixture", "option", "is_seeded"),
    [
        ("lab_client", "", True),
        ("redis_url", "", False),
        ("redis_url", "--redislab-seed=0", True),
        ("redis_url", "--redislab-seeds=1", True),
        pytest.param("lab_client", "--redislab-world=live", False, marks=pytest.mark.integration),
    ],
)
def test_real_sockets_seed_random_only_on_request(run, deployments, fixture, option, is_seeded):
    source = f"""
        import random, pytest

        drawn = set()

        @pytest.mark.parametrize("repeat", range(2))
        def test_unique(redis_lab, {fixture}, repeat):
            drawn.add(random.random())
            assert len(drawn) == repeat + 1

        @pytest.mark.parametrize("lab_seed", [5])
        def test_own_seed(redis_lab, {fixture}):
            assert random.random() == random.Random(5).random()

        def test_fails(redis_lab, {fixture}):
            assert False
    """
    result = run(source, f"--redislab-topology=single {option}")
    result.assert_outcomes(passed=3 - is_seeded, failed=1 + is_seeded)
    [command] = [line for line in result.outlines if "pytest" in line and "::test_fails" in line]
    assert ("--redislab-seed=0" in command) == is_seeded


def test_no_closed_lab_outlives_its_test(run, deployments):
    source = """
        import gc, weakref, pytest

        labs = []

        def test_simulated(redis_lab, redis_faults, freeze):
            labs.append(weakref.ref(redis_lab))
            assert not freeze().was_met

        def test_at_the_url(redis_url, redis_lab, redis_faults, freeze):
            labs.append(weakref.ref(redis_lab))
            assert not freeze().was_met

        def test_they_are_gone(redis_url):
            gc.collect()
            assert [each() for each in labs] == [None, None]
    """
    run(source, "--redislab-topology=single").assert_outcomes(passed=3)


def test_markers_configure_the_lab_and_the_closest_wins(project):
    project.makepyfile("""
        import pytest

        pytestmark = pytest.mark.redislab(replicas=0, password="secret")

        @pytest.mark.redislab(replicas=2)
        def test_two_failovers(redis_lab, lab_client, failover, cold_cache):
            for fault in (failover, failover, cold_cache):
                lab_client.set("a", 1)
                fault()
            assert lab_client.config_get("requirepass") == {"requirepass": "secret"}
    """)
    project.runpytest(*PLUGIN, "--strict-markers").assert_outcomes(passed=1)


@pytest.mark.parametrize(
    ("marker", "body", "message"),
    [
        ("replicas=0", "failover()", "no replica is left to promote"),
        ("", "partition('replica')", "no side 'replica'; available: client, replicas, master"),
        ("seed=3", "pass", "choose the seed with --redislab-seed"),
        ("world='redis'", "pass", "--redislab-world=redis, not in the marker"),
        ("program='valkey'", "pass", "start pytest with --redislab-world=redis"),
        ("2", "pass", "takes keyword arguments"),
        ("replica=2", "pass", "replica"),
        ("", "application(lambda cache, db, key: 1)", "must be a coroutine function"),
    ],
)
def test_mistakes_name_their_cause(project, marker, body, message):
    project.makepyfile(f"""
        import pytest

        @pytest.mark.redislab({marker})
        def test_it(failover, partition, application):
            {body}
    """)
    result = project.runpytest(*PLUGIN, "--tb=short")
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    result.stdout.fnmatch_lines([f"E *Error: *{message}*"])
