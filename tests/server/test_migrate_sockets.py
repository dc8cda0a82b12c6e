"""Tests of MIGRATE connection caching and timing in virtual time; replies are in `differential`."""

from __future__ import annotations

import asyncio
from random import Random

from redislab import ReplicationLab


def test_a_connection_is_kept_for_ten_seconds():
    with ReplicationLab("sim", replicas=1, seed=7) as lab:
        source, target = lab.nodes
        lab.promote(target)
        at = lab.client(source)
        host, port = lab.nodes[target].host, lab.nodes[target].port

        def migrate() -> int:
            """Migrate a key; return the number of MIGRATE connections on the target."""
            at.set("k", "v")
            at.execute_command("MIGRATE", host, port, "k", 0, 1000, "REPLACE")
            assert at.get("k") is None
            return moving()

        def moving() -> int:
            return lab.cli("CLIENT LIST", target).count("cmd=restore")

        assert moving() == 0
        assert [migrate(), migrate()] == [1, 1]
        lab.run_for(9)
        assert migrate() == 1  # reuse resets the ten seconds
        lab.run_for(9)
        assert moving() == 1
        lab.run_for(4)
        assert moving() == 0
        assert migrate() == 1
        lab.kill(source)
        lab.run_for(1)
        assert moving() == 0


def test_a_write_waits_for_a_key_that_takes_longer_than_the_timeout():
    with ReplicationLab("sim", replicas=1, seed=7) as lab:
        source, target = lab.nodes.values()
        lab.promote(target)
        large = Random(1).randbytes(4_000_000)
        lab.client(source).set("k", large)
        lab.delay(source, target, 0.1)  # a window of 256 kB for each round trip
        mover, writer = (lab.async_client(source, socket_timeout=None) for _ in range(2))

        async def write() -> None:
            await asyncio.sleep(0.1)
            await writer.set("k", "new")

        async def both() -> None:
            await asyncio.gather(mover.migrate(target.host, target.port, "k", 0, 500), write())

        began = lab.now
        lab.run(both())
        assert lab.now - began > 3
        assert lab.client(target).get("k") == large
        assert lab.client(source).get("k") == b"new"
