"""The lab alone knows its faults and its master, whether `lab.*` or `faults.*` was called."""

import inspect
from dataclasses import replace
from pathlib import Path

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab
from redislab.deployment import Faults
from redislab.deployment.topologies import TOPOLOGIES, with_defaults
from redislab.labs.core.faults.table import COMMAND_FAULTS, FAULT_TYPES
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds.address_plans import LOOPBACK

RECORDED = [each for each in COMMAND_FAULTS if not each.needs_url]


def sentinel_lab(**arguments):
    return SentinelLab(**with_defaults("sentinel", arguments))


def test_the_table_has_every_method_of_faults_and_only_methods_that_exist():
    methods = {name for name, _ in inspect.getmembers(Faults, inspect.isfunction) if name[0] != "_"}
    methods.remove("end_matching")  # which calls `end`
    assert methods == {row.method for row in FAULT_TYPES.values() if row.is_composite}
    assert all(hasattr(SingleLab, row.name) for row in FAULT_TYPES.values() if not row.is_composite)


@pytest.mark.end_to_end
@pytest.mark.parametrize("row", RECORDED, ids=lambda row: row.method)
def test_every_fault_is_in_a_fork_and_in_the_scenarios_code(row):
    arguments = with_defaults(row.topology, {"replicas": 0} if row.topology == "cluster" else {})
    with TOPOLOGIES[row.topology].lab_class(**arguments) as lab:
        first = next(iter(lab.nodes))
        lab.cli("-c SET key value", first)
        getattr(lab.faults, row.method)(**row.example)
        scenario, program = Scenario.from_json(lab.scenario().to_json()), {}
        as_replayed = replace(scenario, addresses=LOOPBACK)
        assert f'"version": {row.scenario_format}' in as_replayed.to_json()
        exec(scenario.code().replace("print(", "("), program)
        with scenario.play() as fork, program["lab"] as rerun:
            for other in (fork, rerun):
                assert other.faults.active == lab.faults.active
                assert [x.kind for x in other.journal.events] == [
                    x.kind for x in lab.journal.events
                ]
            fork.faults.heal()
            assert fork.faults.active == []
            assert fork.client().set("key", "new")


def test_a_fork_can_stop_in_the_middle_of_a_failover():
    with sentinel_lab() as lab:
        began = lab.now
        lab.faults.failover()
        fork = lab.fork(began + 0.5)
        assert fork.now < began + 0.7
        assert (fork.backend.state("redis-1"), fork.master.name) == ("killed", "redis-1")


def test_a_scenario_of_format_3_still_plays_and_keeps_its_number():
    text = (Path(__file__).parents[1] / "scenarios/saved/sentinel-3.json").read_text()
    scenario = Scenario.from_json(text)
    assert scenario.to_json() == text
    with scenario.play() as lab:
        assert [each.name for each in lab.servers] == ["redis-1", "redis-2", "redis-3"]
        assert (lab.master.name != "redis-1", lab.cuts, lab.delays) == (True, (), ())


def test_a_sentinel_that_missed_a_switchover_learns_of_it():
    with sentinel_lab(sentinels=3) as lab:
        lab.faults.crash("sentinel-1")
        lab.faults.switchover()
        lab.faults.heal()
        assert {each.master for each in lab.topology().sentinels} == {"redis-2"}
        assert lab.roles.entry().name == "redis-2"


@pytest.mark.parametrize("replicas", [1, 2])
@pytest.mark.parametrize("outage", ["kill", "pause", "crash", "partition"])
@pytest.mark.parametrize("by_hand", [False, True])
def test_heal_keeps_a_promotion_and_the_writes_after_it(replicas, outage, by_hand):
    with ReplicationLab(replicas=replicas) as lab:
        old, new, *_ = lab.nodes
        {
            "kill": lambda: lab.kill(old),
            "pause": lambda: lab.pause(old),
            "crash": lab.faults.crash,
            "partition": lambda: lab.faults.partition("master"),
        }[outage]()
        lab.cli("REPLICAOF NO ONE", new) if by_hand else lab.promote(new)
        lab.client(new).set("key", "value")
        lab.faults.heal()
        assert lab.faults.masters() == [new] == [lab.master.name]
        assert {lab.client(name).get("key") for name in lab.nodes} == {b"value"}


def test_heal_keeps_a_chain_and_a_detached_replica():
    with ReplicationLab(replicas=3, chain=True) as lab:
        first, second, third, fourth = lab.nodes
        lab.promote(fourth)
        for name in (third, fourth):
            lab.kill(name)
        lab.faults.heal()
        assert list(map(lab.roles.upstream_of, lab.nodes)) == ["", first, second, ""]


@pytest.mark.parametrize("make", [ReplicationLab, sentinel_lab, ClusterLab])
def test_heal_restarts_a_master_with_its_data_but_a_crash_returns_empty(make):
    with make() as lab:
        lab.client().set("key", "value")
        lab.run_for(0.1)
        master = lab.owner("key")
        lab.kill(master)
        lab.faults.heal()
        assert lab.client().get("key") == b"value"
        if make is not ClusterLab:
            lab.faults.crash(master).close()
            assert lab.client(master).dbsize() == 0


def test_heal_leaves_a_removed_shard_stopped():
    with RingLab() as lab:
        lab.remove_shard("redis-2")
        lab.faults.heal()
        assert (lab.backend.state("redis-2"), lab.faults.active) == ("stopped", [])


def test_a_fault_that_the_lab_has_healed_does_not_outlast_the_next_one():
    with SingleLab() as lab:
        lab.faults.partition()
        lab.heal()
        with lab.faults.partition():
            assert lab.cuts
        assert (lab.cuts, lab.faults.active) == ((), [])


def test_a_fault_ends_without_the_users_own_cut_delay_or_pause():
    with SingleLab() as lab:
        node = lab.node.name
        lab.cut("client", node, "a->b")
        lab.delay(node, "client", 0.2)
        lab.pause()
        with lab.faults.partition(), lab.faults.latency(0.2), lab.faults.freeze():
            assert lab.delays[0][2] == pytest.approx(0.3)
        assert (lab.cuts, lab.delays) == ((("client", node),), ((node, "client", 0.2),))
        assert lab.backend.state(node) == "paused"
        lab.resume()
        with pytest.raises(redis.TimeoutError):
            lab.client(socket_timeout=1, socket_connect_timeout=1).ping()


def test_full_memory_keeps_what_the_user_has_set_meanwhile():
    with SingleLab(config={"maxmemory-policy": "allkeys-lru"}) as lab:
        with lab.faults.full_memory():
            lab.configure({"maxmemory-policy": "noeviction"})
        for _ in range(2):
            assert lab.client().config_get("maxmemory", "maxmemory-policy") == {
                "maxmemory": "0",
                "maxmemory-policy": "noeviction",
            }
            lab.restart()


def test_a_full_disk_outlasts_a_restart_and_needs_persistence():
    with SingleLab() as lab:
        with lab.faults.full_disk():
            lab.restart()
            with pytest.raises(redis.ResponseError, match="MISCONF"):
                lab.client().set("key", 1)
        assert lab.client().set("key", 1)
        lab.configure({"save": ""})
        with pytest.raises(RuntimeError, match="persistence turned off"):
            lab.faults.full_disk()
        assert lab.faults.active == []


def test_a_full_disk_crashes_a_replica_under_writes_until_it_is_healed():
    with sentinel_lab() as lab:
        lab.writer(rate=200)
        lab.faults.full_disk("redis-2")
        lab.run_for(1)
        assert lab.backend.state("redis-2") == "stopped"
        lab.faults.heal()
        assert lab.roles.upstream_of("redis-2") == "redis-1"


@pytest.mark.parametrize("appendonly", ["no", "yes"])
def test_a_slow_restart_answers_loading_and_keeps_exactly_the_data(appendonly):
    with SingleLab(config={"appendonly": appendonly}) as lab:
        lab.client().set("key", "value")
        with lab.faults.slow_restart():
            lab.run_for(30)
            assert lab.cli("GET key").startswith("(error) LOADING")
        assert lab.now < 32
        assert lab.client().keys() == [b"key"]
        assert sum(map(len, lab.files().values())) < 1000


def test_a_slow_restart_with_many_keys_ends_by_itself_after_a_minute():
    with SingleLab() as lab:
        lab.client().mset({f"key{number}": 1 for number in range(1000)})
        lab.faults.slow_restart()
        lab.run_for(55)
        assert lab.cli("DBSIZE").startswith("(error) LOADING")
        lab.run_for(5)
        assert lab.cli("DBSIZE") == "(integer) 1000"


@pytest.mark.end_to_end
def test_resharding_redirects_and_finishes_after_a_failover_of_its_target():
    with ClusterLab(node_timeout_ms=1000) as lab:
        lab.client().mset({"{a}1": 1, "{a}2": 2})
        source = lab.owner("a")
        with lab.faults.reshard():
            fork = lab.fork()
            assert fork.topology().migrations() == lab.topology().migrations()
            assert lab.cli("GET {a}1", source).startswith("(error) ASK")
            assert lab.cli("MGET {a}1 {a}2", source).startswith("(error) TRYAGAIN")
            [(_, _, target)] = lab.topology().migrations()
            lab.run_for(0.1)
            lab.faults.failover(target)
        lab.faults.heal()
        assert lab.topology().migrations() == ()
        assert lab.owner("a") != source
        assert lab.client().mget("{a}1", "{a}2") == [b"1", b"2"]
