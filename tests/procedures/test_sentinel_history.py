"""After an earlier event, a procedure keeps every key, or stops before it changes anything.

The procedures are those for Sentinel and for replicas. Their ways back are here too.
"""

import time

import pytest

from tests.hosts.application import acknowledged
from tests.hosts.guide import WAIT_S, Sentinel
from tests.procedures.harness import EXISTING_KEYS, longest_gap
from tests.procedures.sentinel_hosts import deployed, server_of
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import TIMEOUT_SCALE, until

pytestmark = [
    pytest.mark.integration,
    pytest.mark.timeout(900 * TIMEOUT_SCALE),
    pytest.mark.exhaustive(
        repeats="tests/procedures/test_real_servers.py"
        "::test_procedure_loses_nothing_unless_the_book_warns_of_it"
    ),
    pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True),
]

PAGES = ("sentinel", "replication")
STRAY_WRITE = b"*3\r\n$3\r\nSET\r\n$5\r\nstray\r\n$1\r\n1\r\n"


def failover(operator):
    """Lose the master's host, with a key that only its AOF has."""
    old, new, other = operator.roles()
    if not operator.has_sentinels:
        _, _, promote, repoint, _ = operator.section("A crash")
        old.run("systemctl disable redis-6379")
    operator.power_off(old)
    *_, newest = sorted(old.home.parent.glob("lib/redis/6379/appendonlydir/*.incr.aof"))
    newest.write_bytes(newest.read_bytes() + STRAY_WRITE)
    if operator.has_sentinels:
        operator.step(new, operator.section("A crash")[0])
    else:
        operator.step(
            new, promote + repoint, NEW_MASTER=server_of(new), OTHER_REPLICA=server_of(other)
        )


def failover_and_return(operator):
    if operator.roles()[0] is operator.hosts[0]:  # once is enough, because it lasts
        failover(operator)
        repair(operator)


def dead_replica(operator):
    operator.roles()[-1].run("kill -9 $(cat /run/redis-6379.pid)")


def dead_sentinel(operator):
    operator.roles()[0].run("kill -9 $(cat /run/redis-26379.pid)")


def stray_key(operator):
    commands = (
        "CONFIG SET replica-read-only no",
        "SET stray 1",
        "CONFIG SET replica-read-only yes",
    )
    operator.step(operator.roles()[-1], " && ".join(f"cli $ME:6379 -e {x}" for x in commands))


def leftover_priority(operator):
    new = operator.roles()[-1]
    operator.step(new, operator.section("Planned switchover")[0], NEW_MASTER=server_of(new))


def repair(operator):
    """Bring back whatever is down, and wait until the check passes."""
    master = operator.roles()[0]
    for host in list(operator.off):
        operator.boot(host)
        if not operator.has_sentinels:
            operator.step(host, operator.section("A crash")[-1], NEW_MASTER=server_of(master))
    units = "redis-6379 redis-26379" if operator.has_sentinels else "redis-6379"
    for host in operator.hosts:
        start = f"systemctl start {units} && wait_until is_loaded $ME:6379"
        operator.step(host, f"{start} && reset_priority $ME:6379")
    operator.wait_until_healthy()


SERVER_DOWN, SENTINEL_DOWN = (
    r"the server \S+ (is down|doesn't answer)",
    r"the Sentinel \S+ (is|does)",
)
REFUSALS = {
    ("sentinel", failover_and_return): {},
    ("sentinel", failover): {"upgrade": SERVER_DOWN, "password": SERVER_DOWN},
    ("sentinel", dead_replica): {"upgrade": SERVER_DOWN, "password": SERVER_DOWN},
    ("sentinel", dead_sentinel): {"upgrade": SENTINEL_DOWN, "password": SENTINEL_DOWN},
    ("sentinel", stray_key): {},
    ("sentinel", leftover_priority): {"upgrade": "has priority 1"},
    ("replication", failover_and_return): {},
    ("replication", failover): {"upgrade": SERVER_DOWN},
    ("replication", dead_replica): {"upgrade": SERVER_DOWN},
    ("replication", stray_key): {},
}
"""The procedures that must stop after each event, with their reasons. All others must succeed."""


@pytest.mark.parametrize(("page", "event"), REFUSALS)
def test_a_procedure_keeps_every_key_or_changes_nothing(
    page, event, advice_server, tmp_path, record_property
):
    refusals = REFUSALS[page, event]
    with deployed(page, advice_server, tmp_path, on_redis_7="upgrade" not in refusals) as operator:
        procedures = {"upgrade": operator.upgrade, "restore": operator.restore_after_an_accident}
        first_blocks = {"upgrade": operator.section("Upgrade")[:1]}
        if operator.has_sentinels:
            procedures |= {"password": operator.change_passwords, "replace": operator.replace_host}
            first_blocks["password"] = operator.section("Change a password")[:-1]
        event(operator)
        for name, reason in refusals.items():
            for block in first_blocks[name]:
                operator.assert_refused(operator.roles()[0], block, reason, PASSWORD="new")
            record_property(name, "refused")
        for number, name in enumerate(each for each in procedures if each not in refusals):
            if number:
                event(operator)
            procedures[name]()
            repair(operator)
            operator.assert_keys_intact()
            assert operator.keys(operator.roles()[0]) == set(EXISTING_KEYS)
            record_property(name, "succeeded")


@pytest.mark.parametrize("page", PAGES)
def test_an_upgrade_and_a_restore_can_be_undone(page, advice_server, tmp_path, record_property):
    with deployed(page, advice_server, tmp_path, on_redis_7=True) as operator:
        if operator.has_sentinels:
            record_property("outage_s", upgrade_under_a_writer(operator))
        else:
            operator.upgrade()
        # Every node rewrites its file in the new version's words.
        operator.step(operator.hosts[0], "servers PING" + " && sentinels PING" * (page == PAGES[0]))

        master = operator.roles()[0]
        operator.step(master, "cli $ME:6379 -e SET late 1")
        before = operator.keys(master)
        backup = "(umask 077; cli $ME:6379 --rdb backup.rdb)"
        operator.step(operator.roles()[1], backup)
        (master.home / "old.rdb").write_bytes(
            (operator.roles()[1].home / "backup.rdb").read_bytes()
        )
        operator.step(master, "cli $ME:6379 -e SET later 1")
        operator.restore("old.rdb")
        assert operator.keys(master) == before
        operator.wait_until_healthy()
        undo = operator.section("Back up and restore")[-1]
        file = operator.step(master, f"{undo}echo $BACKUP_FILE").split()[-1]
        operator.restore(file)
        assert operator.keys(master) == before | {"later"}
        operator.wait_until_healthy()

        operator.go_back()
        operator.assert_keys_intact()
        assert operator.roles()[0] is operator.hosts[0]
        assert "late" not in operator.keys(operator.hosts[0])


def test_the_only_aof_is_repaired(advice_server, tmp_path):
    with deployed("replication", advice_server, tmp_path) as operator:
        master, *replicas = operator.roles()
        repair_aof, start = operator.section("Repair the AOF")
        repair_aof = f"{repair_aof.strip()} <<< y"
        operator.assert_refused(master, repair_aof, "is running")
        operator.step(master, "save_setting $ME:6379 min-replicas-to-write 0")
        master.run("systemctl stop redis-6379")
        *_, newest = sorted(master.home.parent.glob("lib/redis/6379/appendonlydir/*.incr.aof"))
        newest.write_bytes(newest.read_bytes() + b"*1\r\n?damage\r\n")
        operator.assert_refused(master, repair_aof, "the only copy")
        for host in replicas:
            operator.power_off(host)
        operator.step(master, repair_aof + "\n" + start)
        assert operator.keys(master) == set(EXISTING_KEYS)


def upgrade_under_a_writer(operator):
    """Check that the guide's client loses no write, and return how long its writes failed."""
    deployment, folder = Sentinel(operator.hosts, operator.workstation), operator.workstation.home
    deployment.run_application("write >writes 2>/var/log/writer.log & echo $! >pid; touch writes")
    until(lambda: acknowledged(folder), "no write succeeds", WAIT_S)
    operator.upgrade()
    ended = time.monotonic()
    until(lambda: max(acknowledged(folder).values()) > ended, "writes keep failing", WAIT_S)
    operator.workstation.run("kill $(cat pid)")
    assert deployment.run_application("lost").split() == []
    return longest_gap(acknowledged(folder).values())
