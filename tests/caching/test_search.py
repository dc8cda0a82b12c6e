"""The search for stale reads: its properties, shrinking, faults and explanations."""

import inspect
import json
from functools import partial

import pytest
from redis.commands.cluster import ClusterMultiKeyCommands
from redis.exceptions import RedisError

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.caching import (
    Application,
    ApplicationError,
    Arrival,
    Database,
    FreshAfter,
    NeverStale,
    StaleAtMost,
    Workload,
    explain,
    find_stale_read,
)
from redislab.caching.interleaving import step_text
from redislab.caching.plans import FAULT_KINDS, KEYS, random_plan, simpler_plans
from redislab.caching.search import _rerun
from redislab.caching.strategies import strategy


async def get(cache, db, key, ttl=None):
    value = await cache.get(key)
    if value is None:
        value = await db.read(key)
        await cache.set(key, value, ex=ttl)
    return value


async def update(cache, db, key, value):
    await db.write(key, value)
    await cache.delete(key)


async def get_uncached(cache, db, key):
    await cache.exists(key)
    return await db.read(key)


@pytest.fixture(scope="module")
def race():
    return find_stale_read(get, update)


@pytest.mark.end_to_end
def test_failure_shrinks_to_the_textbook_race(race):
    assert sorted(each.kind for each in race.plan.arrivals) == ["get", "update"]
    commands = [(call.actor, call.text.split()[0]) for call in race.interleaving.calls]
    assert commands[1:] == [
        ("reader 1", "db.read"),
        ("writer 1", "db.write"),
        ("writer 1", "DEL"),
        ("reader 1", "SET"),
        ("reader 2", "GET"),
        ("reader 2", "returns"),
    ]
    assert not any(_rerun(race._setup, race.seed, plan) for plan in simpler_plans(race.plan))


@pytest.mark.end_to_end
def test_failure_prints_its_seed_replays_and_draws(race):
    with pytest.raises(AssertionError, match=rf"seeds=\[{race.seed}\]"):
        race.raise_if_failed()
    assert repr(find_stale_read(get, update, seeds=[race.seed])) == repr(race)
    assert race.replay().calls == race.interleaving.calls
    view = race.draw()
    assert len(view.recording.frames[-1].state["rows"]) == len(race.interleaving.calls)
    assert view.text() in repr(race)


@pytest.mark.parametrize(("lag", "lane"), [(0, "database"), (0.3, "replica")])
def test_diagram_draws_a_read_to_the_store_that_answered_it(lag, lane):
    state = find_stale_read(get, update, replica_lag=lag).draw().recording.frames[-1].state
    targets = {(text.split()[0], to) for _, to, text, *_ in state["rows"] if text.startswith("db.")}
    assert targets == {("db.read", lane), ("db.write", "database")}
    assert ("replica" in state["lanes"]) == bool(lag)


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("expect", "passes"),
    [
        (NeverStale(), False),
        (StaleAtMost(2), False),  # the TTL starts at the late SET, after the update
        (StaleAtMost(2.3), True),
        (FreshAfter(1), False),
        (FreshAfter(2.01), True),
    ],
    ids=str,
)
def test_ttl_only_bounds_staleness(race, expect, passes):
    result = find_stale_read(
        partial(get, ttl=2), update, expect=expect, seeds=[race.seed], shrink=False
    )
    assert result.passed == passes
    assert str(expect) in repr(result)


@pytest.mark.end_to_end
def test_search_that_passed_has_nothing_to_show():
    result = find_stale_read(get_uncached, update, seeds=2)
    result.raise_if_failed()
    assert repr(result) == 'Passed "no read is stale" for 2 seeds, with stalls of up to 2 s.'
    for method in (result.draw, result.replay):
        with pytest.raises(ValueError, match="the search passed"):
            method()


@pytest.mark.end_to_end
def test_crash_between_write_and_delete_is_found():
    async def get_and_verify(cache, db, key):  # repairs the race, so only a fault can break it
        value = await cache.get(key)
        if value is None:
            value = await db.read(key)
            await cache.set(key, value)
            if await db.read(key) != value:
                await cache.delete(key)
        return value

    result = find_stale_read(get_and_verify, update, faults=["crash"], expect=FreshAfter(1))
    assert "Fault: at" in repr(result)
    assert result.interleaving.stale.missed.failure.problem == "was canceled"


def test_delete_that_a_failover_loses_is_found():
    lab = partial(SentinelLab, replicas=1, down_after_ms=500)
    options = {"lab": lab, "faults": "isolate", "max_outage": 6, "shrink": False}
    result = find_stale_read(*strategy("lease"), expect=FreshAfter(1), seeds=20, **options)
    assert "redis-1 can't reach the other nodes" in repr(result)


@pytest.mark.end_to_end
@pytest.mark.parametrize("kind", FAULT_KINDS)
def test_lab_recovers_from_every_kind_of_fault(kind):
    seed = next(n for n in range(9) if random_plan(n, 0.2, [kind], ["node"], 3).fault)
    lab = partial(ReplicationLab, replicas=1)
    assert find_stale_read(get_uncached, update, lab=lab, faults=[kind], seeds=[seed]).passed


@pytest.mark.end_to_end
@pytest.mark.parametrize("lab", [ReplicationLab, SentinelLab, ClusterLab, RingLab, StackLab])
def test_race_replays_on_every_topology(race, lab):
    texts = [call.text for call in race.replay(lab).calls]
    assert texts == [call.text for call in race.interleaving.calls]


def test_commands_that_a_cluster_splits_by_slot_are_single_steps():
    methods = [
        name
        for name, method in inspect.getmembers(ClusterMultiKeyCommands, inspect.isfunction)
        if "_split_command_across_slots" in method.__code__.co_names
    ]
    assert "delete" in methods

    async def call_each(cache, db, key):
        for name in methods:
            await cache.set("a", 1)
            await cache.set("b", 1)
            await getattr(cache, name)("a", "b", "c")
        return await db.read(key)

    texts = []
    for kind in (SingleLab, ClusterLab):
        with kind() as lab:
            (read,) = Application(lab, call_each, update).play([Arrival(0, "get", KEYS[0])]).reads
        texts.append([step_text(step) for step in read.steps])
    assert "DEL a b c -> 2" in texts[0]
    assert texts[1] == texts[0]


async def get_under_one_key(cache, db, key):
    if (value := await cache.get("price")) is None:
        await cache.set("price", value := await db.read(key))
    return value


async def get_second_row(cache, db, key):
    return await db.read("product:2")


@pytest.mark.parametrize("faults", [False, True])
@pytest.mark.parametrize("function", [get_under_one_key, get_second_row])
def test_value_of_another_row_is_wrong_and_not_stale(function, faults):
    message = rf"seed \d, {function.__name__}\(\) returned a wrong value in line \d+"
    for seed in range(1, 4):
        with pytest.raises(ApplicationError, match=message):
            find_stale_read(function, update, faults=faults, seeds=[seed])


def test_fault_does_not_excuse_a_wrong_value():
    async def get_or_give_up(cache, db, key):
        try:
            return await get_uncached(cache, db, key)
        except RedisError:
            return None

    with pytest.raises(ApplicationError, match=r"(?s)returned a wrong value.*got None"):
        find_stale_read(get_or_give_up, update, faults=["kill"], cache={"retry": None}, seeds=10)


def test_error_in_the_code_is_not_a_pass():
    async def broken(cache, db, key):
        return {}[key]

    for faults in (False, True):
        with pytest.raises(ApplicationError, match=r"seed 1, .*broken\(\) raised KeyError in line"):
            find_stale_read(broken, update, faults=faults)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"seeds": 0}, "seeds must be an integer"),
        ({"seeds": []}, "seeds must have"),
        ({"seeds": "12"}, "whole number"),
        ({"expect": 5}, "expect must be"),
        ({"faults": "fire"}, "no fault 'fire'"),
        ({"lab": "sim"}, "needs a new lab"),
        ({"max_pause": -1}, "max_pause"),
        ({"replica_lag": float("nan")}, "replica_lag"),
    ],
)
def test_bad_arguments_are_named(options, message):
    with pytest.raises((TypeError, ValueError), match=message):
        find_stale_read(get, update, **options)


def test_every_stale_read_of_a_run_is_explained_even_if_values_are_encoded():
    async def get_json(cache, db, key):
        if (cached := await cache.get(key)) is not None:
            return json.loads(cached)
        value = await db.read(key)
        await cache.set(key, json.dumps(value))
        return value

    with SingleLab() as lab:
        workload = Workload(rate=150, keys=3, writes=0.15)
        app = Application(lab, get_json, update, workload=workload, database=Database())
        stale_reads = app.run(3).stale_reads
    assert len(stale_reads) > 10
    for stale in stale_reads:
        texts = [call.text for call in explain(stale, app.requests).calls]
        assert f"db.write {stale.read.key} {stale.missed.value} -> OK" in texts
        assert f'SET {stale.read.key} "{stale.read.value}" -> OK' in texts
        assert texts[-1].endswith("which is stale")
