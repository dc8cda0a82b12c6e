"""Every row of the table of faults reaches the menus, the event log and the links of every lab."""

import pytest

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.i18n import UNTRANSLATED_MARK, use_language
from redislab.labs.core.faults.table import FAULT_EVENTS, FAULT_TYPES, REPAIR_EVENT
from redislab.views.core.event_texts import translate_event
from redislab.views.core.fault_menu import MENU_ACTIONS, describe
from redislab.views.core.links import Link
from redislab.views.lab_views import VIEWS
from redislab.worlds.base import CLIENT, Event
from tests.tiers import sweep
from tests.views.link_samples import facts, opened

LABS = {
    "SingleLab": SingleLab,
    "ReplicationLab": lambda: ReplicationLab(replicas=1),
    "SentinelLab": lambda: SentinelLab(replicas=1, sentinels=1, quorum=1),
    "ClusterLab": lambda: ClusterLab(replicas=0),
    "RingLab": RingLab,
    "StackLab": lambda: StackLab(shards=1),
}
SERVER_FAULTS = [row for row in FAULT_TYPES.values() if row.menu and row.is_composite]


def act(view, target, action):
    """Choose an item of a menu, and return the error that the view shows."""
    view.take({"type": "act", "target": target, "action": action})
    return view.panel.last_error[1]


def active_in_frame(view):
    state = view.recording.frames[-1].state
    return [(each["name"], each["node"]) for each in state.get("faults", [])]


@pytest.mark.translated
def test_every_event_and_menu_item_is_translated():
    with use_language("zh"):
        events = [translate_event(Event(0, "", REPAIR_EVENT, kind)) for kind in FAULT_EVENTS]
        texts = [text for each in events for text in (each.kind, each.detail)]
        texts += [translate_event(Event(0, "", kind, "")).kind for kind in FAULT_EVENTS]
        texts += [each[field] for each in describe(MENU_ACTIONS) for field in ("label", "hint")]
    assert [text for text in texts if text.isascii() or UNTRANSLATED_MARK in text] == []


@pytest.mark.end_to_end
@pytest.mark.parametrize("kind", VIEWS)
def test_every_menu_item_is_offered_applied_and_replayed(kind):
    with LABS[kind]() as lab:
        view, node = lab.view(), lab.roles.servers()[0]
        offered = [each["action"] for each in view.describe_controls()["menu"]]
        assert set(MENU_ACTIONS) - set(offered) == ({"delay"} if kind == "SingleLab" else set())
        assert view.recording.meta["servers"] == lab.roles.servers()
        for row in SERVER_FAULTS:
            assert act(view, node, row.name) == ""
            assert (node, row.event) in [(x.node, x.kind) for x in view.recording.events]
            if row.end_menu:
                assert active_in_frame(view) == [(row.name, node)]
                assert act(view, node, row.name) == f"{node} already has this fault."
                assert act(view, node, f"end {row.name}") == ""
                assert (lab.faults.active, active_in_frame(view)) == ([], [])
            else:
                lab.faults.end_all()
        lasting = next(row for row in SERVER_FAULTS if row.end_menu)  # for the link to replay
        assert act(view, node, lasting.name) == ""
        own = [name for name in offered if not MENU_ACTIONS[name].fault.is_composite]
        for name in sorted(own, key=lambda name: name in {"kill", "restart"}):
            is_link = MENU_ACTIONS[name].fault.target == "link"
            assert act(view, f"{CLIENT} - {node}" if is_link else node, name) == "", name
        view.pass_time(0.1)
        assert {*own, *(row.name for row in SERVER_FAULTS)} <= set(facts(view)["done"].split())
        with opened(Link.of(view.recording).fragment()) as linked:
            assert linked.watch.lab.now == pytest.approx(lab.now, abs=0.02)
            assert facts(linked) | {"time": 0} == facts(view) | {"time": 0}  # it is rounded
            assert active_in_frame(linked) == active_in_frame(view) != []


def test_fault_that_does_not_apply_is_refused_with_a_reason():
    with SentinelLab(replicas=1, sentinels=1, quorum=1, config={"save": ""}) as lab:
        view, fault = lab.view(), "faults.full_disk"
        assert "persistence turned off" in act(view, "redis-1", fault)
        assert act(view, "sentinel-1", fault) == "sentinel-1 is not one of the lab's servers."
        assert act(view, "redis-1", f"end {fault}") == "redis-1 doesn't have this fault."
        lab.pause("redis-1")
        assert act(view, "redis-1", fault) == "redis-1 is frozen. Resume it first."


@pytest.mark.parametrize(
    "kind", sweep(["ReplicationLab", "SentinelLab"], always=["ReplicationLab"])
)
def test_faults_without_a_menu_item_are_replayed_by_links_forks_and_imports(kind):
    with LABS[kind]() as lab:
        view = lab.view()
        lab.faults.switchover()
        lab.faults.full_memory()
        lab.faults.failover()
        view.pass_time(0.1)
        expected = facts(view)
        assert ":full memory" in expected["events"]
        with opened(Link.of(view.recording).fragment()) as linked:
            assert facts(linked) == expected
        for replay in (view.fork, lambda: view.load(lab.scenario().to_json())):
            assert replay().faults.active == lab.faults.active
            assert view.lab.roles.masters() == lab.roles.masters()
