"""`check_sentinel` names each fault, and the runbook that fixes it."""

import re

import pytest

from tests.conventions.source_files import ROOT
from tests.procedures.functions import FUNCTIONS
from tests.procedures.lab_shell import address, wait
from tests.procedures.replication import send
from tests.procedures.sentinel import assert_refused, check, operated, section

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(600)]


def assert_problem(shell, text, title):
    ok, output = shell.run("check_sentinel")
    assert not ok
    assert re.search(rf'(?m)^PROBLEM: .*{text}.*See "{title}"\.$', output), output


def test_the_check_finds_faults_of_the_servers():
    with operated("sim", 0) as (lab, shell):
        master, replica, _ = lab.servers
        for priority in (0, 1):
            send(lab, replica, f"CONFIG SET replica-priority {priority}")
            assert_problem(shell, f"has priority {priority}", "Planned switchover")
        assert_refused(shell, section("Upgrade")[0], "fix these problems", on=master)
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
    with operated("sim", 0) as (lab, shell):
        first, second, third = lab.sentinels
        lab.kill(first)
        assert_problem(shell, f"the Sentinel {address(first)} is down", "A crash")
        shell.set(PASSWORD="new")
        for block in section("Change a password")[:-1]:
            assert_refused(shell, block, "doesn't answer")
        assert all("#" not in lab.cli("ACL LIST", node) for node in (*lab.servers, second))
        shell.set(SENTINELS=[second, third])
        assert_problem(shell, "remembers dead nodes", "Replace a host")
        shell.step(section("Replace a host")[1])
        lab.kill(second)
        wait(lab, lambda _: "NOQUORUM" in lab.cli("SENTINEL CKQUORUM mymaster", third))
        assert_problem(shell, "reaches no majority.* Keep the missing hosts off", "Lost quorum")
        assert "A crash" not in shell.run("check_sentinel")[1]


def test_the_check_finds_sentinels_that_are_in_tilt_or_disagree():
    with operated("sim", 0) as (lab, shell):
        sentinel, replica = lab.sentinels[0], lab.servers[1]
        lab.pause(sentinel)
        lab.run_for(3)
        lab.resume(sentinel)
        lab.run_for(1)
        assert_problem(shell, "is in TILT mode", "TILT")
        lab.run_for(30)
        check(lab, shell)
        send(lab, sentinel, "SENTINEL SET mymaster quorum 4")
        assert_problem(shell, "fewer Sentinels than its quorum", "Change a setting")
        monitor = f"SENTINEL MONITOR mymaster {replica.host} {replica.port} 2"
        send(lab, sentinel, "SENTINEL REMOVE mymaster", monitor)
        assert_problem(shell, "the Sentinels disagree", "Two masters")


def test_the_check_finds_what_lost_quorum_leaves_behind():
    with operated("sim", 0) as (lab, shell):
        send(lab, lab.master, "CONFIG SET min-replicas-to-write 0")
        assert_problem(shell, "min-replicas-to-write 0", "Lost quorum")


def test_every_problem_names_a_section_that_exists():
    titles = set(re.findall(r'(?:problem_line ".*" |title=)"([A-Z][\w ]+)"', FUNCTIONS))
    pages = [*ROOT.glob("book/runbooks*.md"), ROOT / "book/alerts.md"]
    text = "".join(page.read_text(encoding="utf-8") for page in pages)
    assert len(titles) > 5
    page_titles = {page.read_text(encoding="utf-8").split("\n")[0][2:] for page in pages}
    assert titles <= {*re.findall(r"(?m)^##+ (.*)", text), *map(str.capitalize, page_titles)}
