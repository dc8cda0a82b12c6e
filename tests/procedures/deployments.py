"""Labs with the guide's settings and some data, and a shell that can check them."""

from contextlib import contextmanager

from redislab import SentinelLab
from tests.procedures.cluster import cluster
from tests.procedures.harness import store_existing_keys
from tests.procedures.lab_shell import lab_shell, wait
from tests.procedures.replication import fill


@contextmanager
def operated_sentinels(world):
    config = {"appendonly": "yes", "min-replicas-to-write": 1}
    with (
        SentinelLab(world, config=config, down_after_ms=5000, failover_timeout_ms=30_000) as lab,
        lab_shell(lab) as shell,
    ):
        fill(lab, lab.servers)
        shell.set(SERVERS=list(lab.servers), SENTINELS=list(lab.sentinels))
        wait(lab, lambda state: state.settled)  # cheaper than polling with the shell
        shell.step("wait_until check_sentinel --switching")  # all nodes share one host
        yield lab, shell


@contextmanager
def operated_cluster(world, masters=3):
    config = {"appendonly": "yes", "cluster-allow-replica-migration": "no"}
    with cluster(world, masters=masters, replicas=1, config=config) as lab, lab_shell(lab) as shell:
        store_existing_keys(lab.client())
        shell.set(SEED_NODE=lab.find("redis-1"))
        shell.step("wait_until check_cluster --switching")  # two masters could elect nobody
        yield lab, shell
