"""The procedures of lesson 6.1."""

from redislab import ReplicationLab
from tests.procedures.harness import (
    Outcome,
    count_existing_keys,
    longest_gap,
    procedure,
    slow_snapshots,
    store_existing_keys,
)
from tests.procedures.replication import restart_cleanly
from tests.versions.advice import REDIS_7


@procedure(
    "guarded-manual-failover",
    warning="Writes that had reached neither replica are lost.",
    in_ci=[REDIS_7],
)
def guarded_manual_failover(world, pause):
    config = {"min-replicas-to-write": "1", **slow_snapshots(world, keys=200 + 20 * pause)}
    with ReplicationLab(world, replicas=2, config=config) as lab:
        store_existing_keys(lab.client())
        old, replicas = lab.master, lab.replicas
        writer = lab.writer(rate=5)
        lab.run_for(1)
        lab.cut(old, replicas[0])  # so that the choice of the replica matters
        lab.run_for(2)
        lab.kill(old)
        lab.run_for(pause)
        unreplicated = min(len(writer.missing(each)) for each in replicas)
        second, first = sorted(
            replicas, key=lambda each: lab.client(each).info()["slave_repl_offset"]
        )
        for step in (
            lambda: lab.cli("REPLICAOF NO ONE", first),
            lambda: lab.client(first).config_rewrite(),
            lambda: lab.cli(f"REPLICAOF {first.host} {first.port}", second),
            lambda: lab.client(second).config_rewrite(),
            lambda: writer.point_at(first),
            lambda: (lab.heal(), lab.restart(old)),
            lambda: lab.cli(f"REPLICAOF {first.host} {first.port}", old),
            lambda: lab.client(old).config_rewrite(),
        ):
            step()
            lab.run_for(pause)
        lab.wait_until(lambda now: now.linked, timeout=60)
        expect_a_write(lab, writer)
        outage = longest_gap(write.ended for write in writer.acknowledged)
        restart_cleanly(lab, first)  # shows that the file has its new role
        expect_a_write(lab, writer)
        writer.stop()
        lost = len(writer.missing(first))
        assert lost == unreplicated
        return Outcome(
            len(writer.acknowledged), lost, count_existing_keys(lab.client(first)), outage
        )


def expect_a_write(lab, writer):
    before = len(writer.acknowledged)
    lab.wait_until(lambda _: len(writer.acknowledged) > before, timeout=60)
