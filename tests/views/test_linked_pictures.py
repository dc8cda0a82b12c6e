"""A link has everything that changed its picture: each control, menu item and gesture of a view."""

import json
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from book.tools.jslint import install_packages
from redislab.views.core import fault_menu, watch
from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.links import Link, link_offer
from redislab.views.core.registry import VIEW_TYPES
from tests.conventions.source_files import ROOT
from tests.tiers import sweep
from tests.views.link_samples import LINKABLE_VIEWS, assert_same_state, facts, opened
from tests.views.monkey import Monkey

pytestmark = pytest.mark.node

SEED = 1
STEPS = 3  # of playback after each use, because most effects need time to show
STORED = json.loads((ROOT / "tests/stored/files/links-2.json").read_bytes())


@pytest.fixture(scope="module")
def draw():
    """Return a function that sends a view to `use_drawing.mjs`, and returns the answer."""
    install_packages()
    command = ["node", "--no-warnings", Path(__file__).with_name("use_drawing.mjs")]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, encoding="utf-8", **pipes) as node:

        def ask(view, **more):
            request = {"recording": view.recording.to_plain(), **more}
            print(json.dumps(request), file=node.stdin, flush=True)
            return json.loads(node.stdout.readline())

        yield ask


@pytest.fixture(autouse=True)
def _whole_steps(monkeypatch):
    monkeypatch.setattr(watch, "TICK_WORK_SECONDS", float("inf"))


@contextmanager
def new_view(name):
    with ExitStack() as labs:
        view = LINKABLE_VIEWS[name](labs.enter_context, SEED)
        labs.callback(view.close)
        yield view


def commands_of(view):
    """Yield a command for each control and each menu item, and one for the prompt."""
    for control in (each for row in view.panel.rows for each in row):
        if control.kind == "button":
            yield {"type": "press", "control": control.name}
        elif control.kind != "progress":
            others = [each for each in control.values if each != control.value]
            value = {"check": not control.value, "text": "k", "number": 2}.get(control.kind)
            yield {"type": "set", "control": control.name, "value": others[0] if others else value}
    abilities = view.describe_controls()
    nodes = [name for name, _ in abilities.get("cli", {}).get("nodes", [])]
    for action in abilities.get("actions", []):
        node = (nodes or Monkey(view, SEED).hosts())[0]
        target = f"client - {node}" if action in fault_menu.LINK_ACTIONS else node
        yield {"type": "act", "target": target, "action": action}
    for node in nodes[:1]:
        yield {"type": "cli", "node": node, "line": "SET a 1"}


def loss_after(name, commands):
    """Send commands to a new view, and return how the state of its link differs, if it does."""
    with new_view(name) as view:
        reader = Monkey(view, SEED)
        for command in commands:
            reader.send(**command)
        reader.play_steps(STEPS)
        with opened(link_offer(view.recording)["fragment"]) as linked:
            try:
                assert facts(linked)["done"] == facts(view)["done"]
                # An experiment's link measures again, on a lab of its own.
                if view.recording.frames and not isinstance(view, ExperimentView):
                    assert_same_state(linked.recording.frames, view.recording.frames[-1])
            except AssertionError as error:
                return str(error)
    return None


def test_every_view_that_offers_a_link_has_a_sample():
    assert set(LINKABLE_VIEWS) == {each.class_name for each in VIEW_TYPES if each.resumes}


@pytest.mark.parametrize("name", sweep(list(LINKABLE_VIEWS), always=["RingView"]))
def test_link_has_the_effect_of_every_control(name, record_property):
    with new_view(name) as view:
        commands = list(commands_of(view))
    record_property("controls", len(commands))
    losses = {str(each): loss_after(name, [each]) for each in commands}
    assert not any(losses.values()), str({name: loss for name, loss in losses.items() if loss})


def press_main_button(reader):
    view = reader.view
    buttons = [x for x in view.featured if x in view.panel and view.panel[x].kind == "button"]
    for name in buttons[:1]:
        reader.press(name)


def split_unanswered(reader):
    reader.view.watch.split()


def answer_and_split(reader):
    reader.answer_partition_questions()
    reader.view.watch.split()


# Some gestures are offered only once something has happened.
SITUATIONS = [
    *((name, press_main_button) for name in LINKABLE_VIEWS),
    ("PartitionView", split_unanswered),
    ("PartitionView", answer_and_split),
]


@pytest.mark.parametrize(
    ("name", "prepare"), sweep(SITUATIONS, always=[("RingView", press_main_button)])
)
def test_link_has_the_effect_of_every_gesture(name, prepare, draw, record_property):
    with new_view(name) as view:
        reader = Monkey(view, SEED)
        prepare(reader)
        reader.play_steps(STEPS)
        used = draw(view, link=link_offer(view.recording))
    record_property("gestures", len(used["gestures"]))
    before, losses = set(used["picture"]), {}
    for gesture in used["gestures"]:
        after = set(gesture["picture"])
        if gesture["commands"]:
            losses[gesture["name"]] = loss_after(name, gesture["commands"])
        elif after != before:
            with opened(gesture["fragment"]) as linked:
                for command in draw(linked)["commands"]:  # what the drawing sends as it opens
                    linked.take(command)
                shown = set(draw(linked)["picture"])
            # Only what the gesture has changed, since a replay samples its counters at other times.
            losses[gesture["name"]] = (after - before - shown) | ((before - after) & shown)
    assert not any(losses.values()), str({name: loss for name, loss in losses.items() if loss})


@pytest.mark.parametrize(
    ("name", "look"),
    sweep(
        [
            ("BacklogView", {"opening": {"ring": False}}),
            ("TopologyView", {"link_alert_seconds": 120}),
            ("ClusterView", {"opening": {"growth": True}, "log_names": True}),
        ]
    ),
)
def test_link_has_the_picture_that_a_lesson_chose(name, look, draw):
    with new_view(name) as view:
        view.recorder.set_meta(**look)
        fragment = draw(view, link=link_offer(view.recording))["fragment"]
    with opened(fragment) as linked:
        assert {key: linked.recording.meta.get(key) for key in look} == look


@pytest.mark.parametrize("stored", STORED, ids=lambda each: each["change"])
def test_stored_link_of_format_2_restores_its_drawing(stored, draw):
    with opened(stored["link"]) as view:
        assert (type(view).__name__, facts(view)) == (stored["name"], stored["facts"])
        # The new link has only what the drawing has taken over from the stored one.
        copied = draw(view, offer=link_offer(view.recording))["fragment"]
    assert Link.parse(copied).drawing == stored["drawing"]
