"""The deployments of book/deploy-on-three-hosts.md survive the loss and return of any host."""

import sys
import time

import pytest

from tests.hosts.application import KEYS_PER_MEGABYTE, acknowledged
from tests.hosts.guide import (
    ADDRESSES,
    CLIENT,
    WAIT_S,
    Cluster,
    Sentinel,
    administer,
    blocks,
    role,
    wait_for_writes,
    write_times,
)
from tests.procedures.harness import Outcome, longest_gap
from tests.tiers import sweep
from tests.versions.advice import REDIS_7, VALKEY
from tests.versions.packages import ADVICE_SERVERS
from tests.waiting import TIMEOUT_SCALE, until

pytestmark = [pytest.mark.integration, pytest.mark.timeout(900 * TIMEOUT_SCALE)]

OUTSIDER = "10.0.0.100"
PROMETHEUS = "10.0.0.10"
EXPORTER_PORTS = (9121, 9122)
IN_CI = [(Sentinel, REDIS_7, 1, 1), (Cluster, VALKEY, 1, 1)]
EVERY_HOST = [(kind, server, 3, 1) for kind in (Sentinel, Cluster) for server in ADVICE_SERVERS]
LARGE = [(Sentinel, VALKEY, 1, 300), (Cluster, VALKEY, 1, 300)]


@pytest.mark.parametrize(
    ("kind", "advice_server", "losses", "megabytes"),
    sweep(IN_CI + EVERY_HOST + LARGE, always=IN_CI),
    indirect=["advice_server"],
)
def test_the_guide_survives_the_loss_of_a_host(
    kind, advice_server, losses, megabytes, new_host, record_property
):
    deployment = kind([new_host(address) for address in ADDRESSES], new_host(CLIENT))
    deployment.install("valkey" if advice_server == VALKEY else "redis")
    deployment.wait_for(deployment.is_ready)
    deployment.run_application(f"store {megabytes}")
    deployment.run_application("write >writes 2>/var/log/writer.log & touch writes")
    folder = deployment.workstation.home
    cuts = []

    for host in deployment.hosts[:losses]:
        began = wait_for_writes(folder)
        wait_for_writes(folder)
        had_master = role(host, kind.client_ports[0])[0] == "master"
        before = time.monotonic()
        host.power_off()
        cuts.append((before - TIMEOUT_SCALE, time.monotonic() + TIMEOUT_SCALE))
        resumed = wait_for_writes(folder)
        outage_s = outage(folder, since=began)
        assert outage_s > 4 or not had_master, "no failover can be quicker than its timeout"
        # An application can also start while the host is down.
        existing = int(deployment.run_application(f"count {megabytes}"))
        assert existing == megabytes * KEYS_PER_MEGABYTE

        host.boot()
        deployment.after_return(host)
        deployment.wait_for(deployment.is_ready)
        wait_for_writes(folder)
        assert int(deployment.run_application(f"count {megabytes}")) == existing
        lost = deployment.run_application("lost").split()
        writes = acknowledged(folder)
        # Replication is asynchronous, so a master's last writes may go down with it.
        assert [key for key in lost if not any(a < writes[key] < b for a, b in cuts)] == []
        outcome = Outcome(len(writes), len(lost), existing, outage_s)
        return_s = outage(folder, since=resumed)
        record_property(host.address, f"{outcome}, {had_master=}, {return_s=}")

    check_that_a_master_without_its_folder_stays_down(deployment)
    assert int(deployment.run_application(f"count {megabytes}")) == existing

    # The first host has been through a rewrite of its configuration, and a reboot.
    host = deployment.hosts[0]
    assert host.run("systemd-analyze verify /etc/systemd/system/redis-*.service 2>&1") == ""
    check_logins(host, kind.client_ports)
    node_ports = kind.client_ports + kind.bus_ports
    allowed = {
        deployment.hosts[1]: node_ports,
        deployment.workstation: kind.client_ports,
        new_host(PROMETHEUS): EXPORTER_PORTS,
        new_host(OUTSIDER): (),
    }
    for port in EXPORTER_PORTS:
        listen(host, port)
    # After the boot, these are what nftables.service runs for a reload and for a restart.
    load = "nft -f /etc/nftables.conf"
    for command in ("true", load, f"nft flush ruleset; {load}"):
        host.run(command)
        for source, ports in allowed.items():
            found = open_ports(source, host, node_ports + EXPORTER_PORTS)
            assert found == set(ports), (command, source.address)


def check_that_a_master_without_its_folder_stays_down(deployment):
    """Empty a master's folder and then remove it, and start the server as the guide says.

    The guide can't use `AssertPathExists=`, which systemd 257 skips when it restarts after a crash.
    """
    port = deployment.client_ports[0]
    host = next(each for each in deployment.hosts if role(each, port)[0] == "master")
    others = [each for each in deployment.hosts if each is not host]
    unit, folder = f"redis-{port}", f"/var/lib/redis/{port}"
    host.run(f"systemctl stop {unit}")
    for loss in (f"{folder}/*", folder):
        assert "failed" in host.run(f"rm -r {loss}; ! systemctl restart {unit} 2>&1")
        assert host.main_pid(unit) == 0

    def is_replaced():
        time.sleep(1)  # a look starts many processes
        roles = [role(each, own) for each in others for own in deployment.server_ports]
        return ["slave", host.address, str(port)] not in roles

    until(is_replaced, deployment.check, WAIT_S)
    [start] = blocks("A lost data folder")
    deployment.start_empty(host, f"PORT={port}\n{start}")
    deployment.wait_for(deployment.is_ready)


def listen(host, port):
    """Open a port until the host is powered off."""
    server = f"{sys.executable} -m http.server --bind {host.address} {port}"
    host.run(f"mkdir -p empty; cd empty; {server} &>/dev/null &")
    until(lambda: host.run(f"ss -Hltn sport = {port}"))


def outage(folder, since):
    return max(map(longest_gap, write_times(folder, since)))


def check_logins(host, ports):
    """Check that each node requires TLS and a password, and that `app` can't administer it."""
    for port in ports:
        plain = f"2>&1 $CLI -h $ME -p {port}"
        tls = f"{plain} --tls --cacert ca.crt"
        command = "SENTINEL REMOVE mymaster" if port == 26379 else "FLUSHALL"
        assert "error" in administer(host, f"{plain} PING").lower()
        assert "NOAUTH" in administer(host, f"{tls} PING")
        assert "NOPERM" in administer(host, f"{tls} --user app --pass $APP_PASSWORD {command}")


def open_ports(source, target, ports):
    connect = f"timeout {TIMEOUT_SCALE} bash -c ': </dev/tcp/{target.address}/$0'"
    script = "".join(f"{connect} {port} && echo {port} &\n" for port in ports)
    return set(map(int, source.run(script + "wait").split()))
