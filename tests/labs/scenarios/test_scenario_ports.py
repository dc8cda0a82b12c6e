"""Recorded lab runs replay correctly although port-based server names differ between runs."""

import pytest

from redislab import ReplicationLab, SingleLab


def run_program(program):
    """Execute a scenario's generated code, and return the lab that it creates."""
    names = {}
    exec(program, names)
    return names["lab"]


# Ways to replay a scenario: in `sim`, in its recorded world, and as generated code.
REPLAY_METHODS = {
    "sim": lambda kind, scenario: kind.from_scenario(scenario.to_json(), world="sim"),
    "its world": lambda kind, scenario: kind.from_scenario(scenario.to_json()),
    "program": lambda _, scenario: run_program(scenario.code()),
}


@pytest.mark.parametrize("replay_method", REPLAY_METHODS)
@pytest.mark.parametrize(
    "setup",
    [
        pytest.param({"world": "live"}, marks=pytest.mark.integration),
        {"port": 7000},
        {"config": {"port": 7000}},
    ],
)
def test_commands_are_replayed_to_a_server_on_another_port(setup, replay_method):
    with SingleLab(**setup) as lab:
        lab.client().set("by", "client")
        lab.cli("APPEND by +cli")
        scenario = lab.scenario()
    with REPLAY_METHODS[replay_method](SingleLab, scenario) as replayed:
        assert replayed.client().get("by") == b"client+cli"


@pytest.mark.integration
@pytest.mark.parametrize("replay_method", REPLAY_METHODS)
def test_faults_are_replayed_on_the_server_with_the_same_index(replay_method):
    with ReplicationLab(replicas=1, world="live", config={"repl-diskless-sync-delay": 0}) as lab:
        lab.add_replica()
        first, second, third = lab.nodes
        lab.partition([first], [second], between=[third, "client"])
        lab.promote(second)
        lab.kill(third)
        scenario = lab.scenario()
    with REPLAY_METHODS[replay_method](ReplicationLab, scenario) as replayed:
        first, second, third = replayed.nodes
        assert replayed.client(second).info("replication")["role"] == "master"
        assert replayed.backend.state(third) != "running"
        assert set(replayed.cuts) == {(first, second), (second, first)}


def test_code_is_generated_for_a_null_config():
    scenario = SingleLab._read_scenario(
        '{"version": 2, "lab": "single", "setup": {"config": null}}'
    )
    assert "SingleLab(config=None, seed=0)" in scenario.code()
