"""The rates that lesson 1.2 draws, in its opening and on its dashboard."""

from redislab import SingleLab, Work
from redislab.lessons.measure.benchmark import promise_view
from redislab.views import BenchmarkDashboard
from tests.conventions.source_files import ROOT


def test_every_other_load_falls_short_of_the_rate_in_the_question():
    printed, *others = (frame.state for frame in promise_view(seed=1).recording.frames)
    lesson = (ROOT / "notebooks/01-measure/benchmark.ipynb").read_text(encoding="utf-8")
    assert lesson.count(f"{printed['rate']:,} requests per second") == 3
    assert all(each["rate"] < 0.9 * printed["rate"] for each in others)
    for each in others:  # Little's law
        assert each["rate"] * each["network_ms"] / 1000 < each["clients"]


def test_a_run_is_labeled_with_its_payload_only_if_it_sends_one():
    with SingleLab(work=Work()) as lab:
        dashboard = BenchmarkDashboard.of(lab, seconds=0.001)
        for test in ("SET", "INCR"):
            dashboard.start(test, clients=1, payload=64)
    labels = [run["label"] for run in dashboard.recording.meta["runs"]]
    assert labels == ["SET, 1 client, 64 bytes", "INCR, 1 client"]


def test_a_short_run_has_enough_frames_for_a_curve():
    with SingleLab(work=Work()) as lab:
        dashboard = BenchmarkDashboard.of(lab, seconds=0.004)
        dashboard.start("GET", clients=2)
    assert len(dashboard.recording.frames) >= 8
