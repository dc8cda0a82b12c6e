"""The faults of an orchestrator: new addresses, lost volumes, reset files and slow DNS."""

from dataclasses import replace

import pytest

from redislab import ReplicationLab, SentinelLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds.address_plans import LOOPBACK
from redislab.worlds.base import WorldError

pytestmark = pytest.mark.end_to_end


def pods(containers="names", **arguments):
    timeouts = {"down_after_ms": 1000, "failover_timeout_ms": 3000}
    return SentinelLab(containers=containers, **timeouts, **arguments)


def tilts(lab):
    return [event for event in lab.log_events() if event.kind == "+tilt"]


@pytest.mark.parametrize(("containers", "known_replicas"), [("names", 2), ("ips", 3)])
def test_a_name_follows_its_container_and_an_address_does_not(containers, known_replicas):
    with pods(containers) as lab:
        resolve, client = lab.backend.network.resolve, lab.client("redis-2")
        before = resolve("redis-2")
        lab.faults.reschedule("redis-2")
        lab.run_for(11)
        assert resolve("redis-2") != before
        assert client.info("replication")["master_link_status"] == "up"
        assert {each.replicas for each in lab.topology().sentinels} == {known_replicas}


@pytest.mark.parametrize(("keep_volume", "keep_config"), [(True, False), (False, True)])
def test_volume_and_config_file_are_kept_independently(keep_volume, keep_config):
    with pods(replicas=0, sentinels=1, quorum=1) as lab:
        lab.configure({"maxmemory": 10**8})
        lab.cli("SET a 1")
        lab.cli("SAVE")
        lab.faults.reschedule(keep_volume=keep_volume, keep_config=keep_config, config={"hz": "20"})
        client = lab.client("redis-1", decode_responses=True)
        assert client.exists("a") == keep_volume
        expected = {"maxmemory": str(10**8 * keep_config), "hz": "20"}
        assert client.config_get("maxmemory", "hz") == expected


@pytest.mark.parametrize(
    ("containers", "keep_config", "others"),
    [("ips", False, 3), ("ips", True, 2), ("names", False, 2)],
)
def test_only_a_new_id_at_a_new_address_is_another_sentinel(containers, keep_config, others):
    with pods(containers) as lab:
        before = lab.topology().sentinel("sentinel-1").id
        lab.faults.reschedule("sentinel-1", keep_config=keep_config)
        lab.run_for(3)
        now = lab.topology()
        assert (now.sentinel("sentinel-1").id == before) == keep_config
        assert now.sentinel("sentinel-2").others == others


@pytest.mark.parametrize("containers", ["names", "ips"])
def test_heal_recovers_from_moves_and_a_replay_repeats_them(containers):
    with pods(containers) as lab:
        writer = lab.writer(rate=5)
        lab.faults.reschedule(keep_volume=False)
        lab.run_for(5)
        lab.faults.reschedule("sentinel-2")
        lab.faults.reschedule("redis-3", config={"hz": "20"})
        lab.faults.slow_dns(0.5)
        lab.run_for(2)
        lab.faults.heal()
        assert lab.snapshot().settled
        assert writer.acknowledged[-1].node == lab.master.name
        assert {term.node for term in lab.master_history()} <= set(lab.nodes)
        text = lab.scenario().to_json()
        assert '"version": 5' in replace(lab.scenario(), addresses=LOOPBACK).to_json()
        with Scenario.from_json(text).play() as replay:
            assert [replay.log(name) for name in lab.nodes] == [lab.log(name) for name in lab.nodes]


@pytest.mark.parametrize(
    ("containers", "seconds", "is_tilted"),
    [("names", 3, True), ("names", 1, False), ("ips", 3, False)],
)
def test_only_long_stalls_of_sentinels_with_names_cause_tilt(containers, seconds, is_tilted):
    with pods(containers) as lab:
        with lab.faults.slow_dns(seconds):
            lab.run_for(7.5)
        assert len(tilts(lab)) == (6 if is_tilted else 0)
        lab.run_for(5)
        assert len(tilts(lab)) == (6 if is_tilted else 0)


def test_the_end_of_a_stall_does_not_resume_a_frozen_sentinel():
    with pods() as lab:
        with lab.faults.slow_dns():
            lab.pause("sentinel-1")
        lab.run_for(4)
        assert {event.node for event in tilts(lab)} == {"sentinel-2", "sentinel-3"}
        lab.resume("sentinel-1")
        lab.run_for(0.5)
        assert tilts(lab)[0].node == "sentinel-1"


@pytest.mark.parametrize("make", [ReplicationLab, SentinelLab])
@pytest.mark.parametrize("fault", ["reschedule", "slow_dns"])
def test_a_lab_without_containers_refuses_the_faults(make, fault):
    with make() as lab:
        with pytest.raises(ValueError, match="needs containers"):
            getattr(lab.faults, fault)()
        assert lab.faults.history == ()


@pytest.mark.parametrize("real_time", ["live", "redis"], ids=["ours", "theirs"])
def test_containers_exist_only_in_the_simulation(real_time):
    with pytest.raises(ValueError, match="exist only in a simulation"):
        SentinelLab(real_time, containers="names")


def test_bad_arguments_change_nothing():
    with pytest.raises(ValueError, match="unknown containers 'name'"):
        pods("name")
    with pods() as lab:
        for seconds in (0, 61, "long", float("nan")):
            with pytest.raises(ValueError, match="a stall must be"):
                lab.faults.slow_dns(seconds)
        with pytest.raises(WorldError, match="only a stopped container"):
            lab.backend.move("redis-3")
        assert lab.snapshot().settled
        lab.kill("redis-3")
        with pytest.raises(WorldError, match="is in use"):
            lab.backend.move("redis-3", "198.51.100.1")
