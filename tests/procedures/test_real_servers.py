"""Every procedure on real Redis, and on newer servers those that need more care there."""

import shutil

import pytest

from redislab.worlds.programs import SERVER_ENV_VAR
from tests.book.deployment import NEEDS_PROGRAMS
from tests.procedures.changing import meet_at_new_addresses
from tests.procedures.cluster import cluster, count_keys, interrupt_migration
from tests.procedures.harness import PAUSES, scripted_procedures
from tests.tiers import sweep
from tests.versions.packages import server_path

pytestmark = [pytest.mark.redis, pytest.mark.timeout(1800)]

PROCEDURES = scripted_procedures()
WITH_PROXIES = ("tests.procedures.proxy", "tests.procedures.stack")
NAMES = [
    pytest.param(name, marks=NEEDS_PROGRAMS if each.script.__module__ in WITH_PROXIES else ())
    for name, each in PROCEDURES.items()
]
NEWER_SERVERS = ("redis-8.8", "valkey-9.1")
# Procedures whose obvious alternative loses keys on newer servers, and the servers that CI uses.
DELICATE = {
    "cluster-close-open-slot": ["redis-8.8"],
    "cluster-fix-after-failover": ["redis-8.8"],
    "cluster-meet-at-new-addresses": NEWER_SERVERS,
}


@pytest.fixture
def server(request, monkeypatch):
    """Make labs in the world "redis" run the server that the test's parameter names."""
    path = server_path(request.param)
    if path is None:
        pytest.skip(f"{request.param} is not installed (`make servers` installs it, on Linux)")
    monkeypatch.setenv(SERVER_ENV_VAR, str(path))


@pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not installed")
@pytest.mark.parametrize("pause", sweep(PAUSES, always=[0]))
@pytest.mark.parametrize("name", NAMES)
def test_procedure_loses_no_write_unless_the_book_warns_of_it(name, pause, record_property):
    record_property("writes", repr(PROCEDURES[name].check("redis", pause)))


@pytest.mark.usefixtures("server")
@pytest.mark.parametrize(
    ("name", "server", "pause"),
    sweep(
        [
            (name, server, pause)
            for name in DELICATE
            for server in NEWER_SERVERS
            for pause in PAUSES
        ],
        always=[(name, server, 0) for name, servers in DELICATE.items() for server in servers],
    ),
    indirect=["server"],
)
def test_procedure_is_also_safe_on_a_newer_server(name, pause):
    PROCEDURES[name].check("redis", pause)


@pytest.mark.usefixtures("server")
@pytest.mark.parametrize("server", sweep(NEWER_SERVERS, always=["valkey-9.1"]), indirect=True)
def test_our_cluster_fix_keeps_the_keys_that_have_not_moved():
    with cluster("redis", replicas=0) as lab:
        keys = interrupt_migration(lab)
        assert "Case 2" in lab.cli("--cluster fix redis-1")
        lab.wait_until(lambda now: now.settled and not now.migrations(), timeout=60)
        assert count_keys(lab, keys) == len(keys)


@pytest.mark.usefixtures("server")
@pytest.mark.parametrize(
    "server", sweep(["redis-7.0", *NEWER_SERVERS], always=["valkey-9.1"]), indirect=True
)
def test_steps_for_new_addresses_repair_a_replica_that_has_copied_another_shard():
    assert meet_at_new_addresses("redis", 0, is_too_late=True).lost == 0
