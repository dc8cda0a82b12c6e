"""What lesson 4.4 says about newer servers, checked against those servers."""

import pytest

from redislab import ClusterLab
from tests.procedures.cluster import SLOT, TAG, send, wait
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server

pytestmark = pytest.mark.redis


@on_every_server(always=[REDIS_7, REDIS_8])
def test_gossip_spreads_a_forget_only_on_newer_servers(advice_server):
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=5000) as lab:
        leaving = lab.add_master()
        wait(lab, lambda cluster: cluster.settled)
        node_id = lab.id_of(leaving)

        def nodes_that_list_it():
            return [each.name for each in lab.masters if node_id in lab.cli("CLUSTER NODES", each)]

        send(lab, "redis-1", f"CLUSTER FORGET {node_id}")
        if advice_server == REDIS_7:
            lab.run_for(5)  # every pair of nodes exchanges heartbeats within a timeout
            assert nodes_that_list_it() == ["redis-2", "redis-3"]
        else:
            wait(lab, lambda _: not nodes_that_list_it())
        assert lab.id_of("redis-1") in lab.cli("CLUSTER NODES", leaving)  # so it needs a RESET


@pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True)
def test_one_command_migrates_a_slot_without_opening_it(advice_server):
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=5000) as lab:
        send(lab, "redis-1", f"MSET {TAG}a 1 {TAG}b 2")
        if advice_server == VALKEY:
            send(lab, "redis-1", f"CLUSTER MIGRATESLOTS SLOTSRANGE {SLOT} {SLOT} NODE <redis-2>")
        else:
            send(lab, "redis-2", f"CLUSTER MIGRATION IMPORT {SLOT} {SLOT}")

        def has_moved(cluster):
            assert not cluster.migrations()
            reply = lab.cli(f"MGET {TAG}a {TAG}b", "redis-1")
            assert "MOVED" in reply or reply == '1) "1"\n2) "2"'
            return "MOVED" in reply

        wait(lab, has_moved)
        assert lab.cli(f"MGET {TAG}a {TAG}b", "redis-2") == '1) "1"\n2) "2"'
