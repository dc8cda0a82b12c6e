"""A node's configuration file is on its own disk, so CONFIG REWRITE survives a restart."""

import errno
import socket
import threading

import pytest
import redis

from redislab import ReplicationLab, SingleLab
from redislab.worlds.base import NodeSpec

WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]


def node_roles(lab):
    return [node.role for node in lab.snapshot().nodes]


@pytest.mark.redis
def test_real_server_restart_waits_until_a_leftover_child_releases_the_port():
    with SingleLab("redis") as lab, socket.socket() as child:
        lab.kill(lab.node)
        child.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        child.bind(lab.backend.direct(lab.node.name))
        child.listen()
        release_timer = threading.Timer(0.3, child.close)
        release_timer.start()
        lab.restart(lab.node)
        release_timer.join()
        assert lab.client().ping()


@pytest.mark.parametrize("world", WORLDS)
def test_only_a_rewritten_config_survives_a_kill(world):
    with ReplicationLab(world, replicas=1, seed=7) as lab:
        first, second = lab.nodes
        lab.promote(second)
        lab.follow(first, second)
        lab.wait_until(lambda now: now.in_sync, timeout=15)
        assert node_roles(lab) == ["slave", "master"]
        lab.cli("CONFIG SET maxclients 77", first)
        assert lab.cli("CONFIG REWRITE", first) == "OK"
        for name in lab.nodes:
            lab.kill(name)
            lab.restart(name)
        # The second server never ran CONFIG REWRITE, so its file still makes it a replica.
        assert node_roles(lab) == ["slave", "slave"]
        assert lab.cli("CONFIG GET maxclients", first).endswith('"77"')
        assert lab.snapshot().follower(first).master == second
        lab.restart(first, wipe=True)
        assert node_roles(lab) == ["slave", "slave"]


@pytest.mark.parametrize("world", WORLDS)
def test_directive_can_be_repeated(world):
    with SingleLab(world, seed=7) as lab:
        spec = NodeSpec(config={"rename-command": ("CONFIG fixed", 'DEBUG ""'), "save": ""})
        node = lab._start(spec)
        assert lab.cli("FIXED REWRITE", node) == "OK"
        lab.restart(node)
        assert lab.cli("FIXED GET save", node) == '1) "save"\n2) ""'
        assert "unknown command" in lab.cli("CONFIG GET save", node)
        assert "unknown command" in lab.cli("DEBUG SLEEP 0", node)


def test_rewritten_config_survives_a_power_failure():
    with SingleLab("sim", seed=7) as lab:
        lab.client().config_set("maxclients", 77)
        lab.client().config_rewrite()
        lab.power_off(unsynced_fraction=0.0)
        lab.restart()
        assert lab.client().config_get("maxclients") == {"maxclients": "77"}


@pytest.mark.parametrize("operation", ["write", "sync", "rename"])
def test_failed_config_rewrite_leaves_the_file_unchanged(operation):
    with SingleLab("sim", seed=7) as lab:
        before = lab.disk().files()
        lab.client().config_set("maxclients", 77)
        lab.disk().inject(operation, "redis.conf*", error=errno.EIO)
        with pytest.raises(redis.ResponseError, match="Rewriting config file: Input/output error"):
            lab.client().config_rewrite()
        assert lab.disk().files() == lab.disk().medium() == before
        lab.client().config_rewrite()
        assert b"maxclients 77" in lab.disk().medium()["/data/redis.conf"]
