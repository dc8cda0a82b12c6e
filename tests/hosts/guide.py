"""Follow book/deploy-on-three-hosts.md, by running its code blocks on test hosts."""

import re
import shlex
import shutil
import sys
import time

from book.tools.shell_functions import joined
from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.hosts import application
from tests.hosts.application import TAGS, acknowledged
from tests.hosts.host import Host
from tests.waiting import until

PAGE = (ROOT / "book/deploy-on-three-hosts.md").read_text(encoding="utf-8")
ADDRESSES = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
CLIENT = "10.0.0.200"
WAIT_S = 150  # allows for failed elections


def blocks(heading: str, language: str = "bash") -> list[str]:
    return section_blocks(PAGE, heading, language)


def administer(host: Host, script: str) -> str:
    """Return what a script prints in a later shell of the operator's."""
    return host.run(f"source /etc/redis-admin.sh\n{script}", check=False)


def role(host: Host, port: int) -> list[str]:
    """Return how a server's `ROLE` begins, which for a replica is with its master's address."""
    return administer(host, f"cli $ME:{port} ROLE").split()[:3]


class Deployment:
    """Three hosts, and a workstation that also runs the application."""

    heading: str
    server_ports: tuple[int, ...]
    client_ports: tuple[int, ...]
    bus_ports: tuple[int, ...] = ()

    def __init__(self, hosts: list[Host], workstation: Host) -> None:
        self.hosts, self.workstation = hosts, workstation

    def install(self, product: str) -> None:
        """Run the guide, with only the edits that it asks for."""
        (self.workstation.home / "redis-functions.sh").write_text(joined())
        [script] = blocks("Passwords and certificates")
        self.workstation.run(script.replace("=redis-", f"={product}-"))
        [client] = blocks(self.heading, "python")
        (self.workstation.home / "client.py").write_text(client)
        script = "".join(blocks("Prepare each host") + blocks(self.heading)[:1])
        for host in self.hosts:
            own = (f"{host.address}.crt", f"{host.address}.key")
            for name in ("admin.sh", "redis-functions.sh", "ca.crt", *own):
                shutil.copy(self.workstation.home / name, host.home)
            host.run(script.replace(f"ME={ADDRESSES[0]}", f"ME={host.address}"))

    def check(self) -> str:
        """Return the output of the guide's check."""
        raise NotImplementedError

    def is_ready(self, output: str) -> bool:
        """Return whether the check says that any host may fail."""
        raise NotImplementedError

    def after_return(self, host: Host) -> None:
        """Do what the guide asks for once a host is back."""

    def start_empty(self, host: Host, start: str) -> None:
        """Run the block that starts a former master without its folder, and the steps around it."""
        raise NotImplementedError

    def wait_for(self, expected) -> None:
        """Repeat the check until its output is as expected."""

        def is_met() -> bool:
            time.sleep(1)  # a check starts many processes
            return expected(self.check())

        until(is_met, self.check, WAIT_S)

    def run_application(self, arguments: str) -> str:
        command = shlex.join([sys.executable, application.__file__])
        return self.workstation.run(f"set -a; source ./admin.sh; {command} {arguments}")


class Sentinel(Deployment):
    heading = "Sentinel"
    server_ports = (6379,)
    client_ports = (6379, 26379)

    def check(self) -> str:
        _, check = blocks(self.heading)
        return administer(self.hosts[0], check)

    def is_ready(self, output: str) -> bool:
        servers = re.findall(r"OK 3 usable Sentinels.*\n2\n(.*)", output)
        return sorted(servers) == ["master_link_status:up"] * 2 + ["role:master"]

    def start_empty(self, host: Host, start: str) -> None:
        [master] = [each for each in self.hosts if "master" in role(each, 6379)]
        host.run(f"echo replicaof {master.address} 6379 >> /etc/redis/6379.conf\n{start}")
        assert until(lambda: role(host, 6379)) == ["slave", master.address, "6379"]


class Cluster(Deployment):
    heading = "Cluster"
    server_ports = client_ports = (7001, 7002)
    bus_ports = (17001, 17002)

    def install(self, product: str) -> None:
        super().install(product)
        self.wait_for(lambda output: output.count("master") == 6)
        _, create = blocks(self.heading)
        assert "All 16384 slots covered" in administer(self.hosts[0], create)

    def check(self) -> str:
        return administer(self.hosts[0], blocks("Check the placement")[0])

    def is_ready(self, output: str) -> bool:
        return [output] == blocks("Check the placement", "text")

    def after_return(self, host: Host) -> None:
        self.wait_for(lambda output: output.count("connected") == 3)
        assert not re.search(rf"{host.address}:\d+ master", self.check())
        _, repair = blocks("Check the placement")
        assert administer(host, repair) == "OK\n"

    def start_empty(self, host: Host, start: str) -> None:
        host.run(f"""{start}
            source /etc/redis-admin.sh
            old=$(cli $ME:7002 CLUSTER NODES | awk '/fail/ {{ print $1 }}')
            for node in {{$HOST1,$HOST2,$HOST3}}:{{7001,7002}}; do
              [ $node = $ME:7001 ] || cli $node -e CLUSTER FORGET $old
            done
            wait_until is_loaded $ME:7001
            cli $ME:7002 --cluster add-node $ME:7001 $ME:7002 --cluster-slave
        """)
        self.after_return(host)


def write_times(folder, since):
    """Return when each shard acknowledged writes."""
    writes = acknowledged(folder).items()
    return [[at for key, at in writes if tag in key and at > since] for tag in TAGS]


def wait_for_writes(folder):
    """Wait until every shard has acknowledged ten more writes, and return the time."""
    now = time.monotonic()
    until(lambda: min(map(len, write_times(folder, now))) >= 10, "writes keep failing", WAIT_S)
    return time.monotonic()
