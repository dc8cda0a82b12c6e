"""Every lab replays the `lab.cli` commands in a scenario (a recorded lab run)."""

import pytest

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, StackLab

pytestmark = pytest.mark.end_to_end


@pytest.mark.parametrize("kind", [ReplicationLab, SentinelLab, ClusterLab, RingLab, StackLab])
def test_cli_commands_are_replayed(kind):
    with kind() as lab:
        node = next(iter(lab.nodes))
        lab.cli("CONFIG SET maxclients 77", node)
        saved = lab.scenario().to_json()
    with kind.from_scenario(saved) as replayed:
        assert "77" in replayed.cli("CONFIG GET maxclients", node)
