"""The category, text and label that a view shows for the bytes of a message."""

import pytest

from redislab.views.core.message_text import (
    TEXT_CHARS_MAX,
    decode_bus,
    decode_reply,
    decode_request,
)
from redislab.wire import bus
from redislab.wire.resp import bulks

ID, OTHER_ID = "a" * 40, "b" * 40
NAMES = {ID: "sentinel-1", "127.0.0.1 1": "redis-1"}
IS_DOWN = "SENTINEL is-master-down-by-addr h 1 7"


def request(*lines):
    return decode_request(b"".join(bulks(line.encode().split()) for line in lines), NAMES)


def opinion(down, leader):
    return f"*3\r\n:{down}\r\n${len(leader)}\r\n{leader}\r\n:7\r\n".encode()


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["AUTH secret", "SELECT 1"], None),
        (["PING", "GET a", "GET b"], ("request", "GET a", "")),
        (["GET a", "SLAVEOF 127.0.0.1 1"], ("control", "SLAVEOF 127.0.0.1 1", "REPLICAOF redis-1")),
        (["CONFIG SET requirepass x"], ("request", "CONFIG SET requirepass (redacted)", "")),
        (["ACL SETUSER eye >x"], ("request", "ACL SETUSER (redacted)", "")),
        ([f"ECHO {ID} {OTHER_ID}"], ("request", "ECHO sentinel-1 bbbbbb…", "")),
    ],
)
def test_most_significant_command_is_shown_without_secrets(lines, expected):
    assert request(*lines) == expected


@pytest.mark.parametrize(
    ("line", "reply", "category", "label"),
    [
        ("GET a", b"-ASK 1 h:1\r\n", "redirect", "ASK"),
        ("GET a", b"+OK\r\n-OOM no\r\n-ERR no\r\n", "error", "OOM"),
        ("PSYNC ? -1", b"+CONTINUE\r\n", "replication", "CONTINUE"),
        (f"{IS_DOWN} *", opinion(0, "*"), "fail", "No"),
        (f"{IS_DOWN} *", opinion(1, "*"), "fail", "Yes"),
        (f"{IS_DOWN} {ID}", opinion(1, ID), "vote", "Vote: yes"),
        (f"{IS_DOWN} {ID}", opinion(1, OTHER_ID), "vote", "Vote: no"),
    ],
)
def test_decisive_reply_gets_a_label(line, reply, category, label):
    decoded = decode_reply(reply, request(line), NAMES)
    assert (decoded.category, decoded.label) == (category, label)


@pytest.mark.parametrize(
    ("line", "reply"),
    [("CONFIG GET *", b"+secret\r\n"), ("CONFIG SET masterauth secret", b"-ERR bad secret\r\n")],
)
def test_reply_does_not_reveal_a_password(line, reply):
    assert "secret" not in decode_reply(reply, request(line), NAMES).text


def test_only_a_line_beyond_the_limit_is_cut():
    line = "ECHO ".ljust(TEXT_CHARS_MAX, "x")
    assert (request(line).text, request(line + "x").text) == (line, line[:-1] + "…")


def test_the_beginning_of_a_bus_message_is_not_decoded():
    assert decode_bus(b"RCmb" + (2256).to_bytes(4) + bytes(592), {}) is None


@pytest.mark.parametrize(
    ("line", "category", "label"),
    [
        ("PING", "ping", ""),
        ("PUBLISH __sentinel__:hello x", "gossip", ""),
        ("PUBLISH news __sentinel__:hello", "request", ""),
        ("SUBSTR __sentinel__:hello", "request", ""),
        (f"{IS_DOWN} *", "fail", "Master down?"),
        (f"{IS_DOWN} {ID}", "vote", "Vote for me"),
        ("SENTINEL masters", "request", ""),
        ("PSYNC ? -1", "control", "PSYNC"),
        ("RESTORE-ASKING key 0 payload", "replication", "MIGRATE"),
    ],
)
def test_request_gets_its_category_and_label(line, category, label):
    assert request(line)[::2] == (category, label)


@pytest.mark.parametrize(
    ("line", "reply", "expected"),
    [
        ("PING", b"+PONG\r\n", ("ping", "PONG")),
        ("INFO", b"$99\r\nthe beginning", ("ping", "(a long reply)")),
        ("GET a", b"$99\r\nthe beginning", ("ok", "(a long reply)")),
        ("GET a", b"$-1\r\n", ("ok", "(nil)")),
        ("GET a", b"-ERR no\r\n", ("error", "ERR no")),
        ("KEYS *", b"*0\r\n", ("ok", "(empty array)")),
        ("MGET a b", bulks([b"name", b"x"]), ("ok", "name x")),
        ("MGET a b", bulks([b"flags", b"x"]), ("ok", "flags x")),
        ("SENTINEL master m", bulks(b"name m runid r flags f".split()), ("ok", "name=m flags=f")),
        (f"{IS_DOWN} *", opinion(1, "*"), ("fail", "1 * 7 (the master is down)")),
        (f"{IS_DOWN} *", opinion(0, "*"), ("fail", "0 * 7 (the master is not down)")),
        (f"{IS_DOWN} *", b"+PONG\r\n", None),
        ("PUBLISH __sentinel__:hello x", b":1\r\n", None),
    ],
)
def test_reply_is_summarized(line, reply, expected):
    decoded = decode_reply(reply, request(line), NAMES)
    assert (decoded and decoded[:2]) == expected


@pytest.mark.parametrize(
    ("kind", "flags", "expected"),
    [
        ("PING", [], ("gossip", "PING (epoch 7)", "")),
        ("PING", [bus.Flag.MASTER], ("gossip", "PING (epoch 7) gossip about sentinel-1", "")),
        ("PONG", [bus.Flag.PFAIL], ("fail", "PONG (epoch 7) suspects sentinel-1", "PFAIL")),
        ("MEET", [bus.Flag.PFAIL], ("control", "MEET (epoch 7) gossip about sentinel-1", "MEET")),
    ],
)
def test_bus_message_says_whom_it_suspects(kind, flags, expected):
    gossip = tuple(bus.Gossip(ID, 0, 0, "127.0.0.1", 1, 2, each) for each in flags)
    header = bus.Header(OTHER_ID, bus.Flag.MASTER, current_epoch=7)
    data = bus.encode(bus.Message(bus.MessageType[kind], header, gossip))
    assert decode_bus(data, NAMES) == expected
