"""Commands that stream at a lab's prompt, Ctrl-C, and the lines that the prompt answers itself."""

from pathlib import Path

import pytest

from redislab import ReplicationLab
from redislab.labs import CliSessions
from redislab.labs.prompt.sessions import (
    STREAM_CHARACTERS_MAX,
    STREAMS_MAX,
    TRANSCRIPT_ENTRIES_MAX,
)
from redislab.views.resume import resume_recording
from tests.views.core.test_shell import MASTER, REPLICA, FrontEnd
from tests.waiting import until


@pytest.fixture
def page():
    with ReplicationLab(replicas=1) as lab:
        view = lab.view()
        yield FrontEnd(view)
        view.close()


def transcript(page):
    return page.last("cli")["cli"]["transcript"]


def streaming(page):
    return [entry["line"] for entry in transcript(page) if entry["streaming"]]


def test_a_subscription_streams_beside_later_commands_until_ctrl_c(page):
    page.enter("SUBSCRIBE news")
    assert page.enter("PUBLISH news one") == "(integer) 1"
    assert page.replies[0].endswith('3) "one"')
    page.view.lab.cli("PUBLISH news two")
    page.view.lab.run_for(1)
    assert page.replies[0].endswith('3) "two"')
    page.enter("^C")
    assert page.replies[0].endswith('"two"\n^C')
    assert not streaming(page)
    assert page.enter("PUBLISH news three") == "(integer) 0"


def test_ctrl_c_stops_the_newest_or_the_named_command(page):
    for line in ("MONITOR", "SUBSCRIBE a", "PSUBSCRIBE b*", "BLPOP queue 0", "^C"):
        page.enter(line)
    assert page.replies[3].startswith("(interrupted")
    page.enter("^C SUBSCRIBE a")
    page.enter("^C", REPLICA)
    assert streaming(page) == ["MONITOR", "PSUBSCRIBE b*"]
    page.enter("^C")
    assert streaming(page) == ["MONITOR"]


def test_the_database_stays_selected_after_a_stream(page):
    for line in ("SELECT 2", "MONITOR", "SET a 1"):
        page.enter(line)
    assert page.view.lab.client(db=2).get("a") == b"1"


def test_a_stream_ends_when_its_node_dies(page):
    page.enter("MONITOR")
    page.act(MASTER, "kill")
    page.view.lab.run_for(1)
    assert (page.replies, streaming(page)) == (["OK\nError: Server closed the connection"], [])


def test_a_refused_or_queued_subscription_is_no_stream(page):
    assert page.enter("SUBSCRIBE").startswith("(error) ERR wrong number")
    assert [page.enter(line) for line in ("MULTI", "SUBSCRIBE a")] == ["OK", "QUEUED"]
    assert (page.enter("DISCARD"), streaming(page)) == ("OK", [])


def test_a_busy_stream_is_bounded_and_sent_in_batches(page):
    page.enter("MONITOR")
    page.messages.clear()
    client = page.view.lab.client()
    for number in range(500):
        client.set("counter", number)
    page.view.lab.run_for(1)
    (reply,) = page.replies
    assert reply.startswith("(earlier lines are not shown)\n17")
    assert reply.endswith('"counter" "499"')
    assert len(reply) < STREAM_CHARACTERS_MAX + 100
    assert sum(message["type"] == "cli" for message in page.messages) < 20


def test_streams_are_limited_and_outlast_the_transcript(page):
    lines = [f"SUBSCRIBE {number}" for number in range(STREAMS_MAX)]
    for line in lines:
        page.enter(line)
    assert page.enter("SUBSCRIBE more").endswith("stop one with Ctrl-C")
    for _ in range(TRANSCRIPT_ENTRIES_MAX):
        page.enter("PUBLISH more x")
    assert (page.replies[-1], streaming(page)) == ("(integer) 0", lines)


def test_a_fork_and_a_take_over_reproduce_streams(page):
    for line in ("MONITOR", "SUBSCRIBE a", "PUBLISH a one", "^C", "log", "clear", "SET a 1"):
        page.enter(line)
        page.view.watch.advance_time(0.5)
    resumed = resume_recording(page.view.recording.to_json())
    expected = CliSessions.of(page.view.lab).entries
    assert '"INFO"' not in expected[0].reply  # the view's own polls
    for lab in (page.view.lab.fork(), resumed.lab):
        assert CliSessions.of(lab).entries == expected
    resumed.close()


def test_a_scenario_from_before_streams_still_replays():
    saved = Path(__file__).with_name("prompt-scenario-2.json").read_text()
    with ReplicationLab.from_scenario(saved) as lab:
        assert CliSessions.of(lab).finish().endswith("INCR a\n(integer) 2")


def test_the_log_of_a_dead_node_can_be_read(page):
    page.act(REPLICA, "kill")
    assert page.enter("log", REPLICA) == page.view.lab.log(REPLICA).rstrip()
    assert "MASTER <-> REPLICA sync" in page.replies[-1]


def test_a_pasted_line_goes_to_the_node_that_it_names(page):
    page.enter("redis-cli -p 6380 ROLE")
    assert transcript(page)[-1]["node"] == REPLICA


@pytest.mark.integration
def test_a_stream_in_real_time():
    with ReplicationLab("live", replicas=1) as lab:
        sessions, name = CliSessions.of(lab), lab.master.name
        entry = sessions.send(name, "SUBSCRIBE a")
        until(lambda: lab.cli("PUBLISH a hello") == "(integer) 1")
        until(lambda: (entry.reply or "").endswith('"hello"'))
        assert "Ready to accept" in sessions.send(name, "log").reply
        sessions.send(name, "^C")
        until(lambda: lab.cli("PUBLISH a hello") == "(integer) 0")
        sessions.send(name, "MONITOR")  # closing the lab ends it
