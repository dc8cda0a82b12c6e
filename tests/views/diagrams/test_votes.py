"""Tests for the Sentinel election diagram: vote requests, epochs and replies."""

import pytest

from redislab import SentinelLab
from redislab.views.diagrams.votes import describe_vote, votes
from redislab.worlds.sim.journal import Message

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def diagram_lines(recording):
    """Return (source, target, text) for every entry of the diagram."""
    return [(f.state["source"], f.state["target"], f.state["text"]) for f in recording.frames]


def run_election(one_way=0.0, seconds=8.0, **options):
    with SentinelLab(seed=7, **FAST_FAILOVER, **options) as lab:
        for at, a in enumerate(lab.sentinels):
            for b in lab.sentinels[at + 1 :]:
                lab.delay(a, b, one_way)
        began = lab.now
        lab.kill("redis-1")
        lab.run_for(seconds)
        return diagram_lines(votes(lab, since=began).recording), lab.log_events()


def test_election_is_shown_in_chronological_order():
    lines, events = run_election()
    (leader,) = [event.node for event in events if event.kind == "+elected-leader"]
    others = [f"sentinel-{number}" for number in (1, 2, 3) if f"sentinel-{number}" != leader]
    requests = [(leader, other, f"Vote for {leader} in epoch 1") for other in others]
    replies = [(other, leader, f"Down. I vote for {leader} in epoch 1") for other in others]
    own = (leader, "", f"+vote-for-leader {leader} 1")
    story = [
        (leader, "", "+try-failover"),
        *requests,
        own,
        *replies,
        (leader, "", "+elected-leader"),
    ]
    places = [lines.index(line) for line in story]
    assert places[0] < min(places[1:3])
    assert max(places[1:3]) < places[3] < min(places[4:6])
    assert max(places[4:6]) < places[6]
    for other in others:
        vote = lines.index((other, "", f"+vote-for-leader {leader} 1"))
        assert lines.index((other, "", "+new-epoch 1")) < vote
        assert vote < lines.index((other, leader, f"Down. I vote for {leader} in epoch 1"))
    # Requests repeat every second, but each is shown only once.
    assert len(set(lines)) == len(lines)


@pytest.mark.end_to_end
def test_split_vote_gives_each_sentinel_one_vote_and_starts_a_second_epoch():
    lines, events = run_election(one_way=0.15, seconds=20.0)
    ballots = [text.split()[1:] for _, _, text in lines if text.startswith("+vote-for-leader")]
    assert sorted(ballots[:3]) == [[f"sentinel-{number}", "1"] for number in (1, 2, 3)]
    assert len([text for *_, text in lines if text == "-failover-abort-not-elected"]) == 3
    (leader,) = [event.node for event in events if event.kind == "+elected-leader"]
    assert ballots[3:] == [[leader, "2"]] * 3
    assert any(text.startswith("+switch-master to redis-") for *_, text in lines)


def test_a_sentinels_death_and_restart_are_shown():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        lab.kill("sentinel-3")
        lab.run_for(0.1)
        lab.restart("sentinel-3")
        lines = diagram_lines(votes(lab).recording)
    assert [(host, text.split()[0]) for host, _, text in lines] == [
        ("sentinel-3", "kill"),
        ("sentinel-3", "start"),
    ]


def make_message(data, kind="data"):
    return Message(1.0, 1.1, "sentinel-1", "sentinel-2", 1, kind, data, 0)


VOTE_REQUEST_PREFIX = (
    b"*6\r\n$8\r\nSENTINEL\r\n$22\r\nis-master-down-by-addr\r\n$1\r\nh\r\n$1\r\n1\r\n$1\r\n"
)


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (VOTE_REQUEST_PREFIX + b"3\r\n$1\r\n*\r\n", "Master down? (epoch 3, *)"),
        (VOTE_REQUEST_PREFIX + b"3\r\n$2\r\nid\r\n", "Vote for sentinel-9 in epoch 3"),
        (VOTE_REQUEST_PREFIX + b"3\r\n$2\r\nno\r\n", "Vote for no in epoch 3"),
        (b"*3\r\n:1\r\n$1\r\n*\r\n:0\r\n", "Down"),
        (b"*3\r\n:0\r\n$1\r\n*\r\n:0\r\n", "Not down"),
        (b"+PONG\r\n*3\r\n:1\r\n$2\r\nid\r\n:4\r\n", "Down. I vote for sentinel-9 in epoch 4"),
        (b"*3\r\n:0\r\n$2\r\nid\r\n:4\r\n", "Not down. I vote for sentinel-9 in epoch 4"),
        (VOTE_REQUEST_PREFIX + b"3\r\n", None),
        (b"*3\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n", None),
        (b"+PONG\r\n", None),
        (b"*1\r\n$4\r\nPING\r\n", None),
        (b"\xff\xfe", None),
    ],
)
def test_vote_requests_and_replies_are_labeled(data, text):
    label = describe_vote(make_message(data), {"id": "sentinel-9"})
    assert (label and label.text) == text
    assert describe_vote(make_message(data, "fin"), {}) is None


def test_diagram_without_vote_messages_is_rejected():
    with (
        SentinelLab(seed=7, **FAST_FAILOVER) as lab,
        pytest.raises(ValueError, match="no messages"),
    ):
        votes(lab)
