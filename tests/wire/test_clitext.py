"""Replies are formatted as redis-cli 7.0 prints them on a terminal."""

import pytest

from redislab.wire.clitext import format_reply, quote
from redislab.wire.replies import ReplyParser


def test_quote_escapes_everything_but_printable_ascii():
    assert quote(b"\x00\x1f ~\x7f\x80\xff") == r'"\x00\x1f ~\x7f\x80\xff"'
    assert quote(b"\\\"'\n\r\t\a\b\v") == r'''"\\\"'\n\r\t\a\b\x0b"'''


@pytest.mark.parametrize(
    ("line", "data", "expected"),
    [
        (b"", b"+OK\r\n", "OK"),
        (b"", b"-ERR no\r\n", "(error) ERR no"),
        (b"", b":-1\r\n", "(integer) -1"),
        (b"", b",1.5\r\n", "(double) 1.5"),
        (b"", b"$0\r\n\r\n", '""'),
        (b"", b"*3\r\n$-1\r\n#t\r\n#f\r\n", "1) (nil)\n2) (true)\n3) (false)"),
        (b"", b"*3\r\n*0\r\n%0\r\n~0\r\n", "1) (empty array)\n2) (empty hash)\n3) (empty set)"),
        (b"", b"~2\r\n+a\r\n*2\r\n+b\r\n+c\r\n", "1~ a\n2~ 1) b\n   2) c"),
        (b"", b"=6\r\ntxt:ab\r\n", "ab"),
        (b"GET info", b"$4\r\na\r\nb\r\n", r'"a\r\nb"'),
        (b"INFO server", b"$4\r\na\r\nb\r\n", "a\nb"),
        (b"Client List", b"=6\r\ntxt:a\n\r\n", "a"),
        (b"CLIENT GETNAME", b"$1\r\na\r\n", '"a"'),
    ],
)
def test_reply_is_formatted_by_its_type_and_command(line, data, expected):
    [reply] = ReplyParser().feed(data)
    assert format_reply(reply, line.split()) == expected


def test_item_numbers_are_aligned():
    [reply] = ReplyParser().feed(b"*10\r\n" + b"+a\r\n" * 9 + b"*2\r\n+b\r\n+c\r\n")
    assert format_reply(reply).splitlines()[-3:] == [" 9) a", "10) 1) b", "    2) c"]


@pytest.mark.parametrize(("pairs", "first"), [(9, "1# k => v"), (10, " 1# k => v")])
def test_a_map_is_numbered_by_its_pairs(pairs, first):
    [reply] = ReplyParser().feed(b"%%%d\r\n" % pairs + b"+k\r\n+v\r\n" * pairs)
    assert format_reply(reply).splitlines()[0] == first
