"""book/runbooks-certificates.md renews the guide's certificates, in time and too late."""

import shutil

import pytest

from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.hosts.application import KEYS_PER_MEGABYTE
from tests.hosts.guide import (
    ADDRESSES,
    CLIENT,
    WAIT_S,
    Cluster,
    Sentinel,
    administer,
    wait_for_writes,
)
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, VALKEY
from tests.versions.packages import ADVICE_SERVERS
from tests.waiting import TIMEOUT_SCALE, until

pytestmark = [pytest.mark.integration, pytest.mark.timeout(900 * TIMEOUT_SCALE)]

PAGE = (ROOT / "book/runbooks-certificates.md").read_text(encoding="utf-8")
[RECOGNIZE] = section_blocks(PAGE, "Recognize it")
SIGN, LOAD, RESTART = section_blocks(PAGE, "Renew them")
[REPLACE_CA] = section_blocks(PAGE, "Replace the CA")
EXPIRE = """
source ./admin.sh
for host in $HOST1 $HOST2 $HOST3; do
  openssl req -new -key $host.key -subj /CN=$host -addext subjectAltName=IP:$host |
    openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -days 0 -out $host.crt
done
"""
EVERY_CASE = [(kind, server) for kind in (Sentinel, Cluster) for server in ADVICE_SERVERS]


@pytest.mark.parametrize(
    ("kind", "advice_server"),
    sweep(EVERY_CASE, always=[(Sentinel, REDIS_8)]),
    indirect=["advice_server"],
)
def test_certificates_are_renewed_before_and_after_they_expire(
    kind, advice_server, new_host, record_property
):
    deployment = kind([new_host(address) for address in ADDRESSES], new_host(CLIENT))
    hosts, workstation = deployment.hosts, deployment.workstation
    deployment.install("valkey" if advice_server == VALKEY else "redis")
    deployment.wait_for(deployment.is_ready)
    deployment.run_application("store 1")
    deployment.run_application("write >writes 2>errors & touch writes; echo $! >writer.pid")
    wait_for_writes(workstation.home)

    runs = server_runs(deployment)
    assert all(runs)
    workstation.run(SIGN)
    check_that_mixed_up_files_are_refused(deployment)
    renew(deployment)
    assert server_runs(deployment) == runs
    deployment.wait_for(deployment.is_ready)
    wait_for_writes(workstation.home)
    workstation.run("kill $(cat writer.pid)")
    # A starved machine may cause a timeout, but only the certificates could cause these.
    errors = (workstation.home / "errors").read_text()
    assert "SSL" not in errors
    record_property("refused writes", errors.count("\n"))

    workstation.run(EXPIRE)
    for host in hosts:
        hand_out(workstation, host)
        host.run(f"cp {host.address}.crt /etc/redis/host.crt")
    for host in hosts:
        host.run(f"systemctl restart {' '.join(f'redis-{port}' for port in kind.client_ports)}")
    for host in hosts:
        ping = f"cli $ME:{kind.client_ports[0]} PING 2>&1"
        until(lambda host=host, ping=ping: "certificate verify failed" in administer(host, ping))
    (workstation.home / "ca.key").unlink()
    check_that_nothing_is_signed(workstation, "ca.key")
    workstation.run(REPLACE_CA.replace("-days 3650", "-days 364"))
    check_that_nothing_is_signed(workstation, "Certificate will expire")
    workstation.run(REPLACE_CA)
    workstation.run(SIGN)
    renew(deployment)
    hosts[0].run(f"{RECOGNIZE}WAIT_LIMIT={WAIT_S * TIMEOUT_SCALE:.0f}\nwait_until triage")
    assert int(deployment.run_application("count 1")) == KEYS_PER_MEGABYTE
    assert deployment.run_application("lost").split() == []


def hand_out(workstation, host):
    for name in ("ca.crt", f"{host.address}.crt", f"{host.address}.key"):
        shutil.copy(workstation.home / name, host.home)


def renew(deployment):
    """Follow steps 2 and 3, and check that every node then presents its new certificate."""
    for host in deployment.hosts:
        hand_out(deployment.workstation, host)
        host.run(RECOGNIZE + LOAD)
    for host in deployment.hosts:
        if isinstance(deployment, Sentinel):
            host.run(RECOGNIZE + RESTART)
        expiry = host.run(f"openssl x509 -in {host.address}.crt -noout -enddate")
        expected = [f"{host.address}:{port} {expiry}" for port in deployment.client_ports]
        assert sorted(host.run(RECOGNIZE).splitlines(keepends=True)) == sorted(expected)


def check_that_nothing_is_signed(workstation, reason):
    files = workstation.run("cat 10.*")
    assert reason in workstation.run(f"exec 2>&1\n{SIGN}", check=False)
    assert workstation.run("cat 10.*") == files


def check_that_mixed_up_files_are_refused(deployment):
    host, folder = deployment.hosts[0], deployment.workstation.home
    installed = host.run("cat /etc/redis/host.*")
    for wrong, reason in {"key": "is not the key of", "crt": "IP address mismatch"}.items():
        hand_out(deployment.workstation, host)
        shutil.copy(folder / f"{ADDRESSES[1]}.{wrong}", host.home / f"{host.address}.{wrong}")
        assert reason in administer(host, f"exec 2>&1\n{LOAD}")
        assert host.run("cat /etc/redis/host.*") == installed


def server_runs(deployment):
    ports = deployment.server_ports
    return [host.main_pid(f"redis-{port}") for host in deployment.hosts for port in ports]
