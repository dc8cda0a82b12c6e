"""The switchovers of book/routine-tasks.md lose no acknowledged write, however slowly you type."""

import socket
from contextlib import contextmanager

import pytest

from redislab import FixedWriter
from redislab.labs.cluster.writer import ClusterWriter
from tests.procedures.cluster import TAG
from tests.procedures.deployments import operated_cluster, operated_sentinels
from tests.procedures.harness import EXISTING_KEYS, count_existing_keys, longest_gap
from tests.procedures.lab_shell import TIMEOUT, address, blocks, wait
from tests.procedures.replication import full_syncs, wait_for_writes
from tests.procedures.troubleshooting import PASSWORD, new_host
from tests.servers import HOST
from tests.tiers import sweep
from tests.versions.advice import on_every_server

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(600)]

PREFER, SWAP, FINISH, WITH_CLUSTER = blocks("Planned switchover")


def lines(block):
    return [line.strip().removesuffix("&&") for line in block.splitlines()]


def type_slowly(shell, block, pause):
    """Run a block line by line, until one fails. Return the last output."""
    for line in lines(block):
        ok, output = shell.run(line)
        shell.lab.run_for(pause)
        if not ok:
            break
    return output


@contextmanager
def under_sentinel(world, record_property):
    """Yield a shell, the master and its successor. Afterward, no acknowledged write is missing."""
    with operated_sentinels(world) as (lab, shell):
        old, _, new = lab.servers
        # The second client never times out, and the third doesn't wait for the Sentinels.
        writers = [lab.writer(rate=10), lab.writer(rate=1, socket_timeout=None)]
        writers.append(FixedWriter(lab, new, name="direct", rate=2))
        # The successor lacks acknowledged writes, and Sentinel would prefer the other replica.
        lab.delay(old, new, 0.2)
        wait_for_writes(lab, writers[0])
        shell.set(NEW_MASTER=new)
        yield shell, old, new
        for writer in writers[:2]:
            wait_for_writes(lab, writer)
        for writer in writers:
            writer.stop()
        assert [write for each in writers for write in each.missing()] == []
        assert count_existing_keys(lab.client()) == len(EXISTING_KEYS)
        record_property("outage_s", longest_gap(x.ended for x in writers[0].acknowledged))


@pytest.mark.redis
@on_every_server()
def test_a_switchover_with_sentinel(record_property):
    with under_sentinel("redis", record_property) as (shell, old, new):
        lab = shell.lab
        syncs = full_syncs(lab, lab.servers)
        for block in (PREFER, SWAP, FINISH):
            shell.step(block)
        assert lab.master == new
        assert full_syncs(lab, lab.servers) == syncs
        assert "replicaof" in shell.step(f'cat "$(info_field {address(old)} config_file)"')


@pytest.mark.integration
@on_every_server()
def test_a_switchover_works_with_any_name_and_without_a_configuration_file():
    from_stdin = ("sh", "-c", 'exec redis-server - < "$0"')
    with new_host() as host:
        old = host.server(command=from_stdin)
        new = host.replica(old, command=from_stdin)
        assert (old.field("config_file"), new.field("config_file")) == ("", "")
        sentinel = host.sentinel(old)
        sentinel.call("SENTINEL REMOVE mymaster")
        sentinel.call(f"SENTINEL MONITOR shop {HOST} {old.port} 1")
        sentinel.call(f"SENTINEL SET shop auth-pass {PASSWORD} down-after-milliseconds 600000")
        variables = {"SERVERS": f"{old} {new}", "SENTINELS": sentinel, "NEW_MASTER": new}
        variables["MASTER_NAME"] = "shop"
        host.run("wait_until check_sentinel", **variables)
        assert "and quorum" in host.run(f"triage {sentinel}", **variables)
        host.run(f"{PREFER.strip()} && {SWAP.strip()} && wait_until master_is_up", **variables)
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(TIMEOUT)
            client.connect(str(old.socket))
            client.sendall(f"AUTH {PASSWORD}\r\n".encode())
            assert client.recv(100) == b"+OK\r\n"
            assert "OK: " in host.run(FINISH, OLD_MASTER=old, **variables)
            assert client.recv(100) == b""  # disconnected
        assert new.field("role") == "master"


@pytest.mark.exhaustive
@pytest.mark.redis
@on_every_server()
def test_the_sentinels_follow_a_swap_by_themselves(record_property):
    with under_sentinel("redis", record_property) as (shell, _, new):
        *swap, tell_the_sentinels = lines(SWAP)
        shell.step(PREFER)
        shell.step("&&".join(swap))
        shell.step("wait_until master_is_up")
        assert shell.run(tell_the_sentinels) == (False, f"{address(new)} has role:master\n")
        shell.step(FINISH)
        assert shell.lab.master == new


# The Sentinels act by themselves after about 30 seconds, which is two of these pauses or one.
@pytest.mark.parametrize("pause", sweep([*range(1, 21), 30, 60], always=[5, 14, 30]))
def test_a_slow_switchover_with_sentinel(pause, record_property):
    with under_sentinel("sim", record_property) as (shell, _, new):
        for block in (PREFER, SWAP):
            type_slowly(shell, block, pause)
        assert "OK: " in type_slowly(shell, FINISH, pause)
        assert shell.lab.master == new


def test_the_old_master_carries_on_if_its_successor_cannot_catch_up(record_property):
    with under_sentinel("sim", record_property) as (shell, old, new):
        shell.step(PREFER)
        shell.lab.cut(old, new)
        ok, output = shell.run(SWAP)
        assert not ok
        assert output.endswith("has role:master\n")
        shell.lab.heal()
        shell.step(FINISH)
        assert shell.lab.master == old


def test_a_switchover_leaves_a_chosen_priority_alone():
    with operated_sentinels("sim") as (lab, shell):
        new = lab.servers[2]
        lab.cli("CONFIG SET replica-priority 0", new)
        shell.set(NEW_MASTER=new)
        ok, output = shell.run(PREFER)
        assert not ok
        assert output.endswith("has slave_priority:0\n")


def assert_cluster_loses_nothing(world, follow):
    with operated_cluster(world) as (lab, shell):
        [new] = lab.replicas_of("redis-1")
        writer = ClusterWriter(lab, TAG, rate=10, socket_timeout=TIMEOUT)
        lab.delay("redis-1", new, 0.2)
        wait_for_writes(lab, writer)
        shell.set(NEW_MASTER=new)
        assert "OK: " in follow(shell)
        wait(lab, lambda _: new in lab.masters)
        wait_for_writes(lab, writer)
        writer.stop()
        assert (writer.missing(), writer.failed) == ([], [])
        assert count_existing_keys(lab.client()) == len(EXISTING_KEYS)


@pytest.mark.redis
@on_every_server()
def test_a_switchover_with_cluster():
    assert_cluster_loses_nothing("redis", lambda shell: shell.step(WITH_CLUSTER))


def test_a_slow_switchover_with_cluster():
    assert_cluster_loses_nothing("sim", lambda shell: type_slowly(shell, WITH_CLUSTER, 10))
