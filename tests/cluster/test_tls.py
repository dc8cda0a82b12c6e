"""TLS for the bus, clients and MIGRATE in a mixed cluster of real Redis and redislab."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.cluster.servers import OURS, REAL, certify, key_of, members

pytestmark = pytest.mark.redis


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return certify(tmp_path_factory.mktemp("certificates"))


@pytest.mark.turns(3)
def test_a_cluster_that_speaks_tls_alone(certificates: Path) -> None:
    programs = (REAL, OURS, OURS, OURS, REAL, REAL)
    timeout = ("--cluster-node-timeout", "5000")
    with members(programs, *timeout, certificates=certificates) as town:
        town.found(replicas=1)
        first = town.addresses[0].port
        for source, target in ((0, 1), (2, 0)):  # from a real node to ours, and back
            key = key_of(town.first_slot(source))
            assert town.cli("-c", "-p", first, "set", key, "kept") == "OK"
            town.reshard(source, target, 3)
            assert town.tell(target, "get", key) == "kept"
        # A real replica has synced from a redislab master, and the other way around.
        roles = [town.tell(n, "role").split("\n") for n in range(6)]
        assert [role[0] for role in roles] == ["master"] * 3 + ["slave"] * 3
        town.until(lambda: all("up" in town.link(n) for n in (3, 4, 5)))
