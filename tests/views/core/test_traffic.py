"""Tests of the messages that a recording gets from a simulation's journal."""

import json

import pytest

from redislab import ClusterLab, SentinelLab
from redislab.views.core import traffic
from redislab.views.core.channel import Channel
from redislab.views.core.message_text import decode_reply, decode_request
from redislab.views.core.recording import Recorder
from redislab.views.core.traffic import Row, Traffic
from redislab.views.resume import resume_recording
from redislab.worlds.base import OBSERVER


def pages_of(meta):
    return {key: page for key, page in meta.items() if key.startswith("traffic")}


def rows_of(meta):
    return [Row(*row) for page in pages_of(meta).values() for row in page]


def command(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def run_failover(lab):
    view = lab.view()
    view.watch.start_writer(rate=100)
    view.watch.run_for(1)
    view.watch.kill("redis-1")
    view.watch.run_for(4)
    return view


@pytest.fixture(scope="module")
def recording():
    with SentinelLab(seed=7, down_after_ms=1000, password="hunter2") as lab:
        return run_failover(lab).recording


@pytest.mark.end_to_end
def test_failover_keeps_every_vote_and_thins_the_writes(recording):
    rows = rows_of(recording.meta)
    labels = [row.label for row in rows]
    assert labels.count("Vote for me") == labels.count("Vote: yes") == 2
    assert labels.count("REPLICAOF NO ONE") == 1
    writes = [row for row in rows if row.category == "request" and row.text.startswith("SET")]
    assert 5 < len(writes) < 20 < recording.frames[-1].state["writes"]["acknowledged"]
    assert {row.target for row in writes if row.fate == "refused"} == {"redis-1"}
    assert OBSERVER not in {host for row in rows for host in (row.source, row.target)}
    assert "hunter2" not in json.dumps(rows)


def test_every_prompt_reply_follows_a_request(recording):
    rows = rows_of(recording.meta)
    requests = {(row.time, row.target) for row in rows if not row.hop}
    replies = [row for row in rows if row.hop]
    assert len(replies) > 30
    assert all((row.time, row.source) in requests for row in replies)


@pytest.mark.end_to_end
def test_resumed_lab_has_the_decisive_messages_of_its_past(recording):
    def decisive(meta):
        return sorted(row for row in rows_of(meta) if row.label)

    assert decisive(resume_recording(recording).recording.meta) == decisive(recording.meta) != []


def test_only_messages_across_a_cut_are_lost():
    with SentinelLab(seed=7, down_after_ms=1000) as lab:
        view = lab.view()
        view.watch.start_writer()
        view.watch.cut("redis-1", "redis-2")
        cut_at = lab.now
        view.watch.run_for(3)
        rows = [row for row in rows_of(view.recording.meta) if row.time > cut_at]
    copies = [row for row in rows if row.category == "replication"]
    assert {(row.target, row.fate) for row in copies} == {("redis-2", "lost"), ("redis-3", "")}


@pytest.mark.end_to_end
def test_long_live_run_is_bounded_and_sends_only_changed_pages(monkeypatch):
    monkeypatch.setattr(traffic, "BYTES_MAX", 12_000)
    with SentinelLab(seed=7, down_after_ms=1000) as lab:
        view = run_failover(lab)
        sent = []
        received = dict(Channel(view, sent.append).opening()["recording"]["meta"])
        for _ in range(40):
            view.watch.tick(0.25)
            view.publish()
        meta = view.recording.meta
    deltas = []
    for message in (each for each in sent if each["type"] == "grow"):
        lists = message.get("lists", {}).items()
        rebuilt = {name: received[name][: each["keep"]] + each["add"] for name, each in lists}
        deltas.append(message.get("meta", {}) | rebuilt)
        received |= deltas[-1]
    assert pages_of(received) == pages_of(meta)
    assert sorted(len(pages_of(delta)) for delta in deltas)[len(deltas) * 3 // 4] <= 2
    assert len(json.dumps(pages_of(meta), separators=(",", ":"), ensure_ascii=False)) < 13_000
    assert "REPLICAOF NO ONE" in {row.label for row in rows_of(meta)}


def test_cluster_bus_and_redirects_are_decoded():
    with ClusterLab(seed=3, node_timeout_ms=1000) as lab:
        recorder = Recorder("cluster", "", now=lambda: lab.now, sample=dict)
        reader = Traffic(lab)
        reader.record(recorder)
        assert any("MOVED" in lab.cli(f"GET {key}", "redis-1") for key in "abc")
        lab.kill("redis-1")
        lab.run_for(5)
        reader.record(recorder)
    found = {(row.category, row.label) for row in reader.rows}
    assert found >= {
        ("gossip", ""), ("fail", "PFAIL"), ("fail", "FAIL"), ("vote", "Vote for me"),
        ("vote", "Vote"), ("redirect", "MOVED"),
    }  # fmt: skip


@pytest.mark.parametrize(
    "line",
    [
        b"CONFIG SET requirepass hunter2",
        b"config set maxmemory 1 masterauth hunter2",
        b"ACL SETUSER app on >hunter2",
        b"MIGRATE host 1 key 0 5 AUTH2 app hunter2",
        b"SENTINEL SET mymaster auth-pass hunter2",
        b"SENTINEL CONFIG SET sentinel-pass hunter2",
    ],
)
def test_passwords_are_redacted_in_requests_and_errors(line):
    request = decode_request(command(*line.split()), {})
    assert "hunter2" not in request.text
    assert decode_reply(b"-ERR wrong: 'hunter2'\r\n", request, {}).text == "ERR"
