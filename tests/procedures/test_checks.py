"""The checks name each fault, and the section that explains it."""

import re

import pytest

from tests.procedures.deployments import operated_cluster, operated_sentinels
from tests.procedures.lab_shell import address, wait
from tests.procedures.replication import send

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(600)]


def assert_problem(shell, text, title):
    ok, output = shell.run("check_sentinel")
    assert not ok
    assert re.search(rf'(?m)^PROBLEM: .*{text}.*See "{title}" \S+\.$', output), output


def test_the_check_finds_faults_of_the_servers():
    with operated_sentinels("sim") as (lab, shell):
        master, replica, other = lab.servers
        send(lab, other, "CONFIG SET replica-priority 0")
        shell.step("check_sentinel --switching")
        send(lab, replica, "CONFIG SET replica-priority 0")
        assert_problem(shell, "none can be promoted", "Change a setting")
        send(lab, replica, "CONFIG SET replica-priority 1 min-replicas-to-write 99")
        assert_problem(shell, "has replica-priority 1", "Planned switchover")
        assert_problem(shell, "has min-replicas-to-write 99", "Change a setting")
        send(lab, master, "CONFIG SET maxmemory 1")
        assert_problem(shell, "a write .* failed .*OOM", "Rejected commands")
        send(lab, replica, "CONFIG SET masterauth wrong", "CLIENT KILL TYPE master")
        assert_problem(shell, f"{address(replica)} is down", "A replica never finishes its sync")
        send(lab, replica, "REPLICAOF NO ONE")
        assert_problem(shell, "more than one server is a master", "Two masters")
        lab.kill(replica)
        assert_problem(shell, f"the server {address(replica)} is down", "A crash")
        lab.kill(master)
        assert_problem(shell, "clients have no master", "A crash")


def test_the_check_finds_faults_of_the_sentinels():
    with operated_sentinels("sim") as (lab, shell):
        first, second, third = lab.sentinels
        lab.kill(first)
        assert_problem(shell, f"the Sentinel {address(first)} is down", "A crash")
        shell.set(SENTINELS=[second, third])
        assert_problem(shell, "remembers dead nodes", "Replace a host")
        lab.kill(second)
        wait(lab, lambda _: "NOQUORUM" in lab.cli("SENTINEL CKQUORUM mymaster", third))
        assert_problem(
            shell, "reaches no majority.* before you start a missing host", "Lost quorum"
        )
        assert "A crash" not in shell.run("check_sentinel")[1]


def test_the_check_finds_sentinels_that_are_in_tilt_or_disagree():
    with operated_sentinels("sim") as (lab, shell):
        sentinel, replica = lab.sentinels[0], lab.servers[1]
        lab.pause(sentinel)
        lab.run_for(3)
        lab.resume(sentinel)
        lab.run_for(1)
        assert_problem(shell, "is in TILT mode", "TILT")
        lab.run_for(30)
        shell.step("wait_until check_sentinel --switching")
        send(lab, sentinel, "SENTINEL SET mymaster quorum 4")
        assert_problem(shell, "fewer Sentinels than its quorum", "Change a setting")
        monitor = f"SENTINEL MONITOR mymaster {replica.host} {replica.port} 2"
        send(lab, sentinel, "SENTINEL REMOVE mymaster", monitor)
        assert_problem(shell, "the Sentinels disagree", "Two masters")


def test_the_check_finds_faults_of_a_cluster():
    def advice():
        ok, output = shell.run("check_cluster")
        assert not ok
        return re.findall(r'(?m)^PROBLEM: (\w+).*?See "(.*?)"', output)

    with operated_cluster("sim", masters=2) as (lab, shell):
        shell.set(SEED_NODE=lab.find("redis-2"))
        send(lab, "redis-1", "CONFIG SET min-replicas-to-write 2")
        assert advice() == [("a", "Rejected commands")]
        send(lab, "redis-1", f"CLUSTER SETSLOT 0 MIGRATING {lab.id_of('redis-2')}")
        assert advice() == [("slot", "Close an open slot")]
        send(lab, "redis-1", "CLUSTER SETSLOT 0 STABLE")
        lab.kill("redis-3")
        assert "could become one" not in shell.run("check_cluster")[1]
        assert [title for _, title in advice()] == ["A crash", "Add a node"]
        lab.kill("redis-1")
        found = advice()
        assert {("some", "Lost quorum"), ("1", "Lost quorum"), ("the", "Lost quorum")} <= {*found}
        assert "A crash" not in dict(found).values()
        lab.kill("redis-2")  # which is the node that the check asks
        assert [title for _, title in advice()] == ["A crash"]
