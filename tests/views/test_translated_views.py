"""Every lab widget works in Chinese, and its lab takes the same course as in English."""

import json
import re
from contextlib import ExitStack

import pytest

from redislab.i18n import UNTRANSLATED_MARK, use_language
from redislab.labs.cluster.log_events import parse_cluster_event
from redislab.views.core import watch
from redislab.views.core.event_texts import event_cells
from redislab.views.core.links import Link
from redislab.views.resume import resume_link
from tests.tiers import sweep
from tests.views.monkey import exercise
from tests.views.sample_views import VIEW_FACTORIES

FACTORIES = {kind.__name__: make for kind, make in VIEW_FACTORIES.items()}
REAL_TIME_VIEWS = [name for name in FACTORIES if name.startswith("Attached")]
SIMULATED_VIEWS = [name for name in FACTORIES if name not in REAL_TIME_VIEWS]
FEW_MOVES, MANY_MOVES = 3, 40  # numbers of random actions
# Even a few actions on these take too long for CI.
SLOW_VIEWS = {
    *("OnCallView", "IncidentView", "ClusterView", "SentinelView", "FailoverView"),
    *("StackView", "ProxyView", "PartitionView", "BacklogView"),
}
SHORT_RUNS = [(name, FEW_MOVES) for name in SIMULATED_VIEWS if name not in SLOW_VIEWS]
LONG_RUNS = [(name, MANY_MOVES) for name in SIMULATED_VIEWS]
# Events that quote a log, a command or a directive, and the names and units in the others.
QUOTING_KINDS = re.compile(r"[+-].*|keepalived|command|config|n\d+: fail\??")
NAMES = re.compile(r"\w+[-:]\w+|\b(client|address|ms)\b")


@pytest.fixture(autouse=True)
def whole_steps(monkeypatch):
    """A busy machine must not cut steps short, or a seed would not repeat its run."""
    monkeypatch.setattr(watch, "TICK_WORK_SECONDS", float("inf"))


def numbers_in(data):
    """Return the numbers and booleans of JSON data, in order: all that isn't wording."""
    if isinstance(data, dict):
        data = list(data.values())
    if isinstance(data, list | tuple):
        return [number for each in data for number in numbers_in(each)]
    return [data] if isinstance(data, int | float) else []


def english_events(recording):
    """Return the lines of the event log that have English words of redislab's own."""
    found = []
    for event in recording.events:
        if not (QUOTING_KINDS.fullmatch(event.kind) or parse_cluster_event(event.detail)):
            cells = event_cells(recording.meta, event)
            if any(each.isascii() and re.search("[a-z]{2}", NAMES.sub("", each)) for each in cells):
                found.append(cells)
    return [cells for cells in found if UNTRANSLATED_MARK not in "".join(cells)]


def course(name, moves, language):
    """Use a view at random, and return everything about the run that no language may change."""
    with use_language(language):
        monkey = exercise(FACTORIES[name], 1, moves)
        recording = monkey.view.recording
        assert isinstance(monkey.view.text(), str)
    if language == "en":
        assert "event_texts" not in recording.meta
    else:
        assert english_events(recording) == []
    scenario = json.loads(recording.meta.get("scenario") or "{}")
    if recording.kind == "cache-size":  # its link has words about the trace, instead of the trace
        del scenario["made"]["name"], scenario["made"]["description"]
    controls = [each for row in monkey.view.panel.rows for each in row]
    return {
        "commands": monkey.sent,
        "answers": len(monkey.messages),
        "controls": [(each.name, each.value, each.values) for each in controls],
        "scenario": scenario,
        "events": [event.time for event in recording.events],
        "frames": [(frame.time, numbers_in(dict(frame.state))) for frame in recording.frames],
    }


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "moves"), sweep(SHORT_RUNS + LONG_RUNS, always=SHORT_RUNS))
def test_lab_takes_the_same_course_in_chinese(name, moves):
    assert course(name, moves, "zh") == course(name, moves, "en")


@pytest.mark.integration
@pytest.mark.parametrize("name", sweep(REAL_TIME_VIEWS))
def test_view_of_real_servers_works_in_chinese(name):
    with use_language("zh"):
        assert exercise(FACTORIES[name], 1, MANY_MOVES).sent


@pytest.mark.parametrize(("made_in", "opened_in"), [("zh", "en"), ("en", "zh")])
def test_link_opens_in_the_other_language(made_in, opened_in):
    with ExitStack() as labs:
        with use_language(made_in):
            view = FACTORIES["TopologyView"](labs.enter_context, 2)
            view.feature("kill -9", "heal all")
            for control in ("kill -9", "run 1 s"):
                view.take({"type": "press", "control": control})
            link = Link.of(view.recording)
            original = resume_link(link.fragment())
            labs.enter_context(original.lab)
        with use_language(opened_in):
            opened = resume_link(link.fragment())
            labs.enter_context(opened.lab)
        assert json.dumps(vars(link), ensure_ascii=False).isascii()
        assert opened.featured == ("kill -9", "heal all")
        assert opened.lab.events == original.lab.events
        assert opened.lab.events[-1].kind == "kill"
