"""The hiredis and pure Python request parsers agree on any bytes, however they are chunked."""

from random import Random

import pytest

from redislab.wire import requests
from redislab.wire.requests import ProtocolError, RequestParser
from tests.fuzz.raw_requests import chunks, corrupted_requests
from tests.tiers import sweep

SEEDS_PER_BATCH = 2000


def parsed(parser: RequestParser, sent: list[bytes]) -> tuple[list[list[bytes]], str | None]:
    """Feed chunks to a parser, and return the commands and the protocol error, if any."""
    commands: list[list[bytes]] = []
    for chunk in sent:
        try:
            commands += parser.feed(chunk)
        except ProtocolError as broken:
            return commands + broken.args[1], broken.args[0]
    return commands, None


@pytest.mark.parametrize("part", sweep(range(5), always=[0]))
def test_hiredis_and_python_parsers_agree(part: int, monkeypatch: pytest.MonkeyPatch) -> None:
    for seed in range(part * SEEDS_PER_BATCH, (part + 1) * SEEDS_PER_BATCH):
        random = Random(seed)
        sent = chunks(random, corrupted_requests(random))
        with_hiredis = parsed(RequestParser(), sent)
        with monkeypatch.context() as patch:
            patch.setattr(requests, "Reader", None)
            pure_python = parsed(RequestParser(), sent)
        assert with_hiredis == pure_python, f"seed {seed}: {sent}"


def test_chunk_boundaries_do_not_affect_parsing() -> None:
    for seed in range(SEEDS_PER_BATCH):
        random = Random(seed)
        data = corrupted_requests(random)
        whole = parsed(RequestParser(), [data])
        assert parsed(RequestParser(), chunks(random, data)) == whole, f"seed {seed}: {data!r}"
