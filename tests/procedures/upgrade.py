"""The upgrade in book/runbooks-replication.md, from Redis 7.0 to the server under test and back."""

import os
import shlex
import tempfile
from pathlib import Path

import pytest

from redislab.worlds.programs import SERVER_ENV_VAR, real_server
from tests.prerequisites import needs, skip_or_fail
from tests.procedures.harness import EXISTING_KEYS, count_existing_keys, procedure
from tests.procedures.replication import GUARDED, finish, operated, section, switch_over
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY
from tests.versions.packages import INSTALL_FOLDER, is_reference, server_path

QUICK_SNAPSHOTS = {"rdb-key-save-delay": 0}
"""The steps take a dozen snapshots, and no write waits for any of them."""


def install(launcher, program):
    """Make the launcher start this program. As with a package, running servers aren't affected."""
    launcher.write_text(f'#!/bin/sh\nexec {shlex.quote(str(program))} "$@"\n', encoding="utf-8")
    launcher.chmod(0o755)


def redis_7():
    """Find Redis 7.0, although the server under test comes before it on the PATH."""
    folders = [each for each in os.get_exec_path() if not Path(each).is_relative_to(INSTALL_FOLDER)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", os.pathsep.join(folders))
        return server_path(REDIS_7)


def version(lab, node):
    return lab.client(node).info("server")["redis_version"]


# The simulation has only one version.
@procedure("upgrade-replicas-first", worlds=("redis",), in_ci=[VALKEY])
def upgrade_replicas_first(world, pause):
    server = real_server()
    older = redis_7() or skip_or_fail(f"{REDIS_7} is not installed", REDIS_7)
    newer = needs(REDIS_8) if is_reference(server) else server.path
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        launcher = Path(folder, "redis-server")
        install(launcher, older)
        patch.setenv(SERVER_ENV_VAR, str(launcher))
        with operated(world, pause, 2, GUARDED | QUICK_SNAPSHOTS) as (lab, shell, writer):
            old, other, new = lab.nodes.values()
            save, upgrade, stop, roll_back, start = (
                block.replace("SERVER=redis-server", f"SERVER={launcher}")
                for block in section("Upgrade")
            )
            for node in (old, other, new):
                shell.step(save, on=node)
            install(launcher, newer)
            for replica in (other, new):
                shell.step(upgrade, on=replica)
            assert version(lab, old) != version(lab, new)
            assert not writer.failed
            first_version = version(lab, old)
            switch_over(lab, shell, writer)
            shell.step(upgrade, on=old)
            assert version(lab, old) == version(lab, other) == version(lab, new)
            outcome = finish(lab, writer)

            assert "Install redis 7.0" in shell.run(roll_back, on=old)[1]
            assert "but ran redis 7.0" in shell.run(start, on=old)[1]
            install(launcher, older)
            assert "Check ExecStart" in shell.run('check_new_version "$ME:6379"', on=old)[1]
            assert "stop the server" in shell.run(roll_back, on=old)[1]
            for block in (stop, roll_back, start):
                for node in (old, other, new):
                    shell.step(block, on=node)
            shell.step("wait_until check_replication")
            for node in lab.nodes:
                assert version(lab, node) == first_version
                assert count_existing_keys(lab.client(node)) == len(EXISTING_KEYS)
            return outcome
