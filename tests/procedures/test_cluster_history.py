"""The runbooks for Cluster, in a cluster where something has already gone wrong."""

import pytest

from tests.procedures.changing import add_replica
from tests.procedures.cluster import SLOT, SLOT_KEYS, operated, send, wait_for_role
from tests.procedures.harness import EXISTING_KEYS, count_existing_keys, store_existing_keys
from tests.versions.advice import REDIS_8, on_every_server

pytestmark = [pytest.mark.redis, pytest.mark.timeout(600)]

QUICK = {"rdb-key-save-delay": 0}


def strand_a_key(lab):
    """Give up a migration from redis-1 to redis-2 after its first key."""
    source, target = lab.client("redis-1"), lab.find("redis-2")
    source.mset(dict.fromkeys(SLOT_KEYS, 1))
    send(lab, "redis-2", f"CLUSTER SETSLOT {SLOT} IMPORTING <redis-1>")
    source.migrate(target.host, target.port, SLOT_KEYS[0], 0, timeout=30_000)
    send(lab, "redis-2", f"CLUSTER SETSLOT {SLOT} STABLE")


@on_every_server(in_ci=[REDIS_8])
def test_a_stray_key_does_not_take_its_slot_in_a_restore():
    title, masters = "Back up and restore", ["redis-1", "redis-2"]
    with operated("redis", 0, masters=2, config=QUICK) as (lab, operator):
        strand_a_key(lab)
        operator.follow(title, 1, FOLDER="backup", MASTERS=" ".join(masters))
        for master in masters:
            operator.follow(title, 2, OLD=master)
        for master in masters:
            operator.follow(title, 3, MASTER=master, SAVED=master)

        with pytest.raises(AssertionError, match=f"claimed twice: {SLOT}\n"):
            operator.follow(title, 5)
        assert operator.run("cli $NODE CLUSTER NODES", NODE="redis-2").count("connected") == 1

        output = "".join(operator.follow(title, 4, MASTER=each, SAVED=each) for each in masters)
        assert output == f"stray keys in slot {SLOT}: 1\nOK\n"
        operator.follow(title, 5)
        operator.check()
        assert lab.client("redis-1").exists(*SLOT_KEYS) == len(SLOT_KEYS) - 1
        operator.stop("redis-2")  # which must not claim the slot again
        operator.start("redis-2")
        operator.run("wait_for_all cluster_state:ok CLUSTER INFO")
        assert lab.client("redis-1").exists(*SLOT_KEYS) == len(SLOT_KEYS) - 1


@on_every_server(in_ci=[REDIS_8])
def test_new_addresses_work_after_a_master_was_replaced():
    masters = ["redis-1", "redis-2", "redis-3"]
    with operated("redis", 0, config=QUICK) as (lab, operator):
        store_existing_keys(lab.client())
        lab.add_replica("redis-1")
        operator.check()
        operator.stop("redis-1")
        wait_for_role(lab, "redis-4", "master")
        operator.run("wait_for_all cluster_state:ok CLUSTER INFO")
        for node in ("redis-2", "redis-3", "redis-4"):
            operator.stop(node)
        output = operator.run("grep myself /var/lib/redis/*/nodes.conf")
        lines = [line.split() for line in output.splitlines()]
        [stale, _] = sorted((x for x in lines if x[8] == lines[0][8]), key=lambda x: int(x[6]))
        assert stale[1].startswith(operator.address("redis-1"))
        operator.run('empty_node "$OLD"', OLD="redis-1")
        for node in lab.nodes:
            operator.data_folder(node).rename(operator.folder / node)
        for old, new in zip(lab.nodes, ["redis-4", *masters], strict=True):
            (operator.folder / old).rename(operator.data_folder(new))
        for master in masters:
            operator.start(master)
        operator.follow("New addresses", 2, 3, MASTERS=" ".join(masters))
        add_replica(operator, "redis-4", "redis-3")
        operator.check()
        assert count_existing_keys(lab.client()) == len(EXISTING_KEYS)
