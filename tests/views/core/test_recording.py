"""Tests for recordings of lab runs: JSON round trips, frame limits, and HTML output."""

import pytest

from redislab.views.core.recording import Frame, Recorder, Recording
from redislab.views.core.static_html import for_site, page_html, recording_html
from redislab.worlds.base import Event


def sample_recording() -> Recording:
    return Recording(
        "server",
        "One <node>",
        (Frame(0.0, {"keys": 1, "up": True}), Frame(1.5, {"keys": 2, "up": True})),
        (Event(1.0, "redis-6379", "kill", "</script>"),),
        {"node": "redis-6379"},
    )


def test_recording_round_trips_through_deterministic_json():
    one = sample_recording()
    restored = Recording.from_json(one.to_json())
    assert restored == one
    assert restored.to_json() == one.to_json()
    assert one.seconds == 1.5


@pytest.mark.parametrize("text", ["[]", '{"version": 99}', '{"version": 1, "kind": "server"}'])
def test_invalid_recording_json_is_rejected(text):
    with pytest.raises(ValueError, match="not a redislab recording"):
        Recording.from_json(text)


def test_time_does_not_run_backwards():
    recorder = Recorder("server", "t", now=lambda: 0.0, sample=dict)
    recorder.add(Frame(2.0, {}))
    with pytest.raises(ValueError, match="after one at"):
        recorder.add(Frame(1.0, {}))


def test_fragment_escapes_its_data_and_has_a_fallback():
    fragment = recording_html(sample_recording())
    data = fragment.partition('<script type="application/json">')[2].partition("</script>")[0]
    assert (
        Recording.from_json(data) == sample_recording()
    )  # the event's "</script>" did not end the script
    assert 'aria-label="One &lt;node&gt;"' in fragment
    assert "<table>" in fragment
    assert "http://" not in fragment.replace("http://www.w3.org/", "")
    assert recording_html(sample_recording(), inline=False) in page_html(
        sample_recording()
    ).replace(fragment, recording_html(sample_recording(), inline=False))


def test_for_site_replaces_widgets_with_html():
    widget = "application/vnd.jupyter.widget-view+json"
    lean = recording_html(sample_recording(), inline=False)
    data = {widget: {"model_id": "1"}, "text/html": recording_html(sample_recording())}
    alone = {widget: {"model_id": "2"}}
    notebook = {
        "metadata": {"widgets": {}, "kernelspec": {}},
        "cells": [{"outputs": [{"data": data}, {"data": alone}, {"text": "x"}]}, {}],
    }
    for_site(notebook)
    assert data == {"text/html": lean}
    assert alone == {widget: {"model_id": "2"}}  # nothing to show instead: left for the build
    assert notebook["metadata"] == {"kernelspec": {}}
