"""What a prompt sends, allows and suggests, and how an experiment's view owns its lab."""

import pytest

from redislab import ReplicationLab, SingleLab
from redislab.i18n import use_language
from redislab.labs.internals import Internals
from redislab.views.core.channel import Channel
from redislab.views.core.display import View
from redislab.views.core.experiment_view import TYPING_SECONDS, ExperimentView
from redislab.views.core.prompt import Prompt, only_reads
from redislab.views.core.recording import Frame, Recorder
from redislab.views.core.script import scripted

NODE = "redis-6379"


def recorder():
    return Recorder("server", "", now=float, sample=dict)


@pytest.fixture
def lab():
    with SingleLab() as lab:
        yield lab


@pytest.mark.parametrize(
    ("line", "expected"),
    [("get a", True), ("cluster nodes", True), ("CLUSTER RESET", False), ("DEL info", False)],
)
def test_only_listed_commands_and_subcommands_count_as_reads(line, expected):
    assert only_reads(line) is expected


def test_someone_elses_servers_get_only_reads_and_have_no_log(lab, monkeypatch):
    prompt = Prompt(View(recorder()), lambda: lab)
    assert "without_log" not in prompt.to_plain(live=False)
    monkeypatch.setattr(Internals, "is_attached", True)
    with pytest.raises(ValueError, match="only inspects"):
        prompt.enter(NODE, "SET a 1")
    prompt.enter(NODE, "GET a")
    plain = prompt.to_plain(live=True)
    assert ([x["reply"] for x in plain["transcript"]], plain["without_log"]) == (["(nil)"], [NODE])


def test_a_prompt_is_sent_only_when_it_has_changed(lab):
    view, sent = View(recorder()), []
    Channel(view, sent.append)
    prompt = Prompt(view, lambda: lab)
    for _ in range(2):
        prompt.publish()
    assert [each["cli"]["nodes"] for each in sent] == [[[NODE, f"{NODE}>"]]]


def test_suggestions_follow_a_rule_through_all_frames_and_start_over_with_a_new_recorder(lab):
    def record(*lines):
        for line in lines:
            time = view.recorder.last.time + 1 if view.recorder.last else 0
            view.recorder.add(Frame(time, {"line": line}))
            prompt.note_frame()
        return [(time, line) for time, [[_, line]] in prompt.to_plain(live=False)["timeline"]]

    view = View(recorder())
    prompt = Prompt(view, lambda: lab)
    view.recorder.add(Frame(0, {"line": "A"}))
    view.recorder.add(Frame(1, {"line": "A"}))
    prompt.keep_suggesting(lambda frame: [(NODE, frame.state["line"])])
    assert record("B", "B") == [(0, "A"), (2, "B")]
    prompt.restore({"controls": {"cli": {"suggestions": [[NODE, "stored"]]}}})
    assert prompt.suggestions == [(NODE, "B")]
    view.show(recorder())
    prompt.note_frame()
    assert record("C") == [(0, "C")]


@pytest.mark.parametrize(
    ("value", "shown"), [("é" * 20, "é" * 20), ("é" * 21, "é" * 20 + "…"), ("\x85", None)]
)
def test_a_note_spells_out_at_most_twenty_printable_characters(lab, value, shown):
    lab.client().set("a", value)
    prompt = Prompt(View(recorder()), lambda: lab)
    with use_language("zh"):
        prompt.enter(NODE, "GET a")
        [entry] = prompt.to_plain(live=True)["transcript"]
    assert f"“{shown}”" in entry["note"] if shown else "note" not in entry


class Experiment(ExperimentView):
    def __init__(self, lab):
        self._attach_lab(lab)
        super().__init__(recorder())

    @classmethod
    def _in_simulation(cls):
        return cls(ReplicationLab(replicas=1))

    @scripted
    def measure(self):
        self.lab.client().incr("runs")


@pytest.mark.parametrize("runs", [0, 2])
def test_a_take_over_repeats_the_runs_says_so_and_closes_only_its_own_lab(lab, runs):
    original = Experiment(lab)
    for _ in range(runs):
        original.measure()
    copy = Experiment.from_script({"made": {}, "steps": original.script.steps}, 0)
    assert int(copy.lab.client().get("runs") or 0) == runs
    assert ("repeated in a simulation" in copy.describe_controls()["hint"]) is bool(runs)
    for view in (original, copy):
        view.close()
    assert [view.run_action("measure", view.measure) for view in (original, copy)] == [True, False]
    assert copy.panel.last_error[1] == "The lab is closed; run its cell again."


def test_a_command_takes_time_to_type_in_a_simulated_experiment(lab):
    view, began = Experiment(lab), lab.now
    view.take({"type": "cli", "node": NODE, "line": "PING"})
    assert lab.now - began == pytest.approx(TYPING_SECONDS, abs=0.1)
    assert view.cell_thread_only
