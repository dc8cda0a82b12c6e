"""Pods made of network namespaces, which keep their name and get a new address on each start.

They have a name server of their own, and need root and `nft`, as do the claims of lesson 8.3.
"""

import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from tests.namespaces import Switch, needs_namespaces
from tests.waiting import until

SERVER, SENTINEL = 6379, 26379
NAME_SERVER = "10.83.0.2"
# The mount is private to the process, so the machine's own resolver stays as it is.
WITH_RESOLVER = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'


class Network:
    """A switch with a name server, and no route to anything else."""

    def __init__(self, folder: Path, cleanup: ExitStack) -> None:
        self.folder, self._cleanup = folder, cleanup
        self.switch = Switch()
        self.addresses: dict[str, str] = {}
        self.unused_addresses = (f"10.83.0.{number}" for number in itertools.count(10))
        self.resolver = folder / "resolv.conf"
        self.resolver.write_text(f"nameserver {NAME_SERVER}\n")
        cleanup.callback(self.switch.close)
        self.switch.open()
        self.publish()
        enter = ["ip", "netns", "exec", self.switch.add_host(NAME_SERVER)]
        argv = [*enter, sys.executable, "-I", Path(__file__).with_name("dns.py"), folder / "zone"]
        server = cleanup.enter_context(subprocess.Popen(argv, stdout=subprocess.PIPE))
        cleanup.callback(server.kill)
        assert server.stdout.readline() == b"ready\n"

    def publish(self, delay_s: float = 0) -> None:
        """Make the name server answer with the current addresses, after this delay."""
        draft = self.folder / "zone.new"
        draft.write_text(json.dumps({"addresses": self.addresses, "delay_s": delay_s}))
        draft.replace(self.folder / "zone")

    def pod(self, name: str) -> Pod:
        pod = Pod(self, f"{name}.redis.test")
        self._cleanup.callback(lambda: print(pod.name, pod.log()[-6000:]))  # noqa: T201 - on failure
        self._cleanup.callback(pod.delete)
        return pod


class Pod:
    """Processes that share an address, a volume and a log."""

    def __init__(self, network: Network, name: str) -> None:
        self.name, self.address = name, ""
        self.volume = network.folder / name
        self.environment = {"PATH": os.environ["PATH"]}
        self.processes: list[subprocess.Popen] = []
        self._network, self._namespace = network, ""
        self._log = network.folder / f"{name}.log"
        self._log.touch()

    def create(self, address: str = "") -> None:
        """Connect the pod at an address that was never used, unless one is given."""
        self.address = address or next(self._network.unused_addresses)
        self._namespace = self._network.switch.add_host(self.address)
        self.volume.mkdir(exist_ok=True)
        self._network.addresses[self.name] = self.address
        self._network.publish()

    def start(self, *argv: object) -> subprocess.Popen:
        """Start a container."""
        with self._log.open("a") as log:
            process = subprocess.Popen(
                self._inside(argv),
                cwd=self.volume,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self.processes.append(process)
        return process

    def send_signal(self, number: int) -> None:
        for process in self.processes:
            if process.poll() is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, number)

    def stop(self, number: int = signal.SIGKILL) -> None:
        """End the containers, and keep the address."""
        self.send_signal(number)
        until(lambda: all(process.poll() is not None for process in self.processes))
        self.processes.clear()

    def delete(self, number: int = signal.SIGKILL, *, keep_volume: bool = True) -> None:
        """End the containers, and release the address."""
        self.stop(number)
        if self._network.addresses.pop(self.name, None):
            self._network.publish()
            self._network.switch.remove_host(self.address)
        if not keep_volume:
            shutil.rmtree(self.volume)

    def run(self, *argv: object) -> subprocess.CompletedProcess:
        return subprocess.run(
            self._inside(argv), env=self.environment, capture_output=True, text=True, check=False
        )

    def ask(self, command: str, port: int = SERVER) -> list[str]:
        """Return the lines of a reply, or none if nothing listens."""
        password = self.environment.get("REDIS_PASSWORD")
        options = ["-p", port, *(["-a", password] if password else [])]
        return self.run("redis-cli", *options, *command.split()).stdout.splitlines()

    def view(self) -> dict[str, str]:
        """Return what this pod's Sentinel knows about the master."""
        lines = self.ask("SENTINEL MASTER mymaster", SENTINEL)
        return dict(zip(lines[::2], lines[1::2], strict=False))

    def is_master(self) -> bool:
        return self.ask("ROLE")[:1] == ["master"]

    def is_synced(self) -> bool:
        return "master_link_status:up" in self.ask("INFO replication")

    def log(self) -> str:
        return self._log.read_text()

    def wait_for_log(self, text: str, seconds: float = 60) -> None:
        until(lambda: text in self.log(), f"{self.name} never logged {text!r}", seconds)

    def _inside(self, argv: tuple) -> list[str]:
        enter = ["nsenter", f"--net=/run/netns/{self._namespace}"]
        unshare = ["unshare", "--mount", "--propagation=private"]
        resolver = ["sh", "-c", WITH_RESOLVER, self._network.resolver]
        return [str(word) for word in (*enter, *unshare, *resolver, *argv)]


@contextmanager
def open_network(folder: Path) -> Iterator[Network]:
    """Open a network, or skip the test if this machine can't."""
    needs_namespaces("nsenter", "unshare", "nft")
    with ExitStack() as cleanup:
        yield Network(folder, cleanup)
