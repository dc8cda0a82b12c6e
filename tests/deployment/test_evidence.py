"""One rule holds for every fault: a client has met it, or the test has judged it."""

from collections import Counter
from contextlib import suppress

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, SentinelLab
from redislab.deployment import Deployment
from redislab.deployment.evidence import Evidence
from redislab.labs.core.faults.counts import Scope, has_met_effects
from redislab.labs.core.faults.faults import SIDES
from redislab.labs.core.faults.table import COMMAND_FAULTS, FAULT_TYPES
from redislab.worlds.meter import Item
from tests.conventions.source_files import ROOT
from tests.tiers import sweep

GUIDE = (ROOT / "book/test-your-application.md").read_text(encoding="utf-8")
# `lose_reply` needs sockets, so tests/testing/test_report.py has it.
ROWS = [pytest.param(row, id=row.method) for row in COMMAND_FAULTS if not row.needs_url]


@pytest.fixture
def lab(row):
    is_cluster = row.topology == "cluster"
    with ClusterLab(replicas=0) if is_cluster else SentinelLab(sentinels=1, quorum=1) as made:
        with made.client() as client:
            client.set("k", 1)
        yield made


def begin(lab, row):
    return getattr(lab.faults, row.method)(**row.example)


def write(client):
    with suppress(redis.RedisError):
        client.set("k", 2)


@pytest.mark.parametrize("row", ROWS)
def test_a_fault_needs_a_client_or_the_tests_own_judgment(lab, row):
    evidence = Evidence(lab)
    fault = begin(lab, row)
    fault.close()
    unmet, why = evidence.unmet_faults("Why.")
    assert (unmet.startswith(f"No client met {row.method}("), why) == (True, "Why.")
    # Traffic that has nothing to do with the fault is no evidence.
    lab.run_for(15)
    lab.client("redis-2").ping()
    [unmet] = evidence.unmet_faults("Why.")
    assert "no client used the lab" not in unmet
    assert not fault.was_met
    assert evidence.unmet_faults("Why.") == []


@pytest.mark.parametrize("row", ROWS)
def test_an_application_that_keeps_writing_meets_a_fault(lab, row):
    evidence, client = Evidence(lab), lab.client()
    write(client)
    with begin(lab, row):
        write(client)
        write(lab.client())  # only a new client asks the Sentinels
    write(client)
    assert evidence.unmet_faults("") == []


@pytest.mark.parametrize("world", sweep(["sim", "live"], always=["sim"]))
@pytest.mark.parametrize("row", ROWS)
def test_requests_before_and_after_a_block_do_not_meet_it(row, world):
    is_cluster, sides = row.topology == "cluster", SIDES if row.method == "partition" else [None]
    for side in sides:
        with (
            ClusterLab(world, replicas=0)
            if is_cluster
            else SentinelLab(world, sentinels=1, quorum=1)
        ) as lab:
            Evidence(lab)
            client = lab.client()
            write(client)
            with lab.faults.partition(side) if side else begin(lab, row) as fault:
                pass
            write(client)
            write(lab.client())
            is_block = f"`with {row.method}(" in GUIDE
            assert (bool(fault.number), fault.was_met) == (is_block, not is_block)


@pytest.mark.integration
@pytest.mark.parametrize("row", [x for x in COMMAND_FAULTS if x.needs_url], ids=lambda x: x.method)
def test_requests_before_and_after_a_block_at_the_url_do_not_meet_it(row):
    with Deployment("single") as deployment, redis.from_url(deployment.url) as client:
        write(client)
        with pytest.raises(AssertionError), begin(deployment, row) as fault:
            pass
        write(client)
        assert not fault.was_met


WRITES = {
    "DEL missing": False,
    "SET k 2 NX": False,
    "SADD set member": False,
    "EXPIRE missing 5": False,
    "EVAL return(1) 0": False,
    "PUBLISH news hello": False,
    "WAIT 0 0": False,
    "INFO": False,
    "SAVE; DEL missing": False,
    "DEL k": True,
    "HSET hash field 2": True,  # whose reply is 0
    "EVAL redis.call('del','k') 0": True,
    "MULTI; INCR k; EXEC": True,
    "SET k 2; SAVE": True,
}


@pytest.mark.parametrize("world", ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)])
def test_only_a_write_that_changes_data_meets_a_partition_of_the_replicas(world):
    with ReplicationLab(world, replicas=1) as lab:
        Evidence(lab)
        client, found = lab.client(lab.master, single_connection_client=True), {}
        for commands in WRITES:
            client.pipeline().set("k", 1).sadd("set", "member").hset("hash", "field", 1).execute()
            with lab.faults.partition("replicas") as fault:
                for each in commands.split(";"):
                    client.connection.send_command(*each.split())
                    client.connection.read_response()
            found[commands] = fault.was_met
        assert found == WRITES


@pytest.mark.parametrize("world", ["sim", "live"])
@pytest.mark.parametrize(("key", "is_met"), [("price", True), ("typo", False)])
def test_a_write_counts_although_its_master_has_died_since(world, key, is_met):
    with ReplicationLab(world, replicas=1) as lab:
        Evidence(lab)
        client = lab.client(lab.master)
        client.set("price", 10)
        with lab.faults.partition("replicas") as fault:
            client.delete(key)
            lab.faults.failover()
        assert fault.was_met == is_met


@pytest.mark.parametrize(
    ("method", "during", "later", "was_in_use", "is_met"),
    [
        ("restart_node", "old:broken", "old:connection", True, True),
        ("restart_node", "old:broken", "other:connection", True, False),
        ("restart_node", "", "old:connection old:closed", False, False),
        ("restart_node", "old:broken", "old:interrupted", False, True),
        ("failover", "old:broken new:connection", "", False, False),
        ("failover", "new:connection", "", True, True),
        ("crash", "sentinel:command:SENTINEL", "", False, True),
        ("failover", "sentinel:command:SENTINEL new:connection", "", False, False),
        ("switchover", "old:closed new:connection", "", True, True),
        ("switchover", "old:closed", "", True, False),
        ("switchover", "other:command:CLUSTER", "", True, True),
        ("freeze", "", "old:broken new:connection", True, False),
        ("reshard", "old:error:MOVED", "", True, True),
        ("reshard", "old:command:GET", "", True, False),
    ],
)
def test_evidence_does_not_depend_on_who_is_first(method, during, later, was_in_use, is_met):
    def seen(text):
        return Counter(Item("client", *each.split(":")) for each in text.split())

    row, scope = FAULT_TYPES[f"faults.{method}"], Scope(["old"], replicas=["new"])
    since = seen(f"{during} {later}")
    assert has_met_effects(row, scope, seen(during), since, was_in_use=was_in_use) == is_met
