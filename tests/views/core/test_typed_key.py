"""The server and replication views follow the key that was last typed at their prompt."""

import pytest

from redislab import ReplicationLab, SingleLab
from redislab.labs.prompt.sessions import CliEntry
from redislab.views.core.prompt import send_command
from redislab.views.core.typed_key import TypedKey, typed_key
from redislab.views.resume import resume_recording
from tests.lessons.openings import closed_afterward
from tests.views.followed_claims import false_followed_keys

READ = ("GET k", '"a\\"\\xc3\\xa9"')


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        ([("INFO replication", "..."), ("", ""), ('GET "', "Invalid argument(s)")], None),
        ([READ, ("PING k", '"k"')], TypedKey("k", {"r": {"value": 'a"é'}})),
        ([READ, ("set k 1", "OK")], TypedKey("k", {"r": None})),
        ([("GET k", "(nil)"), ("SET j", "(error) ERR")], TypedKey("k", {"r": {"value": None}})),
        ([("GET k", "QUEUED")], TypedKey("k", {"r": None})),
        ([("GET k", None)], TypedKey("k", {"r": None})),
        ([READ, ("TTL j", "(integer) -2")], TypedKey("j", {})),
        ([("SELECT 1", "OK"), READ], None),
        ([('GET "\\xff"', "(nil)")], None),
    ],
)
def test_typed_key(commands, expected):
    assert typed_key([CliEntry("r", *each) for each in commands]) == expected


@pytest.mark.parametrize("lab_class", [SingleLab, ReplicationLab])
def test_a_typed_key_is_followed_until_it_expires_and_after_a_takeover(lab_class):
    with lab_class() as lab:
        view = lab.view()
        assert "followed" not in view.recorder.last.state
        send_command(lab, "redis-6379", "SET code 4711 EX 2")
        for value in ("4711", None):
            view.watch.run_for(1.5)
            copies = view.recorder.last.state["followed"]["code"]
            assert {name: x["value"] for name, x in copies.items()} == dict.fromkeys(
                lab.nodes, value
            )
            assert false_followed_keys(view) == []
        with closed_afterward(resume_recording(view.recording, lab.now - 2)) as resumed:
            assert resumed.recorder.last.state["followed"]["code"]["redis-6379"]["value"] == "4711"
