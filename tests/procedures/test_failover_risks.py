"""A check fails if it finds something that works now, but would break a failover."""

import re

import pytest

from tests.prerequisites import needs
from tests.procedures.troubleshooting import PASSWORD, in_a_cluster, new_host, with_sentinel
from tests.servers import HOST
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.versions.packages import programs_folder
from tests.waiting import until

pytestmark = pytest.mark.integration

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


def problems(host, script, **variables):
    """Run a script, and return the text and the section of each problem."""
    output = host.run(script, **variables)
    assert PASSWORD not in output
    assert "secret" not in output
    found = re.findall(r'(?m)^PROBLEM: (.*)\. See "(.*)" \(\S+\)\.$', output)
    assert len(found) == output.count("PROBLEM"), output
    return found


def certificate(host, days):
    """Sign a certificate for the host's key, and return its setting."""
    host.run(f"""
        cd /etc/redis && openssl req -new -key {HOST}.key -subj /CN={HOST} |
          openssl x509 -req -CA ca.crt -CAkey ca.key -days {days} -out {days}.crt
    """)
    return f"tls-cert-file {host.folder}/etc/redis/{days}.crt"


def reporting_version(node, version):
    """Return a script that changes a node's version, since CI has no second one to run."""
    return f"""
        eval "real_$(declare -f cli)"
        cli() {{
          if [ "$*" = "{node} INFO server" ]; then echo {version}
          else real_cli "$@"; fi
        }}
    """


@on_every_server()
@pytest.mark.parametrize("deploy", [with_sentinel, in_a_cluster])
def test_every_check_fails_on_each_risk(host, deploy):
    is_cluster = deploy is in_a_cluster
    # One shard shows these risks, although no other master could vote in its failover.
    master, replica, variables = deploy(host, shards=1) if is_cluster else deploy(host)
    own = ["check_cluster --switching"] if is_cluster else ["check_replication", "check_sentinel"]
    checks = ["triage", *own]
    master.call(f"CONFIG SET {certificate(host, 31)}")

    def assert_each_fails(title, text, before=""):
        for check in checks:
            found = problems(host, f"{before}{check}", status=1, **variables)
            assert [each for _, each in found] == [title], (check, found)
            assert text in found[0][0]

    for check in own:
        assert problems(host, f"wait_until {check}", **variables) == []
    host.wait_for_triage(*["A failover would fail"] * is_cluster)

    older = reporting_version(replica, "redis_version:6.2.0")
    assert_each_fails("Upgrade", f"(redis 6.2 on {replica}; ", older)
    for check in own:
        host.run(f"{older}{STRICT}{check} --upgrading", **variables)

    master.call("CONFIG SET masterauth old-secret")
    assert_each_fails("Change a password", f"masterauth of {master} ")
    master.call(f"CONFIG SET masterauth {PASSWORD}")

    replica.call(f"CONFIG SET {certificate(host, 29)}")
    assert_each_fails("Renew certificates", f"certificate of {replica} ")


@on_every_server()
def test_the_patches_of_one_release_may_be_mixed(host):
    master, replica, variables = with_sentinel(host)
    product = "valkey" if master.field("valkey_version") else "redis"
    patched = reporting_version(replica, f"{product}_version:{master.field(f'{product}_version')}9")
    assert problems(host, f"{patched}{STRICT}wait_until check_replication", **variables) == []


@pytest.mark.exhaustive
@on_every_server()
def test_masterauth_is_judged_as_the_master_judges_it(host):
    master, replica = host.server(), host.server("masterauth wrong")
    master.call("ACL SETUSER sync on >sync-secret +@all")
    master.call("ACL SETUSER disabled off >sync-secret +@all")
    master.call("ACL SETUSER open on nopass +@all")
    master.call("ACL SETUSER limited on >sync-secret +ping")

    def logins():
        return master.field("sync_full") + master.field("sync_partial_ok")

    def assert_judged(user, password, *, is_accepted):
        replica.call("REPLICAOF NO ONE")
        replica.client.config_set("masteruser", user, "masterauth", password)
        found = problems(host, f"{STRICT}failover_risks {master} {replica}")
        assert len(found) == (not is_accepted), (user, password, found)
        before, logged = logins(), len(replica.log.read_text())
        replica.call(f"REPLICAOF {HOST} {master.port}")
        if is_accepted:
            until(lambda: logins() > before, replica.last_lines)
            replica.wait_for_field("master_link_status", "up")
        else:
            until(
                lambda: re.search("Unable to AUTH|NOAUTH|NOPERM", replica.log.read_text()[logged:])
            )

    master.client.execute_command("ACL", "SETUSER", "default", '>new secret "2"')
    for user, password, is_accepted in [
        ("limited", "sync-secret", False),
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


@pytest.mark.exhaustive
@on_every_server()
def test_sentinels_and_expired_certificates_count_and_silent_nodes_are_skipped(host):
    master = host.server()
    expired = host.server(host.expired_certificate())
    frozen, dead = host.server(), host.server()
    sentinel = host.sentinel(master, certificate(host, 1))
    dead.stop()
    script = f"kill -STOP {frozen.process.pid}; {STRICT}"
    script += f"failover_risks {master} {expired} {frozen} {dead}"
    found = problems(host, script, SENTINELS=sentinel)
    assert [text.split()[3] for text, _ in found] == [str(expired), str(sentinel)]


@pytest.mark.exhaustive
@pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True)
def test_a_sentinel_that_an_upgrade_skipped_is_reported(old_program, host, advice_server):
    master = host.server()
    sentinel = host.sentinel(master)
    script = f"{STRICT}failover_risks {master}"
    assert problems(host, script, SENTINELS=sentinel) == []
    sentinel.stop()
    lines = sentinel.config.read_text().partition("# Generated by CONFIG REWRITE")[0].splitlines()
    sentinel.config.write_text("\n".join(x for x in lines if not x.startswith("user ")))
    sentinel.configure("requirepass for-sentinels")
    sentinel.start(old_program)
    ((text, title),) = problems(host, script, SENTINELS=sentinel)
    assert title == "Upgrade"
    product, release = re.match(r"(\w+)-(\d+\.\d+)", advice_server).groups()
    assert f"redis 7.0 on {sentinel}; {product} {release} on {master}" in text
