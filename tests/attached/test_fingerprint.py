"""Which server counts as the successor of the one that `attach` identified."""

import time

import pytest

from redislab.attached.identity import ServerFingerprint

KNOWN = {"run_id": "old", "master_replid": "history", "tcp_port": "6379"}
STRANGER = {
    "run_id": "new",
    "master_replid": "other",
    "tcp_port": "6379",
    "uptime_in_seconds": "9000",
}
RESTARTED = {"uptime_in_seconds": "100"}
PROMOTED = {"master_replid2": "history", "second_repl_offset": "51"}


@pytest.mark.parametrize(
    ("changes", "alone", "with_peers", "in_cluster"),
    [
        ({}, False, False, False),
        ({"run_id": "old"}, True, True, True),
        ({"master_replid": "history"}, True, True, False),
        (RESTARTED, True, False, False),
        (RESTARTED | {"tcp_port": "6380"}, False, False, False),
        (PROMOTED, True, False, False),
        (PROMOTED | {"second_repl_offset": "50"}, False, False, False),
        (PROMOTED | {"master_replid2": "another"}, False, False, False),
    ],
)
def test_successor_needs_evidence_for_its_kind(changes, alone, with_peers, in_cluster):
    accepted = [
        ServerFingerprint(kind, KNOWN, time.time() - 100, 50, needs_peer).accepts(
            STRANGER | changes
        )
        for kind, needs_peer in (("servers", False), ("servers", True), ("cluster", False))
    ]
    assert accepted == [alone, with_peers, in_cluster]
