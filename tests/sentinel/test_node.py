"""A simulated Sentinel node: persistence of its state, and the effect of its settings."""

import errno

import pytest
import redis

from tests.sentinel.deployment import MASTER_NODE_NAME, Deployment

CONFIG_FILE_NAME = "sentinel.conf"


def config_text(deployment, sentinel):
    (content,) = (
        data
        for path, data in deployment.world.disk(sentinel.name).files().items()
        if path.endswith(CONFIG_FILE_NAME)
    )
    return content.decode()


@pytest.mark.end_to_end
def test_state_survives_a_power_failure_at_any_moment():
    """The file on disk is always the last one written, even if all unsynced data is lost."""
    for moment in range(8):
        with Deployment(
            seed=moment, down_after_milliseconds=1000, failover_timeout=10000
        ) as deployment:
            deployment.world.run_for(12)
            watcher = deployment.sentinels[moment % 3]
            before = deployment.describe(watcher)
            my_id = deployment.call(watcher, "SENTINEL", "MYID")
            deployment.world.kill(MASTER_NODE_NAME)
            deployment.world.run_for(1.0 + moment * 0.15)
            epoch = saved_epoch(config_text(deployment, watcher))
            deployment.world.power_off(watcher.name, unsynced_fraction=0.0)
            assert saved_epoch(config_text(deployment, watcher)) == epoch
            deployment.world.restart(watcher.name)
            deployment._clients.pop(watcher.name)
            deployment.wait(
                lambda deployment=deployment, watcher=watcher: (
                    deployment.master_address(watcher)[1] != 6379
                )
            )
            assert deployment.call(watcher, "SENTINEL", "MYID") == my_id
            after = deployment.describe(watcher)
            assert int(after["config-epoch"]) > int(before["config-epoch"])
            assert after["num-other-sentinels"] == before["num-other-sentinels"]
            assert after["num-slaves"] == before["num-slaves"]


def saved_epoch(text):
    return int(text.partition("sentinel current-epoch ")[2].split()[0])


def test_vote_is_durable_before_it_is_sent():
    with Deployment(replicas=0, sentinels=1) as deployment:
        (sentinel,) = deployment.sentinels
        host, port = deployment.master_address(sentinel)
        call = ("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", host, port)
        assert deployment.call(sentinel, *call, 7, "b" * 40) == [0, b"b" * 40, 7]
        deployment.world.power_off(sentinel.name, unsynced_fraction=0.0)
        deployment.world.restart(sentinel.name)
        deployment._clients.pop(sentinel.name)
        # The candidate is not persisted; what matters is that no other one gets the vote.
        assert deployment.call(sentinel, *call, 7, "c" * 40) == [0, b"*", 7]
        assert "+vote-for-leader " + "c" * 40 not in deployment.log(sentinel)


def test_disk_error_is_reported_and_the_old_file_is_kept():
    with Deployment(replicas=0, sentinels=1) as deployment:
        (sentinel,) = deployment.sentinels
        before = config_text(deployment, sentinel)
        for operation in ("open", "write", "sync", "rename"):
            deployment.world.disk(sentinel.name).inject(
                operation, "sentinel.conf*", error=errno.ENOSPC
            )
            with pytest.raises(redis.ResponseError, match="Failed to save config file"):
                deployment.call(sentinel, "SENTINEL", "SET", "mymaster", "quorum", "5")
            assert config_text(deployment, sentinel) == before
            assert "No space left on device" in deployment.log(sentinel)
        deployment.call(sentinel, "SENTINEL", "FLUSHCONFIG")
        assert " 6379 5\n" in config_text(deployment, sentinel)


def test_command_rename_can_be_undone():
    with Deployment(replicas=0, sentinels=1, down_after_milliseconds=1500) as deployment:
        (sentinel,) = deployment.sentinels
        rename = ("SENTINEL", "SET", "mymaster", "rename-command", "PING")
        deployment.call(sentinel, *rename, "PONG")
        deployment.world.run_for(3)
        assert deployment.describe(sentinel)["flags"] == "s_down,master"
        deployment.call(sentinel, *rename, "PING")
        deployment.world.run_for(3)
        assert deployment.describe(sentinel)["flags"] == "master"


def test_down_after_applies_to_replicas_and_sentinels():
    with Deployment() as deployment:
        deployment.world.run_for(12)
        (watcher, *_) = deployment.sentinels
        deployment.call(watcher, "SENTINEL", "SET", "mymaster", "down-after-milliseconds", "777")
        shown = [deployment.describe(watcher), *deployment.describe(watcher, "REPLICAS")]
        shown += deployment.describe(watcher, "SENTINELS")
        assert len(shown) == 5
        assert {each["down-after-milliseconds"] for each in shown} == {"777"}


def test_requirepass_and_acl_users_are_enforced():
    config = {"requirepass": "secret", "user": "joe on >pw resetchannels -@all +sentinel|masters"}
    with Deployment(replicas=0, sentinels=0) as deployment:
        deployment.add_sentinel("sentinel-0", config=config)
        (sentinel,) = deployment.sentinels
        with pytest.raises(redis.AuthenticationError):
            deployment.call(sentinel, "SENTINEL", "MASTERS")
        deployment.call(sentinel, "AUTH", "secret")
        assert len(deployment.call(sentinel, "SENTINEL", "MASTERS")) == 1
        deployment.call(sentinel, "AUTH", "joe", "pw")
        assert len(deployment.call(sentinel, "SENTINEL", "MASTERS")) == 1
        for call in (("SENTINEL", "RESET", "*"), ("INFO",), ("SHUTDOWN",)):
            with pytest.raises(redis.exceptions.NoPermissionError):
                deployment.call(sentinel, *call)
        assert f"user joe on {'#'}" in config_text(deployment, sentinel)


def test_removed_master_is_disconnected_and_can_be_added_again():
    with Deployment(replicas=1, sentinels=1) as deployment:
        (sentinel,) = deployment.sentinels
        host, port = deployment.master_address(sentinel)
        assert b"sentinel-" in deployment.call(deployment.master, "CLIENT", "LIST")
        deployment.call(sentinel, "SENTINEL", "REMOVE", "mymaster")
        deployment.world.run_for(1)
        assert b"sentinel-" not in deployment.call(deployment.master, "CLIENT", "LIST")
        assert "monitor" not in config_text(deployment, sentinel)
        deployment.call(sentinel, "SENTINEL", "MONITOR", "mymaster", host, port, 1)
        deployment.wait(lambda: deployment.describe(sentinel)["num-slaves"] == "1")


def test_reset_clears_instances_and_rediscovers_them():
    with Deployment() as deployment:
        deployment.world.run_for(12)
        (watcher, *_) = deployment.sentinels
        assert deployment.call(watcher, "SENTINEL", "RESET", "my*") == 1
        shown = deployment.describe(watcher)
        assert (shown["num-slaves"], shown["num-other-sentinels"]) == ("0", "0")
        deployment.wait(lambda: deployment.describe(watcher)["num-other-sentinels"] == "2")
        deployment.wait(lambda: deployment.describe(watcher)["num-slaves"] == "2")
        assert "+reset-master master mymaster" in deployment.log(watcher)
