"""Sentinel commands, compared with real Redis call by call (`calls/*.txt`).

`tests/differential/harness.py` describes the notation.
"""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from redislab.server.command_specs import SENTINEL_COMMANDS
from redislab.wire.replies import Reply
from tests.differential.harness import Case, read_cases, transcript
from tests.differential.test_command_docs import comparable, reply_fields, reply_text
from tests.sentinel.processes import OUR_SENTINEL, Sentinel, real_sentinel, sentinel
from tests.servers import Wire

CALL_CASES = list(read_cases(Path(__file__).parent / "calls"))
MIN_DISTINCT_CALLS = 240


@pytest.fixture(scope="module")
def real_sentinel_address() -> Iterator[Sentinel]:
    with sentinel(real_sentinel()) as address:
        yield address


@pytest.fixture(scope="module")
def our_sentinel_address() -> Iterator[Sentinel]:
    with sentinel(OUR_SENTINEL) as address:
        yield address


@pytest.fixture(scope="module")
def either_sentinel(implementation: str) -> Iterator[Sentinel]:
    with sentinel(real_sentinel() if implementation == "real" else OUR_SENTINEL) as address:
        yield address


@pytest.mark.parametrize("case", CALL_CASES, ids=str)
def test_same_replies(case: Case, either_sentinel: Sentinel, check_replies) -> None:
    check_replies(str(case), transcript(case, either_sentinel))


def test_cases_contain_the_minimum_number_of_distinct_calls() -> None:
    assert len({call.words for case in CALL_CASES for call in case.calls}) >= MIN_DISTINCT_CALLS


@pytest.mark.redis
def test_command_docs_match_redis_in_structure_but_not_in_wording(
    real_sentinel_address: Sentinel, our_sentinel_address: Sentinel
) -> None:
    with Wire(real_sentinel_address, 3) as real_wire, Wire(our_sentinel_address, 3) as our_wire:
        for name in SENTINEL_COMMANDS:
            expected, got = (wire.call(b"COMMAND", b"DOCS", name) for wire in (real_wire, our_wire))
            assert comparable(got) == comparable(expected), name
            summaries = {
                reply_text(reply_fields(reply_fields(docs)[name.decode()])["summary"]).lower()
                for docs in (expected, got)
            }
            assert len(summaries) == 2, name


def syntax_lines(reply: Reply) -> list[bytes]:
    """Return the syntax lines of a HELP reply, without the descriptions."""
    return [
        item.text or b""
        for item in reply.items or ()
        if not (item.text or b" ").isspace() and not (item.text or b"").startswith(b" ")
    ]


@pytest.mark.redis
def test_help_lists_the_same_subcommands_as_redis(
    real_sentinel_address: Sentinel, our_sentinel_address: Sentinel
) -> None:
    with Wire(real_sentinel_address) as real_wire, Wire(our_sentinel_address) as our_wire:
        expected, got = (
            syntax_lines(wire.call(b"SENTINEL", b"HELP")) for wire in (real_wire, our_wire)
        )
    assert got == expected
    assert len(got) > 20


@pytest.mark.redis
@pytest.mark.parametrize("sections", ["", "all", "everything", "default", "server sentinel", "cpu"])
def test_info_has_the_sections_and_fields_of_redis(
    sections: str, real_sentinel_address: Sentinel, our_sentinel_address: Sentinel
) -> None:
    with Wire(real_sentinel_address, 3) as real_wire, Wire(our_sentinel_address, 3) as our_wire:
        replies = [wire.call(b"INFO", *sections.encode().split()) for wire in (real_wire, our_wire)]
    expected, got = (
        re.sub(rb":.*|errorstat_.*", b"", reply.text or b"").split() for reply in replies
    )
    assert got == expected
    assert replies[0].kind == replies[1].kind


@pytest.mark.redis
@pytest.mark.parametrize("protocol", [b"2", b"3"])
def test_hello_reports_sentinel_mode(
    protocol: bytes, real_sentinel_address: Sentinel, our_sentinel_address: Sentinel
) -> None:
    greetings = []
    for address in (real_sentinel_address, our_sentinel_address):
        with Wire(address) as wire:
            reply = wire.call(b"HELLO", protocol)
        found = {k.text: v for k, v in zip(*[iter(reply.items or ())] * 2, strict=True)}
        assert found.pop(b"id").text
        greetings.append((reply.kind, found))
    assert greetings[0] == greetings[1]
    assert greetings[1][1][b"mode"].text == b"sentinel"
