"""A measurement starts from a settled lab, whatever ran or broke before it."""

import re
from contextlib import ExitStack
from itertools import product
from typing import ClassVar

import pytest

from redislab import ReplicationLab
from redislab.views import BenchmarkDashboard, StaleReadMeter
from redislab.views.core.experiment_view import ExperimentView
from tests.views.sample_views import VIEW_FACTORIES

MEASURING_WORDS = re.compile(r"measur|benchmark|trial|experiment", re.IGNORECASE)


class Meter:
    """With a second replica, as in the lesson, because that one answers a WAIT first."""

    heavy: ClassVar = {"lag": 0.5, "writes to a key": 1.0}
    light: ClassVar = {"lag": 0.0, "writes to a key": 50.0}

    @staticmethod
    def create(keep):
        return StaleReadMeter(keep(ReplicationLab(replicas=2)), seconds=0.5, keys=3)

    @staticmethod
    def results(view):
        return [(run.reads.share, run.reads.reads) for run in view.runs]


class Dashboard:
    heavy: ClassVar = {"test": "MSET", "clients": 50, "payload (bytes)": 2048, "pipeline": 8}
    light: ClassVar = {"test": "SET", "clients": 5, "payload (bytes)": 3, "pipeline": 1}

    @staticmethod
    def create(keep):
        view = BenchmarkDashboard.from_script(
            {"made": {"seed": 1, "seconds": 0.01}, "steps": []}, 0
        )
        keep(view.lab)
        return view

    @staticmethod
    def results(view):
        return [(run.throughput, run.p50_ms) for run in view.runs.totals]


CASES = {StaleReadMeter: Meter, BenchmarkDashboard: Dashboard}


def measuring_buttons(view):
    """Return the buttons of an experiment, and any others whose words promise a measurement."""
    return [
        each.name
        for row in view.panel.rows
        for each in row
        if each.kind == "button"
        and each.name != "Stop"
        and (isinstance(view, ExperimentView) or MEASURING_WORDS.search(each.name + each.hint))
    ]


def measure(view, settings, index=0):
    """Set the fields and press a measuring button; return the error line."""
    for name, value in settings.items():
        view.take({"type": "set", "control": name, "value": value})
    view.take({"type": "press", "control": measuring_buttons(view)[index]})
    return view.panel.last_error[1]


def result_after(case, keep, earlier, settings, index=0):
    view = case.create(keep)
    for each in (*earlier, settings):
        assert measure(view, each, index) == ""
    assert len(case.results(view)) == len(earlier) + 1
    return case.results(view)[-1]


@pytest.fixture
def keep():
    with ExitStack() as labs:
        yield labs.enter_context


@pytest.mark.end_to_end
def test_a_second_measurement_matches_one_on_a_fresh_lab(keep):
    found = {}
    for kind, factory in VIEW_FACTORIES.items():
        if not kind.__module__.startswith("redislab.attached."):  # these need real servers
            with ExitStack() as labs:
                if buttons := measuring_buttons(factory(labs.enter_context, 1)):
                    found[kind] = buttons
    assert set(found) == set(CASES), "a view with a button to measure needs a row in CASES"
    for kind, case in CASES.items():
        for index, button in enumerate(found[kind]):
            for first, second in ((case.heavy, case.light), (case.light, case.heavy)):
                fresh = result_after(case, keep, [], second, index)
                again = result_after(case, keep, [first], second, index)
                assert again == pytest.approx(fresh, rel=0.03), (button, second)


@pytest.mark.parametrize(
    ("case", "node", "line"),
    [
        (Meter, "redis-6380", "CLIENT PAUSE 3000"),
        (Meter, "redis-6379", "CLIENT KILL TYPE replica"),
        (Dashboard, "redis-6379", "CLIENT PAUSE 3000 WRITE"),
    ],
)
def test_a_measurement_waits_for_the_end_of_a_passing_fault(keep, case, node, line):
    settings = case.light | ({"lag": 0.5} if case is Meter else {})
    view = case.create(keep)
    view.take({"type": "cli", "node": node, "line": line})
    assert measure(view, settings) == ""
    assert case.results(view) == [pytest.approx(result_after(case, keep, [], settings), rel=0.03)]


def test_the_meter_refuses_a_replica_that_has_left_until_it_is_back(keep):
    view = Meter.create(keep)
    master = view.lab.master
    view.take({"type": "cli", "node": "redis-6380", "line": "REPLICAOF NO ONE"})
    assert "redis-6380 doesn't get the master's writes" in measure(view, Meter.light)
    assert not view.runs
    view.lab.follow(view.replica, master)
    assert measure(view, Meter.light) == ""
    assert view.runs[-1].reads.stale == 0


@pytest.mark.end_to_end
def test_a_benchmark_obeys_littles_law_at_every_corner_of_its_sliders(keep):
    view = BenchmarkDashboard.from_script({"made": {"seed": 1, "seconds": 0.8}, "steps": []}, 0)
    keep(view.lab)
    sliders = [each for row in view.panel.rows for each in row if each.kind == "slider"]
    corners = product(*((each.values[0], each.values[-1]) for each in sliders))
    refused = []
    for values in (*corners, (50, 65536, 16)):  # and the lesson's run with large values
        load = {each.name: value for each, value in zip(sliders, values, strict=True)}
        if measure(view, {"test": "GET", **load}):
            refused.append(values)
            continue
        run = view.runs.totals[-1]
        in_flight = run.throughput * run.p50_ms / 1000
        assert in_flight == pytest.approx(load["clients"] * load["pipeline"], rel=0.05), load
    assert refused == [(500, 65536, 64)]  # 2 GB in flight
    assert "batch would carry 105 MB" in measure(view, {"test": "LRANGE_100", "clients": 1})
