"""What the cluster view's maintenance buttons choose and refuse, given the state of a frame."""

import pytest

from redislab.views.topologies import cluster_maintenance as maintenance
from redislab.views.topologies.cluster_maintenance import SERVERS_MAX


def node(name, slots=0, **fields):
    usual = {"state": "running", "master": None, "ok": True, "keys": 0}
    return {"name": name, "slots": slots, **usual, **fields}


def state_of(*nodes, alone=()):
    peers = {each["name"]: [] if each["name"] in alone else ["other"] for each in nodes}
    return {"nodes": nodes, "peers": peers}


def test_servers_are_started_until_the_picture_is_full():
    nodes = [node(f"redis-{number}") for number in range(SERVERS_MAX)]
    assert maintenance.waiting_node(state_of(*nodes[1:])) is None
    with pytest.raises(ValueError, match=f"room for {SERVERS_MAX} servers"):
        maintenance.waiting_node(state_of(*nodes))
    assert maintenance.waiting_node(state_of(*nodes, alone=["redis-3"])) == "redis-3"


@pytest.mark.parametrize("fields", [{"slots": 1}, {"keys": 1}, {"state": "killed"}], ids=str)
def test_lone_server_is_reused_only_if_it_is_empty_and_running(fields):
    assert maintenance.waiting_node(state_of(node("a", **fields), alone=["a"])) is None


def test_dead_master_blocks_changes_until_all_of_its_slots_have_another():
    dead = node("a", 384, state="killed")
    maintenance.require_slot_owners(state_of(dead, node("b", 16000), node("c", 384)))
    with pytest.raises(ValueError, match="No answer from a,"):
        maintenance.require_slot_owners(state_of(dead, node("b", 16000), node("c", 383)))


def test_slots_go_to_the_working_master_that_has_the_fewest():
    unfit = [node("dead", 1, state="killed"), node("replica", master="a"), node("new", ok=False)]
    state = state_of(*unfit, node("a", 30), node("b", 10), node("c", 20))
    assert maintenance.entry_node(state) == "a"
    assert maintenance.emptiest_master(state) == "b"
    assert [maintenance.drain_plan(state, name) for name in "ab"] == [("b", 30), ("c", 10)]


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("dead", "doesn't answer"),
        ("replica", "Choose its master, a"),
        ("new", "cluster_state:ok"),
        ("empty", "has no slots"),
        ("a", "only running master"),
    ],
)
def test_drain_is_refused_with_its_reason(name, reason):
    unfit = [node("dead", 1, state="killed"), node("replica", master="a"), node("new", ok=False)]
    with pytest.raises(ValueError, match=reason):
        maintenance.drain_plan(state_of(*unfit, node("empty"), node("a", 30)), name)
