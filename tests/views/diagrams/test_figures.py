"""Tests for benchmark recordings and charts, using hand-built results."""

import pytest

from redislab.benchmark.histogram import Histogram
from redislab.benchmark.results import Result, Window
from redislab.benchmark.settings import settings_for
from redislab.views.core.static_html import recording_html
from redislab.views.diagrams import figures
from redislab.views.lessons.benchmark import RunsRecorder, coarse_buckets, label_of


def make_result(clients: int = 50) -> Result:
    windows = tuple(
        Window(at * 0.5, 0.5, 4, Histogram.of([100, 200, 200, 5000], digits=2)) for at in range(3)
    )
    whole = Histogram.of([100, 200, 200, 5000] * 3, digits=2)
    return Result(settings_for("SET", clients=clients), 12, 1.5, whole, windows)


def test_histogram_has_ten_buckets_per_decade():
    assert coarse_buckets(Histogram.of([100, 100, 1000])) == [(20, 2), (30, 1)]


def test_runs_are_recorded_consecutively_with_their_labels():
    runs = RunsRecorder()
    for result in (make_result(), make_result(200)):
        runs.begin(label_of(result.settings))
        for window in result.windows:
            runs.add(window)
    recording = runs.recorder.recording
    assert [frame.time for frame in recording.frames] == [0.5, 1.0, 1.5, 2.0, 2.5, 3.0]
    last = recording.frames[-1].state
    assert (last["run"], last["requests"], last["errors"]) == (1, 12, 0)
    assert last["rps"] == 8.0
    assert label_of(settings_for("SET", clients=1)) == "SET, 1 client"
    assert [run["label"] for run in recording.meta["runs"]] == [
        "SET, 50 clients",
        "SET, 200 clients",
    ]
    assert "SET, 200 clients" in recording_html(recording)
    with pytest.raises(ValueError, match="begin"):
        RunsRecorder().add(make_result().windows[0])


def test_every_figure_has_a_title_and_alt_text():
    runs = {"one": make_result(), "two": make_result(200)}
    drawn = [figures.throughput(runs), figures.latency(runs), figures.waiting(runs)]
    for figure in drawn:
        assert figure.layout.title.text
        assert len(figure.layout.meta["alt"]) > 20
        assert "http" not in figure.to_json()


def test_the_latency_curve_rises_and_ends_at_the_maximum():
    curve = figures.latency_curve(make_result())
    assert [ms for _, ms in curve] == sorted(ms for _, ms in curve)
    assert curve[-1][1] == pytest.approx(5.0, rel=0.02)


def test_log_axis_has_ticks_at_round_numbers():
    wide = figures._log_axis([0.1, 900.0])
    assert wide["ticktext"] == ["0.1", "1", "10", "100", "1000"]
    short = figures._log_axis([0.4, 0.0, 1.2])
    assert short["ticktext"] == ["0.1", "0.2", "0.5", "1", "2", "5", "10", "20", "50"]


def test_alt_text_reports_the_peak_of_waiting_requests():
    window = Window(0.0, 0.5, 4, Histogram.of([100] * 4, digits=2), waiting=17)
    one = Result(settings_for("GET"), 4, 0.5, window.histogram, (window,))
    assert "open loop: at most 17" in figures.waiting({"open loop": one}).layout.meta["alt"]
