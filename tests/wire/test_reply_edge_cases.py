"""RESP reply edge cases: incomplete replies, and the layout of nested maps."""

from redislab.wire.clitext import format_reply
from redislab.wire.replies import ReplyParser


def test_parser_buffers_only_the_incomplete_reply():
    parser = ReplyParser()
    assert (len(parser.feed(b"+OK\r\n$2\r\na")), parser.buffered) == (1, 5)
    assert (len(parser.feed(b"b\r\n")), parser.buffered) == (1, 0)


def test_only_multiline_map_values_start_on_their_own_line():
    [reply] = ReplyParser().feed(b"%3\r\n+a\r\n+x\r\n+b\r\n*1\r\n+x\r\n+c\r\n*2\r\n+x\r\n+y\r\n")
    lines = ["1# a => x", "2# b => 1) x", "3# c => ", "   1) x", "   2) y"]
    assert format_reply(reply).splitlines() == lines
