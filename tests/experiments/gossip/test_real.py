"""Compare the cluster bus model with real clusters. `test_simulated.py` has the detection time."""

import pytest

from redislab.experiments.gossip import analysis
from redislab.experiments.gossip.real import SLOTS, BusLab
from redislab.wire.bus import GOSSIP_BYTES

pytestmark = pytest.mark.redis


def test_real_bus_traffic_matches_the_model_and_a_failure_is_detected():
    timeout = 1.0
    with BusLab(8, timeout, metered=True) as lab:
        assert f"0-{SLOTS // 8 - 1}" in lab.cli("CLUSTER NODES", next(iter(lab.nodes)))
        lab.run_for(timeout)
        before = lab.sizes
        measured = lab.traffic(2.0)
        metered = lab.sizes - before
        model = analysis.traffic(8, timeout, seconds=10 * timeout)
        assert measured.messages_per_node == pytest.approx(model.messages_per_node, rel=0.25)
        # Only pings and pongs, of the expected size. The counts are approximate, because the nodes
        # are queried one by one while messages keep passing the meters.
        assert {kind for kind, _ in metered} == {"ping", "pong"}
        messages = metered.total()
        assert messages == pytest.approx(measured.pings + measured.pongs, rel=0.1)
        length = sum(size * count for (_, size), count in metered.items()) / messages
        # The model follows 7.0. Messages also carry a shard ID since 7.2, and a secret since 8.0.
        [((_, size), _)] = metered.most_common(1)
        extensions = {48, 96} if lab.server.version >= (7, 2) else {0}
        assert size - analysis.message_bytes(8) in extensions
        # Others differ by whole gossip entries, as for each node that a stall has made suspect.
        assert {(each - size) % GOSSIP_BYTES for _, each in metered} == {0}
        assert length == pytest.approx(size, rel=0.02)
        assert measured.bytes > 0
        complete_bytes = sum(size * count for (_, size), count in lab.sizes.items())
        assert lab.metered_bytes == pytest.approx(
            complete_bytes, rel=0.02
        )  # some are still partial
        for ping in lab.samples["ping"]:
            assert ping.startswith(b"RCmb")
            assert len(ping) == int.from_bytes(ping[4:8])

        discovered = lab.discovery_times()
        assert len(discovered) == 8
        found = lab.detection()
        assert timeout <= found.first_suspected <= found.failed
    assert lab.closed


def test_bus_lab_times_out_if_the_cluster_does_not_come_up(monkeypatch):
    monkeypatch.setattr("redislab.experiments.gossip.real._READY_SECONDS", -1.0)
    # On a busy machine, the nodes may already be connected at the first check.
    monkeypatch.setattr(BusLab, "_is_linked", lambda *_: False)
    with pytest.raises(TimeoutError, match="did not come up"):
        BusLab(3)
