"""The benchmark's cluster mode: finding the masters, hash tags, and following a failover."""

from collections.abc import Iterator
from dataclasses import replace

import pytest
from redis.crc import key_slot

from redislab import ClusterLab
from redislab.benchmark.cluster import fetch_masters, slot_tag
from redislab.benchmark.command import main
from redislab.benchmark.generator import generate
from redislab.benchmark.settings import Node, Settings, settings_for
from redislab.benchmark.worker import _refresher
from redislab.worlds.real.ports import free_port

pytestmark = pytest.mark.redis


@pytest.fixture(scope="module")
def lab() -> Iterator[ClusterLab]:
    with ClusterLab(world="redis", replicas=0) as cluster:
        yield cluster


def settings_of(lab: ClusterLab, **options: object) -> Settings:
    """Return settings that send INCR to every master of the lab."""
    seed_node = lab.masters[0]
    settings = settings_for(
        ["INCR", "counter:{tag}"], host=seed_node.host, port=seed_node.port, **options
    )
    return replace(settings, nodes=fetch_masters(settings, settings.targets[0]))


@pytest.mark.parametrize("slot", [0, 1, 5461, 10923, 16383])
def test_tag_hashes_to_its_slot(slot: int) -> None:
    tag = slot_tag(slot)
    assert len(tag) == len("{tag}")
    assert key_slot(f"key:{tag}:1".encode()) == slot


def test_command_loads_every_master(lab: ClusterLab, capfd: pytest.CaptureFixture[str]) -> None:
    for master in lab.masters:
        lab.client(master).flushall()
    port = str(lab.masters[0].port)
    assert main(["-p", port, "--cluster", "-t", "incr", "-n", "300", "-c", "3", "-q"]) == 0
    output = capfd.readouterr().out
    assert output.startswith("Cluster has 3 master nodes:\n")
    for master in lab.masters:
        assert lab.id_of(master.name) in output
        client = lab.client(master)
        assert [int(client.get(key)) for key in client.scan_iter()] == [100]


def test_standalone_server_is_rejected(port: int, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["-p", str(port), "--cluster"]) == 1
    assert "cluster support disabled" in capsys.readouterr().err


def test_client_of_a_former_master_moves_to_a_current_one(
    lab: ClusterLab, capsys: pytest.CaptureFixture[str]
) -> None:
    settings = settings_of(lab, clients=1, requests=50, window_s=0.02)
    former, current, _ = settings.nodes
    # The first node answers this tag with MOVED, as a replica does after a failover.
    stale = replace(settings, nodes=(replace(former, tag=current.tag),))
    fetch = _refresher(stale)

    def refresh(error: str) -> tuple[Node, ...]:
        return tuple(node for node in fetch(error) if node.name == current.name)

    result = generate(stale, refresh=refresh)
    assert result.requests == 50
    assert result.errors == {"MOVED": 1}
    assert "Cluster slots configuration changed (MOVED " in capsys.readouterr().err


def test_client_of_a_master_that_lost_a_slot_changes_its_tag(lab: ClusterLab) -> None:
    settings = settings_of(lab, clients=1, requests=50)
    first, second, _ = settings.nodes
    stale = replace(settings, nodes=(replace(first, tag=second.tag),))
    # The second request is already on its way when the loop fetches the masters.
    assert generate(stale, refresh=_refresher(stale)).errors == {"MOVED": 2}


def test_refresh_skips_unreachable_nodes(lab: ClusterLab) -> None:
    settings = settings_of(lab)
    down = replace(settings.nodes[0], port=free_port())
    assert _refresher(replace(settings, nodes=(down,)))("MOVED") == ()
    found = _refresher(replace(settings, nodes=(down, settings.nodes[1])))("MOVED")
    assert set(found) == set(settings.nodes)
