"""Cluster nodes as processes, real Redis or redislab, joined by the real `redis-cli`."""

import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from itertools import count
from pathlib import Path

from redislab.cluster.slots import key_slot
from redislab.worlds.real.ports import free_port
from tests.prerequisites import needs
from tests.servers import HOST, Address, started
from tests.tcl.suite import OUR_PROGRAM
from tests.waiting import TIMEOUT_SCALE

# The command lines that start a real Redis server and a redislab server.
REAL_COMMAND = ("redis-server",)
OUR_COMMAND = OUR_PROGRAM
# The timeout for redis-cli and for waiting on the cluster, in seconds.
WAIT_S = 60.0


class ProcessCluster:
    """A set of node processes that have not yet been joined into a cluster.

    Args:
        addresses: The nodes' addresses.
        tls: The redis-cli options for TLS.
    """

    def __init__(self, addresses: Sequence[Address], tls: tuple[str, ...] = ()) -> None:
        self.addresses = list(addresses)
        self._tls = tls

    def host_port(self, index: int) -> str:
        """Return a node's address as `host:port`."""
        return f"{HOST}:{self.addresses[index].port}"

    def cli(self, *words: object, fails: bool = False) -> str:
        """Run redis-cli; return what it printed, without colors."""
        result = subprocess.run(
            ["redis-cli", *self._tls, *map(str, words)],
            capture_output=True,
            text=True,
            timeout=WAIT_S * TIMEOUT_SCALE,
            check=False,
        )
        output = re.sub(r"\x1b\[[\d;]*m", "", result.stdout + result.stderr).strip()
        assert (result.returncode != 0) == fails, output
        return output

    def call(self, index: int, *words: object) -> str:
        """Send a command to a node."""
        return self.cli("-p", self.addresses[index].port, *words)

    def until(self, condition: Callable[[], object]) -> None:
        """Wait until a condition is true."""
        deadline = time.monotonic() + WAIT_S * TIMEOUT_SCALE
        while not condition():
            assert time.monotonic() < deadline, "timed out waiting for a condition"
            time.sleep(0.2)

    def create(self, *, replicas: int = 0) -> None:
        """Join the nodes with `redis-cli --cluster create`; the first ones become masters."""
        endpoints = [self.host_port(n) for n in range(len(self.addresses))]
        self.cli("--cluster", "create", *endpoints, "--cluster-replicas", replicas, "--cluster-yes")
        self.settle()

    def id_of(self, index: int) -> str:
        """Return a node's ID."""
        return self.call(index, "cluster", "myid")

    def first_slot(self, index: int) -> int:
        """Return the lowest slot that a node serves."""
        lines = self.call(index, "cluster", "nodes").splitlines()
        (own,) = (line.split() for line in lines if "myself" in line)
        return int(own[8].partition("-")[0])

    def reshard(self, source: int, target: int, slots: int) -> None:
        """Move the first slots of a node to another one."""
        direction = ("--cluster-from", self.id_of(source), "--cluster-to", self.id_of(target))
        amount = ("--cluster-slots", slots, "--cluster-yes")
        self.cli("--cluster", "reshard", self.host_port(source), *direction, *amount)
        self.settle()

    def link_status(self, index: int) -> str:
        """Return a node's `master_link_status` line from INFO, or an empty string."""
        lines = self.call(index, "info", "replication").splitlines()
        return next((line for line in lines if line.startswith("master_link_status")), "")

    def settle(self) -> None:
        """Wait until all running nodes report `cluster_state:ok` and agree on the slots."""
        alive = [n for n, each in enumerate(self.addresses) if each.process.poll() is None]
        serve = ("cluster", "info")
        self.until(lambda: all("cluster_state:ok" in self.call(n, *serve) for n in alive))
        self.until(lambda: self._passes_cluster_check(self.host_port(alive[0])))

    def _passes_cluster_check(self, endpoint: str) -> bool:
        result = subprocess.run(
            ["redis-cli", *self._tls, "--cluster", "check", endpoint],
            capture_output=True,
            timeout=WAIT_S * TIMEOUT_SCALE,
            check=False,
        )
        return result.returncode == 0

    def kill(self, index: int) -> None:
        """Kill a node's process."""
        self.addresses[index].process.kill()
        self.addresses[index].process.wait()


@contextmanager
def cluster_processes(
    programs: Sequence[tuple[str, ...]], *options: str, certificates: Path | None = None
) -> Iterator[ProcessCluster]:
    """Start cluster-enabled node processes.

    Args:
        programs: The command for each node.
        options: Options for all nodes.
        certificates: The directory from `make_certificates`, for a TLS-only cluster.
    """
    needs("redis-cli")
    needs("redis-server")
    common = ["--cluster-enabled", "yes", "--save", "", "--repl-diskless-sync-delay", "0", *options]
    cli_tls_options: tuple[str, ...] = ()
    if certificates is not None:
        files = [str(certificates / name) for name in ("node.crt", "node.key", "ca.crt")]
        names = ("--tls-cert-file", "--tls-key-file", "--tls-ca-cert-file")
        common += [word for pair in zip(names, files, strict=True) for word in pair]
        common += ["--tls-cluster", "yes", "--tls-replication", "yes", "--port", "0"]
        pairs = zip(("--cert", "--key", "--cacert"), files, strict=True)
        cli_tls_options = ("--tls", *(word for pair in pairs for word in pair))
    port_option = "--port" if certificates is None else "--tls-port"
    with ExitStack() as stack:
        found = []
        for program in programs:
            port = free_port(with_bus=True)
            argv = [*program, *common, port_option, str(port)]
            found.append(stack.enter_context(started(argv, port)))
        yield ProcessCluster(found, cli_tls_options)


def key_of(slot: int) -> str:
    """Return a key that hashes to a slot."""
    return next(key for n in count() if key_slot((key := f"key:{n}").encode()) == slot)


def make_certificates(folder: Path) -> Path:
    """Create a CA and a certificate signed by it: `ca.crt`, `node.crt` and `node.key`."""
    needs("openssl")
    key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2")
    signed = ("-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-days", "2")
    # Python verifies strictly: the CA needs a key usage, and the certificate must name
    # the CA's key.
    authority = ("-subj", "/CN=authority", "-addext", "keyUsage=critical,keyCertSign")
    (folder / "node.ext").write_text("authorityKeyIdentifier=keyid\n")
    for words in (
        ("req", "-x509", *key, *authority, "-keyout", "ca.key", "-out", "ca.crt"),
        ("req", *key[:-2], "-subj", "/CN=node", "-keyout", "node.key", "-out", "node.csr"),
        ("x509", "-req", "-in", "node.csr", *signed, "-extfile", "node.ext", "-out", "node.crt"),
    ):
        subprocess.run(["openssl", *words], cwd=folder, check=True, capture_output=True)
    return folder
