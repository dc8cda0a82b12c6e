"""The checkers and the table of lesson 6.1, Which Mode."""

from collections.abc import Callable, Collection, Sized
from typing import Any

import redis

from redislab import ClusterLab, ReplicationLab
from redislab.choosing import Plan, recommend
from redislab.i18n import join_list, join_sentences, tr, trc
from redislab.labs.core.writer import NumberedWriter
from redislab.views import Table, exercise, require

__all__ = ["check_failover", "check_nodes", "check_placement", "exceeded", "partition_table"]

_NODES = [f"{role}-{number}" for role in ("master", "replica") for number in (1, 2, 3)]


def partition_table(plan: Plan, writer: NumberedWriter, lost: Sized) -> Table:
    """Compare a plan's limits for a partition with what a run measured.

    Args:
        plan: The plan that the servers were configured with.
        writer: The client on the majority side.
        lost: The lost writes of the client on the old master's side.
    """
    promised, failed = plan.failures[-1], writer.failed
    outage = (failed[-1].ended or failed[-1].sent) - failed[0].sent if failed else 0
    measured, caption = f"{outage:.1f} s", ""
    if not failed:  # a write may still be waiting for its timeout
        measured = "\N{EN DASH}"
        caption = tr("No write failed on the majority side, so the run may be too short.")
    elif not any(write.number > failed[-1].number for write in writer.acknowledged):
        measured = f">{measured}"
        caption = tr("The run ended during the outage, so it's too short to test the plan.")
    return Table(
        (tr("network partition"), tr("the plan's limit"), trc("column", "measured")),
        (
            (tr("outage on the majority side"), f"{promised.down_s:.0f} s", measured),
            (trc("row", "acknowledged writes lost"), f"{promised.lost:,.0f}", f"{len(lost):,}"),
        ),
        caption=caption,
    )


def exceeded(plan: Plan, guess: Any, limits: str) -> str | None:
    """Return the choice that matches the plan's verdict, if any does.

    Args:
        plan: The plan that a limit may have ruled out.
        guess: What `predict` returned.
        limits: The limit that each choice stands for, separated by commas.
    """
    choices = dict(zip(limits.split(","), guess.question.choices, strict=True))
    return choices.get(plan.limit or "")


@exercise
def check_placement(machines: Collection[Collection[str]]) -> str:
    """Check a placement of six Cluster nodes that survives the loss of any of three machines."""
    require(
        [len(machine) for machine in machines] == [2, 2, 2],
        tr("Hand in three machines with two nodes each."),
    )
    require(
        {name for machine in machines for name in machine} == set(_NODES),
        tr(
            "Place each of these exactly once: {nodes}.", nodes=join_list(_NODES, conjunction=False)
        ),
    )
    for machine in machines:
        first, second = machine
        failure = tr(
            "After losing {first} and {second}, the Cluster reported cluster_state:fail.",
            first=first,
            second=second,
        )
        cause = (
            tr("Too few masters were left to elect a replica.")
            if all(name.startswith("master") for name in machine)
            else tr("No copy of one master's slots was left.")
        )
        require(_survives_without(machine), join_sentences([failure, cause]))
    return tr("The Cluster recovered from the loss of each machine.")


@exercise
def check_nodes(nodes: float) -> str:
    """Check the number of Cluster nodes that Zhihu's data needs on servers with 1 TB."""
    plans = recommend(data_gb="40 TB", reads="18M", writes="2M", value_bytes=1000, server_gb="1 TB")
    cluster = plans["cluster"]
    require(
        nodes != cluster["masters"], tr("That counts only the masters. Replicas are nodes too.")
    )
    require(
        nodes not in (800, 1600),
        tr("That's enough for the requests, but how much data would each master hold?"),
    )
    require(
        nodes >= cluster["nodes"],
        tr("With {nodes:,} nodes, each master would hold over 20 GB.", nodes=nodes),
    )
    require(nodes == cluster["nodes"], tr("Fewer nodes are enough."))
    return tr("It takes {nodes:,.0f} nodes, however large the servers are.", nodes=nodes)


@exercise
def check_failover(fail_over: Callable[[redis.Redis, redis.Redis, str, int], object]) -> str:
    """Check a manual failover between two replicas that have `min-replicas-to-write 1`."""
    guard = {"min-replicas-to-write": "1", "min-replicas-max-lag": "10"}
    with ReplicationLab(replicas=2, config=guard) as trial:
        first, second = trial.replicas
        trial.client().set("order:0", "paid")
        trial.run_for(1)
        trial.kill(trial.master)
        client = trial.client(first, decode_responses=True)
        fail_over(client, trial.client(second), first.host, first.port)
        trial.run_for(8)
        require(
            client.config_get("min-replicas-*") == guard,
            tr(
                "Leave both min-replicas settings as they are. The shop still needs them in a "
                "partition."
            ),
        )
        require(client.get("order:0"), tr("first has lost an earlier order."))
        try:
            client.set("order:1", "paid")
        except redis.ReadOnlyError:
            require(False, tr("SET got READONLY: first is still a replica."))
        except redis.ResponseError as error:
            require(False, tr("first is a master, but SET got: {error}", error=error))
        trial.run_for(1)
        require(
            trial.client(second).get("order:1"),
            tr("SET succeeded, but the write never reached second."),
        )
    return tr("The new master has a replica, and accepts writes.")


def _survives_without(machine: Collection[str]) -> bool:
    """Return whether a Cluster recovers after these of its nodes die together."""
    with ClusterLab(node_timeout_ms=1000) as trial:
        masters = trial.masters
        replicas = [trial.replicas_of(master)[0] for master in masters]
        nodes = dict(zip(_NODES, [*masters, *replicas], strict=True))
        for name in machine:
            trial.kill(nodes.pop(name))
        trial.run_for(5)
        return "cluster_state:ok" in trial.cli("CLUSTER INFO", next(iter(nodes.values())))
