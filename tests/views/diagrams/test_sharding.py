"""Tests for the data and the alternative text of the sharding and gossip charts."""

import pytest

from redislab.experiments.big_key import MigrationStall
from redislab.experiments.gossip import analysis
from redislab.ring import Placement, Server
from redislab.views.diagrams import sharding


def trace_points(figure):
    """Return the (x, y) points of each trace of a figure, by trace name."""
    return {trace.name: list(zip(trace.x, trace.y, strict=True)) for trace in figure.data}


def test_hit_rate_is_grouped_into_time_buckets():
    reads = {"ring": [(0.1, True), (0.2, False), (0.7, True)], "modulo": [(0.1, False)]}
    theory = {"ring": [(0.0, 0.75), (8.0, 0.9)], "modulo": [(0.0, 0.25), (8.0, 0.8)]}
    figure = sharding.hit_rates(reads, theory)
    assert trace_points(figure)["ring"] == [(0.25, 50.0), (0.75, 100.0)]
    assert trace_points(figure)["modulo, theory"] == [(0.0, 25.0), (8.0, 80.0)]
    assert "75% with ring, 25% with modulo" in figure.layout.meta["alt"]


def test_keys_are_plotted_at_their_hash_and_grouped_by_server():
    rule = Placement([Server("a", 1, 1), Server("b", 1, 1)], hash="md5")
    drawn = trace_points(sharding.places_of_keys({"md5": (rule, ["home", "news", "shop"])}))
    places = sorted(x for points in drawn.values() for x, _ in points)
    assert places == pytest.approx([0.611084816, 3.321058555, 3.363146832], abs=1e-6)
    assert {row for points in drawn.values() for _, row in points} == {"md5"}


def test_bus_traffic_chart_plots_model_and_measurements():
    model = [analysis.traffic(nodes, 1.0, seconds=1) for nodes in (3, 6)]
    drawn = trace_points(sharding.bus_messages({1.0: model}, measured=model[:1]))
    assert drawn["1 s"] == [(one.nodes, round(one.messages_per_node, 1)) for one in model]
    assert drawn["1 s, measured"] == drawn["1 s"][:1]


def test_migration_waits_are_plotted_for_source_and_target():
    stall = MigrationStall("live", "list", 20_000, 1, 0.3, 0.2, 0.1)
    figure = sharding.waits([stall])
    assert trace_points(figure) == {
        "list, source": [(20_000, 200.0)],
        "list, target": [(20_000, 100.0)],
    }
    assert figure.layout.xaxis.ticktext == ("20k",)
