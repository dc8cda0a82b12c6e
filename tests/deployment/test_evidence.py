"""One rule holds for every fault: a client has met it, or the test has judged it."""

from collections import Counter
from contextlib import suppress

import pytest
import redis

from redislab import ClusterLab, SentinelLab
from redislab.deployment.evidence import Evidence
from redislab.labs.core.faults.counts import Scope, has_met_effects
from redislab.labs.core.faults.table import COMMAND_FAULTS, FAULT_TYPES
from redislab.worlds.meter import Item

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


@pytest.mark.parametrize(
    ("method", "during", "later", "was_in_use", "is_met"),
    [
        ("crash", "old:broken", "old:connection", True, True),
        ("crash", "old:broken", "other:connection", True, False),
        ("crash", "", "old:connection old:closed", False, False),
        ("crash", "old:broken", "old:interrupted", False, True),
        ("failover", "old:broken new:connection", "", False, False),
        ("failover", "new:connection", "", True, True),
        ("crash", "sentinel:command:SENTINEL", "", False, True),
        ("failover", "sentinel:command:SENTINEL new:connection", "", False, False),
        ("switchover", "old:closed new:connection", "", True, True),
        ("switchover", "old:closed", "", True, False),
        ("switchover", "other:command:CLUSTER", "", True, True),
        ("freeze", "", "old:broken new:connection", True, False),
        ("reshard", "", "old:error:MOVED", True, True),
        ("reshard", "old:command:GET", "", True, False),
    ],
)
def test_evidence_does_not_depend_on_who_is_first(method, during, later, was_in_use, is_met):
    def seen(text):
        return Counter(Item("client", *each.split(":")) for each in text.split())

    row, scope = FAULT_TYPES[f"faults.{method}"], Scope(["old"], replicas=["new"])
    since = seen(f"{during} {later}")
    assert has_met_effects(row, scope, seen(during), since, was_in_use=was_in_use) == is_met
