"""The runbooks for Cluster, in a cluster where something has already happened.

After each of `EVENTS`, a procedure keeps every key, or stops before it changes anything.
"""

import re
from contextlib import nullcontext

import pytest

from tests.prerequisites import needs
from tests.procedures.changing import (
    add_replica,
    info,
    package_upgrade,
    packages,
    prepare_upgrade,
    restore,
)
from tests.procedures.cluster import SLOT, TAG, wait
from tests.procedures.cluster_events import (
    EVENTS,
    assert_intact,
    atomic_migration_command,
    filled,
    start_atomic_migration,
    strand_a_key,
)
from tests.procedures.cluster_shell import PAGE, BlockError, blocks
from tests.tiers import sweep
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, use_server

pytestmark = [pytest.mark.redis, pytest.mark.timeout(900)]

SERVERS = (REDIS_8, VALKEY)
BACKUP = "Back up and restore"
REFUSALS = {
    "master-never-returned": ("is down", ["upgrade", "password", "rebalance"]),
    "dead-replica": ("is down", ["password", "upgrade", "rebalance"]),
    "dead-master": ("is down|have no master", ["password", "restore", "upgrade", "rebalance"]),
    "stray-key": (f"stray keys in slot ({SLOT}|unknown)", ["rebalance"]),
    "open-slot": (f"slot {SLOT} is open", ["restore", "upgrade", "rebalance"]),
    "atomic-migration": ("atomic migration is running", ["restore", "upgrade", "rebalance"]),
}
"""The procedures that must stop after an event, and why. All others must succeed."""
CHANGING_BLOCKS = {
    "restore": (BACKUP, [1]),
    "upgrade": ("Rolling upgrade", [1, 2, 3]),
    "password": ("Change a password", [1, 2, 3]),
    "rebalance": ("Rebalance", [1]),
}


def running(lab):
    return [node for node in lab.nodes if lab.backend.state(node) == "running"]


def masters_of(operator):
    addresses = operator.run("slots | grep ' [0-9]' | cut -d' ' -f1").split()
    return [node for node in operator.lab.nodes if operator.address(node) in addresses]


def back_up_and_restore(operator, _upgrade=None):
    lab, masters = operator.lab, masters_of(operator)
    assert operator.follow(BACKUP, 1, BACKUP_FOLDER="backup").endswith("backup complete\n")
    restore(operator, dict(zip(masters, masters[::-1], strict=True)), reversed(lab.nodes))
    operator.run("no_stray_keys")


def upgrade_shards(operator, upgrade):
    lab = operator.lab
    old_build = info(lab, "redis-1")["redis_build_id"]
    prepare_upgrade(operator)
    upgrade()
    for master, [replica] in [(x, lab.replicas_of(x)) for x in masters_of(operator)]:
        operator.follow("Rolling upgrade", 2, 3, 4, MASTER=master, REPLICA=replica)
    assert all(info(lab, node)["redis_build_id"] != old_build for node in lab.nodes)


def change_password(operator, _upgrade):
    operator.run("on_all ACL SETUSER app on '>old' +ping")
    operator.follow("Change a password", 1, 3, ACCOUNT="app", NEW_PASSWORD="new")
    for node in operator.lab.nodes:
        assert operator.lab.cli("AUTH app new", node) == "OK"
        assert "WRONGPASS" in operator.lab.cli("AUTH app old", node)


def rebalance(operator, _upgrade):
    new, other = operator.lab.start_node(), operator.lab.start_node()
    for node in (new, other):
        operator.follow("Add a node", 1, NEW_NODE=node)
    operator.check()
    operator.follow("Rebalance", MASTER=new, WEIGHT=0.002)
    assert len(operator.run("claimed_by $MASTER").split()) >= 16
    assert not operator.run("claimed_by $NEW_NODE")


PROCEDURES = {
    "restore": back_up_and_restore,
    "upgrade": upgrade_shards,
    "password": change_password,
    "rebalance": rebalance,
}
SUCCESSES = [
    (name, event, server)
    for name in PROCEDURES
    for event in EVENTS
    for server in SERVERS
    if name not in REFUSALS.get(event, ("", []))[1]
]


@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize(
    ("name", "event", "advice_server"),
    sweep(SUCCESSES, always=[("password", "failover", REDIS_8)]),
    indirect=["advice_server"],
)
def test_procedure_keeps_every_key(name, event):
    package = package_upgrade("redis") if name == "upgrade" else nullcontext()
    with package as upgrade, filled() as (_, operator):
        EVENTS[event](operator)
        PROCEDURES[name](operator, upgrade)
        assert_intact(operator)


def state_of(operator):
    """Return whatever a procedure could change, on the nodes and among the operator's files."""
    lab, state = operator.lab, [sorted(set(operator.folder.rglob("*")))]
    for node in running(lab):
        [line] = [x for x in lab.cluster_command(node, "NODES").splitlines() if "myself" in x]
        with lab.client(node) as client:
            keys = {key for key in client.scan_iter() if not key.startswith(b"runbook:")}
            state += [client.info()["run_id"], client.acl_list(), client.config_get("*"), keys]
        state.append(line.split()[:4] + line.split()[6:])
    return state


@pytest.mark.exhaustive(
    repeats="tests/procedures/test_cluster_slips.py::test_the_check_names_a_runbook_for_each_problem"
)
@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize("advice_server", SERVERS, indirect=True)
@pytest.mark.parametrize("event", REFUSALS)
def test_procedures_stop_before_they_change_anything(event):
    reason, names = REFUSALS[event]
    with filled() as (lab, operator):
        EVENTS[event](operator)
        operator.variables |= {"BACKUP_FOLDER": "backup", "MASTER": "redis-2", "REPLICA": "redis-4"}
        operator.variables |= {"WEIGHT": 2, "ACCOUNT": "default", "NEW_PASSWORD": "new"}
        before = state_of(operator)
        for title, numbers in map(CHANGING_BLOCKS.get, names):
            for number in numbers:
                assert re.search(f"PROBLEM: .*({reason})", operator.refuses(title, number))
                assert state_of(operator) == before, title
        if event != "stray-key":
            assert re.search(f"PROBLEM: .*({reason})", operator.refuses("Check the deployment"))
        elif lab.server.name == "Redis":
            operator.run('systemctl restart "redis-${SEED_NODE##*:}"')
            operator.check()
            operator.run("no_stray_keys")
            assert_intact(operator)


@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize(
    ("advice_server", "rounds"),
    sweep([(REDIS_8, 1), (REDIS_7, 4), (REDIS_8, 15), (VALKEY, 15)]),
    indirect=["advice_server"],
)
def test_a_stray_key_neither_takes_its_slot_nor_survives_a_restore(rounds):
    """Left to itself, either master may win the slot, so one restore proves little."""
    masters = {"redis-1": "redis-1", "redis-2": "redis-2"}
    with filled(replicas=0) as (lab, operator):
        strand_a_key(operator)
        lab.client("redis-1").set(f"{TAG} expiring", 1, px=3000)
        operator.follow(BACKUP, 1, BACKUP_FOLDER="backup")
        for _ in range(rounds):
            assert f"stray keys in slot {SLOT}: 1\n" in restore(operator, masters, masters)
            assert_intact(operator)
            operator.run("no_stray_keys")
        operator.stop("redis-2")
        operator.start("redis-2")
        operator.check()
        operator.run("no_stray_keys")
        assert_intact(operator)


@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize("advice_server", sweep(SERVERS), indirect=True)
def test_an_atomic_migration_can_be_watched_and_canceled_and_fails_a_backup():
    title = "Atomic migrations"
    with filled(replicas=0) as (lab, operator):
        is_valkey = lab.server.name == "Valkey"
        words = "CLUSTER CANCELSLOTMIGRATIONS" if is_valkey else "CLUSTER MIGRATION CANCEL ALL"
        assert f"`{words}`" in PAGE
        cancel = f"for node in $(nodes master); do cli $node {words}; done"
        cancel += "; wait_until no_migration_runs"
        start_atomic_migration(operator)
        assert f'See "{title}"' in operator.refuses("Check the deployment")
        output = operator.run("migrations")
        assert re.search(rf"(?m)^{operator.address('redis-1')} \w{{40}} \S+ {SLOT}-{SLOT}$", output)
        operator.run(cancel)
        assert lab.owner(SLOT).name == "redis-1"
        assert_intact(operator)

        # Between two snapshots, start and cancel another, which leaves the slot map as it was.
        node, command = atomic_migration_command(lab)
        interfere = f"""
            eval "real_$(declare -f cli)"
            cli() {{
              real_cli "$@" || return
              [ "$2" = --rdb ] && [ ! -e interfered ] || return 0
              touch interfered
              real_cli $SOURCE_MASTER CONFIG SET rdb-key-save-delay 1000000
              real_cli $STARTER {command} && {{ {cancel}; }}
              real_cli $SOURCE_MASTER CONFIG SET rdb-key-save-delay 0
            }}
        """
        with pytest.raises(BlockError, match="began during the backup"):
            operator.run(
                interfere + blocks(BACKUP)[0],
                BACKUP_FOLDER="backup",
                SOURCE_MASTER="redis-1",
                STARTER=node,
            )
        assert "no complete slot map" in operator.refuses(BACKUP, 2)

        assert "error" not in lab.cli(command, node)
        operator.run("wait_until no_migration_runs")
        wait(lab, lambda _: lab.owner(SLOT).name == "redis-2")
        assert_intact(operator)


@pytest.mark.parametrize("newer", sweep([VALKEY, REDIS_8], always=[VALKEY]))
def test_going_back_to_redis_7_restores_the_backup(newer, monkeypatch):
    use_server(REDIS_7, monkeypatch)
    needs(newer)
    with packages(REDIS_7, newer) as (upgrade, downgrade), filled(masters=1) as (lab, operator):
        upgrade_shards(operator, upgrade)
        operator.follow("Change a password", 1, ACCOUNT="app", NEW_PASSWORD="new")  # CONFIG REWRITE
        lab.client("redis-2").set("later", 1)
        operator.edited_units.append(downgrade)
        operator.run("cp -r backup newer && cli $SEED_NODE --rdb newer/$OLD.rdb", OLD="redis-1")
        assert "can't read" in operator.refuses("Rolling upgrade", 6, BACKUP_FOLDER="newer")
        assert "not redis-7.0." in operator.refuses("Rolling upgrade", 7, BACKUP_FOLDER="backup")
        operator.follow("Rolling upgrade", 6)
        restore(operator, {"redis-1": "redis-1"}, lab.nodes)
        kept = operator.folder.glob(f"old-*/{lab.find('redis-2').port}/appendonlydir/*")
        assert any(b"later" in path.read_bytes() for path in kept)
        add_replica(operator, "redis-2", "redis-1")
        operator.follow("Check the deployment")
        assert "OK: all 2 nodes run redis-7.0." in operator.follow("Rolling upgrade", 7)
        assert all(info(lab, node)["redis_version"].startswith("7.0.") for node in lab.nodes)
        assert lab.client("redis-1").get("later") is None
        assert_intact(operator)
