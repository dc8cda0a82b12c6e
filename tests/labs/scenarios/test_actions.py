"""How an action reaches the lab, and how recorded client traffic is stored and sent again."""

from unittest.mock import MagicMock, call

import pytest

from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.client_traffic import TrafficReplayer, decode_traffic, encode_traffic
from redislab.wire.resp import bulks


@pytest.mark.parametrize(
    ("action", "expected"),
    [
        (Action(0, "heal"), call.heal()),
        (Action(0, "cut", "a", "b", "b->a"), call.cut("a", "b", direction="b->a")),
        (
            Action(0, "delay", "a", "b", seconds=2, jitter=1),
            call.delay("a", "b", seconds=2, jitter=1),
        ),
        (Action(0, "drift", "a", rate=2), call.drift("a", rate=2)),
        (Action(0, "jump", "a", seconds=-2), call.jump("a", seconds=-2)),
        (Action(0, "restart", "a", wipe=True), call.restart("a", wipe=True)),
        (Action(0, "power_off", "a", kept=0), call.power_off("a", unsynced_fraction=0)),
        (Action(0, "write", rate=5, options={"db": 1}), call.writer(rate=5, at="client", db=1)),
        (Action(0, "partition", sides=("a",), between=("b",)), call.partition("a", between=("b",))),
    ],
)
def test_action_passes_all_its_fields_to_the_lab(action, expected):
    lab = MagicMock(_is_attached=False)
    action.apply(lab)
    assert lab.mock_calls == [expected]


@pytest.mark.parametrize(("state", "kills"), [("running", 1), ("paused", 1), ("killed", 0)])
def test_only_a_living_node_is_killed(state, kills):
    lab = MagicMock(_is_attached=False, **{"backend.state.return_value": state})
    Action(0, "kill", "a").apply(lab)
    assert lab.kill.call_count == kills


def test_hosts_are_renamed_in_every_field():
    def action(x):
        return Action(0, "partition", x, x, sides=((x, "c"),), between=(x,))

    assert action("a").renamed({"a": "b"}) == action("b")


@pytest.mark.parametrize(
    "data", [None, b"", bulks([b"GET", b"k"]), bulks([b"\xff"]), b"PING\r\n", b"*2\r\n$3\r\nGET"]
)
def test_traffic_is_stored_byte_for_byte(data):
    assert decode_traffic(encode_traffic(1, data)) == data


def test_replay_sends_only_on_open_connections_and_closes_each_once():
    replayer, sockets = TrafficReplayer(), MagicMock()
    for number, data in ((1, b""), (2, b""), (1, b"a"), (1, None), (1, b"b"), (3, None)):
        replayer.send(number, data, lambda number=number: getattr(sockets, f"s{number}"))
    replayer.close()
    assert sockets.mock_calls == [call.s1.sendall(b"a"), call.s1.close(), call.s2.close()]
