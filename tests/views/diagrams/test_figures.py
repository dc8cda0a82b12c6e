"""Tests for benchmark recordings and charts, using hand-built results."""

import pytest

from redislab.benchmark.histogram import Histogram
from redislab.benchmark.results import Result, Window
from redislab.benchmark.settings import settings_for
from redislab.experiments.replica_outage import Outage
from redislab.views.core.static_html import recording_html
from redislab.views.diagrams import figures
from redislab.views.lessons.benchmark import RunsRecorder, coarse_buckets, label_of, runs_recording


def make_result(clients: int = 50) -> Result:
    windows = tuple(
        Window(at * 0.5, 0.5, 4, Histogram.of([100, 200, 200, 5000], digits=2)) for at in range(3)
    )
    whole = Histogram.of([100, 200, 200, 5000] * 3, digits=2)
    return Result(settings_for("SET", clients=clients), 12, 1.5, whole, windows)


def test_histogram_has_ten_buckets_per_decade():
    assert coarse_buckets(Histogram.of([100, 100, 1000])) == [(20, 2), (30, 1)]


def test_runs_are_recorded_consecutively_with_their_labels():
    recording = runs_recording([make_result(), make_result(200)])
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
    plans = {"mine": figures.plan_capacity(peak_qps=2e7, node_qps=1e5, data_bytes=7e13,
                                           node_bytes=6.4e10)}  # fmt: skip
    drawn = [
        figures.throughput(runs),
        figures.latency(runs),
        figures.littles_law(runs),
        figures.sweep(list(runs.values()), "clients"),
        figures.waiting(runs),
        figures.capacity(plans),
    ]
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


def test_capacity_plan_uses_the_largest_requirement():
    plan = figures.plan_capacity(
        peak_qps=1e6, node_qps=1e5, data_bytes=1e12, node_bytes=1e11, headroom=0.5
    )
    assert plan.needs == {"requests at the peak": 20, "data in memory": 20}
    assert plan.nodes == 20
    with pytest.raises(ValueError, match="headroom"):
        figures.plan_capacity(peak_qps=1, node_qps=1, data_bytes=1, node_bytes=1, headroom=0)


def test_read_scaling_is_capped_by_the_write_share():
    figure = figures.read_scaling(1000, measured={0.2: {1: 1240, 8: 4900}}, shares=(0.2,))
    line, points = figure.data
    assert (line.y[0], line.y[-1]) == (1250, 5000)
    assert points.y == (1240, 4900)
    assert "1,250 with one replica, 5,000 with 8" in figure.layout.meta["alt"]


def test_outage_map_plots_each_outage_and_the_predicted_boundary():
    outages = [
        Outage(2, 50_000, 100_000, "not noticed", 100_000, 0.1),
        Outage(10, 50_000, 575_000, "partial", 575_000, 1.5),
        Outage(50, 50_000, 2_575_000, "full", 9_000_000, 1.5),
    ]
    figure = figures.outage_map(outages, backlog_bytes=2**20, reconnect_seconds=1.5)
    *points, rule = figure.data
    assert [one.x for one in points] == [(2,), (10,), (50,)]
    assert rule.x[-1] == pytest.approx(50)
    assert rule.y[-1] == pytest.approx(1048.576 / 51.5)
    assert "partial: 1, full: 1" in figure.layout.meta["alt"]
