"""What may have happened to a cluster before an operator opens a runbook."""

import random
from contextlib import contextmanager

from tests.procedures.cluster import (
    SLOT,
    SLOT_KEYS,
    TAG,
    operated,
    send,
    wait,
    wait_for_replication,
)
from tests.procedures.cluster_shell import TIMEOUT
from tests.procedures.harness import EXISTING_KEYS

QUICK = {"rdb-key-save-delay": 0, "repl-timeout": 3600}
# Values this big leave a migration's buffer at once, so that the target has some of the keys.
DATA = {key: random.Random(key).randbytes(20_000) for key in SLOT_KEYS}
DATA |= {key.encode(): value.encode() for key, value in EXISTING_KEYS.items()}
STRAY_KEY = SLOT_KEYS[0] + b" stray"


@contextmanager
def filled(*, masters=2, replicas=1):
    """Yield a small cluster with `DATA`, and an operator who asks redis-2."""
    with operated("redis", 0, masters=masters, replicas=replicas, config=QUICK) as (lab, operator):
        with lab.client(socket_timeout=TIMEOUT) as client:
            for key, value in DATA.items():
                client.set(key, value)
        for master in lab.masters if replicas else ():
            wait_for_replication(lab, master)
        operator.check()
        yield lab, operator


def assert_intact(operator):
    first = operator.variables["SEED_NODE"]
    with operator.lab.client(first=first, socket_timeout=TIMEOUT) as client:
        assert [key for key, value in DATA.items() if client.get(key) != value] == []
        assert client.get(STRAY_KEY) is None


def replace_master(operator):
    """Crash redis-1, and promote redis-3. Two masters are too few for an election."""
    operator.crash("redis-1")
    send(operator.lab, "redis-3", "CLUSTER FAILOVER TAKEOVER")
    operator.follow("A crash", 1, REPLICA="redis-3")
    wait(operator.lab, lambda _: "master,fail " in operator.lab.cli("CLUSTER NODES", "redis-2"))


def fail_over(operator):
    replace_master(operator)
    operator.follow("A crash", 2, DEAD_NODE="redis-1")
    operator.check()


def migrate(lab, keys):
    target = lab.find("redis-2")
    send(lab, "redis-2", f"CLUSTER SETSLOT {SLOT} IMPORTING <redis-1>")
    lab.client("redis-1").migrate(target.host, target.port, keys, 0, timeout=30_000)


def strand_a_key(operator):
    """Give up a migration from redis-1 to redis-2 after its first key."""
    operator.lab.client("redis-1").set(STRAY_KEY, 1)
    migrate(operator.lab, [STRAY_KEY])
    send(operator.lab, "redis-2", f"CLUSTER SETSLOT {SLOT} STABLE")


def open_a_slot(operator):
    migrate(operator.lab, SLOT_KEYS[:30])
    send(operator.lab, "redis-1", f"CLUSTER SETSLOT {SLOT} MIGRATING <redis-2>")


def atomic_migration_command(lab):
    """Return the node and the command that move the slot from redis-1 to redis-2."""
    if lab.server.name == "Valkey":
        target = lab.id_of("redis-2")
        return "redis-1", f"CLUSTER MIGRATESLOTS SLOTSRANGE {SLOT} {SLOT} NODE {target}"
    return "redis-2", f"CLUSTER MIGRATION IMPORT {SLOT} {SLOT}"


def start_atomic_migration(operator):
    """Start a migration that takes five minutes, because its child process saves slowly."""
    lab = operator.lab
    node, command = atomic_migration_command(lab)
    with lab.client("redis-1") as source:
        source.mset({f"{TAG} {number}": DATA[SLOT_KEYS[0]] for number in range(300)})
        forks = source.info()["total_forks"]
        source.config_set("rdb-key-save-delay", 10**6)
        assert "error" not in lab.cli(command, node)
        wait(lab, lambda _: source.info()["total_forks"] > forks)
        source.config_set("rdb-key-save-delay", 0)


EVENTS = {
    "failover": fail_over,
    "master-never-returned": replace_master,
    "dead-replica": lambda operator: operator.crash("redis-4"),
    "dead-master": lambda operator: operator.crash("redis-1"),
    "stray-key": strand_a_key,
    "open-slot": open_a_slot,
    "atomic-migration": start_atomic_migration,
}
