"""Lesson 8.3's start script on real servers, where every restart gives a pod a new address."""

import itertools
import os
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
from tests.prerequisites import needs
from tests.versions.advice import REDIS_8, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.redis, pytest.mark.timeout(400)]

repeats_the_restarts = pytest.mark.exhaustive

ROLES = ("old", "replica", "new")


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


def by_role(deployment):
    """Return the old master, the replica and the new master, after the first failover."""
    old, *others = deployment.pods
    return old, *sorted(others, key=lambda pod: pod.is_master())


def last_written(pod):
    return max(file.stat().st_mtime for file in (pod.volume / "appendonlydir").iterdir())


def test_the_script_passes_shellcheck():
    needs("shellcheck")
    assert subprocess.run(["shellcheck", SCRIPT], check=False).returncode == 0


@pytest.mark.parametrize(
    "password", ["hunter2\n", "hunter2 x", "hunter2'", 'hunter2"', "hunter2\\"]
)
def test_a_password_that_would_break_the_configuration_is_refused_and_not_logged(
    password, tmp_path
):
    variables = {"PODS": "localhost", "POD": "localhost", "DATA": str(tmp_path / "missing")}
    result = subprocess.run(
        ["sh", SCRIPT, "server"],
        env={"PATH": os.environ["PATH"], "REDIS_PASSWORD": password, **variables},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 2
    assert "REDIS_PASSWORD must not contain" in result.stderr
    assert "hunter2" not in result.stdout + result.stderr


@on_every_server(always=[REDIS_8])
def test_an_empty_master_waits_and_a_full_restart_keeps_the_new_master(deployment):
    first = deployment.pods[0]
    old_id = sentinel_id(first)
    stale_volume = shutil.copytree(first.volume, first.volume.with_name("stale"))
    first.delete(keep_volume=False)
    deployment.start(first)
    until(first.view)
    assert first.view()["num-slaves"] == "2"  # although no master could list them
    deployment.assert_all_have({"first"})
    assert not first.is_master()
    assert sentinel_id(first) == old_id
    deployment.assert_no_dead_entries()
    until(lambda: all(map(is_alive, deployment.pods)), seconds=60)

    # The order that once deadlocked: the old master as it was, the replica, and the new master.
    deployment.write("second")
    old, replica, new = by_role(deployment)
    deployment.delete_all(lose_volumes=[first])
    stale_volume.rename(first.volume)
    deployment.start_in_turn(old, replica, new)
    deployment.assert_all_have({"first", "second"})
    assert new.is_master()


@repeats_the_restarts
@on_every_server()
@pytest.mark.parametrize("order", list(itertools.permutations(ROLES)), ids="-".join)
def test_pods_return_in_any_order_after_a_failover(deployment, order):
    fail_over_without_the_first_pod(deployment)
    pods = dict(zip(ROLES, by_role(deployment), strict=True))
    deployment.delete_all()
    deployment.start_in_turn(*map(pods.get, order))
    deployment.assert_all_have({"first", "second"})
    assert deployment.master() is pods["new"]
    deployment.assert_no_dead_entries()
    deployment.write("third")


@repeats_the_restarts
@on_every_server()
def test_a_sentinel_that_saved_the_new_epoch_with_the_old_master_is_outvoted(deployment):
    fail_over_without_the_first_pod(deployment)
    old, replica, new = by_role(deployment)
    epoch = new.view()["config-epoch"]
    deployment.delete_all()
    saved = old.volume / "running-sentinel.conf"
    setting = "config-epoch mymaster"
    saved.write_text(saved.read_text().replace(f"{setting} 0", f"{setting} {epoch}"))
    deployment.start_in_turn(old, replica, new)
    until(old.is_synced, seconds=60)
    assert [old.view()["ip"], old.view()["config-epoch"]] == [old.name, epoch]
    assert is_alive(new)
    assert not is_alive(old)
    restart_sentinel(old)
    deployment.assert_all_have({"first", "second"})
    deployment.assert_no_dead_entries()


@repeats_the_restarts
@on_every_server()
def test_a_pod_that_returns_empty_while_the_master_is_down_helps_to_fail_over(deployment):
    first, survivor, emptied = deployment.pods
    emptied.delete(keep_volume=False)
    first.delete()
    deployment.start(emptied)
    until(emptied.is_synced, seconds=90)
    assert survivor.is_master()
    assert members(emptied) == {"first"}


@repeats_the_restarts
@on_every_server()
def test_start_anyway_names_the_newer_data_and_needs_consent_to_risk_it(deployment):
    fail_over_without_the_first_pod(deployment)
    old, replica, new = by_role(deployment)
    deployment.delete_all()
    deployment.start_in_turn(old, replica)  # the new master never returns
    (old.volume / "start-anyway").touch()
    old.wait_for_log("start-anyway counts once the Sentinels agree")
    assert not is_alive(old)
    restart_sentinel(old)
    old.wait_for_log(f"{replica.name} wrote its data")
    (replica.volume / "start-anyway").touch()
    replica.wait_for_log(f"start-anyway is refused. {new.name} may have newer data. To lose")
    assert not old.ask("PING")
    assert not replica.ask("PING")

    (replica.volume / "start-anyway").write_text("overwrite\n")
    replica.wait_for_log(f"for good. {new.name} may have newer data.")
    until(old.is_synced, seconds=90)
    assert members(old) == {"first", "second"}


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
def test_a_full_restart_keeps_the_new_master_if_only_its_sentinel_remembers_it(deployment):
    fail_over_without_the_first_pod(deployment)
    old, replica, new = by_role(deployment)
    deployment.delete_all(lose_volumes=[replica])
    deployment.start_in_turn(old, replica, new)
    deployment.assert_all_have({"first", "second"})
    deployment.assert_no_dead_entries()


@repeats_the_restarts
@on_every_server()
def test_an_operator_chooses_if_the_master_lost_its_volume_in_a_full_restart(deployment):
    first, *others = deployment.pods
    deployment.delete_all(lose_volumes=[first])
    chosen = max(others, key=last_written)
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
