"""What the runbooks for Sentinel promise when a step doesn't go as planned."""

import pytest

from tests.procedures import replication
from tests.procedures.harness import EXISTING_KEYS, count_existing_keys
from tests.procedures.lab_shell import address, wait
from tests.procedures.replication import full_syncs, wait_for_writes
from tests.procedures.sentinel import (
    assert_refused,
    finish,
    operated,
    section,
    start_writer,
)
from tests.versions.advice import on_every_server

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(600)]


def lagging_successor(lab, shell, writer):
    choose, hand_over, give_up, _ = section("Planned switchover")
    old, _, new = lab.servers
    shell.set(NEW_MASTER=new)
    assert_refused(shell, f"OLD_MASTER=$(master); {hand_over}", "must prefer")
    shell.step(choose)
    lab.cut(old, new)
    wait_for_writes(lab, writer)
    assert_refused(shell, hand_over, "didn't catch up")
    lab.heal()
    shell.step(give_up)
    assert finish(lab, shell, writer).lost == 0
    assert lab.master == old


def interrupted_switchover(lab, shell, writer):
    choose, _, restore_priority, _ = section("Planned switchover")
    new, syncs = lab.servers[-1], full_syncs(lab, lab.servers)
    shell.set(NEW_MASTER=new)
    shell.step(choose)
    shell.step('swap_roles "$OLD_MASTER" "$NEW_MASTER"')
    wait(lab, lambda state: state.master_name == new.name and state.settled)
    assert f"run: reset_priority {address(new)}" in shell.run("check_sentinel")[1]
    shell.step(restore_priority)
    assert finish(lab, shell, writer).lost == 0
    assert lab.master == new
    assert full_syncs(lab, lab.servers) == syncs


DETOURS = [lagging_successor, interrupted_switchover]


@pytest.mark.parametrize("detour", DETOURS)
def test_writes_resume_after_a_detour(detour):
    with operated("sim", 0) as (lab, shell):
        detour(lab, shell, start_writer(lab))
        assert count_existing_keys(lab.client()) == len(EXISTING_KEYS)


@pytest.mark.redis
@pytest.mark.exhaustive(repeats="test_writes_resume_after_a_detour")
@on_every_server()
@pytest.mark.parametrize("detour", DETOURS)
def test_writes_resume_on_real_servers_too(detour):
    with operated("redis", 0) as (lab, shell):
        detour(lab, shell, start_writer(lab))
        assert count_existing_keys(lab.client()) == len(EXISTING_KEYS)


def test_a_replica_that_is_ahead_is_not_repointed_by_accident():
    with replication.operated("sim", 0, 2, {}) as (lab, shell, writer):
        old, behind, ahead = lab.nodes.values()
        lab.cut(old, behind)
        wait_for_writes(lab, writer)
        lab.kill(old)
        lab.drop(old, behind)
        _, _, promote, repoint, _ = replication.section("A crash")
        shell.set(NEW_MASTER=behind, OTHER_REPLICA=ahead)
        shell.step(promote)
        assert_refused(shell, repoint, "may have writes that")
        assert lab.client(ahead).info()["master_port"] == old.port
        assert "no way back" in shell.step('repoint "$OTHER_REPLICA" "$NEW_MASTER" discard')
