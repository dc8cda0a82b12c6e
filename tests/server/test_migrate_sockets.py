"""Tests of MIGRATE's connection cache and timeout, in virtual time.

MIGRATE's replies are compared with those of real Redis in `tests/differential`.
"""

import asyncio
from random import Random

from redislab import ReplicationLab


def test_idle_connection_is_cached_for_ten_seconds():
    with ReplicationLab("sim", replicas=1, seed=7) as lab:
        source, target = lab.nodes
        lab.promote(target)
        client = lab.client(source)
        host, port = lab.nodes[target].host, lab.nodes[target].port

        def migrate() -> int:
            """Migrate a key; return the number of MIGRATE connections on the target."""
            client.set("k", "v")
            client.execute_command("MIGRATE", host, port, "k", 0, 1000, "REPLACE")
            assert client.get("k") is None
            return migrate_connections()

        def migrate_connections() -> int:
            return lab.cli("CLIENT LIST", target).count("cmd=restore")

        assert migrate_connections() == 0
        assert [migrate(), migrate()] == [1, 1]
        lab.run_for(9)
        assert migrate() == 1  # reuse resets the ten seconds
        lab.run_for(9)
        assert migrate_connections() == 1
        lab.run_for(4)
        assert migrate_connections() == 0
        assert migrate() == 1
        lab.kill(source)
        lab.run_for(1)
        assert migrate_connections() == 0


def test_write_waits_for_a_migration_that_outlasts_the_timeout():
    with ReplicationLab("sim", replicas=1, seed=7) as lab:
        source, target = lab.nodes.values()
        lab.promote(target)
        large = Random(1).randbytes(4_000_000)
        lab.client(source).set("k", large)
        lab.delay(source, target, 0.1)  # a window of 256 kB for each round trip
        mover, writer = (lab.async_client(source, socket_timeout=None) for _ in range(2))

        async def overwrite_key() -> None:
            await asyncio.sleep(0.1)
            await writer.set("k", "new")

        async def migrate_while_writing() -> None:
            await asyncio.gather(
                mover.migrate(target.host, target.port, "k", 0, 500), overwrite_key()
            )

        began = lab.now
        lab.run(migrate_while_writing())
        assert lab.now - began > 3
        assert lab.client(target).get("k") == large
        assert lab.client(source).get("k") == b"new"
