"""Tests that the figures use the same categories, colors and fonts as the labs."""

import re

import pytest

from redislab import ReplicationLab
from redislab.cluster.election import STATES, Outcome
from redislab.views import election, spacetime
from redislab.views.core.assets import asset
from redislab.views.diagrams.figures import COLORS, FONT_FAMILY


def test_spacetime_arrows_have_the_categories_of_the_network_picture():
    with ReplicationLab("sim", replicas=1, seed=4) as lab:
        lab.client().set("a", 1)
        lab.run_for(0.1)
        arrows = [frame.state for frame in spacetime(lab).recording.frames]
    for text, categories in {
        "connects": {"connection"},
        "PING": {"ping"},
        "PSYNC": {"control"},
        "+FULLRESYNC": {"replication"},
        "data set": {"replication"},
        "SET a 1": {"request"},
        "SELECT 0 · SET a 1": {"replication"},
        "+OK": {"ok"},
    }.items():
        assert {each["category"] for each in arrows if each["text"].startswith(text)} == categories


def test_election_diagram_has_every_transition_and_ends_in_elected():
    edges = election().recording.meta["edges"]
    assert edges[0][0] == election().recording.meta["states"][0] == "idle"
    assert len(edges) == sum(len(state.transitions) for state in STATES.values())
    assert [edge for edge in edges if "elected" in edge] == [
        ["voting", Outcome.ELECTED.value, "elected"]
    ]


def luminance(color):
    channels = [byte / 255 for byte in bytes.fromhex(color[1:])]
    linear = [c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


@pytest.mark.parametrize("color", COLORS)
def test_chart_color_stands_out_in_both_themes(color):
    surfaces = re.search(r"--rl-surface: light-dark\((.*), (.*)\)", asset("redislab-view.css"))
    light, dark = map(luminance, surfaces.groups())
    assert (light + 0.05) / (luminance(color) + 0.05) >= 3
    assert (luminance(color) + 0.05) / (dark + 0.05) >= 3


def test_charts_use_the_font_of_the_views():
    assert f"--rl-sans: {FONT_FAMILY};" in " ".join(asset("redislab-view.css").split())


def test_diagram_without_a_run_has_no_steps_to_play():
    assert "pace" not in election().recording.meta
