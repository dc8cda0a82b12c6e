"""The history of masters and of write errors, from hand-made logs and exceptions."""

import pytest
import redis

from redislab.labs.core.events import LogParser
from redislab.labs.core.lost_writes import MasterTerm
from redislab.labs.core.writer import Write, mget_in_batches
from redislab.labs.replication.writer import classify_error, count_failures
from redislab.labs.sentinel.writer import master_history_from_logs
from redislab.worlds.base import LogLine


def log(*entries):
    return [LogLine(time, f"1:M 01 Jan 2024 00:00:00.000 * {text}") for time, text in entries]


def test_each_term_ends_with_the_first_demotion_after_its_start():
    logs = {
        "a": log((12, "REPLICAOF b:1 enabled"), (13, "REPLICAOF c:1 enabled")),
        "b": log((1, "REPLICAOF a:1 enabled"), (10, "MASTER MODE enabled")),
    }
    terms = master_history_from_logs("a", logs, [(11, "b"), (20, "a")], {"b:1": "b"})
    assert terms == [MasterTerm(0, "a", 12, "b"), MasterTerm(10, "b"), MasterTerm(20, "a")]


def test_log_is_parsed_once_unless_it_drops_its_oldest_lines():
    seen = []
    parser = LogParser(lambda _, line: seen.append(line) or (None if line == 1 else line))
    assert [parser.parse("a", lines) for lines in ([0, 1], [0, 1, 2])] == [[0], [0, 2]]
    assert seen == [0, 1, 2]
    assert parser.parse("a", [2, 3, 4]) == [2, 3, 4]


@pytest.mark.parametrize(
    ("error", "label"),
    [
        (redis.ReadOnlyError("You can't write against a read only replica."), "READONLY"),
        (redis.OutOfMemoryError("command not allowed"), "OOM"),
        (redis.ResponseError("NOREPLICAS Not enough good replicas"), "NOREPLICAS"),
        (redis.TimeoutError(), "timeout"),
        (TimeoutError(), "timeout"),
        (redis.ConnectionError("Error 111. Connect call failed"), "connection refused"),
        (redis.ConnectionError("Connection closed by server."), "connection broken"),
    ],
)
def test_write_error_gets_a_label(error, label):
    assert classify_error(error) == label


def test_pending_write_is_not_a_failure():
    writes = [Write("k", 0, 0), Write("k", 1, 0, 1, True), Write("k", 2, 0, 0.0, error="timeout")]
    assert count_failures(writes) == {"timeout": 1}


def test_batches_read_every_key_once():
    class Echo:
        mget = staticmethod(list)

    assert mget_in_batches(Echo, range(1001)) == list(range(1001))
