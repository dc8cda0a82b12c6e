"""Scenarios replay correctly although port-based server names differ between runs."""

import pytest

from redislab import ReplicationLab, SingleLab


def made_by(program):
    names = {}
    exec(program, names)
    return names["lab"]


WAYS = {
    "sim": lambda kind, scenario: kind.from_scenario(scenario.to_json(), world="sim"),
    "its world": lambda kind, scenario: kind.from_scenario(scenario.to_json()),
    "program": lambda _, scenario: made_by(scenario.code()),
}


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("setup", [{"world": "live"}, {"port": 7000}, {"config": {"port": 7000}}])
def test_a_server_on_another_port_is_told_the_same_again(setup, way):
    with SingleLab(**setup) as lab:
        lab.client().set("by", "client")
        lab.cli("APPEND by +cli")
        scenario = lab.scenario()
    with WAYS[way](SingleLab, scenario) as again:
        assert again.client().get("by") == b"client+cli"


@pytest.mark.parametrize("way", WAYS)
def test_each_fault_hits_the_server_in_the_same_place(way):
    with ReplicationLab(replicas=1, world="live", config={"repl-diskless-sync-delay": 0}) as lab:
        lab.add_replica()
        first, second, third = lab.nodes
        lab.partition([first], [second], between=[third, "client"])
        lab.promote(second)
        lab.kill(third)
        scenario = lab.scenario()
    with WAYS[way](ReplicationLab, scenario) as again:
        first, second, third = again.nodes
        assert again.client(second).info("replication")["role"] == "master"
        assert again.place.state(third) != "running"
        assert set(again.cuts) == {(first, second), (second, first)}


def test_a_scenario_whose_config_is_null_has_a_program():
    scenario = SingleLab.read_scenario('{"version": 2, "lab": "single", "setup": {"config": null}}')
    assert "SingleLab(config=None, seed=0)" in scenario.code()
