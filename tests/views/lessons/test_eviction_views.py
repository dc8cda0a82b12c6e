"""The views of lesson 7.6: a full cache, and the miss-ratio curve of the reader's trace."""

import base64
import gzip
from contextlib import closing

import pytest

from redislab.caching import zipf_trace
from redislab.views import CacheSizeView, EvictionView
from redislab.views.core.channel import Channel
from redislab.views.lessons.eviction import POLICIES
from redislab.views.resume import resume_recording
from tests.tiers import sweep


def state_of(view):
    return view.recording.frames[-1].state


@pytest.mark.end_to_end
@pytest.mark.parametrize(("policy", "dips"), [("allkeys-lru", True), ("allkeys-lfu", False)])
def test_scan_ruins_the_hit_rate_only_under_lru(policy, dips):
    with closing(EvictionView(seed=1)) as view:
        view.take({"type": "set", "control": "policy", "value": policy})
        view.run_for(6)
        before = view.hit_rate
        assert state_of(view)["useful"] == pytest.approx(100, abs=3)
        view.take({"type": "press", "control": "run a scan"})
        view.run_for(4)
        assert (before - view.hit_rate > 0.15) == dips


def test_prompt_changes_the_controls_and_a_recording_resumes_with_the_same_frames():
    with closing(EvictionView(room=25)) as view:
        view.run_for(1)
        view.scan()
        line = "CONFIG SET maxmemory-policy volatile-lru"
        view.take({"type": "cli", "node": str(view.lab.node), "line": line})
        view.run_for(1)
        assert view.panel["policy"].value == "volatile-lru"
        assert state_of(view)["rejected"]
        with closing(resume_recording(view.recording.to_json(), view.now)) as resumed:
            assert resumed.recording.frames == view.recording.frames


@pytest.mark.end_to_end
@pytest.mark.node
@pytest.mark.parametrize("old", sweep(POLICIES, always=["allkeys-lru"]))
def test_after_a_switch_the_caption_says_what_the_new_policy_does(captions, old):
    with closing(EvictionView(old, 25)) as view:
        view.run_for(1.4)
        for new in POLICIES:
            view.configure(old, None)
            view.run_for(0.3)  # so that some switches fall between two frames
            view.configure(new, None)
            at_once = captions.read(view)
            view.run_for(0.2)
            evicted = view.lab.snapshot().node.info["evicted_keys"]
            view.run_for(0.3)
            evicts = view.lab.snapshot().node.info["evicted_keys"] > evicted
            caption, verdict = captions.read(view)
            assert (caption, verdict) == at_once
            assert ("pushes out" if evicts else f"full, {new} ") in caption
            assert verdict == ("" if evicts else "bad")
        view.configure(old, 400)
        assert captions.read(view) == ("Every miss stores its key, so the cache fills up.", "")


@pytest.mark.parametrize("line", ["SHUTDOWN NOSAVE", "CONFIG SET min-replicas-to-write 1"])
def test_restart_recovers_from_a_command_that_stops_the_service(line):
    with closing(EvictionView()) as view:
        view.cli(str(view.lab.node), line)
        view.run_for(0.4)
        assert not state_of(view)["up"]
        view.restart()
        view.run_for(0.4)
        assert state_of(view)["up"]
        assert state_of(view)["useful"] > 0


def test_the_memory_needed_follows_from_the_reads_that_the_server_got():
    with closing(EvictionView(seed=1)) as view:
        view.run_for(1)
        stats = view.lab.client().info("stats")
        reads = zipf_trace(20_000, 400, 1.1, seed=1)[
            : stats["keyspace_hits"] + stats["keyspace_misses"]
        ]
        ranks = [int(key.removeprefix("key:")) for key in reads]
        assert [percent for percent, _ in state_of(view)["needed"]] == [50, 80, 95]
        for percent, count in state_of(view)["needed"]:
            fewer, enough = (sum(rank <= n for rank in ranks) for n in (count - 1, count))
            assert fewer < len(ranks) * percent / 100 <= enough


def test_the_drawn_room_follows_a_limit_that_is_set_at_the_prompt():
    with closing(EvictionView(room=50)) as view:
        node, client = str(view.lab.node), view.lab.client()
        assert state_of(view)["fits"] == 50
        limit = int(client.config_get("maxmemory")["maxmemory"])
        smaller = limit - 30 * view.recording.meta["key_bytes"]
        view.cli(node, f"CONFIG SET maxmemory {smaller}")
        view.run_for(1.4)
        assert state_of(view)["fits"] == 20
        assert client.dbsize() == pytest.approx(20, abs=2)
        view.cli(node, "CONFIG SET maxmemory 0")
        assert state_of(view)["fits"] is None


@pytest.mark.parametrize("policy", ["allkeys-lru", "noeviction"])
def test_the_grid_has_the_servers_keys_even_if_they_have_just_missed(policy):
    with closing(EvictionView(policy, 25)) as view:
        client = view.lab.client()
        client.ping()  # now, because a new connection would evict a key
        view.run_for(1.4)
        letters = state_of(view)["keys"]
        drawn = {f"key:{at + 1}".encode() for at, letter in enumerate(letters) if letter in "cs"}
        assert drawn == set(client.keys())
        assert len(drawn) == state_of(view)["useful"]
        assert ("m" if policy == "noeviction" else "s") in letters


@pytest.mark.parametrize("limit", ["3mb", "0"])
def test_no_room_is_selected_while_the_prompt_has_set_another_limit(limit):
    with closing(EvictionView()) as view:
        view.cli(str(view.lab.node), f"CONFIG SET maxmemory {limit}")
        fits = state_of(view)["fits"]
        view.take({"type": "set", "control": "policy", "value": "allkeys-lfu"})
        assert state_of(view)["control_values"] == {"policy": "allkeys-lfu", "room": None}
        assert (view.panel["room"].value, state_of(view)["fits"]) == (None, fits)
        with closing(resume_recording(view.recording.to_json(), view.now)) as resumed:
            assert resumed.panel["room"].value is None
            resumed.restart()
            assert resumed.panel["room"].value == 100
        view.take({"type": "set", "control": "room", "value": 100})
        assert state_of(view)["fits"] == 100


def upload(view, data, step=10):
    for offset in range(0, len(data) or 1, step):
        part = base64.b64encode(data[offset : offset + step]).decode()
        view.take(
            {"type": "trace", "name": "mine", "size": len(data), "offset": offset, "data": part}
        )


def test_resumed_view_reads_an_upload_in_parts_once_its_column_is_chosen():
    view = resume_recording(CacheSizeView([1, 2, 3]).recording.to_json())
    messages = []
    Channel(view, messages.append)
    upload(view, gzip.compress(b"1,a\n2,b\n3,a\n4,a\n"))
    assert "Line 1: which column has the keys?" in view.panel.last_error[1]
    assert state_of(view)["name"] == "The trace"
    view.take({"type": "set", "control": "key column", "value": "2"})
    assert view.panel.last_error == ("", "")
    assert state_of(view)["rows"] == [[1, 0.75], [2, 0.5]]
    assert {"type": "progress", "text": "Computing the curve: 100%"} in messages


def test_empty_upload_is_refused():
    view = CacheSizeView([1])
    upload(view, b"")
    assert view.panel.last_error[1] == "The trace has no requests."


@pytest.mark.end_to_end
def test_a_scan_knows_whether_the_cache_had_recovered_from_earlier_actions():
    def scan():
        view.scan()
        view.run_for(4)
        return state_of(view)["scan_result"]

    with closing(EvictionView(seed=1)) as view:
        view.run_for(7)
        first = scan()
        assert not first["overlaps"]
        before = state_of(view)
        second = scan()
        assert (second["before"], second["useful"]) == (before["hit_rate"], before["useful"])
        assert second["useful"] < first["useful"] / 2
        assert second["overlaps"]
        view.configure("allkeys-random", 100)
        assert state_of(view)["scan_result"] is None
        assert scan()["overlaps"]
        view.run_for(10)
        warm = scan()
        assert not warm["overlaps"]
        assert warm["before"] - warm["lowest"] > 15
        view.cli(str(view.lab.node), "CONFIG GET maxmemory")
        assert state_of(view)["scan_result"]
        view.run_for(10)
        view.cli(str(view.lab.node), "FLUSHALL")
        assert scan()["overlaps"]
