"""Tests of the AOF parser with any chunk size, and with truncated or corrupt files."""

from pathlib import Path
from random import Random

import pytest

from redislab.server.persistence.records import (
    AofParser,
    MalformedError,
    TruncatedError,
    UnreadableError,
    timestamp,
)
from redislab.wire.resp import request
from tests.persistence.server_process import server

PARSER_ERRORS = (TruncatedError, MalformedError, UnreadableError)
SAMPLE_COMMANDS = [
    [b"SELECT", b"0"],
    [b"SET", b"key", b"value"],
    [b"SET", b"empty", b""],
    [b"SET", b"lines", b"a\r\nb\n*3\r\n$1\r\n"],
    [b"RPUSH", b"list", *(b"%d" % n for n in range(40))],
    [b"MULTI"],
    [b"SET", b"long", b"x" * 3000],
    [b"EXEC"],
]
SAMPLE_AOF = b"".join(
    timestamp(1_700_000_000 + n) + request(words) if n % 3 == 1 else request(words)
    for n, words in enumerate(SAMPLE_COMMANDS)
)


def read(data: bytes, piece: int) -> tuple[list[list[bytes]], int, type | None]:
    """Parse a file in chunks; return its commands, the final offset and the error type."""
    records = AofParser()
    found: list[list[bytes]] = []
    at, ended = 0, False
    try:
        while True:
            words = records.next()
            if words is not None:
                found.append(words)
            elif ended:
                return found, records.offset, None
            else:
                part = data[at : at + piece]
                at, ended = at + len(part), not part
                records.feed(part)
    except PARSER_ERRORS as fault:
        return found, records.offset, type(fault)


@pytest.mark.parametrize("piece", [1, 2, 7, 100, 1 << 20])
def test_parsing_is_independent_of_chunk_size(piece: int) -> None:
    assert read(SAMPLE_AOF, piece) == (SAMPLE_COMMANDS, len(SAMPLE_AOF), None)


def test_truncation_is_detected_unless_at_a_command_boundary() -> None:
    ends = {0}
    for words in SAMPLE_COMMANDS:
        begin = SAMPLE_AOF.index(request(words), max(ends))
        ends.add(begin + len(request(words)))
    for size in range(len(SAMPLE_AOF)):
        found, offset, fault = read(SAMPLE_AOF[:size], 1 << 20)
        assert offset in ends
        assert found == SAMPLE_COMMANDS[: len(found)]
        rest = SAMPLE_AOF[offset:size]
        if fault is None:
            # A truncated annotation is still an annotation.
            assert not rest or (rest.startswith(b"#") and b"\r\n*" not in rest)
        else:
            assert fault is TruncatedError


def test_corrupt_files_parse_the_same_with_any_chunk_size() -> None:
    random = Random(1)
    faults: dict[type | None, int] = {}
    for _ in range(400):
        data = bytearray(SAMPLE_AOF[: random.randrange(300, 1200)])
        for _ in range(random.randint(1, 3)):
            offset = random.randrange(len(data))
            match random.randrange(3):
                case 0:
                    data[offset] = random.choice(b"*$#\r\n\0019-x")
                case 1:
                    del data[offset]
                case _:
                    data.insert(offset, random.choice(b"*$#\r\n\0019-x"))
        whole = read(bytes(data), 1 << 20)
        assert read(bytes(data), 5) == whole
        faults[whole[2]] = faults.get(whole[2], 0) + 1
    assert faults.keys() >= {TruncatedError, MalformedError}


@pytest.mark.redis
def test_a_real_server_finds_the_same_commands_in_damaged_files(tmp_path: Path) -> None:
    random = Random(2)
    plain = b"".join(request((b"RPUSH", b"log", b"%d" % n)) for n in range(30))
    for number in range(25):
        data = bytearray(plain)
        for _ in range(random.randint(1, 2)):
            data[random.randrange(60, len(data))] = random.choice(b"*$#\r\n019x\0")
        found, _, fault = read(bytes(data), 1 << 20)
        refused = fault is not None or any(w[0].lower() != b"rpush" or len(w) < 3 for w in found)
        folder = tmp_path / str(number)
        options = ("--save", "", "--appendonly", "yes", "--aof-load-truncated", "no")
        with server("real", folder, *options) as real:
            (folder / "appendonlydir").mkdir()
            (folder / "appendonlydir/appendonly.aof.1.incr.aof").write_bytes(data)
            (folder / "appendonlydir/appendonly.aof.manifest").write_bytes(
                b"file appendonly.aof.1.incr.aof seq 1 type i\n"
            )
            if refused:
                assert real.run_until_exit() == 1, bytes(data)
                continue
            real.start()
            length = sum(len(words) - 2 for words in found if words[1] == b"log")
            assert real.text("LLEN", "log") == str(length), bytes(data)
