"""Lesson 8.3's start script on real servers, where every restart gives a pod a new address."""

import shutil
import signal
import subprocess

import pytest

from tests.containers.pods import open_network
from tests.containers.stateful_set import (
    SCRIPT,
    StatefulSet,
    is_alive,
    is_ready,
    members,
    restart_sentinel,
    sentinel_id,
)
from tests.versions.advice import REDIS_8, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.redis, pytest.mark.timeout(400)]

repeats_the_restarts = pytest.mark.exhaustive(
    repeats="test_an_empty_master_waits_and_a_full_restart_keeps_the_new_master"
)


@pytest.fixture
def network(advice_server, tmp_path):
    with open_network(tmp_path) as network:
        yield network


@pytest.fixture
def deployment(network):
    deployment = StatefulSet(network)
    deployment.deploy()
    deployment.write("first")
    return deployment


def fail_over_without_the_first_pod(deployment):
    """Leave the first pod down, with a volume that lacks a write and still names it as master."""
    first, *others = deployment.pods
    first.delete()
    others[0].wait_for_log("+switch-master", seconds=90)
    others[1].wait_for_log("+switch-master")
    deployment.write("second", replicas=1)


def test_the_script_passes_shellcheck():
    if not shutil.which("shellcheck"):
        pytest.skip("shellcheck is not installed")
    assert subprocess.run(["shellcheck", SCRIPT], check=False).returncode == 0


@on_every_server(in_ci=[REDIS_8])
def test_an_empty_master_waits_and_a_full_restart_keeps_the_new_master(deployment):
    first = deployment.pods[0]
    old_id = sentinel_id(first)
    first.delete(keep_volume=False)
    deployment.start(first)
    deployment.assert_all_have({"first"})
    assert not first.is_master()
    assert sentinel_id(first) == old_id
    deployment.assert_no_dead_entries()
    until(lambda: all(map(is_alive, deployment.pods)), seconds=60)

    deployment.write("second")
    deployment.delete_all(lose_volumes=[first])
    deployment.start(*deployment.pods)
    deployment.assert_all_have({"first", "second"})
    assert not first.is_master()


@repeats_the_restarts
@on_every_server()
@pytest.mark.parametrize("keep_volume", [True, False], ids=["volumes", "no_volumes"])
def test_a_rolling_restart_keeps_every_acknowledged_write(deployment, keep_volume):
    deployment.start_writer()
    for pod in reversed(deployment.pods):
        pod.delete(signal.SIGTERM, keep_volume=keep_volume)
        deployment.start(pod)
        deployment.wait_until_ready(pod)
    deployment.wait_for_writes()
    deployment.stop_writer()
    deployment.assert_all_have({"first", *deployment.acknowledged()})
    deployment.assert_no_dead_entries()


@repeats_the_restarts
@on_every_server()
def test_a_full_restart_keeps_every_write_with_volumes_and_starts_empty_without(deployment):
    deployment.start_writer()
    for number in (signal.SIGTERM, signal.SIGKILL):
        deployment.delete_all(number)
        deployment.start(*deployment.pods)
        deployment.wait_for_writes()
        deployment.assert_all_have({"first", *deployment.acknowledged()})
    deployment.stop_writer()

    deployment.delete_all(lose_volumes=deployment.pods)
    deployment.start(*deployment.pods)
    deployment.wait_until_ready()
    assert members(deployment.master()) == set()
    deployment.write("again")


@repeats_the_restarts
@on_every_server()
def test_a_stale_master_that_returns_first_waits_for_the_others(deployment):
    first, *others = deployment.pods
    fail_over_without_the_first_pod(deployment)
    deployment.delete_all()
    deployment.start(first)
    until(lambda: first.log().count("another pod may have newer data") >= 5, seconds=60)
    deployment.start(*others)
    deployment.assert_all_have({"first", "second"})
    deployment.assert_no_dead_entries()


@repeats_the_restarts
@on_every_server()
def test_an_operator_chooses_if_the_master_lost_its_volume_in_a_full_restart(deployment):
    first, chosen, _ = deployment.pods
    deployment.delete_all(lose_volumes=[first])
    choice = chosen.volume / "start-anyway"
    choice.touch()  # left from an earlier emergency
    deployment.start(*deployment.pods)
    first.wait_for_log("an operator must choose another")
    until(lambda: not choice.exists())
    assert not any(map(is_ready, deployment.pods))
    choice.touch()
    deployment.assert_all_have({"first"})
    assert deployment.master() is chosen


@repeats_the_restarts
@on_every_server()
def test_a_stranger_behind_a_stale_name_is_not_copied_and_fails_the_liveness_probe(
    deployment, network
):
    first, *others = deployment.pods
    first.delete()
    stranger = network.pod("stranger")
    stranger.environment["REDIS_PASSWORD"] = "another"
    stranger.create(first.address)
    stranger.start("redis-server", "--requirepass", "another")
    network.addresses[first.name] = first.address  # as a DNS cache would
    network.publish()
    for pod in others:
        pod.wait_for_log(f"+sdown slave {first.name}", seconds=90)  # after the failover
        assert "Unable to AUTH to" in pod.log()
        assert is_alive(pod)
    deployment.start(first)
    until(first.is_synced, seconds=60)
    assert not is_ready(first)
    for pod in others:
        assert not is_alive(pod)
        restart_sentinel(pod)
    deployment.assert_all_have({"first"})
    assert stranger.is_master()
