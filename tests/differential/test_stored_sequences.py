"""Random command sequences get the replies that real Redis gave, without running Redis.

Only a checksum of each sequence's replies is stored. To see the call that differs, run
`python -m tests.differential.fuzz --families FAMILIES --seed SEED --count 1`.
"""

from zlib import crc32

import pytest

from tests.differential.fuzz import SERVER_OPTIONS
from tests.differential.fuzz_generator import plan
from tests.differential.fuzz_runner import uses_auto_id
from tests.differential.harness import show, show_sorted
from tests.servers import Wire

FAMILIES = [
    *("strings", "lists", "sets", "hashes", "sorted_sets", "lex", "streams", "groups", "bitmaps"),
    *("hyperloglog", "lists,sets,keys", "hashes,sorted_sets,keys"),
]
SEEDS = range(60)
# Calls with one of these words depend on the time, or on how Redis happens to store a value.
UNREPEATABLE_WORDS = set(b"EX PX EXAT PXAT SETEX PSETEX XCLAIM XAUTOCLAIM OBJECT SORT_RO".split())
SKIPPED_WORDS = UNREPEATABLE_WORDS | {b"GETREG"}  # whose reply has 16,384 items


@pytest.fixture(scope="module")
def server(start_server):
    with start_server(*SERVER_OPTIONS) as address:
        yield address


def is_repeatable(step):
    words = {word.upper() for word in step.words}
    return step.mark in {"", "~"} and not (uses_auto_id(step) or words & SKIPPED_WORDS)


def checksum(server, sequence):
    steps = [step for group in sequence.atoms if all(map(is_repeatable, group)) for step in group]
    settings = [word.encode() for pair in sequence.settings.items() for word in pair]
    with Wire(server, sequence.protocols[0]) as wire:
        assert not wire.call(b"CONFIG", b"SET", *settings).is_error
        wire.call(b"FLUSHALL")
        lines = [(show_sorted if step.mark else show)(wire.call(*step.words)) for step in steps]
        lines.append(show(wire.call(b"DEBUG", b"DIGEST")))
    return crc32("\n".join(lines).encode())


@pytest.mark.parametrize("families", FAMILIES)
def test_replies_match_real_redis(families, server, check_replies):
    plans = [plan(seed, tuple(families.split(","))) for seed in SEEDS]
    check_replies(families, [f"seed {each.seed}: {checksum(server, each):08x}" for each in plans])
