"""Tests that lab widgets show exceptions as plain sentences, without changing the exceptions."""

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, SingleLab
from redislab.views import RingView
from redislab.views.core.channel import Channel
from redislab.views.core.errors import UNEXPECTED_ERROR_MESSAGE, describe, without_class_name


def test_expected_lab_error_is_described_without_being_changed_or_logged(caplog):
    with ReplicationLab(replicas=1) as lab:
        lab.kill(lab.master)
        with pytest.raises(LookupError, match="no node in this lab reports") as caught:
            lab.write_for(1, 1000)
    assert type(caught.value) is LookupError
    assert describe(caught.value).startswith("No master is running")
    assert caplog.records == []


def test_a_bug_is_logged_and_not_shown(caplog):
    bug = LookupError("of the same type as a refusal")
    assert describe(bug) == UNEXPECTED_ERROR_MESSAGE
    assert [record.exc_info[1] for record in caplog.records] == [bug]


def test_an_error_reply_is_shown_as_redis_cli_shows_it():
    with ReplicationLab(replicas=1) as lab:
        replica = lab.replicas[0]
        with pytest.raises(redis.ReadOnlyError) as caught:
            lab.client(replica).pipeline(transaction=False).set("a", 1).execute()
        assert describe(caught.value) == f"Redis replies: {lab.cli('SET a 1', replica).strip()}"


def test_a_code_that_redis_py_leaves_in_the_message_is_shown_once():
    with SingleLab() as lab:
        lab.faults.full_disk(next(iter(lab.nodes)))
        lab.cli("BGSAVE")
        lab.run_for(1.0)
        with pytest.raises(redis.ResponseError) as caught:
            lab.client().pipeline(transaction=False).set("a", 1).execute()
    assert describe(caught.value).startswith("Redis replies: (error) MISCONF Redis is configured")


def test_connection_error_is_described_as_unreachable_server():
    with SingleLab() as lab:
        lab.kill()
        with pytest.raises(redis.ConnectionError) as caught:
            lab.client().ping()
    assert describe(caught.value) == "The server cannot be reached. It may be down or cut off."


def test_a_button_shows_the_reply_without_the_labs_advice():
    with ClusterLab(replicas=0) as lab:
        panel = lab.view().panel
        panel.handle_command({"type": "press", "control": "failover"})
    reply = "Redis replies: (error) ERR You should send CLUSTER FAILOVER to a replica"
    assert panel.last_error == ("failover", reply)


def test_field_is_reset_when_its_value_is_rejected():
    sent = []
    channel = Channel(RingView(sample=10), sent.append)
    channel.take({"type": "set", "control": "weight", "value": -5})
    with pytest.raises(ValueError, match=r"weight cannot be 1\.5") as caught:
        channel.take({"type": "set", "control": "weight", "value": 1.5})
    assert describe(caught.value) == 'The field "weight" takes a whole number.'
    assert sent == [{"type": "control", "control": "weight", "value": 1}] * 2


@pytest.mark.parametrize(
    ("recorded", "drawn"),
    [
        ("ConnectionError: Connection closed by server.", "Connection closed by server."),
        ("ReadOnlyError: You can't write", "READONLY You can't write"),
        ("TimeoutError: ", "timed out"),
        ("MasterNotFoundError: No master found : <Redis(...)> - TimeoutError()", "No master found"),
        ("Connection refused", "Connection refused"),
    ],
)
def test_exception_class_name_is_stripped_from_client_errors(recorded, drawn):
    assert without_class_name(recorded) == drawn
