"""A reader who has broken a lab is offered the way back, and suggestions follow the lab's state."""

import pytest

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab
from redislab.views.core.channel import Channel
from redislab.views.core.repairs import REPAIR, damage_of


def offered(view):
    return {(node, line): tick for node, line, tick in view.describe_controls()["cli"]["offered"]}


def enter(view, node, line):
    view.take({"type": "cli", "node": node, "line": line})


def test_a_lab_without_a_running_server_says_so_and_offers_the_repair_at_once():
    with SingleLab() as lab:
        view, messages = lab.view(), []
        Channel(view, messages.append)
        assert view.next_step() == ""
        view.watch.kill(lab.node.name)
        controls = [each["controls"] for each in messages if each["type"] == "controls"][-1]
        assert controls["next_step"] == REPAIR
        assert controls["hint"].startswith("No server is running")
        view.take({"type": "act", "target": "", "action": REPAIR})
        controls = [each["controls"] for each in messages if each["type"] == "controls"][-1]
        assert "next_step" not in controls
        assert lab.client().ping()
        view.take({"type": "act", "target": "", "action": REPAIR})
        assert view.panel.last_error[1] == "There is nothing to repair."


@pytest.mark.end_to_end
@pytest.mark.parametrize("kind", [SentinelLab, ClusterLab])
def test_the_repair_undoes_every_kind_of_damage_and_a_fork_repeats_it(kind):
    with kind(seed=1) as lab:
        view = lab.view()
        view.take({"type": "act", "target": "redis-3", "action": "faults.full_disk"})
        view.watch.kill("redis-1")
        view.watch.pause("redis-2")
        view.watch.cut("client", "redis-3")
        view.watch.delay("redis-1", "redis-3", 0.2)
        damage = damage_of(lab)
        assert (len(damage.nodes), len(damage.faults), len(damage.links)) == (2, 1, 2)
        view.take({"type": "act", "target": "", "action": REPAIR})
        assert view.panel.last_error[1] == ""
        assert not damage_of(lab)
        assert not lab.faults.active
        view.watch.run_for(0.5)
        with view.fork() as fork:
            assert not damage_of(fork)


def test_a_suggestion_moves_away_from_a_dead_server_or_is_withdrawn():
    with ReplicationLab(replicas=2) as lab:
        view = lab.view()
        master, first, second = lab.nodes.values()
        follow = (second.name, f"REPLICAOF {first.host} {first.port}")
        view.suggest((first, "ROLE"), follow, (master, "ROLE"))
        view.watch.kill(first.name)
        assert [*offered(view)] == [(second.name, "ROLE"), (master.name, "ROLE")]
        enter(view, *follow)  # which answers OK
        view.watch.restart(first.name)
        assert offered(view)[follow] is False


def test_a_suggestion_gets_its_tick_for_a_reply_that_serves_its_purpose():
    with ReplicationLab(replicas=1) as lab:
        view = lab.view()
        master, replica = lab.nodes
        view.suggest((master, "SET a 1"), (replica, "SET a 1"))
        enter(view, master, "SET a 1")
        enter(view, replica, "SET a 1")
        assert [*offered(view).values()] == [True, False]
        view._prompt.ticks.purpose = lambda entry: "READONLY" in entry.reply
        assert [*offered(view).values()] == [False, True]
