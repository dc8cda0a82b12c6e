"""The upgrade in the appendix on later versions, from Redis 7.0 to a newer server."""

import shlex
import tempfile
from pathlib import Path

import pytest

from redislab import FixedWriter, ReplicationLab
from redislab.worlds.programs import SERVER_ENV_VAR
from tests.procedures.harness import procedure
from tests.procedures.replication import restart_cleanly
from tests.procedures.sentinel import RATE, count_on_every_server, send, wait, wait_for_writes
from tests.versions.packages import server_path

NEWER_SERVERS = ("redis-8.8", "valkey-9.1")


def install(launcher, program):
    """Make the launcher start this program. As with a package, running servers aren't affected."""
    launcher.write_text(f'#!/bin/sh\nexec {shlex.quote(str(program))} "$@"\n', encoding="utf-8")
    launcher.chmod(0o755)


def version(lab, node):
    return lab.client(node).info("server")["redis_version"]


@procedure("upgrade-replicas-first", worlds=("redis",))  # the simulation has only one version
def upgrade_replicas_first(world, pause):
    newer = next(filter(None, map(server_path, NEWER_SERVERS)), None)
    if newer is None:
        pytest.skip("no newer server is installed (`make servers` installs them, on Linux)")
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        launcher = Path(folder, "redis-server")
        install(launcher, server_path("redis-7.0"))
        patch.setenv(SERVER_ENV_VAR, str(launcher))
        with ReplicationLab(world, replicas=2, config={"appendonly": "yes"}) as lab:
            old, other, new = lab.nodes.values()
            old_version = version(lab, old)
            writer = FixedWriter(lab, old, rate=RATE)
            wait_for_writes(lab, writer)
            install(launcher, newer)
            for replica in (other, new):
                restart_cleanly(lab, replica)
                wait(lab, lambda state: state.linked)
                lab.run_for(pause)
            assert version(lab, old) == old_version != version(lab, new)

            send(lab, old, f"FAILOVER TO {new.host} {new.port} TIMEOUT 5000")
            wait(lab, lambda state: state.node(new).role == "master")
            for node in (new, old):
                send(lab, node, "CONFIG REWRITE")
            lab.run_for(pause)
            writer.point_at(new)
            send(lab, other, f"REPLICAOF {new.host} {new.port}", "CONFIG REWRITE")
            wait_for_writes(lab, writer)
            lab.run_for(pause)

            restart_cleanly(lab, old)
            writes = count_on_every_server(lab, new, writer)
            assert version(lab, old) == version(lab, other) == version(lab, new)
            return writes
