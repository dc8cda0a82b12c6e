"""Our `strtoll`, `strtoull` and `atoi` agree with the C library's."""

import ctypes
import sys

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from redislab.wire.cnumbers import atoi, strtoll, strtoull
from tests.properties.strategies import words

integer_texts = st.integers(-(2**65), 2**65).map(b"%d".__mod__)
number_prefixes = st.sampled_from([b"", b" ", b"\t\n", b"+", b"-", b"0" * 30])


@pytest.mark.skipif(sys.platform != "linux", reason="Redis on Linux is the reference")
@given(st.tuples(number_prefixes, integer_texts | words, words).map(b"".join))
@example(b"9" * 5000)
@example(b"-%d" % (2**64 - 1))
def test_integer_parsing_matches_libc(text):
    libc = ctypes.CDLL(None)
    libc.strtoll.restype, libc.strtoull.restype = ctypes.c_longlong, ctypes.c_ulonglong
    assert strtoll(text) == libc.strtoll(text, None, 10)
    assert strtoull(text) == libc.strtoull(text, None, 10)
    assert atoi(text) == libc.atoi(text)
