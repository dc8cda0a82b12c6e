"""`Hosts`: the machines of an incident, with their processes, files and the master's DNS name."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

import redis

from redislab.i18n import tr
from redislab.server.configuration.file import ConfigError
from redislab.worlds.base import NodeHandle, WorldError

if TYPE_CHECKING:
    from redislab.incidents.services import Service
    from redislab.labs.lab import Lab

DNS_NAME = "redis.internal"
DISK_BYTES = 1_000_000_000
"""The size that `df` reports for a disk without a limit."""
# A master waits up to ten seconds for its replicas before it saves and exits.
_STOP_SECONDS = 20.0
_POLL_SECONDS = 0.1


class HostError(Exception):
    """An action on a host failed. The message is what the operator sees."""


class Hosts:
    """What an operator can do without redis-cli.

    Args:
        lab: The lab.
        call: Sends a command to a node.

    Attributes:
        services: The applications, by name.
        dns: The node behind the name that clients use when there is no Sentinel or Cluster.
        lost: The nodes whose machines can't be reached.
        disk_bytes: The size of each disk that has a limit.
        removed: The files that `remove_file` has deleted, by node.
    """

    def __init__(self, lab: Lab, call: Callable[..., object]) -> None:
        self.services: dict[str, Service] = {}
        self.dns = next(iter(lab.nodes))
        self.lost: list[str] = []
        self.disk_bytes: dict[str, int] = {}
        self.removed: dict[str, list[str]] = {}
        self._retired: list[str] = []
        self._lab = lab
        self._call = call

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """The nodes that the operator knows of, by name."""
        return {name: x for name, x in self._lab.nodes.items() if name not in self._retired}

    def add(self, service: Service) -> Service:
        """Put a service under the operator's control, and return it. This does not start it."""
        self.services[service.name] = service
        return service

    def is_running(self, name: str) -> bool:
        """Return whether a node or a service has a process."""
        if name in self.services:
            return self.services[name].is_running
        return self._lab.backend.state(name) in {"running", "paused"}

    def start(self, name: str) -> None:
        """Start a node or a service, unless it is running.

        Raises:
            HostError: Its machine is lost, or it exits at once.
        """
        self._check_reachable(name)
        if name in self.services:
            self.services[name].start()
        elif not self.is_running(name):
            try:
                self._lab.restart(name)
            except (ConfigError, WorldError, OSError) as error:
                message = tr("{name} failed to start: {error}", name=name, error=error)
                raise HostError(message) from error

    def stop(self, name: str) -> bool:
        """Stop a node or a service as systemd does: ask it to exit, and kill it if it doesn't.

        Returns:
            Whether it exited by itself.
        """
        self._check_reachable(name)
        if name in self.services:
            self.services[name].stop()
            return True
        if self._lab.backend.state(name) == "paused":
            self._lab.resume(name)  # systemd sends SIGCONT after SIGTERM
        deadline = self._lab.now + _STOP_SECONDS
        try:
            with suppress(redis.ConnectionError, redis.TimeoutError):
                self._call(name, "SHUTDOWN")
        except redis.RedisError:  # it refuses, for example because it can't save
            deadline = self._lab.now
        while self.is_running(name) and self._lab.now < deadline:
            self._lab.run_for(_POLL_SECONDS)
        has_exited = not self.is_running(name)
        self.kill(name)
        return has_exited

    def restart(self, name: str) -> bool:
        """Stop a node or a service and start it again; return whether it exited by itself."""
        has_exited = self.stop(name)
        self.start(name)
        return has_exited

    def kill(self, name: str) -> None:
        """End a node or a service at once, like `kill -9`."""
        self._check_reachable(name)
        if name in self.services:
            self.services[name].stop()
        elif self.is_running(name):
            self._lab.kill(name)

    def lose(self, node: str) -> None:
        """Kill a node, and keep the operator from reaching its machine."""
        self.kill(node)
        self.lost.append(node)

    def retire(self, node: str) -> None:
        """Lose a node, and take it off the dashboards and the prompts."""
        self.lose(node)
        self._retired.append(node)

    def bring_back(self, node: str) -> None:
        """Make a lost machine reachable again, and start its node."""
        self.lost.remove(node)
        self.start(node)

    def log(self, node: str) -> str:
        """Return a node's log."""
        self._check_reachable(node)
        return self._lab.log(node)

    def config(self, node: str) -> str:
        """Return a node's configuration file."""
        self._check_reachable(node)
        return self._lab.backend.config_file(node).decode(errors="replace")

    def put_config(self, node: str, text: str) -> None:
        """Replace a node's configuration file. The node reads it when it next starts."""
        self._check_reachable(node)
        self._lab.backend.put_config_file(node, text.encode(errors="replace"))

    def file_sizes(self, node: str) -> dict[str, int]:
        """Return the sizes of the files in a node's `dir`, in bytes by relative path."""
        self._check_reachable(node)
        return {path: len(data) for path, data in self._lab.files(node).items()}

    def remove_file(self, node: str, path: str) -> None:
        """Delete one of the files that `file_sizes` lists."""
        if path not in self.file_sizes(node):
            raise HostError(
                tr("{node} has no file {path}. `ls {node}` lists its files.", node=node, path=path)
            )
        self._lab.backend.remove_file(node, path)
        self.removed.setdefault(node, []).append(path)

    def limit_disk(self, node: str, size: int) -> None:
        """Set the size of a node's disk, in bytes.

        In the world "redis" this needs Linux. It limits each file to the free space, so the error
        is "File too large", and the log and any smaller file can always be written.
        """
        self._check_reachable(node)
        self._lab.backend.limit_disk(node, size)
        self.disk_bytes[node] = size

    def used_bytes(self, node: str) -> int:
        """Return how much of a node's disk its files and its configuration take."""
        return sum(self.file_sizes(node).values()) + len(self.config(node))

    def write_file(self, node: str, path: str, data: bytes) -> bool:
        """Add a file to a node's `dir`, or as much of it as fits; return whether all of it did."""
        free = max(self.disk_bytes.get(node, DISK_BYTES) - self.used_bytes(node), 0)
        if free:
            self._lab.backend.put_files(node, {path: data[:free]})
        return len(data) <= free

    def _check_reachable(self, name: str) -> None:
        if name in self.lost:
            raise HostError(f"connect to host {name}: No route to host")
