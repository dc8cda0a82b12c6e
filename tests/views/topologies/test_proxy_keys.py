"""Tests for the data that the proxy and stack views draw: named keys, and one shard's writes."""

from functools import partial

import pytest

from redislab import RingLab, StackLab
from redislab.views.topologies.proxy_keys import FOCUS_SECONDS, REJECTION_SECONDS, ShardFocus


def state_after(view, *commands, seconds=0.25):
    for command in commands:
        view.watch.do(partial(view.lab.cli, command))
    view.watch.run_for(seconds)
    return view.recording.frames[-1].state


def test_focus_keeps_its_shard_among_equals_and_until_the_outcome_was_seen():
    focus = ShardFocus()
    assert focus.update({"a": 0, "b": 0}, 0) == "a"
    assert focus.update({"a": 0, "b": 1}, 1) == "b"
    assert focus.update({"a": 2, "b": 1}, 2) == "a"
    assert focus.update({"a": 2, "b": 2}, 3) == "a"
    assert focus.update({"a": 0, "b": 2}, 4) == "a"
    assert focus.update({"a": 0, "b": 2}, 3 + FOCUS_SECONDS) == "b"
    assert focus.update({"a": 0, "b": 0}, 100) == "b"
    assert focus.update({"a": 0}, 101) == "a"


def test_latest_typed_keys_are_followed_to_their_shards():
    with RingLab() as lab:
        state = state_after(lab.view(), "SET a 1", "SET user Ada", "SET cart 3", "get stock")
        assert state["routes"] == {key: lab.shard_of(key) for key in ("user", "cart", "stock")}
        assert list(state["followed"]) == ["user", "cart", "stock"]
        assert state["followed"]["cart"][lab.shard_of("cart")] == {"value": "3"}
        assert list(state["written"]) == ["user", "cart"]


def test_reply_to_a_get_is_shown_until_the_next_command_or_for_a_while():
    with RingLab() as lab:
        view = lab.view()
        assert "read" not in state_after(view, "GET cart")
        assert state_after(view, "SET cart 3", "GET cart")["read"] == ["cart", "3"]
        assert "read" not in state_after(view, "SET cart 4")
        assert "read" not in state_after(view, "GET cart", seconds=REJECTION_SECONDS + 0.1)


def test_rejected_command_is_shown_for_a_while():
    with RingLab() as lab:
        view = lab.view()
        assert "rejected" not in state_after(view, "PING", "MGET user cart", "QUIT")
        assert state_after(view, "KEYS *")["rejected"] == ["proxy-1", "KEYS"]
        assert "rejected" not in state_after(view, seconds=REJECTION_SECONDS)


@pytest.mark.end_to_end
def test_survivor_gets_a_second_copy_and_a_route_ends_with_the_ejection():
    with RingLab(hash="crc32a", config={"appendonly": "yes"}) as lab:
        view = lab.view()
        state_after(view, "SET color red")
        view.watch.kill("redis-2")
        assert "routes" not in state_after(view)
        state = state_after(view, "SET color blue", seconds=1)
        assert state["routes"] == state["written"] == {"color": "redis-1"}
        view.watch.restart("redis-2")
        state = state_after(view, seconds=2)
        assert "routes" not in state
        assert [copy["value"] for copy in state["followed"]["color"].values()] == [
            "blue",
            "red",
            None,
        ]


@pytest.mark.end_to_end
def test_stack_shows_the_lanes_of_the_shard_whose_master_fails():
    with StackLab(shards=2) as lab:
        view = lab.view()
        view.watch.start_load()
        assert list(state_after(view)["holdings"]["lanes"]) == ["redis-1", "redis-3"]
        view.watch.kill("redis-3")
        view.watch.kill("redis-2")
        assert list(state_after(view)["holdings"]["lanes"]) == ["redis-2", "redis-4"]
