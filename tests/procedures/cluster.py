"""Helpers for tests that change a cluster with plain commands."""

import warnings

from redislab import ClusterLab
from redislab.experiments.cluster_commands import send_commands
from tests.waiting import TIMEOUT_SCALE

TIMEOUT = 180 * TIMEOUT_SCALE
# A hash tag, and its slot, which belongs to redis-1.
TAG, SLOT = "{sale}", 1974
NODE_TIMEOUT_MS = 5000
# The lab's default is 0. With Redis's default, a new replica stays empty for five seconds.
SLOW_SYNC = {"repl-diskless-sync-delay": 5}


def cluster(world, **options):
    with warnings.catch_warnings(action="ignore"):  # about having fewer than three masters
        return ClusterLab(world, node_timeout_ms=NODE_TIMEOUT_MS, **options)


def send(lab, node, command, pause=0):
    problem = send_commands(lab, [(node, command)], pause)
    assert not problem, problem


def wait_for_role(lab, node, role):
    lab.wait_until(lambda _: f'"{role}"' in lab.cli("ROLE", node), timeout=60)


def wait(lab, condition):
    lab.wait_until(condition, timeout=TIMEOUT, every=0.5)


def form_two_clusters(lab):
    """Make a cluster of redis-1 and its replica redis-2, and a newer one of redis-3 and redis-4."""
    for master, replica, epoch in [("redis-1", "redis-2", 1), ("redis-3", "redis-4", 9)]:
        send(lab, master, f"CLUSTER SET-CONFIG-EPOCH {epoch}")
        lab.cluster_command(master, "ADDSLOTS", *range(16384))
        meet(lab, replica, master)
        send(lab, replica, f"CLUSTER REPLICATE <{master}>")
    lab.wait_until(lambda now: now.ok, timeout=60)


def meet(lab, node, member):
    send(lab, node, f"CLUSTER MEET {lab.find(member).host} {lab.find(member).port}")
    lab.wait_until(lambda _: lab.id_of(member) in lab.cli("CLUSTER NODES", node), timeout=60)
