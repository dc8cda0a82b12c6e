"""The checks warn of what will fail later, and pass all the same."""

import re

import pytest

from tests.prerequisites import needs
from tests.procedures.troubleshooting import PASSWORD, new_host
from tests.servers import HOST
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.versions.packages import programs_folder
from tests.waiting import until

pytestmark = pytest.mark.integration

CHEAP = "tests/procedures/test_deployment_warnings.py::test_check_replication_warns_and_passes"
STRICT = "set -euo pipefail; "


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        yield host


@pytest.fixture
def old_program():
    """Find Redis 7.0, before `advice_server` changes the PATH."""
    needs(REDIS_7)
    return str(programs_folder(REDIS_7) / "redis-server")


def warnings(host, script, **variables):
    """Run a script, and return the text and the runbook of each warning."""
    output = host.run(script, **variables)
    assert PASSWORD not in output
    assert "secret" not in output
    found = re.findall(r'(?m)^WARNING: (.*)\. See "(.*)"\.$', output)
    assert len(found) == output.count("WARNING"), output
    return found


def certificate(host, days):
    """Sign a certificate for the host's key, and return its setting."""
    host.run(f"""
        cd /etc/redis && openssl req -new -key {HOST}.key -subj /CN={HOST} |
          openssl x509 -req -CA ca.crt -CAkey ca.key -days {days} -out {days}.crt
    """)
    return f"tls-cert-file {host.folder}/etc/redis/{days}.crt"


@on_every_server()
def test_check_replication_warns_and_passes(host):
    master = host.server(certificate(host, 31))
    replica = host.replica(master)
    servers = {"SERVERS": f"{master} {replica}"}
    assert warnings(host, "wait_until check_replication", **servers) == []

    master.call("CONFIG SET masterauth old-secret")
    replica.call(f"CONFIG SET {certificate(host, 29)}")
    # Only the exhaustive tier has a second version to run.
    older = f"""
        eval "real_$(declare -f cli)"
        cli() {{
          if [ "$*" = "{replica} INFO server" ]; then echo redis_version:6.2.0
          else real_cli "$@"; fi
        }}
    """
    found = {b: a for a, b in warnings(host, f"{older}{STRICT}check_replication", **servers)}
    assert sorted(found) == ["Change a password", "Renew certificates", "Upgrade"]
    assert f"certificate of {replica} " in found["Renew certificates"]
    assert f"(redis 6.2.0 on {replica}; " in found["Upgrade"]
    assert f"masterauth of {master}," in found["Change a password"]
    host.run(found["Change a password"].partition("run: ")[2])

    master.stop()
    ((_, title),) = warnings(host, "check_replication", status=1, **servers)
    assert title == "Renew certificates"


@pytest.mark.exhaustive(repeats=CHEAP)
@on_every_server()
def test_masterauth_is_judged_as_the_master_judges_it(host):
    master, replica = host.server(), host.server("masterauth wrong")
    master.call("ACL SETUSER sync on >sync-secret +@all")
    master.call("ACL SETUSER disabled off >sync-secret +@all")
    master.call("ACL SETUSER open on nopass +@all")

    def logins():
        return master.field("sync_full") + master.field("sync_partial_ok")

    def assert_judged(user, password, *, is_accepted):
        replica.call("REPLICAOF NO ONE")
        replica.client.config_set("masteruser", user, "masterauth", password)
        found = warnings(host, f"{STRICT}deployment_warnings {master} {replica}")
        assert len(found) == (not is_accepted), (user, password, found)
        before, logged = logins(), len(replica.log.read_text())
        replica.call(f"REPLICAOF {HOST} {master.port}")
        if is_accepted:
            until(lambda: logins() > before, replica.last_lines)
            replica.wait_for_field("master_link_status", "up")
        else:
            until(lambda: re.search("Unable to AUTH|NOAUTH", replica.log.read_text()[logged:]))

    master.client.execute_command("ACL", "SETUSER", "default", '>new secret "2"')
    for user, password, is_accepted in [
        ("", PASSWORD, True),
        ("", 'new secret "2"', True),
        ("", "old-secret", False),
        ("", "", False),
        ("sync", "sync-secret", True),
        ("sync", PASSWORD, False),
        ("disabled", "sync-secret", False),
        ("unknown", "sync-secret", False),
        ("open", "any-secret", True),
        ("open", "", False),
    ]:
        assert_judged(user, password, is_accepted=is_accepted)
    master.call("ACL SETUSER default nopass")
    assert_judged("", "", is_accepted=True)
    assert_judged("default", "any-secret", is_accepted=True)
    assert_judged("", "any-secret", is_accepted=False)


@pytest.mark.exhaustive(repeats=CHEAP)
@on_every_server()
def test_sentinels_and_expired_certificates_count_and_silent_nodes_are_skipped(host):
    master = host.server()
    expired = host.server(host.expired_certificate())
    frozen, dead = host.server(), host.server()
    sentinel = host.sentinel(master, certificate(host, 1))
    dead.stop()
    script = f"kill -STOP {frozen.process.pid}; {STRICT}"
    script += f"deployment_warnings {master} {expired} {frozen} {dead}"
    found = warnings(host, script, SENTINELS=sentinel)
    assert [text.split()[3] for text, _ in found] == [str(expired), str(sentinel)]


@pytest.mark.exhaustive(repeats=CHEAP)
@pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True)
def test_a_sentinel_that_an_upgrade_skipped_is_reported(old_program, host, advice_server):
    master = host.server()
    sentinel = host.sentinel(master)
    script = f"{STRICT}deployment_warnings {master}"
    assert warnings(host, script, SENTINELS=sentinel) == []
    sentinel.stop()
    lines = sentinel.config.read_text().partition("# Generated by CONFIG REWRITE")[0].splitlines()
    sentinel.config.write_text("\n".join(x for x in lines if not x.startswith("user ")))
    sentinel.configure("requirepass for-sentinels")
    sentinel.start(old_program)
    ((text, title),) = warnings(host, script, SENTINELS=sentinel)
    assert title == "Upgrade"
    assert re.search(rf"redis 7\.0\.\d+ on {sentinel}; {advice_server.replace('-', ' ')}", text)


@pytest.mark.exhaustive(repeats=CHEAP)
@on_every_server()
def test_check_cluster_warns_and_passes(host):
    settings = ("cluster-enabled yes", "tls-cluster yes", "cluster-node-timeout 60000")
    master, replica = host.server(*settings), host.server(*settings)
    master.call("CLUSTER ADDSLOTSRANGE 0 16383")
    master.call(f"CLUSTER MEET {HOST} {replica.port}")
    until(lambda: "OK" in host.run(f"cli {replica} CLUSTER REPLICATE $(id_of {master})"))
    assert warnings(host, "wait_until check_cluster", SEED_NODE=master) == []
    master.call("CONFIG SET masterauth old-secret")
    found = warnings(host, "check_cluster", SEED_NODE=master)
    assert [title for _, title in found] == ["Change a password"]
    replica.call(f"CONFIG SET {certificate(host, 1)}")
    master.call("CLUSTER DELSLOTS 0")
    assert len(warnings(host, "check_cluster", status=1, SEED_NODE=master)) == 2
