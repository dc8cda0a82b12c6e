"""Links of every kind of lab open the same run, and those that can't be opened say why."""

import html
import json
import re
from contextlib import ExitStack
from dataclasses import replace
from itertools import pairwise

import pytest

from redislab import ReplicationLab, SentinelLab, SingleLab
from redislab.caching import Application
from redislab.caching.strategies import strategy
from redislab.labs.scenarios.client_traffic import encode_traffic
from redislab.views import RingView, resume
from redislab.views.core import link_limits, links, watch
from redislab.views.core.channel import Channel
from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.link_limits import LinkError
from redislab.views.core.links import Link, link_offer
from redislab.views.core.watch import SAMPLE_SECONDS
from tests.conventions.source_files import ROOT
from tests.tiers import sweep
from tests.views.link_samples import (
    ALL_KINDS,
    LINKABLE_VIEWS,
    STORED,
    assert_same_state,
    facts,
    kinds_of,
    opened,
    packed,
)
from tests.views.monkey import Monkey

SERVER = "redis-6379"


def scenario(*actions, lab="single", **more):
    run = {"version": 2, "lab": lab, "actions": [{"at": 0.5, **each} for each in actions], **more}
    return {"kind": {"single": "server", "ring": "proxy"}.get(lab, lab), "run": run}


def script(kind, *steps, made=(), **more):
    steps = [{"at": 0, "with": [], **each} for each in steps]
    return {"kind": kind, "run": {"version": 1, "made": dict(made), "steps": steps, **more}}


def typed(line):
    return {"do": "cli", "a": SERVER, "b": "client", "options": {"command": line}}


def sent(data):
    return {"do": "say", "a": SERVER, "options": encode_traffic(1, data)}


def copy_link(view, time=None):
    """Press "Copy link" as a front end does, and return Python's answer."""
    messages = []
    channel = Channel(view, messages.append)
    channel.take({"type": "link", "time": time})
    channel.close()
    (answer,) = (each for each in messages if each["type"] == "link")
    return answer


# -- links that work -----------------------------------------------------------------------------


def test_every_kind_has_a_stored_link():
    missing = ALL_KINDS - {kind for each in STORED for kind in kinds_of(each["link"])}
    assert not missing, "run: python -m tests.views.link_samples"


@pytest.mark.end_to_end
@pytest.mark.parametrize("stored", STORED, ids=lambda each: each["name"])
def test_stored_link_opens_the_same_run(stored):
    with opened(f"https://example.org/book/run.html?embed#{stored['link']}") as view:
        assert type(view).__name__ == stored["name"]
        assert facts(view) == stored["facts"]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "seed"),
    sweep(
        [(name, seed) for name in LINKABLE_VIEWS for seed in range(1, 7)],
        always=[("SentinelView", 1), ("IncidentView", 1)],
    ),
)
def test_link_opens_the_same_state_after_random_controls(name, seed, monkeypatch):
    monkeypatch.setattr(watch, "TICK_WORK_SECONDS", float("inf"))
    with ExitStack() as labs:
        view = LINKABLE_VIEWS[name](labs.enter_context, seed)
        labs.callback(view.close)  # some views own their lab
        Monkey(view, seed).play(10)
        linked = labs.enter_context(opened(copy_link(view)["fragment"]))
        assert type(linked) is type(view)
        assert linked.describe_controls()["featured"] == view.describe_controls()["featured"]
        assert facts(linked)["done"] == facts(view)["done"]
        if isinstance(view, ExperimentView):  # it measures again, on a lab of its own
            return
        assert facts(linked)["nodes"] == facts(view)["nodes"]
        before, after = view.recording.frames, linked.recording.frames
        assert after[0].time == pytest.approx(before[0].time, abs=SAMPLE_SECONDS)
        assert after[-1].time == pytest.approx(before[-1].time, abs=SAMPLE_SECONDS)
        assert_same_state(after, before[-1])


def test_link_of_a_rewound_lab_stops_before_later_actions():
    with SingleLab() as lab:
        view = lab.view()
        view.suggest((SERVER, "DBSIZE"))
        view.watch.run_for(2)
        view.watch.kill()
        with opened(copy_link(view, 1.5)["fragment"]) as linked:
            assert linked.watch.lab.now == pytest.approx(1.5, abs=0.01)
            assert facts(linked)["nodes"] == {SERVER: "running"}
            assert linked.describe_controls()["cli"]["suggestions"] == [[SERVER, "DBSIZE"]]


def test_link_of_a_fork_can_be_rewound_to_before_the_fork():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        view = lab.view()
        view.watch.run_for(2)
        view.fork()
        view.watch.kill("redis-1")
        view.watch.run_for(1)
        with opened(copy_link(view)["fragment"]) as linked:
            times = [frame.time for frame in linked.recording.frames]
            assert max(b - a for a, b in pairwise(times)) < 2 * SAMPLE_SECONDS
            assert times[0] == pytest.approx(view.recording.frames[0].time, abs=0.01)
            same = view.lab.scenario().actions[:-1]  # the last polls merge with the link's own
            assert linked.lab.scenario().actions[: len(same)] == same


def test_long_writes_have_frames_and_do_not_delay_later_actions():
    with ReplicationLab(replicas=1) as lab:
        view = lab.view()
        view.watch.run_for(4, 1000)
        view.fork(2.0)  # in the middle of the writes
        view.watch.kill(SERVER)
        view.watch.run_for(5)
        with opened(copy_link(view)["fragment"]) as linked:
            (kill,) = (each for each in linked.recording.events if each.kind == "kill")
            assert kill.time == pytest.approx(2.0, abs=0.01)
            assert sum(frame.time < kill.time for frame in linked.recording.frames) > 4
            assert (
                linked.lab.client("redis-6380").dbsize() == view.lab.client("redis-6380").dbsize()
            )


def test_button_writes_new_keys_after_a_link_is_opened():
    with SingleLab() as lab:
        view = lab.view()
        view.watch.write_keys(20)
        with opened(copy_link(view)["fragment"]) as linked:
            linked.watch.write_keys(20)
            assert linked.watch.lab.client().dbsize() == 40


def test_recording_carries_its_link_and_names_stay_text():
    view = RingView(['"><b>', "B"], sample=10, title="</script><b>")
    attribute = re.search(r'data-link="([^"]*)"', view.html)[1]
    with opened(json.loads(html.unescape(attribute))["fragment"]) as linked:
        assert linked.ring.nodes == view.ring.nodes
        assert linked.recording.title == "</script><b>"
        assert "<b>" not in linked.html


def test_no_drawing_parses_text_as_html():
    """So no name, key, title or caption in a link can become markup."""
    scripts = [*(ROOT / "redislab/views/static").glob("*.js"), ROOT / "book/alive/run.mjs"]
    sinks = r"innerHTML|outerHTML|insertAdjacentHTML|DOMParser|ContextualFragment|srcdoc|\beval\("
    assert [each.name for each in scripts if re.search(sinks, each.read_text("utf-8"))] == []


def test_link_survives_wrapping_and_percent_encoding():
    fragment = STORED[0]["link"]
    mangled = f"{fragment[:40]}%0A{fragment[40:80]}\n {fragment[80:]}".replace("-", "%2D")
    assert Link.parse(mangled) == Link.parse(fragment)


@pytest.mark.parametrize(
    "end", [*'.,"。、」》”…*`}_-', ").", "%3E", "%E3%80%82", "。然后看 redis-1。", ".Then", "'s"]
)
def test_link_survives_the_punctuation_of_its_sentence(end):
    # Base64 ends in three ways.
    for fragment in {
        len(each["link"].split("-", 2)[2]) % 4: each["link"] for each in STORED
    }.values():
        assert Link.parse(fragment + end) == Link.parse(fragment)


# -- runs that can't be linked -------------------------------------------------------------------


def test_own_code_is_not_linked():
    with SingleLab() as lab:
        code = strategy("cache-aside")
        view = Application(lab, code.get, code.update).view()
        assert "your own code" in copy_link(view)["problem"]


def test_typed_script_is_not_linked():
    with SingleLab() as lab:
        view = lab.view()
        view.take({"type": "cli", "node": SERVER, "line": "EVAL 'return 1' 0"})
        assert "can't carry code" in copy_link(view)["problem"]


@pytest.mark.integration
def test_real_servers_are_not_linked():
    with SingleLab("live") as lab:
        assert "real servers" in copy_link(lab.view())["problem"]


def test_long_link_is_not_offered(monkeypatch):
    monkeypatch.setattr(links, "LINK_CHARACTERS_MAX", 100)
    assert "too long" in link_offer(RingView(sample=10).recording)["problem"]


def test_recording_with_a_broken_scenario_still_renders():
    recording = replace(RingView(sample=10).recording, meta={"scenario": "["})
    assert "invalid" in link_offer(recording)["problem"]


# -- links that can't be opened ------------------------------------------------------------------

GOOD = packed(scenario())
DRAWN = replace(Link.parse(GOOD), drawing={"seconds": 5, "rate": 1000}).fragment()
WRITE = {"do": "write", "rate": 1e6}
RESP_SCRIPT_LOAD = b"*3\r\n$6\r\nscript\r\n$4\r\nload\r\n$8\r\nreturn 1\r\n"
BUTTON = {"label": "x", "do": "command", "with": ["EVAL 1 0"], "named": {}, "hint": ""}
BAD_LINKS = {
    "not a link": ["", "limits", GOOD[1:]],
    "format 3": [f"v3{GOOD[2:]}"],
    "incomplete": [
        "v1-",
        "v1-14.5",
        GOOD[:20],
        GOOD[:-1],
        f"{GOOD[:-1]}。",
        DRAWN[:12],
        DRAWN[:-1],
    ],
    "damaged": [
        f"{DRAWN[:10]}{DRAWN[11:]}",
        f"{GOOD[:30]}{GOOD[31:]}",
        f"{GOOD[:30]}<b>{GOOD[30:]}",
        packed({"kind": "../shell", "run": {}}),
        packed(scenario() | {"controls": {"featured": [{}]}}),
        packed(scenario() | {"begins": "0"}),
    ],
    "too long": [GOOD + "A" * links.LINK_CHARACTERS_MAX],
    "2,000,000 bytes": [packed(b" " * (links.INFLATED_BYTES_MAX + 1))],
    "3,600 seconds": [
        packed(scenario(), time="3601"),
        packed(scenario(seconds=86_400)),
        packed(script("gossip", {"do": "add", "at": 1e9})),
    ],
    "64 nodes": [
        packed(scenario(lab="cluster", setup={"masters": 40})),
        packed(scenario(*[{"do": "add_shard"}] * 64, lab="ring")),
        packed(scenario(*[{"do": "start_node"}] * 64, lab="cluster", version=3)),
        packed(script("gossip", made={"nodes": 5000})),
    ],
    "10,000 steps": [packed(script("gossip", *[{"do": "add"}] * 10_001))],
    "20,000 requests per second": [
        packed(scenario(WRITE)),
        packed(script("byhand", lab=scenario(WRITE)["run"])),
    ],
    "bytes of client traffic": [packed(scenario(*[sent(bytes(9_000_000))] * 2))],
    "can't carry code": [
        *(
            packed(scenario(typed(line)))
            for line in (
                "eval 'return 1' 0",
                "-r 2 EVAL_RO 'return 1' 0",
                'EV"\\x41L" "return 1" 0',
                "FUNCTION 'LOAD' x",
                "function restore x",
            )
        ),
        packed(scenario(sent(RESP_SCRIPT_LOAD))),
        packed(scenario(sent(RESP_SCRIPT_LOAD[:11]), sent(RESP_SCRIPT_LOAD[11:]))),
        packed(scenario(setup={"config": {"rename-command": "SCRIPT X"}})),
        packed(script("application", buttons=[BUTTON])),
    ],
    "invalid": [
        packed(b"[" * 5000),
        packed(scenario({"do": "close"})),
        packed(scenario(seconds=float("nan"))),
        packed({"kind": "ring", "run": {"version": 1, "made": {}, "steps": [3]}}),
    ],
    "can't be replayed": [
        packed(scenario() | {"kind": "wire"}),
        packed(scenario() | {"kind": "cluster"}),
        packed(script("ring", view="os")),
        packed(script("ring", {"do": "__init__"})),
        packed(script("gossip", {"do": "close"})),
        packed(script("gossip", made={"speed": 1})),
        packed(script("cache-size", made={"points": "x"})),
    ],
}


@pytest.mark.parametrize(
    ("message", "fragment"),
    [
        pytest.param(message, each, id=f"{message} {number}")
        for message, fragments in BAD_LINKS.items()
        for number, each in enumerate(fragments)
    ],
)
def test_bad_link_gets_a_message_that_names_the_cause(message, fragment):
    with pytest.raises(LinkError, match=message):
        resume.resume_link(fragment)


def test_link_never_starts_real_servers():
    with opened(packed(scenario(setup={"world": "redis"}))) as view:
        assert view.watch.lab.world == "sim"


def test_page_states_the_limits():
    page = " ".join((ROOT / "book/run.md").read_text("utf-8").split())
    script_text = (ROOT / "book/alive/run.mjs").read_text("utf-8")
    limits = {
        "seconds": link_limits.SECONDS_MAX,
        "nodes": link_limits.NODES_MAX,
        "steps": link_limits.STEPS_MAX,
        "requests per second": link_limits.RATE_MAX,
        "characters": links.LINK_CHARACTERS_MAX,
        "seconds.": int(re.search(r"STALL_SECONDS_MAX = (\d+)", script_text)[1]),
    }
    assert [unit for unit, limit in limits.items() if f"{limit:,} {unit}" not in page] == []
