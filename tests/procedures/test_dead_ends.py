"""A function that can't go on names the real cause, and does so before anything has stopped."""

import re

import pytest

from tests.procedures.functions import FUNCTIONS
from tests.procedures.test_functions import bash
from tests.procedures.test_safety_copy import restoring
from tests.versions.advice import on_every_server

pytestmark = pytest.mark.needs("bash")


def refusal(call):
    """Return what a call prints while no node answers. It must fail."""
    done = bash(f"{FUNCTIONS}cli() {{ false; }}; SEED_NODE=dead:7001 CONF=/dev/null; {call}")
    assert done.returncode
    return done.stdout + done.stderr


@pytest.mark.parametrize(
    "call",
    [
        "check_cluster",
        "slots_are_stable",
        "no_stray_keys",
        "no_migration_runs",
        "nodes_agree",
        "shards_have_nodes",
        "try_writes",
        "back_up_cluster backup",
        "nodes | grep .",
    ],
)
def test_a_dead_seed_node_is_the_only_problem_reported(call):
    assert re.fullmatch(r"PROBLEM: dead:7001 .* set SEED_NODE to another node.*\n", refusal(call))


@pytest.mark.parametrize("call", ["require_backup", "can_restore a:1", "compare_with_backup a:1"])
def test_a_missing_backup_is_not_called_damaged(call):
    assert refusal(f"{call} ''").startswith("Stopped: set BACKUP_FILE ")
    assert refusal(f"{call} missing").startswith('Stopped: there is no backup "missing" ')


def test_a_missing_backup_folder_is_named():
    assert refusal("check_backup typo").startswith('Stopped: "typo" is missing on this host')


@pytest.mark.redis
@on_every_server()
def test_room_is_checked_first_and_a_second_undo_keeps_the_first():
    with restoring() as (lab, shell, master, (replace, start, undo)):
        lab.kill(lab.replicas[0])  # A full sync after one restore would race with the next.

        def check(has_room):
            script = f'(has_room() {{ {has_room}; }}; can_restore "$ME:6379" "$BACKUP_FILE")'
            return shell.run(script, on=master)

        assert check("true") == (True, "")
        for has_room, is_ok, text in [
            ('[ "$1" = "$DIR" ]', False, "Stopped: no safety copy"),
            ('[ "$1" != "$DIR" ]', False, "Stopped: there is no room for the backup"),
            ('[ "$1" != "$DIR" ] || (($2 <= $(size_of "$BACKUP_FILE")))', True, "Warning: "),
        ]:
            ok, output = check(has_room)
            assert (ok, output[: len(text)]) == (is_ok, text)

        shell.step(replace, on=master)
        shell.step(replace, on=master, may_skip=["SHUTDOWN"])
        for is_repeated in (False, True):
            output = shell.step(undo, on=master)
            assert ("already an undo" in output) == is_repeated
            shell.step(replace, on=master, may_skip=["SHUTDOWN"])
            shell.step(start, on=master)
            assert lab.client(master).exists("newer")

        shell.set(BACKUP_FILE=re.search(r"set BACKUP_FILE=(\S+)", output)[1])
        for block in (replace, start):
            shell.step(block, on=master)
        assert not lab.client(master).exists("newer")
