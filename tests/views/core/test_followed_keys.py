"""A frame's followed keys are what each holder has, in every world."""

from types import SimpleNamespace

import pytest

from redislab import ClusterLab, ReplicationLab, SingleLab, attach
from redislab.cluster.slots import key_slot
from redislab.views.core.followed_keys import FollowedKeys, StoredKey
from redislab.views.core.recording import Frame
from tests.servers import WORLDS
from tests.views.followed_claims import false_followed_keys


def copies(lab, key):
    return FollowedKeys(lab).read([key], lab.nodes)["followed"][key]


@pytest.mark.parametrize("world", WORLDS)
def test_values_of_every_sort(world):
    with SingleLab(world) as lab:
        client = lab.client()
        client.mset({"text": "<b>é", "binary": b"\xff", "long": "x" * 1000, "empty": ""})
        client.hset("hash", "a", "1")
        client.set("brief", "1", ex=100)
        shown = {"text": "<b>é", "binary": "\ufffd", "long": "x" * 40 + "…", "empty": ""}
        for key, value in {**shown, "hash": "(hash)", "absent": None}.items():
            assert copies(lab, key) == {lab.node.name: {"value": value}}
        assert 90 < copies(lab, "brief")[lab.node.name]["ttl"] <= 100
        for fault in (lab.pause, lab.kill):
            fault(lab.node.name)
            assert copies(lab, "text") == {lab.node.name: None}


@pytest.mark.parametrize("world", WORLDS)
def test_a_cluster_node_shows_its_own_copy_despite_redirects(world):
    with ClusterLab(world, replicas=0) as lab:
        source, slot = lab.owner("{a}moved"), key_slot(b"a")
        target, third = (each for each in lab.masters if each != source)
        lab.client(source).mset({"{a}moved": "1", "{a}left": "2"})
        lab.cluster_command(target, "SETSLOT", slot, "IMPORTING", lab.id_of(source))
        lab.cluster_command(source, "SETSLOT", slot, "MIGRATING", lab.id_of(target))
        lab.client(source).migrate(target.host, target.port, "{a}moved", 0, 5000)
        for key, values in {"{a}moved": [None, "1", None], "{a}left": ["2", None, None]}.items():
            held = copies(lab, key)
            assert [held[each.name]["value"] for each in (source, target, third)] == values


def test_looking_takes_no_time_and_an_expired_key_in_memory_is_missing():
    with ReplicationLab(replicas=1) as lab:
        replica = lab.replicas[0].name
        lab.client().set("k", "v", ex=4)
        lab.run_for(0.01)
        followed, before = FollowedKeys(lab), lab.now
        first = followed.read(["k"], lab.nodes)["followed"]["k"][replica]
        assert lab.now == before
        lab.cut(lab.master, replica)
        lab.run_for(3)
        later = followed.read(["k"], lab.nodes)["followed"]["k"][replica]
        assert later == {**first, "ttl": pytest.approx(first["ttl"] - 3)}
        lab.run_for(2)
        assert copies(lab, "k")[replica] == {"value": None}
        assert lab.client(replica).dbsize() == 1


@pytest.mark.integration
def test_an_attached_lab_is_not_asked():
    with SingleLab("live") as lab, attach(f"redis://{lab.node.host}:{lab.node.port}") as attached:
        assert FollowedKeys(attached).read(["k"], attached.nodes) == {}


def test_the_check_finds_a_wrong_copy_and_leaves_other_holders_alone():
    with SingleLab() as lab:
        lab.client().set("k", "v", ex=4)
        state = FollowedKeys(lab).read(["k"], lab.nodes, {"database": lambda _: StoredKey("w")})
        recording = SimpleNamespace(frames=[Frame(lab.now, state)])
        view = SimpleNamespace(lab=lab, recording=recording)
        held = state["followed"]["k"]
        assert held["database"] == {"value": "w"}
        assert false_followed_keys(view) == []
        for wrong in (None, {"value": None}, {"value": "v"}, {**held[lab.node.name], "value": "w"}):
            held[lab.node.name] = wrong
            assert len(false_followed_keys(view)) == 1


def test_a_time_to_live_starts_over_only_when_it_grows_or_the_key_has_had_none():
    with SingleLab() as lab:
        followed = FollowedKeys(lab)

        def full_ttl(ttl):
            state = followed.read(["k"], [], {"local": lambda _: StoredKey("v" * 40, ttl)})
            assert state["followed"]["k"]["local"]["value"] == "v" * 40
            return state["followed"]["k"]["local"].get("full_ttl")

        assert [*map(full_ttl, [9, 5, 5, 7, None, 2])] == [9, 9, 9, 7, None, 2]
        assert followed.read([], lab.nodes) == {}
