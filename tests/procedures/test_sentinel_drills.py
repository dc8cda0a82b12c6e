"""Every write from before a step is afterwards in the deployment, or in a copy that it printed."""

import re
from functools import partial

import pytest

from tests.procedures.harness import EXISTING_KEYS
from tests.procedures.lab_shell import address, blocks, wait
from tests.procedures.replication import send, wait_for_key
from tests.procedures.sentinel import assert_refused, operated, section
from tests.procedures.sentinel_hosts import deployed, server_of
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, VALKEY, on_every_server
from tests.versions.packages import ADVICE_SERVERS
from tests.waiting import TIMEOUT_SCALE

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(900 * TIMEOUT_SCALE)]

MISSED = {f"missed:{number}" for number in range(500)}
NEW = {f"new:{number}" for number in range(500)}
on_new_servers = pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True)


def mset(keys):
    return "MSET " + " ".join(f"{key} 1" for key in keys)


def copied_keys(output, run):
    """Return the keys of every copy, read with the commands that the output suggests."""
    commands = re.findall(r"read_copy \S+", output)
    return {key for command in commands for key in run(f"{command} KEYS '*'").split()}


def host_of(lab, server):
    return server, lab.sentinels[list(lab.servers).index(server)]


def power_off(lab, *servers):
    for server in servers:
        for node in host_of(lab, server):
            lab.kill(node)


def boot(lab, server):
    for node in host_of(lab, server):
        lab.restart(node)


def missed_a_failover(lab, shell):
    """Lose the master's host. The others move on to a higher epoch."""
    survivor = lab.servers[0]
    power_off(lab, survivor)
    shell.step(section("A crash")[0])
    return survivor


def missed_a_switchover(lab, shell):
    """Lose a replica's host. Its promotion will get the same epoch as this switchover."""
    _, new, survivor = lab.servers
    power_off(lab, survivor)
    shell.set(NEW_MASTER=new, S=lab.sentinels[0])
    choose, hand_over, *_ = section("Planned switchover")
    for block in (choose, hand_over, 'reset_priority "$NEW_MASTER"', section("A crash")[0]):
        shell.step(block)
    return survivor


@pytest.mark.redis
@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize(
    ("history", "advice_server"),
    sweep(
        [(x, each) for x in (missed_a_failover, missed_a_switchover) for each in ADVICE_SERVERS],
        always=[(missed_a_failover, REDIS_8)],
    ),
    indirect=["advice_server"],
)
def test_a_stale_survivor_stays_the_master_and_the_others_are_copied(history):
    promote, _, _, accept_writes, start, release = section("Lost quorum")
    config = {"repl-diskless-sync-delay": 0, "appendonly": "yes"}
    with operated("redis", 0, config, down_after_ms=2000, failover_timeout_ms=3000) as (lab, shell):
        survivor = history(lab, shell)
        others = [each for each in lab.servers if each != survivor]
        shell.step(f'cli "$(master)" -e {mset(MISSED)}')
        wait_for_key(lab, others, min(MISSED))
        power_off(lab, *others)
        boot(lab, survivor)
        shell.set(S=host_of(lab, survivor)[1])
        if history is missed_a_switchover:
            wait(lab, lambda _: shell.run(promote)[0])
        shell.step(accept_writes)
        send(lab, survivor, mset(NEW))
        for server in others:
            boot(lab, server)  # which starts its services before any step can run there
            shell.step(start, on=server)
        output = shell.step(release)
        assert lab.master == survivor
        for server in lab.servers:
            assert set(lab.client(server, decode_responses=True).keys()) >= {*EXISTING_KEYS, *NEW}
        assert copied_keys(output, shell.step) >= MISSED


def check_that_an_empty_replica_is_refused(world):
    promote, promote_anyway, *_ = section("Lost quorum")
    with operated(world, 0, {}) as (lab, shell):
        *dead, survivor = lab.servers
        power_off(lab, *dead)
        wait(lab, lambda _: shell.run("require_lost_master")[0])
        shown = shell.step("require_lost_master")
        keys = lab.client(survivor).dbsize()
        assert re.search(rf"{address(survivor)} has {keys} keys, at offset [1-9]\d+", shown)
        lab.kill(survivor)
        lab.restart(survivor, wipe=True)
        for block in (promote, promote_anyway):
            assert_refused(shell, block, "never finished a sync")
        assert lab.client(survivor).info()["role"] == "slave"


def test_a_replica_that_never_synced_is_not_promoted():
    check_that_an_empty_replica_is_refused("sim")


@pytest.mark.redis
@pytest.mark.exhaustive(repeats="test_a_replica_that_never_synced_is_not_promoted")
@on_every_server()
def test_a_real_replica_that_never_synced_is_not_promoted():
    check_that_an_empty_replica_is_refused("redis")


@pytest.mark.exhaustive(repeats="test_a_stale_survivor_stays_the_master_and_the_others_are_copied")
@on_new_servers
def test_hosts_that_boot_by_themselves_keep_their_data_until_it_is_copied(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        *_, accept_writes, start, release = operator.section("Lost quorum")
        survivor, *others = operator.hosts
        operator.power_off(survivor)
        operator.step(others[0], operator.section("A crash")[0])
        operator.step(others[0], f'cli "$(master)" -e {mset(MISSED)}')
        for host in others:
            operator.power_off(host)
        operator.boot(survivor)
        operator.step(survivor, accept_writes)
        operator.step(survivor, f"cli $ME:6379 -e {mset(NEW)}")
        for host in others:
            operator.boot(host)
        for host in others:
            operator.step(host, start)
        output = operator.step(survivor, release)
        assert operator.roles()[0] is survivor
        for host in operator.hosts:
            assert operator.keys(host) == {*EXISTING_KEYS, *NEW}
        assert copied_keys(output, lambda line: operator.step(survivor, line)) >= MISSED


@pytest.mark.exhaustive(repeats="test_a_stale_survivor_stays_the_master_and_the_others_are_copied")
@on_new_servers
def test_a_host_that_is_started_before_the_survivor_is_protected_is_copied(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        *_, start, _ = operator.section("Lost quorum")
        survivor, *others = operator.hosts
        operator.power_off(survivor)
        operator.step(others[0], operator.section("A crash")[0])
        operator.step(others[0], f'cli "$(master)" -e {mset(MISSED)}')
        for host in others:
            operator.step(host, f"wait_until cli $ME:6379 -e OBJECT ENCODING {min(MISSED)}")
        for host in others:
            operator.step(host, "systemctl stop redis-26379 redis-6379")
        operator.boot(survivor)
        for host in others:
            _, output = operator.run(host, start, WAIT_LIMIT="10")
            assert copied_keys(output, partial(operator.step, host)) >= MISSED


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
        operator.step(master, "wait_until require_lost_master")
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
