"""Which messages `Traffic` keeps, from a journal that is written by hand."""

import pytest

from redislab.views.core import traffic
from redislab.views.core.recording import Frame, Recorder
from redislab.views.core.traffic import PAGE_ROWS, SLOW_RATE, Row, Traffic
from redislab.wire.resp import bulks
from redislab.worlds.base import OBSERVER
from redislab.worlds.sim.journal import Segment

VOTE = "SENTINEL is-master-down-by-addr h 1 {epoch} me"


class Wire:
    """A lab that has only a clock and a journal, and one connection from "a" to "b"."""

    world, now = "sim", 0.0

    def __init__(self):
        self.journal, self.segments = self, []
        self.traffic = Traffic(self)
        self.recorder = Recorder("kind", "", now=lambda: self.now, sample=dict)

    def segments_since(self, position):
        return self.segments[position:], len(self.segments)

    def send(self, time, data=b"", route="ab", *, kind="data", **fields):
        """Add a segment, with a command if `data` is text."""
        data = bulks(data.encode().split()) if isinstance(data, str) else data
        segment = Segment(*route, 1, kind, data)
        for name, value in {"sent": time, "delivered": time, **fields}.items():
            setattr(segment, name, value)
        self.segments.append(segment)

    def rows(self, *fields):
        self.traffic.record(self.recorder)
        return [tuple(getattr(row, name) for name in fields) for row in self.traffic.rows]


@pytest.fixture
def wire():
    return Wire()


@pytest.mark.parametrize("command", ["SET a 1", "DEL a"])
def test_a_link_keeps_one_routine_message_per_interval_with_its_reply(wire, command):
    wire.traffic.intervals["request"] = 1
    for time in (4, 4.5, 5, 5.75):
        wire.send(time, command)
        wire.send(time + 0.01, b":1\r\n", "ba")
    assert wire.rows("time", "text", "hop") == [
        *((4, command, 0), (4, "1", 1)),
        *((5, command, 0), (5, "1", 1)),
    ]


def test_a_late_reply_has_its_own_time_and_data_without_a_request_is_left_out(wire):
    wire.send(1, "GET a")
    wire.send(2, b"$-1\r\n", "ba")
    wire.send(3, b"+unasked\r\n", "ba")
    wire.send(4, "PING", kind="datagram")
    assert wire.rows("time", "text", "hop") == [(1, "GET a", 0), (2, "(nil)", 0)]


def test_a_new_error_brings_back_its_thinned_request_and_a_repeated_one_does_not(wire):
    for time, reply in [(1, b"+OK"), (1.1, b"-OOM a"), (1.2, b"-OOM b"), (2, b"-OOM c")]:
        wire.send(time, "SET a 1")
        wire.send(time, reply + b"\r\n", "ba")
    assert wire.rows("time", "text", "label")[2:] == [
        *((1.1, "SET a 1", ""), (1.1, "OOM a", "OOM")),
        *((2, "SET a 1", ""), (2, "OOM c", "")),
    ]


def test_a_decisive_message_is_labeled_if_it_is_new_or_follows_ten_seconds_of_silence(wire):
    for time, epoch in [(20, 1), (20.25, 1), (20.5, 2), (30.5, 2), (41, 2)]:
        wire.send(time, VOTE.format(epoch=epoch))
    label = "Vote for me"
    assert wire.rows("time", "label") == [(20, label), (20.5, label), (30.5, ""), (41, label)]


def test_a_reply_to_the_setup_of_a_connection_is_left_out(wire):
    wire.send(1, "AUTH secret")
    wire.send(1, b"-WRONGPASS\r\n", "ba")
    assert wire.rows("text") == []


def test_a_lost_message_blocks_the_later_ones_of_its_sender_until_it_arrives(wire):
    wire.send(1, "GET a", lost=1, delivered=4)
    wire.send(2, "GET b", lost=1, delivered=9)
    wire.send(3, "GET c")
    wire.send(3, b"+OK\r\n", "ba")
    wire.send(4, "GET d")
    wire.send(5, "GET e", lost=1, delivered=None)
    wire.send(99, "GET f")
    assert [fate for (fate,) in wire.rows("fate")] == [*["lost"] * 3, "", "", "lost", "lost"]


@pytest.mark.parametrize(
    ("closes", "is_remembered"),
    [
        ([("fin", "ab", 0)], True),
        ([("fin", "ab", 0), ("fin", "ab", 0)], True),
        ([("rst", "ab", 1)], True),
        ([("rst", "ab", 0), ("rst", "ba", 0)], False),
        ([("rst", "ab", 0)], False),
        ([("fin", "ab", 0), ("fin", "ba", 0)], False),
    ],
)
def test_a_connection_is_forgotten_once_both_ends_are_done(wire, closes, is_remembered):
    wire.send(1, kind="open")
    wire.send(1, "GET a")
    for kind, route, lost in closes:
        wire.send(1, route=route, kind=kind, lost=lost)
    wire.send(1, b"+OK\r\n", "ba")
    assert (("OK",) in wire.rows("text")) is is_remembered


def test_a_replication_stream_shows_its_snapshot_a_sample_and_the_copies_of_shown_writes(wire):
    wire.send(1, "PSYNC ? -1")
    wire.send(1, b"+FULLRESYNC id 0\r\n", "ba")
    wire.send(2, b"$9\r\nREDIS0010", "ba")
    wire.send(2.1, "SET thinned 1", "ba")
    wire.send(2.2, "SET shown 1", "cb", connection=2)
    wire.send(2.2, "PING", "db", connection=3)
    wire.send(2.3, "SET shown 1", "ba")
    wire.send(2.4, "SET thinned 2", "ba")
    wire.send(4, "PING", "ba")
    wire.send(4.1, "SET sampled 1", "ba")
    rows = wire.rows("category", "time", "text", "label", "hop")
    assert [row[1:] for row in rows if row[0] == "replication"] == [
        (1, "FULLRESYNC id 0", "FULLRESYNC", 1),
        (2, "the whole data set, as an RDB file", "RDB", 0),
        (2.2, "SET shown 1", "", 1),
        (4.1, "SET sampled 1", "", 0),
    ]


def test_rows_begin_at_the_first_frame_and_leave_out_the_labs_own_polling(wire):
    wire.recorder.add(Frame(2, {}))
    wire.now = 5
    wire.send(1, "GET early")
    wire.send(2, "GET shown")
    wire.send(3, "INFO", (OBSERVER, "b"), connection=2)
    wire.send(3, b"+OK\r\n", ("b", OBSERVER), connection=2)
    assert wire.rows("text") == [("GET shown",)]
    assert wire.traffic.poll_replies == {"b": wire.segments[-1:]}


@pytest.mark.parametrize(("world", "times"), [("sim", [1, 2]), ("redis", [])], ids=["sim", "real"])
def test_refused_requests_are_thinned_and_exist_only_in_a_simulation(wire, world, times):
    wire.world = world
    for time in (1, 1.1, 2):
        wire.traffic.add_refused(time, "a", "b", "SET a 1")
    assert wire.rows("time", "fate") == [(time, "refused") for time in times]


@pytest.mark.parametrize(
    ("command", "now", "rate"),
    [("REPLICAOF NO ONE", 1.05, SLOW_RATE), ("REPLICAOF NO ONE", 1.07, 1), ("GET a", 1, 1)],
)
def test_playback_slows_down_just_after_a_decisive_message(wire, command, now, rate):
    assert wire.traffic.pace(1) == 1
    wire.send(1, command)
    wire.send(1, b"-ERR\r\n", "ba")
    wire.rows()
    wire.now = now
    assert wire.traffic.pace(1) == rate


def test_rows_fill_pages_of_a_fixed_size(wire):
    for time in range(PAGE_ROWS + 1):
        wire.send(time, "GET a")
    wire.rows()
    assert [len(page) for page in wire.recorder.meta.values()] == [PAGE_ROWS, 1]


def stored_rows(wire):
    wire.rows()
    return [Row(*row) for _, page in sorted(wire.recorder.meta.items()) for row in page]


def test_over_the_budget_routine_rows_are_thinned_evenly_and_decisive_ones_stay(wire, monkeypatch):
    monkeypatch.setattr(traffic, "BYTES_MAX", 1000)  # a routine row has 48, so 20 of them fit
    for time in range(20):
        wire.send(time, "GET a")
    assert len(stored_rows(wire)) == 20
    wire.send(21, "REPLICAOF NO ONE")
    wire.send(23, "GET a")
    assert [row.time for row in stored_rows(wire)] == [0, 4, 8, 12, 16, 21, 23]


def test_if_decisive_rows_alone_are_too_many_the_oldest_go(wire, monkeypatch):
    monkeypatch.setattr(traffic, "BYTES_MAX", 1000)
    for time in range(30):
        wire.send(time, VOTE.format(epoch=time))
    times = [row.time for row in stored_rows(wire)]
    assert 3 <= len(times) <= 10
    assert times == [*range(30)][-len(times) :]
