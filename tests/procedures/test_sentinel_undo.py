"""Every write from before a restore is afterward in the deployment, or in a printed copy."""

import re

import pytest

from tests.procedures.harness import EXISTING_KEYS
from tests.procedures.lab_shell import blocks
from tests.procedures.sentinel_hosts import deployed, server_of
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import TIMEOUT_SCALE

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(900 * TIMEOUT_SCALE)]

NEW = {f"new:{number}" for number in range(500)}
on_new_servers = pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True)


def mset(keys):
    return "MSET " + " ".join(f"{key} 1" for key in keys)


def copied_keys(output, run):
    """Return the keys of every copy, read with the commands that the output suggests."""
    commands = re.findall(r"read_copy \S+", output)
    return {key for command in commands for key in run(f"{command} KEYS '*'").split()}


@pytest.mark.exhaustive(
    repeats="tests/procedures/test_real_servers.py"
    "::test_procedure_loses_nothing_unless_the_book_warns_of_it"
)
@on_new_servers
def test_a_restore_can_be_interrupted_repeated_and_undone(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        _, stop, replace, start, _, undo = operator.section("Back up and restore")
        master, *replicas = operator.roles()
        back_up = blocks("replication", "Back up and restore")[0]
        backup = {"BACKUP_FILE": "backup.rdb"}
        operator.step(master, back_up, BACKUP_SOURCE=server_of(replicas[0]), **backup)
        operator.step(master, f"cli $ME:6379 -e {mset(NEW)}")
        for host in replicas:
            operator.step(host, stop)

        # Ctrl-C, once the master has stopped with the backup in place.
        interrupt = 'systemctl() { [ "$1" != start ] || exit 130; command systemctl "$@"; }\n'
        ok, output = operator.run(master, interrupt + replace, **backup)
        assert not ok
        assert copied_keys(output, lambda line: operator.step(master, line)) >= NEW
        is_down = "is_down() { sentinel $S INFO sentinel | grep 'status=[so]down'; }"
        operator.step(master, f"{is_down}; wait_until is_down")
        operator.step(master, replace, may_skip=["SHUTDOWN"], **backup)
        operator.step(master, replace, **backup)
        for host in replicas:
            operator.step(host, start)
        operator.wait_until_healthy()
        assert operator.keys(master) == set(EXISTING_KEYS)

        *named, file = operator.step(master, f"{undo}echo $BACKUP_FILE").splitlines()
        assert any(file in line and re.search(r"from \d{4}-\d\d-\d\d", line) for line in named)
        operator.restore(file)
        for host in operator.hosts:
            assert operator.keys(host) == {*EXISTING_KEYS, *NEW}
