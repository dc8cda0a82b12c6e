"""The checkers and figures of lesson 4.1, Building a Cluster."""

import warnings
from collections.abc import Mapping
from itertools import combinations

from redislab import ClusterLab
from redislab.experiments.cluster_steps import introductions
from redislab.i18n import join_sentences, tr
from redislab.views import ClusterView, Figure, Outcome, Slider, exercise, require
from redislab.views.sliders import Link, Network, Node

__all__ = ["check_fresh_start", "check_password", "check_rescue", "meet_figure", "opening_view"]

_SLOT_RANGES = ((0, 5460), (5461, 10922), (10923, 16383))


def opening_view(seed: int) -> ClusterView:
    """Record six servers that meet, split the slots and pair up."""
    with ClusterLab(ready=False, seed=seed, node_timeout_ms=3000) as stage:
        view = stage.view()
        view.watch.run_for(4)
        nodes = list(stage.nodes.values())
        masters, replicas = nodes[:3], nodes[3:]
        for node in nodes[1:]:
            stage.cli(f"CLUSTER MEET {nodes[0].host} {nodes[0].port}", node)
            view.watch.run_for(0.25)
        view.watch.run_for(3)
        for master, (first, last) in zip(masters, _SLOT_RANGES, strict=True):
            stage.cli(f"CLUSTER ADDSLOTSRANGE {first} {last}", master)
            view.watch.run_for(1.25)
        view.watch.run_for(1)
        for replica, master in zip(replicas, masters, strict=True):
            stage.cli(f"CLUSTER REPLICATE {stage.id_of(master)}", replica)
            view.watch.run_for(1)
        view.watch.run_for(2)
        view.feature("start a client")
        view.recorder.set_meta(opening={"prompt": True})  # the reader builds the cluster there
        view.guide()
        view.open_at(stage.now)
    return view


def meet_figure(seed: int) -> Figure:
    """Show which nodes know each other after each CLUSTER MEET."""
    acquaintances = introductions(seed=seed)

    def draw(meets: int) -> Outcome:
        knows = acquaintances[meets]
        pairs = sum(map(len, knows.values())) // 2
        if meets:
            sentence = tr(
                "redis-{number} gets CLUSTER MEET with the address of redis-1. That makes {pairs} "
                "of 15 pairs: {meets} introduced by you (blue), and {rest} by gossip (amber).",
                number=meets + 1,
                pairs=pairs,
                meets=meets,
                rest=pairs - meets,
            )
        else:
            sentence = tr("Nobody has been introduced, so these are six clusters of one.")
        return Outcome(sentence, _mesh(knows), good=pairs == 15 or None)

    return Figure(
        tr("Who knows whom?"),
        draw,
        Slider(tr("CLUSTER MEET commands"), range(6), start=5),
        source=tr("Simulated. A line joins two nodes that list each other in CLUSTER NODES."),
    )


@exercise
def check_password(directives: Mapping[str, str]) -> str:
    """Check directives that make clients log in and still let replicas sync."""
    with ClusterLab(masters=1, ready=False) as trial:
        trial.cli("CLUSTER ADDSLOTSRANGE 0 16383", "redis-1")
        master = trial.nodes["redis-1"]
        trial.cli(f"CLUSTER MEET {master.host} {master.port}", "redis-2")
        trial.run_for(3)
        for node in trial.nodes:
            admin = trial.client(node)
            for directive, value in directives.items():
                admin.config_set(directive, value)
        require(
            "NOAUTH" in trial.cli("GET city", "redis-1"),
            tr("A client without a password could still run GET."),
        )
        require(
            trial.cli("AUTH secret", "redis-1") == "OK",
            tr("The master rejected the password secret."),
        )
        password = "secret"  # noqa: S105 - the exercise names it
        trial.cli(f"CLUSTER REPLICATE {trial.id_of('redis-1')}", "redis-2", password=password)
        trial.run_for(3)
        require(
            "master_link_status:up" in trial.cli("INFO replication", "redis-2", password=password),
            tr(
                "The replica reports master_link_status:down. To its master it's just another "
                "client that has to log in."
            ),
        )
    return tr("Clients need the password, and the replica is in sync.")


@exercise
def check_rescue(command: str) -> str:
    """Check a command that promotes a replica although no majority can vote."""
    with warnings.catch_warnings(action="ignore"):  # about having two masters
        trial = ClusterLab(masters=2, node_timeout_ms=1000)
    with trial:
        trial.kill("redis-1")
        trial.run_for(3)
        reply = trial.cli(command, "redis-3")
        require("(error)" not in reply, tr("The replica answered: {reply}", reply=reply))
        trial.run_for(5)
        written = trial.cli("SET age 41", "redis-3")
    problem = [
        tr(
            "The replica answered {reply}, but five seconds later a write to it still gets "
            "{written}.",
            reply=reply[:40],
            written=written,
        )
    ]
    if "FAILOVER" in command.upper():
        problem.append(tr("An election needs two votes, and only one master can vote."))
    require(written == "OK", join_sentences(problem))
    return tr("The replica took over the slots without an election.")


@exercise
def check_fresh_start(command: str) -> str:
    """Check a command that makes a replica forget its cluster, even after a restart."""
    with ClusterLab() as trial:
        reply = trial.cli(command, "redis-4")
        require("(error)" not in reply, tr("redis-4 answered: {reply}", reply=reply))
        trial.run_for(0.5)
        trial.kill("redis-4")
        trial.restart("redis-4")
        count = len(trial.cli("CLUSTER NODES", "redis-4").splitlines())
    require(
        count == 1,
        tr(
            "After a restart, redis-4 still knows {count} nodes, which it read from nodes.conf.",
            count=count,
        ),
    )
    return tr("Even after a restart, redis-4 knows only itself.")


def _mesh(knows: Mapping[str, set[str]]) -> Network:
    """Draw six nodes as a hexagon, and color each link by who introduced the pair."""
    places = ((0.09, 0.8), (0.33, 0.0), (0.67, 0.0), (0.91, 0.8), (0.67, 1.6), (0.33, 1.6))
    nodes = [
        Node(name, "master", x, y, tr("knows {count}", count=len(peers)))
        for (name, peers), (x, y) in zip(knows.items(), places, strict=True)
    ]
    links = [
        Link(one, other, "blue" if one.name == "redis-1" else "amber")
        for one, other in combinations(nodes, 2)
        if other.name in knows[one.name]
    ]
    return Network(tr("Six nodes, and the links between them."), nodes, links)
