"""Unmodified ioredis, the most common JavaScript client, against the redislab server."""

import json
import subprocess
from pathlib import Path

import pytest

from tests.servers import our_server

# One xdist group, so that ioredis is installed only once.
pytestmark = [pytest.mark.integration, pytest.mark.node, pytest.mark.timeout(180)]


def test_a_program_with_ioredis_runs(ioredis: Path) -> None:
    program = Path(__file__).parent / "ioredis_talk.cjs"
    with our_server() as ours:
        words = ["node", str(program), str(ioredis), str(ours.port)]
        result = subprocess.run(words, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    assert json.loads(result.stdout) == {
        "set": "OK",
        "get": "hello",
        "binary": [0, 13, 10, 255],
        "hash": {"a": "1", "b": "2"},
        "error": "WRONGTYPE Operation against a key holding the wrong kind of value",
        "transaction": [[None, 1], [None, 2]],
        "pipeline": [[None, "2"], [None, None]],
        "message": ["news", "it works"],
        "popped": [["queue", "job"], 1],
    }
