"""Random use of any view's controls causes no error, stuck clock, false caption or false data."""

from contextlib import ExitStack

import pytest

from redislab import ReplicationLab, SingleLab
from redislab.views import BenchmarkDashboard, WireView
from redislab.views.core import watch
from redislab.views.core.display import View
from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.lab_view import LabView
from redislab.views.core.scenarios import ScenarioWatch
from redislab.views.core.writers import WriterWatch
from redislab.views.topologies.cluster import ClusterView
from redislab.views.topologies.proxy import ProxyView, ProxyWatch
from tests.tiers import sweep
from tests.views.caption_claims import CLAIMS
from tests.views.captions import KINDS_WITH_CAPTION
from tests.views.classes import our_subclasses
from tests.views.holding_claims import false_histories
from tests.views.monkey import Monkey, exercise
from tests.views.sample_views import VIEW_FACTORIES

BASE_CLASSES = {LabView, ExperimentView}
"""Views that exist only through their subclasses."""

VIEWS_WITH_NODE_BUTTONS = [
    kind
    for kind in VIEW_FACTORIES
    if issubclass(getattr(kind, "watch_class", object), ScenarioWatch)
    and kind.__module__.startswith("redislab.views.")
]
VIEWS_WITH_AN_AUDIT = [
    kind
    for kind in VIEWS_WITH_NODE_BUTTONS
    if issubclass(kind.watch_class, (WriterWatch, ProxyWatch))
]
# The seed and the number of random actions of each run of a view.
RUNS = [(1, 15), (1, 40), (2, 40)]


@pytest.fixture(autouse=True)
def whole_steps(monkeypatch):
    """A busy machine must not cut steps short, or a seed would not repeat its run."""
    monkeypatch.setattr(watch, "TICK_WORK_SECONDS", float("inf"))


def name_of(kind):
    return kind.__name__


def view_classes():
    """Return every concrete view class in the package."""
    return our_subclasses(View) - BASE_CLASSES


def test_every_view_class_has_a_factory():
    assert view_classes() == set(VIEW_FACTORIES)


def test_every_kind_of_view_with_a_caption_has_checks():
    assert {kind for kind, checks in CLAIMS.items() if checks} == KINDS_WITH_CAPTION


@pytest.mark.end_to_end
@pytest.mark.node
@pytest.mark.parametrize(("seed", "moves"), sweep(RUNS))
@pytest.mark.parametrize("kind", VIEW_FACTORIES, ids=name_of)
def test_random_controls(kind, seed, moves, captions):
    monkey = exercise(VIEW_FACTORIES[kind], seed, moves, captions)
    assert type(monkey.view) is kind
    assert monkey.has_caption == (monkey.view.recording.kind in KINDS_WITH_CAPTION)


@pytest.mark.end_to_end
@pytest.mark.node
@pytest.mark.parametrize("seed", sweep(range(1, 21)))
@pytest.mark.parametrize("kind", VIEWS_WITH_AN_AUDIT, ids=name_of)
def test_a_count_of_lost_writes_is_true_and_a_settled_lab_shows_one(kind, seed, captions):
    with ExitStack() as labs:
        monkey = Monkey(VIEW_FACTORIES[kind](labs.enter_context, seed), seed, captions)
        if not monkey.view.lab.writers:
            monkey.view.lab.writer(rate=10)
        for _ in range(6):
            monkey.random.choice([monkey.use_menu, monkey.harm_a_master])()
            monkey.press_any_button()
            monkey.check_caption()
            monkey.view.watch.advance_time(monkey.random.choice([0.5, 2, 6]))
            monkey.check_caption()
        has_settled = monkey.check_settled_lab_shows_a_count()
    counts = monkey.counts_checked
    print(f"settled: {has_settled}; {len(counts)} counts, {sum(map(bool, counts))} above 0")  # noqa: T201
    print(f"{monkey.lanes_checked} lanes")  # noqa: T201
    lacks_replicas = kind is ProxyView or (kind is ClusterView and seed % 2 == 0)
    assert monkey.lanes_checked or lacks_replicas
    assert counts or not has_settled


@pytest.mark.end_to_end
@pytest.mark.parametrize("button", sweep(["kill -9", "pause"]))
@pytest.mark.parametrize("kind", sweep(VIEWS_WITH_NODE_BUTTONS), ids=name_of)
def test_time_passes_with_every_node_down(kind, button):
    with ExitStack() as labs:
        monkey = Monkey(VIEW_FACTORIES[kind](labs.enter_context, 2), seed=2)
        if "start a client" in monkey.view.panel:
            monkey.press("start a client")
        monkey.press_on_every_node(button)
        lab = monkey.view.lab
        assert "running" not in {lab.backend.state(name) for name in lab.nodes}
        monkey.press_every_button()


def test_writes_report_a_killed_master_until_it_is_restarted():
    with ReplicationLab(replicas=1) as lab:
        monkey = Monkey(lab.view(), seed=0)
        monkey.press("kill -9")
        monkey.check_clock()
        assert monkey.view.panel.last_error == (
            "writes",
            "No master is running, so writes fail. Restart or resume the master.",
        )
        monkey.press("restart")
        monkey.check_clock()
        assert monkey.view.panel.last_error == ("", "")
        assert lab.client().dbsize() > 0


def test_a_step_waits_for_the_reply_to_its_writes_and_no_longer():
    with ReplicationLab(replicas=1) as lab:
        monkey = Monkey(lab.view(), seed=0)
        monkey.send(type="set", control="writes", value=10_000)
        monkey.send(type="act", target=f"client - {lab.master}", action="delay")
        monkey.check_clock()  # which connects
        before = lab.now
        monkey.send(type="step", turn=monkey.turn)
        assert lab.now - before == pytest.approx(2 * 0.2, abs=0.01)


def test_a_batch_that_arrives_during_the_check_is_no_false_offset():
    with ReplicationLab(replicas=1) as lab:
        view, [replica] = lab.view(), lab.replicas
        lab.delay(lab.master, replica, 0.2)
        lab.client().set("batch", "x" * 10_000)
        lab.run_for(0.19)
        view.watch.sample()
        lab.run_for(0.02)
        assert lab.client(replica).exists("batch")
        assert false_histories(view) == []
        view.recorder.last.state["nodes"][1]["offset"] -= 5000
        assert "is drawn at the offset" in false_histories(view)[0]


def test_the_dashboard_refuses_a_load_that_would_fill_the_memory():
    with SingleLab() as lab:
        monkey = Monkey(BenchmarkDashboard.of(lab, seconds=0.001), seed=0)
        monkey.send(type="set", control="test", value="LRANGE_100")
        monkey.send(type="set", control="payload (bytes)", value=65536)
        monkey.press("Start")
    assert "would keep 328 MB in flight" in monkey.view.panel.last_error[1]
    assert monkey.view.runs.totals == ()


@pytest.mark.parametrize(
    ("commands", "answer"),
    [
        (["SYNC", "PING"], "closed the connection"),
        (["CLIENT PAUSE 9000", "INFO", "A", "HELLO 3", "B", "B", "SYNC"], "not a reply"),
    ],
)
def test_a_conversation_recovers_from_a_replication_stream(commands, answer):
    with SingleLab() as lab:
        monkey = Monkey(WireView(lab), seed=0)
        for command in commands:
            monkey.send(type="command", command=command)
        assert answer in monkey.messages[-1]
        assert monkey.view.say("PING") == b"+PONG\r\n"


def test_a_bug_behind_a_button_is_detected(monkeypatch):
    with SingleLab() as lab:
        monkey = Monkey(lab.view(), seed=0)
        monkeypatch.setattr(lab, "heal", lambda: {}["oops"])
        with pytest.raises(AssertionError, match="KeyError: 'oops'"):
            monkey.press("heal")
