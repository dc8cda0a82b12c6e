"""Unmodified redis-benchmark against the redislab server."""

import subprocess

import pytest

from tests.prerequisites import needs
from tests.servers import our_server

pytestmark = pytest.mark.redis


def test_every_default_test_runs() -> None:
    program = needs("redis-benchmark")
    with our_server() as ours:
        argv = [program, "-p", str(ours.port), "-n", "200", "-c", "5", "--csv"]
        result = subprocess.run(argv, capture_output=True, text=True, check=True)
    names = [line.split(",")[0].strip('"') for line in result.stdout.splitlines()[1:]]
    assert names[:4] == ["PING_INLINE", "PING_MBULK", "SET", "GET"]
    assert len(names) == 20
    assert "error" not in result.stderr.lower()
