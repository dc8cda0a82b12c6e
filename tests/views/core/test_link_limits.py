"""A link works right up to each of its limits, and keeps only the controls that it needs."""

import base64
import json
import zlib

import pytest

from redislab.views.core import links
from redislab.views.core.link_limits import NODES_MAX, SECONDS_MAX, LinkError, check_run
from redislab.views.core.links import Link
from redislab.views.core.recording import Frame, Recording

RUN = {"version": 1, "made": {}, "steps": []}


def link_of(time=None, **controls):
    frames = (Frame(1.5, {}), Frame(4, {}))
    meta = {"scenario": json.dumps(RUN), "controls": controls}
    return Link.parse(Link.of(Recording("ring", "", frames, meta=meta), time).fragment())


@pytest.mark.parametrize(("time", "moment"), [(None, 4), (0, 0), (SECONDS_MAX, SECONDS_MAX)])
def test_a_link_leads_to_its_moment_or_to_the_end(time, moment):
    assert link_of(time) == Link("ring", RUN, moment, begins=1.5)


def test_a_timeline_begins_within_the_limit():
    for begins in (0, SECONDS_MAX):
        assert Link("ring", RUN, 0, begins=begins).begins == begins
    for begins in (-1, SECONDS_MAX + 1, True):
        with pytest.raises(LinkError, match="damaged"):
            Link("ring", RUN, 0, begins=begins)


def test_a_link_keeps_the_controls_that_were_chosen_and_nothing_else():
    kept = {"featured": ["a"] * 50, "guided": True, "cli": {"suggestions": [["node", "PING"]]}}
    assert link_of(**kept, selected=[None], rows=[[]]).controls == kept


@pytest.mark.parametrize(
    "controls",
    [
        {"featured": ["a"] * 51},
        {"featured": "a"},
        {"featured": ["a", 1]},
        {"cli": []},
        {"cli": {"suggestions": [["node", "PING"], ["node"]]}},
    ],
)
def test_malformed_controls_are_refused(controls):
    with pytest.raises(LinkError, match="damaged"):
        link_of(**controls)


@pytest.mark.parametrize("limit", ["LINK_CHARACTERS_MAX", "INFLATED_BYTES_MAX"])
def test_a_link_of_exactly_the_largest_size_is_read(monkeypatch, limit):
    link = Link("ring", RUN, 1)
    fragment = link.fragment()
    plain = zlib.decompress(base64.urlsafe_b64decode(fragment.removeprefix("v1-1-") + "=="))
    size = len(fragment if limit == "LINK_CHARACTERS_MAX" else plain)
    monkeypatch.setattr(links, limit, size)
    assert Link.parse(fragment) == link
    monkeypatch.setattr(links, limit, size - 1)
    with pytest.raises(LinkError, match=r"too (long|large)"):
        Link.parse(fragment)


def test_a_link_that_is_cut_anywhere_is_called_incomplete():
    fragment = Link("ring", RUN, 1).fragment()
    for length in range(len("v1-"), len(fragment)):
        with pytest.raises(LinkError, match="incomplete"):
            Link.parse(fragment[:length])


def test_a_run_may_have_exactly_the_most_nodes():
    check_run(RUN | {"made": {"nodes": NODES_MAX}}, 0)
    with pytest.raises(LinkError, match=f"at most {NODES_MAX} nodes"):
        check_run(RUN | {"made": {"nodes": NODES_MAX + 1}}, 0)


@pytest.mark.parametrize("wrong", [{"do": 1}, {"with": {}}, {"named": []}])
def test_each_part_of_a_step_must_have_its_type(wrong):
    step = {"at": 0, "do": "add", "with": []}
    check_run(RUN | {"steps": [step]}, 0)
    with pytest.raises(LinkError, match="a step is malformed"):
        check_run(RUN | {"steps": [step | wrong]}, 0)


def test_a_scenarios_nodes_are_those_at_its_start_and_those_that_it_adds():
    def run(added):
        actions = [{"at": 0, "do": "add_replica", "a": "redis-6379"}] * added
        start = {"version": 2, "lab": "replication", "seed": 0, "setup": {"replicas": 1}}
        return start | {"seconds": 1, "actions": actions}

    check_run(run(NODES_MAX - 2), 0)
    with pytest.raises(LinkError, match=f"at most {NODES_MAX} nodes"):
        check_run(run(NODES_MAX - 1), 0)
