"""Recordings of earlier releases are read whole, and become live again."""

import json
import lzma
from pathlib import Path

import pytest

from redislab.views.core.recording import Recording
from redislab.views.core.script import ADDRESSES_BY_VERSION
from redislab.views.resume import resume_recording, resume_scenario
from tests.views.link_samples import lab_of

RECORDINGS = sorted((Path(__file__).with_name("files") / "recordings").iterdir())


def read(path):
    return lzma.decompress(path.read_bytes()).decode()


def steps(recording):
    """Return what was done in a recording's view script or scenario, without the polls."""
    run = json.loads(recording.meta["scenario"])
    return [
        {name: value for name, value in each.items() if name != "at"}
        for each in run.get("steps") or run["actions"]
        if each["do"] not in {"look", "ask"}
    ]


def moments(recording):
    """Return where and when the events happened. A view may word them differently today."""
    return {(each.node, round(each.time, 1)) for each in recording.events}


@pytest.mark.parametrize("path", RECORDINGS, ids=lambda path: path.name)
def test_recording_keeps_its_frames_and_repeats_its_steps(path):
    text = read(path)
    stored = Recording.from_json(text)
    assert stored.to_json() == text
    assert steps(stored)
    view = resume_recording(text)
    try:
        resumed = view.recording
        assert (resumed.kind, steps(resumed)) == (stored.kind, steps(stored))
        assert moments(stored) <= moments(resumed)
        assert view.html
        # Saved again, a script keeps its version, and so its addresses.
        before, after = (json.loads(each.meta["scenario"]) for each in (stored, resumed))
        assert "steps" not in before or after["version"] == before["version"]
    finally:
        if lab := lab_of(view):
            lab.close()
        view.close()


def test_every_version_of_view_scripts_has_a_recording():
    runs = [json.loads(json.loads(read(path))["meta"]["scenario"]) for path in RECORDINGS]
    assert {run["version"] for run in runs if "steps" in run} == set(ADDRESSES_BY_VERSION)


@pytest.mark.end_to_end
@pytest.mark.parametrize(("version", "host"), [(1, "127.0.0.1"), (2, "192.0.2.1")])
def test_view_script_keeps_the_addresses_of_its_version(version, host):
    script = {"version": version, "made": {"name": "readonly", "seed": 1}, "steps": []}
    view = resume_scenario("incident", json.dumps(script))
    with lab_of(view) as lab:
        assert {node.host for node in lab.nodes.values()} == {host}
        assert json.loads(view.recording.meta["scenario"])["version"] == version
    view.close()
