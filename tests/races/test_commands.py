"""How a search classifies and prints commands, and how it names orders."""

import shlex
from functools import partial

import pytest

from redislab.races import commands
from redislab.races.actors import names_of
from redislab.races.result import name_of, plan_of
from redislab.wire.replies import ReplyParser
from redislab.worlds.real.endpoint import Command

NIL, OK, ONE = b"$-1\r\n", b"+OK\r\n", b"$1\r\n1\r\n"


def command(line, reply=b""):
    words = [word.encode() for word in shlex.split(line)]
    return Command(None, words, True, *ReplyParser().feed(reply))


@pytest.mark.parametrize(
    ("line", "history", "is_polling"),
    [
        ("SET lock b NX", [("SET lock a NX", NIL)], True),
        ("SET lock b NX", [("SET lock a NX", OK)], False),
        ("SET lock b NX", [("SET other a NX", NIL)], False),
        ("GET page", [("GET page", NIL)], False),
        ("GET page", [("GET page", NIL), ("PTTL lock", b":9\r\n"), ("GET page", NIL)], True),
        ("GET page", [("GET page", NIL), ("GET page", ONE)], False),
        ("SET lock b", [("SET lock a NX", NIL)], False),
        ("HSET cart z 1", [("HSET cart x 1", OK), ("HSET cart y 1", OK)], False),
        ("ZCOUNT jobs 0 1.7", [("ZCOUNT jobs 0 1.5", NIL), ("ZCOUNT jobs 0 1.6", NIL)], True),
    ],
)
def test_only_a_repeated_request_with_no_news_is_polling(line, history, is_polling):
    round_trips = [[command(*each)] for each in history]
    assert commands.is_polling([command(line)], round_trips) is is_polling


@pytest.mark.parametrize(
    ("history", "is_false"),
    [
        ([("GET a", NIL)] * 3 + [("SET b 1", OK)], True),
        ([("GET a", NIL)] * 2, False),
        ([("GET a", NIL)] * 3 + [("GET a", ONE)], False),
        ([("GET a", NIL), ("GET b", NIL)] * 3 + [("GET a", NIL), ("GET b", ONE)], False),
    ],
)
def test_an_actor_that_goes_on_without_news_was_not_polling(history, is_false):
    found = commands.false_polls([[command(*each)] for each in history])
    assert found == ({commands.request_of([command("GET a")])} if is_false else set())


@pytest.mark.parametrize(
    ("line", "reply", "reaches"),
    [
        ("PUBLISH news a", b":10\r\n", True),
        ("PUBLISH news a", b":0\r\n", False),
        ("PUBLISH news", b"-ERR wrong number\r\n", False),
        ("INCR n", b":1\r\n", False),
    ],
)
def test_only_a_message_with_a_receiver_reaches_a_subscriber(line, reply, reaches):
    assert commands.reaches_subscriber(command(line, reply)) is reaches


@pytest.mark.parametrize(
    ("line", "may_end"),
    [
        ("DEL other lock", True),
        ("EVALSHA abc 1 lock token", True),
        ("DEL other", False),
        ("SET lock c NX", False),
    ],
)
def test_only_another_command_on_the_key_can_end_a_poll(line, may_end):
    assert commands.may_end_poll([command(line)], [command("SET lock a NX")]) is may_end


@pytest.mark.parametrize(
    ("lines", "may_continue"),
    [
        (["MULTI", "INCR n"], True),
        (["MULTI", "INCR n", "EXEC"], False),
        (["MULTI"], False),
        (["INCR n", f"SET page {'x' * 3000}"], True),
        ([f"SET page {'x' * 3000}"], False),
    ],
)
def test_a_large_pipeline_or_an_open_transaction_may_continue(lines, may_continue):
    assert commands.may_continue([command(line) for line in lines]) is may_continue


def test_a_script_has_the_same_shape_however_it_is_sent():
    sent = [command("evalsha abc 0"), command("EVAL 'return 1' 0"), command("get token-17")]
    assert commands.shape_of(sent) == ("EVAL", "EVAL", "GET")


@pytest.mark.parametrize(
    ("line", "reply", "text"),
    [
        ("get price", NIL, "GET price -> (nil)"),
        ("GET price", ONE, 'GET price -> "1"'),
        ("SET name 'Ada L' ''", OK, 'SET name "Ada L" "" -> OK'),
        ("BLPOP jobs 0", b"", "BLPOP jobs 0 -> (no reply)"),
        (f"SET page {'x' * 41}", OK, f"SET page {'x' * 40}... -> OK"),
        ("MGET a", b"*7\r\n" + b":1\r\n" * 7, "MGET a -> [1, 1, 1, 1, 1, 1, ...]"),
        ("EVALSHA 0123456789 0", b"-NOSCRIPT no\r\n", "EVALSHA 01234567 0 -> (error) NOSCRIPT no"),
    ],
)
def test_a_command_is_printed_on_one_short_line(line, reply, text):
    assert commands.format_command(command(line, reply)) == text


def test_an_order_and_its_name_convert_both_ways():
    plan = [0, 0, 0, 2, 1, 1, 0]
    assert name_of(plan) == "a3-c1-b2-a1"
    assert plan_of("a3-c1-b2-a1", 3) == plan


@pytest.mark.parametrize("name", ["", "a0", "a1-", "a1-c1", "a999999", None])
def test_an_invalid_order_is_rejected(name):
    with pytest.raises(ValueError, match="not an order of 2 actors"):
        plan_of(name, 2)


def test_actors_get_distinct_names():
    assert names_of([print, partial(print), lambda: 0]) == ["print (a)", "print (b)", "actor (c)"]


def test_a_script_polls_its_first_key():
    poll = [command("EVALSHA abc 1 lock token", NIL)]
    assert commands.is_polling(poll, [poll, poll])
    assert not commands.is_polling([command("EVALSHA abc 1 other token")], [poll, poll])
    assert commands.may_end_poll([command("DEL lock")], poll)
