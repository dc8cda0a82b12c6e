"""TLS for the bus, clients and MIGRATE in a mixed cluster of real Redis and redislab."""

from pathlib import Path

import pytest

from tests.cluster.servers import (
    OUR_COMMAND,
    REAL_COMMAND,
    cluster_processes,
    key_of,
    make_certificates,
)

pytestmark = pytest.mark.redis


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return make_certificates(tmp_path_factory.mktemp("certificates"))


def test_tls_only_cluster(certificates: Path) -> None:
    programs = (REAL_COMMAND, OUR_COMMAND, OUR_COMMAND, OUR_COMMAND, REAL_COMMAND, REAL_COMMAND)
    timeout = ("--cluster-node-timeout", "5000")
    with cluster_processes(programs, *timeout, certificates=certificates) as cluster:
        cluster.create(replicas=1)
        first = cluster.addresses[0].port
        for source, target in ((0, 1), (2, 0)):  # from a real node to ours, and back
            key = key_of(cluster.first_slot(source))
            assert cluster.cli("-c", "-p", first, "set", key, "kept") == "OK"
            cluster.reshard(source, target, 3)
            assert cluster.call(target, "get", key) == "kept"
        # A real replica has synced from a redislab master, and the other way around.
        roles = [cluster.call(n, "role").split("\n") for n in range(6)]
        assert [role[0] for role in roles] == ["master"] * 3 + ["slave"] * 3
        cluster.until(lambda: all("up" in cluster.link_status(n) for n in (3, 4, 5)))
