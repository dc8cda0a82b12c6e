"""Tests for the space-time diagram, the handshake diagram and the stale-read meter."""

import pytest

from redislab import ReplicationLab
from redislab.experiments.stale_reads import expected_stale_fraction, stale_reads
from redislab.server.replication.handshake import TRANSITIONS, HandshakeEvent, ReplState
from redislab.views.core.fallback import fallback_html
from redislab.views.diagrams.spacetime import Label, SpaceTimeView, describe, entries, spacetime
from redislab.views.diagrams.state_machines import handshake, trace_handshake
from redislab.views.lessons.stale_reads import StaleReadMeter
from redislab.worlds.base import Event
from redislab.worlds.sim.journal import Message
from tests.servers import WORLDS

# The (state, reply, next state) transitions of the replica's handshake.
HANDSHAKE_EDGES = {
    (step.value, answer.value, target.value)
    for step, answers in TRANSITIONS.items()
    for answer, target in answers.items()
}


def make_message(
    data, *, kind="data", sent=0.0, source="a", target="b", arrives=True, connection=1
):
    delivered = sent + 0.001 if arrives else None
    return Message(sent, delivered, source, target, connection, kind, data, 0)


@pytest.mark.parametrize(
    ("data", "text", "tone"),
    [
        (b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n", "SET a 1", "request"),
        (b"PING\r\n", "data", "data"),
        (b"*1\r\n$4\r\nPING\r\n", "PING", "quiet"),
        (b"*1\r\n$4\r\nPING\r\n" * 5, "PING · PING · PING · 2 more", "quiet"),
        (b"+OK\r\n", "+OK", "reply"),
        (b"$5\r\nhello\r\n", "hello", "reply"),
        (b"$-1\r\n", "null", "reply"),
        (b":1\r\n:2\r\n", ":1 · 1 more", "reply"),
        (b"-ERR no\r\n", "-ERR no", "error"),
        (b"%1\r\n+a\r\n:1\r\n", "2 values", "reply"),
        (b"+FULLRESYNC " + b"a1" * 20 + b" 7\r\n", "+FULLRESYNC a1a1a1… 7", "reply"),
        (b"+CONTINUE\r\n", "+CONTINUE", "reply"),
        (
            b"+CONTINUE\r\n*1\r\n$4\r\nPING\r\n",
            "+CONTINUE · 14 bytes of the stream",
            "reply",
        ),
        (b"\n", "newline (keepalive)", "quiet"),
        (b"$EOF:" + b"a" * 40 + b"\r\n", "data set", "data"),
        (b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$900\r\nxxxx", "data", "data"),
        (b"RCmb\x00\x01", "data", "data"),
    ],
)
def test_message_is_labeled_by_its_resp_content(data, text, tone):
    assert describe(make_message(data)) == Label(text, tone)


@pytest.mark.parametrize("kind", ["open", "fin", "rst"])
def test_connection_open_and_close_messages_have_labels(kind):
    assert describe(make_message(b"", kind=kind)).text


def test_client_handshakes_and_their_replies_are_omitted():
    journal = [
        make_message(b"*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n", sent=0.1),
        make_message(b"%1\r\n+a\r\n:1\r\n", sent=0.2, source="b", target="a"),
        make_message(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", sent=0.3),
        make_message(b"$1\r\nv\r\n", sent=0.4, source="b", target="a"),
    ]
    assert [one.text for one in entries(journal)] == ["GET k", "v"]
    assert len(list(entries(journal, greetings=True))) == 4


def test_data_chunks_sent_together_become_one_arrow():
    pieces = [
        make_message(b"REDIS0010", sent=1.0),
        make_message(b"xyz", sent=1.0),
        make_message(b"+OK\r\n"),
    ]
    pieces[2] = make_message(b"+OK\r\n", sent=1.5)
    drawn = [frame.state for frame in SpaceTimeView(entries(pieces)).recording.frames]
    assert [one["text"] for one in drawn] == ["data set: 12 bytes in 2 messages", "+OK"]
    assert drawn[0]["size"] == 12


def test_entries_are_filtered_by_host_time_and_describe_function():
    journal = [
        make_message(b"+1\r\n", sent=1.0),
        Event(1.5, "c", "kill"),
        make_message(b"+2\r\n", sent=2.0, source="b", target="c"),
        Event(2.5, "", "cut", "a -> b"),
        make_message(b"+3\r\n", sent=3.0, arrives=False),
    ]
    assert [one.text for one in entries(journal)] == ["+1", "kill", "+2", "cut a -> b", "+3"]
    assert [one.text for one in entries(journal, hosts=["a", "b"])] == ["+1", "cut a -> b", "+3"]
    assert [one.text for one in entries(journal, since=1.2, until=2.2)] == ["kill", "+2"]
    assert [one.text for one in entries(journal, events=False, describe=lambda _: None)] == []
    assert next(entries(journal, since=3.0)).delivered is None


def test_empty_or_oversized_diagram_is_rejected():
    with pytest.raises(ValueError, match="no messages"):
        SpaceTimeView([])
    many = [make_message(b"+1\r\n", sent=float(at)) for at in range(401)]
    with pytest.raises(ValueError, match="401"):
        SpaceTimeView(entries(many))


def test_the_same_seed_draws_the_same_diagram():
    pages = []
    for _ in range(2):
        with ReplicationLab("sim", replicas=1, seed=4) as lab:
            lab.client().set("a", 1)
            lab.run_for(1.1)
            pages.append(spacetime(lab, hosts=["client", *lab.nodes]).recording.to_json())
    assert pages[0] == pages[1]
    assert "SELECT 0 · SET a 1" in pages[0]


def test_the_handshake_is_drawn_from_its_table():
    meta = handshake().recording.meta
    edges = [tuple(edge) for edge in meta["edges"]]
    table = {
        (s.value, a.value, t.value)
        for s, answers in TRANSITIONS.items()
        for a, t in answers.items()
    }
    table.remove(("connect", "accepted", "connecting"))
    assert set(edges) == {*table, ("connect", "connection attempt", "connecting")}
    assert meta["states"] == [step.value for step in TRANSITIONS]
    assert handshake().recording.frames[0].state["state"] == ""


def test_real_handshake_follows_the_transition_table():
    config = {"repl-timeout": "3", "repl-ping-replica-period": "1"}
    with ReplicationLab("sim", replicas=1, seed=4, config=config) as lab:
        master, replica = lab.nodes
        lab.run_for(1.5)
        lab.cut(master, replica)
        lab.run_for(4)
        lab.heal()
        lab.run_for(5)
        assert lab.snapshot().linked
        walk = trace_handshake(lab.journal.messages, replica)
        title = handshake(lab, replica).recording.title
    states = [step.state for step in walk]
    assert states[0] == ReplState.CONNECTING.value
    assert states.count(ReplState.CONNECTED.value) == 2
    assert ReplState.TRANSFER.value in states
    answers = [step.answer for step in walk]
    assert answers.index(HandshakeEvent.FULL.value) < answers.index(HandshakeEvent.LOST.value)
    assert answers.index(HandshakeEvent.LOST.value) < answers.index(HandshakeEvent.CONTINUE.value)
    edges = {
        (s.value, a.value, t.value)
        for s, answers in TRANSITIONS.items()
        for a, t in answers.items()
    }
    assert all((step.before, step.answer, step.state) in edges for step in walk)
    assert title == f"How {replica} connects to its master"


def test_a_password_shows_in_the_handshake():
    with ReplicationLab("sim", replicas=1, config={"requirepass": "secret"}) as lab:
        walk = trace_handshake(lab.journal.messages, list(lab.nodes)[1])
    after_auth = next(step for step in walk if step.before == ReplState.RECEIVE_AUTH.value)
    assert after_auth.detail == "+OK"


@pytest.mark.integration
@pytest.mark.parametrize("world", WORLDS)
def test_replication_lag_causes_the_predicted_share_of_stale_reads(world):
    with ReplicationLab(world, replicas=1, seed=4) as lab:
        master, replica = lab.nodes
        prompt = stale_reads(lab, seconds=1.0, write_rate=100, keys=5)
        lab.delay(master, replica, 0.1)
        lab.run_for(0.3)
        late = stale_reads(lab, seconds=2.0, write_rate=50, keys=5)
        waited = stale_reads(lab, seconds=2.0, write_rate=5, keys=5, wait=1)
    assert late.stale > 0
    assert max(late.ages) > 0.05
    if world == "sim":
        # In real time, the share and age of stale reads also depend on the machine's load.
        assert prompt.reads > 300
        assert prompt.share < 0.1
        assert (
            expected_stale_fraction(10, 0.1) - 0.2
            < late.share
            < expected_stale_fraction(10, 0.1) + 0.1
        )
        assert max(late.ages) < 0.2
    assert waited.stale == 0
    assert waited.writes > 0


@pytest.mark.parametrize("seconds", [0.1, 0.2, 0.25, 0.36])
def test_meter_shows_all_reads_of_a_run_of_any_length(seconds):
    with ReplicationLab("sim", replicas=1) as lab:
        meter = StaleReadMeter(lab, seconds=seconds)
        reads = meter.measure(0.05).reads
    shown = meter.recording.frames[-1].state
    assert (shown["reads"], shown["stale"]) == (reads.reads, reads.stale)
    assert reads.reads > reads.stale > 0


@pytest.mark.end_to_end
def test_meter_keeps_its_runs_and_shows_the_expected_share():
    with ReplicationLab("sim", replicas=1, seed=4) as lab:
        meter = StaleReadMeter(lab, seconds=1.0)
        assert meter.measure(0.0).reads.stale == 0
        run = meter.measure(0.2, rate=5.0)
        *_, row, note = meter.controls()
        (button,) = row.children
        button.click()
        assert note.value == ""
        lab.kill(lab.master)
        button.click()
        assert "No master is running" in note.value
    assert run.expected == pytest.approx(0.632, abs=0.001)
    assert [one.lag for one in meter.runs] == [0.0, 0.2, 0.2]  # the sliders follow a run
    last = meter.recording.frames[-1].state
    assert last["stale"] == sum(meter.runs[-1].reads.recent)
    assert len(last["recent"]) <= 160
    assert "predicted (%)" in fallback_html(meter.recording)


def test_diagrams_have_a_text_fallback():
    with ReplicationLab("sim", replicas=1) as lab:
        page = fallback_html(spacetime(lab).recording)
    assert "PSYNC ? -1" in page
    assert "+CONTINUE" in fallback_html(handshake().recording)
