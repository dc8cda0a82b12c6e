"""Every view that shows Redis nodes has a working prompt, in a notebook and after a take-over."""

from contextlib import ExitStack

import pytest

from redislab import ReplicationLab, SingleLab, views
from redislab.experiments.durability import persistence_modes
from redislab.views.core.recording import Recording
from redislab.views.diagrams.sequence import OrderView, SequenceView
from redislab.views.lessons.cached_pages import CachedPagesView
from redislab.views.lessons.deploy import DeployView
from redislab.views.lessons.logins import LoginsView
from redislab.views.lessons.rates import RatesView
from redislab.views.resume import resume_recording
from tests.tiers import sweep
from tests.views.sample_views import VIEW_FACTORIES
from tests.views.test_random_controls import name_of, view_classes
from tests.waiting import until

FIGURES = {
    views.RingView: "It places names on a ring; there are no servers.",
    views.ChoosingView: "It computes plans from requirements, and starts nothing.",
    views.Prediction: "It is a quiz question.",
    views.SpaceTimeView: "It charts the messages of a run that is over.",
    views.SaleOrdersView: "It draws the steps of requests that have ended.",
    views.SaleView: "It draws the steps of requests that have ended.",
    OrderView: "It draws the steps of requests that have ended.",
    SequenceView: "It draws the steps of requests that have ended.",
    views.CacheSizeView: "It computes hit rates from a trace, and starts nothing.",
    CachedPagesView: "It draws a change that has ended.",
    DeployView: "It models two keys, and starts nothing.",
    RatesView: "It charts runs that are over.",
    LoginsView: "It replays a run that is over.",
    views.StatesView: "It draws a state machine.",
}
"""The views without nodes to talk to, and why."""

# WireView has its own test, because its whole picture is a prompt.
LAB_VIEWS = sorted(view_classes() - {*FIGURES, views.WireView}, key=name_of)


def prompt_of(view):
    return view.describe_controls()["cli"]


def ask(view, node, line):
    """Type a command as a page does, and return its reply."""
    view.take({"type": "cli", "node": node, "line": line})
    assert view.panel.last_error == ("", "")
    until(lambda: prompt_of(view)["transcript"][-1]["reply"] is not None)
    entry = prompt_of(view)["transcript"][-1]
    assert (entry["node"], entry["line"]) == (node, line)
    return entry["reply"]


def node_names(view):
    if isinstance(view, views.GossipView):
        return view.names
    return list(getattr(view, "watch", view).lab.nodes)


def assert_every_node_answers(view):
    names = [name for name, _ in prompt_of(view)["nodes"]]
    if isinstance(view, views.OnCallView | views.IncidentView):
        names.remove("ops")  # the site's console, which is not a node
    assert names
    assert sorted(names) == sorted(node_names(view))
    assert {name: ask(view, name, "PING") for name in names} == dict.fromkeys(names, "PONG")


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


def take_over(stack, view):
    resumed = resume_recording(view.recording.to_json())
    stack.callback(resumed.close)
    return resumed


@pytest.mark.end_to_end
@pytest.mark.parametrize("kind", sweep(LAB_VIEWS), ids=name_of)
def test_every_node_answers_ping(kind, stack):
    view = VIEW_FACTORIES[kind](stack.enter_context, 1)
    stack.callback(view.close)
    assert_every_node_answers(view)
    if not kind.__module__.startswith("redislab.attached"):  # nobody can replay others' servers
        assert view.recording.meta["controls"]["cli"]["nodes"] == prompt_of(view)["nodes"]
        assert_every_node_answers(take_over(stack, view))


def test_wire_view_answers_ping(stack):
    view = VIEW_FACTORIES[views.WireView](stack.enter_context, 1)
    view.take({"type": "command", "command": "PING"})
    assert "PONG" in str(view.recording.frames[-1].state["segments"])


@pytest.mark.parametrize("kind", FIGURES, ids=name_of)
def test_figure_has_no_lab(kind, stack):
    view = VIEW_FACTORIES[kind](stack.enter_context, 1)
    assert not {"lab", "_lab", "watch", "bus"} & set(vars(view))


def test_durability_prompt_reads_what_survived(stack):
    view = views.DurabilityView(
        persistence_modes()[3], "power failure", 1.9, seed=4, rate=40, unsynced_fraction=0.0
    )
    stack.callback(view.close)
    resumed = take_over(stack, view)
    assert view.plug.lost > 0 < view.plug.recovered
    assert resumed.recording.frames == view.recording.frames
    for each in (view, resumed):
        assert ask(each, "redis-6379", "GET writes") == f'"{view.plug.recovered}"'
        each.close()
        assert each.lab.closed


@pytest.mark.integration
def test_real_time_measurement_is_taken_over_in_a_simulation(stack):
    lab = stack.enter_context(ReplicationLab("live", replicas=2))
    meter = views.StaleReadMeter(lab, lab.replicas[1], seconds=0.25, keys=1)
    meter.measure(0.02, rate=50)
    meter.suggest((meter.replica, "GET stale:0"))
    offered = Recording.from_json(meter.recording.to_json()).meta["controls"]["cli"]
    resumed = take_over(stack, meter)
    assert resumed.lab.world == "sim"
    assert [(run.lag, run.rate) for run in resumed.runs] == [(0.02, 50)]
    assert offered["nodes"] == prompt_of(resumed)["nodes"]
    assert prompt_of(resumed)["suggestions"] == [[resumed.replica.name, "GET stale:0"]]
    assert ask(resumed, resumed.replica.name, "GET stale:0").strip('"').isdigit()


def test_benchmark_prompt_talks_to_the_measured_server(stack):
    dashboard = views.BenchmarkDashboard.of(stack.enter_context(SingleLab()), seconds=0.002)
    dashboard.start("GET", clients=2, payload=64)
    for view in (dashboard, take_over(stack, dashboard)):
        assert len(view.runs.totals) == 1
        assert ask(view, "redis-6379", "STRLEN key:__rand_int__") == "(integer) 64"


def test_commands_pass_time_in_a_view_without_a_clock(stack):
    meter = views.StaleReadMeter(stack.enter_context(ReplicationLab(replicas=1)))
    meter.lab.delay("redis-6379", "redis-6380", 0.5)
    ask(meter, "redis-6379", "SET city Paris")
    assert ask(meter, "redis-6380", "GET city") == '"Paris"'
    assert ask(meter, "redis-6379", "BLPOP queue 2") == "(nil)"


def test_gossip_nodes_report_what_the_picture_shows():
    view = views.GossipView(4, 1.0, seed=2)
    view.silence("n4")
    seen = set()
    for _ in range(30):
        view.run_for(0.1)
        for name, letters in zip(view.names[:3], view.recorder.last.state["how"], strict=False):
            flags = [line.split()[2] for line in ask(view, name, "cluster nodes").splitlines()]
            expected = {"-": "myself,master", "s": "master,fail?", "x": "master,fail"}
            assert flags == [expected.get(letter, "master") for letter in letters]
            seen.update(flags)
    assert len(seen) == 4
    assert "cluster_state:fail\n" in ask(view, "n1", "CLUSTER INFO")
    assert "cluster_slots_fail:4096\n" in ask(view, "n1", "CLUSTER INFO")
    assert "models only the cluster bus" in ask(view, "n1", "GET a")


def test_frozen_gossip_node_answers_once_resumed():
    view = views.GossipView(4, 1.0)
    view.silence("n2")
    view.take({"type": "cli", "node": "n2", "line": "PING"})
    assert prompt_of(view)["transcript"][-1]["reply"] is None
    view.wake("n2")
    assert prompt_of(view)["transcript"][-1]["reply"] == "PONG"


def test_new_gossip_node_knows_only_the_node_that_it_met():
    view = views.GossipView(4, 1.0)
    assert "cluster_known_nodes:2\n" in ask(view, view.add(), "CLUSTER INFO")
    view.restart(3, 1.0)
    assert_every_node_answers(view)
