"""Scenarios (recorded lab runs) that earlier releases saved still load completely and replay.

The name of a file ends in its format. Never edit one. Formats 1 to 6 were first released in
14dfb07, d71e71f, 142d87c4, 6f091b0c, c43cfcca and 76383d59, and format 7 in version 2.0.
"""

import json
from pathlib import Path

import pytest

from redislab.labs.scenarios.scenario import FORMAT_VERSIONS, Scenario

SAVED_SCENARIOS_FOLDER = Path(__file__).parent / "saved"


def play(name):
    """Check that a file is read without loss, and return its lab at the end of the run."""
    text = (SAVED_SCENARIOS_FOLDER / f"{name}.json").read_text()
    scenario = Scenario.from_json(text)
    assert scenario.to_json() == text
    return scenario.play()


@pytest.mark.parametrize("path", sorted(SAVED_SCENARIOS_FOLDER.iterdir()), ids=lambda p: p.stem)
def test_scenario_keeps_the_addresses_of_its_format_also_when_it_is_saved_again(path):
    version = json.loads(path.read_text())["version"]
    with Scenario.from_json(path.read_text()).start() as lab:
        hosts = {node.host for node in lab.nodes.values()}
        saved_again = Scenario.from_json(lab.scenario().to_json())
    assert hosts == {"127.0.0.1" if version < 7 else "192.0.2.1"}
    assert {saved_again.addresses.host} == hosts


def test_format_5_containers_keep_their_addresses():
    text = '{"version": 5, "setup": {"containers": "ips", "replicas": 1}}'
    with Scenario.from_json(text).start() as lab:
        assert [node.host for node in lab.nodes.values()] == [f"10.0.0.{n}" for n in range(1, 6)]


def test_every_format_has_a_saved_scenario():
    saved = {json.loads(path.read_text())["version"] for path in SAVED_SCENARIOS_FOLDER.iterdir()}
    assert saved == set(FORMAT_VERSIONS)


@pytest.mark.parametrize(
    ("name", "done", "kinds"),
    [
        ("sentinel-1", 18, {"cut", "kill", "+switch-master", "heal", "start"}),
        ("ring-1", 13, {"kill", "eject", "return", "reload", "start"}),
    ],
)
def test_first_release_scenario_loads_and_replays(name, done, kinds):
    text = (SAVED_SCENARIOS_FOLDER / f"{name}.json").read_text()
    scenario = Scenario.from_json(text)
    assert len(scenario.actions) == done
    assert scenario.to_json() == text
    with scenario.play() as lab:
        assert lab.now == pytest.approx(scenario.seconds, abs=0.01)
        assert kinds <= {event.kind for event in lab.events}
        clients = lab.writers if name == "sentinel-1" else lab.loads
        assert len(clients) == 1


def test_format_2_cluster_scenario_replays_as_it_did_when_cluster_lines_were_errors():
    scenario = Scenario.from_json((SAVED_SCENARIOS_FOLDER / "cluster-2.json").read_text())
    with scenario.play() as lab:
        assert lab.now == pytest.approx(scenario.seconds)
        assert lab.topology().slot_ranges() == (
            (0, 5460, "redis-1"),
            (5461, 10922, "redis-2"),
            (10923, 16383, "redis-3"),
        )
        assert lab.backend.state("redis-4") == "killed"


def test_format_1_keys_reach_the_arguments_that_have_other_names():
    with play("sentinel-power-1") as lab:
        assert lab.backend.state("redis-2") == "crashed"
        code = lab.scenario().code()
    assert "max_wait_s=30.0" in code
    assert "faults=NetworkSettings(latency_seconds=0.001)" in code
    assert "lab.power_off('redis-2', unsynced_fraction=0.5)" in code


def test_format_2_replays_a_clients_traffic_and_a_promotion():
    with play("replication-2") as lab:
        assert lab.scenario().setup == {"replicas": 1, "ready": False}
        promoted = lab.client("redis-6380")
        assert (promoted.info()["role"], promoted.get("a")) == ("master", b"2")


def test_format_3_replays_a_changed_setting():
    with play("replication-3") as lab:
        assert [lab.client(node).info()["maxmemory"] for node in lab.nodes] == [10 * 2**20] * 2


def test_format_4_replays_a_failover():
    with play("sentinel-4") as lab:
        assert lab.backend.state("redis-1") == "killed"
        assert lab.master.name in {"redis-2", "redis-3"}
        assert lab.delays == ()


def test_format_5_replays_a_restart_and_a_partition_of_the_sentinels():
    with play("sentinel-5") as lab:
        assert [each.node for each in lab.events if each.kind == "kill"] == ["redis-2"]
        assert lab.backend.state("redis-2") == "running"
        assert {b for a, b in lab.cuts if a == "client"} == {f"sentinel-{n}" for n in (1, 2, 3)}


def test_format_6_replays_a_writer_with_a_hash_tag():
    with play("cluster-6") as lab:
        keys = lab.client("redis-3").keys()
        assert set(keys) == {f"{{cart}}write-1:{number}".encode() for number in range(11)}


def test_format_7_replays_a_command_with_a_documentation_address():
    with play("replication-7") as lab:
        info = lab.client("redis-6379").info()
        assert (info["master_host"], info["master_link_status"]) == ("192.0.2.1", "up")
